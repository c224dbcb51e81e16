//! The type and the memory of the keys that a workload writes.

use super::probe::{Numbers, Probe, Sent};
use crate::key_forms::KeyForm;
use cachebench_traces::execution::KeyState;

/// Collections whose elements have lengths with so many equal leading bits count with the same memory, which is within 2%.
const LENGTH_BITS: u32 = 7;

/// The keys with one form of name in one key space.
#[derive(Debug, Clone)]
pub struct KeyShape {
    pub form: KeyForm,
    pub space: usize,
    pub(super) named: Named,
    /// The request that creates such a key, and the key afterwards.
    pub(super) created: Option<(Sent, KeyState)>,
    pub(super) may_lack_ttl: bool,
    /// Whether the commands read it as a collection, but none writes it.
    pub has_unknown_size: bool,
    /// Present if it is a string with the value of the requested key: by how much its name is longer than that key's.
    pub(super) string_name_bytes: Option<isize>,
    /// The memory by the length of the name, the rounded length of the values, and whether the key has a TTL.
    pub(super) measured: foldhash::HashMap<(usize, u64, bool), u32>,
}

/// A command, and the place of a key among those that it names.
#[derive(Debug, Clone, Copy)]
pub(super) struct Named {
    pub(super) command: Sent,
    pub(super) place: usize,
}

impl Named {
    pub(super) fn name(self, probe: &mut Probe, key: u64, numbers: Numbers) -> Vec<u8> {
        let names = probe.names(
            Sent {
                key,
                ..self.command
            },
            numbers,
        );
        names.into_iter().nth(self.place).unwrap_or_default()
    }
}

impl KeyShape {
    /// The reply to TYPE.
    pub fn type_name(&self) -> &'static str {
        self.created.map_or("string", |(_, state)| state.type_name)
    }

    /// The number of values in a key.
    pub fn elements(&self) -> u64 {
        match self.created {
            Some((_, state)) if state.type_name != "string" => state.length,
            _ => self.string_name_bytes.is_some().into(),
        }
    }

    /// Writes the key for the requested `key`, unless it exists, and gives it a TTL. Returns its name.
    pub(super) fn create(&self, probe: &mut Probe, key: u64, ttl_ms: Option<u64>) -> Vec<u8> {
        let name = self.named.name(probe, key, Numbers::Lowest);
        match self.created {
            _ if probe.observed(&name).exists => {}
            Some((sent, _)) => probe.send(Sent { key, ..sent }, Numbers::Lowest),
            None => probe.execute(&[b"SET", &name, b"1"]),
        }
        probe.set_ttl(&name, ttl_ms);
        name
    }

    #[inline]
    pub(super) fn bytes(
        &mut self,
        probe: &mut Probe,
        key: u64,
        name_bytes: usize,
        value_bytes: u64,
        has_ttl: bool,
    ) -> u32 {
        if let Some(more) = self.string_name_bytes {
            return probe.sizes.key_bytes(
                name_bytes.saturating_add_signed(more) as u64,
                value_bytes,
                has_ttl,
            );
        }
        let step = 1 << (u64::BITS - value_bytes.leading_zeros()).saturating_sub(LENGTH_BITS);
        let kind = (name_bytes, (value_bytes + step - 1) & !(step - 1), has_ttl);
        if let Some(bytes) = self.measured.get(&kind) {
            return *bytes;
        }
        probe.remove_all();
        let name = self.create(probe, key, has_ttl.then_some(1));
        *self
            .measured
            .entry(kind)
            .or_insert(probe.observed(&name).bytes)
    }
}
