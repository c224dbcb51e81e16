//! An option gives the plan that the same setting gives in a file.

use crate::{Changes, Edit, Resolved, Setting, parse, resolve};
use cachebench_model::plan::Experiment;

/// In `options`, a `;` stands between the values of a list.
fn resolved(text: &str, options: &[(Setting, &str)]) -> Result<Resolved, String> {
    let edit = |(setting, values): &(Setting, &str)| match setting {
        Setting::Path => Edit::set("--set", values),
        _ => Edit::new(
            &format!("--{setting:?}").to_lowercase(),
            *setting,
            values.split(';').map(str::to_owned).collect(),
        ),
    };
    let changes = Changes {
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

fn plan(text: &str, options: &[(Setting, &str)]) -> Experiment {
    resolved(text, options).unwrap().experiment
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
        (MIX, Setting::Capacity, "5mb", "keys: 300", "capacity: 5mb\nkeys: 300"),
        (TRAFFIC, Setting::Keys, "1k", "300", "1k"),
        (TRAFFIC, Setting::Ttl, "90d", "5/s", "5/s, ttl: 90d"),
        (TRAFFIC, Setting::Zipf, "0.8", "5/s", "5/s, distribution: { zipfian: 0.8 }"),
        (MIX, Setting::Writes, "0%", "get,", "{ get: 100% },"),
        (TRAFFIC, Setting::Writes, "10%", "5/s", "5/s, operations: { read: 90%, write: 10% }"),
    ];
    for (text, setting, value, old, new) in cases {
        let edited = resolved(text, &[(setting, value)]).unwrap();
        assert_eq!(
            edited.experiment,
            parse(&text.replace(old, new)).unwrap(),
            "{setting:?}"
        );
        assert_eq!(
            edited.experiment,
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
    let edited = resolved(MIX, &options).unwrap();
    assert_eq!(edited.experiment.labels()[1], "zipf 0 / clients 2 / hz 10");
    assert_eq!(
        edited.experiment,
        parse(&edited.text(&mut Default::default())).unwrap()
    );
}

#[test]
fn set_wins_over_an_option_wherever_the_workload_has_the_setting() {
    #[rustfmt::skip]
    let cases = [
        (Setting::Ttl, "1h", "keys.ttl=2h"),
        (Setting::Values, "1kb", "values={ uniform: { min: 1b, max: 9b } }"),
        (Setting::Values, "1kb;2kb", "values=5kb"),
        (Setting::Policy, "allkeys-lfu", "target.embedded.maxmemory-policy=volatile-ttl"),
        (Setting::Capacity, "5mb", "target={ embedded: { maxmemory: 9mb } }"),
        (Setting::Seed, "1", "seed=2"),
    ];
    for (setting, value, set) in cases {
        let mut both = plan(MIX, &[(Setting::Path, set), (setting, value)]);
        assert!(both.first().warnings[0].contains("--set wins"), "{set}");
        for own in both.plans_mut() {
            own.warnings.clear();
        }
        assert_eq!(both, plan(MIX, &[(Setting::Path, set)]), "{set}");
    }
}

#[test]
fn an_option_survives_a_set_of_the_map_around_it() {
    let edited = plan(MIX, &[(Setting::Ttl, "1h"), (Setting::Path, "keys=20")]);
    assert_eq!(
        edited,
        parse(&MIX.replace("300", "{ count: 20, ttl: 1h }")).unwrap()
    );
}

#[test]
fn set_fixes_one_phase_of_a_compared_setting() {
    let options = [
        (Setting::Clients, "1;2"),
        (Setting::Path, "phases.save.clients=7"),
    ];
    let edited = resolved(MIX, &options).unwrap();
    let clients = |variant| {
        edited
            .experiment
            .plan(variant)
            .loads()
            .map(|load| load.clients)
            .collect::<Vec<_>>()
    };
    assert_eq!([clients(0), clients(1)], [[7, 1], [7, 2]]);
    assert!(!edited.is_printable);
}

#[test]
fn a_compared_directive_keeps_its_expectations_for_the_value_of_the_command_line() {
    let text = format!(
        "{MIX}\ncompare: {{ policy: [allkeys-lru, allkeys-lfu] }}\nexpect: [ allkeys-lru: mix.hits > 1, allkeys-lfu: mix.hits > 2 ]"
    );
    for option in [
        (Setting::Policy, "allkeys-lfu"),
        (
            Setting::Path,
            "target.embedded.maxmemory-policy=allkeys-lfu",
        ),
    ] {
        let plan = plan(&text, &[option]);
        assert_eq!(plan.labels(), ["allkeys-lfu"]);
        let checked: Vec<_> = plan.first().own_expectations().collect();
        assert!(
            matches!(checked[..], [only] if only.text == "mix.hits > 2"),
            "{checked:?}"
        );
    }
}

#[test]
fn a_compared_target_gets_the_directives_of_the_command_line() {
    let text = format!(
        "{MIX}\ncompare: {{ target: {{ a: {{ embedded: {{ hz: 5 }} }}, b: {{ embedded: {{ hz: 9 }} }} }} }}"
    );
    let plan = plan(&text, &[(Setting::MemoryLike, "valkey-9.1")]);
    for own in plan.plans() {
        assert_eq!(own.directive("memory-like"), Some("valkey-9.1"));
    }
}

#[test]
fn no_removal_is_offered_that_causes_another_problem() {
    let text = "keys: 9\nphases: [ read: { on_miss: set, pipeline: 4, ttl: 5s } ]";
    let error = resolved(text, &[(Setting::Path, "application.servers=3")]).unwrap_err();
    assert!(error.contains("`pipeline`"), "{error}");
    assert!(!error.contains("--set phases="), "{error}");
}

#[test]
fn an_empty_value_removes_a_setting_and_the_error_of_a_conflict_offers_that() {
    let text = format!("target: {{ embedded: {{ nominal_rate: 9/s, hz: 5 }} }}\n{MIX}");
    let error = resolved(&text, &[(Setting::Rate, "5/s")]).unwrap_err();
    assert!(
        error.contains("add --set target.embedded.nominal_rate="),
        "{error}"
    );
    let options = [
        (Setting::Path, "target.embedded.nominal_rate="),
        (Setting::Path, "phases.save="),
    ];
    assert_eq!(
        plan(&text, &options),
        parse(
            &text
                .replace("nominal_rate: 9/s, ", "")
                .replace("save, ", "")
        )
        .unwrap()
    );
    let error = resolved(&text, &[(Setting::Path, "target.embedded.nominal_rat=")]).unwrap_err();
    assert!(
        error.contains("has no `target.embedded.nominal_rat` to remove"),
        "{error}"
    );
}

#[test]
fn a_cluster_keeps_the_nominal_rate_in_a_simulation_and_refuses_it_in_a_run() {
    let text = format!("target: {{ embedded: {{ nominal_rate: 9/s }} }}\n{MIX}");
    let error = resolved(&text, &[(Setting::Masters, "3")]).unwrap_err();
    assert!(
        error.contains("`nominal_rate` needs the virtual clock"),
        "{error}"
    );
    let changes = Changes {
        edits: vec![Edit::new(
            "--masters",
            Setting::Masters,
            vec!["3".to_owned()],
        )],
        is_simulated: true,
        ..Changes::default()
    };
    assert_eq!(
        crate::load("w.yaml", &text, &changes)
            .unwrap()
            .first()
            .nominal_rate,
        Some(9.0)
    );
}

#[test]
fn a_capacity_implies_lru_and_a_bare_maxmemory_does_not() {
    for (setting, policy) in [
        ("capacity: 5mb", "allkeys-lru"),
        ("target: { embedded: { maxmemory: 5mb } }", "noeviction"),
    ] {
        let plan = parse(&format!("{setting}\n{MIX}")).unwrap();
        assert_eq!(crate::eviction::policy(plan.first()), policy);
    }
}

#[test]
fn a_default_counts_as_used_only_if_the_plan_has_it() {
    for (set, bytes, is_used) in [
        ("keys.item.count=5", "1kb", true),
        ("values=2kb", "2kb", false),
        ("keys.item.values=3kb", "3kb", false),
    ] {
        let changes = Changes {
            edits: vec![
                Edit::default("--values", Setting::Values, "1kb"),
                Edit::set("--set", set),
            ],
            ..Changes::default()
        };
        let found = resolve("", TRAFFIC, &changes, &|_| Err(String::new()), &|_, _| {
            Ok(None)
        })
        .unwrap();
        let expected = parse(&format!("values: {bytes}\n{TRAFFIC}")).unwrap();
        assert_eq!(
            found.experiment.first().keys.spaces[0].values,
            expected.first().keys.spaces[0].values,
            "{set}"
        );
        assert_eq!(found.has_default(Setting::Values), is_used, "{set}");
        assert!(found.experiment.first().warnings.is_empty(), "{set}");
    }
}

#[test]
fn a_size_of_values_reaches_key_spaces_that_all_have_their_own() {
    let own = TRAFFIC.replace("5/s", "5/s, values: 9kb");
    let expected = parse(&own.replace("9kb", "2kb")).unwrap();
    assert_eq!(
        plan(&own, &[(Setting::Values, "2kb")]).first().keys,
        expected.first().keys
    );
    let error = resolved(&own, &[(Setting::Path, "values=2kb")]).unwrap_err();
    assert!(
        error.starts_with("--set values: each key space has its own"),
        "{error}"
    );
}

#[test]
fn the_masters_of_a_cluster_divide_its_capacity() {
    let plan = plan(
        &format!("target: {{ embedded: {{ maxmemory: 4mb }} }}\n{MIX}"),
        &[(Setting::Masters, "3;6"), (Setting::Capacity, "6mb")],
    );
    let limits: Vec<_> = plan.plans().map(|own| own.directive("maxmemory")).collect();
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
        let error = resolved(text, &[(setting, value)]).unwrap_err();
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
    let options = [(Setting::Duration, "3s"), (Setting::Rate, "5/s")];
    let plan = plan(
        &(workload("count: 5") + "\ncompare: { rate: [1/s, 2/s] }"),
        &options,
    );
    assert_eq!(
        plan.first().phases,
        parse(&workload("for: 3s, rate: 5/s"))
            .unwrap()
            .first()
            .phases
    );
    assert_eq!(plan.labels(), ["rate 5/s"]);
}
