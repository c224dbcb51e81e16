//! Asks the servers for the sizes of the keys that their logs read most often.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use super::node::THOROUGH;
use super::server::GROUP_KEYS_MAX;
use super::topology::{Topology, without_advice};
use cachebench_loadgen::resp::value::Value;
use cachebench_model::command_table::Command;
use cachebench_model::key_use::HotKey;
use cachebench_targets::TargetError;
use cachebench_traces::key_uses::key_uses;
use cachebench_traces::reduce::lines::StoredNames;
use cachebench_traces::trace::{Action, Format, Key, Request, Trace};
use cachebench_traffic::belady::Use;

/// The number of keys that are asked for. They take as many commands as one second of sampling.
const KEYS_MAX: usize = 500;
/// Only the start of each log is read. A key with a thousandth of the commands is among these 200 times.
const COMMANDS_MAX: usize = 200_000;

/// The index of a master, a database, and the name of a key in it.
pub type Place = (usize, u32, Vec<u8>);

/// How often the start of a log uses each key.
#[derive(Default)]
pub struct KeyReads {
    whole_reads: BTreeMap<Place, u32>,
    uses: BTreeMap<Place, u32>,
    commands: usize,
}

impl KeyReads {
    /// Counts the commands at the start of the `log` of one server.
    pub fn of_log(log: impl Read + Send + 'static) -> Self {
        let mut reads = Self::default();
        // Whoever uses the log reports what is wrong with it.
        if let Ok(mut trace) = Trace::new("", log, &Format::Monitor) {
            while !reads.is_complete()
                && let Ok(Some(request)) = trace.next()
                && let Action::Command(words) = request.action
            {
                reads.add(0, request.database, words);
            }
        }
        reads
    }

    /// Whether the start of the log has been counted.
    pub(crate) fn is_complete(&self) -> bool {
        self.commands >= COMMANDS_MAX
    }

    /// Counts an application's command to a `master` or to one of its replicas. Only reads of whole values tell that a key's size
    /// matters: the size of a hash says nothing about HGET.
    pub(crate) fn add(&mut self, master: usize, database: u32, words: &[Vec<u8>]) {
        self.commands += 1;
        let Some(command) = Command::of(words) else {
            return;
        };
        let is_whole = command.returns_whole_value(words);
        let request = Request {
            at_ns: 0,
            database,
            action: Action::Command(words),
        };
        key_uses(&request, &mut |used| {
            if let Key::Name(name) = used.key {
                let place = (master, database, name.to_vec());
                if is_whole && matches!(used.used, Some(Use::Read)) {
                    *self.whole_reads.entry(place.clone()).or_default() += 1;
                }
                *self.uses.entry(place).or_default() += 1;
            }
        });
    }

    /// Adds the counts of another log.
    pub fn merge(&mut self, other: Self) {
        for (place, reads) in other.whole_reads {
            *self.whole_reads.entry(place).or_default() += reads;
        }
        for (place, uses) in other.uses {
            *self.uses.entry(place).or_default() += uses;
        }
    }

    /// The keys that the logs name most often, with any command.
    pub fn most_named(&self) -> Vec<Place> {
        let repeated = self.uses.iter().filter(|(_, uses)| **uses > 1);
        let ranked = BTreeSet::from_iter(repeated.map(|(place, uses)| (Reverse(uses), place)));
        ranked
            .into_iter()
            .take(KEYS_MAX)
            .map(|(_, place)| place.clone())
            .collect()
    }

    /// Returns the hottest keys that still exist, the hottest first, or a remark if a server cannot be asked.
    pub fn sizes(self, topology: &Topology, names: &StoredNames) -> Result<Vec<HotKey>, String> {
        self.ask(topology, names).map_err(|error| {
            format!(
                "The sizes of the most read keys are unknown: {}.",
                without_advice(&error)
            )
        })
    }

    fn ask(self, topology: &Topology, names: &StoredNames) -> Result<Vec<HotKey>, TargetError> {
        let repeated = self.whole_reads.into_iter().filter(|(_, reads)| *reads > 1);
        let hottest = BTreeSet::from_iter(repeated.map(|(key, reads)| (Reverse(reads), key)));
        let mut by_database = BTreeMap::<_, Vec<_>>::new();
        for (rank, (_, (master, database, name))) in (0..KEYS_MAX).zip(hottest) {
            by_database
                .entry((master, database))
                .or_default()
                .push((rank, name));
        }
        let mut sized = vec![None; KEYS_MAX];
        for ((master, database), keys) in by_database {
            let (mut control, database) =
                (topology.servers[master].connect()?, database.to_string());
            for group in keys.chunks(GROUP_KEYS_MAX as usize) {
                let mut commands = vec![vec![&b"SELECT"[..], database.as_bytes()]];
                commands.extend(group.iter().map(|(_, name)| {
                    vec![&b"MEMORY"[..], b"USAGE", name, THOROUGH[0], THOROUGH[1]]
                }));
                let replies = control.pipeline(&commands, "MEMORY USAGE")?;
                for ((rank, name), reply) in group.iter().zip(replies.iter().skip(1)) {
                    if let Value::Integer(bytes) = reply {
                        sized[*rank] = Some(HotKey {
                            checksum: HotKey::checksum(&names.of(name)),
                            memory_bytes: bytes.unsigned_abs(),
                        });
                    }
                }
            }
        }
        Ok(sized.into_iter().flatten().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reads_of_whole_values_count() {
        let commands = [
            "GET a",
            "MGET a b",
            "GETEX a EX 9",
            "HGET c field",
            "LRANGE d 0 -1",
            "LRANGE e 0 9",
            "SET f 1",
        ];
        let log = commands.map(|command| {
            format!(
                "1700000000.000001 [0 10.0.0.1:1] \"{}\"\n",
                command.replace(' ', "\" \"")
            )
        });
        let reads = KeyReads::of_log(std::io::Cursor::new(log.concat()));
        let counted = reads
            .whole_reads
            .iter()
            .map(|((.., name), reads)| (char::from(name[0]), *reads));
        assert_eq!(Vec::from_iter(counted), [('a', 3), ('b', 1), ('d', 1)]);
    }
}
