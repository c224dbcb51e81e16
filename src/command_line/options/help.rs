//! The layout of `cachebench --help`. clap cannot group subcommands, so their list is made here.

use std::fmt::Write as _;

use clap::Subcommand as _;

use crate::command_line::{Command, terminal};
use cachebench_report::text::wrap;

const JOBS: [(&str, &[&str]); 6] = [
    ("Measure a cache", &["run", "bench", "memtier"]),
    ("Write a workload", &["examples", "init", "check", "fit"]),
    (
        "Choose a size and a policy",
        &["simulate", "tune", "plan", "record", "capture"],
    ),
    (
        "Read and judge results",
        &["report", "compare", "gate", "trend", "merge", "export"],
    ),
    ("Run a server", &["serve", "cluster", "redis-cli"]),
    (
        "Look up and set up",
        &["schema", "completions", "man", "help"],
    ),
];

const NAME_WIDTH: usize = 13;

pub(crate) fn template() -> String {
    let all = Command::augment_subcommands(clap::Command::new("cachebench"))
        .subcommand(clap::Command::new("help").about("Print the options of a subcommand"));
    let (header, literal) = (
        all.get_styles().get_header(),
        all.get_styles().get_literal(),
    );
    let (indent, columns) = (" ".repeat(NAME_WIDTH + 2), terminal::columns());
    let mut text = "{before-help}{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (job, names) in JOBS {
        let _ = writeln!(text, "\n{header}{job}:{header:#}");
        for name in names {
            let about = all.find_subcommand(name).and_then(clap::Command::get_about);
            let about = wrap(
                &about.map(ToString::to_string).unwrap_or_default(),
                &indent,
                columns,
            );
            let _ = writeln!(text, "  {literal}{name:NAME_WIDTH$}{literal:#}{about}");
        }
    }
    format!("{text}\n{header}Options:{header:#}\n{{options}}{{after-help}}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_subcommand_has_one_job() {
        let all = Command::augment_subcommands(clap::Command::new("cachebench"));
        for one in all.get_subcommands().filter(|one| !one.is_hide_set()) {
            let jobs = JOBS
                .iter()
                .filter(|(_, names)| names.contains(&one.get_name()));
            assert_eq!(jobs.count(), 1, "{one}");
        }
    }
}
