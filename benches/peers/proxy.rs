//! Measures the CPU time per request of `cachebench record` and of HAProxy in TCP mode, in front of the same server.

use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::common::{Kind, Server, cpu_of, free_port, program_or_skip, wait_while_running};
use crate::cpu::{CONNECTIONS, VALUE, fill};
use crate::ratio::Spread;
use crate::{command, on_core};

const KEYS: u64 = 100_000;
/// The pipeline depths, each with the number of requests in one measurement.
const SLICES: [(u32, u64); 2] = [(1, 40_000), (16, 400_000)];

/// A proxy that is stopped when this value is dropped.
struct Proxy {
    child: Child,
    port: u16,
}

impl Proxy {
    fn start(command: &mut Command, port: u16) -> Self {
        let mut child = command
            .stderr(Stdio::null())
            .spawn()
            .expect("the proxy runs");
        let accepts = || TcpStream::connect(("127.0.0.1", port)).is_ok();
        wait_while_running(&mut child, "the proxy listens", accepts);
        Self { child, port }
    }

    /// Returns the CPU microseconds of all threads per request.
    fn measure(&self, generator: &Path, words: &[&str], (pipeline, requests): (u32, u64)) -> f64 {
        let options = format!(
            "-p {} -c {CONNECTIONS} -q -n {requests} -r {KEYS} -P {pipeline}",
            self.port
        );
        let mut load = command(&on_core("1"), generator);
        load.args(options.split(' '))
            .args(words)
            .stdout(Stdio::null());
        let before = cpu_of(self.child.id());
        assert!(load.status().expect("redis-benchmark runs").success());
        (cpu_of(self.child.id()) - before).as_secs_f64() * 1e6 / requests as f64
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn start_proxies(haproxy: &Path, server: &Server, folder: &Path) -> [Proxy; 2] {
    let (ours, theirs) = (free_port(), free_port());
    let mut record = command(&on_core("0"), Path::new(env!("CARGO_BIN_EXE_cachebench")));
    record.args([
        "record",
        "--keep-names",
        "--listen",
        &ours.to_string(),
        "--to",
        &server.url(),
        "--out",
    ]);
    let configuration = format!(
        "global\n nbthread 1\n maxconn 400\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n\
         listen cache\n bind 127.0.0.1:{theirs}\n server cache 127.0.0.1:{}\n",
        server.port
    );
    let file = folder.join("haproxy.cfg");
    fs::write(&file, configuration).expect("room for a file");
    [
        Proxy::start(record.arg(folder.join("bench.trace")), ours),
        Proxy::start(
            command(&on_core("0"), haproxy)
                .args(["-db", "-f"])
                .arg(file),
            theirs,
        ),
    ]
}

pub(crate) fn measure(rounds: usize) {
    const WHAT: &str = "CPU time of the proxy";
    let of_system = Some(PathBuf::from("/usr/sbin/haproxy")).filter(|path| path.is_file());
    let (Some(haproxy), Some(generator), Some(server)) = (
        of_system.or_else(|| program_or_skip("haproxy", WHAT)),
        program_or_skip("redis-benchmark", WHAT),
        Server::start_behind(&on_core("1"), Kind::Redis, &[]),
    ) else {
        return;
    };
    fill(&server, KEYS);
    let folder = tempfile::tempdir().expect("a temporary folder");
    let proxies = start_proxies(&haproxy, &server, folder.path());
    println!(
        "\nProxy CPU, microseconds per request with all threads: {CONNECTIONS} connections, 16-byte keys, 64-byte values,\n\
         medians of {rounds} rounds; ratio = cachebench record / HAProxy within a round: min median max"
    );
    for words in [
        &["GET", "key:__rand_int__"][..],
        &["SET", "key:__rand_int__", VALUE],
    ] {
        for slice in SLICES {
            let mut times = [Vec::new(), Vec::new()];
            for at in (0..rounds).flat_map(|round| [round % 2, 1 - round % 2]) {
                times[at].push(proxies[at].measure(&generator, words, slice));
            }
            let [ours, theirs] = times
                .each_ref()
                .map(|times| Spread::of(times.iter().copied()).median());
            let ratios = Spread::of_ratios(&times[0], &times[1]);
            println!(
                "{} pipeline {:>2}   cachebench record {ours:6.3}   haproxy {theirs:6.3}   ratio {ratios}",
                words[0], slice.0
            );
        }
    }
}
