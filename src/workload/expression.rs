//! The expressions of `expect`, such as `survival.read > survival.unread` and `mix.latency.p99 < 1ms`.
//!
//! An expression has two sides and one comparison. Each side is a metric or a number with a unit. Both sides must have
//! the same unit, so that a latency is never compared with a ratio.

mod fates;

use std::time::Duration;

use super::from_yaml::FromText;
use super::problem::in_option;
use super::problem::{Problems, TextProblem};
use super::quantity::{Count, Fraction, Size, decimal, per_second};
use super::reply_check::COMPARISONS;
use crate::problem::problem_at;
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure, RunMeasure, Topic};
use cachebench_model::plan::{Comparison, Expectation, Group, Phase, Plan, Side, Unit};
use cachebench_support::words;

/// A parsed condition, such as `mix.errors == 0`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Expression {
    pub(super) left: Side,
    pub(super) comparison: Comparison,
    pub(super) right: Side,
}

impl Expression {
    /// `text` is the expression as the user wrote it.
    pub(super) fn into_expectation(self, text: String) -> Expectation {
        Expectation {
            text,
            is_for_other_variants: false,
            sides: [self.left, self.right],
            comparison: self.comparison,
        }
    }
}

/// Parses the text of an expectation of `plan`. That of an objective for all phases begins with the phase, as in `mix: p99 < 2ms`.
pub fn sides_of(text: &str, plan: &Plan) -> Option<[Side; 2]> {
    let (text, phase) = match text.split_once(": ") {
        Some((name, text)) => (
            text,
            Some(plan.phases.iter().position(|phase| phase.name == name)?),
        ),
        None => (text, None),
    };
    parse(text, plan, phase)
        .ok()
        .map(|one| [one.left, one.right])
}

pub fn metric_of(name: &str, plan: &Plan) -> Option<AnyMetric> {
    single_metric(name, plan).ok()
}

/// How error messages name a unit, such as `a time`, and an example of a number that has it, such as `1ms`.
fn described(unit: Unit) -> (&'static str, &'static str) {
    match unit {
        Unit::Seconds => ("a time", "1ms"),
        Unit::Share => ("a ratio", "90% or 0.9"),
        Unit::Count => ("a count", "0 or 10k"),
        Unit::Bytes => ("a size", "2mb"),
        Unit::Rate => ("a rate", "50k/s"),
    }
}

/// Parses an expression about a run of `plan`. A metric without the name of a phase belongs to `default_phase`, if
/// there is one.
///
/// # Errors
///
/// The error marks the wrong part of `text` and says what is allowed there.
pub(super) fn parse(
    text: &str,
    plan: &Plan,
    default_phase: Option<usize>,
) -> Result<Expression, TextProblem> {
    let names = &Names {
        plan,
        default_phase,
    };
    let (at, sign, comparison) = comparison(text)?;
    let whole = TextPart { start: 0, text };
    let (left_part, right_part) = (trimmed(text, 0..at), trimmed(text, at + sign..text.len()));
    let (left, right) = match (side(left_part, names)?, side(right_part, names)?) {
        (None, None) => {
            return Err(whole.problem(
                "both sides are numbers; one side must be a metric, as in mix.errors == 0",
            ));
        }
        (Some((left, unit)), None) => (Side::Metric(left), Side::Number(number(unit, right_part)?)),
        (None, Some((right, unit))) => {
            (Side::Number(number(unit, left_part)?), Side::Metric(right))
        }
        (Some((left, one)), Some((right, other))) if one == other => {
            (Side::Metric(left), Side::Metric(right))
        }
        (Some((_, one)), Some((_, other))) => {
            let ((one, _), (other, _)) = (described(one), described(other));
            return Err(whole.problem(format!(
                "`{}` is {one}, but `{}` is {other}; compare two metrics with the same unit",
                left_part.text, right_part.text
            )));
        }
    };
    Ok(Expression {
        left,
        comparison,
        right,
    })
}

/// Parses the value of `option` that compares one of the `known` metrics, which are not those of a plan, with a number.
pub fn bound<M: Copy>(
    option: &str,
    text: &str,
    known: &[(&str, M, Unit)],
) -> Result<(M, Comparison, f64), Problems> {
    let parsed = comparison(text).and_then(|(at, sign, comparison)| {
        let name = trimmed(text, 0..at);
        let Some((_, metric, unit)) = known.iter().find(|(known, ..)| *known == name.text) else {
            return Err(name.unknown(
                "metric",
                &Vec::from_iter(known.iter().map(|(known, ..)| *known)),
            ));
        };
        Ok((
            *metric,
            comparison,
            number(*unit, trimmed(text, at + sign..text.len()))?,
        ))
    });
    parsed.map_err(|problem| in_option(option, text, problem))
}

/// Parses a single metric, such as `mix.p99`.
///
/// # Errors
///
/// The error marks the wrong part of `text` and says what is allowed there.
pub(super) fn single_metric(text: &str, plan: &Plan) -> Result<AnyMetric, TextProblem> {
    in_only_phase(text, plan, |default_phase| {
        metric(
            trimmed(text, 0..text.len()),
            &Names {
                plan,
                default_phase,
            },
        )
        .map(|(metric, _)| metric)
    })
}

/// Reads `text`, which needs to name no phase if only one has its metric, apart from those that warm up.
pub(super) fn in_only_phase<T>(
    text: &str,
    plan: &Plan,
    read: impl Fn(Option<usize>) -> Result<T, TextProblem>,
) -> Result<T, TextProblem> {
    read(None).or_else(|problem| {
        let measured = plan
            .phases
            .iter()
            .enumerate()
            .filter(|(_, phase)| phase.load().is_some() && !phase.is_warm_up);
        let (names, mut found): (Vec<&str>, Vec<T>) = measured
            .filter_map(|(index, phase)| Some((phase.name.as_str(), read(Some(index)).ok()?)))
            .unzip();
        match names[..] {
            [_, .., last] => {
                let message = format!(
                    "several phases have this metric; name {}, as in {last}.{}",
                    words::or_list(&names),
                    text.trim()
                );
                Err(TextProblem { message, ..problem })
            }
            _ => found.pop().ok_or(problem),
        }
    })
}

/// The plan whose phases, operations and key spaces an expression can name, and the phase to which a metric without the
/// name of a phase belongs.
struct Names<'a> {
    plan: &'a Plan,
    default_phase: Option<usize>,
}

/// A part of an expression, with the number of bytes before it.
#[derive(Clone, Copy)]
struct TextPart<'a> {
    start: usize,
    text: &'a str,
}

impl<'a> TextPart<'a> {
    fn problem(self, message: impl Into<String>) -> TextProblem {
        problem_at(self.start, self.text.len().max(1), message)
    }

    /// Splits the text at its first dot, as in `mix` and `latency.p99`.
    fn split(self) -> Option<(Self, Self)> {
        let (first, rest) = self.text.split_once('.')?;
        let start = self.start + first.len() + 1;
        Some((
            Self {
                text: first,
                ..self
            },
            Self { start, text: rest },
        ))
    }

    /// The error message for a name that is not one of `known`. `kind` says what is named, such as `phase`.
    fn unknown<T: AsRef<str>>(self, kind: &str, known: &[T]) -> TextProblem {
        self.problem(words::unknown(kind, self.text, known))
    }
}

fn trimmed(text: &str, range: std::ops::Range<usize>) -> TextPart<'_> {
    let part = text.get(range.clone()).unwrap_or_default();
    TextPart {
        start: range.start + part.len() - part.trim_start().len(),
        text: part.trim(),
    }
}

/// Finds the comparison operator in an expression, with its start and its length in bytes.
fn comparison(text: &str) -> Result<(usize, usize, Comparison), TextProblem> {
    let signs = ['<', '>', '=', '!'];
    let Some(at) = text.find(signs) else {
        let message = format!(
            "`{text}` has no comparison; write a metric, one of <, <=, ==, !=, >=, >, and a number, as in mix.errors == 0"
        );
        return Err(TextPart { start: 0, text }.problem(message));
    };
    let rest = &text[at..];
    let length = rest
        .find(|letter| !signs.contains(&letter))
        .unwrap_or(rest.len());
    let sign = TextPart {
        start: at,
        text: &rest[..length],
    };
    let found = COMPARISONS.iter().find(|(known, _)| *known == sign.text);
    let Some((_, comparison)) = found else {
        return Err(sign.unknown("comparison", &["<", "<=", "==", "!=", ">=", ">"]));
    };
    match rest[length..].find(signs) {
        None => Ok((at, length, *comparison)),
        Some(second) => {
            let second = TextPart {
                start: at + length + second,
                text: "",
            };
            Err(second.problem("an expectation has one comparison; write two expectations"))
        }
    }
}

/// The metric on one side of a comparison, with its unit. The result is none for a number, which is parsed when the
/// unit of the other side is known.
fn side(part: TextPart<'_>, names: &Names<'_>) -> Result<Option<(AnyMetric, Unit)>, TextProblem> {
    match part.text.chars().next() {
        None => Err(part.problem(
            "one side of the comparison is missing; write a metric and a number, as in mix.errors == 0",
        )),
        Some('0'..='9' | '.' | '-') => Ok(None),
        Some(_) => metric(part, names).map(Some),
    }
}

/// Parses the number on one side of a comparison. `unit` is the unit of the metric on the other side.
fn number(unit: Unit, part: TextPart<'_>) -> Result<f64, TextProblem> {
    let text = part.text;
    let number = match unit {
        Unit::Seconds => Duration::from_text(text).map(|time| time.as_secs_f64()),
        Unit::Share => Fraction::from_text(text).map(|share| share.0),
        Unit::Bytes => Size::from_text(text).map(|size| size.0 as f64),
        Unit::Rate if text == "0" => Ok(0.0),
        Unit::Rate => per_second(text),
        // A count can have a fraction if it is the mean of several repetitions.
        Unit::Count => {
            decimal(text).map_or_else(|| Count::from_text(text).map(|count| count.0 as f64), Ok)
        }
    };
    number.map_err(|_| {
        let (what, example) = described(unit);
        part.problem(format!(
            "`{text}` cannot be compared with {what}; write {what} such as {example}"
        ))
    })
}

/// Parses a metric such as `mix.latency.p99`, and returns it with its unit.
fn metric(part: TextPart<'_>, names: &Names<'_>) -> Result<(AnyMetric, Unit), TextProblem> {
    if let Some(text) = with_name_of_space(part.text, names.plan) {
        let named = TextPart {
            start: 0,
            text: &text,
        };
        return metric(named, names).map_err(|problem| part.problem(problem.message));
    }
    if let Some(measure) = fates::metric(part, names.plan) {
        return measure.map(|measure| (AnyMetric::Run(measure), measure.definition().unit));
    }
    if let Some(phase) = names
        .default_phase
        .filter(|_| !names_its_subject(part.text, names))
    {
        return metric_of_unnamed(phase, part, names);
    }
    let (subject, rest) = part.split().unwrap_or((part, part));
    let phase = |phase: &Phase| phase.name == subject.text;
    let is_space = names
        .plan
        .keys
        .spaces
        .iter()
        .any(|space| space.name == subject.text);
    let metric = match subject.text {
        _ if subject.text == part.text => {
            return Err(part.problem(format!(
                "`{}` is not a metric; write a phase, a dot and a metric, as in mix.errors, or one of the server, as in server.used_memory",
                part.text
            )));
        }
        "survival" => survival(rest, &names.plan.survival.groups)?,
        "read_back" | "server" => metric_of_run(subject.text, rest)?,
        _ => match names.plan.phases.iter().position(phase) {
            Some(index) => match metric_of_part(index, rest, names) {
                Some(metric) => metric?,
                None => metric_of_phase(index, rest, names)?,
            },
            None if is_space
                && let Some(index) = names.default_phase
                && let Some(metric) = metric_of_part(index, part, names) =>
            {
                metric?
            }
            None => return Err(unknown_subject(subject, names)),
        },
    };
    Ok((metric, metric.definition().unit))
}

/// Replaces the pattern of a key space in a metric by its name, as in `day.session:*.hit_ratio`.
fn with_name_of_space(text: &str, plan: &Plan) -> Option<String> {
    let dotted = format!(".{text}.");
    plan.keys.spaces.iter().find_map(|space| {
        // A pattern is written without the prefix that a run puts before its keys.
        let pattern = space.spelt.pattern();
        let prefix = plan.keys.name.before.strip_suffix("key-")?;
        let (before, after) = dotted.split_once(&format!(".{}.", pattern.strip_prefix(prefix)?))?;
        Some(
            format!("{before}.{}.{after}", space.name)
                .trim_matches('.')
                .to_owned(),
        )
    })
}

/// Whether `text` begins with the name of a phase or of another part of the run, such as `server`, even if the name is
/// misspelt. Otherwise the text is only a metric, such as `latency.p99`.
fn names_its_subject(text: &str, names: &Names<'_>) -> bool {
    let subject = text.split_once('.').map(|(subject, _)| subject);
    let is_phase = |subject: &str| names.plan.phases.iter().any(|phase| phase.name == subject);
    let looks_like_measure = text.starts_with("latency.")
        || text.starts_with("delivery.")
        || text.starts_with(TIME_TO)
        || percentile(text).is_some();
    subject.is_some_and(|subject| is_phase(subject) || !looks_like_measure)
}

fn metric_of_unnamed(
    phase: usize,
    part: TextPart<'_>,
    names: &Names<'_>,
) -> Result<(AnyMetric, Unit), TextProblem> {
    if known_measure(part.text).is_some() || part.text.starts_with(TIME_TO) {
        return metric_of_phase(phase, part, names)
            .map(|metric| (metric, metric.definition().unit));
    }
    let publishes = names.plan.phases.get(phase).is_some_and(Phase::publishes);
    let known = known_measures(publishes, names.plan);
    let mut message = words::unknown("metric", part.text, &known);
    message.push_str(" (write PHASE.p99 for a single phase, or server.used_memory for the server)");
    Err(part.problem(message))
}

fn unknown_subject(part: TextPart<'_>, names: &Names<'_>) -> TextProblem {
    let phases = names.plan.phases.iter().map(|phase| phase.name.as_str());
    let known: Vec<&str> = phases.chain(["survival", "read_back", "server"]).collect();
    part.unknown("phase", &known)
}

/// Parses a metric of the whole run, such as `used_memory` of the subject `server`.
fn metric_of_run(subject: &str, part: TextPart<'_>) -> Result<AnyMetric, TextProblem> {
    let known = RunMeasure::all().filter_map(|measure| {
        let (of, name) = measure.definition().name.split_once('.')?;
        (of == subject).then_some((name, AnyMetric::Run(measure)))
    });
    let found = known.clone().find(|(name, _)| *name == part.text);
    found.map(|(_, metric)| metric).ok_or_else(|| {
        let known: Vec<&str> = known.map(|(name, _)| name).collect();
        part.unknown(&format!("metric of `{subject}`:"), &known)
    })
}

fn survival(part: TextPart<'_>, groups: &[Group]) -> Result<AnyMetric, TextProblem> {
    if part.text == "fidelity" {
        return Ok(AnyMetric::Run(RunMeasure::Fidelity));
    }
    let found = groups.iter().position(|group| group.name == part.text);
    let found = found.map(RunMeasure::GroupSurvival);
    found.map(AnyMetric::Run).ok_or_else(|| {
        let groups = groups.iter().map(|group| group.name.as_str());
        let known: Vec<&str> = groups.chain(["fidelity"]).collect();
        part.unknown("group of `survival`:", &known)
    })
}

/// Parses a metric of one operation in a phase, or of one key space. The result is none if `part` names neither.
fn metric_of_part(
    phase: usize,
    part: TextPart<'_>,
    names: &Names<'_>,
) -> Option<Result<AnyMetric, TextProblem>> {
    let (name, rest) = part.split()?;
    let load = names.plan.phases.get(phase)?.load()?;
    let mut operations = load.operations.iter();
    let mut spaces = names.plan.keys.spaces.iter();
    let measure = known_measure(rest.text);
    let is_space = spaces.clone().any(|one| one.name == name.text);
    let exact = operations.clone().position(|one| one.name == name.text);
    let in_capitals = operations.position(|one| one.name.eq_ignore_ascii_case(name.text));
    let (metric, has): (_, fn(PhaseMeasure) -> bool) = if let Some(index) =
        exact.or(in_capitals.filter(|_| !is_space))
    {
        let metric =
            measure.map(|measure| AnyMetric::Phase(phase, Part::Operation(index), measure));
        (metric, PhaseMeasure::is_of_operation)
    } else {
        let index = spaces.position(|one| one.name == name.text)?;
        let metric = measure.map(|measure| AnyMetric::Phase(phase, Part::Space(index), measure));
        (metric, PhaseMeasure::is_of_space)
    };
    let has =
        |one: PhaseMeasure| has(one) && missing_setting(one.topic(), names.plan, phase).is_none();
    Some(metric.filter(|_| measure.is_some_and(has)).ok_or_else(|| {
        let known = PhaseMeasure::usual().filter(|one| has(*one));
        let known: Vec<String> = known.map(PhaseMeasure::name).collect();
        rest.unknown(&format!("metric of `{}`:", name.text), &known)
    }))
}

fn metric_of_phase(
    index: usize,
    part: TextPart<'_>,
    names: &Names<'_>,
) -> Result<AnyMetric, TextProblem> {
    let Some(phase) = names.plan.phases.get(index) else {
        return Err(unknown_subject(part, names));
    };
    let (name, publishes) = (&phase.name, phase.publishes());
    let Some(measure) = known_measure(part.text) else {
        return Err(unknown_measure(part, phase, names.plan));
    };
    let Some(load) = phase.load() else {
        return Err(part.problem(format!(
            "`{name}` is a pause, which has no metrics; write the name of another phase"
        )));
    };
    let topic = measure.topic();
    let message = if topic == Topic::Reads && !load.reads() {
        format!(
            "`{name}` sends no reads, so it has no hits and no misses; write the name of a phase that reads"
        )
    } else if measure == PhaseMeasure::HighestRate && names.plan.search(name).is_none() {
        format!(
            "`{name}` does not search for the highest rate; give it an objective, as in rate: {{ highest: p99 < 2ms }}"
        )
    } else if topic == Topic::Delivery && !publishes {
        format!(
            "`{name}` delivers no messages, so it has no such metric; write the name of a fan_out phase"
        )
    } else if topic == Topic::Application && names.plan.application.is_none() {
        format!(
            "the requests of `{name}` go to the cache itself, so it has no such metric; write `application` to put application \
             servers and a database behind the cache"
        )
    } else if topic == Topic::Duplicates
        && !load
            .operations
            .iter()
            .any(|one| one.counting_key().is_some())
    {
        format!(
            "`{name}` sends no command whose key tells how often it was applied; add one, as in operations: incr"
        )
    } else if topic == Topic::Values && !(names.plan.values.are_verified() && load.reads_values()) {
        format!(
            "`{name}` verifies no values; write verify: true in `values`, and an operation that reads values, such as get, in \
             `{name}`"
        )
    } else if let Some(cure) = missing_setting(topic, names.plan, index) {
        format!("`{name}` has no such metric; {cure}")
    } else {
        return Ok(AnyMetric::Phase(index, Part::Whole, measure));
    };
    Err(part.problem(message))
}

fn unknown_measure(part: TextPart<'_>, phase: &Phase, plan: &Plan) -> TextProblem {
    if let Some(percentile) = part.text.strip_prefix("latency.p") {
        part.problem(format!(
            "`p{percentile}` is not a percentile; write p50, p99, p99.9 and so on, up to p100"
        ))
    } else if part.text.starts_with(TIME_TO) {
        part.problem(format!(
            "`{}` is not a metric; write time_to_hit_ratio(80%), time_to_misses(100/s) or time_to_length(10), with your own goal",
            part.text
        ))
    } else {
        part.unknown(
            &format!("metric of `{}`:", phase.name),
            &known_measures(phase.publishes(), plan),
        )
    }
}

/// What the phase with this index needs for metrics of lengths, transactions and connections, if it does not have it.
fn missing_setting(topic: Topic, plan: &Plan, phase: usize) -> Option<&'static str> {
    let load = plan.phases.get(phase)?.load()?;
    match topic {
        Topic::Length => crate::lengths::watched_keys(plan, phase).err(),
        Topic::Checks if load.options.checks.is_empty() => {
            Some("give an operation a `check`, as in { send: \"INCR {key}\", check: \"<= 100\" }")
        }
        Topic::Transactions if !load.has_transactions() => {
            Some("give it a transaction, as in send: [MULTI, \"INCR {key}\", EXEC]")
        }
        Topic::Connect | Topic::TlsHandshake
            if plan
                .phases
                .get(phase)
                .is_none_or(|one| one.options().reconnect_every.is_none()) =>
        {
            Some("let its clients open new connections, as in reconnect_every: 100")
        }
        _ => None,
    }
}

/// The measure with the name `text`, such as `hit_ratio`. The prefix `latency.` may be omitted, as in `p99`.
fn known_measure(text: &str) -> Option<PhaseMeasure> {
    let is_called = |name: &str| name == text || name.strip_prefix("latency.") == Some(text);
    let named = PhaseMeasure::named().find(|(name, _)| is_called(name));
    let percentile = || match text.split_once('.') {
        Some(("delivery", rest)) => percentile(rest).map(PhaseMeasure::DeliveryPercentile),
        Some(("connect", rest)) => percentile(rest).map(PhaseMeasure::ConnectPercentile),
        Some(("tls_handshake", rest)) => percentile(rest).map(PhaseMeasure::TlsHandshakePercentile),
        _ => percentile(text).map(PhaseMeasure::LatencyPercentile),
    };
    named
        .map(|(_, measure)| measure)
        .or_else(percentile)
        .or_else(|| with_goal(text))
}

/// How the names of the measures with a goal begin.
const TIME_TO: &str = "time_to";

/// A measure such as `time_to_hit_ratio(80%)`.
fn with_goal(text: &str) -> Option<PhaseMeasure> {
    let (name, goal) = text.strip_suffix(')')?.split_once('(')?;
    let measure = PhaseMeasure::all()
        .find(|measure| measure.definition().name.strip_suffix("(N)") == Some(name.trim_end()))?;
    let (unit, _) = measure.goal()?;
    let goal = number(
        unit,
        TextPart {
            start: 0,
            text: goal.trim(),
        },
    )
    .ok()?;
    Some(measure.with_goal(goal))
}

/// The percentile in a name such as `p99.9` or `latency.p99.9`, or `p(99.9)` as in k6.
fn percentile(text: &str) -> Option<f64> {
    let text = text.strip_prefix("latency.").unwrap_or(text);
    let number = text.strip_prefix('p')?;
    let in_brackets = number
        .strip_prefix('(')
        .and_then(|rest| rest.strip_suffix(')'));
    decimal(in_brackets.unwrap_or(number)).filter(|number| *number <= 100.0)
}

/// The names of the values that are measured in a phase, such as `hit_ratio`. Those about deliveries are listed only if
/// the phase publishes messages, and those about databases and failures only if the plan has an application or events.
fn known_measures(publishes: bool, plan: &Plan) -> Vec<String> {
    let (has_application, has_events) = (plan.application.is_some(), !plan.events.is_empty());
    let known = PhaseMeasure::usual()
        .filter(|measure| plan.searches().next().is_some() || *measure != PhaseMeasure::HighestRate)
        .filter(|measure| publishes || measure.topic() != Topic::Delivery)
        .filter(|measure| has_application || measure.topic() != Topic::Application)
        .filter(|measure| {
            (0..plan.phases.len()).any(|phase| {
                plan.phases[phase].load().is_some()
                    && missing_setting(measure.topic(), plan, phase).is_none()
            })
        })
        .filter(|measure| {
            has_events || measure.topic() == Topic::Recovery || !measure.topic().is_of_failures()
        });
    known.map(PhaseMeasure::name).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;

    use super::*;

    static PLAN: LazyLock<Plan> = LazyLock::new(|| {
        let text = "keys: { sessions: { count: 10 } }
phases:
  - save: {}
  - pause: 1s
  - mix: { count: 9, operations: { get: 50%, set: 50% } }
survival: { groups: { read: 0..5, unread: 5..10 } }
";
        crate::parse(text).unwrap().first().clone()
    });

    fn parsed(text: &str) -> (Side, Comparison, Side) {
        let expression = parse(text, &PLAN, None).unwrap();
        (expression.left, expression.comparison, expression.right)
    }

    #[test]
    fn a_percentile_can_be_written_as_in_k6() {
        let plan = crate::parse("keys: 9\nphases: [ read ]").unwrap();
        for (k6, own) in [
            ("read.p(95) < 2ms", "read.p95 < 2ms"),
            ("read: p(99.9)<2ms", "read: p99.9<2ms"),
        ] {
            assert_eq!(
                sides_of(k6, plan.first()).unwrap(),
                sides_of(own, plan.first()).unwrap()
            );
        }
    }

    #[test]
    fn expressions() {
        use Side::{Metric as M, Number as N};
        let cases = [
            (
                "survival.read > survival.unread",
                M(AnyMetric::Run(RunMeasure::GroupSurvival(1))),
                Comparison::Greater,
                M(AnyMetric::Run(RunMeasure::GroupSurvival(2))),
            ),
            (
                "mix.latency.p99 < 1ms",
                M(AnyMetric::Phase(
                    2,
                    Part::Whole,
                    PhaseMeasure::LatencyPercentile(99.0),
                )),
                Comparison::Less,
                N(0.001),
            ),
            (
                "mix.latency.p99.9<=1ms",
                M(AnyMetric::Phase(
                    2,
                    Part::Whole,
                    PhaseMeasure::LatencyPercentile(99.9),
                )),
                Comparison::AtMost,
                N(0.001),
            ),
            (
                "save.errors == 0",
                M(AnyMetric::Phase(0, Part::Whole, PhaseMeasure::Errors)),
                Comparison::Equal,
                N(0.0),
            ),
            (
                "90% <= mix.hit_ratio",
                N(0.9),
                Comparison::AtMost,
                M(AnyMetric::Phase(2, Part::Whole, PhaseMeasure::HitRatio)),
            ),
            (
                "survival.fidelity >= 0.9",
                M(AnyMetric::Run(RunMeasure::Fidelity)),
                Comparison::AtLeast,
                N(0.9),
            ),
            (
                "server.evicted_keys > 4k",
                M(AnyMetric::Run(RunMeasure::EvictedKeys)),
                Comparison::Greater,
                N(4000.0),
            ),
            (
                "server.used_memory != 1mb",
                M(AnyMetric::Run(RunMeasure::UsedMemory)),
                Comparison::NotEqual,
                N(1_048_576.0),
            ),
            (
                "mix.throughput >= 10k/s",
                M(AnyMetric::Phase(2, Part::Whole, PhaseMeasure::Throughput)),
                Comparison::AtLeast,
                N(10_000.0),
            ),
        ];
        for (text, left, comparison, right) in cases {
            assert_eq!(parsed(text), (left, comparison, right), "{text}");
        }
    }

    #[test]
    fn an_operation_and_a_key_space_have_measures_of_their_own() {
        let left = |text| match parsed(text).0 {
            Side::Metric(metric) => metric,
            Side::Number(number) => panic!("{number}"),
        };
        assert_eq!(
            [
                left("mix.set.p99 < 2ms"),
                left("mix.sessions.hit_ratio > 9%")
            ],
            [
                AnyMetric::Phase(2, Part::Operation(1), PhaseMeasure::LatencyPercentile(99.0)),
                AnyMetric::Phase(2, Part::Space(0), PhaseMeasure::HitRatio)
            ]
        );
    }

    /// Wrong expressions, each with the part that the error marks (a blank if there is nothing to mark) and with the
    /// error message.
    const WRONG: [(&str, &str, &str); 17] = [
        (
            "mix.errors",
            "mix.errors",
            "`mix.errors` has no comparison; write a metric, one of <, <=, ==, !=, >=, >, and a number, as in mix.errors == 0",
        ),
        (
            "mix.errors = 0",
            "=",
            "unknown comparison `=`; known: <, <=, ==, !=, >=, >",
        ),
        (
            "0 < mix.errors < 9",
            "<",
            "an expectation has one comparison; write two expectations",
        ),
        (
            "1 < 2",
            "1 < 2",
            "both sides are numbers; one side must be a metric, as in mix.errors == 0",
        ),
        (
            "mxi.errors == 0",
            "mxi",
            "unknown phase `mxi`; known: save, pause, mix, survival, read_back, server; did you mean `mix`?",
        ),
        (
            "survival.raed > 0.5",
            "raed",
            "unknown group of `survival`: `raed`; known: sessions, read, unread, fidelity; did you mean `read`?",
        ),
        (
            "server.memory > 1mb",
            "memory",
            "unknown metric of `server`: `memory`; known: evicted_keys, used_memory, resident_memory, fragmentation, full_resyncs",
        ),
        (
            "mix.latency.p101 < 1s",
            "latency.p101",
            "`p101` is not a percentile; write p50, p99, p99.9 and so on, up to p100",
        ),
        (
            "mix.latency.p99 < 1",
            "1",
            "`1` cannot be compared with a time; write a time such as 1ms",
        ),
        (
            "survival.read >= 90",
            "90",
            "`90` cannot be compared with a ratio; write a ratio such as 90% or 0.9",
        ),
        (
            "mix.errors < 1ms",
            "1ms",
            "`1ms` cannot be compared with a count; write a count such as 0 or 10k",
        ),
        (
            "mix.errors < survival.read",
            "mix.errors < survival.read",
            "`mix.errors` is a count, but `survival.read` is a ratio; compare two metrics with the same unit",
        ),
        (
            "save.hits > 0",
            "hits",
            "`save` sends no reads, so it has no hits and no misses; write the name of a phase that reads",
        ),
        (
            "pause.errors == 0",
            "errors",
            "`pause` is a pause, which has no metrics; write the name of another phase",
        ),
        (
            "mix.get.hit_ratio > 0.5",
            "hit_ratio",
            "unknown metric of `get`: `hit_ratio`; known: operations, latency.mean, latency.max, latency.p50, latency.p99, latency.p99.9",
        ),
        (
            "mix.sessions.p99 < 1ms",
            "p99",
            "unknown metric of `sessions`: `p99`; known: hits, misses, hit_ratio",
        ),
        (
            "mix.errors ==",
            " ",
            "one side of the comparison is missing; write a metric and a number, as in mix.errors == 0",
        ),
    ];

    #[test]
    fn problems_have_a_position_and_say_what_to_write() {
        for (text, marked, message) in WRONG {
            let problem = parse(text, &PLAN, None).unwrap_err();
            assert_eq!(problem.message, message);
            if marked != " " {
                assert_eq!(
                    &text[problem.start..problem.start + problem.length],
                    marked,
                    "{text}"
                );
            }
        }
    }

    #[test]
    fn every_name_of_the_catalogue_is_parsed() {
        for measure in PhaseMeasure::usual() {
            assert_eq!(known_measure(&measure.name()), Some(measure));
        }
        let groups = &PLAN.survival.group_names();
        for measure in RunMeasure::with_groups(groups) {
            let parsed = single_metric(&measure.name(groups), &PLAN).ok();
            let metric = measure
                .is_in_expressions()
                .then_some(AnyMetric::Run(measure));
            assert_eq!(parsed, metric, "{measure:?}");
        }
    }

    #[test]
    fn a_misspelt_metric_gets_those_of_its_phase() {
        let problem = parse("mix.hitratio > 0.5", &PLAN, None).unwrap_err();
        assert_eq!((problem.start, problem.length), (4, "hitratio".len()));
        let known = known_measures(false, &PLAN).join(", ");
        assert_eq!(
            problem.message,
            format!(
                "unknown metric of `mix`: `hitratio`; known: {known}; did you mean `hit_ratio`?"
            )
        );
        assert!(known.contains("hit_ratio, ") && known.ends_with("latency.p99.9"));
        assert!(!known.contains("queries") && known.contains("recovery"));
    }

    #[test]
    fn a_key_space_is_named_by_its_name_or_its_pattern_with_or_without_the_phase() {
        let sides = |metric: &str| {
            let yaml = format!(
                "keys: {{ pages: {{ count: 9 }}, carts: {{ count: 9, name: 'u.{{i}}:cart' }} }}\nphases: [ read ]\nexpect: [ '{metric} > 50%' ]"
            );
            crate::parse(&yaml).unwrap().first().expect[0].sides
        };
        for metric in [
            "read.u.*:cart.hit_ratio",
            "u.*:cart.hit_ratio",
            "carts.hit_ratio",
        ] {
            assert_eq!(sides(metric), sides("read.carts.hit_ratio"), "{metric}");
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "(mix|survival|server|ü|1)?[.<>=! a-z0-9%/ü]{0,30}") {
            let _ = parse(&text, &PLAN, None);
        }
    }
}
