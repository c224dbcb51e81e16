# yaml-language-server: $schema=schema.json
#
# What do clients see when a master fails?
#
# A cluster of three masters with one replica each runs in this process under a constant load. One master is killed. Requests for
# its keys fail until the other masters have detected the failure and promoted the replica. Later the node is
# restarted without data and copies it from the new master. At the end every key is read, to find acknowledged writes that were
# lost.
#
#   cachebench run cluster_failover.yaml
#   cachebench run cluster_failover.yaml --target spawn:redis-server
name: cluster_failover
question: What do clients see when a master fails?
seed: 42
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 2000 } }

keys: { name: "user:{i:06}", count: 20k }
values: { fixed: 100b }

phases:
  - save: { keys: all, clients: 10 }
  - mix:
      operations: { get: 80%, set: 20% }
      keys: { zipfian: { exponent: 0.99 } }
      clients: 30
      pipeline: 256
      rate: 3k/s
      for: 12s

events:
  - { phase: mix, at: 3s, kill: master 1 }
  - { phase: mix, at: 8s, restart: master 1 }

survival: { groups: { all: 0..20k } }
expect:
  - survival.all == 100%
