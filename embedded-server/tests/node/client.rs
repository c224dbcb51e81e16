//! Starts an embedded server for one test, with clients that send bytes and check replies.

use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use embedded_server::{Clock, Config, Handle, Options, Server};

use crate::wait::{Deadline, LIMIT, limit_blocking, wait_until};

/// Starts a server with these configuration directives on a free port, with a virtual clock.
pub(crate) fn node(directives: &[(&str, &str)]) -> Handle {
    limit_blocking();
    let mut config = Config::default();
    config.set("port", "0").unwrap();
    config.set("seed", "1").unwrap();
    for (name, value) in directives {
        config.set(name, value).unwrap();
    }
    Server::start(Options {
        config,
        clock: Clock::virtual_clock(),
        ..Options::default()
    })
    .unwrap()
}

/// Returns an address of this machine that no other test uses. A port that a test has left stays free there, whereas the next server
/// of another test could get it at 127.0.0.1.
pub(crate) fn own_address() -> IpAddr {
    static USED: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    IpAddr::from([127, USED.fetch_add(1, Ordering::Relaxed), high, low])
}

/// A client connection to the server.
pub(crate) struct Client(TcpStream);

impl Client {
    pub(crate) fn of(node: &Handle) -> Self {
        Self::at(node.addr())
    }

    pub(crate) fn at(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(LIMIT)).unwrap();
        stream.set_write_timeout(Some(LIMIT)).unwrap();
        stream.set_nodelay(true).unwrap();
        Self(stream)
    }

    /// Connects as soon as a server listens at the address.
    pub(crate) fn connect_when_listening(address: SocketAddr) -> Self {
        wait_until("a listener", || TcpStream::connect(address).is_ok());
        Self::at(address)
    }

    pub(crate) fn send(&mut self, bytes: impl AsRef<[u8]>) {
        self.0.write_all(bytes.as_ref()).unwrap();
    }

    /// Sends bytes until all are sent or the server closes the connection.
    pub(crate) fn send_until_closed(&mut self, bytes: impl AsRef<[u8]>) {
        if let Err(error) = self.0.write_all(bytes.as_ref()) {
            assert_ne!(error.kind(), std::io::ErrorKind::WouldBlock, "{error}");
        }
    }

    /// Reads as many bytes as `expected` has, and checks that they are equal to it.
    #[track_caller]
    pub(crate) fn expect(&mut self, expected: impl AsRef<[u8]>) {
        let expected = expected.as_ref();
        let found = self.read(expected.len());
        let shown = |bytes: &[u8]| bytes.get(..400).unwrap_or(bytes).escape_ascii().to_string();
        assert_eq!(shown(&found), shown(expected));
        assert!(found == expected);
    }

    /// Whether the server sends nothing for `time`.
    pub(crate) fn is_silent_for(&mut self, time: Duration) -> bool {
        self.0.set_read_timeout(Some(time)).unwrap();
        let peeked = self.0.peek(&mut [0]);
        self.0.set_read_timeout(Some(LIMIT)).unwrap();
        peeked.is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    }

    /// Sends an inline command and checks that the reply is `expected`.
    #[track_caller]
    pub(crate) fn ask(&mut self, line: &str, expected: &str) {
        self.send(format!("{line}\r\n"));
        self.expect(expected);
    }

    /// Sends an inline command and returns its reply, which must be a bulk or verbatim string.
    pub(crate) fn bulk(&mut self, line: &str) -> String {
        self.send(format!("{line}\r\n"));
        self.read_bulk()
    }

    fn read_bulk(&mut self) -> String {
        let header = self.line();
        let len: usize = header[1..].parse().unwrap();
        let body = self.read(len + 2);
        String::from_utf8_lossy(&body[..len]).into_owned()
    }

    /// Sends an inline command and returns its reply, which must be an array of bulk strings.
    pub(crate) fn bulk_list(&mut self, line: &str) -> Vec<String> {
        self.send(format!("{line}\r\n"));
        let header = self.line();
        let len: usize = header[1..].parse().unwrap();
        (0..len).map(|_| self.read_bulk()).collect()
    }

    /// Reads bytes from the server up to the end of the line.
    pub(crate) fn line(&mut self) -> String {
        let mut line = Vec::new();
        while !line.ends_with(b"\r\n") {
            line.extend(self.read(1));
        }
        String::from_utf8_lossy(&line[..line.len() - 2]).into_owned()
    }

    /// Returns the value of a field of INFO.
    pub(crate) fn info(&mut self, field: &str) -> String {
        let text = self.bulk("INFO everything");
        let value = text
            .lines()
            .find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        value
            .unwrap_or_else(|| panic!("no {field} in INFO"))
            .to_owned()
    }

    /// Waits until a field of INFO has this value.
    #[track_caller]
    pub(crate) fn wait_for_info(&mut self, field: &str, value: &str) {
        wait_until(&format!("{field} is {value}"), || self.info(field) == value);
    }

    /// Waits until a field of INFO no longer has this value.
    #[track_caller]
    pub(crate) fn wait_while_info(&mut self, field: &str, value: &str) {
        wait_until(&format!("{field} is not {value}"), || {
            self.info(field) != value
        });
    }

    /// Reads lines up to the first that is `wanted`.
    #[track_caller]
    pub(crate) fn skip_to(&mut self, wanted: &str) {
        let deadline = Deadline::start();
        while self.line() != wanted {
            deadline.check(wanted);
        }
    }

    /// Waits until the server closes the connection. Returns the bytes that it still sent.
    pub(crate) fn closed(mut self) -> Vec<u8> {
        let mut rest = Vec::new();
        match self.0.read_to_end(&mut rest) {
            Ok(_) => {}
            Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset, "{error}"),
        }
        rest
    }

    /// Closes the connection with a TCP reset, as the kernel does for a process that is killed with unread data.
    pub(crate) fn reset(self) {
        let socket = socket2::SockRef::from(&self.0);
        socket.set_linger(Some(Duration::ZERO)).unwrap();
    }

    /// Returns the address of the client, as CLIENT LIST shows it.
    pub(crate) fn address(&self) -> String {
        self.0.local_addr().unwrap().to_string()
    }

    fn read(&mut self, len: usize) -> Vec<u8> {
        let mut found = vec![0; len];
        self.0.read_exact(&mut found).unwrap();
        found
    }
}

/// Encodes a command as an array of bulk strings.
pub(crate) fn command(words: &[&[u8]]) -> Vec<u8> {
    let mut out = format!("*{}\r\n", words.len()).into_bytes();
    for word in words {
        out.extend(format!("${}\r\n", word.len()).bytes());
        out.extend_from_slice(word);
        out.extend_from_slice(b"\r\n");
    }
    out
}
