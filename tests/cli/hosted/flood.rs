//! Survival on servers whose memory limit cannot be set, and figures that they hide.

use cachebench_model::recording::records::Recording;

use super::emulation::{Hosted, Service};
use super::{keys, phases, redis};
use crate::tool::Place;

/// Room for about 900 keys of 2,000 bytes, with the policy that most services have by default.
pub(super) const SMALL: &str = "--maxmemory 3mb --maxmemory-policy volatile-lru";

/// Runs the example on `url`, and checks that the workload had the size of the server and that LRU decided what is left.
pub(super) fn flood(url: &str, options: &str) -> Recording {
    let place = Place::with("");
    place.must_end(
        0,
        &format!(
            "run hosted_flood --set values.fixed=2000b --set timeouts.request=2m --out out --quiet --target {url} {options}"
        ),
    );
    let recording = place.recording();
    assert!(
        phases(&recording)
            .iter()
            .all(|phase| phase.errors.is_empty())
    );
    let survival = recording.variants[0].repetitions[0]
        .survival
        .as_ref()
        .unwrap();
    // 6,000 of 10,000 keys stand for a full server. The buffers of a few connections are a large part of this one.
    let left = survival.present as f64 / survival.written as f64;
    assert!((0.48..0.72).contains(&left), "{survival:?}");
    let share = |group: usize| {
        survival.groups[group].present as f64 / survival.groups[group].written as f64
    };
    assert!(share(0) > share(1) && share(2) > 0.9, "{survival:?}");
    recording
}

#[test]
fn the_flood_fits_each_service() {
    use Service::{MemoryDb, Memorystore, Nodes, RedisCloud, Serverless, Upstash, Zeros};
    let on = |service| {
        let Some(hosted) = Hosted::start(service, SMALL) else {
            return;
        };
        let recording = flood(&hosted.url, "");
        assert_eq!(keys(&hosted.server), [""; 0], "{service:?}");
        let repetition = &recording.variants[0].repetitions[0];
        let survival = repetition.survival.as_ref().unwrap();
        let evicted = repetition.samples.last().map(|last| last.evicted_keys);
        let gone = survival.written - survival.present;
        match service {
            Serverless | Zeros => assert_eq!(evicted, None, "{service:?}"),
            // The connection that looks up the keys can evict some more.
            _ => assert!(
                (gone / 2..=gone).contains(&evicted.unwrap()),
                "{service:?}: {evicted:?} of {gone}"
            ),
        }
        assert!(
            repetition
                .samples
                .iter()
                .all(|one| one.used_memory_bytes > 500_000)
        );
        let is_hidden = matches!(service, Serverless | RedisCloud | Zeros);
        assert_eq!(
            repetition.maxmemory_bytes,
            if is_hidden { 0 } else { 3 << 20 },
            "{service:?}"
        );
        let has_cpu = repetition.phases[0].server_cpu_s.is_some();
        assert_eq!(
            has_cpu,
            !matches!(service, Serverless | RedisCloud),
            "{service:?}"
        );
        assert_eq!(recording.server.run_id.is_empty(), service == Serverless);
    };
    std::thread::scope(|scope| {
        for service in [
            Nodes,
            MemoryDb,
            Memorystore,
            Serverless,
            RedisCloud,
            Upstash,
            Zeros,
        ] {
            scope.spawn(move || on(service));
        }
    });
}

/// The workload is scaled so that half of its keys fit, whatever their type. A key holds about 2,000 bytes, or 20,000 for the list.
#[test]
fn a_flood_of_collections_is_scaled_by_their_own_size_and_gets_a_ttl() {
    let Some(server) = redis(SMALL) else { return };
    for (keys, values) in [
        ("type: hash, elements: 10", "200b"),
        ("type: zset, elements: 40, ttl: 1h", "50b"),
        ("type: list, elements: 2000", "10b"),
    ] {
        let place = Place::with(&format!(
            "keys: {{ count: 1000, {keys} }}\nvalues: {values}\ncapacity: {{ keys: 500, scale: true }}\nphases: [ flood ]\nsurvival: {{}}"
        ));
        place.must_end(
            0,
            &format!(
                "run workload.yaml --out out --quiet --target {}",
                server.url()
            ),
        );
        let recording = place.recording();
        assert!(phases(&recording)[0].errors.is_empty(), "{keys}");
        let survival = recording.variants[0].repetitions[0]
            .survival
            .as_ref()
            .unwrap();
        let left = survival.present as f64 / survival.written as f64;
        assert!((0.4..0.65).contains(&left), "{keys}: {survival:?}");
    }
}

#[test]
fn the_error_of_lru_flood_names_the_example_that_runs_there() {
    for service in [Service::Nodes, Service::RedisCloud] {
        let Some(hosted) = Hosted::start(service, SMALL) else {
            return;
        };
        for allow in ["", "--allow config"] {
            let line = format!("run lru_flood --quiet --target {} {allow}", hosted.url);
            Place::with("")
                .must_end(2, &line)
                .must_be(2, &["hosted_flood"]);
        }
    }
}

#[test]
fn a_flood_needs_an_empty_server_with_a_limit_within_reach() {
    let run = |url: &str, options: &str, words: &[&str]| {
        let line = format!("run hosted_flood --quiet --target {url} {options}");
        Place::with("").must_end(2, &line).must_be(2, words);
    };
    for service in [Service::Nodes, Service::RedisCloud, Service::Upstash] {
        let Some(hosted) = Hosted::start(service, SMALL) else {
            return;
        };
        hosted.server.ask::<()>("SETEX session 1000 theirs");
        run(
            &hosted.url,
            "",
            &["fills the whole server", "--allow evict"],
        );
        assert_eq!(
            (hosted.server.calls("set"), keys(&hosted.server)),
            (0, vec!["session".to_owned()])
        );
    }
    let Some(hosted) = Hosted::start(Service::RedisCloud, "") else {
        return;
    };
    run(&hosted.server.url(), "", &["has no memory limit"]);
    run(
        &hosted.url,
        "--set capacity.up_to=200kb",
        &["without evicting", "capacity.up_to"],
    );
    assert!((150..200).contains(&hosted.server.calls("set")) && keys(&hosted.server).is_empty());
}

#[test]
fn existing_keys_are_never_used_to_fill_a_server() {
    let line = "check hosted_flood --set keys.existing=true --set phases=[read] --target redis://127.0.0.1:1";
    Place::with("")
        .must_end(2, line)
        .must_be(2, &["keys of its own"]);
}

#[test]
fn a_service_that_rejects_writes_is_full_at_the_first_rejection() {
    let Some(hosted) = Hosted::start(Service::Upstash, "--maxmemory 2mb") else {
        return;
    };
    let place = Place::with("");
    place.must_end(
        0,
        &format!(
            "run hosted_flood --set settle=0s --out out --quiet --target {}",
            hosted.url
        ),
    );
    let recording = place.recording();
    let rejected: Vec<bool> = phases(&recording)
        .iter()
        .map(|phase| !phase.errors.is_empty())
        .collect();
    assert_eq!(rejected, [false, false, true]);
}

#[test]
fn a_flood_that_evicted_nothing_says_so() {
    let Some(server) = redis("") else { return };
    let place =
        Place::with("keys: { count: 100 }\nphases: [ flood: { name: fill } ]\nsurvival: {}\n");
    let ending = place.must_end(
        0,
        &format!(
            "run workload.yaml --out out --quiet --target {}",
            server.url()
        ),
    );
    assert!(
        ending.stdout.contains("evicted nothing"),
        "{}",
        ending.stdout
    );
    assert!(
        place
            .recording()
            .warning_sentences()
            .iter()
            .any(|one| one.contains("scale: true"))
    );
}

#[test]
fn serverless_gets_no_command_with_keys_of_several_slots() {
    let Some(hosted) = Hosted::start(Service::Serverless, "") else {
        return;
    };
    let place = Place::with(
        "keys: { count: 50 }\nphases: [ save, mix: { operations: { mget: 50%, \"SET user:{key} 1\": 50% }, count: 40 } ]\n",
    );
    place.must_end(
        0,
        &format!(
            "run workload.yaml --out out --quiet --target {}",
            hosted.url
        ),
    );
    let recording = place.recording();
    let mix = &phases(&recording)[1];
    assert!(
        mix.errors.is_empty() && mix.hits > 0 && mix.misses == 0,
        "{:?}",
        mix.errors
    );
    assert_eq!(keys(&hosted.server), [""; 0]);
}

#[test]
fn serverless_gets_the_mget_of_a_log_split_by_slot() {
    let Some(hosted) = Hosted::start(Service::Serverless, "") else {
        return;
    };
    let place =
        Place::with("phases: [ replay: { file: log.txt, format: monitor, on_miss: nothing } ]\n");
    let log = [r#""SET" "a" "1""#, r#""MGET" "a" "b""#]
        .map(|line| format!("1700000000.000001 [0 127.0.0.1:1] {line}\n"));
    std::fs::write(place.folder().join("log.txt"), log.concat()).unwrap();
    place.must_end(
        0,
        &format!(
            "run workload.yaml --out out --quiet --target {}",
            hosted.url
        ),
    );
    let recording = place.recording();
    let replay = &phases(&recording)[0];
    assert_eq!((replay.hits, replay.misses, replay.errors.len()), (1, 1, 0));
    assert_eq!(keys(&hosted.server), [""; 0]);
}
