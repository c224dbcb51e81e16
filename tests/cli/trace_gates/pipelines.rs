//! Gates traces whose pipelines differ by timing, or by a change of the code.

use super::verdict;
use crate::common::program_or_skip;
use crate::tool::{Ending, Place};

/// Reads new keys in pipelines of the lengths in its arguments.
const CLIENT: &str = "
import itertools, os, redis, sys
server, numbers = redis.from_url(os.environ['REDIS_URL']), itertools.count()
for length in sys.argv[1:]:
    pipeline = server.pipeline(transaction=False)
    for number in itertools.islice(numbers, int(length)):
        pipeline.get(f'price:{number}')
    pipeline.execute()
";

/// ioredis has sent five calls of `Promise.all` with eight GETs in pieces like those of `timing.trace`.
#[test]
fn pipelines_that_break_at_random_places_pass_and_single_calls_fail() {
    let Some(python) = program_or_skip("python-redis", "pipelines in a gate") else {
        return;
    };
    let place = Place::with("");
    for (name, lengths) in [
        ("main", "8 ".repeat(5)),
        ("timing", "1 1 1 1 1 1 1 1 1 7 1 1 6 8 1 1 1 5".to_owned()),
        ("single", "1 ".repeat(40)),
    ] {
        let mut record = place.command(&format!("record --out {name}.trace --"));
        record.arg(&python).args(["-c", CLIENT]);
        Ending::of(record.args(lengths.split_whitespace())).must_be(0, &[]);
    }
    let gate = |name| verdict(&place, &format!("{name}.trace --baseline main.trace"));
    assert_eq!(gate("timing"), (0, Vec::new()));
    let sentence = "`price:*`: 8 GETs in a row where there was one pipeline";
    assert_eq!(gate("single"), (3, vec![sentence.to_owned()]));
}

/// Each argument is a round trip, whose commands are separated by `,`. Each `#` becomes a new number.
const ROUND_TRIPS: &str = "
import itertools, os, re, socket, sys
server, numbers = socket.create_connection(('127.0.0.1', os.environ['REDIS_PORT'])), itertools.count()
replies = server.makefile('rb')
for commands in sys.argv[1:]:
    server.sendall(re.sub('#', lambda _: str(next(numbers)), commands).replace(',', '\\n').encode())
    left = commands.count(',')
    while left:
        line = replies.readline()
        left += int(line[1:]) - 1 if line.startswith(b'*') else -1
";

/// Round trips end with `;`.
#[track_caller]
fn gate(before: &str, now: &str, code: i32, sentences: &[&str]) {
    let Some(python) = program_or_skip("python3", "pipelines in a gate") else {
        return;
    };
    let place = Place::with("");
    for (name, round_trips) in [("main", before), ("new", now)] {
        let mut record = place.command(&format!("record --out {name}.trace --"));
        record.arg(&python).args(["-c", ROUND_TRIPS]);
        Ending::of(record.args(round_trips.split_terminator(';'))).must_be(0, &[]);
    }
    let (found_code, found) = verdict(&place, "new.trace --baseline main.trace");
    assert_eq!(found, sentences);
    assert_eq!(found_code, code);
}

#[test]
fn a_pipeline_fails_only_if_it_is_never_whole() {
    let jobs = |whole: usize, cut: usize| {
        "INCR jobs,INCR job:#,;".repeat(whole) + &"INCR jobs,;INCR job:#,;".repeat(cut)
    };
    gate(&jobs(40, 0), &jobs(1, 39), 0, &[]);
    let sentence = "an extra round trip: INCR is no longer part of a pipeline";
    let [one, other] = ["job:*", "jobs"].map(|name| format!("`{name}`: {sentence}"));
    gate(&jobs(36, 4), &jobs(0, 40), 3, &[&one, &other]);
}

#[test]
fn cuts_pass_in_a_transaction_and_beside_a_new_test() {
    let whole = "MULTI,INCR a:#,INCR a:#,EXEC,;".repeat(9);
    gate(&whole, &whole.replace(',', ",;"), 0, &[]);
    let visits = |count: u32, whole: u32| -> String {
        let cut = |key| if key < whole { "" } else { ";" };
        let visit = |key| format!("INCR a:{key},{}EXPIRE a:{key} 60,;", cut(key));
        (0..count).map(visit).collect()
    };
    gate(&visits(20, 20), &visits(30, 2), 0, &[]);
}

#[test]
fn fewer_requests_at_a_time_on_a_shared_connection_do_not_fail() {
    let pages = |together: usize| {
        let steps = ["a", "b", "c"].map(|name| format!("GET {name}:#,").repeat(together) + ";");
        steps.concat().repeat(40 / together)
    };
    gate(&pages(4), &pages(2), 0, &[]);
    let [a, b, c] = ["a", "b", "c"]
        .map(|name| format!("`{name}:*`: 4 GETs in a row where there was one pipeline"));
    gate(&pages(4), &pages(1), 4, &[&a, &b, &c]);
}

#[test]
fn fixtures_and_a_shared_connection_hide_no_loop() {
    let fixtures = "DEL item:#,;".repeat(300) + &"GET item:#,".repeat(300) + ";";
    let suite = |test: String| fixtures.clone() + &(test + ";INCR tests,;").repeat(5);
    let mgets = suite(format!("MGET{},", " item:#".repeat(10)).repeat(4));
    let pipelines = suite("GET item:#,".repeat(40));
    let four_loops = suite(("GET item:#,".repeat(4) + ";").repeat(10));
    let sentence = "`item:*`: 10 GETs in a row where there was one MGET";
    gate(&mgets, &four_loops, 3, &[sentence]);
    gate(&mgets, &pipelines, 0, &[]);
    let sentence = "`item:*`: several smaller batches where there was one pipeline of 40 keys";
    gate(&pipelines, &four_loops, 3, &[sentence]);
    let sentence = "`item:*`: 40 GETs in a row where there was one pipeline";
    gate(
        &pipelines,
        &suite("GET item:#,;".repeat(40)),
        3,
        &[sentence],
    );
}

#[test]
fn a_loop_is_named_however_evenly_its_mgets_shared_a_connection() {
    let mgets = |together| format!("MGET{},", " item:#".repeat(10)).repeat(together) + ";";
    let pipelines = |together| "GET item:#,".repeat(10 * together) + ";";
    let uneven = [4, 4, 1, 1, 1, 1, 1, 2, 2, 2, 1];
    let before = uneven.map(mgets).concat();
    let four_loops = ("GET item:#,".repeat(4) + ";").repeat(50);
    let sentence = "`item:*`: 10 GETs in a row where there was one MGET";
    gate(&before, &four_loops, 3, &[sentence]);
    gate(&before, &uneven.map(pipelines).concat(), 0, &[]);
}

#[test]
fn a_known_error_may_not_replace_successes() {
    let suite = |wrong: usize, right: usize| {
        "INCRBY n:# x,;".repeat(wrong) + &"INCRBY n:# 1,;".repeat(right)
    };
    gate(
        &suite(1, 39),
        &suite(40, 0),
        3,
        &["`n:*`: commands fail with ERR"],
    );
}

/// Three requests overlap on one connection, so their single GETs travel together and look like pipelines.
#[test]
fn a_loop_in_the_place_of_an_mget_fails_on_a_shared_connection() {
    let mget = format!("MGET{},", " price:#".repeat(6));
    let before = format!("{mget};{};{};", mget.repeat(2), mget.repeat(3)).repeat(10);
    let now = [1, 2, 3, 3, 3, 3, 2, 1]
        .map(|width| "GET price:#,".repeat(width) + ";")
        .concat()
        .repeat(20);
    gate(
        &before,
        &now,
        3,
        &["`price:*`: 6 GETs in a row where there was one MGET"],
    );
}
