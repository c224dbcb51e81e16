//! Connects to an external server on which another process runs the same workload.

use super::delete_keys::Clearing;
use super::external::ExternalServer;
use super::{Kind, RunningTarget, TargetError};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Plan, Target};

impl RunningTarget {
    /// Connects to the plan's server without changing anything on it. The other process deletes the keys of the run and
    /// restores the directives.
    ///
    /// # Errors
    ///
    /// When the server cannot be reached, or is not an external one.
    pub fn attach_to(plan: &Plan, interrupt: &StopFlag) -> Result<RunningTarget, TargetError> {
        let Target::Endpoint(endpoint) = &plan.target else {
            return Err(TargetError::NotAllowed(
                "several parts can only measure a server that all of them reach: add --target redis://HOST:PORT".to_owned(),
            ));
        };
        if plan
            .events
            .iter()
            .any(|event| event.deed.resize().is_some())
        {
            return Err(TargetError::NotAllowed(
                "`add` and `remove` change the clients of only one process: run the workload without --part".to_owned(),
            ));
        }
        let (server, mut control) =
            ExternalServer::take(endpoint, &plan.timeouts_for_outages(), interrupt)?;
        let mut access = server.access().clone();
        if plan.reads_from_replicas() {
            super::replication::use_replicas(&mut access, &mut control)?;
        }
        let kind = Kind::External(Box::new(server), Clearing::of(plan, endpoint));
        Ok(Self::new(plan, kind, access, control))
    }
}
