//! The names of pages in caches, and their format in the cache server.

use std::sync::Arc;

use crate::origin::Page;
use cachebench_traffic::KeyNames;

/// What stands for the version of a row that has none.
const NO_VERSION: &[u8] = b"-";

/// A page by its number in the workload and by its name in caches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PageKey {
    pub(super) number: u64,
    pub(super) name: Arc<[u8]>,
}

impl PageKey {
    pub(super) fn new(number: u64, names: &KeyNames) -> Self {
        let mut name = Vec::with_capacity(names.length(number));
        names.append(number, &mut name);
        Self {
            number,
            name: name.into(),
        }
    }
}

/// Encodes a page for the cache server: the version of the row, a space, and the text of the page.
pub(super) fn encode(page: &Page) -> Vec<u8> {
    let mut value = page
        .version
        .map_or_else(|| NO_VERSION.to_vec(), |version| version.to_string().into());
    value.push(b' ');
    value.extend_from_slice(&page.body);
    value
}

/// Decodes a value from the cache server. Returns `None` if another program has written the value.
pub(super) fn decode(value: &[u8]) -> Option<Page> {
    let space = value.iter().position(|byte| *byte == b' ')?;
    let (version, body) = value.split_at_checked(space)?;
    let version = match version {
        NO_VERSION => None,
        digits => Some(std::str::from_utf8(digits).ok()?.parse().ok()?),
    };
    Some(Page {
        version,
        body: body.get(1..)?.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_decoded_as_encoded() {
        for version in [None, Some(0), Some(u64::MAX)] {
            let body = b"{\"name\": \"a b\"}".as_slice().into();
            let page = Page { version, body };
            assert_eq!(decode(&encode(&page)), Some(page));
        }
        for foreign in [&b""[..], b"value-7", b"x {}", b" {}"] {
            assert_eq!(decode(foreign), None);
        }
    }
}
