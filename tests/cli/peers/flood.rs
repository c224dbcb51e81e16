//! Runs the workload lru_flood on the embedded server and on real servers. The share of surviving keys must be similar.

use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use cachebench_model::recording::records::Recording;
use cachebench_stored::read;

use crate::common::{Kind, program_or_skip};

/// Changes of the workload. They limit the comparison to policies whose results differ. Each run on a real server
/// includes four seconds of pauses. If a wall-clock minute ends in this time, allkeys-lfu decrements the counters of
/// older keys; `lfu-decay-time: 0` prevents this. Real servers finish a phase within one tick of their LRU clock, and
/// with this nominal rate the virtual clock of the embedded server advances equally slowly.
const CHANGES: [&str; 4] = [
    "target={embedded: {lfu-decay-time: 0, nominal_rate: 100k/s}}",
    "compare.maxmemory-policy=[allkeys-lru, allkeys-lfu, allkeys-random]",
    "repeat=2",
    "expect=[]",
];

/// Maximum difference in the survival rate of a bucket of 500 keys. Its standard deviation between repetitions on real servers
/// is 0.02, and the averages of two real servers differ by up to 0.14.
const MARGIN: f64 = 0.12;

#[test]
fn a_flood_leaves_the_same_keys_as_on_real_servers() {
    let what = "survival of a flood beside this server";
    let peers = [Kind::Redis, Kind::Valkey].map(|peer| program_or_skip(peer.name(), what));
    let peers: Vec<_> = peers
        .into_iter()
        .flatten()
        .map(|program| Run::of(&spawn(&program)))
        .collect();
    if peers.is_empty() {
        return;
    }
    let ours = Run::of("embedded").recording();
    let peers: Vec<_> = peers.into_iter().map(Run::recording).collect();
    for (at, variant) in ours.variants.iter().enumerate() {
        let theirs: Vec<_> = peers.iter().flat_map(|peer| survival(peer, at)).collect();
        let ours = mean(&survival(&ours, at));
        assert_eq!(ours.len(), 20, "buckets of 500 keys");
        for (bucket, share) in ours.iter().enumerate() {
            let seen = || theirs.iter().map(|repetition| repetition[bucket]);
            let (low, high) = (seen().fold(1.0, f64::min), seen().fold(0.0, f64::max));
            assert!(
                (low - MARGIN..=high + MARGIN).contains(share),
                "{}: bucket {bucket} survives with {share:.2} here, with {low:.2} to {high:.2} there",
                variant.label
            );
        }
    }
}

/// The test of `reports/example` checks those of lru_flood.
#[test]
fn the_lru_workloads_meet_their_expectations() {
    for name in ["lru_exact", "lru_samples"] {
        let recording = Run::start(name, "embedded", &["repeat=1"]).recording();
        assert!(!recording.expectations.is_empty(), "{name}");
        for verdict in recording.expectations {
            assert!(verdict.held, "{name}: {verdict:?}");
        }
    }
}

fn spawn(program: &Path) -> String {
    format!("spawn:{}", program.display())
}

/// A running `cachebench run`, with its output folder.
struct Run {
    child: Child,
    out: tempfile::TempDir,
}

impl Run {
    fn of(target: &str) -> Self {
        Self::start("lru_flood", target, &CHANGES)
    }

    fn start(name: &str, target: &str, changes: &[&str]) -> Self {
        let workload = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
            .join("workloads")
            .join(name);
        let out = tempfile::tempdir().expect("a temporary folder");
        let mut command = crate::common::verbose_cachebench();
        command
            .arg("run")
            .arg(workload.with_extension("yaml"))
            .arg("--out")
            .arg(out.path());
        command.args(["--quiet", "--target", target]);
        changes
            .iter()
            .for_each(|change| _ = command.args(["--set", change]));
        let child = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn()
            .expect("it runs");
        Self { child, out }
    }

    fn recording(mut self) -> Recording {
        let status = self.child.wait().expect("it ends");
        assert!(status.success(), "{status}");
        read::read(self.out.path()).unwrap_or_else(|error| panic!("{error}"))
    }
}

/// Returns the survival rates of keys by insertion order: for each repetition, one rate per bucket of 500 keys.
fn survival(recording: &Recording, variant: usize) -> Vec<Vec<f64>> {
    let repetitions = recording.variants[variant].repetitions.iter();
    let probed = repetitions.map(|repetition| repetition.survival.as_ref().expect("it was probed"));
    let share = |bucket: &cachebench_model::recording::records::Bucket| {
        bucket.present as f64 / bucket.written as f64
    };
    probed
        .map(|survival| survival.by_insertion.iter().map(share).collect())
        .collect()
}

fn mean(repetitions: &[Vec<f64>]) -> Vec<f64> {
    let buckets = 0..repetitions[0].len();
    let of = |bucket| {
        repetitions
            .iter()
            .map(|r: &Vec<f64>| r[bucket])
            .sum::<f64>()
            / repetitions.len() as f64
    };
    buckets.map(of).collect()
}
