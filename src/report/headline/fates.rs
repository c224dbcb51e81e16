//! How long idle keys stay, why keys are gone, and whether more memory or a longer TTL can prevent misses.

use super::ranking;
use super::run::{Run, Variant};
use super::subject::Subject;
use super::words::{capitalized, list, quoted};
use cachebench_model::plan::metric::{AgePercentile, RunMeasure};
use cachebench_model::recording::fates::{Fate, MissCause, MissCounts};
use cachebench_model::recording::metric::Selector;
use cachebench_model::stats::format;
use cachebench_verdicts::findings::topic::Topic;

/// Smaller shares of keys or misses are not worth a sentence.
const NOTABLE: f64 = 0.05;

/// Tells the eviction age `subject` beside the TTL, as far as it is known.
pub(super) fn tell_age(run: &Run<'_>, subject: &Subject<'_>) -> Option<String> {
    let Selector::Run(RunMeasure::EvictionAge(of)) = subject.selector else {
        return None;
    };
    let entries = run.contenders(subject);
    let mut variants = run.variants.iter();
    let group = variants.find_map(|variant| variant.record.fates(Some(of.group?)));
    let name = group
        .map(|group| quoted(&group.name) + " ")
        .unwrap_or_default();
    let reached = entries.first().map(|longest| {
        let ages = ranking::listing(run, &entries, format::seconds);
        let ttl_of = |variant: Variant<'_>| variant.record.fates(of.group)?.ttl_s;
        let is_common = |ttl_s: &f64| {
            entries
                .iter()
                .all(|entry| ttl_of(entry.variant).is_some_and(|own| is_same(own, *ttl_s)))
        };
        match (of.percent, ttl_of(longest.variant).filter(is_common)) {
            (50, Some(ttl_s)) => {
                let before = if longest.value < ttl_s / 4.0 {
                    "long before"
                } else {
                    "within"
                };
                format!(
                    "An idle {name}key is evicted after about {ages}, {before} its TTL of {}.",
                    format::long_seconds(ttl_s)
                )
            }
            (50, None) => format!("An idle {name}key is evicted after about {ages}."),
            (percent, _) => {
                format!("Of the idle {name}keys, {percent}% are evicted within {ages}.")
            }
        }
    });
    reached
        .into_iter()
        .chain(unreached(run, subject, of, &name))
        .reduce(|first, next| first + " " + &next)
}

/// Variants with the same TTL setting have slightly different mean TTLs if these are drawn at random.
fn is_same(one_s: f64, other_s: f64) -> bool {
    (one_s - other_s).abs() <= NOTABLE * other_s
}

/// Tells of the variants in which too few keys were evicted for the percentile.
fn unreached(
    run: &Run<'_>,
    subject: &Subject<'_>,
    of: AgePercentile,
    name: &str,
) -> Option<String> {
    let mut bounds =
        run.affected(|variant| subject.selector.lower_bound(variant.record).unwrap_or(0.0));
    bounds.retain(|entry| !run.is_compared || entry.variant.refused() == 0.0);
    let (lowest, with) = (bounds.last()?, run.with_all(&bounds));
    let bound_s = lowest.value;
    let share = if of.percent == 50 {
        "half".to_owned()
    } else {
        format!("{}%", of.percent)
    };
    let ttl_s = lowest.variant.record.fates(of.group)?.ttl_s;
    Some(match ttl_s.filter(|ttl_s| bound_s > 0.8 * ttl_s) {
        Some(ttl_s) => format!(
            "Fewer than {share} of the idle {name}keys are evicted before their TTL of {} ends{with}.",
            format::long_seconds(ttl_s)
        ),
        None => format!(
            "Fewer than {share} of the {name}keys are evicted within {} of idle time{with}; too few stayed idle for longer to tell more.",
            format::seconds(bound_s)
        ),
    })
}

/// Says why keys are gone, where a reader would blame the eviction policy for them.
pub(super) fn tell(run: &Run<'_>) -> Vec<String> {
    if run.plan.asks_for_fates() {
        run.recording
            .fate_gaps()
            .into_iter()
            .map(str::to_owned)
            .collect()
    } else if run.topic == Topic::Survival {
        expired(run).into_iter().chain(deleted(run)).collect()
    } else {
        Vec::new()
    }
}

/// Names the groups whose keys are missing because they have expired, which a reader would blame on the eviction policy.
fn expired(run: &Run<'_>) -> Option<String> {
    let has_expired = |group: Option<usize>| {
        let mut all = run
            .variants
            .iter()
            .filter_map(|variant| variant.record.fates(group));
        let fates = all.find(|fates| fates.keys.share(Fate::Expired) >= Some(NOTABLE))?;
        Some(group.map(|_| quoted(&fates.name)))
    };
    let followed = run.recording.followed_groups().into_iter();
    let groups: Vec<_> = followed.filter_map(has_expired).collect();
    let names: Vec<_> = groups.iter().flatten().collect();
    let keys = if names.is_empty() {
        "keys".to_owned()
    } else {
        format!("{} keys", list(&names))
    };
    (!groups.is_empty()).then(|| {
        if has_fate(run, Fate::Evicted) || has_fate(run, Fate::EvictedOrExpired) {
            format!("Eviction is not the only loss: {keys} have also expired.")
        } else {
            format!("No key was evicted, but {keys} have expired.")
        }
    })
}

fn has_fate(run: &Run<'_>, fate: Fate) -> bool {
    let mut all = run.variants.iter().filter_map(|one| one.record.fates(None));
    all.any(|fates| fates.keys.share(fate) > Some(0.0))
}

/// A survival rate is a share of the keys that should be there.
fn deleted(run: &Run<'_>) -> Option<String> {
    has_fate(run, Fate::Deleted)
        .then(|| "These shares leave out the keys that the workload has deleted.".to_owned())
}

/// Says what can prevent the misses of the variant that has the fewest. A refilled key gets a new TTL, so more memory turns some
/// misses after an eviction into misses after an expiry.
pub(super) fn lever(run: &Run<'_>) -> Option<String> {
    if !run.plan.asks_for_fates() && run.topic != Topic::HitRatio {
        return None;
    }
    let all = run
        .variants
        .iter()
        .filter_map(|variant| Some((variant, variant.record.fates(None)?.misses)));
    let (variant, misses) = all.min_by_key(|(variant, misses)| {
        misses.total() / variant.record.repetitions.len().max(1) as u64
    })?;
    let repetitions = variant.record.repetitions.iter();
    let last_samples = repetitions.map(|repetition| repetition.samples.last());
    let expired_keys = last_samples.map(|last| Some(last?.expired_keys)).sum();
    let with = run.with(&[variant.label]);
    Some(capitalized(&advice(misses, expired_keys, &with)?))
}

/// `expired_keys` is the server's own count. `with` names the variant.
fn advice(misses: MissCounts, expired_keys: Option<u64>, with: &str) -> Option<String> {
    let evicted = misses.share(MissCause::Evicted)?;
    let refused = misses.share(MissCause::Refused)?;
    let past_ttl = misses.share(MissCause::Expired)?;
    // That cause includes keys that were evicted long before their TTL ended. A longer TTL helps only keys that really expire.
    let expired = expired_keys.map_or(past_ttl, |keys| {
        past_ttl.min(keys as f64 / misses.total() as f64)
    });
    let amount = |share: f64| if share > 0.5 { "most" } else { "some" };
    let (for_memory, loss) = if refused > evicted {
        (refused, "a write that the full cache refused")
    } else {
        (evicted, "an eviction")
    };
    Some(match (for_memory >= NOTABLE, expired >= NOTABLE) {
        (true, true) => format!(
            "{} misses{with} follow {loss}, where more memory can help, and {} an expiry, where a longer TTL can.",
            amount(for_memory),
            amount(expired)
        ),
        (false, true) => format!(
            "{} misses{with} follow an expiry, and a longer TTL can prevent a part of them.",
            amount(expired)
        ),
        _ if past_ttl - expired >= NOTABLE && evicted > 0.0 => format!(
            "{} misses{with} are for keys that were evicted and would have expired as well, so a longer TTL helps only with more memory.",
            amount(past_ttl - expired)
        ),
        (true, false) => format!(
            "{} misses{with} follow {loss}, and more memory can prevent a part of them.",
            amount(for_memory)
        ),
        (false, false) if past_ttl >= NOTABLE => return None,
        (false, false) => format!(
            "the misses{with} are mostly for new or deleted keys, so neither more memory nor a longer TTL would help much."
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_follows_what_has_really_removed_the_keys() {
        let misses = |evicted, expired, refused| MissCounts {
            evicted,
            expired,
            refused,
            ..MissCounts::default()
        };
        assert_eq!(
            advice(misses(200, 800, 0), Some(800), "").unwrap(),
            "some misses follow an eviction, where more memory can help, and most an expiry, where a longer TTL can."
        );
        assert_eq!(
            advice(misses(200, 800, 0), Some(1), "").unwrap(),
            "most misses are for keys that were evicted and would have expired as well, so a longer TTL helps only with more memory."
        );
        assert_eq!(
            advice(misses(0, 0, 900), Some(0), "").unwrap(),
            "most misses follow a write that the full cache refused, and more memory can prevent a part of them."
        );
    }
}
