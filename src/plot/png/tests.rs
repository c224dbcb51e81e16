//! Tests the pixels of small pictures, read back from their PNG files.

use super::*;
use crate::canvas::Align;

const WHITE: [u8; 3] = [255; 3];
const BLUE: [u8; 3] = [0x00, 0x72, 0xB2];

/// Returns the rows of a picture of 100 by 100 pixels.
fn rows(shape: Shape) -> Vec<Vec<[u8; 3]>> {
    let picture = Picture {
        bounds: square(0.0, 50.0),
        shapes: vec![shape],
    };
    let mut file = Vec::new();
    picture.write_png(&mut file).unwrap();
    let mut reader = png::Decoder::new(io::Cursor::new(file))
        .read_info()
        .unwrap();
    let mut bytes = vec![0; reader.output_buffer_size().unwrap()];
    assert_eq!(reader.next_frame(&mut bytes).unwrap().width, 100);
    bytes
        .as_chunks::<3>()
        .0
        .chunks(100)
        .map(<[_]>::to_vec)
        .collect()
}

fn square(from: f64, to: f64) -> Rect {
    Rect {
        left: from,
        top: from,
        right: to,
        bottom: to,
    }
}

/// Returns the left, top, right and bottom edge of what is painted.
fn edges(shape: Shape) -> [usize; 4] {
    let rows = rows(shape);
    let columns = Vec::from_iter((0..100).filter(|&x| rows.iter().any(|row| row[x] != WHITE)));
    let lines = Vec::from_iter((0..100).filter(|&y| rows[y] != [WHITE; 100]));
    [
        columns[0],
        lines[0],
        columns.last().unwrap() + 1,
        lines.last().unwrap() + 1,
    ]
}

fn text(text: &str) -> Text {
    Text::new(25.0, 25.0, text, 20.0, Ink::Text)
}

#[test]
fn a_box_has_its_place_and_colour_and_a_thin_one_stays_visible() {
    let up_to = |end| Shape::Box(square(10.0, end), Ink::Series(0), 1.0);
    assert_eq!(edges(up_to(20.0)), [20, 20, 40, 40]);
    assert_eq!(edges(up_to(10.2)), [20, 20, 21, 21]);
    assert_eq!(
        rows(Shape::Switch(Ink::Bad, vec![up_to(20.0)]))[30][30],
        BLUE
    );
}

#[test]
fn dashes_continue_across_the_points_of_a_line() {
    let points = (0..17).map(|step| (f64::from(step) * 3.0, 10.0)).collect();
    let rows = rows(Shape::Line(
        points,
        Stroke::new(Ink::Series(0), 1.0).dashed(),
    ));
    assert_eq!(
        [5, 15, 25, 35].map(|x| rows[20][x]),
        [BLUE, WHITE, BLUE, WHITE]
    );
}

#[test]
fn a_faint_line_is_no_darker_where_it_crosses_itself() {
    let points = vec![(0.0, 0.0), (40.0, 40.0), (40.0, 0.0), (0.0, 40.0)];
    let rows = rows(Shape::Line(
        points,
        Stroke::new(Ink::Series(0), 2.0).faint(0.5),
    ));
    assert_eq!([rows[10][10][0], rows[40][40][0]], [128, 128]);
}

#[test]
fn a_line_to_infinity_ends_at_the_edge() {
    let points = vec![(f64::NAN, 10.0), (f64::INFINITY, 10.0)];
    assert_eq!(
        edges(Shape::Line(points, Stroke::new(Ink::Text, 2.0))),
        [0, 18, 100, 22]
    );
}

/// At 40 pixels, the H of DejaVu Sans reaches from 3.9 to 26.2 of its 30.1 pixels, and is 29.2 pixels high.
#[test]
fn glyphs_keep_their_bearing_and_baseline() {
    assert_eq!(edges(Shape::Text(text("H"))), [53, 34, 77, 64]);
    assert_eq!(
        edges(Shape::Text(text("H").align(Align::End))),
        [23, 34, 47, 64]
    );
    assert_eq!(edges(Shape::Text(text("H").upwards())), [34, 23, 64, 47]);
    assert_eq!(edges(Shape::Text(text("x")))[3], 64);
}

#[test]
fn only_missing_characters_are_replaced_and_get_a_note() {
    assert_eq!(rows(Shape::Text(text("µ×–−…→±·€₹ é\nж"))).len(), 100);
    let missing = rows(Shape::Text(text("鍵")));
    assert_eq!(missing, rows(Shape::Text(text("\u{FFFD}"))));
    assert!(missing[100..].iter().flatten().any(|pixel| *pixel != WHITE));
}
