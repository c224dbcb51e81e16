//! Sends the load to a whole cluster if the target is one of its nodes, because one node serves only a part of the keys.

use std::borrow::Cow;

use super::RunError;
use crate::loadgen::StopFlag;
use crate::recording::model::PhaseRecord;
use crate::targets::detect_cluster::{Topology, topology};
use crate::targets::{self, TargetError};
use crate::workload::cluster_conflicts;
use crate::workload::plan::{Endpoint, Plan, Target};

/// Returns `plan`, with `cluster: true` if its target is a node of a cluster.
///
/// # Errors
///
/// When a permission is missing, the server cannot be reached, or the plan cannot run on the cluster.
pub(super) fn resolve<'a>(plan: &'a Plan, interrupt: &StopFlag) -> Result<Cow<'a, Plan>, RunError> {
    let endpoint = match &plan.target {
        Target::Endpoint(endpoint) if !endpoint.cluster => endpoint,
        _ => return Ok(Cow::Borrowed(plan)),
    };
    let found = targets::permit(plan).and_then(|()| topology(endpoint, &plan.timeouts, interrupt));
    let found = found.map_err(|error| match error {
        _ if interrupt.is_stopped() => RunError::Interrupted,
        TargetError::NotAllowed(why) => RunError::NotAllowed(why),
        other => RunError::Target(other.to_string()),
    })?;
    let whole = Plan {
        target: Target::Endpoint(Endpoint {
            cluster: true,
            ..endpoint.clone()
        }),
        ..plan.clone()
    };
    let needs_splitting = plan.operations().any(|operation| operation.keys() > 1);
    match (found, cluster_conflicts(&whole).first()) {
        (Topology::Cluster, Some(conflict)) => Err(RunError::NotAllowed(format!(
            "{endpoint} is a node of a cluster: {conflict}"
        ))),
        (Topology::Cluster, None) => Ok(Cow::Owned(whole)),
        (Topology::OnlyMaster, None) if needs_splitting => Ok(Cow::Owned(whole)),
        (Topology::OnlyMaster | Topology::Single, _) => Ok(Cow::Borrowed(plan)),
    }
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
