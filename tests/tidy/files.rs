//! Checks every file of the project: source files start with a module comment, no file contains a path that exists only
//! on a single machine, and the numbers of dependencies and of lines in `ARCHITECTURE.md` stay below their limits.

use std::fs;
use std::path::Path;

use crate::report;
use crate::tree::{committed_files, read, rooms_of, root, rust_files};

/// Maximum number of lines in `ARCHITECTURE.md`, which should stay an overview.
const ARCHITECTURE_LINES_MAX: usize = 200;

/// The source folders of all crates.
const SOURCES: [&str; 3] = ["src", "embedded-server/src", "embedded-server/eviction/src"];

/// The first folders of absolute paths that exist only on a single machine.
const MACHINE_FOLDERS: &[&str] = &["home", "root", "Users", "work"];

#[test]
fn every_source_file_has_a_module_comment() {
    let silent = rust_files()
        .into_iter()
        .filter(|file| !says_what_lives_there(&read(file)));
    report(silent.map(|file| {
        format!(
            "{}: opens without a `//!` line that says what lives there",
            file.display()
        )
    }));
}

#[test]
fn a_file_without_a_module_comment_is_found() {
    assert!(!says_what_lives_there("use std::fs;\n//! Comes too late."));
    assert!(!says_what_lives_there("//!\n"));
    assert!(!says_what_lives_there("//! (to come)\n"));
    assert!(says_what_lives_there("//! What lives here.\n"));
}

fn says_what_lives_there(text: &str) -> bool {
    let header = text
        .lines()
        .next()
        .and_then(|line| line.strip_prefix("//!"));
    header.is_some_and(|says| says.split_whitespace().count() > 2)
}

#[test]
fn no_file_contains_a_path_of_a_single_machine() {
    // Images and archives are not text and are skipped.
    let texts = committed_files()
        .into_iter()
        .filter_map(|file| Some((fs::read_to_string(&file).ok()?, file)));
    report(texts.flat_map(|(text, file)| machine_paths(&file, &text)));
}

#[test]
fn a_path_of_a_single_machine_is_found() {
    let count = |text: &str| machine_paths(Path::new("a.md"), text).len();
    for folder in MACHINE_FOLDERS {
        assert_eq!(
            count(&format!("see /{folder}/somebody/file")),
            1,
            "{folder}"
        );
        assert_eq!(count(&format!("\"path\": \"/{folder}/x\"")), 1, "{folder}");
        assert_eq!(
            count(&format!("https://example.org/{folder}/x and ./{folder}/y")),
            0,
            "{folder}"
        );
    }
}

fn machine_paths(file: &Path, text: &str) -> Vec<String> {
    let named = |line: &str, needle: &str| {
        line.match_indices(needle)
            .any(|(at, _)| begins_a_path(line, at))
    };
    let mut found = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let folders = MACHINE_FOLDERS.iter().map(|folder| format!("/{folder}/"));
        for needle in folders.filter(|needle| named(line, needle)) {
            found.push(format!("{}:{}: names {needle}", file.display(), number + 1));
        }
    }
    found
}

/// Whether the slash at position `at` starts an absolute path, and is not part of a longer path or an address.
fn begins_a_path(line: &str, at: usize) -> bool {
    let before = line.get(..at).and_then(|before| before.chars().next_back());
    !before.is_some_and(|c| c.is_alphanumeric() || "._-/{}$~*)".contains(c))
}

#[test]
fn architecture_describes_every_module() {
    let map = read(&root().join("ARCHITECTURE.md"));
    let lines = map.lines().count();
    assert!(
        lines <= ARCHITECTURE_LINES_MAX,
        "ARCHITECTURE.md has {lines} lines"
    );
    let rooms = SOURCES.into_iter().flat_map(rooms_of);
    let unnamed = rooms.filter(|room| !map.contains(&format!("`{room}`")));
    report(unnamed.map(|room| format!("ARCHITECTURE.md does not name `{room}`")));
}

#[test]
fn architecture_names_only_existing_files() {
    let map = read(&root().join("ARCHITECTURE.md"));
    let places = [""].into_iter().chain(SOURCES);
    let folders: Vec<_> = places.map(|place| root().join(place)).collect();
    let is_there = |name: &str| folders.iter().any(|folder| folder.join(name).exists());
    let named: Vec<_> = map.lines().flat_map(named_in_map).collect();
    assert!(named.len() > 20, "{named:?}");
    let missing = named.into_iter().filter(|name| !is_there(name));
    report(missing.map(|name| format!("ARCHITECTURE.md names `{name}`, which is not there")));
}

/// Returns the files and folders that a row of the table in `ARCHITECTURE.md` names in its first column.
fn named_in_map(line: &str) -> Vec<&str> {
    let first_column = line
        .strip_prefix("| ")
        .and_then(|line| line.split(" | ").next());
    first_column
        .unwrap_or_default()
        .split('`')
        .skip(1)
        .step_by(2)
        .collect()
}

#[test]
fn the_first_column_of_a_table_is_parsed() {
    assert_eq!(named_in_map("| `a/`, `b.rs` | holds `c` |"), ["a/", "b.rs"]);
    assert!(named_in_map("`not` a table").is_empty());
}
