//! The metrics that an answer cites, and the marks for its goal and its result.

use super::canvas::{Align, Canvas, Stroke, Text};
use super::free_place::Labels;
use super::labels::{Entry, Swatch};
use super::panel::Panel;
use super::theme::Ink;
use cachebench_model::plan::Unit;
use cachebench_model::recording::metric::Selector;

const PANELS_MAX: usize = 3;

/// A metric of an answer.
#[derive(Debug, Clone)]
pub struct Cited<'a> {
    pub title: String,
    pub selector: Selector<'a>,
    /// The index of its phase; `None` for the whole run.
    pub phase: Option<usize>,
    /// The value that an objective asks for.
    pub goal: Option<f64>,
    /// Whether noise can explain all differences between the variants.
    pub is_noise: bool,
}

impl<'a> Cited<'a> {
    pub(super) fn new(title: &str, selector: Selector<'a>) -> Self {
        Self {
            title: title.to_owned(),
            selector,
            phase: None,
            goal: None,
            is_noise: false,
        }
    }

    pub(super) fn unit(&self) -> Unit {
        self.selector.definition().unit
    }
}

/// Returns the first `metrics`, with those of one unit together and in the order of their phases.
pub(super) fn panels<'c, 'a>(metrics: impl Iterator<Item = &'c Cited<'a>>) -> Vec<&'c Cited<'a>> {
    let mut panels: Vec<_> = metrics.take(PANELS_MAX).collect();
    let units: Vec<Unit> = panels.iter().map(|metric| metric.unit()).collect();
    panels.sort_by_key(|metric| {
        let group = units.iter().position(|unit| *unit == metric.unit());
        (group, metric.phase.unwrap_or(usize::MAX))
    });
    panels
}

/// Returns a sentence that names the panels with nothing but noise, or an empty text.
pub(super) fn noise_note(panels: &[&Cited<'_>]) -> String {
    let noisy = panels.iter().filter(|metric| metric.is_noise);
    let titles: Vec<String> = noisy.map(|metric| format!("“{}”", metric.title)).collect();
    if titles.is_empty() {
        return String::new();
    }
    format!(
        " Noise can explain the differences in {}.",
        titles.join(" and ")
    )
}

pub(super) fn goal_stroke() -> Stroke {
    Stroke::new(Ink::Limit, 1.5).dashed()
}

/// Returns the legend entry for the goals of `panels`, if they have any.
pub(super) fn goal_entry(panels: &[&Cited<'_>]) -> Option<Entry> {
    let goals = panels
        .iter()
        .filter_map(|metric| Some(metric.unit().format(metric.goal?)));
    let mut goals: Vec<String> = goals.collect();
    goals.dedup();
    let name = format!("goal: {}", goals.join(", "));
    (!goals.is_empty()).then(|| Entry::new(Ink::Limit, Swatch::Dashed, &name))
}

/// Draws a horizontal line at the value `goal` of the vertical axis.
pub(super) fn draw_goal(canvas: &mut Canvas, panel: &Panel, goal: Option<f64>) {
    panel.draw_line(
        canvas,
        &[(panel.x.from, goal), (panel.x.to, goal)],
        goal_stroke(),
    );
}

/// Draws a ring around each point, which is in the values of the axes, with its name where there is room.
pub(super) fn draw_rings<'a>(
    canvas: &mut Canvas,
    panel: &Panel,
    points: impl IntoIterator<Item = ((f64, f64), &'a str)>,
) {
    const RADIUS: f64 = 8.0;
    let mut names = Labels::default();
    for ((x, y), name) in points {
        let (x, y) = (panel.x(x), panel.y(y));
        let angles = (0..=24).map(|step| f64::from(step) * std::f64::consts::TAU / 24.0);
        let ring = angles.map(|angle| (x + RADIUS * angle.cos(), y + RADIUS * angle.sin()));
        canvas.line(ring.collect(), Stroke::new(Ink::Text, 2.0));
        // A rising curve leaves the upper left and the lower right free.
        let places = [
            (x - 10.0, y - 14.0, Align::End),
            (x + 10.0, y + 16.0, Align::Start),
            (x, y - 18.0, Align::Middle),
            (x - 10.0, y + 16.0, Align::End),
            (x + 10.0, y - 14.0, Align::Start),
        ];
        let text = Text::small(x, y, name).bold();
        names.write(canvas, panel.area, &text, &places);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::metric::PhaseMeasure;
    use cachebench_model::recording::metric::Scope;

    #[test]
    fn the_deciding_phase_is_kept_and_stands_in_its_order() {
        let metrics = [3, 0, 1, 2].map(|phase| Cited {
            phase: Some(phase),
            ..Cited::new("", Scope::ALL.metric(PhaseMeasure::HitRatio))
        });
        let phases: Vec<_> = panels(metrics.iter())
            .iter()
            .filter_map(|metric| metric.phase)
            .collect();
        assert_eq!(phases, [0, 1, 3]);
    }
}
