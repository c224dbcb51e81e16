//! The losses of today's server, the remedies, and which of them is recommended.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::settings::Settings;
use crate::answer::{Curve, CurvePoint, Estimate};

/// The multiples of today's memory at which the misses are plotted.
pub const MULTIPLES: [f64; 6] = [1.0 / 3.0, 0.5, 0.7, 1.0, 1.4, 2.0];
/// The pattern of the server that gets all keys which no other server has.
pub const ALL_KEYS: &str = "*";
/// A second server is worth its trouble only if it saves this share of the misses.
const SECOND_SERVER_SAVING: f64 = 0.03;

/// What today's server loses, and what can be done about it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Tuning {
    /// The patterns whose keys are evicted before their TTL. Those of --keep come first, and then those with the most memory.
    pub losses: Vec<Loss>,
    /// Today's server.
    pub today: Remedy,
    /// Whether the current server answers writes with OOM errors, because its policy cannot evict enough keys.
    /// The misses in `today` are then unreliable.
    pub refuses_writes: bool,
    /// The best remedy of each kind. Without --keep, only other settings are tried.
    pub remedies: Vec<Remedy>,
    /// One of the remedies, or `today` if nothing should change.
    pub recommended: Remedy,
    /// The multiple of today's memory with which today's settings would have the misses of the recommended ones. Absent with --keep, if
    /// nothing should change, and if it is more than twice the memory.
    pub memory_worth: Option<f64>,
    /// The reads per second.
    pub reads_per_second: f64,
    /// The patterns of --keep.
    pub kept: Vec<String>,
    /// The pattern with the most memory today, and its share of the memory of all keys. Absent if that is unknown.
    pub largest: Option<(String, f64)>,
    /// The longest TTL in seconds of the keys that the recommended remedy evicts; absent if some have none.
    #[serde(skip)]
    pub longest_ttl_s: Option<f64>,
    /// The number of masters. Each `maxmemory` is that of one master.
    pub masters: u64,
    /// What can make the answer wrong, and what else the user should know, as sentences.
    pub caveats: Vec<String>,
    /// What the user should know about the sources, as sentences.
    pub notes: Vec<String>,
    /// The misses per second by the memory of all servers, with today's settings and with the recommended remedy.
    #[serde(skip)]
    pub curves: [Vec<(f64, f64)>; 2],
}

/// The keys of a pattern that are evicted before their TTL ends.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Loss {
    /// Such as `session:*`.
    pub pattern: String,
    /// The evicted keys divided by all that are evicted or expire.
    pub evicted_share: f64,
    /// The usual time from the last use of a key to its eviction; absent if it is unknown.
    pub eviction_age_s: Option<f64>,
    /// The TTL of the keys; absent without one.
    pub ttl_s: Option<f64>,
}

/// What a remedy changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Nothing.
    Today,
    /// The policy and its parameters.
    Settings,
    /// The TTL of the keys that can be fetched again.
    Ttl,
    /// The keys of --keep get a server of their own.
    Split,
    /// `maxmemory`.
    Memory,
}

/// A configuration of the servers, and the misses that are predicted for it.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Remedy {
    /// What it changes.
    pub kind: Kind,
    /// One server, or two for a split.
    pub servers: Vec<Server>,
    /// The new TTL in seconds of each pattern that gets one.
    pub ttls: BTreeMap<String, f64>,
    /// The misses of each pattern.
    pub misses_per_second: BTreeMap<String, f64>,
    /// Whether no key of --keep is evicted and no write is refused. False if the source cannot show that, and without --keep.
    pub keeps: bool,
    /// The highest of several multiples of today's traffic for which that holds; absent unless it keeps the keys.
    pub holds_for_traffic: Option<f64>,
}

/// A server of a remedy.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct Server {
    /// The patterns of its keys. `*` stands for all keys that no other server has.
    pub patterns: Vec<String>,
    /// `maxmemory` in bytes, `maxmemory-policy`, and the parameters of the policy that differ from their defaults.
    pub directives: BTreeMap<&'static str, String>,
    /// The memory of all its masters together.
    #[serde(skip)]
    pub bytes: u64,
    #[serde(skip)]
    pub settings: Settings,
}

impl Server {
    /// `bytes` is the total memory, which is divided equally among the `masters`.
    pub fn new(patterns: Vec<String>, bytes: u64, masters: u64, settings: &Settings) -> Self {
        let mut directives: BTreeMap<_, _> = settings.directives().into_iter().collect();
        directives.insert("maxmemory", bytes.div_ceil(masters).to_string());
        Self {
            patterns,
            directives,
            bytes,
            settings: settings.clone(),
        }
    }
}

impl Remedy {
    /// A remedy that changes no TTL and promises nothing.
    pub fn new(kind: Kind, servers: Vec<Server>, misses_per_second: BTreeMap<String, f64>) -> Self {
        Self {
            kind,
            servers,
            ttls: BTreeMap::new(),
            misses_per_second,
            keeps: false,
            holds_for_traffic: None,
        }
    }

    pub fn bytes(&self) -> u64 {
        self.servers.iter().map(|server| server.bytes).sum()
    }

    pub fn misses(&self) -> f64 {
        self.misses_per_second.values().sum()
    }
}

/// Of the `remedies` that keep the keys, returns that with the fewest misses in today's memory. If none fits into it, that with the
/// least memory is best.
pub(super) fn best_keeping<'a>(
    today: &Remedy,
    remedies: impl Iterator<Item = &'a Remedy>,
) -> Option<&'a Remedy> {
    let bytes = |remedy: &Remedy| remedy.bytes().max(today.bytes());
    let cost = |remedy: &Remedy| {
        remedy.misses() * (1.0 + SECOND_SERVER_SAVING * (remedy.servers.len() - 1) as f64)
    };
    remedies
        .filter(|remedy| remedy.keeps)
        .min_by(|a, b| bytes(a).cmp(&bytes(b)).then(cost(a).total_cmp(&cost(b))))
}

impl Tuning {
    /// Sets [`Self::memory_worth`] from the curve of today's settings.
    pub fn with_memory_worth(mut self) -> Self {
        let misses = self.recommended.misses();
        let between = |&[(less, more_misses), (more, fewer_misses)]: &[(f64, f64); 2]| {
            let part = (more_misses - misses) / (more_misses - fewer_misses);
            (0.0..=1.0)
                .contains(&part)
                .then(|| less * (more / less).powf(part))
        };
        if self.kept.is_empty() && !self.refuses_writes && self.recommended.kind == Kind::Settings {
            let bytes = self.curves[0].array_windows().find_map(between);
            self.memory_worth = bytes.map(|bytes| bytes / self.today.bytes() as f64);
        }
        self
    }

    pub fn hit_ratio(&self, misses_per_s: f64) -> f64 {
        (1.0 - misses_per_s / self.reads_per_second).max(0.0)
    }

    /// [`Self::curves`] as hit ratios.
    pub fn hit_ratio_curves(&self) -> [Curve; 2] {
        let point = |&(memory_bytes, misses): &(f64, f64)| {
            let value = self.hit_ratio(misses);
            CurvePoint {
                memory_bytes,
                keys: 0.0,
                hit_ratio: Estimate {
                    value,
                    low: value,
                    high: value,
                },
            }
        };
        (self.curves.each_ref()).map(|points| Curve {
            points: points.iter().map(point).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remedy(kind: Kind, bytes: u64, misses: f64, keeps: bool) -> Remedy {
        let server = Server::new(Vec::new(), bytes, 1, &Settings::of("allkeys-lru"));
        Remedy {
            keeps,
            ..Remedy::new(kind, vec![server], [("page:*".to_owned(), misses)].into())
        }
    }

    #[test]
    fn misses_decide_within_todays_memory_and_memory_beyond_it() {
        let today = remedy(Kind::Today, 100, 10.0, false);
        let best =
            |remedies: &[Remedy]| best_keeping(&today, remedies.iter()).map(|remedy| remedy.kind);
        let settings = remedy(Kind::Settings, 100, 8.0, false);
        let memory = remedy(Kind::Memory, 300, 2.0, true);
        let ttl = remedy(Kind::Ttl, 90, 14.0, true);
        assert_eq!(
            best(&[
                settings.clone(),
                ttl,
                remedy(Kind::Split, 100, 12.0, true),
                memory.clone()
            ]),
            Some(Kind::Split)
        );
        assert_eq!(
            best(&[memory, remedy(Kind::Split, 180, 10.0, true)]),
            Some(Kind::Split)
        );
        assert_eq!(best(&[settings]), None);
    }
}
