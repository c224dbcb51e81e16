//! Brings the results of a repetition to part 1.
//!
//! Every other part writes its results after each phase, so that those of a lost part are kept up to its last complete
//! phase. At the end of the repetition, it also writes when it accessed each key, in blocks of keys.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::meeting_server::KEPT_S;
use super::{Meeting, PartsError, name};
use cachebench_loadgen::KeyHistory;
use cachebench_model::recording::records::Repetition;
use cachebench_model::recording::warning::Warning;

/// Number of keys whose accesses are sent at once. A block takes up to 55 MB before compression.
const BLOCK_KEYS: usize = 1 << 16;
/// Maximum size in bytes of a block after decompression. The first one can have a journal of writes too.
const BLOCK_BYTES: usize = 512 << 20;
/// Maximum size in bytes of the results of a part after decompression.
const RESULTS_BYTES: usize = 512 << 20;
/// The compression level of zstd. Higher levels save little here.
const LEVEL: i32 = 1;

/// The results of one part in one repetition.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Contribution {
    /// Number of the repetition, counted from 1 over all variants.
    pub(crate) number: u64,
    /// The measurements of the part.
    pub(crate) repetition: Repetition,
    /// For each phase, the number of requests of each worker, in the order of the numbers of all parts' workers.
    pub(crate) taken: Vec<Vec<u64>>,
    /// All warnings of this part since the start of the run.
    pub(crate) warnings: Vec<Warning>,
}

impl Meeting {
    /// Writes the results of this part, in place of earlier ones.
    ///
    /// # Errors
    ///
    /// When the meeting server cannot be used, or has no memory for the results.
    pub(crate) fn submit(&mut self, contribution: &Contribution) -> Result<(), PartsError> {
        let bytes = serde_json::to_vec(contribution).unwrap_or_default();
        let key = self.results_key(self.rank);
        self.store(&key, &bytes)
    }

    /// Writes when this part accessed each of `count` keys, and what it wrote.
    ///
    /// # Errors
    ///
    /// See [`Self::hand_in`].
    pub(crate) fn hand_in_history(
        &mut self,
        history: &KeyHistory,
        count: u64,
    ) -> Result<(), PartsError> {
        for (number, range) in blocks(count) {
            let key = self.history_key(self.rank, number);
            let bytes = history.encode(range);
            self.store(&key, &bytes)?;
        }
        Ok(())
    }

    /// Takes the results of part `rank` in the repetition `number` from the meeting server, and adds when it accessed each
    /// of `count` keys to `history`. `None` if the part has completed no phase, or if the server has lost some of this data.
    ///
    /// # Errors
    ///
    /// When the meeting server cannot be used.
    pub(crate) fn results_of(
        &mut self,
        rank: u32,
        number: u64,
        history: &mut KeyHistory,
        count: u64,
    ) -> Result<Option<Contribution>, PartsError> {
        let key = self.results_key(rank);
        let found = self.load(&key, RESULTS_BYTES)?;
        self.server.ask::<()>(&["DEL", &key])?;
        let found = found.and_then(|bytes| serde_json::from_slice::<Contribution>(&bytes).ok());
        let found = found.filter(|contribution| contribution.number == number);
        let is_complete = self.collect_history(rank, history, count)?;
        // A lost part has handed in the results of its phases, but not when it accessed the keys.
        let found = found.filter(|_| is_complete || self.is_lost(rank));
        if found.is_some() {
            self.collected.insert(rank);
        }
        Ok(found)
    }

    /// Adds when part `rank` accessed each of `count` keys to `history`, and deletes this data from the meeting server. Returns
    /// whether all of it was there.
    fn collect_history(
        &mut self,
        rank: u32,
        history: &mut KeyHistory,
        count: u64,
    ) -> Result<bool, PartsError> {
        let error: Duration = self.clock_error();
        let mut is_complete = true;
        for (number, range) in blocks(count) {
            let key = self.history_key(rank, number);
            match self.load(&key, BLOCK_BYTES)? {
                Some(bytes) => history.merge_encoded(range, &bytes, error),
                None => is_complete = false,
            }
            self.server.ask::<()>(&["DEL", &key])?;
        }
        Ok(is_complete)
    }

    /// Tells part `rank` that its results have not arrived, so that it saves them itself.
    ///
    /// # Errors
    ///
    /// When the meeting server cannot be used.
    pub(crate) fn report_missing(&mut self, rank: u32) -> Result<(), PartsError> {
        let why = format!(
            "part 1 has not received all results of this part, {}, from the meeting server {}, so they are missing in its report",
            name(rank, self.size()),
            self.server.url()
        );
        self.leave_out(rank, &why)
    }

    fn results_key(&self, rank: u32) -> String {
        self.server.own_key(&format!("results:{rank}"))
    }

    fn history_key(&self, rank: u32, block: usize) -> String {
        self.server.own_key(&format!("history:{rank}:{block}"))
    }

    fn store(&mut self, key: &str, bytes: &[u8]) -> Result<(), PartsError> {
        let packed = zstd::bulk::compress(bytes, LEVEL).unwrap_or_default();
        let length = (bytes.len() as u64).to_le_bytes();
        let value = [&length[..], &packed].concat();
        let words = [b"SET", key.as_bytes(), &value, b"EX", KEPT_S.as_bytes()];
        self.server.send(&words, "SET")
    }

    fn load(&mut self, key: &str, most: usize) -> Result<Option<Vec<u8>>, PartsError> {
        let words = [b"GET", key.as_bytes()];
        let Some(value) = self.server.send::<Option<Vec<u8>>>(&words, "GET")? else {
            return Ok(None);
        };
        let Some((length, packed)) = value.split_first_chunk() else {
            return Ok(None);
        };
        let length = usize::try_from(u64::from_le_bytes(*length)).unwrap_or(usize::MAX);
        Ok(zstd::bulk::decompress(packed, length.min(most)).ok())
    }
}

/// Returns the blocks of `count` keys, each with its number.
fn blocks(count: u64) -> impl Iterator<Item = (usize, std::ops::Range<usize>)> {
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    let starts = (0..count).step_by(BLOCK_KEYS);
    let ranges = starts.map(move |start| start..count.min(start + BLOCK_KEYS));
    ranges.enumerate()
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::net::TcpListener;

    use super::super::meeting_server::MeetingServer;
    use super::super::server_clock::ServerClock;
    use super::*;
    use cachebench_loadgen::StopFlag;
    use cachebench_model::plan::Endpoint;
    use cachebench_targets::LocalMeetingServer;

    fn part(rank: u32, endpoint: &Endpoint) -> Meeting {
        let mut server = MeetingServer::connect(endpoint, "run").unwrap();
        Meeting {
            clock: ServerClock::read(&mut server).unwrap(),
            server,
            rank,
            members: Vec::new(),
            lost: Vec::new(),
            silent: BTreeMap::new(),
            collected: BTreeSet::new(),
            interrupt: StopFlag::new(),
            has_ended: false,
            heartbeat: None,
            _local: None,
        }
    }

    /// Without all accesses and writes of a part, its increments would look like duplicates.
    #[test]
    fn results_without_all_accesses_count_as_missing() {
        let free = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("redis://{}", free.local_addr().unwrap());
        drop(free);
        let endpoint = cachebench_workload::endpoint(&url).unwrap();
        let _server = LocalMeetingServer::launch(&endpoint).unwrap();
        let (mut first, mut second) = (part(0, &endpoint), part(1, &endpoint));
        let (mut history, count) = (KeyHistory::default(), BLOCK_KEYS as u64 + 1);
        let results = Contribution {
            number: 1,
            ..Contribution::default()
        };
        for evicted in [
            None,
            Some(second.history_key(1, 1)),
            Some(second.results_key(1)),
        ] {
            second.submit(&results).unwrap();
            second.hand_in_history(&history, count).unwrap();
            if let Some(key) = &evicted {
                second.server.ask::<()>(&["DEL", key]).unwrap();
            }
            let found = first.results_of(1, 1, &mut history, count).unwrap();
            assert_eq!(found.is_none(), evicted.is_some(), "{evicted:?}");
        }
    }
}
