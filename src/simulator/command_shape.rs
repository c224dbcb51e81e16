//! What a recorded command means for a cache, whatever its keys are. For the frequent forms of a log, that is worked out only once.

use std::ops::Range;
use std::sync::Arc;

use eviction::prefetch::prefetch;

use super::request::{KEEP, Kind};
use super::steps::{Reads, Role, Steps, Writes};
use cachebench_model::command_table::Command;
use cachebench_model::plan::Effect;
use cachebench_traces::execution::{Executable, Words};
use cachebench_traces::reactions::{Interned, Reactions};
use cachebench_traces::trace::replayed::{self, is_only_length};

/// Each size of a value makes another form. The shapes of so many are kept, which fit into the processor's cache.
const SHAPES_MAX: usize = 4096;
const UNNUMBERED: u32 = u32::MAX;

#[derive(Clone, Copy)]
pub(super) struct Shape {
    pub(super) command: Executable,
    pub(super) meaning: Meaning,
    pub(super) role: Role,
}

#[derive(Clone, Copy)]
pub(super) enum Meaning {
    /// It reads or deletes each of its arguments.
    EachKey(Kind),
    /// It sets its key to a string without any condition. A TTL of 0 means none.
    WholeString {
        length: usize,
        ttl_ms: u64,
        is_only_length: bool,
    },
    /// Only a server can tell.
    Other,
}

impl Shape {
    pub(super) fn of(known: &Command, words: &[Vec<u8>]) -> Option<Self> {
        let command = Executable::of(words)?;
        let meaning = match command.name() {
            "get" | "mget" => Meaning::EachKey(Kind::Read),
            "del" | "unlink" => Meaning::EachKey(Kind::Delete),
            name => whole_string(name, words).map_or(Meaning::Other, |(value, ttl_ms)| {
                Meaning::WholeString {
                    length: value.len(),
                    ttl_ms,
                    is_only_length: is_only_length(value),
                }
            }),
        };
        let role = Role {
            reads: Reads::Lookups,
            writes: match known.effect {
                Some(Effect::Alter) if known.in_ms.is_some() => Writes::OnlyTtl,
                _ => Writes::Counted,
            },
            requested: None,
            no_field: known.lookup(words).and_then(|lookup| lookup.no_field),
        };
        Some(Self {
            command,
            meaning,
            role,
        })
    }
}

/// Returns the value and the TTL of a [`Meaning::WholeString`].
#[inline]
fn whole_string<'a>(name: &str, words: &'a [Vec<u8>]) -> Option<(&'a [u8], u64)> {
    let is = |word: &[u8], option: &[u8]| word.eq_ignore_ascii_case(option);
    let (value, time, unit_ms) = match (name, words) {
        ("set", [_, _, value]) => return Some((value, 0)),
        ("set", [_, _, value, unit, time]) if is(unit, b"ex") => (value, time, 1000),
        ("set", [_, _, value, unit, time]) if is(unit, b"px") => (value, time, 1),
        ("setex", [_, _, time, value]) => (value, time, 1000),
        ("psetex", [_, _, time, value]) => (value, time, 1),
        _ => return None,
    };
    // The server decides about all other TTLs, most of which it refuses.
    let is_plain = matches!(time.first(), Some(b'1'..=b'9')) && time.iter().all(u8::is_ascii_digit);
    let ttl_ms = u64::from(replayed::number::<u32>(time)?) * unit_ms;
    (is_plain && ttl_ms < u64::from(KEEP)).then_some((value, ttl_ms))
}

/// Translates the numbers of an analysed log into those of a simulation.
pub(super) struct Translation {
    pub(super) reactions: Arc<Reactions>,
    /// The form that was last seen in each place, with its shape if it names only one key.
    shapes: Vec<(u32, Option<Shape>)>,
    /// For each key of the log, its number in the simulation.
    keys: Vec<u32>,
    words: Vec<Vec<u8>>,
}

impl Translation {
    pub(super) fn new(reactions: Arc<Reactions>) -> Self {
        Self {
            shapes: vec![(UNNUMBERED, None); SHAPES_MAX],
            keys: vec![UNNUMBERED; reactions.keys().len() as usize],
            words: Vec::new(),
            reactions,
        }
    }

    /// Returns none unless the commands of this form use exactly one key.
    #[inline]
    pub(super) fn shape(&mut self, form: u32) -> Option<Shape> {
        let place = form as usize % SHAPES_MAX;
        if self.shapes[place].0 != form {
            self.shapes[place] = (form, self.find_shape(form));
        }
        self.shapes[place].1
    }

    fn find_shape(&mut self, form: u32) -> Option<Shape> {
        self.reactions.write_command(form, b"", &mut self.words);
        let (known, mut keys) = (Command::of(&self.words)?, 0);
        known.for_each_key(self.words.len(), |place| &self.words[place], |_| keys += 1);
        Shape::of(known, &self.words)
            .filter(|shape| keys == 1 && !shape.command.uses_unnamed_keys())
    }

    #[inline]
    pub(super) fn prefetch(&self, key: u32) {
        prefetch(self.keys.as_ptr().wrapping_add(key as usize));
    }

    #[inline]
    pub(super) fn key(&mut self, key: u32, steps: &mut Steps) -> u32 {
        let (number, names) = (&mut self.keys[key as usize], self.reactions.keys());
        if *number == UNNUMBERED {
            *number = steps.number(names.database(key), names.name(key));
        }
        *number
    }

    /// Appends the words of `command` to `all`, and returns their positions.
    #[inline]
    pub(super) fn push_words(&mut self, command: Interned, all: &mut Words) -> Range<usize> {
        if let Some(words) = self.reactions.words(command) {
            return all.push(words);
        }
        let name = self.reactions.keys().name(command.key);
        self.reactions
            .write_command(command.form, name, &mut self.words);
        all.push(&self.words)
    }
}
