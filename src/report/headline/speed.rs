//! Throughput, latency, and the lag of replicas.

use super::draft::Draft;
use super::model::Series;
use super::run::{Run, Variant, labels};
use super::subject::Subject;
use super::words::{counted, list};
use super::{hit_ratio, ranking};
use cachebench_model::plan::Dimension;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{FollowUpCondition, Phase, ReadFrom, chain};
use cachebench_model::recording::metric::{Scope, Selector};
use cachebench_model::recording::stalls::SLOW_FACTOR;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::ranking::{is_varied_load, leaders};
use cachebench_verdicts::findings::topic::{P99, Topic, searches};
use cachebench_verdicts::findings::{Conclusion, Finding, phases};

/// A server that answers less than this share of the scheduled requests does not keep up with them.
const KEEPS_UP: f64 = 0.95;
/// The time of a sequence of commands begins the answer if this share of the requests has it.
const COMMON: f64 = 0.25;
const P50: PhaseMeasure = PhaseMeasure::LatencyPercentile(50.0);
/// What a table about speed always has.
const USUAL: [PhaseMeasure; 3] = [PhaseMeasure::Throughput, P50, P99];

/// Whether [`clause`] has this metric.
pub(super) fn is_usual(subject: &Subject<'_>) -> bool {
    matches!(subject.selector, Selector::Requests(scope, measure) if scope.is_whole_phase() && [PhaseMeasure::Throughput, P99].contains(&measure))
}

/// Returns the phases of the findings, in the order of the workload.
fn asked<'a>(run: &Run<'a>) -> Vec<&'a Phase> {
    let is_asked = |index: usize| {
        run.findings
            .iter()
            .any(|finding| finding.about.and_then(|metric| metric.phase()) == Some(index))
    };
    let phases = run.plan.phases.iter().enumerate();
    phases
        .filter_map(|(index, phase)| is_asked(index).then_some(phase))
        .collect()
}

fn deciding_phase<'a>(run: &Run<'a>) -> Option<&'a Phase> {
    run.plan.phases.get(run.findings.first()?.about?.phase()?)
}

/// A sentence has room for few phases, but the table of a single variant for all. The throughput of a search is that of one trial.
pub(super) fn cite_phases(run: &Run<'_>, draft: &mut Draft) {
    if searches(run.recording).is_empty() {
        for phase in phases::measured(run.plan) {
            cite(run, phase, &USUAL, draft);
        }
    }
}

fn cite(run: &Run<'_>, phase: &Phase, measures: &[PhaseMeasure], draft: &mut Draft) {
    for measure in measures {
        draft.cite(run, &run.subject(phase, *measure));
    }
}

pub(super) fn cite_medians(run: &Run<'_>, draft: &mut Draft) {
    for phase in asked(run) {
        cite(run, phase, &[PhaseMeasure::DeliveryPercentile(50.0)], draft);
    }
}

pub(super) fn add_details(run: &Run<'_>, draft: &mut Draft) {
    let Some(phase) = deciding_phase(run) else {
        return;
    };
    if !searches(run.recording).is_empty() {
        cite(run, phase, &[P50, P99], draft);
    } else if run.is_compared {
        cite(run, phase, &USUAL, draft);
        let behind = run.variants.iter().filter_map(|variant| {
            Some(format!(
                "{} with {}",
                shortfall(*variant, phase)?,
                variant.label
            ))
        });
        let behind: Vec<_> = behind.collect();
        if !behind.is_empty() {
            draft.say(format!(
                "Per second, the server answered {}.",
                format::list(&behind, 3)
            ));
        }
    } else {
        tell_sequences(run, phase, draft);
        let has_misses =
            |hits: &Subject<'_>| run.contenders(hits).iter().any(|entry| entry.value < 1.0);
        let hits = hit_ratio::subjects(run).pop().filter(has_misses);
        let hits = hits.and_then(|hits| ranking::values(run, &hits, draft));
        draft.add(hits);
    }
}

/// Such as `only 30k of the scheduled 50k`, if the server has answered too few requests of `phase`.
fn shortfall(variant: Variant<'_>, phase: &Phase) -> Option<String> {
    let load = variant.phase(&phase.name)?;
    let (answered, offered) = (load.throughput?.mean, load.offered_rate?);
    (answered < KEEPS_UP * offered && !variant.has_only_paused(&phase.name)).then(|| {
        format!(
            "only {} of the scheduled {}",
            format::short(answered),
            format::short(offered)
        )
    })
}

/// The figures of a phase pool its commands. They hide one that is far slower than the rest of its request, as WAIT is after SET.
fn tell_sequences(run: &Run<'_>, phase: &Phase, draft: &mut Draft) -> Option<()> {
    let operations = &phase.load()?.operations;
    let median = |operation: usize| {
        let metric = Scope::phase(&phase.name)
            .operation(&operations.get(operation)?.name)
            .metric(P50);
        Some((run.variants.first()?.value(metric)?, metric))
    };
    let sequences = (0..operations.len())
        .filter(|first| operations[*first].share > 0.0)
        .filter_map(|first| {
            let is_sure = |index: usize| {
                operations[index]
                    .follow
                    .is_some_and(|next| next.when == FollowUpCondition::Always)
            };
            let medians: Vec<_> = chain(operations, first, is_sure)
                .map(median)
                .collect::<Option<_>>()?;
            let (slowest_s, slowest) = *medians[1..].iter().max_by(|a, b| a.0.total_cmp(&b.0))?;
            Some((
                slowest_s / medians[0].0,
                slowest,
                &operations[first],
                medians,
            ))
        });
    let (factor, slowest, first, medians) = sequences.max_by(|a, b| a.0.total_cmp(&b.0))?;
    if factor > SLOW_FACTOR {
        draft.cite(run, &Subject::new(run.plan, slowest));
        draft.say(format!(
            "That is for single commands; a whole request mostly waits for `{}`.",
            slowest.part()?
        ));
    } else if first.share >= COMMON {
        let whole = format::seconds(medians.iter().map(|(median_s, _)| median_s).sum());
        let whole = draft.cite_text(
            *run.variants.first()?,
            Series::named("whole request"),
            whole,
        );
        draft.begin_with(format!(
            "A whole `{}` request usually took {whole}.",
            first.name
        ));
    }
    Some(())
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
pub(super) fn clause(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    of_phases(run, &asked(run), draft)
}

/// Gives the speed of the deciding phase for an answer about something else, unless the machine spoilt it.
pub(super) fn clause_beside(run: &Run<'_>, draft: &mut Draft) -> Option<String> {
    if run.recording.is_batched() {
        return None;
    }
    cite_phases(run, draft);
    let told = of_phases(run, &[deciding_phase(run)?], draft)?;
    super::busy_share(draft.findings())
        .is_none()
        .then_some(told)
}

fn of_phases(run: &Run<'_>, phases: &[&Phase], draft: &mut Draft) -> Option<String> {
    let told: Vec<_> = phases
        .iter()
        .filter_map(|phase| of_phase(run, phase, draft))
        .collect();
    (!told.is_empty()).then(|| format!("the server answered {}", told.join("; ")))
}

/// Such as `50k requests/s with a p99 latency of 47 µs in phase “mix” (with 8 clients)`. The load says that this need not be the server's limit.
fn of_phase(run: &Run<'_>, phase: &Phase, draft: &mut Draft) -> Option<String> {
    let variant = *run.variants.first()?;
    let figures = variant.phase(&phase.name)?;
    let (rate, shortfall) = (
        format::short(figures.throughput?.mean),
        shortfall(variant, phase),
    );
    draft.about(Some(&phase.name));
    let load = match figures.offered_rate {
        _ if shortfall.is_some() || run.recording.is_plain_bench() => String::new(),
        Some(_) => " (at the scheduled rate)".to_owned(),
        None => format!(
            " (with {})",
            counted(phase.load()?.clients.into(), "client")
        ),
    };
    let p99 = figures
        .latency
        .map(|latency| format!(" with a p99 latency of {}", format::seconds(latency.p99_s)));
    Some(format!(
        "{} {}{}{}{load}",
        shortfall.unwrap_or(rate),
        run.plan.throughput_unit(std::slice::from_ref(phase)),
        p99.unwrap_or_default(),
        run.in_phase(&phase.name)
    ))
}

/// Gives the longest lag in the last phase that read from replicas, if it was measured.
pub(super) fn tell_replica_lag(run: &Run<'_>, draft: &mut Draft) -> Option<()> {
    let reads = |phase: &&Phase| {
        phase
            .load()
            .is_some_and(|load| load.read_from != ReadFrom::Masters)
    };
    let subject = run.subject(
        run.plan.phases.iter().rfind(reads)?,
        PhaseMeasure::ReplicaLagMax,
    );
    let lags = draft.cite(run, &subject);
    lags.first()?;
    let say = |lag: f64| {
        if lag > 0.0 {
            subject.format(lag)
        } else {
            "none".to_owned()
        }
    };
    draft.add(format!(
        "Longest lag of a replica{}: {}.",
        subject.place,
        ranking::listing(run, &lags, say)
    ));
    Some(())
}
