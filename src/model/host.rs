//! Describes the machine that runs the load generator.

use std::thread::available_parallelism;

use crate::recording::records::Machine;
use cachebench_support::system;

/// Describes this machine, as far as the system provides the data.
#[must_use]
pub fn machine() -> Machine {
    Machine {
        system: system::description(),
        processor: system::processor().unwrap_or_else(|| Machine::UNKNOWN_PROCESSOR.to_owned()),
        cores: available_parallelism()
            .map_or(1, |cores| u32::try_from(cores.get()).unwrap_or(u32::MAX)),
        memory_bytes: system::memory_bytes().unwrap_or(0),
    }
}
