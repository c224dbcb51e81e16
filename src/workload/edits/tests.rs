//! An option gives the plan that the same setting gives in a file.

use crate::{Changes, Edit, Origin, Resolved, Setting, parse, resolve, unused};
use cachebench_model::plan::Plan;

/// In `options`, a `;` stands between the values of a list.
fn resolved(origin: Origin, text: &str, options: &[(Setting, &str)]) -> Result<Resolved, String> {
    let edit = |(setting, values): &(Setting, &str)| match setting {
        Setting::Path => Edit::set("--set", Setting::Path, values),
        _ => Edit::new(
            &format!("--{setting:?}").to_lowercase(),
            *setting,
            values.split(';').map(str::to_owned).collect(),
        ),
    };
    let changes = Changes {
        origin,
        edits: options.iter().map(edit).collect(),
        ..Changes::default()
    };
    resolve(
        "workload.yaml",
        text,
        &changes,
        &|_| Err(String::new()),
        &|_, _| Ok(None),
    )
    .map_err(|problems| problems.to_string())
}

fn plan(text: &str, options: &[(Setting, &str)]) -> Plan {
    resolved(Origin::File, text, options).unwrap().plan
}

fn labels(plan: &Plan) -> Vec<&str> {
    plan.variants.iter().map(|one| one.label.as_str()).collect()
}

const MIX: &str =
    "keys: 300\nphases: [ save, mix: { operations: get, keys: uniform, on_miss: set, count: 9 } ]";
const TRAFFIC: &str = "keys: { item: { count: 300, rate: 5/s } }\nphases: [ traffic: { for: 1s } ]";

#[test]
fn an_option_gives_the_plan_of_the_file_with_that_setting() {
    #[rustfmt::skip]
    let cases = [
        (MIX, Setting::Keys, "1k", "300", "1k"),
        (MIX, Setting::Type, "hash", "300", "{ count: 300, type: hash }"),
        (MIX, Setting::KeySize, "20", "300", "{ count: 300, name: '{i:020}' }"),
        (MIX, Setting::Ttl, "90d", "300", "{ count: 300, ttl: 90d }"),
        (MIX, Setting::Zipf, "0.8", "uniform", "{ zipfian: 0.8 }"),
        (MIX, Setting::Writes, "10%", "get,", "{ get: 90%, set: 10% },"),
        (MIX, Setting::Masters, "4", "keys: 300", "target: { embedded-cluster: { masters: 4 } }\nkeys: 300"),
        (MIX, Setting::Capacity, "5mb", "keys: 300", "capacity: 5mb\npolicy: allkeys-lru\nkeys: 300"),
        (TRAFFIC, Setting::Keys, "1k", "300", "1k"),
        (TRAFFIC, Setting::Ttl, "90d", "5/s", "5/s, ttl: 90d"),
        (TRAFFIC, Setting::Zipf, "0.8", "5/s", "5/s, distribution: { zipfian: 0.8 }"),
        (MIX, Setting::Writes, "0%", "get,", "{ get: 100% },"),
        (TRAFFIC, Setting::Writes, "10%", "5/s", "5/s, operations: { read: 90%, write: 10% }"),
    ];
    for (text, setting, value, old, new) in cases {
        let edited = resolved(Origin::File, text, &[(setting, value)]).unwrap();
        assert_eq!(
            edited.plan,
            parse(&text.replace(old, new)).unwrap(),
            "{setting:?}"
        );
        assert_eq!(
            edited.plan,
            parse(&edited.text(&mut Default::default())).unwrap(),
            "the printed workload of {setting:?}"
        );
    }
}

#[test]
fn lists_are_compared_in_the_order_of_their_settings() {
    let options = [
        (Setting::Clients, "1;2"),
        (Setting::Path, "compare.hz=[10]"),
        (Setting::Zipf, "0;0.8"),
    ];
    let edited = resolved(Origin::File, MIX, &options).unwrap();
    assert_eq!(labels(&edited.plan)[2], "zipf 0.8 / hz 10 / clients 1");
    assert_eq!(
        edited.plan,
        parse(&edited.text(&mut Default::default())).unwrap()
    );
}

#[test]
fn an_option_with_two_edits_is_not_called_ignored() {
    let changes = Changes {
        edits: vec![
            Edit::new("--capacity", Setting::Capacity, Vec::new()),
            Edit::at("--capacity", "capacity", "as_configured"),
        ],
        is_simulated: true,
        ..Changes::default()
    };
    let resolved = resolve("", MIX, &changes, &|_| Err(String::new()), &|_, _| Ok(None));
    assert_eq!(resolved.unwrap().plan.warnings, [""; 0]);
}

#[test]
fn set_changes_what_cachebench_has_written_and_an_option_changes_a_file() {
    let options = [(Setting::Ttl, "1h"), (Setting::Path, "keys.item.ttl=2h")];
    for (origin, ttl, warning) in [
        (
            Origin::File,
            "1h",
            "--set keys.item.ttl is ignored: --ttl replaces it",
        ),
        (
            Origin::Keys,
            "2h",
            "--ttl is ignored: --set keys.item.ttl replaces it",
        ),
    ] {
        let plan = resolved(origin, TRAFFIC, &options).unwrap().plan;
        let expected = parse(&TRAFFIC.replace("5/s", &format!("5/s, ttl: {ttl}"))).unwrap();
        assert_eq!(plan.key_traffic, expected.key_traffic);
        assert_eq!(plan.warnings, [format!("{warning}; remove one of the two")]);
    }
}

#[test]
fn a_default_counts_as_used_only_if_the_plan_has_it() {
    for (set, is_used) in [
        ("target={ embedded-cluster: { masters: 6 } }", true),
        ("target.embedded.memory-like=valkey-9.1", false),
        ("compare.memory-like=[redis-7.4, valkey-9.1]", false),
        ("target=spawn:redis-server", false),
    ] {
        let edits = vec![
            Edit::default("--memory-like", Setting::MemoryLike, "redis-8.2"),
            Edit::set("--set", Setting::Path, set),
        ];
        let changes = Changes {
            origin: Origin::Keys,
            edits,
            ..Changes::default()
        };
        let found = resolve("", TRAFFIC, &changes, &|_| Err(String::new()), &|_, _| {
            Ok(None)
        })
        .unwrap();
        let is_in_plan = found
            .plan
            .directives
            .iter()
            .any(|one| one.value == "redis-8.2");
        assert_eq!(
            [found.has_default(Setting::MemoryLike), is_in_plan],
            [is_used; 2],
            "{set}"
        );
        assert!(found.plan.warnings.is_empty(), "{set}");
    }
}

#[test]
fn a_size_of_values_reaches_key_spaces_that_all_have_their_own() {
    let own = TRAFFIC.replace("5/s", "5/s, values: 9kb");
    let expected = parse(&own.replace("9kb", "2kb")).unwrap();
    assert_eq!(plan(&own, &[(Setting::Values, "2kb")]).keys, expected.keys);
    let ignored = plan(&own, &[(Setting::Path, "values=2kb")]);
    assert!(
        unused::reason(&ignored, "--set values")
            .unwrap()
            .starts_with("each key space has its own")
    );
}

#[test]
fn the_masters_of_a_cluster_divide_its_capacity() {
    let plan = plan(
        MIX,
        &[(Setting::Masters, "3;6"), (Setting::Capacity, "6mb")],
    );
    let limits: Vec<_> = plan
        .variants
        .iter()
        .map(|one| crate::directive(&plan, one, "maxmemory"))
        .collect();
    assert_eq!(limits, [Some("2097152"), Some("1048576")]);
}

#[test]
fn an_option_that_cannot_apply_is_named() {
    let spaces = "keys: { a: { count: 1 }, b: { count: 1 } }\nphases: [ save ]";
    for (text, setting, value, start) in [
        (
            spaces,
            Setting::Keys,
            "5",
            "--keys: the workload has several key spaces",
        ),
        (
            spaces,
            Setting::Zipf,
            "1",
            "--zipf: no phase of the workload draws",
        ),
        (spaces, Setting::Writes, "5%", "--writes: no `mix` phase"),
        (
            "keys: 9\nphases: [ read ]",
            Setting::Ttl,
            "1h",
            "--ttl: `ttl` has no effect",
        ),
        (MIX, Setting::Ttl, "9999d", "--ttl: 9999d is too long"),
        (
            MIX,
            Setting::KeySize,
            "2",
            "--keysize: the numbers of so many keys have 3 digits",
        ),
    ] {
        let error = resolved(Origin::File, text, &[(setting, value)]).unwrap_err();
        assert!(error.starts_with(start), "{error}");
    }
}

#[test]
fn a_duration_and_a_rate_replace_those_of_the_measured_phases() {
    let workload = |read: &str| {
        format!(
            "keys: 9\nphases: [save, read: {{ name: warm, warm_up: true }}, read: {{ {read} }}]"
        )
    };
    let options = [
        (Setting::Path, "phases.read.count=7"),
        (Setting::Duration, "3s"),
        (Setting::Rate, "5/s"),
    ];
    let plan = plan(
        &(workload("count: 5") + "\ncompare: { rate: [1/s, 2/s] }"),
        &options,
    );
    assert_eq!(
        plan.phases,
        parse(&workload("for: 3s, rate: 5/s")).unwrap().phases
    );
    assert_eq!(
        plan.warnings,
        [
            "--set phases.read.count is ignored: --duration replaces it; remove one of the two",
            "--rate replaces the values of `rate` in `compare`; to compare them, leave --rate out"
        ]
    );
}
