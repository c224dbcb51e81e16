//! Simulates a large workload with a share of its keys, requests and memory, and scales the results up again.
//!
//! The clock stays, and so do the requests of each key. Every key is therefore stored for as long as in the whole cache (C. Waldspurger
//! et al., "Cache modeling and optimization using miniature simulations", USENIX ATC 2017). Unlike the sample of a trace, this never
//! generates the requests for the other keys, so the time does not depend on the size of the workload.

mod down;
mod few_keys;
mod hot_slots;
mod peak;
#[cfg(test)]
mod tests;
mod up;

pub(super) use down::plan as down;
pub(super) use hot_slots::HotSlots;
pub(super) use up::repetition as up;

use super::key_forms::KeyForms;
use super::timing::planned_requests;
use super::variants::capacity;
use super::{CacheSetting, CacheSize, bytes_of, reading};
use cachebench_model::plan::following::SurvivalSource;
use cachebench_model::plan::{Load, Plan, Rate, Space};
use cachebench_model::stats::format;
use cachebench_workload::nominal_rate;

/// Work is counted in requests to one cache. The simulator does about this much in a second.
const WORK_PER_S: f64 = 8e6;
/// Following a key to its fate, and executing a command, cost as much as so many requests.
const WORK_PER_FOLLOWED_KEY: f64 = 4.0;
const WORK_PER_COMMAND: f64 = 10.0;
/// A workload is scaled down if it would take longer than this, or follow more keys in all caches together, which need 500 MB.
const EXACT_MAX_S: f64 = 30.0;
const FOLLOWED_KEYS_MAX: f64 = 12e6;
/// Without their fates, more keys fit into that memory.
const KEYS_MAX: f64 = 4.0 * FOLLOWED_KEYS_MAX;
/// It then gets the first of these times, and up to the second if a group of keys would otherwise have too few for an error of 1 point.
const SCALED_S: [f64; 2] = [1.0, 3.0];
const KEYS_OF_A_GROUP: f64 = 10_000.0;
/// A rough trial of a search gets this time.
const ROUGH_S: f64 = 0.15;
const KEYS_OF_A_SPACE_MIN: u64 = 10;
/// In a smaller cache, single keys and the 16 candidates of Redis's eviction pool change the result.
const CACHED_KEYS_MIN: f64 = 1000.0;

/// Whether each key of `plan` has its own traffic. A key that all requests share, or that a random number names, has no share to take.
pub(super) fn applies(plan: &Plan) -> bool {
    let is_drawn =
        |load: &Load| load.recorded.is_none() && load.cycle.is_none() && load.fan_out.is_none();
    plan.loads().all(is_drawn) && KeyForms::of(plan).follow_requested_keys()
}

/// The share of the workload's keys that `plan` has.
pub(super) fn key_share(plan: &Plan) -> f64 {
    plan.loads()
        .find_map(|load| load.options.key_share)
        .unwrap_or(1.0)
}

/// Whether a scaled-down key space has so few keys that each gets other requests than a real one.
fn is_too_small(space: &Space) -> bool {
    space.keys.end - space.keys.start < KEYS_OF_A_SPACE_MIN
}

/// The key spaces of `plan` whose hit ratios are unknown at its scale.
fn unresolved_spaces(plan: &Plan) -> impl Iterator<Item = &str> {
    let spaces = plan
        .keys
        .spaces
        .iter()
        .filter(|space| key_share(plan) < 1.0 && is_too_small(space));
    spaces.map(|space| space.name.as_str())
}

pub(super) fn warning(plan: &Plan) -> Option<String> {
    let names: Vec<_> = unresolved_spaces(plan)
        .map(|name| format!("`{name}`"))
        .collect();
    (!names.is_empty()).then(|| {
        format!(
            "too few keys of {} were simulated to tell their hit ratio; raise `--sample`, or compute the warm cache with `--steady`",
            format::list(&names, usize::MAX)
        )
    })
}

/// Whether survival is called for, also if the workload has too many keys to check it.
fn follows_keys(plan: &Plan) -> bool {
    plan.follows_fates() || plan.following.source == SurvivalSource::Implied
}

/// Estimates the seconds that a simulation of all keys takes in these caches. The requests of traces are unknown, and do not count.
pub fn seconds(plan: &Plan, settings: &[CacheSetting]) -> f64 {
    let requests = |load: &Load| match &load.pace {
        Rate::Profile(steps) => {
            let highest = steps
                .iter()
                .map(|step| step.from.max(step.to))
                .fold(0.0, f64::max);
            planned_requests(
                plan,
                &Load {
                    pace: Rate::Constant(highest),
                    ..load.clone()
                },
            )
        }
        _ => planned_requests(plan, load),
    };
    let mut work: f64 = plan
        .loads()
        .filter_map(requests)
        .map(|count| count as f64)
        .sum();
    // Finding that out executes commands, which is not worth it for a small workload.
    if work > WORK_PER_S && reading::executes(plan, bytes_of(settings).1) {
        work *= WORK_PER_COMMAND;
    }
    if follows_keys(plan) {
        work += WORK_PER_FOLLOWED_KEY * plan.keys.count as f64;
    }
    work * settings.len() as f64 * f64::from(plan.repeat.max(1)) / WORK_PER_S
}

/// Returns the share of the keys with which so many `passes` over `plan` take a few seconds each, or 1 if all keys take no longer than
/// people wait. It is a power of two, because the hash tables of Redis are as full then as with all keys.
pub fn usual_share(plan: &Plan, settings: &[CacheSetting], passes: u32) -> f64 {
    let seconds = seconds(plan, settings);
    let followed = plan.keys.count as f64 * settings.len() as f64;
    let is_large = seconds * f64::from(passes) > EXACT_MAX_S
        || follows_keys(plan) && followed > FOLLOWED_KEYS_MAX
        || followed.min(seconds * WORK_PER_S) > KEYS_MAX
        || plan.keys.count > super::KEYS_MAX;
    if !is_large || !applies(plan) {
        return 1.0;
    }
    let groups = plan.survival.groups.iter().map(|group| &group.keys);
    let smallest = groups.map(|keys| keys.end - keys.start).min();
    let [least, most] = SCALED_S.map(|wanted_s| wanted_s / seconds);
    let wanted = smallest
        .map_or(0.0, |keys| KEYS_OF_A_GROUP / keys as f64)
        .clamp(least, most);
    // Each key has its place in a few arrays, even if no request is for it.
    let wanted = wanted.min(FOLLOWED_KEYS_MAX / followed);
    wanted
        .log2()
        .floor()
        .exp2()
        .max(least_share(plan, settings))
        .min(1.0)
}

/// Returns a share of the keys that only shows roughly which of these caches meet a goal.
pub(super) fn rough_share(plan: &Plan, settings: &[CacheSetting]) -> f64 {
    let wanted = ROUGH_S / seconds(plan, settings);
    wanted
        .log2()
        .floor()
        .exp2()
        .max(least_share(plan, settings))
        .min(1.0)
}

/// The smallest power of two with which each master still holds enough keys.
fn least_share(plan: &Plan, settings: &[CacheSetting]) -> f64 {
    let limits = settings
        .iter()
        .map(|setting| capacity(setting.size.reported()));
    let cached = limits
        .filter_map(|limit| nominal_rate::usual_keys_in(plan, limit))
        .min();
    let needed = CACHED_KEYS_MIN * plan.masters() as f64 / cached.unwrap_or(plan.keys.count) as f64;
    let for_few_keys = most_demanding(plan, settings).map_or(0.0, |(_, share)| share);
    needed.max(for_few_keys).log2().ceil().exp2()
}

/// The key space with few large keys that needs the largest share in any of these caches, and that share.
fn most_demanding<'a>(plan: &'a Plan, settings: &[CacheSetting]) -> Option<(&'a Space, f64)> {
    let limits = settings
        .iter()
        .filter_map(|setting| match setting.size.reported() {
            CacheSize::Bytes { bytes, .. } => Some(bytes),
            CacheSize::Keys(_) | CacheSize::Unlimited => None,
        });
    few_keys::most_demanding(plan, limits.min()?)
}

/// Checks a `share` that the user has chosen. The error is a message for the user.
pub fn check_share(plan: &Plan, settings: &[CacheSetting], share: f64) -> Result<(), String> {
    match most_demanding(plan, settings) {
        Some((space, least)) if share < least && applies(plan) => Err(format!(
            "--sample leaves too few keys of `{}`, which take much of the cache; leave it out, or write --sample {}% or more",
            space.name,
            (100.0 * least).ceil()
        )),
        _ => Ok(()),
    }
}
