//! The page, the comment and the screen for the results of several workloads.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{Change, Ending, PAGE_FILE, RESULTS_FILE, TestResult, TestResults};
use crate::ReportError;
use crate::document::{self, Block, Cell, Column, Document, Mark, Section, TableOf, Tone, strong};
use crate::gate::ab;
use crate::plot_files::{self, Pngs};
use cachebench_files::own_files::finish_report;
use cachebench_files::write::{WriteError, write_file};
use cachebench_model::stats::format;
use cachebench_plot::test_changes;
use cachebench_support::words::{abridged, counted};

const PLOT: &str = "changes";
/// GitHub takes comments of up to 65,536 characters.
const COMMENTED_MAX: usize = 60;
const WARNINGS_MAX: usize = 5;
const REASON_CHARACTERS: usize = 400;

fn mark(ending: Ending) -> Mark {
    match ending {
        Ending::Passed => Mark::Passed,
        Ending::Failed | Ending::Error => Mark::Failed,
        Ending::NotRun | Ending::CannotTell | Ending::Skipped => Mark::Inconclusive,
    }
}

impl TestResult {
    fn has_failed_requests(&self) -> bool {
        self.failed_requests.is_some_and(|count| count > 0)
    }

    /// The name of the test, and its reason in one line.
    fn sentence(&self) -> String {
        let line = self.reason.lines().next().unwrap_or_default();
        let mut sentence = format!("`{}`: {}", self.name, abridged(line, REASON_CHARACTERS));
        // The other lines quote a file or the log of a server, which ends with the cause.
        let quoted = self.reason.lines().skip(1);
        if let Some(last) = quoted
            .filter(|line| line.contains(char::is_alphabetic))
            .last()
        {
            sentence = format!("{sentence} … {}", abridged(last.trim(), REASON_CHARACTERS));
        }
        sentence
    }
}

fn table<'a>(tests: &[&'a TestResult]) -> TableOf<&'a TestResult> {
    let has_changes = tests.iter().any(|test| test.change.is_some());
    let has_intervals = tests.iter().any(|test| {
        test.change
            .as_ref()
            .is_some_and(|change| change.interval.is_some())
    });
    let of_change = |test: &TestResult, text: fn(&Change) -> Option<String>| {
        Cell::or_missing(test.change.as_ref().and_then(text))
    };
    TableOf::new(tests.iter().copied())
        .column(Column::prose("test"), |test| test.name.clone())
        .column_if(has_changes, Column::words("metric").if_room(), |test| {
            of_change(test, |change| Some(change.metric.clone()))
        })
        .column_if(has_changes, "change", |test| {
            of_change(test, |change| Some(format::change(change.relative)))
        })
        .column_if(has_intervals, Column::figures("interval").extra(), |test| {
            of_change(test, |change| change.interval.map(ab::range))
        })
        .column(Column::figures("time").extra(), |test| {
            format::long_seconds(test.elapsed_s)
        })
        .column_if(
            tests.iter().any(|test| test.has_failed_requests()),
            "failed requests",
            |test| test.failed_requests.map(format::count),
        )
        .column(Column::words("verdict"), |test| {
            let first = test
                .first_ending
                .map(|first| format!("at first {}", first.word()));
            Cell::from(strong(test.ending.word()))
                .mark(Some(mark(test.ending)))
                .note(first)
        })
        .stays_on_screen(|test| test.ending as u8)
}

/// Each warning once, with the tests that have it. The most common ones come first.
pub(super) fn warnings(tests: &[&TestResult]) -> Vec<String> {
    let mut names = BTreeMap::<&str, Vec<String>>::new();
    for test in tests {
        for warning in &test.warnings {
            names
                .entry(warning)
                .or_default()
                .push(format!("`{}`", test.name));
        }
    }
    let mut names = names.into_iter().collect::<Vec<_>>();
    names.sort_by_key(|(_, names)| Reverse(names.len()));
    let sentence = |(warning, names): (&str, Vec<String>)| match names.as_slice() {
        [name] => format!("{name}: {}", abridged(warning, REASON_CHARACTERS)),
        _ => format!(
            "{} tests: {}",
            names.len(),
            abridged(warning, REASON_CHARACTERS)
        ),
    };
    let hidden = names.len().saturating_sub(WARNINGS_MAX) as u64;
    let more = (hidden > 0).then(|| {
        format!(
            "{RESULTS_FILE} and the reports of the tests have {}.",
            counted(hidden, "more warning")
        )
    });
    names
        .into_iter()
        .take(WARNINGS_MAX)
        .map(sentence)
        .chain(more)
        .collect()
}

impl TestResults {
    /// Returns text such as `Of 20 tests, 1 failed and 19 passed.`
    fn counts(&self) -> String {
        let count = |holds: &dyn Fn(&TestResult) -> bool| {
            self.tests.iter().filter(|test| holds(test)).count()
        };
        let phrases = [
            (Ending::Failed, "failed"),
            (Ending::Error, "ended with an error"),
            (Ending::NotRun, "did not finish"),
            (Ending::CannotTell, "had no verdict"),
            (Ending::Passed, "passed"),
            (Ending::Skipped, "had to be skipped"),
        ];
        let counts = phrases.into_iter().filter_map(|(ending, phrase)| {
            let count = count(&|test| test.ending == ending);
            (count > 0).then(|| format!("{count} {phrase}"))
        });
        let counts: Vec<String> = counts.collect();
        if counts.is_empty() {
            return "This shard has no tests.".to_owned();
        }
        let failures = match count(&TestResult::has_failed_requests) {
            0 => String::new(),
            count => format!(" Requests failed in {}.", counted(count as u64, "test")),
        };
        let unjudged = match count(&|test| test.has_unjudged_speed) {
            0 => String::new(),
            count => format!(
                " In {count}, the machine was too busy to judge the throughput or a latency."
            ),
        };
        format!(
            "Of {}, {}.{failures}{unjudged}",
            counted(self.tests.len() as u64, "test"),
            format::list(&counts, phrases.len())
        )
    }

    fn document(&self, most_rows: usize) -> Document {
        let (skipped, tests): (Vec<_>, Vec<_>) = self
            .in_order()
            .into_iter()
            .partition(|test| test.ending == Ending::Skipped);
        let (shown, hidden) = tests.split_at(tests.len().min(most_rows));
        let ending = self.ending();
        let title = match ending {
            Ending::Passed if tests.is_empty() => "Nothing was checked",
            Ending::Passed => "Passed",
            Ending::Failed | Ending::Error => "Failed",
            Ending::CannotTell => "Inconclusive",
            Ending::NotRun => "Interrupted",
            Ending::Skipped => "Nothing was checked",
        };
        let worst = tests
            .first()
            .filter(|test| !matches!(test.ending, Ending::Passed | Ending::NotRun));
        let answer = worst.map_or_else(|| self.counts(), |test| test.sentence());
        let mut subject = self.shard.map_or(String::new(), |shard| {
            format!("Shard {} of {}. ", shard.number, shard.count)
        });
        subject.extend(worst.map(|_| self.counts()));
        let sentences = |tests: &[&TestResult], is_wanted: fn(Ending) -> bool| {
            let wanted = tests
                .iter()
                .filter(|test| is_wanted(test.ending))
                .take(most_rows);
            Block::list(Tone::Plain, wanted.map(|test| test.sentence()))
        };
        let more = (!hidden.is_empty()).then(|| {
            document::prose(&format!(
                "The report has the other {}.",
                counted(hidden.len() as u64, "test")
            ))
        });
        let others = shown
            .get(usize::from(worst.is_some())..)
            .unwrap_or_default();
        Document {
            name: format!("{}: tests – cachebench", self.name),
            title: title.into(),
            verdict: Some((mark(ending), self.name.clone())),
            subject: subject.trim_end().to_owned().into(),
            answer: document::prose(&answer),
            sections: vec![
                Section::new("Tests")
                    .with(table(shown))
                    .with_all(more)
                    .caption("Each test has its own report in the folder with its name."),
                Section::headed("Others that did not pass").with(sentences(others, |ending| {
                    !matches!(ending, Ending::Passed | Ending::NotRun)
                })),
                Section::new("Those that passed")
                    .detail(sentences(shown, |ending| ending == Ending::Passed))
                    .folded_if(true),
                Section::headed("Warnings and notes")
                    .with(Block::list(Tone::Caution, warnings(&tests))),
                Section::headed("Skipped").with(sentences(&skipped, |_| true)),
            ],
            ..Document::default()
        }
    }

    pub fn describe(&self) -> Document {
        self.document(usize::MAX)
    }

    /// The comment for a pull request, with a link to the page at `address`.
    pub fn markdown(&self, address: String) -> String {
        let mut report = self.document(COMMENTED_MAX);
        report.sections.push(Section::default().with(Block::Link {
            text: "Report",
            address,
        }));
        document::markdown::render(&report)
    }

    pub fn write_json(&self, folder: &Path) -> Result<PathBuf, WriteError> {
        write_file(&folder.join(RESULTS_FILE), |out| {
            Ok(serde_json::to_writer_pretty(out, self)?)
        })
    }

    /// Writes the JSON file, the plot and the page.
    pub fn write(&self, folder: &Path, pngs: Pngs) -> Result<Vec<PathBuf>, ReportError> {
        let mut files = vec![self.write_json(folder)?];
        let row = |test: &TestResult| {
            let change = test.change.as_ref()?;
            Some(test_changes::Row {
                test: test.name.clone(),
                metric: change.metric.clone(),
                relative: change.relative,
                interval: change.interval,
                has_failed: test.ending == Ending::Failed,
            })
        };
        let rows: Vec<_> = self.in_order().into_iter().filter_map(row).collect();
        let mut report = self.describe();
        if let Some(svg) = test_changes::draw(&rows) {
            files.extend(plot_files::write(&svg, PLOT, folder, pngs)?);
            report.sections.insert(
                0,
                Section::default().with(Block::Plot {
                    id: Some(PLOT),
                    svg,
                }),
            );
        }
        let page = plot_files::write_page(&report, &folder.join(PAGE_FILE))?;
        files.push(page.clone());
        finish_report(&page, &files, &|name| name == PLOT)?;
        Ok(files)
    }
}
