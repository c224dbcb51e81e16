//! Searches the four remedies with the fitted model: other settings, a shorter TTL, a second server, and more memory.

use std::collections::BTreeMap;

use super::answer::{ALL_KEYS, Kind, MULTIPLES, Remedy, Server, Tuning, best_keeping};
use super::server_model::{Overhead, ServerModel};
use super::settings::Settings;
use crate::fit::fitted::FittedPattern;
use crate::predict::predictor::Predictor;
use cachebench_formulas::bisection::first_in;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::policy::Policy;

/// The TTLs that are tried begin at a second, and each is this many times the previous one.
const TTL_STEP: f64 = 1.07;
/// A second server is worth it only if its keys get at least this share of the memory that it needs without any.
const ROOM_MIN: f64 = 0.5;

const LARGER_IS_A_GUESS: &str = "The source does not show whether evicted keys come back, so the memory is the upper end of a wide range.";

struct Tuner<'a> {
    predictor: &'a Predictor,
    overhead: Overhead,
    /// Today's limit of all masters together.
    maxmemory: u64,
    masters: u64,
    settings: Settings,
}

impl Predictor {
    /// Today's server has these `settings` and this `maxmemory` for all masters together.
    pub fn tune(&self, settings: Settings, maxmemory: u64) -> Tuning {
        let (fixed_bytes, per_key_byte, _) = self.memory_use(Some(maxmemory));
        let tuner = Tuner {
            predictor: self,
            overhead: Overhead {
                fixed_bytes,
                per_key_byte,
            },
            maxmemory,
            masters: self.fitted.masters.round() as u64,
            settings,
        };
        tuner.tune()
    }
}

impl Tuner<'_> {
    fn patterns(&self) -> &[FittedPattern] {
        &self.predictor.fitted.patterns
    }

    fn places(&self, is_wanted: impl Fn(&FittedPattern) -> bool) -> Vec<usize> {
        (0..self.patterns().len())
            .filter(|place| is_wanted(&self.patterns()[*place]))
            .collect()
    }

    fn kept(&self) -> Vec<usize> {
        self.places(|pattern| pattern.options.is_kept)
    }

    fn names(&self, places: &[usize]) -> Vec<String> {
        places
            .iter()
            .map(|place| self.patterns()[*place].name.clone())
            .collect()
    }

    fn policy(&self) -> Policy {
        Policy(self.settings.policy.clone())
    }

    fn whole(&self) -> ServerModel {
        ServerModel::new(self.predictor, &self.places(|_| true), true, self.overhead)
    }

    /// The server of a split that has the keys which may be evicted.
    fn rest(&self) -> ServerModel {
        ServerModel::new(
            self.predictor,
            &self.places(|pattern| !pattern.options.is_kept),
            true,
            self.overhead,
        )
    }

    fn server(&self, bytes: u64, settings: &Settings) -> Server {
        Server::new(vec![ALL_KEYS.to_owned()], bytes, self.masters, settings)
    }

    fn tune(&self) -> Tuning {
        let predictor = self.predictor;
        let fitted = &predictor.fitted;
        let forecast = predictor.forecast(&predictor.scenario_of_today(1.0));
        let room = self.overhead.room(self.maxmemory as f64);
        let needed_bytes = forecast.memory.last().map_or(0.0, |bytes| bytes.median());
        let is_ample = needed_bytes <= room && !fitted.reading.evicts;
        let refuses_writes =
            !is_ample && (self.policy().evicts_nothing() || forecast.protected_bytes > room);
        let whole = self.whole();
        let today = self.on_one_server(Kind::Today, &whole, self.maxmemory, &self.settings);
        let remedies = if is_ample {
            Vec::new()
        } else {
            self.remedies(&whole, &today)
        };
        let recommended = if self.kept().is_empty() || today.keeps {
            remedies
                .iter()
                .find(|remedy| remedy.kind == Kind::Settings && remedy.keeps == today.keeps)
        } else {
            best_keeping(&today, remedies.iter())
        };
        let recommended = recommended.unwrap_or(&today).clone();
        let recommended_kind = recommended.kind;
        let is_guess = fitted.reading.evicts
            && predictor.watched.is_none()
            && recommended.bytes() > self.maxmemory;
        let caveats = [
            predictor.caveat(),
            predictor.doubt(),
            is_guess.then(|| LARGER_IS_A_GUESS.to_owned()),
        ];
        let tuning = Tuning {
            losses: if is_ample || self.policy().evicts_nothing() {
                Vec::new()
            } else {
                predictor.losses(&forecast, room)
            },
            curves: [
                self.curve(&today),
                if recommended == today {
                    Vec::new()
                } else {
                    self.curve(&recommended)
                },
            ],
            today,
            refuses_writes,
            remedies,
            recommended,
            memory_worth: None,
            reads_per_second: forecast.reads_per_s,
            kept: self.names(&self.kept()),
            largest: predictor.largest_pattern(&forecast, room),
            longest_ttl_s: self.longest_evicted_ttl_s(recommended_kind),
            masters: self.masters,
            caveats: caveats.into_iter().flatten().collect(),
            notes: predictor.notes.sources.clone(),
        };
        tuning.with_memory_worth()
    }

    /// The longest TTL of the keys that a remedy of this `kind` may evict; `None` if some have none.
    fn longest_evicted_ttl_s(&self, kind: Kind) -> Option<f64> {
        let evicted = self
            .patterns()
            .iter()
            .filter(|pattern| kind != Kind::Split || !pattern.options.is_kept);
        let ttls_s = evicted.map(|pattern| pattern.population.grid.longest_ttl_s());
        Some(ttls_s.fold(0.0, f64::max)).filter(|ttl_s| ttl_s.is_finite())
    }

    fn remedies(&self, whole: &ServerModel, today: &Remedy) -> Vec<Remedy> {
        let mut remedies: Vec<_> = self.other_settings(whole).into_iter().collect();
        if !self.kept().is_empty() && !today.keeps {
            remedies.extend(self.shorter_ttl());
            remedies.extend(self.split(today));
            let bytes = self.round_up(whole.needed_bytes(&self.policy(), 1.0));
            remedies.push(self.on_one_server(Kind::Memory, whole, bytes, &self.settings));
        }
        remedies
    }

    fn on_one_server(
        &self,
        kind: Kind,
        model: &ServerModel,
        bytes: u64,
        settings: &Settings,
    ) -> Remedy {
        let policy = Policy(settings.policy.clone());
        let holds_for_traffic = (!self.kept().is_empty())
            .then(|| model.holds_for_traffic(&policy, bytes as f64))
            .flatten();
        Remedy {
            keeps: holds_for_traffic.is_some(),
            holds_for_traffic,
            ..Remedy::new(
                kind,
                vec![self.server(bytes, settings)],
                model.misses(bytes as f64, settings),
            )
        }
    }

    /// `None` if today's settings are as good as any.
    fn other_settings(&self, whole: &ServerModel) -> Option<Remedy> {
        // A volatile policy never evicts a key without a TTL.
        let kept = self.kept();
        let protects = !kept.is_empty()
            && kept.iter().all(|place| !self.patterns()[*place].has_ttl())
            && self.patterns().iter().any(FittedPattern::has_ttl);
        let first = if protects && !self.policy().evicts_only_with_ttl() {
            Settings::of(&Policy::keys_with_ttl().0)
        } else {
            self.evicting_settings()
        };
        let is_volatile = Policy(first.policy.clone()).evicts_only_with_ttl();
        let best = whole.best_settings(self.maxmemory as f64, &first, is_volatile);
        (best != self.settings)
            .then(|| self.on_one_server(Kind::Settings, whole, self.maxmemory, &best))
    }

    /// Today's settings, unless they evict nothing.
    fn evicting_settings(&self) -> Settings {
        if self.policy().evicts_nothing() {
            Settings::of(&Policy::all_keys().0)
        } else {
            self.settings.clone()
        }
    }

    /// The longest TTL for the keys that can be fetched again with which today's memory is enough.
    fn shorter_ttl(&self) -> Option<Remedy> {
        let scenario = self.predictor.scenario(1.0);
        let can_be_fetched = |(place, pattern): (usize, &FittedPattern)| {
            !pattern.options.is_kept
                && scenario.growth(pattern) != KeyGrowth::PerVisitor
                && pattern.population.grid.usage.reads > 0.0
                // A TTL that each use renews is that of a login, however the pattern grows.
                && pattern.population.grid.usage.renews < 0.5
                && scenario.queries(pattern, place).per_refill > 0.0
        };
        let ttls_s = |ttl_s: f64| -> Vec<Option<f64>> {
            let patterns = self.patterns().iter().enumerate();
            let shortens = |(place, pattern): (usize, &FittedPattern)| {
                can_be_fetched((place, pattern)) && ttl_s < pattern.population.grid.longest_ttl_s()
            };
            patterns
                .map(|pattern| shortens(pattern).then_some(ttl_s))
                .collect()
        };
        let ttl_at = |step: u64| in_two_digits(TTL_STEP.powi(step as i32));
        let steps = scenario.lasts_s.log(TTL_STEP) as u64;
        let mut model = self.whole();
        let too_long = first_in(0..steps, |step| {
            model.set_ttls(ttls_s(ttl_at(step)));
            model.needed_bytes(&self.policy(), 1.0) > self.maxmemory as f64
        });
        let ttls_s = ttls_s(ttl_at(too_long.checked_sub(1)?));
        let named = self.patterns().iter().zip(&ttls_s);
        let ttls: BTreeMap<_, _> = named
            .filter_map(|(pattern, ttl_s)| Some((pattern.name.clone(), (*ttl_s)?)))
            .collect();
        model.set_ttls(ttls_s);
        (!ttls.is_empty()).then(|| Remedy {
            ttls,
            ..self.on_one_server(Kind::Ttl, &model, self.maxmemory, &self.settings)
        })
    }

    /// The keys of --keep get a server that evicts nothing, and the others the rest of today's memory. If too little is left, they get
    /// what they need for today's misses.
    fn split(&self, today: &Remedy) -> Option<Remedy> {
        let kept = self.kept();
        if kept.len() == self.patterns().len() {
            return None;
        }
        let safe = ServerModel::new(self.predictor, &kept, false, self.overhead).starting_empty();
        let rest = self.rest();
        let no_eviction = Settings::of("noeviction");
        let policy = Policy(no_eviction.policy.clone());
        let safe_bytes = self.round_up(safe.needed_bytes(&policy, 1.0));
        let first = Settings::of(&self.policy().lru().0);
        let is_volatile = self.policy().evicts_only_with_ttl();
        let mut bytes = self.maxmemory.saturating_sub(safe_bytes);
        let fits = bytes as f64 >= (1.0 + ROOM_MIN) * self.overhead.fixed_bytes;
        if !fits {
            let names = self.names(&kept);
            let others = today
                .misses_per_second
                .iter()
                .filter(|(name, _)| !names.contains(name));
            let misses: f64 = others.map(|(_, misses)| misses).sum();
            let enough = first_in(0..100, |percent| {
                rest.misses(self.maxmemory as f64 * percent as f64 / 100.0, &first)
                    .values()
                    .sum::<f64>()
                    <= misses
            });
            bytes = self.round_up(self.maxmemory as f64 * enough as f64 / 100.0);
        }
        let settings = rest.best_settings(bytes as f64, &first, is_volatile);
        let mut misses = safe.misses(safe_bytes as f64, &no_eviction);
        misses.extend(rest.misses(bytes as f64, &settings));
        let servers = vec![
            Server::new(self.names(&kept), safe_bytes, self.masters, &no_eviction),
            self.server(bytes, &settings),
        ];
        Some(Remedy {
            keeps: true,
            holds_for_traffic: safe.holds_for_traffic(&policy, safe_bytes as f64),
            ..Remedy::new(Kind::Split, servers, misses)
        })
    }

    /// The misses of `remedy` with other amounts of memory. In a split, the server that evicts gets the difference.
    fn curve(&self, remedy: &Remedy) -> Vec<(f64, f64)> {
        let Some(last) = remedy.servers.last() else {
            return Vec::new();
        };
        let mut model = if remedy.kind == Kind::Split {
            self.rest()
        } else {
            self.whole()
        };
        if remedy.kind == Kind::Ttl {
            model.set_ttls(
                self.patterns()
                    .iter()
                    .map(|pattern| remedy.ttls.get(&pattern.name).copied())
                    .collect(),
            );
        }
        let point = |multiple: f64| {
            let all_bytes = multiple * self.maxmemory as f64;
            let bytes = all_bytes - (remedy.bytes() - last.bytes) as f64;
            let mut misses = remedy.misses_per_second.clone();
            misses.extend(
                (self.overhead.room(bytes) > 0.0).then(|| model.misses(bytes, &last.settings))?,
            );
            Some((all_bytes, misses.values().sum()))
        };
        MULTIPLES.into_iter().filter_map(point).collect()
    }

    /// Rounds a size up so that the `maxmemory` of each master has three digits in KiB, MiB or GiB.
    fn round_up(&self, bytes: f64) -> u64 {
        let of_master = bytes / self.masters as f64;
        let unit = 1024_f64.powf((of_master / 100.0).log(1024.0).floor().max(1.0));
        let step = unit * 10_f64.powf(((of_master / unit).log10().floor() - 2.0).max(0.0));
        ((of_master / step).ceil() * step) as u64 * self.masters
    }
}

/// Rounds down to whole seconds with at most two significant digits.
fn in_two_digits(seconds: f64) -> f64 {
    let step = 10_f64.powf((seconds.log10().floor() - 1.0).max(0.0));
    (seconds / step).floor() * step
}
