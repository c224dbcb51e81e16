//! Moves hash slots with their keys between the nodes of a running cluster, one slot after another.

use std::ops::Range;
use std::time::Duration;

use super::admin_connection::{Control, Info};
use super::cluster_faults::Wait;
use super::error::TargetError;
use cachebench_loadgen::server_address::Peer;

/// Number of keys per MIGRATE command, the same as in redis-cli.
const KEYS: &str = "10";
/// Timeout of a MIGRATE command in milliseconds.
const PATIENCE_MS: &str = "5000";

/// The source node or the target node of a move of slots.
pub(super) struct End {
    pub(super) address: Peer,
    pub(super) control: Control,
    pub(super) id: String,
}

impl End {
    pub(super) fn new(address: Peer, mut control: Control) -> Result<Self, TargetError> {
        let id = control.ask(&["CLUSTER", "MYID"])?;
        Ok(Self {
            address,
            control,
            id,
        })
    }

    /// Returns an error if the node contains keys in databases other than 0, because MIGRATE would not move them.
    fn refuse_other_databases(&mut self) -> Result<(), TargetError> {
        let told: String = self.control.ask(&["INFO", "keyspace"])?;
        match Info::parse(&told).keys_beside(0) {
            0 => Ok(()),
            keys => Err(TargetError::NotAllowed(format!(
                "{} contains {keys} keys in databases other than 0, which MIGRATE would lose; remove the `migrate-slots` event, \
                 or use a server with CLUSTER MIGRATESLOTS (Valkey 9 or later) and allow this user to send it",
                self.address
            ))),
        }
    }
}

/// A move of hash slots between two cluster nodes.
pub(super) struct Reshard<'a> {
    pub(super) source: End,
    pub(super) target: End,
    /// The authentication options of MIGRATE, with which the source node logs in to the target node.
    pub(super) login: &'a [String],
}

impl Reshard<'_> {
    /// Moves one slot after another, like redis-cli: marks the slot on both nodes, moves its keys in small groups, and
    /// assigns the slot to the target node.
    pub(super) fn move_by_key(
        &mut self,
        slots: &Range<u16>,
        wait: &mut Wait<'_>,
    ) -> Result<(), String> {
        for slot in slots.clone() {
            if !wait(Duration::ZERO) {
                let (gone, all) = (slot - slots.start, slots.len());
                return Err(format!(
                    "the phase ended when {gone} of {all} slots had been moved, which stay on their new master; make the phase longer, \
                     or move fewer slots"
                ));
            }
            let refused = self.source.refuse_other_databases();
            refused.map_err(|error| error.to_string())?;
            self.one(&slot.to_string()).map_err(|error| {
                format!(
                    "slot {slot}: {error}. Some of its keys may have moved already; repair the slot with `redis-cli --cluster fix {}`",
                    self.source.address
                )
            })?;
        }
        Ok(())
    }

    fn one(&mut self, slot: &str) -> Result<(), TargetError> {
        let (source, target) = (&mut self.source, &mut self.target);
        let import = ["CLUSTER", "SETSLOT", slot, "IMPORTING", &source.id];
        target.control.ask::<()>(&import)?;
        let migrate = ["CLUSTER", "SETSLOT", slot, "MIGRATING", &target.id];
        source.control.ask::<()>(&migrate)?;
        while self.some_keys(slot)? {}
        // The target node is told first that it owns the slot, because the source node then redirects clients to it.
        // The other nodes learn this from the target node.
        let give = ["CLUSTER", "SETSLOT", slot, "NODE", &self.target.id];
        self.target.control.ask::<()>(&give)?;
        self.source.control.ask(&give)
    }

    /// Moves up to [`KEYS`] keys of a hash slot to the target node. Returns false if the slot was already empty.
    fn some_keys(&mut self, slot: &str) -> Result<bool, TargetError> {
        let look = ["CLUSTER", "GETKEYSINSLOT", slot, KEYS];
        let keys: Vec<Vec<u8>> = self.source.control.ask(&look)?;
        if keys.is_empty() {
            return Ok(false);
        }
        let (host, port) = self.target.address.host_and_port().unwrap_or_default();
        let port = port.to_string();
        let mut migrate = vec!["MIGRATE", &host, &port, "", "0", PATIENCE_MS];
        migrate.extend(self.login.iter().map(String::as_str));
        migrate.push("KEYS");
        let words = migrate.iter().map(|word| word.as_bytes());
        let words: Vec<_> = words.chain(keys.iter().map(Vec::as_slice)).collect();
        self.source.control.send::<()>(&words, "MIGRATE")?;
        Ok(true)
    }
}
