//! Finds out when a server evicts keys, by asking for a sample of them again and again.
//!
//! MEMORY USAGE is no access for the eviction policy, like EXISTS. Unlike EXISTS, it counts no hit or miss, and removes no expired key.

use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::admin_connection::Control;
use super::error::{TargetError, while_doing};
use cachebench_loadgen::Access;
use cachebench_loadgen::resp::value::Value;
use cachebench_model::plan::KeySpace;
use cachebench_traffic::KeyNames;
use cachebench_traffic::fates::{KeyFates, SharedFates, When};

/// The rounds of polls within the usual eviction age, and the shortest and the longest time between two.
const ROUNDS_PER_AGE: u32 = 8;
const PERIODS: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));
/// Between two rounds, the keys that are about to expire are polled this often. Those that are evicted after their last poll count as
/// expired, and if the eviction age is near the TTL, that is a percent of them in each tick.
const TICK: Duration = Duration::from_millis(20);
/// The replies to more commands would not fit into the smallest reply buffer of Redis, and could evict keys.
const BATCH: usize = 128;
const NAME: &str = "MEMORY USAGE";

/// A connection to each node, which the first poll there opens.
pub(super) struct Poller {
    access: Access,
    nodes: Vec<Control>,
    names: KeyNames,
}

impl Poller {
    /// Polls one key at once, so that the server allocates the memory for that before it is full.
    pub(super) fn open(access: &Access, keys: &KeySpace) -> Result<Self, TargetError> {
        let nodes = access.nodes();
        let mut poller = Self {
            access: access.clone(),
            nodes: nodes
                .iter()
                .map(Control::without_ping)
                .collect::<Result<_, _>>()?,
            names: KeyNames::new(keys),
        };
        poller.poll(&[0], &mut |_, _, _| ())?;
        Ok(poller)
    }

    /// Calls `tell` for each batch, with its start, its keys and whether they exist.
    fn poll(
        &mut self,
        keys: &[u64],
        tell: &mut impl FnMut(Instant, &[u64], &[Value]),
    ) -> Result<(), TargetError> {
        let map = match &self.access.cluster {
            Some(map) if self.nodes.len() > 1 => Some((map, map.router())),
            _ => None,
        };
        let mut by_node = vec![(Vec::new(), Vec::new()); self.nodes.len()];
        for key in keys {
            let mut name = Vec::new();
            self.names.append(*key, &mut name);
            let node = map
                .as_ref()
                .map_or(0, |(map, router)| map.owner(router.slot(&name)));
            if let Some((keys, names)) = by_node.get_mut(node) {
                keys.push(*key);
                names.push(name);
            }
        }
        for (node, (keys, names)) in self.nodes.iter_mut().zip(&by_node) {
            for (keys, names) in keys.chunks(BATCH).zip(names.chunks(BATCH)) {
                let commands: Vec<_> = names
                    .iter()
                    .map(|name| vec![&b"MEMORY"[..], b"USAGE", name])
                    .collect();
                let sent = Instant::now();
                let replies = node.pipeline(&commands, NAME)?;
                if let Some(Value::Error(text)) = replies
                    .iter()
                    .find(|reply| matches!(reply, Value::Error(_)))
                {
                    return Err(super::admin_connection::rejected(NAME, text));
                }
                tell(sent, keys, &replies);
            }
        }
        Ok(())
    }

    /// Redis 7 frees the buffer of an idle connection, which would make room for more keys than in the calibration.
    pub(super) fn keep_buffers(&mut self) {
        for node in &mut self.nodes {
            // The next poll reports a server that does not answer.
            let _ = node.ask::<()>(&["PING"]);
        }
    }

    fn run(
        &mut self,
        fates: &SharedFates,
        origin: Instant,
        stop: &Receiver<()>,
    ) -> Result<(), TargetError> {
        let since_us = |at: Instant| at.saturating_duration_since(origin).as_micros() as u64;
        let mut next_round = Instant::now() + PERIODS.0;
        let mut polled_writes = 0;
        while stop.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
            let began = Instant::now();
            let is_round = began >= next_round;
            let due = |fates: &mut KeyFates| {
                if is_round {
                    fates.keys_to_poll(since_us(began))
                } else {
                    fates.keys_about_to_expire(since_us(began)..since_us(began + TICK * 3 / 2))
                }
            };
            let Some((keys, writes, age_us)) =
                fates.with(|fates| (due(fates), fates.writes(), fates.usual_age_us()))
            else {
                break;
            };
            let mut tell = |sent: Instant, keys: &[u64], replies: &[Value]| {
                let when = When {
                    sent_us: since_us(sent),
                    answered_us: since_us(Instant::now()),
                };
                let is_present = replies
                    .iter()
                    .map(|reply| *reply != Value::Nil)
                    .chain(std::iter::repeat(true));
                fates.with(|fates| {
                    keys.iter()
                        .zip(is_present)
                        .for_each(|(key, is_present)| fates.looked_up(*key, when, is_present))
                });
            };
            // Without writes nothing is evicted, so no keys are polled during pauses and phases that only read.
            if polled_writes == writes {
                tell(began, &keys, &[]);
                if is_round {
                    self.keep_buffers();
                }
            } else {
                self.poll(&keys, &mut tell)?;
            }
            if is_round {
                let age = age_us.map_or_else(|| origin.elapsed(), Duration::from_micros);
                next_round = Instant::now() + (age / ROUNDS_PER_AGE).clamp(PERIODS.0, PERIODS.1);
                polled_writes = writes;
            }
        }
        Ok(())
    }
}

/// The thread that polls. It ends when this value is dropped.
#[derive(Debug)]
pub struct KeyPolls {
    stop: Sender<()>,
    thread: JoinHandle<Result<(), TargetError>>,
}

impl KeyPolls {
    /// # Errors
    ///
    /// When the server does not answer a poll.
    pub fn start(
        access: &Access,
        keys: &KeySpace,
        fates: SharedFates,
        origin: Instant,
    ) -> Result<Self, TargetError> {
        let (mut poller, (stop, stopped)) = (Poller::open(access, keys)?, channel());
        let thread = thread::Builder::new().spawn(move || poller.run(&fates, origin, &stopped));
        let thread = thread.map_err(while_doing("starting a thread"))?;
        Ok(Self { stop, thread })
    }

    /// # Errors
    ///
    /// When a poll has failed.
    pub fn stop(self) -> Result<(), TargetError> {
        drop(self.stop);
        self.thread
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}
