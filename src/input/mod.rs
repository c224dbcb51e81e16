//! Reads text as people and their programs save it, for all commands: encodings, tables, headings, numbers and dates.

pub(crate) mod cell;
pub(crate) mod date;
mod encoding;
mod file;
pub(crate) mod heading;
pub(crate) mod number;
pub(crate) mod table;

pub(crate) use encoding::{BYTE_ORDER_MARK, decode, decoded, is_utf16};
pub(crate) use file::{is_stdin, open, read_text};
