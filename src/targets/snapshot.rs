//! Carries the data of a spawned server over to a later one in an RDB file.

use std::fs;
use std::time::Duration;

use tempfile::TempDir;

use super::admin_connection::{Control, Info, at_once};
use super::error::while_doing;
use super::spawned::Spawned;
use super::{Kind, RunningTarget, TargetError};
use cachebench_support::child_process::START_LIMIT;
use cachebench_support::system::temporary_folder;

const FILE: &str = "dump.rdb";
/// A cautious estimate of how much memory a server saves or loads in a second.
const BYTES_PER_S: f64 = 100e6;
/// The server answers nothing else until SAVE has ended, so giving up earlier would not help.
const SAVE_LIMIT: Duration = Duration::from_secs(600);
/// With these settings, a server reads [`FILE`] when it starts, and writes no file by itself.
const SETTINGS: [(&str, &str); 4] = [
    ("dbfilename", FILE),
    ("appendonly", "no"),
    ("save", ""),
    // An RDB file does not keep the order of eviction exactly.
    ("maxmemory", "0"),
];
/// The counts of TTLs in the line of a database in INFO. TTLs would run on while the keys are in the file.
const TTL_COUNTS: [&str; 3] = ["expires", "subexpiry", "keys_with_volatile_items"];

/// The data of a server. Its file is deleted when this value is dropped.
#[derive(Debug)]
pub struct Snapshot {
    folder: TempDir,
    /// The INFO of the server before it has saved.
    pub original: Info,
}

/// A server has refused SAVE, or its file could not be kept.
#[derive(Debug)]
pub struct NotSaved;

fn spawned(server: &mut RunningTarget) -> Option<&mut Spawned> {
    match &mut server.kind {
        Kind::Spawned(spawned) => Some(spawned),
        _ => None,
    }
}

/// The INFO of a server whose data a snapshot keeps whole, and is expected to load in less than `limit`.
fn info_if_suitable(server: &mut RunningTarget, limit: Duration) -> Option<Info> {
    let folder = spawned(server)?.folder().canonicalize().ok()?;
    let info = server.idle_memory_info().ok()?;
    let loading_s = info.count("used_memory") as f64 / BYTES_PER_S;
    let has_ttls = TTL_COUNTS.iter().any(|name| info.of_database(0, name) > 0);
    if has_ttls || info.keys_beside(0) > 0 || loading_s >= limit.min(START_LIMIT).as_secs_f64() {
        return None;
    }
    // A server in another folder may be the user's own, behind a spawned proxy.
    let mut settings = SETTINGS.into_iter().chain([("dir", folder.to_str()?)]);
    let is_set = |(name, value): (&str, &str)| {
        let reply = server.control.ask::<Vec<String>>(&["CONFIG", "GET", name]);
        reply.is_ok_and(|reply| reply == [name, value])
    };
    settings.all(is_set).then_some(info)
}

impl Snapshot {
    /// Saves the data of all `servers`, if each can be expected to load it in less than `limit`.
    pub fn of_all(
        servers: &mut [&mut RunningTarget],
        limit: Duration,
    ) -> Result<Option<Vec<Self>>, NotSaved> {
        let originals = servers
            .iter_mut()
            .map(|server| info_if_suitable(server, limit));
        let Some(originals) = originals.collect() else {
            return Ok(None);
        };
        Self::save(servers, originals).map(Some).ok_or(NotSaved)
    }

    fn save(servers: &mut [&mut RunningTarget], originals: Vec<Info>) -> Option<Vec<Self>> {
        let accesses: Vec<_> = servers.iter().map(|server| server.access.clone()).collect();
        let saved = at_once(&accesses, |access| {
            let control = Control::open(access).ok()?;
            control
                .with_reply_limit(SAVE_LIMIT)
                .ask::<()>(&["SAVE"])
                .ok()
        });
        saved.into_iter().collect::<Option<()>>()?;
        let keep = |(server, original): (&mut &mut RunningTarget, Info)| {
            let folder = temporary_folder().ok()?;
            fs::rename(
                spawned(server)?.folder().join(FILE),
                folder.path().join(FILE),
            )
            .ok()?;
            Some(Self { folder, original })
        };
        servers.iter_mut().zip(originals).map(keep).collect()
    }

    /// Restarts `server` with this data, and returns its INFO. After a failure, the server is of no further use.
    pub fn load_into(&self, server: &mut RunningTarget) -> Result<Info, TargetError> {
        if let Some(spawned) = spawned(server) {
            let file = spawned.folder().join(FILE);
            // If the old file stays, the link fails.
            let _ = fs::remove_file(&file);
            // A server replaces its RDB file and never changes it, so a link is as good as a copy.
            fs::hard_link(self.folder.path().join(FILE), file)
                .map_err(while_doing("linking a snapshot"))?;
            spawned.restart()?;
        }
        server.control = Control::open(&server.access)?;
        server.idle_memory_info()
    }
}
