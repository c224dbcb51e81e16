//! Finds eviction policies that the server program of a workload does not have.

use cachebench_model::plan::Experiment;
use std::collections::BTreeSet;
use std::path::Path;

use super::program::Program;
use super::spawned::Spawned;
use cachebench_model::plan::{Directive, Target};
use cachebench_support::child_process::START_LIMIT;

const POLICY: &str = "maxmemory-policy";
/// The policies of every Redis since 4.0, and of Valkey.
const COMMON: [&str; 8] = [
    "noeviction",
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
    "volatile-lru",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
];

pub fn is_common_policy(name: &str) -> bool {
    COMMON.contains(&name)
}

/// One warning for each missing policy. It is no error, because the workload may be simulated, or run on another machine.
pub fn missing_policies(experiment: &Experiment) -> Vec<String> {
    let mut unusual = BTreeSet::new();
    for own in experiment.plans() {
        if let Target::Spawn { program } | Target::SpawnCluster { program, .. } = &own.target {
            let policy = own
                .directive(POLICY)
                .filter(|policy| !is_common_policy(policy));
            unusual.extend(policy.map(|policy| (program, policy)));
        }
    }
    let warnings = unusual.into_iter().filter_map(|(program, policy)| {
        let name = program.display();
        let finding = match has_policy(program, policy) {
            Some(true) => return None,
            Some(false) => format!("`{name}` has no policy `{policy}`, so the run would fail"),
            None => format!("`{policy}` is not a standard policy of Redis and Valkey, so the run fails unless `{name}` has it"),
        };
        Some(format!("{finding}; choose another policy, such as allkeys-lfu, or try --target embedded"))
    });
    warnings.collect()
}

/// Tries the policy, but only on the Redis or Valkey on PATH: checking a stranger's file must not start a program of their choice.
fn has_policy(program: &Path, policy: &str) -> Option<bool> {
    if !matches!(program.to_str(), Some("redis-server" | "valkey-server")) {
        return None;
    }
    let directive = Directive::new(POLICY, policy);
    match Spawned::start(
        &Program::new(program, &Default::default()),
        &[directive],
        START_LIMIT,
    ) {
        Ok(_) => Some(true),
        Err(error) if error.refuses_directive(POLICY) => Some(false),
        Err(_) => None,
    }
}
