//! Words the verdict of a gate, with what explains it: the settings that differ, the commits, and the report.

use cachebench_model::plan::Experiment;
use schemars::JsonSchema;
use serde::Serialize;

use super::traces::ByPattern;
use super::{Check, Passage, SCHEMA, SPEED_NOTE, ab_notes, ab_summary, checks};
use super::{candidate, not_compared, whole_runs};
use crate::document::{Section, as_code};
use cachebench_model::plan::Plan;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_model::recording::warning;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::AbMetric;
use cachebench_verdicts::gate::ab::suite::{AbSuite, Untimed};
use cachebench_verdicts::gate::behaviour::{self, Measured};
use cachebench_verdicts::gate::checks::{Results, Subject};
use cachebench_verdicts::gate::comparable::{self, Aspect};
use cachebench_verdicts::gate::coverage::{self, NotCompared};
use cachebench_verdicts::gate::exact::{ExactGate, FigureGate};
use cachebench_verdicts::gate::{AbResult, changes, settings, warm_up};
use cachebench_verdicts::verdict::GateVerdict;

/// What explains the [`Results`] of a gate.
#[derive(Debug, Clone, Default)]
pub struct Basis<'a> {
    pub candidate: Provenance,
    pub baseline: Provenance,
    /// Whether the baseline's figures come from running its plan again with this release.
    pub is_baseline_measured_again: bool,
    /// The plans of the baseline and the candidate in an A/B test, without passwords.
    pub plans: Option<&'a [Experiment; 2]>,
}

/// The result of a gate.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(title = "GateFigures")]
pub struct Explained {
    /// The name and version of this JSON format, [`SCHEMA`].
    pub schema: String,
    /// Name of the workload.
    pub workload: String,
    /// The server under test: its target, name and version.
    pub candidate: String,
    /// The baseline with which the candidate is compared; absent if there is none.
    pub baseline: Option<String>,
    /// How the checked run ended. A gate with an incomplete run never passes.
    pub outcome: Outcome,
    /// The verdict on all checks together.
    pub verdict: Passage,
    /// All checks in the order in which they are shown.
    pub checks: Vec<Check>,
    /// The comparison of deterministic metrics, such as the hit ratio, with the baseline.
    pub exact: Vec<ExactGate>,
    /// Notes and warnings about the result of the gate.
    pub notes: Vec<String>,
    /// The paths of the files that the gate has written.
    pub files: Vec<String>,
    /// The verdict with what it rests on, for the exit code.
    #[serde(skip)]
    pub decided: GateVerdict,
    /// The settings in which the candidate (`other`) differs from the baseline (`first`); absent without a baseline.
    pub(super) settings: Option<Vec<comparable::Difference>>,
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
    /// The A/B test of each timed phase and variant, with its measurements and verdicts; absent in other gates.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tests: Vec<AbResult>,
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
    pub(super) rows: Vec<FigureGate>,
    /// Says that a tolerance which the gate has failed on was a default.
    #[serde(skip)]
    pub(super) default_tolerances: Option<String>,
    /// The question and the warnings of the checked run, for the picture.
    #[serde(skip)]
    pub(super) question: String,
    #[serde(skip)]
    pub(super) warnings: Section,
    /// All its warnings, and the notes on how an A/B test was timed, for the common result of several gates.
    #[serde(skip)]
    pub(super) told_warnings: Vec<String>,
}

impl Explained {
    /// A result with nothing but its verdict.
    pub(super) fn new(decided: GateVerdict) -> Self {
        Self {
            schema: SCHEMA.to_owned(),
            workload: String::new(),
            candidate: String::new(),
            baseline: None,
            outcome: decided.outcome.clone(),
            verdict: decided.passage,
            checks: Vec::new(),
            exact: Vec::new(),
            notes: Vec::new(),
            files: Vec::new(),
            decided,
            settings: None,
            candidate_provenance: Provenance::default(),
            baseline_provenance: Provenance::default(),
            other_release: None,
            other_trace: None,
            not_compared: Vec::new(),
            report: None,
            tests: Vec::new(),
            not_timed: Vec::new(),
            suite: None,
            traces: None,
            has_evicted_others: false,
            rows: Vec::new(),
            default_tolerances: None,
            question: String::new(),
            warnings: Section::default(),
            told_warnings: Vec::new(),
        }
    }

    pub fn of(results: &Results<'_>, basis: &Basis<'_>) -> Self {
        let decided = results.checks();
        let mut compared: Vec<_> = results.figures.iter().collect();
        compared.sort_by_key(|row| !row.figure.is_main());
        let mut gate = Self {
            candidate: candidate(results),
            baseline: super::baseline_of(results),
            exact: compared.iter().map(|row| row.gate.clone()).collect(),
            checks: checks::worded(&decided, results),
            candidate_provenance: basis.candidate.clone(),
            baseline_provenance: basis.baseline.clone(),
            default_tolerances: ab_summary::default_tolerances(&decided),
            ..Self::new(results.verdict(&decided))
        };
        if let Some(suite) = results.ab_test {
            gate.add_suite(suite);
        }
        gate.add_runs(results, basis);
        for check in &decided {
            if let Subject::Figure(figure) = check.subject {
                gate.rows.push(figure.clone());
            }
        }
        gate.notes = gate.notes_on_baseline();
        gate.notes
            .extend(results.ab_test.into_iter().flat_map(ab_notes::notes));
        gate.notes.extend(other_notes(results, basis));
        gate
    }

    fn add_suite(&mut self, suite: &AbSuite) {
        for test in &suite.tests {
            self.has_evicted_others |= !test.result.evictions.is_empty();
            self.told_warnings.extend_from_slice(&test.notes);
            self.tests.push(test.result.clone());
        }
        self.not_timed.clone_from(&suite.untimed);
        self.suite = Some(suite.clone());
    }

    fn add_runs(&mut self, parts: &Results<'_>, basis: &Basis<'_>) {
        let mut runs = parts
            .recording
            .into_iter()
            .chain(parts.both_runs().into_iter().flatten());
        self.has_evicted_others |= runs.any(|one| one.has_warning(warning::Kind::EvictedOthers));
        if let Some(run) = parts.recording {
            self.workload.clone_from(&run.first_plan().name);
            self.question.clone_from(&run.first_plan().question);
            self.warnings = crate::warnings::section(
                run,
                !run.first_plan().expects_speed(),
                &Default::default(),
            );
            self.told_warnings.splice(..0, run.told_warnings());
        }
        if let (Some(contest), Some([baseline, candidate])) = (parts.contest(), basis.plans) {
            self.settings = Some(settings::of_contest(contest, baseline, candidate));
        }
        if let (Some(before), Some(now)) = (parts.baseline, parts.recording) {
            self.compare_with_stored([before, now], parts, basis);
        }
    }

    fn compare_with_stored(
        &mut self,
        [before, now]: [&Recording; 2],
        results: &Results<'_>,
        basis: &Basis<'_>,
    ) {
        let variants = behaviour::pairs((before, &basis.baseline), (now, &basis.candidate));
        let is_changed = settings::are_changed(before, now);
        let gates = results.figures;
        let retraced = changes::phases_with_other_trace(before, now);
        // The runners of a CI system differ from job to job, which matters only for speed.
        let mut settings = settings::differences(before, now);
        settings.retain(|difference| difference.aspect != Aspect::Machine);
        self.settings = Some(settings);
        self.not_compared = coverage::not_compared(before, now, results.allowances, gates);
        self.other_trace = other_trace(now.first_plan(), &retraced);
        self.other_release = if basis.is_baseline_measured_again {
            Some(MEASURED_AGAIN.to_owned())
        } else {
            other_release(&variants, is_changed).filter(|_| {
                gates
                    .iter()
                    .any(|one| !one.gate.held || one.gate.difference > 0.0)
            })
        };
        self.told_warnings.extend(self.other_release.clone());
        self.told_warnings
            .extend(not_compared::notes(&self.not_compared));
    }

    fn notes_on_baseline(&self) -> Vec<String> {
        let mut notes: Vec<String> = self.configuration_note().into_iter().collect();
        notes.extend(self.other_release.clone());
        notes.extend(not_compared::notes(&self.not_compared));
        notes
    }

    /// The settings of the server as a note, for readers of the notes alone, as in JUnit.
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
    let names = as_code(phases.map(|phase| &phase.name));
    (!names.is_empty()).then(|| {
        format!(
            "The trace of {} has changed since the baseline, so more requests or more misses fail the gate, whatever the hit ratio is. \
             To accept a longer trace, add an option such as `--tolerance operations=10%`, or record a new baseline.",
            names.join(" and ")
        )
    })
}

const NOT_INTERLEAVED: &str = "The two runs were not interleaved, so a change of the machine looks like one of the server's speed. To rule \
    that out, let the gate alternate between both servers: --baseline TARGET --candidate TARGET.";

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

fn other_notes(parts: &Results<'_>, basis: &Basis<'_>) -> Vec<String> {
    let mut notes = Vec::new();
    if let (Some(runs), Some(suite), Some([baseline, _])) =
        (parts.whole_runs, parts.ab_test, basis.plans)
    {
        notes.extend(whole_runs::note(runs, suite, baseline.first()));
    }
    let warm_ups = parts
        .recording
        .into_iter()
        .flat_map(|run| warm_up::unjudged(run.first_plan(), parts.figures));
    notes.extend(
        warm_ups.map(|name| format!("The hit ratio of the warm-up `{name}` was not judged. To judge it, name `{name}.hit_ratio` in a tolerance or an objective.")),
    );
    if parts.baseline.is_some() {
        let has_speed = parts.figures.iter().any(|gate| gate.figure.is_speed);
        notes.push(
            if has_speed {
                NOT_INTERLEAVED
            } else {
                SPEED_NOTE
            }
            .to_owned(),
        );
    }
    let warnings = parts
        .recording
        .map(|run| crate::warnings::for_gate(run, false))
        .unwrap_or_default();
    let tests = parts.ab_test.into_iter().flat_map(|suite| &suite.tests);
    let mut findings = tests.flat_map(|test| &test.result.judgement.candidate);
    let has_stalls = findings
        .any(|finding| finding.metric == AbMetric::Stall && finding.verdict == Difference::Worse);
    let timed = parts
        .recording
        .filter(|run| has_stalls || run.first_plan().expects_speed());
    notes.extend(timed.into_iter().flat_map(crate::stalls::notes));
    notes.extend_from_slice(&warnings);
    let of_baseline = parts
        .baseline_run()
        .into_iter()
        .flat_map(|run| crate::warnings::for_gate(run, true));
    let of_baseline = of_baseline.filter(|warning| !warnings.contains(warning));
    notes.extend(of_baseline.map(|warning| format!("Warning in the baseline: {warning}")));
    notes
}
