//! Words the findings about one metric in several variants: its values, and which variant is the best.

use super::run::{Entry, Run, labels};
use super::subject::Subject;
use super::words::{LISTED_MAX, join, list};
use super::{groups, single};
use cachebench_model::plan::Better;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Conclusion, Finding};
use cachebench_workload::simulated_policy::BELADY;

/// Lists values in the given order, as in `100% with a and b; 67% with c`; of many only the first and the last.
pub(super) fn listing(run: &Run<'_>, entries: &[Entry<'_>], say: impl Fn(f64) -> String) -> String {
    let ranks = entries.chunk_by(|a, b| say(a.value) == say(b.value));
    let ranks: Vec<_> = ranks
        .map(|same| say(same[0].value) + &run.with_all(same))
        .collect();
    match ranks.as_slice() {
        [first, .., last] if entries.len() > LISTED_MAX && ranks.len() > 2 => {
            format!("between {first} and {last}")
        }
        _ if ranks.len() < entries.len() => ranks.join("; "),
        _ => join(&ranks),
    }
}

pub(super) fn plain(run: &Run<'_>, subject: &Subject<'_>, entries: &[Entry<'_>]) -> String {
    let values = listing(run, entries, |value| subject.format(value));
    format!("The {} was {values}", subject.title())
}

pub(super) fn measured_once(run: &Run<'_>, subject: &Subject<'_>) -> &'static str {
    if subject.is_speed() && !run.is_repeated() {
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
    match subject.kept() {
        Some(keys) => [format!("kept the most {keys}"), "the fewest".to_owned()],
        None => [
            format!("had the {best} {}", subject.title()),
            format!("the {worst}"),
        ],
    }
}

/// Says which variant is the best, or that none clearly is. A trade-off is part of that sentence, which would suggest a winner without it.
pub(super) fn tell(run: &Run<'_>, subject: &Subject<'_>, finding: &Finding) -> Option<String> {
    let entries = run.entries(&finding.values);
    let trade_off = run
        .findings
        .iter()
        .find(|other| other.conclusion == Conclusion::TradeOff);
    entries.first()?;
    let sentence = match (&finding.conclusion, trade_off) {
        (Conclusion::RankingByGroup { by, groups }, _) => groups::tell(run, subject, *by, groups),
        (Conclusion::Ranking { .. }, Some(other)) => {
            format!("{}, but {}", lead(run, finding)?, lead(run, other)?)
        }
        (Conclusion::Ranking { leaders, .. }, None) => {
            of_leaders(run, subject, entries.split_at(entries.len().min(*leaders)))
        }
        _ => plain(run, subject, &entries),
    };
    let optimum = match finding.conclusion {
        Conclusion::Ranking { optimum, .. } => {
            optimum.map(|value| format!("the optimum ({BELADY}) is {}", subject.format(value)))
        }
        _ => None,
    };
    let spaces = if run.is_about(Topic::HitRatio) {
        single::by_space(run)
    } else {
        None
    };
    Some(
        optimum
            .into_iter()
            .chain(spaces)
            .fold(sentence, |all, clause| all + "; " + &clause)
            + ".",
    )
}

/// Sets the first variant of a finding against its last.
fn lead(run: &Run<'_>, finding: &Finding) -> Option<String> {
    let (subject, entries) = (run.subject_of(finding)?, run.entries(&finding.values));
    let (first, last) = (entries.first()?, entries.last()?);
    let [won, _] = achievement(&subject);
    let [best, worst] = [first, last].map(|entry| subject.format(entry.value));
    Some(format!(
        "{} {won} ({best}, against {worst} with {})",
        first.variant.label, last.variant.label
    ))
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
    let winners = list(&labels(leaders));
    if let [only] = others {
        return format!(
            "{winners} {won}: {range}, against {} with {}",
            say(only),
            only.variant.label
        );
    }
    let mut losers = others.to_vec();
    losers.retain(|entry| say(entry) == say(worst));
    format!(
        "{winners} {won} ({range}), and {} {lost} ({})",
        list(&labels(&losers)),
        say(worst)
    )
}

/// Says which of several key spaces loses most with the smallest size or the hardest load.
pub(super) fn greatest_loss(
    run: &Run<'_>,
    subject: &Subject<'_>,
    finding: &Finding,
) -> Option<String> {
    let [best, worst] = run.entries(&finding.values)[..] else {
        return None;
    };
    Some(format!(
        "The {}{} suffers most: with {} instead of {}, it goes from {} to {}.",
        subject.noun,
        subject.part_after("of"),
        worst.variant.label,
        best.variant.label,
        subject.format(best.value),
        subject.format(worst.value)
    ))
}
