//! The connection for INFO, CONFIG and other administrative commands. The load uses other connections.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use tokio::runtime::Runtime;

use super::error::{CLOSED, WRONG_TYPE};
use super::error::{TargetError, while_doing};
use super::{held_leases, hidden_figures};
use cachebench_loadgen::Access;
use cachebench_loadgen::blocking::{Connection, ScannedKeys, Wanted};
use cachebench_loadgen::cluster::Map;
use cachebench_loadgen::info_fields::InfoFields;
use cachebench_loadgen::resp::value::{FromReply, Value};
use cachebench_loadgen::server_address::{LoginCommand, Peer};
use cachebench_model::PolicyKind;
use cachebench_support::threads;
use cachebench_traffic::phase::encode::append_command;

/// Time limit for the reply to an administrative command.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How often a command is sent if the server closes the connection.
const ATTEMPTS: u32 = 3;
/// Each takes a thread and a few open files.
const NODES_AT_ONCE: usize = 16;

/// The sections of INFO with the memory, the keys and the evictions.
pub(super) const SAMPLED_SECTIONS: [&str; 5] =
    ["memory", "stats", "keyspace", "cpu", "replication"];

/// An administrative connection. If the connection is lost, the next command opens a new one.
pub struct Control {
    access: Access,
    runtime: Runtime,
    /// The connection, or none after an error, because a late reply could be taken for that to the next command.
    connection: Option<Connection>,
    /// Commands after which the server closed the connection, as some proxies do with commands that they do not know.
    /// These commands are not sent again.
    closing: BTreeSet<String>,
    /// The map of a master with replicas. After a failover, commands go to its new master.
    followed: Option<Arc<Map>>,
    /// Whether the server has rejected INFO with several sections, as Redis 6 does. Each attempt
    /// would count as an error in its statistics.
    rejects_sections: bool,
    reply_limit: Duration,
    transferred_bytes: Arc<AtomicU64>,
}

impl Control {
    /// The section of INFO with the CPU times.
    pub(super) fn cpu_info(&mut self) -> Option<Info> {
        Some(Info::parse(&self.ask::<String>(&["INFO", "cpu"]).ok()?))
    }

    /// Connects to the server and checks that it answers.
    ///
    /// # Errors
    ///
    /// When the server cannot be reached or refuses the connection.
    pub fn open(access: &Access) -> Result<Self, TargetError> {
        let mut control = Self::without_ping(access)?;
        control.access.login_commands.push(ping());
        control.connection = Some(control.connect()?);
        Ok(control)
    }

    /// Returns a connection that the first command opens. A replica that is loading the data of its new master rejects PING, but accepts
    /// CONFIG and INFO.
    pub(super) fn without_ping(access: &Access) -> Result<Self, TargetError> {
        let runtime = threads::runtime().map_err(while_doing("starting a thread"))?;
        let mut access = access.clone();
        let followed = access.master().and_then(|master| {
            access.peer = master;
            access.cluster.take()
        });
        Ok(Self {
            access,
            runtime,
            connection: None,
            closing: BTreeSet::new(),
            followed,
            rejects_sections: false,
            reply_limit: TIMEOUT,
            transferred_bytes: Arc::default(),
        })
    }

    /// Opens further connections as [`Self::without_ping`] does.
    pub(super) fn skip_ping(&mut self) {
        self.access
            .login_commands
            .retain(|command| *command != ping());
    }

    /// Returns the server that has got the last command.
    pub(super) fn peer(&self) -> &Peer {
        &self.access.peer
    }

    /// Sends all further commands to `peer`, if this connection has followed failovers so far.
    pub(super) fn stay_at(&mut self, peer: &Peer) {
        if self.followed.take().is_some() {
            self.move_to(peer.clone());
        }
    }

    fn move_to(&mut self, peer: Peer) {
        if peer != self.access.peer {
            (self.access.peer, self.connection) = (peer, None);
        }
    }

    fn connect(&self) -> Result<Connection, TargetError> {
        Ok(Connection::open(&self.runtime, &self.access)?)
    }

    /// Lets the next command open a new connection if this one leads to a replica. After a failover, that reaches the new master.
    pub(super) fn leave_replica(&mut self) {
        if self.info().is_ok_and(|info| info.text("role") == "slave") {
            self.connection = None;
        }
    }

    /// Sends a command to the server and returns its reply. If the connection is lost, opens a new one and sends the
    /// command again.
    ///
    /// # Errors
    ///
    /// When the server replies with an error or does not reply.
    pub fn ask<T: FromReply>(&mut self, words: &[&str]) -> Result<T, TargetError> {
        let bytes: Vec<_> = words.iter().map(|word| word.as_bytes()).collect();
        self.send(&bytes, &words.join(" "))
    }

    /// Like [`Self::ask`], for a command with binary arguments. Error messages contain `name` instead of the command.
    ///
    /// # Errors
    ///
    /// When the server replies with an error or does not reply.
    pub fn send<T: FromReply>(&mut self, words: &[&[u8]], name: &str) -> Result<T, TargetError> {
        let reply = self.reply(words, name)?;
        T::from_reply(reply).ok_or_else(|| rejected(name, WRONG_TYPE))
    }

    fn reply(&mut self, words: &[&[u8]], name: &str) -> Result<Value, TargetError> {
        let verb = name.split(' ').next().unwrap_or(name);
        if self.closing.contains(verb) {
            return Err(rejected(name, CLOSED));
        }
        let mut request = Vec::new();
        append_command(words, &mut request);
        for _ in 0..ATTEMPTS {
            match self.exchange(&request, 1, Wanted::All, name) {
                Err(TargetError::Gone { source, .. }) if is_closed(&source) => {}
                replies => return Ok(replies?.pop().unwrap_or(Value::Nil)),
            }
        }
        // A new connection is checked with PING, so if the server answers that, the command made it close the others.
        self.connection = Some(self.connect()?);
        self.closing.insert(verb.to_owned());
        Err(rejected(name, CLOSED))
    }

    /// Sends several commands at once and returns their replies in the same order. Error replies are among them, since
    /// one rejected command does not make the other replies useless. Error messages contain `name` instead of the
    /// commands.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn pipeline(
        &mut self,
        commands: &[Vec<&[u8]>],
        name: &str,
    ) -> Result<Vec<Value>, TargetError> {
        let mut requests = Vec::new();
        for command in commands {
            append_command(command, &mut requests);
        }
        for _ in 1..ATTEMPTS {
            match self.replies(&requests, commands.len(), Wanted::All, name) {
                Err(TargetError::Gone { source, .. }) if is_closed(&source) => {}
                replies => return replies,
            }
        }
        self.replies(&requests, commands.len(), Wanted::All, name)
    }

    /// Sends encoded commands and returns their replies, or the first error among them.
    fn exchange(
        &mut self,
        requests: &[u8],
        count: usize,
        wanted: Wanted,
        name: &str,
    ) -> Result<Vec<Value>, TargetError> {
        let mut replies = self.replies(requests, count, wanted, name)?;
        // The host name may stand for a new master by now, or the token of this connection may have expired.
        let is_outdated =
            |error: &str| error.starts_with("READONLY") || error.starts_with("NOAUTH");
        if replies.iter().filter_map(error_text).any(is_outdated) {
            self.connection = None;
            replies = self.replies(requests, count, wanted, name)?;
        }
        match replies.iter().find_map(error_text) {
            Some(error) => Err(rejected(name, error)),
            None => Ok(replies),
        }
    }

    /// Sends encoded commands and returns their replies, which may be errors.
    fn replies(
        &mut self,
        requests: &[u8],
        count: usize,
        wanted: Wanted,
        name: &str,
    ) -> Result<Vec<Value>, TargetError> {
        if let Some(master) = self.followed.as_ref().and_then(|map| map.master()) {
            self.move_to(master);
        }
        let mut connection = match self.connection.take().filter(|open| !open.is_outdated()) {
            Some(connection) => connection,
            None => self.connect()?,
        };
        let replies = connection.exchange(&self.runtime, self.reply_limit, requests, count, wanted);
        let replies = replies.map_err(|source| TargetError::Gone {
            command: name.to_owned(),
            source,
        })?;
        let bytes = requests.len() + std::mem::take(&mut connection.reply_bytes);
        self.transferred_bytes
            .fetch_add(bytes as u64, Ordering::Relaxed);
        self.connection = Some(connection);
        Ok(replies)
    }

    /// Deletes `keys` except `kept` with one DEL command each, because in a cluster they may be in different slots. If `is_cluster`
    /// is set, ASKING is sent before each command if the server has it, because a slot may be migrating to this node.
    ///
    /// # Errors
    ///
    /// When the server replies with an error or does not reply.
    pub(super) fn remove(
        &mut self,
        keys: ScannedKeys,
        kept: &[u8],
        is_cluster: bool,
    ) -> Result<(), TargetError> {
        let asks = is_cluster && !keys.is_empty() && self.ask::<()>(&["ASKING"]).is_ok();
        let (requests, count) = keys.into_deletions(kept, asks);
        self.exchange(&requests, count, Wanted::Errors, "DEL")
            .map(drop)
    }

    /// Returns the sections of INFO that are sampled during a run. Some servers accept only one section per command,
    /// and then all sections are read. The result is empty if the server does not know INFO or does not allow it for
    /// this user.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn sampled_info(&mut self) -> Result<Info, TargetError> {
        match self.info_sections(&SAMPLED_SECTIONS, &[]) {
            Ok(text) => Ok(self.read(&text)),
            Err(TargetError::Command { .. }) => Ok(Info::default()),
            Err(error) => Err(error),
        }
    }

    /// Returns the text of these `sections` of INFO. A server that accepts only one section is asked for `instead`.
    pub(super) fn info_sections(
        &mut self,
        sections: &[&str],
        instead: &[&str],
    ) -> Result<String, TargetError> {
        if !self.rejects_sections {
            match self.ask(&[&["INFO"], sections].concat()) {
                // During a long script, the server rejects every command.
                Err(TargetError::Command { reply, .. }) if !reply.starts_with("BUSY") => {
                    self.rejects_sections = true
                }
                result => return result,
            }
        }
        self.ask(&[&["INFO"], instead].concat())
    }

    /// Sends INFO and returns all fields of the reply. The result is empty if the server does not know INFO or does not
    /// allow it for this user.
    ///
    /// # Errors
    ///
    /// When the server does not reply.
    pub fn info(&mut self) -> Result<Info, TargetError> {
        match self.ask::<String>(&["INFO"]) {
            Ok(text) => Ok(self.read(&text)),
            // The load does not need INFO, so an error reply to INFO is no failure. Code that needs an INFO field
            // checks whether the field exists.
            Err(TargetError::Command { .. }) => Ok(Info::default()),
            Err(error) => Err(error),
        }
    }

    /// Parses an INFO reply and subtracts the lease keys of this process from the key counts.
    pub(super) fn read(&self, text: &str) -> Info {
        let mut info = Info::parse(text);
        for database in held_leases::databases_on(&self.access.peer) {
            info.leave_out_key(database);
        }
        info
    }

    /// Returns the names and values of the server's configuration directives that match the glob `pattern`.
    ///
    /// # Errors
    ///
    /// When the server does not reply or does not allow CONFIG GET.
    pub fn configuration(
        &mut self,
        pattern: &str,
    ) -> Result<BTreeMap<String, String>, TargetError> {
        self.ask(&["CONFIG", "GET", pattern])
    }

    /// Changes a configuration directive of the server with CONFIG SET.
    ///
    /// # Errors
    ///
    /// When the server replies with an error.
    pub fn configure(&mut self, name: &str, value: &str) -> Result<(), TargetError> {
        self.ask(&["CONFIG", "SET", name, value])
    }
}

impl Control {
    pub fn with_reply_limit(self, reply_limit: Duration) -> Self {
        Self {
            reply_limit,
            ..self
        }
    }

    /// Adds the bytes of all further commands and replies to a counter.
    pub fn counting(self, transferred_bytes: Arc<AtomicU64>) -> Self {
        Self {
            transferred_bytes,
            ..self
        }
    }
}

/// Calls `ask` for all `nodes` at the same time, so that their round trips do not add up. The results are in the same order.
pub(super) fn at_once<T: Send>(nodes: &[Access], ask: impl Fn(&Access) -> T + Sync) -> Vec<T> {
    let ask = &ask;
    let together = |nodes: &[Access]| -> Vec<T> {
        if let [only] = nodes {
            return vec![ask(only)];
        }
        thread::scope(|scope| {
            let start = |node| thread::Builder::new().spawn_scoped(scope, move || ask(node));
            let threads: Vec<_> = nodes.iter().map(start).collect();
            let results = threads
                .into_iter()
                .zip(nodes)
                .map(|(thread, node)| match thread {
                    Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
                    Err(_) => ask(node),
                });
            results.collect()
        })
    };
    nodes.chunks(NODES_AT_ONCE).flat_map(together).collect()
}

fn ping() -> LoginCommand {
    LoginCommand::required(&["PING"])
}

/// Whether the server has closed the connection, so that the command can be sent on a new one.
fn is_closed(error: &io::Error) -> bool {
    use io::ErrorKind::{FileTooLarge, InvalidData, TimedOut};
    !matches!(error.kind(), TimedOut | InvalidData | FileTooLarge)
}

fn error_text(reply: &Value) -> Option<&str> {
    match reply {
        Value::Error(text) => Some(text),
        _ => None,
    }
}

pub(super) fn rejected(command: &str, reply: &str) -> TargetError {
    TargetError::Command {
        command: command.to_owned(),
        reply: reply.to_owned(),
    }
}

impl std::fmt::Debug for Control {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Control").finish_non_exhaustive()
    }
}

/// The fields of an INFO reply.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Info(InfoFields);

impl Info {
    /// Parses an INFO reply, which has lines of the form `name:value`. Figures that hosted services fake are left out.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut fields = InfoFields::parse(text);
        hidden_figures::correct(&mut fields);
        Self(fields)
    }

    /// Returns the value of the INFO field `name`, or an empty string if the field is missing.
    #[must_use]
    pub fn text(&self, name: &str) -> &str {
        self.0.get(name).unwrap_or_default()
    }

    /// Whether the INFO reply contains the field `name`.
    #[must_use]
    pub fn has_field(&self, name: &str) -> bool {
        self.0.get(name).is_some()
    }

    /// Whether there are no fields, because the server does not know INFO or does not allow it for this user.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the server reports in INFO how many keys it has. A server that reports `used_memory` does, but omits
    /// databases without keys.
    #[must_use]
    pub fn reports_keys(&self) -> bool {
        self.has_field("used_memory")
            || self
                .0
                .matching("db", "")
                .iter()
                .any(|(name, _)| is_database(name))
    }

    /// Whether the INFO reply contains `used_memory` and `evicted_keys`, which every sample needs.
    #[must_use]
    pub(crate) fn reports_memory(&self) -> bool {
        self.has_field("used_memory") && self.has_field("evicted_keys")
    }

    /// Returns the value of the INFO field `name` as an integer, or 0 if the field is missing.
    #[must_use]
    pub fn count(&self, name: &str) -> u64 {
        self.text(name).parse().unwrap_or(0)
    }

    /// Returns the number of keys in all databases together, as reported by INFO.
    #[must_use]
    pub fn keys(&self) -> u64 {
        self.keys_where(|_| true)
    }

    /// Returns the number of keys in all databases except `database`, as reported by INFO.
    #[must_use]
    pub fn keys_beside(&self, database: u32) -> u64 {
        let own = format!("db{database}");
        self.keys_where(|name| name != own)
    }

    /// Returns a count such as `keys` or `expires` from the line of a database.
    pub(super) fn of_database(&self, database: u32, name: &str) -> u64 {
        let mut counts = self.text(&format!("db{database}")).split(',');
        let count = counts.find_map(|count| count.strip_prefix(name)?.strip_prefix('='));
        count
            .and_then(|count| count.parse::<u32>().ok())
            .map_or(0, u64::from)
    }

    /// Subtracts one from the key count of `database`, so that a lease key of cachebench does not count.
    pub(super) fn leave_out_key(&mut self, database: u32) {
        let name = format!("db{database}");
        let Some(told) = self.0.get(&name) else {
            return;
        };
        let (count, rest) = told.split_once(',').unwrap_or((told, ""));
        let count = count.strip_prefix("keys=").map(str::parse::<u64>);
        if let Some(Ok(count)) = count {
            let less = format!("keys={},{rest}", count.saturating_sub(1));
            self.0.set(&name, &less);
        }
    }

    fn keys_where(&self, counts: impl Fn(&str) -> bool) -> u64 {
        let databases = self
            .0
            .matching("db", "")
            .into_iter()
            .filter(|(name, _)| is_database(name) && counts(name));
        let keys = databases.filter_map(|(_, value)| {
            value
                .strip_prefix("keys=")?
                .split(',')
                .next()?
                .parse::<u64>()
                .ok()
        });
        keys.sum()
    }

    /// Whether the server evicts keys when it reaches its memory limit.
    #[must_use]
    pub fn evicts(&self) -> bool {
        self.count("maxmemory") > 0
            && !PolicyKind::of(self.text("maxmemory_policy")).evicts_nothing()
    }

    /// Returns the server's CPU time (user and system) in seconds, or `None` if the server does not report it.
    #[must_use]
    pub fn cpu_s(&self) -> Option<f64> {
        let seconds = |name| self.text(name).parse::<f64>().ok();
        // Redis Cloud always shows 0.
        Some(seconds("used_cpu_sys")? + seconds("used_cpu_user")?).filter(|sum| *sum > 0.0)
    }
}

impl Info {
    /// Returns the values of the fields whose names end with `suffix`.
    pub fn values_ending(&self, suffix: &str) -> impl Iterator<Item = &str> {
        self.0
            .matching("", suffix)
            .into_iter()
            .map(|(_, value)| value)
    }

    /// Returns the number of keys with a TTL in all databases together.
    pub fn keys_with_ttl(&self) -> u64 {
        let databases = self
            .0
            .matching("db", "")
            .into_iter()
            .filter_map(|(name, _)| name.strip_prefix("db")?.parse().ok());
        databases
            .map(|number| self.of_database(number, "expires"))
            .sum()
    }

    /// Whether the server runs in cluster mode.
    pub fn is_cluster_node(&self) -> bool {
        self.count("cluster_enabled") == 1
    }
}

fn is_database(name: &str) -> bool {
    name.strip_prefix("db")
        .is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn info_replies_are_parsed() {
        let info = Info::parse(
            "# Memory\r\nused_memory:1048576\r\n# CPU\r\nused_cpu_sys:1.25\r\nused_cpu_user:0.75\r\n# Keyspace\r\n\
             db0:keys=10,expires=0,avg_ttl=0\r\ndb12:keys=5,expires=1,avg_ttl=7\r\ndbx:keys=9\r\n",
        );
        assert_eq!(
            (info.count("used_memory"), info.keys(), info.cpu_s()),
            (1_048_576, 15, Some(2.0))
        );
        assert_eq!((info.keys_beside(0), info.keys_beside(1)), (5, 15));
        let mut less = info.clone();
        less.leave_out_key(12);
        less.leave_out_key(3);
        assert_eq!(less.keys(), 14);
        assert_eq!((info.text("absent"), info.count("absent")), ("", 0));
        assert!(info.has_field("used_memory") && info.reports_keys() && !info.reports_memory());
        let nothing = Info::default();
        assert!(!nothing.reports_keys() && nothing.cpu_s().is_none());
    }
}
