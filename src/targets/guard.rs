//! Watches the memory of an external server that has a limit and keys of others, and renews the run's allowance on each of its nodes.

mod grant;
pub(super) mod output_buffer;

use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::error::TargetError;
use super::{RunningTarget, free_memory, replication};
use cachebench_loadgen::allowance::{Allowance, Shortage};
use cachebench_loadgen::server_address::Peer;
use cachebench_loadgen::{Access, Allowances, LoadError, StopFlag, ask_for_sizes};
use cachebench_model::stats::format;
use cachebench_support::threads::locked;
pub use grant::{ADMINISTRATION_BYTES, Demand, readers_max};
use grant::{First, granted};

/// The time limit for a replica, whose announced address may not be reachable from here.
const REPLICA_REPLY: Duration = Duration::from_secs(1);
/// Asking for the sizes of this many keys takes a few seconds.
const MEASURED_MAX: usize = 1_000_000;
/// What has happened on the watched nodes so far.
#[derive(Debug, Clone, Default)]
pub struct Watched {
    /// The first node whose allowance has run out, with the memory that was free there at the start.
    pub shortage: Option<(Peer, Shortage, u64)>,
    pub requests: u64,
    /// Whether neither this process nor another part of the run can have sent a request.
    pub is_untouched: bool,
    /// The longest time for which requests have waited for the allowance of one node.
    pub waited: Duration,
}

/// The allowances are enforced until this value is dropped.
pub(super) struct Guard {
    nodes: Arc<Nodes>,
    /// The number of requests that only asked for the sizes of keys.
    questions: u64,
    /// Why the sizes of some keys are unknown.
    unmeasured: Vec<String>,
}

struct Nodes {
    access: Access,
    demand: Demand,
    stop: StopFlag,
    /// Those that the load has connected to. A failover or a new master can add some.
    watched: Mutex<Vec<Arc<Node>>>,
}

struct Node {
    peer: Peer,
    allowance: Arc<Allowance>,
    gauge: Mutex<Gauge>,
    /// A copy from the gauge, whose lock is held while the node is slow to answer.
    free_at_start: Mutex<u64>,
}

/// Reads the figures of one node.
struct Gauge {
    access: Access,
    /// Whether the run writes, and follows a failover. A replica that is promoted evicts what is above its own limit.
    minds_replicas: bool,
    /// The replicas whose free memory is unknown, each with the reason.
    left_out: Vec<(Peer, &'static str)>,
    control: Option<Control>,
    first: Option<First>,
    /// The server's own count at the last reading. A restart resets it.
    evictions: u64,
    evicted_since_start: u64,
}

impl RunningTarget {
    /// Keeps all connections that are opened from now on within the free memory of their nodes. If that runs out, `stop` ends the run.
    pub fn guard(&mut self, demand: Demand, stop: &StopFlag) {
        let nodes = Arc::new(Nodes {
            access: self.access.clone(),
            demand,
            stop: stop.clone(),
            watched: Mutex::default(),
        });
        self.access
            .enforce(Arc::downgrade(&nodes) as Weak<dyn Allowances>);
        self.guard = Some(Guard {
            nodes,
            questions: 0,
            unmeasured: Vec::new(),
        });
    }

    /// Asks for the sizes of keys that the run may read without having written them, so that the allowances know them.
    pub fn measure_keys(&mut self, mut names: impl Iterator<Item = Vec<u8>>, stop: &StopFlag) {
        let asked = ask_for_sizes(
            &self.access,
            names.by_ref().take(MEASURED_MAX),
            self.limits.reply,
            stop,
        );
        match asked {
            Err(LoadError::KeyCommand(_)) => self.note_unmeasured(
                "the server refuses MEMORY USAGE (in an ACL, allow +memory|usage)".to_owned(),
            ),
            Err(error) if !stop.is_stopped() => {
                self.note_unmeasured(format!("MEMORY USAGE failed ({error})"))
            }
            Ok(()) if names.next().is_some() => {
                let measured = format::count(MEASURED_MAX as u64);
                self.note_unmeasured(format!("it measures only the first {measured} keys"));
            }
            Ok(()) | Err(_) => {}
        }
        let questions = self.watched().unwrap_or_default().requests;
        self.guard
            .iter_mut()
            .for_each(|guard| guard.questions += questions);
    }

    /// Notes `why` the run may read keys of unknown size.
    pub fn note_unmeasured(&mut self, why: String) {
        if let Some(guard) = &mut self.guard {
            guard.unmeasured.push(why);
        }
    }

    /// Returns a warning for everything that the guard has had to guess or to leave out so far.
    pub fn guard_warnings(&self) -> Vec<String> {
        let Some(guard) = &self.guard else {
            return Vec::new();
        };
        let guess = |what: &str| {
            format!(
                "cachebench guesses {what}. One that is much larger than those before it can fill the server's memory and cost other \
                 applications' keys. If sizes vary widely, use a server without important data"
            )
        };
        let unmeasured = |why| {
            guess(&format!(
                "the sizes of values that it has not written, because {why}"
            ))
        };
        let mut warnings: Vec<String> = guard.unmeasured.iter().map(unmeasured).collect();
        for node in guard.nodes() {
            warnings.extend(node.allowance.usage().guessed.map(|command| match command {
                "" => guess("the memory that each command of a module needs"),
                name => guess(&format!(
                    "the memory that each {} needs",
                    name.to_uppercase().replace('|', " ")
                )),
            }));
            if guard.nodes.demand.stores {
                warnings.extend(locked(&node.gauge).left_out.iter().map(|(replica, why)| {
                    format!(
                        "the free memory of the replica {replica} was not checked, because {why}. If it has less than {}, a failover \
                         during a run can evict other applications' keys; make sure that both have the same `maxmemory`",
                        node.peer
                    )
                }));
            }
        }
        warnings
    }

    /// Returns none if the server is not guarded.
    pub fn watched(&self) -> Option<Watched> {
        let (guard, mut all) = (self.guard.as_ref()?, Watched::default());
        for node in guard.nodes() {
            let usage = node.allowance.usage();
            all.requests += usage.requests;
            all.waited = all.waited.max(usage.waited);
            let located = |what| (node.peer.clone(), what, *locked(&node.free_at_start));
            all.shortage = all.shortage.or(node.allowance.shortage().map(located));
        }
        all.requests -= guard.questions;
        all.is_untouched = all.requests == 0 && guard.nodes.demand.sharers == 1;
        Some(all)
    }

    /// Returns each guarded node that has evicted keys since the load connected to it, and their number.
    pub fn evicted_while_guarded(&self) -> Vec<(Peer, u64)> {
        let evicted = |node: Arc<Node>| {
            let mut gauge = locked(&node.gauge);
            // The last figures of a node that is down will do.
            let _ = gauge.control.is_some().then(|| gauge.read());
            (gauge.evicted_since_start > 0).then(|| (node.peer.clone(), gauge.evicted_since_start))
        };
        let nodes = self.guard.iter().flat_map(Guard::nodes);
        nodes.filter_map(evicted).collect()
    }
}

impl Guard {
    fn nodes(&self) -> Vec<Arc<Node>> {
        locked(&self.nodes.watched).clone()
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.nodes().iter().for_each(|node| node.allowance.close());
    }
}

impl std::fmt::Debug for Guard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Guard").finish_non_exhaustive()
    }
}

impl Allowances for Nodes {
    fn of(&self, peer: &Peer) -> Option<Arc<Allowance>> {
        let mut watched = locked(&self.watched);
        if let Some(node) = watched.iter().find(|node| node.peer == *peer) {
            return Some(Arc::clone(&node.allowance));
        }
        let mut map = self.access.cluster.iter();
        if *peer != self.access.peer && !map.any(|map| map.peers().contains(peer)) {
            return None;
        }
        let access = self.access.at(peer.clone());
        let node = Arc::new(Node {
            peer: peer.clone(),
            allowance: Arc::new(Allowance::new(self.demand.knows_values, &self.stop)),
            gauge: Mutex::new(Gauge::of(
                access,
                self.access.cluster.is_some() && self.demand.stores,
            )),
            free_at_start: Mutex::default(),
        });
        // Each node has a thread, so that one that hangs does not delay the others.
        let (own, demand) = (Arc::clone(&node), self.demand);
        let thread = thread::Builder::new().name("guard".to_owned());
        if thread.spawn(move || own.watch(demand)).is_err() {
            // Without figures, no request is sent, and the phase fails by its time limit.
            node.allowance.renew(|| None);
        }
        watched.push(Arc::clone(&node));
        Some(Arc::clone(&node.allowance))
    }
}

impl Node {
    fn watch(&self, demand: Demand) {
        loop {
            self.allowance.renew(|| {
                let (info, first) = locked(&self.gauge).read().ok()?;
                *locked(&self.free_at_start) = first.free;
                granted(&info, first, demand, self.allowance.usage().client_bytes)
            });
            if !self.allowance.wait() {
                return;
            }
        }
    }
}

impl Gauge {
    fn of(access: Access, minds_replicas: bool) -> Self {
        Self {
            access,
            minds_replicas,
            left_out: Vec::new(),
            control: None,
            first: None,
            evictions: 0,
            evicted_since_start: 0,
        }
    }

    /// Returns the least free memory of the replicas of the node with this `info`, and notes those that it leaves out.
    fn free_on_replicas(&mut self, info: &Info) -> Option<u64> {
        let (online, mut least) = (replication::replicas(info), None);
        for peer in replication::replicas_in(info, |_| true) {
            let free = match (self.minds_replicas, online.contains(&peer)) {
                (false, _) => Err("the run connects only to its master"),
                (true, false) => Err("it is still synchronizing"),
                (true, true) => self.free_on(&peer),
            };
            match free {
                Ok(free) => least = least.into_iter().chain(free).min(),
                Err(why) => self.left_out.push((peer, why)),
            }
        }
        least
    }

    /// Returns the free memory of `replica`, none if it has no limit, or the reason why that is unknown.
    fn free_on(&self, replica: &Peer) -> Result<Option<u64>, &'static str> {
        let access = Access {
            peer: replica.clone(),
            timeout: REPLICA_REPLY,
            ..self.access.clone()
        };
        let read = || {
            let mut control = Control::open(&access)?.with_reply_limit(REPLICA_REPLY);
            let info = control.info()?;
            Ok::<_, TargetError>((free_memory::limit(&mut control, &info)?, info))
        };
        match read() {
            Ok((Some(0), _)) => Ok(None),
            Ok((Some(limit), info)) if info.has_field("used_memory") => {
                Ok(Some(free_memory::free_bytes(&info, limit)))
            }
            Ok(_) => Err("it does not report its memory or its limit"),
            Err(_) => Err("it did not answer INFO within a second"),
        }
    }

    fn read(&mut self) -> Result<(Info, First), TargetError> {
        let mut control = match self.control.take() {
            Some(control) => control,
            None => Control::open(&self.access)?,
        };
        let info = control.info()?;
        let evictions = info.count("evicted_keys");
        let first = match self.first {
            Some(first) => {
                self.evicted_since_start += evictions.saturating_sub(self.evictions);
                first
            }
            None => {
                // A node that hides its limit has no keys of others, or the run would have been refused.
                let limit = free_memory::limit(&mut control, &info)?.unwrap_or(0);
                First::of(&info, limit, self.free_on_replicas(&info))
            }
        };
        (self.control, self.first, self.evictions) = (Some(control), Some(first), evictions);
        Ok((info, first))
    }
}
