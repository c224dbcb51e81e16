//! Asks a running memcached. It gets only `stats`, `lru_crawler metadump` and `watch`, none of which stores or touches an item.

use std::io::{self, BufReader, BufWriter, ErrorKind, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::os::fd::AsFd as _;
use std::time::{Duration, Instant};

use cachebench_loadgen::StopFlag;
use cachebench_sizing::advice::LOG_BYTES_MAX;
use cachebench_support::system::socket_guard::SocketGuard;
use cachebench_traces::trace::memcached_watch::{field, next_line, skipped};

use super::texts::{KEYS_MAX, Texts, is_busy};
use crate::monitor::SUSPENDED;

/// The longest time for a reply, including the metadump.
pub const REPLY_TIME_MAX: Duration = Duration::from_secs(10);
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
                // From memcached 1.6.43 on, a metadump begins with this line.
                Some("OK") if command.starts_with("lru_crawler") => {}
                Some("END" | "OK") => return Ok(()),
                Some(line) if is_busy(line) && began.elapsed() < REPLY_TIME_MAX / 2 => {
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
        let mut connection = self.connect()?;
        let _guard = SocketGuard::new(connection.socket.get_ref().as_fd())?;
        texts.is_shuffled = connection.ask_or(
            "lru_crawler metadump hash",
            "lru_crawler metadump all",
            texts,
        )?;
        Ok(())
    }

    /// Writes the log of `watch`, and returns remarks on what it lacks.
    pub fn log(
        &self,
        until: Instant,
        stop: &StopFlag,
        file: &mut dyn Write,
    ) -> io::Result<Vec<String>> {
        let mut connection = self.connect()?;
        let guard = SocketGuard::new(connection.socket.get_ref().as_fd())?;
        let mut file = BufWriter::new(file);
        let mut counters = Texts::default();
        let mut written = Written::default();
        let mut cause = None;
        connection.ask("stats", &mut counters)?;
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
                    written.add(&line);
                    cause = (written.bytes >= LOG_BYTES_MAX)
                        .then(|| "it has reached its largest size".to_owned());
                }
                Err(error) => cause = Some(error.to_string()),
            }
        }
        if guard.was_suspended() {
            cause = Some(SUSPENDED.to_owned());
        }
        if written.bytes == 0 {
            return Err(io::Error::other("no client has sent a request"));
        }
        drop((guard, connection));
        let asked = self
            .connect()
            .and_then(|mut connection| connection.ask("stats", &mut counters));
        // The server marks only some of its losses in the log. The rest get the same mark, so that the file alone shows them.
        let lost = counters
            .stats
            .difference(&["log_worker_dropped", "log_watcher_skipped"]);
        if lost > written.skipped {
            writeln!(file, "skipped={}", lost - written.skipped)?;
        }
        file.flush()?;
        let remarks = [
            cause.map(|cause| format!("The log ended early, because {cause}.")),
            asked
                .err()
                .map(|error| format!("It is unknown whether the log is complete: {error}.")),
            counters.stats.false_reads_remark(written.deletions),
        ];
        Ok(remarks.into_iter().flatten().collect())
    }
}

/// What a log contains so far.
#[derive(Default)]
struct Written {
    bytes: u64,
    skipped: u64,
    deletions: u64,
}

impl Written {
    fn add(&mut self, line: &str) {
        self.bytes += line.len() as u64;
        self.skipped = self.skipped.saturating_add(skipped(line).unwrap_or(0));
        self.deletions += u64::from(field(line, "type") == Some("deleted"));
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

    /// A server that sends one of these texts on each connection.
    fn replying(texts: &'static [&str]) -> Server<'static> {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        std::thread::spawn(move || {
            for text in texts {
                let mut socket = listener.accept().unwrap().0;
                socket.write_all(text.as_bytes()).unwrap();
                socket.shutdown(std::net::Shutdown::Write).unwrap();
                socket.read_to_end(&mut Vec::new()).unwrap();
            }
        });
        Server {
            host: "127.0.0.1",
            port,
        }
    }

    #[test]
    fn a_dump_may_begin_with_ok_and_find_the_hash_table_locked() {
        let server = replying(&[
            "OK\r\nERROR locked try again later\r\nOK\r\nkey=a exp=-1 la=5 cls=1 size=70 \nEND\r\n",
        ]);
        let mut texts = Texts::default();
        server.dump(&mut texts).unwrap();
        assert!(texts.is_shuffled);
        assert_eq!(texts.capture().unwrap().sample.sampled.len(), 1);
    }

    #[test]
    fn a_log_is_checked_against_the_counters() {
        let server = replying(&[
            "STAT log_worker_dropped 5\nSTAT log_watcher_skipped 0\nSTAT get_hits 0\nSTAT delete_hits 0\nEND\nOK\nskipped=2\ntype=deleted\n",
            "STAT log_worker_dropped 75\nSTAT log_watcher_skipped 3\nSTAT get_hits 3\nSTAT delete_hits 2\nEND\n",
        ]);
        let mut log = Vec::new();
        let remarks = server
            .log(
                Instant::now() + Duration::from_secs(3600),
                &StopFlag::default(),
                &mut log,
            )
            .unwrap();
        assert_eq!(log, b"skipped=2\ntype=deleted\nskipped=71\n");
        assert!(remarks[1].starts_with("25"), "{remarks:?}");
    }
}
