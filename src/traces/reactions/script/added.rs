//! Sends the commands that a replay adds to a log. Each imitates a recorded one, with the names and the size that fit its lookup.

use super::{Added, Asked, DEPTH_MAX, Interned, Playing, Sink};
use crate::reactions::renaming::{rename_fields, renamed};
use crate::reactions::uses::{Act, some};
use crate::reactions::{Cue, forms};
use crate::trace::Exchange;
use crate::trace::replayed::Replayed;
use cachebench_model::command_table::Flag;

impl Playing<'_> {
    #[inline]
    pub(super) fn send_added(&mut self, added: Added, send: &mut dyn Sink) {
        let (at_ns, key) = (self.position.now_ns, added.asked.key);
        let is_taken = |form| {
            send.interned(
                Interned { at_ns, key, form },
                &self.added_cue(added, Some(key)),
            )
        };
        if !added.form.is_some_and(is_taken) {
            self.send_imitated(added, send);
        }
    }

    fn send_imitated(&mut self, added: Added, send: &mut dyn Sink) {
        let (log, Added { asked, like, .. }) = (&self.reactions.log, added);
        let (mut words, mut keys, mut fills) = (
            std::mem::take(&mut self.position.words),
            Vec::new(),
            Vec::new(),
        );
        let key = self.imitate(added, &mut words, &mut keys);
        let mut cue = self.added_cue(added, key);
        if let Some(key) = key.filter(|_| log[like].act == Act::Lookup && asked.depth < DEPTH_MAX) {
            let asked = Asked {
                like,
                key,
                number: self.next_number(),
                depth: asked.depth + 1,
                ..asked
            };
            cue.looks.push(self.look(asked, 0, &mut fills));
        }
        let one = Replayed {
            number: 0,
            at_ns: self.position.now_ns,
            database: log.keys.database(key.unwrap_or(log[like].key)),
            words: &words,
            command: log.kind(like).command,
            keys: &keys,
            exchange: Exchange::default(),
        };
        let leader = Some(log.keys.name(asked.leader));
        self.send_sized(&one, cue, leader, send);
        self.send_fills(&one, &fills, leader, send);
        self.position.words = words;
    }

    #[inline]
    fn added_cue(&self, added: Added, key: Option<u32>) -> Cue {
        Cue {
            is_added: true,
            when: Some((added.asked.number, added.state.bit())),
            refill: added.refill,
            renews: key
                .filter(|_| added.renews)
                .map_or(Vec::new(), |key| vec![(key, self.position.now_ns)]),
            ..Cue::default()
        }
    }

    /// Whether the write `like` of an `example` is added for a `lookup` with another key at most, so that [`Self::imitate`] has nothing
    /// else to change.
    #[inline]
    pub(super) fn changes_only_key(&self, lookup: u32, like: u32, example: u32) -> bool {
        let log = &self.reactions.log;
        let keeps_size = |size| {
            log.forms
                .value_length(log[like].form)
                .is_none_or(|length| length == size)
        };
        log[like].key == log[example].key
            && log[like].act != Act::Lookup
            && !log.kind(lookup).is_by_field
            && !self.settings.is_table
            && some(log[lookup].size).is_none_or(keeps_size)
    }

    /// Writes an added command into `words`, and the places of its keys into `keys`. Returns its key, unless the log lacks that.
    pub(super) fn imitate(
        &self,
        added: Added,
        words: &mut Vec<Vec<u8>>,
        keys: &mut Vec<usize>,
    ) -> Option<u32> {
        let log = &self.reactions.log;
        let (asked, like, example) = (added.asked, added.like, added.example);
        let (command, lookup) = (log.kind(like).command, &log[asked.like]);
        let (is_own, is_borrowed) = (
            log[like].key == log[example].key,
            log[example].key != asked.key,
        );
        let rename = |name: &[u8]| {
            is_borrowed
                .then(|| {
                    renamed(
                        name,
                        log.keys.name(log[example].key),
                        log.keys.name(asked.key),
                    )
                })
                .flatten()
        };
        let (mut key, mut name) = (Some(asked.key), None);
        if !is_own {
            name = rename(log.keys.name(log[like].key));
            // If the names share no id, use the key of the same pattern that followed this lookup in the log.
            let companion = log
                .reaction(asked.like)
                .find(|one| is_borrowed && log.kind(*one).pattern == log.kind(like).pattern);
            key = match &name {
                Some(name) => log.keys.find(log.keys.database(log[like].key), name),
                None => Some(log[companion.unwrap_or(like)].key),
            };
        }
        let name = key.map_or(name.as_deref().unwrap_or_default(), |key| {
            log.keys.name(key)
        });
        let place = log.forms.write(log[like].form, name, words);
        command.find_keys(words, keys);
        let names_keys = |other: &usize| {
            *other != place && (keys.contains(other) || !is_own && command.has(Flag::Elements))
        };
        for other in (1..words.len()).filter(names_keys) {
            rename(&words[other])
                .into_iter()
                .for_each(|word| words[other] = word);
        }
        if is_own
            && lookup.key == asked.key
            && let Some((length, value)) = some(lookup.size).zip(
                command
                    .value_after(place)
                    .and_then(|value| words.get_mut(value)),
            )
        {
            forms::resize(value, length as usize);
        }
        if is_own
            && log.kind(asked.like).is_by_field
            && log[example].reads()
            && command.has(Flag::Elements)
        {
            rename_fields(&log.forms, [log[example].form, lookup.form], words);
        }
        key
    }
}
