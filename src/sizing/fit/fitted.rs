//! The model that was fitted to today's traffic, with how well it fits.

use super::evidence::{self, Given, Known, PatternOptions, Sources};
use super::executed::{Executed, burst_share};
use super::network::Network;
use super::reading::{Attempt, Reader, Reading};
use super::sampled_keys::check_sample;
use super::sizes_by_use::SizesByUse;
use super::source_notes::{Doubt, Notes, doubts, peak_notes, source_notes};
use super::today::{Disagreement, Today};
use super::uncertainty::Uncertainty;
use crate::advice::ServerKind;
use crate::answer::{Basis, SourceKind};
use crate::details::{Compared, TodayCheck};
use crate::error::SizingError;
use crate::log::Log;
use crate::log::costs::Costs;
use crate::log::footprint_curve::Footprints;
use crate::log::pauses::{Observed, Pauses};
use crate::log::periodic::Periodic;
use crate::log::schedule::Schedule;
use crate::miss_curve::MissCurve;
use crate::sample::calibration::Calibration;
use crate::sample::capture::CrowdedSlot;
use cachebench_formulas::Shape;
use cachebench_formulas::day::Day;
use cachebench_formulas::effects::{Effect, Rates};
use cachebench_formulas::fit::Quantity;
use cachebench_formulas::grid::Grid;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::members::{MEMBERS, Members};
use cachebench_formulas::policy::Policy;
use cachebench_formulas::rows::PRECISION;
use cachebench_model::server_memory::ServerMemory;
use cachebench_model::stats::format;

/// If more than this share of a catalogue's touches goes to keys that are popular only for a while, it matters who repeats requests.
pub(crate) const PASSING_MAX: f64 = 0.25;
/// With a higher misfit, the traffic is clearly not that of the model.
pub(crate) const MISFIT_NOTED: f64 = 5.0;
/// A sample is explained by writes only if at least this share of the stored keys follows a miss, or if the server was just filled.
const MISSED_MIN: f64 = 0.5;

/// The classes of a pattern with their keys.
#[derive(Debug, Clone, Default)]
pub(crate) struct Population {
    pub(crate) grid: Grid,
    pub(crate) keys: Vec<Members>,
    /// The classes describe this number of times the recorded traffic.
    pub(crate) traffic: f64,
}

/// One pattern of the model.
#[derive(Debug, Clone, Default)]
pub(crate) struct FittedPattern {
    pub(crate) name: String,
    pub(crate) options: PatternOptions,
    pub(crate) shape: Shape,
    pub(crate) population: Population,
    /// The traffic of the sale if each visitor repeats only his own requests; absent if that makes no difference.
    pub(crate) repeated_by_visitor: Option<Population>,
    /// Its keys on today's server and the mean memory of each there; 0 keys without a sample.
    pub(crate) keys_today: f64,
    pub(crate) bytes_today: f64,
    /// The keys that a workload stores at one time, whatever its steady traffic needs.
    pub(crate) loaded_keys: f64,
    /// The keys that a job has stored once, and that nobody reads again.
    pub(crate) job_keys: f64,
    pub(crate) crowded_slots: Vec<CrowdedSlot>,
    /// Its reads and misses per second during the recording, where they are known.
    pub(crate) reads_per_s: Option<f64>,
    pub(crate) misses_per_s: Option<f64>,
    pub(crate) costs: Costs,
    pub(crate) pauses: Pauses,
    pub(crate) periodic: Option<Periodic>,
    /// Whether a log reads its keys, but does not show what follows a miss.
    pub(crate) lacks_misses: bool,
    /// The touches per second that each key gets from traffic that does not grow.
    pub(crate) constant_per_s: f64,
    pub(crate) by_use: SizesByUse,
    pub(crate) executed: Option<Executed>,
    /// See [`burst_share`].
    pub(crate) burst_share: f64,
    /// Present if its keys are a fixed set.
    pub(crate) fixed: Option<FixedKeys>,
}

/// Keys that the server neither evicts nor fills after misses.
#[derive(Debug, Clone, Default)]
pub(crate) struct FixedKeys {
    pub(crate) new_per_s: f64,
    /// The most keys that can be added; absent without a known bound.
    pub(crate) room: Option<f64>,
    /// The idle times of the sampled keys in ascending order.
    pub(crate) idle_s: Vec<f64>,
}

/// The model of today's traffic.
#[derive(Debug, Clone)]
pub(crate) struct Fitted {
    pub(crate) patterns: Vec<FittedPattern>,
    pub(crate) other_misses: Members,
    /// The share of all reads that does not grow.
    pub(crate) constant_share: f64,
    pub(crate) today: Today,
    pub(crate) day: Day,
    pub(crate) basis: Basis,
    pub(crate) network: Network,
    pub(crate) server: ServerMemory,
    pub(crate) server_kind: ServerKind,
    /// The memory of one of today's nodes that belongs to no key, if it was measured.
    pub(crate) other_bytes: Option<u64>,
    pub(crate) clients: Option<u64>,
    /// By how much the memory of today's keys rose during the sample.
    pub(crate) rise_bytes: f64,
    /// See [`Attempt::passing`].
    pub(crate) passing: f64,
    /// The memory of large keys that the sample has missed.
    pub(crate) unsampled_bytes: f64,
    pub(crate) policy: Option<Policy>,
    pub(crate) maxmemory_bytes: Option<u64>,
    pub(crate) reading: Reading,
    /// Whether the log is a generated workload whose keys stay equally popular.
    pub(crate) is_steady: bool,
    /// Whether a workload has stated the classes.
    pub(crate) is_described: bool,
    /// For how long today's server keeps a key that is not used, or without a sample the length of the log.
    pub(crate) age_s: f64,
    /// The share of the stored keys that follows a miss, which is 1 unless the reading has writes.
    pub(crate) missed_share: f64,
    pub(crate) uncertainty: Uncertainty,
    pub(crate) footprints: Option<Footprints>,
    pub(crate) check: TodayCheck,
    /// The misses per second that a server has counted, if only a log has shaped the model. See [`Self::compared_with`].
    pub(crate) counted_misses: Option<f64>,
    /// Present if the model must not be used.
    pub(crate) disagreement: Option<Disagreement>,
    pub(crate) masters: f64,
    /// The memory of all of today's masters without keys, if a workload describes them.
    pub(crate) stated_empty_bytes: Option<f64>,
}

impl Population {
    /// Sums up a figure per key over all classes, and returns the median of the members.
    pub(crate) fn total(&self, per_key: impl Fn(&Rates) -> f64) -> f64 {
        Members::sum_over(&self.grid.classes, &self.keys, per_key).median()
    }
}

impl Fitted {
    /// Sums up a figure of all patterns.
    pub(crate) fn sum(&self, figure: impl Fn(&FittedPattern) -> f64) -> f64 {
        self.patterns.iter().map(figure).sum()
    }

    /// Fits the model to all sources, for a sale with `traffic_factor` times today's traffic.
    pub(crate) fn new(
        sources: &Sources<'_>,
        traffic_factor: f64,
    ) -> Result<(Self, Notes), SizingError> {
        match (sources.log, sources.capture) {
            (Some(log), _) => log.check_length(traffic_factor)?,
            (None, Some(capture)) => check_sample(capture, &sources.given)?,
            (None, None) => return Err(SizingError::NoRate),
        }
        let stretched = at_given_rate(sources);
        let log = stretched.as_ref().or(sources.log);
        let today = Today::new(sources, log)?.at_least_as_counted(sources);

        let patterns = evidence::patterns(sources)?;
        let reader = Reader {
            sources,
            log,
            patterns: &patterns,
            today: &today,
        };
        let attempt = reader.best();
        let mut fitted = Self::from_attempt(&reader, &attempt);
        fitted.spread_constant_traffic();
        let passing = attempt.passing;
        let misfit = attempt.misfit.0;
        if let Some(log) = log {
            if passing > PASSING_MAX && traffic_factor > 1.0 {
                fitted.add_repeats(&reader, traffic_factor * today.busier);
            }
            let is_unusual = passing > PASSING_MAX || misfit > MISFIT_NOTED;
            if is_unusual && !attempt.reading.uses_sample && fitted.only_evicts() {
                fitted.footprints = Some(fitted.footprints(log, sources));
            }
        }
        let disagreement = today.contradiction(sources, &patterns);

        fitted.disagreement = disagreement.or_else(|| fitted.too_few_misses());
        fitted.compare(&reader, &attempt);
        let mut notes = Notes {
            doubts: doubts(&reader, &fitted),
            sources: source_notes(&reader, &attempt, &fitted),
            peaks: peak_notes(&fitted),
            order: fitted
                .network
                .note(reader.log.is_some(), fitted.server_kind)
                .into_iter()
                .collect(),
            ..Notes::default()
        };
        fitted.admit_misfit(&attempt, &mut notes);
        fitted.admit_bulk_load(sources, &mut notes);
        if let Some((reads_per_s, time)) = &sources.given.busiest {
            fitted = fitted.at_busiest_time((*reads_per_s, time), &mut notes);
        }
        Ok((fitted, notes))
    }

    fn from_attempt(reader: &Reader<'_>, attempt: &Attempt) -> Self {
        let (sources, today, reading) = (reader.sources, reader.today, attempt.reading);
        let stored = attempt.fit.expected(Quantity::Misses, None).median();
        let misses = today.misses_per_s().filter(|_| reading.has_writes);
        let missed_share = misses.map_or(1.0, |misses| (misses / stored).min(1.0));
        let patterns = (0..reader.patterns.len())
            .map(|place| FittedPattern::new(reader, attempt, place, missed_share));
        let patterns: Vec<FittedPattern> = patterns.collect();
        let activity = sources.activity();
        Self {
            other_misses: match misses {
                Some(misses) => Members::all((misses - stored).max(0.0)),
                None => beyond_chance(attempt.fit.other_misses, stored, today.seconds),
            },
            today: today.clone(),
            constant_share: 0.0,
            day: reading.day.shown_in(attempt.fit.age),
            basis: basis(reader, &patterns),
            network: Network::of(reader, &patterns),
            server: sources.server,
            server_kind: sources.server_kind(),
            other_bytes: sources
                .capture
                .and_then(crate::sample::capture::Capture::other_bytes_of_node),
            clients: activity.and_then(|one| one.clients),
            rise_bytes: activity.and_then(|one| one.rise_bytes).unwrap_or(0) as f64
                / sources.coverage(),
            passing: attempt.passing,
            unsampled_bytes: sources.capture.map_or(0.0, |one| {
                Calibration::of(one).unsampled_bytes / sources.coverage()
            }),
            policy: sources.policy(),
            maxmemory_bytes: sources.maxmemory_bytes(),
            stated_empty_bytes: None,
            reading,
            is_steady: reader.log.is_some_and(|log| log.is_steady),
            is_described: false,
            age_s: attempt.fit.age.max(
                reader
                    .log
                    .filter(|_| !reading.uses_sample)
                    .map_or(0.0, |log| log.seconds),
            ),
            missed_share,
            uncertainty: Uncertainty::of(reader, attempt, missed_share),
            footprints: None,
            check: TodayCheck::default(),
            counted_misses: None,
            disagreement: None,
            masters: sources.nodes(),
            patterns,
        }
    }

    fn add_repeats(&mut self, reader: &Reader<'_>, layers: f64) {
        for (pattern, known) in self.patterns.iter_mut().zip(reader.patterns) {
            let is_catalogue = matches!(known.options.growth, KeyGrowth::Same | KeyGrowth::Unknown);
            if is_catalogue && pattern.fixed.is_none() && layers > 1.0 {
                pattern.repeated_by_visitor =
                    reader.layered(known, layers).map(|(grid, fit)| Population {
                        grid,
                        keys: fit.keys.into_iter().flatten().collect(),
                        traffic: layers,
                    });
            }
        }
    }

    /// Whether more keys are stored without a miss than the error of the fit accounts for.
    pub(super) fn has_unexplained_stores(&self) -> bool {
        self.missed_share < 0.97
    }

    /// Whether keys leave the cache only by eviction.
    pub(crate) fn only_evicts(&self) -> bool {
        self.patterns.iter().all(|one| {
            let usage = one.population.grid.usage;
            !one.has_ttl() && usage.deletes < 0.001 && usage.stores == 1.0 && one.fixed.is_none()
        })
    }

    pub(crate) fn footprints(&self, log: &Log, sources: &Sources<'_>) -> Footprints {
        // For each pattern of the log: its growth, the mean memory of a key, and what the log's own sizes lack of that.
        let mut by_place = [(KeyGrowth::Same, 0.0, None); 256];
        for logged in &log.patterns {
            if let Some(own) = self.patterns.iter().find(|one| one.name == logged.name) {
                let mean = logged.bytes.iter().sum::<f64>() / logged.bytes.len().max(1) as f64;
                let tables = sources
                    .sized()
                    .is_none()
                    .then_some(own.shape.memory_bytes - mean);
                by_place[usize::from(logged.place)] =
                    (own.options.growth, own.shape.memory_bytes, tables);
            }
        }
        Footprints::new(log, |number| {
            let key = &log.keys[number as usize];
            let (growth, mean, tables) = by_place[usize::from(key.pattern)];
            let own = tables
                .filter(|_| key.bytes > 0)
                .map(|tables| f64::from(key.bytes) + tables);
            (growth, own.unwrap_or(mean))
        })
    }

    /// Writes explain a sample with few misses only if the keys were loaded recently. Otherwise the hit ratio may as well be wrong,
    /// unless the server has counted it during the sample.
    fn too_few_misses(&self) -> Option<Disagreement> {
        let has_expired = |one: &FittedPattern| one.population.grid.longest_ttl_s() <= self.age_s;
        let is_turning_over = self.reading.evicts || self.patterns.iter().any(has_expired);
        let misses_per_s = self
            .today
            .misses_per_s()
            .filter(|_| self.today.removed_per_s.is_none())?;
        (is_turning_over && self.missed_share < MISSED_MIN).then_some(Disagreement::TooFewMisses {
            server_kind: self.server_kind,
            hit_ratio: self.today.hit_ratio?,
            misses_per_s,
            stored_per_s: self.stored_per_s(),
        })
    }

    /// The model in which each stored key follows a miss, which [`Disagreement::TooFewMisses`] contradicts.
    pub(crate) fn without_writes(mut self) -> Self {
        let misses = self.stored_per_s() / self.today.reads_per_s;
        self.missed_share = 1.0;
        self.other_misses = Members::ZERO;
        if let Some(hit_ratio) = &mut self.check.hit_ratio {
            hit_ratio.model = (1.0 - misses).max(0.0);
        }
        self
    }

    /// The keys that are stored per second according to the idle times.
    pub(crate) fn stored_per_s(&self) -> f64 {
        self.total(|_| true, |effect| effect.misses_per_s)
    }

    /// The sum of a `figure` over today's keys of some patterns.
    pub(super) fn total(
        &self,
        is_wanted: impl Fn(&FittedPattern) -> bool,
        figure: fn(Effect) -> f64,
    ) -> f64 {
        let wanted = self.patterns.iter().filter(|one| is_wanted(one));
        let stored = wanted.map(|FittedPattern { population, .. }| {
            population.total(|class| figure(population.grid.effect(*class, self.age_s)))
        });
        stored.sum()
    }

    fn admit_misfit(&mut self, attempt: &Attempt, notes: &mut Notes) {
        let Some((figure, model)) = attempt.missed_figure() else {
            return;
        };
        let what = match figure.quantity {
            Quantity::Keys => "keys",
            Quantity::Misses => "misses per second",
            Quantity::Removed => "new keys per second",
        };
        self.admit(what, model, figure.value, notes);
    }

    /// Widens the intervals by as much as the model misses a figure of the server, and says so.
    fn admit(&mut self, what: &str, model: f64, server: f64, notes: &mut Notes) {
        self.uncertainty.widen(model, server);
        let why = format!("the model does not reproduce today's {what}");
        notes.doubts.push(Doubt::about_misses(&why));
        notes.sources.push(format!("The model has {} {what}, but today's server has {}, so the intervals are wider. Before you rely on it, run the \
             application's own load test on a server of this size.",
            format::estimated_count(model),
            format::estimated_count(server)
        ));
    }

    /// Puts the figures of the model next to those of the server.
    fn compare(&mut self, reader: &Reader<'_>, attempt: &Attempt) {
        let logged = reader.patterns.iter().map(|one| reader.logged_misses(one));
        let logged: Option<f64> = logged.sum();
        let misses = self.today.misses_per_s().or(logged);
        let keys = self.sum(|one| one.keys_today);
        let memory = self.sum(|one| one.keys_today * one.shape.memory_bytes);
        let mut check = TodayCheck {
            memory_bytes: (keys > 0.0)
                .then_some(memory + self.unsampled_bytes)
                .or(reader.sources.given_key_bytes()),
            misfit: attempt.misfit.0,
            network_mbit_per_s: self.network.mbit_per_s,
            ..TodayCheck::default()
        };
        if attempt.reading.uses_sample {
            let expected = |quantity| attempt.fit.expected(quantity, None).median();
            let fixed = self.patterns.iter().filter(|one| one.fixed.is_some());
            check.keys = Some(Compared {
                server: keys,
                model: expected(Quantity::Keys) + fixed.map(|one| one.keys_today).sum::<f64>(),
            });
            let growth_per_s = attempt.server.as_ref().and_then(|one| one.growth_per_s);
            check.removed_per_s = self.today.removed_per_s.map(|server| Compared {
                server,
                model: (expected(Quantity::Removed) - growth_per_s.unwrap_or(0.0)).max(0.0),
            });
            let of_patterns = self.patterns.iter().filter_map(|one| one.misses_per_s);
            let model = of_patterns.sum::<f64>() + self.other_misses.median();
            check.hit_ratio = misses.map(|server| self.hit_ratios(server, model));
        } else if reader.sources.given.hit_ratio.is_some()
            || reader.log.is_some_and(|log| log.is_of_server)
        {
            self.counted_misses = misses;
        }
        self.check = check;
    }

    /// Converts the misses per second that the model has to explain.
    fn hit_ratios(&self, server: f64, model: f64) -> Compared {
        let today = &self.today;
        let [server, model] = [server, model].map(|misses| {
            (1.0 - (misses + today.further_misses_per_s) / today.reads_per_s).clamp(0.0, 1.0)
        });
        Compared { server, model }
    }

    /// Completes the fit of a log alone, whose `curve` of today's traffic is to have the `counted` misses. Widens the intervals if
    /// they lack these, or if no memory at all reaches them.
    pub(crate) fn compared_with(
        mut self,
        curve: &MissCurve,
        counted: f64,
        given: &Given,
        notes: &mut Notes,
    ) -> Self {
        let (reads_per_s, further) = (self.today.reads_per_s, self.today.further_misses_per_s);
        let memory = self.check.memory_bytes;
        let model = curve.at(memory.unwrap_or(f64::INFINITY)).misses;
        let ratio = (counted + further) / reads_per_s;
        let is_too_high = ratio < model.low && (given.hit_ratio.is_some() || memory.is_some());
        if is_too_high || memory.is_some() && ratio > model.high {
            let what = if memory.is_some() {
                "misses per second"
            } else {
                "misses per second even with unlimited memory"
            };
            self.admit(what, model.value * reads_per_s, counted + further, notes);
        }
        self.check.memory_bytes =
            memory.or_else(|| curve.bytes_for(|point| point.misses.value, ratio));
        self.check.hit_ratio =
            memory.map(|_| self.hit_ratios(counted, model.value * reads_per_s - further));
        self
    }

    /// Completes the fit of a sample, whose keys were taken to need `more_bytes` than they do, because INFO counts expired keys.
    pub(crate) fn without_expired(mut self, more_bytes: f64) -> Self {
        let sampled_bytes = self.check.memory_bytes.unwrap_or(1.0);
        if self.unsampled_bytes > 0.0 {
            self.unsampled_bytes = (self.unsampled_bytes - more_bytes).max(0.0);
        } else {
            for pattern in &mut self.patterns {
                pattern.shape.memory_bytes *= sampled_bytes / (sampled_bytes + more_bytes);
            }
        }
        self
    }
}

impl FittedPattern {
    fn new(reader: &Reader<'_>, attempt: &Attempt, place: usize, missed_share: f64) -> Self {
        let known = &reader.patterns[place];
        let is_fixed = |one: &&Known<'_>| Reader::is_fixed(one, attempt.reading);
        let mut keys = attempt.fit.keys[place].clone();
        let mut misses_per_s = reader.logged_misses(known);
        if let Some((closed, log)) = known.closed_keys().zip(reader.log) {
            close(&mut keys, closed / log.coverage);
        }
        if is_fixed(&known) {
            close(&mut keys, known.keys);
        } else if attempt.reading.uses_sample {
            misses_per_s =
                Some(attempt.fit.expected(Quantity::Misses, Some(place)).median() * missed_share);
        }
        let reads = |log: &Log| {
            known
                .logged
                .map_or(0.0, |one| log.per_s(one.habits.lookups))
        };
        let is_alone = reader.patterns.len() == 1;
        let (logged, grid) = (reader.log.zip(known.logged), &attempt.observed[place].grid);
        let (pauses, periodic) = with_pauses(reader, known, grid, &keys).unwrap_or_default();
        Self {
            loaded_keys: 0.0,
            job_keys: logged.map_or(0.0, |(log, one)| one.job_keys / log.coverage),
            crowded_slots: known.crowded_slots(reader.sources),
            pauses,
            periodic,
            name: known.name.clone(),
            options: known.options,
            shape: known.shape.clone(),
            population: Population {
                grid: grid.clone(),
                keys,
                traffic: 1.0,
            },
            repeated_by_visitor: None,
            costs: logged.map(|(log, one)| log.costs(one)).unwrap_or_default(),
            lacks_misses: known.logged.is_some_and(|one| one.habits.lacks_misses()),
            constant_per_s: known
                .logged
                .and_then(|logged| logged.schedule)
                .map_or(0.0, Schedule::constant_per_s),
            keys_today: known.keys,
            bytes_today: known.bytes_today,
            reads_per_s: reader
                .log
                .map(reads)
                .or(is_alone.then_some(reader.today.reads_per_s)),
            misses_per_s,
            by_use: known.by_use.clone(),
            executed: Executed::of(reader, place),
            burst_share: logged.map_or(0.0, |(log, logged)| {
                burst_share(log, logged, known.usage.ttl_s)
            }),
            fixed: is_fixed(&known).then(|| FixedKeys {
                new_per_s: reader.new_fixed_keys_per_s(known, attempt.reading),
                room: reader.room_for_keys(known),
                idle_s: known.idle_s.clone(),
            }),
        }
    }

    pub(crate) fn has_ttl(&self) -> bool {
        self.population
            .grid
            .ttls
            .iter()
            .any(|(ttl_s, _)| ttl_s.is_finite())
    }
}

/// Shrinks the misses that no pattern explains, to nothing if they are within two standard deviations of the counted ones. They grow
/// faster with the traffic than any others, so chance in a small count would weigh much.
fn beyond_chance(misses: Members, all_per_s: f64, seconds: f64) -> Members {
    // In a large count, they make up for the errors of the model rather than for chance.
    let variance = (all_per_s / seconds - (PRECISION * all_per_s).powi(2)).max(0.0);
    misses.times((1.0 - 4.0 * variance / misses.median().powi(2)).max(0.0))
}

/// Changes the slowest classes, which come first, so that there are `all` keys.
fn close(keys: &mut [Members], all: f64) {
    for member in 0..MEMBERS {
        let mut left = all;
        for class in keys.iter_mut().rev() {
            class[member] = class[member].min(left);
            left -= class[member];
        }
        if let Some(slowest) = keys.first_mut() {
            slowest[member] += left;
        }
    }
}

/// Returns the log at the rate that the user has given, unless its own times matter. Then that rate means more traffic.
fn at_given_rate(sources: &Sources<'_>) -> Option<Log> {
    let (log, rate) = (sources.log?, sources.given.requests_per_s?);
    let times_matter = log.has_times
        && (log.has_ttls()
            || sources.given.unshown.ttl_s.is_some()
            || log.is_of_server && sources.capture.is_some());
    (!times_matter && rate.is_finite() && rate > 0.0).then(|| log.at_rate(rate))
}

fn basis(reader: &Reader<'_>, patterns: &[FittedPattern]) -> Basis {
    let (sources, requests_per_s) = (reader.sources, reader.today.requests_per_s);
    let Some(log) = sources.log else {
        let bytes: f64 = patterns
            .iter()
            .map(|one| one.keys_today * one.bytes_today)
            .sum();
        return Basis {
            source: SourceKind::KeySample,
            observations: (sources.sampled_share() * sources.keys()).round() as u64,
            keys: sources.keys().round() as u64,
            duration_s: 0.0,
            requests_per_s,
            mean_key_bytes: bytes / sources.keys(),
        };
    };
    let keys = reader
        .patterns
        .iter()
        .map(|one| one.logged.map_or(0.0, |logged| logged.keys));
    let bytes = keys
        .clone()
        .zip(patterns)
        .map(|(keys, one)| keys * one.shape.memory_bytes);
    let keys: f64 = keys.sum();
    let tables = sources.server.table_bytes(keys as u64) as f64;
    Basis {
        source: SourceKind::Requests,
        observations: log.requests,
        keys: keys as u64,
        duration_s: if log.has_rate { log.seconds } else { 0.0 },
        requests_per_s,
        mean_key_bytes: (bytes.sum::<f64>() - tables).max(keys) / keys,
    }
}

/// Compares the fitted `keys` with the pauses in the log.
fn with_pauses(
    reader: &Reader<'_>,
    known: &Known<'_>,
    grid: &Grid,
    keys: &[Members],
) -> Option<(Pauses, Option<Periodic>)> {
    let (log, logged) = reader.log.zip(known.logged)?;
    let observed = Observed::new(log, logged);
    let periodic = Periodic::find(&observed, &grid.classes, keys);
    Some((Pauses::new(&observed, &grid.classes, keys), periodic))
}
