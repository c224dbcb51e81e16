//! Compares the traces of an application before and after a change, pattern by pattern.
//!
//! Totals cannot decide: a pull request that adds a test has more of everything. But a new test only adds to what the baseline does,
//! while a regression replaces something cheap by something dear. So each rule looks for what has disappeared, and for what took its
//! place.

mod batches;
mod chance;
mod contents;
mod costlier;
mod finding;
pub mod leeway;
pub mod limits;
#[cfg(test)]
mod pace_tests;
mod pairs;
mod requests;
#[cfg(test)]
mod tests;
mod vanished;
mod variation;
mod whole;

pub use finding::{Finding, Unjudged, Verdict};
pub use pairs::Pair;

use std::collections::{BTreeMap, BTreeSet};

use crate::verdict::{GateVerdict, Passage};
use cachebench_model::recording::records::Outcome;
use cachebench_model::usage::{NO_KEY, Usage};
use cachebench_support::lists::applying;
use finding::Change;
use leeway::Leeway;

/// The result of comparing two traces.
#[derive(Debug)]
pub struct Comparison<'a> {
    pub baseline: &'a Usage,
    pub candidate: &'a Usage,
    /// Further runs of the baseline's code.
    pub further: &'a [Usage],
    /// The patterns, those with the most commands first.
    pub pairs: Vec<Pair<'a>>,
    /// The worst comes first.
    pub findings: Vec<Finding>,
    /// The names of the patterns that are only partly judged, by the reason.
    pub unjudged: BTreeMap<Unjudged, BTreeSet<String>>,
    /// The tolerances and acceptances that name nothing in the traces.
    pub unused: Vec<String>,
}

impl Comparison<'_> {
    /// The verdict on the findings and the `objectives` together. A trace with gaps is an incomplete run.
    pub fn verdict(&self, objectives: &[limits::Objective]) -> GateVerdict {
        let outcome = match &self.candidate.gaps {
            Some(gaps) => Outcome::Failed(gaps.trim_end_matches('.').to_owned()),
            None => Outcome::Complete,
        };
        let objectives = objectives
            .iter()
            .map(|one| Passage::passed_if(one.check(self.candidate).0));
        GateVerdict::of(
            self.findings.iter().map(Finding::passage).chain(objectives),
            outcome,
            false,
        )
    }
}

/// Compares two traces that were read together.
pub fn compare<'a>(baseline: &'a Usage, candidate: &'a Usage, leeway: &Leeway) -> Comparison<'a> {
    let pairs = pairs::of(baseline, candidate);
    let traces = [baseline, candidate];
    let mut changes = whole::changes(traces, &pairs);
    // A signal ends the baseline in the middle of a test, whose rest then looks like extra work.
    let was_killed = baseline.exit_code > Some(128);
    let cuts = batches::cuts_by_chance(&pairs);
    let mut unjudged = BTreeMap::<_, BTreeSet<_>>::new();
    for pair in &pairs {
        let mut leave = |reason| {
            unjudged
                .entry(reason)
                .or_default()
                .insert(pair.name().to_owned())
        };
        if let Some(reason) = excuse(pair) {
            leave(reason);
        }
        let mut contents = contents::changes(traces, pair);
        // A key that is no longer deleted and has no TTL has its own finding.
        if contents
            .iter()
            .all(|one| one.finding.metric != finding::Metric::KeysWithoutTtl)
        {
            contents.extend(vanished::changes(traces, &pairs, pair, &contents));
        }
        let split = batches::split(traces, pair, cuts).filter(|_| pair.name() != NO_KEY);
        let causes = [
            split,
            costlier::whole_reads(pair),
            costlier::rewrites(traces, pair),
            requests::changes(traces, pair, &contents),
        ];
        let causes = causes.into_iter().flatten();
        for mut change in causes.min_by_key(Change::rank).into_iter().chain(contents) {
            change.may_be_chance |= pair.is_guessed || was_killed;
            if !chance::has_only_moved(&pairs, pair, change.finding.metric) {
                changes.push(change);
            } else if leeway.judge(&change).is_some() {
                leave(Unjudged::Moved);
            }
        }
    }
    let findings = changes.iter().filter_map(|one| leeway.judge(one));
    let mut findings: Vec<Finding> = findings.collect();
    findings.extend(whole::unchecked_errors(traces, leeway));
    sort(&mut findings);
    limits::enforce(baseline, &pairs, leeway, &mut findings);
    findings.sort_by_key(|finding| finding.verdict);
    let patterns = pairs.iter().flat_map(|pair| [pair.before, pair.now]);
    let patterns = patterns.map(|one| one.name.as_str());
    let subjects = patterns.chain(findings.iter().map(|one| one.subject.as_str()));
    Comparison {
        baseline,
        candidate,
        further: &[],
        unused: leeway.unused(&subjects.collect::<Vec<_>>()),
        pairs,
        findings,
        unjudged,
    }
}

/// Like [`compare`], but leaves out what also varies between the runs of the baseline.
pub fn compare_with_all<'a>(
    baseline: &'a Usage,
    further: &'a [Usage],
    candidate: &'a Usage,
    leeway: &Leeway,
) -> Comparison<'a> {
    let mut first = Comparison {
        further,
        ..compare(baseline, candidate, leeway)
    };
    if further.is_empty() {
        return first;
    }
    let others = Vec::from_iter(further.iter().map(|one| compare(one, candidate, leeway)));
    let runs = Vec::from_iter(
        [&first]
            .into_iter()
            .chain(&others)
            .map(|one| variation::Run {
                traces: [one.baseline, candidate],
                pairs: &one.pairs,
                findings: &one.findings,
            }),
    );
    let (mut findings, varying) = variation::beyond(&runs, leeway);
    sort(&mut findings);
    first.findings = findings;
    first
        .unjudged
        .extend((!varying.is_empty()).then_some((Unjudged::Varies, varying)));
    first
}

/// Puts causes first. Without a cache, more requests for other keys need no explanation of their own.
fn sort(findings: &mut Vec<Finding>) {
    if findings
        .iter()
        .any(|one| one.is_switched_off && one.verdict == Verdict::Failed)
    {
        findings.retain(|one| {
            one.verdict != Verdict::Inconclusive || one.metric != finding::Metric::RoundTrips
        });
    }
    findings.sort_by(|a, b| {
        ((a.verdict, a.stage()).cmp(&(b.verdict, b.stage())))
            .then(b.factor().total_cmp(&a.factor()))
    });
}

fn excuse(pair: &Pair<'_>) -> Option<Unjudged> {
    let reasons = [
        (contents::is_hidden_in_scripts(pair), Unjudged::Scripts),
        (pair.is_polled(), Unjudged::Polled),
        (contents::is_backlog(pair), Unjudged::Backlog),
    ];
    applying(reasons).first().copied()
}
