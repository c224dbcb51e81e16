# yaml-language-server: $schema=schema.json
#
# How does YCSB's zipfian distribution change the hit ratio of a cache, compared with a real Zipf distribution?
#
# Both are called "zipfian" with exponent 0.99. But YCSB draws a rank among 10^10 items, no matter how many keys there are, and
# maps it to a key with a hash function. So the many rare ranks are distributed evenly over all keys, and popular keys get a
# smaller share of the requests. Both distributions are used on the same server, which has room for a tenth of the keys.
#
#   cachebench run zipf_definitions.yaml
name: zipf_definitions
question: How does YCSB's zipfian distribution change the hit ratio of a cache, compared with a real Zipf distribution?
answer: [zipf.hit_ratio, ycsb.hit_ratio]
labels:
  phases: { zipf: with real Zipf, ycsb: with YCSB's zipfian }
seed: 42
target: { embedded: { maxmemory-policy: allkeys-lfu, nominal_rate: 1000/s } }

keys: { name: "user:{i:07}", count: 100k }
values: { fixed: 100b }
capacity: { keys: 10k }

phases:
  - mix: { name: zipf, operations: get, keys: { zipfian: { exponent: 0.99, scattered: true } }, on_miss: set, count: 400k, pipeline: 16 }
  - mix: { name: ycsb, operations: get, keys: ycsb_zipfian, on_miss: set, count: 400k, pipeline: 16 }

expect:
  - zipf.hit_ratio > ycsb.hit_ratio
  - zipf.errors == 0
  - ycsb.errors == 0
