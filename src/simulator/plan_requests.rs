//! Generates or reads the requests of a plan whose commands need not be executed, phase by phase.

use std::ops::{ControlFlow, Range};

use super::by_key::ByKey;
use super::driver::{self, TurnStart};
use super::error::SimulateError;
use super::expiry::Expiry;
use super::key_effects::{KeyEffects, space_ranges};
use super::key_forms::KeyForms;
use super::key_sampling::KeySampling;
use super::read_ahead;
use super::refills::Refills;
use super::request::Classify;
use super::request::{Accesses, KEEP, Kind, NEVER, Request, ttl};
use super::timing::{GeneratedClock, Progress, ReplayClock, closed_loop_rate_of};
use super::trace_keys::TraceKeys;
use super::turns::{self, Turns};
use super::value_sizes::ValueSizes;
use cachebench_model::plan::{Effect, FollowUpCondition, Load, Plan, RecordedTrace, Ttl};
use cachebench_traces::Traces;
use cachebench_traces::key_uses;
use cachebench_traces::key_uses::KeyUse;
use cachebench_traces::trace::{self, Action as Recorded, Key, Trace, TraceError};
use cachebench_traffic::phase::phase_traffic::PhaseTraffic;
use cachebench_traffic::phase::requested_keys::RegeneratedRequests;
use cachebench_traffic::rng::mix;
use cachebench_traffic::slot;
use cachebench_traffic::{Births, KeyNames, Stream, TtlDistribution, ValueGenerator};

/// Number of requests that are read at once. With fewer requests, starting the threads for each chunk would take longer.
const CHUNK: usize = 1 << 16;

/// The requests of a plan in virtual time.
pub(super) struct PlanRequests<'a> {
    plan: &'a Plan,
    traces: &'a Traces,
    /// The numbers of the keys in traces.
    numbers: TraceKeys,
    /// Whether the plan both generates keys and replays traces, which can contain the same keys.
    is_mixed: bool,
    pub(super) sampling: KeySampling,
    /// `None` if nobody needs the expirations of an unlimited cache.
    pub(super) expiry: Option<Expiry>,
    /// `None` if refills are wanted as requests of their own.
    pub(super) refills: Option<Refills>,
    /// Whether any request so far has given its key a TTL.
    pub(super) has_ttl: bool,
    pub(super) sizes: ValueSizes,
    names: KeyNames,
    forms: KeyForms,
    pub(super) effects: KeyEffects,
    values: ValueGenerator,
    classes: Option<Classify<'a>>,
    name: Vec<u8>,
    pub(super) turns: Turns<'a, Source>,
    births: Births,
    /// The number of the repetition, from 0.
    pub(super) repetition: u64,
    /// The slots of the numbered keys that were requested so far; `None` if no cache needs the slots.
    slots: Option<ByKey<Option<u16>>>,
}

pub(super) enum Source {
    Trace(Box<TraceSource>),
    Generated(Box<GeneratedSource>),
}

impl turns::Source for Source {
    fn progress(&mut self) -> &mut Progress {
        match self {
            Self::Trace(source) => &mut source.replay.clock.progress,
            Self::Generated(source) => &mut source.clock.progress,
        }
    }
}

pub(super) struct TraceSource {
    trace: Trace,
    replay: Replay,
}

/// How the requests of a trace are replayed, and how many were.
struct Replay {
    clock: ReplayClock,
    fills: bool,
}

pub(super) struct GeneratedSource {
    requests: RegeneratedRequests,
    /// For each operation, its requests for the keys of all key spaces.
    steps: Vec<Vec<Step>>,
    /// For each operation, whether its reads and those of its followers count in the byte miss ratio.
    weighs: Vec<bool>,
    stream: Stream,
    clock: GeneratedClock,
}

/// A request that a cache gets if an operation requests one of some keys.
struct Step {
    requested: Range<u64>,
    /// The number of its key is `first + stride * requested`.
    first: u64,
    stride: u64,
    shape: usize,
    kind: Kind,
    ttl: NewTtl,
    accesses: Accesses,
}

enum NewTtl {
    /// As in [`Request::ttl_ms`].
    Fixed(u32),
    Drawn(TtlDistribution),
}

impl<'a> PlanRequests<'a> {
    pub(super) fn new(plan: &'a Plan, traces: &'a Traces, sizes: ValueSizes) -> Self {
        let mut replays = plan.loads().map(|load| load.recorded.is_some());
        let first = replays.next();
        let mut requests = Self {
            plan,
            traces,
            numbers: TraceKeys::new(),
            is_mixed: replays.any(|replays| Some(replays) != first),
            sampling: KeySampling::new(1.0),
            expiry: Some(Expiry::default()),
            refills: Some(Refills::default()),
            has_ttl: false,
            effects: KeyEffects::of(plan, sizes.server),
            sizes,
            names: KeyNames::new(&plan.keys),
            forms: KeyForms::of(plan),
            values: ValueGenerator::of(&plan.keys, &plan.values, plan.seed),
            classes: None,
            name: Vec::new(),
            turns: Turns::new(plan),
            births: Births::default(),
            repetition: 0,
            slots: None,
        };
        if requests.is_mixed {
            for key in 0..requests.forms.keys {
                let hash = requests.hash(key);
                requests.numbers.add(hash);
            }
        }
        requests
    }

    /// Returns the hash by which a key is numbered. In traces, `key` is the number of the key.
    #[inline]
    fn hash(&mut self, key: u64) -> u64 {
        match self.is_mixed {
            false => mix(key),
            // A key must have the same hash whether a trace gives its name or its number.
            true => {
                self.name.clear();
                self.forms.append(key, &self.names, &mut self.name);
                key_uses::number(&self.name)
            }
        }
    }

    /// A sample and generated keys depend on the hash of a run. Otherwise any hash tells keys apart, so a faster one does.
    #[inline(always)]
    fn hash_of_name(&self, name: &[u8]) -> u64 {
        match self.is_mixed || !self.sampling.is_exact() {
            true => key_uses::number(name),
            false => xxhash_rust::xxh3::xxh3_64(name),
        }
    }

    /// Returns the number of different keys so far. All keys that the plan can generate count, although some may not have
    /// been requested.
    pub(super) fn keys(&self) -> u64 {
        let generates = self.plan.loads().any(|load| load.recorded.is_none());
        let generated = if generates { self.forms.keys } else { 0 };
        generated.max(u64::from(self.numbers.len()))
    }

    /// Sets the function that returns the class of a key from its name.
    pub(super) fn classify(&mut self, classes: Option<Classify<'a>>) {
        self.classes = classes;
    }

    /// Gives each request the hash slot of its key.
    pub(super) fn add_slots(&mut self) {
        self.slots = Some(ByKey::default());
    }

    /// Returns the hash slot of a key with this `number`, or 0 if no cache needs it.
    #[inline(always)]
    fn slot(&mut self, key: Key<'_>, number: u32) -> u16 {
        let Some(slots) = &mut self.slots else {
            return 0;
        };
        match key {
            Key::Name(name) => slot::of_key(name),
            Key::Id(id) => slots.get(number).unwrap_or_else(|| {
                self.name.clear();
                self.forms.append(id, &self.names, &mut self.name);
                let slot = slot::of_key(&self.name);
                slots.set(number, Some(slot));
                slot
            }),
        }
    }

    /// Returns the slots of the first `count` keys that the phase with this index would request if it had no end.
    pub(super) fn draw_slots(&mut self, phase: usize, count: usize) -> Vec<u16> {
        let Some(load) = self.plan.phases[phase].load() else {
            return Vec::new();
        };
        let traffic = PhaseTraffic::of(self.plan, load, phase, 0, 1);
        let mut requests = RegeneratedRequests::of(&traffic, &[count as u64]);
        let steps: Vec<_> = (0..load.operations.len())
            .map(|operation| self.steps(phase, operation))
            .collect();
        let mut slots = Vec::new();
        while let Some((requested, _)) = requests.next() {
            let own = steps.get(requests.operation()).into_iter().flatten();
            for step in own.filter(|step| step.requested.contains(&requested)) {
                self.name.clear();
                self.forms.append(
                    step.first + step.stride * requested,
                    &self.names,
                    &mut self.name,
                );
                slots.push(slot::of_key(&self.name));
            }
        }
        slots
    }

    fn trace(
        &self,
        load: &Load,
        recorded: &RecordedTrace,
        began_ms: u64,
    ) -> Result<Source, String> {
        Ok(Source::Trace(Box::new(TraceSource {
            trace: read_ahead::open(recorded, self.traces)?,
            replay: Replay {
                clock: ReplayClock::new(self.plan, self.traces, load, recorded, began_ms),
                fills: fills(load),
            },
        })))
    }

    fn generated(&self, load: &'a Load, index: usize, began_ms: u64) -> Source {
        let rate = closed_loop_rate_of(self.plan, index);
        let traffic =
            PhaseTraffic::of(self.plan, load, index, self.repetition, 1).after(&self.births);
        let clock = GeneratedClock::new(load, rate, traffic.arrivals(), began_ms);
        Source::Generated(Box::new(GeneratedSource {
            requests: RegeneratedRequests::of(&traffic, &[clock.progress.left]),
            steps: (0..load.operations.len())
                .map(|operation| self.steps(index, operation))
                .collect(),
            weighs: (0..load.operations.len())
                .map(|first| reads_whole_values(load, first))
                .collect(),
            stream: Stream::of_numbers(self.plan.seed, self.repetition, index as u64, 0),
            clock,
        }))
    }

    fn steps(&self, phase: usize, operation: usize) -> Vec<Step> {
        let mut all = Vec::new();
        for (space, requested) in space_ranges(self.plan).into_iter().enumerate() {
            for effect in self.effects.of_request(phase, operation, space) {
                let form = &self.effects.shapes[effect.shape].form;
                all.extend(effect.steps().into_iter().flatten().map(|step| Step {
                    requested: requested.clone(),
                    first: form.first,
                    stride: (!form.is_constant()).into(),
                    shape: effect.shape,
                    kind: step.kind,
                    ttl: match step.ttl {
                        None => NewTtl::Fixed(KEEP),
                        Some(Ttl::None) => NewTtl::Fixed(NEVER),
                        Some(ttl) => NewTtl::Drawn(TtlDistribution::new(ttl)),
                    },
                    accesses: step.accesses,
                }));
            }
        }
        all
    }

    fn read_trace(
        &mut self,
        source: &mut TraceSource,
        chunk: &mut Vec<Request>,
    ) -> Result<(), TraceError> {
        let TraceSource { trace, replay } = source;
        if replay.clock.progress.has_turn() {
            let mut conversion = Conversion {
                requests: self,
                replay,
                chunk,
            };
            let is_end = trace.for_each(&mut conversion)?.is_continue();
            self.numbers.complete(chunk);
            // Most published traces have only reads, and save the time for this.
            if let Some(refills) = &mut self.refills
                && replay.fills
                && self.sampling.writes > 0
            {
                refills.join(chunk);
            }
            if is_end {
                replay.clock.progress.left = 0;
            }
        }
        self.sizes.complete(chunk);
        Ok(())
    }

    /// Returns the memory of a recorded key with its value, or 0 if the size of the value is unknown.
    fn bytes(&mut self, one: &KeyUse<'_>) -> u32 {
        let value_bytes = match (one.value_bytes, one.key) {
            (Some(bytes), _) => u64::from(bytes),
            (None, _) if !self.sizes.has_default => return 0,
            // As in a run, the size follows from the name of the key.
            (None, Key::Name(name)) => self.values.length(key_uses::number(name)) as u64,
            (None, Key::Id(id)) => {
                self.name.clear();
                self.names.append(id, &mut self.name);
                self.values.length(key_uses::number(&self.name)) as u64
            }
        };
        let name_bytes = match one.key {
            Key::Name(name) => name.len() as u64,
            Key::Id(id) => (self.sizes.server).map_or(0, |_| self.names.length(id) as u64),
        };
        let has_ttl = one.ttl_ms.is_some_and(|ttl_ms| ttl_ms > 0);
        self.sizes.key_bytes(name_bytes, value_bytes, has_ttl)
    }

    /// Returns the class of a key, or 0 if keys have no classes.
    #[inline(always)]
    fn class(&mut self, key: Key<'_>) -> u8 {
        let Some(classes) = self.classes else {
            return 0;
        };
        match key {
            Key::Name(name) => classes(name),
            Key::Id(id) => {
                self.name.clear();
                self.forms.append(id, &self.names, &mut self.name);
                classes(&self.name)
            }
        }
    }

    fn generate(&mut self, source: &mut GeneratedSource, chunk: &mut Vec<Request>) {
        while chunk.len() < CHUNK
            && (!source.requests.begins_request() || source.clock.next().is_some())
            && let Some((requested, _)) = source.requests.next()
        {
            let (at_ms, batch) = (source.clock.progress.now_ms, source.clock.progress.batch());
            let steps = source.steps.get(source.requests.operation());
            for step in steps
                .into_iter()
                .flatten()
                .filter(|step| step.requested.contains(&requested))
            {
                self.sampling.count(step.kind.used());
                let key = step.first + step.stride * requested;
                let is_sampled = self.sampling.is_exact() || {
                    let hash = self.hash(key);
                    self.sampling.contains(hash)
                };
                if !is_sampled {
                    continue;
                }
                let ttl_ms = match &step.ttl {
                    NewTtl::Fixed(ttl_ms) => *ttl_ms,
                    NewTtl::Drawn(ttls) => ttl(Some(ttls.draw_ms(&mut source.stream))),
                };
                let has_ttl = !matches!(ttl_ms, NEVER | KEEP);
                self.has_ttl |= has_ttl;
                let value_bytes = self.values.length(requested) as u32;
                let weighs = source.weighs.get(source.requests.operation()) == Some(&true);
                chunk.push(Request {
                    at_ms,
                    key: key as u32,
                    bytes: self
                        .effects
                        .bytes(step.shape, requested, value_bytes.into(), has_ttl),
                    value_bytes: if weighs { value_bytes } else { 0 },
                    ttl_ms,
                    kind: step.kind,
                    class: self.class(Key::Id(key)),
                    batch,
                    accesses: step.accesses,
                    slot: self.slot(Key::Id(key), key as u32),
                });
            }
        }
    }
}

impl driver::Source for PlanRequests<'_> {
    type Chunk = Vec<Request>;

    fn next_turn(&mut self) -> Result<Option<TurnStart>, SimulateError> {
        let mut turns = self.turns.take();
        let turn = turns.next(|index, load, began_ms| match &load.recorded {
            Some(recorded) => self.trace(load, recorded, began_ms),
            None => Ok(self.generated(load, index, began_ms)),
        });
        turns.ended.clear();
        self.turns = turns;
        turn.map_err(SimulateError::Trace)
    }

    fn read(&mut self, chunk: &mut Vec<Request>) -> Result<bool, SimulateError> {
        chunk.clear();
        let mut turns = self.turns.take();
        match turns.current() {
            None => {}
            Some(Source::Trace(source)) => self.read_trace(source, chunk)?,
            Some(Source::Generated(source)) => self.generate(source, chunk),
        }
        self.turns = turns;
        match &mut self.expiry {
            Some(expiry) if self.has_ttl => expiry.insert_into(chunk),
            Some(expiry) => chunk.iter().for_each(|request| expiry.note(request)),
            None => {}
        }
        Ok(!chunk.is_empty())
    }

    fn share_done(&mut self) -> Option<f64> {
        self.turns.share_done()
    }
}

/// Converts the requests of a trace, and adds them to a chunk.
struct Conversion<'r, 'a> {
    requests: &'r mut PlanRequests<'a>,
    replay: &'r mut Replay,
    chunk: &'r mut Vec<Request>,
}

impl trace::Accept for Conversion<'_, '_> {
    #[inline(always)]
    fn accept(&mut self, request: &trace::Request<'_>) -> ControlFlow<()> {
        if let Recorded::Access(mut access) = request.action
            && let Some(at_ms) = self.replay.clock.next(request.at_ns)
        {
            let ttl_ms = self.replay.clock.ttl_of(request.at_ns, &mut access);
            let mut one = KeyUse::hashed(access, |name| self.requests.hash_of_name(name));
            one.ttl_ms = one.ttl_ms.and(Some(ttl_ms));
            let kind = Kind::of_access(access.kind, &mut one, self.replay.fills);
            self.push(at_ms, one, kind);
        }
        match self.chunk.len() < CHUNK && self.replay.clock.progress.has_turn() {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    }

    #[inline(always)]
    fn room_for_similar(&self) -> usize {
        let requests = &*self.requests;
        let needs_names =
            requests.is_mixed || requests.classes.is_some() || requests.slots.is_some();
        if needs_names || !requests.sampling.is_exact() {
            return 0;
        }
        let left = usize::try_from(self.replay.clock.left_at_once()).unwrap_or(usize::MAX);
        // The last request is left to `accept`, which can end the chunk.
        left.min(CHUNK - self.chunk.len()).saturating_sub(1)
    }

    #[inline(never)]
    fn accept_similar(&mut self, reads: impl ExactSizeIterator<Item = trace::Access<'static>>) {
        let Some(&last) = self.chunk.last() else {
            return;
        };
        let (requests, mut progress) = (&mut *self.requests, self.replay.clock.progress);
        requests.sampling.reads += reads.len() as u64;
        self.replay.clock.progress.send(reads.len() as u64);
        self.chunk.extend(reads.map(|access| {
            progress.sent += 1;
            Request {
                key: match access.key {
                    Key::Id(id) => requests.numbers.of_id(id),
                    Key::Name(name) => requests.numbers.of_hash(requests.hash_of_name(name)),
                },
                bytes: match requests.sizes.is_needed {
                    true => requests.bytes(&KeyUse {
                        ttl_ms: Some(u64::from(last.ttl_ms)),
                        ..KeyUse::of(access)
                    }),
                    false => 0,
                },
                value_bytes: access.size.unwrap_or(0),
                batch: progress.batch(),
                ..last
            }
        }));
    }
}

impl Conversion<'_, '_> {
    #[inline(always)]
    fn push(&mut self, at_ms: u64, one: KeyUse<'_>, kind: Kind) {
        let requests = &mut *self.requests;
        requests.sampling.count(one.used);
        let hash = match one.key {
            Key::Id(id) if requests.is_mixed => requests.hash(id),
            _ => one.id,
        };
        if !requests.sampling.contains(hash) {
            return;
        }
        let bytes = match requests.sizes.is_needed {
            true => requests.bytes(&one),
            false => 0,
        };
        let ttl_ms = ttl(one.ttl_ms);
        requests.has_ttl |= !matches!(ttl_ms, NEVER | KEEP);
        let key = match one.key {
            // A sample is taken to save memory, which a table of all ids would not.
            Key::Id(id) if !requests.is_mixed && requests.sampling.is_exact() => {
                requests.numbers.of_id(id)
            }
            _ => requests.numbers.of_hash(hash),
        };
        self.chunk.push(Request {
            bytes,
            value_bytes: one.value_bytes.unwrap_or(0),
            ttl_ms,
            class: requests.class(one.key),
            slot: requests.slot(one.key, key),
            ..Request::new((at_ms, self.replay.clock.progress.batch()), key, kind)
        });
    }
}

/// Whether the operation at `first` and its followers read nothing but whole values.
fn reads_whole_values(load: &Load, first: usize) -> bool {
    let all = cachebench_model::plan::chain(&load.operations, first, |_| true);
    let mut all = all.filter_map(|index| load.operations.get(index));
    all.all(|one| one.reads_whole_values() || !one.effect.may_miss())
}

/// Whether the client writes a key after a read that has not found it.
pub(super) fn fills(load: &Load) -> bool {
    let follows = load.operations.iter().filter_map(|one| one.follow);
    let mut after_miss = follows.filter(|follow| follow.when == FollowUpCondition::Miss);
    after_miss.any(|follow| {
        let next = load.operations.get(follow.operation);
        next.is_some_and(|next| next.effect == Effect::Write)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records of oracleGeneral with the same second are converted together, and the rows of a table one by one.
    #[test]
    fn a_binary_trace_has_the_requests_of_the_same_table() {
        let folder = tempfile::tempdir().unwrap();
        let (mut binary, mut table) = (Vec::new(), "time,key,size\n".to_owned());
        for number in 0..70_000_u32 {
            let (time_s, size) = (number / 3000, 1 + number % 7);
            let id = u64::from(number * 31 % 5000) << (40 * u32::from(number > 66_000));
            binary.extend(
                [
                    &time_s.to_le_bytes()[..],
                    &id.to_le_bytes(),
                    &size.to_le_bytes(),
                    &[255; 8],
                ]
                .concat(),
            );
            table += &format!("{time_s},{id},{size}\n");
        }
        let requests = |format: &str, bytes: &[u8]| {
            let path = folder.path().join("trace");
            std::fs::write(&path, bytes).unwrap();
            let replay = format!(
                "file: {}, format: {format}, on_miss: set, limit: 69001",
                path.display()
            );
            let plan =
                cachebench_workload::parse(&format!("phases: [ replay: {{ {replay} }} ]")).unwrap();
            let sizes = ValueSizes::new(plan.first(), None, false);
            let traces = Traces::default();
            let mut source = PlanRequests::new(plan.first(), &traces, sizes);
            let mut all = Vec::new();
            driver::read_all(&mut source, &mut Vec::new(), |chunk| {
                all.extend_from_slice(chunk)
            })
            .unwrap();
            all
        };
        let expected = requests(
            "csv, columns: { key: key, time: time, size: size }",
            table.as_bytes(),
        );
        assert_eq!(expected.len(), 69_001);
        assert!(requests("oracle_general", &binary) == expected);
    }
}
