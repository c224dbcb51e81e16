//! Tests that a printed workload is valid, has no secret, and is otherwise as it was written.

use super::Logins;
use crate::{Changes, parse, resolve};

const REST: &str = "keys: 10\nphases: [save]";

/// Returns the printed form of `workload`, which must be valid, and the notes.
fn printed(workload: &str) -> (String, Vec<String>) {
    let read = |_: &str| Err(String::new());
    let resolved = resolve("w.yaml", workload, &Changes::default(), &read, &|_, _| {
        Ok(None)
    })
    .unwrap();
    let mut logins = Logins::default();
    let text = resolved.text(&mut logins);
    if let Err(problems) = parse(&text) {
        panic!("{text}\n{problems}");
    }
    assert!(!text.contains("Hush"), "{text}");
    (text, logins.notes().to_vec())
}

#[test]
fn a_password_with_any_characters_gives_way_to_a_variable() {
    for password in [
        "Hush",
        "Hush }",
        "a, b: Hush",
        "Hush''s",
        "Hush@Hush#",
        "keys",
        "6379",
    ] {
        let (text, notes) = printed(&format!(
            "target: 'redis://ann:{password}@a:6379/2'\n{REST}"
        ));
        let target = "target: { endpoint: { url: 'redis://a:6379/2?username=ann', password_env: REDISCLI_AUTH } }";
        assert_eq!(text, format!("{target}\n{REST}"));
        assert_eq!(
            notes,
            [
                "the environment variable REDISCLI_AUTH must have the password of redis://a:6379/2?username=ann"
            ]
        );
    }
}

#[test]
fn each_compared_server_has_its_own_variable_and_inherits_none() {
    let (text, notes) = printed(&format!(
        "target: redis://:Hush0@z\n{REST}\ncompare:\n  target:\n    with-auth: redis://:Hush1@a\n    open: redis://b\n    \
         map: {{ endpoint: {{ url: 'redis://c?password=Hush2' }} }}\n    own: redis://d?password_env=CACHE_PASSWORD_2"
    ));
    let plan = parse(&text).unwrap();
    let endpoints = plan.plans().map(|own| own.target.endpoint().unwrap());
    assert_eq!(
        Vec::from_iter(endpoints.map(|endpoint| endpoint.password_env.as_str())),
        [
            "CACHE_PASSWORD_1",
            "",
            "CACHE_PASSWORD_3",
            "CACHE_PASSWORD_2"
        ]
    );
    assert_eq!(
        notes,
        [
            "the environment variable CACHE_PASSWORD_1 must have the password of redis://a",
            "the environment variable CACHE_PASSWORD_3 must have the password of redis://c"
        ]
    );
}

#[test]
fn sentinels_and_a_database_have_variables_too() {
    let (text, notes) = printed(&format!(
        "target: 'redis+sentinel://:Hush1@a/m?sentinel_password=Hush2'\n{REST}"
    ));
    let endpoint = "url: 'redis+sentinel://a/m?sentinel_password_env=SENTINEL_PASSWORD'";
    assert!(text.contains(endpoint) && notes.len() == 2, "{text}");
    for url in [
        "postgres://ann:Hush@db/shop",
        "host=db password='Hush }' dbname=shop",
    ] {
        let (text, notes) = printed(&format!(
            "application: {{}}\norigin: {{ postgres: {{ url: \"{url}\", query: SELECT $1 }} }}\nkeys: 10\nphases: [read]"
        ));
        assert!(text.contains("password_env: DATABASE_PASSWORD"), "{text}");
        assert!(
            notes[0]
                .contains("DATABASE_PASSWORD must have the password of the database postgres://")
        );
    }
}

#[test]
fn other_secrets_are_left_out_one_by_one() {
    for (settings, expected) in [
        (
            "target: { embedded: { masterauth: 'Hush }', hz: 20 } }",
            "{ masterauth: '***', hz: 20 }",
        ),
        (
            "compare: { masterauth: [Hush1, Hush2] }",
            "['***1', '***2']",
        ),
        (
            "target: 'spawn:A=1 TOKEN=Hush server --api-key Hush -p {port}'",
            "A=1 TOKEN=*** server --api-key *** -p {port}",
        ),
        (
            "target: { spawn: { program: a, args: [--requirepass, Hush], env: { API_KEY: Hush, A: b } } }",
            "args: ['--requirepass', '***'], env: { API_KEY: '***', A: b }",
        ),
    ] {
        let (text, notes) = printed(&format!("{settings}\n{REST}"));
        assert!(text.contains(expected), "{text}");
        assert!(notes[0].contains("write it there again"));
    }
    let (text, _) = printed(
        "keys: 10\nphases: [mix: { operations: 'CONFIG SET masterauth Hush hz 20', count: 1 }]",
    );
    assert!(text.contains("'CONFIG SET masterauth *** hz 20'"), "{text}");
}

#[test]
fn words_that_only_sound_like_secrets_stay() {
    let workload = "question: Does auth cost time?\nkeys:\n  token: { count: 5, name: 'password:{i}' }\n\
                    phases:\n  - mix: { operations: { auth: { send: 'HSET {key} password x token y' } }, count: 5 }";
    let (text, notes) = printed(workload);
    assert_eq!(
        parse(&text).unwrap().first().phases,
        parse(workload).unwrap().first().phases
    );
    assert!(!text.contains("***") && notes.is_empty(), "{text}");
}
