//! The keys of a workload and the values that are stored under them.

use std::ops::Range;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// All keys of a workload. They are numbered from 0, and a template turns each number into the name of a key.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeySpace {
    /// The template for key names. If the keys are divided into `spaces`, only keys that a trace gives by number use
    /// it.
    pub name: Template,
    /// The number of keys in the workload.
    pub count: u64,
    /// The parts into which the keys are divided, in order and without gaps. The list is empty if the keys are not
    /// divided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spaces: Vec<Space>,
}

/// A key space: a part of the keys with its own name, key names and values.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Space {
    /// The name of the key space, which is unique in the workload.
    pub name: String,
    /// The numbers of the keys in this key space.
    pub keys: Range<u64>,
    /// The template for the names of the keys in this key space. For these names, the keys are numbered from 0.
    pub spelt: Template,
    /// How often a phase that draws from all keys chooses this key space, relative to the weights of the others.
    pub weight: f64,
    /// The values that are stored under the keys of this key space.
    pub values: Values,
}

impl KeySpace {
    /// The keys after `keys` in the same key space. A phase that reads and writes `keys` inserts new keys there.
    #[must_use]
    pub fn behind(&self, keys: &Range<u64>) -> Range<u64> {
        let last = keys.end.saturating_sub(1);
        let space = self.spaces.iter().find(|space| space.keys.contains(&last));
        keys.end..space.map_or(self.count, |space| space.keys.end)
    }

    /// The templates of all key names: that of the workload, and those of its key spaces.
    pub fn templates(&self) -> impl Iterator<Item = &Template> {
        std::iter::once(&self.name).chain(self.spaces.iter().map(|space| &space.spelt))
    }
}

impl super::Plan {
    /// Whether a phase draws keys that have this `pattern`, or whose key space has it as its name.
    pub fn generates_keys_like(&self, pattern: &str) -> bool {
        let mut patterns = self.keys.templates().map(Template::pattern);
        let is_known = self.keys.spaces.iter().any(|space| space.name == pattern)
            || patterns.any(|own| covers(pattern, &own));
        is_known && self.loads().any(|load| load.recorded.is_none())
    }
}

/// Whether `name` has the parts of `pattern` in order, with anything in the place of each `*`.
pub fn covers(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|start| name.strip_prefix(start)) else {
        return false;
    };
    let Some(end) = parts.next_back() else {
        return rest.is_empty();
    };
    for part in parts {
        match rest.split_once(part) {
            Some((_, after)) => rest = after,
            None => return false,
        }
    }
    rest.ends_with(end)
}

/// A text that contains one number, such as `key-{i}`: `before`, the number in decimal digits, and `after`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Template {
    /// The text before the number.
    pub before: String,
    /// The minimum number of digits. Shorter numbers are padded with zeros.
    pub width: u8,
    /// The text after the number.
    pub after: String,
}

impl Template {
    /// The pattern of all its texts, such as `key-*`.
    pub fn pattern(&self) -> String {
        format!("{}*{}", self.before, self.after)
    }

    /// Reads doubled braces as single ones, as a command template does. Values keep theirs, because they may be JSON.
    #[must_use]
    pub fn as_key_name(self) -> Self {
        let single = |text: &str| text.replace("{{", "{").replace("}}", "}");
        Self {
            before: single(&self.before),
            after: single(&self.after),
            ..self
        }
    }

    /// A template with `before`, then the number without padding, and no text after it.
    #[must_use]
    pub fn numbered(before: impl Into<String>) -> Self {
        Self {
            before: before.into(),
            width: 0,
            after: String::new(),
        }
    }

    /// Whether all keys of this template have the same hash tag, so that a cluster stores them in one hash slot.
    #[must_use]
    pub fn has_common_hash_tag(&self) -> bool {
        // The line break stands for the number. A hash tag that contains the number differs from key to key.
        let text = format!("{}\n{}", self.before, self.after);
        let tag = text
            .split_once('{')
            .and_then(|(_, rest)| rest.split_once('}'));
        tag.is_some_and(|(tag, _)| !tag.is_empty() && !tag.contains('\n'))
    }
}

/// The values that are stored under the keys.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Values {
    /// Each value is a text that contains the number of its key, such as `value-7`.
    Template(Template),
    /// Each value consists of generated bytes. Its size depends only on the seed and on the number of the key.
    Sized(GeneratedValues),
}

impl Values {
    /// Whether every value that is read is checked against its checksum.
    #[must_use]
    pub fn are_verified(&self) -> bool {
        matches!(self, Self::Sized(filler) if filler.verify)
    }
}

impl Values {
    /// The plan for a trace without a workload has the template `{i}`, which stands for unknown sizes.
    pub fn have_sizes(&self) -> bool {
        !matches!(self, Self::Template(text) if text.before.is_empty() && text.after.is_empty())
    }
}

/// Values whose bytes cachebench generates.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Filler")]
pub struct GeneratedValues {
    /// The sizes of the values.
    #[serde(flatten)]
    pub sizes: SizeDistribution,
    /// The kind of bytes in the values, which decides how well they compress.
    #[serde(default)]
    pub contents: Contents,
    /// Whether each value contains its key, a version and a checksum, which are checked when the value is read.
    #[serde(default)]
    pub verify: bool,
}

impl GeneratedValues {
    /// The number of bytes that the key, the version and the checksum take in a verified value. No verified value is
    /// shorter.
    pub const CHECKSUM_BYTES: u64 = 24;

    /// Values with these sizes that consist of random text and contain no checksums.
    #[must_use]
    pub fn of(sizes: SizeDistribution) -> Self {
        Self {
            sizes,
            contents: Contents::default(),
            verify: false,
        }
    }
}

impl GeneratedValues {
    /// The size of a value if a workload does not set `values`.
    pub const USUAL_BYTES: u64 = 100;
}

/// The kind of bytes in generated values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Contents {
    /// Random letters, digits, `-` and `_`. They compress to three quarters of their size.
    #[default]
    Text,
    /// Random bytes. They do not compress.
    Random,
    /// Alternating random bytes and zeros, which compress by this ratio: with 3, to a third of their size.
    Compressible(f64),
}

/// The distribution of value sizes, in bytes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SizeDistribution {
    /// All values have this size in bytes.
    Fixed(u64),
    /// Every size from `min` to `max` is equally likely.
    Uniform {
        /// The smallest size of a value.
        min: u64,
        /// The largest size of a value.
        max: u64,
    },
    /// The logarithm of the size is normally distributed.
    Lognormal {
        /// Half of the values are larger than this size.
        median: u64,
        /// The standard deviation of the logarithm of the size.
        sigma: f64,
        /// Larger sizes are reduced to this size.
        max: u64,
    },
    /// Every value has one of the sizes in this list, chosen by weight.
    Histogram(Vec<HistogramBucket>),
}

impl SizeDistribution {
    /// The size of the largest possible value in bytes.
    #[must_use]
    pub fn largest(&self) -> u64 {
        match self {
            Self::Fixed(size) => *size,
            Self::Uniform { max, .. } | Self::Lognormal { max, .. } => *max,
            Self::Histogram(bars) => bars.iter().map(|bar| bar.size).max().unwrap_or(0),
        }
    }
}

/// A size that values can have, and its weight.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Bar")]
pub struct HistogramBucket {
    /// The size of the value in bytes.
    pub size: u64,
    /// How often this size is chosen, relative to the weights of the other sizes.
    pub weight: f64,
}
