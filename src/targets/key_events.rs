//! Passes on what the embedded server does to its keys.

use std::collections::HashMap;

use embedded_server::server::KeyEvent;

use super::{Kind, RunningTarget};
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::Effect;
use cachebench_traffic::fates::{KeyFates, SharedFates, When};
use cachebench_traffic::{KeyNames, KeyNamesExt as _};

/// Gives the index of the pattern of a key of a trace.
pub type PatternOf = Box<dyn Fn(&[u8]) -> u8 + Send>;

/// The clock of an embedded server whose keys are observed.
#[derive(Debug, Clone, Copy)]
pub struct ObservedSince(u64);

struct Listener {
    origin_us: u64,
    names: KeyNames,
    /// `None` without a trace.
    pattern_of: Option<PatternOf>,
    /// The numbers of the keys of traces, by their database and name.
    numbers: HashMap<(usize, Box<[u8]>), u64>,
    /// The last commands, with what they do to their keys.
    effects: Vec<(&'static str, Effect)>,
}

impl Listener {
    fn key(&mut self, fates: &mut KeyFates, database: usize, name: &[u8]) -> Option<u64> {
        let numbered = self.names.key(name, fates.numbered_keys());
        numbered.or_else(|| {
            let (pattern_of, id) = (self.pattern_of.as_ref()?, (database, name.into()));
            self.numbers.get(&id).copied().or_else(|| {
                let key = fates.numbered_keys() + self.numbers.len() as u64;
                fates
                    .add_trace_key(key, || pattern_of(name))
                    .then(|| *self.numbers.entry(id).or_insert(key))
            })
        })
    }

    fn effect(&mut self, name: &'static str) -> Effect {
        let known = self
            .effects
            .iter()
            .find(|(known, _)| std::ptr::eq(*known, name));
        known.map(|(_, effect)| *effect).unwrap_or_else(|| {
            let of = |command: &Command| {
                command
                    .effect
                    .or(command.has(Flag::Write).then_some(Effect::Write))
            };
            let effect = Command::named(name).and_then(of).unwrap_or(Effect::Exists);
            self.effects.push((name, effect));
            effect
        })
    }

    fn hear(&mut self, fates: &mut KeyFates, key: u64, at_us: u64, event: KeyEvent) {
        let now_us = at_us.saturating_sub(self.origin_us);
        let (command, has_missed, is_present, expire_ms) = match event {
            KeyEvent::Evicted => return fates.evicted(key, now_us),
            KeyEvent::Refused => return fates.refused(key, now_us),
            KeyEvent::Named {
                command,
                has_missed,
                is_present,
                expire_ms,
            } => (command, has_missed, is_present, expire_ms),
        };
        let (effect, when) = (self.effect(command), When::at(now_us));
        let was_present = fates.is_present(key, now_us) == Some(true);
        if !is_present && (was_present || effect == Effect::Delete) {
            fates.deleted(key, when, was_present);
        }
        if has_missed && !(was_present && is_present) {
            fates.missed(key, now_us);
        }
        if is_present {
            match was_present {
                false => fates.stored(key, when),
                true if effect == Effect::Exists => {}
                true => fates.accessed(key, when),
            }
            // A key lives to the end of its last millisecond.
            let deadline_us = expire_ms.map(|at_ms| {
                at_ms
                    .unsigned_abs()
                    .saturating_mul(1000)
                    .saturating_add(999)
            });
            fates.set_deadline(
                key,
                now_us,
                deadline_us.map(|at_us| at_us.saturating_sub(self.origin_us)),
            );
        }
    }
}

#[easy_ext::ext(KeyEventsExt)]
pub impl RunningTarget {
    /// Whether the server tells of each eviction.
    fn reports_keys(&self) -> bool {
        matches!(self.kind, Kind::Embedded(_))
    }

    /// From now on, tells `fates` what happens to each key, if the server can.
    fn observe_keys(
        &self,
        fates: SharedFates,
        pattern_of: Option<PatternOf>,
    ) -> Option<ObservedSince> {
        let Kind::Embedded(embedded) = &self.kind else {
            return None;
        };
        let origin_us = embedded.now_us();
        let mut listener = Listener {
            origin_us,
            names: KeyNames::new(&self.keys),
            pattern_of,
            numbers: HashMap::new(),
            effects: Vec::new(),
        };
        embedded.visit(move |server| {
            server.observe_keys(move |at_us, database, name, event| {
                fates.with(|fates| {
                    let key = listener.key(fates, database.index(), name)?;
                    listener.hear(fates, key, at_us, event);
                    Some(())
                });
            });
        });
        Some(ObservedSince(origin_us))
    }

    /// The time of the server's events now.
    fn observed_us(&self, since: ObservedSince) -> u64 {
        match &self.kind {
            Kind::Embedded(embedded) => embedded.now_us().saturating_sub(since.0),
            _ => 0,
        }
    }
}
