//! Turns the replies to MONITOR into the lines of a file, like those of `redis-cli MONITOR`.

use std::io::Write as _;

/// Suffix of the lines that our own INFO polling produces. They time the log, but would make that
/// of an idle server look like a recording.
const INFO_POLL_SUFFIX: &[u8] = br#"] "INFO""#;

#[derive(Debug, Default)]
pub(super) struct Lines {
    /// For a replica, how the address of its master ends in a line. The log of the master has those commands already.
    master: Option<String>,
    /// What is added to the times of a replica, so that a miss there comes before its refill on the master.
    shift_s: f64,
    /// Whether the last command came from the master, and with it those of its script.
    is_replicated: bool,
    /// Dragonfly appends a 6 to the microseconds.
    pub(super) has_extra_digit: bool,
}

impl Lines {
    pub(super) fn on_replica(self, master_port: &str, shift_s: f64) -> Self {
        Self {
            master: Some(format!(":{master_port}] ")),
            shift_s,
            ..self
        }
    }

    pub(super) fn text(&mut self, replies: &[u8]) -> Vec<u8> {
        let (mut text, mut start) = (Vec::with_capacity(replies.len()), 0);
        for end in memchr::memchr_iter(b'\n', replies) {
            let line = replies[std::mem::replace(&mut start, end + 1)..end].trim_ascii_end();
            let mut line = line.strip_prefix(b"+").unwrap_or(line);
            if let Some((master, quote)) = self.master.as_ref().zip(memchr::memchr(b'"', line))
                && !line[..quote].ends_with(b" lua] ")
            {
                self.is_replicated = line[..quote].ends_with(master.as_bytes());
            }
            if self.is_replicated || matches!(line, b"OK" | b"") || line.ends_with(INFO_POLL_SUFFIX)
            {
                continue;
            }
            if self.shift_s != 0.0
                && let Some((time_s, rest)) = self.time(line)
            {
                // Writing to a vector cannot fail.
                let _ = write!(text, "{:.6}", time_s + self.shift_s);
                line = rest;
            }
            text.extend_from_slice(line);
            text.push(b'\n');
        }
        text
    }

    /// Returns the server's time in the last of some replies.
    pub(super) fn last_time_s(&self, replies: &[u8]) -> Option<f64> {
        let start = memchr::memrchr(b'\n', replies.trim_ascii_end()).map_or(0, |at| at + 1);
        Some(self.time(replies[start..].strip_prefix(b"+")?)?.0)
    }

    /// Splits a line after its time. Some servers leave out the zeros at the start of the microseconds.
    fn time<'a>(&self, line: &'a [u8]) -> Option<(f64, &'a [u8])> {
        let (time, rest) = line.split_at(memchr::memchr(b' ', line)?);
        let (seconds, micros) = std::str::from_utf8(time).ok()?.split_once('.')?;
        let micros = micros
            .strip_suffix('6')
            .filter(|_| self.has_extra_digit)
            .unwrap_or(micros);
        Some((
            seconds.parse::<u64>().ok()? as f64 + micros.parse::<u64>().ok()? as f64 / 1e6,
            rest,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_written_like_those_of_redis_cli() {
        let replies = b"+OK\r\n+1339518083.107412 [0 127.0.0.1:60866] \"get\" \"a\"\r\n+1339518084.62500 [0 127.0.0.1:9] \"INFO\"\r\n";
        assert_eq!(
            Lines::default().text(replies),
            b"1339518083.107412 [0 127.0.0.1:60866] \"get\" \"a\"\n"
        );
        let mut lines = Lines::default();
        assert_eq!(lines.last_time_s(replies), Some(1_339_518_084.062_5));
        assert_eq!(lines.last_time_s(b"+OK\r\n"), None);
        lines.has_extra_digit = true;
        assert_eq!(
            lines.last_time_s(b"+7.625006 [0 a:1] \"PING\"\r\n"),
            Some(7.0625)
        );
    }

    #[test]
    fn a_replica_gives_only_the_commands_of_its_clients_at_the_time_of_its_master() {
        let replies = "+7.000001 [0 10.0.0.1:6379] \"eval\" \"x\" \"0\"\r\n+7.000002 [0 lua] \"set\" \"a\" \"1\"\r\n\
                       +7.000003 [0 10.0.0.9:46379] \"eval_ro\" \"x\" \"0\"\r\n+7.000004 [0 lua] \"get\" \"a\"\r\n";
        assert_eq!(
            Lines::default().on_replica("6379", -1.5).text(replies.as_bytes()),
            b"5.500003 [0 10.0.0.9:46379] \"eval_ro\" \"x\" \"0\"\n5.500004 [0 lua] \"get\" \"a\"\n"
        );
    }
}
