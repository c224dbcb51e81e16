//! Finds the secrets in the command of a spawned program. Its options and variables are unknown, so the value of every variable counts.

use std::ops::Range;

use super::find::{is_secret, merged, offset};

/// Besides those of passwords, these words in a name announce a secret, as in `--api-key` and `LICENSE`.
const SECRET_WORDS: [&str; 6] = ["key", "header", "license", "licence", "credential", "dsn"];

/// Whether the name of an option or a variable says that its value is a secret.
fn names_secret(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    let stem = lower.trim_end_matches("-id").trim_end_matches('s');
    is_secret(name)
        || lower.contains("secret")
        || SECRET_WORDS.iter().any(|word| stem.ends_with(word))
}

/// Whether a variable is named like a secret, or has a password in its value.
pub fn is_secret_variable(name: &str, value: &str) -> bool {
    names_secret(name) || super::directive(name, value).contains(super::MASK)
}

/// The name and the value of a word such as `LOG_LEVEL=warn`.
pub fn assignment(word: &str) -> Option<(&str, &str)> {
    let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '_' | '.');
    word.split_once('=')
        .filter(|(name, _)| !name.is_empty() && name.chars().all(is_in_name))
}

/// The places of the secrets in a command as a shell takes it.
pub(super) fn in_command(line: &str) -> Vec<Range<usize>> {
    let words = Vec::from_iter(shell_words(line));
    let found = words.iter().zip(in_words(words.iter().copied(), true));
    found
        .flat_map(|(word, places)| shifted(places, offset(line, word)))
        .collect()
}

fn shifted(places: Vec<Range<usize>>, by: usize) -> impl Iterator<Item = Range<usize>> {
    places
        .into_iter()
        .map(move |place| by + place.start..by + place.end)
}

/// The places of the secrets in each of the `words`. Variables can stand before a program, and after `env` and `export`.
pub(super) fn in_words<'a>(
    words: impl Iterator<Item = &'a str>,
    mut is_before_program: bool,
) -> impl Iterator<Item = Vec<Range<usize>>> {
    let mut before = "";
    words.map(move |word| {
        is_before_program &= assignment(word).is_some();
        let found = in_word(if is_before_program { "--env" } else { before }, word);
        is_before_program |= ["env", "export"].contains(&word) || word.ends_with([';', '&']);
        before = word;
        found
    })
}

/// The places of the secrets in the argument `word`, which follows `before`.
fn in_word(before: &str, word: &str) -> Vec<Range<usize>> {
    let is_secret_option =
        |name: &str| name.starts_with('-') && !name.contains('=') && names_secret(name);
    let option = word
        .split_once('=')
        .filter(|(name, _)| is_secret_option(name));
    // Launchers take variables as arguments, while a setting such as `hashpower=20` is none.
    let given = word.strip_prefix("--env=").or(word.strip_prefix("-e"));
    let variable = assignment(given.unwrap_or(word)).filter(|(name, _)| {
        given.is_some()
            || ["-e", "--env"].contains(&before)
            || !name.contains(char::is_lowercase)
            || names_secret(name)
    });
    let secret = if before == "-a" || is_secret_option(before) && !word.starts_with("--") {
        Some(word)
    } else {
        let of_rule = word.strip_prefix('>').filter(|rest| *rest != "/dev/null");
        option.or(variable).map(|(_, value)| value).or(of_rule)
    };
    match secret.map(unquoted) {
        Some(secret) => merged(Vec::from_iter(Some(
            offset(word, secret)..offset(word, secret) + secret.len(),
        ))),
        // An argument can be a command itself, as after `sh -c`.
        None if shell_words(word).nth(1).is_some() => in_command(word),
        None => word.split_once([';', '&']).map_or(Vec::new(), |(_, next)| {
            shifted(in_command(next), offset(word, next)).collect()
        }),
    }
}

/// Splits at the spaces outside of quotes. Unlike a parser, it keeps the places, and accepts an open quote and the commas of a list.
pub(super) fn shell_words(line: &str) -> impl Iterator<Item = &str> {
    let mut quote = None;
    let mut is_escaped = false;
    let words = line.split(move |letter: char| {
        match letter {
            _ if std::mem::take(&mut is_escaped) => return false,
            '\\' => is_escaped = true,
            '"' | '\'' if quote.is_none() => quote = Some(letter),
            _ if quote == Some(letter) => quote = None,
            _ => {}
        }
        letter.is_whitespace() && quote.is_none()
    });
    words
        .map(|word| unquoted(word.trim_start_matches('[').trim_end_matches([',', ']'])))
        .filter(|word| !word.is_empty())
}

fn unquoted(word: &str) -> &str {
    let within = |quote| word.strip_prefix(quote)?.strip_suffix(quote);
    within('"').or(within('\'')).unwrap_or(word)
}

#[cfg(test)]
mod tests {
    use crate::mask::excerpt;

    #[test]
    fn variables_keys_and_passwords_of_rules_are_masked() {
        // The secrets are between the angle quotes.
        for text in [
            "spawn:REGION=«eu» mode='«a b»' ./server --port {port}",
            "--target=spawn:./server --license-key «k» --hz 5 --signing_key=«k»",
            "spawn:./server --user ann on '>«p»' +@all",
            "spawn:docker run -e licence=«k» --env=B=«k» -p {port}:6379 redis",
            "spawn:sh -c 'cd x; SERIAL=«k» ./server {port}'",
            "spawn:env a=«k» b=«k» ./server --api-keys «k» --secret-key-base «k» --env my.var=«k»",
            "spawn:sh -c 'cd x;serial=«k» ./server {port}'",
            "spawn:memcached -o hashpower=20 --tls-key-file a.pem",
            "  args: [--serial-key, «k», --hz, 5]",
            "  env: «{ A: k, B: k }»",
            "env:\n  «A: k»\nargs: []",
            "target.spawn.env.SERIAL=«k»",
        ] {
            let parts: Vec<_> = text.split(['«', '»']).collect();
            let masked = parts
                .iter()
                .enumerate()
                .map(|(at, part)| if at % 2 == 0 { part } else { "***" });
            assert_eq!(excerpt(&parts.concat()), masked.collect::<String>());
        }
    }
}
