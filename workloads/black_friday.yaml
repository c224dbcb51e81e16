# yaml-language-server: $schema=schema.json
#
# How much cache does a shop need for a sale with six times the traffic?
#
# An ordinary minute of a shop: visitors read product pages, their own sessions and a few offers, at 7,000 requests per second. The
# planner predicts from these requests what the sale needs:
#
#   cachebench plan black_friday.yaml --traffic 6x --database-limit 3k/s \
#       --growth 'session:*=per_visitor' --growth 'item:*=same' --growth 'offer:*=flash'
#
# For your own shop, sample the keys of the production server instead. This only reads, at a low rate:
#
#   cachebench capture redis://HOST --for 60s --out keys.json
#   cachebench plan keys.json --traffic 6x --database-limit 3k/s
name: black_friday
question: How much cache does a shop need for a sale with six times the traffic?
seed: 42
target: { embedded: { maxmemory-policy: allkeys-lru, memory-like: redis-8.8, nominal_rate: 7k/s } }

keys:
  sessions: { name: "session:{i}", count: 30k, weight: 40%, values: { lognormal: { median: 800b, sigma: 0.6, max: 16kb } } }
  items:    { name: "item:{i}", count: 200k, weight: 50%, values: { lognormal: { median: 2kb, sigma: 0.8, max: 64kb } } }
  offers:   { name: "offer:{i}", count: 200, weight: 10%, values: { fixed: 4kb } }
capacity: { bytes: 64mb }

phases:
  - mix: { operations: { get: 95%, set: 5% }, keys: { zipfian: { exponent: 0.9 } }, on_miss: set, count: 420k, pipeline: 16 }

expect:
  - mix.errors == 0
  - mix.offers.hit_ratio > 95%
