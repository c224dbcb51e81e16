//! The network traffic and the commands of a server's clients, from its counters in INFO.

use super::topology::Server;
use cachebench_targets::Info;

/// Returns the bytes that clients have sent and received between two replies, or nothing if the server does not count them or was reset.
pub(super) fn client_bytes(before: &Info, after: &Info) -> Option<u64> {
    let more = |name: &str| {
        after
            .count(name)
            .checked_sub(before.count(name))
            .filter(|_| after.has_field(name))
    };
    let sum = |input, output| more(input)?.checked_add(more(output)?);
    // Before Redis 7, only the length of the stream is known, which each link carries once.
    let links = after
        .count("connected_slaves")
        .saturating_add(u64::from(after.text("role") == "slave"));
    let replicated = sum("total_net_repl_input_bytes", "total_net_repl_output_bytes")
        .or_else(|| more("master_repl_offset")?.checked_mul(links));
    Some(
        sum("total_net_input_bytes", "total_net_output_bytes")?
            .saturating_sub(replicated.unwrap_or(0)),
    )
}

/// Measures the traffic of all clients except the capture, whose log can be larger than that.
pub(super) struct Meter<'a> {
    server: &'a Server,
    before: Info,
    own_bytes: u64,
    own_commands: u64,
}

impl<'a> Meter<'a> {
    pub(super) fn start(server: &'a Server, before: Info) -> Self {
        Self {
            server,
            before,
            own_bytes: server.count_own_bytes(0),
            own_commands: server.count_own(0),
        }
    }

    pub(super) fn commands_until(&self, after: &Info) -> Option<u64> {
        let own_commands = self.server.count_own(0) - self.own_commands;
        Some(super::info::commands(&self.before, after)?.saturating_sub(own_commands))
    }

    pub(super) fn bytes_until(&self, after: &Info) -> Option<u64> {
        let own_bytes = self.server.count_own_bytes(0) - self.own_bytes;
        Some(client_bytes(&self.before, after)?.saturating_sub(own_bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replication_is_no_traffic_of_clients() {
        let with = |fields: &str| {
            Info::parse(&format!(
                "total_net_input_bytes:100\ntotal_net_output_bytes:900\n{fields}"
            ))
        };
        let since_start = |fields| client_bytes(&Info::default(), &with(fields));
        assert_eq!(since_start(""), Some(1000));
        assert_eq!(
            since_start("connected_slaves:2\nmaster_repl_offset:80"),
            Some(840)
        );
        assert_eq!(
            since_start("total_net_repl_input_bytes:0\ntotal_net_repl_output_bytes:500"),
            Some(500)
        );
        assert_eq!(client_bytes(&Info::default(), &Info::default()), None);
    }
}
