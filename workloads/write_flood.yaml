# yaml-language-server: $schema=schema.json
#
# What happens to writes when the memory is full?
#
# Eight clients write values of different sizes, far more than the memory limit allows. With an eviction policy, writes become
# slower, because the server must evict keys first. With `noeviction`, writes fail. With `volatile-ttl`, the keys that would
# expire first are evicted.
#
#   cachebench run write_flood.yaml
name: write_flood
question: What happens to writes when the memory is full?
seed: 42
target:
  embedded:
    clock: real                 # the latency of evictions is measured in real time
    lru-clock-resolution: 1     # in ms. With the 1000 of Redis, LRU would evict at random at this speed

keys: { name: "session:{i}", count: 200k }
values: { uniform: { min: 16b, max: 4kb } }
capacity: { bytes: 32mb }

settle: 1200ms                # longer than the resolution of the LRU clock of Redis
phases:
  - save:  { keys: 0..10k, pipeline: 16, ttl: 1h }                      # fits into the memory
  - flood: { keys: 10k..200k, clients: 8, pipeline: 16, ttl: 10m }      # does not fit

survival: false                 # the question is about the writes, and not about the keys that are left

compare:
  maxmemory-policy: [allkeys-lru, allkeys-random, volatile-ttl, noeviction]

expect:
  - save.errors == 0
  - allkeys-lru: flood.errors == 0
  - allkeys-random: flood.errors == 0
  - volatile-ttl: flood.errors == 0
  - volatile-ttl: server.evicted_keys > 100k
  - noeviction: flood.errors > 0
  - server.used_memory <= 33mb
