//! Restores directives of external servers that were changed with CONFIG SET.
//!
//! The original values are in one list for the whole process. So they can be restored even if the process is stopped
//! early, and two connections to the same server, as in an A/B test, do not mistake each other's changes for the
//! original values.

use std::cell::RefCell;
use std::sync::Mutex;

use super::admin_connection::Control;
use super::changed_server::{ChangedServer, NOT_FOUND};
use super::config_file::{self, ConfigFile};
use super::error::TargetError;
use super::killed_run::Change;
use super::lease;
use cachebench_loadgen::Access;
use cachebench_model::plan::Directive;
use cachebench_support::threads::locked;

/// The original value of a directive that was changed with CONFIG SET.
#[derive(Debug, Clone)]
struct Original {
    /// The server whose directive was changed.
    access: Access,
    server: ChangedServer,
    directive: Directive,
    /// The changed value as reported by the server; empty while the directive is being changed.
    now: String,
    /// Whether another client or a restart of the server has changed the directive's value during the run.
    is_overruled: bool,
}

static ORIGINALS: Mutex<Vec<Original>> = Mutex::new(Vec::new());

thread_local! {
    /// The messages about directives and files that the run on this thread could not restore.
    static UNRESTORED: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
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
    cachebench_support::mask::remember_in_directive(name, &found);
    // The original value is recorded before the change, because the server may apply a command whose reply is lost.
    let server =
        last_of(access).map_or_else(|| ChangedServer::of(access, control), |one| one.server);
    let before = note(access, &server, name, found);
    let change = |now: &str| Change {
        name: name.clone(),
        before: before.clone(),
        now: now.to_owned(),
        server: server.clone(),
    };
    lease::note_change(access, &change(""));
    control.configure(name, value)?;
    let now = control.configuration(name)?.remove(name);
    let now = now.unwrap_or_default();
    lease::note_change(access, &change(&now));
    with(access, name, |one| one.now = now);
    Ok(())
}

/// Calls `act` with the original value of directive `name`. Returns `None` if this process has not changed the
/// directive.
fn with<T>(access: &Access, name: &str, act: impl FnOnce(&mut Original) -> T) -> Option<T> {
    let mut all = locked(&ORIGINALS);
    let mut all = all.iter_mut();
    let is_it = |one: &&mut Original| one.access.peer == access.peer && one.directive.name == name;
    all.find(is_it).map(act)
}

/// Records that directive `name` with the value `found` is about to be changed. Returns the value to restore later.
fn note(access: &Access, server: &ChangedServer, name: &str, found: String) -> String {
    let known = with(access, name, |one| {
        one.look_at(&found);
        one.now.clear();
        one.directive.value.clone()
    });
    known.unwrap_or_else(|| {
        locked(&ORIGINALS).push(Original {
            access: access.alone(),
            server: server.clone(),
            directive: Directive::new(name, found.clone()),
            now: String::new(),
            is_overruled: false,
        });
        found
    })
}

/// Whether this process has changed directive `name` of a server.
pub(super) fn has_changed(access: &Access, name: &str) -> bool {
    let is_it = |one: &Original| one.access.peer == access.peer && one.directive.name == name;
    locked(&ORIGINALS).iter().any(is_it)
}

/// Restores all directives of a server that this process has changed, and its configuration file. Returns a message for each failure.
pub(super) fn restore(access: &Access, control: &mut Control) -> Vec<String> {
    if lease::has_lost_settings(access) {
        // Another run has taken the lease for CONFIG SET and restored the original values already.
        locked(&ORIGINALS).retain(|one| one.access.peer != access.peer);
    }
    let Some(Original { server, .. }) = last_of(access) else {
        return Vec::new();
    };
    control.skip_ping();
    let restored = match server.find(access, control, Vec::new) {
        None => Err(NOT_FOUND.to_owned()),
        Some(mut found) => {
            let control = found.elsewhere.as_mut().unwrap_or(control);
            restore_values(access, control).map(|had_values| {
                let saved = match found.is_restarted {
                    true => ConfigFile::saved_before_restart(had_values),
                    false => server.file.saved_since(access, control),
                };
                config_file::restore(saved, &server.address, control)
            })
        }
    };
    // The original values stay in the list until here, in case the process is stopped in between.
    let all: Vec<Original> = locked(&ORIGINALS)
        .extract_if(.., |one| one.access.peer == access.peer)
        .collect();
    all.iter()
        .for_each(|one| lease::note_restored(access, &one.directive.name));
    let failure = restored.unwrap_or_else(|why| {
        let left = all
            .iter()
            .rev()
            .filter(|one| one.now != one.directive.value || one.now.is_empty());
        let commands: Vec<String> = left.map(Original::command).collect();
        (!commands.is_empty()).then(|| format!(
            "directives could not be restored on {}: {why}. To restore them, send the server {}",
            access.peer,
            server.cure(&commands.join(", "))
        ))
    });
    UNRESTORED.with_borrow_mut(|told| told.extend(failure.clone()));
    let overruled = all
        .iter()
        .filter(|one| one.is_overruled)
        .map(Original::overruled);
    overruled.chain(failure).collect()
}

/// Sets the original values in the reverse order of the changes. Returns whether the server still had a value of the run, or the first
/// error.
fn restore_values(access: &Access, control: &mut Control) -> Result<bool, String> {
    let own = |one: &&Original| one.access.peer == access.peer;
    let all: Vec<Original> = locked(&ORIGINALS)
        .iter()
        .rev()
        .filter(own)
        .cloned()
        .collect();
    let (mut had_values, mut failure) = (false, None);
    for one in all {
        let name = &one.directive.name;
        let found = control.configuration(name).ok();
        let found = found.and_then(|mut told| told.remove(name));
        let known = with(access, name, |one| {
            found.iter().for_each(|found| one.look_at(found));
            one.clone()
        });
        let one = known.unwrap_or_else(|| one.clone());
        let value = &one.directive.value;
        if found.as_ref() != Some(value) {
            had_values |= !one.is_overruled;
            if let Err(error) = control.configure(name, value) {
                failure.get_or_insert(error.to_string());
                continue;
            }
        }
        with(access, name, |one| one.now.clone_from(value));
    }
    failure.map_or(Ok(had_values), Err)
}

/// Returns the messages about all directives and files that this thread could not restore since the last call. A server that is only
/// dropped, as in a calibration or an A/B test, cannot return them.
pub fn take_unrestored() -> Vec<String> {
    UNRESTORED.take()
}

/// Returns the directive that this process has changed last on a server, with its original value.
fn last_of(access: &Access) -> Option<Original> {
    let all = locked(&ORIGINALS);
    let last = all.iter().rfind(|one| one.access.peer == access.peer);
    last.cloned()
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
    fn command(&self) -> String {
        let Directive { name, value } = &self.directive;
        format!("CONFIG SET {name} \"{value}\"")
    }
}

/// Returns a message for each directive that this process has changed and not restored yet.
pub(super) fn left_behind() -> Vec<String> {
    let all = locked(&ORIGINALS);
    let told = all.iter().map(|one| {
        format!(
            "{} still has the value set by this run on {}; to restore it, send the server {}",
            one.directive.name,
            one.access.peer,
            one.server.cure(&one.command())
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
        let next = locked(&ORIGINALS).last().map(|one| one.access.clone());
        let Some(access) = next else { return failures };
        match Control::without_ping(&access) {
            Ok(mut control) => failures.extend(restore(&access, &mut control)),
            Err(error) => {
                failures.push(format!("directives could not be restored: {error}"));
                failures.extend(left_behind());
                return failures;
            }
        }
    }
}
