//! Decides how many repetitions run at the same time.

use cachebench_model::plan::Experiment;
use std::thread::available_parallelism;

use super::needs::Needs;
use super::threads::needs_one_core;
use cachebench_model::plan::Dimension;
use cachebench_model::plan::{Directive, Plan};
use cachebench_support::system;

/// Repetitions that overlap may use the machine's memory divided by this number, which leaves room for errors of the estimate.
pub(super) const MEMORY_PARTS: u64 = 4;

/// How many repetitions run at the same time on this machine.
pub fn concurrency(experiment: &Experiment) -> usize {
    let cores = available_parallelism().map_or(1, usize::from);
    concurrency_on(experiment, cores, system::memory_limit().unwrap_or(0))
}

fn concurrency_on(experiment: &Experiment, cores: usize, memory_bytes: u64) -> usize {
    let uses_files = |directive: &Directive| {
        matches!(
            &*directive.name,
            "dir" | "dbfilename" | "save" | "appendonly"
        )
    };
    let is_independent = |own: &Plan| {
        // A trace needs a second core for reading.
        needs_one_core(own, false) && !own.directives.iter().any(uses_files)
    };
    if experiment.judges_speed()
        || experiment.varies(Dimension::TARGET)
        || !experiment.plans().all(is_independent)
    {
        return 1;
    }
    let needs = Needs::of(experiment);
    let fitting = needs.server_bytes.map_or(1, |_| {
        memory_bytes / MEMORY_PARTS / needs.memory_bytes.max(1)
    });
    let repetitions = experiment.runs();
    cores.min(repetitions).min(fitting as usize).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload::parse;

    const WORKLOAD: &str = "keys: 600\nvalues: 500b\ncapacity: 100kb\nrepeat: 2\nsurvival: { groups: { all: 0..600 } }\nphases: [ save, read ]\n";
    const POLICIES: &str = "compare: { policy: [allkeys-lru, allkeys-random, allkeys-lfu] }\n";

    #[test]
    fn cores_repetitions_and_memory_limit_the_concurrency() {
        let plan = parse(&format!("{WORKLOAD}{POLICIES}")).unwrap();
        let each = Needs::of(&plan).memory_bytes * MEMORY_PARTS;
        let machines = [(2, 99 * each), (64, 99 * each), (64, 3 * each), (64, 0)];
        assert_eq!(
            machines.map(|(cores, bytes)| concurrency_on(&plan, cores, bytes)),
            [2, 6, 3, 1]
        );
    }

    #[test]
    fn repetitions_run_alone_if_their_speed_matters_or_they_share_files() {
        for rest in [
            format!("{POLICIES}answer: read.throughput"),
            format!("{POLICIES}expect: [ read.latency.p99 < 1ms ]"),
            format!("{POLICIES}target: {{ embedded: {{ clock: real }} }}"),
            format!("{POLICIES}target: {{ embedded: {{ appendonly: yes, dir: data }} }}"),
            "compare: { values: [10b, 1kb] }".to_owned(),
            String::new(),
        ] {
            let plan = parse(&format!("{WORKLOAD}{rest}")).unwrap();
            assert_eq!(concurrency_on(&plan, 8, u64::MAX), 1, "{rest}");
        }
    }
}
