//! The values that a page shows at the pointer. They are formatted here, so that the script of the page knows no units.

use serde::Serialize;
use serde_json::Number;

use super::canvas::Rect;
use super::theme::Ink;
use super::time_scale::TimeScale;

/// The values in one zone of a plot. Positions are in thousandths of the zone, from its upper left corner.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Readings {
    pub(super) lines: Vec<Line>,
    pub(super) spots: Vec<Spot>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) time: Option<TimeScale>,
}

/// A vertical axis that ends just above a curve. Heights are shares of the zone.
#[derive(Debug, Clone, Serialize)]
pub(super) struct Fit {
    pub(super) top: f32,
    pub(super) ticks: Vec<(f32, String)>,
}

/// A point of a curve.
pub(super) struct Point {
    pub(super) pixels: (f64, f64),
    /// Its place on the horizontal axis, such as `2.5 s`.
    pub(super) title: String,
    pub(super) value: String,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Line {
    ink: &'static str,
    name: String,
    /// The position, the title and the value of each point.
    points: Vec<(i32, Number, String, String)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) fit: Option<Fit>,
}

impl Line {
    pub(super) fn new(
        zone: &Rect,
        ink: Ink,
        name: &str,
        points: impl Iterator<Item = Point>,
    ) -> Self {
        let point = |point: Point| {
            let [x, y] = within(zone, point.pixels);
            let exact = 1000.0 * (point.pixels.1 - zone.top) / zone.height();
            // A page can stretch the lowest part of a zone to its full height.
            let y = match Number::from_f64((exact * 100.0).round() / 100.0) {
                Some(precise) if (900.0..1000.0).contains(&exact) => precise,
                _ => y.into(),
            };
            (x, y, point.title, point.value)
        };
        Self {
            ink: ink.colour(),
            name: name.to_owned(),
            fit: None,
            points: points.map(point).collect(),
        }
    }
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Spot {
    ink: &'static str,
    corners: [[i32; 2]; 2],
    title: String,
    values: Vec<(String, String)>,
}

impl Spot {
    pub(super) fn new(
        zone: &Rect,
        ink: Ink,
        place: Rect,
        title: &str,
        values: &[(&str, String)],
    ) -> Self {
        let corners = [(place.left, place.top), (place.right, place.bottom)];
        let owned = |(name, value): &(&str, String)| ((*name).to_owned(), value.clone());
        Self {
            ink: ink.colour(),
            corners: corners.map(|corner| within(zone, corner)),
            title: title.to_owned(),
            values: values.iter().map(owned).collect(),
        }
    }
}

fn within(zone: &Rect, (x, y): (f64, f64)) -> [i32; 2] {
    let shares = [
        (x - zone.left) / zone.width(),
        (y - zone.top) / zone.height(),
    ];
    shares.map(|share| (share * 1000.0).round() as i32)
}
