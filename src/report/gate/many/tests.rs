//! The order of the tests, their common verdict, and the joining of shards.

use super::*;

fn test(name: &str, ending: Ending, worse_by: f64) -> TestResult {
    TestResult {
        change: Some(Change {
            metric: "CPU per request".to_owned(),
            relative: worse_by,
            interval: Some([worse_by - 0.01, worse_by + 0.01]),
            worse_by,
        }),
        ..TestResult::new(name, ending, "Why.")
    }
}

fn results(shard: Option<[usize; 2]>, tests: Vec<TestResult>) -> TestResults {
    let shard = shard.map(|[number, count]| Shard { number, count });
    TestResults {
        tests,
        ..TestResults::new(Path::new("suite"), shard, false)
    }
}

#[test]
fn the_worst_change_comes_first() {
    let all = results(
        None,
        vec![
            test("noisy", Ending::Passed, 0.2),
            test("slower", Ending::Failed, 0.05),
            test("slowest", Ending::Failed, 0.1),
        ],
    );
    let names: Vec<&str> = all
        .in_order()
        .iter()
        .map(|test| test.name.as_str())
        .collect();
    assert_eq!(names, ["slowest", "slower", "noisy"]);
    assert!(
        all.markdown(String::new())
            .contains("Of 3 tests, 2 failed and 1 passed.")
    );
}

#[test]
fn a_long_name_takes_its_own_line_and_the_changes_stay() {
    let long = "x".repeat(70);
    let tests = vec![
        test("lset", Ending::Failed, 0.1),
        test(&long, Ending::Passed, 0.01),
    ];
    let screen = crate::document::terminal::render(&results(None, tests).describe(), 80);
    let rows: Vec<String> = screen
        .lines()
        .skip_while(|line| !line.starts_with("lset "))
        .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect();
    assert_eq!(rows, ["lset +10% failed", &long, "+1% passed"]);
}

#[test]
fn only_skipped_tests_leave_the_verdict_to_the_others() {
    use Ending::{CannotTell, Error, Failed, NotRun, Passed, Skipped};
    let ending = |endings: &[Ending]| {
        results(
            None,
            endings
                .iter()
                .map(|ending| test("a", *ending, 0.0))
                .collect(),
        )
        .ending()
    };
    assert_eq!(ending(&[Passed, Skipped]), Passed);
    assert_eq!(ending(&[Skipped]), Skipped);
    assert_eq!(ending(&[Passed, Error, CannotTell]), Error);
    assert_eq!(ending(&[Failed, NotRun]), NotRun);
}

#[test]
fn a_second_measurement_decides_unless_it_is_interrupted() {
    let after = |second| {
        let mut first = test("a", Ending::Failed, 0.1);
        first.replace_by(test("a", second, 0.0));
        (
            first.ending,
            first.first_ending,
            first.change.unwrap().relative,
        )
    };
    assert_eq!(
        after(Ending::Passed),
        (Ending::Passed, Some(Ending::Failed), 0.0)
    );
    assert_eq!(
        after(Ending::NotRun),
        (Ending::NotRun, Some(Ending::Failed), 0.1)
    );
}

#[test]
fn a_verdict_needs_each_shard_once() {
    let shard =
        |number, count, name| results(Some([number, count]), vec![test(name, Ending::Passed, 0.0)]);
    let joined = TestResults::join(vec![shard(2, 2, "b"), shard(1, 2, "a")]).unwrap();
    assert_eq!((joined.shard, joined.tests.len()), (None, 2));
    let mut filtered = shard(2, 2, "b");
    filtered.describe_shard("gate", vec!["b".to_owned()]);
    for (second, start) in [
        (shard(2, 3, "b"), "the results are"),
        (shard(1, 2, "b"), "the results are"),
        (filtered, "the shards have divided"),
    ] {
        assert!(
            TestResults::join(vec![shard(1, 2, "a"), second])
                .unwrap_err()
                .starts_with(start)
        );
    }
}

#[test]
fn the_first_version_of_the_file_opens() {
    let json = r#"{ "schema": "cachebench.tests/1", "name": "suite", "shard": { "number": 1, "count": 2 }, "is_strict": false,
        "subcommand": "gate", "all_tests": [ "get", "set" ], "tests": [
        { "name": "a", "ending": "cannot_tell", "reason": "Why.", "has_hard_failure": false, "elapsed_s": 0.0,
          "change": { "metric": "CPU per request", "relative": 0.0, "interval": [-0.01, 0.01], "worse_by": 0.0 } } ] }"#;
    let mut expected = results(Some([1, 2]), vec![test("a", Ending::CannotTell, 0.0)]);
    expected.describe_shard("gate", vec!["get".to_owned(), "set".to_owned()]);
    assert_eq!(TestResults::read(json), Ok(expected));
}

#[test]
fn a_warning_of_several_tests_is_told_once() {
    let warned = |name, warnings: &[&str]| TestResult {
        warnings: warnings.iter().map(|text| (*text).to_owned()).collect(),
        ..test(name, Ending::Passed, 0.0)
    };
    let told = describe::warnings(&[&warned("a", &["busy", "late"]), &warned("b", &["late"])]);
    assert_eq!(told, ["2 tests: late", "`a`: busy"]);
}

#[test]
fn the_answer_counts_the_tests_whose_speed_was_not_judged() {
    let excused = TestResult {
        has_unjudged_speed: true,
        ..test("a", Ending::Passed, 0.0)
    };
    let comment =
        results(None, vec![excused, test("b", Ending::Passed, 0.0)]).markdown(String::new());
    assert!(
        comment.contains("2 passed. In 1, the machine was too busy"),
        "{comment}"
    );
}
