//! `cachebench fit`: writes today's traffic as a workload.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use anyhow::Context as _;
use schemars::JsonSchema;
use serde::Serialize;

use super::exit_code::Exit;
use super::options::output_format::Format;
use super::options::shared::Out;
use super::plan::sources::SourceArgs;
use super::terminal;
use super::terminal::long_step::LongStep;
use cachebench_planning::workload_writer::{Traffic, names};
use cachebench_sizing::details::KeySpaceName;
use cachebench_support::input::BadInput;
use cachebench_support::shell;
use cachebench_workload::{self as workload, Changes, describe};

/// The name and version of the JSON format that `cachebench fit` prints.
const SCHEMA: &str = "cachebench.fit/1";

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    sources: SourceArgs,
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    format: Format,
}

/// The JSON output of `cachebench fit`.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Written {
    /// The name and version of this format: `cachebench.fit/1`.
    schema: &'static str,
    /// The path of the workload.
    file: String,
    /// Its key spaces with the patterns for which they stand.
    key_spaces: Vec<KeySpaceName>,
    /// What the user should know about the sources, as sentences.
    notes: Vec<String>,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let path = arguments
        .out
        .as_deref()
        .unwrap_or(Path::new("traffic.yaml"));
    let file = path.display().to_string();
    if fs::symlink_metadata(path).is_ok() {
        let message =
            format!("{file} exists already, so nothing was written; name another file with --out");
        return Err(BadInput(message).into());
    }
    let step = LongStep::begin("analysing the traffic", false);
    let predictor = arguments
        .sources
        .read()?
        .fit(1.0, |_, predictor| predictor)?;
    if let Some(disagreement) = predictor.disagreement() {
        return Err(BadInput(disagreement.to_string()).into());
    }
    terminal::warnings(&predictor.notes.caveats);
    if !predictor.has_formulas() {
        terminal::warning(
            "key spaces cannot describe this traffic, so the new workload has other hit ratios; keep using the source",
        );
    }
    let model = predictor.model();
    let key_spaces = names::of(&model, arguments.sources.pattern_names);
    let text = Traffic::today(&predictor, &model, &key_spaces)
        .workload()
        .map_err(|error| BadInput(error.to_string()))?;
    drop(step);
    let notes = [predictor.notes.sources.as_slice(), &predictor.notes.peaks].concat();
    let created = create(path, &text);
    if created.is_err() && !arguments.format.is_json() {
        terminal::result(text.trim_end())?;
        terminal::warnings(&notes);
    }
    created.with_context(|| format!("cannot write {file}; name another file with --out"))?;
    if arguments.format.is_json() {
        arguments.format.print(&Written {
            schema: SCHEMA,
            file,
            key_spaces,
            notes,
        })?;
        return Ok(Exit::Done);
    }
    let description = describe(&workload::load(&file, &text, &Changes::default())?);
    terminal::result(&format!(
        "{description}\n\n{}.\nWritten to {file}. To run it: cachebench run {}",
        KeySpaceName::list(&key_spaces),
        shell::path(path)
    ))?;
    terminal::warnings(&notes);
    Ok(Exit::Done)
}

/// Writes a new file completely, or not at all.
pub(super) fn create(path: &Path, text: &str) -> std::io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    File::create_new(path)?
        .write_all(text.as_bytes())
        .inspect_err(|_| {
            // The first error is the one that the user must know.
            let _ = fs::remove_file(path);
        })
}
