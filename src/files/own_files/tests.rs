//! Tests which files are replaced, kept or removed.

use std::io::Write as _;
use std::os::unix::fs::symlink;

use super::*;
use crate::write::write_file;

const TABLE: &str = "cell,repetition,key,name,groups\n";

struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn user_writes(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    fn we_write(&self, name: &str, text: &str) -> PathBuf {
        write_file(&self.path(name), |out| out.write_all(text.as_bytes())).unwrap()
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn names(&self) -> Vec<String> {
        let files = FileList::open(&self.path("any")).files_in_folder();
        files
            .iter()
            .map(|file| list::name_of(file))
            .filter(|name| name != list::LIST_FILE)
            .collect()
    }
}

#[test]
fn foreign_and_edited_files_are_kept_once() {
    let folder = Folder::new();
    for text in ["mine", "second, edited"] {
        folder.user_writes("a.txt", text);
        folder.we_write("a.txt", "first");
        folder.we_write("a.txt", "second");
    }
    assert_eq!(folder.names(), ["a.old-1.txt", "a.old-2.txt", "a.txt"]);
    assert_eq!(folder.text("a.old-1.txt"), "mine");
    assert_eq!(folder.text("a.old-2.txt"), "second, edited");
}

#[test]
fn results_replace_only_results_of_their_kind() {
    let folder = Folder::new();
    folder.we_write("a.json", r#"{"keys": 1, "schema": "cachebench.capture/1"}"#);
    folder.we_write("a.json", r#"{"schema":"cachebench.capture/1"}"#);
    assert_eq!(folder.names(), ["a.json"]);
    folder.we_write("a.json", r#"{"schema":"cachebench.gate/1"}"#);
    assert_eq!(folder.names(), ["a.json", "a.old-1.json"]);
}

#[test]
fn edited_and_copied_results_are_kept() {
    let folder = Folder::new();
    let padding = " ".repeat(3 << 20);
    let results =
        |note| format!(r#"{{"schema":"cachebench.recording/1",{padding}"note":"{note}"}}"#);
    folder.user_writes("a.json", &results("copy"));
    folder.we_write("a.json", &results("ours"));
    // This edit changes neither the size nor the beginning.
    folder.user_writes("a.json", &results("mine"));
    folder.we_write("a.json", &results("next"));
    folder.we_write("a.json", &results("last"));
    assert_eq!(folder.names(), ["a.json", "a.old-1.json", "a.old-2.json"]);
    assert!(folder.text("a.old-1.json") == results("copy"));
    assert!(folder.text("a.old-2.json") == results("mine"));
}

#[test]
fn a_link_and_its_target_are_kept() {
    let folder = Folder::new();
    folder.user_writes("target", "mine");
    symlink("target", folder.path("link")).unwrap();
    before_overwriting(&folder.path("link"), None).unwrap();
    assert_eq!(folder.text("link.old-1"), "mine");
    folder.we_write("link", "ours");
    assert!(folder.path("link.old-2").is_symlink());
    assert_eq!(folder.text("target"), "mine");
}

#[test]
fn a_report_removes_only_its_own_unchanged_files() {
    let folder = Folder::new();
    let report = |page: &str, names: &[&str]| {
        let files: Vec<_> = names
            .iter()
            .map(|name| folder.we_write(name, TABLE))
            .collect();
        finish_report(&folder.path(page), &files, &|name| name != "copy").unwrap();
    };
    report("plan.html", &["plots/of_plan.svg"]);
    report("report.html", &["current", "edited", "stale"]);
    folder.user_writes("edited", &format!("{TABLE}a note"));
    folder.user_writes("plots/copy.svg", TABLE);
    folder.user_writes("plots/mine.svg", "a,b");
    folder.user_writes("plots/of_earlier_release.svg", TABLE);
    report("report.html", &["current"]);
    assert_eq!(
        folder.names(),
        [
            "current",
            "edited",
            "plots",
            "plots/copy.svg",
            "plots/mine.svg",
            "plots/of_plan.svg"
        ]
    );
}

#[test]
fn a_damaged_list_loses_nothing() {
    let folder = Folder::new();
    folder.we_write("keys.monitor", "first");
    folder.user_writes(list::LIST_FILE, "{");
    folder.we_write("keys.monitor", "second");
    assert_eq!(folder.text("keys.monitor.old-1"), "first");
}
