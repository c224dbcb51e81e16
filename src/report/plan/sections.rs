//! Describes the answer of `cachebench plan`: the sentence, the possible orders, the assumptions, and what to do next.

use super::sentence::{
    detailed_sentence, duration, is_likely_enough, recovery_s, second_answer, time_until,
};
use super::steps::{first_steps, steps};
use super::{explanations, start};
use crate::document::{
    Block, Cell, Column, Document, Notice, RowStyle, Section, TableOf, Text, Tile, Tone, brief,
    detail, either, prose,
};
use cachebench_model::stats::format;
use cachebench_plot::Plot;
use cachebench_plot::plan::{self, NEGLIGIBLE_PER_S, START_PLOT, selection};
use cachebench_sizing::answer::{Answer, Assumption, AssumptionCase, Goal, Order, SourceKind};
use cachebench_sizing::details::Details;
use cachebench_sizing::words;

const CAPTION: &str = "The hit ratio is the share of reads that find their key in the cache. The database gets a query for each \
    refill. An interval such as 91.2 to 94.4 contains the true value nine times in ten.";

pub fn describe(answer: &Answer, details: &Details, plots: &[Plot]) -> Document {
    let factor = words::traffic_factor(answer.question.traffic_factor);
    let title = format!("How much cache for {factor} traffic?");
    let notes = answer
        .notes
        .iter()
        .filter(|note| Some(*note) != details.lost_keys.as_ref())
        .map(|note| Notice::caution("note", note));
    let steps = steps(answer, details)
        .iter()
        .map(|step| prose(step))
        .collect();
    let (of_start, plots) = plots.split_at(plots.partition_point(|plot| plot.name == START_PLOT));
    let (first, others) = plots.split_at(plots.len().min(2));
    let mut document = Document {
        title: detail(&title),
        name: title,
        answer: prose(&detailed_sentence(answer, details)),
        risk: details
            .lost_keys
            .clone()
            .or(node_loss_risk(answer, details))
            .map(|risk| Notice::caution("risk", &risk)),
        sections: vec![
            figures(tiles(answer, details)),
            Section::notices(notes),
            orders(answer, details),
            explanations::questions(answer, details),
            start::section(answer, details).with_plots(of_start),
            Section::plots(first),
            explanations::today(&details.today_check, None),
            explanations::patterns(details),
            explanations::growth(details),
            explanations::changes(answer, details),
            explanations::warming(details),
            assumptions(answer).folded_if(true),
            Section::headed("Next steps")
                .with(Block::Steps(steps))
                .gists(first_steps(answer, details)),
            Section::new("More plots").with_plots(others),
            Section::background("Where the numbers come from")
                .with(Block::Sentence(Tone::Quiet, basis(answer, details).into()))
                .caption(CAPTION),
        ],
        ..Document::default()
    };
    if details.is_guess {
        // Readers believe figures, whatever stands above them. So the guesses are only among the details.
        let guesses = document.sections.split_off(2);
        document.sections = vec![figures(vec![requests(answer)])];
        document
            .sections
            .extend(guesses.into_iter().map(Section::off_screen));
    }
    document
}

/// A page shows the `tiles` side by side, and a terminal as a table.
pub(super) fn figures(tiles: Vec<Tile>) -> Section {
    let table = TableOf::new(tiles.clone())
        .column(Column::words("in the sale"), |tile| tile.name.clone())
        .column(Column::figures(""), |tile| tile.value.clone())
        .column(Column::prose(""), |tile| tile.note.clone());
    Section::default()
        .brief(table)
        .detail(Block::Tiles(tiles))
        .on_screen(0)
}

pub(super) fn tile(name: &str, value: String, note: impl Into<String>) -> Tile {
    Tile {
        name: name.to_owned(),
        value,
        note: note.into(),
        is_bad: false,
    }
}

pub(super) fn network(order: &Order) -> Tile {
    let value = format!(
        "{} Mbit/s",
        format::estimated_count(order.busiest_master_mbit_per_s)
    );
    tile(
        "network",
        value,
        if order.masters > 1 {
            "for the busiest master"
        } else {
            "for the master"
        },
    )
}

fn requests(answer: &Answer) -> Tile {
    tile(
        "requests",
        rate(answer.requests_per_s),
        format!("{} today", rate(answer.basis.requests_per_s)),
    )
}

/// Returns the most important numbers of the recommended order.
fn tiles(answer: &Answer, details: &Details) -> Vec<Tile> {
    let order = &answer.order;
    let [low, high] = [order.database_per_s.low, order.database_per_s.high].map(count);
    let range = (low != high).then(|| format::range(&low, &high));
    let limit = plan::limit(answer).map(|limit| format!("the limit is {}", format::limit(limit)));
    let limit = Vec::from_iter(range.into_iter().chain(limit)).join("; ");
    let price = order.price_per_month.map(|_| {
        tile(
            "price per month",
            words::price(answer, order),
            "all nodes, list price".to_owned(),
        )
    });
    let others = [
        tile(
            "hit ratio",
            words::hit_ratio(order.hit_ratio.value),
            interval(order).unwrap_or_default(),
        ),
        Tile {
            is_bad: plan::limit(answer).is_some_and(|limit| order.database_per_s.value > limit),
            ..tile("database", database_load(order.database_per_s.value), limit)
        },
    ];
    let is_told = details.lost_keys.is_none() && node_loss_risk(answer, details).is_some();
    let lost = (!is_told).then(|| {
        tile(
            "if a node is lost",
            database_load(answer.node_loss.peak_per_s),
            match recovery_s(answer) {
                Some(time_s) => format!("to the database, for {}", duration(time_s)),
                None => "to the database".to_owned(),
            },
        )
    });
    let memory = answer.needed_cache_bytes.map(|bytes| {
        let purpose = match answer.question.goal {
            _ if bytes == 0.0 => "the goal is met even without a cache",
            _ if details.lacks_reads => "for the sale",
            Goal::DatabaseLimitPerS(_) => "to keep the database within its limit",
            Goal::NearBestHitRatio(_) => "for nearly the best hit ratio",
        };
        tile("keys need", format::bytes(bytes), purpose)
    });
    let mut tiles = vec![requests(answer)];
    if !details.lacks_reads {
        tiles.extend(others.into_iter().chain(start::tile(details)).chain(lost));
    }
    tiles.extend(memory.into_iter().chain([network(order)]).chain(price));
    tiles
}

pub(super) fn rate(per_s: f64) -> String {
    format!("{}/s", count(per_s))
}

/// Like [`rate`], for a figure that stands alone.
pub(super) fn database_load(per_s: f64) -> String {
    if per_s < NEGLIGIBLE_PER_S {
        "almost none".to_owned()
    } else {
        rate(per_s)
    }
}

/// Says so if nodes that keep the database's limit break it as soon as one of them is lost.
fn node_loss_risk(answer: &Answer, details: &Details) -> Option<String> {
    let (limit, peak) = (plan::limit(answer)?, answer.node_loss.peak_per_s);
    if peak <= limit || !answer.order.satisfies_goal || details.lacks_reads || details.is_guess {
        return None;
    }
    let overload = |load| match time_until(&answer.node_loss, load, limit) {
        Some(time_s) => format!("up to {}", duration(time_s)),
        None => "as long as the forecast lasts".to_owned(),
    };
    let refill = overload(|point| point.empty_node_per_s);
    let time = match answer.order.replicas {
        0 => refill,
        _ => format!(
            "{} if a replica takes over, and for {refill} if the master restarts empty",
            overload(|point| point.promoted_replica_per_s)
        ),
    };
    Some(format!(
        "If a master fails, the database gets {} requests/s. It stays above its limit of {} for {time}.",
        count(peak),
        format::limit(limit)
    ))
}

/// The formulas never give exactly 0.
fn count(per_s: f64) -> String {
    format::estimated_count(if per_s < NEGLIGIBLE_PER_S { 0.0 } else { per_s })
}

/// The interval of the hit ratio, unless it is too narrow to show.
fn interval(order: &Order) -> Option<String> {
    let (low, high) = (order.hit_ratio.low, order.hit_ratio.high);
    (words::hit_ratio(low) != words::hit_ratio(high)).then(|| words::percent_interval(low, high))
}

/// Describes the goal and the data from which the answer was computed.
fn basis(answer: &Answer, details: &Details) -> String {
    let (basis, question) = (&answer.basis, &answer.question);
    let observed = format::short(basis.observations as f64);
    let source = match basis.source {
        _ if details.is_of_workload => "the key spaces of the workload".to_owned(),
        SourceKind::Requests if basis.duration_s > 0.0 => {
            format!("{observed} requests in {}", duration(basis.duration_s))
        }
        SourceKind::Requests => format!("{observed} requests"),
        SourceKind::KeySample => format!("a sample of {observed} keys"),
    };
    format!(
        "Goal: {}. Computed from {source}. Today: {} requests/s at the busiest time, and {} keys{} that need {} each. \
         Planned server: {}.",
        goal(answer),
        format::estimated_count(basis.requests_per_s),
        format::short(basis.keys as f64),
        if basis.source == SourceKind::Requests && !details.is_of_workload {
            " in these requests"
        } else {
            ""
        },
        format::bytes(basis.mean_key_bytes),
        details.server_name.unwrap_or(question.server.name()),
    )
}

/// Describes the goal of the order.
fn goal(answer: &Answer) -> String {
    match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => {
            format!(
                "at most {} requests/s for the database",
                format::limit(limit)
            )
        }
        Goal::NearBestHitRatio(difference) => format!(
            "a hit ratio at most {} below the best possible, because no database limit was given",
            words::points(difference)
        ),
    }
}

/// Returns in a few words how an order compares to the recommended one.
fn verdict(answer: &Answer, order: &Order) -> &'static str {
    if *order == answer.order {
        if order.satisfies_goal {
            "recommended"
        } else if is_likely_enough(answer) {
            "the safest"
        } else {
            "the best"
        }
    } else if !order.satisfies_goal
        && (selection::is_undecided(answer, order)
            || answer
                .needed_cache_bytes
                .is_some_and(|needed| needed <= order.cache_bytes as f64))
    {
        "uncertain"
    } else if !order.satisfies_goal {
        "too small"
    } else if answer.cautious_order.as_ref() == Some(order) {
        "to be safe"
    } else if order.hit_ratio.value < answer.order.hit_ratio.value {
        "no margin"
    } else {
        "enough"
    }
}

/// The price and the type of the nodes are only known with a price list.
fn orders(answer: &Answer, details: &Details) -> Section {
    let mut candidates = answer.candidates.iter();
    let has_prices = candidates.any(|order| order.price_per_month.is_some());
    let layout_title = if answer.order.replicas > 0 {
        "masters + replicas"
    } else {
        "masters"
    };
    let name = Column::figures(either("size", layout_title));
    let table = TableOf::new(selection::orders(answer))
        .styles(|order| match **order == answer.order {
            true => RowStyle::Chosen,
            false => RowStyle::Other,
        })
        .column(name, |order| either(words::order(order), layout(order)))
        .column_if(!details.lacks_reads, "hit ratio", |order| {
            let text = Text::from(words::hit_ratio(order.hit_ratio.value));
            let ends = interval(order).map(|ends| format!(" ({ends})"));
            Cell::from(text + brief(ends.unwrap_or_default())).note(interval(order))
        })
        .column("database", |order| {
            database_load(order.database_per_s.value)
        })
        .column_if(has_prices, detail("price ") + "per month", |order| {
            words::price(answer, order)
        })
        .column(Column::words(detail("verdict")), |order| {
            verdict(answer, order)
        });
    let second = second_answer(answer).filter(|_| details.open_questions.is_empty());
    let section = Section::new("Available sizes")
        .with(table)
        .with_all(second.as_ref().map(Text::from));
    // A single size would only repeat the answer.
    if selection::orders(answer).len() > 1 || second.is_some() {
        section.on_screen(1)
    } else {
        section
    }
}

/// Returns the numbers of masters and replicas, and the type or else the size of the nodes: `3 + 3 of 26 GiB`.
pub(super) fn layout(order: &Order) -> String {
    let replicas = match order.replicas {
        0 => String::new(),
        replicas => format!(" + {replicas}"),
    };
    let size = match order.node_type.as_str() {
        "" => format::bytes(order.node_bytes as f64),
        name => name.to_owned(),
    };
    format!("{}{replicas} of {size}", order.masters)
}

/// Shows the memory that each node needs at the extreme values of each assumption, if any of them changes the answer.
fn assumptions(answer: &Answer) -> Section {
    if !selection::is_movable(answer) {
        return Section::default();
    }
    let table = TableOf::new(&answer.assumptions)
        .column("assumption", |one| one.kind.name())
        .column("assumed", |one| one.kind.value(one.assumed))
        .column("a node needs at best", |one| needed(one, &one.low))
        .column("at worst", |one| needed(one, &one.high));
    Section::new("Assumptions").with(table)
}

/// Returns the memory that a node needs if an assumption has a given value: `38 GiB at 30%`.
fn needed(assumption: &Assumption, case: &AssumptionCase) -> String {
    let value = assumption.kind.value(case.value);
    match case.node_bytes {
        Some(bytes) => format!("{} at {value}", format::bytes(bytes as f64)),
        // Only the middle of the interval is computed for other assumptions.
        None => format!("perhaps never enough at {value}"),
    }
}
