//! Sends the load to a whole cluster if the target is one of its nodes, because one node serves only a part of the keys.

use std::borrow::Cow;

use super::error::RunError;
use super::neutral_prefix::keep_slots;
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Endpoint, Operation, Plan, Target, TraceFormat};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_targets::detect_cluster::{Topology, topology};
use cachebench_targets::{self as targets};
use cachebench_workload::cluster_conflicts;

/// Returns `plan`, with `cluster: true` if its target is a node of a cluster, and with a note if it is a replica.
///
/// # Errors
///
/// When a permission is missing, the server cannot be reached, or the plan cannot run on the cluster.
pub(super) fn resolve<'a>(plan: &'a Plan, interrupt: &StopFlag) -> Result<Cow<'a, Plan>, RunError> {
    let mut plan = with_topology(plan, interrupt)?;
    if plan
        .target
        .endpoint()
        .is_some_and(|endpoint| endpoint.cluster)
    {
        keep_slots(plan.to_mut());
    }
    Ok(plan)
}

fn with_topology<'a>(plan: &'a Plan, interrupt: &StopFlag) -> Result<Cow<'a, Plan>, RunError> {
    let endpoint = match &plan.target {
        Target::Endpoint(endpoint) if !endpoint.cluster => endpoint,
        _ => return Ok(Cow::Borrowed(plan)),
    };
    let servers = endpoint.each_server();
    let ask = |server| topology(server, &plan.timeouts, interrupt);
    let found =
        targets::permit(plan).and_then(|()| servers.iter().map(ask).collect::<Result<Vec<_>, _>>());
    let found = found.map_err(|error| RunError::unless_interrupted(error, interrupt))?;
    // Of several addresses, one that is no single server decides.
    let mut found = servers.iter().zip(found);
    let Some((endpoint, found)) = found.find(|(_, found)| *found != Topology::Single) else {
        return Ok(Cow::Borrowed(plan));
    };
    if let Topology::Replica(master) = found {
        return on_replica(plan, endpoint, &master.to_string()).map(Cow::Owned);
    }
    if servers.len() > 1 && (found == Topology::OnlyMaster || !plan.events.is_empty()) {
        return Err(RunError::NotAllowed(format!(
            "{endpoint} is a node of a cluster, which divides the keys itself; write only its address as the target"
        )));
    }
    let whole = Plan {
        target: Target::Endpoint(Endpoint {
            cluster: true,
            ..endpoint.clone()
        }),
        ..plan.clone()
    };
    let mut traces = plan.loads().filter_map(|load| load.recorded.as_ref());
    let needs_splitting = plan.operations().any(|operation| operation.keys() > 1)
        || traces.any(|trace| trace.format == TraceFormat::Monitor);
    match (found, cluster_conflicts(&whole).first()) {
        (Topology::Cluster, Some(conflict)) => Err(RunError::NotAllowed(format!(
            "{endpoint} is a node of a cluster: {conflict}"
        ))),
        (Topology::Cluster, None) => Ok(Cow::Owned(whole)),
        (Topology::OnlyMaster, None) if needs_splitting || plan.reads_from_replicas() => {
            Ok(Cow::Owned(whole))
        }
        (Topology::OnlyMaster | Topology::Single | Topology::Replica(_), _) => {
            Ok(Cow::Borrowed(plan))
        }
    }
}

/// Returns `plan` for the `replica` of `master`, if it changes nothing there.
fn on_replica(plan: &Plan, replica: &Endpoint, master: &str) -> Result<Plan, RunError> {
    let writes = plan.operations().any(Operation::may_change_data)
        || plan.has_trace()
        || plan.application.is_some();
    if writes || plan.sets_directives() || plan.reads_from_replicas() {
        return Err(RunError::NotAllowed(format!(
            "{replica} is a replica, where a workload can only read: write the address of its master as the target, {master}. \
             With `read_from: replicas` in a phase, its reads then go to the replicas"
        )));
    }
    let mut plan = plan.clone();
    plan.is_on_replica = true;
    Ok(plan)
}

/// Returns an error if a server that did not reveal its cluster has redirected requests of a phase to other nodes.
pub(super) fn check_redirections(plan: &Plan, record: &PhaseRecord) -> Result<(), RunError> {
    match &plan.target {
        Target::Endpoint(endpoint) if !endpoint.cluster && record.errors.contains_key("MOVED") => {
            Err(RunError::Target(format!(
                "{endpoint} is a node of a cluster and serves only a part of the keys, but does not list the other nodes: allow \
                 this user to send CLUSTER SLOTS (ACL SETUSER USER +cluster|slots)"
            )))
        }
        _ => Ok(()),
    }
}
