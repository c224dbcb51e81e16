# yaml-language-server: $schema=schema.json
#
# How many requests does a rate limiter refuse, and how long does it take to decide?
#
# Each of 1,000 users may send 100 requests per minute, and a few users send most of them. The script returns 1 for an allowed request,
# so each failed check is a refused request. It is loaded once, and then called by its SHA-1.
#
#   cachebench run rate_limiter.yaml
#   cachebench run rate_limiter.yaml --target redis://HOST --allow scripts
name: rate_limiter
question: How many requests does a rate limiter refuse, and how long does it take to decide?
answer: [api.checks, api.latency.p99]
labels:
  metrics: { api.failed_checks: number of refused requests, api.checks: share of allowed requests, api.latency.p99: p99 time of a decision }
seed: 42

keys: { name: "limit:{i}", count: 1000 }

phases:
  - mix:
      name: api
      operations:
        allow: { send: "EVALSHA {script:rate_limiter.lua} 1 {key} 100 60", check: 1 }
      keys: zipfian
      rate: 5k/s
      for: 4s
      clients: 20

expect:
  - api.errors == 0
