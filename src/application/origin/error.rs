//! The errors of the database behind the cache. Each message says what the user can do.

/// An error of the database behind the cache. It can be cloned, so that all requests that wait for the same query get
/// the same error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OriginError {
    /// The run was stopped while the database was filled.
    #[error("the run was stopped before the database was ready")]
    Stopped,
    /// The database cannot be prepared for the run.
    #[error("{0}")]
    Setup(String),
    /// The connection was lost, or cannot be opened. The next query tries to open a new connection.
    #[error("{0}")]
    Connection(String),
    /// The database rejected a query or an update.
    #[error("{0}")]
    Query(String),
    /// The query returned no row for a key. A page without rows is cached like any other, so this is only the text of a
    /// warning.
    #[error(
        "the database has no row for key {0}; insert the missing rows, or change `keys` so that only existing keys are requested"
    )]
    NoRow(String),
    /// Too many requests already wait for a connection.
    #[error(
        "{0} requests already wait for a connection to the database; lower the rate, or give the application servers more \
         `connections`"
    )]
    TooManyWaiting(usize),
}

impl OriginError {
    /// An error of the operating system while the database was prepared.
    pub(super) fn system(doing: &str, source: &std::io::Error) -> Self {
        Self::Setup(format!(
            "{doing} failed on this machine: {source}; check the free space in the temporary folder, and this user's limits \
             (ulimit -a)"
        ))
    }
}
