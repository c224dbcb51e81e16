//! Divides a key name into the words that its pattern may have, and the IDs between them.

use std::ops::Range;

use super::compound::{address, without_texts};
use super::of_traces::of_name;
use crate::trace::recorded::names::{is_hashed, word_length};

/// An ID ends at these, so that it is the same in every name that has it, and never reaches beyond a hash tag.
const SEPARATORS: &[u8] = b":|{}";
/// The first group of an IPv6 address names a registry. Patterns recognize the address by it.
const IPV6_PREFIX_BYTES: usize = 4;
/// Apart, each of these groups would be a small number.
const CARD_NUMBER: &[u8] = b"0000:0000:0000:0000";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Only the other keys show whether these letters are constant, as in `cart:7`, or vary, as in `inbox:jane`.
    Word,
    /// A number, a token or an address, with the punctuation inside it.
    Id,
    /// A part of a query, of JSON or of free text, in which even a small number is data.
    Text,
}

/// Returns the places of the words and IDs in `name`. Only punctuation lies between them.
pub(crate) fn spans(name: &[u8]) -> Vec<(Kind, Range<usize>)> {
    let short = without_texts(name);
    let pattern = of_name(&short);
    let text_start = if short == name {
        name.len()
    } else {
        name.iter().zip(&short).take_while(|(a, b)| a == b).count()
    };
    let mut spans = Vec::new();
    let mut start = 0;
    while let Some(gap) = name[start..].iter().position(|byte| is_hashed(*byte)) {
        start += gap;
        let rest = &name[start..];
        if let Some(length) = address(rest) {
            let is_ipv6 = rest[2].is_ascii_hexdigit();
            let kept = if is_ipv6 { IPV6_PREFIX_BYTES } else { 0 };
            spans.push((Kind::Text, start + kept..start + length));
            start += length;
            continue;
        }
        if is_card_number(rest) {
            spans.push((Kind::Id, start..start + CARD_NUMBER.len()));
            start += CARD_NUMBER.len();
            continue;
        }
        let part = &rest[..rest.iter().take_while(|byte| is_hashed(**byte)).count()];
        let word = &part[..word_length(part).unwrap_or(0)];
        let is_scheme = rest[word.len()..].starts_with(b"://");
        let mut id = start..start + part.len();
        if !word.is_empty() && (is_scheme || has_word(&pattern, word)) {
            id.start += word.len();
            spans.push((Kind::Word, start..id.start));
        }
        start = id.end;
        if !id.is_empty() {
            let kind = if id.end > text_start {
                Kind::Text
            } else {
                Kind::Id
            };
            add_id(&mut spans, name, kind, id);
        }
    }
    spans
}

fn is_card_number(text: &[u8]) -> bool {
    let zeroed = text
        .iter()
        .map(|byte| if byte.is_ascii_digit() { &b'0' } else { byte });
    zeroed.take(CARD_NUMBER.len()).eq(CARD_NUMBER)
}

fn has_word(pattern: &str, word: &[u8]) -> bool {
    let mut words = pattern.as_bytes().split(|byte| !byte.is_ascii_alphabetic());
    words.any(|known| known == word)
}

/// Joins the pieces of an ID such as a UUID or a card number, each of which would be too short to hide anything.
fn add_id(spans: &mut Vec<(Kind, Range<usize>)>, name: &[u8], kind: Kind, id: Range<usize>) {
    match spans.last_mut() {
        Some((last_kind, last))
            if *last_kind == kind
                && !name[last.end..id.start]
                    .iter()
                    .any(|byte| SEPARATORS.contains(byte)) =>
        {
            last.end = id.end;
        }
        _ => spans.push((kind, id)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_has_all_its_pieces_and_no_word_of_the_pattern() {
        for (name, expected) in [
            ("user12:cart", "Word user, Id 12, Word cart"),
            ("c:4111:1111:1111:1111", "Word c, Id 4111:1111:1111:1111"),
            ("{u:7}:8", "Word u, Id 7, Id 8"),
            (
                "card:4111-1111-1111-1111",
                "Word card, Id 4111-1111-1111-1111",
            ),
            (
                "to:jane.doe@example.com:new",
                "Word to, Id jane.doe@example.com, Word new",
            ),
            (
                "s:550e8400-e29b-beab-a716-446655440000",
                "Word s, Id 550e8400-e29b-beab-a716-446655440000",
            ),
            ("ip:2001:db8::7334:1", "Word ip, Text :db8::7334:1"),
            ("q:red shoes 42", "Word q, Text red shoes 42"),
            (
                "page:https://a.example/b",
                "Word page, Word https, Text a.example/b",
            ),
            ("", ""),
        ] {
            let found = spans(name.as_bytes()).into_iter();
            let found: Vec<_> = found
                .map(|(kind, at)| format!("{kind:?} {}", &name[at]))
                .collect();
            assert_eq!(found.join(", "), expected);
        }
    }
}
