//! Gives a repetition its one record of outages. Early releases have only `recoveries` in events and `outages` in phases. Later ones
//! have the record, and repeat it there.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::json::{each, set, take};

/// The codes of the errors with which a server refuses only writes.
const REFUSALS: [&str; 3] = ["READONLY", "NOREPLICAS", "MISCONF"];
/// Refused writes that are less far apart belong to one outage.
const REFUSALS_APART_S: f64 = 1.0;

#[derive(Deserialize)]
struct Repetition {
    phases: Vec<Phase>,
    #[serde(default)]
    events: Vec<Event>,
    timeline: Vec<Interval>,
}

#[derive(Deserialize)]
struct Phase {
    name: String,
    started_s: f64,
    elapsed_s: f64,
    #[serde(default)]
    blocked: u64,
    outages: Option<Vec<PhaseOutage>>,
    fan_out: Option<Value>,
    application: Option<Value>,
}

/// Its `at_s` counts from the start of the phase.
#[derive(Deserialize)]
struct PhaseOutage {
    at_s: f64,
    length_s: f64,
    has_ended: bool,
    kind: String,
    old_rate_s: Option<f64>,
    new_master_s: Option<f64>,
    requests: Option<Value>,
}

#[derive(Deserialize)]
struct Event {
    at_s: f64,
    #[serde(default)]
    recoveries: Vec<Recovery>,
}

#[derive(Deserialize)]
struct Recovery {
    node: String,
    first_success_s: Option<f64>,
    old_rate_s: Option<f64>,
}

#[derive(Deserialize)]
struct Interval {
    at_s: f64,
    length_s: f64,
    #[serde(default)]
    errors_by_kind: BTreeMap<String, u64>,
}

/// An outage of version 2.
#[derive(Default, Serialize)]
struct Outage {
    shard: Option<String>,
    affected: &'static str,
    symptom: &'static str,
    at_s: f64,
    length_s: f64,
    has_ended: bool,
    event_s: Option<f64>,
    old_rate_s: Option<f64>,
    new_master_s: Option<f64>,
    requests: BTreeMap<String, Value>,
}

pub(super) fn migrate(repetition: &mut Value) {
    if repetition.get("outages").is_none() {
        let Ok(old) = Repetition::deserialize(&*repetition) else {
            return;
        };
        if let Some(record) = old.record() {
            set(repetition, "outages", record);
        }
    }
    for event in each(repetition, "/events") {
        take(event, "recoveries");
    }
    for phase in each(repetition, "/phases") {
        take(phase, "outages");
    }
}

impl Repetition {
    /// Returns `None` if nothing shows that the release has looked for outages.
    fn record(&self) -> Option<Value> {
        let mut list = self.outages_after_events();
        for phase in &self.phases {
            for outage in phase.outages.iter().flatten() {
                add_outage_of_phase(&mut list, phase, outage);
            }
        }
        // The outages of an application follow from its timeline and its objective when they are needed.
        let has_application = self.phases.iter().any(|phase| phase.application.is_some());
        if self.events.is_empty() && !has_application {
            list.extend(self.refused_writes());
        }
        if list.is_empty() && self.phases.iter().all(|phase| phase.outages.is_none()) {
            return None;
        }
        list.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        let unobserved: BTreeMap<&str, &str> = self
            .phases
            .iter()
            .filter_map(|phase| Some((phase.name.as_str(), self.why_unobserved(phase)?)))
            .collect();
        Some(json!({ "list": list, "unobserved": unobserved }))
    }

    fn outages_after_events(&self) -> Vec<Outage> {
        let mut list: Vec<Outage> = Vec::new();
        for event in &self.events {
            let phase_end_s = self
                .phases
                .iter()
                .filter(|phase| phase.started_s <= event.at_s)
                .map(|phase| phase.started_s + phase.elapsed_s)
                .fold(event.at_s, f64::max);
            for recovery in &event.recoveries {
                let shard = Some(recovery.node.clone());
                let length_s = recovery.first_success_s.unwrap_or(phase_end_s - event.at_s);
                // A restart during an outage repeats the recovery from the kill.
                let is_repeated = list.iter().any(|known| {
                    known.shard == shard
                        && known.at_s + known.length_s + 1e-6 >= event.at_s + length_s
                });
                if !is_repeated {
                    list.push(Outage {
                        shard,
                        affected: "all",
                        symptom: "unreachable",
                        at_s: event.at_s,
                        length_s,
                        has_ended: recovery.first_success_s.is_some(),
                        event_s: Some(event.at_s),
                        old_rate_s: recovery.old_rate_s,
                        ..Outage::default()
                    });
                }
            }
        }
        list
    }

    fn why_unobserved(&self, phase: &Phase) -> Option<&'static str> {
        let times_s = phase.started_s..=phase.started_s + phase.elapsed_s;
        if self
            .events
            .iter()
            .any(|event| times_s.contains(&event.at_s))
        {
            phase.fan_out.as_ref().and(Some("no_keys"))
        } else if phase.outages.is_some() {
            None
        } else if phase.blocked > 0 {
            Some("blocking_commands")
        } else {
            Some("no_event")
        }
    }

    /// These releases saw no outage while reads succeeded, but their timeline has the errors.
    fn refused_writes(&self) -> Vec<Outage> {
        let mut refusing: Vec<&Interval> = self.timeline.iter().collect();
        refusing.retain(|interval| interval.has_refusals());
        refusing.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        let last_s = self
            .timeline
            .iter()
            .map(Interval::end_s)
            .fold(0.0, f64::max);
        let mut list = Vec::new();
        for run in refusing.chunk_by(|one, next| next.at_s - one.end_s() < REFUSALS_APART_S) {
            let [first, .., last] = run else { continue };
            let length_s = last.end_s() - first.at_s;
            let has_ended = last.end_s() + REFUSALS_APART_S <= last_s;
            list.push(Outage {
                affected: "writes",
                symptom: "refused_writes",
                at_s: first.at_s,
                length_s,
                has_ended,
                old_rate_s: has_ended.then_some(length_s),
                ..Outage::default()
            });
        }
        list
    }
}

impl Interval {
    fn end_s(&self) -> f64 {
        self.at_s + self.length_s
    }

    fn has_refusals(&self) -> bool {
        REFUSALS
            .iter()
            .any(|code| self.errors_by_kind.contains_key(*code))
    }
}

/// An outage after an event is in the `list` already, and only gets its details.
fn add_outage_of_phase(list: &mut Vec<Outage>, phase: &Phase, outage: &PhaseOutage) {
    let at_s = phase.started_s + outage.at_s;
    let requests = outage.requests.clone();
    let requests = requests.map(|requests| (phase.name.clone(), requests));
    let symptom = match outage.kind.as_str() {
        "event" => {
            let after_events = list.iter_mut().filter(|known| known.event_s.is_some());
            let nearest =
                after_events.min_by(|a, b| (a.at_s - at_s).abs().total_cmp(&(b.at_s - at_s).abs()));
            if let Some(nearest) = nearest {
                nearest.requests.extend(requests);
                nearest.new_master_s = outage.new_master_s;
            }
            return;
        }
        "unreachable" => "unreachable",
        "errors" => "errors",
        _ => "silence",
    };
    list.push(Outage {
        affected: "all",
        symptom,
        at_s,
        length_s: outage.length_s,
        has_ended: outage.has_ended,
        old_rate_s: outage.old_rate_s,
        requests: requests.into_iter().collect(),
        ..Outage::default()
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_writes_in_an_old_timeline_are_an_outage() {
        let interval = |second: u8| {
            let code = if (2..6).contains(&second) {
                "NOREPLICAS"
            } else {
                "ERR"
            };
            json!({ "at_s": second, "length_s": 1, "errors_by_kind": { code: 9 } })
        };
        let timeline: Vec<Value> = (0..10).map(interval).collect();
        let mut repetition = json!({ "phases": [], "timeline": timeline });
        migrate(&mut repetition);
        let [outage] = repetition["outages"]["list"].as_array().unwrap().as_slice() else {
            panic!("{repetition}")
        };
        assert_eq!(outage["affected"], "writes");
        assert_eq!([&outage["at_s"], &outage["length_s"]], [2.0, 4.0]);
        assert_eq!(outage["has_ended"], true);
    }

    #[test]
    fn a_restart_during_an_outage_is_no_second_outage() {
        let event = |at_s: f64, first_success_s: f64| json!({ "at_s": at_s, "recoveries": [{ "node": "master 1", "first_success_s": first_success_s }] });
        let events = [event(1.0, 3.0), event(2.0, 2.0), event(6.0, 0.5)];
        let mut repetition = json!({ "phases": [], "timeline": [], "events": events });
        migrate(&mut repetition);
        let lengths_s: Vec<Value> = each(&mut repetition, "/outages/list")
            .map(|outage| outage["length_s"].clone())
            .collect();
        assert_eq!(lengths_s, [3.0, 0.5]);
    }
}
