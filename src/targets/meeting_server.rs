//! Starts a server at which several load generators meet, if none runs at the address that the user gave.

use std::net::{IpAddr, TcpListener, ToSocketAddrs as _};
use std::thread;
use std::time::{Duration, Instant};

use embedded_server::{Config, Handle, Options, Server};

use super::external;
use cachebench_model::plan::{Address, Endpoint, Tls};

/// What the parts of a run need. Whoever else reaches the port can then neither write files, nor run scripts, nor list keys.
const PERMISSIONS: &str = "~cachebench:* -@all +ping +info +time +hello +select +client|setname +get +set +del +incr +expire +pexpire \
                           +hget +hmget +hgetall +hset +hsetnx +hdel";

/// How long the server waits at its end for other processes to read their last replies.
const FAREWELL: Duration = Duration::from_secs(5);
/// Time between two checks whether other processes are still connected.
const LOOK: Duration = Duration::from_millis(20);

/// A server for the load generators of a run. When this value is dropped, it waits until the others have left.
#[derive(Debug)]
pub struct LocalMeetingServer {
    _server: Handle,
    endpoint: Endpoint,
}

impl LocalMeetingServer {
    /// Starts a server at the address of `endpoint`. It requires the login of that address. Returns `None` if the address belongs to
    /// another machine, is in use, or needs TLS.
    pub fn launch(endpoint: &Endpoint) -> Option<LocalMeetingServer> {
        let Address::Tcp { host, port } = &endpoint.address else {
            return None;
        };
        if endpoint.deployment != Default::default() || endpoint.tls != Tls::Off {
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
        let options = Options {
            config: configuration(endpoint, &bind, *port)?,
            restore: false,
            ..Options::default()
        };
        Some(Self {
            _server: Server::start(options).ok()?,
            endpoint: endpoint.clone(),
        })
    }
}

fn configuration(endpoint: &Endpoint, bind: &str, port: u16) -> Option<Config> {
    let mut config = Config::default();
    for (name, value) in [
        ("port", port.to_string().as_str()),
        ("bind", bind),
        ("protected-mode", "no"),
        ("save", ""),
    ] {
        config.set(name, value).ok()?;
    }
    let login = match endpoint.password.as_str() {
        "" => "nopass".to_owned(),
        password => format!(">{password}"),
    };
    let rules = ["on", &login].into_iter().chain(PERMISSIONS.split(' '));
    let rules = Vec::from_iter(rules.map(|rule| rule.as_bytes().to_vec()));
    let user = match endpoint.user.as_str() {
        "" => "default",
        user => user,
    };
    config.declare_user(user.as_bytes(), &rules).ok()?;
    if user != "default" {
        config.declare_user(b"default", &[b"off".to_vec()]).ok()?;
    }
    Some(config)
}

impl Drop for LocalMeetingServer {
    fn drop(&mut self) {
        let began = Instant::now();
        let Ok((_, mut control)) = external::connect(&self.endpoint) else {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_needs_the_login_of_its_address_and_serves_only_a_meeting() {
        for login in ["", ":two words@", "ann:secret@"] {
            let free = TcpListener::bind("127.0.0.1:0")
                .unwrap()
                .local_addr()
                .unwrap();
            let endpoint =
                |login| cachebench_workload::endpoint(&format!("redis://{login}{free}")).unwrap();
            let _server = LocalMeetingServer::launch(&endpoint(login)).unwrap();
            let ask = |login, words: &[&str]| {
                let (_, mut control) = external::connect(&endpoint(login))?;
                control.ask::<()>(words)
            };
            let set = ["SET", "cachebench:{run}:session", "1"];
            ask(login, &set).unwrap();
            assert_eq!(ask("", &set).is_ok(), login.is_empty());
            for words in [
                &["CONFIG", "GET", "dir"][..],
                &["KEYS", "*"],
                &["EVAL", "return 1", "0"],
                &["SET", "other", "1"],
            ] {
                let error = ask(login, words).unwrap_err();
                assert_eq!(error.code(), Some("NOPERM"), "{words:?}");
            }
        }
    }
}
