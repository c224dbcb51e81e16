//! Explains evictions that the writes of a workload do not, and tells if a flood has caused none.

use cachebench_model::plan::{Directive, Phase, Plan};
use cachebench_model::recording::records::Repetition;
use cachebench_model::recording::warning::Warning;
use cachebench_model::stats::format;
use cachebench_support::words::counted;
use cachebench_targets::Info;

/// The share of the keys that reads may evict without an explanation. Each new connection evicts a few from a full server.
const REMARKABLE: f64 = 0.01;

/// Returns a remark if a flood has evicted nothing.
pub(super) fn look_at(plan: &Plan, repetition: &Repetition) -> Option<Warning> {
    if !repetition.is_flood_without_evictions(plan) {
        return None;
    }
    let cure = match plan.target.is_external() {
        true => {
            "`capacity: { keys: N, scale: true }`, which scales the workload so that N of its keys fill the server"
        }
        false => "`capacity: { keys: N }`, so that only N keys fit",
    };
    Some(Warning::remark(&format!(
        "the flood evicted nothing, because all keys fit into the server, so their survival says nothing about its eviction \
         policy. Write {cure}"
    )))
}

pub(super) fn only_reads(phase: &Phase) -> bool {
    phase.load().is_none_or(|load| {
        load.recorded.is_none() && !load.operations.iter().any(|one| one.is_write())
    })
}

/// By how much a counter of INFO has risen on all nodes together.
pub(super) fn rise(name: &str, before: &[Info], after: &[Info]) -> u64 {
    let nodes = before.iter().zip(after);
    nodes
        .map(|(before, after)| after.count(name).saturating_sub(before.count(name)))
        .sum()
}

/// Explains the keys that were `evicted` during `phases`, which only read.
pub(super) fn by_reads(
    phases: &[Phase],
    evicted: u64,
    before: &[Info],
    is_shared: bool,
) -> Option<String> {
    let keys: u64 = before.iter().map(Info::keys).sum();
    let loads = || phases.iter().filter_map(Phase::load);
    let others = if is_shared {
        " Writes of other clients can evict keys too."
    } else {
        ""
    };
    (evicted as f64 > REMARKABLE * keys as f64).then(|| {
        format!(
            "the server evicted {} of {} keys, although the phase only reads. The buffers of clients count against `maxmemory`, \
             with the replies that are not sent yet: here {} with up to {} in flight.{others} To keep the keys, leave more memory free, \
             lower `clients` or `pipeline`, or read less with one request",
            format::count(evicted),
            format::count(keys),
            counted(loads().map(|load| u64::from(load.clients)).sum::<u64>(), "client"),
            counted(loads().map(|load| u64::from(load.clients) * u64::from(load.pipeline)).sum::<u64>(), "request"),
        )
    })
}

/// Names lazy freeing if the embedded server stands for Valkey, and has evicted values to which it applies. How much more Valkey
/// evicts depends on when the system runs its other thread, so no model can tell.
pub(super) fn lazy_freeing(
    directives: &[Directive],
    before: &[Info],
    after: &[Info],
) -> Option<String> {
    let large = rise("evicted_large_collections", before, after);
    let is_off = directives
        .iter()
        .any(|one| one.name == "lazyfree-lazy-eviction" && one.value == "no");
    (large > 0 && !is_off && after.first()?.text("memory_like").starts_with("valkey")).then(|| {
        format!(
            "lazy freeing is not modelled, and the server evicted {}. Valkey frees those in another thread and goes on evicting \
             meanwhile, so it keeps fewer keys, most of all on a busy machine. These results are those of `lazyfree-lazy-eviction: no`; \
             write that directive, or measure with `--target spawn:valkey-server`",
            counted(large, "large collection")
        )
    })
}

/// Returns a warning if the server has evicted keys from one database that stands for several of a log.
pub(super) fn of_merged_databases(repetition: &Repetition) -> Option<String> {
    let (first, last) = (repetition.samples.first()?, repetition.samples.last()?);
    let text = "the databases of the log were replayed in one, which changes what is evicted: a server takes keys from each database \
                in turn. The embedded server, a spawned one and `cachebench simulate` keep them apart";
    (last.evicted_keys > first.evicted_keys).then(|| text.to_owned())
}
