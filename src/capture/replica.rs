//! What a replica adds to the sample of its master: the reads that it serves, and when it last served each sampled key.

use std::time::Instant;

use super::bandwidth::Meter;
use super::node::{Answers, Reads};
use super::read_counts::ReadCounts;
use super::topology::{Server, without_advice};
use cachebench_loadgen::resp::value::Value;
use cachebench_runner::InfoExt as _;
use cachebench_runner::targets::{Control, Info};

pub(super) struct Replica<'a> {
    pub(super) server: &'a Server,
    control: Control,
    meter: Meter<'a>,
    is_cluster_node: bool,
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

    /// Counts the reads since the last call, and shortens the idle times of those `keys` that were last read here.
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
                key.idle_s = key.idle_s.min(Some(idle_s.unsigned_abs()));
            }
        }
        let reads = |reply: Option<&Value>| Reads::of(&Info::parse(reply?.text()?));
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

/// Other errors concern single keys, as while their slot moves.
fn is_refusal(reply: &Value) -> bool {
    matches!(reply, Value::Error(text) if text.starts_with("NOPERM"))
}

fn failure(server: &Server, why: &str) -> String {
    format!("{} ({why})", server.name())
}
