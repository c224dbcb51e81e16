//! `cachebench examples`: lists the example workloads with their questions.

use schemars::JsonSchema;
use serde::Serialize;

use super::exit_code::Exit;
use super::output_format::Format;
use super::terminal;
use cachebench_report::text::wrap;
use cachebench_workload::examples;

/// The name and version of the JSON format that `cachebench examples` prints.
const SCHEMA: &str = "cachebench.examples/1";

const NEXT_STEPS: &str = "\
`cachebench run NAME` runs an example.
`cachebench init NAME` writes a copy to edit.";

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    format: Format,
}

/// The JSON output of `cachebench examples`.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Examples {
    /// The name and version of this format: `cachebench.examples/1`.
    schema: &'static str,
    /// All examples, in alphabetical order.
    examples: Vec<Example>,
}

/// A workload that is a part of the program.
#[derive(Debug, Serialize, JsonSchema)]
struct Example {
    /// The name that commands accept instead of a file.
    name: &'static str,
    /// The question that the example answers.
    question: &'static str,
}

pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    let examples = examples::all().map(|example| Example {
        name: example.name(),
        question: example.question(),
    });
    let examples: Vec<Example> = examples.collect();
    if arguments.format.is_json() {
        let schema = SCHEMA;
        arguments.format.print(&Examples { schema, examples })?;
        return Ok(Exit::Done);
    }
    let longest = examples.iter().map(|example| example.name.len()).max();
    let width = longest.unwrap_or_default() + 2;
    let lines = examples.iter().map(|Example { name, question }| {
        // In a pipe, each example stays on one line, for grep.
        let question = match terminal::is_result_piped() {
            true => (*question).to_owned(),
            false => wrap(question, &" ".repeat(width), terminal::columns()),
        };
        format!("{name:width$}{question}\n")
    });
    terminal::result(&format!("{}\n{NEXT_STEPS}", lines.collect::<String>()))?;
    Ok(Exit::Done)
}
