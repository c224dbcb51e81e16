//! Learns from several runs of the baseline's code what varies by itself.

use std::collections::BTreeSet;

use cachebench_model::usage::{PatternUsage, Usage};

use super::finding::{Finding, Metric, Verdict};
use super::leeway::Leeway;
use super::pairs::Pair;

/// A further run often lies outside the range of two or three others, but seldom by more than twice its width.
const WIDTHS: f64 = 2.0;

/// The comparison of the candidate with one baseline.
pub(super) struct Run<'a> {
    pub(super) traces: [&'a Usage; 2],
    pub(super) pairs: &'a [Pair<'a>],
    pub(super) findings: &'a [Finding],
}

impl Run<'_> {
    fn pair(&self, finding: &Finding) -> Option<&Pair<'_>> {
        self.pairs
            .iter()
            .find(|pair| pair.name() == finding.subject)
    }

    /// Whether the same few keys are renewed again and again, and not more often per second than in the baseline.
    fn follows_clock(&self, finding: &Finding) -> bool {
        let [before, now] = self.traces.map(|trace| {
            trace
                .span_ns
                .map_or(0.0, |(first, last)| last.saturating_sub(first) as f64)
        });
        let is_renewed = |usage: &PatternUsage| {
            usage.stored.ttls_ms.count() > super::contents::FEW * usage.sent.keys
        };
        (finding.metric, finding.verdict) == (Metric::RoundTrips, Verdict::Inconclusive)
            && finding.candidate * before <= finding.baseline * now
            && self
                .pair(finding)
                .is_some_and(|pair| pair.both(is_renewed) == [true; 2])
    }

    fn is_new(&self, finding: &Finding) -> bool {
        self.pair(finding)
            .is_some_and(|pair| !pair.before.is_used())
    }
}

/// Returns the findings that hold against every baseline, each with its mildest verdict, and the subjects of the other objections.
pub(super) fn beyond(runs: &[Run<'_>], leeway: &Leeway) -> (Vec<Finding>, BTreeSet<String>) {
    let (mut kept, mut varying) = (Vec::<Finding>::new(), BTreeSet::new());
    for own in runs {
        let earlier = kept.len();
        for finding in own.findings {
            if kept[..earlier].iter().any(|known| known.is_like(finding)) {
                continue;
            }
            // A baseline without the pattern says nothing about how its keys were used.
            let others = runs
                .iter()
                .filter(|run| !run.is_new(finding) || own.is_new(finding));
            let verdicts = others.map(|run| {
                Some(
                    run.findings
                        .iter()
                        .find(|other| other.is_like(finding))?
                        .verdict,
                )
            });
            let mildest = Option::<Vec<_>>::from_iter(verdicts).map(|all| Finding {
                verdict: all.into_iter().fold(finding.verdict, Verdict::max),
                ..finding.clone()
            });
            match mildest.filter(|one| {
                leeway.given(&one.subject, one.metric).is_some() || !is_usual(runs, one)
            }) {
                Some(finding) => kept.push(finding),
                None => varying
                    .extend((finding.verdict < Verdict::Accepted).then(|| finding.subject.clone())),
            }
        }
    }
    (kept, varying)
}

/// Whether the baselines differ from each other in the way in which the candidate differs from them.
fn is_usual(runs: &[Run<'_>], finding: &Finding) -> bool {
    if runs.iter().any(|run| run.follows_clock(finding)) {
        return true;
    }
    let value = |usage: &PatternUsage| {
        finding
            .metric
            .of([usage].into_iter().filter(|usage| usage.is_used()))
    };
    let pairs = || {
        runs.iter()
            .filter_map(|run| run.pair(finding))
            .filter(|pair| pair.before.is_used())
    };
    let before = || pairs().filter_map(|pair| value(pair.before));
    let (least, most) = (
        before().fold(f64::INFINITY, f64::min),
        before().fold(0.0, f64::max),
    );
    let has_grown = finding.candidate > finding.baseline;
    most > least
        && match finding.metric {
            // Timers and expiry decide such counts, and a slower machine changes them by any factor.
            Metric::RoundTrips | Metric::Misses if finding.verdict == Verdict::Inconclusive => true,
            Metric::Ttl => {
                finding.verdict == Verdict::Inconclusive
                    && (finding.candidate - finding.baseline).abs() <= WIDTHS * (most - least)
            }
            Metric::HitRatio | Metric::KeysWithoutTtl | Metric::Errors => false,
            Metric::Bytes | Metric::Memory => {
                finding.candidate / finding.baseline - 1.0 <= (1.0 + WIDTHS) * (most / least - 1.0)
            }
            _ => {
                has_grown
                    && pairs()
                        .filter_map(|pair| value(pair.now))
                        .all(|now| now <= most + WIDTHS * (most - least))
            }
        }
}
