//! What no source shows: each such question gets two answers, and the order is for the worse one.

use super::details::{OpenQuestion, PossibleAnswer};
use super::fitted::{Fitted, FittedPattern};
use super::forecast::Scenario;
use super::key_growth::KeyGrowth;
use super::model::day::DAY_S;
use super::plan::Wishes;
use super::policy::Policy;
use super::situation::{Outcome, Situation};
use crate::model::stats::format;

/// The length of a short sale.
const HOUR_S: f64 = 3600.0;
/// Maximum number of patterns that a question names.
const NAMES_MAX: usize = 4;

/// A question with two answers. The one that is usually worse comes first.
struct Question {
    option: &'static str,
    text: String,
    answers: [Choice; 2],
}

struct Choice {
    text: String,
    options: String,
    apply: Box<dyn Fn(&mut Scenario)>,
}

fn choice(
    text: &str,
    options: impl Into<String>,
    apply: impl Fn(&mut Scenario) + 'static,
) -> Choice {
    Choice {
        text: text.to_owned(),
        options: options.into(),
        apply: Box::new(apply),
    }
}

/// Answers the open questions about `scenario` with the worse answer each. Returns the order for that, and the questions whose answer
/// matters. Returns nothing if no nodes can serve the requests.
pub(super) fn worst_case(
    situation: &Situation<'_>,
    wishes: &Wishes,
    mut scenario: Scenario,
) -> Option<(Outcome, Vec<OpenQuestion>)> {
    let fitted = situation.fitted;
    let has_more_traffic = scenario.factor > 1.0;
    let questions = [
        growth(fitted).filter(|_| has_more_traffic),
        policy(fitted).filter(|_| wishes.policy.is_none()),
        repeats(fitted).filter(|_| wishes.visitors_repeat.is_none()),
        database(fitted),
        wishes.lasts_s.is_none().then(length),
    ];
    let mut questions: Vec<Question> = questions.into_iter().flatten().collect();
    questions
        .iter()
        .for_each(|one| (one.answers[0].apply)(&mut scenario));
    let with_second = |question: &Question, outcome: &Outcome| {
        let mut other = outcome.scenario().clone();
        (question.answers[1].apply)(&mut other);
        situation.outcome(&other)
    };
    let mut worst = situation.outcome(&scenario)?;
    for question in &mut questions {
        if let Some(other) =
            with_second(question, &worst).filter(|other| other.is_worse_than(&worst))
        {
            question.answers.reverse();
            worst = other;
        }
    }
    let open = questions.into_iter().filter_map(|question| {
        let other = with_second(&question, &worst)?;
        let matters = question.option == "--growth" || worst.is_worse_than(&other);
        let [planned, second] = question.answers;
        matters.then(|| OpenQuestion {
            option: question.option,
            question: question.text,
            answers: [possible(planned, &worst), possible(second, &other)],
        })
    });
    let open = open.collect();
    Some((worst, open))
}

fn possible(choice: Choice, outcome: &Outcome) -> PossibleAnswer {
    PossibleAnswer {
        answer: choice.text,
        options: choice.options,
        order: outcome.order.clone(),
        needed_cache_bytes: outcome.needed_bytes,
        sale: outcome.sale.curve.shown(),
    }
}

/// Names the patterns that are `chosen`, as in "`a:*` and `b:*`"; nothing if there are none.
pub(super) fn names(
    fitted: &Fitted,
    chosen: impl Fn(usize, &FittedPattern) -> bool,
) -> Option<String> {
    let patterns = fitted
        .patterns
        .iter()
        .enumerate()
        .filter(|(place, one)| chosen(*place, one));
    let names: Vec<String> = patterns.map(|(_, one)| format!("`{}`", one.name)).collect();
    (!names.is_empty()).then(|| format::list(&names, NAMES_MAX))
}

/// Returns an option with a pattern as a shell needs it, as in `--ttl 'page:*=10m'`.
pub(super) fn with_pattern(option: &str, pattern: &FittedPattern, value: &str) -> String {
    let name = pattern.name.trim_end_matches(super::evidence::WITHOUT_TTL);
    format!("{option} '{}{value}'", name.replace('\'', "?"))
}

fn growth(fitted: &Fitted) -> Option<Question> {
    let names = names(fitted, |_, one| one.options.growth == KeyGrowth::Unknown)?;
    let all = |text: &str, name: &str, growth: KeyGrowth| {
        choice(text, format!("--growth '*={name}'"), move |scenario| {
            scenario.unknown_growth = growth
        })
    };
    Some(Question {
        option: "--growth",
        text: format!("Do the keys {names} belong to one visitor each, as sessions and carts do?"),
        answers: [
            all(
                "all belong to one visitor each",
                "per_visitor",
                KeyGrowth::PerVisitor,
            ),
            all(
                "all visitors share them, as a catalogue",
                "same",
                KeyGrowth::Same,
            ),
        ],
    })
}

/// Asks for `maxmemory-policy`, unless it is known or the server also evicts keys without a TTL, as `allkeys-*` does.
fn policy(fitted: &Fitted) -> Option<Question> {
    let is_shown =
        fitted.policy.is_some() || fitted.reading.evicts && !fitted.reading.has_fixed_keys;
    let names = names(fitted, |_, one| !one.has_ttl() && one.keys_today > 0.0)?;
    let with = |text: &str, policy: Policy| {
        choice(
            text,
            format!("--maxmemory-policy {}", policy.0),
            move |scenario| scenario.policy = policy.clone(),
        )
    };
    (!is_shown && fitted.patterns.iter().any(FittedPattern::has_ttl)).then(|| Question {
        option: "--maxmemory-policy",
        text: format!("May the server evict the keys {names}, which have no TTL?"),
        answers: [
            with("it never evicts them", Policy::keys_with_ttl()),
            with("it evicts any key", Policy::all_keys()),
        ],
    })
}

fn repeats(fitted: &Fitted) -> Option<Question> {
    let names = names(fitted, |_, one| one.repeated_by_visitor.is_some())?;
    Some(Question {
        option: "--repeats",
        text: format!(
            "Many of the keys {names} are requested several times within a short time. By whom?"
        ),
        answers: [
            choice("by the same visitor", "--repeats visitor", |scenario| {
                scenario.visitors_repeat = true
            }),
            choice("by different visitors", "--repeats crowd", |scenario| {
                scenario.visitors_repeat = false
            }),
        ],
    })
}

/// A missing session is usually created anew instead of being read from a database.
fn database(fitted: &Fitted) -> Option<Question> {
    let is_doubtful = |one: &FittedPattern| {
        one.options.growth == KeyGrowth::PerVisitor && one.options.reaches_database.is_none()
    };
    let names = names(fitted, |_, one| is_doubtful(one))?;
    let doubtful: Vec<bool> = fitted.patterns.iter().map(is_doubtful).collect();
    let others = fitted.patterns.iter().filter(|one| !is_doubtful(one));
    let others: Vec<String> = others
        .map(|one| with_pattern("--database", one, ""))
        .collect();
    let with = |text: &str, options: String, reach: bool| {
        let doubtful = doubtful.clone();
        choice(text, options, move |scenario| {
            let places = scenario.reach_database.iter_mut().zip(&doubtful);
            places
                .filter(|(_, is_doubtful)| **is_doubtful)
                .for_each(|(reaches, _)| *reaches = reach);
        })
    };
    (!others.is_empty()).then(|| Question {
        option: "--database",
        text: format!("Do the misses of {names} reach the database?"),
        answers: [
            with("all misses do", "--database '*'".to_owned(), true),
            with("these do not", others.join(" "), false),
        ],
    })
}

fn length() -> Question {
    Question {
        option: "--lasts",
        text: "How long does the sale last?".to_owned(),
        answers: [
            choice("a day", "--lasts 24h", |scenario| scenario.lasts_s = DAY_S),
            choice("an hour", "--lasts 1h", |scenario| {
                scenario.lasts_s = HOUR_S
            }),
        ],
    }
}
