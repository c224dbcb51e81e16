//! Finds the permissions that a plan needs and lacks.

use super::{PREFIX, Reach, changes_nothing, flush, reach};
use crate::syntax::Permission;
use cachebench_model::plan::{Capacity, Endpoint, Operation, Plan};

/// The least harmful permission for something that a plan does.
pub(super) struct Need {
    pub(super) permission: Permission,
    /// What the plan does, as a part of an error message.
    pub(super) why: String,
}

/// Each permission that `plan` needs on `endpoint` and does not have, with the first reason for it.
pub(super) fn missing(plan: &Plan, endpoint: &Endpoint) -> Vec<Need> {
    let is_given = |permission| match permission {
        Permission::Flush => endpoint.allow_flush,
        Permission::Config => endpoint.allow_config,
        Permission::Cluster => endpoint.allow_cluster,
        Permission::Evict => plan.allows_evict,
        Permission::Overwrite => plan.allows_overwrite,
        Permission::Scripts => plan.allows_scripts,
        Permission::Modules => plan.allows_modules,
    };
    // In a database that the user has given up, no key is left to protect.
    let protects_keys = !flush::gives_up_database(plan, endpoint);
    let of_operations = plan
        .operations()
        .flat_map(|operation| of_operation(plan, operation, protects_keys));
    let mut missing: Vec<Need> = Vec::new();
    for need in of_settings(plan, protects_keys).chain(of_operations) {
        let is_listed = missing
            .iter()
            .any(|listed| listed.permission == need.permission);
        if !is_given(need.permission) && !is_listed {
            missing.push(need);
        }
    }
    missing
}

fn of_settings(plan: &Plan, protects_keys: bool) -> impl Iterator<Item = Need> {
    let mut traces = plan.loads().filter_map(|load| load.recorded.as_ref());
    let foreign_trace = (protects_keys && traces.any(|trace| !trace.prefix.contains(PREFIX)))
        .then(|| format!("a trace uses keys without the prefix `{PREFIX}`"));
    let flush_event = plan
        .application
        .as_ref()
        .is_some_and(|application| application.flushes_cache())
        .then(|| "the event `flush: cache` deletes all keys".to_owned());
    let needs = [
        (Permission::Config, needs_config(plan)),
        (Permission::Cluster, needs_cluster(plan)),
        (Permission::Overwrite, foreign_trace),
        (Permission::Flush, flush_event),
    ];
    needs
        .into_iter()
        .filter_map(|(permission, why)| why.map(|why| Need { permission, why }))
}

fn of_operation(plan: &Plan, operation: &Operation, protects_keys: bool) -> Vec<Need> {
    let need = |permission, what: &str| Need {
        permission,
        why: format!("`{}` {what}", operation.command()),
    };
    let overwrite = (plan.reads_existing_keys() && !changes_nothing(operation)).then(|| {
        need(
            Permission::Overwrite,
            "could change the server and its existing keys",
        )
    });
    let further = match reach(operation) {
        Reach::ReadsAnything => return Vec::new(),
        Reach::LoadsCode => return vec![need(Permission::Scripts, "loads code into the server")],
        Reach::Flushes => Some(need(Permission::Flush, "deletes keys whatever their names")),
        // With `existing` keys, `overwrite` already puts every key at the workload's disposal.
        _ if plan.reads_existing_keys() || !protects_keys => None,
        Reach::RunsCode => Some(need(Permission::Scripts, "runs a script")),
        Reach::UnknownCommand => Some(need(Permission::Modules, "is an unknown command")),
        Reach::ForeignKeys => Some(need(
            Permission::Overwrite,
            "uses keys without the prefix of this workload",
        )),
        Reach::Keys | Reach::Server(_) => None,
    };
    overwrite.into_iter().chain(further).collect()
}

fn needs_config(plan: &Plan) -> Option<String> {
    let what = if plan.capacity == Capacity::AsConfigured {
        format!("the workload sets `{}`", plan.directives.first()?.name)
    } else {
        "`capacity` sets maxmemory".to_owned()
    };
    Some(format!("{what}, which needs CONFIG SET"))
}

fn needs_cluster(plan: &Plan) -> Option<String> {
    let why = "`events` move hash slots or trigger failovers";
    // Adding or removing a sharded server changes only the client.
    let changes_servers = plan
        .events
        .iter()
        .any(|event| event.deed.resize().is_none());
    changes_servers.then(|| why.to_owned())
}

#[cfg(test)]
mod tests {
    use crate::parse;
    use crate::permission::refusal;
    use cachebench_model::plan::Target;

    /// The permissions that are missing beside those in `allow`.
    fn missing(is_existing: bool, send: &str, allow: &str) -> String {
        let text = format!(
            "keys: {{ count: 9, existing: {is_existing} }}\n\
             target: {{ endpoint: {{ url: redis://host, allow: [flush, overwrite, scripts] }} }}\n\
             phases: [ mix: {{ count: 1, operations: '{send}' }} ]"
        );
        let mut plan = parse(&text).unwrap();
        for own in plan.plans_mut() {
            [
                own.allows_overwrite,
                own.allows_scripts,
                own.allows_modules,
                own.allows_evict,
            ] = ["overwrite", "scripts", "modules", "evict"].map(|name| allow.contains(name));
        }
        for own in plan.plans_mut() {
            if let Target::Endpoint(endpoint) = &mut own.target {
                endpoint.allow_flush = allow.contains("flush");
            }
        }
        refusal(plan.first()).map_or_else(String::new, |refusal| refusal.missing.join(","))
    }

    #[test]
    fn a_command_needs_the_least_harmful_permission() {
        for (send, with_own_keys, with_existing_keys) in [
            ("SCAN 0", "", ""),
            ("KEYS *", "", ""),
            ("RANDOMKEY", "", ""),
            ("EVAL_RO s 1 {key}", "", ""),
            ("SCRIPT EXISTS a", "", ""),
            ("SET {key} a", "", "overwrite"),
            ("EVAL s 1 {key}", "scripts", "overwrite"),
            ("FCALL f 0", "scripts", "overwrite"),
            ("SCRIPT LOAD s", "scripts", "scripts"),
            ("FUNCTION LOAD s", "scripts", "scripts"),
            ("JSON.SET {key} $ 1", "modules", "overwrite"),
            ("FLUSHDB", "flush", "overwrite,flush"),
        ] {
            for (is_existing, needed) in [(false, with_own_keys), (true, with_existing_keys)] {
                assert_eq!(missing(is_existing, send, ""), needed, "{send}");
                assert_eq!(missing(is_existing, send, needed), "", "{send}");
            }
        }
    }

    #[test]
    fn a_permission_covers_no_further_harm() {
        for (send, allow, expected) in [
            ("EVAL s 0", "flush", ""),
            ("JSON.DEL a", "flush", ""),
            ("FUNCTION LOAD s", "flush", "scripts"),
            ("JSON.DEL a", "scripts", "modules"),
            ("FLUSHDB", "scripts,modules,overwrite,evict", "flush"),
        ] {
            assert_eq!(missing(false, send, allow), expected, "{send}");
        }
    }
}
