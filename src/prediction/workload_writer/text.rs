//! The text of a workload file, with comments for the person who runs or edits it.

use std::time::Duration;

use super::classes::Line;
use super::expectations;
use super::requests::Mix;
use super::timing::Timing;
use super::{NEVER_STORED, Prediction, Purpose, SALE, SALE_FILE, SMALL_SALE_FILE, Space, Traffic};
use crate::model::limits;
use crate::model::plan::{KeyRequest, KeyType};
use crate::model::stats::format;
use crate::requests::workload::traffic_commands;
use crate::support::words;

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
    let mut lines = match purpose {
        Purpose::Today => today(traffic),
        Purpose::Sale(prediction) => sale(traffic, prediction),
        Purpose::SmallSale(..) => small_sale(traffic, share),
    };
    lines.extend(["", "keys:"].map(String::from));
    lines.extend(spaces.iter().flat_map(space));
    let never_stored = traffic.model.other_misses_per_s * share;
    if never_stored * timing.total_s() >= 1.0 {
        lines.push(format!(
            "  {NEVER_STORED}:  # reads that miss with any memory"
        ));
        lines.push(format!("    new: {}", rate(never_stored)));
        lines.push("    first: lookup".to_owned());
    }
    lines.extend(["", "phases:"].map(String::from));
    lines.extend(
        spaces
            .iter()
            .filter(|one| one.pattern.is_preloaded)
            .map(preload),
    );
    lines.extend(phases(traffic, purpose, timing, spaces));
    lines.extend(expectations::lines(traffic, purpose, timing, spaces));
    lines.join("\n") + "\n"
}

const NO_DATA: &str = "# It has no name or value of a key.";

fn today(traffic: &Traffic<'_>) -> Vec<String> {
    let mut lines = vec![
        "# The traffic of a cache, as `cachebench fit` has found it.".to_owned(),
        NO_DATA.to_owned(),
        "#".to_owned(),
        "#   cachebench run FILE                          on the embedded server".to_owned(),
        "#   cachebench run FILE --target spawn:redis-server".to_owned(),
        "#   cachebench simulate FILE --capacity 1gb,2gb  without a server, and without waiting"
            .to_owned(),
        "question: How does the cache do under this traffic?".to_owned(),
        "answer: [today.hit_ratio, today.latency.p99]".to_owned(),
    ];
    lines.extend(embedded(traffic, 1.0));
    lines
}

fn sale(traffic: &Traffic<'_>, prediction: Prediction<'_>) -> Vec<String> {
    let masters = words::counted(prediction.order.masters.into(), "master");
    let maxmemory = format::redis_memory(prediction.order.maxmemory_bytes as f64);
    vec![
        format!(
            "# The sale that `cachebench plan` has planned for: {}x today's traffic.",
            prediction.traffic_factor
        ),
        NO_DATA.to_owned(),
        "#".to_owned(),
        "# Run it on the ordered nodes before they hold data. The prediction is for".to_owned(),
        format!(
            "# {masters} with maxmemory {maxmemory} and maxmemory-policy {}.",
            traffic.policy.0
        ),
        "#".to_owned(),
        format!("#   cachebench run {SALE_FILE} --target redis://HOST:6379"),
        format!("#   cachebench run {SMALL_SALE_FILE}      without nodes, in a minute"),
        format!("name: {SALE}"),
        "question: Do the ordered nodes have the predicted hit ratio in the sale?".to_owned(),
        format!("answer: [{SALE}.hit_ratio, {SALE}.latency.p99]"),
    ]
}

fn small_sale(traffic: &Traffic<'_>, share: f64) -> Vec<String> {
    let mut lines = vec![
        format!(
            "# {SALE_FILE} with {} of its keys, requests and memory, for the embedded server.",
            percent(share)
        ),
        "# The virtual clock advances with the requests, so the run takes about a minute."
            .to_owned(),
        "# It checks the hit ratio, but says nothing about the latency of your nodes.".to_owned(),
        "#".to_owned(),
        format!("#   cachebench run {SMALL_SALE_FILE}"),
        format!("name: {SALE}-small"),
        "question: Does a scaled-down cache have the predicted hit ratio in the sale?".to_owned(),
        format!("answer: {SALE}.hit_ratio"),
    ];
    lines.extend(embedded(traffic, share));
    lines
}

/// The embedded server with a share of the cache's memory.
fn embedded(traffic: &Traffic<'_>, share: f64) -> Vec<String> {
    let mut lines = ["", "target:", "  embedded:"].map(String::from).to_vec();
    if let Some(bytes) = traffic.cache_bytes {
        let empty = traffic.server.memory().without_keys_bytes(CONNECTIONS);
        let kilobytes = ((bytes as f64 * share) as u64 + empty).div_ceil(1024);
        let room = format::bytes(bytes as f64 * share);
        lines.push(format!(
            "    maxmemory: {}  # {room} for keys",
            words::bytes(kilobytes * 1024)
        ));
    }
    lines.push(format!("    maxmemory-policy: {}", traffic.policy.0));
    let like = traffic.server.memory().model();
    lines.extend(like.map(|_| format!("    memory-like: {}", traffic.server.name())));
    lines
}

fn space(space: &Space<'_>) -> Vec<String> {
    let Space {
        name,
        data,
        requests,
        ..
    } = space;
    let mut settings = vec![format!("name: \"{name}:{{i:0{}}}\"", data.digits)];
    if data.key_type != KeyType::String {
        settings.push(format!("type: {}", data.key_type.name()));
    }
    if data.key_type.is_collection() {
        settings.push(format!("elements: {}", data.elements));
    }
    match Vec::from_iter(&data.sizes).as_slice() {
        [] => {}
        [(size, _)] => settings.push(format!("values: {{ fixed: {} }}", words::bytes(**size))),
        sizes => {
            settings.extend(["values:", "  histogram:"].map(String::from));
            settings.extend(sizes.iter().map(|(size, share)| {
                format!(
                    "    - {{ size: {}, weight: {} }}",
                    words::bytes(**size),
                    percent(**share)
                )
            }));
        }
    }
    if space.pattern.usage.ttl_s.is_finite() {
        settings.push(format!("ttl: {}", time(space.pattern.usage.ttl_s)));
    }
    match requests.sliding {
        0.995.. => settings.push("sliding: true".to_owned()),
        0.005.. => settings.push(format!("sliding: {}", percent(requests.sliding))),
        _ => {}
    }
    settings.push(format!("operations: {}", mix(&requests.later)));
    if space
        .lines
        .iter()
        .any(|line| matches!(line, Line::Passing { .. } | Line::Born { .. }))
    {
        settings.push(format!("first: {}", mix(&requests.first)));
    }
    settings.push("classes:".to_owned());
    settings.extend(
        space
            .lines
            .iter()
            .map(|line| format!("  - {{ {} }}", class(*line, space))),
    );
    // In quotes, a name such as `null` stays a text for other readers of YAML.
    let head = match ["null", "true", "false"].contains(&name.as_str()) {
        true => format!("  \"{name}\":"),
        false => format!("  {name}:"),
    };
    let settings = settings.into_iter().map(|line| format!("    {line}"));
    std::iter::once(head).chain(settings).collect()
}

fn class(line: Line, space: &Space<'_>) -> String {
    let later = |per_s: f64| rate(per_s * space.requests.per_touch);
    match line {
        Line::Lasting { keys, per_s } => {
            format!(
                "count: {}, rate: {}",
                rounded(keys, 3).round().max(1.0),
                later(per_s)
            )
        }
        Line::Passing {
            births_per_s,
            lifetime_s,
            per_s,
        } => {
            let (new, lifetime) = (rate(births_per_s), time(lifetime_s));
            format!("new: {new}, lifetime: {lifetime}, rate: {}", later(per_s))
        }
        Line::Born { per_s } => format!("new: {}", rate(per_s)),
        Line::Scattered { per_s } => format!(
            "new: {}, first: {}",
            later(per_s),
            mix(&space.requests.later)
        ),
    }
}

/// The phase that writes each key of a key space once.
fn preload(space: &Space<'_>) -> String {
    let (name, data) = (&space.name, &space.data);
    let command = traffic_commands::write_template(data.key_type, data.elements);
    format!(
        "  - save: {{ name: load-{name}, keys: {name}, operations: \"{command}\", pipeline: {PIPELINE}, warm_up: true }}"
    )
}

fn phases(
    traffic: &Traffic<'_>,
    purpose: Purpose<'_>,
    timing: Timing,
    spaces: &[Space<'_>],
) -> Vec<String> {
    let clients =
        rounded(traffic.requests_per_s() / PER_CLIENT, 1).clamp(CLIENTS.0, CLIENTS.1) as u64;
    let largest =
        |one: &Space<'_>| one.data.sizes.keys().last().unwrap_or(&1) * u64::from(one.data.elements);
    let largest = spaces.iter().map(largest).max().unwrap_or(1);
    let pipeline = (limits::BYTES_IN_FLIGHT / (clients * largest)).clamp(1, PIPELINE);
    let real = format!("clients: {clients}, pipeline: {pipeline}");
    let (name, pace) = match purpose {
        Purpose::Today => ("today", real),
        Purpose::Sale(_) => (SALE, real),
        Purpose::SmallSale(..) => (SALE, "rate: closed".to_owned()),
    };
    let why = match timing.is_cut_short {
        true => {
            "Some keys neither expire nor are evicted in this time, so a longer warm-up leaves more of them in the cache."
        }
        false => "After this warm-up, as many keys expire or are evicted as are stored.",
    };
    vec![
        format!("  # {why}"),
        format!(
            "  - traffic: {{ name: warm, for: {}, {pace}, warm_up: true }}",
            time(timing.warm_up_s)
        ),
        format!(
            "  - traffic: {{ name: {name}, for: {}, {pace} }}",
            time(timing.measured_s)
        ),
    ]
}

fn mix(mix: &Mix) -> String {
    let share = |(request, share): &(KeyRequest, f64)| {
        format!("{}: {}%", request.name(), (share * 1e4).round() / 100.0)
    };
    match mix.as_slice() {
        [(only, _)] => only.name().to_owned(),
        several => format!(
            "{{ {} }}",
            Vec::from_iter(several.iter().map(share)).join(", ")
        ),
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
    format!("{}%", rounded(share * 100.0, 3))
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
