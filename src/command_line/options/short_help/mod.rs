//! `-h` of the subcommands whose full help is longer than two screens.
//!
//! A text beside this file explains the common options. The names of all others are added from the
//! definition of the command line, so that none is missing.

use std::ffi::OsString;

use clap::error::ErrorKind;

use cachebench_report::text::wrap;

/// The width of the texts.
const COLUMNS: usize = 80;

const TEXTS: [(&str, &str); 11] = [
    ("bench", include_str!("bench.txt")),
    ("check", include_str!("check.txt")),
    ("fit", include_str!("fit.txt")),
    ("gate", include_str!("gate.txt")),
    ("memtier", include_str!("memtier.txt")),
    ("plan", include_str!("plan.txt")),
    ("record", include_str!("record.txt")),
    ("redis-cli", include_str!("redis-cli.txt")),
    ("run", include_str!("run.txt")),
    ("simulate", include_str!("simulate.txt")),
    ("tune", include_str!("tune.txt")),
];

/// The help to print instead of clap's `usage`, if `args` ask for the short one.
pub(crate) fn instead_of(
    usage: &clap::Error,
    args: &[OsString],
    program: clap::Command,
) -> Option<clap::Error> {
    let [_, name, rest @ ..] = args else {
        return None;
    };
    // Where -h names a host, as in the tools of Redis, it asks for help only if it stands alone.
    let flag = rest
        .iter()
        .find(|word| *word == "-h" || *word == "--help")?;
    let is_help =
        usage.kind() == ErrorKind::DisplayHelp && !rest.iter().any(|word| word == "--help");
    (flag == "-h" && (is_help || rest.len() == 1)).then_some(())?;
    let (name, text) = TEXTS.into_iter().find(|(known, _)| name == known)?;
    let program = program.mut_subcommand(name, |command| {
        let help = page(&command, text);
        command.override_help(help)
    });
    program
        .try_get_matches_from(["cachebench", "help", name])
        .err()
}

fn page(command: &clap::Command, text: &str) -> String {
    let explained: Vec<_> = options_in(text).collect();
    let others: Vec<_> = command
        .get_arguments()
        .filter(|option| !option.is_hide_set())
        .map(names)
        .filter(|names| {
            !names
                .iter()
                .any(|name| name == "--help" || explained.contains(&name.as_str()))
        })
        .filter_map(|names| names.into_iter().next())
        .collect();
    let about = command
        .get_about()
        .map(ToString::to_string)
        .unwrap_or_default();
    format!(
        "{}\n\n{text}\nMore options, which --help explains:\n  {}\n",
        wrap(&about, "", COLUMNS),
        wrap(&others.join(" "), "  ", COLUMNS - 2)
    )
}

fn names(option: &clap::Arg) -> Vec<String> {
    let long = option.get_long().map(|name| format!("--{name}"));
    long.into_iter()
        .chain(option.get_short().map(|letter| format!("-{letter}")))
        .collect()
}

/// The options with which lines of `text` begin.
fn options_in(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .filter(|line| line.starts_with("  -"))
        .filter_map(|line| line.split_whitespace().next())
}
