//! What `cachebench record` tells the user. All of it goes to stderr, because stdout belongs to the command.

use std::path::Path;
use std::time::Duration;

use super::Arguments;
use crate::command_line::terminal;
use cachebench_model::plan::Endpoint;
use cachebench_model::stats::format;
use cachebench_proxy::{Listen, Notice, Server, Summary, Totals};
use cachebench_support::shell;
use cachebench_support::words::{counted, monitor_risk, readable_words};
use cachebench_traces::reduce::Hashing;

const FOR_CLUSTERS: &str = concat!(
    "To record a whole cluster, use `cachebench capture URL --monitor`. ",
    monitor_risk!()
);

/// Warns about a server or an address with which the recording may not do what the user expects.
pub(crate) fn warn_about(server: &Server, endpoint: Option<&Endpoint>, address: &Listen) {
    if let Some(endpoint) = endpoint {
        if server.is_cluster_node {
            terminal::warning(&format!(
                "{endpoint} is a node of a cluster. The proxy changes no reply, so a cluster client learns the addresses of the nodes, \
                 connects to them directly, and is not recorded; other clients get MOVED for the keys of other nodes. {FOR_CLUSTERS}"
            ));
        }
        if let Some(why) = server
            .refusal
            .as_ref()
            .filter(|_| !endpoint.password.is_empty())
        {
            terminal::warning(&format!(
                "{endpoint} has refused the login of --to ({why}); check the user and the password"
            ));
        }
    }
    if matches!(address, Listen::Tcp(address) if !address.ip().is_loopback()) {
        terminal::warning(&format!(
            "other machines can reach the server through {address}, without TLS, and the server sees them as this machine; to \
             allow only this machine, give --listen just a port"
        ));
    }
}

/// Says where the application must connect.
pub(crate) fn begin(address: &Listen, endpoint: Option<&Endpoint>, length: Option<Duration>) {
    let server = endpoint.map_or("an empty embedded server".to_owned(), Endpoint::to_string);
    let until = length.map_or("until Ctrl-C".to_owned(), |length| {
        format!("for {}", format::seconds(length.as_secs_f64()))
    });
    let scheme = if matches!(address, Listen::Unix(_)) {
        "unix"
    } else {
        "redis"
    };
    let login = match endpoint {
        Some(_) => ", without TLS and with its usual password and database",
        None => "",
    };
    terminal::note(&format!(
        "Recording the traffic to {server} {until}. Connect the application to {scheme}://{address}{login}."
    ));
}

/// Says that the proxy goes on after the recording, and how it ends.
pub(crate) fn forwarding(unused: Duration, longest: Option<Duration>) {
    let limit = longest.map_or(String::new(), |longest| {
        format!(
            ", and after {} at the latest",
            format::seconds(longest.as_secs_f64())
        )
    });
    terminal::note(&format!(
        "The recording is complete, and the proxy goes on forwarding. Point the application back at the server. The proxy ends when no \
         client has been connected for {}{limit}. To end it now: Ctrl-C, or kill {}",
        format::seconds(unused.as_secs_f64().round()),
        std::process::id()
    ));
}

pub(crate) fn notice(notice: &Notice) {
    const GOES_ON: &str = "the application goes on, but commands are missing in the trace";
    terminal::warning(&match notice {
        Notice::ServerIsBack => return terminal::note("The server accepts connections again."),
        Notice::ServerIsDown(error) => {
            format!("{error}. Until the server is back, the proxy closes new connections")
        }
        Notice::CannotAccept(error) => {
            format!(
                "cannot accept a client: {error}; the proxy needs two open files for each, so raise `ulimit -n`"
            )
        }
        Notice::CannotWrite(error) => format!("cannot write the trace: {error}; {GOES_ON}"),
        Notice::SlowDisk => format!("the disk is too slow for the trace; {GOES_ON}"),
    });
}

/// Prints what was recorded and what is missing. Returns whether the disk has taken all of it.
pub(super) fn end(summary: &Summary, path: &Path, address: &Listen, arguments: &Arguments) -> bool {
    let Summary { totals, written } = summary;
    let (argument, path) = (shell::path(path), path.display());
    let dropped = totals.commands - totals.too_large - written.commands;
    if dropped > 0 || !written.is_closed {
        terminal::warning(&format!(
            "{path} is incomplete: {} of {} could not be written; record again with --out on a faster disk with free space",
            format::count(dropped),
            counted(totals.commands, "command"),
        ));
    }
    if totals.connections == 0 {
        let advice = match !arguments.command.is_empty() {
            true => {
                "the command must take the address from REDIS_URL; for another variable add --url-env NAME, and for a fixed port --listen PORT"
            }
            false => "point the application at this address",
        };
        terminal::warning(&format!(
            "no client has connected to {address}, so the trace is empty; {advice}"
        ));
    }
    terminal::warnings(warnings(totals));
    let mut text = format!(
        "{path}: {} on {}, {}",
        counted(written.commands, "command"),
        counted(totals.connections, "connection"),
        format::bytes(written.bytes as f64),
    );
    if !totals.errors.is_empty() {
        let errors = totals.errors.iter();
        let errors: Vec<_> = errors
            .map(|(code, count)| format!("{} {code}", format::count(*count)))
            .collect();
        text.push_str(&format!("; error replies: {}", errors.join(", ")));
    }
    if let Some(words) = &written.kept_words {
        text.push_str(&hashed_names(arguments.hashing(), words));
    }
    if written.commands > 0 {
        text.push_str(&format!(
            "\nTo see its keys by pattern: cachebench report {argument}"
        ));
    }
    terminal::note(&text);
    dropped == 0 && written.is_closed
}

/// Says what is hashed, and which of the hashed `words` stay readable.
fn hashed_names(hashing: Hashing, words: &[String]) -> String {
    let mut text = String::new();
    if hashing == Hashing::Ids {
        text.push_str("\nThe IDs in key names are hashed; --keep-names would store them.");
    } else if words.is_empty() {
        text.push_str(
            "\nAll words in key names are hashed. To keep some readable: --keep-words WORD,WORD",
        );
    }
    if !words.is_empty() {
        text.push_str(&format!(
            "\n{} To keep other ones, or none: --keep-words WORD,WORD",
            readable_words(words)
        ));
    }
    text
}

fn warnings(totals: &Totals) -> impl Iterator<Item = String> {
    let errors = |code| totals.errors.get(code).copied().unwrap_or(0);
    let cases = [
        (
            totals.too_large,
            "command",
            "could not be stored because of the limits in docs/limits.md".to_owned(),
        ),
        (
            totals.end.unread_connections,
            "connection",
            "could not be followed to the end, for example because of bytes that are not RESP; these were passed on, but not recorded".to_owned(),
        ),
        (
            totals.tls_clients,
            "connection",
            "began with TLS, which the proxy cannot read; let the application use redis://, and write rediss:// only in --to".to_owned(),
        ),
        (
            totals.hidden_scripts,
            "call",
            concat!("of scripts cannot be replayed, because the server does not show their commands to a proxy; record without --to, or use \
             `cachebench capture URL --monitor`. ", monitor_risk!())
                .to_owned(),
        ),
        (
            errors("NOAUTH"),
            "command",
            "failed with NOAUTH; the proxy does not log in, so the application must send its password itself".to_owned(),
        ),
        (
            errors("MOVED"),
            "command",
            format!("failed with MOVED, because the server is a node of a cluster. {FOR_CLUSTERS}"),
        ),
    ];
    let cases = cases.into_iter().filter(|(count, ..)| *count > 0);
    cases.map(|(count, noun, text)| format!("{} {text}", counted(count, noun)))
}
