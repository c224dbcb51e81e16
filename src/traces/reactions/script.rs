//! Turns the commands of a log into those that any cache can get, each with the condition under which it is sent.

mod added;
mod due;
mod initial_keys;
mod sink;

pub use sink::{Interned, Sink};

use std::ops::Range;
use std::sync::Arc;

use eviction::prefetch::prefetch;

use super::choice::{Mode, Source};
use super::forms;
use super::from_memory::Rebuilt;
use super::initial::Doubt;
use super::outcomes::{Cue, Look, Origin};
use super::uses::{Act, Mark, Use, some};
use super::{Reactions, State};
use crate::key_uses::number;
use crate::new_ttls::NewTtls;
use crate::trace::Exchange;
use crate::trace::replayed::Replayed;
use cachebench_model::command_table::Command;
use cachebench_model::plan::{Load, TraceFormat, Ttl};
use cachebench_traffic::ValueGenerator;
use due::Due;

/// An added lookup has added reactions itself, up to this depth.
const DEPTH_MAX: u8 = 3;
/// The memory for a use is requested so many uses earlier.
const PREFETCH_DISTANCE: u32 = 8;

#[derive(Debug)]
pub struct Script {
    reactions: Arc<Reactions>,
    position: Position,
    rebuilt: Rebuilt,
    settings: Settings,
}

#[derive(Debug)]
struct Settings {
    mode: Mode,
    /// The number of commands after which the replay ends.
    limit: u64,
    /// The value and the TTL for a key that the log never writes. A TTL of 0 means none.
    values: ValueGenerator,
    ttl_ms: u64,
    new_ttls: NewTtls,
    /// Whether the commands stand for the rows of a table, where an empty value is one without a size.
    is_table: bool,
    /// For each pattern, whether its keys can turn stale.
    can_be_stale: Vec<bool>,
}

#[derive(Debug, Default)]
struct Position {
    /// How many of the keys from before the log were passed on.
    initial_keys: usize,
    /// The number of the next command from memory.
    next: u64,
    now_ns: u64,
    due: Due,
    /// Counts what is added. Lookups of the log have even numbers, and the others odd ones.
    added: u64,
    words: Vec<Vec<u8>>,
    /// Its lists are reused for the next command from memory.
    cue: Cue,
}

/// Borrows the fields of a [`Script`] separately, which saves cloning its `Arc` for each command.
struct Playing<'a> {
    reactions: &'a Reactions,
    settings: &'a Settings,
    position: &'a mut Position,
}

/// A lookup that is sent.
#[derive(Debug, Clone, Copy)]
struct Asked {
    /// The place of the recorded lookup that it is or imitates.
    like: u32,
    key: u32,
    number: u64,
    /// The key that [`Sink::command`] gets.
    leader: u32,
    /// 0 for a lookup in its recorded place.
    depth: u8,
}

/// A command that is sent if a lookup finds its key in `state`.
#[derive(Debug, Clone, Copy)]
struct Added {
    asked: Asked,
    state: State,
    /// The use that it imitates, and the lookup or the first write from which that has followed.
    like: u32,
    example: u32,
    refill: Option<Origin>,
    /// The form of `like`, if [only its key changes](Playing::changes_only_key). With it and `renews`, sending it needs nothing from
    /// the log, where the use has long left the processor's cache.
    form: Option<u32>,
    renews: bool,
}

impl Script {
    pub fn new(reactions: Arc<Reactions>, load: &Load, values: ValueGenerator) -> Self {
        let mut can_be_stale = vec![false; reactions.log.patterns.len()];
        for (kind, stale_ms) in reactions.log.kinds.iter().zip(&reactions.inferred.stale_ms) {
            can_be_stale[kind.pattern] |= stale_ms.is_some();
        }
        let new_ttls = load
            .recorded
            .as_deref()
            .map(NewTtls::new)
            .unwrap_or_default();
        let settings = Settings {
            mode: Mode::of(load),
            limit: load.until.count().unwrap_or(u64::MAX),
            values,
            ttl_ms: match load.ttl {
                Ttl::After(time) if new_ttls.is_empty() => {
                    u64::try_from(time.as_millis()).unwrap_or(u64::MAX).max(1)
                }
                _ => 0,
            },
            new_ttls,
            is_table: load
                .recorded
                .as_ref()
                .is_some_and(|trace| trace.format != TraceFormat::Monitor),
            can_be_stale,
        };
        Self {
            reactions,
            settings,
            position: Position::default(),
            rebuilt: Rebuilt::default(),
        }
    }

    /// Passes on the next command of the log, and the added ones up to its time.
    pub fn accept(&mut self, one: &Replayed<'_>, send: &mut dyn Sink) {
        self.play(send, |playing, send| playing.accept(one, send));
    }

    /// Like [`Self::accept`], for a log that is [in memory](Reactions::coverage_in_memory). Returns false after its last command.
    pub fn next_from_memory(&mut self, send: &mut dyn Sink) -> bool {
        let (log, number) = (&self.reactions.log, self.position.next);
        self.position.next += 1;
        let mut playing = Playing {
            reactions: &self.reactions,
            settings: &self.settings,
            position: &mut self.position,
        };
        let uses = log.of_command(number);
        self.settings.new_ttls.around(send, |send| {
            if uses.len() == 1 {
                playing.accept_interned((number, uses.start), &mut self.rebuilt, send);
            } else if let Some(command) = self.rebuilt.command(log, number) {
                playing.accept(&command, send);
            }
        });
        number < log.commands
    }

    /// Passes on the commands that are added after the end of the log, at the time of that end.
    pub fn finish(&mut self, send: &mut dyn Sink) {
        while let Some((_, added)) = self.position.due.pop(u64::MAX) {
            self.play(send, |playing, send| playing.send_added(added, send));
        }
    }

    fn play(&mut self, send: &mut dyn Sink, step: impl FnOnce(&mut Playing<'_>, &mut dyn Sink)) {
        let mut playing = Playing {
            reactions: &self.reactions,
            settings: &self.settings,
            position: &mut self.position,
        };
        self.settings
            .new_ttls
            .around(send, |send| step(&mut playing, send));
    }
}

impl Playing<'_> {
    fn accept(&mut self, one: &Replayed<'_>, send: &mut dyn Sink) {
        self.send_due(one.at_ns, send);
        self.position.now_ns = one.at_ns;
        let log = &self.reactions.log;
        let uses = log.of_command(one.number);
        let first = uses.start;
        self.prefetch(first, send);
        if one.command.split.is_some()
            && uses
                .clone()
                .any(|place| log[place].cause != log[first].cause)
        {
            // Each key of an MSET can be the refill for another lookup.
            for (place, key) in uses.zip(one.keys) {
                let words: Vec<_> = forms::places(one, *key)
                    .map(|word| one.words[word].clone())
                    .collect();
                let index = (place - first) as usize;
                let exchange = Exchange {
                    sizes: one.exchange.sizes.get(index..).unwrap_or_default(),
                    ..one.exchange
                };
                let part = Replayed {
                    words: &words,
                    keys: &[1],
                    exchange,
                    ..*one
                };
                self.send_recorded(&part, place..place + 1, place == first, send);
            }
        } else {
            self.send_recorded(one, uses, true, send);
        }
        self.send_due(one.at_ns, send);
    }

    /// Passes on the command with this `number`, which has only the use at `place`. It is rebuilt only if its words are needed.
    #[inline]
    fn accept_interned(
        &mut self,
        (number, place): (u64, u32),
        rebuilt: &mut Rebuilt,
        send: &mut dyn Sink,
    ) {
        let log = &self.reactions.log;
        let Use {
            at_ns, key, form, ..
        } = log[place];
        self.send_due(at_ns, send);
        self.position.now_ns = at_ns;
        self.prefetch(place, send);
        let mut cue = std::mem::take(&mut self.position.cue);
        cue.reset();
        cue.is_counted = true;
        let fills = self.complete(&mut cue, place..place + 1);
        let is_taken = send.interned(Interned { at_ns, key, form }, &cue);
        if (!is_taken || !fills.is_empty())
            && let Some(command) = rebuilt.command(log, number)
        {
            let leader = Some(log.keys.name(self.leader(place)));
            if !is_taken {
                self.send_sized(&command, cue.clone(), leader, send);
            }
            self.send_fills(&command, &fills, leader, send);
        }
        self.position.cue = cue;
        self.send_due(at_ns, send);
    }

    /// Prefetches the data for the key accesses that follow the one at `place`. Data behind an index take two steps: the index is
    /// prefetched first, and its target half the distance later.
    #[inline]
    fn prefetch(&self, place: u32, send: &dyn Sink) {
        let log = &self.reactions.log;
        let ahead = |distance: u32| log.uses.get(place as usize + distance as usize);
        let Some((later, sooner)) = ahead(PREFETCH_DISTANCE).zip(ahead(PREFETCH_DISTANCE / 2))
        else {
            return;
        };
        self.reactions.examples().prefetch(later.key, sooner.key);
        log.keys.prefetch(later.key);
        log.keys.prefetch_name(sooner.key);
        send.prefetch(later.key);
        if let Some(write) = log.uses.get(later.group as usize) {
            prefetch(&raw const write.at_ns);
            prefetch(&raw const write.act);
        }
    }

    #[inline]
    fn send_due(&mut self, until_ns: u64, send: &mut dyn Sink) {
        while let Some((at_ns, added)) = self.position.due.pop(until_ns) {
            self.position.now_ns = at_ns;
            self.send_added(added, send);
        }
    }

    /// Completes the `cue` of the command with these `uses`. Returns the fills of its lookups, and schedules their other added commands.
    #[inline]
    fn complete(&mut self, cue: &mut Cue, uses: Range<u32>) -> Vec<(u64, usize)> {
        let (log, mut fills) = (&self.reactions.log, Vec::new());
        let leader = (!uses.is_empty()).then(|| self.leader(uses.start));
        if let Some(cause) = uses.clone().next().and_then(|first| some(log[first].cause)) {
            cue.when = self
                .kept(cause)
                .map(|states| (2 * u64::from(cause), states));
            let is_refill =
                log[cause].state != State::Fresh && log.refill(cause) == Some(uses.start);
            cue.refill = is_refill.then_some(Origin::Recorded);
        }
        for (index, like) in uses.enumerate() {
            let key = log[like].key;
            if self.renews(like) {
                cue.renews.push((key, self.position.now_ns));
            }
            if log[like].act == Act::Lookup {
                let asked = Asked {
                    like,
                    key,
                    number: 2 * u64::from(like),
                    leader: leader.unwrap_or(key),
                    depth: 0,
                };
                let mut look = self.look(asked, index, &mut fills);
                // `on_miss: set` says that all keys can exist.
                look.doubt =
                    self.reactions.initial.doubt(like).filter(|doubt| {
                        *doubt == Doubt::FirstUse || self.settings.mode != Mode::Set
                    });
                let matters =
                    look.adds || look.doubt.is_some() || log.reaction(like).next().is_some();
                if matters {
                    cue.looks.push(look);
                }
            }
        }
        fills
    }

    fn send_recorded(
        &mut self,
        one: &Replayed<'_>,
        uses: Range<u32>,
        is_counted: bool,
        send: &mut dyn Sink,
    ) {
        let log = &self.reactions.log;
        let leader = (!uses.is_empty()).then(|| self.leader(uses.start));
        let mut cue = Cue {
            is_counted,
            ..Cue::default()
        };
        let mut fills = self.complete(&mut cue, uses);
        if one.number >= log.commands && self.settings.mode != Mode::Nothing {
            for index in (0..one.looked_up().count()).filter(|index| one.fill(*index).is_some()) {
                let number = self.next_number();
                cue.looks.push(Look {
                    number,
                    index,
                    adds: true,
                    ..Look::default()
                });
                fills.push((number, index));
            }
        }
        let own = one.keys.first().map(|place| one.words[*place].as_slice());
        let leader = leader.map(|key| log.keys.name(key)).or(own);
        self.send_sized(one, cue, leader, send);
        self.send_fills(one, &fills, leader, send);
    }

    /// The bits of the states in which the recorded reaction to a lookup is sent; none if it is always sent.
    #[inline]
    fn kept(&self, lookup: u32) -> Option<u8> {
        let (one, all) = (&self.reactions.log[lookup], self.reactions.states(lookup));
        let kept = all
            .iter()
            .filter(|state| self.reactions.keeps(lookup, **state, self.settings.mode));
        let states: u8 = kept.map(|state| state.bit()).sum();
        (states.count_ones() as usize != all.len() || some(one.cause).is_some()).then_some(states)
    }

    /// The first key of the unconditional command from which the command that begins at `place` follows.
    #[inline]
    fn leader(&self, mut place: u32) -> u32 {
        let log = &self.reactions.log;
        while let Some(cause) = some(log[place].cause) {
            place = log.command_start(cause);
        }
        log[place].key
    }

    /// Whether a use writes a key that can turn stale.
    #[inline]
    fn renews(&self, like: u32) -> bool {
        let log = &self.reactions.log;
        log[like].act == Act::Store && self.settings.can_be_stale[log.kind(like).pattern]
    }

    fn next_number(&mut self) -> u64 {
        self.position.added += 1;
        2 * self.position.added + 1
    }

    /// Schedules what is added for a lookup in each state. If that is a [`Source::Fill`], its number and `index` go into `fills`.
    #[inline]
    fn look(&mut self, asked: Asked, index: usize, fills: &mut Vec<(u64, usize)>) -> Look {
        let log = &self.reactions.log;
        let stale_ms = self.reactions.inferred.stale_ms[log[asked.like].kind as usize];
        let mut look = Look {
            number: asked.number,
            index,
            is_by_field: log.kind(asked.like).is_by_field,
            stale: stale_ms.map(|ms| {
                (
                    asked.key,
                    (self.position.now_ns + 1).saturating_sub((u64::from(ms) + 1) * 1_000_000),
                )
            }),
            ..Look::default()
        };
        for &state in self.reactions.states(asked.like) {
            let choice = self
                .reactions
                .choose((asked.like, asked.key), state, self.settings.mode);

            let own = (choice.keeps && asked.depth > 0).then_some(Source::Reaction(asked.like));
            for source in choice.adds.into_iter().chain(own) {
                look.adds = true;
                let mut schedule =
                    |like: u32, example: u32, delay_ns: u64, refill: Option<Origin>| {
                        let added = Added {
                            asked,
                            state,
                            like,
                            example,
                            refill,
                            form: self
                                .changes_only_key(asked.like, like, example)
                                .then_some(log[like].form),
                            renews: self.renews(like),
                        };
                        self.position.added += 1;
                        let now = (self.position.now_ns, self.position.added);
                        self.position.due.push(now, delay_ns, added);
                    };
                match source {
                    Source::Fill => fills.push((asked.number, index)),
                    Source::Write(first) => log.group(first).for_each(|one| {
                        schedule(one, first, 0, (one == first).then_some(Origin::MadeUp))
                    }),
                    Source::Reaction(example) => {
                        let refill = log.refill(example).filter(|_| state != State::Fresh);
                        let origin = if log[example].key == asked.key {
                            Origin::Moved
                        } else {
                            Origin::MadeUp
                        };
                        let is_command = |one: &u32| {
                            log[*one].has(Mark::BeginsCommand)
                                || log.kind(*one).command.split.is_some()
                        };
                        for one in log.reaction(example).filter(is_command) {
                            schedule(
                                one,
                                example,
                                log.delay_ns(example, one),
                                (Some(one) == refill).then_some(origin),
                            );
                        }
                    }
                }
            }
        }
        look
    }

    fn send_sized(&self, one: &Replayed<'_>, cue: Cue, leader: Option<&[u8]>, send: &mut dyn Sink) {
        if !self.settings.is_table || one.whole_value(1) != Some(b"") {
            return send.command(one, cue, leader);
        }
        let mut words = one.words.to_vec();
        forms::resize(
            &mut words[2],
            self.settings.values.length(number(&one.words[1])),
        );
        send.command(
            &Replayed {
                words: &words,
                ..*one
            },
            Cue {
                has_default_size: true,
                ..cue
            },
            leader,
        );
    }

    fn send_fills(
        &self,
        one: &Replayed<'_>,
        fills: &[(u64, usize)],
        leader: Option<&[u8]>,
        send: &mut dyn Sink,
    ) {
        if fills.is_empty() {
            return;
        }
        let names: Vec<_> = one.looked_up().collect();
        for &(lookup, index) in fills {
            let (Some(fill), Some(name)) = (one.fill(index), names.get(index)) else {
                continue;
            };
            let value = |length| {
                let mut value = Vec::with_capacity(length);
                self.settings
                    .values
                    .append_of_length(number(name), length, &mut value);
                value
            };
            let mut refill = Some(Origin::MadeUp);
            fill.commands(
                name,
                (
                    self.settings.values.length(number(name)),
                    self.settings.ttl_ms,
                ),
                value,
                &mut |words| {
                    let words: Vec<_> = words.iter().map(|word| word.to_vec()).collect();
                    let cue = Cue {
                        is_added: true,
                        has_default_size: !fill.has_size(),
                        when: Some((lookup, State::Missing.bit())),
                        refill: refill.take(),
                        ..Cue::default()
                    };
                    if let Some(command) = Command::of(&words) {
                        send.command(
                            &Replayed {
                                words: &words,
                                command,
                                keys: &[1],
                                exchange: Exchange::default(),
                                ..*one
                            },
                            cue,
                            leader,
                        );
                    }
                },
            );
        }
    }
}
