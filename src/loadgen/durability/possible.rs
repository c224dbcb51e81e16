//! Decides whether the content of a cell can follow from the changes in a journal.
//!
//! Requests that were under way at the same time may have been executed in any order, and those without an acknowledgement may not have
//! been executed. A write is lost only if no such choice gives what was found.

use std::time::Duration;

use crate::journal::{Act, Cell, Change, Content, Span};
use cachebench_model::command_table::KeyType;

/// What else than a loss can have changed the keys.
#[derive(Debug, Clone, Copy, Default)]
pub struct Circumstances {
    pub evicts: bool,
    /// Whether a client library can send a request twice.
    pub repeats: bool,
    /// Whether a counter can be above the sum of its requests: it existed before the run, or it stops at 0.
    pub may_count_higher: bool,
    /// How much earlier or later than its TTL says a key can expire.
    pub ttl_error: Duration,
    /// The time that has passed on a virtual clock, which is not that of the journal.
    pub virtual_age: Option<Duration>,
}

/// What reading back has found, from best to worst. A key gets the worst result of its value, its elements and its length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Expired,
    Kept,
    Undetermined,
    Unread,
    Lost,
}

/// The time in which a key may have expired before it was read at `read_ns`. `of_key` are the changes of the key as a whole.
pub(super) fn expiry(
    of_key: &[&Change],
    read_ns: u64,
    circumstances: Circumstances,
) -> Option<Span> {
    let renews = |one: &&&Change| one.is_certain && !matches!(one.act, Act::Set(_));
    let mut renewals: Vec<Span> = of_key.iter().filter(renews).map(|one| one.span).collect();
    renewals.sort_unstable_by_key(|one| one.order());
    let error = circumstances.ttl_error.as_nanos() as u64;
    let windows = of_key.iter().filter_map(|one| {
        let Act::ExpireMs(ms) = one.act else {
            return None;
        };
        let (span, ttl) = (one.span, ms.saturating_mul(1_000_000));
        if let Some(age) = circumstances.virtual_age {
            return (u128::from(ms) <= age.as_millis() + 1).then_some((span.sent, u64::MAX));
        }
        let from = span.sent.saturating_add(ttl.saturating_sub(error));
        let next = renewals.partition_point(|other| other.sent < span.heard.max(span.sent + 1));
        let in_sequence = renewals.partition_point(|other| other.order() <= span.order());
        let mut later = [in_sequence, next]
            .into_iter()
            .filter_map(|index| renewals.get(index));
        let is_renewed = later.any(|other| span.is_before(*other) && other.heard < from);
        let until = span.heard.saturating_add(ttl).saturating_add(error);
        (from <= read_ns && !is_renewed).then_some((from, until))
    });
    let (from, until) = windows.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)))?;
    Some(Span::new(from, until))
}

/// What has happened to one cell.
pub(super) struct History<'a> {
    pub(super) cell: Cell,
    pub(super) own: &'a [&'a Change],
    /// The changes that replace or delete the whole key.
    pub(super) replacements: &'a [&'a Change],
    pub(super) expiry: Option<Span>,
    pub(super) circumstances: Circumstances,
}

impl History<'_> {
    pub(super) fn fate(&self, found: Content) -> Fate {
        let all = self.own.iter().chain(self.replacements);
        let starts = all.filter_map(|one| Some((*one, self.content_after(one)?)));
        let certain = starts.clone().filter(|(one, _)| one.is_certain);
        let last = certain
            .map(|(one, _)| one.span)
            .max_by_key(|span| span.order());
        let is_open = |span: &Span| last.is_none_or(|last| !span.is_before(last));
        let mut best = match last {
            None => self.since(None, Content::Absent, found),
            Some(_) => Fate::Lost,
        };
        for (one, content) in starts.filter(|(one, _)| is_open(&one.span)) {
            // It is unlikely that an older request without a reply was executed last, but nothing disproves it.
            let is_old =
                one.span.heard == u64::MAX && last.is_some_and(|last| one.span.sent < last.sent);
            let at_best = if is_old {
                Fate::Undetermined
            } else {
                Fate::Kept
            };
            if at_best < best {
                best = best.min(self.since(Some(one.span), content, found).max(at_best));
            }
        }
        if let Some(expiry) = self
            .expiry
            .filter(|span| best != Fate::Kept && is_open(span))
        {
            best = match self.since(Some(expiry), Content::Absent, found) {
                Fate::Kept if found == Content::Absent => Fate::Expired,
                fate => fate.min(best),
            };
        }
        let may_have_restarted = found == Content::Absent || self.steps().next().is_some();
        match best {
            Fate::Lost if self.circumstances.evicts && may_have_restarted => Fate::Undetermined,
            fate => fate,
        }
    }

    fn content_after(&self, change: &Change) -> Option<Content> {
        let (Act::Set(content) | Act::Replace(content)) = change.act else {
            return None;
        };
        Some(match (self.cell, content) {
            (cell, _) if cell == change.cell || cell == Cell::Value => content,
            (Cell::Size(KeyType::String), Content::Text(_, length)) => {
                Content::number(length.into())
            }
            _ => Content::Absent,
        })
    }

    fn steps(&self) -> impl Iterator<Item = (&Change, f64)> {
        self.own.iter().filter_map(|one| match one.act {
            Act::Add(amount) => Some((*one, amount)),
            Act::Remove(count) | Act::Take(count) => Some((*one, -count)),
            _ => None,
        })
    }

    /// The fate of the cell if it was last given a `content` at `start`, or else before the run.
    fn since(&self, start: Option<Span>, content: Content, found: Content) -> Fate {
        let is_size = matches!(self.cell, Cell::Size(_));
        let may_follow = |one: &Change| start.is_none_or(|start| !one.span.is_before(start));
        let steps: Vec<_> = self.steps().filter(|(one, _)| may_follow(one)).collect();
        let number = |content| match content {
            Content::Number(bits) => Some(f64::from_bits(bits)).filter(|one| one.is_finite()),
            Content::Absent => Some(0.0),
            Content::Text(..) | Content::Any => None,
        };
        let numbers = number(content).zip(number(found));
        let Some((base, value)) = numbers.filter(|_| is_size || !steps.is_empty()) else {
            let is_kept = content == found || content == Content::Any && found != Content::Absent;
            return if is_kept { Fate::Kept } else { Fate::Lost };
        };
        let (mut low, mut high, mut rise, mut fall) = (base, base, 0.0, 0.0);
        let mut must_exist = content != Content::Absent;
        for (one, amount) in &steps {
            let counts = one.is_certain && start.is_none_or(|start| start.is_before(one.span));
            low += if counts { *amount } else { amount.min(0.0) };
            high += if counts { *amount } else { amount.max(0.0) };
            (rise, fall) = (rise + amount.max(0.0), fall - amount.min(0.0));
            must_exist |= counts;
        }
        let trimmed = self.own.iter().filter_map(|one| match one.act {
            Act::Trim(most) if may_follow(one) => Some(most),
            _ => None,
        });
        let trimmed = trimmed.fold(f64::INFINITY, f64::min);
        let rounding = (1e-9 * (base.abs() + rise + fall)).min(0.5) + 1e-12 * value.abs();
        let removes = steps.iter().any(|(_, amount)| amount.is_sign_negative());
        let Circumstances {
            repeats,
            may_count_higher,
            ..
        } = self.circumstances;
        if !is_size && must_exist && found == Content::Absent {
            Fate::Lost
        } else if value < low.min(trimmed) - rounding {
            let is_open = removes && repeats || fall > 0.0 && value >= low.min(trimmed - fall);
            if is_open {
                Fate::Undetermined
            } else {
                Fate::Lost
            }
        } else if value > high + rounding && fall > 0.0 && self.counts_all_additions() {
            // A removal was undone.
            if repeats || may_count_higher {
                Fate::Undetermined
            } else {
                Fate::Lost
            }
        } else {
            Fate::Kept
        }
    }

    /// The replies to commands such as HINCRBY do not say whether they have added an element.
    fn counts_all_additions(&self) -> bool {
        !matches!(self.cell, Cell::Size(key_type) if !matches!(key_type, KeyType::List | KeyType::Stream))
    }
}
