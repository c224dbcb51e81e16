//! Spells the rows of a table as commands, so that its reactions can be learned like those of a log.

use super::exchange::{ErrorCode, Exchange, Outcome, Reply};
use super::operation::Kind;

/// The command for the last row.
#[derive(Debug, Default)]
pub(super) struct Spelled {
    words: Vec<Vec<u8>>,
    sizes: [Option<u32>; 1],
    /// Whether reads so far have had the size 0, and other sizes. If both occur, the size tells whether a read was a hit.
    has_read_sizes: [bool; 2],
}

impl Spelled {
    /// The value of a row without a size is empty.
    pub(super) fn of(
        &mut self,
        kind: Kind,
        key: Vec<u8>,
        size: Option<u32>,
        ttl_ms: Option<u64>,
    ) -> (&[Vec<u8>], Exchange<'_>) {
        let (name, options): (_, &[&str]) = match kind {
            Kind::Get => ("GET", &[]),
            Kind::Set => ("SET", &[]),
            Kind::Add => ("SET", &["NX"]),
            Kind::Replace => ("SET", &["XX"]),
            Kind::Append => ("SET", &["KEEPTTL"]),
            Kind::Update => ("SET", &["XX", "KEEPTTL"]),
            Kind::Delete => ("DEL", &[]),
            Kind::Incr => ("INCR", &[]),
            Kind::Expire => ("PEXPIRE", &[]),
        };
        let ttl = || ttl_ms.unwrap_or(0).to_string().into_bytes();
        self.words = vec![name.into(), key];
        self.words
            .extend((name == "SET").then(|| vec![b'1'; size.unwrap_or(0) as usize]));
        self.words
            .extend(options.iter().map(|option| option.as_bytes().to_vec()));
        match kind {
            Kind::Set | Kind::Add | Kind::Replace if ttl_ms > Some(0) => {
                self.words.extend([b"PX".into(), ttl()])
            }
            Kind::Expire => self.words.push(ttl()),
            _ => {}
        }
        self.sizes = [size.filter(|size| *size > 0)];
        let found = size.filter(|_| kind == Kind::Get);
        if let Some(size) = found {
            self.has_read_sizes[usize::from(size > 0)] = true;
        }
        let reply = |size: u32| Reply {
            outcome: if size > 0 {
                Outcome::Value
            } else {
                Outcome::Nil
            },
            bytes: size.into(),
            latency_ns: 0,
            number: None,
            error: ErrorCode::default(),
        };
        let exchange = Exchange {
            reply: found
                .filter(|_| self.has_read_sizes == [true; 2])
                .map(reply),
            sizes: &self.sizes,
            ..Exchange::default()
        };
        (&self.words, exchange)
    }
}
