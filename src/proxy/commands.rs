//! Finds the commands in the bytes that a client sends, which can be split at any position.
//!
//! A server's parser needs a whole command in memory. This one keeps only the length and a hash of a long word.

use embedded_server::resp::parser::Limits;
use embedded_server::resp::{Batch, Parser};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use cachebench_loadgen::resp::scan::{LINE_LIMIT, Malformed, number};
use cachebench_traces::reduce::Words;
use cachebench_traces::trace::recorded::WORDS_MAX;

/// Maximum length in bytes of a word whose contents are looked at.
const WORD_BYTES_MAX: usize = 1024;
/// Maximum number of bytes that are kept of a command that arrives in pieces.
const KEPT_BYTES_MAX: usize = 64 << 20;
/// Number of bytes and of words for which memory stays allocated between commands.
const IDLE_CAPACITY: usize = 4096;

/// The place of a word. If the place is shorter than the word, it has the word's digest.
#[derive(Debug, Clone, Copy)]
struct Span {
    start: u32,
    end: u32,
    length: u32,
}

/// The name and the arguments of a command.
#[derive(Debug, Clone, Copy)]
pub(super) struct ParsedWords<'a> {
    bytes: &'a [u8],
    spans: &'a [Span],
    /// Whether words are missing, because the command is too large.
    pub(super) is_cut: bool,
}

impl<'a> ParsedWords<'a> {
    #[inline]
    fn kept(&self, span: &Span) -> &'a [u8] {
        let range = span.start as usize..span.end as usize;
        self.bytes.get(range).unwrap_or_default()
    }
}

impl<'a> Words<'a> for ParsedWords<'a> {
    #[inline]
    fn count(&self) -> usize {
        self.spans.len()
    }

    #[inline]
    fn length(&self, place: usize) -> u32 {
        self.spans.get(place).map_or(0, |span| span.length)
    }

    #[inline]
    fn get(&self, place: usize) -> Option<&'a [u8]> {
        let span = self.spans.get(place)?;
        (span.length as usize <= WORD_BYTES_MAX).then(|| self.kept(span))
    }

    fn digest(&self, place: usize) -> u64 {
        let kept = self.spans.get(place).map(|span| self.kept(span));
        let kept = kept.unwrap_or_default();
        match kept.first_chunk() {
            Some(digest) if kept.len() < self.length(place) as usize => u64::from_le_bytes(*digest),
            _ => xxh3_64(kept),
        }
    }
}

/// Finds the commands of one connection.
#[derive(Default)]
pub(super) struct Commands {
    spans: Vec<Span>,
    /// The words of a command that arrives in pieces.
    kept: Vec<u8>,
    /// The start of an incomplete line.
    line: Vec<u8>,
    /// Number of words of the command that are not complete yet.
    missing: u64,
    /// The length of the word that is being read, and how many of its bytes are still to come, with its line break.
    word: Option<(u32, usize)>,
    hasher: Option<Box<Xxh3>>,
    is_cut: bool,
}

/// Reads a line such as `$12\r\n` at `at`. Returns the number and the place after the line.
#[inline]
fn short_line(input: &[u8], mut at: usize, mark: u8) -> Option<(usize, usize)> {
    let mut number = match input.get(at..at + 2)? {
        [first, digit @ b'0'..=b'9'] if *first == mark => usize::from(digit - b'0'),
        _ => return None,
    };
    at += 2;
    loop {
        match *input.get(at)? {
            b'\r' => return (input.get(at + 1) == Some(&b'\n')).then_some((number, at + 2)),
            digit @ b'0'..=b'9' if number < WORDS_MAX / 10 => {
                number = number * 10 + usize::from(digit - b'0');
            }
            _ => return None,
        }
        at += 1;
    }
}

impl Commands {
    /// Whether the bytes so far end within a command.
    pub(super) fn is_within_command(&self) -> bool {
        self.missing > 0 || !self.line.is_empty()
    }

    /// Removes the next command from `input`. Returns `None` if `input` ends before that is complete.
    #[inline]
    pub(super) fn next<'a, 'i: 'a>(
        &'a mut self,
        input: &mut &'i [u8],
    ) -> Result<Option<ParsedWords<'a>>, Malformed> {
        if !self.is_within_command() {
            if input.is_empty() {
                return Ok(None);
            }
            self.spans.clear();
            self.spans.shrink_to(IDLE_CAPACITY);
            if let Some(bytes) = self.whole(input).and_then(|end| input.split_off(..end)) {
                return Ok(Some(ParsedWords {
                    bytes,
                    spans: &self.spans,
                    is_cut: false,
                }));
            }
            self.spans.clear();
            self.kept.clear();
            self.kept.shrink_to(IDLE_CAPACITY);
            self.is_cut = false;
        }
        Ok(self.piecewise(input)?.then_some(ParsedWords {
            bytes: &self.kept,
            spans: &self.spans,
            is_cut: self.is_cut,
        }))
    }

    /// The usual case, which copies nothing: finds the words of a command that is complete. Returns its length.
    #[inline]
    fn whole(&mut self, input: &[u8]) -> Option<usize> {
        let (count, mut at) = short_line(input, 0, b'*').filter(|(count, _)| *count > 0)?;
        for _ in 0..count {
            let (length, start) = short_line(input, at, b'$')?;
            self.spans.push(Span {
                start: start as u32,
                end: (start + length) as u32,
                length: length as u32,
            });
            at = start + length + 2;
        }
        (at <= input.len()).then_some(at)
    }

    /// Reads on. Returns whether a command is complete.
    #[inline(never)]
    fn piecewise(&mut self, input: &mut &[u8]) -> Result<bool, Malformed> {
        while !input.is_empty() {
            if let Some((length, left)) = self.word {
                self.continue_word(length, left, input);
            } else {
                let end = input.iter().position(|byte| *byte == b'\n');
                let piece = input.split_off(..end.map_or(input.len(), |end| end + 1));
                self.line.extend_from_slice(piece.unwrap_or_default());
                if end.is_some() {
                    self.finish_line()?;
                    self.line.clear();
                } else if self.line.len() > LINE_LIMIT {
                    return Err(Malformed);
                }
            }
            if self.missing == 0 && !self.spans.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn finish_line(&mut self) -> Result<(), Malformed> {
        match (self.missing, &self.line[..]) {
            // Servers ignore a command without words.
            (0, [b'*', b'-', ..]) => {}
            (0, [b'*', digits @ .., b'\r', b'\n']) => self.missing = number(digits)?,
            (0, [b'*', ..]) => return Err(Malformed),
            (0, _) => self.split_inline_command()?,
            (_, [b'$', digits @ .., b'\r', b'\n']) => {
                let length = u32::try_from(number(digits)?).map_err(|_| Malformed)?;
                self.word = Some((length, length as usize + 2));
                self.is_cut |= self.spans.len() == WORDS_MAX || self.kept.len() > KEPT_BYTES_MAX;
                if length as usize > WORD_BYTES_MAX {
                    self.hasher.get_or_insert_default().reset();
                }
            }
            _ => return Err(Malformed),
        }
        Ok(())
    }

    fn continue_word(&mut self, length: u32, left: usize, input: &mut &[u8]) {
        let piece = input.split_off(..left.min(input.len())).unwrap_or_default();
        let contents = &piece[..piece.len().min(left.saturating_sub(2))];
        let mut hasher = (self.hasher.as_mut()).filter(|_| length as usize > WORD_BYTES_MAX);
        match &mut hasher {
            _ if self.is_cut => {}
            Some(hasher) => hasher.update(contents),
            None => self.kept.extend_from_slice(contents),
        }
        if piece.len() < left {
            self.word = Some((length, left - piece.len()));
            return;
        }
        (self.word, self.missing) = (None, self.missing - 1);
        if !self.is_cut {
            (self.kept).extend(
                hasher
                    .into_iter()
                    .flat_map(|hasher| hasher.digest().to_le_bytes()),
            );
            self.close_word(length);
        }
    }

    /// Makes a word of the bytes that were kept since the last one.
    fn close_word(&mut self, length: u32) {
        let start = self.spans.last().map_or(0, |span| span.end);
        let end = self.kept.len() as u32;
        self.spans.push(Span { start, end, length });
    }

    /// Splits a line such as `SET key "a value"` as a server does.
    fn split_inline_command(&mut self) -> Result<(), Malformed> {
        let limits = Limits {
            bulk_bytes_max: LINE_LIMIT,
            authenticated: true,
        };
        let (mut line, mut batch) = (std::mem::take(&mut self.line), Batch::default());
        let progress = Parser::default().parse(&mut line, limits, &mut batch);
        for word in batch.commands(&line).flat_map(|command| command.iter()) {
            self.kept.extend_from_slice(word);
            self.close_word(word.len() as u32);
        }
        progress.error.map_or(Ok(()), |_| Err(Malformed))
    }
}
