//! What stalls and slow nodes have done to the speed in an answer. Their own sections have the figures.

use super::capitalized;
use super::model::busy_share;
use super::run::{Run, Variant};
use super::words::list;
use crate::node_latency::NodeLatency;
use crate::stalls::PhaseStalls;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::stalls::{Cause, Stall};
use cachebench_model::stats::format;
use cachebench_support::words::counted;
use cachebench_verdicts::findings::topic::{P99, Topic};
use cachebench_verdicts::findings::{Conclusion, Finding};

/// Stalls matter if they take this share of the time, or raise p99 by this factor.
const SHARE_MIN: f64 = 0.01;
const FACTOR_MIN: f64 = 2.0;

fn is_about_speed(run: &Run<'_>) -> bool {
    run.topic == Topic::Speed || run.plan.expects_speed()
}

/// Whether the answer has latencies. That about the hit ratio of a single variant has them too.
fn has_latency(run: &Run<'_>) -> bool {
    is_about_speed(run)
        || !run.is_compared
            && (run.is_about(Topic::HitRatio) && !run.recording.is_batched()
                || run.asks_for(|metric| metric.definition().topic == P99.topic()))
}

fn share(stalls: &PhaseStalls) -> f64 {
    stalls.total.length_s / stalls.elapsed_s
}

/// The phase in which stalls without an event took most of the time, or else one whose p99 cachebench's own delays have raised.
fn worst(run: &Run<'_>) -> Option<PhaseStalls> {
    let (of_servers, others): (Vec<_>, Vec<_>) = PhaseStalls::all(run.recording)
        .into_iter()
        .partition(|stalls| stalls.unplanned().next().is_some());
    let is_own = |stalls: &PhaseStalls| {
        stalls
            .list
            .iter()
            .all(|listed| listed.stall.blame.cause == Cause::Cachebench)
    };
    let own = others.into_iter().find(|stalls| {
        is_about_speed(run)
            && !run.is_compared
            && is_own(stalls)
            && lower_p99(run, stalls).is_some()
    });
    let worst = of_servers
        .into_iter()
        .max_by(|a, b| share(a).total_cmp(&share(b)));
    worst
        .filter(|stalls| is_about_speed(run) || has_latency(run) && matter(run, stalls))
        .or(own)
}

fn matter(run: &Run<'_>, stalls: &PhaseStalls) -> bool {
    share(stalls) >= SHARE_MIN || lower_p99(run, stalls).is_some()
}

/// The longest stall that has made a trial of a search miss its objective. The trial that stands for the phase may have had none.
fn of_search<'a>(run: &Run<'a>) -> Option<(Variant<'a>, &'a str, &'a Stall)> {
    let stalls = run.variants.iter().flat_map(|variant| {
        variant.record.phases().filter_map(move |phase| {
            Some((
                *variant,
                phase.name.as_str(),
                phase.search.as_ref()?.stall.as_ref()?,
            ))
        })
    });
    stalls.max_by(|a, b| a.2.length_s.total_cmp(&b.2.length_s))
}

/// A busy machine can cause stalls, so it is a doubt on them even if the answer is about a hit ratio.
pub(super) fn finding(run: &Run<'_>) -> Option<Finding> {
    let concluding = |variant: Variant<'_>, phase: &str| {
        Finding::concluding(
            run.recording,
            Scope::phase(phase).metric(PhaseMeasure::LatencyMax),
            Conclusion::Stalls {
                variant: variant.index,
            },
        )
    };
    if let Some((variant, phase, _)) = of_search(run) {
        return Some(concluding(variant, phase));
    }
    let stalls = worst(run)?;
    Some(concluding(run.recorded_as(&stalls.variant)?, &stalls.phase))
}

pub(super) fn tell(run: &Run<'_>, findings: &[Finding]) -> Vec<String> {
    let stalls = match of_search(run) {
        Some((variant, _, stall)) => Some(format!(
            "Trials missed the objective{} because of stalls of up to {}{} ({}).",
            run.with(&[variant.label]),
            format::seconds(stall.length_s),
            stall
                .node
                .as_ref()
                .map(|node| format!(" on {node}"))
                .unwrap_or_default(),
            stall.blame.told()
        )),
        None => worst(run).and_then(|stalls| effect(run, &stalls, findings)),
    };
    stalls.into_iter().chain(slow_nodes(run)).collect()
}

/// Returns p99 without the stalls, if they have clearly raised it.
fn lower_p99(run: &Run<'_>, stalls: &PhaseStalls) -> Option<String> {
    let p99_s = run
        .recorded_as(&stalls.variant)?
        .value(Scope::phase(&stalls.phase).metric(P99))?;
    stalls
        .p99_without_s
        .filter(|without_s| FACTOR_MIN * without_s <= p99_s)
        .map(format::seconds)
}

fn effect(run: &Run<'_>, stalls: &PhaseStalls, findings: &[Finding]) -> Option<String> {
    if !matter(run, stalls) {
        return None;
    }
    let variant = run.recorded_as(&stalls.variant)?;
    let place = run.in_phase(&stalls.phase) + &run.with(&[variant.label]);
    if stalls.unplanned().next().is_none() {
        // A busy machine has its own sentence.
        if busy_share(findings).is_some() {
            return None;
        }
        let p99 = lower_p99(run, stalls)?;
        return Some(format!(
            "Without cachebench's own delays{place}, p99 would be {p99}."
        ));
    }
    let is_separate = stalls.list.iter().any(|listed| listed.stall.is_separate);
    let separately = if is_separate {
        " (counting single connections)"
    } else {
        ""
    };
    let counted = format!(
        "{}{separately}{place}",
        counted(stalls.total.count, "stall")
    );
    let is_closed = Scope::phase(&stalls.phase)
        .phases(&variant.record.repetitions)
        .all(|record| record.offered_rate.is_none());
    let length = format::seconds(stalls.total.length_s);
    let effect = match lower_p99(run, stalls) {
        Some(p99) if stalls.own_total.count > 0 => {
            format!("Without {counted} and cachebench's own delays, p99 would be {p99}")
        }
        Some(p99) => format!("Without {counted}, p99 would be {p99}"),
        None if is_closed && stalls.p99_without_s.is_some() => format!(
            "Requests waited for {length} in {counted}; p99 hides that, because waiting clients send nothing"
        ),
        None => format!("Requests waited for {length} in {counted}"),
    };
    Some(format!("{effect}. {}", stalls.cause()?))
}

/// Names the slow nodes of the phase that has the slowest one.
fn slow_nodes(run: &Run<'_>) -> Option<String> {
    if !has_latency(run) || !run.plan.events.is_empty() {
        return None;
    }
    let nodes = NodeLatency::all(run.recording);
    let by_p99 = |a: &&NodeLatency, b: &&NodeLatency| a.latency.p99_s.total_cmp(&b.latency.p99_s);
    let slowest = nodes.iter().filter(|node| node.is_slow).max_by(by_p99)?;
    let beside = nodes
        .iter()
        .filter(|node| node.variant == slowest.variant && node.phase == slowest.phase);
    let (slow, others): (Vec<_>, Vec<_>) = beside.partition(|node| node.is_slow);
    let [p99, other_p99] = [slowest, others.into_iter().max_by(by_p99)?]
        .map(|node| format::seconds(node.latency.p99_s));
    let names = list(&slow.iter().map(|node| &node.node).collect::<Vec<_>>());
    // A name such as `master 1` needs no noun.
    let (subject, most) = match (slow.len(), slowest.node.contains(' ')) {
        (1, false) => (format!("Node {names} was"), ""),
        (1, true) => (capitalized(&names) + " was", ""),
        (_, false) => (format!("Nodes {names} were"), "up to "),
        (_, true) => (capitalized(&names) + " were", "up to "),
    };
    Some(format!(
        "{subject} slow{}{}: p99 was {most}{p99} there, and at most {other_p99} on the others.",
        run.in_phase(&slowest.phase),
        run.with(&[run.recorded_as(&slowest.variant)?.label])
    ))
}
