//! Measures the pairs of a generated load.
//!
//! A test needs more requests than most phases have. The load simply goes on for as long as it gets the replies of the whole run.
//! Otherwise it is sent in passes of the phase's own length, and the data is restored before each, outside the timing.

use std::time::{Duration, Instant};

use super::gauges::{Gauges, Usage};
use super::servers::AbServers;
use super::timed::{AbRun, compared_commands, resized};
use super::whole::length_factor;
use super::{AbProgress, Test, Timing};
use crate::RunError;
use cachebench_loadgen::counters::{MeasuredKind, add_operation};
use cachebench_loadgen::{InterleavedLoad, LoadError, SliceResult, ThreadUsage};
use cachebench_model::command_table::{Command, Flag, Write};
use cachebench_model::plan::{Load, Operation, PhaseEnd};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_support::system::steal_time;
use cachebench_support::words::counted;
use cachebench_verdicts::gate::ab::PAIRS_A_LAUNCH;
use cachebench_verdicts::gate::ab::reply_mix::{Drift, ReplyMix};
use cachebench_verdicts::gate::ab::whole::WholeRuns;
use cachebench_workload::shortest_ttl;

/// A time slice usually fills all pipelines at least this often. With fewer rounds, its latencies are those of its start and its end. With
/// many more, the speed of a shared machine would change between the turns of the servers.
pub(super) const ROUNDS: u32 = 3;
/// On a busy machine, a single client would otherwise send too little to show a difference.
const REQUESTS_MIN: f64 = 10.0;
/// A slow preparation makes the pairs at most this many times as long.
const LENGTHENING_MAX: u32 = 4;
/// So many replies show their mean size.
const SIZED_REPLIES_MIN: u64 = 100;

const SETUP: &str = "setup, which gets errors when it is repeated on the baseline too";

/// What is known about repeating a phase.
#[derive(Default)]
pub(super) struct Passes {
    /// The requests of the phase as it is written.
    requests: u64,
    /// The replies of the baseline in its whole run, and in the pairs so far.
    whole: Option<ReplyMix>,
    timed: ReplyMix,
    /// Its replies to the requests that are within the length of the phase.
    first: ReplyMix,
    /// Its latest replies beyond that length, while they are too few to show their size.
    beyond: ReplyMix,
    pub(super) restores: bool,
}

impl Passes {
    /// `requests` are those of the whole run.
    pub(super) fn new(requests: u64, load: &Load, runs: &WholeRuns, test: Test) -> Self {
        let plan = runs
            .both
            .as_ref()
            .map(|[baseline, _]| baseline.experiment.plan(test.variant));
        let whole = plan.and(runs.record(test.variant, test.phase));
        let as_run = plan.and_then(|plan| plan.phases.get(test.phase)?.load());
        let factor = as_run.zip(whole).map_or(1.0, |(run, record)| {
            length_factor(load.until, run.until, record.elapsed_s)
        });
        Self {
            requests: (requests as f64 * factor).ceil() as u64,
            whole: whole.map(ReplyMix::from),
            ..Self::default()
        }
    }

    pub(super) fn restore_from_the_start(&mut self) {
        self.restores = self.whole.is_some();
    }

    fn drift(&self, timed: &ReplyMix) -> Option<Drift> {
        timed.drift_from(self.whole.as_ref()?)
    }

    /// Takes the latest `replies` of a pass that has `sent` so many requests. Returns how they differ from the phase's own, if the pass has
    /// gone beyond the end of the phase.
    fn look(&mut self, replies: &ReplyMix, sent: u64) -> Option<Drift> {
        self.whole.as_ref()?;
        if sent <= self.requests {
            self.first.add(replies);
            return None;
        }
        // A few replies can be much larger than the mean by chance, and on a slow machine each pair has only a few.
        self.beyond.add(replies);
        let has_enough = self.beyond.requests() >= self.requests.min(SIZED_REPLIES_MIN);
        let of_sizes = has_enough
            .then(|| std::mem::take(&mut self.beyond).size_drift_from(&self.first))
            .flatten();
        self.drift(replies).or(of_sizes)
    }

    pub(super) fn note(&self, test: &str) -> Option<String> {
        if self.drift(&self.timed).is_some() {
            return Some(format!(
                "While `{test}` was timed, it got another share of hits, empty replies or errors than in the whole run. That happens if \
                 they depend on the pace, or if only the start of a long phase is timed; a longer --pair times more of it."
            ));
        }
        self.restores.then(|| {
            format!(
                "`{test}` can find other data when it is repeated, so the data was restored after every {}, outside the timing.",
                counted(self.requests, "request")
            )
        })
    }
}

/// Whether `load` may use up its data without its replies showing that: LTRIM always answers OK, and BLPOP would wait for ever.
pub(super) fn uses_up_data(load: &Load) -> bool {
    let trims = |name| Command::named(name).is_some_and(|command| command.has(Flag::Trims));
    let mut operations = load.operations.iter();
    let only_trims = operations
        .clone()
        .any(|operation| trims(operation.command()))
        && shortest_ttl(load).is_none()
        && !load
            .operations
            .iter()
            .any(|operation| operation.writes_elements());
    only_trims || operations.any(|operation| operation.blocks())
}

/// Whether `load` keeps adding elements to collections, which its `record` shows, and nothing removes them.
pub(super) fn grows_collections(load: &Load, record: Option<&PhaseRecord>) -> bool {
    let removes = |operation: &Operation| {
        let write = Command::named(operation.command()).and_then(|command| command.write);
        matches!(
            write,
            Some(
                Write::Delete
                    | Write::Remove(_)
                    | Write::Pop(_)
                    | Write::Cut(_)
                    | Write::Trim
                    | Write::Move
            )
        )
    };
    let replies = record.map(ReplyMix::from).unwrap_or_default();
    // A write that only replaces elements answers with 0.
    let adds = |operation: &Operation| {
        let [unchanged, all] = replies.empty(&operation.name);
        operation.writes_elements() && unchanged < all
    };
    load.operations.iter().any(adds) && !load.operations.iter().any(removes)
}

/// The requests of a phase without those that follow a reply, such as refills.
pub(super) fn drawn_requests(load: &Load, record: Option<&PhaseRecord>) -> u64 {
    let requests = match (load.until, record) {
        (PhaseEnd::Count(count), _) if load.recorded.is_none() => count,
        (_, None) => 1,
        (_, Some(record)) if load.recorded.is_some() => record.operations,
        (_, Some(record)) => {
            let follows = |index| {
                load.operations
                    .iter()
                    .any(|other| other.follow.is_some_and(|next| next.operation == index))
            };
            let drawn = load
                .operations
                .iter()
                .enumerate()
                .filter(|(index, operation)| operation.share > 0.0 && !follows(*index));
            let mut answered = 0;
            let mut share = 0.0;
            for (_, operation) in drawn {
                answered += record.operations_by_kind.get(&operation.name).unwrap_or(&0);
                share += operation.share;
            }
            if answered > 0 {
                (answered as f64 / share).round() as u64
            } else {
                record.operations
            }
        }
    };
    requests.max(1)
}

/// The length of a pair with which a launch measures for as long as its `preparation` took. Longer pairs scatter less, which saves launches.
fn lengthened(pair: Duration, preparation: Duration) -> Duration {
    (preparation / PAIRS_A_LAUNCH as u32).clamp(pair, pair * LENGTHENING_MAX)
}

/// The connections to freshly prepared servers.
struct Pass {
    turns: InterleavedLoad,
    began: Instant,
    preparation: Duration,
    sent: u64,
    /// The number of requests at which the replies are looked at next, apart from the end of a pair.
    checkpoint: u64,
    is_machine_busy: bool,
}

/// What each server has done in a warm-up or a pair.
#[derive(Default)]
struct Period {
    played: Vec<SliceResult>,
    usage: Vec<Usage>,
    operations: Vec<Vec<MeasuredKind>>,
    of_baseline: ReplyMix,
    /// Present if the period has ended early, because the replies are no longer those of the phase.
    drift: Option<Drift>,
}

impl Period {
    /// Takes the results of the latest time slices. Returns the replies of the baseline in them.
    fn add(
        &mut self,
        turns: &mut InterleavedLoad,
        usage: Vec<Usage>,
    ) -> Result<ReplyMix, LoadError> {
        let played = turns.take_results()?;
        let operations = turns.take_operations();
        let counts = played.first().map(|turn| turn.counts).unwrap_or_default();
        let kinds = operations.first().into_iter().flatten();
        let replies = ReplyMix {
            answered: kinds
                .map(|kind| (kind.name.clone(), kind.answered))
                .collect(),
            replies: turns.take_replies(),
            hits: counts.hits,
            misses: counts.misses,
            errors: counts.errors,
            bytes: turns.take_reply_bytes(),
        };
        self.of_baseline.add(&replies);
        if self.played.is_empty() {
            (self.usage, self.operations) = (usage, operations);
        } else {
            for (sum, more) in self.usage.iter_mut().zip(usage) {
                *sum = sum.followed_by(more);
            }
            for (sum, more) in self
                .operations
                .iter_mut()
                .flatten()
                .zip(operations.iter().flatten())
            {
                add_operation(sum, more);
            }
        }
        super::replay::add(&mut self.played, played);
        Ok(replies)
    }
}

impl<'a> AbRun<'a> {
    /// Measures a number of pairs on new servers. Stops early when the whole test has `wanted` pairs, or has to begin again.
    pub(super) fn measure_pairs(
        &mut self,
        sides: &mut AbServers<'a>,
        wanted: usize,
    ) -> Result<(), RunError> {
        let mut pass = self.begin_pass(sides, Instant::now())?;
        if let Some(drift) = self.warm_up(&mut pass, sides)? {
            self.begin_again(drift);
            return Ok(());
        }
        pass.turns.include_rare_loads();
        self.gauges.watch_threads(sides);
        let last = wanted.min(self.pairs.len() + PAIRS_A_LAUNCH);
        let usual = if self.contest.timing == Timing::default() && !self.passes.restores {
            lengthened(self.pair_length(sides), pass.preparation)
        } else {
            self.pair_length(sides)
        };
        let length = usual * self.test.pair_factor;
        let began = Instant::now();
        let stolen_before = steal_time();
        while self.pairs.len() < last {
            let mut period = self.play_for(&mut pass, sides, length)?;
            self.passes.timed.add(&period.of_baseline);
            let of_all_pairs = self.passes.drift(&self.passes.timed);
            let drift = period
                .drift
                .or(of_all_pairs.filter(|_| pass.sent > self.passes.requests));
            if let Some(drift) = drift {
                self.begin_again(drift);
                return Ok(());
            }
            if compared_commands(&self.load) == 0 {
                period.operations.clear();
            }
            let pair = self.samples(&period.played, &period.usage, &period.operations);
            self.pairs
                .push(pair.ok_or_else(|| self.fault(&LoadError::Panicked))?);
            self.tell(AbProgress::Measured {
                pairs: self.pairs.len(),
                wanted,
            });
        }
        if !pass.is_machine_busy {
            self.note_steal_time(steal_time().saturating_sub(stolen_before), began.elapsed());
        }
        self.launches += 1;
        self.shorten_slices();
        Ok(())
    }

    fn begin_again(&mut self, drift: Drift) {
        if drift == Drift::NewErrors && !self.test.is_chosen_phase {
            return self.leave_out(SETUP);
        }
        self.forget_pairs();
        (self.passes.restores, self.passes.timed) = (true, ReplyMix::default());
    }

    pub(super) fn pair_length(&self, sides: &AbServers<'_>) -> Duration {
        self.contest.timing.pair / 2 * sides.0.len() as u32
    }

    fn begin_pass(&mut self, sides: &mut AbServers<'a>, began: Instant) -> Result<Pass, RunError> {
        let (turns, _) = self.connect(sides)?;
        Ok(Pass {
            turns,
            began,
            preparation: began.elapsed(),
            sent: 0,
            checkpoint: self.passes.requests,
            is_machine_busy: false,
        })
    }

    fn restore(&mut self, pass: &mut Pass, sides: &mut AbServers<'a>) -> Result<(), RunError> {
        let began = Instant::now();
        let is_machine_busy = pass.is_machine_busy;
        pass.turns.disconnect();
        if !sides.flush() {
            self.look_at_allowances(sides, pass.began.elapsed())?;
            // An external server loses the keys of the test when it is left.
            sides.0.clear();
            *sides = self.start()?;
        }
        *pass = self.begin_pass(sides, began)?;
        if is_machine_busy {
            self.share_the_machine(pass, sides);
        }
        self.gauges.watch_threads(sides);
        Ok(())
    }

    fn share_the_machine(&self, pass: &mut Pass, sides: &mut AbServers<'_>) {
        pass.is_machine_busy = true;
        pass.turns.share_the_machine();
        sides.bind_to_cores(self.launches);
    }

    /// Runs the load without recording it. Determines the length of a time slice from the latencies, and whether the machine is busy.
    ///
    /// The replies are looked at whenever the requests have doubled, so that a phase which uses up its data is noticed after one more pass.
    fn warm_up(
        &mut self,
        pass: &mut Pass,
        sides: &mut AbServers<'a>,
    ) -> Result<Option<Drift>, RunError> {
        let began = (Instant::now(), ThreadUsage::now());
        let warm = self.play_for(pass, sides, self.contest.timing.warm_up)?;
        if self.note_competition(began) {
            self.share_the_machine(pass, sides);
        }
        let medians = warm
            .played
            .iter()
            .map(|turn| turn.latency.value_at_quantile(0.5));
        let round = Duration::from_nanos(medians.max().unwrap_or(0));
        self.choose_rounds(round);
        self.slice = self.contest.timing.slice.max(round * self.rounds);
        if !self.passes.restores {
            pass.checkpoint = u64::MAX;
        }
        Ok(warm.drift)
    }

    /// Gives all servers the same requests for `length`, in as many passes as that takes.
    fn play_for(
        &mut self,
        pass: &mut Pass,
        sides: &mut AbServers<'a>,
        length: Duration,
    ) -> Result<Period, RunError> {
        let has_commands = compared_commands(&self.load) > 0 && !self.gauges.is_one_server;
        let mut period = Period::default();
        let mut left_s = length.as_secs_f64();
        while (left_s > 0.0 || period.played.is_empty()) && period.drift.is_none() {
            if pass.sent == pass.checkpoint && self.passes.restores {
                self.restore(pass, sides)?;
            } else if pass.sent == pass.checkpoint {
                pass.checkpoint = pass.checkpoint.saturating_mul(2);
            }
            // Each request bears its share of the restoring, so that a test takes no longer for it. A pass gives at most the pairs
            // of a launch.
            let restoring = pass
                .preparation
                .min(self.pair_length(sides) * PAIRS_A_LAUNCH as u32);
            let surcharge_s = if self.passes.restores {
                restoring.as_secs_f64() / self.passes.requests as f64
            } else {
                0.0
            };
            let before = Gauges::begin(sides, has_commands);
            left_s = self.play_slices(pass, left_s, surcharge_s)?;
            let usage = self.gauges.read(sides, &before);
            let replies = period
                .add(&mut pass.turns, usage)
                .map_err(|fault| self.fault(&fault))?;
            period.drift = self.passes.look(&replies, pass.sent);
        }
        Ok(period)
    }

    /// Plays time slices that take the slowest server about the wanted time, until the checkpoint or the end of the time. Returns the time left.
    fn play_slices(
        &mut self,
        pass: &mut Pass,
        mut left_s: f64,
        surcharge_s: f64,
    ) -> Result<f64, RunError> {
        let in_flight = f64::from(self.load.clients.max(1)) * f64::from(self.load.pipeline.max(1));
        let least = match self.rounds {
            1 => in_flight,
            rounds => (f64::from(rounds) * in_flight).max(REQUESTS_MIN),
        };
        let wanted_ns = self.contest.timing.slice.as_nanos() as f64;
        // One slow request can take all of the time, and percentiles need more than one sample.
        let enough = pass.sent + REQUESTS_MIN as u64 * u64::from(self.test.pair_factor);
        loop {
            let began = Instant::now();
            let wanted = self.slice_requests.min(left_s / surcharge_s).max(least);
            let requests = (wanted as u64).min(pass.checkpoint - pass.sent);
            let took_ns = pass.turns.play_requests(requests, self.interrupt);
            let took_ns = took_ns.map_err(|fault| self.fault(&fault))?;
            self.gauges.note_stalls(&pass.turns.take_stalls());
            self.slice_requests = resized(requests as f64, wanted_ns, took_ns);
            pass.sent += requests;
            left_s -= began.elapsed().as_secs_f64() + surcharge_s * requests as f64;
            if (left_s <= 0.0 && pass.sent >= enough) || pass.sent == pass.checkpoint {
                return Ok(left_s);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shorter_replies_are_noticed_although_each_pair_has_few() {
        let replies = |bytes| ReplyMix {
            answered: [("read".to_owned(), 10)].into(),
            bytes,
            ..ReplyMix::default()
        };
        let [timed, first, beyond] = <[ReplyMix; 3]>::default();
        let mut passes = Passes {
            requests: 20,
            whole: Some(replies(0)),
            timed,
            first,
            beyond,
            restores: false,
        };
        let seen = [(2000, 10), (2000, 20), (100, 30), (100, 40)]
            .map(|(bytes, sent)| passes.look(&replies(bytes), sent));
        assert_eq!(seen, [None, None, None, Some(Drift::Sizes)]);
    }

    #[test]
    fn trimming_without_pushing_uses_up_the_data() {
        for (operations, expected) in [
            ("'LTRIM {key} 1 -1'", true),
            ("'EXPIRE {key} 60'", false),
            ("{ lpush: 1, lpop: 1 }", false),
        ] {
            let plan = cachebench_workload::parse(&format!(
                "keys: 9\nphases: [ mix: {{ count: 9, operations: {operations} }} ]"
            ))
            .unwrap();
            assert_eq!(
                plan.first().loads().all(uses_up_data),
                expected,
                "{operations}"
            );
        }
    }

    #[test]
    fn a_slow_preparation_lengthens_the_pairs() {
        let pair_ms = |seconds| {
            lengthened(Duration::from_millis(200), Duration::from_secs(seconds)).as_millis()
        };
        assert_eq!([0, 5, 60].map(pair_ms), [200, 500, 800]);
    }
}
