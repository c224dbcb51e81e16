//! Says in a few sentences what to order, what that achieves, and what is least certain.

use cachebench_model::stats::format;
use cachebench_plot::plan::selection::{is_undecided, may_be_enough};
use cachebench_sizing::answer::{
    Answer, Assumption, AssumptionKind, Goal, LossPoint, NodeLoss, Order, SourceKind, VisitorCase,
};
use cachebench_sizing::details::{Details, OpenQuestion, PossibleAnswer, Verdict};
use cachebench_sizing::words;

/// The database load counts as normal if it is at most this number of times the load before the loss of a node.
const RECOVERED: f64 = 1.25;

/// Returns the verdict with the nodes, such as: "Enough for 6x traffic: 3 masters + 3 replicas of 26 GiB with allkeys-lfu.", and what
/// could change it.
#[must_use]
pub fn sentence(answer: &Answer) -> String {
    detailed_sentence(answer, &Details::default())
}

/// Whether the order meets the goal in the middle of the interval.
pub(super) fn is_likely_enough(answer: &Answer) -> bool {
    answer.order.satisfies_goal
        || answer
            .needed_cache_bytes
            .is_some_and(|needed| needed <= answer.order.cache_bytes as f64)
}

/// The open question on whose answer it depends whether any size is enough.
fn decisive<'a>(answer: &Answer, details: &'a Details) -> Option<&'a OpenQuestion> {
    let changes = |open: &&OpenQuestion| {
        let [first, second] = &open.answers;
        let is_reachable =
            |one: &PossibleAnswer| one.needed_cache_bytes.is_some() && details.doubts.is_empty();
        first.order.satisfies_goal != second.order.satisfies_goal
            || is_reachable(first) != is_reachable(second)
    };
    let load = |open: &OpenQuestion| open.answers[1].order.database_per_s.value;
    let questions = details
        .open_questions
        .iter()
        .filter(|_| !answer.order.satisfies_goal);
    // If no single answer is enough, several may be together.
    let together = details.verdict == Some(Verdict::Undecided)
        && details.doubts.is_empty()
        && !may_be_enough(answer, &answer.order)
        && !is_likely_enough(answer);
    questions
        .filter(|open| together || changes(open))
        .min_by(|a, b| load(a).total_cmp(&load(b)))
}

fn verdict(answer: &Answer, details: &Details) -> String {
    let traffic = format!(
        "{} traffic",
        words::traffic_factor(answer.question.traffic_factor)
    );
    let nodes = format!(
        "{} with {}",
        words::order(&answer.order),
        answer.question.policy
    );
    let goal = match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => {
            format!("keeps the database below {}/s", format::limit(limit))
        }
        Goal::NearBestHitRatio(_) => "comes close to the best hit ratio".to_owned(),
    };
    if answer.order.satisfies_goal {
        let generous = details
            .doubts
            .first()
            .map(|doubt| format!(" That is generous, because {doubt}."));
        return format!(
            "Enough for {traffic}: {nodes}.{}",
            generous.unwrap_or_default()
        );
    }
    if details.verdict != Some(Verdict::Undecided)
        && !is_likely_enough(answer)
        && !is_undecided(answer, &answer.order)
    {
        return format!(
            "Not enough for {traffic}: the best is {nodes}, and no available size {goal}."
        );
    }
    if let Some(open) = decisive(answer, details) {
        let [first, second] = open
            .answers
            .each_ref()
            .map(|one| format!("`{}` if {}", one.options, one.answer));
        let [if_first, if_second] = open.answers.each_ref().map(consequence);
        return format!(
            "Undecided for {traffic} until you answer one question: {} Add {first}, or {second}. In the first case, {if_first}. In the second, {if_second}.",
            open.question
        );
    }
    let peak = format::estimated_count(answer.order.database_per_s.high);
    let (reason, remedy) = match details.doubts.first().zip(details.remedy) {
        Some((doubt, remedy)) => (doubt.clone(), remedy.to_owned()),
        None if is_likely_enough(answer) && details.has_short_peaks => (
            format!("short peaks may send {peak} requests/s to the database, although its usual load is within the limit"),
            "measure whether the database can queue such a peak; if it can, raise `--database-limit` to that".to_owned(),
        ),
        None if is_likely_enough(answer) => (
            format!("the prediction is too inexact to prove that any size {goal}"),
            better_source(answer, details),
        ),
        None => (format!("the data cannot tell whether any size {goal}"), better_source(answer, details)),
    };
    format!(
        "Undecided for {traffic}, because {reason}. To decide it, {remedy}. Until then, the safest choice is {nodes}."
    )
}

fn consequence(answer: &PossibleAnswer) -> String {
    let order = &answer.order;
    let nodes = words::order(order);
    if order.satisfies_goal {
        return format!("use {nodes}");
    }
    let load = format::estimated_count(order.database_per_s.value);
    match answer.needed_cache_bytes {
        Some(needed) if needed <= order.cache_bytes as f64 => {
            format!("the likely choice is {nodes}, with about {load} requests/s for the database")
        }
        _ => format!(
            "no size is sure to be enough: the database gets about {load} requests/s at best"
        ),
    }
}

/// Says how to get a narrower prediction.
fn better_source(answer: &Answer, details: &Details) -> String {
    let url = details.server_kind.url();
    match (&details.advised_watch, answer.basis.source) {
        _ if details.is_of_workload => {
            "run `cachebench simulate sale.yaml` in the plan's folder".to_owned()
        }
        (Some(command), _) => format!("observe what more memory gives with {command}"),
        (None, SourceKind::KeySample) => {
            format!(
                "record how often each key is read, with `cachebench capture {url} --with-log --out keys.json`"
            )
        }
        (None, SourceKind::Requests) => {
            "plan from a longer log, which shows more of the rarely read keys".to_owned()
        }
    }
}

/// The advice for a capture that lacks the usual traffic, and whose keys take so many `bytes`.
pub fn use_figures(bytes: u64) -> String {
    format!(
        "For a safe size now, replace the file by `--used-memory {}mb`, and give today's `--rate` and `--hit-ratio`",
        bytes.div_ceil(1 << 20)
    )
}

/// Like [`sentence`], with the open questions and with a change that is better than the order.
pub(super) fn detailed_sentence(answer: &Answer, details: &Details) -> String {
    if details.is_guess
        && let Some((bytes, caveat)) = details
            .today_check
            .memory_bytes
            .zip(details.caveat.as_ref())
    {
        return format!(
            "Undecided for {} traffic. {caveat} {}.",
            words::traffic_factor(answer.question.traffic_factor),
            use_figures(bytes as u64)
        );
    }
    let open = details.open_questions.iter().find(|open| {
        open.answers[1].order.node_bytes != answer.order.node_bytes
            || open.answers[1].order.masters != answer.order.masters
    });
    let uncertain = match open.filter(|_| answer.order.satisfies_goal) {
        Some(open) => Some(format!(
            "This assumes the worst case for an open question; with `{}`, use {}.",
            open.answers[1].options,
            words::order(&open.answers[1].order)
        )),
        None => least_certain(answer, details).filter(|_| !details.lacks_reads),
    };
    let change = super::explanations::cheapest_change(answer, details)
        .filter(|_| !answer.order.satisfies_goal);
    let start = super::start::sentence(answer, details);
    // A caveat can invalidate the verdict, so it comes first, unless the verdict is `undecided` anyway.
    let mut first = [details.caveat.clone(), Some(verdict(answer, details))];
    first.rotate_left(usize::from(details.verdict == Some(Verdict::Undecided)));
    let [first, second] = first;
    [
        first,
        second,
        details
            .cheaper_order
            .as_ref()
            .map(|order| format!("The cheaper {} is uncertain.", words::order(order))),
        todays_server(answer, details),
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
        bytes => format!("server ({})", format::bytes(bytes as f64)),
    };
    let result = match answer.question.goal {
        _ if today.holds_keys && details.lacks_reads => "all keys fit".to_owned(),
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
            format!(
                "Today's {server} is not enough: a master would get more requests than `--node-rate`."
            )
        }
        Verdict::NotEnough => format!("Today's {server} is not enough{change}: {result}."),
        _ if today.maxmemory_bytes == 0 => {
            "Today's server has no `maxmemory`, so it is enough only if its machine is as large."
                .to_owned()
        }
        Verdict::Enough => {
            format!("You need no new nodes, because today's {server} is enough{change}: {result}.")
        }
        Verdict::Undecided if today.holds_keys => {
            format!("Today's {server} may not be enough{change}: {result}, but that is uncertain.")
        }
        Verdict::Undecided => {
            format!("Today's {server} may be too small for the keys that must stay{change}.")
        }
    })
}

fn advised_watch(answer: &Answer, details: &Details) -> Option<String> {
    let is_open = answer.order.satisfies_goal
        || details.verdict == Some(Verdict::Undecided) && details.remedy.is_some();
    let command = details.advised_watch.as_ref().filter(|_| is_open)?;
    Some(format!(
        "The recommended size is extrapolated; to observe larger sizes, run {command}."
    ))
}

/// Returns the seconds until the database load is nearly the same as before the loss of a master: until a replica has taken
/// over if there are replicas, else until an empty node has enough keys.
pub(super) fn recovery_s(answer: &Answer) -> Option<f64> {
    let loss = &answer.node_loss;
    if answer.order.replicas == 0 {
        return loss.recovery_s;
    }
    let normal = RECOVERED * loss.series.first()?.promoted_replica_per_s;
    time_until(loss, |point| point.promoted_replica_per_s, normal)
}

/// Returns the seconds from the loss of a master until one of the curves of the database's `load` is down to `level`.
pub(super) fn time_until(loss: &NodeLoss, load: fn(&LossPoint) -> f64, level: f64) -> Option<f64> {
    let mut after = loss.series.iter().filter(|point| point.at_s > 0.0);
    Some(after.find(|point| load(point) <= level)?.at_s)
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
fn least_certain(answer: &Answer, details: &Details) -> Option<String> {
    if !answer.order.satisfies_goal {
        return None;
    }
    // An order that is already for the worse growth has nothing to fear from it.
    let is_worst = |one: &&Assumption| {
        one.kind == AssumptionKind::VisitorShare && one.assumed == one.high.value
    };
    let is_certain = |assumption: &Assumption| {
        assumption.kind == AssumptionKind::Prediction && assumption.high.value.abs() < 0.0005
    };
    let is_covered = |one: &Assumption| {
        one.high
            .node_bytes
            .is_some_and(|bytes| bytes <= answer.order.node_bytes)
    };
    let open = answer
        .assumptions
        .iter()
        .filter(|one| !is_worst(one) && !is_certain(one));
    // It would be a false comfort to name one that does no harm, while another one does.
    let assumption = open.min_by_key(|one| is_covered(one))?;
    let mut then = match &answer.if_visitors {
        Some(case) if assumption.kind == AssumptionKind::VisitorShare => if_visitors(case, answer),
        _ => if_wrong(assumption, &answer.order),
    };
    if assumption.kind == AssumptionKind::TrafficFactor
        && overloads_start(answer, details, assumption)
    {
        then += " The start of the sale would then overload the database.";
    }
    if is_covered(assumption) && assumption.kind != AssumptionKind::VisitorShare {
        return Some(then);
    }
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
            format::bytes(order.node_bytes as f64)
        )
    } else {
        format!("If {share} do, use {}.", words::order(order))
    }
}

/// Whether more traffic than planned would overload the database at the start of the sale, although the planned traffic does not.
/// At first the cache holds only today's keys, so its misses grow in proportion to the traffic.
fn overloads_start(answer: &Answer, details: &Details, traffic: &Assumption) -> bool {
    let (Goal::DatabaseLimitPerS(limit), Some(start)) = (answer.question.goal, &details.start)
    else {
        return false;
    };
    start.overloads.is_empty() && start.peak_per_s * traffic.high.value / traffic.assumed > limit
}

/// Says how much memory a node needs if the true value of the assumption is the plausible one that needs the most.
fn if_wrong(assumption: &Assumption, order: &Order) -> String {
    let (kind, case) = (assumption.kind, &assumption.high);
    let value = kind.value(case.value);
    let condition = match kind {
        AssumptionKind::VisitorShare => format!("if {value} do"),
        AssumptionKind::Prediction => {
            format!("if the hit ratio is {} lower", words::points(case.value))
        }
        AssumptionKind::TrafficFactor => format!("if the traffic is {value}"),
        AssumptionKind::KeyBytes => format!("if a key needs {value}"),
        AssumptionKind::Fragmentation => format!("if the fragmentation ratio is {value}"),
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
            format::bytes(bytes as f64)
        ),
    }
}
