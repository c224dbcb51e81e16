//! Decides whether other repetitions may run during the `settle` of one.

use super::{Directive, Experiment, Load, Operation, Plan, Target};
use crate::command_table::{Command, Flag};

impl Experiment {
    pub fn may_stagger(&self) -> bool {
        !self.compares_loads() && self.plans().all(Plan::may_wait)
    }
}

impl Plan {
    /// Whether a waiting server has nothing to do, and no key of it expires if a phase begins late.
    fn may_wait(&self) -> bool {
        let mut directives = self.directives.iter();
        let is_lasting = |load: &Load| {
            load.recorded.is_none()
                && load.options.space_ttls.is_empty()
                && load.operations.iter().all(sets_no_ttl)
        };
        let has_pauses = !self.settle.is_zero()
            && self.phases.len() > 1
            && !self.phases.iter().any(|one| one.beside);
        // memcached moves items between its lists in the background.
        matches!(self.target, Target::Spawn { .. })
            && !self.is_on_memcached()
            && has_pauses
            && self.application.is_none()
            && directives.all(|directive| Directive::steers_eviction(&directive.name))
            && self.loads().all(is_lasting)
    }
}

fn sets_no_ttl(operation: &Operation) -> bool {
    let cannot = |command: &Command| {
        command.has_keys()
            && !command.has(Flag::Scripting)
            && (command.in_ms, command.date, command.ttl_option) == (None, None, None)
    };
    operation.words == Operation::set(false).words
        || Command::named(operation.command()).is_some_and(cannot)
}
