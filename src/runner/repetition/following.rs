//! Follows the fates of a repetition's keys in the way that its server allows.

use std::ops::Range;
use std::time::Instant;

use cachebench_loadgen::follower::unclear_command;
use cachebench_model::plan::Plan;
use cachebench_model::recording::fates::FateRecord;
use cachebench_model::recording::records::Repetition;
use cachebench_targets::{KeyPolls, ObservedSince, RunningTarget};
use cachebench_traces::Traces;
use cachebench_traces::key_pattern::{followed::followed_patterns, matching::classifier};
use cachebench_traffic::fates::{Ending, KeyFates, PatternOf, SharedFates, Sight};

/// The resolution of a server's TTLs. A key can expire so much earlier than its command says.
const TTL_RESOLUTION_US: u64 = 1000;
const TTL_RESOLUTION_OF_MEMCACHED_US: u64 = 1_000_000;

#[derive(Debug, Default)]
pub(crate) enum Following {
    #[default]
    No,
    /// The fates cannot be known, for this reason.
    Impossible(String),
    Reported(SharedFates, ObservedSince),
    /// With the polls, or the reason why there are none.
    Inferred(SharedFates, Result<KeyPolls, String>),
}

impl Following {
    pub(super) fn follower(&self) -> Option<SharedFates> {
        match self {
            Self::Inferred(follower, _) => Some(follower.clone()),
            _ => None,
        }
    }

    pub(super) fn enter(&self, phases: Range<usize>) {
        if let Self::Reported(fates, _) | Self::Inferred(fates, _) = self {
            fates.with(|fates| fates.enter(phases));
        }
    }
}

/// The fates at the end of the last phase, before the surviving keys are looked up.
pub(super) struct Followed {
    fates: KeyFates,
    since: Option<ObservedSince>,
    origin: Instant,
    ended_us: u64,
    without_polls: Option<String>,
}

impl Followed {
    pub(super) fn now_us(&self, server: &RunningTarget) -> u64 {
        self.since.map_or_else(
            || self.origin.elapsed().as_micros() as u64,
            |since| server.observed_us(since),
        )
    }

    pub(super) fn has_lapsed(&self, key: u64, now_us: u64) -> bool {
        self.fates.has_lapsed(key, now_us)
    }

    /// `evicted_keys` are those that the server has counted.
    pub(super) fn finish(
        self,
        plan: &Plan,
        evicted_keys: Option<u64>,
        present: &[Option<bool>],
        looked_up_us: u64,
    ) -> FateRecord {
        let ending = Ending {
            ended_us: self.ended_us,
            present,
            looked_up_us,
            evicted_keys,
            without_polls: self.without_polls,
        };
        self.fates.finish(&plan.survival.groups, &ending)
    }
}

/// The server of a repetition, and how it is used.
pub(super) struct Setting<'a> {
    pub(super) server: &'a RunningTarget,
    pub(super) origin: Instant,
    pub(super) may_evict: bool,
    /// Whether other processes send requests too.
    pub(super) has_parts: bool,
}

impl Following {
    /// Call this before the first phase.
    pub(super) fn begin(plan: &Plan, traces: &Traces, setting: &Setting<'_>) -> Self {
        if !(plan.survival.probe || plan.asks_for_fates() && plan.has_trace()) {
            return Self::No;
        }
        if let Some(reason) = Self::obstacle(plan, setting) {
            return Self::Impossible(reason);
        }
        if setting.server.reports_keys() {
            let patterns = followed_patterns(plan, traces);
            let pattern_of = (!patterns.is_empty()).then(|| pattern_of(plan, &patterns));
            let fates = SharedFates::new(KeyFates::new(plan, Sight::Reported, patterns));
            let since = setting.server.observe_keys(fates.clone(), pattern_of);
            return since.map_or(Self::No, |since| Self::Reported(fates, since));
        }
        let mut fates = KeyFates::new(plan, Sight::Inferred, Vec::new());
        fates.ttl_error_us = if plan.is_on_memcached() {
            TTL_RESOLUTION_OF_MEMCACHED_US
        } else {
            TTL_RESOLUTION_US
        };
        let fates = SharedFates::new(fates);
        let polls = if !setting.may_evict {
            Err("the server has no memory limit".to_owned())
        } else if let Some(reason) = plan.obstacle_to_polls() {
            Err(reason.to_owned())
        } else {
            KeyPolls::start(
                setting.server.access(),
                &plan.keys,
                fates.clone(),
                setting.origin,
            )
            .map_err(|error| failed(&error))
        };
        Self::Inferred(fates, polls)
    }

    /// Why the fates of the keys cannot be known in this repetition.
    fn obstacle(plan: &Plan, setting: &Setting<'_>) -> Option<String> {
        let is_inferred = !setting.server.reports_keys();
        let obstacles = [
            (
                !plan.events.is_empty(),
                "the `events` can lose or move keys",
            ),
            (
                plan.application.is_some(),
                "the `application` sends the commands",
            ),
            (
                plan.existing_keys.is_some(),
                "nobody knows when `existing` keys were written",
            ),
            (
                is_inferred && setting.has_parts,
                "several processes send the requests",
            ),
            (
                is_inferred && plan.reads_from_replicas(),
                "a replica can miss a key that its master has",
            ),
            (
                is_inferred && plan.searches().next().is_some(),
                "a search for the highest rate leaves requests unanswered",
            ),
            (
                is_inferred && plan.has_trace(),
                "only the embedded server and `cachebench simulate` follow the keys of a trace",
            ),
        ];
        if let Some((_, reason)) = obstacles.into_iter().find(|(applies, _)| *applies) {
            return Some(reason.to_owned());
        }
        if !is_inferred {
            return None;
        }
        let command = unclear_command(plan)?;
        Some(format!(
            "the replies to {command} do not show whether its key is left; the embedded server and `cachebench simulate` see that"
        ))
    }

    /// Call this after the last phase. If the fates cannot be known, the repetition gets a record that says so.
    pub(super) fn stop(
        self,
        server: &mut RunningTarget,
        origin: Instant,
        repetition: &mut Repetition,
    ) -> Option<Followed> {
        let (fates, since, without_polls) = match self {
            Self::No => return None,
            Self::Impossible(reason) => {
                repetition.fates = Some(Box::new(FateRecord::unknown(&reason)));
                return None;
            }
            Self::Reported(fates, since) => {
                // A server evicts before it executes a command, so the evictions that the last write causes need one more command.
                let _ = server.control().ask::<()>(&["PING"]);
                (fates, Some(since), None)
            }
            Self::Inferred(fates, polls) => {
                let polled = polls.and_then(|polls| polls.stop().map_err(|error| failed(&error)));
                (fates, None, polled.err())
            }
        };
        let has_lost = repetition
            .phases
            .iter()
            .any(|phase| phase.unanswered() > phase.in_flight);
        if since.is_none() && (has_lost || server.lost_nodes().is_some()) {
            repetition.fates = Some(Box::new(FateRecord::unknown(
                "a node or a connection was lost",
            )));
            return None;
        }
        let followed = Followed {
            fates: fates.take()?,
            since,
            origin,
            ended_us: 0,
            without_polls,
        };
        Some(Followed {
            ended_us: followed.now_us(server),
            ..followed
        })
    }
}

fn failed(error: &cachebench_targets::TargetError) -> String {
    format!("the keys could not be polled ({error})")
}

/// Gives the pattern of a key of a trace, by the name that it has on the server.
fn pattern_of(plan: &Plan, patterns: &[String]) -> PatternOf {
    let prefixes: Vec<_> = plan
        .loads()
        .filter_map(|load| Some(load.recorded.as_ref()?.prefix.clone()))
        .collect();
    let of_name = classifier(patterns);
    Box::new(move |name| {
        of_name(
            prefixes
                .iter()
                .find_map(|prefix| name.strip_prefix(prefix.as_bytes()))
                .unwrap_or(name),
        )
    })
}
