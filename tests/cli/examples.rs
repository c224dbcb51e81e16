//! The examples that are a part of the program: running them in an empty folder, listing them, and copying them.

use std::fs;
use std::path::Path;

use crate::tool::{Ending, cachebench};

fn in_folder(folder: &Path, line: &str) -> Ending {
    Ending::of(cachebench().current_dir(folder).args(line.split(' ')))
}

fn shipped(path: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("workloads");
    fs::read_to_string(folder.join(path)).expect("a shipped file")
}

fn json(folder: &Path, line: &str) -> serde_json::Value {
    let ending = in_folder(folder, &format!("{line} --output-format json"));
    ending.must_be(0, &[]);
    serde_json::from_str(&ending.stdout).expect("JSON")
}

#[test]
fn every_listed_example_is_valid_in_an_empty_folder_and_as_a_copy() {
    let empty = tempfile::tempdir().unwrap();
    let listed = json(empty.path(), "examples");
    let listed = listed["examples"].as_array().unwrap().iter();
    let names: Vec<&str> = listed.map(|one| one["name"].as_str().unwrap()).collect();
    assert!(names.contains(&"ycsb/workloada"), "{names:?}");
    let check = format!("check {}", names.join(" "));
    let built_in = in_folder(empty.path(), &check);
    built_in.must_be(0, &[]);
    assert!(built_in.stdout.contains("(built in)/traces/"));
    for name in &names {
        in_folder(empty.path(), &format!("init {name}")).must_be(0, &[]);
    }
    let copies = in_folder(empty.path(), &check);
    copies.must_be(0, &[]);
    assert_eq!(copies.stdout, built_in.stdout.replace("(built in)/", ""));
}

#[test]
fn each_command_takes_an_example_with_a_trace() {
    let empty = tempfile::tempdir().unwrap();
    let fast = "--set phases.replay.speed=as_fast_as_possible";
    let run = in_folder(
        empty.path(),
        &format!("run moving_readers.yaml {fast} --out a"),
    );
    run.must_be(0, &["cachebench init moving_readers"]);
    let recording = cachebench_stored::read::read(&empty.path().join("a")).unwrap();
    let trace = recording
        .first_plan()
        .loads()
        .next()
        .unwrap()
        .recorded
        .clone();
    let bytes = shipped("traces/moving_readers.csv").len() as u64;
    assert_eq!(trace.unwrap().content.unwrap().bytes, bytes);
    for line in [
        format!("gate workloads/moving_readers.yaml {fast}"),
        "simulate moving_readers".to_owned(),
        "plan moving_readers --traffic 2x".to_owned(),
    ] {
        in_folder(empty.path(), &line).must_be(0, &[]);
    }
}

#[test]
fn a_file_of_the_user_comes_first_but_a_folder_does_not() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let name =
        |given: &str| json(folder, &format!("check {given}"))["files"][0]["plan"]["name"].clone();
    fs::create_dir(folder.join("lru_flood")).unwrap();
    assert_eq!(name("lru_flood"), "lru_flood");
    let own = "{ name: mine, keys: { count: 5 }, phases: [ save: {} ] }";
    fs::write(folder.join("lru_flood.yaml"), own).unwrap();
    assert_eq!([name("lru_flood"), name("lru_flood.yaml")], ["mine"; 2]);

    std::os::unix::fs::symlink("gone.yaml", folder.join("intact.yaml")).unwrap();
    in_folder(folder, "check intact").must_be(2, &["cannot read intact.yaml"]);
}

#[test]
fn a_path_that_is_set_in_an_example_starts_at_the_current_folder() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(
        folder.path().join("my.csv"),
        "time,key,size,op\n1,a,5,get\n",
    )
    .unwrap();
    let found = json(
        folder.path(),
        "check moving_readers --set phases.replay.file=my.csv",
    );
    assert!(found.to_string().contains(r#""file":"my.csv""#), "{found}");
}

#[test]
fn a_misspelt_name_gets_the_closest_example() {
    let empty = tempfile::tempdir().unwrap();
    for (line, closest) in [
        ("run lru_floood.yaml", "is lru_flood,"),
        ("init workloadb", "is ycsb/workloadb,"),
    ] {
        in_folder(empty.path(), line).must_be(2, &[closest, "cachebench examples"]);
    }
}

#[test]
fn init_overwrites_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let read = |path: &str| fs::read_to_string(folder.join(path)).unwrap();
    in_folder(folder, "init").must_be(0, &[]);
    for path in ["lru_flood.yaml", "schema.json"] {
        assert_eq!(read(path), shipped(path));
    }
    fs::create_dir(folder.join("traces")).unwrap();
    let mine = ["lru_flood.yaml", "schema.json", "traces/moving_readers.csv"];
    for path in mine {
        fs::write(folder.join(path), "mine").unwrap();
    }
    in_folder(folder, "init").must_be(2, &["lru_flood.yaml exists"]);
    in_folder(folder, "init moving_readers").must_be(2, &["moving_readers.csv exists"]);
    assert!(!folder.join("moving_readers.yaml").exists());
    assert_eq!(
        json(folder, "init intact.yaml")["files"],
        serde_json::json!(["intact.yaml"])
    );
    assert_eq!(mine.map(read), ["mine"; 3]);
}

#[test]
fn the_help_begins_with_four_commands() {
    let help = Ending::of(cachebench().arg("--help")).stdout;
    let lines = help.lines().skip(1).take(4);
    let commands: Vec<_> = lines
        .filter_map(|line| line.trim().split("  ").next())
        .collect();
    assert_eq!(
        commands,
        [
            "cachebench bench embedded",
            "cachebench run lru_flood.yaml",
            "cachebench examples",
            "cachebench init"
        ]
    );
}
