# yaml-language-server: $schema=schema.json
#
# How long does a message take to reach all of its subscribers?
#
# Each second, 2,000 messages are published on ten channels at random times. Fifty subscribers receive one channel each, which
# gives 10,000 deliveries per second. Latency is measured from the scheduled time of each message, so it includes all delays.
# The second phase repeats this with subscribers that receive all channels through a pattern.
#
#   cachebench run fan_out.yaml
#   cachebench run fan_out.yaml --target spawn:redis-server
name: fan_out
question: How long does a message take to reach all of its subscribers?
labels:
  phases: { channels: with SUBSCRIBE, patterns: with PSUBSCRIBE }
seed: 42
target: embedded

keys: { count: 1 }            # no key is used

phases:
  - fan_out:
      name: channels
      channels: 10
      subscribers: 50
      values: { fixed: 200b }
      rate: { poisson: 2k/s }
      clients: 4
      pipeline: 32
      for: 5s
  - fan_out:
      name: patterns
      channels: 10
      subscribers: 5
      subscribe: pattern
      values: { fixed: 200b }
      rate: { poisson: 2k/s }
      clients: 4
      pipeline: 32
      for: 5s

expect:
  - channels.lost == 0
  - channels.out_of_order == 0
  - patterns.lost == 0
  - channels.delivery.p50 < 20ms      # very generous; choose your own limit
