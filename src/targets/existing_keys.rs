//! A run that only reads keys that are already in the server: it takes no lease, and deletes nothing before or after.

use std::collections::BTreeSet;

use super::admin_connection::Control;
use super::error::TargetError;
use super::{RunningTarget, delete_keys, external};
use cachebench_loadgen::{LoadError, StopFlag};
use cachebench_model::plan::{KeySearch, Plan, Target};

/// The number of keys that one call of SCAN looks at.
const KEYS_A_STEP: &str = "1000";

impl RunningTarget {
    pub(super) fn set_up_for_reading(
        &mut self,
        plan: &Plan,
        target: &Target,
    ) -> Result<(), TargetError> {
        let Target::Endpoint(endpoint) = target else {
            return Ok(());
        };
        // This comes first, because a server that is dropped after an error is cleaned up too.
        self.has_left = true;
        external::check_module_commands(&mut self.control, endpoint, plan)?;
        external::check_maxclients(&mut self.control, endpoint, plan.max_clients())
    }
}

impl RunningTarget {
    /// Returns up to `most` names of keys, sorted. The masters of a cluster are searched in turn, so that each has its share.
    pub fn find_keys(
        &mut self,
        search: &KeySearch,
        most: u64,
        interrupt: &StopFlag,
    ) -> Result<Vec<Vec<u8>>, TargetError> {
        let mut scans = Vec::new();
        let masters = match self.access.is_cluster() {
            true => delete_keys::masters(&self.access)?,
            false => self
                .access
                .nodes()
                .into_iter()
                .map(|node| node.peer)
                .collect(),
        };
        for peer in masters {
            scans.push((Control::open(&self.access.at(peer))?, "0".to_owned()));
        }
        let mut names = BTreeSet::new();
        while !scans.is_empty() && (names.len() as u64) < most {
            let mut found = Vec::new();
            for (control, cursor) in &mut scans {
                if interrupt.is_stopped() {
                    return Err(LoadError::Cancelled.into());
                }
                let mut words = vec![
                    "SCAN",
                    cursor,
                    "MATCH",
                    &search.pattern,
                    "COUNT",
                    KEYS_A_STEP,
                ];
                words.extend(search.key_type.iter().flat_map(|name| ["TYPE", name]));
                let (next, keys): (String, Vec<Vec<u8>>) = control.ask(&words)?;
                found.extend(keys.into_iter().enumerate());
                *cursor = next;
            }
            scans.retain(|(_, cursor)| cursor != "0");
            found.sort_by_key(|(place, _)| *place);
            for (_, name) in found {
                if (names.len() as u64) < most {
                    names.insert(name);
                }
            }
        }
        Ok(names.into_iter().collect())
    }
}
