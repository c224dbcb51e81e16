# yaml-language-server: $schema=schema.json
#
# What do clients see while hash slots move?
#
# 1,000 hash slots move with their keys from one master to another and back under a constant load. The first time they move one
# by one, ten keys at a time, as with redis-cli. The second time they move in one atomic migration. In both cases, clients are
# redirected (MOVED) when a slot has moved. While slots move one by one, a request for a key that has already moved is also
# redirected (ASK); this is rare if a slot has few keys. An atomic migration causes no ASK, but blocks writes for a moment at
# the end. No request may fail and no write may be lost.
#
#   cachebench run cluster_reshard.yaml
#   cachebench run cluster_reshard.yaml --target spawn:valkey-server      atomic migrations need Valkey 9.0 or Redis 8.4
name: cluster_reshard
question: What do clients see while hash slots move?
seed: 42
target: { embedded-cluster: { masters: 3 } }

keys: { name: "user:{i:06}", count: 20k }
values: { fixed: 100b }

phases:
  - save: { keys: all, clients: 10 }
  - mix: { name: one_by_one, operations: { get: 80%, set: 20% }, keys: uniform, clients: 20, pipeline: 32, rate: 3k/s, for: 8s }
  - mix: { name: at_once, operations: { get: 80%, set: 20% }, keys: uniform, clients: 20, pipeline: 32, rate: 3k/s, for: 8s }

events:
  - { phase: one_by_one, at: 1s, migrate-slots: { from: master 1, to: master 2, slots: 0..1000 } }
  - { phase: at_once, at: 1s, migrate-slots: { from: master 2, to: master 1, slots: 0..1000, atomic: true } }

survival: { groups: { all: 0..20k } }
expect:
  - one_by_one.errors == 0
  - at_once.errors == 0
  - survival.all == 100%
