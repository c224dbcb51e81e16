//! The Redis serialization protocol: parsing of commands and writing of replies.

pub mod parser;
pub mod reply;

pub use parser::{Arguments, Batch, OwnedArguments, Parser, ProtocolError, Span};
pub use reply::{Protocol, Reply};
