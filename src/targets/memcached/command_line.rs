//! The options with which cachebench starts memcached.

use cachebench_model::plan::Directive;
use cachebench_model::plan::memcached_options::{PROTOCOL, closest_pages, is_extended};

/// The number of clients for which the default of 1,024 connections is enough.
pub(crate) const DEFAULT_CLIENTS: u64 = 1024 - OWN_FILES;
/// memcached counts its own files as connections, five for each thread.
const OWN_FILES: u64 = 512;
/// The limit in pages that stands for none. memcached takes pages only when it needs them.
const UNLIMITED: u64 = 1 << 20;

/// Returns the arguments of memcached, one in each line. Of two values for an option, it takes the later one.
pub(crate) fn text(port: u16, directives: &[Directive]) -> String {
    // memcached refuses to run as root unless it is told to, and other users ignore this option.
    let mut text = format!("--listen=127.0.0.1\n--port={port}\n--udp-port=0\n--user=root\n");
    let is_last = |(place, one): &(usize, &Directive)| {
        directives
            .iter()
            .skip(place + 1)
            .all(|later| later.name != one.name)
    };
    for (_, directive) in directives.iter().enumerate().filter(is_last) {
        text.extend(argument(directive).map(|argument| argument + "\n"));
    }
    text
}

fn argument(Directive { name, value }: &Directive) -> Option<String> {
    let number = value.parse::<u64>().unwrap_or(0);
    Some(match (name.as_str(), value.as_str()) {
        (PROTOCOL, _) => return None,
        ("maxmemory", "0") => format!("--memory-limit={UNLIMITED}"),
        ("maxmemory", _) => format!("--memory-limit={}", closest_pages(number)),
        ("maxclients", _) => format!("--conn-limit={}", number + OWN_FILES),
        (name, "yes") if is_extended(name) => format!("--extended={name}"),
        (name, "no") if is_extended(name) && !name.starts_with("no_") => {
            format!("--extended=no_{name}")
        }
        (_, "no") => return None,
        (name, value) if is_extended(name) => format!("--extended={name}={value}"),
        (name, "yes") => format!("--{name}"),
        (name, value) => format!("--{name}={value}"),
    })
}
