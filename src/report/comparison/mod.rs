//! Compares recordings: every metric that they have in common, the difference, and its confidence interval.
//!
//! The first recording is the baseline, and `verdicts::difference` decides how each of the others differs from it. The confidence
//! intervals are computed from the repetitions within each recording. They do not cover changes of the machine between the recordings,
//! and the report says so.

mod change;
mod metrics;
pub(crate) mod sections;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::Serialize;

pub use change::Change;

use super::ReportError;
use super::plot_files::{self, Pngs};
use cachebench_files::own_files::finish_report;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{FigureKind, Topic};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;
use cachebench_plot as plot;
use cachebench_plot::Plot;
use cachebench_verdicts::difference::{
    self, Omission,
    runs::{Measured, Metric, Side},
};
use cachebench_verdicts::gate::comparable::{Difference, matching_variants};
use cachebench_verdicts::gate::settings::differences;
use cachebench_verdicts::gate::side_by_side::merge;
pub use verdict::repeated_line;

/// The name and version of the comparison's JSON format.
pub const SCHEMA: &str = "cachebench.comparison/1";

const PAGE_FILE: &str = "compare.html";

/// Warns that the confidence intervals do not cover differences of the machine.
const INTERVAL_NOTE: &str = "The 95% confidence intervals cover the variation between repetitions, but not changes of the machine \
    between the recordings: identical servers, measured one after the other, differ by about 15% in latency. For a reliable \
    comparison of speed, use `cachebench gate WORKLOAD.yaml --baseline TARGET --candidate TARGET`, which measures both servers in \
    alternation.";

/// Explains the question marks in the tables.
const QUESTION_MARK_NOTE: &str = "A question mark marks a change that may be unreliable, because one of the runs has a warning about this metric, \
    or because it was measured only once and does not repeat exactly.";

/// Explains the verdict "unclear".
const UNCLEAR_NOTE: &str = "\"unclear\" means that chance, a busy machine or failed requests can explain the change. More repetitions leave \
    less room for chance.";

/// A comparison of recordings. Times are in seconds, sizes in bytes, ratios from 0 to 1.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct ComparisonFigures {
    /// The verdict: whether each recording is better or worse than the first, and in what.
    pub answer: String,
    /// The name and version of this JSON format, [`SCHEMA`].
    pub schema: String,
    /// Name of the workload.
    pub workload: String,
    /// The question that the workload answers; empty if it has none.
    pub question: String,
    /// The compared recordings; the first is the baseline.
    pub recordings: Vec<Compared>,
    /// The compared metrics, with one row per metric and variant.
    pub rows: Vec<Row>,
    /// Notes about the reliability of the comparison.
    pub notes: Vec<String>,
    /// The paths of the files with the HTML page and the plots.
    pub files: Vec<String>,
}

/// One of the compared recordings.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Compared {
    /// The letter that stands for the recording in tables and plots: `A` for the first, `B` for the next.
    pub letter: String,
    /// The file of the recording.
    pub path: String,
    /// The server under test: its target, name and version.
    pub server: String,
    /// When the run that made the recording started.
    pub started_at: String,
    /// How the recording's workload, server and machine differ from those of the first recording.
    pub differences: Vec<Difference>,
    /// The warnings of the run that made the recording.
    pub warnings: Vec<String>,
}

/// One metric of one variant in all recordings.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Row {
    /// The variant's label in the first recording.
    #[serde(rename = "cell")]
    pub variant: String,
    /// The metric's name, such as `read: p99` or `evicted keys`.
    pub figure: String,
    /// The unit of the metric.
    pub unit: Unit,
    /// The value in each recording: the mean over its repetitions, for a percentile that of the merged histograms, and for a peak the
    /// largest one. Absent if the metric was not measured.
    pub means: Vec<Option<f64>>,
    /// For each recording, whether the metric is the time of a recovery that did not happen before the end of the phase, or of a
    /// delivery that was lost, in at least one repetition. Then it has no mean.
    pub never: Vec<bool>,
    /// The change of the metric from the first recording to each of the others.
    pub changes: Vec<Option<Change>>,
    /// For each recording, the indices of its warnings about this metric.
    pub doubts: Vec<Vec<usize>>,
    /// The verdict of each of `changes`, with its reason.
    differences: Vec<Option<difference::Difference>>,
    #[serde(skip)]
    topic: Topic,
    #[serde(skip)]
    kind: FigureKind,
}

impl Row {
    /// Whether the metric has changed significantly from the first recording to the recording `other`, and neither has
    /// a warning about the metric. Recordings are counted from 0, so `other` is at least 1.
    #[must_use]
    pub(crate) fn is_sure(&self, other: usize) -> bool {
        let is_clear = self.change(other).is_some_and(Change::is_clear);
        is_clear && !self.is_doubtful(other)
    }

    /// Whether the change to the recording `other` may be unreliable: one of the recordings has a warning about this metric, or too
    /// few repetitions.
    #[must_use]
    pub fn is_doubtful(&self, other: usize) -> bool {
        let has = |index: usize| self.doubts.get(index).is_some_and(|one| !one.is_empty());
        has(0)
            || has(other)
            || self
                .change(other)
                .is_some_and(|change| change.is_single && change.is_clear())
    }

    /// Returns the change from the first recording to the recording `other`, if both have measured the metric.
    fn change(&self, other: usize) -> Option<&Change> {
        self.changes.get(other.checked_sub(1)?)?.as_ref()
    }

    /// Why the metric was not compared with that of the recording `other`, if it was not.
    fn omission(&self, other: usize) -> Option<Omission> {
        self.change(other)?.decided.omission()
    }

    /// Whether the recording `index` has measured the metric.
    fn is_measured(&self, index: usize) -> bool {
        let has_mean = self.means.get(index).is_some_and(Option::is_some);
        has_mean || self.never.get(index) == Some(&true)
    }

    /// Formats the mean of the recording `index`.
    fn mean(&self, index: usize) -> String {
        match self.means.get(index).copied().flatten() {
            Some(mean) => self.unit.format(mean),
            None if self.is_measured(index) => "never".to_owned(),
            None => "–".to_owned(),
        }
    }
}

impl ComparisonFigures {
    /// Compares `recordings`, given with the names of their files.
    pub fn new(recordings: &[(String, Recording)]) -> Self {
        let first = recordings.first().map(|(_, one)| one);
        let compared = recordings
            .iter()
            .enumerate()
            .map(|(index, (path, one))| Compared {
                letter: letter(index),
                path: path.clone(),
                server: one
                    .of_all_servers(|server| format!("{} ({})", server.target, server.product())),
                started_at: one.started_at.clone(),
                differences: first
                    .map(|first| differences(first, one))
                    .unwrap_or_default(),
                warnings: one.told_warnings(),
            });
        let rows = rows(recordings);
        let unmeasured = (0..recordings.len()).filter_map(|index| unmeasured(&rows, index));
        let mut found = rows.iter().flat_map(|row| &row.differences).flatten();
        let is_unclear = found.any(|one| matches!(one, difference::Difference::Unclear(_)));
        let omissions = rows
            .iter()
            .flat_map(|row| (1..recordings.len()).filter_map(|other| row.omission(other)));
        let omissions = omissions.collect::<BTreeSet<_>>().into_iter();
        let untimed = omissions.map(|why| {
            format!(
                "Speed is not compared: {}.",
                crate::difference::omission(why)
            )
        });
        let unclear = is_unclear.then(|| UNCLEAR_NOTE.to_owned());
        Self {
            answer: verdict::verdict(recordings),
            schema: SCHEMA.to_owned(),
            workload: first.map_or_else(String::new, |one| one.first_plan().name.clone()),
            question: first.map_or_else(String::new, |one| one.first_plan().question.clone()),
            recordings: compared.collect(),
            notes: unmeasured
                .chain(notes(recordings))
                .chain(untimed)
                .chain(unclear)
                .chain(whose_bytes(recordings))
                .collect(),
            rows,
            files: Vec::new(),
        }
    }
}

/// Returns the letter for a recording: `A`, `B`, … and, after `Z`, a number.
fn letter(index: usize) -> String {
    let letter = u8::try_from(index).ok().filter(|index| *index < 26);
    letter.map_or_else(
        || (index + 1).to_string(),
        |index| char::from(b'A' + index).to_string(),
    )
}

fn notes(recordings: &[(String, Recording)]) -> Vec<String> {
    let mut notes = Vec::new();
    let repeated = recordings.iter().all(|(_, one)| one.is_repeated());
    if repeated {
        notes.push(INTERVAL_NOTE.to_owned());
    } else {
        notes.push("A run with a single repetition has no confidence intervals. To get them, write `repeat: 3` in the workload.".to_owned());
    }
    if !repeated || recordings.iter().any(|(_, one)| !one.warnings.is_empty()) {
        notes.push(QUESTION_MARK_NOTE.to_owned());
    }
    let Some((_, first)) = recordings.first() else {
        return notes;
    };
    for (index, (_, other)) in recordings.iter().enumerate().skip(1) {
        // The subtraction saturates, because a recording that cachebench did not write may contain the same label
        // several times, and each of these variants matches.
        let matching = 2 * matching_variants(first, other).len();
        let left_out = (first.variants.len() + other.variants.len()).saturating_sub(matching);
        if left_out > 0 {
            notes.push(format!(
                "Variants that are missing in A or in {}: {left_out}. They are not compared.",
                letter(index)
            ));
        }
    }
    notes
}

/// Returns a note for each way of counting bytes that is not a real server's, with the recordings that use it.
fn whose_bytes(recordings: &[(String, Recording)]) -> Vec<String> {
    let mut letters = BTreeMap::<&str, Vec<String>>::new();
    for (index, (_, one)) in recordings.iter().enumerate() {
        if let Some(note) = super::whose_bytes::note(one) {
            letters.entry(note).or_default().push(letter(index));
        }
    }
    let notes = letters.iter();
    notes
        .map(|(note, letters)| format!("{}: {note}", letters.join(", ")))
        .collect()
}

fn rows(recordings: &[(String, Recording)]) -> Vec<Row> {
    let Some(((_, first), others)) = recordings.split_first() else {
        return Vec::new();
    };
    let partners: Vec<Vec<(usize, usize)>> = others
        .iter()
        .map(|(_, other)| matching_variants(first, other))
        .collect();
    let metrics = metrics::all(first, others);
    let mut rows = Vec::new();
    for (index, variant) in first.variants.iter().enumerate() {
        let alike = others.iter().zip(&partners).map(|((_, run), pairs)| {
            let (_, theirs) = pairs.iter().find(|(mine, _)| *mine == index)?;
            Side::of(run, *theirs)
        });
        let alike: Vec<Option<Side<'_>>> = alike.collect();
        if alike.iter().any(Option::is_some) {
            let own = Side {
                run: first,
                variant,
            };
            rows.extend(
                metrics
                    .iter()
                    .filter_map(|(name, metric)| row(name, *metric, own, &alike)),
            );
        }
    }
    rows
}

/// Compares a metric of the variant `first` with the same variant in the other recordings. Returns `None` if no recording has the
/// metric.
fn row(
    name: &str,
    selector: Selector<'_>,
    first: Side<'_>,
    others: &[Option<Side<'_>>],
) -> Option<Row> {
    let sides = || std::iter::once(Some(first)).chain(others.iter().copied());
    let summaries: Vec<_> = sides()
        .map(|side| selector.summary(side?.variant))
        .collect();
    let (own, theirs) = summaries
        .split_first()
        .filter(|_| summaries.iter().any(Option::is_some))?;
    let metric = Metric::of(first.run.first_plan(), selector);
    let compared = others.iter().zip(theirs).map(|(side, summary)| {
        let measured = Measured::of(metric, [first, (*side)?])?;
        Some(Change::of([(*own)?, (*summary)?], &measured))
    });
    let changes: Vec<_> = compared.collect();
    let definition = selector.definition();
    let warnings = |Side { run, variant }| {
        run.warnings_about(&variant.label, selector.phase(), definition.kind)
    };
    let means = || summaries.iter().map(|summary| summary.map(|one| one.mean));
    Some(Row {
        variant: first.variant.label.clone(),
        figure: name.to_owned(),
        unit: definition.unit,
        means: means()
            .map(|mean| mean.filter(|one| one.is_finite()))
            .collect(),
        never: means()
            .map(|mean| mean.is_some_and(f64::is_infinite))
            .collect(),
        differences: changes
            .iter()
            .map(|change| change.map(|change| change.decided))
            .collect(),
        changes,
        doubts: sides()
            .map(|side| side.map(warnings).unwrap_or_default())
            .collect(),
        topic: definition.topic,
        kind: definition.kind,
    })
}

/// Returns a note with the metrics of failures that only other recordings than number `index` have measured.
fn unmeasured(rows: &[Row], index: usize) -> Option<String> {
    let missing = rows
        .iter()
        .filter(|row| row.topic.is_of_failures() && !row.is_measured(index));
    let names: BTreeSet<&str> = missing.map(|row| row.figure.as_str()).collect();
    let names: Vec<&str> = names.into_iter().collect();
    (!names.is_empty()).then(|| {
        format!(
            "{} has not measured {}. A run measures the recovery if its workload has `events`, and duplicates and lost writes with \
             `read_back: true`.",
            letter(index),
            names.join(", ")
        )
    })
}

/// The plots of one variant, in which all recordings are overlaid.
pub struct Overlay {
    /// The variant's label in the first recording.
    variant: String,
    plots: Vec<Plot>,
}

/// Writes the HTML page and, for each variant, plots with all recordings overlaid. Returns the names of the files.
///
/// # Errors
/// When a file cannot be written or a plot cannot be drawn.
pub fn write(
    recordings: &[(String, Recording)],
    commits: &[Provenance],
    figures: &ComparisonFigures,
    folder: &Path,
    pngs: Pngs,
) -> Result<Vec<PathBuf>, ReportError> {
    let overlays = overlays(recordings, commits);
    let mut files = Vec::new();
    for (number, overlay) in overlays.iter().enumerate() {
        for plot in &overlay.plots {
            let name = format!("{}-{}", number + 1, plot.name);
            files.extend(plot_files::write(&plot.svg, &name, folder, pngs)?);
        }
    }
    let report = figures.describe(commits, &overlays);
    let page = plot_files::write_page(&report, &folder.join(PAGE_FILE))?;
    files.extend(plot_files::write_answer(&report, folder)?);
    files.push(page.clone());
    finish_report(&page, &files, &|name| {
        name.split_once('-').is_some_and(|(number, plot)| {
            number.parse::<u8>().is_ok() && super::layout::is_plot_name(plot)
        })
    })?;
    Ok(files)
}

pub(super) fn overlays(recordings: &[(String, Recording)], commits: &[Provenance]) -> Vec<Overlay> {
    let names = (0..recordings.len())
        .map(|index| verdict::side(recordings, index) + &crate::at_commit(commits.get(index)));
    let names: Vec<String> = names.collect();
    let recorded = recordings.iter().map(|(_, one)| one);
    let named: Vec<(&str, &Recording)> = names.iter().map(String::as_str).zip(recorded).collect();
    let variants = named
        .first()
        .map_or(&[][..], |(_, first)| first.variants.as_slice());
    let mut overlays = Vec::new();
    for (index, variant) in variants.iter().enumerate() {
        if let Some(mut merged) = merge(&named, index).filter(|merged| merged.variants.len() > 1) {
            if variants.len() > 1 {
                merged.experiment.variants[0].plan.name += &format!(", {}", variant.label);
            }
            let mut plots = plot::all(&merged);
            // The first plot stands below the verdict.
            plots.sort_by_key(|plot| plot.name != "differences");
            overlays.push(Overlay {
                variant: variant.label.clone(),
                plots,
            });
        }
    }
    overlays
}

/// Formats a change: ratios and counts in the metric's own unit, everything else in percent of `before`.
fn format_change(row: &Row, amount: f64, before: f64) -> String {
    match row.unit {
        Unit::Share => format::change(amount).replace('%', " points"),
        Unit::Count => {
            let sign = if amount < 0.0 { "−" } else { "+" };
            if amount == 0.0 {
                "±0".to_owned()
            } else {
                format!("{sign}{}", Unit::Count.format(amount.abs()))
            }
        }
        _ if before == 0.0 => "–".to_owned(),
        // The lower end of a confidence interval may be below −100%, but a metric cannot change by more.
        _ => format::change((amount / before).max(-1.0)),
    }
}

/// The texts that describe the change of a metric.
struct ChangeTexts {
    /// The change, such as `+2.1%`.
    change: String,
    /// The confidence interval, such as `−1% to +5%`.
    interval: String,
    /// Whether the change is for the better or the worse, such as `worse`. A question mark is added if this may be unreliable.
    verdict: String,
}

/// Formats the change of a metric from the first recording to the recording `other`.
fn change_texts(row: &Row, other: usize) -> ChangeTexts {
    let before = row.means.first().copied().flatten().unwrap_or(0.0);
    let Some(change) = row.change(other) else {
        return ChangeTexts {
            change: "–".to_owned(),
            interval: String::new(),
            verdict: String::new(),
        };
    };
    let say = |amount| format_change(row, amount, before);
    let interval = change.interval;
    let doubt = if row.is_doubtful(other) { " ?" } else { "" };
    ChangeTexts {
        change: change.difference.map_or("–".to_owned(), say),
        interval: interval.map_or(String::new(), |(low, high)| {
            format!("{} to {}", say(low), say(high))
        }),
        verdict: match change.decided {
            difference::Difference::NotCompared(_) => "not compared".to_owned(),
            difference::Difference::Same | difference::Difference::Within(_)
                if !change.is_clear() =>
            {
                format!("no change{doubt}")
            }
            _ => format!("{}{doubt}", change.verdict),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{ClockKind, Target};
    use cachebench_model::recording::fixture::{
        deliveries, failover, hostile, lru_flood, zipf_read,
    };
    use cachebench_model::recording::records::{AppliedRecord, FigureKind};

    /// A flood whose speed can be compared.
    pub(super) fn timed_flood() -> Recording {
        let mut recording = lru_flood();
        for own in recording.experiment.plans_mut() {
            own.target = Target::Embedded {
                clock: ClockKind::Real,
            };
        }
        let repetitions = recording
            .variants
            .iter_mut()
            .flat_map(|variant| &mut variant.repetitions);
        for (index, repetition) in (0..).zip(repetitions) {
            for phase in &mut repetition.phases {
                phase.elapsed_s = 1.0;
                phase.throughput *= 1.0 + 0.001 * f64::from(index);
            }
        }
        recording
    }

    fn compared(a: Recording, b: Recording) -> (Vec<(String, Recording)>, ComparisonFigures) {
        let recordings = vec![
            ("a/recording.json".to_owned(), a),
            ("b/recording.json".to_owned(), b),
        ];
        let figures = ComparisonFigures::new(&recordings);
        (recordings, figures)
    }

    #[test]
    fn the_verdict_names_the_policy_and_the_seed_that_differed() {
        let only = |variant: usize| {
            let mut recording = lru_flood();
            recording.variants = vec![recording.variants.remove(variant)];
            recording
        };
        let mut other = only(1);
        for own in other.experiment.plans_mut() {
            own.seed = 7;
        }
        let labels = [0, 1].map(|variant| only(variant).variants.remove(0).label);
        let expected = format!(
            "Run B differs in maxmemory-policy (A: {}; B: {}) and seed (A: {}; B: 7).",
            labels[0],
            labels[1],
            only(0).first_plan().seed
        );
        let told = verdict::verdict(&[("a".to_owned(), only(0)), ("b".to_owned(), other)]);
        assert!(told.ends_with(&expected), "{told}");
    }

    #[test]
    fn the_verdict_names_a_cluster_beside_one_server() {
        let mut cluster = zipf_read();
        for own in cluster.experiment.plans_mut() {
            own.target = failover().first_plan().target.clone();
        }
        let told = verdict::verdict(&[("a".to_owned(), zipf_read()), ("b".to_owned(), cluster)]);
        assert!(
            told.contains("differs in topology (A: no cluster; B: cluster)"),
            "{told}"
        );
    }

    #[test]
    fn a_recording_does_not_differ_from_itself() {
        let (_, figures) = compared(lru_flood(), lru_flood());
        assert!(figures.rows.len() > 100);
        for row in &figures.rows {
            let change = row.changes[0].unwrap();
            assert!(
                change.difference == Some(0.0) && !change.is_clear(),
                "{row:?}"
            );
        }
    }

    #[test]
    fn a_difference_in_every_repetition_is_significant() {
        let mut b = timed_flood();
        for repetition in &mut b.variants[0].repetitions {
            repetition.phases[1].throughput *= 1.5;
        }
        let (_, figures) = compared(timed_flood(), b);
        let clear: Vec<&Row> = figures
            .rows
            .iter()
            .filter(|row| row.changes[0].is_some_and(|one| one.is_clear()))
            .collect();
        assert_eq!(clear.len(), 1);
        assert_eq!(
            (clear[0].variant.as_str(), clear[0].figure.as_str()),
            ("allkeys-lru", "read: requests/s")
        );
        let texts = change_texts(clear[0], 1);
        assert_eq!(
            (texts.change.as_str(), texts.verdict.as_str()),
            ("+50%", "better")
        );
        let plain = anstream::adapter::strip_str(&crate::document::terminal::render(
            &figures.describe(&[], &[]),
            80,
        ))
        .to_string();
        assert!(
            plain.contains("read: requests/s") && plain.contains("+50%"),
            "{plain}"
        );
        assert!(
            plain.lines().all(|line| line.chars().count() <= 80),
            "{plain}"
        );
    }

    #[test]
    fn a_shared_core_is_no_gain_in_speed() {
        let mut b = timed_flood();
        for repetition in &mut b.variants[0].repetitions {
            repetition.phases[1].throughput *= 1.5;
            repetition.phases[1].shared_core = true;
        }
        let (_, figures) = compared(timed_flood(), b);
        let row = figures
            .rows
            .iter()
            .find(|row| row.figure == "read: requests/s");
        assert_eq!(row.unwrap().changes[0].unwrap().verdict, "unclear");
    }

    /// A warning about the speed of one phase makes only the speed metrics of that phase doubtful.
    #[test]
    fn a_warning_makes_only_its_metrics_doubtful() {
        let mut b = timed_flood();
        for repetition in &mut b.variants[0].repetitions {
            repetition.phases[1].throughput *= 1.5;
            repetition.samples.last_mut().unwrap().evicted_keys += 900;
        }
        let (_, without) = compared(timed_flood(), b.clone());
        b.warnings = vec!["the client was busy".to_owned().into()];
        b.warnings[0].concerns = vec![cachebench_model::recording::warning::Concern {
            variant: Some("allkeys-lru".to_owned()),
            phase: Some("read".to_owned()),
            figures: vec![FigureKind::Speed],
        }];
        let (recordings, with) = compared(timed_flood(), b.clone());
        let sure = |figures: &ComparisonFigures| -> Vec<String> {
            let rows = figures.rows.iter().filter(|row| row.is_sure(1));
            rows.map(|row| row.figure.clone()).collect()
        };
        assert_eq!(sure(&without), ["evicted keys", "read: requests/s"]);
        assert_eq!(sure(&with), ["evicted keys"]);
        let plain = anstream::adapter::strip_str(&crate::document::terminal::render(
            &with.describe(&[], &[]),
            80,
        ))
        .to_string();
        assert!(
            plain.contains("better ?") && plain.contains("warning: the client was busy"),
            "{plain}"
        );
        let folder = tempfile::tempdir().unwrap();
        write(&recordings, &[], &with, folder.path(), Pngs::Answer).unwrap();
        let page = std::fs::read_to_string(folder.path().join(PAGE_FILE)).unwrap();
        assert!(page.contains("the client was busy") && !page.contains("<b>+50%"));
        // Older recordings do not say which metrics a warning concerns. Their warnings concern all metrics.
        b.warnings[0].concerns.clear();
        assert!(sure(&compared(timed_flood(), b).1).is_empty());
    }

    /// A run in which a master is killed, with counters. Its requests succeed again after `recovery_s`.
    fn with_counters(recovery_s: Option<f64>, duplicates: u64) -> Recording {
        let mut recording = failover();
        recording.experiment = cachebench_workload::parse(
            "
target: { embedded-cluster: { replicas: 1 } }
keys: { count: 3 }
phases: [ save: { keys: 0..1 }, mix: { operations: incr, keys: 1..3, for: 30s } ]
events: [ { phase: mix, at: 10s, kill: master 1 } ]
",
        )
        .unwrap();
        let repetition = &mut recording.variants[0].repetitions[0];
        cachebench_model::recording::fixture::recover(repetition, recovery_s, Some(2.1));
        repetition.phases[1].applied = Some(AppliedRecord {
            keys: 3,
            acknowledged: 300,
            applied: 300 + duplicates,
            duplicates,
            ..AppliedRecord::default()
        });
        recording
    }

    fn texts(figures: &ComparisonFigures, figure: &str) -> [String; 3] {
        let row = figures.rows.iter().find(|row| row.figure == figure);
        let row = row.unwrap_or_else(|| panic!("no {figure}"));
        [row.mean(0), row.mean(1), change_texts(row, 1).verdict]
    }

    #[test]
    fn recovery_duplicates_and_lost_writes_are_compared() {
        let (a, mut b) = (with_counters(Some(1.9), 0), with_counters(Some(5.7), 11));
        b.variants[0].repetitions[0]
            .read_back
            .as_mut()
            .unwrap()
            .lost = 0;
        let (_, figures) = compared(a.clone(), b);
        assert_eq!(
            texts(&figures, "mix: recovery"),
            ["1.9 s", "5.7 s", "worse ?"]
        );
        assert_eq!(texts(&figures, "mix: duplicates"), ["0", "11", "worse ?"]);
        assert_eq!(texts(&figures, "read_back.lost"), ["3", "0", "better ?"]);
        let old_rate = texts(&figures, "mix: recovery.old_rate");
        assert_eq!(old_rate, ["2.1 s", "2.1 s", "no change"]);
        let (_, figures) = compared(a, with_counters(None, 0));
        assert_eq!(
            texts(&figures, "mix: recovery"),
            ["1.9 s", "never", "worse ?"]
        );
    }

    /// A run that publishes messages with 12 deliveries, of which `lost` are missing.
    fn with_deliveries(lost: u64) -> Recording {
        let mut recording = zipf_read();
        for own in recording.experiment.plans_mut() {
            own.target = Target::Embedded {
                clock: ClockKind::Real,
            };
        }
        let phase = &mut recording.variants[0].repetitions[0].phases[1];
        phase.fan_out = Some(deliveries(12, lost, &phase.latency));
        recording
    }

    #[test]
    fn deliveries_are_compared() {
        let (_, figures) = compared(with_deliveries(0), with_deliveries(6));
        assert_eq!(texts(&figures, "mix: lost"), ["0", "6", "worse ?"]);
        // Half of the deliveries are lost, so the median is the slowest of the others, and higher percentiles are lost ones.
        assert_ne!(texts(&figures, "mix: delivery.p50")[1], "never");
        let [before, now, verdict] = texts(&figures, "mix: delivery.p99");
        assert_ne!(before, "never");
        assert_eq!((now.as_str(), verdict.as_str()), ("never", "worse ?"));
    }

    #[test]
    fn a_recording_without_events_is_named() {
        let is_about = |note: &String| note.contains("has not measured");
        let mut plain = with_counters(None, 0);
        let repetition = &mut plain.variants[0].repetitions[0];
        repetition.events.clear();
        repetition.outages = None;
        (repetition.phases[1].applied, repetition.read_back) = (None, None);
        for (a, b, lacking) in [
            (with_counters(None, 0), plain.clone(), "B"),
            (plain.clone(), with_counters(None, 0), "A"),
        ] {
            let (_, figures) = compared(a, b);
            let names = "mix: duplicates, mix: recovery, mix: recovery.old_rate, read_back.lost";
            let note = format!("{lacking} has not measured {names}.");
            assert!(figures.notes[0].starts_with(&note), "{:?}", figures.notes);
            assert_eq!(texts(&figures, "mix: duplicates")[2], "");
        }
        let (_, figures) = compared(plain.clone(), plain);
        assert!(!figures.notes.iter().any(is_about));
        assert!(!figures.rows.iter().any(|row| row.topic.is_of_failures()));
    }

    #[test]
    fn the_page_contains_the_plots_and_escapes_names() {
        let (recordings, figures) = compared(hostile(), hostile());
        let folder = tempfile::tempdir().unwrap();
        let files = write(&recordings, &[], &figures, folder.path(), Pngs::Answer).unwrap();
        assert!(files.len() > 3, "{files:?}");
        let page = std::fs::read_to_string(folder.path().join(PAGE_FILE)).unwrap();
        assert_eq!(page.matches("<script").count(), 1, "the page's own");
        assert!(page.contains("<svg"));
    }

    #[test]
    fn the_json_output_matches_its_schema() {
        let (_, figures) = compared(lru_flood(), hostile());
        let schema = crate::schema_of::<ComparisonFigures>().to_value();
        jsonschema::validate(&schema, &serde_json::to_value(figures).unwrap()).unwrap();
    }
}
