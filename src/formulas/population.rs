//! The keys of a cache as classes of keys that behave alike. This is what a fit finds, and what a workload can be made of.
//!
//! A *touch* is a read with the writes that belong to it, or a write alone.

use crate::key_growth::KeyGrowth;

/// The traffic of a cache, without any name or value of a key.
#[derive(Debug, Clone, PartialEq)]
pub struct Model {
    pub patterns: Vec<Pattern>,
    /// Reads per second that miss with any memory and that no pattern explains, such as those of keys that are never stored.
    pub other_misses_per_s: f64,
}

impl Model {
    pub fn reads_per_s(&self) -> f64 {
        self.patterns.iter().map(Pattern::reads_per_s).sum::<f64>() + self.other_misses_per_s
    }
}

/// The keys whose names have the same pattern.
#[derive(Debug, Clone, PartialEq)]
pub struct Pattern {
    /// Such as `session:*`.
    pub name: String,
    pub growth: KeyGrowth,
    pub shape: Shape,
    pub usage: Usage,
    /// See [`Usage::until_stale`]. `usage` has no stale keys, because a workload cannot have any.
    pub until_stale: Option<Usage>,
    /// Whether all keys exist before the traffic begins, as data that was loaded in advance does.
    pub is_preloaded: bool,
    pub classes: Vec<Class>,
    /// The touches per second that each key gets from traffic that does not grow.
    pub constant_per_s: f64,
    /// The part of [`Model::other_misses_per_s`] that asks for keys with this name.
    pub other_misses_per_s: f64,
    /// For keys in a sequence, the shares of a pass at which it reaches the first of them and leaves the last.
    pub part_of_pass: [f64; 2],
}

impl Pattern {
    pub const WHOLE_PASS: [f64; 2] = [0.0, 1.0];

    /// Keys without a name, for which only their traffic matters.
    pub fn new(shape: Shape, usage: Usage, classes: Vec<Class>) -> Self {
        Self {
            name: String::new(),
            growth: KeyGrowth::Same,
            shape,
            usage,
            until_stale: None,
            is_preloaded: false,
            classes,
            constant_per_s: 0.0,
            other_misses_per_s: 0.0,
            part_of_pass: Self::WHOLE_PASS,
        }
    }

    pub fn reads_per_s(&self) -> f64 {
        self.classes
            .iter()
            .map(|class| class.reads_per_s(self.usage))
            .sum()
    }
}

/// The type and the sizes of the keys of a pattern.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Shape {
    /// The reply to TYPE, such as `hash`; empty if no source shows it.
    pub value_type: String,
    /// Mean length of a name in bytes.
    pub name_bytes: u32,
    /// Equally likely lengths of strings that need as much memory as the values do, in ascending order.
    pub value_bytes: Vec<u32>,
    /// Mean memory of a key in bytes on the planned server, with its part of the hash tables.
    pub memory_bytes: f64,
}

/// What touches do with the keys of a pattern.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Usage {
    /// The TTL in seconds that a key gets when it is stored; infinite without one.
    pub ttl_s: f64,
    /// Share of the touches that read, apart from the first touch of a new key.
    pub reads: f64,
    /// Share of the first touches of new keys that read, and therefore miss.
    pub first_reads: f64,
    /// Share of the touches of a missing key that store it, apart from the first touch of a new key.
    pub stores: f64,
    /// Share of the first touches of new keys that store them.
    pub first_stores: f64,
    /// Share of the touches of a stored key that restart its TTL: 0 for a fixed TTL, 1 for a sliding one.
    pub renews: f64,
    /// Share of the touches of a stored key that write its value.
    pub updates: f64,
    /// Deletions for each touch.
    pub deletes: f64,
    /// The age in seconds above which a hit is refilled too; infinite if there is none. Only those hits restart the TTL then.
    pub stale_s: f64,
    /// Present if the keys are touched one after another, and not at random: the share by which their TTLs vary in both directions.
    pub sequence_jitter: Option<f64>,
    pub commands: Commands,
}

/// The mean number of commands that a touch sends for its key. LFU counts each of them.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Commands {
    /// If the cache has the key.
    pub per_hit: f64,
    /// From the one that stores a missing key on.
    pub per_store: f64,
    /// Whether storing may just as well take a second command.
    pub is_guess: bool,
}

impl Commands {
    pub const ONE: Self = Self {
        per_hit: 1.0,
        per_store: 1.0,
        is_guess: false,
    };
    pub const TWO_TO_STORE: Self = Self {
        per_store: 2.0,
        ..Self::ONE
    };

    /// What the reply to TYPE implies. A collection gets its TTL from a command of its own, and a string may.
    pub fn implied(value_type: &str, has_ttl: bool) -> Self {
        let is_collection = !matches!(value_type, "string" | "");
        if is_collection && has_ttl {
            Self::TWO_TO_STORE
        } else {
            Self {
                is_guess: is_collection || has_ttl,
                ..Self::ONE
            }
        }
    }
}

impl Default for Usage {
    fn default() -> Self {
        Self::CACHE_ASIDE
    }
}

impl Usage {
    /// Keys without a TTL that are read, and stored after a miss.
    pub const CACHE_ASIDE: Self = Self {
        ttl_s: f64::INFINITY,
        reads: 1.0,
        first_reads: 1.0,
        stores: 1.0,
        first_stores: 1.0,
        renews: 0.0,
        updates: 0.0,
        deletes: 0.0,
        sequence_jitter: None,
        commands: Commands::ONE,
        stale_s: f64::INFINITY,
    };

    /// The usage in which stale keys count as missing, if there are such keys.
    pub fn until_stale(self) -> Option<Self> {
        self.stale_s.is_finite().then(|| Self {
            ttl_s: self.ttl_s.min(self.stale_s),
            stale_s: f64::INFINITY,
            renews: self.updates,
            ..self
        })
    }
}

/// Keys that are equally popular and live equally long on average.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Class {
    /// Number of keys that are in use at any time, whether the cache has them or not.
    pub keys: f64,
    /// How often each key is touched, at random times.
    pub touches_per_s: f64,
    /// The rate at which each key goes out of use for ever. A new key takes its place and is touched at once. 0 for a catalogue.
    pub deaths_per_s: f64,
}

impl Class {
    /// Returns the class at `factor` times the traffic.
    pub fn grown(self, growth: KeyGrowth, factor: f64) -> Self {
        let (touches, deaths) = (self.touches_per_s, self.deaths_per_s);
        match growth {
            KeyGrowth::PerVisitor => Self {
                keys: self.keys * factor,
                ..self
            },
            // More traffic also finds keys that today's traffic does not touch in their whole life.
            KeyGrowth::Same | KeyGrowth::Unknown => Self {
                keys: self.keys * factor * (touches + deaths) / (factor * touches + deaths),
                touches_per_s: touches * factor,
                ..self
            },
            // The additional requests go to keys that are in the cache anyway.
            KeyGrowth::Flash => self,
        }
    }

    pub fn reads_per_s(self, usage: Usage) -> f64 {
        self.keys * (self.touches_per_s * usage.reads + self.deaths_per_s * usage.first_reads)
    }

    /// Touches per second of all keys of the class, including the first touches of new keys.
    pub fn all_touches_per_s(self) -> f64 {
        self.keys * (self.touches_per_s + self.deaths_per_s)
    }
}
