//! Tests the complete error messages for invalid workloads.

use cachebench_workload::Edit;
use cachebench_workload::{Changes, load, resolve};

/// Checks that the workload `text` is rejected with exactly the error message `told`.
fn refused(text: &str, told: &str) {
    refused_with(text, &Changes::default(), told);
}

fn refused_with(text: &str, overrides: &Changes, told: &str) {
    match load("w.yaml", text, overrides) {
        Ok(plan) => panic!("taken for {plan:#?}"),
        Err(problems) => assert_eq!(
            problems.to_string(),
            told.trim_matches('\n'),
            "told:\n{problems}"
        ),
    }
}

#[test]
fn a_misspelt_key() {
    refused(
        r#"seed: 7
kyes: { count: 10000 }
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:2:1: unknown key `kyes`; known: name, question, answer, labels, seed, target, client, application, origin, timeouts, threads, capacity, policy, keys, key_prefix, values, settle, phases, events, survival, read_back, clean_up, key_statistics, compare, repeat, expect, stop_if; did you mean `keys`?
  |
2 | kyes: { count: 10000 }
  | ^^^^
"#,
    );
}

#[test]
fn a_misspelt_key_of_a_phase() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save: { keys: all, clinets: 5 }"#,
        r#"
w.yaml:3:24: unknown key `clinets`; known: name, warm_up, keys, order, operations, cycle, count, for, clients, pipeline, rate, ttl, on_miss, read_from, lost_replies, reconnect_every, cluster_pipeline, values, keys_after; did you mean `clients`?
  |
3 |   - save: { keys: all, clinets: 5 }
  |                        ^^^^^^^
"#,
    );
}

#[test]
fn a_misspelt_phase() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - sav: { keys: all }"#,
        r#"
w.yaml:3:5: unknown phase `sav`; known: save, read, flood, mix, setup, traffic, replay, fan_out, pause, parallel; did you mean `save`?
  |
3 |   - sav: { keys: all }
  |     ^^^
"#,
    );
}

#[test]
fn wrong_types() {
    refused(
        r#"keys: [10000]
phases: 5
seed: abc
settle: 5
name: [a]"#,
        r#"
w.yaml:1:7: expected a map with `count` and optionally `name`, as in { count: 10000 }; found a list
  |
1 | keys: [10000]
  |       ^
w.yaml:2:9: expected a list, as in [first, second]; found the text `5`
  |
2 | phases: 5
  |         ^
w.yaml:3:7: `abc` is not a count such as 5000, 10k or 1M
  |
3 | seed: abc
  |       ^^^
w.yaml:4:9: `5` has no unit; for seconds write 5s
  |
4 | settle: 5
  |         ^
w.yaml:5:7: expected a name of 1 to 64 characters in one line; found a list
  |
5 | name: [a]
  |       ^
"#,
    );
}

#[test]
fn an_impossible_range() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - read: { keys: 9..3 }
  - read: { keys: 5..5 }
  - read: { keys: 5 }"#,
        r#"
w.yaml:3:19: the range 9..3 ends before it starts; write the smaller number first
  |
3 |   - read: { keys: 9..3 }
  |                   ^^^^
w.yaml:4:19: the range 5..5 is empty, because the end is not included; write 5..6 for one key
  |
4 |   - read: { keys: 5..5 }
  |                   ^^^^
w.yaml:5:19: `5` is not a range of keys such as 0..5000 (the end is not included), or all
  |
5 |   - read: { keys: 5 }
  |                   ^
"#,
    );
}

#[test]
fn keys_outside_the_space() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save: { keys: 5000..12000 }
  - mix: { operations: get, count: 5, keys: { uniform: { range: 9k..11k } } }
survival:
  groups: { late: 9999..10001 }"#,
        r#"
w.yaml:3:19: the range 5000..12000 ends after the last key of the workload; write a range within 0..10000, or increase the `count` of `keys`
  |
3 |   - save: { keys: 5000..12000 }
  |                   ^^^^^^^^^^^
w.yaml:4:65: the range 9000..11000 ends after the last key of the workload; write a range within 0..10000, or increase the `count` of `keys`
  |
4 | rations: get, count: 5, keys: { uniform: { range: 9k..11k } } }
  |                                                   ^^^^^^^
w.yaml:6:19: the range 9999..10001 ends after the last key of the workload; write a range within 0..10000, or increase the `count` of `keys`
  |
6 |   groups: { late: 9999..10001 }
  |                   ^^^^^^^^^^^
"#,
    );
}

#[test]
fn an_unknown_distribution() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - read: { keys: { zipfain: { exponent: 1 } } }
  - read: { order: gausian }
  - read: { keys: zipf }"#,
        r#"
w.yaml:3:21: unknown distribution `zipfain`; known: sequential, uniform, zipfian, ycsb_zipfian, hotspot, latest, gaussian, exponential, popularity; did you mean `zipfian`?
  |
3 |   - read: { keys: { zipfain: { exponent: 1 } } }
  |                     ^^^^^^^
w.yaml:4:20: unknown distribution `gausian`; known: sequential, uniform, zipfian, ycsb_zipfian, hotspot, latest, gaussian, exponential, popularity; did you mean `gaussian`?
  |
4 |   - read: { order: gausian }
  |                    ^^^^^^^
w.yaml:5:19: unknown range or distribution `zipf`; known: all, START..END, sequential, uniform, zipfian, ycsb_zipfian, hotspot, latest, gaussian, exponential; did you mean `zipfian`?
  |
5 |   - read: { keys: zipf }
  |                   ^^^^
"#,
    );
}

#[test]
fn an_impossible_exponent() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - read: { order: { zipfian: { exponent: 3.5 } } }
  - read: { order: { zipfian: { exponent: -1 } } }"#,
        r#"
w.yaml:3:43: `exponent` is 3.5; it must be from 0 to 3
  |
3 |   - read: { order: { zipfian: { exponent: 3.5 } } }
  |                                           ^^^
w.yaml:4:43: `-1` is not a number such as 0.99
  |
4 |   - read: { order: { zipfian: { exponent: -1 } } }
  |                                           ^^
"#,
    );
}

#[test]
fn a_rate_of_zero() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - mix: { operations: get, for: 30s, rate: 0/s }"#,
        r#"
w.yaml:3:45: a rate must be above 0/s; write one such as 100/s, or rate: closed for a phase without a rate
  |
3 |   - mix: { operations: get, for: 30s, rate: 0/s }
  |                                             ^^^
"#,
    );
}

#[test]
fn tls_without_a_key() {
    refused(
        r#"target: { endpoint: { url: rediss://host, tls: { certificate: c.crt } } }
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:48: a client certificate needs both `certificate` and `key`; add the missing one, or remove the other
  |
1 | target: { endpoint: { url: rediss://host, tls: { certificate: c.crt } } }
  |                                                ^
"#,
    );
}

#[test]
fn tls_that_is_not_asked_for() {
    refused(
        r#"target: { endpoint: { url: redis://host, tls: { verify: none, ca: ca.crt } } }
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:47: `tls` has no effect without an encrypted connection; write rediss:// in `url`, or remove `tls`
  |
1 | target: { endpoint: { url: redis://host, tls: { verify: none, ca: ca.crt } } }
  |                                               ^
"#,
    );
}

#[test]
fn tls_in_two_places() {
    refused(
        r#"target: { endpoint: { url: 'rediss://host?ca=a', tls: { ca: b } } }
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:55: `url` contains TLS settings too; write all of them in `tls`
  |
1 | et: { endpoint: { url: 'rediss://host?ca=a', tls: { ca: b } } }
  |                                                   ^
"#,
    );
}

#[test]
fn tls_that_checks_nothing_against_an_authority() {
    refused(
        r#"target: { endpoint: { url: rediss://host, tls: { verify: none, ca: ca.crt } } }
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:68: `ca` has no effect with verify: none, which accepts any certificate; remove `ca`, or remove verify: none
  |
1 | t: { url: rediss://host, tls: { verify: none, ca: ca.crt } } }
  |                                                   ^^^^^^
"#,
    );
}

#[test]
fn a_password_in_two_places() {
    refused(
        r#"target: { endpoint: { url: redis://ann:secret@host, password_env: A-B, client_name: my tool } }
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:67: `password_env` takes the name of an environment variable; write one such as CACHE_PASSWORD
  |
1 | point: { url: redis://ann:***@host, password_env: ***, client_name: my tool } }
  |                                                   ^^^
w.yaml:1:67: `url` contains a password although `password_env` names another one; remove the password from `url`, or remove `password_env`
  |
1 | point: { url: redis://ann:***@host, password_env: ***, client_name: my tool } }
  |                                                   ^^^
w.yaml:1:85: `my tool` is not a valid client name; use ASCII characters without spaces
  |
1 | s://ann:***@host, password_env: ***, client_name: my tool } }
  |                                                   ^^^^^^^
"#,
    );
}

#[test]
fn more_threads_than_there_may_be() {
    refused(
        r#"threads: 1000
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:10: `threads` is 1000; it must be from 1 to 256, or auto
  |
1 | threads: 1000
  |          ^^^^
"#,
    );
}

#[test]
fn a_timeout_of_nothing() {
    refused(
        r#"timeouts: { connect: 0s, reqest: 1s }
keys: { count: 10 }
phases: [ save ]"#,
        r#"
w.yaml:1:22: `0s` is too short; write a time above zero, such as 5s
  |
1 | timeouts: { connect: 0s, reqest: 1s }
  |                      ^^
w.yaml:1:26: unknown key `reqest`; known: connect, request, unreachable; did you mean `request`?
  |
1 | timeouts: { connect: 0s, reqest: 1s }
  |                          ^^^^^^
"#,
    );
}

#[test]
fn a_ramp_without_an_end() {
    refused(
        r#"keys: { count: 10 }
phases:
  - mix: { operations: get, rate: { from: 1k/s, over: 60s } }"#,
        r#"
w.yaml:3:35: a changing rate needs `from`, `to` and `over`, as in { from: 1k/s, to: 100k/s, over: 60s }
  |
3 |   - mix: { operations: get, rate: { from: 1k/s, over: 60s } }
  |                                   ^
"#,
    );
}

#[test]
fn a_rate_that_is_two_things() {
    refused(
        r#"keys: { count: 10 }
phases:
  - mix: { operations: get, for: 30s, rate: { poisson: 1k/s, steps: [ { rate: 1k/s, for: 0s } ] } }"#,
        r#"
w.yaml:3:45: write exactly one of { poisson: 50k/s }, { from: 1k/s, to: 100k/s, over: 60s } and { steps: [ { rate: 10k/s, for: 10s } ] }
  |
3 |   - mix: { operations: get, for: 30s, rate: { poisson: 1k/s, steps: [ { rate: 1k/s, for: 0s } ] } }
  |                                             ^
w.yaml:3:90: `0s` is too short; write a time above zero, such as 5s
  |
3 | ate: { poisson: 1k/s, steps: [ { rate: 1k/s, for: 0s } ] } }
  |                                                   ^^
"#,
    );
}

#[test]
fn a_step_that_takes_no_time() {
    refused(
        r#"keys: { count: 10 }
phases:
  - mix: { operations: get, rate: { steps: [ { rate: closed, for: 0s }, { rate: 5/s } ] } }"#,
        r#"
w.yaml:3:54: `closed` can only be the whole rate of a phase, as in rate: closed; write a rate such as 50k/s here
  |
3 |  mix: { operations: get, rate: { steps: [ { rate: closed, for: 0s }, { rate: 5/s } ] } }
  |                                                   ^^^^^^
w.yaml:3:67: `0s` is too short; write a time above zero, such as 5s
  |
3 | tions: get, rate: { steps: [ { rate: closed, for: 0s }, { rate: 5/s } ] } }
  |                                                   ^^
w.yaml:3:73: `for` is missing; write it, as in { rate: 10k/s, for: 10s }
  |
3 |  get, rate: { steps: [ { rate: closed, for: 0s }, { rate: 5/s } ] } }
  |                                                   ^
"#,
    );
}

#[test]
fn a_rate_without_a_unit() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - mix: { operations: get, for: 30s, rate: 50k }"#,
        r#"
w.yaml:3:45: `50k` has no unit; write 50k/s
  |
3 |   - mix: { operations: get, for: 30s, rate: 50k }
  |                                             ^^^
"#,
    );
}

#[test]
fn a_mix_without_operations() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - mix:"#,
        r#"
w.yaml:3:5: `mix` needs `operations`, as in operations: { get: 95%, set: 5% }
  |
3 |   - mix:
  |     ^
w.yaml:3:5: `mix` has no end; write a time or a number of requests, as in for: 30s or count: 100k
  |
3 |   - mix:
  |     ^
"#,
    );
}

#[test]
fn shares_that_do_not_add_up() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - mix: { operations: { get: 95%, set: 10% }, for: 30s }"#,
        r#"
w.yaml:3:24: the shares of the operations add up to 105%; change them so that the sum is 100%
  |
3 |   - mix: { operations: { get: 95%, set: 10% }, for: 30s }
  |                        ^
"#,
    );
}

#[test]
fn an_unknown_operation() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - mix: { operations: { get: 95%, sett: 5% }, for: 30s }"#,
        r#"
w.yaml:3:36: unknown operation `sett`; known: get, set, mget, mset, incr, append, strlen, del, unlink, exists, touch, expire, pexpire, persist, hset, hget, hgetall, hdel, hincrby, hlen, lpush, rpush, lpop, rpop, lrange, llen, sadd, srem, sismember, smembers, scard, spop, zadd, zincrby, zrem, zscore, zrank, zrange, zrangebyscore, zcard, xadd, xrange, xread, publish, ping; did you mean `set`? (for other commands write the whole command, as in "HSET user:{key} field {value}")
  |
3 |   - mix: { operations: { get: 95%, sett: 5% }, for: 30s }
  |                                    ^^^^
"#,
    );
}

#[test]
fn commands_that_do_not_read() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save: { operations: "HSET user:{kye} field {value}" }
  - save: { operations: "HSET user:{key field" }
  - save: { operations: 'SET {key} "{value}' }
  - read: { operations: { page: { send: "MGET {keys:2000}" } } }"#,
        r#"
w.yaml:3:36: unknown placeholder `kye`; known: key, key2, cursor, i, draw, keys, pairs, value, field, fields, member, score, number, ttl, ttl_s, script; did you mean `key`? (for the characters { and } write {{ and }})
  |
3 |   - save: { operations: "HSET user:{kye} field {value}" }
  |                                    ^^^^^
w.yaml:4:36: the closing brace is missing; write } at the end of the placeholder, or {{ for the character {
  |
4 |   - save: { operations: "HSET user:{key field" }
  |                                    ^
w.yaml:5:36: the closing quote is missing; write " at the end of the text
  |
5 |   - save: { operations: 'SET {key} "{value}' }
  |                                    ^
w.yaml:6:47: `2000` is not a valid number of arguments; after the colon, write a number from 1 to 1000
  |
6 |   - read: { operations: { page: { send: "MGET {keys:2000}" } } }
  |                                               ^^^^^^^^^^^
"#,
    );
}

#[test]
fn streams_that_do_not_run_in_parallel() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - parallel: []
  - parallel: [ save, pause: 5s, parallel: [ read ] ]
  - parallel: [ save: { name: a }, save: { name: a } ]"#,
        r#"
w.yaml:3:5: `parallel` is empty; write the phases that run at the same time, as in parallel: [ mix: { … }, mix: { … } ]
  |
3 |   - parallel: []
  |     ^
w.yaml:4:23: `parallel` cannot contain a pause; write the pause before or after `parallel`
  |
4 |   - parallel: [ save, pause: 5s, parallel: [ read ] ]
  |                       ^
w.yaml:4:34: `parallel` cannot contain another `parallel`; write all phases in the outer one
  |
4 |   - parallel: [ save, pause: 5s, parallel: [ read ] ]
  |                                  ^
w.yaml:5:50: another phase has the name `a`; choose another name
  |
5 |   - parallel: [ save: { name: a }, save: { name: a } ]
  |                                                  ^
"#,
    );
}

#[test]
fn commands_that_may_touch_the_data_of_others() {
    refused(
        r#"keys: { count: 10000 }
target: redis://localhost:6379
phases:
  - mix: { count: 5, operations: { get: 50%, "FLUSHDB": 50% } }"#,
        r#"
w.yaml:2:9: `FLUSHDB` deletes keys whatever their names, but redis://localhost:6379/0 may contain the data of other users; use a server of your own, as in --target embedded. Or, to permit it, write target: { endpoint: { url: …, allow: [flush] } }. With `flush`, the run empties the database: other applications lose their keys
  |
2 | target: redis://localhost:6379
  |         ^^^^^^^^^^^^^^^^^^^^^^
"#,
    );
}

/// A workload cannot send commands that affect other clients, such as CONFIG SET or SHUTDOWN, whatever its `allow`
/// setting permits.
#[test]
fn commands_that_no_permission_covers() {
    for (command, what) in [
        (
            "CONFIG SET maxmemory-samples 7",
            "`CONFIG` is a command for administrators",
        ),
        (
            "acl setuser mallory on nopass",
            "`acl` is a command for administrators",
        ),
        ("SHUTDOWN", "`SHUTDOWN` is a command for administrators"),
        (
            "CLIENT KILL TYPE normal",
            "`CLIENT` is a command for administrators",
        ),
        (
            "SCRIPT FLUSH",
            "`SCRIPT` affects the scripts of all clients",
        ),
        ("SWAPDB 0 1", "`SWAPDB` affects other databases"),
        ("COPY {key} {key}-2 DB 3", "`COPY` affects other databases"),
        (
            "MIGRATE other 6379 {key} 0 5",
            "`MIGRATE` uses keys that cachebench cannot determine",
        ),
    ] {
        let text = format!(
            "keys: {{ count: 9 }}\ntarget: {{ endpoint: {{ url: redis://host, allow: [flush, config, cluster, scripts] }} }}\nphases: [ save: {{ operations: '{command}' }} ]"
        );
        let error = load("w.yaml", &text, &Changes::default())
            .expect_err(command)
            .to_string();
        assert!(error.contains(what), "{command}: {error}");
    }
}

#[test]
fn commands_that_change_their_connection() {
    refused(
        r#"keys: { count: 10 }
phases:
  - mix: { count: 5, operations: { get: 50%, monitor: { send: "monitor", share: 50% } } }
  - mix: { count: 5, operations: { "CLIENT REPLY OFF": 50%, "CLIENT ID": 50% } }"#,
        r#"
w.yaml:3:63: `monitor` changes the state of its connection, so cachebench could not count later replies; remove this command (to measure subscribers, write a fan_out phase)
  |
3 | ount: 5, operations: { get: 50%, monitor: { send: "monitor", share: 50% } } }
  |                                                   ^^^^^^^^^
w.yaml:4:36: `CLIENT REPLY OFF` changes the state of its connection, so cachebench could not count later replies; remove this command (to measure subscribers, write a fan_out phase)
  |
4 |   - mix: { count: 5, operations: { "CLIENT REPLY OFF": 50%, "CLIENT ID": 50% } }
  |                                    ^^^^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn operations_that_do_not_fit_together() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - mix:
      count: 5
      operations:
        set: { share: 50%, on_miss: get }
        get: { then: set, on_miss: set, share: 30% }
        hget: { share: 10%, then: mget }
        hlen: { keys: 5, share: 10% }
  - save: { operations: expire }
  - save: { operations: { rpush: { key: new } } }
  - read: { operations: { get: 50%, hget: { then: hset } } }"#,
        r#"
w.yaml:6:37: no reply to `set` counts as a miss; remove `on_miss`, or replace it by `then`, which follows every reply
  |
6 |         set: { share: 50%, on_miss: get }
  |                                     ^^^
w.yaml:7:22: `on_miss` and `then` cannot be combined; remove one of them
  |
7 |         get: { then: set, on_miss: set, share: 30% }
  |                      ^^^
w.yaml:9:23: `keys` has no effect, because the command of `hlen` contains neither {keys} nor {pairs}; remove `keys`, or write such a command, as in send: "DEL {keys}"
  |
9 |         hlen: { keys: 5, share: 10% }
  |                       ^
w.yaml:10:25: `expire` needs a time to live; write it in the settings of the phase, as in ttl: 1h
   |
10 |   - save: { operations: expire }
   |                         ^^^^^^
w.yaml:11:25: `rpush` inserts new keys after the keys of the phase, but no keys are left there; write a smaller range, as in keys: 0..5000
   |
11 |   - save: { operations: { rpush: { key: new } } }
   |                         ^
w.yaml:12:37: `hget` needs a `share`, as in hget: { share: 5% }
   |
12 |   - read: { operations: { get: 50%, hget: { then: hset } } }
   |                                     ^^^^
"#,
    );
}

#[test]
fn settings_without_effect() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save: { on_miss: set }
  - read: { ttl: 5s }"#,
        r#"
w.yaml:3:22: `on_miss` has no effect, because `save` sends no reads; remove `on_miss`, or add the operation `get`
  |
3 |   - save: { on_miss: set }
  |                      ^^^
w.yaml:4:18: `ttl` has no effect, because no operation of `read` sets a time to live; remove `ttl`, or add the operation `set`
  |
4 |   - read: { ttl: 5s }
  |                  ^^
"#,
    );
}

#[test]
fn an_end_at_once_and_followers_without_end() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save: { count: 5, for: 0s }
  - read: { on_miss: get }
  - read: { operations: { get: { then: [exists, mget] } } }"#,
        r#"
w.yaml:3:28: `0s` is too short; write a time above zero, such as 5s
  |
3 |   - save: { count: 5, for: 0s }
  |                            ^^
w.yaml:4:22: `get` can miss too and would be sent again and again; write an operation that creates the key, as in on_miss: set
  |
4 |   - read: { on_miss: get }
  |                      ^^^
"#,
    );
}

#[test]
fn keys_and_order_said_twice() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - read: { keys: { uniform: { range: 0..10 } }, order: zipfian }"#,
        r#"
w.yaml:3:57: `keys` already contains a distribution; remove `order`, or write only a range in `keys`, as in keys: 0..5000
  |
3 | ad: { keys: { uniform: { range: 0..10 } }, order: zipfian }
  |                                                   ^^^^^^^
"#,
    );
}

#[test]
fn counts_beyond_the_limits() {
    refused(
        r#"keys: { count: 9000G }
phases:
  - save: { clients: 0 }
  - save: { clients: 20k, pipeline: 20k }
  - save: { count: 0 }
  - pause: 99d
repeat: 5000"#,
        r#"
w.yaml:1:16: `count` is 9000000000000; it must be from 1 to 1000000000000
  |
1 | keys: { count: 9000G }
  |                ^^^^^
w.yaml:3:22: `clients` is 0; it must be from 1 to 10000
  |
3 |   - save: { clients: 0 }
  |                      ^
w.yaml:4:22: `clients` is 20000; it must be from 1 to 10000
  |
4 |   - save: { clients: 20k, pipeline: 20k }
  |                      ^^^
w.yaml:4:37: `pipeline` is 20000; it must be from 1 to 10000
  |
4 |   - save: { clients: 20k, pipeline: 20k }
  |                                     ^^^
w.yaml:5:20: `count` is 0; it must be from 1 to 1000000000000
  |
5 |   - save: { count: 0 }
  |                    ^
w.yaml:6:12: 99d is too long; write at most 30d
  |
6 |   - pause: 99d
  |            ^^^
w.yaml:7:9: `repeat` is 5000; it must be from 1 to 1000
  |
7 | repeat: 5000
  |         ^^^^
"#,
    );
}

#[test]
fn values_beyond_the_limits() {
    refused(
        r#"keys: { count: 10000 }
values: { fixed: 513mb }
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:2:18: values of 513mb are too large for Redis; write at most 512mb
  |
2 | values: { fixed: 513mb }
  |                  ^^^^^
"#,
    );
}

#[test]
fn more_in_flight_than_memory_holds() {
    refused(
        r#"keys: { count: 10000 }
values: { fixed: 1mb }
phases:
  - save: { clients: 100, pipeline: 100 }"#,
        r#"
w.yaml:4:37: the values in flight need 10000mb of memory (100 clients with 100 requests each, and 1 value of 1mb per request); the maximum is 4gb: lower `pipeline` or `clients`
  |
4 |   - save: { clients: 100, pipeline: 100 }
  |                                     ^^^
"#,
    );
}

#[test]
fn impossible_sizes() {
    refused(
        r#"keys: { count: 10000 }
values: { uniform: { min: 2kb, max: 1kb } }
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:2:37: `max` is 1kb, which is below `min` (2kb); swap them
  |
2 | values: { uniform: { min: 2kb, max: 1kb } }
  |                                     ^^^
"#,
    );
}

#[test]
fn incomplete_sizes() {
    refused(
        r#"keys: { count: 10000 }
values: { lognormal: { max: 1kb } }
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:2:22: `median` is missing; write it, as in lognormal: { median: 120b, sigma: 1.1 }
  |
2 | values: { lognormal: { max: 1kb } }
  |                      ^
w.yaml:2:22: `sigma` is missing; write it, as in lognormal: { median: 120b, sigma: 1.1 }
  |
2 | values: { lognormal: { max: 1kb } }
  |                      ^
"#,
    );
}

#[test]
fn a_template_without_a_number() {
    refused(
        r#"keys: { name: key, count: 10000 }
values: { template: "v{i}{i}" }
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:1:15: `key` does not contain {i}; write a text with the number of the key, such as key-{i}, or user:{i:08} for at least eight digits
  |
1 | keys: { name: key, count: 10000 }
  |               ^^^
w.yaml:2:21: `v{i}{i}` contains the number of the key more than once; write {i} only once
  |
2 | values: { template: "v{i}{i}" }
  |                     ^^^^^^^^^
"#,
    );
}

#[test]
fn a_misplaced_indent() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save:
    keys: all"#,
        r#"
w.yaml:3:5: found 2 keys at the same level, but the phase must have exactly one (save, read, flood, mix, setup, traffic, replay, fan_out, pause or parallel); indent the settings of `save` further than `save`
  |
3 |   - save:
  |     ^
"#,
    );
}

#[test]
fn two_kinds_of_capacity() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
capacity: { keys: 6000, bytes: 2mb }"#,
        r#"
w.yaml:3:11: `keys` and `bytes` both set the memory limit; remove one of them
  |
3 | capacity: { keys: 6000, bytes: 2mb }
  |           ^
"#,
    );
}

#[test]
fn no_capacity() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
capacity: { keys: 0 }"#,
        r#"
w.yaml:3:19: `keys` is 0; it must be from 1 to 1000000000
  |
3 | capacity: { keys: 0 }
  |                   ^
"#,
    );
}

#[test]
fn maxmemory_said_twice() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
capacity: { keys: 6000 }
target: { embedded: { maxmemory: 1mb } }"#,
        r#"
w.yaml:3:11: `capacity` and the `maxmemory` in `target` both set the memory limit; remove `capacity`, or remove `maxmemory` from `target`
  |
3 | capacity: { keys: 6000 }
  |           ^
"#,
    );
}

#[test]
fn names_that_clash() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - save: { name: one }
  - read: { name: one }
  - read: { name: server }
  - read: { name: "1 2" }"#,
        r#"
w.yaml:4:19: another phase has the name `one`; choose another name
  |
4 |   - read: { name: one }
  |                   ^^^
w.yaml:5:19: a phase cannot have the name `server`, which stands for other metrics in `expect`; choose another name
  |
5 |   - read: { name: server }
  |                   ^^^^^^
w.yaml:6:19: `1 2` is not a name (a letter, then letters, digits, `_` and `-`; at most 64 characters)
  |
6 |   - read: { name: "1 2" }
  |                   ^^^^^
"#,
    );
}

/// cachebench accepts eviction policies that it does not know, because another server may have them.
#[test]
fn a_policy_that_only_other_servers_have() {
    for target in [
        "{ spawn: { program: redis-server, maxmemory-policy: allkeys-mru } }",
        "{ endpoint: { url: 'redis://h', allow: [config, flush], directives: { maxmemory-policy: volatile-mru } } }",
    ] {
        let text = format!(
            "keys: {{ count: 10 }}\nphases: [ save: {{ keys: all }} ]\ntarget: {target}\ncompare: {{ maxmemory-samples: [1, 2] }}"
        );
        load("w.yaml", &text, &Changes::default()).unwrap();
        let compared = text.replace(
            "maxmemory-samples: [1, 2]",
            "maxmemory-policy: [allkeys-lru, allkeys-mru]",
        );
        let compared = compared.replace("maxmemory-policy: allkeys-mru }", "hz: 10 }");
        let compared = compared.replace("maxmemory-policy: volatile-mru", "hz: 10");
        load("w.yaml", &compared, &Changes::default()).unwrap();
    }
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { embedded: { maxmemory-policy: allkeys-mru } }"#,
        r#"
w.yaml:3:41: unknown eviction policy `allkeys-mru`; known: noeviction, allkeys-lru, allkeys-lrm, allkeys-lfu, allkeys-random, volatile-lru, volatile-lrm, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru-exact, allkeys-sieve, allkeys-s3fifo; did you mean `allkeys-lru`? (these are the policies of the embedded server; to use one of another server, write a target such as spawn:redis-server)
  |
3 | target: { embedded: { maxmemory-policy: allkeys-mru } }
  |                                         ^^^^^^^^^^^
"#,
    );
}

#[test]
fn several_keys_of_a_command_that_a_cluster_serves_in_one_slot_alone() {
    refused(
        r#"keys: { count: 10000 }
phases: [ mix: { operations: "SINTER {keys}", count: 10 } ]
target: embedded-cluster"#,
        r#"
w.yaml:3:9: `SINTER` uses several keys, which a cluster accepts only if all of them are in the same hash slot; give the keys a common hash tag, as in keys: { name: "{{shop}}:{i}" }, or remove the command
  |
3 | target: embedded-cluster
  |         ^^^^^^^^^^^^^^^^
"#,
    );
    for text in [
        r#"keys: { count: 10000, name: "{{shop}}:{i}" }
phases: [ mix: { operations: "SINTER {keys}", count: 10 } ]
target: embedded-cluster"#,
        r#"keys: { count: 10000 }
phases: [ mix: { operations: "UNLINK {keys}", count: 10 } ]
target: embedded-cluster"#,
    ] {
        load("w.yaml", text, &Changes::default()).unwrap();
    }
}

/// The clients of a running server could no longer reach it.
#[test]
fn directives_about_how_a_running_server_is_reached() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { endpoint: { url: "redis://h", allow: [config], directives: { port: 1234 } } }"#,
        r#"
w.yaml:3:72: `port` would change how the clients of a running server reach it; remove `port`
  |
3 |  url: "redis://h", allow: [config], directives: { port: 1234 } } }
  |                                                   ^^^^"#,
    );
}

/// cachebench could not connect to a server with another port or a password.
#[test]
fn directives_that_cachebench_sets_itself() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { spawn: { program: redis-server, port: 1234, dir: /data } }
compare: { requirepass: [a, b] }"#,
        r#"
w.yaml:3:43: `port` cannot be set for a server that cachebench starts and connects to; remove `port`, or start the server yourself and write its address, as in target: redis://127.0.0.1:6379
  |
3 | target: { spawn: { program: redis-server, port: 1234, dir: /data } }
  |                                           ^^^^
w.yaml:4:12: `requirepass` cannot be set for a server that cachebench starts and connects to; remove `requirepass`, or start the server yourself and write its address, as in target: redis://127.0.0.1:6379
  |
4 | compare: { requirepass: *** }
  |            ^^^^^^^^^^^
"#,
    );
}

#[test]
fn an_unknown_policy() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { embedded: { maxmemory-policy: alkeys-lru } }
compare: { maxmemory-policy: [mru] }"#,
        r#"
w.yaml:3:41: unknown eviction policy `alkeys-lru`; known: noeviction, allkeys-lru, allkeys-lrm, allkeys-lfu, allkeys-random, volatile-lru, volatile-lrm, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru-exact, allkeys-sieve, allkeys-s3fifo; did you mean `allkeys-lru`?
  |
3 | target: { embedded: { maxmemory-policy: alkeys-lru } }
  |                                         ^^^^^^^^^^
w.yaml:4:31: unknown eviction policy `mru`; known: noeviction, allkeys-lru, allkeys-lrm, allkeys-lfu, allkeys-random, volatile-lru, volatile-lrm, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru-exact, allkeys-sieve, allkeys-s3fifo
  |
4 | compare: { maxmemory-policy: [mru] }
  |                               ^^^
"#,
    );
}

#[test]
fn a_misspelt_directive() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { embedded: { maxmemory-sample: 5, clock: fast } }
compare: { maxmemory-polcy: [allkeys-lru] }"#,
        r#"
w.yaml:3:23: unknown directive `maxmemory-sample`; did you mean `maxmemory-samples`?
  |
3 | target: { embedded: { maxmemory-sample: 5, clock: fast } }
  |                       ^^^^^^^^^^^^^^^^
w.yaml:3:51: unknown clock `fast`; known: virtual, real
  |
3 | target: { embedded: { maxmemory-sample: 5, clock: fast } }
  |                                                   ^^^^
w.yaml:4:12: unknown directive `maxmemory-polcy`; did you mean `maxmemory-policy`?
  |
4 | compare: { maxmemory-polcy: [allkeys-lru] }
  |            ^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn a_rate_of_a_time_that_cannot_be_told() {
    refused(
        r#"keys: { count: 100 }
phases: [ save: { keys: all } ]
target: { embedded: { clock: real, nominal_rate: 1000/s } }"#,
        r#"
w.yaml:3:50: `nominal_rate` has no effect, because this workload uses the real clock; remove `nominal_rate`, or write clock: virtual
  |
3 | target: { embedded: { clock: real, nominal_rate: 1000/s } }
  |                                                  ^^^^^^
"#,
    );
}

#[test]
fn a_comparison_of_nothing() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
compare: { maxmemory-samples: [] }"#,
        r#"
w.yaml:3:31: `compare` lists 0 values for `maxmemory-samples`; write from 1 to 256 in brackets, as in clients: [1, 10]
  |
3 | compare: { maxmemory-samples: [] }
  |                               ^
"#,
    );
}

#[test]
fn a_value_that_is_compared_with_itself() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
compare: { lfu-decay-time: [1, 1] }"#,
        r#"
w.yaml:3:32: `lfu-decay-time 1 #1` and `lfu-decay-time 1 #2` give the same workload; remove one of the two (to run every variant twice, write repeat: 2)
  |
3 | compare: { lfu-decay-time: [1, 1] }
  |                                ^
"#,
    );
}

#[test]
fn too_many_variants() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
compare: { hz: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17], lfu-decay-time: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17] }"#,
        r#"
w.yaml:3:10: the values in `compare` have more than 256 combinations; remove some of the values, or move them to another workload file
  |
3 | compare: { hz: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17], lfu-decay-time: [1, 2, 3
  |          ^
"#,
    );
}

#[test]
fn expectations_about_nothing() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
compare: { maxmemory-policy: [allkeys-lru] }
expect:
  - alkeys-lru: save.errors == 0
  - flood.errors == 0
  - save.eror_rate < 1%
  - survival.read > 50%
  - save.errors = 0
  - save.latency.p99 < 5
  - save"#,
        r#"
w.yaml:5:5: unknown variant `alkeys-lru`; known: allkeys-lru; did you mean `allkeys-lru`?
  |
5 |   - alkeys-lru: save.errors == 0
  |     ^^^^^^^^^^
w.yaml:6:5: unknown phase `flood`; known: save, survival, read_back, server
  |
6 |   - flood.errors == 0
  |     ^^^^^
w.yaml:7:10: unknown metric of `save`: `eror_rate`; known: operations, throughput, errors, error_rate, unanswered, hits, misses, hit_ratio, corrupt, foreign, distinct, hottest_share, exponent, ideal_hit_ratio, latency.mean, latency.max, busiest_node_share, busiest_node_rate, recovery, recovery.old_rate, cpu_per_request, stalls, stalls.max, stalls.total, peak_errors, misses_per_second, peak_misses, missing_fields, left_out, refills, made_up_refills, moved_keys, replica_lag.mean, replica_lag.max, bytes_sent, bytes_received, bytes_sent_per_second, bytes_received_per_second, byte_miss_ratio, latency.p50, latency.p99, latency.p99.9; did you mean `error_rate`?
  |
7 |   - save.eror_rate < 1%
  |          ^^^^^^^^^
w.yaml:8:14: unknown group of `survival`: `read`; known: fidelity
  |
8 |   - survival.read > 50%
  |              ^^^^
w.yaml:9:17: unknown comparison `=`; known: <, <=, ==, !=, >=, >
  |
9 |   - save.errors = 0
  |                 ^
w.yaml:10:24: `5` cannot be compared with a time; write a time such as 1ms
   |
10 |   - save.latency.p99 < 5
   |                        ^
w.yaml:11:5: `save` has no comparison; write a metric, one of <, <=, ==, !=, >=, >, and a number, as in mix.errors == 0
   |
11 |   - save
   |     ^^^^
"#,
    );
}

#[test]
fn an_expectation_in_quotes() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
expect: [ "save.eror_rate < 1%", 'sav.errors == 0' ]"#,
        r#"
w.yaml:3:17: unknown metric of `save`: `eror_rate`; known: operations, throughput, errors, error_rate, unanswered, hits, misses, hit_ratio, corrupt, foreign, distinct, hottest_share, exponent, ideal_hit_ratio, latency.mean, latency.max, busiest_node_share, busiest_node_rate, recovery, recovery.old_rate, cpu_per_request, stalls, stalls.max, stalls.total, peak_errors, misses_per_second, peak_misses, missing_fields, left_out, refills, made_up_refills, moved_keys, replica_lag.mean, replica_lag.max, bytes_sent, bytes_received, bytes_sent_per_second, bytes_received_per_second, byte_miss_ratio, latency.p50, latency.p99, latency.p99.9; did you mean `error_rate`?
  |
3 | expect: [ "save.eror_rate < 1%", 'sav.errors == 0' ]
  |                 ^^^^^^^^^
w.yaml:3:35: unknown phase `sav`; known: save, survival, read_back, server; did you mean `save`?
  |
3 | expect: [ "save.eror_rate < 1%", 'sav.errors == 0' ]
  |                                   ^^^
"#,
    );
}

#[test]
fn groups_with_impossible_names() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
survival: { groups: { fidelity: all, a b: all } }"#,
        r#"
w.yaml:3:23: a survival group cannot have the name `fidelity`, because survival.fidelity is another metric; choose another name
  |
3 | survival: { groups: { fidelity: all, a b: all } }
  |                       ^^^^^^^^
w.yaml:3:38: `a b` is not a name (a letter, then letters, digits, `_` and `-`; at most 64 characters)
  |
3 | survival: { groups: { fidelity: all, a b: all } }
  |                                      ^^^
"#,
    );
}

#[test]
fn an_unknown_target() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: embeded"#,
        r#"
w.yaml:3:9: unknown target `embeded`; known: embedded, embedded-cluster, spawn:PROGRAM, redis://host:port/database, rediss://host:port/database, unix:///path, redis+sentinel://host:port/name, memcached://host:port; did you mean `embedded`?
  |
3 | target: embeded
  |         ^^^^^^^
"#,
    );
}

#[test]
fn a_cluster_that_cannot_be() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { embedded-cluster: { masters: 0 } }"#,
        r#"
w.yaml:3:40: `masters` is 0; it must be from 1 to 100
  |
3 | target: { embedded-cluster: { masters: 0 } }
  |                                        ^
"#,
    );
}

#[test]
fn writes_that_cannot_be_read_back() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
values: { template: "value-{i}" }
read_back: true"#,
        r#"
w.yaml:4:12: lost writes cannot be found: values from a template contain no version number to compare; replace the template by a size, as in values: { fixed: 100b }
  |
4 | read_back: true
  |            ^^^^
"#,
    );
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
read_back: false
expect: [ read_back.lost == 0 ]"#,
        r#"
w.yaml:3:12: an expectation of read_back.lost or duplicates needs read_back: true; replace false by true here, or remove the expectation
  |
3 | read_back: false
  |            ^^^^^
"#,
    );
}

#[test]
fn events_that_cannot_be() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: embedded-cluster
events:
  - { phase: mix, at: 1s, kill: master 1 }
  - { phase: save, kill: master 4 }
  - { phase: save, at: 1s }
  - { phase: save, at: 1s, pause: master 1 }
  - { phase: save, at: 1s, kill: master 1, for: 1s }
  - { phase: save, at: 1s, partition: [replica 1], for: 1s }
  - { phase: save, at: 1s, failover: master 1 }
  - { phase: save, at: 1s, migrate-slots: { from: master 1, to: master 1, slots: 5..20000 } }
  - { phase: save, at: 1s, migrate-slots: { from: master 1 } }"#,
        r#"
w.yaml:5:14: unknown phase `mix`; known: save
  |
5 |   - { phase: mix, at: 1s, kill: master 1 }
  |              ^^^
w.yaml:6:5: `at` is missing; write the time from the start of the phase, as in at: 3s
  |
6 |   - { phase: save, kill: master 4 }
  |     ^
w.yaml:6:26: `kill` is not possible on `master 4`; write the name of a node, from master 1 to master 3
  |
6 |   - { phase: save, kill: master 4 }
  |                          ^^^^^^^^
w.yaml:7:5: an event needs exactly one action, as in kill: master 1; the actions are kill, restart, pause, partition, failover, migrate-slots, add or remove
  |
7 |   - { phase: save, at: 1s }
  |     ^
w.yaml:8:5: `for` is missing; write how long the pause lasts, as in for: 2s
  |
8 |   - { phase: save, at: 1s, pause: master 1 }
  |     ^
w.yaml:9:49: `for` has no effect on `kill`; remove `for`
  |
9 |   - { phase: save, at: 1s, kill: master 1, for: 1s }
  |                                                 ^^
w.yaml:10:40: `partition` is not possible on `replica 1`; write the name of a node, from master 1 to master 3
   |
10 |   - { phase: save, at: 1s, partition: [replica 1], for: 1s }
   |                                        ^^^^^^^^^
w.yaml:11:38: `failover` is not possible on `master 1`; write failover: replica 1, and give the cluster replicas in every variant, as in target: { embedded-cluster: { replicas: 1 } }
   |
11 |   - { phase: save, at: 1s, failover: master 1 }
   |                                      ^^^^^^^^
w.yaml:12:43: `from` and `to` are the same master; write two different ones, as in from: master 1, to: master 2
   |
12 |   - { phase: save, at: 1s, migrate-slots: { from: master 1, to: master 1, slots: 5..20000 } }
   |                                           ^
w.yaml:12:82: `5..20000` is not a range of hash slots such as 0..1000 (the end is not included; the last slot is 16383)
   |
12 | ate-slots: { from: master 1, to: master 1, slots: 5..20000 } }
   |                                                   ^^^^^^^^
w.yaml:13:43: `to` is missing; write it, as in migrate-slots: { from: master 1, to: master 2, slots: 0..1000 }
   |
13 |   - { phase: save, at: 1s, migrate-slots: { from: master 1 } }
   |                                           ^
w.yaml:13:43: `slots` is missing; write it, as in migrate-slots: { from: master 1, to: master 2, slots: 0..1000 }
   |
13 |   - { phase: save, at: 1s, migrate-slots: { from: master 1 } }
   |                                           ^
"#,
    );
}

#[test]
fn settings_that_a_cluster_of_server_programs_cannot_have() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { spawn: { program: redis-server, replicas: 1, dir: data } }
events:
  - { phase: save, at: 1s, kill: master 4 }
  - { phase: save, at: 1s, partition: [master 1], for: 1s }"#,
        r#"
w.yaml:5:34: `kill` is not possible on `master 4`; write the name of a node, from master 1 to master 3, or from replica 1 to replica 3
  |
5 |   - { phase: save, at: 1s, kill: master 4 }
  |                                  ^^^^^^^^
w.yaml:6:39: `partition` works only between embedded servers; write target: embedded-cluster, or remove this event
  |
6 |   - { phase: save, at: 1s, partition: [master 1], for: 1s }
  |                                       ^
"#,
    );
}

#[test]
fn events_of_somebodys_cluster() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { endpoint: { url: "redis://localhost", cluster: true } }
events:
  - { phase: save, at: 1s, kill: master 9 }
  - { phase: save, at: 1s, failover: replica 9 }"#,
        r#"
w.yaml:3:9: `events` move hash slots or trigger failovers, but redis://localhost:6379/0 may contain the data of other users; to permit it, write target: { endpoint: { url: …, allow: [cluster] } }. With `cluster`, roles and slots change for all clients, and a failover can lose their latest writes
  |
3 | target: { endpoint: { url: "redis://localhost", cluster: true } }
  |         ^
w.yaml:5:34: `kill` works only on a cluster that cachebench starts; write target: embedded-cluster, or use failover or migrate-slots
  |
5 |   - { phase: save, at: 1s, kill: master 9 }
  |                                  ^^^^^^^^
"#,
    );
}

#[test]
fn slots_that_can_move_only_once() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { endpoint: { url: "redis://localhost", cluster: true, allow: [cluster] } }
repeat: 2
events:
  - { phase: save, at: 1s, migrate-slots: { from: master 1, to: master 2, slots: 100..200 } }
  - { phase: save, at: 2s, migrate-slots: { from: master 2, to: master 1, slots: 100..150 } }"#,
        r#"
w.yaml:6:3: the cluster keeps the moved slots, so the second repetition or variant could not move them again; add an event that moves them back, as in migrate-slots: { from: master 2, to: master 1, slots: 150..200 }
  |
6 |   - { phase: save, at: 1s, migrate-slots: { from: master 1, to: master 2, slots: 100..200 } }
  |   ^
"#,
    );
}

#[test]
fn nodes_to_compare_that_cannot_be() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all }, read: { keys: all, read_from: replicas } ]
target: embedded-cluster
compare: { masters: [3, 0] }"#,
        r#"
w.yaml:3:9: `read_from` needs replicas in every variant; write target: { embedded: { replicas: 1 } } or { embedded-cluster: { replicas: 1 } }, or remove `read_from`
  |
3 | target: embedded-cluster
  |         ^^^^^^^^^^^^^^^^
w.yaml:4:25: `0` is not a valid number of masters; write a number from 1 to 100
  |
4 | compare: { masters: [3, 0] }
  |                         ^
"#,
    );
}

#[test]
fn nodes_to_compare_of_one_server() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
compare: { masters: [3, 6] }"#,
        r#"
w.yaml:3:12: `compare` accepts `masters` only for a cluster that cachebench starts; remove `masters`, or write target: embedded-cluster
  |
3 | compare: { masters: [3, 6] }
  |            ^^^^^^^
"#,
    );
}

#[test]
fn a_capacity_of_a_cluster() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: embedded-cluster
capacity: { keys: 100 }"#,
        r#"
w.yaml:3:9: `capacity` in keys works only on a single server; write the size of all masters together, as in capacity: 6mb
  |
3 | target: embedded-cluster
  |         ^^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn an_endpoint_that_must_not_be_touched() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: redis://cache.example:6380/2
compare: { maxmemory-policy: [allkeys-lru, allkeys-lfu] }"#,
        r#"
w.yaml:3:9: the workload sets `maxmemory-policy`, which needs CONFIG SET, but redis://cache.example:6380/2 may contain the data of other users; to permit it, write target: { endpoint: { url: …, allow: [config] } }. With `config`, the directives apply to all clients until the run ends
  |
3 | target: redis://cache.example:6380/2
  |         ^^^^^^^^^^^^^^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn an_endpoint_without_an_address() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { endpoint: { allow: [flsh] } }"#,
        r#"
w.yaml:3:9: `url` is missing; write it, as in endpoint: { url: redis://localhost:6379 }
  |
3 | target: { endpoint: { allow: [flsh] } }
  |         ^
w.yaml:3:31: unknown permission `flsh`; known: flush, config, cluster, evict, overwrite, scripts, modules; did you mean `flush`?
  |
3 | target: { endpoint: { allow: [flsh] } }
  |                               ^^^^
"#,
    );
}

#[test]
fn an_endpoint_with_a_bad_address() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
target: { endpoint: { url: "http://localhost" } }"#,
        r#"
w.yaml:3:28: the address has no known form; write redis://[user:password@]host[:port][/database], rediss://… for TLS, unix:///path or host:port
  |
3 | target: { endpoint: { url: "http://localhost" } }
  |                            ^^^^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn nothing_written() {
    refused(
        r#"keys:
phases:"#,
        r#"
w.yaml:1:5: expected a map with `count` and optionally `name`, as in { count: 10000 }; found no value
  |
1 | keys:
  |     ^
w.yaml:2:7: expected a list, as in [first, second]; found no value
  |
2 | phases:
  |       ^
"#,
    );
}

#[test]
fn an_empty_file() {
    refused(
        r#"# a workload, one day"#,
        r#"
w.yaml:1:1: the file is empty; write at least `keys` and `phases`
  |
1 | # a workload, one day
  | ^
"#,
    );
}

#[test]
fn a_list_for_a_workload() {
    refused(
        r#"- save
- read"#,
        r#"
w.yaml:1:1: expected a map with the settings of a workload, such as `keys` and `phases`; found a list
  |
1 | - save
  | ^
"#,
    );
}

#[test]
fn a_text_for_a_workload() {
    refused(
        r#"save all the keys"#,
        r#"
w.yaml:1:1: expected a map with the settings of a workload, such as `keys` and `phases`; found the text `save all the keys`
  |
1 | save all the keys
  | ^^^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn no_yaml() {
    refused(
        r#"keys: { count: 10000 
phases: [ save ]"#,
        r#"
w.yaml:2:7: invalid YAML: a map in braces is not complete here; write a comma between its entries and } at its end
  |
2 | phases: [ save ]
  |       ^
"#,
    );
}

#[test]
fn tabs() {
    refused(
        r#"keys:
	count: 10000"#,
        r#"
w.yaml:2:2: invalid YAML: tabs are not allowed here; write spaces instead
  |
2 |  count: 10000
  |  ^
"#,
    );
}

#[test]
fn a_key_said_twice() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
keys: { count: 5 }"#,
        r#"
w.yaml:3:1: invalid YAML: the key `keys` occurs twice in the same map; remove one of the two
  |
3 | keys: { count: 5 }
  | ^^^^
"#,
    );
}

#[test]
fn two_documents() {
    refused(
        r#"keys: { count: 10000 }
phases: [ save: { keys: all } ]
---
keys: { count: 10000 }
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:4:1: invalid YAML: a second YAML document starts here, but a workload has only one; move the second one to a file of its own, and remove the line `---`
  |
4 | keys: { count: 10000 }
  | ^
"#,
    );
}

#[test]
fn an_unknown_alias() {
    refused(
        r#"keys: *all
phases: [ save: { keys: all } ]"#,
        r#"
w.yaml:1:7: invalid YAML: `*` stands before the name of a value to repeat, but no earlier value is marked with this name; mark the value, as in &name 100b, or put the text with `*` in quotes
  |
1 | keys: *all
  |       ^
"#,
    );
}

const GOOD: &str = "keys: { count: 10000 }\nphases:\n  - save: { keys: all }\n";

fn refused_set(setting: &str, told: &str) {
    refused_with(
        GOOD,
        &Changes {
            edits: vec![Edit::set("--set", setting)],
            ..Changes::default()
        },
        told,
    );
}

#[test]
fn settings_from_the_command_line() {
    refused_set(
        "keys.count",
        "--set keys.count: the path or the value is missing; write PATH=VALUE, as in --set keys.count=1M or --set phases.mix.rate=10k/s",
    );
    refused_set(
        "keys.cuont=5",
        "--set keys.cuont: unknown key `cuont`; known: name, count, existing, type, elements, ttl; did you mean `count`?\n  |\n1 | 5\n  | ^",
    );
    refused_set(
        "phases.svae.keys=all",
        "--set phases.svae.keys: unknown item of `phases`: `svae`; known: save; did you mean `save`?\n  |\n1 | all\n  | ^^^",
    );
    refused_set(
        "phases.save.keys=0..90k",
        "--set phases.save.keys: the range 0..90000 ends after the last key of the workload; write a range within 0..10000, or increase the `count` of `keys`\n  |\n1 | 0..90k\n  | ^^^^^^",
    );
    refused_set(
        "keys.count.x=5",
        "--set keys.count.x: `keys.count` is the text `10000`, which has no key `x`; set `keys.count` as a whole, as in --set keys.count=VALUE\n  |\n1 | 5\n  | ^",
    );
    refused_set(
        "seed=[1",
        "--set seed: invalid YAML: unclosed bracket '['; check the quotes, brackets and indentation up to here\n  |\n1 | [1\n  | ^",
    );
}

#[test]
fn targets_from_the_command_line() {
    let target = |target: &str| Changes {
        target: Some(target.to_owned()),
        ..Changes::default()
    };
    refused_with(
        GOOD,
        &target("unix://tmp/s"),
        "--target: `unix://tmp/s` is not an absolute path; write three slashes, as in unix:///run/redis.sock",
    );
    refused_with(
        GOOD,
        &Changes {
            allow: vec!["config".into()],
            ..Changes::default()
        },
        "--allow: this option applies only to the server of --target; add --target redis://HOST:PORT, or write the permission in the workload file, \
         as in target: { endpoint: { url: redis://HOST:PORT, allow: [config] } }",
    );
    refused_with(
        &format!("{GOOD}capacity: {{ bytes: 9mb }}\n"),
        &target("redis://host"),
        "--target: `capacity` sets maxmemory, which needs CONFIG SET, but redis://host:6379/0 may contain the data of other users; to permit \
         it, add --allow config. With `config`, the directives apply to all clients until the run ends. \
         `capacity` also needs a server without other applications' keys. \
         On a hosted service or another server without CONFIG, run the example `hosted_flood`, or write \
         `capacity: { keys: N, scale: true }` and compare no directives",
    );
    let simulated = Changes {
        is_simulated: true,
        ..target("redis://host")
    };
    let limited = format!("{GOOD}capacity: {{ bytes: 9mb }}\n");
    assert!(
        load("w.yaml", &limited, &simulated).is_ok(),
        "no server is contacted"
    );
    let allow = Changes {
        allow: vec!["flsh".into()],
        ..target("redis://host")
    };
    refused_with(
        GOOD,
        &allow,
        "--allow: unknown permission `flsh`; known: flush, config, cluster, evict, overwrite, scripts, modules; did you mean `flush`?\n  |\n1 | flsh\n  | ^^^^",
    );
}

/// No error message contains a password from the command line.
#[test]
fn passwords_are_not_shown() {
    let overrides = Changes {
        target: Some("redis://ann:secret@host:0".into()),
        ..Changes::default()
    };
    let told = load("w.yaml", GOOD, &overrides).unwrap_err().to_string();
    assert_eq!(
        told,
        "--target: the port in the address is not a number from 1 to 65535; write host:port, and %2F for a slash in the password"
    );
}

/// Workloads that would exhaust memory are rejected quickly, and no number overflows.
#[test]
fn bombs() {
    let mut aliases = "a0: &a0 [x, x, x, x, x, x, x, x, x]\n".to_owned();
    for level in 1..20 {
        let below = vec![format!("*a{}", level - 1); 9].join(", ");
        aliases += &format!("a{level}: &a{level} [{below}]\n");
    }
    let phases = format!(
        "keys: {{ count: 1 }}\nphases: [{}]\n",
        vec!["save"; 200].join(", ")
    );
    let expects = format!(
        "{GOOD}expect: [{}]\n",
        vec!["save.errors == 0"; 2000].join(", ")
    );
    let groups: Vec<String> = (0..200).map(|group| format!("g{group}: all")).collect();
    let groups = format!(
        "{GOOD}survival: {{ groups: {{ {} }} }}\n",
        groups.join(", ")
    );
    let probed = "keys: { count: 1G }\nphases: [ save ]\nsurvival: {}\n".to_owned();
    for text in [
        aliases,
        phases,
        expects,
        groups,
        probed,
        "[".repeat(1 << 20),
        "a: ".repeat(1 << 18),
        " ".repeat(2 << 20),
        "\"".to_owned(),
    ] {
        assert!(load("w.yaml", &text, &Changes::default()).is_err());
    }
}

/// Returns the error message for a workload with a phase whose setting `keys` has the value `keys`. Leaves out the
/// lines of the workload that the message quotes.
fn told_of_keys(keys: &str) -> String {
    first_lines(&format!(
        "keys: {{ count: 100 }}\nphases:\n  - read: {{ keys: {keys} }}"
    ))
}

/// Returns the error messages for the workload `text`, without the lines of the workload that they quote.
fn first_lines(text: &str) -> String {
    let problems = load("w.yaml", text, &Changes::default()).unwrap_err();
    let sentences: Vec<String> = problems
        .texts()
        .map(|text| text.lines().next().unwrap_or_default().to_owned())
        .collect();
    sentences.join("\n")
}

#[test]
fn distributions_without_sense() {
    for (keys, told) in [
        (
            "{ hotspto: {} }",
            "w.yaml:3:21: unknown distribution `hotspto`; known: sequential, uniform, zipfian, ycsb_zipfian, hotspot, latest, gaussian, exponential, popularity; did you mean `hotspot`?",
        ),
        (
            "{ hotspot: { kyes: 5% } }",
            "w.yaml:3:32: unknown key `kyes`; known: keys, requests, range, scattered; did you mean `keys`?",
        ),
        (
            "{ hotspot: { keys: 100% } }",
            "w.yaml:3:38: the popular keys must be some of the keys, but not all; write a share between 0% and 100%, as in keys: 20%",
        ),
        (
            "{ hotspot: { keys: 0.1% } }",
            "w.yaml:3:38: 0.1% of 100 keys is less than one key; write a larger share",
        ),
        (
            "{ gaussian: { deviation: 0% } }",
            "w.yaml:3:44: a deviation of 0% selects a single key; write a `deviation` above 0%",
        ),
        (
            "{ exponential: { keys: 0%, requests: 100% } }",
            "w.yaml:3:42: 0% of the keys cannot get any requests; write a share above 0%, as in keys: 10%\n\
             w.yaml:3:56: the newest keys must get some of the requests, but not all; write a share between 0% and 100%, as in requests: 95%",
        ),
        (
            "{ latest: { exponent: 4 } }",
            "w.yaml:3:41: `exponent` is 4; it must be from 0 to 3",
        ),
        (
            "{ latest: { scattered: true } }",
            "w.yaml:3:31: unknown key `scattered`; known: exponent, range",
        ),
        (
            "{ zipfian: { scattered: yep } }",
            "w.yaml:3:43: `yep` is not true or false",
        ),
        (
            "0..50, order: { zipfian: { range: 0..50 } }",
            "w.yaml:3:53: `order` takes its range from `keys`; remove `range` here, and write the range in `keys`, as in keys: 0..5000",
        ),
    ] {
        assert_eq!(told_of_keys(keys), told);
    }
}

#[test]
fn operations_that_every_server_rejects_and_unclear_shares() {
    for (operations, told) in [
        (
            "'SET {key}'",
            "`SET` takes at least 2 arguments, but has 1 here; write the whole command, as in \"SET {key} {value}\"",
        ),
        ("'GET {keys}'", "`GET` takes 1 argument, but has 10 here"),
        ("GETEX", "`GETEX` takes at least 1 argument, but has 0 here"),
        ("'OBJECT FREQ'", "`OBJECT` takes 2 arguments, but has 1"),
        (
            "'HSET {key} a {value} b'",
            "`HSET` takes 3 arguments and further pairs",
        ),
        (
            "get, on_miss: 'SETEX {key} {value}'",
            "`SETEX` takes 3 arguments",
        ),
        (
            "{ get: 95%, set: 5 }",
            "`5` is a weight, but other operations have percentages",
        ),
        ("{ get: 95%, set: 4% }", "add up to 99%"),
        ("{ get: 0.5, set: 0.3, del: 0.1 }", "add up to 90%"),
        (
            "get, clients: 1,000",
            "between braces, a comma ends a value",
        ),
        (
            "hset, ttl: 1h",
            "add `then: pexpire` to the settings of `hset`",
        ),
    ] {
        let text =
            format!("keys: {{ count: 9 }}\nphases: [ read: {{ operations: {operations} }} ]");
        let found = first_lines(&text);
        assert!(found.contains(told), "{operations}: {found}");
    }
}

#[test]
fn pieces_that_make_no_whole() {
    for (popularity, told) in [
        (
            "",
            "w.yaml:3:19: `pieces` is missing; write it, as in popularity: { pieces: [ { keys: 1%, requests: 50% }, { keys: 99%, requests: 50% } ] }, or name a CSV file, as in popularity: { file: shares.csv }",
        ),
        (
            "file: shares.csv, pieces: [ { keys: 100%, requests: 100% } ]",
            "w.yaml:3:41: `pieces` and `file` cannot be combined; remove one of them",
        ),
        (
            "pieces: [ { keys: 1%, requests: 60% }, { keys: 98%, requests: 40% } ]",
            "w.yaml:3:43: the shares of `keys` add up to 99%; change them so that the sum is 100%",
        ),
        (
            "pieces: [ { keys: 1%, requests: 60% }, { keys: 99% } ]",
            "w.yaml:3:74: `requests` is missing; write it, as in { keys: 1%, requests: 50% }",
        ),
        (
            "pieces: [ { keys: 0.1%, requests: 60% }, { keys: 99.9%, requests: 40% } ]",
            "w.yaml:3:45: 0.1% of 100 keys is less than one key; write a larger share",
        ),
        (
            "file: shares.csv",
            "w.yaml:3:41: the file shares.csv cannot be read here; write its lines as a list instead",
        ),
    ] {
        assert_eq!(
            told_of_keys(&format!("{{ popularity: {{ {popularity} }} }}")),
            told
        );
    }
}

/// If a workload refers to another file and that file has an error, the error message contains the position in that
/// file.
#[test]
fn a_file_that_is_no_popularity() {
    let workload =
        "keys: { count: 100 }\nphases: [ read: { keys: { popularity: { file: shares.csv } } } ]";
    let told = |text: &str| {
        let read = |_: &str| Ok(text.to_owned());
        match resolve("w.yaml", workload, &Changes::default(), &read, &|_, _| {
            Ok(None)
        })
        .map(|resolved| resolved.experiment)
        {
            Ok(_) => "nothing".to_owned(),
            Err(problems) => problems.to_string(),
        }
    };
    assert_eq!(told("10%,60%\n90%,40%"), "nothing");
    assert_eq!(
        told("keys,requests\n10%,60%\n20%;40%\n70%,half\n"),
        "\
shares.csv:3:1: the line has 1 value; write two values with a comma between them: `keys` and `requests`
  |
3 | 20%;40%
  | ^^^^^^^
shares.csv:4:1: `half` is not a share such as 95% or 0.95
  |
4 | 70%,half
  | ^^^^^^^^"
    );
    let at_its_name = "
  |
2 | phases: [ read: { keys: { popularity: { file: shares.csv } } } ]
  |                                               ^^^^^^^^^^";
    assert_eq!(
        told("10%,60%\n90%,30%\n"),
        "w.yaml:2:47: the shares of `requests` add up to 90%; change them so that the sum is 100%"
            .to_owned()
            + at_its_name
    );
    assert_eq!(
        told("# nothing\n"),
        "w.yaml:2:47: shares.csv contains no values; write one line for each item: its `keys`, a comma and its `requests`"
            .to_owned()
            + at_its_name
    );
}

#[test]
fn a_replay_of_nothing() {
    refused(
        r#"keys: { count: 10000 }
phases: [ replay: { clients: 2 } ]"#,
        r#"
w.yaml:2:11: `file` is missing; write which trace to replay, as in file: traces/web.csv
  |
2 | phases: [ replay: { clients: 2 } ]
  |           ^
w.yaml:2:11: `format` is missing; write the format of the trace: oracle_general, lcs, csv, twitter, kvcache, arc, cache2k, ids or monitor
  |
2 | phases: [ replay: { clients: 2 } ]
  |           ^
"#,
    );
}

#[test]
fn a_replay_that_contradicts_itself() {
    refused(
        r#"keys: { count: 10000 }
phases:
  - replay: { file: t, format: ids, speed: 2x, columns: { key: id }, for: 1s, limit: 5, on_miss: get }
  - replay: { file: t, format: csv, speed: 5 }"#,
        r#"
w.yaml:3:44: the trace has no times; write speed: as_fast_as_possible, or for a CSV trace name the column with the times, as in columns: { key: 2, time: 1 }
  |
3 |   - replay: { file: t, format: ids, speed: 2x, columns: { key: id }, for: 1s, limit: 5, on_miss: get
  |                                            ^^
w.yaml:3:57: `columns` works only with format: csv; remove `columns`
  |
3 | play: { file: t, format: ids, speed: 2x, columns: { key: id }, for: 1s, limit: 5, on_miss: get }
  |                                                   ^
w.yaml:3:98: unknown value of `on_miss`: `get`; known: learn, nothing, set; did you mean `set`?
  |
3 | columns: { key: id }, for: 1s, limit: 5, on_miss: get }
  |                                                   ^^^
w.yaml:4:32: `columns` is missing; write the name or the number of each column, as in columns: { key: key, time: time } or columns: { key: 2, time: 1 }
  |
4 |   - replay: { file: t, format: csv, speed: 5 }
  |                                ^^^
w.yaml:4:44: `5` is not a speed such as 10x, as_recorded or as_fast_as_possible
  |
4 |   - replay: { file: t, format: csv, speed: 5 }
  |                                            ^
"#,
    );
}

/// Checks the error messages for invalid sizes and contents of values, and for invalid TTLs.
#[test]
fn values_without_sense() {
    for (values, told) in [
        (
            "values: { fixde: 5b }",
            "w.yaml:1:11: unknown key `fixde`; known: template, fixed, uniform, rising_over, lognormal, histogram, contents, verify, new_each_write, file, split, column; did you mean `fixed`?",
        ),
        (
            "values: { fixed: 5b, uniform: { max: 9b } }",
            "w.yaml:1:31: `fixed` and `uniform` cannot be combined; remove one of them",
        ),
        (
            "values: { fixed: 20b, verify: true }",
            "w.yaml:1:31: `verify` needs values with a size of at least 24b, but some have only 20b; write larger sizes, or remove `verify`",
        ),
        (
            "values: { template: \"v{i}\", verify: true }",
            "w.yaml:1:37: `verify` cannot be combined with `template`; remove `verify`, or replace `template` by a size, as in fixed: 100b",
        ),
        (
            "values: { contents: { compressible: 0.5 } }",
            "w.yaml:1:37: `compressible` is 0.5, but a compression ratio must be from 1 to 64; write another one, as in compressible: 3",
        ),
        (
            "values: { contents: randon }",
            "w.yaml:1:21: unknown contents `randon`; known: text, random, repeated, compressible; did you mean `random`?",
        ),
        (
            "values: { histogram: [ { size: 1kb } ] }",
            "w.yaml:1:24: `weight` is missing; write it, as in { size: 100b, weight: 3 }",
        ),
        (
            "values: { histogram: [ { size: 1kb, weight: 0 } ] }",
            "w.yaml:1:22: all weights are 0; give at least one size a `weight` above 0",
        ),
        (
            "values: { histogram: { file: sizes.csv } }",
            "w.yaml:1:30: the file sizes.csv cannot be read here; write its lines as a list instead",
        ),
    ] {
        assert_eq!(
            first_lines(&format!("{values}\nkeys: {{ count: 5 }}\nphases: [ save ]")),
            told
        );
    }
}

#[test]
fn times_to_live_without_sense() {
    for (ttl, told) in [
        (
            "30s ± 10s",
            "w.yaml:2:24: `10s` is not a share such as 95% or 0.95",
        ),
        (
            "{ unifrom: { max: 5s } }",
            "w.yaml:2:26: unknown distribution `unifrom`; known: uniform, lognormal, exponential; did you mean `uniform`?",
        ),
        (
            "{ uniform: { min: 5s, max: 2s } }",
            "w.yaml:2:51: `max` is 2s, which is below `min` (5s); swap them",
        ),
        (
            "{ exponential: {} }",
            "w.yaml:2:24: `mean` is missing; write it, as in exponential: { mean: 5m }",
        ),
    ] {
        assert_eq!(
            first_lines(&format!(
                "keys: {{ count: 5 }}\nphases: [ save: {{ ttl: {ttl} }} ]"
            )),
            told
        );
    }
    assert_eq!(
        first_lines("keys: { count: 5 }\nphases: [ read ]\nexpect: [ read.corrupt == 0 ]"),
        "w.yaml:3:16: `read` verifies no values; write verify: true in `values`, and an operation that reads values, such as get, in `read`"
    );
}

#[test]
fn invalid_key_spaces() {
    refused(
        r#"keys:
  all: { count: 10 }
  users: { weight: 2 }
  items: { count: 10, name: "users:1{i}", values: { fixed: 8b, verify: true } }
phases: [ save: { keys: usres } ]"#,
        r#"
w.yaml:2:3: a key space cannot have the name `all`, which stands for all keys; choose another name
  |
2 |   all: { count: 10 }
  |   ^^^
w.yaml:3:10: `count` is missing; write the number of keys in the key space, as in sessions: { count: 10000 }
  |
3 |   users: { weight: 2 }
  |          ^
w.yaml:4:29: the key spaces `users` and `items` can have keys with the same name; give one of them a `name` with another beginning, as in name: "shop:{i}"
  |
4 |   items: { count: 10, name: "users:1{i}", values: { fixed: 8b, verify: true } }
  |                             ^^^^^^^^^^^^
w.yaml:4:72: `verify` applies to all key spaces; remove `verify` here, and write it in the `values` at the top level of the file, as in values: { fixed: 100b, verify: true }
  |
4 |  name: "users:1{i}", values: { fixed: 8b, verify: true } }
  |                                                   ^^^^
w.yaml:4:72: `verify` needs values with a size of at least 24b, but some have only 8b; write larger sizes, or remove `verify`
  |
4 |  name: "users:1{i}", values: { fixed: 8b, verify: true } }
  |                                                   ^^^^
"#,
    );
}

#[test]
fn key_spaces_that_are_not_there_or_there_twice() {
    refused(
        r#"keys: { users: { count: 10, weight: 0 }, items: { count: 5, weight: 0 } }
values: { fixed: 100b, verify: true }
phases:
  - save: { keys: usres }
  - read: { keys: { uniform: { range: itmes } } }
  - save: { keys: users, operations: { set: { key: new } } }
survival: { groups: { users: 0..5 } }
expect: [ "read.items.hitratio > 1%" ]"#,
        r#"
w.yaml:1:7: all weights are 0; give at least one key space a `weight` above 0
  |
1 | keys: { users: { count: 10, weight: 0 }, items: { count: 5, weight: 0 } }
  |       ^
w.yaml:4:19: unknown range or distribution `usres`; known: all, START..END, users, items, sequential, uniform, zipfian, ycsb_zipfian, hotspot, latest, gaussian, exponential; did you mean `users`?
  |
4 |   - save: { keys: usres }
  |                   ^^^^^
w.yaml:5:39: unknown range `itmes`; known: all, START..END, users, items; did you mean `items`?
  |
5 |   - read: { keys: { uniform: { range: itmes } } }
  |                                       ^^^^^
w.yaml:6:19: `set` inserts new keys after the keys of the phase, but no keys are left there; write a smaller range, as in keys: 0..5
  |
6 |   - save: { keys: users, operations: { set: { key: new } } }
  |                   ^^^^^
w.yaml:7:23: the key space `users` is already a survival group; remove `users` from `groups`, or give the group another name
  |
7 | survival: { groups: { users: 0..5 } }
  |                       ^^^^^
w.yaml:8:23: unknown metric of `items`: `hitratio`; known: hits, misses, hit_ratio; did you mean `hit_ratio`?
  |
8 | expect: [ "read.items.hitratio > 1%" ]
  |                       ^^^^^^^^
"#,
    );
}

#[test]
fn an_operation_with_a_key_space_that_is_not_there() {
    refused(
        r#"keys: { users: { count: 10 }, items: { count: 5 } }
phases:
  - read: { operations: { get: { keyspace: itmes } } }
  - save: { keys: 0..5, operations: { set: { key: new, keyspace: items } } }"#,
        r#"
w.yaml:3:44: unknown key space `itmes`; known: users, items; did you mean `items`?
  |
3 |   - read: { operations: { get: { keyspace: itmes } } }
  |                                            ^^^^^
w.yaml:4:66: `keyspace` and `key: new` cannot be combined, because new keys are numbered after the keys of the phase; remove `keyspace` or `key: new`
  |
4 | s: 0..5, operations: { set: { key: new, keyspace: items } } }
  |                                                   ^^^^^
"#,
    );
    refused(
        r#"keys: { count: 10 }
phases:
  - read: { operations: { get: { keyspace: users } } }"#,
        r#"
w.yaml:3:44: the workload has no key spaces; remove `keyspace`, or define the key space, as in keys: { users: { count: 1000 } }
  |
3 |   - read: { operations: { get: { keyspace: users } } }
  |                                            ^^^^^
"#,
    );
}

#[test]
fn invalid_publish_settings() {
    refused(
        r#"keys: { count: 10 }
phases:
  - fan_out: { channels: 5, subscribers: 3, values: { fixed: 20b } }
  - save: {}
expect: [ save.lost == 0 ]"#,
        r#"
w.yaml:3:5: `fan_out` has no end; write a time or a number of requests, as in for: 30s or count: 100k
  |
3 |   - fan_out: { channels: 5, subscribers: 3, values: { fixed: 20b } }
  |     ^
w.yaml:3:42: 3 subscribers are too few for 5 channels, because each subscribes to one channel; write subscribers: 5, or write subscribe: pattern to subscribe each to all channels
  |
3 |   - fan_out: { channels: 5, subscribers: 3, values: { fixed: 20b } }
  |                                          ^
w.yaml:3:53: messages of 20b are too short for the scheduled time and the number that each message contains; write a size of at least 32b
  |
3 | - fan_out: { channels: 5, subscribers: 3, values: { fixed: 20b } }
  |                                                   ^
w.yaml:5:16: `save` delivers no messages, so it has no such metric; write the name of a fan_out phase
  |
5 | expect: [ save.lost == 0 ]
  |                ^^^^
"#,
    );
}

#[test]
fn what_is_read_and_could_not_be_verified() {
    refused(
        r#"keys: { count: 10 }
values: { fixed: 100b, verify: true }
phases:
  - mix: { operations: { get: 50%, mget: 50% }, count: 10 }
  - replay: { file: traces/web.csv, format: ids }"#,
        r#"
w.yaml:4:24: cachebench cannot verify the values that `mget` reads; replace `mget` by `get`, or remove `verify` from the `values` of the workload
  |
4 |   - mix: { operations: { get: 50%, mget: 50% }, count: 10 }
  |                        ^
w.yaml:5:5: cachebench cannot verify the values of a replay, which have the sizes in the trace; remove `verify` from the `values` of the workload
  |
5 |   - replay: { file: traces/web.csv, format: ids }
  |     ^
"#,
    );
}

#[test]
fn requests_that_an_application_does_not_know() {
    refused(
        r#"keys: { count: 100 }
application: { servers: 3 }
phases: [ mix: { operations: { incr: 100% }, for: 1s } ]"#,
        r#"
w.yaml:3:9: `incr` in `mix` cannot go to an `application`, which knows only `get` (the view of a page) and `set` (a change of its row); use these, or remove `application`
  |
3 | phases: [ mix: { operations: { incr: 100% }, for: 1s } ]
  |         ^
"#,
    );
}

#[test]
fn settings_of_an_application_that_do_not_exist() {
    refused(
        r#"keys: { count: 100 }
application: { servers: 3 }
phases: [ read ]
events: [ { phase: read, at: 1s, restart: server 4 } ]
compare: { cache: [none, locl], servers: [0] }"#,
        r#"
w.yaml:4:11: an event of an `application` is one of kill: cache, restart: cache, flush: cache and restart: server 1 (there are 3 servers)
  |
4 | events: [ { phase: read, at: 1s, restart: server 4 } ]
  |           ^
w.yaml:5:26: unknown value of `cache`: `locl`; known: none, local, global, distributed, near; did you mean `local`?
  |
5 | compare: { cache: [none, locl], servers: [0] }
  |                          ^^^^
w.yaml:5:43: `servers` is 0; it must be from 1 to 1000
  |
5 | compare: { cache: [none, locl], servers: [0] }
  |                                           ^
"#,
    );
}

#[test]
fn an_update_of_a_database_without_permission() {
    refused(
        r#"keys: { count: 100 }
origin:
  postgres:
    url: postgres://reader@db/shop
    query: SELECT * FROM a WHERE id = $1
    update: UPDATE a SET b = 1 WHERE id = $1
phases: [ read ]"#,
        r#"
w.yaml:6:13: `update` changes rows of a database that other users may need; to permit it, write allow: [update]. The old values are lost, so prefer a copy of the database
  |
6 |     update: UPDATE a SET b = 1 WHERE id = $1
  |             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
"#,
    );
}

#[test]
fn settings_and_metrics_of_an_application_that_is_not_there() {
    refused(
        r#"keys: { count: 100 }
phases: [ read ]
compare: { cache: [none, local] }
expect: [ read.queries > 5 ]"#,
        r#"
w.yaml:3:12: `compare` accepts `cache` only with an application; write its settings, as in application: { servers: 3 }
  |
3 | compare: { cache: [none, local] }
  |            ^^^^^
w.yaml:4:16: the requests of `read` go to the cache itself, so it has no such metric; write `application` to put application servers and a database behind the cache
  |
4 | expect: [ read.queries > 5 ]
  |                ^^^^^^^
"#,
    );
}
