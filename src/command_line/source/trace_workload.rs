//! The workload that stands for a trace which is given to `run`, `check` or `gate` without a workload file.

use std::path::Path;
use std::sync::Once;

use super::trace_args::ReadingArgs;
use crate::command_line::options::option_values::List;
use crate::command_line::terminal;
use cachebench_model::plan::{Capacity, MEMORY_LIKE, Plan, Target, TraceFormat};
use cachebench_support::input::BadInput;
use cachebench_support::words;
use cachebench_support::yaml_text::Map;
use cachebench_targets as targets;
use cachebench_workload::{self as workload, Overrides, load_with_support};

/// Enough for the recorded rate of most applications on a server nearby.
const CLIENTS: u64 = 16;

#[derive(Debug, clap::Args)]
pub(crate) struct ReplayArgs {
    /// Size of the cache: a number of keys such as 10k, or bytes such as 64mb; several sizes, separated by commas, are
    /// compared [default: as in the workload, or no limit]
    #[arg(long, value_name = "SIZE,...", value_delimiter = ',')]
    pub(crate) capacity: Vec<String>,
    /// Eviction policy, such as allkeys-lfu; several, separated by commas, are compared [default: as in the workload; with
    /// --capacity, allkeys-lru]
    #[arg(long, value_name = "POLICY,...", value_delimiter = ',')]
    policy: Vec<String>,
    /// Make the embedded server count memory like this server, such as redis-8.8 or valkey-9.1
    #[arg(long, value_name = "SERVER")]
    memory_like: Option<String>,
    /// Size of values, such as 2kb; several are compared. A trace keeps the sizes that it has [default: as in the workload, or 100 bytes]
    #[arg(long, value_name = "SIZE,...", value_parser = sizes)]
    values: Option<List<u64>>,
    /// Replay speed of a trace, such as 10x or as_fast_as_possible [default: as fast as possible on the embedded server, whose
    /// clock follows the trace; otherwise as recorded]
    #[arg(long, value_name = "SPEED")]
    speed: Option<String>,
    #[command(flatten)]
    pub(crate) reading: ReadingArgs,
}

fn sizes(text: &str) -> Result<List<u64>, String> {
    List::parse(text, workload::bytes)
}

/// Warns of a `--capacity` such as `64M`, which is a size in Docker and Java, but a number of keys here.
pub(crate) fn warn_of_millions(capacities: &[String]) {
    // Some commands read the option for each of several files or targets.
    static WARNED: Once = Once::new();
    let is_millions = |text: &&String| {
        text.ends_with(['M', 'G']) && matches!(workload::capacity(text), Ok(Capacity::Keys(_)))
    };
    if let Some(text) = capacities.iter().find(is_millions) {
        let keys = text.replace('M', " million").replace('G', " billion");
        let warning = format!(
            "--capacity {text} means {keys} keys; for bytes, write {}b",
            text.to_lowercase()
        );
        WARNED.call_once(|| terminal::warning(&warning));
    }
}

impl ReplayArgs {
    /// Returns the plan that replays `trace`, with the `overrides` that a workload would get. `has_targets` tells whether --target is repeated.
    pub(crate) fn plan(
        &self,
        trace: &Path,
        overrides: &Overrides,
        has_targets: bool,
    ) -> anyhow::Result<Plan> {
        self.values
            .iter()
            .for_each(|list| list.warn_if_ambiguous("--values"));
        let source = self.reading.source(trace, &[])?;
        let is_embedded = (overrides.target.as_ref())
            .is_none_or(|target| target == Target::EMBEDDED)
            && !has_targets;
        let is_paced = source.format.has_times() && source.format != TraceFormat::Kvcache;
        let speed = match is_paced && !is_embedded {
            true => "1x",
            false => "as_fast_as_possible",
        };
        let mut overrides = overrides.clone();
        let mut settings = self.settings()?;
        settings.extend((self.speed.iter()).map(|speed| format!("phases.replay.speed={speed}")));
        overrides.set.splice(..0, settings);
        // The real format replaces this one below. Until then it only matters whether the trace has times.
        let format = if source.format.has_times()
            || matches!(source.on_miss, super::trace_args::OnMiss::Learn)
        {
            "monitor"
        } else {
            "ids"
        };
        let replay = Map::of("file", "trace")
            .with("format", format)
            .with("on_miss", source.on_miss.word())
            .with("speed", speed)
            // With one request in flight, the result is the same in every run.
            .with("clients", if is_embedded { 1 } else { CLIENTS });
        let phases = vec![Map::block().with("replay", replay)];
        // The default is no option, so that a target or a `compare` may replace it.
        let target = match self.capacity.is_empty() || !self.policy.is_empty() {
            true => Map::of("target", "embedded"),
            false => Map::of(
                "target",
                Map::of("embedded", Map::of(workload::POLICY, "allkeys-lru")),
            ),
        };
        let yaml = target.with("phases", phases).text() + "\n";
        let no_file = |name: &str| Err(format!("{name} cannot be read without a workload file"));
        let name = format!("{}.yaml", source.name);
        let plan = load_with_support(
            &name,
            &yaml,
            &overrides,
            &no_file,
            &targets::directive_support,
        )?;
        Ok(source.replayed_by(plan))
    }

    /// The arguments for the cache, in the form of `--set`.
    fn settings(&self) -> Result<Vec<String>, BadInput> {
        let directive = |name: &str, values: &[String]| match values {
            [] => None,
            [value] => Some(format!("target.embedded.{name}={value}")),
            _ => Some(format!("compare.{name}=[{}]", values.join(", "))),
        };
        let parse = |text: &String| {
            workload::capacity(text).map_err(|error| BadInput(format!("--capacity: {error}")))
        };
        let sizes = self
            .capacity
            .iter()
            .map(parse)
            .collect::<Result<Vec<_>, _>>()?;
        let capacity = match sizes[..] {
            [Capacity::Keys(keys)] => Some(format!("capacity.keys={keys}")),
            [Capacity::Bytes(bytes)] => Some(format!("capacity.bytes={bytes}")),
            _ if sizes.iter().any(|size| matches!(size, Capacity::Keys(_))) => {
                Some(format!("compare.capacity=[{}]", self.capacity.join(", ")))
            }
            _ => directive("maxmemory", &self.capacity),
        };
        let in_full = |name: &String| match name.starts_with("allkeys-")
            || name.starts_with("volatile-")
            || name == "noeviction"
        {
            true => name.clone(),
            false => {
                workload::full_policy(name).map_or_else(|| format!("allkeys-{name}"), str::to_owned)
            }
        };
        let policies: Vec<String> = self.policy.iter().map(in_full).collect();
        let policy = directive(workload::POLICY, &policies);
        let memory = directive("memory-like", self.memory_like.as_slice());
        let values = self.values.as_ref().map(|sizes| match sizes.only() {
            Some(size) => format!("values.fixed={size}b"),
            None => format!("compare.values=[{}]", self.value_sizes().join(", ")),
        });
        Ok([capacity, policy, memory, values]
            .into_iter()
            .flatten()
            .collect())
    }

    fn value_sizes(&self) -> Vec<String> {
        self.values
            .iter()
            .flat_map(|sizes| sizes.values.iter().copied())
            .map(words::bytes)
            .collect()
    }

    /// For each option that describes the cache: whether it is given, its name, and a key that it replaces.
    pub(crate) fn of_cache(&self) -> [(bool, &'static str, &'static str); 6] {
        let (policy, capacity) = (!self.policy.is_empty(), !self.capacity.is_empty());
        [
            (policy, "--policy", workload::POLICY),
            (policy, "--policy", "policy"),
            (capacity, "--capacity", "capacity"),
            (capacity, "--capacity", "maxmemory"),
            (self.memory_like.is_some(), "--memory-like", MEMORY_LIKE),
            (self.values.is_some(), "--values", "fixed"),
        ]
    }

    /// What these options change in the workload of `plan`: each with a path and a value as for `--set`.
    pub(crate) fn changes(&self, plan: &Plan) -> Vec<(&'static str, String, String)> {
        let is_compared = |name: &str| {
            let mut directives = plan.variants.iter().flat_map(|one| &one.directives);
            directives.any(|one| one.name == name)
                || plan.matrix().dimensions.iter().any(|one| one.name == name)
        };
        let has =
            |name: &str| is_compared(name) || plan.directives.iter().any(|one| one.name == name);
        // A setting that the workload compares stays in the labels, which its expectations may name.
        let change = |option, name: &str, key: Option<&str>, values: &[String]| match (values, key)
        {
            ([], _) => None,
            ([value], Some(key)) if !is_compared(name) => {
                Some((option, key.to_owned(), value.clone()))
            }
            _ => Some((
                option,
                format!("compare.{name}"),
                format!("[{}]", values.join(", ")),
            )),
        };
        let is_bytes = |text: &String| matches!(workload::capacity(text), Ok(Capacity::Bytes(_)));
        let capacity = match has("maxmemory") && self.capacity.iter().all(is_bytes) {
            true => change("--capacity", "maxmemory", None, &self.capacity),
            false => change("--capacity", "capacity", Some("capacity"), &self.capacity),
        };
        let has_policy = has(workload::POLICY)
            || is_compared("target")
            || plan.target.is_external()
            || plan.is_on_memcached();
        let default = (capacity.is_some() && !has_policy)
            .then(|| ("--capacity", "policy".to_owned(), "allkeys-lru".to_owned()));
        let policy = change("--policy", workload::POLICY, Some("policy"), &self.policy).or(default);
        let memory = change(
            "--memory-like",
            MEMORY_LIKE,
            None,
            self.memory_like.as_slice(),
        );
        // Only for a trace has `100,10kb` ever been one size. A compared size keeps the other settings of `values`.
        let sizes = self
            .values
            .as_ref()
            .and_then(List::parts)
            .unwrap_or_else(|| self.value_sizes());
        let values = change("--values", "values", None, &sizes);
        [capacity, policy, memory, values]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Returns an error for arguments that would have no effect, because `source` is a workload.
    pub(crate) fn refuse_for(&self, source: &Path) -> Result<(), BadInput> {
        if self.speed.is_some() {
            return Err(BadInput(format!(
                "--speed is for a trace without a workload, but {} is a workload; leave it out, or write `speed` in the workload",
                source.display()
            )));
        }
        self.reading.refuse_for(source)
    }

    pub(crate) fn is_any(&self) -> bool {
        self.speed.is_some()
            || self.of_cache().iter().any(|(is_given, ..)| *is_given)
            || self.reading.is_any()
    }
}
