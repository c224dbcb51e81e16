//! Plots several quantities over time, with one row per quantity. The variants share the panels, or get a column each if there are
//! more of them than colours. The plots of throughput, errors and memory are made with this module.

use super::axis::Axis;
use super::canvas::{self, Align, Canvas, Rect, Role, Stroke, Text};
use super::cited::draw_rings;
use super::cluster_events::{self, Events};
use super::labels::{self, Entry, Swatch};
use super::mean_and_band::Curve;
use super::panel::{Panel, draw_x_axis_name};
use super::repetitions::repeats;
use super::svg::Svg;
use super::text_width;
use super::theme;
use super::theme::Ink;
use super::time_axis::LoadTime;
use super::time_scale::TimeScale;
use cachebench_model::recording::records::{Recording, Repetition, VariantRecord};
use cachebench_model::stats::format;

/// A function that computes the values of a quantity over a repetition.
pub(super) type PeriodsFn = Box<dyn Fn(&Repetition, &LoadTime) -> Vec<Period>>;

/// A function that returns a limit for a quantity and its name.
pub(super) type LimitFn = Box<dyn Fn(&VariantRecord) -> Option<(f64, String)>>;

/// A row of panels for one quantity.
pub(super) struct Row {
    /// The name of the quantity, such as `requests/s`.
    pub(super) name: String,
    /// Formats a value.
    pub(super) label: fn(f64) -> String,
    /// The range of the vertical axis.
    pub(super) range: Range,
    /// Computes the values of the quantity over a repetition.
    pub(super) periods: PeriodsFn,
    /// Returns a limit for the quantity, such as `maxmemory`, and its name. The limit is drawn as a dashed line.
    pub(super) limit: LimitFn,
}

/// The range of the vertical axis of a row.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Range {
    /// The axis covers 0% to 100%.
    Share,
    /// The axis starts at 0 and ends at a round decimal number.
    Number,
    /// Like `Number`, but a point shows the highest value in its time, and not the mean.
    Peaks,
    /// Like `Number`, for failures.
    Failures,
    /// Like `Number`, but larger values are drawn at the upper edge.
    UpTo(f64),
    /// The axis starts at 0 and ends at a round multiple of a power of 1024.
    Bytes,
}

/// A period on the time axis in which a quantity has a constant value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Period {
    pub(super) from: f64,
    pub(super) to: f64,
    /// The numerator of the value. Ratios are averaged correctly only if numerators and denominators are added
    /// separately.
    pub(super) value: f64,
    /// The denominator of the value; 1 if the value is not a ratio.
    pub(super) of: f64,
}

/// What distinguishes one plot over time from another: its texts and its rows.
#[derive(Default)]
pub(super) struct Subject {
    pub(super) title: &'static str,
    pub(super) how_to_read: &'static str,
    pub(super) rows: Vec<Row>,
    /// These take the place of the recording's variants.
    pub(super) in_cache_time: Option<Vec<VariantRecord>>,
    pub(super) points_max: Option<usize>,
    pub(super) marks: Vec<Mark>,
}

/// A ring on the curve of a variant in a row, which are both given by their indices.
pub(super) struct Mark {
    pub(super) row: usize,
    pub(super) variant: usize,
    /// In seconds of the variant's first repetition.
    pub(super) during_s: std::ops::Range<f64>,
    pub(super) spot: Spot,
    /// Without one, the ring gets the value of the curve.
    pub(super) label: Option<String>,
}

/// Which point of its time a [`Mark`] is on.
#[derive(Debug, Clone, Copy)]
pub(super) enum Spot {
    Highest,
    Lowest,
}

impl Mark {
    /// Returns the point of the ring.
    fn on(&self, curve: &Curve, first: &Repetition, time: &LoadTime) -> Option<(f64, f64)> {
        let [from, to] = [self.during_s.start, self.during_s.end].map(|at_s| time.at(first, at_s));
        let points = curve
            .mean
            .iter()
            .filter_map(|(at, value)| Some((*at, (*value)?)));
        let rank = |(at, value): &(f64, f64)| {
            let distance = (from - at).max(at - to).max(0.0);
            match self.spot {
                Spot::Highest => (distance, -value),
                Spot::Lowest => (distance, *value),
            }
        };
        points.min_by(|a, b| {
            rank(a)
                .partial_cmp(&rank(b))
                .unwrap_or(std::cmp::Ordering::Equal)
        })
    }
}

/// A variant with one curve per row.
struct Line<'a> {
    variant: &'a VariantRecord,
    ink: Ink,
    curves: Vec<Curve>,
    /// Each with the index of its row, its point and its label.
    rings: Vec<(usize, (f64, f64), String)>,
}

/// The variants that share a time axis.
struct Column<'a> {
    time: LoadTime,
    lines: Vec<Line<'a>>,
}

/// Height in pixels of a row's name.
const ROW_NAME: f64 = 24.0;
/// Height in pixels of a variant's name, and of the phase names, above a column.
const HEAD: f64 = 20.0;
/// Number of points of a curve over the full width of the plot. Several variants get fewer.
const POINTS: usize = 360;

/// Draws the plot. Returns `None` if the recording has no data for it.
pub(super) fn draw(recording: &Recording, subject: &Subject) -> Option<Svg> {
    let columns = columns(recording, subject);
    let rows = subject.rows.iter().enumerate();
    let rows: Vec<_> = rows
        .filter(|(index, row)| shows_something(&columns, *index, row))
        .collect();
    if rows.is_empty() {
        return None;
    }
    let mut how_to_read = format!(
        "{}: {}{}{}{}",
        recording.first_plan().name,
        subject.how_to_read,
        averaging(&columns, subject).unwrap_or_default(),
        pauses(&columns, subject),
        repeats(recording)
    );
    let sheet = Sheet {
        recording,
        rows: &rows,
        columns: &columns,
        is_alone: recording.variants.len() == 1,
        is_in_cache_time: subject.in_cache_time.is_some(),
        fills: (recording.first_plan().phases.iter().enumerate())
            .filter(|(index, _)| recording.first_plan().is_fill(*index))
            .map(|(_, phase)| phase.name.as_str())
            .collect(),
    };
    if rows.iter().any(|(index, row)| {
        sheet.largest(*index, &[]) > sheet.y_axis(*index, row).to
            && matches!(row.range, Range::Number | Range::Peaks)
    }) {
        how_to_read += " Values of a warm-up that exceed an axis are drawn at its upper edge.";
    }
    Some(canvas::draw(subject.title, &how_to_read, |canvas| {
        sheet.draw(canvas)
    }))
}

fn curves<'a>(columns: &'a [Column<'_>], row: usize) -> impl Iterator<Item = &'a Curve> {
    let lines = columns.iter().flat_map(|column| &column.lines);
    lines.filter_map(move |line| line.curves.get(row))
}

/// A rate that is always 0 shows nothing, nor does a ratio that is always 100%.
fn shows_something(columns: &[Column<'_>], index: usize, row: &Row) -> bool {
    let usual = if row.range == Range::Share { 1.0 } else { 0.0 };
    let mut values = curves(columns, index).flat_map(|curve| &curve.mean);
    values.any(|(_, value)| value.is_some_and(|value| value != usual))
}

/// The depth of a marked dip depends on the time that a point covers.
fn averaging(columns: &[Column<'_>], subject: &Subject) -> Option<String> {
    let row = subject.marks.first()?.row;
    let step_s = 2.0 * curves(columns, row).next()?.mean.first()?.0;
    (subject.rows[row].range != Range::Peaks)
        .then(|| format!(" Each point is the mean of {}.", format::seconds(step_s)))
}

fn pauses(columns: &[Column<'_>], subject: &Subject) -> &'static str {
    let has_pause = |column: &Column<'_>| column.time.end() > column.time.load() * 1.001;
    if subject.in_cache_time.is_none() && columns.iter().any(|column| column.lines.len() > 1) {
        " Each phase starts at the same place for all variants, and is as wide as its longest run."
    } else if columns.iter().any(has_pause) {
        " Pauses between phases are shortened to narrow gaps."
    } else {
        ""
    }
}

fn columns<'a>(recording: &'a Recording, subject: &'a Subject) -> Vec<Column<'a>> {
    let variants = subject
        .in_cache_time
        .as_ref()
        .unwrap_or(&recording.variants);
    let timed: Vec<_> = variants
        .iter()
        .enumerate()
        .filter_map(|(index, variant)| Some((index, LoadTime::of(&variant.repetitions)?)))
        .collect();
    let points = (POINTS / timed.len().clamp(1, 3)).min(subject.points_max.unwrap_or(POINTS));
    let line = |index: usize, time: &LoadTime, end: f64| {
        let variant = &variants[index];
        let curves: Vec<Curve> = subject
            .rows
            .iter()
            .map(|row| curve(variant, time, row, (end, points)))
            .collect();
        let ring = |mark: &Mark| {
            let point = mark.on(curves.get(mark.row)?, variant.repetitions.first()?, time)?;
            let label = mark
                .label
                .clone()
                .unwrap_or_else(|| (subject.rows[mark.row].label)(point.1));
            let name = if variants.len() > 1 {
                format!("{}: ", variant.label)
            } else {
                String::new()
            };
            Some((mark.row, point, name + &label))
        };
        let rings = subject
            .marks
            .iter()
            .filter(|mark| mark.variant == index)
            .filter_map(ring)
            .collect();
        Line {
            variant,
            ink: Ink::of_variant(recording, &recording.variants[index]),
            curves,
            rings,
        }
    };
    let times: Vec<&LoadTime> = timed.iter().map(|(_, time)| time).collect();
    if let Some(shared) =
        LoadTime::covering(&times).filter(|_| recording.variants.len() <= theme::SERIES)
    {
        let lines = timed
            .iter()
            .map(|(index, time)| line(*index, &time.placed_on(&shared), shared.end()));
        return vec![Column {
            lines: lines.collect(),
            time: shared,
        }];
    }
    let alone = |(index, time): (_, LoadTime)| Column {
        lines: vec![line(index, &time, time.end())],
        time,
    };
    timed.into_iter().map(alone).collect()
}

/// Divides the time until `end` into `points` steps.
fn curve(
    variant: &VariantRecord,
    time: &LoadTime,
    row: &Row,
    (end, points): (f64, usize),
) -> Curve {
    let repetitions: Vec<Vec<Period>> = variant
        .repetitions
        .iter()
        .map(|one| (row.periods)(one, time))
        .collect();
    let step = end / points as f64;
    let at = |i: usize| {
        let (from, to) = (step * i as f64, step * (i + 1) as f64);
        let values = repetitions
            .iter()
            .filter_map(|periods| pooled(periods, from, to, row.range))
            .collect();
        (f64::midpoint(from, to), values)
    };
    Curve::of(variant.repetitions.len(), (0..points).map(at))
}

/// Returns the mean value of a quantity over the time `from..to`, weighted by the length of the periods, or its highest.
fn pooled(periods: &[Period], from: f64, to: f64, range: Range) -> Option<f64> {
    // The periods are sorted by time, so a binary search finds the first one that ends after `from`.
    let first = periods.partition_point(|period| period.to <= from);
    let within = periods
        .iter()
        .skip(first)
        .take_while(|period| period.from < to);
    if range == Range::Peaks {
        return within
            .map(|period| period.value / period.of)
            .reduce(f64::max);
    }
    let (mut value, mut of) = (0.0, 0.0);
    for period in within {
        let overlap = period.to.min(to) - period.from.max(from);
        value += period.value * overlap;
        of += period.of * overlap;
    }
    (of > 0.0).then(|| value / of)
}

struct Sheet<'a> {
    recording: &'a Recording,
    /// The rows that show something, with their indices.
    rows: &'a [(usize, &'a Row)],
    columns: &'a [Column<'a>],
    /// Whether there is only one variant, which then needs no name.
    is_alone: bool,
    is_in_cache_time: bool,
    /// The names of the phases that only prepare the cache.
    fills: Vec<&'a str>,
}

impl Sheet<'_> {
    /// Returns the height at which the plot ends.
    fn draw(&self, canvas: &mut Canvas) -> f64 {
        let across = canvas.columns(self.columns.len());
        let whole = canvas.panel_area(0.0, 0.0);
        // The rows have their names above them, so the tick labels are all that is left of them.
        let left = whole.left - 14.0;
        let width = (whole.right - left - theme::GAP * (across - 1) as f64) / across as f64;
        let entries = self.entries();
        let mut top = labels::legend_if(!entries.is_empty(), canvas, &entries);
        let times: Vec<&LoadTime> = self.columns.iter().map(|column| &column.time).collect();
        top = key_of_phases(canvas, top, &times, width);
        let firsts = || {
            self.columns
                .iter()
                .filter_map(|column| column.lines.first())
        };
        let names = firsts().map(|line| line.variant.label.as_str());
        let names = labels::fit_variant_names(names, width);
        let named: Vec<_> = self.columns.iter().zip(firsts().zip(names)).collect();
        for block in named.chunks(across) {
            let area = |place: usize, top: f64| {
                let left = left + place as f64 * (width + theme::GAP);
                let bottom = top + self.rows.len() as f64 * (ROW_NAME + self.row_height());
                whole.with_x(left, left + width).with_y(top, bottom)
            };
            if self.columns.len() > 1 {
                for (place, (_, (line, name))) in block.iter().enumerate() {
                    labels::name_variant(
                        canvas,
                        (area(place, top).left, top + 10.0),
                        line.ink,
                        name,
                    );
                }
                top += HEAD;
            }
            let heights = block.iter().map(|(column, _)| {
                let panel = self.whole_panel(column, area(0, top));
                cluster_events::label_height(&panel, &column.time_of_events(), &column.events())
            });
            top += HEAD + heights.fold(0.0, f64::max);
            for (place, (column, _)) in block.iter().enumerate() {
                self.draw_column(canvas, column, area(place, top), place == 0);
            }
            top = area(0, top).bottom + theme::TICK_ROOM + 6.0;
        }
        let all = Rect {
            left,
            bottom: top - theme::TICK_ROOM - 6.0,
            ..whole
        };
        let name = if self.is_in_cache_time {
            "simulated time"
        } else {
            "time under load"
        };
        draw_x_axis_name(canvas, &all, &format!("{name} ({})", self.unit().1))
    }

    /// The seconds in a unit of the time axis, and its name.
    fn unit(&self) -> (f64, &'static str) {
        let longest_s = self
            .columns
            .iter()
            .map(|column| column.time.load())
            .fold(0.0, f64::max);
        let units = [(86_400.0, "days"), (3600.0, "hours"), (60.0, "minutes")];
        units
            .into_iter()
            .find(|(unit_s, _)| longest_s >= 4.0 * unit_s)
            .unwrap_or((1.0, "seconds"))
    }

    fn row_height(&self) -> f64 {
        match (self.columns.len(), self.rows.len()) {
            (1, 1) => 170.0,
            (1, 2) => 110.0,
            (1, 3) => 80.0,
            (1, 4) => 70.0,
            _ => 56.0,
        }
    }

    /// Names the variants that share panels, and the limits.
    fn entries(&self) -> Vec<Entry> {
        let lines = || self.columns.iter().flat_map(|column| &column.lines);
        let shared = lines().filter(|_| self.columns.len() == 1 && !self.is_alone);
        let mut entries: Vec<Entry> = shared
            .map(|line| Entry::line(line.ink, &line.variant.label))
            .collect();
        if self.is_alone {
            let ink = |row: &Row| self.ink(row, Ink::Series(0));
            let has_failures = self.rows.iter().any(|(_, row)| ink(row) == Ink::Bad);
            entries.extend(
                has_failures.then(|| Entry::new(Ink::Bad, Swatch::Bare, "failed requests")),
            );
        }
        let limits = self
            .rows
            .iter()
            .filter_map(|(_, row)| lines().find_map(|line| (row.limit)(line.variant)));
        entries.extend(limits.map(|(_, name)| Entry::new(Ink::Limit, Swatch::Dashed, &name)));
        entries
    }

    fn ink(&self, row: &Row, of_variant: Ink) -> Ink {
        match self.is_alone && row.range == Range::Failures {
            true => Ink::Bad,
            false => of_variant,
        }
    }

    /// Returns a panel over all rows of a column, for the phases and the events.
    fn whole_panel(&self, column: &Column<'_>, area: Rect) -> Panel {
        let ends = self.columns.iter().map(|column| column.time.end());
        let end = ends.fold(0.0, f64::max);
        let x = axis_in(self.unit().0, &column.time, end, area.width());
        Panel::without_y(area, x)
    }

    fn draw_column(&self, canvas: &mut Canvas, column: &Column<'_>, area: Rect, is_leftmost: bool) {
        let whole = self.whole_panel(column, area);
        let own = column.time_of_events();
        draw_bands(canvas, &whole, &column.time);
        cluster_events::draw(canvas, &whole, &own, &column.events());
        cluster_events::name_above(canvas, &whole, &own, &column.events());
        whole.draw_x_ticks(canvas);
        let scale = if self.is_in_cache_time {
            TimeScale::simulated(&column.time)
        } else {
            TimeScale::real(
                self.recording,
                &column.time,
                column.lines.iter().map(|line| line.variant),
                usize::MAX,
            )
        };
        let height = self.row_height();
        for (place, (index, row)) in self.rows.iter().enumerate() {
            let top = area.top + ROW_NAME + place as f64 * (ROW_NAME + height);
            let panel = Panel {
                area: area.with_y(top, top + height),
                x: whole.x.clone(),
                y: self.y_axis(*index, row),
            };
            panel.draw_frame(canvas);
            canvas.read_time(&scale, panel.x.to);
            self.draw_row(canvas, column, &panel, *index, row);
            if is_leftmost {
                panel.draw_y_ticks(canvas);
                let name =
                    text_width::truncate(&row.name, theme::SMALL * theme::BOLD_WIDTH, area.width());
                canvas.text(Text::small(area.left + 4.0, top - 10.0, name).bold());
            }
        }
    }

    fn draw_row(
        &self,
        canvas: &mut Canvas,
        column: &Column<'_>,
        panel: &Panel,
        index: usize,
        row: &Row,
    ) {
        let is_shared = column.lines.len() > 1;
        for line in &column.lines {
            let Some(curve) = line.curves.get(index) else {
                continue;
            };
            let ink = self.ink(row, line.ink);
            panel.draw_spread(canvas, &curve.spread, ink);
            panel.draw_line(canvas, &curve.mean, Stroke::new(ink, 1.6));
            if is_shared {
                labels::markers(canvas, panel, ink, &curve.mean);
            }
            let name = if is_shared {
                &line.variant.label
            } else {
                &row.name
            };
            panel.read_line(canvas, (ink, name), &curve.mean, |at, value| {
                (column.time.say(at), (row.label)(value))
            });
            if let Some((limit, _)) = (row.limit)(line.variant) {
                let stroke = Stroke::new(Ink::Limit, 1.2).dashed();
                canvas.horizontal(panel.y(limit), panel.area, stroke);
            }
        }
        let rings = column
            .lines
            .iter()
            .flat_map(|line| &line.rings)
            .filter(|(row, ..)| *row == index);
        draw_rings(
            canvas,
            panel,
            rings.map(|(_, point, label)| (*point, label.as_str())),
        );
    }

    /// The highest value of a row, apart from the points that cover any time of the phases with these names.
    fn largest(&self, row: usize, without: &[&str]) -> f64 {
        let mut largest = 0.0_f64;
        for column in self.columns {
            for curve in curves(std::slice::from_ref(column), row) {
                let reach = curve.mean.first().map_or(0.0, |(half_step, _)| *half_step);
                let left_out = column
                    .time
                    .bands
                    .iter()
                    .filter(|band| without.contains(&band.name.as_str()));
                let counts = |at: f64| {
                    left_out
                        .clone()
                        .all(|band| at < band.from - reach || band.to + reach < at)
                };
                let highs = curve
                    .spread
                    .iter()
                    .map(|(at, spread)| (*at, spread.map(|(_, high)| high)));
                let points = curve
                    .mean
                    .iter()
                    .copied()
                    .chain(highs)
                    .filter(|(at, _)| counts(*at));
                largest = points
                    .filter_map(|(_, value)| value)
                    .fold(largest, f64::max);
            }
        }
        largest
    }

    /// Returns the vertical axis of a row. All variants share it, so that they can be compared.
    fn y_axis(&self, index: usize, row: &Row) -> Axis {
        let highest = match (row.range, self.largest(index, &self.fills)) {
            (Range::Number | Range::Peaks, measured) if measured > 0.0 => measured,
            _ => self.largest(index, &[]),
        };
        let lines = self.columns.iter().flat_map(|column| &column.lines);
        let largest = lines
            .filter_map(|line| Some((row.limit)(line.variant)?.0))
            .fold(highest, f64::max);
        let height = self.row_height();
        match row.range {
            Range::Share => Axis::shares(height),
            Range::Number | Range::Peaks | Range::Failures => {
                Axis::up_to(largest, 1.0, height, row.label)
            }
            Range::UpTo(most) => Axis::up_to(largest.min(most), 1.0, height, row.label),
            Range::Bytes => Axis::up_to(largest, binary_unit(largest), height, row.label),
        }
    }
}

impl Column<'_> {
    /// The events are those of the first variant, whose phases may be shorter than the axis has them.
    fn time_of_events(&self) -> LoadTime {
        let own = self
            .lines
            .first()
            .and_then(|line| LoadTime::of(&line.variant.repetitions));
        own.map_or_else(|| self.time.clone(), |own| own.placed_on(&self.time))
    }

    /// Variants that share a panel have the same events, but each its own outages.
    fn events(&self) -> Events<'_> {
        Events {
            repetition: self
                .lines
                .first()
                .and_then(|line| line.variant.repetitions.first()),
            has_outcomes: self.lines.len() == 1,
        }
    }
}

/// Returns an axis with ticks at round numbers of seconds under load, but not within pauses.
pub(super) fn time_axis(time: &LoadTime, end: f64, room: f64) -> Axis {
    axis_in(1.0, time, end, room)
}

/// Like [`time_axis`], with ticks in units of `unit_s` seconds.
fn axis_in(unit_s: f64, time: &LoadTime, end: f64, room: f64) -> Axis {
    let pixels = room * time.load() / end.max(1e-9);
    let by_load = Axis::with_fitting_labels(0.0, time.load() / unit_s, pixels, seconds);
    let ticks = by_load
        .ticks
        .into_iter()
        .map(|(load, label)| (time.at_load(load * unit_s), label))
        .collect();
    Axis {
        from: 0.0,
        to: if end > 0.0 { end } else { 1.0 },
        ticks,
    }
}

fn seconds(value: f64) -> String {
    // Rounding to twelve digits removes floating-point noise, such as in 3 * 0.1.
    format!("{}", (value * 1e12).round() / 1e12)
}

/// Shades every second phase, and writes the phase names above the panel.
pub(super) fn draw_bands(canvas: &mut Canvas, panel: &Panel, time: &LoadTime) {
    for (number, band) in time.bands.iter().enumerate() {
        let area = panel.area.with_x(panel.x(band.from), panel.x(band.to));
        let (ink, opacity) = (Ink::Band, if number % 2 == 0 { 1.0 } else { 0.45 });
        canvas.rect(area, ink, opacity);
        let middle = f64::midpoint(area.left, area.right);
        let name = name_of(number, &band.name, area.width());
        let text = Text::small(middle, area.top - 8.0, name).muted();
        canvas.text(text.align(Align::Middle).with_role(Role::Timed));
    }
}

/// Returns the name of a phase if it fits above the phase, else its number if that fits, else nothing.
fn name_of(number: usize, name: &str, room: f64) -> String {
    let number = (number + 1).to_string();
    let fits = |text: &str| text_width::width(text, theme::SMALL) + 4.0 <= room;
    if fits(name) {
        name.to_owned()
    } else if fits(&number) {
        number
    } else {
        String::new()
    }
}

/// Explains the numbers of phases whose names do not fit above panels of the given `width`. Returns the height at which the text
/// ends.
pub(super) fn key_of_phases(canvas: &mut Canvas, top: f64, times: &[&LoadTime], width: f64) -> f64 {
    let end = times.iter().map(|time| time.end()).fold(1e-9, f64::max);
    let is_cut = |time: &&&LoadTime| {
        let mut bands = time.bands.iter().enumerate();
        bands.any(|(number, band)| {
            name_of(number, &band.name, (band.to - band.from) / end * width) != band.name
        })
    };
    let Some(time) = times.iter().find(is_cut) else {
        return top;
    };
    let bands = time.bands.iter().enumerate();
    let names = bands.map(|(number, band)| format!("{} {}", number + 1, band.name));
    canvas.sentence(
        top,
        &format!("Phases: {}", names.collect::<Vec<_>>().join(" · ")),
        4,
    )
}

/// Returns the largest power of 1024 that is not above `bytes`.
fn binary_unit(bytes: f64) -> f64 {
    let power = bytes.max(1.0).log(1024.0).floor().clamp(0.0, 6.0);
    1024_f64.powf(power)
}

/// Returns a period between each pair of consecutive measurements, with the mean of both values.
pub(super) fn between(points: &[(f64, f64)]) -> Vec<Period> {
    let ends = points.iter().zip(points.iter().skip(1));
    ends.map(|(a, b)| Period {
        from: a.0,
        to: b.0,
        value: f64::midpoint(a.1, b.1),
        of: 1.0,
    })
    .filter(|period| period.to > period.from)
    .collect()
}
