//! Lists the files of the project and the modules of its crates.

use std::fs;
use std::path::{Path, PathBuf};

/// A source file of a crate, which is also a module.
pub(crate) struct Module {
    /// The path of the source file.
    pub(crate) file: PathBuf,
    /// The path of the module, such as `loadgen::worker`; empty for `lib.rs`.
    pub(crate) path: String,
    /// The text of the source file.
    pub(crate) text: String,
}

/// Returns the source files of the crate in `folder`. Test files are left out.
pub(crate) fn modules_of(folder: &str) -> Vec<Module> {
    let folder = root().join(folder);
    let files = files_below(&folder)
        .into_iter()
        .filter(|file| is_rust(file));
    let mut modules: Vec<_> = files
        .map(|file| Module {
            path: module_path(file.strip_prefix(&folder).expect("below the folder")),
            text: read(&file),
            file,
        })
        .collect();
    modules.retain(|module| !module.path.ends_with("tests"));
    assert!(
        !modules.is_empty(),
        "{} has no source files",
        folder.display()
    );
    modules
}

fn module_path(file: &Path) -> String {
    let stem = file.with_extension("");
    let mut names: Vec<_> = stem.iter().map(|name| name.to_string_lossy()).collect();
    if names
        .last()
        .is_some_and(|last| ["mod", "lib"].contains(&&**last))
    {
        names.pop();
    }
    names.join("::")
}

/// Whether the module path `inner` is equal to `outer` or within it.
pub(crate) fn is_within(inner: &str, outer: &str) -> bool {
    inner
        .strip_prefix(outer)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
}

/// Returns all Rust files of the project.
pub(crate) fn rust_files() -> Vec<PathBuf> {
    committed_files()
        .into_iter()
        .filter(|file| is_rust(file))
        .collect()
}

fn is_rust(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "rs")
}

/// Returns all files of the project that `.gitignore` does not exclude. Works without git.
pub(crate) fn committed_files() -> Vec<PathBuf> {
    let top = root();
    let is_kept = |file: &PathBuf| {
        let inside = file.strip_prefix(&top).expect("below the root");
        let is_made = ["fuzz/corpus", "fuzz/artifacts"]
            .iter()
            .any(|made| inside.starts_with(made));
        !is_made && (!inside.starts_with("reports") || inside.starts_with("reports/example"))
    };
    files_below(&top).into_iter().filter(is_kept).collect()
}

/// Returns the files below `folder`, sorted, without build products and the `.git` folder.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut left = vec![folder.to_owned()];
    while let Some(folder) = left.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the project") {
            let entry = entry.expect("an entry");
            let is_folder = entry.file_type().expect("its type").is_dir();
            match (entry.file_name().to_str(), is_folder) {
                (Some("target" | ".git"), _) if !entry.path().starts_with(root().join("src")) => {}
                (_, true) => left.push(entry.path()),
                (_, false) => found.push(entry.path()),
            }
        }
    }
    found.sort();
    found
}

/// Returns the subfolders of a source folder as `ARCHITECTURE.md` writes them, such as `loadgen/`.
pub(crate) fn rooms_of(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(root().join(folder)).expect("a source folder");
    let folders = entries
        .map(|entry| entry.expect("an entry"))
        .filter(|entry| entry.file_type().expect("its type").is_dir());
    folders
        .map(|entry| format!("{}/", entry.file_name().to_string_lossy()))
        .collect()
}

/// Returns the names of the folders in `src/` that are crates.
pub(crate) fn inner_crates() -> Vec<String> {
    let folders = rooms_of("src").into_iter();
    folders
        .filter(|folder| root().join(format!("src/{folder}Cargo.toml")).exists())
        .map(|folder| folder.replace('/', ""))
        .collect()
}

/// Returns the root folder of the project.
pub(crate) fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Reads a file that must exist.
pub(crate) fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}
