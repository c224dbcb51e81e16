//! Parses the SVG of plots for tests, and checks that no text overlaps another and nothing leaves the picture.

use super::{svg, text_width};

/// An XML element of an SVG, with its name, its attributes and the text in it.
#[derive(Debug)]
pub struct Element {
    pub name: String,
    attributes: Vec<(String, String)>,
    pub text: String,
}

impl Element {
    pub fn number(&self, attribute: &str) -> f64 {
        let found = self.attributes.iter().find(|(name, _)| name == attribute);
        found
            .unwrap_or_else(|| panic!("no {attribute} in {self:?}"))
            .1
            .parse()
            .unwrap()
    }

    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes
            .iter()
            .find(|(found, _)| found == name)
            .map(|(_, value)| value.as_str())
    }
}

/// Parses XML. Panics on errors that a browser would reject too: unbalanced tags, unescaped `<` and `&`, attributes
/// without quotes.
pub fn elements(svg: &str) -> Vec<Element> {
    let (mut open, mut done, mut rest) = (Vec::<Element>::new(), Vec::new(), svg);
    while let Some((text, after)) = rest.split_once('<') {
        if let Some(element) = open.last_mut() {
            element.text.push_str(&unescape(text));
        }
        let (tag, after) = after.split_once('>').expect("a tag that ends");
        rest = after;
        if let Some(name) = tag.strip_prefix('/') {
            let element = open.pop().expect("an element to close");
            assert_eq!(element.name, name);
            done.push(element);
        } else if let Some(tag) = tag.strip_suffix('/') {
            done.push(element(tag));
        } else {
            open.push(element(tag));
        }
    }
    assert!(
        open.is_empty() && rest.trim().is_empty(),
        "everything is closed"
    );
    done
}

fn element(tag: &str) -> Element {
    let (name, mut rest) = tag.split_once(' ').unwrap_or((tag, ""));
    let mut attributes = Vec::new();
    while let Some((name, after)) = rest.trim_start().split_once("=\"") {
        let (value, after) = after.split_once('"').expect("an attribute that ends");
        attributes.push((name.to_owned(), unescape(value)));
        rest = after;
    }
    assert_eq!(rest.trim(), "", "attributes are name=\"value\"");
    Element {
        name: name.to_owned(),
        attributes,
        text: String::new(),
    }
}

fn unescape(text: &str) -> String {
    let mut plain = text.to_owned();
    for (entity, character) in [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&apos;", "'"),
        ("&amp;", "\u{1}"),
    ] {
        plain = plain.replace(entity, character);
    }
    assert!(!plain.contains('&'), "a bare & in {text}");
    plain.replace('\u{1}', "&")
}

/// Returns the left, top, right and bottom edge of an SVG text element in pixels.
fn bounds(text: &Element) -> (f64, f64, f64, f64) {
    let size = text.number("font-size") / 10.0;
    let (x, y) = (text.number("x") / 10.0, text.number("y") / 10.0);
    let width = text_width::width(text.text.trim(), size);
    let before = match text.attribute("text-anchor") {
        Some("middle") => width / 2.0,
        Some("end") => width,
        _ => 0.0,
    };
    // Letters extend by 0.4 of the font size above and below their middle. The lower ends of letters such as g are
    // ignored.
    let half = 0.4 * size;
    match text.attribute("transform") {
        Some(_) => (x - half, y - (width - before), x + half, y + before),
        None => (x - before, y - half, x - before + width, y + half),
    }
}

/// Checks both layouts of a plot, and that its values for the pointer fit the zones of both.
pub fn check_layouts(name: &str, whole: &svg::Svg) {
    let file = whole.for_file();
    let mut zones = Vec::new();
    for (layout, svg) in [("wide", file.as_str()), ("narrow", svg::narrow(whole))] {
        let (name, elements) = (format!("{name}, {layout}"), elements(svg));
        check_labels(&name, &elements);
        check_coordinates(&name, svg, &elements);
        let listed = picture(&elements).attribute("data-zones").unwrap();
        zones.push(serde_json::from_str::<Vec<[i32; 4]>>(listed).unwrap().len());
    }
    let readings = readings(whole);
    assert_eq!(zones, [readings.len(); 2], "{name}");
    let has_values =
        |zone: &serde_json::Value| zone["lines"][0].is_object() || zone["spots"][0].is_object();
    assert!(readings.iter().any(has_values), "{name} has no values");
}

/// Returns the values for the pointer, zone by zone.
pub fn readings(svg: &str) -> Vec<serde_json::Value> {
    let text = svg
        .split_once("<metadata>")
        .unwrap()
        .1
        .split_once("</metadata>")
        .unwrap()
        .0;
    serde_json::from_str(&unescape(text)).unwrap()
}

/// Returns the element of the layout.
fn picture(elements: &[Element]) -> &Element {
    elements.iter().find(|one| one.name == "svg").unwrap()
}

/// Checks that no text of a plot is cut or overlaps another.
fn check_labels(name: &str, elements: &[Element]) {
    let [width, height] = ["width", "height"].map(|side| picture(elements).number(side) / 10.0);
    let texts: Vec<&Element> = elements.iter().filter(|one| one.name == "text").collect();
    assert!(texts.len() > 4, "{name} has hardly a word");
    for (place, text) in texts.iter().enumerate() {
        let (left, top, right, bottom) = bounds(text);
        // In an SVG file, the heading stands above the plot, at negative coordinates.
        let inside =
            left >= 0.0 && (top >= 0.0 || bottom < 0.0) && right <= width && bottom <= height;
        assert!(
            inside,
            "{name}: {:?} leaves the picture: {:?}",
            text.text,
            bounds(text)
        );
        for other in &texts[place + 1..] {
            let (other_left, other_top, other_right, other_bottom) = bounds(other);
            let apart = right <= other_left
                || other_right <= left
                || bottom <= other_top
                || other_bottom <= top;
            assert!(
                apart,
                "{name}: {:?} and {:?} overlap",
                text.text, other.text
            );
        }
    }
}

/// Checks that all lines and areas of a plot are inside the picture.
fn check_coordinates(name: &str, svg: &str, elements: &[Element]) {
    assert!(!svg.contains("NaN") && !svg.contains("inf"), "{name}");
    let [width, height] = ["width", "height"].map(|side| picture(elements).number(side));
    for points in elements.iter().filter_map(|one| one.attribute("points")) {
        for point in points.split_whitespace() {
            let (x, y) = point.split_once(',').unwrap();
            let (x, y): (f64, f64) = (x.parse().unwrap(), y.parse().unwrap());
            assert!(
                (0.0..=width).contains(&x) && (0.0..=height).contains(&y),
                "{name}: {point}"
            );
        }
    }
}
