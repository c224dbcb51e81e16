//! Tests the causes on counters that are made up, so that the true cause is known.

use super::*;
use cachebench_model::recording::fixture::stall;
use cachebench_model::recording::stalls::Stall;
use cachebench_model::server_counters::ServerCounters;
use cachebench_targets::polls::{Poll, Polls};

/// A server with a steady load of GETs that is polled every 160 ms, and stalls from 2.0 to 2.2 s.
#[derive(Clone, Copy, Default)]
struct Case {
    /// INFO fields with their values after the stall. Before it, they are 0.
    fields: &'static [(&'static str, u64)],
    /// The calls and the microseconds of a command during the stall.
    command: Option<(&'static str, u64, u64)>,
    cpu_s: f64,
    /// Whether the load keeps the server's core busy, and sends nothing during the stall.
    is_closed_loop: bool,
    /// The time for each reply of the polls around the stall.
    way_back_s: f64,
    answers_polls: bool,
    /// The share of a core that other programs take.
    taken_share: f64,
    /// An event of the latency monitor, and its length in seconds.
    spike: Option<(&'static str, f64)>,
    has_own_logins: bool,
    is_separate: bool,
    has_retransmission: bool,
}

impl Case {
    fn info(self, at_s: f64) -> String {
        let is_after = u64::from(at_s > 2.1);
        let (load_s, share) = if self.is_closed_loop {
            (at_s - 0.2 * is_after as f64, 0.95)
        } else {
            (at_s, 0.02)
        };
        let (name, calls, usec) = self.command.unwrap_or(("ping", 0, 0));
        let cpu_s = 1.0 + share * load_s + self.cpu_s * is_after as f64;
        let gets = (load_s * share * 5e4) as u64;
        let get_usec = (load_s * share * 1e5) as u64;
        let fields = self
            .fields
            .iter()
            .map(|(field, value)| format!("{field}:{}\n", value * is_after));
        format!(
            "{}used_cpu_user_main_thread:{cpu_s}\nexpire_cycle_cpu_milliseconds:{}\nevicted_keys:{}\n\
             cmdstat_get:calls={gets},usec={get_usec}\ncmdstat_{name}:calls={},usec={}\n",
            fields.collect::<String>(),
            (load_s * 20.0) as u64,
            (load_s * 100.0) as u64,
            calls * is_after,
            usec * is_after
        )
    }

    fn found(self) -> Option<(Cause, Option<String>)> {
        let mut polls = Polls::default();
        for sent_s in (0..30).map(|number| f64::from(number) * 0.16) {
            let is_stalled = (2.0..2.2).contains(&sent_s) && !self.answers_polls;
            let executed_s = if is_stalled { 2.2 } else { sent_s };
            let way_back_s = if (2.0..2.3).contains(&sent_s) {
                self.way_back_s
            } else {
                0.0
            };
            let poll = Poll {
                sent_s,
                answered_s: executed_s + way_back_s,
                delayed_s: 0.0,
                server_time_s: Some(1e9 + executed_s),
            };
            polls.add(poll, ServerCounters::parse(&self.info(executed_s)));
        }
        let stall = Stall {
            is_separate: self.is_separate,
            has_retransmission: self.has_retransmission,
            ..stall(2.0..2.2)
        };
        let mut window =
            Window::around(&stall, &polls, &|during_s| !stall.overlaps(during_s)).unwrap();
        window.core_share = 1.0 - self.taken_share;
        let clues = Clues {
            absent_s: &|_| 0.0,
            is_sent: &|name| matches!(name, "get" | "wait"),
            logged_s: &|_| 0.0,
            spikes: &|| {
                let spikes = self.spike.iter().map(|(event, length_s)| Spike {
                    event: (*event).to_owned(),
                    ended_s: 0.0,
                    length_s: *length_s,
                });
                spikes.collect()
            },
            has_own_logins: self.has_own_logins,
        };
        find(&window, &clues).map(|(cause, detail)| (cause, detail.map(str::to_owned)))
    }

    /// The cause must be the same in an open and in a closed loop.
    #[track_caller]
    fn must_be(self, expected: Option<(Cause, Option<&str>)>) {
        for is_closed_loop in [false, true] {
            let found = Self {
                is_closed_loop,
                ..self
            }
            .found();
            let found = found
                .as_ref()
                .map(|(cause, detail)| (*cause, detail.as_deref()));
            assert_eq!(found, expected, "closed loop: {is_closed_loop}");
        }
    }
}

fn working(fields: &'static [(&'static str, u64)]) -> Case {
    Case {
        fields,
        cpu_s: 0.2,
        ..Case::default()
    }
}

fn with_command(name: &'static str, calls: u64, usec: u64, cpu_s: f64) -> Case {
    Case {
        command: Some((name, calls, usec)),
        cpu_s,
        ..Case::default()
    }
}

#[test]
fn a_slow_command_is_named_also_if_the_load_sends_its_kind() {
    for (name, cpu_s) in [("keys", 0.2), ("save", 0.0), ("get", 0.2)] {
        with_command(name, 1, 200_000, cpu_s).must_be(Some((Cause::Command, Some(name))));
    }
}

#[test]
fn a_freeze_within_a_command_is_not_blamed_on_it() {
    for name in ["get", "keys"] {
        with_command(name, 1, 200_000, 0.0).must_be(Some((Cause::Silence, None)));
    }
}

#[test]
fn a_server_that_gets_little_cpu_time_on_a_busy_machine_is_not_frozen() {
    let starved = |case: Case| Case {
        taken_share: 0.85,
        ..case
    };
    starved(with_command("keys", 1, 200_000, 0.03)).must_be(Some((Cause::Command, Some("keys"))));
    starved(with_command("ping", 0, 0, 0.03)).must_be(None);
    starved(Case::default()).must_be(Some((Cause::Silence, None)));
}

#[test]
fn a_server_that_answers_the_polls_is_not_frozen() {
    let answering = |name| Case {
        answers_polls: true,
        ..with_command(name, 1, 5, 0.0)
    };
    assert_eq!(answering("ping").found(), None);
    let waiting = (Cause::Command, Some("wait".to_owned()));
    assert_eq!(answering("wait").found(), Some(waiting));
}

#[test]
fn an_idle_server_with_an_aof_but_no_timer_for_it_is_not_called_frozen() {
    let appending = Case {
        fields: &[("aof_current_size", 5000)],
        ..Case::default()
    };
    appending.must_be(None);
}

#[test]
fn steady_expiry_and_eviction_explain_nothing() {
    Case::default().must_be(Some((Cause::Silence, None)));
    working(&[]).must_be(None);
    with_command("keys", 1, 30_000, 0.2).must_be(None);
}

#[test]
fn background_work_is_named_by_its_timer_or_its_count() {
    working(&[("expire_cycle_cpu_milliseconds", 200)]).must_be(Some((Cause::Expiry, None)));
    working(&[("evicted_keys", 5000)]).must_be(Some((Cause::Eviction, None)));
    working(&[("aof_current_size", 40_000_000)]).must_be(Some((Cause::Aof, None)));
    working(&[
        ("aof_current_size", 1),
        ("eventloop_duration_aof_sum", 100_000),
    ])
    .must_be(Some((Cause::Aof, None)));
    let fork = Case {
        fields: &[
            ("total_forks", 1),
            ("latest_fork_usec", 180_000),
            ("rdb_saves", 1),
        ],
        ..with_command("bgsave", 1, 190_000, 0.2)
    };
    fork.must_be(Some((Cause::Fork, Some("a snapshot"))));
}

#[test]
fn many_quick_commands_or_connections_are_a_flood() {
    for usec in [20_000, 150_000] {
        with_command("strlen", 200_000, usec, 0.2).must_be(Some((Cause::Flood, Some("strlen"))));
    }
    working(&[("total_connections_received", 4000)])
        .must_be(Some((Cause::Flood, Some(CONNECTIONS))));
}

#[test]
fn an_idle_server_was_paused_or_its_replies_were_late() {
    with_command("client|pause", 1, 5, 0.0).must_be(Some((Cause::Pause, Some("client|pause"))));
    let delayed = Case {
        way_back_s: 0.03,
        ..Case::default()
    };
    delayed.must_be(Some((Cause::Network, None)));
}

#[test]
fn a_pause_of_redis_6_shows_as_a_client_command_that_is_not_the_loads_own() {
    let paused = with_command("client", 1, 5, 0.0);
    paused.must_be(Some((Cause::Pause, Some(ANY_CLIENT))));
    let connecting = Case {
        has_own_logins: true,
        ..paused
    };
    connecting.must_be(Some((Cause::Silence, None)));
}

#[test]
fn defragmentation_is_named_by_its_steps_or_by_the_latency_monitor() {
    working(&[("active_defrag_misses", 200_000)]).must_be(Some((Cause::Defrag, None)));
    let monitored = |length_s, cpu_s| Case {
        spike: Some(("active-defrag-cycle", length_s)),
        cpu_s,
        ..Case::default()
    };
    monitored(0.19, 0.2).must_be(Some((Cause::Defrag, None)));
    monitored(0.03, 0.2).must_be(None);
    monitored(0.19, 0.0).must_be(Some((Cause::Silence, None)));
}

#[test]
fn the_wait_of_one_connection_is_not_blamed_on_the_whole_server() {
    let separate = |case: Case| Case {
        is_separate: true,
        ..case
    };
    separate(Case::default()).must_be(None);
    separate(with_command("keys", 1, 200_000, 0.2)).must_be(None);
}

#[test]
fn a_retransmission_explains_a_wait_only_while_the_server_answers_the_polls() {
    let retransmitting = |answers_polls| Case {
        has_retransmission: true,
        answers_polls,
        ..Case::default()
    };
    assert_eq!(
        retransmitting(true).found(),
        Some((Cause::PacketLoss, None))
    );
    retransmitting(false).must_be(Some((Cause::Silence, None)));
}
