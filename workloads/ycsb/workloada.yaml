# yaml-language-server: $schema=../schema.json
#
# How fast is a session store in which half of the requests update a session?
#
# YCSB's core workload A (update heavy), with records as in its Redis binding: a hash with ten fields of 100 bytes each.
#
#   cachebench run ycsb/workloada.yaml
#   cachebench run ycsb/workloada.yaml --target spawn:redis-server --set phases.run.clients=50
name: workloada
question: How fast is a session store in which half of the requests update a session?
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
        read: { share: 50%, send: "HGETALL {key}" }
        update: { share: 50%, send: "HSET {key} {field} {value}" }
