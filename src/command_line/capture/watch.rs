//! `cachebench capture --watch`: says how long to watch, shows the progress, and saves the file from time to time.

use std::path::Path;
use std::time::{Duration, Instant};

use super::files;
use crate::command_line::terminal;
use cachebench_capture::watch::Watcher;
use cachebench_model::stats::format;
use cachebench_runner::StopFlag;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::watch::length::length_for;
use cachebench_sizing::sample::watch::record::Lookups;
use cachebench_sizing::watch::census::Census;
use cachebench_support::words;

/// The file is saved this often, or after each twentieth of the time so far, so a killed watch loses little.
const SAVE_INTERVAL: Duration = Duration::from_secs(10);
const SAVES: u32 = 20;
/// The lines of progress if stderr is not a terminal.
const LINES: u32 = 10;

pub(super) fn announce(watcher: &Watcher, length: Duration) {
    let needed = match watcher.turnover_s {
        None => "The server does not count its evictions, so only the progress will show how long it must be watched.".to_owned(),
        Some(f64::INFINITY) => "The server has not evicted a key, so the watch can only judge less memory, and show what grows.".to_owned(),
        Some(turnover_s) => format!("The server has been evicting {}", advice(turnover_s)), };
    terminal::note(&format!(
        "{needed}\nAfter the sample, about {} keys are polled every {} for {}, with read-only commands. The server counts these as about \
         {} hits per second. cachebench leaves them out, but your monitoring will not.",
        format::estimated_count(watcher.slice_keys()),
        format::seconds(watcher.interval_s()),
        words::time(length),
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
    length: Duration,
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
    let (mut save_at, mut line_at, mut seen) = (Duration::ZERO, length / LINES, String::new());
    watcher.run(capture, interrupt, &mut |capture, warning, has_polled| {
        warning.into_iter().for_each(terminal::warning);
        let elapsed = began.elapsed();
        let prints_line = !terminal::is_interactive() && elapsed >= line_at;
        if elapsed >= save_at || prints_line {
            save_at = elapsed + SAVE_INTERVAL.max(elapsed / SAVES);
            files::save_progress(path, capture);
            seen = observed(capture).unwrap_or_default();
        }
        let left = format::long_seconds(length.saturating_sub(elapsed).as_secs_f64().round());
        let failure = if has_polled {
            ""
        } else {
            "polls fail; until then "
        };
        let line = format!("{left} left: {failure}{seen}");
        if prints_line {
            line_at += length / LINES;
            terminal::note(&line);
        } else if terminal::is_interactive() {
            terminal::show(&[line]);
        }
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
        None => format!("{hits}, no size observed yet"),
        Some(f64::INFINITY) => format!("{hits}, all larger sizes observed"),
        Some(bytes) => format!("{hits}, sizes up to {} observed", format::bytes(bytes)),
    })
}
