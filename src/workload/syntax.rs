//! The syntax of workload files: every key with its description, type, default and limits.
//!
//! The descriptions are part of the JSON schema, so editors show them to the user. Rules that concern several keys are
//! in [`check`](super::check), which turns these types into a plan.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;

use super::from_yaml::{
    Content, Entries, FromText, FromYaml, Node, ProblemList, Spanned, Value, choice, from_text,
    from_word, json, key, plain_words, settings, text_or_map, unexpected,
};
use super::json_schema::{Definitions, join, schema_of};
use super::quantity::{
    AsConfigured, CommandText, Count, DirectiveValue, Fraction, KeyRange, Name, Number, PerSecond,
    PositiveDuration, ShareOrWeight, Size, Sliding, SlotRange, Title, WarmUp, Weight, scalar,
};
use super::rate::PhaseRate;
use super::reply_check::CheckText;
use super::target_url::{MASTERS, Program, REPLICAS};
use cachebench_model::limits;
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{
    self, Balance, CachePlace, ClockKind, ClusterPipeline, Effect, Hashing, KeyChoice, KeyHash,
    KeyRequest, KeyType, LostReplies, NewEachWrite, OnWrite, Protection, Protocol, Rate, ReadFrom,
    Resend, Speed, Split, Subscription, SurvivalCsv, Template, Threads, TimeNotation,
    TraceOperation, Ttl, Verification,
};
use cachebench_support::words;

settings! {
    /// A workload: the server, the keys and values, the phases, and the conditions that the results must meet.
    Workload "workload", "a map with the settings of a workload, such as `keys` and `phases`" {
        /// The short name of the workload, such as `Black Friday 2026`, which appears in titles. In the names of folders and keys, `_`
        /// replaces spaces and special characters. The default is the file name up to its first dot, or `workload` if that does not begin
        /// with a letter.
        name: Title;
        /// The question that the workload answers, in one sentence. Reports use it as their title.
        question: String = "";
        /// Up to four metrics that answer the question, as in `[after.hit_ratio, after.latency.p99]`. The first one decides which
        /// variant is the best. By default, the answer follows from what `compare` varies and from what happens in the run.
        answer: AnswerMetrics;
        /// Words for those who read the answer without this file, as in `{ phases: { after: after the crawl } }`. Expectations and JSON
        /// keep the names.
        labels: Labels;
        /// The seed of all random choices. With the same seed, a run sends the same requests.
        seed: Count = 42;
        /// The server that receives the load: `embedded` (a server inside the cachebench process), `embedded-cluster`,
        /// `spawn:redis-server` (a program that cachebench starts), the address of a running server, such as
        /// `redis://localhost:6379`, or a map with settings. The command line option `--target` overrides this setting.
        target: Target = "embedded";
        /// How the clients react to failures of a cluster: `plain` (the load generator's own clients, which never send a request
        /// again), the name of a client library, such as `redis-py-8.2` or `ioredis-6`, or a map with settings. To compare client
        /// libraries, write `compare: { client: [redis-py-8.2, ioredis-6] }`.
        client: Client = "plain";
        /// Application servers between the users and a database, as in `{ cache: global, servers: 3 }`. The requests of
        /// all phases then go to them: `get` is the view of a page, and `set` changes its row in the database. The
        /// server in `target` becomes the shared cache.
        application: Application;
        /// The database behind the application: `embedded` (SQLite), `spawn:postgres` (a PostgreSQL that cachebench
        /// starts), or a map with settings, such as the URL and the query for a database of your own. The default is
        /// `embedded` if there is an `application`.
        origin: Origin;
        /// Time limits for connecting, for a reply, and for a server that sends no replies at all, as in `{ connect:
        /// 5s, request: 10s, unreachable: 10s }`.
        timeouts: Timeouts;
        /// The number of threads of the load generator. `auto` uses all CPU cores, minus one if the server runs on this
        /// machine. With the virtual clock of an embedded server it uses one thread, so that a run with one client repeats exactly.
        threads: Threads = "auto";
        /// The memory limit of all masters together: a size such as `20mb`, or the number of keys that fit, such as `6000`.
        /// By default, the configuration of the server is not changed.
        capacity: Capacity = "as_configured";
        /// What a full server evicts, such as `allkeys-lru` or `allkeys-lfu`. It sets the directive `maxmemory-policy`. With a `capacity`,
        /// the default is `allkeys-lru`. Otherwise it is `noeviction`, under which writes fail when the memory is full. A server that is
        /// already running keeps its own policy.
        policy: DirectiveValue;
        /// The keys of the workload: their number, such as `50000`, or several key spaces with names, as in `{
        /// users: { count: 1000 }, items: { count: 5000 } }`. This setting is required unless every phase replays a
        /// trace.
        keys: Keys;
        /// A prefix for all key names on a server that is already running, such as `team:` for a user whose ACL allows only `~team:*`.
        /// `cachebench:NAME:` follows it. The command line option `--key-prefix` overrides this setting.
        key_prefix: String = "";
        /// The sizes and contents of the values that are stored under the keys: one size such as `2kb`, or a map.
        values: Values = { "fixed": "100b" };
        /// The pause between two phases, such as `1200ms`. It takes no real time on a virtual clock. The LRU clock of
        /// Redis has a resolution of one second, so Redis cannot distinguish accesses from phases that are less than
        /// one second apart.
        settle: Duration = "0s";
        /// What the workload does: a list of phases, which run in this order, as in `[save, read: { clients: 10 }]`.
        phases: Vec<Spanned<Phase>>, items 1..=limits::PHASES, missing "`phases` is missing; write what the workload does, as in phases: [ save: { keys: all } ]";
        /// Actions on cluster nodes during the run, such as stopping a master, as in `[{ phase: mix, at: 3s, kill:
        /// master 1 }]`. With an `application`, actions on its servers and on the shared cache, as in `kill: cache`.
        events: Vec<Spanned<Event>> = [], items 0..=limits::EVENTS;
        /// After the last phase, check for every key whether it is still present, and tell what became of the others. Write `true` or
        /// `false`, or name ranges of keys to report separately, as in `{ groups: { old: 0..1000 } }`. The check does not change the
        /// access time of the keys. By default, it runs if the workload has a `flood`, or if a metric needs it.
        survival: SurvivalSetting;
        /// Whether cachebench reads every key again after the last phase, to find acknowledged writes that were lost.
        /// The default is `true` if there are `events`.
        read_back: bool;
        /// When the keys of the workload are deleted from a server that was already running: `always` before and after the run, only
        /// `after` it, or `never`, so that a later run with the same `name` finds them.
        clean_up: CleanUp = "always";
        /// Whether the report shows how the requests were distributed over keys, and the optimal hit ratio. For these figures, the
        /// requests are generated again after the run, which takes CPU time and memory.
        key_statistics: bool = true;
        /// Eviction policies or other server directives with several values to compare, as in `{ policy: [allkeys-lru, allkeys-lfu] }`.
        /// The settings `clients`, `pipeline`, `rate`, `values`, `ttl`, `capacity` and `target` can be compared in the same way, and so
        /// can a setting of one key space, such as `pages.ttl`.
        /// For a cluster, `client` can be compared too, as in `{ client: [redis-py-8.2, ioredis-6] }`, for a cluster that cachebench
        /// starts also `masters` and `replicas`, and for an `application`, its settings `cache`, `servers`, `balance`, `on_write` and
        /// `protection`. Every combination of values is a variant, which runs on an empty server. Variants with the same load
        /// receive the same requests.
        compare: Compare = {};
        /// The number of repetitions of each variant. Repetitions of different variants alternate.
        repeat: Count = 1, in 1..=limits::REPEAT;
        /// Conditions that the results must meet, as in `[mix.latency.p99 < 1ms, allkeys-lru: survival.read > 90%]`.
        /// The first condition applies to all variants, and the second one only to variants with the value
        /// `allkeys-lru` in `compare`.
        expect: Vec<Spanned<Expect>> = [], items 0..=limits::EXPECTATIONS;
        /// Conditions that end the run at once with exit code 3, as in `[errors > 100, mix.p99 > 5ms after 10s]`. They are
        /// checked ten times a second, with the totals of the running phase. One that names no phase applies to all but
        /// warm-ups and searches. `after` delays the first check; the default is 1s, and 0s for an upper limit of a count.
        stop_if: Vec<Spanned<String>> = [], items 0..=limits::EXPECTATIONS;
    }

    /// How a client library reacts to failures of a cluster. `{ like: ioredis-6, attempts: 5 }` takes the settings of that library and
    /// changes one of them. Without `like`, the settings that you omit are those of a client that never sends a request again.
    ClientSettings "client_settings", "a map with the settings of a client library, as in { like: ioredis-6, attempts: 5 }" {
        /// The client library whose settings apply where the map has none, such as `ioredis-6`.
        like: plan::Client;
        /// The maximum number of attempts per request, including the first.
        attempts: Count, in 1..=limits::ATTEMPTS;
        /// The maximum delay before the first retry, such as `100ms`. It grows with every further attempt. Each delay is a random time
        /// between `backoff_min` and this maximum.
        backoff: Duration;
        /// The minimum delay between two attempts.
        backoff_min: Duration;
        /// The longest delay between two attempts, such as `1s`.
        backoff_max: Duration;
        /// How long a request may wait in the client's queue while its node is unreachable.
        queue_timeout: PositiveDuration;
        /// The time limit for each reply. After that, the client closes the connection.
        reply_timeout: PositiveDuration;
        /// The time limit for connecting to a node.
        connect_timeout: PositiveDuration;
        /// Whether a request is sent again if its connection was lost before the reply: `never`, `after_backoff` or `at_once`. The server
        /// may then execute it twice.
        resend: Resend;
        /// The time from a failure until the client asks for the new topology, such as `1s`.
        refresh: Duration;
        /// The minimum time between two topology queries.
        refresh_interval: Duration;
        /// The extra delay before a retry after an error such as CLUSTERDOWN. Without it, the application gets the error.
        cluster_down: Duration;
    }

    /// Application servers, each of which answers page views from a cache or from the database.
    Application "application", "a map with the settings of an application, such as { cache: global, servers: 3 }" {
        /// Where pages are cached: `none`, `local` (in each application server), `global` (one cache server),
        /// `distributed` (a cluster), or `near` (in each application server, kept up to date by the cache server). To
        /// compare them, write `compare: { cache: [none, local, global] }`.
        cache: CachePlace = "global";
        /// The number of application servers. Each has its own connections and its own local cache.
        servers: Count = 3, in 1..=limits::APPLICATION_SERVERS;
        /// How requests are distributed over the application servers: `round_robin`, `random` or `by_key`.
        balance: Balance = "round_robin";
        /// The time to live of a page in the shared cache, such as `30s` or `30s ± 20%`. The jitter applies to local caches too.
        ttl: Ttl = "30s";
        /// How long an application server waits for the shared cache, before it asks the database instead.
        cache_timeout: PositiveDuration = "250ms";
        /// The cache in each application server, as in `{ pages: 1000, ttl: 10s }`.
        local: LocalCache = {};
        /// What happens to a cached page when its row changes: `invalidate` deletes the page, `write_through` stores the new one, and
        /// `nothing` leaves the old one until it expires.
        on_write: OnWrite = "invalidate";
        /// What the application does when many requests miss the same page (a cache stampede): `none`, `single_flight`, `lock`,
        /// `stale_while_revalidate` or `early_refresh`.
        protection: Protection = "none";
        /// `true` is short for `protection: single_flight`.
        single_flight: bool = false;
        /// The response time that 95% of the requests should not exceed, such as `200ms`. Reports compare the results
        /// with it.
        objective: PositiveDuration = "200ms";
    }

    /// The cache in the memory of an application server. When it is full, it evicts the least recently used page.
    LocalCache "local_cache", "a map with `pages` or `bytes`, and optionally `ttl`, as in { pages: 1000, ttl: 10s }" {
        /// The capacity of the cache in pages. The default is 1000.
        pages: Count, in 1..=limits::KEYS;
        /// The capacity of the cache in bytes, such as `64mb`.
        bytes: Size, in 1..=limits::CAPACITY_BYTES;
        /// The time to live of a page in the local cache. The default is the `ttl` of the application.
        ttl: PositiveDuration;
    }

    /// SQLite in a temporary folder, with the tables of a small shop.
    EmbeddedOrigin "embedded_origin", "a map with `page_time` or `connections`, as in { page_time: 4ms }" {
        /// How long the query for a page takes if the database has nothing else to do, such as `4ms`. cachebench sizes the tables so that
        /// the query takes this long on your machine.
        page_time: PositiveDuration = "4ms";
        /// The number of database connections of each application server.
        connections: Count = 2, in 1..=limits::DATABASE_CONNECTIONS;
    }

    /// A PostgreSQL server that cachebench starts in a temporary folder, with the tables of a small shop.
    SpawnedOrigin "spawned_origin", "a map with `program`, `page_time` or `connections`, as in { page_time: 4ms }" {
        /// The name of the server program, or its path. cachebench also looks where Debian installs PostgreSQL.
        program: Program = "postgres";
        /// How long the query for a page takes if the database has nothing else to do, such as `4ms`. cachebench sizes the tables so that
        /// the query takes this long on your machine.
        page_time: PositiveDuration = "4ms";
        /// The number of database connections of each application server.
        connections: Count = 2, in 1..=limits::DATABASE_CONNECTIONS;
    }

    /// A database that waits instead of computing, so that many slow queries need no CPU time.
    FixedOrigin "fixed_origin", "a map with `page_time` or `connections`, as in { page_time: 80ms }" {
        /// How long the query for a page takes, such as `80ms`.
        page_time: PositiveDuration = "4ms";
        /// How long the update of a row takes.
        update_time: PositiveDuration = "1ms";
        /// The size of each page, such as `20kb`.
        page_size: Size = "2kb", in 1..=limits::PAGE_BYTES;
        /// The number of database connections of each application server.
        connections: Count = 2, in 1..=limits::DATABASE_CONNECTIONS;
    }

    /// A PostgreSQL server that is already running, with a query of your own.
    PostgresOrigin "postgres_origin", "a map with `url` and `query`, as in { url: postgres://localhost/shop, query: \"SELECT * FROM products WHERE id = $1\" }" {
        /// The URL of the database, as in `postgres://user@host:5432/shop`.
        url: String, missing "`url` is missing; write it, as in postgres: { url: postgres://user@localhost/shop, query: … }";
        /// The name of the environment variable that contains the password, such as `SHOP_PASSWORD`, so that the
        /// password is not in the file.
        password_env: String;
        /// The query for a page. `$1` stands for the key: for its number if the parameter is an integer, and for its name if it is text. If
        /// the result has a column `version`, cachebench counts stale reads.
        query: String, missing "`query` is missing; write the query for a page, as in query: \"SELECT * FROM products WHERE id = $1\"";
        /// The statement that changes the row of a page, with `$1` for the key. It needs `allow: [update]`.
        update: String;
        /// What cachebench may do in the database: `update` permits the statement in `update`. Without it, the
        /// sessions are read-only.
        allow: Vec<Spanned<OriginPermission>> = [];
        /// The number of database connections of each application server.
        connections: Count = 2, in 1..=limits::DATABASE_CONNECTIONS;
    }

    /// A server that is already running. Unless `allow` permits more, cachebench does not change its configuration, and writes and
    /// deletes only its own keys. The workload's keys get the prefix `cachebench:NAME:`, where `NAME` is the name of the workload.
    /// `existing` keys get no prefix.
    Endpoint "endpoint", "a map with the settings of an endpoint, as in { url: redis://localhost:6379 }" {
        /// The address: `redis://[user:password@]host[:port][/database]`, `rediss://` for TLS, or
        /// `unix:///path[?db=database]`. `redis://A,B,C` names sharded servers, `redis+sentinel://A,B/NAME` Sentinels, and
        /// `memcached://host` memcached.
        url: plan::Endpoint, missing "`url` is missing; write it, as in endpoint: { url: redis://localhost:6379 }";
        /// The name of the environment variable that contains the password, such as `CACHE_PASSWORD`, so that the
        /// password is not in the file.
        password_env: String;
        /// The certificates of a `rediss://` connection, as in `{ ca: ca.crt }`.
        tls: TlsSettings = {};
        /// The version of the Redis protocol: `resp2` or `resp3`.
        protocol: Protocol = "resp2";
        /// The name that CLIENT LIST shows for every connection. An empty text sets no name.
        client_name: String = "cachebench";
        /// What cachebench may do on the server, as in `[config, scripts]`. `flush` empties the
        /// database, and `evict` and `overwrite` can also cost other applications their data.
        allow: Vec<Spanned<Permission>> = [];
        /// Whether the address in `url` belongs to a node of a cluster. With `true`, the load goes to all nodes of that cluster. By
        /// default, cachebench asks the server. A workload with `events` must set it.
        cluster: bool = false;
        /// Server directives that cachebench sets with CONFIG SET, as in `{ maxmemory-samples: 10 }`. They require
        /// `allow: [config]`.
        directives: Entries<DirectiveValue> = {};
    }

    /// The certificates of a TLS connection, as PEM files.
    TlsSettings "tls", "a map with `ca`, `certificate` and `key`, `server_name` or `verify`, as in { ca: ca.crt }" {
        /// The PEM file with the certificate of the authority that signed the server's certificate, such as `ca.crt`.
        /// The default is the authorities that the operating system trusts.
        ca: String;
        /// The PEM file with the client certificate, such as `client.crt`, for a server that requires one.
        certificate: String;
        /// The PEM file with the private key of the client certificate, such as `client.key`.
        key: String;
        /// The server name that is sent as SNI and that the server's certificate must contain. The default is the host
        /// name in `url`.
        server_name: String;
        /// `full` verifies the server's certificate. `none` accepts any certificate.
        verify: Verification = "full";
    }

    /// The words that the answer uses instead of the names in the workload.
    Labels "labels", "a map with `phases`, `keys`, `variants` or `metrics`, as in { phases: { after: after the crawl } }" {
        /// When each phase is, in words that can follow a figure, as in `{ after: after the crawl }`.
        phases: Entries<String>;
        /// What the keys of each key space or survival group are, as in `{ twice: keys that were read twice }`.
        keys: Entries<String>;
        /// What each compared value means, in words that can follow "with", as in `{ masters 3: 3 masters }`.
        variants: Entries<String>;
        /// What each metric means here, in words that can follow "the", as in `{ api.checks: share of allowed requests }`.
        metrics: Entries<String>;
    }

    /// Time limits for connecting, for a reply, and for a server that sends no replies at all.
    Timeouts "timeouts", "a map with `connect`, `request` or `unreachable`, as in { request: 10s }" {
        /// How long a client may take to connect to the server.
        connect: PositiveDuration = "5s";
        /// How long a reply may take. After that, the request counts as a `timeout` error, and the client reconnects.
        request: PositiveDuration = "10s";
        /// How long the server may send no reply at all while clients reconnect. After that, the run ends with an
        /// error.
        unreachable: PositiveDuration = "10s";
    }

    /// A memory limit, in keys or in bytes.
    MemoryLimit "memory_limit", "a map with `keys` or `bytes`" {
        /// The number of keys that fit into the server, such as `6000`. For each variant, cachebench finds the
        /// `maxmemory` at which this number of keys fits.
        keys: Count, in 1..=limits::KEYS;
        /// How much the number of keys that fit into the server may differ from `keys`, such as `5%`. If the difference
        /// is larger, cachebench ends the run with an error.
        tolerance: Fraction = "5%";
        /// The `maxmemory` of the server, such as `2mb`.
        bytes: Size, in 1..=limits::CAPACITY_BYTES;
        /// With `true`, a server that is already running keeps its own limit and directives, so CONFIG is not needed. cachebench fills it
        /// once to see how many keys fit. If that is ten times `keys`, the workload gets ten times its keys and requests.
        scale: bool = false;
        /// With `scale`, the most data that is written to a server that hides its limit, such as `10gb`.
        up_to: Size = "1gb", in 1..=limits::CAPACITY_BYTES;
    }

    /// Keys of a single kind. They are numbered from 0.
    OneKind "one_kind", "a map with `count` and optionally `name`, as in { count: 10000 }" {
        /// The name of each key, such as `user:{i}`. `{i}` stands for the number of the key.
        name: Template = "key-{i}";
        /// The number of keys. It is required unless every phase replays a trace. With more than a billion, all phases must be `sequential`.
        count: Count, in 1..=limits::KEYS_IN_SEQUENCE;
        /// Whether the keys are already in the server. They are then only read, get no prefix, and are not deleted. With `true`, they
        /// have the `name` above. With `{ match: "user:*" }`, SCAN finds their names, at most `count` of them.
        existing: Existing = false;
        /// The data type of the keys: `string`, `counter`, `hash`, `list`, `set` or `zset`. `get` and `set` read and write a whole key of
        /// this type, for a hash with HGETALL and HSET.
        type_ as "type": KeyType = "string";
        /// The number of fields or elements in each key of a collection, up to 100M. `values` gives the size of each;
        /// a member of a set or sorted set also has its number and a colon in front.
        elements: Count = 1, in 1..=crate::traffic_commands::ELEMENTS_MAX;
        /// The time to live of the keys, in phases without a `ttl` of their own: `none`, or a time such as `30s` or `30s ± 10%`.
        ttl: Ttl = "none";
    }

    /// The keys that SCAN finds in the server before the run.
    KeySearch "key_search", "a map with `match` and optionally `type`, as in { match: \"user:*\" }" {
        /// The pattern of the names, as in the option MATCH of SCAN.
        pattern as "match": String = "*";
        /// The type of the keys, such as `string` or `hash`, as in the option TYPE of SCAN. By default, keys of all types are found.
        key_type as "type": String;
    }

    /// A key space: a part of the keys with its own name and its own hit ratio. For a key space called `sessions`, a phase with `keys:
    /// sessions` requests only its keys. The metric `survival.sessions` is the share of its written keys that are still present at the end.
    Space "key_space", "a map with `count` and optionally `name`, `weight` and `values`, as in { count: 10000 }" {
        /// The name of each key, such as `session:{i}`. `{i}` stands for the number of the key in its key space. The
        /// default is the name of the key space and the number, as in `sessions:{i}`.
        name: Template;
        /// The number of keys in the key space. With a `lifetime`, the number that are in use at the same time. It is required
        /// unless the key space has `new` or `classes`.
        count: Count, in 1..=limits::KEYS;
        /// How often a phase that draws from all keys chooses this key space, relative to the weights of the others.
        weight: Weight = 1;
        /// The values that are stored under the keys of this key space, such as `1kb`. The default is the
        /// `values` of the workload.
        values: Values;
        /// The data type of the keys: `string`, `counter`, `hash`, `list`, `set` or `zset`. `get` and `set` read and write a whole key of
        /// this type, for a hash with HGETALL and HSET.
        type_ as "type": KeyType = "string";
        /// The number of fields or elements in each key of a collection, up to 100M. `values` gives the size of each;
        /// a member of a set or sorted set also has its number and a colon in front.
        elements: Count = 1, in 1..=crate::traffic_commands::ELEMENTS_MAX;
        /// The time to live of the keys, in phases without a `ttl` of their own: `none`, or a time such as `30s` or `30s ± 10%`. If the key
        /// space has `rate`, `new`, `lifetime` or `classes`, only `traffic` phases use it.
        ttl: Ttl = "none";
        /// Whether reads in `traffic` phases restart the time to live: `true`, `false`, or the share of the reads that do, such as `30%`.
        sliding: Sliding = false;
        /// The requests per second that all keys of the key space get together in `traffic` phases, such as `500/s`. The first request of
        /// each new key is sent in addition.
        rate: PerSecond;
        /// The distribution of these requests over the keys, such as `zipfian`. It cannot be combined with `lifetime` or `new`.
        distribution: Distribution = "uniform";
        /// The mean time for which a key is used, such as `5m`. Keys then go out of use at random, as sessions do, and new keys replace
        /// them. An unused key stays in the cache until it expires or is evicted.
        lifetime: PositiveDuration;
        /// The number of new keys per second, instead of `count`, such as `50/s`. Without a `lifetime`, each gets one request.
        new: PerSecond;
        /// What the requests do: one of `read` (and write after a miss), `lookup` (only read), `modify` (read, then write), `write`,
        /// `update` (write, and keep the time to live) and `delete`, or several with shares, as in `{ read: 95%, delete: 5% }`.
        operations: KeyRequests = "read";
        /// What the first request of a new key does, in the same form as `operations`.
        first: KeyRequests = "write";
        /// Classes of keys that are used differently, as in `[{ count: 100, rate: 900/s }, { count: 50k, rate: 100/s }]`.
        classes: Vec<Spanned<KeyClass>>, items 1..=limits::CLASSES;
    }

    /// A part of a key space with its own traffic. For example, `{ count: 100, rate: 900/s }` describes 100 keys that together get 900
    /// requests per second.
    KeyClass "key_class", "a map with `count` and `rate`, or with `new`, as in { count: 100, rate: 900/s }" {
        /// The number of keys in the class. With a `lifetime`, the number that are in use at the same time.
        count: Count, in 1..=limits::KEYS;
        /// The number of new keys per second, instead of `count`, such as `50/s`. Without a `lifetime`, each gets one request.
        new: PerSecond;
        /// The mean time for which a key is used, such as `5m`. By default, keys stay in use for the whole run.
        lifetime: PositiveDuration;
        /// The requests per second that all keys of the class get together, such as `500/s`. The first request of each new key is sent in
        /// addition.
        rate: PerSecond;
        /// The distribution of these requests over the keys, such as `zipfian`. It cannot be combined with `lifetime` or `new`.
        distribution: Distribution = "uniform";
        /// What the requests do. The default is the `operations` of the key space.
        operations: KeyRequests;
        /// What the first request of a new key does. The default is the `first` of the key space.
        first: KeyRequests;
    }

    /// Kinds of requests, with shares that add up to 100% or with weights.
    KeyRequestShares "key_request_shares", "a map of requests to shares, as in { read: 95%, write: 5% }" {
        /// Requests that read a key, and write it after a miss (cache-aside).
        read: ShareOrWeight;
        /// Requests that read a key, and write nothing after a miss.
        lookup: ShareOrWeight;
        /// Requests that read a key and then write it in any case, which restarts its time to live.
        modify: ShareOrWeight;
        /// Requests that write a key and restart its time to live.
        write: ShareOrWeight;
        /// Requests that write a key, and set a time to live only if it has none. This needs Redis 7.0 or later.
        update: ShareOrWeight;
        /// Requests that delete a key.
        delete: ShareOrWeight;
    }

    /// Sends the traffic that the key spaces describe.
    Traffic "traffic", "a map with the settings of a traffic phase, as in { for: 60s, clients: 10 }" {
        /// The name of the phase. The default is `traffic`, with a number if necessary.
        name: Name;
        /// Whether the phase only prepares the cache for the next ones. A warm-up is left out of the answer and of the verdict of
        /// `cachebench compare`. It still appears in tables, plots and JSON totals, and expectations can name it.
        warm_up: WarmUp = false;
        /// The time after which the phase ends, such as `30s`. With `rate: closed`, the phase ends after as many requests as the key
        /// spaces get in this time.
        for_ as "for": PositiveDuration;
        /// The number of requests after which the phase ends. Commands that follow a reply do not count.
        count: Count, in 1..=limits::REQUESTS;
        /// The number of connections that send requests.
        clients: Count = 1, in 1..=limits::CLIENTS;
        /// The maximum number of requests in flight per connection.
        pipeline: Count = 1, in 1..=limits::PIPELINE;
        /// When requests are sent. By default, at random times with the total rate of the key spaces. Another rate sends the same requests
        /// faster or slower, and `closed` as fast as possible. At twice the rate, each `lifetime` is halved, but TTLs stay the same.
        rate: Rate;
        /// Fills the cache without a long warm-up. The phase only writes, as fast as possible. It picks random keys that are in use, and
        /// shortens their TTLs as if they had been written earlier. For each key space, this lists the number of writes for each class, as
        /// in `{ pages: [500, 20k] }`.
        fill: Entries<Vec<Spanned<Count>>>;
        /// The servers that receive read-only commands: `masters`, `replicas` or `any`.
        read_from: ReadFrom = "masters";
    }

    /// The requests of a phase.
    Load "load", "a map with the settings of a phase, as in { clients: 10 }" {
        /// The name of the phase in expectations and plots. The default is its kind, with a number if necessary
        /// (`flood`, `flood-2`).
        name: Name;
        /// Whether the phase only prepares the cache for the next ones. A warm-up is left out of the answer and of the verdict of
        /// `cachebench compare`. It still appears in tables, plots and JSON totals, and expectations can name it.
        warm_up: WarmUp = false;
        /// The keys: a range (`0..5000`), `all`, the name of a key space, or a distribution (`{ zipfian: 0.8 }`).
        keys: PhaseKeys = "all";
        /// The distribution of requests over the range in `keys`, such as `uniform`, `zipfian` or `{ zipfian: 0.8 }`.
        order: Distribution = "sequential";
        /// The requests: one operation or command (`get`, `"HSET user:{key} field {value}"`), or several with shares
        /// that add up to 100% (`{ get: 95%, set: 5% }`) or with weights (`{ get: 10, set: 1 }`). The default is `set` for `save` and `flood`, and `get` for
        /// `read`. A `mix` requires this setting.
        operations: Operations;
        /// A fixed order of the operations, which each client repeats, as in `{ steps: [{ set: 1 }, { get: 10 }] }`. By default, each
        /// operation is drawn at random.
        cycle: Cycle;
        /// The number of requests after which the phase ends. An operation that follows another one does not count.
        /// Without `count` and `for`, `save`, `read` and `flood` request every key once. A `mix` requires one of them.
        count: Count, in 1..=limits::REQUESTS;
        /// The time after which the phase ends, such as `30s`.
        for_ as "for": PositiveDuration;
        /// The number of connections that send requests. With an `application`, the largest number of requests at the
        /// same time, which is 1000 by default.
        clients: Count = 1, in 1..=limits::CLIENTS;
        /// The maximum number of requests in flight per connection.
        pipeline: Count = 1, in 1..=limits::PIPELINE;
        /// When requests are sent. With `closed`, a client sends its next request when a reply has arrived (closed
        /// loop). With a rate, requests have scheduled times and do not wait for replies (open loop): `50k/s` over all
        /// clients, `{ poisson: 50k/s }` at random with this mean rate, or `{ from: 1k/s, to: 100k/s, over: 60s }` with
        /// a changing rate. `{ highest: p99 < 2ms }` searches for the highest rate that meets this objective.
        rate: PhaseRate = "closed";
        /// The time to live of written keys: `none`, a time such as `30s` or `30s ± 10%`, or a distribution such as `{
        /// exponential: { mean: 5m } }`. `set` sends it itself; other writes need `then: pexpire`. It replaces the `ttl` of the keys.
        ttl: Ttl = "none";
        /// What a client sends after a read that missed: `nothing`, or an operation such as `set`, as in the
        /// cache-aside pattern.
        on_miss: Followers = "nothing";
        /// The servers that receive read-only commands: `masters`, `replicas` or `any`. A replica
        /// may return an older value than its master, which does not count as an error.
        read_from: ReadFrom = "masters";
        /// Which replies get lost, as if the network failed after the server had executed the request: `none`, the `first` one of every
        /// request, or `all`. This shows which clients send a request again. It needs a client library in `client`.
        lost_replies: LostReplies = "none";
        /// The number of requests after which a client closes its connection and opens a new one. By default it keeps its
        /// connection.
        reconnect_every: Count, in 1..=limits::REQUESTS;
        /// How clients use the masters of a cluster, or sharded servers: a client's pipeline is `split` among all of them, each client
        /// sends whole pipelines to `one_master` as in redis-benchmark, or it has a whole pipeline for `each_master` as in memtier_benchmark.
        cluster_pipeline: ClusterPipeline = "split";
        /// The values that this phase writes, such as `1kb`. The default is the `values` of the workload.
        values: Values;
        /// The number of keys that the server must hold at the end of this phase. Another number ends the run with an error, or on an
        /// external server gives a warning.
        keys_after: Count;
    }

    /// Commands that prepare the server for the next phases.
    Setup "setup", "a map with the commands of a setup, as in { send: [\"SADD colours red green\"] }" {
        /// The name of the phase. The default is `setup`, with a number if necessary.
        name: Name;
        /// The commands. Each is sent once, after the reply to the one before. An error ends the run.
        send: Commands, missing "`send` is missing; write the commands, as in send: [\"SADD colours red green\"]";
        /// The number of keys that the server must hold at the end of this phase. Another number ends the run with an error, or on an
        /// external server gives a warning.
        keys_after: Count;
    }

    /// Sends the requests of a recorded trace again.
    Replay "replay", "a map with the settings of a replay, as in { file: traces/keys.txt, format: ids }" {
        /// The name of the phase. The default is `replay`, with a number if necessary.
        name: Name;
        /// Whether the phase only prepares the cache for the next ones. A warm-up is left out of the answer and of the verdict of
        /// `cachebench compare`. It still appears in tables, plots and JSON totals, and expectations can name it.
        warm_up: WarmUp = false;
        /// The trace file. A relative path starts at the folder of the workload file. Files in the formats zstd, gzip,
        /// xz and bzip2 are decompressed. The logs of MONITOR from several servers can be given as a list.
        file: TraceFiles, missing "`file` is missing; write which trace to replay, as in file: traces/web.csv";
        /// The format of the trace: `oracle_general` or `lcs` (libCacheSim), `csv`, `twitter`, `kvcache` (CacheLib), `arc`, `cache2k`,
        /// `ids` (one key per line) or `monitor` (the output of `redis-cli MONITOR`).
        format: Format, missing "`format` is missing; write the format of the trace: oracle_general, lcs, csv, twitter, kvcache, arc, cache2k, ids or monitor";
        /// The columns of a CSV trace, each given by its name in the first line or by its number, counted from 1, as in
        /// `{ key: 2, time: 1 }`.
        columns: Columns;
        /// The unit of the times in a CSV trace: `s`, `ms`, `us`, `ns`, `100ns` or `days`, or for dates such as `01/02/2026`
        /// `day_first` or `month_first`. By default, the heading of the column or the first times tell it.
        time_unit: TimeNotation;
        /// The operations that words in the operation column of a CSV trace stand for, as in `{ "0": get, "1": set,
        /// "2": skip }`. Names of operations, such as `get`, need no entry.
        operations: Entries<Meaning>;
        /// `as_recorded` sends requests at their recorded times, `10x` sends them ten times as fast, and
        /// `as_fast_as_possible` sends them without waiting. The default is `as_recorded` if the trace has times.
        speed: Speed;
        /// The number of requests after which the phase ends. By default it ends with the trace.
        limit: Count, in 1..=limits::REQUESTS;
        /// The time after which the phase ends, such as `30s`.
        for_ as "for": PositiveDuration;
        /// The number of connections that send requests.
        clients: Count = 1, in 1..=limits::CLIENTS;
        /// The maximum number of requests in flight per connection.
        pipeline: Count = 1, in 1..=limits::PIPELINE;
        /// The time to live that replaces the recorded ones: a time such as `30s`, `none`, or a map from patterns of key names to
        /// these, as in `{ "page:*": 30s }`. By default, keys have the recorded times to live.
        ttl: crate::ttl::ReplayTtls;
        /// What a client sends after a read that missed: `learn` for what the recorded application sends, `set` or `nothing`. The
        /// default is `learn` for a log of commands and for a table with writes after its misses, and otherwise `set`.
        on_miss: CommandText;
    }

    /// Publishes messages to subscribers.
    FanOut "fan_out", "a map with the settings of a fan_out, as in { channels: 10, for: 30s }" {
        /// The name of the phase. The default is `fan_out`, with a number if necessary.
        name: Name;
        /// Whether the phase only prepares the cache for the next ones. A warm-up is left out of the answer and of the verdict of
        /// `cachebench compare`. It still appears in tables, plots and JSON totals, and expectations can name it.
        warm_up: WarmUp = false;
        /// The number of channels. Each message goes to a random channel.
        channels: Count = 1, in 1..=limits::CLIENTS;
        /// The number of connections that subscribe to channels. The default is one per channel.
        subscribers: Count, in 1..=limits::CLIENTS;
        /// How connections subscribe: to one `channel` each (SUBSCRIBE), to one `shard` channel each (SSUBSCRIBE), or
        /// to all channels by `pattern` (PSUBSCRIBE).
        subscribe: Subscription = "channel";
        /// The sizes and contents of the messages, as in `{ fixed: 100b }`. 32 bytes of each message contain its
        /// scheduled time and its number.
        values: Values = { "fixed": "100b" };
        /// The number of messages after which the phase ends.
        count: Count, in 1..=limits::REQUESTS;
        /// The time after which the phase ends, such as `30s`.
        for_ as "for": PositiveDuration;
        /// The number of connections that publish.
        clients: Count = 1, in 1..=limits::CLIENTS;
        /// The maximum number of messages in flight per publishing connection.
        pipeline: Count = 1, in 1..=limits::PIPELINE;
        /// When messages are published: `closed` (after the reply to an earlier message), a rate such as `50k/s`, or
        /// another form that the `rate` of a `mix` accepts.
        rate: PhaseRate = "closed";
    }

    /// The columns of a CSV trace, each given by its name in the first line or by its number, counted from 1.
    Columns "trace_columns", "a map of columns with at least `key`, as in { key: 2, time: 1 }" {
        /// The name or the number of the column with the key.
        key: String, missing "`key` is missing; write which column contains the keys, as in columns: { key: 2 }";
        /// The name or the number of the column with the time of the request, which is a number or a date.
        time: String;
        /// The name or the number of the column with the size of the value in bytes.
        size: String;
        /// The name or the number of the column with the operation, which is named as in Redis or memcached. Without
        /// this column, every request is a read.
        operation: String;
        /// The name or the number of the column with the time to live in seconds.
        ttl: String;
        /// The name or the number of the column that says how many times the request was made.
        count: String;
    }

    /// An operation with settings, such as its share of the requests.
    OperationSettings "operation_settings", "a map with `share` and other settings of an operation" {
        /// The share of the phase's requests that use this operation, such as `5%`, or its weight. It may be omitted if the phase has
        /// a single operation.
        share: ShareOrWeight;
        /// The command to send, such as `GET {key}`. It is required if the name is not that of a known operation. The commands of
        /// a list are sent together, as in `[MULTI, "INCR {key}", EXEC]`.
        send: Commands;
        /// The largest number of calls in one iteration of a command with `{cursor}`. By default, an iteration ends when the server
        /// returns the cursor 0.
        restart_after: Count, in 1..=limits::REQUESTS;
        /// What each reply should be, such as `1`, `OK`, `"<= 100"` or `"!= nil"`. The metric `checks` is the share that passed. Of an
        /// array, the first element is checked. If `send` has several commands, name one, as in `"ZCARD <= 100"`.
        check: CheckText;
        /// Whether the report counts the replies by value. The results then contain the first 64 bytes of up to 32 replies, or only
        /// their sizes if they can hold data of another application.
        count_replies: bool = false;
        /// The number of keys that `{keys}` and `{pairs}` stand for in the command.
        keys: Count = 10, in 1..=limits::KEYS_PER_REQUEST;
        /// How the key of each request is chosen: `drawn` from the keys of the phase, or `new`.
        key: KeyChoice = "drawn";
        /// The name of the key space from which keys are drawn. By default, they are drawn from the keys of the phase.
        keyspace: String;
        /// What the command does to its keys, such as `read` or `write`, which decides how its replies are counted.
        /// cachebench knows the effect of common commands; the default for others is `other`.
        effect: Effect;
        /// The operation that is sent for the same key after a miss, such as `set`. The default is the `on_miss` of the
        /// phase.
        on_miss: Followers;
        /// The operation that is sent for the same key after every reply that is not an error, such as `set` for
        /// read-modify-write.
        then: Followers = "nothing";
    }

    /// A pause with a name.
    NamedPause "named_pause", "a duration, or a map with `for` and optionally `name`" {
        /// The name of the phase. The default is `pause`, with a number if necessary.
        name: Name;
        /// The length of the pause, such as `5s`.
        for_ as "for": Duration, missing "`for` is missing; write the length of the pause, as in pause: 5s or pause: { for: 5s }";
    }

    /// After the last phase, check for every key whether it is still present.
    Survival "survival", "`true`, `false`, or a map with `groups` or `csv`, as in { groups: { old: 0..1000 } }" {
        /// Survival groups: ranges of keys whose survival rates are reported under one name, as in `{ old: 0..1000,
        /// new: 1000..2000 }`. They may overlap. Without any, a workload with a `flood` has the groups `read`, `unread` and `flooded`.
        groups: Entries<KeyRange> = {}, items 0..=limits::GROUPS;
        /// How `survival.csv` is written, which has a row for each key, variant and repetition: `plain`, compressed with `gzip` or
        /// `zstd`, or `none` for no file.
        csv: SurvivalCsv = "plain";
    }

    /// A fault or a change that cachebench causes at a set time, as in `{ phase: mix, at: 3s, kill: master 1 }`. Nodes are named by their
    /// role at the start of the run. In a cluster, `master 2` is the second master, and `replica 2` is the first replica of that master.
    Event "event", "a map with `phase`, `at` and an action, as in { phase: mix, at: 3s, kill: master 1 }" {
        /// The name of the phase in which the action starts. An action that is still in progress at the end of the
        /// phase ends with it.
        phase: Name, missing "`phase` is missing; write the phase in which the action starts, as in phase: mix";
        /// The time at which the action starts, counted from the start of the phase, such as `3s`.
        at: Duration, missing "`at` is missing; write the time from the start of the phase, as in at: 3s";
        /// How long a `pause` or a `partition` lasts, such as `2s`.
        for_ as "for": Duration;
        /// The node that stops at once, as in a crash, such as `master 1`. With an `application`, `cache` is the shared
        /// cache.
        kill: String;
        /// The node that starts again at the same address, without data, such as `master 1`. With an `application`,
        /// `cache` is the shared cache, and `server 1` an application server.
        restart: String;
        /// The node that hangs, as after SIGSTOP, such as `master 1`. It answers neither clients nor other nodes.
        pause: String;
        /// The nodes that a network failure separates from all others, as in `[master 1, replica 2]`. Clients can still
        /// reach both sides.
        partition: Vec<Spanned<String>>, items 1..=limits::EVENTS;
        /// With an `application`, `cache` deletes all pages from the shared cache.
        flush: String;
        /// The replica that becomes the master by a coordinated failover (CLUSTER FAILOVER), such as `replica 1`. Sentinels
        /// (SENTINEL FAILOVER) choose the replica themselves.
        failover: String;
        /// The hash slots that move with their keys from one master to another, as in `{ from: master 1, to: master 2,
        /// slots: 0..1000 }`.
        migrate_slots as "migrate-slots": SlotMove;
        /// The sharded server or the master of a cluster that gets its share of the keys from now on, such as `server 4`.
        add: String;
        /// The sharded server or the master of a cluster whose keys go to the others from now on, such as `server 2`.
        remove: String;
    }

    /// Hash slots that move from one master to another.
    SlotMove "slot_move", "a map with `from`, `to`, `slots` and optionally `atomic`, as in { from: master 1, to: master 2, slots: \
        0..1000 }" {
        /// The master that owns the slots, such as `master 1`.
        from: String, missing "`from` is missing; write it, as in migrate-slots: { from: master 1, to: master 2, slots: 0..1000 }";
        /// The master that receives the slots, such as `master 2`.
        to: String, missing "`to` is missing; write it, as in migrate-slots: { from: master 1, to: master 2, slots: 0..1000 }";
        /// The hash slots that move, such as `0..1000`. The end of the range is not included.
        slots: SlotRange, missing "`slots` is missing; write it, as in migrate-slots: { from: master 1, to: master 2, slots: \
            0..1000 }";
        /// `true` moves all slots in one atomic migration, which needs Valkey 9.0, Redis 8.4 or later, or the embedded
        /// cluster. `false` moves them one after another with MIGRATE, as `redis-cli --cluster reshard` does.
        atomic: bool = false;
    }

    /// The values that are stored under the keys. By default, a generated value depends only on the seed and on the key, so each write of
    /// a key stores the same value. `new_each_write` and `read_back` make the writes differ.
    Values "values", "a map with the sizes of the values, such as { fixed: 100b }" {
        /// Each value is a text that contains the number of its key, such as `value-{i}`.
        template: Template;
        /// All values have this size.
        fixed: Size = "100b";
        /// Every size from `min` to `max` is equally likely, as in `{ min: 10b, max: 1kb }`.
        uniform: UniformSizes;
        /// Lets the sizes of `uniform` grow with the number of the key: the first key of this range, such as `all` or `0..5000`, gets
        /// `min`, and the last one `max`. By default, each key has a random size.
        rising_over: KeyRange;
        /// Sizes with a log-normal distribution (many small values and few large ones), as in `{ median: 120b, sigma:
        /// 1.1 }`.
        lognormal: LognormalSizes;
        /// A list of sizes with their weights, as in `[{ size: 100b, weight: 3 }, { size: 1kb, weight: 1 }]`, or a CSV
        /// file, as in `{ file: sizes.csv }`.
        histogram: Histogram;
        /// The kind of bytes in the values, which decides how well they compress: `text`, `random` or `{ compressible:
        /// 3 }`.
        contents: Contents = "text";
        /// Store the key, a version and a checksum in each value (24 bytes, which are part of its size), and check them
        /// in every reply to GET. `PHASE.corrupt` counts values with a wrong checksum, and `PHASE.foreign` counts
        /// values that were written under another key.
        verify: bool = false;
        /// What differs between two writes of the same key: `nothing`, the `bytes`, or also the `size`.
        new_each_write: NewEachWrite = "nothing";
        /// A file with the values, relative to the workload file. The first key gets the first value, and after the last value comes the
        /// first one again.
        file: String;
        /// How the `file` is divided into values: into `lines`, or `none` if it is a single value.
        split: Split = "lines";
        /// The heading of the column with the values, if the `file` is a CSV table.
        column: String;
    }

    /// Every size from `min` to `max` is equally likely.
    UniformSizes "uniform_sizes", "a map with `min` and `max`, as in { min: 10b, max: 1kb }" {
        /// The smallest size of a value.
        min: Size = "0b";
        /// The largest size of a value.
        max: Size, missing "`max` is missing; write it, as in uniform: { min: 10b, max: 1kb }";
    }

    /// Sizes with a log-normal distribution.
    LognormalSizes "lognormal_sizes", "a map with `median`, `sigma` and optionally `max`, as in { median: 120b, sigma: 1.1 }" {
        /// Half of the values are larger than this size.
        median: Size, missing "`median` is missing; write it, as in lognormal: { median: 120b, sigma: 1.1 }";
        /// The standard deviation of the logarithm of the size. With 0 all sizes are the same; 1.1 is typical of
        /// objects on the web.
        sigma: Number, in 0.0..=10.0, missing "`sigma` is missing; write it, as in lognormal: { median: 120b, sigma: 1.1 }";
        /// Larger sizes are reduced to this size.
        max: Size = "1mb";
    }

    /// A size that values can have, and its weight.
    SizeWeight "bar", "a map with `size` and `weight`, as in { size: 100b, weight: 3 }" {
        /// The size of a value in bytes.
        size: Size, missing "`size` is missing; write it, as in { size: 100b, weight: 3 }";
        /// How often the size is chosen, relative to the weights of the other sizes.
        weight: Weight, missing "`weight` is missing; write it, as in { size: 100b, weight: 3 }";
    }

    /// A file with the sizes of values.
    HistogramFile "histogram_file", "a map with `file`" {
        /// A CSV file with the columns size and weight, as in `100b,30`.
        file: String, missing "`file` is missing; write it, as in histogram: { file: sizes.csv }";
    }

    /// The keys are requested from first to last, again and again.
    Sequential "sequential", "a map with `range` or `scattered`, as in { range: 0..5000 }" {
        /// The keys to request: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
        /// Request the keys in a random order, in which every key occurs once before any key is repeated.
        scattered: bool = false;
    }

    /// The range of keys for a distribution that has no other settings, as in `{ uniform: { range: 0..5000 } }`.
    RangeOnly "drawn_from", "a map with `range`, as in { range: 0..5000 }" {
        /// The keys to request: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
    }

    /// Zipf's law: few keys get most of the requests.
    Zipfian "zipfian", "a map with `exponent`, `range` or `scattered`, as in { exponent: 0.99 }" {
        /// The key of rank r has a probability proportional to r^-exponent. With 0 every key is equally likely; YCSB
        /// uses 0.99.
        exponent: Number = 0.99, in 0.0..=limits::EXPONENT;
        /// The keys to request: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
        /// Spread the popular keys over the range instead of placing them at its start. Phases with the same range have
        /// the same popular keys.
        scattered: bool = false;
    }

    /// The first keys of the range get a fixed share of the requests.
    Hotspot "hotspot", "a map with `keys`, `requests`, `range` or `scattered`, as in { keys: 20%, requests: 80% }" {
        /// The share of the keys that are popular.
        keys: Fraction = "20%";
        /// The share of the requests that the popular keys get.
        requests: Fraction = "80%";
        /// The keys to request: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
        /// Spread the popular keys over the range instead of placing them at its start. Phases with the same range have
        /// the same popular keys.
        scattered: bool = false;
    }

    /// Zipf's law by age: new keys are the most popular.
    Latest "latest", "a map with `exponent` or `range`, as in { exponent: 0.99 }" {
        /// The r-th newest key has a probability proportional to r^-exponent.
        exponent: Number = 0.99, in 0.0..=limits::EXPONENT;
        /// The keys that exist at the start of the phase: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
    }

    /// A normal distribution over the range of keys.
    Gaussian "gaussian", "a map with `mean`, `deviation`, `range` or `scattered`, as in { deviation: 10% }" {
        /// The position of the most popular key, as a share of the range: 50% is the middle.
        mean: Fraction = "50%";
        /// The standard deviation, as a share of the range of keys. Two thirds of the requests go to keys within this
        /// distance of the mean.
        deviation: Fraction = "10%";
        /// The keys to request: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
        /// Spread the popular keys over the range instead of placing them around the mean. Phases with the same range
        /// have the same popular keys.
        scattered: bool = false;
    }

    /// An exponential distribution by age: new keys are the most popular.
    Exponential "exponential", "a map with `keys`, `requests` or `range`, as in { keys: 10%, requests: 90% }" {
        /// The share of the keys that get `requests`, beginning with the newest key. YCSB calls it `exponential.frac`.
        keys: Fraction = 0.8571428571;
        /// The share of the requests that the newest keys get. YCSB calls it `exponential.percentile`.
        requests: Fraction = "95%";
        /// The keys that exist at the start of the phase: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
    }

    /// The range is divided into parts, each with its share of the requests.
    Popularity "popularity", "a map with `pieces` or `file`, as in { file: shares.csv }" {
        /// The parts in the order of the keys, as in `[{ keys: 10%, requests: 60% }, { keys: 90%, requests: 40% }]`.
        /// The shares of the keys and those of the requests each add up to 100%.
        pieces: Vec<Spanned<PopularityShare>>, items 1..=limits::ROWS;
        /// A CSV file with the columns keys and requests, as in `10%,60%`.
        file: String;
        /// The keys to request: `all`, a range such as `0..5000`, or the name of a key space.
        range: KeyRange = "all";
        /// Spread the keys of each part over the range instead of placing them side by side. Phases with the same range
        /// have the same keys in each part.
        scattered: bool = false;
    }

    /// A fixed order of operations, which each client repeats. With `steps: [{ set: 1 }, { get: 10 }]`, a client generates one SET, then
    /// ten GETs, and starts again. Any free connection can send these requests, so a single connection may not show this order. If the
    /// phase's keys are `sequential`, each client keeps its own position in the range of keys.
    Cycle "cycle", "a map with `steps`, as in { steps: [{ set: 1 }, { get: 10 }] }" {
        /// The names of operations, each with the number of its requests in a row.
        steps: Vec<Spanned<Entries<Count>>>, items 1..=limits::STEPS, missing "`steps` is missing; write it, as in steps: [{ set: 1 }, { get: 10 }]";
        /// Operations with other keys than those of the phase, or with a sequence of their own.
        separate: Vec<Spanned<SeparateKeys>>, items 0..=limits::OPERATIONS;
        /// Give each client a part of the range for its `sequential` and `uniform` keys.
        split_keys: bool = false;
        /// Let all clients draw the same random keys.
        same_keys: bool = false;
    }

    /// Gives some operations of a `cycle` their own keys. With `{ operations: [get], order: uniform }`, the GETs request random keys,
    /// while the other operations follow the order of the phase.
    SeparateKeys "separate_keys", "a map with `operations`, as in { operations: [get], order: uniform }" {
        /// The names of the operations.
        operations: Vec<Spanned<String>>, items 1..=limits::OPERATIONS, missing "`operations` is missing; write it, as in operations: [get]";
        /// The range of their keys. The default is that of the phase.
        keys: KeyRange;
        /// The distribution of their keys. The default is that of the phase.
        order: Distribution;
    }

    /// One part of a `popularity` distribution. `{ keys: 1%, requests: 50% }` means that 1% of the keys get half of the requests.
    PopularityShare "piece", "a map with `keys` and `requests`, as in { keys: 1%, requests: 50% }" {
        /// The share of the keys in this part of the range.
        keys: Fraction, missing "`keys` is missing; write it, as in { keys: 1%, requests: 50% }";
        /// The share of the requests that the keys in this part get.
        requests: Fraction, missing "`requests` is missing; write it, as in { keys: 1%, requests: 50% }";
    }

    /// The embedded server: its clock, and directives as CONFIG SET takes them.
    EmbeddedSettings "embedded_settings", "a map with directives, `clock` or `nominal_rate`, as in { maxmemory: 2mb }" {
        /// `virtual` advances the time with the requests, so that a run with one client repeats exactly; `settle` and `pause` take no
        /// real time. `real` uses the clock of the machine. The default is `virtual` if every phase ends after a number
        /// of requests and has no rate.
        clock: ClockKind;
        /// The number of requests after which the virtual clock advances by one second, if no trace or `rate` gives the times of the
        /// requests. With `traffic` phases, the default is the total rate of the key spaces. Otherwise it is 1000/s. If the cache holds
        /// more than 20,000 keys and none would expire at that rate, it is a sixth of their number.
        nominal_rate: PerSecond;
        /// The number of independent servers among which the client divides the keys.
        servers: Count, in limits::MASTERS;
        /// How a key finds one of the `servers`: `ketama` (consistent hashing, the default) or `modulo`.
        hashing: Hashing;
        /// The hash function for `hashing`: `md5` (the default of ketama), `crc32a` (that of modulo) or `fnv1a_64`.
        hash: KeyHash;
        /// The number of replicas of the server, without a cluster and without failover.
        replicas: Count, in limits::REPLICAS;
        ..directives: DirectiveValue;
    }

    /// A cluster of embedded servers: its size, and directives for each node as CONFIG SET takes them.
    ClusterSettings "cluster_settings", "a map with directives, `masters` or `replicas`, as in { masters: 3 }" {
        /// The number of masters. They share the hash slots evenly.
        masters: Count = (MASTERS), in limits::MASTERS;
        /// The number of replicas of each master.
        replicas: Count = (REPLICAS), in limits::REPLICAS;
        /// For `simulate`, the requests per second of phases without a `rate`. A run refuses it, because a cluster has the real clock.
        nominal_rate: PerSecond;
        ..directives: DirectiveValue;
    }

    /// A server program that cachebench starts, and its directives, as in `{ program: redis-server, maxmemory-samples: 10 }`. With
    /// `masters` or `replicas`, cachebench starts a cluster of this program, unless you also set `sentinels`.
    SpawnSettings "spawn_settings", "a map with `program` and directives" {
        /// The name of a program on PATH, or its path: `redis-server`, `valkey-server`, `./build/my-server`.
        program: Program, missing "`program` is missing; write it, as in spawn: { program: redis-server }";
        /// Its arguments. `{port}` stands for the port at which it must listen, `{port2}` for another free port, `{folder}` for its
        /// temporary folder, and `{config}` for a redis.conf with the port and the directives. Without `{port}` and `{config}`, it gets that
        /// file before its first option.
        args: Arguments;
        /// Variables to add to its environment. Their values can have the same placeholders.
        env: Entries<String>;
        /// The number of masters of a cluster. They share the hash slots evenly. The default is 3 if there are `replicas`.
        masters: Count, in limits::MASTERS;
        /// The number of replicas of each master of a cluster. The default is 0 if there are `masters`, and 1 with `sentinels`.
        replicas: Count, in limits::REPLICAS;
        /// The number of Sentinels. With this key, the program is started as one master with `replicas`, and not as a cluster. The
        /// Sentinels get the directives `down-after-milliseconds`, `failover-timeout` and `parallel-syncs`.
        sentinels: Count, in limits::SENTINELS;
        /// The number of independent servers among which the client divides the keys.
        servers: Count, in limits::MASTERS;
        /// How a key finds one of the `servers`: `ketama` (consistent hashing, the default) or `modulo`.
        hashing: Hashing;
        /// The hash function for `hashing`: `md5` (the default of ketama), `crc32a` (that of modulo) or `fnv1a_64`.
        hash: KeyHash;
        ..directives: DirectiveValue;
    }
}

text_or_map! {
    /// The clients that send the requests.
    Client "client", "the name of a client such as redis-py-8.2, or a map with settings such as { like: ioredis-6, attempts: 5 }":
        Name(plan::Client) | Settings(Box<ClientSettings>);

    /// The database behind an application.
    Origin "origin", "a database: embedded, spawn:postgres, or one of embedded, spawn, fixed, postgres with settings":
        Name(OriginName) | Map(OriginMap);

    /// The server that receives the load.
    Target "target", "a target: embedded, embedded-cluster, spawn:PROGRAM, redis://host:port/database, rediss://, unix:///path, or one of embedded, embedded-cluster, spawn, endpoint with settings":
        Url(plan::Target) | Map(TargetMap);

    /// The server program that cachebench starts, with or without directives.
    Spawn "spawn", "a program such as redis-server, or a map with `program` and directives":
        Program(Program) | Settings(Box<SpawnSettings>);

    /// The memory limit of the server, or of all its masters together.
    Capacity "capacity", "a capacity such as { keys: 6000 } or { bytes: 2mb }, or as_configured":
        AsConfigured(AsConfigured) | Limit(Box<MemoryLimit>);

    /// One operation, or several with their shares.
    Operations "operations", "an operation, a command, or a map of operations to shares such as { get: 95%, set: 5% }":
        One(CommandText) | Mix(Entries<OperationShare>);

    /// One kind of request, or several with their shares.
    KeyRequests "key_requests", "read, lookup, modify, write, update or delete, or a map with their shares such as { read: 95%, write: 5% }":
        One(KeyRequest) | Mix(Box<KeyRequestShares>);

    /// The share of the requests that use an operation, or a map with more settings.
    OperationShare "sent", "a share such as 95% or 0.95, or a map with `share` and other settings of an operation":
        Share(ShareOrWeight) | Settings(Box<OperationSettings>);

    /// Whether the keys are already in the server, or how their names are found there.
    Existing "existing", "true, false, or a map such as { match: \"user:*\", type: string }":
        Named(bool) | Found(KeySearch);

    /// The length of a pause, or a map that also has its name.
    Pause "pause", "a duration such as 1200ms or 30s, or a map with `for` and optionally `name`":
        Time(Duration) | Named(NamedPause);

    /// A condition for all variants, or a map from a variant to its condition.
    Expect "expectation", "an expectation such as mix.errors == 0, or a variant with an expectation such as allkeys-lru: survival.read > 90%":
        Everywhere(String) | In(Entries<String>);
}

choice! {
    /// The database behind an application, with settings.
    OriginMap "origin_settings", "database" {
        /// SQLite in a temporary folder, with the tables of a small shop.
        "embedded" => Embedded(EmbeddedOrigin),
        /// A PostgreSQL server that cachebench starts in a temporary folder, with the tables of a small shop.
        "spawn" => Spawn(SpawnedOrigin),
        /// A database whose queries take a fixed time.
        "fixed" => Fixed(FixedOrigin),
        /// A PostgreSQL server that is already running, with a query of your own.
        "postgres" => Postgres(Box<PostgresOrigin>),
    }

    /// The server that receives the load, with settings such as directives.
    TargetMap "target_settings", "target" {
        /// The embedded server, which runs in the cachebench process.
        "embedded" => Embedded(Box<EmbeddedSettings>),
        /// A cluster of embedded servers, which run in the cachebench process.
        "embedded-cluster" => EmbeddedCluster(ClusterSettings),
        /// A server program, which cachebench starts on a free port in a temporary folder and stops after the run.
        "spawn" => Spawn(Spawn),
        /// A server that is already running.
        "endpoint" => Endpoint(Box<Endpoint>),
    }

    /// A phase: one step of the workload, which sends requests or pauses.
    Phase "phase", "phase", "A phase with default settings." {
        /// Writes keys. By default it writes every key once, in order.
        "save" => Save(Load),
        /// Reads keys. By default it reads every key once, in order.
        "read" => Read(Load),
        /// Writes keys as `save` does. The name is for writes that fill the server beyond its memory limit.
        "flood" => Flood(Load),
        /// Sends several operations, chosen at random by their shares.
        "mix" => Mix(Load),
        /// Sends a list of commands once, as a warm-up.
        "setup" => Setup(Setup),
        /// Sends the traffic that the key spaces describe with `rate`, `new` or `classes`.
        "traffic" => Traffic(Traffic),
        /// Sends the requests of a recorded trace again.
        "replay" => Replay(Replay),
        /// Publishes messages to subscribers, and measures how long each delivery takes.
        "fan_out" => FanOut(Box<FanOut>),
        /// Sends nothing for some time. On a virtual clock, the clock advances at once.
        "pause" => Pause(Spanned<Pause>),
        /// Runs several phases at the same time. Each has its own clients and its own results. A pause cannot run in
        /// parallel.
        "parallel" => Parallel(Vec<Spanned<Phase>>),
    }

    /// The kind of bytes in the values.
    Contents "contents", "contents" {
        /// Random letters, digits, `-` and `_`. They compress to three quarters of their size.
        "text" => Text,
        /// Random bytes. They do not compress.
        "random" => Random,
        /// The letter `x` throughout, as memtier_benchmark writes it. Such values compress almost entirely.
        "repeated" => Repeated,
        /// Random bytes and zeros, which compress by this ratio: `{ compressible: 3 }` to a third of their size.
        "compressible" => Compressible(Spanned<Number>),
    }

    /// How the requests are spread over a range of keys. In a phase, `keys: zipfian` spreads them over all keys. To use only some keys,
    /// write either `keys: { zipfian: { exponent: 0.9, range: 0..5000 } }`, or `keys: 0..5000` together with `order: { zipfian: 0.9 }`.
    Distribution "distribution", "distribution", "A distribution with default settings." {
        /// The keys are requested from first to last, again and again.
        "sequential" => Sequential(Sequential),
        /// Every key is equally likely.
        "uniform" => Uniform(RangeOnly),
        /// Zipf's law: few keys get most of the requests. The first key is the most popular.
        "zipfian" => Zipfian(Zipfian),
        /// The `zipfian` distribution of YCSB. A rank is drawn from 10^10 items, and its hash chooses the key. It is
        /// flatter than Zipf's law: the most popular tenth of 1 M keys gets 54% of the requests, compared with 83% for
        /// `zipfian`.
        "ycsb_zipfian" => YcsbZipfian(RangeOnly),
        /// The first keys of the range get a fixed share of the requests. These keys are equally likely, and so are all
        /// others.
        "hotspot" => Hotspot(Hotspot),
        /// Zipf's law by age: new keys are the most popular. At first, the last key of the range is the newest.
        "latest" => Latest(Latest),
        /// A normal distribution over the range of keys, cut off at both ends.
        "gaussian" => Gaussian(Gaussian),
        /// The `exponential` distribution of YCSB: new keys are the most popular, and the probability falls by the same
        /// factor from each key to the next older one.
        "exponential" => Exponential(Exponential),
        /// The range is divided into parts, each with its share of the requests. The parts are listed here or in a
        /// file.
        "popularity" => Popularity(Popularity),
    }
}

plain_words! {
    CachePlace: "cache_place", "value of `cache`";
    Balance: "balance", "value of `balance`";
    OnWrite: "on_write", "value of `on_write`";
    Protection: "protection", "protection";
    OriginPermission: "origin_permission", "permission";
    CleanUp: "clean_up", "value of `clean_up`";
    ClockKind: "clock", "clock";
    Effect: "effect", "effect";
    KeyChoice: "key_choice", "value of `key`";
    KeyRequest: "key_request", "request";
    KeyType: "key_type", "type";
    Protocol: "protocol", "protocol";
    Hashing: "hashing", "hashing";
    KeyHash: "key_hash", "hash function";
    ReadFrom: "read_from", "value of `read_from`";
    Subscription: "subscribe", "value of `subscribe`";
    SurvivalCsv: "survival_csv", "value of `csv`";
    LostReplies: "lost_replies", "value of `lost_replies`";
    ClusterPipeline: "cluster_pipeline", "value of `cluster_pipeline`";
    Resend: "resend", "value of `resend`";
    TimeNotation: "time_unit", "time unit";
    Verification: "verify", "value of `verify`";
    Permission: "permission", "permission";
    Format: "trace_format", "trace format";
    NewEachWrite: "new_each_write", "value of `new_each_write`";
    Split: "split", "value of `split`";
}

impl Workload {
    /// The phases in the order of the plan, with those of a `parallel` in its place.
    pub(crate) fn steps(&self) -> impl Iterator<Item = &Spanned<Phase>> {
        let listed = self.phases.get().into_iter().flat_map(|(list, _)| list);
        listed.flat_map(|phase| match phase.get() {
            Some((Phase::Parallel(phases), _)) => phases.as_slice(),
            _ => std::slice::from_ref(phase),
        })
    }

    /// Whether the requests go to application servers instead of the cache itself.
    pub(super) fn has_application(&self) -> bool {
        self.application.is_written() || self.origin.is_written()
    }
}

/// What cachebench may do to a server that was already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "permission", rename_all = "snake_case")]
pub(crate) enum Permission {
    /// cachebench empties the database before and after each repetition, which deletes other
    /// applications' keys too. The workload may send FLUSHDB and FLUSHALL.
    Flush,
    /// cachebench may send CONFIG SET.
    Config,
    /// cachebench may send CLUSTER FAILOVER and move hash slots.
    Cluster,
    /// cachebench may write even if the memory could fill up, which would evict other applications' keys or make their writes fail.
    Evict,
    /// cachebench may change `existing` keys, which have no prefix and stay as the run leaves them.
    Overwrite,
    /// The workload may load and call scripts and functions. cachebench deletes only its own keys,
    /// but does not check what the code does.
    Scripts,
    /// The workload may send commands that cachebench does not know, such as those of modules.
    /// Their arguments get no prefix, and cachebench deletes only its own keys.
    Modules,
}

/// What cachebench may do in a database that was already running.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "origin_permission", rename_all = "snake_case")]
pub(super) enum OriginPermission {
    /// cachebench may change rows with the statement in `update`.
    Update,
}

/// The name of a database that needs no further settings.
#[derive(Debug, Clone)]
pub(super) enum OriginName {
    /// SQLite in the cachebench process.
    Embedded,
    /// A program that cachebench starts.
    Spawn(Program),
}

impl FromText for OriginName {
    const EXPECTED: &'static str = "a database such as embedded or spawn:postgres";

    fn from_text(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            None if text == "embedded" => Ok(Self::Embedded),
            Some(("spawn", program)) => Program::from_text(program).map(Self::Spawn),
            Some(("postgres" | "postgresql", _)) => Err(
                "a database of your own also needs a query; write origin: { postgres: { url: …, query: \"SELECT * FROM products \
                 WHERE id = $1\" } }"
                    .to_owned(),
            ),
            _ => Err(words::unknown("database", text, &["embedded", "spawn:postgres", "postgres"])),
        }
    }
}

scalar!(OriginName, "origin_name", "`embedded` or `spawn:PROGRAM`.", { "type": "string" });

/// The format of a trace file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename = "trace_format", rename_all = "snake_case")]
pub(super) enum Format {
    /// libCacheSim's oracleGeneral format: records of 24 bytes with time, object, size and next access.
    OracleGeneral,
    /// libCacheSim's lcs format.
    Lcs,
    /// A text file with one request per line. Columns are separated by commas, semicolons, vertical bars, tabs or
    /// spaces.
    Csv,
    /// Twitter's cache traces.
    Twitter,
    /// The `kvcache` traces of Meta's CacheLib.
    Kvcache,
    /// The traces of the ARC paper (`.lis`): each line has a first block and a number of blocks.
    Arc,
    /// The traces of cache2k: big-endian key numbers of 32 bits.
    Cache2k,
    /// A text file with one key per line.
    Ids,
    /// The output of `redis-cli MONITOR`. Dangerous commands and commands with unknown keys are skipped.
    Monitor,
}

/// The files of a trace.
#[derive(Debug, Clone, Default)]
pub(super) struct TraceFiles(pub(super) Vec<String>);

impl FromYaml for TraceFiles {
    const NAME: &'static str = "trace_files";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match node.content {
            Content::List(_) => Vec::from_yaml(node, problems).map(Self),
            _ => String::from_yaml(node, problems).map(|only| Self(vec![only])),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({
            "description": "The path of a trace, or a list of logs of MONITOR, which are merged by time.",
            "anyOf": [definitions.of::<String>(), definitions.of::<Vec<String>>()]
        })
    }
}

/// One command, or several that are sent together.
#[derive(Debug, Clone, Default)]
pub(super) struct Commands(pub(super) Vec<Spanned<String>>);

impl FromYaml for Commands {
    const NAME: &'static str = "commands";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match node.content {
            Content::List(_) => Vec::from_yaml(node, problems).map(Self),
            _ => String::from_yaml(node, problems)
                .map(|only| Self(vec![Spanned::new(node.span, only)])),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({
            "description": "A command template, or a list of them. In an operation, they are sent together without waiting for replies.",
            "anyOf": [definitions.of::<String>(), definitions.of::<Vec<String>>()]
        })
    }
}

/// The arguments of a program.
#[derive(Debug, Clone, Default)]
pub(super) struct Arguments(pub(super) Vec<String>);

impl FromYaml for Arguments {
    const NAME: &'static str = "arguments";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let Content::List(items) = &node.content else {
            let words = shlex::split(&String::from_yaml(node, problems)?).map(Self);
            return words
                .or_else(|| unexpected(node, "arguments whose quotes are all closed", problems));
        };
        let word = |item: &Node| match item.content {
            Content::Map(_) => unexpected(
                item,
                "a text; a placeholder needs quotes, as in '{port}'",
                problems,
            ),
            _ => String::from_yaml(item, problems),
        };
        Some(Self(items.iter().filter_map(word).collect()))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({
            "description": "A list of arguments, or one text that is split as a shell does.",
            "anyOf": [definitions.of::<String>(), { "type": "array", "items": { "type": ["string", "number", "boolean"] } }]
        })
    }
}

/// `true`, `false`, or the settings of the check. `false` has none.
#[derive(Debug, Clone)]
pub(super) struct SurvivalSetting(pub(super) Option<Survival>);

impl FromYaml for SurvivalSetting {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let empty = Node::new(node.span, Content::Map(Vec::new()));
        match node.text().map(bool::from_text) {
            Some(Ok(false)) => Some(Self(None)),
            Some(Ok(true)) => Self::from_yaml(&empty, problems),
            _ => Survival::from_yaml(node, problems).map(|settings| Self(Some(settings))),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({ "anyOf": [definitions.of::<bool>(), definitions.of::<Survival>()] })
    }
}

/// One metric, or a list of them.
#[derive(Debug, Clone)]
pub(super) struct AnswerMetrics(pub(super) Vec<Spanned<String>>);

impl FromYaml for AnswerMetrics {
    const NAME: &'static str = "answer_metrics";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match node.content {
            Content::List(_) => Vec::from_yaml(node, problems).map(Self),
            _ => Spanned::from_yaml(node, problems).map(|only| Self(vec![only])),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({
            "description": "A metric as in `expect`, such as `mix.hit_ratio`, or a list of them.",
            "anyOf": [definitions.of::<String>(), definitions.of::<Vec<String>>()]
        })
    }
}

/// The setting `compare` as the check reads it: with the one value that a variant has for each directive.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Compare(pub(super) Vec<(Spanned<String>, Spanned<DirectiveValue>)>);

/// The values of one entry of `compare`, such as `[allkeys-lru, allkeys-lfu]`.
type ComparedValues = Vec<Spanned<DirectiveValue>>;

impl FromYaml for Compare {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        Entries::from_yaml(node, problems).map(|Entries(entries)| Self(entries))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        let items = [
            definitions.of::<Count>(),
            definitions.of::<Count>(),
            definitions.of::<PhaseRate>(),
            definitions.of::<Values>(),
            definitions.of::<Ttl>(),
            definitions.of::<Capacity>(),
            definitions.of::<Target>(),
        ];
        let property = |(name, item): (&str, Value)| {
            let forms = json!([{ "type": "array", "items": item }, { "type": "object" }]);
            let what = format!(
                "The values of `{name}` to compare: a list, or a map from labels to values."
            );
            (
                name.to_owned(),
                json!({ "description": what, "anyOf": forms }),
            )
        };
        let properties = plan::experiment::Dimension::OF_THE_LOAD
            .into_iter()
            .zip(items)
            .map(property);
        let mut schema = Entries::<ComparedValues>::schema(definitions);
        schema["properties"] = Value::Object(properties.collect());
        let about = "The eviction policies to compare, as in `[allkeys-lru, allkeys-lfu]`. They are values of the directive `maxmemory-policy`.";
        schema["properties"]["policy"] = join([
            definitions.of::<ComparedValues>(),
            json!({ "description": about }),
        ]);
        schema
    }
}

/// The meaning of a word in the operation column of a trace. It is none if lines with this word are skipped.
#[derive(Debug, Clone)]
pub(super) struct Meaning(pub(super) Option<TraceOperation>);

impl FromYaml for Meaning {
    const NAME: &'static str = "meaning";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match node.text() {
            Some("skip") => Some(Self(None)),
            _ => from_word(node, "operation", &["skip"], problems).map(|word| Self(Some(word))),
        }
    }

    fn schema(_: &mut Definitions) -> Value {
        let skip = json!({ "const": "skip", "description": "Lines with this word are skipped." });
        let about = "The operation that a word in the operation column of the trace stands for, such as `get` for `0`.";
        json!({ "description": about, "anyOf": [schema_of::<TraceOperation>(), skip] })
    }
}

/// The keys of the workload.
#[derive(Debug, Clone)]
pub(super) enum Keys {
    /// All keys are of the same kind, as in `keys: { count: 1000 }`.
    One(Box<OneKind>),
    /// The keys are divided into key spaces, as in `keys: { sessions: { count: 1000 } }`.
    Spaces(Entries<Space>),
}

/// Whether an entry of `keys` is a key space. The settings `existing` and `ttl` can be maps too, but a key space of that name says how many
/// keys it has.
pub(super) fn is_key_space((name, value): &(Node, Node)) -> bool {
    let is = |key: &Node, words: &[&str]| key.text().is_some_and(|text| words.contains(&text));
    let Content::Map(settings) = &value.content else {
        return false;
    };
    !is(name, &["existing", "ttl"])
        || settings
            .iter()
            .any(|(key, _)| is(key, &["count", "new", "classes"]))
}

impl FromYaml for Keys {
    const NAME: &'static str = "keys";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match &node.content {
            Content::Map(entries) if entries.first().is_some_and(is_key_space) => {
                Entries::from_yaml(node, problems).map(Self::Spaces)
            }
            _ => OneKind::from_yaml(node, problems).map(|one| Self::One(Box::new(one))),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({
            "description": "The keys of the workload: keys of a single kind, or key spaces by name.",
            "anyOf": [definitions.of::<OneKind>(), {
                "type": "object",
                "propertyNames": { "pattern": "^[A-Za-z][A-Za-z0-9_-]*$" },
                "minProperties": 1,
                "additionalProperties": definitions.of::<Space>()
            }]
        })
    }
}

/// The setting `keys` of a phase: a range of keys, or a distribution over one.
#[derive(Debug, Clone)]
pub(super) enum PhaseKeys {
    /// The setting contains only a range. The distribution is in `order`.
    Range(KeyRange),
    /// The setting contains a distribution, which includes its range.
    Drawn(Box<Distribution>),
}

impl FromYaml for PhaseKeys {
    const NAME: &'static str = "phase_keys";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let is_range = |text: &str| !Distribution::NAMES.contains(&text.trim());
        match &node.content {
            Content::Scalar(text) if is_range(text) => {
                from_text(node, PHASE_KEYS, problems).map(Self::Range)
            }
            Content::Scalar(_) | Content::Map(_) => Box::from_yaml(node, problems).map(Self::Drawn),
            _ => unexpected(node, PHASE_KEYS, problems),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        let either = [
            definitions.of::<KeyRange>(),
            json!({ "enum": Distribution::NAMES }),
            definitions.of::<Distribution>(),
        ];
        json!({ "description": PHASE_KEYS, "anyOf": either })
    }
}

const PHASE_KEYS: &str = "a range of keys such as 0..5000, all, the name of a key space, or a distribution such as { zipfian: { exponent: 0.99 } }";

impl Distribution {
    /// The names of the distributions that have a default for every setting.
    pub(super) const NAMES: [&str; 8] = [
        "sequential",
        "uniform",
        "zipfian",
        "ycsb_zipfian",
        "hotspot",
        "latest",
        "gaussian",
        "exponential",
    ];

    /// The setting `range` of the distribution, and the setting `scattered` if the distribution has one.
    pub(super) fn range_and_scattered(&self) -> (&Spanned<KeyRange>, Option<&Spanned<bool>>) {
        match self {
            Self::Sequential(of) => (&of.range, Some(&of.scattered)),
            Self::Zipfian(of) => (&of.range, Some(&of.scattered)),
            Self::Hotspot(of) => (&of.range, Some(&of.scattered)),
            Self::Gaussian(of) => (&of.range, Some(&of.scattered)),
            Self::Popularity(of) => (&of.range, Some(&of.scattered)),
            Self::Uniform(of) | Self::YcsbZipfian(of) => (&of.range, None),
            Self::Latest(of) => (&of.range, None),
            Self::Exponential(of) => (&of.range, None),
        }
    }
}

/// One or more operations that are sent for the same key after a reply.
#[derive(Debug, Clone)]
pub(super) struct Followers(pub(super) Vec<Spanned<CommandText>>);

impl FromYaml for Followers {
    const NAME: &'static str = "followers";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        if let Content::List(_) = &node.content {
            return Vec::from_yaml(node, problems).map(Self);
        }
        let expected = "an operation or a command, or a list of them, as in [\"EXPIRE {key} 100\", \"INCR {key}\"]";
        let only: Option<CommandText> = from_text(node, expected, problems);
        only.map(|only| Self(vec![Spanned::new(node.span, only)]))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({
            "description": "The operations that follow a reply, for the same key, as in `then: pexpire` or `on_miss: [hset, pexpire]`. Each operation of a list waits for the reply to the one before.",
            "anyOf": [definitions.of::<CommandText>(), definitions.of::<Vec<CommandText>>()]
        })
    }
}

/// The sizes that values can have, with their weights.
#[derive(Debug, Clone)]
pub(super) enum Histogram {
    /// The workload file lists the sizes.
    Listed(Vec<Spanned<SizeWeight>>),
    /// The sizes are in a CSV file.
    In(HistogramFile),
}

impl FromYaml for Histogram {
    const NAME: &'static str = "histogram";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match &node.content {
            Content::List(_) => Vec::from_yaml(node, problems).map(Self::Listed),
            Content::Map(_) => HistogramFile::from_yaml(node, problems).map(Self::In),
            _ => unexpected(node, HISTOGRAM, problems),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        let least = json!({ "minItems": 1 });
        let sizes = join([definitions.of::<Vec<SizeWeight>>(), least]);
        json!({ "description": HISTOGRAM, "anyOf": [sizes, definitions.of::<HistogramFile>()] })
    }
}

const HISTOGRAM: &str =
    "a list of sizes such as [ { size: 100b, weight: 3 } ], or { file: sizes.csv }";
