//! Recognizes identifiers that have separators in them. Taken piece by piece, some of them would leave words, as `-beab-` in a UUID.

const UUID: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
const MAC_ADDRESS: &[u8] = b"xx-xx-xx-xx-xx-xx";
pub(super) const IPV6_GROUPS: usize = 8;

/// Replaces each UUID, IPv6 address and MAC address by a digit.
pub(super) fn without_compound_ids(name: &[u8]) -> Vec<u8> {
    replaced(name, |rest, begins_word| {
        of_form(rest, UUID).or_else(|| begins_word.then(|| address(rest))?)
    })
}

/// The length of the IPv6 or MAC address with which `text` begins.
pub(super) fn address(text: &[u8]) -> Option<usize> {
    ipv6(text).or_else(|| of_form(text, MAC_ADDRESS))
}

/// Replaces JSON, URLs, queries and free text by a digit each.
pub(super) fn without_texts(name: &[u8]) -> Vec<u8> {
    let name = replaced(name, |rest, _| {
        let is_url = rest.starts_with(b"http://") || rest.starts_with(b"https://");
        json(rest).or(is_url.then_some(rest.len()))
    });
    let mut result = Vec::with_capacity(name.len());
    for part in name.chunk_by(|a, b| !b":|{}".contains(a) && !b":|{}".contains(b)) {
        match start_of_text(part, result.is_empty()) {
            Some(start) => result.extend(part[..start].iter().chain(b"0")),
            None => result.extend(part),
        }
    }
    result
}

/// `length` gets the rest of the name, and whether a word begins there.
fn replaced(name: &[u8], length: impl Fn(&[u8], bool) -> Option<usize>) -> Vec<u8> {
    let (mut result, mut done) = (Vec::with_capacity(name.len()), 0);
    while let Some(&byte) = name.get(done) {
        let begins_word = !result.last().is_some_and(u8::is_ascii_alphanumeric);
        let found = length(&name[done..], begins_word);
        result.push(found.map_or(byte, |_| b'0'));
        done += found.unwrap_or(1);
    }
    result
}

fn of_form(text: &[u8], form: &[u8]) -> Option<usize> {
    let fits = |(byte, wanted): (&u8, &u8)| match wanted {
        b'x' => byte.is_ascii_hexdigit(),
        _ => b"-_:".contains(byte),
    };
    let text = text.get(..form.len())?;
    let is_id = text.iter().zip(form).all(fits) && text.iter().any(u8::is_ascii_digit);
    is_id.then_some(form.len())
}

/// Keys have colons of their own, and `feed::12` or `2345::add` would be valid addresses. So only those count that networks have.
fn ipv6(text: &[u8]) -> Option<usize> {
    let group = |at: usize| {
        let word = text[at..].split(|one| !one.is_ascii_alphanumeric()).next();
        word.filter(|word| word.len() <= 4 && word.iter().all(u8::is_ascii_hexdigit))
    };
    let is_local = match group(0)? {
        [b'f' | b'F', b'c' | b'd' | b'C' | b'D', _, _] | b"fe80" | b"FE80" => true,
        [b'2' | b'3', _, _, _] => false,
        _ => return None,
    };
    let (mut end, mut groups, mut gap) = (4, 1, None);
    while groups < IPV6_GROUPS && text.get(end) == Some(&b':') {
        let is_gap = gap.is_none() && text.get(end + 1) == Some(&b':');
        let start = end + 1 + usize::from(is_gap);
        let Some(next) = group(start).filter(|next| is_gap || !next.is_empty()) else {
            break;
        };
        gap = gap.or(is_gap.then_some(groups));
        (end, groups) = (start + next.len(), groups + 1);
    }
    (groups == IPV6_GROUPS || gap.is_some_and(|after| is_local || after > 1)).then_some(end)
}

/// Also takes the lists and tuples that other languages print. The quotes tell all of them from a hash tag.
fn json(text: &[u8]) -> Option<usize> {
    const OPENING_MAX: usize = 8;
    let mut start = text.iter().take(OPENING_MAX);
    let opening = start.position(|byte| !b"{[(".contains(byte))?;
    if opening == 0 || !b"\"'".contains(&text[opening]) {
        return None;
    }
    let (mut depth, mut quote, mut bytes) = (0, None, text.iter().enumerate());
    while let Some((place, &byte)) = bytes.next() {
        match (quote, byte) {
            (Some(_), b'\\') => drop(bytes.next()),
            (Some(open), _) if open == byte => quote = None,
            (None, b'"' | b'\'') => quote = Some(byte),
            (None, b'{' | b'[' | b'(') => depth += 1,
            (None, b'}' | b']' | b')') if depth == 1 => return Some(place + 1),
            (None, b'}' | b']' | b')') => depth -= 1,
            _ => {}
        }
    }
    Some(text.len())
}

/// Where a query or a text with spaces begins in a part of a name. A name keeps its first word.
fn start_of_text(part: &[u8], is_first: bool) -> Option<usize> {
    let query = part.iter().position(|byte| *byte == b'?');
    let query = query.filter(|mark| part[*mark..].contains(&b'='));
    let is_space = |at: &usize| part[*at] == b' ' || part[*at..].starts_with(b"%20");
    let Some(space) = (0..query.unwrap_or(part.len())).find(is_space) else {
        return query.map(|mark| mark + 1);
    };
    let prefix = part[..space].iter().rposition(|one| b"_/=".contains(one));
    let first_word = part.iter().position(|one| !one.is_ascii_alphanumeric());
    let end = prefix.or(first_word.filter(|_| is_first));
    Some(end.map_or(0, |end| end + 1))
}
