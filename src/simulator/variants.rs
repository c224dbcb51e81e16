//! Chooses the caches to simulate: those that a workload describes, or combinations of policies and sizes.

use std::str::FromStr;

use eviction::PolicyParameters;

use super::accesses::count_sampled_keys;
use super::error::SimulateError;
use super::key_forms::KeyForms;
use super::key_sampling::KeySampling;
use super::lifetimes::Cycle;
use super::memcached;
use super::plan_steps::PlanSteps;
use super::reading::has_log;
use super::setting::{CacheSetting, CacheSize, Policy, UNLIMITED_BYTES};
use super::to_recording::directives;
use cachebench_model::plan::experiment::SEPARATOR;
use cachebench_model::plan::{
    Capacity, ComparedValue, Dimension, Directive, Experiment, MEMORY_LIKE, Plan, Variant,
};
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_traces::Traces;
use cachebench_workload as workload;
use cachebench_workload::eviction::asks_for_memory;
use cachebench_workload::{POLICY, nominal_rate};

/// The sizes of caches if neither the user nor the workload gives any, in percent of the number of keys.
const PERCENTAGES: [u64; 7] = [1, 2, 5, 10, 20, 50, 100];

/// Returns the caches to simulate, and makes them the variants of `experiment`, which has one load. They are those that the workload describes, in which
/// `policies` and `sizes` replace the policies and the sizes. If neither the user nor the workload gives a size, the sizes are
/// shares of the number of keys, unless the workload has expectations or events, or asks how much memory it needs. `share` is the share of the
/// keys that are simulated.
///
/// # Errors
///
/// When a variant has a policy or a memory limit that cannot be simulated, or a trace whose keys must be counted cannot be read.
pub fn choose(
    experiment: &mut Experiment,
    traces: &Traces,
    server: Option<ServerMemory>,
    policies: &[Policy],
    sizes: &[CacheSize],
    share: f64,
) -> Result<Vec<CacheSetting>, SimulateError> {
    let plan = experiment.first();
    let mut written = of_workload(experiment, server)?;
    let is_limited = written.iter().any(|one| one.size != CacheSize::Unlimited);
    let mut sizes = sizes.to_vec();
    if sizes.is_empty() && !is_limited {
        if asks_for_memory(plan) && server.is_some() && !policies.contains(&Policy::Belady) {
            for (setting, plan) in written.iter_mut().zip(experiment.plans()) {
                setting.size = size(Capacity::Bytes(UNLIMITED_BYTES), server_of(plan, server));
            }
            if !policies.is_empty() {
                sizes.push(size(Capacity::Bytes(UNLIMITED_BYTES), server));
            }
        } else if plan.expect.is_empty() && plan.stop_if.is_empty() && plan.events.is_empty() {
            sizes = sizes_of(count_keys(plan, traces, share)?);
        }
    }
    if policies.is_empty() && sizes.is_empty() {
        return Ok(written);
    }
    let chosen = combine(experiment, server, policies, &sizes)?;
    let (settings, mut variants): (Vec<_>, Vec<_>) = chosen.into_iter().unzip();
    move_expectations(experiment, &mut variants);
    relabel(&settings, &mut variants);
    experiment.variants = variants;
    Ok(settings)
}

/// Whether `experiment` compares loads, such as TTLs, and no directives. Sizes that nobody has asked for would hide the answer.
pub fn compares_without_sizes(experiment: &Experiment) -> bool {
    experiment.compares_loads()
        && experiment.variants.len() > 1
        && !asks_for_memory(experiment.first())
        && experiment.compared_directives().next().is_none()
}

/// Gives `plan` the rate that a run with a cache of this `size` assumes.
pub(super) fn assume_rate(plan: &mut Plan, size: CacheSize) {
    if !plan.has_given_rate() && plan.nominal_rate.is_some() {
        plan.nominal_rate = Some(nominal_rate::for_cache(plan, capacity(size.reported())));
    }
}

/// Returns all combinations of `sizes`, the variants of `experiment` and `policies`, each with its variant. An empty list stands for
/// the values in the workload.
fn combine(
    experiment: &Experiment,
    server: Option<ServerMemory>,
    policies: &[Policy],
    sizes: &[CacheSize],
) -> Result<Vec<(CacheSetting, Variant)>, SimulateError> {
    let is_replaced = |directive: &Directive| match directive.name.as_str() {
        POLICY => !policies.is_empty(),
        "maxmemory" | "memory-limit" => !sizes.is_empty(),
        _ => false,
    };
    // As in a workload, a size implies a policy that evicts. memcached has only one.
    let implied = if experiment.first().is_on_memcached() {
        Policy::LRU
    } else {
        Policy::named(workload::USUAL_POLICY).map_err(SimulateError::Directive)?
    };
    let mut chosen: Vec<(CacheSetting, Variant)> = Vec::new();
    for size in or_none(sizes) {
        for mut kept in experiment.variants.iter().cloned() {
            kept.directives.retain(|directive| !is_replaced(directive));
            kept.plan
                .directives
                .retain(|directive| !is_replaced(directive));
            let written = of_plan(&kept.plan, server)?;
            let own = kept
                .plan
                .directive(POLICY)
                .map_or(implied, |_| written.policy);
            let size =
                size.map(|size| self::size(capacity(size), server_of(&kept.plan, size.server())));
            if let Some(size) = size {
                assume_rate(&mut kept.plan, size);
            }
            for policy in or_none(policies) {
                let policy = policy.unwrap_or(own);
                let setting = CacheSetting {
                    policy,
                    size: size.unwrap_or(written.size),
                    parameters: policy.directives(parameters(&kept.plan)),
                };
                let mut variant = kept.clone();
                for new in directives(setting) {
                    if kept.directives.iter().all(|own| own.name != new.name) {
                        variant.set_directive(&new);
                    }
                }
                let is_known = |(other, known): &(CacheSetting, Variant)| {
                    *other == setting && differences(known) == differences(&variant)
                };
                if !chosen.iter().any(is_known) {
                    chosen.push((setting, variant));
                }
            }
        }
    }
    Ok(chosen)
}

/// Returns each of `values`, or `None` once if there are none.
fn or_none<T: Copy>(values: &[T]) -> Vec<Option<T>> {
    match values {
        [] => vec![None],
        values => values.iter().copied().map(Some).collect(),
    }
}

/// Lets each expectation of `written` apply to those of the new `variants` that have all settings of a variant that it names.
fn move_expectations(written: &Experiment, variants: &mut [Variant]) {
    for index in 0..written.first().expect.len() {
        let named = written.expected_in(index);
        let applies = |new: &Variant| {
            let own = differences(new);
            let mut settings = named.iter().map(|old| differences(&written.variants[*old]));
            named.len() == written.variants.len()
                || settings.any(|settings| settings.iter().all(|setting| own.contains(setting)))
        };
        if !named.is_empty() && !variants.iter().any(applies) {
            let text = "expectations for variants that --policy or --capacity have replaced were not checked; leave these options out";
            variants[0].plan.warnings.push(text.to_owned());
        }
        for variant in &mut *variants {
            variant.plan.expect[index].is_for_other_variants = !applies(variant);
        }
    }
}

/// Returns a cache for each variant, with the policy, the memory limit and the parameters that its directives set.
///
/// # Errors
///
/// When a variant has a policy or a memory limit that cannot be simulated.
pub fn of_workload(
    experiment: &Experiment,
    server: Option<ServerMemory>,
) -> Result<Vec<CacheSetting>, SimulateError> {
    experiment
        .plans()
        .map(|plan| of_plan(plan, server))
        .collect()
}

/// Returns the policy and size with which `recording` simulated each of these variants, which all send the same requests.
/// Gives their plans the rate that this release assumes for them. Where no real server's memory was counted, that of `current` is.
///
/// # Errors
///
/// When a variant has a policy that this release does not know.
pub fn of_recording(
    experiment: &mut Experiment,
    recording: &Recording,
    current: &Recording,
) -> Result<Vec<CacheSetting>, SimulateError> {
    let server_in = |recording: &Recording| {
        let names = recording.server.configuration.get("server")?;
        names.split(", ").find_map(ServerMemory::named)
    };
    let plan = experiment.first();
    let server = match server_in(recording) {
        _ if plan.is_on_memcached() => None,
        // Earlier releases counted in these ways by default.
        None | Some(ServerMemory::Embedded) => server_in(current),
        named => named,
    };
    let limits = experiment.variants.iter().map(|variant| {
        let record = recording
            .variants
            .iter()
            .find(|record| record.label == variant.label);
        match record.and_then(|record| record.repetitions.first()) {
            Some(Repetition {
                capacity_keys: Some(keys),
                ..
            }) => Capacity::Keys(*keys),
            Some(Repetition {
                maxmemory_bytes: bytes @ 1..,
                ..
            }) => Capacity::Bytes(*bytes),
            _ => Capacity::AsConfigured,
        }
    });
    let mut limits: Vec<Capacity> = limits.collect();
    if server.is_some()
        && asks_for_memory(plan)
        && limits.iter().all(|limit| *limit == Capacity::AsConfigured)
    {
        limits.fill(Capacity::Bytes(UNLIMITED_BYTES));
    }
    let mut settings = of_workload(experiment, server)?;
    for ((setting, plan), limit) in settings.iter_mut().zip(experiment.plans_mut()).zip(limits) {
        setting.size = size(limit, server_of(plan, server));
        assume_rate(plan, setting.size);
    }
    Ok(settings)
}

/// Returns the cache that `plan` describes.
pub fn of_plan(plan: &Plan, server: Option<ServerMemory>) -> Result<CacheSetting, SimulateError> {
    let capacity = workload::eviction::total_limit(plan).map_err(SimulateError::Directive)?;
    let policy =
        Policy::named(workload::eviction::policy(plan)).map_err(SimulateError::Directive)?;
    Ok(CacheSetting {
        policy,
        size: size(capacity, server_of(plan, server)),
        parameters: policy.directives(parameters(plan)),
    })
}

/// The directives that tune the eviction policy of a variant.
pub fn parameters(plan: &Plan) -> PolicyParameters {
    let directive = |name: &str| plan.directive(name);
    PolicyParameters {
        samples: number(directive("maxmemory-samples"), 5),
        lfu_log_factor: number(directive("lfu-log-factor"), 10),
        lfu_decay_time_min: number(directive("lfu-decay-time"), 1),
        lru_clock_resolution_ms: number(directive("lru-clock-resolution"), 1000),
    }
}

/// Returns the server whose memory counts in a variant: that of its directive `memory-like`, or else `server`.
pub fn server_of(plan: &Plan, server: Option<ServerMemory>) -> Option<ServerMemory> {
    let like = plan.directive(MEMORY_LIKE);
    like.and_then(ServerMemory::named).or(server)
}

/// Returns the expire cycle of a variant's cache, if it stands for a server. `share` is the share of one server's keys that it holds.
pub(super) fn expire_cycle(plan: &Plan, setting: CacheSetting, share: f64) -> Option<Cycle> {
    let directive = |name: &str| plan.directive(name);
    let is_server = setting.policy.is_of_redis() || setting.size.server().is_some();
    // Without a limit, the memory of expired keys is missed by no other key.
    (is_server && !memcached::is_memcached(plan, setting) && setting.size != CacheSize::Unlimited)
        .then(|| Cycle {
            period_ms: 1000 / number(directive("hz"), 1000 / Cycle::USUAL.period_ms).clamp(1, 500),
            effort: number(directive("active-expire-effort"), Cycle::USUAL.effort),
            per_period: share,
        })
}

fn number<T: FromStr>(value: Option<&str>, default: T) -> T {
    value
        .and_then(|value| value.parse().ok())
        .unwrap_or(default)
}

/// Returns the size of a cache with this capacity. `server` is the server whose memory per key counts.
#[must_use]
pub fn size(capacity: Capacity, server: Option<ServerMemory>) -> CacheSize {
    match capacity {
        Capacity::AsConfigured => CacheSize::Unlimited,
        Capacity::Keys(keys) => CacheSize::Keys(keys),
        Capacity::Bytes(bytes) => CacheSize::Bytes { bytes, server },
    }
}

pub(super) fn capacity(size: CacheSize) -> Capacity {
    match size {
        CacheSize::Unlimited => Capacity::AsConfigured,
        CacheSize::Keys(keys) => Capacity::Keys(keys),
        CacheSize::Bytes { bytes, .. } => Capacity::Bytes(bytes),
    }
}

/// Returns the number of different keys that `plan` requests, estimated from a `share` of the keys in its traces. This reads the
/// traces once.
pub(super) fn count_keys(plan: &Plan, traces: &Traces, share: f64) -> Result<u64, SimulateError> {
    if has_log(plan) || KeyForms::of(plan).are_random() {
        let sampled = PlanSteps::after_all(plan, traces, KeySampling::new(share))?.sampled_keys();
        return Ok((sampled as f64 / share).round() as u64);
    }
    let generated = match plan.loads().all(|load| load.recorded.is_some()) {
        true => 0,
        false => KeyForms::of(plan).keys,
    };
    let sampled = count_sampled_keys(plan, traces, KeySampling::new(share))? - generated;
    Ok(generated + (sampled as f64 / share).round() as u64)
}

fn sizes_of(keys: u64) -> Vec<CacheSize> {
    let sizes = PERCENTAGES.map(|percent| CacheSize::Keys((keys * percent / 100).max(1)));
    let mut sizes = sizes.to_vec();
    sizes.dedup();
    sizes
}

fn rounded(size: CacheSize) -> String {
    match size {
        CacheSize::Bytes { bytes, .. } => format::bytes(bytes as f64),
        CacheSize::Keys(_) | CacheSize::Unlimited => size.to_string(),
    }
}

/// The compared directives of a variant and its compared numbers of nodes, each as its name and its value.
fn differences(variant: &Variant) -> Vec<String> {
    let nodes = variant.values.iter();
    let nodes = nodes.filter(|value| ["masters", "replicas"].contains(&value.name.as_str()));
    let directives = variant.directives.iter();
    let directives = directives.map(|directive| format!("{} {}", directive.name, directive.value));
    nodes
        .map(|value| value.label.clone())
        .chain(directives)
        .collect()
}

/// Labels the variants by their load and by what differs between their caches. That becomes one dimension.
fn relabel(settings: &[CacheSetting], variants: &mut [Variant]) {
    let all = || settings.iter().zip(&*variants);
    // A size that only follows from the number of masters says nothing new.
    let has_sizes = all().any(|(setting, variant)| {
        all().any(|(other, alike)| {
            alike.plan.masters() == variant.plan.masters()
                && capacity(other.size) != capacity(setting.size)
        })
    });
    let caches: Vec<_> = all()
        .map(|(setting, variant)| (*setting, differences(variant)))
        .collect();
    let has_policies = caches
        .iter()
        .any(|(other, _)| other.policy != caches[0].0.policy);
    let is_telling = |part: &String| {
        let name = part.split(' ').next().unwrap_or_default();
        ![POLICY, "maxmemory"].contains(&name)
            && caches.iter().any(|(_, others)| !others.contains(part))
    };
    for (setting, variant) in settings.iter().zip(variants) {
        let mut parts = differences(variant);
        parts.retain(is_telling);
        if has_policies || !has_sizes && parts.is_empty() {
            parts.insert(0, setting.policy.text());
        }
        if has_sizes {
            let is_ambiguous = caches.iter().any(|(other, _)| {
                capacity(other.size) != capacity(setting.size)
                    && rounded(other.size) == rounded(setting.size)
            });
            parts.push(if is_ambiguous {
                setting.size.to_string()
            } else {
                rounded(setting.size)
            });
        }
        variant
            .values
            .retain(|value| Dimension::is_of_the_load(&value.name));
        variant.values.push(ComparedValue {
            name: if has_sizes { "maxmemory" } else { POLICY }.to_owned(),
            label: parts.join(SEPARATOR),
            number: None,
        });
        variant.label = variant.label_with(|_| true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulate;

    const COMPARED: &str = "
target: { embedded: { maxmemory-policy: allkeys-lru } }
keys: { count: 1000 }
capacity: { keys: 500 }
compare: { maxmemory-samples: [1, 10] }
phases: [ read: { name: mix, on_miss: set, count: 2000 } ]
expect:
  - mix.hit_ratio >= 90%
  - maxmemory-samples 10: mix.hit_ratio >= 95%
";

    /// Returns the chosen settings, the labels of their variants, and the variants of each expectation.
    fn chosen(
        yaml: &str,
        policies: &[&str],
        sizes: &[u64],
    ) -> (Vec<CacheSetting>, Vec<String>, Vec<Vec<usize>>) {
        let mut plan = workload::parse(yaml).unwrap();
        let policies: Vec<_> = policies
            .iter()
            .map(|name| Policy::named(name).unwrap())
            .collect();
        let sizes: Vec<_> = sizes.iter().copied().map(CacheSize::Keys).collect();
        let settings = choose(&mut plan, &Traces::default(), None, &policies, &sizes, 1.0).unwrap();
        let labels = plan.labels().into_iter().map(str::to_owned).collect();
        let expected = (0..plan.first().expect.len())
            .map(|index| plan.expected_in(index))
            .collect();
        (settings, labels, expected)
    }

    #[test]
    fn compared_masters_stay_beside_other_policies() {
        let mut plan = workload::parse(
            "target: embedded-cluster\nkeys: 10\ncapacity: 40mb\ncompare: { masters: [6, 12] }\nphases: [ read ]",
        )
        .unwrap();
        choose(
            &mut plan,
            &Traces::default(),
            None,
            &[Policy::LRU],
            &[],
            1.0,
        )
        .unwrap();
        let variants = plan.variants.iter();
        let masters = Vec::from_iter(variants.map(|one| (one.label.as_str(), one.plan.masters())));
        assert_eq!(masters, [("masters 6", 6), ("masters 12", 12)]);
    }

    #[test]
    fn sizes_have_units_unless_they_would_look_the_same() {
        let mut plan = workload::parse("keys: 10\nphases: [ read ]").unwrap();
        let sizes =
            [1 << 30, 1 << 20, (1 << 20) + 1].map(|bytes| size(Capacity::Bytes(bytes), None));
        choose(&mut plan, &Traces::default(), None, &[], &sizes, 1.0).unwrap();
        let labels = Vec::from_iter(plan.variants.into_iter().map(|variant| variant.label));
        assert_eq!(labels, ["1 GiB", "1048576 bytes", "1048577 bytes"]);
    }

    #[test]
    fn a_recording_tells_its_caches() {
        let server = Some(ServerMemory::Valkey91);
        let policies = ["allkeys-lfu", "slru"].map(|name| Policy::named(name).unwrap());
        let sizes = [Capacity::Keys(50), Capacity::Bytes(2 << 20)].map(|limit| size(limit, server));
        for (yaml, sizes) in [("", &sizes[..]), ("answer: [server.used_memory]", &[])] {
            let mut plan =
                workload::parse(&format!("keys: 99\nphases: [ save, read ]\n{yaml}")).unwrap();
            let settings =
                choose(&mut plan, &Traces::default(), server, &policies, sizes, 1.0).unwrap();
            let recording =
                simulate(&plan, &Traces::default(), &settings, 1.0, Vec::new()).unwrap();
            assert_eq!(
                of_recording(&mut recording.experiment.clone(), &recording, &recording).unwrap(),
                settings
            );
        }
    }

    #[test]
    fn a_cache_has_the_same_misses_beside_a_smaller_one() {
        let reads = |sizes: &[CacheSize]| {
            let yaml =
                "keys: 30k\nphases: [ read: { keys: zipfian, on_miss: set, ttl: 1s, count: 8k } ]";
            let mut plan = workload::parse(yaml).unwrap();
            let settings = choose(&mut plan, &Traces::default(), None, &[], sizes, 1.0).unwrap();
            let recording =
                simulate(&plan, &Traces::default(), &settings, 1.0, Vec::new()).unwrap();
            Vec::from_iter(recording.variants.iter().map(|variant| variant.reads()))
        };
        let sizes = [100, 30_000].map(CacheSize::Keys);
        assert_eq!(reads(&sizes), sizes.map(|size| reads(&[size])[0]));
    }

    #[test]
    fn options_replace_only_what_they_name() {
        let (settings, labels, _) = chosen(COMPARED, &["allkeys-lfu"], &[]);
        assert_eq!(labels, ["maxmemory-samples 1", "maxmemory-samples 10"]);
        assert_eq!(
            settings
                .iter()
                .map(|one| one.parameters.samples)
                .collect::<Vec<_>>(),
            [1, 10]
        );
        assert!(settings.iter().all(|one| one.size == CacheSize::Keys(500)));
        let (settings, labels, _) = chosen(COMPARED, &[], &[10, 20]);
        assert_eq!(
            labels[1..3],
            [
                "maxmemory-samples 10 / 10 keys",
                "maxmemory-samples 1 / 20 keys"
            ]
        );
        assert!(
            settings
                .iter()
                .all(|setting| setting.policy.name() == "allkeys-lru")
        );
    }

    #[test]
    fn expectations_hold_for_the_chosen_variants() {
        let (_, _, expected) = chosen(COMPARED, &["allkeys-lru", "allkeys-lfu"], &[]);
        assert_eq!(expected, [vec![0, 1, 2, 3], vec![2, 3]]);
        let by_policy = COMPARED.replace(
            "maxmemory-samples: [1, 10]",
            "maxmemory-policy: [allkeys-lru, allkeys-lfu]",
        );
        let by_policy = by_policy.replace("maxmemory-samples 10:", "allkeys-lfu:");
        let (_, _, expected) = chosen(&by_policy, &["lru", "arc"], &[]);
        assert_eq!(expected, [vec![0, 1], vec![]]);
        let mut plan = workload::parse(COMPARED).unwrap();
        let settings = choose(
            &mut plan,
            &Traces::default(),
            None,
            &[],
            &[CacheSize::Keys(10)],
            1.0,
        )
        .unwrap();
        let recording = simulate(&plan, &Traces::default(), &settings, 1.0, Vec::new()).unwrap();
        assert!(
            recording.expectations.len() == 3 && recording.expectations.iter().all(|one| !one.held)
        );
    }

    /// In a cache that is only slightly too small, every request of this trace would miss.
    #[test]
    fn all_sampled_keys_fit_into_a_cache_for_all_keys() {
        let trace = tempfile::NamedTempFile::new().unwrap();
        let ids: Vec<String> = (0..10 * 5000)
            .map(|number| (number % 5000).to_string())
            .collect();
        std::fs::write(trace.path(), ids.join("\n")).unwrap();
        let file = trace.path().display();
        let yaml = format!("phases: [ replay: {{ file: {file}, format: ids, on_miss: set }} ]");
        let mut plan = workload::parse(&yaml).unwrap();
        let settings = choose(&mut plan, &Traces::default(), None, &[], &[], 0.2).unwrap();
        let recording = simulate(&plan, &Traces::default(), &settings, 0.2, Vec::new()).unwrap();
        let reads = recording.variants.last().unwrap().reads();
        assert!(reads.misses.abs_diff(5000) < 500, "{reads:?}");
    }

    #[test]
    fn a_workload_without_sizes_gets_shares_of_its_keys() {
        let yaml = "keys: { count: 1000 }\nphases: [ read: { name: mix, count: 2000 } ]\n";
        let (settings, labels, _) = chosen(yaml, &[], &[]);
        assert_eq!((settings.len(), labels[0].as_str()), (7, "10 keys"));
        assert!(
            settings
                .iter()
                .all(|one| one.policy.name() == "allkeys-lru")
        );
        let (settings, ..) = chosen(
            &format!("{yaml}expect: [ mix.hit_ratio >= 0% ]\n"),
            &[],
            &[],
        );
        assert_eq!(
            settings.len(),
            1,
            "small caches would break the expectation"
        );
    }

    #[test]
    fn a_comparison_of_loads_needs_no_sizes() {
        for (compared, is_enough) in [
            ("ttl: [1m, 5m]", true),
            ("rate: [1/s, 2/s]", true),
            ("ttl: [1m]", false),
            ("ttl: [1m, 5m], policy: [lru, lfu]", false),
        ] {
            let yaml = format!("{{ keys: 9, phases: [save], compare: {{ {compared} }} }}");
            assert_eq!(
                compares_without_sizes(&workload::parse(&yaml).unwrap()),
                is_enough,
                "{compared}"
            );
        }
    }
}
