//! Gives the stalls of a finished repetition their causes.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use super::causes::{self, ANY_CLIENT, CONNECTIONS, Clues};
use super::senders::{OwnCommands, first_word};
use super::window::Window;
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::Plan;
use cachebench_model::recording::records::{Interval, PhaseRecord, Repetition};
use cachebench_model::recording::stalls::{APART_S, Blame, Cause, LONG_S, Sender, Stall};
use cachebench_model::server_counters::Counter;
use cachebench_targets::latency_monitor::{self, Spike};
use cachebench_targets::slowlog::{self, SlowCommand};
use cachebench_targets::{Control, Polled};
use cachebench_workload::permission::prefix_of;

/// Another trial of a search has had its rate for about this long around a stall.
const TRIAL_S: f64 = 0.5;

/// A server whose INFO was polled. SLOWLOG, LATENCY and CONFIG GET are sent only if a stall needs them, and only after the run, because
/// Redis allocates memory at the first use of a command.
struct Server<'a> {
    polled: &'a Polled,
    access: Access,
    control: Cell<Option<Control>>,
    slowlog: OnceCell<Vec<SlowCommand>>,
    spikes: OnceCell<Vec<Spike>>,
    /// Whether it has the advised value of a directive; `None` if it does not tell.
    directives: RefCell<BTreeMap<&'static str, Option<bool>>>,
}

impl Server<'_> {
    /// Asks all questions on one connection, but takes a new one after a failure, because a proxy can close it.
    fn ask<T>(&self, question: impl FnOnce(&mut Control) -> Option<T>) -> Option<T> {
        let mut control = self
            .control
            .take()
            .or_else(|| Control::open(&self.access).ok())?;
        let answer = question(&mut control)?;
        self.control.set(Some(control));
        Some(answer)
    }

    /// See [`Cause::directive`].
    fn has_directive(&self, cause: Cause) -> Option<bool> {
        let (name, is_advised) = cause.directive()?;
        *self.directives.borrow_mut().entry(name).or_insert_with(|| {
            let told = self.ask(|control| control.configuration(name).ok())?;
            Some(is_advised(told.get(name)?))
        })
    }

    /// What the latency monitor has recorded around a stall.
    fn spikes(&self, window: &Window<'_>) -> Vec<Spike> {
        let spikes = self.spikes.get_or_init(|| {
            // Hosted services hide their directives, but may have the monitor on.
            if self.has_directive(Cause::Unexplained) == Some(false) {
                return Vec::new();
            }
            self.ask(latency_monitor::read).unwrap_or_default()
        });
        let seconds = server_seconds(window);
        let is_near = |spike: &&Spike| {
            seconds
                .as_ref()
                .is_some_and(|seconds| seconds.contains(&spike.ended_s))
        };
        spikes.iter().filter(is_near).cloned().collect()
    }
}

/// The whole seconds on the server's clock in which something may have ended that caused the stall.
fn server_seconds(window: &Window<'_>) -> Option<RangeInclusive<f64>> {
    let offset_s = window.clock_offset_s()?;
    Some((window.stall.at_s + offset_s).floor()..=window.stall.ended_s + offset_s)
}

/// What a server's counters say about a stall.
#[derive(Clone, Default)]
struct Shown {
    /// `None` if the polls do not cover the stall.
    blame: Option<Blame>,
    was_never_stopped: bool,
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
        access: access.at(polled.peer.clone()),
        control: Cell::new(None),
        slowlog: OnceCell::new(),
        spikes: OnceCell::new(),
        directives: RefCell::default(),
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
        let stalls = phase.all_stalls_mut().filter(|stall| !stall.is_own());
        for (series, members) in in_series(stalls) {
            let shown = evidence.of_server(&series, unexplained);
            for stall in members {
                stall.blame = evidence.blame(stall, (&series, &shown), unexplained);
                if stall.blame.cause == Cause::Unexplained {
                    why = why.or(shown.as_ref().err().copied());
                }
            }
        }
        if let Some(stalls) = &mut phase.stalls {
            stalls.why_unexplained = why.map(str::to_owned);
        }
    }
}

/// Groups the stalls of a node that follow each other closely, such as the slices of an expiry. Polls are too far apart to tell their
/// causes apart, so each series is returned as one stall too.
fn in_series<'a>(stalls: impl Iterator<Item = &'a mut Stall>) -> Vec<(Stall, Vec<&'a mut Stall>)> {
    let mut stalls: Vec<_> = stalls.collect();
    stalls.sort_by(|a, b| {
        let place = (a.is_separate, &a.node).cmp(&(b.is_separate, &b.node));
        place.then(a.at_s.total_cmp(&b.at_s))
    });
    let mut all: Vec<(Stall, Vec<&mut Stall>)> = Vec::new();
    for stall in stalls {
        if let Some((series, members)) = all.last_mut()
            && series.absorb(stall, APART_S)
        {
            members.push(stall);
        } else {
            all.push((stall.clone(), vec![stall]));
        }
    }
    all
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
    /// `stall` has the cause that was found outside the server, if any. The server has `shown` something about its `series`.
    fn blame(
        &self,
        stall: &Stall,
        (series, shown): (&Stall, &Result<Shown, &'static str>),
        phase: &PhaseRecord,
    ) -> Blame {
        let Shown {
            blame: mut shown,
            was_never_stopped,
        } = shown.clone().unwrap_or_default();
        // A long stall in a series may have a cause of its own.
        if !shown.as_ref().is_some_and(is_servers_own)
            && series.length_s > stall.length_s
            && stall.length_s >= LONG_S
        {
            shown = self.of_server(stall, phase).unwrap_or_default().blame;
        }
        let shown = shown.unwrap_or_default();
        let outside = &stall.blame;
        let is_refuted = outside.is_likely && was_never_stopped;
        // A burst is what uses up a quota, but the wait is the quota's.
        let is_counted = outside.cause == Cause::CpuQuota && !outside.is_likely;
        if is_servers_own(&shown) && !(is_counted && shown.cause == Cause::Flood) {
            // The burst with which an open loop catches up is cachebench's doing.
            let is_burst = shown.cause == Cause::Flood && shown.sender == Some(Sender::Load);
            if is_burst && follows_own_stall(series, phase) {
                return Cause::Cachebench.into();
            }
            shown
        } else if self.is_planned(series) {
            Cause::Event.into()
        } else if outside.cause != Cause::Unexplained && !is_refuted {
            outside.clone()
        } else {
            let is_own = match shown.cause {
                Cause::Pause => false,
                Cause::Unexplained => follows_own_stall(series, phase),
                // An embedded server is a thread of cachebench.
                _ => self.plan.target.is_embedded(),
            };
            if is_own {
                Cause::Cachebench.into()
            } else {
                shown
            }
        }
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

    /// The error says why the server has given no evidence.
    fn of_server(&self, stall: &Stall, phase: &PhaseRecord) -> Result<Shown, &'static str> {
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
                let mut blame = self.in_window(server, &window, phase).unwrap_or_default();
                blame.has_directive = server.has_directive(blame.cause) == Some(true);
                return Ok(Shown {
                    blame: Some(blame),
                    was_never_stopped: window.was_never_stopped(),
                });
            }
            why = Ok(Shown::default());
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
            spikes: &|| server.spikes(window),
            has_own_logins: phase.reconnects > 0
                || phase.connect.is_some()
                || window.earliest_s() < phase.started_s,
        };
        let (cause, detail) = causes::find(window, &clues)?;
        let is_likely = cause == Cause::Pause && detail == Some(ANY_CLIENT);
        let detail = if is_likely {
            Some("client|pause")
        } else {
            detail
        };
        let mut blame = Blame {
            detail: detail.map(str::to_owned),
            is_likely,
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
        let Some(seconds) = server_seconds(window) else {
            return Vec::new();
        };
        let slowlog = server.slowlog.get_or_init(|| {
            server
                .ask(|control| slowlog::read(control, &prefix_of(self.plan)))
                .unwrap_or_default()
        });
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

/// Whether the server was at work on something that its counters show.
fn is_servers_own(blame: &Blame) -> bool {
    use Cause::{Aof, Command, Defrag, Eviction, Expiry, Flood, Fork};
    matches!(
        blame.cause,
        Command | Expiry | Eviction | Fork | Aof | Flood | Defrag
    )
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
        .filter(|other| other.node == stall.node && !other.is_separate || other.is_own());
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
