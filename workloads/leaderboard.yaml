# yaml-language-server: $schema=schema.json
#
# How much memory does a leaderboard with a million players need, and how fast does it find a rank?
#
# `save` fills one sorted set, and {member} names one of its players. With `memory-like`, the embedded server counts memory as Redis
# does. For the speed, measure the server that you use.
#
#   cachebench run leaderboard.yaml
#   cachebench run leaderboard.yaml --target redis://HOST
name: leaderboard
question: How much memory does a leaderboard with a million players need, and how fast does it find a rank?
answer: [server.used_memory, play.rank.latency.p99, play.throughput]
labels:
  metrics: { play.rank.latency.p99: p99 time to find a rank }
seed: 42

target: { embedded: { memory-like: redis-8.8 } }

keys: { name: "board:{i}", count: 1, type: zset, elements: 1M }
values: 8b   # with its number in front, a member has about 15 bytes

phases:
  - save: { warm_up: true }
  - mix:
      name: play
      operations:
        score: { share: 50%, send: "ZINCRBY {key} {number:1..1000} {member}" }
        rank: { share: 40%, send: "ZREVRANK {key} {member}" }
        top_ten: { share: 10%, send: "ZREVRANGE {key} 0 9 WITHSCORES" }
      clients: 20
      count: 100k

expect:
  - play.missing_fields == 0
