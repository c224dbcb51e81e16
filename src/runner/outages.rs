//! Records the outages of a phase: those after its events, and those that its clients have met without any.

use std::ops::Range;

use super::recovery::{STEP_S, old_rate};
use cachebench_loadgen::PhaseResult;
use cachebench_loadgen::counters::MeasuredExt as _;
use cachebench_model::OperationExt as _;
use cachebench_model::plan::{Load, LostReplies, Plan};
use cachebench_model::recording::outages::{Outage, OutageKind};
use cachebench_model::recording::records::{EventRecord, PhaseRecord};
use cachebench_model::recording::stalls::SlowLimit;

/// Returns the outages of the phase `record`. `new_masters_s` has the times at which the target has named a new master. All times count
/// from the start of the repetition.
pub(super) fn of_phase(
    record: &PhaseRecord,
    driven: &PhaseResult,
    events: &[EventRecord],
    new_masters_s: &[f64],
) -> Vec<Outage> {
    let totals = driven.measured.totals();
    let limit = SlowLimit::of(record);
    let outage = |during_s: &Range<f64>, has_ended, kind| {
        let during_ns = (during_s.start * 1e9) as u64..(during_s.end * 1e9) as u64;
        Outage {
            at_s: (during_s.start - record.started_s).max(0.0),
            length_s: during_s.end - during_s.start,
            has_ended,
            kind,
            old_rate_s: None,
            new_master_s: None,
            requests: Some(totals.by_due_time.during(&during_ns, limit)),
        }
    };
    let planned = after_events(
        events,
        &(record.started_s..record.started_s + record.elapsed_s),
    );
    let mut outages = Vec::new();
    for (during_s, has_ended) in &planned {
        let named_s = new_masters_s.iter().find(|at_s| **at_s >= during_s.start);
        outages.push(Outage {
            // A master that has served a client exists, even if the cluster is asked for it only later.
            new_master_s: named_s.map(|at_s| at_s.min(during_s.end) - during_s.start),
            ..outage(during_s, *has_ended, OutageKind::Event)
        });
    }
    let successes = successes(driven);
    for gap in totals.outages.iter().flatten() {
        let during_s = gap.during_ns.start as f64 / 1e9..gap.during_ns.end as f64 / 1e9;
        let length_s = during_s.end - during_s.start;
        // The load's own commands may take that long.
        let is_usual =
            gap.kind == OutageKind::Silence && gap.has_ended && length_s < limit.seconds();
        let is_planned = events.iter().any(|event| event.at_s <= during_s.end);
        if !is_usual && !is_planned {
            let mut outage = outage(&during_s, gap.has_ended, gap.kind);
            // A closed loop has sent those in the last moment before it.
            if let (None, Some(requests)) = (record.offered_rate, &mut outage.requests) {
                requests.in_time = 0;
            }
            outages.push(Outage {
                old_rate_s: old_rate(&successes, during_s.start, length_s)
                    .filter(|_| gap.has_ended),
                ..outage
            });
        }
    }
    outages.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
    outages
}

/// Returns those of the `found` outages that are the server's. `None` if there are none, but the `load` could have hidden some.
pub(super) fn of_server(plan: &Plan, load: &Load, mut found: Vec<Outage>) -> Option<Vec<Outage>> {
    // Replies that cachebench drops look like those of a server that does not answer.
    let drops_replies = load.lost_replies != LostReplies::None;
    found.retain(|outage| !drops_replies || outage.kind == OutageKind::Event);
    // A server that hangs looks the same as one that has no data for a command without a timeout.
    let has_looked = plan.has_one_address()
        && !drops_replies
        && (load.operations.iter()).all(|operation| operation.longest_wait().is_some());
    (!found.is_empty() || has_looked).then_some(found)
}

/// Returns the times from the events of a phase to their recoveries, and whether those came. Times that overlap are joined.
fn after_events(events: &[EventRecord], phase_s: &Range<f64>) -> Vec<(Range<f64>, bool)> {
    let mut times: Vec<(Range<f64>, bool)> = Vec::new();
    for event in events {
        if event.recoveries.is_empty() || !phase_s.contains(&event.at_s) {
            continue;
        }
        let recovered_s = event.recovery_s().map(|time_s| event.at_s + time_s);
        let end_s = recovered_s.unwrap_or(phase_s.end);
        match times.last_mut() {
            Some((last, has_ended)) if last.end >= event.at_s => {
                last.end = last.end.max(end_s);
                *has_ended &= recovered_s.is_some();
            }
            _ => times.push((event.at_s..end_s, recovered_s.is_some())),
        }
    }
    times
}

/// Returns the number of successful requests up to times that are at least [`STEP_S`] apart.
fn successes(driven: &PhaseResult) -> Vec<(f64, u64)> {
    let intervals = &driven.measured.intervals;
    let width_s = intervals.width_ns as f64 / 1e9;
    let mut last = (driven.began_ns as f64 / 1e9, 0);
    let mut samples = vec![last];
    for step in intervals.list.chunks((STEP_S / width_s).ceil() as usize) {
        let counts = step.iter().map(|interval| interval.counts);
        last.0 += width_s * step.len() as f64;
        last.1 += counts
            .map(|counts| counts.operations.saturating_sub(counts.errors))
            .sum::<u64>();
        samples.push(last);
    }
    samples
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::records::RecoveryRecord;

    fn event(at_s: f64, first_success_s: Option<f64>) -> EventRecord {
        EventRecord {
            at_s,
            ended_s: None,
            what: String::new(),
            stopped: Vec::new(),
            failure: None,
            recoveries: vec![RecoveryRecord {
                node: String::new(),
                first_success_s,
                old_rate_s: None,
            }],
        }
    }

    #[test]
    fn dropped_replies_are_no_outage_of_the_server() {
        let kinds = |lost_replies: &str| {
            let plan = cachebench_workload::parse(&format!(
                "target: embedded-cluster\nclient: ioredis-6\nkeys: 10\n\
                 phases: [ mix: {{ operations: get, count: 1, lost_replies: {lost_replies} }} ]"
            ))
            .unwrap();
            let found = [OutageKind::Silence, OutageKind::Event].map(|kind| Outage {
                at_s: 0.0,
                length_s: 2.0,
                has_ended: false,
                kind,
                old_rate_s: None,
                new_master_s: None,
                requests: None,
            });
            let kept = of_server(&plan, plan.loads().next().unwrap(), found.to_vec()).unwrap();
            kept.iter().map(|outage| outage.kind).collect::<Vec<_>>()
        };
        assert_eq!(kinds("none"), [OutageKind::Silence, OutageKind::Event]);
        assert_eq!(kinds("all"), [OutageKind::Event]);
    }

    #[test]
    fn no_request_is_counted_for_two_events() {
        let events = [
            event(0.5, Some(0.1)),
            event(2.0, Some(3.0)),
            event(4.0, Some(1.0)),
            event(8.0, None),
        ];
        assert_eq!(
            after_events(&events, &(1.0..10.0)),
            [(2.0..5.0, true), (8.0..10.0, false)]
        );
    }
}
