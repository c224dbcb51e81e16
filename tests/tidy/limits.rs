//! Checks that the figures in the manual's table of limits are those of the constants in the code.

use crate::report;
use crate::tree::{read, root};

/// One line for each checked row of `docs/limits.md`: the constant, its file below `src/`, and the beginning of the row.
const ROWS: &str = "\
FILE_BYTES model/limits.rs workload | size of the file, and of each CSV file that it names
NODES model/limits.rs workload | keys, values, lists and maps, counting each use of an alias
ALIASED_BYTES model/limits.rs workload | text that anchors and aliases repeat
DEPTH model/limits.rs workload | levels of lists and maps
NAME_CHARACTERS model/limits.rs workload | characters of a name
KEYS model/limits.rs workload | keys in all key spaces
KEYS_IN_SEQUENCE model/limits.rs workload | keys if all phases are `sequential`
PROBED_KEYS model/limits.rs workload | keys with `survival` or `read_back`
KEYS_PROBED_UNASKED model/limits.rs workload | keys whose survival a `flood` checks unasked
FOLLOWED_KEYS model/limits.rs workload | keys whose fates are followed
FOLLOWED_TRACE_KEYS model/limits.rs trace | keys whose fates are followed
SPACES model/limits.rs workload | key spaces
CLASSES model/limits.rs workload | classes of keys in a key space
GROUPS model/limits.rs workload | survival groups
TEMPLATE_BYTES model/limits.rs workload | length of a key name
VALUE_FILE_BYTES model/limits.rs workload | size of a file with values
FOUND_KEYS model/limits.rs workload | existing keys that SCAN finds
VALUE_BYTES model/limits.rs workload | size of a value
MESSAGE_BYTES model/limits.rs workload | size of a published message
ROWS model/limits.rs workload | rows of a CSV file with sizes or popularity
CAPACITY_BYTES model/limits.rs workload | `capacity` in bytes
PHASES model/limits.rs workload | phases
VARIANTS model/limits.rs workload | variants of `compare`
REPEAT model/limits.rs workload | repetitions
EXPECTATIONS model/limits.rs workload | expectations
EVENTS model/limits.rs workload | events
DIRECTIVES model/limits.rs workload | directives
THREADS model/limits.rs workload | threads
MASTERS model/limits.rs workload | masters of a cluster that cachebench starts
REPLICAS model/limits.rs workload | replicas of each master
SENTINELS model/limits.rs workload | Sentinels that cachebench starts
ADDRESSES_MAX model/plan/deployment_url.rs workload | servers or Sentinels in an address
ATTEMPTS model/limits.rs workload | attempts of a client
REQUESTS model/limits.rs phase | requests
CLIENTS model/limits.rs phase | clients, channels or subscribers
PIPELINE model/limits.rs phase | `pipeline`
BYTES_IN_FLIGHT model/limits.rs phase | values in flight: clients × pipeline × largest request
OPERATIONS model/limits.rs phase | operations
KEYS_PER_REQUEST model/limits.rs phase | keys or fields in a request
RATE model/limits.rs phase | requests per second in `rate`
TRIALS_MAX runner/highest_rate/mod.rs phase | trials of a search for the highest rate
STEPS model/limits.rs phase | steps of a rate
EXPONENT model/limits.rs phase | exponent of a Zipf distribution
SPEED model/limits.rs phase | `speed` of a replay, faster or slower
COUNTED_MAX loadgen/key_statistics.rs phase | requests for which the popularity of keys is counted
APPLICATION_SERVERS model/limits.rs application | application servers
DATABASE_CONNECTIONS model/limits.rs application | database connections of each server
CONNECTIONS_IN_RUN model/limits.rs application | database connections of all servers in a run
USERS model/limits.rs application | requests at the same time
SIMULATED_PAGES model/limits.rs application | pages in a simulation
PAGE_BYTES model/limits.rs application | size of a page
WAITING_MAX application/origin/pool.rs application | requests that wait for the database
LONGEST_LINE traces/trace/decompress.rs trace | length of a line
XZ_DICTIONARY_MAX traces/trace/decompress.rs trace | dictionary of an xz file
NODES_MAX loadgen/cluster/slot_map.rs cluster | nodes that the load generator knows
REDIRECTIONS_MAX loadgen/cluster/redirect.rs cluster | redirections of a request
LISTED_MAX model/recording/stalls.rs phase | listed stalls of the servers
SPANS_MAX loadgen/stalls.rs phase | stalls of single connections
SIZE_MAX_BYTES stored/read.rs recording | size of `recording.json`
SIZE_MAX runner/parts/place.rs `run --part` | parts
KEYS_MAX simulator/error.rs `simulate` | keys of a workload
RECORDINGS_MAX command_line/compare.rs `compare` | recordings
RECORDINGS_MAX command_line/merge.rs `merge` | recordings
RECORDINGS_MAX command_line/trend.rs `trend` | recordings
TRAFFIC_FACTOR_MAX sizing/error.rs `plan` | `--traffic`
WORDS_MAX traces/trace/recorded/mod.rs `record` | words of a command
COMMAND_BYTES_MAX traces/trace/recorded/mod.rs `record` | size of a command
STORED_BYTES_MAX proxy/journal.rs `record` | size of a command without its values
KEPT_BYTES_MAX proxy/commands.rs `record` | a command that arrives in pieces, without its words of more than 1 KiB
WORD_BYTES_MAX proxy/commands.rs `record` | length of a name that is stored
UNANSWERED_BYTES_MAX proxy/conversation.rs `record` | commands of a connection that wait for replies
WAITING_BYTES_MAX proxy/scripts.rs `record` | commands and replies inside of scripts, for each connection
BACKLOG_BYTES_MAX proxy/output.rs `record` | commands that wait for the disk
KEYS_MAX capture/server.rs `capture` | sampled keys
FILE_BYTES_MAX capture/monitor/mod.rs `capture` | size of the recorded traffic
INPUT_BYTES_MAX command_line/redis_cli/mod.rs `redis-cli` | value from stdin
DIRECTIVES_MAX ../embedded-server/src/config/file.rs `serve` | directives, with those of included files
INCLUDES_MAX ../embedded-server/src/config/file.rs `serve` | levels of `include`";

#[test]
fn the_table_of_limits_has_the_figures_of_the_code() {
    let table = read(&root().join("docs/limits.md"));
    report(ROWS.lines().filter_map(|line| {
        let (name, rest) = line.split_once(' ').expect("a constant");
        let (file, row) = rest.split_once(' ').expect("a file");
        let code = constant(&read(&root().join("src").join(file)), name);
        let manual = figure(&table, row);
        (code.is_none() || code != manual).then(|| {
            format!("{name} in {file} is {code:?}, but docs/limits.md has {manual:?} for `{row}`")
        })
    }));
}

/// The value of a constant that is a number, a product, a shift, or a range that ends with one of these.
fn constant(source: &str, name: &str) -> Option<f64> {
    let (_, rest) = source.split_once(&format!("const {name}:"))?;
    let (_, value) = rest.split_once(';')?.0.rsplit_once('=')?;
    let (factors, shift) = value.split_once("<<").unwrap_or((value, "0"));
    let number = |text: &str| text.trim().replace('_', "").parse::<f64>().ok();
    let product: Option<f64> = factors.split('*').map(number).product();
    Some(product? * 2_f64.powi(shift.trim().parse().ok()?))
}

/// The figure in the row of the table that begins with `row`, such as `10,000` or `64 MiB`.
fn figure(table: &str, row: &str) -> Option<f64> {
    let (_, rest) = table.split_once(&format!("\n| {row} | "))?;
    let (cell, _) = rest.split_once(" |")?;
    let (digits, unit) = cell.split_once(' ').unwrap_or((cell, ""));
    let power = ["", "KiB", "MiB", "GiB", "TiB"]
        .iter()
        .position(|known| *known == unit)?;
    Some(digits.replace(',', "").parse::<f64>().ok()? * 1024_f64.powi(power as i32))
}
