//! Phases that search for the highest rate within an objective.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::context::Context;
use crate::expression;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::quantity::{Count, PositiveDuration};
use crate::rate::{PhaseRate, SearchSettings};
use crate::syntax::Phase::{Flood, Mix, Read, Save};
use crate::syntax::{self, Workload};
use cachebench_model::limits;
use cachebench_model::plan::Side;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, Topic};
use cachebench_model::plan::modes::{Mode, Refusal};
use cachebench_model::plan::search::Search;
use cachebench_model::plan::{Action, PhaseEnd, Plan};

/// A confirming trial is this many times as long as the others, unless the phase has a `for`.
const CONFIRMING: u32 = 3;

/// The connections of a search that has neither `clients` nor `pipeline`. With those of other phases, it would only measure a round trip.
const CLIENTS: u32 = 50;
const PIPELINE: u32 = 16;

/// The end of a phase that searches, which is that of a confirming trial; `None` for other phases.
pub(super) fn until(
    rate: &Spanned<PhaseRate>,
    (count, for_): (&Spanned<Count>, &Spanned<PositiveDuration>),
    cx: &Context<'_>,
) -> Option<PhaseEnd> {
    let trial = rate.get()?.0.search.as_ref()?.trial.value().0;
    let message = "a search ends when it has found the highest rate; remove `count`, or write `for` for the length of the trial that confirms it";
    cx.refuse(count.span(), message);
    let written = for_.get().map(|(PositiveDuration(length), _)| *length);
    let length = written.unwrap_or(trial.saturating_mul(CONFIRMING));
    let message = "`for` is the length of the trial that confirms the highest rate, and cannot be shorter than the others; raise it, or lower `trial`";
    cx.refuse(for_.span().filter(|_| length < trial), message);
    Some(PhaseEnd::Elapsed(length))
}

/// Adds the searches of the workload to `plan`, whose phases and events are complete.
pub(super) fn keep(plan: &mut Plan, workload: &Workload, cx: &Context<'_>) {
    let mut spans = BTreeMap::new();
    for (index, phase) in workload.steps().enumerate() {
        let (rate, connections) = match phase.get().map(|(phase, _)| phase) {
            Some(Save(load) | Read(load) | Flood(load) | Mix(load)) => {
                (&load.rate, [&load.clients, &load.pipeline])
            }
            Some(syntax::Phase::FanOut(fan_out)) => {
                (&fan_out.rate, [&fan_out.clients, &fan_out.pipeline])
            }
            _ => continue,
        };
        let written = rate.get();
        let written = written.and_then(|(rate, span)| Some((rate.search.as_ref()?, span)));
        let Some(((settings, span), phase)) = written.zip(plan.phases.get(index)) else {
            continue;
        };
        let search = search(settings, phase.name.clone(), span, cx);
        plan.phases[index].search = Some(search);
        check_objective(settings, index, plan, cx);
        spans.insert(index, span);
        if !connections.iter().any(|one| one.is_written()) && plan.application.is_none() {
            give_connections(plan, index, cx);
        }
    }
    if !spans.is_empty() {
        let of_rate = |refusal: &Refusal| spans.get(&refusal.phase?).copied();
        let span = |refusal: &Refusal| of_rate(refusal).unwrap_or(cx.document);
        super::modes::check(Mode::Search, plan, span, cx);
    }
}

fn search(settings: &SearchSettings, phase: String, span: Span, cx: &Context<'_>) -> Search {
    let objective = settings
        .highest
        .get()
        .map_or(&[][..], |(conditions, _)| &conditions.0);
    let objective = objective.iter().filter_map(Spanned::get);
    let search = Search {
        phase,
        objective: objective.map(|(text, _)| text.trim().to_owned()).collect(),
        from: settings.first_rate(),
        to: settings.to.get().map_or(limits::RATE, |(rate, _)| rate.0),
        trial: settings.trial.value().0,
        precision: settings.precision.value().0,
    };
    if search.from > search.to {
        cx.report(
            settings.from.span().unwrap_or(span),
            "`from` is above `to`; write a lower rate for the first trial",
        );
    }
    if !(0.01..=0.5).contains(&search.precision) {
        cx.report(
            settings.precision.span().unwrap_or(span),
            "`precision` must be from 1% to 50%",
        );
    }
    if search.trial < Duration::from_millis(100) {
        cx.report(settings.trial.span().unwrap_or(span), "a shorter trial than 100ms cannot show whether the server keeps up; write a longer one");
    }
    search
}

fn check_objective(settings: &SearchSettings, phase: usize, plan: &Plan, cx: &Context<'_>) {
    let Some((conditions, span)) = settings.highest.get() else {
        return;
    };
    if conditions.0.is_empty() {
        cx.report(
            span,
            "`highest` is empty; write an objective, as in highest: p99 < 2ms",
        );
    }
    cx.is_too_long(span, conditions.0.len(), limits::EXPECTATIONS, "conditions");
    let is_of_trial = |metric: AnyMetric| {
        let AnyMetric::Phase(index, _, measure) = metric else {
            return false;
        };
        use PhaseMeasure::{HighestRate, IdealHitRatio, Operations, Throughput};
        index == phase
            && ![HighestRate, IdealHitRatio, Operations, Throughput].contains(&measure)
            && !matches!(measure.topic(), Topic::KeyFrequency | Topic::Duplicates)
    };
    for (text, span) in conditions.0.iter().filter_map(Spanned::get) {
        match expression::parse(text, plan, Some(phase)) {
            Err(problem) => cx.problems.add(problem.at(span, text)),
            Ok(parsed) if [parsed.left, parsed.right].into_iter().filter_map(Side::metric).all(is_of_trial) => {}
            Ok(_) => cx.report(span, format!(
                "`{text}` cannot decide a trial; write a limit for the latency, the errors or the hit ratio of this phase, as in p99 < 2ms. \
                To demand a rate, write it under `expect`, as in mix.highest_rate > 50k/s"
            )),
        }
    }
}

/// Requests that follow each other keep the pipeline of 1, because they may need their connection for themselves.
fn give_connections(plan: &mut Plan, index: usize, cx: &Context<'_>) {
    let of_spaces = plan.keys.spaces.iter().map(|space| &space.values);
    let largest = of_spaces
        .chain([&plan.values])
        .map(super::values::largest)
        .max()
        .unwrap_or(0);
    let Some(Action::Load(load)) = plan.phases.get_mut(index).map(|phase| &mut phase.action) else {
        return;
    };
    load.clients = CLIENTS;
    if load.operations.iter().all(|one| one.follow.is_none()) {
        load.pipeline = PIPELINE;
    }
    super::load::check_bytes_in_flight(load, largest, cx.document, cx);
}
