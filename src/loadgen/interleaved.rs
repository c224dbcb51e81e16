//! Sends the same load to several servers in alternating time slices of a few milliseconds, so that disturbances of the
//! machine affect all servers alike.
//!
//! A single thread has connections to all servers. During its time slice, a server gets a closed loop with full
//! pipelines. Then no more requests are sent, and the slice ends with the last reply, so no server works during another
//! one's slice.
//!
//! If there is a spare core, the thread polls instead of sleeping. Otherwise the latency of a single client would
//! depend on whether the system wakes client and server on the same core. This can change for seconds at a time,
//! doubling the latency of only one of the servers.

use std::future::poll_fn;
use std::task::{Context, Poll};
use std::time::Duration;

use hdrhistogram::Histogram;
use tokio::runtime::LocalRuntime;
use tokio::task::yield_now;
use tokio::time::timeout;

use super::counters::{Counts, Measured, MeasuredKind};
use super::error::LoadError;
use super::job::Job;
use super::key_history::KeyHistory;
use super::polling::Polling;
use super::replay::TraceReplay;
use super::schedule::nanoseconds;
use super::stalls::HEARTBEAT;
use super::stop_flag::StopFlag;
use super::worker::connect_all;
use super::worker_state::State;
use cachebench_model::recording::replies::Replies;
use cachebench_support::system;
use cachebench_support::threads::local_runtime;
use cachebench_traffic::Stream;
use cachebench_traffic::rng::below;

/// Connections to several servers that get the load in turn.
pub struct InterleavedLoad {
    runtime: LocalRuntime,
    sides: Vec<State>,
    /// For each server, the loads that it gets at the same time as the measured one.
    beside: Vec<Vec<Beside>>,
    /// Total duration of each server's time slices in nanoseconds, since the results were last taken.
    active_ns: Vec<u64>,
    /// For each server, the operations in the results that were last taken.
    by_operation: Vec<Vec<MeasuredKind>>,
    /// The replies of the first server in those results.
    replies: Vec<Replies>,
    /// Random numbers for the order of the servers.
    draws: Stream,
    /// Whether the thread polls while it waits for replies.
    busy_polls: bool,
    /// The cores between which the thread alternates if the machine is busy.
    cores: Vec<usize>,
}

/// A load that runs in parallel with the measured one.
struct Beside {
    state: State,
    trace: Option<TraceReplay>,
    /// Its requests for each request of the measured load.
    share: f64,
    /// The fraction of a request that is left for the next time slice.
    owed: f64,
}

impl Beside {
    fn accompany(&mut self, requests: f64) {
        let owed = self.owed + self.share * requests;
        self.owed = owed.fract();
        match &self.trace {
            Some(trace) => _ = trace.distribute_next(owed as usize),
            None => self.state.engine.schedule.allow(owed as u64),
        }
    }
}

/// The measurements of one server in its time slices.
#[derive(Debug, Clone)]
pub struct SliceResult {
    /// Sum of the times from the start of each slice to its last reply, in nanoseconds.
    pub active_ns: u64,
    /// Number of replies, hits, misses and errors.
    pub counts: Counts,
    /// Histogram of the service times in nanoseconds.
    pub latency: Histogram<u64>,
    /// Number of values that differ from what was written, if values are verified.
    pub damaged_values: u64,
}

impl SliceResult {
    /// Adds the measurements of further time slices of the same server.
    pub fn add(&mut self, other: &Self) {
        self.active_ns += other.active_ns;
        self.counts = self.counts.plus(&other.counts);
        // Both histograms have the same bounds, so no value can be out of range.
        let _ = self.latency.add(&other.latency);
        self.damaged_values += other.damaged_values;
    }
}

impl InterleavedLoad {
    /// Gives every server `rounds` time slices of length `slice`, in a new random order in each round. Returns the
    /// measurements in the order of the jobs.
    ///
    /// # Errors
    ///
    /// When a connection fails, a reply does not arrive, or the user stops the run.
    pub fn play(
        &mut self,
        slice: Duration,
        rounds: u32,
        interrupt: &StopFlag,
    ) -> Result<Vec<SliceResult>, LoadError> {
        self.take_results()?;
        for _ in 0..rounds {
            if interrupt.is_stopped() {
                return Err(LoadError::Cancelled);
            }
            self.round(Some(nanoseconds(slice)), interrupt)?;
        }
        self.take_results()
    }

    /// Gives every server, in random order, the next `requests` requests of its trace. `traces` are the traces of the
    /// jobs; they are read between the slices. Returns false when the traces have ended. The measurements are returned
    /// by [`InterleavedLoad::take_results`].
    ///
    /// # Errors
    ///
    /// See [`InterleavedLoad::play`]. Also when a trace cannot be read.
    pub fn play_recorded(
        &mut self,
        traces: &[TraceReplay],
        requests: usize,
        interrupt: &StopFlag,
    ) -> Result<bool, LoadError> {
        if interrupt.is_stopped() {
            return Err(LoadError::Cancelled);
        }
        let mut more = true;
        for trace in traces {
            more &= trace.distribute_next(requests);
        }
        (self.beside.iter_mut().flatten()).for_each(|load| load.accompany(requests as f64));
        self.round(None, interrupt)?;
        match self
            .sides
            .iter()
            .find_map(|side| side.engine.schedule.trace_error())
        {
            Some(why) => Err(LoadError::Trace(why)),
            None => Ok(more),
        }
    }

    /// Number of requests that each server got from its trace.
    #[must_use]
    pub fn taken(&self) -> u64 {
        self.sides
            .first()
            .map_or(0, |side| side.engine.schedule.taken())
    }

    /// Gives each server one time slice. It lasts `length_ns` nanoseconds or, without a length, until all requests that the
    /// schedule has were answered. Returns the length of the longest slice.
    fn round(&mut self, length_ns: Option<u64>, interrupt: &StopFlag) -> Result<u64, LoadError> {
        let mut order: Vec<usize> = (0..self.sides.len()).collect();
        shuffle(&mut order, &mut self.draws);
        let mut longest_ns = 0;
        for index in order {
            if let Some((side, active_ns)) =
                self.sides.get_mut(index).zip(self.active_ns.get_mut(index))
            {
                let began_ns = side.now();
                let end_ns = length_ns.map(|length_ns| began_ns + length_ns);
                let slice = side.slice(&mut self.beside[index], end_ns, self.busy_polls, interrupt);
                let took_ns = self.runtime.block_on(slice)? - began_ns;
                *active_ns += took_ns;
                longest_ns = longest_ns.max(took_ns);
            }
        }
        Ok(longest_ns)
    }

    /// Returns the measurements of each server since this method was last called, in the order of the jobs, and resets
    /// them.
    ///
    /// # Errors
    ///
    /// When new histograms cannot be created.
    pub fn take_results(&mut self) -> Result<Vec<SliceResult>, LoadError> {
        for load in self.beside.iter_mut().flatten() {
            load.state.reset_counters()?;
        }
        self.by_operation.clear();
        let mut results = Vec::new();
        for (side, active_ns) in self.sides.iter_mut().zip(&mut self.active_ns) {
            let mut measured = side.reset_counters()?;
            self.by_operation
                .push(std::mem::take(&mut measured.by_operation));
            if results.is_empty() {
                self.replies = std::mem::take(&mut measured.totals.replies);
            }
            results.push(turn(measured, std::mem::take(active_ns)));
        }
        Ok(results)
    }
}

impl InterleavedLoad {
    /// Connects to the server of each job. The load of each job must be a closed loop without an end, or the replay of
    /// a trace.
    ///
    /// # Errors
    ///
    /// When a connection cannot be established.
    pub fn connect(jobs: &[Job<'_>], draws: Stream) -> Result<Self, LoadError> {
        let runtime = local_runtime()?;
        let sides = runtime.block_on(async {
            let mut sides = Vec::with_capacity(jobs.len());
            for job in jobs {
                sides.push(side(job).await?);
            }
            Ok::<_, LoadError>(sides)
        })?;
        Ok(Self {
            runtime,
            active_ns: vec![0; sides.len()],
            beside: sides.iter().map(|_| Vec::new()).collect(),
            sides,
            by_operation: Vec::new(),
            replies: Vec::new(),
            draws,
            busy_polls: Polling::beside(1, 1).has_a_core(),
            cores: Vec::new(),
        })
    }

    /// From now on, the server with the index `server` also gets `share` requests of `job` for each measured one.
    pub fn add_beside(
        &mut self,
        server: usize,
        job: &Job<'_>,
        trace: Option<TraceReplay>,
        share: f64,
    ) -> Result<(), LoadError> {
        let job = Job {
            replay: trace.as_ref(),
            ..job.clone()
        };
        let mut state = self.runtime.block_on(side(&job))?;
        state.engine.closing = false;
        self.beside[server].push(Beside {
            state,
            trace,
            share,
            // Rounds the number of its requests.
            owed: 0.5,
        });
        Ok(())
    }

    /// Gives every server, in random order, the next `requests` requests of its load, and those that follow their replies. Returns
    /// the length of the longest time slice in nanoseconds.
    pub fn play_requests(&mut self, requests: u64, interrupt: &StopFlag) -> Result<u64, LoadError> {
        if interrupt.is_stopped() {
            return Err(LoadError::Cancelled);
        }
        for side in &mut self.sides {
            side.engine.schedule.allow(requests);
        }
        (self.beside.iter_mut().flatten()).for_each(|load| load.accompany(requests as f64));
        if self.cores.len() < 2 {
            return self.round(None, interrupt);
        }
        self.cores.rotate_left(1);
        system::run_on(self.cores.get(..1).unwrap_or_default());
        let longest_ns = self.round(None, interrupt);
        // Servers that this thread starts later would inherit the restriction.
        system::run_on(&self.cores);
        longest_ns
    }

    /// Adapts to a machine on which other programs need the cores. Polling would use up the thread's share of a core. And without an
    /// idle core, the system leaves each server where it is, beside this thread or on another core, which changes its CPU time per
    /// request by tens of percent. So the thread takes another core for each round, and all servers get the same mix.
    pub fn share_the_machine(&mut self) {
        self.busy_polls = false;
        self.cores = system::allowed_cores();
    }

    /// Closes all connections, whose buffers would otherwise take memory from the keys.
    pub fn disconnect(&mut self) {
        self.sides.clear();
        self.beside.clear();
    }

    /// Lets each parallel load that is too rare to have sent anything yet send a request in the next time slice.
    pub fn include_rare_loads(&mut self) {
        for load in self.beside.iter_mut().flatten() {
            if load.state.engine.schedule.taken() == 0 {
                load.owed = 1.0;
            }
        }
    }

    /// Returns the replies of the first server in the results that were last taken.
    pub fn take_replies(&mut self) -> Vec<Replies> {
        std::mem::take(&mut self.replies)
    }

    /// Returns the size of the first server's replies since this method was last called.
    pub fn take_reply_bytes(&mut self) -> u64 {
        let first = self.sides.first_mut();
        first.map_or(0, |side| std::mem::take(&mut side.engine.reply_bytes))
    }

    /// Returns for each server the operations in the results that were last taken.
    pub fn take_operations(&mut self) -> Vec<Vec<MeasuredKind>> {
        std::mem::take(&mut self.by_operation)
    }

    /// Returns the longest wait for each server in nanoseconds since this method was last called, without the time in which this thread
    /// did not run.
    pub fn take_stalls(&mut self) -> Vec<u64> {
        let sides = self.sides.iter_mut();
        sides
            .map(|side| std::mem::take(&mut side.stalls.longest_wait_ns))
            .collect()
    }
}

fn turn(measured: Measured, active_ns: u64) -> SliceResult {
    SliceResult {
        active_ns,
        counts: measured.counts,
        latency: measured.latency,
        damaged_values: measured
            .verified
            .map_or(0, |values| values.corrupt + values.foreign),
    }
}

async fn side(job: &Job<'_>) -> Result<State, LoadError> {
    let connections = connect_all(job, 0..job.traffic.load.clients.max(1) as usize).await?;
    let began_ns = nanoseconds(job.origin.elapsed());
    let mut side = State::new(
        job,
        job.traffic.source(0),
        connections,
        KeyHistory::default(),
        began_ns,
        0,
    )?;
    side.engine.closing = true;
    Ok(side)
}

impl State {
    fn is_drained(&mut self, now_ns: u64) -> bool {
        self.engine.in_flight == 0 && self.engine.schedule.sendable(now_ns) == 0
    }

    /// Resets the counters of one server and returns the results that they contained.
    fn reset_counters(&mut self) -> Result<Measured, LoadError> {
        let now_ns = self.now();
        let fresh = self.engine.tally.new_like(now_ns);
        let fresh = fresh.map_err(|_| LoadError::Panicked)?;
        Ok(std::mem::replace(&mut self.engine.tally, fresh).finish(now_ns))
    }

    /// Runs one time slice of a server: sends requests until `end_ns`, or all requests that the schedule has, and waits for the
    /// last reply. Returns the time of its end.
    async fn slice(
        &mut self,
        beside: &mut [Beside],
        end_ns: Option<u64>,
        busy_polls: bool,
        interrupt: &StopFlag,
    ) -> Result<u64, LoadError> {
        self.engine.closing = false;
        let began_ns = self.now();
        self.stalls.resume(began_ns);
        beside
            .iter_mut()
            .for_each(|load| load.state.stalls.resume(began_ns));
        loop {
            let over = async {
                while !poll_fn(|cx| self.attend(cx, beside, end_ns, busy_polls)).await? {
                    yield_now().await;
                }
                Ok::<_, LoadError>(self.now())
            };
            if let Ok(over) = timeout(HEARTBEAT, over).await {
                return over;
            }
            if interrupt.is_stopped() {
                return Err(LoadError::Cancelled);
            }
            let replies_ns = beside.iter().map(|load| load.state.replied_ns);
            let silent_ns =
                replies_ns.fold(began_ns.max(self.replied_ns), u64::max)..self.note_turn();
            if self.stalls.present_ns(&silent_ns) > nanoseconds(self.limits.reply) {
                return Err(LoadError::Timeout(self.limits.reply));
            }
        }
    }

    /// Reads replies and sends requests on all connections of a server once. Returns whether the time slice is over. If
    /// `busy_polls` is set, the caller polls again at once instead of waiting for more data.
    fn attend(
        &mut self,
        cx: &mut Context<'_>,
        beside: &mut [Beside],
        end_ns: Option<u64>,
        busy_polls: bool,
    ) -> Poll<Result<bool, LoadError>> {
        for index in 0..self.connections() {
            self.serve(index, cx)?;
        }
        for Beside { state, .. } in beside.iter_mut() {
            for index in 0..state.connections() {
                state.serve(index, cx)?;
            }
        }
        let now_ns = self.note_turn();
        let is_done = match end_ns {
            Some(end_ns) => {
                self.engine.closing |= now_ns >= end_ns;
                self.engine.is_done()
            }
            // Misses are still followed by writes, so that the cache has the same contents as after a normal run.
            None => {
                self.is_drained(now_ns)
                    && beside.iter_mut().all(|load| load.state.is_drained(now_ns))
            }
        };
        match is_done {
            false if !busy_polls => Poll::Pending,
            is_done => Poll::Ready(Ok(is_done)),
        }
    }
}

/// Shuffles `order` (R. Durstenfeld, Algorithm 235: Random permutation, CACM 7:7, 1964).
fn shuffle(order: &mut [usize], draws: &mut Stream) {
    for last in (1..order.len()).rev() {
        let (chosen, _) = below(draws.word(), last as u64 + 1);
        order.swap(chosen as usize, last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_order_is_equally_likely() {
        let mut draws = Stream::new(1, 0, 0, 0);
        let mut order = [0, 1, 2];
        let mut seen = std::collections::BTreeMap::new();
        for _ in 0..6000 {
            shuffle(&mut order, &mut draws);
            *seen.entry(order).or_insert(0) += 1;
        }
        assert_eq!(seen.len(), 6);
        assert!(
            seen.values().all(|times| (850..1150).contains(times)),
            "{seen:?}"
        );
    }
}
