//! Runs the phases of a workload whose requests go to application servers and their database.

use super::events::{TimedEvent, with_events};
use super::last_second::LastSecond;
use super::repetition::RepetitionState;
use super::repetition::jobs::job;
use super::{Event, Run, RunEnd, RunError};
use cachebench_application::Application;
use cachebench_application::origin::Origin;
use cachebench_loadgen::{Access, LoadError, PhaseProgress, PhaseResult, silent_servers};
use cachebench_model::plan::{self, ApplicationAction, ClusterAction, ClusterNode, Load};
use cachebench_model::recording::warning::Kind;
use cachebench_targets::{ClusterControl, Control, ServerSwitch, Wait};

/// The node of a distributed cache that events stop.
const FIRST: ClusterNode = ClusterNode::Master(1);

const NOT_EMBEDDED: &str = "only an embedded cache can stop; write target: embedded";

impl Run<'_> {
    /// Starts the database of the workload's application, which all variants share. Does nothing without an application.
    pub(super) fn start_origin(&mut self) -> Result<(), RunEnd> {
        let Some(application) = &self.plan.application else {
            return Ok(());
        };
        self.observer.on(Event::StartingDatabase);
        let origin = Origin::start(
            &application.origin,
            &self.plan.keys,
            self.plan.seed,
            self.interrupt,
        );
        match origin {
            Ok(origin) => {
                let kind = if origin.has_rows() {
                    Kind::Other
                } else {
                    Kind::EmptyDatabase
                };
                self.warn(kind.of(origin.warning()));
                self.observer.on(Event::DatabaseReady {
                    name: &origin.describe(),
                    page_s: origin.measured_page_time().as_secs_f64(),
                });
                self.origin = Some(origin);
                Ok(())
            }
            Err(_) if self.interrupt.is_stopped() => Err(RunEnd::Interrupted),
            Err(error) => Err(RunEnd::Failed(RunError::Target(error.to_string()))),
        }
    }

    /// Starts the application servers of a variant. Returns nothing if the requests go to the cache itself.
    pub(super) fn start_application(&self, cache: &Access) -> Result<Option<Application>, RunEnd> {
        let settings = &self.plan.application;
        let (Some(settings), Some(origin)) = (settings, &self.origin) else {
            return Ok(None);
        };
        let started = Application::start(settings, &self.plan.keys, cache, origin, self.plan.seed);
        let started = started.map(Some);
        started.map_err(|error| RunEnd::Failed(RunError::Target(error.to_string())))
    }

    /// Sends the requests of a phase to the application servers.
    pub(super) fn drive_application(
        &mut self,
        state: &mut RepetitionState,
        index: usize,
        load: &Load,
    ) -> Result<PhaseResult, LoadError> {
        let Some(application) = &state.application else {
            return Err(LoadError::Cancelled);
        };
        let settings = self.plan.application.as_deref();
        let events = settings.map_or(&[][..], |settings| &settings.events);
        let events = events.iter().filter(|event| event.phase == index);
        let cache = Cache {
            access: state.server.access().clone(),
            cluster: state.server.cluster_control(),
            server: state.server.server_switch(),
            is_used: settings.is_some_and(|settings| settings.cache.is_shared()),
        };
        let events = events.filter_map(|event| cache.event(application, event));
        let job = job(self.plan, state, index, load);
        let (observer, mut recent) = (&mut self.observer, LastSecond::default());
        let mut progress = |now: &PhaseProgress| {
            self.checks.look(now, self.interrupt);
            observer.on_progress(&recent.progress(now), &|| state.servers_now(None));
        };
        let (driven, done, missed) = with_events(events.collect(), state.origin, |started| {
            started();
            application.serve(
                job.traffic,
                job.limits,
                job.origin,
                self.interrupt,
                &mut progress,
            )
        });
        state.repetition.events.extend(done);
        state.missed_events.extend(missed);
        // An application counts a request to a frozen cache as an error of the cache and goes on, so it has no outage to show.
        let has_cache_errors = |result: &PhaseResult| {
            result
                .application
                .as_ref()
                .is_some_and(|record| record.cache_errors > 0)
        };
        if driven.as_ref().is_ok_and(has_cache_errors) {
            for node in state.server.access().nodes() {
                silent_servers::note(&node.peer);
            }
        }
        driven
    }
}

/// The shared cache of an application, for events.
struct Cache {
    access: Access,
    /// Stops and starts the nodes of a cluster.
    cluster: Option<ClusterControl>,
    /// Stops and starts a single server.
    server: Option<ServerSwitch>,
    /// Whether the application uses the shared cache.
    is_used: bool,
}

impl Cache {
    /// Returns the event `event` of a phase, or none if it concerns a cache that the application does not use.
    fn event<'a>(
        &'a self,
        application: &'a Application,
        event: &plan::ApplicationEvent,
    ) -> Option<TimedEvent<'a>> {
        let action = event.action;
        let is_about_server = matches!(action, ApplicationAction::RestartServer(_));
        (is_about_server || self.is_used).then(|| TimedEvent {
            phase: event.phase,
            at: event.at,
            what: action.to_string(),
            stopped: Vec::new(),
            has_duration: false,
            act: Box::new(move |wait| match action {
                ApplicationAction::RestartServer(number) => {
                    application.restart(number.saturating_sub(1) as usize);
                    Ok(())
                }
                ApplicationAction::FlushCache => self.flush(),
                ApplicationAction::KillCache => self.stop(wait),
                ApplicationAction::RestartCache => self.start(wait),
            }),
        })
    }

    /// Stops the cache server, or the first master of a cluster.
    fn stop(&self, wait: &mut Wait<'_>) -> Result<(), String> {
        match (&self.server, &self.cluster) {
            (Some(server), _) => {
                server.stop();
                Ok(())
            }
            (None, Some(cluster)) => cluster.perform(&ClusterAction::Kill(FIRST), wait),
            (None, None) => Err(NOT_EMBEDDED.to_owned()),
        }
    }

    fn start(&self, wait: &mut Wait<'_>) -> Result<(), String> {
        match (&self.server, &self.cluster) {
            (Some(server), _) => server.start(),
            (None, Some(cluster)) => cluster.perform(&ClusterAction::Restart(FIRST), wait),
            (None, None) => Err(NOT_EMBEDDED.to_owned()),
        }
    }

    /// Deletes all pages from every node.
    fn flush(&self) -> Result<(), String> {
        for node in self.access.nodes() {
            let flushed = Control::open(&node).and_then(|mut node| node.ask::<()>(&["FLUSHDB"]));
            // A replica refuses to delete keys, and follows its master.
            match flushed {
                Err(error) if !error.to_string().contains("READONLY") => {
                    return Err(error.to_string());
                }
                _ => {}
            }
        }
        Ok(())
    }
}
