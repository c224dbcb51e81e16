# yaml-language-server: $schema=schema.json
#
# How does the throughput of a cluster grow with the number of masters?
#
# The same requests are sent to 3, 4 and 6 masters, with uniform and with skewed keys. All nodes share the cores of this machine
# with the load generator, so the requests per second say little. But each node is a single thread, so on separate cores the
# busiest node would limit the cluster. The answer therefore rests on the share of the requests that this node gets. With
# skewed keys, that share falls more slowly than masters are added, because the most popular key stays on one node.
#
#   cachebench run cluster_growth.yaml
name: cluster_growth
question: How does the throughput of a cluster grow with the number of masters?
labels:
  phases: { even: with uniform keys, skewed: with Zipf keys }
  variants: { masters 3: 3 masters, masters 4: 4 masters, masters 6: 6 masters }
seed: 42
target: embedded-cluster

keys: { name: "item:{i}", count: 20k }
values: { fixed: 100b }

phases:
  - save: { keys: all, clients: 10 }
  - mix: { name: even, operations: { get: 90%, set: 10% }, keys: uniform, clients: 20, pipeline: 16, count: 200k }
  - mix: { name: skewed, operations: { get: 90%, set: 10% }, keys: zipfian, clients: 20, pipeline: 16, count: 200k }

compare: { masters: [3, 4, 6] }
expect:
  - even.errors == 0
  - skewed.errors == 0
  - masters 3: even.busiest_node_share < 36%
  - masters 4: even.busiest_node_share < 28%
  - masters 6: even.busiest_node_share < 20%
