//! Consumer groups of a stream, with the pending entries list: the entries that were delivered to a consumer and not acknowledged
//! yet.

use super::StreamId;
use eviction::alloc_size::heap_bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Estimated memory of a pending entry in bytes: its share of the nodes of two B-trees.
const PENDING_BYTES: usize = 104;
/// Estimated memory of a consumer in bytes, without its name.
const CONSUMER_BYTES: usize = 128;

/// The number that identifies a consumer within its group. After the consumer is deleted, a new one can get the same
/// number.
pub(crate) type ConsumerId = u32;

/// A pending entry of a stream: an entry that was delivered to a consumer and not acknowledged yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pending {
    /// The consumer to which the entry was last delivered.
    pub consumer: ConsumerId,
    /// The time of the last delivery in Unix milliseconds.
    pub delivered_at: u64,
    /// How often the entry was delivered to a consumer.
    pub deliveries: u64,
}

/// A consumer of a group.
#[derive(Debug, Clone)]
pub struct Consumer {
    name: Box<[u8]>,
    /// The time of the last command from this consumer, in Unix milliseconds.
    pub seen_at: u64,
    pending: BTreeSet<StreamId>,
}

impl Consumer {
    /// Returns the name of the consumer.
    pub fn name(&self) -> &[u8] {
        &self.name
    }

    /// Returns the IDs of the pending entries of the consumer, in order.
    pub fn pending(&self) -> &BTreeSet<StreamId> {
        &self.pending
    }
}

/// A consumer group of a stream.
#[derive(Debug, Clone, Default)]
pub struct Group {
    /// The last ID that was delivered to the group.
    pub last_id: StreamId,
    /// The number of entries from the start of the stream up to `last_id`, or `None` if it is unknown. XINFO GROUPS shows it as
    /// `entries-read`.
    pub entries_read: Option<u64>,
    pending: BTreeMap<StreamId, Pending>,
    consumers: Vec<Option<Consumer>>,
    /// The numbers of deleted consumers, which new consumers of the group will get.
    free: Vec<ConsumerId>,
    by_name: BTreeMap<Box<[u8]>, ConsumerId>,
    name_bytes: usize,
}

impl Group {
    /// Creates a consumer group that will receive the stream entries after `last_id`.
    pub fn new(last_id: StreamId, entries_read: Option<u64>) -> Self {
        Group {
            last_id,
            entries_read,
            ..Group::default()
        }
    }

    /// Returns the heap memory of the consumer group in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.pending.len() * PENDING_BYTES
            + self.by_name.len() * CONSUMER_BYTES
            + self.name_bytes
            + heap_bytes(self.consumers.capacity() * size_of::<Option<Consumer>>())
    }

    /// Returns the pending entries of all consumers, in the order of their IDs.
    pub fn pending(&self) -> &BTreeMap<StreamId, Pending> {
        &self.pending
    }

    /// Returns the consumers in the order of their names.
    pub(crate) fn consumers(&self) -> impl Iterator<Item = &Consumer> {
        self.by_name.values().filter_map(|&id| self.consumer(id))
    }

    /// Returns the number of consumers in the group.
    pub(crate) fn consumer_count(&self) -> usize {
        self.by_name.len()
    }

    /// Returns the number that identifies the consumer with this name, or `None` if the group has no such consumer.
    pub(crate) fn find_consumer(&self, name: &[u8]) -> Option<ConsumerId> {
        self.by_name.get(name).copied()
    }

    /// Returns the consumer that has this number in the group.
    pub fn consumer(&self, id: ConsumerId) -> Option<&Consumer> {
        self.consumers.get(id as usize)?.as_ref()
    }

    /// Records that a command from this consumer arrived at `now`, in Unix milliseconds.
    pub(crate) fn update_seen_time(&mut self, id: ConsumerId, now: u64) {
        if let Some(Some(consumer)) = self.consumers.get_mut(id as usize) {
            consumer.seen_at = now;
        }
    }

    /// Returns the number that identifies the consumer with this name, and whether this call created the consumer.
    pub(crate) fn get_or_create_consumer(&mut self, name: &[u8], now: u64) -> (ConsumerId, bool) {
        if let Some(id) = self.find_consumer(name) {
            return (id, false);
        }
        let consumer = Consumer {
            name: name.into(),
            seen_at: now,
            pending: BTreeSet::new(),
        };
        let id = self
            .free
            .pop()
            .unwrap_or(self.consumers.len() as ConsumerId);
        match self.consumers.get_mut(id as usize) {
            Some(slot) => *slot = Some(consumer),
            None => self.consumers.push(Some(consumer)),
        }
        self.by_name.insert(name.into(), id);
        self.name_bytes += 2 * heap_bytes(name.len());
        (id, true)
    }

    /// Deletes a consumer and its pending entries. Returns the number of these entries, or `None` if the consumer does
    /// not exist.
    pub(crate) fn remove_consumer(&mut self, name: &[u8]) -> Option<usize> {
        let id = self.by_name.remove(name)?;
        let consumer = self.consumers.get_mut(id as usize)?.take()?;
        self.free.push(id);
        self.name_bytes -= 2 * heap_bytes(name.len());
        for entry in &consumer.pending {
            self.pending.remove(entry);
        }
        Some(consumer.pending.len())
    }

    /// Makes an entry pending for the consumer that `pending` names, and no longer for any other consumer.
    pub fn assign(&mut self, entry: StreamId, pending: Pending) {
        let before = self.pending.insert(entry, pending);
        if let Some(before) = before.filter(|before| before.consumer != pending.consumer)
            && let Some(Some(consumer)) = self.consumers.get_mut(before.consumer as usize)
        {
            consumer.pending.remove(&entry);
        }
        if let Some(Some(consumer)) = self.consumers.get_mut(pending.consumer as usize) {
            consumer.pending.insert(entry);
        }
    }

    /// Removes a stream entry from the pending entries of the group, as XACK does. Returns whether the entry was
    /// pending.
    pub(crate) fn acknowledge(&mut self, entry: StreamId) -> bool {
        let Some(pending) = self.pending.remove(&entry) else {
            return false;
        };
        if let Some(Some(consumer)) = self.consumers.get_mut(pending.consumer as usize) {
            consumer.pending.remove(&entry);
        }
        true
    }

    /// Returns the pending entries in a range of IDs, in order. If `consumer` is set, only the pending entries of this
    /// consumer are returned.
    pub(crate) fn pending_in(
        &self,
        ids: RangeInclusive<StreamId>,
        consumer: Option<ConsumerId>,
    ) -> impl Iterator<Item = (StreamId, Pending)> {
        let empty = ids.is_empty();
        let of_one = consumer.and_then(|id| self.consumer(id)).filter(|_| !empty);
        let of_all = (consumer.is_none() && !empty).then_some(&self.pending);
        let of_one = of_one.into_iter().flat_map({
            let ids = ids.clone();
            move |consumer| consumer.pending.range(ids.clone())
        });
        let of_one = of_one.filter_map(|id| Some((*id, *self.pending.get(id)?)));
        let of_all = of_all
            .into_iter()
            .flat_map(move |pending| pending.range(ids.clone()));
        of_one.chain(of_all.map(|(id, pending)| (*id, *pending)))
    }
}

#[cfg(test)]
mod tests {
    use super::{Group, Pending, StreamId};
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    #[derive(Debug, Clone)]
    enum Op {
        Assign(u64, u8),
        Acknowledge(u64),
        RemoveConsumer(u8),
    }

    fn op() -> impl Strategy<Value = Op> {
        prop_oneof![
            4 => (0u64..30, 0u8..4).prop_map(|(id, who)| Op::Assign(id, who)),
            2 => (0u64..30).prop_map(Op::Acknowledge),
            1 => (0u8..4).prop_map(Op::RemoveConsumer),
        ]
    }

    proptest! {
        #[test]
        fn every_pending_entry_has_one_consumer(ops in prop::collection::vec(op(), 1..100)) {
            let (mut group, mut owners) = (Group::default(), BTreeMap::new());
            for op in ops {
                match op {
                    Op::Assign(id, who) => {
                        let (consumer, _) = group.get_or_create_consumer(&[who], 0);
                        let pending = Pending { consumer, delivered_at: id, deliveries: 1 };
                        group.assign(StreamId::new(id, 0), pending);
                        owners.insert(id, who);
                    }
                    Op::Acknowledge(id) => {
                        prop_assert_eq!(group.acknowledge(StreamId::new(id, 0)), owners.remove(&id).is_some());
                    }
                    Op::RemoveConsumer(who) => {
                        let known = group.find_consumer(&[who]).is_some();
                        let before = owners.len();
                        owners.retain(|_, owner| *owner != who);
                        prop_assert_eq!(group.remove_consumer(&[who]), known.then_some(before - owners.len()));
                    }
                }
                let all: BTreeMap<_, _> = group.pending_in(StreamId::MIN..=StreamId::MAX, None)
                    .map(|(id, pending)| (id.ms, group.consumer(pending.consumer).unwrap().name()[0]))
                    .collect();
                prop_assert_eq!(&all, &owners);
                for consumer in group.consumers() {
                    let id = group.find_consumer(consumer.name());
                    let own: Vec<_> = group.pending_in(StreamId::new(5, 0)..=StreamId::new(20, 0), id).map(|(id, _)| id.ms).collect();
                    let expected: Vec<_> = owners.range(5..=20).filter(|(_, who)| **who == consumer.name()[0]).map(|(id, _)| *id).collect();
                    prop_assert_eq!(own, expected);
                }
            }
        }
    }
}
