//! Laws that every plan keeps, whatever the true hit ratio of the sale is. They are checked on logs of drawn shops.

use std::collections::HashMap;
use std::fmt::Write as _;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};

use crate::loaded::{Loaded, Stated};
use crate::patterns::PatternRules;
use cachebench_model::server_memory::ServerMemory;
use cachebench_sizing::details::Verdict;
use cachebench_sizing::fit::evidence::Given;
use cachebench_sizing::order::hot_spot;
use cachebench_sizing::order::plan::{PlanRequest, Planned, Wishes, plan_with};

const SECONDS: f64 = 60.0;
const READS_PER_S: f64 = 100.0;
const TTL_S: f64 = 20.0;
const FACTOR: f64 = 4.0;

/// Visitors read equally popular pages, which are stored after a miss.
#[derive(Debug, Default)]
struct Shop {
    seed: u64,
    pages: u32,
    policy: &'static str,
    /// Whether all pages have the same hash tag.
    has_tag: bool,
    /// Whether they expire together.
    has_wave: bool,
    /// The reads per second of a job that reads other pages once each, for ten seconds.
    scan_per_s: u32,
    /// The TTL of the pages, if it is not [`TTL_S`].
    ttl_s: Option<f64>,
}

impl Shop {
    fn drawn(seed: u64) -> Self {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        Self {
            seed,
            pages: random.random_range(300..3000),
            policy: ["allkeys-lru", "noeviction"][random.random_range(0..2)],
            has_tag: seed.is_multiple_of(2),
            has_wave: seed.is_multiple_of(3),
            scan_per_s: if seed % 3 == 1 { 200 } else { 0 },
            ttl_s: None,
        }
    }

    fn log(&self) -> String {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(self.seed);
        // The visitors begin early, so that the cache is warm.
        let visits = (0..(2.0 * SECONDS * READS_PER_S) as u32).map(|_| {
            (
                random.random_range(-SECONDS..SECONDS),
                random.random_range(0..self.pages),
            )
        });
        let scan = (0..10 * self.scan_per_s).map(|read| {
            (
                25.0 + f64::from(read) / f64::from(self.scan_per_s),
                10_000 + read,
            )
        });
        let mut reads: Vec<(f64, u32)> = visits.chain(scan).collect();
        reads.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (mut log, mut ends) = (String::new(), HashMap::new());
        let ttl_s = self.ttl_s.unwrap_or(TTL_S);
        for (at_s, page) in reads {
            let is_miss = ends.get(&page).is_none_or(|end_s| *end_s <= at_s);
            if is_miss {
                ends.insert(
                    page,
                    if self.has_wave && at_s < 0.0 {
                        10.0
                    } else {
                        at_s + ttl_s
                    },
                );
            }
            if at_s >= 0.0 {
                let start = format!("{:.6} [0 127.0.0.1:1]", 1.7e9 + at_s);
                let key = format!("page:{}{page}", if self.has_tag { "{shop}:" } else { "" });
                writeln!(log, r#"{start} "GET" "{key}""#).unwrap();
                if is_miss {
                    writeln!(
                        log,
                        r#"{start} "SET" "{key}" "{}" "EX" "{ttl_s}""#,
                        "x".repeat(200)
                    )
                    .unwrap();
                }
            }
        }
        log
    }

    /// Returns a plan for each of the `limits`. `growth` has the values of `--growth`.
    fn plans<const N: usize>(&self, growth: &[String], limits: [f64; N]) -> [Planned; N] {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, self.log()).unwrap();
        let replay = format!(
            "phases: [ replay: {{ file: {}, format: monitor }} ]",
            file.path().display()
        );
        let mut rules = PatternRules::default();
        rules.growth(growth).unwrap();
        let given = Given {
            policy: Some(self.policy.to_owned()),
            is_for_sale: true,
            ..Given::default()
        };
        let stated = Stated {
            server: None,
            sizes: None,
            rules,
            given,
        };
        let workload = cachebench_workload::parse(&replay).ok();
        let (loaded, _) =
            Loaded::read(Default::default(), &Default::default(), workload, stated).unwrap();
        let plans = loaded.fit(FACTOR, |sources, predictor| {
            limits.map(|limit| {
                let request = PlanRequest {
                    traffic_factor: FACTOR,
                    database_limit_per_s: Some(limit),
                    requests_per_s: None,
                    server: ServerMemory::USUAL,
                    node_types: Vec::new(),
                    replicas_per_master: 0,
                };
                // One node is too slow, unless a tag leaves no other choice.
                let node_requests_per_s = Some(if self.has_tag { 1000.0 } else { 350.0 });
                let slow = Wishes {
                    node_requests_per_s: Some(350.0),
                    ..Wishes::default()
                };
                assert_eq!(
                    hot_spot::refusal(&predictor, &request, &slow).is_some(),
                    self.has_tag
                );
                let wishes = Wishes {
                    node_requests_per_s,
                    ..Wishes::default()
                };
                plan_with(sources, &predictor, &request, &wishes).unwrap()
            })
        });
        plans.unwrap()
    }
}

fn rank(plan: &Planned) -> usize {
    let ranks = [Verdict::NotEnough, Verdict::Undecided, Verdict::Enough];
    ranks
        .iter()
        .position(|verdict| Some(*verdict) == plan.details.verdict)
        .unwrap()
}

#[test]
fn plans_for_drawn_shops_keep_the_laws() {
    for shop in (1..=6).map(Shop::drawn) {
        let plans = shop.plans(&[], [3000.0, 130.0, 60.0, 5.0]);
        let ranks = plans.each_ref().map(rank);
        assert!(ranks.is_sorted_by(|a, b| a >= b), "{shop:?}: {ranks:?}");
        assert_eq!([ranks[0], ranks[3]], [2, 0], "{shop:?}");
        for Planned {
            answer, details, ..
        } in &plans
        {
            assert_eq!(
                answer.sale, plans[0].answer.sale,
                "the limit changes the forecast: {shop:?}"
            );
            assert_eq!(
                answer.order.satisfies_goal,
                details.verdict == Some(Verdict::Enough)
            );
            let shown_per_s = FACTOR * READS_PER_S + f64::from(shop.scan_per_s);
            let share = answer.requests_per_s / shown_per_s;
            // A refill counts as a request too.
            assert!((0.95..2.0).contains(&share), "{shop:?}: {share}");
            assert_eq!(
                details.has_short_peaks,
                shop.has_wave || shop.scan_per_s > 0,
                "{shop:?}"
            );
        }
    }
}

#[test]
fn an_offered_answer_gives_the_stated_figures() {
    let shop = Shop {
        pages: 3000,
        ..Shop::drawn(5)
    };
    let [asked] = shop.plans(&[], [200.0]);
    assert_eq!(asked.details.verdict, Some(Verdict::Undecided));
    for offered in &asked.details.open_questions[0].answers {
        let value = offered
            .options
            .strip_prefix("--growth ")
            .unwrap()
            .trim_matches('\'');
        let [answered] = shop.plans(&[value.to_owned()], [200.0]);
        let share = answered.answer.order.database_per_s.value / offered.order.database_per_s.value;
        assert!((0.9..1.1).contains(&share), "{value}: {share}");
    }
}

#[test]
fn a_scan_changes_neither_the_memory_nor_the_usual_load() {
    let [[calm], [scanned]] = [0, 200].map(|scan_per_s| {
        let shop = Shop {
            seed: 1,
            pages: 500,
            policy: "allkeys-lru",
            scan_per_s,
            ..Shop::default()
        };
        shop.plans(&["*=same".to_owned()], [3000.0])
            .map(|plan| plan.answer)
    });
    let [calm_load, load] = [&calm, &scanned].map(|answer| answer.order.database_per_s);
    assert!(
        (load.value / calm_load.value - 1.0).abs() < 0.1,
        "{load:?} {calm_load:?}"
    );
    assert!(
        (load.high - calm_load.high - 200.0).abs() < 20.0,
        "{load:?} {calm_load:?}"
    );
    let [calm_bytes, bytes] = [&calm, &scanned]
        .map(|answer| answer.node_memory[0].bytes as f64 * f64::from(answer.order.masters));
    assert!(
        (bytes / calm_bytes - 1.0).abs() < 0.1,
        "{bytes} {calm_bytes}"
    );
}

#[test]
fn no_memory_turns_keys_that_are_read_once_into_hits() {
    let shop = Shop {
        pages: u32::MAX,
        policy: "allkeys-lru",
        ttl_s: Some(86_400.0),
        ..Shop::default()
    };
    let limit = 0.85 * FACTOR * READS_PER_S;
    let [plan] = shop.plans(&["*=same".to_owned()], [limit]);
    assert!(!plan.answer.order.satisfies_goal, "{:?}", plan.answer.order);
}
