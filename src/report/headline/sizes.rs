//! Compares caches of several sizes. That the largest has the most hits is no news, so policies are compared at equal sizes.

use super::draft::Draft;
use super::model::Topic;
use super::ranking::{Entry, is_optimal, leaders, show};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{capitalized, join, list};
use cachebench_model::plan::Better;
use cachebench_model::stats::format;

/// More sizes would turn a sentence into a list.
const SIZES_MAX: usize = 3;

/// The room of a cache in keys or bytes.
pub(super) fn room(variant: Variant<'_>) -> (u64, String) {
    let first = variant.record.repetitions.first();
    match first.map(|one| (one.capacity_keys, one.maxmemory_bytes)) {
        Some((Some(keys), _)) => (keys, super::words::counted(keys as f64, "key")),
        Some((None, bytes)) if bytes > 0 => (bytes, format::bytes(bytes as f64)),
        _ => (u64::MAX, "no limit".to_owned()),
    }
}

/// The label of a variant without its size.
pub(super) fn setting(run: &Run<'_>, variant: Variant<'_>) -> String {
    let mut parts: Vec<&str> = variant.label.split(" / ").collect();
    let size = parts.iter().position(|part| part.starts_with("maxmemory "));
    let last = parts.len().checked_sub(1).filter(|_| run.is_simulated());
    if let Some(size) = size.or(last) {
        parts.remove(size);
    }
    parts.join(" / ")
}

/// Returns `None` if all `entries`, which are sorted from best to worst, have the same size, or if size is no advantage.
pub(super) fn compare(
    run: &Run<'_>,
    subject: &Subject<'_>,
    entries: &[Entry<'_>],
    draft: &mut Draft,
) -> Option<String> {
    let has_sizes = run.is_simulated() || run.varies(|name| name == "maxmemory");
    if !has_sizes || !matches!(subject.topic(), Topic::HitRatio | Topic::Survival) {
        return None;
    }
    let mut entries = entries.to_vec();
    if entries.iter().any(|one| !is_optimal(one.variant)) {
        entries.retain(|one| !is_optimal(one.variant));
    }
    entries.sort_by_key(|one| room(one.variant).0);
    let sizes = entries.chunk_by(|a, b| room(a.variant).0 == room(b.variant).0);
    let sizes: Vec<&[Entry<'_>]> = sizes.collect();
    let best: Vec<Entry<'_>> = sizes
        .iter()
        .filter_map(|one| one.first().copied())
        .collect();
    best.get(1)?;
    show(run, subject, &best, false, draft);
    let at =
        |one: &Entry<'_>| format!("{} with {}", subject.format(one.value), room(one.variant).1);
    let curve: Vec<String> = best.iter().map(at).collect();
    let too_small = best
        .iter()
        .take_while(|entry| entry.value.is_infinite())
        .count();
    let curve = match curve.as_slice() {
        _ if (1..best.len()).contains(&too_small) => {
            format!(
                "{}, and never with {} or less",
                curve[too_small],
                room(best[too_small - 1].variant).1
            )
        }
        [first, .., last] if curve.len() > SIZES_MAX => format!("from {first} to {last}"),
        _ => join(&curve),
    };
    let mut settings: Vec<String> = entries
        .iter()
        .map(|one| setting(run, one.variant))
        .collect();
    settings.dedup();
    let title = subject.title();
    Some(match settings.as_slice() {
        [only] if only.is_empty() => format!("{}: {curve}.", capitalized(&title)),
        [only] => format!("{} with {only}: {curve}.", capitalized(&title)),
        _ if run.is_fair() && subject.better() != Better::Neither => {
            format!(
                "{}; the best {title} was {curve}.",
                winners(run, subject, &sizes)
            )
        }
        _ => format!("Highest {title} at each size: {curve}."),
    })
}

/// Says which settings are clearly the best at which size.
fn winners(run: &Run<'_>, subject: &Subject<'_>, sizes: &[&[Entry<'_>]]) -> String {
    let mut winners: Vec<(Vec<String>, Vec<String>)> = Vec::new();
    for entries in sizes {
        let leading = leaders(subject, entries);
        if leading.len() > 1 && leading.len() == entries.len() {
            continue;
        }
        let mut names = leading
            .iter()
            .map(|leader| setting(run, leader.variant))
            .collect::<Vec<_>>();
        names.sort();
        let size = room(entries[0].variant).1;
        match winners.iter_mut().find(|(known, _)| *known == names) {
            Some((_, won)) => won.push(size),
            None => winners.push((names, vec![size])),
        }
    }
    let at = |won: &[String]| match won.len() {
        ..SIZES_MAX => format!("with {}", list(won)),
        many => format!("at {many} of {} sizes", sizes.len()),
    };
    let told = winners
        .iter()
        .map(|(names, won)| format!("{} {}", list(names), at(won)));
    let ahead = |names: &[String]| {
        format!(
            "{} {} ahead",
            list(names),
            if names.len() > 1 { "are" } else { "is" }
        )
    };
    match winners.as_slice() {
        [] => "No variant is clearly ahead of the others of its size".to_owned(),
        [(names, won)] if won.len() == sizes.len() => {
            format!("{} at each of the compared sizes", ahead(names))
        }
        [(names, won)] => format!(
            "{} {}, with no clear winner at the other sizes",
            ahead(names),
            at(won)
        ),
        _ => format!(
            "The winner depends on the size: {}",
            told.collect::<Vec<_>>().join(", ")
        ),
    }
}
