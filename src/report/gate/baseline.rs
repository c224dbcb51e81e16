//! The comparison with a stored baseline in the result of a gate: its checks, and the table of before and after.

use super::first_line::{Rank, Reason};
use super::sections::{PASSED_SHOWN, mark, passed_line};
use super::{Check, Kind, Passage, in_variant};
use crate::difference::doubt;
use crate::document::{Cell, Column, MISSING, Section, TableOf, Text, brief};
use cachebench_model::plan::Unit;
use cachebench_model::stats::format;
use cachebench_plot::{Svg, baseline_changes};
use cachebench_verdicts::difference::{Difference, Margin};
use cachebench_verdicts::gate::exact::FigureGate;

/// Sizes below this number of bytes are shown with fractions, because a change of bytes per key is often less than one.
const SMALL_BYTES: f64 = 100_000.0;

pub(super) fn check(gate: &FigureGate, many: bool) -> Check {
    let row = Row(gate);
    let mut check = Check::new(Kind::Exact, row.name(many), row.outcome(), row.detail());
    check.is_in_table = true;
    check.reason.weight = (Rank::SideEffect, 0.0);
    if let Some(now) = gate.gate.candidate {
        let values = [gate.gate.baseline, now];
        check.reason = Reason::of_change(
            &check.name,
            values,
            values.map(|value| row.say(value)),
            Rank::of(gate.figure.metric),
        );
    }
    match gate.difference {
        Difference::Unclear(why) if check.outcome == Passage::CannotTell => {
            check.reason.sentence += &format!(", but {}", doubt(why));
            check.advising(doubt(why))
        }
        _ => check,
    }
}

/// A metric that the result shows.
#[derive(Clone, Copy)]
struct Row<'a>(&'a FigureGate);

impl Row<'_> {
    fn outcome(&self) -> Passage {
        Passage::of(self.0.difference)
    }

    fn name(&self, many: bool) -> String {
        in_variant(&self.0.gate.variant, &self.0.figure.title, many)
    }

    fn detail(&self) -> String {
        let (gate, before) = (&self.0.gate, self.say(self.0.gate.baseline));
        match gate.candidate {
            None if self.0.is_never => format!("never, {before} in the baseline"),
            None => format!("{before} in the baseline, not measured in this run"),
            Some(_) if self.is_same() => format!("{before}, same as the baseline"),
            Some(now) => {
                let mut how = match gate.worse_by > 0.0 {
                    true => format!("worse by {}", self.amount(gate.worse_by)),
                    false => "not worse".to_owned(),
                };
                if self.0.difference == Difference::Within(Margin::SideEffect) {
                    how += ", as a side effect of another change";
                } else if gate.worse_by > 0.0 && gate.tolerance > 0.0 {
                    how += &format!(", {}", self.accepted());
                }
                format!("{}, {before} in the baseline ({how})", self.say(now))
            }
        }
    }

    fn accepted(&self) -> String {
        let name = if self.0.difference == Difference::Within(Margin::Variation)
            && self.0.gate.worse_by > 0.0
        {
            "variation between runs"
        } else {
            "tolerance"
        };
        format!("{name} {}", self.amount(self.0.gate.tolerance))
    }

    fn now(&self) -> Option<String> {
        let now = self
            .0
            .gate
            .candidate
            .or(self.0.is_never.then_some(f64::INFINITY));
        now.map(|now| self.say(now))
    }

    fn is_same(&self) -> bool {
        self.0.difference == Difference::Same
    }

    /// Ratios get two decimals, and four where two would hide the difference.
    fn decimals(&self) -> usize {
        if self.is_same()
            || self
                .0
                .gate
                .candidate
                .is_none_or(|now| (now - self.0.gate.baseline).abs() >= 1e-4)
        {
            2
        } else {
            4
        }
    }

    fn say(&self, value: f64) -> String {
        match self.0.figure.unit() {
            Unit::Share => format!("{:.*}%", self.decimals(), value * 100.0),
            Unit::Bytes if value < SMALL_BYTES => format!("{value:.2} B"),
            Unit::Count if value.fract() != 0.0 => format!("{value:.2}"),
            unit => unit.format(value),
        }
    }

    /// Formats the size of a difference.
    fn amount(&self, difference: f64) -> String {
        match self.0.figure.unit() {
            Unit::Share => format!("{:.*} points", self.decimals(), difference * 100.0),
            _ => self.say(difference),
        }
    }

    fn change(&self) -> String {
        let before = self.0.gate.baseline;
        let now = match self.0.gate.candidate {
            Some(now) if !self.is_same() => now,
            _ => return MISSING.to_owned(),
        };
        let sign = if now < before { '−' } else { '+' };
        let change = format!("{sign}{}", self.amount((now - before).abs()));
        match self.0.figure.unit() != Unit::Share && before > 0.0 {
            true => format!("{change} ({})", format::change(now / before - 1.0)),
            false => change,
        }
    }

    fn urgency(&self) -> u8 {
        self.outcome().urgency() + u8::from(self.is_same())
    }

    fn word(&self) -> &'static str {
        match self.0.difference {
            Difference::Worse => "worse",
            Difference::Different => "differs",
            Difference::Missing => "not measured",
            Difference::Better => "better",
            Difference::Same => "same",
            Difference::Within(Margin::Trade) => "accepted",
            Difference::Within(Margin::SideEffect) => "side effect",
            _ if self.outcome() == Passage::CannotTell => "inconclusive",
            Difference::Within(Margin::Variation) if self.0.gate.worse_by > 0.0 => "within scatter",
            _ if self.0.gate.worse_by > 0.0 => "tolerated",
            _ => "not worse",
        }
    }

    fn verdict(&self) -> Cell {
        let (gate, word) = (&self.0.gate, self.word());
        let sign = mark(self.outcome());
        Cell::from(brief(format!("{} ", sign.sign())) + word)
            .mark(Some(sign))
            .remarks((gate.tolerance > 0.0).then(|| self.accepted()))
    }
}

fn table(rows: Vec<Row<'_>>, many: bool) -> TableOf<Row<'_>> {
    let table = match many {
        true => TableOf::new(rows).by_variant(|row| &row.0.gate.variant),
        false => TableOf::new(rows),
    };
    table
        .column("metric", |row| Text::from(&row.0.figure.title))
        .column("baseline", |row| row.say(row.0.gate.baseline))
        .column("now", |row| row.now())
        .column("change", |row| row.change())
        .stays_on_screen(|row| row.urgency())
        .column(Column::words("verdict"), |row| row.verdict())
}

fn has_variants(gates: &[FigureGate]) -> bool {
    gates
        .windows(2)
        .any(|pair| pair[0].variant != pair[1].variant)
}

/// Draws the changes, with the failures first.
pub(super) fn plot(rows: &[FigureGate]) -> Option<Svg> {
    let many = has_variants(rows);
    let mut rows: Vec<_> = rows.iter().map(Row).collect();
    rows.sort_by_key(|row| row.urgency());
    let changes = rows.into_iter().map(|row| {
        let (before, now) = (row.0.gate.baseline, row.0.gate.candidate);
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
            verdict: format!("{} {}", mark(row.outcome()).sign(), row.word()),
            has_failed: row.outcome() == Passage::Failed,
        }
    });
    baseline_changes::draw(&changes.collect::<Vec<_>>())
}

/// Adds the table of before and after. If there are many metrics, those that are the same are folded.
pub(super) fn with_table(section: Section, rows: &[FigureGate]) -> Section {
    let many = has_variants(rows);
    let is_folded = |row: &Row<'_>| rows.len() > PASSED_SHOWN && row.is_same();
    let (folded, shown): (Vec<_>, Vec<_>) = rows.iter().map(Row).partition(is_folded);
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
