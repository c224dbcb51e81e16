//! What the value of a key in an RDB file tells besides its memory: its type, and when its fields expire.

use embedded_server::rdb::Value;
use embedded_server::rdb::writer::FileError;
use embedded_server::types;

use super::input::LONG_LENGTH;
use super::slices::MODULE;
use crate::names::Content;

const ARRAY: u8 = 28;
/// The id of a module's type has nine of these characters in its highest bits.
const ID_CHARACTERS: &[u8; 64] =
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// The elements of one value, which may come in several slices.
#[derive(Default)]
pub(super) struct Elements {
    count: usize,
    has_lasting: bool,
    last_expiry_ms: u64,
}

impl Elements {
    pub(super) fn add(&mut self, value: &Value) {
        if let Value::Object(value) = value {
            self.count += value.len();
        }
        let last = match value {
            Value::Object(types::Value::Hash(hash)) => hash
                .iter()
                .try_fold(self.last_expiry_ms, |last, (field, _)| {
                    Some(hash.expire_time(field)?.max(last))
                }),
            _ => None,
        };
        self.has_lasting |= last.is_none();
        self.last_expiry_ms = last.unwrap_or(0);
    }

    /// When the key disappears with its last field.
    pub(super) fn expire_ms(&self) -> Option<i64> {
        i64::try_from(self.last_expiry_ms)
            .ok()
            .filter(|_| !self.has_lasting)
    }

    pub(super) fn content(
        &self,
        value: &Value,
        is_compact: bool,
        opaque_type: Option<String>,
    ) -> Content {
        match value {
            Value::String(_) => Content {
                value_type: opaque_type.map_or("string".into(), Into::into),
                ..Content::default()
            },
            Value::Object(value) => Content {
                value_type: value.type_name().into(),
                // The reader chooses the encodings of the embedded server, and the file tells those of its own.
                encoding: match (value.type_name(), value.encoding(), is_compact) {
                    ("list" | "stream", own, _) | (_, own @ "intset", true) => own,
                    (.., true) => "listpack",
                    ("zset", ..) => "skiplist",
                    _ => "hashtable",
                }
                .into(),
                elements: self.count,
            },
        }
    }
}

/// The reply to TYPE for a value that the reader has not decoded.
pub(super) fn opaque_type(value: &Value, why: &FileError) -> Option<String> {
    match (why, value) {
        (FileError::Key { kind: ARRAY, .. }, _) => Some("array".to_owned()),
        (FileError::Key { kind: MODULE, .. }, Value::String(bytes)) => {
            let id = u64::from_be_bytes(*bytes.strip_prefix(&[LONG_LENGTH])?.first_chunk()?);
            Some(
                (1..=9)
                    .map(|place| char::from(ID_CHARACTERS[(id >> (64 - 6 * place) & 63) as usize]))
                    .collect(),
            )
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use cachebench_sizing::sample::capture::Capture;

    fn dump(key: &[u8]) -> Capture {
        super::super::capture(&[b"REDIS0012", key, b"\xff\0\0\0\0\0\0\0\0"].concat()[..]).unwrap()
    }

    #[test]
    fn a_hash_expires_with_its_last_field() {
        let ttl_s = |second: u8| {
            let key = [
                &b"\x18\x01k"[..],
                &1990_u64.to_le_bytes(),
                b"\x02\x01\x01a\x01v",
                &[second],
                b"\x01b\x01v",
            ];
            dump(&key.concat()).sample.sampled[0].ttl_s
        };
        assert_eq!([11, 0].map(ttl_s), [Some(2.0), None]);
    }

    #[test]
    fn the_value_of_a_module_has_its_own_type() {
        let capture = dump(b"\x07\x01k\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x02{}\0");
        assert_eq!(capture.kinds["*"].value_type, "ReJSON-RL");
        assert!(
            capture
                .sample
                .unsized_values
                .as_ref()
                .unwrap()
                .contains("ReJSON-RL")
        );
    }
}
