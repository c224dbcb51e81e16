//! The binary: arguments in, exit code out, and the allocator of the process. Everything else is in the library.

use std::process::ExitCode;

use cachebench_allocator as allocator;
use cachebench_support::system::{self, memory_cap};

fn main() -> ExitCode {
    if let Some(limit_bytes) = system::address_space_bytes() {
        allocator::spare_addresses(limit_bytes);
    }
    allocator::on_failure(memory_cap::note_failed_allocation);
    cachebench::main(std::env::args_os()).into()
}
