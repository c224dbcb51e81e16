//! Checks the order of the events that add or remove a server.

use std::collections::BTreeSet;

use cachebench_model::plan::{Event, Resize};

/// Returns what is wrong with the `events`, which are in order of time. The target has the servers from 1 to `first` at the start, and
/// further ones if cachebench can start them. `noun` is the word for one of them.
pub(super) fn problem(events: &[Event], first: u32, noun: &str) -> Option<String> {
    let resizes = || events.iter().filter_map(|event| event.deed.resize());
    let late: BTreeSet<u32> = Resize::absent_at_start(events).collect();
    let mut members: BTreeSet<u32> = (1..=first).filter(|one| !late.contains(one)).collect();
    let mut last = first;
    for Resize { server, adds } in resizes() {
        if members.is_empty() {
            break;
        }
        if server > last + 1 {
            return Some(format!(
                "{noun} {server} is added before {noun} {}; add them in the order of their numbers",
                last + 1
            ));
        }
        last = last.max(server);
        if adds && !members.insert(server) {
            return Some(format!(
                "{noun} {server} is added twice; remove one of these events"
            ));
        }
        if !adds && !members.remove(&server) {
            return Some(format!(
                "{noun} {server} is removed although it has no keys at that time; remove this event"
            ));
        }
    }
    (members.is_empty()).then(|| {
        format!("`add` and `remove` leave no {noun} for the keys; keep at least one at all times")
    })
}
