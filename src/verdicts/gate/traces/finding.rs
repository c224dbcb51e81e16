//! What the rules find, and the metrics in which it is measured.

use schemars::JsonSchema;
use serde::Serialize;

use crate::verdict::Passage;
use cachebench_model::plan::Unit;
use cachebench_model::stats::format;
use cachebench_support::words::counted;

/// What a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "TraceMetric")]
pub enum Metric {
    /// The round trips that use keys of the pattern.
    RoundTrips,
    /// The commands that use keys of the pattern, or the calls of a command such as KEYS.
    Commands,
    /// The lookups that have not found their key or field.
    Misses,
    /// The lookups that have found their key as a share of all lookups.
    HitRatio,
    /// The mean size of a written value, or of a reply.
    Bytes,
    /// The mean memory of a key.
    Memory,
    /// The mean TTL in seconds.
    Ttl,
    /// The keys that stay for ever.
    KeysWithoutTtl,
    /// The values that are written and never read.
    UnreadKeys,
    /// The error replies.
    Errors,
    /// The keys of a pattern whose hash tag puts all of them into one hash slot.
    KeysInOneSlot,
}

impl Metric {
    pub(super) const ALL: [(&'static str, Self, Unit); 11] = [
        ("round_trips", Self::RoundTrips, Unit::Count),
        ("commands", Self::Commands, Unit::Count),
        ("misses", Self::Misses, Unit::Count),
        ("hit_ratio", Self::HitRatio, Unit::Share),
        ("bytes", Self::Bytes, Unit::Bytes),
        ("memory", Self::Memory, Unit::Bytes),
        ("ttl", Self::Ttl, Unit::Seconds),
        ("keys_without_ttl", Self::KeysWithoutTtl, Unit::Count),
        ("unread_keys", Self::UnreadKeys, Unit::Count),
        ("errors", Self::Errors, Unit::Count),
        ("keys_in_one_slot", Self::KeysInOneSlot, Unit::Count),
    ];

    pub(super) fn unit(self) -> Unit {
        let row = Self::ALL.iter().find(|(_, metric, _)| *metric == self);
        row.map_or(Unit::Count, |(.., unit)| *unit)
    }

    pub fn name(self) -> &'static str {
        let row = Self::ALL.iter().find(|(_, metric, _)| *metric == self);
        row.map_or("", |(name, ..)| name)
    }
}

/// The verdict on a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "FindingVerdict")]
pub enum Verdict {
    /// The change is a regression.
    Failed,
    /// The change may be a regression, but other tests would also explain it.
    Inconclusive,
    /// The change is within a tolerance, or named by `--accept`.
    Accepted,
    /// The change is no regression, but worth knowing.
    Harmless,
}

/// A difference between two traces.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Finding {
    /// The key pattern, a command such as `KEYS`, or `trace`.
    pub subject: String,
    /// What has changed.
    pub metric: Metric,
    /// The metric in the baseline.
    pub baseline: f64,
    /// The metric in the candidate.
    pub candidate: f64,
    /// The cause in words.
    pub sentence: String,
    /// The figures in words.
    pub figures: String,
    /// What the finding means for the gate.
    pub verdict: Verdict,
    /// Whether the sentence about a symptom also says what has caused it.
    #[serde(skip)]
    pub(super) names_cause: bool,
    /// Whether a pattern that had hits is gone.
    #[serde(skip)]
    pub(super) is_switched_off: bool,
}

impl Finding {
    pub fn passage(&self) -> Passage {
        match self.verdict {
            Verdict::Failed => Passage::Failed,
            Verdict::Inconclusive => Passage::CannotTell,
            Verdict::Accepted | Verdict::Harmless => Passage::Passed,
        }
    }

    /// Causes come before what they lead to: a flush or a missing cache changes other patterns, errors and shorter TTLs cause misses, and other commands other replies.
    pub(super) fn stage(&self) -> u8 {
        match self.metric {
            _ if self.is_switched_off => 0,
            _ if matches!(self.subject.as_str(), "FLUSHDB" | "FLUSHALL" | "SWAPDB") => 0,
            Metric::Errors | Metric::Ttl | Metric::Commands => 1,
            _ if self.names_cause => 1,
            _ => 2,
        }
    }

    /// Whether both are about the same figure. Commands and round trips describe the same requests.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.subject == other.subject
            && (self.metric == other.metric || self.is_of_requests() && other.is_of_requests())
    }

    pub(super) fn is_of_requests(&self) -> bool {
        matches!(self.metric, Metric::Commands | Metric::RoundTrips)
    }

    /// By what factor the metric has changed. A count that was 0 is taken to have been 1.
    pub(super) fn factor(&self) -> f64 {
        self.baseline.max(self.candidate) / self.baseline.min(self.candidate).max(1.0)
    }
}

/// What the gate does not judge of a pattern, and why.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Unjudged {
    /// The numbers of its commands and misses, and the sizes of its replies, because clients poll it.
    Polled,
    /// Its memory, its unread keys and the sizes of its replies, because it holds work in progress.
    Backlog,
    /// Its contents, because only one of the traces shows what scripts do.
    Scripts,
    /// A change that is offset by other patterns with random names.
    Moved,
    /// A change of the kind by which the baselines differ from each other.
    Varies,
}

/// A finding before tolerances are applied.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) finding: Finding,
    /// The part of the difference that other tests do not explain.
    pub(super) worse_by: f64,
    /// The tolerance if the user gives none.
    pub(super) accepted_by_default: f64,
    /// The same difference in a second metric, whose tolerance applies too: its value in the baseline, and how much worse it is.
    pub(super) also: Option<(Metric, f64, f64)>,
    /// Whether the tolerances for all patterns apply.
    pub(super) is_of_pattern: bool,
    /// Whether the same code can show this change, so that not even a tolerance makes it fail.
    pub(super) may_be_chance: bool,
}

impl Change {
    /// A regression of any size.
    pub(super) fn new(subject: &str, metric: Metric, values: [f64; 2], sentence: String) -> Self {
        let [baseline, candidate] = values;
        Self {
            finding: Finding {
                subject: subject.to_owned(),
                metric,
                baseline,
                candidate,
                sentence,
                figures: String::new(),
                verdict: Verdict::Failed,
                names_cause: false,
                is_switched_off: false,
            },
            worse_by: (candidate - baseline).abs(),
            accepted_by_default: 0.0,
            also: None,
            is_of_pattern: true,
            may_be_chance: false,
        }
    }

    /// A regression of a count, whose figures are given with `noun`.
    pub(super) fn of_count(
        subject: &str,
        metric: Metric,
        ([before, now], noun): ([u64; 2], &str),
        sentence: String,
    ) -> Self {
        let figures = format!(
            "{} instead of {}",
            counted(now, noun),
            format::count(before)
        );
        Self::new(subject, metric, [before as f64, now as f64], sentence).figures(figures)
    }

    /// Of several descriptions of one change, that with the lowest rank is reported.
    pub(super) fn rank(&self) -> (bool, bool, Verdict) {
        let is_slight = self.worse_by <= self.accepted_by_default;
        (is_slight, self.may_be_chance, self.finding.verdict)
    }

    pub(super) fn figures(mut self, figures: String) -> Self {
        self.finding.figures = figures;
        self
    }

    pub(super) fn verdict(mut self, verdict: Verdict) -> Self {
        self.finding.verdict = verdict;
        self
    }

    /// Accepts by default a `share` of the baseline's value, and at least `amount`.
    pub(super) fn beyond(mut self, share: f64, amount: f64) -> Self {
        self.accepted_by_default = (share * self.finding.baseline).max(amount);
        self
    }
}

/// The name of a command as users write it.
pub(super) fn upper(command: &str) -> String {
    command.to_uppercase().replace('|', " ")
}
