//! The memory limit and the eviction policy that a workload gives its servers. `run`, `simulate` and `plan` all ask here.

use super::directives::{NO_EVICTION, POLICY};
use super::quantity;
use cachebench_model::plan::memcached_options::PAGE_BYTES;
use cachebench_model::plan::metric::{AnyMetric, RunMeasure};
use cachebench_model::plan::{Capacity, Plan};
use cachebench_model::server_memory::ServerMemory;

/// The policy that the workload names, or else the default of its server.
pub fn policy(plan: &Plan) -> &str {
    plan.directive(POLICY).unwrap_or(if plan.is_on_memcached() {
        "lru"
    } else {
        NO_EVICTION
    })
}

/// The server whose memory the embedded one counts if the workload names none. Nobody runs the embedded server in production, so that is
/// a real one. Only its own accounting has no steps and no buffers, which would keep a `capacity` in keys from being met.
pub fn default_server(plan: &Plan) -> ServerMemory {
    if matches!(plan.capacity, Capacity::Keys(_)) && !asks_for_memory(plan) {
        return ServerMemory::Embedded;
    }
    ServerMemory::USUAL
}

pub fn asks_for_memory(plan: &Plan) -> bool {
    plan.answer_metrics().any(|metric| {
        matches!(
            metric,
            AnyMetric::Run(
                RunMeasure::UsedMemory | RunMeasure::FinalMemory | RunMeasure::BytesPerKey
            )
        )
    })
}

/// The limit that a directive sets for each server.
fn bytes_per_server(plan: &Plan) -> Result<Option<u64>, String> {
    // memcached takes a number without a unit for megabytes.
    let of_memcached = |text: &str| {
        text.parse().map_or_else(
            |_| quantity::bytes(text),
            |pages| Ok(PAGE_BYTES.saturating_mul(pages)),
        )
    };
    let bytes = plan
        .directive("maxmemory")
        .map(quantity::bytes)
        .or_else(|| plan.directive("memory-limit").map(of_memcached));
    Ok(bytes.transpose()?.filter(|bytes| *bytes > 0))
}

/// The limit as it is written: a directive is for each master, and `capacity` for all.
pub fn written_limit(plan: &Plan) -> Capacity {
    bytes_per_server(plan)
        .ok()
        .flatten()
        .map_or(plan.capacity, Capacity::Bytes)
}

/// The limit of all masters together.
///
/// # Errors
///
/// When the value of the directive is not a size.
pub fn total_limit(plan: &Plan) -> Result<Capacity, String> {
    let of_all = |bytes: u64| Capacity::Bytes(bytes.saturating_mul(plan.masters()));
    Ok(bytes_per_server(plan)?.map_or(plan.capacity, of_all))
}
