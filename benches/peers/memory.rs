//! Compares the memory per key, as `used_memory` and as resident memory, of servers with the same keys.

use crate::common::{Kind, Server};

/// The keys and values that all servers store while their memory is measured.
struct Load {
    what: &'static str,
    /// The number of elements of each value, or 1 for strings. Fewer keys are stored the more elements they have.
    elements: u64,
    /// Returns the command that adds an element, from the number of the key and that of the element.
    command: fn(u64, u64) -> String,
}

const STRINGS: [Load; 3] = [
    Load {
        what: "`key-%d` with `value-%d`",
        elements: 1,
        command: |key, _| format!("SET key-{key} value-{key}"),
    },
    Load {
        what: "`key-%d` with `value-%d` and a time to live",
        elements: 1,
        command: |key, _| format!("SET key-{key} value-{key} EX 100000"),
    },
    Load {
        what: "keys of 16 bytes with values of 100",
        elements: 1,
        command: |key, _| format!("SET key:{key:012} {key:0100}"),
    },
];

/// Each kind of collection is measured with these numbers of elements.
const LENGTHS: [u64; 4] = [1, 10, 100, 1000];

/// Returns the kinds of collections, each with this number of elements.
fn collections(elements: u64) -> [Load; 8] {
    let load = |what, command| Load {
        what,
        elements,
        command,
    };
    [
        load("set of 8-byte strings", |key, n| {
            format!("SADD key:{key:06} m{n:07}")
        }),
        load("set of integers", |key, n| {
            format!("SADD key:{key:06} {}", 1_000_000 + n)
        }),
        load("list of 8-byte strings", |key, n| {
            format!("RPUSH key:{key:06} e{n:07}")
        }),
        load("list of integers", |key, n| {
            format!("RPUSH key:{key:06} {}", 1_000_000 + n)
        }),
        load("sorted set of 8-byte strings", |key, n| {
            format!("ZADD key:{key:06} {n} m{n:07}")
        }),
        load("hash of 8-byte values", |key, n| {
            format!("HSET key:{key:06} field{n} v{n:07}")
        }),
        load("hash of 100-byte values", |key, n| {
            format!("HSET key:{key:06} field{n} v{n:099}")
        }),
        load("stream of 8-byte values", |key, n| {
            format!("XADD key:{key:06} {}-0 field v{n:07}", n + 1)
        }),
    ]
}

/// A server program that is installed.
struct Program {
    name: &'static str,
    start: Box<dyn Fn() -> Option<Server>>,
}

/// Measures the memory per key of all installed servers with values of all types, and prints the results.
pub(crate) fn measure(keys: u64) {
    let of_kind = |kind: Kind| Program {
        name: kind.name(),
        start: Box::new(move || Server::start(kind, &["--maxmemory", "0"])),
    };
    let mut programs = Vec::from(Kind::ALL.map(of_kind));
    programs.push(Program {
        name: "redis8-server",
        start: Box::new(Server::start_redis8),
    });
    programs.retain(|program| (program.start)().is_some());
    println!("\nBytes per key, as used_memory and (RSS), without what the empty server had");
    let names = programs
        .iter()
        .map(|program| format!("{:>22}", program.name));
    println!("{:<46}{:>9}{}", "value", "keys", names.collect::<String>());
    for load in &STRINGS {
        print_row(load.what, load, keys, &programs);
    }
    let mut loads: Vec<_> = LENGTHS.into_iter().flat_map(collections).collect();
    loads.sort_by_key(|load| load.what);
    for load in &loads {
        let what = format!("{}, length {}", load.what, load.elements);
        print_row(&what, load, keys.div_ceil(load.elements.max(10)), &programs);
    }
}

fn print_row(what: &str, load: &Load, keys: u64, programs: &[Program]) {
    let cells = programs.iter().filter_map(|program| {
        let server = (program.start)()?;
        // Redis allocates a latency histogram when a command first runs, which must not count as memory of the keys.
        fill(&server, load, 1);
        server.ask::<()>("FLUSHALL");
        server.ask::<()>("INFO");
        let empty = Memory::of(&server);
        fill(&server, load, keys);
        let full = Memory::of(&server);
        let each = |full: u64, empty: u64| (full as f64 - empty as f64) / keys as f64;
        let (used, rss) = (each(full.used, empty.used), each(full.rss, empty.rss));
        Some(format!("{:>22}", format!("{used:.1} ({rss:.1})")))
    });
    println!("{what:<46}{keys:>9}{}", cells.collect::<String>());
}

struct Memory {
    used: u64,
    rss: u64,
}

impl Memory {
    fn of(server: &Server) -> Self {
        Self {
            used: server.info("used_memory"),
            rss: server.rss_bytes(),
        }
    }
}

fn fill(server: &Server, load: &Load, keys: u64) {
    let mut connection = server.connect();
    let commands = keys * load.elements;
    for from in (0..commands).step_by(1_000) {
        let mut pipe = redis::pipe();
        for number in from..commands.min(from + 1_000) {
            let line = (load.command)(number / load.elements, number % load.elements);
            let mut command = redis::Cmd::new();
            command.arg(line.split(' ').collect::<Vec<_>>());
            pipe.add_command(command).ignore();
        }
        pipe.query::<()>(&mut connection)
            .expect("the server takes the keys");
    }
}
