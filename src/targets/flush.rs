//! Empties servers that cachebench has started, which is much faster than starting new ones.

use super::admin_connection::Control;
use super::{Kind, RunningTarget, TargetError};
use cachebench_support::system::ProcessTree;

impl RunningTarget {
    /// Deletes all keys and functions. Returns false if that fails, or if the data may belong to someone else.
    pub fn flush_own(&mut self) -> bool {
        if matches!(self.kind, Kind::External(..)) || self.access.wire().is_memcached() {
            return false;
        }
        let processes: Vec<u32> = self
            .processes()
            .into_iter()
            .flat_map(ProcessTree::members)
            .collect();
        let flush = |control: &mut Control| -> Result<bool, TargetError> {
            let info = control.info()?;
            // A spawned proxy can have a backend of the user.
            let process = info.text("process_id").parse();
            if self.is_spawned && !process.is_ok_and(|process| processes.contains(&process)) {
                return Ok(false);
            }
            control.ask::<()>(&["FLUSHALL", "SYNC"])?;
            // Servers before Redis 7 have no functions.
            let _ = control.ask::<()>(&["FUNCTION", "FLUSH", "SYNC"]);
            Ok(true)
        };
        if self.access.cluster.is_none() {
            return flush(&mut self.control).unwrap_or(false);
        }
        self.access.nodes().iter().all(|node| {
            Control::open(node)
                .and_then(|mut control| flush(&mut control))
                .unwrap_or(false)
        })
    }
}
