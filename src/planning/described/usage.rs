//! Converts streams into the classes and the usage of the model.

use super::ranks;
use super::streams::{Requests, Stream};
use cachebench_formulas::{Class, Commands, Usage};
use cachebench_model::plan::{Members, Ttl};
use cachebench_simulator::key_effects::KeyEffect;
use cachebench_traffic::ttl::TtlDistribution;

/// So many draws stand for a random TTL.
const DRAWS: usize = 10_000;

fn is_touch(effect: &KeyEffect) -> bool {
    !effect.deletes || effect.reads > 0 || effect.creates.is_some()
}

/// The rate of requests, each of which counts with a `weight`.
fn per_s(all: &[Requests], weight: impl Fn(&KeyEffect) -> f64) -> f64 {
    all.iter()
        .map(|requests| requests.per_s * weight(&requests.effect))
        .sum()
}

fn touches_per_s(all: &[Requests]) -> f64 {
    per_s(all, |effect| is_touch(effect).into())
}

pub(super) fn classes(stream: &Stream) -> Vec<Class> {
    let later = touches_per_s(&stream.later);
    let new_per_s = touches_per_s(&stream.first);
    match &stream.members {
        _ if later + new_per_s == 0.0 => Vec::new(),
        Members::Passing { alive } => {
            // A key without a lifetime gets no second request, so any length of its life gives the same cache.
            let keys = if *alive > 0.0 { *alive } else { new_per_s };
            vec![Class {
                keys,
                touches_per_s: later / keys,
                deaths_per_s: new_per_s / keys,
            }]
        }
        Members::Lasting { order, .. } => {
            let bins = ranks::bins(order, stream.keys.end - stream.keys.start).into_iter();
            bins.map(|bin| Class {
                keys: bin.keys,
                touches_per_s: later * bin.share / bin.keys,
                deaths_per_s: 0.0,
            })
            .collect()
        }
    }
}

pub(super) fn have_same_mix(stream: &Stream, other: &Stream) -> bool {
    let shares = |stream| {
        let usage = of(&[stream]);
        [usage.reads, usage.stores, usage.renews, usage.deletes]
    };
    shares(stream)
        .into_iter()
        .zip(shares(other))
        .all(|(own, other)| (own - other).abs() < 0.01)
}

/// The requests for keys that are not new.
fn later_requests(group: &[&Stream]) -> Vec<Requests> {
    group
        .iter()
        .flat_map(|stream| &stream.later)
        .copied()
        .collect()
}

pub(super) fn plain_deletes(group: &[&Stream]) -> f64 {
    let later = later_requests(group);
    let each = per_s(&later, |effect| (!is_touch(effect)).into()) / touches_per_s(&later);
    if each.is_finite() { each } else { 0.0 }
}

pub(super) fn of(group: &[&Stream]) -> Usage {
    let later = later_requests(group);
    let first: Vec<_> = group
        .iter()
        .flat_map(|stream| &stream.first)
        .copied()
        .collect();
    let first = if first.is_empty() { &later } else { &first };
    let mean = |all: &[Requests], count: fn(&KeyEffect) -> f64| {
        per_s(all, count) / touches_per_s(all).max(f64::MIN_POSITIVE)
    };
    let ttls = Ttls::of(group[0].ttl());
    Usage {
        ttl_s: ttls.mean_s,
        reads: mean(&later, |effect| effect.reads.into()),
        first_reads: mean(first, |effect| effect.reads.into()),
        stores: mean(&later, |effect| effect.creates.is_some().into()),
        first_stores: mean(first, |effect| effect.creates.is_some().into()),
        renews: mean(&later, |effect| effect.new_ttl.is_some().into()),
        updates: mean(&later, |effect| {
            (effect.creates.is_some() && !effect.is_refill).into()
        }),
        deletes: if touches_per_s(&later) > 0.0 {
            mean(&later, |effect| effect.deletes.into())
        } else {
            0.0
        },
        stale_s: f64::INFINITY,
        sequence_jitter: group[0].is_sequence().then_some(ttls.jitter),
        commands: Commands {
            per_hit: mean(&later, |effect| effect.accesses.of_existing_key().into()),
            per_store: group[0]
                .store()
                .map_or(1, |effect| 1 + effect.accesses.of_new_key())
                .into(),
            is_guess: false,
        },
    }
}

/// Each write draws a new TTL, so a key expires as often as with their mean.
pub(super) struct Ttls {
    pub(super) mean_s: f64,
    /// The share by which uniform TTLs with the same mean deviation vary in both directions.
    pub(super) jitter: f64,
}

impl Ttls {
    pub(super) fn of(ttl: Ttl) -> Self {
        let (mean_s, deviation_s) = match ttl {
            Ttl::None => (f64::INFINITY, 0.0),
            Ttl::After(time) => (time.as_secs_f64().max(0.001), 0.0),
            Ttl::Uniform { min, max } => (
                (min + max).as_secs_f64() / 2.0,
                max.saturating_sub(min).as_secs_f64() / 4.0,
            ),
            _ => {
                let generator = TtlDistribution::new(ttl);
                let mut random = cachebench_traffic::Stream::new(1, 0, 0, 0);
                let drawn: Vec<_> = (0..DRAWS)
                    .map(|_| generator.draw_ms(&mut random) as f64 / 1000.0)
                    .collect();
                let mean_s = drawn.iter().sum::<f64>() / DRAWS as f64;
                (
                    mean_s,
                    drawn
                        .iter()
                        .map(|ttl_s| (ttl_s - mean_s).abs())
                        .sum::<f64>()
                        / DRAWS as f64,
                )
            }
        };
        Self {
            mean_s,
            jitter: (2.0 * deviation_s / mean_s).min(1.0),
        }
    }
}
