//! Divides the bytes of a run among the rows of its table. The load generator counts them only by connection, which costs nothing per
//! request.

use std::collections::BTreeSet;

use cachebench_loadgen::cluster::key_of_request;
use cachebench_model::plan::{Operation, Plan, SLOTS};
use cachebench_model::recording::records::PhaseRecord;
use cachebench_traffic::phase::encode::RequestKeys;
use cachebench_traffic::phase::phase_traffic::{PhaseTraffic, Source};

/// The number of requests that are generated again to find their mean length.
const SAMPLE: u64 = 20_000;

/// The received and the sent bytes of each of the `rows`, where they can be known.
pub(super) fn of(
    plan: &Plan,
    phases: &[&PhaseRecord],
    rows: &[&[&Operation]],
) -> Option<Vec<(f64, f64)>> {
    let count = |one: &Operation| {
        phases
            .iter()
            .filter_map(|phase| phase.operations_by_kind.get(&one.name))
            .sum::<u64>() as f64
    };
    let bytes = || phases.iter().filter_map(|phase| phase.bytes);
    let (received, sent) = (
        bytes().map(|one| one.received as f64).sum::<f64>(),
        bytes().map(|one| one.sent as f64).sum::<f64>(),
    );
    let is_plain = !plan.is_on_memcached()
        && phases
            .iter()
            .all(|phase| phase.errors.is_empty() && phase.transactions.is_none());
    let replies = Vec::from_iter(rows.iter().map(|row| {
        let used = row.iter().filter(|one| count(one) > 0.0);
        used.map(|one| Some(reply_length(one).filter(|_| is_plain)? * count(one)))
            .sum::<Option<f64>>()
    }));
    if replies.iter().filter(|known| known.is_none()).count() > 1 {
        return None;
    }
    let replies = Vec::from_iter(
        replies
            .iter()
            .map(|known| (known.unwrap_or(1.0), known.is_none())),
    );
    let lengths = request_lengths(plan, phases.first()?.operations)?;
    let requests = Vec::from_iter(rows.iter().map(|row| {
        let own = lengths.iter().filter(|(one, _)| row.contains(one));
        (
            own.map(|(one, length)| length * count(one)).sum(),
            row.iter().any(|one| one.values() > 0 && count(one) > 0.0),
        )
    }));
    Some(
        divided(received, &replies)
            .zip(divided(sent, &requests))
            .collect(),
    )
}

/// Makes `parts` add up to `total` by scaling those that are marked as uncertain, or all if none is.
fn divided(total: f64, parts: &[(f64, bool)]) -> impl Iterator<Item = f64> {
    let scaled = parts.iter().any(|part| part.1);
    let sum = |mark: bool| {
        parts
            .iter()
            .filter(|part| part.1 == mark)
            .map(|part| part.0)
            .sum::<f64>()
    };
    let factor = (total - sum(!scaled)).max(0.0) / sum(scaled).max(1.0);
    // An empty sum is -0.
    parts
        .iter()
        .map(move |(bytes, mark)| bytes.abs() * if *mark == scaled { factor } else { 1.0 })
}

/// The length of the reply, if it is the same each time.
fn reply_length(operation: &Operation) -> Option<f64> {
    let reply = match (
        operation.command().to_ascii_lowercase().as_str(),
        operation.words.len(),
    ) {
        ("set", 3) | ("setex" | "psetex" | "mset" | "hmset", _) => "+OK\r\n",
        ("wait" | "expire" | "pexpire", _)
        | ("del" | "exists", 2)
        | ("sadd", 3)
        | ("hset" | "zadd", 4) => ":0\r\n",
        ("ping", 1) => "+PONG\r\n",
        _ => return None,
    };
    Some(reply.len() as f64)
}

/// Returns how many of the `masters` get requests, if they divide the hash slots evenly. All keys may have the same hash tag.
pub(super) fn used_masters(plan: &Plan, masters: u64) -> u64 {
    let Some(load) = plan.loads().next() else {
        return masters;
    };
    let traffic = PhaseTraffic::of(plan, load, 0, 0, 1);
    let mut source = traffic.source(0);
    let rules = traffic.rules();
    let master_of_request = |_| {
        let (operation, key) = source.request(&rules);
        let request = encoded(
            &mut source,
            operation,
            &load.operations[usize::from(operation)],
            key,
        );
        Some(u64::from(key_of_request::slot(&request)?) * masters / u64::from(SLOTS))
    };
    // A command without a key goes to every master.
    let used: Option<BTreeSet<u64>> = (0..SAMPLE).map(master_of_request).collect();
    used.map_or(masters, |used| used.len() as u64)
}

fn encoded(source: &mut Source, index: u16, operation: &Operation, key: u64) -> Vec<u8> {
    let others = vec![key; operation.keys().saturating_sub(1) as usize];
    let keys = RequestKeys {
        first: key,
        others: &others,
        version: 0,
    };
    let mut request = Vec::new();
    source
        .encoder
        .append(index, keys, &mut source.numbers, &mut request);
    request
}

fn request_lengths(plan: &Plan, requests: u64) -> Option<Vec<(&Operation, f64)>> {
    let load = plan.loads().next()?;
    let traffic = PhaseTraffic::of(plan, load, 0, 0, 1);
    let (mut source, rules) = (traffic.source(0), traffic.rules());
    let drawn = Vec::from_iter((0..requests.clamp(1, SAMPLE)).map(|_| source.request(&rules).1));
    let lengths = load
        .operations
        .iter()
        .zip(0..=u16::MAX)
        .map(|(operation, index)| {
            // Values can be large, and their bytes follow from the total.
            let keys = drawn
                .iter()
                .step_by(if operation.values() > 0 { 500 } else { 1 });
            let count = keys.len() as f64;
            let bytes = keys.map(|key| encoded(&mut source, index, operation, *key).len() as f64);
            (operation, bytes.sum::<f64>() / count)
        });
    Some(lengths.collect())
}
