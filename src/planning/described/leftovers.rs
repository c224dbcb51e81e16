//! The keys that the other phases of a workload leave beside its measured traffic.

use std::collections::BTreeSet;
use std::ops::Range;

use super::ranks;
use super::stages::Sender;
use super::streams::{Requests, Stream, Streams, UNIFORM};
use super::usage::Ttls;
use cachebench_model::plan::{Members, Plan, Ttl};
use cachebench_simulator::key_effects::{KeyEffect, KeyEffects};

/// The rate of saved keys that get no further requests. With none at all, the model would leave them out.
const UNUSED_PER_S: f64 = 1e-9;

/// A `share` of some keys, which a phase has stored with this effect.
struct Left {
    keys: Range<u64>,
    share: f64,
    effect: KeyEffect,
}

impl Left {
    fn of(stream: &Stream, sender: &Sender<'_>) -> Option<Self> {
        // A closed loop may well be over before its first key expires.
        let ttl_s = if sender.has_rate {
            Ttls::of(stream.ttl()).mean_s
        } else {
            f64::INFINITY
        };
        let stores = |requests: &[Requests]| {
            let storing = requests
                .iter()
                .filter(|requests| requests.effect.creates.is_some());
            storing.map(|requests| requests.per_s).sum::<f64>()
                * ttl_s.min(sender.requests / sender.per_s)
        };
        let keys = match &stream.members {
            Members::Passing { alive } => stores(&stream.first) + alive.min(stores(&stream.later)),
            _ if stream.is_sequence() => stores(&stream.later),
            Members::Lasting { order, .. } => {
                let bins = ranks::bins(order, stream.count()).into_iter();
                bins.map(|bin| -bin.keys * (-stores(&stream.later) * bin.share / bin.keys).exp_m1())
                    .sum()
            }
        };
        Some(Self {
            keys: stream.keys.clone(),
            share: (keys.round() / stream.count() as f64).min(1.0),
            effect: stream.store()?,
        })
    }
}

/// Adds to the `measured` streams what the `senders` store in another way. Returns the shortest TTL of keys that are only read afterwards.
pub(super) fn add(
    measured: &mut Streams,
    plan: &Plan,
    effects: &KeyEffects,
    senders: &[Sender<'_>],
) -> Option<f64> {
    let mut left = Vec::new();
    for sender in senders {
        for stream in Streams::of(plan, effects, &[*sender]).all {
            let is_same = |other: &Stream| {
                other.keys == stream.keys
                    && other.members == stream.members
                    && stream
                        .effects()
                        .all(|effect| other.effects().any(|own| own == effect))
            };
            if stream.is_sequence() || !measured.all.iter().any(is_same) {
                left.extend(Left::of(&stream, sender));
            }
        }
    }
    let mut expiring = Vec::new();
    for shape in 0..effects.shapes.len() {
        let own = left.iter().filter(|left| left.effect.shape == shape);
        let ranges = own.clone().map(|left| &left.keys).chain(
            measured
                .all
                .iter()
                .filter(|stream| stream.shape == shape)
                .map(|stream| &stream.keys),
        );
        let ends: Vec<_> = BTreeSet::from_iter(ranges.flat_map(|keys| [keys.start, keys.end]))
            .into_iter()
            .collect();
        for piece in ends.windows(2) {
            if let Some(fullest) = own
                .clone()
                .filter(|left| left.keys.contains(&piece[0]))
                .max_by(|a, b| a.share.total_cmp(&b.share))
            {
                expiring.extend(add_piece(
                    measured,
                    Left {
                        keys: piece[0]..piece[1],
                        ..*fullest
                    },
                ));
            }
        }
    }
    let mut is_unlike = false;
    for stream in measured
        .all
        .iter_mut()
        .filter(|stream| stream.loaded > 0.0 && stream.store().is_none())
    {
        is_unlike |= stream.loaded < stream.count() as f64
            || stream
                .effects()
                .any(|effect| effect.deletes || effect.new_ttl.is_some());
        // As long as all keys fit, it makes no difference that a miss would be refilled.
        stream.refill();
        stream.is_saved = true;
    }
    measured.note(
        is_unlike,
        "it reads keys that only other phases store, and not all of them are there",
    );
    expiring.into_iter().reduce(f64::min)
}

/// The keys are all within one stream, or in none. Returns their TTL if they expire sooner than the keys of the stream, and no miss
/// stores them again.
fn add_piece(measured: &mut Streams, left: Left) -> Option<f64> {
    let loaded = left.share * (left.keys.end - left.keys.start) as f64;
    let ttl = left.effect.creates?;
    let has_keys = |stream: &&mut Stream| {
        stream.shape == left.effect.shape && stream.keys.contains(&left.keys.start)
    };
    let Some(stream) = measured.all.iter_mut().find(has_keys) else {
        let write = Requests {
            effect: KeyEffect {
                reads: 0,
                deletes: false,
                ..left.effect
            },
            per_s: UNUSED_PER_S,
        };
        measured.all.push(Stream {
            loaded,
            is_saved: ttl == Ttl::None,
            ..Stream::new(left.keys, UNIFORM, write)
        });
        return None;
    };
    stream.loaded += loaded;
    let outlasts = ttl == Ttl::None && stream.ttl() != Ttl::None;
    let is_refilled = stream.effects().any(|effect| effect.is_refill);
    let runs_out = !is_refilled && Ttls::of(ttl).mean_s < Ttls::of(stream.ttl()).mean_s;
    measured.note(outlasts, "another phase stores the same keys without a TTL");
    runs_out.then(|| Ttls::of(ttl).mean_s)
}
