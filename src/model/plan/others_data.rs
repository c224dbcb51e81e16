//! Decides whether the replies of a run can hold data that the workload has not written. Results keep only the sizes of such data.

use super::{Operation, Plan, TransactionCommand};
use crate::command_table::{Command, Flag};

/// The commands without keys whose replies say nothing about the data or the clients of a server.
const WITHOUT_DATA: [&str; 6] = ["PING", "ECHO", "WAIT", "WAITAOF", "PUBLISH", "DBSIZE"];

/// The directives that can give data to a server that cachebench starts.
const DATA_SOURCES: [&str; 5] = ["replicaof", "slaveof", "include", "dir", "dbfilename"];

impl Plan {
    /// Whether a reply can hold a value or a name of another application. One command is enough for the whole plan, because it can
    /// copy what it finds into a key of the run.
    pub fn may_read_others_data(&self) -> bool {
        let options = self.spawn_command.args.iter();
        let options = options.map(|word| word.trim_start_matches('-'));
        let directives = self.directives.iter().map(|one| one.name.as_str());
        let starts_with_data = directives
            .chain(options)
            .any(|name| DATA_SOURCES.contains(&name));
        self.reads_existing_keys()
            || self.has_trace()
            || starts_with_data
            || self.target.is_external() && !self.operations().all(stays_in_own_keys)
    }

    pub fn has_scripts(&self) -> bool {
        self.operations().any(is_script)
    }
}

fn is_script(operation: &Operation) -> bool {
    Command::named(operation.command()).is_some_and(|command| command.has(Flag::Scripting))
}

/// On an external server, only the keys that a command names get the prefix of the run. SORT finds more through its patterns.
fn stays_in_own_keys(operation: &Operation) -> bool {
    let name = operation.command().to_ascii_uppercase();
    if WITHOUT_DATA.contains(&name.as_str()) || TransactionCommand::named(&name).is_some() {
        return true;
    }
    operation.key_indices().is_some() && !is_script(operation) && !name.starts_with("SORT")
}
