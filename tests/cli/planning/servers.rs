//! Tests of plans from real servers.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{has_note, must_be_near, number, pattern, plan, save};
use crate::common::{Kind, Server};
use crate::tool::Place;

const WISH_LISTS: u32 = 3000;

fn fill(server: &Server, script: &str) {
    redis::cmd("EVAL")
        .arg(script)
        .arg(0)
        .exec(&mut server.connect())
        .unwrap();
}

/// Returns a script that creates the wish lists, which nobody has read for a while.
fn wish_lists() -> String {
    format!(
        "redis.call('hset', 'wishes:1', 'list', string.rep('x', 1000)) local list = redis.call('dump', 'wishes:1') \
         for i = 2, {WISH_LISTS} do redis.call('restore', 'wishes:' .. i, 0, list, 'idletime', 10 + i % 100) end"
    )
}

/// Returns a folder with a price list, and with a sample of `server` that has enough keys for a plan.
fn captured_from(server: &Server) -> Place {
    let place = Place::with("");
    save(
        &place,
        "nodes.csv",
        "name,memory,price\nsmall,4mb,1004\nmedium,8mb,1008\nlarge,16mb,1016\nhuge,64mb,1064\n",
    );
    let capture = |seconds: u32| {
        format!(
            "capture {} --for {seconds}s --keys-per-second 1000 --out keys.json",
            server.url()
        )
    };
    // A busy machine samples fewer keys in the same time.
    let is_enough = |seconds: &u32| {
        place
            .command(&capture(*seconds))
            .output()
            .unwrap()
            .status
            .success()
            && place.json("keys.json")["sampled"][500].is_object()
    };
    assert!([1, 3, 10, 30].into_iter().find(is_enough).is_some());
    place
}

/// The server has wish lists without a TTL, and pages with one. The ordered memory and policy then get ten times the pages.
#[test]
fn the_advice_for_keys_without_a_ttl_deletes_none() {
    let Some(server) = Server::start(
        Kind::Redis,
        &["--maxmemory", "20mb", "--maxmemory-policy", "volatile-lru"],
    ) else {
        return;
    };
    let pages = |count: u32| {
        format!("redis.call('setex', 'page:' .. math.random({count}), 600, string.rep('x', 1000))")
    };
    fill(&server, &wish_lists());
    fill(&server, &format!("for i = 1, 800 do {} end", pages(2000)));
    let place = captured_from(&server);
    let captured = place.json("keys.json");
    assert_eq!(
        (
            &captured["kinds"]["wishes:*"]["type"],
            &captured["activity"]["evicted_per_s"]
        ),
        (&"hash".into(), &0.0.into())
    );

    let answer = plan(
        &place,
        "keys.json --rate 3k/s --hit-ratio 90% --traffic 3x --database-limit 8k/s --growth *=same",
    );
    assert_eq!(answer["question"]["policy"], "volatile-lru");
    assert_eq!(pattern(&answer, "wishes:*")["is_never_evicted"], true);
    assert!(
        has_note(&answer, "`wishes:*` have no TTL"),
        "{}",
        answer["notes"]
    );
    let proposal = &answer["changes"][1];
    assert_eq!(proposal["options"], "--policy allkeys-lru");
    assert!(
        proposal["consequences"][0]
            .as_str()
            .unwrap()
            .contains("`wishes:*`, which have no TTL"),
        "{proposal}"
    );

    let mut connection = server.connect();
    let maxmemory = number(&answer["order"]["maxmemory_bytes"]) as u64;
    redis::cmd("CONFIG")
        .arg(&["SET", "maxmemory"])
        .arg(maxmemory)
        .exec(&mut connection)
        .unwrap();
    for _ in 0..100 {
        fill(
            &server,
            &format!("for i = 1, 100 do {} end", pages(1_000_000)),
        );
    }
    let left: Vec<String> = redis::cmd("KEYS")
        .arg("wishes:*")
        .query(&mut connection)
        .unwrap();
    assert_eq!(left.len(), WISH_LISTS as usize);
}

#[test]
fn one_capture_gives_a_sample_and_a_log_whose_own_commands_do_not_count() {
    let Some(server) = Server::start(Kind::Redis, &["--maxmemory-policy", "allkeys-lru"]) else {
        return;
    };
    fill(
        &server,
        "for i = 0, 99 do redis.call('set', 'page:' .. i, 'x') end",
    );
    let (place, is_over) = (Place::with(""), AtomicBool::new(false));
    let said = std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut connection = server.connect();
            while !is_over.load(Ordering::Relaxed) {
                let reads = (0..100).fold(redis::pipe(), |mut reads, page| {
                    reads.get(format!("page:{page}"));
                    reads
                });
                reads.exec(&mut connection).unwrap();
                std::thread::sleep(std::time::Duration::from_millis(20));
            }
        });
        let said = place
            .command(&format!(
                "capture {} --for 2s --with-log --out keys.json",
                server.url()
            ))
            .output();
        is_over.store(true, Ordering::Relaxed);
        String::from_utf8(said.unwrap().stdout).unwrap()
    });
    assert!(
        said.contains("cachebench plan keys.json keys.monitor"),
        "{said}"
    );
    let log = place.text("keys.monitor");
    assert!(log.contains("\"PTTL\""));
    save(&place, "nodes.csv", "name,memory,price\nsmall,8mb,1\n");
    let answer = plan(&place, "keys.monitor --sizes keys.json --traffic 1x");
    assert_eq!(
        answer["basis"]["observations"],
        log.matches("\"GET\"").count()
    );
}

/// Redis 7.0 stores small sets of text in hash tables, and Valkey in listpacks, which need a third of the memory.
#[test]
fn the_elements_of_collections_need_the_memory_of_the_planned_server() {
    let policy = ["--maxmemory-policy", "volatile-lru"];
    let (Some(today), Some(planned)) = (
        Server::start(Kind::Redis, &policy),
        Server::start(Kind::Valkey, &policy),
    ) else {
        return;
    };
    let sets = format!(
        "for j = 10, 21 do redis.call('sadd', 'wishes:1', 'article-100' .. j) end local set = redis.call('dump', 'wishes:1') \
         for i = 2, {WISH_LISTS} do redis.call('restore', 'wishes:' .. i, 0, set, 'idletime', 10 + i % 100) end"
    );
    let needed = |server: &Server| {
        fill(server, &format!("{sets} redis.call('flushall', 'sync')"));
        let before = server.info("used_memory");
        fill(server, &sets);
        (server.info("used_memory") - before) as f64
    };
    let [today_bytes, planned_bytes] = [&today, &planned].map(needed);
    let pages =
        "for i = 1, 800 do redis.call('setex', 'page:' .. i, 600, string.rep('x', 1000)) end";
    fill(&today, pages);
    let place = captured_from(&today);
    let line =
        "keys.json --rate 3k/s --hit-ratio 90% --traffic 1x --growth *=same --server valkey-9.1";
    let answer = plan(&place, line);
    let wishes = pattern(&answer, "wishes:*");
    for (time, bytes, share) in [("today", today_bytes, 0.05), ("sale", planned_bytes, 0.2)] {
        let keys = number(&wishes[time]["keys"]);
        must_be_near(
            &wishes[time]["memory_bytes"],
            bytes * keys / f64::from(WISH_LISTS),
            share,
        );
    }
    let text = place
        .must_end(0, &super::line(&line.replace("valkey-9.1", "redis-8.8")))
        .stdout;
    assert!(
        text.contains("redis-8.8") && !text.contains("redis-8.2"),
        "{text}"
    );
}
