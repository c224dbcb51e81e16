//! Decides which trials a search for the highest rate makes, and what follows from them. Nothing here sends a request or reads a clock.
//!
//! 1. Short trials double the rate until it misses the objective, and then halve the range until it is as narrow as `precision`.
//! 2. A long trial confirms the lower end. If it does not, long trials go down in growing steps, and halve the range again.
//! 3. If requests waited for connections at the upper end, a trial with more of them in flight shows whether that was the limit.
//!
//! Short trials only choose the rates for long ones, so a miss of theirs counts after two trials, and the miss that ends a range is tried
//! a third time. If stalls of the server have made any trial miss, a long trial must be long enough to meet them. Such a trial is
//! repeated only if cachebench or its machine has made it miss.

mod judge;
#[cfg(test)]
mod tests;

pub(super) use judge::{Judge, warning};

use cachebench_model::plan::search::Search;
use cachebench_model::recording::bottleneck::Bottleneck;
use cachebench_model::recording::search::{Limit, Purpose, Trial};

/// A rate counts as too high after this many misses, and as the end of a range after one more.
const MISSES: usize = 2;
/// The lowest rate that is tried gives a short trial this many requests.
const REQUESTS_MIN: f64 = 10.0;
/// The factor between the rates that are tried while none has met the objective.
const STRIDE: f64 = 4.0;
/// An idle CPU wakes up slowly, so low rates can miss an objective that higher ones meet. This many of those are tried.
const STRIDES_UP: i32 = 3;
/// The rate that an overloaded server answers is near its limit. The next trials are at these multiples of it.
const NEAR: [f64; 2] = [0.97, 1.03];
/// This multiple of the result is clearly more, and not only by chance.
const GAIN: f64 = 1.1;
/// A search ends after this many trials, also if the speed of the server changes all the time. At most half of them are short ones.
const TRIALS_MAX: usize = 120;
/// After this many trials that failed because the machine was busy, a search stops narrowing its range. After twice as many, it ends.
const SPOILT_MAX: usize = 5;
/// A long trial lasts this many times the mean distance between the server's stalls, but at most [`STALLED_TRIAL_MAX_S`].
const STALL_DISTANCES: f64 = 2.0;
const STALLED_TRIAL_MAX_S: f64 = 30.0;

/// The trials that a search has made so far.
#[derive(Clone, Copy)]
pub(super) struct History<'a> {
    pub(super) search: &'a Search,
    pub(super) trials: &'a [Trial],
}

/// What a search has found.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Conclusion {
    /// 0 if no rate has met the objective.
    pub(super) highest_rate: f64,
    pub(super) missed_rate: Option<f64>,
    pub(super) limit: Limit,
}

impl Conclusion {
    /// The sign of the lowest rate that the server or the network has missed with one. Just above the result, a latency can be missed
    /// while nothing is used up yet. `bottlenecks` has one for each of the `trials`.
    pub(super) fn bottleneck(self, trials: &[Trial], bottlenecks: &[Bottleneck]) -> Bottleneck {
        let signs = trials
            .iter()
            .zip(bottlenecks)
            .filter_map(|(trial, bottleneck)| {
                let sign = match bottleneck {
                    Bottleneck::Server | Bottleneck::ServerAndCachebench => Bottleneck::Server,
                    Bottleneck::CpuQuota
                    | Bottleneck::LikelyCpuQuota
                    | Bottleneck::Link
                    | Bottleneck::PacketLoss => *bottleneck,
                    _ => return None,
                };
                // Far above the result, something else may be used up than what has decided it.
                let is_near =
                    trial.rate > self.highest_rate && trial.answered_rate < 2.0 * self.highest_rate;
                (is_near && trial.missed == Some(Limit::Server)).then_some((trial.rate, sign))
            });
        let lowest = signs.min_by(|a, b| a.0.total_cmp(&b.0));
        lowest.map_or(Bottleneck::Unknown, |(_, sign)| sign)
    }
}

/// Rounds to the three digits that reports show.
fn rounded(rate: f64) -> f64 {
    let digits = rate.log10().floor() as i32 - 2;
    match digits {
        0.. => (rate / 10_f64.powi(digits)).round() * 10_f64.powi(digits),
        _ => (rate * 10_f64.powi(-digits)).round() / 10_f64.powi(-digits),
    }
}

impl<'a> History<'a> {
    pub(super) fn new(search: &'a Search, trials: &'a [Trial]) -> Self {
        Self { search, trials }
    }

    /// The purpose and the rate of the next trial; `None` at the end of the search.
    pub(super) fn next(self) -> Option<(Purpose, f64)> {
        let Some(last) = self.trials.last() else {
            return Some((Purpose::Search, self.search.from));
        };
        if self.trials.len() >= TRIALS_MAX || self.spoilt() >= 2 * SPOILT_MAX {
            return None;
        }
        if last.missed.is_some()
            && self.misses(last.purpose, last.rate) < MISSES
            && self.may_repeat(last)
        {
            return Some((last.purpose, last.rate));
        }
        match last.purpose {
            Purpose::Search => self.search_on(),
            Purpose::Confirm => self.confirm_on().or_else(|| self.with_more_in_flight()),
            Purpose::MoreInFlight => None,
        }
    }

    /// How long a trial must be to meet the stalls of the server; 0 if these have made no trial miss.
    pub(super) fn length_for_stalls_s(self) -> f64 {
        // Only the trials up to the first long one with stalls count. Otherwise each could ask for a still longer one.
        let has_stalls =
            |purpose| move |trial: &Trial| trial.purpose == purpose && trial.stalls > 0;
        let first_long = self.trials.iter().position(has_stalls(Purpose::Confirm));
        let Some(last) =
            first_long.or_else(|| self.trials.iter().rposition(has_stalls(Purpose::Search)))
        else {
            return 0.0;
        };
        let seen = &self.trials[..=last];
        let stalls: u64 = seen.iter().map(|trial| trial.stalls).sum();
        let distance_s = seen.iter().map(|trial| trial.length_s).sum::<f64>() / stalls as f64;
        (STALL_DISTANCES * distance_s).min(STALLED_TRIAL_MAX_S)
    }

    /// Whether `trial` shows that its rate meets the objective.
    pub(super) fn confirms(self, trial: &Trial) -> bool {
        trial.purpose == Purpose::Confirm && trial.missed.is_none() && self.is_long_enough(trial)
    }

    /// The distance of stalls is an estimate, so a trial that was made for a slightly shorter one still counts.
    fn is_long_enough(self, trial: &Trial) -> bool {
        trial.length_s >= 0.75 * self.length_for_stalls_s()
    }

    fn spoilt(self) -> usize {
        let trials = self.trials.iter();
        trials
            .filter(|trial| trial.missed == Some(Limit::Machine))
            .count()
    }

    fn may_repeat(self, missed: &Trial) -> bool {
        let is_excused = missed.purpose == Purpose::Search
            || missed.missed != Some(Limit::Server)
            // One stall weighs too much in a trial that is shorter than the distance to the next.
            || missed.stalls > 0 && !self.is_long_enough(missed);
        is_excused && self.spoilt() < SPOILT_MAX
    }

    pub(super) fn conclusion(self) -> Conclusion {
        let highest_rate = self.met(Purpose::Confirm).unwrap_or(0.0);
        let missed_rate = self.missed_above(highest_rate, &[Purpose::Search, Purpose::Confirm]);
        let is_faster =
            |one: &Trial| one.missed.is_none() && one.answered_rate > highest_rate * GAIN.sqrt();
        let limit = match missed_rate {
            None if highest_rate < self.search.to && self.spoilt() >= SPOILT_MAX => Limit::Machine,
            None => Limit::Maximum,
            Some(_) if self.of(Purpose::MoreInFlight).any(is_faster) => Limit::Connections,
            Some(rate) => self.cause(rate, highest_rate),
        };
        Conclusion {
            highest_rate,
            missed_rate,
            limit,
        }
    }

    fn search_on(self) -> Option<(Purpose, f64)> {
        let Some(low) = self.met(Purpose::Search) else {
            (self.spoilt() < SPOILT_MAX).then_some(())?;
            return self.look_elsewhere().map(|rate| (Purpose::Search, rate));
        };
        let next = match self.missed_above(low, &[Purpose::Search]) {
            _ if self.trials.len() >= TRIALS_MAX / 2 => None,
            None => (low < self.search.to).then(|| rounded(2.0 * low).min(self.search.to)),
            Some(high) => self.narrow(Purpose::Search, low, high),
        };
        Some(next.map_or((Purpose::Confirm, low), |rate| (Purpose::Search, rate)))
    }

    /// The next rate while none has met the objective: first lower ones, and then higher ones as long as the server keeps up.
    fn look_elsewhere(self) -> Option<f64> {
        let rates = || self.trials.iter().map(|one| one.rate);
        let (lowest, highest) = (rates().reduce(f64::min)?, rates().reduce(f64::max)?);
        if lowest > self.lowest_rate() {
            return Some(rounded(lowest / STRIDE).max(self.lowest_rate()));
        }
        let has_room = self
            .trials
            .iter()
            .any(|one| one.rate == highest && one.kept_up);
        let end = self
            .search
            .to
            .min(self.search.from * STRIDE.powi(STRIDES_UP));
        (has_room && highest < end).then(|| rounded(highest * STRIDE).min(end))
    }

    fn confirm_on(self) -> Option<(Purpose, f64)> {
        let low = self.met(Purpose::Confirm);
        let high = self.missed_above(low.unwrap_or(0.0), &[Purpose::Confirm])?;
        let rate = match low {
            Some(low) => self.narrow(Purpose::Confirm, low, high)?,
            None => self.lower_than(high)?,
        };
        Some((Purpose::Confirm, rate))
    }

    /// The next rate while no long trial has met the objective, and `high` is the lowest that has missed it.
    fn lower_than(self, high: f64) -> Option<f64> {
        let mut missed: Vec<&Trial> = self
            .of(Purpose::Confirm)
            .filter(|trial| trial.missed.is_some())
            .collect();
        missed.dedup_by(|a, b| a.rate == b.rate);
        let is_stalled = |trial: &&Trial| trial.rate == high && trial.stalls > 0;
        let rate = if missed.iter().any(is_stalled) {
            // Only a far lower rate can show whether the load itself causes the stalls.
            let far_lower = (high / STRIDE).min(self.search.from);
            let has_tried = |trial: &&Trial| trial.stalls > 0 && trial.rate >= 2.0 * high;
            (!missed.iter().any(has_tried)).then_some(far_lower)?
        } else if self.spoilt() >= SPOILT_MAX {
            high / 2.0
        } else {
            high / (1.0 + self.search.precision * 2_f64.powi(missed.len() as i32 - 1))
        };
        (high > self.lowest_rate()).then(|| rounded(rate).max(self.lowest_rate()))
    }

    /// The next rate in the range from `low`, which has met the objective, to `high`, which has not.
    fn narrow(self, purpose: Purpose, low: f64, high: f64) -> Option<f64> {
        (self.spoilt() < SPOILT_MAX).then_some(())?;
        let overloaded = self
            .of(purpose)
            .filter(|one| !one.kept_up && one.rate >= high);
        let answered = overloaded.map(|one| one.answered_rate).reduce(f64::max);
        let near = answered
            .into_iter()
            .flat_map(|rate| NEAR.map(|factor| rate * factor));
        // A guess next to an end would hardly narrow the range.
        let margin = 1.0 + self.search.precision;
        let guesses = near.filter(|rate| low * margin < *rate && rate * margin < high);
        let mut candidates = guesses.chain([(low * high).sqrt()]).map(rounded);
        let inside = candidates.find(|rate| low < *rate && *rate < high && high > low * margin);
        let is_excused = self
            .of(purpose)
            .all(|trial| trial.rate != high || self.may_repeat(trial));
        inside.or_else(|| (is_excused && self.misses(purpose, high) <= MISSES).then_some(high))
    }

    fn with_more_in_flight(self) -> Option<(Purpose, f64)> {
        let Conclusion {
            highest_rate,
            missed_rate,
            limit,
        } = self.conclusion();
        let missed_rate = missed_rate.filter(|_| limit == Limit::Server && highest_rate > 0.0)?;
        let is_queued = self
            .trials
            .iter()
            .any(|one| one.rate == missed_rate && one.queued);
        let rate = rounded(highest_rate * GAIN)
            .max(missed_rate)
            .min(self.search.to);
        is_queued.then_some((Purpose::MoreInFlight, rate))
    }

    fn lowest_rate(self) -> f64 {
        rounded(REQUESTS_MIN / self.search.trial.as_secs_f64()).min(self.search.from)
    }

    fn of(self, purpose: Purpose) -> impl Iterator<Item = &'a Trial> {
        self.trials.iter().filter(move |one| one.purpose == purpose)
    }

    /// The highest rate that has met the objective.
    fn met(self, purpose: Purpose) -> Option<f64> {
        let met = self.of(purpose).filter(|trial| match purpose {
            Purpose::Confirm => self.confirms(trial),
            Purpose::Search | Purpose::MoreInFlight => trial.missed.is_none(),
        });
        met.map(|one| one.rate).reduce(f64::max)
    }

    /// The lowest rate above `low` that has missed the objective. A miss does not count if a trial with the same purpose has met this
    /// rate or a higher one.
    fn missed_above(self, low: f64, purposes: &[Purpose]) -> Option<f64> {
        let missed = |purpose: &Purpose| {
            let low = self.met(*purpose).unwrap_or(0.0).max(low);
            self.of(*purpose)
                .filter(|trial| trial.missed.is_some())
                .map(|one| one.rate)
                .filter(move |rate| *rate > low)
        };
        purposes.iter().flat_map(missed).reduce(f64::min)
    }

    fn misses(self, purpose: Purpose, rate: f64) -> usize {
        self.of(purpose)
            .filter(|one| one.rate == rate && one.missed.is_some())
            .count()
    }

    /// The most frequent reason for the misses at `rate`. If a busy machine has caused any of them, the server counts as the limit only
    /// if it has answered hardly more than `highest_rate` when it got clearly more.
    fn cause(self, rate: f64, highest_rate: f64) -> Limit {
        let trials = || self.of(Purpose::Search).chain(self.of(Purpose::Confirm));
        let is_stalled = |trial: &Trial| trial.rate == rate && trial.stalls > 0;
        if self
            .of(Purpose::Confirm)
            .any(|trial| is_stalled(trial) && self.is_long_enough(trial))
        {
            return Limit::Server;
        }
        // That no rate meets the objective rests on the trials of all rates, since a higher one can succeed where the lowest does not.
        if highest_rate == 0.0 && trials().any(|trial| trial.missed == Some(Limit::Machine)) {
            return Limit::Machine;
        }
        let misses = trials().filter(|one| one.rate == rate);
        let causes: Vec<Limit> = misses.filter_map(|one| one.missed).collect();
        let count = |cause: &&Limit| causes.iter().filter(|one| one == cause).count();
        let usual = causes.iter().max_by_key(count).copied();
        if usual == Some(Limit::Generator) || !causes.contains(&Limit::Machine) {
            return usual.unwrap_or(Limit::Server);
        }
        let more = GAIN * highest_rate;
        let is_overloaded = |one: &Trial| one.rate > more && one.missed == Some(Limit::Server);
        match trials().any(is_overloaded) && trials().all(|one| one.answered_rate <= more) {
            true => Limit::Server,
            false => Limit::Machine,
        }
    }
}
