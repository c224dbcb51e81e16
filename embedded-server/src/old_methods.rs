//! The names that public methods had before they were renamed, so that programs that use them still compile.

#![allow(
    missing_docs,
    reason = "each method is documented under its present name"
)]

#[doc(hidden)]
impl crate::Server {
    pub fn begin_pause(&mut self, mode: crate::pause::Paused, until_ms: i64) {
        self.pause_clients(mode, until_ms);
    }
    pub fn end_pause(&mut self) {
        self.unpause_clients();
    }
    pub fn ends_in_ms(&self) -> Option<i64> {
        self.shutdown_in_ms()
    }
}

#[doc(hidden)]
impl crate::client::Address {
    pub fn is_near(&self) -> bool {
        self.is_local()
    }
}

#[doc(hidden)]
impl crate::cluster::Cluster {
    pub fn cede_slots(
        &mut self,
        slots: &crate::cluster::SlotSet,
        to: crate::cluster::NodeId,
        epoch: u64,
    ) {
        self.transfer_slots(slots, to, epoch);
    }
    pub fn check_take(
        &self,
        slots: &crate::cluster::SlotSet,
        source: crate::cluster::NodeId,
    ) -> Result<(), crate::cluster::MigrationError> {
        self.check_claim(slots, source)
    }
    pub fn finish(&mut self) -> Vec<crate::cluster::Action> {
        self.take_actions()
    }
    pub fn grant_slots(
        &mut self,
        slots: &crate::cluster::SlotSet,
    ) -> Result<u64, crate::cluster::MigrationError> {
        self.offer_slots(slots)
    }
    pub fn keep_slots(&mut self, slots: &crate::cluster::SlotSet) {
        self.withdraw_offer(slots);
    }
    pub fn observe(&mut self, replication: crate::cluster::Local) {
        self.set_replication_status(replication);
    }
    pub fn take_slots(&mut self, slots: &crate::cluster::SlotSet, epoch_of_source: u64) -> u64 {
        self.claim_slots(slots, epoch_of_source)
    }
}

#[doc(hidden)]
impl crate::cluster::NodeFlags {
    pub const fn and(self, other: Self) -> Self {
        self.union(other)
    }
    pub const fn any(self, other: Self) -> bool {
        self.intersects(other)
    }
    pub const fn only(self, other: Self) -> Self {
        self.intersection(other)
    }
}

#[doc(hidden)]
impl crate::cluster::SlotSet {
    pub fn has(&self, slot: crate::cluster::Slot) -> bool {
        self.contains(slot)
    }
    pub fn without(&self, other: &Self) -> Self {
        self.difference(other)
    }
}

#[doc(hidden)]
impl crate::cluster::Table {
    pub fn assigned(&self) -> crate::cluster::SlotSet {
        crate::cluster::SlotSet::all()
            .iter()
            .filter(|slot| self.owner(*slot).is_some())
            .collect()
    }
    pub fn head(&self, key: crate::cluster::PeerKey) -> crate::cluster::PeerKey {
        self.shard_master(key)
    }
    pub fn serving(&self) -> impl Iterator<Item = &crate::cluster::Peer> {
        self.masters_with_slots()
    }
}

#[doc(hidden)]
impl crate::keyspace::Keyspace {
    pub fn advance_cut(&mut self, id: crate::keyspace::CutId, bytes: usize) -> bool {
        self.advance_snapshot(id, bytes)
    }
    pub fn begin_cut(&mut self, writer: crate::rdb::file::Writer) -> crate::keyspace::CutId {
        self.begin_snapshot(writer)
    }
    pub fn bury(&mut self, db: crate::keyspace::Db, key: &[u8]) {
        self.expire_if_due(db, key);
    }
    pub fn cut_writer(
        &mut self,
        id: crate::keyspace::CutId,
    ) -> Option<&mut crate::rdb::file::Writer> {
        self.snapshot_writer(id)
    }
    pub fn dbs(&self) -> impl Iterator<Item = crate::keyspace::Db> + use<> {
        self.databases()
    }
    pub fn end_cut(&mut self, id: crate::keyspace::CutId) {
        self.end_snapshot(id);
    }
    pub fn has_passed(&self, deadline_ms: i64) -> bool {
        self.expires_at_once(deadline_ms)
    }
    pub fn index_slots(&mut self, slots: u16, slot_of: crate::keyspace::SlotOf) {
        self.enable_slot_index(slots, slot_of);
    }
    pub fn next_event(&mut self) -> Option<crate::keyspace::Event> {
        self.next_removed_key()
    }
    pub fn record_events(&mut self, on: bool) {
        self.record_removed_keys(on);
    }
    pub fn set_beside(&mut self, bytes: u64) {
        self.set_outside_memory(bytes);
    }
    pub fn set_held(&mut self, on: bool) {
        self.pause_expiration_and_eviction(on);
    }
    pub fn set_overdrawing(&mut self, on: bool) {
        self.set_ignore_maxmemory(on);
    }
    pub fn suspend_deaths(&mut self) {
        self.suspend_expiration();
    }
}

#[doc(hidden)]
impl crate::resp::Reply {
    pub fn set_ceiling(&mut self, bytes: usize) {
        self.set_limit(bytes);
    }
}

#[doc(hidden)]
impl crate::types::Hash {
    pub fn deadline(&self, field: &[u8]) -> Option<u64> {
        self.expire_time(field)
    }
    pub fn next_deadline(&self) -> Option<u64> {
        self.next_expire_time()
    }
    pub fn purge(&mut self, now: u64, most: usize) -> usize {
        self.remove_expired(now, most)
    }
    pub fn set_deadline(
        &mut self,
        field: &[u8],
        at: Option<u64>,
        limits: &crate::types::Limits,
    ) -> bool {
        self.set_expire_time(field, at, limits)
    }
}

#[doc(hidden)]
impl crate::types::SortedSet {
    pub fn as_tree(limits: &crate::types::Limits) -> Self {
        Self::with_skiplist_encoding(limits)
    }
    pub fn settle(&mut self, limits: &crate::types::Limits) {
        self.shrink_to_encoding(limits);
    }
}

#[doc(hidden)]
impl crate::types::Stream {
    pub fn put_group(&mut self, name: &[u8], group: crate::types::stream::Group) {
        self.attach_group(name, group);
    }
    pub fn take_group(&mut self, name: &[u8]) -> Option<crate::types::stream::Group> {
        self.detach_group(name)
    }
}

#[doc(hidden)]
impl crate::types::Value {
    pub fn is_spread(&self) -> bool {
        self.needs_prefetch()
    }
}

#[doc(hidden)]
impl crate::types::stream::Group {
    pub fn ensure_consumer(
        &mut self,
        name: &[u8],
        now: u64,
    ) -> (crate::types::stream::ConsumerId, bool) {
        self.get_or_create_consumer(name, now)
    }
    pub fn saw_consumer(&mut self, id: crate::types::stream::ConsumerId, now: u64) {
        self.update_seen_time(id, now);
    }
}
