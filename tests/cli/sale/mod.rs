//! The workloads that `plan` and `fit` write, and whether a plan comes true on a real server.

mod experiment;
mod shop;

use std::fmt::Write as _;
use std::fs;

use cachebench_stored::read::read;

use crate::common::Kind;
use crate::tool::Place;
use experiment::Experiment;
use shop::Shop;

/// Returns the hit ratio of the last phase of the recording in `folder`.
fn hit_ratio(place: &Place, folder: &str) -> f64 {
    let recording = read(&place.folder().join(folder)).unwrap();
    let phase = recording.variants[0].repetitions[0].phases.last().unwrap();
    phase.hits as f64 / (phase.hits + phase.misses) as f64
}

/// The rates are so low that a busy machine keeps them, and keys stay for about ten seconds, so that a delay hardly changes a hit. The
/// caches are so large that the connections and latency histograms of `cachebench run` hardly take room from keys. The test mostly waits.
#[test]
fn a_plan_comes_true_with_the_shop_and_with_its_workload() {
    // With a spare core, the load generator would poll the clock for minutes.
    #[cfg(target_os = "linux")]
    crate::common::stay_on_one_core();
    let experiment = Experiment {
        server: Kind::Redis,
        today: Shop {
            visitors_per_s: 20.0,
            pages: 8000,
            page_bytes: 5000,
            page_ttl_s: 300,
            session_ttl_s: 6,
            pause_s: 0.8,
            seed: 7,
        },
        today_bytes: 5 << 20,
        node_bytes: 18 << 20,
        warm_up_s: 25.0,
        measured_s: 40.0,
        sale_warm_up_s: 70.0,
        longer_s: 80,
        in_parallel: true,
    };
    let place = Place::with("");
    let Some(outcome) = experiment.run(place.folder()) else {
        return;
    };
    let workload = place.text("plan/sale.yaml");
    println!("{outcome:?}\n{workload}");
    let [low, _, high] = outcome.predicted;
    assert!(outcome.maxmemory_bytes > experiment.today_bytes);
    assert!((low..=high).contains(&outcome.shop));
    assert!((outcome.workload - outcome.shop).abs() <= 0.02);
    assert_eq!(outcome.exit_code, Some(0));
    for part in [
        "sale.misses <= ",
        "sale.page.hit_ratio >= ",
        "type: hash",
        "sliding: ",
        "ttl: 6s",
        "lifetime: ",
    ] {
        assert!(workload.contains(part), "{part}");
    }
    for word in ["page", "session", "cart"] {
        assert!(workload.contains(&format!("  {word}:")), "{word}");
    }
}

/// A log of 200 s, in which each of 200 pages is read every 10 s at random, and stored for 10 s after a miss. So half of the reads hit.
fn log() -> String {
    let (mut log, mut expires, mut random) = (String::from("OK\n"), [0; 200], 1_u64);
    for tick in 0..4000 {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let page = (random >> 33) as usize % expires.len();
        let time = format!(
            "{}.{:02}0000 [0 127.0.0.1:5]",
            1_700_000_000 + tick / 20,
            tick % 20 * 5
        );
        let key = format!("\"page:jane{page}@example.com\"");
        writeln!(log, "{time} \"GET\" {key}").unwrap();
        if expires[page] <= tick {
            expires[page] = tick + 200;
            let value = "secret".repeat(50);
            writeln!(log, "{time} \"SET\" {key} \"{value}\" \"EX\" \"10\"").unwrap();
        }
    }
    log
}

#[test]
fn fit_writes_the_traffic_without_its_data_and_overwrites_nothing() {
    let place = Place::with("");
    fs::write(place.folder().join("today.monitor"), log()).unwrap();
    place.must_end(0, "fit today.monitor --out my.yaml");
    let text = place.text("my.yaml");
    assert!(
        text.contains("ttl: 10s") && text.contains("fixed: 300b"),
        "{text}"
    );
    assert!(
        ["jane", "example", "secret"]
            .iter()
            .all(|word| !text.contains(word)),
        "{text}"
    );
    assert!(text.contains("\n  page:"), "{text}");
    place.must_end(
        0,
        "fit today.monitor --pattern-names=no --out nameless.yaml",
    );
    assert!(!place.text("nameless.yaml").contains("page"));
    place.must_end(0, "simulate my.yaml --capacity 1000 --policy lru --out out");
    let found = hit_ratio(&place, "out");
    assert!((found - 0.5).abs() < 0.02, "{found}\n{text}");

    let refused = place.must_end(2, "fit today.monitor --out my.yaml");
    refused.must_be(2, &["my.yaml exists already"]);
    assert_eq!(place.text("my.yaml"), text);
}

#[test]
fn the_small_sale_meets_the_prediction_and_an_edited_sale_is_kept() {
    let place = Place::with("");
    fs::write(place.folder().join("today.monitor"), log()).unwrap();
    fs::create_dir(place.folder().join("plan")).unwrap();
    fs::write(place.folder().join("plan/sale.yaml"), "# mine").unwrap();
    let planned = place.must_end(
        0,
        "plan today.monitor --traffic 3x --growth page:*=same --out plan",
    );
    planned.must_be(0, &["was renamed to plan/sale.old-1.yaml"]);
    assert_eq!(place.text("plan/sale.old-1.yaml"), "# mine");
    assert!(place.text("plan/sale.yaml").contains("  page:\n"));
    place.must_end(
        0,
        "run plan/sale-small.yaml --out out --set phases.sale.for=100s",
    );
    // With three times the reads, each miss is followed by three hits.
    let found = hit_ratio(&place, "out");
    assert!((found - 0.75).abs() < 0.02, "{found}");
}

#[test]
fn printed_commands_find_their_files_from_the_current_folder() {
    let place = Place::with("");
    fs::write(place.folder().join("today.monitor"), log()).unwrap();
    let folder = "Jo's $plans for the sale, in a folder whose name is longer than a line";
    for (line, out, count) in [
        ("plan today.monitor --traffic 3x --out", folder, 2),
        ("fit today.monitor --out", "today's traffic.yaml", 1),
    ] {
        let output = place.command(line).arg(out).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        let commands: Vec<&str> = text.split("cachebench run ").skip(1).collect();
        assert_eq!(commands.len(), count, "{text}");
        for command in commands {
            let arguments = command.split(['`', '\n']).next().unwrap();
            let status = std::process::Command::new("sh")
                .args(["-c", &format!("set -- {arguments}; test -f \"$1\"")])
                .current_dir(place.folder())
                .status();
            assert!(status.unwrap().success(), "{arguments}");
        }
    }
}
