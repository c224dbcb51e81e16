//! Turns the sources into the counts that the model is fitted to. Where they can be read in several ways, the way that fits best is
//! taken.

use super::evidence::{Known, Sources};
use super::today::Today;
use crate::chance::FIGURE_ERROR_MAX;
use crate::log::{Log, Logged};
use crate::sample::watch::record::{Poll, Watch};
use cachebench_formulas::day::Day;
use cachebench_formulas::day_fit::corrected;
use cachebench_formulas::effects::sampled_eviction_age;
use cachebench_formulas::fit::{Figure, Fit, Limit, Observed, Quantity, Server, fit};
use cachebench_formulas::grid::{Grid, Lifetimes, Span};
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::{Members, quantile, sorted};
use cachebench_formulas::rows::{IdleTimes, Row, Touches};
use cachebench_model::expired_keys;

/// Steps of a fit to a log, and of those that only compare readings. A sample alone gets the fewer ones too: more would fit its noise.
const STEPS: usize = 250;
const TRIAL_STEPS: usize = 120;
/// In a log of commands, shorter gaps between touches show how clients batch their commands.
const BATCH_S: f64 = 0.6;
/// Idle times in whole seconds cannot tell apart keys that are touched more often per second.
const FASTEST_SAMPLED: f64 = 4.0;
/// Without a count of evictions, a server is first taken to evict if its keys take this share of `maxmemory`. With less than the
/// second share, it is never taken to.
pub(crate) const FULL: [f64; 2] = [0.8, 0.3];
/// A reading with a lower [`Attempt::score`] is not compared with others.
const GOOD_SCORE: f64 = 3.0;
/// With a higher misfit, readings are tried that leave a part of the sources unexplained.
const MISFIT_DOUBTED: f64 = 20.0;
/// The misfit of a pattern counts if it has this share of the keys.
const IMPORTANT: f64 = 0.05;
/// Fewer new keys without a TTL during a capture are taken for chance.
const NEW_KEYS_MIN: f64 = 30.0;
/// A key counts as popular if it stayed in use for one eviction age, and it may have been idle for another one since. A cache that was
/// empty fewer than this many ages ago lacks such keys, whatever its traffic. The third age allows for the length of the capture.
const SETTLED_AGES: f64 = 3.0;
/// The curve of the day is corrected this number of times.
const DAY_ROUNDS: usize = 5;

/// One way to read the sources.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Reading {
    /// Whether the sample shows more than the sizes of keys.
    pub(crate) uses_sample: bool,
    pub(crate) evicts: bool,
    /// Whether the server evicts exactly the least recently used key and removes expired keys at once, as Redis does not.
    pub(crate) is_exact: bool,
    /// See [`IdleTimes::rounding_s`].
    rounding_s: f64,
    /// Whether the keys without a TTL are a fixed set, which the server neither evicts nor fills after misses.
    pub(crate) has_fixed_keys: bool,
    /// Whether keys may be stored without a miss, which a sample does not show.
    pub(crate) has_writes: bool,
    pub(crate) day: Day,
    /// The mean idle time at which the server evicts, once a fit has found it.
    age_s: Option<f64>,
}

/// The sources with what was learned from them before the fit.
pub(crate) struct Reader<'a> {
    pub(crate) sources: &'a Sources<'a>,
    pub(crate) log: Option<&'a Log>,
    pub(crate) patterns: &'a [Known<'a>],
    pub(crate) today: &'a Today,
}

/// A fit under one reading.
pub(crate) struct Attempt {
    pub(crate) reading: Reading,
    pub(crate) observed: Vec<Observed>,
    pub(crate) server: Option<Server>,
    pub(crate) fit: Fit,
    /// The highest misfit among the important patterns, and the place of its pattern.
    pub(crate) misfit: (f64, usize),
    /// The touches of those keys in catalogues that die after fewer than 100 touches, as a share of all reads.
    pub(crate) passing: f64,
}

impl Attempt {
    /// The model's value for each figure of the server.
    fn figures(&self) -> impl Iterator<Item = (&Figure, f64)> {
        let figures = self.server.iter().flat_map(|server| &server.figures);
        figures.map(|one| (one, self.fit.expected(one.quantity, one.pattern).median()))
    }

    /// Returns by which share the model misses a figure more than chance explains.
    fn error(figure: &Figure, model: f64) -> f64 {
        let [counted, model] = [figure.value, model].map(|value| value * figure.seconds);
        ((model - counted).abs() - 3.0 * counted.sqrt() - 10.0).max(0.0) / counted.max(1.0)
    }

    /// Is about 1 if the model explains everything. Misses that no pattern explains count too.
    /// So do keys that are popular only for a while, unless a log shows them, because they can explain wrongly rounded idle times.
    fn score(&self, has_log: bool) -> f64 {
        let passing = if has_log { 0.0 } else { 20.0 * self.passing };
        let errors = self
            .figures()
            .map(|(figure, model)| Self::error(figure, model));
        let all = self.fit.expected(Quantity::Misses, None).median();
        let unexplained = self.fit.other_misses.median() / all.max(1e-9);
        self.misfit.0
            + errors.map(|error| (error / 0.02).powi(2)).sum::<f64>()
            + 20.0 * unexplained
            + passing
    }

    /// Returns the figure of the whole server that the model misses most, with the model's value, unless all are close.
    pub(crate) fn missed_figure(&self) -> Option<(&Figure, f64)> {
        let error = |(figure, model): &(&Figure, f64)| Self::error(figure, *model);
        let of_all = self
            .figures()
            .filter(|(figure, _)| figure.pattern.is_none());
        of_all
            .filter(|one| error(one) > FIGURE_ERROR_MAX)
            .max_by(|a, b| error(a).total_cmp(&error(b)))
    }
}

impl Reading {
    /// How much older than with exact LRU a key is when it is evicted.
    pub(crate) fn eviction_age_factor(&self) -> f64 {
        if self.is_exact {
            1.0
        } else {
            sampled_eviction_age()
        }
    }
}

impl Reader<'_> {
    /// Returns the best fit.
    pub(crate) fn best(&self) -> Attempt {
        let first = self.first_reading();
        if !first.uses_sample {
            return self.attempt(first, STEPS);
        }
        let best = self.best_from(self.with_day(self.with_age(first)));
        let is_bad = |attempt: &Attempt| attempt.missed_figure().is_some();
        // The fit can also reach a wrong hit ratio by explaining the idle times badly.
        let is_doubted = self.log.is_none() && best.misfit.0 > MISFIT_DOUBTED;
        if !is_bad(&best) && !is_doubted {
            return best;
        }
        let other = Reading {
            has_writes: true,
            evicts: first.evicts,
            ..best.reading
        };
        Some(self.attempt(other, STEPS))
            .filter(|other| !is_bad(other))
            .filter(|other| is_bad(&best) || 4.0 * other.misfit.0 < best.misfit.0)
            .or_else(|| self.without_idle_times(&best))
            .unwrap_or(best)
    }

    /// Idle times that stand for far more misses than the server has counted come from an earlier time, such as that of a bulk load.
    fn without_idle_times(&self, best: &Attempt) -> Option<Attempt> {
        let is_outdated = |(figure, model): (&Figure, f64)| {
            figure.quantity == Quantity::Misses
                && figure.pattern.is_none()
                && Attempt::error(figure, model) > 1.0
        };
        (self.log.is_some() && best.figures().any(is_outdated)).then(|| {
            self.attempt(
                Reading {
                    uses_sample: false,
                    ..best.reading
                },
                STEPS,
            )
        })
    }

    fn with_age(&self, reading: Reading) -> Reading {
        // With idle times, the age only helps to read remaining TTLs.
        let helps = reading.evicts
            && !(self.sources.has_idle_times() && self.patterns.iter().all(Known::has_no_ttl));
        let attempt = helps.then(|| self.attempt(reading, TRIAL_STEPS));
        let age_s = attempt.and_then(|one| Some(one.server?.mean_age(&one.fit)));
        Reading { age_s, ..reading }
    }

    /// Adds the curve of the day that the sample shows.
    fn with_day(&self, even: Reading) -> Reading {
        if !Day::shows_in(self.idle_times(even).age)
            || even.evicts && !self.sources.has_idle_times()
        {
            return even;
        }
        let improved = |reading: Reading, _| {
            let (attempt, idle) = (self.attempt(reading, TRIAL_STEPS), self.idle_times(reading));
            let sampled = |place: usize, grid: &Grid, day: &Day, older: f64| {
                self.sampled_rows(
                    &self.patterns[place],
                    grid,
                    reading,
                    IdleTimes {
                        day: *day,
                        age: idle.age * older,
                        ..idle
                    },
                )
            };
            let server = attempt.server?;
            Some(Reading {
                day: corrected(&attempt.observed, &server, &attempt.fit, sampled)?,
                age_s: reading.age_s.map(|_| server.mean_age(&attempt.fit)),
                ..reading
            })
        };
        (0..DAY_ROUNDS).try_fold(even, improved).unwrap_or(even)
    }

    /// Changes one thing after the other in a reading, and keeps the changes that improve the fit.
    fn best_from(&self, first: Reading) -> Attempt {
        let attempt = self.attempt(first, STEPS);
        // Whether a tenth of the keys has expired changes the misfit little, but the answer much.
        let has_expired =
            !first.evicts && self.counts_expired(first) && self.expired_share() > 0.02;
        if attempt.score(self.log.is_some()) < GOOD_SCORE && !has_expired {
            return attempt;
        }
        let mut best = (
            first,
            self.attempt(first, TRIAL_STEPS).score(self.log.is_some()),
        );
        let mut consider = |applies: bool, change: &dyn Fn(&mut Reading), lead: f64| {
            let mut other = best.0;
            change(&mut other);
            if applies && (best.1 >= GOOD_SCORE || other.is_exact && has_expired) {
                let score = self.attempt(other, TRIAL_STEPS).score(self.log.is_some());
                best = if score * lead < best.1 {
                    (other, score)
                } else {
                    best
                };
            }
            best
        };
        for rounding_s in [1.0, 0.75, 0.25] {
            consider(
                self.sources.is_dump,
                &|other| other.rounding_s = rounding_s,
                1.0,
            );
        }
        consider(self.evicts().1, &|other| other.evicts = !other.evicts, 1.5);
        let (_, score) = consider(true, &|other| other.is_exact = true, 1.1);
        // Fixed keys need not be explained, which improves any fit.
        let may_be_fixed =
            score > MISFIT_DOUBTED && !first.has_fixed_keys && self.may_have_fixed_keys(first);
        match consider(may_be_fixed, &|other| other.has_fixed_keys = true, 4.0) {
            (reading, _) if reading == first => attempt,
            (reading, _) => self.attempt(reading, STEPS),
        }
    }

    fn first_reading(&self) -> Reading {
        let (sources, (evicts, _)) = (self.sources, self.evicts());
        let policy = sources.policy();
        let protects = policy.as_ref().is_some_and(|policy| !policy.evicts_all());
        let is_volatile = policy.is_some_and(|policy| policy.evicts_only_with_ttl());
        Reading {
            uses_sample: (sources.has_idle_times() || sources.residence_s().is_some())
                && self.today.other_traffic(sources).is_none(),
            evicts,
            rounding_s: 0.5,
            has_fixed_keys: match self.new_without_ttl_per_s() {
                // Nothing misses and nothing is added, so all keys were loaded in advance.
                Some(0.0) if !evicts && self.today.misses_per_s() == Some(0.0) => true,
                Some(new_per_s) => protects && (evicts || new_per_s == 0.0),
                None => is_volatile,
            },
            ..Reading::default()
        }
    }

    /// Whether keys without a TTL can stay in the cache without being used.
    fn may_have_fixed_keys(&self, reading: Reading) -> bool {
        let lasting = |one: &Known<'_>| one.has_no_ttl() && one.keys > 0.0;
        let may_protect = self.sources.policy().is_none() && !self.patterns.iter().all(lasting);
        self.patterns.iter().any(lasting) && (may_protect || !reading.evicts)
    }

    /// By how many the keys without a TTL grow per second, if that was measured.
    pub(crate) fn new_without_ttl_per_s(&self) -> Option<f64> {
        let activity = self.sources.activity()?;
        let new_per_s = activity.new_without_ttl_per_s?;
        Some(if new_per_s * activity.seconds >= NEW_KEYS_MIN {
            new_per_s
        } else {
            0.0
        })
    }

    /// Returns whether today's server probably evicts, and whether that is in doubt.
    fn evicts(&self) -> (bool, bool) {
        let sources = self.sources;
        if let Some(activity) = sources.activity() {
            // A quiet server can evict nothing in the minute of the sample.
            let mut polls = sources
                .capture
                .iter()
                .flat_map(|capture| &capture.watch)
                .flat_map(Watch::polls);
            let is_full =
                sources
                    .maxmemory_bytes()
                    .zip(sources.capture)
                    .is_some_and(|(limit, capture)| {
                        limit > 0 && capture.sample.dataset_bytes as f64 >= FULL[0] * limit as f64
                    });
            return (
                activity.evicted_per_s > 0.0 || is_full && polls.any(Poll::has_evictions),
                false,
            );
        }
        let used: f64 = self
            .patterns
            .iter()
            .map(|one| one.keys * one.bytes_today)
            .sum();
        match sources.maxmemory_bytes() {
            _ if sources
                .policy()
                .is_some_and(|policy| policy.evicts_nothing()) =>
            {
                (false, false)
            }
            Some(0) => (false, false),
            Some(limit) => (
                used >= FULL[0] * limit as f64,
                used >= FULL[1] * limit as f64,
            ),
            None => (false, true),
        }
    }

    pub(crate) fn is_fixed(pattern: &Known<'_>, reading: Reading) -> bool {
        reading.has_fixed_keys && pattern.has_no_ttl() && pattern.keys > 0.0
    }

    fn counted(&self, reading: Reading) -> impl Iterator<Item = &Known<'_>> {
        self.patterns
            .iter()
            .filter(move |one| !Self::is_fixed(one, reading))
    }

    fn idle_quantile(&self, share: f64, reading: Reading) -> f64 {
        let idle_s = self.counted(reading).flat_map(|one| &one.idle_s);
        quantile(&sorted(idle_s.copied()), share)
    }

    fn oldest_key_s(&self) -> f64 {
        let oldest = self.patterns.iter().map(Known::oldest_s);
        let has_lasting = self
            .patterns
            .iter()
            .any(|pattern| pattern.has_no_ttl() && pattern.keys > 0.0);
        oldest
            .chain(self.sources.residence_s().filter(|_| has_lasting))
            .fold(0.0, f64::max)
    }

    /// For how long a server that does not evict has been filled. Its uptime does not tell, because it may have loaded or flushed
    /// its keys. A TTL that the oldest keys have nearly reached counts as reached.
    fn oldest_s(&self) -> f64 {
        let at_end_s = self.oldest_key_s() + 1.0;
        let activity = self.sources.activity();
        // While a server fills, all figures are those of the middle of the sample.
        let growing = activity.filter(|_| self.sources.new_keys() > NEW_KEYS_MIN);
        let oldest_s = at_end_s - growing.map_or(0.0, |one| one.seconds.min(at_end_s) / 2.0);
        let has_expired = activity.is_some_and(|one| one.expired_per_s > 0.0);
        let reached_s = 1.1 * if has_expired { at_end_s } else { oldest_s };
        let ttls = self
            .patterns
            .iter()
            .flat_map(|one| &one.ttls)
            .map(|(ttl_s, _)| *ttl_s);
        ttls.filter(|ttl_s| *ttl_s < reached_s)
            .fold(oldest_s, f64::max)
    }

    fn idle_times(&self, reading: Reading) -> IdleTimes {
        let oldest_s = self.oldest_s();
        let mut idle = IdleTimes {
            share: self.sources.sampled_share(),
            age: oldest_s,
            growing_s: if reading.evicts {
                0.0
            } else {
                (self.oldest_key_s() + 1.0 - oldest_s).clamp(0.0, oldest_s / 2.0)
            },
            trusted_s: f64::INFINITY,
            rounding_s: reading.rounding_s,
            day: reading.day,
        };
        if let Some(residence_s) = self.sources.residence_s().filter(|_| reading.evicts) {
            idle.age = reading.age_s.unwrap_or(f64::INFINITY).min(residence_s);
        } else if reading.evicts {
            // A server that samples keys begins to evict at about this idle time.
            idle.trusted_s = (self.idle_quantile(0.75, reading) - 1.0).max(1.0);
            idle.age = reading
                .age_s
                .unwrap_or(1.3 * idle.trusted_s + 1.0)
                .max(idle.trusted_s + 1.0);
        } else if self.counts_expired(reading) {
            // The number of keys includes expired ones, which are never sampled.
            idle.share *= 1.0 + self.expired_share();
        }
        idle
    }

    /// The keys that have expired but are still counted, for each other key on a server that does not evict.
    fn expired_share(&self) -> f64 {
        let oldest_s = self.oldest_s();
        let expiring = self
            .patterns
            .iter()
            .filter(|one| one.usage.ttl_s <= oldest_s);
        self.expired_kept() * expiring.map(|one| one.keys).sum::<f64>()
            / self.sources.keys().max(1.0)
    }

    /// The keys that have expired but are still counted, for each key that will expire.
    fn expired_kept(&self) -> f64 {
        let expiring_per_s: f64 = self
            .patterns
            .iter()
            .map(|one| one.keys / one.usage.ttl_s)
            .sum();
        expired_keys::per_living_key(expiring_per_s / self.sources.nodes())
    }

    fn counts_expired(&self, reading: Reading) -> bool {
        !reading.is_exact && !self.sources.is_dump
    }

    pub(crate) fn attempt(&self, reading: Reading, steps: usize) -> Attempt {
        let idle = self.idle_times(reading);
        let observed = self
            .patterns
            .iter()
            .map(|one| self.observed(one, reading, idle));
        let observed: Vec<Observed> = observed.collect();
        let server = reading.uses_sample.then(|| self.server(reading));
        let steps = self.log.map_or(TRIAL_STEPS, |_| steps);
        let fit = fit(&observed, server.as_ref(), steps);
        let keys = |one: &Known<'_>| one.logged.map_or(0.0, |logged| logged.keys).max(one.keys);
        let least = IMPORTANT * self.counted(reading).map(keys).sum::<f64>();
        let misfits = self.patterns.iter().zip(&fit.misfits).enumerate();
        let misfits =
            misfits.filter(|(_, (one, _))| !Self::is_fixed(one, reading) && keys(one) >= least);
        let misfits = misfits.map(|(place, (_, misfit))| (*misfit, place));
        Attempt {
            misfit: misfits
                .max_by(|a, b| a.0.total_cmp(&b.0))
                .unwrap_or_default(),
            passing: self.passing_per_s(&observed, &fit) / self.today.reads_per_s,
            reading,
            observed,
            server,
            fit,
        }
    }

    fn passing_per_s(&self, observed: &[Observed], fit: &Fit) -> f64 {
        let mut sum = Members::ZERO;
        let patterns = self.patterns.iter().zip(observed.iter().zip(&fit.keys));
        for (_, (observed, keys)) in
            patterns.filter(|(one, _)| one.options.growth != KeyGrowth::PerVisitor)
        {
            for (class, keys) in observed.grid.classes.iter().zip(keys) {
                let events = class.touches + class.deaths;
                sum.add_scaled(
                    if events < 100.0 * class.deaths {
                        events
                    } else {
                        0.0
                    },
                    keys,
                );
            }
        }
        sum.median()
    }

    fn server(&self, reading: Reading) -> Server {
        let keys: f64 = self.counted(reading).map(|one| one.keys).sum();
        let rate = |quantity, pattern, value: f64, seconds| Figure {
            quantity,
            pattern,
            value,
            seconds,
        };
        let mut figures = Vec::new();
        figures.extend((!reading.evicts).then(|| rate(Quantity::Keys, None, keys, 1.0)));
        let mut fixed_misses = 0.0;
        for (place, pattern) in self.patterns.iter().enumerate() {
            if pattern.keys > 0.0 && pattern.idle_s.is_empty() && !Self::is_fixed(pattern, reading)
            {
                figures.push(rate(
                    Quantity::Keys,
                    Some(place),
                    pattern.keys,
                    self.sources.sampled_share(),
                ));
            }
            match (self.logged_misses(pattern), self.log) {
                (Some(misses), _) if Self::is_fixed(pattern, reading) => fixed_misses += misses,
                (Some(misses), Some(log)) if !reading.has_writes => {
                    figures.push(rate(Quantity::Misses, Some(place), misses, log.seconds))
                }
                _ => {}
            }
        }
        let misses = self.today.misses_per_s().filter(|_| !reading.has_writes);
        let misses = misses.map(|all| (all - fixed_misses).max(0.0));
        figures
            .extend(misses.map(|misses| rate(Quantity::Misses, None, misses, self.today.seconds)));
        let growth_per_s = self.growth_per_s(reading);
        let is_current =
            growth_per_s.is_some() || reading.evicts || !Day::shows_in(self.oldest_s());
        let removed = self
            .today
            .removed_per_s
            .filter(|removed| *removed > 0.0 && is_current);
        let removed = removed.map(|removed| (removed + growth_per_s.unwrap_or(0.0)).max(0.0));
        figures.extend(
            removed.map(|removed| rate(Quantity::Removed, None, removed, self.today.seconds)),
        );
        Server {
            limit: if reading.evicts {
                Limit::Keys(keys)
            } else {
                Limit::Time(self.oldest_s())
            },
            samples_keys: !reading.is_exact,
            expired_kept: if self.counts_expired(reading) {
                self.expired_kept()
            } else {
                0.0
            },
            figures,
            is_measured: self.today.removed_per_s.is_some(),
            growth_per_s,
            day: reading.day,
        }
    }

    /// See [`Server::growth_per_s`].
    fn growth_per_s(&self, reading: Reading) -> Option<f64> {
        let activity = self
            .sources
            .activity()
            .filter(|_| self.today.removed_per_s > Some(0.0))?;
        let fixed = activity
            .new_without_ttl_per_s
            .filter(|_| reading.has_fixed_keys);
        Some(
            (activity.new_keys? as f64 / self.today.seconds - fixed.unwrap_or(0.0))
                / self.sources.coverage(),
        )
    }

    /// The misses per second that the log shows for a pattern.
    pub(crate) fn logged_misses(&self, pattern: &Known<'_>) -> Option<f64> {
        self.log?.misses_per_s(pattern.logged?)
    }

    fn lifetimes(&self, pattern: &Known<'_>, reading: Reading) -> Lifetimes {
        match pattern.options.growth {
            _ if Self::is_fixed(pattern, reading) || self.log.is_some_and(|log| log.is_steady) => {
                Lifetimes::Endless
            }
            _ if pattern.closed_keys().is_some() => Lifetimes::Endless,
            KeyGrowth::PerVisitor => Lifetimes::Limited,
            _ => Lifetimes::Mixed,
        }
    }

    fn observed(&self, pattern: &Known<'_>, reading: Reading, mut idle: IdleTimes) -> Observed {
        let (lifetimes, is_fixed) = (
            self.lifetimes(pattern, reading),
            Self::is_fixed(pattern, reading),
        );
        let all = self.patterns.iter().filter_map(|one| one.idle_s.last());
        let idle_s = all.fold(0.0, |longest: f64, idle_s| longest.max(*idle_s)) + 1.0;
        let is_only_counted = reading.uses_sample && !self.sources.has_idle_times();
        let idle_s = if is_only_counted { idle.age } else { idle_s };
        let logged = self
            .log
            .zip(pattern.logged)
            .filter(|(_, logged)| logged.sampled_keys > 0.0);
        let mut observed = match logged {
            Some((log, logged)) => {
                let longest_s = if reading.uses_sample { idle_s } else { 0.0 };
                from_log(log, logged, pattern, (lifetimes, longest_s), 1.0)
            }
            None => from_sample(pattern, lifetimes, idle_s),
        };
        observed.is_counted = !is_fixed;
        if is_fixed {
            // The longest idle times are those of the keys that were loaded and never used since, which is no traffic.
            (idle.age, idle.trusted_s) = (self.oldest_s(), 0.9 * self.oldest_s());
        }
        if reading.uses_sample && !(is_fixed && logged.is_some()) {
            observed
                .rows
                .extend(self.sampled_rows(pattern, &observed.grid, reading, idle));
            if is_only_counted {
                let grid = observed.grid.within(if reading.evicts {
                    f64::INFINITY
                } else {
                    idle.age
                });
                observed.start_rows = self.counted_rows(pattern, &grid, idle.age);
            }
        }
        observed
    }

    fn sampled_rows(
        &self,
        pattern: &Known<'_>,
        grid: &Grid,
        reading: Reading,
        idle: IdleTimes,
    ) -> Vec<Row> {
        // Without idle times, nothing tells up to which age the remaining TTLs are untouched by evictions.
        let has_idle_times = !pattern.idle_s.is_empty();
        if !has_idle_times && (reading.evicts || pattern.keys == 0.0)
            || grid.usage.first_stores == 0.0
        {
            return Vec::new();
        }
        // The remaining TTLs of keys that are stored after misses show these.
        let is_refilled =
            !reading.has_writes && self.lifetimes(pattern, reading) == Lifetimes::Mixed;
        let (sampled, usage) = (&pattern.sampled_ttls, grid.usage);
        let grid = &grid.within(if reading.evicts {
            f64::INFINITY
        } else {
            idle.age
        });
        let is_settled = self.oldest_s() >= grid.longest_ttl_s().min(SETTLED_AGES * idle.age);
        let limits_s = sampled.limits_s(
            &grid.ttls,
            (reading.evicts && is_settled).then_some(idle.age),
        );
        // On a server that evicts, the share of the keys that were hit depends mostly on its age.
        let knows_age = !reading.evicts || reading.age_s.is_some();
        let is_fixed_ttl = usage.renews < 0.5 && grid.longest_ttl_s().is_finite();
        let shows_hits = is_refilled
            && has_idle_times
            && is_fixed_ttl
            && knows_age
            && !limits_s.is_empty()
            && sampled.keys.len() == pattern.idle_s.len();
        let mut rows = match shows_hits {
            _ if !has_idle_times => Vec::new(),
            true => idle.rows(
                grid,
                sampled.keys.iter().map(|key| (key.idle_s, key.at_touch_s)),
                &limits_s,
            ),
            false => idle.rows(
                grid,
                pattern.idle_s.iter().map(|idle_s| (*idle_s, 0.0)),
                &[],
            ),
        };
        let shows_misses =
            is_refilled && grid.ttls.len() == 1 && usage.renews + usage.deletes == 0.0;
        let shows_day = Day::shows_in(grid.longest_ttl_s().min(idle.age));
        if is_fixed_ttl && (shows_day || shows_misses && !shows_hits) {
            let mut ends = idle.remaining_ends(grid);
            // A key with a random TTL does not tell its age.
            ends.retain(|end| {
                !sampled
                    .peaks
                    .iter()
                    .any(|peak| peak.is_range() && peak.contains(*end))
            });
            rows.extend(idle.stored_rows(grid, &pattern.remaining_s, &ends));
        }
        rows
    }

    /// Fits a pattern to its log after `layers` parts of that were laid over each other. This is its traffic with `layers` times
    /// the visitors, if each of them repeats only his own requests.
    pub(crate) fn layered(&self, pattern: &Known<'_>, layers: f64) -> Option<(Grid, Fit)> {
        let logged = pattern.logged.filter(|logged| logged.sampled_keys > 0.0)?;
        let observed = [from_log(
            self.log?,
            logged,
            pattern,
            (Lifetimes::Mixed, 0.0),
            layers,
        )];
        let fit = fit(&observed, None, STEPS);
        let [observed] = observed;
        Some((observed.grid, fit))
    }
}

/// `longest_s` is the longest time that other sources show.
fn from_log(
    log: &Log,
    logged: &Logged,
    pattern: &Known<'_>,
    (lifetimes, longest_s): (Lifetimes, f64),
    layers: f64,
) -> Observed {
    let touches = Touches {
        by_key: &log.by_key(logged, layers),
        seconds: log.touches_s / layers,
        share: logged.sampled_keys / logged.keys * log.coverage,
        batch_s: if log.is_of_server { BATCH_S } else { 0.0 },
    };
    let keys = touches.by_key.chunk_by(|a, b| a.0 == b.0).count();
    let span = Span {
        // A log without any repeat might have had one by chance.
        repeats: (touches.by_key.len() - keys + 1) as f64 / keys as f64,
        longest_s: touches.seconds.max(longest_s),
        detailed_s: touches.seconds,
        fastest: touches.by_key.len() as f64 / touches.seconds,
    };
    let grid = Grid::new(lifetimes, span, pattern.usage, pattern.ttls.clone());
    Observed {
        rows: touches.rows(&grid.classes),
        grid,
        start_rows: Vec::new(),
        is_counted: true,
    }
}

fn from_sample(pattern: &Known<'_>, lifetimes: Lifetimes, longest_s: f64) -> Observed {
    let span = Span {
        longest_s,
        detailed_s: longest_s,
        fastest: FASTEST_SAMPLED,
        repeats: f64::INFINITY,
    };
    let mut grid = Grid::new(lifetimes, span, pattern.usage, pattern.ttls.clone());
    let may_be_session = pattern.options.growth == KeyGrowth::Unknown && pattern.usage.renews > 0.0;
    if lifetimes == Lifetimes::Limited || may_be_session {
        grid.allow_first_writes();
    }
    Observed {
        grid,
        rows: Vec::new(),
        start_rows: Vec::new(),
        is_counted: true,
    }
}
