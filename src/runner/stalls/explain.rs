//! Gives the stalls of a finished repetition their causes.

use std::cell::OnceCell;
use std::ops::Range;

use super::causes::{self, CONNECTIONS, Clues};
use super::senders::{OwnCommands, first_word};
use super::window::Window;
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::{Interval, PhaseRecord, Repetition};
use cachebench_model::recording::stalls::{APART_S, Blame, Cause, Sender, Stall};
use cachebench_model::server_counters::Counter;
use cachebench_targets::Polled;
use cachebench_targets::slowlog::{self, SlowCommand};
use cachebench_workload::permission::prefix_of;

/// Another trial of a search has had its rate for about this long around a stall.
const TRIAL_S: f64 = 0.5;

/// A polled server. Its SLOWLOG is read only if a stall needs it, and only now: the first use of a command takes memory of the server.
struct Server<'a> {
    polled: &'a Polled,
    slowlog: OnceCell<Vec<SlowCommand>>,
}

struct Evidence<'a> {
    plan: &'a Plan,
    access: &'a Access,
    servers: Vec<Server<'a>>,
    own: OwnCommands,
    /// The repetition before any cause was known.
    repetition: &'a Repetition,
}

pub(crate) fn explain(
    plan: &Plan,
    access: &Access,
    polled: &[Polled],
    repetition: &mut Repetition,
) {
    if repetition
        .phases
        .iter_mut()
        .flat_map(PhaseRecord::all_stalls_mut)
        .all(|stall| stall.is_own())
    {
        return;
    }
    let before = repetition.clone();
    let servers = polled.iter().map(|polled| Server {
        polled,
        slowlog: OnceCell::new(),
    });
    let evidence = Evidence {
        plan,
        access,
        servers: servers.collect(),
        own: OwnCommands::of(plan),
        repetition: &before,
    };
    for (phase, unexplained) in repetition.phases.iter_mut().zip(&before.phases) {
        let mut why = None;
        for stall in phase.all_stalls_mut().filter(|stall| !stall.is_own()) {
            match evidence.blame(stall, unexplained) {
                Ok(blame) => stall.blame = blame,
                Err(reason) => why = Some(reason.to_owned()),
            }
        }
        if let Some(stalls) = &mut phase.stalls {
            stalls.why_unexplained = why;
        }
    }
}

/// Replaces the addresses of the nodes that have a `name`, such as `master 1`. Unlike its port, that is the same in each repetition.
pub(crate) fn name_nodes(
    repetition: &mut Repetition,
    nodes: &[Peer],
    name: &dyn Fn(&Peer) -> String,
) {
    let renamed = |address: String| {
        let node = nodes.iter().find(|node| node.to_string() == address);
        node.map_or(address, name)
    };
    for phase in &mut repetition.phases {
        let latencies = std::mem::take(&mut phase.latency_by_node).into_iter();
        phase.latency_by_node = latencies
            .map(|(node, latency)| (renamed(node), latency))
            .collect();
        for stall in phase.all_stalls_mut() {
            stall.node = stall.node.take().map(renamed);
        }
    }
}

fn overlap_s(a: &Range<f64>, b: &Range<f64>) -> f64 {
    (a.end.min(b.end) - a.start.max(b.start)).max(0.0)
}

impl Evidence<'_> {
    /// The error says why the server has given no evidence.
    fn blame(&self, stall: &Stall, phase: &PhaseRecord) -> Result<Blame, &'static str> {
        let shown = self.of_server(stall, phase);
        let cause = match &shown {
            Ok(Some(blame))
                if !matches!(blame.cause, Cause::Silence | Cause::Pause | Cause::Network) =>
            {
                // The burst with which an open loop catches up is cachebench's doing.
                let is_burst = blame.cause == Cause::Flood && blame.sender == Some(Sender::Load);
                (is_burst && follows_own_stall(stall, phase)).then_some(Cause::Cachebench)
            }
            _ if self.is_planned(stall) => Some(Cause::Event),
            // An embedded server is a thread of cachebench.
            Ok(Some(blame)) if blame.cause != Cause::Pause && self.plan.target.is_embedded() => {
                Some(Cause::Cachebench)
            }
            Ok(Some(_)) => None,
            _ => follows_own_stall(stall, phase).then_some(Cause::Cachebench),
        };
        cause.map_or_else(
            || shown.map(Option::unwrap_or_default),
            |cause| Ok(cause.into()),
        )
    }

    fn is_planned(&self, stall: &Stall) -> bool {
        let outages = self.repetition.outages();
        let explained = outages
            .list
            .iter()
            .filter(|outage| outage.event_s.is_some());
        let outages_s = explained.map(|outage| outage.at_s..outage.end_s());
        let events = self.repetition.events.iter();
        let events_s =
            events.map(|event| event.at_s..event.ended_s.unwrap_or(event.at_s) + APART_S);
        outages_s
            .chain(events_s)
            .any(|during_s| stall.overlaps(&during_s))
    }

    fn of_server(&self, stall: &Stall, phase: &PhaseRecord) -> Result<Option<Blame>, &'static str> {
        let is_single = self.access.cluster.is_none();
        if stall.node.is_none() && !is_single {
            return Err("a client library does not tell which node a request has waited for");
        }
        let is_its =
            |server: &&Server<'_>| is_single || stall.node == Some(server.polled.peer.to_string());
        let mut why = Err("the node was not polled, since it had no connection at the start");
        for server in self.servers.iter().filter(is_its) {
            let polls = server.polled.polls.as_ref().map_err(|why| *why)?;
            let is_calm = |during_s: &Range<f64>| is_calm(during_s, stall, phase);
            if let Some(mut window) = Window::around(stall, polls, &is_calm) {
                // A server on this machine has waited for cores as the load generator has.
                let ready_s = phase.client_cpu_s + phase.client_delayed_s;
                if self.plan.target.is_local() && ready_s > 0.0 {
                    window.core_share = phase.client_cpu_s / ready_s;
                }
                return Ok(self.in_window(server, &window, phase));
            }
            why = Ok(None);
        }
        why
    }

    fn in_window(
        &self,
        server: &Server<'_>,
        window: &Window<'_>,
        phase: &PhaseRecord,
    ) -> Option<Blame> {
        let own_stalls = || phase.listed_stalls().iter().filter(|stall| stall.is_own());
        let logged = |name: &str| self.logged(server, window, name);
        let clues = Clues {
            absent_s: &|during_s| {
                own_stalls()
                    .map(|own| overlap_s(during_s, &(own.at_s..own.ended_s)))
                    .sum()
            },
            is_sent: &|name| self.own.may_send(name),
            logged_s: &|name| logged(name).iter().map(|command| command.length_s).sum(),
        };
        let (cause, detail) = causes::find(window, &clues)?;
        let mut blame = Blame {
            detail: detail.map(str::to_owned),
            ..cause.into()
        };
        let Some(name) = detail.filter(|name| cause != Cause::Fork && *name != CONNECTIONS) else {
            return Some(blame);
        };
        blame.detail = Some(name.to_ascii_uppercase().replace('|', " "));
        if cause == Cause::Flood {
            let calls = Counter::Calls(name.to_owned());
            let factor = window.growth(&calls) / window.usual(&calls);
            blame.sender = self
                .own
                .sender_of_flood(name, factor, self.own_factor(window));
            return Some(blame);
        }
        let calls = if cause == Cause::Command {
            blame.is_partial = causes::is_partial(window, name);
            logged(name)
        } else {
            Vec::new()
        };
        let slowest = calls
            .into_iter()
            .max_by(|a, b| a.length_s.total_cmp(&b.length_s));
        blame.sender = self.own.sender_of_slow(name, slowest);
        if blame.sender == Some(Sender::Other) {
            blame.hidden_client = slowest.and_then(|command| command.client.clone());
        }
        Some(blame)
    }

    /// The calls of a command that SLOWLOG has around a stall. Its times are whole seconds.
    fn logged<'s>(
        &self,
        server: &'s Server<'_>,
        window: &Window<'_>,
        name: &str,
    ) -> Vec<&'s SlowCommand> {
        let Some(offset_s) = window.clock_offset_s() else {
            return Vec::new();
        };
        let slowlog = server.slowlog.get_or_init(|| {
            let node = Access {
                peer: server.polled.peer.clone(),
                ..self.access.alone()
            };
            slowlog::read(&node, &prefix_of(self.plan))
        });
        let stall = window.stall;
        let seconds = (stall.at_s + offset_s).floor()..=stall.ended_s + offset_s;
        let is_near = |command: &&SlowCommand| {
            command.name == first_word(name) && seconds.contains(&command.ended_s)
        };
        slowlog.iter().filter(is_near).collect()
    }

    /// How many times as many replies as usual the load has got in the window.
    fn own_factor(&self, window: &Window<'_>) -> Option<f64> {
        let replies = |during_s: Range<f64>| -> f64 {
            let part = |interval: &Interval| {
                let share = overlap_s(
                    &during_s,
                    &(interval.at_s..interval.at_s + interval.length_s),
                ) / interval.length_s;
                share * interval.operations as f64
            };
            self.repetition.timeline.iter().map(part).sum()
        };
        let own: f64 = window
            .steps
            .iter()
            .map(|step| replies(step.during_s()))
            .sum();
        Some(own / window.usual_of(&|step| replies(step.during_s())))
            .filter(|factor| factor.is_finite())
    }
}

/// Whether the server of `stall` had the same load `during_s`, and no stall.
fn is_calm(during_s: &Range<f64>, stall: &Stall, phase: &PhaseRecord) -> bool {
    let mut load_s = phase.started_s..phase.started_s + phase.elapsed_s;
    if !stall.overlaps(&load_s) {
        load_s = stall.at_s - TRIAL_S..stall.ended_s + TRIAL_S;
    }
    let mut others = phase
        .listed_stalls()
        .iter()
        .filter(|other| other.node == stall.node || other.is_own());
    load_s.start <= during_s.start
        && during_s.end <= load_s.end
        && !others.any(|other| other.overlaps(during_s))
}

/// After a stall of its own, an open loop sends all requests that were due meanwhile at once.
fn follows_own_stall(stall: &Stall, phase: &PhaseRecord) -> bool {
    let mut own = phase.listed_stalls().iter().filter(|own| own.is_own());
    phase.offered_rate.is_some()
        && own.any(|own| {
            (own.at_s..own.ended_s + APART_S).contains(&stall.at_s)
                && stall.length_s <= own.longest_wait_s
        })
}
