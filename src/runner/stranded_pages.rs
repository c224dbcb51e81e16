//! Counts in advance the pages of a shared memcached that a run would leave assigned to slab classes that no other client uses.
//!
//! Only generated SETs are counted. The allowance enforces the same limit for all requests while they are sent.

use std::collections::{BTreeMap, BTreeSet};

use cachebench_loadgen::allowance::Slabs;
use cachebench_loadgen::memcached::stored_key_bytes;
use cachebench_model::plan::{Operation, Plan};
use cachebench_targets::{Shared, Sharing};
use cachebench_traffic::{KeyNames, ValueGenerator};

/// The sizes of this many keys of a phase take some milliseconds, and miss only classes with a few keys in 100,000.
const KEYS_MAX: u64 = 100_000;

/// For the address of each server, the slab classes that the variants write to. Their stranded pages add up.
#[derive(Default)]
pub(super) struct WrittenClasses(BTreeMap<String, BTreeSet<usize>>);

impl WrittenClasses {
    /// Adds the classes of `plan`. Returns a node on which too many pages would be stranded then, and says how many.
    pub(super) fn add<'a>(
        &mut self,
        plan: &Plan,
        sharing: &'a Sharing,
    ) -> Option<(&'a Shared, String)> {
        let servers = sharing.access.nodes().len() as u64;
        sharing.shared.iter().find_map(|node| {
            let slabs = node.memory.as_ref()?.slabs.as_ref()?;
            let classes = self.0.entry(node.peer.to_string()).or_default();
            classes.extend(written_classes(plan, slabs, servers));
            let chunks = (0..slabs.classes.len()).map(|class| u64::from(classes.contains(&class)));
            Some((node, excess(slabs, chunks)?))
        })
    }
}

/// Describes the pages that these numbers of chunks of each class would strand, if they are too many.
pub(super) fn excess(slabs: &Slabs, chunks: impl IntoIterator<Item = u64>) -> Option<String> {
    let (pages, allowed) = (slabs.stranded_by(chunks), slabs.stranding.allowed);
    (pages > allowed).then(|| {
        format!(
            "would leave about {pages} pages of 1 MiB reserved for its own item sizes until the server restarts, but only {allowed} of \
             the {} free pages may stay reserved; use fewer different sizes, fewer keys",
            slabs.free_pages
        )
    })
}

/// Returns the classes of as many keys as `plan` can write to one of so many `servers`.
fn written_classes(plan: &Plan, slabs: &Slabs, servers: u64) -> BTreeSet<usize> {
    let (names, mut name) = (KeyNames::new(&plan.keys), Vec::new());
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let set = Operation::set(false).words;
    let is_set =
        |operation: &Operation| operation.words.starts_with(&set) && operation.space.is_none();
    let loads = plan
        .loads()
        .filter(|load| load.recorded.is_none() && load.operations.iter().any(is_set));
    let keys = loads.flat_map(|load| {
        let range = load.keys.end.saturating_sub(load.keys.start);
        let written = load.until.count().map_or(range, |count| count.min(range));
        load.keys
            .clone()
            .take(written.div_ceil(servers.max(1)).min(KEYS_MAX) as usize)
    });
    keys.map(|key| {
        name.clear();
        names.append(key, &mut name);
        slabs
            .chunks_of(stored_key_bytes(&name) + values.length(key) as u64)
            .0
    })
    .collect()
}
