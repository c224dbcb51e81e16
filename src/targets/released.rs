//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use super::{
    ClusterControl, Control, Info, LocalMeetingServer, Room, RunningTarget, TargetError, Wait,
};
use crate::RunningTargetExt as _;
use crate::attach::AttachExt as _;
use crate::cluster_faults::ClusterFaultsExt as _;
use crate::meeting_server::MeetingServerExt as _;
use cachebench_loadgen::cluster::RedirectCounts;
use cachebench_loadgen::{StopFlag, VirtualTime};
use cachebench_model::plan::{Directive, Timeouts};
use cachebench_model::recording::records::Server;
use cachebench_stored::plan::frozen::{ClusterAction, Endpoint, Plan, Target};

impl RunningTarget {
    pub fn attach(plan: &Plan, interrupt: &StopFlag) -> Result<Self, TargetError> {
        Self::attach_to(&plan.into(), interrupt)
    }

    pub fn start(
        plan: &Plan,
        target: &Target,
        directives: &[Directive],
        seed: u64,
        interrupt: &StopFlag,
    ) -> Result<Self, TargetError> {
        Self::launch(&plan.into(), &target.into(), directives, seed, interrupt)
    }

    pub fn describe(&mut self, target: &Target) -> Result<Server, TargetError> {
        self.identify(&target.into())
    }

    #[must_use]
    pub fn virtual_time(&self, plan: &Plan) -> Option<VirtualTime> {
        self.virtual_time_of(&plan.into())
    }
}

impl ClusterControl {
    pub fn act(&self, deed: &ClusterAction, wait: &mut Wait<'_>) -> Result<(), String> {
        self.perform(&deed.into(), wait)
    }
}

impl LocalMeetingServer {
    #[must_use]
    pub fn start(endpoint: &Endpoint) -> Option<Self> {
        Self::launch(&endpoint.into())
    }
}

impl Room {
    pub fn after_flush(
        endpoint: &Endpoint,
        timeouts: &Timeouts,
        interrupt: &StopFlag,
    ) -> Result<Option<Self>, TargetError> {
        Self::once_flushed(&endpoint.into(), timeouts, interrupt)
    }
}

#[doc(hidden)]
impl Control {
    pub fn watched_info(&mut self) -> Result<Info, TargetError> {
        self.sampled_info()
    }
}

#[doc(hidden)]
impl RunningTarget {
    pub fn hand(&self) -> Option<ClusterControl> {
        self.cluster_control()
    }
    pub fn met(&self) -> Option<RedirectCounts> {
        self.redirect_counts()
    }
    pub fn quiet_memory(&mut self) -> Result<Info, TargetError> {
        self.idle_memory_info()
    }
}
