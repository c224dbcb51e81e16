//! `--server`: the server whose memory per key counts.

use super::exit_code::BadInput;
use crate::sizing::server_memory::ServerMemory;
use crate::workload::words;

pub(super) fn server_named(name: &str) -> Result<ServerMemory, BadInput> {
    let known = ServerMemory::names();
    ServerMemory::named(name).ok_or_else(|| {
        BadInput(format!(
            "--server: {}",
            words::unknown("server", name, &known)
        ))
    })
}
