//! Policy studies: several traces, parameters, scripts, and the report of a trace.

use std::fs;

use crate::tool::Place;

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
