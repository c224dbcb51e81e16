//! Converts the counts of simulated caches to a recording.

use cachebench_model::plan::Experiment;
use std::collections::{BTreeMap, BTreeSet};

use super::cache::SimulatedCache;
use super::caches::Simulated;
use super::generated_steps::is_executed;
use super::timelines::Timelines;
use super::timing::closed_loop_rate;
use super::{CacheSetting, CacheSize, Counts, bytes_of, empty_bytes, scaled_plan};
use cachebench_model::host;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, Topic};
use cachebench_model::plan::modes::Mode;
use cachebench_model::plan::{Directive, Expectation, MEMORY_LIKE, Plan, Speed};
use cachebench_model::recording::counts::Portion;
use cachebench_model::recording::fates::FateRecord;
use cachebench_model::recording::parallel_misses;
use cachebench_model::recording::records::reads_by_space;
use cachebench_model::recording::records::{
    ClusterRecord, FigureKind, Latency, Outcome, PhaseRecord, Recording, Repetition, SCHEMA,
    Sample, Server, SurvivalRecord, VariantRecord,
};
use cachebench_model::recording::warning::Warning;
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;
use cachebench_support::lists::{applying, distinct};
use cachebench_traces::Traces;
use cachebench_traces::check_traces::Look;
use cachebench_traffic::fates::Ending;
use cachebench_traffic::survival::score_with_expiry;
use cachebench_traffic::{count_names, slot};
use cachebench_verdicts::assumed_rate;
use cachebench_verdicts::gate::exact::{SAMPLE, SIMULATED};
use cachebench_verdicts::gate::expectations;
use cachebench_verdicts::stop_if::Totals;
use cachebench_workload::eviction::asks_for_memory;
use cachebench_workload::{stop_if, warnings_without_server};

/// What a run calls the error of a request whose master is down.
const UNREACHABLE: &str = "node_unreachable";

/// What was simulated.
pub(super) struct Simulation<'a> {
    pub(super) full: &'a Experiment,
    /// The caches have got its requests. It is `full`, or a scaled-down copy.
    pub(super) experiment: &'a Experiment,
    pub(super) traces: &'a Traces,
    pub(super) settings: &'a [CacheSetting],
    /// The share of its keys that were sampled.
    pub(super) share: f64,
}

impl Simulation<'_> {
    /// Returns one repetition of each variant. `phases` holds for each phase the counts of all caches at its end.
    pub(super) fn repetitions(
        &self,
        phases: &[Vec<Counts>],
        caches: &mut [Simulated],
    ) -> Vec<Repetition> {
        let repetitions = self.settings.iter().enumerate().map(|(index, setting)| {
            repetition(
                self.experiment.plan(index),
                self.traces,
                index,
                *setting,
                self.share,
                phases,
                caches,
            )
        });
        let mut repetitions: Vec<_> = repetitions.collect();
        fit_timelines(self.full.first(), self.traces, &mut repetitions);
        repetitions
    }

    /// Each of the `rounds` has one repetition of each variant, and `phases` has the counts of the last.
    pub(super) fn recording(
        &self,
        rounds: Vec<Vec<Repetition>>,
        phases: &[Vec<Counts>],
        look: &Look,
    ) -> Recording {
        let mut by_variant = vec![Vec::new(); self.settings.len()];
        for round in rounds {
            for (own, repetition) in by_variant.iter_mut().zip(round) {
                own.push(repetition);
            }
        }
        let mut experiment = self.full.clone();
        look.add_to(&mut experiment);
        let mut recording = of_repetitions(
            experiment,
            self.settings,
            self.share,
            by_variant,
            rejected(self.full, phases),
        );
        recording.warnings.splice(..0, look.warnings());
        recording.warn(scaled_plan::warning(self.experiment.first()));
        recording.masked()
    }
}

/// No interval of a timeline may be shorter than the tick of its trace.
fn fit_timelines(plan: &Plan, traces: &Traces, repetitions: &mut [Repetition]) {
    for (index, phase) in plan.phases.iter().enumerate() {
        if let Some(load) = phase.load()
            && let Some(trace) = &load.recorded
            && let Some(tick_s) = traces.tick_s(trace)
        {
            let tick_s = match trace.speed {
                Speed::Times(speed) if !plan.target.has_virtual_clock() => tick_s / speed,
                _ => tick_s,
            };
            let limit_s = load
                .until
                .elapsed()
                .map_or(f64::INFINITY, |length| length.as_secs_f64());
            let timelines = repetitions
                .iter_mut()
                .filter_map(|repetition| repetition.phases.get_mut(index)?.cache_timeline.as_mut());
            timelines.for_each(|timeline| timeline.fit_to_ticks(tick_s, limit_s));
        }
    }
}

/// `repetitions` has those of each variant.
pub(super) fn of_repetitions(
    mut experiment: Experiment,
    settings: &[CacheSetting],
    share: f64,
    repetitions: Vec<Vec<Repetition>>,
    warning: Option<String>,
) -> Recording {
    let mut warnings = about_workload(&experiment);
    warnings.extend(without_room(&experiment, settings));
    warnings.extend(left_out(experiment.first()));
    warnings.extend(warning);
    for plan in experiment.plans_mut() {
        plan.expect.retain(|one| !is_about_speed(one));
    }
    let plan = experiment.first();
    let variants = experiment.variants.iter().zip(repetitions);
    let variants = variants.map(|(variant, repetitions)| VariantRecord {
        label: variant.label.clone(),
        directives: variant.directives.clone(),
        repetitions,
    });
    let variants: Vec<_> = variants.collect();
    warnings.extend(rate_effects(&experiment, &variants));
    warnings.extend(without_reads(plan, &variants));
    let expectations = judged(&experiment, &variants, &mut warnings);
    let configuration = configuration(&experiment, settings, share);
    let warnings = warnings.into_iter().map(Warning::from).collect();
    Recording {
        schema: SCHEMA.to_owned(),
        cachebench: env!("CARGO_PKG_VERSION").to_owned(),
        started_at: jiff::Timestamp::now().to_string(),
        command: Vec::new(),
        outcome: Outcome::Complete,
        server: Server {
            target: SIMULATED.to_owned(),
            name: "simulated cache".to_owned(),
            version: String::new(),
            clock: cachebench_model::plan::ClockKind::Virtual.name().to_owned(),
            run_id: String::new(),
            configuration,
        },
        machine: host::machine(),
        expectations,
        experiment,
        variants,
        warnings,
        servers: Vec::new(),
        merged: Vec::new(),
        seed_variation: Vec::new(),
        parts: Vec::new(),
    }
    .masked()
}

/// Evaluates the expectations that a simulation can judge, and adds a warning about the others.
fn judged(
    experiment: &Experiment,
    variants: &[VariantRecord],
    warnings: &mut Vec<String>,
) -> Vec<cachebench_model::recording::records::Verdict> {
    let plan = experiment.first();
    let verdicts = expectations::verdicts(experiment, variants);
    let (expectations, unknown): (Vec<_>, Vec<_>) = verdicts.into_iter().partition(|verdict| {
        // Where these metrics have no value, a run would have none either, so the expectation fails as in a run.
        let mut all = plan.expect.iter();
        verdict.left.is_some() && verdict.right.is_some()
            || all.any(|expect| {
                expect.text == verdict.text
                    && (is_about_reads(expect) || is_about_fates_or_outages(expect))
            })
    });
    let mut unknown: Vec<_> = unknown
        .into_iter()
        .map(|verdict| format!("`{}`", verdict.text))
        .collect();
    unknown.dedup();
    if !unknown.is_empty() {
        warnings.push(format!(
            "these expectations need `cachebench run`, because a simulation does not compute their metrics: {}",
            unknown.join(", ")
        ));
    }
    expectations
}

/// Returns what a comparison with another recording must show: the server whose memory per key counts and the share of the keys
/// that were simulated. If there is only one cache, its policy and its size follow.
fn configuration(
    experiment: &Experiment,
    settings: &[CacheSetting],
    share: f64,
) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    if let (Some(server), _) = bytes_of(settings) {
        let like = experiment
            .plans()
            .filter_map(|plan| plan.directive(MEMORY_LIKE));
        let embedded = ServerMemory::Embedded.name();
        let names: BTreeSet<&str> = like
            .map(|name| if name == "none" { embedded } else { name })
            .collect();
        let names = match names.is_empty() {
            true => server.name().to_owned(),
            false => Vec::from_iter(names).join(", "),
        };
        all.insert("server".to_owned(), names);
    } else if experiment.first().is_on_memcached() {
        all.insert("server".to_owned(), "memcached".to_owned());
    }
    if share < 1.0 {
        all.insert(SAMPLE.to_owned(), format!("{}%", share * 100.0));
    }
    if let [setting] = settings {
        let directives = directives(*setting).into_iter();
        all.extend(directives.map(|directive| (directive.name, directive.value)));
        all.insert("capacity".to_owned(), setting.size.to_string());
    }
    all
}

fn about_workload(experiment: &Experiment) -> Vec<String> {
    let mut warnings = warnings_without_server(experiment);
    warnings.extend(
        experiment
            .plans()
            .filter_map(|plan| Mode::Simulate.assumed_rate(plan, closed_loop_rate(plan))),
    );
    warnings.extend(experiment.first().unchecked_survival());
    distinct(warnings)
}

/// Returns a warning for each way in which the results depend on a rate that the workload does not give.
fn rate_effects(experiment: &Experiment, records: &[VariantRecord]) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for (plan, record) in experiment.plans().zip(records) {
        for repetition in &record.repetitions {
            all.extend(assumed_rate::effects(
                plan,
                repetition,
                closed_loop_rate(plan),
            ));
        }
    }
    all
}

/// Returns a warning if the empty server fills a cache, which then refuses every write.
fn without_room(experiment: &Experiment, settings: &[CacheSetting]) -> Option<String> {
    settings
        .iter()
        .zip(experiment.plans())
        .find_map(|(setting, plan)| {
            let needed = crate::empty_bytes(plan, setting.size.server()?);
            (needed >= setting.size.room()).then(|| {
                format!(
                    "no key fits into {}, because the server needs {} without any; raise the size",
                    format::bytes(setting.size.room() as f64),
                    format::bytes(needed as f64)
                )
            })
        })
}

/// Returns a warning if there is no result at all, because no key was read and the workload asks for neither survival nor memory.
fn without_reads(plan: &Plan, records: &[VariantRecord]) -> Option<String> {
    let mut reads = records.iter().map(VariantRecord::reads);
    let has_none = !plan.survival.probe
        && !asks_for_memory(plan)
        && reads.all(|reads| reads.hits + reads.misses == 0);
    let text = "no simulated request reads a key, so there is no miss ratio; use a trace or a workload with reads";
    has_none.then(|| text.to_owned())
}

/// Returns a warning if caches rejected writes only because the workload does not name an eviction policy.
fn rejected(experiment: &Experiment, phases: &[Vec<Counts>]) -> Option<String> {
    let last = phases.last().into_iter().flatten();
    let is_unnamed = experiment
        .plans()
        .zip(last)
        .any(|(plan, counts)| counts.rejected > 0 && plan.directive("maxmemory-policy").is_none());
    let text = "writes failed because a full cache without an eviction policy accepts none, like a server with its default \
                settings; choose a policy, as in --policy allkeys-lru";
    (is_unnamed && !experiment.first().is_on_memcached()).then(|| text.to_owned())
}

/// Returns a warning for the commands that a simulation does not execute, and for the expectations that it does not check.
fn left_out(plan: &Plan) -> impl Iterator<Item = String> {
    let generated = plan.loads().filter(|load| load.recorded.is_none());
    let mut operations = generated.flat_map(|load| &load.operations);
    let texts = applying([
        (
            operations.any(|one| !is_executed(one)),
            "commands that the embedded server cannot execute, such as those of modules, EVALSHA and FCALL, were simulated as reads, \
             writes or deletions of a whole value, as their `effect` says; use `cachebench run` if they do more",
        ),
        (
            plan.expect.iter().any(is_about_speed),
            "expectations about latency or throughput were not checked, because a simulation has neither; use `cachebench run`",
        ),
        (
            stop_if::conditions(plan)
                .iter()
                .any(|stop| !Totals::supports(stop.measure)),
            "the conditions of `stop_if` about latency, throughput or lengths were not checked, because a simulation does not compute \
             them; use `cachebench run`",
        ),
    ]);
    texts.into_iter().map(str::to_owned)
}

/// Whether an expectation needs a metric that depends on the speed of a server.
fn is_about_speed(expectation: &Expectation) -> bool {
    expectation
        .metrics()
        .any(|metric| metric.definition().kind == FigureKind::Speed)
}

fn is_about_fates_or_outages(expectation: &Expectation) -> bool {
    let mut metrics = expectation.metrics();
    metrics.any(|metric| matches!(metric.definition().topic, Topic::Fate | Topic::Recovery))
}

/// Whether an expectation needs no other metrics than hit ratios, and the times until a hit ratio or a rate of misses.
fn is_about_reads(expectation: &Expectation) -> bool {
    let metrics = expectation.metrics().map(|metric| {
        matches!(
            metric,
            AnyMetric::Phase(
                _,
                Part::Whole | Part::Space(_),
                PhaseMeasure::HitRatio
                    | PhaseMeasure::TimeToHitRatio(_)
                    | PhaseMeasure::TimeToMisses(_)
            )
        )
    });
    metrics.reduce(|one, other| one && other) == Some(true)
}

pub(super) fn repetition(
    plan: &Plan,
    traces: &Traces,
    index: usize,
    setting: CacheSetting,
    share: f64,
    phases: &[Vec<Counts>],
    caches: &mut [Simulated],
) -> Repetition {
    let left = caches.iter_mut().find_map(|cache| match cache {
        Simulated::One(number, cache) if *number == index => Some(left_keys(plan, cache)),
        _ => None,
    });
    let (survival, fates) = left.unwrap_or_default();
    let cache = caches.iter().find_map(|cache| match cache {
        Simulated::One(number, cache) if *number == index => Some(cache),
        _ => None,
    });
    let empty = setting
        .size
        .server()
        .map_or(0, |server| empty_bytes(plan, server));
    // Scaled up, a moment in a sample of the keys would be mostly chance.
    let timelines = caches
        .iter()
        .find_map(|cache| cache.timelines(index))
        .filter(|_| share >= 1.0);
    let mut before = Counts::default();
    let mut records = Vec::new();
    for (number, (phase, counts)) in plan.phases.iter().zip(phases).enumerate() {
        let counts = counts.get(index).copied().unwrap_or_default();
        let mut record = phase_record(&phase.name, before, counts);
        if let Some(timelines) = timelines {
            add_timeline(&mut record, timelines, plan, number, empty);
        }
        let reacts = cache.is_some() && phase.load().is_some_and(|load| load.reacts());
        record.refills = reacts.then(|| counts.refills.unwrap_or_default());
        let reactions = traces.starting_reactions(plan, number).unwrap_or_default();
        record.warm_start = reactions.and_then(|reactions| reactions.warm_start(counts.open));
        if let Some(cache) = cache {
            record.reads_by_space = reads_by_space(&plan.keys, cache.reads_by_space(number));
            add_nodes(&mut record, cache, plan, number, share);
        }
        records.push(record);
        before = counts;
    }
    parallel_misses::add_up(plan, &mut records);
    let mut repetition = Repetition {
        maxmemory_bytes: match setting.size.reported() {
            CacheSize::Bytes { bytes, .. } => bytes,
            CacheSize::Keys(_) | CacheSize::Unlimited => 0,
        },
        capacity_keys: match setting.size {
            CacheSize::Keys(keys) => Some(keys),
            CacheSize::Bytes { .. } | CacheSize::Unlimited => None,
        },
        phases: records,
        samples: cache.map(|_| samples(before, empty)).unwrap_or_default(),
        survival,
        fates,
        ..Repetition::default()
    };
    if let Some(cache) = cache {
        add_events(&mut repetition, cache);
    }
    scaled_plan::up(&mut repetition, plan, empty);
    forget_seconds(&mut repetition);
    repetition
}

/// `empty_bytes` is the memory of the servers without keys.
fn add_timeline(
    record: &mut PhaseRecord,
    timelines: &Timelines,
    plan: &Plan,
    phase: usize,
    empty_bytes: u64,
) {
    let Some((mut timeline, peak)) = timelines.of(phase) else {
        return;
    };
    let states = timeline
        .intervals
        .iter_mut()
        .flat_map(|interval| &mut interval.state);
    for state in states {
        state.used_memory_bytes += empty_bytes;
    }
    record.cache_timeline = Some(timeline);
    record.peak_misses = (record.hits + record.misses > 0).then_some(peak);
    if !plan.events.is_empty() {
        record.peak_errors = timelines.peak_errors(phase);
    }
}

/// Adds the requests of each node in the phase with this index, and the keys that its events have moved. `share` is that of a sample.
fn add_nodes(
    record: &mut PhaseRecord,
    cache: &SimulatedCache,
    plan: &Plan,
    phase: usize,
    share: f64,
) {
    let requests_by_node = cache.requests_by_node(phase);
    // A few popular keys decide which node is the busiest, and a sample has too many or too few of them.
    if requests_by_node.len() > 1 && share >= 1.0 {
        record.cluster = Some(ClusterRecord {
            requests_by_node,
            ..ClusterRecord::default()
        });
    }
    // The names of a trace's keys are unknown.
    if plan.loads().all(|load| load.recorded.is_none())
        && let Some(has_moved) = cache
            .topology()
            .and_then(|topology| topology.moved_slots(phase))
    {
        let moved = count_names(&plan.keys, |name| {
            has_moved[usize::from(slot::of_key(name))]
        });
        record.moved_keys = Some(Portion::of(moved));
    }
}

fn add_events(repetition: &mut Repetition, cache: &SimulatedCache) {
    if let Some(topology) = cache.topology()
        && !topology.happened.is_empty()
    {
        repetition.events.clone_from(&topology.happened);
        repetition.outages = Some(topology.outages(cache.now_ms()));
    }
}

/// The timeline has the worst second of each of its intervals, which is enough for a recording.
fn forget_seconds(repetition: &mut Repetition) {
    for phase in &mut repetition.phases {
        for peak in phase.peak_misses.iter_mut().chain(&mut phase.peak_errors) {
            peak.by_second = Vec::new();
        }
    }
}

/// Which keys are left in `cache`, and what became of the others.
fn left_keys(
    plan: &Plan,
    cache: &mut SimulatedCache,
) -> (Option<SurvivalRecord>, Option<Box<FateRecord>>) {
    let Some((mut fates, now_us)) = cache.take_fates() else {
        return (None, None);
    };
    let groups = &plan.survival.groups;
    let survival = cache.take_survival();
    let has_lapsed = fates.take_lapses(now_us);
    let ending = Ending {
        ended_us: now_us,
        looked_up_us: now_us,
        present: survival.as_ref().map_or(&[], |(_, present)| present),
        ..Ending::default()
    };
    // The fates are freed first, because both need much memory for millions of keys.
    let fates = Box::new(fates.finish(groups, &ending));
    let record = survival.map(|(accesses, present)| {
        score_with_expiry(accesses.keys(), &present, groups, &has_lapsed)
    });
    (record, Some(fates))
}

fn phase_record(name: &str, before: Counts, after: Counts) -> PhaseRecord {
    let reads = after.hits + after.misses - before.hits - before.misses;
    // Scaled up from a sample of the keys, the misses of a phase can exceed its reads.
    let misses = (after.misses - before.misses).min(reads);
    let hits = reads - misses;
    let operations = reads + after.writes - before.writes;
    let failed = after.failed - before.failed;
    let errors = [
        ("OOM", after.rejected - before.rejected),
        (UNREACHABLE, failed),
    ];
    let errors = errors.into_iter().filter(|(_, count)| *count > 0);
    let mut record = PhaseRecord {
        name: name.to_owned(),
        operations,
        errors: errors
            .map(|(kind, count)| (kind.to_owned(), count))
            .collect(),
        due: operations + failed,
        hits,
        misses,
        latency: Latency::none(),
        ..PhaseRecord::default()
    };
    record.missing_fields = after.missing_fields - before.missing_fields;
    let misses = after.missed_bytes - before.missed_bytes;
    let hits = after.read_bytes - before.read_bytes - misses;
    record.value_bytes = Some(cachebench_model::recording::records::Reads { hits, misses })
        .filter(|bytes| *bytes != Default::default());
    record
}

/// The state of a cache at the end, like a sample of the server's INFO. If it used more memory earlier, a copy with that peak comes first.
fn samples(counts: Counts, empty_bytes: u64) -> Vec<Sample> {
    let sample = |bytes: u64| Sample {
        at_s: 0.0,
        used_memory_bytes: empty_bytes + bytes,
        rss_bytes: 0,
        keys: counts.keys,
        evicted_keys: counts.evicted,
        expired_keys: counts.expired,
        hits: counts.hits,
        misses: counts.misses,
        cpu_s: 0.0,
    };
    let last = counts.used_bytes + counts.table_bytes;
    let peak = (counts.peak_bytes > last).then_some(counts.peak_bytes);
    peak.into_iter().chain([last]).map(sample).collect()
}

/// Returns the directives that describe a simulated cache in its recording.
#[must_use]
pub(super) fn directives(setting: CacheSetting) -> Vec<Directive> {
    let directive = |name: &str, value: String| Directive {
        name: name.to_owned(),
        value,
    };
    let mut directives = vec![directive("maxmemory-policy", setting.policy.text())];
    if let CacheSize::Bytes { bytes, .. } = setting.size.reported() {
        directives.push(directive("maxmemory", bytes.to_string()));
    }
    directives
}

#[cfg(test)]
mod tests {
    use super::Traces;
    use crate::{simulate, variants};
    use cachebench_model::recording::warning::Kind;
    use cachebench_model::server_memory::ServerMemory;
    use cachebench_workload as workload;

    #[test]
    fn a_recording_names_what_can_make_its_results_differ() {
        let yaml = "
keys: { count: 20k }
target: { embedded: { maxmemory: 4mb } }
phases: [ read: { name: mix, on_miss: set, count: 40k } ]
";
        let plan = workload::parse(yaml).unwrap();
        let recording = |server, share| {
            let settings = variants::choose(
                &mut plan.clone(),
                &Traces::default(),
                Some(server),
                &[],
                &[],
                share,
            );
            simulate(
                &plan,
                &Traces::default(),
                &settings.unwrap(),
                share,
                Vec::new(),
            )
            .unwrap()
        };
        let all = recording(ServerMemory::Redis70, 1.0);
        let of = |name: &str| all.server.configuration.get(name).cloned();
        assert_eq!(
            (of("server").as_deref(), of("sample")),
            (Some("redis-7.0"), None)
        );
        let is_told = |warning: &String| warning.contains("--policy allkeys-lru");
        assert!(
            all.warning_sentences().iter().any(is_told),
            "{:?}",
            all.warnings
        );
        let some = recording(ServerMemory::Embedded, 0.5);
        assert_eq!(some.server.configuration["server"], "embedded");
        assert_eq!(some.variants[0].repetitions[0].key_share, Some(0.5));
    }

    #[test]
    fn keys_that_stay_for_less_than_two_ticks_of_the_lru_clock_cause_a_warning() {
        let is_told = |policy: &str, rate: &str| {
            let yaml = format!(
                "keys: 10k\ncapacity: {{ keys: 1000 }}\npolicy: {policy}\n\
                 phases: [ read: {{ keys: uniform, on_miss: set, count: 20k, rate: {rate} }} ]"
            );
            let mut plan = workload::parse(&yaml).unwrap();
            let traces = Traces::default();
            let settings = variants::choose(&mut plan, &traces, None, &[], &[], 1.0).unwrap();
            let recording = simulate(&plan, &traces, &settings, 1.0, Vec::new()).unwrap();
            recording.has_warning(Kind::CoarseLruClock)
        };
        assert!(is_told("allkeys-lru", "10k/s"));
        assert!(!is_told("allkeys-lru", "100/s"));
        assert!(!is_told("allkeys-lru-exact", "10k/s"));
    }

    #[test]
    fn each_key_space_has_its_own_hit_ratio() {
        let yaml = "
keys: { hot: { count: 10, weight: 50% }, cold: { count: 100k, weight: 50% } }
phases:
  - read: { name: a, keys: uniform, on_miss: set, count: 5000 }
  - read: { name: b, keys: uniform, on_miss: set, count: 5000 }
expect: [ b.hot.hit_ratio == 100%, b.cold.hit_ratio < 20% ]
";
        let mut plan = workload::parse(yaml).unwrap();
        let settings =
            variants::choose(&mut plan, &Traces::default(), None, &[], &[], 1.0).unwrap();
        let recording = simulate(&plan, &Traces::default(), &settings, 1.0, Vec::new()).unwrap();
        let verdicts = &recording.expectations;
        assert!(
            verdicts.len() == 2 && verdicts.iter().all(|one| one.held),
            "{verdicts:?}"
        );
    }

    #[test]
    fn a_phase_has_no_more_estimated_misses_than_reads() {
        let counts = |hits, misses| super::Counts {
            hits,
            misses,
            ..Default::default()
        };
        let record = super::phase_record("day", counts(50, 50), counts(40, 160));
        assert_eq!((record.hits, record.misses), (0, 100));
    }
}
