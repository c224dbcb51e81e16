//! How long a server must be watched.

use std::time::Duration;

use crate::advice::{FullMemcached, rounded_up};
use cachebench_model::stats::format;

/// On production traces, twice the memory is observed after 2 to 4 turnovers, and four times after 5 to 10.
const TURNOVERS_PER_MULTIPLE: f64 = 3.0;

/// The largest factor to advise for a first `capture --watch`. Later advice can go up to twice the factor that was already observed.
const ADVISED_MAX: f64 = 8.0;

/// The largest factor that `capture --watch` accepts, as a multiple of today's memory.
pub const MULTIPLE_MAX: f64 = 64.0;

/// The time to judge a `multiple` of the memory of a server that evicts as many keys as it has in `turnover_s`.
pub fn length_for(multiple: f64, turnover_s: f64) -> Duration {
    rounded_up((1.0 + TURNOVERS_PER_MULTIPLE * (multiple - 1.0)) * turnover_s)
}

/// What is needed to advise a watch of a server that evicts.
#[derive(Debug, Clone, Copy)]
pub struct Turnover {
    /// The time in which it evicts as many keys as it has.
    pub seconds: f64,
    /// The length of the watch so far.
    pub watched_s: f64,
    /// The multiple of today's memory that has been observed so far.
    pub reach: f64,
    pub memcached: Option<FullMemcached>,
}

impl Turnover {
    /// The command that observes a `multiple` of today's memory.
    pub fn command(self, multiple: f64) -> String {
        if let Some(memcached) = self.memcached {
            return memcached.command(if multiple.is_finite() {
                multiple
            } else {
                ADVISED_MAX
            });
        }
        let most = (2.0 * self.reach).floor().clamp(ADVISED_MAX, MULTIPLE_MAX);
        let multiple = multiple.ceil().clamp(2.0, most);
        let length = length_for(multiple, self.seconds).max(rounded_up(2.0 * self.watched_s));
        format!(
            "`cachebench capture redis://HOST --watch {multiple}x --out keys.json`, which takes about {}",
            format::seconds(length.as_secs_f64())
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_is_a_round_time_and_longer_than_a_watch_that_was_too_short() {
        let advice = |seconds, watched_s| {
            Turnover {
                seconds,
                watched_s,
                reach: 1.0,
                memcached: None,
            }
            .command(2.0)
        };
        assert!(advice(280.0, 0.0).ends_with("about 20 min"));
        assert!(advice(5.0, 0.0).ends_with("about 1 min"));
        assert!(advice(280.0, 1800.0).ends_with("about 60 min"));
    }

    #[test]
    fn the_advice_goes_beyond_the_memory_that_a_watch_has_observed() {
        for (reach, expected) in [
            (1.0, "--watch 8x"),
            (8.2, "--watch 16x"),
            (40.0, "--watch 64x"),
        ] {
            let turnover = Turnover {
                seconds: 280.0,
                watched_s: 0.0,
                reach,
                memcached: None,
            };
            let advice = turnover.command(f64::INFINITY);
            assert!(advice.contains(expected), "{advice}");
        }
    }
}
