//! Compares the variants by one metric. A variant is called the best only if it is clearly ahead and served its requests.

use super::draft::Draft;
use super::model::Rating;
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{LISTED_MAX, capitalized, join, list as list_of};
use super::{loads, sizes};
use cachebench_model::plan::{Better, Unit};
use cachebench_model::recording::starved::suffers;
use cachebench_verdicts::difference::chance;

/// The policy of a simulation that knows the future. It is a bound, and nothing that one could choose.
const OPTIMAL: &str = "belady";

#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) variant: Variant<'a>,
    pub(super) value: f64,
}

pub(super) fn is_optimal(variant: Variant<'_>) -> bool {
    let mut directives = variant.record.directives.iter();
    directives.any(|one| one.value == OPTIMAL)
}

/// Returns the values of all variants that have measured `subject`, in the order of the workload.
pub(super) fn values<'a>(run: &Run<'a>, subject: &Subject<'_>) -> Vec<Entry<'a>> {
    let entry = |variant: &Variant<'a>| {
        Some(Entry {
            variant: *variant,
            value: variant.value(subject.selector)?,
        })
    };
    run.variants.iter().filter_map(entry).collect()
}

/// Returns the values from best to worst, without variants that their errors flatter, unless all have such errors.
pub(super) fn contenders<'a>(run: &Run<'a>, subject: &Subject<'_>) -> Vec<Entry<'a>> {
    let mut entries = values(run, subject);
    let is_fair = |one: &Entry<'_>| !subject.is_flattered(one.variant.record);
    if entries.iter().any(is_fair) {
        entries.retain(is_fair);
    }
    entries.sort_by(|a, b| match subject.better() {
        Better::Lower => a.value.total_cmp(&b.value),
        Better::Higher | Better::Neither => b.value.total_cmp(&a.value),
    });
    entries
}

/// Whether any two contenders differ by more than chance.
pub(super) fn tells_apart(run: &Run<'_>, subject: &Subject<'_>) -> bool {
    let entries = contenders(run, subject);
    let ends = entries.first().zip(entries.last());
    ends.is_some_and(|(best, worst)| subject.differs(best.variant.record, worst.variant.record))
}

/// Returns the first entries that chance cannot tell from the best one.
pub(super) fn leaders<'e, 'a>(subject: &Subject<'_>, entries: &'e [Entry<'a>]) -> &'e [Entry<'a>] {
    let Some(best) = entries.first() else {
        return entries;
    };
    let is_close = |one: &Entry<'_>| !subject.differs(best.variant.record, one.variant.record);
    &entries[..=entries.iter().rposition(is_close).unwrap_or(0)]
}

pub(super) fn labels<'a>(entries: &[Entry<'a>]) -> Vec<&'a str> {
    entries.iter().map(|one| one.variant.label).collect()
}

/// Lists values in the given order, as in `100% with a and b; 67% with c`; of many only the first and the last.
pub(super) fn listing(run: &Run<'_>, entries: &[Entry<'_>], say: impl Fn(f64) -> String) -> String {
    listing_of(run, entries, say, "")
}

/// Like [`listing`], for counts, which a reader could take for a sum if several variants have the same.
pub(super) fn counts(run: &Run<'_>, entries: &[Entry<'_>]) -> String {
    listing_of(run, entries, |count| Unit::Count.format(count), " each")
}

fn listing_of(
    run: &Run<'_>,
    entries: &[Entry<'_>],
    say: impl Fn(f64) -> String,
    each: &str,
) -> String {
    let ranks = entries.chunk_by(|a, b| say(a.value) == say(b.value));
    let rank = |same: &[Entry<'_>]| {
        let value = same.first().map(|one| say(one.value)).unwrap_or_default();
        let each = if same.len() > 1 { each } else { "" };
        format!("{value}{each}{}", run.with(&labels(same)))
    };
    let ranks: Vec<String> = ranks.map(rank).collect();
    match ranks.as_slice() {
        [first, .., last] if entries.len() > LISTED_MAX && ranks.len() > 2 => {
            format!("from {first} to {last}")
        }
        _ if ranks.len() < entries.len() => ranks.join("; "),
        _ => join(&ranks),
    }
}

/// Notes in `draft` what the reader must know about a sentence with these `entries`. Returns whether the machine spoilt them.
pub(super) fn note(
    run: &Run<'_>,
    subject: &Subject<'_>,
    entries: &[Entry<'_>],
    draft: &mut Draft,
) -> bool {
    draft.about(subject.phase);
    draft.cite(run, subject);
    let shown = labels(entries);
    let left_out = labels(&values(run, subject)).into_iter();
    let left_out = left_out.filter(|label| !shown.contains(label));
    draft.unranked.extend(left_out.map(str::to_owned));
    let kind = subject.selector.definition().kind;
    let is_doubted = |label: &&str| {
        let warnings = run.recording.warnings_about(label, subject.phase, kind);
        !warnings.is_empty()
    };
    // The warnings of a simulation do not say which figures they concern.
    draft.is_doubted |= entries.len() > 1 && !run.is_simulated() && shown.iter().any(is_doubted);
    let best = entries.first().map(|one| one.variant.record);
    let pause = |one: &Entry<'_>| {
        Some((
            one.variant.label.to_owned(),
            chance::deciding_pause_s(subject.selector, one.variant.record, best?)?,
        ))
    };
    draft.pause = draft
        .pause
        .take()
        .or_else(|| entries.iter().find_map(pause));
    let of_speed = entries
        .iter()
        .filter(|_| suffers(subject.selector.definition()));
    let starved =
        of_speed.filter_map(|one| run.recording.starved(one.variant.record, subject.phase));
    let starved = starved.reduce(f64::max);
    draft.starved = starved.into_iter().chain(draft.starved).reduce(f64::max);
    starved.is_some()
}

/// Gives the value of each variant, without calling one the best.
pub(super) fn list(run: &Run<'_>, subject: &Subject<'_>, draft: &mut Draft) -> Option<String> {
    let entries = contenders(run, subject);
    entries.first()?;
    note(run, subject, &entries, draft);
    show(run, subject, &entries[..1], false, draft);
    Some(match loads::vary(run) {
        true => loads::plain(subject, &entries),
        false => plain(run, subject, &entries),
    })
}

fn plain(run: &Run<'_>, subject: &Subject<'_>, entries: &[Entry<'_>]) -> String {
    let values = listing(run, entries, |value| subject.format(value));
    format!("{}: {values}.", capitalized(&subject.title()))
}

/// Adds the first two entries and the last one to the deciding figures.
pub(super) fn show(
    run: &Run<'_>,
    subject: &Subject<'_>,
    entries: &[Entry<'_>],
    has_winner: bool,
    draft: &mut Draft,
) {
    let shown = entries.iter().enumerate();
    for (index, one) in shown.filter(|(index, _)| *index < 2 || index + 1 == entries.len()) {
        let rating = match one.value.is_infinite() {
            true => Rating::Bad,
            false if index == 0 && has_winner => Rating::Good,
            false => Rating::Neutral,
        };
        let variant = run.is_compared.then_some(one.variant.label);
        draft.figure(&subject.title(), subject.format(one.value), variant, rating);
    }
}

pub(super) fn measured_once(run: &Run<'_>, subject: &Subject<'_>) -> &'static str {
    if subject.is_speed() && run.each().is_empty() {
        " (measured once; set `repeat` to be sure)"
    } else {
        ""
    }
}

/// Says which variant is the best, or that none clearly is.
pub(super) fn rank(run: &Run<'_>, subject: &Subject<'_>, draft: &mut Draft) -> Option<String> {
    let mut entries = contenders(run, subject);
    entries.first()?;
    let is_starved = note(run, subject, &entries, draft);
    if loads::vary(run) {
        entries.retain(|one| !is_optimal(one.variant));
        let is_fair = !is_starved && run.is_fair();
        return (!entries.is_empty())
            .then(|| loads::compare(run, subject, &entries, is_fair, draft));
    }
    if let Some(sentence) = sizes::compare(run, subject, &entries, draft) {
        return Some(sentence);
    }
    let optimal = entries.iter().position(|one| is_optimal(one.variant));
    let optimal = optimal
        .filter(|_| entries.len() > 1)
        .map(|at| entries.remove(at));
    let bound = optimal.map_or_else(String::new, |one| {
        format!("; the optimum ({OPTIMAL}) is {}", subject.format(one.value))
    });
    let (best, worst) = (entries.first()?, entries.last()?);
    let extreme = match subject.better() {
        Better::Higher => "highest",
        Better::Lower => "lowest",
        Better::Neither => "",
    };
    let is_judged = !extreme.is_empty()
        && !is_starved
        && run.is_fair()
        && !subject.is_flattered(best.variant.record)
        && subject.format(best.value) != subject.format(worst.value);
    let leaders = leaders(subject, &entries);
    show(
        run,
        subject,
        &entries,
        is_judged && leaders.len() == 1,
        draft,
    );
    let title = subject.title();
    let values = |entries| listing(run, entries, |value| subject.format(value));
    let sentence = match leaders {
        _ if !is_judged => format!("{}: {}", capitalized(&title), values(&entries)),
        [only] => format!(
            "{} had the {extreme} {title}: {}, against {}",
            only.variant.label,
            subject.format(only.value),
            values(&entries[1..]).trim_start_matches("from ")
        ),
        _ if leaders.len() == entries.len() => {
            let hint = match measured_once(run, subject) {
                "" if subject.is_speed() => " (a higher `repeat` may find one)",
                hint => hint,
            };
            format!(
                "No clear difference in the {title}{hint}: {}",
                values(&entries)
            )
        }
        _ => format!(
            "{} tie for the {extreme} {title}, within run-to-run variation: {}",
            list_of(&labels(leaders)),
            values(&entries)
        ),
    };
    Some(format!("{sentence}{bound}."))
}

/// Gives the values of one metric in several phases or key spaces of a workload that compares nothing.
pub(super) fn side_by_side(
    run: &Run<'_>,
    subjects: &[Subject<'_>],
    draft: &mut Draft,
) -> Option<String> {
    let first = subjects.first()?;
    let has_one_place = subjects.iter().all(|one| one.place == first.place);
    let mut told = Vec::new();
    for subject in subjects {
        let entries = values(run, subject);
        let Some(entry) = entries.first() else {
            continue;
        };
        note(run, subject, &entries, draft);
        draft.value(run, subject, entry.value);
        let place = if has_one_place { "" } else { &subject.place };
        told.push(format!(
            "{}{}{place}",
            subject.format(entry.value),
            subject.part
        ));
    }
    let place = if has_one_place { &first.place } else { "" };
    (!told.is_empty()).then(|| format!("{}{place}: {}.", capitalized(&first.noun), join(&told)))
}
