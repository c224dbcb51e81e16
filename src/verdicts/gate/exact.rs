//! Compares the metrics of a run that do not depend on speed with those of a baseline, such as hit ratios, survivors and memory.
//!
//! With the virtual clock, a single connection and a fixed number of requests, these metrics are the same in every run. For other runs,
//! the comparison allows for their variation. A gate fails only if a metric is worse; [`cachebench_model::plan::Better`] defines the
//! direction.

use super::comparable::matching_variants;
use super::coverage::Coverage;
pub use super::figure_gate::{ExactGate, FigureGate};
use super::figures::Figure;
use super::{behaviour, changes, settings, side_effects};
use crate::difference::runs::{Compared, Measured, Side};
use crate::difference::{Difference, Doubt, Margin, ROUNDING};
use crate::verdict::Passage;
use cachebench_model::plan::Plan;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::recording::search::Found;
use cachebench_workload::tolerance::{Allowance, Amount};

/// Compares the metrics of all variants that both recordings have. The gates are in the order of the variants and their figures.
pub fn compare(
    baseline: &Recording,
    candidate: &Recording,
    allowances: &[Allowance],
) -> Vec<FigureGate> {
    let coverage = Coverage::of(baseline, candidate, allowances);
    let mut gates = Vec::new();
    for variants in matching_variants(baseline, candidate) {
        for figure in &coverage.figures {
            let Ok(allowed) = coverage.allowed(figure, variants) else {
                continue;
            };
            let is_stated = figure.tolerance(allowances).is_some() || figure.is_requests();
            let compare = |measured: &Measured<'_>| {
                if is_stated || measured.is_exact() {
                    measured.compare(Some(allowed))
                } else {
                    measured.compare_varying()
                }
            };
            gates.extend(gate(
                figure,
                [baseline, candidate],
                variants,
                (allowed, allowances),
                &compare,
            ));
        }
    }
    side_effects::excuse(&mut gates, [baseline, candidate], allowances);
    gates
}

/// Whether the same two workloads would give the same metrics again. A simulation evicts other random keys than a server.
pub fn repeat_exactly(baseline: &Recording, candidate: &Recording) -> bool {
    let repeats = |run: &Recording| {
        if is_simulated(run) {
            !run.server.configuration.contains_key(SAMPLE)
        } else {
            run.experiment.plans().all(is_deterministic)
        }
    };
    repeats(baseline) && repeats(candidate) && is_simulated(baseline) == is_simulated(candidate)
}

pub fn is_simulated(recording: &Recording) -> bool {
    recording.server.target == SIMULATED
}

/// Only the embedded server on its virtual clock repeats its random choices. The requests must not depend on the machine's speed either,
/// as those of several clients, of parallel phases, of a rate and of a duration do.
pub fn is_deterministic(plan: &Plan) -> bool {
    plan.target.has_virtual_clock()
        && plan.phases.iter().all(|phase| !phase.beside)
        && plan
            .loads()
            .all(|load| load.until.elapsed().is_none() && load.clients <= 1 && !load.is_open_loop())
}

/// The target in the recording of a simulation.
pub const SIMULATED: &str = "simulated";

/// The setting of a simulation that contains the share of the simulated keys. It is absent if all keys were simulated.
pub const SAMPLE: &str = "sample";

/// Compares one figure in a variant of the baseline and in one of the candidate, which have these indices. Returns `None` if the
/// baseline does not have the figure.
pub(super) fn gate(
    figure: &Figure,
    [baseline, candidate]: [&Recording; 2],
    (first, other): (usize, usize),
    (allowed, allowances): (Amount, &[Allowance]),
    compare: &dyn Fn(&Measured<'_>) -> Compared,
) -> Option<FigureGate> {
    let sides = [Side::of(baseline, first)?, Side::of(candidate, other)?];
    let [before, now] = sides.map(|side| side.variant);
    let mut repetitions = before.repetitions.iter().zip(&now.repetitions);
    if repetitions.any(|(a, b)| is_of_other_size(figure.metric, a, b)) {
        return None;
    }
    let metric = figure.compared(baseline.first_plan(), allowances)?;
    let measured = Measured::of(metric, sides);
    let compared = match &measured {
        Some(measured) => compare(measured),
        None => Compared {
            values: [metric.selector.value(before)?, f64::NAN],
            difference: Difference::Missing,
            worse_by: 0.0,
            variation: 0.0,
        },
    };
    let [old_value, new_value] = compared
        .values
        .map(|value| value.is_finite().then_some(value));
    let worse_by = Some(compared.worse_by).filter(|by| by.is_finite() && *by > ROUNDING);
    let differences = measured.iter().flat_map(Measured::differences);
    let gate = ExactGate {
        variant: before.label.clone(),
        figure: figure.name.clone(),
        baseline: old_value?,
        candidate: new_value,
        difference: differences.map(f64::abs).fold(0.0, f64::max),
        worse_by: worse_by.unwrap_or(0.0),
        tolerance: match (compared.difference, worse_by) {
            (Difference::Within(Margin::Variation), Some(_)) => compared.variation,
            _ => allowed.beside(old_value?),
        },
        held: Passage::of(compared.difference) == Passage::Passed,
    };
    let is_limited = !gate.held && is_limited_search(figure, &gate, sides[1]);
    Some(FigureGate {
        gate,
        figure: figure.clone(),
        variant: other,
        difference: if is_limited {
            Difference::Unclear(Doubt::LimitedSearch)
        } else {
            compared.difference
        },
        allowed,
        interval: measured.and_then(|measured| measured.by_seed()),
        is_never: compared.values[1] == f64::INFINITY,
    })
}

/// Whether `figure` is the highest rate of a search that the machine of the load generator has limited.
fn is_limited_search(figure: &Figure, gate: &ExactGate, candidate: Side<'_>) -> bool {
    let AnyMetric::Phase(phase, _, PhaseMeasure::HighestRate) = figure.metric else {
        return false;
    };
    let phase = candidate.run.first_plan().phases.get(phase);
    let wanted = gate.baseline - gate.tolerance;
    phase
        .and_then(|phase| Found::excuse(candidate.variant, &phase.name, wanted))
        .is_some_and(|excuse| excuse.suffices)
}

/// Doubts the losses that the releases alone can have caused, unless the user has changed a setting too.
pub fn excuse_releases(
    gates: &mut [FigureGate],
    baseline: (&Recording, &Provenance),
    candidate: (&Recording, &Provenance),
) {
    if settings::are_changed(baseline.0, candidate.0) {
        return;
    }
    let variants = behaviour::pairs(baseline, candidate);
    for one in gates.iter_mut().filter(|one| !one.gate.held) {
        let gate = &one.gate;
        let own = variants
            .iter()
            .find(|[before, _]| before.variant.label == gate.variant);
        let most = own.map_or(0.0, |[before, now]| {
            behaviour::explained(*before, *now, &one.figure, gate.baseline)
        });
        if most > 0.0 && gate.worse_by <= gate.tolerance + most {
            one.difference = Difference::Unclear(Doubt::OtherRelease);
        }
    }
}

/// Chooses the gates that say something. One that only repeats another, as the misses repeat the hit ratio, is left out. In a phase with
/// another trace, the hit ratio does not tell the numbers of requests and misses.
pub(super) fn telling<'a>(gates: &'a [FigureGate], runs: [&Recording; 2]) -> Vec<&'a FigureGate> {
    let retraced = changes::phases_with_other_trace(runs[0], runs[1]);
    let is_telling = |one: &&FigureGate| {
        let FigureGate { figure, gate, .. } = one;
        let mut others = gates.iter().filter(|other| other.variant == one.variant);
        let leader = others.find(|other| other.figure.metric == figure.leader());
        let is_always_told = figure.is_main()
            || figure.is_requests()
            || figure.is_speed
            || figure.measure_in(&retraced) == Some(PhaseMeasure::Misses)
            || one.allowed.beside(gate.baseline) > 0.0;
        is_always_told
            || match leader {
                Some(leader) if leader.figure.metric != figure.metric => {
                    leader.gate.held && !gate.held
                }
                _ => !gate.held || gate.difference > 0.0,
            }
    };
    gates.iter().filter(is_telling).collect()
}

/// Whether `metric` is the optimal hit ratio, and was computed for caches of different sizes.
fn is_of_other_size(metric: AnyMetric, before: &Repetition, now: &Repetition) -> bool {
    let AnyMetric::Phase(phase, _, PhaseMeasure::IdealHitRatio) = metric else {
        return false;
    };
    let room = |one: &Repetition| Some(one.phases.get(phase)?.drawn.as_ref()?.ideal?.room_keys);
    room(before) != room(now)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::RunMeasure;
    use cachebench_model::plan::{ClockKind, Target};
    use cachebench_model::recording::fixture::{self, zipf_read};
    use cachebench_model::recording::packed_columns::{pack_bits, unpack_bits};

    const PHASES: &str = "keys: { count: 9 }\nphases: [save: {}, read: {}, flood: {}]\n";

    /// One repetition has no scatter, so the smallest change counts.
    fn lru_flood() -> Recording {
        let mut recording = fixture::lru_flood();
        (recording.variants.iter_mut()).for_each(|one| one.repetitions.truncate(1));
        recording
    }

    fn decide(
        baseline: &Recording,
        candidate: &Recording,
        tolerances: &[Allowance],
    ) -> Vec<ExactGate> {
        let mut gates = compare(baseline, candidate, tolerances);
        gates.sort_by_key(|compared| !compared.figure.is_main());
        gates.into_iter().map(|compared| compared.gate).collect()
    }

    fn tolerance(name: &str, most: f64) -> Allowance {
        Allowance {
            name: name.to_owned(),
            amount: Amount::Absolute(most),
        }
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
        // The total of all survivors follows from that of the group.
        let expected = [
            ("allkeys-lru", "survivors of read"),
            ("allkeys-lru", "survival.read"),
        ];
        assert_eq!(failed(&decide(&baseline, &candidate, &[])), expected);
        let tolerance = tolerance("survivors", 1.0);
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
        assert_eq!(failed(&decide(&baseline, &candidate, &[])), []);
        let tolerance =
            crate::gate::figures::allowance("", "survival.read=1%", baseline.first_plan()).unwrap();
        assert_eq!(failed(&decide(&baseline, &candidate, &[tolerance])), lost);
        for own in baseline.experiment.plans_mut() {
            own.answer = vec![(
                "survival.read".to_owned(),
                AnyMetric::Run(RunMeasure::GroupSurvival(0)),
            )];
        }
        assert_eq!(failed(&decide(&baseline, &candidate, &[])), lost);
    }

    /// A run with 20,000 reads, of which so many are hits, and with these keys and bytes at its end.
    fn cache(clock: ClockKind, hits: u64, keys: u64, bytes: u64) -> Recording {
        let mut run = zipf_read();
        run.experiment = cachebench_workload::parse(
            "keys: 9\nphases: [save, mix: { operations: get, count: 9 }]",
        )
        .unwrap();
        run.experiment.variants[0].plan.target = Target::Embedded { clock };
        let repetition = &mut run.variants[0].repetitions[0];
        let mix = &mut repetition.phases[1];
        mix.hits = hits;
        mix.misses = 20_000 - hits;
        let first = &mut repetition.samples[0];
        first.keys = 0;
        first.used_memory_bytes = 1_000_000;
        let last = repetition.samples.last_mut().unwrap();
        last.keys = keys;
        last.used_memory_bytes = bytes;
        last.evicted_keys = 20_000 - hits;
        run
    }

    fn difference(baseline: &Recording, candidate: &Recording, name: &str) -> Difference {
        let mut gates = compare(baseline, candidate, &[]).into_iter();
        gates
            .find(|one| one.figure.name == name)
            .unwrap()
            .difference
    }

    /// At 65% of 20,000 reads, the standard error of a difference is 0.48 points.
    #[test]
    fn results_that_vary_are_compared_without_a_tolerance() {
        let run = |hits, bytes| cache(ClockKind::Real, hits, 1000, bytes);
        let usual = Difference::Within(Margin::Variation);
        let baseline = run(13_000, 5_000_000);
        for (hits, expected) in [
            (12_900, usual),
            (12_800, Difference::Unclear(Doubt::Chance)),
            (12_400, Difference::Worse),
        ] {
            let found = difference(&baseline, &run(hits, 5_000_000), "mix.hit_ratio");
            assert_eq!(found, expected, "{hits}");
        }
        for (bytes, expected) in [(5_100_000, usual), (6_000_000, Difference::Worse)] {
            let found = difference(&baseline, &run(13_000, bytes), "bytes_per_key");
            assert_eq!(found, expected, "{bytes}");
        }
        for (hits, standard_deviation, expected) in [
            (12_800, 0.001, Difference::Worse),
            (12_800, 0.007, usual),
            (12_500, 0.007, Difference::Worse),
            (12_500, 0.01, usual),
        ] {
            let mut candidate = run(hits, 5_000_000);
            candidate.seed_variation = vec![cachebench_model::recording::records::SeedVariation {
                variant: 0,
                figure: "mix.hit_ratio".to_owned(),
                standard_deviation,
            }];
            assert_eq!(difference(&baseline, &candidate, "mix.hit_ratio"), expected);
        }
    }

    /// The empty server has 1 MB, and each key 4 kB.
    #[test]
    fn the_side_effects_of_a_smaller_cache_are_not_judged() {
        let baseline = cache(ClockKind::Virtual, 13_000, 1000, 5_000_000);
        let smaller = |bytes| cache(ClockKind::Virtual, 12_700, 900, bytes);
        let tolerances = [tolerance("hit_ratio", 0.02)];
        let failures = |bytes| {
            let gates = decide(&baseline, &smaller(bytes), &tolerances);
            let names = failed(&gates).into_iter().map(|(_, name)| name.to_owned());
            names.collect::<Vec<_>>()
        };
        assert_eq!(failures(4_600_000), [""; 0]);
        assert_eq!(failures(4_690_000), ["bytes_per_key"]);
    }

    #[test]
    fn parallel_phases_do_not_repeat_exactly() {
        let text = "target: { embedded: { clock: virtual } }\nkeys: 9\nphases: [ parallel: [read, flood] ]";
        let experiment = cachebench_workload::parse(text).unwrap();
        assert!(!is_deterministic(experiment.first()));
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
            ("server.evicted_keys", |repetition| {
                repetition.samples.last_mut().unwrap().evicted_keys -= 1;
            }),
            ("bytes_per_key", |repetition| {
                repetition.samples.last_mut().unwrap().used_memory_bytes -= 10_000;
            }),
        ];
        for (figure, improve) in changes {
            let mut worse = lru_flood();
            for own in worse.experiment.plans_mut() {
                own.phases = cachebench_workload::parse(PHASES)
                    .unwrap()
                    .first()
                    .phases
                    .clone();
            }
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

    fn compared(
        baseline: &Recording,
        candidate: &Recording,
        tolerances: &[Allowance],
    ) -> Vec<String> {
        let gates = decide(baseline, candidate, tolerances).into_iter();
        gates.map(|gate| gate.figure).collect()
    }

    /// A simulation counts other memory than a server, or none.
    #[test]
    fn a_server_and_a_simulation_are_not_compared_in_memory() {
        let server = cache(ClockKind::Virtual, 13_000, 1000, 5_000_000);
        let mut simulation = server.clone();
        SIMULATED.clone_into(&mut simulation.server.target);
        assert_eq!(compared(&simulation, &server, &[]), ["mix.hit_ratio"]);
        let tolerances = ["bytes_per_key", "evicted_keys"].map(|name| tolerance(name, 1e9));
        assert_eq!(
            compared(&simulation, &server, &tolerances),
            ["mix.hit_ratio", "server.evicted_keys"]
        );
        let has_evictions =
            |run: &Recording| compared(run, run, &[]).contains(&"server.evicted_keys".to_owned());
        assert!(has_evictions(&simulation));
        let configuration = &mut simulation.server.configuration;
        configuration.insert(SAMPLE.to_owned(), "10%".to_owned());
        assert!(!has_evictions(&simulation));
    }

    #[test]
    fn evictions_that_vary_are_compared_only_with_a_tolerance() {
        let real = cache(ClockKind::Real, 13_000, 1000, 5_000_000);
        assert_eq!(
            compared(&real, &real, &[]),
            ["mix.hit_ratio", "bytes_per_key", "final_memory"]
        );
        let tolerance = tolerance("evicted_keys", 10.0);
        assert!(compared(&real, &real, &[tolerance]).contains(&"server.evicted_keys".to_owned()));
        assert!(!repeat_exactly(&real, &real));
    }

    #[test]
    fn several_clients_do_not_repeat_exactly() {
        let text =
            "target: { embedded: { clock: virtual } }\nkeys: 9\nphases: [save: { clients: 4 }]";
        assert!(!is_deterministic(
            cachebench_workload::parse(text).unwrap().first()
        ));
    }
}
