//! The one route from a command line to a plan. A [`Source`] gives the text of a workload, the options are edits of its tree, and
//! [`Source::resolve`] has the result checked.

pub(super) mod file_kind;
mod included;
pub(super) mod outside_files;
pub(super) mod test_files;
pub(super) mod trace_args;
pub(super) mod workload_args;
pub(super) mod workload_source;

use cachebench_model::plan::Plan;
use std::cell::RefCell;
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::one_line::memtier::redis_test::{self, Translated};
use super::options::Options;
use super::{exit_code::Exit, terminal};
use cachebench_model::limits;
use cachebench_planning::zipf_keys::{self, Today};
use cachebench_runner::memory_caps::{self, Work};
use cachebench_support::input::{BadInput, read_text};
use cachebench_targets as targets;
use cachebench_workload::examples::BuiltIn;
use cachebench_workload::printed::Logins;
use cachebench_workload::redis_test::RedisTest;
use cachebench_workload::{self as workload, Changes, Resolved, Setting};
use outside_files::OutsideFiles;
use trace_args::TraceSource;
use workload_source::WorkloadSource;

/// The text of a workload, which is read or written once.
pub(super) struct Source {
    /// What error messages call it.
    name: String,
    text: String,
    kind: Kind,
}

enum Kind {
    File {
        path: PathBuf,
        outside: OutsideFiles,
        /// Present if the file is a test of Redis's benchmark suite.
        test: Option<Translated>,
    },
    /// An example, and the built-in files that it has turned out to need.
    Example(&'static BuiltIn, RefCell<Vec<&'static BuiltIn>>),
    Trace(TraceSource),
    /// It was written for options. Errors name these instead of the keys that they have given.
    Written(Vec<(&'static str, &'static str)>),
}

impl Source {
    /// Reads the workload in `file`, or the example with this name.
    pub(super) fn file(
        file: &Path,
        shows_outside_files: bool,
        topology: Option<&str>,
    ) -> anyhow::Result<Self> {
        let path = match WorkloadSource::find(file)? {
            WorkloadSource::File(path) => path,
            WorkloadSource::Example(example) => return Ok(Self::example(example)),
        };
        let (mut name, mut text) = (path.display().to_string(), read(&path).map_err(BadInput)?);
        let outside = OutsideFiles::new(&path, shows_outside_files);
        // The workload itself can be a link to any file.
        if !path.starts_with("/dev") {
            outside.note(&name, &path, &text);
        }
        let mut test = None;
        if let Some(read) = RedisTest::read(&text) {
            let stem = path.file_stem().unwrap_or_default().to_string_lossy();
            let read = read.map_err(|why| BadInput(format!("{name}: {why}")))?;
            let translated = redis_test::translate(&stem, &read, topology).context(name.clone())?;
            name += " (as a workload)";
            text.clone_from(&test.insert(translated).text);
        } else if topology.is_some() {
            terminal::ignored(
                "--topology",
                "it applies only to tests of Redis's benchmark suite",
            );
        }
        let kind = Kind::File {
            path,
            outside,
            test,
        };
        Ok(Self { name, text, kind })
    }

    pub(super) fn example(example: &'static BuiltIn) -> Self {
        let name = example.path.rsplit('/').next().unwrap_or_default();
        Self::new(
            name,
            example.text.to_owned(),
            Kind::Example(example, RefCell::default()),
        )
    }

    /// The workload `text` that was written for the `options` of a command line, each of which is given by the key that it sets.
    pub(super) fn written(text: String, options: Vec<(&'static str, &'static str)>) -> Self {
        Self::new("--print-workload", text, Kind::Written(options))
    }

    /// The workload of `--keys`, which [`Self::describe`] completes.
    pub(super) fn of_keys() -> Self {
        Self::written(zipf_keys::WORKLOAD.to_owned(), Vec::new())
    }

    /// See [`zipf_keys::describe`].
    pub(super) fn describe(
        &self,
        changes: &mut Changes,
        today: Today<'_>,
    ) -> anyhow::Result<(Resolved, Vec<String>)> {
        zipf_keys::describe(changes, today, &|changes| self.resolve(changes))
    }

    fn new(name: &str, text: String, kind: Kind) -> Self {
        let name = name.to_owned();
        Self { name, text, kind }
    }

    /// The built-in files that an example has needed so far.
    pub(super) fn built_in_files(&self) -> Vec<&'static BuiltIn> {
        match &self.kind {
            Kind::Example(_, used) => used.borrow().clone(),
            _ => Vec::new(),
        }
    }

    /// Applies the `changes`, and checks the result, also against the memory that this process may use.
    ///
    /// # Errors
    ///
    /// [`Problems`](workload::Problems) when the workload is invalid, and [`BadInput`] when its values cannot fit.
    pub(super) fn resolve(&self, changes: &Changes) -> anyhow::Result<Resolved> {
        if let Kind::Trace(trace) = &self.kind {
            trace.refuse_unused(changes)?;
        }
        let resolved = workload::resolve(
            &self.name,
            &self.text,
            changes,
            &|name| self.read_named(name),
            &targets::directive_support,
        );
        let mut resolved = resolved.map_err(|problems| match &self.kind {
            Kind::File { outside, .. } => outside.hide_in(problems),
            Kind::Written(options) => problems.in_options(options),
            Kind::Example(..) | Kind::Trace(_) => problems,
        })?;
        let has_default_policy = resolved.has_default(Setting::Policy);
        let experiment = &mut resolved.experiment;
        match &self.kind {
            Kind::File {
                path,
                outside,
                test,
            } => {
                experiment.plans_mut().for_each(|plan| outside.mark(plan));
                let completed = test
                    .as_ref()
                    .map(|test| test.complete(experiment))
                    .transpose();
                completed.with_context(|| path.display().to_string())?;
            }
            Kind::Example(..) => {
                let traces = experiment.plans_mut().flat_map(Plan::traces_mut);
                for path in traces.flat_map(|trace| &mut trace.files) {
                    *path = self.built_in(path).map_or(path.clone(), BuiltIn::location);
                }
            }
            Kind::Trace(trace) => experiment
                .plans_mut()
                .for_each(|plan| trace.replayed_by(plan)),
            Kind::Written(..) => {}
        }
        for variant in &mut experiment.variants {
            included::read_into(variant, changes.is_simulated, has_default_policy)?;
        }
        trace_args::decide_on_miss(experiment);
        let work = if changes.is_simulated {
            Work::Simulation
        } else {
            Work::Run
        };
        memory_caps::check_values(experiment, work).map_err(BadInput)?;
        Ok(resolved)
    }

    /// Reads a file that the workload names. The path starts at the folder of a workload file, and otherwise at the current one.
    fn read_named(&self, name: &str) -> Result<String, String> {
        if let Some(file) = self.built_in(Path::new(name)) {
            return Ok(file.text.to_owned());
        }
        let Kind::File { path, outside, .. } = &self.kind else {
            return read(Path::new(name));
        };
        let path = path.with_file_name("").join(name);
        read(&path).inspect(|text| outside.note(name, &path, text))
    }

    fn built_in(&self, name: &Path) -> Option<&'static BuiltIn> {
        let Kind::Example(example, used) = &self.kind else {
            return None;
        };
        let file = example.beside(name)?;
        if !used.borrow().contains(&file) {
            used.borrow_mut().push(file);
        }
        Some(file)
    }
}

/// What `options` change in a workload.
pub(super) fn changes(options: &Options, is_simulated: bool) -> Changes {
    Changes {
        edits: options.edits(),
        is_simulated,
        ..Changes::default()
    }
}

/// Prints the workload of `resolved` after `comments`. The first one is the command that runs it, if that needs more than the file.
pub(super) fn print(
    resolved: &Resolved,
    comments: &[String],
    mut logins: Logins,
) -> anyhow::Result<Exit> {
    if !resolved.is_printable {
        let why = "--print-workload: no file can fix a part of a setting that it compares; leave out the --set or the option that does so";
        return Err(BadInput(why.to_owned()).into());
    }
    terminal::warnings(&resolved.warnings);
    let text = resolved.text(&mut logins);
    // The notes go to stderr too, because stdout is often redirected.
    terminal::warnings(logins.notes());
    let notes = logins.notes().iter().map(|note| format!("Note: {note}."));
    let comments = Vec::from_iter(comments.iter().cloned().chain(notes)).join("\n");
    let comments: String = comments
        .trim()
        .lines()
        .map(|line| format!("# {line}\n"))
        .collect();
    terminal::unmasked_result(&format!("{comments}{text}"))?;
    Ok(Exit::Done)
}

/// Reads a file up to the size limit for workloads.
fn read(file: &Path) -> Result<String, String> {
    read_text(
        file,
        limits::FILE_BYTES,
        "a workload, or a CSV file that it names",
    )
    .map_err(|error| error.to_string())
}
