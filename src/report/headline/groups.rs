//! Words a ranking of variants with different sizes or loads, in which only those of one group compete.

use super::ranking::{achievement, extremes, measured_once};
use super::run::{Entry, Run, Variant};
use super::subject::Subject;
use super::words::{join, list};
use cachebench_model::plan::experiment::{Dimension, SEPARATOR};
use cachebench_model::stats::format;
use cachebench_support::words::counted;
use cachebench_verdicts::findings::ranking::is_varied_load;
use cachebench_verdicts::findings::{Basis, Group, Grouping};

/// More values would turn a sentence into a list.
const GROUPS_MAX: usize = 3;

/// The room of a cache in words.
pub(super) fn size(variant: Variant<'_>) -> String {
    let first = variant.record.repetitions.first();
    match first.map(|repetition| (repetition.capacity_keys, repetition.maxmemory_bytes)) {
        Some((Some(keys), _)) => counted(keys, "key"),
        Some((None, bytes)) if bytes > 0 => format::bytes(bytes as f64),
        _ => "no limit".to_owned(),
    }
}

/// Splits the label of a variant into the name of its group, and the settings with which it competes there.
fn names(run: &Run<'_>, by: Grouping, variant: Variant<'_>) -> (String, String) {
    let [group, settings] = split(run, by, variant).map(|name| run.plan.labels.of_variant(&name));
    (group, settings)
}

/// Like [`names`], without the workload's `labels`.
fn split(run: &Run<'_>, by: Grouping, variant: Variant<'_>) -> [String; 2] {
    if by == Grouping::Load {
        let is_setting = |dimension: &Dimension| !dimension.is_load() && dimension.labels.len() > 1;
        let setting = run.experiment.label(variant.index, is_setting);
        let load = if setting.is_empty() {
            variant.record.label.clone()
        } else {
            run.experiment.label(variant.index, is_varied_load)
        };
        return [load, setting];
    }
    let mut parts: Vec<&str> = variant.record.label.split(SEPARATOR).collect();
    if let Some(place) = parts.iter().position(|part| part.starts_with("maxmemory ")) {
        parts.remove(place);
    } else if run.basis != Basis::Measured {
        parts.pop();
    }
    [size(variant), parts.join(SEPARATOR)]
}

/// Returns each set of settings that is clearly ahead somewhere, with the names of the groups in which it is.
fn winners(
    run: &Run<'_>,
    by: Grouping,
    groups: &[(Vec<Entry<'_>>, usize)],
) -> Vec<(Vec<String>, Vec<String>)> {
    let mut winners: Vec<(Vec<String>, Vec<String>)> = Vec::new();
    for (entries, leaders) in groups
        .iter()
        .filter(|(entries, leaders)| *leaders < entries.len())
    {
        let mut leading: Vec<_> = entries[..*leaders]
            .iter()
            .map(|entry| names(run, by, entry.variant).1)
            .collect();
        leading.sort();
        let (group, _) = names(run, by, entries[0].variant);
        match winners.iter_mut().find(|(known, _)| *known == leading) {
            Some((_, won)) => won.push(group),
            None => winners.push((leading, vec![group])),
        }
    }
    winners
}

/// The sentence has no period.
pub(super) fn tell(run: &Run<'_>, subject: &Subject<'_>, by: Grouping, groups: &[Group]) -> String {
    let groups: Vec<_> = groups
        .iter()
        .map(|group| (run.entries(&group.values), group.leaders))
        .collect();
    let best: Vec<Entry<'_>> = groups
        .iter()
        .filter_map(|(entries, _)| entries.first().copied())
        .collect();
    let all = groups.iter().flat_map(|(entries, _)| entries);
    let mut settings: Vec<String> = all.map(|entry| names(run, by, entry.variant).1).collect();
    settings.dedup();
    let (title, curve) = (subject.title(), curve(run, subject, by, &best));
    let is_size = |dimension: &Dimension| {
        !is_varied_load(dimension) || [Dimension::CAPACITY, "maxmemory"].contains(&&*dimension.name)
    };
    let are_sizes = run.experiment.dimensions().iter().all(is_size);
    let noun = if are_sizes { "size" } else { "load" };
    match settings.as_slice() {
        [only] if only.is_empty() => return format!("The {title} was {curve}"),
        [only] => return format!("With {only}, the {title} was {curve}"),
        _ if groups.iter().any(|(_, leaders)| *leaders == 0) => {
            return format!(
                "The {} {title} at each {noun} was {curve}",
                extremes(subject)[0]
            );
        }
        _ => {}
    }
    let winners = winners(run, by, &groups);
    let at = |won: &[String]| match won.len() {
        ..GROUPS_MAX => format!("with {}", list(won)),
        many => format!("at {many} of {} {noun}s", groups.len()),
    };
    let ([won, _], hint) = (achievement(subject), measured_once(run, subject));
    let mut never_behind = winners
        .first()
        .map_or(Vec::new(), |(names, _)| names.clone());
    never_behind.retain(|name| winners.iter().all(|(names, _)| names.contains(name)));
    let verdict = match winners.as_slice() {
        [(names, all)] if all.len() == groups.len() => {
            return format!("{} {won} at every {noun}: {curve}", list(names));
        }
        [] => format!("No variant is clearly ahead of the others with the same {noun}{hint}"),
        [(names, some)] => format!(
            "{} {won} {}, with no clear winner at the other {noun}s{hint}",
            list(names),
            at(some)
        ),
        _ if !never_behind.is_empty() => {
            format!("{} led or tied at every {noun}{hint}", list(&never_behind))
        }
        _ => {
            let told: Vec<_> = winners
                .iter()
                .map(|(names, won)| format!("{} {}", list(names), at(won)))
                .collect();
            format!(
                "The winner depends on the {noun}{hint}: {}",
                told.join(", ")
            )
        }
    };
    format!("{verdict}; the best {title} was {curve}")
}

/// Lists the `best` value of each group. Of loads, which have no order, it names the extremes.
fn curve(run: &Run<'_>, subject: &Subject<'_>, by: Grouping, best: &[Entry<'_>]) -> String {
    let name = |entry: &Entry<'_>| names(run, by, entry.variant).0;
    let at = |entry: &Entry<'_>| format!("{} with {}", subject.format(entry.value), name(entry));
    let mut sorted = best.to_vec();
    sorted.sort_by(|a, b| a.value.total_cmp(&b.value));
    let too_small = best
        .iter()
        .take_while(|entry| entry.value.is_infinite())
        .count();
    match (by, best, sorted.as_slice()) {
        (Grouping::Size, ..) if (1..best.len()).contains(&too_small) => {
            format!(
                "{}, and never with {} or less",
                at(&best[too_small]),
                name(&best[too_small - 1])
            )
        }
        (Grouping::Size, [first, .., last], _) if best.len() > GROUPS_MAX => {
            format!("from {} to {}", at(first), at(last))
        }
        (Grouping::Load, _, [low, .., high])
            if subject.format(low.value) == subject.format(high.value) =>
        {
            format!(
                "{} with each of the {} loads",
                subject.format(low.value),
                best.len()
            )
        }
        (Grouping::Load, _, [low, _, .., high]) => format!(
            "lowest with {} ({}), and highest with {} ({})",
            name(low),
            subject.format(low.value),
            name(high),
            subject.format(high.value)
        ),
        _ => join(&best.iter().map(at).collect::<Vec<_>>()),
    }
}
