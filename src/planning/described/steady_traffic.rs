//! The traffic of one phase as the patterns of a miniature.

use super::description::Description;
use super::stages::{self, Stage};
use super::streams::{Stream, Streams};
use super::{key_patterns, usage};
use cachebench_formulas::{Class, Pattern, Shape};
use cachebench_model::plan::{Action, Phase, Plan, Rate};
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::fit::described::DescribedPattern;

/// So many sizes stand for those of a pattern.
const SIZES: usize = 64;
/// Up to this jitter, random TTLs act like their mean.
const JITTER_MAX: f64 = 0.35;
/// In a pause of this share of the TTL, at most this share of the keys expires.
const PAUSE_MAX_TTLS: f64 = 0.01;

pub(crate) struct SteadyTraffic {
    pub(crate) patterns: Vec<Pattern>,
    /// The key space of each.
    pub(crate) spaces: Vec<usize>,
    pub(crate) space_names: Vec<String>,
    /// The phase, with its own rate, and its length.
    pub(crate) phase: usize,
    pub(crate) per_s: f64,
    pub(crate) has_rate: bool,
    pub(crate) seconds: f64,
    /// The mean bytes of values that a request asks for.
    pub(crate) reply_bytes: f64,
    /// For how long earlier phases have sent such traffic, at most at this rate.
    pub(crate) warmed_s: f64,
    /// Whether the workload is about what happens when its traffic changes.
    pub(crate) changes: bool,
    /// Why the patterns are only the nearest traffic that has a steady state, as the end of a sentence.
    pub(crate) obstacle: Option<&'static str>,
    /// Whether the cache gets its keys from this traffic, so that it takes time to become warm.
    pub(crate) fills: bool,
    /// The highest coefficient of variation of the memory of a pattern's keys.
    size_variation: f64,
}

fn shortest_ttl_s(streams: &Streams) -> f64 {
    let ttls = streams
        .all
        .iter()
        .map(|stream| usage::Ttls::of(stream.ttl()));
    ttls.map(|ttls| ttls.mean_s).fold(f64::INFINITY, f64::min)
}

/// Whether a ramp, another rate or a pause matters. Unless keys expire, a cache has the same hits at any rate, and after any pause.
fn has_other_pace(description: &Description<'_>, stage: &Stage<'_>, ttl_s: f64) -> bool {
    let has_other_rate = |other: &Stage<'_>| {
        description.is_measured(other) && stages::per_s(other) != stages::per_s(stage)
    };
    let lets_keys_expire = |phase: &Phase| match phase.action {
        Action::Pause(length) => length.as_secs_f64() > PAUSE_MAX_TTLS * ttl_s,
        _ => false,
    };
    ttl_s.is_finite() && description.stages.iter().any(has_other_rate)
        || description.plan.phases.iter().any(lets_keys_expire)
        || stage
            .iter()
            .any(|sender| matches!(sender.load.pace, Rate::Profile(_)))
}

/// Whether the `earlier` stages have other traffic after this one has begun. A `save` is not measured, but there it acts as a flood.
fn is_interrupted(
    plan: &Plan,
    earlier: &[Stage<'_>],
    is_alike: impl Fn(&Stage<'_>) -> bool,
) -> bool {
    let mut stages = earlier.iter().skip_while(|stage| !is_alike(stage));
    stages.any(|stage| !is_alike(stage) && !plan.phases[stage[0].phase].is_warm_up)
}

impl SteadyTraffic {
    /// Without a `phase`, it is the busiest measured one. `closed_per_s` is the rate of a closed loop.
    pub(crate) fn of(
        plan: &Plan,
        server: Option<ServerMemory>,
        phase: Option<usize>,
        closed_per_s: f64,
    ) -> Option<Self> {
        let phase = phase.or_else(|| busiest_phase(plan))?;
        let mut description = Description::of(plan, server, Some(closed_per_s));
        let mut senders = description
            .stages
            .iter()
            .enumerate()
            .flat_map(|(place, stage)| stage.iter().map(move |sender| (place, *sender)));
        let (place, sender) = senders.find(|(_, sender)| sender.phase == phase)?;
        let (mut streams, _) = description.with_leftovers(place, place);
        let stage = &description.stages[place];
        note_obstacles(&mut streams, plan, stage);
        let draws = |stage: &Stage<'_>| {
            let all = description.streams(stage).all.into_iter();
            Vec::from_iter(all.map(|stream| (stream.shape, stream.keys, stream.members)))
        };
        let is_alike = |other: &&Stage<'_>| draws(other) == draws(stage);
        let alike = description.stages[..place].iter().filter(is_alike);
        let warmed_s: f64 = alike
            .map(|other| {
                stages::seconds(other) * (stages::per_s(other) / stages::per_s(stage)).min(1.0)
            })
            .sum();
        let mut measured = description
            .stages
            .iter()
            .filter(|other| description.is_measured(other));
        let is_warmed_up = warmed_s > 0.0 && plan.phases.iter().any(|phase| phase.is_warm_up);
        let is_one_pass = |stream: &Stream| {
            stream.is_sequence() && sender.requests <= stream.count() as f64 + 0.5
        };
        let changes = measured.any(|other| !is_alike(&other))
            || is_interrupted(plan, &description.stages[..place], |other| is_alike(&other))
            || has_other_pace(&description, stage, shortest_ttl_s(&streams))
            || !is_warmed_up && streams.all.iter().any(is_one_pass);
        let described = describe(&mut description, &streams);
        let space_of = |stream: &Stream| description.effects.shapes[stream.shape].space;
        let space_names = plan.keys.spaces.iter().map(|space| space.name.clone());
        Some(Self {
            spaces: streams.all.iter().map(space_of).collect(),
            space_names: space_names.collect(),
            reply_bytes: super::reply_bytes(&described),
            size_variation: described.iter().map(size_variation).fold(0.0, f64::max),
            fills: plan.existing_keys.is_none() && stores_after_misses(&streams),
            patterns: described
                .into_iter()
                .zip(&streams.all)
                .map(pattern)
                .collect(),
            phase: sender.phase,
            per_s: sender.per_s,
            has_rate: sender.load.is_open_loop()
                || plan.has_given_rate()
                || plan.is_traffic_phase(sender.phase),
            seconds: sender.seconds,
            warmed_s,
            changes,
            obstacle: streams.obstacle,
        })
    }

    /// Returns by how much the `hit_ratio` of a full cache with this number of `keys` varies with the seed, as a standard error. The
    /// seed decides which keys get large values, and so how many keys fit. A miniature gives the mean over all seeds.
    pub(crate) fn chance_of_sizes(&self, keys: f64, hit_ratio: f64) -> f64 {
        // The relative standard error of the mean size is also that of the number of keys that fit. The smaller of the shares of hits and
        // misses changes at most in proportion to that number.
        let keys_error = self.size_variation / keys.max(1.0).sqrt();
        keys_error * hit_ratio.min(1.0 - hit_ratio)
    }
}

fn size_variation(pattern: &DescribedPattern) -> f64 {
    let bytes = &pattern.key_bytes;
    let mean = bytes.iter().sum::<f64>() / bytes.len() as f64;
    let squares: f64 = bytes.iter().map(|size| (size - mean).powi(2)).sum();
    (squares / bytes.len() as f64).sqrt() / mean
}

fn stores_after_misses(streams: &Streams) -> bool {
    let is_only_saved = |stream: &Stream| stream.is_saved && stream.reads();
    !streams.all.iter().any(is_only_saved)
        && streams.all.iter().any(|stream| stream.store().is_some())
}

fn busiest_phase(plan: &Plan) -> Option<usize> {
    let stages = stages::of(plan, None);
    let stage = &stages[stages::busiest(plan, &stages)?];
    let reader = stage.iter().find(|sender| sender.load.reads());
    Some(reader.unwrap_or(&stage[0]).phase)
}

fn note_obstacles(streams: &mut Streams, plan: &Plan, stage: &Stage<'_>) {
    let any = |has: fn(&Stream) -> bool| streams.all.iter().any(has);
    let all = [
        (
            plan.is_on_memcached(),
            "the slab classes of memcached are not scaled down",
        ),
        (
            plan.has_key_space_on_one_master(),
            "a hash tag puts a whole key space on one master",
        ),
        (
            plan.reads_from_replicas(),
            "a master evicts without knowing the reads of its replicas",
        ),
        (
            plan.existing_keys.is_some(),
            "its keys are those of a server",
        ),
        (
            !stores_after_misses(streams),
            "nothing stores a key after a miss",
        ),
        (
            any(|stream| usage::Ttls::of(stream.ttl()).jitter > JITTER_MAX),
            "its TTLs vary widely",
        ),
        (
            stage.iter().filter(|sender| sender.load.reads()).count() > 1,
            "several phases read at the same time",
        ),
    ];
    all.into_iter()
        .for_each(|(applies, obstacle)| streams.note(applies, obstacle));
}

fn describe(description: &mut Description<'_>, streams: &Streams) -> Vec<DescribedPattern> {
    let Description { plan, effects, .. } = description;
    let describe = |stream: &Stream| {
        let name = effects.name(stream.shape, stream.keys.start);
        key_patterns::pattern(plan, effects, &[stream], &[name])
    };
    streams.all.iter().map(describe).collect()
}

fn pattern((described, stream): (DescribedPattern, &Stream)) -> Pattern {
    let bytes = &described.key_bytes;
    let mean = |bytes: &[f64]| bytes.iter().sum::<f64>() / bytes.len() as f64;
    let parts = SIZES.min(bytes.len());
    let sizes = (0..parts).map(|part| {
        mean(&bytes[part * bytes.len() / parts..(part + 1) * bytes.len() / parts]) as u32
    });
    let shape = Shape {
        value_bytes: sizes.map(|size| size.saturating_sub(1)).collect(),
        memory_bytes: mean(bytes),
        ..Shape::default()
    };
    let mut pattern = Pattern::new(shape, described.usage, described.classes);
    pattern.part_of_pass = stream.part_of_pass;
    if stream.is_saved && !stream.reads() {
        pattern.is_preloaded = true;
        pattern.classes = pattern
            .classes
            .iter()
            .map(|class| Class {
                keys: stream.loaded,
                ..*class
            })
            .collect();
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_save_is_a_change_only_after_the_traffic_has_begun() {
        let read = "read: { keys: 0..100, order: zipfian, on_miss: set, count: 1k }";
        let save = "save: { keys: 100..900 }";
        let changes = |phases: [&str; 3]| {
            let plan =
                cachebench_workload::parse(&format!("keys: 900\nphases: [{}]", phases.join(", ")))
                    .unwrap();
            SteadyTraffic::of(plan.first(), None, Some(2), 1000.0)
                .unwrap()
                .changes
        };
        assert!(changes([read, save, read]));
        assert!(!changes([save, read, read]));
        assert!(!changes([
            read,
            "save: { keys: 100..900, warm_up: true }",
            read
        ]));
    }
}
