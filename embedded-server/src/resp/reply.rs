//! Writes replies to the output buffer of a connection, in RESP2 or RESP3.
//!
//! RESP2 clients receive the types that only RESP3 has in another form, as from Redis: maps as flat arrays, doubles as bulk
//! strings, booleans as integers, nulls as `$-1` or `*-1`.

use crate::text::float;

/// The version of the Redis protocol (RESP) on a connection. The client selects it with HELLO.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Protocol {
    /// RESP2, with which every connection starts.
    #[default]
    Resp2,
    /// RESP3, which has more types and push messages.
    Resp3,
}

impl Protocol {
    /// Returns the version number of the protocol, as HELLO and CLIENT LIST reply it.
    #[must_use]
    pub fn version(self) -> i64 {
        match self {
            Self::Resp2 => 2,
            Self::Resp3 => 3,
        }
    }
}

/// The position of an array or map whose length is not known yet. Pass it to [`Reply::finish_array`] or [`Reply::finish_map`].
#[derive(Debug)]
#[must_use = "an aggregate that is never finished has no header"]
pub struct Deferred(usize);

/// An output buffer with methods that write replies.
#[derive(Debug)]
pub struct Reply {
    out: Vec<u8>,
    protocol: Protocol,
    limit: usize,
    /// The position in the buffer of the latest error reply, for the error statistics.
    error_at: Option<usize>,
}

impl Default for Reply {
    fn default() -> Self {
        Self {
            out: Vec::new(),
            protocol: Protocol::default(),
            limit: usize::MAX,
            error_at: None,
        }
    }
}

/// Writes further output to the end of existing bytes.
impl From<Vec<u8>> for Reply {
    fn from(out: Vec<u8>) -> Self {
        Self {
            out,
            ..Self::default()
        }
    }
}

impl From<Reply> for Vec<u8> {
    fn from(reply: Reply) -> Self {
        reply.out
    }
}

impl Reply {
    /// Creates an empty output buffer.
    #[must_use]
    pub fn new(protocol: Protocol) -> Self {
        Self {
            protocol,
            ..Self::default()
        }
    }

    /// Returns the RESP version in which the replies are written.
    #[must_use]
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Changes the RESP version for the following replies.
    pub fn set_protocol(&mut self, protocol: Protocol) {
        self.protocol = protocol;
    }

    /// Sets the maximum size of the output buffer in bytes, from `client-output-buffer-limit`. The server closes a
    /// connection whose buffer is larger.
    pub(crate) fn set_limit(&mut self, bytes: usize) {
        self.limit = bytes;
    }

    /// Returns whether the output buffer exceeds its maximum size. The server will then close the connection, so
    /// further output can be omitted.
    #[must_use]
    #[inline]
    pub fn is_over(&self) -> bool {
        self.out.len() > self.limit
    }

    /// Returns whether the client understands RESP3.
    #[must_use]
    pub fn is_resp3(&self) -> bool {
        self.protocol == Protocol::Resp3
    }

    /// Returns the bytes in the output buffer.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.out
    }

    /// Returns the number of bytes in the output buffer.
    #[must_use]
    pub fn len(&self) -> usize {
        self.out.len()
    }

    /// Returns whether the output buffer is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.out.is_empty()
    }

    /// Removes everything after the first `len` bytes of the output buffer.
    pub fn truncate(&mut self, len: usize) {
        self.out.truncate(len);
        self.error_at = None;
    }

    /// Empties the output buffer. Memory beyond `keep` bytes is freed.
    pub fn clear(&mut self, keep: usize) {
        self.out.clear();
        self.error_at = None;
        if self.out.capacity() > keep {
            self.out.shrink_to(keep);
        }
    }

    /// Returns the contents of the output buffer and replaces the buffer by an empty one with room for as many bytes.
    pub fn take(&mut self) -> Vec<u8> {
        let next = Vec::with_capacity(self.out.len());
        self.error_at = None;
        let mut written = std::mem::replace(&mut self.out, next);
        if written.capacity() / 2 > written.len() {
            written.shrink_to_fit();
        }
        written
    }

    /// Whether there was an error reply since the last call of [`Reply::take_error_code`].
    #[inline]
    pub(crate) fn has_error(&self) -> bool {
        self.error_at.is_some()
    }

    /// The text of the error reply whose code [`Reply::take_error_code`] would return.
    pub(crate) fn error_text(&self) -> Option<&[u8]> {
        let rest = self.out.get(self.error_at? + 1..)?;
        rest.split(|byte| *byte == b'\r').next()
    }

    /// Returns the error code (`ERR`, `WRONGTYPE`, `OOM`...) of the latest error reply, or `None` if there was no error
    /// reply since the last call.
    #[inline]
    pub(crate) fn take_error_code(&mut self) -> Option<&[u8]> {
        let start = self.error_at.take()? + 1;
        let line = self.out.get(start..)?;
        let end = line
            .iter()
            .position(|byte| matches!(byte, b' ' | b'\r'))
            .unwrap_or(line.len());
        line.get(..end)
    }

    /// Writes bytes that are already encoded in the protocol.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    /// Writes `+OK`.
    #[inline]
    pub fn ok(&mut self) {
        self.raw(b"+OK\r\n");
    }

    /// Writes a simple string. `text` must not contain line breaks.
    pub fn simple(&mut self, text: &str) {
        self.out.push(b'+');
        self.line(text.as_bytes());
    }

    /// Writes a simple string of any bytes. Line breaks become spaces.
    pub fn status(&mut self, text: &[u8]) {
        self.out.push(b'+');
        self.one_line(text);
    }

    /// Writes an error reply. `text` must start with an error code (`ERR`, `WRONGTYPE`...). Line breaks become spaces,
    /// because the text may quote an argument of the client.
    pub fn error(&mut self, text: &str) {
        self.error_bytes(text.as_bytes());
    }

    /// Like [`Reply::error`], for a text that may not be UTF-8.
    pub(crate) fn error_bytes(&mut self, text: &[u8]) {
        self.error_at = Some(self.out.len());
        self.out.push(b'-');
        self.one_line(text);
    }

    fn one_line(&mut self, text: &[u8]) {
        self.out.extend(text.iter().map(|&byte| {
            if matches!(byte, b'\r' | b'\n') {
                b' '
            } else {
                byte
            }
        }));
        self.raw(b"\r\n");
    }

    /// Writes an integer reply.
    #[inline]
    pub fn integer(&mut self, value: i64) {
        match value {
            0 => self.raw(b":0\r\n"),
            1 => self.raw(b":1\r\n"),
            _ => self.header(b':', value),
        }
    }

    /// Writes a number, for example of elements, as an integer reply.
    pub fn count(&mut self, value: usize) {
        self.integer(i64::try_from(value).unwrap_or(i64::MAX));
    }

    /// Writes an integer reply, which cannot be higher than `i64::MAX`.
    pub(crate) fn unsigned(&mut self, value: u64) {
        self.integer(i64::try_from(value).unwrap_or(i64::MAX));
    }

    /// Writes an array of bulk strings.
    pub(crate) fn bulks(&mut self, items: impl ExactSizeIterator<Item: AsRef<[u8]>>) {
        self.array(items.len());
        items.for_each(|item| self.bulk(item.as_ref()));
    }

    /// Writes an entry of a map whose value is a bulk string.
    pub(crate) fn text_entry(&mut self, name: &str, value: impl AsRef<[u8]>) {
        self.bulk(name.as_bytes());
        self.bulk(value.as_ref());
    }

    /// Writes an entry of a map whose value is an integer.
    pub(crate) fn integer_entry(&mut self, name: &str, value: i64) {
        self.bulk(name.as_bytes());
        self.integer(value);
    }

    /// Writes an entry of a map whose value is an integer, as [`Reply::unsigned`] does.
    pub(crate) fn unsigned_entry(&mut self, name: &str, value: u64) {
        self.bulk(name.as_bytes());
        self.unsigned(value);
    }

    /// Writes a bulk string.
    #[inline]
    pub fn bulk(&mut self, bytes: &[u8]) {
        let room = self.out.capacity() - self.out.len();
        if room < bytes.len() + 16 && !self.make_room(bytes.len() + 16) {
            return;
        }
        self.length(b'$', bytes.len());
        self.raw(bytes);
        self.raw(b"\r\n");
    }

    /// Reserves memory for a string of `bytes` bytes. Returns false if the output buffer exceeds its maximum size, so
    /// that the caller can omit the string.
    #[cold]
    fn make_room(&mut self, bytes: usize) -> bool {
        let is_wanted = !self.is_over();
        if is_wanted {
            self.out.reserve(bytes);
        }
        is_wanted
    }

    /// Writes a bulk string, or a null if `bytes` is `None`.
    #[inline]
    pub(crate) fn bulk_or_null(&mut self, bytes: Option<&[u8]>) {
        match bytes {
            Some(bytes) => self.bulk(bytes),
            None => self.null(),
        }
    }

    /// Writes a null in place of a bulk string: `$-1`, or `_` in RESP3.
    #[inline]
    pub fn null(&mut self) {
        match self.protocol {
            Protocol::Resp2 => self.raw(b"$-1\r\n"),
            Protocol::Resp3 => self.raw(b"_\r\n"),
        }
    }

    /// Writes a null in place of an array: `*-1`, or `_` in RESP3.
    pub(crate) fn null_array(&mut self) {
        match self.protocol {
            Protocol::Resp2 => self.raw(b"*-1\r\n"),
            Protocol::Resp3 => self.raw(b"_\r\n"),
        }
    }

    /// Encodes a command as an array of bulk strings, as clients send it.
    #[must_use]
    pub fn command(words: &[&[u8]]) -> Vec<u8> {
        let mut command = Self::default();
        command.bulks(words.iter());
        command.out
    }

    /// Starts an array reply of `len` elements, which the caller writes next.
    pub fn array(&mut self, len: usize) {
        self.length(b'*', len);
    }

    /// Starts a map of `len` pairs, which the caller writes next. RESP2 clients receive an array of twice the length.
    pub fn map(&mut self, len: usize) {
        match self.protocol {
            Protocol::Resp2 => self.length(b'*', len * 2),
            Protocol::Resp3 => self.length(b'%', len),
        }
    }

    /// Starts a set of `len` members, which the caller writes next. RESP2 clients receive an array.
    pub fn set(&mut self, len: usize) {
        self.length(if self.is_resp3() { b'~' } else { b'*' }, len);
    }

    /// Starts a push message of `len` elements, which the caller writes next. RESP2 clients receive an array.
    pub fn push(&mut self, len: usize) {
        self.length(if self.is_resp3() { b'>' } else { b'*' }, len);
    }

    /// Starts an array or map whose length is not known yet. The caller writes its elements next.
    pub(crate) fn defer_array(&mut self) -> Deferred {
        Deferred(self.out.len())
    }

    /// Inserts the header of an array in front of its `len` elements, after they were written.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "spent: an array is finished once"
    )]
    pub(crate) fn finish_array(&mut self, at: Deferred, len: usize) {
        self.finish(at.0, b'*', len);
    }

    /// Inserts the header of a map in front of its elements, after they were written. `len` is the number of pairs in
    /// RESP3 and the number of elements in RESP2.
    #[expect(
        clippy::needless_pass_by_value,
        reason = "spent: a map is finished once"
    )]
    pub(crate) fn finish_map(&mut self, at: Deferred, len: usize) {
        let kind = if self.is_resp3() { b'%' } else { b'*' };
        self.finish(at.0, kind, len);
    }

    /// Inserts the header of an array or a map at the position `at` of the output buffer.
    fn finish(&mut self, at: usize, kind: u8, len: usize) {
        let end = self.out.len();
        self.length(kind, len);
        let header = self.out.len() - end;
        if let Some(written) = self.out.get_mut(at..) {
            written.rotate_right(header);
        }
    }

    /// Writes a floating-point number with up to 17 significant digits, as Redis 7.0 does. RESP2 clients receive a bulk
    /// string.
    pub fn double(&mut self, value: f64) {
        self.typed_text(b',', float::print(value).as_bytes());
    }

    /// Writes a floating-point number with up to 17 decimal places. RESP2 clients receive a bulk string.
    pub(crate) fn exact_double(&mut self, value: f64) {
        let text = format!("{value:.17}");
        let text = text.trim_end_matches('0').trim_end_matches('.');
        self.typed_text(b',', text.as_bytes());
    }

    /// Writes a boolean. RESP2 clients receive the integer 1 or 0.
    pub(crate) fn boolean(&mut self, value: bool) {
        match (self.protocol, value) {
            (Protocol::Resp2, _) => self.integer(i64::from(value)),
            (Protocol::Resp3, true) => self.raw(b"#t\r\n"),
            (Protocol::Resp3, false) => self.raw(b"#f\r\n"),
        }
    }

    /// Writes a verbatim string with its format (`txt` or `mkd`). RESP2 clients receive a bulk string.
    pub(crate) fn verbatim(&mut self, format: &[u8; 3], text: &[u8]) {
        match self.protocol {
            Protocol::Resp2 => self.bulk(text),
            Protocol::Resp3 => {
                self.length(b'=', text.len() + 4);
                self.raw(format);
                self.out.push(b':');
                self.line(text);
            }
        }
    }

    /// Writes a big number from its decimal digits. RESP2 clients receive a bulk string.
    pub(crate) fn big_number(&mut self, digits: &str) {
        self.typed_text(b'(', digits.as_bytes());
    }

    /// Writes a line of this kind in RESP3. RESP2 lacks the kind, so it gets a bulk string.
    #[inline]
    fn typed_text(&mut self, kind: u8, text: &[u8]) {
        match self.protocol {
            Protocol::Resp2 => self.bulk(text),
            Protocol::Resp3 => {
                self.out.push(kind);
                self.line(text);
            }
        }
    }

    fn line(&mut self, text: &[u8]) {
        self.raw(text);
        self.raw(b"\r\n");
    }

    #[inline]
    fn length(&mut self, kind: u8, len: usize) {
        match u8::try_from(len) {
            // Nearly every length has one or two digits, for which these branches are faster than the general one.
            Ok(len @ 0..=9) => self.raw(&[kind, b'0' + len, b'\r', b'\n']),
            Ok(len @ 10..=99) => self.raw(&[kind, b'0' + len / 10, b'0' + len % 10, b'\r', b'\n']),
            _ => self.header(kind, i64::try_from(len).unwrap_or(i64::MAX)),
        }
    }

    fn header(&mut self, kind: u8, value: i64) {
        self.out.push(kind);
        let mut digits = itoa::Buffer::new();
        self.line(digits.format(value).as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(protocol: Protocol, write: impl FnOnce(&mut Reply)) -> String {
        let mut reply = Reply::new(protocol);
        write(&mut reply);
        String::from_utf8(reply.bytes().to_vec()).unwrap()
    }

    #[test]
    fn every_type_is_written_in_both_protocols() {
        type Case = (fn(&mut Reply), &'static str, &'static str);
        let cases: &[Case] = &[
            (|r| r.simple("PONG"), "+PONG\r\n", "+PONG\r\n"),
            (|r| r.error("ERR a\r\nb"), "-ERR a  b\r\n", "-ERR a  b\r\n"),
            (|r| r.integer(-42), ":-42\r\n", ":-42\r\n"),
            (|r| r.bulk(b"ab"), "$2\r\nab\r\n", "$2\r\nab\r\n"),
            (
                |r| r.bulk(&[b'x'; 10]),
                "$10\r\nxxxxxxxxxx\r\n",
                "$10\r\nxxxxxxxxxx\r\n",
            ),
            (|r| r.null(), "$-1\r\n", "_\r\n"),
            (|r| r.null_array(), "*-1\r\n", "_\r\n"),
            (|r| r.array(100), "*100\r\n", "*100\r\n"),
            (|r| r.map(2), "*4\r\n", "%2\r\n"),
            (|r| r.set(1), "*1\r\n", "~1\r\n"),
            (|r| r.push(3), "*3\r\n", ">3\r\n"),
            (|r| r.double(1.5), "$3\r\n1.5\r\n", ",1.5\r\n"),
            (|r| r.double(3.0), "$1\r\n3\r\n", ",3\r\n"),
            (
                |r| r.double(f64::NEG_INFINITY),
                "$4\r\n-inf\r\n",
                ",-inf\r\n",
            ),
            (|r| r.boolean(true), ":1\r\n", "#t\r\n"),
            (
                |r| r.verbatim(b"txt", b"hi"),
                "$2\r\nhi\r\n",
                "=6\r\ntxt:hi\r\n",
            ),
            (|r| r.big_number("123"), "$3\r\n123\r\n", "(123\r\n"),
        ];
        for (write, resp2, resp3) in cases {
            assert_eq!(written(Protocol::Resp2, write), *resp2);
            assert_eq!(written(Protocol::Resp3, write), *resp3);
        }
    }

    #[test]
    fn a_deferred_array_gets_its_length_afterwards() {
        let text = written(Protocol::Resp2, |reply| {
            reply.ok();
            let at = reply.defer_array();
            reply.integer(7);
            reply.integer(8);
            reply.finish_array(at, 2);
        });
        assert_eq!(text, "+OK\r\n*2\r\n:7\r\n:8\r\n");
    }

    #[test]
    fn the_code_of_an_error_is_returned_once() {
        let mut reply = Reply::default();
        reply.error("OOM command not allowed when used memory > 'maxmemory'.");
        assert_eq!(reply.take_error_code(), Some(&b"OOM"[..]));
        assert_eq!(reply.take_error_code(), None);
    }
}
