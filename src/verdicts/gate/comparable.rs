//! Decides whether two recordings are comparable, and which of their variants match.

use cachebench_model::limits::USERS;
use cachebench_model::plan::Experiment;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::{changes, in_words, same_templates};
use cachebench_model::plan::{Action, Client, Phase, Plan, Target};
use cachebench_model::recording::records::Recording;
use cachebench_support::lists::distinct;
use cachebench_workload::permission::prefix_of;
use cachebench_workload::{describe, permission};

/// A respect in which two recordings can differ, such as the seed or the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Aspect {
    /// The workload, such as its phases, keys or values.
    Workload,
    /// The seed of the workload's random choices.
    Seed,
    /// The machine that ran the load generator.
    Machine,
    /// The client library with which the requests were sent.
    Client,
    /// The server: its program, its version, its address or its clock.
    Server,
    /// The server's configuration.
    Configuration,
    /// The version of cachebench.
    Tool,
}

impl Aspect {
    /// Whether two recordings that differ in this respect cannot be compared.
    #[must_use]
    pub fn makes_incomparable(self) -> bool {
        matches!(self, Self::Workload | Self::Seed | Self::Machine)
    }

    /// Returns the name of this respect for the command line and for reports, such as `seed`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Workload => "workload",
            Self::Seed => "seed",
            Self::Machine => "machine",
            Self::Client => "client",
            Self::Server => "server",
            Self::Configuration => "configuration",
            Self::Tool => "cachebench",
        }
    }
}

/// A difference between two recordings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Difference {
    /// The respect in which the recordings differ.
    pub aspect: Aspect,
    /// What differs, for example `phases`, `processor` or `maxmemory-samples`.
    pub what: String,
    /// The differing value in the first recording, such as `5` for `maxmemory-samples`.
    pub first: String,
    /// The differing value in the other recording, such as `10` for `maxmemory-samples`.
    pub other: String,
    /// Whether the user has changed it, unlike what a release calibrates, assumes or notes down.
    #[serde(skip)]
    pub is_chosen: bool,
}

pub(super) fn difference(aspect: Aspect, what: &str, values: [impl ToString; 2]) -> Difference {
    let [first, other] = values.map(|value| value.to_string());
    Difference {
        aspect,
        what: what.to_owned(),
        first,
        other,
        is_chosen: matches!(aspect, Aspect::Workload | Aspect::Seed | Aspect::Client),
    }
}

/// Returns the differences that forbid comparing the results of two workloads. Those that a gate [judges](changes) are none.
pub fn plan_obstacles(first: &Experiment, other: &Experiment) -> Vec<Difference> {
    let mut found = changes::others(first, other);
    found.retain(|one| one.aspect.makes_incomparable());
    found
}

/// Like [`plan_obstacles`], for two runs. Only a comparison of speed also needs the same machine and number of load generators, because
/// the runners of a CI system differ from job to job.
pub fn obstacles(first: &Recording, other: &Recording, compares_speed: bool) -> Vec<Difference> {
    let mut found = plan_obstacles(&first.experiment, &other.experiment);
    if compares_speed {
        found.extend(of_machines(first, other));
    }
    found
}

/// Collects what `differences` finds between the plans of matching variants.
pub(super) fn of_each_plan(
    first: &Experiment,
    other: &Experiment,
    differences: impl Fn(&Plan, &Plan) -> Vec<Difference>,
) -> Vec<Difference> {
    let pairs = matching_labels(&labels(first), &labels(other));
    if pairs.is_empty() {
        return differences(first.first(), other.first());
    }
    let found = pairs
        .into_iter()
        .flat_map(|(a, b)| differences(first.plan(a), other.plan(b)));
    distinct(found)
}

/// The label of a variant, and the one that later releases give it. Only those of early baselines differ.
#[derive(Clone, Copy)]
struct Label<'a> {
    own: &'a str,
    later: &'a str,
}

impl<'a> Label<'a> {
    fn new(own: &'a str, experiment: &'a Experiment) -> Self {
        let later = experiment.later_labels.get(own).map_or(own, String::as_str);
        Self { own, later }
    }
}

fn labels(experiment: &Experiment) -> Vec<Label<'_>> {
    let variants = experiment.variants.iter();
    variants
        .map(|variant| Label::new(&variant.label, experiment))
        .collect()
}

/// The labels of the variants that have results.
fn measured_labels(recording: &Recording) -> Vec<Label<'_>> {
    let variants = recording.variants.iter();
    variants
        .map(|variant| Label::new(&variant.label, &recording.experiment))
        .collect()
}

/// The differences in the machine, and in the number of runs whose load `cachebench merge` has added up.
pub(super) fn of_machines(first: &Recording, other: &Recording) -> Vec<Difference> {
    let [before, now] = [first, other].map(|run| {
        let machine = &run.machine;
        [
            (
                Aspect::Workload,
                "number of runs",
                run.merged.len().max(1).to_string(),
            ),
            (Aspect::Machine, "system", machine.system.clone()),
            (Aspect::Machine, "processor", machine.processor.clone()),
            (Aspect::Machine, "cores", machine.cores.to_string()),
            (
                Aspect::Machine,
                "memory",
                format!("{} bytes", machine.memory_bytes),
            ),
        ]
    });
    differing(before, now)
}

/// Compares two lists of the same facts.
pub(super) fn differing<const N: usize>(
    before: [(Aspect, &str, String); N],
    now: [(Aspect, &str, String); N],
) -> Vec<Difference> {
    let pairs = before
        .into_iter()
        .zip(now)
        .filter(|(before, now)| before.2 != now.2);
    pairs
        .map(|((aspect, what, before), (.., now))| difference(aspect, what, [before, now]))
        .collect()
}

/// Returns the differences between two plans in workload, seed and client library.
#[must_use]
pub fn plan_differences(first: &Experiment, other: &Experiment) -> Vec<Difference> {
    of_each_plan(first, other, of_plans)
}

/// Copies the settings from `other` that no workload states, so that they do not count as a difference. These are the lengths of
/// automatic warm-ups, and the default number of requests that an application with a `rate` has at the same time.
fn with_unstated_of(other: &Plan, mut plan: Plan) -> Plan {
    /// That default in baselines with a `BEHAVIOUR` below 16.
    const STORED_USERS: u32 = 1000;
    for (own, other) in plan.phases.iter_mut().zip(&other.phases) {
        let is_automatic = own.lasts_until_steady || other.lasts_until_steady;
        let Some((own, other)) = own.load_mut().zip(other.load()) else {
            continue;
        };
        if is_automatic {
            own.until = other.until;
        }
        if let (STORED_USERS, USERS) | (USERS, STORED_USERS) = (own.clients, other.clients) {
            own.clients = other.clients;
        }
    }
    plan
}

pub(super) fn of_plans(first: &Plan, other: &Plan) -> Vec<Difference> {
    let mut found = workload(&with_unstated_of(other, first.clone()), other);
    if first.seed != other.seed {
        found.push(difference(Aspect::Seed, "seed", [first.seed, other.seed]));
    }
    if first.client != other.client {
        found.push(client_difference(&first.client, &other.client));
    }
    found
}

/// Returns the names of two clients, or the settings in which they differ if they have the same name.
fn client_difference(first: &Client, other: &Client) -> Difference {
    let values = if first.name() == other.name() {
        let settings = [first, other].map(|one| serde_json::to_value(one).ok());
        in_words::of_fields(settings.each_ref().map(Option::as_ref))
    } else {
        [first, other].map(|one| one.name().to_owned())
    };
    difference(Aspect::Client, "client", values)
}

/// Whether both plans use the same database of the same external server.
#[must_use]
pub fn is_same_endpoint(first: &Plan, other: &Plan) -> bool {
    match (&first.target, &other.target) {
        (Target::Endpoint(a), Target::Endpoint(b)) => {
            (a.listed(), a.database) == (b.listed(), b.database)
        }
        _ => false,
    }
}

fn workload(first: &Plan, other: &Plan) -> Vec<Difference> {
    let (one, two) = (parts(first, other), parts(other, first));
    let names = one
        .keys()
        .chain(two.keys().filter(|name| !one.contains_key(*name)));
    let differing = names.filter(|name| one.get(*name) != two.get(*name));
    differing
        .map(|name| {
            let described =
                in_words::of_lines([first, other].map(|plan| describe::setting(plan, name)));
            let values =
                described.unwrap_or_else(|| in_words::of_fields([one.get(name), two.get(name)]));
            difference(Aspect::Workload, name, values)
        })
        .collect()
}

/// Prepares the traces of `plan` for a comparison with `beside`. Key prefixes are ignored. If both plans contain
/// checksums of their traces, the paths of the files are ignored too.
fn with_traces_as_in(mut plan: Plan, beside: &Plan) -> Plan {
    let others = beside.phases.iter().map(|phase| match &phase.action {
        Action::Load(load) => load.recorded.as_deref()?.content.as_ref(),
        Action::Pause(_) => None,
    });
    for (phase, other) in plan.phases.iter_mut().zip(others) {
        if let Action::Load(load) = &mut phase.action
            && let Some(recorded) = load.recorded.as_deref_mut()
        {
            recorded.prefix.clear();
            recorded.format = recorded.format.comparable();
            if other.is_some() && recorded.content.is_some() {
                recorded.files.clear();
            } else {
                recorded.content = None;
            }
        }
    }
    plan
}

/// Returns the fields of a plan that define the workload. If one of the plans uses an endpoint, the key names are left
/// out, because they have a prefix there.
fn parts(of: &Plan, beside: &Plan) -> serde_json::Map<String, Value> {
    let mut plan = with_traces_as_in(of.clone(), beside);
    let is_endpoint = |one: &Plan| one.target.is_external() && !one.reads_existing_keys();
    if is_endpoint(beside) && !is_endpoint(of) {
        let loads = plan.phases.iter_mut().filter_map(Phase::load_mut);
        (loads.flat_map(|load| &mut load.operations))
            .for_each(|one| permission::add_prefix(&prefix_of(beside), one));
    }
    // A workload cannot name its channels, so they differ only in the prefix.
    let loads = plan.phases.iter_mut().filter_map(Phase::load_mut);
    (loads.filter_map(|load| load.fan_out.as_mut()))
        .for_each(|one| one.channels.name.before.clear());
    same_templates::renew_elements(&mut plan, beside);
    same_templates::hide_as_in(&mut plan, beside);
    let mut parts = plan.workload();
    if let (true, Some(Value::Object(keys))) = (
        is_endpoint(of) || is_endpoint(beside),
        parts.get_mut("keys"),
    ) {
        keys.remove("name");
        let spaces = keys.get_mut("spaces").and_then(Value::as_array_mut);
        for space in spaces
            .into_iter()
            .flatten()
            .filter_map(Value::as_object_mut)
        {
            space.remove("spelt");
        }
    }
    parts
}

/// Returns pairs of indices: a variant of the first recording, and the matching variant of the other recording.
#[must_use]
pub fn matching_variants(first: &Recording, other: &Recording) -> Vec<(usize, usize)> {
    matching_labels(&measured_labels(first), &measured_labels(other))
}

/// Returns the labels of variants that exist in `baseline` but not in `experiment`.
#[must_use]
pub fn missing_variants(baseline: &Experiment, experiment: &Experiment) -> Vec<String> {
    let before = labels(baseline);
    let now = labels(experiment);
    let matched = matching_labels(&before, &now);
    let mut missing = Vec::new();
    for (index, label) in before.iter().enumerate() {
        let is_matched = matched.iter().any(|(first, _)| *first == index);
        if !is_matched && now.iter().all(|other| other.own != label.later) {
            missing.push(label.own.to_owned());
        }
    }
    missing
}

/// Returns pairs of indices of matching variants, given the labels of all variants in two recordings. Variants match if
/// they have the same label, or if each recording has only one. Of several with the same later label, the last one has it.
fn matching_labels(first: &[Label<'_>], other: &[Label<'_>]) -> Vec<(usize, usize)> {
    if let ([_], [_]) = (first, other) {
        return vec![(0, 0)];
    }
    let mut pairs = Vec::new();
    for (index, label) in first.iter().enumerate() {
        let mut partner = other.iter().position(|one| one.own == label.own);
        if partner.is_none()
            && first[index + 1..]
                .iter()
                .all(|one| one.later != label.later)
        {
            partner = other.iter().rposition(|one| one.later == label.later);
        }
        pairs.extend(partner.map(|partner| (index, partner)));
    }
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::settings::differences;
    use cachebench_model::plan::TraceContent;
    use cachebench_model::recording::fixture::{lru_flood, zipf_read};
    use cachebench_model::recording::records::MergedRecord;

    fn aspects(a: &Recording, b: &Recording) -> Vec<(Aspect, String)> {
        differences(a, b)
            .into_iter()
            .map(|one| (one.aspect, one.what))
            .collect()
    }

    #[test]
    fn a_variant_of_an_early_baseline_matches_by_its_later_label() {
        let label = |own, later| Label { own, later };
        let old = [
            label("lru / 2048 bytes", "lru / 2 KiB"),
            label("ttl 1m / 125 keys", "ttl 1m"),
            label("ttl 1m / 250 keys", "ttl 1m"),
        ];
        let new = ["ttl 5m", "ttl 1m", "lru / 2 KiB"].map(|own| label(own, own));
        assert_eq!(matching_labels(&old, &new), [(0, 2), (2, 1)]);
        assert_eq!(matching_labels(&new, &old), [(1, 2), (2, 0)]);
        assert_eq!(matching_labels(&old, &old), [(0, 0), (1, 1), (2, 2)]);
    }

    #[test]
    fn a_recording_has_no_difference_to_itself() {
        assert!(differences(&lru_flood(), &lru_flood()).is_empty());
    }

    #[test]
    fn every_difference_is_classified() {
        let (a, mut b) = (lru_flood(), lru_flood());
        for own in b.experiment.plans_mut() {
            own.seed = 7;
        }
        b.machine.cores = 64;
        b.server.version = "0.2.0".to_owned();
        b.server
            .configuration
            .insert("hz".to_owned(), "100".to_owned());
        for own in b.experiment.plans_mut() {
            own.capacity = cachebench_model::plan::Capacity::Keys(7000);
        }
        for own in b.experiment.plans_mut() {
            own.question = "Another wording?".to_owned();
        }
        let expected = [
            (Aspect::Configuration, "hz"),
            (Aspect::Workload, "capacity"),
            (Aspect::Seed, "seed"),
            (Aspect::Server, "server"),
            (Aspect::Machine, "cores"),
        ];
        assert_eq!(
            aspects(&a, &b),
            expected.map(|(aspect, what)| (aspect, what.to_owned()))
        );
        let capacity = differences(&a, &b).remove(1);
        assert_eq!(
            (capacity.first.as_str(), capacity.other.as_str()),
            ("6000 keys", "7000 keys")
        );
    }

    #[test]
    fn a_sum_of_two_runs_is_not_comparable_with_one() {
        let (one, mut sum) = (lru_flood(), lru_flood());
        let run = |started_at: &str| MergedRecord {
            started_at: started_at.to_owned(),
            command: Vec::new(),
            parts: Vec::new(),
        };
        sum.merged = vec![run("1"), run("2")];
        let runs = (Aspect::Workload, "number of runs".to_owned());
        assert_eq!(aspects(&one, &sum), [runs]);
        assert!(aspects(&sum, &sum).is_empty());
    }

    #[test]
    fn another_client_library_is_comparable() {
        let run = |client: &str| {
            let yaml = format!(
                "target: embedded-cluster\nclient: {client}\nkeys: {{ count: 9 }}\nphases: [ save ]"
            );
            let mut recording = lru_flood();
            recording.experiment = cachebench_workload::parse(&yaml).unwrap();
            recording
        };
        let found = differences(&run("ioredis-6"), &run("redis-py-8.2"));
        let [client] = found.as_slice() else {
            panic!("{found:?}")
        };
        assert!(client.aspect == Aspect::Client && !client.aspect.makes_incomparable());
        assert_eq!(
            (client.first.as_str(), client.other.as_str()),
            ("ioredis-6", "redis-py-8.2")
        );
    }

    #[test]
    fn a_key_prefix_does_not_make_workloads_different() {
        let (a, mut b) = (lru_flood(), lru_flood());
        for own in b.experiment.plans_mut() {
            own.keys.name.before = "cachebench:lru_flood:key-".to_owned();
        }
        assert_eq!(aspects(&a, &b), [(Aspect::Workload, "keys".to_owned())]);
        for own in b.experiment.plans_mut() {
            own.target = Target::Endpoint(cachebench_model::plan::Endpoint::at(
                cachebench_model::plan::Address::Unix("/run/redis.sock".into()),
            ));
        }
        assert!(aspects(&a, &b).is_empty());
    }

    /// Creates a recording of a replay of the trace `file`. `hash` is the checksum of the trace, if the recording
    /// contains one.
    fn replay(file: &str, hash: Option<&str>) -> Recording {
        let yaml = format!("phases: [ replay: {{ file: {file}, format: ids }} ]");
        let mut recording = lru_flood();
        recording.experiment = cachebench_workload::parse(&yaml).unwrap();
        let Action::Load(load) = &mut recording.experiment.variants[0].plan.phases[0].action else {
            panic!("a replay")
        };
        load.recorded.as_mut().unwrap().content = hash.map(|hash| TraceContent {
            bytes: 5,
            xxh128: hash.to_owned(),
        });
        recording
    }

    #[test]
    fn traces_are_identified_by_their_contents() {
        let phases = [(Aspect::Workload, "trace of replay".to_owned())];
        let first = replay("a.csv", Some("17"));
        assert!(aspects(&first, &replay("traces/b.csv", Some("17"))).is_empty());
        assert_eq!(aspects(&first, &replay("a.csv", Some("18"))), phases);
        // Recordings of earlier versions of cachebench contain no checksum of the trace.
        assert!(aspects(&first, &replay("a.csv", None)).is_empty());
        assert_eq!(aspects(&first, &replay("b.csv", None)), phases);
    }

    #[test]
    fn variants_match_by_label_and_a_single_one_matches_a_single_one() {
        let (a, mut b) = (lru_flood(), lru_flood());
        b.variants.remove(1);
        assert_eq!(
            matching_variants(&a, &b),
            [(0, 0), (2, 1), (3, 2), (4, 3), (5, 4)]
        );
        let (a, mut b) = (zipf_read(), zipf_read());
        b.variants[0].label = "allkeys-lfu".to_owned();
        assert_eq!(matching_variants(&a, &b), [(0, 0)]);
    }
}
