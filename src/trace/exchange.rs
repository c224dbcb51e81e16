//! What a log of commands knows about a request besides its words.

/// The circumstances of a recorded command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Exchange {
    /// The same number for all commands of one connection.
    pub(crate) connection: u64,
    /// The same number for commands that were sent without waiting for a reply; `None` if the log does not show that.
    pub(crate) round_trip: Option<u64>,
    /// Whether a script executed the command. It follows the call of the script, and has its connection.
    pub(crate) is_in_script: bool,
    /// What the server replied; `None` if the log does not show that.
    pub(crate) reply: Option<Reply>,
}

/// A recorded reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reply {
    /// Size of the reply in the protocol.
    pub(crate) bytes: u64,
    pub(crate) latency_ns: u64,
}
