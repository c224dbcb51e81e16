//! Executes steps for one cache, and tells the cache what they do to its keys.

use super::lazy_freeing::LazyFreeing;
use super::request::{AHEAD, KEEP, Kind, NEVER, Request, ttl};
use super::steps::{CommandStep, Reads, Role, Step, Steps, UNNAMED, Writes};
use crate::by_key::ByKey;
use cachebench_model::plan::{Directive, FollowUpCondition};
use cachebench_model::server_memory::ServerMemory;
use cachebench_traces::execution::{EventKind, KeyState, Store};
use cachebench_traces::reactions::{Outcomes, Verdict};
use cachebench_traces::trace::replayed::missing_fields;

/// What a server needs for an argument besides its string: an object and a pointer.
const ARGUMENT_BYTES: u64 = 24;

/// A cache that decides which keys stay.
pub(super) trait Holder {
    /// Whether a read would find the key.
    fn has(&self, key: u32) -> bool;

    fn advance_to(&mut self, _now_ms: u64) {}

    /// Starts to load what it knows of a key into the processor's cache.
    fn prefetch(&self, _key: u32) {}

    /// Does something with the key of `request`, at its time.
    fn apply(&mut self, request: &Request, change: Change);

    /// Counts `request` as failed if the master of its key is down, and returns whether it is.
    fn fails(&mut self, _request: &Request) -> bool {
        false
    }

    /// Evicts keys before a command for `key` whose arguments take this memory. Returns whether its master is still above its size.
    fn lacks_memory(&mut self, _key: u32, _argument_bytes: u32) -> bool {
        false
    }

    /// Returns a key that was evicted, and was not returned yet.
    fn take_evicted(&mut self) -> Option<u32> {
        None
    }

    /// Does `work` without counting its writes as requests.
    fn uncounted(&mut self, work: impl FnOnce(&mut Self)) {
        work(self);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// A read is counted, for the key space of the key with the number `requested`.
    Count { is_hit: bool, requested: u32 },
    /// A read has found the key, but not this many of the fields or members that it names.
    MissingFields(u64),
    /// A command names the key, and so finds out if it has expired.
    Name,
    /// A reply has this many bytes, or with `None` the whole value.
    Reply(Option<usize>),
    /// A write is refused for lack of memory.
    Refuse(Writes),
    /// The key is accessed, if the cache has it.
    Access,
    /// The key has the memory and the TTL of the request from now on. This is no access to an existing key.
    Write(Writes),
    /// The key is deleted or expires, as the kind of the request says.
    Remove,
}

/// What the reply to a command says about a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Missed(u32),
    Failed,
}

/// The values in one cache.
pub(super) struct Executor {
    pub(super) store: Store,
    /// With `None`, a string takes only the bytes of its name and its value.
    server: Option<ServerMemory>,
    /// The outcomes of the last command, after those of the commands that it follows.
    outcomes: Vec<Outcome>,
    /// For each phase, what the lookups of its log have found.
    pub(super) of_logs: Vec<Outcomes>,
    /// Whether a script has written a key that its call does not name. The cache does not know such keys.
    pub(super) has_unknown_keys: bool,
    pub(super) lazy_freeing: LazyFreeing,
    /// The number of error replies.
    pub(super) errors: u64,
}

impl Executor {
    pub(super) fn new(server: Option<ServerMemory>, directives: &[Directive]) -> Self {
        let lazy_freeing = LazyFreeing::of(server, directives);
        let directives = directives.iter().map(|one| (&*one.name, &*one.value));
        Self {
            store: Store::new(server.unwrap_or(ServerMemory::Embedded), directives),
            server,
            outcomes: Vec::new(),
            of_logs: Vec::new(),
            has_unknown_keys: false,
            errors: 0,
            lazy_freeing,
        }
    }

    pub(super) fn run(&mut self, holder: &mut impl Holder, steps: &Steps) {
        self.run_list(holder, &steps.list, steps);
    }

    fn of_log(&mut self, phase: usize) -> &mut Outcomes {
        if phase >= self.of_logs.len() {
            self.of_logs.resize_with(phase + 1, Outcomes::default);
        }
        &mut self.of_logs[phase]
    }

    fn run_list(&mut self, holder: &mut impl Holder, mut list: &[Step], steps: &Steps) {
        let first = self.outcomes.len();
        while let [step, rest @ ..] = list {
            list = rest;
            if let Some(key) = rest.get(AHEAD).and_then(|later| steps.first_key(later)) {
                holder.prefetch(key);
                self.store.prefetch(key);
            }
            match step {
                Step::String(request, length) => {
                    self.outcomes.truncate(first);
                    self.advance_to(holder, request.at_ms, steps);
                    self.string(holder, request, *length, steps);
                }
                Step::Command(command) => {
                    self.outcomes.truncate(first);
                    self.advance_to(holder, command.at_ms, steps);
                    self.command(holder, command, steps);
                }
                Step::Cued {
                    cue, steps: count, ..
                } if cue.is_initial => {
                    let (own, rest) = list.split_at_checked(*count).unwrap_or_default();
                    list = rest;
                    holder.uncounted(|holder| self.run_list(holder, own, steps));
                }
                Step::Cued {
                    phase,
                    cue,
                    steps: count,
                } => {
                    let outcomes = self.of_log(*phase);
                    let is_sent = outcomes.verdict(cue) == Verdict::Send;
                    outcomes.note(cue, is_sent);
                    list = list
                        .get(if is_sent { 0 } else { *count }..)
                        .unwrap_or_default();
                }
                Step::Look {
                    phase,
                    look,
                    key,
                    no_field,
                } => {
                    let lacks_field = no_field
                        .is_some_and(|no_field| missing_fields(no_field, self.store.reply()) > 0);
                    let is_found = !lacks_field && !self.outcomes.contains(&Outcome::Missed(*key));
                    let has_failed = self.outcomes.contains(&Outcome::Failed);
                    self.of_log(*phase)
                        .settle(look, (!has_failed).then_some(is_found));
                }
                Step::FollowUp {
                    when,
                    key,
                    steps: count,
                } => {
                    let (own, rest) = list.split_at_checked(*count).unwrap_or_default();
                    list = rest;
                    if follows(*when, *key, self.outcomes.get(first..).unwrap_or_default()) {
                        self.run_list(holder, own, steps);
                    }
                }
            }
        }
        self.outcomes.truncate(first);
    }

    #[inline]
    fn advance_to(&mut self, holder: &mut impl Holder, at_ms: u64, steps: &Steps) {
        holder.advance_to(at_ms);
        // An event may have emptied a master.
        self.remove_evicted(holder, steps);
        self.store.advance_to(at_ms, &steps.keys);
        if !self.store.events.is_empty() {
            self.pass_on_events(holder, (at_ms, 0), Role::UNCOUNTED, steps);
        }
    }

    #[inline]
    fn string(&mut self, holder: &mut impl Holder, request: &Request, length: u32, steps: &Steps) {
        let key = request.key;
        let is_sampled = steps.is_sampled(key);
        if is_sampled && holder.fails(request) {
            return self.outcomes.push(Outcome::Failed);
        }
        if is_sampled
            && request.kind.needs_memory()
            && self.refuses(holder, request, Writes::Counted, steps)
        {
            return;
        }
        let is_present = match is_sampled {
            true => holder.has(key),
            false => self.store.has(key),
        };
        if is_sampled && request.kind.is_read() {
            let (is_hit, requested) = (is_present, key);
            holder.apply(request, Change::Count { is_hit, requested });
            if is_hit {
                holder.apply(request, Change::Reply(None));
            }
        }
        if is_sampled && !matches!(request.kind, Kind::Delete | Kind::Peek) {
            holder.apply(request, Change::Access);
        }
        let writes = match (request.kind, is_present) {
            (Kind::Write, _) | (Kind::Add, false) => Writes::Counted,
            (Kind::ReadAndFill, false) => Writes::AfterMiss,
            (Kind::SetTtl | Kind::Replace, true) => Writes::OnlyTtl,
            (Kind::Read, false) => return self.outcomes.push(Outcome::Missed(key)),
            (Kind::Delete, _) => {
                self.store.remove(key, &steps.keys);
                if is_sampled {
                    holder.apply(request, Change::Remove);
                }
                return;
            }
            _ => return,
        };
        if is_sampled && writes == Writes::AfterMiss && self.refuses(holder, request, writes, steps)
        {
            return;
        }
        let ttl_ms = match request.ttl_ms {
            KEEP => self.store.ttl_ms(key),
            NEVER => None,
            ttl_ms => Some(u64::from(ttl_ms)),
        };
        self.store.set_length(key, length, ttl_ms, &steps.keys);
        if is_sampled {
            holder.apply(request, Change::Write(writes));
            self.remove_if_gone(holder, key, steps);
        }
        self.remove_evicted(holder, steps);
    }

    /// Makes room for the write of a string, and returns whether the cache refuses it.
    #[inline]
    fn refuses(
        &mut self,
        holder: &mut impl Holder,
        request: &Request,
        writes: Writes,
        steps: &Steps,
    ) -> bool {
        let is_refused = holder.lacks_memory(request.key, request.bytes);
        if is_refused {
            holder.apply(request, Change::Refuse(writes));
            self.outcomes.push(Outcome::Failed);
        }
        self.remove_evicted(holder, steps);
        is_refused
    }

    /// Makes room for a command and executes it. Returns false if the cache refuses it at once.
    #[inline]
    fn execute(&mut self, holder: &mut impl Holder, step: &CommandStep, steps: &Steps) -> bool {
        let named = steps.named.get(step.named.clone()).unwrap_or_default();
        let sampled = named.iter().filter(|key| steps.is_sampled(**key));
        let sampled = sampled.map(|key| Request::new((step.at_ms, step.batch), *key, Kind::Write));
        let first = sampled.clone().next();
        let kind = if step.role.reads == Reads::None {
            Kind::Write
        } else {
            Kind::Read
        };
        if sampled
            .clone()
            .any(|request| holder.fails(&Request { kind, ..request }))
        {
            return false;
        }
        let arguments = steps.words.command(step.words.clone());
        let bytes = self.server.map_or(0, |server| {
            arguments
                .iter()
                .map(|one| server.string_bytes(one.len() as u64) + ARGUMENT_BYTES)
                .sum::<u64>()
        });
        let is_full = first.is_some_and(|first| {
            holder.lacks_memory(first.key, u32::try_from(bytes).unwrap_or(u32::MAX))
        });
        let is_executed = !(is_full && step.command.needs_memory());
        if is_executed {
            let kind = match step.command.name() {
                "del" | "unlink" => Kind::Delete,
                _ => Kind::Write,
            };
            sampled.for_each(|request| holder.apply(&Request { kind, ..request }, Change::Name));
        }
        self.remove_evicted(holder, steps);
        if is_executed {
            // A script is refused only when it comes to a write.
            self.store.set_full(is_full);
            (self.store).execute(
                (step.database, step.command, &arguments),
                named,
                &steps.keys,
            );
        }
        if let Some(first) = first {
            let change = match is_executed && !self.store.reply().starts_with(b"-OOM") {
                true => Change::Reply(Some(self.store.reply().len())),
                false => Change::Refuse(step.role.writes),
            };
            holder.apply(&first, change);
        }
        is_executed
    }

    fn command(&mut self, holder: &mut impl Holder, step: &CommandStep, steps: &Steps) {
        if !self.execute(holder, step, steps) {
            return self.outcomes.push(Outcome::Failed);
        }
        let named = steps.named.get(step.named.clone()).unwrap_or_default();
        let keys = &steps.keys;
        let is_exact = steps.sampling.is_exact();
        let only_key = named
            .first()
            .filter(|_| is_exact && named.len() == 1 && !step.command.uses_unnamed_keys());
        let number =
            |database, name: &[u8]| only_key.copied().or_else(|| keys.find(database, name));
        let unknown = self.store.note_uses(number, is_exact);
        self.store.note_changes(keys);
        self.has_unknown_keys |= is_exact && unknown.changes > 0;
        let reply = self.store.reply();
        let is_error = reply.starts_with(b"-");
        let mut count = |key: u32, is_hit: bool| {
            let requested = step.role.requested.unwrap_or(key);
            let request = Request::new((step.at_ms, step.batch), key, Kind::Read);
            holder.apply(&request, Change::Count { is_hit, requested });
        };
        match (step.role.reads, named.first()) {
            (Reads::Reply { is_zero_missing }, Some(key)) if !is_error => {
                let is_missing = matches!(reply, b"$-1\r\n" | b"*-1\r\n")
                    || is_zero_missing && matches!(reply, b":0\r\n" | b"*0\r\n");
                if steps.is_sampled(*key) {
                    count(*key, !is_missing);
                }
                self.outcomes
                    .extend(is_missing.then_some(Outcome::Missed(*key)));
            }
            (Reads::Lookups, _) if is_exact && unknown.misses > 0 => {
                let key = keys.find(UNNAMED.0, UNNAMED.1).unwrap_or(0);
                (0..unknown.misses).for_each(|_| count(key, false));
            }
            _ => {}
        }
        self.errors += u64::from(is_error);
        self.outcomes.extend(is_error.then_some(Outcome::Failed));
        self.pass_on_events(holder, (step.at_ms, step.batch), step.role, steps);
    }

    /// Tells the cache what has happened in the store, and then removes from the store what the cache has not kept.
    fn pass_on_events(
        &mut self,
        holder: &mut impl Holder,
        when: (u64, u8),
        role: Role,
        steps: &Steps,
    ) {
        let mut events = std::mem::take(&mut self.store.events);
        for event in &events {
            let key = event.key;
            let is_miss = matches!(event.kind, EventKind::Lookup { is_hit: false, .. });
            if is_miss && role.reads == Reads::Lookups {
                self.outcomes.push(Outcome::Missed(key));
            }
            if !steps.is_sampled(key) {
                continue;
            }
            let mut apply = |kind, change| holder.apply(&Request::new(when, key, kind), change);
            match event.kind {
                EventKind::Lookup { is_hit, is_access } => {
                    if role.reads == Reads::Lookups {
                        let requested = role.requested.unwrap_or(key);
                        apply(Kind::Read, Change::Count { is_hit, requested });
                    }
                    if let Some(no_field) = role.no_field.filter(|_| is_hit) {
                        let missing = missing_fields(no_field, self.store.reply());
                        apply(Kind::Read, Change::MissingFields(missing));
                        // The `on_miss` of a workload follows a missing field too. A log says itself what follows one.
                        if missing > 0 && role.requested.is_some() {
                            self.outcomes.push(Outcome::Missed(key));
                        }
                    }
                    if is_access {
                        apply(Kind::Read, Change::Access);
                    }
                }
                EventKind::Access => apply(Kind::Write, Change::Access),
                EventKind::Removed => apply(Kind::Delete, Change::Remove),
                EventKind::Expired => apply(Kind::Expire, Change::Remove),
                EventKind::Changed(state) => {
                    let request = Request {
                        bytes: self.bytes(state, steps.keys.name(key)),
                        value_bytes: u32::try_from(state.length).unwrap_or(u32::MAX),
                        ttl_ms: state.ttl_ms.map_or(NEVER, |left| ttl(Some(left.max(1)))),
                        ..Request::new(when, key, Kind::Write)
                    };
                    holder.apply(&request, Change::Write(role.writes));
                }
            }
        }
        for event in events.drain(..) {
            if matches!(event.kind, EventKind::Changed(_)) && steps.is_sampled(event.key) {
                self.remove_if_gone(holder, event.key, steps);
            }
        }
        self.store.events = events;
        self.remove_evicted(holder, steps);
    }

    fn bytes(&self, state: KeyState, name: &[u8]) -> u32 {
        let bytes = match self.server.is_none() && state.type_name == "string" {
            true => name.len() as u64 + state.length,
            false => state.bytes,
        };
        u32::try_from(bytes).unwrap_or(u32::MAX)
    }

    #[inline]
    fn remove_evicted(&mut self, holder: &mut impl Holder, steps: &Steps) {
        // A command with several keys can write a key again that was evicted for an earlier one.
        while let Some(key) = holder.take_evicted() {
            self.lazy_freeing
                .note_eviction(|| self.store.state(key, &steps.keys));
            self.remove_if_gone(holder, key, steps);
        }
    }

    #[inline]
    fn remove_if_gone(&mut self, holder: &impl Holder, key: u32, steps: &Steps) {
        if !holder.has(key) {
            self.store.remove(key, &steps.keys);
        }
    }
}

/// Whether the steps of a follow-up are executed after a command with these `outcomes`.
fn follows(when: FollowUpCondition, key: Option<u32>, outcomes: &[Outcome]) -> bool {
    let is_missed = |outcome: &Outcome| key.is_none_or(|key| *outcome == Outcome::Missed(key));
    !outcomes.contains(&Outcome::Failed)
        && (when == FollowUpCondition::Always || outcomes.iter().any(is_missed))
}

/// A cache without a limit, which collects what happens in it as requests for whole keys.
#[derive(Default)]
pub(super) struct Unlimited {
    is_present: ByKey<bool>,
    /// Whether a miss and its cache-aside write count as one request, a [`Kind::ReadAndFill`].
    joins_refills: bool,
    pub(super) requests: Vec<Request>,
}

impl Unlimited {
    pub(super) fn new(joins_refills: bool) -> Self {
        Self {
            joins_refills,
            ..Self::default()
        }
    }
}

impl Holder for Unlimited {
    fn has(&self, key: u32) -> bool {
        self.is_present.get(key)
    }

    fn apply(&mut self, request: &Request, change: Change) {
        let kind = match change {
            Change::Access
            | Change::Name
            | Change::Reply(_)
            | Change::Refuse(_)
            | Change::MissingFields(_) => return,
            Change::Count { .. } => return self.requests.push(*request),
            Change::Remove => request.kind,
            Change::Write(Writes::OnlyTtl) => Kind::SetTtl,
            Change::Write(_) => Kind::Write,
        };
        self.is_present.set(request.key, change != Change::Remove);
        if self.joins_refills && change == Change::Write(Writes::AfterMiss) {
            let sent_together = self.requests.iter_mut().rev();
            let mut sent_together = sent_together.take_while(|one| one.at_ms == request.at_ms);
            let last = sent_together.find(|one| one.key == request.key);
            if let Some(read) = last.filter(|one| one.kind.is_read()) {
                *read = Request {
                    kind: Kind::ReadAndFill,
                    ..*request
                };
                return;
            }
        }
        // Such a read already stands for the write that follows it.
        if request.kind != Kind::ReadAndFill {
            self.requests.push(Request { kind, ..*request });
        }
    }
}
