//! The combined result of several workloads: the verdict of each, and the change of its main metric.

mod describe;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::Path;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Explained, ab_summary};
use cachebench_model::recording::metric::Scope;
use cachebench_model::recording::records::{Outcome, Recording};
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::AbMetric;
use cachebench_verdicts::gate::exact::FigureGate;
pub use cachebench_verdicts::verdict::Ending;

/// The name and version of the JSON format.
const SCHEMA: &str = "cachebench.tests/1";
pub const RESULTS_FILE: &str = "tests.json";
pub const PAGE_FILE: &str = "tests.html";

/// The table shows the first of these metrics that has failed, or else the first that was measured. Causes come before symptoms.
const TELLING: [AbMetric; 8] = [
    AbMetric::CpuPerRequest,
    AbMetric::Throughput,
    AbMetric::HitRatio,
    AbMetric::Memory,
    AbMetric::ResidentMemory,
    AbMetric::P50,
    AbMetric::Mean,
    AbMetric::P99,
];

/// The results of `cachebench run` or `gate` for several workloads.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TestResults {
    /// The name and version of this format: `cachebench.tests/1`.
    schema: String,
    /// The name of the folder, or of the first file.
    pub name: String,
    /// The value of `--shard`; absent without that option.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Shard>,
    /// For a shard, whether it is one of `run` or of `gate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subcommand: Option<String>,
    /// For a shard, the names of the tests of all shards.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    all_tests: Vec<String>,
    /// The names of all tests in the given files and folders, including those that `--filter` or `--shard` have left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub existing_tests: Vec<String>,
    /// For a shard of a gate, what its tests were judged by.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub criteria: BTreeSet<String>,
    /// Whether an inconclusive test gives the exit code 4.
    pub is_strict: bool,
    /// In the order of the files.
    pub tests: Vec<TestResult>,
}

/// One of several jobs among which the workloads are divided.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Shard {
    /// The number of this job, from 1.
    pub number: usize,
    /// The number of all jobs.
    pub count: usize,
}

/// The result of one workload.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TestResult {
    /// Its name, which is also that of the folder with its own results.
    pub name: String,
    /// How it has ended.
    pub ending: Ending,
    /// The first line of its own verdict, or its error.
    pub reason: String,
    /// Its most telling change from the baseline; absent if nothing was compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
    /// Whether it has failed for errors, an objective or an exact figure, and not only for its speed or its memory.
    pub has_hard_failure: bool,
    /// The number of its requests that failed, if it was run without a gate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_requests: Option<u64>,
    /// How the first measurement has ended, if this is the second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_ending: Option<Ending>,
    /// Whether a throughput or a latency was not judged, because the machine was busy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_unjudged_speed: bool,
    /// The warnings of its run, and the notes on how it was timed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// How long it took, in seconds.
    pub elapsed_s: f64,
    /// Whether another measurement could give another verdict.
    #[serde(skip)]
    pub is_suspect: bool,
}

/// The change of a metric as a share of the baseline's value: 0.05 means 5% more.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    /// The name of the metric in reports.
    pub metric: String,
    /// The change.
    pub relative: f64,
    /// The ends of its confidence interval; absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<[f64; 2]>,
    /// The size of the change if it is for the worse, and otherwise 0 or less.
    pub worse_by: f64,
}

impl Change {
    fn of_ab_test(verdict: &Explained) -> Option<Self> {
        let judgement = &ab_summary::worst(verdict.suite.as_ref()?)?.result.judgement;
        let findings = TELLING.iter().filter_map(|metric| {
            judgement
                .candidate
                .iter()
                .find(|finding| finding.metric == *metric)
        });
        let finding = findings.min_by_key(|finding| judgement.of(finding) != Difference::Worse)?;
        finding.change.is_finite().then(|| Self {
            metric: finding.metric.title().to_owned(),
            relative: finding.change,
            interval: finding
                .interval
                .filter(|ends| ends.iter().all(|end| end.is_finite())),
            worse_by: finding
                .metric
                .definition()
                .better
                .worse_by(0.0, finding.change),
        })
    }

    fn of_baseline(verdict: &Explained) -> Option<Self> {
        let changes = verdict
            .rows
            .iter()
            .filter(|row| row.gate.baseline > 0.0)
            .filter_map(|FigureGate { gate, figure, .. }| {
                let change = Self {
                    metric: figure.title.clone(),
                    relative: gate.candidate? / gate.baseline - 1.0,
                    interval: None,
                    worse_by: gate.worse_by / gate.baseline,
                };
                Some((!gate.held, change))
            });
        let weight = |(has_failed, change): &(bool, Self)| {
            (*has_failed, change.worse_by, change.relative.abs())
        };
        let worst = changes.reduce(|worst, next| {
            if weight(&next) > weight(&worst) {
                next
            } else {
                worst
            }
        });
        worst.map(|(_, change)| change)
    }
}

impl TestResult {
    pub fn new(name: &str, ending: Ending, reason: &str) -> Self {
        Self {
            name: name.to_owned(),
            ending,
            reason: reason.to_owned(),
            change: None,
            has_hard_failure: false,
            failed_requests: None,
            first_ending: None,
            has_unjudged_speed: false,
            warnings: Vec::new(),
            elapsed_s: 0.0,
            is_suspect: false,
        }
    }

    pub fn of_gate(verdict: &Explained) -> Self {
        let (ending, is_of_ab_test) = (verdict.decided.ending, verdict.decided.rests_on_ab_test);
        let first_line = match verdict.outcome {
            Outcome::Complete => verdict.first_line(),
            _ => None,
        };
        Self {
            change: Change::of_ab_test(verdict).or_else(|| Change::of_baseline(verdict)),
            has_unjudged_speed: verdict.suite.as_ref().is_some_and(ab_summary::has_excused),
            warnings: verdict.told_warnings.clone(),
            has_hard_failure: ending == Ending::Failed && !is_of_ab_test,
            is_suspect: matches!(ending, Ending::Failed | Ending::CannotTell) && is_of_ab_test,
            ..Self::new(
                &verdict.workload,
                ending,
                &first_line.unwrap_or_else(|| verdict.sentence()),
            )
        }
    }

    pub fn of_run(recording: &Recording, ending: Ending) -> Self {
        let unmet = recording.expectations.iter().find(|verdict| !verdict.held);
        let reason = match (&recording.outcome, unmet) {
            (Outcome::Failed(why), _) => why.clone(),
            (Outcome::Interrupted, _) => "Interrupted.".to_owned(),
            (Outcome::Complete, Some(verdict)) => format!("`{}` was not met.", verdict.text),
            (Outcome::Complete, None) => crate::headline::of(recording).sentences.join(" "),
        };
        let phases = Scope::ALL.phases(recording.repetitions());
        Self {
            warnings: recording.told_warnings(),
            failed_requests: Some(phases.flat_map(|phase| phase.errors.values()).sum()),
            ..Self::new(&recording.first_plan().name, ending, &reason)
        }
    }

    /// Replaces this result with that of the repeated test. If that was interrupted, the test is unfinished: its first result may be chance.
    pub fn replace_by(&mut self, second: Self) {
        let first_ending = Some(self.ending);
        let elapsed_s = self.elapsed_s + second.elapsed_s;
        if second.ending == Ending::NotRun {
            self.ending = Ending::NotRun;
            self.reason = format!(
                "Interrupted before a second measurement. The first one said: {}",
                self.reason
            );
        } else {
            *self = second;
        }
        (self.first_ending, self.elapsed_s) = (first_ending, elapsed_s);
    }
}

impl TestResults {
    /// `subject` is the folder or the first file.
    pub fn new(subject: &Path, shard: Option<Shard>, is_strict: bool) -> Self {
        let name = if subject.extension().is_some() {
            None
        } else {
            subject.file_name()
        };
        Self {
            schema: SCHEMA.to_owned(),
            name: name.map_or("tests".into(), |name| name.to_string_lossy().into_owned()),
            shard,
            is_strict,
            ..Self::default()
        }
    }

    /// The names of the tests that existed when these results were made. Earlier releases listed only those that they had chosen.
    pub fn known_tests(&self) -> BTreeSet<&str> {
        let own = self.tests.iter().map(|test| &test.name);
        own.chain(&self.all_tests)
            .chain(&self.existing_tests)
            .map(String::as_str)
            .collect()
    }

    /// The tests of all shards in the order in which they were dealt out, if these are the results of `shard`.
    pub fn dealt_tests(&self, shard: Option<Shard>) -> &[String] {
        if self.shard == shard {
            &self.all_tests
        } else {
            &[]
        }
    }

    /// Notes what all shards must have in common, if this is one.
    pub fn describe_shard(&mut self, subcommand: &str, all_tests: Vec<String>) {
        if self.shard.is_some() {
            (self.subcommand, self.all_tests) = (Some(subcommand.to_owned()), all_tests);
        }
    }

    /// The error is a message for the user.
    pub fn read(json: &str) -> Result<Self, String> {
        let results: Self = serde_json::from_str(json)
            .map_err(|error| format!("{RESULTS_FILE} is invalid ({error})"))?;
        if results.schema != SCHEMA {
            return Err(format!(
                "this release of cachebench cannot read the format {}",
                results.schema
            ));
        }
        Ok(results)
    }

    /// Joins the results of all `shards`. The error is a message for the user.
    pub fn join(mut shards: Vec<Self>) -> Result<Self, String> {
        shards.sort_by_key(|results| results.shard.map(|shard| shard.number));
        let count = shards.len();
        let expected = (1..=count).map(|number| Some(Shard { number, count }));
        if !shards.iter().map(|results| results.shard).eq(expected) {
            let name = |results: &Self| {
                results.shard.map_or("no shard".to_owned(), |shard| {
                    format!("{}/{}", shard.number, shard.count)
                })
            };
            return Err(format!(
                "the results are those of {}, but a verdict needs each shard exactly once; run the missing jobs, or leave the others out",
                shards.iter().map(name).collect::<Vec<_>>().join(", ")
            ));
        }
        let differ = |pair: &[Self]| {
            pair[0].subcommand != pair[1].subcommand || pair[0].all_tests != pair[1].all_tests
        };
        if shards.windows(2).any(differ) {
            return Err("the shards have divided different tests, so some may not have run; give all jobs the same subcommand, files and --filter, and baselines of the same commit".to_owned());
        }
        let mut unshared = shards
            .windows(2)
            .flat_map(|pair| pair[0].criteria.symmetric_difference(&pair[1].criteria));
        if let Some(option) = unshared.next() {
            return Err(format!(
                "only some shards were judged with `{option}`; give all jobs the same options"
            ));
        }
        let mut all = Self::new(
            Path::new(""),
            None,
            shards.iter().any(|results| results.is_strict),
        );
        for results in shards {
            all.name = results.name;
            all.existing_tests = results.existing_tests;
            all.tests.extend(results.tests);
        }
        Ok(all)
    }

    /// How all tests together have ended.
    pub fn ending(&self) -> Ending {
        let endings: Vec<Ending> = self.tests.iter().map(|test| test.ending).collect();
        Ending::of_all(&endings, self.shard.is_some())
    }

    /// The tests with the worst one first.
    pub(super) fn in_order(&self) -> Vec<&TestResult> {
        let worse_by =
            |test: &TestResult| test.change.as_ref().map_or(0.0, |change| change.worse_by);
        let mut tests: Vec<_> = self.tests.iter().collect();
        tests.sort_by(|a, b| {
            (a.ending, !a.has_hard_failure)
                .cmp(&(b.ending, !b.has_hard_failure))
                .then(worse_by(b).total_cmp(&worse_by(a)))
        });
        tests
    }
}
