//! The few fields of an X.509 certificate (RFC 5280) that rustls does not show.
//!
//! Only these fields are decoded. A parser of whole certificates, such as `x509-cert`, refuses some that redis-cli accepts: those with
//! a UUID as the identifier of an extension, or with a date before 1970.

use ring::digest;

/// The tags of DER that tell optional fields apart.
const VERSION: u8 = 0xa0;
const EXTENSIONS: u8 = 0xa3;
const UTC_TIME: u8 = 0x17;
/// The boolean value in DER.
const TRUE: &[u8] = b"\x01\x01\xff";

/// Object identifiers, as DER encodes them.
const COMMON_NAME: &[u8] = b"\x55\x04\x03";
const ALTERNATIVE_NAMES: &[u8] = b"\x55\x1d\x11";
const BASIC_CONSTRAINTS: &[u8] = b"\x55\x1d\x13";
/// The beginnings of the identifiers of signatures with RSA and with ECDSA. The rest names the hash function.
const RSA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x01";
const ECDSA: &[u8] = b"\x2a\x86\x48\xce\x3d\x04";

/// A value in DER.
#[derive(Debug, Clone, Copy)]
struct Value<'a> {
    tag: u8,
    content: &'a [u8],
    /// The value with its tag and length.
    whole: &'a [u8],
}

/// The values in `bytes`, up to the first invalid one.
fn values(mut bytes: &[u8]) -> impl Iterator<Item = Value<'_>> {
    std::iter::from_fn(move || {
        let (&[tag, first], rest) = bytes.split_first_chunk()?;
        let (length, rest) = match first {
            0..=0x7f => (usize::from(first), rest),
            0x81..=0x83 => {
                let (digits, rest) = rest.split_at_checked(usize::from(first - 0x80))?;
                (
                    digits
                        .iter()
                        .fold(0, |sum, digit| sum << 8 | usize::from(*digit)),
                    rest,
                )
            }
            _ => return None,
        };
        let (content, rest) = rest.split_at_checked(length)?;
        let whole = &bytes[..bytes.len() - rest.len()];
        bytes = rest;
        Some(Value {
            tag,
            content,
            whole,
        })
    })
}

/// The value of an attribute or an extension, if its identifier is `name`.
fn value_of<'a>(pair: Value<'a>, name: &[u8]) -> Option<Value<'a>> {
    let mut parts = values(pair.content);
    parts.next().filter(|first| first.content == name)?;
    parts.last()
}

/// The content of a string of whole bytes, without the number of unused bits.
fn bits(value: Value<'_>) -> Option<&[u8]> {
    value.content.strip_prefix(&[0])
}

/// The parts of a certificate, still encoded.
#[derive(Debug)]
pub struct Certificate<'a> {
    whole: &'a [u8],
    /// The part that the issuer has signed.
    pub(super) signed: &'a [u8],
    pub(super) signature_algorithm: &'a [u8],
    pub(super) signature: &'a [u8],
    pub(super) key_algorithm: &'a [u8],
    pub(super) key: &'a [u8],
    pub(super) issuer: &'a [u8],
    pub(super) subject: &'a [u8],
    pub(super) is_version_1: bool,
    validity: &'a [u8],
    extensions: &'a [u8],
}

impl<'a> Certificate<'a> {
    pub fn parse(whole: &'a [u8]) -> Option<Self> {
        let mut outer = values(values(whole).next()?.content);
        let (signed, algorithm, signature) = (outer.next()?, outer.next()?, outer.next()?);
        let mut fields = values(signed.content).peekable();
        let is_version_1 = fields.next_if(|field| field.tag == VERSION).is_none();
        // The serial number and the algorithm come first.
        let (issuer, validity, subject) = (fields.nth(2)?, fields.next()?, fields.next()?);
        let mut key = values(fields.next()?.content);
        let extensions = fields.find(|field| field.tag == EXTENSIONS);
        let extensions = extensions.and_then(|field| values(field.content).next());
        Some(Self {
            whole,
            signed: signed.whole,
            signature_algorithm: algorithm.content,
            signature: bits(signature)?,
            key_algorithm: key.next()?.content,
            key: bits(key.next()?)?,
            issuer: issuer.content,
            subject: subject.content,
            is_version_1,
            validity: validity.content,
            extensions: extensions.map_or(&[], |list| list.content),
        })
    }

    /// Whether the certificate is valid at this time, in seconds since 1970.
    pub(super) fn is_valid_at(&self, seconds: u64) -> bool {
        let now = i64::try_from(seconds)
            .ok()
            .and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
        let now = now
            .unwrap_or(jiff::Timestamp::MAX)
            .strftime("%Y%m%d%H%M%SZ")
            .to_string();
        // With four digits for the year, the order of the texts is that of the times.
        let mut times = values(self.validity).map(|time| match (time.tag, time.content.first()) {
            (UTC_TIME, Some(b'5'..)) => [b"19", time.content].concat(),
            (UTC_TIME, _) => [b"20", time.content].concat(),
            _ => time.content.to_vec(),
        });
        let period = times.next().zip(times.next());
        period.is_some_and(|(first, last)| (first..=last).contains(&now.into_bytes()))
    }

    fn has_alternative_names(&self) -> bool {
        values(self.extensions).any(|one| value_of(one, ALTERNATIVE_NAMES).is_some())
    }

    /// Whether the certificate is marked as that of an authority, as `openssl req -x509` does by default.
    pub(super) fn is_authority(&self) -> bool {
        let constraints = values(self.extensions).find_map(|one| value_of(one, BASIC_CONSTRAINTS));
        let fields = constraints.and_then(|encoded| values(encoded.content).next());
        let first = fields.and_then(|fields| values(fields.content).next());
        first.is_some_and(|first| first.whole == TRUE)
    }

    /// The common name of the subject. It counts as the host only if the certificate has no alternative names.
    pub(super) fn host(&self) -> Option<&'a str> {
        if self.has_alternative_names() {
            return None;
        }
        let mut attributes = values(self.subject).flat_map(|set| values(set.content));
        let name = attributes.find_map(|one| value_of(one, COMMON_NAME))?;
        std::str::from_utf8(name.content).ok()
    }

    /// The hash for the channel binding `tls-server-end-point` (RFC 5929): by the function of the signature, and at least
    /// SHA-256.
    pub fn binding(&self) -> Option<Vec<u8>> {
        let name = values(self.signature_algorithm).next()?.content;
        let function = match (name.strip_prefix(RSA), name.strip_prefix(ECDSA)) {
            (Some([4 | 5 | 11]), _) | (_, Some([1] | [3, 2])) => &digest::SHA256,
            (Some([12]), _) | (_, Some([3, 3])) => &digest::SHA384,
            (Some([13]), _) | (_, Some([3, 4])) => &digest::SHA512,
            _ => return None,
        };
        Some(digest::digest(function, self.whole).as_ref().to_vec())
    }
}
