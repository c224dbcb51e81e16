//! The four rules of docs/command-line.md, for each row of the table with each subcommand and each kind of source that takes it.
//!
//! An option gets every pair of [`VALUES`] that `run` accepts for it, so a new row needs no entry here.

use cachebench_model::plan::Experiment;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

use clap::{CommandFactory as _, FromArgMatches as _};

use super::table::{ROWS, Row};
use crate::command_line::plan::sources::SourceArgs;
use crate::command_line::source::workload_args::WorkloadArgs;
use crate::command_line::{Arguments, one_line::bench, simulate};
use cachebench_model::plan::{Capacity, MEMORY_LIKE, Plan};
use cachebench_model::server_memory::ServerMemory;
use cachebench_simulator::{CacheSetting, CacheSize, variants};
use cachebench_workload::printed::Logins;
use cachebench_workload::{POLICY, Resolved, Setting};

const VALUES: [[&str; 2]; 11] = [
    ["20", "300"],
    ["3", "4"],
    ["6mb", "9mb"],
    ["0.5", "0.8"],
    ["10%", "30%"],
    ["2m", "1h"],
    ["2x", "5x"],
    ["100/s", "5k/s"],
    ["hash", "zset"],
    ["lru", "allkeys-lfu"],
    ["redis-7.4", "valkey-9.1"],
];

/// The first has only one phase with a rate, and the second has directives that options replace.
const FILES: [(&str, &str); 5] = [
    (
        "mix.yaml",
        "keys: { count: 500, type: set, elements: 2 }\nphases:\n  - save\n  - mix: { name: a, operations: get, on_miss: set, count: 50, \
         rate: 1k/s }\n  - read: { name: b, keys: uniform, count: 50 }",
    ),
    (
        "limited.yaml",
        "target: { embedded-cluster: { maxmemory: 4mb, maxmemory-policy: volatile-ttl } }\nkeys: 500\n\
         phases: [ mix: { operations: { get: 50%, set: 50% }, ttl: 5s, count: 50 } ]",
    ),
    (
        "traffic.yaml",
        "keys: { item: { count: 500, rate: 50/s, values: 1kb } }\nphases: [ traffic: { for: 1s } ]",
    ),
    ("table.csv", "time,key\n1,a\n2,b\n3,a\n"),
    (
        "app.monitor",
        "1799020800.1 [0 127.0.0.1:5] \"GET\" \"a:1\"\n1799020800.2 [0 127.0.0.1:5] \"SET\" \"a:1\" \"v\" \"EX\" \"60\"\n",
    ),
];

thread_local! {
    /// Building it takes longer than resolving a line.
    static PROGRAM: RefCell<clap::Command> = RefCell::new(Arguments::command());
}

/// All that decides the figures of one variant.
type Complete = (Plan, CacheSetting, Option<ServerMemory>);

/// What a command line comes to.
struct Outcome {
    variants: Vec<Complete>,
    /// The workload as `--print-workload` has it.
    text: String,
}

/// A variant in a form that does not depend on where its settings were written.
fn complete(plan: &Plan, cache: CacheSetting) -> Complete {
    let mut plan = plan.clone();
    let server = variants::server_of(&plan, Some(ServerMemory::USUAL));
    let cache_server = match cache.size {
        CacheSize::Bytes { server, .. } => server,
        _ => None,
    };
    plan.directives
        .retain(|own| !["maxmemory", POLICY, MEMORY_LIKE].contains(&own.name.as_str()));
    plan.directives.sort_by(|a, b| a.name.cmp(&b.name));
    plan.capacity = Capacity::AsConfigured;
    // A run of a trace generates keys only to find the `maxmemory` for a capacity in keys.
    if plan.has_trace() {
        plan.keys.count = 0;
        plan.loads_mut().for_each(|load| load.keys = 0..0);
    }
    plan.name.clear();
    plan.warnings.clear();
    plan.ignored_settings.clear();
    if !plan.has_given_rate() {
        plan.nominal_rate = None;
    }
    (plan, cache, cache_server.or(server))
}

fn as_written(experiment: &Experiment) -> anyhow::Result<Vec<Complete>> {
    let caches = variants::of_workload(experiment, Some(ServerMemory::USUAL))?;
    let all = experiment.plans().zip(caches);
    Ok(all.map(|(plan, cache)| complete(plan, cache)).collect())
}

fn resolve(words: &[String]) -> anyhow::Result<Outcome> {
    let line = ["cachebench"]
        .into_iter()
        .chain(words.iter().map(String::as_str));
    let matches = PROGRAM.with_borrow_mut(|program| program.try_get_matches_from_mut(line))?;
    let (subcommand, matches) = matches.subcommand().unwrap();
    let mut simulated = None;
    let resolved: Resolved = match subcommand {
        "bench" => bench::Arguments::from_arg_matches(matches)?.resolved()?,
        "plan" | "tune" | "fit" => SourceArgs::from_arg_matches(matches)?.resolved()?,
        "simulate" => {
            let (resolved, passes) = simulate::Arguments::from_arg_matches(matches)?.resolved()?;
            let variants = passes.iter().flat_map(|(plan, caches)| {
                let caches = caches.iter().enumerate();
                caches.map(|(index, cache)| complete(plan.plan(index), *cache))
            });
            simulated = Some(variants.collect());
            resolved
        }
        _ => WorkloadArgs::from_arg_matches(matches)?.resolved(Path::new(&words[1]))?,
    };
    Ok(Outcome {
        variants: simulated.map_or_else(|| as_written(&resolved.experiment), Ok)?,
        text: resolved.text(&mut Logins::default()),
    })
}

/// The settings at the top of a printed workload, each with its text.
fn top_settings(text: &str) -> BTreeMap<String, String> {
    let mut settings = BTreeMap::new();
    let mut key = "";
    for line in text.lines() {
        let mut rest = line;
        if !line.starts_with([' ', '-']) {
            (key, rest) = line.split_once(':').unwrap();
        }
        *settings.entry(key.to_owned()).or_insert_with(String::new) += &format!("{rest}\n");
    }
    settings
}

/// The `--set` options that turn the workload `before` into `after`.
fn sets_between(before: &str, after: &str) -> Vec<String> {
    let before = top_settings(before);
    let changed = top_settings(after).into_iter();
    // The comment keeps the indentation of a block, which `--set` would trim from its first line.
    changed
        .filter(|(key, text)| before.get(key) != Some(text))
        .map(|(key, text)| format!("--set={key}=#\n{text}"))
        .collect()
}

/// One option with two values, after the words of a command line.
struct Case<'a> {
    start: Vec<String>,
    row: &'a Row,
    values: [&'a str; 2],
    folder: &'a Path,
}

impl Case<'_> {
    fn with(&self, value: Option<&str>, more: &[String]) -> anyhow::Result<Outcome> {
        let option = value.map(|value| format!("{}={value}", self.row.names[0]));
        resolve(&[&self.start, option.as_slice(), more].concat())
    }

    /// Returns the rules that are broken, or `None` if the option is refused.
    fn broken_rules(&self) -> Option<Vec<&'static str>> {
        let [first, second] = self.values.map(|value| self.with(Some(value), &[]).ok());
        let (first, second) = first.zip(second)?;
        let is_like = |outcome: anyhow::Result<Outcome>, expected: &[Complete]| {
            outcome.is_ok_and(|outcome| outcome.variants == expected)
        };
        let mut broken = Vec::new();
        if self.is_for_the_plan() && first.text == second.text {
            return Some(broken);
        }
        let mut sets = sets_between(&first.text, &second.text);
        if sets.is_empty() {
            // A simulation chooses its caches after the workload is read, so a run tells their settings.
            let run = Case {
                start: vec![
                    "run".to_owned(),
                    self.folder.join("mix.yaml").display().to_string(),
                ],
                ..*self
            };
            let [first, second] = self
                .values
                .map(|value| run.with(Some(value), &[]).unwrap().text);
            sets = sets_between(&first, &second);
            sets.retain(|set| !set.starts_with("--set=target"));
        } else if !is_like(self.printed(&second.text), &second.variants) {
            broken.push("an option means the same as its setting in a file");
        }
        // The target of this file has a size, which would also win over the size that a simulation starts with.
        sets.retain(|set| !(set.contains("maxmemory:") && self.start[0] == "simulate"));
        if !sets.is_empty() && !is_like(self.with(Some(self.values[0]), &sets), &second.variants) {
            broken.push("--set wins over an option");
        }
        let both = [first.variants.as_slice(), &second.variants].concat();
        let list = self.with(Some(&self.values.join(",")), &[]);
        if self.compares_lists() && !is_like(list, &both) {
            broken.push("a list equals one run for each value");
        }
        if first.variants == second.variants {
            broken.push("an option is applied or refused");
        }
        Some(broken)
    }

    fn printed(&self, text: &str) -> anyhow::Result<Outcome> {
        let file = self.folder.join("printed.yaml");
        std::fs::write(&file, text)?;
        let mut words = vec![
            self.start[0].replace("bench", "run"),
            file.display().to_string(),
        ];
        words.extend(
            self.start
                .iter()
                .filter(|word| word.starts_with("--capacity"))
                .cloned(),
        );
        resolve(&words)
    }

    fn compares_lists(&self) -> bool {
        self.row.value_name.ends_with(",...")
            && !super::WITHOUT_VARIANTS.contains(&self.start[0].as_str())
    }

    /// `plan` and `fit` take these options as facts about today and as the question, and not as settings of the workload.
    fn is_for_the_plan(&self) -> bool {
        ["plan", "tune", "fit"].contains(&self.start[0].as_str())
            && [Setting::Policy, Setting::MemoryLike, Setting::Rate].contains(&self.row.setting)
    }
}

/// The command lines of a subcommand without options, one for each kind of source.
fn starts(subcommand: &str, setting: Setting, folder: &Path) -> Vec<Vec<String>> {
    let files = FILES
        .iter()
        .map(|(name, _)| folder.join(name).display().to_string());
    let mut sources: Vec<String> = match subcommand {
        "bench" => vec![
            "--target=embedded -r 500".to_owned(),
            "--target=embedded -t set,get".to_owned(),
            "--target=embedded --set=keys.type=hash".to_owned(),
        ],
        "plan" | "tune" | "fit" => files.filter(|file| file.ends_with(".yaml")).collect(),
        _ => files.collect(),
    };
    if ["simulate", "plan"].contains(&subcommand) && setting != Setting::Keys {
        sources.push("--keys=500".to_owned());
    }
    if setting == Setting::Type {
        sources.retain(|source| !source.contains("keys.type"));
    }
    // Without a size, a simulation would compare its own.
    let size = if subcommand == "simulate" && setting != Setting::Capacity {
        " --capacity=12mb"
    } else {
        ""
    };
    let words = |source: &String| {
        format!("{subcommand} {source}{size}")
            .split(' ')
            .map(str::to_owned)
            .collect()
    };
    sources.iter().map(words).collect()
}

fn check_rules(subcommands: &[&str]) {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    for (name, text) in FILES {
        std::fs::write(folder.join(name), text).unwrap();
    }
    let mut failures = Vec::new();
    for row in ROWS.iter().filter(|row| row.setting != Setting::Path) {
        let is_for_run = |values: &[&str; 2]| {
            let mut starts = starts("run", row.setting, folder).into_iter();
            starts.any(|start| {
                let case = Case {
                    start,
                    row,
                    values: *values,
                    folder,
                };
                values
                    .iter()
                    .all(|value| case.with(Some(value), &[]).is_ok())
            })
        };
        let pairs: Vec<_> = VALUES.into_iter().filter(is_for_run).take(3).collect();
        assert!(
            !pairs.is_empty(),
            "add two values for {} to VALUES",
            row.names[0]
        );
        for subcommand in subcommands
            .iter()
            .filter(|name| super::argument(row, name).is_some())
        {
            let mut is_taken = false;
            for start in starts(subcommand, row.setting, folder) {
                for values in &pairs {
                    let case = Case {
                        start: start.clone(),
                        row,
                        values: *values,
                        folder,
                    };
                    let broken = case.broken_rules();
                    is_taken |= broken.is_some();
                    let line = format!("{} {} {values:?}", start.join(" "), row.names[0]);
                    failures.extend(
                        broken
                            .into_iter()
                            .flatten()
                            .map(|rule| format!("{line}: {rule}")),
                    );
                }
            }
            assert!(
                is_taken,
                "{subcommand} refuses {} for every source",
                row.names[0]
            );
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn the_rules_hold_for_runs() {
    check_rules(&["run", "check", "gate", "bench"]);
}

#[test]
fn the_rules_hold_for_simulations() {
    check_rules(&["simulate"]);
}

#[test]
fn the_rules_hold_for_plans() {
    check_rules(&["plan", "tune", "fit"]);
}
