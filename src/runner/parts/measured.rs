//! Identifies the server that a part measures, so that parts that reach different servers are noticed. Their addresses do
//! not tell, because one server may have several names, and `127.0.0.1` is another server on every machine.

use serde::{Deserialize, Serialize};

use cachebench_loadgen::Access;
use cachebench_model::plan::{Plan, Target};
use cachebench_targets::{Control, external};

/// The measured server, as one part sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Measured {
    /// The URL without user and password.
    pub(super) url: String,
    /// A text that is the same for all parts that reach this server; empty if the server is unknown.
    id: String,
}

impl Measured {
    /// Asks the server of `plan` who it is. If it cannot be reached, the run reports that later.
    pub(super) fn by(plan: &Plan) -> Self {
        let Target::Endpoint(endpoint) = &plan.target else {
            return Self::default();
        };
        let found = external::connect(endpoint).ok();
        Self {
            url: endpoint.to_string(),
            id: found
                .and_then(|(access, mut control)| id(&access, &mut control))
                .unwrap_or_default(),
        }
    }

    /// Whether both are known, and are not the same server.
    pub(super) fn is_other_than(&self, other: &Self) -> bool {
        !self.id.is_empty() && !other.id.is_empty() && self.id != other.id
    }
}

/// Returns the id of a server since its start. All nodes of a cluster have the same answer: the smallest id of a node.
fn id(access: &Access, control: &mut Control) -> Option<String> {
    if !access.is_cluster() {
        return Some(control.info().ok()?.text("run_id").to_owned());
    }
    let nodes: String = control.ask(&["CLUSTER", "NODES"]).ok()?;
    smallest_id(&nodes)
}

/// Returns the smallest id in the reply to CLUSTER NODES, which has one node per line and begins with its id.
fn smallest_id(nodes: &str) -> Option<String> {
    let ids = nodes.lines().filter_map(|line| line.split(' ').next());
    ids.filter(|id| !id.is_empty()).min().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured(id: &str) -> Measured {
        Measured {
            url: "redis://cache:6379".to_owned(),
            id: id.to_owned(),
        }
    }

    #[test]
    fn only_known_servers_can_differ() {
        assert!(measured("a").is_other_than(&measured("b")));
        assert!(!measured("a").is_other_than(&measured("a")));
        assert!(!measured("a").is_other_than(&measured("")));
    }

    #[test]
    fn all_nodes_of_a_cluster_give_the_same_id() {
        let one = "07c3 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-8191\n9e1b 127.0.0.1:3@4 master - 0 0 2 connected\n";
        let other = "9e1b 127.0.0.1:3@4 myself,master - 0 0 2 connected\n07c3 127.0.0.1:1@2 master - 0 0 1 connected\n";
        assert_eq!(smallest_id(one).as_deref(), Some("07c3"));
        assert_eq!(smallest_id(one), smallest_id(other));
        assert_eq!(smallest_id(""), None);
    }
}
