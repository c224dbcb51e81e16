//! Converts recorded requests to what they mean for a cache: which keys they read, write or delete, and when these expire.

use crate::trace::replayed::recorded_ttl_ms;
use crate::trace::{Access, Action, Key, Kind, Request};
use cachebench_model::command_table::{Command, Flag, Miss};
use cachebench_model::plan::Effect;
use cachebench_traffic::belady::Use;
use cachebench_traffic::rng::mix;
use cachebench_workload::permission::keys_to_replay;

/// How a recorded request uses one of its keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyUse<'a> {
    /// The name of the key, or its number if the trace has no names.
    pub key: Key<'a>,
    /// A number that identifies the key in all databases of the trace.
    pub id: u64,
    /// Whether the request reads, writes or deletes the key. `None` if it changes only an existing key, which does not matter for
    /// the optimal hit ratio.
    pub used: Option<Use>,
    /// Whether the request writes the key only if the key does not exist, as `SET` with `NX` does.
    pub adds: bool,
    /// Size of the value in bytes; `None` if the trace does not contain it.
    pub value_bytes: Option<u32>,
    /// The TTL that the key has after the request, in milliseconds, or 0 if it does not expire. `None` if the request does not
    /// change the TTL. For a read, this is the TTL of a write that follows a miss.
    pub ttl_ms: Option<u64>,
}

impl<'a> KeyUse<'a> {
    /// The lookup with which a command such as GETDEL begins.
    fn as_read(self) -> Self {
        Self {
            used: Some(Use::Read),
            adds: false,
            value_bytes: None,
            ttl_ms: None,
            ..self
        }
    }

    /// Converts an operation on a single key.
    #[inline(always)]
    #[must_use]
    pub fn of(access: Access<'a>) -> Self {
        Self::hashed(access, number)
    }
}

impl<'a> KeyUse<'a> {
    /// Like [`Self::of`], but `hash` computes the id from the key's name.
    #[inline(always)]
    pub fn hashed(access: Access<'a>, hash: impl Fn(&[u8]) -> u64) -> Self {
        Self {
            key: access.key,
            id: match access.key {
                Key::Id(id) => mix(id),
                Key::Name(name) => hash(name),
            },
            used: used(access.kind),
            adds: access.kind == Kind::Add,
            value_bytes: access.size,
            ttl_ms: match access.kind {
                Kind::Append | Kind::Update | Kind::Incr | Kind::Delete => None,
                _ => Some(u64::from(access.ttl_s.unwrap_or(0)) * 1000),
            },
        }
    }
}

/// Calls `tell` for every key of `request`. Commands that are not replayed are ignored.
pub fn key_uses(request: &Request<'_>, tell: &mut impl FnMut(KeyUse<'_>)) {
    match request.action {
        Action::Access(access) => tell(KeyUse::of(access)),
        Action::Command(words) => {
            if let Some(keys) = keys_to_replay(words) {
                of_command(request.database, words, &keys, tell);
            }
        }
    }
}

fn of_command(database: u32, words: &[Vec<u8>], keys: &[usize], tell: &mut impl FnMut(KeyUse<'_>)) {
    let Some(command) = Command::of(words) else {
        return;
    };
    let is = |name: &str| command.name == name;
    let used = match command.effect.unwrap_or(Effect::Other) {
        Effect::Read | Effect::Search | Effect::ReadMany | Effect::Exists => Some(Use::Read),
        Effect::Write => Some(Use::Write),
        Effect::Other if command.has(Flag::Write) && !is("persist") => Some(Use::Write),
        Effect::Delete => Some(Use::Delete),
        Effect::Alter | Effect::Other => None,
    };
    let database = match database {
        0 => 0,
        number => mix(u64::from(number)),
    };
    let value_bytes = command.has(Flag::WholeValue).then(|| {
        // The TTL comes before the value.
        let distance = if command.in_ms.is_some() { 2 } else { 1 };
        value_bytes(words, keys, distance)
    });
    let ttl = recorded_ttl_ms(words);
    let has_option = |option: &str| {
        let mut options = words.iter().skip(command.ttl_option.unwrap_or(words.len()));
        options.any(|word| word.eq_ignore_ascii_case(option.as_bytes()))
    };
    let (used, ttl_ms) = match ttl {
        // A key whose TTL is not positive expires at once.
        None | Some(0) if is("expire") || is("pexpire") => (Some(Use::Delete), None),
        None if is("persist") => (used, Some(0)),
        ttl if is("set") && has_option("xx") => (None, ttl.or(Some(0))),
        None if is("set") && !has_option("keepttl") => (used, Some(0)),
        _ if used == Some(Use::Read) => (used, None),
        ttl => (used, ttl),
    };
    let lookup = command
        .lookup(words)
        .filter(|one| one.miss != Miss::Emptied);
    for (place, name) in keys
        .iter()
        .filter_map(|place| Some((place, words.get(*place)?)))
    {
        let one = KeyUse {
            key: Key::Name(name),
            id: number(name) ^ database,
            used,
            adds: command.has(Flag::IfAbsent) || is("set") && has_option("nx"),
            value_bytes,
            ttl_ms,
        };
        let looked_up = lookup.filter(|lookup| lookup.among(keys).binary_search(place).is_ok());
        let reads = looked_up.map_or(0, |lookup| lookup.times());
        for _ in u64::from(used == Some(Use::Read))..reads {
            tell(one.as_read());
        }
        tell(one);
        if is("getex") && (ttl.is_some() || has_option("persist")) {
            tell(KeyUse {
                used: None,
                ttl_ms: Some(ttl.unwrap_or(0)),
                ..one
            });
        }
    }
}

/// Returns the mean size of the values in a command, each of which is `distance` arguments after its key.
fn value_bytes(words: &[Vec<u8>], keys: &[usize], distance: usize) -> u32 {
    let values = keys.iter().filter_map(|key| words.get(key + distance));
    let bytes: usize = values.map(Vec::len).sum();
    u32::try_from(bytes / keys.len().max(1)).unwrap_or(u32::MAX)
}

#[inline(always)]
fn used(kind: Kind) -> Option<Use> {
    match kind {
        Kind::Get => Some(Use::Read),
        Kind::Set | Kind::Add | Kind::Append | Kind::Incr => Some(Use::Write),
        Kind::Delete => Some(Use::Delete),
        // These operations do not create a missing key.
        Kind::Replace | Kind::Update | Kind::Expire => None,
    }
}

/// Returns the FNV-1a hash of a key name, which serves as the number of the key.
#[must_use]
pub fn number(key: &[u8]) -> u64 {
    key.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
