//! Starts a server program, such as `redis-server`, on a free port and in a temporary folder.

use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use tempfile::TempDir;

use super::admin_connection::Control;

use super::error::{TargetError, while_doing};
use super::free_port::{Port, free_port};
use super::memcached::command_line;
use super::program::{Program, with_absolute_path};
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::LoginCommand;
use cachebench_model::plan::{Directive, Wire, memcached_options};
use cachebench_support::child_process::{Process, wait_for_exit};
use cachebench_support::system::{ProcessTree, temporary_folder};
use cachebench_support::threads::locked;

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

/// Warnings about servers that have outlived their programs.
static UNSTOPPED: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Returns a warning for each server that could not be stopped since the last call.
pub fn take_unstopped() -> Vec<String> {
    std::mem::take(&mut locked(&UNSTOPPED))
}

/// It protects nothing, and is only there so that a test can measure AUTH.
pub(super) fn password() -> Directive {
    Directive::new("requirepass", "cachebench-spawned")
}

/// A server started by cachebench.
#[derive(Debug)]
pub(super) struct Spawned {
    process: Process,
    /// As the user has written it.
    name: PathBuf,
    /// With the arguments of this server.
    program: Program,
    /// A restart has no further options.
    plain: Program,
    access: Access,
    /// Reserves the port of the server until the server has ended.
    port: Port,
    /// Whether one of the processes listens on the port. It is looked up once the server answers.
    is_in_tree: OnceLock<bool>,
    /// Folder with the server's configuration, log and data. It is deleted when this value is dropped.
    folder: TempDir,
}

impl Spawned {
    /// Starts the server `program` with `directives` and waits until the server answers.
    pub(super) fn start(
        program: &Program,
        directives: &[Directive],
        timeout: Duration,
    ) -> Result<(Self, Control), TargetError> {
        let mut attempt = 1;
        loop {
            let port = free_port()?;
            let (configuration, wire) = match program.is_memcached() {
                true => (
                    command_line::text(port.number, directives),
                    memcached_options::wire_of(directives),
                ),
                false => (configuration_text(port.number, directives), Wire::Resp),
            };
            let mut server = Self::launch(program, (port, timeout), &configuration, &[], &[])?;
            server.access = server.access.clone().with_wire(wire);
            if directives.contains(&password()) {
                server
                    .access
                    .login_commands
                    .push(LoginCommand::required(&["AUTH", &password().value]));
            }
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
        program: &Program,
        (port, timeout): (Port, Duration),
        configuration: &str,
        options: &[&str],
        files: &[(&str, String)],
    ) -> Result<Self, TargetError> {
        let folder = temporary_folder().map_err(while_doing("creating a temporary folder"))?;
        fs::write(folder.path().join(CONFIGURATION), configuration)
            .map_err(while_doing("writing the server's configuration file"))?;
        for (name, content) in files {
            fs::write(folder.path().join(name), content)
                .map_err(while_doing("writing a file for the server"))?;
        }
        let file = folder.path().join(CONFIGURATION);
        let filled = program.filled(port.number, &file, options);
        Ok(Self {
            process: run((&program.path, &filled), folder.path())?,
            name: program.path.clone(),
            program: filled,
            plain: program.filled(port.number, &file, &[]),
            access: Access::plain((Ipv4Addr::LOCALHOST, port.number).into(), timeout),
            port,
            is_in_tree: OnceLock::new(),
            folder,
        })
    }

    /// Ends the server as in a crash, if it is still running, and starts it again in the same folder. Returns when the
    /// server answers.
    pub(super) fn restart(&mut self) -> Result<(), TargetError> {
        self.kill();
        self.program = self.plain.clone();
        self.process = run((&self.name, &self.program), self.folder.path())?;
        self.wait().map(drop)
    }

    /// Ends the server as in a crash. Behind a launcher, it can only be asked to end.
    pub(super) fn kill(&mut self) {
        if self.processes().is_some() {
            self.process.kill();
        } else {
            self.stop();
        }
    }

    /// Returns whether the port is closed afterwards.
    fn stop(&mut self) -> bool {
        let port = self.port.number;
        self.process
            .stop_killing(&self.process.tree().listeners(port));
        // A launcher can end before its server does.
        let connect = || {
            TcpStream::connect_timeout(&(Ipv4Addr::LOCALHOST, port).into(), Duration::from_secs(1))
        };
        // If it has left one server running, waiting for each further one would only use up a time limit.
        let has_failed_before = !locked(&UNSTOPPED).is_empty();
        connect().is_err()
            || !has_failed_before
                && (0..ATTEMPTS).any(|_| wait_for_exit(|| connect().err()).is_some())
    }

    pub(super) fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn access(&self) -> &Access {
        &self.access
    }

    pub(super) fn process(&mut self) -> &mut Process {
        &mut self.process
    }

    /// `None` if the server is none of them, so that their CPU time and memory are those of a launcher.
    pub(super) fn processes(&self) -> Option<ProcessTree> {
        let tree = self.process.tree();
        let is_in_tree = self
            .is_in_tree
            .get_or_init(|| !tree.listeners(self.port.number).is_empty());
        is_in_tree.then_some(tree)
    }

    pub(super) fn cpu_s(&self) -> Option<f64> {
        match self.processes() {
            Some(tree) => Some(tree.cpu_time()?.as_secs_f64()),
            None => Control::open(&self.access).ok()?.cpu_info()?.cpu_s(),
        }
    }

    /// Returns the exit status and the last log lines if the server has ended.
    pub(super) fn post_mortem(&mut self) -> Option<String> {
        let end = wait_for_exit(|| self.process.ended())?;
        Some(self.death(&end))
    }

    /// Describes the end of the server, such as `exit status: 1`, with the last lines of its log.
    pub(super) fn death(&self, end: &str) -> String {
        let program = self.name.display();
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
            program: self.name.display().to_string(),
            why: why + &format!(". The command was `{}`", self.program.line()),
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

impl Drop for Spawned {
    fn drop(&mut self) {
        if !self.lacks_port() && !self.stop() {
            locked(&UNSTOPPED).push(format!(
                "port {} still answers after `{}` has ended; stop that server yourself, and start it with a command that stays in the \
                 foreground and passes SIGTERM on",
                self.port.number,
                self.name.display()
            ));
        }
    }
}

/// Starts a server program in `folder`, which contains its configuration file. Its output is added to the log there.
fn run((name, program): (&Path, &Program), folder: &Path) -> Result<Process, TargetError> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(folder.join(LOG))
        .and_then(|log| Ok((log.try_clone()?, log)));
    let (errors, log) = log.map_err(while_doing("creating the server's log file"))?;
    let mut command = program.to_command();
    command
        .current_dir(folder)
        .stdin(Stdio::null())
        .stdout(log)
        .stderr(errors);
    Process::start(command).map_err(|source| TargetError::Program {
        program: name.display().to_string(),
        source,
    })
}

/// Returns the text of the server's configuration file. Persistence is disabled by default. The plan's directives come
/// later and take precedence, except for `daemonize`: a server in the background would outlive the run.
pub(super) fn configuration_text(port: u16, directives: &[Directive]) -> String {
    let mut text = format!("bind 127.0.0.1\nport {port}\nsave \"\"\nappendonly no\n");
    for Directive { name, value } in directives {
        let value = match name.as_str() {
            _ if value.is_empty() => "\"\"".to_owned(),
            "loadmodule" | "include" => with_absolute_file(value),
            _ => value.clone(),
        };
        text.push_str(&format!("{name} {value}\n"));
    }
    text.push_str("daemonize no\n");
    text
}

/// The value of a directive begins with a file, which the server would look for in its own folder.
fn with_absolute_file(value: &str) -> String {
    let (file, rest) = match value
        .strip_prefix('"')
        .and_then(|rest| rest.split_once('"'))
    {
        Some(quoted) => quoted,
        None if Path::new(value).is_file() => (value, ""),
        None => value.split_at(value.find(' ').unwrap_or(value.len())),
    };
    match with_absolute_path(file) {
        absolute if absolute == file => value.to_owned(),
        absolute => format!(
            "\"{}\"{rest}",
            absolute.replace('\\', "\\\\").replace('"', "\\\"")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_support::child_process::START_LIMIT;

    fn program(name: &str) -> Program {
        Program::new(Path::new(name), &Default::default())
    }

    #[test]
    fn a_missing_program_is_named() {
        let error = Spawned::start(&program("no-such-server"), &[], START_LIMIT)
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("no-such-server") && error.contains("install"),
            "{error}"
        );
    }

    #[test]
    fn the_output_of_a_program_that_is_no_server_is_quoted() {
        let error = Spawned::start(&program("/bin/cat"), &[], START_LIMIT)
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("The command was `/bin/cat /") && error.contains("appendonly no"),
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
    fn a_module_is_found_from_the_working_directory() {
        let here = std::env::current_dir().unwrap();
        for value in ["./bloom.so size 4", "\"./bloom.so\" size 4"] {
            assert_eq!(
                with_absolute_file(value),
                format!("\"{}/bloom.so\" size 4", here.display())
            );
        }
        assert_eq!(with_absolute_file("/lib/bloom.so 4"), "/lib/bloom.so 4");
    }
}
