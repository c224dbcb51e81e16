//! Compares eviction policies over several traces, by the misses that they save relative to FIFO.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::Serialize;

use crate::ReportError;
use crate::document::{Column, Document, Notice, Section, TableOf, detail, prose};
use crate::headline::not_ranked;
use cachebench_files::tables::field;
use cachebench_files::write::write_file;
use cachebench_model::stats::format;
use cachebench_plot::{Plot, miss_reductions};
use cachebench_support::words::{counted, percent};
use cachebench_verdicts::findings::study::{REFERENCE, Standing, standings};
use cachebench_workload::simulated_policy::BELADY;

pub use cachebench_verdicts::findings::study::StudyRow;

const SCHEMA: &str = "cachebench.study/1";
const CSV_FILE: &str = "study.csv";
const OWN_CACHES: &str = "Each trace had its own cache, which began empty; the report has their miss ratios. To simulate a shared cache, \
                          join the traces in one file, sorted by time.";

/// A trace that could not be simulated.
#[derive(Debug, Serialize, JsonSchema)]
pub struct FailedTrace {
    /// Its path.
    pub trace: String,
    /// The reason.
    pub error: String,
}

/// The results of `cachebench simulate` for several traces.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Study {
    /// `cachebench.study/1`.
    schema: &'static str,
    /// The result in words.
    answer: String,
    /// By size, with the best policy first.
    policies: Vec<Standing>,
    /// One for each trace, size and policy.
    results: Vec<StudyRow>,
    /// The traces that are not in the results.
    pub failed: Vec<FailedTrace>,
    /// The warnings of the simulations.
    warnings: Vec<String>,
    /// The paths of the written files.
    pub files: Vec<String>,
}

/// Says for each size which policies save the most misses.
pub(crate) fn leaders(results: &[StudyRow]) -> String {
    let sentence = |of_size: &[Standing]| {
        let rivals = of_size.iter().filter(|standing| standing.is_ranked);
        let best = rivals.clone().next()?;
        let saved = percent(best.mean_reduction, 1);
        if saved == percent(0.0, 1) {
            return Some(format!(
                "With room for {}, no policy is ahead of FIFO.",
                best.size
            ));
        }
        let tied = rivals.filter(|standing| percent(standing.mean_reduction, 1) == saved);
        let names = tied.map(|standing| &standing.policy).collect::<Vec<_>>();
        Some(format!(
            "With room for {}, {} {} best, with {saved} fewer misses than FIFO{}.",
            best.size,
            format::list(&names, 4),
            if names.len() > 1 { "are" } else { "is" },
            if best.reductions.len() > 1 {
                " on average"
            } else {
                ""
            }
        ))
    };
    let refusals = |of_size: &[Standing]| {
        let refusing = of_size
            .iter()
            .filter(|one| !one.is_ranked && one.policy != BELADY);
        let refusing = Vec::from_iter(refusing.map(|one| one.policy.as_str()));
        (!refusing.is_empty()).then(|| not_ranked(&refusing, " at that size"))
    };
    let standings = standings(results);
    let sizes = standings.chunk_by(|a, b| a.size == b.size);
    let sentences = sizes.flat_map(|of_size| [sentence(of_size), refusals(of_size)]);
    Vec::from_iter(sentences.flatten()).join(" ")
}

/// A row for each trace and size, with the miss ratio of each policy.
pub(crate) fn miss_ratios(results: &[StudyRow]) -> TableOf<&[StudyRow]> {
    let rows = results.chunk_by(|a, b| a.trace == b.trace && a.size == b.size);
    let has_traces = results.iter().any(|row| row.trace != results[0].trace);
    let table = TableOf::new(rows.clone())
        .column_if(has_traces, Column::prose("trace"), |rivals| {
            rivals[0].trace.clone()
        })
        .column(Column::words("miss ratio with"), |rivals| {
            rivals[0].size.clone()
        });
    rows.take(1)
        .flatten()
        .enumerate()
        .fold(table, |table, (index, row)| {
            table.column(Column::figures(row.policy.clone()), |rivals| {
                format::percent(rivals[index].miss_ratio)
            })
        })
}

impl Study {
    /// The `results` are ordered by trace and size. Each has the same policies, among which is FIFO. `sample` is the simulated share of the keys.
    pub fn new(
        results: Vec<StudyRow>,
        failed: Vec<FailedTrace>,
        warnings: Vec<String>,
        sample: f64,
    ) -> Self {
        let mut answer = leaders(&results);
        if sample < 1.0 {
            answer = format!(
                "These are estimates from {} of the keys. {answer}",
                percent(sample, 6)
            );
        }
        if !failed.is_empty() {
            answer = format!(
                "{} could not be simulated, so only the others count. {answer}",
                counted(failed.len() as u64, "trace")
            );
        }
        Self {
            schema: SCHEMA,
            answer,
            policies: standings(&results),
            results,
            failed,
            warnings,
            files: Vec::new(),
        }
    }

    pub fn plot(&self) -> Plot {
        let others = self
            .policies
            .iter()
            .filter(|standing| standing.policy != REFERENCE);
        let rows = others.clone().map(|standing| miss_reductions::Row {
            size: &standing.size,
            policy: &standing.policy,
            series: others
                .clone()
                .position(|other| other.policy == standing.policy)
                .unwrap_or(0),
            mean: standing.mean_reduction,
            reductions: &standing.reductions,
            traces: &standing.traces,
        });
        miss_reductions::draw(&rows.collect::<Vec<_>>())
    }

    pub fn describe(&self, plots: &[Plot]) -> Document {
        let table = TableOf::new(&self.policies)
            .column(Column::words("capacity"), |standing| standing.size.clone())
            .column(Column::words("policy"), |standing| standing.policy.clone())
            .column("mean reduction", |standing| {
                percent(standing.mean_reduction, 1)
            })
            .column("worst", |standing| percent(standing.worst_reduction, 1))
            .column("traces won", |standing| match standing.policy.as_str() {
                BELADY => "optimum".to_owned(),
                _ if !standing.is_ranked => "refused writes".to_owned(),
                _ => format!("{} of {}", standing.traces_won, standing.reductions.len()),
            });
        let failures = self
            .failed
            .iter()
            .map(|failed| format!("{} is left out: {}", failed.trace, failed.error));
        Document {
            name: "Policy study – cachebench".to_owned(),
            title: detail("Policy study"),
            answer: prose(&self.answer),
            sections: vec![
                Section::notices(failures.chain(self.warnings.clone()).map(Notice::warning)),
                Section::plots(plots),
                Section::new("Policies").with(table).caption("A reduction is FIFO's misses minus the policy's, divided by the larger of the two. A tie counts as won."),
                Section::new("Traces").detail(miss_ratios(&self.results)).gists([OWN_CACHES]).folded_if(true),
            ],
            ..Document::default()
        }
    }

    pub fn write_csv(&self, folder: &Path) -> Result<PathBuf, ReportError> {
        Ok(write_file(&folder.join(CSV_FILE), |out| {
            writeln!(
                out,
                "trace,policy,size,capacity_keys,capacity_bytes,reads,misses,miss_ratio,byte_miss_ratio"
            )?;
            for row in &self.results {
                let [trace, policy, size] =
                    [&row.trace, &row.policy, &row.size].map(|text| field(text));
                let [keys, bytes] = [row.capacity_keys, row.capacity_bytes]
                    .map(|room| room.map(|room| room.to_string()).unwrap_or_default());
                let of_bytes = row
                    .byte_miss_ratio
                    .map(|ratio| format!("{ratio:.6}"))
                    .unwrap_or_default();
                writeln!(
                    out,
                    "{trace},{policy},{size},{keys},{bytes},{},{},{:.6},{of_bytes}",
                    row.reads, row.misses, row.miss_ratio
                )?;
            }
            Ok(())
        })?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_is_bounded_and_the_optimum_wins_nothing() {
        let row = |(trace, policy, misses): (&str, &str, u64)| StudyRow {
            trace: trace.to_owned(),
            policy: policy.to_owned(),
            size: "9 keys".to_owned(),
            misses,
            ..StudyRow::default()
        };
        let results = [
            ("a", "fifo", 100),
            ("a", "lru", 25),
            ("a", "belady", 0),
            ("b", "fifo", 10),
            ("b", "lru", 20),
            ("b", "belady", 5),
        ]
        .map(row);
        let lru = &standings(&results)[1];
        assert_eq!(
            (lru.mean_reduction, lru.worst_reduction, lru.traces_won),
            (0.125, -0.5, 1)
        );
        assert_eq!(
            leaders(&results),
            "With room for 9 keys, lru is best, with 12.5% fewer misses than FIFO on average."
        );
    }

    #[test]
    fn a_sample_is_named_first() {
        let study = Study::new(Vec::new(), Vec::new(), Vec::new(), 0.1);
        assert_eq!(
            study.answer.trim_end(),
            "These are estimates from 10% of the keys."
        );
    }
}
