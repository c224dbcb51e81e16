//! What a figure about memory does not say by itself: memory from before the run, and collections that were cut short.

use cachebench_model::plan::metric::{AnyMetric, RunMeasure, Topic};
use cachebench_model::recording::metric::Selector;
use cachebench_model::stats::format;

use super::draft::Draft;
use super::ranking::Entry;
use super::run::{Run, Variant};

/// A smaller share of the peak hardly changes what a reader takes from it.
const BEFORE_MIN: f64 = 0.05;

pub(super) fn tell(run: &Run<'_>, draft: &mut Draft) {
    let mut commands = run.plan.loads().flat_map(|load| &load.options.commands);
    let evicting = run
        .variants
        .iter()
        .filter(|one| one.value(Selector::Run(RunMeasure::EvictedKeys)) > Some(0.0));
    let evicting = Vec::from_iter(evicting.map(|one| one.label));
    if !evicting.is_empty() && commands.any(|one| one.handling.elements.is_some()) {
        draft.begin_with(format!("The keys did not fit into the memory{}. A collection that is evicted while it is written keeps only its \
            later elements, so these figures may be those of smaller collections.", run.with(&evicting)));
    } else if !evicting.is_empty()
        && run.plan.answer_metrics().next() == Some(AnyMetric::Run(RunMeasure::UsedMemory))
    {
        draft.begin_with(format!(
            "The keys did not fit into the memory{}, so that peak is only the limit.",
            run.with(&evicting)
        ));
    }
    let mut operations = run.plan.loads().flat_map(|load| &load.operations);
    if run.plan.answers_with(Topic::Length)
        && operations.any(|one| one.command().eq_ignore_ascii_case("xadd"))
    {
        draft.say("Entries stay in a stream after they are read, so its length is not the backlog of its consumers.".to_owned());
    }
    if run
        .plan
        .answer_metrics()
        .any(|one| one == AnyMetric::Run(RunMeasure::UsedMemory))
        && !run.is_simulated()
    {
        tell_added(run, draft);
    }
    tell_chunks(run, draft);
}

/// memcached reports the bytes of its items, whereas the `used_memory` of Redis includes what its allocator rounds up.
fn tell_chunks(run: &Run<'_>, draft: &mut Draft) {
    let peak = Some(AnyMetric::Run(RunMeasure::UsedMemory));
    if run.is_simulated() || draft.series.first().map(|series| series.metric) != Some(peak) {
        return;
    }
    let is_memcached = |one: &Variant<'_>| run.plan.of_variant(one.index).is_on_memcached();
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
    let added = Vec::from_iter(run.variants.iter().filter_map(|&variant| {
        let before = variant
            .record
            .repetitions
            .first()?
            .samples
            .first()?
            .used_memory_bytes;
        Some(Entry {
            variant,
            value: peak(variant)? - before as f64,
        })
    }));
    if added
        .iter()
        .any(|one| peak(one.variant) > Some(one.value / (1.0 - BEFORE_MIN)))
    {
        draft.cite_derived("added memory", &added, format::bytes);
        let amount = match &added[..] {
            [only] => format::bytes(only.value),
            _ => "less, as the table shows".to_owned(),
        };
        draft.say(format!("The peak memory is that of the whole server; the run's keys and connections added {amount}."));
    }
}
