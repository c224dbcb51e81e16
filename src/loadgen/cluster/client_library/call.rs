//! One call of a client library: a request that is sent until it gets a reply or the library gives it up.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use super::super::key_of_request;
use super::super::node_connection::{ASKING, LOST, TIMEOUT, UNREACHABLE};
use super::super::redirect::{REDIRECTIONS_MAX, Redirection};
use super::super::split_by_slot::{Joined, Parts};
use super::{FOREVER, Failure, Library};
use crate::outages::{Demand, KeyAccess, OutageWatch, TROUBLE_MIN_NS};
use crate::refusals::symptom_of;
use cachebench_model::plan::{LostReplies, ReadFrom, Resend};
use cachebench_model::recording::outages::Symptom;

/// Errors of a cluster that has not recovered yet. A library may wait and send the request again.
const TEMPORARY: [&[u8]; 4] = [b"-CLUSTERDOWN", b"-TRYAGAIN", b"-LOADING", b"-MASTERDOWN"];

/// An encoded request with its hash slot.
#[derive(Debug, Clone)]
struct Request {
    bytes: Vec<u8>,
    slot: Option<u16>,
    reads: bool,
}

/// Passes the encoded request `bytes` to the library, and returns the reply or the error that its caller gets. A request with keys in
/// several hash slots is sent in parts, one after another.
pub(super) async fn call(library: Arc<Library>, bytes: Vec<u8>) -> Vec<u8> {
    let Some(first) = key_of_request::first(&bytes) else {
        return LOST.to_vec();
    };
    let (slot, reads) = (first.slot, first.reads);
    let Some((stride, merge)) = first.in_parts else {
        return Call::new(&library, Request { bytes, slot, reads })
            .run()
            .await;
    };
    let (mut parts, mut joined, mut reply) =
        (Parts::of(&bytes, stride), Joined::default(), Vec::new());
    let mut next = parts.as_mut().and_then(Iterator::next);
    while let (Some(part), Some(rest)) = (next.take(), &mut parts) {
        next = rest.next();
        let mut bytes = Vec::new();
        rest.append(&part, &mut bytes);
        let slot = Some(part.slot);
        let answer = Call::new(&library, Request { bytes, slot, reads })
            .run()
            .await;
        joined.take(merge, next.is_none(), &answer, &mut reply);
    }
    reply
}

struct Call<'a> {
    library: &'a Library,
    request: Request,
    began: Instant,
    /// Number of attempts that have failed. For some libraries, this includes redirections.
    failures: u32,
    redirections: u8,
    /// Number of replies that were lost on purpose.
    lost_replies: u32,
    /// Index of the node to which the request was sent last.
    node: usize,
    /// The node that a redirection has named, and whether ASKING must precede the request there.
    redirected: Option<(usize, bool)>,
}

impl<'a> Call<'a> {
    fn new(library: &'a Library, request: Request) -> Self {
        Self {
            library,
            request,
            began: Instant::now(),
            failures: 0,
            redirections: 0,
            lost_replies: 0,
            node: 0,
            redirected: None,
        }
    }

    async fn run(self) -> Vec<u8> {
        let waiting = report_silence(&self.library.outages, self.demand());
        tokio::select! {
            biased;
            reply = self.attempts() => reply,
            never = waiting => match never {},
        }
    }

    async fn attempts(mut self) -> Vec<u8> {
        let settings = &self.library.settings;
        if let Some(slot) = self.request.slot {
            self.library.counters.count_wanted(slot, 1);
        }
        loop {
            let (error, delay) = match self.attempt().await {
                Ok(reply) => match self.examine(reply).await {
                    Answer::Final(reply) => return reply,
                    Answer::Redirected => continue,
                    Answer::Temporary(error, delay) => (error, delay),
                },
                Err(Failure::Expired) => return TIMEOUT.to_vec(),
                Err(Failure::TimedOut)
                    if settings.reports_timeouts || settings.resend == Resend::Never =>
                {
                    return TIMEOUT.to_vec();
                }
                Err(failure) => {
                    self.report(Some(Symptom::Unreachable));
                    self.library.plan_refresh(self.node);
                    let delay = self.library.backoff(self.failures);
                    match (failure, settings.resend) {
                        (Failure::Unreachable, _) => (UNREACHABLE.to_vec(), delay),
                        (failure, Resend::Never) => return name(failure).to_vec(),
                        (failure, Resend::AfterBackoff) => (name(failure).to_vec(), delay),
                        (failure, Resend::AtOnce) => (name(failure).to_vec(), Duration::ZERO),
                    }
                }
            };
            self.failures += 1;
            if self.failures >= settings.attempts {
                return error;
            }
            if timeout_at(self.queue_deadline(), sleep(delay))
                .await
                .is_err()
            {
                return TIMEOUT.to_vec();
            }
        }
    }

    /// Returns the time until which the request must be sent.
    fn queue_deadline(&self) -> Instant {
        self.began + self.library.settings.queue_timeout.unwrap_or(FOREVER)
    }

    /// Sends the request to its node and waits for the reply.
    async fn attempt(&mut self) -> Result<Vec<u8>, Failure> {
        let library = self.library;
        library.refresh_if_due().await;
        let (node, is_asking) = match self.redirected.take() {
            Some(redirected) => redirected,
            None if self.failures > 0 && library.settings.asks_any_master => {
                (library.random_master(), false)
            }
            None => (
                library.node_for(self.request.slot, self.request.reads),
                false,
            ),
        };
        self.node = node;
        let connection = timeout_at(self.queue_deadline(), library.connect(node)).await;
        let connection = (node, connection.map_err(|_| Failure::Expired)??);
        if let Some(counted) = library
            .topology
            .peer(node)
            .and_then(|peer| library.counters.index_of(peer))
        {
            library.counters.count_requests(counted, 1);
        }
        let reply = match is_asking {
            true => {
                let request = [ASKING, &self.request.bytes].concat();
                library.exchange(connection, &request, 1).await?
            }
            false => library.exchange(connection, &self.request.bytes, 0).await?,
        };
        let loses_reply = match library.lost_replies {
            LostReplies::None => false,
            LostReplies::First => self.lost_replies == 0,
            LostReplies::All => true,
        };
        if loses_reply && !is_redirection(&reply) {
            self.lost_replies += 1;
            self.note_reply(&reply);
            return Err(Failure::Lost);
        }
        Ok(reply)
    }

    fn demand(&self) -> Option<Demand> {
        let slot = self.request.slot?;
        let may_use_replica =
            self.request.reads && self.library.access.read_from != ReadFrom::Masters;
        Some(Demand {
            master: self.library.counters.owner(slot),
            slot,
            access: KeyAccess::of(self.request.reads, may_use_replica),
        })
    }

    /// Tells the watch for outages that an attempt has failed with this `symptom`, or has succeeded.
    fn report(&self, symptom: Option<Symptom>) {
        let Some(demand) = self.demand() else { return };
        let outages = &self.library.outages;
        let [began_ns, now_ns] =
            [self.began, Instant::now()].map(|moment| outages.time_ns(moment.into_std()));
        match symptom {
            Some(symptom) => outages.note_trouble(demand, symptom, began_ns..now_ns),
            None => outages.note_success(demand, now_ns),
        }
    }

    /// Counts a reply as a success or a failure, unless it is a redirection.
    fn note_reply(&self, reply: &[u8]) {
        if !is_redirection(reply) {
            self.report(symptom_of(reply, 1));
        }
    }

    /// Counts a redirection, and returns whether the request may be sent again.
    fn may_follow_redirection(&mut self) -> bool {
        let settings = &self.library.settings;
        if settings.asks_any_master {
            self.failures += 1;
            return self.failures < settings.attempts;
        }
        self.redirections += 1;
        self.redirections <= REDIRECTIONS_MAX
    }

    /// Decides what happens after `reply`: the caller gets it, or the request is sent again.
    async fn examine(&mut self, reply: Vec<u8>) -> Answer {
        let library = self.library;
        self.note_reply(&reply);
        if !reply.starts_with(b"-") {
            return Answer::Final(reply);
        }
        if let Some(redirection) = Redirection::parse(&reply) {
            let from = library.topology.peer(self.node);
            let node = from.and_then(|from| redirection.to(from));
            let node = node.and_then(|node| library.topology.index_of(&node));
            let Some(node) = node.filter(|_| self.may_follow_redirection()) else {
                return Answer::Final(reply);
            };
            self.redirected = Some((node, !redirection.is_for_good));
            if redirection.is_for_good {
                library.counters.count_moved();
                library.topology.set_owner(redirection.slot, node);
                if library.topology.claim_topology_query() {
                    library.refresh().await;
                }
            } else {
                library.counters.count_asked();
            }
            return Answer::Redirected;
        }
        let is_temporary = TEMPORARY.iter().any(|error| reply.starts_with(error));
        let Some(delay) = library.settings.cluster_down.filter(|_| is_temporary) else {
            return Answer::Final(reply);
        };
        if library.settings.refresh_when_down {
            library.refresh_before_next_attempt(self.node);
        }
        Answer::Temporary(reply, delay + library.backoff(self.failures))
    }
}

/// Tells `outages` again and again that a request is still waiting.
async fn report_silence(outages: &OutageWatch, demand: Option<Demand>) -> Infallible {
    let now_ns = || outages.time_ns(Instant::now().into_std());
    let mut since_ns = now_ns();
    loop {
        let before_ns = now_ns();
        sleep(Duration::from_nanos(TROUBLE_MIN_NS)).await;
        if now_ns() > before_ns + 2 * TROUBLE_MIN_NS {
            // The worker did not run, which is no silence of the server.
            since_ns = now_ns();
        } else if let Some(demand) = demand {
            outages.note_trouble(demand, Symptom::Silence, since_ns..now_ns());
        }
    }
}

/// Returns the error that the caller gets if a request had no reply.
fn name(failure: Failure) -> &'static [u8] {
    match failure {
        Failure::TimedOut => TIMEOUT,
        _ => LOST,
    }
}

/// What a reply means for a call.
enum Answer {
    /// The caller gets the reply.
    Final(Vec<u8>),
    /// The request must be sent to another node.
    Redirected,
    /// The request is sent again after a delay. If the library gives it up, the caller gets this error.
    Temporary(Vec<u8>, Duration),
}

fn is_redirection(reply: &[u8]) -> bool {
    reply.starts_with(b"-") && Redirection::parse(reply).is_some()
}
