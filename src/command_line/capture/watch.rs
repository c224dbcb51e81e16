//! `cachebench capture --watch`: says how long to watch, shows the progress, and saves the file from time to time.

use std::ops::ControlFlow;
use std::path::Path;
use std::time::{Duration, Instant};

use super::files;
use crate::command_line::terminal;
use cachebench_capture::watch::Watcher;
use cachebench_model::limits;
use cachebench_model::stats::format;
use cachebench_runner::StopFlag;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::watch::length::{MULTIPLE_MAX, length_for};
use cachebench_sizing::sample::watch::record::Lookups;
use cachebench_sizing::watch::census::Census;
use cachebench_support::words;
use cachebench_workload::{self as workload, objectives};

/// The file is saved this often, or after each twentieth of the time so far, so a killed watch loses little.
const SAVE_INTERVAL: Duration = Duration::from_secs(10);
const SAVES: u32 = 20;
/// The lines of progress if stderr is not a terminal.
const LINES: u32 = 10;

/// A watch that ends by itself has at least so many polls, so that chance does not decide its figures.
const POLLS_MIN: usize = 60;

/// When a watch ends.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum End {
    After(Duration),
    /// Once this multiple of today's memory is observed.
    Observed(f64),
}

impl End {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        match workload::factor(text).filter(|_| !text.ends_with(|last: char| last.is_ascii_digit()))
        {
            Some(multiple) if multiple > 1.0 && multiple <= MULTIPLE_MAX => {
                Ok(Self::Observed(multiple))
            }
            Some(_) => Err(format!(
                "write a multiple of today's memory above 1x and up to {MULTIPLE_MAX}x, such as 2x"
            )),
            None => objectives::length(text).map(Self::After),
        }
    }

    pub(super) fn longest(self) -> Duration {
        match self {
            Self::After(length) => length,
            Self::Observed(_) => limits::DURATION,
        }
    }

    fn is_reached(self, capture: &Capture) -> bool {
        let (Self::Observed(multiple), Some(watch)) = (self, &capture.watch) else {
            return false;
        };
        // A record that is full has no slice any more.
        let is_full = watch
            .segments
            .last()
            .is_some_and(|segment| segment.share == 0.0);
        let observed = Census::of(capture).and_then(|census| census.observed_multiple());
        is_full || watch.polls().count() >= POLLS_MIN && observed >= Some(multiple)
    }
}

pub(super) fn announce(watcher: &Watcher, end: End) {
    let needed = match watcher.turnover_s {
        None => "The server does not count its evictions, so only the progress will show how long it must be watched.".to_owned(),
        Some(f64::INFINITY) => "The server has not evicted a key, so the watch can only judge less memory, and show what grows.".to_owned(),
        Some(turnover_s) => format!("The server has been evicting {}", advice(turnover_s)), };
    terminal::note(&format!(
        "{needed}\nAfter the sample, about {} keys are polled every {} {}, with read-only commands. The server counts these as about \
         {} hits per second. cachebench leaves them out, but your monitoring will not, nor will a second capture at the same time.",
        format::estimated_count(watcher.slice_keys()),
        format::seconds(watcher.interval_s()),
        match end {
            End::After(length) => format!("for {}", words::time(length)),
            End::Observed(multiple) =>
                format!("until {multiple} times the memory is observed, or until Ctrl-C"),
        },
        format::estimated_count(watcher.slice_keys() / watcher.interval_s()),
    ));
}

fn advice(turnover_s: f64) -> String {
    format!(
        "as many keys as it has in about {}. Watch it for {} to judge twice its memory, or for {} to judge four times as much.",
        format::long_seconds(turnover_s.ceil()),
        words::time(length_for(2.0, turnover_s)),
        words::time(length_for(4.0, turnover_s))
    )
}

pub(super) fn run(
    watcher: Watcher,
    end: End,
    capture: &mut Capture,
    path: &Path,
    interrupt: &StopFlag,
) {
    if let Some((first_s, sampled_s)) = watcher.turnover_s.zip(capture.turnover_s())
        && (sampled_s / first_s).log2().abs() > 0.5
    {
        terminal::note(&format!(
            "During the sample, the server evicted {}",
            advice(sampled_s)
        ));
    }
    let began = Instant::now();
    let between_lines = |elapsed: Duration| match end {
        End::After(length) => length / LINES,
        End::Observed(_) => SAVE_INTERVAL.max(elapsed / 2),
    };
    let mut save_at = Duration::ZERO;
    let mut line_at = between_lines(Duration::ZERO);
    let mut seen = String::new();
    watcher.run(capture, interrupt, &mut |capture, warning, has_polled| {
        warning.into_iter().for_each(terminal::warning);
        let elapsed = began.elapsed();
        let prints_line = !terminal::is_interactive() && elapsed >= line_at;
        if elapsed >= save_at || prints_line {
            save_at = elapsed + SAVE_INTERVAL.max(elapsed / SAVES);
            files::save_progress(path, capture);
            seen = observed(capture).unwrap_or_default();
            if end.is_reached(capture) {
                return ControlFlow::Break(());
            }
        }
        let shown = |time: Duration| format::long_seconds(time.as_secs_f64().round());
        let time = match end {
            End::After(length) => format!("{} left", shown(length.saturating_sub(elapsed))),
            End::Observed(_) => format!("after {}", shown(elapsed)),
        };
        let failure = if has_polled {
            ""
        } else {
            "polls fail; until then "
        };
        let line = format!("{time}: {failure}{seen}");
        if prints_line {
            line_at += between_lines(elapsed);
            terminal::note(&line);
        } else if terminal::is_interactive() {
            terminal::show(&[line]);
        }
        ControlFlow::Continue(())
    });
}

/// The hit ratio, and the largest size that the watch has observed.
pub(super) fn observed(capture: &Capture) -> Option<String> {
    let (watch, census) = (capture.watch.as_ref()?, Census::of(capture)?);
    let hits = match Lookups::of(watch.polls()).hit_ratio() {
        Some(hit_ratio) => format!("hit ratio {}", format::percent(hit_ratio)),
        None if watch.polls().any(|poll| poll.lookups.is_some()) => {
            return Some("no client has read from the server".to_owned());
        }
        None => "no lookups counted".to_owned(),
    };
    Some(match census.largest_maxmemory(capture) {
        _ if watch.has_refused_writes() => {
            format!("{hits}, no size can be observed, because the server refuses writes")
        }
        None => format!("{hits}, no size observed yet"),
        Some(f64::INFINITY) => format!("{hits}, all larger sizes observed"),
        Some(bytes) => format!("{hits}, sizes up to {} observed", format::bytes(bytes)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_watch_ends_after_a_time_or_at_a_multiple_of_the_memory() {
        assert_eq!(End::parse("30m"), Ok(End::After(Duration::from_secs(1800))));
        assert_eq!(End::parse("2x"), Ok(End::Observed(2.0)));
        assert!(End::parse("1x").unwrap_err().contains("above 1x"));
        assert!(End::parse("30").unwrap_err().contains("30s"));
    }
}
