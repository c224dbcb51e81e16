-- A fixed window: allows ARGV[1] requests for KEYS[1] in ARGV[2] seconds. Returns 1 for an allowed request, and 0 for a refused one.
local requests = redis.call('INCR', KEYS[1])
if requests == 1 then
  redis.call('EXPIRE', KEYS[1], ARGV[2])
end
return requests <= tonumber(ARGV[1]) and 1 or 0
