//! The sizes of values for requests that do not contain them, such as the reads in the output of MONITOR.

use super::request::Request;
use cachebench_model::plan::Plan;
use cachebench_model::server_memory::ServerMemory;

/// Maximum share of requests whose value size is unknown. Above it, there is a warning.
const GUESSED_MAX: f64 = 0.02;

/// The last known size of each key, for requests that do not contain it.
#[derive(Debug, Default)]
pub(super) struct ValueSizes {
    /// The server whose memory per key counts. If it is `None`, the size of a key is the length of its name and value.
    pub(super) server: Option<ServerMemory>,
    /// Whether the workload gives the values that a trace does not describe. Otherwise the sizes of the trace's other values are the
    /// best estimate.
    pub(super) has_default: bool,
    /// Whether the sizes of caches are in bytes. Otherwise no request needs a size.
    pub(super) is_needed: bool,
    /// Whether requests that do not contain a size keep the size 0.
    pub(super) keeps_unknown: bool,
    /// Whether a log writes values, whose sizes its commands tell.
    pub(super) has_writes: bool,
    /// Whether the plan only replays tables without sizes, whose writes are sent with empty values.
    lacks_column: bool,
    last: Vec<u32>,
    known: u64,
    known_bytes: u64,
    guessed: u64,
}

impl ValueSizes {
    pub(super) fn new(plan: &Plan, server: Option<ServerMemory>, is_needed: bool) -> Self {
        Self {
            server,
            has_default: plan.values.have_sizes(),
            is_needed,
            lacks_column: plan.loads().all(|load| {
                load.recorded
                    .as_ref()
                    .is_some_and(|trace| trace.lacks_sizes())
            }),
            ..Self::default()
        }
    }

    /// Returns the memory of a key whose name and string have these lengths.
    #[inline]
    pub(super) fn key_bytes(&self, name: u64, value: u64, has_ttl: bool) -> u32 {
        let of_server = |server: ServerMemory| server.key_bytes(name, value, has_ttl);
        u32::try_from(self.server.map_or(name + value, of_server)).unwrap_or(u32::MAX)
    }

    /// Gives every request without a size that of the last request for the same key, or the mean size of all keys so far.
    pub(super) fn complete(&mut self, requests: &mut [Request]) {
        if !self.is_needed || self.keeps_unknown {
            return;
        }
        for request in requests {
            let number = request.key as usize;
            if number >= self.last.len() {
                self.last.resize(number + 1, 0);
            }
            let Some(last) = self.last.get_mut(number) else {
                continue;
            };
            if request.bytes > 0 {
                *last = request.bytes;
                self.known += 1;
                self.known_bytes += u64::from(request.bytes);
            } else if *last > 0 {
                request.bytes = *last;
            } else {
                self.guessed += 1;
                request.bytes = (self.known_bytes / self.known.max(1)) as u32;
            }
        }
    }

    /// Returns a warning if the sizes of many values are unknown.
    pub(super) fn warning(&self) -> Option<String> {
        let share = self.guessed as f64 / (self.guessed + self.known).max(1) as f64;
        (self.known > 0 && share > GUESSED_MAX).then(|| {
            format!(
                "for {:.0}% of the requests, the trace does not tell the size of the value, as for keys that are only read; the \
                 mean size of the other values was used. For exact results, give cache sizes in keys, as in --capacity 14000",
                share * 100.0
            )
        })
    }

    /// Whether the sizes of caches are in bytes, but no request so far has contained the size of its value.
    pub(super) fn are_missing(&self) -> bool {
        let has_none = self.known == 0 && !self.has_writes && !self.last.is_empty();
        self.is_needed && (has_none || self.lacks_column && !self.has_default)
    }
}
