//! `--memory-like`: the server whose memory per key counts.

use std::sync::Once;

use crate::command_line::terminal;
use cachebench_model::server_memory::{ServerMemory, stand_in};
use cachebench_support::input::BadInput;
use cachebench_support::words;

pub(crate) fn server_named(name: &str) -> Result<ServerMemory, BadInput> {
    refuse_memcached("--memory-like", name)?;
    let known = ServerMemory::names();
    ServerMemory::named(modelled(name)).ok_or_else(|| {
        BadInput(format!(
            "--memory-like: {}",
            words::unknown("server", name, &known)
        ))
    })
}

/// memcached has its own model of memory and eviction, which the target of a workload chooses.
pub(crate) fn refuse_memcached(option: &str, name: &str) -> Result<(), BadInput> {
    if !name.eq_ignore_ascii_case("memcached") {
        return Ok(());
    }
    Err(BadInput(format!(
        "{option}: memcached is chosen as the target of a workload, as in `cachebench simulate cache.yaml --set target=spawn:memcached \
         --policy lru --capacity 16gb`; `cachebench simulate --keys 10M --print-workload > cache.yaml` writes such a file. \
         For a trace, write `phases: [ replay: {{ file: FILE, format: FORMAT, on_miss: set }} ]` in it"
    )))
}

/// Returns `name`, or the model that stands in for this version, with a warning.
pub(crate) fn modelled(name: &str) -> &str {
    // A search for a size reads the option at every step.
    static WARNED: Once = Once::new();
    stand_in(name).map_or(name, |(model, note)| {
        WARNED.call_once(|| terminal::warning(&note));
        model
    })
}
