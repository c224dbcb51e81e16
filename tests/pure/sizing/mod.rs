//! Tests of complete answers, from generated requests.

pub(crate) mod sources;

use cachebench_formulas::key_growth::KeyGrowth;
use cachebench_model::key_use::Action;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::answer::{Answer, Goal, MemoryPartKind};
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::fit::sampled_keys::check_sample;
use cachebench_sizing::order::plan::{PlanRequest, Wishes, plan_with};
use cachebench_sizing::order::price_list::PriceList;
use cachebench_sizing::predict::predictor::Predictor;
use cachebench_sizing::sample::capture::Capture;
use cachebench_sizing::sample::key_sample::{self, KeySample, SampledKey};

use sources::{Requests, Source, plan, with_keys};

const KEYS: usize = 3000;
const KEY_BYTES: u32 = 200;

/// Returns the keys of generated requests, which arrive at 1,000 per second and follow Zipf's law. Every 10 seconds, other keys
/// are popular.
fn shop(requests: usize) -> Vec<u32> {
    let weights = (1..=KEYS).scan(0.0, |sum, rank| {
        *sum += 1.0 / (rank as f64).powf(0.9);
        Some(*sum)
    });
    let weights: Vec<f64> = weights.collect();
    let mut random = 1_u64;
    let keys = (0..requests).map(|request| {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let chosen = (random >> 11) as f64 / (1_u64 << 53) as f64 * weights[KEYS - 1];
        let rank = weights.partition_point(|weight| *weight < chosen);
        ((rank * 7 + request / 10_000 * 20) % KEYS) as u32
    });
    keys.collect()
}

fn profile(requests: &[u32], growth: KeyGrowth) -> Source {
    let mut log = Requests::default();
    for (at_ms, key) in (0..).zip(requests) {
        log.add(at_ms, Action::Read, *key, KEY_BYTES);
    }
    let mut source = log.source();
    source.growth = growth;
    source
}

fn request(traffic_factor: f64) -> PlanRequest {
    PlanRequest {
        traffic_factor,
        database_limit_per_s: None,
        requests_per_s: None,
        server: ServerMemory::Redis88,
        node_types: Vec::new(),
        replicas_per_master: 1,
    }
}

/// Returns the hit ratio of an exact LRU cache with room for `size` keys. The first half of the requests fills it and is not
/// counted.
fn lru_hit_ratio(requests: &[u32], size: usize) -> f64 {
    let mut cache: Vec<u32> = Vec::new();
    let mut hits = 0;
    for (number, key) in requests.iter().enumerate() {
        match cache.iter().rposition(|cached| cached == key) {
            Some(position) => {
                cache.remove(position);
                hits += usize::from(number >= requests.len() / 2);
            }
            None if cache.len() == size => {
                cache.remove(0);
            }
            None => {}
        }
        cache.push(*key);
    }
    hits as f64 / (requests.len() - requests.len() / 2) as f64
}

#[test]
fn todays_curve_is_that_of_an_lru_cache() {
    let requests = shop(60_000);
    let answer = plan(&profile(&requests, KeyGrowth::Same), &request(1.0)).unwrap();
    for size in [100, 300, 1000] {
        let (curve, exact) = (
            with_keys(&answer.today, size as f64),
            lru_hit_ratio(&requests, size),
        );
        assert!(
            (curve.value - exact).abs() < 0.02,
            "{size}: {curve:?}, {exact}"
        );
    }
}

#[test]
fn four_times_the_traffic_is_predicted_from_a_quarter_of_the_requests() {
    let sale = shop(80_000);
    let mut random = 7_u64;
    let mut log = Requests::default();
    for (at_ms, key) in sale.iter().enumerate() {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        if random >> 62 == 0 {
            let key = *key;
            log.add(at_ms as u64, Action::Read, key, KEY_BYTES);
        }
    }
    let answer = plan(&log.source(), &request(4.0)).unwrap();
    for size in [100, 300, 1000] {
        let (predicted, exact) = (
            with_keys(&answer.sale, size as f64),
            lru_hit_ratio(&sale, size),
        );
        assert!(
            (predicted.value - exact).abs() < 0.04,
            "{size}: {predicted:?}, {exact}"
        );
        assert!(
            predicted.low < exact && exact < predicted.high,
            "{size}: {predicted:?}, {exact}"
        );
    }
    assert!((answer.requests_per_s / 1000.0 - 1.0).abs() < 0.03);
}

/// The trace requests the same 40 keys again and again, so a large cache has no misses after a moment.
#[test]
fn a_short_trace_is_not_certain_of_a_full_hit_ratio() {
    let interval = |requests: u32| {
        let requests: Vec<u32> = (0..requests).map(|request| request * 7 % 40).collect();
        let answer = plan(&profile(&requests, KeyGrowth::Same), &request(6.0)).unwrap();
        assert!(answer.order.hit_ratio.value > 0.9999);
        1.0 - answer.order.hit_ratio.low
    };
    assert!(interval(4000) > 0.005, "{}", interval(4000));
    assert!(interval(100_000) < 0.0005);
}

/// The keys of this catalogue are always equally popular. The hit ratio of a cache then does not depend on the traffic.
#[test]
fn more_traffic_of_a_steady_workload_changes_no_hit_ratio() {
    let mut random = 3_u64;
    let mut log = Requests {
        is_steady: true,
        ..Requests::default()
    };
    for at_ms in 0..60_000 {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let key = (random >> 33) as u32 % 3000;
        log.add(at_ms, Action::Read, key, KEY_BYTES);
    }
    let answer = plan(&log.source(), &request(6.0)).unwrap();
    for share in [0.1, 0.5, 0.9, 0.97] {
        let hit_ratio = with_keys(&answer.sale, share * 3000.0);
        assert!(
            (hit_ratio.value - share).abs() < 0.03,
            "{share}: {hit_ratio:?}"
        );
    }
}

#[test]
fn keys_of_visitors_need_memory_in_proportion_to_the_traffic() {
    let requests = shop(60_000);
    let curve = |growth: KeyGrowth| plan(&profile(&requests, growth), &request(5.0)).unwrap();
    let [visitors, same, flash] =
        [KeyGrowth::PerVisitor, KeyGrowth::Same, KeyGrowth::Flash].map(curve);
    let today = with_keys(&visitors.today, 200.0).value;
    assert!((with_keys(&visitors.sale, 1000.0).value - today).abs() < 0.02);
    let [visitors, same, flash] =
        [visitors, same, flash].map(|answer| with_keys(&answer.sale, 300.0).value);
    assert!(
        visitors < same && same < flash,
        "{visitors}, {same}, {flash}"
    );
}

/// Asks for nodes of at most 1 MB, because the generated traffic needs no larger ones.
fn with_small_nodes(traffic_factor: f64, database_limit_per_s: f64) -> PlanRequest {
    let prices = "name,memory,price\nsmall,0.25 MB,10\nmedium,0.5 MB,19\nlarge,1 MB,37\n";
    PlanRequest {
        database_limit_per_s: Some(database_limit_per_s),
        node_types: PriceList::read(prices).unwrap().nodes,
        ..request(traffic_factor)
    }
}

fn answer(database_limit_per_s: f64) -> Answer {
    let source = profile(&shop(60_000), KeyGrowth::Same);
    plan(&source, &with_small_nodes(3.0, database_limit_per_s)).unwrap()
}

#[test]
fn nodes_that_only_just_spare_the_database_are_not_recommended() {
    let answer = answer(330.0);
    let cheapest = answer
        .candidates
        .iter()
        .find(|order| order.database_per_s.value <= 330.0)
        .unwrap();
    assert_eq!(
        (
            cheapest.database_per_s.value.round(),
            cheapest.satisfies_goal
        ),
        (313.0, false)
    );
    assert!(
        answer.order.satisfies_goal && answer.order.cache_bytes > cheapest.cache_bytes,
        "{:?}",
        answer.order
    );
}

#[test]
fn the_order_is_the_cheapest_that_spares_the_database() {
    let answer = answer(370.0);
    let order = &answer.order;
    assert!(
        order.satisfies_goal && order.database_per_s.high <= 370.0,
        "{order:?}"
    );
    for cheaper in answer
        .candidates
        .iter()
        .take_while(|candidate| *candidate != order)
    {
        assert!(!cheaper.satisfies_goal, "{cheaper:?}");
    }
    assert!(answer.candidates.contains(order));
    assert!(
        answer
            .candidates
            .is_sorted_by(|a, b| a.hit_ratio.value < b.hit_ratio.value)
    );
    assert_eq!(answer.cautious_order, None);
}

#[test]
fn the_memory_of_a_node_is_explained_completely() {
    let answer = answer(600.0);
    let sum: u64 = answer.node_memory.iter().map(|part| part.bytes).sum();
    assert_eq!(sum, answer.order.node_bytes);
    let keys = answer
        .node_memory
        .iter()
        .find(|part| part.kind == MemoryPartKind::Keys)
        .unwrap();
    assert!(keys.bytes <= answer.order.maxmemory_bytes && keys.bytes > sum / 4);
}

#[test]
fn a_lost_master_sends_its_requests_to_the_database_until_it_is_replaced() {
    let answer = answer(600.0);
    let (loss, before) = (&answer.node_loss, answer.order.database_per_s.value);
    let hits = answer.requests_per_s - before;
    assert!((loss.peak_per_s - before - loss.request_share * hits).abs() < 1.0);
    assert!(
        loss.series
            .iter()
            .skip(1)
            .is_sorted_by(|a, b| a.empty_node_per_s >= b.empty_node_per_s)
    );
    assert!(
        loss.recovery_s
            .is_some_and(|seconds| seconds > 0.0 && seconds < 60.0),
        "{loss:?}"
    );
}

#[test]
fn an_impossible_limit_is_explained() {
    let mut requests = shop(60_000);
    for (number, key) in requests.iter_mut().enumerate().step_by(10) {
        // Each tenth request is for a new key.
        *key = (KEYS + number) as u32;
    }
    let source = profile(&requests, KeyGrowth::Same);
    let answer = plan(&source, &with_small_nodes(3.0, 1.0)).unwrap();
    assert!(!answer.order.satisfies_goal && answer.needed_cache_bytes.is_none());
    assert!(answer.notes[0].starts_with("No cache keeps the database below 1 requests per second"));
    assert_eq!(answer.question.goal, Goal::DatabaseLimitPerS(1.0));
}

/// Returns the sample that `cachebench capture` would take of a server after the last request.
fn sample(requests: &[u32]) -> KeySample {
    let last = |key: u32| requests.iter().rposition(|requested| *requested == key);
    let idle = (0..KEYS as u32)
        .filter_map(last)
        .map(|last| (requests.len() - last) as f64 / 1000.0);
    // A server subtracts two readings of a clock of whole seconds, and a capture asks at any time within a second.
    let sampled = idle.enumerate().map(|(number, idle_s)| SampledKey {
        pattern: "product:*".to_owned(),
        idle_s: Some((idle_s + (number as f64 * 0.618).fract()).floor()),
        frequency: None,
        memory_bytes: 180,
        ttl_s: None,
    });
    let sampled: Vec<SampledKey> = sampled.collect();
    KeySample {
        schema: key_sample::SCHEMA.to_owned(),
        server: "redis 8.2.3".to_owned(),
        taken_at: "2026-12-23T19:00:00Z".to_owned(),
        maxmemory_bytes: Some(0),
        maxmemory_policy: "allkeys-lru".to_owned(),
        keys: sampled.len() as u64,
        dataset_bytes: sampled.len() as u64 * u64::from(KEY_BYTES),
        reads_per_s: Some(1000.0),
        hit_ratio: None,
        remarks: Vec::new(),
        unsized_values: None,
        is_after_lfu: false,
        sampled,
    }
}

#[test]
fn idle_times_show_the_curve_of_a_server() {
    let requests = shop(60_000);
    let keys = Source::of_sample(&sample(&requests));
    let answer = plan(&keys, &request(1.0)).unwrap();
    assert!((answer.basis.mean_key_bytes - f64::from(KEY_BYTES)).abs() < 0.1);
    for size in [500, 1000, 2000] {
        let (curve, exact) = (
            with_keys(&answer.today, size as f64),
            lru_hit_ratio(&requests, size),
        );
        assert!(
            (curve.value - exact).abs() < 0.05,
            "{size}: {curve:?}, {exact}"
        );
    }
}

/// The server holds 600 of the shop's 3,000 keys, which all fit into a somewhat larger cache.
#[test]
fn a_sample_of_a_server_that_evicts_calls_no_limit_impossible() {
    let requests = shop(60_000);
    let mut full = sample(&requests);
    full.sampled
        .sort_by(|a, b| a.idle_s.partial_cmp(&b.idle_s).unwrap());
    full.sampled.truncate(600);
    full.keys = 600;
    full.dataset_bytes = 600 * u64::from(KEY_BYTES);
    full.maxmemory_bytes = Some(full.dataset_bytes);
    full.hit_ratio = Some(lru_hit_ratio(&requests, 600));
    let keys = Source::of_sample(&full);
    let answer = plan(&keys, &with_small_nodes(4.0, 10.0)).unwrap();
    let all = with_keys(&answer.today, KEYS as f64);
    let exact = lru_hit_ratio(&requests, KEYS);
    assert!(all.low < exact && exact <= all.high, "{all:?}, {exact}");
    assert!(!answer.order.satisfies_goal && answer.order.database_per_s.low < 10.0);
    let notes = &answer.notes;
    assert!(
        notes[0].starts_with("The sources do not show whether evicted keys come back")
            && notes[1].contains("--with-log"),
        "{notes:?}"
    );
}

/// Something that happens to a key in the generated traffic.
enum Event {
    Read,
    Write,
    Expire,
}

/// Sends reads to a cache without a size limit. Each miss is followed by a write, and the key expires 5 seconds later. Calls
/// `observe` for everything that happens to a key, and returns the hit ratio.
fn with_expirations(requests: &[(u64, u32)], mut observe: impl FnMut(u64, u32, Event)) -> f64 {
    let mut expirations = std::collections::VecDeque::new();
    let mut is_cached = vec![false; KEYS];
    let mut hits = 0;
    for (at_ms, key) in requests {
        while let Some((expires_ms, expired)) =
            expirations.pop_front_if(|(time, _)| *time <= *at_ms)
        {
            is_cached[expired as usize] = false;
            observe(expires_ms, expired, Event::Expire);
        }
        observe(*at_ms, *key, Event::Read);
        if std::mem::replace(&mut is_cached[*key as usize], true) {
            hits += 1;
        } else {
            observe(*at_ms, *key, Event::Write);
            expirations.push_back((at_ms + 5000, *key));
        }
    }
    f64::from(hits) / requests.len() as f64
}

#[test]
fn expired_keys_miss_in_a_cache_of_any_size() {
    let sale: Vec<(u64, u32)> = (0..).zip(shop(400_000)).collect();
    let quarter = sale.iter().filter(|(at_ms, _)| at_ms * 7919 % 1009 < 252);
    let today: Vec<(u64, u32)> = quarter.copied().collect();
    let exact_sale = with_expirations(&sale, |_, _, _| {});
    let mut log = Requests::default();
    let exact_today = with_expirations(&today, |at_ms, key, event| match event {
        Event::Read => log.add(at_ms, Action::Read, key, KEY_BYTES),
        Event::Write => log.add(at_ms, Action::Write, key, KEY_BYTES),
        Event::Expire => log.touches.remove(key),
    });
    let answer = plan(&log.source(), &request(4.0)).unwrap();
    for (curve, exact) in [(&answer.today, exact_today), (&answer.sale, exact_sale)] {
        let best = with_keys(curve, f64::INFINITY).value;
        assert!((best - exact).abs() < 0.03, "{best}, {exact}");
    }
}

#[test]
fn missing_data_are_errors_that_say_what_to_do() {
    let with_rate = |requests_per_s| PlanRequest {
        requests_per_s: Some(requests_per_s),
        ..request(6.0)
    };
    let error =
        |source: &Source, request: &PlanRequest| plan(source, request).unwrap_err().to_string();
    let log = |action, keys, bytes| {
        let mut log = Requests::default();
        for key in 0..keys {
            log.add(0, action, key, bytes);
        }
        log.source()
    };
    let short = error(&log(Action::Read, 1, 0), &with_rate(1000.0));
    assert!(
        short.contains("has 1 requests") && short.contains("at least 3,000"),
        "{short}"
    );
    let sizes = error(&log(Action::Read, 5000, 0), &with_rate(1000.0));
    assert!(
        sizes.contains("for 100% of its keys") && sizes.contains("--sizes keys.json"),
        "{sizes}"
    );
    let writes = error(&log(Action::Write, 5000, 100), &with_rate(1000.0));
    assert!(writes.contains("has 0 reads"), "{writes}");
    let timeless = log(Action::Read, 5000, 100);
    let rate = error(&timeless, &request(6.0));
    assert!(rate.contains("--rate"), "{rate}");
    let factor = error(&timeless, &request(0.5));
    assert!(factor.contains("0.5; it must be from 1 to 100"), "{factor}");

    let mut idle = sample(&shop(20_000));
    let rate = error(&Source::of_sample(&idle), &with_rate(10.0));
    assert!(rate.contains("given as 10 per second"), "{rate}");
    for key in &mut idle.sampled {
        key.idle_s = None;
    }
    idle.maxmemory_policy = "allkeys-lfu".to_owned();
    let idle = error(&Source::of_sample(&idle), &request(6.0));
    assert!(
        idle.contains("policy `allkeys-lfu`") && idle.contains("with MONITOR"),
        "{idle}"
    );
}

#[test]
fn a_sample_without_todays_misses_is_no_answer() {
    let message = |change: fn(&mut KeySample)| {
        let mut sample = sample(&shop(20_000));
        change(&mut sample);
        let checked = check_sample(&Capture::from(sample), &Given::default());
        checked.err().map(|error| error.to_string())
    };
    let asked = |message: Option<String>| message.is_some_and(|text| text.contains("--hit-ratio"));
    assert_eq!(message(|_| ()), None);
    assert!(asked(message(|dump| dump.maxmemory_bytes = None)));
    let full = message(|full| full.maxmemory_bytes = Some(full.dataset_bytes));
    assert!(
        full.as_ref()
            .is_some_and(|text| !text.contains("maxmemory"))
    );
    assert!(asked(full));
    assert!(asked(message(|expiring| {
        for key in &mut expiring.sampled {
            key.ttl_s = Some(30.0);
        }
    })));
    let modified = message(|sample| sample.maxmemory_policy = "allkeys-lrm".to_owned()).unwrap();
    assert!(
        modified.contains("`allkeys-lrm`") && modified.contains("--monitor"),
        "{modified}"
    );
}

#[test]
fn keys_that_are_only_read_need_sizes() {
    let answer = |read_bytes: u32, written_bytes: u32| {
        let mut log = Requests::default();
        for number in 0..20_000 {
            if number % 2 == 0 {
                log.add(number.into(), Action::Read, number % 1000, read_bytes);
            } else {
                log.add(number.into(), Action::Write, number % 1000, written_bytes);
            }
        }
        plan(&log.source(), &request(1.0))
    };
    let message = answer(0, 0).unwrap_err().to_string();
    assert!(message.starts_with("for 100% of its keys"), "{message}");
    let mean_key_bytes = answer(15_000, KEY_BYTES).unwrap().basis.mean_key_bytes;
    let expected = f64::midpoint(15_000.0, f64::from(KEY_BYTES));
    assert!((mean_key_bytes - expected).abs() < 1e-6, "{mean_key_bytes}");
}

#[test]
fn the_network_carries_large_values_as_often_as_they_are_requested() {
    let mut log = Requests::default();
    for (at_ms, number) in (0..60_000).enumerate() {
        let is_offer = number % 2 == 0;
        let key = if is_offer { number / 2 % 50 } else { number };
        log.add(
            at_ms as u64,
            Action::Read,
            key,
            if is_offer { 100_000 } else { 200 },
        );
    }
    let source = log.source();
    let prices = "name,memory,price,network\nslow,64 MB,1,300\nfast,64 MB,2,1000\n";
    let request = PlanRequest {
        node_types: PriceList::read(prices).unwrap().nodes,
        database_limit_per_s: Some(900.0),
        ..request(1.0)
    };
    let answer = plan(&source, &request).unwrap();
    // 500 offers per second with 0.8 Mbit each.
    let mbit_per_s = answer.order.busiest_master_mbit_per_s;
    assert!((mbit_per_s - 400.0).abs() < 5.0, "{:?}", answer.order);
    let note = answer.notes.iter().find(|note| note.contains("type slow"));
    assert!(note.is_some_and(|note| note.contains("the node can serve 300")));
}

#[test]
fn many_requests_need_several_masters() {
    let source = profile(&shop(60_000), KeyGrowth::Same);
    let busy = |requests_per_s: f64| PlanRequest {
        requests_per_s: Some(requests_per_s),
        ..request(6.0)
    };
    assert_eq!(plan(&source, &busy(10_000.0)).unwrap().order.masters, 1);
    let order = plan(&source, &busy(30_000.0)).unwrap().order;
    assert!(
        order.masters >= 3 && order.busiest_master_per_s <= 80_000.0,
        "{order:?}"
    );
    let impossible = plan(&source, &busy(1e9)).unwrap_err().to_string();
    assert!(
        impossible.contains("keep the most popular keys in the application"),
        "{impossible}"
    );
}

#[test]
fn a_sample_that_contradicts_its_hit_ratio_is_noticed() {
    let mut full = sample(&shop(60_000));
    full.sampled.retain(|key| key.idle_s < Some(8.0));
    full.keys = full.sampled.len() as u64;
    full.dataset_bytes = full.keys * u64::from(KEY_BYTES);
    (full.maxmemory_bytes, full.hit_ratio) = (Some(full.dataset_bytes), Some(0.999));
    let predictor = Source::of_sample(&full).with(None, |sources| Predictor::new(sources, 4.0));
    let disagreement = predictor.unwrap().disagreement().unwrap().to_string();
    assert!(
        disagreement.starts_with("a hit ratio of 99.9%"),
        "{disagreement}"
    );
}

#[test]
fn the_model_has_the_reads_of_today_and_of_the_sale() {
    let (predictor, planned) = Source::of_sample(&sample(&shop(60_000))).with(None, |sources| {
        let predictor = Predictor::new(sources, 4.0).unwrap();
        let planned = plan_with(sources, &predictor, &request(4.0), &Wishes::default()).unwrap();
        (predictor, planned)
    });
    for (model, reads_per_s) in [(predictor.model(), 1000.0), (planned.sale, 4000.0)] {
        let classes = model.patterns.iter().flat_map(|pattern| &pattern.classes);
        let touches: f64 = classes.map(|class| class.all_touches_per_s()).sum();
        assert!((touches / reads_per_s - 1.0).abs() < 0.03, "{touches}");
    }
}
