//! Restores directives of external servers that were changed with CONFIG SET.
//!
//! The original values are in one list for the whole process. So they can be restored even if the process is stopped
//! early, and two connections to the same server, as in an A/B test, do not mistake each other's changes for the
//! original values.

use std::sync::{Mutex, MutexGuard, PoisonError};

use super::admin_connection::Control;
use super::error::TargetError;
use super::lease;
use crate::loadgen::Access;
use crate::workload::plan::Directive;

/// The original value of a directive that was changed with CONFIG SET.
#[derive(Debug, Clone)]
struct Original {
    /// The server whose directive was changed.
    access: Access,
    directive: Directive,
    /// The changed value as reported by the server; empty while the directive is being changed.
    now: String,
    /// Whether another client or a restart of the server has changed the directive's value during the run.
    is_overruled: bool,
}

static ORIGINALS: Mutex<Vec<Original>> = Mutex::new(Vec::new());

fn originals() -> MutexGuard<'static, Vec<Original>> {
    ORIGINALS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sets `directive` on a server and remembers its original value.
///
/// # Errors
///
/// When the server rejects the new value.
pub(super) fn change(
    access: &Access,
    control: &mut Control,
    directive: &Directive,
) -> Result<(), TargetError> {
    let Directive { name, value } = directive;
    let Some(found) = control.configuration(name)?.remove(name) else {
        return control.configure(name, value);
    };
    crate::mask::remember_in_directive(name, &found);
    // The original value is recorded before the change, because the server may apply a command whose reply is lost.
    let before = note(access, name, found);
    lease::note_change(access, name, &before, "");
    control.configure(name, value)?;
    let now = control.configuration(name)?.remove(name);
    let now = now.unwrap_or_default();
    lease::note_change(access, name, &before, &now);
    with(access, name, |one| one.now = now);
    Ok(())
}

/// Calls `act` with the original value of directive `name`. Returns `None` if this process has not changed the
/// directive.
fn with<T>(access: &Access, name: &str, act: impl FnOnce(&mut Original) -> T) -> Option<T> {
    let mut all = originals();
    let mut all = all.iter_mut();
    let is_it = |one: &&mut Original| one.access.peer == access.peer && one.directive.name == name;
    all.find(is_it).map(act)
}

/// Records that directive `name` with the value `found` is about to be changed. Returns the value to restore later.
fn note(access: &Access, name: &str, found: String) -> String {
    let known = with(access, name, |one| {
        one.look_at(&found);
        one.now.clear();
        one.directive.value.clone()
    });
    known.unwrap_or_else(|| {
        originals().push(Original {
            access: access.alone(),
            directive: Directive {
                name: name.to_owned(),
                value: found.clone(),
            },
            now: String::new(),
            is_overruled: false,
        });
        found
    })
}

/// Whether this process has changed directive `name` of a server.
pub(super) fn has_changed(access: &Access, name: &str) -> bool {
    let is_it = |one: &Original| one.access.peer == access.peer && one.directive.name == name;
    originals().iter().any(is_it)
}

/// Restores all directives of a server that this process has changed. Returns a message for each failure.
pub(super) fn restore(access: &Access, control: &mut Control) -> Vec<String> {
    let mut failures = Vec::new();
    if lease::has_lost_settings(access) {
        // Another run has taken the lease for CONFIG SET and restored the original values already.
        originals().retain(|one| one.access.peer != access.peer);
    }
    // Each original value stays in the list until restoring it was tried, in case the process is stopped in between.
    while let Some(one) = last_of(access) {
        let name = &one.directive.name;
        let found = control.configuration(name).ok();
        let found = found.and_then(|mut told| told.remove(name));
        let known = with(access, name, |one| {
            found.iter().for_each(|found| one.look_at(found));
            one.clone()
        });
        let one = known.unwrap_or_else(|| one.clone());
        if one.is_overruled {
            failures.push(one.overruled());
        }
        let value = &one.directive.value;
        if found.as_ref() != Some(value)
            && let Err(error) = control.configure(name, value)
        {
            failures.push(format!(
                "{name} could not be restored on {}: {error}. To restore it, send the server {}",
                access.peer,
                one.cure()
            ));
        }
        forget(access, name);
    }
    failures
}

/// Returns the directive that this process has changed last on a server, with its original value.
fn last_of(access: &Access) -> Option<Original> {
    let all = originals();
    let last = all.iter().rfind(|one| one.access.peer == access.peer);
    last.cloned()
}

fn forget(access: &Access, name: &str) {
    originals().retain(|one| one.access.peer != access.peer || one.directive.name != name);
    lease::note_restored(access, name);
}

impl Original {
    /// If the value `found` on the server is not the one that this process has set, another client has changed the
    /// directive. Then `found` becomes the value to restore.
    fn look_at(&mut self, found: &str) {
        if !self.now.is_empty() && self.now != found {
            found.clone_into(&mut self.directive.value);
            self.is_overruled = true;
        }
    }

    fn overruled(&self) -> String {
        let Directive { name, value } = &self.directive;
        format!(
            "{name} changed to \"{value}\" on {} during the run, by another client or a restart of the server: some results were \
             not measured with the intended value. Run the workload again when nothing else changes the server",
            self.access.peer
        )
    }

    /// Returns the command with which the user can restore the directive.
    fn cure(&self) -> String {
        let Directive { name, value } = &self.directive;
        format!("CONFIG SET {name} \"{value}\"")
    }
}

/// Returns a message for each directive that this process has changed and not restored yet.
pub(super) fn left_behind() -> Vec<String> {
    let all = originals();
    let told = all.iter().map(|one| {
        format!(
            "{} still has the value set by this run on {}; to restore it, send the server {}",
            one.directive.name,
            one.access.peer,
            one.cure()
        )
    });
    told.collect()
}

/// Restores all changed directives on all servers, over new connections. Returns a message for each failure. Call this
/// before the process is stopped early.
#[must_use]
pub fn restore_all() -> Vec<String> {
    let mut failures = Vec::new();
    loop {
        let next = originals().last().map(|one| one.access.clone());
        let Some(access) = next else { return failures };
        match Control::open(&access) {
            Ok(mut control) => failures.extend(restore(&access, &mut control)),
            Err(error) => {
                let mut all = originals();
                let left = all.extract_if(.., |one| one.access.peer == access.peer);
                let left: Vec<String> = left.map(|one| one.cure()).collect();
                failures.push(format!(
                    "directives could not be restored on {}: {error}. To restore them, send the server {}",
                    access.peer,
                    left.join(", ")
                ));
            }
        }
    }
}
