# yaml-language-server: $schema=schema.json
#
# Which protection keeps a stampede from overloading the database?
#
# When a popular page expires, every request misses it until the database has answered, and each asks the database the same question. These
# queries wait for each other, so pages are missing for longer, and still more requests miss. With `single_flight`, each application
# server asks once. With `lock`, only one server asks. `stale_while_revalidate` also serves the old page meanwhile, and `early_refresh`
# asks shortly before a page expires.
#
#   cachebench simulate stampede.yaml     at once
#   cachebench run stampede.yaml          with a real cache, in about 45 s
name: stampede
question: Which protection keeps a stampede from overloading the database?
seed: 42

keys: { name: "product:{i}", count: 200 }
application: { servers: 4, ttl: 2s }
origin: { fixed: { page_time: 50ms, connections: 2 } }    # 160 queries a second

phases:
  - read: { name: morning, warm_up: true, keys: zipfian, rate: 100/s, for: 2s }
  - read: { name: sale, keys: zipfian, rate: 2k/s, for: 6s }

compare:
  protection: [none, single_flight, lock, stale_while_revalidate, early_refresh]

expect:
  - none: sale.latency.p95 > 200ms
  - lock: sale.latency.p95 < 200ms
  - stale_while_revalidate: sale.latency.p95 < 200ms
