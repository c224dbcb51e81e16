//! Protects other applications' keys on an external server with a memory limit.
//!
//! A run is refused in advance only if it certainly cannot fit, would strand too many pages of a memcached, or if the server hides what
//! would have to be watched. Every other run is watched, and stopped when its allowance runs out.

use std::ops::{ControlFlow, Range};

use super::key_names::{self, for_each_replayed_write};
use super::stranded_pages::{self, WrittenClasses};
use super::{RunError, key_memory};
use cachebench_loadgen::StopFlag;
use cachebench_loadgen::allowance::Shortage;
use cachebench_loadgen::memcached::stored_key_bytes;
use cachebench_loadgen::server_address::Peer;
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{
    Capacity, Endpoint, KeyDistribution, Load, Operation, PhaseEnd, Plan, ValueOptions,
};
use cachebench_model::stats::format;
use cachebench_targets::{
    ADMINISTRATION_BYTES, Demand, FULL_BYTES, RunningTarget, Shared, Sharing, TargetError,
};
use cachebench_traces::Traces;
use cachebench_traffic::{KeyNames, ValueGenerator};
use cachebench_workload::permission::{generates_writes, may_store};

/// A run that stores no more than this may use a server that tells neither its memory nor its keys. The connections with which
/// cachebench finds that out take as much memory there.
const NEGLIGIBLE_BYTES: u64 = 60 << 10;
/// The check in advance adds up no more keys than these, so that it stays quick.
const ADDED_UP_MAX: usize = 2_000_000;
/// The share of a load's time for which requests can wait for the allowance without a warning.
const WAITED_MAX: f64 = 0.01;

const FEWER_KEYS: &str = "use fewer or smaller keys";
/// The advice for an owner who knows that there is room, or accepts the loss.
const OR_EVICT: &str = "To run anyway, add `--allow evict` to --target, or `evict` to `allow` in the workload; \
     other applications can then lose their keys, or their writes can fail";

/// Returns the server of `plan`, if keys of others on it must be protected.
fn protected(plan: &Plan) -> Option<&Endpoint> {
    plan.target.endpoint().filter(|_| !plan.allows_evict)
}

fn stores(plan: &Plan, traces: &Traces) -> bool {
    let reads_only_traces =
        || for_each_replayed_write(plan, traces, &mut |_, _| ControlFlow::Break(()));
    generates_writes(plan) || !reads_only_traces()
}

fn publishes(plan: &Plan) -> bool {
    plan.operations().any(key_names::publishes)
}

/// Returns an error if `plan` must not run beside other applications' keys. Call this before anything is changed on the server.
pub(super) fn check(plan: &Plan, traces: &Traces, interrupt: &StopFlag) -> Result<(), TargetError> {
    check_variant(plan, traces, 1, &mut WrittenClasses::default(), interrupt)
}

/// Like [`check`], for a run in so many `parts` whose earlier variants write to these slab `classes`.
pub(super) fn check_variant(
    plan: &Plan,
    traces: &Traces,
    parts: u64,
    classes: &mut WrittenClasses,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    // In memcached, connection buffers do not count against the memory limit, so connections evict nothing.
    let may_not_fit = may_store(plan) || !plan.is_on_memcached();
    let Some(endpoint) = protected(plan).filter(|_| may_not_fit) else {
        return Ok(());
    };
    let sharing = Sharing::before_run(plan, endpoint, interrupt)?;
    if sharing.shared.is_empty() {
        return Ok(());
    }
    let (stores, mut shortage) = (stores(plan, traces), None);
    let may_be_leftovers = plan.clean_up == CleanUp::Always && sharing.may_be_leftovers(plan);
    if stores {
        if !may_be_leftovers {
            check_watchable(plan, traces, endpoint, &sharing.shared)?;
        }
        shortage = certain_shortage(plan, &sharing).or_else(|| classes.add(plan, &sharing));
    }
    if shortage.is_none() && !may_be_leftovers {
        shortage = full_node(plan, &sharing, stores, parts, FULL_BYTES);
    }
    refuse_for(shortage)
}

/// Returns an error if there is a node with a `shortage`.
fn refuse_for(shortage: Option<(&Shared, String)>) -> Result<(), TargetError> {
    match shortage {
        None => Ok(()),
        Some((node, lack)) => Err(TargetError::NotAllowed(format!(
            "{}: this workload {lack}, or an empty server. {OR_EVICT}",
            at_stake(node)
        ))),
    }
}

/// Returns a node with less than `least_bytes` free that would not admit the clients of `plan`, and says why. Preparing the run would
/// already evict keys there.
fn full_node<'a>(
    plan: &Plan,
    sharing: &'a Sharing,
    stores: bool,
    parts: u64,
    least_bytes: u64,
) -> Option<(&'a Shared, String)> {
    // A run that sets its own limit is refused for that.
    if plan.capacity != Capacity::AsConfigured {
        return None;
    }
    let clients = clients_on_node(plan, sharing);
    sharing.shared.iter().find_map(|node| {
        let memory = node.memory.as_ref()?;
        // Deleting the keys of an earlier run may free enough.
        let may_get_room = node.has_own_keys && plan.clean_up == CleanUp::Always;
        if memory.slabs.is_some() || memory.free >= least_bytes || may_get_room {
            return None;
        }
        let most = memory.readers_max / parts * parts;
        let lack = if stores || publishes(plan) {
            "writes or publishes, but the server has no free memory; use a workload that only reads".to_owned()
        } else if most == 0 {
            "needs memory for the buffers of its clients, but the server is full; use a replica".to_owned()
        } else if clients > most {
            format!("has {clients} clients, whose buffers need memory, but the server is full; use fewer clients (at most {most})")
        } else {
            return None;
        };
        Some((node, lack))
    })
}

/// Returns the most connections that `plan` has to one node. Each client connects to all nodes, but a subscriber only to one.
fn clients_on_node(plan: &Plan, sharing: &Sharing) -> u64 {
    let fan_outs = plan.loads().filter_map(|load| load.fan_out.as_ref());
    let subscribers = fan_outs
        .map(|fan_out| u64::from(fan_out.subscribers))
        .max()
        .unwrap_or(0);
    let nodes = sharing.access.nodes().len().max(1) as u64;
    plan.max_clients().saturating_sub(subscribers) + subscribers / nodes
}

/// Lets the load of `plan` spend allowances on `server`, if that is needed. So many `sharers` may do so on the same server.
pub(super) fn guard(
    plan: &Plan,
    traces: &Traces,
    server: &mut RunningTarget,
    sharers: u64,
    interrupt: &StopFlag,
) -> Result<(), TargetError> {
    let Some(endpoint) = protected(plan) else {
        return Ok(());
    };
    let sharing = Sharing::of(plan, endpoint, server).inspect_err(|_| server.refuse())?;
    let shared = &sharing.shared;
    let stores = !shared.is_empty() && stores(plan, traces);
    if stores {
        check_watchable(plan, traces, endpoint, shared).inspect_err(|_| server.refuse())?;
    }
    if shared.iter().all(|node| node.memory.is_none()) {
        return Ok(());
    }
    // Deleting the keys of an earlier run may have freed too little.
    let shortage = full_node(plan, &sharing, stores, sharers.max(1), ADMINISTRATION_BYTES);
    refuse_for(shortage).inspect_err(|_| server.refuse())?;
    let has_own_keys =
        server.has_keys_of_earlier_run() || shared.iter().any(|node| node.has_own_keys);
    let has_older_keys =
        plan.reads_existing_keys() || plan.clean_up != CleanUp::Always && has_own_keys;
    let demand = Demand {
        database: endpoint.database,
        stores,
        publishes: publishes(plan),
        knows_values: !has_older_keys && sharers == 1,
        sharers,
        clients: clients_on_node(plan, &sharing).div_ceil(sharers.max(1)),
    };
    server.guard(demand, interrupt);
    if !has_older_keys || plan.is_on_memcached() {
        return Ok(());
    }
    match server.measure_keys(&key_names::to_measure(plan), interrupt) {
        Ok(()) => Ok(()),
        Err(why) if plan.reads_existing_keys() => Err(TargetError::NotAllowed(format!(
            "cachebench cannot learn the sizes of the `existing` keys on {endpoint}, because {why}. The replies to large ones could fill \
             the server's memory. Correct that, or use a replica. {OR_EVICT}"
        ))),
        // The keys that this workload has kept are about as large as those that it writes now.
        Err(why) => {
            server.note_unmeasured(why);
            Ok(())
        }
    }
}

/// Returns an error if watching cannot protect the keys on the `shared` nodes from a run that stores something.
fn check_watchable(
    plan: &Plan,
    traces: &Traces,
    endpoint: &Endpoint,
    shared: &[Shared],
) -> Result<(), TargetError> {
    let others: Option<u64> = shared.iter().map(|node| node.others).sum();
    if !shared.is_empty() && plan.scaling.is_some() {
        return Err(TargetError::NotAllowed(format!(
            "this workload fills the whole server (`scale: true`), but {endpoint} {}; use an empty server. {OR_EVICT}",
            contains(others)
        )));
    }
    let is_negligible =
        || others.is_none() && key_memory::is_at_most(plan, traces, NEGLIGIBLE_BYTES);
    if shared.iter().all(|node| node.memory.is_some()) || is_negligible() {
        return Ok(());
    }
    let cure = match endpoint.deployment.wire.is_memcached() {
        true => "If it is a proxy, name the servers behind it, which answer `stats`",
        false => {
            "Use a server that shows its `maxmemory` in INFO and CONFIG GET (in an ACL, +info +config|get), or one that DBSIZE \
                  shows to be empty"
        }
    };
    Err(TargetError::NotAllowed(format!(
        "{endpoint} does not report its free memory to this user, and {}: if the server runs full, these could be evicted, or writes to \
         them could fail. {cure}. {OR_EVICT}",
        contains(others)
    )))
}

/// Returns a node that has no room for the keys that `plan` certainly writes to it, and says what is lacking.
fn certain_shortage<'a>(plan: &Plan, sharing: &'a Sharing) -> Option<(&'a Shared, String)> {
    let (names, mut name) = (KeyNames::new(&plan.keys), Vec::new());
    let values = ValueGenerator::of(&plan.keys, &plan.values, plan.seed);
    let peers: Vec<_> = sharing
        .access
        .nodes()
        .into_iter()
        .map(|node| node.peer)
        .collect();
    let map = sharing.access.cluster.as_ref().filter(|_| peers.len() > 1);
    let router = map.map(|map| map.router());
    let shared = |peer: &Peer| sharing.shared.iter().find(|node| node.peer == *peer);
    let mut nodes: Vec<_> = peers
        .iter()
        .map(|peer| (shared(peer), 0_u64, [0_u64; 64]))
        .collect();
    for key in certain_keys(plan).into_iter().flatten().take(ADDED_UP_MAX) {
        name.clear();
        names.append(key, &mut name);
        let owner = map
            .zip(router.as_ref())
            .map_or(0, |(map, router)| map.owner(router.slot(&name)));
        let Some((Some(node), bytes, chunks)) = nodes.get_mut(owner) else {
            continue;
        };
        let value = values.length(key) as u64;
        *bytes += name.len() as u64 + value;
        if let Some(slabs) = node
            .memory
            .as_ref()
            .and_then(|memory| memory.slabs.as_ref())
        {
            let (class, count) = slabs.chunks_of(stored_key_bytes(&name) + value);
            chunks
                .get_mut(class)
                .into_iter()
                .for_each(|chunks| *chunks += count);
        }
    }
    nodes.into_iter().find_map(|(node, bytes, chunks)| {
        let (node, memory) = (node?, node?.memory.as_ref()?);
        if let Some(slabs) = memory.slabs.as_ref().filter(|_| !node.has_own_keys) {
            let (pages, free) = (slabs.pages_for(chunks), slabs.free_pages);
            let lack = format!("needs {pages} more pages of 1 MiB there, at least one for each slab class, but {free} are free; {FEWER_KEYS}");
            let lack = (pages > free).then_some(lack).or_else(|| stranded_pages::excess(slabs, chunks));
            return Some((node, lack?));
        }
        let free = if node.has_own_keys { memory.limit } else { memory.free };
        let [needed, most] = [bytes, free].map(|bytes| format::bytes(bytes as f64));
        let lack = format!("writes at least {needed} there, but the free memory has room for at most {most}; {FEWER_KEYS}");
        (bytes > free).then_some((node, lack))
    })
}

/// Returns the keys that are all in the server at one time: those that the first phases write without a TTL, before anything can change
/// or move them.
fn certain_keys(plan: &Plan) -> Vec<Range<u64>> {
    let is_plain = plan.value_options == ValueOptions::default() && plan.events.is_empty();
    // A run that sets its own limit is refused for that.
    let sets_limit = plan.capacity != Capacity::AsConfigured;
    if !is_plain || sets_limit || plan.application.is_some() || plan.reads_existing_keys() {
        return Vec::new();
    }
    let saves = |load: &Load| {
        let is_set =
            |one: &Operation| one.words == Operation::set(false).words && one.space.is_none();
        let covers = matches!(load.until, PhaseEnd::Count(count) if count >= load.keys.end - load.keys.start);
        covers
            && load.options.values.own.is_none()
            && load.order == KeyDistribution::Sequential
            && load.operations.iter().all(is_set)
    };
    let keeps = |load: &Load| saves(load) || load.operations.iter().all(Operation::only_reads);
    let mut ranges: Vec<Range<u64>> = Vec::new();
    for together in plan.phases.chunk_by(|_, next| next.beside) {
        let loads = || together.iter().filter_map(|phase| phase.load());
        if !loads().all(|load| load.recorded.is_none() && keeps(load)) {
            break;
        }
        ranges.extend(
            loads()
                .filter(|load| saves(load))
                .map(|load| load.keys.clone()),
        );
    }
    ranges.sort_by_key(|range| range.start);
    let mut end = 0;
    for range in &mut ranges {
        range.start = range.start.max(end);
        end = end.max(range.end);
    }
    ranges
}

/// Says why the run was stopped `place`, as in "in phase `save`", if an allowance on `server` has run out. A run that has sent nothing
/// counts as refused.
pub(super) fn shortage(server: &mut RunningTarget, place: &str) -> Option<RunError> {
    let watched = server.watched()?;
    let (peer, what, free) = watched.shortage?;
    if watched.is_untouched {
        server.refuse();
    }
    let no_memory = |what: &str| {
        format!(
            "has no free memory for {what}. It had {} at the start for keys and buffers, and a tenth of that is left to other clients",
            format::bytes(free as f64)
        )
    };
    let (lack, cure) = match what {
        Shortage::Stranded(pages) => (
            format!(
                "could keep more than {pages} pages of 1 MiB reserved for the run's item sizes until it restarts"
            ),
            "fewer different sizes, fewer keys",
        ),
        Shortage::Connection => (no_memory("the buffers of another client"), "fewer clients"),
        Shortage::Write => (
            no_memory("the next write"),
            "fewer or smaller keys, fewer clients",
        ),
        Shortage::Item => (
            no_memory(
                "the next item, whose slab class needs a page or room in the file of extstore",
            ),
            "fewer keys or fewer different sizes",
        ),
        Shortage::Reply => (no_memory("the next reply"), "smaller values or ranges"),
    };
    // A run without results has no warnings.
    let evicted = evictions(server)
        .into_iter()
        .filter(|_| watched.is_untouched);
    let why = format!(
        "the run was stopped {place}, after {} requests, to protect other applications' keys: {peer} {lack}. \
         Use {cure}, or an empty server. {OR_EVICT}{}",
        format::count(watched.requests),
        evicted.map(|text| format!("; {text}")).collect::<String>()
    );
    Some(match watched.is_untouched {
        true => RunError::NotAllowed(why),
        false => RunError::Target(why),
    })
}

/// Returns a warning for each guarded node that has evicted keys nevertheless.
pub(super) fn evictions(server: &RunningTarget) -> Vec<String> {
    let warning = |(peer, keys)| {
        format!(
            "keys of others may be lost: {peer} evicted {} keys during the run, although cachebench kept within its allowance. Other clients \
             write there too, the server was full from the start, or a script or a reply was much larger than those before it. Use a \
             server with more free memory",
            format::count(keys)
        )
    };
    server
        .evicted_while_guarded()
        .into_iter()
        .map(warning)
        .collect()
}

/// Says that a load of `elapsed_s` was slowed down, if its requests have `waited_s` for the allowance for too long.
pub(super) fn slowed_down(waited_s: f64, elapsed_s: f64) -> Option<String> {
    (waited_s > WAITED_MAX * elapsed_s).then(|| {
        format!(
            "requests were held back for {} of the time, to protect other applications' keys in the server's free memory. So throughput and \
             latency are worse than those of the server. Use fewer clients, a shorter pipeline or a server with more free memory",
            format::percent((waited_s / elapsed_s).min(1.0))
        )
    })
}

/// The warning for a phase that was stopped.
pub(super) const NEVER_SENT: &str = "its last requests were held back until the run was stopped, and never sent. They count as failed and \
    slow, which is no fault of the server";

fn at_stake(node: &Shared) -> String {
    let consequence = match node.evicts {
        true => "they could be evicted",
        false => "writes to them could fail",
    };
    format!("{} {}, and {consequence}", node.peer, contains(node.others))
}

fn contains(others: Option<u64>) -> String {
    match others {
        Some(others) => format!("contains {others} keys that cachebench has not written"),
        None => "may contain an unknown number of keys that cachebench has not written".to_owned(),
    }
}
