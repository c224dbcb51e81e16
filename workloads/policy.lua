-- An eviction policy of your own, in Lua 5.1. This one is SIEVE; change it, and compare:
--
--     cachebench simulate policies.yaml --policy lru,sieve,./policy.lua
--
-- Keys are numbers from 1. Two more functions are optional: init(capacity) is called first, and miss(key, size) before keys are evicted
-- for a new one. Sizes and the capacity are in bytes, or count each key as 1.

-- A ring from the oldest key to the newest, which END closes.
local END = 0
local newer, older = { [END] = END }, { [END] = END }
local visited = {}
local hand = END

-- A key has entered the cache.
function insert(key, size)
  local newest = older[END]
  newer[newest], older[key] = key, newest
  newer[key], older[END] = END, key
  visited[key] = false
end

-- A key in the cache was read or written.
function access(key)
  visited[key] = true
end

-- A key has left the cache, because it was deleted or has expired.
function remove(key)
  local before, after = older[key], newer[key]
  newer[before], older[after] = after, before
  if hand == key then
    hand = after
  end
end

-- The cache is full. Forget one of its keys, and return it.
function evict()
  while hand == END or visited[hand] do
    visited[hand] = false
    hand = newer[hand]
  end
  local key = hand
  remove(key)
  return key
end
