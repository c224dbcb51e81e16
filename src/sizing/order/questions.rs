//! What no source shows: each such question gets two answers, and the order is for the worse ones. Which those are does not depend on
//! the database's limit, so a size has the same load for any limit.

use super::changes::typed;
use super::plan::Wishes;
use super::situation::{Outcome, Situation};
use crate::answer::Goal;
use crate::details::{OpenQuestion, PossibleAnswer, Verdict};
use crate::fit::fitted::{Fitted, FittedPattern};
use crate::fit::pattern_names::{names, options_for};
use crate::predict::forecast::Scenario;
use cachebench_formulas::day::{DAY_S, HOUR_S};
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::policy::Policy;
use cachebench_model::stats::format;

pub(crate) const PER_VISITOR: &str = "all belong to one visitor each";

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

/// The order for the worse answers, with the questions whose answer matters and the verdict over all answers.
pub(crate) struct Cases {
    pub(crate) outcome: Outcome,
    pub(crate) open_questions: Vec<OpenQuestion>,
    pub(crate) verdict: Verdict,
}

/// Returns nothing if no nodes can serve the requests of `scenario`.
pub(crate) fn cases(
    situation: &Situation<'_>,
    wishes: &Wishes,
    mut scenario: Scenario,
) -> Option<Cases> {
    let goal = situation.goal;
    let mut questions = questions(situation, wishes, &scenario);
    let mut hopeful = scenario.clone();
    for question in &questions {
        (question.answers[0].apply)(&mut scenario);
        (question.answers[1].apply)(&mut hopeful);
    }
    let with_second = |question: &Question, outcome: &Outcome| {
        let mut other = outcome.scenario().clone();
        (question.answers[1].apply)(&mut other);
        situation.outcome(&other)
    };
    let mut worst = situation.outcome(&scenario)?;
    // The best hit ratio is higher with a better answer, and can take more memory.
    if matches!(goal, Goal::NearBestHitRatio(_)) {
        for question in &mut questions {
            if let Some(other) =
                with_second(question, &worst).filter(|other| other.is_worse_than(&worst))
            {
                question.answers.reverse();
                worst = other;
            }
        }
    }
    let others = questions
        .into_iter()
        .filter_map(|question| Some((with_second(&question, &worst)?, question)));
    let others: Vec<(Outcome, Question)> = others.collect();
    let mut verdict = worst.verdict(goal);
    let hopeful = (verdict == Verdict::NotEnough).then(|| situation.outcome(&hopeful));
    let mut all = others
        .iter()
        .map(|(other, _)| other)
        .chain(hopeful.iter().flatten());
    let depends = all.any(|other| overturns(other, &worst, goal));
    let open = others.into_iter().filter_map(|(other, question)| {
        let matters = question.option == "--growth"
            || other.verdict(goal) != verdict
            || worst.is_worse_than(&other)
            || other.is_worse_than(&worst);
        let [planned, second] = question.answers;
        matters.then(|| OpenQuestion {
            option: question.option,
            question: question.text,
            answers: [possible(planned, &worst), possible(second, &other)],
        })
    });
    let open_questions = open.collect();
    if depends {
        verdict = Verdict::Undecided;
        let orders = worst.candidates.iter_mut().map(|one| &mut one.order);
        orders
            .chain([&mut worst.order])
            .for_each(|order| order.satisfies_goal = false);
    }
    Some(Cases {
        outcome: worst,
        open_questions,
        verdict,
    })
}

/// Whether the verdict on the `worst` case would be wrong if the `other` one were true.
fn overturns(other: &Outcome, worst: &Outcome, goal: Goal) -> bool {
    match (worst.verdict(goal), goal) {
        (Verdict::NotEnough, _) => other.verdict(goal) != Verdict::NotEnough,
        (_, Goal::DatabaseLimitPerS(_)) => {
            !other.sale.satisfies(goal, worst.order.cache_bytes as f64)
        }
        (_, Goal::NearBestHitRatio(_)) => false,
    }
}

fn questions(situation: &Situation<'_>, wishes: &Wishes, scenario: &Scenario) -> Vec<Question> {
    let fitted = situation.fitted;
    let questions = [
        growth(fitted).filter(|_| scenario.factor > 1.0),
        policy(fitted).filter(|_| wishes.policy.is_none()),
        repeats(fitted).filter(|_| wishes.visitors_repeat.is_none()),
        database(fitted),
        absent(fitted).filter(|_| wishes.absent_is_query.is_none()),
        wishes
            .lasts_s
            .is_none()
            .then(|| length(situation.predictor.usual_length_s())),
    ];
    questions.into_iter().flatten().collect()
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

fn growth(fitted: &Fitted) -> Option<Question> {
    let is_unknown = |one: &FittedPattern| one.options.growth == KeyGrowth::Unknown;
    let names = names(fitted, |_, one| is_unknown(one))?;
    let with = |text: &str, growth: KeyGrowth| {
        let growth_of = |one: &FittedPattern| {
            if is_unknown(one) {
                growth
            } else {
                one.options.growth
            }
        };
        let value = |one: &FittedPattern| format!("={}", growth_of(one).name());
        let options = options_for(&fitted.patterns, "--growth", is_unknown, value);
        choice(text, options, move |scenario| {
            scenario.unknown_growth = growth
        })
    };
    Some(Question {
        option: "--growth",
        text: format!("Do the keys {names} belong to one visitor each, as sessions and carts do?"),
        answers: [
            with(PER_VISITOR, KeyGrowth::PerVisitor),
            with("all visitors share them", KeyGrowth::Same),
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
        text: format!("Who requests many of the keys {names} several times within a short time?"),
        answers: [
            choice("the same visitor does", "--repeats visitor", |scenario| {
                scenario.visitors_repeat = true
            }),
            choice("different visitors do", "--repeats crowd", |scenario| {
                scenario.visitors_repeat = false
            }),
        ],
    })
}

/// A missing session is usually created anew instead of being read from a database.
fn database(fitted: &Fitted) -> Option<Question> {
    let is_doubtful = |one: &FittedPattern| {
        (one.options.growth == KeyGrowth::PerVisitor || one.lacks_misses)
            && one.costs.queries > 0.0
            && one.options.reaches_database.is_none()
            && !one.options.costs_queries
    };
    let names = names(fitted, |_, one| is_doubtful(one))?;
    let doubtful: Vec<bool> = fitted.patterns.iter().map(is_doubtful).collect();
    let with = |text: &str, reach: bool| {
        let value = |one: &FittedPattern| {
            if reach || !is_doubtful(one) {
                "=yes"
            } else {
                "=no"
            }
            .to_owned()
        };
        let doubtful = doubtful.clone();
        choice(
            text,
            options_for(&fitted.patterns, "--database", is_doubtful, value),
            move |scenario| {
                let places = scenario.reach_database.iter_mut().zip(&doubtful);
                places
                    .filter(|(_, is_doubtful)| **is_doubtful)
                    .for_each(|(reaches, _)| *reaches = reach);
            },
        )
    };
    Some(Question {
        option: "--database",
        text: format!("Do new and missing keys {names} cost a database query?"),
        answers: [with("they do", true), with("they do not", false)],
    })
}

/// Only the reactions in a log show whether the absence of a key is the answer.
fn absent(fitted: &Fitted) -> Option<Question> {
    let per_s = fitted.other_misses.median();
    (per_s > 0.0).then(|| Question {
        option: "--absent",
        text: format!(
            "Do the {} misses per second that are not refilled today cost a query?",
            format::short(per_s)
        ),
        answers: [
            choice("they do", "--absent query", |scenario| {
                scenario.absent_is_query = None
            }),
            choice("the absence is the answer", "--absent answer", |scenario| {
                scenario.absent_is_query = Some(false)
            }),
        ],
    })
}

fn length(usual_s: f64) -> Question {
    Question {
        option: "--lasts",
        text: "How long does the sale last?".to_owned(),
        answers: [
            choice(
                if usual_s > DAY_S {
                    "it lasts as long as the longest TTL"
                } else {
                    "it lasts a day"
                },
                format!("--lasts {}", typed(usual_s)),
                move |scenario| scenario.lasts_s = usual_s,
            ),
            choice("it lasts an hour", "--lasts 1h", |scenario| {
                scenario.lasts_s = HOUR_S
            }),
        ],
    }
}
