//! `simulate --find ttl`: which TTLs are simulated, and which of them must meet the objectives.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::collections::btree_map::Entry;

use cachebench_model::plan::Dimension;
use cachebench_model::plan::Expectation;
use cachebench_model::plan::metric::{AnyMetric, RunMeasure};
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::size_search::{
    LONGEST, SEARCHED, SIZES, SOUGHT_TTL, TTL_OBSTACLE, TTLS,
};
use cachebench_simulator::search::{Bracket, Fit, narrow};
use cachebench_simulator::smallest::{has_refused_writes, is_met, limits_memory, missed};

/// The units of the TTLs, each with its first and its last number. A unit begins where its steps are at most 6%.
const UNITS: [(&str, f64, f64); 4] = [
    ("s", 1.0, 99.0),
    ("m", 1.7, 99.0),
    ("h", 1.7, 47.0),
    ("d", 2.0, 365.0),
];
/// The table also has the TTLs at this distance from the result, which show what a shorter and a longer one change.
const NEIGHBOUR: usize = 15;

const USUAL: &str = "60m";

/// Round TTLs in ascending order, as a workload has them.
fn ttls() -> Vec<String> {
    let tenths = (10..100)
        .chain((100..200).step_by(5))
        .chain((200..=3650).step_by(10));
    let of_unit = |(unit, first, last): (&'static str, f64, f64)| {
        let numbers = tenths.clone().map(|tenths| f64::from(tenths) / 10.0);
        let numbers = numbers.filter(move |number| (first..=last).contains(number));
        numbers.map(move |number| format!("{number}{unit}"))
    };
    UNITS.into_iter().flat_map(of_unit).collect()
}

/// What one cache has done with one TTL.
#[derive(Clone)]
struct Outcome {
    /// The texts of the objectives that it has missed.
    missed: Vec<String>,
    refuses: bool,
}

/// The TTLs that were simulated so far.
struct Trials<S> {
    ttls: Vec<String>,
    simulate: S,
    /// For the place of a TTL, the outcome of each cache.
    known: BTreeMap<usize, Vec<Outcome>>,
    /// Whether all objectives are about evictions or memory.
    only_limits: bool,
}

impl<E, S: FnMut(Vec<String>) -> Result<Recording, E>> Trials<S> {
    fn at(&mut self, place: usize) -> Result<Vec<Outcome>, E> {
        if let Entry::Vacant(entry) = self.known.entry(place) {
            let recording = (self.simulate)(vec![self.ttls[place].clone()])?;
            self.only_limits = recording.first_plan().expect.iter().all(limits_keys);
            let outcomes = recording.variants.iter().map(|variant| Outcome {
                missed: missed(&recording, &variant.label)
                    .map(str::to_owned)
                    .collect(),
                refuses: has_refused_writes(variant),
            });
            entry.insert(outcomes.collect());
        }
        Ok(self.known[&place].clone())
    }
}

fn limits_keys(goal: &Expectation) -> bool {
    limits_memory(goal)
        || goal
            .metrics()
            .all(|metric| metric == AnyMetric::Run(RunMeasure::EvictedKeys))
}

/// Finds for each cache the shortest TTL that meets the expectations, or the longest if short ones meet them all. Returns the recording
/// of these TTLs and some others. `simulate` compares the TTLs that it gets in the setting `name`, and has the same caches for each.
///
/// # Errors
///
/// The first error of `simulate`.
pub fn search<E>(
    name: &str,
    simulate: impl FnMut(Vec<String>) -> Result<Recording, E>,
) -> Result<Recording, E> {
    let mut trials = Trials {
        ttls: ttls(),
        simulate,
        known: BTreeMap::new(),
        only_limits: false,
    };
    let last = trials.ttls.len() - 1;
    let [shortest, longest] = [trials.at(0)?, trials.at(last)?];
    let has_refused = longest.iter().any(|outcome| outcome.refuses);
    // Whether an objective needs a short TTL depends on the workload: the hit ratio of one key space can rise with a shorter TTL of another.
    let mut need_short: BTreeSet<&String> = BTreeSet::new();
    for (short, long) in shortest.iter().zip(&longest) {
        need_short.extend(
            long.missed
                .iter()
                .filter(|text| !short.missed.contains(text)),
        );
    }
    let seeks_longest = trials.only_limits
        || !need_short.is_empty() && shortest.iter().all(|outcome| outcome.missed.is_empty());
    let ttl_of = |place: usize| if seeks_longest { last - place } else { place };
    let fit = |outcome: &Outcome| match (outcome.refuses, &outcome.missed[..]) {
        (false, []) => Fit::Met,
        _ if seeks_longest => Fit::TooEarly,
        (false, missed) if missed.iter().any(|text| !need_short.contains(text)) => Fit::TooEarly,
        // A longer TTL cannot help a cache that refuses writes either.
        _ => Fit::TooLate,
    };
    let mut brackets = vec![Bracket::new(last + 1, None); longest.len()];
    for (bracket, outcome) in brackets.iter_mut().zip(trials.at(ttl_of(last))?) {
        bracket.narrow(last, fit(&outcome));
    }
    narrow(&mut brackets, 2, |tried| {
        let fits = tried.iter().map(|(cache, place)| {
            Ok(trials
                .at(ttl_of(*place))?
                .get(*cache)
                .map_or(Fit::TooLate, fit))
        });
        fits.collect()
    })?;
    let found = brackets
        .iter()
        .map(|bracket| ttl_of(bracket.border().min(last)));
    let mut shown = Vec::new();
    for place in with_neighbours(found.collect(), &trials.ttls, has_refused) {
        // A cache that refuses writes has no figures.
        if !has_refused || trials.at(place)?.iter().any(|outcome| !outcome.refuses) {
            shown.push(trials.ttls[place].clone());
        }
    }
    if shown.is_empty() {
        shown.push(trials.ttls[0].clone());
    }
    let mut recording = (trials.simulate)(shown)?;
    let obstacle = match need_short.first() {
        _ if seeks_longest => Some("Even the shortest one needs more memory.".to_owned()),
        Some(text) if brackets.iter().all(|bracket| bracket.border() <= last) => Some(format!(
            "`{text}` needs a shorter TTL than the rest of the goal, so the cache needs more memory."
        )),
        _ => obstacle(&recording, name, has_refused),
    };
    keep_found(&mut recording, name, seeks_longest, obstacle);
    Ok(recording)
}

/// Adds the places of the TTLs that the table shows beside those that were `found`, and sorts all.
fn with_neighbours(mut found: Vec<usize>, ttls: &[String], has_refused: bool) -> Vec<usize> {
    let longest = ttls.len() - 1;
    let first = found.iter().min().copied().unwrap_or(0);
    let last = found.iter().max().copied().unwrap_or(0);
    if first == longest {
        // If no TTL is enough, the table shows a usual one beside the longest.
        found.extend(ttls.iter().position(|ttl| ttl == USUAL));
    } else {
        found.push(first.saturating_sub(NEIGHBOUR));
    }
    found.push((last + NEIGHBOUR).min(longest));
    if has_refused {
        found.push(first.saturating_sub(1));
    }
    found.sort_unstable();
    found.dedup();
    found
}

/// Says what keeps the caches of `recording` from their goal with any TTL in the setting `name`.
fn obstacle(recording: &Recording, name: &str, has_refused: bool) -> Option<String> {
    let longest = recording.variants.last()?;
    let repetition = longest.repetitions.first()?;
    let phase = repetition.phases.iter().rfind(|phase| phase.misses > 0);
    let mut spaces = phase.into_iter().flat_map(|phase| {
        phase
            .reads_by_space
            .iter()
            .filter(|(_, reads)| 2 * reads.misses > phase.misses)
    });
    let other =
        spaces.find(|(space, _)| name != Dimension::TTL && name != format!("keys.{space}.ttl"));
    Some(if has_refused {
        "With a longer TTL, the full cache refuses writes, so it needs more memory or an eviction policy.".to_owned()
    } else if repetition.samples.last()?.evicted_keys > 0 {
        "The full cache evicts keys before they expire, so it needs more memory.".to_owned()
    } else if let Some((other, _)) = other {
        format!("Most misses are for `{other}`, whose TTL stays as it is.")
    } else {
        "The misses are for keys that nobody has stored yet, or that were deleted.".to_owned()
    })
}

/// Once a TTL meets the expectations, it is no failure that others do not. Only the verdicts of the one that was sought stay for each
/// cache. Without any, the `obstacle` is noted.
fn keep_found(
    recording: &mut Recording,
    name: &str,
    seeks_longest: bool,
    obstacle: Option<String>,
) {
    let mut found = BTreeMap::new();
    for (index, variant) in recording.variants.iter().enumerate() {
        if is_met(recording, &variant.label) && !has_refused_writes(variant) {
            let cache = recording
                .experiment
                .label(index, |dimension| dimension.name != name);
            if seeks_longest || !found.contains_key(&cache) {
                found.insert(cache, variant.label.clone());
            }
        }
    }
    let is_chosen = |label: &String| found.values().any(|chosen| chosen == label);
    let variants = recording
        .variants
        .iter()
        .filter(|variant| has_refused_writes(variant));
    let refusing: Vec<_> = variants.map(|variant| &variant.label).collect();
    recording.expectations.retain_mut(|verdict| {
        verdict.held &= !refusing.contains(&&verdict.variant);
        found.is_empty() || is_chosen(&verdict.variant)
    });
    let noted = &mut recording.server.configuration;
    if found.is_empty() {
        noted.extend(obstacle.map(|text| (TTL_OBSTACLE.to_owned(), text)));
    }
    if seeks_longest {
        noted.insert(SOUGHT_TTL.to_owned(), LONGEST.to_owned());
    }
    noted.extend(
        [(SIZES, SEARCHED), (TTLS, name)].map(|(key, value)| (key.to_owned(), value.to_owned())),
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::steady::{Caches, computed};
    use cachebench_simulator::miniature::ROUGH;
    use cachebench_simulator::{SimulateError, loads, variants};

    /// Searches for 100,000 equally popular keys with 1,000 reads per second, and returns the variants whose verdicts hold.
    fn found(settings: &str, goals: &str) -> Vec<String> {
        let recording = search("ttl", |ttls| {
            let yaml = format!(
                "keys: {{ item: {{ count: 100k, rate: 1k/s, distribution: uniform }} }}\n{settings}\nphases: [ traffic: {{ name: day, for: 1m }} ]\n\
                 compare: {{ ttl: [{}] }}\nexpect: [ {goals} ]",
                ttls.join(", ")
            );
            loads::for_each(
                &cachebench_workload::parse(&yaml).unwrap(),
                |plan| -> Result<_, SimulateError> {
                    computed::with_effort(
                        Caches::new(&plan, &variants::of_workload(&plan, None)?, None),
                        ROUGH,
                    )
                },
            )
        });
        let verdicts = recording.unwrap().expectations.into_iter();
        verdicts
            .filter(|verdict| verdict.held)
            .map(|verdict| verdict.variant)
            .collect()
    }

    /// The misses are `rate / (1 + TTL * rate / keys)`.
    #[test]
    fn the_shortest_ttl_is_that_of_the_formula() {
        assert_eq!(found("", "day.misses_per_second <= 100/s"), ["ttl 15m"]);
        assert_eq!(found("", "day.misses_per_second <= 800/s"), ["ttl 25s"]);
    }

    /// 22 MiB hold about 16,000 values of 1,200 bytes, as many as a TTL of 19 s stores. Up to a tenth of them have expired, and were not found yet.
    #[test]
    fn a_limit_gives_the_longest_ttl_and_both_kinds_of_goals_the_shortest() {
        let cache = "values: 1200b\ncapacity: 22mb";
        let longest = found(cache, "server.evicted_keys == 0");
        let seconds: f64 = longest[0]
            .trim_start_matches("ttl ")
            .trim_end_matches('s')
            .parse()
            .unwrap();
        assert!((16.0..=19.0).contains(&seconds), "{longest:?}");
        assert_eq!(
            found(
                cache,
                "server.evicted_keys == 0, day.misses_per_second <= 870/s"
            ),
            ["ttl 15s"; 2]
        );
    }

    #[test]
    fn no_ttl_is_found_if_the_cache_refuses_writes_first() {
        assert_eq!(
            found("capacity: 4mb", "day.misses_per_second <= 100/s"),
            [""; 0]
        );
    }
}
