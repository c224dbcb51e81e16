//! Reads text as people and their programs save it, for all commands.

mod encoding;
mod file;

pub(crate) use encoding::decode;
pub(crate) use file::{is_stdin, read_text};
