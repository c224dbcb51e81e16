//! Starts a server at which several load generators meet, if none runs at the address that the user gave.

use std::net::{IpAddr, TcpListener, ToSocketAddrs as _};
use std::thread;
use std::time::{Duration, Instant};

use super::admin_connection::Control;
use super::embedded::Embedded;
use cachebench_loadgen::Access;
use cachebench_model::plan::{Address, ClockKind, Directive, Endpoint, Tls};

/// Time limit for the server to start.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How long the server waits at its end for other processes to read their last replies.
const FAREWELL: Duration = Duration::from_secs(5);
/// Time between two checks whether other processes are still connected.
const LOOK: Duration = Duration::from_millis(20);

/// A server for the load generators of a run. When this value is dropped, it waits until the others have left.
#[derive(Debug)]
pub struct LocalMeetingServer {
    _server: Embedded,
    access: Access,
}

impl LocalMeetingServer {
    /// Starts a server at the address of `endpoint`. Returns `None` if the address belongs to another machine, is in use, or
    /// needs a password or TLS.
    pub fn launch(endpoint: &Endpoint) -> Option<LocalMeetingServer> {
        let Address::Tcp { host, port } = &endpoint.address else {
            return None;
        };
        if endpoint.deployment != Default::default()
            || !endpoint.password.is_empty()
            || endpoint.tls != Tls::Off
        {
            return None;
        }
        let mut addresses = (host.as_str(), *port).to_socket_addrs().ok()?;
        let ip = addresses
            .find(|address| TcpListener::bind((address.ip(), 0)).is_ok())?
            .ip();
        // Many systems give their own name a loopback address, which other machines cannot reach.
        let is_name = host.parse::<IpAddr>().is_err() && host != "localhost";
        let bind = match is_name && ip.is_loopback() {
            true => "0.0.0.0".to_owned(),
            false => ip.to_string(),
        };
        let port = port.to_string();
        let directives = [
            ("port", &port),
            ("bind", &bind),
            ("protected-mode", &"no".to_owned()),
        ]
        .map(|(name, value)| Directive::new(name, value.clone()));
        let started = Embedded::start(ClockKind::Real, 0, &directives, TIMEOUT);
        let (server, access, _) = started.ok()?;
        Some(Self {
            _server: server,
            access,
        })
    }
}

impl Drop for LocalMeetingServer {
    fn drop(&mut self) {
        let began = Instant::now();
        let Ok(mut control) = Control::open(&self.access) else {
            return;
        };
        let mut is_alone = || {
            let info = control.info();
            info.is_ok_and(|info| info.count("connected_clients") <= 1)
        };
        while began.elapsed() < FAREWELL && !is_alone() {
            thread::sleep(LOOK);
        }
    }
}
