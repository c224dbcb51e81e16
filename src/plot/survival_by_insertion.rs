//! Plots survival by insertion order, with one panel per variant and the key groups above it.

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Rect, Stroke, Text};
use super::grid::Grid;
use super::labels;
use super::labels::{Entry, Swatch};
use super::mean_and_band::{Share, shares};
use super::panel::{Panel, draw_x_axis_name, draw_y_axis_name};
use super::svg::Svg;
use super::text_width;
use super::theme;
use super::theme::Ink;
use cachebench_model::plan::Group;
use cachebench_model::recording::fates::{Fate, FateCounts};
use cachebench_model::recording::records::{GroupSurvival, Recording, VariantRecord};
use cachebench_model::stats::{Summary, format};

/// Height in pixels above a panel for the variant's name and the survival rates of the groups.
const HEAD: f64 = 48.0;
const EVICTED: Ink = Ink::Shade(4);
/// The other fates of missing keys, in the order in which they are stacked.
const OTHER_FATES: [(Fate, Ink, &str); 4] = [
    (Fate::EvictedOrExpired, Ink::Shade(3), "evicted or expired"),
    (Fate::Expired, Ink::Shade(2), "expired"),
    (Fate::Deleted, Ink::Shade(0), "deleted"),
    (Fate::Refused, Ink::Bad, "refused"),
];
/// Minimum width in pixels of a bar that gets an error bar.
const WHISKER_ROOM: f64 = 5.0;

/// Draws the plot. Returns `None` if no key is missing.
pub(crate) fn draw(recording: &Recording) -> Option<Svg> {
    let exact = super::exact_lru::variant(recording);
    let variants: Vec<(&VariantRecord, Vec<Share>)> = recording
        .variants
        .iter()
        .chain(&exact)
        .map(|variant| (variant, shares(variant, |survival| &survival.by_insertion)))
        .filter(|(_, shares)| !shares.is_empty())
        .collect();
    if variants.is_empty() || !super::repetitions::has_missing_keys(recording) {
        return None;
    }
    let (title, x_name) = if recording.first_plan().inserts_in_order() {
        ("Survival by insertion order", "keys in order of insertion")
    } else {
        ("Survival by key number", "keys by key number")
    };
    Some(canvas::draw(title, &how_to_read(recording), |canvas| {
        let area = draw_panels(canvas, recording, &variants);
        draw_x_axis_name(canvas, &area, x_name);
        draw_y_axis_name(canvas, &area, "share of keys");
        area.below_axis()
    }))
}

fn draw_panels(
    canvas: &mut Canvas,
    recording: &Recording,
    variants: &[(&VariantRecord, Vec<Share>)],
) -> Rect {
    let is_alone = recording.variants.len() == 1;
    let present = is_alone.then(|| Entry::new(Ink::Series(0), Swatch::Square, "still present"));
    let evicted = Entry::new(EVICTED, Swatch::Square, missing_name(recording));
    let is_drawn = |place: usize| {
        variants.iter().any(|(variant, shares)| {
            (0..shares.len()).any(|bar| other_shares(variant, bar)[place] > 0.0)
        })
    };
    let others = OTHER_FATES
        .iter()
        .enumerate()
        .filter(|(place, _)| is_drawn(*place));
    let others = others.map(|(_, (_, ink, name))| Entry::new(*ink, Swatch::Square, name));
    let top = labels::legend(
        canvas,
        0.0,
        &present
            .into_iter()
            .chain([evicted])
            .chain(others)
            .collect::<Vec<_>>(),
    );
    let (head, height) = match (is_alone, canvas.is_narrow()) {
        (true, _) => (HEAD - 20.0, 220.0),
        (false, false) => (HEAD, 110.0),
        (false, true) => (HEAD, 64.0),
    };
    let grid = Grid::new(canvas, variants.len(), top - 6.0, head, height);
    let shares = variants.iter().flat_map(|(_, shares)| shares);
    let end = shares.map(|share| share.ranks.1).max().unwrap_or(1);
    let names = variants.iter().map(|(variant, _)| variant.label.as_str());
    let names = labels::fit_variant_names(names, grid.area(0).width());
    let groups = &recording.first_plan().survival.groups;
    for (index, ((variant, shares), name)) in variants.iter().zip(&names).enumerate() {
        let (panel, ink) = (
            panel(grid.area(index), end),
            Ink::of_variant(recording, variant),
        );
        if !is_alone {
            labels::name_variant(canvas, (panel.area.left, panel.area.top - 33.0), ink, name);
        }
        panel.draw_axes(canvas, grid.is_leftmost(index));
        for (bar, share) in shares.iter().enumerate() {
            draw_bar(
                canvas,
                &panel,
                (ink, recording),
                share,
                other_shares(variant, bar),
            );
        }
        draw_groups(canvas, &panel, groups, variant);
        if other_shares(variant, shares.len().saturating_sub(1)) == [0.0; 4] {
            draw_unwritten(canvas, &panel, shares);
        }
    }
    grid.whole()
}

/// Without their fates, nobody knows which of the missing keys have expired.
fn missing_name(recording: &Recording) -> &'static str {
    let unfollowed = recording
        .variants
        .iter()
        .filter(|variant| variant.fates(None).is_none());
    let mut samples = unfollowed.flat_map(VariantRecord::samples);
    if samples.any(|sample| sample.expired_keys > 0) {
        "evicted or expired"
    } else {
        "evicted"
    }
}

/// The share of each of the [`OTHER_FATES`] among the keys of a bar, over all repetitions.
fn other_shares(variant: &VariantRecord, bar: usize) -> [f64; 4] {
    let mut sum = FateCounts::default();
    let counts = variant
        .repetitions
        .iter()
        .filter_map(|one| one.fates.as_ref()?.by_insertion.get(bar));
    counts.for_each(|counts| sum.add(*counts));
    let keys = (sum.total() + sum.unwritten).max(1) as f64;
    OTHER_FATES.map(|(fate, ..)| *sum.of(fate) as f64 / keys)
}

fn how_to_read(recording: &Recording) -> String {
    let whiskers = if recording.is_repeated() {
        " The bars are means over all repetitions, and the thin lines show the minimum and the maximum."
    } else {
        ""
    };
    format!(
        "{}: each bar is a range of keys. Its lower part was still present at the end, the parts above it are gone, and the empty part \
         was never stored.{whiskers}",
        recording.first_plan().name,
    )
}

fn panel(area: Rect, end: u64) -> Panel {
    Panel {
        area,
        x: Axis::with_fitting_labels(0.0, end as f64, area.width(), format::short),
        y: Axis::shares(area.height()),
    }
}

/// Draws the bar of a range of keys: present keys at the bottom, then evicted ones, then those with the `others` of [`OTHER_FATES`].
/// Keys that were never written stay white.
fn draw_bar(
    canvas: &mut Canvas,
    panel: &Panel,
    (ink, recording): (Ink, &Recording),
    share: &Share,
    others: [f64; 4],
) {
    let is_empty = |written: &Summary| written.mean == 0.0 && others == [0.0; 4];
    let (Some(written), Some(present)) = (
        Summary::of(&share.written).filter(|written| !is_empty(written)),
        Summary::of(&share.present),
    ) else {
        return;
    };
    let (left, right) = (panel.x(share.ranks.0 as f64), panel.x(share.ranks.1 as f64));
    // Bars that are wide enough are separated by a small gap.
    let right = right - f64::from(right - left > 4.0);
    let column = panel.area.with_x(left, right);
    // Deleted and refused keys do not count as written.
    let evicted = (written.mean - present.mean - others[0] - others[1]).max(0.0);
    let others = OTHER_FATES
        .into_iter()
        .zip(others)
        .filter(|(_, share)| *share > 0.0);
    let parts = [
        (ink, "still present", present.mean),
        (EVICTED, missing_name(recording), evicted),
    ];
    let (mut values, mut below) = (Vec::new(), 0.0_f64);
    for (ink, name, share) in parts
        .into_iter()
        .chain(others.map(|((_, ink, name), share)| (ink, name, share)))
    {
        let (bottom, top) = (panel.y(below.min(1.0)), panel.y((below + share).min(1.0)));
        canvas.rect(column.with_y(top, bottom), ink, 1.0);
        values.push((name, format::percent(share)));
        below += share;
    }
    canvas.read_spot(
        ink,
        column,
        &name_of(&recording.first_plan().survival.groups, share),
        &values,
    );
    if right - left >= WHISKER_ROOM && present.max > present.min {
        let middle = f64::midpoint(left, right);
        canvas.line(
            vec![
                (middle, panel.y(present.min)),
                (middle, panel.y(present.max)),
            ],
            Stroke::new(Ink::Text, 1.0),
        );
    }
}

/// Names a range of keys, with the first group that contains its middle key.
fn name_of(groups: &[Group], share: &Share) -> String {
    let (from, to) = share.ranks;
    let group = groups
        .iter()
        .find(|group| group.contains(u64::midpoint(from, to)));
    let group = group.map_or_else(String::new, |group| format!(" ({})", group.name));
    format!(
        "keys {} to {}{group}",
        format::count(from),
        format::count(to.saturating_sub(1))
    )
}

/// Draws a bracket over the keys of each group, and writes as many of their survival rates as fit.
fn draw_groups(canvas: &mut Canvas, panel: &Panel, groups: &[Group], variant: &VariantRecord) {
    const GAP: f64 = 6.0;
    let area = panel.area;
    let mut labels = Vec::new();
    let mut room = area.width() + theme::GAP / 4.0;
    for group in groups {
        let (left, right) = (
            panel.x(group.keys.start as f64),
            panel.x(group.keys.end as f64),
        );
        let (from, to, y) = (left + 1.0, (right - 2.0).max(left + 1.0), area.top - 6.0);
        let bracket = vec![(from, y + 3.0), (from, y), (to, y), (to, y + 3.0)];
        canvas.line(bracket, Stroke::new(Ink::Axis, 1.0));
        let name = text_width::truncate(&group.name, theme::SMALL, 90.0);
        let text = format!("{name} {}", share_of(variant, group));
        let width = text_width::width(&text, theme::SMALL);
        if width <= room {
            room -= width + GAP;
            labels.push((f64::midpoint(left, right), width, text));
        }
    }
    labels.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut rest: f64 = labels.iter().map(|(_, width, _)| width + GAP).sum();
    let mut free = area.left;
    for (middle, width, text) in labels {
        let x = (middle - width / 2.0)
            .min(area.right + GAP - rest)
            .max(free);
        canvas.text(Text::small(x, area.top - 15.0, text));
        (free, rest) = (x + width + GAP, rest - width - GAP);
    }
}

fn share_of(variant: &VariantRecord, group: &Group) -> String {
    let groups = variant
        .survivals()
        .flat_map(|survival| &survival.groups)
        .filter(|one| one.name == group.name);
    let shares: Vec<f64> = groups.filter_map(GroupSurvival::share).collect();
    Summary::of(&shares).map_or_else(|| "–".to_owned(), |summary| format::percent(summary.mean))
}

/// Labels the right end of a panel if the keys there were never written, as with `noeviction`.
fn draw_unwritten(canvas: &mut Canvas, panel: &Panel, shares: &[Share]) {
    const NOTE: &str = "not written";
    let is_written =
        |share: &&Share| Summary::of(&share.written).is_some_and(|written| written.mean > 0.1);
    let last = shares
        .iter()
        .filter(is_written)
        .map(|share| share.ranks.1)
        .max()
        .unwrap_or(0);
    let (left, right) = (panel.x(last as f64), panel.area.right);
    if right - left > text_width::width(NOTE, theme::SMALL) + 8.0 {
        let at = (
            f64::midpoint(left, right),
            f64::midpoint(panel.area.top, panel.area.bottom) - 9.0,
        );
        canvas.text(Text::small(at.0, at.1, NOTE).muted().align(Align::Middle));
    }
}
