//! `cachebench completions` and `cachebench man`, both generated from the definition of the command line.

use std::io::Write as _;
use std::path::Path;

use clap::CommandFactory as _;
use schemars::JsonSchema;
use serde::Serialize;

use super::options::output_format::Format;
use super::options::shared::Out;
use super::{Arguments as CommandLine, exit_code::Exit, terminal};
use cachebench_files::write::write_file;

#[derive(Debug, clap::Args)]
pub(super) struct Completions {
    /// The shell that will use the script
    shell: clap_complete::Shell,
    #[command(flatten)]
    format: Format,
}

#[derive(Debug, clap::Args)]
pub(super) struct Man {
    #[command(flatten)]
    out: Out,
    #[command(flatten)]
    format: Format,
}

/// The name and version of the JSON format that `cachebench completions` and `cachebench man` print.
const SCHEMA: &str = "cachebench.printed/1";

/// The JSON output of `completions` and `man`.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Printed {
    /// The name and version of this format: `cachebench.printed/1`.
    schema: String,
    /// The completion script or the manual page in troff format; empty if files were written.
    text: String,
    /// The paths of the written files.
    files: Vec<String>,
}

fn print_output(format: Format, text: String, files: Vec<String>) -> anyhow::Result<Exit> {
    if format.is_json() {
        let schema = SCHEMA.to_owned();
        format.print(&Printed {
            schema,
            text,
            files,
        })?;
    } else if files.is_empty() {
        terminal::result(text.trim_end())?;
    }
    Ok(Exit::Done)
}

pub(super) fn completions(arguments: &Completions) -> anyhow::Result<Exit> {
    let mut script = Vec::new();
    clap_complete::generate(
        arguments.shell,
        &mut CommandLine::command(),
        "cachebench",
        &mut script,
    );
    let script = String::from_utf8_lossy(&script).into_owned();
    print_output(arguments.format, script, Vec::new())
}

/// Prints the manual page, or writes one page per subcommand.
pub(super) fn man(arguments: &Man) -> anyhow::Result<Exit> {
    let mut command = CommandLine::command();
    // Only after `build` do the subcommands have their full names, such as `cachebench run`.
    command.build();
    let Some(folder) = &*arguments.out else {
        return print_output(arguments.format, page(&command)?, Vec::new());
    };
    let shown = command.get_subcommands().filter(|one| !one.is_hide_set());
    let files = std::iter::once(&command)
        .chain(shown)
        .map(|one| write_page(one, folder))
        .collect::<anyhow::Result<Vec<String>>>()?;
    print_output(arguments.format, String::new(), files)
}

fn page(command: &clap::Command) -> anyhow::Result<String> {
    let mut page = Vec::new();
    clap_mangen::Man::new(command.clone()).render(&mut page)?;
    Ok(String::from_utf8_lossy(&page).into_owned())
}

fn write_page(command: &clap::Command, folder: &Path) -> anyhow::Result<String> {
    let name = command
        .get_display_name()
        .unwrap_or_else(|| command.get_name());
    let page = page(command)?;
    let file = write_file(&folder.join(format!("{name}.1")), |out| {
        out.write_all(page.as_bytes())
    })?;
    Ok(file.display().to_string())
}
