//! `cachebench capture`: samples the keys of a production server or of an RDB file, or records the commands of all clients.

use std::fs::{File, Permissions};
use std::io::{BufWriter, ErrorKind};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::workload_source::is_server;
use super::{Exit, password, signals, terminal};
use crate::load::runner::StopFlag;
use crate::model::plan::{Address, Endpoint, Timeouts};
use crate::model::stats::format;
use crate::prediction::capture::server::{Pace, capture_all};
use crate::prediction::capture::{CaptureError, monitor, rdb, slowdown};
use crate::prediction::sizing::capture::Capture;
use crate::prediction::sizing::key_sample::KeySample;
use crate::prediction::sizing::sampled_keys::KEYS_MIN;
use crate::prediction::sizing::today::Disagreement;
use crate::requests::trace::decompressed;
use crate::requests::workload;
use crate::requests::workload::objectives;
use crate::stored::write::write_file;
use crate::support::input::BadInput;

/// Time between two updates of the progress line in the terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// The server: redis://[user:password@]host[:port], rediss://…[?ca=FILE] (TLS), unix:///path or host:port. For a cluster, give any node; all
    /// masters are then sampled. Or the path of an RDB file, such as dump.rdb
    #[arg(value_name = "URL|FILE")]
    source: String,
    /// How long the capture takes [default: 60s]
    #[arg(long = "for", value_name = "TIME", value_parser = objectives::length)]
    length: Option<Duration>,
    /// File for the result [default: capture-HOST-TIME.json]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Number of keys that are sampled per second. Each of them takes 5 commands [default: 100]
    #[arg(long, value_name = "KEYS", value_parser = keys_per_second)]
    rate: Option<u32>,
    /// Instead of sampling keys, record the commands of all clients with MONITOR, as a trace for `cachebench simulate` and
    /// `plan`. This can halve the throughput of the server, and the file contains names and values of keys
    #[arg(long, conflicts_with = "rate")]
    monitor: bool,
    /// Besides sampling keys, record the commands of all masters with MONITOR, into files next to that of --out. This gives the best
    /// plan, but can halve the throughput of the servers, and the logs contain names and values of keys
    #[arg(long, conflicts_with = "monitor")]
    with_log: bool,
    #[command(flatten)]
    password: password::PasswordArgs,
}

impl Arguments {
    fn length(&self) -> Duration {
        self.length.unwrap_or(Duration::from_secs(60))
    }

    /// The first of the given options that has no effect on an RDB file.
    fn option_for_server(&self) -> Option<&'static str> {
        #[rustfmt::skip]
        let Self { length, rate, monitor, with_log, password, source: _, out: _ } = self;
        let all = [
            with_log.then_some("--with-log"),
            monitor.then_some("--monitor"),
            length.map(|_| "--for"),
            rate.map(|_| "--rate"),
            password.given(),
        ];
        all.into_iter().flatten().next()
    }
}

/// Parses `--rate`, which is a count such as `1k` or a rate such as `1k/s`.
fn keys_per_second(text: &str) -> Result<u32, String> {
    match crate::requests::workload::count(text.strip_suffix("/s").unwrap_or(text))? {
        count @ 1..=10_000 => Ok(count as u32),
        _ => Err("write a number from 1 to 10000".to_owned()),
    }
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    if !is_server(&arguments.source) {
        if let Some(option) = arguments.option_for_server() {
            let message = format!(
                "{option} is for a running server; give its address, as in redis://HOST, or leave the option out"
            );
            return Err(BadInput(message).into());
        }
        return convert(arguments, Path::new(&arguments.source));
    }
    let mut endpoint = workload::endpoint(&arguments.source).map_err(BadInput)?;
    arguments.password.apply(&mut endpoint);
    // Without a client name, cachebench does not send CLIENT SETNAME, the only command that would change something on the
    // server.
    endpoint.client_name.clear();
    password::fill_endpoint(&mut endpoint, &Timeouts::default())?;
    let interrupt = signals::on_signals();
    if arguments.monitor {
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
    let dump_name = dump.display();
    let file = File::open(dump).map_err(|error| {
        BadInput(format!(
            "cannot read {dump_name}: {error}; give the path of an RDB file, or the address of a server, as in redis://{dump_name}"
        ))
    })?;
    let sample = decompressed(file).map_err(rdb::RdbError::from);
    let sample = sample
        .and_then(|(_, file)| rdb::capture(file))
        .and_then(|capture| rdb::check_accesses(&capture.sample).map(|()| capture))
        .with_context(|| dump_name.to_string())?;
    let name = dump.file_stem().unwrap_or_default().to_string_lossy();
    let path = out(arguments, &name, "json");
    save(&path, |file| Ok(serde_json::to_writer(file, &sample)?))?;
    terminal::result(&summary(&sample.sample, &path, &[]))?;
    Ok(Exit::Done)
}

fn sample(arguments: &Arguments, endpoint: &Endpoint, interrupt: &StopFlag) -> anyhow::Result<()> {
    let pace = Pace::new(arguments.length(), arguments.rate.unwrap_or(100));
    terminal::note(&format!(
        "Sampling {} keys per second of {endpoint} for {}, with {} commands per second that only read. Ctrl-C ends this early.",
        pace.keys_per_s(),
        format::seconds(arguments.length().as_secs_f64()),
        pace.commands_per_s(),
    ));
    let path = out(arguments, &host(endpoint), "json");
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
    let mut logs = Vec::new();
    let sample = save(&path, |file| {
        let mut sample = || capture_all(endpoint, pace, interrupt, &mut show);
        let sample = match arguments.with_log {
            true => with_logs(
                (arguments.length(), pace),
                endpoint,
                (&path, &mut logs),
                interrupt,
                sample,
            )?,
            false => sample()?,
        };
        let sampled = sample.sample.sampled.len();
        if sampled < KEYS_MIN && has_content(&path) {
            return Err(CaptureError::TooFewKeys {
                sampled,
                needed: KEYS_MIN,
                kept: path.clone(),
            }
            .into());
        }
        serde_json::to_writer(file, &sample)?;
        Ok(sample)
    })?;
    let remarks = sample.sample.remarks.iter();
    remarks.for_each(|remark| terminal::warning(remark));
    let text = match sample.activity.and_then(|one| one.slowed_to) {
        Some(share) => format!(
            "{}\nNo plan can be made from it: {}",
            contents(&sample.sample, &path),
            Disagreement::SlowedDown { share }
        ),
        None => summary(&sample.sample, &path, &logs),
    };
    terminal::result(&text)?;
    Ok(())
}

/// Records the commands of all masters while `sample` runs, into files next to `path`, which are added to `logs`. A log that fails
/// is a warning, because the sample is of use without it.
fn with_logs(
    (length, pace): (Duration, Pace),
    endpoint: &Endpoint,
    (path, logs): (&Path, &mut Vec<PathBuf>),
    interrupt: &StopFlag,
    sample: impl FnOnce() -> Result<Capture, CaptureError>,
) -> anyhow::Result<Capture> {
    let masters = monitor::masters(endpoint)?;
    terminal::note(
        "Recording the commands of all clients with MONITOR too. This can halve the throughput of a server, and the logs will contain \
         names and values of keys.",
    );
    let paths = (1..=masters.len()).map(|number| match masters.len() {
        1 => path.with_extension("monitor"),
        _ => path.with_extension(format!("{number}.monitor")),
    });
    let paths: Vec<PathBuf> = paths.collect();
    if paths.iter().any(|log| log == path) {
        return Err(BadInput(
            "--out is the file of the sample; give it the extension .json".to_owned(),
        )
        .into());
    }
    let failed = StopFlag::new();
    let watch = slowdown::Watch::start(&masters, length, interrupt);
    let (sample, recorded) = std::thread::scope(|scope| {
        let recorders = masters.iter().zip(&paths).map(|(master, path)| {
            let failed = &failed;
            let record = move |file: &mut BufWriter<File>| {
                Ok(monitor::record_node(
                    master,
                    length,
                    failed,
                    file,
                    Default::default(),
                )?)
            };
            scope.spawn(move || save(path, record))
        });
        let recorders: Vec<_> = recorders.collect();
        let mut sample = sample();
        if let Some(activity) = sample.as_mut().ok().and_then(|one| one.activity.as_mut()) {
            activity.slowed_to = watch.slowed_to(pace.commands_per_s());
        }
        if sample.is_err() || interrupt.is_stopped() {
            failed.pull();
        }
        let recorded: Vec<_> = recorders.into_iter().map(|one| one.join()).collect();
        (sample, recorded)
    });
    for (recorded, path) in recorded.into_iter().flatten().zip(paths) {
        match recorded {
            Ok(recorded) => {
                recorded
                    .remarks
                    .iter()
                    .for_each(|remark| terminal::warning(remark));
                logs.push(path);
            }
            Err(error) => {
                terminal::warning(&format!("{} was not written: {error:#}", path.display()))
            }
        }
    }
    Ok(sample?)
}

/// Whether there is a file at `path` that a capture would replace.
fn has_content(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.len() > 0)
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
fn summary(sample: &KeySample, path: &Path, logs: &[PathBuf]) -> String {
    let mut text = contents(sample, path);
    if sample.sampled.is_empty() {
        text.push_str("\nThe sample has no keys from which the size of a cache could be planned; capture a server with its usual data");
        return text;
    }
    if !logs.is_empty() {
        let logs: Vec<_> = logs.iter().map(|log| log.to_string_lossy()).collect();
        let files = format!("{} {}", path.display(), logs.join(" "));
        return format!(
            "{text}\nTo see how much cache more traffic needs: cachebench plan {files} --traffic 2x"
        );
    }
    let has_idle_times = sample.sampled.iter().any(|key| key.idle_s.is_some());
    if !has_idle_times || sample.maxmemory_policy.ends_with("-lrm") {
        text.push_str(&format!(
            "\nThe server does not tell when keys were last read. To plan the size of the cache, record the commands of all \
             clients too: cachebench capture redis://HOST --with-log --out {}",
            path.display()
        ));
        return text;
    }
    text.push_str(&format!(
        "\nTo see how much cache more traffic needs: cachebench plan {} --traffic 2x",
        path.display()
    ));
    if sample.maxmemory_bytes.is_none() {
        text.push_str(" --rate 10k/s --hit-ratio 93% --maxmemory 8gb (write the values that INFO shows today)");
    } else if sample.hit_ratio.is_none() {
        // The hit ratio is missing if no client has read from the server, which says nothing about the usual traffic.
        text.push_str(" --rate 10k/s --hit-ratio 93% (write the values of your usual traffic)");
    }
    text
}

fn record(arguments: &Arguments, endpoint: &Endpoint, interrupt: &StopFlag) -> anyhow::Result<()> {
    terminal::note(&format!(
        "Recording the commands of all clients of {endpoint} for {} with MONITOR. This can halve the throughput of the server, and \
         the file will contain names and values of keys. Ctrl-C ends this early.",
        format::seconds(arguments.length().as_secs_f64()),
    ));
    let path = out(arguments, &host(endpoint), "monitor");
    let recorded = save(&path, |file| {
        Ok(monitor::record(
            endpoint,
            arguments.length(),
            interrupt,
            file,
        )?)
    })?;
    recorded
        .remarks
        .iter()
        .for_each(|remark| terminal::warning(remark));
    terminal::result(&format!(
        "{}: {} commands, {}\nTo compare cache sizes with this trace: cachebench simulate {}",
        path.display(),
        format::count(recorded.commands),
        format::bytes(recorded.bytes as f64),
        path.display(),
    ))?;
    Ok(())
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

/// Writes the result of `capture` to the file at `path`. An existing file is replaced only after the capture has succeeded, but a
/// temporary file is created before, so that a wrong path is found at once.
fn save<T>(
    path: &Path,
    capture: impl FnOnce(&mut BufWriter<File>) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let mut captured = None;
    let written = write_file(path, |file| {
        // Only the user can read the file, because it describes a production server. The permissions of a device stay as they are.
        if file.get_ref().metadata()?.is_file() {
            let only_user = Permissions::from_mode(0o600);
            file.get_ref().set_permissions(only_user)?;
        }
        let result = captured.insert(capture(file));
        result
            .as_ref()
            .map_or(Err(ErrorKind::Other.into()), |_| Ok(()))
    });
    let captured = captured.transpose()?;
    written?;
    captured.ok_or_else(|| CaptureError::Nothing.into())
}
