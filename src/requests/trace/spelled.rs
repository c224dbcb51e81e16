//! Spells the rows of a table as commands, so that its reactions can be learned like those of a log.

use super::{Access, Action, Exchange, Key, Kind, Request};

/// The command for the last row.
#[derive(Debug, Default)]
pub(super) struct Spelled {
    words: Vec<Vec<u8>>,
    sizes: [Option<u32>; 1],
}

impl Spelled {
    /// The value of a row without a size is empty.
    pub(super) fn of(&mut self, at_ns: u64, access: Access<'_>) -> (Request<'_>, Exchange<'_>) {
        let (name, options): (_, &[&str]) = match access.kind {
            Kind::Get => ("GET", &[]),
            Kind::Set => ("SET", &[]),
            Kind::Add => ("SET", &["NX"]),
            Kind::Replace => ("SET", &["XX"]),
            Kind::Append => ("SET", &["KEEPTTL"]),
            Kind::Update => ("SET", &["XX", "KEEPTTL"]),
            Kind::Delete => ("DEL", &[]),
            Kind::Incr => ("INCR", &[]),
            Kind::Expire => ("EXPIRE", &[]),
        };
        let key = match access.key {
            Key::Name(name) => name.to_vec(),
            Key::Id(id) => id.to_string().into(),
        };
        let ttl = || access.ttl_s.unwrap_or(0).to_string().into_bytes();
        self.words = vec![name.into(), key];
        self.words
            .extend((name == "SET").then(|| vec![b'1'; access.size.unwrap_or(0) as usize]));
        self.words
            .extend(options.iter().map(|option| option.as_bytes().to_vec()));
        match access.kind {
            Kind::Set | Kind::Add | Kind::Replace if access.ttl_s > Some(0) => {
                self.words.extend([b"EX".into(), ttl()])
            }
            Kind::Expire => self.words.push(ttl()),
            _ => {}
        }
        self.sizes = [access.size.filter(|size| *size > 0)];
        let exchange = Exchange {
            sizes: &self.sizes,
            ..Exchange::default()
        };
        (Request::of(at_ns, Action::Command(&self.words)), exchange)
    }
}
