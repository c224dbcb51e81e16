//! Keys that memcached drops without counting them in `evictions`.

use super::{repetition, run};
use crate::common::memcached::Memcached;
use crate::common::wait::wait_until;

/// With `slab_automove=2`, each eviction of a large value takes a page from the small ones.
#[test]
fn keys_on_moved_pages_count_as_evicted() {
    let Some(server) = Memcached::start("-m 8 -o slab_automove=2") else {
        return;
    };
    let workload = "name: m\nkeys:\n  small: { count: 30k, values: { fixed: 100b } }\n  large: { count: 1500, values: { fixed: 5kb } }\n\
        phases:\n  - save: { name: before, keys: small, pipeline: 64 }\n  - save: { name: after, keys: large, rate: 1500/s }\n  - pause: 500ms\n\
        survival: { csv: none }\nclean_up: never\n";
    let recording = run(workload, &format!("--target {}", server.url()));
    let repetition = repetition(&recording, 0);
    let survival = repetition.survival.as_ref().unwrap();
    let (gone, evicted) = (
        survival.written - survival.present,
        repetition.samples.last().unwrap().evicted_keys,
    );
    assert!(server.stat("slabs_moved") > 0 && gone > 2000, "{gone}");
    assert!(evicted.abs_diff(gone) <= gone / 100, "{evicted} of {gone}");
    assert!(
        !recording
            .warning_sentences()
            .iter()
            .any(|one| one.contains("are gone")),
        "{:?}",
        recording.warning_sentences()
    );
}

#[test]
fn a_key_whose_value_extstore_has_dropped_has_not_survived() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("values");
    // The server can drop another page of its file after the run, for example while the test reads. The smallest possible page has
    // 259 of these values, which is within the tolerance below.
    let options = format!(
        "-m 16 -o ext_page_size=2,ext_wbuf_size=2,ext_path={}:32m",
        file.display()
    );
    let Some(server) = Memcached::start(&options) else {
        return;
    };
    wait_until("extstore has started", || server.stat("uptime") >= 3);
    let workload = "name: e\nkeys: { name: \"k{i}\", count: 8000 }\nvalues: { fixed: 8000b }\nclean_up: never\n\
        phases:\n  - flood: { rate: 2k/s, pipeline: 16 }\n  - pause: 2s\nsurvival: { csv: none }\n";
    let recording = run(workload, &format!("--target {}", server.url()));
    let is_readable = |key: &u32| {
        !server
            .ask(&format!("get cachebench:e:k{key}\r\n"), "END")
            .is_empty()
    };
    let readable = (0..8000).step_by(10).filter(is_readable).count() as u64 * 10;
    let repetition = repetition(&recording, 0);
    let present = repetition.survival.as_ref().unwrap().present;
    assert!(present.abs_diff(readable) < 400, "{present} and {readable}");
    let last = repetition.samples.last().unwrap();
    assert!(
        last.evicted_keys.abs_diff(8000 - present) < 400,
        "{last:?} and {present}"
    );
    assert_eq!(last.expired_keys, 0);
}
