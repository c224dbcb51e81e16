//! The comparison with a stored baseline in the result of a gate: its checks, and the table of before and after.

use super::first_line::{Change, Rank};
use super::sections::{PASSED_SHOWN, mark};
use super::{Check, Kind, Passage, in_variant};
use crate::document::{self, Block, Cell, Column, MISSING, Mark, Section, TableOf, Text, brief};
use cachebench_model::plan::Better;
use cachebench_model::plan::Unit;
use cachebench_model::plan::metric::{AnyMetric, PhaseMeasure, RunMeasure};
use cachebench_model::recording::metric::Selector;
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::search::Found;
use cachebench_model::stats::format;
use cachebench_plot::{Svg, baseline_changes};
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_verdicts::gate::behaviour::{self, Measured};
use cachebench_verdicts::gate::exact::{self, ExactGate};
use cachebench_verdicts::gate::figures::{self, Figure};
use cachebench_workload::AmountExt as _;
use cachebench_workload::tolerance::{Allowance, Amount};

/// Sizes below this number of bytes are shown with fractions, because a change of bytes per key is often less than one.
const SMALL_BYTES: f64 = 100_000.0;

/// A metric that the result shows.
#[derive(Debug, Clone)]
pub(super) struct Row {
    gate: ExactGate,
    unit: Unit,
    better: Better,
    doubt: Option<&'static str>,
    /// Whether the gate's tolerance is the scatter between seeds.
    is_scatter: bool,
    rank: Rank,
    outcome: Passage,
    /// Whether the row is the highest rate of a search that the machine of the load generator has limited.
    is_spoilt: bool,
    is_never: bool,
    /// Whether the row is a hit ratio of another trace with as many misses, so that a higher one is no gain.
    has_no_fewer_misses: bool,
    /// Whether this is a hit ratio whose baseline is a single run with evictions. Those are random, so identical runs can differ.
    may_be_chance: bool,
}

/// What else than a regression can have made a figure worse.
#[derive(Clone, Copy)]
pub(super) enum Excuses<'a> {
    /// Against a stored baseline: the user's tolerances, and the variants that differ only in their release.
    Stored(&'a [Allowance], &'a [[Measured<'a>; 2]]),
    WholeRuns(&'a WholeRuns),
}

impl Excuses<'_> {
    /// The tolerance that the user has given, and why a figure beyond it is inconclusive, if it is.
    fn of(self, figure: &Figure, gate: &ExactGate) -> (f64, Option<&'static str>) {
        let beside = |allowed: Option<Amount>| allowed.map_or(0.0, |one| one.beside(gate.baseline));
        match self {
            Self::Stored(allowances, variants) => {
                let variant = variants
                    .iter()
                    .find(|[one, _]| one.variant.label == gate.variant);
                let most = variant.map_or(0.0, |[before, now]| {
                    behaviour::explained(*before, *now, figure, gate.baseline)
                });
                let why = "the baseline is from a release of cachebench whose results differ, so record it again";
                (
                    beside(figure.tolerance(allowances)),
                    (most > 0.0 && gate.worse_by <= gate.tolerance + most).then_some(why),
                )
            }
            Self::WholeRuns(runs) => {
                let one = runs.figures.iter().find(|one| one.gate == *gate);
                let why =
                    "there are too few runs to rule out chance; raise `repeat` or --time-limit";
                (
                    beside(one.map(|one| one.allowed)),
                    one.is_some_and(|one| !one.is_sure).then_some(why),
                )
            }
        }
    }
}

/// Chooses the metrics that say something. One that only repeats another, as the misses repeat the hit ratio, is left out.
/// `retraced` are the phases with another trace, in which the hit ratio does not tell the numbers of requests and misses.
pub(super) fn rows(
    [baseline, candidate]: [&Recording; 2],
    gates: &[ExactGate],
    excuses: Excuses<'_>,
    retraced: &[usize],
) -> Vec<Row> {
    let figures = figures::of(&baseline.plan);
    let mut rows = Vec::new();
    for variant in &baseline.variants {
        let has_unknown_scatter = matches!(excuses, Excuses::Stored(..))
            && !exact::is_simulated(baseline)
            && exact::nondeterminism_reason(baseline).is_some()
            && variant.repetitions.len() == 1
            && Selector::Run(RunMeasure::EvictedKeys).value(variant) > Some(0.0);
        let gate_of = |figure: &Figure| {
            let mut gates = gates.iter();
            gates.find(|gate| gate.variant == variant.label && gate.figure == figure.name)
        };
        let compared = figures.iter().filter_map(|one| Some((one, gate_of(one)?)));
        let compared: Vec<(&Figure, &ExactGate)> = compared.collect();
        for &(figure, gate) in &compared {
            let leader = compared
                .iter()
                .find(|(one, _)| one.metric == figure.leader());
            let measure = figure.measure_in(retraced);
            let (given, doubt) = excuses.of(figure, gate);
            let is_told = match leader {
                _ if figure.is_requests() || measure == Some(PhaseMeasure::Misses) => true,
                _ if figure.is_main() || given > 0.0 => true,
                Some((one, leader)) if one.metric != figure.metric => leader.held && !gate.held,
                _ => !gate.held || gate.difference > 0.0,
            };
            let is_spoilt = is_spoilt_search(figure, gate, &variant.label, candidate);
            let outcome = match gate.held {
                true => Passage::Passed,
                false if doubt.is_some() || is_spoilt => Passage::CannotTell,
                false => Passage::Failed,
            };
            rows.extend(is_told.then(|| Row {
                gate: gate.clone(),
                unit: figure.unit(),
                better: figure.better(),
                doubt,
                is_scatter: gate.tolerance > given,
                rank: Rank::of(figure.metric),
                outcome,
                is_spoilt,
                may_be_chance: has_unknown_scatter && Rank::of(figure.metric) == Rank::HitRatio,
                is_never: is_never(figure, &variant.label, candidate),
                has_no_fewer_misses: measure == Some(PhaseMeasure::HitRatio)
                    && !compared.iter().any(|(one, misses)| {
                        one.leader() == figure.metric
                            && one.measure_in(retraced) == Some(PhaseMeasure::Misses)
                            && misses.candidate < Some(misses.baseline)
                    }),
            }));
        }
    }
    rows
}

/// Whether the candidate has no value because its time is infinite, as for a goal that it did not reach.
fn is_never(figure: &Figure, label: &str, candidate: &Recording) -> bool {
    let variant = candidate
        .variants
        .iter()
        .find(|variant| variant.label == label);
    let value =
        variant.and_then(|variant| Selector::of(&candidate.plan, figure.metric)?.value(variant));
    value == Some(f64::INFINITY)
}

fn is_spoilt_search(figure: &Figure, gate: &ExactGate, label: &str, candidate: &Recording) -> bool {
    let AnyMetric::Phase(phase, _, PhaseMeasure::HighestRate) = figure.metric else {
        return false;
    };
    let variant = candidate.variants.iter().find(|one| one.label == label);
    let both = variant.zip(candidate.plan.phases.get(phase));
    let wanted = gate.baseline - gate.tolerance;
    both.and_then(|(variant, phase)| Found::excuse(variant, &phase.name, wanted))
        .is_some_and(|excuse| excuse.suffices)
}

impl Row {
    pub(super) fn check(&self, many: bool) -> Check {
        let (gate, before) = (&self.gate, self.say(self.gate.baseline));
        let mut detail = match gate.candidate {
            None if self.is_never => format!("never, {before} in the baseline"),
            None => format!("{before} in the baseline, not measured in this run"),
            Some(_) if self.is_same() => format!("{before}, same as the baseline"),
            Some(now) => {
                let mut how = match gate.worse_by > 0.0 {
                    true => format!("worse by {}", self.amount(gate.worse_by)),
                    false => "not worse".to_owned(),
                };
                if gate.worse_by > 0.0 && gate.tolerance > 0.0 {
                    how += &format!(", {}", self.accepted());
                }
                format!("{}, {before} in the baseline ({how})", self.say(now))
            }
        };
        if self.outcome == Passage::CannotTell && self.is_spoilt {
            detail += "; the search was limited by this machine, not by the server";
        } else if let (Passage::CannotTell, Some(why)) = (self.outcome, self.doubt) {
            detail += &format!("; {why}");
        }
        Check {
            kind: Kind::Exact,
            name: in_variant(&gate.variant, &gate.figure, many),
            outcome: self.outcome,
            detail,
        }
    }

    pub(super) fn change_in_words(&self, many: bool) -> Change {
        let check = self.check(many);
        match self.gate.candidate.map(|now| [self.gate.baseline, now]) {
            Some(values) => {
                let [before, mut now] = values.map(|value| self.say(value));
                if self.may_be_chance {
                    now += ", but single runs with evictions also differ by chance";
                }
                Change::of(check.name, values, [before, now], self.rank)
            }
            None => Change::of_check(&check, [0.0; 2], Rank::SideEffect),
        }
    }

    fn accepted(&self) -> String {
        let name = if self.is_scatter {
            "variation between seeds"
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
        self.gate.held && self.gate.difference == 0.0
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
        super::urgency(self.outcome) + u8::from(self.is_same())
    }

    fn word(&self) -> &'static str {
        let gate = &self.gate;
        let mean_worse_by = gate
            .candidate
            .map(|now| self.better.worse_by(gate.baseline, now));
        match (self.outcome, mean_worse_by) {
            (Passage::CannotTell, _) => "inconclusive",
            (_, None) if !self.is_never => "not measured",
            (Passage::Failed, _) if self.better == Better::Neither => "differs",
            (Passage::Failed, _) => "worse",
            _ if self.is_same() => "same",
            _ if self.is_scatter => "within scatter",
            _ if gate.worse_by > 0.0 => "tolerated",
            // The catalogue calls the value worse, but it is the price of a gain elsewhere.
            (_, Some(by)) if by > 0.0 => "accepted",
            _ if self.has_no_fewer_misses || self.may_be_chance => "not worse",
            _ => "better",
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
    let is_doubtful = |row: &Row| row.may_be_chance && row.outcome == Passage::Failed;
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
        .column("metric", |row| Text::from(&row.gate.figure))
        .column("baseline", |row| row.say(row.gate.baseline))
        .column("now", |row| Cell::or_missing(row.now()))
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
            name: row.check(many).name,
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
    let count = document::Check {
        mark: Mark::Passed,
        name: Text::from(&summary),
        observed: None,
    };
    section
        .brief(Block::Checks(vec![count]))
        .folded(summary, table(folded, many))
}
