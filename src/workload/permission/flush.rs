//! Decides what the permission `flush` does in a run, and puts that into words.

use super::{Footprint, Reach, footprint, needs, reach};
use crate::syntax::Permission;
use cachebench_model::plan::clean_up::CleanUp;
use cachebench_model::plan::{Endpoint, Plan};
use cachebench_support::words::counted;

/// Whether the run may treat all keys in the database of `endpoint` as its own.
pub(crate) fn gives_up_database(plan: &Plan, endpoint: &Endpoint) -> bool {
    endpoint.allow_flush && !plan.reads_existing_keys()
}

/// Whether cachebench cleans up with FLUSHDB. That empties all nodes of a cluster, so a cluster is
/// flushed only if the run may write keys with any name.
pub fn is_used_to_clean_up(plan: &Plan, endpoint: &Endpoint) -> bool {
    gives_up_database(plan, endpoint)
        && (!endpoint.cluster || footprint(plan) == Footprint::Database)
}

/// Whether an emptied database may be the permitted work of the workload's commands or scripts.
pub fn may_come_from_workload(plan: &Plan) -> bool {
    let is_allowed = plan
        .target
        .endpoint()
        .is_some_and(|server| server.allow_flush);
    is_allowed && footprint(plan) == Footprint::Database
}

/// Whether the workload sends FLUSHALL.
pub fn reaches_all_databases(plan: &Plan) -> bool {
    plan.operations()
        .any(|operation| operation.command().eq_ignore_ascii_case("flushall"))
}

/// When a run of `plan` empties the database, if it does.
fn moment(plan: &Plan, endpoint: &Endpoint) -> Option<&'static str> {
    let cleans_up = is_used_to_clean_up(plan, endpoint) && !reaches_all_databases(plan);
    let is_in_workload = plan
        .operations()
        .any(|operation| reach(operation) == Reach::Flushes)
        || plan
            .application
            .as_ref()
            .is_some_and(|application| application.flushes_cache());
    match plan.clean_up {
        CleanUp::Always if cleans_up => Some("before and after the run"),
        _ if is_in_workload => Some("during the run"),
        CleanUp::After if cleans_up => Some("after the run"),
        _ => None,
    }
}

/// Says what `flush` costs on the target of `plan`; none if it costs nothing. `count_keys` returns
/// the number of keys at stake, if that is known.
pub fn warning(plan: &Plan, count_keys: impl FnOnce(&Endpoint) -> Option<u64>) -> Option<String> {
    let endpoint = plan.target.endpoint()?;
    let moment = moment(plan, endpoint).filter(|_| endpoint.allow_flush);
    if plan.is_on_replica || moment.is_none() && !gives_up_database(plan, endpoint) {
        return None;
    }
    let keys = match count_keys(endpoint) {
        Some(keys) => format!("the {} found there", counted(keys, "key")),
        None => "all keys there, including those of other applications".to_owned(),
    };
    let what = if reaches_all_databases(plan) || plan.is_on_memcached() {
        "the whole server"
    } else {
        "the database"
    };
    let effect = match moment {
        Some(moment) => format!("empties {what} {endpoint} {moment}, which deletes {keys}"),
        None => format!("lets this run fill {endpoint}, which can evict {keys}"),
    };
    let advice = alternative(plan, endpoint).unwrap_or_default();
    Some(format!("the permission `flush` {effect}{advice}"))
}

/// A sentence on how to run `plan` without `flush`, if that is possible.
fn alternative(plan: &Plan, endpoint: &Endpoint) -> Option<String> {
    let without = Endpoint {
        allow_flush: false,
        ..endpoint.clone()
    };
    let needs = needs::missing(plan, &without);
    if needs
        .iter()
        .any(|need| need.permission == Permission::Flush)
    {
        return None;
    }
    let names: Vec<_> = needs.iter().map(|need| need.permission.name()).collect();
    let condition = if names.is_empty() {
        "Without it".to_owned()
    } else {
        format!("With `{}` instead", names.join(","))
    };
    Some(format!(
        ". {condition}, cachebench deletes only its own keys"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    fn warning_for(endpoint: &str, clean_up: &str, send: &str) -> Option<String> {
        let text = format!(
            "keys: 9\nclean_up: {clean_up}\n\
             target: {{ endpoint: {{ url: redis://h, {endpoint} }} }}\n\
             phases: [ mix: {{ count: 1, operations: '{send}' }} ]"
        );
        warning(parse(&text).unwrap().first(), |_| Some(3))
    }

    #[test]
    fn the_warning_says_what_is_emptied_and_when() {
        let (single, cluster) = ("allow: [flush]", "allow: [flush], cluster: true");
        for (endpoint, clean_up, send, words) in [
            (single, "always", "set", "/0 before and after the run"),
            (single, "after", "set", "/0 after the run"),
            (single, "never", "set", "can evict the 3 keys"),
            (single, "never", "FLUSHDB", "/0 during the run"),
            (single, "always", "FLUSHALL", "empties the whole server"),
            (single, "always", "EVAL s 0", "With `scripts` instead"),
            (cluster, "always", "set", "can evict the 3 keys"),
            (cluster, "always", "EVAL s 0", "deletes the 3 keys"),
        ] {
            let warning = warning_for(endpoint, clean_up, send).unwrap();
            assert!(warning.contains(words), "{warning}");
        }
        assert_eq!(warning_for("allow: [scripts]", "always", "EVAL s 0"), None);
    }
}
