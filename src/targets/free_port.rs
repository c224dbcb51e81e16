//! Chooses free ports for the servers that cachebench starts, because redis-server and valkey-server cannot do so themselves.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use super::error::TargetError;

/// The range of client ports. They and the bus ports are below 32768, where Linux starts to choose ports for outgoing
/// connections. So no connection takes the port of a killed server before its restart.
const PORTS: Range<u32> = 10_000..20_000;
/// The difference between the bus port and the client port of a node. Only servers since Redis 7.0 can change it.
pub(super) const BUS: u16 = 10_000;

/// A port for a server on this machine.
#[derive(Debug)]
pub(super) struct Port {
    pub(super) number: u16,
    /// Prevents other cachebench processes from choosing the same port. Otherwise, the server that binds the port first
    /// could answer both processes. Servers use only TCP, so they can bind the port despite this socket.
    _reserved: UdpSocket,
}

/// Returns a client port whose bus port is free, too.
pub(super) fn free_port() -> Result<Port, TargetError> {
    /// Number of ports that this process has tried. Each process starts at another port, so that two runs at the same
    /// time rarely try the same ones.
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let first = std::process::id().wrapping_mul(61);
    let mut ports = PORTS.filter_map(|_| {
        let number = first.wrapping_add(TRIED.fetch_add(1, Ordering::Relaxed));
        let port = PORTS.start + number % (PORTS.end - PORTS.start);
        reserve(u16::try_from(port).ok()?)
    });
    ports.next().ok_or_else(|| TargetError::System {
        doing: "looking for free ports from 10000 to 29999",
        source: std::io::ErrorKind::AddrInUse.into(),
    })
}

/// Returns `None` if another process uses the port or its bus port, or has reserved it.
fn reserve(number: u16) -> Option<Port> {
    let reserved = UdpSocket::bind((Ipv4Addr::LOCALHOST, number)).ok()?;
    let is_free = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    (is_free(number) && is_free(number + BUS)).then_some(Port {
        number,
        _reserved: reserved,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_chosen_only_once() {
        let port = free_port().unwrap();
        assert!(reserve(port.number).is_none());
        assert_ne!(free_port().unwrap().number, port.number);
    }
}
