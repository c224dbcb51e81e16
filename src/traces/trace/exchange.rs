//! What a log of commands knows about a request besides its words.

/// The circumstances of a recorded command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Exchange<'a> {
    /// The same number for all commands of one connection.
    pub connection: u64,
    /// The same number for commands that were sent without waiting for a reply; `None` if the log does not show that.
    pub round_trip: Option<u64>,
    /// Whether a script executed the command. It follows the call of the script, and has its connection.
    pub is_in_script: bool,
    /// What the server replied; `None` if the log does not show that.
    pub reply: Option<Reply>,
    /// The sizes of the values in the reply, with `None` for nil: one for a string or nil, and one for each key or field of commands
    /// such as MGET and HMGET. It is empty for other replies.
    pub sizes: &'a [Option<u32>],
}

impl Exchange<'_> {
    /// A copy that can be kept beyond the next record.
    pub(crate) fn without_sizes(self) -> Exchange<'static> {
        Exchange {
            connection: self.connection,
            round_trip: self.round_trip,
            is_in_script: self.is_in_script,
            reply: self.reply,
            sizes: &[],
        }
    }
}

/// A recorded reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reply {
    pub outcome: Outcome,
    /// Size of the reply in the protocol. That of EXEC does not include the replies to the queued commands.
    pub bytes: u64,
    pub latency_ns: u64,
    /// The number of elements of an aggregate, the length of a string, or an integer that is no stored value, such as that of TTL.
    pub number: Option<i64>,
    pub error: ErrorCode,
}

/// The kind of a reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Value = 1,
    /// The integer 0 or an empty aggregate.
    Zero = 2,
    Nil = 3,
    Error = 4,
}

/// The first word of an error reply, such as `WRONGTYPE`. It is empty if there was no error.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ErrorCode(&'static str);

/// The codes of Redis and Valkey. A script can begin its error with any word, also with a user's data.
const ERROR_CODES: &str = "ERR WRONGTYPE NOSCRIPT MOVED ASK OOM NOAUTH WRONGPASS NOPERM NOPROTO READONLY LOADING BUSY BUSYKEY \
                           BUSYGROUP NOGROUP NOTBUSY UNKILLABLE UNBLOCKED EXECABORT CROSSSLOT TRYAGAIN CLUSTERDOWN MASTERDOWN \
                           NOREPLICAS MISCONF REDIRECT DENIED IOERR INVALIDOBJ";

impl ErrorCode {
    /// The code of the error that begins with `text`, or `OTHER` if servers have no such code.
    pub fn of(text: &[u8]) -> Self {
        let word = cachebench_model::error_reply::code(text);
        let known = (ERROR_CODES.split(' ')).find(|code| code.as_bytes() == word);
        Self(known.unwrap_or("OTHER"))
    }

    pub fn as_str(self) -> &'static str {
        self.0
    }
}
