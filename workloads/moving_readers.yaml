# yaml-language-server: $schema=schema.json
#
# How does a cache adapt when readers move to other keys?
#
# A recorded trace of 3,000 requests is replayed. In the middle of it, the readers move from one set of 200 pages to another.
# LRU soon evicts the old pages; LFU keeps them until their access counters have decayed. The optimal hit ratio (Belady) shows
# what a perfect cache of the same size would reach.
#
#   cachebench run moving_readers.yaml
#   cachebench run moving_readers.yaml --target spawn:redis-server --set phases.replay.speed=as_recorded
name: moving_readers
question: How does a cache adapt when readers move to other keys?
answer: [replay.hit_ratio, replay.ideal_hit_ratio]
seed: 42
target: embedded

keys: { name: "page-{i}", count: 400 }
values: { fixed: 100b }
capacity: { keys: 100 }

phases:
  - replay:
      file: traces/moving_readers.csv    # relative to this file; may be compressed
      format: csv
      time_unit: s
      columns: { key: key, time: time, size: size, operation: op }
      speed: as_fast_as_possible         # the embedded server's clock still follows the trace
      on_miss: set

compare: { maxmemory-policy: [allkeys-lru, allkeys-lfu] }

expect:
  - replay.errors == 0
  - replay.operations >= 3000
  - replay.hit_ratio <= replay.ideal_hit_ratio
