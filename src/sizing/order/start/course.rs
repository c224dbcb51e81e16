//! Follows all patterns through the sale, from today's keys on.

use super::followed::{Followed, Lacking, Step};
use super::past::Past;
use super::room::Room;
use super::timeline::{STEP_MAX_S, STEP_SHARE};
use crate::order::situation::Outcome;
use crate::predict::forecast::Forecast;
use crate::predict::forecast::Scenario;
use crate::predict::predictor::Predictor;
use cachebench_formulas::day::DAY_S;
use cachebench_formulas::history::GENERATIONS;

/// Misses and requests to the database per second.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Load {
    pub(super) misses: f64,
    pub(super) database: f64,
}

/// How the sale begins.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Way {
    pub(super) rise_s: f64,
    /// So many of the most popular keys are written before.
    pub(super) loaded_keys: f64,
}

pub(super) struct Course<'a> {
    predictor: &'a Predictor,
    outcome: &'a Outcome,
    room: Room,
    pub(super) past: Past,
    /// Today's classes with the places of their patterns, the most popular keys first.
    classes: Vec<(usize, Followed)>,
    /// The load in the sale that no class causes, and that only follows the traffic.
    fixed: Load,
    today: Load,
    steady: Load,
    /// The age of the ordered cache in the steady sale, and that of one which evicts nothing.
    pub(super) ages_s: [f64; 2],
}

impl<'a> Course<'a> {
    /// `today` is the forecast for today's traffic.
    pub(super) fn new(predictor: &'a Predictor, outcome: &'a Outcome, today: &Forecast) -> Self {
        let (sale, scenario, bytes) = (
            &outcome.forecast,
            outcome.scenario(),
            outcome.order.cache_bytes as f64,
        );
        let older = predictor.fitted.reading.eviction_age_factor();
        let today_s = match (
            predictor.fitted.reading.uses_sample,
            predictor.fitted.reading.evicts,
        ) {
            (true, false) => predictor.fitted.age_s,
            (true, true) => predictor.fitted.age_s * older,
            (false, _) => {
                predictor
                    .curve(today)
                    .at(predictor.fitted.check.memory_bytes.unwrap_or(bytes))
                    .seconds
                    * older
            }
        };
        let room = Room::new(predictor, sale, bytes, older);
        let oldest_s = scenario.lasts_s + predictor.fitted.age_s / scenario.factor;
        let mut course = Self {
            predictor,
            outcome,
            past: Past::new(
                &predictor.fitted.day,
                captured(predictor) / scenario.factor,
                today_s.max(sale.ages[0]),
                scenario.lasts_s,
            ),
            classes: Vec::new(),
            fixed: Load {
                misses: sale.other_misses.median(),
                database: sale.other_queries().median(),
            },
            today: Load::default(),
            steady: Load::default(),
            ages_s: [room.age_s(oldest_s, |_| 1.0, |_| 0.0), oldest_s],
            room,
        };
        course.add_classes();
        course
    }

    fn add_classes(&mut self) {
        let (predictor, sale, bytes) = (
            self.predictor,
            &self.outcome.forecast,
            self.outcome.order.cache_bytes as f64,
        );
        let member = predictor.typical_member(sale, bytes);
        let [mut today, mut steady] =
            [(); 2].map(|()| vec![Lacking::default(); predictor.fitted.patterns.len()]);
        for (place, pattern) in predictor.fitted.patterns.iter().enumerate() {
            if pattern.fixed.is_some() {
                self.fixed.misses += sale.median(place, bytes, |row| &row.misses_per_s);
                self.fixed.database += sale.median(place, bytes, |row| &row.database_per_s);
                continue;
            }
            let factor = predictor.factor(&sale.scenario, pattern.options.constant_share);
            self.fixed.misses += factor * pattern.costs.absent_per_s;
            self.fixed.database += factor * sale.scenario.queries(pattern, place).others_per_s;
            let always = self
                .past
                .steady(self.ages_s[usize::from(sale.protected[place])]);
            for part in predictor.patterns_of(sale, place, &|keys| keys[member]) {
                for class in &part.classes {
                    let (followed, misses) = self.past.follow(&part, *class);
                    today[place] += misses;
                    steady[place] += always.follow(&part, *class).1;
                    self.classes.push((place, followed));
                }
            }
        }
        self.classes
            .sort_by(|(_, a), (_, b)| b.class.touches_per_s.total_cmp(&a.class.touches_per_s));
        self.today = self.load(&today, captured(predictor) / sale.scenario.factor);
        self.steady = self.load(&steady, 1.0);
    }

    /// Converts what each pattern's classes lack, at a `level` of the sale's traffic.
    fn load(&self, lacking: &[Lacking], level: f64) -> Load {
        let (predictor, scenario) = (self.predictor, self.outcome.scenario());
        let mut load = Load {
            misses: self.fixed.misses * level,
            database: self.fixed.database * level,
        };
        for (place, (pattern, lacking)) in predictor.fitted.patterns.iter().zip(lacking).enumerate()
        {
            load.misses += pattern.costs.misses * lacking.misses;
            load.database += scenario.queries(pattern, place).per_refill * lacking.refills;
        }
        load.database *= predictor.fitted.today.burst;
        load
    }

    /// The classes are those of one member of the fit in an exact LRU cache, so their steady load differs a little from the order's.
    /// A factor would magnify that difference at the peak.
    fn corrected(&self, load: Load) -> Load {
        let (order, reads_per_s) = (&self.outcome.order, self.outcome.forecast.reads_per_s);
        let shifted = |own: f64, steady: f64, ordered: f64| {
            own + (ordered - steady) * (own / steady).min(1.0)
        };
        Load {
            misses: shifted(
                load.misses,
                self.steady.misses,
                (1.0 - order.hit_ratio.value) * reads_per_s,
            ),
            database: shifted(
                load.database,
                self.steady.database,
                order.database_per_s.value,
            ),
        }
    }

    pub(super) fn today(&self) -> Load {
        self.while_filling(
            self.corrected(self.today),
            captured(self.predictor) / self.outcome.scenario().factor,
            0.0,
        )
    }

    /// Where the gain of more memory does not come from the model, its classes do not show how slowly that gain arrives. A cache with
    /// today's keys and so many more then misses at least as often as a full one of that size.
    fn while_filling(&self, load: Load, level: f64, more_keys: f64) -> Load {
        let (predictor, outcome) = (self.predictor, self.outcome);
        let Some(today_bytes) = predictor
            .today_bytes()
            .filter(|_| predictor.overrules_model())
        else {
            return load;
        };
        let (scenario, sale) = (outcome.scenario(), &outcome.sale);
        let now = Scenario {
            factor: scenario.factor * level,
            ..scenario.clone()
        };
        let bytes =
            (today_bytes + more_keys * sale.mean_key_bytes).min(outcome.order.cache_bytes as f64);
        let full = sale
            .curve
            .at(bytes * predictor.copies(scenario) / predictor.copies(&now));
        Load {
            misses: load
                .misses
                .max(level * outcome.forecast.reads_per_s * full.misses.value),
            database: load
                .database
                .max(level * sale.reads_per_s * full.database.value),
        }
    }

    pub(super) fn length_s(&self) -> f64 {
        self.outcome
            .scenario()
            .lasts_s
            .min(GENERATIONS as f64 * DAY_S)
    }

    /// From a second to a minute. Where keys stay for hours, the sources do not show the few hottest ones, which decide the first second.
    /// That does not matter if those keys are loaded, or if a workload describes them.
    fn first_step_s(&self, way: Way) -> f64 {
        if way.loaded_keys > 0.0 || self.predictor.fitted.is_described {
            return 1.0;
        }
        let ttls = self.classes.iter().map(|(_, class)| class.usage.ttl_s);
        (STEP_SHARE.powi(2) * ttls.fold(self.past.age_s, f64::min))
            .floor()
            .clamp(1.0, 60.0)
    }

    fn key_bytes(&self, place: usize) -> f64 {
        self.predictor.fitted.patterns[place].shape.memory_bytes
    }

    /// For each class, the place of its pattern and its part of the most popular `keys` that spare the database and fit into the cache.
    pub(super) fn most_popular(&self, mut keys: f64) -> impl Iterator<Item = (usize, f64)> {
        let mut bytes = self.room.bytes;
        self.classes.iter().map(move |(place, class)| {
            let queries = self
                .outcome
                .scenario()
                .queries(&self.predictor.fitted.patterns[*place], *place);
            let useful = class.loadable() * queries.per_refill.round().min(1.0);
            let own = useful
                .min(keys)
                .min(bytes / self.key_bytes(*place))
                .max(0.0);
            keys -= own;
            bytes -= own * self.key_bytes(*place);
            (*place, own)
        })
    }

    /// Returns the start and the end of each step with its load. A step is only computed when it is asked for.
    pub(super) fn run(&self, way: Way) -> impl Iterator<Item = ([f64; 2], Load)> {
        let (mut classes, mut timeline) = (self.classes.clone(), self.past.timeline.clone());
        let loaded = classes.iter_mut().zip(self.most_popular(way.loaded_keys));
        loaded
            .filter(|(_, (_, keys))| *keys > 0.0)
            .for_each(|((_, class), (_, keys))| class.load(keys));
        let (sale, mut horizon_s) = (&self.outcome.forecast, -self.past.age_s);
        let length_s = self.length_s().max(way.rise_s);
        let mut stored_keys = way.loaded_keys;
        steps(way.rise_s, self.first_step_s(way), length_s).map(move |[from_s, to_s]| {
            let (middle_s, factor) = (from_s.midpoint(to_s), sale.scenario.factor);
            let level = captured(self.predictor)
                * self.predictor.fitted.day.at(middle_s)
                * (1.0 + (factor - 1.0) * (middle_s / way.rise_s).min(1.0))
                / factor;
            let times_s = timeline.extend(to_s, level);
            let untouched = classes
                .iter()
                .map(|(place, class)| class.untouched(to_s) * self.key_bytes(*place));
            let untouched: f64 = untouched.sum();
            let loaded = |age_s: f64| untouched * (age_s - to_s).clamp(0.0, 1.0);
            let age_s =
                self.room
                    .age_s(to_s - horizon_s, |seconds| timeline.level(seconds), loaded);
            let step = Step {
                times_s,
                horizons_s: [horizon_s, to_s - age_s],
                level,
                level_since_horizon: timeline.level(age_s),
            };
            let protected = Step {
                horizons_s: [-self.past.age_s; 2],
                ..step
            };
            horizon_s = to_s - age_s;
            let mut misses = vec![Lacking::default(); sale.protected.len()];
            for (place, class) in &mut classes {
                misses[*place] += class.advance(if sale.protected[*place] {
                    protected
                } else {
                    step
                });
            }
            let load = self.while_filling(
                self.corrected(self.load(&misses, level)),
                level,
                stored_keys,
            );
            stored_keys += load.misses * (to_s - from_s);
            (times_s, load)
        })
    }
}

/// The traffic of the capture as a share of today's. A higher given rate is that of the busiest hour, which the daily curve has too.
fn captured(predictor: &Predictor) -> f64 {
    1.0 / predictor
        .fitted
        .today
        .busier
        .min(predictor.fitted.day.busiest(predictor.fitted.age_s).1)
        .max(1.0)
}

/// The load changes fastest just after the traffic has reached its height.
fn steps(rise_s: f64, shortest_s: f64, length_s: f64) -> impl Iterator<Item = [f64; 2]> {
    let next = move |&[_, from_s]: &[f64; 2]| {
        let (scale_s, end_s) = match from_s < rise_s {
            true => (STEP_SHARE * rise_s, rise_s),
            false => ((from_s - rise_s).max(STEP_SHARE * rise_s), length_s),
        };
        let to_s = from_s + (STEP_SHARE * scale_s).clamp(shortest_s, STEP_MAX_S);
        (from_s < length_s).then_some([from_s, if to_s + 1.0 > end_s { end_s } else { to_s }])
    };
    std::iter::successors(next(&[0.0; 2]), next)
}
