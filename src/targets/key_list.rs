//! Deletes keys by their names from a server that has no SCAN.

use std::collections::HashSet;
use std::fmt;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use cachebench_loadgen::{Access, LoadError, StopFlag, delete_named};

/// Number of names that are deleted over one connection.
const NAMES_AT_ONCE: usize = 50_000;
/// Number of deleted names that are remembered, which takes about 150 MB. Others may be deleted more than once.
const REMEMBERED_MAX: usize = 14_000_000;

type List = dyn Fn(&mut dyn FnMut(&[u8]) -> ControlFlow<()>) + Send + Sync;

/// A function that lists the names of all keys that a run may write, or read. It may repeat names.
#[derive(Clone)]
pub struct KeyList(Arc<List>);

impl fmt::Debug for KeyList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyList").finish_non_exhaustive()
    }
}

impl KeyList {
    pub fn new(
        list: impl Fn(&mut dyn FnMut(&[u8]) -> ControlFlow<()>) + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(list))
    }

    pub(super) fn for_each(&self, tell: &mut dyn FnMut(&[u8]) -> ControlFlow<()>) {
        (self.0)(tell);
    }

    pub(super) fn delete(
        &self,
        access: &Access,
        limit: Duration,
        interrupt: &StopFlag,
    ) -> Result<(), LoadError> {
        let (mut seen, hasher) = (HashSet::new(), RandomState::new());
        let (mut names, mut result) = (Vec::new(), Ok(()));
        self.for_each(&mut |name| {
            let hash = hasher.hash_one(name);
            if !seen.contains(&hash) {
                seen.extend((seen.len() < REMEMBERED_MAX).then_some(hash));
                names.push(name.to_vec());
            }
            if names.len() >= NAMES_AT_ONCE {
                result = delete_named(access, &std::mem::take(&mut names), limit, interrupt);
            }
            match result {
                Ok(()) => ControlFlow::Continue(()),
                Err(_) => ControlFlow::Break(()),
            }
        });
        result.and_then(|()| delete_named(access, &names, limit, interrupt))
    }
}
