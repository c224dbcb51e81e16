//! The names under which the program is installed in the container image: `redis-server`, `redis-cli`, and the entry point.

use std::ffi::OsString;
use std::path::Path;

const PROGRAM: &str = "cachebench";
/// Programs of Redis that are subcommands of cachebench.
const SUBCOMMANDS: [&str; 2] = ["redis-server", "redis-cli"];
const ENTRY_POINT: &str = "docker-entrypoint";

/// Inserts the subcommand `redis-server` or `redis-cli` if that is the name of the program.
pub(super) fn with_subcommand(args: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut args: Vec<OsString> = args.into_iter().collect();
    if name(&args) == ENTRY_POINT {
        args.splice(..1, program_for(args.get(1)).map(OsString::from));
    }
    let name = name(&args);
    if SUBCOMMANDS.contains(&name.as_str()) {
        args.splice(..1, [PROGRAM.into(), name.into()]);
    }
    args
}

/// Returns the program that the entry point starts if `first` is its first argument, or `None` if `first` names the program. As in the
/// official images of Redis, directives and a configuration file are arguments of redis-server.
fn program_for(first: Option<&OsString>) -> Option<&'static str> {
    let word = first?.to_string_lossy();
    if word.starts_with('-') || word.ends_with(".conf") {
        return Some("redis-server");
    }
    let name = name(first.map(std::slice::from_ref)?);
    let is_program = name == PROGRAM || SUBCOMMANDS.contains(&name.as_str());
    (!is_program).then_some(PROGRAM)
}

fn name(args: &[OsString]) -> String {
    let name = args.first().and_then(|path| Path::new(path).file_name());
    name.unwrap_or_default().to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_container_image_starts_what_the_arguments_name() {
        for (line, expected) in [
            ("/usr/bin/redis-cli ping", "cachebench redis-cli ping"),
            ("cachebench run a", "cachebench run a"),
            (
                "docker-entrypoint redis-server --port 1",
                "cachebench redis-server --port 1",
            ),
            (
                "docker-entrypoint --port 1",
                "cachebench redis-server --port 1",
            ),
            (
                "docker-entrypoint /etc/redis.conf",
                "cachebench redis-server /etc/redis.conf",
            ),
            ("docker-entrypoint cachebench run a", "cachebench run a"),
            ("docker-entrypoint run a", "cachebench run a"),
        ] {
            let args = with_subcommand(line.split(' ').map(OsString::from));
            assert_eq!(args.join(" ".as_ref()), OsString::from(expected));
        }
    }
}
