//! Asks for the sizes of keys that a run may read without having written them, so that its allowances know how large the replies can be.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use crate::admin_connection::Control;
use crate::error::TargetError;
use crate::lease::{self, Keys};
use crate::{KeyList, Kind, RunningTarget, delete_keys};
use cachebench_loadgen::{LoadError, StopFlag, ask_for_sizes};
use cachebench_model::stats::format;

/// Asking for the sizes of this many keys takes about a minute.
pub const MEASURED_MAX: u64 = 10_000_000;
/// The number of names that are measured over one connection.
const NAMES_AT_ONCE: usize = 50_000;

/// The keys that a run may read.
#[derive(Debug)]
pub struct KeysToMeasure {
    pub names: KeyList,
    /// The beginnings of further names, which only SCAN can find.
    pub prefixes: BTreeSet<String>,
}

/// Collects names, and asks for their sizes in batches. An error says why sizes are unknown.
struct Measurer<'a> {
    server: &'a RunningTarget,
    stop: &'a StopFlag,
    batch: Vec<Vec<u8>>,
    count: u64,
}

impl Measurer<'_> {
    fn measure(&mut self, keys: &KeysToMeasure) -> Result<(), String> {
        let mut result = Ok(());
        keys.names.for_each(&mut |name| {
            result = self.add(name.to_vec());
            match result {
                Ok(()) => ControlFlow::Continue(()),
                Err(_) => ControlFlow::Break(()),
            }
        });
        result?;
        for prefix in &keys.prefixes {
            self.add_matches(&delete_keys::pattern_of_prefix(prefix))?;
        }
        self.send()
    }

    fn add_matches(&mut self, pattern: &str) -> Result<(), String> {
        let failed = |error: TargetError| format!("SCAN cannot find their names ({error})");
        for master in self.server.masters().map_err(failed)? {
            let mut control = Control::open(&self.server.access.at(master)).map_err(failed)?;
            let mut cursor = "0".to_owned();
            while !self.stop.is_stopped() {
                let (next, names) =
                    delete_keys::scan_step(&mut control, &cursor, pattern).map_err(failed)?;
                names.into_iter().try_for_each(|name| self.add(name))?;
                if next == "0" {
                    break;
                }
                cursor = next;
            }
        }
        Ok(())
    }

    fn add(&mut self, name: Vec<u8>) -> Result<(), String> {
        self.count += 1;
        if self.count > MEASURED_MAX {
            return Err(format!(
                "there are more than {} of them",
                format::count(MEASURED_MAX)
            ));
        }
        self.batch.push(name);
        if self.batch.len() < NAMES_AT_ONCE {
            return Ok(());
        }
        self.send()
    }

    fn send(&mut self) -> Result<(), String> {
        let names = std::mem::take(&mut self.batch);
        if names.is_empty() {
            return Ok(());
        }
        let asked = ask_for_sizes(
            &self.server.access,
            &names,
            self.server.limits.reply,
            self.stop,
        );
        asked.map_err(|error| match error {
            LoadError::KeyCommand(_) => {
                "the server refuses MEMORY USAGE (in an ACL, allow +memory|usage)".to_owned()
            }
            error => format!("MEMORY USAGE failed ({error})"),
        })
    }
}

impl RunningTarget {
    /// Tells the allowances the sizes of `keys`. Call this once, before the load.
    ///
    /// # Errors
    ///
    /// The reason why some sizes are unknown, unless it is that the run was stopped.
    pub fn measure_keys(&mut self, keys: &KeysToMeasure, stop: &StopFlag) -> Result<(), String> {
        let mut measurer = Measurer {
            server: self,
            stop,
            batch: Vec::new(),
            count: 0,
        };
        let result = measurer.measure(keys);
        if let Some(guard) = &mut self.guard {
            guard.end_questions();
        }
        if stop.is_stopped() {
            return Ok(());
        }
        result
    }

    /// Whether an earlier run of the workload is known to have left keys on this external server.
    pub fn has_keys_of_earlier_run(&self) -> bool {
        let Kind::External(_, clearing) = &self.kind else {
            return false;
        };
        lease::keys(&self.access, &clearing.lease) == Keys::Unknown
    }
}
