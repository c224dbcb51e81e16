//! Tries fresh connections while a single server is silent. If its machine has died, no connection is closed, although the address may
//! already lead to its successor.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use cachebench_support::threads::locked;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::connect::open_unguarded;
use super::info_fields::InfoFields;
use super::resp::value::{FromReply as _, Value};
use super::server_address::Access;

/// The time between two fresh connections. It is the most that cachebench adds to such an outage.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);

/// From this silence on, a worker checks whether the address leads to another server. A busy machine causes shorter ones.
pub(crate) const SUSPICIOUS: Duration = Duration::from_millis(250);

/// Memcached cannot hold requests back. So if it serves a fresh connection, a silence of this length means that the old ones lead
/// nowhere. TCP needs less to repair three lost packets in a row.
const MEMCACHED_SILENCE: Duration = Duration::from_millis(1500);

/// The `run_id` of the server that the address has led to last; empty if it tells none.
pub type RunId = Arc<Mutex<String>>;

/// The server to which the connections of a worker lead.
pub(crate) struct KnownServer {
    access: Access,
    run_id: String,
    for_later_phases: RunId,
}

impl KnownServer {
    /// Returns `None` if the address cannot move, or if the server cannot be told from another one.
    pub(crate) fn of(access: &Access, shared: &RunId) -> Option<Self> {
        let run_id = locked(shared).clone();
        let is_known = !run_id.is_empty() || access.wire().is_memcached();
        (access.cluster.is_none() && !access.is_ours && is_known).then(|| Self {
            access: access.clone(),
            run_id,
            for_later_phases: Arc::clone(shared),
        })
    }

    /// Tries fresh connections while the `silence` is suspicious. Returns whether one has reached another server, which is then the
    /// known one.
    pub(crate) async fn has_moved(&mut self, silence: impl Fn() -> Duration) -> bool {
        let is_silent = || silence() >= SUSPICIOUS;
        // A connection to the dead machine waits, so the next one must not wait for it.
        let mut attempts = JoinSet::new();
        while is_silent() {
            attempts.spawn_local(timeout(self.access.timeout, identify(self.access.clone())));
            let next = sleep(PROBE_INTERVAL);
            tokio::pin!(next);
            loop {
                let answer = tokio::select! {
                    () = &mut next => break,
                    Some(answer) = attempts.join_next() => answer,
                };
                let Ok(Ok(Some(server))) = answer else {
                    continue;
                };
                if self.access.wire().is_memcached() {
                    // A server that was frozen answers the old connections now.
                    sleep(PROBE_INTERVAL).await;
                    return silence() >= MEMCACHED_SILENCE;
                }
                if server.run_id == self.run_id {
                    // It holds the requests back, as during CLIENT PAUSE, or they are on their way.
                    sleep(5 * PROBE_INTERVAL).await;
                    return false;
                }
                locked(&self.for_later_phases).clone_from(&server.run_id);
                self.run_id = server.run_id;
                // If the connections were already opened anew after a restart, this server has their requests: it answers them now, or
                // counts them as blocked clients.
                sleep(PROBE_INTERVAL / 4).await;
                return is_silent() && !server.has_blocked_clients;
            }
        }
        false
    }
}

struct Identity {
    run_id: String,
    has_blocked_clients: bool,
}

async fn identify(mut access: Access) -> Option<Identity> {
    // Redis 6 counts CLIENT SETNAME together with CLIENT PAUSE, which may be the cause of the silence.
    access.login_commands.retain(|login| login.is_needed);
    let stream = open_unguarded(&access).await.ok()?;
    let reply = stream.ask_once(b"*1\r\n$4\r\nINFO\r\n").await?;
    let info = InfoFields::parse(&String::from_reply(Value::parse(&reply).ok()?)?);
    Some(Identity {
        run_id: info
            .get("run_id")
            .or(access.wire().is_memcached().then_some(""))?
            .to_owned(),
        has_blocked_clients: info
            .get("blocked_clients")
            .is_some_and(|count| count != "0"),
    })
}
