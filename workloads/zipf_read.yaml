# yaml-language-server: $schema=schema.json
#
# What hit ratio and latency does a cache reach when a few keys are very popular?
#
# This is the cache-aside pattern: after a miss, the client writes the key, like an application that has fetched the data from
# its database. Keys follow a Zipf distribution, and the server has room for a tenth of them. Requests are sent at a constant
# rate without waiting for replies, because real users do not wait for each other. Latency is measured from the scheduled time
# of a request.
#
#   cachebench run zipf_read.yaml
#   cachebench run zipf_read.yaml --target spawn:valkey-server --set phases.mix.rate=20k/s
name: zipf_read
question: What hit ratio and latency does a cache reach when a few keys are very popular?
seed: 42
target: { embedded: { maxmemory-policy: allkeys-lru } }

keys: { name: "user:{i:07}", count: 100k }
values: { lognormal: { median: 120b, sigma: 1.1, max: 16kb } }   # many small and a few large values, as in typical caches
capacity: { keys: 10k }

phases:
  - mix:
      name: warm
      warm_up: true
      operations: get
      keys: { zipfian: { exponent: 0.99 } }
      on_miss: set
      count: 100k
      pipeline: 16
  - mix:
      operations: { get: 95%, set: 5% }
      keys: { zipfian: { exponent: 0.99 } }
      on_miss: set
      for: 10s
      rate: 10k/s
      clients: 20
      pipeline: 16

expect:
  - mix.errors == 0
  - mix.hit_ratio >= 60%
