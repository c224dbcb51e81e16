//! Scales the keys, the counts and the rates of a plan down.

use std::collections::BTreeMap;
use std::ops::Range;

use super::few_keys;
use cachebench_model::plan::{
    KeyDistribution, KeyTraffic, Load, Members, Phase, PhaseEnd, Plan, Rate, Template,
};
use cachebench_model::server_memory::ServerMemory;

/// Returns `full` with this `share` of its keys. The caller scales the rate of closed loops, which depends on the cache. The values
/// take that share of their memory on `server`.
pub(crate) fn plan(full: &Plan, share: f64, server: Option<ServerMemory>) -> Plan {
    let mut plan = full.clone();
    keep_length(&mut plan.keys.name, full.keys.count);
    for space in &mut plan.keys.spaces {
        keep_length(&mut space.spelt, space.keys.end - space.keys.start);
    }
    let borders = borders(&mut plan, share);
    ranges(&mut plan).for_each(|keys| *keys = borders[&keys.start]..borders[&keys.end]);
    plan.keys.count = borders[&full.keys.count];
    few_keys::even_out(&mut plan, full, share, server);
    for (load, before) in plan
        .phases
        .iter_mut()
        .filter_map(Phase::load_mut)
        .zip(full.loads())
    {
        scale_load(load, before.keys.end - before.keys.start, share);
    }
    if let Some(traffic) = &mut plan.key_traffic {
        scale_traffic(traffic, share);
    }
    plan
}

/// Pads the numbers in names to the digits that most of so many `keys` have, so that the names take as much memory.
fn keep_length(name: &mut Template, keys: u64) {
    name.width = name.width.max((keys / 2).max(1).ilog10() as u8 + 1);
}

fn ranges(plan: &mut Plan) -> impl Iterator<Item = &mut Range<u64>> {
    let spaces = plan.keys.spaces.iter_mut().map(|space| &mut space.keys);
    let groups = plan.survival.groups.iter_mut().map(|group| &mut group.keys);
    let loads = plan.phases.iter_mut().filter_map(Phase::load_mut);
    let classes = plan
        .key_traffic
        .iter_mut()
        .flat_map(|traffic| &mut traffic.spaces)
        .flat_map(|space| &mut space.classes);
    spaces
        .chain(groups)
        .chain(loads.map(|load| &mut load.keys))
        .chain(classes.map(|class| &mut class.keys))
}

/// Returns the new number of each key at which a range begins or ends. The keys between two of them never shrink to none.
fn borders(plan: &mut Plan, share: f64) -> BTreeMap<u64, u64> {
    let mut borders = BTreeMap::from([(0, 0), (plan.keys.count, 0)]);
    borders.extend(ranges(plan).flat_map(|keys| [(keys.start, 0), (keys.end, 0)]));
    let (mut full, mut scaled) = (0, 0);
    for (border, new) in borders.iter_mut().skip(1) {
        scaled += times(border - full, share).max(1);
        (full, *new) = (*border, scaled);
    }
    borders
}

fn times(count: u64, share: f64) -> u64 {
    (count as f64 * share).round() as u64
}

/// The `load` has its new range already, and had so many `full_keys`.
fn scale_load(load: &mut Load, full_keys: u64, share: f64) {
    load.options.key_share = Some(share);
    // A phase that requests each key once or twice still does, although the number of its keys is rounded.
    let factor = match load.order {
        KeyDistribution::Sequential if full_keys as f64 * share >= 1.0 => {
            (load.keys.end - load.keys.start) as f64 / full_keys as f64
        }
        _ => share,
    };
    if let PhaseEnd::Count(count) | PhaseEnd::Either { count, .. } = &mut load.until {
        *count = times(*count, factor).max(1);
    }
    match &mut load.pace {
        Rate::Closed => {}
        Rate::Constant(rate) | Rate::Poisson(rate) => *rate *= factor,
        Rate::Profile(steps) => {
            for step in steps {
                (step.from, step.to) = (step.from * factor, step.to * factor);
            }
        }
    }
}

fn scale_traffic(traffic: &mut KeyTraffic, share: f64) {
    for class in traffic
        .spaces
        .iter_mut()
        .flat_map(|space| &mut space.classes)
    {
        let rates = class.later.iter_mut().chain(&mut class.first);
        rates.for_each(|(_, rate)| *rate *= share);
        if let Members::Passing { alive } = &mut class.members {
            *alive *= share;
        }
    }
    for (_, requests_before) in &mut traffic.phases {
        *requests_before = times(*requests_before, share);
    }
    for fill in &mut traffic.fills {
        fill.nominal_rate *= share;
    }
}
