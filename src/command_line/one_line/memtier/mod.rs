//! `cachebench memtier`: the options of memtier_benchmark.

mod commands;
mod json_parts;
mod key_order;
mod numbers;
mod output;
mod phases;
pub(in crate::command_line) mod redis_test;
mod row_bytes;
mod steps;

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::ArgAction;

use super::server::{PORT, Server, TlsArgs};
use super::unsupported::{Table, Unsupported};
use super::{OwnArgs, positive, totals};
use crate::command_line::exit_code::Exit;
use crate::command_line::{signals, terminal};
use cachebench_files::own_files;
use cachebench_model::plan::{Phase, Plan, Rate, Target};
use cachebench_model::recording::records::Recording;
use cachebench_targets::detect_cluster;
use cachebench_workload::printed::Logins;
use commands::Commands;
use numbers::{Pattern, Percentiles, Requests, Sizes};

const EXAMPLES: &str = "\
Examples:
  cachebench memtier -s HOST -t 4 -c 50 --ratio 1:10
  cachebench memtier embedded --test-time 5 --command \"HSET __key__ name __data__\"

Keys get the prefix cachebench:memtier: and are deleted at the end; see --keep-keys and --no-prefix.";

#[derive(Debug, clap::Args)]
#[command(
    version,
    disable_help_flag = true,
    disable_version_flag = true,
    args_override_self = true,
    infer_long_args = true
)]
#[command(after_help = EXAMPLES)]
pub(in crate::command_line) struct Arguments {
    /// The same as --target: a URL, embedded, embedded-cluster or spawn:PROGRAM
    #[arg(value_name = "TARGET", value_parser = target, conflicts_with_all = ["target", "uri"])]
    named: Option<String>,
    /// The masters of the cluster, if they are known without asking a server.
    #[arg(skip)]
    masters: Option<u64>,
    /// Host of the server
    #[arg(
        short = 's',
        long,
        visible_short_alias = 'h',
        visible_alias = "host",
        value_name = "HOST",
        default_value = "localhost"
    )]
    server: String,
    /// Port of the server
    #[arg(short = 'p', long, default_value_t = PORT)]
    port: u16,
    /// Unix socket of the server, instead of host and port
    #[arg(short = 'S', long, value_name = "SOCKET")]
    unix_socket: Option<String>,
    /// URL of the server, as in redis://user:password@host:port/0
    #[arg(short = 'u', long, value_name = "URL", conflicts_with = "target")]
    uri: Option<String>,
    /// Protocol of the server
    #[arg(short = 'P', long, default_value = "redis")]
    #[arg(value_parser = ["redis", "resp2", "resp3", "memcache_text", "memcache_binary", "memcache_meta"])]
    protocol: String,
    /// PASSWORD or USER:PASSWORD. Other users of this machine can see it, so prefer --password-env
    #[arg(short = 'a', long, value_name = "LOGIN", allow_hyphen_values = true)]
    authenticate: Option<String>,
    /// Database number [default: 0]
    #[arg(long, value_name = "N")]
    select_db: Option<u32>,
    /// The server is a cluster
    #[arg(long)]
    cluster_mode: bool,
    /// Time limit for connecting [default: 5]
    #[arg(long, value_name = "SECONDS")]
    connection_timeout: Option<u64>,
    /// Ignored, because cachebench always reconnects
    #[arg(long, hide = true)]
    reconnect_on_error: bool,
    /// Print help
    #[arg(long, action = ArgAction::HelpShort)]
    help: Option<bool>,
    /// Print the version
    #[arg(short = 'v', long, action = ArgAction::Version)]
    version: Option<bool>,
    #[command(flatten)]
    load: LoadArgs,
    #[command(flatten)]
    requests: RequestArgs,
    #[command(flatten)]
    commands: Commands,
    #[command(flatten)]
    keys: KeyArgs,
    #[command(flatten)]
    values: ValueArgs,
    #[command(flatten)]
    results: ResultArgs,
    #[command(flatten)]
    tls: TlsArgs,
    /// Accept any certificate
    #[arg(long)]
    tls_skip_verify: bool,
    #[command(flatten)]
    own: OwnArgs,
    #[command(flatten)]
    _unsupported: Unsupported<Others>,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Load")]
struct LoadArgs {
    /// Number of threads
    #[arg(short = 't', long, value_name = "N", default_value_t = 4, value_parser = positive)]
    threads: u64,
    /// Number of connections per thread
    #[arg(short = 'c', long, value_name = "N", default_value_t = 50, value_parser = positive)]
    clients: u64,
    /// Number of requests per connection, or `allkeys` [default: 10000]
    #[arg(short = 'n', long, value_name = "N", value_parser = numbers::requests, conflicts_with_all = ["test_time", "highest_rate"])]
    requests: Option<Requests>,
    /// Duration of the test, instead of -n
    #[arg(long, visible_alias = "duration", value_name = "SECONDS", value_parser = numbers::seconds)]
    test_time: Option<u64>,
    /// Requests in flight on each connection [default: 1; with --highest-rate, 16]
    #[arg(long, value_name = "N", value_parser = positive)]
    pipeline: Option<u64>,
    /// Requests per second on each connection [default: as many as possible]
    #[arg(long, value_name = "N", value_parser = positive, conflicts_with = "highest_rate")]
    rate_limiting: Option<u64>,
    /// Open a new connection after this number of requests
    #[arg(long, value_name = "N", value_parser = positive)]
    reconnect_interval: Option<u64>,
    /// Begin with this number of connections for each thread, and add more in steps
    #[arg(long, value_name = "N", value_parser = positive, requires_all = ["clients_step", "step_duration", "test_time"], conflicts_with = "highest_rate")]
    clients_start: Option<u64>,
    /// Number of connections that a step adds to each thread
    #[arg(long, value_name = "N", value_parser = positive, requires = "clients_start")]
    clients_step: Option<u64>,
    /// Duration of a step
    #[arg(long, value_name = "SECONDS", value_parser = positive, requires = "clients_start")]
    step_duration: Option<u64>,
    /// How many times to run the test
    #[arg(short = 'x', long, value_name = "N", default_value_t = 1, value_parser = positive)]
    run_count: u64,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Requests")]
struct RequestArgs {
    /// Ratio of SETs to GETs; each connection alternates between that many of each
    #[arg(long, value_name = "SETS:GETS", default_value = "1:10", value_parser = numbers::ratio)]
    ratio: (u64, u64),
    /// Send the GETs of --ratio as MGET with up to this number of keys
    #[arg(long, value_name = "N", value_parser = positive)]
    multi_key_get: Option<u64>,
    /// Let written keys expire after a random number of seconds in this range
    #[arg(long, value_name = "MIN-MAX", value_parser = numbers::range)]
    expiry_range: Option<(u64, u64)>,
    /// Send WAIT after some of the SETs
    #[arg(long, value_name = "SETS:WAITS", value_parser = numbers::ratio)]
    wait_ratio: Option<(u64, u64)>,
    /// The number of replicas in WAIT
    #[arg(long, value_name = "MIN-MAX", default_value = "0-0", value_parser = numbers::range)]
    num_slaves: (u64, u64),
    /// The time limit in WAIT, in milliseconds
    #[arg(long, value_name = "MIN-MAX", default_value = "0-0", value_parser = numbers::range)]
    wait_timeout: (u64, u64),
    /// Let the command SCAN follow its cursor
    #[arg(long)]
    scan_incremental_iteration: bool,
    /// Restart SCAN after this many iterations [default: at the end]
    #[arg(long, value_name = "N", default_value_t = 0, hide_default_value = true)]
    scan_incremental_max_iterations: u64,
    /// Send each round of the commands with one key, on one connection
    #[arg(long)]
    transaction: bool,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Keys")]
struct KeyArgs {
    /// Prefix of key names
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "memtier-",
        allow_hyphen_values = true
    )]
    key_prefix: String,
    /// The number of the first key
    #[arg(long, value_name = "N", default_value_t = 0)]
    key_minimum: u64,
    /// The number of the last key
    #[arg(long, value_name = "N", default_value_t = 10_000_000, value_parser = positive)]
    key_maximum: u64,
    /// The order of the keys: R random, G Gaussian, Z Zipf, S sequential, or P sequential with a part of the keys for each connection
    #[arg(long, value_name = "SETS:GETS", default_value = "R:R", value_parser = Pattern::parse_both)]
    key_pattern: (Pattern, Pattern),
    /// Standard deviation of the Gaussian key pattern, in keys [default: a sixth of the keys]
    #[arg(long, value_name = "N", value_parser = numbers::above_zero)]
    key_stddev: Option<f64>,
    /// The most frequent key of the Gaussian key pattern [default: the middle]
    #[arg(long, value_name = "N", value_parser = numbers::above_zero)]
    key_median: Option<f64>,
    /// Exponent of the Zipf key pattern
    #[arg(long, value_name = "X", default_value_t = 1.0, value_parser = numbers::above_zero)]
    key_zipf_exp: f64,
    /// Give each connection random keys of its own [default: all request the same keys]
    #[arg(long)]
    distinct_client_seed: bool,
    /// Use a different random seed in each run
    #[arg(long)]
    randomize: bool,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Values")]
struct ValueArgs {
    /// Size of values in bytes
    #[arg(short = 'd', long, visible_alias = "values", value_name = "BYTES", default_value_t = 32, value_parser = numbers::bytes)]
    data_size: u64,
    /// Use random value sizes in this range
    #[arg(long, value_name = "MIN-MAX", value_parser = numbers::range, conflicts_with_all = ["data_size", "data_size_list"])]
    data_size_range: Option<(u64, u64)>,
    /// Value sizes with their weights
    #[arg(long, value_name = "SIZE:WEIGHT,...", value_parser = numbers::sizes, conflicts_with = "data_size")]
    data_size_list: Option<Sizes>,
    /// With --data-size-range, R draws a size for each write, and S lets the sizes grow with the number of the key
    #[arg(long, value_name = "PATTERN", default_value = "R", value_parser = ["R", "S"])]
    data_size_pattern: String,
    /// Write and read at this offset, with SETRANGE and GETRANGE
    #[arg(
        long,
        value_name = "BYTES",
        default_value_t = 0,
        hide_default_value = true
    )]
    data_offset: u64,
    /// Write random bytes instead of the letter x
    #[arg(short = 'R', long)]
    random_data: bool,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Results")]
struct ResultArgs {
    /// Write the table to this file instead of stdout
    #[arg(short = 'o', long, value_name = "FILE")]
    out_file: Option<PathBuf>,
    /// Write the results to this file as JSON
    #[arg(long, value_name = "FILE")]
    json_out_file: Option<PathBuf>,
    /// Latency percentiles to show in the table
    #[arg(long, value_name = "LIST", default_value = "50,99,99.9", value_parser = numbers::percentiles)]
    print_percentiles: Percentiles,
    /// With -x, print the table of every run
    #[arg(long)]
    print_all_runs: bool,
    /// Whether the table has a row for each kind of command or for each --command
    #[arg(long, value_name = "ROWS", default_value = "command", value_parser = ["command", "line"])]
    command_stats_breakdown: String,
    /// Print only the table, and write no folder without --out
    #[arg(long, conflicts_with = "output_format")]
    quiet: bool,
    /// Print the workload before the run
    #[arg(long)]
    show_config: bool,
    /// Do not print the latency histogram
    #[arg(long)]
    hide_histogram: bool,
}

#[derive(Debug)]
struct Others;

impl Table for Others {
    #[rustfmt::skip]
    const ROWS: &'static [(&'static str, &'static str)] = &[
        ("-4 --ipv4 -6 --ipv6", "give the server's address of this kind instead of its name"),
        ("--tls-protocols", "cachebench offers TLS 1.2 and 1.3; choose one on the server, with the directive tls-protocols"),
        ("-D --debug", "--print-workload shows the commands, and MONITOR on the server shows each request"),
        ("--client-stats", "the folder of --out has timeline.csv, with the results of all connections over time"),
        ("--hdr-file-prefix", "the folder of --out has the latencies as an HdrHistogram log"),
        ("--statsd-host --statsd-port --statsd-prefix --statsd-run-label --graphite-port", "--metrics ADDRESS serves live metrics for Prometheus"),
        ("--max-reconnect-attempts --reconnect-backoff-factor", "lost connections are always opened again; `timeouts` and `client` in the workload of --print-workload change how"),
        ("--thread-conn-start-min-jitter-micros --thread-conn-start-max-jitter-micros", "remove it, because all connections are open before the measurement begins; --clients-start adds connections in steps"),
        ("--monitor-input --monitor-pattern", "`cachebench run FILE --target URL` replays a log of MONITOR with its timing"),
        ("--data-import --generate-keys --no-expiry", "write values: { file: FILE } in the workload of --print-workload, or replay a table with `cachebench run FILE.csv`"),
        ("--data-verify --verify-only", "write verify: true in the `values` of the workload of --print-workload, and start it with `cachebench run`"),
        ("--read-preference --read-server", "write read_from: replicas in the phase of --print-workload, and start it with `cachebench run`"),
        ("--command-miss-tracking --miss-rate-threshold", "misses are always counted; for a threshold, write expect: [test.hit_ratio > 90%] in the workload of --print-workload"),
    ];
}

fn target(word: &str) -> Result<String, &'static str> {
    match super::server::is_target(word) {
        true => Ok(word.to_owned()),
        false => Err(
            "this is neither an option nor a target; write a host as -s HOST, and a command in one pair of quotes",
        ),
    }
}

impl Arguments {
    fn server(&self) -> Server {
        let login = self.authenticate.as_deref();
        let (user, password) = match login.and_then(|login| login.split_once(':')) {
            Some((user, password)) => (Some(user).filter(|user| !user.is_empty()), Some(password)),
            None => (None, login),
        };
        let targets = [&self.own.target(), &self.named, &self.uri];
        Server {
            target: targets.into_iter().find_map(Clone::clone),
            host: self.server.clone(),
            port: self.port,
            socket: self.unix_socket.clone(),
            user: user.map(str::to_owned),
            password: password.map(str::to_owned),
            database: self.select_db,
            is_resp3: self.protocol == "resp3",
            memcached: match self.protocol.as_str() {
                "memcache_text" => Some("text"),
                "memcache_binary" => Some("binary"),
                "memcache_meta" => Some("meta"),
                _ => None,
            },
            is_cluster: self.cluster_mode,
            tls: self.tls.clone(),
            accepts_any_certificate: self.tls_skip_verify,
        }
    }
}

pub(in crate::command_line) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let (translation, runs) = phases::translate(arguments)?;
    let (own, results) = (&arguments.own, &arguments.results);
    if results.show_config {
        let mut logins = Logins::default();
        let resolved = own.resolve(&translation, Some(&mut logins))?;
        terminal::note(&resolved.text(&mut logins));
    }
    let has_rate_per_master = arguments.cluster_mode && arguments.load.rate_limiting.is_some();
    let Some(mut plan) = own.prepare(&translation, results.quiet)? else {
        if has_rate_per_master {
            super::warn(
                "--rate-limiting applies to each master; multiply `rate` in this workload by the number of masters",
            );
        }
        return Ok(Exit::Done);
    };
    if has_rate_per_master {
        plan.change_loads(multiply_rates_by_masters)?;
    }
    // A wrong path shall not cost a run, and a failed run shall not leave the results of an earlier one for scripts to read. The
    // files stay open, because the reader of a named pipe would stop when it is closed.
    let files = [&results.json_out_file, &results.out_file];
    let _open: Vec<File> = files
        .into_iter()
        .flatten()
        .map(|file| {
            own_files::before_overwriting(file, None)
                .and_then(|()| File::create(file))
                .with_context(|| cannot_write(file))
        })
        .collect::<Result<_, _>>()?;
    let table = |recording: &Recording| {
        let tables = output::Tables::new(recording, &runs, arguments);
        if let Some(file) = &results.json_out_file {
            write(file, &format!("{:#}", tables.json()))?;
        }
        if let Some(file) = &results.out_file {
            write(file, &tables.text())?;
        }
        for difference in tables.differences() {
            super::warn(&format!("unlike in memtier_benchmark, {difference}"));
        }
        let is_printed = results.out_file.is_none()
            && own.output.is_text()
            && (results.quiet || !own.is_search());
        Ok(is_printed.then(|| tables.text()))
    };
    let (exit, recording) = own.measure(&plan, &signals::on_signals(), results.quiet, &table)?;
    // The table has no column for errors.
    if let Some(failure) = recording.as_ref().and_then(totals::first_failure) {
        super::warn(&failure);
    }
    Ok(exit)
}

fn multiply_rates_by_masters(plan: &mut Plan) -> anyhow::Result<()> {
    let masters = match &plan.target {
        Target::Endpoint(endpoint) => detect_cluster::masters(endpoint, &plan.timeouts)?,
        _ => plan.masters(),
    };
    let masters = row_bytes::used_masters(plan, masters);
    for load in plan.phases.iter_mut().filter_map(Phase::load_mut) {
        if let Rate::Constant(rate) = &mut load.pace {
            *rate *= masters as f64;
        }
    }
    Ok(())
}

fn write(file: &Path, text: &str) -> anyhow::Result<()> {
    std::fs::write(file, format!("{text}\n")).with_context(|| cannot_write(file))?;
    own_files::after_overwriting(file);
    Ok(())
}

fn cannot_write(file: &Path) -> String {
    format!(
        "cannot write {}; name a file in a folder that you can write to",
        file.display()
    )
}
