//! The time axis of plots. It shows the phases one after another and shortens the pauses between them.
//!
//! The duration of a phase can vary between repetitions. To overlay repetitions, the time within each phase is scaled
//! to the phase's mean duration.

use cachebench_model::recording::records::Repetition;
use cachebench_model::stats::{Summary, format};

/// Width of a pause between phases, as a share of the whole axis.
const PAUSE_SHARE: f64 = 0.015;

/// The part of the time axis that belongs to a phase, in seconds.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Band {
    pub(super) name: String,
    pub(super) from: f64,
    pub(super) to: f64,
    /// Total duration of all earlier phases in seconds, without pauses.
    pub(super) load_before: f64,
}

/// Converts the times in all repetitions of a variant to positions on the time axis.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct LoadTime {
    pub(super) bands: Vec<Band>,
}

impl LoadTime {
    /// Creates the axis from the phases' mean durations. Returns `None` if no phase took any time.
    pub(super) fn of(repetitions: &[Repetition]) -> Option<Self> {
        let all: Vec<Vec<Span>> = repetitions.iter().map(spans).collect();
        let longest = all.iter().max_by_key(|spans| spans.len())?;
        let mean = |get: &dyn Fn(&[Span]) -> Option<f64>| {
            let values: Vec<f64> = all.iter().filter_map(|spans| get(spans)).collect();
            Summary::of(&values).map_or(0.0, |summary| summary.mean.max(0.0))
        };
        let lengths: Vec<f64> = (0..longest.len())
            .map(|i| mean(&|spans| spans.get(i).map(|span| span.to - span.from)))
            .collect();
        let total: f64 = lengths.iter().sum();
        let mut bands: Vec<Band> = Vec::new();
        let mut load_before = 0.0;
        for ((i, length), span) in lengths.into_iter().enumerate().zip(longest) {
            let pause = mean(&|spans| pause_before(spans, i)).min(total * PAUSE_SHARE);
            let from = bands.last().map_or(0.0, |band| band.to + pause);
            bands.push(Band {
                name: span.name.clone(),
                from,
                to: from + length,
                load_before,
            });
            load_before += length;
        }
        (total > 0.0).then_some(Self { bands })
    }

    /// Returns an axis on which each phase is as long as on the longest of `times`.
    pub(super) fn covering(times: &[&Self]) -> Option<Self> {
        let mut bands = times
            .iter()
            .max_by_key(|time| time.bands.len())?
            .bands
            .clone();
        let (mut end, mut own_end, mut load_before) = (0.0, 0.0, 0.0);
        for (index, band) in bands.iter_mut().enumerate() {
            let lengths = times.iter().filter_map(|time| time.bands.get(index));
            let length = lengths.map(|one| one.to - one.from).fold(0.0, f64::max);
            let from = end + (band.from - own_end);
            (own_end, end) = (band.to, from + length);
            (band.from, band.to, band.load_before) = (from, end, load_before);
            load_before += length;
        }
        Some(Self { bands })
    }

    /// Moves each phase to its start on a [covering](Self::covering) axis. It keeps its length.
    pub(super) fn placed_on(&self, axis: &Self) -> Self {
        let place = |(own, place): (&Band, &Band)| Band {
            to: place.from + (own.to - own.from),
            ..place.clone()
        };
        Self {
            bands: self.bands.iter().zip(&axis.bands).map(place).collect(),
        }
    }

    /// Returns the position at which the axis ends.
    pub(super) fn end(&self) -> f64 {
        self.bands.last().map_or(0.0, |band| band.to)
    }

    /// Returns the total duration of all phases in seconds.
    pub(super) fn load(&self) -> f64 {
        self.bands
            .last()
            .map_or(0.0, |band| band.load_before + band.to - band.from)
    }

    /// Converts a time, in seconds since the start of a repetition, to a position on the axis.
    pub(super) fn at(&self, repetition: &Repetition, moment_s: f64) -> f64 {
        let (mut real, mut drawn) = (0.0, 0.0);
        for (span, band) in spans(repetition).iter().zip(&self.bands) {
            for (next_real, next_drawn) in [(span.from, band.from), (span.to, band.to)] {
                if moment_s <= next_real {
                    let share = if next_real > real {
                        (moment_s - real) / (next_real - real)
                    } else {
                        1.0
                    };
                    return drawn + share.clamp(0.0, 1.0) * (next_drawn - drawn);
                }
                (real, drawn) = (next_real, next_drawn);
            }
        }
        drawn
    }

    /// Formats the time under load at a position on the axis.
    pub(super) fn say(&self, at: f64) -> String {
        let band = self.bands.iter().rev().find(|band| band.from <= at);
        format::seconds(band.map_or(0.0, |band| band.load_before + at.min(band.to) - band.from))
    }

    /// Returns the position on the axis after `load_s` seconds of phases. Pauses do not count.
    pub(super) fn at_load(&self, load_s: f64) -> f64 {
        let band = self
            .bands
            .iter()
            .rev()
            .find(|band| band.load_before <= load_s)
            .or(self.bands.first());
        band.map_or(0.0, |band| {
            (band.from + load_s - band.load_before).min(band.to)
        })
    }
}

/// The start and the duration of a phase, or of several phases that ran in parallel.
pub(super) struct Span {
    name: String,
    pub(super) from: f64,
    pub(super) to: f64,
}

pub(super) fn spans(repetition: &Repetition) -> Vec<Span> {
    let mut spans: Vec<Span> = Vec::new();
    for phase in &repetition.phases {
        let (from, to) = (phase.started_s, phase.started_s + phase.elapsed_s);
        match spans.last_mut().filter(|last| from < last.to) {
            Some(last) => {
                last.name = format!("{} + {}", last.name, phase.name);
                last.to = last.to.max(to);
            }
            None => spans.push(Span {
                name: phase.name.clone(),
                from,
                to,
            }),
        }
    }
    spans
}

fn pause_before(spans: &[Span], span: usize) -> Option<f64> {
    let before = spans.get(span.checked_sub(1)?)?;
    Some(spans.get(span)?.from - before.to)
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::recording::fixture;

    /// The phases of the test recording last 0.12, 0.03 and 0.15 s, with pauses of more than a second between them.
    #[test]
    fn pauses_shrink_and_phases_keep_their_length() {
        let recording = fixture::lru_flood();
        let repetitions = &recording.variants[0].repetitions;
        let time = LoadTime::of(repetitions).unwrap();
        assert!((time.load() - 0.3).abs() < 1e-12);
        assert!((time.end() - 0.3 * (1.0 + 2.0 * PAUSE_SHARE)).abs() < 1e-12);
        let one = &repetitions[0];
        assert!((time.at(one, 0.06) - 0.06).abs() < 1e-12);
        assert!((time.at(one, 2.6 + 0.15) - time.end()).abs() < 1e-12);
        assert!((time.at(one, 99.0) - time.end()).abs() < 1e-12);
        assert!((time.at_load(0.13) - (0.13 + 0.3 * PAUSE_SHARE)).abs() < 1e-12);
    }

    #[test]
    fn variants_start_their_phases_together_and_keep_their_lengths() {
        let time = |first: f64, second: f64| {
            let band = |from, to| Band {
                name: String::new(),
                from,
                to,
                load_before: from,
            };
            LoadTime {
                bands: vec![band(0.0, first), band(first, first + second)],
            }
        };
        let (a, b) = (time(1.0, 5.0), time(3.0, 2.0));
        let both = LoadTime::covering(&[&a, &b]).unwrap();
        assert_eq!(both, time(3.0, 5.0));
        let ends = |time: &LoadTime| {
            time.placed_on(&both)
                .bands
                .iter()
                .map(|band| (band.from, band.to))
                .collect::<Vec<_>>()
        };
        assert_eq!(ends(&a), [(0.0, 1.0), (3.0, 8.0)]);
        assert_eq!(ends(&b), [(0.0, 3.0), (3.0, 5.0)]);
    }

    #[test]
    fn a_recording_without_phases_has_no_time_axis() {
        assert_eq!(LoadTime::of(&[]), None);
    }
}
