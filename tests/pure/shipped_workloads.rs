//! Tests the included workloads: each is valid and runs on every server, and randomly changed versions never make the
//! parser panic.

use cachebench_model::plan::Experiment;
use std::path::{Path, PathBuf};

use cachebench_model::plan::{Action, ClockKind, PhaseEnd, Plan, Target};
use cachebench_workload::{Changes, describe, load, parse, resolve, warnings};
use cachebench_workload::{Edit, Setting};
use proptest::prelude::*;
use proptest::sample::Index;

fn shipped() -> Vec<(PathBuf, String)> {
    let folders = ["workloads", "workloads/ycsb"].map(|folder| std::fs::read_dir(folder).unwrap());
    let entries = folders.into_iter().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.retain(|path| {
        path.extension()
            .is_some_and(|extension| extension == "yaml")
    });
    files.sort();
    files
        .into_iter()
        .map(|path| (path.clone(), std::fs::read_to_string(path).unwrap()))
        .collect()
}

fn plan(path: &Path, text: &str, target: Option<&str>) -> Experiment {
    // On a real clock, keys would not expire as they do at the nominal rate. The comments of these examples say so.
    let needs_rate = target.is_some()
        && ["intact.yaml", "ttl_jitter.yaml"]
            .iter()
            .any(|name| path.ends_with(name));
    let removal = needs_rate
        .then(|| cachebench_workload::Edit::set("--set", "target.embedded.nominal_rate="));
    let overrides = Changes {
        edits: removal.into_iter().collect(),
        target: target.map(str::to_owned),
        ..Changes::default()
    };
    let beside = |name: &str| Ok(std::fs::read_to_string(path.with_file_name(name)).unwrap());
    resolve(
        &path.display().to_string(),
        text,
        &overrides,
        &beside,
        &|_, _| Ok(None),
    )
    .map(|resolved| resolved.experiment)
    .unwrap_or_else(|problems| panic!("{problems}"))
}

#[test]
fn each_is_valid_and_has_no_warnings() {
    assert!(shipped().len() >= 6);
    for (path, text) in shipped() {
        let plan = plan(&path, &text, None);
        assert_eq!(
            path.file_stem().unwrap().to_str(),
            Some(plan.first().name.as_str())
        );
        assert_eq!(warnings(&plan), Vec::<String>::new(), "{}", path.display());
        assert!(describe(&plan).lines().count() > 5);
    }
}

fn schema_line(path: &Path) -> &'static str {
    if path.starts_with("workloads/ycsb") {
        "# yaml-language-server: $schema=../schema.json"
    } else {
        "# yaml-language-server: $schema=schema.json"
    }
}

/// The workload property files of YCSB 0.17, without their comments.
const YCSB: [(&str, &str); 6] = [
    (
        "workloada",
        "readproportion=0.5\nupdateproportion=0.5\nscanproportion=0\ninsertproportion=0\nrequestdistribution=zipfian\n",
    ),
    (
        "workloadb",
        "readproportion=0.95\nupdateproportion=0.05\nscanproportion=0\ninsertproportion=0\nrequestdistribution=zipfian\n",
    ),
    (
        "workloadc",
        "readproportion=1\nupdateproportion=0\nscanproportion=0\ninsertproportion=0\nrequestdistribution=zipfian\n",
    ),
    (
        "workloadd",
        "readproportion=0.95\nupdateproportion=0\nscanproportion=0\ninsertproportion=0.05\nrequestdistribution=latest\n",
    ),
    (
        "workloade",
        "readproportion=0\nupdateproportion=0\nscanproportion=0.95\ninsertproportion=0.05\nrequestdistribution=zipfian\nmaxscanlength=100\nscanlengthdistribution=uniform\n",
    ),
    (
        "workloadf",
        "readproportion=0.5\nupdateproportion=0\nscanproportion=0\ninsertproportion=0\nreadmodifywriteproportion=0.5\nrequestdistribution=zipfian\n",
    ),
];

/// The included YAML workloads must be equivalent to YCSB's own property files, except for the space reserved for
/// inserts.
#[test]
fn ycsb_property_files_are_the_workloads_that_ship() {
    for (name, proportions) in YCSB {
        let text = format!(
            "# Yahoo! Cloud System Benchmark\nrecordcount=100000\noperationcount=100000\n\
             workload=site.ycsb.workloads.CoreWorkload\n\nreadallfields=true\n\n{proportions}"
        );
        let read = plan(Path::new(name), &text, None);
        let path = PathBuf::from(format!("workloads/ycsb/{name}.yaml"));
        let shipped = plan(&path, &std::fs::read_to_string(&path).unwrap(), None);
        // The plan has a note about the properties of scans, which are not supported.
        let notes = usize::from(name == "workloade");
        assert_eq!(
            (read.first().name.as_str(), read.first().warnings.len()),
            (name, notes)
        );
        assert_eq!(
            (&read.first().phases, &read.first().values),
            (&shipped.first().phases, &shipped.first().values),
            "{name}"
        );
        assert!(read.first().keys.count.abs_diff(shipped.first().keys.count) < 10_000);
    }
}

/// As in YCSB, `insertstart` and `insertcount` define the loaded keys, a run ends at `operationcount` or after
/// `maxexecutiontime`, whichever comes first, and 0 means no limit. go-ycsb names its workload class `core`.
#[test]
fn ycsb_properties_mean_what_they_do_in_ycsb() {
    let run = |more: &str| {
        let text = format!("recordcount=1000\nworkload=core\n{more}");
        let plan = plan(Path::new("workloadx"), &text, None);
        let loads = plan
            .first()
            .phases
            .clone()
            .into_iter()
            .map(|phase| match phase.action {
                Action::Load(load) => (load.keys, load.until),
                Action::Pause(_) => panic!("a pause"),
            });
        loads.collect::<Vec<_>>()
    };
    let elapsed = std::time::Duration::from_secs(2);
    assert_eq!(
        run("insertstart=500\ninsertcount=200\noperationcount=7\nmaxexecutiontime=0\n"),
        [
            (500..700, PhaseEnd::Count(200)),
            (500..700, PhaseEnd::Count(7))
        ]
    );
    assert_eq!(
        run("operationcount=2000000000\nmaxexecutiontime=2\n")[1],
        (
            0..1000,
            PhaseEnd::Either {
                count: 2_000_000_000,
                elapsed
            }
        )
    );
    assert_eq!(
        run("operationcount=0\nmaxexecutiontime=2\n")[1].1,
        PhaseEnd::Elapsed(elapsed)
    );
}

#[test]
fn problems_in_a_property_file_have_its_line() {
    let told = |text: &str| match load("workloadx", text, &Changes::default()) {
        Ok(plan) => plan.first().warnings.join("\n"),
        Err(problems) => problems.to_string(),
    };
    assert_eq!(
        told("recordcount=10\noperationcount=10\nreqestdistribution=zipfian\nexporter=x\n"),
        "workloadx:3: the property `reqestdistribution` is not supported and has no effect; did you mean `requestdistribution`?"
    );
    assert!(
        told("recordcount=10\noperationcount=10\ninsertorder=hashed\n")
            .starts_with("insertorder=hashed is not supported")
    );
    assert_eq!(
        told("recordcount=ten\noperationcount=10\nfieldlength=abc\nrequestdistribution=zipf\nthreadcount=20000\n"),
        "workloadx:1:13: `recordcount` is `ten`; it must be a whole number
  |
1 | recordcount=ten
  |             ^^^
workloadx:3:13: `fieldlength` is `abc`; it must be a whole number
  |
3 | fieldlength=abc
  |             ^^^
workloadx:4:21: unknown requestdistribution `zipf`; known: uniform, zipfian, latest, hotspot, exponential, sequential; did you mean `zipfian`?
  |
4 | requestdistribution=zipf
  |                     ^^^^
workloadx:5:13: `clients` is 20000; it must be from 1 to 10000
  |
5 | threadcount=20000
  |             ^^^^^"
    );
}

/// Each workload file starts with the schema for the editor, followed by the question that the workload answers.
#[test]
fn each_file_starts_with_its_question() {
    for (path, text) in shipped() {
        let lines: Vec<&str> = text.lines().take(3).collect();
        assert_eq!(lines[..2], [schema_line(&path), "#"], "{}", path.display());
        assert!(
            lines[2].starts_with("# ") && lines[2].ends_with('?'),
            "{}: {}",
            path.display(),
            lines[2]
        );
        let question = plan(&path, &text, None).first().question.clone();
        assert!(
            question.is_empty() || lines[2] == format!("# {question}"),
            "{}",
            path.display()
        );
    }
}

/// If a workload runs on another server, only the target differs, and the plan needs no feature that the server may
/// lack.
#[test]
fn each_workload_runs_unchanged_on_a_spawned_server() {
    for (path, text) in shipped()
        .into_iter()
        // lru_exact.yaml uses an eviction policy that other servers lack.
        .filter(|(path, _)| !path.ends_with("lru_exact.yaml"))
        // The expectations of redis_or_memcached.yaml name the servers that it compares.
        .filter(|(path, _)| !path.ends_with("redis_or_memcached.yaml"))
    {
        let (here, there) = (
            plan(&path, &text, None),
            plan(&path, &text, Some("spawn:redis-server")),
        );
        // One server replaces all targets that a workload compares.
        if there.variants.len() < here.variants.len() {
            continue;
        }
        let program = Target::Spawn {
            program: "redis-server".into(),
        };
        let expected = match here.first().target.cluster_size() {
            Some((masters, replicas)) => program.into_cluster(masters, replicas),
            None => program,
        };
        assert_eq!(there.first().target, expected);
        // A real server counts its own memory, and has its own LRU clock.
        let is_own = |name: &str| matches!(name, "memory-like" | "lru-clock-resolution");
        for index in 0..there.variants.len() {
            let mut here = here.plan(index).clone();
            here.directives.retain(|one| !is_own(&one.name));
            assert_eq!(
                Plan {
                    target: here.target.clone(),
                    // Only the embedded server has a virtual clock, which needs a nominal rate.
                    nominal_rate: here.nominal_rate,
                    application: here.application.clone(),
                    rate_source: here.rate_source,
                    ignored_settings: here.ignored_settings.clone(),
                    warnings: here.warnings.clone(),
                    ignored_events: here.ignored_events.clone(),
                    // Acknowledged writes are verified only in workloads with events, which need versions in the values.
                    read_back: here.read_back,
                    values: here.values.clone(),
                    ..there.plan(index).clone()
                },
                here
            );
        }
        let asked = describe(&there);
        assert!(
            !asked.contains("allkeys-lru-exact") && !asked.contains("lru-clock-resolution"),
            "{asked}"
        );
    }
}

#[test]
fn the_virtual_clock_is_used_only_if_all_phases_have_a_count() {
    let clock =
        |phases: &str| match parse(&format!("keys: {{ count: 10 }}\nphases: [ {phases} ]\n"))
            .unwrap()
            .first()
            .target
            .clone()
        {
            Target::Embedded { clock } => clock,
            other => panic!("{other:?}"),
        };
    assert_eq!(clock("save, pause: 5s, read"), ClockKind::Virtual);
    assert_eq!(clock("save: { for: 1s }"), ClockKind::Real);
    assert_eq!(clock("save: { rate: 5/s }"), ClockKind::Real);
}

#[test]
fn keys_on_an_endpoint_get_a_prefix() {
    let plan = parse(
        "name: n\nkeys: { name: \"k{i}\", count: 10 }\nphases: [ save ]\ntarget: redis://host\n",
    )
    .unwrap();
    assert_eq!(plan.first().keys.name.before, "cachebench:n:k");
}

/// An endpoint from the command line does not inherit the permissions of the endpoint in the workload file.
#[test]
fn permissions_belong_to_their_endpoint() {
    let text = "keys: { count: 10 }\nphases: [ save ]\ntarget: { endpoint: { url: redis://mine, allow: [flush, config] } }\ncompare: { maxmemory-samples: [5, 10] }\n";
    assert!(parse(text).is_ok());
    let theirs = Changes {
        target: Some("redis://theirs".into()),
        ..Changes::default()
    };
    assert!(load("w.yaml", text, &theirs).is_err());
    let allowed = Changes {
        allow: vec!["config".into()],
        ..theirs
    };
    assert!(load("w.yaml", text, &allowed).is_ok());
}

#[test]
fn a_password_never_reaches_a_description_or_a_recording() {
    let plan =
        parse("keys: { count: 10 }\nphases: [ save ]\ntarget: redis://ann:secret@host\n").unwrap();
    assert!(!describe(&plan).contains("secret"));
    assert!(!serde_json::to_string(&plan).unwrap().contains("secret"));
}

/// An override on the command line changes only the setting that it names.
#[test]
fn overrides_change_only_the_named_setting() {
    let (path, text) = shipped()
        .into_iter()
        .find(|(path, _)| path.ends_with("zipf_read.yaml"))
        .unwrap();
    let before = plan(&path, &text, None);
    let set = [
        "keys.count=20k",
        "phases.mix.clients=7",
        "target.embedded.maxmemory-samples=10",
    ]
    .map(str::to_owned);
    let after = load(
        "workloads/zipf_read.yaml",
        &text,
        &Changes {
            edits: set
                .iter()
                .map(|text| Edit::set("--set", text))
                .chain([Edit::new("--seed", Setting::Seed, vec!["7".to_owned()])])
                .collect(),
            ..Changes::default()
        },
    )
    .unwrap();
    assert_eq!((after.first().seed, after.first().keys.count), (7, 20_000));
    assert_eq!(after.first().directives.last().unwrap().value, "10");
    let clients = |plan: &Plan| {
        plan.phases
            .iter()
            .map(|phase| match &phase.action {
                Action::Load(load) => load.clients,
                Action::Pause(_) => 0,
            })
            .collect::<Vec<_>>()
    };
    assert_eq!(
        (clients(before.first()), clients(after.first())),
        (vec![1, 20], vec![1, 7])
    );
    assert_eq!(
        (
            before.first().values.clone(),
            before.first().capacity,
            before.first().expect.clone()
        ),
        (
            after.first().values.clone(),
            after.first().capacity,
            after.first().expect.clone()
        )
    );
}

/// A random change to the text of a workload.
#[derive(Debug, Clone)]
enum Mangle {
    Delete(Index, u8),
    Insert(Index, String),
    Copy(Index, Index, u8),
    Cut(Index),
}

fn mangles() -> impl Strategy<Value = Vec<Mangle>> {
    let word = prop_oneof![
        "[-:{}\\[\\],.&*!#%@|>'\"0-9a-z \n\t]{1,6}",
        "[0-9]{1,25}(k|M|G|mb|ms|s|/s|%|\\.\\.|d)?",
        Just("\u{feff}é\u{0}".to_owned()),
        Just("{i:0".to_owned()),
        Just("null".to_owned()),
    ];
    let mangle = prop_oneof![
        (any::<Index>(), 1..40u8).prop_map(|(at, length)| Mangle::Delete(at, length)),
        (any::<Index>(), word).prop_map(|(at, word)| Mangle::Insert(at, word)),
        (any::<Index>(), any::<Index>(), 1..80u8)
            .prop_map(|(from, to, length)| Mangle::Copy(from, to, length)),
        any::<Index>().prop_map(Mangle::Cut),
    ];
    prop::collection::vec(mangle, 1..6)
}

fn mangled(text: &str, mangles: &[Mangle]) -> String {
    let mut letters: Vec<char> = text.chars().collect();
    for mangle in mangles {
        let length = letters.len() + 1;
        let until = |at: usize, count: u8| (at + usize::from(count)).min(length - 1);
        match mangle {
            Mangle::Delete(at, count) => {
                let at = at.index(length);
                letters.drain(at..until(at, *count));
            }
            Mangle::Insert(at, word) => {
                let at = at.index(length);
                letters.splice(at..at, word.chars());
            }
            Mangle::Copy(from, to, count) => {
                let from = from.index(length);
                let piece = letters[from..until(from, *count)].to_vec();
                let to = to.index(length);
                letters.splice(to..to, piece);
            }
            Mangle::Cut(at) => letters.truncate(at.index(length)),
        }
    }
    letters.into_iter().collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, ..ProptestConfig::default() })]

    /// For a randomly changed workload, the parser returns a plan, or errors with positions inside the text, but never
    /// panics.
    #[test]
    fn no_mangled_workload_panics(file: Index, mangles in mangles()) {
        let files = shipped();
        let (_, text) = file.get(&files);
        match parse(&mangled(text, &mangles)) {
            Ok(plan) => prop_assert!(!describe(&plan).is_empty()),
            Err(problems) => prop_assert!(problems.count() > 0 && problems.to_string().starts_with("workload.yaml:")),
        }
    }

    #[test]
    fn no_setting_panics(file: Index, path in "[a-z.0-9]{0,12}|phases\\.(save|mix|0|9)\\.[a-z]{1,8}", value in "\\PC{0,12}") {
        let files = shipped();
        let (_, text) = file.get(&files);
        let overrides = Changes { edits: vec![Edit::set("--set", &format!("{path}={value}"))], ..Changes::default() };
        if let Err(problems) = load("w.yaml", text, &overrides) {
            prop_assert!(!problems.to_string().is_empty());
        }
    }
}
