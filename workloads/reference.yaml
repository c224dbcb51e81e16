# yaml-language-server: $schema=schema.json
#
# Which keys can a workload file have, and what are their defaults?
#
# This file shows every key. A comment that starts with (default) means that leaving the key out has the same effect as the line
# shown. Units: counts 5000 10k 1M, sizes 100b 2mb 1gib, durations 500us 1200ms 30s 5m 1h, rates 50k/s, shares 95% or 0.95.
# Also 1e6, 64 MB, 64Mi, 1h30m, 600/min, yes and no. Top-level keys that begin with x- are ignored and can hold anchors.
# A key range is 0..5000 (the end is exclusive), all, or the name of a key space.
#
#   cachebench check reference.yaml
#   cachebench run reference.yaml --set keys.count=20k      # any key can be set on the command line
name: reference                 # (default: the file name) any text, used for folders and titles
question: ""                    # (default) the question that the workload answers, used as the title
answer: [mix.hit_ratio]         # up to four metrics that answer the question; without it, the answer follows from the run
labels:                         # words that the answer uses instead of the names in this file
  phases: { mix: under mixed traffic }
  keys: { first: first keys }   # key spaces and survival groups
  variants: {}                  # (default) compared values, as in { masters 3: 3 masters }
  metrics: {}                   # (default) as in { mix.hit_ratio: share of served reads }
seed: 42                        # (default) the same seed gives the same requests

# The server under test. --target on the command line replaces it; the directives below still apply. Short forms:
#   target: embedded                              (default) the embedded server, in this process
#   target: embedded-cluster                      an embedded cluster with 3 masters
#   target: spawn:redis-server                    a program that is started on a free port and stopped afterwards
#   target: redis://user:password@host:6379/0     an external server; rediss://host for TLS; unix:///run/redis.sock?db=0
#   target: redis://a:6379,b:6379?hashing=ketama  external servers that the client shards; see docs/sharding-and-sentinel.md
#   target: redis+sentinel://a:26379,b:26379/NAME the master that these Sentinels name; see docs/sharding-and-sentinel.md
#   target: memcached://host:11211                an external memcached; ?protocol=meta, text or binary names its protocol
# With settings:
#   target: { spawn: { program: valkey-server, maxmemory-samples: 10 } }
#   target: { spawn: { program: ./proxy, args: [--port, '{port}'], env: { LOG: warn } } }   also {port2}, {folder}, {config}
#   target: { spawn: { program: memcached, threads: 1, lru_maintainer: false } }   its options are the directives
#   target: { spawn: { program: valkey-server, masters: 3, replicas: 1 } }     a cluster of this program
#   target: { embedded-cluster: { masters: 3, replicas: 1, cluster-node-timeout: 5000 } }   (default: no replicas)
#   target: { embedded: { servers: 3, hashing: ketama, hash: md5 } }           servers that the client shards; also with spawn.
#                                                 hashing: ketama (default) or modulo. hash: md5, crc32a or fnv1a_64
#   target: { embedded: { replicas: 1 } }                                      a master with replicas, for read_from
#   target: { spawn: { program: redis-server, replicas: 1, sentinels: 3, down-after-milliseconds: 2000 } }   with failover
#   target:
#     endpoint:
#       url: rediss://user@host:6380/0
#       password_env: CACHE_PASSWORD              the environment variable with the password, which is never stored
#       tls:
#         ca: ca.crt                              (default: the certificate authorities trusted by this system)
#         certificate: client.crt                 (default: none) the client certificate, with its key
#         key: client.key
#         server_name: cache.example.com          (default: the host) the name that the server's certificate must contain
#         verify: full                            (default) or none: accept any certificate
#       protocol: resp2                           (default) or resp3
#       client_name: cachebench                   (default) the name in CLIENT LIST
#       allow: [config, flush, cluster]           (default: nothing) permissions. config: CONFIG SET; changes are undone at the end.
#                                                 flush: empties the database, including other applications' keys.
#                                                 scripts: load and call scripts and functions
#                                                 modules: send commands that cachebench does not know
#                                                 cluster: failovers and slot migrations. Keys always get cachebench's own prefix
#                                                 evict: write even if other applications' keys could be evicted
#                                                 overwrite: change `existing` keys, which have no prefix
#       cluster: false                            (default: the server is asked) true: the address belongs to a cluster
#       directives: { maxmemory-samples: 10 }     (default: none)
target:
  embedded:
    clock: real                 # virtual (default if every phase is a closed loop with a fixed number of requests): time advances
                                # with the requests, pauses take no time, and results repeat exactly. real (default otherwise)
                                #   nominal_rate: 1000/s    requests per second of virtual time, if no trace defines it
                                #                           (default: 1000/s; with room for over 20,000 keys, a sixth of that number)
    maxmemory: 64mb             # any directive that CONFIG SET accepts
    maxmemory-policy: allkeys-lru
    memory-like: redis-8.8      # count bytes as this server does; or redis-7.0, redis-7.4, valkey-9.1, none (default: redis-8.2)
                                # dir and dbfilename: an RDB file to load at the start (default: an empty server)

# How the clients react to failures of a cluster. plain (default): the load generator's own clients, which never send a request again.
# See workloads/what_clients_see.yaml
#   client: redis-py-8.2          or valkey-py-6.2, ioredis-6, node-redis-6, valkey-glide-2, redis-rs-1, redis-rs-1-blocking
# With settings:
#   client:
#     like: ioredis-6             (default: a client that never sends a request again) the library whose settings apply otherwise
#     attempts: 5                 how often a request is sent at most
#     backoff: 100ms              maximum delay before the second attempt. It grows with every attempt up to backoff_max; each delay is
#     backoff_min: 0s             random between backoff_min and this maximum
#     backoff_max: 1s
#     resend: after_backoff       or never, at_once: what happens to a request whose connection was lost before the reply
#     reply_timeout: 1s           time limits for each reply,
#     queue_timeout: 5s           for a request that waits for an unreachable node,
#     connect_timeout: 5s         and for connecting
#     refresh: 0s                 time from a failure until the client asks for the new topology,
#     refresh_interval: 1s        and the minimum time between two such queries
#     cluster_down: 250ms         additional delay after errors such as CLUSTERDOWN. Without it, the application gets the error
client: plain

# Application servers between the users and a database (default: none, so requests go to the server above). Then get is the view of a
# page, set changes its row, and the server above is the shared cache. See workloads/shop.yaml
#   application:
#     cache: global               (default) or none, local, distributed, near
#     servers: 3                  (default)
#     balance: round_robin        (default) or random, by_key: how requests are distributed over the servers
#     ttl: 30s                    (default) time to live of cached pages; 30s ± 20% adds jitter
#     local: { pages: 1000, ttl: 30s }    (default; ttl: that of the application) the cache in each server. Or { bytes: 64mb }
#     on_write: invalidate        (default) deletes the old page; write_through stores the new one; nothing relies on the TTL
#     protection: none            (default) or single_flight, lock, stale_while_revalidate, early_refresh
#     single_flight: false        (default) true is short for protection: single_flight
#     cache_timeout: 250ms        (default) time limit for the shared cache. After that, the application asks the database
#     objective: 200ms            (default) for the response time of 95% of the requests
#   origin: embedded              (default) SQLite. spawn:postgres: a PostgreSQL server that is started and stopped. With settings:
#     embedded: { page_time: 4ms, connections: 2 }    (default) time of a query, and connections of each application server
#     spawn: { program: postgres, page_time: 4ms, connections: 2 }
#     fixed: { page_time: 4ms, update_time: 1ms, page_size: 2kb, connections: 2 }    (defaults) queries that wait instead of computing
#     postgres:                   a database of your own
#       url: postgres://reader@host:5432/shop    or any other address that psql accepts
#       password_env: SHOP_PASSWORD
#       query: SELECT * FROM products WHERE id = $1
#       update: UPDATE products SET price = price + 1 WHERE id = $1
#       allow: [update]           (default: nothing) permits this statement
#       connections: 2            (default)

threads: auto                   # (default) threads of the load generator: one per core, minus one for a server on this machine;
                                # with a virtual clock a single one, so that results repeat exactly. Or a number

timeouts:
  connect: 5s                   # (default) limit for establishing a connection
  request: 10s                  # (default) limit for a reply. After that, the request counts as a timeout, and the client reconnects
  unreachable: 10s              # (default) if no connection can be re-established for this time, the run ends

# policy: allkeys-lru           # what a full server evicts; short for the directive maxmemory-policy
capacity: as_configured         # (default) maxmemory is not changed. { keys: 6000 }: maxmemory is calibrated so that this many keys of
                                # the workload (or of its trace) fit, with a deviation of at most 5 %; { keys: 6000, tolerance: 20% }
                                # allows more. { bytes: 2mb }: sets maxmemory. In a cluster neither is possible, because each node
                                # has its own limit and a different share of the keys. { keys: 6000, scale: true }: a server or cluster
                                # that is already running keeps its limit, and the workload is scaled so that 6000 of its keys fill
                                # it; to find a hidden limit, at most up_to: 1gb (default) is written

key_prefix: ""                  # (default) on a server that is already running, this text precedes cachebench:NAME: in all keys

keys:
  name: key-{i}                 # (default) {i} is the number of the key; {i:08} pads it with zeros
  count: 10000                  # required
                                # Or several key spaces with names. They are numbered one after another, here items are 10000..11000:
                                #   sessions: { count: 10000, weight: 70% }                 sessions:0 to sessions:9999
                                #   items: { name: "item:{i:06}", count: 1000, weight: 30%, values: { fixed: 4kb } }
                                # A phase with random keys selects a key space by its weight (default 1), and then a key in it. To use
                                # a single key space, write keys: sessions or range: sessions. Each key space is also a survival group
                                # and has its own metrics PHASE.sessions.hits, misses and hit_ratio

# Keys of any type work in all phases: get and set read and write a whole key, here with HGETALL and HSET. Key spaces take the same:
#   keys: { count: 10000, type: hash, elements: 8 }                    (default: string) or counter, list, set, zset

# Keys that are already in the server are only read. They get no prefix, and nothing is written or deleted:
#   keys: { existing: true, name: "user:{i}", count: 10000 }           (default: false) by their names
#   keys: { existing: { match: "user:*", type: string }, count: 10000 }   up to count keys that SCAN finds (default: all names and types)

# A key space can also describe its data and its traffic, which phases of the kind traffic send. See workloads/visitors.yaml
#   keys:
#     sessions:
#       count: 2000               the number of keys; with a lifetime, of those in use at the same time
#       rate: 400/s               requests for all of them together. The first requests of new keys come on top
#       distribution: uniform     (default) or any other that is shown below, for keys without a lifetime
#       lifetime: 5m              (default: keys do not die) the mean time for which a key gets requests. As many keys are born as die
#       new: 50/s                 instead of count: the keys that are born. Without a lifetime, each gets one request
#       operations: read          (default) reads, and writes after a miss. Or shares of read: and of
#                                   lookup: only reads      write: writes, and restarts the ttl
#                                   modify: reads, and then writes in any case
#                                   delete: deletes         update: writes, and sets the ttl only if the key has none (Redis 7.0)
#       first: write              (default) the first request of a new key, in the same form as operations
#       type: string              (default) or counter, hash, list, set, zset
#       elements: 1               (default) fields or elements of a collection; values gives the size of each
#       ttl: none                 (default) or 30m, 30m ± 10%
#       sliding: false            (default) true: reads restart the ttl. 30%: this share of the reads does
#     pages:
#       classes:                  keys that are used differently. Each class takes count, new, lifetime, rate, distribution,
#         - { count: 100, rate: 900/s }                                                        operations and first
#         - { new: 20/s, first: read }
#   phases:
#     - traffic: { for: 5m }      also name, warm_up, count, clients, pipeline, read_from, and rate (default: random arrivals at the
#                                 total rate of the key spaces). With rate: closed, for is the time of the traffic, not of the run
#     - traffic: { fill: { pages: [500, 0] } }   in place of a long warm-up: so many writes to random living keys of each class

values: { fixed: 100b }         # (default) generated data of a fixed size. Or:
                                #   { template: "value-{i}" }
                                #   { uniform: { min: 0b, max: 4kb } }                      (default min: 0b)
                                #   { lognormal: { median: 120b, sigma: 1.1, max: 1mb } }   (default max: 1mb)
                                #   { histogram: [ { size: 100b, weight: 70% }, { size: 4kb, weight: 30% } ] }
                                #   { histogram: { file: sizes.csv } }                      with lines such as 100b,70%
                                #   { file: values.txt }                                    one value on each line, for one key after another
                                #   { file: page.html, split: none }                        (default split: lines) the whole file is the value
                                #   { file: items.csv, column: body }                       a column of a CSV table
                                # Next to a size:
                                #   rising_over: all, for `uniform` sizes that grow with the number of the key
                                #   new_each_write: bytes, or size for new bytes and a new size    (default: nothing)
                                #   contents: text, random, repeated, or { compressible: 3 } (default: text)
                                #   verify: true        add a checksum to each value, and count reads of corrupt and foreign values

clean_up: always                # (default) the keys of the workload are deleted from an external server before and after the run.
                                # after: only after it. never: they remain for a later run with the same name

key_statistics: true            # (default) after the run, find the distribution over keys and the optimal hit ratio

settle: 0s                      # (default) pause between phases

phases:
  # save and flood write keys (operations: set), read reads them (operations: get). By default, each key of the range is used once.
  - save:
      name: save                # (default: the kind of phase, with a number if necessary) used in expectations and plots
      warm_up: false            # (default) true: the answer leaves the phase out; also for replay and fan_out
                                # auto: it also ends once the cache is steady; count or for is then its limit
      keys: all                 # (default) a range, or a distribution over one, as in mix below
      order: sequential         # (default) in order, and again from the start. Or any distribution shown below
      operations: set           # (default of save and flood) one operation, or several as in mix below
      count: 10000              # (default: the number of keys in the range) number of requests
      clients: 1                # (default) number of connections, at most 10,000. --clients N overrides it in all phases
      pipeline: 1               # (default) requests in flight per connection. --pipeline N overrides it in all phases
      rate: closed              # (default) closed loop: the next request is sent after a reply. Open loop:
                                #   50k/s                                         constant rate
                                #   { poisson: 50k/s }                            random arrivals with this mean rate
                                #   { from: 1k/s, to: 100k/s, over: 60s }         a ramp, followed by a constant rate
                                #   { steps: [ { rate: 10k/s, for: 10s } ] }      several rates; the last one continues
                                #     A step can be a ramp: { to: 20k/s, over: 10s }. Its from is the rate before it, at first 0
                                #   { highest: p99 < 2ms }                        a search for the highest rate within this objective,
                                #     or within a list of conditions. Beside it, with their defaults: from: 1k/s (the first trial),
                                #     to (none), trial: 1s, precision: 2%, arrivals: constant (or poisson). for is the length of the
                                #     trial that confirms it (3 trials). Without clients and pipeline, a search has 50 and 16
                                # A phase with a ramp or steps ends with them, unless it has for or count
      ttl: none                 # (default) 30s: written keys expire. 30s ± 10%: random in this range. Or:
                                #   { uniform: { min: 10s, max: 60s } }                     (default min: 1ms)
                                #   { lognormal: { median: 5m, sigma: 1, max: 30d } }       (default max: 30d)
                                #   { exponential: { mean: 5m, max: 30d } }                 (default max: 30d)
      on_miss: nothing          # (default) the operation after a read that misses: set, any other operation, or a list
      read_from: masters        # (default) the servers that get reads. replicas: the replicas in turn, also without a cluster. any:
                                # both in turn. An older value from a replica is not an error, and passes verify: true
      lost_replies: none        # (default) or first, all: replies that get lost after the server has executed the request. Needs client
      cluster_pipeline: split   # (default) a client's pipeline is split among the masters. one_master: each client sends whole pipelines to
                                # one, as in redis-benchmark. each_master: it has a whole pipeline for each, as in memtier_benchmark
                                # reconnect_every: 100    requests after which a client opens a new connection. Default: never
                                # values: 1kb             the values that this phase writes. Default: those of the workload
                                # keys_after: 1k          the run ends with an error unless it has stored this many keys by now

  - read:
      keys: { uniform: { range: all } }               # range: all is the default
      count: 1k

  - save:                       # flood: is the same, for writes that are meant to overfill the server
      name: rewrite
      keys: 0..1000
      order: { zipfian: { exponent: 0.99 } }          # default exponent: 0.99; 0 is uniform, the maximum is 3. The first key is the hottest
      ttl: 1h

  # replay sends recorded requests.
  - replay:
      name: replay              # (default: replay, with a number if necessary)
      file: traces/moving_readers.csv   # required; relative to this file. zstd, gzip, xz and bzip2 are decompressed.
                                # A list of MONITOR logs is merged by time
      format: csv               # required: csv (any table), oracle_general or lcs (libCacheSim), twitter, kvcache (CacheLib),
                                # ids (one key per line), monitor (output of MONITOR, or a trace of cachebench record)
      columns: { key: key, time: time, size: size, operation: op }  # for csv: names or positions (key: 2). Also ttl (in seconds) and
                                # count (repetitions of a row). Only key is required
      time_unit: s              # for csv: s, ms, us, ns, 100ns, days, day_first or month_first. Default: from the heading or the first times
      # operations: { "0": get, "1": set, "2": skip }     # for csv: the meaning of other operation names
      speed: 10x                # default: as_recorded if the trace has times, else as_fast_as_possible
      limit: 2k                 # maximum number of requests. Also possible: for: 30s. Default: the complete trace
      clients: 1                # (default)
      pipeline: 64              # default: 1
      ttl: none                 # replaces the recorded TTLs, also by pattern: { "page:*": 30s }. Default: as recorded
      on_miss: nothing          # or set, or learn: what the recorded application sends. Default: learn if the trace shows it, else set

  # fan_out publishes messages and measures the latency of each delivery to a subscriber.
  - fan_out:
      name: fan_out             # (default: fan_out, with a number if necessary)
      channels: 10              # default: 1
      subscribers: 50           # number of subscribed connections. Default: one per channel
      subscribe: channel        # (default) SUBSCRIBE to one channel each. shard: SSUBSCRIBE. pattern: PSUBSCRIBE to all channels
      values: { fixed: 100b }   # (default) the messages, which include 32 bytes for timestamps
      count: 1k                 # number of messages. Or for: 30s
      clients: 1                # (default) number of publishing connections
      pipeline: 64              # default: 1
      rate: 2k/s                # default: closed

  - setup: { name: setup, send: ["SADD colours red green"] }    # sends each command once, as a warm-up; an error ends the run

  - pause: { name: pause, for: 500ms }                # or pause: 500ms

  # mix sends random operations with the given shares. It needs operations, and for or count.
  - mix:
      operations: { get: 90%, set: 4%, exists: 3%, del: 3% }   # or weights: { get: 10, set: 1 }
      keys: { zipfian: { exponent: 0.99, range: all, scattered: false } }   # these are the defaults. scattered: true distributes the
                                # hot keys over the range, in the same way in every phase
      for: 1s                   # duration. Or count: 100k. With both, the first limit counts
      rate: 5k/s                # open loop with this rate over all clients. Latency is measured from the scheduled time
      clients: 4
      pipeline: 32
      on_miss: set

  # Known operations: get set mget mset incr append strlen, del unlink exists touch expire pexpire persist, hset hget hgetall
  # hdel hincrby hlen, lpush rpush lpop rpop lrange llen, sadd srem sismember smembers scard spop, zadd zincrby zrem zscore zrank
  # zrange zrangebyscore zcard, xadd xrange xread, publish ping. Any other command can be written as a template, quoted as in redis-cli:
  #   {key} {i} {i:08}          the key; its number
  #   {key2} to {key9}          further keys of the same request, for its other commands
  #   {draw} {draw:08}          one more number of a key, drawn for each occurrence
  #   {value}                   the key's value
  #   {cursor}                  the cursor of SCAN, HSCAN, SSCAN or ZSCAN, from the last reply
  #   {keys:10} {pairs:10}      10 keys; 10 keys with their values
  #   {field} {field:0..10}     field0 to field9.  {fields:10}: all ten fields with values
  #   {member} {member:0..100}  member-0 to member-99
  #   {score} {number:1..7}     a random number below one million; a random number in a range (the end is exclusive)
  #   {ttl} {ttl_s}             the phase's ttl in milliseconds; in seconds
  #   {{ }}  "\xff"             braces; any byte
  # In a cluster, all keys of a command must be on the same node: give them a common hash tag.
  - mix:
      name: records
      count: 1k
      operations:
        "HSET user:{key} {field} {value}": 50%
        "HGETALL user:{key}": 20%
        fetch:                  # a name for the results
          share: 10%            # default for a single operation: 1
          send: "MGET {keys} other"
          keys: 10              # (default) the number of keys in {keys} and {pairs}
          key: drawn            # (default) or new: insert the next key after those of the phase
                                # keyspace: sessions  the key space of its keys. Default: that of the phase
          effect: read_many     # (default: known from the command) how to interpret replies: read, search, read_many, exists,
                                # write, alter, delete, other
        get: { share: 10%, on_miss: set }   # the operation after a miss, for the same key. Default: that of the phase
        read_modify_write: { share: 10%, send: "GET {key}", then: set }   # the operation after every reply except errors, or a list
                                # send: [MULTI, "INCR {key}", EXEC]    the commands of a list are sent together. See docs/commands.md
                                # restart_after: 50       the most calls of one iteration with {cursor}. Default: until the cursor is 0
                                # check: "<= 100"         what each reply should be; the metric checks is the share that passed
                                # count_replies: true     the report counts the replies by value

  # With cycle, each client repeats the operations in a fixed order instead of drawing them.
  - mix:
      name: in_turn
      operations: { set: 1, get: 10 }
      count: 110
      cycle:
        steps: [ { set: 1 }, { get: 10 } ]
        separate:               # default: none. Operations with a range or an order of their own
          - { operations: [get], keys: 0..100, order: uniform }
        split_keys: false       # (default) true: each client has a part of the range for sequential and uniform keys
        same_keys: false        # (default) true: all clients draw the same random keys

  # Further distributions, with their defaults. Each can have a range, and most can be scattered.
  - read: { name: shuffled, keys: { sequential: { range: all, scattered: true } } }   # every key once, in random order
  - read: { name: hotspot, keys: { hotspot: { keys: 20%, requests: 80% } } }          # the first 20% of the keys get 80% of the requests
  - read: { name: bell, keys: { gaussian: { mean: 50%, deviation: 10% } } }           # a normal distribution around the middle
  - read: { name: latest, keys: { latest: { exponent: 0.99 } } }                      # a Zipf distribution by age: the last key is the newest
  - read:
      name: exponential                               # by age, as in YCSB: the newest 85.7% of the keys (exponential.frac) get 95% of
      keys: { exponential: { keys: 85.71428571%, requests: 95% } }                    # the requests (exponential.percentile)
  - read:
      name: ycsb                                      # YCSB's zipfian: a rank among 10^10 items, hashed to a key. It is flatter than a Zipf
      keys: { ycsb_zipfian: { range: all } }          # distribution: the top tenth of 1 M keys gets 54% of the requests instead of 83%
  - read:
      name: pieces                                    # any distribution, as shares of keys and requests. Or
      keys:                                           # { popularity: { file: shares.csv } }, relative to this file, with lines such as 1%,60%
        popularity:
          pieces: [ { keys: 1%, requests: 60% }, { keys: 99%, requests: 40% } ]

  # Phases that run at the same time. Each has its own metrics.
  - parallel:
      - mix: { name: readers, operations: get, for: 200ms, rate: 2k/s, clients: 2, pipeline: 32 }
      - save: { name: writer, keys: 0..100 }

events: []                      # (default) events in a cluster during a phase. Nodes keep their initial names:
                                #   - { phase: mix, at: 3s, kill: master 1 }              the node crashes
                                #   - { phase: mix, at: 8s, restart: master 1 }           it starts again without data
                                #   - { phase: mix, at: 3s, pause: master 1, for: 2s }    it stops responding, as after SIGSTOP
                                #   - { phase: mix, at: 3s, partition: [master 1, replica 2], for: 3s }   these nodes lose the connection
                                #                                      to all other nodes, but not to clients
                                #   - { phase: mix, at: 9s, failover: replica 2 }         the replica of master 2 takes over
                                #   - { phase: mix, at: 2s, migrate-slots: { from: master 1, to: master 2, slots: 0..1000 } }
                                #                                      atomic: false (default): one slot after another with SETSLOT and
                                #                                      MIGRATE, as in redis-cli. true: all at once (Valkey 9.0, Redis 8.4)
                                #   - { phase: mix, at: 2s, add: server 4 }               a sharded server or a master gets its share
                                #   - { phase: mix, at: 2s, remove: server 2 }            of the keys, or gives them to the others
                                #   - { phase: mix, at: 2s, kill: cache }                 with an application; also restart: cache,
                                #                                                         flush: cache and restart: server 1
                                # failover and migrate-slots also work on external clusters with allow: [cluster]; these use atomic migration if they
                                # can. The others need a cluster that cachebench starts, and partition needs embedded-cluster. If an
                                # event fails, the run fails

read_back: false                # default: true if there are events. After the last phase, every key with an acknowledged write is read.
                                # The write is lost if the key is missing or has an older value. To detect that, values contain versions
                                # (24 bytes, as with verify). Collections and keys with a TTL are checked too; see docs/clusters.md

survival:                       # look up every key after the last phase. Also true or false. Default: with a flood, or if a metric needs it
  groups: { first: 0..1000, rest: 1000..10000 }       # named key ranges for expectations and plots. Default: read, unread and flooded
  csv: plain                    # (default) survival.csv has a row for each key, variant and repetition. gzip or zstd compress it, none
                                # leaves it out

compare: {}                     # (default) settings and directives with several values. Every combination is a variant with a new server:
                                #   clients: [1, 10, 100]   in every phase; also pipeline, and ttl: [none, 30s]
                                #   rate: [10k/s, 50k/s]    in the phases that have a rate, or else in all but save and warm-ups
                                #   values: [100b, 1kb]     sizes, or maps as in values above
                                #   capacity: [1000, 2mb]   keys or bytes, or maps as in capacity above
                                #   target: [embedded, spawn:redis-server, { spawn: { program: valkey-server, io-threads: 4 } }]
                                #                           names and URLs act like --target; a map replaces target as a whole
                                #   target: { old: redis://a, new: { target: redis://b, capacity: 2mb } }   with labels of your own
                                #   maxmemory-policy: [allkeys-lru, allkeys-lfu]
                                #   masters: [3, 6]         for a cluster that cachebench starts; also replicas
                                #   cache: [none, global]   for an application; also servers, balance, on_write, protection
repeat: 1                       # (default) number of repetitions of each variant

stop_if: []                     # (default) conditions that end the run at once, with exit code 3. The results so far are kept:
                                #   - errors > 100                 in any phase but warm-ups and searches
                                #   - mix.p99 > 5ms after 10s      since the start of mix, and checked from its tenth second on
                                # Also error_rate, misses, hit_ratio, throughput, latency.mean and peak_length

# Conditions for the results. If one is not met, the exit code is 3. They apply to every variant, or only to those named before a
# colon (allkeys-lru: save.errors == 0). docs/metrics.md lists all metrics, such as:
#   PHASE.throughput, errors, error_rate, hit_ratio, latency.mean, latency.p99 (or any percentile), recovery, delivery.p99, highest_rate
#   PHASE.peak_misses, peak_errors, peak_queries: in the worst second. PHASE.peak_length, final_length: of a queue or another collection
#   PHASE.get.operations, PHASE.get.latency.p99: for a single operation
#   survival.GROUP, survival.fidelity, read_back.lost, server.evicted_keys, server.used_memory,
#   server.resident_memory, server.fragmentation
#   fate.GROUP.evicted, eviction_age.GROUP.p50, misses.GROUP.expired: why keys are gone; see docs/fates.md
expect:                         # default: no conditions
  - save.errors == 0
  - save.operations == 10k
  - mix.error_rate < 1%
  - mix.ideal_hit_ratio >= 50%
  - survival.first >= 50%
