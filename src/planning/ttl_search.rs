//! `simulate --find ttl`: which TTLs are simulated, and which of them must meet the objectives.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use cachebench_model::plan::Dimension;
use cachebench_model::recording::records::Recording;
use cachebench_model::recording::size_search::{SEARCHED, SIZES, TTL_OBSTACLE, TTLS};
use cachebench_simulator::smallest::{has_refused_writes, is_met};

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

/// Finds for each cache the shortest TTL that meets the expectations, and returns the recording of these TTLs and some others.
/// `simulate` compares the TTLs that it gets in the setting `name`, and has the same caches for each.
///
/// # Errors
///
/// The first error of `simulate`.
pub fn search<E>(
    name: &str,
    mut simulate: impl FnMut(Vec<String>) -> Result<Recording, E>,
) -> Result<Recording, E> {
    let ttls = ttls();
    let mut known = BTreeMap::new();
    // For each cache, whether it meets the expectations, and whether it refuses writes.
    let mut outcomes = |place: usize| -> Result<Vec<(bool, bool)>, E> {
        if let Entry::Vacant(entry) = known.entry(place) {
            let recording = simulate(vec![ttls[place].clone()])?;
            let variants = recording.variants.iter();
            let each = variants.map(|variant| {
                (
                    is_met(&recording, &variant.label),
                    has_refused_writes(variant),
                )
            });
            entry.insert(each.collect::<Vec<_>>());
        }
        Ok(known[&place].clone())
    };
    let longest = ttls.len() - 1;
    let mut found = Vec::new();
    let mut has_refused = false;
    for (cache, (is_met, refuses)) in outcomes(longest)?.into_iter().enumerate() {
        has_refused |= refuses;
        let mut open = if is_met || refuses {
            0..longest
        } else {
            longest..longest
        };
        while !open.is_empty() {
            let middle = open.start.midpoint(open.end);
            // A longer TTL cannot help a cache that refuses writes, so the search turns back there too.
            if outcomes(middle)?.get(cache) != Some(&(false, false)) {
                open.end = middle;
            } else {
                open.start = middle + 1;
            }
        }
        found.push(open.end);
    }
    let (first, last) = (found.iter().min().copied(), found.iter().max().copied());
    // If no TTL is enough, the table shows a usual one beside the longest.
    let usual = ttls
        .iter()
        .position(|ttl| ttl == USUAL)
        .filter(|_| first == Some(longest));
    found.extend(usual.or(first.map(|first| first.saturating_sub(NEIGHBOUR))));
    found.extend(last.map(|last| (last + NEIGHBOUR).min(longest)));
    let mut shown = Vec::new();
    for place in found.iter().copied().chain(
        first
            .map(|first| first.saturating_sub(1))
            .filter(|_| has_refused),
    ) {
        // A cache that refuses writes has no figures.
        if !has_refused || outcomes(place)?.iter().any(|(_, refuses)| !refuses) {
            shown.push(place);
        }
    }
    shown.sort_unstable();
    shown.dedup();
    shown.extend(shown.is_empty().then_some(0));
    let mut recording = simulate(shown.iter().map(|place| ttls[*place].clone()).collect())?;
    keep_shortest(&mut recording, name, has_refused);
    Ok(recording)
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

/// Once a TTL meets the expectations, it is no failure that shorter ones do not. Only the verdicts of the shortest for each cache stay.
fn keep_shortest(recording: &mut Recording, name: &str, has_refused: bool) {
    let mut shortest = BTreeMap::new();
    for (index, variant) in recording.variants.iter().enumerate() {
        if is_met(recording, &variant.label) && !has_refused_writes(variant) {
            let cache = recording
                .experiment
                .label(index, |dimension| dimension.name != name);
            shortest.entry(cache).or_insert(variant.label.clone());
        }
    }
    let is_chosen = |label: &String| shortest.values().any(|chosen| chosen == label);
    let variants = recording
        .variants
        .iter()
        .filter(|variant| has_refused_writes(variant));
    let refusing: Vec<_> = variants.map(|variant| &variant.label).collect();
    recording.expectations.retain_mut(|verdict| {
        verdict.held &= !refusing.contains(&&verdict.variant);
        shortest.is_empty() || is_chosen(&verdict.variant)
    });
    let obstacle = obstacle(recording, name, has_refused).filter(|_| shortest.is_empty());
    let noted = &mut recording.server.configuration;
    noted.extend(obstacle.map(|text| (TTL_OBSTACLE.to_owned(), text)));
    noted.extend(
        [(SIZES, SEARCHED), (TTLS, name)].map(|(key, value)| (key.to_owned(), value.to_owned())),
    );
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::steady::{Caches, computed};
    use cachebench_simulator::{SimulateError, loads, variants};

    /// Searches for 100,000 equally popular keys with 1,000 reads per second, and returns the variants whose verdicts hold.
    fn found(settings: &str, limit: &str) -> Vec<String> {
        let recording = search("ttl", |ttls| {
            let yaml = format!(
                "keys: {{ item: {{ count: 100k, rate: 1k/s, distribution: uniform }} }}\n{settings}\nphases: [ traffic: {{ name: day, for: 1m }} ]\n\
                 compare: {{ ttl: [{}] }}\nexpect: [ day.misses_per_second <= {limit} ]",
                ttls.join(", ")
            );
            loads::for_each(
                &cachebench_workload::parse(&yaml).unwrap(),
                |plan| -> Result<_, SimulateError> {
                    computed::recording(Caches::new(
                        &plan,
                        &variants::of_workload(&plan, None)?,
                        None,
                    ))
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
        assert_eq!(found("", "100/s"), ["ttl 15m"]);
        assert_eq!(found("", "800/s"), ["ttl 25s"]);
    }

    #[test]
    fn no_ttl_is_found_if_the_cache_refuses_writes_first() {
        assert_eq!(found("capacity: 4mb", "100/s"), [""; 0]);
    }
}
