//! The result of loading a workload with the options of a command line.

use super::changes::Setting;
use super::printed::{self, Logins};
use super::yaml::{self, Node};
use cachebench_model::plan::Experiment;

/// A workload with the changes from the command line.
#[derive(Debug)]
pub struct Resolved {
    pub experiment: Experiment,
    /// The settings whose default edit no other edit has replaced.
    pub(super) defaults: Vec<Setting>,
    pub(super) tree: Node,
    /// Whether `--target` replaces the server of the tree.
    pub(super) has_target_option: bool,
    /// Whether a file with the tree would give the same plan. In a file, `compare` replaces every other value of its setting.
    pub is_printable: bool,
    /// What the command line has replaced. The plan has these warnings too.
    pub warnings: Vec<String>,
    /// The options whose setting a `--set` gives too.
    pub overridden: Vec<String>,
}

impl Resolved {
    /// Whether the plan has the default that was given for `setting`.
    pub fn has_default(&self, setting: Setting) -> bool {
        self.defaults.contains(&setting)
    }

    /// The workload file that gives the plan without the edits. It has no secrets, and `logins` learns what stands in their place.
    pub fn text(&self, logins: &mut Logins) -> String {
        yaml::write(&printed::without_secrets(
            &self.tree,
            self.has_target_option,
            logins,
        ))
    }
}
