//! `cachebench capture --with-log`: records the logs of all servers while their keys are sampled.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use super::{files, names};
use crate::command_line::terminal;
use cachebench_capture::CaptureError;
use cachebench_capture::hot_keys::{KeyReads, Place};
use cachebench_capture::monitor::{OTHER_WAYS, Prepared, Recorded, Reduction, USUAL_SHARE_MIN};
use cachebench_capture::topology::Topology;
use cachebench_files::write::Saved;
use cachebench_model::stats::format;
use cachebench_runner::StopFlag;
use cachebench_sizing::sample::capture::{Capture, LogCost};
use cachebench_support::input::BadInput;
use cachebench_traces::reduce::NameHasher;
use cachebench_traces::reduce::lines::StoredNames;

/// The logs of a capture.
#[derive(Default)]
pub(super) struct Logs {
    pub(super) files: Vec<Saved>,
    /// The real names of the keys that they use most often.
    pub(super) most_named: Vec<Place>,
    pub(super) names: Option<StoredNames>,
}

/// Records the logs while `sample` runs, into files next to `path`. A log that fails is a remark, because the sample is of use without it.
pub(super) fn beside(
    topology: &Topology,
    (path, length): (&Path, Duration),
    interrupt: &StopFlag,
    hasher: &NameHasher,
    sample: impl FnOnce() -> Result<Capture, CaptureError>,
) -> anyhow::Result<(Capture, Logs)> {
    require_other_name(path, topology.masters())?;
    let (logs, remarks) = Prepared::all(&topology.servers, length, interrupt)?;
    if let Some(write) = logs.iter().find_map(Prepared::large_write) {
        let mut capture = sample()?;
        capture.sample.remarks.push(format!(
            "The capture has no log, because {write} {OTHER_WAYS}."
        ));
        return Ok((capture, Logs::default()));
    }
    terminal::note(&format!(
        "Recording the commands of all clients with MONITOR too. {} {}",
        names::contents(hasher),
        Prepared::risks(&logs)
    ));
    let (stop, keeps_old) = (&interrupt.for_one_run(), &OnceLock::new());
    let (sample, results) = std::thread::scope(|scope| {
        let recorders = Vec::from_iter(logs.into_iter().enumerate().map(|(index, log)| {
            let path = log_path(path, index, topology.masters());
            let mut reduction = Reduction::counting_reads(hasher, log.master().unwrap_or(index));
            scope.spawn(move || {
                let saved = files::save_log(&path, |file| {
                    let recorded = log.record(length, stop, file, &mut reduction);
                    // An old sample that stays needs its old logs.
                    if *keeps_old.wait() {
                        Err(CaptureError::Nothing)
                    } else {
                        recorded
                    }
                });
                (reduction, saved)
            })
        }));
        let sample = sample().inspect_err(|_| stop.end_run());
        keeps_old.get_or_init(|| sample.is_err() && files::has_content(path));
        (
            sample,
            Vec::from_iter(recorders.into_iter().flat_map(|recorder| recorder.join())),
        )
    });
    let reducers = results.iter().map(|(reduction, _)| &reduction.lines);
    let stored = names::learn(hasher, reducers, sample.as_ref().ok());
    // A log is of use even if the sample has failed.
    let results = results.into_iter().map(|(reduction, saved)| {
        let restored =
            saved.and_then(|saved| names::restore(&stored, &saved.0.path).map(|()| saved));
        (reduction.into_reads(), restored)
    });
    let results: Vec<Logged> = results.collect();
    let mut capture = sample?;
    capture.sample.remarks.extend(remarks);
    let logs = add_logs(&mut capture, results, topology, stored);
    Ok((capture, logs))
}

/// The log of a server, with the keys that it uses.
type Logged = (KeyReads, anyhow::Result<(Saved, Recorded, LogCost)>);

/// Adds to the sample what the logs have cost, and the sizes of their hottest keys.
fn add_logs(
    capture: &mut Capture,
    results: Vec<Logged>,
    topology: &Topology,
    names: StoredNames,
) -> Logs {
    let (mut files, mut costs, mut reads) = (Vec::new(), Vec::new(), KeyReads::default());
    for (own_reads, result) in results {
        match result {
            Ok((file, recorded, cost)) => {
                capture.sample.remarks.extend(recorded.remarks);
                if !capture.lacks_sizes {
                    reads.merge(own_reads);
                }
                files.push(file);
                costs.push(cost);
            }
            Err(error) => capture.sample.remarks.push(format!(
                "The capture lacks a log: {}.",
                terminal::with_causes(&error)
            )),
        }
    }
    capture.log_cost = costs.into_iter().reduce(LogCost::with);
    if let Some((activity, cost)) = capture.activity.as_mut().zip(capture.log_cost)
        && topology.is_disturbed()
    {
        let of_sample =
            |share: f64| 1.0 - (1.0 - share) * (cost.seconds / activity.seconds).min(1.0);
        activity.slowed_to = cost
            .slowed_to
            .map(of_sample)
            .filter(|share| *share < USUAL_SHARE_MIN);
    }
    let most_named = reads.most_named();
    match reads.sizes(topology, &names) {
        Ok(keys) => capture.hot_keys = keys,
        Err(remark) => capture.sample.remarks.push(remark),
    }
    Logs {
        files,
        most_named,
        names: Some(names),
    }
}

/// The logs of replicas follow those of the `masters`.
fn log_path(sample: &Path, index: usize, masters: usize) -> PathBuf {
    sample.with_extension(match index.checked_sub(masters) {
        Some(replica) => format!("replica{}.monitor", replica + 1),
        None if masters == 1 => "monitor".to_owned(),
        None => format!("{}.monitor", index + 1),
    })
}

/// Refuses a sample file that the first log would replace.
pub(super) fn require_other_name(sample: &Path, masters: usize) -> Result<(), BadInput> {
    if log_path(sample, 0, masters) == sample {
        let why = "--out names the sample file; give it the extension .json";
        return Err(BadInput(why.to_owned()));
    }
    Ok(())
}

/// Says what the logs have cost the servers.
pub(super) fn cost(cost: &LogCost) -> String {
    let evictions = match cost.evicted_keys {
        None => "INFO does not show whether keys were evicted".to_owned(),
        Some(0) => "No key was evicted".to_owned(),
        Some(keys) => format!(
            "{} keys were evicted, compared with {} expected without the log",
            format::count(keys),
            format::count(cost.usually_evicted_keys)
        ),
    };
    let refused = cost.refused_writes.filter(|writes| *writes > 0);
    let refused = refused.map(|writes| {
        format!(
            ", and {} writes were refused for lack of memory",
            format::count(writes)
        )
    });
    let throughput = cost
        .throughput_share
        .map(|share| format!(", at {:.0}% of the throughput before it", 100.0 * share));
    format!(
        "The log ran for {}{}. {evictions}{}.",
        format::seconds(cost.seconds),
        throughput.unwrap_or_default(),
        refused.unwrap_or_default()
    )
}
