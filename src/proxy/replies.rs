//! Finds the replies and push messages in the bytes that a server sends, which can be split at any position.
//!
//! The load generator's [`Scanner`](cachebench_loadgen::resp::scan::Scanner) tells only the kind of a reply. A trace also needs push
//! messages, and the sizes of the elements of MGET and EXEC, so this one shares only the reading of lines with it.

use cachebench_loadgen::resp::scan::{self, Head, Malformed};
use cachebench_traces::trace::Outcome;

/// Number of bytes that are kept of a text. They are enough for the code of an error and for the kind of a pub/sub message.
const TEXT_BYTES: usize = 14;
/// Number of bytes that are kept of a line that arrives in pieces.
const LINE_BYTES: usize = 32;
/// Maximum number of aggregates within each other.
const DEPTH_MAX: usize = 1 << 14;
/// Number of elements of a reply beyond which no further aggregate is described.
const ELEMENTS_MAX: usize = 1 << 20;
/// Number of elements for which memory stays allocated between replies.
const IDLE_CAPACITY: usize = 256;

/// A reply, or an element of it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Element {
    /// The first byte in RESP, such as `$`.
    pub(super) kind: u8,
    /// 0 for the reply itself, 1 for its elements, 2 for theirs.
    pub(super) depth: u8,
    pub(super) outcome: Outcome,
    /// The value of an integer, the length of a string, or the number of elements.
    pub(super) number: i64,
    /// The size in RESP, with all elements.
    pub(super) bytes: u64,
    text: [u8; TEXT_BYTES],
    text_length: u8,
}

impl Element {
    /// The start of an error, of a status other than OK, or of a string that is the first element of the reply.
    pub(super) fn text(&self) -> &[u8] {
        &self.text[..usize::from(self.text_length)]
    }

    fn add_text(&mut self, more: &[u8]) {
        let free = &mut self.text[usize::from(self.text_length)..];
        let length = free.len().min(more.len());
        free[..length].copy_from_slice(&more[..length]);
        self.text_length += length as u8;
    }
}

/// An aggregate whose elements are being read.
struct Open {
    left: u64,
    /// The index of this aggregate in `elements`, and its byte offset in the reply; `None` if it has no entry there.
    place: Option<(usize, u64)>,
    are_elements_described: bool,
    /// Attributes come before an element, and do not count as one.
    is_attribute: bool,
}

/// Finds the replies of one connection.
#[derive(Default)]
pub(super) struct Replies {
    /// The reply and its described elements, in the order of RESP.
    elements: Vec<Element>,
    open: Vec<Open>,
    /// The start of an incomplete line, and its whole length so far.
    line: Vec<u8>,
    line_length: usize,
    /// Number of bytes of the current string, with its line break, that are still to come.
    left: u64,
    keeps_text: bool,
    /// The size of the reply so far, with the whole current string.
    bytes: u64,
}

impl Replies {
    /// Removes the next reply from `input`, and returns it with the elements of aggregates that have at most `elements_max`. Returns
    /// `None` if `input` ends before the reply is complete.
    #[inline]
    pub(super) fn next(
        &mut self,
        input: &mut &[u8],
        elements_max: u64,
    ) -> Result<Option<&[Element]>, Malformed> {
        if self.bytes == 0 {
            self.elements.clear();
            if self.line_length == 0
                && let Some(reply) = simple(input)
            {
                *input = &input[reply.bytes as usize..];
                self.elements.push(reply);
                return Ok(Some(&self.elements));
            }
            self.elements.shrink_to(IDLE_CAPACITY);
        }
        self.piecewise(input, elements_max)
    }

    #[inline(never)]
    fn piecewise(
        &mut self,
        input: &mut &[u8],
        elements_max: u64,
    ) -> Result<Option<&[Element]>, Malformed> {
        while !input.is_empty() {
            let is_element_complete = match self.left {
                0 => self.next_line(input, elements_max)?,
                _ => self.continue_string(input),
            };
            if is_element_complete && self.close_aggregates() {
                let bytes = std::mem::take(&mut self.bytes);
                if let Some(reply) = self.elements.first_mut() {
                    reply.bytes = bytes;
                }
                return Ok(Some(&self.elements));
            }
        }
        Ok(None)
    }

    /// Reads a line or a part of it. Returns whether that completes an element.
    #[inline]
    fn next_line(&mut self, input: &mut &[u8], elements_max: u64) -> Result<bool, Malformed> {
        if self.line_length == 0
            && let Some(head) = scan::head(input)?
        {
            *input = &input[head.length..];
            return self.begin(&head, elements_max);
        }
        self.continue_line(input, elements_max)
    }

    /// Reads a line that arrives in pieces. The lines of MONITOR contain whole values, so only the start is kept.
    #[cold]
    fn continue_line(&mut self, input: &mut &[u8], elements_max: u64) -> Result<bool, Malformed> {
        let end = input.iter().position(|byte| *byte == b'\n');
        let piece = input.split_off(..end.map_or(input.len(), |end| end + 1));
        let piece = piece.unwrap_or_default();
        self.line
            .extend(piece.iter().take(LINE_BYTES - self.line.len()));
        self.line_length += piece.len();
        if end.is_none() {
            return Ok(false);
        }
        let mut line = std::mem::take(&mut self.line);
        let length = std::mem::take(&mut self.line_length);
        if length > line.len() {
            line.splice(LINE_BYTES - 2.., *b"\r\n");
        }
        let head = scan::head(&line)?.ok_or(Malformed)?;
        self.begin(&Head { length, ..head }, elements_max)
    }

    /// Starts the element whose first line is `head`. Returns whether it is complete.
    #[inline]
    fn begin(&mut self, head: &Head<'_>, elements_max: u64) -> Result<bool, Malformed> {
        let count = scan::elements(head)?;
        let number = match head.kind {
            b'$' | b'=' | b'!' if head.text != b"-1" => {
                let length = scan::number(head.text)?;
                self.left = length + 2;
                length.cast_signed()
            }
            b':' => integer(head.text).unwrap_or_default(),
            _ => count.cast_signed(),
        };
        let (start, depth) = (self.bytes, self.open.len());
        self.bytes += head.length as u64 + self.left;
        let is_attribute = head.kind == b'|';
        let is_described =
            !is_attribute && (self.open.last()).is_none_or(|open| open.are_elements_described);
        let index = self.elements.len();
        self.keeps_text = is_described && (head.kind == b'!' || index == 1);
        if is_described {
            let mut element = Element {
                kind: head.kind,
                depth: depth as u8,
                outcome: outcome(head),
                number,
                bytes: self.bytes - start,
                text: [0; TEXT_BYTES],
                text_length: 0,
            };
            if matches!(head.kind, b'+' | b'-') {
                element.add_text(cachebench_model::error_reply::normalized(head.text));
            }
            self.elements.push(element);
        }
        if count > 0 {
            if depth == DEPTH_MAX {
                return Err(Malformed);
            }
            self.open.push(Open {
                left: count,
                place: is_described.then_some((index, start)),
                are_elements_described: is_described
                    && depth < 2
                    && count <= elements_max
                    && index < ELEMENTS_MAX,
                is_attribute,
            });
        }
        Ok(count == 0 && self.left == 0 && !is_attribute)
    }

    /// Skips a string or a part of it. Returns whether it is complete.
    #[inline]
    fn continue_string(&mut self, input: &mut &[u8]) -> bool {
        let (piece, rest) = input.split_at(self.left.min(input.len() as u64) as usize);
        if self.keeps_text
            && let Some(element) = self.elements.last_mut()
        {
            let contents = self.left.saturating_sub(2).min(piece.len() as u64);
            element.add_text(&piece[..contents as usize]);
        }
        *input = rest;
        self.left -= piece.len() as u64;
        self.left == 0
    }

    /// Counts a complete element. Returns whether it completes the reply.
    #[inline]
    fn close_aggregates(&mut self) -> bool {
        while let Some(open) = self.open.last_mut() {
            open.left -= 1;
            if open.left > 0 {
                return false;
            }
            if let Some((index, start)) = open.place {
                self.elements[index].bytes = self.bytes - start;
            }
            if self.open.pop().is_some_and(|open| open.is_attribute) {
                return false;
            }
        }
        true
    }
}

/// The usual case: a complete string, nil, OK or small integer at the start of `input`.
#[inline]
fn simple(input: &[u8]) -> Option<Element> {
    let (kind, outcome, number, bytes) = match *input {
        [b'+', b'O', b'K', b'\r', b'\n', ..] => (b'+', Outcome::Value, 0, 5),
        [b'$', b'-', b'1', b'\r', b'\n', ..] => (b'$', Outcome::Nil, 0, 5),
        [b'_', b'\r', b'\n', ..] => (b'_', Outcome::Nil, 0, 3),
        [b':', b'0', b'\r', b'\n', ..] => (b':', Outcome::Zero, 0, 4),
        [kind @ (b'$' | b':'), ..] => {
            let (number, line) = scan::short_number(input)?;
            let contents = if kind == b'$' { number + 2 } else { 0 };
            (kind, Outcome::Value, number, line as u64 + contents)
        }
        _ => return None,
    };
    (bytes <= input.len() as u64).then_some(Element {
        kind,
        depth: 0,
        outcome,
        number: number.cast_signed(),
        bytes,
        text: [0; TEXT_BYTES],
        text_length: 0,
    })
}

fn integer(text: &[u8]) -> Option<i64> {
    str::from_utf8(text).ok()?.parse().ok()
}

#[inline]
fn outcome(head: &Head<'_>) -> Outcome {
    match scan::says(head) {
        scan::Reply::Value => Outcome::Value,
        scan::Reply::Zero => Outcome::Zero,
        scan::Reply::Nil => Outcome::Nil,
        scan::Reply::Error => Outcome::Error,
    }
}
