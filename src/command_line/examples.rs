//! `cachebench examples`: lists the example workloads with their questions.

use schemars::JsonSchema;
use serde::Serialize;

use super::exit_code::Exit;
use super::options::output_format::Format;
use super::terminal;
use cachebench_report::text::wrap;
use cachebench_workload::examples;

/// The name and version of the JSON format that `cachebench examples` prints.
const SCHEMA: &str = "cachebench.examples/1";

const NEXT_STEPS: &str = "\
`cachebench run NAME` runs an example.
`cachebench init NAME` writes a copy to edit.";

/// The tasks, each with its examples and the one to try first at the front. The last task gets all other examples.
const TASKS: [(&str, &str); 5] = [
    (
        "Choose an eviction policy",
        "lru_flood policies moving_readers shared_cache lru_samples lru_exact redis_or_memcached hosted_flood write_flood",
    ),
    (
        "Size a cache",
        "visitors black_friday leaderboard zipf_read zipf_definitions",
    ),
    ("Protect a database", "shop stampede ttl_jitter shop_outage"),
    (
        "Run a cluster",
        "cluster_failover what_clients_see failover_hit_ratio restart_empties_cache cluster_growth add_a_node cluster_reshard hot_slot",
    ),
    ("Measure other traffic", "queue rate_limiter fan_out intact"),
];

/// Returns the index of an example's task, and its place there.
fn place(name: &str) -> (usize, usize) {
    let mut tasks = TASKS.iter().enumerate();
    let listed = tasks.find_map(|(task, (_, names))| {
        Some((task, names.split(' ').position(|listed| listed == name)?))
    });
    listed.unwrap_or((TASKS.len() - 1, usize::MAX))
}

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
    let mut examples: Vec<Example> = examples.collect();
    if arguments.format.is_json() {
        let schema = SCHEMA;
        arguments.format.print(&Examples { schema, examples })?;
        return Ok(Exit::Done);
    }
    let longest = examples.iter().map(|example| example.name.len()).max();
    let width = longest.unwrap_or_default() + 2;
    examples.sort_by_key(|example| place(example.name));
    let line = |Example { name, question }: &Example| {
        // In a pipe, each example stays on one line, for grep.
        let question = match terminal::is_result_piped() {
            true => (*question).to_owned(),
            false => wrap(question, &" ".repeat(width), terminal::columns()),
        };
        format!("{name:width$}{question}\n")
    };
    let tasks = TASKS.iter().enumerate().map(|(task, (title, _))| {
        let own = examples
            .iter()
            .filter(|example| place(example.name).0 == task);
        format!("{title}:\n{}\n", own.map(line).collect::<String>())
    });
    terminal::result(&format!("{}{NEXT_STEPS}", tasks.collect::<String>()))?;
    Ok(Exit::Done)
}
