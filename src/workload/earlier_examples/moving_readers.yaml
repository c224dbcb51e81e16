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
      file: traces/moving_readers.csv
      format: csv
      columns: { key: key, time: time, size: size, operation: op }
      clients: 4
      on_miss: set
compare: { maxmemory-policy: [allkeys-lru, allkeys-lfu] }
expect:
  - replay.errors == 0
  - replay.operations >= 3000
  - replay.hit_ratio <= replay.ideal_hit_ratio
