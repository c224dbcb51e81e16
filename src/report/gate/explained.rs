//! Computes the checks and the verdict of a gate, and what explains them: the settings that differ, the commits, and the report.

use std::borrow::Cow;

use schemars::JsonSchema;
use serde::Serialize;

use super::baseline::{self, Excuses, Row};
use super::first_line::{Change, Rank};
use super::traces::ByPattern;
use super::{
    Check, GateFigures, Kind, Parts, Passage, SCHEMA, SPEED_NOTE, ab, ab_notes, ab_summary,
    failures,
};
use super::{candidate, incomparable, not_compared, objective, passage, unchecked, whole_runs};
use crate::FiguresExt as _;
use crate::document::Section;
use crate::figures::Figures;
use cachebench_model::plan::{Expectation, Plan};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::warning;
use cachebench_verdicts::AbResultExt as _;
use cachebench_verdicts::gate::ab::suite::{AbSuite, TimedTest, Untimed};
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::ab::{AbMetric, Judgement};
use cachebench_verdicts::gate::ab_decision::Verdict;
use cachebench_verdicts::gate::behaviour::{self, Measured};
use cachebench_verdicts::gate::comparable::{Aspect, Difference};
use cachebench_verdicts::gate::coverage::{self, NotCompared};
use cachebench_verdicts::gate::exact::ExactGate;
use cachebench_verdicts::gate::failures::Unexpected;
use cachebench_verdicts::gate::{AbResult, changes, figures, settings, unanswered, warm_up};
use cachebench_workload::tolerance::Allowance;

/// What a gate knows beside its [`Parts`].
#[derive(Debug, Clone, Default)]
pub struct Basis<'a> {
    pub candidate: Provenance,
    pub baseline: Provenance,
    /// Whether the baseline's figures come from running its plan again with this release.
    pub is_baseline_measured_again: bool,
    pub allowances: &'a [Allowance],
    /// The plans of the baseline and the candidate in an A/B test, without passwords.
    pub plans: Option<&'a [Plan; 2]>,
    pub ab_test: Option<&'a AbSuite>,
    pub whole_runs: Option<&'a WholeRuns>,
}

impl<'a> Basis<'a> {
    /// The whole runs of the baseline and the candidate in an A/B test.
    fn compared_runs(&self) -> Option<&'a [Recording; 2]> {
        self.whole_runs?.both.as_ref()
    }
}

/// The result of a gate.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(title = "GateFigures")]
pub struct Explained {
    #[serde(flatten)]
    pub figures: GateFigures,
    #[serde(flatten)]
    pub context: Context,
}

#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct Context {
    /// The settings in which the candidate (`other`) differs from the baseline (`first`); absent without a baseline.
    pub(super) settings: Option<Vec<Difference>>,
    /// The commit and the branch of the candidate, and the behaviour of the cachebench that measured it.
    pub(super) candidate_provenance: Provenance,
    /// The same for a stored baseline.
    pub(super) baseline_provenance: Provenance,
    /// What the gate has done about a baseline from a release with other results; absent if that had no effect.
    pub(super) other_release: Option<String>,
    /// Says which phases have replayed another trace than in the baseline; absent if none has.
    pub(super) other_trace: Option<String>,
    /// The metrics of a stored baseline that were not compared, grouped by the reason; absent in other gates.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) not_compared: Vec<NotCompared>,
    /// The address of the report with the plots, as in the Markdown; absent if there is none.
    pub report: Option<String>,
    /// The verdicts of the A/B test on all metrics, and what `contest` has no fields for; absent if there was no A/B test. Of several tests,
    /// both have the last one of the first variant.
    pub(super) ab_test: Option<AbResult>,
    /// The verdicts of each timed phase and variant of an A/B test; absent in other gates.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) tests: Vec<TestFigures>,
    /// What an A/B test has not timed; absent if there is nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) not_timed: Vec<Untimed>,
    #[serde(skip)]
    pub(super) suite: Option<AbSuite>,
    /// The comparison of two traces by key pattern; absent in other gates.
    pub traces: Option<ByPattern>,
    /// Whether a server with keys of others has evicted keys during the gate.
    #[serde(skip)]
    pub(super) has_evicted_others: bool,
    #[serde(skip)]
    pub(super) rows: Vec<Row>,
    #[serde(skip)]
    pub(super) changes: Vec<Change>,
    /// The question and the warnings of the checked run, for the picture.
    #[serde(skip)]
    pub(super) question: String,
    #[serde(skip)]
    pub(super) warnings: Section,
    /// All its warnings, and the notes on how an A/B test was timed, for the common result of several gates.
    #[serde(skip)]
    pub(super) told_warnings: Vec<String>,
}

/// The A/B test of one phase of one variant.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(super) struct TestFigures {
    /// The name of the phase.
    phase: String,
    /// The label of the variant.
    #[serde(rename = "cell")]
    variant: String,
    /// The verdicts on its metrics and its commands.
    judgement: Judgement,
}

impl From<&TimedTest> for TestFigures {
    fn from(TimedTest { result, .. }: &TimedTest) -> Self {
        Self {
            phase: result.contested.phase.clone(),
            variant: result.contested.variant.clone(),
            judgement: result.judgement.clone(),
        }
    }
}

impl Explained {
    pub fn of(parts: &Parts<'_>, basis: &Basis<'_>) -> Self {
        let many = parts.recording.is_some_and(|one| one.variants.len() > 1);
        let mut context = Context::of(parts, basis);
        let (inherited, unexpected) = unexpected(parts, basis);
        let unexpected = unexpected.iter().map(|one| failures::unexpected(one, many));
        let unexpected: Vec<Check> = unexpected.collect();
        // The check of a failure has the baseline's number too.
        context.rows.retain(|row| {
            let name = row.check(many).name;
            unexpected.iter().all(|check| check.name != name)
        });
        let of_rows = context.rows.iter().map(|row| row.change_in_words(many));
        let of_tests = context.suite.iter().flat_map(ab_summary::changes);
        context.changes = of_rows.chain(of_tests).collect();
        let mut checks: Vec<Check> = context.rows.iter().map(|row| row.check(many)).collect();
        let compared = parts.baseline.zip(parts.recording);
        checks.extend(compared.and_then(|(baseline, one)| incomparable(parts, baseline, one)));
        if let Some(recording) = parts.recording {
            let expected = Figures::new(recording).expectations;
            checks.extend(expected.iter().map(|one| objective(one, many)));
            let sides = expected.iter().zip(&recording.expectations);
            context.changes.extend(sides.filter_map(|(one, sides)| {
                Some(Change::of_check(
                    &objective(one, many),
                    [sides.left?, sides.right?],
                    rank_of_objective(&recording.plan, &sides.text),
                ))
            }));
            checks.extend(unexpected);
            checks.extend(unchecked::of_run(recording));
            let unanswered = unanswered::decide(recording);
            checks.extend(
                unanswered
                    .iter()
                    .map(|gate| failures::answered(gate, recording, many)),
            );
        }
        let runs = basis.whole_runs.into_iter();
        checks.extend(
            runs.flat_map(|runs| &runs.wrong_nils)
                .map(|nils| failures::wrong_nils(nils, many)),
        );
        if let Some(suite) = &context.suite {
            checks.extend(of_ab_test(suite, parts, basis, &checks));
        }
        checks.extend(unused_tolerances(parts, basis));
        let outcome = parts.outcome();
        let mut notes = context.notes_on_baseline();
        notes.extend(inherited.iter().map(|one| failures::inherited(one, many)));
        notes.extend(context.suite.iter().flat_map(ab_notes::notes));
        notes.extend(other_notes(parts, basis));
        let figures = GateFigures {
            schema: SCHEMA.to_owned(),
            workload: parts
                .recording
                .map_or_else(String::new, |one| one.plan.name.clone()),
            candidate: candidate(parts),
            baseline: super::baseline_of(parts),
            verdict: context.verdict(&checks, &outcome),
            outcome,
            checks,
            exact: parts.exact.to_vec(),
            contest: parts.contest.cloned(),
            notes,
            files: Vec::new(),
        };
        Self { figures, context }
    }
}

fn rank_of_objective(plan: &Plan, text: &str) -> Rank {
    let written = plan
        .expect
        .iter()
        .filter(|objective| objective.text == text);
    let ranks = written.flat_map(Expectation::metrics).map(Rank::of);
    ranks.max().unwrap_or(Rank::Symptom)
}

/// The checks of an A/B test that are not among the `known` ones.
fn of_ab_test(
    suite: &AbSuite,
    parts: &Parts<'_>,
    basis: &Basis<'_>,
    known: &[Check],
) -> Vec<Check> {
    let mut checks = ab::checks(suite);
    let plan = parts.recording.map(|one| &one.plan);
    let many = plan.is_some_and(|plan| plan.variants.len() > 1);
    for TimedTest {
        result, wrong_nils, ..
    } in &suite.tests
    {
        let gates =
            cachebench_verdicts::gate::failures::unexpected_in_contest(&result.contested, plan);
        let failed = gates.iter().map(|gate| {
            let mut check = failures::of_contest(gate);
            // The endless load can fill a server that the workload does not. If it does so to both, it has only spoilt their speed.
            if basis.compared_runs().is_some() && gate.held() {
                check.outcome = Passage::CannotTell;
                check.detail.insert_str(0, "while speed was measured, ");
            }
            check
        });
        let nils = wrong_nils
            .iter()
            .map(|nils| failures::wrong_nils(nils, many));
        for check in unchecked::held_back(result).chain(failed).chain(nils) {
            let is_known =
                |other: &Check| other.name == check.name && other.outcome != Passage::Passed;
            let is_repeated =
                |other: &Check| other.name == check.name && other.outcome == check.outcome;
            if !known.iter().any(is_known) && !checks.iter().any(is_repeated) {
                checks.push(check);
            }
        }
    }
    let runs = basis.whole_runs.into_iter();
    checks.extend(runs.flat_map(|runs| whole_runs::checks(runs, parts.recording.is_some())));
    checks
}

impl Context {
    fn of(parts: &Parts<'_>, basis: &Basis<'_>) -> Self {
        let mut runs = parts
            .recording
            .into_iter()
            .chain(basis.compared_runs().into_iter().flatten());
        let suite = basis
            .ab_test
            .cloned()
            .or_else(|| Some(AbSuite::of(parts.contest?.into())));
        let tests = || suite.iter().flat_map(|suite| &suite.tests);
        let mut context = Self {
            has_evicted_others: runs.any(|one| one.has_warning(warning::Kind::EvictedOthers))
                || tests().any(|test| !test.result.evictions().is_empty()),
            question: parts
                .recording
                .map(|run| run.plan.question.clone())
                .unwrap_or_default(),
            warnings: parts
                .recording
                .map(crate::warnings::of_gate)
                .unwrap_or_default(),
            told_warnings: parts
                .recording
                .into_iter()
                .flat_map(Recording::told_warnings)
                .chain(tests().flat_map(|test| test.notes.clone()))
                .collect(),
            candidate_provenance: basis.candidate.clone(),
            baseline_provenance: basis.baseline.clone(),
            ab_test: suite
                .as_ref()
                .and_then(AbSuite::primary)
                .map(|test| test.result.clone()),
            tests: tests().map(TestFigures::from).collect(),
            not_timed: suite
                .iter()
                .flat_map(|suite| suite.untimed.clone())
                .collect(),
            suite,
            ..Self::default()
        };
        if let (Some(contest), Some([baseline, candidate])) = (parts.contest, basis.plans) {
            context.settings = Some(settings::of_contest(contest, baseline, candidate));
        }
        if let (Some(before), Some(now)) = (parts.baseline, parts.recording) {
            context.compare_with_stored([before, now], parts.exact, basis);
        }
        if let Some((runs, both)) = basis.whole_runs.zip(basis.compared_runs()) {
            context.rows =
                baseline::rows(both.each_ref(), parts.exact, Excuses::WholeRuns(runs), &[]);
        }
        context
    }

    fn compare_with_stored(
        &mut self,
        [before, now]: [&Recording; 2],
        gates: &[ExactGate],
        basis: &Basis<'_>,
    ) {
        let variants = behaviour::pairs((before, &basis.baseline), (now, &basis.candidate));
        let is_changed = settings::are_changed(before, now);
        let excusable = if is_changed || basis.is_baseline_measured_again {
            &[]
        } else {
            variants.as_slice()
        };
        let retraced = changes::phases_with_other_trace(before, now);
        self.settings = Some(settings::of_recordings(before, now));
        self.rows = baseline::rows(
            [before, now],
            gates,
            Excuses::Stored(basis.allowances, excusable),
            &retraced,
        );
        self.not_compared = coverage::not_compared(before, now, basis.allowances, gates);
        self.other_trace = other_trace(&now.plan, &retraced);
        self.other_release = if basis.is_baseline_measured_again {
            Some(MEASURED_AGAIN.to_owned())
        } else {
            other_release(&variants, is_changed)
                .filter(|_| gates.iter().any(|gate| !gate.held || gate.difference > 0.0))
        };
        self.told_warnings.extend(self.other_release.clone());
        self.told_warnings
            .extend(not_compared::notes(&self.not_compared));
    }

    /// The A/B tests of `figures`, with all metrics if they are known.
    pub(super) fn suite_of(&self, figures: &GateFigures) -> Option<Cow<'_, AbSuite>> {
        let known = self.suite.as_ref().map(Cow::Borrowed);
        known.or_else(|| Some(Cow::Owned(AbSuite::of(figures.contest.as_ref()?.into()))))
    }

    fn verdict(&self, checks: &[Check], outcome: &Outcome) -> Passage {
        let excused: Vec<String> = self.suite.iter().flat_map(ab::not_judged).collect();
        let judged = checks.iter().filter(|check| !excused.contains(&check.name));
        let incomplete = (*outcome != Outcome::Complete).then_some(Passage::CannotTell);
        passage(judged.map(|check| check.outcome).chain(incomplete))
    }

    fn notes_on_baseline(&self) -> Vec<String> {
        let mut notes: Vec<String> = self.configuration_note().into_iter().collect();
        notes.extend(self.other_release.clone());
        notes.extend(not_compared::notes(&self.not_compared));
        notes.extend(baseline::note_on_chance(&self.rows));
        notes
    }

    /// The settings of the server as a note, for readers of [`GateFigures`] alone.
    pub(super) fn configuration_note(&self) -> Option<String> {
        let differing = self.settings.iter().flatten();
        let differing = differing
            .filter(|one| one.aspect == Aspect::Configuration)
            .map(|one| format!("{} {} instead of {}", one.what, one.other, one.first));
        let differing = differing.collect::<Vec<_>>().join(", ");
        (!differing.is_empty())
            .then(|| format!("The configuration differs from that of the baseline: {differing}."))
    }
}

fn other_trace(plan: &Plan, phases: &[usize]) -> Option<String> {
    let phases = phases.iter().filter_map(|index| plan.phases.get(*index));
    let names: Vec<String> = phases.map(|phase| format!("`{}`", phase.name)).collect();
    (!names.is_empty()).then(|| {
        format!(
            "The trace of {} has changed since the baseline, so more requests or more misses fail the gate, whatever the hit ratio is. \
             To accept a longer trace, add an option such as `--tolerance operations=10%`, or record a new baseline.",
            names.join(" and ")
        )
    })
}

const MEASURED_AGAIN: &str = "The baseline is from an earlier release of cachebench, whose results can differ by design. So its workload was \
    run again with this release, and the gate has compared with those results. To save that time, record a new baseline.";

fn other_release(variants: &[[Measured<'_>; 2]], is_changed: bool) -> Option<String> {
    let mut reasons: Vec<&str> = variants
        .iter()
        .flat_map(|[before, now]| behaviour::reasons(*before, *now))
        .map(|change| change.before)
        .collect();
    reasons.sort_unstable();
    reasons.dedup();
    let [before, now] = variants.first()?.map(Measured::behaviour);
    let excused = match is_changed {
        true => "A regression caused by a changed setting still fails",
        false => "Regressions that may be due to this are inconclusive",
    };
    let (older, cure) = match before < now {
        true => ("baseline", "Record a new baseline with `cachebench run`"),
        false => ("candidate", "Measure both with the same release"),
    };
    let how = if !reasons.is_empty() {
        format!("differ by design: {}", reasons.join("; "))
    } else if variants
        .iter()
        .any(|[before, now]| behaviour::explain_all(*before, *now))
    {
        "can differ by design".to_owned()
    } else {
        return None;
    };
    Some(format!(
        "The {older} is from an earlier release of cachebench (behaviour {}, not {}), whose results {how}. {excused}. {cure}.",
        before.min(now),
        before.max(now)
    ))
}

/// The failures that pass, and those that fail the gate.
///
/// Earlier releases accepted as many failures as the baseline had. Their baselines are committed, and gates that pass with them today
/// must not fail without a change, so they keep that rule. A tolerance for a kind of failure is a limit for it.
fn unexpected(parts: &Parts<'_>, basis: &Basis<'_>) -> (Vec<Unexpected>, Vec<Unexpected>) {
    let Some(recording) = parts.recording else {
        return Default::default();
    };
    let figures = figures::of(&recording.plan);
    let is_tolerated = |one: &Unexpected| {
        let mut kin = figures
            .iter()
            .filter(|figure| figure.leader() == one.metric);
        one.baseline.is_some()
            && kin.any(|figure| {
                let is_compared = parts.exact.iter().any(|gate| gate.figure == figure.name);
                is_compared && figure.tolerance(basis.allowances).is_some()
            })
    };
    let found =
        cachebench_verdicts::gate::failures::unexpected(recording, parts.baseline).into_iter();
    found
        .filter(|one| !is_tolerated(one))
        .partition(|one| basis.baseline.behaviour.is_none() && one.is_as_in_baseline())
}

/// A tolerance asks for a comparison, so it does not pass without one.
fn unused_tolerances(parts: &Parts<'_>, basis: &Basis<'_>) -> Vec<Check> {
    let figures = parts
        .baseline
        .or(parts.recording)
        .map(|one| figures::of(&one.plan));
    let is_compared =
        |one: &&figures::Figure| parts.exact.iter().any(|gate| gate.figure == one.name);
    let compared: Vec<_> = figures.iter().flatten().filter(is_compared).collect();
    let unused = basis.allowances.iter();
    unused
        .filter(|one| !compared.iter().any(|figure| figure.answers_to(one)))
        .map(|one| Check {
            kind: Kind::Objective,
            name: format!("--tolerance {}", one.name),
            outcome: Passage::CannotTell,
            detail: "nothing was compared, because the baseline has no such value, or `never`; remove the option, or measure the metric".to_owned(),
        })
        .collect()
}

fn other_notes(parts: &Parts<'_>, basis: &Basis<'_>) -> Vec<String> {
    let mut notes = Vec::new();
    if let (Some(runs), Some(suite), Some([plan, _])) =
        (basis.whole_runs, basis.ab_test, basis.plans)
    {
        notes.extend(whole_runs::note(runs, suite, plan));
    }
    let warm_ups = parts
        .recording
        .into_iter()
        .flat_map(|run| warm_up::unjudged(&run.plan, parts.exact));
    notes.extend(
        warm_ups.map(|name| format!("The hit ratio of the warm-up `{name}` was not judged. To judge it, name `{name}.hit_ratio` in a tolerance or an objective.")),
    );
    if parts.baseline.is_some() {
        notes.push(SPEED_NOTE.to_owned());
    }
    let warnings = parts
        .recording
        .map(|run| crate::warnings::for_gate(run, false))
        .unwrap_or_default();
    let tests = basis.ab_test.into_iter().flat_map(|suite| &suite.tests);
    let mut findings = tests.flat_map(|test| &test.result.judgement.candidate);
    let has_stalls = findings
        .any(|finding| finding.metric == AbMetric::Stall && finding.verdict == Verdict::Worse);
    let timed = parts
        .recording
        .filter(|run| has_stalls || run.plan.expects_speed());
    notes.extend(timed.into_iter().flat_map(crate::stalls::notes));
    notes.extend_from_slice(&warnings);
    let of_baseline = parts
        .baseline
        .or(basis.compared_runs().map(|[baseline, _]| baseline))
        .into_iter()
        .flat_map(|run| crate::warnings::for_gate(run, true));
    let of_baseline = of_baseline.filter(|warning| !warnings.contains(warning));
    notes.extend(of_baseline.map(|warning| format!("Warning in the baseline: {warning}")));
    notes
}
