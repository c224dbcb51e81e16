//! How much of a latency, of a missing rate and of the unanswered requests of a phase the measured delays of the load generator explain.

use super::records::{Latency, PhaseRecord};
use crate::plan::metric::PhaseMeasure;

/// Lateness is measured only while a connection is free. It counts as known if that was so for this long, or for most of the phase.
const SAMPLED_MIN_S: f64 = 0.2;
/// A phase waits a second for its last replies. A server that needs half of that is not merely behind a queue in the load generator.
const HANGING_S: f64 = 0.5;
const RUNNING_MIN: f64 = 0.05;

#[derive(Clone, Copy)]
pub struct Delay<'a> {
    pub phase: &'a PhaseRecord,
    /// The time for which a thread of the load generator could not attend to requests.
    pub waited_s: f64,
    /// Whether the server ran on the same machine, so that it has waited too.
    pub is_local: bool,
}

/// The share of the requests that must be slow to raise a time; none for a mean.
fn tail(measure: PhaseMeasure) -> Option<f64> {
    use PhaseMeasure as Of;
    match measure {
        Of::LatencyMean => None,
        Of::LatencyPercentile(at) | Of::DeliveryPercentile(at) => Some(1.0 - at / 100.0),
        _ => Some(0.0),
    }
}

fn time_at(times: &Latency, tail: Option<f64>) -> f64 {
    match (tail, times.histogram()) {
        (None, _) => times.mean_s,
        (Some(tail), Ok(all)) if tail > 0.0 => all.value_at_quantile(1.0 - tail) as f64 / 1e9,
        (Some(_), _) => times.max_s,
    }
}

impl<'a> Delay<'a> {
    pub(crate) fn share(self) -> f64 {
        (self.waited_s / self.phase.elapsed_s).clamp(0.0, 1.0)
    }

    /// The lateness of requests, if it shows how long single waits were. The threads of an application and its database have further ones.
    pub(crate) fn lateness(self) -> Option<&'a Latency> {
        let phase = self.phase;
        let free =
            1.0 - phase.queued.saturating_add(phase.in_flight) as f64 / phase.due.max(1) as f64;
        let is_sampled = free > 0.5 || free * phase.elapsed_s >= SAMPLED_MIN_S;
        (phase.lateness.as_ref()).filter(|_| is_sampled && phase.application.is_none())
    }

    /// The longest single wait, or a bound for it.
    pub(crate) fn longest_s(self) -> Option<f64> {
        let bound_s = self.phase.client_stall_ns.map(|ns| ns as f64 / 1e9);
        self.lateness().map(|lateness| lateness.max_s).or(bound_s)
    }

    fn service(self) -> &'a Latency {
        self.phase
            .service_time
            .as_ref()
            .unwrap_or(&self.phase.latency)
    }

    /// A request can wait for a core before it is sent, before its reply is read, and in a local server.
    fn waits(self) -> f64 {
        if self.is_local { 3.0 } else { 2.0 }
    }

    /// The most that waits for a core have added to the time `measure`, without the queue that they may have caused.
    fn direct_s(self, measure: PhaseMeasure) -> f64 {
        let (tail, waits) = (tail(measure), self.waits());
        let one_s = match self.lateness() {
            // A sum is above that of these quantiles only if one of its terms is above its own.
            Some(lateness) => time_at(lateness, tail.map(|tail| tail / waits)),
            // The waits are this share of the time of all requests, and at worst they have all hit the tail.
            None => (self.share() * self.service().mean_s / tail.unwrap_or(1.0))
                .min(self.longest_s().unwrap_or(f64::INFINITY)),
        };
        waits * one_s.min(self.waited_s)
    }

    /// The least that the server itself has needed for the latency `measure`.
    pub fn of_server_s(self, measure: PhaseMeasure) -> f64 {
        let service = self.service();
        (time_at(service, tail(measure)) - self.direct_s(measure)).max(service.min_s)
    }

    /// The most by which the time `measure` would be lower on an idle machine.
    pub fn explained_s(self, measure: PhaseMeasure) -> f64 {
        let [whole, sent] =
            [&self.phase.latency, self.service()].map(|one| time_at(one, tail(measure)));
        let queued_s = match self.phase.queued > 0 && self.explains_queue() {
            true => (whole - sent).max(0.0).min(self.waits() * self.waited_s),
            false => 0.0,
        };
        self.direct_s(measure) + queued_s
    }

    /// The most by which an idle machine would multiply the rate of replies. It would not send more than is scheduled.
    pub(crate) fn gain(self) -> f64 {
        let phase = self.phase;
        let scheduled = phase.offered_rate.map_or(f64::INFINITY, |_| {
            let scheduled_s = (phase.elapsed_s - phase.latency.max_s).max(0.0);
            phase.due as f64 / phase.operations as f64 * phase.elapsed_s / scheduled_s
        });
        self.speedup().min(scheduled)
    }

    fn speedup(self) -> f64 {
        let own = 1.0 / (1.0 - self.share()).max(RUNNING_MIN);
        // The delay on a shared core includes that of the server.
        let of_server = if self.is_local && !self.phase.shared_core {
            own.min(2.0)
        } else {
            1.0
        };
        // Each place in a pipeline serves one request at a time.
        let service = self.service();
        let least_s = (service.mean_s - self.direct_s(PhaseMeasure::LatencyMax)).max(service.min_s);
        (own * of_server).min(service.mean_s / least_s).max(1.0)
    }

    /// Whether the connections might have kept up with the schedule on an idle machine. A pause of the server causes a queue on any.
    fn explains_queue(self) -> bool {
        let (phase, speedup) = (self.phase, self.speedup());
        let longest_s = self.service().max_s;
        let own_s = self.longest_s().unwrap_or(0.0).min(self.waited_s);
        phase
            .offered_rate
            .is_some_and(|rate| rate <= phase.throughput * speedup)
            && phase.due as f64 <= phase.operations as f64 * speedup
            && longest_s - own_s < HANGING_S.min(phase.latency.max_s / 2.0)
    }

    /// How many requests might have had a reply on an idle machine, if each may take `timeout_s`.
    pub(crate) fn explained_unanswered(self, timeout_s: f64) -> u64 {
        let phase = self.phase;
        let count = |kind: &str| phase.errors.get(kind).copied().unwrap_or(0);
        let late = count("timeout").saturating_add(count("request_timeout"));
        let in_time = 100.0 * (1.0 - late as f64 / phase.due.max(1) as f64);
        let timed_out = match late > 0
            && self.direct_s(PhaseMeasure::LatencyPercentile(in_time)) >= timeout_s
        {
            // A timeout closes its connection.
            true => late.saturating_add(count("disconnected")),
            false => 0,
        };
        timed_out.saturating_add(if self.explains_queue() {
            phase.in_flight
        } else {
            0
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(max_s: f64) -> Latency {
        Latency {
            min_s: 1e-4,
            mean_s: 0.01,
            max_s,
            ..Latency::none()
        }
    }

    fn starved(phase: &PhaseRecord) -> Delay<'_> {
        Delay {
            phase,
            waited_s: 7.5,
            is_local: false,
        }
    }

    #[test]
    fn many_short_waits_explain_no_long_latency() {
        let mut phase = PhaseRecord {
            elapsed_s: 10.0,
            latency: times(2.0),
            client_stall_ns: Some(125_000_000),
            ..PhaseRecord::default()
        };
        assert_eq!(starved(&phase).explained_s(PhaseMeasure::LatencyMax), 0.25);
        phase.lateness = Some(times(0.004));
        assert_eq!(starved(&phase).explained_s(PhaseMeasure::LatencyMax), 0.008);
    }

    #[test]
    fn waits_explain_a_backlog_but_no_server_that_hangs_or_is_far_too_slow() {
        for (operations, slowest_s, explained) in [(500, 0.05, 500), (500, 5.0, 0), (100, 0.05, 0)]
        {
            let phase = PhaseRecord {
                elapsed_s: 10.0,
                due: 1000,
                queued: 1000,
                operations,
                in_flight: 1000 - operations,
                offered_rate: Some(100.0),
                throughput: operations as f64 / 10.0,
                latency: times(5.0),
                service_time: Some(times(slowest_s)),
                ..PhaseRecord::default()
            };
            assert_eq!(starved(&phase).explained_unanswered(10.0), explained);
        }
    }
}
