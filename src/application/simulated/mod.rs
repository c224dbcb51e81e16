//! An application in virtual time, without sockets and threads. Its servers do what `server.rs` does in a run.
//!
//! Commands for a cache take effect at once, and add a fixed time to a response. Only the [`database`] lets requests wait.

mod caches;
mod database;
mod servers;
#[cfg(test)]
mod tests;
mod waiting;

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use super::users::Users;
use cachebench_loadgen::schedule::nanoseconds;
use cachebench_loadgen::{Limits, LoadError, PhaseProgress, PhaseResult};
use cachebench_model::limits;
use cachebench_model::plan::{ApplicationAction, ApplicationEvent, Load, Plan};
use cachebench_model::recording::records::{EventRecord, Sample};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use servers::{Answer, Servers};

/// The progress is reported after so many requests.
const PROGRESS_REQUESTS: u64 = 1 << 18;
/// A repetition keeps at most so many samples of its shared cache.
const SAMPLES_MAX: usize = 128;

/// As in a run, the totals of a phase are checked ten times a second.
const CHECK_INTERVAL_MS: u64 = 100;

/// What is called while a phase is simulated.
#[derive(Clone, Copy)]
pub struct Watchers<'a> {
    /// Gets the share of the phase that is done.
    pub progress: &'a dyn Fn(f64),
    /// Gets the totals of the phase so far.
    pub check: Option<&'a dyn Fn(&PhaseProgress)>,
}

/// One repetition of one variant.
pub struct Simulation<'a> {
    plan: &'a Plan,
    repetition: u64,
    servers: Servers<'a>,
    sample_interval_ns: u64,
    next_sample_ns: u64,
    pub samples: Vec<Sample>,
    pub events: Vec<EventRecord>,
    /// The events that were due after the end of their phase.
    pub missed_events: Vec<&'a ApplicationEvent>,
}

/// The users of a phase. Those that a cache has answered count at once, but their clients are free only at the end of the response.
struct Clients<'a> {
    users: Users<'a>,
    /// `None` if there are more clients than requests.
    free_at_ns: Option<BinaryHeap<Reverse<u64>>>,
    batch_ms: u64,
}

impl<'a> Simulation<'a> {
    /// The shared cache counts memory as `server` does, unless the plan names another. The error is a message for the user.
    pub fn new(plan: &'a Plan, server: ServerMemory, repetition: u64) -> Result<Self, String> {
        if plan.keys.count > limits::SIMULATED_PAGES {
            return Err(format!(
                "a simulated application can have {} pages; lower the `count` of `keys`",
                limits::SIMULATED_PAGES
            ));
        }
        Ok(Self {
            plan,
            repetition,
            servers: Servers::new(plan, server, repetition)?,
            sample_interval_ns: 100_000_000,
            next_sample_ns: 0,
            samples: Vec::new(),
            events: Vec::new(),
            missed_events: Vec::new(),
        })
    }

    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.servers.now_ns)
    }

    /// Advances the clock without new requests. Running and queued database queries continue.
    pub fn pause(&mut self, length: Duration) {
        let end_ns = self.servers.now_ns.saturating_add(nanoseconds(length));
        while self.servers.next_ns() <= end_ns {
            self.servers.step();
        }
        self.servers.now_ns = end_ns;
        self.servers.caches.advance_to(end_ns);
    }

    /// Sends the requests of the phase with this `index`.
    pub fn serve(
        &mut self,
        index: usize,
        load: &'a Load,
        watchers: Watchers<'_>,
    ) -> Result<PhaseResult, LoadError> {
        let (settings, began_ns) = (self.servers.settings, self.servers.now_ns);
        let traffic = PhaseTraffic::of(self.plan, load, index, self.repetition, 1);
        let mut clients = Clients {
            users: Users::new(settings, &traffic, began_ns)?,
            free_at_ns: (load.clients < limits::USERS).then(BinaryHeap::new),
            batch_ms: u64::MAX,
        };
        self.servers
            .statistics
            .begin(self.servers.instant())
            .map_err(super::invalid)?;
        let mut events = settings
            .events
            .iter()
            .filter(|event| event.phase == index)
            .peekable();
        let drained_ns = clients
            .users
            .schedule
            .end_ns()
            .saturating_add(nanoseconds(Limits::of(&self.plan.timeouts).drain));
        loop {
            let event_ns = events.peek().map_or(u64::MAX, |event| {
                began_ns.saturating_add(nanoseconds(event.at))
            });
            let is_over = self.send_until(event_ns.min(drained_ns), &mut clients, watchers);
            match events.next_if(|_| !is_over && event_ns < drained_ns) {
                Some(event) => self.perform(event.action),
                None => break,
            }
        }
        self.missed_events.extend(events);
        if let Some(check) = watchers.check {
            check(&clients.users.so_far(self.servers.now_ns));
        }
        clients.users.waiting -= clients.free_at_ns.map_or(0, |times| times.len() as u64);
        let (result, slow) = clients
            .users
            .finish(self.servers.waiting.give_up(), self.servers.now_ns);
        self.take_sample();
        let mut result = self.servers.statistics.added_to(
            result,
            slow,
            self.servers.origin,
            self.servers.instant(),
        );
        result
            .application
            .iter_mut()
            .for_each(|record| self.servers.caches.add_memory(record, self.servers.now_ns));
        Ok(result)
    }

    /// Returns whether the phase has ended before `until_ns`.
    fn send_until(
        &mut self,
        until_ns: u64,
        clients: &mut Clients<'_>,
        watchers: Watchers<'_>,
    ) -> bool {
        loop {
            let send_ns = clients.next_send_ns(self.servers.now_ns);
            let free_ns = clients
                .free_at_ns
                .as_ref()
                .and_then(BinaryHeap::peek)
                .map_or(u64::MAX, |Reverse(at_ns)| *at_ns);
            let server_ns = self.servers.next_ns();
            let mut next_ns = send_ns.min(free_ns).min(server_ns);
            if send_ns == u64::MAX && clients.users.waiting == 0 {
                if clients.users.are_done(self.servers.now_ns) {
                    return true;
                }
                next_ns = next_ns.min(clients.users.schedule.end_ns());
            }
            self.pass_time(next_ns.min(until_ns), clients, watchers);
            if next_ns >= until_ns {
                return false;
            } else if next_ns == server_ns {
                self.servers.step();
            } else if next_ns == free_ns {
                clients.free_at_ns.as_mut().map(BinaryHeap::pop);
                clients.users.waiting -= 1;
            } else if let Some(request) = clients.users.send(next_ns) {
                if let Some(key) = clients.users.coming_key() {
                    self.servers.caches.prefetch(key);
                }
                if let Some(answer) = self.servers.receive(request) {
                    clients.count(&answer, next_ns);
                }
                if clients
                    .users
                    .schedule
                    .taken()
                    .is_multiple_of(PROGRESS_REQUESTS)
                {
                    (watchers.progress)(clients.users.share_done(next_ns));
                }
            }
            while let Some(answer) = self.servers.answers.pop() {
                clients.count(&answer, next_ns);
            }
        }
    }

    #[inline]
    fn pass_time(&mut self, now_ns: u64, clients: &mut Clients<'_>, watchers: Watchers<'_>) {
        self.servers.now_ns = now_ns;
        let now_ms = now_ns / 1_000_000;
        let before_ms = std::mem::replace(&mut clients.batch_ms, now_ms);
        if before_ms != now_ms {
            clients.users.counters.end_batch();
            if let Some(check) = watchers.check
                && before_ms / CHECK_INTERVAL_MS != now_ms / CHECK_INTERVAL_MS
            {
                check(&clients.users.so_far(now_ns));
            }
            clients.users.counters.begin_batch(now_ns);
            self.servers.caches.advance_to(now_ns);
            if now_ns >= self.next_sample_ns {
                self.take_sample();
            }
        }
    }

    fn take_sample(&mut self) {
        if self.samples.len() == SAMPLES_MAX {
            self.samples = self.samples.iter().step_by(2).cloned().collect();
            self.sample_interval_ns *= 2;
        }
        self.next_sample_ns = self.servers.now_ns.saturating_add(self.sample_interval_ns);
        self.samples.push(self.servers.caches.sample(self.now()));
    }

    fn perform(&mut self, action: ApplicationAction) {
        let Servers {
            settings,
            caches,
            statistics,
            now_ns,
            ..
        } = &mut self.servers;
        match action {
            ApplicationAction::RestartServer(number) => caches.restart_server(number - 1),
            _ if !settings.cache.is_shared() => return,
            ApplicationAction::FlushCache => caches.flush(),
            ApplicationAction::RestartCache => caches.restart(*now_ns),
            ApplicationAction::KillCache => {
                caches.kill(*now_ns);
                // Each server has one failed command, and then skips the cache until it is back.
                (0..settings.servers).for_each(|_| statistics.cache_failed());
            }
        }
        self.events.push(EventRecord {
            at_s: self.now().as_secs_f64(),
            ended_s: None,
            what: action.to_string(),
            stopped: Vec::new(),
            failure: None,
        });
    }
}

impl Clients<'_> {
    #[inline]
    fn next_send_ns(&mut self, now_ns: u64) -> u64 {
        if self.users.are_busy() {
            return u64::MAX;
        }
        self.users
            .schedule
            .next_due_ns(now_ns)
            .map_or(u64::MAX, |due_ns| due_ns.max(now_ns))
    }

    #[inline]
    fn count(&mut self, answer: &Answer, now_ns: u64) {
        let ended_ns = now_ns + answer.delay_ns;
        self.users.count(
            &answer.request,
            answer.tier,
            answer.failure.as_deref().map_or(Ok(()), Err),
            ended_ns,
        );
        if let Some(times) = &mut self.free_at_ns {
            times.push(Reverse(ended_ns));
            self.users.waiting += 1;
        }
    }
}
