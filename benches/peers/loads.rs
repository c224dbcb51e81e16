//! Compares the load generator with valkey-benchmark on loads beyond GET and SET on one server, and its figures on a cluster with those of
//! the tools that it replaces. Both programs get the same options, and the whole process counts.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::client::{cpu_of_children, succeed};
use crate::common::wait::wait_until;
use crate::common::{Kind, Server, free_port, program_or_skip};
use crate::ratio::{Spread, alternate};
use crate::{command, on_core, peer};

#[derive(Clone, Copy)]
enum Target {
    Plain,
    Tls,
    Cluster,
}

#[rustfmt::skip]
const LOADS: [(&str, Target, &str); 11] = [
    ("strings", Target::Plain, "-r 100000 -n 1000000 -P 16 -t set,get"),
    ("cluster, pipeline 1", Target::Cluster, "-r 100000 -n 80000 -t set,get"),
    ("cluster, pipeline 16", Target::Cluster, "-r 100000 -n 1000000 -P 16 -t set,get"),
    ("cluster, pipeline 64", Target::Cluster, "-r 100000 -n 1500000 -P 64 -t set,get"),
    ("TLS, pipeline 1", Target::Tls, "-r 100000 -n 60000 -t set,get"),
    ("TLS, pipeline 16", Target::Tls, "-r 100000 -n 800000 -P 16 -d 512 -t set,get"),
    ("hashes", Target::Plain, "-r 100000 -n 1500000 -P 16 -t hset"),
    ("MSET", Target::Plain, "-r 100000 -n 300000 -P 16 -t mset"),
    ("ranges", Target::Plain, "-r 100000 -n 200000 -P 16 -t lrange_100"),
    ("own command", Target::Plain, "-r 100000 -n 1500000 -P 16 SET user:__rand_int__ __rand_int__ EX 600"),
    ("50 million possible keys", Target::Plain, "-r 50000000 -n 1000000 -P 16 -t set,get"),
];

struct Servers {
    single: Server,
    tls_port: u16,
    masters: Vec<Server>,
    folder: tempfile::TempDir,
}

pub(crate) fn measure(rounds: usize) {
    let Some(benchmark) = peer(
        "valkey-benchmark",
        "CACHEBENCH_VALKEY_BENCHMARK",
        "further loads",
    ) else {
        return;
    };
    let Some(servers) = Servers::start() else {
        return;
    };
    println!(
        "\nCPU seconds of cachebench and of valkey-benchmark; their ratio within a round: min median max"
    );
    for (name, target, options) in LOADS {
        let line = format!("{} -q {options}", servers.options(target));
        alternate(name, rounds, |is_ours| {
            let mut client = servers.client(
                if is_ours { None } else { Some(&benchmark) },
                "bench",
                &line,
            );
            let before = cpu_of_children();
            succeed(&mut client);
            cpu_of_children() - before
        });
    }
    println!("\nOn a cluster, cachebench relative to the tool that it replaces: min median max");
    let port = servers.masters[0].port;
    let memtier = peer(
        "memtier_benchmark",
        "CACHEBENCH_MEMTIER",
        "the figures on a cluster",
    );
    for pipeline in [1, 16, 64] {
        let line = format!("-p {port} --cluster -r 100000 -P {pipeline} -t set --duration 5 -q");
        servers.compare_figures(&benchmark, "bench", &line, rounds);
        if let Some(memtier) = &memtier {
            let line = format!(
                "-s 127.0.0.1 -p {port} --cluster-mode -t 1 -c 16 --pipeline {pipeline} --ratio 1:0 --key-maximum 100000 --test-time 5"
            );
            servers.compare_figures(memtier, "memtier", &line, rounds);
        }
    }
}

impl Servers {
    fn start() -> Option<Self> {
        let openssl = program_or_skip("openssl", "further loads")?;
        let redis_cli = program_or_skip("redis-cli", "further loads")?;
        let folder = tempfile::tempdir().expect("a temporary folder");
        let quietly = |program: &Path, line: &str| {
            let mut command = Command::new(program);
            succeed(
                command
                    .args(line.split(' '))
                    .current_dir(&folder)
                    .stdout(Stdio::null())
                    .stderr(Stdio::null()),
            );
        };
        let start = |line: String| {
            Server::start_behind(
                &on_core("0"),
                Kind::Valkey,
                &line.split(' ').collect::<Vec<_>>(),
            )
        };
        quietly(
            &openssl,
            "req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout key.pem -out cert.pem",
        );
        let tls_port = free_port();
        let files = folder.path().display();
        let single = start(format!(
            "--tls-port {tls_port} --tls-cert-file {files}/cert.pem --tls-key-file {files}/key.pem --tls-auth-clients no"
        ))?;
        let masters = (0..3).map(|_| {
            start(format!(
                "--cluster-enabled yes --cluster-port {}",
                free_port()
            ))
        });
        let masters: Vec<Server> = masters.collect::<Option<_>>()?;
        let addresses: Vec<String> = masters
            .iter()
            .map(|master| format!("127.0.0.1:{}", master.port))
            .collect();
        quietly(
            &redis_cli,
            &format!("--cluster create {} --cluster-yes", addresses.join(" ")),
        );
        for master in &masters {
            wait_until("the cluster is ready", || {
                master
                    .ask::<String>("CLUSTER INFO")
                    .contains("cluster_state:ok")
            });
        }
        Some(Self {
            single,
            tls_port,
            masters,
            folder,
        })
    }

    fn options(&self, target: Target) -> String {
        match target {
            Target::Plain => format!("-p {}", self.single.port),
            Target::Tls => format!("-p {} --tls --insecure", self.tls_port),
            Target::Cluster => format!("-p {} --cluster", self.masters[0].port),
        }
    }

    /// Empties the servers, and returns the command of the `peer`, or else that of cachebench with its `subcommand`.
    fn client(&self, peer: Option<&Path>, subcommand: &str, line: &str) -> Command {
        for server in self.masters.iter().chain([&self.single]) {
            server.ask::<()>("FLUSHALL SYNC");
        }
        let mut client = command(
            &on_core("1"),
            peer.unwrap_or(Path::new(env!("CARGO_BIN_EXE_cachebench"))),
        );
        if peer.is_none() {
            client.arg(subcommand);
        }
        client
            .args(line.split(' '))
            .current_dir(&self.folder)
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        client
    }

    /// The masters' own counters tell how many SETs they get in a fixed time, and how many with each read.
    fn compare_figures(&self, peer: &Path, subcommand: &str, line: &str, rounds: usize) {
        let figures = |peer: Option<&Path>| {
            let keeps = if peer.is_none() { " --keep-keys" } else { "" };
            let mut client = self.client(peer, subcommand, &format!("{line}{keeps}"));
            self.masters
                .iter()
                .for_each(|master| master.ask::<()>("CONFIG RESETSTAT"));
            succeed(&mut client);
            let sets: u64 = self.masters.iter().map(|master| master.calls("set")).sum();
            let reads: u64 = self
                .masters
                .iter()
                .map(|master| master.info("total_reads_processed"))
                .sum();
            (sets as f64, sets as f64 / reads as f64)
        };
        let pairs: Vec<_> = (0..rounds)
            .map(|_| (figures(None), figures(Some(peer))))
            .collect();
        let throughput = Spread::of(pairs.iter().map(|(ours, theirs)| ours.0 / theirs.0));
        let per_read = Spread::of(pairs.iter().map(|(ours, theirs)| ours.1 / theirs.1));
        println!("{subcommand} {line}\n    throughput {throughput}   commands per read {per_read}");
    }
}
