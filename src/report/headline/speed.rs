//! Throughput, latency, and the lag of replicas.

use super::model::Series;
use super::ranking;
use super::run::{Run, Variant, labels};
use super::subject::Subject;
use super::words::list;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::Operation;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{FollowUpCondition, Phase, ReadFrom, chain};
use cachebench_model::recording::bottleneck::KEEPS_UP;
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::pauses::single_pause_s;
use cachebench_model::recording::stalls::SLOW_FACTOR;
use cachebench_model::stats::format;
use cachebench_support::words::counted;
use cachebench_verdicts::findings::ranking::{is_varied_load, leaders};
use cachebench_verdicts::findings::topic::{P99, Topic, searches};
use cachebench_verdicts::findings::{Conclusion, Finding, phases};

const P50: PhaseMeasure = PhaseMeasure::LatencyPercentile(50.0);
/// What a table about speed always has.
const USUAL: [PhaseMeasure; 3] = [PhaseMeasure::Throughput, P50, P99];

/// Whether [`clause`] has this metric.
pub(super) fn is_usual(subject: &Subject<'_>) -> bool {
    matches!(subject.selector, Selector::Requests(scope, measure) if scope.is_whole_phase() && [PhaseMeasure::Throughput, P99].contains(&measure))
}

/// A sentence has room for few phases, but the table of a single variant for all. The throughput of a search is that of one trial.
pub(super) fn of_all_phases<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    if !searches(run.recording).is_empty() {
        return Vec::new();
    }
    phases::measured(run.plan)
        .into_iter()
        .flat_map(|phase| USUAL.map(|measure| run.subject(phase, measure)))
        .collect()
}

/// The metrics that belong beside an answer about speed.
pub(super) fn beside<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let measures = if searches(run.recording).is_empty() {
        &USUAL[..]
    } else {
        &USUAL[1..]
    };
    let deciding = run.asked_phases().into_iter().take(1);
    let speeds =
        deciding.flat_map(|phase| measures.iter().map(|measure| run.subject(phase, *measure)));
    speeds.chain(misses(run)).collect()
}

/// The last hit ratio, if a single variant is asked for its speed and has misses, which are faster than hits.
pub(super) fn misses<'a>(run: &Run<'a>) -> Option<Subject<'a>> {
    let hits = phases::metrics(run.recording, PhaseMeasure::HitRatio).pop()?;
    let is_told = run.is_about(Topic::Speed)
        && !run.is_compared
        && searches(run.recording).is_empty()
        && run.variants[0].value(hits)? < 1.0;
    is_told.then(|| Subject::new(run.plan, hits))
}

pub(super) fn explain(run: &Run<'_>) -> Option<String> {
    if !run.is_about(Topic::Speed) || !searches(run.recording).is_empty() {
        return None;
    }
    let phase = *run.asked_phases().first()?;
    if !run.is_compared {
        let sequence = sequences(run, phase).find(|sequence| sequence.slow.is_some())?;
        return Some(format!(
            "That is for single commands; a whole `{}` request usually took {}, and mostly waited for `{}`.",
            sequence.first.name,
            format::seconds(sequence.whole_s),
            sequence.slow?.name
        ));
    }
    let behind = run.variants.iter().filter_map(|variant| {
        Some(format!(
            "{} with {}",
            shortfall(*variant, phase)?,
            variant.label
        ))
    });
    let behind: Vec<_> = behind.collect();
    (!behind.is_empty()).then(|| {
        format!(
            "Per second, the server answered {}.",
            format::list(&behind, 3)
        )
    })
}

fn value(variant: Variant<'_>, phase: &Phase, measure: PhaseMeasure) -> Option<f64> {
    variant.value(Scope::phase(&phase.name).metric(measure))
}

fn offered_rate(variant: Variant<'_>, phase: &Phase) -> Option<f64> {
    Scope::phase(&phase.name)
        .phases(&variant.record.repetitions)
        .find_map(|record| record.offered_rate)
}

/// Such as `only 30k of the scheduled 50k`, if the server has answered too few requests of `phase`.
fn shortfall(variant: Variant<'_>, phase: &Phase) -> Option<String> {
    let answered = value(variant, phase, PhaseMeasure::Throughput)?;
    let offered = offered_rate(variant, phase)?;
    // A pause at the end of a phase makes it longer, and so lowers its throughput although every request is answered.
    let has_only_paused = value(variant, phase, PhaseMeasure::Unanswered) == Some(0.0)
        && single_pause_s(variant.record, &phase.name).is_some();
    (answered < KEEPS_UP * offered && !has_only_paused).then(|| {
        format!(
            "only {} of the scheduled {}",
            format::short(answered),
            format::short(offered)
        )
    })
}

/// The time of a whole sequence of commands is told if this share of the requests has it.
const COMMON: f64 = 0.25;

/// A request that consists of several commands. The figures of a phase pool those.
struct Sequence<'a> {
    first: &'a Operation,
    whole_s: f64,
    /// A command that is far slower than the first, as WAIT is after SET.
    slow: Option<&'a Operation>,
}

fn common_sequence<'a>(run: &Run<'a>) -> Option<Sequence<'a>> {
    if !run.is_about(Topic::Speed) || run.is_compared || !searches(run.recording).is_empty() {
        return None;
    }
    let phase = *run.asked_phases().first()?;
    sequences(run, phase).find(|sequence| sequence.first.share >= COMMON && sequence.slow.is_none())
}

pub(super) fn tell_whole_request(run: &Run<'_>) -> Option<String> {
    common_sequence(run).map(|sequence| {
        format!(
            "A whole `{}` request usually took {}.",
            sequence.first.name,
            format::seconds(sequence.whole_s)
        )
    })
}

pub(super) fn series_of_whole_request(run: &Run<'_>) -> Option<Series> {
    let whole_s = common_sequence(run)?.whole_s;
    Some(Series::named("whole request").with(&run.each_variant(|_| Some(whole_s)), format::seconds))
}

fn sequences<'a>(run: &Run<'a>, phase: &'a Phase) -> impl Iterator<Item = Sequence<'a>> {
    let operations = phase.load().map_or(&[][..], |load| &load.operations);
    let median_s = |index: usize| {
        run.variants[0].value(
            Scope::phase(&phase.name)
                .operation(&operations[index].name)
                .metric(P50),
        )
    };
    let is_sure = |index: usize| {
        operations[index]
            .follow
            .is_some_and(|next| next.when == FollowUpCondition::Always)
    };
    let firsts =
        (0..operations.len()).filter(|first| operations[*first].share > 0.0 && is_sure(*first));
    let all = firsts.filter_map(|first| {
        let steps: Vec<usize> = chain(operations, first, is_sure).collect();
        let whole_s: f64 = steps
            .iter()
            .map(|step| median_s(*step))
            .sum::<Option<f64>>()?;
        let slow = steps
            .iter()
            .find(|step| median_s(**step) > median_s(first).map(|first_s| SLOW_FACTOR * first_s));
        Some(Sequence {
            first: &operations[first],
            whole_s,
            slow: slow.map(|step| &operations[*step]),
        })
    });
    Vec::from_iter(all).into_iter()
}

/// If only closed loops on one server are compared, their highest throughput is the answer, and the table has the curve.
pub(super) fn peak_of_loads(
    run: &Run<'_>,
    subject: &Subject<'_>,
    finding: &Finding,
) -> Option<String> {
    let (Selector::Requests(scope, PhaseMeasure::Throughput), Conclusion::RankingByGroup { .. }) =
        (subject.selector, &finding.conclusion)
    else {
        return None;
    };
    let is_concurrency = |dimension: &Dimension| {
        dimension.labels.len() == 1 || ["clients", "pipeline"].contains(&dimension.name.as_str())
    };
    let dimensions = &run.experiment.dimensions();
    if !run.is_about(Topic::Speed)
        || !dimensions.iter().any(is_varied_load)
        || !dimensions.iter().all(is_concurrency)
    {
        return None;
    }
    let leading =
        run.entries(&finding.values[..leaders(run.recording, subject.selector, &finding.values)]);
    let (best, close) = leading.split_first()?;
    let rivals = match close {
        [] => String::new(),
        close => format!("; noise can explain its lead over {}", list(&labels(close))),
    };
    Some(format!(
        "The highest throughput{} was {} with {}, at a p99 latency of {}{rivals}.",
        subject.place,
        subject.format(best.value),
        best.variant.label,
        format::seconds(best.variant.value(scope.metric(P99))?)
    ))
}

/// Gives the speed of a single variant in the phases of its findings.
pub(super) fn clause(run: &Run<'_>) -> Option<String> {
    let asked = run.asked_phases();
    let phases = run.plan.phases.iter().filter(|phase| asked.contains(phase));
    let told: Vec<_> = phases.filter_map(|phase| of_phase(run, phase)).collect();
    (!told.is_empty()).then(|| format!("the server answered {}", told.join("; ")))
}

/// Gives the speed of the deciding phase for an answer about something else, unless the machine spoilt it.
pub(super) fn clause_beside(run: &Run<'_>) -> Option<String> {
    let phase = *run.asked_phases().first()?;
    let is_spoilt = run.recording.is_batched()
        || run
            .recording
            .starved(run.variants[0].record, None)
            .is_some();
    if is_spoilt {
        return None;
    }
    of_phase(run, phase).map(|told| format!("the server answered {told}"))
}

/// Such as `50k requests/s with a p99 latency of 47 µs in phase “mix” (with 8 clients)`. The load says that this need not be the server's limit.
fn of_phase(run: &Run<'_>, phase: &Phase) -> Option<String> {
    let variant = run.variants[0];
    let rate = format::short(value(variant, phase, PhaseMeasure::Throughput)?);
    let shortfall = shortfall(variant, phase);
    let load = match offered_rate(variant, phase) {
        _ if shortfall.is_some() || run.recording.is_plain_bench() => String::new(),
        Some(_) => " (at the scheduled rate)".to_owned(),
        None => format!(
            " (with {})",
            counted(phase.load()?.clients.into(), "client")
        ),
    };
    let p99 = value(variant, phase, P99)
        .map(|p99_s| format!(" with a p99 latency of {}", format::seconds(p99_s)));
    Some(format!(
        "{} {}{}{}{load}",
        shortfall.unwrap_or(rate),
        run.plan.throughput_unit(std::slice::from_ref(phase)),
        p99.unwrap_or_default(),
        run.in_phase(&phase.name)
    ))
}

/// The longest lag in the last phase that read from replicas.
pub(super) fn replica_lag<'a>(run: &Run<'a>) -> Option<Subject<'a>> {
    let mut phases = run.plan.phases.iter();
    let phase = phases.rfind(|phase| {
        phase
            .load()
            .is_some_and(|load| load.read_from != ReadFrom::Masters)
    })?;
    Some(run.subject(phase, PhaseMeasure::ReplicaLagMax))
}

pub(super) fn tell_replica_lag(run: &Run<'_>) -> Option<String> {
    let subject = replica_lag(run)?;
    let lags = run.each_variant(|variant| variant.value(subject.selector));
    let say = |lag: f64| {
        if lag > 0.0 {
            subject.format(lag)
        } else {
            "none".to_owned()
        }
    };
    (!lags.is_empty()).then(|| {
        format!(
            "Longest lag of a replica{}: {}.",
            subject.place,
            ranking::listing(run, &lags, say)
        )
    })
}
