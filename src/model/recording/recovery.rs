//! Reads the metric `recovery`, and the outages that deserve a word, from the record of outages.

use std::borrow::Cow;
use std::ops::Range;

use super::outages::{DueRequests, Outages, ShardOutage, Symptom, Unobserved, with_leads};
use super::records::{
    ClusterLoad, EventRecord, FigureKind, Interval, LongestRecovery, PhaseRecord, Recording,
    Repetition, VariantRecord,
};
use super::warning::{Kind, Warning};

/// An outage that no event explains.
#[derive(Debug, Clone)]
pub struct Unexplained<'a> {
    /// The longest one among those that overlap.
    pub outage: ShardOutage,
    /// The first phase that has met it.
    pub phase: &'a PhaseRecord,
    pub requests: Option<DueRequests>,
    /// See [`ShardOutage::ends_with_timeout`].
    pub ends_with_timeout: bool,
}

impl PhaseRecord {
    /// In seconds since the start of the repetition.
    pub fn times_s(&self) -> Range<f64> {
        match &self.cache_timeline {
            // A simulation takes no real time.
            Some(timeline) if self.elapsed_s == 0.0 => {
                timeline.started_s..timeline.started_s + timeline.elapsed_s()
            }
            _ => self.started_s..self.started_s + self.elapsed_s,
        }
    }
}

impl Repetition {
    /// Returns the record of outages. If nobody has looked for them, it is empty and says why each phase may have had one.
    pub fn outages(&self) -> Cow<'_, Outages> {
        if let Some(outages) = &self.outages {
            return Cow::Borrowed(outages);
        }
        let mut outages = Outages::default();
        for phase in &self.phases {
            if let Some(reason) = self.why_unobserved(phase) {
                outages.unobserved.insert(phase.name.clone(), reason);
            }
        }
        Cow::Owned(outages)
    }

    /// For a repetition without a record. Early releases looked for outages after events, and stored nothing if there was none.
    fn why_unobserved(&self, phase: &PhaseRecord) -> Option<Unobserved> {
        if self.events_in(phase).next().is_some() {
            phase.fan_out.as_ref().and(Some(Unobserved::NoKeys))
        } else if phase.blocked > 0 {
            Some(Unobserved::BlockingCommands)
        } else {
            Some(Unobserved::NoEvent)
        }
    }

    /// Returns the longest outage that `phase` has met, with its parts in other phases: 0 if there was none. `None` if there may have been
    /// one that nobody has noticed. Outages that overlap count from the first of them if one event explains them all.
    #[must_use]
    pub fn recovery_in(&self, phase: &PhaseRecord) -> Option<LongestRecovery> {
        let outages = self.outages();
        let times_s = phase.times_s();
        let own = || with_leads(&outages.list).filter(|(_, outage)| outage.overlaps(&times_s));
        let is_unobserved = own().next().is_none() && outages.unobserved.contains_key(&phase.name);
        if is_unobserved
            || self
                .events_in(phase)
                .any(|event| self.is_unnoticed(event, phase))
        {
            return None;
        }
        let longest = |time: fn(&ShardOutage) -> Option<f64>| {
            own().try_fold(0.0, |longest, (lead_s, outage)| {
                Some((lead_s + time(outage)?).max(longest))
            })
        };
        Some(LongestRecovery {
            first_success_s: longest(|outage| outage.has_ended.then_some(outage.length_s)),
            old_rate_s: longest(|outage| outage.old_rate_s),
        })
    }

    /// Whether `event` stopped a master to which `phase` sent no requests, so that nobody knows when its keys were served again.
    fn is_unnoticed(&self, event: &EventRecord, phase: &PhaseRecord) -> bool {
        let times_s = phase.times_s();
        let has_silent_master = |load: &ClusterLoad| {
            let mut nodes = load.nodes.iter().enumerate();
            nodes.any(|(node, name)| {
                event.stopped.contains(name)
                    && load.is_master(node, event.at_s)
                    && !load.has_requests(node, times_s.start, times_s.end)
            })
        };
        self.outages_after(event).is_empty() && self.cluster.as_ref().is_some_and(has_silent_master)
    }

    /// Returns the outages that `event` explains.
    pub fn outages_after(&self, event: &EventRecord) -> Vec<ShardOutage> {
        let outages = self.outages();
        outages
            .list
            .iter()
            .filter(|outage| outage.event_s == Some(event.at_s))
            .cloned()
            .collect()
    }

    /// Like [`Self::outages`], for an application that is too slow if its p99 is above `objective_s`.
    pub fn application_outages(&self, objective_s: f64) -> Cow<'_, Outages> {
        if let Some(outages) = &self.outages {
            return Cow::Borrowed(outages);
        }
        let is_slow = |interval: &Interval| interval.p99_s > objective_s || interval.errors > 0;
        // An interval without a reply says nothing about the application.
        let has_replies = |interval: &&Interval| interval.operations + interval.errors > 0;
        let intervals: Vec<&Interval> = self.timeline.iter().filter(has_replies).collect();
        let runs = intervals
            .chunk_by(|one, next| is_slow(one) == is_slow(next) && one.phase == next.phase);
        let outage = |run: &[&Interval]| {
            let end_s = run.last().map_or(0.0, |last| last.at_s + last.length_s);
            let has_ended = intervals
                .iter()
                .any(|later| later.at_s + later.length_s > end_s && !is_slow(later));
            let length_s = end_s - run[0].at_s;
            ShardOutage {
                symptom: Symptom::Slow,
                at_s: run[0].at_s,
                length_s,
                has_ended,
                old_rate_s: has_ended.then_some(length_s),
                ..ShardOutage::default()
            }
        };
        Cow::Owned(Outages {
            list: runs.filter(|run| is_slow(run[0])).map(outage).collect(),
            ..Outages::default()
        })
    }
}

impl VariantRecord {
    /// Returns why there is no time for the recovery in the phase with the name `phase`.
    #[must_use]
    pub fn why_no_recovery(&self, phase: &str) -> &'static str {
        let mut records = self.repetitions.iter().filter_map(|repetition| {
            Some((
                repetition,
                repetition
                    .phases
                    .iter()
                    .find(|record| record.name == phase)?,
            ))
        });
        let unmeasured = records
            .clone()
            .find(|(repetition, record)| repetition.recovery_in(record).is_none());
        if let Some((repetition, _)) = unmeasured {
            let unnoticed =
                "the phase sent no requests to a master that an event stopped; use more keys";
            return repetition
                .outages()
                .unobserved
                .get(phase)
                .map_or(unnoticed, |why| why.reason());
        }
        match records.next().map(|(repetition, _)| &repetition.cluster) {
            None => "the phase did not run",
            Some(Some(load)) if load.has_hash_slots() => {
                "the cluster did not recover while requests were sent"
            }
            Some(_) => "the server did not recover while requests were sent",
        }
    }

    /// Whether no repetition has had an outage in the phase with the name `phase`.
    pub fn has_no_outage_in(&self, phase: &str) -> bool {
        self.repetitions.iter().all(|repetition| {
            let mut records = repetition
                .phases
                .iter()
                .filter(|record| record.name == phase);
            records.all(|record| {
                !repetition
                    .outages()
                    .list
                    .iter()
                    .any(|outage| outage.overlaps(&record.times_s()))
            })
        })
    }

    /// Returns the requests that were due in the outages after events, in all phases and repetitions.
    pub fn due_after_events(&self) -> Option<DueRequests> {
        let mut counts = Vec::new();
        for repetition in &self.repetitions {
            let outages = repetition.outages();
            for episode in outages.episodes().filter(|episode| episode.has_event()) {
                counts.push(episode.requests(|_| true)?);
            }
        }
        counts.into_iter().reduce(DueRequests::plus)
    }
}

impl Recording {
    /// Returns the notable outages of a variant that no event explains.
    pub fn unexplained_outages<'a>(&self, variant: &'a VariantRecord) -> Vec<Unexplained<'a>> {
        // Requests that cachebench holds back get no reply either.
        let may_be_own = self.has_warning(Kind::HeldBack);
        let mut all = Vec::new();
        for repetition in &variant.repetitions {
            let outages = repetition.outages();
            for episode in outages.episodes().filter(|episode| !episode.has_event()) {
                let outage = episode.longest();
                let phase = repetition
                    .phases
                    .iter()
                    .find(|phase| outage.overlaps(&phase.times_s()));
                let is_own = may_be_own && outage.symptom == Symptom::Silence;
                if let Some(phase) = phase
                    && outage.is_notable()
                    && !is_own
                {
                    all.push(Unexplained {
                        outage: outage.clone(),
                        phase,
                        requests: episode.requests(|_| true),
                        ends_with_timeout: outage.ends_with_timeout(
                            self.first_plan().timeouts.request,
                            &repetition.phases,
                        ),
                    });
                }
            }
        }
        all
    }

    /// Warns of the longest such outage in each phase on external servers. Those that cachebench starts hang only if its machine does.
    pub(super) fn outage_warnings(&self) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for variant in &self.variants {
            let plan = self.plan_of(&variant.label);
            let outages = self.unexplained_outages(variant);
            for (index, phase) in plan.phases.iter().enumerate() {
                if !plan.target.is_external() && !plan.may_have_events_in(index) {
                    continue;
                }
                let name = phase.name.as_str();
                let own = outages.iter().filter(|found| found.phase.name == name);
                let longest = own.max_by(|a, b| a.outage.length_s.total_cmp(&b.outage.length_s));
                let Some(longest) = longest else { continue };
                let counted = how_counted(longest.outage.symptom, longest.phase);
                let text = format!(
                    "the {} the phase. {counted}, so judge outages with an objective such as `{name}.recovery < 5s`",
                    longest.outage.told(longest.phase.started_s)
                );
                let warning = Warning::new(Kind::Outage, text).at(&variant.label, Some(name));
                warnings.push(warning.spoiling(&[FigureKind::Errors]));
            }
        }
        warnings
    }
}

/// Says why the usual figures of a phase do not show its outage.
fn how_counted(symptom: Symptom, phase: &PhaseRecord) -> &'static str {
    if phase.succeeded() < phase.operations {
        "The throughput and the latencies include requests that failed, however quickly"
    } else if phase.failed() > 0 || matches!(symptom, Symptom::Errors | Symptom::RefusedWrites) {
        "A rate of errors does not tell for how long that lasts"
    } else {
        "Requests that waited for it count as slow and not as errors"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_said_to_be_only_slow_if_none_has_failed() {
        for (kind, count, expected) in [
            (
                "node_unreachable",
                20,
                "The throughput and the latencies include",
            ),
            ("timeout", 20, "A rate of errors"),
            ("timeout", 0, "Requests that waited"),
        ] {
            let phase = PhaseRecord {
                operations: 100,
                errors: [(kind.to_owned(), count)].into(),
                ..PhaseRecord::default()
            };
            let sentence = how_counted(Symptom::Unreachable, &phase);
            assert!(sentence.starts_with(expected), "{sentence}");
        }
    }

    #[test]
    fn a_time_without_requests_does_not_end_the_outage_of_an_application() {
        let outages_s = |p99s_s: &[Option<f64>]| {
            let interval = |(at_s, p99_s): (u32, &Option<f64>)| Interval {
                at_s: at_s.into(),
                length_s: 1.0,
                operations: p99_s.is_some().into(),
                p99_s: p99_s.unwrap_or_default(),
                phase: 0,
                hits: 0,
                misses: 0,
                errors: 0,
                errors_by_kind: Default::default(),
                p50_s: 0.0,
                max_s: 0.0,
                latencies: Vec::new(),
            };
            let repetition = Repetition {
                timeline: (0..).zip(p99s_s).map(interval).collect(),
                ..Repetition::default()
            };
            let outages = repetition.application_outages(0.1);
            outages
                .list
                .iter()
                .map(ShardOutage::recovery_s)
                .collect::<Vec<_>>()
        };
        assert_eq!(
            outages_s(&[Some(0.5), None, Some(0.5), None]),
            [f64::INFINITY]
        );
        assert_eq!(
            outages_s(&[Some(0.5), None, Some(0.5), None, Some(0.01)]),
            [3.0]
        );
    }
}
