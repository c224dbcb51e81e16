# yaml-language-server: $schema=../schema.json
#
# How fast are the newest posts, if 5% of the requests add one?
#
# YCSB's core workload D (read latest), with records as in its Redis binding: a hash with ten fields of 100 bytes each.
#
#   cachebench run ycsb/workloadd.yaml
#   cachebench run ycsb/workloadd.yaml --target spawn:redis-server --set phases.run.clients=50
name: workloadd
question: How fast are the newest posts, if 5% of the requests add one?
target: embedded

keys: { name: "user{i}", count: 110k }    # the last 10k are for inserts
values: { fixed: 100b }

phases:
  - save:
      name: load
      keys: 0..100k
      operations:
        insert: { send: "HSET {key} {fields:10}", then: "ZADD _indices {i} {key}" }   # the index that scans use contains every key
  - mix:
      name: run
      count: 100k
      keys: { latest: { range: 0..100k } }
      operations:
        read: { share: 95%, send: "HGETALL {key}" }
        insert: { share: 5%, key: new, send: "HSET {key} {fields:10}", then: "ZADD _indices {i} {key}" }
