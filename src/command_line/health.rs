//! `cachebench health`, the health check of the container image. It finds the server by its open port, because its arguments or its
//! configuration file may have changed the port.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context as _, bail};

use super::exit_code::Exit;

/// Time limit for connecting to a port, and for its answer.
const LIMIT: Duration = Duration::from_secs(1);

/// Succeeds if a server in this container answers, or if there is none because a workload is running.
pub(super) fn run() -> anyhow::Result<Exit> {
    let ports = cachebench_support::system::listening_ports().context(
        "cannot list the open ports; check the server with `cachebench redis-cli -p PORT ping`",
    )?;
    if ports.is_empty() || ports.iter().any(|port| answers(*port)) {
        return Ok(Exit::Done);
    }
    bail!("no server answers on the ports {ports:?}; look at its log with `docker logs`")
}

/// Whether a server replies to PING on this port. An error, such as that of a server with a password, is a reply too.
fn answers(port: u16) -> bool {
    let ping = || {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let mut stream = TcpStream::connect_timeout(&address, LIMIT)?;
        stream.set_read_timeout(Some(LIMIT))?;
        stream.write_all(b"PING\r\n")?;
        stream.read(&mut [0; 64])
    };
    ping().is_ok_and(|length| length > 0)
}
