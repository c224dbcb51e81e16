name: reference
question: ""
answer: [mix.hit_ratio]
seed: 42
target:
  embedded:
    clock: real
    maxmemory: 64mb
    maxmemory-policy: allkeys-lru
    memory-like: redis-8.8
client: plain
threads: auto
timeouts:
  connect: 5s
  request: 10s
  unreachable: 10s
capacity: as_configured
key_prefix: ""
keys:
  name: key-{i}
  count: 10000
values: { fixed: 100b }
clean_up: always
key_statistics: true
settle: 0s
phases:
  - save:
      name: save
      warm_up: false
      keys: all
      order: sequential
      operations: set
      count: 10000
      clients: 1
      pipeline: 1
      rate: closed
      ttl: none
      on_miss: nothing
      read_from: masters
      lost_replies: none
  - read:
      keys: { uniform: { range: all } }
      count: 1k
  - flood:
      keys: 0..1000
      order: { zipfian: { exponent: 0.99 } }
      ttl: 1h
  - replay:
      name: replay
      file: traces/moving_readers.csv
      format: csv
      columns: { key: key, time: time, size: size, operation: op }
      speed: 10x
      limit: 2k
      clients: 1
      pipeline: 1
      ttl: none
      on_miss: nothing
  - fan_out:
      name: fan_out
      channels: 10
      subscribers: 50
      subscribe: channel
      values: { fixed: 100b }
      count: 1k
      clients: 1
      pipeline: 1
      rate: 2k/s
  - pause: { name: pause, for: 500ms }
  - mix:
      operations: { get: 90%, set: 4%, exists: 3%, del: 3% }
      keys: { zipfian: { exponent: 0.99, range: all, scattered: false } }
      for: 1s
      rate: 5k/s
      clients: 4
      on_miss: set
  - mix:
      name: records
      count: 1k
      operations:
        "HSET user:{key} {field} {value}": 50%
        "HGETALL user:{key}": 20%
        fetch:
          share: 10%
          send: "MGET {keys} other"
          keys: 10
          key: drawn
          effect: read_many
        get: { share: 10%, on_miss: set }
        read_modify_write: { share: 10%, send: "GET {key}", then: set }
  - mix:
      name: in_turn
      operations: { set: 1, get: 10 }
      count: 110
      cycle:
        steps: [ { set: 1 }, { get: 10 } ]
        separate:
          - { operations: [get], keys: 0..100, order: uniform }
        split_keys: false
        same_keys: false
  - read: { name: shuffled, keys: { sequential: { range: all, scattered: true } } }
  - read: { name: hotspot, keys: { hotspot: { keys: 20%, requests: 80% } } }
  - read: { name: bell, keys: { gaussian: { mean: 50%, deviation: 10% } } }
  - read: { name: latest, keys: { latest: { exponent: 0.99 } } }
  - read:
      name: exponential
      keys: { exponential: { keys: 85.71428571%, requests: 95% } }
  - read:
      name: ycsb
      keys: { ycsb_zipfian: { range: all } }
  - read:
      name: pieces
      keys:
        popularity:
          pieces: [ { keys: 1%, requests: 60% }, { keys: 99%, requests: 40% } ]
  - parallel:
      - mix: { name: readers, operations: get, for: 200ms, rate: 2k/s, clients: 2 }
      - save: { name: writer, keys: 0..100 }
events: []
read_back: false
survival:
  groups: { first: 0..1000, rest: 1000..10000 }
  csv: plain
compare: {}
repeat: 1
expect:
  - save.errors == 0
  - save.operations == 10k
  - mix.error_rate < 1%
  - mix.ideal_hit_ratio >= 50%
  - survival.first >= 50%
