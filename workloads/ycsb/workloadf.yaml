# yaml-language-server: $schema=../schema.json
#
# How fast is reading a record, changing a field and writing it back?
#
# YCSB's core workload F (read-modify-write), with records as in its Redis binding: a hash with ten fields of 100 bytes each.
#
#   cachebench run ycsb/workloadf.yaml
#   cachebench run ycsb/workloadf.yaml --target spawn:redis-server --set phases.run.clients=50
name: workloadf
question: How fast is reading a record, changing a field and writing it back?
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
        read_modify_write: { share: 50%, send: "HGETALL {key}", then: "HSET {key} {field} {value}" }
