//! The table with a row for each test of an A/B suite, and for each command of a mix.

use super::Passage;
use super::sections::mark;
use crate::document::{Cell, Column, RowStyle, TableOf, strong};
use cachebench_model::stats::format;
use cachebench_verdicts::difference::Difference;
use cachebench_verdicts::gate::ab::suite::{AbSuite, TimedTest};
use cachebench_verdicts::gate::ab::{AbMetric, Finding};

pub(super) struct Row<'a> {
    name: &'a str,
    style: RowStyle,
    findings: Vec<(&'a Finding, Difference)>,
    verdict: Difference,
}

fn rows(test: &TimedTest) -> impl Iterator<Item = Row<'_>> {
    let judgement = &test.result.judgement;
    let whole = Row {
        name: &test.name,
        style: RowStyle::Plain,
        findings: judgement
            .candidate
            .iter()
            .map(|finding| (finding, judgement.of(finding)))
            .collect(),
        verdict: judgement.overall(),
    };
    let commands = judgement.commands.iter().map(|command| {
        let has = |wanted| command.findings().any(|finding| finding.verdict == wanted);
        let verdicts = [
            Difference::Worse,
            Difference::INCONCLUSIVE,
            Difference::Same,
            Difference::Better,
        ];
        Row {
            name: &command.name,
            style: RowStyle::Part,
            findings: command
                .findings()
                .map(|finding| (finding, finding.verdict))
                .collect(),
            verdict: verdicts
                .into_iter()
                .find(|verdict| has(*verdict))
                .unwrap_or(Difference::INCONCLUSIVE),
        }
    });
    std::iter::once(whole).chain(commands)
}

impl Row<'_> {
    fn has(&self, metric: AbMetric) -> bool {
        self.findings
            .iter()
            .any(|(finding, _)| finding.metric == metric)
    }

    fn change(&self, metric: AbMetric) -> Cell {
        let found = self
            .findings
            .iter()
            .find(|(finding, _)| finding.metric == metric);
        found.map_or_else(
            || Cell::or_missing(None),
            |(finding, verdict)| {
                let change = format::change(finding.change);
                if *verdict == Difference::Worse {
                    Cell::from(strong(&change))
                } else {
                    Cell::from(change)
                }
            },
        )
    }

    fn word(&self) -> &'static str {
        match self.verdict {
            Difference::Worse => "worse",
            Difference::Same => "not worse",
            Difference::Better => "better",
            _ => "inconclusive",
        }
    }
}

/// `None` for a single test without commands, whose own table says it all.
pub(super) fn table(suite: &AbSuite) -> Option<TableOf<Row<'_>>> {
    let timed = suite.timed();
    let rows: Vec<Row<'_>> = timed.flat_map(rows).collect();
    (rows.len() > 1).then_some(())?;
    let columns = [
        (AbMetric::CpuPerRequest, Column::figures("CPU")),
        (AbMetric::Throughput, Column::figures("throughput")),
        (AbMetric::P50, Column::figures("p50")),
        (AbMetric::P99, Column::figures("p99").if_room()),
        (AbMetric::Memory, Column::figures("memory").if_room()),
        (
            AbMetric::ResidentMemory,
            Column::figures("resident").if_room(),
        ),
    ];
    let columns: Vec<_> = columns
        .into_iter()
        .filter(|(metric, _)| rows.iter().any(|row| row.has(*metric)))
        .collect();
    let mut table = TableOf::new(rows).column(Column::words("test"), |row| row.name.to_owned());
    for (metric, column) in columns {
        table = table.column(column, |row| row.change(metric));
    }
    let table = table
        .column(Column::words("verdict"), |row| {
            Cell::from(strong(row.word())).mark(Some(mark(Passage::of(row.verdict))))
        })
        .styles(|row| row.style)
        .stays_on_screen(|row| Passage::of(row.verdict).urgency());
    Some(table)
}
