//! Chooses the figures of the first table: those of the findings, those that belong beside them, and what went wrong.

use super::model::Series;
use super::run::{Run, Variant};
use super::subject::Subject;
use super::{
    application, balance, outage, replies, risk, single, speed, steady_state, survival, warm_log,
};
use cachebench_model::plan::Operation;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::ranking::{room, tells_apart};
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Basis, Conclusion, Finding, phases};

/// The answer mentions the memory in use before the run only if it is at least this share of the peak.
const BEFORE_MIN: f64 = 0.05;
const PEAK: AnyMetric = AnyMetric::Run(RunMeasure::UsedMemory);

/// The deciding figure comes first.
pub(super) fn series(run: &Run<'_>) -> Vec<Series> {
    let mut all = Vec::new();
    if !run.is_compared && run.is_about(Topic::Speed) {
        all.extend(
            speed::of_all_phases(run)
                .iter()
                .map(|subject| run.series(subject)),
        );
    }
    all.extend(
        run.findings
            .iter()
            .flat_map(|finding| of_finding(run, finding)),
    );
    if run.chosen().is_none() && !run.is_undecided() {
        all.extend(speed::series_of_whole_request(run));
        all.extend(beside(run).iter().map(|subject| run.series(subject)));
        all.extend(outage::series_beside(run));
        all.extend(balance::series(run));
        all.extend(
            other_phases(run)
                .iter()
                .map(|subject| run.series(subject).extra()),
        );
    }
    all.extend(steady_state::series(run));
    all.extend(added_memory(run));
    all.extend(risk::series(run));
    let mut unique: Vec<Series> = Vec::new();
    for series in all {
        let is_same = |known: &Series| {
            (&known.name, &known.phase, &known.part) == (&series.name, &series.phase, &series.part)
        };
        if !series.values.is_empty() && !unique.iter().any(is_same) {
            unique.push(series);
        }
    }
    unique
}

fn of_finding(run: &Run<'_>, finding: &Finding) -> Vec<Series> {
    match (&finding.conclusion, run.subject_of(finding)) {
        (Conclusion::Outage { due }, _) => outage::series(run, finding, *due),
        (_, None) => risk::series_of_absence(run),
        (Conclusion::Slowdown, _) => {
            vec![Series::named("slow for").with(&run.entries(&finding.values), format::seconds)]
        }
        (Conclusion::Objective { .. }, Some(p95)) if p95.is_speed() => {
            application::series(run, &p95)
        }
        (Conclusion::Undecided { .. }, Some(subject)) => vec![warm_log::series(run, &subject)],
        (_, Some(subject)) => vec![run.series(&subject)],
    }
}

/// The further metrics that a reader of this kind of answer looks for.
fn beside<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let mut subjects = match run.topic {
        _ if !run.plan.answer.is_empty() => Vec::new(),
        Topic::HitRatio if run.is_compared => single::telling_spaces(run),
        Topic::HitRatio if run.recording.is_batched() => {
            [single::telling_spaces(run), survival::groups(run)].concat()
        }
        Topic::HitRatio => [
            speed::of_all_phases(run),
            single::telling_spaces(run),
            survival::groups(run),
        ]
        .concat(),
        Topic::Speed => speed::beside(run),
        Topic::Delivery => run
            .asked_phases()
            .iter()
            .map(|phase| run.subject(phase, PhaseMeasure::DeliveryPercentile(50.0)))
            .collect(),
        Topic::Outage => outage::losses(run),
        _ => Vec::new(),
    };
    subjects.extend(unlimited_memory(run));
    subjects.extend(speed::replica_lag(run));
    subjects.extend(replies::aborts(run));
    subjects
}

/// Without a limit, the memory that the keys took is a result. That of an external server includes other applications' keys.
fn unlimited_memory<'a>(run: &Run<'a>) -> Option<Subject<'a>> {
    let peak = Subject::of(run.plan, PEAK)?;
    let is_unlimited = |variant: &Variant<'_>| {
        room(variant.record) == u64::MAX && !run.experiment.plan(variant.index).target.is_external()
    };
    let is_result = [Topic::HitRatio, Topic::Survival, Topic::Speed]
        .into_iter()
        .any(|topic| run.is_about(topic))
        && run.plan.events.is_empty()
        && run.plan.operations().any(Operation::may_change_data)
        && run.variants.iter().all(is_unlimited)
        && (!run.is_compared || tells_apart(run.recording, peak.selector));
    is_result.then_some(peak)
}

/// The deciding metric in the other measured phases, or in those with a label. The last phase alone would hide a dip, such as
/// that during a crawl.
fn other_phases<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    let is_shown =
        run.is_compared && [Topic::HitRatio, Topic::Speed, Topic::Delivery].contains(&run.topic);
    // Operations are numbered within their phase, so they cannot be followed across phases.
    let (true, Some(AnyMetric::Phase(_, part @ (Part::Whole | Part::Space(_)), measure))) =
        (is_shown, run.deciding_metric())
    else {
        return Vec::new();
    };
    let measured = phases::measured(run.plan);
    let labels = &run.plan.labels.phases;
    let phases = run.plan.phases.iter().enumerate();
    let shown = phases.filter(|(_, phase)| {
        measured.contains(phase) && (labels.is_empty() || labels.contains_key(&phase.name))
    });
    shown
        .filter_map(|(index, _)| Subject::of(run.plan, AnyMetric::Phase(index, part, measure)))
        .collect()
}

/// The part of the peak memory that the run has added, if the server had much before.
fn added_memory(run: &Run<'_>) -> Option<Series> {
    let peak = |variant: Variant<'_>| variant.value(Selector::Run(RunMeasure::UsedMemory));
    let added = run.each_variant(|variant| {
        Some(peak(variant)? - variant.record.samples().next()?.used_memory_bytes as f64)
    });
    let is_told = run.basis == Basis::Measured
        && run.plan.answer_metrics().any(|metric| metric == PEAK)
        && added
            .iter()
            .any(|entry| peak(entry.variant) > Some(entry.value / (1.0 - BEFORE_MIN)));
    is_told.then(|| Series {
        note: Some("The peak memory is that of the whole server; “added memory” is the part of the run's keys and connections."),
        ..Series::named("added memory").with(&added, format::bytes)
    })
}

/// What the figures mean. This stands below the table.
pub(super) fn notes(run: &Run<'_>, series: &[Series]) -> Vec<String> {
    let mut notes: Vec<_> = series
        .iter()
        .filter_map(|series| series.note.map(str::to_owned))
        .collect();
    notes.extend(steady_state::notes(run));
    let shares = run
        .recording
        .repetitions()
        .filter_map(|repetition| repetition.key_share);
    notes.extend(shares.reduce(f64::min).map(|share| {
        format!("Scaled up from 1 in {} keys; `--sample 100%` simulates all. Figures without ± are exact to 1 point or 5%.", format::count((1.0 / share).round() as u64))
    }));
    notes
}
