//! `cachebench report`: recreates the report and the plots of a recording, or describes a cache or its traffic.

pub(super) mod key_patterns;
pub(super) mod output;
pub(super) mod stale_files;

use std::path::{Path, PathBuf};

use super::exit_code::Exit;
use super::options::shared::Out;
use super::plan::sources;
use super::publish::{Output, Written, publish};
use super::run::{runs, test_runs};
use super::simulate::study::{Caches, Simulated};
use super::source::file_kind::{self, Input};
use super::source::trace_args::{ReadingArgs, TraceArgs};
use super::source::workload_source;
use super::terminal::long_step::LongStep;
use cachebench_planning::contents;
use cachebench_planning::files::Files;
use cachebench_report as report;
use cachebench_report::contents::ContentsReport;
use cachebench_report::document::Document;
use cachebench_report::gate::many::RESULTS_FILE;
use cachebench_report::trace_profile::TraceReport;
use cachebench_stored::read;
use cachebench_support::input::BadInput;
use key_patterns::NameArgs;
use output::{OutputArgs, publish_recording, write_report};

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// What to report on. A capture, dump.rdb or INFO output shows what fills the cache. A trace or MONITOR log shows traffic by
    /// key pattern, and a trace without commands its popularity and reuse distances. A recording.json or its folder rebuilds the report of that run
    #[arg(value_name = "SOURCE")]
    recording: PathBuf,
    /// More samples, dumps, INFO outputs and logs of the same cache
    #[arg(value_name = "MORE")]
    more: Vec<PathBuf>,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    names: NameArgs,
    #[command(flatten)]
    reading: ReadingArgs,
}

/// Creates the report again. The recording is read first: if it is invalid, nothing is written.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let source = &arguments.recording;
    if let Some(file) = results_of_tests(source)
        && arguments.more.is_empty()
    {
        let results = test_runs::read(&file).map_err(BadInput)?;
        let folder = arguments.out.clone().unwrap_or_else(|| folder_of(source));
        arguments.output.publish_tests(&results, &folder, None)?;
        return Ok(Exit::Done);
    }
    let input = Input::recognize(source, &arguments.more, &arguments.reading);
    if input == Input::Trace {
        file_kind::check(source)?;
        return report_of_trace(arguments);
    }
    arguments.reading.refuse_for(source)?;
    if matches!(input, Input::Capture | Input::Log)
        || !arguments.more.is_empty()
        || workload_source::is_server(&source.to_string_lossy()) && !source.exists()
    {
        return report_of_cache(arguments);
    }
    file_kind::check(source)?;
    let recording = LongStep::run("reading the results", false, || read::read(source));
    let mut recording = recording.map_err(|error| BadInput(error.to_string()))?;
    recording.sum_up_warnings();
    let folder = arguments
        .out
        .clone()
        .unwrap_or_else(|| folder_of(&arguments.recording));
    let tables = key_patterns::stored(&recording, &folder_of(source), arguments.names);
    let pngs = arguments.output.png.wanted();
    let written =
        Written::at(&folder).and(|| write_report(&recording, &tables, &folder, pngs, false));
    publish_recording(
        arguments.output.format,
        &recording,
        tables,
        written,
        Exit::Done,
    )
}

/// The file with the common result of several workloads, if `source` is that or its folder.
fn results_of_tests(source: &Path) -> Option<PathBuf> {
    if source.ends_with(RESULTS_FILE) {
        // A recording can have this name too.
        return test_runs::read(source).is_ok().then(|| source.to_owned());
    }
    test_runs::are_in(source).then(|| source.join(RESULTS_FILE))
}

fn report_of_trace(arguments: &Arguments) -> anyhow::Result<Exit> {
    let file = &arguments.recording;
    let reading = TraceArgs::from(&arguments.reading);
    let plan = reading.plan(file)?;
    let step = LongStep::begin("reading the trace", false);
    let profile = cachebench_simulator::profile::of(plan.first(), reading.traces())
        .map_err(BadInput::from)?;
    let simulated = match profile.reads {
        0 => Simulated::default(),
        _ => Caches::new(Vec::new(), Vec::new(), 1.0)?.simulate(
            file,
            plan,
            reading.traces(),
            None,
        )?,
    };
    drop(step);
    let plots = cachebench_plot::trace_profile::draw(&profile);
    let figures = TraceReport::new(profile, simulated.rows, simulated.warnings);
    publish_page(
        arguments,
        &figures,
        &figures.describe(&key_patterns::name(file), &plots),
        &plots,
    )
}

fn report_of_cache(arguments: &Arguments) -> anyhow::Result<Exit> {
    let mut files = Files::for_contents();
    let step = LongStep::begin("reading the keys", false);
    match arguments.more.is_empty() && key_patterns::is_log(&arguments.recording) {
        true => files.logs.push(arguments.recording.clone()),
        false => sources::add_all(&mut files, &arguments.recording, &arguments.more)?,
    }
    drop(step);
    if let Some(other) = files.logs.iter().find(|file| !key_patterns::is_log(file)) {
        file_kind::check(other)?;
        let message = format!(
            "{} is no sample, dump, output of INFO or log of commands; leave it out",
            other.display()
        );
        return Err(BadInput(message).into());
    }
    let (mut contents, sizes) = contents::read(&mut files)?;
    let mut table = (!files.logs.is_empty())
        .then(|| key_patterns::table(&files.logs, sizes.as_ref()))
        .transpose()?;
    arguments
        .names
        .apply_to_keys(&mut contents.largest_keys, table.as_ref());
    table
        .iter_mut()
        .for_each(|table| arguments.names.apply(table));
    let sources = std::iter::once(&arguments.recording).chain(&arguments.more);
    let sources = sources.filter(|path| !files.stale_logs.contains(path));
    let sources = Vec::from_iter(sources.map(|path| path.display().to_string()));
    match table {
        Some(table) if files.logs.len() == sources.len() => publish_page(
            arguments,
            &table,
            &report::key_patterns::describe(&table),
            &[],
        ),
        table => {
            let figures = ContentsReport::new(sources, contents, table);
            publish_page(arguments, &figures, &figures.describe(), &figures.plots())
        }
    }
}

/// Writes the page of `report`, and prints it or its `figures`.
fn publish_page(
    arguments: &Arguments,
    figures: &impl serde::Serialize,
    report: &Document,
    plots: &[cachebench_plot::Plot],
) -> anyhow::Result<Exit> {
    if plots.is_empty() {
        arguments.output.png.ignore("this report has no plots");
    }
    let folder = runs::folder(
        arguments.out.as_deref(),
        &key_patterns::name(&arguments.recording),
    );
    let files = report::key_patterns::write(report, plots, &folder, arguments.output.png.wanted());
    publish(
        arguments.output.format,
        Output::done(figures, report, Written::at(&folder).and(|| files)),
    )
}

fn folder_of(recording: &Path) -> PathBuf {
    if recording.is_dir() {
        recording.to_owned()
    } else {
        recording.parent().map(Path::to_owned).unwrap_or_default()
    }
}
