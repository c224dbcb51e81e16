//! The results as the table and the JSON file of memtier_benchmark, which scripts read.

use std::fmt::Write as _;

use serde_json::{Map, Value, json};

use super::Arguments;
use super::phases::Runs;
use crate::command_line::one_line::totals::{Totals, phases};
use crate::model::plan::Operation;
use crate::model::recording::records::{PhaseRecord, Recording};

const TOTALS: &str = "Totals";

/// The tables of a recording.
pub(super) struct Tables<'a> {
    recording: &'a Recording,
    arguments: &'a Arguments,
    tables: Vec<Table<'a>>,
}

/// The results of one run, or of all together.
struct Table<'a> {
    title: String,
    phases: Vec<&'a PhaseRecord>,
    /// The number of runs in `phases`.
    runs: u64,
}

struct Row {
    title: String,
    totals: Totals,
    /// Hits and misses per second, if the row has all reads of the run.
    reads: Option<(f64, f64)>,
    /// Received and sent KiB per second, if the row has all requests of the run.
    traffic: Option<(f64, f64)>,
}

impl<'a> Tables<'a> {
    pub(super) fn new(recording: &'a Recording, runs: &Runs, arguments: &'a Arguments) -> Self {
        let mut runs: Vec<_> = runs.iter().map(|names| phases(recording, names)).collect();
        runs.retain(|run| !run.is_empty());
        let table = |title: &str, run: &[&'a PhaseRecord]| Table {
            title: title.to_owned(),
            phases: run.to_vec(),
            runs: 1,
        };
        let mut tables = Vec::new();
        if arguments.load.run_count == 1 {
            tables.push(table("ALL STATS", &runs.concat()));
        } else {
            if arguments.results.print_all_runs {
                tables.extend(
                    (1..)
                        .zip(&runs)
                        .map(|(number, run)| table(&format!("RUN #{number} RESULTS"), run)),
                );
            }
            runs.sort_by(|a, b| {
                Totals::of(a, None)
                    .rate()
                    .total_cmp(&Totals::of(b, None).rate())
            });
            tables.extend(runs.last().map(|run| table("BEST RUN RESULTS", run)));
            tables.extend(runs.first().map(|run| table("WORST RUN RESULTS", run)));
            let all = table(
                &format!("AGGREGATED AVERAGE RESULTS ({} runs)", runs.len()),
                &runs.concat(),
            );
            tables.push(Table {
                runs: runs.len().max(1) as u64,
                ..all
            });
        }
        Self {
            recording,
            arguments,
            tables,
        }
    }

    fn has_own_commands(&self) -> bool {
        !self.arguments.commands.0.is_empty()
    }

    /// The title of each row except the last, with its operations.
    fn groups(&self) -> Vec<(String, Vec<&'a Operation>)> {
        let mut groups: Vec<(String, Vec<&Operation>)> = Vec::new();
        if !self.has_own_commands() {
            groups.extend(["Sets", "Gets", "Waits"].map(|title| (title.to_owned(), Vec::new())));
        }
        let is_by_line =
            self.has_own_commands() && self.arguments.results.command_stats_breakdown == "line";
        for operation in self
            .recording
            .plan
            .loads()
            .take(1)
            .flat_map(|load| &load.operations)
        {
            let command = operation.command().to_ascii_lowercase();
            let kinds = ["set", "get"]
                .into_iter()
                .filter(|_| !self.has_own_commands());
            let kind = kinds
                .into_iter()
                .find(|kind| command.contains(kind))
                .unwrap_or(&command);
            let mut letters = kind.chars().chain(['s']);
            let title: String = letters
                .next()
                .map(|first| first.to_ascii_uppercase())
                .into_iter()
                .chain(letters)
                .collect();
            match groups
                .iter_mut()
                .find(|(known, _)| *known == title && !is_by_line)
            {
                Some((_, operations)) => operations.push(operation),
                None => groups.push((title, vec![operation])),
            }
        }
        groups
    }

    fn rows(&self, table: &Table<'_>) -> Vec<Row> {
        let all = Totals::of(&table.phases, None);
        let rate = |count: fn(&PhaseRecord) -> u64| {
            all.rate_of(table.phases.iter().map(|phase| count(phase) as f64).sum())
        };
        let reads = (rate(|phase| phase.hits), rate(|phase| phase.misses));
        let traffic = (
            rate(|phase| phase.bytes.map_or(0, |bytes| bytes.received)) / 1024.0,
            rate(|phase| phase.bytes.map_or(0, |bytes| bytes.sent)) / 1024.0,
        );
        let groups = self.groups();
        let has_reads =
            |operations: &[&Operation]| operations.iter().any(|one| one.effect.may_miss());
        let reading = groups
            .iter()
            .filter(|(_, operations)| has_reads(operations))
            .count();
        let row = |(title, operations): &(String, Vec<&Operation>)| {
            let names: Vec<String> = operations.iter().map(|one| one.name.clone()).collect();
            let totals = Totals::of(&table.phases, Some(&names));
            let is_gets = title == "Gets" && !self.has_own_commands();
            Row {
                title: title.clone(),
                reads: (is_gets || reading == 1 && has_reads(operations)).then_some(reads),
                traffic: (totals.count == all.count).then_some(traffic),
                totals,
            }
        };
        let mut rows: Vec<Row> = groups.iter().map(row).collect();
        rows.push(Row {
            title: TOTALS.to_owned(),
            totals: all,
            reads: Some(reads),
            traffic: Some(traffic),
        });
        rows
    }

    /// What the run was asked to do, with the names of memtier_benchmark.
    fn settings(&self) -> [(&'static str, u64); 3] {
        let load = &self.arguments.load;
        let end = match load.test_time {
            Some(seconds) => ("Seconds", seconds),
            None => ("Requests per client", self.arguments.requests_per_client()),
        };
        [
            ("Threads", load.threads),
            ("Connections per thread", load.clients),
            end,
        ]
    }

    pub(super) fn text(&self) -> String {
        let settings = self
            .settings()
            .map(|(name, number)| format!("{number:<9} {name}"));
        let tables = self.tables.iter().map(|table| self.table(table));
        [settings.join("\n")]
            .into_iter()
            .chain(tables)
            .collect::<Vec<_>>()
            .join("\n\n\n")
    }

    fn table(&self, table: &Table<'_>) -> String {
        let percentiles = &self.arguments.results.print_percentiles.0;
        let rows = self.rows(table);
        let width = rows.iter().map(|row| row.title.len()).max().unwrap_or(0);
        let line = |title: &str,
                    rate: String,
                    reads: [String; 2],
                    latencies: Vec<String>,
                    traffic: String| {
            let mut line = format!("{title:<width$} {rate:>12}");
            for cell in reads.iter().filter(|_| !self.has_own_commands()) {
                let _ = write!(line, " {cell:>12}");
            }
            for cell in latencies {
                let _ = write!(line, " {cell:>15}");
            }
            format!("{line} {traffic:>12}")
        };
        let names = ["Avg.".to_owned()]
            .into_iter()
            .chain(percentiles.iter().map(|share| format!("p{share}")));
        let names = names.map(|name| format!("{name} Latency")).collect();
        let heading = line(
            "Type",
            "Ops/sec".into(),
            ["Hits/sec".into(), "Misses/sec".into()],
            names,
            "KB/sec".into(),
        );
        let cell = |number: Option<f64>, digits: usize| {
            number.map_or("---".to_owned(), |number| format!("{number:.digits$}"))
        };
        let mut lines = vec![
            table.title.clone(),
            "=".repeat(heading.len()),
            heading.clone(),
            "-".repeat(heading.len()),
        ];
        for Row {
            title,
            totals,
            reads,
            traffic,
        } in rows
        {
            let latencies = [totals.mean_ms()]
                .into_iter()
                .chain(percentiles.iter().map(|share| totals.percentile_ms(*share)));
            let latencies = latencies
                .map(|time| cell((totals.count > 0).then_some(time), 5))
                .collect();
            let reads = [
                cell(reads.map(|both| both.0), 2),
                cell(reads.map(|both| both.1), 2),
            ];
            let traffic = cell(traffic.map(|(received, sent)| received + sent), 2);
            lines.push(line(
                &title,
                cell(Some(totals.rate()), 2),
                reads,
                latencies,
                traffic,
            ));
        }
        lines.join("\n")
    }

    pub(super) fn json(&self) -> Value {
        let mut information: Map<String, Value> = self
            .settings()
            .map(|(name, number)| (name.to_owned(), number.into()))
            .into_iter()
            .collect();
        information.insert("Format version".to_owned(), 2.into());
        let mut all = Map::from_iter([("run information".to_owned(), information.into())]);
        for table in &self.tables {
            let mut entries = Map::from_iter([("Runtime".to_owned(), self.runtime(table))]);
            entries.extend(
                self.rows(table)
                    .iter()
                    .map(|row| (row.title.clone(), self.row(row, table))),
            );
            all.insert(table.title.clone(), entries.into());
        }
        all.into()
    }

    fn runtime(&self, table: &Table<'_>) -> Value {
        let started = self
            .recording
            .started_at
            .parse::<jiff::Timestamp>()
            .map_or(0, |time| time.as_millisecond());
        let first_s = table
            .phases
            .iter()
            .map(|phase| phase.started_s)
            .reduce(f64::min);
        let start = started + (first_s.unwrap_or(0.0) * 1e3) as i64;
        let duration = (table
            .phases
            .iter()
            .map(|phase| phase.elapsed_s)
            .sum::<f64>()
            * 1e3)
            .round() as i64;
        let is_interrupted =
            self.recording.outcome != crate::model::recording::records::Outcome::Complete;
        json!({
            "Start time": start,
            "Finish time": start + duration,
            "Total duration": duration,
            "Time unit": "MILLISECONDS",
            "Interrupted": is_interrupted.to_string(),
        })
    }

    fn row(&self, row: &Row, table: &Table<'_>) -> Value {
        let rounded = |number: f64| (number * 1e3).round() / 1e3;
        let totals = &row.totals;
        let percentiles = self.arguments.results.print_percentiles.0.iter();
        let name = |share: &f64| match (share * 100.0 - (share * 100.0).round()).abs() < 1e-6 {
            true => format!("p{share:.2}"),
            false => format!("p{share}"),
        };
        let percentiles: Map<String, Value> = percentiles
            .map(|share| (name(share), rounded(totals.percentile_ms(*share)).into()))
            .collect();
        let (hits, misses) = row.reads.unwrap_or_default();
        let mut json = json!({
            "Count": totals.count / table.runs,
            "Ops/sec": rounded(totals.rate()),
            "Hits/sec": rounded(hits),
            "Misses/sec": rounded(misses),
            "Latency": rounded(totals.mean_ms()),
            "Average Latency": rounded(totals.mean_ms()),
            "Accumulated Latency": (totals.mean_ms() * (totals.count / table.runs) as f64) as u64,
            "Min Latency": rounded(totals.min_ms()),
            "Max Latency": rounded(totals.percentile_ms(100.0)),
            "Percentile Latencies": percentiles,
        });
        if let Some((received, sent)) = row.traffic {
            for (name, rate) in [
                ("", received + sent),
                (" RX/TX", received + sent),
                (" RX", received),
                (" TX", sent),
            ] {
                json[format!("KB/sec{name}")] = rounded(rate).into();
            }
        }
        if row.title == TOTALS {
            let lost: u64 = table.phases.iter().map(|phase| phase.reconnects).sum();
            json["Connection Errors"] = lost.into();
            json["Connection Errors/sec"] = rounded(totals.rate_of(lost as f64)).into();
        }
        json
    }
}
