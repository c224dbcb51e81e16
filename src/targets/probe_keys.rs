//! Looks up at the end of a run which of its keys still exist. In a cluster, some nodes may be down at that time.

use std::time::{Duration, Instant};

use super::memcached::extstore::remove_dead_keys;
use super::{Control, Kind, RunningTarget, TargetError};
use cachebench_loadgen::resp::value::Value;
use cachebench_loadgen::{Access, Held, LoadError, StopFlag, StoredValue, read_back, read_cells};
use cachebench_loadgen::{
    run_for_each_key, run_for_each_key_of_full_server, window_of_full_server,
};
use cachebench_model::plan::Operation;
use cachebench_traffic::KeyNames;
use cachebench_traffic::phase::encode::Encoder;

/// Error replies of a cluster in which some nodes are down or starting.
const NODE_DOWN_ERRORS: [&str; 7] = [
    "CLUSTERDOWN",
    "LOADING",
    "MASTERDOWN",
    "MOVED",
    "TRYAGAIN",
    "node_lost",
    "node_unreachable",
];

/// The directive that lets a cluster node answer reads while other slots have no master.
const READS_WHEN_DOWN: &str = "cluster-allow-reads-when-down";

impl RunningTarget {
    /// Returns for each key number whether the key exists, or `None` if the key's cluster node is down. This does not
    /// change the last access of the keys, unless only a read shows whether the server has their values.
    ///
    /// # Errors
    ///
    /// When the server does not reply, or when the user stops the run.
    pub fn present(&mut self, interrupt: &StopFlag) -> Result<Vec<Option<bool>>, TargetError> {
        let look_up = if self.raise_limit_for_lookup()? {
            run_for_each_key
        } else if self.access.cluster.is_none() {
            return self.present_without_new_connection(interrupt);
        } else {
            run_for_each_key_of_full_server
        };
        let lookup = self.lookup(interrupt);
        let encoder = Encoder::without_values(&self.keys, &lookup);
        match look_up(
            &self.access,
            &encoder,
            0..self.keys.count,
            self.limits.reply,
            interrupt,
        ) {
            Err(LoadError::KeyCommand(why))
                if NODE_DOWN_ERRORS.iter().any(|sign| why.starts_with(sign)) =>
            {
                let keys: Vec<u64> = (0..self.keys.count).collect();
                let found = self.read_back(&lookup, &keys, interrupt)?;
                let is_there = |found| match found {
                    StoredValue::Unread => None,
                    found => Some(found != StoredValue::Missing),
                };
                Ok(found.into_iter().map(is_there).collect())
            }
            found => Ok(found?.into_iter().map(Some).collect()),
        }
    }

    /// Looks the keys up on the connection that is open anyway, because a full server would evict keys for the buffers of another one.
    fn present_without_new_connection(
        &mut self,
        interrupt: &StopFlag,
    ) -> Result<Vec<Option<bool>>, TargetError> {
        let (names, count) = (KeyNames::new(&self.keys), self.keys.count);
        let window = window_of_full_server(count);
        let mut present = Vec::new();
        let mut batch = vec![Vec::new(); window as usize];
        for first in (0..count).step_by(window as usize) {
            if interrupt.is_stopped() {
                return Err(LoadError::Cancelled.into());
            }
            batch.truncate((count - first) as usize);
            for (key, name) in (first..).zip(&mut batch) {
                name.clear();
                names.append(key, name);
            }
            let commands: Vec<_> = batch
                .iter()
                .map(|name| vec![&b"EXISTS"[..], name])
                .collect();
            for reply in self.control.pipeline(&commands, "EXISTS")? {
                if let Value::Error(text) = reply {
                    return Err(LoadError::KeyCommand(text).into());
                }
                present.push(Some(reply != Value::Integer(0)));
            }
        }
        Ok(present)
    }

    /// Prepares a lookup of the keys, and returns the operation that finds exactly those that can be read.
    pub(super) fn lookup(&self, interrupt: &StopFlag) -> Operation {
        let is_honest = |node: &Access| remove_dead_keys(node, interrupt);
        match !self.access.wire().is_memcached() || self.access.nodes().iter().all(is_honest) {
            true => Operation::exists(),
            false => Operation::get(),
        }
    }

    /// Sends `operation`, such as GET, for each key number in `keys`, and returns what is stored there, in the same order. If the
    /// cluster is still recovering, waits and tries again. If an embedded cluster does not recover, its remaining nodes are configured
    /// to answer reads and asked again.
    ///
    /// # Errors
    ///
    /// When the server does not reply, or when the user stops the run.
    pub fn read_back(
        &self,
        operation: &Operation,
        keys: &[u64],
        interrupt: &StopFlag,
    ) -> Result<Vec<StoredValue>, LoadError> {
        let encoder = Encoder::without_values(&self.keys, operation);
        let ask = |keys: &[u64], waits| read_back(&self.access, &encoder, keys, waits, interrupt);
        self.ask_patiently(keys, ask, &StoredValue::Unread)
    }

    fn ask_patiently<Q: Clone, T: PartialEq>(
        &self,
        keys: &[Q],
        ask: impl Fn(&[Q], (Duration, Duration)) -> Result<Vec<T>, LoadError>,
        unread: &T,
    ) -> Result<Vec<T>, LoadError> {
        let mut found = ask(keys, (self.limits.reply, self.limits.unreachable))?;
        let open = keys
            .iter()
            .zip(&mut found)
            .filter(|(_, found)| **found == *unread);
        let (keys, places): (Vec<Q>, Vec<&mut T>) =
            open.map(|(key, place)| (key.clone(), place)).unzip();
        if !keys.is_empty() && matches!(self.kind, Kind::Cluster(_)) {
            self.allow_reads_when_down();
            let again = ask(&keys, (self.limits.reply, Duration::ZERO))?;
            places
                .into_iter()
                .zip(again)
                .for_each(|(place, now)| *place = now);
        }
        Ok(found)
    }

    fn allow_reads_when_down(&self) {
        for node in self.access.nodes() {
            // CONFIG SET fails for a node that is down, so the error is ignored.
            let _ =
                Control::open(&node).and_then(|mut node| node.configure(READS_WHEN_DOWN, "yes"));
        }
    }
}

impl RunningTarget {
    /// Like [`Self::read_back`], for commands with these words.
    pub fn read_cells(
        &self,
        commands: &[Vec<&[u8]>],
        interrupt: &StopFlag,
    ) -> Result<Vec<Option<(Held, Instant)>>, LoadError> {
        self.ask_patiently(
            commands,
            |commands, waits| read_cells(&self.access, commands, waits, interrupt),
            &None,
        )
    }
}
