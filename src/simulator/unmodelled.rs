//! Names what a server does and a simulated cache does not, where that can change the results of this simulation.

use cachebench_model::plan::Experiment;
use std::collections::BTreeSet;

use super::caches::Simulated;
use super::memcached::is_memcached;
use super::timing::in_flight;
use super::{CacheSetting, CacheSize, Counts, room_for_keys};
use cachebench_model::plan::{Load, Phase};
use cachebench_model::recording::warning::{Kind, Warning};
use cachebench_support::words;

/// The loss of a smaller share of the keys changes a hit ratio by less than the error of a simulation.
const LOST_SHARE_MAX: f64 = 0.015;

/// `phases` holds for each phase the counts of all caches at its end.
pub(super) fn warnings(
    experiment: &Experiment,
    settings: &[CacheSetting],
    phases: &[Vec<Counts>],
    caches: &[Simulated],
) -> Vec<String> {
    let plan = experiment.first();
    let mut all = Vec::from_iter(of_memcached(experiment, caches));
    if plan.is_on_memcached() && !settings.iter().all(|one| is_memcached(plan, *one)) {
        let text = "only the policies `lru` and `noeviction` without --memory-like have the slab classes and queues of memcached, so the other \
                    results are not its own";
        all.push(text.to_owned());
    }
    let start = vec![Counts::default(); settings.len()];
    let befores = std::iter::once(&start).chain(phases);
    for (phase, (before, after)) in plan.phases.iter().zip(befores.zip(phases)) {
        let caches = experiment
            .plans()
            .zip(settings)
            .zip(before.iter().zip(after));
        let evicting = caches.filter_map(|((own, setting), (before, after))| {
            let size = room_for_keys(own, *setting).size;
            evicting_reply_bytes(phase.load()?, size, before, after)
        });
        all.extend(evicting.max().map(|bytes| of_replies(phase, bytes)));
    }
    all
}

/// A simulation starts at a full second of the LRU clock, and a server at any moment. That matters if keys stay for about a second.
pub(super) fn coarse_lru_clocks(
    experiment: &Experiment,
    settings: &[CacheSetting],
    caches: &[Simulated],
) -> Vec<Warning> {
    let warning = |cache: &Simulated| {
        let Simulated::One(index, cache) = cache else {
            return None;
        };
        let setting = settings.get(*index)?;
        let resolution_ms = setting.parameters.lru_clock_resolution_ms as f64;
        let finding = cache
            .turnover()
            .coarse_clock(setting.policy.name(), resolution_ms)?;
        let text = format!(
            "{finding}, and the result of a server depends on the moment within a second at which the load starts. Check that the \
             rate of requests is that of your application"
        );
        let variant = experiment.variants.get(*index)?;
        Some(Warning::new(Kind::CoarseLruClock, text).at(&variant.label, None))
    };
    caches.iter().filter_map(warning).collect()
}

/// Names an event that was due only after the end of its phase.
pub(super) fn missed_events(caches: &[Simulated]) -> Option<Warning> {
    let missed = caches.iter().find_map(|cache| match cache {
        Simulated::One(_, cache) => cache.topology()?.missed().next(),
        Simulated::Lru(..) | Simulated::Optimal(..) => None,
    })?;
    let text = format!(
        "the event \u{201c}{missed}\u{201d} did not happen, because its phase had ended; write an earlier time, or a longer phase"
    );
    Some(Warning::new(Kind::MissedEvent, text))
}

fn of_replies(phase: &Phase, bytes: u64) -> String {
    format!(
        "the buffers for replies are not simulated. In the phase `{}`, up to {} of replies are in flight, which a server counts against \
         `maxmemory` and evicts keys for; use `cachebench run`, or lower `clients` or `pipeline`",
        phase.name,
        words::bytes(bytes)
    )
}

/// The warning about buffers for a cache whose requests were not simulated one by one. `reply_bytes` is the mean size of a reply, and
/// `used_bytes` what the server needs for other things.
pub fn buffered_replies(
    phase: &Phase,
    reply_bytes: f64,
    used_bytes: f64,
    limit_bytes: u64,
) -> Option<String> {
    let replies = (in_flight(phase.load()?) - 1) as f64 * reply_bytes;
    let free = (limit_bytes as f64 - used_bytes).max(0.0);
    displaces_keys(replies, free, limit_bytes).then(|| of_replies(phase, replies as u64))
}

fn displaces_keys(reply_bytes: f64, free_bytes: f64, limit_bytes: u64) -> bool {
    reply_bytes - free_bytes > LOST_SHARE_MAX * limit_bytes as f64
}

/// Returns the size of the unsent replies that a command of `load` can meet, if a real server would lose many keys for them.
fn evicting_reply_bytes(
    load: &Load,
    size: CacheSize,
    before: &Counts,
    after: &Counts,
) -> Option<u64> {
    let CacheSize::Bytes { bytes, server } = size else {
        return None;
    };
    server?.model()?;
    let reading = load
        .operations
        .iter()
        .filter(|one| !one.is_write() || one.effect.may_miss());
    let reads_per_request = match load.recorded {
        Some(_) => 1.0,
        None => reading
            .map(|one| one.share * f64::from(one.keys().max(1)))
            .sum(),
    };
    let reads = (after.hits + after.misses)
        .saturating_sub(before.hits + before.misses)
        .max(1) as f64;
    let share_in_flight = ((in_flight(load) - 1) as f64 * reads_per_request / reads).min(1.0);
    let replies = (after.replied_bytes - before.replied_bytes) as f64 * share_in_flight;
    let free = match after.evicted + after.rejected > before.evicted + before.rejected {
        true => 0,
        false => bytes.saturating_sub(after.used_bytes + server?.table_bytes(after.keys)),
    };
    displaces_keys(replies, free as f64, bytes).then_some(replies as u64)
}

fn of_memcached(experiment: &Experiment, caches: &[Simulated]) -> Option<String> {
    let parts = caches.iter().filter_map(|cache| match cache {
        Simulated::One(index, cache) => Some(
            cache
                .slabs()?
                .unmodelled(experiment.plan(*index), cache.counts()),
        ),
        Simulated::Lru(..) | Simulated::Optimal(..) => None,
    });
    let parts = Vec::from_iter(parts.flatten().collect::<BTreeSet<_>>());
    (!parts.is_empty()).then(|| {
        format!("memcached can keep other keys, because this is not simulated: {}. To measure it, use `cachebench run`", parts.join("; "))
    })
}
