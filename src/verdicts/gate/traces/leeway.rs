//! The changes that the user accepts with `--tolerance` and `--accept`.

use super::finding::{Change, Finding, Metric, Verdict};
use crate::difference::{self, Evidence};
use crate::verdict::Passage;
use cachebench_model::plan::Better;
use cachebench_model::usage::personal::means;
use cachebench_workload::Problems;
use cachebench_workload::tolerance::{self, Allowance, Amount};

#[derive(Debug, Default)]
pub struct Leeway {
    /// Each tolerance with its pattern, if it is not for all.
    tolerances: Vec<(Option<String>, Allowance)>,
    /// Subjects, or subjects with a metric.
    accepted: Vec<String>,
}

impl Leeway {
    /// Parses tolerances such as `bytes=20%` and `product:*.round_trips=5`.
    pub fn parse(tolerances: &[String], accepted: &[String]) -> Result<Self, Problems> {
        let known = Metric::ALL.map(|(name, _, unit)| (name, unit));
        let parse = |text: &String| {
            // A pattern may contain `.` and `=`.
            let name = text
                .rsplit_once('=')
                .map_or(text.as_str(), |(name, _)| name);
            let pattern = name.rsplit_once('.').map(|(pattern, _)| pattern);
            let rest = &text[pattern.map_or(0, |pattern| pattern.len() + 1)..];
            let allowance = tolerance::parse("--tolerance", rest, &known)?;
            Ok((pattern.map(str::to_owned), allowance))
        };
        Ok(Self {
            tolerances: tolerances.iter().map(parse).collect::<Result<_, _>>()?,
            accepted: accepted.to_vec(),
        })
    }

    /// The most specific tolerance for a metric, and of several equal ones the last. Also returns whether it names the `subject`.
    pub(super) fn given(&self, subject: &str, metric: Metric) -> Option<(Amount, bool)> {
        let given = |wanted: Option<&str>| {
            let mut all = self.tolerances.iter();
            let is_meant = |given: Option<&str>| {
                given
                    .zip(wanted)
                    .map_or(given == wanted, |(given, wanted)| means(given, wanted))
            };
            all.rfind(|(pattern, one)| is_meant(pattern.as_deref()) && one.name == metric.name())
        };
        let (pattern, allowance) = given(Some(subject)).or_else(|| given(None))?;
        Some((allowance.amount, pattern.is_some()))
    }

    /// How much worse than `baseline` the metric may be.
    fn tolerance(&self, change: &Change, metric: Metric, baseline: f64) -> Option<f64> {
        let (amount, is_named) = self.given(&change.finding.subject, metric)?;
        (is_named || change.is_of_pattern).then(|| amount.beside(baseline))
    }

    pub(super) fn limits(&self, metric: Metric) -> bool {
        self.tolerances
            .iter()
            .any(|(_, allowance)| allowance.name == metric.name())
    }

    pub(super) fn accepts(&self, finding: &Finding) -> bool {
        self.accepted.iter().any(|given| {
            let (subject, metric) = split_metric(given);
            *given == finding.subject
                || means(subject, &finding.subject)
                    && metric.is_none_or(|name| name == finding.metric.name())
        })
    }

    /// Returns `None` for a change that is too small to mention.
    pub(super) fn judge(&self, change: &Change) -> Option<Finding> {
        let mut finding = change.finding.clone();
        let judge = |worse_by: f64, tolerance: f64, may_be_chance: bool| {
            let evidence = Evidence::Traces { may_be_chance };
            Passage::of(difference::of(
                Better::Lower,
                [0.0, worse_by.max(0.0)],
                tolerance,
                evidence,
            ))
        };
        let has_other_causes = change.may_be_chance || finding.verdict == Verdict::Inconclusive;
        let by_default = judge(
            change.worse_by,
            change.accepted_by_default,
            has_other_causes,
        );
        // With a tolerance, the user has said how much is too much, also if other tests are the cause.
        let measures = [(finding.metric, finding.baseline, change.worse_by)];
        let by_user =
            measures
                .into_iter()
                .chain(change.also)
                .filter_map(|(metric, baseline, worse_by)| {
                    let tolerance = self.tolerance(change, metric, baseline)?;
                    Some(judge(worse_by, tolerance, change.may_be_chance))
                });
        let passage = by_user
            .max_by_key(|passage| passage.urgency())
            .unwrap_or(by_default);
        if finding.verdict != Verdict::Harmless {
            finding.verdict = self.verdict(&finding, passage);
        }
        (by_default != Passage::Passed || finding.verdict == Verdict::Failed).then_some(finding)
    }

    /// The verdict on a `finding` with this `passage`, unless the user accepts it.
    pub(super) fn verdict(&self, finding: &Finding, passage: Passage) -> Verdict {
        match passage {
            _ if self.accepts(finding) => Verdict::Accepted,
            Passage::Passed => Verdict::Accepted,
            Passage::CannotTell => Verdict::Inconclusive,
            Passage::Failed => Verdict::Failed,
        }
    }

    /// The names in options that are none of `subjects`.
    pub(super) fn unused(&self, subjects: &[&str]) -> Vec<String> {
        let is_known = |name: &str| {
            subjects
                .iter()
                .any(|subject| name == *subject || means(split_metric(name).0, subject))
        };
        let patterns = self.tolerances.iter().filter_map(|(name, _)| name.as_ref());
        let names = patterns.chain(&self.accepted);
        names.filter(|name| !is_known(name)).cloned().collect()
    }
}

/// Splits a name such as `session:*.ttl`.
fn split_metric(name: &str) -> (&str, Option<&str>) {
    let parts = name
        .rsplit_once('.')
        .filter(|(_, metric)| Metric::ALL.iter().any(|(known, ..)| known == metric));
    parts.map_or((name, None), |(subject, metric)| (subject, Some(metric)))
}
