//! What other TTLs or another policy would change: those that the user asks for, and those that are worth proposing.

use super::situation::{Outcome, Situation};
use crate::answer::Goal;
use crate::details::Change;
use crate::fit::fitted::FittedPattern;
use crate::fit::pattern_names::with_pattern;
use crate::predict::forecast::Scenario;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_formulas::policy::Policy;
use cachebench_model::stats::format;

/// The factors by which a longer TTL is proposed. The model knows too little of the keys that still longer ones would keep.
const LONGER: [f64; 2] = [2.0, 5.0];
/// A longer TTL is proposed for a pattern that causes at least this share of the load of the database.
const LOAD_MIN: f64 = 0.2;
/// Fewer evictions per second are not mentioned.
pub(crate) const EVICTED_MIN: f64 = 0.001;

/// Returns the changes, with the place of the cheapest one that satisfies the goal. `planned` has the user's changes, and `policy`
/// is that without them.
pub(crate) fn changes(
    situation: &Situation<'_>,
    planned: &Outcome,
    policy: Policy,
) -> (Vec<Change>, Option<usize>) {
    let asked = planned.scenario();
    let unchanged = Scenario {
        policy,
        ttls_s: vec![None; asked.ttls_s.len()],
        ..asked.clone()
    };
    let Some(first) = situation.outcome(&unchanged) else {
        return (Vec::new(), None);
    };
    let mut scenarios = single_changes(&unchanged, asked);
    scenarios.push(asked.clone());
    let asked_for = scenarios.len();
    // A simulation has the TTLs of its workload.
    if situation.predictor.simulated.is_none() {
        scenarios.extend(longer_ttls(situation, &first));
    }
    scenarios.extend(other_policy(situation, &first));
    let mut outcomes = vec![first];
    for (place, scenario) in scenarios.iter().enumerate() {
        let is_new = outcomes.iter().all(|known| known.scenario() != scenario);
        let outcome = is_new.then(|| situation.outcome(scenario)).flatten();
        let helps = |outcome: &Outcome| place < asked_for || outcomes[0].is_worse_than(outcome);
        outcomes.extend(outcome.filter(helps));
    }
    if outcomes.len() == 1 {
        return (Vec::new(), None);
    }
    let enough = outcomes
        .iter()
        .enumerate()
        .filter(|(_, one)| one.order.satisfies_goal);
    let cheapest = enough
        .min_by(|(_, a), (_, b)| a.cost.total_cmp(&b.cost))
        .map(|(place, _)| place);
    let changes = outcomes.iter().map(|outcome| Change {
        options: options(situation, &unchanged, outcome.scenario()),
        is_planned: outcome.scenario() == asked,
        order: outcome.order.clone(),
        needed_cache_bytes: outcome.needed_bytes,
        consequences: consequences(situation, &outcomes[0], outcome),
    });
    (changes.collect(), cheapest)
}

/// Returns each of the user's changes alone.
fn single_changes(unchanged: &Scenario, asked: &Scenario) -> Vec<Scenario> {
    let ttls = asked.ttls_s.iter().enumerate();
    let ttls = ttls.filter_map(|(place, ttl_s)| Some(with_ttl(unchanged, place, (*ttl_s)?)));
    let policy = unchanged.clone().with_policy(asked.policy.clone());
    ttls.chain([policy]).collect()
}

fn with_ttl(scenario: &Scenario, place: usize, ttl_s: f64) -> Scenario {
    let mut changed = scenario.clone();
    changed.ttls_s[place] = Some(ttl_s);
    changed
}

/// Proposes longer TTLs for the catalogue whose misses load the database most.
fn longer_ttls(situation: &Situation<'_>, outcome: &Outcome) -> Vec<Scenario> {
    let (scenario, bytes) = (outcome.scenario(), outcome.order.cache_bytes as f64);
    let ttl_s = |pattern: &FittedPattern| pattern.population.grid.longest_ttl_s();
    let patterns = situation
        .fitted
        .patterns
        .iter()
        .enumerate()
        .filter(|(place, one)| {
            scenario.reach_database[*place]
                && scenario.growth(one) != KeyGrowth::PerVisitor
                && ttl_s(one).is_finite()
        });
    let load = |place: usize| {
        outcome
            .forecast
            .median(place, bytes, |row| &row.database_per_s)
    };
    let busiest = patterns.max_by(|(a, _), (b, _)| load(*a).total_cmp(&load(*b)));
    let has_limit = matches!(situation.goal, Goal::DatabaseLimitPerS(_));
    match busiest {
        Some((place, pattern))
            if has_limit
                && load(place) * situation.fitted.today.burst
                    >= LOAD_MIN * outcome.order.database_per_s.value =>
        {
            LONGER
                .map(|factor| with_ttl(scenario, place, rounded(ttl_s(pattern) * factor)))
                .into()
        }
        _ => Vec::new(),
    }
}

/// Rounds a TTL that was estimated from a sample to two digits of its unit.
fn rounded(seconds: f64) -> f64 {
    let unit = [3600.0, 60.0]
        .into_iter()
        .find(|unit| seconds >= 1.95 * unit)
        .unwrap_or(1.0);
    (seconds / unit).round().max(1.0) * unit
}

/// Proposes a policy that evicts more, or with keys that must stay one that protects them.
fn other_policy(situation: &Situation<'_>, outcome: &Outcome) -> Option<Scenario> {
    let patterns = &situation.fitted.patterns;
    let mut kept = patterns.iter().filter(|one| one.options.is_kept);
    let policy = match kept.clone().next() {
        None if outcome.sale.least_bytes > 0.0 => Policy::all_keys(),
        Some(_) if !kept.any(FittedPattern::has_ttl) => Policy::keys_with_ttl(),
        _ => return None,
    };
    Some(outcome.scenario().clone().with_policy(policy))
}

fn options(situation: &Situation<'_>, unchanged: &Scenario, changed: &Scenario) -> String {
    let ttls = situation.fitted.patterns.iter().zip(&changed.ttls_s);
    let ttls = ttls.filter_map(|(one, ttl_s)| {
        Some(with_pattern(
            "--ttl",
            one,
            &format!("={}", typed((*ttl_s)?)),
        ))
    });
    let policy =
        (changed.policy != unchanged.policy).then(|| format!("--policy {}", changed.policy.0));
    ttls.chain(policy).collect::<Vec<_>>().join(" ")
}

/// Formats a TTL as users write it.
pub(super) fn typed(seconds: f64) -> String {
    match seconds {
        f64::INFINITY => "none".to_owned(),
        hours if hours % 3600.0 == 0.0 => format!("{}h", hours / 3600.0),
        minutes if minutes % 60.0 == 0.0 => format!("{}m", minutes / 60.0),
        _ => format!("{seconds}s"),
    }
}

/// Says what a change deletes that stays without it, and which values may become older.
pub(crate) fn consequences(
    situation: &Situation<'_>,
    unchanged: &Outcome,
    changed: &Outcome,
) -> Vec<String> {
    let (before, after) = (unchanged.scenario(), changed.scenario());
    let bytes = changed.order.cache_bytes as f64;
    let of_pattern = |(place, pattern): (usize, &FittedPattern)| {
        let (name, today_s) = (&pattern.name, pattern.population.grid.longest_ttl_s());
        let was_safe = unchanged.forecast.protected[place] || before.policy.evicts_nothing();
        let is_safe = changed.forecast.protected[place] || after.policy.evicts_nothing();
        let value = |value| changed.forecast.median(place, bytes, value);
        match after.ttls_s[place] {
            Some(f64::INFINITY) => Some(format!("The keys `{name}` never expire.")),
            Some(ttl_s) if ttl_s > today_s => Some(format!(
                "The values of `{name}` may be up to {} old.",
                format::seconds(ttl_s)
            )),
            Some(ttl_s) => Some(format!(
                "The keys `{name}` are deleted after {}.",
                format::seconds(ttl_s)
            )),
            None if !was_safe || is_safe => None,
            None if pattern.fixed.is_some()
                && value(|row| &row.keys)
                    < (0.99 * pattern.keys_today).min(pattern.keys_today - 1.0) =>
            {
                Some(format!(
                    "It deletes about {} of the {} keys `{name}`, which have no TTL.",
                    format::estimated_count(pattern.keys_today - value(|row| &row.keys)),
                    format::estimated_count(pattern.keys_today)
                ))
            }
            None if value(|row| &row.evicted_per_s) >= EVICTED_MIN => Some(format!(
                "It deletes {} keys `{name}` per second.",
                format::short(value(|row| &row.evicted_per_s))
            )),
            None => Some(format!(
                "It deletes keys `{name}` as soon as the memory is full."
            )),
        }
    };
    situation
        .fitted
        .patterns
        .iter()
        .enumerate()
        .filter_map(of_pattern)
        .collect()
}
