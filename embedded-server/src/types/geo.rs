//! Geospatial positions, stored as scores of a sorted set, and the search for members near a position.
//!
//! The score is a geohash of 52 bits: 26 bits of longitude and 26 bits of latitude, interleaved (Morton order). All positions in
//! one cell of a coarser grid therefore have neighbouring scores. A search reads up to nine cells, the one with the centre and
//! the eight around it, on the finest grid where nine cells cover the area. Then it tests the exact distance of each member.
//!
//! Distances are computed on a sphere by the haversine formula. The results equal those of redis-server to the last bit, so the
//! order of the floating-point operations must not change.

use super::sorted_set::{ScoreBound, SortedSet};
use std::f64::consts::PI;
use std::ops::ControlFlow;

/// Number of bits of a score that encode the longitude. The latitude takes as many.
const FULL_STEPS: u32 = 26;
/// Valid longitudes are from `-LONGITUDE_MAX` to `LONGITUDE_MAX` degrees.
const LONGITUDE_MAX: f64 = 180.0;
/// Valid latitudes are from `-LATITUDE_MAX` to `LATITUDE_MAX` degrees, the range of the Web Mercator projection.
const LATITUDE_MAX: f64 = 85.051_128_78;
/// The radius of the Earth in metres, as in Redis.
const EARTH_RADIUS: f64 = 6_372_797.560856;
/// Half the width of the Mercator projection in metres, as in Redis.
const MERCATOR_MAX: f64 = 20_037_726.37;
/// Radians per degree.
const RADIAN: f64 = PI / 180.0;
/// The digits of a geohash string (base 32 without a, i, l and o).
const ALPHABET: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";

/// A position on the Earth, in degrees of longitude and latitude.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Point {
    /// Degrees east of Greenwich.
    pub longitude: f64,
    /// Degrees north of the equator.
    pub latitude: f64,
}

/// The shape of the area that a search such as GEOSEARCH covers. All lengths are in metres.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Shape {
    /// A circle: all positions whose distance from the centre of the search is at most `radius`.
    Circle {
        /// The radius of the circle in metres.
        radius: f64,
    },
    /// A rectangle around the centre of the search.
    Box {
        /// The width of the rectangle from west to east, in metres.
        width: f64,
        /// The height of the rectangle from south to north, in metres.
        height: f64,
    },
}

/// A member of the sorted set that a search near a position found.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Found<'a> {
    /// The name of the member.
    pub member: &'a [u8],
    /// The geohash that the sorted set stores as the score.
    pub score: f64,
    /// The position of the member, which the score encodes.
    pub point: Point,
    /// The distance of the member from the centre of the search, in metres.
    pub distance: f64,
}

/// A cell of the grid that divides the longitudes and the latitudes into 2^`steps` intervals each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Cell {
    /// The row of the cell, counted from 0 at the south edge of the grid.
    row: u32,
    /// The column of the cell, counted from 0 at the west edge of the grid.
    column: u32,
    steps: u32,
}

/// The edges of an area on the map, in degrees of longitude and latitude.
#[derive(Debug, Clone, Copy)]
struct Bounds {
    west: f64,
    south: f64,
    east: f64,
    north: f64,
}

/// Offsets of the nine searched cells from the cell of the centre, as (columns, rows). Their order is that of Redis's results.
const AROUND: [(i32, i32); 9] = [
    (0, 0),
    (0, 1),
    (0, -1),
    (1, 0),
    (-1, 0),
    (1, 1),
    (-1, 1),
    (1, -1),
    (-1, -1),
];

impl Point {
    /// Returns whether longitude and latitude are in the range that GEOADD accepts.
    pub(crate) fn is_valid(self) -> bool {
        self.longitude.abs() <= LONGITUDE_MAX && self.latitude.abs() <= LATITUDE_MAX
    }

    /// Returns the score with which GEOADD stores the position in a sorted set.
    pub(crate) fn score(self) -> f64 {
        Cell::of(self, FULL_STEPS, LATITUDE_MAX).interleave() as f64
    }

    /// Returns the position that a score encodes: the middle of a grid cell.
    pub(crate) fn from_score(score: f64) -> Point {
        let bounds = Cell::deinterleave(score as u64, FULL_STEPS).bounds();
        let middle = |low: f64, high: f64, most: f64| ((low + high) / 2.0).clamp(-most, most);
        Point {
            longitude: middle(bounds.west, bounds.east, LONGITUDE_MAX),
            latitude: middle(bounds.south, bounds.north, LATITUDE_MAX),
        }
    }

    /// Returns the distance from this position to another one, in metres.
    pub(crate) fn distance(self, other: Point) -> f64 {
        let half_longitude = ((other.longitude * RADIAN - self.longitude * RADIAN) / 2.0).sin();
        // For two positions on the same meridian Redis uses a shorter formula, which rounds differently.
        if half_longitude == 0.0 {
            return self.latitude_distance(other);
        }
        let (own, others) = (self.latitude * RADIAN, other.latitude * RADIAN);
        let half_latitude = ((others - own) / 2.0).sin();
        let a = half_latitude * half_latitude
            + own.cos() * others.cos() * half_longitude * half_longitude;
        2.0 * EARTH_RADIUS * a.sqrt().asin()
    }

    /// Returns the distance in metres between the latitudes of two positions.
    fn latitude_distance(self, other: Point) -> f64 {
        EARTH_RADIUS * (other.latitude * RADIAN - self.latitude * RADIAN).abs()
    }

    /// Returns the standard geohash of 11 digits, as GEOHASH does. The last digit is always 0, since 52 bits are enough for only
    /// ten digits of 5 bits.
    pub(crate) fn geohash(self) -> [u8; 11] {
        // Standard geohashes encode latitudes from -90 to 90 degrees, not only those of the Mercator projection.
        let bits = Cell::of(self, FULL_STEPS, 90.0).interleave();
        std::array::from_fn(|i| match (2 * FULL_STEPS).checked_sub(5 * (i as u32 + 1)) {
            Some(shift) => ALPHABET[(bits >> shift & 31) as usize],
            None => ALPHABET[0],
        })
    }
}

/// Moves bit n of `value` to bit 2 n of the result.
fn spread(value: u32) -> u64 {
    let mut bits = u64::from(value);
    bits = (bits | bits << 16) & 0x0000_ffff_0000_ffff;
    bits = (bits | bits << 8) & 0x00ff_00ff_00ff_00ff;
    bits = (bits | bits << 4) & 0x0f0f_0f0f_0f0f_0f0f;
    bits = (bits | bits << 2) & 0x3333_3333_3333_3333;
    (bits | bits << 1) & 0x5555_5555_5555_5555
}

/// Moves bit 2 n of `bits` to bit n of the result. This is the inverse of [`spread`].
fn gather(bits: u64) -> u32 {
    let mut value = bits & 0x5555_5555_5555_5555;
    value = (value | value >> 1) & 0x3333_3333_3333_3333;
    value = (value | value >> 2) & 0x0f0f_0f0f_0f0f_0f0f;
    value = (value | value >> 4) & 0x00ff_00ff_00ff_00ff;
    value = (value | value >> 8) & 0x0000_ffff_0000_ffff;
    (value | value >> 16) as u32
}

impl Cell {
    /// Returns the grid cell that contains a position. The latitudes of the grid range from `-latitude_most` to
    /// `latitude_most`.
    fn of(point: Point, steps: u32, latitude_most: f64) -> Cell {
        let cells = (1u64 << steps) as f64;
        let latitude = (point.latitude + latitude_most) / (latitude_most + latitude_most);
        let longitude = (point.longitude + LONGITUDE_MAX) / (LONGITUDE_MAX + LONGITUDE_MAX);
        Cell {
            row: (latitude * cells) as u32,
            column: (longitude * cells) as u32,
            steps,
        }
    }

    /// Returns the geohash of the cell: the bits of its column and of its row alternately. The highest bit belongs to
    /// the column.
    fn interleave(self) -> u64 {
        spread(self.row) | spread(self.column) << 1
    }

    fn deinterleave(bits: u64, steps: u32) -> Cell {
        Cell {
            row: gather(bits),
            column: gather(bits >> 1),
            steps,
        }
    }

    /// Returns the cell that is `columns` cells to the east of this one and `rows` cells to the north. The grid wraps
    /// around at its edges.
    fn moved(self, (columns, rows): (i32, i32)) -> Cell {
        let mask = ((1u64 << self.steps) - 1) as u32;
        let step = |from: u32, by: i32| from.wrapping_add_signed(by) & mask;
        Cell {
            row: step(self.row, rows),
            column: step(self.column, columns),
            ..self
        }
    }

    fn bounds(self) -> Bounds {
        let cells = (1u64 << self.steps) as f64;
        let latitude = |row: f64| -LATITUDE_MAX + (row / cells) * (LATITUDE_MAX + LATITUDE_MAX);
        let longitude =
            |column: f64| -LONGITUDE_MAX + (column / cells) * (LONGITUDE_MAX + LONGITUDE_MAX);
        Bounds {
            west: longitude(f64::from(self.column)),
            south: latitude(f64::from(self.row)),
            east: longitude(f64::from(self.column) + 1.0),
            north: latitude(f64::from(self.row) + 1.0),
        }
    }

    /// Returns the range of the scores that positions in the cell have. The end of the range is exclusive.
    fn scores(self) -> (f64, f64) {
        let shift = 2 * (FULL_STEPS - self.steps);
        let bits = self.interleave();
        ((bits << shift) as f64, ((bits + 1) << shift) as f64)
    }
}

impl Shape {
    /// Returns half the width and half the height of the searched area, in metres.
    fn half_extents(self) -> (f64, f64) {
        match self {
            Shape::Circle { radius } => (radius, radius),
            Shape::Box { width, height } => (width / 2.0, height / 2.0),
        }
    }

    /// Returns the distance from the centre of the searched area to its furthest position, in metres.
    fn distance_max(self) -> f64 {
        match self {
            Shape::Circle { radius } => radius,
            Shape::Box { width, height } => {
                ((width / 2.0) * (width / 2.0) + (height / 2.0) * (height / 2.0)).sqrt()
            }
        }
    }

    /// Returns the distance in metres between a position and the centre of the search, or `None` if the position is
    /// outside the searched area.
    fn distance_inside(self, centre: Point, point: Point) -> Option<f64> {
        match self {
            Shape::Circle { radius } => {
                Some(centre.distance(point)).filter(|distance| *distance <= radius)
            }
            Shape::Box { width, height } => {
                let east_of_centre = Point {
                    longitude: centre.longitude,
                    latitude: point.latitude,
                };
                let inside = point.latitude_distance(centre) <= height / 2.0
                    && point.distance(east_of_centre) <= width / 2.0;
                inside.then(|| centre.distance(point))
            }
        }
    }

    /// Returns the edges of the searched area. Meridians converge towards the poles, so the width in degrees is
    /// computed at the edge that is nearer to a pole, where it is largest.
    fn bounds(self, centre: Point) -> Bounds {
        let (half_width, half_height) = self.half_extents();
        let latitudes = half_height / EARTH_RADIUS / RADIAN;
        let longitudes =
            |latitude: f64| half_width / EARTH_RADIUS / (latitude * RADIAN).cos() / RADIAN;
        let poleward = if centre.latitude < 0.0 {
            centre.latitude - latitudes
        } else {
            centre.latitude + latitudes
        };
        let longitudes = longitudes(poleward);
        Bounds {
            west: centre.longitude - longitudes,
            south: centre.latitude - latitudes,
            east: centre.longitude + longitudes,
            north: centre.latitude + latitudes,
        }
    }
}

/// Estimates the finest grid on which nine cells cover all positions within `distance_max` metres, as a number of bits per coordinate.
fn steps_for(distance_max: f64, latitude: f64) -> u32 {
    if distance_max == 0.0 {
        return FULL_STEPS;
    }
    let mut steps = 1i32;
    let mut distance_max = distance_max;
    while distance_max < MERCATOR_MAX {
        distance_max *= 2.0;
        steps += 1;
    }
    // With two bits less per coordinate the cells are so large that nine of them cover the area. Cells are narrower
    // near the poles, so the grid must be even coarser there.
    steps -= 2;
    if latitude.abs() > 66.0 {
        steps -= 1;
    }
    if latitude.abs() > 80.0 {
        steps -= 1;
    }
    steps.clamp(1, FULL_STEPS as i32) as u32
}

/// Returns whether the neighbouring cells of `cell` extend to the edges of `bounds` on all four sides.
fn covers(cell: Cell, bounds: Bounds) -> bool {
    cell.moved((0, 1)).bounds().north >= bounds.north
        && cell.moved((0, -1)).bounds().south <= bounds.south
        && cell.moved((1, 0)).bounds().east >= bounds.east
        && cell.moved((-1, 0)).bounds().west <= bounds.west
}

/// Returns the cells in which a search must look for members, in the order of the search. `None` replaces a cell that
/// is outside the area or equal to the previous cell.
fn cells_to_search(centre: Point, shape: Shape) -> [Option<Cell>; 9] {
    let bounds = shape.bounds(centre);
    let mut steps = steps_for(shape.distance_max(), centre.latitude);
    if steps > 1 && !covers(Cell::of(centre, steps, LATITUDE_MAX), bounds) {
        steps -= 1;
    }
    let middle = Cell::of(centre, steps, LATITUDE_MAX);
    let own = middle.bounds();
    let mut last = None;
    AROUND.map(|(columns, rows)| {
        let beyond = (rows < 0 && own.south < bounds.south)
            || (rows > 0 && own.north > bounds.north)
            || (columns < 0 && own.west < bounds.west)
            || (columns > 0 && own.east > bounds.east);
        let cell = middle.moved((columns, rows));
        if (steps >= 2 && beyond) || last == Some(cell) {
            return None;
        }
        last = Some(cell);
        Some(cell)
    })
}

/// Calls `visit` with the members inside `shape` around `centre`, cell by cell, until `visit` returns `Break`.
pub(crate) fn search<'a>(
    zset: &'a SortedSet,
    centre: Point,
    shape: Shape,
    mut visit: impl FnMut(Found<'a>) -> ControlFlow<()>,
) {
    for cell in cells_to_search(centre, shape).into_iter().flatten() {
        let (low, high) = cell.scores();
        let from = ScoreBound {
            score: low,
            exclusive: false,
        };
        let below = ScoreBound {
            score: high,
            exclusive: true,
        };
        for (member, score) in zset.range(zset.ranks_by_score(from, below)) {
            let point = Point::from_score(score);
            let Some(distance) = shape.distance_inside(centre, point) else {
                continue;
            };
            if visit(Found {
                member,
                score,
                point,
                distance,
            })
            .is_break()
            {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Limits;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn point() -> impl Strategy<Value = Point> {
        (-180.0..=180.0f64, -85.05..=85.05f64).prop_map(|(longitude, latitude)| Point {
            longitude,
            latitude,
        })
    }

    fn shape() -> impl Strategy<Value = Shape> {
        prop_oneof![
            (1.0..3e6f64).prop_map(|radius| Shape::Circle { radius }),
            (1.0..3e6f64, 1.0..3e6f64).prop_map(|(width, height)| Shape::Box { width, height }),
        ]
    }

    #[test]
    fn distances_equal_those_of_redis() {
        let palermo = Point {
            longitude: 13.361389,
            latitude: 38.115556,
        };
        let catania = Point {
            longitude: 15.087269,
            latitude: 37.502669,
        };
        assert_eq!(palermo.score(), 3479099956230698.0);
        assert_eq!(&palermo.geohash(), b"sqc8b49rny0");
        let (a, b) = (
            Point::from_score(palermo.score()),
            Point::from_score(catania.score()),
        );
        assert_eq!(
            a,
            Point {
                longitude: 13.361389338970184,
                latitude: 38.1155563954963
            }
        );
        assert_eq!(format!("{:.4}", a.distance(b)), "166274.1516");
    }

    proptest! {
        #[test]
        fn a_score_is_precise_to_less_than_a_metre(point in point()) {
            let read = Point::from_score(point.score());
            prop_assert!(point.distance(read) < 1.0);
            prop_assert_eq!(read.score(), point.score());
        }

        #[test]
        fn a_search_finds_every_member_in_the_area(centre in point(), shape in shape(), others in prop::collection::vec(point(), 0..200)) {
            // Redis misses members where the area crosses the date line or a pole, and so does this search. The test excludes
            // such areas.
            let bounds = shape.bounds(centre);
            prop_assume!(bounds.west > -180.0 && bounds.east < 180.0 && bounds.south > -80.0 && bounds.north < 80.0);
            let mut zset = SortedSet::new();
            let near = |other: &Point| Point {
                longitude: centre.longitude + other.longitude / 90.0,
                latitude: centre.latitude + other.latitude / 90.0,
            };
            let points: Vec<Point> = others.iter().copied().chain(others.iter().map(near).filter(|p| p.is_valid())).collect();
            for (i, point) in points.iter().enumerate() {
                zset.insert(&i.to_le_bytes(), point.score(), &Limits::default());
            }
            let mut found = BTreeSet::new();
            search(&zset, centre, shape, |hit| { found.insert(hit.member); ControlFlow::Continue(()) });
            let inside = |score| shape.distance_inside(centre, Point::from_score(score)).is_some();
            let expected: BTreeSet<_> = zset.iter().filter(|(_, score)| inside(*score)).map(|(member, _)| member).collect();
            prop_assert_eq!(found, expected);
        }
    }
}
