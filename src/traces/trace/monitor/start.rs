//! Reads from the start of a log when it was recorded, and whether a capture was running.

use std::io::{BufRead as _, Read};

use super::line::{head, unwrapped};
use super::sampling::SamplingFilter;
use crate::trace::decompressed;
use crate::trace::recorded::{Header, is_trace};
use cachebench_support::input::decoded;

/// How much of a log is searched for a sampler: the 100 ms between two groups of sampled keys, on
/// a server that logs 80 MB/s.
const START_BYTES: u64 = 8 << 20;
/// The words of a command that are needed to recognize a sampler, as in `OBJECT IDLETIME key`.
const SAMPLER_WORDS: usize = 3;

/// Times in microseconds since the Unix epoch. They stay if the file is renamed or compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogStart {
    pub started_us: u64,
    /// When the log first shows `cachebench capture` sampling keys.
    pub sampled_us: Option<u64>,
}

impl LogStart {
    /// Returns `None` unless `file` is a log of MONITOR or a trace of `cachebench record`.
    pub fn read(file: impl Read + Send + 'static) -> Option<Self> {
        let (begin, text) = decompressed(file).ok()?;
        if let Some(started_us) = crate::trace::memcached_watch::started_us(&begin) {
            return Some(Self {
                started_us,
                sampled_us: None,
            });
        }
        let (_, text) = decoded(text, begin.len() as u64).ok()?;
        let mut lines = text.take(START_BYTES).split(b'\n').map_while(Result::ok);
        if is_trace(&begin) {
            let Header { started_us, .. } = serde_json::from_slice(&lines.nth(1)?).ok()?;
            return Some(Self {
                started_us,
                sampled_us: None,
            });
        }
        let (mut started_us, mut sampled_us, mut filter) = (None, None, SamplingFilter::default());
        for (number, line) in lines.enumerate() {
            if started_us.is_none() && number > super::INTRODUCTION_LINES_MAX {
                break;
            }
            let line = unwrapped(line.trim_ascii_end());
            let Some((head, command)) = head(&line) else {
                continue;
            };
            let time_us = u64::try_from(head.time_ns / 1000).ok();
            started_us = started_us.or(time_us);
            let words = command.split(|byte| *byte == b'"').skip(1).step_by(2);
            let words: Vec<_> = words.take(SAMPLER_WORDS).map(<[u8]>::to_vec).collect();
            if head
                .client
                .is_some_and(|client| filter.finds_sampler(client, &words))
            {
                sampled_us = time_us;
                break;
            }
        }
        Some(Self {
            started_us: started_us?,
            sampled_us,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sampler_is_found_between_other_clients() {
        let log = "OK\n7.000001 [0 a:1] \"GET\" \"a\"\n7.000002 [0 a:2] \"RANDOMKEY\"\n\
                   7.000003 [0 a:1] \"INFO\" \"stats\"\n7.000004 [0 a:2] \"INFO\" \"stats\"\n";
        let start = LogStart::read(log.as_bytes()).unwrap();
        assert_eq!(
            (start.started_us, start.sampled_us),
            (7_000_001, Some(7_000_004))
        );
        assert_eq!(LogStart::read(&b"time,key\n1,a\n"[..]), None);
    }
}
