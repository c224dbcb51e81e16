# yaml-language-server: $schema=../schema.json
#
# How fast is a cache of user profiles that is only read?
#
# YCSB's core workload C (read only), with records as in its Redis binding: a hash with ten fields of 100 bytes each.
#
#   cachebench run ycsb/workloadc.yaml
#   cachebench run ycsb/workloadc.yaml --target spawn:redis-server --set phases.run.clients=50
name: workloadc
question: How fast is a cache of user profiles that is only read?
target: embedded

keys: { name: "user{i}", count: 100k }
values: { fixed: 100b }

phases:
  - save:
      name: load
      operations:
        insert: { send: "HSET {key} {fields:10}", then: "ZADD _indices {i} {key}" }   # the index that scans use contains every key
  - mix:
      name: run
      count: 100k
      keys: ycsb_zipfian
      operations:
        read: { share: 100%, send: "HGETALL {key}" }
