//! The comparison with a stored baseline in the result of a gate: its checks, and the table of before and after.

use super::first_line::{Change, Rank};
use super::sections::{PASSED_SHOWN, mark, passed_line};
use super::{Passage, in_variant};
use crate::difference::doubt;
use crate::document::{Cell, Column, MISSING, Section, TableOf, Text, brief};
use cachebench_model::plan::Unit;
use cachebench_model::recording::records::Recording;
use cachebench_model::stats::format;
use cachebench_plot::{Svg, baseline_changes};
use cachebench_verdicts::difference::{Difference, Margin};
use cachebench_verdicts::gate::exact::{self, ExactGate, FigureGate};

/// Sizes below this number of bytes are shown with fractions, because a change of bytes per key is often less than one.
const SMALL_BYTES: f64 = 100_000.0;

/// A metric that the result shows.
#[derive(Debug, Clone)]
pub(super) struct Row {
    gate: ExactGate,
    title: String,
    unit: Unit,
    difference: Difference,
    rank: Rank,
    outcome: Passage,
    is_never: bool,
    /// Whether this is a hit ratio whose baseline is a single run with evictions. Those are random, so identical runs can differ.
    lacks_repetitions: bool,
}

impl Row {
    pub(super) fn of(one: &FigureGate, stored_baseline: Option<&Recording>) -> Self {
        Self {
            gate: one.gate.clone(),
            title: one.figure.title.clone(),
            unit: one.figure.unit(),
            difference: one.difference,
            rank: Rank::of(one.figure.metric),
            outcome: Passage::of(one.difference),
            is_never: one.is_never,
            lacks_repetitions: stored_baseline
                .is_some_and(|run| exact::lacks_repetitions(one, run)),
        }
    }

    pub(super) fn name(&self, many: bool) -> String {
        in_variant(&self.gate.variant, &self.title, many)
    }

    pub(super) fn detail(&self) -> String {
        let (gate, before) = (&self.gate, self.say(self.gate.baseline));
        let detail = match gate.candidate {
            None if self.is_never => format!("never, {before} in the baseline"),
            None => format!("{before} in the baseline, not measured in this run"),
            Some(_) if self.is_same() => format!("{before}, same as the baseline"),
            Some(now) => {
                let mut how = match gate.worse_by > 0.0 {
                    true => format!("worse by {}", self.amount(gate.worse_by)),
                    false => "not worse".to_owned(),
                };
                if self.difference == Difference::Within(Margin::SideEffect) {
                    how += ", as a side effect of another change";
                } else if gate.worse_by > 0.0 && gate.tolerance > 0.0 {
                    how += &format!(", {}", self.accepted());
                }
                format!("{}, {before} in the baseline ({how})", self.say(now))
            }
        };
        self.doubt()
            .map_or(detail.clone(), |why| format!("{detail}; {why}"))
    }

    fn doubt(&self) -> Option<&'static str> {
        match self.difference {
            Difference::Unclear(why) if self.outcome == Passage::CannotTell => Some(doubt(why)),
            _ => None,
        }
    }

    pub(super) fn change_in_words(&self, many: bool) -> Change {
        let Some(now) = self.gate.candidate else {
            return Change::of_check(&self.name(many), &self.detail(), [0.0; 2], Rank::SideEffect);
        };
        let values = [self.gate.baseline, now];
        let chance = self
            .lacks_repetitions
            .then_some("single runs with evictions also differ by chance");
        Change::of(
            &self.name(many),
            values,
            values.map(|value| self.say(value)),
            self.rank,
        )
        .but(self.doubt().or(chance))
    }

    fn accepted(&self) -> String {
        let name = if self.difference == Difference::Within(Margin::Variation)
            && self.gate.worse_by > 0.0
        {
            "variation between runs"
        } else {
            "tolerance"
        };
        format!("{name} {}", self.amount(self.gate.tolerance))
    }

    fn now(&self) -> Option<String> {
        let now = self
            .gate
            .candidate
            .or(self.is_never.then_some(f64::INFINITY));
        now.map(|now| self.say(now))
    }

    fn is_same(&self) -> bool {
        self.difference == Difference::Same
    }

    /// Ratios get two decimals, and four where two would hide the difference.
    fn decimals(&self) -> usize {
        if self.is_same()
            || self
                .gate
                .candidate
                .is_none_or(|now| (now - self.gate.baseline).abs() >= 1e-4)
        {
            2
        } else {
            4
        }
    }

    fn say(&self, value: f64) -> String {
        match self.unit {
            Unit::Share => format!("{:.*}%", self.decimals(), value * 100.0),
            Unit::Bytes if value < SMALL_BYTES => format!("{value:.2} B"),
            Unit::Count if value.fract() != 0.0 => format!("{value:.2}"),
            unit => unit.format(value),
        }
    }

    /// Formats the size of a difference.
    fn amount(&self, difference: f64) -> String {
        match self.unit {
            Unit::Share => format!("{:.*} points", self.decimals(), difference * 100.0),
            _ => self.say(difference),
        }
    }

    fn change(&self) -> String {
        let before = self.gate.baseline;
        let Some(now) = self.gate.candidate.filter(|_| !self.is_same()) else {
            return MISSING.to_owned();
        };
        let sign = if now < before { '−' } else { '+' };
        let change = format!("{sign}{}", self.amount((now - before).abs()));
        match self.unit != Unit::Share && before > 0.0 {
            true => format!("{change} ({})", format::change(now / before - 1.0)),
            false => change,
        }
    }

    fn urgency(&self) -> u8 {
        self.outcome.urgency() + u8::from(self.is_same())
    }

    fn word(&self) -> &'static str {
        match self.difference {
            Difference::Worse => "worse",
            Difference::Different => "differs",
            Difference::Missing => "not measured",
            Difference::Better if !self.lacks_repetitions => "better",
            Difference::Same => "same",
            Difference::Within(Margin::Trade) => "accepted",
            Difference::Within(Margin::SideEffect) => "side effect",
            _ if self.outcome == Passage::CannotTell => "inconclusive",
            Difference::Within(Margin::Variation) if self.gate.worse_by > 0.0 => "within scatter",
            _ if self.gate.worse_by > 0.0 => "tolerated",
            _ => "not worse",
        }
    }

    fn verdict(&self) -> Cell {
        let (gate, word) = (&self.gate, self.word());
        let sign = mark(self.outcome);
        Cell::from(brief(format!("{} ", sign.sign())) + word)
            .mark(Some(sign))
            .remarks((gate.tolerance > 0.0).then(|| self.accepted()))
    }
}

/// Advises repeated runs if a hit ratio failed against a single run with evictions.
pub(super) fn note_on_chance(rows: &[Row]) -> Option<String> {
    let is_doubtful = |row: &Row| row.lacks_repetitions && row.outcome == Passage::Failed;
    rows.iter().any(is_doubtful).then(|| {
        "The baseline is a single run in which the server evicted keys, so identical runs can differ by many points. Record both with \
         `--repeat 5`, and the gate allows for their variation."
            .to_owned()
    })
}

fn table(rows: Vec<&Row>, many: bool) -> TableOf<&Row> {
    let table = match many {
        true => TableOf::new(rows).by_variant(|row| &row.gate.variant),
        false => TableOf::new(rows),
    };
    table
        .column("metric", |row| Text::from(&row.title))
        .column("baseline", |row| row.say(row.gate.baseline))
        .column("now", |row| row.now())
        .column("change", |row| row.change())
        .stays_on_screen(|row| row.urgency())
        .column(Column::words("verdict"), |row| row.verdict())
}

fn has_variants(rows: &[Row]) -> bool {
    rows.iter()
        .zip(rows.iter().skip(1))
        .any(|(a, b)| a.gate.variant != b.gate.variant)
}

/// Draws the changes, with the failures first.
pub(super) fn plot(rows: &[Row]) -> Option<Svg> {
    let many = has_variants(rows);
    let mut rows: Vec<&Row> = rows.iter().collect();
    rows.sort_by_key(|row| row.urgency());
    let changes = rows.into_iter().map(|row| {
        let (before, now) = (row.gate.baseline, row.gate.candidate);
        baseline_changes::Change {
            name: row.name(many),
            values: format!(
                "{} → {}",
                row.say(before),
                row.now().unwrap_or_else(|| MISSING.to_owned())
            ),
            relative: now
                .filter(|now| *now != before)
                .map_or(0.0, |now| now / before - 1.0),
            verdict: format!("{} {}", mark(row.outcome).sign(), row.word()),
            has_failed: row.outcome == Passage::Failed,
        }
    });
    baseline_changes::draw(&changes.collect::<Vec<_>>())
}

/// Adds the table of before and after. If there are many metrics, those that are the same are folded.
pub(super) fn with_table(section: Section, rows: &[Row]) -> Section {
    let many = has_variants(rows);
    let is_folded = |row: &&Row| rows.len() > PASSED_SHOWN && row.is_same();
    let (folded, shown): (Vec<&Row>, Vec<&Row>) = rows.iter().partition(is_folded);
    let more = if shown.is_empty() { "" } else { " more" };
    let section = section.with(table(shown, many));
    if folded.is_empty() {
        return section;
    }
    let summary = format!(
        "{}{more} metrics are the same as in the baseline",
        folded.len()
    );
    section
        .brief(passed_line(&summary))
        .folded(summary, table(folded, many))
}
