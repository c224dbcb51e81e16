//! Measures paced load where cachebench has no core to spare: under a CPU quota, and with more threads than cores.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::client::{cpu_of_children, succeed};
use crate::common::{Kind, Server};
use crate::ratio::alternate;
use crate::release::program;
use crate::{command, peer};

const SECONDS: u32 = 10;

/// A control group with a quota of a quarter of a core. Only root can create one.
struct Group(PathBuf);

impl Group {
    fn create() -> Option<Self> {
        let hierarchies = [
            ("/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "25000"),
            ("/sys/fs/cgroup", "cpu.max", "25000 100000"),
        ];
        let (root, file, quota) = hierarchies
            .into_iter()
            .find(|(root, ..)| PathBuf::from(root).join("cgroup.procs").exists())?;
        let folder = PathBuf::from(root).join(format!("cachebench-{}", std::process::id()));
        fs::create_dir(&folder).ok()?;
        let group = Self(folder);
        fs::write(group.0.join(file), quota).ok()?;
        Some(group)
    }

    fn launcher(&self) -> Vec<String> {
        let script = format!("echo $$ > {}/cgroup.procs && exec \"$@\"", self.0.display());
        ["sh", "-c", &script, "sh"].map(str::to_owned).into()
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let _ = fs::remove_dir(&self.0);
    }
}

/// Runs GETs at `rate`, and returns the record of that phase.
fn run(mut cachebench: Command, server: &Server, rate: u32, threads: u32) -> serde_json::Value {
    let folder = tempfile::tempdir().expect("a temporary folder");
    // The pause keeps the start of the program out of the quota's period.
    let workload = format!(
        "keys: 10k\nthreads: {threads}\nkey_statistics: false\n\
         phases: [ pause: 300ms, mix: {{ operations: get, rate: {rate}/s, for: {SECONDS}s, clients: 48 }} ]"
    );
    fs::write(folder.path().join("paced.yaml"), workload).expect("room for the workload");
    cachebench.args([
        "run",
        "paced.yaml",
        "--quiet",
        "--out",
        "out",
        "--target",
        &server.url(),
    ]);
    succeed(
        cachebench
            .current_dir(&folder)
            .stdout(Stdio::null())
            .stderr(Stdio::null()),
    );
    let text = fs::read(folder.path().join("out/recording.json")).expect("a recording");
    let mut recording: serde_json::Value = serde_json::from_slice(&text).expect("JSON");
    recording["cells"][0]["repetitions"][0]["phases"][1].take()
}

pub(crate) fn measure(rounds: usize) {
    let Some(server) = Server::start(Kind::Redis, &[]) else {
        return;
    };
    println!("\n5,000 GET/s: p50 in microseconds with four threads and with one, and their ratios");
    alternate("four threads", rounds, |has_four| {
        let phase = run(
            Command::new(program(true)),
            &server,
            5000,
            if has_four { 4 } else { 1 },
        );
        phase["latency"]["percentiles_s"]["50"]
            .as_f64()
            .expect("a median")
            * 1e6
    });
    let Some(benchmark) = peer(
        "valkey-benchmark",
        "CACHEBENCH_VALKEY_BENCHMARK",
        "paced load under a quota",
    ) else {
        return;
    };
    let Some(group) = Group::create() else {
        return println!(
            "SKIPPED: paced load under a quota: only root on Linux can create a control group"
        );
    };
    let launcher = group.launcher();
    let launcher: Vec<&str> = launcher.iter().map(String::as_str).collect();
    let mut throttled_s = 0.0;
    println!(
        "\n3,000 GET/s under a quota of 0.25 cores: CPU seconds of cachebench and valkey-benchmark, and their ratios"
    );
    alternate("quota", rounds, |is_ours| {
        let before = cpu_of_children();
        if is_ours {
            let phase = run(command(&launcher, &program(true)), &server, 3000, 1);
            throttled_s += phase["cpu_quota"]["throttled_s"].as_f64().expect("a quota");
        } else {
            let line = format!(
                "-p {} -t get -q -c 48 --rps 3000 -n {}",
                server.port,
                3000 * SECONDS
            );
            succeed(
                command(&launcher, &benchmark)
                    .args(line.split(' '))
                    .stdout(Stdio::null()),
            );
        }
        cpu_of_children() - before
    });
    println!("The load of cachebench was throttled for {throttled_s:.3} s.");
}
