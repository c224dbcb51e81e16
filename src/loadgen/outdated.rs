//! Decides when the open connections of a worker are replaced, although they are not lost.
//!
//! A service with tokens closes a connection when the token of its login expires. And after a planned failover, the former master
//! keeps its connections and rejects their writes, while new ones reach the new master.

use std::time::Duration;

use tokio::time::sleep;

use super::renewed_password;
use super::server_address::Access;

/// Time between two checks.
const LOOK: Duration = Duration::from_millis(200);

/// The state of the server when the connections were opened.
pub(super) struct Outdated {
    /// The login commands as they were sent.
    login: Vec<Vec<u8>>,
    /// The number of READONLY errors so far.
    rejected: u64,
}

impl Outdated {
    /// Returns `None` for servers that cachebench has started, and for emulated client libraries.
    pub(super) fn of(access: &Access) -> Option<Self> {
        (!access.is_ours && access.library.is_none()).then(|| Self {
            login: login(access),
            rejected: 0,
        })
    }

    /// Waits until new connections would be better. `rejected` counts the READONLY errors of the worker.
    pub(super) async fn wait(&mut self, access: &Access, rejected: impl Fn() -> u64) {
        loop {
            sleep(LOOK).await;
            let now = (login(access), rejected());
            if now.0 != self.login || now.1 > self.rejected {
                (self.login, self.rejected) = now;
                return;
            }
        }
    }
}

fn login(access: &Access) -> Vec<Vec<u8>> {
    let commands = access.login_commands.iter();
    commands
        .map(|one| renewed_password::with_newest(&one.command).into_owned())
        .collect()
}
