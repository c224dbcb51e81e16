//! The `fill` of a `traffic` phase, which writes the keys that a long warm-up would leave in the cache.

use crate::context::Context;
use crate::syntax;
use crate::traffic_commands::{NamedSpace, TrafficCommands};
use cachebench_model::limits;
use cachebench_model::plan::{KeyClass, KeyFill, KeyRequest};
use cachebench_support::words;

/// On a virtual clock, a fill takes this share of the shortest TTL, so that few keys expire meanwhile. Within that, it takes up to a
/// minute, so that the LRU clock tells its writes apart.
const TTL_SHARE: f64 = 0.01;
const LENGTH_MAX_S: f64 = 60.0;

/// The number of writes; none if the phase sends the usual traffic.
pub(super) fn count(phase: &syntax::Traffic) -> Option<u64> {
    let lists = phase
        .fill
        .get()?
        .0
        .0
        .iter()
        .filter_map(|(_, list)| list.get());
    let counts = lists.flat_map(|(list, _)| list).filter_map(|one| one.get());
    Some(counts.fold(0, |sum, (count, _)| sum.saturating_add(count.0)))
}

pub(super) fn checked(
    (index, phase): (usize, &syntax::Traffic),
    spaces: &[NamedSpace<'_>],
    commands: &mut TrafficCommands,
    cx: &Context<'_>,
) -> Option<KeyFill> {
    let ((entries, span), all) = (phase.fill.get()?, count(phase)?);
    let message = "a phase with `fill` ends after its writes; remove `for` and `count`";
    cx.refuse(phase.for_.span().or(phase.count.span()), message);
    if !(1..=limits::REQUESTS).contains(&all) {
        cx.report(
            span,
            format!(
                "`fill` has {all} writes; write numbers that add up to between 1 and {}",
                limits::REQUESTS
            ),
        );
    }
    let mut writes = Vec::new();
    for ((name, at), (counts, span)) in entries
        .0
        .iter()
        .filter_map(|(name, list)| name.get().zip(list.get()))
    {
        let Some(space) = spaces.iter().find(|space| space.name == name) else {
            cx.report(
                at,
                words::unknown(
                    "key space",
                    name,
                    &Vec::from_iter(spaces.iter().map(|space| space.name)),
                ),
            );
            continue;
        };
        let classes = &space.data.classes;
        if counts.len() != classes.len() {
            cx.report(span, format!("`fill` needs one number for each class of `{name}`, which has {}; write 0 for a class without writes", classes.len()));
        }
        let first: usize = spaces
            .iter()
            .take(space.index)
            .map(|one| one.data.classes.len())
            .sum();
        for ((place, class), count) in (first..).zip(classes).zip(counts) {
            match count.get().filter(|(count, _)| count.0 > 0) {
                Some((_, at)) if class.living_keys() == 0.0 => cx.report(
                    at,
                    "this class has no `lifetime`, so none of its keys is alive; write 0",
                ),
                Some((count, _)) => writes.extend(
                    operations(*space, class, commands)
                        .map(|(operation, share)| (place, operation, share * count.0 as f64)),
                ),
                None => {}
            }
        }
    }
    Some(KeyFill {
        phase: index,
        writes,
        nominal_rate: all as f64 / length_s(spaces),
    })
}

fn length_s(spaces: &[NamedSpace<'_>]) -> f64 {
    let ttls = spaces.iter().filter_map(|space| space.data.mean_ttl());
    ttls.map(|ttl| TTL_SHARE * ttl.as_secs_f64())
        .fold(LENGTH_MAX_S, f64::min)
}

/// Keys whose requests restart their TTL rarely expire. So only a share gets a random part of the TTL, with which as many expire per
/// second as under the traffic.
fn operations(
    space: NamedSpace<'_>,
    class: &KeyClass,
    commands: &mut TrafficCommands,
) -> impl Iterator<Item = (u16, f64)> + use<> {
    let restarts = |(operation, _): &&(u16, f64)| {
        let mut own = commands
            .meanings
            .iter()
            .filter(|one| one.operation == *operation);
        own.any(|one| one.slides || matches!(one.request, KeyRequest::Write | KeyRequest::Modify))
    };
    let per_s = class
        .later
        .iter()
        .filter(restarts)
        .map(|(_, rate)| rate)
        .sum::<f64>()
        / class.living_keys();
    let in_ttl = space
        .data
        .mean_ttl()
        .map(|ttl| (per_s * ttl.as_secs_f64()).max(f64::MIN_POSITIVE));
    let share = in_ttl.map_or(0.0, |restarts| restarts / restarts.exp_m1());
    let aged = (share > 0.0).then(|| (commands.aged_write(space), share));
    let whole =
        (share < 1.0).then(|| (commands.begin(space, KeyRequest::Write, false), 1.0 - share));
    aged.into_iter().chain(whole)
}
