//! The text of a workload file, with comments for the person who runs or edits it.

use std::time::Duration;

use super::classes::Line;
use super::expectations;
use super::requests::Mix;
use super::timing::Timing;
use super::{
    NEVER_STORED, Prediction, Purpose, SALE, SALE_FILE, SMALL_SALE_FILE, START, Space, Traffic,
};
use cachebench_model::limits;
use cachebench_model::plan::{KeyRequest, KeyType};
use cachebench_model::stats::format;
use cachebench_support::words;
use cachebench_support::yaml_text::{Map, Yaml};
use cachebench_workload::traffic_commands;

/// The requests per second of each connection, and the limits for their number.
const PER_CLIENT: f64 = 5000.0;
const CLIENTS: (f64, f64) = (4.0, 200.0);
/// Requests in flight per connection, so that a slow reply does not hold back the next requests.
const PIPELINE: u64 = 16;
/// Workloads have no lower rates per second.
const RATE_MIN: f64 = 0.001;
/// About so many connections take memory from the embedded server.
const CONNECTIONS: u64 = 3;

pub(super) fn workload(
    traffic: &Traffic<'_>,
    purpose: Purpose<'_>,
    timing: Timing,
    spaces: &[Space<'_>],
) -> String {
    let share = match purpose {
        Purpose::SmallSale(_, share) => share,
        _ => 1.0,
    };
    let head = match purpose {
        Purpose::Today => today(traffic),
        Purpose::Sale(prediction) => sale(traffic, prediction),
        Purpose::SmallSale(..) => small_sale(traffic, share),
    };
    let keys = (spaces.iter()).fold(Map::block(), |keys, one| keys.with(&one.name, space(one)));
    let misses_per_s = traffic.model.other_misses_per_s * share;
    let never_stored = (misses_per_s * timing.total_s() >= 1.0).then(|| {
        let space = Map::of("new", rate(misses_per_s)).with("first", "lookup");
        Yaml::remarked(space, "reads that miss at any cache size")
    });
    let preloaded = spaces.iter().filter(|one| one.pattern.is_preloaded);
    let phases = (preloaded.map(preload)).chain(phases(traffic, purpose, timing, spaces));
    let mut workload = (head.empty_line())
        .with("keys", keys.maybe(NEVER_STORED, never_stored))
        .empty_line()
        .with("phases", Vec::from_iter(phases));
    if let Some(expected) = expectations::of(traffic, purpose, timing, spaces) {
        workload = workload.empty_line().with("expect", expected);
    }
    workload.text() + "\n"
}

const NO_DATA: &str =
    "It contains no values, and of the keys at most the names of their patterns.\n\n";

fn today(traffic: &Traffic<'_>) -> Map {
    Map::block()
        .comment("The traffic of a cache, as modelled by `cachebench fit`.")
        .comment(NO_DATA)
        .comment("  cachebench run FILE                          on the embedded server")
        .comment("  cachebench run FILE --target spawn:redis-server")
        .comment(
            "  cachebench simulate FILE --capacity 1gb,2gb  without a server, and without waiting",
        )
        .with("question", "How does the cache do under this traffic?")
        .with(
            "answer",
            vec![
                main_metric(traffic, "today"),
                "today.latency.p99".to_owned(),
            ],
        )
        .and(embedded(traffic, 1.0))
}

fn sale(traffic: &Traffic<'_>, prediction: Prediction<'_>) -> Map {
    let masters = words::counted(prediction.order.masters.into(), "master");
    let maxmemory = format::bytes(prediction.order.maxmemory_bytes as f64);
    let (factor, policy) = (prediction.traffic_factor, &traffic.policy.0);
    Map::block()
        .comment(&format!(
            "The sale that `cachebench plan` has planned for: {factor}x today's traffic."
        ))
        .comment(NO_DATA)
        .comment("Run it on the new nodes before they hold data. The prediction is for")
        .comment(&format!(
            "{masters} with maxmemory {maxmemory} and maxmemory-policy {policy}.\nIn this file's folder:\n\n"
        ))
        .comment(&format!(
            "  cachebench run {SALE_FILE} --target {}", prediction.server_kind.url()
        ))
        .comment(&format!(
            "  cachebench run {SMALL_SALE_FILE}      without nodes, in a minute"
        ))
        .with("name", SALE)
        .with(
            "question",
            "Do the new nodes reach the predicted hit ratio in the sale?",
        )
        .with("answer", vec![main_metric(traffic, SALE), format!("{SALE}.latency.p99")])
}

fn main_metric(traffic: &Traffic<'_>, phase: &str) -> String {
    let metric = if traffic.has_reads() {
        "hit_ratio"
    } else {
        "errors"
    };
    format!("{phase}.{metric}")
}

fn small_sale(traffic: &Traffic<'_>, share: f64) -> Map {
    let part = percent(share);
    Map::block()
        .comment(&format!(
            "{SALE_FILE} with {part} of its keys, requests and memory, for the embedded server."
        ))
        .comment("The virtual clock advances with the requests, so the run takes about a minute.")
        .comment("It checks the hit ratio, but says nothing about the latency of your nodes.\nIn this file's folder:\n\n")
        .comment(&format!("  cachebench run {SMALL_SALE_FILE}"))
        .with("name", format!("{SALE}-small"))
        .with(
            "question",
            "Does a scaled-down cache have the predicted hit ratio in the sale?",
        )
        .with("answer", main_metric(traffic, SALE))
        .and(embedded(traffic, share))
}

/// The embedded server with a share of the cache's memory.
fn embedded(traffic: &Traffic<'_>, share: f64) -> Map {
    let maxmemory = traffic.cache_bytes.map(|bytes| {
        let empty = traffic.server.without_keys_bytes(CONNECTIONS);
        let kilobytes = ((bytes as f64 * share) as u64 + empty).div_ceil(1024);
        let room = format::bytes(bytes as f64 * share);
        Yaml::remarked(words::bytes(kilobytes * 1024), &format!("{room} for keys"))
    });
    let like = traffic.server.model();
    let directives = Map::block()
        .maybe("maxmemory", maxmemory)
        .with("maxmemory-policy", traffic.policy.0.as_str())
        .maybe("memory-like", like.map(|_| traffic.server.name()));
    (Map::block().empty_line()).with("target", Map::of("embedded", directives))
}

fn space(space: &Space<'_>) -> Map {
    let (data, requests) = (&space.data, &space.requests);
    let values = match Vec::from_iter(&data.sizes).as_slice() {
        [] => None,
        [(size, _)] => Some(Map::of("fixed", words::bytes(**size))),
        sizes => {
            let bar = |(size, share): &(&u64, &f64)| {
                Map::of("size", words::bytes(**size)).with("weight", percent(**share))
            };
            Some(Map::of("histogram", Vec::from_iter(sizes.iter().map(bar))))
        }
    };
    let sliding = match requests.sliding {
        0.995.. => Some("true".to_owned()),
        0.005.. => Some(percent(requests.sliding)),
        _ => None,
    };
    let mut lines = space.lines.iter();
    let has_new_keys = lines.any(|line| matches!(line, Line::Passing { .. } | Line::Born { .. }));
    let (key_type, ttl_s) = (data.key_type, space.pattern.usage.ttl_s);
    let classes = space.lines.iter().map(|line| match line {
        Line::Lasting { per_s: 0.0, .. } => Yaml::remarked(
            class(*line, space),
            "stored keys that nobody asks for again",
        ),
        _ => class(*line, space).into(),
    });
    Map::block()
        .with("name", format!("{}:{{i:0{}}}", space.name, data.digits))
        .maybe(
            "type",
            (key_type != KeyType::String).then(|| key_type.name()),
        )
        .maybe(
            "elements",
            (key_type.is_collection()).then(|| {
                let remark =
                    "chosen to match the memory of your keys, which may have more or fewer";
                Yaml::remarked(u64::from(data.elements), remark)
            }),
        )
        .maybe("values", values)
        .maybe("ttl", ttl_s.is_finite().then(|| time(ttl_s)))
        .maybe("sliding", sliding)
        .with("operations", mix(&requests.later))
        .maybe("first", has_new_keys.then(|| mix(&requests.first)))
        .with("classes", Vec::from_iter(classes))
}

fn class(line: Line, space: &Space<'_>) -> Map {
    let later = |per_s: f64| rate(per_s * space.requests.per_touch);
    match line {
        Line::Lasting { keys, per_s } => {
            Map::of("count", rounded(keys, 3).round().max(1.0) as u64).with("rate", later(per_s))
        }
        Line::Passing {
            births_per_s,
            lifetime_s,
            per_s,
        } => Map::of("new", rate(births_per_s))
            .with("lifetime", time(lifetime_s))
            .with("rate", later(per_s)),
        Line::Born { per_s } => Map::of("new", rate(per_s)),
        Line::Scattered { per_s } => {
            Map::of("new", later(per_s)).with("first", mix(&space.requests.later))
        }
    }
}

/// The phase that writes each key of a key space once.
fn preload(space: &Space<'_>) -> Yaml {
    let (name, data) = (space.name.as_str(), &space.data);
    let command = traffic_commands::write_template(data.key_type, data.elements);
    let phase = Map::of("name", format!("load-{name}"))
        .with("keys", name)
        .with("operations", command)
        .with("pipeline", PIPELINE)
        .with("warm_up", "true");
    Map::block().with("save", phase).into()
}

fn connections(traffic: &Traffic<'_>, spaces: &[Space<'_>]) -> Map {
    let clients =
        rounded(traffic.requests_per_s() / PER_CLIENT, 1).clamp(CLIENTS.0, CLIENTS.1) as u64;
    let largest =
        |one: &Space<'_>| one.data.sizes.keys().last().unwrap_or(&1) * u64::from(one.data.elements);
    let largest = spaces.iter().map(largest).max().unwrap_or(1);
    let pipeline = (limits::BYTES_IN_FLIGHT / (clients * largest)).clamp(1, PIPELINE);
    Map::of("clients", clients).with("pipeline", pipeline)
}

fn phases(
    traffic: &Traffic<'_>,
    purpose: Purpose<'_>,
    timing: Timing,
    spaces: &[Space<'_>],
) -> Vec<Yaml> {
    let real = connections(traffic, spaces);
    let (name, pace) = match purpose {
        Purpose::Today => ("today", real),
        Purpose::Sale(_) => (SALE, real),
        Purpose::SmallSale(..) => (SALE, Map::of("rate", "closed")),
    };
    let why = match timing.is_cut_short {
        _ if timing.skips => "The keys that stay only for a short time settle in this warm-up.",
        true => {
            "Some keys neither expire nor are evicted in this time, so a longer warm-up leaves more of them in the cache."
        }
        false => "After this warm-up, as many keys expire or are evicted as are stored.",
    };
    let phase = |name: &str, seconds: f64| {
        Map::of("name", name)
            .with("for", time(seconds))
            .and(pace.clone())
    };
    let fill = |name: &str, which: usize| {
        let written = spaces
            .iter()
            .filter(|one| one.fills[which].iter().any(|count| *count > 0));
        let writes = written.fold(Map::default(), |all, one| {
            all.with(&one.name, one.fills[which].clone())
        });
        Some(
            Map::of("name", name)
                .and(pace.clone())
                .with("warm_up", "true")
                .with("fill", writes.if_any()?),
        )
    };
    let all = [
        (
            "Today's keys, as a number of writes for each class.",
            fill("today", 0),
        ),
        (
            "The traffic jumps to that of the sale, which is the worst way to start.",
            (timing.start_s > 0.0).then(|| phase(START, timing.start_s)),
        ),
        (
            "The keys that the sale adds until its steady state, so that the run need not wait for them.",
            fill("skip", 1),
        ),
        (
            why,
            Some(phase("warm", timing.warm_up_s).with("warm_up", "true")),
        ),
    ];
    let traffic = |phase: Map| Map::block().with("traffic", phase).into();
    let before = all
        .into_iter()
        .filter_map(|(why, phase)| Some([Yaml::comment(why), traffic(phase?)]));
    before
        .flatten()
        .chain([traffic(phase(name, timing.measured_s))])
        .collect()
}

fn mix(mix: &Mix) -> Yaml {
    let add = |all: Map, (request, share): &(KeyRequest, f64)| {
        all.with(request.name(), words::percent(*share, 2))
    };
    match mix.as_slice() {
        [(only, _)] => only.name().into(),
        several => several.iter().fold(Map::default(), add).into(),
    }
}

/// Rounds to a number of significant `digits`.
pub(super) fn rounded(number: f64, digits: usize) -> f64 {
    let decimals = digits.saturating_sub(1);
    format!("{number:.decimals$e}").parse().unwrap_or(number)
}

fn rate(per_s: f64) -> String {
    format!("{}/s", rounded(per_s.max(RATE_MIN), 3))
}

fn percent(share: f64) -> String {
    words::percent(rounded(share, 3), 12)
}

fn time(seconds: f64) -> String {
    let is_round = (seconds - seconds.round()).abs() < 1e-6 && seconds.round() % 10.0 == 0.0;
    let seconds = if is_round {
        seconds
    } else {
        rounded(seconds, 3)
    };
    let milliseconds = (seconds * 1000.0).round().max(1.0) as u64;
    words::time(Duration::from_millis(milliseconds).min(limits::DURATION))
}
