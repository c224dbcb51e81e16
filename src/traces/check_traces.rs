//! Checks the traces of a plan before anything is started. It also computes their checksums, which show later whether
//! two recordings used the same trace.

use cachebench_model::plan::Experiment;
use std::io::{self, Read as _};
use std::ops::ControlFlow;

use xxhash_rust::xxh3::Xxh3;

use super::traces;
use crate::Traces;
use crate::key_pattern::matching::Pattern;
use crate::key_uses::{KeyUse, key_uses};
use crate::trace;
use cachebench_model::limits;
use cachebench_model::plan::outside_files::{HOW_TO_SHOW, WHY_HIDDEN};
use cachebench_model::plan::{Action, Load, Plan, RecordedTrace, Speed, TraceContent, covers};
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_support::words;
use cachebench_workload::default_sizes;

/// Maximum number of requests that are read from each trace for the check.
const LOOKED_AT: u64 = 1 << 16;
/// Time without requests in a replay above which the user is told about it, in hours.
const WAIT_MAX_HOURS: f64 = 0.2;
/// Number of reads from which the user is told that no key is requested twice.
const UNREPEATED_MIN: u64 = 1000;
/// Maximum number of bytes of a trace that its checksum covers. Computing it takes a third of a second.
const HASHED: u64 = 1 << 30;

/// The result of checking all traces that a plan replays.
#[derive(Debug, Clone, Default)]
pub struct Look {
    /// Notes for the user about how the traces are read, for example which columns of a table are used.
    pub remarks: Vec<String>,
    /// Those of `remarks` which say that a trace is incomplete.
    gaps: Vec<String>,
    /// Size and checksum of each trace, in the order of the phases that replay them.
    contents: Vec<TraceContent>,
    /// Whether a trace has no replies, and so lacks the sizes of values that are only read.
    lacks_replies: bool,
}

/// Opens every trace of `experiment` and reads its first requests.
///
/// # Errors
///
/// A message about the first trace that cannot be replayed.
pub fn look(experiment: &Experiment, traces: &Traces) -> Result<Look, String> {
    let plan = experiment.first();
    let sizes = experiment.plans().find_map(default_sizes);
    let mut look = Look::default();
    for phase in &plan.phases {
        let Action::Load(load) = &phase.action else {
            continue;
        };
        let Some(recorded) = load.recorded.as_deref() else {
            continue;
        };
        let shown = |error| shown_error(error, plan, recorded);
        let trace = traces.open(recorded).map_err(shown)?;
        look.lacks_replies |= !trace.is_recorded();
        // The remark quotes the headings of a table.
        if !plan.hides_trace(recorded) {
            look.remarks.extend(trace.remark().map(str::to_owned));
        }
        look.remarks
            .extend(read(trace, recorded, load, &mut look.gaps).map_err(shown)?);
        let reactions = traces.reactions(load).map_err(shown)?;
        look.remarks.extend(reactions.warnings(load));
        look.remarks
            .extend(sizes.clone().filter(|_| reactions.lacks_sizes(load)));

        let content = content(recorded);
        look.contents.push(content.map_err(|error| {
            let file = recorded.name();
            format!(
                "cannot read the trace {file}: {error}; check that the file still exists and is readable"
            )
        })?);
    }
    for load in experiment.by_load() {
        check_patterns(load.first(), traces)?;
    }
    Ok(look)
}

/// Refuses a pattern that matches no key of the traces of `plan`, unless it names keys that the workload generates.
fn check_patterns(plan: &Plan, traces: &Traces) -> Result<(), String> {
    let replays = || plan.loads().filter_map(|load| load.recorded.as_deref());
    let mut unmatched: Vec<_> = replays()
        .flat_map(|trace| &trace.ttls)
        .filter(|new| new.pattern != "*" && !generates_keys_like(plan, &new.pattern))
        .map(|new| (&new.pattern, Pattern::new(&new.pattern)))
        .collect();
    for recorded in replays() {
        if unmatched.is_empty() {
            break;
        }
        // The replay reports a damaged trace.
        let _ = traces.open(recorded)?.for_each_replayed(|request| {
            key_uses(request, &mut |used| {
                if let trace::Key::Name(name) = used.key {
                    unmatched.retain(|(_, pattern)| !pattern.matches(name));
                }
            });
            if unmatched.is_empty() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });
    }
    match unmatched.first() {
        Some((pattern, _)) => Err(format!(
            "no key of the trace matches `{pattern}`, so it cannot get another TTL; write a pattern such as `page:*`, as `cachebench \
             report` shows them"
        )),
        None => Ok(()),
    }
}

/// Whether a phase draws keys that have this `pattern`, or whose key space has it as its name.
fn generates_keys_like(plan: &Plan, pattern: &str) -> bool {
    let mut templates = plan.keys.templates();
    let is_known = plan.keys.spaces.iter().any(|space| space.name == pattern)
        || templates.any(|template| covers(pattern, &template.pattern()));
    is_known && plan.loads().any(|load| load.recorded.is_none())
}

/// An error in a trace quotes its line.
pub(crate) fn shown_error(error: String, plan: &Plan, trace: &RecordedTrace) -> String {
    if !plan.hides_trace(trace) {
        return error;
    }
    format!(
        "{} cannot be replayed. The reason is not shown, because the file {WHY_HIDDEN}; {HOW_TO_SHOW}",
        trace.name()
    )
}

impl Look {
    /// The remarks with their kinds, so that no gate passes an incomplete trace.
    pub fn warnings(&self) -> Vec<Warning> {
        let warning = |text: &String| match self.gaps.contains(text) {
            true => Warning::new(Kind::TraceGaps, text.clone()),
            false => text.clone().into(),
        };
        self.remarks.iter().map(warning).collect()
    }

    /// Adds the size and checksum of each trace to the plans.
    pub fn add_to(&self, experiment: &mut Experiment) {
        for plan in experiment.plans_mut() {
            plan.has_traces_with_replies |= !self.lacks_replies && !self.contents.is_empty();
            for (trace, content) in plan.traces_mut().zip(&self.contents) {
                trace.content = Some(content.clone());
            }
        }
    }
}

/// Reads the first requests of the trace that `load` replays. Returns notes for the user, for example if the trace may have been
/// read differently than intended.
fn read(
    mut trace: trace::Trace,
    recorded: &RecordedTrace,
    load: &Load,
    gaps: &mut Vec<String>,
) -> Result<Vec<String>, String> {
    let (mut requests, mut largest) = (0, 0);
    let (mut latest_ns, mut longest_wait) = (0, (0, 0));
    let (mut keys, mut reads) = (foldhash::HashSet::default(), 0);
    while requests < load.until.count().unwrap_or(u64::MAX).min(LOOKED_AT)
        && let Some(request) = trace.next().map_err(|error| error.to_string())?
    {
        longest_wait = longest_wait.max((request.at_ns.saturating_sub(latest_ns), requests));
        latest_ns = request.at_ns;
        requests += 1;
        if let trace::Action::Access(access) = request.action {
            largest = largest.max(access.size.unwrap_or(0));
            keys.insert(KeyUse::of(access).id);
            reads += u64::from(access.kind == trace::Kind::Get);
        }
    }
    let file = recorded.name();
    if requests == 0 {
        return Err(format!(
            "{file} contains no requests; check that `file` names the right trace, and that `format` fits it"
        ));
    }
    let in_flight = u64::from(load.clients) * u64::from(load.pipeline);
    let bytes = in_flight.saturating_mul(u64::from(largest));
    if bytes > limits::BYTES_IN_FLIGHT {
        return Err(format!(
            "{file} has values of up to {largest} bytes, so {} clients with {} requests in flight each could need {} of memory; \
             the limit is {}: lower `pipeline` or `clients`",
            load.clients,
            load.pipeline,
            words::bytes(bytes),
            words::bytes(limits::BYTES_IN_FLIGHT)
        ));
    }
    let unrepeated = (reads >= UNREPEATED_MIN && keys.len() as u64 == requests).then(|| {
        format!(
            "{file}: no key occurs twice in the first {requests} requests, so none of them can be a hit in an empty cache; check that \
             the keys are not whole lines of a log, or numbers of rows. `columns` in a workload names the column of the keys"
        )
    });
    gaps.extend(trace.gaps());
    Ok(trace
        .gaps()
        .into_iter()
        .chain(unrepeated)
        .chain(wait(recorded, longest_wait))
        .collect())
}

/// Returns a note for the user if the replay sends nothing for a long time. `longest_ns` is the longest recorded time without requests,
/// which follows after `requests` requests.
fn wait(recorded: &RecordedTrace, (longest_ns, requests): (u64, u64)) -> Option<String> {
    let Speed::Times(speed) = recorded.speed else {
        return None;
    };
    let hours = longest_ns as f64 / 3.6e12 / speed;
    (hours > WAIT_MAX_HOURS).then(|| {
        format!(
            "{}: after request {requests}, nothing was recorded for a long time, and the replay sends nothing for {hours:.1} hours; check \
             the times of the trace, or replay it with a higher `speed`",
            recorded.name()
        )
    })
}

fn content(recorded: &RecordedTrace) -> io::Result<TraceContent> {
    let (mut hash, mut buffer, mut bytes) = (Xxh3::new(), vec![0; 1 << 18], 0);
    for path in &recorded.files {
        bytes += traces::size(path)?;
        let mut file = traces::bytes(path).map_err(io::Error::other)?.take(HASHED);
        while let read @ 1.. = file.read(&mut buffer)? {
            hash.update(buffer.get(..read).unwrap_or_default());
        }
    }
    Ok(TraceContent {
        bytes,
        xxh128: format!("{:032x}", hash.digest128()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload::{Changes, load};

    #[test]
    fn a_long_wait_is_told_before_the_replay() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("t.csv");
        std::fs::write(&file, "time,key\n0,a\n1,b\n7201,c\n").unwrap();
        let remarks = |speed: &str| {
            let yaml = format!(
                "phases: [ replay: {{ file: '{}', format: csv, columns: {{ time: time, key: key }}, speed: {speed} }} ]",
                file.display()
            );
            let plan = load("w.yaml", &yaml, &Changes::default()).unwrap();
            look(&plan, &Traces::default()).unwrap().remarks
        };
        assert!(
            remarks("1x")[0].contains("after request 2") && remarks("1x")[0].contains("2.0 hours")
        );
        assert!(remarks("100x").is_empty() && remarks("as_fast_as_possible").is_empty());
    }
}
