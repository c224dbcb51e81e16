//! The protocol of the connections that an [`Access`] opens. [`Access`] gets no new field, so that of memcached has a first login
//! command which names the protocol, and is never sent.

use super::server_address::{Access, LoginCommand};
use cachebench_model::plan::Wire;

const MARKS: [(Wire, &[u8]); 4] = [
    (Wire::Memcached, b"memcached"),
    (Wire::MemcachedMeta, b"memcached meta"),
    (Wire::MemcachedText, b"memcached text"),
    (Wire::MemcachedBinary, b"memcached binary"),
];

impl Access {
    pub fn wire(&self) -> Wire {
        let first = self.login_commands.first();
        let is_first = |mark: &[u8]| first.is_some_and(|first| first.command == mark);
        let found = MARKS.iter().find(|(_, mark)| is_first(mark));
        found.map_or(Wire::Resp, |(wire, _)| *wire)
    }

    /// Of the login commands of RESP, a connection to memcached uses only the user and the password in AUTH.
    pub fn with_wire(mut self, wire: Wire) -> Self {
        if let Some((_, mark)) = MARKS.iter().find(|(known, _)| *known == wire) {
            let mark = LoginCommand {
                command: mark.to_vec(),
                is_needed: true,
            };
            self.login_commands.insert(0, mark);
        }
        self
    }
}
