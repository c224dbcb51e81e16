//! What runs with many keys need: the forms of `survival.csv`, and the memory and disk space that `check` announces.

use std::fs::{self, File};
use std::io::read_to_string;
use std::process::{Command, Stdio};

use crate::tool::{Ending, Place, cachebench, through};

fn tables(place: &Place) -> Vec<String> {
    let files = fs::read_dir(place.out()).expect("the results").flatten();
    let names = files.map(|file| file.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.contains("survival")).collect()
}

#[test]
fn the_survival_table_is_compressed_or_left_out() {
    let place =
        Place::with("{ keys: { count: 3000 }, phases: [ save: { keys: 0..100 } ], survival: {} }");
    let run = |form: &str| {
        let set = format!("--set=survival.csv={form}");
        Ending::of(place.run().arg(set)).must_be(0, &[]);
        tables(&place)
    };
    let open = |name: &str| File::open(place.out().join(name)).unwrap();
    assert_eq!(run("plain"), ["survival.csv"]);
    let plain = read_to_string(open("survival.csv")).unwrap();
    assert_eq!(plain.lines().count(), 3001);
    let baseline = place.folder().join("baseline.json");
    fs::copy(place.out().join("recording.json"), &baseline).unwrap();

    assert_eq!(run("gzip"), ["survival.csv.gz"]);
    let gzip = flate2::read::GzDecoder::new(open("survival.csv.gz"));
    assert_eq!(read_to_string(gzip).unwrap(), plain);
    assert_eq!(run("zstd"), ["survival.csv.zst"]);
    let zstd = zstd::Decoder::new(open("survival.csv.zst")).unwrap();
    assert_eq!(read_to_string(zstd).unwrap(), plain);

    assert_eq!(run("none"), [""; 0]);
    Ending::of(cachebench().arg("report").arg(place.out())).must_be(0, &[]);
    assert_eq!(tables(&place), [""; 0]);
    // The form of the table does not make it another workload.
    let mut gate = cachebench();
    gate.current_dir(place.folder())
        .arg("gate")
        .arg(place.out());
    Ending::of(gate.arg("--baseline").arg(baseline)).must_be(0, &[]);
}

/// Runs `command` and returns its peak resident memory in bytes, as the kernel has counted it.
#[allow(clippy::zombie_processes, reason = "wait4 waits for it")]
fn peak_memory(command: &mut Command) -> f64 {
    // scripts/test.sh disables transparent huge pages. This test needs the default, under which the RSS is higher.
    command.env_remove("MIMALLOC_ALLOW_THP");
    let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    let (process, mut status) = (child.expect("cachebench runs").id().cast_signed(), 0);
    // SAFETY: `rusage` consists of integers, and wait4 writes only to `status` and `usage`.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::wait4(process, &raw mut status, 0, &raw mut usage);
        usage
    };
    assert_eq!(status, 0);
    let unit = if cfg!(target_os = "macos") {
        1.0
    } else {
        1024.0
    };
    usage.ru_maxrss as f64 * unit
}

#[test]
fn check_announces_the_memory_and_the_files_of_a_run() {
    let place = Place::with(
        "{ keys: { count: 200k }, values: { fixed: 8000b }, phases: [ save: { keys: 0..20000, pipeline: 8 } ], \
         survival: { groups: { first: 0..50000 } } }",
    );
    let check = Ending::of(
        cachebench()
            .args(["check", "--output-format=json"])
            .arg(place.workload()),
    );
    let check: serde_json::Value = serde_json::from_str(&check.stdout).unwrap();
    let announced = |name: &str| check["files"][0]["needs"][name].as_f64().unwrap();

    let memory = peak_memory(&mut place.run()) / announced("memory_bytes");
    assert!((0.7..1.4).contains(&memory), "{memory}");
    let table = fs::metadata(place.out().join("survival.csv"))
        .unwrap()
        .len();
    let table = table as f64 / announced("survival_csv_bytes");
    assert!((0.97..1.03).contains(&table), "{table}");
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "macOS refuses `ulimit -v`")]
fn check_warns_of_a_run_that_does_not_fit_into_memory() {
    let place =
        Place::with("{ keys: { count: 100M }, phases: [ save: { keys: 0..10 } ], survival: {} }");
    let mut limited = Command::new("sh");
    limited.args(["-c", r#"ulimit -v 2621440 && exec "$@""#, "sh"]);
    let check = Ending::of(&mut through(
        limited,
        cachebench().arg("check").arg(place.workload()),
    ));
    check.must_be(0, &["can get only 2.5", "remove `survival`"]);
    for line in ["memory    about 3.9", "GiB for survival.csv"] {
        assert!(check.stdout.contains(line), "{}", check.stdout);
    }
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "macOS refuses `ulimit -v`")]
fn survival_of_more_keys_than_a_memory_cap_allows_is_refused() {
    let place =
        Place::with("{ keys: { count: 100M }, phases: [ save: { keys: 0..10 } ], survival: {} }");
    let (run, simulate) = (
        place.run(),
        place.command("simulate workload.yaml --capacity 5"),
    );
    for (option, command) in [("-v", &run), ("-d", &run), ("-v", &simulate)] {
        let mut limited = Command::new("sh");
        limited.current_dir(place.folder());
        limited.args([
            "-c",
            &format!(r#"ulimit {option} 2621440 && exec "$@""#),
            "sh",
        ]);
        Ending::of(&mut through(limited, command))
            .must_be(2, &["`ulimit` allows only 2.5", "remove `survival`"]);
    }
}

/// Runs `line` in `place` under `ulimit -v`.
fn within_mib(mib: u64, place: &Place, line: &str) -> Ending {
    let mut limited = Command::new("sh");
    limited.current_dir(place.folder());
    let script = format!(r#"ulimit -v {} && exec "$@""#, mib << 10);
    limited.args(["-c", &script, "sh"]);
    Ending::of(&mut through(limited, &place.command(line)))
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "macOS refuses `ulimit -v`")]
fn a_flood_is_refused_only_if_it_does_not_fit() {
    let place = Place::with(
        "{ keys: { hot: { count: 100 }, batch: { count: 40M } }, values: 100b, capacity: 10gb, policy: allkeys-lru, \
         phases: [ save: { keys: hot }, flood: { keys: batch } ] }",
    );
    for line in ["simulate workload.yaml --sample 100%", "run workload.yaml"] {
        within_mib(400, &place, line).must_be(2, &["needs at least", "allows only 400 MiB"]);
        let smaller = format!("{line} --set keys.batch.count=20k");
        within_mib(400, &place, &smaller).must_be(0, &[]);
    }
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "macOS refuses `ulimit -v`")]
fn a_failed_allocation_ends_with_its_cause() {
    // Keys with a TTL are not certain to be held, so this run starts.
    let place = Place::with("{ keys: 1000, values: 1mb, phases: [ save: { ttl: 1h } ] }");
    within_mib(400, &place, "run workload.yaml")
        .must_be(2, &["more memory than the 400 MiB that `ulimit` allows"]);
}
