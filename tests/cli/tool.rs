//! Runs the `cachebench` program and checks how it ends.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::common::wait::limit_blocking;
use cachebench_model::recording::records::Recording;
use cachebench_stored::read;

/// A temporary folder that contains a workload.
pub(crate) struct Place {
    folder: tempfile::TempDir,
}

impl Place {
    /// Returns a folder with `workload`, and with its recording in `base`.
    pub(crate) fn with_baseline(workload: &str, options: &str) -> Self {
        let place = Self::with(workload);
        let line = format!("run workload.yaml --quiet --out base {options}");
        place.must_end(0, &line);
        place
    }

    /// Creates the temporary folder and writes `workload` to a file in it.
    pub(crate) fn with(workload: &str) -> Self {
        let place = Self {
            folder: tempfile::tempdir().expect("a temporary folder"),
        };
        fs::write(place.workload(), workload).expect("room for a workload");
        place
    }

    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(crate) fn workload(&self) -> PathBuf {
        self.folder().join("workload.yaml")
    }

    /// Returns the output folder for the results of `cachebench run`. The first run creates it.
    pub(crate) fn out(&self) -> PathBuf {
        self.folder().join("out")
    }

    /// Returns the command `cachebench run` for the workload.
    pub(crate) fn run(&self) -> Command {
        let mut command = cachebench();
        command
            .arg("run")
            .arg(self.workload())
            .arg("--out")
            .arg(self.out());
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Returns a command in the folder, without the variables of a CI system. `line` has the arguments, separated by spaces.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = cachebench();
        command
            .current_dir(self.folder())
            .args(line.split_whitespace())
            .env_clear()
            .envs(crate::common::VERBOSE);
        command.envs(
            ["PATH", "TMPDIR"]
                .iter()
                .filter_map(|name| Some((name, std::env::var_os(name)?))),
        );
        command
    }

    /// Runs [`Self::command`], and checks its exit code.
    pub(crate) fn must_end(&self, code: i32, line: &str) -> Ending {
        let ending = Ending::of(&mut self.command(line));
        ending.must_be(code, &[]);
        ending
    }

    pub(crate) fn text(&self, file: &str) -> String {
        fs::read_to_string(self.folder().join(file)).expect(file)
    }

    pub(crate) fn json(&self, file: &str) -> serde_json::Value {
        serde_json::from_str(&self.text(file)).expect(file)
    }

    /// Reads the recording that the run has written.
    pub(crate) fn recording(&self) -> Recording {
        read::read(&self.out()).unwrap_or_else(|error| panic!("{error}"))
    }
}

/// Returns a command for the program built for this test. It prints without colours and runs outside the project
/// folder, where other programs leave no workloads.
pub(crate) fn cachebench() -> Command {
    limit_blocking();
    let user = rustix::process::getuid().as_raw();
    let folder = std::env::temp_dir().join(format!("cachebench-tests-of-{user}"));
    fs::create_dir_all(&folder).expect("a folder to run in");
    let mut command = crate::common::verbose_cachebench();
    command.env("NO_COLOR", "1").current_dir(folder);
    command
}

/// Returns the command that executes `run` with the program in `wrapper`.
pub(crate) fn through(mut wrapper: Command, run: &Command) -> Command {
    wrapper
        .arg(run.get_program())
        .args(run.get_args())
        .envs(crate::common::VERBOSE)
        .env("NO_COLOR", "1")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    wrapper
}

/// Exit code and output of a program.
pub(crate) struct Ending {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ending {
    /// Runs a command to its end, and returns its exit code and output.
    pub(crate) fn of(command: &mut Command) -> Self {
        Self::from(command.output().expect("cachebench runs"))
    }

    /// Checks that the command ended with `code` and that stderr contains all `words`. On failure, prints the complete
    /// output.
    pub(crate) fn must_be(&self, code: i32, words: &[&str]) {
        let Self { stdout, stderr, .. } = self;
        assert_eq!(
            self.code,
            Some(code),
            "\nstdout: {stdout}\nstderr: {stderr}"
        );
        for word in words {
            assert!(stderr.contains(word), "no `{word}` in stderr: {stderr}");
        }
    }
}

impl From<Output> for Ending {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}
