//! The commands that create the keys with which a replay starts.

use super::{Added, Asked, Playing, Script, Sink};
use crate::key_uses::number;
use crate::reactions::initial::InitialKey;
use crate::reactions::uses::some;
use crate::reactions::{Cue, State};
use crate::trace::Exchange;
use crate::trace::replayed::{Fill, Replayed, shorten_ttls};
use cachebench_model::command_table::Command;

type Words = Vec<Vec<u8>>;

impl Script {
    /// Passes on the writes of the next key that existed before the log. Returns false if none is left.
    pub fn next_initial_key(&mut self, send: &mut dyn Sink) -> bool {
        let Some(&key) = self.reactions.initial.keys.get(self.position.initial_keys) else {
            return false;
        };
        self.position.initial_keys += 1;
        if key.lookup < self.reactions.log.uses_before(self.settings.limit) {
            self.play(send, |playing, send| playing.send_initial(key, send));
        }
        true
    }
}

impl Playing<'_> {
    fn send_initial(&self, key: InitialKey, send: &mut dyn Sink) {
        let log = &self.reactions.log;
        let (commands, has_default_size) = match self.imitated(key) {
            Some(commands) => (commands, false),
            None => self.filled(key),
        };
        for one in commands.iter().filter_map(|words| self.for_key(key, words)) {
            let cue = Cue {
                is_added: true,
                is_initial: true,
                has_default_size,
                ..Cue::default()
            };
            self.send_sized(&one, cue, Some(log.keys.name(log[key.lookup].key)), send);
        }
    }

    /// The writes of the log that stand for the key; none if there are none, or if they need other keys.
    fn imitated(&self, key: InitialKey) -> Option<Vec<Words>> {
        let log = &self.reactions.log;
        let own = log[key.lookup].key;
        // A reply tells more about a collection than a later write does.
        let has_reply = log
            .replied_fills
            .get(&key.lookup)
            .is_some_and(Fill::has_size);
        let is_refill = |write: u32| log[write].key == own && some(log[write].cause).is_some();
        let example = key.write.filter(|write| !has_reply || is_refill(*write))?;
        let asked = Asked {
            like: key.lookup,
            key: own,
            number: 0,
            leader: own,
            depth: 0,
        };
        let imitated = |like| {
            let (mut words, mut keys) = (Vec::new(), Vec::new());
            let added = Added {
                asked,
                state: State::Missing,
                like,
                example,
                refill: None,
                form: None,
                renews: false,
            };
            self.imitate(added, &mut words, &mut keys);
            shorten_ttls(&mut words, |full_ms| key.ttl_ms.unwrap_or(full_ms));
            (keys == [1]).then_some(words)
        };
        log.group(example).map(imitated).collect()
    }

    /// The writes of a value such as the lookup asks for, and whether it has the size of the workload's `values`.
    fn filled(&self, key: InitialKey) -> (Vec<Words>, bool) {
        let (log, values) = (&self.reactions.log, &self.settings.values);
        let (lookup, mut words) = (&log[key.lookup], Vec::new());
        let name = log.keys.name(lookup.key);
        log.forms.write(lookup.form, name, &mut words);
        let replied = log.replied_fills.get(&key.lookup).cloned();
        let fill = replied
            .or_else(|| self.for_key(key, &words)?.fill(0))
            .unwrap_or(Fill::STRING);
        let length = some(lookup.size).map(|length| length as usize);
        let value = |length| {
            let mut value = Vec::with_capacity(length);
            values.append_of_length(number(name), length, &mut value);
            value
        };
        let bytes = length.unwrap_or_else(|| values.length(number(name)));
        let (ttl_ms, mut commands) = (key.ttl_ms.unwrap_or(self.settings.ttl_ms), Vec::new());
        fill.commands(name, (bytes, ttl_ms), value, &mut |words| {
            commands.push(Vec::from_iter(words.iter().map(|word| word.to_vec())));
        });
        (commands, length.is_none() && !fill.has_size())
    }

    fn for_key<'w>(&self, key: InitialKey, words: &'w [Vec<u8>]) -> Option<Replayed<'w>> {
        let log = &self.reactions.log;
        Some(Replayed {
            number: 0,
            at_ns: 0,
            database: log.keys.database(log[key.lookup].key),
            words,
            command: Command::of(words)?,
            keys: &[1],
            exchange: Exchange::default(),
        })
    }
}
