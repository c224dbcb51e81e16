-- Fills a server with ARGV[1] keys, and returns the sum of MEMORY USAGE for each pattern.
-- The keys `query:*` are a leak: a fifth of all keys, left behind in 20 days. The keys `product:*` were loaded once.
local day, sums = 86400, {}
local function text(bytes) return string.rep('x', bytes) end
local function age(key, seconds)
  redis.call('restore', key, 0, redis.call('dump', key), 'replace', 'idletime', math.floor(seconds))
end
local function add(name, count, write)
  local sum = 0
  for id = 1, count do
    write(name .. ':' .. id, id)
    sum = sum + redis.call('memory', 'usage', name .. ':' .. id, 'samples', 0)
  end
  sums[name .. ':*'] = sum
end
math.randomseed(1)
add('session', ARGV[1] * 0.3, function(key) redis.call('setex', key, day, text(100)) end)
add('query', ARGV[1] * 0.2, function(key)
  redis.call('set', key, text(300))
  age(key, math.random() * 20 * day)
end)
add('product', ARGV[1] * 0.3, function(key, id)
  redis.call('hset', key, 'name', text(math.random(60)), 'text', text(60), 'price', id)
  age(key, math.min(30, -math.log(1 - math.random()) * 300 * id / ARGV[1]) * day)
end)
-- Pareto distribution with the shape 1.3
add('page', ARGV[1] * 0.199, function(key) redis.call('setex', key, day, text(100 / (1 - math.random()) ^ (1 / 1.3))) end)
add('feed', ARGV[1] * 0.001, function(key, id)
  for member = 1, 130 + ARGV[1] / 50 / id do redis.call('zadd', key, member, 'post:' .. member) end
end)
return cjson.encode(sums)
