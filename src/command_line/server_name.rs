//! `--memory-like`: the server whose memory per key counts.

use std::sync::Once;

use super::terminal;
use cachebench_model::ServerMemoryExt as _;
use cachebench_model::server_memory::{ServerMemory, ServerVersion, stand_in};
use cachebench_support::input::BadInput;
use cachebench_support::words;

pub(super) fn server_named(name: &str) -> Result<ServerMemory, BadInput> {
    version_named(name).map(ServerVersion::memory)
}

pub(super) fn version_named(name: &str) -> Result<ServerVersion, BadInput> {
    let known = ServerMemory::names();
    ServerVersion::named(modelled(name)).ok_or_else(|| {
        BadInput(format!(
            "--memory-like: {}",
            words::unknown("server", name, &known)
        ))
    })
}

/// Returns `name`, or the model that stands in for this version, with a warning.
pub(super) fn modelled(name: &str) -> &str {
    // A search for a size reads the option at every step.
    static WARNED: Once = Once::new();
    stand_in(name).map_or(name, |(model, note)| {
        WARNED.call_once(|| terminal::warning(&note));
        model
    })
}
