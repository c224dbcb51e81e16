//! Writes the commands of memcached in each of its protocols, as `doc/protocol.txt` of memcached and its header `protocol_binary.h`
//! define them.

use std::io::Write as _;
use std::time::{SystemTime, UNIX_EPOCH};

use xxhash_rust::xxh3::xxh3_64;

use cachebench_model::plan::{Expiry, StoreMode};
use cachebench_traffic::phase::encode::append_number;

/// The maximum length of a key in memcached.
const KEY_BYTES_MAX: usize = 250;
/// A `#` and the hexadecimal digits of a hash.
const DIGEST_BYTES: usize = 17;
/// memcached reads a larger expiration time as a date: 30 days, in seconds.
const TTL_MAX_S: i64 = 30 * 24 * 3600;
/// A date in 1970, with which a key expires at once.
const EXPIRED: u32 = TTL_MAX_S as u32 + 1;

/// The first byte of a request in the binary protocol.
const REQUEST: u8 = 0x80;

/// The commands of the binary protocol.
pub(super) mod opcode {
    pub(in super::super) const GET: u8 = 0x00;
    pub(super) const SET: u8 = 0x01;
    pub(super) const ADD: u8 = 0x02;
    pub(super) const REPLACE: u8 = 0x03;
    pub(super) const DELETE: u8 = 0x04;
    pub(in super::super) const INCREMENT: u8 = 0x05;
    pub(in super::super) const DECREMENT: u8 = 0x06;
    pub(super) const FLUSH: u8 = 0x08;
    pub(super) const NOOP: u8 = 0x0a;
    pub(super) const APPEND: u8 = 0x0e;
    pub(in super::super) const STAT: u8 = 0x10;
    pub(super) const TOUCH: u8 = 0x1c;
    pub(in super::super) const GET_AND_TOUCH: u8 = 0x1d;
    pub(super) const SASL_AUTH: u8 = 0x21;
}

/// A protocol of memcached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// `mg`, `ms`, `md` and `ma`, in the form that they have since memcached 1.6.10.
    Meta,
    /// `get`, `set`, `delete` and the other classic commands.
    Text,
    /// The binary protocol, which memcached has deprecated.
    Binary,
}

impl Dialect {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Meta => "meta",
            Self::Text => "text",
            Self::Binary => "binary",
        }
    }
}

/// What a lookup wants to know about a key apart from its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Look {
    /// Whether it exists, without counting as an access.
    Presence,
    /// Whether it exists, as an access.
    Access,
    Length,
    TimeLeft,
}

/// Appends commands to `out`.
pub(super) struct Encoder<'a> {
    pub(super) dialect: Dialect,
    pub(super) out: &'a mut Vec<u8>,
}

impl Encoder<'_> {
    #[inline]
    pub(super) fn get(&mut self, key: &[u8], expiry: Expiry) {
        match (self.dialect, exptime(expiry)) {
            (Dialect::Meta, None) => self.on_key(b"mg ", key, b" v\r\n"),
            (Dialect::Text, None) => self.on_key(b"get ", key, b"\r\n"),
            (Dialect::Binary, None) => self.packet(opcode::GET, &[], key, &[]),
            (Dialect::Meta, Some(time)) => self.with_number(b"mg ", key, b" v T", time.into()),
            (Dialect::Text, Some(time)) => {
                self.raw(b"gat ");
                append_number(time.into(), self.out);
                self.on_key(b" ", key, b"\r\n");
            }
            (Dialect::Binary, Some(time)) => {
                self.packet(opcode::GET_AND_TOUCH, &time.to_be_bytes(), key, &[]);
            }
        }
    }

    /// Adds a key to a read of several keys, and returns the hash of the name under which the server has it.
    pub(super) fn get_one_of(&mut self, key: &[u8], is_first: bool, is_last: bool) -> u64 {
        if self.dialect != Dialect::Text {
            self.get(key, Expiry::Unchanged);
            return 0;
        }
        self.raw(if is_first { b"get " } else { b" " });
        let start = self.out.len();
        append_key(key, self.out);
        let hash = xxh3_64(self.out.get(start..).unwrap_or_default());
        if is_last {
            self.raw(b"\r\n");
        }
        hash
    }

    /// Only the meta protocol can look at a key without reading it.
    pub(super) fn look(&mut self, key: &[u8], look: Look) {
        match (self.dialect, look) {
            (Dialect::Meta, Look::Presence) => self.on_key(b"mg ", key, b" u\r\n"),
            (Dialect::Meta, Look::Access) => self.on_key(b"mg ", key, b"\r\n"),
            (Dialect::Meta, Look::Length) => self.on_key(b"mg ", key, b" s\r\n"),
            (Dialect::Meta, Look::TimeLeft) => self.on_key(b"mg ", key, b" t u\r\n"),
            (Dialect::Text | Dialect::Binary, _) => self.get(key, Expiry::Unchanged),
        }
    }

    #[inline]
    pub(super) fn store(&mut self, mode: StoreMode, key: &[u8], value: &[u8], expiry: Expiry) {
        let time = exptime(expiry).unwrap_or(0);
        let (flag, command, opcode): (&[u8], &[u8], _) = match mode {
            StoreMode::Set => (b"", b"set ", opcode::SET),
            StoreMode::Add => (b" ME", b"add ", opcode::ADD),
            StoreMode::Replace => (b" MR", b"replace ", opcode::REPLACE),
            StoreMode::Append => (b" MA", b"append ", opcode::APPEND),
        };
        match self.dialect {
            Dialect::Meta => {
                self.on_key(b"ms ", key, b" ");
                append_number(value.len() as u64, self.out);
                if time > 0 {
                    self.raw(b" T");
                    append_number(time.into(), self.out);
                }
                self.raw(flag);
            }
            Dialect::Text => {
                self.on_key(command, key, b" 0 ");
                append_number(time.into(), self.out);
                self.raw(b" ");
                append_number(value.len() as u64, self.out);
            }
            Dialect::Binary if mode == StoreMode::Append => {
                return self.packet(opcode, &[], key, value);
            }
            // The first four bytes are the flags of the client.
            Dialect::Binary => {
                return self.packet(opcode, &u64::from(time).to_be_bytes(), key, value);
            }
        }
        self.raw(b"\r\n");
        self.raw(value);
        self.raw(b"\r\n");
    }

    pub(super) fn delete(&mut self, key: &[u8]) {
        match self.dialect {
            Dialect::Meta => self.on_key(b"md ", key, b"\r\n"),
            Dialect::Text => self.on_key(b"delete ", key, b"\r\n"),
            Dialect::Binary => self.packet(opcode::DELETE, &[], key, &[]),
        }
    }

    pub(super) fn touch(&mut self, key: &[u8], expiry: Expiry) {
        let time = exptime(expiry).unwrap_or(0);
        match self.dialect {
            Dialect::Meta => self.with_number(b"mg ", key, b" T", time.into()),
            Dialect::Text => self.with_number(b"touch ", key, b" ", time.into()),
            Dialect::Binary => self.packet(opcode::TOUCH, &time.to_be_bytes(), key, &[]),
        }
    }

    /// Changes a counter. The text protocol does not create a missing one.
    pub(super) fn add(&mut self, key: &[u8], change: i64) {
        let (amount, initial) = (change.unsigned_abs(), change.max(0).unsigned_abs());
        match (self.dialect, change >= 0) {
            (Dialect::Meta, true) => {
                self.on_key(b"ma ", key, b" v N0 J");
                append_number(initial, self.out);
                self.raw(b" D");
                append_number(amount, self.out);
                self.raw(b"\r\n");
            }
            (Dialect::Meta, false) => self.with_number(b"ma ", key, b" v N0 MD D", amount),
            (Dialect::Text, true) => self.with_number(b"incr ", key, b" ", amount),
            (Dialect::Text, false) => self.with_number(b"decr ", key, b" ", amount),
            (Dialect::Binary, is_up) => {
                let mut extras = [0; 20];
                let numbers = [amount, initial].into_iter().flat_map(u64::to_be_bytes);
                (extras.iter_mut().zip(numbers)).for_each(|(place, byte)| *place = byte);
                let opcode = match is_up {
                    true => opcode::INCREMENT,
                    false => opcode::DECREMENT,
                };
                self.packet(opcode, &extras, key, &[]);
            }
        }
    }

    pub(super) fn flush(&mut self) {
        match self.dialect {
            Dialect::Meta | Dialect::Text => self.raw(b"flush_all\r\n"),
            Dialect::Binary => self.packet(opcode::FLUSH, &[], &[], &[]),
        }
    }

    pub(super) fn ping(&mut self) {
        match self.dialect {
            Dialect::Meta => self.raw(b"mn\r\n"),
            Dialect::Text => self.raw(b"version\r\n"),
            Dialect::Binary => self.packet(opcode::NOOP, &[], &[], &[]),
        }
    }

    /// Asks for a group of statistics, such as `slabs`, or for the general ones with an empty text.
    pub(super) fn stats(&mut self, group: &str) {
        match self.dialect {
            Dialect::Binary => self.packet(opcode::STAT, &[], group.as_bytes(), &[]),
            _ if group.is_empty() => self.raw(b"stats\r\n"),
            _ => self.on_key(b"stats ", group.as_bytes(), b"\r\n"),
        }
    }

    /// Logs in with SASL PLAIN in the binary protocol, and otherwise with the write that `--auth-file` expects.
    pub(super) fn login(&mut self, user: &[u8], password: &[u8]) {
        if self.dialect == Dialect::Binary {
            let login = [b"", user, password].join(&0);
            return self.packet(opcode::SASL_AUTH, &[], b"PLAIN", &login);
        }
        let mut text = Encoder {
            dialect: Dialect::Text,
            out: self.out,
        };
        let login = [user, password].join(&b' ');
        text.store(StoreMode::Set, b"cachebench:login", &login, Expiry::Never);
    }

    #[inline]
    pub(super) fn raw(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    #[inline]
    fn on_key(&mut self, before: &[u8], key: &[u8], after: &[u8]) {
        self.raw(before);
        append_key(key, self.out);
        self.raw(after);
    }

    fn with_number(&mut self, before: &[u8], key: &[u8], after: &[u8], number: u64) {
        self.on_key(before, key, after);
        append_number(number, self.out);
        self.raw(b"\r\n");
    }

    /// An empty `key` means that the command has none.
    fn packet(&mut self, opcode: u8, extras: &[u8], key: &[u8], value: &[u8]) {
        let key_bytes = match key.is_empty() || is_valid(key) {
            true => key.len(),
            false => (key.len() + DIGEST_BYTES).min(KEY_BYTES_MAX),
        };
        let body = (extras.len() + key_bytes + value.len()) as u32;
        self.raw(&[
            REQUEST,
            opcode,
            0,
            key_bytes as u8,
            extras.len() as u8,
            0,
            0,
            0,
        ]);
        self.raw(&body.to_be_bytes());
        self.raw(&[0; 12]);
        self.raw(extras);
        if key_bytes > 0 {
            append_key(key, self.out);
        }
        self.raw(value);
    }
}

#[inline]
fn is_allowed(byte: u8) -> bool {
    byte > b' ' && byte != 0x7f
}

#[inline]
fn is_valid(key: &[u8]) -> bool {
    // Without an early exit, the compiler tests many bytes at once.
    (1..=KEY_BYTES_MAX).contains(&key.len())
        && key.iter().fold(true, |all, byte| all & is_allowed(*byte))
}

/// A key that is too long, or has spaces or control characters, gets a name that memcached accepts. The name keeps the prefix of the
/// workload, and ends with a hash of the whole key, so that different keys stay different.
#[inline]
fn append_key(key: &[u8], out: &mut Vec<u8>) {
    if is_valid(key) {
        return out.extend_from_slice(key);
    }
    let start = key.iter().take(KEY_BYTES_MAX - DIGEST_BYTES);
    out.extend(start.map(|byte| if is_allowed(*byte) { *byte } else { b'_' }));
    // Writing to a vector does not fail.
    let _ = write!(out, "#{:016x}", xxh3_64(key));
}

/// The length of the name under which memcached stores `key`.
#[inline]
pub fn stored_key_bytes(key: &[u8]) -> u64 {
    match is_valid(key) {
        true => key.len() as u64,
        false => (key.len() + DIGEST_BYTES).min(KEY_BYTES_MAX) as u64,
    }
}

/// The expiration time as memcached takes it: 0 for never, whole seconds from now up to 30 days, and a date beyond that.
#[inline]
fn exptime(expiry: Expiry) -> Option<u32> {
    let seconds = |ms: i64| ms.saturating_add(999) / 1000;
    let date = match expiry {
        Expiry::Unchanged => return None,
        Expiry::Never => return Some(0),
        Expiry::AfterMs(..=0) => return Some(EXPIRED),
        Expiry::AfterMs(ms) if seconds(ms) <= TTL_MAX_S => return Some(seconds(ms) as u32),
        Expiry::AfterMs(ms) => unix_time().saturating_add(seconds(ms)),
        Expiry::AtMs(ms) => seconds(ms).max(EXPIRED.into()),
    };
    // A date has 31 bits. A later one would wrap around, and never is closer to it than the past.
    Some(i32::try_from(date).map_or(0, i32::unsigned_abs))
}

pub(super) fn unix_time() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs() as i64)
}
