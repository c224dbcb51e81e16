//! Finds reads that got nil for a key that must have been there. No tolerance of the hit ratio excuses those.
//!
//! Both servers get the same requests. So the baseline shows which keys were stored, if nothing can have removed a key, and no read can
//! have overtaken the first write of its key.

use super::metric::Rules;
use super::sample::{Sample, Samples};
use crate::gate::limits::{Stance, stance};
use cachebench_model::command_table::{Command, Write};
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::plan::{Load, LostReplies, Operation, PhaseEnd, Plan, ReadFrom, Ttl};
use cachebench_model::recording::records::{Recording, Repetition};
use cachebench_model::recording::warning::Kind;

/// The misses that the candidate has had beyond those of the baseline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrongNils {
    pub variant: String,
    pub phase: String,
    pub wrong: u64,
    pub reads: u64,
}

pub(super) fn of_whole_runs(both: &[Recording; 2], rules: &Rules) -> Vec<WrongNils> {
    let mut found = Vec::new();
    for (variant, record) in both[1].variants.iter().enumerate() {
        for phase in 0..both[1].experiment.plan(variant).phases.len() {
            let Some([before, now]) = keeping_keys(both, (variant, phase), rules) else {
                continue;
            };
            // Without the counters of the servers, only a baseline without misses shows that nothing was evicted.
            let has_counters = !before.samples.is_empty() && !now.samples.is_empty();
            let (Some(before), Some(now)) = (before.phases.get(phase), now.phases.get(phase))
            else {
                continue;
            };
            let plan = both[1].experiment.plan(variant);
            let has_all_keys = before.misses == 0 && before.hits > 0;
            if now.misses > before.misses
                && (has_counters || has_all_keys)
                && is_determined(plan, phase, has_all_keys)
            {
                found.push(WrongNils {
                    variant: record.label.clone(),
                    phase: now.name.clone(),
                    wrong: now.misses - before.misses,
                    reads: now.hits + now.misses,
                });
            }
        }
    }
    found
}

/// The time slices have far more reads. They count if the baseline has had no miss in them, and no server has a memory limit.
pub fn of_pairs(
    both: &[Recording; 2],
    (variant, phase): (usize, usize),
    pairs: &[Samples],
    rules: &Rules,
) -> Option<WrongNils> {
    let repetitions = keeping_keys(both, (variant, phase), rules)?;
    let plan = both[1].experiment.plan(variant);
    let misses = |sample: &Sample| {
        (sample.reads as f64 * (1.0 - sample.figures.hit_ratio.unwrap_or(1.0))).round() as u64
    };
    let is_unlimited =
        |repetition: &Repetition| repetition.maxmemory_bytes == 0 && !repetition.samples.is_empty();
    let wrong = pairs.iter().map(|pair| misses(&pair.candidate)).sum();
    let is_wrong = wrong > 0
        && pairs.iter().all(|pair| misses(&pair.baseline) == 0)
        && repetitions.into_iter().all(is_unlimited)
        && keeps_keys(plan, phase, f64::INFINITY)
        && is_determined(plan, phase, true);
    is_wrong.then_some(WrongNils {
        variant: both[1].experiment.variants.get(variant)?.label.clone(),
        phase: plan.phases.get(phase)?.name.clone(),
        wrong,
        reads: pairs.iter().map(|pair| pair.candidate.reads).sum(),
    })
}

/// Returns the first repetition of each side, if no key can have gone until the end of the phase, and the user has not allowed misses.
fn keeping_keys<'a>(
    both: &'a [Recording; 2],
    (variant, phase): (usize, usize),
    rules: &Rules,
) -> Option<[&'a Repetition; 2]> {
    let metric = AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::Misses);
    let is_allowed = stance(both[1].experiment.plan(variant), metric) == Stance::Limited
        || rules
            .allowances
            .iter()
            .any(|allowance| allowance.name.ends_with("misses"));
    let [before, now] = both.each_ref().map(|run| {
        let repetition = run.variants.get(variant)?.repetitions.first()?;
        let plan = run.experiment.plan(variant);
        let is_disturbed = [
            Kind::Incident,
            Kind::ForeignDeletions,
            Kind::UncountedEvictions,
            Kind::Outage,
        ];
        let has_removed = repetition
            .samples
            .last()
            .is_some_and(|last| last.evicted_keys > 0 || last.expired_keys > 0);
        // A proxy does not tell of evictions, and some hosted services do not either.
        let may_hide = repetition.maxmemory_bytes > 0
            && (plan.target.is_external() || repetition.samples.is_empty());
        let mut records = repetition.phases.iter().take(plan.together_with(phase).end);
        let age_s = repetition
            .samples
            .last()
            .map_or(f64::INFINITY, |last| last.at_s);
        let is_kept = keeps_keys(plan, phase, age_s)
            && !has_removed
            && !may_hide
            && !is_disturbed.into_iter().any(|kind| run.has_warning(kind))
            && records.all(|record| record.failed() == 0);
        is_kept.then_some(repetition)
    });
    (!is_allowed).then_some([before?, now?])
}

fn loads(plan: &Plan, phases: std::ops::Range<usize>) -> impl Iterator<Item = &Load> {
    plan.phases
        .get(phases)
        .into_iter()
        .flatten()
        .filter_map(|phase| phase.load())
}

/// Whether the workload begins without keys, and neither removes one nor lets one expire until the end of the phase, which is at
/// most `age_s` after the start.
fn keeps_keys(plan: &Plan, phase: usize, age_s: f64) -> bool {
    let outlives = |ttl: &Ttl| match ttl {
        Ttl::None => true,
        // memcached lets keys expire up to a second early.
        Ttl::After(min) | Ttl::Uniform { min, .. } => min.as_secs_f64() > age_s + 1.0,
        _ => false,
    };
    let is_plain = |load: &Load| {
        load.recorded.is_none()
            && outlives(&load.ttl)
            && load.read_from == ReadFrom::Masters
            && load.lost_replies == LostReplies::default()
            && load.operations.iter().all(keeps_its_keys)
    };
    plan.application.is_none()
        && plan.events.is_empty()
        && plan.key_traffic.is_none()
        && plan.existing_keys.is_none()
        && plan.clean_up == CleanUp::Always
        && plan.directive("dbfilename").is_none()
        && loads(plan, 0..plan.together_with(phase).end).all(is_plain)
}

/// The replies of scripts and of the commands of modules can depend on more than the keys, so those never count.
fn keeps_its_keys(operation: &Operation) -> bool {
    let Some(command) =
        Command::named(operation.command()).filter(|command| command.effect.is_some())
    else {
        return false;
    };
    let may_set_ttl = command.in_ms.is_some()
        || command
            .ttl_option
            .is_some_and(|first| operation.words.len() > first);
    let adds = matches!(
        command.write,
        Some(
            Write::Store
                | Write::Increment
                | Write::Decrement
                | Write::Append
                | Write::Bit
                | Write::Put(_)
                | Write::Raise(_)
        )
    );
    operation.only_adds() || adds && !may_set_ttl
}

/// Whether the misses of the phase follow from the requests alone, whatever the speed of the server.
fn is_determined(plan: &Plan, phase: usize, has_all_keys: bool) -> bool {
    let together = plan.together_with(phase);
    let earlier = || loads(plan, 0..together.start);
    let Some(own) = plan.phases.get(phase).and_then(|phase| phase.load()) else {
        return false;
    };
    let is_saved = |load: &Load| {
        load.saves_each_key() && load.keys.start <= own.keys.start && own.keys.end <= load.keys.end
    };
    let is_counted = |load: &Load| matches!(load.until, PhaseEnd::Count(_));
    let has_same_requests = earlier()
        .filter(|load| load.writes())
        .chain([own])
        .all(is_counted);
    let has_no_race = loads(plan, together.clone()).all(|load| !load.writes())
        || together.len() == 1 && own.clients == 1 && own.pipeline == 1;
    has_all_keys && earlier().any(is_saved) || has_same_requests && has_no_race
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture::zipf_read;

    /// The wrong nils if the second phase has had these numbers of misses in 1,000 reads.
    fn wrong(phases: &str, misses: [u64; 2], evicted_keys: u64) -> u64 {
        let both = misses.map(|misses| {
            let mut run = zipf_read();
            run.experiment =
                cachebench_workload::parse(&format!("keys: 100\nphases: [ {phases} ]")).unwrap();
            run.variants.truncate(1);
            run.warnings.clear();
            let repetition = &mut run.variants[0].repetitions[0];
            let last = repetition.samples.last_mut().unwrap();
            (last.evicted_keys, last.expired_keys) = (evicted_keys, 0);
            (repetition.phases[1].hits, repetition.phases[1].misses) = (1000 - misses, misses);
            run
        });
        of_whole_runs(&both, &Rules::default())
            .iter()
            .map(|nils| nils.wrong)
            .sum()
    }

    #[test]
    fn a_miss_is_wrong_only_if_its_key_must_have_been_there() {
        let mix = "mix: { operations: { get: 90%, set: 10% }, for: 1s }";
        let read = "mix: { operations: get, count: 1000 }";
        for (phases, misses, evicted_keys, expected) in [
            (format!("save, {mix}"), [0, 5], 0, 5),
            (format!("save: {{ keys: 0..50 }}, {read}"), [500, 503], 0, 3),
            (
                format!("save, {}", mix.replace("set", "'INCR {key}:n'")),
                [0, 5],
                0,
                5,
            ),
            (
                format!("save, {}", mix.replace("set", "'SET {key} a EX 1'")),
                [0, 5],
                0,
                0,
            ),
            (format!("save, {mix}"), [0, 5], 1, 0),
            (format!("save: {{ ttl: 1h }}, {mix}"), [0, 5], 0, 5),
            (format!("save: {{ ttl: 1s }}, {mix}"), [0, 5], 0, 0),
            (format!("save: {{ keys: 0..50 }}, {mix}"), [0, 5], 0, 0),
            (format!("save, {}", mix.replace("set", "del")), [0, 5], 0, 0),
            (
                format!("mix: {{ name: fill, operations: set, for: 1s }}, {read}"),
                [0, 5],
                0,
                0,
            ),
        ] {
            assert_eq!(wrong(&phases, misses, evicted_keys), expected, "{phases}");
        }
    }
}
