//! Converts between a repetition's record of outages and the fields in which earlier releases have kept them: `recoveries` of events, and
//! `outages` of phases.

use std::borrow::Cow;

use super::outages::{
    Affected, Episode, Outage, OutageKind, Outages, REFUSALS_APART_S, ShardOutage, Symptom,
    Unobserved,
};
use super::records::{EventRecord, Interval, PhaseRecord, RecoveryRecord, Repetition};
use crate::error_reply::refuses_writes;

impl Repetition {
    pub fn outages(&self) -> Cow<'_, Outages> {
        self.outages_for(&self.phases)
    }

    /// Of an earlier release's record, only what is about these `phases` is sure to be converted.
    pub(super) fn outages_for(&self, phases: &[PhaseRecord]) -> Cow<'_, Outages> {
        self.outages.as_ref().map_or_else(
            || Cow::Owned(self.of_released_fields(phases)),
            Cow::Borrowed,
        )
    }

    fn of_released_fields(&self, phases: &[PhaseRecord]) -> Outages {
        let mut outages = Outages::default();
        for event in &self.events {
            let phase_end_s = phases
                .iter()
                .map(PhaseRecord::times_s)
                .filter(|times_s| times_s.start <= event.at_s)
                .map(|times_s| times_s.end)
                .fold(event.at_s, f64::max);
            for recovery in &event.recoveries {
                let shard = Some(recovery.node.clone());
                let end_s = recovery
                    .first_success_s
                    .map_or(phase_end_s, |time_s| event.at_s + time_s);
                // A restart during an outage repeats the recovery from the kill.
                let is_repeated =
                    |known: &ShardOutage| known.shard == shard && known.end_s() + 1e-6 >= end_s;
                if !outages.list.iter().any(is_repeated) {
                    outages.list.push(ShardOutage {
                        shard,
                        at_s: event.at_s,
                        length_s: recovery.first_success_s.unwrap_or(end_s - event.at_s),
                        has_ended: recovery.first_success_s.is_some(),
                        event_s: Some(event.at_s),
                        old_rate_s: recovery.old_rate_s,
                        ..ShardOutage::default()
                    });
                }
            }
        }
        for phase in phases {
            phase
                .outages
                .iter()
                .flatten()
                .for_each(|outage| add_released(&mut outages, phase, outage));
            let has_events = self.events_in(phase).next().is_some();
            let unobserved = if has_events {
                phase.fan_out.is_some().then_some(Unobserved::NoKeys)
            } else if phase.outages.is_some() {
                None
            } else if phase.blocked > 0 {
                Some(Unobserved::BlockingCommands)
            } else {
                Some(Unobserved::NoEvent)
            };
            outages
                .unobserved
                .extend(unobserved.map(|why| (phase.name.clone(), why)));
        }
        if self.events.is_empty() {
            outages.list.extend(self.refused_writes());
        }
        outages.sort();
        outages
    }

    /// Earlier releases saw no outage while reads succeeded, but their timeline has the errors.
    fn refused_writes(&self) -> Vec<ShardOutage> {
        let end_s = |interval: &Interval| interval.at_s + interval.length_s;
        let has_refusals = |interval: &&Interval| {
            interval
                .errors_by_kind
                .keys()
                .any(|code| refuses_writes(code.as_bytes()))
        };
        let mut intervals: Vec<&Interval> = self.timeline.iter().filter(has_refusals).collect();
        intervals.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        let last_s = self.timeline.iter().map(end_s).fold(0.0, f64::max);
        let outage = |run: &[&Interval]| {
            let [first, .., last] = run else { return None };
            let length_s = end_s(last) - first.at_s;
            let has_ended = end_s(last) + REFUSALS_APART_S <= last_s;
            Some(ShardOutage {
                affected: Affected::Writes,
                symptom: Symptom::RefusedWrites,
                at_s: first.at_s,
                length_s,
                has_ended,
                old_rate_s: has_ended.then_some(length_s),
                ..ShardOutage::default()
            })
        };
        intervals
            .chunk_by(|one, next| next.at_s - end_s(one) < REFUSALS_APART_S)
            .filter_map(outage)
            .collect()
    }

    /// Writes `recoveries` of the events from the record of outages.
    pub fn fill_recoveries(&mut self) {
        let outages = self.outages().into_owned();
        for event in &mut self.events {
            event.recoveries = recoveries(&outages, event);
        }
    }

    /// Writes `outages` of the phases from the record of outages. A phase without any gets an empty list if the target `has_one_address`.
    pub fn fill_phase_outages(&mut self, has_one_address: bool) {
        let outages = self.outages().into_owned();
        for phase in self
            .phases
            .iter_mut()
            .filter(|phase| phase.application.is_none() && phase.due + phase.blocked > 0)
        {
            let own: Vec<Outage> = outages
                .episodes()
                .filter_map(|episode| in_phase(episode, phase))
                .collect();
            let has_looked = has_one_address && !outages.unobserved.contains_key(&phase.name);
            phase.outages = (has_looked || !own.is_empty()).then_some(own);
        }
    }
}

fn add_released(outages: &mut Outages, phase: &PhaseRecord, outage: &Outage) {
    let at_s = phase.started_s + outage.at_s;
    let requests = outage
        .requests
        .map(|requests| (phase.name.clone(), requests));
    let symptom = match outage.kind {
        OutageKind::Unreachable => Symptom::Unreachable,
        OutageKind::Errors => Symptom::Errors,
        OutageKind::Silence => Symptom::Silence,
        OutageKind::Event => {
            let distance = |known: &&mut ShardOutage| (known.at_s - at_s).abs();
            let after_events = outages
                .list
                .iter_mut()
                .filter(|known| known.event_s.is_some());
            if let Some(nearest) = after_events.min_by(|a, b| distance(a).total_cmp(&distance(b))) {
                nearest.requests.extend(requests);
                nearest.new_master_s = outage.new_master_s;
            }
            return;
        }
    };
    outages.list.push(ShardOutage {
        symptom,
        at_s,
        length_s: outage.length_s,
        has_ended: outage.has_ended,
        old_rate_s: outage.old_rate_s,
        requests: requests.into_iter().collect(),
        ..ShardOutage::default()
    });
}

/// For each shard, the last outage that `event` explains, or during which it has happened.
fn recoveries(outages: &Outages, event: &EventRecord) -> Vec<RecoveryRecord> {
    let mut records: Vec<RecoveryRecord> = Vec::new();
    for outage in &outages.list {
        let is_own = outage.event_s == Some(event.at_s)
            || (outage.at_s..outage.end_s()).contains(&event.at_s);
        if !is_own {
            continue;
        }
        let Some(node) = &outage.shard else { continue };
        let delay_s = outage.at_s - event.at_s;
        let record = RecoveryRecord {
            node: node.clone(),
            first_success_s: outage.has_ended.then_some(delay_s + outage.length_s),
            old_rate_s: outage.old_rate_s.map(|time_s| delay_s + time_s),
        };
        let time_s = |record: &RecoveryRecord| record.first_success_s.unwrap_or(f64::INFINITY);
        match records.iter_mut().find(|known| known.node == *node) {
            Some(known) if time_s(known) < time_s(&record) => *known = record,
            Some(_) => {}
            None => records.push(record),
        }
    }
    records
}

/// Without an event, only an outage of all requests to a single server belongs there.
fn in_phase(episode: Episode<'_>, phase: &PhaseRecord) -> Option<Outage> {
    let times_s = episode.times_s();
    let phase_s = phase.times_s();
    let longest = episode.longest();
    let is_total =
        longest.shard.is_none() && longest.affected == Affected::All && longest.is_notable();
    let kind = match longest.symptom {
        _ if episode.has_event() => OutageKind::Event,
        _ if !is_total => return None,
        Symptom::Unreachable => OutageKind::Unreachable,
        Symptom::Errors | Symptom::RefusedWrites => OutageKind::Errors,
        Symptom::Silence | Symptom::Slow => OutageKind::Silence,
    };
    let at_s = times_s.start.max(phase_s.start);
    let has_ended = episode.0.iter().all(|outage| outage.has_ended) && times_s.end <= phase_s.end;
    let before_phase_s = at_s - times_s.start;
    (times_s.start < phase_s.end && phase_s.start < times_s.end).then(|| Outage {
        at_s: at_s - phase_s.start,
        length_s: times_s.end.min(phase_s.end) - at_s,
        has_ended,
        kind,
        old_rate_s: if has_ended && kind != OutageKind::Event {
            longest.old_rate_s.map(|time_s| time_s - before_phase_s)
        } else {
            None
        },
        new_master_s: episode
            .0
            .iter()
            .find_map(|outage| outage.new_master_s)
            .map(|time_s| (time_s - before_phase_s).max(0.0)),
        requests: episode.requests(|name| name == phase.name),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::fixture;

    #[test]
    fn refused_writes_in_an_old_timeline_are_an_outage() {
        let mut repetition = fixture::failover().variants.remove(0).repetitions.remove(0);
        repetition.events.clear();
        let model = repetition.timeline[0].clone();
        let interval = |second: u8| Interval {
            at_s: second.into(),
            length_s: 1.0,
            errors_by_kind: (2..6)
                .contains(&second)
                .then(|| ("NOREPLICAS".to_owned(), 9))
                .into_iter()
                .collect(),
            ..model.clone()
        };
        repetition.timeline = (0..10).map(interval).collect();
        let found: Vec<_> = repetition
            .outages()
            .list
            .iter()
            .map(|outage| (outage.affected, outage.at_s, outage.recovery_s()))
            .collect();
        assert_eq!(found, [(Affected::Writes, 2.0, 4.0)]);
    }
}
