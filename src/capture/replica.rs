//! What a replica adds to the sample of its master: the reads that it serves, and when it last served each sampled key.

use std::time::Instant;

use super::bandwidth::Meter;
use super::node::{Answers, Reads};
use super::read_counts::ReadCounts;
use super::topology::{Server, without_advice};
use crate::node::reads;
use cachebench_loadgen::resp::value::Value;
use cachebench_model::stats::format;
use cachebench_targets::Control;

/// How far OBJECT IDLETIME may differ among keys loaded by one full sync: the LRU clock counts whole seconds, and lags.
const SYNC_SPREAD_S: f64 = 2.0;
/// If no key has been idle for so long, clients may simply read all of them all the time.
const SYNC_AGE_MIN_S: f64 = 10.0;

pub(super) struct Replica<'a> {
    pub(super) server: &'a Server,
    control: Control,
    meter: Meter<'a>,
    is_cluster_node: bool,
    /// Whether it had served too few hits before the capture to have read most of its keys.
    is_hardly_read: bool,
    /// The server's counters after our last commands, which it counts as reads too.
    counted: Reads,
    /// The reads of other clients since the start of the capture.
    pub(super) served: Reads,
    pub(super) reads: ReadCounts,
    /// It is not asked again then, but the reads that it has served until then count.
    pub(super) has_failed: bool,
}

impl<'a> Replica<'a> {
    /// Errors name the replica and the reason.
    pub(super) fn connect(server: &'a Server) -> Result<Self, String> {
        let lost = |error| failure(server, &without_advice(&error));
        let mut control = server.connect().map_err(lost)?;
        let info = control.info().map_err(lost)?;
        Ok(Self {
            server,
            control,
            is_cluster_node: info.is_cluster_node(),
            is_hardly_read: info.count("keyspace_hits") < info.keys() / 2,
            counted: Reads::of(&info)
                .ok_or_else(|| failure(server, "INFO does not count its reads"))?,
            served: Reads::default(),
            reads: ReadCounts::default(),
            has_failed: false,
            meter: Meter::start(server, info),
        })
    }

    /// The network traffic of its clients since the start of the capture, unless it can no longer be asked.
    pub(super) fn client_bytes(&mut self) -> Option<u64> {
        if self.served == Reads::default() {
            return Some(0);
        }
        let info = (!self.has_failed).then(|| self.control.info())?;
        self.meter.bytes_until(&info.ok()?)
    }

    /// Counts the reads since the last call, and notes the idle times that `keys` have here.
    pub(super) fn sample(
        &mut self,
        database: Option<u32>,
        keys: &mut [Answers],
    ) -> Result<(), String> {
        let is_used = self.served != Reads::default();
        let keys = Vec::from_iter(
            keys.iter_mut()
                .filter(|key| is_used && key.idle_s.is_some()),
        );
        let (info, database) = (
            vec![&b"INFO"[..], b"stats"],
            database.map(|number| number.to_string()),
        );
        let mut commands = vec![info.clone()];
        if !keys.is_empty() {
            commands.extend(self.is_cluster_node.then(|| vec![&b"READONLY"[..]]));
            commands.extend(
                database
                    .iter()
                    .map(|number| vec![&b"SELECT"[..], number.as_bytes()]),
            );
            commands.extend(
                keys.iter()
                    .map(|key| vec![&b"OBJECT"[..], b"IDLETIME", &key.name]),
            );
            commands.push(info);
        }
        let replies = self.control.pipeline(&commands, "OBJECT");
        let replies = replies.map_err(|error| failure(self.server, &without_advice(&error)))?;
        self.server.count_own(replies.len());
        if let Some(Value::Error(reply)) = replies.iter().find(|reply| is_refusal(reply)) {
            return Err(failure(self.server, reply));
        }
        for (key, reply) in keys.into_iter().rev().zip(replies.iter().rev().skip(1)) {
            if let Value::Integer(idle_s) = reply {
                key.on_replicas
                    .push((self.server.name(), idle_s.unsigned_abs(), Instant::now()));
            }
        }

        let served = reads(replies.first()).and_then(|before| before.since(self.counted));
        let (served, counted) = served
            .zip(reads(replies.last()))
            .ok_or_else(|| failure(self.server, "its counters were reset"))?;
        self.counted = counted;
        self.served.hits += served.hits;
        self.served.misses += served.misses;
        self.reads.add(
            Instant::now(),
            Some(self.served.hits + self.served.misses),
            0,
        );
        Ok(())
    }
}

/// Shortens the idle times of the keys that were last read on a replica. Returns a remark for each replica whose sync hides reads.
///
/// Without an LRU policy, a full sync or a restart makes all keys look as if they had just been read.
pub(super) fn merge_idle_times(
    replicas: &[Replica<'_>],
    keys: &mut [Answers],
    began: Instant,
) -> Vec<String> {
    let of_master = Vec::from_iter(keys.iter().map(|key| key.idle_s));
    let remarks = replicas.iter().filter_map(|replica| {
        let name = replica.server.name();
        let asked = Vec::from_iter(keys.iter_mut().zip(&of_master).filter_map(
            |(key, of_master)| {
                let &(_, idle_s, at) = key.on_replicas.iter().find(|one| one.0 == name)?;
                // Keys from before a disturbance were asked before `began`.
                let age_s = idle_s as f64 - at.duration_since(began).as_secs_f64()
                    + began.duration_since(at).as_secs_f64();
                Some((
                    key,
                    idle_s,
                    (age_s, (*of_master)? as f64 > idle_s as f64 + SYNC_SPREAD_S),
                ))
            },
        ));
        let synced_s = sync_age_s(
            &Vec::from_iter(asked.iter().map(|one| one.2)),
            replica.is_hardly_read,
        );
        for (key, idle_s, (age_s, _)) in asked {
            if synced_s.is_none_or(|synced_s| age_s < synced_s - SYNC_SPREAD_S) {
                key.idle_s = key.idle_s.min(Some(idle_s));
            }
        }
        Some(format!(
            "The replica {name} seems to have synced or restarted {} before the capture, so the idle times lack its earlier reads.",
            format::long_seconds(synced_s?.max(1.0).round())
        ))
    });
    remarks.collect()
}

/// The highest age, if many keys share it that are older on the master. Each item has the seconds from a key's last access on the
/// replica to the start of the capture, and whether the key is older on the master.
fn sync_age_s(keys: &[(f64, bool)], is_hardly_read: bool) -> Option<f64> {
    let oldest_s = keys.iter().map(|key| key.0).reduce(f64::max)?;
    let reset = keys
        .iter()
        .filter(|(age_s, is_older)| *is_older && *age_s >= oldest_s - SYNC_SPREAD_S);
    (reset.count() > 1 + keys.len() / 50 && (is_hardly_read || oldest_s >= SYNC_AGE_MIN_S))
        .then_some(oldest_s)
}

/// Other errors concern single keys, as while their slot moves.
fn is_refusal(reply: &Value) -> bool {
    matches!(reply, Value::Error(text) if text.starts_with("NOPERM"))
}

fn failure(server: &Server, why: &str) -> String {
    format!("{} ({why})", server.name())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sync_is_told_from_reads() {
        let ages =
            |most: u32| Vec::from_iter((0..1000).map(|key| (f64::from(key.min(most)), true)));
        assert_eq!(
            [600, 1000, 3].map(|most| sync_age_s(&ages(most), false)),
            [Some(600.0), None, None]
        );
        assert_eq!(sync_age_s(&ages(3), true), Some(3.0));
    }
}
