//! Finds the phases in which other programs took the CPU from a run, and the missed limits that this explains.
//!
//! Linux tells how long a thread was ready, but had to wait for a core. Every recording has this time, so older ones are judged too.

use super::delay::Delay;
use super::metric::{Scope, Selector, of_stalls};
use super::records::{FigureKind, PhaseRecord, Recording, VariantRecord, Verdict};
use super::search::Found;
use super::stalls::Cause;
use crate::plan::metric::{AnyMetric, Definition, PhaseMeasure, Topic};
use crate::plan::{Better, Comparison, Database, Unit};
use crate::stats::format;
use cachebench_support::words::counted;

/// A phase is starved if other programs delayed the load generator for this share of its time, and for at least this long.
const SHARE_MIN: f64 = 0.2;
const DELAY_MIN_S: f64 = 0.2;

/// A thread that works for more than this share of the time limits the results.
pub const BUSY: f64 = 0.85;

impl PhaseRecord {
    /// The share of the time for which a thread of the load generator has worked, without its busy-wait.
    pub fn client_busy_share(&self) -> f64 {
        // The busy-wait is wall time, so it can exceed the CPU time of a thread that was preempted.
        (self.client_cpu_s - self.client_spin_s).max(0.0)
            / (self.elapsed_s * self.client_threads.max(1) as f64)
    }
}

/// Whether a metric gets worse if the run has to wait for a core. CPU times do not.
pub fn suffers(metric: Definition) -> bool {
    metric.kind == FigureKind::Speed && !matches!(metric.topic, Topic::ServerCpu | Topic::Cluster)
}

/// Whether so many `failed` requests make a phase miss every limit for this latency.
pub fn fails_too_often(phase: &PhaseRecord, failed: u64, latency: PhaseMeasure) -> bool {
    let allowed = match latency {
        PhaseMeasure::LatencyPercentile(percentile) => 1.0 - percentile / 100.0,
        _ => 0.0,
    };
    failed as f64 > allowed * phase.due as f64
}

/// The measured amount, as in `cachebench waited for a CPU core for 70% of the time`.
fn measured(delays: &[Delay<'_>]) -> String {
    let share = delays.iter().map(|one| one.share()).fold(0.0, f64::max);
    let late = delays
        .iter()
        .filter_map(|one| one.longest_s())
        .reduce(f64::max);
    let late = late.map(|late| format!(" and was at most {} late", format::seconds(late)));
    format!(
        "cachebench waited for a CPU core for {} of the time{}",
        format::percent(share),
        late.unwrap_or_default()
    )
}

/// What has kept the threads of the load generator from their cores.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Competitor {
    Quota { cores: f64 },
    OwnThreads { threads: u64, cores: u32 },
    OtherPrograms,
}

impl Competitor {
    /// `is_local` says whether the server ran on the same machine, which has `cores` cores.
    pub fn of(phase: &PhaseRecord, cores: u32, is_local: bool) -> Self {
        if let Some(quota) = phase.cpu_quota.filter(|quota| quota.throttled_s > 0.0) {
            return Self::Quota { cores: quota.cores };
        }
        let threads = phase.client_threads;
        // A thread can wait for the others only while they run.
        let server_s = phase.server_cpu_s.filter(|_| is_local).unwrap_or(0.0);
        let own_s = (phase.client_cpu_s + server_s) / f64::from(cores.max(1));
        let are_too_many = threads > 1 && threads + u64::from(is_local) > u64::from(cores);
        if are_too_many && phase.client_delayed_s / threads as f64 <= own_s {
            Self::OwnThreads { threads, cores }
        } else {
            Self::OtherPrograms
        }
    }

    /// Returns what has happened and what the user can do; `None` for other programs.
    pub fn told(self) -> Option<(String, &'static str)> {
        match self {
            Self::Quota { cores } => Some((
                format!("cachebench used up its CPU quota of {cores} cores"),
                "Raise the CPU limit of its container, or send less load",
            )),
            Self::OwnThreads { threads, cores } => Some((
                format!(
                    "cachebench's own {threads} threads competed for {}",
                    counted(cores.into(), "CPU core")
                ),
                "Use fewer `threads`, and leave a core for a server on this machine",
            )),
            Self::OtherPrograms => None,
        }
    }
}

/// What a busy machine has to do with a missed limit.
pub struct Excuse {
    /// Whether the limit might have been met on an idle machine.
    pub suffices: bool,
    /// What was measured, and how much it explains.
    pub text: String,
}

/// A server on a starved machine waits for a core too. That can explain stalls without another cause, if they are no longer than the
/// waits of the load generator allow.
fn excuse_for_stalls(delays: &[Delay<'_>], measure: PhaseMeasure, limit: f64) -> Option<Excuse> {
    let without_waits = |delay: &Delay<'_>| {
        let mut stalls = delay.phase.stalls.clone().filter(|_| delay.is_local)?;
        let longest_s = delay.explained_s(PhaseMeasure::LatencyMax);
        stalls.list.retain(|stall| {
            !matches!(stall.blame.cause, Cause::Unexplained | Cause::Silence)
                || stall.longest_wait_s > longest_s
        });
        of_stalls(measure, &stalls)
    };
    let suffices = delays
        .iter()
        .all(|delay| without_waits(delay).is_some_and(|value| value <= limit));
    suffices.then(|| Excuse {
        suffices,
        text: format!(
            "{}, and the server on the same machine may have waited too",
            measured(delays)
        ),
    })
}

impl Recording {
    /// Returns the largest share of a phase for which the load generator waited for a core, if other programs starved it in any
    /// repetition. Without a `phase`, all count.
    pub fn starved(&self, variant: &VariantRecord, phase: Option<&str>) -> Option<f64> {
        let phases = phase
            .map_or(Scope::ALL, Scope::phase)
            .phases(&variant.repetitions);
        let is_local = self.plan_of(&variant.label).target.is_local();
        phases
            .filter_map(|one| self.starved_in(one, is_local))
            .reduce(f64::max)
    }

    /// `is_local` says whether the server ran on the machine of the load generator.
    pub(super) fn starved_in(&self, phase: &PhaseRecord, is_local: bool) -> Option<f64> {
        let delayed_s = phase.client_delayed_s / phase.client_threads.max(1) as f64;
        // The servers and the database of the run compete for the cores too, and an overloaded database is a result.
        let own_s = self.own_cpu_s(phase, is_local) / f64::from(self.machine.cores.max(1));
        let is_starved = delayed_s - own_s >= DELAY_MIN_S.max(SHARE_MIN * phase.elapsed_s);
        is_starved.then(|| (delayed_s / phase.elapsed_s).min(1.0))
    }

    /// Returns the CPU time that the servers and the database of a phase took on the machine of the load generator.
    fn own_cpu_s(&self, phase: &PhaseRecord, is_local: bool) -> f64 {
        // The delay on a shared core is without the server's turns already.
        let server_s = phase
            .server_cpu_s
            .filter(|_| is_local && !phase.shared_core);
        let database = self
            .first_plan()
            .application
            .as_ref()
            .map(|one| &one.origin.database);
        // If other processes used more CPU time than cachebench, they caused the delays, not its embedded database.
        let is_outweighed = phase.others_cpu_share.is_some_and(|share| share > 0.5);
        let query_s = match (database, &phase.application) {
            (Some(Database::Embedded { .. }), _) if is_outweighed => 0.0,
            (Some(Database::Embedded { page_time } | Database::Spawn { page_time, .. }), _) => {
                page_time.as_secs_f64()
            }
            (Some(Database::Postgres { .. }), Some(record)) => record.query_time.min_s,
            _ => 0.0,
        };
        let queries = phase
            .application
            .as_ref()
            .map_or(0, |record| record.queries);
        server_s.unwrap_or(0.0) + query_s * queries as f64
    }

    /// The delays that other programs have caused in a phase. Without a lateness, their effect is too vague to count unless it was starved.
    fn delays<'a>(&self, variant: &'a VariantRecord, name: &str) -> Vec<Delay<'a>> {
        let is_local = self.plan_of(&variant.label).target.is_local();
        let phases = variant.phases();
        let delays = phases.filter(|one| one.name == name).filter_map(|phase| {
            let waited_s = phase.client_delayed_s / phase.client_threads.max(1) as f64;
            let mut delay = Delay {
                phase,
                waited_s,
                is_local,
            };
            if self.starved_in(phase, is_local).is_none() {
                delay.lateness()?;
                delay.waited_s -=
                    self.own_cpu_s(phase, is_local) / f64::from(self.machine.cores.max(1));
            }
            (delay.waited_s > 0.0).then_some(delay)
        });
        delays.collect()
    }

    fn explained_unanswered(&self, delays: &[Delay<'_>]) -> u64 {
        let timeout_s = self.first_plan().timeouts.request.as_secs_f64();
        delays
            .iter()
            .map(|one| one.explained_unanswered(timeout_s))
            .fold(0, u64::saturating_add)
    }

    /// What a busy machine has to do with the `count` unanswered requests of a phase; none if it explains none of them.
    pub fn excuse_for_unanswered(
        &self,
        variant: &VariantRecord,
        phase: &str,
        count: u64,
    ) -> Option<Excuse> {
        let delays = self.delays(variant, phase);
        let explained = self.explained_unanswered(&delays);
        (explained > 0).then(|| Excuse {
            suffices: explained >= count,
            text: format!(
                "{}, which explains up to {} of them",
                measured(&delays),
                format::count(explained)
            ),
        })
    }

    /// Whether an expectation was not met, but might have been on an idle machine.
    pub fn is_inconclusive(&self, verdict: &Verdict) -> bool {
        self.excuse(verdict).is_some_and(|one| one.suffices)
    }

    pub fn excuse(&self, verdict: &Verdict) -> Option<Excuse> {
        (!verdict.held).then_some(())?;
        let expectation = self
            .first_plan()
            .expect
            .iter()
            .find(|one| one.text == verdict.text)?;
        let variant = self
            .variants
            .iter()
            .find(|one| one.label == verdict.variant)?;
        let (left, right) = (verdict.left?, verdict.right?);
        let wants_less = match expectation.comparison {
            Comparison::Less | Comparison::AtMost => true,
            Comparison::Greater | Comparison::AtLeast => false,
            Comparison::Equal if left.min(right) == 0.0 => left > right,
            Comparison::Equal | Comparison::NotEqual => return None,
        };
        let [on_left, on_right] = expectation.sides.map(|side| side.metric());
        let sides = [
            (on_left, (left, right), wants_less),
            (on_right, (right, left), !wants_less),
        ];
        let excuses = sides
            .into_iter()
            .filter_map(|(metric, values, wants_less)| {
                self.excuse_for(variant, metric?, values, wants_less)
            });
        excuses.max_by_key(|one| one.suffices)
    }

    /// What a busy machine has to do with the value of `metric` being on the wrong side of a limit.
    fn excuse_for(
        &self,
        variant: &VariantRecord,
        metric: AnyMetric,
        (value, limit): (f64, f64),
        wants_less: bool,
    ) -> Option<Excuse> {
        use PhaseMeasure as Of;
        let Selector::Requests(scope, measure) = Selector::of(self.first_plan(), metric)? else {
            return None;
        };
        let definition = measure.definition();
        let phase = self.first_plan().phases.get(metric.phase()?)?;
        (wants_less == (definition.better == Better::Lower)).then_some(())?;
        if measure == Of::HighestRate {
            return Found::excuse(variant, &phase.name, limit);
        }
        let delays = Some(self.delays(variant, &phase.name)).filter(|all| !all.is_empty())?;
        let records = || scope.phases(&variant.repetitions);
        let (suffices, amount) = match measure {
            Of::Unanswered | Of::Errors | Of::ErrorRate => {
                let count = if measure == Of::Unanswered {
                    PhaseRecord::unanswered
                } else {
                    PhaseRecord::failed
                };
                let all: f64 = records().map(|one| count(one) as f64).sum();
                let explained =
                    Some(self.explained_unanswered(&delays)).filter(|count| *count > 0)?;
                (
                    value * (1.0 - explained as f64 / all) <= limit,
                    format!("{} unanswered requests", format::count(explained)),
                )
            }
            _ if measure.topic() == Topic::Stalls => {
                return excuse_for_stalls(&delays, measure, limit);
            }
            Of::OutOfOrder | Of::Aborts | Of::AbortRatio => return None,
            _ if !suffers(definition) => return None,
            _ if definition.unit == Unit::Seconds => {
                self.explained_time(&delays, measure, value, limit)
            }
            _ => {
                let is_rate = matches!(
                    measure,
                    Of::Throughput | Of::BytesSentPerSecond | Of::BytesReceivedPerSecond
                );
                (is_rate || phase.load()?.until.elapsed().is_some()).then_some(())?;
                let factor = delays.iter().map(|one| one.gain()).fold(1.0, f64::max);
                (value * factor >= limit, format!("a factor of {factor:.2}"))
            }
        };
        let text = format!("{}, which explains up to {amount}", measured(&delays));
        (suffices || self.starved(variant, Some(&phase.name)).is_some())
            .then_some(Excuse { suffices, text })
    }

    /// Whether the `delays` excuse a time above its limit, and how much of it they explain.
    fn explained_time(
        &self,
        delays: &[Delay<'_>],
        measure: PhaseMeasure,
        value: f64,
        limit: f64,
    ) -> (bool, String) {
        let seconds = delays
            .iter()
            .map(|delay| delay.explained_s(measure))
            .fold(0.0, f64::max);
        let amount = format::seconds(seconds.min(value));
        if value - seconds <= limit
            && !delays
                .iter()
                .any(|delay| self.is_in_reach(*delay, measure, limit))
        {
            return (
                false,
                format!("{amount}, but no request met the limit, or too many failed"),
            );
        }
        (value - seconds <= limit, amount)
    }

    /// A limit is out of reach on any machine if not even the fastest request has met it, or if the server has failed too many. The
    /// errors of an application include timeouts of its database, which an idle machine can prevent.
    fn is_in_reach(&self, delay: Delay<'_>, measure: PhaseMeasure, limit: f64) -> bool {
        let phase = delay.phase;
        let failed = phase
            .failed()
            .saturating_sub(self.explained_unanswered(&[delay]));
        match (measure.topic(), &phase.fan_out) {
            (Topic::Delivery, Some(messages)) => messages.transit.min_s <= limit,
            (Topic::Latency, _)
                if phase.application.is_none() && fails_too_often(phase, failed, measure) =>
            {
                false
            }
            _ => phase.service_time.as_ref().unwrap_or(&phase.latency).min_s <= limit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recording::counts::Quota;

    #[test]
    fn other_programs_are_blamed_only_for_what_the_run_itself_cannot_explain() {
        let cause = |client_threads, client_cpu_s, throttled_s| {
            let phase = PhaseRecord {
                client_threads,
                client_cpu_s,
                client_delayed_s: 2.0,
                cpu_quota: Some(Quota {
                    cores: 2.0,
                    throttled_s,
                }),
                ..PhaseRecord::default()
            };
            Competitor::of(&phase, 2, true)
        };
        let own = Competitor::OwnThreads {
            threads: 4,
            cores: 2,
        };
        assert_eq!(cause(4, 1.8, 0.0), own);
        assert_eq!(cause(4, 0.1, 0.0), Competitor::OtherPrograms);
        assert_eq!(cause(1, 9.0, 0.0), Competitor::OtherPrograms);
        assert_eq!(cause(1, 0.1, 0.3), Competitor::Quota { cores: 2.0 });
    }

    /// The figures are from one core, beside another program that took most of it.
    #[test]
    fn a_database_that_is_slowed_down_itself_does_not_explain_the_waiting() {
        let mut recording = crate::recording::fixture::shop();
        recording.machine.cores = 1;
        let application = recording.experiment.variants[0]
            .plan
            .application
            .as_mut()
            .unwrap();
        application.origin.database = Database::Embedded {
            page_time: std::time::Duration::from_millis(4),
        };
        let phases = &recording.variants[0].repetitions[0].phases;
        let mut phase = phases
            .iter()
            .find(|one| one.application.is_some())
            .unwrap()
            .clone();
        (
            phase.elapsed_s,
            phase.client_delayed_s,
            phase.client_threads,
            phase.server_cpu_s,
        ) = (4.0, 2.0, 1, None);
        phase.application.as_mut().unwrap().queries = 335;
        let shares = [None, Some(0.02), Some(0.7)].map(|others_cpu_share| {
            phase.others_cpu_share = others_cpu_share;
            recording.starved_in(&phase, true)
        });
        assert_eq!(shares, [None, None, Some(0.5)]);
    }
}
