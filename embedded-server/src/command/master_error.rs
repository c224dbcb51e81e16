//! Commands of the master or of the append-only file that fail here. Nobody reads their replies, although the data set now differs
//! from the one on which they succeeded.

use crate::log::Level;
use crate::server::client::Close;
use crate::server::context::Context;

/// The log shows this many errors, and from then on one in [`LOGGED_EVERY`], so that a busy master does not fill the disk.
const LOGGED_FIRST: u64 = 100;
const LOGGED_EVERY: u64 = 10_000;
/// How many bytes of a command's name and of its error the log shows.
const SHOWN_BYTES: usize = 200;

/// Counts and logs the error that the command `name` has just replied with, if the master or the append-only file has sent it. Stops
/// the server if `propagation-error-behavior` says so.
#[cold]
pub(super) fn report(context: &mut Context<'_>, name: &[u8]) {
    let Context {
        server,
        client,
        reply,
    } = context;
    // A script can handle the errors of its commands. If it does not, the script itself fails.
    let Some(error) = reply
        .error_text()
        .filter(|_| client.is_master && !client.in_script)
    else {
        return;
    };
    server.stats.unexpected_errors += 1;
    let count = server.stats.unexpected_errors;
    let is_streamed = server.replication.is_linked;
    if count <= LOGGED_FIRST || count.is_multiple_of(LOGGED_EVERY) {
        // The error for an unknown command ends with its arguments, which are users' data.
        let end = memchr::memmem::find(error, b", with args").unwrap_or(error.len());
        let source = if is_streamed {
            "its master"
        } else {
            "the append-only file"
        };
        let message = format!(
            "== CRITICAL == This server cannot execute the command '{}' of {source}, so its data may differ: {} \
             (unexpected_error_replies:{count})",
            shown(name),
            shown(error.get(..end).unwrap_or(error)),
        );
        server.log(Level::Warning, &message);
    }
    let stops = match server.config.get("propagation-error-behavior").as_deref() {
        Some("panic") => true,
        Some("panic-on-replicas") => is_streamed && server.config.replica_read_only,
        _ => false,
    };
    if stops {
        client.end(Close::Now);
        server.fail("A propagated command has failed, and propagation-error-behavior does not allow that. Exiting...");
    }
}

fn shown(text: &[u8]) -> String {
    let text = String::from_utf8_lossy(text.get(..SHOWN_BYTES).unwrap_or(text));
    text.replace(char::is_control, " ")
}
