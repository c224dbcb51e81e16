//! Words the answer to a workload's question: its first finding, what explains that, and the worst problem.
//!
//! `verdicts` selects the findings and diagnoses the problems. [`table`] chooses the figures that stand below the answer.

mod application;
mod balance;
mod caveats;
mod fates;
mod groups;
mod highest_rate;
mod model;
mod outage;
mod ranking;
mod replies;
mod risk;
mod run;
mod set_up;
mod single;
mod sizes;
mod speed;
mod stalls;
mod steady_state;
pub(super) mod subject;
mod survival;
mod table;
mod warm_log;
mod words;
mod worst_second;

pub use self::balance::imbalance;
pub use self::model::Series;
pub(crate) use self::model::{Headline, busy_share, has_outage, has_stalls};
pub(crate) use self::risk::not_ranked;
pub(crate) use self::run::{in_phase, labels_of};
pub(crate) use self::words::capitalized;

use self::run::Run;
use cachebench_model::recording::records::Recording;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Conclusion, Finding, select};
use cachebench_verdicts::gate::expectations::passage;
use cachebench_verdicts::verdict::Passage;

/// Details are added up to this number of sentences and characters, which is five lines of a terminal.
const SENTENCES_MAX: usize = 3;
const CHARACTERS_MAX: usize = 400;

pub fn of(recording: &Recording) -> Headline {
    let labels = labels_of(recording);
    let answer = select::answer(recording);
    let run = Run::new(recording, &labels, &answer);
    if run.variants.is_empty() {
        let nothing = if recording.any_phase(|phase| phase.blocked > 0) {
            "Nothing was measured, because all requests were still waiting for data at the end."
        } else {
            "Nothing was measured, because the run ended before a phase sent requests."
        };
        return Headline {
            sentences: vec![nothing.to_owned()],
            ..Headline::default()
        };
    }
    let series = table::series(&run);
    let findings = with_further_findings(&run, &series);
    let mut risk = risk::tell(&run);
    let mut sentences: Vec<String> = run
        .findings
        .iter()
        .flat_map(|finding| tell(&run, finding))
        .collect();
    sentences.splice(
        ..0,
        outage::cause(&run).or_else(|| speed::tell_whole_request(&run)),
    );
    sentences.splice(..0, risk::tell_unknown(&run));
    if sentences.is_empty() {
        sentences.extend(risk.take());
    }
    sentences.extend(caveats::all(&run, &findings));
    if sentences.is_empty() {
        sentences.push("The measured phases have no result.".to_owned());
    }
    if let Some(failure) = failed_expectations(&run) {
        sentences[0] = format!("{}, and {failure}.", sentences[0].trim_end_matches('.'));
    }
    for detail in details(&run) {
        let all = sentences.iter().chain(&risk);
        let characters: usize = all
            .clone()
            .chain([&detail])
            .map(|text| text.chars().count() + 1)
            .sum();
        if all.count() < SENTENCES_MAX && characters <= CHARACTERS_MAX {
            sentences.push(detail);
        }
    }
    Headline {
        sentences,
        told_warning: risk::warning(&run).cloned(),
        risk,
        notes: table::notes(&run, &series),
        topic: run.topic,
        phases: run
            .asked_phases()
            .iter()
            .map(|phase| phase.name.clone())
            .collect(),
        chosen: sizes::marked(&run),
        findings,
        series,
    }
}

/// Words a finding. The table has the values of those that only add a metric.
fn tell(run: &Run<'_>, finding: &Finding) -> Vec<String> {
    if matches!(finding.conclusion, Conclusion::Outage { .. }) {
        return outage::tell(run, finding);
    }
    let Some(subject) = run.subject_of(finding) else {
        return risk::tell_absence(run).into_iter().collect();
    };
    let told = match &finding.conclusion {
        Conclusion::NotSteady { steady, variant } => {
            steady_state::tell(run, &subject, steady, *variant)
        }
        Conclusion::Undecided { cells, low, high } => {
            warm_log::tell_undecided(run, cells.len(), [*low, *high])
        }
        Conclusion::SmallestSize { cells, are_given } => {
            return sizes::tell(run, &subject, cells, *are_given);
        }
        Conclusion::ShortestTtl { cells } => sizes::tell_ttls(run, &subject, cells),
        Conclusion::Slowdown => application::tell_slowdown(run, finding),
        Conclusion::Objective {
            met,
            missed,
            inconclusive,
            best,
        } if subject.is_speed() => {
            application::tell_objective(run, &subject, [met, missed, inconclusive], *best)
        }
        Conclusion::Objective { met, .. } => Some(sizes::tell_met_only_with(run, met)),
        Conclusion::Change { before } => Some(outage::tell_change(
            run,
            &subject,
            [before, &finding.values],
        )),
        Conclusion::GreatestLoss => ranking::greatest_loss(run, &subject, finding),
        _ if run.chosen().is_some() => None,
        _ if subject.is_eviction_age() => fates::tell_age(run, &subject),
        _ if run.deciding() != Some(finding) => None,
        _ if run.is_compared => speed::peak_of_loads(run, &subject, finding)
            .or_else(|| balance::growth(run))
            .or_else(|| ranking::tell(run, &subject, finding)),
        _ => return highest_rate::tell_single(run).unwrap_or_else(|| single::tell(run)),
    };
    told.into_iter().collect()
}

/// A search for a size says itself that no size meets its objectives.
fn failed_expectations(run: &Run<'_>) -> Option<String> {
    let verdicts = run.recording.expectations.iter();
    let failed: Vec<_> = verdicts
        .filter(|verdict| passage(run.recording, verdict) == Passage::Failed)
        .collect();
    match failed[..] {
        _ if run.chosen().is_some_and(<[usize]>::is_empty) || !run.is_complete() => None,
        [] => None,
        [only] => Some(format!(
            "the expectation `{}` was not met{}",
            only.text,
            run.with(&[run.recorded_as(&only.variant)?.label])
        )),
        _ => Some("several expectations were not met".to_owned()),
    }
}

/// What explains the findings, but can be left out of a long answer.
fn details(run: &Run<'_>) -> Vec<String> {
    let mut details = Vec::new();
    if run.is_about(Topic::HitRatio) && !run.is_undecided() && !run.is_compared {
        details.extend(single::by_space(run).map(|clause| capitalized(&clause) + "."));
        details.extend(single::values(run, &survival::groups(run)));
    }
    details.extend(speed::misses(run).and_then(|hits| single::values(run, &[hits])));
    details.extend(outage::tell_beside(run));
    if run.is_about(Topic::HitRatio) || run.is_about(Topic::Speed) {
        details.extend(imbalance(run.recording));
    }
    details.extend(fates::lever(run));
    details.extend(speed::tell_replica_lag(run));
    if run.topic != Topic::Outage {
        details.extend(risk::tell_kept_writes(run));
    }
    details
}

/// Adds the findings behind the caveats and the table to those that answer the question.
fn with_further_findings(run: &Run<'_>, series: &[Series]) -> Vec<Finding> {
    let mut findings = run.findings.to_vec();
    findings.extend(outage::unexplained_finding(run));
    findings.extend(stalls::finding(run));
    for subject in series
        .iter()
        .filter_map(|series| subject::Subject::of(run.plan, series.metric?))
    {
        let measured = Finding::measurement(run.recording, subject.selector);
        if findings.iter().all(|known| known.metric != measured.metric) {
            findings.push(measured);
        }
    }
    findings
}
