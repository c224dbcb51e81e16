//! Makes a repetition's record of outages from the gaps that its clients have seen. Events only explain them afterwards.

use std::collections::BTreeMap;
use std::ops::Range;

use super::events::MissedEvent;
use super::old_rate;
use cachebench_loadgen::by_due_time::ByDueTime;
use cachebench_loadgen::outages::{Gap, ON_THEIR_WAY_NS};
use cachebench_model::plan::{LostReplies, Plan};
use cachebench_model::recording::outages::{Affected, Outages, ShardOutage, Symptom, Unobserved};
use cachebench_model::recording::records::{EventRecord, PhaseRecord, Repetition};
use cachebench_model::recording::stalls::SlowLimit;

const ON_THEIR_WAY_S: f64 = ON_THEIR_WAY_NS as f64 / 1e9;
/// A shorter silence is an outage only at the start of an event. A busy machine causes such ones.
const SILENCE_MIN_S: f64 = 0.25;

/// What the clients of a repetition have seen. Times count from its start.
pub(super) struct Sightings<'a> {
    pub(super) gaps: &'a [Gap],
    /// The names of the nodes by their indices; empty for a single server.
    pub(super) nodes: &'a [String],
    /// When the target has named a new master.
    pub(super) new_masters_s: &'a [f64],
    pub(super) missed_events: &'a [MissedEvent],
    /// By the name of the phase.
    pub(super) due_times: &'a BTreeMap<String, ByDueTime>,
}

/// A gap that may become an outage.
struct Candidate {
    outage: ShardOutage,
    /// The last success of its shard before it.
    served_s: f64,
    /// Whether it is a silence so short that a busy machine or a slow command explains it. It counts only at the start of an event.
    is_brief: bool,
}

/// `has_events` tells whether this process makes the planned events happen.
pub(super) fn record(
    plan: &Plan,
    repetition: &Repetition,
    seen: &Sightings<'_>,
    has_events: bool,
) -> Outages {
    let mut outages = Outages::default();
    for gap in seen.gaps {
        let mut candidate = candidate(plan, repetition, gap, seen.nodes);
        explain(&mut candidate, &repetition.events, &outages.list);
        let Candidate {
            outage, is_brief, ..
        } = candidate;
        let mut phases = repetition.phases.iter().zip(&plan.phases);
        let Some((_, phase)) = phases.find(|(record, _)| outage.overlaps(&record.times_s())) else {
            continue;
        };
        // Replies that cachebench drops look like those of a server that does not answer.
        let drops_replies = phase
            .load()
            .is_some_and(|load| load.lost_replies != LostReplies::None);
        if outage.event_s.is_some() || !is_brief && !drops_replies {
            outages.list.push(outage);
        }
    }
    drop_repeated_silences(&mut outages.list);
    continue_with_refused_writes(&mut outages.list);
    outages.sort();
    add_times(&mut outages, repetition, seen.new_masters_s);
    add_requests(&mut outages, &repetition.phases, seen.due_times);
    for (index, record) in repetition.phases.iter().enumerate() {
        let why = unobserved(plan, repetition, index, seen, has_events);
        outages
            .unobserved
            .extend(why.map(|why| (record.name.clone(), why)));
    }
    outages
}

fn candidate(plan: &Plan, repetition: &Repetition, gap: &Gap, nodes: &[String]) -> Candidate {
    let [served_s, at_s, end_s] =
        [gap.served_ns, gap.during_ns.start, gap.during_ns.end].map(|ns| ns as f64 / 1e9);
    let outage = ShardOutage {
        shard: nodes.get(gap.master).cloned(),
        affected: match gap.affected {
            Affected::All if plan.reads_from_replicas() => Affected::Writes,
            affected => affected,
        },
        symptom: gap.symptom,
        at_s,
        length_s: end_s - at_s,
        has_ended: gap.has_ended,
        ..ShardOutage::default()
    };
    let phases = repetition
        .phases
        .iter()
        .filter(|phase| outage.overlaps(&phase.times_s()));
    let usual_s = phases
        .map(|phase| SlowLimit::of(phase).seconds())
        .fold(0.0, f64::max);
    let is_short = outage.length_s < SILENCE_MIN_S || gap.has_ended && outage.length_s < usual_s;
    Candidate {
        is_brief: gap.symptom == Symptom::Silence && is_short,
        outage,
        served_s,
    }
}

/// Finds the event that explains a gap. `earlier` has the outages that began before it.
fn explain(candidate: &mut Candidate, events: &[EventRecord], earlier: &[ShardOutage]) {
    let Candidate {
        outage,
        served_s,
        is_brief,
    } = candidate;
    let has_stopped_it = |event: &EventRecord| {
        outage
            .shard
            .as_ref()
            .is_some_and(|shard| event.stopped.contains(shard))
    };
    let begins_with = |event: &EventRecord| {
        // If few requests go to a shard, the first one that fails may come much later.
        let is_first_request = has_stopped_it(event)
            && event.at_s < outage.at_s
            && *served_s < event.at_s + ON_THEIR_WAY_S;
        event.at_s < outage.end_s()
            && ((outage.at_s - event.at_s).abs() < ON_THEIR_WAY_S || is_first_request)
    };
    let follows_from = |event: &EventRecord| {
        let is_during = event
            .ended_s
            .is_some_and(|ended_s| outage.at_s < ended_s + ON_THEIR_WAY_S);
        // A cluster notices the loss of a node only after its timeout. Once it has recovered, a new outage has another cause.
        let mut own = earlier
            .iter()
            .filter(|other| other.event_s == Some(event.at_s))
            .peekable();
        let is_unsettled =
            own.peek().is_none() && !event.stopped.is_empty() && outage.symptom != Symptom::Silence
                || own.any(|other| other.end_s() + ON_THEIR_WAY_S > outage.at_s);
        !*is_brief && event.at_s < outage.at_s && (is_during || is_unsettled)
    };
    let may_cause = |event: &&EventRecord| begins_with(event) || follows_from(event);
    // A failover that was only observed may be recorded in a later phase than the start of its outage.
    let ends_it = |event: &&EventRecord| {
        event.stopped.is_empty()
            && !*is_brief
            && (outage.at_s..outage.end_s()).contains(&event.at_s)
    };
    let of_shard = events
        .iter()
        .filter(may_cause)
        .rfind(|event| has_stopped_it(event));
    let Some(event) = of_shard
        .or_else(|| events.iter().find(may_cause))
        .or_else(|| events.iter().find(ends_it))
    else {
        return;
    };
    if begins_with(event) {
        outage.length_s = outage.end_s() - event.at_s;
        outage.at_s = event.at_s;
    }
    outage.event_s = Some(event.at_s);
}

/// When a server thaws, it may answer a read just before the writes that have waited as long.
fn drop_repeated_silences(list: &mut Vec<ShardOutage>) {
    let total: Vec<ShardOutage> = list
        .iter()
        .filter(|outage| outage.affected == Affected::All)
        .cloned()
        .collect();
    list.retain(|outage| {
        let covers = |other: &ShardOutage| {
            other.shard == outage.shard
                && other.at_s < outage.at_s + ON_THEIR_WAY_S
                && outage.end_s() < other.end_s() + ON_THEIR_WAY_S
        };
        outage.affected != Affected::Writes
            || outage.symptom != Symptom::Silence
            || !total.iter().any(covers)
    });
}

/// If a shard comes back and refuses writes at once, they have not been served since it went away.
fn continue_with_refused_writes(list: &mut [ShardOutage]) {
    for index in 0..list.len() {
        let (earlier, rest) = list.split_at_mut(index);
        let refused = &mut rest[0];
        let leads_to_it = |other: &&ShardOutage| {
            other.shard == refused.shard
                && other.affected != Affected::Reads
                && other.end_s() + ON_THEIR_WAY_S > refused.at_s
        };
        if refused.symptom == Symptom::RefusedWrites
            && let Some(before) = earlier
                .iter()
                .find(|other| other.symptom != Symptom::RefusedWrites && leads_to_it(other))
        {
            refused.length_s = refused.end_s() - before.at_s;
            refused.at_s = before.at_s;
            refused.event_s = before.event_s.or(refused.event_s);
        }
    }
}

/// Adds the times until the old rate and until a new master.
fn add_times(outages: &mut Outages, repetition: &Repetition, new_masters_s: &[f64]) {
    if outages.list.is_empty() {
        return;
    }
    let successes = old_rate::successes(&repetition.timeline);
    for outage in &mut outages.list {
        let phase = repetition
            .phases
            .iter()
            .find(|phase| outage.overlaps(&phase.times_s()));
        if let Some(phase) = phase
            && outage.has_ended
        {
            outage.old_rate_s =
                old_rate::after(&successes, phase.started_s, outage.at_s, outage.length_s);
        }
        if let Some(event_s) = outage.event_s {
            // A master that has served a client exists, even if the cluster is asked for it only later.
            let named_s = new_masters_s.iter().find(|named_s| **named_s >= event_s);
            outage.new_master_s =
                named_s.map(|named_s| (named_s - outage.at_s).clamp(0.0, outage.length_s));
        }
    }
}

/// Counts the requests once for all outages that overlap.
fn add_requests(
    outages: &mut Outages,
    phases: &[PhaseRecord],
    due_times: &BTreeMap<String, ByDueTime>,
) {
    let episodes: Vec<(usize, Range<f64>, bool)> = outages
        .episodes()
        .map(|episode| (episode.0.len(), episode.times_s(), episode.has_event()))
        .collect();
    let mut first = 0;
    for (count, times_s, has_event) in episodes {
        let during_ns = (times_s.start * 1e9) as u64..(times_s.end * 1e9) as u64;
        let outage = &mut outages.list[first];
        let is_total = !has_event && outage.shard.is_none() && outage.affected == Affected::All;
        for phase in phases
            .iter()
            .filter(|phase| phase.started_s < times_s.end && times_s.start < phase.times_s().end)
        {
            let Some(due_times) = due_times.get(&phase.name) else {
                continue;
            };
            let mut requests = due_times.during(&during_ns, SlowLimit::of(phase));
            // A closed loop has sent those in the last moment before it.
            if is_total && phase.offered_rate.is_none() {
                requests.in_time = 0;
            }
            outage.requests.insert(phase.name.clone(), requests);
        }
        first += count;
    }
}

fn unobserved(
    plan: &Plan,
    repetition: &Repetition,
    index: usize,
    seen: &Sightings<'_>,
    has_events: bool,
) -> Option<Unobserved> {
    let load = plan.phases.get(index)?.load()?;
    let has_happened = repetition
        .events_in(repetition.phases.get(index)?)
        .next()
        .is_some();
    if !seen.nodes.is_empty() && load.fan_out.is_some() {
        Some(Unobserved::NoKeys)
    } else if has_happened {
        let has_skipped = seen.missed_events.iter().any(|event| event.phase == index);
        has_skipped.then_some(Unobserved::SkippedEvent)
    } else if has_events && plan.events.iter().any(|event| event.phase == index) {
        Some(Unobserved::NoEvent)
    } else if load.lost_replies != LostReplies::None {
        Some(Unobserved::DroppedReplies)
    } else {
        // A server that hangs looks the same as one that has no data for a command without a timeout.
        let waits_for_ever = load
            .operations
            .iter()
            .any(|operation| operation.longest_silence().is_none());
        waits_for_ever.then_some(Unobserved::BlockingCommands)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::Experiment;

    fn event(at_s: f64, stopped: &[&str]) -> EventRecord {
        EventRecord {
            at_s,
            ended_s: None,
            what: String::new(),
            stopped: stopped.iter().map(|name| (*name).to_owned()).collect(),
            failure: None,
        }
    }

    /// A shard that was served until the start of `during_ms`.
    fn gap(master: usize, symptom: Symptom, during_ms: Range<u64>) -> Gap {
        Gap {
            master,
            affected: if symptom == Symptom::RefusedWrites {
                Affected::Writes
            } else {
                Affected::All
            },
            symptom,
            served_ns: during_ms.start * 1_000_000,
            during_ns: during_ms.start * 1_000_000..during_ms.end * 1_000_000,
            has_ended: true,
        }
    }

    fn two_phases(settings: &str) -> Experiment {
        cachebench_workload::parse(&format!(
            "target: embedded-cluster\nkeys: 10\nphases: [ read: {{ name: first, for: 10s }}, read: {{ name: second, for: 10s }} ]\n{settings}"
        ))
        .unwrap()
    }

    /// Two phases of 10 s on the masters `a` and `b`.
    fn recorded(settings: &str, gaps: &[Gap], events: &[EventRecord]) -> Repetition {
        let plan = two_phases(settings);
        let phase = |(name, started_s): (&str, f64)| PhaseRecord {
            name: name.to_owned(),
            started_s,
            elapsed_s: 10.0,
            due: 1,
            ..PhaseRecord::default()
        };
        let mut repetition = Repetition {
            phases: [("first", 0.0), ("second", 10.0)].map(phase).to_vec(),
            events: events.to_vec(),
            ..Repetition::default()
        };
        let seen = Sightings {
            gaps,
            nodes: &["a", "b"].map(str::to_owned),
            new_masters_s: &[],
            missed_events: &[],
            due_times: &BTreeMap::new(),
        };
        repetition.outages = Some(record(plan.first(), &repetition, &seen, true));
        repetition
    }

    /// The start, the length and the event of each outage, in milliseconds.
    fn outages_ms(gaps: &[Gap], events: &[EventRecord]) -> Vec<(u64, u64, Option<u64>)> {
        let ms = |seconds: f64| (seconds * 1e3).round() as u64;
        let outages = recorded("", gaps, events).outages.unwrap().list;
        outages
            .iter()
            .map(|outage| (ms(outage.at_s), ms(outage.length_s), outage.event_s.map(ms)))
            .collect()
    }

    fn recoveries_s(repetition: &Repetition) -> Vec<Option<f64>> {
        repetition
            .phases
            .iter()
            .map(|phase| repetition.recovery_in(phase)?.first_success_s)
            .collect()
    }

    #[test]
    fn overlapping_outages_after_one_event_are_one_recovery() {
        let gaps = [
            gap(0, Symptom::Unreachable, 1000..4000),
            gap(1, Symptom::Errors, 3500..7000),
        ];
        assert_eq!(
            recoveries_s(&recorded("", &gaps, &[event(1.0, &["a"])]))[0],
            Some(6.0)
        );
        assert_eq!(recoveries_s(&recorded("", &gaps, &[]))[0], Some(3.5));
    }

    #[test]
    fn a_phase_without_an_outage_has_no_recovery_if_one_of_its_events_was_skipped() {
        let mut repetition = recorded("", &[], &[event(1.0, &[])]);
        assert_eq!(recoveries_s(&repetition), [Some(0.0), Some(0.0)]);
        let seen = Sightings {
            gaps: &[],
            nodes: &[],
            new_masters_s: &[],
            missed_events: &[MissedEvent {
                phase: 0,
                what: String::new(),
                at: std::time::Duration::from_secs(20),
            }],
            due_times: &BTreeMap::new(),
        };
        repetition.outages = Some(record(two_phases("").first(), &repetition, &seen, true));
        assert_eq!(recoveries_s(&repetition), [None, Some(0.0)]);
    }

    #[test]
    fn an_event_explains_outages_until_the_cluster_has_recovered() {
        let gaps = [
            gap(0, Symptom::Unreachable, 1010..4000),
            gap(1, Symptom::Errors, 3000..4000),
            gap(1, Symptom::Unreachable, 8000..9000),
        ];
        assert_eq!(
            outages_ms(&gaps, &[event(1.0, &["a"])]),
            [
                (1000, 3000, Some(1000)),
                (3000, 1000, Some(1000)),
                (8000, 1000, None)
            ]
        );
    }

    #[test]
    fn an_outage_does_not_begin_while_an_isolated_master_still_serves() {
        assert_eq!(
            outages_ms(
                &[gap(0, Symptom::Errors, 3000..3500)],
                &[event(1.0, &["a"])]
            ),
            [(3000, 500, Some(1000))]
        );
    }

    #[test]
    fn a_brief_silence_counts_only_at_the_start_of_an_event() {
        let gaps = [1000..1100, 3000..3100, 5000..5900]
            .map(|during_ms| gap(0, Symptom::Silence, during_ms));
        assert_eq!(
            outages_ms(&gaps, &[event(1.0, &[])]),
            [(1000, 100, Some(1000)), (5000, 900, None)]
        );
    }

    #[test]
    fn writes_are_not_served_by_a_master_that_comes_back_and_refuses_them() {
        let gaps = [
            gap(0, Symptom::Unreachable, 1000..2000),
            gap(0, Symptom::RefusedWrites, 2010..5000),
        ];
        assert_eq!(
            outages_ms(&gaps, &[]),
            [(1000, 1000, None), (1000, 4000, None)]
        );
    }

    #[test]
    fn both_phases_have_the_whole_outage() {
        let repetition = recorded(
            "",
            &[gap(0, Symptom::Unreachable, 9000..13_000)],
            &[event(9.0, &["a"])],
        );
        assert_eq!(recoveries_s(&repetition), [Some(4.0); 2]);
    }

    #[test]
    fn without_an_outage_the_recovery_is_zero_unless_a_planned_event_was_skipped() {
        let repetition = recorded(
            "events: [{ phase: second, at: 1s, kill: master 1 }]",
            &[],
            &[],
        );
        assert_eq!(recoveries_s(&repetition), [Some(0.0), None]);
    }

    #[test]
    fn dropped_replies_are_no_outage_of_the_server() {
        let settings =
            "client: ioredis-6\nphases: [ read: { name: first, for: 10s, lost_replies: all } ]";
        let plan =
            cachebench_workload::parse(&format!("target: embedded-cluster\nkeys: 10\n{settings}"))
                .unwrap();
        let repetition = recorded("", &[], &[event(5.0, &["a"])]);
        let gaps = [
            gap(0, Symptom::Silence, 1000..3000),
            gap(0, Symptom::Unreachable, 5000..7000),
        ];
        let seen = Sightings {
            missed_events: &[],
            gaps: &gaps,
            nodes: &["a".to_owned()],
            new_masters_s: &[],
            due_times: &BTreeMap::new(),
        };
        let outages = record(plan.first(), &repetition, &seen, true).list;
        assert_eq!(
            outages
                .iter()
                .map(|outage| outage.event_s)
                .collect::<Vec<_>>(),
            [Some(5.0)]
        );
    }
}
