//! The decision of each mode on each setting. A row has them in this order: A/B test, `simulate`, `plan`, parts, search, application,
//! memcached.

use super::Decision::{self, Above, As, AtNominalRate, No, Same, Yes};
use super::{At, Setting};

const fn row(name: &'static str, at: At, decisions: [Decision; 7]) -> Setting {
    Setting {
        name,
        at,
        decisions,
    }
}

const BY_FIRST: Decision = As("part 1 does it for all parts");
const BY_MASTER: Decision = As("each master has its own keys and memory");
const RANDOM_SIZES: Decision =
    No("because only a run orders the sizes; remove it, or use `cachebench run`");
const MERGED: Decision = As("the requests are merged by time");
const SLICES: Decision = As(
    "they apply when each server runs the whole workload; speed is then compared in a closed loop",
);
const IN_FLIGHT: Decision = As(
    "in a closed loop, concurrent reads of a key all miss until it is written; logs keep their order",
);
const IF_NO_FORMULA: Decision = As("simulated where no formula holds");
const NO_SERVER: Decision = Same("no server is contacted");
const NO_SPEED: Decision = Same("there are no connections and no latencies");
const ONLY_TRAFFIC: Decision = Same("only the traffic is taken from the workload");
const NO_KEYS: Decision = Same("messages use no keys");
const NO_LAG: Decision = As("replicas have no lag, and each node knows only the reads that it has served");
const SAME_SIZES: Decision = Same("only the sizes of values count");
const OWN_CLOCK: Decision =
    Same("it belongs to the embedded server, which another target replaces");
const ONE_THREAD: Decision = Same("more threads draw other requests from the same distribution");
const ASSUMED_SHARE: Decision = AtNominalRate("give each of these phases a `rate`");
const FIRST_RATE: Decision = No("because only a server has a highest rate; write a fixed `rate`, or use `cachebench run`");
const ASSUMED_COUNT: Decision = AtNominalRate("write `count` instead, or add a `rate`");
const ONE_SIZE: Decision = No(
    "which cannot scale the workload to the server; run it once with `cachebench run`, write the numbers of keys from that report \
        into the workload, and remove `capacity`",
);
const FROM_DATABASE: Decision =
    No("whose cache contains pages from the database; remove the setting");
const OWN_CLIENTS: Decision =
    No("which has clients of its own; remove the setting, or `application`");
const ONLY_PAGES: Decision = No(
    "which knows only `get` (the view of a page) and `set` (a change of its row); use these, or remove `application`",
);
const ONLY_REDIS: Decision =
    No("which has no such commands; remove them, or use a Redis server as the target");
const NO_LIBRARY: Decision =
    No("because the client libraries are those of Redis Cluster; remove the setting");
const RECORD_IT: Decision = No(
    "because only a run shows which keys and values that uses; remove it, or plan with a trace of the run from `cachebench \
        record`",
);
const OWN_TIMES: Decision = No("because it has times of its own; search with a `mix`");
const ONE_CACHE: Decision =
    No("which needs one server or a cluster; write such a target, or remove `application`");
const ONLY_SHARDS: Decision = No(
    "which has neither a cluster mode nor replicas; for several servers, write memcached://a,b or target: { spawn: { program: \
        memcached, servers: 3 } }",
);
const IN_BYTES: Decision = No("whose memory limit must be a size, as in capacity: { bytes: 2mb }");
const SIZES: Decision = No(
    "because only a run reads it; write the sizes instead, as in values: { histogram: { file: sizes.csv } }",
);
const APART: Decision = No(
    "because each of them describes the whole traffic; write two workloads",
);
const SENT_AGAIN: Decision = No("because only a client library sends a request again; remove it, or use `cachebench run`");
const NO_END: Decision = No(
    "because the speed of a server decides how many requests that sends; write `limit` instead, or a `speed` such as as_recorded",
);
const ONE_KEY: Decision = No(
    "because a simulated request has one key and no reply; remove these commands, or use `cachebench run`",
);

pub(super) const TITLES: Setting = row(
    "`name`, `question`, `answer`, `labels`, `warm_up`",
    At::Target,
    [Yes, Yes, As("a warm-up counts only with the keys that it stores"), Yes, Yes, Yes, Yes]);
pub(super) const SEED: Setting = row("`seed`", At::Target, [Yes, Yes, Yes, Yes, Yes, Yes, Yes]);
pub(super) const TARGET: Setting = row(
    "`target`",
    At::Target,
    [
        As("--baseline and --candidate replace it"),
        As("keys take as much memory as on that server"),
        ONLY_TRAFFIC,
        Yes,
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const OWN_SERVER: Setting = row(
    "a `target` that cachebench starts",
    At::Target,
    [
        Yes,
        NO_SERVER,
        NO_SERVER,
        No(
            "because several parts can only measure a server that all of them reach; add --target redis://HOST:PORT",
        ),
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const MEMCACHED: Setting = row(
    "memcached as the `target`",
    At::Target,
    [
        Yes,
        As(
            "the policy `lru` has its slab classes and queues; a warning names what is left out and matters",
        ),
        No("whose nodes are chosen for Redis and Valkey; plan for these with --set target=embedded, or find the size of a memcached with \
        `cachebench simulate --objective`"),
        Yes,
        Yes,
        No("whose servers use a Redis client; write a Redis server as the target"),
        Yes,
    ],
);
pub(super) const CLUSTER: Setting = row(
    "a cluster as the `target`",
    At::Target,
    [Yes, BY_MASTER, ONLY_TRAFFIC, Yes, Yes, Yes, ONLY_SHARDS],
);
const ONE_MASTER: Decision = No("because more masters would not help these keys; make the number of the key a part of the tag, or find their size with \
    `cachebench simulate --objective`");
pub(super) const COMMON_TAG: Setting = row(
    "one hash tag for a whole key space",
    At::Keys,
    [Yes, Yes, ONE_MASTER, Yes, Yes, Above, Above],
);
pub(super) const SHARDS: Setting = row(
    "a `target` with sharded `servers`",
    At::Target,
    [Yes, BY_MASTER, ONLY_TRAFFIC, Yes, Yes, ONE_CACHE, Yes],
);
pub(super) const REPLICAS: Setting = row(
    "a `target` with `replicas` or Sentinels",
    At::Target,
    [Yes, NO_LAG, ONLY_TRAFFIC, Yes, Yes, ONE_CACHE, ONLY_SHARDS],
);
pub(super) const VIRTUAL_CLOCK: Setting = row(
    "`clock: virtual`",
    At::Target,
    [
        Yes,
        Yes,
        Yes,
        OWN_CLOCK,
        Yes,
        No("which needs the real clock, because its database does; remove clock: virtual"),
        OWN_CLOCK,
    ],
);
pub(super) const ACCESS: Setting = row(
    "`allow`, `key_prefix`, `timeouts`",
    At::Target,
    [Yes, NO_SERVER, NO_SERVER, Yes, Yes, Yes, Yes],
);
pub(super) const CLEAN_UP: Setting = row(
    "`clean_up`",
    At::Target,
    [
        As("`clean_up` is refused if only one side is a running server"),
        NO_SERVER,
        ONLY_TRAFFIC,
        BY_FIRST,
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const DUMP: Setting = row(
    "`dbfilename`",
    At::Target,
    [Yes, No("because a simulated cache starts empty; write its keys in a phase, or use `cachebench run`"), ONLY_TRAFFIC, BY_FIRST, Yes, Yes, Yes],
);
pub(super) const THREADS: Setting = row(
    "`threads`",
    At::Target,
    [
        Yes,
        ONE_THREAD,
        ONE_THREAD,
        As("the number is for all parts together"),
        Yes,
        No("whose users all send from one thread; remove it"),
        Yes,
    ],
);
pub(super) const CLIENT: Setting = row(
    "`client`",
    At::Client,
    [Yes, NO_SPEED, NO_SPEED, Yes, Yes, OWN_CLIENTS, NO_LIBRARY],
);
pub(super) const APPLICATION: Setting = row(
    "an `application`",
    At::Target,
    [
        No(
            "because its database would be measured too; run the workload on each server, and use `cachebench compare`",
        ),
        As("each query takes its `page_time`; `events`, `repeat` and limits for latency apply as in `run`"),
        No(
            "because its requests are views of pages, and not those that its cache gets; remove `application` and `origin`, and write \
        `values`, `ttl` and `on_miss`",
        ),
        No(
            "because stale reads and duplicate queries are recognized only by a process that sees all queries and updates; run it without \
        --part and --meet, or remove `application` and `origin`",
        ),
        Yes,
        Yes,
        No("because its servers use a Redis client; write a Redis server as the target"),
    ],
);
pub(super) const DIRECTIVES: Setting = row(
    "directives",
    At::Target,
    [
        Yes,
        As("directives for memory, eviction and encodings are simulated"),
        As("`maxmemory-policy` is today's policy, unless `compare` varies it or a sample has one"),
        BY_FIRST,
        Yes,
        Yes,
        As("they become command-line options of memcached"),
    ],
);
pub(super) const CONFIG_SET: Setting = row(
    "`capacity` or directives for a running server",
    At::Target,
    [
        Yes,
        Yes,
        ONLY_TRAFFIC,
        BY_FIRST,
        Yes,
        Yes,
        No(
            "whose options cannot be changed after its start; remove `capacity` and the directives, or let cachebench start the server \
        with --target spawn:memcached",
        ),
    ],
);
pub(super) const CAPACITY_BYTES: Setting = row(
    "`capacity` in bytes",
    At::Capacity, [Yes, Yes, As("it is today's `maxmemory`, unless `compare` varies it"),
        BY_FIRST,
        Yes,
        Yes,
        As("in pages of 1 MiB"),
    ],
);
pub(super) const CAPACITY_KEYS: Setting = row(
    "`capacity` in keys",
    At::Capacity,
    [Yes, Yes, ONLY_TRAFFIC, BY_FIRST, Yes, IN_BYTES, Yes],
);
pub(super) const SCALE: Setting = row(
    "`capacity` with `scale`",
    At::Capacity,
    [
        ONE_SIZE,
        As("the numbers of keys stay as written"),
        ONLY_TRAFFIC,
        ONE_SIZE,
        Yes,
        IN_BYTES,
        Yes,
    ],
);
pub(super) const KEYS: Setting = row(
    "`keys` and key spaces",
    At::Keys,
    [Yes, Yes, Yes, Yes, Yes, Yes, Yes],
);
pub(super) const EXISTING: Setting = row(
    "`existing` keys",
    At::Keys,
    [
        Yes,
        No("because a simulated cache starts empty; remove `existing`, or use `cachebench run`"),
        No("because only the server knows them; sample it with `cachebench capture`, or remove `existing`"),
        Yes,
        Yes,
        FROM_DATABASE,
        Yes,
    ],
);
pub(super) const VALUES: Setting = row(
    "`values`",
    At::Values,
    [Yes, Yes, Yes, Yes, Yes, FROM_DATABASE, Yes],
);
pub(super) const SPACE_VALUES: Setting = row(
    "`values` of a key space",
    At::Keys,
    [
        Yes,
        Yes,
        Yes,
        Yes,
        Yes,
        FROM_DATABASE,
        Yes,
    ],
);
pub(super) const VALUE_FILE: Setting = row(
    "a `file` in `values`",
    At::Values,
    [Yes, SIZES, SIZES, Yes, Yes, FROM_DATABASE, Yes],
);
pub(super) const NEW_BYTES: Setting = row(
    "`new_each_write: bytes`",
    At::Values,
    [Yes, SAME_SIZES, SAME_SIZES, Yes, Yes, FROM_DATABASE, Yes],
);
pub(super) const NEW_SIZE: Setting = row(
    "`new_each_write: size`",
    At::Values,
    [
        Yes,
        No("because a simulated key keeps its size; remove it, or use `cachebench run`"),
        Same("the sizes have the same distribution"),
        Yes,
        Yes,
        FROM_DATABASE,
        Yes,
    ],
);
const ONE_KIND_OF_VALUES: Decision =
    No("because only a run gives a key other values in another phase; remove it, or use `cachebench run`");
pub(super) const PHASE_VALUES: Setting = row(
    "`values` of a phase",
    At::Phases,
    [Yes, ONE_KIND_OF_VALUES, ONE_KIND_OF_VALUES, Yes, Yes, FROM_DATABASE, Yes],
);
const NO_SETUP: Decision = No("because only a server can execute any command; remove it, or use `cachebench run`");
pub(super) const SETUP: Setting = row(
    "a `setup` phase",
    At::Phases,
    [Yes, NO_SETUP, NO_SETUP, Yes, Yes, ONLY_PAGES, Yes],
);
const NOT_COUNTED: Decision = Same("it checks what a server has stored");
pub(super) const KEYS_AFTER: Setting = row(
    "`keys_after`",
    At::Phases,
    [
        Yes,
        NOT_COUNTED,
        NOT_COUNTED,
        No("because the parts end a phase at different times; remove it"),
        Yes,
        FROM_DATABASE,
        Yes,
    ],
);
pub(super) const RISING: Setting = row(
    "`rising_over`",
    At::Values,
    [
        Yes,
        RANDOM_SIZES,
        RANDOM_SIZES,
        Yes,
        Yes,
        FROM_DATABASE,
        Yes,
    ],
);
pub(super) const TRAFFIC: Setting = row(
    "a `traffic` phase",
    At::Phases,
    [Yes, Yes, Yes, Yes, OWN_TIMES, ONLY_PAGES, Yes],
);
pub(super) const TRAFFIC_AND_LOG: Setting = row(
    "`traffic` together with the `replay` of a log",
    At::Phases,
    [Yes, APART, APART, Yes, Yes, ONLY_PAGES, Yes],
);
pub(super) const PAUSES: Setting = row(
    "`settle`, `pause`",
    At::Target,
    [Yes, Yes, Yes, Yes, Yes, Yes, Yes],
);
pub(super) const EVENTS: Setting = row(
    "`events`",
    At::Phases,
    [
        SLICES,
        As("requests fail while their master is down, and slots move at once"),
        ONLY_TRAFFIC,
        BY_FIRST,
        No("because all its trials must find the same server; move them to an earlier phase"),
        As("it has events of its own"),
        Yes,
    ],
);
pub(super) const HANGING_NODES: Setting = row(
    "the events `pause` and `partition`",
    At::Phases,
    [
        SLICES,
        No("because their effect is the time for which clients wait; write `kill` instead, or use `cachebench run`"),
        ONLY_TRAFFIC,
        BY_FIRST,
        Above,
        Above,
        Yes,
    ],
);
pub(super) const READ_BACK: Setting = row(
    "`read_back`",
    At::ReadBack,
    [
        Yes,
        Same("a simulated cache loses no writes"),
        ONLY_TRAFFIC,
        BY_FIRST,
        Yes,
        FROM_DATABASE,
        Yes,
    ],
);
pub(super) const SURVIVAL: Setting = row(
    "`survival`",
    At::Survival,
    [Yes, Yes, ONLY_TRAFFIC, BY_FIRST, Yes, FROM_DATABASE, Yes],
);
pub(super) const KEY_STATISTICS: Setting = row(
    "`key_statistics`",
    At::Target,
    [
        Yes,
        Same("--policy belady gives the optimal hit ratio"),
        ONLY_TRAFFIC,
        Yes,
        As("for all phases except the search"),
        Yes,
        Yes,
    ],
);
pub(super) const COMPARE: Setting = row(
    "`compare`",
    At::Target,
    [
        As("speed is measured in all variants, or in those of --variant"),
        Yes,
        As("only the traffic of the first variant is taken, with a warning if it differs in others"),
        Yes,
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const REPEAT: Setting = row(
    "`repeat`",
    At::Target,
    [
        Yes,
        Yes,
        ONLY_TRAFFIC,
        Yes,
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const EXPECT: Setting = row(
    "`expect`",
    At::Target,
    [
        Yes,
        As("a warning names the expectations that need a real run"),
        ONLY_TRAFFIC,
        BY_FIRST,
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const STOP_IF: Setting = row(
    "`stop_if`",
    At::Target,
    [
        No("whose time slices are too short to judge a limit; remove it with --set 'stop_if=[]'"),
        As("it is checked in simulated time, and the simulation goes on to its end; without an `application`, only errors, misses and hit ratios are known"),
        ONLY_TRAFFIC,
        No("because each part sees only its own requests; write the limits in `expect`"),
        As("for all phases except the search"),
        Yes,
        Yes,
    ],
);
pub(super) const PARALLEL: Setting = row(
    "`parallel`",
    At::Phases,
    [
        Yes,
        MERGED,
        MERGED,
        Yes,
        No("because the other phases would end before its trials do; move it out"),
        No("which runs one phase at a time; write them one after another"),
        Yes,
    ],
);
pub(super) const UNPACED_PARALLEL: Setting = row(
    "`parallel` without a `rate`",
    At::Phases,
    [Yes, ASSUMED_SHARE, ASSUMED_SHARE, Yes, Above, Above, Yes],
);
pub(super) const SEARCH: Setting = row(
    "`rate: { highest }`",
    At::Phases,
    [
        No(
            "because it searches for the highest rate, and both servers need the same load; give the phase a fixed `rate`, or record a \
        baseline with `cachebench run` and gate with --baseline FOLDER --tolerance highest_rate=10%",
        ),
        FIRST_RATE,
        FIRST_RATE,
        No(
            "because one process chooses the trials of a search; run it without --part and --meet, or write a ramp, as in rate: { from: \
        100k/s, to: 2M/s, over: 60s }",
        ),
        Yes,
        Yes,
        Yes,
    ],
);
pub(super) const DRAWS: Setting = row(
    "`keys`, `order` and `scattered` of a phase",
    At::Phases,
    [Yes, Yes, Yes, Yes, Yes, Yes, Yes],
);
pub(super) const LENGTH: Setting = row(
    "`count`, `for`, `limit`",
    At::Phases,
    [
        SLICES,
        Yes,
        As("the busiest measured phase goes on until the cache is steady"),
        Yes,
        As("`for` is the length of the last trial, and `count` is refused"),
        Yes,
        Yes,
    ],
);
pub(super) const UNPACED_FOR: Setting = row(
    "`for` without a `rate`",
    At::Phases,
    [Yes, ASSUMED_COUNT, ASSUMED_COUNT, Yes, Yes, Yes, Yes],
);
pub(super) const RATE: Setting = row(
    "`rate`",
    At::Phases,
    [
        SLICES,
        Yes,
        As("the mean rate counts"),
        Yes,
        As("each trial has its own"),
        Yes,
        Yes,
    ],
);
pub(super) const CLIENTS: Setting = row(
    "`clients`",
    At::Phases,
    [
        Yes,
        IN_FLIGHT,
        NO_SPEED,
        As("the number is for all parts together"),
        Yes,
        As("it limits the number of concurrent requests"),
        Yes,
    ],
);
pub(super) const PIPELINE: Setting = row(
    "`pipeline`",
    At::Phases,
    [
        Yes,
        IN_FLIGHT,
        NO_SPEED,
        Yes,
        Yes,
        No("whose users wait for each page; raise `clients` for more requests at the same time"),
        Yes,
    ],
);
pub(super) const TTL: Setting = row(
    "`ttl`",
    At::Phases,
    [
        Yes,
        Yes,
        Yes,
        Yes,
        Yes,
        No("which decides how long it keeps a page; write application: { ttl: 30s } instead"),
        As("in whole seconds"),
    ],
);
pub(super) const READ_FROM: Setting = row(
    "`read_from`",
    At::Phases,
    [
        Yes,
        NO_LAG,
        ONLY_TRAFFIC,
        Yes,
        Yes,
        No("which reads from masters; remove it"),
        No("which has no replicas; remove `read_from`"),
    ],
);
pub(super) const LOST_REPLIES: Setting = row(
    "`lost_replies`",
    At::Phases,
    [
        Yes,
        SENT_AGAIN,
        SENT_AGAIN,
        Yes,
        Yes,
        OWN_CLIENTS,
        NO_LIBRARY,
    ],
);
pub(super) const REPLAY: Setting = row(
    "`replay`",
    At::Phases,
    [
        As("a replay can be the measured phase, but cannot run in `parallel` with it"),
        Yes,
        Yes,
        Yes,
        OWN_TIMES,
        ONLY_PAGES,
        Yes,
    ],
);
pub(super) const UNPACED_REPLAY: Setting = row(
    "`for` with `speed: as_fast_as_possible`",
    At::Phases,
    [Yes, NO_END, NO_END, Yes, OWN_TIMES, ONLY_PAGES, Yes],
);
pub(super) const FAN_OUT: Setting = row(
    "`fan_out`",
    At::Phases,
    [
        No(
            "whose time slices have no subscribers; measure another phase with --phase, or use `cachebench run` and `cachebench compare`",
        ),
        NO_KEYS,
        NO_KEYS,
        Yes,
        Yes,
        ONLY_PAGES,
        ONLY_REDIS,
    ],
);
pub(super) const CYCLE: Setting = row(
    "`cycle`",
    At::Cycle,
    [
        Yes,
        Yes,
        Yes,
        Yes,
        Yes,
        No("whose users have no fixed order; remove `cycle`"),
        Yes,
    ],
);
pub(super) const RECONNECT: Setting = row(
    "`reconnect_every`",
    At::Phases,
    [
        No(
            "which keeps its connections open between time slices; remove it from the measured phase and those beside it, or use \
        `cachebench run` and `cachebench compare`",
        ),
        NO_SPEED,
        NO_SPEED,
        Yes,
        Yes,
        OWN_CLIENTS,
        Yes,
    ],
);
pub(super) const CLUSTER_PIPELINE: Setting = row(
    "`cluster_pipeline`",
    At::Phases,
    [Yes, NO_SPEED, NO_SPEED, Yes, Yes, OWN_CLIENTS, Yes],
);
pub(super) const LISTS: Setting = row(
    "a list in `send`",
    At::Phases,
    [Yes, Yes, Yes, Yes, Yes, ONLY_PAGES, Yes],
);
pub(super) const TANGLED_LISTS: Setting = row(
    "a list in `send` with `on_miss` or several keys",
    At::Phases,
    [
        Yes,
        No(
            "because its commands do not wait for each other; write single commands, or use `cachebench run`",
        ),
        RECORD_IT,
        Yes,
        Yes,
        ONLY_PAGES,
        Yes,
    ],
);
pub(super) const TRANSACTIONS: Setting = row(
    "a transaction",
    At::Phases,
    [
        Yes,
        No(
            "because it depends on the other clients; remove WATCH, MULTI and EXEC, or use `cachebench run`",
        ),
        As("none is aborted"),
        Yes,
        Yes,
        ONLY_PAGES,
        ONLY_REDIS,
    ],
);
pub(super) const CURSOR: Setting = row(
    "`{cursor}`",
    At::Phases,
    [Yes, ONE_KEY, RECORD_IT, Yes, Yes, ONLY_PAGES, ONLY_REDIS],
);
const ONE_COMMAND: Decision = No("which writes each key with one command; lower `elements`, or use `cachebench run`");
pub(super) const LARGE_COLLECTIONS: Setting = row("`elements` above 1,000", At::Phases, [Yes, ONE_COMMAND, ONE_COMMAND, Yes, Yes, ONLY_PAGES, ONLY_REDIS]);
pub(super) const REPLY_VALUES: Setting = row("`check` or `count_replies`", At::Phases, [Yes, Same("a simulated cache has no wrong values"), ONLY_TRAFFIC, Yes, Yes, ONLY_PAGES, Yes]);
pub(super) const FURTHER_KEYS: Setting = row(
    "`{key2}`",
    At::Phases,
    [Yes, ONE_KEY, RECORD_IT, Yes, Yes, ONLY_PAGES, Yes],
);
pub(super) const COMMANDS: Setting = row(
    "`operations` other than `get` and `set`",
    At::Phases,
    [Yes, Yes, IF_NO_FORMULA, Yes, Yes, ONLY_PAGES, Yes],
);
pub(super) const REDIS_COMMANDS: Setting = row(
    "`operations` that only Redis has",
    At::Phases,
    [
        Yes,
        Yes,
        IF_NO_FORMULA,
        Yes,
        Yes,
        Above,
        No(
            "which has no counterpart of it; use get, set, mget, mset, incr, append, strlen, del, unlink, exists, touch, expire, pexpire, \
        persist and ping, or a Redis server as the target",
        ),
    ],
);
const SAME_SETTINGS: Decision = No("because the settings of a simulated cache stay as they are; `compare` the settings, or use `cachebench run`");
pub(super) const CONFIG_COMMAND: Setting = row("CONFIG SET in `operations`", At::Phases, [Yes, SAME_SETTINGS, SAME_SETTINGS, Yes, Yes, Above, Above]);
pub(super) const FOLLOWERS: Setting = row(
    "`on_miss` or `then`",
    At::Phases,
    [
        Yes,
        Yes,
        Yes,
        Yes,
        Yes,
        No("which fills its cache itself; remove the setting"),
        Yes,
    ],
);
pub(super) const NEW_KEYS: Setting = row(
    "`key: new`",
    At::Phases,
    [
        Yes,
        Yes,
        Yes,
        Yes,
        No("because later trials would overwrite the keys of earlier ones; to measure inserts, write a fixed `rate`"),
        Yes,
        Yes,
    ],
);
