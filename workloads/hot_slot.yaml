# yaml-language-server: $schema=schema.json
#
# How evenly is a skewed load distributed over the nodes of a cluster?
#
# A cluster distributes keys over its nodes, not requests: all requests for the most popular key go to one node. The workload
# reads the same keys with a uniform, a skewed and a strongly skewed distribution, and the summary shows the share of requests
# for each node.
#
#   cachebench run hot_slot.yaml
name: hot_slot
question: How evenly is a skewed load distributed over the nodes of a cluster?
answer: [even.busiest_node_share, skewed.busiest_node_share, steep.busiest_node_share]
labels:
  phases: { even: with uniform keys, skewed: with Zipf 0.99, steep: with Zipf 1.5 }
seed: 42
target: { embedded-cluster: { masters: 3 } }

keys: { name: "item:{i}", count: 20k }
values: { fixed: 100b }

phases:
  - save: { keys: all, clients: 10 }
  - mix: { name: even, operations: get, keys: uniform, clients: 20, count: 60k }
  - mix: { name: skewed, operations: get, keys: { zipfian: { exponent: 0.99 } }, clients: 20, count: 60k }
  - mix: { name: steep, operations: get, keys: { zipfian: { exponent: 1.5 } }, clients: 20, count: 60k }

expect:
  - even.hit_ratio == 100%
