//! Computes how requests were distributed over keys, and the optimal hit ratio. Since all random choices come from the
//! seed, the requests are generated again after the last phase, so the load generator does not have to count them.

use crate::model::plan::{Effect, Load, Operation, RecordedTrace};
use crate::model::recording::records::{Census, Drawn, Ideal, PhaseRecord};
use crate::model::stats::format;
use crate::requests::phase::phase_traffic::PhaseTraffic;
use crate::requests::phase::requested_keys::RegeneratedRequests;
use crate::requests::traces;
use crate::requests::traffic;
use crate::requests::traffic::belady::{Cache, ExistingKeys, Use, optimal_hits};
use crate::requests::traffic::key_frequency::key_frequencies;

/// Maximum number of requests in a phase for which requests per key are counted. This takes one or two seconds.
const COUNTED_MAX: u64 = 1 << 27;
/// Maximum number of requests in a phase for which the optimal hit ratio is computed. This takes one or two seconds and
/// 32 MiB of memory.
pub(super) const FORESEEN_MAX: u64 = 1 << 23;
/// Maximum number of requests of a trace that are analysed. If all of its keys are different, this takes up to 200 MiB.
pub(super) const RETRACED_MAX: u64 = 1 << 22;
/// Maximum number of keys in a workload for which requests per key are counted. Memory is only used for keys that occur
/// in requests.
pub(super) const KEYS_MAX: u64 = 1 << 26;

/// The measured hit ratio may exceed the computed optimum by this much, because with several connections the requests
/// arrive in a slightly different order than computed here.
const ORDER: f64 = 0.01;

/// The keys that the server can store, and those that it may have contained at the start.
#[derive(Debug, Clone, Copy)]
pub(super) struct Held {
    /// Number of keys that fit into the server; `None` if all written keys fit, or if the number is unknown.
    pub(super) room: Option<u64>,
    /// Whether the server may have contained keys before the first request.
    pub(super) before: bool,
}

/// Whether the keys that are drawn for the requests of `load` do not tell which keys it uses, as with `LPOP queue`.
pub(super) fn has_other_keys(load: &Load) -> bool {
    let mut operations = load.operations.iter();
    load.recorded.is_none()
        && load.fan_out.is_none()
        && (operations.clone().any(|one| one.draws() > 0)
            || !operations.any(Operation::uses_its_key))
}

/// Analyses the phases of a repetition in their order, because each phase finds the keys of earlier ones.
pub(super) struct RequestAnalysis {
    /// Number of keys that fit into the server; `None` if all keys fit.
    room: Option<u64>,
    keys: usize,
    made: ExistingKeys,
    /// Whether no phase has been analysed yet.
    is_fresh: bool,
    /// The most requested key of the phase that was analysed last.
    hottest: Option<u64>,
}

impl RequestAnalysis {
    /// Creates an analysis for a key space of `keys` keys.
    pub(super) fn new(held: Held, keys: u64) -> Self {
        let keys = keys.min(KEYS_MAX) as usize;
        let mut drawing = Self {
            room: held.room,
            keys,
            made: ExistingKeys::none(keys),
            is_fresh: true,
            hottest: None,
        };
        if held.before {
            drawing.assume_all_present();
        }
        drawing
    }

    /// Returns the most requested key of the phase that was analysed last. `None` if the keys were not counted.
    pub(super) fn hottest(&self) -> Option<u64> {
        self.hottest
    }

    /// Assumes that all keys may exist from now on, because parallel phases write them in an unknown order.
    pub(super) fn assume_all_present(&mut self) {
        self.made = ExistingKeys::all(self.keys);
        self.is_fresh = false;
    }

    /// Analyses the requests of the phase in `traffic`. `taken` is the number of requests that each worker has sent.
    pub(super) fn phase(&mut self, traffic: &PhaseTraffic<'_>, taken: &[u64]) -> Drawn {
        let requests = taken.iter().sum();
        let is_first = std::mem::replace(&mut self.is_fresh, false);
        self.hottest = None;
        if let Some(recorded) = &traffic.load.recorded {
            self.made = ExistingKeys::all(self.keys);
            return self.retraced(recorded, traffic, requests, is_first);
        }
        let mut drawn = Drawn {
            requests,
            census: None,
            ideal: None,
            left_out: left_out(requests, traffic.keys.count),
        };
        if requests <= COUNTED_MAX && traffic.keys.count <= KEYS_MAX {
            let fits = drawn.left_out.is_none() && self.cache(traffic).room >= self.keys;
            let (counts, best) = self.counts(traffic, taken, fits);
            drawn.ideal = self.best(best, self.keys);
            let counted = (0_u64..).zip(&counts);
            self.hottest = counted.max_by_key(|(_, count)| **count).map(|(key, _)| key);
            drawn.census = key_frequencies(counts).map(recorded_census);
            if fits {
                return drawn;
            }
        }
        if drawn.left_out.is_none() {
            drawn.ideal = self.optimal_hits(traffic, taken);
        } else {
            // It is unknown which keys this phase has written, so later phases may find all keys.
            self.made = ExistingKeys::all(self.keys);
        }
        drawn
    }

    /// Analyses a phase that replays a trace. The keys of the trace are not those of the key space. They may already
    /// exist, unless this is the first phase.
    fn retraced(
        &self,
        recorded: &RecordedTrace,
        traffic: &PhaseTraffic<'_>,
        requests: u64,
        is_first: bool,
    ) -> Drawn {
        let mut drawn = Drawn {
            requests,
            census: None,
            ideal: None,
            left_out: Some(
                "no distribution over keys, because the trace could not be read again after the phase"
                    .to_owned(),
            ),
        };
        if requests > RETRACED_MAX {
            drawn.left_out = Some(format!(
                "no distribution over keys, because the phase replayed more than {} requests (`limit: 4M` avoids this)",
                format::count(RETRACED_MAX)
            ));
            return drawn;
        }
        if let Some(uses) = traces::uses(recorded, requests) {
            let mut counts = vec![0; uses.keys];
            for (key, _) in &uses.list {
                if let Some(count) = counts.get_mut(*key as usize) {
                    *count += 1;
                }
            }
            let mut made = if is_first {
                ExistingKeys::none(uses.keys)
            } else {
                ExistingKeys::all(uses.keys)
            };
            let meant = || {
                uses.list
                    .iter()
                    .filter_map(|(key, what)| Some((*key, (*what)?)))
            };
            drawn.census = key_frequencies(counts).map(recorded_census);
            let best = optimal_hits(meant, uses.keys, self.cache(traffic), &mut made);
            drawn.ideal = self.best(best, uses.keys);
            drawn.left_out = None;
        }
        drawn
    }

    fn cache(&self, traffic: &PhaseTraffic<'_>) -> Cache {
        let room = self.room.and_then(|room| usize::try_from(room).ok());
        Cache {
            room: room.unwrap_or(usize::MAX),
            fills: followers(traffic.load).any(|one| may_make(one.effect)),
        }
    }

    fn best(&self, best: traffic::belady::Ideal, keys: usize) -> Option<Ideal> {
        (best.reads > 0).then(|| Ideal {
            room_keys: self.room.unwrap_or(keys as u64),
            hit_ratio: best.hits as f64 / best.reads as f64,
        })
    }

    /// Returns for each key how many requests the phase has sent. If the cache `fits` all keys, the same pass finds the optimal hits.
    fn counts(
        &mut self,
        traffic: &PhaseTraffic<'_>,
        taken: &[u64],
        fits: bool,
    ) -> (Vec<u64>, traffic::belady::Ideal) {
        let (mut counts, mut best) = (vec![0; self.keys], traffic::belady::Ideal::default());
        let fills = self.cache(traffic).fills;
        for (key, used) in RegeneratedRequests::of(traffic, taken) {
            let Some(count) = counts.get_mut(key as usize) else {
                continue;
            };
            *count += 1;
            if let Some(used) = used.filter(|_| fits) {
                best.count_without_eviction((key as u32, used), fills, &mut self.made);
            }
        }
        (counts, best)
    }

    fn optimal_hits(&mut self, traffic: &PhaseTraffic<'_>, taken: &[u64]) -> Option<Ideal> {
        let cache = self.cache(traffic);
        let uses = || RegeneratedRequests::of(traffic, taken).filter_map(numbered);
        let best = optimal_hits(uses, self.keys, cache, &mut self.made);
        self.best(best, self.keys)
    }
}

/// Returns the operations of `load` that follow another one, such as a write after a miss.
fn followers(load: &Load) -> impl Iterator<Item = &Operation> {
    let follows = load.operations.iter().filter_map(|one| one.follow);
    follows.filter_map(|follow| load.operations.get(follow.operation))
}

/// Whether an operation with this effect can create a key.
fn may_make(effect: Effect) -> bool {
    matches!(effect, Effect::Write | Effect::Other)
}

/// Removes the optimal hit ratio from `record` if it is not an upper bound. This happens if keys expire or if reads
/// follow other requests, because the computation ignores both.
pub(super) fn drop_invalid_optimum(record: &mut PhaseRecord, load: &Load, expired: u64) {
    let reads = record.hits + record.misses;
    let measured = record.hits as f64 / reads.max(1) as f64;
    let Some(drawn) = &mut record.drawn else {
        return;
    };
    if record.application.is_some() {
        // An application has several caches, of which each gets a part of the requests.
        drawn.ideal = None;
    }
    let Some(ideal) = &mut drawn.ideal else {
        return;
    };
    let searches = record.operations_by_kind.get("searches");
    let why = if expired > 0 {
        "no optimal hit ratio, because keys expired"
    } else if load.recorded.is_some() && searches.is_some_and(|count| *count > 0) {
        "no optimal hit ratio, because the log reads more than whole strings; `cachebench simulate --policy belady` computes it"
    } else if followers(load).any(|one| one.effect.may_miss()) {
        "no optimal hit ratio, because some reads are sent after another operation (`on_miss` or `then`)"
    } else if measured > ideal.hit_ratio + ORDER {
        "no optimal hit ratio, because some hits were on keys that this run did not write"
    } else {
        ideal.hit_ratio = ideal.hit_ratio.max(measured);
        return;
    };
    drawn.ideal = None;
    drawn.left_out = Some(why.to_owned());
}

fn recorded_census(census: traffic::key_frequency::Census) -> Census {
    Census {
        distinct: census.distinct,
        hottest_share: census.hottest_share,
        hottest_percent_share: census.hottest_percent_share,
        exponent: census.exponent,
    }
}

fn numbered((key, meaning): (u64, Option<Use>)) -> Option<(u32, Use)> {
    Some((u32::try_from(key).ok()?, meaning?))
}

/// Returns a message if a phase has too many requests or keys for a complete analysis.
fn left_out(requests: u64, keys: u64) -> Option<String> {
    if keys > KEYS_MAX {
        Some(format!(
            "no distribution over keys, because the workload has more than {} keys",
            format::count(KEYS_MAX)
        ))
    } else if requests > COUNTED_MAX {
        Some(format!(
            "no distribution over keys, because the phase sent more than {} requests",
            format::count(COUNTED_MAX)
        ))
    } else if requests > FORESEEN_MAX {
        Some(format!(
            "no optimal hit ratio, because the phase sent more than {} requests",
            format::count(FORESEEN_MAX)
        ))
    } else {
        None
    }
}
