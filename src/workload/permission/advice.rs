//! Says how to give missing permissions, and what each of them can destroy.

use super::needs::Need;
use super::{Reach, WITHOUT_CONFIG, flush, reach};
use crate::syntax::Permission;
use cachebench_model::plan::{Capacity, Operation, Plan};

/// Where the user has named the server. Its permissions must be given in the same place.
#[derive(Debug, Clone, Copy)]
pub enum GivenIn {
    CommandLine,
    Workload,
}

impl Permission {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Flush => "flush",
            Self::Config => "config",
            Self::Cluster => "cluster",
            Self::Evict => "evict",
            Self::Overwrite => "overwrite",
            Self::Scripts => "scripts",
            Self::Modules => "modules",
        }
    }

    /// What the permission can cost other users of the server in a run of `plan`.
    fn risk(self, plan: &Plan) -> &'static str {
        let loads_library = |operation: &Operation| {
            reach(operation) == Reach::LoadsCode
                && operation.command().eq_ignore_ascii_case("function")
        };
        match self {
            Self::Flush if flush::reaches_all_databases(plan) => {
                "FLUSHALL empties the whole server: other applications lose their keys in all \
                 databases"
            }
            Self::Flush => "the run empties the database: other applications lose their keys",
            Self::Config => "the directives apply to all clients until the run ends",
            Self::Cluster => {
                "roles and slots change for all clients, and a failover can lose their latest writes"
            }
            Self::Evict => "other applications can lose their keys, or their writes can fail",
            Self::Overwrite => {
                "other applications lose the values that the run replaces or deletes"
            }
            Self::Scripts if plan.operations().any(loads_library) => {
                "cachebench removes only its own keys, but a function can change any key. Loaded \
                 libraries stay on the server, and REPLACE overwrites one of the same name"
            }
            Self::Scripts => {
                "cachebench removes only its own keys, but a script can change any key that its \
                 code names"
            }
            Self::Modules => {
                "cachebench removes only its own keys, but adds no prefix to the command's \
                 arguments, so any key other than {key} may be another application's"
            }
        }
    }
}

/// The next step for a `plan` that lacks the permissions in `needs`.
pub(super) fn for_needs(plan: &Plan, needs: &[Need], given_in: GivenIn) -> String {
    let lacks = |permission| needs.iter().any(|need| need.permission == permission);
    let names: Vec<_> = needs.iter().map(|need| need.permission.name()).collect();
    let step = match given_in {
        GivenIn::CommandLine => format!("add --allow {}", names.join(",")),
        GivenIn::Workload => format!(
            "write target: {{ endpoint: {{ url: …, allow: [{}] }} }}",
            names.join(", ")
        ),
    };
    let harmless_step = if lacks(Permission::Flush) {
        "use a server of your own, as in --target embedded. Or, "
    } else if lacks(Permission::Overwrite) && plan.reads_existing_keys() {
        "remove `existing`, so that the run has keys of its own. Or, "
    } else {
        ""
    };
    let mut sentences = vec![format!("{harmless_step}to permit it, {step}")];
    for Need { permission, .. } in needs {
        sentences.push(format!(
            "With `{}`, {}",
            permission.name(),
            permission.risk(plan)
        ));
    }
    if lacks(Permission::Config) && plan.capacity != Capacity::AsConfigured {
        sentences
            .push("`capacity` also needs a server without other applications' keys".to_owned());
        sentences.push(WITHOUT_CONFIG.to_owned());
    }
    sentences.join(". ")
}
