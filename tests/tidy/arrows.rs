//! Checks the dependencies between modules that `ARCHITECTURE.md` describes, and which modules may do I/O, print or
//! read the clock.

use std::path::Path;

use crate::report;
use crate::source::Source;
use crate::tree::{Module, is_within, modules_of, read, root};

/// A module and the modules that it may use.
type Arrows = (&'static str, &'static [&'static str]);

/// The allowed dependencies between modules of one crate, which Cargo does not check.
/// Each entry has the crate's folder, a module, and the other modules that it may use.
const BORDERS: &[(&str, Arrows)] = &[
    ("src/model", ("plan", &["command_table"])),
    ("src/model", ("stats", &["plan", "recording::records"])),
    ("src/traces", ("trace", &[])),
    ("src/application", ("origin", &[])),
    ("src/runner", ("parts", &[])),
];

/// The stages of `src/sizing`. Each uses only earlier ones, and the other modules of the crate use none.
const SIZING_STAGES: [&str; 8] = [
    "sample", "log", "watch", "contents", "fit", "predict", "order", "tune",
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

/// Features that only some modules in `src/` may use.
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
            "targets",
            "command_line",
            "capture::names",
            "capture::rdb",
            "capture::watch::servers",
            "proxy",
            "traffic::slot",
            "traces::execution",
            "traces::key_pattern::matching",
            "traces::reactions::uses",
            "planning::patterns",
            "simulator::script",
            "model::server_memory",
        ],
        "name the server crate, which is known through a socket",
    ),
    (
        &["rand::rng", "rand::random", "rand::thread_rng"],
        &[],
        "draw what does not come from the run's seed",
    ),
];

/// The modules whose results depend only on their inputs.
const PURE: &[&str] = &[
    "workload",
    "traffic",
    "traces::trace",
    "model::stats",
    "model::plan",
    "model::command_table",
    "model::server_memory",
    "model::usage",
    "verdicts",
    "model::recording::metric",
    "model::recording::records",
    "model::recording::provenance",
    "formulas",
    "sizing",
];

/// The one exception, which reads the files that a workload names as its values.
const VALUE_FILES: &str = "traffic::phase::value_file";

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

#[test]
fn modules_use_only_allowed_dependencies() {
    let modules = modules_of("embedded-server/src").into_iter();
    report(modules.flat_map(|module| forbidden_uses(&module, SERVER)));
}

#[test]
fn modules_keep_the_borders_within_their_crate() {
    let mut findings = Vec::new();
    for (folder, (room, allowed)) in BORDERS {
        let modules = modules_of(folder).into_iter();
        for module in modules.filter(|module| is_within(&module.path, room)) {
            for (line, used) in uses_of_own_crate(&module) {
                if !allowed
                    .iter()
                    .chain([room])
                    .any(|path| is_within(&used, path))
                {
                    findings.push(format!("{}:{line}: uses `{used}`", module.file.display()));
                }
            }
        }
    }
    report(findings);
}

#[test]
fn the_stages_of_sizing_use_only_earlier_ones() {
    let stage = |path: &str| {
        SIZING_STAGES
            .iter()
            .position(|stage| is_within(path, stage))
    };
    let mut findings = Vec::new();
    for module in modules_of("src/sizing") {
        let file = module.file.display();
        for (line, used) in uses_of_own_crate(&module) {
            if stage(&used) > stage(&module.path) {
                findings.push(format!("{file}:{line}: uses `{used}` of a later stage"));
            }
        }
        if !is_within(&module.path, "fit") && module.text.contains("impl Fitted {") {
            findings.push(format!("{file}: only `fit` may give methods to `Fitted`"));
        }
    }
    report(findings);
}

#[test]
fn every_module_has_an_entry_with_its_dependencies() {
    let modules = modules_of("embedded-server/src").into_iter();
    let strays = modules
        .filter(|module| !module.path.is_empty() && arrows_of(&module.path, SERVER).is_none());
    report(strays.map(|module| {
        format!(
            "{}: tests/tidy/arrows.rs has no arrows for it",
            module.file.display()
        )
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
fn a_forbidden_dependency_is_found_in_any_notation() {
    for (text, expected) in [
        ("use crate::net::Socket;", 1),
        (
            "use crate::{keyspace::Db, net::{tcp, tls as t}, embed::*};",
            3,
        ),
        ("fn f() { select! { crate::net::x() } }", 1),
        ("use super::super::net::Socket;", 1),
        (
            "use crate::text;\n// crate::net\nconst S: &str = \"crate::net\";",
            0,
        ),
        ("#[cfg(test)] mod tests { use crate::net; }", 0),
        ("#[cfg(test)] use crate::net; use crate::embed;", 1),
        ("use super::hash; pub(crate) fn f() {}", 0),
    ] {
        let found = forbidden_uses(&sample("command::string", text), SERVER);
        assert_eq!(found.len(), expected, "{text}");
    }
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
        // An extension trait only gives methods to a type that the module has got elsewhere.
        _ if path.ends_with("Ext") => return None,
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
    assert_eq!(count("traffic", "fn f() { let mut r = rand::rng(); }"), 1);
    assert_eq!(count("traffic", "fn f() { std::time::Instant::now(); }"), 1);
    assert_eq!(
        count(
            "workload::check",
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
    if let (true, Some(line)) = (
        is_one_of(PURE) && module.path != VALUE_FILES,
        IMPURE.iter().find_map(line_of),
    ) {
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
    names.map(str::trim).any(|found| found.starts_with(name))
}

fn sample(path: &str, text: &str) -> Module {
    Module {
        file: Path::new("sample.rs").to_owned(),
        path: path.to_owned(),
        text: text.to_owned(),
    }
}
