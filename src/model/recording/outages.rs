//! The times in which a server or a part of a cluster did not serve requests, and what became of the requests that were due then.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::records::{FigureKind, PhaseRecord, Recording, VariantRecord};
use super::warning::{Kind, Warning};
use crate::stats::format;
use cachebench_support::words::counted;

/// A time in which no request succeeded, or after an event none for the keys of some master.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Outage {
    /// When it began, in seconds since the start of the phase.
    pub at_s: f64,
    /// The time in seconds until a request succeeded again, or until the end of the phase.
    pub length_s: f64,
    /// Whether a request succeeded again before the end of the phase.
    pub has_ended: bool,
    /// What the clients noticed: `event` (a planned one, or a failover), `unreachable`, `errors` or `silence`.
    #[schemars(with = "String")]
    pub kind: OutageKind,
    /// The time in seconds until as many requests succeeded per second as before; absent if that did not happen, and after an event,
    /// which has it in its `recoveries`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_rate_s: Option<f64>,
    /// The time in seconds until the cluster or the Sentinels named a new master; absent if that was not observed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_master_s: Option<f64>,
    /// What became of the requests; absent if not all processes of the run have counted that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<DueRequests>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutageKind {
    Event,
    /// Connections were refused or lost, or timed out.
    Unreachable,
    /// All replies were errors such as LOADING, or those of a proxy.
    Errors,
    /// Connections stayed open, but had no reply.
    #[serde(other)]
    Silence,
}

/// All requests that were scheduled during an outage, or sent in a closed loop, whichever node they were for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DueRequests {
    /// Number of requests that succeeded within `limit_s`.
    pub in_time: u64,
    /// Number of requests that succeeded later.
    pub late: u64,
    /// Number of requests that got an error or no reply.
    pub failed: u64,
    /// The latency in seconds from which a request counts as late.
    pub limit_s: f64,
    /// The highest latency of the late requests in seconds.
    pub latest_s: f64,
}

impl DueRequests {
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            in_time: self.in_time.saturating_add(other.in_time),
            late: self.late.saturating_add(other.late),
            failed: self.failed.saturating_add(other.failed),
            limit_s: self.limit_s.max(other.limit_s),
            latest_s: self.latest_s.max(other.latest_s),
        }
    }

    pub fn all(self) -> u64 {
        self.in_time
            .saturating_add(self.late)
            .saturating_add(self.failed)
    }

    /// Returns text such as `Of the 600 requests that were due meanwhile, 10 succeeded in time …`, without a period.
    pub fn told(self, when: &str) -> String {
        let latest = match self.late {
            0 => String::new(),
            _ => format!(" (after up to {})", format::seconds(self.latest_s)),
        };
        let were = if self.all() == 1 { "was" } else { "were" };
        format!(
            "Of the {} that {were} due {when}, {} succeeded in time (within {}), {} succeeded late{latest}, and {} failed",
            counted(self.all(), "request"),
            format::count(self.in_time),
            format::seconds(self.limit_s),
            format::count(self.late),
            format::count(self.failed)
        )
    }
}

impl Outage {
    /// Returns text such as `could not be reached for 3 s, starting 1.2 s into`, which the name of the phase must follow.
    pub fn told(&self) -> String {
        let what = match self.kind {
            OutageKind::Event | OutageKind::Unreachable => "could not be reached",
            OutageKind::Errors => "answered only with errors",
            OutageKind::Silence => "did not answer",
        };
        format!(
            "{what} for {}{}, starting {:.1} s into",
            if self.has_ended { "" } else { "at least " },
            format::seconds(self.length_s),
            self.at_s
        )
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.at_s < other.at_s + other.length_s && other.at_s < self.at_s + self.length_s
    }
}

/// Adds the outages of another process that ran at the same time.
pub(super) fn merge(mine: &mut Vec<Outage>, theirs: &[Outage]) {
    let only_theirs = theirs
        .iter()
        .filter(|other| !mine.iter().any(|own| own.overlaps(other)));
    let only_theirs: Vec<Outage> = only_theirs.cloned().collect();
    for own in mine.iter_mut() {
        let same = theirs
            .iter()
            .find(|other| other.kind == own.kind && other.overlaps(own));
        let both = own.requests.zip(same.and_then(|other| other.requests));
        own.requests = both.map(|(own, other)| own.plus(other));
    }
    mine.extend(only_theirs.into_iter().map(|outage| Outage {
        requests: None,
        ..outage
    }));
    mine.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
}

impl PhaseRecord {
    pub fn outages(&self) -> &[Outage] {
        self.outages.as_deref().unwrap_or_default()
    }
}

impl VariantRecord {
    pub fn outages_after_events(&self) -> impl Iterator<Item = &Outage> {
        let phases = self
            .repetitions
            .iter()
            .flat_map(|repetition| &repetition.phases);
        let outages = phases.flat_map(PhaseRecord::outages);
        outages.filter(|outage| outage.kind == OutageKind::Event)
    }

    /// Returns the requests that were due between the events and the recovery, in all phases and repetitions.
    pub fn due_after_events(&self) -> Option<DueRequests> {
        let counts = self.outages_after_events().map(|outage| outage.requests);
        counts
            .collect::<Option<Vec<_>>>()?
            .into_iter()
            .reduce(DueRequests::plus)
    }
}

impl Recording {
    /// Returns the outages of a variant that no event explains, each with the name of its phase.
    pub fn unplanned_outages<'a>(&self, variant: &'a VariantRecord) -> Vec<(&'a str, &'a Outage)> {
        // Requests that cachebench holds back get no reply either.
        let may_be_own = self.has_warning(Kind::HeldBack);
        let is_unplanned = |outage: &&Outage| match outage.kind {
            OutageKind::Event => false,
            OutageKind::Silence => !may_be_own,
            OutageKind::Unreachable | OutageKind::Errors => true,
        };
        let phases = variant
            .repetitions
            .iter()
            .flat_map(|repetition| &repetition.phases);
        let outages = phases.flat_map(|phase| {
            let own = phase.outages().iter().filter(is_unplanned);
            own.map(|outage| (phase.name.as_str(), outage))
        });
        outages.collect()
    }

    /// Warns of the longest outage in each phase in which the metric `recovery` can judge it.
    pub(super) fn outage_warnings(&self) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for variant in &self.variants {
            let plan = self.plan.of_label(&variant.label);
            let outages = self.unplanned_outages(variant);
            for (index, phase) in plan.phases.iter().enumerate() {
                let name = phase.name.as_str();
                let own = outages.iter().filter(|(place, _)| *place == name);
                let longest = own.max_by(|a, b| a.1.length_s.total_cmp(&b.1.length_s));
                let Some((_, longest)) = longest.filter(|_| plan.can_judge_recovery_in(index))
                else {
                    continue;
                };
                let text = format!(
                    "the server {} the phase. Requests that waited for it count as slow and not as errors, so judge outages with an \
                     objective such as `{name}.recovery < 5s`",
                    longest.told()
                );
                let warning = Warning::new(Kind::Outage, text).at(&variant.label, Some(name));
                warnings.push(warning.spoiling(&[FigureKind::Errors]));
            }
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outage(at_s: f64, failed: u64) -> Outage {
        Outage {
            at_s,
            length_s: 1.0,
            has_ended: true,
            kind: OutageKind::Unreachable,
            old_rate_s: None,
            new_master_s: None,
            requests: Some(DueRequests {
                failed,
                ..DueRequests::default()
            }),
        }
    }

    #[test]
    fn requests_are_added_only_for_an_outage_that_all_processes_have_seen() {
        let mut mine = vec![outage(1.0, 5), outage(7.0, 1)];
        merge(&mut mine, &[outage(1.1, 6), outage(4.0, 1)]);
        let failed = |outage: &Outage| (outage.at_s, outage.requests.map(|due| due.failed));
        let merged: Vec<_> = mine.iter().map(failed).collect();
        assert_eq!(merged, [(1.0, Some(11)), (4.0, None), (7.0, None)]);
    }
}
