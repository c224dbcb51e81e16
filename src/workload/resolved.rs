//! The result of loading a workload with the options of a command line.

use super::changes::Setting;
use super::yaml::{self, Node};
use cachebench_model::plan::Plan;

/// A workload with the changes from the command line.
#[derive(Debug)]
pub struct Resolved {
    pub plan: Plan,
    /// The settings whose default edit no other edit has replaced.
    pub(super) defaults: Vec<Setting>,
    pub(super) tree: Node,
}

impl Resolved {
    /// Whether the plan has the default that was given for `setting`.
    pub fn has_default(&self, setting: Setting) -> bool {
        self.defaults.contains(&setting)
    }

    /// The workload file that gives the plan without the edits.
    pub fn text(&self) -> String {
        yaml::write(&self.tree)
    }
}
