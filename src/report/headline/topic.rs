//! Chooses what the answer is about, if the workload names no metrics.

use super::model::Topic;
use super::run::Run;
use super::{balance, faults, objective, outage, phases, ranking, resize, survival};
use cachebench_model::DirectiveExt as _;
use cachebench_model::plan::compared::Dimension;
use cachebench_model::plan::metric::PhaseMeasure;
use cachebench_model::plan::{Directive, Load, Phase, Unit};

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
    } else if run.is_compared {
        of_variants(run)
    } else {
        of_single(run)
    }
}

/// Returns the topic of the first objective in `expect`.
fn expected(run: &Run<'_>) -> Option<Topic> {
    let topics = [
        Topic::HitRatio,
        Topic::Survival,
        Topic::Balance,
        Topic::Speed,
        Topic::Memory,
    ];
    let subject = objective::first(run, &topics)?;
    let can_tell = match subject.topic() {
        Topic::HitRatio => !phases::reading(run.plan).is_empty(),
        Topic::Survival => !survival::groups(run).is_empty(),
        Topic::Balance => !balance::subjects(run).is_empty(),
        Topic::Memory => subject.unit() == Unit::Bytes && !run.is_simulated(),
        _ => !run.is_simulated(),
    };
    can_tell.then(|| subject.topic())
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
    let varies_eviction = run.is_simulated()
        || run.varies(Directive::steers_eviction)
        || run.matrix.varies(Dimension::CAPACITY);
    if let Some(topic) = expected(run).filter(|_| !varies_eviction) {
        return topic;
    }
    match of_keys(run) {
        Some(Topic::HitRatio) if groups_differ && !hits_differ => Topic::Survival,
        Some(topic) if varies_eviction || run.matrix.varies(Dimension::TTL) => topic,
        // In a fixed time, the faster variant also fills its cache further. Only evictions make the keys a result of their own.
        Some(topic) if run.has_evicted() && (hits_differ || groups_differ) => topic,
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
    if faults::verified(run) > 0.0 && !run.plan.read_back {
        return Topic::Errors;
    }
    if let Some(topic) = expected(run) {
        return topic;
    }
    let has_speed = !run.is_simulated() && !run.recording.is_batched();
    match of_keys(run) {
        Some(Topic::HitRatio) if !has_misses && has_speed => Topic::Speed,
        Some(topic) => topic,
        None if !has_speed => Topic::Errors,
        None => Topic::Speed,
    }
}
