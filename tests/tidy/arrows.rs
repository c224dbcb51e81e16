//! Checks the dependencies between modules that `ARCHITECTURE.md` describes, and which modules may do I/O, print or
//! read the clock.

use std::path::Path;

use crate::report;
use crate::source::Source;
use crate::tree::{Module, is_within, modules_of, read, root};

/// A module and the modules that it may use.
type Arrows = (&'static str, &'static [&'static str]);

/// All modules of the root crate, each with the modules that it may use. For a module without an entry of its own, such as
/// `load::loadgen::worker`, the entry of its parent applies. A folder uses only folders before it.
#[rustfmt::skip]
const ROOT: &[Arrows] = &[
    ("support", &[]),
    ("model", &["support"]),
    ("model::stats", &["model::plan", "model::recording::records", "support"]),
    ("model::plan", &["model::command_table", "support"]),
    ("requests", &["model", "support"]),
    ("requests::workload", &["model::command_table", "model::limits", "model::plan", "model::server_memory", "model::stats", "support"]),
    ("requests::traffic", &["model::plan", "support"]),
    ("requests::trace", &["model::command_table", "model::plan", "requests::workload::bytes", "requests::workload::duration", "support"]),
    ("requests::phase", &["model", "requests::traffic", "support"]),
    ("stored", &["model", "requests::trace", "requests::workload::expression", "support"]),
    ("verdicts", &["model", "requests::traffic", "requests::workload", "support"]),
    ("load", &["model", "requests", "support", "verdicts"]),
    ("load::loadgen", &["model", "requests::key_uses", "requests::phase", "requests::reactions", "requests::trace", "requests::traffic", "support", "verdicts::survival"]),
    ("load::targets", &["load::loadgen", "model", "requests::phase", "requests::traffic", "requests::workload::permission", "support"]),
    ("load::origin", &["load::loadgen::StopFlag", "load::loadgen::tls", "load::targets::child_process", "model::plan", "requests::traffic", "support"]),
    ("load::application", &["load::loadgen", "load::origin", "model", "requests::phase", "requests::traffic", "support"]),
    ("load::read_back", &["load::loadgen", "model", "support"]),
    ("load::parts", &["load::loadgen", "load::targets", "model", "requests::traffic", "support"]),
    ("prediction", &["model", "requests", "support"]),
    ("prediction::execution", &["model", "requests::key_numbers", "requests::numbered_keys", "requests::trace", "requests::traffic", "support"]),
    ("prediction::sizing", &["model", "requests::workload::bytes", "requests::workload::duration", "requests::workload::number", "support"]),
    ("prediction::simulate", &["model", "prediction::execution", "prediction::sizing::capture", "prediction::sizing::scaled_traffic", "prediction::sizing::touches", "requests", "support", "verdicts"]),
    ("prediction::usage", &["model", "prediction::execution", "requests::key_pattern", "requests::reactions", "requests::trace", "support"]),
    ("prediction::capture", &["load::loadgen", "load::targets", "model", "prediction::sizing::capture", "prediction::sizing::key_sample", "requests", "support"]),
    ("prediction::record", &["load::loadgen", "load::targets", "model", "requests", "support"]),
    ("prediction::workload_writer", &["model", "prediction::execution", "prediction::sizing", "requests", "support"]),
    ("output", &["model", "prediction::sizing::answer", "prediction::sizing::contents", "prediction::sizing::details", "prediction::sizing::outlook", "prediction::usage::table", "requests::traffic",
        "requests::workload::tolerance", "stored::own_files", "stored::write", "support", "verdicts::gate"]),
    ("output::plot", &["model", "prediction::sizing::answer", "prediction::sizing::details", "prediction::sizing::outlook", "support", "verdicts::gate"]),
    ("command_line", &["load", "model", "output", "prediction", "requests", "stored", "support", "verdicts"]),
    // Its old paths lead to released ones, which are at the root of the crate.
    ("released", &["command_line", "load", "model", "output", "prediction", "requests", "stored", "support", "verdicts"]),
    ("main", &[]),
];

/// Every module of the server crate, with the modules that it may use. A module may only use modules that come earlier
/// in this list.
const SERVER: &[Arrows] = &[
    ("clock", &[]),
    ("log", &[]),
    ("system", &[]),
    ("text", &[]),
    ("resp", &["text"]),
    ("cluster", &["log", "text"]),
    ("types", &["system"]),
    ("rdb", &["text", "types"]),
    ("command_info", &["resp", "text"]),
    ("memory_model", &["text", "types"]),
    ("keyspace", &["memory_model", "rdb", "system", "types"]),
    ("acl", &["command_info", "resp", "system", "text"]),
    (
        "config",
        &[
            "acl",
            "command_info",
            "keyspace",
            "memory_model",
            "resp",
            "system",
            "types",
        ],
    ),
    (
        "scripting",
        &["clock", "cluster", "command_info", "log", "resp", "text"],
    ),
    (
        "server",
        &[
            "acl",
            "clock",
            "cluster",
            "command_info",
            "config",
            "keyspace",
            "log",
            "memory_model",
            "rdb",
            "resp",
            "scripting",
            "system",
            "text",
            "types",
        ],
    ),
    (
        "persistence",
        &[
            "clock",
            "config",
            "keyspace",
            "log",
            "rdb",
            "resp",
            "scripting",
            "server",
            "system",
            "text",
            "types",
        ],
    ),
    ("replication", &["keyspace", "log", "rdb", "resp", "server"]),
    (
        "cluster_member",
        &["cluster", "command_info", "keyspace", "log", "server"],
    ),
    (
        "slot_migration",
        &["cluster", "keyspace", "log", "rdb", "resp", "server"],
    ),
    ("lifecycle", &["cluster", "log", "resp", "server"]),
    (
        "command",
        &[
            "acl",
            "clock",
            "cluster",
            "command_info",
            "config",
            "keyspace",
            "lifecycle",
            "log",
            "persistence",
            "rdb",
            "replication",
            "resp",
            "scripting",
            "server",
            "system",
            "text",
            "types",
        ],
    ),
    (
        "net",
        &[
            "acl",
            "clock",
            "cluster",
            "command",
            "command_info",
            "config",
            "keyspace",
            "log",
            "persistence",
            "resp",
            "server",
            "slot_migration",
            "system",
            "types",
        ],
    ),
    (
        "embed",
        &[
            "acl",
            "clock",
            "cluster",
            "command",
            "command_info",
            "config",
            "keyspace",
            "log",
            "net",
            "persistence",
            "resp",
            "server",
            "system",
            "types",
        ],
    ),
];

/// A restricted feature, such as printing: the paths that provide it, the modules that may use it, and its name.
type Privilege = (
    &'static [&'static str],
    &'static [&'static str],
    &'static str,
);

/// Features that only some modules of the root crate may use.
const PRIVILEGES: &[Privilege] = &[
    (
        &["std::env"],
        &["command_line", "main"],
        "read the environment",
    ),
    (
        &["std::process::exit", "process::exit"],
        &["command_line"],
        "end the process",
    ),
    (
        &[
            "std::io::stdout",
            "std::io::stderr",
            "io::stdout",
            "io::stderr",
            "anstream",
        ],
        &["command_line"],
        "print",
    ),
    (
        &["embedded_server"],
        &[
            "load::targets",
            "command_line",
            "prediction::capture::rdb",
            "prediction::record",
            "prediction::execution",
            "requests::reactions::uses",
            "prediction::planning::patterns",
            "model::server_memory",
        ],
        "name the server crate, which is known through a socket",
    ),
    (&["sysinfo"], &["support::system"], "describe the machine"),
    (&["maud"], &["output::report"], "write HTML"),
    (
        &["anyhow"],
        &["command_line"],
        "forget the type of an error",
    ),
    (
        &["rand::rng", "rand::random", "rand::thread_rng"],
        &[],
        "draw what does not come from the run's seed",
    ),
];

/// The modules whose results depend only on their inputs.
const PURE: &[&str] = &[
    "requests::workload",
    "requests::traffic",
    "requests::trace",
    "model::stats",
    "model::plan",
    "model::command_table",
    "model::server_memory",
    "model::usage",
    "verdicts",
    "model::recording::metric",
    "model::recording::records",
    "model::recording::provenance",
    "prediction::sizing",
];

/// The paths that the modules in [`PURE`] must not use, since they provide files, sockets or clocks.
const IMPURE: &[&str] = &[
    "std::net",
    "std::fs",
    "std::env",
    "std::process",
    "std::thread",
    "rustix",
    "tokio",
    "redis",
    "Instant::now",
    "std::time::Instant",
    "SystemTime::now",
    "std::time::SystemTime",
];

/// The source folders with the allowed dependencies of their modules.
const CRATES: &[(&str, &[Arrows])] = &[("src", ROOT), ("embedded-server/src", SERVER)];

#[test]
fn modules_use_only_allowed_dependencies() {
    report(CRATES.iter().flat_map(|(folder, arrows)| {
        let modules = modules_of(folder).into_iter();
        modules.flat_map(|module| forbidden_uses(&module, arrows))
    }));
}

#[test]
fn every_module_has_an_entry_with_its_dependencies() {
    report(CRATES.iter().flat_map(|(folder, arrows)| {
        let modules = modules_of(folder).into_iter();
        let strays = modules
            .filter(|module| !module.path.is_empty() && arrows_of(&module.path, arrows).is_none());
        strays.map(|module| {
            format!(
                "{}: tests/tidy/arrows.rs has no arrows for it",
                module.file.display()
            )
        })
    }));
}

#[test]
fn modules_of_the_server_depend_only_on_earlier_ones() {
    let rooms: Vec<_> = SERVER.iter().map(|(room, _)| *room).collect();
    for (at, (room, used)) in SERVER.iter().enumerate() {
        let is_earlier = |used: &&str| rooms.iter().take(at).any(|earlier| earlier == used);
        assert!(used.iter().all(is_earlier), "`{room}` uses {used:?}");
    }
}

#[test]
fn a_forbidden_dependency_of_the_server_is_found() {
    let in_server = |path: &str, text: &str| forbidden_uses(&sample(path, text), SERVER).len();
    assert_eq!(in_server("command::string", "use crate::net::Socket;"), 1);
    assert_eq!(in_server("command::string", "use crate::keyspace::Db;"), 0);
}

#[test]
fn a_forbidden_dependency_is_found_in_any_notation() {
    let count = |path: &str, text: &str| forbidden_uses(&sample(path, text), ROOT).len();
    assert_eq!(
        count("load::loadgen::worker", "use crate::output::report;"),
        1
    );
    assert_eq!(
        count(
            "load::loadgen::worker",
            "use crate::{model::stats::mean, output::report::{html, text as t}, output::plot::*};"
        ),
        3
    );
    assert_eq!(
        count(
            "load::loadgen",
            "fn f() { select! { crate::command_line::x() } }"
        ),
        1,
        "in a macro's braces"
    );
    assert_eq!(
        count(
            "load::loadgen::worker",
            "use super::super::super::command_line::Exit;"
        ),
        1
    );
    assert_eq!(
        count("load::loadgen", "use crate::requests::workload;"),
        1,
        "the nearest line counts"
    );
    assert_eq!(
        count("model::stats", "use crate::model::recording::write;"),
        1,
        "its own folder is not itself"
    );
    assert_eq!(
        count(
            "requests::traffic",
            "use crate::model::plan;\n// crate::command_line\nconst S: &str = \"crate::command_line\";"
        ),
        0
    );
    assert_eq!(
        count(
            "load::loadgen",
            "#[cfg(test)] mod tests { use crate::command_line; }"
        ),
        0,
        "tests may use anything"
    );
    assert_eq!(
        count(
            "load::loadgen",
            "#[cfg(test)] use crate::command_line; use crate::output::plot;"
        ),
        1,
        "and end where they end"
    );
    assert_eq!(
        count(
            "load::loadgen::worker",
            "use super::schedule; pub(crate) fn f() {}"
        ),
        0
    );
}

#[test]
fn a_folder_uses_only_folders_before_it() {
    let folder = |module: &'static str| module.split("::").next().unwrap_or(module);
    let place = |module| ROOT.iter().position(|(one, _)| *one == folder(module));
    for (module, used) in ROOT {
        assert!(
            used.iter().all(|used| place(used) <= place(module)),
            "`{module}` uses {used:?}"
        );
    }
}

/// Outside `released/`, the promise must not constrain any code.
#[test]
fn no_code_uses_a_released_path() {
    let folders: Vec<_> = ROOT
        .iter()
        .map(|(folder, _)| *folder)
        .filter(|folder| *folder != "released")
        .collect();
    let modules = modules_of("src").into_iter();
    let inside =
        modules.filter(|module| !module.path.is_empty() && !is_within(&module.path, "released"));
    report(inside.flat_map(|module| {
        let outside = uses_of_own_crate(&module)
            .into_iter()
            .filter(|(_, used)| !folders.iter().any(|folder| is_within(used, folder)));
        outside
            .map(|(line, used)| {
                format!(
                    "{}:{line}: uses the released `{used}`",
                    module.file.display()
                )
            })
            .collect::<Vec<_>>()
    }));
}

fn forbidden_uses(module: &Module, arrows: &[Arrows]) -> Vec<String> {
    let Some((room, allowed)) = arrows_of(&module.path, arrows) else {
        return Vec::new();
    };
    let is_allowed = |used: &str| {
        is_within(used, room) || allowed.iter().any(|allowed| is_within(used, allowed))
    };
    // Macros and re-exports at the root of the crate belong to no module in the table, so every module may use them.
    let is_room = |used: &str| arrows.iter().any(|(room, _)| is_within(used, room));
    let found = uses_of_own_crate(module)
        .into_iter()
        .filter(|(_, used)| is_room(used) && !is_allowed(used));
    found
        .map(|(line, used)| {
            format!(
                "{}:{line}: uses `{used}`; `{room}` may use {allowed:?}",
                module.file.display()
            )
        })
        .collect()
}

/// Returns the entry of `arrows` with the longest module path that contains `path`.
fn arrows_of(path: &str, arrows: &[Arrows]) -> Option<Arrows> {
    arrows
        .iter()
        .filter(|(room, _)| is_within(path, room))
        .max_by_key(|(room, _)| room.len())
        .copied()
}

/// Returns the paths within its own crate that a module uses, with their lines.
fn uses_of_own_crate(module: &Module) -> Vec<(usize, String)> {
    let paths = Source::parse(&module.text).paths().into_iter();
    paths
        .filter_map(|(line, path)| Some((line, from_root(&module.path, &path)?)))
        .collect()
}

/// Converts `path` to a path from the root of the crate: removes `crate::` and resolves `self::` and `super::`.
pub(crate) fn from_root(module: &str, path: &str) -> Option<String> {
    let mut at: Vec<&str> = module.split("::").filter(|name| !name.is_empty()).collect();
    let mut names = path.split("::").peekable();
    match *names.peek()? {
        "crate" => at.clear(),
        "self" => {}
        "super" => at.truncate(at.len().saturating_sub(path.matches("super").count())),
        _ => return None,
    }
    at.extend(names.skip_while(|name| ["crate", "self", "super"].contains(name)));
    Some(at.join("::"))
}

#[test]
fn restricted_features_are_used_only_where_allowed() {
    report(modules_of("src").iter().flat_map(overreach));
}

#[test]
fn a_forbidden_feature_is_found() {
    let count = |path: &str, text: &str| overreach(&sample(path, text)).len();
    assert_eq!(count("runner", "fn f() { std::env::var(\"HOME\"); }"), 1);
    assert_eq!(count("runner", "use std::{env, fs};"), 1);
    assert_eq!(
        count("runner", "use std::process; fn f() { process::exit(1) }"),
        1
    );
    assert_eq!(count("loadgen", "use embedded_server::Server;"), 1);
    assert_eq!(
        count("requests::traffic", "fn f() { let mut r = rand::rng(); }"),
        1
    );
    assert_eq!(
        count("requests::traffic", "fn f() { std::time::Instant::now(); }"),
        1
    );
    assert_eq!(
        count(
            "requests::workload::check",
            "use std::{collections::BTreeMap, fs::File};"
        ),
        1
    );
    assert_eq!(
        count(
            "command_line::run",
            "fn f() { std::env::var(\"CI\"); anstream::stdout(); }"
        ),
        0
    );
    assert_eq!(
        count("runner", "const V: &str = env!(\"CARGO_PKG_VERSION\");"),
        0
    );
}

fn overreach(module: &Module) -> Vec<String> {
    let mut paths = Source::parse(&module.text).paths();
    // `std::env::consts` contains constants of the compiler and does not read the environment.
    paths.retain(|(_, used)| !is_within(used, "std::env::consts"));
    let line_of = |claim: &&str| {
        paths
            .iter()
            .find(|(_, used)| is_within(used, claim))
            .map(|(line, _)| *line)
    };
    let is_one_of = |rooms: &[&str]| rooms.iter().any(|room| is_within(&module.path, room));
    let place = module.file.display();
    let mut found = Vec::new();
    for (claims, holders, what) in PRIVILEGES {
        if let (false, Some(line)) = (is_one_of(holders), claims.iter().find_map(line_of)) {
            found.push(format!("{place}:{line}: must not {what}; {holders:?} may"));
        }
    }
    if let (true, Some(line)) = (is_one_of(PURE), IMPURE.iter().find_map(line_of)) {
        found.push(format!("{place}:{line}: is pure and touches the world"));
    }
    found
}

#[test]
fn only_the_clock_of_the_server_reads_the_time() {
    report(
        modules_of("embedded-server/src")
            .iter()
            .flat_map(second_clocks),
    );
}

#[test]
fn a_forbidden_use_of_the_clock_is_found() {
    assert_eq!(
        second_clocks(&sample(
            "keyspace",
            "fn f() { std::time::SystemTime::now(); }"
        ))
        .len(),
        1
    );
    assert_eq!(
        second_clocks(&sample(
            "net",
            "use std::time::Instant; fn f() { Instant::now(); }"
        ))
        .len(),
        1
    );
    assert_eq!(
        second_clocks(&sample("clock", "fn f() { Instant::now(); }")).len(),
        0
    );
}

fn second_clocks(module: &Module) -> Vec<String> {
    let asks = |used: &str| used.ends_with("Instant::now") || used.ends_with("SystemTime::now");
    let found = Source::parse(&module.text).paths().into_iter();
    let found = found.filter(|(_, used)| asks(used) && !is_within(&module.path, "clock"));
    found
        .map(|(line, used)| format!("{}:{line}: `{used}`: ask `clock`", module.file.display()))
        .collect()
}

#[test]
fn the_server_crate_does_not_depend_on_the_root_crate() {
    let manifest = read(&root().join("embedded-server/Cargo.toml"));
    assert!(
        !depends_on(&manifest, "cachebench"),
        "embedded-server depends on the root crate"
    );
    assert!(depends_on(
        "[dev-dependencies]\ncachebench = { path = \"..\" }",
        "cachebench"
    ));
    assert!(depends_on(
        "[dependencies]\ncachebench.workspace = true",
        "cachebench"
    ));
}

fn depends_on(manifest: &str, name: &str) -> bool {
    let names = manifest
        .lines()
        .filter_map(|line| line.split(['=', '.']).next());
    names.map(str::trim).any(|found| found == name)
}

fn sample(path: &str, text: &str) -> Module {
    Module {
        file: Path::new("sample.rs").to_owned(),
        path: path.to_owned(),
        text: text.to_owned(),
    }
}
