//! Stores the same collections in the embedded server and in Redis 8.8, and compares by how much `used_memory` grows.

use super::client::{Client, Command};
use super::peer::Peer;
use crate::client::node;

/// A kind of collection: the command that fills it, the words for the element with a number, and the lengths that are measured.
type Shape = (&'static str, fn(usize) -> String, &'static [usize]);

const SHAPES: [Shape; 11] = [
    ("SADD", |n| format!("m{n:07}"), &[1, 10, 100, 1000]),
    ("SADD", |n| format!("m{n:099}"), &[10]),
    ("SADD", |n| format!("{}", 1_000_000 + n), &[1, 10, 1000]),
    ("RPUSH", |n| format!("e{n:07}"), &[1, 5, 100]),
    ("LPUSH", |n| format!("e{n:099}"), &[10, 100]),
    ("ZADD", |n| format!("{n} m{n:07}"), &[1, 10, 100, 1000]),
    ("ZADD", |n| format!("{n}.25 m{n:099}"), &[3, 100]),
    ("HSET", |n| format!("field{n} v{n:07}"), &[1, 10, 1000]),
    ("HSET", |n| format!("field{n} v{n:099}"), &[1, 10, 100]),
    (
        "HSET",
        |n| format!("field{n} v{}", "x".repeat(n * 37 % 400)),
        &[10],
    ),
    (
        "XADD",
        |n| format!("{}-0 field v{n:07}", n + 1),
        &[1, 10, 1000],
    ),
];

fn used_memory(client: &mut Client) -> usize {
    let info = client.line("INFO memory").text();
    let bytes = info
        .lines()
        .find_map(|line| line.strip_prefix("used_memory:"));
    bytes.unwrap().trim().parse().unwrap()
}

/// Returns the commands that create the key with this number.
fn commands((name, element, _): Shape, len: usize, key: usize, has_ttl: bool) -> Vec<Command> {
    let elements: Vec<_> = (0..len).map(element).collect();
    let chunks = elements.chunks(if name == "XADD" { 1 } else { 10 });
    let fills = chunks.map(|chunk| format!("{name} key:{key:06} {}", chunk.join(" ")));
    let expire = has_ttl.then(|| format!("EXPIRE key:{key:06} 10000"));
    fills
        .chain(expire)
        .map(|line| Command::line(&line))
        .collect()
}

/// Returns by how much the memory of a server grows with each key. The first key is not counted, since a server allocates memory
/// for its database and for the statistics of each command.
fn bytes_per_key(client: &mut Client, keys: &[Vec<Command>]) -> usize {
    client.line("FLUSHALL SYNC");
    let mut after_first = None;
    for commands in [keys[0].clone(), keys[1..].concat()] {
        // Short pipelines keep the buffers of the client at their first size.
        for pipeline in commands.chunks(4) {
            assert!(
                !client
                    .pipeline(pipeline)
                    .iter()
                    .any(|reply| reply.is_error())
            );
        }
        after_first.get_or_insert_with(|| used_memory(client));
    }
    (used_memory(client) - after_first.unwrap()) / (keys.len() - 1)
}

#[test]
fn collections_take_no_more_memory_than_in_redis_8() {
    let Some(peer) = Peer::redis8(&["--enable-debug-command", "yes", "--latency-tracking", "no"])
    else {
        return;
    };
    let server = node(&[]);
    let (mut ours, mut real) = (Client::tcp(server.addr()), peer.client());
    // Redis would change the sizes of the client's buffers in the background.
    assert!(!real.line("DEBUG REPLYBUFFER RESIZING 0").is_error());
    assert!(!real.line("DEBUG PAUSE-CRON 1").is_error());
    for shape in SHAPES {
        for (&len, has_ttl) in shape.2.iter().flat_map(|len| [(len, false), (len, true)]) {
            let count = (1000 / len).clamp(2, 100);
            let keys: Vec<_> = (0..count)
                .map(|key| commands(shape, len, key, has_ttl))
                .collect();
            let (ours, real) = (
                bytes_per_key(&mut ours, &keys),
                bytes_per_key(&mut real, &keys),
            );
            let what = format!("{} of {len} like {}, TTL {has_ttl}", shape.0, shape.1(1));
            assert!(ours <= real, "{what}: {ours} bytes, in Redis {real}");
            assert!(ours >= 2 * len, "{what}: only {ours} bytes are counted");
        }
    }
}
