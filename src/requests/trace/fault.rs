//! The error of the readers of all formats.

/// An error in a trace, to which the file name and the record number are added later.
pub(super) enum Fault {
    Io(std::io::Error),
    Malformed { offset: u64, what: String },
}

impl Fault {
    pub(super) fn malformed(offset: u64, what: String) -> Self {
        Self::Malformed { offset, what }
    }
}

impl From<std::io::Error> for Fault {
    fn from(error: std::io::Error) -> Self {
        Self::Io(error)
    }
}
