//! Moves hash slots with all their keys in one atomic migration. Valkey and Redis have different commands for this.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::admin_connection::Control;
use super::cluster_faults::Wait;
use super::move_slots::End;
use cachebench_loadgen::resp::value::Value;

/// Time between two checks whether a migration has finished.
const LOOK_EVERY: Duration = Duration::from_millis(2);

/// The commands for atomic slot migration that a server supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Commands {
    /// CLUSTER MIGRATESLOTS, which the source node executes. Valkey has it since version 9.0.
    MigrateSlots,
    /// CLUSTER MIGRATION, which the target node executes. Redis has it since version 8.4.
    Migration,
}

impl Commands {
    /// Returns the commands that the server supports and allows for this user.
    pub(super) fn of(server: &mut Control) -> Option<Self> {
        let mut answers = |command: &[&str]| server.ask::<Value>(command).is_ok();
        if answers(&["CLUSTER", "GETSLOTMIGRATIONS"]) {
            Some(Self::MigrateSlots)
        } else if answers(&["CLUSTER", "MIGRATION", "STATUS", "ALL"]) {
            Some(Self::Migration)
        } else {
            None
        }
    }

    /// Moves `slots`. Cancels the migration if the phase of the workload ends before it has finished.
    pub(super) fn migrate(
        self,
        source: &mut End,
        target: &mut End,
        slots: &Range<u16>,
        wait: &mut Wait<'_>,
    ) -> Result<(), String> {
        let (first, last) = (slots.start.to_string(), (slots.end - 1).to_string());
        let (node, words) = match self {
            Self::MigrateSlots => {
                let words = [
                    "MIGRATESLOTS",
                    "SLOTSRANGE",
                    &first,
                    &last,
                    "NODE",
                    &target.id,
                ];
                (&mut source.control, words.to_vec())
            }
            Self::Migration => {
                let words = ["MIGRATION", "IMPORT", &first, &last];
                (&mut target.control, words.to_vec())
            }
        };
        let begun = node.ask::<String>(&[&["CLUSTER"], words.as_slice()].concat());
        let id = begun.map_err(|error| error.to_string())?;
        while !self.is_finished(node, &id)? {
            if !wait(LOOK_EVERY) {
                let cancel: &[&str] = match self {
                    Self::MigrateSlots => &["CLUSTER", "CANCELSLOTMIGRATIONS"],
                    Self::Migration => &["CLUSTER", "MIGRATION", "CANCEL", "ID", &id],
                };
                // The migration may have finished in the meantime. Then there is nothing to cancel, and the error is
                // ignored.
                let _ = node.ask::<()>(cancel);
                return Err(
                    "the phase ended before the slots had moved, so the migration was cancelled; make the phase longer, or start \
                     the event earlier"
                        .to_owned(),
                );
            }
        }
        Ok(())
    }

    /// Whether the migration has finished. Returns an error if it has failed. `id` is the reply to CLUSTER MIGRATION IMPORT.
    fn is_finished(self, node: &mut Control, id: &str) -> Result<bool, String> {
        let status: &[&str] = match self {
            Self::MigrateSlots => &["CLUSTER", "GETSLOTMIGRATIONS"],
            Self::Migration => &["CLUSTER", "MIGRATION", "STATUS", "ID", id],
        };
        let told: Vec<BTreeMap<String, String>> =
            node.ask(status).map_err(|error| error.to_string())?;
        let latest = told.first().ok_or(
            "the server accepted the migration of the slots, but does not list it; check the server's log",
        )?;
        let field = |name| latest.get(name).map_or("", String::as_str);
        match (self, field("state")) {
            (_, "success" | "completed") => Ok(true),
            // Redis repeats a failed migration until it is cancelled.
            (_, "canceled") | (Self::MigrateSlots, "failed") => Err(format!(
                "the server ended the migration of the slots early: {}{}; check the logs of both masters",
                field("message"),
                field("last_error")
            )),
            _ => Ok(false),
        }
    }
}
