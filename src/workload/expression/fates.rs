//! Parses the metrics of fates, such as `eviction_age.sessions.p50` and `misses.evicted`.

use super::{TextPart, TextProblem};
use cachebench_model::plan::metric::{AgePercentile, RunMeasure};
use cachebench_model::plan::{Group, Plan};

const AGE: &str = "eviction_age";
const SUBJECTS: [&str; 3] = ["fate", "misses", AGE];

/// Returns `None` if `part` is no such metric. The group may also come first, as in `sessions.eviction_age`.
pub(super) fn metric(part: TextPart<'_>, plan: &Plan) -> Option<Result<RunMeasure, TextProblem>> {
    let groups = &plan.survival.groups;
    let is_phase = |name: &str| plan.phases.iter().any(|phase| phase.name == name);
    let words: Vec<&str> = part.text.split('.').collect();
    let (subject, group, last) = match words[..] {
        // `misses` alone, and `PHASE.misses`, are the number of misses in a phase.
        ["misses"] | [_, "misses"] => return None,
        [first, ..] if is_phase(first) && SUBJECTS.contains(&first) => return None,
        [AGE] => (AGE, None, "p50"),
        [group, AGE] | [AGE, group]
            if !group.starts_with('p') || groups.iter().any(|one| one.name == group) =>
        {
            (AGE, Some(group), "p50")
        }
        [AGE, .., fraction] if fraction.starts_with(|first: char| first.is_ascii_digit()) => {
            (AGE, None, part.text)
        }
        [subject, last] if SUBJECTS.contains(&subject) => (subject, None, last),
        [subject, group, last] if SUBJECTS.contains(&subject) => (subject, Some(group), last),
        [group, subject, last] if SUBJECTS.contains(&subject) && !is_phase(group) => {
            (subject, Some(group), last)
        }
        [phase, .., subject, last]
            if is_phase(phase) && SUBJECTS.contains(&subject) && last != "misses" =>
        {
            return is_of_fates(subject, last).then(|| {
                Err(part.problem(format!(
                    "`{subject}.{last}` is measured over all phases but the warm-ups; leave `{phase}` out, and for a group of keys \
                     write {subject}.GROUP.{last}"
                )))
            });
        }
        _ => return None,
    };
    Some(measure(part, groups, subject, group, last))
}

/// Whether the two words cannot be an operation or a key space with one of its metrics.
fn is_of_fates(subject: &str, last: &str) -> bool {
    subject == AGE || shares(subject).any(|(name, _)| name == last)
}

/// The shares of a subject, each with its last word.
fn shares(subject: &str) -> impl Iterator<Item = (&'static str, RunMeasure)> {
    RunMeasure::all().filter_map(move |measure| {
        let (own, last) = measure.definition().name.split_once(".GROUP.")?;
        (own == subject).then_some((last, measure))
    })
}

fn measure(
    part: TextPart<'_>,
    groups: &[Group],
    subject: &str,
    group: Option<&str>,
    last: &str,
) -> Result<RunMeasure, TextProblem> {
    let group = match group {
        None => None,
        Some(name) => Some(groups.iter().position(|group| group.name == name).ok_or_else(|| {
            let known: Vec<&str> = groups.iter().map(|group| group.name.as_str()).collect();
            if known.is_empty() {
                part.problem(format!("`{name}` is no key space or survival group; for all keys, write {subject}.{last}"))
            } else {
                part.problem(cachebench_support::words::unknown("key space or survival group", name, &known))
            }
        })?),
    };
    if subject == AGE {
        let percent = last
            .strip_prefix('p')
            .and_then(|number| number.parse().ok());
        let percent = percent.filter(|percent| (1..=100).contains(percent));
        return percent
            .map(|percent| RunMeasure::EvictionAge(AgePercentile { group, percent }))
            .ok_or_else(|| part.problem(format!("`{last}` is no percentile of `{AGE}`; write a whole one from p1 to p100, such as p50")));
    }
    let found = shares(subject).find(|(name, _)| *name == last);
    found
        .and_then(|(_, measure)| measure.share_of_group(group))
        .ok_or_else(|| {
            let known: Vec<&str> = shares(subject).map(|(name, _)| name).collect();
            part.problem(cachebench_support::words::unknown(
                &format!("metric of `{subject}`:"),
                last,
                &known,
            ))
        })
}

#[cfg(test)]
mod tests {
    use crate::expression::single_metric;
    use cachebench_model::plan::metric::AnyMetric;

    /// Returns the full name of the metric in `text`, or the error message if it is invalid.
    fn read(text: &str) -> String {
        let plan =
            crate::parse("keys: { pages: { count: 9 } }\nphases: [ read: { name: day } ]").unwrap();
        match single_metric(text, plan.first()) {
            Ok(AnyMetric::Run(measure)) => measure.name(&plan.first().survival.group_names()),
            Ok(AnyMetric::Phase(_, _, measure)) => measure.name(),
            Err(problem) => problem.message,
        }
    }

    #[test]
    fn the_group_and_the_percentile_can_be_left_out() {
        for (text, name) in [
            ("eviction_age", "eviction_age.p50"),
            ("eviction_age.p90", "eviction_age.p90"),
            ("eviction_age.pages", "eviction_age.pages.p50"),
            ("pages.eviction_age.p10", "eviction_age.pages.p10"),
            ("fate.pages.expired", "fate.pages.expired"),
            ("misses.first_use", "misses.first_use"),
            ("misses", "misses"),
            ("day.pages.misses", "misses"),
        ] {
            assert_eq!(read(text), name);
        }
    }

    #[test]
    fn a_wrong_name_gets_the_right_one() {
        assert!(read("day.misses.evicted").contains("leave `day` out"));
        assert!(read("fate.page.evicted").contains("pages"));
        assert!(read("eviction_age.p99.9").contains("p1 to p100"));
        assert!(read("eviction_age.p0").contains("p1 to p100"));
    }
}
