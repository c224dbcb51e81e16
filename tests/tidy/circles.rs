//! Checks for circular imports. Files that use each other can only be understood and changed together.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use crate::arrows::from_root;
use crate::report;
use crate::source::Source;
use crate::tree::{Module, inner_crates, is_within, modules_of};

/// The number of files in the largest circle of imports in `src/`, and in the server. The numbers must not grow; if a circle has
/// become smaller, lower its number.
const FILES_MAX: usize = 16;
const SERVER_FILES_MAX: usize = 11;

const SERVER: &str = "embedded-server/src";

/// Each module of a crate with the modules that it uses.
type Graph = BTreeMap<String, BTreeSet<String>>;

#[test]
fn circles_of_files_do_not_grow() {
    let circle = |modules: Vec<Module>| largest_circle(&uses_of_files(&modules));
    let mut of_root = modules_of("src");
    of_root.retain(|module| is_within(&module.path, "command_line"));
    let inner = inner_crates().into_iter();
    let crates = inner
        .map(|name| modules_of(&format!("src/{name}")))
        .chain([of_root]);
    let largest = crates.map(circle).max_by_key(Vec::len).unwrap_or_default();
    report(other_size("src", &largest, FILES_MAX));
    report(other_size(
        SERVER,
        &circle(modules_of(SERVER)),
        SERVER_FILES_MAX,
    ));
}

#[test]
fn the_modules_of_the_server_form_no_circle() {
    let graph = uses_of_rooms(&uses_of_files(&modules_of(SERVER)));
    report(largest_circle(&graph));
}

fn other_size(folder: &str, circle: &[String], expected: usize) -> Option<String> {
    let size = circle.len();
    let advice = if size > expected {
        "a circle has grown"
    } else {
        "the circle is smaller now: lower its number in tests/tidy/circles.rs"
    };
    let members = circle.join(", ");
    (size != expected).then(|| format!("{folder}: {advice}, {expected} -> {size}: {members}"))
}

/// Returns for each file which other files it uses. A module file uses its submodules.
fn uses_of_files(modules: &[Module]) -> Graph {
    let names: BTreeSet<_> = modules.iter().map(|module| module.path.as_str()).collect();
    let used_by = |module: &Module| {
        let paths = Source::parse(&module.text).paths().into_iter();
        let absolute = paths.filter_map(|(_, path)| {
            let of_child = || from_root(&module.path, &format!("self::{path}"));
            from_root(&module.path, &path).or_else(of_child)
        });
        let files = absolute.map(|path| file_of(&path, &names).to_owned());
        files.filter(|file| *file != module.path).collect()
    };
    let files = modules.iter();
    files
        .map(|module| (module.path.clone(), used_by(module)))
        .collect()
}

/// Returns the module whose file contains the item `path`.
fn file_of<'a>(path: &'a str, names: &BTreeSet<&str>) -> &'a str {
    let mut outwards = successors(Some(path), |path| Some(path.rsplit_once("::")?.0));
    outwards
        .find(|path| names.contains(path))
        .unwrap_or_default()
}

fn uses_of_rooms(files: &Graph) -> Graph {
    let room_of = |file: &str| file.split("::").next().unwrap_or_default().to_owned();
    let mut rooms = Graph::new();
    for (file, used) in files.iter().filter(|(file, _)| !file.is_empty()) {
        let used = used.iter().map(|used| room_of(used));
        rooms.entry(room_of(file)).or_default().extend(used);
    }
    rooms
}

/// Returns the modules in the largest circle of imports, or nothing if there is no circle.
fn largest_circle(graph: &Graph) -> Vec<String> {
    let mut search = Search::default();
    for module in graph.keys() {
        if !search.lowest.contains_key(module) {
            search.visit(module, graph);
        }
    }
    search.largest
}

/// Tarjan's search for strongly connected components ("Depth-first search and linear graph algorithms", 1972).
#[derive(Default)]
struct Search {
    /// For each visited module, the number of the earliest unfinished module that it can reach. Modules are numbered in
    /// the order of visits.
    lowest: BTreeMap<String, usize>,
    /// Visited modules whose strongly connected component is not complete yet.
    open: Vec<String>,
    largest: Vec<String>,
}

impl Search {
    /// Visits a module and all modules that it uses, directly or not. Returns the number of the earliest unfinished
    /// module among them.
    fn visit(&mut self, module: &str, graph: &Graph) -> usize {
        let order = self.lowest.len();
        let depth = self.open.len();
        self.lowest.insert(module.to_owned(), order);
        self.open.push(module.to_owned());
        let mut lowest = order;
        for used in graph.get(module).into_iter().flatten() {
            lowest = match self.lowest.get(used) {
                None => lowest.min(self.visit(used, graph)),
                Some(other) if self.open.contains(used) => lowest.min(*other),
                Some(_) => lowest,
            };
        }
        self.lowest.insert(module.to_owned(), lowest);
        if lowest == order {
            let component = self.open.split_off(depth);
            if component.len() > self.largest.len().max(1) {
                self.largest = component;
            }
        }
        lowest
    }
}

#[test]
fn the_largest_circle_is_found() {
    let graph = |edges: &[(&str, &str)]| {
        let mut graph = Graph::new();
        for (from, to) in edges {
            graph.entry((*to).to_owned()).or_default();
            let used = graph.entry((*from).to_owned()).or_default();
            used.insert((*to).to_owned());
        }
        graph
    };
    let tree = [("a", "b"), ("a", "c"), ("b", "d"), ("c", "d")];
    assert!(largest_circle(&graph(&tree)).is_empty());
    let pair = [("a", "b"), ("b", "a"), ("b", "c")];
    assert_eq!(largest_circle(&graph(&pair)), ["a", "b"]);
    let two = [("a", "b"), ("b", "a"), ("b", "c"), ("c", "d"), ("d", "e")];
    let two = [&two[..], &[("e", "c"), ("d", "f"), ("a", "f")]].concat();
    assert_eq!(largest_circle(&graph(&two)), ["c", "d", "e"]);
    let through_a_shared_end = [("a", "b"), ("b", "c"), ("c", "b"), ("c", "d"), ("d", "a")];
    assert_eq!(largest_circle(&graph(&through_a_shared_end)).len(), 4);
}

#[test]
fn imports_are_assigned_to_files_and_modules() {
    let module = |path: &str, text: &str| Module {
        file: path.into(),
        path: path.to_owned(),
        text: text.to_owned(),
    };
    let files = uses_of_files(&[
        module("", "pub use net::Socket;"),
        module("net", "mod tcp; use std::fs; fn f() { tcp::open() }"),
        module("net::tcp", "use super::Socket; use crate::log::Level;"),
        module("log", "#[cfg(test)] use crate::net; struct Level;"),
    ]);
    let used_by = |graph: &Graph, module: &str| {
        let used = graph.get(module).into_iter().flatten();
        used.cloned().collect::<Vec<_>>()
    };
    assert_eq!(used_by(&files, ""), ["net"]);
    assert_eq!(used_by(&files, "net"), ["net::tcp"]);
    assert_eq!(used_by(&files, "net::tcp"), ["log", "net"]);
    assert!(used_by(&files, "log").is_empty());
    assert_eq!(largest_circle(&files), ["net", "net::tcp"]);
    let rooms = uses_of_rooms(&files);
    assert_eq!(used_by(&rooms, "net"), ["log", "net"]);
    assert!(largest_circle(&rooms).is_empty());
}
