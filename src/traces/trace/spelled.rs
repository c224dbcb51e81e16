//! Spells the rows of a table as commands, so that its reactions can be learned like those of a log.

use super::exchange::Exchange;
use super::operation::Kind;

/// The command for the last row.
#[derive(Debug, Default)]
pub(super) struct Spelled {
    words: Vec<Vec<u8>>,
    sizes: [Option<u32>; 1],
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
        let exchange = Exchange {
            sizes: &self.sizes,
            ..Exchange::default()
        };
        (&self.words, exchange)
    }
}
