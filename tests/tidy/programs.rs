//! Checks that there are few test programs, because each links all dependencies again.

use std::fs;

use crate::tree::root;

/// Maximum number of programs in the `tests` folders of the root crate and the server.
const PROGRAMS_MAX: usize = 6;

/// The names of the programs that cargo finds in the `tests` folder of a crate.
fn programs_of(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(root().join(folder).join("tests")).expect("a folder with tests");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    let programs = paths.filter(|path| {
        path.extension().is_some_and(|end| end == "rs") || path.join("main.rs").is_file()
    });
    programs
        .filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned()))
        .collect()
}

#[test]
fn the_test_programs_are_few() {
    let programs = [programs_of("."), programs_of("embedded-server")].concat();
    assert!(
        programs.len() <= PROGRAMS_MAX,
        "add a module to an existing program instead: {programs:?}"
    );
}
