//! Times to live as they are written in a workload file, and the writes that set them.

use std::time::Duration;

use super::from_yaml::{
    Content, FromText, FromYaml, Node, ProblemList, Value, choice, from_text, json, key, settings,
};
use super::json_schema::{Definitions, join};
use super::quantity::{DURATION_PATTERN, Fraction, Number, scalar};
use cachebench_model::limits;
use cachebench_model::plan::{Argument, ArgumentPart, Effect, Load, NewTtl, Operation, Ttl};
use cachebench_support::words;

/// The shortest time to live that a workload can set, because servers store times in milliseconds.
const LEAST: Duration = Duration::from_millis(1);

/// A time to live such as `30s`.
#[derive(Debug, Clone, Default)]
pub(super) struct Lifetime(Duration);

impl FromText for Lifetime {
    const EXPECTED: &'static str = Duration::EXPECTED;

    fn from_text(text: &str) -> Result<Self, String> {
        match Duration::from_text(text)? {
            time if time > limits::TTL => Err(format!(
                "{} is too long; write at most {}, or ttl: none if keys should not expire",
                words::time(time),
                words::time(limits::TTL)
            )),
            time if time < LEAST => Err(
                "a time to live must be at least 1ms; write a longer one, or ttl: none if keys should not expire".to_owned(),
            ),
            time => Ok(Self(time)),
        }
    }
}

/// Parses a time to live such as `90d`. The error is a message for the user.
pub fn time_to_live(text: &str) -> Result<Duration, String> {
    Lifetime::from_text(text).map(|Lifetime(time)| time)
}

scalar!(Lifetime, "time_to_live", "A time to live: `1200ms`, `30s`, `5m`, `1h`.", {
    "type": "string", "pattern": DURATION_PATTERN
});

settings! {
    /// Every time to live from `min` to `max` is equally likely.
    UniformTtl "uniform_ttl", "a map with `min` and `max`" {
        /// The shortest time to live, such as `10s`.
        min: Lifetime = "1ms";
        /// The longest time to live, such as `60s`.
        max: Lifetime, missing "`max` is missing; write it, as in uniform: { min: 10s, max: 60s }";
    }

    /// Times to live with a log-normal distribution.
    LognormalTtl "lognormal_ttl", "a map with `median`, `sigma` and optionally `max`" {
        /// The median, such as `5m`. Half of the times to live are longer.
        median: Lifetime, missing "`median` is missing; write it, as in lognormal: { median: 5m, sigma: 1 }";
        /// The standard deviation of the logarithm of the time to live, such as `1`. With `0`, every time to live is the
        /// median.
        sigma: Number, in 0.0..=10.0, missing "`sigma` is missing; write it, as in lognormal: { median: 5m, sigma: 1 }";
        /// The longest time to live, such as `1h`. Longer times are replaced by this one.
        max: Lifetime = "30d";
    }

    /// Times to live with an exponential distribution.
    ExponentialTtl "exponential_ttl", "a map with `mean` and optionally `max`" {
        /// The mean time to live, such as `5m`.
        mean: Lifetime, missing "`mean` is missing; write it, as in exponential: { mean: 5m }";
        /// The longest time to live, such as `1h`. Longer times are replaced by this one.
        max: Lifetime = "30d";
    }
}

choice! {
    /// A distribution from which a new time to live is drawn for every write.
    TtlDistribution "drawn_ttl", "distribution" {
        /// Every time to live from `min` to `max` is equally likely.
        "uniform" => Uniform(UniformTtl),
        /// A log-normal distribution: many short times to live and few long ones.
        "lognormal" => Lognormal(LognormalTtl),
        /// An exponential distribution, as if values became invalid at random times.
        "exponential" => Exponential(ExponentialTtl),
    }
}

const EXPECTED: &str = "a time to live such as 30s or 30s ± 10%, none, or a distribution such as { exponential: { mean: 5m } }";

impl FromText for Ttl {
    const EXPECTED: &'static str = "a time to live such as 30s or 30s ± 10%, or none";

    fn from_text(text: &str) -> Result<Self, String> {
        if text.eq_ignore_ascii_case("none") {
            return Ok(Self::None);
        }
        let mut signs = ["±", "+-", "+/-"].into_iter();
        let Some((time, share)) = signs.find_map(|sign| text.split_once(sign)) else {
            return Lifetime::from_text(text).map(|Lifetime(time)| Self::After(time));
        };
        let Lifetime(time) = Lifetime::from_text(time.trim())?;
        let Fraction(share) = Fraction::from_text(share.trim())?;
        Ok(Self::Uniform {
            min: time.mul_f64(1.0 - share).max(LEAST),
            max: time.mul_f64(1.0 + share),
        })
    }
}

impl FromYaml for Ttl {
    const NAME: &'static str = "ttl";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let Content::Map(_) = &node.content else {
            return from_text(node, EXPECTED, problems);
        };
        Some(match TtlDistribution::from_yaml(node, problems)? {
            TtlDistribution::Uniform(times) => {
                let (min, max) = (times.min.value().0, times.max.value().0);
                if let Some((_, span)) = times.max.get().filter(|_| max < min) {
                    problems.report(
                        span,
                        words::max_below_min(&words::time(max), &words::time(min)),
                    );
                }
                Self::Uniform { min, max }
            }
            TtlDistribution::Lognormal(times) => Self::Lognormal {
                median: times.median.value().0,
                sigma: times.sigma.value().0,
                max: times.max.value().0,
            },
            TtlDistribution::Exponential(times) => Self::Exponential {
                mean: times.mean.value().0,
                max: times.max.value().0,
            },
        })
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({ "description": EXPECTED, "anyOf": [
            { "const": "none" },
            { "type": "string", "pattern": DURATION_PATTERN.replace('$', "((±|\\+/?-) *[0-9.]+ *%?)?$") },
            definitions.of::<TtlDistribution>()
        ] })
    }
}

/// Whether a `ttl` is a map from patterns to TTLs. The map of a distribution contains another map.
pub(super) fn has_patterns(ttl: &Node) -> bool {
    let first = ttl.entries().first();
    first.is_some_and(|(_, value)| value.entries().is_empty())
}

/// The TTLs of a replay by key pattern. The first pattern that matches a key counts, so `*` comes last.
#[derive(Debug, Clone, Default)]
pub(super) struct ReplayTtls(pub(super) Vec<NewTtl>);

impl FromYaml for ReplayTtls {
    const NAME: &'static str = "replay_ttl";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let read = |pattern: &str, node: &Node| {
            let ttl = Ttl::from_yaml(node, problems)?;
            if !matches!(ttl, Ttl::None | Ttl::After(_)) {
                let why = "a replay accepts no distribution of times to live; write a fixed time, as in ttl: 30s";
                problems.report(node.span, why);
            }
            let pattern = pattern.to_owned();
            Some(NewTtl { pattern, ttl })
        };
        if !has_patterns(node) {
            return Some(Self(vec![read("*", node)?]));
        }
        let entries = node.entries().iter();
        let mut ttls: Vec<_> = entries
            .filter_map(|(pattern, ttl)| read(pattern.text()?, ttl))
            .collect();
        ttls.sort_by_key(|new| new.pattern == "*");
        Some(Self(ttls))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        let ttl = json!({ "anyOf": [{ "const": "none" }, definitions.of::<Lifetime>()] });
        json!({
            "description": "a time to live such as 30s, none, or a map from patterns to these, such as { \"page:*\": 30s }",
            "anyOf": [{ "const": "none" }, definitions.of::<Lifetime>(), { "type": "object", "additionalProperties": ttl }]
        })
    }
}

/// The operations of a phase with a `ttl` whose keys get no time to live, neither from them nor from an operation that follows.
pub(super) fn writes_without(load: &Load) -> Vec<&Operation> {
    if load.ttl == Ttl::None || load.recorded.is_some() {
        return Vec::new();
    }
    let lacks_one = |first: &&Operation| {
        let next = |operation: &&Operation| load.operations.get(operation.follow?.operation);
        let chain = std::iter::successors(Some(*first), next);
        first.effect == Effect::Write && !chain.take(load.operations.len()).any(sets_one)
    };
    load.operations.iter().filter(lacks_one).collect()
}

/// A lower bound of the times to live that `load` sets; `None` if it sets none.
pub fn shortest(load: &Load) -> Option<Duration> {
    let setting = load
        .operations
        .iter()
        .filter(|operation| sets_one(operation));
    setting
        .map(|operation| {
            if operation.expires() {
                earliest(&load.ttl)
            } else {
                LEAST
            }
        })
        .min()
}

/// The time before which no key with `ttl` expires.
pub(super) fn earliest(ttl: &Ttl) -> Duration {
    match *ttl {
        Ttl::None => Duration::MAX,
        Ttl::After(min) | Ttl::Uniform { min, .. } => min,
        Ttl::Lognormal { .. } | Ttl::Exponential { .. } => Duration::ZERO,
    }
}

/// Whether the command sets the time to live of the phase or one of its own, as `SET {key} {value} EX 60` does.
fn sets_one(operation: &Operation) -> bool {
    const WORDS: [&str; 6] = ["ex", "px", "setex", "psetex", "expire", "pexpire"];
    let is_one = |word: &Argument| match word {
        Argument::One(parts) => {
            matches!(parts.as_slice(), [ArgumentPart::Text(text)] if WORDS.iter().any(|one| text.eq_ignore_ascii_case(one)))
        }
        _ => false,
    };
    operation.expires() || operation.expires_at_a_date() || operation.words.iter().any(is_one)
}

/// How the keys that `write` creates get the time to live of their phase, as the end of a message.
pub(super) fn advice(write: &Operation) -> String {
    let name = &write.name;
    match write.keys() {
        1 if write.share == 0.0 => {
            format!("send PEXPIRE after it, as in on_miss: [{name}, pexpire]")
        }
        1 => format!(
            "add `then: pexpire` to the settings of `{name}`, as in {name}: {{ share: 5%, then: pexpire }}"
        ),
        _ => format!("replace `{name}` by `set`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_to_live() {
        let read = |text| Ttl::from_text(text).ok();
        let between = |min, max| {
            Some(Ttl::Uniform {
                min: Duration::from_secs(min),
                max: Duration::from_secs(max),
            })
        };
        assert_eq!(read("none"), Some(Ttl::None));
        assert_eq!(read("30s"), Some(Ttl::After(Duration::from_secs(30))));
        assert_eq!(read("30s ± 10%"), between(27, 33));
        assert_eq!(read("1m+-0.5"), between(30, 90));
        assert_eq!(
            Ttl::from_text("30s ± 10s").unwrap_err(),
            "`10s` is not a share such as 95% or 0.95"
        );
    }
}
