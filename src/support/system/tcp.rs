//! What the kernel has seen of a TCP connection.

use std::os::fd::RawFd;
use std::time::Duration;

/// The counters start with the connection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TcpFigures {
    /// Tells this socket from a later one with the same file descriptor.
    pub id: u64,
    /// Packets that this end has sent again.
    pub retransmitted: u32,
    /// Those of them that the other end already had.
    pub duplicates: u32,
    /// Packets that arrived before an earlier one, which usually was lost.
    pub out_of_order: u32,
    /// The smoothed round-trip time. For a new connection, it is that of the handshake.
    pub round_trip: Duration,
}

impl TcpFigures {
    /// Returns `None` if `socket` is closed or no TCP socket, and on other systems than Linux.
    pub fn of(socket: RawFd) -> Option<Self> {
        super::os::tcp_figures(socket)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::os::fd::AsRawFd as _;

    use super::*;

    #[test]
    fn a_new_connection_has_an_id_and_the_round_trip_of_its_handshake() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let [first, second] = [(); 2].map(|()| {
            let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            TcpFigures::of(stream.as_raw_fd()).unwrap()
        });
        assert_ne!(first.id, second.id);
        assert!(!first.round_trip.is_zero());
        assert_eq!((first.retransmitted, first.out_of_order), (0, 0));
        let file = tempfile::tempfile().unwrap();
        assert_eq!(TcpFigures::of(file.as_raw_fd()), None);
    }
}
