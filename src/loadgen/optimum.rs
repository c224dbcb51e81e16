//! Gives a phase its optimal hit ratio: the best that a cache of the same size could have reached, or none if that is not known.

use super::key_statistics::FORESEEN_MAX;
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::plan::{Argument, ArgumentPart, Effect, Load, Operation, Plan, TraceFormat};
use cachebench_model::recording::records::{Ideal, PhaseRecord, Sample};
use cachebench_model::stats::format;
use cachebench_traffic::belady::Use;
use cachebench_traffic::optimum::{Budget, Requests, Step};

/// The measured hit ratio may exceed the computed optimum by this much, because with several connections the requests
/// arrive in a slightly different order than computed here.
const ORDER: f64 = 0.01;

/// Why a phase has no optimal hit ratio.
pub enum NoOptimum {
    Unknown(String),
    Bounded { at_most: f64, budget: Budget },
}

impl From<&str> for NoOptimum {
    fn from(why: &str) -> Self {
        Self::Unknown(why.to_owned())
    }
}

impl NoOptimum {
    pub fn sentence(&self, phase: &str) -> String {
        match self {
            Self::Unknown(why) => format!("the optimum is unknown, because {why}"),
            Self::Bounded { at_most, budget } => {
                let advice = match budget {
                    Budget::Detail => format!(
                        " (to allow a few seconds for it, name `{phase}.ideal_hit_ratio` in `answer`)"
                    ),
                    Budget::Asked => String::new(),
                };
                format!(
                    "the optimal hit ratio is at most {}; the exact value takes too long to find, because not every miss is \
                     followed by a write{advice}",
                    format::percent(*at_most)
                )
            }
        }
    }
}

/// The work that the optimum of the phase with this index may take.
pub fn budget(plan: &Plan, phase: usize) -> Budget {
    let optimum = AnyMetric::Phase(phase, Part::Whole, PhaseMeasure::IdealHitRatio);
    // A gate can generate requests again to find the optimum later, but a trace may be gone.
    if plan.has_trace() || plan.named_metrics().any(|metric| metric == optimum) {
        Budget::Asked
    } else {
        Budget::Detail
    }
}

/// Follows the keys through the phases of a repetition, because each phase finds those of earlier ones.
pub struct Optimum {
    /// Number of keys that fit into the server; `None` if it has kept all.
    room: Option<u64>,
    /// The error says why it is unknown which keys exist.
    requests: Result<Requests, String>,
    /// Whether the keys so far are those of traces, which are numbered apart from generated ones.
    is_of_traces: Option<bool>,
    is_parallel: bool,
    /// For each operation of the phase, whether a write follows it.
    fills: Vec<bool>,
    in_flight: u64,
    sent: u64,
}

impl Optimum {
    pub(crate) fn new(room: Option<u64>, keys: usize) -> Self {
        let requests = Ok(Requests::new(room.map_or(0, |_| keys)));
        Self {
            room,
            requests,
            is_of_traces: None,
            is_parallel: false,
            fills: Vec::new(),
            in_flight: 1,
            sent: 0,
        }
    }

    /// Whether the order of the requests matters, because the server has evicted keys.
    pub(crate) fn needs_requests(&self) -> bool {
        self.room.is_some() && self.requests.is_ok()
    }

    /// From now on, it is unknown which keys exist.
    pub fn lose_track(&mut self, why: &str) {
        if self.requests.is_ok() {
            self.requests = Err(why.to_owned());
        }
    }

    pub fn begin_phase(
        &mut self,
        load: &Load,
        record: &PhaseRecord,
        requests: u64,
        is_parallel: bool,
    ) {
        let format = load.recorded.as_ref().map(|trace| &trace.format);
        let follower = |one: &Operation| load.operations.get(one.follow?.operation);
        let is_foreseeable = |one: &Operation| {
            has_certain_effect(one)
                && follower(one).is_none_or(|next| match next.effect {
                    Effect::Write => one.effect.may_miss() || one.effect == Effect::Write,
                    other => other != Effect::Delete,
                })
        };
        if format == Some(&TraceFormat::Monitor) || load.reacts() {
            self.lose_track("the commands of a log depend on what they find; `cachebench simulate --policy belady` computes it");
        } else if *self.is_of_traces.get_or_insert(format.is_some()) != format.is_some() {
            self.lose_track("traces and generated requests may share keys");
        } else if format.is_none() && !load.operations.iter().all(is_foreseeable) {
            self.lose_track("it is unknown which keys some commands create or remove");
        } else if record.errors.keys().any(|kind| kind != "OOM") {
            self.lose_track("requests failed");
        } else if requests > FORESEEN_MAX {
            self.lose_track(&format!(
                "a phase sent more than {} requests",
                format::count(FORESEEN_MAX)
            ));
        }
        self.requests.iter_mut().for_each(Requests::keep_only_keys);
        let fills = |one| follower(one).is_some_and(|next| next.effect == Effect::Write);
        self.fills = load.operations.iter().map(fills).collect();
        self.in_flight = match load.is_open_loop() {
            true => 1,
            false => (u64::from(load.clients) * u64::from(load.pipeline)).max(1),
        };
        (self.is_parallel, self.sent) = (is_parallel, 0);
    }

    /// Adds a key of a request of the `operation` with this index.
    #[inline]
    pub(crate) fn add(
        &mut self,
        (key, used): (u32, Option<Use>),
        operation: usize,
        ends_request: bool,
    ) {
        let (Some(_), Ok(requests)) = (self.room, &mut self.requests) else {
            return;
        };
        if let Some(used) = used {
            requests.push(
                key,
                Step::of(used, self.fills.get(operation) == Some(&true)),
            );
        }
        self.sent += u64::from(ends_request);
        if ends_request && self.sent.is_multiple_of(self.in_flight) {
            requests.end_batch();
        }
        if self.is_parallel && used == Some(Use::Delete) {
            self.lose_track("parallel phases write and delete keys in an unknown order");
        }
    }

    /// Returns the optimum of a phase with reads of so many `keys`, or why there is none.
    pub fn end_phase(
        &mut self,
        load: &Load,
        record: &PhaseRecord,
        keys: u64,
        samples: &[Sample],
        budget: Budget,
    ) -> Result<Ideal, NoOptimum> {
        let measured = record.hits as f64 / (record.hits + record.misses) as f64;
        let Some(room_keys) = self.room else {
            // No cache can do better than to keep every key.
            return Ok(Ideal {
                room_keys: keys,
                hit_ratio: measured,
            });
        };
        let requests = self
            .requests
            .as_mut()
            .map_err(|why| NoOptimum::from(why.as_str()))?;
        let mut followers = load
            .operations
            .iter()
            .filter_map(|one| load.operations.get(one.follow?.operation));
        if self.is_parallel {
            return Err("parallel phases share the cache in an unknown order".into());
        } else if followers.any(|one| one.effect.may_miss()) {
            return Err("some reads are sent after another operation (`on_miss` or `then`)".into());
        } else if requests.reads() != record.hits + record.misses {
            return Err("not every lookup belongs to one read that was sent".into());
        }
        // Samples miss short peaks, so only a clearly lower number shows that the values were larger in this phase.
        let room_keys = room_during(record, samples)
            .filter(|own| *own < room_keys - room_keys / 10)
            .unwrap_or(room_keys);
        let end = requests.end_batch();
        let best = requests.hits(
            usize::try_from(room_keys).unwrap_or(usize::MAX),
            &[end],
            budget,
        );
        let hit_ratio = best.until.iter().sum::<u64>() as f64 / requests.reads() as f64;
        if measured > hit_ratio + ORDER {
            Err("the server had other keys, or got the requests in another order, than the workload shows".into())
        } else if !best.is_reachable {
            Err(NoOptimum::Bounded {
                at_most: hit_ratio.max(measured),
                budget,
            })
        } else {
            Ok(Ideal {
                room_keys,
                hit_ratio: hit_ratio.max(measured),
            })
        }
    }
}

/// Returns the most keys that the server had in a phase, or when it last evicted before it.
fn room_during(phase: &PhaseRecord, samples: &[Sample]) -> Option<u64> {
    let after = |at_s: f64| samples.partition_point(|sample| sample.at_s < at_s);
    let samples = samples
        .get(..=after(phase.started_s + phase.elapsed_s))
        .unwrap_or(samples);
    let evicted = Some(samples.last()?.evicted_keys).filter(|evicted| *evicted > 0)?;
    let full = samples
        .iter()
        .position(|sample| sample.evicted_keys == evicted)?;
    samples
        .iter()
        .skip(full.min(after(phase.started_s)))
        .map(|sample| sample.keys)
        .max()
}

/// Whether the request alone tells if its key exists afterwards. LPOP may remove it, and a script may create it.
fn has_certain_effect(operation: &Operation) -> bool {
    let command = Command::named(operation.command());
    let needs_key = |word: &Argument| matches!(word, Argument::One(parts) if matches!(&parts[..], [ArgumentPart::Text(text)] if text.eq_ignore_ascii_case("xx")));
    match operation.effect {
        Effect::Other => {
            !operation.uses_its_key() && command.is_some_and(|one| !one.has(Flag::Write))
        }
        Effect::Alter => command.is_some_and(|one| one.in_ms.is_some()),
        _ => operation.names_its_keys() && !operation.words.iter().any(needs_key),
    }
}
