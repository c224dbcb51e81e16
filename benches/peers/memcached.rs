//! Compares the CPU time per request of cachebench and memtier_benchmark on memcached, in each protocol. Both send half reads and half
//! writes of 32 bytes to the same server, in alternation, and the whole processes count.

use std::path::Path;
use std::process::Stdio;

use crate::client::{cpu_of_children, succeed};
use crate::common::memcached::Memcached;
use crate::ratio::alternate;
use crate::{command, on_core, peer};

const CONNECTIONS: u64 = 50;
/// The measured pipeline depths, each with the number of requests in one measurement.
const SLICES: [(u32, u64); 3] = [(1, 100_000), (16, 1_000_000), (64, 1_000_000)];

pub(crate) fn measure(rounds: usize) {
    let Some(memtier) = peer(
        "memtier_benchmark",
        "CACHEBENCH_MEMTIER",
        "client CPU on memcached",
    ) else {
        return;
    };
    println!(
        "\nClient CPU on memcached, microseconds per request of cachebench and memtier_benchmark; their ratio within a round: min median max"
    );
    for protocol in ["text", "binary"] {
        for (pipeline, requests) in SLICES {
            let options = format!(
                "-s 127.0.0.1 -P memcache_{protocol} -t 1 -c {CONNECTIONS} --ratio 1:1 -d 32 --key-maximum 100000 \
                 --pipeline {pipeline} -n {} --hide-histogram",
                requests / CONNECTIONS
            );
            alternate(
                &format!("{protocol}, pipeline {pipeline}"),
                rounds,
                |is_ours| {
                    // cachebench would protect the keys that memtier_benchmark has left.
                    let server = Memcached::start_behind(&on_core("0"), "-m 256")
                        .expect("memcached of scripts/peers.sh");
                    let folder = tempfile::tempdir().expect("a temporary folder");
                    let program = if is_ours {
                        Path::new(env!("CARGO_BIN_EXE_cachebench"))
                    } else {
                        &memtier
                    };
                    let mut run = command(&on_core("1"), program);
                    run.args(is_ours.then_some("memtier"))
                        .args(["-p", &server.port.to_string()])
                        .args(options.split(' '));
                    let before = cpu_of_children();
                    succeed(
                        run.current_dir(folder.path())
                            .stdout(Stdio::null())
                            .stderr(Stdio::null()),
                    );
                    (cpu_of_children() - before) * 1e6 / requests as f64
                },
            );
        }
    }
}
