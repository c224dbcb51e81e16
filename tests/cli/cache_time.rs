//! Tests that `run` and `simulate` show a cache in its own time.

use crate::tool::Place;

/// With 500 uniform reads per second of 10,000 keys, the miss ratio after t seconds is e^(-t/20). It is 20% after 32.2 s.
const COLD_START: &str = "
target: { embedded: { nominal_rate: 500/s } }
keys: 10000
answer: cold.time_to_hit_ratio(80%)
phases: [ read: { name: cold, keys: uniform, on_miss: set, count: 40k } ]
expect:
  - cold.time_to_hit_ratio(80%) > 29s
  - cold.time_to_hit_ratio(80%) < 36s
  - cold.time_to_hit_ratio(99.9%) < 1h
";

#[test]
fn a_cold_start_lasts_as_long_as_the_formula_says() {
    for command in ["run", "simulate --policy lru --capacity 20000"] {
        let place = Place::with(COLD_START);
        let line = format!("{command} workload.yaml --out out");
        let ending = place.must_end(3, &line);
        assert!(
            ending.stdout.contains("never, because"),
            "{}",
            ending.stdout
        );
        let verdicts = place.recording().expectations;
        let held: Vec<bool> = verdicts.iter().map(|verdict| verdict.held).collect();
        assert_eq!(held, [true, true, false], "{command}");
        assert!(place.text("out/plots/moment.svg").contains("goal: 80%"));

        let table = place.text("out/timeline.csv");
        assert!(
            table
                .lines()
                .next()
                .unwrap()
                .ends_with(",cache_time_s,cache_length_s")
        );
        let last_row = table.lines().last().unwrap().rsplit(',').take(2);
        let end_s: f64 = last_row.map(|field| field.parse::<f64>().unwrap()).sum();
        assert!((end_s - 80.0).abs() < 1.0, "{command}: {end_s}");
    }
}

#[test]
fn a_cache_that_is_too_small_never_reaches_the_goal() {
    let place = Place::with(COLD_START.split("expect:").next().unwrap());
    let ending = place.must_end(
        0,
        "simulate workload.yaml --policy lru --capacity 1000,20000 --out out",
    );
    let words: Vec<&str> = ending.stdout.split_whitespace().collect();
    assert!(
        words
            .join(" ")
            .contains(" s with 20,000 keys, and never with 1,000 keys or less."),
        "{}",
        ending.stdout
    );
}
