//! Finds a time that cannot belong to the others, such as the year 0027, or milliseconds among seconds.
//!
//! A history has a value for each step between its first and its last time, so one such time would take gigabytes and spoil all figures.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::outputs::clock_s;
use crate::pasted;
use crate::saved::uptime_s;
use cachebench_sizing::monitoring::SECONDS_MAX;
use cachebench_sizing::monitoring::series::Point;

const HOUR_S: f64 = 3600.0;
const DAY_S: f64 = 24.0 * HOUR_S;
/// More successive times than these are a period of their own, such as last year's sale.
const STRAYS_MAX: usize = 3;
/// Stray times are at least this number of usual steps away from all others.
const DISTANCE_STEPS: f64 = 20.0;
/// They are also at least this far away. People save outputs of INFO by hand, with long pauses.
const EXPORT_DISTANCE_S: f64 = 2.0 * DAY_S;
const OUTPUT_DISTANCE_S: f64 = 100.0 * DAY_S;

/// A time in whole seconds, and the first file that has it.
type Found = (i64, Arc<str>);

#[derive(Debug, Default)]
struct Times(BTreeMap<i64, Arc<str>>);

impl Times {
    fn add(&mut self, at_s: f64, file: &Arc<str>) {
        self.0
            .entry(at_s as i64)
            .or_insert_with(|| Arc::clone(file));
    }

    fn median_s(&self) -> i64 {
        let middle = self.0.keys().nth(self.0.len() / 2);
        middle.copied().unwrap_or_default()
    }

    /// Returns one of a few times that are more than `least_distance_s` from the others, or an end of too long a history.
    fn stray(&self, least_distance_s: f64) -> Option<Found> {
        let times = Vec::from_iter(self.0.keys().copied());
        let mut steps_s = Vec::from_iter(times.windows(2).map(|pair| pair[1].abs_diff(pair[0])));
        steps_s.sort_unstable();
        let usual_step_s = *steps_s.get(steps_s.len().checked_sub(1)? / 2)? as f64;
        let distance_s = least_distance_s.max(DISTANCE_STEPS * usual_step_s);
        let (periods, strays): (Vec<&[i64]>, Vec<&[i64]>) = times
            .chunk_by(|before, after| after.abs_diff(*before) as f64 <= distance_s)
            .partition(|period| period.len() > STRAYS_MAX);
        let ends = [times[0], times[times.len() - 1]];
        let stray_s = if !periods.is_empty() && !strays.is_empty() {
            strays[0][0]
        } else if ends[1].abs_diff(ends[0]) as f64 > SECONDS_MAX {
            let median_s = self.median_s();
            ends.into_iter().max_by_key(|end| end.abs_diff(median_s))?
        } else {
            return None;
        };
        Some((stray_s, Arc::clone(self.0.get(&stray_s)?)))
    }

    fn describe(&self, (stray_s, file): &Found) -> String {
        let mut others = Vec::from_iter(self.0.keys().filter(|at_s| *at_s != stray_s));
        others.truncate(others.len().div_ceil(2));
        let usual = others.last().map(|at_s| date(**at_s)).unwrap_or_default();
        format!(
            "{file}: the time {} is far from the others, such as {usual}",
            date(*stray_s)
        )
    }
}

/// Has both forms that a file can have.
fn date(at_s: i64) -> String {
    match jiff::Timestamp::from_second(at_s) {
        Ok(time) => format!("{} ({at_s} s)", time.strftime("%Y-%m-%d %H:%M:%S")),
        Err(_) => format!("{at_s} s"),
    }
}

/// The times in the exports of a monitoring system.
#[derive(Debug, Default)]
pub(super) struct ExportTimes {
    /// The file that is being read.
    pub(super) file: Arc<str>,
    times: Times,
}

impl ExportTimes {
    /// Keeps only so many of the sorted `points` in each hour as prove that they are no strays.
    pub(super) fn add(&mut self, points: &[Point]) {
        for hour in points.chunk_by(|a, b| (a.0 / HOUR_S) as i64 == (b.0 / HOUR_S) as i64) {
            for (at_s, _) in hour.iter().take(STRAYS_MAX + 1) {
                self.times.add(*at_s, &self.file);
            }
        }
    }

    pub(super) fn check(&self) -> Result<(), String> {
        match self.times.stray(EXPORT_DISTANCE_S) {
            None => Ok(()),
            Some(stray) => Err(format!(
                "{}; correct or remove its values, and give all times in the same unit and within {:.0} years",
                self.times.describe(&stray),
                SECONDS_MAX / (365.0 * DAY_S)
            )),
        }
    }
}

/// The times in outputs of INFO and in scrapes of redis_exporter.
#[derive(Debug, Default)]
pub struct OutputTimes {
    clocks: Times,
    /// For each server, the uptimes of its outputs without a clock.
    uptimes: BTreeMap<String, Times>,
    /// For each process, when each output says that it started, and the time of that output.
    starts: BTreeMap<String, Vec<(f64, Found)>>,
}

impl OutputTimes {
    pub fn add(&mut self, file: &str, text: &str) {
        let file = Arc::from(file);
        for output in pasted::outputs(text) {
            let info = output.info();
            let uptime_s = uptime_s(&info) as f64;
            let process = info.text("run_id");
            if !info.has_field("uptime_in_seconds") {
                continue;
            }
            let Some(clock_s) = clock_s(&info) else {
                let server = format!("{process} {}", info.text(pasted::ADDRESS));
                self.uptimes.entry(server).or_default().add(uptime_s, &file);
                continue;
            };
            self.clocks.add(clock_s, &file);
            if !process.is_empty() {
                let starts = self.starts.entry(process.to_owned()).or_default();
                starts.push((clock_s - uptime_s, (clock_s as i64, Arc::clone(&file))));
            }
        }
    }

    pub fn check(&mut self) -> Result<(), String> {
        const CURE: &str = "correct or remove that output";
        if let Some(stray) = self.clocks.stray(OUTPUT_DISTANCE_S) {
            return Err(format!("{}; {CURE}", self.clocks.describe(&stray)));
        }
        // Even of only two outputs, one is wrong if their process has not started at the same time.
        for starts in self.starts.values_mut() {
            starts.sort_by(|a, b| a.0.total_cmp(&b.0));
            let usual_s = starts[starts.len() / 2].0;
            let mut all = starts.iter();
            if let Some((_, (at_s, file))) = all.find(|start| (start.0 - usual_s).abs() > HOUR_S) {
                return Err(format!(
                    "{file}: the time {} and the uptime of an output contradict the other outputs of its server; {CURE}",
                    date(*at_s)
                ));
            }
        }
        let mut servers = self.uptimes.values();
        match servers.find_map(|uptimes| uptimes.stray(OUTPUT_DISTANCE_S)) {
            None => Ok(()),
            Some((uptime_s, file)) => Err(format!(
                "{file}: the uptime of {uptime_s} s is far from those in the other outputs of its server; {CURE}"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Monday, 4 January 2027, 00:00 UTC.
    const START_S: f64 = 1_799_020_800.0;

    fn steps(from_s: f64, step_s: f64, count: u32) -> Vec<f64> {
        Vec::from_iter((0..count).map(|step| from_s + f64::from(step) * step_s))
    }

    fn check_exports(first: &[f64], second: &[f64]) -> Result<(), String> {
        let mut times = ExportTimes::default();
        for (file, all_s) in [("first", first), ("second", second)] {
            times.file = Arc::from(file);
            times.add(&Vec::from_iter(all_s.iter().map(|at_s| (*at_s, 1.0))));
        }
        times.check()
    }

    #[test]
    fn a_stray_time_is_named_with_its_file() {
        for (stray_s, named) in [
            (-61_314_883_200.0, "0027-01-04 00:00:00"),
            (0.0, "1970-01-01 00:00:00"),
            (START_S - 365.0 * DAY_S, "2026-01-04 00:00:00"),
            (START_S * 1000.0, "1799020800000 s"),
            (f64::INFINITY, "9223372036854775807 s"),
        ] {
            let error = check_exports(&steps(START_S, 300.0, 577), &[stray_s]).unwrap_err();
            let expected = format!("second: the time {named}");
            assert!(error.starts_with(&expected), "{error}");
        }
    }

    #[test]
    fn many_times_in_the_wrong_century_are_refused_too() {
        let error = check_exports(&steps(0.0, 300.0, 50), &steps(START_S, 300.0, 577));
        assert!(error.unwrap_err().starts_with("first: the time 1970"));
    }

    #[test]
    fn last_years_sale_and_long_steps_are_no_strays() {
        let sale = steps(START_S - 400.0 * DAY_S, 15.0, 40);
        assert_eq!(check_exports(&sale, &steps(START_S, 300.0, 577)), Ok(()));
        assert_eq!(check_exports(&steps(START_S, 7.0 * DAY_S, 52), &[]), Ok(()));
        assert_eq!(check_exports(&[], &[]), Ok(()));
    }

    #[test]
    fn an_output_of_info_must_fit_the_others_of_its_process() {
        let check = |outputs: &[(Option<f64>, f64)]| {
            let mut times = OutputTimes::default();
            for (number, (clock_s, uptime_s)) in outputs.iter().enumerate() {
                let clock = clock_s.map(|clock_s| format!("server_time_usec:{}\n", clock_s * 1e6));
                let clock = clock.unwrap_or_default();
                let text = format!("# Server\nrun_id:a\n{clock}uptime_in_seconds:{uptime_s}\n");
                times.add(&format!("info{number}"), &text);
            }
            times.check().err().unwrap_or_default()
        };
        let after = |seconds: f64| (Some(START_S + seconds), 500.0 + seconds);
        assert_eq!(check(&[0.0, 60.0, 120.0, 180.0, 3e6].map(after)), "");
        let in_1970 = check(&[after(0.0), (Some(1.0), 560.0), after(120.0)]);
        assert!(in_1970.starts_with("info1: the time 1970"), "{in_1970}");
        let a_day_late = check(&[after(0.0), after(60.0), (Some(START_S + DAY_S), 620.0)]);
        assert!(a_day_late.starts_with("info2: the time 2027-01-05"));
        let uptimes = check(&[500.0, 560.0, 620e6].map(|uptime_s| (None, uptime_s)));
        assert!(uptimes.starts_with("info2: the uptime of 620000000 s"));
    }
}
