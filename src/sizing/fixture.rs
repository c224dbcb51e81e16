//! A made-up answer for tests of text, page and plots. Its structure is realistic; its numbers are not.

use super::answer::*;
use cachebench_model::server_memory::ServerMemory;

const GIGABYTE: f64 = 1024.0 * 1024.0 * 1024.0;
const REQUESTS_PER_S: f64 = 42_000.0;

/// Returns the hit ratio at a size of memory. At `scale` bytes the cache holds 63% of what it can ever hold.
fn hit_ratio(memory_bytes: f64, scale: f64, best: f64) -> f64 {
    best * (1.0 - (-(memory_bytes / scale).powf(0.45)).exp())
}

fn estimate(value: f64) -> Estimate {
    Estimate {
        value,
        low: value - 0.019,
        high: value + 0.013,
    }
}

fn curve(scale_gb: f64, best: f64) -> Curve {
    let points = (0..60).map(|place| {
        let memory_bytes = 0.1 * GIGABYTE * 1.15_f64.powi(place);
        CurvePoint {
            memory_bytes,
            keys: memory_bytes / 1100.0,
            hit_ratio: estimate(hit_ratio(memory_bytes, scale_gb * GIGABYTE, best)),
        }
    });
    Curve {
        points: points.collect(),
    }
}

/// Returns an order of 3 masters and 3 replicas. Keys can use 70% of the memory of a node.
fn order(node_gb: u64, scale_gb: f64, price_per_month: f64) -> Order {
    let node_bytes = node_gb << 30;
    let maxmemory_bytes = (node_gb * 7 / 10) << 30;
    let cache_bytes = 3 * maxmemory_bytes;
    let hit_ratio = estimate(hit_ratio(cache_bytes as f64, scale_gb * GIGABYTE, 0.955));
    let misses = |hit_ratio: f64| (1.0 - hit_ratio) * REQUESTS_PER_S;
    let database_per_s = Estimate {
        value: misses(hit_ratio.value),
        low: misses(hit_ratio.high),
        high: misses(hit_ratio.low),
    };
    Order {
        node_type: format!("cache.r{node_gb}"),
        node_bytes,
        masters: 3,
        replicas: 3,
        maxmemory_bytes,
        cache_bytes,
        price_per_month: Some(price_per_month),
        hit_ratio,
        database_per_s,
        busiest_master_per_s: 0.36 * REQUESTS_PER_S,
        busiest_master_mbit_per_s: 130.0,
        satisfies_goal: database_per_s.value <= 3000.0,
    }
}

fn assumption(
    kind: AssumptionKind,
    assumed: f64,
    low: (f64, u64),
    high: (f64, Option<u64>),
) -> Assumption {
    Assumption {
        kind,
        assumed,
        low: AssumptionCase {
            value: low.0,
            hit_ratio: 0.938,
            node_bytes: Some(low.1 << 30),
        },
        high: AssumptionCase {
            value: high.0,
            hit_ratio: 0.884,
            node_bytes: high.1.map(|size| size << 30),
        },
    }
}

/// A master is lost at 0 s. An empty node warms up within a minute; a replica takes over after 5 s.
fn node_loss() -> NodeLoss {
    let misses = 0.069 * REQUESTS_PER_S;
    let lost = 0.32 * REQUESTS_PER_S;
    let series = (-10..=60).map(|place| {
        let at_s = f64::from(place) * 2.0;
        let warming = if at_s < 0.0 {
            0.0
        } else {
            lost * (-at_s / 11.0).exp()
        };
        let failover = if (0.0..=5.0).contains(&at_s) {
            lost
        } else {
            0.0
        };
        LossPoint {
            at_s,
            empty_node_per_s: misses + warming,
            promoted_replica_per_s: misses + failover,
        }
    });
    NodeLoss {
        request_share: 0.36,
        peak_per_s: misses + lost,
        recovery_s: Some(42.0),
        series: series.collect(),
        stampede_requests: Some(12.4),
        database_response_s: 0.005,
    }
}

fn node_memory() -> Vec<MemoryPart> {
    let part = |kind, gigabytes: f64| MemoryPart {
        kind,
        bytes: (gigabytes * GIGABYTE) as u64,
    };
    vec![
        part(MemoryPartKind::Keys, 18.0),
        part(MemoryPartKind::Fragmentation, 1.8),
        part(MemoryPartKind::Buffers, 0.5),
        part(MemoryPartKind::ForkCopies, 4.2),
        part(MemoryPartKind::System, 0.5),
        part(MemoryPartKind::Free, 1.0),
    ]
}

fn self_test() -> Vec<SelfTestPoint> {
    let point = |(memory_gb, error): (f64, f64)| {
        let actual = hit_ratio(memory_gb * GIGABYTE, 2.0 * GIGABYTE, 0.93);
        SelfTestPoint {
            memory_bytes: memory_gb * GIGABYTE,
            predicted: actual + error,
            actual,
        }
    };
    let points = [
        (1.0, 0.031),
        (2.0, 0.024),
        (5.0, 0.012),
        (10.0, -0.008),
        (20.0, -0.013),
        (40.0, -0.011),
    ];
    points.into_iter().map(point).collect()
}

/// Asks for six times the traffic, and allows the database 3,000 requests per second.
fn question() -> Question {
    Question {
        traffic_factor: 6.0,
        goal: Goal::DatabaseLimitPerS(3000.0),
        server: ServerMemory::Redis88,
        policy: "allkeys-lfu".to_owned(),
        replicas_per_master: 1,
        has_price_list: true,
    }
}

/// Describes a trace of an hour.
fn basis() -> Basis {
    Basis {
        source: SourceKind::Requests,
        observations: 25_200_000,
        keys: 8_100_000,
        duration_s: 3600.0,
        requests_per_s: 7000.0,
        mean_key_bytes: 1100.0,
    }
}

/// Returns the assumptions, each with the memory that a node needs.
fn assumptions() -> Vec<Assumption> {
    vec![
        assumption(
            AssumptionKind::VisitorShare,
            0.0,
            (0.0, 25),
            (0.3, Some(38)),
        ),
        assumption(
            AssumptionKind::Prediction,
            0.0,
            (0.013, 19),
            (-0.019, Some(36)),
        ),
        assumption(
            AssumptionKind::TrafficFactor,
            6.0,
            (5.0, 19),
            (8.0, Some(35)),
        ),
        assumption(
            AssumptionKind::KeyBytes,
            1100.0,
            (900.0, 21),
            (1300.0, Some(29)),
        ),
        assumption(
            AssumptionKind::Fragmentation,
            1.1,
            (1.03, 24),
            (1.4, Some(31)),
        ),
    ]
}

/// Returns the answer to the example in the documentation: six times the traffic, and at most 3,000 requests per second
/// for the database.
pub fn answer() -> Answer {
    let candidates = vec![
        order(6, 3.0, 700.0),
        order(13, 3.0, 1480.0),
        order(26, 3.0, 2940.0),
        order(52, 3.0, 5880.0),
    ];
    let recommended = candidates[2].clone();
    Answer {
        schema: SCHEMA.to_owned(),
        question: question(),
        basis: basis(),
        requests_per_s: REQUESTS_PER_S,
        order: recommended,
        needed_cache_bytes: Some(50.0 * GIGABYTE),
        cautious_order: Some(candidates[3].clone()),
        candidates,
        today: curve(1.8, 0.93),
        sale: curve(3.0, 0.955),
        if_visitors: Some(VisitorCase {
            visitor_share: 0.3,
            order: order(40, 4.6, 4420.0),
            sale: curve(4.6, 0.955),
        }),
        assumptions: assumptions(),
        node_memory: node_memory(),
        node_loss: node_loss(),
        self_test: self_test(),
        notes: vec![
            "The trace covers only 1 h. Use one that includes the busiest hour of a day."
                .to_owned(),
        ],
        files: Vec::new(),
    }
}

/// Returns an answer without a price list, a database limit, a trace and replicas, for a goal that no order reaches.
pub fn without_optional_parts() -> Answer {
    let mut answer = answer();
    answer.question.goal = Goal::NearBestHitRatio(0.01);
    answer.question.has_price_list = false;
    answer.question.replicas_per_master = 0;
    answer.basis.source = SourceKind::KeySample;
    answer.basis.duration_s = 0.0;
    for order in answer.candidates.iter_mut().chain([&mut answer.order]) {
        order.price_per_month = None;
        order.node_type = String::new();
        order.replicas = 0;
        order.satisfies_goal = false;
    }
    answer.order = answer.candidates[3].clone();
    answer.needed_cache_bytes = None;
    answer.cautious_order = None;
    answer.if_visitors = None;
    answer.assumptions.remove(0);
    answer.assumptions[0].high.node_bytes = None;
    answer.assumptions[1].low.node_bytes = None;
    answer.assumptions[1].high.node_bytes = None;
    for point in &mut answer.node_loss.series {
        point.promoted_replica_per_s = point.empty_node_per_s;
    }
    answer.node_loss.stampede_requests = None;
    answer.node_loss.recovery_s = None;
    answer.self_test = Vec::new();
    answer.notes = Vec::new();
    answer
}
