//! Chooses the number of threads of the load generator, if the workload does not set it, and whether they share a core with the server.

use std::thread::available_parallelism;

use cachebench_model::plan::{ClusterPipeline, Load, Plan, Target, Threads};

/// Returns the number of threads on which the clients of `plan` run.
#[must_use]
pub fn threads(plan: &Plan) -> u64 {
    let cores = available_parallelism().map_or(1, |cores| cores.get() as u64);
    match plan.threads {
        Threads::Fixed(count) => u64::from(count),
        Threads::Auto => suitable(&plan.target, cores),
    }
}

/// Like [`threads`], once the `masters` are known. A thread needs a client for each, or its clients cannot keep to one master.
pub(super) fn threads_for(plan: &Plan, masters: u64) -> u64 {
    if plan.threads != Threads::Auto {
        return threads(plan);
    }
    let bound = plan
        .loads()
        .filter(|load| load.options.cluster_pipeline == ClusterPipeline::OneMaster);
    let most = bound.map(|load| u64::from(load.clients) / masters.max(1));
    most.fold(threads(plan), u64::min).max(1)
}

/// Whether only one request at a time is under way to a server with a virtual clock. The server and the load generator then never work
/// at once, and waking a second core for each message would take longer than all their work. Phases that replay a trace count only
/// `with_traces`.
pub(super) fn needs_one_core(plan: &Plan, with_traces: bool) -> bool {
    let takes_turns = |load: &Load| {
        (load.clients, load.pipeline) == (1, 1)
            && !load.is_open_loop()
            && (with_traces || load.recorded.is_none())
            && load.fan_out.is_none()
    };
    plan.target.has_virtual_clock()
        && plan.application.is_none()
        && plan.searches().next().is_none()
        && !plan.phases.iter().any(|phase| phase.beside)
        && plan.loads().all(takes_turns)
}

/// Returns the number of threads for a server `target` on a machine with `cores` available cores.
fn suitable(target: &Target, cores: u64) -> u64 {
    let taken = u64::from(target.is_local());
    // With several threads, the order of requests would be random, and a virtual clock would no longer give
    // reproducible results.
    if target.has_virtual_clock() {
        1
    } else {
        cores.saturating_sub(taken).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{Address, ClockKind, Endpoint};

    #[test]
    fn one_core_is_left_for_a_server_on_this_machine() {
        let endpoint = |host: &str| {
            let host = host.to_owned();
            Target::Endpoint(Endpoint::at(Address::Tcp { host, port: 6379 }))
        };
        let embedded = |clock| Target::Embedded { clock };
        for (target, cores, expected) in [
            (embedded(ClockKind::Virtual), 8, 1),
            (embedded(ClockKind::Real), 8, 7),
            (embedded(ClockKind::Real), 1, 1),
            (endpoint("127.0.0.1"), 4, 3),
            (endpoint("cache.example.com"), 4, 4),
        ] {
            assert_eq!(suitable(&target, cores), expected, "{target:?}");
        }
    }
}
