//! Words the findings about one metric: its values, and which variant is the best.

use super::draft::Draft;
use super::groups;
use super::model::Rating;
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{LISTED_MAX, join, list as list_of};
use cachebench_model::plan::{Better, Unit};
use cachebench_verdicts::findings::ranking::{self, OPTIMAL};
use cachebench_verdicts::findings::{Conclusion, Value, contrasts};

#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) variant: Variant<'a>,
    pub(super) value: f64,
}

pub(super) fn is_optimal(variant: Variant<'_>) -> bool {
    ranking::is_optimal(variant.record)
}

pub(super) fn entries<'a>(run: &Run<'a>, values: &[Value]) -> Vec<Entry<'a>> {
    let entry = |one: &Value| {
        Some(Entry {
            variant: run.variant(one.variant)?,
            value: one.value,
        })
    };
    values.iter().filter_map(entry).collect()
}

/// Returns the values of all variants that have measured `subject`, in the order of the workload.
pub(super) fn values<'a>(run: &Run<'a>, subject: &Subject<'_>) -> Vec<Entry<'a>> {
    entries(run, &ranking::values(run.recording, subject.selector))
}

/// Returns the values from best to worst, without variants that their errors flatter.
pub(super) fn contenders<'a>(run: &Run<'a>, subject: &Subject<'_>) -> Vec<Entry<'a>> {
    entries(run, &ranking::contenders(run.recording, subject.selector))
}

pub(super) fn tells_apart(run: &Run<'_>, subject: &Subject<'_>) -> bool {
    ranking::tells_apart(run.recording, subject.selector)
}

/// Returns the first entries that chance cannot tell from the best one.
pub(super) fn leaders<'e, 'a>(
    run: &Run<'_>,
    subject: &Subject<'_>,
    entries: &'e [Entry<'a>],
) -> &'e [Entry<'a>] {
    let values: Vec<_> = entries
        .iter()
        .map(|one| Value {
            variant: one.variant.index,
            value: one.value,
        })
        .collect();
    &entries[..ranking::leaders(run.recording, subject.selector, &values)]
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

/// Makes `subject` a part of the answer, with the doubts about it. Returns its contenders.
pub(super) fn note<'a>(run: &Run<'a>, subject: &Subject<'_>, draft: &mut Draft) -> Vec<Entry<'a>> {
    let finding = ranking::order(run.recording, subject.selector);
    let entries = entries(run, &finding.values);
    draft.rest_on(run, subject, finding);
    entries
}

/// Gives the value of each variant, without calling one the best.
pub(super) fn list(run: &Run<'_>, subject: &Subject<'_>, draft: &mut Draft) -> Option<String> {
    let entries = note(run, subject, draft);
    show(run, subject, entries.get(..1)?, false, draft);
    Some(format!("{}.", plain(run, subject, &entries)))
}

fn plain(run: &Run<'_>, subject: &Subject<'_>, entries: &[Entry<'_>]) -> String {
    let values = listing(run, entries, |value| subject.format(value));
    format!("The {} was {values}", subject.title())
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

/// The words for the best and for the worst value of `subject`.
pub(super) fn extremes(subject: &Subject<'_>) -> [&'static str; 2] {
    match subject.selector.definition().better {
        Better::Lower => ["lowest", "highest"],
        Better::Higher | Better::Neither => ["highest", "lowest"],
    }
}

/// Such as `had the highest hit ratio`, and the end of a clause that says the opposite of another variant.
pub(super) fn achievement(subject: &Subject<'_>) -> [String; 2] {
    let [best, worst] = extremes(subject);
    match &subject.kept {
        Some(keys) => [format!("kept the most {keys}"), "the fewest".to_owned()],
        None => [
            format!("had the {best} {}", subject.title()),
            format!("the {worst}"),
        ],
    }
}

/// Names the variants with the lowest and the highest value, unless another variant has one of these values too.
pub(super) fn of_ends(subject: &Subject<'_>, entries: &[Entry<'_>]) -> Option<String> {
    let mut entries = entries.to_vec();
    entries.sort_by(|a, b| a.value.total_cmp(&b.value));
    let ranks = entries.chunk_by(|a, b| subject.format(a.value) == subject.format(b.value));
    let [[low], .., [high]] = Vec::from_iter(ranks)[..] else {
        return None;
    };
    let at =
        |one: &Entry<'_>| format!("with {} ({})", one.variant.label, subject.format(one.value));
    Some(format!("lowest {}, and highest {}", at(low), at(high)))
}

/// Says which variant is the best, or that none clearly is.
pub(super) fn rank(run: &Run<'_>, subject: &Subject<'_>, draft: &mut Draft) -> Option<String> {
    let finding = ranking::rank(run.recording, subject.selector);
    let entries = entries(run, &finding.values);
    entries.first()?;
    let sentence = match &finding.conclusion {
        Conclusion::RankingByGroup { by, groups } => groups::tell(run, subject, *by, groups, draft),
        conclusion => {
            show(run, subject, &entries, finding.winner().is_some(), draft);
            match conclusion {
                Conclusion::Ranking { leaders, optimum } => {
                    let bound = optimum.map(|value| {
                        format!("; the optimum ({OPTIMAL}) is {}", subject.format(value))
                    });
                    of_leaders(run, subject, entries.split_at(entries.len().min(*leaders)))
                        + &bound.unwrap_or_default()
                }
                _ => plain(run, subject, &entries),
            }
        }
    };
    draft.rest_on(run, subject, finding);
    Some(sentence + ".")
}

fn of_leaders(
    run: &Run<'_>,
    subject: &Subject<'_>,
    (leaders, others): (&[Entry<'_>], &[Entry<'_>]),
) -> String {
    let say = |entry: &Entry<'_>| subject.format(entry.value);
    let (best, last) = (say(&leaders[0]), say(&leaders[leaders.len() - 1]));
    let Some(worst) = others.last() else {
        if best == last {
            return plain(run, subject, leaders);
        }
        let hint = match measured_once(run, subject) {
            "" if subject.is_speed() => " (a higher `repeat` may find one)",
            hint => hint,
        };
        let values = listing(run, leaders, |value| subject.format(value));
        return format!(
            "No clear difference in the {}{hint}: {values}",
            subject.title()
        );
    };
    let [won, lost] = achievement(subject);
    let range = if best == last {
        best
    } else {
        format!("{last} to {best}, within run-to-run variation")
    };
    let winners = list_of(&labels(leaders));
    if let [only] = others {
        return format!(
            "{winners} {won}: {range}, against {} with {}",
            say(only),
            only.variant.label
        );
    }
    let losers: Vec<Entry<'_>> = others
        .iter()
        .filter(|one| say(one) == say(worst))
        .copied()
        .collect();
    format!(
        "{winners} {won} ({range}), and {} {lost} ({})",
        list_of(&labels(&losers)),
        say(worst)
    )
}

/// Says in which of the `others` the winner of the last ranking is furthest behind.
pub(super) fn trade_off(
    run: &Run<'_>,
    others: &[Subject<'_>],
    draft: &mut Draft,
) -> Option<String> {
    let selectors: Vec<_> = others.iter().map(|one| one.selector).collect();
    let (index, finding) = contrasts::trade_off(run.recording, draft.deciding()?, &selectors)?;
    let (subject, [leader, winner]) = (
        &others[index],
        <[_; 2]>::try_from(entries(run, &finding.values)).ok()?,
    );
    draft.rest_on(run, subject, finding);
    let [won, _] = achievement(subject);
    Some(format!(
        "But {} {won}: {}, against {} with {}.",
        leader.variant.label,
        subject.format(leader.value),
        subject.format(winner.value),
        winner.variant.label
    ))
}

/// Says which of several key spaces loses most with the smallest size or the hardest load. All `parts` are shares.
pub(super) fn greatest_loss(
    run: &Run<'_>,
    parts: &[Subject<'_>],
    draft: &mut Draft,
) -> Option<String> {
    let selectors: Vec<_> = parts.iter().map(|one| one.selector).collect();
    let (index, finding) = contrasts::greatest_loss(run.recording, &selectors)?;
    let (subject, [best, worst]) = (
        &parts[index],
        <[_; 2]>::try_from(entries(run, &finding.values)).ok()?,
    );
    show(run, subject, &[best, worst], false, draft);
    draft.rest_on(run, subject, finding);
    parts.iter().for_each(|part| draft.cite(run, part));
    Some(format!(
        "The {}{} suffers most: with {} instead of {}, it goes from {} to {}.",
        subject.noun,
        subject.part,
        worst.variant.label,
        best.variant.label,
        subject.format(best.value),
        subject.format(worst.value)
    ))
}

/// Gives the values of one metric in several phases or key spaces of a workload that compares nothing. The worst comes first.
pub(super) fn side_by_side(
    run: &Run<'_>,
    subjects: &[Subject<'_>],
    draft: &mut Draft,
) -> Option<String> {
    let mut measured = Vec::new();
    for subject in subjects {
        if let Some(entry) = note(run, subject, draft).first() {
            draft.value(run, subject, entry.value);
            measured.push((entry.value, subject));
        }
    }
    let (_, first) = *measured.first()?;
    let [best, worst] = extremes(first);
    measured.sort_by(|a, b| {
        if best == "lowest" {
            b.0.total_cmp(&a.0)
        } else {
            a.0.total_cmp(&b.0)
        }
    });
    let has_one_place = measured.iter().all(|(_, one)| one.place == first.place);
    let which = |one: &Subject<'_>| {
        format!(
            "{}{}",
            one.whom(),
            if has_one_place { "" } else { &one.place }
        )
    };
    let (noun, place) = (&first.noun, if has_one_place { &first.place } else { "" });
    let ((low, loser), (high, winner)) = (measured[0], measured[measured.len() - 1]);
    let [low, high] = [low, high].map(|value| first.format(value));
    Some(if measured.len() == 1 {
        format!("The {} was {low}.", first.title())
    } else if low == high {
        let all: Vec<String> = measured
            .iter()
            .map(|(_, one)| which(one).trim_start().to_owned())
            .collect();
        format!("The {noun}{place} was {low} {}.", join(&all))
    } else {
        format!(
            "The {noun}{place} was {worst}{} ({low}), and {best}{} ({high}).",
            which(loser),
            which(winner)
        )
    })
}
