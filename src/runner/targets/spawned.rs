//! Starts a server program, such as `redis-server`, on a free port and in a temporary folder.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use tempfile::TempDir;

use super::admin_connection::Control;
use super::error::TargetError;
use super::free_port::{Port, free_port};
use super::memcached::command_line;
use cachebench_loadgen::Access;
use cachebench_loadgen::AccessWireExt as _;
use cachebench_model::plan::{Directive, Wire, memcached_options};
use cachebench_support::child_process::{Process, wait_for_exit};

/// Number of attempts to start a server, because another process may take the chosen port first.
pub(super) const ATTEMPTS: usize = 3;
/// Number of lines from the end of the server's log that an error message quotes.
const LOG_LINES: usize = 8;
/// Number of bytes at the end of the server's log in which the lines for an error message are searched.
const LOG_BYTES: usize = 8 * 1024;
/// Name of the server's configuration file in its folder.
const CONFIGURATION: &str = "server.conf";
/// Name of the file with the output of the server.
const LOG: &str = "log";

/// A server started by cachebench.
#[derive(Debug)]
pub(super) struct Spawned {
    process: Process,
    program: PathBuf,
    access: Access,
    /// Reserves the port of the server until the server has ended.
    _port: Port,
    /// Folder with the server's configuration, log and data. It is deleted when this value is dropped.
    folder: TempDir,
}

impl Spawned {
    /// Starts the server `program` with `directives` and waits until the server answers.
    pub(super) fn start(
        program: &Path,
        directives: &[Directive],
        timeout: Duration,
    ) -> Result<(Self, Control), TargetError> {
        let mut attempt = 1;
        loop {
            let port = free_port()?;
            let (configuration, wire) = match memcached_options::is_program(program) {
                true => (
                    command_line::text(port.number, directives),
                    memcached_options::wire_of(directives),
                ),
                false => (configuration_text(port.number, directives), Wire::Resp),
            };
            let mut server = Self::launch(program, (port, timeout), &configuration, &[], &[])?;
            server.access = server.access.clone().with_wire(wire);
            match server.wait() {
                Ok(control) => return Ok((server, control)),
                Err(_) if attempt < ATTEMPTS && server.lacks_port() => attempt += 1,
                Err(error) => return Err(error),
            }
        }
    }

    /// Starts `program` in a new temporary folder, with a configuration file and further `options`. The folder also
    /// contains `files`, which are pairs of name and content. Does not wait until the server answers at `port`. `timeout` is
    /// the time limit for its replies.
    pub(super) fn launch(
        program: &Path,
        (port, timeout): (Port, Duration),
        configuration: &str,
        options: &[&str],
        files: &[(&str, String)],
    ) -> Result<Self, TargetError> {
        let system = |doing| move |source| TargetError::System { doing, source };
        let folder = tempfile::Builder::new()
            .prefix("cachebench-")
            .tempdir()
            .map_err(system("creating a temporary folder"))?;
        fs::write(folder.path().join(CONFIGURATION), configuration)
            .map_err(system("writing the server's configuration file"))?;
        for (name, content) in files {
            fs::write(folder.path().join(name), content)
                .map_err(system("writing a file for the server"))?;
        }
        Ok(Self {
            process: run(program, folder.path(), options)?,
            program: program.to_owned(),
            access: Access::plain((Ipv4Addr::LOCALHOST, port.number).into(), timeout),
            _port: port,
            folder,
        })
    }

    /// Ends the server as in a crash, if it is still running, and starts it again in the same folder. Returns when the
    /// server answers.
    pub(super) fn restart(&mut self) -> Result<(), TargetError> {
        self.process.stop();
        self.process = run(&self.program, self.folder.path(), &[])?;
        self.wait().map(drop)
    }

    pub(super) fn access(&self) -> &Access {
        &self.access
    }

    pub(super) fn process(&mut self) -> &mut Process {
        &mut self.process
    }

    pub(super) fn process_id(&self) -> u32 {
        self.process.id()
    }

    pub(super) fn cpu_s(&self) -> Option<f64> {
        self.process.cpu_s()
    }

    /// Returns the exit status and the last log lines if the server has ended.
    pub(super) fn post_mortem(&mut self) -> Option<String> {
        let end = wait_for_exit(|| self.process.ended())?;
        Some(self.death(&end))
    }

    /// Describes the end of the server, such as `exit status: 1`, with the last lines of its log.
    pub(super) fn death(&self, end: &str) -> String {
        let program = self.program.display();
        format!(
            "`{program}` ended ({end}); last lines of its log:\n{}",
            self.log()
        )
    }

    /// Waits until the server answers or has ended.
    fn wait(&mut self) -> Result<Control, TargetError> {
        let access = &self.access;
        let connect = || Control::open(access).map_err(|error| error.to_string());
        let ready = self.process.wait_until_ready(connect, || false);
        ready.map_err(|why| self.not_up(why))
    }

    /// Returns the error for a server that did not start. `why` is a part of a sentence, such as `it ended`.
    pub(super) fn not_up(&self, why: String) -> TargetError {
        TargetError::NotUp {
            program: self.program.display().to_string(),
            why,
            log: self.log(),
        }
    }

    /// Whether the server did not start because another process had taken its port.
    pub(super) fn lacks_port(&self) -> bool {
        self.log().contains("Address already in use")
    }

    /// Returns the last lines of the server's log.
    fn log(&self) -> String {
        let read = |name: &str| {
            let path = Some(self.folder.path().join(name)).filter(|path| path.is_file());
            path.and_then(|path| fs::read(path).ok())
                .unwrap_or_default()
        };
        let configuration = String::from_utf8_lossy(&read(CONFIGURATION)).into_owned();
        let logfile = configuration
            .lines()
            .find_map(|line| line.strip_prefix("logfile "));
        let bytes = [logfile.map(read).unwrap_or_default(), read(LOG)].concat();
        let end = bytes
            .get(bytes.len().saturating_sub(LOG_BYTES)..)
            .unwrap_or_default();
        let text = String::from_utf8_lossy(end);
        let lines: Vec<_> = text
            .lines()
            .filter(|line| !line.trim().is_empty())
            .collect();
        lines
            .get(lines.len().saturating_sub(LOG_LINES)..)
            .unwrap_or_default()
            .join("\n")
    }
}

/// Starts a server program in `folder`, which contains its configuration file. Its output is added to the log there.
fn run(program: &Path, folder: &Path, options: &[&str]) -> Result<Process, TargetError> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(folder.join(LOG))
        .and_then(|log| Ok((log.try_clone()?, log)));
    let (errors, log) = log.map_err(|source| TargetError::System {
        doing: "creating the server's log file",
        source,
    })?;
    let mut command = Command::new(runnable(program));
    let configuration = folder.join(CONFIGURATION);
    match memcached_options::is_program(program) {
        // memcached reads no configuration file, so the file has its arguments.
        true => command.args(
            fs::read_to_string(configuration)
                .unwrap_or_default()
                .lines(),
        ),
        false => command.arg(configuration),
    };
    command
        .args(options)
        .current_dir(folder)
        .stdin(Stdio::null())
        .stdout(log)
        .stderr(errors);
    Process::start(command).map_err(|source| TargetError::Program {
        program: program.display().to_string(),
        source,
    })
}

/// Returns the text of the server's configuration file. Persistence is disabled by default. The plan's directives come
/// later and take precedence, except for `daemonize`: a server in the background would outlive the run.
pub(super) fn configuration_text(port: u16, directives: &[Directive]) -> String {
    let mut text = format!("bind 127.0.0.1\nport {port}\nsave \"\"\nappendonly no\n");
    for Directive { name, value } in directives {
        let value = if value.is_empty() { "\"\"" } else { value };
        text.push_str(&format!("{name} {value}\n"));
    }
    text.push_str("daemonize no\n");
    text
}

/// Makes the path of a server program absolute, because the server is started in another folder. A name without a path
/// is searched for in PATH.
fn runnable(program: &Path) -> PathBuf {
    match program.components().count() {
        0 | 1 => program.to_owned(),
        _ => std::path::absolute(program).unwrap_or_else(|_| program.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_support::child_process::START_LIMIT;

    #[test]
    fn a_missing_program_is_named() {
        let error = Spawned::start(Path::new("no-such-server"), &[], START_LIMIT)
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("no-such-server") && error.contains("install"),
            "{error}"
        );
    }

    #[test]
    fn the_output_of_a_program_that_is_no_server_is_quoted() {
        let error = Spawned::start(Path::new("/bin/cat"), &[], START_LIMIT)
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("did not start") && error.contains("appendonly no"),
            "{error}"
        );
    }

    #[test]
    fn spawned_servers_stay_in_the_foreground() {
        let directive = Directive {
            name: "daemonize".to_owned(),
            value: "yes".to_owned(),
        };
        assert!(configuration_text(1, &[directive]).ends_with("\ndaemonize no\n"));
    }

    #[test]
    fn a_relative_path_means_the_folder_that_it_was_written_in() {
        assert!(runnable(Path::new("bin/valkey-server")).is_absolute());
        assert!(runnable(Path::new("./valkey-server")).is_absolute());
        assert_eq!(
            runnable(Path::new("redis-server")),
            Path::new("redis-server")
        );
    }
}
