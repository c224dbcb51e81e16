//! `cachebench capture`: samples the keys of a production server or of an RDB file, or records the commands of all clients.

mod files;
mod large_keys;
mod logs;
mod memcached;
mod names;
mod watch;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::options::password;
use super::options::shared::{Length, Out};
use super::source::{file_kind, workload_source::is_server};
use super::{exit_code::Exit, signals, terminal};
use cachebench_capture::server::{KEYS_MAX, Pace, capture_all};
use cachebench_capture::topology::Topology;
use cachebench_capture::watch::Watcher;
use cachebench_capture::{CaptureError, monitor, rdb};
use cachebench_files::write::Saved;
use cachebench_model::plan::{Address, Endpoint, Timeouts};
use cachebench_model::stats::format;
use cachebench_model::{Family, PolicyKind};
use cachebench_runner::StopFlag;
use cachebench_sizing::fit::sampled_keys::KEYS_MIN;
use cachebench_sizing::fit::today::Disagreement;
use cachebench_sizing::sample::capture::{Capture, unreached_replicas};
use cachebench_sizing::sample::key_sample::KeySample;
use cachebench_support::input::{self, BadInput};
use cachebench_support::shell;
use cachebench_support::words::monitor_risk;
use cachebench_traces::trace::decompressed;
use cachebench_workload as workload;

/// Time between two updates of the progress line in the terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// The server to sample, or an RDB file such as dump.rdb. A server is redis://[user:password@]host[:port],
    /// rediss://…[?ca=FILE] (TLS), unix:///path, host:port or memcached://host. For a cluster, give any node to capture all masters and replicas
    #[arg(value_name = "URL|FILE")]
    source: String,
    /// After the sample, follow a fixed slice of the keys to see which evicted keys come back: for a time such as 30m, or until a
    /// multiple of today's memory is observed [without a value: 2x]. `simulate` then gives observed hit ratios for more memory. This needs
    /// no MONITOR, and stores patterns, but no key names
    #[arg(long, value_name = "TIME|FACTOR", num_args = 0..=1, default_missing_value = "2x", value_parser = watch::End::parse, conflicts_with = "monitor")]
    watch: Option<watch::End>,

    #[command(flatten)]
    length: Length,
    #[command(flatten)]
    out: Out,
    /// Keys to sample per second; each key costs 5 commands [default: 100]
    #[arg(long = "keys-per-second", value_name = "KEYS", value_parser = keys_per_second)]
    rate: Option<u32>,
    /// Instead of sampling keys, record the commands of all clients with MONITOR, as a trace for `cachebench simulate` and
    /// `plan`. The log ends early if it slows the clients down or takes too much memory
    #[arg(long, group = "log", conflicts_with = "rate")]
    monitor: bool,
    /// Sample keys and also log the commands of every server with MONITOR, which gives the most accurate plan. MONITOR adds load:
    /// logging stops early if it slows clients down or uses too much memory. The logs are saved next to --out
    #[arg(long, group = "log")]
    with_log: bool,
    /// Log the real names of keys and fields, without hashing their IDs
    #[arg(long, requires = "log")]
    keep_names: bool,
    #[command(flatten)]
    password: password::PasswordArgs,
}

impl Arguments {
    fn length(&self) -> Duration {
        let seconds = self
            .watch
            .map_or(60, |watch| (watch.longest().as_secs() / 5).clamp(10, 60));
        self.length.unwrap_or(Duration::from_secs(seconds))
    }

    /// The given options that have no effect on an RDB file.
    fn options_for_server(&self) -> impl Iterator<Item = &'static str> {
        #[rustfmt::skip]
        let Self { length, rate, monitor, with_log: _, keep_names: _, watch: _, password, source: _, out: _ } = self;
        let all = [
            monitor.then_some("--monitor"),
            length.map(|_| "--for"),
            rate.map(|_| "--keys-per-second"),
            password.given(),
        ];
        all.into_iter().flatten()
    }
}

/// Parses `--keys-per-second`, which is a count such as `1k` or a rate such as `1k/s`.
fn keys_per_second(text: &str) -> Result<u32, String> {
    match cachebench_workload::count(text.strip_suffix("/s").unwrap_or(text))? {
        count @ 1..=10_000 => Ok(count as u32),
        _ => Err("write a number from 1 to 10000".to_owned()),
    }
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    if !is_server(&arguments.source) {
        let why = "is for a running server; give its address, as in redis://HOST, or leave the option out";
        if let Some(option) = arguments
            .watch
            .map(|_| "--watch")
            .or(arguments.with_log.then_some("--with-log"))
        {
            return Err(BadInput(format!("{option} {why}")).into());
        }
        for option in arguments.options_for_server() {
            terminal::ignored(option, &format!("it {why}"));
        }
        return convert(arguments, Path::new(&arguments.source));
    }
    let mut endpoint = workload::endpoint(&arguments.source).map_err(BadInput)?;
    arguments.password.apply(&mut endpoint);
    // Without a client name, cachebench does not send CLIENT SETNAME, the only command that would change something on the
    // server.
    endpoint.client_name.clear();
    let is_memcached = endpoint.deployment.wire.is_memcached();
    if !is_memcached {
        password::fill_endpoint(&mut endpoint, &Timeouts::default())?;
    }
    let interrupt = signals::on_signals();
    if is_memcached {
        sample_memcached(arguments, &endpoint, &interrupt)?;
    } else if arguments.monitor {
        record(arguments, &endpoint, &interrupt)?;
    } else {
        sample(arguments, &endpoint, &interrupt)?;
    }
    Ok(if interrupt.is_stopped() {
        Exit::Interrupted
    } else {
        Exit::Done
    })
}

/// Samples the keys of an RDB file. Unlike the RDB file, the sample contains no names and values of keys.
fn convert(arguments: &Arguments, dump: &Path) -> anyhow::Result<Exit> {
    file_kind::check(dump)?;
    let dump_name = dump.display();
    let file = input::open(dump).map_err(|error| {
        BadInput(format!(
            "cannot read {dump_name}: {error}; give the path of an RDB file, or the address of a server, as in redis://{dump_name}"
        ))
    })?;
    let sample = decompressed(file).map_err(rdb::RdbError::from);
    let sample = sample
        .and_then(|(_, file)| rdb::capture(file))
        .with_context(|| dump_name.to_string())?;
    let name = dump.file_stem().unwrap_or_default().to_string_lossy();
    let path = out(arguments, &name, "json");
    let saved = files::save_sample(&path, &sample)?;
    terminal::result(&summary(&sample, &saved.path, &[]))?;
    check_places([saved])?;
    Ok(Exit::Done)
}

fn sample(arguments: &Arguments, endpoint: &Endpoint, interrupt: &StopFlag) -> anyhow::Result<()> {
    let path = out(arguments, &host(endpoint), "json");
    let watcher = arguments
        .watch
        .map(|end| Watcher::prepare(endpoint, end.longest(), interrupt))
        .transpose()?
        .zip(arguments.watch);
    if let Some((watcher, end)) = &watcher {
        watch::announce(watcher, *end);
    }
    let (mut capture, mut logs) = take_sample(arguments, endpoint, &path, interrupt)?;
    if let Some((watcher, end)) = watcher.filter(|_| !interrupt.is_stopped()) {
        let remarks = capture.sample.remarks.len();
        watch::run(watcher, end, &mut capture, &path, interrupt);
        // Predictions need the sample too, which a restart may have cut short.
        if (capture.activity.is_none() || capture.sample.sampled.len() < KEYS_MIN)
            && arguments.length().as_secs() * u64::from(arguments.rate.unwrap_or(100))
                > KEYS_MIN as u64
            && !interrupt.is_stopped()
            && let Ok((mut again, its_logs)) = take_sample(arguments, endpoint, &path, interrupt)
        {
            again.watch = capture.watch;
            again
                .sample
                .remarks
                .extend(capture.sample.remarks.drain(remarks..));
            (capture, logs) = (again, its_logs);
        }
    }
    let saved = files::save_sample(&path, &capture)?;
    let is_log_slowed = capture.log_cost.and_then(|cost| cost.slowdown()).is_some();
    let text = match capture
        .activity
        .as_ref()
        .and_then(|activity| activity.slowed_to)
    {
        Some(share) => format!(
            "{}\nNo plan can be made from it: {}",
            contents(&capture.sample, &saved.path),
            Disagreement::SlowedDown { share }
        ),
        None if is_log_slowed => summary(&capture, &saved.path, &[]),
        None => summary(&capture, &saved.path, &logs),
    };
    terminal::result(&text)?;
    check_places([saved].into_iter().chain(logs))
}

fn sample_memcached(
    arguments: &Arguments,
    endpoint: &Endpoint,
    interrupt: &StopFlag,
) -> anyhow::Result<()> {
    if let Some(option) = arguments
        .watch
        .map(|_| "--watch")
        .or(arguments.monitor.then_some("--monitor"))
    {
        return Err(BadInput(format!(
            "{option} does not work on memcached; log its requests with --with-log"
        ))
        .into());
    }
    if arguments.rate.is_some() {
        terminal::ignored(
            "--keys-per-second",
            "memcached lists its keys at its own pace",
        );
    }
    let path = out(arguments, &host(endpoint), "json");
    let hasher = names::hasher(arguments.keep_names)?;
    let (capture, logs) = memcached::sample(
        endpoint,
        (&path, arguments.length()),
        arguments.with_log.then_some(&hasher),
        interrupt,
    )?;
    let capture = fit_to_replace(capture, &path)?;
    let saved = files::save_sample(&path, &capture)?;
    anyhow::ensure!(
        capture.sample.keys == 0 || !capture.sample.sampled.is_empty(),
        "{endpoint} counts {} keys but has listed none, so {} has only its counters; check that the keys have not all expired or been \
         flushed, and that memcached runs without -X and `-o no_lru_crawler`",
        format::count(capture.sample.keys),
        saved.path.display()
    );
    terminal::result(&summary(&capture, &saved.path, &logs))?;
    check_places([saved])
}

fn take_sample(
    arguments: &Arguments,
    endpoint: &Endpoint,
    path: &Path,
    interrupt: &StopFlag,
) -> anyhow::Result<(Capture, Vec<Saved>)> {
    let pace = Pace::new(arguments.length(), arguments.rate.unwrap_or(100));
    terminal::note(&format!(
        "Sampling {} keys per second of {endpoint} for {}, with {} read-only commands per second. Ctrl-C ends this early.",
        pace.keys_per_s(),
        format::seconds(arguments.length().as_secs_f64()),
        pace.commands_per_s(),
    ));

    let keys = u64::from(pace.keys_per_s()) * (arguments.length().as_secs() + 1);
    let reserved = files::reserve(path, keys.min(KEYS_MAX))?;
    let topology = Topology::of(endpoint)?;
    let early_warning = unreached_replicas(&topology.unreached);
    topology
        .nearly_full
        .iter()
        .for_each(|server| warn_of_full(server));
    terminal::warnings(&early_warning);
    let began = Instant::now();
    let mut shown = began;
    let mut show = |keys| {
        if terminal::is_interactive() && shown.elapsed() >= PROGRESS_INTERVAL {
            shown = Instant::now();
            let left_s = arguments.length().saturating_sub(began.elapsed()).as_secs();
            terminal::show(&[format!(
                "{} keys, {left_s} s left",
                format::count(keys as u64)
            )]);
        }
    };
    let mut sample = || {
        fit_to_replace(
            capture_all((endpoint, &topology), pace, interrupt, &mut show)?,
            path,
        )
    };
    let length = arguments.length();
    let hasher = names::hasher(arguments.keep_names)?;
    let (mut capture, logs) = match arguments.with_log {
        true => logs::beside(&topology, (path, length), interrupt, &hasher, sample)?,
        false => (sample()?, logs::Logs::default()),
    };
    large_keys::find(
        &mut capture,
        (endpoint, &topology),
        &logs,
        length,
        interrupt,
    );
    let unreached = unreached_replicas(&capture.unreached_replicas)
        .filter(|text| Some(text) != early_warning.as_ref());
    terminal::warnings(unreached.iter().chain(capture.sample.all_remarks()));
    capture
        .log_cost
        .iter()
        .for_each(|cost| terminal::note(&logs::cost(cost)));
    drop(reserved);
    capture.logs = Some(logs.files.iter().filter_map(files::identify_log).collect());
    Ok((capture, logs.files))
}

fn warn_of_full(server: &str) {
    terminal::warning(&format!(
        "{server} is almost full and cannot evict. It keeps about 200 KiB of latency statistics for the sampling commands, which can \
         make it refuse writes. Raise its `maxmemory`, or free that memory with CONFIG RESETSTAT, \
         which also resets the counters that your monitoring reads."
    ));
}

/// Fails if a file had to be saved elsewhere, because a script would go on with the path that it has given.
fn check_places(files: impl IntoIterator<Item = Saved>) -> anyhow::Result<()> {
    let error = files.into_iter().find_map(|file| file.instead);
    error.map_or(Ok(()), |error| Err(error.into()))
}

/// Returns an error if `capture` is too small for a plan, and would replace an existing file.
fn fit_to_replace(capture: Capture, path: &Path) -> Result<Capture, CaptureError> {
    let (sampled, kept) = (capture.sample.sampled.len(), path.to_owned());
    match sampled < KEYS_MIN && files::has_content(path) {
        true => Err(CaptureError::TooFewKeys {
            sampled,
            needed: KEYS_MIN,
            kept,
        }),
        false => Ok(capture),
    }
}

fn contents(sample: &KeySample, path: &Path) -> String {
    let mut text = format!(
        "{}: a sample of {} keys; all {} keys together need {}",
        path.display(),
        format::count(sample.sampled.len() as u64),
        format::count(sample.keys),
        format::bytes(sample.dataset_bytes as f64),
    );
    if let Some(reads_per_s) = sample.reads_per_s {
        text.push_str(&format!("; {} reads/s", format::short(reads_per_s)));
    }
    if let Some(hit_ratio) = sample.hit_ratio {
        text.push_str(&format!(", hit ratio {}", format::percent(hit_ratio)));
    }
    text
}

/// Returns the contents of the sample, and the next step.
fn summary(capture: &Capture, path: &Path, logs: &[Saved]) -> String {
    let sample = &capture.sample;
    let mut text = contents(sample, path);
    if let Some((watch, observed)) = capture.watch.as_ref().zip(watch::observed(capture)) {
        text.push_str(&format!(
            "\nWatched for {}: {observed}",
            format::long_seconds(watch.seconds().round())
        ));
    }
    if sample.sampled.is_empty() {
        text.push_str(
            "\nThe sample has no keys to base a plan on; capture a server with its usual data",
        );
        return text;
    }
    let logs: Vec<_> = logs.iter().map(|log| shell::path(&log.path)).collect();
    let files = format!("{} {}", shell::path(path), logs.join(" "));
    let files = files.trim_end();
    text.push_str(&format!(
        "\nTo see what fills the cache: cachebench report {files}"
    ));
    if !logs.is_empty() || capture.watch.is_some() {
        return format!(
            "{text}\nTo compare sizes and policies: cachebench simulate {files}\n\
             To see how much cache more traffic needs: cachebench plan {files} --traffic 2x"
        );
    }
    let has_idle_times = sample.sampled.iter().any(|key| key.idle_s.is_some());
    if !has_idle_times || PolicyKind::of(&sample.maxmemory_policy).family == Family::Lrm {
        text.push_str(&format!(
            "\nThe server does not report when keys were last read. For a reliable plan, record the commands of all clients too: \
             cachebench capture redis://HOST --with-log --out {}\n{}. Where it is blocked, give `cachebench plan` the dump.rdb \
             of a backup or a trace of `cachebench record` too",
            shell::path(path), monitor_risk!()
        ));
        return text;
    }
    // The hit ratio is missing if no client has read from the server. The ages of its keys then say nothing about the usual traffic.
    if sample.maxmemory_bytes.is_some() && sample.hit_ratio.is_none() {
        return text
            + "\nTo plan for more traffic, capture again at a busy time, or use the figures of your dashboard: \
               cachebench plan --rate 10k/s --hit-ratio 93% --used-memory 8gb --traffic 2x";
    }
    text.push_str(&format!(
        "\nTo see how much cache more traffic needs: cachebench plan {} --traffic 2x",
        shell::path(path)
    ));
    if sample.maxmemory_bytes.is_none() && sample.hit_ratio.is_some() {
        text.push_str(" --maxmemory 8gb\nReplace 8gb with the memory limit of your service.");
    } else if sample.maxmemory_bytes.is_none() {
        text.push_str(" --rate 10k/s --hit-ratio 93% --maxmemory 8gb\nReplace these figures with the values that INFO shows today.");
    }
    text
}

fn record(arguments: &Arguments, endpoint: &Endpoint, interrupt: &StopFlag) -> anyhow::Result<()> {
    let (path, length) = (
        out(arguments, &host(endpoint), "monitor"),
        arguments.length(),
    );
    let hasher = names::hasher(arguments.keep_names)?;
    let mut reduction = monitor::Reduction::new(&hasher);
    let (saved, recorded, cost) = files::save_log(&path, |file| {
        terminal::note(&format!(
            "Recording the commands of all clients of {endpoint} for {} with MONITOR. {} Ctrl-C ends this early.",
            format::seconds(length.as_secs_f64()),
            names::contents(&hasher),
        ));
        monitor::record(
            endpoint,
            length,
            interrupt,
            file,
            &mut reduction,
            terminal::note,
        )
    })?;
    names::restore(
        &names::learn(&hasher, [&reduction.lines], None),
        &saved.path,
    )?;
    terminal::warnings(&recorded.remarks);
    terminal::note(&logs::cost(&cost));
    let path = &saved.path;
    terminal::result(&format!(
        "{}: {} commands, {}\nTo compare cache sizes with this trace: cachebench simulate {}",
        path.display(),
        format::count(recorded.commands),
        format::bytes(recorded.bytes as f64),
        shell::path(path),
    ))?;
    check_places([saved])
}

fn host(endpoint: &Endpoint) -> String {
    match endpoint.address.clone() {
        Address::Tcp { host, .. } => host.replace(':', "_"),
        Address::Unix(_) => "local".to_owned(),
    }
}

/// Returns the path of the result: `--out`, or a name with the source and the time.
fn out(arguments: &Arguments, source: &str, extension: &str) -> PathBuf {
    let time = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    let default = || PathBuf::from(format!("capture-{source}-{time}.{extension}"));
    arguments.out.clone().unwrap_or_else(default)
}
