//! Generates or reads the requests of a plan, phase by phase.

use std::ops::ControlFlow;
use std::time::Duration;

use super::Classify;
use super::expiry::Expiry;
use super::key_numbers::KeyNumbers;
use super::key_sampling::KeySampling;
use super::operations::{KeyForms, NewTtl, Step, steps_of_traffic};
use super::read_ahead;
use super::request::{BLOCK, KEEP, Kind, NEVER, Request, ttl};
use super::value_sizes::ValueSizes;
use crate::loadgen::replay::{self, KeyUse, key_uses};
use crate::loadgen::{PhaseTraffic, RegeneratedRequests};
use crate::runner::traces;
use crate::sizing::server_memory::ServerMemory;
use crate::trace::{self, Action as Recorded, Key, Trace, TraceError};
use crate::traffic::belady::Use;
use crate::traffic::rng::mix;
use crate::traffic::{KeyNames, Stream, TtlDistribution, ValueGenerator};
use crate::workload::nominal_rate;
use crate::workload::plan::{
    Action, Choice, Effect, FollowUpCondition, KeyTraffic, Load, PhaseEnd, Plan, Rate,
    RecordedTrace, Speed, Ttl, Values,
};

/// Number of requests that are read at once. With fewer requests, starting the threads for each chunk would take longer.
const CHUNK: usize = 1 << 16;

/// The requests of a plan in virtual time. Phases that run in parallel follow each other here.
pub(super) struct PlanRequests<'a> {
    plan: &'a Plan,
    /// The server whose memory per key counts. If it is `None`, the size of a key is the length of its name and value.
    server: Option<ServerMemory>,
    /// The numbers of the keys in traces.
    numbers: KeyNumbers,
    /// Whether the plan both generates keys and replays traces, which can contain the same keys.
    is_mixed: bool,
    pub(super) sampling: KeySampling,
    expiry: Expiry,
    /// Whether any request so far has given its key a TTL.
    has_ttl: bool,
    pub(super) sizes: ValueSizes,
    names: KeyNames,
    forms: KeyForms,
    key_traffic: Option<KeyTraffic>,
    values: ValueGenerator,
    classes: Option<Classify<'a>>,
    name: Vec<u8>,
    now_ms: u64,
    source: Source<'a>,
}

enum Source<'a> {
    /// No more requests, because the phase has ended or is a pause.
    None,
    Trace(Box<TraceSource>),
    Generated(Box<GeneratedSource<'a>>),
}

struct TraceSource {
    trace: Trace,
    replay: Replay,
}

/// How the requests of a trace are replayed, and how many were.
struct Replay {
    /// Number of requests that the phase still needs from the trace.
    left: u64,
    fills: bool,
    /// The TTL of the phase in milliseconds, for writes whose TTL is not recorded; 0 for none.
    ttl_ms: u64,
    began_ms: u64,
    /// How many times faster than recorded the trace is replayed.
    speed: f64,
    /// Time between two requests in milliseconds, if the trace has no times.
    interval_ms: Option<f64>,
    read: u64,
    /// The hashes of the keys in the last requests, whose numbers are not known yet.
    hashes: Vec<u64>,
}

struct GeneratedSource<'a> {
    requests: RegeneratedRequests,
    /// For each operation, what it does to each of its keys.
    steps: Vec<Vec<Step>>,
    load: &'a Load,
    ttl: TtlDistribution,
    stream: Stream,
    began_ms: u64,
    interval_ms: f64,
    read: u64,
}

impl<'a> PlanRequests<'a> {
    pub(super) fn new(plan: &'a Plan, server: Option<ServerMemory>, needs_bytes: bool) -> Self {
        let mut replays = plan.loads().map(|load| load.recorded.is_some());
        let first = replays.next();
        let mut requests = Self {
            plan,
            server,
            numbers: KeyNumbers::new(),
            is_mixed: replays.any(|replays| Some(replays) != first),
            sampling: KeySampling::new(1.0),
            expiry: Expiry::default(),
            has_ttl: false,
            sizes: ValueSizes::new(needs_bytes),
            names: KeyNames::new(&plan.keys),
            forms: KeyForms::of(plan),
            key_traffic: plan.key_traffic(),
            values: ValueGenerator::of(&plan.keys, &plan.values, plan.seed),
            classes: None,
            name: Vec::new(),
            now_ms: 0,
            source: Source::None,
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
                replay::number(&self.name)
            }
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

    /// Returns a warning if the sizes of many values are unknown.
    pub(super) fn size_warning(&self) -> Option<String> {
        self.sizes.warning()
    }

    /// Whether the sizes of caches are in bytes, but the traces contain no sizes.
    pub(super) fn has_no_sizes(&self) -> bool {
        self.sizes.are_missing()
    }

    /// Starts the phase with this `index`.
    ///
    /// # Errors
    ///
    /// When the trace of the phase cannot be opened.
    pub(super) fn begin(&mut self, index: usize) -> Result<(), String> {
        let Some(phase) = self.plan.phases.get(index) else {
            return Ok(());
        };
        self.now_ms = self.now_ms.saturating_add(milliseconds(self.plan.settle));
        let rate = closed_loop_rate(self.plan);
        self.source = match &phase.action {
            Action::Pause(length) => {
                self.now_ms = self.now_ms.saturating_add(milliseconds(*length));
                Source::None
            }
            Action::Load(load) => match &load.recorded {
                Some(recorded) => self.trace(load, recorded, rate)?,
                None => self.generated(load, index, rate),
            },
        };
        Ok(())
    }

    fn trace(
        &self,
        load: &Load,
        recorded: &RecordedTrace,
        rate: f64,
    ) -> Result<Source<'a>, String> {
        Ok(Source::Trace(Box::new(TraceSource {
            trace: read_ahead::open(recorded)?,
            replay: Replay {
                left: load.until.count().unwrap_or(u64::MAX),
                fills: fills(load),
                ttl_ms: match load.ttl {
                    Ttl::After(time) => milliseconds(time).max(1),
                    _ => 0,
                },
                began_ms: self.now_ms,
                speed: match recorded.speed {
                    Speed::Times(speed) => speed,
                    Speed::Unpaced => 1.0,
                },
                interval_ms: (!traces::has_times(recorded)).then_some(1e3 / rate),
                read: 0,
                hashes: Vec::with_capacity(BLOCK),
            },
        })))
    }

    fn generated(&self, load: &'a Load, index: usize, nominal_rate: f64) -> Source<'a> {
        let of_keys = self.key_traffic.as_ref();
        let of_keys = of_keys.filter(|traffic| traffic.requests_before(index).is_some());
        let rate = match &load.pace {
            Rate::Closed if self.plan.has(Choice::NominalRate) => nominal_rate,
            Rate::Closed => of_keys.map_or(nominal_rate, KeyTraffic::rate),
            Rate::Constant(rate) | Rate::Poisson(rate) => *rate,
            Rate::Profile(steps) => {
                mean_rate(steps.iter().map(|step| (step.from, step.to, step.length)))
            }
        };
        let timed = |length: Duration| (length.as_secs_f64() * rate) as u64;
        let count = match load.until {
            PhaseEnd::Count(count) => count,
            PhaseEnd::Elapsed(length) => timed(length),
            PhaseEnd::Either { count, elapsed } => count.min(timed(elapsed)),
        };
        let traffic = PhaseTraffic::of(self.plan, load, index, 0, 1);
        Source::Generated(Box::new(GeneratedSource {
            requests: RegeneratedRequests::with_key_traffic(&traffic, of_keys, &[count]),
            steps: match of_keys {
                Some(of_keys) => steps_of_traffic(of_keys, load.operations.len()),
                None => self.forms.steps(load),
            },
            load,
            ttl: TtlDistribution::new(load.ttl),
            stream: Stream::of_numbers(self.plan.seed, 0, index as u64, 0),
            began_ms: self.now_ms,
            interval_ms: 1e3 / rate,
            read: 0,
        }))
    }

    /// Replaces `chunk` by the next requests of the phase. The result is empty at the end of the phase.
    ///
    /// # Errors
    ///
    /// When the trace is invalid or cannot be read.
    pub(super) fn read(&mut self, chunk: &mut Vec<Request>) -> Result<(), TraceError> {
        chunk.clear();
        match std::mem::replace(&mut self.source, Source::None) {
            Source::None => {}
            Source::Trace(mut source) => {
                self.read_trace(&mut source, chunk)?;
                self.source = Source::Trace(source);
            }
            Source::Generated(mut source) => {
                self.generate(&mut source, chunk);
                self.source = Source::Generated(source);
            }
        }
        self.now_ms = chunk.last().map_or(self.now_ms, |last| last.at_ms);
        if self.has_ttl {
            self.expiry.insert_into(chunk);
        }
        Ok(())
    }

    fn read_trace(
        &mut self,
        source: &mut TraceSource,
        chunk: &mut Vec<Request>,
    ) -> Result<(), TraceError> {
        let TraceSource { trace, replay } = source;
        if replay.left > 0 {
            let mut conversion = Conversion {
                requests: self,
                replay,
                chunk,
            };
            let is_end = trace.for_each(&mut conversion)?.is_continue();
            conversion.number_keys();
            if is_end {
                replay.left = 0;
            }
        }
        self.sizes.complete(chunk);
        Ok(())
    }

    /// Returns the memory of a recorded key with its value, or 0 if the size of the value is unknown.
    fn bytes(&self, one: &KeyUse<'_>) -> u32 {
        let value_bytes = one.value_bytes.map(u64::from).or(match self.plan.values {
            Values::Sized(_) => Some(self.values.length(one.id) as u64),
            // The workload gives no sizes, so those of other requests in the trace are the best estimate.
            Values::Template(_) => None,
        });
        let name_bytes = match one.key {
            Key::Name(name) => name.len() as u64,
            Key::Id(id) => self.server.map_or(0, |_| self.names.length(id) as u64),
        };
        let has_ttl = one.ttl_ms.is_some_and(|ttl_ms| ttl_ms > 0);
        value_bytes.map_or(0, |value| {
            key_bytes(self.server, name_bytes, value, has_ttl)
        })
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

    fn generate(&mut self, source: &mut GeneratedSource<'a>, chunk: &mut Vec<Request>) {
        while chunk.len() < CHUNK
            && let Some((requested, _)) = source.requests.next()
        {
            source.read += 1;
            let since_ms = (source.read as f64 * source.interval_ms) as u64;
            let at_ms = source.began_ms.saturating_add(since_ms);
            let steps = source.steps.get(source.requests.operation());
            for step in steps.into_iter().flatten() {
                self.sampling.count(step.kind.used());
                let key = step.key(requested);
                let is_sampled = self.sampling.is_exact() || {
                    let hash = self.hash(key);
                    self.sampling.contains(hash)
                };
                if !is_sampled {
                    continue;
                }
                let ttl_ms = match (step.ttl, source.load.ttl) {
                    (NewTtl::Kept, _) => None,
                    (NewTtl::Fixed(ttl_ms), _) => Some(ttl_ms),
                    (NewTtl::Between(min, max), _) => Some(
                        TtlDistribution::new(Ttl::Uniform { min, max }).draw_ms(&mut source.stream),
                    ),
                    (NewTtl::OfPhase, Ttl::None) => Some(0),
                    (NewTtl::OfPhase, _) => Some(source.ttl.draw_ms(&mut source.stream)),
                };
                let has_ttl = ttl_ms.is_some_and(|ttl_ms| ttl_ms > 0);
                self.has_ttl |= has_ttl;
                chunk.push(Request {
                    at_ms,
                    key: key as u32,
                    bytes: self.generated_bytes(requested, has_ttl),
                    ttl_ms: ttl(ttl_ms),
                    kind: step.kind,
                    class: self.class(Key::Id(key)),
                });
            }
        }
    }

    /// Returns the memory of a generated key with its value.
    fn generated_bytes(&self, key: u64, has_ttl: bool) -> u32 {
        let value_bytes = self.values.length(key) as u64;
        let name_bytes = self.names.length(key) as u64;
        if let Some(space) = self
            .key_traffic
            .as_ref()
            .and_then(|traffic| traffic.space_of(key))
        {
            let bytes = space.data_bytes(value_bytes);
            return key_bytes(self.server, name_bytes, bytes, has_ttl);
        }
        key_bytes(self.server, name_bytes, value_bytes, has_ttl)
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
        let replay = &self.replay;
        let since_ms = match replay.interval_ms {
            Some(interval_ms) => (replay.read as f64 * interval_ms) as u64,
            None if replay.speed == 1.0 => request.at_ns / 1_000_000,
            None => (request.at_ns as f64 / 1e6 / replay.speed) as u64,
        };
        let at_ms = replay.began_ms.saturating_add(since_ms);
        let mut sent = 0;
        match request.action {
            Recorded::Access(access) => {
                sent = 1;
                let mut one = KeyUse::of(access);
                if access.ttl_s.is_none() {
                    one.ttl_ms = one.ttl_ms.and(Some(self.replay.ttl_ms));
                }
                self.push(at_ms, one);
            }
            Recorded::Command(_) => key_uses(request, &mut |mut one| {
                sent = 1;
                // Recorded writes are sent as they are, so only the write after a miss gets the TTL of the phase.
                if one.used == Some(Use::Read) && self.replay.fills && self.replay.ttl_ms > 0 {
                    one.ttl_ms = Some(self.replay.ttl_ms);
                }
                self.push(at_ms, one);
            }),
        }
        // Commands of the trace that are not replayed, such as PING, do not count as requests of the phase.
        self.replay.left -= sent;
        self.replay.read += sent;
        match self.chunk.len() < CHUNK && self.replay.left > 0 {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        }
    }
}

impl Conversion<'_, '_> {
    #[inline(always)]
    fn push(&mut self, at_ms: u64, one: KeyUse<'_>) {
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
        let ttl_ms = match one.ttl_ms {
            None | Some(0) => ttl(one.ttl_ms),
            Some(ttl_ms) => ttl(Some((ttl_ms as f64 / self.replay.speed).ceil() as u64)),
        };
        requests.has_ttl |= !matches!(ttl_ms, NEVER | KEEP);
        self.replay.hashes.push(hash);
        self.chunk.push(Request {
            at_ms,
            key: 0,
            bytes,
            ttl_ms,
            kind: Kind::of(one.used, one.adds, self.replay.fills),
            class: requests.class(one.key),
        });
        if self.replay.hashes.len() == BLOCK {
            self.number_keys();
        }
    }

    /// Sets the numbers of the keys in the last requests.
    #[inline]
    fn number_keys(&mut self) {
        let (numbers, hashes) = (&mut self.requests.numbers, &mut self.replay.hashes);
        numbers.load(hashes);
        let numbered = self.chunk.len() - hashes.len();
        for (request, hash) in self.chunk.iter_mut().skip(numbered).zip(&*hashes) {
            request.key = numbers.of(*hash);
        }
        hashes.clear();
    }
}

/// Number of requests per virtual second if the plan gives none, because its server has a real clock.
const NOMINAL_RATE: f64 = 10_000.0;

/// Returns the number of requests per virtual second in phases that have no times of their own.
pub(super) fn closed_loop_rate(plan: &Plan) -> f64 {
    // In a phase that ends after a time, a higher rate would also mean more requests.
    let is_counted = |load: &Load| matches!(load.until, PhaseEnd::Count(_));
    match plan.nominal_rate {
        Some(rate) => rate,
        None if plan.loads().all(is_counted) => nominal_rate::assumed(plan).max(NOMINAL_RATE),
        None => NOMINAL_RATE,
    }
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

fn key_bytes(server: Option<ServerMemory>, name: u64, value: u64, has_ttl: bool) -> u32 {
    let bytes = server.map_or(name + value, |server| {
        server.key_bytes(name, value, has_ttl)
    });
    u32::try_from(bytes).unwrap_or(u32::MAX)
}

fn milliseconds(length: Duration) -> u64 {
    u64::try_from(length.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the mean of the request rates of a profile, given the rates at the start and end of each step and its length.
fn mean_rate(steps: impl Iterator<Item = (f64, f64, Duration)>) -> f64 {
    let (mut requests, mut seconds) = (0.0, 0.0);
    for (from, to, length) in steps {
        requests += (from + to) / 2.0 * length.as_secs_f64();
        seconds += length.as_secs_f64();
    }
    requests / f64::max(seconds, 1e-9)
}
