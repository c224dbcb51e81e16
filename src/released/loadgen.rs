//! The released items of `cachebench::loadgen`.

use crate::load::loadgen::released::with_jobs;

pub use crate::load::loadgen::released::Job;
pub use crate::requests::phase::released::PhaseTraffic;
pub use crate::load::loadgen::{
    Access, InterleavedLoad, KeyHistory, Limits, LoadError, PhaseProgress, PhaseResult, Published,
    ReceivedMessages, Share, SliceResult, StopFlag, StoredValue, SubscriberShare, ThreadUsage,
    TraceReplay, VirtualTime, open_connection, read_back, run_for_each_key,
};

pub use crate::requests::phase::requested_keys::RegeneratedRequests;

pub fn drive(
    job: &Job<'_>,
    known: KeyHistory,
    interrupt: &StopFlag,
    progress: &mut dyn FnMut(&PhaseProgress),
) -> Result<PhaseResult, LoadError> {
    with_jobs(std::slice::from_ref(job), |jobs| {
        crate::load::loadgen::drive(&jobs[0], known, interrupt, progress)
    })
}

pub fn run_phases_in_parallel(
    jobs: &[Job<'_>],
    known: KeyHistory,
    interrupt: &StopFlag,
    progress: &mut dyn FnMut(&PhaseProgress),
) -> Result<Vec<PhaseResult>, LoadError> {
    run_share(jobs, known, Share::default(), interrupt, &|| (), progress)
}

pub fn run_share(
    jobs: &[Job<'_>],
    known: KeyHistory,
    share: Share<'_>,
    interrupt: &StopFlag,
    started: &dyn Fn(),
    progress: &mut dyn FnMut(&PhaseProgress),
) -> Result<Vec<PhaseResult>, LoadError> {
    with_jobs(jobs, |jobs| {
        crate::load::loadgen::run_share(jobs, known, share, interrupt, started, progress)
    })
}








pub(super) fn as_released<T>(
    job: &crate::load::loadgen::Job<'_>,
    then: impl FnOnce(&Job<'_>) -> T,
) -> T {
    let crate::load::loadgen::Job {
        access,
        traffic,
        replay,
        library,
        limits,
        origin,
        subscribers,
        virtual_time,
        ..
    } = job.clone();
    let crate::requests::phase::phase_traffic::PhaseTraffic {
        load,
        keys,
        values,
        seed,
        repetition,
        phase,
        workers,
        ..
    } = traffic;
    let traffic = PhaseTraffic {
        load: &load.into(),
        keys,
        values,
        seed,
        repetition,
        phase,
        workers,
    };
    then(&Job {
        access,
        traffic,
        replay,
        library,
        limits,
        origin,
        subscribers,
        virtual_time,
    })
}



pub mod acked_writes {
    pub use crate::load::loadgen::acked_writes::{AckedWrites, ExpectedValue, version};
}

pub mod applied_writes {
    pub use crate::load::loadgen::applied_writes::{AppliedWrites, CountedRequests};
}

pub mod cluster {
    pub use crate::load::loadgen::cluster::{
        ClusterConnection, Interruption, Library, LibraryConnection, Map, RedirectCounts,
    };

    pub mod topology {
        pub use crate::load::loadgen::cluster::topology::{Shard, replicas, shards};
    }
}

pub mod counters {
    pub use crate::load::loadgen::counters::{
        Counts, Latencies, Measured, MeasuredKind, WorkerCounters,
    };
}

pub mod last_access {
    pub use crate::verdicts::survival::last_access::{AccessTimes, KeyAccess};
}

pub mod latency_buckets {
    pub use crate::load::loadgen::latency_buckets::LatencyBuckets;
}

pub mod memcached {
    pub use crate::load::loadgen::memcached::{Dialect, NotMemcached, Translator};
}

pub mod replay {
    pub use crate::load::loadgen::replay::TraceReplay;
    pub use crate::requests::key_uses::{KeyUse, key_uses, number};
}

pub mod resp {

    pub mod encode {
        pub use crate::requests::phase::encode::{Encoder, RequestKeys, append_command};
    }

    pub mod scan {
        pub use crate::load::loadgen::resp::scan::{LINE_LIMIT, Malformed, Reply, Scanner, Step};
    }

    pub mod value {
        pub use crate::load::loadgen::resp::value::{FromReply, Value};
    }
}

pub mod schedule {

    use crate::traffic::Stream;
    use crate::workload::plan::Load;

    pub use crate::load::loadgen::schedule::{PreciseSleep, Schedule, nanoseconds};

}

pub mod server_address {
    pub use crate::load::loadgen::server_address::{Access, LoginCommand, Peer};
}

pub mod timeline {
    pub use crate::load::loadgen::timeline::{Interval, Intervals, Timeline};
}

pub mod tls {
    pub use crate::load::loadgen::tls::{Blocking, Connector, Encrypted};
}

pub mod transport {
    pub use crate::load::loadgen::transport::Stream;
}
