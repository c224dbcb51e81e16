//! Converts the key spaces of a steady workload into the classes of the model, without generating a request.

mod ranks;
mod streams;
#[cfg(test)]
mod tests;

use crate::patterns::PatternRules;
use crate::workload_writer::collections::Collection;
use cachebench_model::plan::{KeyRequest, KeyType, Members, Plan, Template, Ttl};
use cachebench_model::server_memory::ServerVersion;
use cachebench_sizing::fit::described::{Described, DescribedPattern};
use cachebench_sizing::key_growth::KeyGrowth;
use cachebench_sizing::model::{Class, Usage};
use cachebench_traffic::ttl::TtlDistribution;
use cachebench_traffic::{KeyNames, ValueGenerator};
pub(crate) use streams::{Obstacle, STORES_NOTHING};
use streams::{Requests, Stream};

/// So many keys of a stream stand for its sizes, and so many draws for its TTL.
const DRAWS: u64 = 10_000;
/// The protocol adds about so many bytes to a GET with its reply.
const PROTOCOL_BYTES: f64 = 30.0;

/// Returns the traffic of `plan`, with some names of the keys of each of its patterns. `given_per_s` is the rate of a closed loop.
pub(crate) fn convert(
    plan: &Plan,
    server: ServerVersion,
    rules: &PatternRules,
    given_per_s: Option<f64>,
) -> Result<(Described, Vec<Vec<u8>>), Obstacle> {
    let (streams, seconds) = streams::steady(plan, given_per_s)?;
    let mut groups: Vec<Vec<&Stream>> = Vec::new();
    for stream in streams.iter().filter(|stream| !classes(stream).is_empty()) {
        let is_alike = |group: &&mut Vec<&Stream>| {
            pattern_name(plan, group[0]) == pattern_name(plan, stream)
                && (group[0].ttl, group[0].is_saved) == (stream.ttl, stream.is_saved)
                && have_same_mix(group[0], stream)
        };
        match groups.iter_mut().find(is_alike) {
            Some(group) => group.push(stream),
            None => groups.push(vec![stream]),
        }
    }
    let key_names = KeyNames::new(&plan.keys);
    let mut all_names = Vec::new();
    let mut patterns = Vec::new();
    for group in groups {
        let names: Vec<Vec<u8>> = some_keys(group[0], 100)
            .map(|key| {
                let mut name = Vec::new();
                key_names.append(key, &mut name);
                name
            })
            .collect();
        let name_bytes = names
            .iter()
            .map(Vec::len)
            .sum::<usize>()
            .div_ceil(names.len());
        let pattern = pattern(plan, &group, server, rules, name_bytes);
        if rules.splits(&pattern.name, &names) {
            return Err("an option names only some keys of a key space");
        }
        all_names.extend(names);
        patterns.push(pattern);
    }
    if patterns.iter().all(|pattern| pattern.reads_per_s() == 0.0) {
        // No hit ratio tells how many of the keys are worth their memory.
        patterns
            .iter_mut()
            .for_each(|pattern| pattern.options.is_kept = true);
    }
    Ok((Described { patterns, seconds }, all_names))
}

fn pattern(
    plan: &Plan,
    group: &[&Stream],
    server: ServerVersion,
    rules: &PatternRules,
    name_bytes: usize,
) -> DescribedPattern {
    let stream = group[0];
    let name = pattern_name(plan, stream);
    let mut options = rules.of(&name);
    options.is_kept |= group.iter().copied().any(Stream::must_fit);
    if options.growth == KeyGrowth::Unknown {
        let (growth, reason) = growth(group);
        options.growth = growth;
        options.growth_reason = Some(reason);
    }
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let mut lengths: Vec<u64> = some_keys(stream, DRAWS)
        .map(|key| values.length(key) as u64)
        .collect();
    lengths.sort_unstable();
    let mean_length = lengths.iter().sum::<u64>() as f64 / lengths.len() as f64;
    let values_per_key = if stream.key_type == KeyType::Counter {
        0
    } else {
        stream.elements.max(1)
    };
    DescribedPattern {
        options,
        usage: usage(group),
        saved_keys: group
            .iter()
            .filter(|stream| stream.is_saved)
            .map(|stream| stream.keys.end - stream.keys.start)
            .sum(),
        classes: group.iter().copied().flat_map(classes).collect(),
        value_type: if stream.key_type.is_collection() {
            stream.key_type.name()
        } else {
            "string"
        },
        name_bytes: name_bytes as u32,
        key_bytes: key_bytes(stream, &lengths, name_bytes, server),
        network_bytes: PROTOCOL_BYTES + name_bytes as f64 + mean_length * f64::from(values_per_key),
        name,
    }
}

fn growth(group: &[&Stream]) -> (KeyGrowth, &'static str) {
    if group
        .iter()
        .all(|stream| matches!(stream.members, Members::Passing { .. }))
    {
        (
            KeyGrowth::PerVisitor,
            "the workload keeps creating new ones",
        )
    } else {
        (KeyGrowth::Same, "the workload gives them a fixed `count`")
    }
}

fn pattern_name(plan: &Plan, stream: &Stream) -> String {
    let space = plan
        .keys
        .spaces
        .iter()
        .find(|space| space.keys.contains(&stream.keys.start));
    let Template { before, after, .. } = space.map_or(&plan.keys.name, |space| &space.spelt);
    format!("{before}*{after}")
}

/// At most `count` evenly spread keys.
fn some_keys(stream: &Stream, count: u64) -> impl Iterator<Item = u64> {
    let all = stream.keys.end - stream.keys.start;
    stream
        .keys
        .clone()
        .step_by(all.div_ceil(count).max(1) as usize)
}

/// The memory of equally likely keys, whose values have these ascending `lengths`.
fn key_bytes(
    stream: &Stream,
    lengths: &[u64],
    name_bytes: usize,
    server: ServerVersion,
) -> Vec<f64> {
    let has_ttl = stream.ttl != Ttl::None;
    if stream.key_type == KeyType::String {
        return lengths
            .iter()
            .map(|length| {
                server
                    .memory()
                    .key_bytes(name_bytes as u64, *length, has_ttl) as f64
            })
            .collect();
    }
    // Each collection is written to a server, so few and short ones stand for all.
    let parts = lengths.chunks(lengths.len().div_ceil(16));
    let bytes = parts.map(|part| {
        let element_bytes = part.iter().sum::<u64>() / part.len() as u64;
        let elements = stream
            .elements
            .min(((1 << 20) / element_bytes.max(1000)) as u32)
            .max(1);
        let collection = Collection {
            key_type: stream.key_type,
            elements,
            element_bytes,
            name_bytes,
            has_ttl,
        };
        collection.memory(server) as f64 * f64::from(stream.elements.max(1)) / f64::from(elements)
    });
    bytes.collect()
}

fn touches_per_s<'a>(requests: impl IntoIterator<Item = &'a Requests>) -> f64 {
    let touches = requests
        .into_iter()
        .filter(|requests| requests.kind != KeyRequest::Delete);
    touches.map(|requests| requests.per_s).sum()
}

fn classes(stream: &Stream) -> Vec<Class> {
    let (later, births) = (touches_per_s(&stream.later), touches_per_s(&stream.first));
    match &stream.members {
        _ if later + births == 0.0 => Vec::new(),
        Members::Passing { alive } => {
            // A key without a lifetime gets no second request, so any length of its life gives the same cache.
            let keys = if *alive > 0.0 { *alive } else { births };
            vec![Class {
                keys,
                touches_per_s: later / keys,
                deaths_per_s: births / keys,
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

fn have_same_mix(stream: &Stream, other: &Stream) -> bool {
    let shares = |stream| {
        let usage = usage(&[stream]);
        [usage.reads, usage.stores, usage.renews, usage.deletes]
    };
    shares(stream)
        .into_iter()
        .zip(shares(other))
        .all(|(own, other)| (own - other).abs() < 0.01)
}

fn usage(group: &[&Stream]) -> Usage {
    let later: Vec<Requests> = group
        .iter()
        .flat_map(|stream| &stream.later)
        .copied()
        .collect();
    let first: Vec<Requests> = group
        .iter()
        .flat_map(|stream| &stream.first)
        .copied()
        .collect();
    let share = |all: &[Requests], counts: fn(&Requests) -> bool| {
        let counted: f64 = all
            .iter()
            .filter(|requests| counts(requests))
            .map(|requests| requests.per_s)
            .sum();
        counted / touches_per_s(all).max(f64::MIN_POSITIVE)
    };
    let first = if first.is_empty() { &later } else { &first };
    Usage {
        ttl_s: if group[0].is_saved {
            f64::INFINITY
        } else {
            mean_ttl_s(group[0].ttl)
        },
        reads: share(&later, Requests::reads),
        first_reads: share(first, Requests::reads),
        stores: share(&later, Requests::stores),
        first_stores: share(first, Requests::stores),
        renews: share(&later, |requests| {
            requests.slides || matches!(requests.kind, KeyRequest::Write | KeyRequest::Modify)
        }),
        updates: share(&later, |requests| {
            requests.stores() && requests.kind != KeyRequest::Read
        }),
        deletes: share(&later, |requests| requests.kind == KeyRequest::Delete),
        stale_s: f64::INFINITY,
    }
}

/// Each write draws a new TTL, so a key expires as often as with their mean.
fn mean_ttl_s(ttl: Ttl) -> f64 {
    if ttl == Ttl::None {
        return f64::INFINITY;
    }
    let generator = TtlDistribution::new(ttl);
    let mut random = cachebench_traffic::Stream::new(1, 0, 0, 0);
    let all_ms: u64 = (0..DRAWS).map(|_| generator.draw_ms(&mut random)).sum();
    all_ms as f64 / 1000.0 / DRAWS as f64
}
