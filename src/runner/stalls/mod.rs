//! Records the stalls of a phase and the latency of each node. After the last phase, [`explain`] finds the causes.

mod causes;
mod explain;
mod outside;
mod senders;
mod window;

pub(crate) use explain::{explain, name_nodes};

use std::collections::BTreeMap;

use hdrhistogram::Histogram;

use cachebench_loadgen::PhaseResult;
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::stalls::{Place, Span};
use cachebench_loadgen::timeline::Interval;
use cachebench_model::recording::records::{Latency, PhaseRecord};
use cachebench_model::recording::stalls::{
    Cause, SLOW_FACTOR, SlowLimit, Stall, Stalls, USUAL_QUANTILE,
};

/// Fewer requests have no p99.
const REQUESTS_MIN: u64 = 100;

/// Adds what the load generator has seen to `record`. `nodes` are those of the slot map.
pub(crate) fn add_to(record: &mut PhaseRecord, driven: &PhaseResult, nodes: &[Peer]) {
    let Some(waits) = &driven.measured.totals().waits else {
        return;
    };
    let name = |node: usize| Some(nodes.get(node)?.to_string());
    let of_node = |node: usize| waits.by_node.get(node)?.as_ref();
    let latencies =
        (0..nodes.len()).filter_map(|node| Some((name(node)?, Latency::of(of_node(node)?))));
    record.latency_by_node = latencies.collect::<BTreeMap<_, _>>();
    let mut is_touched = vec![false; driven.measured.intervals.list.len()];
    let mut parts = Vec::new();
    let round_trip_s = record.round_trip_s();
    let of_phase = SlowLimit::for_stalls(record);
    for place in waits.places() {
        // A node is judged by its own latency, so that a distant one is slow, but not in one endless stall.
        let (node, limit) = match place {
            Place::Node(node) => (
                name(node),
                of_node(node).map(|times| SlowLimit::beyond(times, round_trip_s)),
            ),
            Place::Cachebench | Place::Server => (None, None),
        };
        let limit = match limit {
            Some(limit) if !record.has_full_link() => limit.max(of_phase),
            _ => of_phase,
        };
        let spans = waits.spans(place, limit);
        let mut has_delayed = vec![place != Place::Cachebench; spans.len()];
        for ((from_ns, to_ns, interval), is_touched) in lives(driven).zip(&mut is_touched) {
            let first = spans.partition_point(|span| span.to_ns < from_ns);
            let end = spans.partition_point(|span| span.from_ns < to_ns);
            // cachebench may be absent while nothing is due.
            if place != Place::Cachebench || interval.max_ns as f64 / 1e9 >= limit.seconds() {
                *is_touched |= first < end;
                has_delayed
                    .iter_mut()
                    .take(end)
                    .skip(first)
                    .for_each(|has| *has = true);
            }
        }
        let delaying = spans
            .iter()
            .zip(has_delayed)
            .filter(|(_, has_delayed)| *has_delayed);
        let separate = waits.separate(place, limit);
        touch(&mut is_touched, &separate, driven);
        let all = delaying.map(|(span, _)| (span, false));
        for (span, is_separate) in all.chain(separate.iter().map(|span| (span, true))) {
            let mut stall = Stall {
                node: node.clone(),
                is_separate,
                ..stall(span, place, round_trip_s)
            };
            outside::blame_loss(&mut stall, span, &waits.lost_packets);
            parts.push(stall);
        }
    }
    let mut stalls = Stalls::default();
    if !parts.is_empty() {
        stalls.add(parts);
        outside::blame(&mut stalls.list, record);
        let intervals = &driven.measured.intervals.list;
        touch_backlogs(&mut is_touched, &queues(record, intervals));
        stalls.latency_without = untouched(intervals, &is_touched);
    }
    record.stalls = Some(stalls);
}

/// Returns each interval of the timeline, with the time from when its slowest request may have been due until its end. That includes the
/// requests which have queued up behind a stall.
fn lives(driven: &PhaseResult) -> impl Iterator<Item = (u64, u64, &Interval)> {
    let intervals = &driven.measured.intervals;
    (0..).zip(&intervals.list).map(|(number, interval)| {
        let at_ns = driven.began_ns + number * intervals.width_ns;
        (
            at_ns.saturating_sub(interval.max_ns),
            at_ns + intervals.width_ns,
            interval,
        )
    })
}

/// Marks the intervals in which the waits `spans` have ended.
fn touch(is_touched: &mut [bool], spans: &[Span], driven: &PhaseResult) {
    let width_ns = driven.measured.intervals.width_ns.max(1);
    let interval = |at_ns: u64| (at_ns.saturating_sub(driven.began_ns) / width_ns) as usize;
    for span in spans {
        // The reply was still on its way when its span ended.
        let ends = is_touched.iter_mut().skip(interval(span.to_ns)).take(2);
        ends.for_each(|is_touched| *is_touched = true);
    }
}

/// For each interval, whether most of its requests have waited in a queue. A closed loop builds no backlog during a stall.
fn queues(record: &PhaseRecord, intervals: &[Interval]) -> Vec<bool> {
    let usual_ns = match (record.offered_rate, record.latency.histogram()) {
        (Some(_), Ok(latencies)) => latencies.value_at_quantile(USUAL_QUANTILE) as f64,
        _ => f64::INFINITY,
    };
    let has_queue = |interval: &Interval| interval.latency_ns(0.5) as f64 > SLOW_FACTOR * usual_ns;
    intervals.iter().map(has_queue).collect()
}

/// Marks the intervals after a stall until its queue has drained, because requests that are due meanwhile wait for it too. A queue that
/// never drains is that of an overloaded server, so it is not blamed on the stall.
fn touch_backlogs(is_touched: &mut [bool], has_queue: &[bool]) {
    let mut first_touched = None;
    for (index, has_queue) in has_queue.iter().enumerate() {
        if !has_queue {
            // This interval can have the last requests of the queue.
            if let Some(first) = first_touched.take() {
                is_touched[first..=index].fill(true);
            }
        } else if is_touched[index] {
            first_touched.get_or_insert(index);
        }
    }
}

fn stall(span: &Span, place: Place, round_trip_s: f64) -> Stall {
    let (cause, way_s) = match place {
        Place::Cachebench => (Cause::Cachebench, 0.0),
        Place::Server | Place::Node(_) => (Cause::Unexplained, round_trip_s),
    };
    Stall {
        at_s: span.from_ns as f64 / 1e9,
        ended_s: span.to_ns as f64 / 1e9,
        length_s: (span.to_ns - span.from_ns) as f64 / 1e9,
        longest_wait_s: span.longest_wait_ns as f64 / 1e9 + way_s,
        blame: cause.into(),
        ..Stall::default()
    }
}

fn untouched(intervals: &[Interval], is_touched: &[bool]) -> Option<Latency> {
    let mut histogram = Histogram::new_with_bounds(1, 100_000_000_000, 2).ok()?;
    for (interval, _) in intervals
        .iter()
        .zip(is_touched)
        .filter(|(_, is_touched)| !**is_touched)
    {
        interval.add_latencies_to(&mut histogram);
    }
    (histogram.len() >= REQUESTS_MIN).then(|| Latency::of(&histogram))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backlog_of_a_stall_belongs_to_it_if_it_drains() {
        let marks = |text: &str| text.chars().map(|mark| mark == 'x').collect::<Vec<_>>();
        for (touched, queues, expected) in [
            (".xx.....", ".xxxx...", ".xxxxx.."),
            (".xx.....", ".xxxxxxx", ".xx....."),
            (".x......", "...xx...", ".x......"),
        ] {
            let mut is_touched = marks(touched);
            touch_backlogs(&mut is_touched, &marks(queues));
            assert_eq!(is_touched, marks(expected), "{touched} {queues}");
        }
    }
}
