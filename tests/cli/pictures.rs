//! The PNG files in the folder of a report.

use std::fs;

use crate::tool::{Ending, Place};

#[test]
fn the_first_plot_is_always_a_png_file_and_the_others_on_request() {
    let place = Place::with("{ keys: { count: 100 }, phases: [ save: { keys: all } ] }");
    let plots = |format: &str| {
        let files = fs::read_dir(place.out().join("plots")).unwrap().flatten();
        files
            .filter(|file| file.path().extension().unwrap() == format)
            .count()
    };
    let answer = || fs::read(place.out().join("answer.png")).unwrap();
    Ending::of(&mut place.run()).must_be(0, &[]);
    assert!(answer().starts_with(b"\x89PNG"));
    assert_eq!(plots("png"), 0);

    // An earlier run had a plot of errors, which this one does not have. The other files are the user's.
    let files = ["errors.svg", "errors.png", "search.svg", "search.png"]
        .map(|file| place.out().join("plots").join(file));
    let plot = place.text("out/plots/latency_by_percentile.svg");
    for (file, text) in files
        .iter()
        .zip([plot.as_bytes(), &answer(), b"<svg/>", b"mine"])
    {
        fs::write(file, text).unwrap();
    }
    Ending::of(place.run().arg("--png")).must_be(0, &["Removed", "plots/errors.svg"]);
    assert_eq!(files.map(|file| file.exists()), [false, false, true, true]);
    assert_eq!(plots("png"), plots("svg"));

    // A later run without the option must not leave the pictures of the earlier one.
    let latencies = || fs::read(place.out().join("plots/latency_by_percentile.png")).unwrap();
    let earlier = (latencies(), answer());
    Ending::of(place.run().arg("--set=keys.count=200")).must_be(0, &[]);
    assert!(latencies() != earlier.0 && answer() != earlier.1);
}

#[test]
fn the_picture_of_a_gate_depends_on_its_verdict() {
    let place = Place::with("{ keys: { count: 100 }, phases: [ save: { keys: all } ] }");
    Ending::of(&mut place.run()).must_be(0, &[]);
    let [passed, failed] = [(0, 0), (1, 3)].map(|(errors, code)| {
        let line = format!("gate . --objective save.errors=={errors} --out gate");
        Ending::of(&mut crate::screen::command(&place.out(), &line)).must_be(code, &[]);
        fs::read(place.out().join("gate/answer.png")).unwrap()
    });
    assert!(passed != failed);
}
