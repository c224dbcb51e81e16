//! The released items of `cachebench::loadgen`.

use std::sync::Arc;
use std::time::Instant;

use crate::trace::Trace;
use crate::traffic::Stream;
use crate::workload::plan::{ClientLibrary, KeySpace, Load, Plan, RecordedTrace, Values};
use cluster::Library;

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

impl RegeneratedRequests {
    #[must_use]
    pub fn new(traffic: &PhaseTraffic<'_>, taken: &[u64]) -> Self {
        Self::of(&traffic.with(&traffic.load.into()), taken)
    }
}

impl TraceReplay {
    #[must_use]
    pub fn new(trace: Trace, recording: &RecordedTrace, job: &Job<'_>, has_times: bool) -> Self {
        with_jobs(std::slice::from_ref(job), |jobs| {
            // The trace can be read only once, so nothing is learned from it.
            Self::of(
                (trace, Default::default()),
                &recording.into(),
                &jobs[0],
                has_times,
            )
        })
    }
}

impl InterleavedLoad {
    pub fn open(jobs: &[Job<'_>], draws: Stream) -> Result<Self, LoadError> {
        with_jobs(jobs, |jobs| Self::connect(jobs, draws))
    }
}

#[derive(Debug, Clone)]
pub struct Job<'a> {
    pub access: &'a Access,
    pub traffic: PhaseTraffic<'a>,
    pub replay: Option<&'a TraceReplay>,
    pub library: Option<Arc<Library>>,
    pub limits: Limits,
    pub origin: Instant,
    pub subscribers: Option<SubscriberShare>,
    pub virtual_time: Option<VirtualTime>,
}

impl Job<'_> {
    pub fn send_with(&mut self, library: &ClientLibrary) {
        let load = self.traffic.load.into();
        let mut own = self.with(&load);
        own.send_with(library);
        (self.library, self.limits) = (own.library, own.limits);
    }
}

impl<'a> Job<'a> {
    fn with(&self, load: &'a crate::model::plan::Load) -> crate::load::loadgen::Job<'a> {
        let Self {
            access,
            traffic,
            replay,
            library,
            limits,
            origin,
            subscribers,
            virtual_time,
        } = self.clone();
        let (traffic, data) = (traffic.with(load), Arc::default());
        crate::load::loadgen::Job {
            access,
            traffic,
            data,
            replay,
            library,
            limits,
            origin,
            subscribers,
            virtual_time,
        }
    }
}

fn with_jobs<T>(jobs: &[Job<'_>], then: impl FnOnce(&[crate::load::loadgen::Job<'_>]) -> T) -> T {
    let loads: Vec<_> = jobs.iter().map(|job| job.traffic.load.into()).collect();
    then(
        &jobs
            .iter()
            .zip(&loads)
            .map(|(job, load)| job.with(load))
            .collect::<Vec<_>>(),
    )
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

#[derive(Debug, Clone, Copy)]
pub struct PhaseTraffic<'a> {
    pub load: &'a Load,
    pub keys: &'a KeySpace,
    pub values: &'a Values,
    pub seed: u64,
    pub repetition: u64,
    pub phase: u64,
    pub workers: u64,
}

impl<'a> PhaseTraffic<'a> {
    #[must_use]
    pub fn of(plan: &'a Plan, load: &'a Load, phase: usize, repetition: u64, workers: u64) -> Self {
        let (keys, values) = plan.keys_and_values(load);
        Self {
            load,
            keys,
            values,
            seed: plan.seed,
            repetition,
            phase: phase as u64,
            workers,
        }
    }

    /// `load` is the converted one of this traffic.
    pub(super) fn with(
        &self,
        load: &'a crate::model::plan::Load,
    ) -> crate::requests::phase::phase_traffic::PhaseTraffic<'a> {
        let Self {
            load: _,
            keys,
            values,
            seed,
            repetition,
            phase,
            workers,
        } = *self;
        crate::requests::phase::phase_traffic::PhaseTraffic {
            load,
            keys,
            values,
            key_traffic: None,
            seed,
            repetition,
            phase,
            workers,
        }
    }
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

    impl Schedule {
        #[must_use]
        pub fn new(load: &Load, stream: Stream, began_ns: u64, worker: u64, workers: u64) -> Self {
            Self::of_load(&load.into(), stream, began_ns, worker, workers)
        }
    }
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
