//! Words values without ranking variants: those of a workload that compares nothing, and those of its key spaces.

use super::run::Run;
use super::subject::Subject;
use super::words::{capitalized, join, list};
use super::{ranking, replies, speed};
use cachebench_model::plan::Better;
use cachebench_verdicts::findings::topic::Topic;
use cachebench_verdicts::findings::{Basis, Conclusion};

/// The table has this many key spaces with the lowest hit ratios.
const LOWEST_MAX: usize = 3;

pub(super) type Measured<'a> = (Subject<'a>, f64);

/// A question can have several parts, so one sentence has all metrics, unless one of them needs a whole sentence.
pub(super) fn tell(run: &Run<'_>) -> Vec<String> {
    let findings = run
        .findings
        .iter()
        .filter(|finding| finding.conclusion == Conclusion::Order);
    let measured = findings
        .filter_map(|finding| Some((run.subject_of(finding)?, finding.values.first()?.value)));
    let mut measured: Vec<Measured<'_>> = measured.collect();
    measured.retain(|(subject, _)| {
        !(subject.is_eviction_age() || run.is_about(Topic::Speed) && speed::is_usual(subject))
    });
    let groups: Vec<_> = measured.chunk_by(|a, b| a.0.noun == b.0.noun).collect();
    let mut clauses: Vec<_> = groups
        .iter()
        .map(|alike| replies::of_checks(run, alike).unwrap_or_else(|| clause(alike)))
        .collect();
    if run.is_about(Topic::Speed) {
        clauses.splice(..0, speed::clause(run));
    } else if run.is_about(Topic::HitRatio) {
        clauses.extend(speed::clause_beside(run));
    }
    match &clauses[..] {
        [others @ .., last] if !others.is_empty() && groups.len() == measured.len() => {
            vec![capitalized(&format!("{}, and {last}.", others.join(", ")))]
        }
        _ => clauses
            .iter()
            .map(|clause| capitalized(clause) + ".")
            .collect(),
    }
}

/// Gives the values of further metrics that measure the same thing. Of several variants, it gives those of the first metric.
pub(super) fn values(run: &Run<'_>, subjects: &[Subject<'_>]) -> Option<String> {
    let first = subjects.first()?;
    if run.is_compared {
        return Some(ranking::plain(run, first, &run.contenders(first)) + ".");
    }
    let measured = subjects
        .iter()
        .filter_map(|subject| Some((subject.clone(), run.variants[0].value(subject.selector)?)));
    let measured: Vec<_> = measured.collect();
    (!measured.is_empty()).then(|| capitalized(&clause(&measured)) + ".")
}

/// The hit ratio of each key space in the deciding phase with its best value, the lowest first. Empty unless there are several.
fn spaces<'a>(run: &Run<'a>) -> Vec<Measured<'a>> {
    let phase = run.asked_phases().first().map_or("", |phase| &phase.name);
    let spaces = run.plan.keys.spaces.iter().filter_map(|space| {
        let subject = Subject::of_space(run.plan, phase, &space.name);
        let best = run.contenders(&subject).first()?.value;
        Some((subject, best))
    });
    let mut spaces: Vec<_> = spaces.collect();
    spaces.sort_by(|a, b| a.1.total_cmp(&b.1));
    if spaces.len() > 1 { spaces } else { Vec::new() }
}

/// The key spaces with the lowest hit ratios, and that with the highest. A steady state has its own table of all.
pub(super) fn telling_spaces<'a>(run: &Run<'a>) -> Vec<Subject<'a>> {
    if run.basis == Basis::Steady {
        return Vec::new();
    }
    let spaces = spaces(run);
    let telling = spaces.iter().take(LOWEST_MAX).chain(spaces.last());
    telling.map(|(subject, _)| subject.clone()).collect()
}

/// Names the key spaces with the lowest and the highest hit ratio.
pub(super) fn by_space(run: &Run<'_>) -> Option<String> {
    let [lowest, .., highest] = &spaces(run)[..] else {
        return None;
    };
    let [low, high] = [lowest, highest].map(|(subject, best)| subject.format(*best));
    let [loser, winner] = [lowest, highest].map(|(subject, _)| subject.part_after("for"));
    let at_best = if run.is_compared { "at best " } else { "" };
    Some(if low == high {
        format!("the hit ratio was {at_best}{low} in each key space")
    } else {
        format!("the hit ratio was lowest{loser} ({at_best}{low}), and highest{winner} ({high})")
    })
}

/// Gives the values of one metric in several phases, key spaces or groups of keys. The worst comes first.
fn clause(alike: &[Measured<'_>]) -> String {
    let (first, value) = &alike[0];
    let kept = alike.iter().filter_map(|(group, share)| {
        Some(format!("{} of the {}", group.format(*share), group.kept()?))
    });
    let kept: Vec<_> = kept.collect();
    if !kept.is_empty() {
        return format!("the cache kept {}", list(&kept));
    } else if alike.len() == 1 {
        return format!("the {} was {}", first.title(), first.format(*value));
    }
    let sign = if first.selector.definition().better == Better::Lower {
        -1.0
    } else {
        1.0
    };
    let mut sorted = alike.to_vec();
    sorted.sort_by(|a, b| (sign * a.1).total_cmp(&(sign * b.1)));
    let has_one_place = alike
        .iter()
        .all(|(subject, _)| subject.place == first.place);
    let which = |subject: &Subject<'_>| {
        subject.part_after("for") + if has_one_place { "" } else { &subject.place }
    };
    let (noun, place) = (&first.noun, if has_one_place { &first.place } else { "" });
    let ((loser, low), (winner, high)) = (&sorted[0], &sorted[sorted.len() - 1]);
    let [low, high] = [low, high].map(|value| first.format(*value));
    if low == high {
        let all: Vec<_> = alike
            .iter()
            .map(|(subject, _)| which(subject).trim_start().to_owned())
            .collect();
        return format!("the {noun}{place} was {low} {}", join(&all));
    }
    if alike.len() == 2 {
        return format!(
            "the {noun}{place} was {low}{} and {high}{}",
            which(loser),
            which(winner)
        );
    }
    let [best, worst] = ranking::extremes(first);
    format!(
        "the {noun}{place} was {worst}{} ({low}), and {best}{} ({high})",
        which(loser),
        which(winner)
    )
}
