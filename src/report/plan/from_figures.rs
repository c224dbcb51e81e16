//! The answer of `cachebench plan` for today's figures alone.

use super::sections::{figures, network, rate, tile};
use super::steps::{maxmemory, reserve};
use crate::document::{Block, Document, Notice, Section, Tile, detail, prose};
use cachebench_model::stats::format;
use cachebench_sizing::order::from_figures::{Flaw, FromFigures};
use cachebench_sizing::words;

const CAPTURE: &str = "`cachebench capture redis://HOST --with-log --watch --out keys.json`";

pub fn describe(plan: &FromFigures) -> Document {
    let title = format!(
        "How much cache for {} traffic?",
        words::traffic_factor(plan.traffic_factor)
    );
    let mut steps = Vec::new();
    if let Some(order) = &plan.order {
        steps.push(format!(
            "Set `maxmemory {}` on each node, and keep today's `maxmemory-policy`.",
            maxmemory(order)
        ));
        steps.extend(reserve(order, plan.knows_usable_memory));
        steps.push(format!(
            "To find a smaller size, run {CAPTURE} at a busy time, and plan with its files."
        ));
    }
    Document {
        title: detail(&title),
        name: title,
        answer: prose(&answer(plan)),
        risk: cold_cache_risk(plan).map(|risk| Notice::caution("risk", &risk)),
        sections: vec![
            figures(tiles(plan)),
            Section::notices(plan.notes.iter().map(|note| Notice::caution("note", note))),
            Section::headed("Next steps")
                .with(Block::Steps(steps.iter().map(|step| prose(step)).collect()))
                .gists(&steps),
        ],
        ..Document::default()
    }
}

fn answer(plan: &FromFigures) -> String {
    let traffic = format!("{} traffic", words::traffic_factor(plan.traffic_factor));
    let safe = format::bytes(plan.safe_bytes as f64);
    let Some(order) = &plan.order else {
        return match plan.database_limit_per_s {
            _ if plan.today.flaw == Some(Flaw::ImpossibleMemory) => format!(
                "Undecided for {traffic}: today's memory is given as {} bytes, less than an empty server needs. Add the unit, as in \
                 `--used-memory 12gb`.",
                plan.today.used_bytes
            ),
            _ if plan.today.flaw == Some(Flaw::PartOfCluster) => format!(
                "Undecided for {traffic}: INFO shows only a part of a cluster. Add two outputs from each other master. If there is no \
                 other, add the output of `CLUSTER INFO`."
            ),
            _ if plan.today.flaw == Some(Flaw::UnknownWrites) => format!(
                "Undecided for {traffic}: `total_commands_processed` in INFO is missing or was reset, so the writes are unknown. Give all \
                 requests with `--rate`."
            ),
            _ if plan.today.refuses_writes => format!(
                "Undecided for {traffic}: today's server is full and refuses writes, so its memory does not show what its keys need. \
                 Raise `maxmemory` until it accepts them, and plan with new figures."
            ),
            _ if plan.hot_spot_per_s.is_some() => format!(
                "Undecided for {traffic}: the load is uneven, and INFO does not show whether one key or hash tag is the cause. To settle \
                 it, run {CAPTURE} at a busy time, and plan with its files. If it is, more masters do not help: one would get {} more \
                 than the others, which no node can serve.",
                rate(plan.hot_spot_per_s.unwrap_or_default())
            ),
            Some(limit) if plan.database_at_most_per_s > limit => format!(
                "Undecided for {traffic}: figures alone cannot tell whether any size keeps the database below {}/s. They promise only \
                 at most {} with {safe}. To settle it, run {CAPTURE} at a busy time, and plan with its files.",
                format::limit(limit),
                rate(plan.database_at_most_per_s)
            ),
            Some(_) if plan.today.is_average => format!(
                "Undecided for {traffic}: one output of INFO has only means since the server started, and the busiest time decides. \
                 Give its figures with `--rate` and `--hit-ratio`, or add a second output from a minute later at that time."
            ),
            _ => format!(
                "Undecided for {traffic}: no cluster of the available nodes has the {safe} that figures alone call safe. To find a smaller size, run {CAPTURE}."
            ),
        };
    };
    let today = match plan.today.maxmemory_bytes {
        Some(bytes) if bytes >= plan.safe_bytes => format!(
            " Today's `maxmemory` of {} is enough too.",
            format::bytes(bytes as f64)
        ),
        _ => String::new(),
    };
    let goal = plan
        .database_limit_per_s
        .map_or(" at today's hit ratio", |_| "");
    let assumed = match plan.without_swing {
        Some(copies) => format!(
            "misses and memory follow the traffic as they do through the day, which a new feature can change. If they grow in proportion, \
             plan for {} and {}",
            format::bytes(copies.bytes),
            rate(copies.database_per_s)
        ),
        None => "the keys grow with the traffic, because your figures do not show how many of them the visitors share; a third of the \
                 memory is often enough"
            .to_owned(),
    };
    format!(
        "Enough for {traffic}{goal}: {}. That assumes that {assumed}.{today}",
        words::order(order)
    )
}

/// Figures show how many reads a cache without their keys passes on to the database, but not how quickly it fills.
fn cold_cache_risk(plan: &FromFigures) -> Option<String> {
    let (limit, order) = (plan.database_limit_per_s?, plan.order.as_ref()?);
    let reads_per_s = plan.requests_per_s - plan.today.writes_per_s * plan.traffic_factor;
    let new_share = (1.0 - 1.0 / plan.traffic_factor).max(0.0);
    let at_start = new_share * reads_per_s + plan.today.database_per_s;
    let lost_share = 1.0 / f64::from(order.masters);
    let after_loss = lost_share * reads_per_s + (1.0 - lost_share) * plan.database_at_most_per_s;
    let peaks = [
        (at_start, "at a sudden start"),
        (after_loss, "if a master fails"),
    ];
    let too_high: Vec<_> = peaks
        .iter()
        .filter(|(peak, _)| *peak > limit)
        .map(|(peak, when)| format!("{} {when}", rate(*peak)))
        .collect();
    (!too_high.is_empty()).then(|| format!("The database may get {}.", too_high.join(", or ")))
}

fn tiles(plan: &FromFigures) -> Vec<Tile> {
    let today = &plan.today;
    if today.flaw.is_some() {
        return Vec::new();
    }
    let limit = plan
        .database_limit_per_s
        .map(|limit| format!("; the limit is {}", format::limit(limit)));
    let used = format::bytes(today.used_bytes as f64);
    let mut tiles = vec![
        tile(
            "requests",
            rate(plan.requests_per_s),
            format!("{} today", rate(today.requests_per_s)),
        ),
        tile(
            "safe memory",
            format::bytes(plan.safe_bytes as f64),
            match today.peak_bytes.map(|peak| format::bytes(peak as f64)) {
                Some(peak) if peak != used => format!("{used} today, and {peak} at its peak"),
                _ => format!("{used} today"),
            },
        ),
        tile(
            "database, at most",
            rate(plan.database_at_most_per_s),
            format!(
                "once warm; {} today{}",
                rate(today.database_per_s),
                limit.unwrap_or_default()
            ),
        ),
    ];
    if let Some(order) = &plan.order {
        let mut network = network(order);
        if today.request_bytes.is_none() {
            "for a master, if a value has 1 KiB".clone_into(&mut network.note);
        }
        tiles.push(network);
        tiles.extend(order.price_per_month.map(|price| {
            tile(
                "price per month",
                format!("{price:.2}"),
                "all nodes, list price",
            )
        }));
    }
    tiles
}
