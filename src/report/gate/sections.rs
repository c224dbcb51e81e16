//! Describes the result of a gate: the verdict, the checks of each kind, and the notes.

use super::baseline::with_table;
use super::traces::ByPattern;
use super::{Check, Explained, Kind, Passage, ab_summary, first_line, not_compared};
use crate::document::{
    self, Block, Column, Document, Mark, Section, TableOf, Text, Tone, detail, literal,
};
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::Outcome;
use cachebench_plot::Svg;
use cachebench_verdicts::gate::comparable::{Aspect, Difference};

/// Maximum number of passed checks of one kind that are listed. More are folded on pages, and only counted in the terminal.
pub(super) const PASSED_SHOWN: usize = 12;
const EVICTED_OTHERS: &str = "The server evicted keys during the run, and other applications' keys may be among them; see below.";
/// The characters that three columns of settings have in a terminal of the usual width.
const SETTINGS_WIDTH: usize = 72;

impl Explained {
    pub(super) fn first_line(&self) -> Option<String> {
        let deciding = self
            .checks
            .iter()
            .filter(|check| check.outcome == self.verdict && check.outcome != Passage::Passed);
        let worst = first_line::heaviest(
            deciding.map(|check| (&check.reason.sentence, check.reason.weight)),
        );
        let reason = worst.map(|sentence| {
            format!(
                "{sentence}.{}",
                self.default_tolerances.as_deref().unwrap_or_default()
            )
        });
        let Some(suite) = self
            .suite
            .as_ref()
            .filter(|_| self.verdict != Passage::Failed)
        else {
            return reason;
        };
        let decided = reason.or_else(|| ab_summary::passed(suite))?;
        Some(decided + &ab_summary::reservations(suite))
    }

    fn results(&self, svg: Option<Svg>) -> Vec<Section> {
        let checks = |kind: Kind| with_checks(Section::headed(kind.name()), self.of_kind(kind));
        let plot = svg.map(|svg| Block::Plot {
            id: Some("pairs"),
            svg,
        });
        vec![
            settings(self).with_all(
                self.other_release
                    .iter()
                    .chain(&self.other_trace)
                    .map(|text| document::prose(text)),
            ),
            with_table(checks(Kind::Exact), &self.rows),
            not_compared::section(&self.not_compared),
            checks(Kind::Objective),
            match self.suite.as_ref() {
                Some(suite) => self.ab_test(suite).with_all(plot),
                None => checks(Kind::Comparison),
            },
        ]
    }

    /// `svg` is the plot of the A/B test's pairs.
    pub fn describe(&self, svg: Option<Svg>) -> Document {
        let title = match self.verdict {
            Passage::Passed => "Passed",
            Passage::Failed => "Failed",
            Passage::CannotTell => "Inconclusive",
        };
        let against = self.baseline.as_ref();
        let at = |one: &Provenance| crate::at_commit(Some(one));
        let against = against.map_or(String::new(), |one| {
            format!(", compared with {one}{}", at(&self.baseline_provenance))
        });
        let against = at(&self.candidate_provenance) + &against;
        let told = [self.configuration_note(), self.other_release.clone()];
        let notes = self
            .notes
            .iter()
            .filter(|note| told.iter().flatten().all(|other| other != *note));
        let report = self.report.as_ref().map(|address| Block::Link {
            text: match self.traces {
                Some(_) => "Report",
                None => "Report with all plots",
            },
            address: address.clone(),
        });
        let subject = match self.traces {
            Some(_) => detail("Trace: "),
            None => detail(format!("Workload: {}. Target: ", self.workload)),
        };
        let mut sections = match &self.traces {
            Some(traces) => traces.sections(self).into(),
            None => self.results(svg),
        };
        sections.push(Section::default().with_all(report));
        sections.push(Section::new("Notes").with(Block::list(Tone::Plain, notes)));
        let reason = self
            .first_line()
            .filter(|_| self.outcome == Outcome::Complete);
        let reservation = self.traces.as_ref().and_then(ByPattern::reservation);
        let (answer, count) = match reason {
            Some(reason) => (reason, format!(". {}", self.sentence()).into()),
            None => (
                self.sentence() + &reservation.unwrap_or_default(),
                detail("."),
            ),
        };
        Document {
            name: format!("{}: gate – cachebench", self.workload),
            title: title.into(),
            verdict: Some((mark(self.verdict), self.workload.clone())),
            subject: subject + &self.candidate + against + count,
            answer: match self.has_evicted_others {
                true => document::prose(&format!("{EVICTED_OTHERS} {answer}")),
                false => document::prose(&answer),
            },
            sections,
            ..Document::default()
        }
    }
}

fn settings(gate: &Explained) -> Section {
    let section = Section::headed("What changed");
    match gate.settings.as_deref() {
        None => section,
        Some([]) => {
            Section::default().with(Text::from("The settings are the same as in the baseline."))
        }
        Some(settings) => {
            let name = |one: &Difference| match one.aspect {
                Aspect::Tool => "cachebench".to_owned(),
                _ => one.what.clone(),
            };
            let table = TableOf::new(settings)
                .column("setting", |one| name(one))
                .column(Column::words("baseline"), |one| literal(&one.first))
                .column(Column::words("now"), |one| literal(&one.other));
            let widest = |of: fn(&Difference) -> &String| {
                settings
                    .iter()
                    .map(|one| of(one).chars().count())
                    .max()
                    .unwrap_or(0)
            };
            // A terminal would drop the baseline's column.
            section.with(
                match widest(|one| &one.what) + widest(|one| &one.first) + widest(|one| &one.other)
                    > SETTINGS_WIDTH
                {
                    true => table.sentences(|one| {
                        Some(format!(
                            "{}: {} in the baseline, {} now",
                            name(one),
                            one.first,
                            one.other
                        ))
                    }),
                    false => table,
                },
            )
        }
    }
}

pub(super) fn mark(passage: Passage) -> Mark {
    match passage {
        Passage::Passed => Mark::Passed,
        Passage::Failed => Mark::Failed,
        Passage::CannotTell => Mark::Inconclusive,
    }
}

/// Sums up the passed checks in one line, instead of listing them.
pub(super) fn passed_line(summary: &str) -> Block {
    Block::Checks(vec![document::Check {
        mark: Mark::Passed,
        name: summary.into(),
        observed: None,
    }])
}

/// The failed and inconclusive checks come first.
pub(super) fn with_checks<'a>(
    section: Section,
    checks: impl Iterator<Item = &'a Check>,
) -> Section {
    let checks = checks
        .filter(|check| !check.is_in_table)
        .map(|check| document::Check {
            mark: mark(check.outcome),
            name: Text::from(&check.name),
            observed: Some(check.detail.clone()),
        });
    let (passed, others): (Vec<_>, Vec<_>) = checks.partition(|one| one.mark == Mark::Passed);
    if passed.len() <= PASSED_SHOWN {
        return section.with(Block::Checks([others, passed].concat()));
    }
    let more = if others.is_empty() { "" } else { " more" };
    section
        .with(Block::Checks(others))
        .brief(passed_line(&format!("{}{more} passed", passed.len())))
        .folded(format!("{} passed", passed.len()), Block::Checks(passed))
}
