//! Finds the workloads that several files or a folder stand for, and chooses among them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::workload_source::{WorkloadSource, has_ending};
use crate::command_line::one_line::memtier::redis_test::short_name;
use cachebench_files::write::RECORDING_FILE;
use cachebench_model::limits;
use cachebench_report::gate::many::{PAGE_FILE, RESULTS_FILE, Shard};
use cachebench_support::input::{BadInput, read_text};
use cachebench_workload::redis_test::{RedisTest, is_defaults};

/// The options that choose among several workloads.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Selection {
    /// Of several workloads, take only those whose name contains TEXT, or that have it among their `tested-groups`; may be repeated
    #[arg(long, value_name = "TEXT", value_delimiter = ',')]
    filter: Vec<String>,
    /// Divide the workloads among N jobs, and take those of job K; `cachebench merge` joins their results
    #[arg(long, value_name = "K/N", value_parser = shard)]
    pub(crate) shard: Option<Shard>,
}

fn shard(text: &str) -> Result<Shard, &'static str> {
    let numbers = text.split_once('/');
    let shard = numbers.and_then(|(number, count)| {
        Some(Shard {
            number: number.trim().parse().ok()?,
            count: count.trim().parse().ok()?,
        })
    });
    shard
        .filter(|shard| (1..=shard.count).contains(&shard.number))
        .ok_or("write the number of this job and the number of all jobs, as in 1/4; the first job is 1")
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TestFile {
    /// Its path within the folder, without the ending. It is unique, and also names the folder of its results.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
}

fn has_results(folder: &Path) -> bool {
    folder.join(RECORDING_FILE).exists()
}

/// A folder with the name of a workload or an example stands for that, as results often have this name.
fn is_folder_of_tests(path: &Path) -> bool {
    path.is_dir()
        && !has_results(path)
        && matches!(WorkloadSource::find(path), Ok(WorkloadSource::File(found)) if found == path)
}

fn text_of(path: &Path) -> String {
    // Loading the workload reports a file that cannot be read.
    read_text(path, limits::FILE_BYTES, "a workload").unwrap_or_default()
}

fn stem(path: &Path) -> String {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    // A name must not lead out of the folder of the results.
    match short_name(&stem).trim_start_matches('.') {
        "" => "workload".to_owned(),
        name => name.to_owned(),
    }
}

/// Adds the workloads in `folder` and below it, by name. Hidden entries and links to folders are left out.
fn add_folder(folder: &Path, prefix: &str, found: &mut Vec<TestFile>) -> Result<(), BadInput> {
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut entries = entries.map_err(|error| {
        BadInput(format!(
            "cannot read {}: {error}; check its permissions",
            folder.display()
        ))
    })?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') {
            continue;
        }
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            add_folder(&path, &format!("{prefix}{name}/"), found)?;
        } else if has_ending(&path, &["yaml", "yml"]) && !is_defaults(&text_of(&path)) {
            let name = format!("{prefix}{}", stem(&path));
            found.push(TestFile { name, path });
        }
    }
    Ok(())
}

fn without_workloads(folder: &Path) -> BadInput {
    let shown = folder.display();
    BadInput(if folder.join(RESULTS_FILE).exists() {
        format!(
            "{shown} has the results of several workloads; name the folder of one of them within it"
        )
    } else {
        format!(
            "{shown} contains neither workloads (*.yaml, *.yml) nor results ({RECORDING_FILE}); check the path"
        )
    })
}

/// The workloads that `paths` stand for, each once.
fn files_of(paths: &[PathBuf]) -> Result<Vec<TestFile>, BadInput> {
    let mut files = Vec::new();
    for (number, path) in (1..).zip(paths) {
        let before = files.len();
        if is_folder_of_tests(path) {
            add_folder(path, "", &mut files)?;
        } else if WorkloadSource::find(path).is_ok() {
            files.push(TestFile {
                name: stem(path),
                path: path.clone(),
            });
        } else if ["://", "spawn:"]
            .iter()
            .any(|mark| path.to_string_lossy().contains(mark))
        {
            return Err(BadInput(format!(
                "workload {number} of the command line is a server; put --target before it. To compare two servers, write `cachebench bench A B`, or \
                 `cachebench gate zipf_read.yaml --baseline A --candidate B`"
            )));
        } else {
            // A stray word can be a password, so it is not repeated.
            return Err(BadInput(format!(
                "there is no file, folder or example for workload {number} of the command line; correct its path, or put the option before it that it belongs to"
            )));
        }
        if files.len() == before {
            return Err(without_workloads(path));
        }
    }
    let mut paths = BTreeSet::new();
    files.retain(|file| paths.insert(file.path.clone()));
    let mut names = BTreeSet::from([RESULTS_FILE, PAGE_FILE]);
    if let Some(twin) = files.iter().find(|file| !names.insert(&file.name)) {
        return Err(BadInput(format!(
            "{}: the name `{}` is already taken in the results; rename the file, or give the common folder of the workloads",
            twin.path.display(),
            twin.name
        )));
    }
    Ok(files)
}

#[derive(Debug)]
pub(crate) struct Chosen {
    pub(crate) files: Vec<TestFile>,
    /// The names of these files and those of the other shards, in the order in which they were dealt out.
    pub(crate) of_all_shards: Vec<String>,
    /// All workloads that the paths stand for.
    pub(crate) existing: Vec<TestFile>,
}

impl Selection {
    /// Whether `paths` can be more than the one workload, trace or result that they name.
    pub(crate) fn is_needed(&self, paths: &[PathBuf]) -> bool {
        !self.filter.is_empty()
            || self.shard.is_some()
            || paths.iter().any(|path| is_folder_of_tests(path))
    }

    /// The chosen workloads. A shard can have none.
    ///
    /// The tests that were `dealt` out to the shards of a baseline stay in these, however many tests have been added or removed since.
    pub(crate) fn choose(&self, paths: &[PathBuf], dealt: &[String]) -> Result<Chosen, BadInput> {
        let existing = files_of(paths)?;
        let mut files = existing.clone();
        let all = files.len();
        if let Some(unused) = self
            .filter
            .iter()
            .find(|text| !files.iter().any(|file| matches(file, text)))
        {
            return Err(BadInput(format!(
                "--filter {unused}: none of the {all} workloads has this in its name or among its `tested-groups`; correct it"
            )));
        }
        files.retain(|file| {
            self.filter.is_empty() || self.filter.iter().any(|text| matches(file, text))
        });
        // Neighbours are similar, so taking them in turn gives the jobs about equal times.
        let Shard { number, count } = self.shard.unwrap_or(Shard {
            number: 1,
            count: 1,
        });
        let mut of_all_shards = dealt.to_vec();
        let names = files.iter().map(|file| file.name.clone());
        of_all_shards.extend(names.filter(|name| !dealt.contains(name)));
        let own: BTreeSet<&String> = of_all_shards
            .iter()
            .skip(number - 1)
            .step_by(count)
            .collect();
        files.retain(|file| own.contains(&file.name));
        Ok(Chosen {
            files,
            of_all_shards,
            existing,
        })
    }
}

fn matches(file: &TestFile, text: &str) -> bool {
    let is_in_group = || {
        let test = RedisTest::read(&text_of(&file.path)).and_then(Result::ok);
        test.is_some_and(|test| {
            test.groups
                .iter()
                .any(|group| group.eq_ignore_ascii_case(text))
        })
    };
    file.name
        .to_lowercase()
        .contains(&short_name(text).to_lowercase())
        || is_in_group()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(filter: &[&str], shard: Option<Shard>) -> Result<Vec<String>, BadInput> {
        chosen_after(&[], filter, shard)
    }

    fn chosen_after(
        dealt: &[String],
        filter: &[&str],
        shard: Option<Shard>,
    ) -> Result<Vec<String>, BadInput> {
        let folder = tempfile::tempdir().unwrap();
        let grouped = "tested-groups: [ hash ]\nclientconfig: { tool: memtier_benchmark }";
        for (name, text) in [
            ("memtier_benchmark-a.yml", grouped),
            ("b.yaml", ""),
            ("c.yml", ""),
            ("more/hashes.yaml", ""),
            ("defaults.yml", "exporter: { a: b }"),
            (".hidden/c.yaml", ""),
            ("old/recording.json", ""),
        ] {
            let path = folder.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let filter = filter.iter().map(|text| (*text).to_owned()).collect();
        let files = Selection { filter, shard }.choose(&[folder.path().to_owned()], dealt)?;
        Ok(files.files.into_iter().map(|file| file.name).collect())
    }

    #[test]
    fn a_folder_stands_for_its_workloads() {
        assert_eq!(chosen(&[], None).unwrap(), ["b", "c", "a", "more/hashes"]);
    }

    #[test]
    fn a_filter_chooses_by_name_or_group_and_must_match() {
        assert_eq!(chosen(&["hash"], None).unwrap(), ["a", "more/hashes"]);
        assert!(
            chosen(&["hash", "list"], None)
                .unwrap_err()
                .0
                .starts_with("--filter list")
        );
    }

    #[test]
    fn two_workloads_with_one_name_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let [first, second] = ["a.yaml", "a.yml"].map(|name| folder.path().join(name));
        for path in [&first, &second] {
            std::fs::write(path, "").unwrap();
        }
        assert_eq!(files_of(&[first.clone(), first.clone()]).unwrap().len(), 1);
        assert!(
            files_of(&[first, second])
                .unwrap_err()
                .0
                .contains("`a` is already taken")
        );
    }

    #[test]
    fn a_test_stays_in_the_shard_that_has_its_baseline() {
        let dealt = ["removed", "c", "a"].map(str::to_owned);
        let shards = [1, 2]
            .map(|number| chosen_after(&dealt, &[], Some(Shard { number, count: 2 })).unwrap());
        assert_eq!(shards, [["a", "more/hashes"], ["b", "c"]]);
    }

    #[test]
    fn the_shards_have_each_workload_once() {
        let shards = [1, 2, 3].map(|number| chosen(&[], Some(Shard { number, count: 3 })).unwrap());
        assert_eq!(shards, [&["b", "more/hashes"][..], &["c"], &["a"]]);
    }
}
