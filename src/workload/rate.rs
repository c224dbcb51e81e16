//! Rates as they are written in a workload file: constant, random, changing over time, or the highest one within an objective.

use super::from_yaml::{
    Content, FromText, FromYaml, Node, ProblemList, Spanned, Value, from_text, json, key, settings,
};
use super::json_schema::Definitions;
use super::quantity::{Fraction, PerSecond, PositiveDuration};
use cachebench_model::limits;
use cachebench_model::plan::{Rate, RateStep};

settings! {
    /// A random rate, or a rate that changes over time.
    RateSettings "shaped_rate", "a map with `poisson`, with `from`, `to` and `over`, or with `steps`" {
        /// The mean rate of requests at random, independent times (a Poisson process), such as `50k/s`.
        poisson: PerSecond;
        /// The rate at the start of the phase, such as `1k/s`.
        from: PerSecond;
        /// The rate at the end of the change, such as `100k/s`. The rate then stays constant.
        to: PerSecond;
        /// The time in which the rate changes from `from` to `to`, such as `60s`.
        over: PositiveDuration;
        /// Constant rates, one after another, as in `[{ rate: 10k/s, for: 10s }, { rate: 20k/s, for: 10s }]`. The last
        /// rate continues until the end of the phase.
        steps: Vec<Spanned<Step>>, items 1..=limits::STEPS;
    }

    /// A search for the highest rate that meets an objective. The phase's `for` is the length of the trial that confirms it.
    SearchSettings "rate_search", "a map with `highest`, as in { highest: p99 < 2ms }" {
        /// The objective, such as `p99 < 2ms`, or a list of conditions, all of which must hold.
        highest: Conditions, missing "`highest` is missing; write the objective, as in highest: p99 < 2ms";
        /// The rate of the first trial. The default is `1k/s`, or `to` if that is lower.
        from: PerSecond;
        /// No trial has a higher rate than this one, such as `1M/s`.
        to: PerSecond;
        /// The length of a trial.
        trial: PositiveDuration = "1s";
        /// The search ends when a rate that misses the objective is at most this share above one that meets it.
        precision: Fraction = "2%";
        /// `constant` for requests at even intervals, or `poisson` for requests at random times.
        arrivals: Arrivals = "constant";
    }

    /// A constant rate that lasts for some time.
    Step "step", "a map with `rate` and `for`" {
        /// The number of requests per second over all clients, such as `10k/s`.
        rate: PerSecond, missing "`rate` is missing; write it, as in { rate: 10k/s, for: 10s }";
        /// How long the rate of this step lasts, such as `10s`.
        for_ as "for": PositiveDuration, missing "`for` is missing; write it, as in { rate: 10k/s, for: 10s }";
    }
}

const EXPECTED: &str = "a rate such as 50k/s, closed, or a map such as { poisson: 50k/s } or { from: 1k/s, to: 100k/s, over: 60s }";

impl FromText for Rate {
    const EXPECTED: &'static str = EXPECTED;

    fn from_text(text: &str) -> Result<Self, String> {
        match text.to_ascii_lowercase().as_str() {
            "closed" => Ok(Self::Closed),
            _ => PerSecond::from_text(text).map(|PerSecond(rate)| Self::Constant(rate)),
        }
    }
}

impl FromYaml for Rate {
    const NAME: &'static str = "pace";

    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        let Content::Map(_) = &node.content else {
            return from_text(node, EXPECTED, problems);
        };
        if is_search(node) {
            problems.report(
                node.span,
                "a `traffic` phase cannot search for the highest rate; add a `mix` phase that does",
            );
            return None;
        }
        let rate = RateSettings::from_yaml(node, problems)?;
        let ramp = [
            rate.from.is_written(),
            rate.to.is_written(),
            rate.over.is_written(),
        ];
        let kinds = (
            rate.poisson.is_written(),
            ramp.contains(&true),
            rate.steps.is_written(),
        );
        let message = match kinds {
            (true, false, false) => return Some(Self::Poisson(rate.poisson.value().0)),
            (false, true, false) if ramp == [true; 3] => {
                return Some(Self::Profile(vec![RateStep {
                    from: rate.from.value().0,
                    to: rate.to.value().0,
                    length: rate.over.value().0,
                }]));
            }
            (false, false, true) => {
                let steps = rate.steps.value().into_iter();
                return Some(Self::Profile(
                    steps.filter_map(|step| constant(&step)).collect(),
                ));
            }
            (false, true, false) => {
                "a changing rate needs `from`, `to` and `over`, as in { from: 1k/s, to: 100k/s, over: 60s }"
            }
            _ => {
                "write exactly one of { poisson: 50k/s }, { from: 1k/s, to: 100k/s, over: 60s } and { steps: [ { rate: 10k/s, for: 10s } ] }"
            }
        };
        problems.report(node.span, message);
        None
    }

    fn schema(definitions: &mut Definitions) -> Value {
        let rates = [
            json!({ "const": "closed" }),
            definitions.of::<PerSecond>(),
            definitions.of::<RateSettings>(),
        ];
        json!({ "description": EXPECTED, "anyOf": rates })
    }
}

fn constant(step: &Spanned<Step>) -> Option<RateStep> {
    let (step, _) = step.get()?;
    let rate = step.rate.value().0;
    Some(RateStep {
        from: rate,
        to: rate,
        length: step.for_.value().0,
    })
}

/// The `rate` of a phase that can also search for one.
#[derive(Debug, Clone, Default)]
pub(super) struct PhaseRate {
    /// For a search, the rate of its first trial.
    pub(super) pace: Rate,
    pub(super) search: Option<Box<SearchSettings>>,
}

fn is_search(node: &Node) -> bool {
    matches!(&node.content, Content::Map(entries) if entries.iter().any(|(key, _)| key.text() == Some("highest")))
}

impl FromYaml for PhaseRate {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        if !is_search(node) {
            return Rate::from_yaml(node, problems).map(|pace| Self { pace, search: None });
        }
        let search = SearchSettings::from_yaml(node, problems)?;
        let pace = match search.arrivals.value().are_random {
            true => Rate::Poisson(search.first_rate()),
            false => Rate::Constant(search.first_rate()),
        };
        let search = Some(Box::new(search));
        Some(Self { pace, search })
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({ "anyOf": [definitions.of::<Rate>(), definitions.of::<SearchSettings>()] })
    }
}

impl SearchSettings {
    pub(super) fn first_rate(&self) -> f64 {
        const USUAL: f64 = 1000.0;
        let default = self.to.get().map_or(USUAL, |(to, _)| to.0.min(USUAL));
        self.from.get().map_or(default, |(from, _)| from.0)
    }
}

/// One condition, or a list of them.
#[derive(Debug, Clone)]
pub(super) struct Conditions(pub(super) Vec<Spanned<String>>);

impl FromYaml for Conditions {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match node.content {
            Content::List(_) => Vec::from_yaml(node, problems).map(Self),
            _ => Spanned::from_yaml(node, problems).map(|only| Self(vec![only])),
        }
    }

    fn schema(definitions: &mut Definitions) -> Value {
        json!({ "anyOf": [definitions.of::<String>(), definitions.of::<Vec<String>>()] })
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Arrivals {
    are_random: bool,
}

impl FromYaml for Arrivals {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        match node.text() {
            Some(word @ ("constant" | "poisson")) => Some(Self {
                are_random: word == "poisson",
            }),
            _ => super::from_yaml::unexpected(node, "constant or poisson", problems),
        }
    }

    fn schema(_: &mut Definitions) -> Value {
        json!({ "enum": ["constant", "poisson"] })
    }
}
