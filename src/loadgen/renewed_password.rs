//! The newest value of a password that changes during a run, such as a token that expires.
//!
//! The login commands of an [`Access`] keep the first value, so that they stay equal for one server. The newest value takes its
//! place when they are sent.

use std::borrow::Cow;
use std::sync::OnceLock;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// The password of this process that changes. AUTH and HELLO end with a password, so its values are kept as such endings.
static PASSWORD: OnceLock<Password> = OnceLock::new();

struct Password {
    first: Vec<u8>,
    newest: watch::Sender<Vec<u8>>,
    /// Tells the source of the password that a server has rejected it.
    rejections: SyncSender<()>,
}

fn as_ending(password: &str) -> Vec<u8> {
    format!("\r\n${}\r\n{password}\r\n", password.len()).into_bytes()
}

/// From now on, [`renew`] replaces the password `first`. The result receives a message when a server has rejected the newest value.
pub fn begin(first: &str) -> Receiver<()> {
    let (rejections, rejected) = sync_channel(1);
    PASSWORD.get_or_init(|| Password {
        first: as_ending(first),
        newest: watch::Sender::new(as_ending(first)),
        rejections,
    });
    rejected
}

/// Lets new connections log in with `newest`, and those that wait after a rejection try again.
pub fn renew(newest: &str) {
    if let Some(password) = PASSWORD.get() {
        password.newest.send_replace(as_ending(newest));
    }
}

/// Returns the bytes to send for `login`.
pub(super) fn with_newest(login: &[u8]) -> Cow<'_, [u8]> {
    let renewed = PASSWORD.get().and_then(|password| {
        let start = login.strip_suffix(password.first.as_slice())?;
        Some([start, password.newest.borrow().as_slice()].concat())
    });
    renewed.map_or(Cow::Borrowed(login), Cow::Owned)
}

/// Notices renewals of the password of one [`Access`] after its own creation.
pub(super) struct Renewals {
    password: &'static Password,
    newest: watch::Receiver<Vec<u8>>,
}

impl Renewals {
    /// The result is none if the password in these login `commands` never changes.
    pub(super) fn of<'a>(mut commands: impl Iterator<Item = &'a [u8]>) -> Option<Self> {
        let password = PASSWORD.get()?;
        let is_used = commands.any(|login| login.ends_with(&password.first));
        is_used.then(|| Self {
            password,
            newest: password.newest.subscribe(),
        })
    }

    /// If the server's error `why` is a rejection of the password, asks for a new one. Returns whether it has come `within` the time.
    pub(super) async fn after(&mut self, why: &str, within: Duration) -> bool {
        let why = why.to_lowercase();
        if !["pass", "auth", "token", "expired"]
            .iter()
            .any(|sign| why.contains(sign))
        {
            return false;
        }
        if !self.newest.has_changed().unwrap_or(false) {
            // If the channel is full, another connection has asked already.
            let _ = self.password.rejections.try_send(());
        }
        timeout(within, self.newest.changed()).await.is_ok()
    }
}
