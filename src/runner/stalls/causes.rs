//! Names the cause of a stall from the counters of its server. A wrong cause is worse than none, so each rule needs evidence of the size
//! of the stall. `docs/methods.md` has their measured errors.

#[cfg(test)]
mod tests;

use std::ops::Range;

use super::outside::RETRANSMISSION_S;
use super::window::Window;
use cachebench_model::recording::stalls::{Cause, LONG_S};
use cachebench_model::server_counters::Counter;
use cachebench_targets::latency_monitor::Spike;

/// A timer must cover this share of a stall. That of the AOF shows only about half of it.
const COVERED_MIN: f64 = 1.0 / 3.0;
/// A command that takes this long on average is slow. Quicker ones stall a server only by their number.
const SLOW_COMMAND_S: f64 = 0.001;
/// No server needs a whole second for fewer commands, new connections or bytes of the AOF than these.
const COMMANDS_PER_S: f64 = 50_000.0;
const CONNECTIONS_PER_S: f64 = 2_000.0;
const AOF_BYTES_PER_S: f64 = 20e6;
/// A counter has jumped if it has grown this many times as much as usual.
const JUMP: f64 = 10.0;
/// The time of these commands is that of their fork.
const FORKING: [&str; 4] = ["bgsave", "bgrewriteaof", "psync", "sync"];
/// These wait for a timer, a disk or another server, and keep all clients waiting meanwhile.
const SLEEPING: [&str; 5] = ["debug", "save", "flushall", "migrate", "config|rewrite"];
/// These let only their own connection wait.
const WAITING: [&str; 2] = ["wait", "waitaof"];
const PAUSING: [&str; 2] = ["client|pause", "failover"];
/// Redis 6 counts all subcommands of CLIENT together.
pub(super) const ANY_CLIENT: &str = "client";
/// Active defragmentation looks at many times as many allocations in a second of work.
const DEFRAG_STEPS_PER_S: f64 = 50_000.0;
/// The beginnings of the events of the latency monitor. Slow commands are left out, because their counters tell more.
const MONITORED: [(&str, Cause); 5] = [
    ("active-defrag", Cause::Defrag),
    ("expire-", Cause::Expiry),
    ("eviction-", Cause::Eviction),
    ("fork", Cause::Fork),
    ("aof-", Cause::Aof),
];

pub(super) const CONNECTIONS: &str = "new connections";

/// A cause, with the name of its command as INFO has it, or with the purpose of its fork.
pub(super) type Finding<'a> = (Cause, Option<&'a str>);

/// What is known of a stall besides the counters.
pub(super) struct Clues<'a> {
    /// For how much of a time cachebench itself did not run.
    pub(super) absent_s: &'a dyn Fn(&Range<f64>) -> f64,
    /// Whether the load may send a command.
    pub(super) is_sent: &'a dyn Fn(&str) -> bool,
    /// The time that SLOWLOG shows for a command around the stall.
    pub(super) logged_s: &'a dyn Fn(&str) -> f64,
    /// What the latency monitor has recorded around the stall.
    pub(super) spikes: &'a dyn Fn() -> Vec<Spike>,
    /// Whether the load has opened connections in the window, each of which sends CLIENT SETNAME.
    pub(super) has_own_logins: bool,
}

pub(super) fn find<'a>(window: &Window<'a>, clues: &Clues<'_>) -> Option<Finding<'a>> {
    if window.stall.is_separate {
        // Whatever occupies a server keeps all of its connections waiting.
        return pause(window, clues).or_else(|| waiting(window, clues));
    }
    by_timer(window, clues)
        .or_else(|| pause(window, clues))
        .or_else(|| by_count(window))
        .or_else(|| defrag(window))
        .or_else(|| by_monitor(window, clues))
        .or_else(|| without_work(window, clues))
}

/// Whether a slow command has taken much less time than the stall, so that something else must have caused the rest.
pub(super) fn is_partial(window: &Window<'_>, name: &str) -> bool {
    let time_s = window.growth(&Counter::CommandTime(name.to_owned()));
    !WAITING.contains(&name) && time_s < (1.0 - COVERED_MIN) * window.stall.length_s
}

/// The activity whose timer covers most of the stall.
fn by_timer<'a>(window: &Window<'a>, clues: &Clues<'_>) -> Option<Finding<'a>> {
    let needed_s = COVERED_MIN * window.stall.length_s;
    let long = window
        .counters()
        .filter(|counter| window.growth(counter) >= needed_s);
    let timers = long.filter_map(|counter| {
        let is_timer = matches!(
            counter,
            Counter::CommandTime(_)
                | Counter::ExpiryTime
                | Counter::EvictionTime
                | Counter::ForkTime
                | Counter::AofTime
        );
        let excess_s = is_timer
            .then(|| window.excess(counter))
            .filter(|excess_s| *excess_s >= needed_s)?;
        Some((excess_s, of_timer(window, counter, clues)?))
    });
    // The time of EXEC includes that of its commands, which tell more.
    let is_inner = |(_, (_, name)): &(f64, Finding<'_>)| *name != Some("exec");
    timers
        .max_by(|a, b| is_inner(a).cmp(&is_inner(b)).then(a.0.total_cmp(&b.0)))
        .map(|(_, finding)| finding)
}

/// Timers count the time of day, also while the server is frozen. So they need CPU time beside them.
fn of_timer<'a>(window: &Window<'a>, timer: &'a Counter, clues: &Clues<'_>) -> Option<Finding<'a>> {
    match timer {
        Counter::CommandTime(name) if FORKING.contains(&name.as_str()) => None,
        Counter::CommandTime(name) => {
            let is_rare = window.usual(timer) == 0.0 && !(clues.is_sent)(name) && name != "info";
            let is_busy = window.has_worked() || is_rare && !window.was_idle();
            (is_busy || SLEEPING.contains(&name.as_str())).then_some(())?;
            Some((slow_or_many(window, name, clues)?, Some(name)))
        }
        Counter::ExpiryTime => {
            (!window.was_idle() || window.usual(timer) == 0.0).then_some((Cause::Expiry, None))
        }
        // It also runs while nothing can be evicted.
        Counter::EvictionTime => (window.excess(&Counter::EvictedKeys) > 0.0
            && window.has_worked())
        .then_some((Cause::Eviction, None)),
        Counter::ForkTime if window.growth(&Counter::AofRewrites) > 0.0 => {
            Some((Cause::Fork, Some("an AOF rewrite")))
        }
        Counter::ForkTime => Some((
            Cause::Fork,
            (window.growth(&Counter::Snapshots) > 0.0).then_some("a snapshot"),
        )),
        Counter::AofTime => Some((Cause::Aof, None)),
        _ => None,
    }
}

/// Tells whether a command has taken so much time because single calls were slow, or because there were many.
fn slow_or_many(window: &Window<'_>, name: &str, clues: &Clues<'_>) -> Option<Cause> {
    let calls = Counter::Calls(name.to_owned());
    let time = Counter::CommandTime(name.to_owned());
    let is_slow = window.growth(&time) >= SLOW_COMMAND_S * window.growth(&calls);
    if is_slow || (clues.logged_s)(name) >= COVERED_MIN * window.stall.length_s {
        Some(Cause::Command)
    } else if window.growth(&calls) >= 2.0 * window.usual(&calls) {
        (!window.calm.is_empty() || !(clues.is_sent)(name)).then_some(Cause::Flood)
    } else {
        (window.growth(&time) >= 3.0 * window.usual(&time)).then_some(Cause::Command)
    }
}

/// INFO has no timer for a pause. At a low rate, the first request may meet it only after the next poll.
fn pause<'a>(window: &Window<'a>, clues: &Clues<'_>) -> Option<Finding<'a>> {
    let is_new = |name: &&str| {
        let calls = Counter::Calls((*name).to_owned());
        window.has_just_grown(&calls) && window.usual(&calls) == 0.0
    };
    // Redis 6 counts CLIENT PAUSE and CLIENT SETNAME alike as CLIENT, and the latter can coincide with a short stall by chance.
    let may_be_pause = !clues.has_own_logins && window.stall.longest_wait_s >= LONG_S;
    let name = PAUSING
        .into_iter()
        .chain(may_be_pause.then_some(ANY_CLIENT))
        .find(is_new)?;
    (!window.has_worked()).then_some((Cause::Pause, Some(name)))
}

/// For work that no timer shows in full, such as the parsing of commands, or the first slice of an eviction.
fn by_count<'a>(window: &Window<'a>) -> Option<Finding<'a>> {
    let length_s = window.stall.length_s;
    let has_jumped = |counter: &Counter, per_s: f64| {
        window.growth(counter) > JUMP * window.usual(counter)
            && window.excess(counter) >= per_s * length_s
    };
    if window.calm.is_empty() {
        return None;
    }
    let floods = window.counters().filter_map(|counter| {
        let Counter::Calls(name) = counter else {
            return None;
        };
        let excess = window.excess(counter);
        (excess >= COMMANDS_PER_S * length_s && excess >= window.usual(counter))
            .then_some((excess, name))
    });
    let flood = floods.max_by(|a, b| a.0.total_cmp(&b.0));
    // The CPU time of a flood takes the place of the load's, so it need not be more than usual.
    if let Some((_, name)) = flood.filter(|_| window.growth(&Counter::CpuTime) >= length_s / 5.0) {
        Some((Cause::Flood, Some(name)))
    } else if has_jumped(&Counter::Connections, CONNECTIONS_PER_S) && window.has_worked() {
        Some((Cause::Flood, Some(CONNECTIONS)))
    } else if has_jumped(&Counter::EvictedKeys, 0.0) && window.has_worked() {
        Some((Cause::Eviction, None))
    } else {
        let is_large_write =
            !window.has_aof_time && has_jumped(&Counter::AofBytes, AOF_BYTES_PER_S);
        let is_slow_disk = window.growth(&Counter::AofDelays) > 0.0 && window.was_idle();
        (is_large_write || is_slow_disk).then_some((Cause::Aof, None))
    }
}

fn defrag<'a>(window: &Window<'a>) -> Option<Finding<'a>> {
    let steps = Counter::DefragSteps;
    // Recent servers defragment in slices of less than a millisecond, and then do so between the stalls too.
    let has_jumped = window.excess(&steps)
        >= window
            .usual(&steps)
            .max(DEFRAG_STEPS_PER_S * window.stall.length_s);
    (has_jumped && !window.was_idle()).then_some((Cause::Defrag, None))
}

/// The latency monitor counts the time of day too, so an event of a frozen server proves nothing, unless it waits for the disk.
fn by_monitor<'a>(window: &Window<'a>, clues: &Clues<'_>) -> Option<Finding<'a>> {
    let causes = (clues.spikes)().into_iter().filter_map(|spike| {
        let (_, cause) = MONITORED
            .into_iter()
            .find(|(start, _)| spike.event.starts_with(start))?;
        let is_evidence = spike.length_s >= window.stall.longest_wait_s / 2.0
            && (cause == Cause::Aof || !window.was_idle());
        is_evidence.then_some((spike.length_s, cause))
    });
    let (_, cause) = causes.max_by(|a, b| a.0.total_cmp(&b.0))?;
    Some((cause, None))
}

/// A command of the load that lets only its own connection wait.
fn waiting<'a>(window: &Window<'a>, clues: &Clues<'_>) -> Option<Finding<'a>> {
    let is_awaited = |name: &&str| {
        (clues.is_sent)(name) && window.growth(&Counter::Calls((*name).to_owned())) > 0.0
    };
    let name = WAITING.into_iter().find(is_awaited)?;
    (!window.has_slow_poll()).then_some((Cause::Command, Some(name)))
}

/// One late reply is no proof of a slow network: the server may have been frozen between executing a poll and answering it.
fn without_work<'a>(window: &Window<'a>, clues: &Clues<'_>) -> Option<Finding<'a>> {
    if !window.has_worked() && window.late_replies(clues.absent_s) >= 2 {
        return Some((Cause::Network, None));
    }
    if let Some(waiting) = waiting(window, clues) {
        return Some(waiting);
    }
    // With a single connection, only the polls show that the server has served others.
    let stall = window.stall;
    if stall.has_retransmission && stall.length_s >= RETRANSMISSION_S && !window.has_slow_poll() {
        return Some((Cause::PacketLoss, None));
    }
    // Without a timer for the AOF, a wait for its disk looks the same.
    let may_sync = !window.has_aof_time && window.growth(&Counter::AofBytes) > 0.0;
    let is_silent = !may_sync && (window.has_slow_poll() || !window.has_poll_within());
    (is_silent && window.was_idle() && window.stall.longest_wait_s >= LONG_S)
        .then_some((Cause::Silence, None))
}
