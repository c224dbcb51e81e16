//! Says in a few sentences what to order, what that achieves, and what is least certain.

use cachebench_model::stats::format;
use cachebench_plot::plan::selection::{is_undecided, may_be_enough};
use cachebench_sizing::advice::ServerKind;
use cachebench_sizing::answer::{
    Answer, Assumption, AssumptionKind, Goal, Order, SourceKind, VisitorCase,
};
use cachebench_sizing::details::{Details, Verdict};
use cachebench_sizing::words;

/// The longest time in seconds that counts as a moment.
const MOMENT_S: f64 = 60.0;
/// The database load counts as normal if it is at most this number of times the load before the loss of a node.
const RECOVERED: f64 = 1.25;

/// Returns what to order and why, such as: "For 6x traffic (42k requests/s) order 3 masters + 3 replicas of 26 GB with
/// allkeys-lfu: hit ratio 93.1% (91.2 to 94.4), 2,900 requests/s for the database, 16k/s for a moment if a node is lost."
#[must_use]
pub fn sentence(answer: &Answer) -> String {
    detailed_sentence(answer, &Details::default())
}

/// Like [`sentence`], with the open questions and with a change that is better than the order.
pub(super) fn detailed_sentence(answer: &Answer, details: &Details) -> String {
    let traffic = format!(
        "{} traffic ({} requests/s)",
        words::traffic_factor(answer.question.traffic_factor),
        format::estimated_count(answer.requests_per_s)
    );
    let (order, policy) = (words::order(&answer.order), &answer.question.policy);
    let achieved = achieved(answer);
    let main = if answer.order.satisfies_goal {
        let is_needless = details.todays_server.as_ref().is_some_and(|today| {
            today.memory == Verdict::Enough && today.is_fast_enough && today.maxmemory_bytes > 0
        });
        let start = if is_needless {
            "If you want new nodes for"
        } else {
            "For"
        };
        format!("{start} {traffic}, use {order} with {policy}: {achieved}.")
    } else {
        let unsatisfied = unsatisfied(answer, details);
        format!("For {traffic}, {unsatisfied} is {order} with {policy}: {achieved}.")
    };
    let open = details.open_questions.iter().find(|open| {
        open.answers[1].order.node_bytes != answer.order.node_bytes
            || open.answers[1].order.masters != answer.order.masters
    });
    let decisive = details
        .open_questions
        .iter()
        .find(|open| answer.order.satisfies_goal && !open.answers[1].order.satisfies_goal);
    let uncertain = match decisive.or(open) {
        Some(open) if decisive.is_some() => Some(format!(
            "One question decides whether that is enough: {} The plan assumes `{}`. With `{}`, even {} sends {} requests/s to \
             the database.",
            open.question,
            open.answers[0].options,
            open.answers[1].options,
            words::order(&open.answers[1].order),
            format::estimated_count(open.answers[1].order.database_per_s.value),
        )),
        Some(open) if answer.order.satisfies_goal || open.answers[1].order.satisfies_goal => {
            Some(format!(
                "This assumes the worst case for an open question; with `{}`, use {}.",
                open.answers[1].options,
                words::order(&open.answers[1].order)
            ))
        }
        _ => least_certain(answer),
    };
    let change = super::explanations::cheapest_change(answer, details)
        .filter(|_| !answer.order.satisfies_goal);
    let start = super::start::sentence(answer, details);
    [
        details.caveat.clone(),
        todays_server(answer, details),
        Some(main),
        advised_watch(answer, details),
        start,
        change.or(uncertain),
    ]
    .into_iter()
    .flatten()
    .collect::<Vec<_>>()
    .join(" ")
}

fn todays_server(answer: &Answer, details: &Details) -> Option<String> {
    let today = details.todays_server.as_ref()?;
    let server = match today.maxmemory_bytes {
        0 => "server".to_owned(),
        bytes => format!("server ({})", format::redis_memory(bytes as f64)),
    };
    let result = match answer.question.goal {
        _ if !today.holds_keys => "the keys that must stay would not fit".to_owned(),
        Goal::DatabaseLimitPerS(_) => format!(
            "the database would get {} requests/s",
            format::estimated_count(today.database_per_s.value)
        ),
        Goal::NearBestHitRatio(_) => {
            format!(
                "the sale would get {} hits",
                words::hit_ratio(today.hit_ratio.value)
            )
        }
    };
    let result = if today.is_worst_case {
        format!("in the worst case, {result}")
    } else {
        result
    };
    let change = details
        .changes
        .iter()
        .find(|change| change.is_planned && !change.options.is_empty());
    let change = change
        .map(|change| format!(" with `{}`", change.options))
        .unwrap_or_default();
    Some(match today.memory {
        _ if !today.is_fast_enough => {
            format!("Today's {server} is not enough: a master would get more requests than `--node-rate`.")
        }
        Verdict::NotEnough => format!("Today's {server} is not enough{change}: {result}."),
        _ if today.maxmemory_bytes == 0 => {
            "Today's server has no `maxmemory`, so it is enough only if its machine is as large as follows.".to_owned()
        }
        Verdict::Enough => format!("Today's {server} is enough{change}: {result}."),
        Verdict::Undecided if today.holds_keys => {
            format!("Today's {server} may not be enough{change}: {result}.")
        }
        Verdict::Undecided => format!("Today's {server} may be too small for the keys that must stay{change}."),
    })
}

fn advised_watch(answer: &Answer, details: &Details) -> Option<String> {
    let is_open = answer.order.satisfies_goal || details.verdict == Some(Verdict::Undecided);
    let command = details.advised_watch.as_ref().filter(|_| is_open)?;
    Some(format!(
        "That is extrapolated; to observe larger sizes, run {command}."
    ))
}

/// Says that no order satisfies the goal, or that the data do not show whether one does. The best order follows.
fn unsatisfied(answer: &Answer, details: &Details) -> String {
    let goal = match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => {
            format!("keeps the database below {}/s", format::limit(limit))
        }
        Goal::NearBestHitRatio(_) => "comes close to the best hit ratio".to_owned(),
    };
    match answer.basis.source {
        _ if details.verdict != Some(Verdict::Undecided)
            && !is_undecided(answer, &answer.order) =>
        {
            format!("no available size {goal}. The best")
        }
        _ if details.advised_watch.is_some() => {
            format!("the capture cannot tell whether any size {goal}. The best guess")
        }
        SourceKind::KeySample => {
            let log = match details.server_kind {
                ServerKind::Redis => "MONITOR log",
                ServerKind::Memcached => "log",
            };
            format!(
                "the sample of keys cannot tell whether any size {goal}; a {log} can. The best guess"
            )
        }
        SourceKind::Requests => {
            format!(
                "the data cannot tell whether any size {goal}; a longer trace can. The best guess"
            )
        }
    }
}

/// Returns what the recommended order achieves.
fn achieved(answer: &Answer) -> String {
    let (order, loss) = (&answer.order, &answer.node_loss);
    let peak = format::estimated_count(loss.peak_per_s);
    let node_lost = match recovery_s(answer) {
        Some(recovery_s) if recovery_s <= MOMENT_S => format!("{peak}/s for a moment"),
        Some(recovery_s) => format!("up to {peak}/s for {}", duration(recovery_s)),
        None => format!("up to {peak}/s for a long time"),
    };
    format!(
        "hit ratio {} ({}), {} requests/s for the database, {node_lost} if a node is lost",
        words::hit_ratio(order.hit_ratio.value),
        words::percent_interval(order.hit_ratio.low, order.hit_ratio.high),
        format::estimated_count(order.database_per_s.value),
    )
}

/// Returns the seconds until the database load is nearly the same as before the loss of a master: until a replica has taken
/// over if there are replicas, else until an empty node has enough keys.
pub(super) fn recovery_s(answer: &Answer) -> Option<f64> {
    let loss = &answer.node_loss;
    if answer.order.replicas == 0 {
        return loss.recovery_s;
    }
    let normal = RECOVERED * loss.series.first()?.promoted_replica_per_s;
    let mut after = loss.series.iter().filter(|point| point.at_s > 0.0);
    after
        .find(|point| point.promoted_replica_per_s <= normal)
        .map(|point| point.at_s)
}

/// Formats a time without more precision than an estimate has: `40 s`, `2 min`, `3 h`.
pub(super) fn duration(seconds: f64) -> String {
    match seconds {
        short if short < 90.0 => format!("{short:.0} s"),
        middle if middle < 3570.0 => format!("{:.0} min", middle / 60.0),
        long => format!("{} h", format::short((long / 360.0).round() / 10.0)),
    }
}

/// Returns the assumption that changes the answer most if it is wrong, and what to order then. Returns `None` if no
/// order is enough anyway.
fn least_certain(answer: &Answer) -> Option<String> {
    if !answer.order.satisfies_goal {
        return None;
    }
    // An order that is already for the worse growth has nothing to fear from it.
    let is_worst = |one: &&Assumption| {
        one.kind == AssumptionKind::VisitorShare && one.assumed == one.high.value
    };
    let assumption = answer.assumptions.iter().find(|one| !is_worst(one))?;
    let then = match (&answer.if_visitors, assumption.kind) {
        (Some(case), AssumptionKind::VisitorShare) => if_visitors(case, answer),
        _ => if_wrong(assumption, &answer.order),
    };
    Some(format!(
        "Least certain: {}. {then}",
        assumption.kind.question()
    ))
}

/// Returns the second answer in detail: the order if many keys belong to one visitor each.
pub(super) fn second_answer(answer: &Answer) -> Option<String> {
    let case = answer
        .if_visitors
        .as_ref()
        .filter(|case| case.order != answer.order)?;
    let price = case.order.price_per_month;
    let price = price.map(|_| format!(" for {} per month", words::price(answer, &case.order)));
    let best = if case.order.satisfies_goal {
        "use "
    } else if may_be_enough(answer, &case.order) {
        "the data cannot tell whether any size is enough; the best guess is "
    } else {
        "no available size is enough; the best is "
    };
    Some(format!(
        "If {} of the keys belong to one visitor each, as sessions and carts do, {best}{}{}: hit ratio {}, {} requests/s for the \
         database.",
        format::percent(case.visitor_share),
        words::order(&case.order),
        price.unwrap_or_default(),
        words::hit_ratio(case.order.hit_ratio.value),
        format::estimated_count(case.order.database_per_s.value),
    ))
}

/// Returns the order for the case that many keys belong to one visitor each.
fn if_visitors(case: &VisitorCase, answer: &Answer) -> String {
    let share = format::percent(case.visitor_share);
    let (order, recommended) = (&case.order, &answer.order);
    let is_same_layout =
        order.masters == recommended.masters && order.replicas == recommended.replicas;
    if !order.satisfies_goal && may_be_enough(answer, order) {
        format!("If {share} do, perhaps no size is enough.")
    } else if !order.satisfies_goal {
        format!("If {share} do, no available size is enough.")
    } else if is_same_layout && order.node_bytes == recommended.node_bytes {
        format!("Even if {share} do, this size is enough.")
    } else if is_same_layout {
        format!(
            "If {share} do, use nodes of {}.",
            format::redis_memory(order.node_bytes as f64)
        )
    } else {
        format!("If {share} do, use {}.", words::order(order))
    }
}

/// Returns how much memory a node needs if the true value of the assumption is the plausible one that needs the most
/// memory.
fn if_wrong(assumption: &Assumption, order: &Order) -> String {
    let (kind, case) = (assumption.kind, &assumption.high);
    let value = kind.value(case.value);
    let condition = match kind {
        AssumptionKind::VisitorShare => format!("if {value} do"),
        AssumptionKind::Prediction => format!(
            "if it is {} lower than predicted",
            words::points(case.value)
        ),
        AssumptionKind::TrafficFactor => format!("if it is {value}"),
        AssumptionKind::KeyBytes => format!("if it is {value}"),
        AssumptionKind::Fragmentation => format!("if the ratio is {value}"),
    };
    match case.node_bytes {
        None if kind == AssumptionKind::Prediction => {
            format!("No amount of memory is enough {condition}.")
        }
        None => format!("Perhaps no amount of memory is enough {condition}."),
        Some(bytes) if bytes <= order.node_bytes => {
            format!("This size is enough even {condition}.")
        }
        Some(bytes) => format!(
            "Each node needs {} {condition}.",
            format::redis_memory(bytes as f64)
        ),
    }
}
