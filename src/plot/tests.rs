//! Tests that the SVG of every plot is well-formed, contains all names, is reproducible, and has no overlapping or cut
//! text.

use std::sync::LazyLock;

use super::svg_checks::{check_layouts, elements, readings};
use super::theme::Ink;
use super::{Plot, all};
use cachebench_model::plan::{Action, KeyDistribution, Load, Operation};
use cachebench_model::recording::fixture;
use cachebench_model::recording::records::{Bucket, ClusterRecord, Recording, VariantRecord};

fn pictures() -> Vec<(&'static str, Recording)> {
    let mut many = fixture::lru_flood();
    let variants: Vec<_> = many.variants.iter().cycle().take(11).cloned().collect();
    many.variants = variants;
    let mut one = fixture::lru_flood();
    one.variants.truncate(1);
    let mut clusters = fixture::failover();
    let variants: Vec<_> = clusters.variants.iter().cycle().take(4).cloned().collect();
    clusters.variants = variants;
    vec![
        ("failover", fixture::failover()),
        ("clusters", clusters),
        ("lru_flood", fixture::lru_flood()),
        ("zipf_read", fixture::zipf_read()),
        ("ramp", fixture::ramp()),
        ("shop", fixture::shop()),
        ("hostile", fixture::hostile()),
        ("many cells", many),
        ("one cell", one),
    ]
}

/// A plot of one of the [`pictures`].
struct Drawn {
    name: String,
    plot: Plot,
}

/// All plots of the [`pictures`]. They are drawn once for all tests, because that takes seconds without optimizations.
static DRAWN: LazyLock<Vec<Drawn>> = LazyLock::new(|| {
    let plots_of = |(name, recording): (&'static str, Recording)| {
        let plots = all(&recording);
        plots.into_iter().map(move |plot| Drawn {
            name: format!("{name}: {}", plot.name),
            plot,
        })
    };
    pictures().into_iter().flat_map(plots_of).collect()
});

#[test]
fn every_recording_gets_its_plots() {
    let names = |recording: &Recording| {
        all(recording)
            .iter()
            .map(|plot| plot.name)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        names(&fixture::lru_flood()),
        [
            "survival_by_insertion",
            "survival_by_last_access",
            "survival_by_popularity",
            "differences",
            "latency_by_percentile",
            "latency_over_time",
            "timeline",
            "memory"
        ]
    );
    assert_eq!(
        names(&fixture::zipf_read()),
        [
            "latency_by_percentile",
            "latency_over_time",
            "timeline",
            "memory"
        ]
    );
    assert_eq!(
        names(&fixture::failover()),
        [
            "latency_by_percentile",
            "latency_over_time",
            "timeline",
            "errors",
            "node_load",
            "slot_heat",
            "memory"
        ]
    );
    assert_eq!(
        names(&fixture::ramp()),
        [
            "knee",
            "latency_by_percentile",
            "latency_over_time",
            "timeline",
            "memory"
        ]
    );
    assert_eq!(names(&fixture::nothing()), [""; 0]);
}

/// Without merging, the slot heatmap would have a rectangle for each slot and time slice, and its file 1.4 MB.
#[test]
fn svg_files_stay_small() {
    for Drawn { name, plot, .. } in DRAWN.iter() {
        let size = plot.svg.for_file().len();
        let most = if plot.name == "slot_heat" {
            100_000
        } else {
            400_000
        };
        assert!(size < most, "{name}, {}: {size} bytes", plot.name);
    }
    assert!(DRAWN.iter().any(|one| one.plot.name == "slot_heat"));
}

#[test]
fn labels_and_lines_stay_in_their_places() {
    for one in DRAWN.iter() {
        check_layouts(&one.name, &one.plot.svg);
    }
}

#[test]
fn the_pointer_finds_the_values_of_the_recording() {
    let recording = fixture::lru_flood();
    let svg = super::survival_by_insertion::draw(&recording).unwrap();
    let bar = &readings(&svg)[0]["spots"][0];
    let ranges = recording.variants[0].repetitions.iter();
    let ranges: Vec<&Bucket> = ranges
        .map(|one| &one.survival.as_ref().unwrap().by_insertion[0])
        .collect();
    let present = ranges.iter().map(|range| range.present).sum::<u64>() as f64;
    let share = present / (ranges[0].to * ranges.len() as u64) as f64;
    assert_eq!(
        bar["title"],
        format!("keys 0 to {} (read)", ranges[0].to - 1)
    );
    assert_eq!(
        bar["values"][0][1],
        cachebench_model::stats::format::percent(share)
    );
}

/// Each variant in turn is the only one with data. Then no plot may have the colour of another.
#[test]
fn a_variant_has_its_colour_in_every_plot() {
    let whole = fixture::lru_flood();
    for kept in [1, 4] {
        let mut recording = whole.clone();
        for (index, variant) in recording.variants.iter_mut().enumerate() {
            variant.repetitions.truncate(usize::from(index == kept));
        }
        for plot in all(&recording) {
            let drawn = plot.svg.layouts();
            let series = (0..super::theme::SERIES)
                .filter(|series| drawn.contains(Ink::Series(*series).colour()));
            assert_eq!(series.collect::<Vec<_>>(), [kept], "{}", plot.name);
        }
    }
}

#[test]
fn the_nodes_are_ranked_by_their_share() {
    let mut recording = fixture::failover();
    let requests =
        [("a", 100), ("b", 300), ("idle", 0)].map(|(node, count)| (node.to_owned(), count));
    recording.variants[0].repetitions[0].phases[1].cluster = Some(ClusterRecord {
        requests_by_node: requests.into(),
        ..ClusterRecord::default()
    });
    let svg = super::node_shares::draw(&recording).unwrap();
    check_layouts("node_shares", &svg);
    let bars = readings(&svg).pop().unwrap()["spots"].take();
    let bars: Vec<_> = bars
        .as_array()
        .unwrap()
        .iter()
        .map(|bar| [&bar["title"], &bar["values"][0][1]])
        .collect();
    assert_eq!(bars, [["b", "75%"], ["a", "25%"], ["idle master", "0%"]]);
}

#[test]
fn plots_and_rows_that_show_nothing_are_left_out() {
    let mut recording = fixture::lru_flood();
    assert!(text_of(&recording, "timeline").contains("evictions/s"));
    for repetition in recording
        .variants
        .iter_mut()
        .flat_map(|variant| &mut variant.repetitions)
    {
        repetition
            .samples
            .iter_mut()
            .for_each(|sample| sample.evicted_keys = 0);
        let survival = repetition.survival.as_mut().unwrap();
        let ranges = survival
            .by_insertion
            .iter_mut()
            .chain(&mut survival.by_last_access);
        ranges.for_each(|range| range.present = range.to - range.from);
    }
    assert!(!text_of(&recording, "timeline").contains("evictions/s"));
    assert!(
        all(&recording)
            .iter()
            .all(|plot| !plot.name.starts_with("survival"))
    );
}

#[test]
fn every_name_is_shown() {
    let recording = fixture::lru_flood();
    for plot in all(&recording) {
        let words: Vec<String> = elements(&plot.svg)
            .into_iter()
            .filter(|one| one.name == "text")
            .map(|one| one.text.trim().to_owned())
            .collect();
        for variant in &recording.variants {
            assert!(
                words.contains(&variant.label),
                "{} does not name {}",
                plot.name,
                variant.label
            );
        }
        assert!(
            words.iter().any(|word| word.contains("lru_flood")),
            "{} does not name the workload",
            plot.name
        );
    }
    let insertion = super::survival_by_insertion::draw(&recording).unwrap();
    for words in [
        "read 67%",
        "unread 0%",
        "flooded 100%",
        "not written",
        "evicted",
    ] {
        assert!(insertion.contains(words), "no {words:?}");
    }
}

#[test]
fn the_same_recording_gives_the_same_plots() {
    let again = pictures().into_iter().flat_map(|(_, recording)| {
        let text = serde_json::to_string(&recording).unwrap();
        all(&serde_json::from_str(&text).unwrap())
    });
    let again: Vec<Plot> = again.collect();
    assert_eq!(again.len(), DRAWN.len());
    for (one, again) in DRAWN.iter().zip(&again) {
        assert_eq!(one.plot, *again, "{}", one.name);
    }
}

/// A plot that ignored the numbers in a recording would pass all other tests. So this test changes the numbers and
/// expects a different SVG.
#[test]
fn different_figures_give_different_plots() {
    let recording = fixture::lru_flood();
    let mut other = recording.clone();
    for repetition in &mut other.variants[0].repetitions {
        let survival = repetition.survival.as_mut().unwrap();
        let empty = |bucket: &mut Bucket| bucket.present = 0;
        survival.by_insertion.iter_mut().for_each(empty);
        survival.by_last_access.iter_mut().for_each(empty);
        survival.by_popularity.iter_mut().for_each(empty);
        survival.groups.iter_mut().for_each(|one| one.present = 0);
        repetition.timeline.iter_mut().for_each(|interval| {
            interval.operations /= 2;
            interval.latencies.truncate(1);
        });
        repetition
            .samples
            .iter_mut()
            .for_each(|sample| sample.keys /= 2);
        repetition
            .phases
            .iter_mut()
            .for_each(|phase| phase.latency = other_latency());
    }
    for (before, after) in all(&recording).iter().zip(all(&other)) {
        assert_ne!(before.svg, after.svg, "{}", before.name);
    }
}

fn other_latency() -> cachebench_model::recording::records::Latency {
    let mut histogram = hdrhistogram::Histogram::new(3).unwrap();
    histogram.record_n(7_000_000, 1000).unwrap();
    cachebench_model::recording::records::Latency::of(&histogram)
}

/// A corrupt recording may contain extreme numbers, lists of different lengths, and histograms that end early.
#[test]
fn corrupt_recordings_are_drawn_without_panic() {
    let mut recording = fixture::lru_flood();
    for (number, variant) in recording.variants.iter_mut().enumerate() {
        for repetition in &mut variant.repetitions {
            let wild = [f64::MAX, -1.0, 0.0, f64::MIN_POSITIVE, 1e18, -1e300][number];
            repetition.timeline.iter_mut().for_each(|interval| {
                (interval.at_s, interval.length_s, interval.phase) = (wild, wild, usize::MAX)
            });
            repetition.samples.iter_mut().for_each(|sample| {
                (sample.at_s, sample.used_memory_bytes, sample.keys) = (wild, u64::MAX, u64::MAX)
            });
            repetition
                .phases
                .iter_mut()
                .for_each(|phase| (phase.started_s, phase.elapsed_s) = (wild, wild));
            repetition.phases.truncate(number % 3);
            repetition
                .phases
                .iter_mut()
                .for_each(|phase| phase.latency.histogram.truncate(number * 40));
            if let Some(survival) = &mut repetition.survival {
                survival.by_insertion.iter_mut().for_each(|bucket| {
                    (bucket.from, bucket.present) = (u64::MAX - bucket.from, u64::MAX)
                });
                survival.by_last_access.reverse();
            }
        }
    }
    for plot in all(&recording) {
        assert!(!plot.svg.contains("NaN"), "{}", plot.name);
        elements(&plot.svg);
    }
}

fn text_of(recording: &Recording, name: &str) -> String {
    let plots = all(recording);
    words(plots.iter().find(|plot| plot.name == name).unwrap())
}

/// Returns the texts in a plot, one per line.
fn words(plot: &Plot) -> String {
    let texts = elements(&plot.svg).into_iter().map(|one| one.text);
    texts.collect::<Vec<_>>().join("\n")
}

/// The plots have ten variants whose names differ only in the last word, as with `compare: { maxmemory-samples: [1, 2,
/// …] }`.
#[test]
fn many_variants_stay_distinguishable() {
    let mut recording = fixture::lru_flood();
    let first = recording.variants[0].clone();
    recording.variants = (1..=10)
        .map(|samples| VariantRecord {
            label: format!("maxmemory-policy allkeys-lru, maxmemory-samples {samples}"),
            ..first.clone()
        })
        .collect();
    for plot in all(&recording) {
        let words = words(&plot);
        for samples in 1..=10 {
            let is_named = words
                .lines()
                .any(|line| line.trim().ends_with(&format!(" {samples}")));
            assert!(is_named, "{} does not tell {samples}: {words}", plot.name);
        }
    }
}

#[test]
fn keys_inserted_after_misses_are_labelled_by_key_number() {
    let mut recording = fixture::lru_flood();
    let title = |recording: &Recording| text_of(recording, "survival_by_insertion");
    let mut save = Load::of(vec![Operation::set(false)], 0..10_000);
    for own in recording.experiment.plans_mut() {
        own.phases = fixture::ramp().first_plan().phases.clone();
    }
    for own in recording.experiment.plans_mut() {
        own.phases[0].action = Action::Load(save.clone());
    }
    assert!(title(&recording).contains("Survival by insertion order"));
    save.order = KeyDistribution::Uniform;
    for own in recording.experiment.plans_mut() {
        own.phases[0].action = Action::Load(save.clone());
    }
    assert!(title(&recording).contains("Survival by key number"));
}

#[test]
fn maxmemory_of_a_cluster_covers_all_nodes() {
    let mut recording = fixture::failover();
    let nodes = recording.variants[0].repetitions[0]
        .cluster
        .as_ref()
        .map_or(0, |cluster| cluster.nodes.len());
    assert!(nodes > 1);
    for one in &mut recording.variants[0].repetitions {
        one.maxmemory_bytes = 1 << 20;
    }
    assert!(text_of(&recording, "memory").contains(&format!("maxmemory × {nodes}")));
}

#[test]
fn a_fast_warm_up_does_not_set_the_axis_of_the_timeline() {
    let is_cut = |is_warm_up| {
        let mut recording = fixture::zipf_read();
        let yaml = format!(
            "keys: 9\nphases: [ read: {{ name: save, warm_up: {is_warm_up} }}, read: {{ name: mix }} ]"
        );
        for own in recording.experiment.plans_mut() {
            own.phases = cachebench_workload::parse(&yaml)
                .unwrap()
                .first()
                .phases
                .clone();
        }
        let timeline = &mut recording.variants[0].repetitions[0].timeline;
        for interval in timeline.iter_mut().filter(|interval| interval.phase == 0) {
            interval.operations *= 100;
        }
        super::timeline::draw(&recording)
            .unwrap()
            .how_to_read
            .contains("exceed an axis")
    };
    assert_eq!([true, false].map(is_cut), [true, false]);
}
