//! Draws the goal into plots of the hit ratio: the lowest hit ratio that an order has to reach.

use super::words;
use crate::canvas::{Canvas, Rect, Stroke};
use crate::labels::{Entry, Swatch};
use crate::panel::Panel;
use crate::theme::Ink;
use cachebench_model::stats::format;
use cachebench_sizing::answer::{Answer, Goal};

/// The colour of the goal, and of what misses it.
pub(super) const LIMIT: Ink = Ink::Bad;
/// Opacity of the area in which an order misses the goal.
const MISSED: f64 = 0.07;

/// Returns the reads per second at the sale: the misses divided by the miss ratio.
pub(super) fn reads_per_s(answer: &Answer) -> f64 {
    let order = &answer.order;
    let reads_per_s = order.database_per_s.value / (1.0 - order.hit_ratio.value);
    if reads_per_s.is_finite() && reads_per_s > 0.0 {
        reads_per_s
    } else {
        answer.requests_per_s
    }
}

/// Returns the lowest hit ratio that satisfies the goal.
pub(super) fn hit_ratio(answer: &Answer) -> f64 {
    match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => (1.0 - limit / reads_per_s(answer)).max(0.0),
        Goal::NearBestHitRatio(difference) => {
            let best = answer.sale.points.last();
            best.map_or(0.0, |best| best.hit_ratio.value - difference)
        }
    }
}

/// Describes the goal with its hit ratio.
fn name(answer: &Answer, hit_ratio: f64) -> String {
    let hit_ratio = words::hit_ratio(hit_ratio);
    match answer.question.goal {
        Goal::DatabaseLimitPerS(limit) => {
            format!(
                "goal: hit ratio {hit_ratio} (database: {}/s)",
                format::limit(limit)
            )
        }
        Goal::NearBestHitRatio(difference) => {
            format!(
                "goal: hit ratio {hit_ratio}, {} below the best",
                words::points(difference)
            )
        }
    }
}

/// States the goal in a sentence.
pub(super) fn how_to_read(answer: &Answer) -> String {
    match (answer.question.goal, hit_ratio(answer)) {
        (Goal::DatabaseLimitPerS(limit), 0.0) => format!(
            "The database stays within its limit of {}/s at any hit ratio.",
            format::limit(limit)
        ),
        (_, needed) => format!(
            "A hit ratio below {} misses the goal.",
            words::hit_ratio(needed)
        ),
    }
}

/// Shades the hit ratios that miss the goal.
pub(super) fn shade(canvas: &mut Canvas, panel: &Panel, answer: &Answer) {
    let top = panel.y(hit_ratio(answer));
    canvas.rect(Rect { top, ..panel.area }, LIMIT, MISSED);
}

/// Returns the legend entry of the line that [`draw`] draws.
pub(super) fn entry(answer: &Answer) -> Entry {
    Entry::new(LIMIT, Swatch::Dashed, &name(answer, hit_ratio(answer)))
}

/// Draws a line at the lowest hit ratio that satisfies the goal. Returns its height in pixels, or `None` if this hit ratio is
/// outside the axis.
pub(super) fn draw(canvas: &mut Canvas, panel: &Panel, answer: &Answer) -> Option<f64> {
    let needed = hit_ratio(answer);
    let is_visible = needed > 0.0 && (panel.y.from..=panel.y.to).contains(&needed);
    is_visible.then(|| {
        let y = panel.y(needed);
        canvas.horizontal(y, panel.area, Stroke::new(LIMIT, 1.5).dashed());
        y
    })
}
