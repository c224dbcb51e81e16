//! Counts the keys of an external server that a run must not lose.

use std::collections::VecDeque;
use std::ops::Range;

use super::admin_connection::{Control, Info, rejected};
use super::error::TargetError;
use super::{lease, memcached};
use cachebench_loadgen::Access;
use cachebench_loadgen::resp::value::{FromReply as _, Value};
use cachebench_model::plan::{Endpoint, Plan};
use cachebench_workload::permission::prefix_of;

/// Number of databases in which keys are counted with DBSIZE, if the server does not report key counts in INFO.
const DATABASES: u32 = 1024;
/// The rest of the usual 16 databases, and the first one that does not exist.
const DATABASES_TOGETHER: u32 = 15;
/// Once a key of others is found, SCAN looks at no more than this many, because the rest only changes a number in a message.
const LOOKED_AT_MAX: u64 = 10_000;

/// Which keys of a server are at a run's disposal.
#[derive(Debug, Clone)]
pub(super) enum Own {
    Nothing,
    /// The run may empty this database.
    Database(u32),
    /// Earlier runs of the workload may have left keys with a prefix in this database.
    Prefix(u32, String),
}

impl Own {
    pub(super) fn of(plan: &Plan, endpoint: &Endpoint) -> Self {
        match endpoint.allow_flush {
            _ if plan.reads_existing_keys() => Self::Nothing,
            true => Self::Database(endpoint.database),
            false => Self::Prefix(endpoint.database, prefix_of(plan)),
        }
    }
}

/// Returns the number of keys on `node` that are not the run's `own`, or none if the server does not tell. `trusts_info` says whether
/// `info` is known to be that of the server itself, and not that of a proxy.
pub(super) fn count(
    (node, control): (&Access, &mut Control),
    (info, trusts_info): (&Info, bool),
    own: &Own,
) -> Result<Option<u64>, TargetError> {
    let beside = |left_out: Option<u32>| {
        let listed = left_out.map_or_else(|| info.keys(), |database| info.keys_beside(database));
        Ok::<_, TargetError>(match trusts_info && info.reports_keys() {
            _ if node.wire().is_memcached() => {
                (info.has_field("db0") || left_out.is_some()).then_some(listed)
            }
            true if listed > 0 => Some(listed),
            // Some servers leave the keys out of INFO, or count them only now and then.
            true => in_each_database(node, left_out)?.or(Some(0)),
            // The INFO of a proxy may describe the proxy itself, so only DBSIZE proves that there are no keys.
            false => in_each_database(node, left_out)?.max((listed > 0).then_some(listed)),
        })
    };
    let (database, prefix) = match own {
        Own::Nothing => return beside(None),
        Own::Database(database) => return beside(Some(*database)),
        Own::Prefix(database, prefix) => (*database, prefix),
    };
    let all = beside(None)?;
    let Some(most @ 1..) = all else {
        return Ok(all);
    };
    let listable = match node.wire().is_memcached() {
        true => memcached::check_listing(control),
        false => Ok(()),
    };
    match listable.and_then(|()| scan(control, prefix)) {
        // Counters also include keys that have expired, which SCAN leaves out.
        Ok(Scanned::All { others }) => {
            Ok(beside(Some(database))?.map(|elsewhere| elsewhere + others))
        }
        Ok(Scanned::Some { own }) => Ok(Some(most.saturating_sub(own).max(1))),
        Err(TargetError::Command { .. }) => Ok(all),
        Err(error) => Err(error),
    }
}

enum Scanned {
    All {
        others: u64,
    },
    /// There are keys of others, and at least so many of the run's own.
    Some {
        own: u64,
    },
}

fn scan(control: &mut Control, prefix: &str) -> Result<Scanned, TargetError> {
    let is_own =
        |key: &&Vec<u8>| key.starts_with(prefix.as_bytes()) || *key == lease::SETTINGS.as_bytes();
    let (mut cursor, mut own, mut others) = ("0".to_owned(), 0, 0);
    loop {
        let scan = ["SCAN", &cursor, "MATCH", "*", "COUNT", "1000"];
        let (next, keys): (String, Vec<Vec<u8>>) = control.ask(&scan)?;
        let found = keys.iter().filter(is_own).count() as u64;
        (own, others) = (own + found, others + keys.len() as u64 - found);
        if next == "0" {
            return Ok(Scanned::All { others });
        }
        if others > 0 && own + others >= LOOKED_AT_MAX {
            return Ok(Scanned::Some { own });
        }
        cursor = next;
    }
}

/// Counts the keys with DBSIZE in every database. Returns `None` if the user may not send this command.
fn in_each_database(node: &Access, given_up: Option<u32>) -> Result<Option<u64>, TargetError> {
    // SELECT changes the database of a connection, so this function opens its own connection.
    let mut control = Control::open(node)?;
    let mut others = 0_u64;
    let mut replies = VecDeque::new();
    for database in 0..DATABASES {
        // A proxy may close the connection after SELECT. A server that has a second database is asked for the next ones together.
        if database >= 2 && replies.is_empty() {
            replies = ask_for_sizes(&mut control, database..database + DATABASES_TOGETHER)?.into();
        }
        let mut ask = |words: &[&str]| match replies.pop_front() {
            Some(Value::Error(reply)) => Err(rejected(&words.join(" "), &reply)),
            Some(reply) => Ok(reply),
            None => control.ask::<Value>(words),
        };
        match ask(&["SELECT", &database.to_string()]) {
            Ok(_) => {}
            // Some servers in cluster mode reject even SELECT 0, although they have this database.
            Err(TargetError::Command { .. }) if database == 0 => {}
            // This user has no permission for SELECT, so the keys in other databases cannot be counted.
            Err(error) if error.code() == Some("NOPERM") => return Ok(None),
            Err(TargetError::Command { .. }) => break,
            Err(error) => return Err(error),
        }
        match ask(&["DBSIZE"]).map(u64::from_reply) {
            Ok(Some(_)) if given_up == Some(database) => {}
            Ok(Some(keys)) => others += keys.saturating_sub(lease::count_on(&node.peer, database)),
            Ok(None) | Err(TargetError::Command { .. }) => return Ok(None),
            Err(error) => return Err(error),
        }
    }
    Ok(Some(others))
}

/// Returns the replies to SELECT and DBSIZE for each of the `databases`.
fn ask_for_sizes(control: &mut Control, databases: Range<u32>) -> Result<Vec<Value>, TargetError> {
    let numbers: Vec<String> = databases.map(|database| database.to_string()).collect();
    let pairs = numbers
        .iter()
        .flat_map(|number| [vec![&b"SELECT"[..], number.as_bytes()], vec![b"DBSIZE"]]);
    control.pipeline(&pairs.collect::<Vec<_>>(), "DBSIZE")
}
