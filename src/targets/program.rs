//! The command line of a server program that cachebench starts.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::free_port::BUS;
use cachebench_model::plan::{SpawnCommand, memcached_options};

#[derive(Debug, Clone)]
pub(super) struct Program {
    pub(super) path: PathBuf,
    command: SpawnCommand,
}

impl Program {
    pub(super) fn new(path: &Path, command: &SpawnCommand) -> Self {
        Self {
            path: path.to_owned(),
            command: command.clone(),
        }
    }

    pub(super) fn is_memcached(&self) -> bool {
        memcached_options::is_program(&self.path)
    }

    /// Returns the program with all its arguments, for the `port` and the `configuration` file of one server. `options` are those of
    /// redis-server, so a program with its own way of getting a port does not get them.
    pub(super) fn filled(&self, port: u16, configuration: &Path, options: &[&str]) -> Self {
        let folder = configuration.parent().unwrap_or(configuration);
        let values = [
            (SpawnCommand::PORT, port.to_string()),
            (SpawnCommand::SECOND_PORT, (port + BUS).to_string()),
            (SpawnCommand::FOLDER, folder.display().to_string()),
            (SpawnCommand::CONFIG, configuration.display().to_string()),
        ];
        let fill = |text: &String| {
            let replace = |text: String, (name, value): &(&str, String)| text.replace(name, value);
            values.iter().fold(with_absolute_path(text), replace)
        };
        let mut args: Vec<String> = self.command.args.iter().map(fill).collect();
        if !self.command.passes_port() {
            let own = if self.is_memcached() {
                // memcached reads no configuration file, so the file has its arguments.
                let text = std::fs::read_to_string(configuration).unwrap_or_default();
                text.lines().map(str::to_owned).collect()
            } else {
                vec![configuration.display().to_string()]
            };
            let first_option = args.iter().position(|word| word.starts_with('-'));
            let at = first_option.unwrap_or(args.len());
            args.splice(at..at, own);
        }
        if !self.command.passes_port() || self.command.has(SpawnCommand::CONFIG) {
            args.extend(options.iter().map(|option| (*option).to_owned()));
        }
        let env = self
            .command
            .env
            .iter()
            .map(|(name, value)| (name.clone(), fill(value)));
        Self {
            path: runnable(&self.path),
            command: SpawnCommand {
                args,
                env: env.collect(),
                ..SpawnCommand::default()
            },
        }
    }

    pub(super) fn to_command(&self) -> Command {
        let mut command = Command::new(&self.path);
        command.args(&self.command.args).envs(&self.command.env);
        command
    }

    /// The command as a shell would take it, without passwords.
    pub(super) fn line(&self) -> String {
        self.command.line(&self.path.to_string_lossy())
    }
}

/// Makes the path of a server program absolute, because the server is started in another folder. A name without a path
/// is searched for in PATH.
fn runnable(program: &Path) -> PathBuf {
    match program.components().count() {
        0 | 1 => program.to_owned(),
        _ => std::path::absolute(program).unwrap_or_else(|_| program.to_owned()),
    }
}

/// Does the same for an argument such as `./data`, `lib/module.so` or `--config=proxy.yaml`. A word such as `yes` stays as it is, even if a
/// file has that name.
pub(super) fn with_absolute_path(text: &str) -> String {
    let (option, value) = match text.find('=').filter(|_| text.starts_with('-')) {
        Some(at) => text.split_at(at + 1),
        None => ("", text),
    };
    let path = Path::new(value);
    let is_path = value.starts_with("./")
        || value.starts_with("../")
        || value.contains(['/', '.']) && path.is_file();
    match std::path::absolute(path) {
        Ok(absolute) if is_path => format!("{option}{}", absolute.display()),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(args: &[&str]) -> String {
        let command = SpawnCommand {
            args: args.iter().map(|word| (*word).to_owned()).collect(),
            ..SpawnCommand::default()
        };
        let program = Program::new(Path::new("server"), &command);
        program
            .filled(10_001, Path::new("/tmp/a/server.conf"), &["--sentinel"])
            .line()
    }

    #[test]
    fn the_configuration_comes_before_the_options_unless_the_port_is_passed() {
        assert_eq!(
            line(&["start", "--hz", "5"]),
            "server start /tmp/a/server.conf --hz 5 --sentinel"
        );
        assert_eq!(
            line(&["-c", "{config}"]),
            "server -c /tmp/a/server.conf --sentinel"
        );
        assert_eq!(
            line(&["{port}", "{port2}", "{folder}/db"]),
            "server 10001 20001 /tmp/a/db"
        );
    }

    #[test]
    fn a_relative_path_means_the_folder_that_it_was_written_in() {
        let here = std::env::current_dir().unwrap();
        assert_eq!(
            runnable(Path::new("./valkey-server")),
            here.join("valkey-server")
        );
        assert_eq!(
            runnable(Path::new("redis-server")),
            Path::new("redis-server")
        );
        assert_eq!(
            with_absolute_path("--config=Cargo.toml"),
            format!("--config={}/Cargo.toml", here.display())
        );
        assert_eq!(
            with_absolute_path("./missing.so"),
            format!("{}/missing.so", here.display())
        );
        for word in ["targets", "127.0.0.1", "dump.rdb", ""] {
            assert_eq!(with_absolute_path(word), word);
        }
    }
}
