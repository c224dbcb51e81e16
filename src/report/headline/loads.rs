//! Compares variants with different loads. More clients or smaller values are another task and no achievement, so only targets and
//! directives are ranked, each among the variants with the same load.

use super::draft::Draft;
use super::ranking::{Entry, leaders, measured_once, show};
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{capitalized, join, list};
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::{Better, Phase};
use cachebench_model::stats::format;

/// More values do not fit into a sentence.
const LOADS_MAX: usize = 6;

/// Whether the variants have different loads.
pub(super) fn vary(run: &Run<'_>) -> bool {
    let mut dimensions = run.matrix.dimensions.iter();
    dimensions.any(|one| one.is_load() && one.labels.len() > 1)
}

/// The part of a variant's label that names its load, or the part that does not.
fn part(run: &Run<'_>, variant: Variant<'_>, of_load: bool) -> String {
    let is_wanted = |one: &Dimension| one.is_load() == of_load && one.labels.len() > 1;
    run.matrix.label(variant.index, is_wanted)
}

/// Groups `entries` by a part of their labels. The groups have the order of the workload, and the entries in each keep theirs.
fn groups<'a>(
    run: &Run<'a>,
    entries: &[Entry<'a>],
    of_load: bool,
) -> Vec<(String, Vec<Entry<'a>>)> {
    let mut groups: Vec<(String, Vec<Entry<'a>>)> = Vec::new();
    for entry in entries {
        let name = part(run, entry.variant, of_load);
        match groups.iter_mut().find(|(known, _)| *known == name) {
            Some((_, group)) => group.push(*entry),
            None => groups.push((name, vec![*entry])),
        }
    }
    groups.sort_by_key(|(_, group)| group.iter().map(|one| one.variant.index).min());
    groups
}

/// Lists the values in the order of the workload, or else the lowest and the highest one.
fn curve(
    subject: &Subject<'_>,
    entries: &[Entry<'_>],
    most: usize,
    name: impl Fn(Variant<'_>) -> String,
) -> String {
    let mut entries = entries.to_vec();
    entries.sort_by(|a, b| a.value.total_cmp(&b.value));
    let at = |one: &Entry<'_>| format!("{} with {}", subject.format(one.value), name(one.variant));
    match entries.as_slice() {
        [low, .., high] if subject.format(low.value) == subject.format(high.value) => {
            format!(
                "{} with each of the {} variants",
                subject.format(low.value),
                entries.len()
            )
        }
        [low, .., high] if entries.len() > most => format!("from {} to {}", at(low), at(high)),
        _ => {
            entries.sort_by_key(|one| one.variant.index);
            join(&entries.iter().map(at).collect::<Vec<_>>())
        }
    }
}

/// Gives the values without a judgement.
pub(super) fn plain(subject: &Subject<'_>, entries: &[Entry<'_>]) -> String {
    let has_long_labels = entries.iter().any(|one| one.variant.label.contains(" / "));
    let most = if has_long_labels { 2 } else { LOADS_MAX };
    let curve = curve(subject, entries, most, |variant| variant.label.to_owned());
    format!("{}: {curve}.", capitalized(&subject.title()))
}

/// Says which target or directive is ahead with which load. `entries` are sorted from best to worst. If `is_fair` is false, the
/// machine or an interruption has spoilt the comparison.
pub(super) fn compare<'a>(
    run: &Run<'a>,
    subject: &Subject<'_>,
    entries: &[Entry<'a>],
    is_fair: bool,
    draft: &mut Draft,
) -> String {
    show(run, subject, entries, false, draft);
    let extreme = match subject.better() {
        Better::Higher => "highest",
        Better::Lower => "lowest",
        Better::Neither => "",
    };
    let (loads, rivals) = (groups(run, entries, true), groups(run, entries, false));
    let is_flattered = entries
        .iter()
        .any(|one| subject.is_flattered(one.variant.record));
    if rivals.len() < 2 || extreme.is_empty() || !is_fair || is_flattered {
        return plain(subject, entries);
    }
    let winner = |(_, entries): &(String, Vec<Entry<'a>>)| match leaders(subject, entries) {
        [only] if entries.len() > 1 => Some(*only),
        _ => None,
    };
    let wins: Vec<Entry<'a>> = loads.iter().filter_map(winner).collect();
    let loads_of = |won: &[Entry<'_>]| {
        list(
            &won.iter()
                .map(|one| part(run, one.variant, true))
                .collect::<Vec<_>>(),
        )
    };
    let title = subject.title();
    match groups(run, &wins, false).as_slice() {
        [] => {
            let hint = measured_once(run, subject);
            let names: Vec<&String> = rivals.iter().map(|(name, _)| name).collect();
            let range = curve(subject, entries, 2, |variant| variant.label.to_owned());
            format!(
                "With the same load, {} showed no clear difference in the {title}{hint}: {range}.",
                list(&names)
            )
        }
        [(name, won)] if won.len() == loads.len() => {
            let curve = curve(subject, won, LOADS_MAX / 2, |variant| {
                part(run, variant, true)
            });
            format!("{name} had the {extreme} {title} with every load: {curve}.")
        }
        winners => {
            let told = winners
                .iter()
                .map(|(name, won)| format!("{name} with {}", loads_of(won)));
            let rest = if wins.len() < loads.len() {
                "; no clear winner with the other loads"
            } else {
                ""
            };
            let hint = measured_once(run, subject);
            format!(
                "The {extreme} {title} depends on the load{hint}: {}{rest}.",
                told.collect::<Vec<_>>().join("; ")
            )
        }
    }
}

/// Names the variants in which the server answered less than `share` of the scheduled requests of `phase`.
pub(super) fn overloaded(run: &Run<'_>, phase: &Phase, share: f64) -> Option<String> {
    let behind = |variant: &Variant<'_>| {
        let load = variant.phase(&phase.name)?;
        let (answered, offered) = (load.throughput?.mean, load.offered_rate?);
        let [short, of] = [answered, offered].map(format::short);
        (answered < share * offered && !variant.has_only_paused(&phase.name))
            .then(|| format!("{short} of {of} with {}", variant.label))
    };
    let behind: Vec<String> = run.variants.iter().filter_map(behind).collect();
    let told = format::list(&behind, 3);
    (!behind.is_empty())
        .then(|| format!("Only some of the scheduled requests were answered, per second: {told}."))
}
