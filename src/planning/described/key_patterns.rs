//! Joins streams into the patterns of a plan, and gives them their names and sizes.

use super::streams::{Stream, Streams};
use super::usage;
use crate::patterns::PatternRules;
use cachebench_capture::names::crowded_slots;
use cachebench_formulas::Class;
use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::plan::{KeyDistribution, Members, Plan, Template, Ttl};
use cachebench_simulator::key_effects::KeyEffects;
use cachebench_sizing::fit::described::DescribedPattern;
use cachebench_traffic::ValueGenerator;

/// So many keys of a stream stand for its sizes, and for its names.
const SIZES: u64 = 10_000;
const NAMES: u64 = 101;
/// The protocol adds about so many bytes to a GET with its reply.
const PROTOCOL_BYTES: f64 = 30.0;

/// Returns the patterns, and some names of the keys of each. A simulation can tell keys apart only `by_name`.
pub(super) fn of(
    plan: &Plan,
    effects: &mut KeyEffects,
    streams: &Streams,
    rules: &PatternRules,
    by_name: bool,
) -> (Vec<DescribedPattern>, Vec<Vec<u8>>) {
    let mut groups: Vec<(String, Vec<&Stream>)> = Vec::new();
    for stream in &streams.all {
        let name = pattern_name(plan, effects, stream);
        let traits = |stream: &Stream| {
            (
                stream.shape,
                stream.ttl(),
                stream.is_saved,
                stream.is_sequence(),
            )
        };
        let is_alike = |other: &Stream| {
            by_name || traits(other) == traits(stream) && usage::have_same_mix(other, stream)
        };
        match groups
            .iter_mut()
            .find(|(own, group)| *own == name && is_alike(group[0]))
        {
            Some((_, group)) => group.push(stream),
            None => groups.push((name, vec![stream])),
        }
    }
    let mut patterns = Vec::new();
    let mut all_names = Vec::new();
    for (name, group) in groups {
        let names = some_names(effects, group[0]);
        let whole = pattern(plan, effects, &group, &names);
        for (name, share) in rules.parts(&name, &names) {
            let mut options = rules.of(&name);
            // Keys that nothing stores again hit only if all of them fit.
            options.is_kept |= group.iter().any(|stream| stream.is_saved && stream.reads());
            if options.growth == KeyGrowth::Unknown {
                let (growth, reason) = growth(&group);
                (options.growth, options.growth_reason) = (growth, Some(reason));
            }
            patterns.push(DescribedPattern {
                name,
                options,
                classes: whole
                    .classes
                    .iter()
                    .map(|class| Class {
                        keys: class.keys * share,
                        ..*class
                    })
                    .collect(),
                saved_keys: (whole.saved_keys as f64 * share) as u64,
                loaded_keys: whole.loaded_keys * share,
                ..whole.clone()
            });
        }
        all_names.extend(names);
    }
    if patterns.iter().all(|pattern| pattern.reads_per_s() == 0.0) {
        // No hit ratio tells how many of the keys are worth their memory.
        patterns
            .iter_mut()
            .for_each(|pattern| pattern.options.is_kept = true);
    }
    (patterns, all_names)
}

/// Whether a pattern in the options matches only a part of a stream whose keys differ in popularity.
pub(super) fn is_split_unevenly(
    plan: &Plan,
    effects: &mut KeyEffects,
    stream: &Stream,
    rules: &PatternRules,
) -> bool {
    let is_even = matches!(
        stream.members,
        Members::Passing { .. }
            | Members::Lasting {
                order: KeyDistribution::Uniform | KeyDistribution::Sequential,
                ..
            }
    );
    !is_even
        && rules
            .parts(
                &pattern_name(plan, effects, stream),
                &some_names(effects, stream),
            )
            .len()
            > 1
}

/// Returns the pattern without its name and its options.
pub(super) fn pattern(
    plan: &Plan,
    effects: &mut KeyEffects,
    group: &[&Stream],
    names: &[Vec<u8>],
) -> DescribedPattern {
    let stream = group[0];
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let mut key_bytes = Vec::new();
    let mut value_bytes = 0;
    for key in some_keys(stream, SIZES) {
        let length = values.length(key) as u64;
        key_bytes.push(f64::from(effects.bytes(
            stream.shape,
            key,
            length,
            stream.ttl() != Ttl::None,
        )));
        value_bytes += length;
    }
    key_bytes.sort_unstable_by(f64::total_cmp);
    let name_bytes = names
        .iter()
        .map(Vec::len)
        .sum::<usize>()
        .div_ceil(names.len());
    let shape = &effects.shapes[stream.shape];
    let copies = shape.form.names_per_key as f64;
    let classes = group.iter().copied().flat_map(usage::classes);
    DescribedPattern {
        name: String::new(),
        options: Default::default(),
        usage: usage::of(group),
        plain_deletes: usage::plain_deletes(group),
        saved_keys: group
            .iter()
            .filter(|stream| stream.is_saved)
            .map(|stream| stream.loaded as u64)
            .sum(),
        loaded_keys: group.iter().map(|stream| stream.loaded).sum(),
        classes: classes
            .map(|class| Class {
                keys: class.keys * copies,
                touches_per_s: class.touches_per_s / copies,
                ..class
            })
            .collect(),
        value_type: shape.type_name(),
        name_bytes: name_bytes as u32,
        crowded_slots: crowded_slots(names.iter().map(Vec::as_slice)),
        network_bytes: PROTOCOL_BYTES
            + name_bytes as f64
            + value_bytes as f64 / key_bytes.len() as f64 * shape.elements() as f64,
        key_bytes,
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

fn pattern_name(plan: &Plan, effects: &KeyEffects, stream: &Stream) -> String {
    let shape = &effects.shapes[stream.shape];
    let Template { before, after, .. } = plan
        .keys
        .spaces
        .get(shape.space)
        .map_or(&plan.keys.name, |space| &space.spelt);
    shape.form.pattern(&format!("{before}*{after}"))
}

fn some_names(effects: &mut KeyEffects, stream: &Stream) -> Vec<Vec<u8>> {
    some_keys(stream, NAMES)
        .map(|key| effects.name(stream.shape, key))
        .collect()
}

/// At most `count` evenly spread keys.
fn some_keys(stream: &Stream, count: u64) -> impl Iterator<Item = u64> {
    let count = count.min(stream.count()).max(1);
    (0..count).map(move |place| {
        stream.keys.start + (place as f64 / count as f64 * stream.count() as f64).round() as u64
    })
}
