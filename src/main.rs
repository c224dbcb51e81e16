//! The binary: arguments in, exit code out, and the allocator of the process. Everything else is in the library.

use std::process::ExitCode;

use cachebench_allocator as _;

fn main() -> ExitCode {
    cachebench::main(std::env::args_os()).into()
}
