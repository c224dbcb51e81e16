//! The pages that variants and runs leave to each other on a running memcached.

use std::io::Write as _;
use std::net::TcpStream;

use cachebench_model::recording::records::Recording;

use super::run;
use crate::common::memcached::Memcached;
use crate::common::wait::wait_until;
use crate::tool::Place;

/// The values of each variant fit into an empty server of 16 MiB, but those of the first one take 14 pages.
const SIZES: &str = "name: p\nkeys: { count: 6000 }\nphases:\n  - save: { pipeline: 64 }\n  - read: { pipeline: 64 }\n\
    compare: { values: [2000b, 1000b, 500b] }\n";

fn hits(recording: &Recording) -> Vec<u64> {
    let repetitions = recording.variants.iter().flat_map(|one| &one.repetitions);
    repetitions.map(|one| one.phases[1].hits).collect()
}

#[track_caller]
fn assert_warns(recording: &Recording, words: &str) {
    let warnings = &recording.warning_sentences();
    assert!(
        warnings.iter().any(|one| one.contains(words)),
        "{warnings:?}"
    );
}

fn write_theirs(server: &Memcached, count: u32, bytes: usize) {
    let value = "x".repeat(bytes);
    let writes: String = (0..count)
        .map(|key| format!("ms theirs-{key} {bytes} q\r\n{value}\r\n"))
        .collect();
    server.ask(&format!("{writes}mn\r\n"), "MN");
}

#[test]
fn each_variant_gets_the_pages_of_the_one_before() {
    for protocol in ["meta", "binary"] {
        let Some(server) = Memcached::start("-m 16 -o slab_automove=0") else {
            return;
        };
        let options = format!(
            "--target {}?protocol={protocol} --set repeat=2",
            server.url()
        );
        let recording = run(SIZES, &options);
        assert_eq!(hits(&recording), [6000; 6], "{protocol}");
        assert_warns(&recording, "the run leaves 3 pages");
        assert_eq!(server.stat("slab_global_page_pool"), 13);
    }
}

#[test]
fn pages_are_returned_from_among_the_keys_of_others() {
    let Some(server) = Memcached::start("-m 18 -o slab_automove=0") else {
        return;
    };
    write_theirs(&server, 600, 2000);
    let recording = run(SIZES, &format!("--target {} --allow evict", server.url()));
    assert_eq!(hits(&recording), [6000; 3]);
    assert_warns(&recording, "the run leaves 2 pages");
    assert_eq!(server.stat("curr_items"), 600);
}

/// During `slabs reassign`, memcached deletes an item that a client is still reading after about a second, to free its page.
#[test]
fn no_page_is_moved_while_a_slow_client_reads_a_key_of_others() {
    let Some(server) = Memcached::start("-m 16 -o slab_automove=0") else {
        return;
    };
    write_theirs(&server, 1, 100_000);
    let mut reader = TcpStream::connect(("127.0.0.1", server.port)).unwrap();
    // Between separate commands, the server can wait for a full socket without holding any reply.
    let command = format!("get{}\r\n", " theirs-0".repeat(200));
    reader.write_all(command.as_bytes()).unwrap();
    wait_until("the server holds replies back", || {
        server.stat("response_obj_count") > 1
    });
    let workload = "name: p\nkeys: { count: 50 }\nvalues: { fixed: 100000b }\nphases: [ save ]\n";
    let recording = run(workload, &format!("--target {}", server.url()));
    assert_warns(&recording, "could have cost other applications' keys");
    assert_eq!(
        ["curr_items", "slabs_moved"].map(|name| server.stat(name)),
        [1, 0]
    );
}

#[test]
fn pages_that_a_repetition_has_filled_and_emptied_were_not_withheld_from_it() {
    let Some(server) = Memcached::start("-m 4 -o no_slab_reassign") else {
        return;
    };
    let workload = "name: p\nkeys: { count: 6000 }\nvalues: { fixed: 1000b }\nrepeat: 2\nphases:\n  - save: { pipeline: 64 }\n  \
        - mix: { operations: del, order: sequential, count: 6000, pipeline: 64 }\n";
    let recording = run(workload, &format!("--target {}", server.url()));
    assert!(server.stat("evictions") > 0);
    let about_pages = recording
        .warning_sentences()
        .into_iter()
        .filter(|one| one.contains("size classes"));
    assert_eq!(about_pages.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn nothing_is_ranked_if_pages_cannot_be_returned() {
    let servers = ["-m 8 -o no_slab_reassign", "-m 8"].map(Memcached::start);
    let [Some(used), Some(new)] = servers else {
        return;
    };
    let small = "name: p\nkeys: { count: 6000 }\nvalues: { fixed: 1000b }\nphases: [ save: { pipeline: 64 } ]\n";
    assert_warns(
        &run(small, &format!("--target {}", used.url())),
        "the run leaves 7 pages",
    );

    let place = Place::with(&format!(
        "name: p\nkeys: {{ count: 2000 }}\nvalues: {{ fixed: 2000b }}\nphases:\n  - save: {{ pipeline: 64 }}\n  - read: {{ pipeline: 64 }}\n\
         compare: {{ target: ['{}', '{}'] }}\n",
        used.url(),
        new.url()
    ));
    let ending = place.must_end(0, "run workload.yaml --out out");
    let answer = ending
        .stdout
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        answer.contains("so none is ranked") && !answer.contains("had the highest"),
        "{answer}"
    );
    assert_warns(&place.recording(), "held 7 of its 8 pages");
}
