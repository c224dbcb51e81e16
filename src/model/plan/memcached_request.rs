//! Which commands of Redis have a counterpart in memcached, and what they ask it to do. The check of a workload, the replay of a log
//! and the connection to memcached all ask here.

/// No command that memcached has a counterpart of has a longer name.
const NAME_BYTES_MAX: usize = 12;

/// A command of Redis in the terms of memcached. `I` iterates over keys, or over keys and values in turn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemcachedRequest<'a, I> {
    Get(&'a [u8], Expiry),
    GetMany(I),
    Store(Store<'a>),
    StoreMany(I),
    Append(&'a [u8], &'a [u8]),
    /// Adds a number, which may be negative, to a counter.
    Add(&'a [u8], i64),
    Delete(I),
    Exists(I),
    /// Counts as an access to the keys, without reading their values.
    Touch(I),
    Length(&'a [u8]),
    Expire(&'a [u8], Expiry),
    /// Asks for the TTL, in this number of units per second.
    TimeLeft(&'a [u8], u64),
    GetAndDelete(&'a [u8]),
    GetAndSet(&'a [u8], &'a [u8]),
    Flush,
    Ping,
}

/// A write of a whole value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Store<'a> {
    pub key: &'a [u8],
    pub value: &'a [u8],
    pub mode: StoreMode,
    pub expiry: Expiry,
    /// Whether the reply is 1 or 0, as for SETNX, instead of OK or nil.
    pub is_counted: bool,
}

/// The storage commands of memcached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreMode {
    Set,
    Add,
    Replace,
    Append,
}

/// When a key expires after a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiry {
    Unchanged,
    Never,
    AfterMs(i64),
    /// In milliseconds since 1970.
    AtMs(i64),
}

impl<'a, I: ExactSizeIterator<Item = &'a [u8]>> MemcachedRequest<'a, I> {
    /// Reads the name and the arguments of a command. The result is none if memcached cannot do what the command does.
    #[inline]
    pub fn of(mut words: I) -> Option<Self> {
        let mut lower = [0; NAME_BYTES_MAX];
        let name = lowercase(words.next()?, &mut lower)?;
        match (name, words.len()) {
            (b"get", 1) => Some(Self::Get(words.next()?, Expiry::Unchanged)),
            (b"set", 2..) => Store::with_options(words).map(Self::Store),
            (b"mget", 1..) => Some(Self::GetMany(words)),
            (b"mset", count @ 2..) if count.is_multiple_of(2) => Some(Self::StoreMany(words)),
            (b"del" | b"unlink", 1..) => Some(Self::Delete(words)),
            (b"exists", 1..) => Some(Self::Exists(words)),
            (b"touch", 1..) => Some(Self::Touch(words)),
            (b"flushdb" | b"flushall", 0 | 1) => Some(Self::Flush),
            (b"ping", 0) => Some(Self::Ping),
            (_, 1..=3) => Self::on_key(name, words.next()?, (words.next(), words.next())),
            _ => None,
        }
    }

    fn on_key(
        name: &[u8],
        key: &'a [u8],
        arguments: (Option<&'a [u8]>, Option<&'a [u8]>),
    ) -> Option<Self> {
        let store = |value, mode, expiry| {
            Self::Store(Store {
                key,
                value,
                mode,
                expiry,
                is_counted: mode == StoreMode::Add,
            })
        };
        let expire = |option: &[u8], time| Some(Self::Expire(key, Expiry::of(option, time)?));
        Some(match (name, arguments) {
            (b"incr", (None, _)) => Self::Add(key, 1),
            (b"decr", (None, _)) => Self::Add(key, -1),
            (b"incrby", (Some(by), None)) => Self::Add(key, number(by)?),
            (b"decrby", (Some(by), None)) => Self::Add(key, number(by)?.checked_neg()?),
            (b"append", (Some(value), None)) => Self::Append(key, value),
            (b"strlen", (None, _)) => Self::Length(key),
            (b"setnx", (Some(value), None)) => store(value, StoreMode::Add, Expiry::Never),
            (b"setex", (Some(ttl), Some(value))) => {
                store(value, StoreMode::Set, Expiry::of(b"ex", ttl)?)
            }
            (b"psetex", (Some(ttl), Some(value))) => {
                store(value, StoreMode::Set, Expiry::of(b"px", ttl)?)
            }
            (b"expire", (Some(time), None)) => expire(b"ex", time)?,
            (b"pexpire", (Some(time), None)) => expire(b"px", time)?,
            (b"expireat", (Some(time), None)) => expire(b"exat", time)?,
            (b"pexpireat", (Some(time), None)) => expire(b"pxat", time)?,
            (b"persist", (None, _)) => Self::Expire(key, Expiry::Never),
            (b"ttl", (None, _)) => Self::TimeLeft(key, 1),
            (b"pttl", (None, _)) => Self::TimeLeft(key, 1000),
            (b"getex", (None, _)) => Self::Get(key, Expiry::Unchanged),
            (b"getex", (Some(option), None)) if option.eq_ignore_ascii_case(b"persist") => {
                Self::Get(key, Expiry::Never)
            }
            (b"getex", (Some(option), Some(time))) => Self::Get(key, Expiry::of(option, time)?),
            (b"getdel", (None, _)) => Self::GetAndDelete(key),
            (b"getset", (Some(value), None)) => Self::GetAndSet(key, value),
            _ => return None,
        })
    }

    /// Whether every protocol of memcached gives the request the effect that it has in Redis. The others come close enough for the
    /// replay of a trace: memcached cannot read and change a key in one step, or write a value without setting its TTL.
    pub(crate) fn is_exact(&self) -> bool {
        match self {
            Self::Store(store) => store.expiry != Expiry::Unchanged,
            Self::TimeLeft(..) | Self::GetAndDelete(_) | Self::GetAndSet(..) => false,
            _ => true,
        }
    }
}

impl<'a> Store<'a> {
    /// Reads the arguments of SET.
    #[inline]
    fn with_options(mut words: impl Iterator<Item = &'a [u8]>) -> Option<Self> {
        let mut store = Self {
            key: words.next()?,
            value: words.next()?,
            mode: StoreMode::Set,
            expiry: Expiry::Never,
            is_counted: false,
        };
        while let Some(option) = words.next() {
            match lowercase(option, &mut [0; NAME_BYTES_MAX])? {
                b"nx" => store.mode = StoreMode::Add,
                b"xx" => store.mode = StoreMode::Replace,
                b"keepttl" => store.expiry = Expiry::Unchanged,
                _ => store.expiry = Expiry::of(option, words.next()?)?,
            }
        }
        Some(store)
    }
}

impl Expiry {
    /// Reads an option such as `EX 60`.
    fn of(option: &[u8], time: &[u8]) -> Option<Self> {
        let time = number(time)?;
        match lowercase(option, &mut [0; NAME_BYTES_MAX])? {
            b"ex" => Some(Self::AfterMs(time.saturating_mul(1000))),
            b"px" => Some(Self::AfterMs(time)),
            b"exat" => Some(Self::AtMs(time.saturating_mul(1000))),
            b"pxat" => Some(Self::AtMs(time)),
            _ => None,
        }
    }
}

#[inline]
fn lowercase<'a>(word: &[u8], buffer: &'a mut [u8; NAME_BYTES_MAX]) -> Option<&'a [u8]> {
    let lower = buffer.get_mut(..word.len())?;
    for (place, byte) in lower.iter_mut().zip(word) {
        *place = byte.to_ascii_lowercase();
    }
    Some(lower)
}

fn number(word: &[u8]) -> Option<i64> {
    std::str::from_utf8(word).ok()?.parse().ok()
}
