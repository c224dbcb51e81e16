//! Starts a PostgreSQL server in a temporary folder. It listens only on a Unix socket in this folder.
//!
//! The server never waits for the disk (`fsync = off` and others): its files are deleted after the run, and the speed of
//! the disk should not change the results. A query uses one core, and there is no compilation, so that queries of the
//! same kind take the same time.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::address::{Address, socket};
use super::advice::connection_error;
use super::login;
use crate::origin::OriginError;
use cachebench_loadgen::StopFlag;
use cachebench_support::child_process::Process;

/// The maximum length of the path of a Unix socket in bytes, on macOS. Linux allows four more.
const SOCKET_BYTES_MAX: usize = 103;
/// The folders with a subfolder for each version of PostgreSQL, and what precedes the version in its name: those of Debian, and of
/// Homebrew on Macs with Apple's and Intel's processors. Neither puts `initdb` in PATH.
const PACKAGES: [(&str, &str); 3] = [
    ("/usr/lib/postgresql", ""),
    ("/opt/homebrew/opt", "postgresql@"),
    ("/usr/local/opt", "postgresql@"),
];
/// The name of the superuser in the database.
const USER: &str = "postgres";

/// The settings of the server. `synchronous_commit` stays on, so that no committed version is lost if the server crashes.
const SETTINGS: &[&str] = &[
    "port=5432",
    "listen_addresses=",
    "max_connections=1000",
    "shared_buffers=256MB",
    "fsync=off",
    "full_page_writes=off",
    "wal_level=minimal",
    "max_wal_senders=0",
    "autovacuum=off",
    "jit=off",
    // Planning a query again for each key takes about a millisecond, and PostgreSQL decides that in each session anew.
    "plan_cache_mode=force_generic_plan",
    // All data is in memory.
    "random_page_cost=1",
    "max_parallel_workers_per_gather=0",
    // The log is only needed if the server does not start.
    "log_min_messages=fatal",
];

/// A PostgreSQL server that is stopped when this value is dropped.
#[derive(Debug)]
pub(in crate::origin) struct Server {
    process: Process,
    programs: Programs,
    address: Address,
    folder: TempDir,
}

/// The programs of a PostgreSQL installation.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Programs {
    initdb: PathBuf,
    postgres: PathBuf,
}

/// A user of the operating system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct SystemUser {
    id: u32,
    group: u32,
}

impl Server {
    /// Creates a database in a temporary folder, starts the server `program`, and waits until it accepts connections.
    ///
    /// The server ends with the thread that calls this function, even if cachebench is killed.
    pub(in crate::origin) fn start(program: &Path, stop: &StopFlag) -> Result<Self, OriginError> {
        let programs = Programs::find(program)?;
        let folder = temporary_folder()
            .map_err(|source| OriginError::system("creating a temporary folder", &source))?;
        let user = SystemUser::for_server(folder.path()).map_err(|source| {
            OriginError::system("giving the temporary folder to another user", &source)
        })?;
        create_database(&programs.initdb, folder.path(), user)?;
        let mut server = Self {
            process: launch(&programs.postgres, folder.path(), user, &[])?,
            programs,
            address: Address::local(folder.path(), USER, USER),
            folder,
        };
        server.wait(stop)?;
        Ok(server)
    }

    /// The address of the server's only database.
    pub(super) fn address(&self) -> &Address {
        &self.address
    }

    /// Another program of the server's installation.
    #[cfg(all(test, feature = "tls"))]
    pub(super) fn program(&self, name: &str) -> PathBuf {
        self.programs.postgres.with_file_name(name)
    }

    /// Stops the server and starts it again with the same data, on `port` and with further settings.
    #[cfg(test)]
    pub(super) fn restart_at(&mut self, port: u16, settings: &[String]) {
        self.address.servers[0].port = port;
        let settings = [settings, &[format!("port={port}")]].concat();
        self.process.stop();
        let owner = fs::metadata(self.folder.path()).unwrap();
        let user = SystemUser {
            id: owner.uid(),
            group: owner.gid(),
        };
        self.process = launch(
            &self.programs.postgres,
            self.folder.path(),
            Some(user),
            &settings,
        )
        .unwrap();
        self.wait(&StopFlag::new()).unwrap();
    }

    /// Waits until the server accepts connections.
    fn wait(&mut self, stop: &StopFlag) -> Result<(), OriginError> {
        let address = &self.address;
        let connect = || {
            let opened = login::open(address).map(drop);
            opened.map_err(|failure| connection_error(address, &failure).to_string())
        };
        let ready = self.process.wait_until_ready(connect, || stop.is_stopped());
        ready.map_err(|why| match stop.is_stopped() {
            true => OriginError::Stopped,
            false => {
                let log = fs::read_to_string(log_file(self.folder.path())).unwrap_or_default();
                not_started(&self.programs.postgres, &why, &log)
            }
        })
    }
}

impl Programs {
    /// Finds the programs in the folder of `program` if it is a path. A name is searched for in PATH, and then in the
    /// folders of Debian, which are not in PATH.
    fn find(program: &Path) -> Result<Self, OriginError> {
        let candidates = if program.components().count() > 1 {
            let path = std::path::absolute(program).unwrap_or_else(|_| program.to_owned());
            vec![Self {
                initdb: path.with_file_name("initdb"),
                postgres: path,
            }]
        } else {
            let mut candidates = vec![Self {
                initdb: "initdb".into(),
                postgres: program.to_owned(),
            }];
            candidates.extend(package_folders().into_iter().map(|folder| Self {
                initdb: folder.join("initdb"),
                postgres: folder.join(program),
            }));
            candidates
        };
        let mut usable = candidates
            .into_iter()
            .filter(|programs| runs(&programs.initdb) && runs(&programs.postgres));
        usable.next().ok_or_else(|| {
            OriginError::Setup(format!(
                "cannot run `{}` and `initdb` of PostgreSQL; install PostgreSQL (on Debian and Ubuntu: sudo apt-get install \
                 postgresql), write the path of the program as in `spawn:PATH`, or use `origin: embedded`",
                program.display()
            ))
        })
    }
}

/// The folders with the programs of each installed version, beginning with the highest version.
fn package_folders() -> Vec<PathBuf> {
    let mut versions: Vec<(f64, PathBuf)> = Vec::new();
    for (folder, prefix) in PACKAGES {
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        versions.extend(entries.filter_map(|entry| {
            let version = entry
                .file_name()
                .to_str()?
                .strip_prefix(prefix)?
                .parse()
                .ok()?;
            Some((version, entry.path().join("bin")))
        }));
    }
    versions.sort_by(|a, b| b.0.total_cmp(&a.0));
    versions.into_iter().map(|(_, folder)| folder).collect()
}

fn runs(program: &Path) -> bool {
    let output = Command::new(program)
        .arg("--version")
        .stdin(Stdio::null())
        .output();
    output.is_ok_and(|output| output.status.success())
}

/// Creates a folder whose path is short enough for a Unix socket.
fn temporary_folder() -> io::Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    builder.prefix("cachebench-");
    let folder = builder.tempdir()?;
    if socket(folder.path(), 5432).as_os_str().len() > SOCKET_BYTES_MAX {
        return builder.tempdir_in("/tmp");
    }
    Ok(folder)
}

impl SystemUser {
    /// The user that runs the server if cachebench runs as root, which PostgreSQL refuses. This user becomes the owner
    /// of `folder`.
    fn for_server(folder: &Path) -> io::Result<Option<Self>> {
        // A new folder belongs to the user of this process.
        if fs::metadata(folder)?.uid() != 0 {
            return Ok(None);
        }
        let users = fs::read_to_string("/etc/passwd")?;
        let user = Self::named("postgres", &users).or_else(|| Self::named("nobody", &users));
        let user =
            user.ok_or_else(|| io::Error::other("there is no user `postgres` or `nobody`"))?;
        chown(folder, Some(user.id), Some(user.group))?;
        Ok(Some(user))
    }

    /// Finds a user in the text of `/etc/passwd`.
    fn named(name: &str, users: &str) -> Option<Self> {
        users.lines().find_map(|line| {
            let mut fields = line.split(':');
            let is_same = fields.next() == Some(name);
            let (id, group) = (fields.nth(1)?.parse().ok()?, fields.next()?.parse().ok()?);
            is_same.then_some(Self { id, group })
        })
    }
}

/// A command that runs as `user` in `folder`.
fn command(program: &Path, folder: &Path, user: Option<SystemUser>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(folder).stdin(Stdio::null());
    if let Some(user) = user {
        command.uid(user.id).gid(user.group);
    }
    command
}

fn create_database(
    initdb: &Path,
    folder: &Path,
    user: Option<SystemUser>,
) -> Result<(), OriginError> {
    let output = command(initdb, folder, user)
        .args([
            "--pgdata=data",
            "--auth=trust",
            "--encoding=UTF8",
            "--no-locale",
            "--no-sync",
        ])
        .arg(format!("--username={USER}"))
        .output()
        .map_err(|source| OriginError::system("running `initdb`", &source))?;
    if output.status.success() {
        return Ok(());
    }
    let log = String::from_utf8_lossy(&output.stderr);
    Err(not_started(
        initdb,
        &format!("it ended ({})", output.status),
        &log,
    ))
}

fn launch(
    postgres: &Path,
    folder: &Path,
    user: Option<SystemUser>,
    further_settings: &[String],
) -> Result<Process, OriginError> {
    let log = File::create(log_file(folder)).and_then(|log| Ok((log.try_clone()?, log)));
    let (errors, log) =
        log.map_err(|source| OriginError::system("creating the log of the database", &source))?;
    let mut command = command(postgres, folder, user);
    command.args(["-D", "data", "-k"]).arg(folder);
    for setting in SETTINGS
        .iter()
        .copied()
        .chain(further_settings.iter().map(String::as_str))
    {
        command.args(["-c", setting]);
    }
    command.stdout(log).stderr(errors);
    // SIGQUIT is the immediate shutdown. A server that is killed would leave shared memory behind.
    Process::start_with_signal(command, rustix::process::Signal::QUIT)
        .map_err(|source| OriginError::system("starting `postgres`", &source))
}

fn log_file(folder: &Path) -> PathBuf {
    folder.join("log")
}

fn not_started(program: &Path, why: &str, log: &str) -> OriginError {
    let last = log.lines().rfind(|line| !line.trim().is_empty());
    OriginError::Setup(format!(
        "`{}` did not start the database: {why}. The last line of its output is: {}. If it does not show the reason, use \
         another temporary folder (TMPDIR), which every user can enter, or `origin: embedded`",
        program.display(),
        last.unwrap_or("(nothing)").trim_end_matches('.')
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_program_is_named_with_the_next_step() {
        let error = Server::start(Path::new("no-such-postgres"), &StopFlag::new()).unwrap_err();
        let error = error.to_string();
        assert!(
            error.contains("no-such-postgres") && error.contains("install"),
            "{error}"
        );
    }

    #[test]
    fn the_last_line_of_the_log_is_quoted() {
        let error = not_started(
            Path::new("postgres"),
            "it ended",
            "first\nFATAL: no space\n\n",
        )
        .to_string();
        assert!(
            error.contains("FATAL: no space") && !error.contains("first"),
            "{error}"
        );
    }

    #[test]
    fn users_are_found_by_their_complete_name() {
        let users = "postgres2:x:1:2::/:/bin/sh\npostgres:x:101:104:PostgreSQL,,,:/:/bin/sh\n";
        let user = SystemUser {
            id: 101,
            group: 104,
        };
        assert_eq!(SystemUser::named("postgres", users), Some(user));
        assert_eq!(SystemUser::named("nobody", users), None);
    }
}
