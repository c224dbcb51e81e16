//! Binds the connections of a worker to masters, for a phase whose `cluster_pipeline` is not split.

use std::sync::Arc;

use super::cluster::Map;
use cachebench_model::plan::ClusterPipeline;

/// The slots of each master at the start of a phase. After a failover, the same slots have another master.
#[derive(Debug)]
pub(crate) struct Shards {
    /// The first slot of each range of slots, and the index of its shard. Most clusters have so few that they stay in the processor's
    /// cache, unlike a table of all slots.
    ranges: Vec<(u16, u16)>,
    first_slots: Vec<u16>,
}

impl Shards {
    pub(crate) fn of(map: &Map) -> Self {
        let mut masters = Vec::new();
        let mut first_slots = Vec::new();
        let mut shard = |slot: u16, master: u16| {
            let known = masters.iter().rposition(|known| *known == master);
            known.unwrap_or_else(|| {
                masters.push(master);
                first_slots.push(slot);
                masters.len() - 1
            }) as u16
        };
        let mut ranges: Vec<_> = (0..)
            .zip(map.owners())
            .map(|(slot, master)| (slot, shard(slot, master)))
            .collect();
        ranges.dedup_by_key(|(_, shard)| *shard);
        Self {
            ranges,
            first_slots,
        }
    }

    pub(crate) fn count(&self) -> usize {
        self.first_slots.len()
    }

    #[inline]
    pub(crate) fn of_slot(&self, slot: u16) -> usize {
        let after = self.ranges.partition_point(|(first, _)| *first <= slot);
        self.ranges
            .get(after.wrapping_sub(1))
            .map_or(0, |(_, shard)| usize::from(*shard))
    }
}

/// The shards whose requests a connection sends. It has several only if its worker has fewer connections than there are shards.
#[derive(Debug, Clone)]
pub(crate) struct Binding {
    pub(crate) shards: Arc<Shards>,
    pub(crate) own: Vec<usize>,
}

impl Binding {
    /// Returns an element for each connection of a worker. Its `clients` are numbered among those of all workers, so that the masters
    /// get equal numbers of them.
    pub(crate) fn of_worker(
        map: Option<&Map>,
        pipeline: ClusterPipeline,
        clients: std::ops::Range<usize>,
    ) -> Vec<Option<Self>> {
        let shards = match map {
            Some(map) if pipeline != ClusterPipeline::Split => Arc::new(Shards::of(map)),
            _ => return vec![None; clients.len()],
        };
        let count = shards.count();
        let connections = match pipeline {
            ClusterPipeline::EachMaster => clients.len() * count,
            ClusterPipeline::OneMaster | ClusterPipeline::Split => clients.len(),
        };
        let bind = |connection: usize| {
            let own = if connections < count {
                (connection..count).step_by(connections).collect()
            } else {
                vec![(clients.start + connection) % count]
            };
            (count > 1).then(|| Self {
                shards: Arc::clone(&shards),
                own,
            })
        };
        (0..connections).map(bind).collect()
    }

    /// Returns a slot of each of the connection's shards.
    pub(crate) fn slots(&self) -> Vec<u16> {
        self.own
            .iter()
            .map(|shard| self.shards.first_slots[*shard])
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server_address::Peer;

    fn bound(pipeline: ClusterPipeline, clients: std::ops::Range<usize>) -> Vec<Vec<u16>> {
        let node = |port: u16| Peer::announced("127.0.0.1", port);
        let ranges = [
            (0..=9, node(1)),
            (10..=19, node(2)),
            (20..=29, node(1)),
            (30..=16_383, node(3)),
        ];
        let bindings = Binding::of_worker(Map::new(&ranges).as_ref(), pipeline, clients);
        if let Some(Some(Binding { shards, .. })) = bindings.first() {
            assert_eq!(
                [0, 9, 10, 29, 30, 16_383].map(|slot| shards.of_slot(slot)),
                [0, 0, 1, 0, 2, 2]
            );
        }
        bindings
            .iter()
            .map(|one| one.as_ref().map(Binding::slots).unwrap_or_default())
            .collect()
    }

    #[test]
    fn clients_take_the_masters_in_turn_and_leave_none_out() {
        assert_eq!(
            bound(ClusterPipeline::OneMaster, 4..8),
            [[10], [30], [0], [10]]
        );
        assert_eq!(
            bound(ClusterPipeline::OneMaster, 0..2),
            [vec![0, 30], vec![10]]
        );
        assert_eq!(
            bound(ClusterPipeline::EachMaster, 0..2),
            [[0], [10], [30], [0], [10], [30]]
        );
        assert_eq!(bound(ClusterPipeline::Split, 0..2), [[0; 0]; 2]);
    }
}
