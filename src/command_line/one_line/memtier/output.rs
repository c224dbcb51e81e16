//! The results as the table and the JSON file of memtier_benchmark, which scripts read.

use serde_json::{Map, Value, json};

use super::json_parts::{self, percentile_key, rounded};
use super::phases::Runs;
use super::{Arguments, row_bytes};
use crate::command_line::one_line::totals::{Totals, phases};
use cachebench_model::plan::Operation;
use cachebench_model::recording::records::{PhaseRecord, Recording};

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
    /// Received and sent KiB per second, if they are known.
    traffic: Option<(f64, f64)>,
    /// MOVED and ASK per second, if they are known.
    redirects: Option<(f64, f64)>,
}

impl Row {
    /// The name of the command with the steps of its latencies. The last row has none.
    fn distribution(&self) -> Option<(String, Vec<(f64, f64)>)> {
        let name = self
            .title
            .strip_suffix('s')
            .filter(|_| self.title != TOTALS)?;
        let steps = self.totals.distribution(10).into_iter();
        Some((
            name.to_ascii_uppercase(),
            steps.map(|(time, percent, _)| (time, percent)).collect(),
        ))
    }
}

/// The original looks for the digits in single precision, so 99.95 gets three and 99.9 one.
fn percentile_heading(share: f64) -> String {
    let rests = std::iter::successors(Some((share as f32).fract()), |rest| {
        Some((rest * 10.0).fract())
    });
    let digits = rests.take(3).take_while(|rest| *rest > 0.001).count();
    format!("p{share:.digits$} Latency")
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
            .first_plan()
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
        let redirects = (
            rate(|phase| phase.cluster.as_ref().map_or(0, |one| one.moved)),
            rate(|phase| phase.cluster.as_ref().map_or(0, |one| one.asked)),
        );
        let operations = Vec::from_iter(groups.iter().map(|(_, operations)| operations.as_slice()));
        let mut bytes = row_bytes::of(self.recording.first_plan(), &table.phases, &operations)
            .into_iter()
            .flatten();
        let has_reads =
            |operations: &[&Operation]| operations.iter().any(|one| one.effect.may_miss());
        let reading = groups
            .iter()
            .filter(|(_, operations)| has_reads(operations))
            .count();
        let row = |(title, operations): &(String, Vec<&Operation>)| {
            let names: Vec<String> = operations.iter().map(|one| one.name.clone()).collect();
            let totals = Totals::of(&table.phases, Some(&names));
            let nothing = (totals.count == 0).then_some((0.0, 0.0));
            let is_gets = title == "Gets" && !self.has_own_commands();
            Row {
                title: title.clone(),
                reads: (is_gets || reading == 1 && has_reads(operations)).then_some(reads),
                traffic: bytes.next().or(nothing).map(|(received, sent)| {
                    (all.rate_of(received) / 1024.0, all.rate_of(sent) / 1024.0)
                }),
                redirects: (totals.count == all.count || redirects == (0.0, 0.0))
                    .then_some(redirects)
                    .or(nothing),
                totals,
            }
        };
        let mut rows: Vec<Row> = groups.iter().map(row).collect();
        rows.push(Row {
            title: TOTALS.to_owned(),
            totals: all,
            reads: Some(reads),
            traffic: Some(traffic),
            redirects: Some(redirects),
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

    /// What the results of this run lack, each as the end of a sentence.
    pub(super) fn differences(&self) -> impl Iterator<Item = &'static str> {
        let rows = Vec::from_iter(self.tables.iter().flat_map(|table| self.rows(table)));
        let all = [
            (
                rows.iter().any(|row| row.traffic.is_none()),
                "only `Totals` has KB/sec, because the replies of several commands vary in length",
            ),
            (
                self.arguments.cluster_mode && rows.iter().any(|row| row.redirects.is_none()),
                "only `Totals` has MOVED/sec and ASK/sec",
            ),
            (
                self.arguments.results.json_out_file.is_some(),
                "the `Time-Serie` of the JSON file is filled only in rows with all requests, such as \
                 `Totals`, has no bytes, and has latencies within 13%",
            ),
            (
                self.arguments.values.data_size_list.is_some(),
                "the sizes of --data-size-list are drawn at random, not in turn",
            ),
        ];
        all.into_iter()
            .filter_map(|(is_met, text)| is_met.then_some(text))
    }

    /// The header line and the line of `row`, padded to the column widths and without the first column.
    fn cells(&self, row: &Row) -> (String, String) {
        let totals = &row.totals;
        let is_waits = row.title == "Waits" && !self.has_own_commands();
        let rate = |name: &str, number: Option<f64>| (name.to_owned(), 12, 2, number);
        let time = |name: String, time: f64| (name, 15, 5, (totals.count > 0).then_some(time));
        let mut cells = vec![rate("Ops/sec", Some(totals.rate()))];
        if !self.has_own_commands() {
            let (hits, misses) = row.reads.unzip();
            cells.extend([rate("Hits/sec", hits), rate("Misses/sec", misses)]);
        }
        if self.arguments.cluster_mode {
            let (moved, asked) = row.redirects.filter(|_| !is_waits).unzip();
            cells.extend([rate("MOVED/sec", moved), rate("ASK/sec", asked)]);
        }
        cells.push(time("Avg. Latency".to_owned(), totals.mean_ms()));
        for share in &self.arguments.results.print_percentiles.0 {
            cells.push(time(
                percentile_heading(*share),
                totals.percentile_ms(*share),
            ));
        }
        cells.push(rate(
            "KB/sec",
            row.traffic
                .filter(|_| !is_waits)
                .map(|(received, sent)| received + sent),
        ));
        let texts = cells.into_iter().map(|(name, width, digits, number)| {
            let text = number.map_or("---".to_owned(), |number| format!("{number:.digits$}"));
            (format!("{name:>width$} "), format!("{text:>width$} "))
        });
        texts.unzip()
    }

    fn table(&self, table: &Table<'_>) -> String {
        let rows = self.rows(table);
        let width = rows.iter().map(|row| row.title.len()).fold(7, usize::max);
        let heading = format!(
            "{:<width$} {}",
            "Type",
            rows.first()
                .map(|row| self.cells(row).0)
                .unwrap_or_default()
        );
        let [double, single] = ["=", "-"].map(|line| line.repeat(heading.len()));
        let mut lines = vec![table.title.clone(), double, heading, single];
        lines.extend(
            rows.iter()
                .map(|row| format!("{:<width$} {}", row.title, self.cells(row).1)),
        );
        if !self.arguments.results.hide_histogram {
            lines.push(
                "\n\nRequest Latency Distribution\nType     <= msec         Percent".to_owned(),
            );
            lines.push("-".repeat(72));
            for (name, steps) in rows.iter().filter_map(Row::distribution) {
                lines.extend(
                    steps
                        .iter()
                        .map(|(time, percent)| format!("{name:<6} {time:8.3} {percent:12.3}")),
                );
                lines.push("---".to_owned());
            }
            if !self.has_own_commands() {
                lines.pop();
            }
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
        all.insert(
            "configuration".to_owned(),
            json_parts::configuration(self.arguments, self.recording),
        );
        for table in &self.tables {
            let mut entries = Map::from_iter([("Runtime".to_owned(), self.runtime(table))]);
            for row in self.rows(table) {
                entries.insert(row.title.clone(), self.row(&row, table));
                if let Some((name, steps)) = row
                    .distribution()
                    .filter(|_| !self.arguments.results.hide_histogram)
                {
                    let step = |(time, percent)| json!({ "<=msec": rounded(time), "percent": rounded(percent) });
                    entries.insert(name, steps.into_iter().map(step).collect());
                }
            }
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
            self.recording.outcome != cachebench_model::recording::records::Outcome::Complete;
        json!({
            "Start time": start,
            "Finish time": start + duration,
            "Total duration": duration,
            "Time unit": "MILLISECONDS",
            "Interrupted": is_interrupted.to_string(),
        })
    }

    fn row(&self, row: &Row, table: &Table<'_>) -> Value {
        let totals = &row.totals;
        let shares = &self.arguments.results.print_percentiles.0;
        let mut percentiles = json!({ "Histogram log format": { "Compressed Histogram": json_parts::compressed_histogram(totals) } });
        for share in shares {
            // The key of the original cannot tell 99.99 from 99.999, so there is also one with all digits.
            let is_short = (share * 100.0 - (share * 100.0).round()).abs() < 1e-6;
            let exact = if is_short {
                format!("p{share:.2}")
            } else {
                format!("p{share}")
            };
            let (cut, time) = (
                percentile_key(*share, 3),
                rounded(totals.percentile_ms(*share)),
            );
            percentiles[exact] = time.into();
            if percentiles.get(&cut).is_none() {
                percentiles[cut] = time.into();
            }
        }
        let has_all = table.runs == 1
            && totals.count
                == table
                    .phases
                    .iter()
                    .map(|phase| phase.operations)
                    .sum::<u64>();
        let phases = if has_all { &table.phases[..] } else { &[] };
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
            "Time-Serie": json_parts::time_series(self.recording, phases, shares),
            "Connection Errors": 0,
            "Connection Errors/sec": 0.0,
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
        if let Some((moved, asked)) = row.redirects.filter(|_| self.arguments.cluster_mode) {
            json["MOVED/sec"] = rounded(moved).into();
            json["ASK/sec"] = rounded(asked).into();
        }
        if row.title == TOTALS {
            let lost: u64 = table.phases.iter().map(|phase| phase.reconnects).sum();
            json["Connection Errors"] = lost.into();
            json["Connection Errors/sec"] = rounded(totals.rate_of(lost as f64)).into();
        }
        json
    }
}
