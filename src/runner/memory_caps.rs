//! Refuses work that is certain to exceed a cap on the memory of this process, where it would end without results.
//!
//! Unlike [`needs`](super::needs), this counts only the least that the work takes. The sizes per key are somewhat below those measured as
//! peak memory in floods of 2 to 13 million keys.

use super::needs::{Keys, PROCESS_BYTES, different_keys, draws, read_back_bytes};
use cachebench_model::plan::Experiment;
use cachebench_model::plan::{
    Capacity, GeneratedValues, KeyDistribution, Load, Operation, Plan, SizeDistribution, Ttl,
    Values,
};
use cachebench_model::stats::format;
use cachebench_support::system::memory_cap::MemoryCap;
use cachebench_workload as workload;

/// What the embedded server takes for a key besides its value, and the most that it counts against its limit for that.
const HELD_KEY_BYTES: f64 = 40.0;
const COUNTED_KEY_BYTES: f64 = 200.0;
/// Each thread of a run, and each simulated cache, has its own record of the accesses to a key.
const ACCESS_BYTES: f64 = 16.0;

/// The bytes for each key, as one kind of cap counts them.
struct KeyBytes {
    /// For any key of a workload whose survival is checked, besides its accesses.
    checked: f64,
    /// For such a key if it was requested.
    ranked: f64,
    /// For a key whose fate is followed.
    followed: f64,
    /// Whether a table counts in full although only a part of it is used.
    counts_reserved: bool,
}

const IN_ADDRESS_SPACE: KeyBytes = KeyBytes {
    checked: 12.0,
    ranked: 16.0,
    followed: 40.0,
    counts_reserved: true,
};
const IN_USED_PAGES: KeyBytes = KeyBytes {
    checked: 8.0,
    ranked: 0.0,
    followed: 24.0,
    counts_reserved: false,
};

/// What is done with a plan. Each number is the fewest copies of a large value that this work was measured to hold at once. A simulation
/// executes samples of the commands to learn the memory of their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    Run = 2,
    Simulation = 8,
    SteadyState = 16,
}

fn caps() -> impl Iterator<Item = (MemoryCap, &'static KeyBytes)> {
    let addresses = MemoryCap::of_address_space().map(|cap| (cap, &IN_ADDRESS_SPACE));
    let pages = MemoryCap::of_used_pages().map(|cap| (cap, &IN_USED_PAGES));
    addresses.into_iter().chain(pages)
}

fn require(bytes: f64, cap: MemoryCap, cure: &str) -> Result<(), String> {
    if PROCESS_BYTES + bytes <= cap.bytes as f64 {
        return Ok(());
    }
    Err(format!(
        "this workload needs at least {} of memory, but {} allows only {}; provide more memory, {cure}",
        format::bytes(PROCESS_BYTES + bytes),
        cap.source,
        format::bytes(cap.bytes as f64)
    ))
}

/// Checks the memory for the values alone. It does not allocate any of them.
pub fn check_values(experiment: &Experiment, work: Work) -> Result<(), String> {
    let each = experiment.plans().map(|own| copied_bytes(own, work));
    let bytes = each.fold(0.0, f64::max);
    caps().try_for_each(|(cap, _)| require(bytes, cap, "or use smaller values"))
}

/// `threads` are those that send the load.
pub(super) fn check_run(plan: &Plan, threads: u64) -> Result<(), String> {
    let server_bytes = held_bytes(plan) + copied_bytes(plan, Work::Run);
    let records = threads.min(plan.max_clients()).max(1) as f64;
    for (cap, per_key) in caps() {
        let survival = survival_bytes(plan, per_key, records, 1.0);
        let mut read_back = 0.0;
        if per_key.counts_reserved {
            read_back = read_back_bytes(plan, Keys::of(plan), threads);
        }
        let cure = if server_bytes >= survival.max(read_back) {
            "use fewer or smaller values or a lower `capacity`, or let `cachebench simulate` answer without a server"
        } else if survival >= read_back {
            "use fewer keys, or remove `survival` and the expectations that use it"
        } else {
            "use fewer keys, or remove `read_back`"
        };
        require(server_bytes + survival + read_back, cap, cure)?;
    }
    Ok(())
}

/// Checks a simulation of a `share` of the keys in caches that take these `key_bytes` for each written key.
pub fn check_simulation(plan: &Plan, key_bytes: &[u64], share: f64) -> Result<(), String> {
    let cure = if plan.asks_for_survival() {
        "simulate a share of the keys, as in --sample 1%, or remove `survival` and the expectations that use it"
    } else {
        "or simulate a share of the keys, as in --sample 1%"
    };
    caps().try_for_each(|(cap, per_key)| {
        require(share * simulated_bytes(plan, per_key, key_bytes), cap, cure)
    })
}

fn simulated_bytes(plan: &Plan, per_key: &KeyBytes, key_bytes: &[u64]) -> f64 {
    let caches = key_bytes.len() as f64;
    let requested = certain_keys(plan, plan.loads().filter(|load| load.writes()));
    survival_bytes(plan, per_key, caches, caches) + requested * key_bytes.iter().sum::<u64>() as f64
}

/// There are so many `records` of the accesses to all keys, and so many `followers` of their fates.
fn survival_bytes(plan: &Plan, per_key: &KeyBytes, records: f64, followers: f64) -> f64 {
    if !plan.survival.probe {
        return 0.0;
    }
    let keys = Keys::of(plan);
    let requested = certain_keys(plan, plan.loads().filter(|load| load.writes()));
    let mut bytes =
        keys.all * (per_key.checked + records * ACCESS_BYTES) + requested * per_key.ranked;
    if plan.follows_fates() {
        bytes += followers * keys.followed() * per_key.followed;
    }
    bytes
}

/// Whether the number of different keys that `load` requests is known.
fn is_predictable(load: &Load) -> bool {
    let is_even = matches!(
        load.order,
        KeyDistribution::Sequential | KeyDistribution::Uniform
    );
    let has_one_end = load.is_open_loop() || load.until.elapsed().is_none();
    is_even
        && has_one_end
        && draws(load).is_finite()
        && load.recorded.is_none()
        && load.fan_out.is_none()
}

/// Returns the sum of `figure` over those of the `loads` that share no keys, preferring the largest.
fn sum_of_separate<'a>(
    loads: impl Iterator<Item = &'a Load>,
    figure: impl Fn(&Load) -> f64,
) -> f64 {
    let mut loads = Vec::from_iter(loads.filter(|load| is_predictable(load)));
    loads.sort_by(|a, b| figure(b).total_cmp(&figure(a)));
    let mut separate: Vec<&Load> = Vec::new();
    for load in loads {
        let is_apart =
            |other: &&Load| other.keys.end <= load.keys.start || load.keys.end <= other.keys.start;
        if separate.iter().all(is_apart) {
            separate.push(load);
        }
    }
    separate.into_iter().map(figure).sum()
}

fn certain_keys<'a>(plan: &Plan, loads: impl Iterator<Item = &'a Load>) -> f64 {
    sum_of_separate(loads, different_keys).min(plan.keys.count as f64)
}

/// The mean size of the values in the key space of `load` that has the smallest; 0 if it is not known.
fn value_bytes(plan: &Plan, load: &Load) -> f64 {
    let spaces = plan.keys.spaces.iter();
    let used =
        spaces.filter(|space| space.keys.start < load.keys.end && load.keys.start < space.keys.end);
    let sizes = used.map(|space| mean_bytes(&space.values));
    sizes
        .reduce(f64::min)
        .unwrap_or_else(|| mean_bytes(&plan.values))
}

fn mean_bytes(values: &Values) -> f64 {
    let Values::Sized(GeneratedValues { sizes, .. }) = values else {
        return 0.0;
    };
    match sizes {
        SizeDistribution::Fixed(bytes) => *bytes as f64,
        SizeDistribution::Uniform { min, max } => min.midpoint(*max) as f64,
        _ => 0.0,
    }
}

/// The values of a request, or the copies of one value.
fn copied_bytes(plan: &Plan, work: Work) -> f64 {
    // A run has the length of an automatic warm-up simulated.
    let has_auto = plan.phases.iter().any(|phase| phase.lasts_until_steady);
    let work = if work == Work::Run && has_auto {
        Work::Simulation
    } else {
        work
    };
    let is_generated = |load: &&Load| load.recorded.is_none() && load.fan_out.is_none();
    let writing = plan
        .loads()
        .filter(is_generated)
        .filter(|load| load.writes());
    let each = writing.map(|load| {
        let in_request = load.operations.iter().map(Operation::values);
        let copies = in_request.fold(u32::from(work as u8), u32::max);
        value_bytes(plan, load) * f64::from(copies)
    });
    each.fold(0.0, f64::max)
}

/// The keys and values that the embedded server is certain to hold at the same time.
fn held_bytes(plan: &Plan) -> f64 {
    if !plan.target.is_embedded() {
        return 0.0;
    }
    let is_set = |operation: &Operation| operation.words == Operation::set(false).words;
    let storing = || {
        let loads = plan
            .loads()
            .filter(|load| load.writes() && load.ttl == Ttl::None);
        loads.filter(|load| load.operations.iter().all(is_set))
    };
    let sizes = storing().map(|load| value_bytes(plan, load));
    let smallest_value = sizes.reduce(f64::min).unwrap_or(0.0);
    let smallest_key = smallest_value + HELD_KEY_BYTES;
    let of_load = |load: &Load| different_keys(load) * (value_bytes(plan, load) + HELD_KEY_BYTES);
    // A deletion or an event may remove the keys of one phase before the next one stores its own.
    let changing = plan
        .loads()
        .filter(|load| load.operations.iter().any(|one| one.may_change_data()));
    let written = if plan.events.is_empty() && changing.count() == storing().count() {
        sum_of_separate(storing(), of_load)
    } else {
        let predictable = storing().filter(|load| is_predictable(load));
        predictable.map(of_load).fold(0.0, f64::max)
    };
    match workload::eviction::written_limit(plan) {
        Capacity::AsConfigured => written,
        Capacity::Bytes(limit) => {
            written.min(limit as f64 * smallest_key / (smallest_value + COUNTED_KEY_BYTES))
        }
        // The calibration fills the server even if the phases do not.
        Capacity::Keys(fitting) => smallest_key * fitting.min(plan.keys.count) as f64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: f64 = 1024.0 * 1024.0;

    #[test]
    fn only_values_that_are_certain_to_be_held_count() {
        let plan =
            |rest: &str| workload::parse(&format!("keys: 100\nvalues: 1mb\n{rest}")).unwrap();
        let held_mib = |rest| (held_bytes(plan(rest).first()) / MIB).round();
        assert_eq!(held_mib("phases: [save]"), 100.0);
        assert_eq!(held_mib("phases: [save]\ncapacity: 9mb"), 9.0);
        assert_eq!(held_mib("phases: [save]\ncapacity: 30"), 30.0);
        assert_eq!(held_mib("phases: [save: { ttl: 1ms }]"), 0.0);
        let ranges = "phases: [save: { keys: 0..30 }, flood: { keys: 50..100 }, save: { name: again, keys: 0..20 }]";
        assert_eq!(held_mib(ranges), 80.0);
        assert_eq!(
            copied_bytes(plan("phases: [save]").first(), Work::Simulation),
            8.0 * MIB
        );
        assert_eq!(
            copied_bytes(plan("phases: [read]").first(), Work::SteadyState),
            0.0
        );
    }

    /// The truths are the VmPeak and the maximum resident size that Linux reported for this simulation.
    #[test]
    fn the_least_memory_of_a_flood_is_somewhat_below_the_measured_one() {
        let plan = workload::parse(
            "keys: { hot: { count: 1M }, batch: { count: 12M } }\nvalues: 1kb\ncapacity: 5gb\npolicy: allkeys-lru\n\
             phases: [ save: { keys: hot }, flood: { keys: batch } ]",
        )
        .unwrap();
        for (per_key, measured_mib) in [(&IN_ADDRESS_SPACE, 1024.0), (&IN_USED_PAGES, 534.0)] {
            let least_mib = (PROCESS_BYTES + simulated_bytes(plan.first(), per_key, &[12])) / MIB;
            let share = least_mib / measured_mib;
            assert!((0.7..1.0).contains(&share), "{share}");
        }
    }
}
