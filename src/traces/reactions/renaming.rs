//! Turns the names in the reaction for one key into those for another: `lock:product:7` becomes `lock:product:9`.

use super::forms::Forms;

/// Replaces in the `words` of a write the fields that the lookup with the first form names by those of the second.
pub(super) fn rename_fields(forms: &Forms, lookups: [u32; 2], words: &mut [Vec<u8>]) {
    let [from, to] = lookups.map(|form| {
        let mut words = Vec::new();
        forms.write(form, b"", &mut words);
        words
    });
    for word in words.iter_mut().skip(2) {
        if let Some((_, field)) = from.iter().zip(&to).skip(2).find(|(from, _)| *from == word) {
            word.clone_from(field);
        }
    }
}

/// Replaces in `name` the part by which the key `from` differs from the key `to`. The result is none if it lacks that part.
pub(super) fn renamed(name: &[u8], from: &[u8], to: &[u8]) -> Option<Vec<u8>> {
    let words = |name| {
        <[u8]>::chunk_by(name, |a, b| {
            a.is_ascii_alphanumeric() && b.is_ascii_alphanumeric()
        })
        .collect::<Vec<_>>()
    };
    let (mut name, from, to) = (words(name), words(from), words(to));
    let start = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
    let (from, to) = (&from[start..], &to[start..]);
    let end = from
        .iter()
        .rev()
        .zip(to.iter().rev())
        .take_while(|(a, b)| a == b)
        .count();
    let (from, to) = (&from[..from.len() - end], &to[..to.len() - end]);
    let place = name
        .windows(from.len().max(1))
        .position(|part| part == from)?;
    name.splice(place..place + from.len(), to.iter().copied());
    Some(name.concat())
}

#[cfg(test)]
mod tests {
    use super::renamed;

    #[test]
    fn only_whole_identifiers_are_replaced() {
        let of = |name: &str| {
            renamed(name.as_bytes(), b"product:17:de", b"product:1900:de")
                .map(|name| String::from_utf8(name).unwrap())
        };
        assert_eq!(of("lock:product:17:de").unwrap(), "lock:product:1900:de");
        assert_eq!(of("tags_17").unwrap(), "tags_1900");
        assert_eq!(of("tags_170"), None);
        assert_eq!(renamed(b"a:1", b"a:1", b"a:1"), None);
    }
}
