# yaml-language-server: $schema=schema.json
#
# Sessions and a catalogue share a cache: which of them loses, and under which policy?
#
# A shop keeps 20,000 sessions and 20,000 product pages in one cache, which has room for a quarter of them. 70% of the requests
# are for sessions and 30% for pages, each with a Zipf distribution. Every policy gets the same five rounds of requests. The hit
# ratios in the last round and the surviving keys show which data a policy favours.
#
#   cachebench run shared_cache.yaml
#   cachebench run shared_cache.yaml --target spawn:redis-server
name: shared_cache
question: "Sessions and a catalogue share a cache: which of them loses, and under which policy?"
labels:
  keys: { sessions: sessions, catalogue: catalogue }
seed: 42
target: { embedded: { nominal_rate: 1000/s } }    # the shop's request rate, which decides how fast LFU counters decay

keys:
  sessions:  { count: 20k, weight: 70%, values: { fixed: 300b } }                                # sessions:0 to sessions:19999
  catalogue: { name: "item:{i}", count: 20k, weight: 30%, values: { lognormal: { median: 600b, sigma: 0.7, max: 16kb } } }
capacity: { keys: 10k, tolerance: 15% }      # with two sizes of values, the number of keys that fit is approximate

settle: 1200ms                # longer than the resolution of Redis's LRU clock
phases:
  - mix: { name: first,  operations: { get: 95%, set: 5% }, keys: zipfian, on_miss: set, count: 40k, warm_up: true }
  - mix: { name: second, operations: { get: 95%, set: 5% }, keys: zipfian, on_miss: set, count: 40k, warm_up: true }
  - mix: { name: third,  operations: { get: 95%, set: 5% }, keys: zipfian, on_miss: set, count: 40k, warm_up: true }
  - mix: { name: fourth, operations: { get: 95%, set: 5% }, keys: zipfian, on_miss: set, count: 40k, warm_up: true }
  - mix: { name: last,   operations: { get: 95%, set: 5% }, keys: zipfian, on_miss: set, count: 40k }

survival: {}                  # one group per key space

compare:
  maxmemory-policy: [allkeys-lru, allkeys-lfu, allkeys-random]

expect:
  - last.errors == 0
  - last.sessions.hit_ratio > last.catalogue.hit_ratio      # the more popular data has the higher hit ratio
