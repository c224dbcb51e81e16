//! Reads text as people and their programs save it, for all commands: encodings, tables, headings, numbers and dates.

pub mod cell;
pub mod date;
mod encoding;
mod file;
pub mod heading;
pub mod layout;
pub mod number;
pub mod opened;
pub mod table;
pub mod units;

pub use encoding::{BYTE_ORDER_MARK, EncodingError, Utf8Only, decode, decode_start, decoded};
pub use file::{is_stdin, open, read_text};

/// An error in the arguments or in a file of the user. The text says where the error is and what to write instead. The
/// exit code is [`Exit::BadInput`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct BadInput(pub String);
