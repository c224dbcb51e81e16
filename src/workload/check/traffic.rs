//! Phases of the kind `traffic`, which send what the key spaces describe.

use std::time::Duration;

use super::key_classes::{setting_for_traffic, space_traffic};
use super::key_fill;
use super::load::{Named, check_bytes_in_flight};
use super::values::largest;
use crate::context::Context;
use crate::from_yaml::Spanned;
use crate::problem::Span;
use crate::syntax::{self, Workload};
use crate::traffic_commands::{NamedSpace, TrafficCommands};
use cachebench_model::limits;
use cachebench_model::plan::RateSource;
use cachebench_model::plan::{
    Capacity, KeyClass, KeyDistribution, KeyTraffic, KeyType, Load, Members, Operation, PhaseEnd,
    Plan, Rate, RateStep, Space, SpaceTraffic, Ttl,
};

/// Key numbers beyond the expected births of a class, in standard deviations and in keys. If they do not suffice, the numbers of the
/// class's first keys are used again.
const SPARE_DEVIATIONS: f64 = 8.0;
const SPARE_KEYS: u64 = 16;

/// The traffic of the key spaces while the workload is checked.
#[derive(Default)]
pub(super) struct Described {
    traffic: KeyTraffic,
    operations: Vec<Operation>,
    /// The position of the first `traffic` phase.
    span: Option<Span>,
    /// The position of the phase of each fill.
    fill_spans: Vec<Span>,
}

impl Described {
    /// Checks the traffic of all key spaces, and gives their classes as many keys as the phases need.
    pub(super) fn of(workload: &Workload, cx: &Context<'_>) -> Self {
        let before = cx.problems.count();
        let phases = traffic_phases(workload);
        let span = phases.first().map(|(_, _, span)| *span);
        let mut commands = TrafficCommands::default();
        let mut traffic = KeyTraffic::default();
        for (index, (name, space)) in spaces(workload).iter().enumerate() {
            let written = name.get().zip(space.get());
            let setting = written.and_then(|(_, (space, _))| setting_for_traffic(space));
            if let (Some((key, at)), None) = (setting, span) {
                cx.report(at, format!("`{key}` of a key space applies only to `traffic` phases, and the workload has none; add one, as \
                    in phases: [ traffic: {{ for: 60s }} ], or remove `{key}`"));
            }
            let written = written.filter(|_| span.is_some());
            traffic.spaces.push(
                written.map_or_else(SpaceTraffic::default, |((name, _), space)| {
                    space_traffic((index, name), space, &mut commands, cx)
                }),
            );
        }
        let rate = traffic.rate();
        if let Some(span) = span.filter(|_| cx.problems.count() == before) {
            check_rate(rate, span, workload, cx);
        }
        let named = spaces(workload).iter().zip(&traffic.spaces).enumerate();
        let named = Vec::from_iter(named.map(|(index, ((name, _), data))| NamedSpace {
            index,
            name: name.get().map_or("", |(name, _)| name),
            data,
        }));
        let (mut requests, mut fill_spans) = (0_u64, Vec::new());
        for (index, phase, span) in phases {
            traffic.phases.push((index, requests));
            if let Some(fill) = key_fill::checked((index, phase), &named, &mut commands, cx) {
                traffic.fills.push(fill);
                fill_spans.push(span);
                continue;
            }
            let (pace, until) = pace_and_end(phase, rate);
            requests = requests.saturating_add(expected_requests(&pace, until));
        }
        add_born_keys(&mut traffic, requests as f64 / rate.max(f64::MIN_POSITIVE));
        for class in traffic.classes() {
            for (index, own) in class.later.iter().chain(&class.first) {
                if let Some(operation) = commands.operations.get_mut(usize::from(*index)) {
                    operation.share += own / rate;
                }
            }
        }
        traffic.meanings = commands.meanings;
        Self {
            traffic,
            operations: commands.operations,
            span,
            fill_spans,
        }
    }

    /// The number of keys in all classes of the key space with this index. It is none if the key space has no classes.
    pub(super) fn count(&self, space: usize) -> Option<u64> {
        let classes = self.traffic.spaces.get(space)?.classes.iter();
        let counts = classes.map(|class| class.keys.end);
        counts.reduce(u64::saturating_add)
    }

    /// Whether keys are born, so that their number depends on the length of the phases.
    pub(super) fn has_births(&self) -> bool {
        self.traffic.classes().any(|class| class.births() > 0.0)
    }

    /// The load of a `traffic` phase in a workload with `keys` keys.
    pub(super) fn load(
        &self,
        phase: &syntax::Traffic,
        (name, span): Named<'_>,
        keys: u64,
        cx: &Context<'_>,
    ) -> Load {
        let (pace, until) = pace_and_end(phase, self.traffic.rate());
        let has_end = phase.count.is_written()
            || phase.for_.is_written()
            || phase.fill.is_written()
            || phase.warm_up.value().default_count().is_some();
        if !has_end && !matches!(pace, Rate::Profile(_)) {
            cx.report(span, format!("`{name}` has no end; write a time or a number of requests, as in for: 30s or count: 100k"));
        }
        Load {
            order: KeyDistribution::Uniform,
            until,
            clients: phase.clients.value().0 as u32,
            pipeline: phase.pipeline.value().0 as u32,
            pace,
            read_from: phase.read_from.value(),
            ..Load::of(self.operations_at(span), 0..keys)
        }
    }

    /// The operations with their shares in the phase at `span`.
    fn operations_at(&self, span: Span) -> Vec<Operation> {
        let mut operations = self.operations.clone();
        if let Some((fill, _)) = self
            .traffic
            .fills
            .iter()
            .zip(&self.fill_spans)
            .find(|(_, at)| **at == span)
        {
            let all: f64 = fill.writes.iter().map(|(.., count)| count).sum();
            operations.iter_mut().for_each(|one| one.share = 0.0);
            for (_, index, count) in &fill.writes {
                operations[usize::from(*index)].share += count / all;
            }
        }
        operations
    }

    /// Reports a phase whose values in flight need too much memory. Only the largest request counts, because many elements and large
    /// values usually belong to different key spaces.
    pub(super) fn check_bytes_in_flight(
        &self,
        load: &Load,
        spaces: &[Space],
        span: Span,
        cx: &Context<'_>,
    ) {
        let value = |one: &Operation| {
            let space = one.space.and_then(|index| spaces.get(index));
            space.map_or(0, |space| largest(&space.values))
        };
        let bytes = |one: &&Operation| value(one).saturating_mul(one.values().into());
        if let Some(one) = self.operations.iter().max_by_key(bytes) {
            let alone = Load {
                operations: vec![one.clone()],
                ..load.clone()
            };
            check_bytes_in_flight(&alone, value(one), span, cx);
        }
    }

    /// Keeps the traffic in the plan, and lets a virtual clock advance at its rate unless the workload gives another.
    pub(super) fn keep(&mut self, plan: &mut Plan) {
        if self.span.is_none() {
            return;
        }
        for (space, traffic) in plan.keys.spaces.iter().zip(&mut self.traffic.spaces) {
            let mut start = space.keys.start;
            for class in &mut traffic.classes {
                class.keys = start..start.saturating_add(class.keys.end);
                start = class.keys.end;
            }
        }
        plan.key_traffic = Some(self.traffic.clone());
        let rate = self.traffic.rate();
        if plan.nominal_rate.is_some() && !plan.has_given_rate() && rate > 0.0 {
            // Reports show this rate, and a sum of rates has many digits.
            plan.nominal_rate = Some(format!("{rate:.4e}").parse().unwrap_or(rate));
            plan.rate_source = RateSource::KeyTraffic;
        }
    }

    /// Reports other settings of the workload that do not go together with `traffic` phases.
    pub(super) fn check(&self, plan: &Plan, cx: &Context<'_>) {
        let Some(span) = self.span else {
            return;
        };
        let is_traffic = |index: usize| self.traffic.requests_before(index).is_some();
        let has_rival = |(index, _): &(usize, u64)| {
            let together = (1..=*index)
                .rev()
                .take_while(|one| plan.phases.get(*one).is_some_and(|one| one.beside));
            together.map(|one| one - 1).any(is_traffic)
        };
        let spaces = || plan.keys.spaces.iter().zip(&self.traffic.spaces);
        let conflicts = [
            (
                matches!(plan.capacity, Capacity::Keys(_)) && !cx.is_simulated,
                "the keys of a `traffic` phase differ in type and size, so `capacity` cannot count them; write it in bytes, as in \
                 capacity: { bytes: 64mb }",
            ),
            (
                self.traffic.phases.iter().any(has_rival),
                "two `traffic` phases cannot run in parallel, because each sends the traffic of all key spaces; remove one of them",
            ),
            (
                spaces().any(|(space, own)| {
                    own.key_type == KeyType::Counter && space.values.are_verified()
                }),
                "a counter has no checksum, which `verify` and `read_back` need; write verify: false and read_back: false, or choose \
                 another `type`",
            ),
        ];
        for (_, message) in conflicts.into_iter().filter(|(is_found, _)| *is_found) {
            cx.report(span, message);
        }
        self.warn(plan, cx);
    }

    fn warn(&self, plan: &Plan, cx: &Context<'_>) {
        let loads = plan.phases.iter().enumerate();
        let loads = loads.filter_map(|(index, phase)| Some((index, &phase.name, phase.load()?)));
        let own: Vec<_> = loads
            .filter(|(index, ..)| self.traffic.requests_before(*index).is_some())
            .collect();
        let has_ttl = self.traffic.spaces.iter().any(|one| one.ttl != Ttl::None);
        let closed = own.iter().find(|(index, _, load)| {
            load.pace == Rate::Closed && self.traffic.fill(*index).is_none()
        });
        if let Some((_, name, _)) = closed
            && has_ttl
            && !plan.target.has_virtual_clock()
            && !cx.is_simulated
        {
            cx.warn(format!("`{name}` sends its requests as fast as possible, but keys expire in real time, so its hit ratio is not \
                that of the traffic; remove its `rate` to measure that"));
        }
        let mut clients = own.iter().map(|(.., load)| load.clients);
        let first = clients.next();
        if self.has_births() && clients.any(|clients| Some(clients) != first) {
            cx.warn("the `traffic` phases have different `clients`; if their numbers of threads differ too, other keys are alive after \
                the change, which causes misses; give these phases the same `clients`");
        }
    }
}

fn spaces(workload: &Workload) -> &[(Spanned<String>, Spanned<syntax::Space>)] {
    match workload.keys.get() {
        Some((syntax::Keys::Spaces(entries), _)) => {
            &entries.0[..entries.0.len().min(limits::SPACES)]
        }
        _ => &[],
    }
}

/// The `traffic` phases, each with its index in the plan and its position in the file.
fn traffic_phases(workload: &Workload) -> Vec<(usize, &syntax::Traffic, Span)> {
    let own = workload
        .steps()
        .enumerate()
        .filter_map(|(index, phase)| match phase.get()? {
            (syntax::Phase::Traffic(traffic), span) => Some((index, traffic, span)),
            _ => None,
        });
    own.collect()
}

fn check_rate(rate: f64, span: Span, workload: &Workload, cx: &Context<'_>) {
    let is_described = |(_, space): &(Spanned<String>, Spanned<syntax::Space>)| {
        space
            .get()
            .is_none_or(|(space, _)| setting_for_traffic(space).is_some())
    };
    if !spaces(workload).iter().any(is_described) {
        cx.report(span, "a `traffic` phase sends what the key spaces describe, but none has a `rate`; write one, as in keys: { pages: \
            { count: 10k, rate: 500/s } }");
    } else if rate > limits::RATE {
        let most = limits::RATE;
        cx.report(span, format!("the key spaces get {rate:.0} requests per second in total; lower their rates to at most {most}/s"));
    }
}

/// The rate and the end of a phase, if the key spaces get `rate` requests per second.
fn pace_and_end(phase: &syntax::Traffic, rate: f64) -> (Rate, PhaseEnd) {
    if let Some(writes) = key_fill::count(phase) {
        return (
            phase.rate.value_or(|| Rate::Closed),
            PhaseEnd::Count(writes.clamp(1, limits::REQUESTS)),
        );
    }
    let pace = phase.rate.value_or(|| Rate::Poisson(rate));
    let count = phase.count.get().map(|(count, _)| count.0);
    let length = phase.for_.get().map(|(length, _)| length.0);
    let until = match (&pace, count, length) {
        // Keys are born with the requests, so their number must be known before the phase.
        (Rate::Closed, _, Some(length)) => {
            let in_time = (length.as_secs_f64() * rate).ceil() as u64;
            PhaseEnd::Count(in_time.clamp(1, count.unwrap_or(limits::REQUESTS)))
        }
        (_, Some(count), Some(elapsed)) => PhaseEnd::Either { count, elapsed },
        (_, Some(count), None) => PhaseEnd::Count(count),
        (_, None, Some(length)) => PhaseEnd::Elapsed(length),
        (Rate::Profile(steps), None, None) => {
            PhaseEnd::Elapsed(steps.iter().map(|step| step.length).sum())
        }
        (_, None, None) => PhaseEnd::Count(phase.warm_up.value().default_count().unwrap_or(1)),
    };
    let until = crate::rate::ended_by(&pace, until);
    (pace, until)
}

fn expected_requests(pace: &Rate, until: PhaseEnd) -> u64 {
    let in_time = until.elapsed().map(|length| match pace {
        Rate::Closed => f64::INFINITY,
        Rate::Constant(rate) | Rate::Poisson(rate) => rate * length.as_secs_f64(),
        Rate::Profile(steps) => requests_of_steps(steps, length),
    });
    let in_time = in_time.map_or(u64::MAX, |requests| requests as u64);
    in_time.min(until.count().unwrap_or(u64::MAX))
}

fn requests_of_steps(steps: &[RateStep], length: Duration) -> f64 {
    let (mut left_s, mut requests, mut last) = (length.as_secs_f64(), 0.0, 0.0);
    for step in steps {
        let whole_s = step.length.as_secs_f64().max(f64::MIN_POSITIVE);
        let used_s = whole_s.min(left_s);
        requests += used_s * (step.from + (step.to - step.from) * used_s / whole_s / 2.0);
        left_s -= used_s;
        last = step.to;
    }
    requests + left_s * last
}

/// Gives each class whose keys are born a number for every key of `seconds` of traffic.
fn add_born_keys(traffic: &mut KeyTraffic, seconds: f64) {
    for class in traffic.spaces.iter_mut().flat_map(|one| &mut one.classes) {
        if let Members::Passing { alive } = class.members {
            let born = class.births() * seconds;
            let born = (born + SPARE_DEVIATIONS * born.sqrt()) as u64;
            let all = KeyClass::born_before(alive).saturating_add(born);
            // This number is refused anyway, and sums of it cannot overflow.
            class.keys = 0..all.saturating_add(SPARE_KEYS).min(limits::REQUESTS);
        }
    }
}
