//! The answer of every shipped example, on a smaller scale. Figures and their order are computed here from the raw counts.

use std::fs;
use std::path::Path;

use cachebench_loadgen::StopFlag;
use cachebench_model::recording::records::{PhaseRecord, Recording, Repetition};
use cachebench_model::stats::format::{count, percent, seconds, short};
use cachebench_report::Figures;
use cachebench_runner::NoObserver;
use cachebench_workload as workload;
use cachebench_workload::Changes;
use cachebench_workload::Edit;
use serde_json::{Value, json};

/// Divides counts from 200 on by `divisor`, and times in seconds by 4.
fn shrunk(text: &str, divisor: u64) -> String {
    let scaled = |word: &str, is_rate: bool| {
        let digits = word.trim_end_matches(char::is_alphabetic);
        let number: u64 = digits.parse().ok()?;
        Some(match &word[digits.len()..] {
            "k" if is_rate => (number * 100).to_string(),
            "k" => (number * 1000 / divisor).to_string(),
            "" if number >= 200 && !is_rate => (number / divisor).to_string(),
            "s" => format!("{}ms", number * 250),
            _ => return None,
        })
    };
    let words = text.split_inclusive(|letter: char| !letter.is_alphanumeric());
    let words = words.map(|piece| {
        let word = piece.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        let rest = &piece[word.len()..];
        scaled(word, rest == "/").map_or(piece.to_owned(), |word| word + rest)
    });
    words.collect()
}

struct Answered {
    recording: Recording,
    answer: String,
    /// Those of the JSON output.
    findings: Vec<Value>,
}

/// A shrunk example has less memory than an empty Redis needs.
const OWN_MEMORY: &str = "target.embedded.memory-like=none";

fn run(name: &str, divisor: u64, set: &[&str]) -> Answered {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("workloads/{name}.yaml"));
    let text = fs::read_to_string(&path).unwrap();
    let text = shrunk(text.split("\nexpect:").next().unwrap(), divisor);
    let overrides = Changes {
        edits: set.iter().map(|text| Edit::set("--set", text)).collect(),
        ..Changes::default()
    };
    let beside = |name: &str| Ok(fs::read_to_string(path.with_file_name(name)).unwrap());
    let plan = workload::resolve(
        path.to_str().unwrap(),
        &text,
        &overrides,
        &beside,
        &|_, _| Ok(None),
    )
    .map(|resolved| resolved.experiment);
    let mut plan = plan.unwrap_or_else(|problems| panic!("{problems}"));
    for own in plan.plans_mut() {
        (own.repeat, own.capacity_tolerance) = (1, 1.0);
    }
    let mut recording = crate::common::run_plan(&plan, &mut NoObserver, &StopFlag::new()).unwrap();
    crate::one_screen::must_fit(&recording);
    // Other tests keep the machine busy, and the answer would then leave the speed out.
    let repetitions = recording
        .variants
        .iter_mut()
        .flat_map(|one| &mut one.repetitions);
    repetitions
        .flat_map(|one| &mut one.phases)
        .for_each(|phase| phase.client_delayed_s = 0.0);
    let answer = Figures::new(&recording).answer;
    assert!(answer.chars().count() <= 7 * 80, "{answer}");
    crate::one_answer::must_agree(&recording);
    let findings = findings_of(&recording);
    Answered {
        recording,
        answer,
        findings,
    }
}

pub(crate) fn findings_of(recording: &Recording) -> Vec<Value> {
    let place = crate::tool::Place::with("");
    cachebench_files::write::write_recording(recording, place.folder()).unwrap();
    let output = place.must_end(0, "report . --output-format json").stdout;
    let output: Value = serde_json::from_str(&output).unwrap();
    output["findings"].as_array().unwrap().clone()
}

fn phase<'a>(repetition: &'a Repetition, name: &str) -> &'a PhaseRecord {
    repetition
        .phases
        .iter()
        .find(|one| one.name == name)
        .unwrap()
}

fn hits(repetition: &Repetition, name: &str) -> f64 {
    let phase = phase(repetition, name);
    phase.hits as f64 / (phase.hits + phase.misses) as f64
}

fn hits_of(repetition: &Repetition, name: &str, space: &str) -> f64 {
    let reads = phase(repetition, name).reads_by_space[space];
    reads.hits as f64 / (reads.hits + reads.misses) as f64
}

fn busiest(repetition: &Repetition, name: &str) -> String {
    let requests = phase(repetition, name)
        .cluster
        .as_ref()
        .unwrap()
        .requests_by_node
        .values();
    percent(*requests.clone().max().unwrap() as f64 / requests.sum::<u64>() as f64)
}

fn failed(repetition: &Repetition) -> u64 {
    let phases = repetition.phases.iter();
    phases
        .map(|one| one.errors.values().sum::<u64>() + one.in_flight)
        .sum()
}

/// The time until the keys of all masters were served again.
fn outage_s(repetition: &Repetition) -> f64 {
    let outages = repetition.outages();
    let after_events = outages
        .list
        .iter()
        .filter_map(|outage| Some(outage.at_s - outage.event_s? + outage.recovery_s()));
    after_events.fold(0.0, f64::max)
}

impl Answered {
    fn only(&self) -> &Repetition {
        &self.recording.variants[0].repetitions[0]
    }

    fn each(&self) -> impl Iterator<Item = (&str, &Repetition)> {
        let variants = self.recording.variants.iter();
        variants.map(|one| (one.label.as_str(), &one.repetitions[0]))
    }

    #[track_caller]
    fn has(&self, parts: impl IntoIterator<Item: AsRef<str>>) {
        let mut rest = self.answer.as_str();
        for part in parts {
            let part = part.as_ref();
            let found = rest.split_once(part);
            rest = found
                .unwrap_or_else(|| {
                    panic!("`{part}` is missing or out of order in: {}", self.answer)
                })
                .1;
        }
    }

    /// The finding that answers the question has the variants with these `labels`, from the highest share to the lowest.
    #[track_caller]
    fn orders(&self, labels: &[&str], share: impl Fn(&Repetition) -> f64) {
        let values = self.findings[0]["values"].as_array().unwrap().iter();
        let found = values.map(|one| {
            let (label, repetition) = self
                .each()
                .nth(one["cell"].as_u64().unwrap() as usize)
                .unwrap();
            assert_eq!(
                percent(one["value"].as_f64().unwrap()),
                percent(share(repetition)),
                "{label}"
            );
            (label, share(repetition))
        });
        let (mut named, shares): (Vec<&str>, Vec<f64>) = found.unzip();
        assert!(shares.is_sorted_by(|a, b| a >= b), "{shares:?}");
        self.has([percent(shares[0])]);
        self.has([percent(shares[shares.len() - 1])]);
        named.sort_by_key(|label| labels.iter().position(|one| one == label));
        assert_eq!(named, labels);
    }

    /// Like [`Self::orders`], for all variants.
    #[track_caller]
    fn ranks(&self, share: impl Fn(&Repetition) -> f64) {
        self.orders(&Vec::from_iter(self.each().map(|(label, _)| label)), share);
    }

    /// The value of each variant in the finding about `metric`, in the order of the workload.
    #[track_caller]
    fn values(&self, metric: &str) -> Vec<f64> {
        let finding = self
            .findings
            .iter()
            .find(|one| one["metric"] == metric)
            .expect(metric);
        let mut values = finding["values"].as_array().unwrap().clone();
        values.sort_by_key(|one| one["cell"].as_u64());
        values
            .iter()
            .map(|one| one["value"].as_f64().unwrap())
            .collect()
    }

    /// Each variant is in the group that its 95th percentile and the objective of 200 ms give it.
    #[track_caller]
    fn judges(&self, name: &str) {
        let (mut met, mut missed) = (Vec::new(), Vec::new());
        for (index, (_, repetition)) in self.each().enumerate() {
            let phase = phase(repetition, name);
            let p95_s = phase.latency.histogram().unwrap().value_at_quantile(0.95) as f64 * 1e-9;
            let share =
                (phase.errors.values().sum::<u64>() + phase.in_flight) as f64 / phase.due as f64;
            if share > 0.05 || p95_s > 0.2 {
                missed.push(index);
            } else {
                met.push(index);
            }
        }
        let finding = &self.findings[0];
        assert_eq!(
            json!([finding["kind"], finding["met"], finding["missed"]]),
            json!(["objective", met, missed])
        );
    }
}

#[test]
fn every_example_is_checked_here() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("workloads");
    let files = [folder.clone(), folder.join("ycsb")].map(|folder| fs::read_dir(folder).unwrap());
    for file in files.into_iter().flatten() {
        let name = file.unwrap().file_name().into_string().unwrap();
        // The reference asks no question.
        let name = name
            .strip_suffix(".yaml")
            .filter(|name| *name != "reference");
        assert!(
            name.is_none_or(|name| include_str!("answers.rs").contains(&format!("{name}\""))),
            "{name:?}"
        );
    }
}

#[test]
fn jitter_saves_no_misses_but_lowers_their_peak() {
    let set = [
        "compare.ttl=[20s, 20s ± 40%]",
        "phases.day.count=35k",
        "answer=day.misses",
    ];
    let jitter = run("ttl_jitter", 1, &set);
    jitter.has(["But the worst second had", "misses with ttl 20s, and only"]);
}

#[test]
fn a_limiter_refuses_all_but_a_hundred_requests_of_a_user() {
    let phases = "phases=[mix: { name: api, count: 250, operations: { allow: { send: 'EVALSHA {script:rate_limiter.lua} 1 {key} 100 600', check: 1 } } }]";
    let limiter = run("rate_limiter", 1, &["keys.count=1", phases]);
    assert_eq!(limiter.values("api.checks"), [0.4]);
    limiter.has(["refused requests was 150 (60%)"]);
}

#[test]
fn a_leaderboard_finds_its_players_and_says_so_if_it_does_not() {
    let set = [
        "keys.elements=2500",
        "phases.play.count=500",
        "answer=play.missing_fields",
    ];
    assert_eq!(
        run("leaderboard", 1, &set).values("play.missing_fields"),
        [0.0]
    );
    let strangers = [
        "phases.play.operations.rank.send='ZREVRANK {key} {member:2500..9000}'",
        "expect=[]",
    ];
    run("leaderboard", 1, &[&set[..], &strangers].concat()).has(["All replies to", "were nil"]);
}

#[test]
fn a_leaderboard_that_is_evicted_does_not_seem_to_fit() {
    let set = [
        "keys.elements=30k",
        "phases.play.count=10",
        "answer=server.used_memory",
    ];
    let small =
        "target={ embedded: { memory-like: none, maxmemory: 1mb, maxmemory-policy: allkeys-lru } }";
    run("leaderboard", 1, &[&set[..], &[small]].concat()).has(["The keys did not fit"]);
    run(
        "leaderboard",
        1,
        &[&set[1..], &["keys.elements=10"]].concat(),
    )
    .has(["that of the whole server"]);
}

#[test]
fn aborts_and_the_length_of_a_stream_are_not_left_to_the_reader() {
    // The client changes the key that it watches, so every transaction aborts.
    let phases = "phases=[mix: { count: 30, operations: { add: { send: ['WATCH {key}', 'XADD {key} * a b'], then: [MULTI, PING, EXEC] } } }]";
    run(
        "queue",
        1,
        &[phases, "stop_if=[]", "answer=mix.final_length"],
    )
    .has(["abort ratio", "100%", "not the backlog"]);
}

#[test]
fn a_queue_without_workers_has_all_its_jobs() {
    let push = "operations: { add: { send: 'RPUSH {key} x' } }";
    let phases = format!(
        "phases=[mix: {{ name: burst, count: 70, {push} }}, mix: {{ name: calm, count: 5, {push} }}]"
    );
    let queue = run("queue", 1, &[&phases]);
    assert_eq!(
        ["burst.peak_length", "calm.final_length"].map(|metric| queue.values(metric)),
        [[70.0], [75.0]]
    );
}

#[test]
fn a_fourth_node_costs_the_keys_that_move_without_their_values() {
    let added = run("add_a_node", 10, &[]);
    let variants = added.recording.variants.iter();
    let found: Vec<f64> = variants
        .map(|one| hits(&one.repetitions[0], "after"))
        .collect();
    let [modulo, ketama, slots] = found[..] else {
        panic!("{found:?}")
    };
    assert!(
        (modulo - 0.25).abs() < 0.03 && (ketama - 0.75).abs() < 0.03 && slots == 1.0,
        "{found:?}"
    );
    let after = phase(&added.recording.variants[0].repetitions[0], "after");
    let missed = after.misses as f64 / (after.hits + after.misses) as f64;
    added.ranks(|one| hits(one, "after"));
    assert_eq!(
        percent(added.values("adding.moved_keys")[0]),
        percent(missed)
    );
    assert_eq!(added.values("after.busiest_node_share").len(), 3);
}

#[test]
fn memcached_keeps_only_the_keys_that_were_read_twice() {
    let is_installed = |name| crate::common::program_or_skip(name, "redis_or_memcached").is_some();
    if !["redis-server", "memcached"].into_iter().all(is_installed) {
        return;
    }
    // Fewer keys would not fill the pages of memcached.
    let flood = run("redis_or_memcached", 1, &[]);
    let (_, memcached) = flood
        .each()
        .find(|(label, _)| *label == "memcached")
        .unwrap();
    let groups = &memcached.survival.as_ref().unwrap().groups;
    assert!(
        groups[0].present <= 20 && groups[1].present >= 980,
        "{groups:?}"
    );
    let shares = [&groups[0], &groups[1]].map(|group| percent(group.present as f64 / 1000.0));
    let of_memcached =
        ["survival.once", "survival.twice"].map(|metric| percent(flood.values(metric)[1]));
    assert_eq!(of_memcached, shares);
    let kinds = flood
        .findings
        .iter()
        .map(|one| json!([one["kind"], one["metric"]]));
    assert_eq!(
        Vec::from_iter(kinds.take(2)),
        [
            json!(["ranking", "survival.once"]),
            json!(["trade_off", "survival.twice"])
        ]
    );
}

#[test]
fn a_flood_ranks_only_policies_that_accept_it() {
    let flood = run("lru_flood", 20, &[]);
    flood.orders(&["allkeys-lru", "allkeys-lfu", "allkeys-random"], |one| {
        let read = &one.survival.as_ref().unwrap().groups[0];
        read.present as f64 / read.written as f64
    });
    let ranking = &flood.findings[0];
    assert_eq!(
        json!([ranking["leaders"], ranking["values"][0]["cell"]]),
        json!([1, 1])
    );
    let refusing = [3, 4].map(|cell| json!({ "kind": "failed_requests", "cell": cell }));
    assert_eq!(ranking["doubts"], json!(refusing));
}

#[test]
fn a_single_flood_gives_the_survival_of_each_group() {
    let flood = run("hosted_flood", 20, &[]);
    let survival = flood.recording.variants[0].repetitions[0].survival.as_ref();
    let groups = survival.unwrap().groups.iter();
    let shares: Vec<String> = groups
        .map(|one| percent(one.present as f64 / one.written as f64))
        .collect();
    assert!(
        shares.iter().all(|share| flood.answer.contains(share)),
        "{}",
        flood.answer
    );
}

#[test]
fn agreement_with_exact_lru() {
    let fidelity = |one: &Repetition| one.survival.as_ref().unwrap().fidelity;
    run("lru_samples", 20, &[]).ranks(fidelity);
    // Exact LRU agrees with itself by definition.
    run("lru_exact", 20, &[]).orders(&["allkeys-lru"], fidelity);
}

#[test]
fn policies_are_ranked_by_the_measured_phase() {
    run("policies", 100, &[]).ranks(|one| hits(one, "after"));
    let fast = [
        "phases.replay.speed=as_fast_as_possible",
        "phases.replay.limit=1000",
    ];
    run("moving_readers", 1, &fast).ranks(|one| hits(one, "replay"));
}

#[test]
fn the_key_space_that_loses_comes_first() {
    let shared = run(
        "shared_cache",
        100,
        &["capacity={ bytes: 100kb }", OWN_MEMORY],
    );
    shared.ranks(|one| hits(one, "last"));
    let best = |space| {
        shared
            .each()
            .map(|(_, one)| hits_of(one, "last", space))
            .fold(0.0, f64::max)
    };
    shared.has([
        "lowest for the catalogue",
        &percent(best("catalogue")),
        "sessions",
        &percent(best("sessions")),
    ]);
    let shop = run("black_friday", 200, &["compare.maxmemory=[64mb]"]);
    let of = |space| {
        format!(
            "{space}\u{201d} ({})",
            percent(hits_of(shop.only(), "mix", space))
        )
    };
    shop.has([percent(hits(shop.only(), "mix")), of("items"), of("offers")]);
}

#[test]
fn key_spaces_with_their_own_traffic() {
    let short = ["phases.morning.for=20s", "phases.day.for=20s"];
    let visitors = run(
        "visitors",
        1,
        &[
            short[0],
            short[1],
            "compare.maxmemory=[500kb, 12mb]",
            OWN_MEMORY,
        ],
    );
    let of = |space| Vec::from_iter(visitors.each().map(|(_, one)| hits_of(one, "day", space)));
    let spaces = ["pages", "sessions", "carts"];
    for space in spaces {
        assert_eq!(
            visitors.values(&format!("day.{space}.hit_ratio")),
            of(space)
        );
    }
    let change = |space| of(space)[0] - of(space)[1];
    let loser = spaces
        .into_iter()
        .min_by(|a, b| change(a).total_cmp(&change(b)))
        .unwrap();
    assert_eq!(visitors.findings[0]["kind"], "greatest_loss");
    assert_eq!(
        visitors.findings[0]["metric"],
        format!("day.{loser}.hit_ratio")
    );
}

#[test]
fn hit_ratios_of_single_runs() {
    let two = run("zipf_definitions", 200, &[]);
    let of = |name| percent(hits(two.only(), name));
    for name in ["zipf", "ycsb"] {
        assert_eq!(
            percent(two.values(&format!("{name}.hit_ratio"))[0]),
            of(name)
        );
    }
    let read = run("zipf_read", 200, &["phases.1.mix.for=300ms"]);
    let mix = phase(read.only(), "mix");
    read.has([
        percent(hits(read.only(), "mix")),
        short(mix.throughput),
        seconds(mix.latency.percentiles_s["99"]),
    ]);
    assert!(!read.answer.contains("warm"), "{}", read.answer);
}

#[test]
fn values_and_writes() {
    let intact = run("intact", 100, &[]);
    let values = phase(intact.only(), "mix").verified.unwrap().values;
    intact.has([format!(
        "All {} values that were read were intact",
        count(values)
    )]);
    let flood = run(
        "write_flood",
        200,
        &["capacity.bytes=1mb", OWN_MEMORY, "phases.flood.pipeline=1"],
    );
    let (_, refusing) = flood.each().last().unwrap();
    flood.has(["Every request succeeded with allkeys-lru, allkeys-random and volatile-ttl"]);
    flood.has([format!(
        "refused {} writes (OOM) with noeviction",
        count(failed(refusing))
    )]);
    assert_eq!(
        flood.values("errors").last(),
        Some(&(failed(refusing) as f64))
    );
}

#[test]
fn ycsb_gives_the_speed_after_loading() {
    for name in [
        "ycsb/workloada",
        "ycsb/workloadb",
        "ycsb/workloadc",
        "ycsb/workloadd",
        "ycsb/workloade",
        "ycsb/workloadf",
    ] {
        let ycsb = run(name, 1000, &[]);
        let run = phase(ycsb.only(), "run");
        let (rate, p99) = (
            short(run.throughput),
            seconds(run.latency.percentiles_s["99"]),
        );
        // In D and E, an insert also updates the index. F reads and then writes.
        let unit = if name.ends_with(['d', 'e', 'f']) {
            "commands/s"
        } else {
            "requests/s"
        };
        ycsb.has([format!(
            "The server answered {rate} {unit} with a p99 latency of {p99} "
        )]);
    }
}

#[test]
fn deliveries() {
    let messages = run(
        "fan_out",
        1,
        &["phases.0.fan_out.for=200ms", "phases.1.fan_out.for=200ms"],
    );
    for name in ["channels", "patterns"] {
        let delivery = &phase(messages.only(), name)
            .fan_out
            .as_ref()
            .unwrap()
            .delivery;
        for at in ["50", "99"] {
            let found = messages.values(&format!("{name}.delivery.p{at}"));
            assert_eq!(seconds(found[0]), seconds(delivery.percentiles_s[at]));
        }
    }
    messages.has(["All deliveries arrived."]);
}

#[test]
fn the_busiest_node() {
    let hot = run("hot_slot", 200, &[]);
    for name in ["even", "skewed", "steep"] {
        assert_eq!(
            percent(hot.values(&format!("{name}.busiest_node_share"))[0]),
            busiest(hot.only(), name)
        );
    }
    hot.has(["highest with Zipf 1.5", &busiest(hot.only(), "steep")]);
    let growth = run("cluster_growth", 200, &["compare.masters=[3, 4]"]);
    let shares: Vec<_> = growth
        .each()
        .map(|(_, repetition)| busiest(repetition, "skewed"))
        .collect();
    let found = growth.values("skewed.busiest_node_share");
    assert_eq!(
        found.iter().copied().map(percent).collect::<Vec<_>>(),
        shares
    );
    growth.has([format!("{:.1}x with Zipf keys", found[0] / found[1])]);
}

const TIMEOUT: &str = "target.embedded-cluster.cluster-node-timeout=1000";

#[test]
fn the_outage_of_a_master() {
    let failover = run(
        "cluster_failover",
        100,
        &[
            TIMEOUT,
            // The example also restarts the node, which on a busy machine can be a second outage.
            "events=[{ phase: mix, at: 750ms, kill: master 1 }]",
            "phases.mix.for=6s",
            "phases.mix.rate=100/s",
        ],
    );
    let (outage, failed) = (
        seconds(outage_s(failover.only())),
        count(failed(failover.only())),
    );
    failover.has([
        "kill master 1",
        &outage,
        "requests that were due meanwhile",
        &format!(" {failed}"),
    ]);
}

#[test]
fn the_outage_by_client() {
    let set = [
        TIMEOUT,
        "compare.client=[redis-rs-1-blocking, ioredis-6]",
        "phases=[mix: { name: node_dies, keys: 0..1, operations: incr, rate: 50/s, for: 5s }]",
    ];
    let clients = run("what_clients_see", 1, &set);
    let (_, ioredis) = clients.each().last().unwrap();
    // The blocking client never recovers, so it has no time.
    let values = &clients.findings[0]["values"];
    assert_eq!(clients.findings[0]["kind"], "outage");
    assert_eq!(
        seconds(values[0]["value"].as_f64().unwrap()),
        seconds(outage_s(ioredis))
    );
    assert_eq!(values[1], json!({ "cell": 0, "value": null }));
    clients.has(["New master: the time until a replica took over"]);
}

#[test]
fn moving_slots() {
    let reshard = run(
        "cluster_reshard",
        200,
        &[TIMEOUT.replace("1000", "15000").as_str()],
    );
    assert_eq!(failed(reshard.only()), 0);
    // On a busy machine, a request can wait long enough to count as an interruption.
    let slowest_s = ["one_by_one", "at_once"].map(|name| phase(reshard.only(), name).latency.max_s);
    let time_s = Some(outage_s(reshard.only())).filter(|time_s| *time_s > 0.0);
    reshard.has([
        "migrate slots",
        &seconds(time_s.unwrap_or(slowest_s[0].max(slowest_s[1]))),
        "No key lost",
    ]);
}

#[test]
fn hit_ratios_after_events() {
    let failover = run(
        "failover_hit_ratio",
        10,
        &[
            "target.embedded-cluster.maxmemory=8mb",
            "phases.failover.rate=400/s",
        ],
    );
    failover.ranks(|one| hits_of(one, "after", "popular"));
    let events = "events=[{ phase: mix, at: 100ms, kill: master 1 }, { phase: mix, at: 300ms, restart: master 1 }]";
    let restart = run(
        "restart_empties_cache",
        20,
        &[
            &TIMEOUT.replace("1000", "15000"),
            events,
            "phases.mix.rate=50/s",
        ],
    );
    let of = |space| percent(hits_of(restart.only(), "after", space));
    restart.has([
        "Master 1 restarted empty",
        "prices",
        &of("prices"),
        "products",
        &of("products"),
    ]);
}

const QUICK: &str = "origin={ embedded: { page_time: 500us } }";

#[test]
fn applications_are_judged_by_their_objective() {
    run(
        "shop",
        20,
        &[QUICK, "phases.morning.for=100ms", "phases.sale.for=300ms"],
    )
    .judges("sale");
    run(
        "stampede",
        1,
        &[QUICK, "phases.morning.for=100ms", "phases.sale.for=300ms"],
    )
    .judges("sale");
}

#[test]
fn the_outage_of_an_application() {
    let set = [
        QUICK,
        TIMEOUT,
        "compare.cache=[local, global]",
        "phases.morning.for=100ms",
        "phases.peak.for=1s",
        "phases.peak.rate=100/s",
        "application.objective=1us",
    ];
    let outage = run("shop_outage", 10, &set);
    let slow_s = |repetition: &Repetition| -> f64 {
        let killed_s = phase(repetition, "peak").started_s + 0.5;
        // No reply meets that objective, so the application is slow until its last one.
        let last = repetition
            .timeline
            .iter()
            .rfind(|interval| interval.operations + interval.errors > 0)
            .unwrap();
        let peak = phase(repetition, "peak");
        let end_s = peak.started_s + peak.elapsed_s;
        end_s.min(last.at_s + last.length_s) - killed_s
    };
    let mut times: Vec<f64> = outage.each().map(|(_, one)| slow_s(one)).collect();
    times.sort_by(|a, b| b.total_cmp(a));
    let mut times: Vec<String> = times.into_iter().map(seconds).collect();
    times.dedup();
    outage.has(std::iter::once("kill cache".to_owned()).chain(times));
}
