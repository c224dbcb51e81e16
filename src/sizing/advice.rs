//! What to do for a better answer, in the words of the user's kind of server.

use std::time::Duration;

use cachebench_support::words::{self, monitor_risk};

/// The largest log that a capture of memcached writes.
pub const LOG_BYTES_MAX: u64 = 1 << 30;
/// A guess: a line has about 110 bytes, and the write after a miss adds two.
const LOG_BYTES_PER_READ: f64 = 200.0;
/// A replay leaves the first read of each key open, and decides if those are at most a twentieth. The rest is a reserve.
const READS_PER_KEY_MIN: f64 = 22.0;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ServerKind {
    /// Any server with the protocol of Redis.
    #[default]
    Redis,
    Memcached,
}

impl ServerKind {
    pub fn url(self) -> &'static str {
        match self {
            Self::Redis => "redis://HOST",
            Self::Memcached => "memcached://HOST",
        }
    }

    /// The command that shows its counters.
    pub fn counters(self) -> &'static str {
        match self {
            Self::Redis => "INFO",
            Self::Memcached => "stats",
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Advice {
    Log,
    LogWithSample,
    FindLargeKeys,
}

impl Advice {
    /// The end of a sentence, without its full stop.
    pub(super) fn text(self, kind: ServerKind) -> String {
        let url = kind.url();
        let (risk, list) = match kind {
            ServerKind::Redis => (monitor_risk!(), "redis-cli --memkeys"),
            ServerKind::Memcached => (
                "A log costs the server CPU time",
                "lru_crawler metadump all",
            ),
        };
        match self {
            Self::Log => format!("`cachebench capture {url} --with-log`. {risk}"),
            Self::LogWithSample => format!(
                "record a log together with a sample (`cachebench capture {url} --with-log --out keys.json`), and give both files. {risk}"
            ),
            Self::FindLargeKeys => format!("run `{list}`"),
        }
    }
}

/// One memcached that evicts. It has no watch, so only the replay of a long log, or a trial, shows what more memory gives.
#[derive(Debug, Clone, Copy, Default)]
pub struct FullMemcached {
    pub(super) keys: f64,
    pub(super) reads_per_s: f64,
    /// The length of the given log, its reads and its different keys; 0 without one.
    pub(super) logged_s: f64,
    pub(super) logged_reads: f64,
    pub(super) logged_keys: f64,
}

impl FullMemcached {
    /// What to run to observe a `multiple` of today's memory.
    pub(super) fn command(self, multiple: f64) -> String {
        // A replay does not count the waste in slab classes, so a size is given in keys.
        let keys = (multiple * self.keys).ceil();
        let replay = format!(
            "--capacity {keys}`, which replays the log alone with {multiple:.1} times today's keys"
        );
        let needed_reads = READS_PER_KEY_MIN * keys;
        let needed_s = needed_reads / self.reads_per_s;
        if self.logged_reads > READS_PER_KEY_MIN * keys.min(self.logged_keys) {
            format!("`cachebench simulate LOG {replay}")
        } else if self.logged_s < needed_s
            && needed_s.is_finite()
            && needed_reads * LOG_BYTES_PER_READ < LOG_BYTES_MAX as f64
        {
            format!(
                "`cachebench capture memcached://HOST --with-log --for {} --out keys.json` and then `cachebench simulate keys.monitor {replay}",
                words::time(rounded_up(needed_s.max(2.0 * self.logged_s)))
            )
        } else {
            format!(
                "one memcached with {multiple:.1} times the memory under this traffic, since a log would not hold enough of it"
            )
        }
    }
}

pub(crate) fn rounded_up(seconds: f64) -> Duration {
    let unit = [86_400.0, 3600.0, 300.0]
        .into_iter()
        .find(|unit| seconds >= 2.0 * unit)
        .unwrap_or(60.0);
    Duration::from_secs(((seconds / unit).ceil().max(1.0) * unit) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_memcached_is_never_advised_the_log_that_was_given() {
        let advice = |keys, logged_s, logged_reads| {
            FullMemcached {
                keys,
                reads_per_s: 1000.0,
                logged_s,
                logged_reads,
                logged_keys: logged_reads / 2.0,
            }
            .command(2.0)
        };
        assert!(advice(5e3, 0.0, 0.0).contains("--for 4m "));
        assert!(advice(5e3, 180.0, 18e4).contains("--for 6m "));
        assert!(advice(5e3, 240.0, 24e4).starts_with("`cachebench simulate LOG --capacity 10000`"));
        for hopeless in [advice(5e3, 240.0, 5e4), advice(5e6, 0.0, 0.0)] {
            assert!(
                hopeless.starts_with("one memcached with 2.0 times"),
                "{hopeless}"
            );
        }
    }
}
