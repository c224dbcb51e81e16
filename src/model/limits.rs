//! Upper limits for all settings. They prevent a workload from using more memory or time than any machine has.

use std::ops::RangeInclusive;
use std::time::Duration;

/// The maximum size of a workload file in bytes.
pub const FILE_BYTES: usize = 1 << 20;
/// The maximum number of keys, values, lists and maps in a workload file. Aliases count as often as they are used.
pub const NODES: usize = 100_000;
/// The maximum size of all values with an anchor in bytes. Each counts again for every alias that repeats it.
pub const ALIASED_BYTES: usize = 16 << 20;
/// The maximum nesting depth of lists and maps in a workload file.
pub const DEPTH: usize = 32;
/// The maximum number of keys in a workload.
pub const KEYS: u64 = 1_000_000_000;
/// The maximum number of keys if every phase is `sequential`.
pub const KEYS_IN_SEQUENCE: u64 = 1_000_000_000_000;
/// The maximum number of key spaces in a workload.
pub const SPACES: usize = 64;
/// The maximum number of classes of keys in a key space.
pub const CLASSES: usize = 1000;
/// The maximum number of keys for which a run can check whether they survived.
pub const PROBED_KEYS: u64 = 100_000_000;
/// Up to this number of keys, a workload with a flood checks their survival without being asked to.
pub(crate) const KEYS_PROBED_UNASKED: u64 = 20_000_000;
/// The memory that the check of survival needs for each key of the workload, in bytes, if one thread sends the load.
pub const SURVIVAL_BYTES_PER_KEY: u64 = 40;
/// The maximum number of a workload's keys whose fates are followed. Of more keys, an even sample is.
pub const FOLLOWED_KEYS: u64 = 1_000_000;
/// The maximum number of a trace's keys whose fates a run follows.
pub const FOLLOWED_TRACE_KEYS: u64 = 5_000_000;
/// The maximum number of keys whose names a run takes from the server.
pub const FOUND_KEYS: u64 = 10_000_000;
/// The maximum size of a value in bytes, which is also the limit of Redis.
pub const VALUE_BYTES: u64 = 512 << 20;
/// The maximum size of a published message in bytes.
pub const MESSAGE_BYTES: u64 = 1 << 20;
/// The maximum size of a key template in bytes. A command can be as long as its workload file.
pub const TEMPLATE_BYTES: usize = 4096;
/// The maximum size of a file with values in bytes.
pub const VALUE_FILE_BYTES: u64 = 512 << 20;
/// The maximum number of lines in a CSV file that a workload uses, and of items in a list that replaces the file.
pub const ROWS: usize = 10_000;
/// The maximum number of characters in a name, such as that of a phase.
pub const NAME_CHARACTERS: usize = 64;
/// The maximum number of phases in a workload.
pub const PHASES: usize = 100;
/// The maximum number of requests in a phase.
pub const REQUESTS: u64 = 1_000_000_000_000;
/// The maximum number of connections that a phase can open.
pub const CLIENTS: u64 = 10_000;
/// The maximum number of application servers.
pub const APPLICATION_SERVERS: u64 = 1000;
/// The maximum number of database connections of all application servers in a run, where each has a thread.
pub const CONNECTIONS_IN_RUN: u64 = 4096;
/// The maximum number of requests that an application with a `rate` has at the same time.
pub const USERS: u32 = 1_000_000;
/// The maximum number of pages of a simulated application.
pub const SIMULATED_PAGES: u64 = 50_000_000;
/// The maximum size of a page in bytes.
pub const PAGE_BYTES: u64 = 16 << 20;
/// The maximum number of database connections of an application server.
pub const DATABASE_CONNECTIONS: u64 = 64;
/// The shortest and the longest time that the query for a page of the shop can take on an idle database.
pub const PAGE_TIME: RangeInclusive<Duration> = Duration::from_micros(500)..=Duration::from_secs(1);
/// The maximum number of threads of the load generator.
pub const THREADS: u64 = 256;
/// The maximum number of requests in flight per connection.
pub const PIPELINE: u64 = 10_000;
/// The maximum number of commands in a batch of a log. With so many, the system calls cost less
/// than the commands.
pub const BATCH_COMMANDS: usize = 64;
/// The maximum size of all values in flight in bytes: clients times pipeline times the largest value.
pub const BYTES_IN_FLIGHT: u64 = 4 << 30;
/// The maximum number of keys or hash fields in a request.
pub const KEYS_PER_REQUEST: u64 = 1000;
/// The maximum number of different operations in a phase, such as `get` and `set`.
pub const OPERATIONS: usize = 100;
/// The maximum rate of a phase in requests per second.
pub const RATE: f64 = 1e8;
/// The maximum number of steps of a request rate that changes over time.
pub const STEPS: usize = 1000;
/// The lowest and the highest speed of a replay, as a multiple of the recorded speed.
pub const SPEED: RangeInclusive<f64> = 1e-6..=1e6;
/// The maximum exponent of a Zipf distribution.
pub const EXPONENT: f64 = 3.0;
/// The maximum length of a pause or a phase.
pub const DURATION: Duration = Duration::from_secs(30 * 24 * 3600);
/// The maximum time to live.
pub const TTL: Duration = Duration::from_secs(3650 * 24 * 3600);
/// The maximum memory limit of a server in bytes.
pub const CAPACITY_BYTES: u64 = 1 << 50;
/// The maximum number of times that a client sends a request.
pub const ATTEMPTS: u64 = 1_000_000;
/// The maximum number of repetitions of a variant.
pub const REPEAT: u64 = 1000;
/// The maximum number of variants in a workload.
pub const VARIANTS: usize = 256;
/// The maximum number of expectations in a workload.
pub const EXPECTATIONS: usize = 1000;
/// The maximum number of survival groups in a workload.
pub const GROUPS: usize = 100;
/// The maximum number of server directives that a workload can set.
pub const DIRECTIVES: usize = 200;
/// The maximum number of actions on cluster nodes, such as stopping a master, in a workload.
pub const EVENTS: usize = 100;
/// The allowed numbers of masters in a cluster of embedded servers.
pub const MASTERS: RangeInclusive<u64> = 1..=100;
/// The allowed numbers of replicas of each master in a cluster of embedded servers.
pub const REPLICAS: RangeInclusive<u64> = 0..=5;
/// The allowed numbers of Sentinels that cachebench starts.
pub const SENTINELS: RangeInclusive<u64> = 0..=7;

/// The requests of a phase with `warm_up: auto` that has neither `count` nor `for`.
pub const AUTO_WARM_UP_REQUESTS: u64 = 50_000_000;
