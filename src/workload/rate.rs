//! Rates as they are written in a workload file: constant, random, changing over time, or the highest one within an objective.

use super::from_yaml::{
    Content, FromText, FromYaml, Node, ProblemList, Spanned, Value, from_text, json, key, settings,
};
use super::json_schema::Definitions;
use super::quantity::{Fraction, PerSecond, PositiveDuration, per_second};
use cachebench_model::limits;
use cachebench_model::plan::{PhaseEnd, Rate, RateStep};

settings! {
    /// A random rate, or a rate that changes over time.
    RateSettings "shaped_rate", "a map with `poisson`, with `from`, `to` and `over`, or with `steps`" {
        /// The mean rate of requests at random, independent times (a Poisson process), such as `50k/s`.
        poisson: PerSecond;
        /// The rate at the start of the phase, such as `1k/s`.
        from: Level;
        /// The rate at the end of the change, such as `100k/s`. The rate then stays constant; at `0/s`, the phase ends.
        to: Level;
        /// The time in which the rate changes from `from` to `to`, such as `60s`.
        over: PositiveDuration;
        /// Ramps and constant rates, one after another, as in `[{ to: 10k/s, over: 10s }, { rate: 10k/s, for: 1m }]`. The last
        /// rate continues until the end of the phase.
        steps: Vec<Spanned<Step>>, items 1..=limits::STEPS;
    }

    /// A search for the highest rate that meets an objective, as in `rate: { highest: p99 < 2ms }`. cachebench tries different rates in
    /// short trials, and confirms the result in a long trial. The phase's `for` sets the length of that trial, but stalls can make it
    /// longer.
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

    /// A constant rate that lasts for some time, or a ramp.
    Step "step", "a map with `rate` and `for`, or with `to` and `over`" {
        /// The number of requests per second over all clients, such as `10k/s`.
        rate: Level;
        /// How long this step lasts, such as `10s`.
        for_ as "for": PositiveDuration;
        /// The rate at the start of a ramp. The default is the rate at the end of the step before, or 0 in the first step.
        from: Level;
        /// The rate at the end of a ramp, such as `20k/s`.
        to: Level;
        /// The same as `for`.
        over: PositiveDuration;
    }
}

/// A rate within a changing one, where it may also be `0/s`.
#[derive(Debug, Clone, Default)]
pub(super) struct Level(f64);

impl FromYaml for Level {
    fn from_yaml(node: &Node, problems: &ProblemList) -> Option<Self> {
        if node.text().is_some_and(|text| per_second(text) == Ok(0.0)) {
            return Some(Self(0.0));
        }
        PerSecond::from_yaml(node, problems).map(|PerSecond(rate)| Self(rate))
    }

    fn schema(definitions: &mut Definitions) -> Value {
        definitions.of::<PerSecond>()
    }
}

fn profile(steps: Vec<RateStep>, node: &Node, problems: &ProblemList) -> Option<Rate> {
    if !steps.is_empty() && steps.iter().all(|step| step.from + step.to == 0.0) {
        problems.report(
            node.span,
            "this rate is 0/s all the time; raise it, or write a `pause`",
        );
    }
    Some(Rate::Profile(steps))
}

/// The last rate continues until the end of a phase, so a phase whose `pace` goes down to 0/s ends there at the latest.
pub(super) fn ended_by(pace: &Rate, until: PhaseEnd) -> PhaseEnd {
    let Rate::Profile(steps) = pace else {
        return until;
    };
    let length = steps.iter().map(|step| step.length).sum();
    match (
        steps.last().is_some_and(|step| step.to == 0.0),
        until.count(),
    ) {
        (false, _) => until,
        (true, None) => PhaseEnd::Elapsed(until.elapsed().map_or(length, |time| time.min(length))),
        (true, Some(count)) => PhaseEnd::Either {
            count,
            elapsed: until.elapsed().map_or(length, |time| time.min(length)),
        },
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
                let ramp = RateStep {
                    from: rate.from.value().0,
                    to: rate.to.value().0,
                    length: rate.over.value().0,
                };
                return profile(vec![ramp], node, problems);
            }
            (false, false, true) => {
                let mut steps: Vec<RateStep> = Vec::new();
                for step in rate.steps.value() {
                    let before = steps.last().map_or(0.0, |last| last.to);
                    steps.extend(step_after(before, &step, problems));
                }
                return profile(steps, node, problems);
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

/// Reads a step that follows the rate `before`.
fn step_after(before: f64, step: &Spanned<Step>, problems: &ProblemList) -> Option<RateStep> {
    let (step, span) = step.get()?;
    let is_ramp = step.to.is_written();
    if step.rate.is_written() == is_ramp || step.from.is_written() && !is_ramp {
        problems.report(span, "a step needs either `rate` or `to`, as in { rate: 10k/s, for: 10s } or { from: 1k/s, to: 20k/s, over: 10s }");
    }
    match (step.for_.is_written(), step.over.is_written()) {
        (true, true) => problems.report(
            span,
            "`for` and `over` mean the same; remove one of the two",
        ),
        (false, false) if is_ramp => problems.report(
            span,
            "`over` is missing; write it, as in { to: 20k/s, over: 10s }",
        ),
        (false, false) => problems.report(
            span,
            "`for` is missing; write it, as in { rate: 10k/s, for: 10s }",
        ),
        _ => {}
    }
    let (from, to) = if is_ramp {
        (&step.from, &step.to)
    } else {
        (&step.rate, &step.rate)
    };
    let length = if step.over.is_written() {
        &step.over
    } else {
        &step.for_
    };
    Some(RateStep {
        from: from.get().map_or(before, |(rate, _)| rate.0),
        to: to.value().0,
        length: length.value().0,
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

#[cfg(test)]
mod tests {
    use super::*;

    fn pace(steps: &str) -> Result<Rate, String> {
        let yaml = format!("{{ keys: 9, phases: [read: {{ rate: {{ steps: [{steps}] }} }}] }}");
        let plan = crate::parse(&yaml).map_err(|problems| problems.to_string())?;
        Ok(plan.first().loads().next().unwrap().pace.clone())
    }

    #[test]
    fn a_ramp_starts_where_the_step_before_has_ended() {
        let steps = "{ to: 5/s, over: 1s }, { rate: 7/s, for: 1s }, { to: 2/s, for: 1s }, { from: 8/s, to: 9/s, over: 1s }";
        let length = std::time::Duration::from_secs(1);
        let expected = [(0.0, 5.0), (7.0, 7.0), (7.0, 2.0), (8.0, 9.0)]
            .map(|(from, to)| RateStep { from, to, length });
        assert_eq!(pace(steps), Ok(Rate::Profile(expected.into())));
    }

    #[test]
    fn a_phase_ends_with_a_ramp_down_to_nothing() {
        let elapsed = std::time::Duration::from_secs(3);
        for (end, until) in [
            ("for: 1m", PhaseEnd::Elapsed(elapsed)),
            (
                "count: 1M",
                PhaseEnd::Either {
                    count: 1_000_000,
                    elapsed,
                },
            ),
        ] {
            let rate = "{ steps: [{ to: 9/s, over: 1s }, { to: 0/s, over: 2s }] }";
            let plan = crate::parse(&format!(
                "keys: 9\nphases: [read: {{ rate: {rate}, {end} }}]"
            ))
            .unwrap();
            assert_eq!(plan.first().loads().next().unwrap().until, until);
        }
        assert!(
            pace("{ rate: 0/s, for: 1s }")
                .unwrap_err()
                .contains("0/s all the time")
        );
    }

    #[test]
    fn an_ambiguous_step_is_refused() {
        for (step, message) in [
            ("{ rate: 1/s, to: 2/s, for: 1s }", "either"),
            ("{ rate: 1/s, from: 2/s, for: 1s }", "either"),
            ("{ to: 2/s }", "`over` is missing"),
            ("{ to: 2/s, for: 1s, over: 2s }", "mean the same"),
        ] {
            assert!(pace(step).unwrap_err().contains(message), "{step}");
        }
    }
}
