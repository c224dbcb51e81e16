//! Finds the files that a workload names outside its own folder and the working directory, and keeps their text out of the results.

use cachebench_model::plan::Experiment;
use std::cell::RefCell;
use std::path::{Path, PathBuf};

use cachebench_model::plan::outside_files::{HOW_TO_SHOW, OutsideFile, Role, WHY_HIDDEN};
use cachebench_model::plan::{Plan, texts_mut};
use cachebench_support::input::BadInput;
use cachebench_traces::Traces;
use cachebench_traces::check_traces::look;
use cachebench_workload::Problems;

/// The value of `--allow` that shows them. A workload cannot give it to itself.
pub(crate) const PERMISSION: &str = "files";

pub(crate) struct OutsideFiles {
    trusted: Vec<PathBuf>,
    /// The name and the text of each such file that was read with the workload.
    read: RefCell<Vec<(String, String)>>,
}

impl OutsideFiles {
    pub(crate) fn new(workload: &Path, is_permitted: bool) -> Self {
        let everything = is_permitted.then_some(Path::new("/"));
        let folders = [Some(Path::new(".")), workload.parent(), everything];
        Self {
            trusted: folders
                .into_iter()
                .filter_map(|folder| folder?.canonicalize().ok())
                .collect(),
            read: RefCell::default(),
        }
    }

    /// Links are followed, because a pull request can add one.
    fn is_outside(&self, path: &Path) -> bool {
        path.canonicalize()
            .is_ok_and(|path| !self.trusted.iter().any(|folder| path.starts_with(folder)))
    }

    pub(crate) fn note(&self, name: &str, path: &Path, text: &str) {
        if self.is_outside(path) && !text.trim().is_empty() {
            self.read
                .borrow_mut()
                .push((name.to_owned(), text.to_owned()));
        }
    }

    pub(crate) fn hide_in(&self, mut problems: Problems) -> Problems {
        for (name, _) in self.read.borrow().iter() {
            problems.hide_file(name, &format!("this line is invalid, and is not shown because the file {WHY_HIDDEN}; {HOW_TO_SHOW}"));
        }
        problems
    }

    pub(crate) fn mark(&self, plan: &mut Plan) {
        let mut files = Vec::new();
        for (name, script) in self.read.borrow().iter() {
            if texts_mut(&mut plan.phases).any(|text| text.contains(script)) {
                files.push(OutsideFile {
                    path: name.into(),
                    role: Role::Script(script.clone()),
                });
            }
        }
        let values = plan
            .value_options
            .files
            .iter()
            .map(|file| (&file.path, Role::Values));
        let traces = plan
            .loads()
            .flat_map(|load| &load.recorded)
            .flat_map(|trace| &trace.files);
        for (path, role) in values.chain(traces.map(|path| (path, Role::Trace))) {
            if self.is_outside(path) {
                files.push(OutsideFile {
                    path: path.clone(),
                    role,
                });
            }
        }
        if let Some(path) = cachebench_workload::snapshot(plan).filter(|path| self.is_outside(path))
        {
            files.push(OutsideFile {
                path,
                role: Role::Values,
            });
        }
        let Some(first) = files.first() else { return };
        // The server can send back whatever it was sent.
        let mut has_counted = false;
        for load in plan.loads_mut() {
            for command in &mut load.options.commands {
                has_counted |= std::mem::take(&mut command.handling.counts_replies);
            }
        }
        if has_counted {
            let name = first.path.display();
            plan.warnings.push(format!("`count_replies` is ignored, because replies could quote {name}, which {WHY_HIDDEN}; {HOW_TO_SHOW}"));
        }
        for file in files
            .iter()
            .filter(|file| matches!(file.role, Role::Script(_)))
        {
            let name = file.path.display();
            plan.warnings.push(format!("{name} {WHY_HIDDEN}, so the results have only its hash; to store its text, {HOW_TO_SHOW}"));
        }
        plan.outside_files = files;
    }
}

/// Refuses an outside file that is no trace, before other readers quote it in their errors.
pub(crate) fn check_traces(experiment: &Experiment, traces: &Traces) -> Result<(), BadInput> {
    if !experiment.first().outside_files.is_empty() {
        look(experiment, traces).map_err(BadInput)?;
    }
    Ok(())
}
