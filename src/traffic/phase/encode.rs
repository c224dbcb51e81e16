//! Encodes requests in the Redis protocol. The parts that are the same in every request are encoded once at the start
//! of a phase.

mod stencil;

use std::sync::Arc;

use super::batches::{self, Batch};
use crate::number_text::{append_decimal, decimal_digits, write_over_zeros};
use crate::phase::own_data::OwnData;
use crate::rng::below;
use crate::{KeyNames, NumberedText, Stream, TtlDistribution, ValueGenerator};
use cachebench_model::plan::{
    Argument, ArgumentPart, FanOut, KeySpace, NewEachWrite, Operation, PhaseOptions, Ttl,
    text_bytes,
};
use stencil::{Layout, Stencils};

/// Encodes the requests of one phase.
#[derive(Debug, Clone)]
pub struct Encoder {
    keys: KeyNames,
    values: ValueGenerator,
    lifetimes: TtlDistribution,
    /// The template for the requests of each operation, in the order of the load's operations.
    requests: Vec<Request>,
    data: Arc<OwnData>,
    /// If key spaces differ in their TTL, the end of the keys of each, its operations and its encoder.
    of_spaces: Vec<(u64, Vec<Operation>, Self)>,
}

/// The keys of one request, and the version of the values that it writes.
#[derive(Debug, Clone, Copy)]
pub struct RequestKeys<'a> {
    /// The number of the first or only key in the request.
    pub first: u64,
    /// The numbers of the other keys in the request.
    pub others: &'a [u64],
    /// Version that is stored in the written values; 0 if versions are not used.
    pub version: u32,
}

/// The template for the requests of one operation.
#[derive(Debug, Clone)]
struct Request {
    pieces: Vec<Piece>,
    /// A faster way to encode the first of the `pieces`.
    front: Stencils,
}

/// A part of a request. Variable parts consist of the length and the bytes of an argument. The `$` before them and the
/// line break after them belong to the adjacent constant parts.
#[derive(Debug, Clone)]
enum Piece {
    /// Encoded bytes that are the same in every request.
    Bytes(Box<[u8]>),
    Key,
    /// The value that is written to the first key of the request.
    Value,
    /// An argument that consists of several parts, such as a text and a random number.
    Joined(Box<[Part]>),
    /// All keys of the request, each as one argument.
    Keys,
    /// All keys of the request, each followed by the value that is written to it.
    Pairs,
    /// Like `Value`, if values come from a file or change with each write.
    OwnValue,
    /// The whole request of this operation, as the encoder of the key's key space writes it.
    OfSpace(u16),
    /// The cursor of a command such as SCAN. It is given in the place of a second key, which such commands do not have.
    Cursor,
    /// The whole command for one batch of a collection with so many elements. The number of its first element is given like a cursor.
    Batch(Batch, u32),
}

/// A part of an argument.
#[derive(Debug, Clone)]
enum Part {
    Bytes(Box<[u8]>),
    Changing(ArgumentPart),
    /// The number of the further key with this index, with at least this many digits.
    Draw(usize, usize),
}

impl Encoder {
    /// Creates an encoder for requests of these `operations`, with the key names, values and TTLs of a phase.
    #[must_use]
    pub fn new(keys: KeyNames, values: ValueGenerator, ttl: Ttl, operations: &[Operation]) -> Self {
        let lifetimes = TtlDistribution::new(ttl);
        let request = |operation: &Operation| {
            let pieces = Build::new(lifetimes).pieces(operation);
            Request::new(pieces, operation, keys.only(), values.fixed_length())
        };
        let requests = operations.iter().map(request).collect();
        Self {
            keys,
            values,
            lifetimes,
            requests,
            data: Arc::default(),
            of_spaces: Vec::new(),
        }
    }

    /// Lets each key space have its own TTL, if `load` says so.
    pub(crate) fn with_space_ttls(
        mut self,
        load: &cachebench_model::plan::Load,
        keys: &KeySpace,
    ) -> Self {
        for (ttl, space) in load.options.space_ttls.iter().zip(&keys.spaces) {
            let operations = match ttl {
                Ttl::None => load.operations.iter().map(Operation::without_ttl).collect(),
                _ => load.operations.clone(),
            };
            let encoder = Self::new(self.keys.clone(), self.values.clone(), *ttl, &operations);
            self.of_spaces.push((space.keys.end, operations, encoder));
        }
        self.delegate(&load.operations);
        self
    }

    fn delegate(&mut self, operations: &[Operation]) {
        for ((request, operation), index) in
            self.requests.iter_mut().zip(operations).zip(0..=u16::MAX)
        {
            if !self.of_spaces.is_empty() && operation.expires() {
                *request = Request::new(vec![Piece::OfSpace(index)], operation, None, None);
            }
        }
    }

    #[inline(never)]
    fn append_of_space(
        &self,
        operation: u16,
        keys: RequestKeys<'_>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        let own = self.of_spaces.iter().find(|(end, ..)| keys.first < *end);
        if let Some((.., encoder)) = own.or(self.of_spaces.last()) {
            encoder.append(operation, keys, stream, out);
        }
    }

    /// Creates an encoder for an operation that writes no values.
    #[must_use]
    pub fn without_values(keys: &KeySpace, operation: &Operation) -> Self {
        let values = ValueGenerator::Text(NumberedText::new(&keys.name));
        let operation = std::slice::from_ref(operation);
        Self::new(KeyNames::new(keys), values, Ttl::None, operation)
    }

    /// Appends a request for the operation with index `operation`. Random numbers in it are taken from `stream`.
    #[inline(always)]
    pub fn append(
        &self,
        operation: u16,
        keys: RequestKeys<'_>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        let Some(request) = self.requests.get(usize::from(operation)) else {
            return;
        };
        let appended = request.front.append(keys, &self.values, out);
        if let Some(rest @ [_, ..]) = request.pieces.get(appended..) {
            self.append_pieces(rest, keys, stream, out);
        }
    }

    fn append_pieces(
        &self,
        pieces: &[Piece],
        keys: RequestKeys<'_>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        for piece in pieces {
            match piece {
                Piece::Bytes(bytes) => out.extend_from_slice(bytes),
                Piece::Value => self.append_value(keys.first, keys.version, out),
                Piece::Key => self.append_key(keys.first, out),
                Piece::Joined(parts) => self.append_joined(parts, keys, stream, out),
                Piece::Keys => self.append_all(keys, None, out),
                Piece::Pairs => self.append_all(keys, Some(stream), out),
                Piece::OwnValue => {
                    self.append_own_value(keys.first, keys.version, stream, out, append_length)
                }
                Piece::OfSpace(operation) => self.append_of_space(*operation, keys, stream, out),
                Piece::Batch(batch, elements) => {
                    self.append_batch((*batch, *elements), keys, stream, out)
                }
                Piece::Cursor => append_cursor(keys.others.first().copied().unwrap_or(0), out),
            }
        }
    }

    #[inline(never)]
    fn append_batch(
        &self,
        (batch, elements): (Batch, u32),
        keys: RequestKeys<'_>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        let numbers = batches::from(keys.others.first().copied().unwrap_or(0), elements);
        // These two allocations serve a thousand elements.
        let (mut key, mut value) = (Vec::new(), Vec::new());
        self.append_part(&ArgumentPart::Key, keys, stream, &mut key);
        self.append_part(&ArgumentPart::Value, keys, stream, &mut value);
        batch.append(&key, &value, numbers, out);
    }

    /// Appends a request with the single key `key` for the encoder's first operation.
    pub fn append_of(&self, key: u64, stream: &mut Stream, out: &mut Vec<u8>) {
        let keys = RequestKeys {
            first: key,
            others: &[],
            version: 0,
        };
        self.append(0, keys, stream, out);
    }

    #[inline]
    fn append_key(&self, key: u64, out: &mut Vec<u8>) {
        if let Some(names) = &self.data.names {
            append_length(names.get(key).len(), out);
            return out.extend_from_slice(names.get(key));
        }
        append_number(self.keys.length(key) as u64, out);
        out.extend_from_slice(b"\r\n");
        self.keys.append(key, out);
    }

    #[inline]
    fn append_value(&self, key: u64, version: u32, out: &mut Vec<u8>) {
        append_number(self.values.length(key) as u64, out);
        out.extend_from_slice(b"\r\n");
        self.values.append(key, version, out);
    }

    /// Appends a value that may come from a file or change with each write. `begin` is called with its length before.
    #[inline(never)]
    fn append_own_value(
        &self,
        key: u64,
        version: u32,
        stream: &mut Stream,
        out: &mut Vec<u8>,
        begin: fn(usize, &mut Vec<u8>),
    ) {
        let changes = self.data.new_each_write;
        let word = (changes != NewEachWrite::Nothing).then(|| stream.word());
        if let Some((values, number)) = self.data.file_of(key) {
            let value = values.get(word.unwrap_or(number));
            begin(value.len(), out);
            return out.extend_from_slice(value);
        }
        let length = match (word, changes) {
            (Some(word), NewEachWrite::Size) => self.values.drawn_length(key, word),
            _ => self.value_bytes(key) as usize,
        };
        begin(length, out);
        match word.or(self.data.rising.as_ref().map(|_| key)) {
            Some(word) => self.values.append_new((key, version), (word, length), out),
            None => self.values.append(key, version, out),
        }
    }

    /// Appends all keys. With random numbers for `values`, each key is followed by its value.
    fn append_all(
        &self,
        keys: RequestKeys<'_>,
        mut values: Option<&mut Stream>,
        out: &mut Vec<u8>,
    ) {
        let is_generated = self.data.is_empty();
        let mut between: &[u8] = b"";
        for key in std::iter::once(&keys.first).chain(keys.others) {
            out.extend_from_slice(between);
            self.append_key(*key, out);
            if let Some(stream) = &mut values {
                out.extend_from_slice(b"\r\n$");
                match is_generated {
                    true => self.append_value(*key, keys.version, out),
                    false => self.append_own_value(*key, keys.version, stream, out, append_length),
                }
            }
            between = b"\r\n$";
        }
    }

    /// Appends an argument that consists of several parts. The length of the argument is inserted before it afterwards.
    fn append_joined(
        &self,
        parts: &[Part],
        keys: RequestKeys<'_>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        let start = out.len();
        for part in parts {
            match part {
                Part::Bytes(bytes) => out.extend_from_slice(bytes),
                Part::Changing(part) => self.append_part(part, keys, stream, out),
                Part::Draw(index, digits) => {
                    let number = self
                        .keys
                        .number(*keys.others.get(*index).unwrap_or(&keys.first));
                    append_decimal(number, decimal_digits(number).max(*digits), out);
                }
            }
        }
        let length = out.len() - start;
        let digits = decimal_digits(length as u64);
        out.resize(start + digits + 2 + length, 0);
        out.copy_within(start..start + length, start + digits + 2);
        if let Some(front) = out.get_mut(start..start + digits) {
            front.fill(b'0');
            write_over_zeros(length as u64, front);
        }
        if let Some(end) = out.get_mut(start + digits..start + digits + 2) {
            end.copy_from_slice(b"\r\n");
        }
    }

    fn append_part(
        &self,
        part: &ArgumentPart,
        keys: RequestKeys<'_>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        let key = keys.first;
        match part {
            ArgumentPart::Text(text) => out.extend_from_slice(&text_bytes::bytes(text)),
            ArgumentPart::Key => match &self.data.names {
                Some(names) => out.extend_from_slice(names.get(key)),
                None => self.keys.append(key, out),
            },
            ArgumentPart::KeyNumber(width) => {
                let number = self.keys.number(key);
                let digits = decimal_digits(number).max(usize::from(*width));
                append_decimal(number, digits, out);
            }
            ArgumentPart::Value if self.data.is_empty() => {
                self.values.append(key, keys.version, out)
            }
            ArgumentPart::Value => self.append_own_value(key, keys.version, stream, out, |_, _| ()),
            ArgumentPart::Message => {
                let key = stream.word();
                let length = self.values.length(key).max(FanOut::HEADER_BYTES as usize);
                self.values.append_of_length(key, length, out);
            }
            ArgumentPart::Number(range) => {
                let count = range.end.saturating_sub(range.start).max(1);
                append_number(range.start + below(stream.word(), count).0, out);
            }
            ArgumentPart::TtlMs => append_number(self.lifetimes.draw_ms(stream), out),
            ArgumentPart::TtlS => append_number(self.lifetimes.draw_ms(stream).div_ceil(1000), out),
        }
    }
}

impl Encoder {
    /// Appends `requests`, each of which is an operation with its keys.
    #[inline(never)]
    pub fn append_each<'a>(
        &self,
        requests: impl Iterator<Item = (u16, RequestKeys<'a>)>,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        for (operation, keys) in requests {
            self.append(operation, keys, stream, out);
        }
    }

    /// Whether the name of every key is the same text with the key's number.
    pub fn has_one_name_format(&self) -> bool {
        self.data.names.is_none() && self.keys.only().is_some()
    }

    /// Appends the argument with these `parts` of a request for `key`, without its length.
    pub fn append_argument(
        &self,
        parts: &[ArgumentPart],
        key: u64,
        stream: &mut Stream,
        out: &mut Vec<u8>,
    ) {
        let keys = RequestKeys {
            first: key,
            others: &[],
            version: 0,
        };
        for part in parts {
            self.append_part(part, keys, stream, out);
        }
    }

    /// Lets the requests of these `operations` have cursors, and the names and values in `data`.
    pub fn use_options(
        &mut self,
        operations: &[Operation],
        options: &PhaseOptions,
        data: &Arc<OwnData>,
    ) {
        let request = |(index, operation): (usize, &Operation)| {
            let handling = options.command(index).handling;
            if let Some((batch, elements)) = Batch::of(operation).zip(handling.elements) {
                return Request::new(vec![Piece::Batch(batch, elements)], operation, None, None);
            }
            let by_sha = handling.by_sha.then(|| super::scripts::by_sha(operation));
            let operation = by_sha.as_ref().unwrap_or(operation);
            let names = if data.names.is_none() {
                self.keys.only()
            } else {
                None
            };
            let value_length = if data.is_empty() {
                self.values.fixed_length()
            } else {
                None
            };
            let mut build = Build::new(self.lifetimes);
            (build.cursor, build.has_own_data) = (options.command(index).cursor, !data.is_empty());
            Request::new(build.pieces(operation), operation, names, value_length)
        };
        self.requests = operations.iter().enumerate().map(request).collect();
        self.data = Arc::clone(data);
        for (_, operations, encoder) in &mut self.of_spaces {
            encoder.use_options(operations, options, data);
        }
        self.delegate(operations);
    }

    /// Returns the size of the value that is written to `key`, unless the sizes change with each write.
    #[inline]
    pub fn value_bytes(&self, key: u64) -> u64 {
        match self.data.file_of(key) {
            Some((values, number)) => values.get(number).len() as u64,
            None => self
                .data
                .rising
                .as_ref()
                .map_or_else(|| self.values.length(key) as u64, |sizes| sizes.of(key)),
        }
    }
}

impl Request {
    fn new(
        pieces: Vec<Piece>,
        operation: &Operation,
        names: Option<&NumberedText>,
        value_length: Option<usize>,
    ) -> Self {
        let layout = Layout {
            names,
            value_length,
            further: operation.further_keys(),
        };
        Self {
            front: Stencils::new(&pieces, layout),
            pieces,
        }
    }
}

/// Builds the template for the requests of one operation. Constant bytes are collected until a variable part, such as a
/// key, follows.
struct Build {
    lifetimes: TtlDistribution,
    bytes: Vec<u8>,
    /// The index of the word that is a cursor.
    cursor: Option<usize>,
    has_own_data: bool,
    /// How often `{draw}` has occurred so far.
    draws: usize,
    pieces: Vec<Piece>,
}

impl Build {
    fn new(lifetimes: TtlDistribution) -> Self {
        Self {
            lifetimes,
            bytes: Vec::new(),
            cursor: None,
            has_own_data: false,
            draws: 0,
            pieces: Vec::new(),
        }
    }

    fn pieces(mut self, operation: &Operation) -> Vec<Piece> {
        let keys = operation.keys() as usize;
        let count: usize = operation
            .words
            .iter()
            .map(|word| arguments(word, keys))
            .sum();
        self.bytes = format!("*{count}\r\n").into_bytes();
        for (index, word) in operation.words.iter().enumerate() {
            match self.cursor == Some(index) {
                true => self.changing(Piece::Cursor),
                false => self.word(word),
            }
        }
        self.flush();
        self.pieces
    }

    fn word(&mut self, word: &Argument) {
        match word {
            Argument::One(parts) => self.one(parts),
            Argument::Keys(_) => self.changing(Piece::Keys),
            Argument::Pairs(_) => self.changing(Piece::Pairs),
            Argument::Fields(count) => {
                for field in 0..*count {
                    self.text(format!("field{field}").as_bytes());
                    self.value();
                }
            }
        }
    }

    fn one(&mut self, parts: &[ArgumentPart]) {
        let parts: Vec<ArgumentPart> = parts.iter().map(|part| self.settled(part)).collect();
        let texts: Option<String> = parts
            .iter()
            .map(|part| match part {
                ArgumentPart::Text(text) => Some(text.as_str()),
                _ => None,
            })
            .collect();
        match (texts, parts.as_slice()) {
            (Some(text), _) => self.text(&text_bytes::bytes(&text)),
            (None, [ArgumentPart::Key]) => self.changing(Piece::Key),
            (None, [ArgumentPart::Value]) => self.value(),
            (None, _) => {
                let part = |part| match part {
                    ArgumentPart::Text(text) => Part::Bytes(text_bytes::bytes(&text).into()),
                    other => other
                        .digits_of_draw()
                        .map_or(Part::Changing(other), |digits| {
                            self.draws += 1;
                            Part::Draw(self.draws - 1, digits)
                        }),
                };
                let parts = parts.into_iter().map(part).collect();
                self.changing(Piece::Joined(parts));
            }
        }
    }

    fn value(&mut self) {
        self.changing(if self.has_own_data {
            Piece::OwnValue
        } else {
            Piece::Value
        });
    }

    /// Converts a TTL that is the same for all requests to constant text.
    fn settled(&self, part: &ArgumentPart) -> ArgumentPart {
        let Some(milliseconds) = self.lifetimes.fixed_ms() else {
            return part.clone();
        };
        match part {
            ArgumentPart::TtlMs => ArgumentPart::Text(milliseconds.to_string()),
            ArgumentPart::TtlS => ArgumentPart::Text(milliseconds.div_ceil(1000).to_string()),
            other => other.clone(),
        }
    }

    /// Adds an argument to the template that is the same in every request.
    fn text(&mut self, text: &[u8]) {
        self.bytes
            .extend_from_slice(format!("${}\r\n", text.len()).as_bytes());
        self.bytes.extend_from_slice(text);
        self.bytes.extend_from_slice(b"\r\n");
    }

    /// Adds one or more arguments to the template that differ between requests.
    fn changing(&mut self, piece: Piece) {
        self.bytes.push(b'$');
        self.flush();
        self.pieces.push(piece);
        self.bytes = b"\r\n".to_vec();
    }

    fn flush(&mut self) {
        if !self.bytes.is_empty() {
            self.pieces
                .push(Piece::Bytes(std::mem::take(&mut self.bytes).into()));
        }
    }
}

/// Returns the number of arguments that `word` of the command template stands for. A word for all keys stands for
/// several arguments.
pub fn arguments(word: &Argument, keys: usize) -> usize {
    match word {
        Argument::One(_) => 1,
        Argument::Keys(_) => keys,
        Argument::Pairs(_) => 2 * keys,
        Argument::Fields(count) => 2 * *count as usize,
    }
}

/// Appends a command with these `words` to `out`, as a RESP array of bulk strings.
pub fn append_command(words: &[&[u8]], out: &mut Vec<u8>) {
    out.push(b'*');
    append_number(words.len() as u64, out);
    for word in words {
        out.extend_from_slice(b"\r\n$");
        append_number(word.len() as u64, out);
        out.extend_from_slice(b"\r\n");
        out.extend_from_slice(word);
    }
    out.extend_from_slice(b"\r\n");
}

/// Appends the length of an argument, which comes between its `$` and its bytes.
fn append_length(length: usize, out: &mut Vec<u8>) {
    append_number(length as u64, out);
    out.extend_from_slice(b"\r\n");
}

fn append_cursor(cursor: u64, out: &mut Vec<u8>) {
    append_length(decimal_digits(cursor), out);
    append_number(cursor, out);
}

#[inline]
pub fn append_number(number: u64, out: &mut Vec<u8>) {
    append_decimal(number, decimal_digits(number), out);
}

/// Appends a line of RESP that has a number after its first byte, such as `*3`.
#[inline]
pub fn append_line(kind: u8, number: u64, out: &mut Vec<u8>) {
    out.push(kind);
    append_number(number, out);
    out.extend_from_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use super::*;
    use cachebench_model::plan::{Action, Template, Values};
    use cachebench_workload as workload;
    use std::time::Duration;

    fn encoder(before: &str, ttl: Ttl, operation: &Operation) -> Encoder {
        let template = |before: &str| Template {
            before: before.to_owned(),
            width: 0,
            after: String::new(),
        };
        let values = ValueGenerator::new(&Values::Template(template("value-")), 1);
        let keys = KeyNames::from(NumberedText::new(&template(before)));
        Encoder::new(keys, values, ttl, std::slice::from_ref(operation))
    }

    fn request(encoder: &Encoder, first: u64, others: &[u64]) -> Vec<u8> {
        let mut out = Vec::new();
        let keys = RequestKeys {
            first,
            others,
            version: 0,
        };
        encoder.append(0, keys, &mut Stream::new(1, 0, 0, 0), &mut out);
        out
    }

    fn plain(words: &[&str]) -> Vec<u8> {
        let words: Vec<&[u8]> = words.iter().map(|word| word.as_bytes()).collect();
        let mut out = Vec::new();
        append_command(&words, &mut out);
        out
    }

    /// Returns the operation of a phase that consists only of the command `command`.
    fn operation(command: &str) -> Operation {
        let yaml = format!(
            "keys: {{ count: 9 }}\nphases: [ save: {{ operations: '{command}', ttl: 1h }} ]"
        );
        let yaml = if command.contains("ttl") {
            yaml
        } else {
            yaml.replace(", ttl: 1h", "")
        };
        let plan = workload::parse(&yaml).unwrap();
        match &plan.first().phases[0].action {
            Action::Load(load) => load.operations[0].clone(),
            Action::Pause(_) => panic!("a load was asked for"),
        }
    }

    #[test]
    fn stencils_give_the_bytes_of_the_pieces_that_they_cover() {
        let commands = [
            ("MSET {pairs:3}", 2),
            ("MGET {keys:3}", 2),
            ("SET {key} {draw:012} EX 600", 1),
            (
                "MSET k:{{{i}}}:{i:012} {value} k:{{{i}}}:{draw:08} v{value}",
                1,
            ),
            ("HSET h element:{i:03} {value} {key} {draw}", 1),
        ];
        let numbers = [
            0,
            7,
            1234,
            99_999_999,
            100_000_000,
            1_000_000_000_000,
            u64::MAX,
        ];
        for (command, further) in commands {
            let yaml = "keys: { count: 9, name: 'key:{i:012}' }\nvalues: { fixed: 3b }\nphases: [ save: {} ]";
            let plan = workload::parse(yaml).unwrap();
            let values = ValueGenerator::new(&plan.first().values, 1);
            let encoder = Encoder::new(
                KeyNames::new(&plan.first().keys),
                values,
                Ttl::None,
                &[operation(command)],
            );
            for (first, other) in numbers
                .into_iter()
                .flat_map(|first| numbers.map(|other| (first, other)))
            {
                let others = &[other, 5][..further];
                let keys = RequestKeys {
                    first,
                    others,
                    version: 0,
                };
                let mut expected = Vec::new();
                encoder.append_pieces(
                    &encoder.requests[0].pieces,
                    keys,
                    &mut Stream::new(1, 0, 0, 0),
                    &mut expected,
                );
                assert_eq!(
                    request(&encoder, first, others),
                    expected,
                    "{command} {first} {other}"
                );
            }
        }
    }

    /// Of 3,000 values of 200 bytes, some continue at the start of the data from which values are copied.
    #[test]
    fn short_values_and_long_numbers_are_encoded_like_others() {
        let plan =
            workload::parse("keys: { count: 9 }\nvalues: { fixed: 200b }\nphases: [ save: {} ]")
                .unwrap();
        let (names, values) = (
            KeyNames::new(&plan.first().keys),
            ValueGenerator::new(&plan.first().values, 1),
        );
        let second = Ttl::After(Duration::from_secs(1));
        let encoder = Encoder::new(
            names.clone(),
            values.clone(),
            second,
            &[Operation::set(true)],
        );
        for key in (0..3000).chain([99_999_999, 100_000_000, u64::MAX]) {
            let (mut name, mut value, mut expected) = (Vec::new(), Vec::new(), Vec::new());
            names.append(key, &mut name);
            values.append(key, 0, &mut value);
            append_command(&[b"SET", &name, &value, b"PX", b"1000"], &mut expected);
            assert_eq!(request(&encoder, key, &[]), expected, "{key}");
        }
    }

    #[test]
    fn requests_are_encoded_as_arrays_of_bulk_strings() {
        let second = Ttl::After(Duration::from_secs(1));
        let requests = [
            request(&encoder("key-", Ttl::None, &Operation::get()), 7, &[]),
            request(&encoder("key-", Ttl::None, &Operation::set(false)), 12, &[]),
            request(&encoder("key-", second, &Operation::set(true)), 7, &[]),
        ];
        let expected = [
            "*2\r\n$3\r\nGET\r\n$5\r\nkey-7\r\n",
            "*3\r\n$3\r\nSET\r\n$6\r\nkey-12\r\n$8\r\nvalue-12\r\n",
            "*5\r\n$3\r\nSET\r\n$5\r\nkey-7\r\n$7\r\nvalue-7\r\n$2\r\nPX\r\n$4\r\n1000\r\n",
        ];
        assert_eq!(
            requests.map(|request| String::from_utf8(request).unwrap()),
            expected
        );
    }

    #[test]
    fn requests_from_templates_equal_plain_commands() {
        let by_template = |command: &str, others: &[u64]| {
            let ttl = Ttl::After(Duration::from_millis(1500));
            request(&encoder("key-", ttl, &operation(command)), 7, others)
        };
        for (command, others, words) in [
            ("PING", &[][..], &["PING"][..]),
            (
                "HSET user:{key} a {value}",
                &[],
                &["HSET", "user:key-7", "a", "value-7"],
            ),
            (
                "HSET {key} {fields:2}",
                &[],
                &["HSET", "key-7", "field0", "value-7", "field1", "value-7"],
            ),
            (
                "A x{i:03}y {number:5..6} {key}",
                &[],
                &["A", "x007y", "5", "key-7"],
            ),
            (
                "MGET {keys:3}",
                &[8, 9],
                &["MGET", "key-7", "key-8", "key-9"],
            ),
            (
                "MSET {pairs:2} x y",
                &[8],
                &["MSET", "key-7", "value-7", "key-8", "value-8", "x", "y"],
            ),
            (
                "EXPIRE {key} {ttl_s} t{ttl}",
                &[],
                &["EXPIRE", "key-7", "2", "t1500"],
            ),
            (
                "A {value}{value}{value} {value}",
                &[],
                &["A", "value-7value-7value-7", "value-7"],
            ),
        ] {
            let (found, expected) = (by_template(command, others), plain(words));
            assert_eq!(
                String::from_utf8(found).unwrap(),
                String::from_utf8(expected).unwrap()
            );
        }
    }

    #[test]
    fn numbers_are_drawn_from_their_range() {
        let encoder = encoder("key-", Ttl::None, &operation("A {number:98..102}"));
        let (mut stream, mut seen) = (Stream::new(1, 0, 0, 0), std::collections::BTreeSet::new());
        for _ in 0..200 {
            let mut out = Vec::new();
            encoder.append_of(0, &mut stream, &mut out);
            seen.insert(out);
        }
        let expected = ["98", "99", "100", "101"].map(|number| plain(&["A", number]));
        assert_eq!(seen, expected.into());
    }

    #[test]
    fn preencoded_requests_equal_plain_commands_for_any_key_length() {
        for number in [0, 5, 99_999_999, 100_000_000, u64::MAX] {
            let before = "k".repeat(1 + number as usize % 1000);
            for operation in [Operation::get(), Operation::del(), Operation::exists()] {
                let ready = request(&encoder(&before, Ttl::None, &operation), number, &[]);
                let name = operation.name.to_uppercase();
                assert_eq!(ready, plain(&[&name, &format!("{before}{number}")]));
            }
        }
    }
}
