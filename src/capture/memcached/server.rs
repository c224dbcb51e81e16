//! Asks a running memcached. It gets only `stats`, `lru_crawler metadump` and `watch`, none of which stores or touches an item.

use std::io::{self, BufReader, BufWriter, ErrorKind, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

use cachebench_runner::StopFlag;
use cachebench_traces::trace::memcached_watch::next_line;

use super::texts::{KEYS_MAX, Texts};

/// The longest time for a reply, including the metadump.
pub const REPLY_TIME_MAX: Duration = Duration::from_secs(10);
pub const LOG_BYTES_MAX: u64 = 1 << 30;
/// How soon a wait notices its end.
const POLL: Duration = Duration::from_millis(100);

/// Each step has a connection of its own, because a dump or a log can only be ended by closing it.
pub struct Server<'a> {
    pub host: &'a str,
    pub port: u16,
}

struct Connection {
    socket: BufReader<TcpStream>,
    line: Vec<u8>,
}

impl Connection {
    /// Returns `None` if no whole line has arrived yet.
    fn poll(&mut self) -> io::Result<Option<String>> {
        match next_line(&mut self.socket, &mut self.line) {
            Ok(true) => Ok(Some(
                String::from_utf8_lossy(&std::mem::take(&mut self.line)).into_owned(),
            )),
            Ok(false) => Err(io::Error::other("the server closed the connection")),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Adds the reply to `texts`, as far as the budget goes.
    fn ask(&mut self, command: &str, texts: &mut Texts) -> io::Result<()> {
        let (began, mut lines, request) = (Instant::now(), 0, format!("{command}\r\n"));
        self.socket.get_mut().write_all(request.as_bytes())?;
        while began.elapsed() < REPLY_TIME_MAX && lines < KEYS_MAX {
            match self.poll()?.as_deref().map(str::trim) {
                None => {}
                Some(line) if texts.add(line) || line.starts_with("STAT") => lines += 1,
                Some("END" | "OK") => return Ok(()),
                // The crawler also runs on its own, to free expired items.
                Some(line) if line.starts_with("BUSY") && began.elapsed() < REPLY_TIME_MAX / 2 => {
                    std::thread::sleep(POLL);
                    self.socket.get_mut().write_all(request.as_bytes())?;
                }
                Some(line) => {
                    return Err(io::Error::new(
                        ErrorKind::Unsupported,
                        format!("the server replied to `{command}` with `{line}`"),
                    ));
                }
            }
        }
        match lines {
            0 => Err(io::Error::other(format!(
                "the server did not reply to `{command}`"
            ))),
            _ => Ok(()),
        }
    }

    /// Returns whether the server knows `command`. Otherwise it gets the `older` one.
    fn ask_or(&mut self, command: &str, older: &str, texts: &mut Texts) -> io::Result<bool> {
        match self.ask(command, texts) {
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                self.ask(older, texts).map(|()| false)
            }
            result => result.map(|()| true),
        }
    }
}

impl Server<'_> {
    fn connect(&self) -> io::Result<Connection> {
        let mut socket = Err(ErrorKind::AddrNotAvailable.into());
        for address in (self.host, self.port).to_socket_addrs()? {
            socket =
                socket.or_else(|_: io::Error| TcpStream::connect_timeout(&address, REPLY_TIME_MAX));
        }
        let socket = socket?;
        socket.set_read_timeout(Some(POLL))?;
        Ok(Connection {
            socket: BufReader::new(socket),
            line: Vec::new(),
        })
    }

    pub fn stats(&self, texts: &mut Texts) -> io::Result<()> {
        let mut connection = self.connect()?;
        ["stats", "stats slabs", "stats items", "stats settings"]
            .into_iter()
            .try_for_each(|command| connection.ask(command, texts))
    }

    /// Reads at full speed, because the crawler can hold a lock while it waits for its reader.
    pub fn dump(&self, texts: &mut Texts) -> io::Result<()> {
        texts.is_shuffled = self.connect()?.ask_or(
            "lru_crawler metadump hash",
            "lru_crawler metadump all",
            texts,
        )?;
        Ok(())
    }

    /// Writes the log of `watch`, and returns why it has ended early, if so.
    pub fn log(
        &self,
        until: Instant,
        stop: &StopFlag,
        file: &mut dyn Write,
    ) -> io::Result<Option<String>> {
        let (mut connection, mut file, mut bytes, mut cause) =
            (self.connect()?, BufWriter::new(file), 0, None);
        connection.ask_or(
            "watch fetchers mutations deletions",
            "watch fetchers mutations",
            &mut Texts::default(),
        )?;
        while Instant::now() < until && !stop.is_stopped() && cause.is_none() {
            match connection.poll() {
                Ok(None) => {}
                Ok(Some(line)) => {
                    file.write_all(line.as_bytes())?;
                    bytes += line.len() as u64;
                    cause = (bytes >= LOG_BYTES_MAX)
                        .then(|| "it has reached its largest size".to_owned());
                }
                Err(error) => cause = Some(error.to_string()),
            }
        }
        match bytes {
            0 => Err(io::Error::other("no client has sent a request")),
            _ => file.flush().map(|()| cause),
        }
    }
}

pub fn wait(until: Instant, stop: &StopFlag) {
    while Instant::now() < until && !stop.is_stopped() {
        std::thread::sleep(POLL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read as _;

    #[test]
    fn a_busy_crawler_is_asked_again_and_an_old_one_for_all_classes() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, mut texts) = (listener.local_addr().unwrap().port(), Texts::default());
        let mock = std::thread::spawn(move || {
            let (mut socket, mut received) = (listener.accept().unwrap().0, String::new());
            socket
                .write_all(b"BUSY\r\nBADCLASS\r\nkey=a exp=-1 la=5 cls=1 size=70\nEND\r\n")
                .unwrap();
            socket.read_to_string(&mut received).unwrap();
            received
        });
        Server {
            host: "127.0.0.1",
            port,
        }
        .dump(&mut texts)
        .unwrap();
        assert_eq!(
            mock.join().unwrap(),
            ["hash", "hash", "all"]
                .map(|what| format!("lru_crawler metadump {what}\r\n"))
                .concat()
        );
        assert_eq!(
            (
                texts.is_shuffled,
                texts.capture().unwrap().sample.dataset_bytes
            ),
            (false, 70)
        );
    }
}
