# yaml-language-server: $schema=../schema.json
#
# How fast are photos with tags, if 5% of the requests add a tag?
#
# YCSB's core workload B (read mostly), with records as in its Redis binding: a hash with ten fields of 100 bytes each.
#
#   cachebench run ycsb/workloadb.yaml
#   cachebench run ycsb/workloadb.yaml --target spawn:redis-server --set phases.run.clients=50
name: workloadb
question: How fast are photos with tags, if 5% of the requests add a tag?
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
        read: { share: 95%, send: "HGETALL {key}" }
        update: { share: 5%, send: "HSET {key} {field} {value}" }
