//! Finds the baseline of each test in the stored results of several workloads. Only a test that did not exist then may lack one.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::command_line::run::test_runs;
use crate::command_line::source::test_files::{Chosen, TestFile};
use cachebench_files::write::RECORDING_FILE;
use cachebench_model::stats::format;
use cachebench_report::gate::many::{Ending, RESULTS_FILE, Shard, TestResult, TestResults};
use cachebench_support::input::BadInput;

/// A message names so many tests.
const NAMES_MAX: usize = 5;

/// The stored results of several workloads.
pub(super) struct FolderBaseline {
    folder: PathBuf,
    /// `None` if the folder was filled by a run for each workload.
    list: Option<TestResults>,
}

/// The baselines of the chosen tests.
#[derive(Debug)]
pub(super) struct Baselines {
    /// The folder of each test that is not new, by its name.
    pub(super) folders: BTreeMap<String, PathBuf>,
    /// The tests whose latest run did not finish, so that their results are from an earlier one.
    pub(super) outdated: BTreeSet<String>,
    /// The tests that the baseline has, but that no longer exist.
    pub(super) removed: Vec<TestResult>,
}

impl FolderBaseline {
    pub(super) fn open(folder: PathBuf) -> Result<Self, BadInput> {
        let file = folder.join(RESULTS_FILE);
        let list = file.exists().then(|| test_runs::read(&file)).transpose();
        let list = list.map_err(|why| {
            BadInput(format!(
                "the baseline {} cannot be used: {why}; record it again",
                folder.display()
            ))
        })?;
        Ok(Self { folder, list })
    }

    /// See [`TestResults::dealt_tests`].
    pub(super) fn dealt_tests(&self, shard: Option<Shard>) -> &[String] {
        self.list
            .as_ref()
            .map_or(&[], |list| list.dealt_tests(shard))
    }

    /// Refuses the baseline if it lacks the results of a chosen test that is not new. `is_whole` says whether the user has named
    /// folders, and not single files.
    pub(super) fn of(&self, chosen: &Chosen, is_whole: bool) -> Result<Baselines, BadInput> {
        let known = self
            .list
            .as_ref()
            .map(TestResults::known_tests)
            .unwrap_or_default();
        let listed = || self.list.iter().flat_map(|list| &list.tests);
        let stored_name = |file| stored_name(file, &known, &chosen.existing);
        let (mut folders, mut outdated, mut lacking) =
            (BTreeMap::new(), BTreeSet::new(), Vec::new());
        for file in &chosen.files {
            let name = stored_name(file);
            let folder = self.folder.join(name);
            let ending = listed()
                .find(|test| test.name == name)
                .map(|test| test.ending);
            if folder.join(RECORDING_FILE).exists() {
                super::complete_baseline(&folder)?;
                folders.insert(file.name.clone(), folder);
                if matches!(ending, Some(Ending::Error | Ending::NotRun)) {
                    outdated.insert(file.name.clone());
                }
            } else if known.contains(name) && ending != Some(Ending::Skipped) {
                lacking.push(format!("`{name}`"));
            }
        }
        // The baseline of another folder would make every test look new.
        let is_known = |file| {
            let name = stored_name(file);
            known.contains(name) || self.folder.join(name).join(RECORDING_FILE).exists()
        };
        if (is_whole || self.list.is_none()) && !chosen.existing.iter().any(is_known) {
            lacking.push("any of the tests".to_owned());
        }
        if !lacking.is_empty() {
            return Err(self.refusal(&lacking));
        }
        let existing: BTreeSet<&str> = chosen.existing.iter().map(stored_name).collect();
        let is_removed = |test: &&TestResult| {
            is_whole && test.ending != Ending::Skipped && !existing.contains(test.name.as_str())
        };
        let why = "The baseline has this test, but it is not among the workloads. If it was removed or renamed on purpose, record the baseline again.";
        Ok(Baselines {
            folders,
            outdated,
            removed: listed()
                .filter(is_removed)
                .map(|test| TestResult::new(&test.name, Ending::Error, why))
                .collect(),
        })
    }

    fn refusal(&self, lacking: &[String]) -> BadInput {
        let folder = self.folder.display();
        let advice = match self.list.as_ref().and_then(|list| list.shard) {
            Some(Shard { number, count }) => format!(
                "it has only shard {number}/{count}, so give the gate the --shard and any --filter of its run, or join all shards with `cachebench merge`"
            ),
            None => format!(
                "record it again with `cachebench run FOLDER --out {folder}`, or choose other tests with --filter"
            ),
        };
        BadInput(format!(
            "the baseline {folder} has no results for {}; {advice}",
            format::list(lacking, NAMES_MAX)
        ))
    }
}

/// The name of `file` among the `known` tests of a baseline. A name is a path within the given folder, so it differs if the baseline was
/// recorded from a folder above or below that one.
fn stored_name<'a>(
    file: &'a TestFile,
    known: &BTreeSet<&'a str>,
    existing: &[TestFile],
) -> &'a str {
    let stem = file.name.rsplit('/').next().unwrap_or_default();
    let path = std::path::absolute(&file.path)
        .unwrap_or_default()
        .with_file_name(stem);
    let is_free = |name: &str| name == file.name || existing.iter().all(|other| other.name != name);
    let fitting = known
        .iter()
        .copied()
        .filter(|name| path.ends_with(Path::new(name)) && is_free(name));
    fitting.max_by_key(|name| name.len()).unwrap_or(&file.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_files::write::write_recording;
    use cachebench_model::recording::fixture;

    fn files(names: &[&str]) -> Vec<TestFile> {
        let file = |name: &&str| TestFile {
            name: (*name).to_owned(),
            path: format!("tests/{name}.yaml").into(),
        };
        names.iter().map(file).collect()
    }

    /// The baselines of the tests with these `names`, in a folder that has recordings of `passed` and `rerun`.
    fn baselines(names: &[&str]) -> Result<Baselines, BadInput> {
        let folder = tempfile::tempdir().unwrap();
        let mut list = TestResults::new(Path::new("tests"), None, false);
        list.existing_tests = vec!["filtered".to_owned()];
        for (name, ending) in [
            ("passed", Ending::Passed),
            ("rerun", Ending::NotRun),
            ("lost", Ending::Passed),
            ("invalid", Ending::Error),
            ("skipped", Ending::Skipped),
        ] {
            list.tests.push(TestResult::new(name, ending, ""));
        }
        list.write_json(folder.path()).unwrap();
        for name in ["passed", "rerun"] {
            write_recording(&fixture::zipf_read(), &folder.path().join(name)).unwrap();
        }
        let chosen = Chosen {
            files: files(names),
            of_all_shards: Vec::new(),
            existing: files(names),
        };
        FolderBaseline::open(folder.path().to_owned())?.of(&chosen, true)
    }

    #[test]
    fn only_a_test_that_never_had_results_may_lack_them() {
        let found = baselines(&["passed", "rerun", "skipped", "new"]).unwrap();
        assert_eq!(
            found.folders.keys().collect::<Vec<_>>(),
            ["passed", "rerun"]
        );
        assert_eq!(found.outdated, ["rerun".to_owned()].into());
        let removed: Vec<&str> = found
            .removed
            .iter()
            .map(|test| test.name.as_str())
            .collect();
        assert_eq!(removed, ["lost", "invalid"]);
        assert!(
            found
                .removed
                .iter()
                .all(|test| test.ending == Ending::Error)
        );
        assert!(
            baselines(&["new"])
                .unwrap_err()
                .0
                .contains("no results for any of the tests")
        );
        for name in ["lost", "invalid", "filtered"] {
            let message = baselines(&["passed", name]).unwrap_err().0;
            assert!(
                message.contains(&format!("has no results for `{name}`; record it again")),
                "{message}"
            );
        }
    }

    #[test]
    fn a_test_is_found_under_its_name_in_a_folder_above_or_below() {
        let named = |name: &str, known: &[&'static str], others: &[&str]| {
            let file = TestFile {
                name: name.to_owned(),
                path: "tests/eu/pages.yaml".into(),
            };
            stored_name(&file, &known.iter().copied().collect(), &files(others)).to_owned()
        };
        assert_eq!(
            named("pages", &["pages", "eu/pages", "us/pages"], &[]),
            "eu/pages"
        );
        assert_eq!(named("eu/pages", &["pages"], &[]), "pages");
        assert_eq!(named("eu/pages", &["pages"], &["pages"]), "eu/pages");
    }
}
