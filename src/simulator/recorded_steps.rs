//! Converts the records of a trace to steps.

use super::command_shape::{Meaning, Shape, Translation};
use super::request::{Kind, Request, ttl};
use super::steps::{Role, Step, Steps};
use super::timing::ReplayClock;
use super::value_sizes::ValueSizes;
use cachebench_traces::execution::{Executable, for_each_executable};
use cachebench_traces::key_uses::{KeyUse, number};
use cachebench_traces::reactions::{Cue, Interned, Look, Script, Sink};
use cachebench_traces::trace::replayed::{
    Commands, Coverage, Replayed, recorded_ttl_ms, shorten_ttls,
};
use cachebench_traces::trace::{Access, Action, Key, Trace, TraceError};
use cachebench_traffic::belady::Use;
use cachebench_traffic::{KeyNames, ValueGenerator};

/// The trace of a phase.
pub(super) struct RecordedSteps {
    /// None if the commands come from memory.
    pub(super) trace: Option<Trace>,
    pub(super) translation: Translation,
    pub(super) commands: Commands,
    pub(super) script: Script,
    /// Whether keys from before the log are still to be written.
    pub(super) is_loading: bool,
    pub(super) phase: usize,
    pub(super) clock: ReplayClock,
    /// Whether a read that misses is followed by a write.
    pub(super) fills: bool,
}

/// What the workload says about keys and values that a trace does not describe.
pub(super) struct Defaults {
    pub(super) names: KeyNames,
    pub(super) values: ValueGenerator,
    pub(super) sizes: ValueSizes,
}

impl RecordedSteps {
    /// What was done with the records, after the end of the phase.
    pub(super) fn coverage(&self) -> &Coverage {
        let in_memory = self.translation.reactions.coverage_in_memory();
        in_memory
            .filter(|_| self.trace.is_none())
            .unwrap_or(self.commands.coverage())
    }

    /// Adds steps until the chunk is full or the turn of the phase has ended.
    pub(super) fn read(
        &mut self,
        steps: &mut Steps,
        defaults: &mut Defaults,
    ) -> Result<(), TraceError> {
        let mut conversion = Conversion {
            steps,
            defaults,
            clock: &mut self.clock,
            translation: &mut self.translation,
            fills: self.fills,
            phase: self.phase,
        };
        while conversion.clock.progress.has_turn() && !conversion.steps.is_full() {
            if self.is_loading {
                self.is_loading = self.script.next_initial_key(&mut conversion);
                continue;
            }
            let next = match &mut self.trace {
                Some(trace) => trace.next_exchange()?,
                None if self.script.next_from_memory(&mut conversion) => continue,
                None => None,
            };
            let record = next.as_ref().map(|(request, exchange)| (request, exchange));
            for_each_executable(&mut self.commands, record, &mut |replayed, _| {
                if conversion.clock.progress.left > 0 {
                    self.script.accept(replayed, &mut conversion);
                }
            });
            match next.map(|(request, _)| (request.at_ns, request.action)) {
                Some((at_ns, Action::Access(access))) => conversion.access(at_ns, access),
                Some((_, Action::Command(_))) => {}
                None => {
                    self.script.finish(&mut conversion);
                    conversion.clock.progress.left = 0;
                }
            }
        }
        Ok(())
    }
}

struct Conversion<'a> {
    steps: &'a mut Steps,
    defaults: &'a mut Defaults,
    clock: &'a mut ReplayClock,
    translation: &'a mut Translation,
    phase: usize,
    fills: bool,
}

/// A request for a string.
#[derive(Clone, Copy)]
struct StringRequest {
    kind: Kind,
    name_bytes: usize,
    /// The length of the value that it writes, if that is known.
    length: Option<usize>,
    /// The TTL that it sets, or 0 to remove the TTL; `None` if the key keeps its TTL.
    ttl_ms: Option<u64>,
}

impl StringRequest {
    fn without_value(kind: Kind) -> Self {
        Self {
            kind,
            name_bytes: 0,
            length: None,
            ttl_ms: None,
        }
    }
}

impl Sink for Conversion<'_> {
    fn command(&mut self, replayed: &Replayed<'_>, cue: Cue, _: Option<&[u8]>) {
        let shape = Shape::of(replayed.command, replayed.words);
        self.cued(replayed.at_ns, shape, &cue, |own, shape, cue| {
            own.add_words(replayed, shape, cue)
        });
    }

    fn interned(&mut self, command: Interned, cue: &Cue) -> bool {
        let shape = self.translation.shape(command.form);
        if shape.is_none() || !self.steps.sampling.is_exact() || self.clock.shortens_ttls() {
            return false;
        }
        self.cued(command.at_ns, shape, cue, |own, shape, cue| {
            own.add_interned(command, shape, cue)
        });
        true
    }

    fn prefetch(&self, key: u32) {
        self.translation.prefetch(key);
    }
}

impl Conversion<'_> {
    /// Lets `add` add the steps for a command of a log, and puts its condition before them.
    #[inline]
    fn cued(
        &mut self,
        at_ns: u64,
        shape: Option<Shape>,
        cue: &Cue,
        add: impl FnOnce(&mut Self, Shape, &Cue),
    ) {
        let at_ms = match cue.is_counted {
            true => self.clock.next(at_ns),
            false => self.clock.added(at_ns),
        };
        let Some(shape) = at_ms.and(shape) else {
            return;
        };
        self.steps.note_command(shape.command);
        self.defaults.sizes.has_writes |= shape.command.needs_memory() && !cue.has_default_size;
        let (phase, first) = (self.phase, self.steps.list.len());
        if cue.needs_note() {
            self.steps.list.push(Step::Cued {
                phase,
                cue: cue.clone(),
                steps: 0,
            });
        }
        add(self, shape, cue);
        match &mut self.steps.list[first..] {
            [Step::Cued { .. }] => self.steps.list.truncate(first),
            [Step::Cued { steps, .. }, own @ ..] => *steps = own.len(),
            _ => {}
        }
    }

    #[inline]
    fn add_interned(&mut self, command: Interned, shape: Shape, cue: &Cue) {
        let key = self.translation.key(command.key, self.steps);
        // The names of the log are in the processor's cache by now, unlike those of the steps.
        let names = self.translation.reactions.keys();
        let (name_bytes, database) = (names.name(command.key).len(), names.database(command.key));
        if self.needs_server((key, name_bytes), shape.meaning, cue) {
            let words = self.translation.push_words(command, &mut self.steps.words);
            self.steps.push_command_for(
                (&self.clock.progress, database, key),
                shape.command,
                words,
                shape.role,
            );
        }
        cue.looks
            .iter()
            .for_each(|look| self.look(key, *look, shape.role));
    }

    fn add_words(&mut self, replayed: &Replayed<'_>, shape: Shape, cue: &Cue) {
        if !self.steps.sampling.is_exact() && !cue.is_added {
            let sampling = &mut self.steps.sampling;
            sampling.reads += replayed.looked_up().count() as u64;
            sampling.count(shape.command.writes().then_some(Use::Write));
        }
        if matches!(shape.meaning, Meaning::Other) {
            // KEYS, SCAN and the like change nothing, and count no lookup.
            if !replayed.keys.is_empty() || shape.command.writes() {
                self.execute(replayed, shape, cue);
            }
            return;
        }
        let mut looks = cue.looks.iter().peekable();
        for (index, place) in replayed.keys.iter().enumerate() {
            let look = looks.next_if(|look| look.index == index);
            let Some(key) = self
                .steps
                .simulated(replayed.database, &replayed.words[*place])
            else {
                continue;
            };
            if self.needs_server((key, replayed.words[*place].len()), shape.meaning, cue) {
                self.execute(replayed, shape, cue);
            } else if let Some(look) = look {
                self.look(key, *look, shape.role);
            }
        }
    }

    /// Adds a request for a string if that can stand for a command. Otherwise returns true.
    #[inline]
    fn needs_server(
        &mut self,
        (key, name_bytes): (u32, usize),
        meaning: Meaning,
        cue: &Cue,
    ) -> bool {
        match meaning {
            Meaning::Other => return true,
            Meaning::EachKey(kind) => self.string(key, StringRequest::without_value(kind)),
            Meaning::WholeString {
                length,
                ttl_ms,
                is_only_length,
            } => {
                let has_size = !cue.has_default_size || self.defaults.sizes.has_default;
                let write = StringRequest {
                    kind: Kind::Write,
                    name_bytes,
                    length: has_size.then_some(length),
                    ttl_ms: Some(self.clock.shortened(ttl_ms)),
                };
                if !is_only_length && !cue.has_default_size {
                    if self.fills {
                        self.request(key, write);
                    }
                    return true;
                }
                self.string(key, write);
            }
        }
        false
    }

    fn execute(&mut self, replayed: &Replayed<'_>, Shape { command, role, .. }: Shape, cue: &Cue) {
        let place = (&self.clock.progress, replayed.database);
        let is_added = if self.clock.shortens_ttls() && recorded_ttl_ms(replayed.words).is_some() {
            let mut words = replayed.words.to_vec();
            shorten_ttls(&mut words, |ttl_ms| self.clock.shortened(ttl_ms));
            let command = Executable::of(&words).unwrap_or(command);
            self.steps.push_command(place, command, &words, role)
        } else {
            self.steps
                .push_command(place, command, replayed.words, role)
        };
        for look in cue.looks.iter().filter(|_| is_added) {
            let name = replayed.looked_up().nth(look.index).unwrap_or_default();
            if let Some(key) = self.steps.simulated(replayed.database, name) {
                self.look(key, *look, role);
            }
        }
    }

    #[inline]
    fn look(&mut self, key: u32, look: Look, role: Role) {
        let no_field = role.no_field.filter(|_| look.is_by_field);
        self.steps.list.push(Step::Look {
            phase: self.phase,
            look,
            key,
            no_field,
        });
    }

    /// Adds a request of a trace that has no commands.
    fn access(&mut self, at_ns: u64, mut access: Access<'_>) {
        if self.clock.next(at_ns).is_none() {
            return;
        }
        let ttl_ms = self.clock.ttl_of(at_ns, &mut access);
        let (mut one, mut numbered) = (KeyUse::of(access), Vec::new());
        let kind = Kind::of_access(access.kind, &mut one, self.fills);
        self.steps.sampling.count(one.used);
        let name = match one.key {
            Key::Name(name) => name,
            Key::Id(id) => {
                self.defaults.names.append(id, &mut numbered);
                &numbered
            }
        };
        let ttl_ms = one.ttl_ms.and(Some(ttl_ms));
        let length = one.value_bytes.map(|bytes| bytes as usize);
        let Some(key) = self.steps.simulated(0, name) else {
            return;
        };
        self.string(
            key,
            StringRequest {
                name_bytes: name.len(),
                kind,
                length: length.or_else(|| self.default_length(number(name))),
                ttl_ms,
            },
        );
    }

    fn default_length(&self, key: u64) -> Option<usize> {
        let Defaults { values, sizes, .. } = &*self.defaults;
        sizes.has_default.then(|| values.length(key))
    }

    #[inline]
    fn string(&mut self, key: u32, string: StringRequest) {
        let request = self.request(key, string);
        let length = u32::try_from(string.length.unwrap_or(1)).unwrap_or(u32::MAX);
        self.steps.list.push(Step::String(request, length));
    }

    /// Also notes the size of the value, or guesses it.
    #[inline]
    fn request(&mut self, key: u32, string: StringRequest) -> Request {
        let mut request = Request {
            value_bytes: u32::try_from(string.length.unwrap_or(0)).unwrap_or(u32::MAX),
            ttl_ms: ttl(string.ttl_ms),
            ..Request::new(self.clock.progress.when(), key, string.kind)
        };
        if !matches!(string.kind, Kind::Read | Kind::Delete) {
            let sizes = &mut self.defaults.sizes;
            let has_ttl = string.ttl_ms.is_some_and(|ttl_ms| ttl_ms > 0);
            let bytes = |length| sizes.key_bytes(string.name_bytes as u64, length as u64, has_ttl);
            request.bytes = string.length.map_or(0, bytes);
            sizes.complete(std::slice::from_mut(&mut request));
        }
        request
    }
}
