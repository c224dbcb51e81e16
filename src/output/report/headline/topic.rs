//! Chooses what the answer is about, if the workload names no metrics.

use super::model::Topic;
use super::run::Run;
use super::{balance, faults, outage, phases, ranking, resize, survival};
use crate::model::plan::metric::PhaseMeasure;
use crate::model::plan::{Load, Phase, compared::Dimension};

/// Words by which a question asks for a topic.
const ASKING: [(Topic, &[&str]); 5] = [
    (
        Topic::HitRatio,
        &[
            "hit ratio",
            "hit rate",
            "miss ratio",
            "miss rate",
            "hits",
            "misses",
        ],
    ),
    (Topic::Survival, &["surviv", "which keys"]),
    (Topic::Balance, &["evenly", "balanc", "busiest", "hot slot"]),
    (
        Topic::Memory,
        &[
            "much memory",
            "less memory",
            "least memory",
            "more memory does",
            "memory use",
            "memory per",
        ],
    ),
    (
        Topic::Speed,
        &[
            "fast",
            "slow",
            "speed",
            "latenc",
            "throughput",
            "p99",
            "per second",
        ],
    ),
];

pub(super) fn choose(run: &Run<'_>) -> Topic {
    let measured = phases::measured(run.plan);
    if run.plan.application.is_some() {
        Topic::Application
    } else if !resize::subjects(run).is_empty() {
        Topic::Resize
    } else if outage::has_happened(run) {
        Topic::Outage
    } else if run.plan.variants.iter().any(|one| one.masters.is_some()) && !run.is_simulated() {
        Topic::Balance
    } else if measured.last().is_some_and(|phase| phase.publishes()) {
        Topic::Delivery
    } else if let Some(topic) = asked(run) {
        topic
    } else if run.is_compared {
        of_variants(run)
    } else {
        of_single(run)
    }
}

/// Returns the topic that the question mentions first, of those that the run has measured.
fn asked(run: &Run<'_>) -> Option<Topic> {
    let question = run.plan.question.to_lowercase();
    let is_measured = |topic: Topic| match topic {
        Topic::HitRatio => !phases::reading(run.plan).is_empty(),
        Topic::Survival => !survival::groups(run).is_empty(),
        Topic::Balance => !balance::subjects(run).is_empty(),
        _ => !run.is_simulated(),
    };
    let mentioned = ASKING.iter().filter_map(|(topic, words)| {
        let at = words.iter().filter_map(|word| question.find(word)).min()?;
        is_measured(*topic).then_some((at, *topic))
    });
    mentioned.min_by_key(|(at, _)| *at).map(|(_, topic)| topic)
}

/// Returns what shows best which keys the cache kept: the survivors if keys were written after the last read.
fn of_keys(run: &Run<'_>) -> Option<Topic> {
    let last = phases::measured(run.plan).pop().and_then(Phase::load);
    let is_probed = !survival::groups(run).is_empty();
    match phases::reading(run.plan).is_empty() {
        _ if is_probed && !last.is_some_and(Load::reads) => Some(Topic::Survival),
        false => Some(Topic::HitRatio),
        true => None,
    }
}

fn of_variants(run: &Run<'_>) -> Topic {
    let is_of_eviction = |name: &str| {
        ["maxmemory", "lfu-", "lru-"]
            .iter()
            .any(|start| name.starts_with(start))
    };
    let is_of_encoding = |name: &str| {
        ["listpack", "ziplist", "intset", "compress-depth"]
            .iter()
            .any(|part| name.contains(part))
    };
    let last = phases::reading(run.plan).pop();
    let hits = last.map(|phase| run.subject(phase, PhaseMeasure::HitRatio));
    let hits_differ = hits.is_some_and(|one| ranking::tells_apart(run, &one));
    let groups_differ = survival::groups(run)
        .iter()
        .any(|one| ranking::tells_apart(run, one));
    let has_evicted = run
        .variants
        .iter()
        .any(|one| one.figures.evicted_keys.is_some_and(|keys| keys.mean > 0.0));
    let varies_eviction =
        run.is_simulated() || run.varies(is_of_eviction) || run.matrix.varies(Dimension::CAPACITY);
    match of_keys(run) {
        Some(Topic::HitRatio) if groups_differ && !hits_differ => Topic::Survival,
        Some(topic) if varies_eviction || run.matrix.varies(Dimension::TTL) => topic,
        // In a fixed time, the faster variant also fills its cache further. Only evictions make the keys a result of their own.
        Some(topic) if has_evicted && (hits_differ || groups_differ) => topic,
        None if varies_eviction => Topic::Errors,
        _ if run.varies(is_of_encoding) => Topic::Memory,
        _ => Topic::Speed,
    }
}

fn of_single(run: &Run<'_>) -> Topic {
    let has_misses = phases::reading(run.plan).into_iter().any(|phase| {
        let misses = ranking::values(run, &run.subject(phase, PhaseMeasure::Misses));
        misses.iter().any(|one| one.value > 0.0)
    });
    match of_keys(run) {
        _ if faults::verified(run) > 0.0 && !run.plan.read_back => Topic::Errors,
        Some(Topic::HitRatio) if !has_misses && !run.is_simulated() => Topic::Speed,
        Some(topic) => topic,
        None if run.is_simulated() => Topic::Errors,
        None => Topic::Speed,
    }
}
