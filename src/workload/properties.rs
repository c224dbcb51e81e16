//! Parses Java property files, which YCSB uses for its workloads.

use std::collections::HashSet;

use super::problem::Span;

/// A property of a Java property file, with the positions of its name and its value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Property {
    pub(super) name: String,
    pub(super) name_span: Span,
    pub(super) value: String,
    pub(super) span: Span,
}

/// Whether `text` is a property file and not YAML: its first line that is not a comment contains `=` before any colon. Java also
/// reads `recordcount: 1000` and `recordcount 1000`, so a file with such a line is one too.
pub(super) fn is_one(text: &str) -> bool {
    let says = |line: &&str| !line.is_empty() && !line.starts_with(['#', '!']);
    let first = lines(text).map(|(_, line)| line.trim()).find(says);
    let sign = first.and_then(|line| line.chars().find(|letter| "=:[{\"'".contains(*letter)));
    let counts_records =
        |(_, line): (usize, &str)| line.get(..end_of_name(line)) == Some("recordcount");
    sign == Some('=') || lines(text).any(counts_records)
}

/// The properties in `text`, in the order of the file. If a property occurs twice, only the last one counts.
pub(super) fn read(text: &str) -> Vec<Property> {
    let mut list: Vec<Property> = Vec::new();
    let mut lines = lines(text).peekable();
    while let Some((start, line)) = lines.next() {
        let shown = line.trim_start();
        if shown.is_empty() || shown.starts_with(['#', '!']) {
            continue;
        }
        let start = start + line.len() - shown.len();
        let mut property = property(start, shown);
        let mut goes_on = continues(&property.value);
        while goes_on {
            property.value.pop();
            let Some((_, more)) = lines.next() else { break };
            property.value.push_str(more.trim_start());
            goes_on = continues(more);
        }
        property.value = unescaped(property.value.trim_end());
        list.push(property);
    }
    let mut later = HashSet::new();
    list.reverse();
    list.retain(|property| later.insert(property.name.clone()));
    list.reverse();
    list
}

/// The lines of `text`, each with the offset of its first byte. As in Java, a carriage return alone ends a line too.
fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut next = 0;
    let lines = text
        .split_inclusive('\n')
        .flat_map(|line| match line.ends_with("\r\n") {
            true => line.split_inclusive('\n'),
            false => line.split_inclusive('\r'),
        });
    lines.map(move |line| {
        let start = next;
        next += line.len();
        (start, line.trim_end_matches(['\n', '\r']))
    })
}

/// The property in `line`, which starts at byte `start` of the file. Its value can continue in the next line.
fn property(start: usize, line: &str) -> Property {
    let name = end_of_name(line);
    let rest = line.get(name..).unwrap_or_default();
    let value = rest.trim_start();
    let value = value.strip_prefix(['=', ':']).unwrap_or(value).trim_start();
    let span = |from: usize, length: usize| Span {
        source: 0,
        start: start + from,
        length,
    };
    Property {
        name: unescaped(line.get(..name).unwrap_or_default()),
        name_span: span(0, name),
        value: value.to_owned(),
        span: span(line.len() - value.len(), value.trim_end().len()),
    }
}

/// The position at which the name of a property ends: the first `=`, `:` or space that is not escaped by a backslash.
fn end_of_name(line: &str) -> usize {
    let mut escaped = false;
    for (at, letter) in line.char_indices() {
        match letter {
            '=' | ':' if !escaped => return at,
            letter if letter.is_whitespace() && !escaped => return at,
            _ => escaped = letter == '\\' && !escaped,
        }
    }
    line.len()
}

/// Whether a property continues in the next line, because this line ends with an odd number of backslashes.
fn continues(line: &str) -> bool {
    let backslashes = line.len() - line.trim_end_matches('\\').len();
    backslashes % 2 == 1
}

fn unescaped(text: &str) -> String {
    let (mut plain, mut letters) = (String::new(), text.chars());
    while let Some(letter) = letters.next() {
        plain.push(match letter {
            '\\' => match letters.next() {
                Some('t') => '\t',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('u') => unicode(&mut letters),
                Some(other) => other,
                None => break,
            },
            other => other,
        });
    }
    plain
}

/// The character whose code consists of the next four hexadecimal digits, as in `\u0041`.
fn unicode(letters: &mut std::str::Chars<'_>) -> char {
    let digits: String = letters.by_ref().take(4).collect();
    let code = u32::from_str_radix(&digits, 16).ok();
    code.and_then(char::from_u32)
        .unwrap_or(char::REPLACEMENT_CHARACTER)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn properties_as_java_reads_them() {
        let text = "# a comment\n! another\n\n recordcount=1000\nfieldlength : 10\nname  a \\\n   b\nx\\=y=\\u0041\\tz\nempty\nx\\=y=2\n";
        let list = read(text);
        let pairs: Vec<(&str, &str)> = list
            .iter()
            .map(|property| (property.name.as_str(), property.value.as_str()))
            .collect();
        let expected = [
            ("recordcount", "1000"),
            ("fieldlength", "10"),
            ("name", "a b"),
            ("empty", ""),
            ("x=y", "2"),
        ];
        assert_eq!(pairs, expected);
        for property in &list[..2] {
            let Span { start, length, .. } = property.span;
            assert_eq!(&text[start..start + length], property.value);
        }
    }

    #[test]
    fn yaml_is_not_a_property_file() {
        assert!(is_one("# YCSB\n\nrecordcount=1000\n"));
        assert!(is_one("workload: core\rrecordcount: 1000\r"));
        assert!(!is_one("name: a=b\n"));
        assert!(!is_one("\"a=b\": 5\n"));
        assert!(!is_one("# only = comments\n"));
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "[a-z=:\\\\ \n#u0é]{0,60}") {
            for property in read(&text) {
                prop_assert!(text.get(property.span.start..property.span.start + property.span.length).is_some());
            }
        }
    }
}
