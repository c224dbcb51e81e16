//! Restores the directives that a killed run has changed, from the entries in its lease for CONFIG SET.

use super::admin_connection::Control;
use super::changed_server::{ChangedServer, NOT_FOUND};
use super::config_file::{self, ConfigFile, Saved};
use super::error::TargetError;
use cachebench_loadgen::Access;
use cachebench_loadgen::server_address::Peer;

/// A directive changed by a run. It is written to the lease, so that a later run can restore it if this one is killed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) name: String,
    pub(super) before: String,
    /// The changed value as reported by the server; empty while the directive is being changed.
    pub(super) now: String,
    /// The server with the directive. Replicas have a copy of the lease, so after a failover that is not the one with the lease.
    pub(super) server: ChangedServer,
}

impl Change {
    /// Returns the line for the lease.
    pub(super) fn line(&self) -> String {
        let server = serde_json::to_string(&self.server).unwrap_or_default();
        format!("{}\t{}\t{}\t{server}", self.name, self.before, self.now)
    }

    /// Parses the value of a lease on `peer`, which has one change per line after the first.
    pub(super) fn all_in(value: &str, peer: &Peer) -> Vec<Self> {
        let change = |line: &str| {
            let mut fields = line.split('\t').map(str::to_owned);
            let (name, before, now) = (fields.next()?, fields.next()?, fields.next()?);
            // Earlier releases did not store the server.
            let server = fields
                .next()
                .and_then(|text| serde_json::from_str(&text).ok());
            let mut server: ChangedServer = server.unwrap_or_default();
            if server.address.is_empty() {
                server.address = peer.to_string();
            }
            Some(Self {
                name,
                before,
                now,
                server,
            })
        };
        value.lines().skip(1).filter_map(change).collect()
    }

    /// Returns what the owner must send to the server to undo the change.
    pub(super) fn cure(&self) -> String {
        let command = format!("CONFIG SET {} \"{}\"", self.name, self.before);
        self.server.cure(&command)
    }

    fn failure(&self, why: &str) -> String {
        format!(
            "a killed run has changed {} on {}, which could not be restored: {why}. To restore it, send the server {}",
            self.name,
            self.server.address,
            self.cure()
        )
    }

    /// Restores the directive, unless its value has changed since. Returns whether the server had the value of the run.
    fn undo(&self, control: &mut Control) -> Result<bool, TargetError> {
        let is = control.configuration(&self.name)?.remove(&self.name);
        let is_left = self.now.is_empty() || is.as_ref() == Some(&self.now);
        if !is_left || is.as_ref() == Some(&self.before) {
            return Ok(false);
        }
        control.configure(&self.name, &self.before).map(|()| true)
    }
}

/// Undoes `changes`, which are those of one server, and restores its configuration file. `control` leads to the target `access`, and
/// `replicas` asks its Sentinels. Returns the messages for the user.
///
/// # Errors
///
/// When the target itself rejects a command. The run would then measure with the directives of the killed one.
pub(super) fn restore(
    changes: &[Change],
    access: &Access,
    control: &mut Control,
    replicas: impl FnOnce() -> Vec<Peer>,
) -> Result<Vec<String>, TargetError> {
    let Some(Change { server, .. }) = changes.first() else {
        return Ok(Vec::new());
    };
    let Some(mut found) = server.find(access, control, replicas) else {
        return Ok(changes.iter().map(|one| one.failure(NOT_FOUND)).collect());
    };
    let is_target = found.elsewhere.is_none();
    let control = found.elsewhere.as_mut().unwrap_or(control);
    let (mut told, mut had_values, mut has_failed) = (Vec::new(), false, false);
    for change in changes {
        match change.undo(control) {
            Ok(false) => {}
            Ok(true) => {
                had_values = true;
                told.push(format!(
                    "{} was restored to \"{}\" on {}, because a killed run had changed it",
                    change.name, change.before, server.address
                ));
            }
            Err(error) if is_target => return Err(error),
            Err(error) => {
                has_failed = true;
                told.push(change.failure(&error.to_string()));
            }
        }
    }
    let saved = match found.is_restarted {
        _ if has_failed => Saved::No,
        true => ConfigFile::saved_before_restart(had_values),
        false => server.file.saved_since(access, control),
    };
    told.extend(config_file::restore(saved, &server.address, control));
    Ok(told)
}
