//! Formats the live view of a running phase to the width of the terminal.

use std::time::Duration;

use unicode_truncate::UnicodeTruncateStr as _;
use unicode_width::UnicodeWidthStr as _;

use cachebench_model::stats::format;
use cachebench_runner::{PhaseLength, Progress};

/// Columns kept free at the right edge, because the terminal may print `^C` there.
const RIGHT_MARGIN: usize = 3;
/// Maximum length of a line in characters, even on a wider terminal.
const COLUMNS_MAX: usize = 100;
/// Minimum and maximum length of the progress bar in characters.
const BAR_WIDTH: (usize, usize) = (10, 30);
/// Width in characters of a column of values, such as `p99 1.2ms`.
const FIGURE_WIDTH: usize = 18;

/// The characters that a line may have on a terminal with this number of `columns`.
pub(crate) fn room(columns: usize) -> usize {
    columns.saturating_sub(RIGHT_MARGIN).clamp(1, COLUMNS_MAX)
}

/// Returns the lines of the live view.
pub(crate) fn lines(
    title: &str,
    extent: PhaseLength,
    progress: &Progress,
    columns: usize,
) -> Vec<String> {
    let room = room(columns);
    let mut lines = head(title, extent, progress, room);
    if progress.so_far.counts.operations + progress.so_far.in_flight > 0 {
        lines.extend(grid(&figures(progress), room));
    }
    lines.iter().map(|line| truncate(line, room)).collect()
}

/// Returns the line with the time until the end of the run, and with the next event and the seconds until it.
pub(crate) fn outlook(
    left_s: Option<f64>,
    next: Option<(&str, f64)>,
    columns: usize,
) -> Option<String> {
    let next =
        next.map(|(what, in_s)| format!("in {}: {what}", format::seconds(in_s.max(0.0).ceil())));
    let parts: Vec<String> = left_s.map(time_left).into_iter().chain(next).collect();
    let room = room(columns);
    (!parts.is_empty()).then(|| truncate(&parts.join("; "), room))
}

/// An estimate of minutes would only flicker with its seconds.
pub(crate) fn time_left(seconds: f64) -> String {
    let step = match seconds {
        ..60.0 => 1.0,
        60.0..300.0 => 10.0,
        _ => 60.0,
    };
    format!(
        "about {} left",
        format::seconds((seconds / step).ceil().max(1.0) * step)
    )
}

/// Returns the line for a step that is no phase: for a terminal with this number of `columns`, or else for a log.
pub(crate) fn step(
    title: &str,
    share: Option<f64>,
    age: Duration,
    columns: Option<usize>,
) -> String {
    let (age_s, age) = (age.as_secs_f64(), format!("{}s", age.as_secs()));
    // Less than a percent says little about the speed.
    let left = match share {
        Some(share @ 0.01..1.0) => format!(", {}", time_left(age_s * (1.0 - share) / share)),
        _ => String::new(),
    };
    let mut said = match share {
        Some(share) => format!("{}%, {age}", (share * 100.0) as u32),
        None => age,
    };
    let Some(columns) = columns else {
        return format!("{title}: {said}{left}");
    };
    let room = room(columns);
    if title.width() + 2 + said.len() + left.len() <= room {
        said.push_str(&left);
    }
    let for_title = room.saturating_sub(said.len() + 2);
    let for_bar = for_title.saturating_sub(title.width() + 2);
    let line = match share {
        Some(share) if for_bar >= BAR_WIDTH.0 => format!("{title} {} {said}", bar(share, for_bar)),
        _ => format!("{}: {said}", truncate(title, for_title.max(1))),
    };
    truncate(&line, room)
}

/// Returns the title and the progress bar, on one line if they fit.
fn head(title: &str, extent: PhaseLength, progress: &Progress, room: usize) -> Vec<String> {
    let Some((share, said)) = reached(extent, progress) else {
        return vec![title.to_owned()];
    };
    let beside = |taken: usize| room.saturating_sub(taken + said.width() + 4);
    let on_one_line = beside(title.width() + 1);
    if on_one_line >= BAR_WIDTH.0 {
        return vec![format!("{title} {} {said}", bar(share, on_one_line))];
    }
    vec![
        title.to_owned(),
        format!("{} {said}", bar(share, beside(0))),
    ]
}

/// Returns the progress as a fraction and as text, or `None` if the length of the phase is unknown.
fn reached(extent: PhaseLength, progress: &Progress) -> Option<(f64, String)> {
    match extent {
        PhaseLength::Requests(0) => None,
        PhaseLength::Requests(all) => {
            let done = progress.so_far.requests;
            let said = format!(
                "{} of {}",
                format::short(done as f64),
                format::short(all as f64)
            );
            Some((done as f64 / all as f64, said))
        }
        PhaseLength::Seconds(all) | PhaseLength::Pause(all) => {
            let done = progress.elapsed_s.min(all).floor();
            let said = format!("{} of {}", format::seconds(done), format::seconds(all));
            Some((progress.elapsed_s / all.max(1e-3), said))
        }
    }
}

fn bar(share: f64, room: usize) -> String {
    let width = room.clamp(BAR_WIDTH.0, BAR_WIDTH.1);
    let done = (share.clamp(0.0, 1.0) * width as f64) as usize;
    format!("[{}{}]", "=".repeat(done), " ".repeat(width - done))
}

/// Returns the values of the live view, such as `p99 1.2ms`. Rates, hit ratio and percentiles cover the last second.
/// `errors` is the total since the start of the phase, and `unsent` counts scheduled requests that are late.
fn figures(progress: &Progress) -> Vec<String> {
    let so_far = &progress.so_far;
    let latency = |seconds: Option<f64>| seconds.map_or("–".to_owned(), format::seconds);
    let reads = so_far.counts.hits + so_far.counts.misses > 0;
    let mut figures = vec![
        format!("{}/s", format::short(progress.rate)),
        format!("p50 {}", latency(progress.p50_s)),
        format!("p99 {}", latency(progress.p99_s)),
    ];
    if so_far.deliveries.count() > 0 {
        figures.push(format!("msgs {}/s", format::short(progress.delivery_rate)));
        figures.push(format!("msg p99 {}", latency(progress.delivery_p99_s)));
    }
    if reads {
        let ratio = progress.hit_ratio.map_or("–".to_owned(), format::percent);
        figures.push(format!("hit ratio {ratio}"));
    }
    figures.extend(
        [
            ("errors", so_far.counts.errors),
            ("in flight", so_far.in_flight),
        ]
        .map(|(what, count)| format!("{what} {}", format::short(count as f64))),
    );
    if so_far.owed > 0 {
        figures.push(format!("unsent {}", format::short(so_far.owed as f64)));
    }
    figures
}

/// Arranges the values in aligned columns, with as many in each line as fit.
fn grid(figures: &[String], room: usize) -> Vec<String> {
    let each_line = (room / FIGURE_WIDTH).max(1);
    let padded = |figure: &String| format!("{figure:FIGURE_WIDTH$}");
    figures
        .chunks(each_line)
        .map(|line| {
            line.iter()
                .map(padded)
                .collect::<String>()
                .trim_end()
                .to_owned()
        })
        .collect()
}

fn truncate(line: &str, room: usize) -> String {
    if line.width() <= room {
        return line.to_owned();
    }
    format!("{}…", line.unicode_truncate(room.saturating_sub(1)).0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_has_its_share_done_and_the_time_left() {
        let line = step("simulating", Some(0.25), Duration::from_secs(10), None);
        assert_eq!(line, "simulating: 25%, 10s, about 30 s left");
    }

    #[test]
    fn a_step_keeps_its_figures_on_a_narrow_terminal() {
        let line = |columns| {
            step(
                "writing the report",
                Some(0.5),
                Duration::from_secs(7),
                columns,
            )
        };
        assert_eq!(line(None), "writing the report: 50%, 7s, about 7 s left");
        assert_eq!(line(Some(42)), "writing the report [=====     ] 50%, 7s");
        let narrow = line(Some(20));
        assert!(
            narrow.ends_with(": 50%, 7s") && narrow.width() == 17,
            "{narrow}"
        );
    }
    use cachebench_runner::PhaseProgress;

    fn progress() -> Progress {
        let mut so_far = PhaseProgress {
            requests: 1_200,
            in_flight: 50,
            owed: 17,
            ..PhaseProgress::default()
        };
        so_far.counts.operations = 1_250;
        so_far.counts.errors = 3;
        so_far.counts.hits = 1_000;
        Progress {
            elapsed_s: 12.4,
            rate: 52_310.0,
            due_rate: 50_000.0,
            hit_ratio: Some(0.947),
            p50_s: Some(82e-6),
            p99_s: Some(1.25e-3),
            delivery_rate: 0.0,
            delivery_p99_s: None,
            so_far,
        }
    }

    #[test]
    fn the_outlook_has_the_time_left_and_the_next_event() {
        let line = outlook(Some(123.4), Some(("kill master 1", 2.2)), 80);
        assert_eq!(
            line.unwrap(),
            "about 2 min 10 s left; in 3 s: kill master 1"
        );
        assert_eq!(outlook(None, None, 80), None);
    }

    #[test]
    fn eighty_columns_take_three_lines() {
        let lines = lines("mix", PhaseLength::Seconds(30.0), &progress(), 80);
        let expected = [
            "mix [============                  ] 12 s of 30 s",
            "52.3k/s           p50 82 µs         p99 1.25 ms       hit ratio 94.7%",
            "errors 3          in flight 50      unsent 17",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn lines_fit_into_forty_columns() {
        let title = "mix of a workload, volatile-ttl, run 12 of 15";
        let lines = lines(title, PhaseLength::Requests(2_500_000), &progress(), 40);
        let expected = [
            "mix of a workload, volatile-ttl, run…",
            "[                     ] 1.2k of 2.5M",
            "52.3k/s           p50 82 µs",
            "p99 1.25 ms       hit ratio 94.7%",
            "errors 3          in flight 50",
            "unsent 17",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn deliveries_are_shown_if_there_are_any() {
        let mut progress = progress();
        progress.so_far.counts.hits = 0;
        progress.so_far.deliveries.record(1_000);
        (progress.delivery_rate, progress.delivery_p99_s) = (120_000.0, Some(40.2e-3));
        let lines = lines("fan_out", PhaseLength::Seconds(30.0), &progress, 80);
        assert_eq!(
            lines[1..],
            [
                "52.3k/s           p50 82 µs         p99 1.25 ms       msgs 120k/s",
                "msg p99 40.2 ms   errors 3          in flight 50      unsent 17",
            ]
        );
    }

    #[test]
    fn figures_are_hidden_before_the_first_request() {
        let none = Progress::default();
        assert_eq!(lines("save", PhaseLength::Requests(0), &none, 80), ["save"]);
        assert_eq!(
            lines("pause", PhaseLength::Pause(5.0), &none, 80),
            ["pause [                              ] 0 s of 5 s"]
        );
    }

    #[test]
    fn a_wide_character_takes_two_columns() {
        assert_eq!(truncate("商品ページ", 8), "商品ペ…");
    }
}
