# yaml-language-server: $schema=schema.json
#
# What does my application notice when a cluster node dies?
#
# That depends on its client library. One caller increments a counter 50 times per second while the master of this counter is killed.
# Most libraries send a request again until the replica has become the master, so the application only waits. Others return errors, and
# one never finds the new master. Before that, two more counters are incremented once each: for the first one, the first reply gets
# lost, and for the other one, all replies. A library that sends the request again then increments the counter more than once.
#
#   cachebench run what_clients_see.yaml
#   cachebench run what_clients_see.yaml --target spawn:redis-server
name: what_clients_see
question: What does my application notice when a cluster node dies?
seed: 42
target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 2000 } }

keys: { name: "counter:{i}", count: 3 }     # counter:0 is on master 3, the others are not

phases:
  - parallel:
      - mix: { name: lost_once, keys: 1..2, operations: "INCR {key}", count: 1, lost_replies: first }
      - mix: { name: lost_always, keys: 2..3, operations: "INCR {key}", count: 1, lost_replies: all }
  - parallel:
      - mix: { name: node_dies, keys: 0..1, operations: "INCR {key}", rate: 50/s, for: 6500ms }
      - fan_out: { name: messages, channels: 1, subscribers: 3, rate: 20/s, for: 6500ms }

events:
  - { phase: node_dies, at: 300ms, kill: master 3 }

compare:
  client: [redis-py-8.2, valkey-py-6.2, ioredis-6, node-redis-6, valkey-glide-2, redis-rs-1, redis-rs-1-blocking]
expect:
  - ioredis-6: node_dies.recovery < 6s
