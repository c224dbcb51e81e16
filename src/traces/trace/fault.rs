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

/// Returns the text of a cell that is no key. `what` names its column.
pub(super) fn cell_text<'a>(cell: &'a [u8], what: &str) -> Result<&'a str, String> {
    str::from_utf8(cell).map_err(|_| {
        format!(
            "the {what} {} is not valid UTF-8; save the file as UTF-8",
            shown(cell)
        )
    })
}

const SHOWN_BYTES_MAX: usize = 60;

/// Returns the start of a text from a trace in quotes, for an error message, without passwords and whole ids.
pub(super) fn shown(bytes: &[u8]) -> String {
    // The line can be an AUTH command. It is masked before it is cut, and a password is recognized by what follows it.
    let start = bytes.get(..20 * SHOWN_BYTES_MAX).unwrap_or(bytes);
    let masked = cachebench_support::mask::excerpt(&String::from_utf8_lossy(start));
    quoted_start(&cachebench_support::mask::ids_in(&masked))
}

pub(super) fn quoted_start(text: &str) -> String {
    let start = text.as_bytes().get(..SHOWN_BYTES_MAX);
    format!(
        "`{}{}`",
        String::from_utf8_lossy(start.unwrap_or(text.as_bytes())).escape_debug(),
        start.map_or("", |_| "…")
    )
}
