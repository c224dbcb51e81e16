//! Starts events, such as failovers, at their times during a phase. Each event has its own thread.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use cachebench_model::plan::{Event, Plan};
use cachebench_model::recording::records::EventRecord;
use cachebench_targets::{ClusterControl, Wait};

/// Minimum waiting time before an event. Even an event without a delay thus notices that the phase has ended.
const MOMENT: Duration = Duration::from_micros(1);

/// An event that starts at a given time in a phase.
pub(super) struct TimedEvent<'a> {
    /// The index of the phase.
    pub(super) phase: usize,
    /// The time of the event, counted from the start of the phase.
    pub(super) at: Duration,
    /// What happens, for the recording.
    pub(super) what: String,
    /// The cluster nodes that it stops or isolates from others.
    pub(super) stopped: Vec<String>,
    /// Whether the event lasts for some time, as a partition does.
    pub(super) has_duration: bool,
    /// Lets the event happen. The error is a message for the user.
    pub(super) act: Box<Act<'a>>,
}

/// An event that did not happen, because its phase ended before.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct MissedEvent {
    /// The index of the phase.
    pub(super) phase: usize,
    /// The time at which the event should have started, counted from the start of the phase.
    pub(super) at: Duration,
    /// What should have happened.
    pub(super) what: String,
}

/// A function that lets an event happen, and returns when the event has ended.
type Act<'a> = dyn Fn(&mut Wait<'_>) -> Result<(), String> + Send + 'a;

/// Returns the cluster events `events`, which `control` applies.
pub(super) fn of_cluster<'a>(
    plan: &Plan,
    control: &'a ClusterControl,
    events: impl Iterator<Item = &'a Event>,
) -> Vec<TimedEvent<'a>> {
    let timed = events.map(|event| TimedEvent {
        phase: event.phase,
        at: event.at,
        what: plan.worded(&event.deed),
        stopped: event
            .deed
            .stopped()
            .iter()
            .map(|node| plan.worded(node))
            .collect(),
        // A client changes its ring at once.
        has_duration: event.deed.has_duration()
            && (event.deed.resize().is_none() || plan.has_hash_slots()),
        act: Box::new(|wait| control.perform(&event.deed, wait)),
    });
    timed.collect()
}

/// Calls `drive`, which runs a phase, and starts each of `events` at its time. `drive` gets a function that it must call when the phase
/// starts. Events that are still running at the end of the phase are ended early. Recorded times are counted from `origin`. The last
/// result contains the events that did not happen.
pub(super) fn with_events<T>(
    events: Vec<TimedEvent<'_>>,
    origin: Instant,
    drive: impl FnOnce(&dyn Fn()) -> T,
) -> (T, Vec<EventRecord>, Vec<MissedEvent>) {
    thread::scope(|scope| {
        let (mut senders, mut threads) = (Vec::new(), Vec::new());
        for event in events {
            let (sender, phase) = mpsc::channel::<Instant>();
            senders.push(sender);
            threads.push(scope.spawn(move || run_event(event, origin, &phase)));
        }
        let driven = drive(&|| {
            let began = Instant::now();
            // Sending fails only if the thread of the event has ended.
            for sender in &senders {
                let _ = sender.send(began);
            }
        });
        drop(senders);
        let (mut done, mut missed) = (Vec::new(), Vec::new());
        for event in threads.into_iter().filter_map(|thread| thread.join().ok()) {
            match event {
                Ok(record) => done.push(record),
                Err(event) => missed.push(event),
            }
        }
        done.sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        (driven, done, missed)
    })
}

/// Waits until the start time of `event` and runs it, unless the phase ends before that time. `phase` receives the start of the phase, and
/// is closed at its end.
fn run_event(
    event: TimedEvent<'_>,
    origin: Instant,
    phase: &Receiver<Instant>,
) -> Result<EventRecord, MissedEvent> {
    let mut wait =
        |length: Duration| phase.recv_timeout(length.max(MOMENT)) == Err(RecvTimeoutError::Timeout);
    let is_due = match phase.recv() {
        Ok(began) => wait(event.at.saturating_sub(began.elapsed())),
        Err(_) => false,
    };
    if !is_due {
        return Err(MissedEvent {
            phase: event.phase,
            at: event.at,
            what: event.what,
        });
    }
    let at_s = origin.elapsed().as_secs_f64();
    let failure = (event.act)(&mut wait).err();
    Ok(EventRecord {
        at_s,
        ended_s: event.has_duration.then(|| origin.elapsed().as_secs_f64()),
        what: event.what,
        stopped: event.stopped,
        failure,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_after_the_end_of_its_phase_is_missed() {
        let (sender, happened) = mpsc::channel();
        let event = |at, what: &str| {
            let sender = sender.clone();
            TimedEvent {
                phase: 1,
                at,
                what: what.to_owned(),
                stopped: Vec::new(),
                has_duration: false,
                act: Box::new(move |_| sender.send(()).map_err(|error| error.to_string())),
            }
        };
        let hour = Duration::from_secs(3600);
        let events = vec![event(hour, "restart"), event(Duration::ZERO, "kill")];
        let (first, done, missed) = with_events(events, Instant::now(), |started| {
            started();
            happened.recv_timeout(cachebench_support::test_runtime::LIMIT)
        });
        assert_eq!(first, Ok(()));
        let done: Vec<&str> = done.iter().map(|event| event.what.as_str()).collect();
        assert_eq!(done, ["kill"]);
        let restart = MissedEvent {
            phase: 1,
            at: hour,
            what: "restart".to_owned(),
        };
        assert_eq!(missed, [restart]);
    }
}
