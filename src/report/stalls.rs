//! The stalls of a run, with their causes and what to do about them.

#[cfg(test)]
mod tests;

use schemars::JsonSchema;
use serde::Serialize;

use super::document::{Block, Column, Document, Notice, Section, TableOf, Tone, prose, terminal};
use cachebench_model::recording::metric::{Scope, Times};
use cachebench_model::recording::records::{PhaseRecord, Recording, VariantRecord};
use cachebench_model::recording::stalls::{Cause, Stall, StallTotal, Stalls};
use cachebench_model::stats::format;
use cachebench_verdicts::findings::phases;

/// The terminal has this many rows, and a page this many before its folded table.
const ROWS_MAX: usize = 4;

const CAPTION: &str = "A stall is a time in which requests waited at least 20 ms beyond the idle round trip, and ten times as long as \
    usual. Times count from the start of the phase. The causes come from the server's INFO and SLOWLOG, and from the counters of TCP.";

/// The stalls of one phase in all repetitions of a variant.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct PhaseStalls {
    /// The label of the variant.
    #[serde(rename = "cell")]
    pub(crate) variant: String,
    /// The name of the phase.
    pub(crate) phase: String,
    /// All stalls that cachebench did not cause itself, also those that are not listed.
    pub(crate) total: StallTotal,
    /// The stalls of cachebench itself.
    pub(crate) own_total: StallTotal,
    /// The time of the phase in all repetitions, in seconds.
    pub(crate) elapsed_s: f64,
    /// The 99th percentile of the latency outside the stalls in seconds; null if too few requests are left.
    pub(crate) p99_without_s: Option<f64>,
    /// Why the server could not be asked for the causes; absent if it was.
    #[serde(skip_serializing_if = "Option::is_none")]
    why_unexplained: Option<String>,
    /// The longest stalls of each repetition.
    pub(crate) list: Vec<ListedStall>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct ListedStall {
    /// The number of the repetition, counted from 1.
    repetition: usize,
    /// When it began, in seconds since the start of the phase.
    in_phase_s: f64,
    #[serde(flatten)]
    pub(crate) stall: Stall,
    /// The cause in words.
    text: String,
    /// What to do about the cause; null for an event of the workload.
    advice: Option<String>,
}

impl PhaseStalls {
    /// Returns the measured phases that had stalls.
    pub(crate) fn all(recording: &Recording) -> Vec<Self> {
        let of_variants = recording.variants.iter().flat_map(|variant| {
            let phases = phases::measured(recording.plan_of(&variant.label)).into_iter();
            phases.filter_map(move |phase| Self::of(variant, &phase.name))
        });
        of_variants.collect()
    }

    fn of(variant: &VariantRecord, name: &str) -> Option<Self> {
        let phases: Vec<&PhaseRecord> = Scope::phase(name).phases(&variant.repetitions).collect();
        let list = (1..).zip(&phases).flat_map(|(repetition, phase)| {
            phase.listed_stalls().iter().map(move |stall| ListedStall {
                repetition,
                in_phase_s: (stall.at_s - phase.started_s).max(0.0),
                stall: stall.clone(),
                text: stall.blame.told(),
                advice: stall.blame.advice(),
            })
        });
        let list = Some(list.collect::<Vec<_>>()).filter(|list| !list.is_empty())?;
        let stalls = || phases.iter().filter_map(|phase| phase.stalls.as_ref());
        let sum = |total: fn(&Stalls) -> StallTotal| {
            stalls()
                .map(total)
                .fold(StallTotal::default(), StallTotal::plus)
        };
        let without: Option<Vec<_>> = phases
            .iter()
            .map(|phase| phase.latency_without_stalls())
            .collect();
        Some(Self {
            variant: variant.label.clone(),
            phase: name.to_owned(),
            total: sum(Stalls::total),
            own_total: sum(Stalls::own_total),
            elapsed_s: phases.iter().map(|phase| phase.elapsed_s).sum(),
            p99_without_s: without
                .and_then(|all| Times::merged(all.into_iter())?.percentile_s(99.0)),
            why_unexplained: stalls().find_map(|stalls| stalls.why_unexplained.clone()),
            list,
        })
    }

    /// The stalls that neither cachebench nor an event of the workload has caused.
    pub(crate) fn unplanned(&self) -> impl Iterator<Item = &Stall> {
        let stalls = self.list.iter().map(|listed| &listed.stall);
        stalls.filter(|stall| !matches!(stall.blame.cause, Cause::Cachebench | Cause::Event))
    }

    /// Returns text such as `Cause: KEYS from another client.`, or nothing if all stalls were cachebench's own or planned.
    pub(crate) fn cause(&self) -> Option<String> {
        let mut causes: Vec<(String, f64, &Stall)> = Vec::new();
        for stall in self.unplanned() {
            let text = stall.blame.told();
            match causes.iter_mut().find(|(known, ..)| *known == text) {
                Some((_, length_s, _)) => *length_s += stall.length_s,
                None => causes.push((text, stall.length_s, stall)),
            }
        }
        let (text, _, main) = causes.iter().max_by(|a, b| a.1.total_cmp(&b.1))?;
        let mut same = self.unplanned().filter(|stall| stall.blame.told() == *text);
        let node = main
            .node
            .as_ref()
            .filter(|_| same.all(|stall| stall.node == main.node));
        let node = node.map(|node| format!(" on {node}")).unwrap_or_default();
        let which = if causes.len() > 1 {
            "main cause"
        } else {
            "cause"
        };
        Some(match main.blame.cause {
            Cause::Unexplained => format!("The {which}{node} is unknown."),
            _ => format!("{}{node}: {text}.", super::headline::capitalized(which)),
        })
    }
}

#[derive(Clone, Copy)]
struct Row<'a> {
    phase: &'a PhaseStalls,
    listed: &'a ListedStall,
}

/// The section is on the first screen, or else only on pages.
pub(super) fn section(recording: &Recording, is_on_screen: bool) -> Section {
    let phases = PhaseStalls::all(recording);
    let rows = phases
        .iter()
        .flat_map(|phase| phase.list.iter().map(move |listed| Row { phase, listed }));
    let rows: Vec<Row<'_>> = rows.collect();
    let shown = most_telling(&rows);
    let all = phases.iter().map(|phase| phase.total.count);
    let all = all.fold(0, u64::saturating_add);
    let of_servers = |rows: &[Row<'_>]| {
        let rows = rows.iter().filter(|row| !row.listed.stall.is_own());
        rows.count() as u64
    };
    let mut section = Section::new("Stalls")
        .caption(CAPTION)
        .with(table(recording, &shown));
    if all > of_servers(&shown) {
        let more = format!(
            "{} of {} stalls; the report lists more.",
            of_servers(&shown),
            format::count(all)
        );
        section = section.brief(Block::Sentence(Tone::Quiet, more.into()));
    }
    if rows.len() > shown.len() {
        section = section.folded("More stalls".to_owned(), table(recording, &rows));
    }
    section
        .with_all(hints(&shown))
        .on_screen(0)
        .detail_if(!is_on_screen)
        .folded_if(!is_on_screen)
}

/// The table of the stalls with its hints, for output that has no other part of a report. `None` if no server has stalled.
pub fn stalls_text(recording: &Recording, columns: usize) -> Option<String> {
    PhaseStalls::all(recording)
        .iter()
        .find_map(PhaseStalls::cause)?;
    let document = Document {
        sections: vec![section(recording, true)],
        ..Document::default()
    };
    Some(terminal::render(&document, columns).trim().to_owned())
}

/// Chooses the longest stall of each cause first, and then the longest others. Those of cachebench itself get at most one row.
fn most_telling<'a>(rows: &[Row<'a>]) -> Vec<Row<'a>> {
    let mut by_length: Vec<(usize, Row<'a>)> = rows.iter().copied().enumerate().collect();
    by_length.sort_by(|(_, a), (_, b)| b.listed.stall.length_s.total_cmp(&a.listed.stall.length_s));
    let mut seen = std::collections::BTreeSet::new();
    let ranked = by_length.into_iter().filter_map(|(index, row)| {
        let stall = &row.listed.stall;
        let rank = match (
            seen.insert((&row.listed.text, &stall.node)),
            stall.blame.cause,
        ) {
            (true, Cause::Cachebench | Cause::Unexplained) => 1,
            (true, _) => 0,
            (false, Cause::Cachebench) => return None,
            (false, _) => 2,
        };
        Some((rank, index, row))
    });
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by_key(|(rank, ..)| *rank);
    ranked.truncate(ROWS_MAX);
    ranked.sort_by_key(|(_, index, _)| *index);
    ranked.into_iter().map(|(.., row)| row).collect()
}

fn table<'a>(recording: &Recording, rows: &[Row<'a>]) -> TableOf<Row<'a>> {
    let has_phases = phases::measured(recording.first_plan()).len() > 1;
    let has_nodes = rows.iter().any(|row| row.listed.stall.node.is_some());
    TableOf::new(rows.iter().copied())
        .column_if(
            recording.variants.len() > 1,
            Column::words("variant"),
            |row| row.phase.variant.clone(),
        )
        .column_if(has_phases, Column::words("phase"), |row| {
            row.phase.phase.clone()
        })
        .column_if(
            recording.is_repeated(),
            Column::figures("repetition").if_room(),
            |row| row.listed.repetition.to_string(),
        )
        .column("stall at", |row| format!("{:.1} s", row.listed.in_phase_s))
        .column("length", |row| format::seconds(row.listed.stall.length_s))
        .column_if(has_nodes, Column::prose("node"), |row| {
            row.listed.stall.node.clone().unwrap_or_default()
        })
        .column(Column::prose("cause"), |row| {
            let whose = if row.listed.stall.is_separate {
                " (one connection)"
            } else {
                ""
            };
            format!("{}{whose}", row.listed.text)
        })
}

/// One hint for each cause, with that of the longest stall first.
fn hints(rows: &[Row<'_>]) -> Vec<Block> {
    let mut rows = rows.to_vec();
    let rank = |row: &Row<'_>| {
        (
            row.listed.stall.is_own(),
            row.listed.stall.blame.cause == Cause::Unexplained,
        )
    };
    rows.sort_by(|a, b| {
        rank(a)
            .cmp(&rank(b))
            .then(b.listed.stall.length_s.total_cmp(&a.listed.stall.length_s))
    });
    let mut hints: Vec<(&'static str, String)> = Vec::new();
    for row in rows {
        let why = row
            .phase
            .why_unexplained
            .as_ref()
            .filter(|_| row.listed.stall.blame.cause == Cause::Unexplained);
        let hint = match why {
            Some(why) => Some((
                "note",
                format!("a cause could not be looked for, because {why}."),
            )),
            None => row
                .listed
                .advice
                .as_ref()
                .map(|advice| ("hint", format!("{advice}."))),
        };
        hints.extend(hint.filter(|hint| !hints.contains(hint)));
    }
    let notices = hints.into_iter().map(|(label, text)| Notice {
        short: Some(prose(&text)),
        ..Notice::caution(label, &text)
    });
    notices.map(Block::Notice).collect()
}

/// For a gate whose objectives are about speed: a sentence for each phase in which a server has stalled.
pub(super) fn notes(recording: &Recording) -> Vec<String> {
    let phases = PhaseStalls::all(recording).into_iter();
    let notes = phases.filter_map(|phase| {
        let variant = if recording.variants.len() > 1 {
            format!(" of `{}`", phase.variant)
        } else {
            String::new()
        };
        Some(format!(
            "Phase `{}`{variant} had {} of {} in all. {}",
            phase.phase,
            cachebench_support::words::counted(phase.total.count, "stall"),
            format::seconds(phase.total.length_s),
            phase.cause()?
        ))
    });
    notes.collect()
}
