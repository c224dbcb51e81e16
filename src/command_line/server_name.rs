//! `--memory-like`: the server whose memory per key counts.

use crate::model::server_memory::{ServerMemory, ServerVersion};
use crate::support::input::BadInput;
use crate::support::words;

pub(super) fn server_named(name: &str) -> Result<ServerMemory, BadInput> {
    version_named(name).map(ServerVersion::memory)
}

pub(super) fn version_named(name: &str) -> Result<ServerVersion, BadInput> {
    let known = ServerMemory::names();
    ServerVersion::named(name).ok_or_else(|| {
        BadInput(format!(
            "--memory-like: {}",
            words::unknown("server", name, &known)
        ))
    })
}
