//! Turns a request and its reply into the changes of a journal.

use super::recorder::{Form, Outcome, Request};
use super::{Act, Cell, Change, Content, Journal, Span, number};
use crate::resp::scan::Reply;
use cachebench_model::command_table::{Command, Flag, KeyType, Write};

/// More elements than any key has.
const ALL: f64 = 1e15;
const LIST: Cell = Cell::Size(KeyType::List);

struct Entry<'a> {
    request: &'a Request,
    outcome: Option<Outcome>,
    journal: &'a mut Journal,
    /// The index of the key among the words, and its number.
    key: (usize, u64),
    is_certain: bool,
}

pub(super) fn enter(
    form: &Form,
    request: &Request,
    outcome: Option<Outcome>,
    journal: &mut Journal,
) {
    for (place, index) in form.keys.iter().enumerate() {
        let number = request.keys.get(place).or(request.keys.first());
        let mut entry = Entry {
            request,
            outcome,
            journal,
            key: (*index, number.copied().unwrap_or(0)),
            is_certain: outcome.is_some(),
        };
        let known = form
            .write
            .and_then(|(command, write)| entry.write(command, write));
        if known.is_none() {
            entry.note(Cell::Key, Act::Unknown);
        }
    }
}

impl Entry<'_> {
    /// Returns `None` if the effect of these arguments is unknown.
    fn write(&mut self, command: &Command, write: Write) -> Option<()> {
        let words = self.request.count();
        // A client library may have sent a request twice, so a refusal does not prove that it had no effect.
        self.is_certain &= !(command.has(Flag::IfAbsent) && self.is_empty());
        match write {
            Write::Store => self.store(command)?,
            Write::Delete => self.note(Cell::Key, Act::Replace(Content::Absent)),
            Write::Expire if self.is_empty() => {}
            Write::Expire => match self.ttl(command) {
                Some(ttl) => self.note(Cell::Key, ttl),
                None if command.ttl_option == Some(words) => {}
                None => self.note(Cell::Key, Act::Persist),
            },
            Write::Increment => self.note(Cell::Value, Act::Add(self.amount(2)?)),
            Write::Decrement => self.note(Cell::Value, Act::Add(-self.amount(2)?)),
            Write::Append => {
                let length = self.request.word(2).len() as f64;
                self.note(Cell::Value, Act::Set(Content::Any));
                self.note(Cell::Size(KeyType::String), Act::Add(length));
            }
            Write::Bit => {
                self.note(Cell::Value, Act::Set(Content::Any));
                let is_set = self.amount(3)? != 0.0;
                let bit = if is_set {
                    Content::Any
                } else {
                    Content::Absent
                };
                self.note_element(KeyType::String, 2, Act::Set(bit));
            }
            Write::Alter => {
                self.note(Cell::Value, Act::Set(Content::Any));
                self.note(Cell::Size(KeyType::String), Act::Take(0.0));
            }
            Write::Groups => {}
            Write::Put(key_type) => self.put(key_type)?,
            Write::Raise(key_type) => {
                let (element, by) = if key_type == KeyType::Hash {
                    (2, 3)
                } else {
                    (3, 2)
                };
                self.note_element(key_type, element, Act::Add(self.amount(by)?));
            }
            Write::Remove(key_type) => {
                (2..words)
                    .for_each(|at| self.note_element(key_type, at, Act::Set(Content::Absent)));
                let count = self.integer().unwrap_or(words as f64 - 2.0);
                self.note(Cell::Size(key_type), Act::Remove(count));
            }
            Write::Pop(key_type) => {
                let count = self.popped(command, key_type)?;
                self.note(Cell::Size(key_type), Act::Take(count));
            }
            Write::Cut(key_type) => self.note(
                Cell::Size(key_type),
                Act::Take(self.integer().unwrap_or(ALL)),
            ),
            Write::Trim => match (self.amount(2)?, self.amount(3)?) {
                (0.0, last @ 0.0..) => self.note(LIST, Act::Trim(last + 1.0)),
                (first @ ..0.0, -1.0) => self.note(LIST, Act::Trim(-first)),
                _ => return None,
            },
            Write::Move => {
                let act = if self.key.0 == 1 { Act::Take } else { Act::Add };
                self.note(LIST, act(f64::from(!self.is_empty())));
            }
        }
        Some(())
    }

    fn store(&mut self, command: &Command) -> Option<()> {
        let options = command.ttl_option.unwrap_or(usize::MAX);
        let has = |name| self.option(name, options).is_some();
        let (keeps_ttl, returns_value) = (has("keepttl"), has("get"));
        if ["nx", "xx", "ifeq", "ifne", "ifdeq", "ifdne"]
            .into_iter()
            .any(has)
        {
            (!returns_value).then_some(())?;
            self.is_certain &= !self.is_empty();
        }
        let at = self.key.0 + 1 + usize::from(command.in_ms.is_some());
        let value = Content::of(self.request.word(at));
        match keeps_ttl {
            true => self.note(Cell::Key, Act::Set(value)),
            false => self.note(Cell::Key, Act::Replace(value)),
        }
        if let Some(ttl) = self.ttl(command) {
            self.note(Cell::Key, ttl);
        }
        Some(())
    }

    fn ttl(&self, command: &Command) -> Option<Act> {
        let option = |name| Some(self.option(name, command.ttl_option?)? + 1);
        let (at, unit_ms) = match command.in_ms {
            Some(name) if name.eq_ignore_ascii_case(command.name) => (2, 1.0),
            Some(_) => (2, 1000.0),
            None => option("px")
                .zip(Some(1.0))
                .or(option("ex").zip(Some(1000.0)))?,
        };
        Some(Act::ExpireMs((self.amount(at)? * unit_ms) as u64))
    }

    fn put(&mut self, key_type: KeyType) -> Option<()> {
        let (request, size) = (self.request, Cell::Size(key_type));
        let value = |at| Act::Set(Content::of(request.word(at)));
        let added = match key_type {
            KeyType::Hash => {
                // HSETNX answers with 0 if it has changed nothing, and HSET if it has overwritten a field.
                self.is_certain &= !(self.option("hsetnx", 0) == Some(0) && self.is_empty());
                let fields = (2..request.count()).step_by(2);
                fields.for_each(|at| self.note_element(key_type, at, value(at + 1)));
                self.integer()
            }
            KeyType::Set => {
                (2..request.count())
                    .for_each(|at| self.note_element(key_type, at, Act::Set(Content::Any)));
                self.integer()
            }
            KeyType::SortedSet => {
                // With options, the reply does not say which scores have changed.
                number(request.word(2))?;
                let scores = (2..request.count()).step_by(2);
                scores.for_each(|at| self.note_element(key_type, at + 1, value(at)));
                self.integer()
            }
            KeyType::List => (!self.is_empty()).then_some(request.count() as f64 - 2.0),
            KeyType::Stream => {
                self.option("minid", 2).is_none().then_some(())?;
                if let Some(at) = self.option("maxlen", 2) {
                    self.note(
                        size,
                        Act::Trim(self.amount(at + 1).or(self.amount(at + 2))?),
                    );
                }
                (!self.is_empty()).then_some(1.0)
            }
            KeyType::String | KeyType::HyperLogLog => return None,
        };
        if let Some(added) = added.filter(|added| *added > 0.0) {
            self.note(size, Act::Add(added));
        }
        Some(())
    }

    fn popped(&self, command: &Command, key_type: KeyType) -> Option<f64> {
        let has_count = !command.has(Flag::Blocking) && self.request.count() > 2;
        // The reply alone names the one of several keys that a blocking command has used.
        (self.request.count() <= 3).then_some(())?;
        Some(match self.outcome {
            _ if self.is_empty() => 0.0,
            _ if !has_count => 1.0,
            None => self.amount(2)?,
            Some(outcome) => {
                let each = if key_type == KeyType::SortedSet { 2 } else { 1 };
                self.amount(2)?.min((outcome.elements / each) as f64)
            }
        })
    }

    fn is_empty(&self) -> bool {
        self.outcome.is_some_and(|one| one.reply != Reply::Value)
    }

    fn integer(&self) -> Option<f64> {
        Some(self.outcome?.integer? as f64)
    }

    /// The number in a word, or 1 if the request ends before it.
    fn amount(&self, at: usize) -> Option<f64> {
        match at < self.request.count() {
            true => number(self.request.word(at)).filter(|amount| amount.is_finite()),
            false => Some(1.0),
        }
    }

    fn option(&self, name: &str, from: usize) -> Option<usize> {
        (from..self.request.count())
            .find(|at| self.request.word(*at).eq_ignore_ascii_case(name.as_bytes()))
    }

    fn note(&mut self, cell: Cell, act: Act) {
        self.push(cell, b"", act);
    }

    fn note_element(&mut self, key_type: KeyType, at: usize, act: Act) {
        self.push(Cell::Element(key_type), self.request.word(at), act);
    }

    fn push(&mut self, cell: Cell, element: &[u8], act: Act) {
        let change = Change {
            span: Span {
                heard: self.outcome.map_or(u64::MAX, |one| one.now_ns),
                ..self.request.span
            },
            cell,
            act,
            is_certain: self.is_certain,
            number: self.key.1 as u32,
            names: [0; 3],
        };
        self.journal
            .push(self.request.word(self.key.0), element, change);
    }
}
