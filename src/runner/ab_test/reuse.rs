//! Builds the data of a test once for each server, and loads it from a snapshot in later launches.
//!
//! Keeping the servers would be faster, but only new processes average out the luck of a memory layout or a hash seed. Loaded data has
//! another layout than built data, which could hide a change. So it is used only to confirm that the built data has shown none.

use std::time::Instant;

use super::early_signs::shows_change;
use super::servers::AbServers;
use super::timed::{AbRun, MEMORY_NOISE_BYTES};
use crate::RunError;
use cachebench_model::command_table::{Command, Flag, command_keys};
use cachebench_model::plan::{Load, Operation, Plan};
use cachebench_targets::Info;
use cachebench_targets::snapshot::{NotSaved, Snapshot};
use cachebench_verdicts::gate::ab::PAIRS_A_LAUNCH;

/// Loaded data whose memory differs by a larger share has other encodings, or lacks something.
const MEMORY_SHARE: f64 = 0.01;

#[derive(Default)]
pub(super) struct Reuse {
    /// One for each server.
    snapshots: Option<Vec<Snapshot>>,
    has_tried_to_save: bool,
    has_loaded: bool,
    /// Tells the user whether the data was reused, once that was tried.
    pub(super) note: Option<String>,
}

/// Whether the phases before the index `end` leave nothing but keys. A script, a directive or the state of a replay is in no snapshot.
fn leave_only_keys(plan: &Plan, end: usize) -> bool {
    let is_of_keys = |operation: &Operation| {
        Command::find(&command_keys::known_arguments(&operation.words))
            .is_some_and(|command| command.has_keys() && !command.has(Flag::Scripting))
    };
    let is_plain = |load: &Load| load.recorded.is_none() && load.operations.iter().all(is_of_keys);
    plan.events.is_empty()
        && plan.key_traffic.is_none()
        && plan.phases[..end]
            .iter()
            .all(|phase| phase.load().is_some_and(is_plain))
}

fn has_same_data(original: &Info, loaded: &Info) -> bool {
    let [before, after] = [original, loaded].map(|info| info.count("used_memory") as f64);
    original.keys() == loaded.keys()
        && (after - before).abs() <= MEMORY_NOISE_BYTES + MEMORY_SHARE * before
}

impl<'a> AbRun<'a> {
    /// Gives new or emptied servers the data that the phases before the measured one leave.
    pub(super) fn prepare(&mut self, sides: &mut AbServers<'a>) -> Result<(), RunError> {
        if self.load_snapshots(sides)? {
            return Ok(());
        }
        let [plan, _] = self.contest.plans();
        let end = self.together.start;
        let began = Instant::now();
        sides.prepare(
            plan,
            (end, &self.shortened),
            self.passes.restores,
            self.interrupt,
        )?;
        (0..end)
            .filter(|phase| self.had_no_errors(*phase))
            .try_for_each(|phase| sides.check_equal_data(phase))?;
        let took = began.elapsed();
        let is_slow = took > self.pair_length(sides) * PAIRS_A_LAUNCH as u32;
        if is_slow && !self.reuse.has_tried_to_save && leave_only_keys(plan, end) {
            let mut servers: Vec<_> = sides.present().collect();
            // Saving takes time too, and a test may need only two more launches.
            match Snapshot::of_all(&mut servers, took / 2) {
                Ok(snapshots) => self.reuse.snapshots = snapshots,
                Err(NotSaved) => self.give_up_reuse("a server could not save an RDB file"),
            }
            self.reuse.has_tried_to_save = true;
        }
        Ok(())
    }

    /// Errors that the whole runs had too are judged there, where an objective can allow them.
    fn had_no_errors(&self, phase: usize) -> bool {
        let variants = self
            .runs
            .both
            .iter()
            .flatten()
            .filter_map(|run| run.variants.get(self.contest.variant));
        let mut records = variants
            .flat_map(|variant| &variant.repetitions)
            .filter_map(|repetition| repetition.phases.get(phase));
        self.runs.both.is_some()
            && records.all(|record| record.errors.values().all(|count| *count == 0))
    }

    /// Returns false if the servers are still empty.
    fn load_snapshots(&mut self, sides: &mut AbServers<'a>) -> Result<bool, RunError> {
        let Some(snapshots) = &self.reuse.snapshots else {
            return Ok(false);
        };
        if self.pairs.len() < PAIRS_A_LAUNCH
            || !self.reuse.has_loaded && shows_change(&self.pairs, &self.rules)
        {
            return Ok(false);
        }
        let loaded = sides.in_parallel(|index, instance| {
            let snapshot = &snapshots[index];
            match snapshot.load_into(&mut instance.state.server) {
                Ok(loaded) if has_same_data(&snapshot.original, &loaded) => Ok(()),
                Ok(_) => Err("an RDB file does not restore its keys and memory".to_owned()),
                Err(_) => Err(format!(
                    "the {} did not start with its own RDB file",
                    instance.name
                )),
            }
        });
        if let Err(why) = loaded {
            self.give_up_reuse(&why);
            sides.0.clear();
            *sides = self.start()?;
            return Ok(false);
        }
        self.reuse.has_loaded = true;
        self.reuse.note = Some(format!(
            "The data for `{}` was reused: later starts loaded it from an RDB file, with the same keys and memory.",
            self.name
        ));
        Ok(true)
    }

    fn give_up_reuse(&mut self, why: &str) {
        self.reuse.snapshots = None;
        self.reuse.note = Some(format!(
            "The data for `{}` was built anew for later starts, because {why}.",
            self.name
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_replaces_only_commands_on_keys() {
        for (command, expected) in [
            ("XGROUP CREATE jobs workers 0 MKSTREAM", true),
            ("EVAL return 1 jobs", false),
            ("CONFIG SET hz 100", false),
        ] {
            let text = format!("keys: 9\nphases: [ save, setup: {{ send: [ {command} ] }}, read ]");
            let plan = cachebench_workload::parse(&text).unwrap();
            assert_eq!(leave_only_keys(plan.first(), 2), expected, "{command}");
        }
    }

    #[test]
    fn loaded_data_needs_the_keys_and_the_memory_of_the_original() {
        let info = |keys: u64, megabytes: u64| {
            Info::parse(&format!(
                "used_memory:{megabytes}000000\r\ndb0:keys={keys},expires=0\r\n"
            ))
        };
        let loaded = [info(9, 199), info(9, 190), info(8, 200)];
        assert_eq!(
            loaded.map(|loaded| has_same_data(&info(9, 200), &loaded)),
            [true, false, false]
        );
    }
}
