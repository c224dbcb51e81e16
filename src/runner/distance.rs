//! Saves round trips to a server across a network, and says how long they will take.
//!
//! Where speed does not count, a client keeps so many requests in flight that it is about as fast as beside the server. The requests
//! and their order stay the same, and they arrive at about the rate that they would on loopback, so LRU and LFU evict about the same keys.

use std::time::Duration;

use super::key_memory::data_bytes_per_key;
use cachebench_loadgen::IN_FLIGHT_BYTES;
use cachebench_model::command_table::Growth;
use cachebench_model::plan::metric::{AnyMetric, Topic};
use cachebench_model::plan::{
    Action, Capacity, Comparison, Effect, Expectation, Load, LostReplies, Phase, Plan, Rate, Side,
};
use cachebench_model::recording::records::FigureKind;
use cachebench_model::recording::warning::Warning;
use cachebench_model::stats::format;
use cachebench_targets::calibrate_maxmemory::SMALL_MAXMEMORY;

/// The round trip to a server on the same machine.
const NEAR_S: f64 = 50e-6;
const DEPTH_MAX: u64 = 512;
/// A shorter wait for round trips is not worth the loss of the latencies of single requests.
const WORTH_BATCHING_S: f64 = 2.0;
/// Many TCP connections on a slow link each get too few packets to repair a loss, and time out. So few share it without that.
const FILL_CLIENTS: u32 = 8;
/// A command besides its key and value, and the longest reply to a write, which is the error OOM.
const FRAME_BYTES: u64 = 64;
/// Redis has a buffer of up to this size for the replies of each connection, and takes further memory for more.
const REPLY_BUFFER_BYTES: u64 = 16 << 10;
/// The size to which that buffer shrinks while replies are small.
const SHRUNK_BUFFER_BYTES: u64 = 1 << 10;
/// Requests that fit into one packet arrive whole, so the server needs no buffer for the rest of one.
const PACKET_BYTES: u64 = 1400;
/// What a command of a trace is taken to send or return.
const RECORDED_BYTES: u64 = 1 << 10;
/// About so many round trips set a server up and clean it, in each repetition and each trial of a calibration.
const SET_UP_ROUND_TRIPS: f64 = 50.0;

/// A server across a network.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Distance<'a> {
    pub(super) plan: &'a Plan,
    pub(super) round_trip: Duration,
    /// The number of repetitions of all variants together.
    pub(super) runs: usize,
}

impl Distance<'_> {
    /// The pipeline depth for `load` if that is deeper than its own. `maxmemory_bytes` is 0 for a server that evicts nothing.
    pub(super) fn depth(self, load: &Load, maxmemory_bytes: u64) -> Option<u32> {
        let clients = u64::from(load.clients).max(1);
        let (request_bytes, reply_bytes) = sizes(self.plan, load)?;
        // The buffers of connections count towards `maxmemory`, so they must not grow by more than a trifle.
        let by_buffers = if maxmemory_bytes == 0 || self.plan.is_on_memcached() {
            u64::MAX
        } else if maxmemory_bytes / clients >= SMALL_MAXMEMORY {
            REPLY_BUFFER_BYTES / reply_bytes
        } else {
            (PACKET_BYTES / request_bytes).min(SHRUNK_BUFFER_BYTES / reply_bytes)
        };
        let by_link = IN_FLIGHT_BYTES / clients / request_bytes.max(reply_bytes);
        let wanted = (self.round_trip.as_secs_f64() / NEAR_S).round() as u64;
        let depth = wanted.min(by_buffers).min(by_link).min(DEPTH_MAX) as u32;
        (depth > load.pipeline).then_some(depth)
    }

    /// The number of clients that replaces a higher one of the phase `index`, if that only fills the cache.
    pub(super) fn fewer_clients(self, index: usize) -> Option<u32> {
        let load = self.plan.phases.get(index)?.load()?;
        let is_fill = load.saves_each_key()
            && load.cycle.is_none()
            && is_unjudged_warm_up(self.plan, index)
            && keeps_its_effect(self.plan, index);
        // A calibrated limit has room for the buffers of all clients.
        let is_calibrated = matches!(self.plan.capacity, Capacity::Keys(_));
        (is_fill && !is_calibrated && load.clients > FILL_CLIENTS).then_some(FILL_CLIENTS)
    }

    /// The load of the phase `index`, with the clients that send it.
    fn load(self, index: usize) -> Option<Load> {
        let load = self.plan.phases.get(index)?.load()?;
        Some(Load {
            clients: self.fewer_clients(index).unwrap_or(load.clients),
            ..load.clone()
        })
    }

    /// Like [`Self::depth`], for a phase whose results allow batches.
    pub(super) fn batch(
        self,
        index: usize,
        judges_speed: bool,
        maxmemory_bytes: u64,
    ) -> Option<u32> {
        let load = &self.load(index)?;
        let wait_s = |load: &Load| self.length_s(load, load.pipeline);
        let waits_s = if !judges_speed {
            self.plan.loads().map(wait_s).sum()
        } else if is_unjudged_warm_up(self.plan, index) {
            wait_s(load)
        } else {
            return None;
        };
        let is_worth_it = waits_s * self.runs as f64 >= WORTH_BATCHING_S;
        (is_worth_it && keeps_its_effect(self.plan, index))
            .then(|| self.depth(load, maxmemory_bytes))?
    }

    /// How long `load` takes at least with this pipeline `depth`.
    fn length_s(self, load: &Load, depth: u32) -> f64 {
        let elapsed_s = load.until.elapsed().map(|length| length.as_secs_f64());
        let count = load.until.count().filter(|count| *count < u64::MAX);
        let counted_s = count.map(|count| {
            let in_flight = u64::from(load.clients.max(1)) * u64::from(depth.max(1));
            let waits_s = count.div_ceil(in_flight) as f64 * self.round_trip.as_secs_f64();
            match load.pace {
                Rate::Constant(rate) | Rate::Poisson(rate) => waits_s.max(count as f64 / rate),
                _ => waits_s,
            }
        });
        elapsed_s
            .into_iter()
            .chain(counted_s)
            .reduce(f64::min)
            .unwrap_or(0.0)
    }

    /// The highest `maxmemory` that the run may set; 0 if it sets none. A calibration has not found its limit yet.
    pub(super) fn highest_limit(self) -> u64 {
        match self.plan.capacity {
            Capacity::AsConfigured => 0,
            Capacity::Bytes(bytes) => bytes,
            Capacity::Keys(_) => u64::MAX,
        }
    }

    /// How long the whole run takes at least.
    pub(super) fn run_length_s(self, judges_speed: bool) -> f64 {
        let plan = self.plan;
        let maxmemory_bytes = self.highest_limit();
        let phases = plan
            .phases
            .iter()
            .enumerate()
            .filter(|(_, phase)| !phase.beside);
        let lengths_s: Vec<f64> = phases
            .map(|(index, phase)| match (&phase.action, self.load(index)) {
                (Action::Pause(length), _) => length.as_secs_f64(),
                (_, load) => load.map_or(0.0, |load| {
                    let batch = self.batch(index, judges_speed, maxmemory_bytes);
                    self.length_s(&load, batch.unwrap_or(load.pipeline))
                }),
            })
            .collect();
        let set_up_s = SET_UP_ROUND_TRIPS * self.round_trip.as_secs_f64();
        let settle_s = plan.settle.as_secs_f64() * lengths_s.len().saturating_sub(1) as f64;
        // A calibration has a first guess, and a trial of a second or more.
        let trials = match plan.capacity {
            Capacity::Keys(_) => 2,
            _ => 0,
        };
        f64::from(plan.repeat.max(1)) * (set_up_s + settle_s + lengths_s.iter().sum::<f64>())
            + f64::from(trials) * (set_up_s + 1.0)
    }

    /// Says so if `expectation` wants a latency below the round trip.
    pub(super) fn out_of_reach(self, expectation: &Expectation) -> Option<Warning> {
        // The local cache of an application answers without the network.
        let is_below = self.plan.application.is_none()
            && latency_limit_s(expectation)? < self.round_trip.as_secs_f64();
        is_below.then(|| {
            Warning::remark(&format!(
                "`{}` cannot be met from this machine, because the idle round trip to the server is {}; raise the limit, or run \
                 cachebench closer to the server",
                expectation.text,
                format::seconds(self.round_trip.as_secs_f64())
            ))
        })
    }
}

/// The limit in seconds, if `condition` wants a latency below one.
pub(super) fn latency_limit_s(condition: &Expectation) -> Option<f64> {
    let (metric, limit_s) = match (condition.sides, condition.comparison) {
        ([Side::Metric(metric), Side::Number(limit_s)], Comparison::Less | Comparison::AtMost)
        | (
            [Side::Number(limit_s), Side::Metric(metric)],
            Comparison::Greater | Comparison::AtLeast,
        ) => (metric, limit_s),
        _ => return None,
    };
    (metric.definition().topic == Topic::Latency).then_some(limit_s)
}

/// The bytes of a request and of its reply at most, for values of the mean size; `None` if the plan does not tell.
fn sizes(plan: &Plan, load: &Load) -> Option<(u64, u64)> {
    if load.recorded.is_some() {
        return Some((RECORDED_BYTES, RECORDED_BYTES));
    }
    if plan.loads().any(|load| load.options.values.own.is_some()) {
        return None;
    }
    let values_of = |load: &Load| {
        let operations = load.operations.iter().enumerate();
        let values = operations.map(|(index, operation)| {
            let elements = load.options.command(index).handling.elements;
            elements.unwrap_or(operation.values()).max(operation.keys())
        });
        u64::from(values.fold(1, u32::max))
    };
    let value_bytes = data_bytes_per_key(plan);
    let request_bytes = FRAME_BYTES + values_of(load) * value_bytes;
    if load
        .operations
        .iter()
        .all(|operation| operation.effect == Effect::Write)
    {
        return Some((request_bytes, FRAME_BYTES));
    }
    // A read can return all that any phase has written to a key.
    let grows = plan.operations().any(|operation| {
        matches!(
            operation.growth(),
            Some(Growth::Appends | Growth::Unknown | Growth::ToOffset(_))
        )
    });
    let largest = plan.loads().map(values_of).fold(1, u64::max);
    (!grows && !plan.reads_existing_keys())
        .then_some((request_bytes, FRAME_BYTES + largest * value_bytes))
}

/// Whether the phase `index` is a warm-up, and nothing asks for its speed.
pub(super) fn is_unjudged_warm_up(plan: &Plan, index: usize) -> bool {
    let asks_for_speed = |metric: AnyMetric| {
        matches!(metric, AnyMetric::Phase(named, ..) if named == index)
            && metric.definition().kind == FigureKind::Speed
    };
    plan.phases.get(index).is_some_and(|phase| phase.is_warm_up)
        && plan.stop_if.is_empty()
        && !plan.named_metrics().any(asks_for_speed)
}

/// Whether the server gets the same requests from the phase `index` if they are sent before earlier ones are answered.
pub(super) fn keeps_its_effect(plan: &Plan, index: usize) -> bool {
    let Some(load) = plan.phases.get(index).and_then(Phase::load) else {
        return false;
    };
    let has_company = plan
        .phases
        .iter()
        .skip(index)
        .take(2)
        .any(|phase| phase.beside);
    !has_company
        && plan.application.is_none()
        && plan.events.iter().all(|event| event.phase != index)
        && plan.client.is_plain()
        && !load.is_open_loop()
        && load.until.elapsed().is_none()
        && load.recorded.is_none()
        && load.fan_out.is_none()
        && load.lost_replies == LostReplies::None
        && load.options.reconnect_every.is_none()
        && !load.has_bound_clients()
        && load
            .operations
            .iter()
            .all(|operation| operation.follow.is_none() && !operation.blocks())
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_workload::parse;

    const KEYS: &str = "target: redis://cache\nkeys: 10000\n";
    const MIB: u64 = 1 << 20;

    fn at(plan: &Plan, round_trip_ms: u64) -> Distance<'_> {
        Distance {
            runs: plan.repeat as usize,
            plan,
            round_trip: Duration::from_millis(round_trip_ms),
        }
    }

    /// The batch of each phase, 20 ms from a server with this limit.
    fn batches(rest: &str, judges_speed: bool, maxmemory_bytes: u64) -> Vec<Option<u32>> {
        let plan = parse(&format!("{KEYS}{rest}")).unwrap();
        let phases = 0..plan.first().phases.len();
        phases
            .map(|index| at(plan.first(), 20).batch(index, judges_speed, maxmemory_bytes))
            .collect()
    }

    #[test]
    fn the_depth_follows_the_round_trip() {
        let plan = parse(&format!("{KEYS}values: 100b\nphases: [ save ]")).unwrap();
        let load = plan.first().loads().next().unwrap();
        assert_eq!(
            [1, 5, 50].map(|ms| at(plan.first(), ms).depth(load, 0)),
            [20, 100, 512].map(Some)
        );
    }

    #[test]
    fn a_batch_fits_into_the_buffers_that_the_server_has_anyway() {
        let phases = "phases: [ save, read ]";
        let large = format!("values: 1000b\n{phases}");
        assert_eq!(batches(&large, false, 0), [Some(400), Some(400)]);
        assert_eq!(batches(&large, false, 8 * MIB), [Some(256), Some(15)]);
        assert_eq!(batches(&large, false, 2 * MIB), [None, None]);
        assert_eq!(
            batches(&format!("values: 1mb\n{phases}"), false, 0),
            [None, None]
        );
    }

    #[test]
    fn only_a_warm_up_is_batched_if_speed_counts() {
        assert_eq!(
            batches("values: 10b\nphases: [ save, read ]", true, 0),
            [None, None]
        );
        let phases = "values: 10b\nphases: [ save: { warm_up: true }, read ]";
        assert_eq!(batches(phases, true, 0), [Some(400), None]);
        let asking = format!("{phases}\nexpect: [ save.latency.p99 < 1s ]");
        assert_eq!(batches(&asking, true, 0), [None, None]);
    }

    #[test]
    fn only_a_fill_gets_fewer_clients() {
        let phases = "phases: [ save: { warm_up: true, clients: 50 }, save: { clients: 50 }, read: { warm_up: true, clients: 50 } ]";
        let plan = parse(&format!("{KEYS}{phases}")).unwrap();
        let clients = [0, 1, 2].map(|index| at(plan.first(), 20).fewer_clients(index));
        assert_eq!(clients, [Some(8), None, None]);
    }

    #[test]
    fn a_limit_that_is_not_calibrated_yet_does_not_lengthen_the_estimate() {
        let text = "keys: 10000\nvalues: 1000b\ncapacity: { keys: 3000 }\nphases: [ save ]";
        let plan = parse(text).unwrap();
        // Setting up takes 1 s, the two trials 2 s each, and 40 batches 0.8 s.
        assert_eq!(
            (10.0 * at(plan.first(), 20).run_length_s(false)).round(),
            58.0
        );
    }

    #[test]
    fn a_short_run_keeps_its_single_requests() {
        let phases = "values: 10b\nphases: [ save: { keys: 0..40 }, read: { keys: 0..40 } ]";
        assert_eq!(batches(phases, false, 0), [None, None]);
    }

    #[test]
    fn requests_that_depend_on_replies_or_on_time_are_not_batched() {
        for phase in ["{ on_miss: set }", "{ rate: 100/s }", "{ for: 9s }"] {
            let phases = format!("values: 10b\nphases: [ save, read: {phase} ]");
            assert_eq!(batches(&phases, false, 0), [Some(400), None], "{phase}");
        }
    }

    #[test]
    fn the_length_of_a_run_counts_its_round_trips() {
        let text = "values: 10b\nsettle: 1s\nrepeat: 2\nphases: [ save: { warm_up: true }, read: { count: 5000, clients: 2 } ]";
        let plan = parse(&format!("{KEYS}{text}")).unwrap();
        // Setting up takes 50 round trips, the fill 25, and the reads 2,500.
        let length_s = at(plan.first(), 20).run_length_s(true);
        assert_eq!(
            (10.0 * length_s).round(),
            10.0 * 2.0 * (1.0 + 0.5 + 1.0 + 50.0)
        );
    }

    #[test]
    fn only_a_limit_for_latency_can_be_below_the_round_trip() {
        let text = "phases: [ read ]\nexpect: [ read.latency.p99 < 5ms, read.latency.p99 < 50ms, read.latency.p50 > 1ms, read.stalls.max < 5ms ]";
        let plan = parse(&format!("{KEYS}{text}")).unwrap();
        let told: Vec<bool> = plan
            .first()
            .expect
            .iter()
            .map(|goal| at(plan.first(), 20).out_of_reach(goal).is_some())
            .collect();
        assert_eq!(told, [true, false, false, false]);
    }
}
