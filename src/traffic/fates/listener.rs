//! Turns what the embedded server reports about its keys into their fates. This runs for each command, so it is not in `targets`, which
//! is built without optimization.

use std::collections::HashMap;

use super::{KeyFates, SharedFates, When};
use crate::KeyNames;
use cachebench_model::command_table::{Command, Flag};
use cachebench_model::plan::Effect;

/// Takes the name of a key from a trace, and returns the index of the key pattern that it matches, such as `session:*`.
pub type PatternOf = Box<dyn Fn(&[u8]) -> u8 + Send>;

/// The database and the name of a key.
type Named<'a> = (usize, &'a [u8]);

/// A command that the server has executed for a key.
#[derive(Debug, Clone, Copy)]
pub struct Executed {
    pub command: &'static str,
    /// Whether it has counted a miss for any of its keys.
    pub has_missed: bool,
    /// Whether the key exists now, and when it expires, in milliseconds since the Unix epoch.
    pub is_present: bool,
    pub expire_ms: Option<i64>,
}

/// Its times are microseconds since the Unix epoch, on the server's clock.
pub struct Listener {
    fates: SharedFates,
    origin_us: u64,
    numbers: KeyNumbers,
    /// The commands so far, with what they do to their keys.
    effects: Vec<(&'static str, Effect)>,
}

struct KeyNumbers {
    names: KeyNames,
    /// `None` without a trace.
    pattern_of: Option<PatternOf>,
    of_traces: HashMap<(usize, Box<[u8]>), u64>,
}

impl KeyNumbers {
    fn of(&mut self, fates: &mut KeyFates, (database, name): Named<'_>) -> Option<u64> {
        if let Some(key) = self.names.key(name, fates.numbered_keys()) {
            return Some(key);
        }
        let pattern_of = self.pattern_of.as_ref()?;
        let id = (database, name.into());
        self.of_traces.get(&id).copied().or_else(|| {
            let key = fates.numbered_keys() + self.of_traces.len() as u64;
            fates
                .add_trace_key(key, || pattern_of(name))
                .then(|| *self.of_traces.entry(id).or_insert(key))
        })
    }
}

impl Listener {
    pub fn new(
        fates: SharedFates,
        names: KeyNames,
        pattern_of: Option<PatternOf>,
        origin_us: u64,
    ) -> Self {
        Self {
            fates,
            origin_us,
            numbers: KeyNumbers {
                names,
                pattern_of,
                of_traces: HashMap::new(),
            },
            effects: Vec::new(),
        }
    }

    fn tell(&mut self, key: Named<'_>, at_us: u64, event: impl FnOnce(&mut KeyFates, u64, u64)) {
        self.fates.with(|fates| {
            if let Some(key) = self.numbers.of(fates, key) {
                event(fates, key, at_us.saturating_sub(self.origin_us));
            }
        });
    }

    pub fn evicted(&mut self, key: Named<'_>, at_us: u64) {
        self.tell(key, at_us, KeyFates::evicted);
    }

    pub fn refused(&mut self, key: Named<'_>, at_us: u64) {
        self.tell(key, at_us, KeyFates::refused);
    }

    pub fn executed(&mut self, key: Named<'_>, at_us: u64, executed: Executed) {
        let effect = self.effect(executed.command);
        // A key lives to the end of its last millisecond.
        let deadline_us = executed.expire_ms.map(|at_ms| {
            let last_us = at_ms
                .unsigned_abs()
                .saturating_mul(1000)
                .saturating_add(999);
            last_us.saturating_sub(self.origin_us)
        });
        self.tell(key, at_us, |fates, key, now_us| {
            let when = When::at(now_us);
            let was_present = fates.is_present(key, now_us) == Some(true);
            if !executed.is_present && (was_present || effect == Effect::Delete) {
                fates.deleted(key, when, was_present);
            }
            if executed.has_missed && !(was_present && executed.is_present) {
                fates.missed(key, now_us);
            }
            if !executed.is_present {
                return;
            }
            if !was_present {
                fates.stored(key, when);
            } else if effect != Effect::Exists {
                fates.accessed(key, when);
            }
            fates.set_deadline(key, now_us, deadline_us);
        });
    }

    fn effect(&mut self, name: &'static str) -> Effect {
        let mut known = self.effects.iter();
        if let Some((_, effect)) = known.find(|(known, _)| std::ptr::eq(*known, name)) {
            return *effect;
        }
        let of = |command: &Command| {
            command
                .effect
                .or(command.has(Flag::Write).then_some(Effect::Write))
        };
        let effect = Command::named(name).and_then(of).unwrap_or(Effect::Exists);
        self.effects.push((name, effect));
        effect
    }
}
