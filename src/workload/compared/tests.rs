//! Tests that each variant gets the plan that its values describe.

use crate::{Changes, load, parse};
use crate::{Edit, Setting};
use cachebench_model::plan::{Capacity, Experiment, Rate};

const PHASES: &str = "keys: { count: 100 }\nphases: [ save, mix: { operations: { get: 50%, set: 50% }, count: 200 } ]\n";

fn compared(entries: &str) -> Experiment {
    parse(&format!("{PHASES}compare: {{ {entries} }}")).unwrap()
}

fn refusal(entries: &str) -> String {
    parse(&format!("{PHASES}compare: {{ {entries} }}"))
        .unwrap_err()
        .to_string()
}

#[test]
fn a_variant_has_the_plan_of_the_workload_with_its_values_written_out() {
    let experiment = compared(
        "target: [spawn:redis-server, 'redis://cache:7000'], clients: [1, 4], pipeline: [2, 8], rate: [closed, 1k/s], \
         values: [10b, 1kb], ttl: [none, 30s]",
    );
    assert_eq!(experiment.variants.len(), 64);
    let last = "cache:7000 / clients 4 / pipeline 8 / rate 1k/s / values 1kb / ttl 30s";
    assert_eq!(experiment.labels().last(), Some(&last));
    let written = "target: redis://cache:7000\nkeys: { count: 100 }\nvalues: { fixed: 1kb }\nphases:\n  \
        - save: { clients: 4, pipeline: 8, ttl: 30s }\n  \
        - mix: { operations: { get: 50%, set: 50% }, count: 200, clients: 4, pipeline: 8, ttl: 30s, rate: 1k/s }";
    assert_eq!(experiment.plan(63), parse(written).unwrap().first());
}

#[test]
fn directives_and_settings_combine_in_the_order_of_the_file() {
    let experiment = compared(
        "capacity: [50, 2mb], maxmemory-policy: [allkeys-lru, allkeys-lfu], clients: [1, 2]",
    );
    assert_eq!(
        experiment.labels()[3],
        "capacity 50 keys / allkeys-lfu / clients 2"
    );
    let of = |index| {
        let own = experiment.plan(index);
        let clients = own.loads().map(|load| load.clients).max().unwrap();
        (own.capacity, own.directives[0].value.clone(), clients)
    };
    assert_eq!(of(3), (Capacity::Keys(50), "allkeys-lfu".to_owned(), 2));
    assert_eq!(
        of(4),
        (Capacity::Bytes(2 << 20), "allkeys-lru".to_owned(), 1)
    );
    assert!(
        experiment.dimensions()[0].numbers.is_empty(),
        "keys and bytes share no axis"
    );
    assert_eq!(experiment.dimensions()[2].numbers, [1.0, 2.0]);
}

#[test]
fn a_rate_leaves_out_the_phase_that_fills_the_cache() {
    let experiment = compared("rate: { poisson: [1k/s, 2k/s] }");
    let rates: Vec<Rate> = experiment
        .plan(1)
        .loads()
        .map(|load| load.pace.clone())
        .collect();
    assert_eq!(rates, [Rate::Closed, Rate::Poisson(2000.0)]);
}

#[test]
fn a_target_can_have_a_label_and_a_capacity() {
    let experiment = compared(
        "target: { small: { target: spawn:redis-server, capacity: 60 }, ours: { embedded: { maxmemory: 1mb } } }",
    );
    assert_eq!(experiment.labels(), ["small", "ours"]);
    assert_eq!(experiment.plan(0).capacity, Capacity::Keys(60));
    let ours = experiment.plan(1);
    assert_eq!(
        (ours.capacity, ours.directives.len()),
        (Capacity::AsConfigured, 1)
    );
    assert!(
        !ours.target.has_virtual_clock(),
        "all targets get the same clock"
    );
}

#[test]
fn passwords_reach_their_targets_and_nothing_that_is_shown() {
    let experiment = compared(
        "target: ['redis://:first-secret@a', 'redis://:second-secret@b', { spawn: { program: redis-server, masterauth: third-secret } }]",
    );
    let password = |index| {
        experiment
            .plan(index)
            .target
            .endpoint()
            .unwrap()
            .password
            .clone()
    };
    assert_eq!(
        [password(0), password(1)],
        ["first-secret", "second-secret"]
    );
    let shown = serde_json::to_string(&experiment.clone().masked()).unwrap()
        + &crate::describe(&experiment);
    assert!(!shown.contains("secret"), "{shown}");
}

#[test]
fn the_rules_of_a_setting_hold_for_each_of_its_values() {
    for (entries, words) in [
        ("clients: [1, 0]", "`clients` is 0"),
        ("clients: []", "lists 0 values for `clients`"),
        (
            "clients: [1k, 1000]",
            "`clients 1k` and `clients 1000` give the same workload",
        ),
        ("rate: [fast]", "`fast`"),
        (
            "target: [embedded, 'redis://a'], capacity: [50, 60]",
            "--allow config",
        ),
        (
            "target: [embedded, embedded-cluster], capacity: [50]",
            "only on a single server",
        ),
        ("values: [1b, 2b], value_size: [3b]", "has `values` twice"),
    ] {
        let refusal = refusal(entries);
        assert!(refusal.contains(words), "{entries}: {refusal}");
    }
}

#[test]
fn the_command_line_replaces_compared_values() {
    let overrides = Changes {
        edits: vec![
            Edit::set("--set", "phases.*.pipeline=7"),
            Edit::new("--clients", Setting::Clients, vec!["3".to_owned()]),
        ],
        ..Changes::default()
    };
    let text = format!("{PHASES}compare: {{ clients: [1, 2], pipeline: [1, 2] }}");
    let experiment = load("w.yaml", &text, &overrides).unwrap();
    assert_eq!(experiment.labels(), ["clients 3"]);
    assert!(
        experiment
            .first()
            .loads()
            .all(|load| (load.clients, load.pipeline) == (3, 7))
    );
    assert!(
        matches!(&experiment.first().warnings[..], [only] if only.starts_with("`pipeline` is not compared"))
    );
}

#[test]
fn a_compared_ttl_is_that_of_the_application() {
    let workload = "keys: 10\napplication: { servers: 2 }\nphases: [ read: { rate: 10/s, for: 1s } ]\ncompare: { ttl: [1s, 1m] }";
    let experiment = parse(workload).unwrap();
    let ttl_s = |variant| {
        let application = experiment.plan(variant).application.as_ref();
        application.unwrap().ttl.as_secs()
    };
    assert_eq!([ttl_s(0), ttl_s(1)], [1, 60]);
}

#[test]
fn a_setting_of_one_key_space_leaves_the_others_alone() {
    let text = |entry: &str| {
        format!(
            "keys: {{ pages: {{ count: 9, rate: 9/s }}, carts: {{ count: 9, rate: 9/s, ttl: 1h }} }}\nphases: [ traffic: {{ for: 1s }} ]\ncompare: {{ {entry}: [1m, 5m] }}"
        )
    };
    for entry in ["pages.ttl", "keys.pages.ttl"] {
        let experiment = crate::parse(&text(entry)).unwrap();
        let ttls = |variant| {
            let spaces = &experiment
                .plan(variant)
                .key_traffic
                .as_ref()
                .unwrap()
                .spaces;
            spaces.iter().map(|space| space.ttl).collect::<Vec<_>>()
        };
        let after = |minutes: u64| {
            cachebench_model::plan::Ttl::After(std::time::Duration::from_secs(60 * minutes))
        };
        assert_eq!(
            [ttls(0), ttls(1)],
            [[after(1), after(60)], [after(5), after(60)]]
        );
        assert_eq!(experiment.variants[1].label, "pages.ttl 5m");
    }
    assert!(
        crate::parse(&text("keys.page.ttl"))
            .unwrap_err()
            .to_string()
            .contains("`pages`")
    );
}

#[test]
fn the_label_of_a_spawned_program_has_no_secret() {
    let experiment = crate::parse(
        "keys: 9\nphases: [ save ]
compare: { target: ['spawn:A=1 server', 'spawn:A=2 server', 'spawn:bin/server --requirepass a/b --hz 5', 'spawn:bin/server --hz 5'] }
expect: [ A=2 server: save.errors == 0 ]",
    )
    .unwrap();
    assert_eq!(
        experiment.labels(),
        [
            "A=*** server #1",
            "A=*** server #2",
            "server --requirepass *** --hz 5",
            "server --hz 5"
        ]
    );
    assert_eq!(experiment.expected_in(0), [1]);
}
