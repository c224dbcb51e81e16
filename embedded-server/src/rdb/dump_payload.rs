//! DUMP payloads, which RESTORE reads, and those of FUNCTION DUMP.
//!
//! A payload consists of a type byte, the encoded value, the RDB version in two bytes, and a CRC-64 of everything before it. The
//! version and the checksum are little-endian. A FUNCTION DUMP payload begins with any number of function libraries instead, which
//! are encoded as in an RDB file.

use super::encoding::{ByteReader, ByteWriter};
use super::writer::opcode;
use super::{VERSION, Value, crc64, is_read, string, value};
use crate::types::{Limits, View};

const VERSION_BYTES: usize = 2;
const CHECKSUM_BYTES: usize = 8;

/// The reasons why RESTORE rejects a payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PayloadError {
    /// The payload is too short or damaged, or a newer server wrote it.
    #[error("DUMP payload version or checksum are wrong")]
    Envelope,
    /// The checksum is right, but the value is invalid or has an unknown encoding.
    #[error("Bad data format")]
    Content,
    /// The checksum is right, but the payload of FUNCTION RESTORE contains something else than function libraries.
    #[error("given type is not a function")]
    NoFunction,
}

/// Returns the DUMP payload of a value. With `compress`, strings of more than 20 bytes are compressed if that makes
/// them shorter.
#[must_use]
pub fn encode(value: View<'_>, compress: bool) -> Vec<u8> {
    close(body(value, compress), value::version(value))
}

/// Returns the FUNCTION DUMP payload of function libraries. `codes` are their source codes.
pub(crate) fn encode_functions<'a>(
    codes: impl Iterator<Item = &'a [u8]>,
    compress: bool,
) -> Vec<u8> {
    let mut output = ByteWriter::new(compress);
    for code in codes {
        output.byte(opcode::FUNCTION);
        string::write(&mut output, code);
    }
    close(output, VERSION)
}

/// Decodes a FUNCTION DUMP payload. Returns the source codes of the libraries.
///
/// # Errors
/// The same as for [`decode`], and [`PayloadError::NoFunction`].
pub(crate) fn decode_functions(payload: &[u8]) -> Result<Vec<Vec<u8>>, PayloadError> {
    let checksum_holds = |checked: &[u8], checksum| checksum == crc64::checksum(checked);
    let (body, _) = open_envelope(payload, checksum_holds).ok_or(PayloadError::Envelope)?;
    let mut input = ByteReader::new(body);
    let mut codes = Vec::new();
    while let Some(kind) = input.byte() {
        if kind != opcode::FUNCTION {
            return Err(PayloadError::NoFunction);
        }
        codes.push(string::read(&mut input).ok_or(PayloadError::Content)?);
    }
    Ok(codes)
}

/// Adds the version and the checksum to the body of a payload.
fn close(mut output: ByteWriter, version: u16) -> Vec<u8> {
    output.raw(&version.to_le_bytes());
    output.u64(crc64::checksum(&output.bytes));
    output.bytes
}

/// Returns the length in bytes of the encoded value in its DUMP payload, without the type byte, version and checksum.
#[must_use]
pub(crate) fn serialized_len(value: View<'_>, compress: bool) -> usize {
    body(value, compress).bytes.len() - 1
}

fn body(value: View<'_>, compress: bool) -> ByteWriter {
    body_in(ByteWriter::new(compress), value)
}

fn body_in(mut output: ByteWriter, value: View<'_>) -> ByteWriter {
    value::write_kind(&mut output, value);
    value::write(&mut output, value);
    output
}

/// Decodes a DUMP payload. `limits` decide which encoding the value gets in memory.
///
/// # Errors
/// [`PayloadError`] says whether the checksum or the value is wrong.
pub fn decode(payload: &[u8], limits: &Limits) -> Result<Value, PayloadError> {
    let checksum_holds = |checked: &[u8], checksum| checksum == crc64::checksum(checked);
    decode_if(payload, limits, checksum_holds)
}

/// Like [`decode`], but ignores the checksum of the payload. Tests use this to pass damaged values to the decoder.
///
/// # Errors
/// The same as for [`decode`].
pub(crate) fn decode_unchecked(payload: &[u8], limits: &Limits) -> Result<Value, PayloadError> {
    decode_if(payload, limits, |_, _| true)
}

fn decode_if(
    payload: &[u8],
    limits: &Limits,
    checksum_holds: impl FnOnce(&[u8], u64) -> bool,
) -> Result<Value, PayloadError> {
    let (body, version) = open_envelope(payload, checksum_holds).ok_or(PayloadError::Envelope)?;
    let mut input = ByteReader::new(body);
    // Like Redis, the decoder ignores bytes after a complete value.
    input
        .byte()
        .filter(|kind| value::is_known(*kind, version))
        .and_then(|kind| value::read(&mut input, kind, limits))
        .ok_or(PayloadError::Content)
}

/// Checks the version and the checksum of a DUMP payload. If they are valid, returns the type byte with the value, and
/// the RDB version.
fn open_envelope(
    payload: &[u8],
    checksum_holds: impl FnOnce(&[u8], u64) -> bool,
) -> Option<(&[u8], u16)> {
    let (checked, checksum) =
        payload.split_at_checked(payload.len().checked_sub(CHECKSUM_BYTES)?)?;
    let (body, version) = checked.split_at_checked(checked.len().checked_sub(VERSION_BYTES)?)?;
    let version = u16::from_le_bytes(version.try_into().ok()?);
    let checksum = u64::from_le_bytes(checksum.try_into().ok()?);
    (is_read(version) && checksum_holds(checked, checksum)).then_some((body, version))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rdb::listpack::Writer;
    use crate::rdb::string;
    use crate::types;
    use crate::types::hash::Ttl;
    use crate::types::{Hash, Stream, StreamId, stream};
    use proptest::prelude::*;

    /// The DUMP payload of the string `12345` from redis-server 7.0.15.
    const DUMP_OF_12345: &[u8] = b"\x00\xc190\x0a\x00\x9d\x94\xea\x27\x93\xfc\x08\xb9";

    fn text(payload: &[u8]) -> Result<Vec<u8>, PayloadError> {
        match decode(payload, &Limits::default())? {
            Value::String(bytes) => Ok(bytes),
            Value::Object(value) => panic!("no string: {value:?}"),
        }
    }

    fn enveloped(body: &[u8]) -> Vec<u8> {
        let mut payload = [body, &[10, 0]].concat();
        payload.extend(crc64::checksum(&payload).to_le_bytes());
        payload
    }

    #[test]
    fn version_and_checksum_are_checked() {
        let mut payload = encode(View::String(b"value"), true);
        assert_eq!(text(&payload), Ok(b"value".to_vec()));
        assert_eq!(text(b"short"), Err(PayloadError::Envelope));
        payload[1] ^= 1;
        assert_eq!(text(&payload), Err(PayloadError::Envelope));
        assert_eq!(encode(View::String(b"12345"), true), DUMP_OF_12345);
    }

    #[test]
    fn function_libraries_are_encoded_as_by_redis() {
        /// The FUNCTION DUMP payload of redis-server 7.0.15 without any libraries.
        const NONE: &[u8] = b"\n\x00]\x9b\\@\x0f\x7f\xa2\xda";
        assert_eq!(encode_functions([].into_iter(), true), NONE);
        assert_eq!(decode_functions(NONE), Ok(Vec::new()));
        let codes = [&b"#!lua name=a\n"[..], &[b'x'; 100]];
        let payload = encode_functions(codes.into_iter(), true);
        assert_eq!(
            decode_functions(&payload),
            Ok(codes.map(<[u8]>::to_vec).into())
        );
        let damaged = decode_functions(&payload[1..]);
        assert_eq!(damaged, Err(PayloadError::Envelope));
        let string = encode(View::String(b"value"), true);
        assert_eq!(decode_functions(&string), Err(PayloadError::NoFunction));
        let truncated = decode_functions(&enveloped(b"\xf5\x05a"));
        assert_eq!(truncated, Err(PayloadError::Content));
    }

    #[test]
    fn invalid_values_are_rejected() {
        let bodies: &[&[u8]] = &[
            b"",
            b"\xfa",
            b"\x00",
            b"\x00\x05a",
            b"\x00\xc4",
            b"\x01\x00",
            b"\x02\x02\x01a\x01a",
            b"\x04\x02\x01a\x01b\x01a\x01c",
            b"\x05\x01\x01a\x00\x00\x00\x00\x00\x00\xf8\x7f",
            b"\x12\x01\x03\x01a",
            b"\x12\x01\x01\x00",
            b"\x01\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01a",
        ];
        for body in bodies {
            let refused = decode(&enveloped(body), &Limits::default());
            assert_eq!(refused.err(), Some(PayloadError::Content), "{body:?}");
        }
    }

    #[test]
    fn fields_keep_their_expiration_times() {
        let limits = Limits::default();
        let mut hash = Hash::new();
        for (field, at) in [("a", None), ("b", Some(5_000)), ("c", Some(7_000))] {
            hash.set(field.as_bytes(), b"v", Ttl::Clear, &limits);
            hash.set_expire_time(field.as_bytes(), at, &limits);
        }
        let payload = encode(View::Object(&types::Value::Hash(hash)), true);
        let Ok(Value::Object(types::Value::Hash(hash))) = decode(&payload, &limits) else {
            panic!("a hash")
        };
        let deadlines = [b"a", b"b", b"c"].map(|field| hash.expire_time(field));
        assert_eq!(deadlines, [None, Some(5_000), Some(7_000)]);
    }

    /// Encodes a value in RDB format so that none of its listpacks is longer than 100 bytes.
    fn body_of_small_blocks(value: &types::Value, compress: bool) -> Vec<u8> {
        let output = ByteWriter {
            block_bytes_max: 100,
            ..ByteWriter::new(compress)
        };
        body_in(output, View::Object(value)).bytes
    }

    fn list<'a>(elements: impl IntoIterator<Item = &'a [u8]>) -> types::Value {
        let mut list = types::List::new();
        for element in elements {
            list.push(types::End::Right, element, &Limits::default());
        }
        types::Value::List(list)
    }

    /// The expected bytes are from redis-server 7.0.15 after DEBUG QUICKLIST-PACKED-THRESHOLD 100b, without
    /// compression.
    #[test]
    fn an_element_too_long_for_a_listpack_is_a_node_of_its_own() {
        let (a, b) = ([b'a'; 99], [b'b'; 100]);
        let written = body_of_small_blocks(&list([b"x", &a[..], &b, b"y"]), false);
        let first = [
            &b"\x12\x03\x02@pp\x00\x00\x00\x02\x00\x81x\x02\xe0c"[..],
            &a,
            b"e\xff",
        ];
        let others = [
            &b"\x01@d"[..],
            &b,
            b"\x02\n\n\x00\x00\x00\x01\x00\x81y\x02\xff",
        ];
        assert_eq!(written, [first.concat(), others.concat()].concat());
    }

    /// A string of 512 MiB is the longest that a client may send. As the only element of a list it makes a list node that is
    /// longer still.
    #[test]
    fn a_list_with_the_longest_possible_element_is_read() {
        // The element in LZF format: the literal `a`, followed by copies of 264 bytes each.
        let copies = (512 << 20) / 264 + 1;
        let compressed = [&b"\x00a"[..], &b"\xe0\xff\x00".repeat(copies)].concat();
        let mut output = ByteWriter::new(true);
        output.byte(0xc3);
        output.length(compressed.len());
        output.length(1 + 264 * copies);
        output.raw(&compressed);
        let read = string::read(&mut ByteReader::new(&output.bytes)).unwrap();
        assert!(read.len() > 512 << 20);
        assert_eq!(read.last(), Some(&b'a'));
    }

    /// A stream whose entries share one long field name is short in an RDB file. Decoding must not let it grow without a limit.
    #[test]
    fn a_short_payload_cannot_become_a_huge_stream() {
        let limits = Limits::default();
        let mut stream = Stream::new();
        stream
            .add(StreamId::new(1, 1), &[&[b'n'; 4_000], b"v"], &limits)
            .unwrap();
        let honest = encode(View::Object(&types::Value::Stream(stream.clone())), false);
        assert!(decode(&honest, &limits).is_ok());
        let mut block = Writer::new();
        let (entries, name) = (20_000, [b'n'; 100_000]);
        [entries, 0, 1]
            .into_iter()
            .for_each(|number| block.push_integer(number));
        block.push(&name);
        block.push_integer(0);
        for entry in 0..entries {
            [2, entry + 1, 0, 0, 4]
                .into_iter()
                .for_each(|number| block.push_integer(number));
        }
        let refused = decode(&stream_of(block, entries as u64), &limits);
        assert_eq!(refused.err(), Some(PayloadError::Content));
    }

    /// Encodes a stream with one node in RDB format. The last entry of the stream has the ID `entries`-0.
    fn stream_of(block: Writer, entries: u64) -> Vec<u8> {
        let mut output = ByteWriter::new(false);
        output.raw(&[15, 1, 16]);
        output.raw(&[0; 16]);
        string::write(&mut output, &block.finish());
        output.number(entries);
        output.number(entries);
        output.raw(&[0, 0]);
        enveloped(&output.bytes)
    }

    #[test]
    fn a_stream_node_with_wrong_counts_is_rejected() {
        let is_taken = |alive, deleted, end_of_names, elements| {
            let mut block = Writer::new();
            [alive, deleted, 1]
                .into_iter()
                .for_each(|number| block.push_integer(number));
            block.push(b"name");
            // A stream entry with the ID 1-0 and the field names of its node.
            [end_of_names, 2, 1, 0]
                .into_iter()
                .for_each(|number| block.push_integer(number));
            block.push(b"value");
            block.push_integer(elements);
            decode(&stream_of(block, 1), &Limits::default()).is_ok()
        };
        assert!(is_taken(1, 0, 0, 4));
        for (alive, deleted, end_of_names, elements) in [
            (0, 0, 0, 4),
            (2, 0, 0, 4),
            (1, 1, 0, 4),
            (-1, 2, 0, 4),
            (1, 0, 1, 4),
            (1, 0, 0, 3),
        ] {
            assert!(!is_taken(alive, deleted, end_of_names, elements));
        }
    }

    #[test]
    fn consumer_groups_keep_their_pending_entries() {
        let limits = Limits::default();
        let (mut stream, id) = (Stream::new(), StreamId::new(5, 6));
        stream.add(id, &[b"f", b"v"], &limits).unwrap();
        stream.add_group(b"g", stream::Group::new(id, Some(1)));
        let group = stream.group_mut(b"g").unwrap();
        let (consumer, _) = group.get_or_create_consumer(b"c", 17);
        group.assign(
            id,
            stream::Pending {
                consumer,
                delivered_at: 18,
                deliveries: 2,
            },
        );
        let payload = encode(View::Object(&types::Value::Stream(stream)), true);
        let Ok(Value::Object(types::Value::Stream(read))) = decode(&payload, &limits) else {
            panic!("a stream")
        };
        let group = read.group(b"g").unwrap();
        assert_eq!((group.last_id, group.entries_read), (id, Some(1)));
        let pending = group.pending().get(&id).unwrap();
        assert_eq!((pending.delivered_at, pending.deliveries), (18, 2));
        let consumer = group.consumer(pending.consumer).unwrap();
        assert_eq!((consumer.name(), consumer.seen_at), (&b"c"[..], 17));
    }

    /// The DUMP payload of a stream from redis-server 8.6.0, after XADD with IDMP.
    const OF_A_PRODUCER: &[u8] = b"\x1a\x01\x10\0\0\x01\xa2\xa5\x12\xe4\xb7\0\0\0\0\0\0\0\0\x1c\x1c\0\0\0\x0a\0\x01\x01\0\x01\x01\x01\
        \x81a\x02\0\x01\x02\x01\0\x01\0\x01\x01\x01\x04\x01\xff\x01\x81\0\0\x01\xa2\xa5\x12\xe4\xb7\0\x81\0\0\x01\xa2\xa5\x12\xe4\xb7\0\0\0\x01\0@d@d\x01\x05\
        maker\x01\x02id\x81\0\0\x01\xa2\xa5\x12\xe4\xb7\0\x01\0\x0d\0\xedBEp\xc5\xe6\x1c*";
    /// The DUMP payload of a stream from redis-server 8.8.0. The consumer `c` has received 1-1 and 2-1, and XNACK has released 1-1.
    const WITH_A_RELEASED_ENTRY: &[u8] = b"\x1b\x01\x10\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x01&&\0\0\0\x0f\0\x02\x01\0\x01\x01\x01\x81a\
        \x02\0\x01\x02\x01\0\x01\0\x01\x01\x01\x04\x01\x02\x01\x01\x01\0\x01\x02\x01\x04\x01\xff\x02\x02\x01\x01\x01\0\0\x02\x01\x01g\x02\x01\x02\x02\0\0\0\0\0\
        \0\0\x01\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01\xb9\xe8\x12\xa5\xa2\x01\0\0\x01\x01\x01c\xb9\xe8\x12\xa5\
        \xa2\x01\0\0\xb9\xe8\x12\xa5\xa2\x01\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\x01\x01\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x01@d@d\0\0\0\x0e\x005\xe0\xfd\xf8\
        \x9fnk\xbd";

    #[test]
    fn streams_of_redis_8_are_read() {
        let read = |payload: &[u8]| match decode(payload, &Limits::default()) {
            Ok(Value::Object(types::Value::Stream(stream))) => stream,
            other => panic!("no stream: {other:?}"),
        };
        assert_eq!(read(OF_A_PRODUCER).len(), 1);
        let stream = read(WITH_A_RELEASED_ENTRY);
        let group = stream.group(b"g").unwrap();
        let consumers = group.pending().iter().map(|(id, pending)| {
            let consumer = group.consumer(pending.consumer).unwrap();
            (id.ms, consumer.name())
        });
        assert!(consumers.eq([(1, &b""[..]), (2, b"c")]));
    }

    proptest! {
        #[test]
        fn strings_are_decoded_as_encoded(bytes in strings(), compress: bool) {
            prop_assert_eq!(text(&encode(View::String(&bytes), compress)), Ok(bytes));
        }

        #[test]
        fn values_near_the_maximum_listpack_size_are_decoded_as_encoded(value in values_around(100), compress: bool) {
            let limits = packing_limits();
            let written = body_of_small_blocks(&value, compress);
            let read = decode(&enveloped(&written), &limits);
            let Ok(Value::Object(read)) = read else {
                return Err(TestCaseError::fail(format!("{value:?} was written and is refused")));
            };
            prop_assert_eq!(read.encoding(), value.encoding());
            prop_assert_eq!(encode(View::Object(&read), false), encode(View::Object(&value), false));
        }

        #[test]
        fn invalid_bytes_never_panic(body in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = decode(&enveloped(&body), &Limits::default());
        }
    }

    /// Returns limits with which hashes and sorted sets with long members stay in compact encodings.
    fn packing_limits() -> Limits {
        Limits {
            hash_max_listpack_value: 1 << 20,
            zset_max_listpack_value: 1 << 20,
            ..Limits::default()
        }
    }

    /// Generates values of every type except strings. Their members have about `bytes` bytes, and some repeat long field names.
    fn values_around(bytes: usize) -> impl Strategy<Value = types::Value> {
        let length = prop_oneof![0..4_usize, bytes - 12..bytes + 4, bytes * 40..bytes * 50];
        let members = proptest::collection::btree_map(any::<u16>(), length, 1..30);
        (members, 0..6_u8).prop_map(|(members, kind)| {
            let members: Vec<Vec<u8>> = members
                .iter()
                .map(|(&number, &length)| {
                    [number.to_string().into_bytes(), vec![b'a'; length]].concat()
                })
                .collect();
            value_of(kind, &members)
        })
    }

    fn value_of(kind: u8, members: &[Vec<u8>]) -> types::Value {
        let limits = packing_limits();
        match kind {
            0 => list(members.iter().map(Vec::as_slice)),
            1 => {
                let mut set = types::Set::new();
                members
                    .iter()
                    .for_each(|member| _ = set.add(member, &limits));
                types::Value::Set(set)
            }
            2 => {
                let mut set = types::Set::new();
                (0..members.len()).for_each(|number| {
                    _ = set.add(number.to_string().as_bytes(), &limits);
                });
                types::Value::Set(set)
            }
            3 => {
                let mut hash = Hash::new();
                for member in members {
                    hash.set(member, member, Ttl::Clear, &limits);
                }
                types::Value::Hash(hash)
            }
            4 => {
                let mut set = types::SortedSet::new();
                for (score, member) in members.iter().enumerate() {
                    set.insert(member, score as f64 / 2.0, &limits);
                }
                types::Value::SortedSet(set)
            }
            _ => {
                let mut stream = Stream::new();
                for (number, member) in (1..).zip(members) {
                    let name = members.first().unwrap();
                    let id = StreamId::new(number, 0);
                    stream.add(id, &[name, b"", name, member], &limits).unwrap();
                }
                types::Value::Stream(stream)
            }
        }
    }

    /// Generates strings of three kinds: text that can be compressed, random bytes, and decimal numbers.
    fn strings() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            proptest::collection::vec(0u8..3, 0..2_000),
            proptest::collection::vec(any::<u8>(), 0..400),
            any::<i64>().prop_map(|number| number.to_string().into_bytes()),
            any::<i16>().prop_map(|number| number.to_string().into_bytes()),
        ]
    }
}
