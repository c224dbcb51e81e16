//! Released methods and types that only outside programs use. Rust requires them in the crate of
//! their type; all other released items are in `src/released/`.

use std::sync::Arc;
use std::time::Instant;

use super::acked_writes::{AckedWrites, ExpectedValue};
use super::cluster::{Library, Map, RedirectCounts};
use super::counters::WorkerCounters;
use super::resp::scan::{Malformed, Scanner, Step};
use super::schedule::Schedule;
use super::server_address::LoginCommand;
use super::{
    Access, InterleavedLoad, KeyHistory, Limits, LoadError, StopFlag, SubscriberShare, TraceReplay,
    VirtualTime,
};
use crate::InterleavedLoadExt as _;
use crate::ScheduleExt as _;
use crate::TraceReplayExt as _;
use cachebench_model::plan::{ClientLibrary, KeySpace};
use cachebench_stored::plan::frozen::{Load, RecordedTrace};
use cachebench_traces::trace::Trace;
use cachebench_traffic::PhaseTrafficExt as _;
use cachebench_traffic::Stream;
use cachebench_traffic::phase::released::PhaseTraffic;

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
    fn with(&self, load: &'a cachebench_model::plan::Load) -> crate::Job<'a> {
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
        crate::Job {
            access,
            traffic,
            data,
            replay,
            library,
            limits,
            origin,
            subscribers,
            virtual_time,
            timed_requests: Arc::default(),
            follower: None,
            outages: Default::default(),
            run_id: Default::default(),
            round_trip: Default::default(),
            batch: None,
            fewer_clients: None,
        }
    }
}

pub fn with_jobs<T>(jobs: &[Job<'_>], then: impl FnOnce(&[crate::Job<'_>]) -> T) -> T {
    let loads: Vec<_> = jobs.iter().map(|job| job.traffic.load.into()).collect();
    then(
        &jobs
            .iter()
            .zip(&loads)
            .map(|(job, load)| job.with(load))
            .collect::<Vec<_>>(),
    )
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

impl Schedule {
    #[must_use]
    pub fn new(load: &Load, stream: Stream, began_ns: u64, worker: u64, workers: u64) -> Self {
        Self::of_load(&load.into(), stream, began_ns, worker, workers)
    }
}

#[doc(hidden)]
impl LoadError {
    pub fn is_passing(&self) -> bool {
        self.is_transient()
    }
}

#[doc(hidden)]
impl StopFlag {
    pub fn is_pulled(&self) -> bool {
        self.is_stopped()
    }
}

#[doc(hidden)]
impl KeyHistory {
    pub fn fresh(&self, count: u64) -> Self {
        self.empty_like(count)
    }
}

#[doc(hidden)]
impl LoginCommand {
    pub fn needed(words: &[&str]) -> Self {
        Self::required(words)
    }
    pub fn wished(words: &[&str]) -> Self {
        Self::optional(words)
    }
}

#[doc(hidden)]
impl Map {
    pub fn met(&self) -> RedirectCounts {
        self.redirect_counts()
    }
}

#[doc(hidden)]
impl AckedWrites {
    pub fn doubt(&mut self, key: u64, sent_ns: u64) {
        self.mark_uncertain(key, sent_ns);
    }
    pub fn is_doubtful(&self, key: u64, version: u32) -> bool {
        self.is_uncertain(key, version)
    }
    pub fn leave_out(&mut self, key: u64) {
        self.exclude(key);
    }
    pub fn promise(&self, key: u64) -> ExpectedValue {
        self.expected(key)
    }
}

#[doc(hidden)]
impl Schedule {
    pub fn damage(&self) -> Option<String> {
        self.trace_error()
    }
}

#[doc(hidden)]
impl Scanner {
    pub fn next_seen(
        &mut self,
        bytes: &[u8],
        see: &mut impl FnMut(&[u8]),
    ) -> Result<Step, Malformed> {
        self.next_with_contents(bytes, see)
    }
}

#[doc(hidden)]
impl WorkerCounters {
    pub fn anew(&self, now_ns: u64) -> Result<Self, hdrhistogram::CreationError> {
        self.new_like(now_ns)
    }
    pub fn tell_apart(&mut self, keys: &KeySpace) {
        self.count_by_key_space(keys);
    }
    pub fn took(&mut self, operation: u16, due_ns: u64, sent_ns: u64, now_ns: u64) {
        self.record_latency(operation, due_ns, sent_ns, now_ns);
    }
}
