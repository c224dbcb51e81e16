//! The limits that the user gives with `--tolerance` and `--objective`. They apply to the plain figures, whatever has caused them.

use super::finding::{Change, Finding, Metric};
use super::leeway::Leeway;
use super::pairs::Pair;
use crate::difference::{self, Evidence};
use crate::gate::expectations::holds;
use crate::verdict::Passage;
use cachebench_model::plan::{Better, Comparison, Unit};
use cachebench_model::stats::format;
use cachebench_model::usage::histogram::Histogram;
use cachebench_model::usage::personal;
use cachebench_model::usage::{PatternUsage, Usage};
use cachebench_workload::tolerance::Amount;
use cachebench_workload::{Problems, expression};

impl Metric {
    /// The value for some patterns together. A mean or a ratio of nothing has none.
    pub(super) fn of<'a>(self, patterns: impl Iterator<Item = &'a PatternUsage>) -> Option<f64> {
        let mean = |values: &Histogram| [values.sum(), values.count()];
        let fractions = patterns.map(|PatternUsage { sent, stored, .. }| match self {
            Self::RoundTrips => [sent.round_trips, 0],
            Self::Commands => [sent.commands, 0],
            Self::Misses => [stored.misses + stored.incomplete_hits, 0],
            Self::KeysWithoutTtl => [stored.keys_without_ttl, 0],
            Self::UnreadKeys => [stored.unread_keys, 0],
            Self::KeysInOneSlot => [sent.keys_in_one_slot(), 0],
            Self::Errors => [sent.errors.values().sum(), 0],
            Self::HitRatio if stored.is_mostly_assumed() => [0, 0],
            Self::HitRatio => [
                stored.hits - stored.incomplete_hits,
                stored.hits + stored.misses,
            ],
            Self::Bytes if stored.written_bytes.count() > 0 => mean(&stored.written_bytes),
            Self::Bytes => mean(&stored.read_bytes),
            Self::Memory => mean(&stored.bytes_per_key),
            Self::Ttl => [stored.ttls_ms.sum(), 1000 * stored.ttls_ms.count()],
        });
        let [sum, count] = fractions.fold([0.0; 2], |all, own| {
            [all[0] + own[0] as f64, all[1] + own[1] as f64]
        });
        match self.unit() {
            Unit::Count => Some(sum),
            _ => (count > 0.0).then(|| sum / count),
        }
    }

    /// One command or round trip can belong to several patterns.
    fn of_trace(self, trace: &Usage) -> Option<f64> {
        match self {
            Self::RoundTrips => Some(trace.round_trips as f64),
            Self::Commands => Some(trace.commands as f64),
            _ => self.of(trace.patterns.iter()),
        }
    }

    fn shown(self, value: f64) -> String {
        match self.unit() {
            Unit::Share => format::percent(value),
            Unit::Bytes => format::bytes(value),
            Unit::Seconds => format::long_seconds(value),
            Unit::Count | Unit::Rate => format::count(value as u64),
        }
    }
}

/// Adds a finding for each tolerance that a pattern exceeds, unless a rule has failed it already and names the cause.
pub(super) fn enforce(
    baseline: &Usage,
    pairs: &[Pair<'_>],
    leeway: &Leeway,
    findings: &mut Vec<Finding>,
) {
    let all = pairs.iter().flat_map(|pair| {
        Metric::ALL.map(|(_, metric, _)| exceeded(baseline, pair, metric, leeway))
    });
    for excess in all.flatten() {
        let is_same = |known: &&mut Finding| {
            known.subject == excess.subject
                && (known.metric == excess.metric
                    || (known.metric, excess.metric) == (Metric::Misses, Metric::HitRatio))
        };
        match findings.iter_mut().find(is_same) {
            Some(known) if known.verdict <= excess.verdict || leeway.accepts(known) => {}
            Some(known) => *known = excess,
            None => findings.push(excess),
        }
    }
}

fn exceeded(baseline: &Usage, pair: &Pair<'_>, metric: Metric, leeway: &Leeway) -> Option<Finding> {
    let (amount, is_named) = leeway.given(pair.name(), metric)?;
    let [before, now] = pair.both(|usage| metric.of([usage].into_iter()));
    let (before, now) = before.zip(now)?;
    // No percentage of nothing would allow a new pattern.
    let allowed = match amount {
        Amount::Relative(share) if !pair.before.is_used() => share * metric.of_trace(baseline)?,
        _ => amount.beside(before),
    };
    let (limit, better, verb) = match metric {
        Metric::HitRatio | Metric::Ttl => (before - allowed, Better::Higher, "fell"),
        _ => (before + allowed, Better::Lower, "rose"),
    };
    let may_be_polls = pair.is_polled()
        && !is_named
        && matches!(
            metric,
            Metric::RoundTrips | Metric::Commands | Metric::Misses | Metric::HitRatio
        );
    let evidence = Evidence::Traces {
        may_be_chance: may_be_polls,
    };
    let passage = Passage::of(difference::of(better, [before, now], allowed, evidence));
    if passage == Passage::Passed {
        return None;
    }
    let [old, new, limit] = [before, now, limit].map(|value| metric.shown(value));
    let sentence = format!(
        "`{}`: {} {verb} from {old} to {new}",
        pair.name(),
        metric.name()
    );
    let doubt = if may_be_polls {
        ", but polling may be the cause"
    } else {
        ""
    };
    let mut finding = Change::new(pair.name(), metric, [before, now], sentence)
        .figures(format!("the tolerance allows {limit}{doubt}"))
        .finding;
    finding.verdict = leeway.verdict(&finding, passage);
    Some(finding)
}

/// A condition such as `round_trips <= 500` for a whole trace, or `product:*.hit_ratio >= 80%` for one pattern.
#[derive(Debug)]
pub struct Objective {
    pub text: String,
    pattern: Option<String>,
    metric: Metric,
    comparison: Comparison,
    limit: f64,
}

impl Objective {
    pub fn parse(text: &str) -> Result<Self, Problems> {
        // A pattern may contain dots and the signs of a comparison, and the number a decimal point.
        let start = text
            .rfind(['<', '>', '='])
            .map_or(text, |sign| &text[..sign]);
        let pattern = start.rsplit_once('.').map(|(pattern, _)| pattern);
        let condition = &text[pattern.map_or(0, |pattern| pattern.len() + 1)..];
        let (metric, comparison, limit) =
            expression::bound("--objective", condition, &Metric::ALL)?;
        Ok(Self {
            text: text.to_owned(),
            pattern: pattern.map(|pattern| pattern.trim().to_owned()),
            metric,
            comparison,
            limit,
        })
    }

    /// Returns whether `trace` meets it, and what was found. What cannot be measured is not met.
    pub fn check(&self, trace: &Usage) -> (bool, String) {
        let value = match &self.pattern {
            _ if self.metric == Metric::Errors && !trace.is_recorded => {
                return (false, "a log of MONITOR does not show errors".to_owned());
            }
            None => self.metric.of_trace(trace),
            Some(name) => match trace
                .patterns
                .iter()
                .find(|pattern| pattern.name == *name)
                .or_else(|| {
                    trace
                        .patterns
                        .iter()
                        .find(|pattern| personal::means(name, &pattern.name))
                }) {
                Some(pattern) => self.metric.of([pattern].into_iter()),
                None => return (false, "the trace has no such pattern".to_owned()),
            },
        };
        match value {
            Some(value) => (
                holds(value, self.comparison, self.limit),
                format!("was {}", self.metric.shown(value)),
            ),
            None => (false, "the trace does not show this metric".to_owned()),
        }
    }
}
