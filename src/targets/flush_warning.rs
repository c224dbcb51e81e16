//! Counts the keys that the permission `flush` costs, before any of them is deleted.

use super::other_keys::{self, Own};
use super::{delete_keys, external};
use cachebench_loadgen::StopFlag;
use cachebench_model::plan::{Endpoint, Plan};
use cachebench_workload::permission::flush;

/// Says what `flush` does to the target of `plan`, and to how many keys if the server tells.
pub fn flush_warning(plan: &Plan, interrupt: &StopFlag) -> Option<String> {
    flush::warning(plan, |endpoint| {
        let servers = endpoint.each_server();
        servers.iter().try_fold(0_u64, |sum, server| {
            Some(sum.saturating_add(keys_at_stake(plan, server, interrupt)?))
        })
    })
}

fn keys_at_stake(plan: &Plan, server: &Endpoint, interrupt: &StopFlag) -> Option<u64> {
    let (access, mut control, _) = external::reach(server, &plan.timeouts, interrupt).ok()?;
    if flush::reaches_all_databases(plan) && !access.is_cluster() {
        let info = control.info().ok()?;
        return other_keys::count((&access, &mut control), (&info, true), &Own::Nothing).ok()?;
    }
    delete_keys::count(&access, &mut control).ok()
}
