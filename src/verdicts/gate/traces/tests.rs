//! Tests of the rules, on logs in which `;` separates commands and `>` marks those of a second connection.

use std::io::Cursor;

use super::limits::Objective;
use super::*;
use cachebench_model::plan::TraceFormat;
use cachebench_traces::trace::Trace;
use cachebench_traces::usage::{self, Log};

fn read<const N: usize>(files: [Vec<u8>; N]) -> [Usage; N] {
    let open = files.map(|bytes| {
        move || Ok(Trace::new("log", Cursor::new(bytes.clone()), &TraceFormat::Monitor).unwrap())
    });
    let logs = open.each_ref().map(|open| Log {
        file: String::new(),
        open,
        reactions: None,
    });
    usage::read(&logs, u64::MAX).unwrap().try_into().unwrap()
}

/// The commands are 50 ms apart, as in a slow suite.
fn log(commands: &str) -> Vec<u8> {
    let commands = commands
        .split(';')
        .map(str::trim)
        .filter(|command| !command.is_empty());
    let lines = commands.zip(0_u32..).map(|(command, number)| {
        let (port, words) = (
            1 + u8::from(command.starts_with('>')),
            command.trim_start_matches('>').replace(' ', "\" \""),
        );
        format!(
            "{:.6} [0 127.0.0.1:{port}] \"{words}\"\n",
            1.7e9 + f64::from(number) / 20.0
        )
    });
    lines.collect::<String>().into_bytes()
}

/// Twelve tests, each with its number in place of `#`.
fn tests(commands: &str) -> String {
    (10..22)
        .map(|test| commands.replace('#', &test.to_string()) + ";")
        .collect()
}

/// The findings that have not passed, with `?` before an inconclusive one.
pub(super) fn objections(files: [Vec<u8>; 2], tolerances: &[String]) -> Vec<String> {
    let [before, now] = read(files);
    let findings = compare(&before, &now, &Leeway::parse(tolerances, &[]).unwrap()).findings;
    let open = findings
        .into_iter()
        .filter_map(|finding| match finding.verdict {
            Verdict::Failed => Some(finding.sentence),
            Verdict::Inconclusive => Some(format!("?{}", finding.sentence)),
            Verdict::Accepted | Verdict::Harmless => None,
        });
    open.collect()
}

fn gate(before: &str, now: &str) -> String {
    objections([before, now].map(log), &[]).join("; ")
}

#[test]
fn a_tag_that_puts_a_pattern_into_one_slot_is_noticed() {
    let with = |name: &str| tests(&"SET N a EX 60; GET N".replace('N', name));
    let sentence =
        "`{user}:*`: a hash tag puts all keys into one slot, and so on one master of a cluster";
    assert_eq!(gate(&with("user:#"), &with("{user}:#")), sentence);
    assert_eq!(gate(&with("user:#"), &with("user:{#}")), "");
    assert_eq!(gate(&with("{user}:#"), &with("{user}:#")), "");
    let traces = ["user:#", "{user}:#"].map(|name| log(&with(name)));
    assert_eq!(
        objections(traces, &["keys_in_one_slot=12".to_owned()]),
        [""; 0]
    );
}

#[test]
fn repeated_reads_of_a_slow_test_are_no_polls() {
    for beside in ["", ">ZRANGEBYSCORE schedule 0 5;"] {
        let reads = format!("GET page:#; {beside}").repeat(5);
        let [before, now] = ["SET page:# a EX 600;", ""]
            .map(|refill| tests(&format!("GET page:#; {refill} {reads}")));
        assert_eq!(
            gate(&before, &now),
            "`page:*`: the hit ratio has fallen from 83.3% to 0%"
        );
    }
}

#[test]
fn waiting_for_a_change_a_lock_an_expiry_or_a_timer_is_polling() {
    for (start, poll, end) in [
        ("", "GET key:#;", ">SET key:# done EX 60; GET key:#"),
        (
            ">SET key:# a NX EX 60;",
            "SET key:# b NX EX 60;",
            ">DEL key:#; SET key:# b NX EX 60",
        ),
        ("SET key:# a PX 900;", "EXISTS key:#;", "GET other"),
        ("FLUSHDB; INCR tests;", ">SET key:1 alive EX 60;", ""),
    ] {
        let [few, many] =
            [5, 20].map(|polls| log(&tests(&format!("{start} {} {end}", poll.repeat(polls)))));
        let [before, now] = read([few, many]);
        let comparison = compare(&before, &now, &Leeway::default());
        assert_eq!(comparison.findings, [], "{poll}");
        assert_eq!(
            Vec::from_iter(&comparison.unjudged[&Unjudged::Polled]),
            ["key:*"],
            "{poll}"
        );
    }
}

#[test]
fn polls_excuse_neither_a_lost_write_nor_a_new_command() {
    let job = ">INCR jobs; GET result:#; GET result:#; >SET result:# done EX 60; GET result:#";
    let changed = |old, new| gate(&tests(job), &tests(&job.replace(old, new)));
    assert_eq!(
        changed(">SET result:# done EX 60;", ""),
        "`result:*`: the hit ratio has fallen from 33.3% to 0%"
    );
    assert_eq!(
        changed("EX 60;", "EX 60; >TTL result:#;"),
        "`result:*`: an extra round trip: 12 TTLs where there were none"
    );
}

#[test]
fn a_read_that_has_not_waited_is_no_poll() {
    for (commands, is_polled) in [
        ("XADD jobs * a b; XREAD STREAMS jobs 0", false),
        ("XADD jobs * a b; >XREAD BLOCK 900 STREAMS jobs 0", false),
        ("RPUSH jobs a; >BLPOP jobs 1", false),
        ("RPUSH jobs a; LPOP jobs; LPOP jobs", false),
        ("RPUSH jobs a; >LPOP jobs; >LPOP jobs", true),
        ("LPOP jobs; LPOP jobs", true),
        (">BLPOP jobs 1; RPUSH jobs a", true),
        ("XADD jobs * a b; XREAD BLOCK 9 STREAMS jobs $", true),
    ] {
        let [before, now] = read([(); 2].map(|()| log(&tests(commands))));
        let unjudged = compare(&before, &now, &Leeway::default()).unjudged;
        assert_eq!(
            unjudged.contains_key(&Unjudged::Polled),
            is_polled,
            "{commands}"
        );
    }
}

#[test]
fn a_waiting_worker_excuses_no_lost_trim_but_its_own() {
    let stream = tests("XADD events MAXLEN 99 * a b; >XREAD BLOCK 9 STREAMS events $");
    assert_eq!(
        gate(&stream, &stream.replace("MAXLEN 99 ", "")),
        "`events` is no longer trimmed with XADD MAXLEN"
    );
    let batch = "XADD events * a b; ".repeat(5);
    let rarely = tests(&format!(
        "{batch}XTRIM events MAXLEN 2; >XREAD STREAMS events $"
    ));
    assert_eq!(
        gate(&rarely, &rarely.replace("XTRIM events MAXLEN 2;", "")),
        "`events` is no longer trimmed with XTRIM"
    );
    let list = tests("LPUSH jobs a; >RPOP jobs; >RPOP jobs; >LTRIM jobs 0 9; >RPOP jobs");
    assert_eq!(gate(&list, &list.replace(">LTRIM jobs 0 9;", "")), "");
}

#[test]
fn traces_without_a_common_pattern_do_not_pass() {
    let said = gate(
        &tests("SET page:# a"),
        &tests("LPUSH jobs a; LTRIM jobs 0 9"),
    );
    assert!(said.contains("no key pattern in common"), "{said}");
}

#[test]
fn work_in_progress_need_not_be_read() {
    let jobs = tests("HSET running # job; HDEL running #");
    assert_eq!(
        gate(&jobs.replacen("HDEL", "HGET running 10; HDEL", 1), &jobs),
        ""
    );
}

#[test]
fn a_tolerance_limits_what_more_tests_would_explain() {
    let before = tests("SET lock:# 1 EX 60; GET lock:#");
    for (added, tolerance, expected) in [
        ("GET lock:1#", "round_trips=50%", ""),
        (
            "GET lock:1#",
            "round_trips=20%",
            "`lock:*`: round_trips rose from 24 to 36",
        ),
        (
            "GET lock:1#",
            "lock:*.hit_ratio=10%",
            "`lock:*`: the hit ratio has fallen from 100% to 50%",
        ),
        (
            "INCR seen:#",
            "keys_without_ttl=0",
            "`seen:*`: keys_without_ttl rose from 0 to 12",
        ),
        ("INCR seen:#", "commands=50%", ""),
        (
            "INCR seen:#",
            "commands=20%",
            "`seen:*`: commands rose from 0 to 12",
        ),
        (
            "",
            "errors=0",
            "?the tolerance for errors cannot be checked, because a log of MONITOR has no replies",
        ),
    ] {
        let files = [log(&before), log(&(before.clone() + &tests(added)))];
        assert_eq!(
            objections(files, &[tolerance.to_owned()]).join("; "),
            expected,
            "{tolerance}"
        );
    }
}

#[test]
fn an_objective_is_for_the_whole_trace_or_for_one_pattern() {
    let suite = tests("GET a.b:#; SET a.b:# 1 EX 60; GET a.b:#; GET c:#");
    let [_, trace] = read([log(&suite), log(&suite)]);
    for (text, is_met, found) in [
        ("round_trips <= 48", true, "was 48"),
        ("hit_ratio>=0.5", false, "was 33.3%"),
        ("a.b:*.hit_ratio >= 49.5%", true, "was 50%"),
        ("a.b:*.ttl > 5m", false, "was 1 min"),
        ("c:*.ttl > 5m", false, "the trace does not show this metric"),
        ("d:*.misses == 0", false, "the trace has no such pattern"),
    ] {
        assert_eq!(
            Objective::parse(text).unwrap().check(&trace),
            (is_met, found.to_owned()),
            "{text}"
        );
    }
    assert!(Objective::parse("p99 < 2ms").is_err());
}

#[test]
fn a_new_key_lacks_its_ttl_only_if_the_old_ones_get_theirs_at_once() {
    let with_new_test = |suite: &str| gate(&tests(suite), &(tests(suite) + "HSET job:99 a b"));
    assert_eq!(
        with_new_test("HSET job:# a b; RPUSH queue #; LPOP queue; EXPIRE job:# 500"),
        ""
    );
    assert_eq!(
        with_new_test("HSET job:# a b; EXPIRE job:# 500"),
        "`job:*` no longer has a TTL on 1 of 13 keys"
    );
}

#[test]
fn a_session_that_is_saved_on_every_request_fails_and_a_new_test_of_updates_does_not() {
    let suite = |save: &str| {
        let request = format!("GET session:#; INCR a; INCR b; INCR c; INCR d; {save} INCR e;");
        tests(&format!("SET session:# a EX 600; {}", request.repeat(3)))
    };
    let saving = suite("GET session:#; INCR f; SET session:# a EX 600;");
    assert_eq!(
        gate(&suite(""), &saving),
        "`session:*` is written again after it is read, with SET"
    );
    assert_eq!(
        gate(
            &suite(""),
            &(suite("") + &tests("SET session:# b EX 600; GET session:#"))
        ),
        ""
    );
}

#[test]
fn a_count_that_becomes_a_read_of_all_fails_even_on_a_queue() {
    let suite = |read: &str| tests(&format!("RPUSH queue #; {read}; >BLPOP queue 1"));
    let sentence = "`queue`: LRANGE reads the whole collection where LLEN returned a number";
    assert_eq!(
        gate(&suite("LLEN queue"), &suite("LRANGE queue 0 -1")),
        sentence
    );
    assert_eq!(
        gate(
            &suite("LLEN queue"),
            &(suite("LLEN queue") + "LRANGE queue 0 -1")
        ),
        ""
    );
}

#[test]
fn a_flush_is_named_before_the_misses_that_it_causes() {
    let (fill, read) = (
        tests("GET page:#; SET page:# a EX 600"),
        tests("GET page:#"),
    );
    let symptom =
        "`page:*`: more flushes remove its keys, so the hit ratio has fallen from 75% to 50%";
    for (start, expected) in [
        ("", format!("new: FLUSHDB; {symptom}")),
        ("FLUSHDB;", symptom.to_owned()),
    ] {
        assert_eq!(
            gate(
                &format!("{start}{fill}{read}{read}{read}"),
                &format!("{start}{fill}{read}FLUSHDB;{fill}{read}")
            ),
            expected
        );
    }
}

#[test]
fn a_missing_cache_fails_only_if_its_tests_still_run() {
    let (page, cached) = (
        "GET row:#; GET user:#;",
        ">GET html:#; >SET html:# a EX 60; >GET html:#;",
    );
    let others = tests("GET row:1#; GET user:1#; GET row:2#; GET user:2#; GET row:3#; GET user:3#");
    let before = tests(&format!("{page}{cached}")) + &others;
    assert_eq!(
        gate(&before, &(tests(page) + &others)),
        "`html:*` is no longer cached, although the keys around it are used as before"
    );
    assert_eq!(
        gate(&before, &others),
        "?`html:*` is no longer used: either its tests are gone, or its reads now go to the database"
    );
}

#[test]
fn tests_that_only_ran_between_others_may_be_gone() {
    let suite = |removed: &str| {
        tests(&format!(
            "GET a:#; GET b:#; {removed} GET b:1#; GET a:1#; {}",
            removed.replace('#', "1#")
        ))
    };
    assert!(
        gate(&suite("SET page:# a EX 60; GET page:#;"), &suite(""))
            .starts_with("?`page:*` is no longer used")
    );
}

#[test]
fn what_varies_between_baselines_is_left_out_but_hides_nothing_else() {
    let run = |locks: usize, ttl| {
        log(&tests(
            &format!("SET lock a EX {ttl}; GET page:#; DEL lock; GET row:#;").repeat(locks),
        ))
    };
    let sentences = |files| {
        let [first, now, second] = read(files);
        Vec::from_iter(
            compare_with_all(&first, &[second], &now, &Leeway::default())
                .findings
                .into_iter()
                .map(|one| one.sentence),
        )
    };
    // The lock is taken as often per second as before, but the two reads have no such excuse.
    assert_eq!(sentences([run(2, 60), run(9, 60), run(2, 60)]).len(), 2);
    assert_eq!(sentences([run(2, 60), run(9, 60), run(3, 60)]), [""; 0]);
    assert_eq!(
        sentences([run(2, 60), run(9, 6), run(3, 60)]),
        ["`lock` has a shorter TTL: 6 s instead of 1 min"]
    );
}

#[test]
fn one_short_ttl_among_many_fails_unless_its_writes_are_new() {
    let usual = "SET memo:1# a EX 600; SET memo:2# a EX 600; SET memo:3# a EX 60;";
    let with = |ttl| tests(&format!("{usual} SET memo:4# a EX {ttl}"));
    assert_eq!(
        gate(&with(600), &with(6)),
        "`memo:*` has a shorter TTL: 6 s instead of 10 min"
    );
    assert_eq!(
        gate(&tests(usual), &with(6)),
        "?`memo:*` has a new TTL of 6 s, where the shortest was 1 min"
    );
}

#[test]
fn lost_invalidations_and_trims_and_new_scans_are_named() {
    let (fill, push) = (
        "GET item:#; SET item:# a EX 60; GET item:#;",
        "LPUSH feed:# a; LRANGE feed:# 0 9;",
    );
    for (before, now, expected) in [
        (
            format!("{fill} DEL item:#; {fill}"),
            format!("{fill} GET item:#; GET item:#"),
            "`item:*` is no longer invalidated with DEL",
        ),
        (
            format!("{fill} DEL item:#; {fill}"),
            format!("{fill} UNLINK item:#; {fill}"),
            "",
        ),
        (
            format!("{push} LTRIM feed:# 0 99"),
            push.to_owned(),
            "`feed:*` is no longer trimmed with LTRIM",
        ),
        (
            "XADD log MAXLEN 99 * a b".to_owned(),
            "XADD log * a b".to_owned(),
            "`log` is no longer trimmed with XADD MAXLEN",
        ),
        (
            format!("{fill} SCAN 0"),
            format!("{fill} SCAN 0 MATCH item:*; SCAN 0"),
            "?new: SCAN `item:*`",
        ),
        (
            format!("{fill} KEYS item:*"),
            format!("{fill} SCAN 0 MATCH item:*"),
            "",
        ),
    ] {
        assert_eq!(gate(&tests(&before), &tests(&now)), expected);
    }
}

#[test]
fn random_names_do_not_hide_a_shared_key_that_became_one_for_each_visitor() {
    let cached = |key: &str| format!("GET {key}; SET {key} a EX 60; GET {key};");
    let random = |seed, word| {
        tests(&cached(&format!("app_xQ{seed}#zKwPbT"))) + &cached(&format!("app_{word}_xQ7zKwP"))
    };
    let before = random(1, "bok") + &cached("app_fx:euro") + &"GET app_fx:euro;".repeat(22);
    let now = random(2, "lum") + &tests(&cached("app_fx:euro:#"));
    assert_eq!(
        gate(&before, &now),
        "`app_fx:euro:*`: the hit ratio has fallen from 95.8% to 50%"
    );
}

#[test]
fn a_cache_behind_a_namespace_is_missed_although_its_invalidations_stay() {
    let suite = |cached: &str| {
        String::from_iter(["ann", "bob", "eve", "joe", "kim"].map(|user| {
            format!("GET shop:row/1; GET shop:search/{user}; {cached} DEL shop:profile/@;")
                .replace('@', user)
        }))
    };
    let before = suite("GET shop:profile/@; SET shop:profile/@ a EX 60; GET shop:profile/@;");
    assert_eq!(
        gate(&before.repeat(2), &suite("").repeat(2)),
        "`shop:profile/*` is no longer cached, although the keys around it are used as before"
    );
}
