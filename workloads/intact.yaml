# yaml-language-server: $schema=schema.json
#
# Does a cache return exactly what was written to a key?
#
# Each value contains its key, its length and a checksum, and every value that is read is verified. Meanwhile keys are evicted
# and expire, because there are twice as many as fit. Values are random bytes, and some are large.
#
#   cachebench run intact.yaml
#   cachebench run intact.yaml --target spawn:valkey-server --set target.embedded.nominal_rate=
name: intact
question: Does a cache return exactly what was written to a key?
seed: 42
target: { embedded: { maxmemory-policy: allkeys-lru, nominal_rate: 1000/s } }

keys: { name: "item:{i:06}", count: 40k }
values: { lognormal: { median: 300b, sigma: 1.3, max: 64kb }, contents: random, verify: true }
capacity: { keys: 20k }

phases:
  - save: { pipeline: 16, ttl: 1h ± 50% }
  - mix:
      operations: { get: 80%, set: 20% }
      keys: { zipfian: { exponent: 0.8, scattered: true } }
      on_miss: set
      ttl: { exponential: { mean: 1h } }
      count: 200k
      clients: 8
      pipeline: 4

expect:
  - mix.errors == 0
  - mix.corrupt == 0
  - mix.foreign == 0
