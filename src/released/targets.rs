//! The released items of `cachebench::targets`.

use crate::runner::StopFlag;
use crate::workload::plan::{Directive, Plan, Target};

pub use cachebench_targets::{
    ClusterControl, Control, Info, LocalMeetingServer, Reservation, Room, RunningTarget,
    ServerSwitch, TargetError, Wait, Watch, Watched, left_behind, product, restore_all,
};

#[must_use]
pub fn name(target: &Target) -> String {
    cachebench_targets::name(&target.into())
}

pub fn permit(plan: &Plan) -> Result<(), TargetError> {
    cachebench_targets::permit(&plan.into())
}

pub fn reserve(plans: &[&Plan], interrupt: &StopFlag) -> Result<Reservation, TargetError> {
    let own: Vec<_> = plans.iter().map(|plan| (*plan).into()).collect();
    cachebench_targets::reserve(&own.iter().collect::<Vec<_>>(), interrupt)
}

pub fn try_directive(target: &Target, directive: &Directive) -> Result<(), String> {
    cachebench_targets::try_directive(&target.into(), directive)
}

pub mod admin_connection {
    pub use cachebench_targets::admin_connection::{Control, Info};
}

pub mod calibrate_maxmemory {

    use crate::loadgen::{Job, LoadError, TraceReplay};
    use crate::released::loadgen::as_released;
    use crate::runner::StopFlag;
    use crate::targets::TargetError;
    use crate::workload::plan::{Directive, Load, Plan, Variant};

    pub use cachebench_targets::calibrate_maxmemory::Calibration;

    pub fn calibrate(
        plan: &Plan,
        wanted: u64,
        trace: Option<TraceKeys<'_>>,
        interrupt: &StopFlag,
    ) -> Result<Calibration, TargetError> {
        let load = trace.as_ref().map(|keys| keys.load.into());
        let open = |job: &cachebench_loadgen::Job<'_>| {
            trace
                .as_ref()
                .map_or(Ok(None), |keys| as_released(job, keys.open))
        };
        let own = trace.as_ref().zip(load.as_ref()).map(|(keys, load)| {
            cachebench_targets::calibrate_maxmemory::TraceKeys {
                load,
                count: keys.count,
                requests: keys.requests,
                open: &open,
            }
        });
        let plan: cachebench_model::plan::Plan = plan.into();
        cachebench_targets::calibrate_maxmemory::calibrate(
            &plan,
            (plan.variants.first(), None),
            wanted,
            own,
            None,
            interrupt,
        )
    }

    #[must_use]
    pub fn directives(plan: &Plan, variant: Option<&Variant>) -> Vec<Directive> {
        cachebench_targets::calibrate_maxmemory::directives(&plan.into(), variant)
    }

    #[derive(Clone, Copy)]
    pub struct TraceKeys<'a> {
        pub load: &'a Load,
        pub count: u64,
        pub requests: (u64, u64),
        pub open: &'a dyn Fn(&Job<'_>) -> Result<Option<TraceReplay>, LoadError>,
    }
}

pub mod external {

    use crate::loadgen::Access;
    use crate::targets::{Control, TargetError};
    use crate::workload::plan::Endpoint;

    pub use cachebench_targets::external::connect_to_masters;

    pub fn connect(endpoint: &Endpoint) -> Result<(Access, Control), TargetError> {
        cachebench_targets::external::connect(&endpoint.into())
    }
}

pub mod memory_overhead {
    pub use cachebench_targets::memory_overhead::MemoryOverhead;
}
