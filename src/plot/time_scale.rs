//! Tells a page which moment each place on a time axis is, for its shared cursor, its zoom and the time of day.

use serde::Serialize;

use super::theme::Ink;
use super::time_axis::{LoadTime, spans};
use cachebench_model::recording::records::{Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;

/// More would not fit beside the pointer.
const RUNS_MAX: usize = 9;

/// All numbers are seconds. Plots place the phases differently, so the page gives a moment as a phase and the time within it.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct TimeScale {
    /// Only plots with the same clock share their moments.
    clock: &'static str,
    end: f64,
    /// For each phase its start on the axis, its length, and the time under load before it.
    phases: Vec<[f64; 3]>,
    started_at: String,
    /// The repetitions that are drawn over each other; empty if their time of day is unknown.
    runs: Vec<Run>,
}

#[derive(Debug, Clone, Serialize)]
struct Run {
    ink: &'static str,
    name: String,
    /// For each phase its start after `started_at`, its real length, and the length with which it is drawn.
    phases: Vec<[f64; 3]>,
    /// The start and the end of each stall after `started_at`, and its description.
    stalls: Vec<(f64, f64, String)>,
}

fn rounded(seconds: f64) -> f64 {
    (seconds * 1e6).round() / 1e6
}

impl TimeScale {
    pub(super) fn simulated(axis: &LoadTime) -> Self {
        let phases = axis
            .bands
            .iter()
            .map(|band| [band.from, band.to - band.from, band.load_before].map(rounded));
        Self {
            clock: "simulated",
            phases: phases.collect(),
            ..Self::default()
        }
    }

    /// For a plot with the first `repetitions` of each of the `variants`.
    pub(super) fn real<'a>(
        recording: &Recording,
        axis: &LoadTime,
        variants: impl IntoIterator<Item = &'a VariantRecord>,
        repetitions: usize,
    ) -> Self {
        let mut runs = Vec::new();
        for variant in variants {
            let Some(drawn) = LoadTime::of(&variant.repetitions) else {
                continue;
            };
            for (index, repetition) in variant.repetitions.iter().enumerate().take(repetitions) {
                let names = [
                    (recording.variants.len() > 1).then(|| variant.label.clone()),
                    (variant.repetitions.len() > 1).then(|| format!("repetition {}", index + 1)),
                ];
                let name = names.into_iter().flatten().collect::<Vec<_>>().join(", ");
                runs.push((
                    index,
                    Run::of(
                        repetition,
                        &drawn,
                        Ink::of_variant(recording, variant),
                        name,
                    ),
                ));
            }
        }
        runs.sort_by_key(|(index, _)| *index);
        // Merged recordings were started at different times.
        runs.truncate(if recording.merged.is_empty() {
            RUNS_MAX
        } else {
            0
        });
        Self {
            clock: "real",
            started_at: recording.started_at.clone(),
            runs: runs.into_iter().map(|(_, run)| run).collect(),
            ..Self::simulated(axis)
        }
    }

    pub(super) fn up_to(&self, end: f64) -> Self {
        Self {
            end,
            ..self.clone()
        }
    }
}

impl Run {
    fn of(repetition: &Repetition, drawn: &LoadTime, ink: Ink, name: String) -> Self {
        let after_start = |at_s: f64| rounded(repetition.started_s + at_s);
        let phases = spans(repetition).into_iter().zip(&drawn.bands);
        let stalls = repetition
            .phases
            .iter()
            .flat_map(|phase| phase.listed_stalls())
            .filter(|stall| !stall.is_own());
        Self {
            ink: ink.colour(),
            name,
            phases: phases
                .map(|(span, band)| {
                    [
                        after_start(span.from),
                        span.to - span.from,
                        band.to - band.from,
                    ]
                    .map(rounded)
                })
                .collect(),
            stalls: stalls
                .map(|stall| {
                    (
                        after_start(stall.at_s),
                        after_start(stall.ended_s),
                        format!("stall of {}", format::seconds(stall.length_s)),
                    )
                })
                .collect(),
        }
    }
}
