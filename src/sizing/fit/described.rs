//! The model of a steady workload, which states its classes, so that nothing has to be fitted.

use super::evidence::{Given, PatternOptions, Sources, sampled_shape};
use super::executed::Executed;
use super::fitted::{Fitted, FittedPattern, Population};
use super::key_shape::Measured;
use super::network::Network;
use super::reading::Reading;
use super::source_notes::{Doubt, Notes};
use super::today::Today;
use super::uncertainty::Uncertainty;
use crate::answer::{Basis, SourceKind};
use crate::chance::FIGURE_ERROR_MAX;
use crate::details::{Compared, TodayCheck};
use crate::miss_curve::{MissCurve, MissPoint};
use crate::popularity::{PIECES, Piece, Popularity};
use crate::sample::capture::CrowdedSlot;
use cachebench_formulas::day::{DAY_S, Day};
use cachebench_formulas::effects::Rates;
use cachebench_formulas::grid::Grid;
use cachebench_formulas::members::Members;
use cachebench_formulas::{Class, Usage};
use cachebench_model::stats::format;
use cachebench_simulator::steady_curve::{SteadyCache, SteadyCurve};

/// Takes the place of a rate of 0, by which the formulas would divide.
pub(crate) const NEVER_PER_S: f64 = 1e-12;

/// The steady traffic of a workload.
#[derive(Debug, Clone)]
pub struct Described {
    pub patterns: Vec<DescribedPattern>,
    /// The length of its phases.
    pub seconds: f64,
    pub simulation: Option<Simulation>,
    /// The number of today's masters, and their memory without keys, with the workload's clients.
    pub masters: u64,
    pub empty_bytes: u64,
}

/// The traffic of a workload that has no formula.
#[derive(Debug, Clone)]
pub struct Simulation {
    pub curve: std::rc::Rc<SteadyCurve>,
    /// Why the formulas do not hold, as the end of a sentence. Without it, they hold as long as the keys of all sequences fit.
    pub obstacle: Option<&'static str>,
}

#[derive(Debug, Clone)]
pub struct DescribedPattern {
    pub name: String,
    pub options: PatternOptions,
    pub usage: Usage,
    pub classes: Vec<Class>,
    /// The deletes that are no touch themselves, as `GETDEL` is, for each touch.
    pub plain_deletes: f64,
    /// The keys that are there whatever the classes say, because the workload has saved them at its start.
    pub saved_keys: u64,
    /// Those that it stores at one time, even if they expire or are deleted later.
    pub loaded_keys: f64,
    pub value_type: &'static str,
    pub name_bytes: u32,
    pub crowded_slots: Vec<CrowdedSlot>,
    /// The memory of equally likely keys without the hash tables, in ascending order.
    pub key_bytes: Vec<f64>,
    /// The mean bytes of a request with its reply.
    pub network_bytes: f64,
}

impl DescribedPattern {
    fn sum(&self, figure: impl Fn(&Class) -> f64) -> f64 {
        self.classes.iter().map(figure).sum()
    }

    pub fn reads_per_s(&self) -> f64 {
        self.sum(|class| class.reads_per_s(self.usage))
    }

    /// The memory of the keys if none is evicted, without the hash tables.
    pub fn all_bytes(&self) -> f64 {
        let keys = self.sum(|class| class.keys_and_misses(self.usage, 30.0 * DAY_S)[0]);
        let mean_bytes = self.key_bytes.iter().sum::<f64>() / self.key_bytes.len() as f64;
        keys.max(self.saved_keys as f64) * mean_bytes
    }

    pub fn requests_per_s(&self) -> f64 {
        self.sum(|class| {
            class.all_touches_per_s() + class.keys * class.touches_per_s * self.plain_deletes
        })
    }

    fn fitted(&self, sources: &Sources<'_>, all_keys: f64) -> FittedPattern {
        let measured = Measured {
            server: sources.server,
            bytes: &self.key_bytes,
            includes_tables: false,
            name_bytes: self.name_bytes,
            has_ttl: self.usage.ttl_s.is_finite(),
            all_keys: all_keys as u64,
        };
        let rates = |class: &Class| Rates {
            touches: class.touches_per_s.max(NEVER_PER_S),
            deaths: class.deaths_per_s,
            first_reads: self.usage.first_reads,
        };
        let shape = sampled_shape(sources, &self.name)
            .unwrap_or_else(|| measured.on(measured.server, self.value_type.to_owned()));
        FittedPattern {
            name: self.name.clone(),
            options: self.options,
            keys_today: self.saved_keys as f64,
            loaded_keys: self.loaded_keys,
            crowded_slots: self.crowded_slots.clone(),
            bytes_today: shape.memory_bytes,
            shape,
            population: Population {
                grid: Grid {
                    classes: self.classes.iter().map(rates).collect(),
                    usage: self.usage,
                    ttls: vec![(self.usage.ttl_s, 1.0)],
                },
                keys: self
                    .classes
                    .iter()
                    .map(|class| Members::all(class.keys))
                    .collect(),
                traffic: 1.0,
            },
            reads_per_s: Some(self.reads_per_s()),
            executed: Some(Executed::constant()),
            ..FittedPattern::default()
        }
    }
}

impl Described {
    fn sum(&self, figure: impl Fn(&DescribedPattern) -> f64) -> f64 {
        self.patterns.iter().map(figure).sum()
    }

    /// `fitted` has the same patterns.
    fn network(&self, fitted: &[FittedPattern]) -> Network {
        let touches = |pattern: &DescribedPattern| pattern.sum(|class| class.all_touches_per_s());
        let (all, mut pieces) = (self.sum(touches), Vec::new());
        for (place, pattern) in self.patterns.iter().enumerate() {
            let tags = fitted[place].tag_pieces(place, touches(pattern) / all);
            let untagged = pattern
                .classes
                .iter()
                .filter(|_| pattern.crowded_slots.is_empty());
            let keys = untagged.flat_map(|class| {
                let key = Piece {
                    share: class.touches_per_s / all,
                    pattern: Some(place),
                    ..Piece::default()
                };
                std::iter::repeat_n(key, PIECES.min(class.keys.round() as usize))
            });
            pieces.extend(tags.chain(keys).map(|piece| (piece, pattern.network_bytes)));
        }
        let bytes = self.sum(|pattern| touches(pattern) * pattern.network_bytes);
        Network {
            popularity: Popularity::of(&pieces, bytes / all),
            mbit_per_s: None,
        }
    }

    /// For how long today's cache is taken to have run: until it is steady, unless new keys without a TTL pile up for ever.
    fn age_s(&self, traffic_factor: f64) -> f64 {
        let (mut age_s, mut filled_s) = (self.seconds, 0.0_f64);
        for pattern in &self.patterns {
            if pattern.usage.ttl_s.is_finite() {
                age_s = age_s.max(pattern.usage.ttl_s);
                continue;
            }
            for class in &pattern.classes {
                // After five mean gaps, fewer than 1% of the keys are still to come.
                let class_s = if class.deaths_per_s > 0.0 {
                    f64::INFINITY
                } else {
                    (5.0 / class.touches_per_s).min(30.0 * DAY_S)
                };
                filled_s = filled_s.max(class_s);
            }
        }
        // A forecast divides the age by the traffic factor.
        if filled_s.is_finite() {
            age_s.max(filled_s * traffic_factor)
        } else {
            age_s
        }
    }
}

impl Fitted {
    /// Takes the sizes of keys from a simulated cache, unless a sample shows them. Returns for each pattern its size divided by the simulated one.
    pub(crate) fn resize(&mut self, sources: &Sources<'_>, cache: &SteadyCache) -> Vec<f64> {
        let mut factors = Vec::new();
        let mut keys = 0.0;
        let mut bytes = 0.0;
        for (pattern, simulated) in self.patterns.iter_mut().zip(&cache.patterns) {
            let shape = &mut pattern.shape;
            let mean = if simulated.keys > 0.0 {
                simulated.bytes / simulated.keys
            } else {
                shape.memory_bytes
            };
            if sampled_shape(sources, &pattern.name).is_none() {
                shape.value_bytes.iter_mut().for_each(|size| {
                    *size = (f64::from(*size) + mean - shape.memory_bytes).max(1.0) as u32
                });
                (shape.memory_bytes, pattern.bytes_today) = (mean, mean);
            }
            factors.push(shape.memory_bytes / mean);
            keys += simulated.keys;
            bytes += simulated.keys * shape.memory_bytes;
        }
        if keys > 0.0 {
            (self.basis.keys, self.basis.mean_key_bytes) = (keys as u64, bytes / keys);
        }
        factors
    }

    pub(crate) fn of_workload(
        sources: &Sources<'_>,
        workload: &Described,
        traffic_factor: f64,
    ) -> Self {
        let age_s = workload.age_s(traffic_factor);
        let stored = |pattern: &DescribedPattern| {
            pattern
                .sum(|class| class.keys_and_misses(pattern.usage, age_s)[0])
                .max(pattern.saved_keys as f64)
        };
        let keys = workload.sum(stored).max(1.0);
        let all = workload.patterns.iter();
        let patterns: Vec<_> = all.map(|pattern| pattern.fitted(sources, keys)).collect();
        let bytes = workload
            .patterns
            .iter()
            .zip(&patterns)
            .map(|(described, pattern)| stored(described) * pattern.shape.memory_bytes);
        let stated_per_s = workload.sum(DescribedPattern::requests_per_s);
        let today = Today::stated(
            &sources.given,
            workload.sum(DescribedPattern::reads_per_s).max(NEVER_PER_S),
            stated_per_s,
        );
        let mut fitted = Self {
            basis: Basis {
                source: SourceKind::Requests,
                observations: (stated_per_s * workload.seconds).round() as u64,
                keys: keys as u64,
                duration_s: workload.seconds,
                requests_per_s: today.requests_per_s,
                mean_key_bytes: (bytes.sum::<f64>() / keys).max(1.0),
            },
            network: workload.network(&patterns),
            patterns,
            other_misses: Members::ZERO,
            constant_share: 0.0,
            today,
            day: Day::default(),
            server: sources.server,
            server_kind: sources.server_kind(),
            other_bytes: None,
            clients: None,
            rise_bytes: 0.0,
            passing: 0.0,
            unsampled_bytes: 0.0,
            policy: sources.policy(),
            maxmemory_bytes: sources.maxmemory_bytes(),
            reading: Reading::default(),
            is_steady: true,
            is_described: true,
            age_s,
            missed_share: 1.0,
            uncertainty: Uncertainty::of_formulas(),
            footprints: None,
            check: TodayCheck {
                memory_bytes: sources.given_key_bytes(),
                ..TodayCheck::default()
            },
            counted_misses: None,
            disagreement: None,
            masters: workload.masters as f64,
            stated_empty_bytes: Some(workload.empty_bytes as f64),
        };
        fitted.spread_constant_traffic();
        fitted
    }

    /// Checks the `given` figures against the workload, whose `curve` is that of today's traffic.
    pub(crate) fn checked_against(
        mut self,
        given: &Given,
        curve: &MissCurve,
        notes: &mut Notes,
    ) -> Self {
        let room = self.check.memory_bytes;
        let model = curve.at(room.unwrap_or(f64::INFINITY));
        let found = self.contradictions(given, &model);
        if !found.is_empty() {
            let size = room.map_or(
                " If today's cache is too small for its keys, add `--maxmemory`.",
                |_| "",
            );
            notes.caveats.push(format!(
                "The workload contradicts the given figures: {}. The plan uses the keys of the workload; correct it, or leave it out to plan from the figures alone.{size}",
                found.join("; ")
            ));
            let remedy = "correct the workload, or leave it out";
            notes
                .doubts
                .push(Doubt::new("the workload is not today's traffic", remedy));
        }
        self.check.memory_bytes = room.map(|_| model.bytes);
        self.check.hit_ratio = given
            .hit_ratio
            .filter(|_| room.is_some())
            .map(|server| Compared {
                server,
                model: 1.0 - model.misses.value,
            });
        self
    }

    /// Says how the `model` of today's cache differs from the `given` figures. Unless they have its size, its memory is unlimited.
    fn contradictions(&self, given: &Given, model: &MissPoint) -> Vec<String> {
        let reads_per_s = self.today.reads_per_s * self.today.busier;
        let misses = given.hit_ratio.map(|hits| 1.0 - hits);
        let room = self.check.memory_bytes;
        let differs = |given: f64, own: f64, rounding: f64| {
            (given - own).abs() > rounding + FIGURE_ERROR_MAX * given.max(own)
        };
        let memory = room.map_or("with unlimited memory".to_owned(), |bytes| {
            format!("with {} for keys", format::bytes(bytes))
        });
        let count = format::estimated_count;
        let mut found = Vec::new();
        if differs(self.today.busier, 1.0, 0.0) {
            found.push(format!(
                "it has {} requests/s, not {}",
                count(self.today.requests_per_s / self.today.busier),
                count(self.today.requests_per_s)
            ));
        }
        // Dashboards round a hit ratio to whole points.
        if let Some(misses) = misses.filter(|misses| differs(*misses, model.misses.value, 0.005)) {
            found.push(format!(
                "it has {} hits {memory}, not {}",
                format::percent(1.0 - model.misses.value),
                format::percent(1.0 - misses)
            ));
        }
        let queries_per_s = model.database.value * reads_per_s;
        if let Some(given) = given
            .database_per_s
            .filter(|given| differs(*given, queries_per_s, 0.005 * reads_per_s))
        {
            found.push(format!(
                "it sends {} queries/s to the database {memory}, not {}",
                count(queries_per_s),
                count(given)
            ));
        }
        if let Some(used) = given.used_bytes.filter(|_| {
            room.is_some_and(|room| {
                room > model.bytes && differs(room, model.bytes, FIGURE_ERROR_MAX * room)
            })
        }) {
            found.push(format!(
                "its keys need {}, not {}",
                format::bytes(model.bytes),
                format::bytes(used as f64)
            ));
        }
        found
    }
}
