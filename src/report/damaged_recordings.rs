//! Tests that reports, comparisons, gates and trends survive corrupted recordings. If a recording can be parsed,
//! nothing may panic, whatever its numbers and lists are.

use std::collections::BTreeMap;
use std::fs;

use hdrhistogram::Histogram;
use serde_json::{Number, Value};

use super::comparison::ComparisonFigures;
use super::gate::{Basis, Explained, junit, markdown};
use super::trend::{History, Question};
use super::{Figures, comparison, text, trend};
use cachebench_model::plan::metric::{AnyMetric, Part, PhaseMeasure};
use cachebench_model::recording::records::{Latency, Recording};
use cachebench_plot as plot;
use cachebench_stored::read;
use cachebench_verdicts::gate::checks::Results;
use cachebench_verdicts::gate::exact;

const RECORDINGS: [&str; 2] = [
    "../../tests/fixtures/schema_1.json",
    "../../tests/fixtures/schema_1_open_loop.json",
];

/// Reads a recording, and gives its histograms one significant digit. With three, their buckets take most of the time of a report.
fn fixture(path: &str) -> Value {
    fn coarsen(value: &mut Value) {
        if value.get("histogram").is_some_and(Value::is_string) {
            let fine: Latency = serde_json::from_value(value.clone()).unwrap();
            let mut coarse = Histogram::new(1).unwrap();
            coarse.add(fine.histogram().unwrap()).unwrap();
            value["histogram"] = Latency::of(&coarse).histogram.into();
        }
        match value {
            Value::Array(items) => items.iter_mut().for_each(coarsen),
            Value::Object(fields) => fields.values_mut().for_each(coarsen),
            _ => {}
        }
    }
    let mut value = serde_json::from_str(&fs::read_to_string(path).unwrap()).unwrap();
    coarsen(&mut value);
    value
}

/// Finds all numbers and lists in the variants of a recording. `found` maps the name of each field to its JSON pointers
/// (RFC 6901).
fn places(value: &Value, name: &str, at: &str, found: &mut BTreeMap<String, Vec<String>>) {
    match value {
        Value::Number(_) => found
            .entry(name.to_owned())
            .or_default()
            .push(at.to_owned()),
        Value::Array(items) => {
            found
                .entry(name.to_owned())
                .or_default()
                .push(at.to_owned());
            for (index, item) in items.iter().enumerate() {
                places(item, name, &format!("{at}/{index}"), found);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                places(field, name, &format!("{at}/{name}"), found);
            }
        }
        _ => {}
    }
}

/// Returns the recording with `number` as the value of every field in `names`. `None` if the result is not a valid
/// recording.
fn with(original: &Value, names: &[&str], number: &Value) -> Option<Recording> {
    let mut found = BTreeMap::new();
    places(&original["cells"], "cells", "/cells", &mut found);
    let mut value = original.clone();
    for at in names.iter().filter_map(|name| found.get(*name)).flatten() {
        if let Some(place) = value.pointer_mut(at).filter(|place| place.is_number()) {
            place.clone_from(number);
        }
    }
    parsed(&value)
}

/// Creates every kind of report from `recording`, also in comparison with the intact recording `whole`.
fn read_everything(recording: &Recording, whole: &Recording) {
    let figures = Figures::new(recording);
    let plots = plot::all(recording);
    let page = crate::describe(recording, &figures, Some(&plots));
    assert!(!crate::document::html::render(&page).is_empty());
    assert!(!text::summary(recording, &figures, 80).is_empty());
    for (first, other) in [(recording, whole), (whole, recording)] {
        let both = [first, other].map(|one| ("a name".to_owned(), one.clone()));
        let figures = ComparisonFigures::new(&both);
        assert!(!crate::document::terminal::render(&figures.describe(&[], &[]), 80).is_empty());
        comparison::overlays(&both, &[]);
        let results = Results {
            recording: Some(other),
            baseline: Some(first),
            figures: &exact::compare(first, other, &[]),
            ..Results::default()
        };
        let figures = Explained::of(&results, &Basis::default());
        assert!(!markdown::summary(&figures).is_empty());
        junit::report(&figures, true).unwrap();
        let question = Question {
            metric: AnyMetric::Phase(0, Part::Whole, PhaseMeasure::Throughput),
            text: "throughput",
            variant: 0,
        };
        let figures = History::of(&both, &question, |_| None).unwrap();
        assert!(
            !crate::document::terminal::render(&trend::describe(&figures, None), 80).is_empty()
        );
        figures.plot();
    }
}

/// Extreme numbers in a recording lead to infinite rates and sums, and to NaN as the difference of two such numbers.
#[test]
fn extreme_numbers_in_a_recording_do_not_panic() {
    let times = ["elapsed_s", "length_s", "at_s", "started_s"];
    let floats = [1e-320, 1.7e308, -1.0].map(|number| Number::from_f64(number).unwrap());
    let hostile = floats.into_iter().chain([Number::from(1_u64 << 40)]);
    let hostile: Vec<Value> = hostile.map(Value::Number).collect();
    let mut read = 0;
    for path in RECORDINGS {
        let original = fixture(path);
        let whole = parsed(&original).unwrap();
        let mut found = BTreeMap::new();
        places(&original["cells"], "cells", "/cells", &mut found);
        // Each field is set to one of the extreme numbers. In addition, all time fields are set to the same number
        // together.
        let alone = found.keys().zip(hostile.iter().cycle());
        let alone = alone.map(|(name, number)| (vec![name.as_str()], number));
        let together = hostile.iter().map(|number| (times.to_vec(), number));
        for (names, number) in alone.chain(together) {
            if let Some(recording) = with(&original, &names, number) {
                read_everything(&recording, &whole);
                read += 1;
            }
        }
    }
    assert!(read > 50, "{read} recordings could be read");
}

/// The lists in a recording are emptied, shortened, reversed or doubled.
#[test]
fn changed_lists_in_a_recording_do_not_panic() {
    let original = fixture(RECORDINGS[0]);
    let whole = parsed(&original).unwrap();
    let mut found = BTreeMap::new();
    places(&original["cells"], "cells", "/cells", &mut found);
    let changes: [fn(&mut Vec<Value>); 4] = [
        Vec::clear,
        |items| items.truncate(1),
        |items| items.reverse(),
        |items| items.extend(items.clone()),
    ];
    // Each list is changed in one way, because all reports of a recording take long.
    let lists = found.values().filter_map(|places| places.first());
    for (at, change) in lists.zip(changes.iter().cycle()) {
        let mut value = original.clone();
        if let Some(Value::Array(items)) = value.pointer_mut(at) {
            change(items);
        }
        if let Some(recording) = parsed(&value) {
            read_everything(&recording, &whole);
        }
    }
}

fn parsed(value: &Value) -> Option<Recording> {
    read::parse(value.to_string().as_bytes(), "recording.json".as_ref()).ok()
}
