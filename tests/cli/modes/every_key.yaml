# Workloads for every_key.rs. A key that ends in ? is present or absent, and one that ends in ?? is rarely present.
# `one_of` stands for one item of its list, and `all_of` for its maps joined. SERVER is the address of the test's own server.
parts:
  - &flag { one_of: [true, false] }
  - &range { one_of: [all, 0..20] }
  - &type { one_of: [string, counter, hash, list, set, zset] }
  - &shape { one_of: [{ type?: *type }, { type: { one_of: [hash, list, set, zset] }, elements: 3 }] }
  - &plain_ttl { one_of: [none, 20ms, 1h, 30s ± 10%] }
  - &ttl
    one_of:
      - *plain_ttl
      - { uniform: { min?: 1s, max: 9s } }
      - { lognormal: { median: 5s, sigma: 1, max?: 1h } }
      - { exponential: { mean: 5s, max?: 1h } }
  - &values
    one_of:
      - { fixed: { one_of: [0b, 100b] }, contents?: { one_of: [random, repeated, { compressible: 3 }] }, verify??: true }
      - { uniform: { min?: 30b, max: 2kb }, rising_over?: all }
      - { uniform: { min: 30b, max: 2kb }, new_each_write: { one_of: [bytes, size] } }
      - { lognormal: { median: 120b, sigma: 1.1, max?: 9kb } }
      - { histogram: { one_of: [[{ size: 50b, weight: 70% }, { size: 1kb, weight: 30% }], { file: sizes.csv }] } }
      - { template: "{i}" }
      - { one_of: [{ file: trace.csv, split?: none }, { file: trace.csv, column: key }] }
  - &distribution
    one_of:
      - { sequential: { range?: *range, scattered?: true } }
      - { uniform: { range?: *range } }
      - { zipfian: { exponent?: 1.3, range?: *range, scattered?: true } }
      - { ycsb_zipfian: { range?: *range } }
      - { hotspot: { keys?: 5%, requests?: 99%, scattered?: true } }
      - { latest: { exponent?: 0.7 } }
      - { gaussian: { mean?: 10%, deviation?: 1% } }
      - { exponential: { keys?: 50%, requests?: 90% } }
      - { popularity: { pieces: [{ keys: 10%, requests: 60% }, { keys: 90%, requests: 40% }] } }
  - &rate
    one_of:
      - 2k/s
      - { poisson: 2k/s }
      - { from: 0/s, to: 4k/s, over: 50ms }
      - { steps: [{ rate: 1k/s, for: 20ms }, { to: 2k/s, over: 20ms }] }
  - &connections { warm_up??: true, clients?: 3, pipeline?: 4 }
  - &length { one_of: [{ count: { one_of: [1, 200] }, rate?: *rate }, { for: 50ms, rate: *rate }] }
  - &load
    all_of:
      - *connections
      - { one_of: [{ keys?: *distribution }, { keys: 0..20, order?: uniform }] }
      - { lost_replies??: none, read_from??: masters, reconnect_every??: 50, cluster_pipeline??: each_master }
  - &operations
    get?: { share: 5, on_miss?: set }
    set?: 1
    del??: 1
    mget??: { share: 1, keys?: 3 }
    own?:
      one_of:
        - { share: 1, send: "INCR n:{key}", then?: "EXPIRE n:{key} 9", check?: "<= 100" }
        - { share: 1, send: "INCR n:{key}", count_replies: true }
        - { share: 1, send: "RPUSH queue {value}", then?: "LPOP queue" }
        - { share: 1, send: "HSCAN h:{key} {cursor}", restart_after?: 5 }
        - { share: 1, send: "GET r:{number:0..50}", effect?: read }
        - { share: 1, send: "SET {key} {value}", key?: new, keyspace?: a }
        - { share: 1, send: "GET {key}", keyspace: a }
        - { share: 1, send: [MULTI, "INCR n:{key}", EXEC] }
  - &phase
    one_of:
      - { read: { all_of: [*load, *length, { on_miss?: set }] } }
      - { mix: { all_of: [*load, *length, { operations: *operations, ttl??: *ttl }] } }
      - { mix: { all_of: [*load, *length, { operations: { get: 9, set: { share: 1, then: "EXISTS {key}" } }, ttl?: *ttl }] } }
      - { flood: *load }
      - { flood: { values: 20b, keys_after??: 60 } }
      - { setup: { name?: prepare, send: ["SET prepared 1"], keys_after??: 1 } }
      - mix:
          operations: { get: 3, set: 1 }
          count: 100
          cycle: { steps: [{ set: 1 }, { get: 3 }], separate?: [{ operations: [get], keys: 0..10, order?: uniform }], split_keys?: *flag, same_keys?: *flag }
      - { parallel: [{ read: *length }, { mix: { operations: set, keys?: uniform, count: 100, rate?: *rate } }] }
      - { read: { for: 100ms, rate: { highest: p99 < 1m, from: 1k/s, to: 1k/s, trial: 100ms, precision?: 10%, arrivals?: poisson } } }
      - replay:
          file: trace.csv
          format: csv
          columns: { key: key, time: time, size?: size, operation?: op, ttl?: ttl, count?: count }
          time_unit: ms
          speed?: 10x
          limit?: 20
          on_miss?: set
      - { fan_out: { count: 20, channels?: 2, subscribers?: 4, subscribe?: pattern } }
      - { pause: { name?: rest, for: 10ms } }
  - &uses { read?: 5, lookup?: 1, write?: 1, modify??: 1, update??: 1, delete??: 1 }
  - &class
    one_of:
      - { count: { one_of: [1, 50] }, rate: 500/s, distribution?: zipfian, operations?: *uses }
      - { new: 100/s, lifetime: 1s, rate: 500/s, first?: *uses, operations?: *uses }
      - { new: 100/s, first?: read }
  - &space
    all_of: [*shape, { one_of: [*class, *class, { classes: [*class, *class] }] }, { one_of: [{}, { ttl: *plain_ttl, sliding?: 30% }] }, { values?: *values }]
  - &keys
    one_of:
      - { all_of: [*shape, { count: 60, name?: "k:{i}", ttl??: *plain_ttl }] }
      - { a: { all_of: [*shape, { count: 40, weight?: 3, ttl??: *plain_ttl }] }, b: { count: { one_of: [1, 30] }, values?: *values } }
  - &one_server
    target?: { embedded: { one_of: [{ clock?: real }, { nominal_rate: 500/s }] } }
    policy?: { one_of: [allkeys-lru, allkeys-lfu, volatile-ttl, noeviction] }
    capacity?: { one_of: [{ bytes: 2mb }, { keys: 30, tolerance?: 50% }] }
  - &main [{ mix: { name: main, operations: { get: 9, set: 1 }, rate: 500/s, for: 300ms } }]
  - &generated
    all_of:
      - *one_server
      - keys: *keys
        values?: *values
        phases: { one_of: [[*phase], [{ save: { ttl?: *ttl, rate??: 2k/s } }, *phase], [*phase, *phase]] }
        survival??: { groups?: { first: 0..10 }, csv?: plain }
        read_back??: true
        compare??: { one_of: [{ pipeline: [1, 2] }, { maxmemory-samples: [3, 5] }] }
  - &traffic
    all_of:
      - *one_server
      - keys: { a: *space, b?: *space }
        phases:
          one_of:
            - [{ traffic: { all_of: [*connections, *length] } }]
            - [{ traffic: { fill: { a: [20] } } }, { traffic: { for: 200ms } }]
            - [{ traffic: { for: 200ms } }, *phase]
workload:
  all_of:
    - name?: drawn
      question?: Why?
      seed?: 7
      threads??: 2
      timeouts: { connect?: 2s, request: 1s, unreachable: 1s }
      key_prefix??: "team:"
      clean_up??: after
      key_statistics?: false
      settle??: 5ms
      repeat??: 2
    - one_of:
        - *generated
        - *generated
        - *generated
        - *traffic
        - *traffic
        - keys: 60
          phases: *main
          target: { embedded-cluster: { masters: 3, replicas: 1 } }
          client?:
            all_of:
              - { like?: ioredis-6, attempts: 3, backoff: 10ms, backoff_min?: 0s, backoff_max: 20ms, resend?: at_once, cluster_down?: 10ms }
              - { reply_timeout?: 1s, queue_timeout?: 1s, connect_timeout?: 1s, refresh?: 0s, refresh_interval?: 1s }
          events:
            one_of:
              - [{ phase: main, at: 50ms, kill: master 1 }, { phase: main, at: 100ms, restart: master 1 }]
              - [{ phase: main, at: 50ms, pause: master 1, for: 50ms }]
              - [{ phase: main, at: 50ms, partition: [master 1], for: 50ms }]
              - [{ phase: main, at: 50ms, failover: replica 2 }]
              - [{ phase: main, at: 50ms, migrate-slots: { from: master 1, to: master 2, slots: 0..5, atomic?: false } }]
        - all_of:
            - { keys: 60, phases: *main, answer?: [main.hit_ratio], expect?: [main.errors == 0], stop_if?: [errors > 100] }
            - one_of:
                - target: { embedded: { servers: 3, hashing?: modulo, hash?: md5 } }
                  events: [{ one_of: [{ phase: main, at: 50ms, add: server 4 }, { phase: main, at: 50ms, remove: server 2 }] }]
                - target: { spawn: { one_of: [{ program: redis-server, args?: [--hz, "5"], env?: { A: b } }, { program: redis-server, replicas: 1, sentinels: 3 }] } }
        - one_of:
            - keys: { count: 60, existing?: { match: "user:*", type?: string } }
              phases: [read]
              target: { endpoint: { url: redis://SERVER, protocol?: resp3, client_name?: drawn, cluster?: false, password_env?: NO_PASSWORD } }
            - keys: 60
              phases: [save, read]
              capacity?: { keys: 30, scale: true, up_to?: 10mb }
              target: { endpoint: { url: redis://SERVER, allow: [config, evict], directives?: { maxmemory-samples: 10 } } }
            - keys: 60
              phases: [read]
              target: { endpoint: { url: rediss://SERVER, tls: { ca?: ca.crt, certificate: client.crt, key: client.key, server_name?: localhost, verify?: full } } }
        - keys: 60
          phases: *main
          events?: [{ phase: main, at: 50ms, flush: cache }]
          application:
            all_of:
              - { one_of: [{}, { cache: near, local: { one_of: [{ pages: 10, ttl?: 1s }, { bytes: 1mb }] } }] }
              - { servers?: 2, balance?: by_key, ttl?: 5s, on_write?: write_through, cache_timeout?: 1s, objective?: 50ms }
              - { one_of: [{}, { single_flight: true }, { protection: lock }] }
          origin:
            one_of:
              - { embedded: { page_time: 1ms, connections?: 1 } }
              - { fixed: { page_time: 1ms, update_time?: 2ms, page_size?: 1kb } }
              - { postgres: { url: postgres://SERVER/shop, query: SELECT $1, update: SELECT $1, allow: [update] } }
    - labels?: { phases?: { main: at noon }, keys?: { a: carts }, variants?: { allkeys-lru: LRU }, metrics?: { main.hit_ratio: share of hits } }
