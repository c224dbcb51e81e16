//! Creates reports from recordings. Only [`write`] accesses files.
//!
//! [`figures`] computes all numbers once, and `--output-format json` prints them. Each section of a report is described once, and
//! `document` renders it for the terminal ([`text`]), as a page ([`html`]) and as Markdown. [`comparison`] compares several
//! recordings, [`trend`] shows one metric over many, [`gate`] shows the result of a gate, and [`plan`] the answer of
//! `cachebench plan`. Since a report depends only on recordings, it can be created again at any time.

mod answer_table;
mod application;
mod bench;
mod bottleneck;
mod cells;
mod clients;
mod cluster_balance;
mod cluster_events;
pub mod comparison;
pub mod contents;
#[cfg(test)]
mod damaged_recordings;
mod difference;
pub mod document;
mod environment;
mod expectations;
pub mod export;
pub mod fates;
pub mod figures;
pub mod gate;
pub mod headline;
mod highest_rate;
mod history;
mod key_frequency;
pub mod key_patterns;
mod layout;
mod load;
mod lost_writes;
mod memory_account;
pub mod metric_values;
mod needed_sizes;
mod node_latency;
#[cfg(test)]
mod one_value_tests;
pub mod outlook;
mod parts;
mod phase_rows;
pub mod plan;
pub mod plot_files;
pub mod policy_names;
mod pubsub;
mod reactions;
pub mod replayed_log;
mod replies;
mod sampled_lru;
pub mod simulation;
mod slabs;
mod stalls;
mod steady_spaces;
pub mod study;
mod summary;
mod survival;
mod survival_strip;
#[cfg(test)]
mod tests;
pub mod text;
mod totals;
pub mod trace_profile;
pub mod trend;
pub mod tuning;
mod verified_values;
mod warnings;
mod whose_bytes;

pub use stalls::stalls_text;

use std::path::{Path, PathBuf};

use self::document::{Document, Notice, Section, Text, Tone, detail};
use self::plot_files::Pngs;
use cachebench_files::own_files::finish_report;
use cachebench_files::tables::write_tables;
use cachebench_files::write::WriteError;
use cachebench_model::recording::provenance::Provenance;
use cachebench_model::recording::records::{FigureKind, Outcome, Recording};
use cachebench_plot::{Plot, PlotError};
use cachebench_traces::usage::table::KeyTable;
use cachebench_verdicts::findings::topic::Topic;

pub use figures::Figures;

/// Describes the report of a run. Pages fold the sections that are not about its answer.
pub fn describe(recording: &Recording, figures: &Figures, plots: Option<&[Plot]>) -> Document {
    let headline = headline::of(recording);
    let report = Document {
        name: format!("{} – cachebench", figures.workload),
        title: title(
            &figures.question,
            &bench::title(recording, figures).unwrap_or_else(|| figures.workload.clone()),
        ),
        verdict: None,
        subject: detail(format!("{} on {}", figures.workload, figures.server)),
        answer: document::prose(&headline.sentences.join(" ")),
        risk: headline
            .risk
            .as_ref()
            .map(|risk| Notice::caution("risk", risk)),
        caveat: caveat(&figures.outcome),
        sections: sections(recording, figures, &headline, plots),
        version: Some(recording.cachebench.clone()),
    };
    if recording.is_plain_bench() {
        return bench::added_to(report, recording, figures);
    }
    report
}

fn sections(
    recording: &Recording,
    figures: &Figures,
    headline: &headline::Headline,
    plots: Option<&[Plot]>,
) -> Vec<Section> {
    let variants = &figures.variants;
    let is_about = |topics: &[Topic]| topics.contains(&headline.topic);
    let is_page = plots.is_some();
    let plots = layout::Plots::of(plots.unwrap_or_default(), headline);
    let is_summed_up = clients::compares_libraries(recording);
    let summed_up = |section: Section| section.detail_if(is_summed_up).folded_if(is_summed_up);
    let is_outage = is_about(&[Topic::Outage]) && !is_summed_up;
    let is_load = is_about(&[Topic::Speed, Topic::HitRatio, Topic::Errors, Topic::Memory]);
    let mut cited = headline.series.iter().filter_map(|series| series.metric);
    let has_speed = cited.any(|metric| metric.definition().kind == FigureKind::Speed)
        || recording.first_plan().expects_speed();
    let [deciding_bytes, other_bytes] = whose_bytes::sections(recording, headline);
    vec![
        layout::tiles(recording, headline),
        plots.deciding,
        answer_table::section(recording, headline),
        stalls::section(recording, headline::has_stalls(&headline.findings)),
        steady_spaces::section(recording, headline),
        deciding_bytes,
        policy_names::section(recording),
        warnings::section(
            recording,
            !has_speed || is_about(&[Topic::Survival, Topic::HitRatio, Topic::Memory]),
            headline,
        ),
        expectations::section(recording, figures),
        highest_rate::section(recording),
        application::section(variants),
        clients::section(recording),
        survival::section(recording, variants).folded_if(!is_about(&[Topic::Survival])),
        fates::section(recording).folded_if(!is_about(&[Topic::Survival, Topic::HitRatio])),
        fates::section_of_misses(recording).folded_if(!is_about(&[Topic::HitRatio])),
        load::section(recording, variants, &headline.phases).folded_if(!is_load),
        node_latency::section(recording),
        replies::section(recording),
        totals::transactions(recording),
        totals::connections(recording),
        totals::bytes(recording, headline),
        replayed_log::section(recording),
        summed_up(pubsub::section(variants)),
        verified_values::section(variants).folded_if(!is_about(&[Topic::Errors])),
        lost_writes::section(variants)
            .detail_if(is_summed_up)
            .folded_if(!is_outage),
        lost_writes::counters_section(variants)
            .detail_if(is_summed_up)
            .folded_if(!is_outage),
        summed_up(cluster_events::section(recording)),
        cluster_events::outages_section(recording),
        cluster_events::requests_section(
            recording,
            is_summed_up || headline::has_outage(&headline.findings),
        ),
        cluster_balance::section(recording).folded_if(!is_about(&[Topic::Balance, Topic::Resize])),
        key_frequency::section(variants).folded_if(true),
        plots.supporting,
        plots.others,
        other_bytes,
        environment::section(recording, is_page),
    ]
}

fn title(question: &str, workload: &str) -> Text {
    if question.is_empty() {
        workload
    } else {
        question
    }
    .into()
}

/// Such as ` at 1a2b3c4 (main)`. Empty if the commit is unknown.
fn at_commit(provenance: Option<&Provenance>) -> String {
    provenance
        .and_then(Provenance::revision)
        .map_or_else(String::new, |revision| format!(" at {revision}"))
}

fn caveat(outcome: &Outcome) -> Option<Notice> {
    match outcome {
        Outcome::Complete => None,
        Outcome::Interrupted => Some(Notice::caution(
            "interrupted",
            "the results so far are below",
        )),
        Outcome::Failed(why) => Some(Notice {
            tone: Tone::Bad,
            label: "failed",
            short: None,
            text: document::prose(why) + detail(". The results so far are below."),
        }),
    }
}

/// Returns the JSON Schema (draft 7) of a result that a subcommand prints as JSON.
#[must_use]
pub fn schema_of<T: schemars::JsonSchema>() -> schemars::Schema {
    schemars::generate::SchemaSettings::draft07()
        .for_serialize()
        .into_generator()
        .into_root_schema_for::<T>()
}

/// The file name of the HTML page in the folder of a report.
pub const PAGE_FILE: &str = "report.html";

/// Why a report could not be created.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    /// A file could not be written.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// A plot could not be drawn.
    #[error(transparent)]
    Plot(#[from] PlotError),
}

/// Writes the CSV files, `plots/NAME.svg`, `report.html` and `answer.png` into `folder`. Returns the names of the files.
///
/// # Errors
/// When a file cannot be written. Files written before that are kept.
pub fn write(recording: &Recording, folder: &Path) -> Result<Vec<PathBuf>, ReportError> {
    write_with_progress(recording, &[], folder, Pngs::Answer, &mut |_| {})
}

/// Like [`write`](fn@write). The page also shows `tables`. `progress` gets the share of the work that is done, if there is much of it.
pub fn write_with_progress(
    recording: &Recording,
    tables: &[KeyTable],
    folder: &Path,
    pngs: Pngs,
    progress: &mut dyn FnMut(f64),
) -> Result<Vec<PathBuf>, ReportError> {
    let mut files = write_tables(recording, folder, progress)?;
    let plots = layout::plots(recording, &headline::of(recording));
    for plot in &plots {
        files.extend(plot_files::write(&plot.svg, plot.name, folder, pngs)?);
    }
    let report = describe(recording, &Figures::new(recording), Some(&plots));
    let report = key_patterns::added_to(report, tables);
    let page = plot_files::write_page(&report, &folder.join(PAGE_FILE))?;
    files.extend(plot_files::write_answer(&report, folder)?);
    files.push(page.clone());
    finish_report(&page, &files, &layout::is_plot_name)?;
    Ok(files)
}
