//! What a log shows about the memory of a pattern over time.

use super::reading::Reader;
use crate::chance::SIGMAS;
use crate::log::{Log, Logged};
use cachebench_model::key_contents::Contents;

/// What an executed log shows of a pattern.
#[derive(Debug, Clone)]
pub(crate) struct Executed {
    pub(crate) contents: Contents,
    pub(crate) coverage: f64,
    pub(crate) seconds: f64,
    /// The place in the model of the pattern that [`Contents::lists`] names.
    pub(crate) lists: Option<usize>,
}

impl Executed {
    /// Keys whose collections keep their size.
    pub(super) fn constant() -> Self {
        Self {
            contents: Contents::default(),
            coverage: 1.0,
            seconds: f64::INFINITY,
            lists: None,
        }
    }

    pub(crate) fn of(reader: &Reader<'_>, place: usize) -> Option<Self> {
        let log = reader.log.filter(|log| log.is_of_server)?;
        let contents = reader.patterns[place]
            .logged
            .map(|one| one.contents.clone())
            .unwrap_or_default();
        let mut logged = reader.patterns.iter().map(|one| Some(one.logged?.place));
        Some(Self {
            lists: logged.position(|place| place.is_some() && place == contents.lists),
            coverage: log.coverage,
            seconds: log.seconds,
            contents,
        })
    }
}

/// The share by which the bursts of a log raise the touches within a TTL, beyond chance. The keys rise by no more.
pub(crate) fn burst_share(log: &Log, logged: &Logged, ttl_s: f64) -> f64 {
    let own = log
        .touches
        .iter()
        .filter(|touch| log.keys[touch.key as usize].pattern == logged.place);
    let times: Vec<f64> = own.map(|touch| touch.at).collect();
    let per_s = times.len().max(1) as f64 / log.touches_s;
    // The largest excess of any span over the mean, which is the backlog of a queue that is served at the mean rate.
    let (mut backlog, mut most) = (0.0_f64, 0.0_f64);
    for pair in times.windows(2) {
        backlog = (backlog + 1.0 - per_s * (pair[1] - pair[0])).max(0.0);
        most = most.max(backlog);
    }
    // For a shorter TTL, the execution of the log shows the peak itself.
    (most - SIGMAS * (times.len() as f64).sqrt() / 2.0).max(0.0)
        / (per_s * ttl_s.max(log.touches_s))
}
