//! Policy studies: several traces, parameters, scripts, and the report of a trace.

use std::fs;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use crate::common::wait_while_running;
use crate::tool::{Ending, Place};

/// A loop over 100 blocks in ARC's format, and a trace of cache2k that reads each of 50 keys twice in a row.
fn with_traces(workload: &str) -> Place {
    let place = Place::with(workload);
    let pairs = (0..100_u32).flat_map(|number| (number / 2).to_be_bytes());
    fs::write(place.folder().join("loop.lis"), "0 100 0 0\n".repeat(5)).unwrap();
    fs::write(
        place.folder().join("pairs.trace"),
        pairs.collect::<Vec<_>>(),
    )
    .unwrap();
    place
}

#[test]
fn each_trace_gets_its_share_and_a_broken_one_ends_no_other() {
    let place = with_traces("");
    let said = place
        .must_end(
            1,
            "simulate absent.lis loop.lis pairs.trace --capacity 10% --policy lru --out out",
        )
        .stdout;
    assert!(said.starts_with("1 trace could not be simulated"), "{said}");
    let expected = [
        "loop.lis,fifo,10% of the keys,10,,500,500,1.000000,",
        "loop.lis,lru,10% of the keys,10,,500,500,1.000000,",
        "pairs.trace,fifo,10% of the keys,5,,100,50,0.500000,",
        "pairs.trace,lru,10% of the keys,5,,100,50,0.500000,",
    ];
    assert_eq!(
        place
            .text("out/study.csv")
            .lines()
            .skip(1)
            .collect::<Vec<_>>(),
        expected
    );
}

#[test]
fn a_simulated_workload_names_any_policy() {
    let place = with_traces(
        "keys: 500\ncapacity: 50\ncompare: { policy: [ allkeys-lru-exact, 'slru:segments=1', sieve, ./policy.lua ] }\n\
        phases: [ read: { keys: zipfian, on_miss: set, count: 3000 } ]",
    );
    place.must_end(0, "init policy.lua");
    let said = place
        .must_end(0, "simulate workload.yaml --out out --output-format json")
        .stdout;
    let output: serde_json::Value = serde_json::from_str(&said).unwrap();
    let [lru, one_segment, sieve, script] =
        [0, 1, 2, 3].map(|index| output["caches"][index]["misses"].as_u64().unwrap());
    assert_eq!((one_segment, script), (lru, sieve));
    assert!(sieve < lru);
    place.must_end(2, "run workload.yaml");
}

#[test]
fn a_loop_is_explained_and_its_tied_winners_are_named() {
    let place = with_traces("");
    let said = place.must_end(0, "report loop.lis --out out").stdout;
    assert!(said.contains("lirs") && said.contains("99 keys"), "{said}");
    let said = place.must_end(0, "simulate loop.lis --policy lru,w-tinylfu,w-tinylfu:window=1% --capacity 60,80 --out tie").stdout;
    assert!(
        said.starts_with("w-tinylfu and w-tinylfu:window=1% had the highest hit ratio"),
        "{said}"
    );
}

#[test]
fn an_interrupted_study_keeps_its_finished_traces() {
    let cores = std::thread::available_parallelism().unwrap().get();
    if cores < 2 {
        return println!("SKIPPED: an interrupted study: it needs two cores");
    }
    let place = with_traces("");
    let keys: String = (0..1_000_000).map(|key| format!("k{key}\n")).collect();
    fs::write(place.folder().join("long.txt"), keys).unwrap();
    let policy = "local first, last, queue = 0, 0, {}
        function insert(key) last = last + 1; queue[last] = key; if key > 100 then for _ = 1, 1e6 do end end end
        function evict() first = first + 1; return queue[first] end
        function access() end
        remove = access";
    fs::write(place.folder().join("slow.lua"), policy).unwrap();
    // With so many caches, two traces are simulated at once. So when the warning about the last one appears, the first is finished.
    fs::write(place.folder().join("last.csv"), "key,colour\na,red\n").unwrap();
    let log = fs::File::create(place.folder().join("log")).unwrap();
    let sizes: Vec<_> = (0..cores).map(|index| (10 + index).to_string()).collect();
    let mut study = place.command(&format!(
        "simulate loop.lis long.txt last.csv --capacity {} --policy ./slow.lua --out out",
        sizes.join(",")
    ));
    let mut study = study.stdout(Stdio::piped()).stderr(log).spawn().unwrap();
    wait_while_running(&mut study, "the last trace has begun", || {
        place.text("log").contains("colour")
    });
    kill_process(Pid::from_child(&study), Signal::INT).unwrap();
    Ending::from(study.wait_with_output().unwrap()).must_be(130, &[]);
    let table = place.text("out/study.csv");
    assert!(
        table.contains("loop.lis,slow.lua") && !table.contains("long.txt"),
        "{table}"
    );
    assert!(
        place
            .text("out/report.html")
            .contains("interrupted before this trace was finished")
    );
}
