//! The notes below the answer of `cachebench plan`: what the order does not achieve, and which keys it keeps or loses.

use super::changes::EVICTED_MIN;
use super::margin::lowest;
use super::orders::{burst_network, too_slow, unknown_network};
use super::situation::{Outcome, Situation};
use crate::answer::{Goal, SourceKind};
use crate::details::{Details, PatternResult};
use crate::fit::fitted::Fitted;
use crate::fit::pattern_names::names;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::stats::format;
use cachebench_simulator::scaled_model::can_simulate;

/// A note says that the log is too short if the ordered cache keeps keys for this number of times its length.
const UNSEEN: f64 = 3.0;
/// There is no such note if the interval of the hit ratio is narrower than this.
const UNSEEN_WIDTH_MIN: f64 = 0.02;
/// A note gives the range of the memory for keys that must stay if its ends differ by more than this factor.
const LEAST_RANGE: f64 = 1.5;

/// Returns what the user should know besides the numbers.
pub(crate) fn notes(
    situation: &Situation<'_>,
    outcome: &Outcome,
    details: &Details,
) -> Vec<String> {
    let (order, sale) = (&outcome.order, &outcome.sale);
    let planned = details.changes.iter().filter(|change| change.is_planned);
    let planned = planned.filter(|change| !change.consequences.is_empty());
    let mut notes: Vec<String> = (!outcome.is_likely_enough)
        .then(|| unsatisfied(situation, outcome))
        .into_iter()
        .collect();
    let Fitted {
        network, patterns, ..
    } = situation.fitted;
    notes.extend(super::hot_spot::note(&network.popularity, patterns, order));
    let about_order = notes.len();
    notes.extend(planned.map(|change| {
        format!(
            "The plan is for `{}`. {}",
            change.options,
            change.consequences.join(" ")
        )
    }));
    notes.extend(
        [
            never_evicted(situation, outcome),
            appended(situation, outcome),
            fuller(situation, outcome),
            kept(situation, outcome),
            unseen_growth(situation, outcome),
            details
                .lost_keys
                .clone()
                .or_else(|| evicted_early(situation, outcome)),
            unasked(situation, outcome),
            first_evictions(situation, details),
        ]
        .into_iter()
        .flatten(),
    );
    let of_sources = &situation.predictor.notes;
    // The screen has room for few notes. Without a sample, those about the source come first, since they may say that its rate is assumed.
    let place = if situation.fitted.reading.uses_sample {
        notes.len()
    } else {
        about_order
    };
    notes.splice(place..place, of_sources.sources.iter().cloned());
    notes.extend(of_sources.peaks.iter().chain(&of_sources.order).cloned());
    notes.extend(outcome.margin_note(situation.goal));
    notes.extend(burst_network(situation.offers, order));
    notes.extend(other_policy(situation, outcome));
    notes.extend(too_short(situation, outcome));
    notes.extend(unknown_network(situation.offers, order));
    notes.extend(too_slow(
        sale,
        situation.goal,
        situation.offers,
        situation.replicas_per_master,
        order,
    ));
    notes
}

fn never_evicted(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let (forecast, policy) = (&outcome.forecast, &outcome.scenario().policy);
    if policy.evicts_nothing() {
        return Some(format!(
            "With `noeviction`, a full server rejects writes, so the recommended size holds all keys until the end of the sale: \
             {}, of which {} are for their peak.{}",
            format::bytes(forecast.least_bytes),
            format::bytes(forecast.peak_bytes),
            match situation.fitted.basis.source {
                SourceKind::KeySample =>
                    " A sample does not show collections that keep gaining members; if there are any, add a log.",
                SourceKind::Requests => "",
            }
        ));
    }
    let names = names(situation.fitted, |place, _| forecast.protected[place])?;
    Some(format!(
        "The keys {names} have no TTL, so `{}` never evicts them. They need {} at the end of the sale, and only the rest of the \
         memory is a cache.",
        policy.0,
        format::bytes(forecast.protected_bytes)
    ))
}

fn fuller(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let names = names(situation.fitted, |_, one| {
        one.passing_share(outcome.scenario()) > 0.0
    })?;
    Some(format!(
        "The collections {names} are assumed to keep their members for as long as today, so they grow with the traffic."
    ))
}

/// Only a log shows that a collection grows.
fn appended(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let (fitted, forecast) = (situation.fitted, &outcome.forecast);
    if let Some(names) = names(fitted, |place, _| forecast.appended_bytes[place] > 0.0) {
        return Some(format!(
            "The log appends to the keys {names} and never trims them, so the plan includes {} for their growth during a sale of \
             {}. Add memory for any growth before the sale. If they are trimmed at other times, less is enough.",
            format::bytes(forecast.appended_bytes.iter().sum()),
            format::long_seconds(outcome.scenario().lasts_s)
        ));
    }
    let names = names(fitted, |place, one| {
        forecast.protected[place]
            && one.passing_share(outcome.scenario()) == 0.0
            && !matches!(one.shape.value_type.as_str(), "" | "string")
    })?;
    Some(format!(
        "The collections {names} are assumed to keep their size. If elements pile up in them, add memory for them."
    ))
}

/// A policy cannot spare a pattern, so keys that must stay make the cache keep all keys for as long.
fn kept(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let (fitted, forecast) = (situation.fitted, &outcome.forecast);
    let is_exposed =
        |place: usize| fitted.patterns[place].options.is_kept && !forecast.protected[place];
    let names = names(fitted, |place, _| is_exposed(place))
        .filter(|_| !outcome.scenario().policy.evicts_nothing())?;
    let bytes = |place: usize| forecast.median(place, f64::INFINITY, |row| &row.bytes);
    Some(format!(
        "`{}` can evict the keys {names}, so they are safe only if the cache has {} for all keys. They need {} themselves; \
         if you move them to a separate server with `noeviction`, the cache can be smaller.",
        outcome.scenario().policy.0,
        format::bytes(forecast.least_bytes),
        format::bytes(
            (0..fitted.patterns.len())
                .filter(|place| is_exposed(*place))
                .map(bytes)
                .sum()
        )
    ))
}

/// The sources show neither where a catalogue ends nor how many of the rarely used keys are never used again.
fn unseen_growth(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let forecast = &outcome.forecast;
    (forecast.least_bytes > LEAST_RANGE * forecast.least_at_best_bytes).then(|| {
        format!(
            "The sources cover only {}, so the memory needed to keep every key through a sale of {} is known only roughly: {} to \
             {}, or less if the catalogue is smaller. The plan uses the higher figure. Capture a server that has been running \
             for longer than the sale, or give these keys a TTL (`--ttl`).",
            format::seconds(situation.fitted.age_s.round()),
            format::seconds(outcome.scenario().lasts_s),
            format::bytes(forecast.least_at_best_bytes),
            format::bytes(forecast.least_bytes)
        )
    })
}

fn unasked(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let names = names(situation.fitted, |_, one| {
        one.options.reaches_database.is_none() && one.costs.unasked_per_s > one.costs.missing_per_s
    })?;
    outcome.scenario().absent_is_query.is_none().then(|| format!("Most misses of {names} are not refilled, so the plan assumes that they cause no database query. If they do, add \
     `--absent query`."))
}

/// The hit ratio does not show that ended sessions go long before their TTL, but whoever wrote that TTL may rely on it.
fn evicted_early(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let idle_s = outcome
        .sale
        .curve
        .at(outcome.order.cache_bytes as f64)
        .seconds;
    let names = names(situation.fitted, |_, pattern| {
        let ttl_s = pattern.population.grid.longest_ttl_s();
        situation.fitted.is_described
            && pattern.options.growth == KeyGrowth::PerVisitor
            && ttl_s.is_finite()
            && ttl_s > 2.0 * idle_s
    })?;
    (outcome.sale.curve.last().bytes > outcome.order.cache_bytes as f64).then(|| format!(
        "With this size, the keys {names} are evicted after about {} without a request, long before their TTL. To keep them, add \
         `--keep`; all keys need {}.",
        format::long_seconds(idle_s.round()),
        format::bytes(outcome.sale.curve.last().bytes)
    ))
}

pub(super) fn lost(details: &Details) -> Option<String> {
    let losing = details
        .patterns
        .iter()
        .filter(|one| one.growth == KeyGrowth::PerVisitor && !one.is_never_evicted);
    let rate = |one: &PatternResult| one.sale.lost_per_s.filter(|lost| *lost >= EVICTED_MIN);
    let lost = losing.filter_map(|one| {
        let text = format!("{} keys `{}`", format::short(rate(one)?), one.pattern);
        Some((text, format!("--keep '{}'", one.pattern)))
    });
    let (lost, options): (Vec<_>, Vec<_>) = lost.unzip();
    let is_assumed = details
        .open_questions
        .iter()
        .any(|open| open.option == "--growth");
    (!lost.is_empty() && !is_assumed).then(|| {
        format!(
            "In each second of the sale, {} are evicted while their visitors still need them; add `{}` to plan a size that keeps them.",
            format::list(&lost, 4),
            options.join(" ")
        )
    })
}

/// Keys without a TTL may be the only copy of their data, and nobody notices while the server has room for all of them.
fn first_evictions(situation: &Situation<'_>, details: &Details) -> Option<String> {
    let fitted = situation.fitted;
    let is_deleted = |name: &str| {
        let mut results = details
            .patterns
            .iter()
            .filter(|one| one.pattern == name && one.ttl_s.is_none());
        results.any(|one| !one.is_never_evicted && one.sale.evicted_per_s >= Some(EVICTED_MIN))
    };
    let names = names(fitted, |_, one| is_deleted(&one.name))?;
    let has_room =
        fitted.reading.uses_sample && !fitted.reading.evicts && fitted.maxmemory_bytes.is_some();
    has_room.then(|| {
        format!(
            "Today's server evicts nothing, but the recommended one evicts keys {names}, which have no TTL. If they must stay, \
             name their pattern with `--keep`."
        )
    })
}

fn other_policy(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let policy = &outcome.scenario().policy;
    let predictor = situation.predictor;
    (policy.differs_from_lru() && predictor.simulated.is_none() && can_simulate(policy)).then(|| {
        format!(
            "The hit ratios include how `{}` differs from LRU in a simulation with its default settings. The start of the sale and \
             the memory of each pattern are computed for LRU.",
            policy.0
        )
    })
}

/// Returns a note if the ordered cache keeps keys for much longer than the trace lasts.
fn too_short(situation: &Situation<'_>, outcome: &Outcome) -> Option<String> {
    let (fitted, hit_ratio) = (situation.fitted, outcome.order.hit_ratio);
    let needed = outcome.sale.curve.at(outcome.needed_bytes?);
    let is_unseen =
        !fitted.reading.uses_sample && !fitted.is_steady && needed.seconds > UNSEEN * fitted.age_s;
    let width = (hit_ratio.high - hit_ratio.low).max(needed.misses.high - needed.misses.low);
    (is_unseen && width >= UNSEEN_WIDTH_MIN).then(|| {
        format!(
            "The recommended cache keeps keys for longer than the trace lasts, so its hit ratio is less certain. Use a trace of \
             at least {} min for a better answer.",
            format::count((needed.seconds.min(3600.0) / 60.0).ceil() as u64)
        )
    })
}

/// Says why no order satisfies the goal.
fn unsatisfied(situation: &Situation<'_>, outcome: &Outcome) -> String {
    let sale = &outcome.sale;
    let largest = sale.curve.last().database;
    let [fewest, at_best] = [largest.value, lowest(largest, outcome.scenario().factor)]
        .map(|misses| misses * sale.reads_per_s);
    let count = |per_s: f64| format::count(per_s.ceil() as u64);
    let range = format::range(&count(at_best), &count(largest.high * sale.reads_per_s));
    let is_unobserved = situation.advised_watch(outcome, f64::INFINITY).is_some();
    match situation.goal {
        Goal::DatabaseLimitPerS(limit) if fewest > limit && at_best <= limit && is_unobserved => {
            format!(
                "The sources do not show whether evicted keys come back, so with unlimited memory the database may get {} \
             requests per second. If a part of the traffic will not grow, such as that of crawlers and jobs, give its share with `--constant`.",
                range
            )
        }
        Goal::DatabaseLimitPerS(limit) if at_best > limit => format!(
            "No cache keeps the database below {} requests per second: even with unlimited memory, about {} requests per second \
             are for keys that are new, have expired or were deleted. Load such keys into the cache before the sale, let them \
             expire later, or make the database faster.",
            format::limit(limit),
            count(fewest)
        ),
        Goal::DatabaseLimitPerS(limit) if fewest > limit => format!(
            "The data do not show whether any cache keeps the database below {} requests per second: even with unlimited memory, \
             {} requests per second may miss the cache. A longer log narrows that range. If a part of the traffic will not \
             grow, such as that of crawlers and jobs, give its share with `--constant`.",
            format::limit(limit),
            range
        ),
        _ => format!(
            "None of the available sizes has the {} for keys that the goal needs. Add larger nodes to the price list (`--nodes \
             nodes.csv`).",
            format::bytes(outcome.needed_bytes.unwrap_or(sale.least_bytes))
        ),
    }
}
