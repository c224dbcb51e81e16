//! Finds the boundaries and the meaning of replies without copying them. Supports RESP2 and RESP3, nested replies, and
//! replies that are split at any position.
//!
//! Each connection has a [`Scanner`]. It gets the received bytes and removes complete replies from their start. Of an
//! incomplete reply, it removes as much as possible, so that long values do not have to be stored. Nearly all replies
//! are complete bulk strings, `+OK` or small integers. These are handled by a fast path that takes a few nanoseconds
//! and reads numbers eight bytes at a time.

use cachebench_model::error_reply;

/// The meaning of a reply, as far as the load generator distinguishes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reply {
    /// A value, a status, a non-empty aggregate, or an integer other than 0.
    Value,
    /// The integer 0 or an empty aggregate, which means a missing key for `EXISTS`, `DEL` and `HGETALL`.
    Zero,
    /// Nil, as encoded in RESP2 or RESP3.
    Nil,
    /// An error reply. [`Scanner::word`] returns its code.
    Error,
}

/// The result of [`Scanner::next`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The reply is complete. Contains the number of bytes that were processed, and the meaning of the reply.
    Reply(usize, Reply),
    /// The reply is not complete yet. Contains the number of bytes that were processed. The other bytes must be passed
    /// again together with more data.
    More(usize),
}

/// The bytes are not valid RESP, so the connection cannot be used any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the server sent a reply that does not follow the Redis protocol")]
pub struct Malformed;

/// Maximum length in bytes of a RESP line with a status, an error or a number.
pub const LINE_LIMIT: usize = 64 * 1024;
/// Maximum number of elements in an aggregate, and of bytes in a bulk string.
const COUNT_LIMIT: u64 = 1 << 40;
/// Maximum length of an error code, such as `OOM`, in bytes.
const WORD_LIMIT: usize = 32;
/// Maximum number of bytes that are stored of an error's text.
const ERROR_LIMIT: usize = 120;
/// Maximum number of elements in an aggregate, such as the reply to MGET, for which the scanner remembers whether they
/// are nil.
const NILS_LIMIT: usize = 1024;
/// Maximum number of digits in the length of a bulk string or the element count of an aggregate.
const DIGITS_LIMIT: usize = 12;

/// Finds the boundaries of the replies on one connection.
#[derive(Debug, Clone, Default)]
pub struct Scanner {
    /// Number of bytes of the current bulk string, including its line break, that have not been scanned yet.
    skip: u64,
    /// Number of elements of the current reply that have not been scanned yet.
    open: u64,
    /// Number of elements to skip that do not belong to a reply: attributes before it, and push messages between
    /// replies.
    aside: u64,
    /// The meaning of the current reply, once its first line has been read.
    said: Option<Reply>,
    /// Text of the last error reply.
    error: ErrorText,
    /// One bit for each element of the current or last aggregate, set if it was nil.
    nils: [u64; NILS_LIMIT / 64],
    /// Number of scanned elements in the current or last aggregate.
    seen: usize,
    /// How many of them were nil, and how many were 0 or empty.
    empty: (u64, u64),
}

/// The first line of a RESP value, such as `$5` or `:17`, split into its parts.
pub struct Head<'a> {
    pub kind: u8,
    pub text: &'a [u8],
    /// Length of the line in bytes, including the type and the line break.
    pub length: usize,
}

#[derive(Debug, Clone, Copy)]
struct ErrorText {
    bytes: [u8; ERROR_LIMIT],
    length: usize,
}

impl Scanner {
    /// Processes the start of `bytes`: one reply, or a part of it if it is incomplete.
    ///
    /// # Errors
    ///
    /// [`Malformed`] if the bytes are not valid RESP.
    #[inline]
    pub fn next(&mut self, bytes: &[u8]) -> Result<Step, Malformed> {
        if let Some((length, reply)) = self.next_if_whole(bytes) {
            return Ok(Step::Reply(length, reply));
        }
        self.piecewise(bytes, &mut |_| ())
    }

    /// Returns the length and the kind of the next reply, if it is a complete reply of the most frequent kinds. Errors are not.
    #[inline(always)]
    pub(crate) fn next_if_whole(&self, bytes: &[u8]) -> Option<(usize, Reply)> {
        match self.skip | self.open | self.aside {
            0 => whole(bytes),
            _ => None,
        }
    }

    /// Like [`Scanner::next`]. If the reply is a bulk string, its contents are also passed to `see`, in pieces.
    ///
    /// # Errors
    ///
    /// See [`Scanner::next`].
    pub(crate) fn next_with_contents(
        &mut self,
        bytes: &[u8],
        see: &mut impl FnMut(&[u8]),
    ) -> Result<Step, Malformed> {
        if let Some((length, reply)) = self.next_if_whole(bytes) {
            if let (Some(b'$'), Reply::Value) = (bytes.first(), reply) {
                let head = bytes.iter().position(|byte| *byte == b'\n').unwrap_or(0) + 1;
                see(bytes.get(head..length - 2).unwrap_or_default());
            }
            return Ok(Step::Reply(length, reply));
        }
        self.piecewise(bytes, see)
    }

    /// Skips the push messages and attributes at the start of `bytes`, for callers that read the bytes of a reply themselves. Returns
    /// their length, and whether a reply begins or continues behind them.
    #[inline]
    pub(crate) fn skip_pushes(&mut self, bytes: &[u8]) -> Result<(usize, bool), Malformed> {
        if self.skip | self.aside == 0 && !matches!(bytes, [b'>' | b'|', ..]) {
            return Ok((0, !bytes.is_empty()));
        }
        self.skip_pushes_piecewise(bytes)
    }

    #[cold]
    fn skip_pushes_piecewise(&mut self, bytes: &[u8]) -> Result<(usize, bool), Malformed> {
        let mut used = 0;
        while self.said.is_none() {
            used += self.pass_over(bytes.get(used..).unwrap_or_default(), &mut |_| ());
            let rest = bytes.get(used..).unwrap_or_default();
            if rest.is_empty() || self.aside == 0 && !matches!(rest, [b'>' | b'|', ..]) {
                break;
            }
            match head(rest)? {
                Some(head) if self.element(&head, rest)? => used += head.length,
                _ => return Ok((used, false)),
            }
        }
        Ok((used, used < bytes.len()))
    }

    /// Returns the code of the last error reply, such as `ERR` or `OOM`.
    #[must_use]
    pub fn word(&self) -> &[u8] {
        let text = self.error();
        let letters = text.iter().take(WORD_LIMIT);
        let length = letters.take_while(|byte| byte.is_ascii_graphic()).count();
        text.get(..length).unwrap_or_default()
    }

    /// Returns the text of the last error reply. A long text is shortened.
    #[must_use]
    pub fn error(&self) -> &[u8] {
        let ErrorText { bytes, length } = &self.error;
        bytes.get(..*length).unwrap_or_default()
    }

    /// Whether the element at position `place` of the last aggregate, such as the reply to MGET, was nil.
    #[must_use]
    pub(crate) fn is_nil(&self, place: u32) -> bool {
        let place = place as usize;
        let word = self.nils.get(place / 64).copied().unwrap_or_default();
        word >> (place % 64) & 1 == 1
    }

    /// Returns the number of elements in the last aggregate for which [`Scanner::is_nil`] knows the answer.
    #[must_use]
    pub fn elements(&self) -> u32 {
        self.seen.min(NILS_LIMIT) as u32
    }

    /// Returns the number of elements in the last aggregate, how many were nil, and how many were 0 or empty.
    pub(crate) fn tally(&self) -> (u64, u64, u64) {
        (self.seen as u64, self.empty.0, self.empty.1)
    }

    /// Records the meaning of the next element of the current aggregate.
    #[inline]
    fn note(&mut self, element: Reply) {
        let is_nil = element == Reply::Nil;
        self.empty.0 += u64::from(is_nil);
        self.empty.1 += u64::from(element == Reply::Zero);
        if let Some(word) = self.nils.get_mut(self.seen / 64) {
            *word |= u64::from(is_nil) << (self.seen % 64);
        }
        self.seen += 1;
    }

    /// Scans replies that the fast path cannot handle, one element after another.
    #[inline(never)]
    fn piecewise(&mut self, bytes: &[u8], see: &mut impl FnMut(&[u8])) -> Result<Step, Malformed> {
        let mut used = 0;
        loop {
            used += self.pass_over(bytes.get(used..).unwrap_or_default(), see);
            if self.skip > 0 {
                return Ok(Step::More(used));
            }
            if self.open == 0
                && let Some(said) = self.said.take()
            {
                return Ok(Step::Reply(used, said));
            }
            let rest = bytes.get(used..).unwrap_or_default();
            if self.open > 0
                && self.aside == 0
                && let Some((length, reply)) = whole(rest)
            {
                self.note(reply);
                self.open -= 1;
                used += length;
                continue;
            }
            match head(rest)? {
                Some(head) if self.element(&head, rest)? => used += head.length,
                _ => return Ok(Step::More(used)),
            }
        }
    }

    /// Skips the available part of the current bulk string, and passes it to `see` if the bulk string is the complete
    /// reply. Returns the length of the skipped part.
    fn pass_over(&mut self, bytes: &[u8], see: &mut impl FnMut(&[u8])) -> usize {
        let upto = |count: u64| {
            usize::try_from(count)
                .unwrap_or(usize::MAX)
                .min(bytes.len())
        };
        let here = upto(self.skip);
        if self.open == 0 && self.said == Some(Reply::Value) {
            // The line break after the bulk string is not part of its contents.
            let body = upto(self.skip.saturating_sub(2));
            see(bytes.get(..body).unwrap_or_default());
        }
        self.skip -= here as u64;
        here
    }

    /// Starts to scan the element whose first line is `head`. Returns false if more bytes are needed.
    fn element(&mut self, head: &Head<'_>, bytes: &[u8]) -> Result<bool, Malformed> {
        let between = self.open == 0 && self.aside == 0;
        let Some(body) = self.body(head, bytes, between)? else {
            return Ok(false);
        };
        // Attributes come before an element and push messages between replies. Neither counts as an element.
        let own = !(head.kind == b'|' || head.kind == b'>' && between);
        let elements = elements(head)?;
        match (between, own) {
            (true, true) => {
                (self.said, self.open) = (Some(says(head)), elements);
                (self.nils, self.seen, self.empty) = ([0; NILS_LIMIT / 64], 0, (0, 0));
            }
            (true, false) => self.aside = elements,
            (false, _) if self.aside > 0 => self.aside = self.aside + elements - u64::from(own),
            (false, _) => {
                self.note(says(head));
                self.open = self.open + elements - u64::from(own);
            }
        }
        self.skip = body;
        if self.open.max(self.aside) > COUNT_LIMIT {
            Err(Malformed)
        } else {
            Ok(true)
        }
    }

    /// Returns the length of the data that follows the line `head`. Returns `None` if the text of an error is
    /// incomplete.
    fn body(
        &mut self,
        head: &Head<'_>,
        bytes: &[u8],
        between: bool,
    ) -> Result<Option<u64>, Malformed> {
        if head.kind == b'-' && between {
            self.error = ErrorText::of(head.text);
        }
        if !matches!(head.kind, b'$' | b'=' | b'!') || head.text == b"-1" {
            return Ok(Some(0));
        }
        let length = number(head.text)?;
        if head.kind == b'!' && between {
            let wanted = ERROR_LIMIT.min(usize::try_from(length).unwrap_or(ERROR_LIMIT));
            let Some(text) = bytes.get(head.length..head.length + wanted) else {
                return Ok(None);
            };
            self.error = ErrorText::of(text);
        }
        Ok(Some(length + 2))
    }
}

impl ErrorText {
    fn of(text: &[u8]) -> Self {
        let mut kept = Self::default();
        for (place, byte) in kept.bytes.iter_mut().zip(error_reply::normalized(text)) {
            *place = *byte;
            kept.length += 1;
        }
        kept
    }
}

impl Default for ErrorText {
    fn default() -> Self {
        Self {
            bytes: [0; ERROR_LIMIT],
            length: 0,
        }
    }
}

/// The fast path: scans a complete reply of a common type. Returns `None` for all other replies.
#[inline(always)]
fn whole(bytes: &[u8]) -> Option<(usize, Reply)> {
    match bytes.first()? {
        b'$' => {
            if bytes.first_chunk() == Some(b"$-1\r\n") {
                return Some((5, Reply::Nil));
            }
            let (length, head) = short_number(bytes)?;
            let total = head + usize::try_from(length).ok()? + 2;
            // If the line break after the value is missing, the general path reports the error.
            (bytes.get(total - 2..total)? == b"\r\n").then_some((total, Reply::Value))
        }
        b'+' if bytes.first_chunk() == Some(b"+OK\r\n") => Some((5, Reply::Value)),
        b':' => {
            let (value, head) = short_number(bytes)?;
            Some((
                head,
                if value == 0 {
                    Reply::Zero
                } else {
                    Reply::Value
                },
            ))
        }
        b'_' if bytes.first_chunk() == Some(b"_\r\n") => Some((3, Reply::Nil)),
        _ => None,
    }
}

/// Reads a line such as `$123\r\n` with 1 to 6 digits without a loop. Returns the number and the length of the line.
///
/// The eight bytes after the type are read as one word. The carriage return is found as a zero byte after an xor. The
/// digits are shifted to the top and combined to pairs, groups of four and the complete number by three
/// multiplications. (Both methods are well known; see H. Warren, "Hacker's Delight", 6-1, and D. Lemire, "Quickly
/// parsing eight digits", 2018.)
#[inline(always)]
pub fn short_number(bytes: &[u8]) -> Option<(u64, usize)> {
    const EACH: u64 = 0x0101_0101_0101_0101;
    let word = u64::from_le_bytes(*bytes.get(1..)?.first_chunk::<8>()?);
    let return_is_zero = word ^ (EACH * u64::from(b'\r'));
    let marked = return_is_zero.wrapping_sub(EACH) & !return_is_zero & (EACH << 7);
    let digits = marked.trailing_zeros() / 8;
    // After seven digits, the line feed would lie beyond the word, and may not have arrived yet.
    if digits == 0 || digits > 6 {
        return None;
    }
    let shift = 64 - 8 * digits;
    let text = (word << shift) | ((EACH * u64::from(b'0')) & ((1 << shift) - 1));
    let all_digits = (text & (EACH * 0xf0)) | ((text.wrapping_add(EACH * 6) & (EACH * 0xf0)) >> 4)
        == EACH * 0x33;
    if !all_digits {
        return None;
    }
    let pairs = (text & (EACH * 0x0f)).wrapping_mul((10 << 8) + 1) >> 8;
    let fours = (pairs & 0x00ff_00ff_00ff_00ff).wrapping_mul((100 << 16) + 1) >> 16;
    let value = (fours & 0x0000_ffff_0000_ffff).wrapping_mul((10_000 << 32) + 1) >> 32;
    Some((value, digits as usize + 3))
}

/// Returns the RESP line at the start of `bytes`, or `None` if it is incomplete.
#[inline]
pub fn head(bytes: &[u8]) -> Result<Option<Head<'_>>, Malformed> {
    let Some((&kind, line)) = bytes.split_first() else {
        return Ok(None);
    };
    if !b"$+:-*_%~>|#,(=!".contains(&kind) {
        return Err(Malformed);
    }
    let Some(end) = line.iter().take(LINE_LIMIT).position(|&byte| byte == b'\n') else {
        return if line.len() < LINE_LIMIT {
            Ok(None)
        } else {
            Err(Malformed)
        };
    };
    let text = line
        .get(..end)
        .and_then(|text| text.strip_suffix(b"\r"))
        .ok_or(Malformed)?;
    Ok(Some(Head {
        kind,
        text,
        length: end + 2,
    }))
}

/// Returns the number of elements that follow the line `head`, if it starts an aggregate.
#[inline]
pub fn elements(head: &Head<'_>) -> Result<u64, Malformed> {
    match head.kind {
        b'*' | b'~' | b'>' if head.text != b"-1" => number(head.text),
        b'%' | b'|' => Ok(2 * number(head.text)?),
        _ => Ok(0),
    }
}

/// Returns the meaning of a reply, such as nil or an error, whose first line is `head`.
#[inline]
pub fn says(head: &Head<'_>) -> Reply {
    match (head.kind, head.text) {
        (b'-' | b'!', _) => Reply::Error,
        (b'_', _) | (b'$' | b'*', b"-1") => Reply::Nil,
        (b':' | b'*' | b'~' | b'%', b"0") => Reply::Zero,
        _ => Reply::Value,
    }
}

/// Parses the length of a bulk string or the element count of an aggregate.
#[inline]
pub fn number(text: &[u8]) -> Result<u64, Malformed> {
    if text.is_empty() || text.len() > DIGITS_LIMIT || !text.iter().all(u8::is_ascii_digit) {
        return Err(Malformed);
    }
    let value = text
        .iter()
        .fold(0, |value, digit| value * 10 + u64::from(digit - b'0'));
    if value > COUNT_LIMIT {
        Err(Malformed)
    } else {
        Ok(value)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Scans all replies in `stream`, which arrives in pieces that end at the positions `cuts`.
    fn replies(stream: &[u8], cuts: &[usize]) -> Result<Vec<(Reply, Vec<u8>)>, Malformed> {
        let (mut scanner, mut found, mut kept) = (Scanner::default(), Vec::new(), Vec::new());
        let mut from = 0;
        for cut in cuts.iter().copied().chain([stream.len()]) {
            kept.extend_from_slice(&stream[from..cut.max(from)]);
            from = cut.max(from);
            loop {
                match scanner.next(&kept)? {
                    Step::Reply(used, reply) => {
                        kept.drain(..used);
                        let word = if reply == Reply::Error {
                            scanner.word().to_vec()
                        } else {
                            Vec::new()
                        };
                        found.push((reply, word));
                    }
                    Step::More(used) => {
                        kept.drain(..used);
                        break;
                    }
                }
            }
        }
        assert!(
            kept.is_empty(),
            "left over: {:?}",
            String::from_utf8_lossy(&kept)
        );
        Ok(found)
    }

    /// Generates an encoded RESP value, and the result of scanning it as a complete reply.
    pub(in super::super) fn element() -> impl Strategy<Value = (Vec<u8>, Reply)> {
        let leaf = prop_oneof![
            proptest::collection::vec(any::<u8>(), 0..300).prop_map(|body| (
                [format!("${}\r\n", body.len()).as_bytes(), &body, b"\r\n"].concat(),
                Reply::Value
            )),
            any::<i64>().prop_map(|n| (
                format!(":{n}\r\n").into(),
                if n == 0 { Reply::Zero } else { Reply::Value }
            )),
            Just((b":0\r\n".to_vec(), Reply::Zero)),
            Just((b"+OK\r\n".to_vec(), Reply::Value)),
            "[a-zA-Z ]{0,40}".prop_map(|text| (format!("+{text}\r\n").into(), Reply::Value)),
            "[a-zA-Z ]{0,40}".prop_map(|text| (format!("-{text}\r\n").into(), Reply::Error)),
            "[a-zA-Z ]{0,40}".prop_map(|text| (
                format!("!{}\r\n{text}\r\n", text.len()).into(),
                Reply::Error
            )),
            "[a-zA-Z ]{0,40}".prop_map(|text| (
                format!("={}\r\ntxt:{text}\r\n", text.len() + 4).into(),
                Reply::Value
            )),
            Just((b"$-1\r\n".to_vec(), Reply::Nil)),
            Just((b"*-1\r\n".to_vec(), Reply::Nil)),
            Just((b"_\r\n".to_vec(), Reply::Nil)),
            Just((b"#t\r\n".to_vec(), Reply::Value)),
            Just((b",1.5\r\n".to_vec(), Reply::Value)),
            Just((
                b"(123456789012345678901234567890\r\n".to_vec(),
                Reply::Value
            )),
        ];
        leaf.prop_recursive(4, 32, 5, |inner| {
            (
                prop::sample::select(b"*~%".to_vec()),
                proptest::collection::vec((inner.clone(), inner), 0..5),
                any::<bool>(),
            )
                .prop_map(|(kind, pairs, attribute)| {
                    let elements = if kind == b'%' {
                        pairs.len()
                    } else {
                        2 * pairs.len()
                    };
                    let mut bytes = if attribute {
                        b"|1\r\n+ttl\r\n*1\r\n:0\r\n".to_vec()
                    } else {
                        Vec::new()
                    };
                    bytes.extend(format!("{}{elements}\r\n", kind as char).bytes());
                    for (left, right) in pairs {
                        bytes.extend(left.0);
                        bytes.extend(right.0);
                    }
                    let reply = if elements == 0 {
                        Reply::Zero
                    } else {
                        Reply::Value
                    };
                    (bytes, reply)
                })
        })
    }

    proptest! {
        #[test]
        fn replies_are_scanned_in_pieces_of_any_length(
            elements in proptest::collection::vec((element(), any::<bool>()), 0..8),
            cuts in proptest::collection::vec(any::<prop::sample::Index>(), 0..20),
        ) {
            let (mut stream, mut expected) = (Vec::new(), Vec::new());
            for ((bytes, reply), push) in elements {
                if push {
                    stream.extend(b">2\r\n+invalidate\r\n*1\r\n$1\r\nk\r\n");
                }
                stream.extend(bytes);
                expected.push(reply);
            }
            let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut.index(stream.len() + 1)).collect();
            cuts.sort_unstable();
            let found = replies(&stream, &cuts).unwrap();
            prop_assert_eq!(found.iter().map(|found| found.0).collect::<Vec<_>>(), expected);
            prop_assert_eq!(replies(&stream, &(0..stream.len()).collect::<Vec<_>>()).unwrap(), found);
        }

        #[test]
        fn values_are_scanned_completely_in_pieces_of_any_length(
            bodies in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..300), 1..5),
            cuts in proptest::collection::vec(any::<prop::sample::Index>(), 0..20),
        ) {
            let stream: Vec<u8> = bodies
                .iter()
                .flat_map(|body| [format!("${}\r\n", body.len()).as_bytes(), body, b"\r\n"].concat())
                .collect();
            let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut.index(stream.len() + 1)).collect();
            cuts.sort_unstable();
            let (mut scanner, mut kept, mut from) = (Scanner::default(), Vec::new(), 0);
            let (mut seen, mut found) = (Vec::new(), Vec::new());
            for cut in cuts.into_iter().chain([stream.len()]) {
                kept.extend_from_slice(&stream[from..cut]);
                from = cut;
                while let Step::Reply(used, _) = {
                    let step = scanner.next_with_contents(&kept, &mut |piece| seen.extend_from_slice(piece)).unwrap();
                    let (Step::Reply(used, _) | Step::More(used)) = step;
                    kept.drain(..used);
                    step
                } {
                    let _ = used;
                    found.push(std::mem::take(&mut seen));
                }
            }
            prop_assert_eq!(found, bodies);
        }

        #[test]
        fn arbitrary_bytes_never_cause_a_panic_or_a_read_past_the_end(bytes in proptest::collection::vec(
            prop_oneof![any::<u8>(), prop::sample::select(b"$*%|>!-+:_\r\n0123456789".to_vec())], 0..200)) {
            let (mut scanner, mut rest) = (Scanner::default(), bytes.as_slice());
            while let Ok(Step::Reply(used, _)) = scanner.next(rest) {
                prop_assert!(used > 0 && used <= rest.len());
                rest = &rest[used..];
            }
        }

        #[test]
        fn short_and_long_numbers_are_parsed_alike(value in 0_u64..20_000_000, tail in "[ -~]{0,9}") {
            let line = format!("${value}\r\n{tail}");
            if let Some(found) = short_number(line.as_bytes()) {
                prop_assert_eq!(found, (value, value.to_string().len() + 3));
            } else {
                prop_assert!(value > 999_999 || line.len() < 9);
            }
        }
    }

    #[test]
    fn an_integer_of_any_length_can_be_cut_at_any_byte() {
        for digits in 1..=18 {
            let stream = format!(":{}\r\n$-1\r\n", "3".repeat(digits));
            for cut in 0..stream.len() {
                assert_eq!(
                    replies(stream.as_bytes(), &[cut]).unwrap(),
                    [(Reply::Value, Vec::new()), (Reply::Nil, Vec::new())],
                    "{stream:?} cut at {cut}"
                );
            }
        }
    }

    #[test]
    fn errors_are_known_by_their_first_word() {
        let stream = b"-OOM command not allowed when used memory > 'maxmemory'.\r\n!12\r\nSYNTAX wrong\r\n-\r\n";
        let words: Vec<_> = replies(stream, &[])
            .unwrap()
            .into_iter()
            .map(|found| found.1)
            .collect();
        assert_eq!(words, [b"OOM".to_vec(), b"SYNTAX".to_vec(), Vec::new()]);
        let mut scanner = Scanner::default();
        scanner.next(stream).unwrap();
        let text = b"OOM command not allowed when used memory > 'maxmemory'.";
        assert_eq!(scanner.error(), text);
    }

    #[test]
    fn missing_values_in_an_array_are_reported_by_position() {
        let stream = b"*5\r\n$1\r\na\r\n$-1\r\n_\r\n:0\r\n$-1\r\n*2\r\n$-1\r\n$0\r\n\r\n";
        let mut scanner = Scanner::default();
        let nils = |scanner: &Scanner| {
            (0..6)
                .map(|place| scanner.is_nil(place))
                .collect::<Vec<_>>()
        };
        let first = scanner.next(stream).unwrap();
        assert_eq!(first, Step::Reply(28, Reply::Value));
        assert_eq!(nils(&scanner), [false, true, true, false, true, false]);
        scanner.next(&stream[28..]).unwrap();
        assert_eq!(nils(&scanner), [true, false, false, false, false, false]);
    }

    #[test]
    fn invalid_resp_is_rejected() {
        for bytes in [
            &b"HTTP/1.1 400 Bad Request\r\n"[..],
            b"$x\r\n",
            b"$99999999999999\r\n",
            b"*5x\r\n",
            b"+a\n",
            b"$-2\r\n",
        ] {
            assert_eq!(
                Scanner::default().next(bytes),
                Err(Malformed),
                "{}",
                String::from_utf8_lossy(bytes)
            );
        }
        let endless = [b"+".to_vec(), vec![b'a'; LINE_LIMIT]].concat();
        assert_eq!(Scanner::default().next(&endless), Err(Malformed));
    }

    #[test]
    fn pushes_are_skipped_wherever_they_are_split() {
        let bytes =
            b">2\r\n$10\r\ninvalidate\r\n*1\r\n$2\r\n>k\r\n>2\r\n$10\r\ninvalidate\r\n_\r\n:7\r\n";
        let start = bytes.len() - 4;
        for split in 0..=start {
            let mut scanner = Scanner::default();
            let (used, has_reply) = scanner.skip_pushes(&bytes[..split]).unwrap();
            assert!(!has_reply, "{split}");
            assert_eq!(
                scanner.skip_pushes(&bytes[used..]),
                Ok((start - used, true)),
                "{split}"
            );
            assert_eq!(
                scanner.next(&bytes[start..]),
                Ok(Step::Reply(4, Reply::Value))
            );
        }
    }
}
