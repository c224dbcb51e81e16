//! Reads a log of commands, a trace or a workload for `cachebench plan`.

use std::cell::RefCell;
use std::collections::BTreeSet;

use super::patterns::Groups;
use cachebench_capture::names;
use cachebench_model::key_use::KeyUse;
use cachebench_model::plan::{Load, PhaseEnd, Plan, RecordedTrace, TraceFormat};
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::{LogFindings, for_each_command_use, for_each_use};
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::log::Log;
use cachebench_sizing::log::touches::TouchCollector;
use cachebench_sizing::sample::capture::Capture;
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_traces::reactions::{Reactions, Sample};
use cachebench_traces::trace::recorded::Header;

/// The patterns are found in at most so many names.
const NAMES_MAX: usize = 20_000;
/// Beside a sample, the start of a log is enough: it only has to show the reactions and the popular keys. This leaves a plan below 1 GB.
const BYTES_BESIDE_SAMPLE_MAX: usize = 700_000_000;

/// Returns the log of commands that `plan` replays, if it does nothing else, and how many of its commands.
pub(crate) fn commands(plan: &Plan) -> Option<(&RecordedTrace, u64)> {
    let [phase] = plan.phases.as_slice() else {
        return None;
    };
    let load = phase.load()?;
    let recorded = load.recorded.as_deref()?;
    (recorded.format == TraceFormat::Monitor)
        .then(|| (recorded, load.until.count().unwrap_or(u64::MAX)))
}

/// The requests of a plan, before their keys are sorted into patterns.
pub(crate) struct Source<'a> {
    plan: &'a Plan,
    traces: &'a Traces,
    server: ServerMemory,
    /// Present for a log of commands.
    reactions: Option<Reactions>,
    /// Different names of keys from the beginning.
    pub(crate) names: Vec<Vec<u8>>,
}

impl<'a> Source<'a> {
    pub(crate) fn open(
        plan: &'a Plan,
        traces: &'a Traces,
        server: ServerMemory,
        has_sample: bool,
    ) -> Result<Self, BadInput> {
        let bytes_max = if has_sample {
            BYTES_BESIDE_SAMPLE_MAX
        } else {
            usize::MAX
        };
        let reactions = match commands(plan) {
            Some((recorded, limit)) => Some(Reactions::learn_within(
                traces.open(recorded).map_err(BadInput)?,
                limit,
                bytes_max,
            )),
            None => None,
        };
        let names = match &reactions {
            Some(reactions) => reactions
                .names()
                .take(NAMES_MAX)
                .map(<[u8]>::to_vec)
                .collect(),
            None => first_names(plan, traces, server)?,
        };
        Ok(Self {
            plan,
            traces,
            server,
            reactions,
            names: names.into_iter().collect(),
        })
    }
}

fn first_names(
    plan: &Plan,
    traces: &Traces,
    server: ServerMemory,
) -> Result<BTreeSet<Vec<u8>>, BadInput> {
    let names = RefCell::new(BTreeSet::new());
    let add = |name: &[u8]| {
        let mut names = names.borrow_mut();
        if names.len() < NAMES_MAX && !names.contains(name) {
            names.insert(name.to_vec());
        }
        0
    };
    let mut beginnings = plan.clone();
    let each = (2 * NAMES_MAX / plan.phases.len().max(1)) as u64;
    for load in beginnings.loads_mut() {
        load.until = PhaseEnd::Count(load.until.count().map_or(each, |count| count.min(each)));
    }
    for_each_use(&beginnings, traces, server, &add, &mut |_| ())
        .map_err(|error| BadInput(error.to_string()))?;
    Ok(names.take())
}

/// The idle times of the sampled keys of each group.
fn idle_times(capture: &Capture, groups: &Groups) -> Vec<Vec<f64>> {
    let of_group = |name: &String| {
        let keys = capture
            .sample
            .sampled
            .iter()
            .filter(|key| key.pattern == *name);
        keys.map(|key| key.idle_s.unwrap_or(0.0)).collect()
    };
    groups.names.iter().map(of_group).collect()
}

/// Reads all of `source`. A given `hit_ratio` comes before that of the sample. Returns what the user should know about the source too.
pub(crate) fn read(
    source: Source<'_>,
    groups: &Groups,
    capture: Option<&Capture>,
    hit_ratio: Option<f64>,
    is_for_sale: bool,
) -> Result<(Log, Vec<String>), BadInput> {
    let Source {
        plan,
        traces,
        server,
        reactions,
        names,
    } = source;
    let coverage = names::slot_share(names.iter())
        .filter(|_| reactions.is_some())
        .unwrap_or(1.0);
    let group_of = |name: &[u8]| groups.of(name);
    let sample = capture.map(|capture| Sample {
        group_of: &group_of,
        idle_s: idle_times(capture, groups),
        share: capture.sample.sampled.len() as f64 / capture.sample.keys.max(1) as f64
            * capture.slot_share.unwrap_or(1.0)
            / coverage,
        hit_ratio: hit_ratio.or(capture.sample.hit_ratio),
    });
    let mut collector = TouchCollector::new(reactions.is_some());
    collector.takes_out_scan = is_for_sale;
    let mut accept = |one: KeyUse| collector.add(one);
    let mut server_kind = ServerKind::Redis;
    let mut remark = None;
    let findings = match commands(plan).zip(reactions) {
        Some(((log, limit), reactions)) => {
            let touches = reactions.touches().with_sample(sample.as_ref());
            let trace = traces.open(log).map_err(BadInput)?;
            if trace.header().is_some_and(Header::is_of_memcached) {
                server_kind = ServerKind::Memcached;
                remark = trace.remark().map(str::to_owned);
            }
            for_each_command_use(trace, limit, touches, server, &group_of, &mut accept)
        }
        None => for_each_use(plan, traces, server, &group_of, &mut accept)
            .map(|slots| LogFindings {
                slots,
                ..LogFindings::default()
            })
            .map_err(|error| error.to_string()),
    };
    let mut findings = findings.map_err(BadInput)?;
    let mut log = collector.finish(&groups.names);
    let is_timed = |load: &Load| {
        load.recorded
            .as_deref()
            .map_or(load.is_open_loop(), |trace| traces.has_times(trace))
    };
    log.has_times &= plan.loads().any(is_timed);
    log.coverage = coverage;
    log.slots = std::mem::take(&mut findings.slots);
    log.server_kind = server_kind;
    findings.remarks.extend(remark);
    if let Some(capture) = capture {
        log.add_sizes(&capture.hot_keys, &findings.checksums);
    }
    describe_patterns(&mut log, &names, groups, &mut findings);
    Ok((log, findings.remarks))
}

fn describe_patterns(
    log: &mut Log,
    names: &[Vec<u8>],
    groups: &Groups,
    findings: &mut LogFindings,
) {
    let unknown = names::Content::default();
    let kinds = names::kinds(names.iter().map(|name| {
        (
            groups.names[usize::from(groups.of(name))].as_str(),
            name.as_slice(),
            &unknown,
        )
    }));
    for pattern in &mut log.patterns {
        let kind = kinds.get(&pattern.name).cloned().unwrap_or_default();
        (pattern.name_bytes, pattern.crowded_slots) = (kind.name_bytes, kind.crowded_slots);
        pattern.contents = findings.contents.remove(&pattern.place).unwrap_or_default();
        pattern.value_type = findings
            .types
            .remove(&pattern.place)
            .unwrap_or_default()
            .to_owned();
    }
}

#[cfg(test)]
mod tests {
    use crate::loaded::{Loaded, Stated};

    /// Products are cached with one command. Search results, which nobody reads, are stored with `commands`.
    fn lfu_minus_lru(commands: &[&str]) -> f64 {
        let mut log = String::new();
        let mut cached = std::collections::HashSet::new();
        for request in 0..6000_u64 {
            let product = cachebench_traffic::rng::mix(request) % 1000;
            let mut sent = vec![format!("GET product:{product}")];
            sent.extend(
                cached
                    .insert(product)
                    .then(|| format!("SET product:{product} VALUE EX 3600")),
            );
            sent.extend(
                commands
                    .iter()
                    .filter(|_| request % 4 == 0)
                    .map(|command| command.replace("KEY", &format!("search:{request}"))),
            );
            for command in sent {
                let words = command
                    .replace("VALUE", &"x".repeat(900))
                    .replace(' ', "\" \"");
                log += &format!(
                    "{:.6} [0 127.0.0.1:1] \"{words}\"\n",
                    1.7e9 + request as f64 / 100.0
                );
            }
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, log).unwrap();
        let plan = cachebench_workload::parse(&format!(
            "phases: [ replay: {{ file: {}, format: monitor }} ]",
            file.path().display()
        ));
        let stated = Stated {
            server: None,
            sizes: None,
            rules: Default::default(),
            given: Default::default(),
        };
        let (loaded, _) =
            Loaded::read(Default::default(), &Default::default(), plan.ok(), stated).unwrap();
        let policies = ["allkeys-lfu", "allkeys-lru"].map(str::to_owned);
        let outlook = loaded
            .fit(1.0, |_, predictor| predictor.outlook(&policies, &|_| ()))
            .unwrap();
        let [lfu, lru] = [0, 1].map(|policy| {
            outlook.curves[policy]
                .hit_ratio(outlook.empty_bytes + 700e3)
                .unwrap()
                .value
        });
        lfu - lru
    }

    #[test]
    fn a_second_command_lets_unread_keys_outlast_new_products_under_lfu() {
        assert!(lfu_minus_lru(&["SET KEY VALUE EX 1800"]) > 0.03);
        assert!(lfu_minus_lru(&["HSET KEY rows VALUE", "EXPIRE KEY 1800"]) < -0.03);
    }
}
