//! The common part of HSCAN, SSCAN and ZSCAN.

use super::error::{Outcome, Refusal};
use super::generic::{parse_cursor, scan_count_in};
use super::refusal;
use super::typed_value::{Kind, read};
use crate::resp::{Arguments, Reply};
use crate::server::context::Context;
use crate::text::{glob, is};

/// The default value of the option COUNT of HSCAN, SSCAN and ZSCAN.
const SCAN_COUNT: usize = 10;

/// The options MATCH and COUNT of HSCAN, SSCAN and ZSCAN, and NOVALUES of HSCAN.
struct Options<'a> {
    pattern: Option<&'a [u8]>,
    count: usize,
    no_values: bool,
}

impl<'a> Options<'a> {
    fn parse(words: &Arguments<'a>) -> Result<Self, Refusal> {
        let mut options = Self {
            pattern: None,
            count: SCAN_COUNT,
            no_values: false,
        };
        let mut words = words.iter();
        while let Some(word) = words.next() {
            if is(word, "novalues") {
                options.no_values = true;
                continue;
            }
            let value = words.next().ok_or(refusal::SYNTAX)?;
            if is(word, "count") {
                options.count = scan_count_in(value)?;
            } else if is(word, "match") {
                options.pattern = Some(value);
            } else {
                return Err(refusal::SYNTAX.into());
            }
        }
        Ok(options)
    }
}

/// The elements that one call of HSCAN, SSCAN or ZSCAN has found. They are collected in a separate reply, since the new
/// cursor must be written before them.
pub(super) struct Found<'a> {
    pattern: Option<&'a [u8]>,
    no_values: bool,
    reply: Reply,
    count: usize,
}

impl Found<'_> {
    /// Adds an element to the reply of HSCAN, SSCAN or ZSCAN if the element's name matches the option MATCH.
    pub(super) fn offer<const N: usize>(&mut self, parts: [&[u8]; N]) {
        let name = parts.first().copied().unwrap_or_default();
        if self
            .pattern
            .is_none_or(|pattern| pattern == b"*" || glob::matches(pattern, name))
        {
            let shown = if self.no_values { 1 } else { N };
            parts
                .iter()
                .take(shown)
                .for_each(|part| self.reply.bulk(part));
            self.count += shown;
        }
    }
}

/// Executes HSCAN, SSCAN or ZSCAN. `step` visits some elements of the key, starting at the given cursor, and returns
/// the next cursor.
pub(super) fn scan<T: Kind>(
    context: &mut Context<'_>,
    arguments: &Arguments<'_>,
    step: impl FnOnce(&T, u64, usize, &mut Found<'_>) -> u64,
) -> Outcome {
    let cursor = parse_cursor(&arguments[2]).ok_or("ERR invalid cursor")?;
    let is_hscan = context
        .client
        .last_command
        .is_some_and(|command| command.name == "hscan");
    let Some((value, reply)) = read::<T>(context, &arguments[1])? else {
        answer(context.reply, 0, 0, b"");
        return Ok(());
    };
    let options = Options::parse(&arguments.from(3))?;
    if options.no_values && !is_hscan {
        return Err("ERR NOVALUES option can only be used in HSCAN".into());
    }
    let mut found = Found {
        pattern: options.pattern,
        no_values: options.no_values,
        reply: Reply::new(reply.protocol()),
        count: 0,
    };
    let next = step(value, cursor, options.count, &mut found);
    answer(reply, next, found.count, found.reply.bytes());
    Ok(())
}

fn answer(reply: &mut Reply, cursor: u64, count: usize, elements: &[u8]) {
    reply.array(2);
    reply.bulk(itoa::Buffer::new().format(cursor).as_bytes());
    reply.array(count);
    reply.raw(elements);
}
