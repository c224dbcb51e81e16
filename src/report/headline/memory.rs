//! What a figure about memory does not say by itself: memory from before the run, and collections that were cut short.

use cachebench_model::plan::metric::{AnyMetric, RunMeasure, Topic};
use cachebench_model::recording::metric::Selector;
use cachebench_model::stats::format;

use super::draft::Draft;
use super::run::{Run, Variant};
use cachebench_verdicts::findings::{Basis, topic};

/// A smaller share of the peak hardly changes what a reader takes from it.
const BEFORE_MIN: f64 = 0.05;

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let mut commands = run.plan.loads().flat_map(|load| &load.options.commands);
    let evicting = run.affected(|variant| variant.evicted().unwrap_or(0.0));
    let peak = AnyMetric::Run(RunMeasure::UsedMemory);
    if !evicting.is_empty() && commands.any(|one| one.handling.elements.is_some()) {
        draft.begin_with(format!("The keys did not fit into the memory{}. A collection that is evicted while it is written keeps only its \
            later elements, so these figures may be those of smaller collections.", run.with_all(&evicting)));
    } else if !evicting.is_empty()
        && (run.is_about(topic::Topic::Memory) || run.plan.answer_metrics().next() == Some(peak))
    {
        draft.begin_with(format!(
            "The keys did not fit into the memory{}, so the peak memory is only the limit.",
            run.with_all(&evicting)
        ));
    }
    let mut operations = run.plan.loads().flat_map(|load| &load.operations);
    if run.plan.answers_with(Topic::Length)
        && operations.any(|one| one.command().eq_ignore_ascii_case("xadd"))
    {
        draft.say("Entries stay in a stream after they are read, so its length is not the backlog of its consumers.".to_owned());
    }
    if run.basis == Basis::Measured && run.plan.answer_metrics().any(|metric| metric == peak) {
        tell_added(run, draft);
    }
    // A simulation with --memory-like reports the memory of Redis or Valkey, even if the workload's target is memcached.
    let model = run.recording.server.configuration.get("server");
    if draft.deciding_metric() == Some(peak) && model.is_none_or(|name| name == "memcached") {
        tell_chunks(run, draft);
    }
}

/// memcached reports the bytes of its items, whereas the `used_memory` of Redis includes what its allocator rounds up.
fn tell_chunks(run: &Run<'_>, draft: &mut Draft) {
    let is_memcached = |one: &Variant<'_>| run.experiment.plan(one.index).is_on_memcached();
    let lack = "figure lacks its hash table and the rounding of items to chunks";
    if run.variants.iter().all(is_memcached) {
        draft.say(format!("memcached needs more, because its {lack}."));
    } else if run.variants.iter().any(is_memcached) {
        draft.begin_with(format!(
            "This comparison favours memcached, because its {lack}; compare `server.resident_memory` too."
        ));
    }
}

fn tell_added(run: &Run<'_>, draft: &mut Draft) {
    let peak = |variant: Variant<'_>| variant.value(Selector::Run(RunMeasure::UsedMemory));
    let added = run.each_variant(|variant| {
        let before = variant.record.repetitions.first()?.samples.first()?;
        Some(peak(variant)? - before.used_memory_bytes as f64)
    });
    if added
        .iter()
        .any(|one| peak(one.variant) > Some(one.value / (1.0 - BEFORE_MIN)))
    {
        draft.cite_derived("added memory", &added, format::bytes);
        draft.note("The peak memory is that of the whole server; “added memory” is the part of the run's keys and connections.");
    }
}
