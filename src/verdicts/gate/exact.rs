//! Compares deterministic metrics of two runs on the embedded server: all that do not depend on speed, such as hit
//! ratios, survivors, evictions and memory.
//!
//! With the virtual clock, a single connection and a fixed number of requests, these metrics are the same in every run.
//! So any difference comes from a change of the server program. Other runs are compared only within a tolerance given
//! by the user. A gate fails only if a metric is worse; [`cachebench_model::plan::Better`] defines the direction.

use schemars::JsonSchema;
use serde::Serialize;

use super::changes;
use super::comparable::matching_variants;
use super::coverage::Coverage;
use super::figures::Figure;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::plan::{Action, Better, Capacity, ClockKind, Load, Plan, Target};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::records::{Recording, Repetition, VariantRecord};
use cachebench_model::stats::Summary;
use cachebench_workload::AmountExt as _;
use cachebench_workload::objectives::Tolerance;
use cachebench_workload::tolerance::{Allowance, Amount};

/// Differences between two metrics up to this value are ignored, because sums have rounding errors.
const ROUNDING: f64 = 1e-9;
/// Two seeds give the same difference too often by chance.
pub(super) const SEEDS_MIN: usize = 3;
/// The confidence level at which seeds agree that a figure is worse.
pub(super) const LEVEL: f64 = 0.99;

/// The comparison of one metric in one variant between baseline and candidate.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct ExactGate {
    /// The variant's label.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The metric: its name in objectives, such as `mix.hit_ratio`, or `survivors of read`, `evicted keys` or `bytes per key`.
    pub figure: String,
    /// The mean of the metric over all repetitions of the baseline: a ratio, a count or a number of bytes.
    pub baseline: f64,
    /// The mean of the metric over all repetitions of the candidate; absent if the candidate did not measure it.
    pub candidate: Option<f64>,
    /// The largest difference between a repetition of the baseline and the candidate's repetition with the same number.
    pub difference: f64,
    /// By how much `candidate` is worse than `baseline`; 0 if it is not, or if that is the price of a gain.
    pub worse_by: f64,
    /// The largest regression with which the gate still passes: the tolerance, or the scatter between seeds where that lets it pass.
    pub tolerance: f64,
    /// Whether the candidate passed: its regression is within the tolerance.
    pub held: bool,
}

/// Compares the metrics of all variants that both recordings have. Metrics that are not deterministic are compared only
/// if the user gave a tolerance for them.
#[must_use]
pub fn decide(
    baseline: &Recording,
    candidate: &Recording,
    tolerances: &[Tolerance],
) -> Vec<ExactGate> {
    let allowances: Vec<Allowance> = tolerances.iter().map(Allowance::from).collect();
    compare(baseline, candidate, &allowances, None)
}

/// Like [`decide`], with tolerances for any figure. The main figures of all variants come first.
///
/// `seeds` is a run of the candidate whose repetitions show the scatter between seeds, for a baseline that cannot.
pub fn compare(
    baseline: &Recording,
    candidate: &Recording,
    allowances: &[Allowance],
    seeds: Option<&Recording>,
) -> Vec<ExactGate> {
    let coverage = Coverage::of(baseline, candidate, allowances);
    let (mut main, mut others) = (Vec::new(), Vec::new());
    for (first, other) in matching_variants(baseline, candidate) {
        let variants = baseline
            .variants
            .get(first)
            .zip(candidate.variants.get(other));
        let Some((before, now)) = variants else {
            continue;
        };
        let seeds = seeds
            .and_then(|one| one.variants.get(other))
            .unwrap_or(before);
        for figure in &coverage.figures {
            let allowed = coverage.allowed(figure, other).ok();
            let sides = [(&baseline.plan, before), (&candidate.plan, now)];
            let gates = if figure.is_main() {
                &mut main
            } else {
                &mut others
            };
            let compared = |allowed| gate(figure, sides, (allowed, allowances), seeds);
            gates.extend(allowed.and_then(compared));
        }
    }
    main.append(&mut others);
    main
}

/// Returns why the metrics of two recordings can differ by chance, or `None` if they cannot.
#[must_use]
pub fn nondeterminism_reason_of_pair(
    baseline: &Recording,
    candidate: &Recording,
) -> Option<String> {
    let differ = is_simulated(baseline) != is_simulated(candidate);
    nondeterminism_reason(baseline)
        .or_else(|| nondeterminism_reason(candidate))
        .or_else(|| differ.then(|| BESIDE_SIMULATION.to_owned()))
}

pub fn is_simulated(recording: &Recording) -> bool {
    recording.server.target == SIMULATED
}

/// Returns why the metrics of a recording are not deterministic, or `None` if they are.
#[must_use]
pub fn nondeterminism_reason(recording: &Recording) -> Option<String> {
    if !is_simulated(recording) {
        return nondeterminism_reason_of_plan(&recording.plan);
    }
    let share = recording.server.configuration.get(SAMPLE)?;
    Some(format!(
        "only {share} of the keys were simulated, which chance has chosen"
    ))
}

/// Returns why the metrics of a future run will not be deterministic, or `None` if they will be.
#[must_use]
pub fn nondeterminism_reason_of_plan(plan: &Plan) -> Option<String> {
    plan.own_plans().iter().find_map(of_one_plan)
}

fn of_one_plan(plan: &Plan) -> Option<String> {
    match &plan.target {
        Target::Embedded {
            clock: ClockKind::Virtual,
        } => by_chance(plan),
        Target::Embedded {
            clock: ClockKind::Real,
        } => Some(ON_REAL_CLOCK.to_owned()),
        Target::EmbeddedCluster { .. } => Some(IN_CLUSTER.to_owned()),
        other => Some(draws_by_itself(&other.name())),
    }
}

/// The target in the recording of a simulation.
pub const SIMULATED: &str = "simulated";

/// The setting of a simulation that contains the share of the simulated keys. It is absent if all keys were simulated.
pub const SAMPLE: &str = "sample";

const BESIDE_SIMULATION: &str =
    "one of the two runs is a simulation, which evicts other random keys than a server";

const ON_REAL_CLOCK: &str = "with the real clock, results depend on the speed of the machine (for a virtual clock, write \
    `target: { embedded: { clock: virtual } }`)";

const IN_CLUSTER: &str = "the nodes of an embedded cluster use the real clock, so results depend on the speed of the machine (only \
    `target: embedded` has a virtual clock)";

fn draws_by_itself(target: &str) -> String {
    format!(
        "the server `{target}` makes new random choices in every run, such as which keys it evicts (only `target: embedded` \
         repeats them)"
    )
}

fn by_chance(plan: &Plan) -> Option<String> {
    plan.phases.iter().find_map(|phase| match &phase.action {
        Action::Pause(_) => None,
        Action::Load(load) => Some(format!("phase `{}` {}", phase.name, chance(load)?)),
    })
}

/// Returns what makes the requests of a load non-deterministic, if anything does.
fn chance(load: &Load) -> Option<String> {
    if load.until.elapsed().is_some() {
        Some("ends after a time instead of a fixed number of requests".to_owned())
    } else if load.clients > 1 {
        Some(format!(
            "has {} clients, whose requests arrive in random order",
            load.clients
        ))
    } else if load.is_open_loop() {
        Some(
            "sends requests at scheduled times, so the machine's speed decides how many of them the server gets at once"
                .to_owned(),
        )
    } else {
        None
    }
}

/// Compares one metric in a variant of the baseline and of the candidate. Returns `None` if the baseline does not have
/// the metric. A change within the standard deviation of the repetitions in `seeds` is no regression.
pub(super) fn gate(
    figure: &Figure,
    [(plan, baseline), (other_plan, candidate)]: [(&Plan, &VariantRecord); 2],
    (allowed, allowances): (Amount, &[Allowance]),
    seeds: &VariantRecord,
) -> Option<ExactGate> {
    let before = Selector::of(plan, figure.metric)?;
    let now = Selector::of(other_plan, figure.metric).unwrap_or(before);
    let finite = |value: Option<f64>| value.filter(|value| value.is_finite());
    // Only repetitions with the same number have the same seed.
    let common = baseline
        .repetitions
        .len()
        .min(candidate.repetitions.len())
        .max(1);
    let old_value = finite(before.over(baseline.repetitions.iter().take(common)))?;
    let new_value = finite(now.over(candidate.repetitions.iter().take(common)));
    let repetitions = || baseline.repetitions.iter().zip(&candidate.repetitions);
    if repetitions().any(|(a, b)| is_of_other_size(figure.metric, a, b)) {
        return None;
    }
    let values = |(a, b)| finite(before.of_repetition(a)).zip(finite(now.of_repetition(b)));
    let difference = repetitions()
        .filter_map(values)
        .map(|(a, b)| (a - b).abs())
        .fold(0.0, f64::max);
    let better = figure.better();
    let may_be_price = !is_chosen_group(figure, plan, allowances);
    let (prices, others): (Vec<_>, Vec<_>) = repetitions().partition(|(a, b)| {
        may_be_price && is_price_of_a_gain(figure.metric, [plan, other_plan], a, b)
    });
    let prices = prices.into_iter().filter_map(values);
    let price = prices.map(|(a, b)| better.worse_by(a, b)).sum::<f64>() / common as f64;
    let worse_by = new_value.map(|now| better.worse_by(old_value, now) - price);
    let worse_by = worse_by
        .filter(|by| *by > ROUNDING && !others.is_empty())
        .unwrap_or(0.0);
    let each: Vec<f64> = seeds
        .repetitions
        .iter()
        .filter_map(|one| before.of_repetition(one))
        .collect();
    let scatter = Summary::of(&each).map_or(0.0, |all| all.standard_deviation);
    let tolerance = match allowed.beside(old_value) {
        // The seeds may differ widely, and still agree that the tolerance is exceeded.
        given
            if given > 0.0
                && interval(before, baseline, candidate)
                    .is_some_and(|ends| least_worse_by(better, ends) > given) =>
        {
            given
        }
        given if worse_by > given + ROUNDING && worse_by < scatter => scatter,
        given => given,
    };
    Some(ExactGate {
        variant: baseline.label.clone(),
        figure: figure.name.clone(),
        baseline: old_value,
        candidate: new_value,
        difference,
        worse_by,
        tolerance,
        held: new_value.is_some() && worse_by <= tolerance + ROUNDING,
    })
}

/// The confidence interval of the value `now` minus that `before`, from the differences with each seed.
pub(super) fn interval(
    metric: Selector<'_>,
    before: &VariantRecord,
    now: &VariantRecord,
) -> Option<(f64, f64)> {
    let pairs = before.repetitions.iter().zip(&now.repetitions);
    let differences = pairs.filter_map(|(before, now)| {
        Some(metric.of_repetition(now)? - metric.of_repetition(before)?)
    });
    let differences =
        Summary::of(&differences.collect::<Vec<_>>()).filter(|all| all.count >= SEEDS_MIN)?;
    differences.mean_interval(LEVEL)
}

/// The smallest regression among the differences from `low` to `high`.
pub(super) fn least_worse_by(better: Better, (low, high): (f64, f64)) -> f64 {
    better.worse_by(0.0, low.max(0.0).min(high))
}

/// Whether `metric` is the optimal hit ratio, and was computed for caches of different sizes.
fn is_of_other_size(metric: AnyMetric, before: &Repetition, now: &Repetition) -> bool {
    let AnyMetric::Phase(phase, _, PhaseMeasure::IdealHitRatio) = metric else {
        return false;
    };
    let room = |one: &Repetition| Some(one.phases.get(phase)?.drawn.as_ref()?.ideal?.room_keys);
    room(before) != room(now)
}

/// Whether `figure` counts the survivors of a group that the workload's `answer` or a tolerance names. Other keys are no substitute for these.
fn is_chosen_group(figure: &Figure, plan: &Plan, allowances: &[Allowance]) -> bool {
    let has_own_tolerance = |one: &Allowance| figure.is_singled_out_by(one);
    matches!(
        figure.leader(),
        AnyMetric::Run(RunMeasure::GroupSurvivors(_))
    ) && (plan.answer_metrics().any(|metric| metric == figure.metric)
        || allowances.iter().any(has_own_tolerance))
}

/// Whether `metric` can be worse in `now` although the cache is no worse. Without these exceptions, a policy that keeps more popular
/// keys would fail the gate, and so would a server that fits more keys into the same memory.
fn is_price_of_a_gain(
    metric: AnyMetric,
    [plan, other_plan]: [&Plan; 2],
    before: &Repetition,
    now: &Repetition,
) -> bool {
    let present = |one: &Repetition| Some(one.survival.as_ref()?.present);
    let gained_accesses = || {
        let accesses = |one: &Repetition| {
            one.survival
                .as_ref()?
                .accesses_of_survivors(plan.keys.count)
        };
        Some(accesses(now)? - accesses(before)?)
    };
    match metric {
        // Groups compete for memory, so the keys that one has lost may have been replaced by keys that were accessed as often.
        AnyMetric::Run(RunMeasure::GroupSurvivors(_) | RunMeasure::GroupSurvival(_)) => {
            present(now) >= present(before)
                && gained_accesses().is_some_and(|gain| gain >= -ROUNDING)
        }
        // Exact LRU is not the best policy.
        AnyMetric::Run(RunMeasure::Fidelity) => {
            let hit_ratio = |one| Scope::ALL.metric(PhaseMeasure::HitRatio).of_repetition(one);
            present(now) > present(before)
                || hit_ratio(now) > hit_ratio(before)
                || gained_accesses().is_some_and(|gain| gain > ROUNDING)
        }
        // A full cache uses its limit, give or take a key. For a capacity in keys, the bytes per key tell the same more exactly.
        AnyMetric::Run(RunMeasure::FinalMemory) => {
            let was_full = before
                .samples
                .last()
                .is_some_and(|last| last.evicted_keys > 0)
                || before
                    .phases
                    .iter()
                    .any(|one| one.errors.contains_key("OOM"));
            let has_limit = (1..=before.maxmemory_bytes).contains(&now.maxmemory_bytes);
            let has_no_more_keys = matches!(
                (plan.capacity, other_plan.capacity),
                (Capacity::Keys(before), Capacity::Keys(now)) if now <= before
            );
            was_full && has_limit || has_no_more_keys
        }
        AnyMetric::Phase(phase, _, measure) => {
            let load = plan.phases.get(phase).and_then(|one| one.load());
            let phases = before.phases.get(phase).zip(now.phases.get(phase));
            let Some((load, (a, b))) = load.filter(|one| one.recorded.is_some()).zip(phases) else {
                return false;
            };
            match measure {
                // The application has stopped repeating reads.
                PhaseMeasure::HitRatio => b.misses == a.misses && b.hits < a.hits,
                // The writes of `on_miss` are judged as misses.
                PhaseMeasure::Operations if changes::fills_misses(load) => {
                    b.operations.saturating_sub(b.misses) <= a.operations.saturating_sub(a.misses)
                }
                _ => false,
            }
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture::{self, zipf_read};
    use cachebench_model::recording::packed_columns::{pack_bits, unpack_bits};
    use cachebench_workload::objectives::ToleranceKind;

    const PHASES: &str = "keys: { count: 9 }\nphases: [save: {}, read: {}, flood: {}]\n";

    /// One repetition has no scatter, so the smallest change counts.
    fn lru_flood() -> Recording {
        let mut recording = fixture::lru_flood();
        (recording.variants.iter_mut()).for_each(|one| one.repetitions.truncate(1));
        recording
    }

    fn failed(gates: &[ExactGate]) -> Vec<(&str, &str)> {
        let failed = gates.iter().filter(|gate| !gate.held);
        failed
            .map(|gate| (gate.variant.as_str(), gate.figure.as_str()))
            .collect()
    }

    #[test]
    fn a_run_passes_a_gate_with_itself_as_the_baseline() {
        let gates = decide(&lru_flood(), &lru_flood(), &[]);
        assert_eq!(gates.len(), 11 * 6, "eleven figures in six cells");
        assert!(failed(&gates).is_empty());
    }

    #[test]
    fn a_single_missing_survivor_fails_without_a_tolerance() {
        let (baseline, mut candidate) = (lru_flood(), lru_flood());
        let survival = candidate.variants[0].repetitions[0]
            .survival
            .as_mut()
            .unwrap();
        survival.groups[0].present -= 1;
        survival.present -= 1;
        let expected = [
            ("allkeys-lru", "survivors"),
            ("allkeys-lru", "survivors of read"),
            ("allkeys-lru", "survival.read"),
        ];
        assert_eq!(failed(&decide(&baseline, &candidate, &[])), expected);
        let tolerance = Tolerance {
            of: ToleranceKind::Survivors,
            most: 1.0,
        };
        assert!(failed(&decide(&baseline, &candidate, &[tolerance])).is_empty());
    }

    #[test]
    fn other_keys_do_not_replace_those_of_a_group_that_the_user_has_named() {
        let (mut baseline, mut candidate) = (lru_flood(), lru_flood());
        let survival = candidate.variants[0].repetitions[0]
            .survival
            .as_mut()
            .unwrap();
        survival.groups[0].present -= 500;
        survival.groups[1].present += 500;
        let lost = [("allkeys-lru", "survival.read")];
        assert_eq!(failed(&compare(&baseline, &candidate, &[], None)), []);
        let tolerance =
            crate::gate::figures::allowance("", "survival.read=1%", &baseline.plan).unwrap();
        assert_eq!(
            failed(&compare(&baseline, &candidate, &[tolerance], None)),
            lost
        );
        baseline.plan.answer = vec![(
            "survival.read".to_owned(),
            AnyMetric::Run(RunMeasure::GroupSurvival(0)),
        )];
        assert_eq!(failed(&compare(&baseline, &candidate, &[], None)), lost);
    }

    /// Tests each metric once with a better and once with a worse value.
    #[test]
    fn improvements_pass_and_regressions_fail() {
        type Change = fn(&mut Repetition);
        let changes: [(&str, Change); 4] = [
            ("read.hit_ratio", |one| {
                one.phases[1].hits += 100;
                one.phases[1].misses -= 100;
            }),
            ("survivors", |one| {
                one.survival.as_mut().unwrap().present += 1;
            }),
            ("evicted keys", |one| {
                one.samples.last_mut().unwrap().evicted_keys -= 1;
            }),
            ("bytes per key", |one| {
                one.samples.last_mut().unwrap().used_memory_bytes -= 10_000;
            }),
        ];
        for (figure, improve) in changes {
            let mut worse = lru_flood();
            worse.plan.phases = cachebench_workload::parse(PHASES).unwrap().phases;
            for one in worse
                .variants
                .iter_mut()
                .flat_map(|variant| &mut variant.repetitions)
            {
                (one.phases[1].hits, one.phases[1].misses) = (800, 200);
            }
            let mut better = worse.clone();
            improve(&mut better.variants[0].repetitions[0]);
            assert!(failed(&decide(&worse, &better, &[])).is_empty(), "{figure}");
            let reverse = decide(&better, &worse, &[]);
            // The figures that follow from it come later.
            assert_eq!(failed(&reverse).first(), Some(&("allkeys-lru", figure)));
        }
    }

    /// A full cache can keep a key only in the place of another one. Here, a key with two accesses replaces one that
    /// was only written.
    #[test]
    fn a_group_may_lose_keys_to_groups_with_more_accesses() {
        let before = lru_flood();
        let mut after = before.clone();
        let survival = after.variants[0].repetitions[0].survival.as_mut().unwrap();
        let mut present = unpack_bits(&survival.present_bits, 10_000).unwrap();
        let read = present[..1000].iter().position(|is| !is).unwrap();
        let unread = 1000 + present[1000..5000].iter().position(|is| *is).unwrap();
        present.swap(read, unread);
        survival.present_bits = pack_bits(present);
        survival.groups[0].present += 1;
        survival.groups[1].present -= 1;
        assert!(failed(&decide(&before, &after, &[])).is_empty());
        let reverse = decide(&after, &before, &[]);
        let expected = ["survivors of read", "survival.read"].map(|name| ("allkeys-lru", name));
        assert_eq!(failed(&reverse), expected);
    }

    #[test]
    fn a_missing_metric_fails() {
        let (baseline, mut candidate) = (lru_flood(), lru_flood());
        candidate.variants[0].repetitions.clear();
        assert_eq!(failed(&decide(&baseline, &candidate, &[])).len(), 11);
    }

    /// A simulation counts other memory than a server, or none.
    #[test]
    fn a_server_and_a_simulation_are_compared_only_with_a_tolerance() {
        let (server, mut simulation) = (lru_flood(), lru_flood());
        SIMULATED.clone_into(&mut simulation.server.target);
        assert!(decide(&simulation, &server, &[]).is_empty());
        let tolerance = |of| Tolerance { of, most: 1e9 };
        let tolerances = [ToleranceKind::BytesPerKey, ToleranceKind::EvictedKeys].map(tolerance);
        let gates = decide(&simulation, &server, &tolerances);
        assert!(gates.iter().all(|gate| gate.figure == "evicted keys") && gates.len() == 6);
        assert_eq!(decide(&simulation, &simulation, &[]).len(), 11 * 6);
        let configuration = &mut simulation.server.configuration;
        configuration.insert(SAMPLE.to_owned(), "10%".to_owned());
        assert!(decide(&simulation, &simulation, &[]).is_empty());
    }

    #[test]
    fn random_metrics_are_compared_only_with_a_tolerance() {
        let mut real = zipf_read();
        real.plan.target = Target::Embedded {
            clock: ClockKind::Real,
        };
        assert!(decide(&real, &real, &[]).is_empty());
        let tolerance = Tolerance {
            of: ToleranceKind::EvictedKeys,
            most: 10.0,
        };
        assert_eq!(decide(&real, &real, &[tolerance]).len(), 1);
        assert!(
            nondeterminism_reason(&real)
                .unwrap()
                .contains("virtual clock")
        );
    }

    #[test]
    fn the_reason_names_the_phase() {
        let mut recording = zipf_read();
        recording.plan =
            cachebench_workload::parse("keys: { count: 9 }\nphases: [{ save: { clients: 4 } }]\n")
                .unwrap();
        let why = nondeterminism_reason(&recording).unwrap();
        assert!(why.starts_with("phase `save` has 4 clients"), "{why}");
    }
}
