//! What a server sees of a benchmark, according to MONITOR.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use crate::common::Server;

/// The commands of a benchmark, each with the address of its connection.
pub(crate) struct Seen(pub(crate) Vec<(String, Vec<Vec<u8>>)>);

/// The arguments of a command line, quoted as in redis-cli.
pub(super) fn words(line: &str) -> Vec<String> {
    let words = embedded_server::resp::parser::words(line.as_bytes()).expect(line);
    words
        .into_iter()
        .map(|word| String::from_utf8(word).unwrap())
        .collect()
}

impl Seen {
    /// Runs `benchmark`, and leaves out the connections with which it looks after the server.
    pub(super) fn of(server: &Server, benchmark: &mut Command) -> Self {
        let own = ["info", "config", "del", "unlink", "dbsize"];
        let mut run = || Self::during(server, &own, || benchmark.output().unwrap());
        let (mut seen, mut output) = run();
        // If its last pipeline exceeds -n, redis-benchmark takes its own end for lost connections whenever its timer is due just then.
        for _ in 0..20 {
            if output.stderr.starts_with(b"All clients disconnected") {
                (seen, output) = run();
            }
        }
        assert!(
            output.status.success(),
            "{benchmark:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        seen
    }

    /// Leaves out the connections that send one of the commands `own`.
    pub(crate) fn during<T>(server: &Server, own: &[&str], work: impl FnOnce() -> T) -> (Self, T) {
        let mut monitor = TcpStream::connect(("127.0.0.1", server.port)).unwrap();
        monitor
            .set_read_timeout(Some(Duration::from_secs(120)))
            .unwrap();
        monitor.write_all(b"MONITOR\r\n").unwrap();
        let mut lines = BufReader::new(monitor).lines().map(Result::unwrap);
        assert_eq!(lines.next().unwrap(), "+OK");
        let result = work();
        redis::cmd("ECHO")
            .arg("the end")
            .exec(&mut server.connect())
            .unwrap();
        let parse = |line: String| {
            let (head, command) = line.split_once("] ").unwrap();
            let mut words = embedded_server::resp::parser::words(command.as_bytes()).unwrap();
            words[0].make_ascii_lowercase();
            (head.split_once('[').unwrap().1.to_owned(), words)
        };
        let mut all: Vec<_> = lines
            .take_while(|line| !line.ends_with("\"the end\""))
            .map(parse)
            .collect();
        let looks_after = |words: &[Vec<u8>]| {
            own.iter().any(|name| name.as_bytes() == words[0])
                || words
                    .iter()
                    .any(|word| word.ends_with(b"cachebench-run") || word == b"cachebench:settings")
        };
        let others = all.iter().filter(|(_, words)| looks_after(words));
        let others: BTreeSet<String> = others.map(|(address, _)| address.clone()).collect();
        let is_login = |name: &[u8]| [&b"client"[..], b"select", b"hello"].contains(&name);
        all.retain(|(address, words)| !others.contains(address) && !is_login(&words[0]));
        // Further connections only check with one PING that the server answers.
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        for (address, _) in &all {
            *counts.entry(address.clone()).or_default() += 1;
        }
        all.retain(|(address, words)| words[0] != b"ping" || counts[address] > 1);
        (Self(all), result)
    }

    /// One line for each form of command: how often it came, and which numbers and sizes it had at each place. With `has_sums`, the sum
    /// of the numbers at each place follows.
    pub(super) fn summary(&self, has_sums: bool) -> String {
        let mut forms: BTreeMap<String, Vec<Vec<u64>>> = BTreeMap::new();
        for (address, words) in &self.0 {
            let (form, numbers) = form(words);
            let database = address.split(' ').next().unwrap();
            forms
                .entry(format!("db{database} {form}"))
                .or_default()
                .push(numbers);
        }
        let line = |(form, rows): (&String, &Vec<Vec<u64>>)| {
            let place = |at: usize| {
                let numbers = rows.iter().map(|row| row[at]);
                let different: BTreeSet<u64> = numbers.clone().collect();
                let (first, last) = (different.first().unwrap(), different.last().unwrap());
                let sum = if has_sums {
                    format!(" sum {}", numbers.sum::<u64>())
                } else {
                    String::new()
                };
                format!(" | {} in {first}-{last}{sum}", different.len())
            };
            let places: String = (0..rows[0].len()).map(place).collect();
            format!("    {} x {form}{places}\n", rows.len())
        };
        forms.iter().map(line).collect()
    }
}

/// A command with `#` for each digit of a padded number and for each other number, and with `VALUE` for values. The numbers and the
/// sizes of the values follow.
fn form(words: &[Vec<u8>]) -> (String, Vec<u64>) {
    let is_value = |at: usize| match words[0].as_slice() {
        b"set" | b"lpush" | b"rpush" | b"append" => at == 2,
        b"setex" | b"setrange" | b"hset" => at == 3,
        b"xadd" => at == 4,
        b"mset" => at > 0 && at.is_multiple_of(2),
        _ => false,
    };
    let (mut texts, mut numbers) = (Vec::new(), Vec::new());
    for (at, word) in words.iter().enumerate() {
        if is_value(at) {
            numbers.push(word.len() as u64);
            texts.push("VALUE".to_owned());
            continue;
        }
        let prefixes: [&[u8]; 2] = [b"cachebench:bench:", b"cachebench:memtier:"];
        let word = prefixes
            .iter()
            .find_map(|prefix| word.strip_prefix(*prefix))
            .unwrap_or(word);
        let piece = |piece: &[u8]| match piece[0].is_ascii_digit() {
            true => {
                numbers.push(std::str::from_utf8(piece).unwrap().parse().unwrap());
                "#".repeat(if piece.len() == 12 { 12 } else { 1 })
            }
            false => piece.escape_ascii().to_string(),
        };
        let pieces = word.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        texts.push(pieces.map(piece).collect());
    }
    (texts.join(" "), numbers)
}
