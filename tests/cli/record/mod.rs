//! Tests `cachebench record` with real servers and clients.

mod command;
mod files;
mod forwarding;
mod names;
mod private;
mod protocol;
mod servers;

use std::fs::File;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::common::{free_port, wait, wait_while_running};
use crate::tool::{Ending, Place};

/// A running `cachebench record --listen`, which writes `t.trace`.
struct Proxy {
    place: Place,
    port: u16,
    child: Child,
}

impl Proxy {
    fn start(options: &str) -> Self {
        Self::start_in(Place::with(""), options, |command| command)
    }

    fn start_in(place: Place, options: &str, wrap: impl FnOnce(Command) -> Command) -> Self {
        let port = free_port();
        let mut command =
            wrap(place.command(&format!("record --listen {port} --out t.trace {options}")));
        // scripts/test.sh disables transparent huge pages. Tests of the proxy's memory need the default, under which its RSS is higher.
        command.env_remove("MIMALLOC_ALLOW_THP");
        let log = File::create(place.folder().join("log")).unwrap();
        let command = command.current_dir(place.folder()).stdin(Stdio::null());
        let child = command.stderr(log).spawn().unwrap();
        let mut proxy = Self { place, port, child };
        proxy.wait_for("Recording the traffic");
        proxy
    }

    fn wait_for(&mut self, message: &str) {
        wait_while_running(&mut self.child, message, || {
            self.place.text("log").contains(message)
        });
    }

    fn connect(&self) -> TcpStream {
        connect(self.port)
    }

    /// Ends the recording with `signal`.
    fn stop(&mut self, signal: Signal) -> Ending {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
        Ending {
            code: self.child.wait().unwrap().code(),
            stdout: String::new(),
            stderr: self.place.text("log"),
        }
    }

    /// Ends the recording, and returns the [`lines`] of its trace.
    fn finish(&mut self) -> Vec<String> {
        self.stop(Signal::TERM).must_be(0, &[]);
        lines(&self.place, "t.trace")
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(wait::LIMIT)).unwrap();
    stream
}

/// Sends `commands`, which are separated by `;`, at once, and reads until the replies end with `last`.
fn ask(stream: &mut (impl Read + Write), commands: &str, last: &str) -> String {
    let commands = commands.replace("; ", "\r\n") + "\r\n";
    stream.write_all(commands.as_bytes()).unwrap();
    let (mut replies, mut byte) = (Vec::new(), [0]);
    while !replies.ends_with(last.as_bytes()) {
        let read = stream.read_exact(&mut byte);
        read.unwrap_or_else(|error| panic!("{error} after {}", replies.escape_ascii()));
        replies.extend(byte);
    }
    String::from_utf8(replies).unwrap()
}

fn records(place: &Place, file: &str) -> Vec<Value> {
    let shown = place.must_end(0, &format!("record --show {file}")).stdout;
    shown
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

/// The commands of a trace, as in `db2 MGET a b -> value [3,null]`. Those of scripts begin with `lua`.
fn lines(place: &Place, file: &str) -> Vec<String> {
    let line = |record: &Value| {
        let words = record["command"].as_array().unwrap().iter();
        let mut words: Vec<_> = words
            .map(|word| word.as_str().unwrap().to_owned())
            .collect();
        if record["in_script"] == true {
            words.insert(0, "lua".to_owned());
        }
        if record["database"] != 0 {
            words.insert(0, format!("db{}", record["database"]));
        }
        let reply = &record["reply"];
        words.push(format!(
            "-> {}",
            reply["outcome"].as_str().unwrap_or("none")
        ));
        if reply["outcome"] == "value" && reply["sizes"] != Value::Array(Vec::new()) {
            words.push(reply["sizes"].to_string());
        }
        words.join(" ")
    };
    records(place, file).iter().map(line).collect()
}

/// All bytes of a trace after decompression, read as `src/traces/trace/recorded/FORMAT.md` describes.
fn contents(place: &Place, file: &str) -> String {
    let file = std::fs::read(place.folder().join(file)).unwrap();
    let mut parts = file.splitn(3, |byte| *byte == b'\n');
    assert_eq!(parts.next().unwrap(), b"cachebench.trace/1");
    let (mut all, mut blocks) = (parts.next().unwrap().to_vec(), parts.next().unwrap());
    while let Some((length, rest)) = blocks.split_first_chunk::<4>() {
        let (frame, rest) = rest[4..].split_at(u32::from_le_bytes(*length) as usize);
        all.extend(zstd::decode_all(frame).unwrap());
        blocks = rest;
    }
    String::from_utf8_lossy(&all).into_owned()
}
