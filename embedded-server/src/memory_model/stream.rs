//! The memory of streams: listpacks in a radix tree, and consumer groups with their pending entries.

use super::{Model, Rules};
use crate::types::Stream;
use crate::types::stream::Group;

/// Number of the newest nodes, and of the oldest pending entries of a group, that are measured. The others count with their mean.
const MEASURED_MAX: usize = 32;
/// The newest node is allocated with this size in bytes, and shrinks when it is full.
const NEWEST_NODE_BYTES: u64 = 4096;

/// Returns the memory of a stream in bytes. `has_spare` is false if it was loaded from a file and has not grown since.
pub(super) fn bytes(rules: &Rules, stream: &Stream, has_spare: bool) -> u64 {
    let model = rules.model;
    let mut sizes = stream.node_bytes().rev().map(|bytes| bytes as u64);
    let spare = match rules.limits.stream_node_max_bytes as u64 {
        _ if !has_spare => 0,
        0 => NEWEST_NODE_BYTES,
        limit => limit.min(NEWEST_NODE_BYTES),
    };
    let newest = sizes.next();
    let newest = newest.map_or(0, |bytes| model.allocated(bytes.max(spare)));
    let full = stream.blocks().saturating_sub(1) as u64;
    let measured = sizes.take(MEASURED_MAX).map(|bytes| model.allocated(bytes));
    let older = measured.sum::<u64>() * full / full.clamp(1, MEASURED_MAX as u64);
    let header = match model {
        Model::Redis88 => 240,
        _ => 160,
    };
    let tree = full * (16 + 2 * model.allocated(24));
    let groups = stream.groups().values();
    let groups: u64 = groups.map(|group| group_bytes(model, group)).sum();
    header + newest + older + tree + groups
}

fn group_bytes(model: Model, group: &Group) -> u64 {
    // Each pending entry is in the radix trees of its group and of its consumer. Redis 8.2 has a third one, for all groups.
    let (own, consumer, entry, trees) = match model {
        Model::Redis70 => (192, 120, 32, 2),
        Model::Redis74 | Model::Valkey91 => (184, 120, 24, 2),
        Model::Redis82 => (184, 160, 104, 3),
        Model::Redis88 => (208, 160, 136, 3),
    };
    let pending = group.pending().len() as u64;
    let ids = || group.pending().keys().take(MEASURED_MAX);
    let pairs = ids().zip(ids().skip(1));
    let milliseconds = 1 + pairs.filter(|(one, next)| one.ms != next.ms).count() as u64;
    // An ID has a leaf and a pointer to it. IDs of the same millisecond share the node for the bytes of their sequence numbers.
    let shared =
        model.allocated(24) * milliseconds * pending / pending.clamp(1, MEASURED_MAX as u64);
    own + consumer * group.consumer_count() as u64
        + entry * pending
        + trees * (27 * pending + shared)
}
