//! Compares paced load generators: CPU time per request, and how late they send. The server of `paced.c` takes the times from the
//! kernel, so no client reports on itself.

use std::fs;
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::client::{cpu_of_children, succeed};
use crate::common::wait::wait_until;
use crate::common::{Kind, Server, free_port};
use crate::ratio::Spread;
use crate::release::{RELEASE, program};
use crate::{command, compile, on_core, peer};

const RATES: [usize; 3] = [1000, 10_000, 50_000];
const SECONDS: usize = 5;
/// Requests are compared with the earliest one of their window, because valkey-benchmark moves its schedule after a delay.
const WINDOWS_PER_SECOND: usize = 10;

enum Client {
    /// `paced.c`, which polls for this many microseconds before each request.
    Minimal(u32),
    Valkey(PathBuf),
    /// Without a spare core, it is pinned like the others.
    Cachebench {
        is_ours: bool,
        has_spare_core: bool,
    },
}

impl Client {
    fn name(&self) -> String {
        match self {
            Self::Minimal(lead_us) => format!("minimal, polls {lead_us} us"),
            Self::Valkey(_) => "valkey-benchmark".to_owned(),
            Self::Cachebench {
                is_ours,
                has_spare_core,
            } => format!(
                "{}, {}",
                if *is_ours { "cachebench" } else { RELEASE },
                if *has_spare_core {
                    "all cores"
                } else {
                    "one core"
                }
            ),
        }
    }

    fn command(&self, paced: &Path, port: u16, rate: usize) -> Command {
        let (program, words) = match self {
            Self::Minimal(lead_us) => (
                paced.to_owned(),
                format!("client {port} {rate} {SECONDS} {lead_us}"),
            ),
            Self::Valkey(program) => (
                program.clone(),
                format!(
                    "-p {port} -t get -q -r 10000 --rps {rate} -n {}",
                    rate * SECONDS
                ),
            ),
            Self::Cachebench { is_ours, .. } => (
                program(*is_ours),
                format!("run paced.yaml --quiet --out out --target redis://127.0.0.1:{port}"),
            ),
        };
        let launcher = match self {
            Self::Cachebench {
                has_spare_core: true,
                ..
            } => Vec::new(),
            _ => on_core("1"),
        };
        let mut run = command(&launcher, &program);
        run.args(words.split(' '))
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        run
    }

    /// Returns the CPU time per request, and the median and 99th percentile of the lateness, all in microseconds.
    fn measure(&self, paced: &Path, upstream: &Server, rate: usize) -> [f64; 3] {
        let (folder, port) = (
            tempfile::tempdir().expect("a temporary folder"),
            free_port(),
        );
        let workload = format!(
            "keys: {{ name: 'key:{{i}}', count: 10k }}\n\
             phases: [ mix: {{ operations: get, keys: uniform, rate: {rate}/s, for: {SECONDS}s, clients: 50 }} ]"
        );
        fs::write(folder.path().join("paced.yaml"), workload).expect("room for the workload");
        let mut client = self.command(paced, port, rate);
        let server = command(&on_core("0"), paced)
            .args(["server", &port.to_string(), &upstream.port.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the server runs");
        wait_until("the server listens", || {
            TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok()
        });
        let before = cpu_of_children();
        succeed(client.current_dir(folder.path()));
        let cpu_s = cpu_of_children() - before;
        let times = server.wait_with_output().expect("its times").stdout;
        let mut sent_ns: Vec<i64> = String::from_utf8_lossy(&times)
            .lines()
            .map(|line| line.parse().expect("a time"))
            .collect();
        sent_ns.sort_unstable();
        let late_ns = lateness_ns(&sent_ns, rate);
        let at = |percentile: usize| late_ns[late_ns.len() * percentile / 100] as f64 / 1e3;
        [cpu_s * 1e6 / sent_ns.len() as f64, at(50), at(99)]
    }
}

/// Returns how far each request was behind an even schedule, in ascending order. The first window, in which valkey-benchmark sends on
/// all connections at once, is left out.
fn lateness_ns(sent_ns: &[i64], rate: usize) -> Vec<i64> {
    let behind = Vec::from_iter(
        (0..)
            .zip(sent_ns)
            .map(|(number, ns)| ns - number * 1_000_000_000 / rate as i64),
    );
    let windows = behind.chunks_exact(rate / WINDOWS_PER_SECOND).skip(1);
    let mut all = Vec::from_iter(windows.flat_map(|window| {
        let earliest = *window.iter().min().expect("a request");
        window.iter().map(move |ns| ns - earliest)
    }));
    all.sort_unstable();
    all
}

pub(crate) fn measure(rounds: usize) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (Some(paced), Some(upstream)) = (
        compile("paced", folder.path()),
        Server::start_behind(&on_core("0"), Kind::Redis, &[]),
    ) else {
        return;
    };
    let mut clients = vec![Client::Minimal(0), Client::Minimal(40)];
    clients.extend(
        peer(
            "valkey-benchmark",
            "CACHEBENCH_VALKEY_BENCHMARK",
            "paced load of a peer",
        )
        .map(Client::Valkey),
    );
    for has_spare_core in [false, true] {
        clients.extend([true, false].map(|is_ours| Client::Cachebench {
            is_ours,
            has_spare_core,
        }));
    }
    for rate in RATES {
        println!(
            "\n{rate} GET/s on 50 connections, in microseconds: CPU time per request, lateness p50 and p99"
        );
        let round = |_| {
            Vec::from_iter(
                clients
                    .iter()
                    .map(|client| client.measure(&paced, &upstream, rate)),
            )
        };
        let all = Vec::from_iter((0..rounds).map(round));
        for (place, client) in clients.iter().enumerate() {
            let [cpu, p50, p99] = [0, 1, 2]
                .map(|figure| Spread::of(all.iter().map(|round| round[place][figure])).median());
            println!("{:<24} {cpu:8.1} {p50:8.1} {p99:8.1}", client.name());
        }
    }
}
