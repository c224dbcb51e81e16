# yaml-language-server: $schema=schema.json
#
# How does the throughput of a cluster grow with the number of masters?
#
# The same requests are sent to 3, 4 and 6 masters, with uniform and with skewed keys. All nodes share the cores of this machine
# with the load generator, so the requests per second say little. But each node is a single thread, so on separate cores the
# busiest node would limit the cluster. The workload therefore compares busiest_node_rate: the requests to all nodes per second
# of CPU time of the busiest one. It grows less than the number of masters, because some keys are more popular than others, and
# because a node needs more CPU time per request when fewer requests arrive together.
#
#   cachebench run cluster_growth.yaml
name: cluster_growth
question: How does the throughput of a cluster grow with the number of masters?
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
