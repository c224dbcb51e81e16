//! The released items of `cachebench::loadgen`.

use cachebench_loadgen::released::with_jobs;

pub use cachebench_loadgen::released::Job;
pub use cachebench_loadgen::{
    Access, InterleavedLoad, KeyHistory, Limits, LoadError, PhaseProgress, PhaseResult, Published,
    ReceivedMessages, Share, SliceResult, StopFlag, StoredValue, SubscriberShare, ThreadUsage,
    TraceReplay, VirtualTime, open_connection, read_back, run_for_each_key,
};
pub use cachebench_traffic::phase::released::PhaseTraffic;

pub use cachebench_traffic::phase::requested_keys::RegeneratedRequests;

pub fn drive(
    job: &Job<'_>,
    known: KeyHistory,
    interrupt: &StopFlag,
    progress: &mut dyn FnMut(&PhaseProgress),
) -> Result<PhaseResult, LoadError> {
    with_jobs(std::slice::from_ref(job), |jobs| {
        cachebench_loadgen::drive(&jobs[0], known, interrupt, progress)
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
        cachebench_loadgen::run_share(jobs, known, share, interrupt, started, progress)
    })
}

pub(super) fn as_released<T>(
    job: &cachebench_loadgen::Job<'_>,
    then: impl FnOnce(&Job<'_>) -> T,
) -> T {
    let cachebench_loadgen::Job {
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
    let cachebench_traffic::phase::phase_traffic::PhaseTraffic {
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
    pub use cachebench_loadgen::acked_writes::{AckedWrites, ExpectedValue, version};
}

pub mod applied_writes {
    pub use cachebench_loadgen::applied_writes::{AppliedWrites, CountedRequests};
}

pub mod cluster {
    pub use cachebench_loadgen::cluster::{
        ClusterConnection, Interruption, Library, LibraryConnection, Map, RedirectCounts,
    };

    pub mod topology {
        pub use cachebench_loadgen::cluster::topology::{Shard, replicas, shards};
    }
}

pub mod counters {
    pub use cachebench_loadgen::counters::{
        Counts, Latencies, Measured, MeasuredKind, WorkerCounters,
    };
}

pub mod last_access {
    pub use cachebench_traffic::survival::last_access::{AccessTimes, KeyAccess};
}

pub mod latency_buckets {
    pub use cachebench_loadgen::latency_buckets::LatencyBuckets;
}

pub mod memcached {
    pub use cachebench_loadgen::memcached::{Dialect, NotMemcached, Translator};
}

pub mod replay {
    pub use cachebench_loadgen::replay::TraceReplay;
    pub use cachebench_traces::key_uses::{KeyUse, key_uses, number};
}

pub mod resp {

    pub mod encode {
        pub use cachebench_traffic::phase::encode::{Encoder, RequestKeys, append_command};
    }

    pub mod scan {
        pub use cachebench_loadgen::resp::scan::{LINE_LIMIT, Malformed, Reply, Scanner, Step};
    }

    pub mod value {
        pub use cachebench_loadgen::resp::value::{FromReply, Value};
    }
}

pub mod schedule {

    pub use cachebench_loadgen::schedule::{PreciseSleep, Schedule, nanoseconds};
}

pub mod server_address {
    pub use cachebench_loadgen::server_address::{Access, LoginCommand, Peer};
}

pub mod timeline {
    pub use cachebench_loadgen::timeline::{Interval, Intervals, Timeline};
}

pub mod tls {
    pub use cachebench_loadgen::tls::{Blocking, Connector, Encrypted};
}

pub mod transport {
    pub use cachebench_loadgen::transport::Stream;
}
