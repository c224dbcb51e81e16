//! Finds the passwords in what users write. The text is often invalid, which is why an error shows it, so nothing here
//! relies on its syntax. In doubt, too much counts as a password.

use std::ops::Range;

use crate::url::{self, Url};

type Places = Vec<Range<usize>>;

/// The endings of names whose value is a secret, as in `masterauth`, `tls-key-file-pass` and `sslpassword`.
const ENDINGS: [&str; 17] = [
    "password-command",
    "pass",
    "password",
    "passwd",
    "pwd",
    "auth",
    "auth2",
    "secret",
    "token",
    "passphrase",
    "apikey",
    "api-key",
    "api_key",
    "access-key",
    "access_key",
    "secret-key",
    "secret_key",
];

/// Names that count even if they are misspelt, because the error about the spelling shows their line.
const NAMES: [&str; 4] = ["password", "requirepass", "masterauth", "primaryauth"];

/// Whether the setting, directive or option `name` has a secret as its value.
pub(super) fn is_secret(name: &str) -> bool {
    if name.len() > 200 || !name.chars().all(is_in_name) {
        return false;
    }
    let name = name.rsplit('.').next().unwrap_or(name);
    let name = name.trim_start_matches('-').to_ascii_lowercase();
    // The last word counts by itself, as in `sentinel_pasword`.
    let last_word = name.rsplit(['_', '-']).next().unwrap_or_default();
    let is_like = |known: &&str| {
        [name.as_str(), last_word].iter().any(|word| {
            word.len().abs_diff(known.len()) <= 1 && strsim::osa_distance(word, known) <= 1
        })
    };
    let is_other = ["nopass", "bypass", "require_auth"].contains(&name.as_str());
    !is_other && ENDINGS.iter().any(|ending| name.ends_with(ending)) || NAMES.iter().any(is_like)
}

/// Whether `word` is the command, or the option of HELLO and MIGRATE, that a user and a password can follow.
pub(super) fn is_login(word: &str) -> bool {
    word.eq_ignore_ascii_case("auth") || word.eq_ignore_ascii_case("auth2")
}

fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '_' | '-' | '.')
}

/// The name with which `text` ends.
pub(super) fn last_word(text: &str) -> &str {
    &text[text.trim_end_matches(is_in_name).len()..]
}

/// The places of the passwords in one argument of a command line, in order.
pub(super) fn in_argument(text: &str) -> Places {
    let mut places = in_line(text, 0).0;
    // `in_line` ends a URL at a space, but here the shell has passed it as one argument.
    let first_word = text.split_whitespace().next();
    if first_word.is_some_and(|word| word.contains("://")) {
        places.extend(
            Url::split(text)
                .into_iter()
                .flat_map(|url| in_parts(text, url)),
        );
    }
    merged(places)
}

/// The places of the passwords in a workload, a configuration file or a trace, in order. None spans several lines.
pub fn in_file(text: &str) -> Places {
    let mut places = Vec::new();
    // In YAML, the value of a name can stand on the lines below it.
    let mut open_indent = None;
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let start = offset(text, line);
        let indent = line.len() - line.trim_start().len();
        let is_item = line.trim_start().starts_with("- ");
        if open_indent.is_some_and(|open| indent > open || is_item && indent == open) {
            places.push(start + indent..start + line.len());
            continue;
        }
        let (found, is_open) = in_line(line, start);
        places.extend(found);
        open_indent = is_open.then_some(indent);
    }
    merged(places)
}

/// Sorts places, and joins those that overlap.
pub(super) fn merged(mut places: Places) -> Places {
    places.retain(|place| !place.is_empty());
    places.sort_by_key(|place| place.start);
    places.dedup_by(|next, last| {
        let overlaps = next.start <= last.end;
        if overlaps {
            last.end = last.end.max(next.end);
        }
        overlaps
    });
    places
}

/// Where `part`, which is a slice of `text`, begins in it.
pub(super) fn offset(text: &str, part: &str) -> usize {
    part.as_ptr().addr() - text.as_ptr().addr()
}

/// The places of the passwords in a line that begins at `start`, and whether one more follows on the next lines.
fn in_line(line: &str, start: usize) -> (Places, bool) {
    let last_at = line.rfind('@');
    let words = line.split_whitespace();
    let mut places: Places = words
        .filter_map(|word| in_url(line, word, last_at))
        .collect();
    let quoted = line
        .split_whitespace()
        .filter_map(|word| quoted_url(line, word));
    places.extend(quoted.flat_map(|url| in_parts(line, url)));
    let (mut is_open, mut has_rules, mut done) = (false, false, 0);
    for name in line.split(|letter| !is_in_name(letter)) {
        let at = offset(line, name);
        if name.is_empty() || at < done {
            continue;
        }
        let (before, after) = (&line[..at], &line[at + name.len()..]);
        let last = name.rsplit('.').next().unwrap_or(name);
        if let Some(found) = in_spawn_setting(name, after) {
            let start = offset(line, after);
            is_open |= ["env", "args"].contains(&name) && after.trim_end() == ":";
            places.extend(
                found
                    .into_iter()
                    .map(|place| start + place.start..start + place.end),
            );
        } else if is_secret(name) || holds_no_variable(name, after) {
            let Some(value) = value_of(before, name, after) else {
                continue;
            };
            is_open = ["", "|", "|-", ">", ">-", "["].contains(&value) && after.starts_with(':');
            done = offset(line, value) + value.len();
            places.push(offset(line, value)..done);
        } else if !has_rules
            && (last.trim_start_matches('-') == "user" || last.eq_ignore_ascii_case("setuser"))
        {
            has_rules = true;
            places.extend(in_rules(after, at + name.len()));
        }
    }
    let moved = |place: Range<usize>| start + place.start..start + place.end;
    (places.into_iter().map(moved).collect(), is_open)
}

/// The places of the secrets in the text `after` a setting of a spawned program; `None` if `name` is no such setting.
fn in_spawn_setting(name: &str, after: &str) -> Option<Places> {
    let rest = after
        .trim_start_matches(['"', '\''])
        .strip_prefix([':', '='])?;
    // Without the space, it is the name of a key, such as `env:{i}`.
    let is_setting = name.contains("spawn.") || rest.is_empty() || rest.starts_with(' ');
    let value = rest.trim_start();
    let start = offset(after, value);
    let last = name.rsplit('.').next().unwrap_or(name);
    if is_setting && (name == "env" || name.contains("spawn.env")) {
        return Some(Vec::from_iter(Some(start..after.len())));
    }
    (last == "spawn" || is_setting && ["program", "args"].contains(&last)).then(|| {
        let places = super::spawned::in_command(value).into_iter();
        places
            .map(|place| start + place.start..start + place.end)
            .collect()
    })
}

/// Whether `password_env` has a value that may be the password itself, because it is not written like `CACHE_PASSWORD_2` or `TOKEN`.
fn holds_no_variable(name: &str, after: &str) -> bool {
    let is_variable = |value: &str| {
        let is_usual = |letter: char| {
            letter.is_ascii_uppercase()
                || letter == '_'
                || letter.is_ascii_digit() && value.contains('_')
        };
        value.chars().all(is_usual)
    };
    let after = after.strip_prefix(['"', '\'']).unwrap_or(after);
    name.ends_with("password_env")
        && after.strip_prefix([':', '=']).is_some_and(|value| {
            let value = value
                .trim_start()
                .split([' ', '\t', '&'])
                .next()
                .unwrap_or_default();
            !is_variable(value.trim_matches(['"', '\'', ',', '}', ']']))
        })
}

/// The passwords and their hashes in rules of an ACL user that begin at `start`, such as `on >password ~*`.
pub(super) fn in_rules(rules: &str, start: usize) -> impl Iterator<Item = Range<usize>> {
    rules.split_whitespace().filter_map(move |rule| {
        let secret = rule.trim_start_matches(['=', '"', '\'']);
        let secret = secret.strip_prefix(['>', '<', '#', '!'])?;
        let secret = secret.trim_end_matches(['"', '\'']);
        let at = start + offset(rules, secret);
        Some(at..at + secret.len())
    })
}

/// If a quoted URL begins in `word`, parses it up to the closing quote, because its password can contain spaces.
fn quoted_url<'a>(line: &'a str, word: &str) -> Option<Url<'a>> {
    let (before, _) = word.split_once("://")?;
    let at = offset(line, word) + before.rfind(['"', '\''])?;
    Url::split(line[at + 1..].split(&line[at..=at]).next()?)
}

/// Whether the text before `://` ends with the scheme of a cache. There, a login without a colon can be a password, as in redis-cli.
fn is_for_cache(before: &str) -> bool {
    let before = before.to_ascii_lowercase();
    let scheme = last_word(before.strip_suffix("+sentinel").unwrap_or(&before));
    let known = ["redis", "valkey", "memcache", "unix"];
    known.iter().any(|start| scheme.starts_with(start))
}

/// The places in `text` of the passwords of `url`, if that is the address of a cache. Other URLs are often the beginning of a value.
pub(super) fn in_parts(text: &str, url: Url<'_>) -> Places {
    let login = if url.password.is_empty() {
        url.user
    } else {
        url.password
    };
    let settings = url.settings().filter(|(name, _)| is_secret(name));
    let secrets = settings.map(|(_, value)| value).chain([login]);
    let secrets = secrets.filter(|secret| !secret.is_empty() && is_for_cache(url.scheme));
    secrets
        .map(|secret| offset(text, secret)..offset(text, secret) + secret.len())
        .collect()
}

/// The place in `line` of the password of a URL in `word`. `last_at` is the place of the line's last `@`.
fn in_url(line: &str, word: &str, last_at: Option<usize>) -> Option<Range<usize>> {
    let (scheme, rest) = match word.split_once("://") {
        Some(parts) => parts,
        // The scheme is missing or misspelt. Key names and paths of programs can look the same.
        None if word.contains('{') || word.contains("spawn:") || !word.contains('@') => {
            return None;
        }
        None => ("", word),
    };
    let start = offset(line, rest);
    let before_query = url::without_query(rest);
    if let Some((login, _)) = before_query.rsplit_once('@') {
        // In JSON, the `@` can belong to a later string.
        if !is_for_cache(scheme) && login.contains("\",\"") {
            return None;
        }
        let is_path = scheme.ends_with("unix") && login.starts_with('/');
        let alone = (is_for_cache(scheme) && !is_path).then_some(0);
        let password = login.find(':').map(|colon| colon + 1).or(alone)?;
        return Some(start + password..start + login.len());
    }
    let place = before_query.trim_end_matches(['"', '\'', '`', ',', ';', '.', ')', '}']);
    let place = place
        .strip_suffix(']')
        .filter(|_| !place.starts_with('['))
        .unwrap_or(place);
    let later_at = last_at.filter(|at| *at >= start + rest.len());
    let lacks_host = place.starts_with(':') && later_at.is_some();
    if url::has_valid_ports(place) && !lacks_host || place.starts_with('[') {
        return None;
    }
    // The password contains a space, or the host after it is missing.
    Some(start + place.find(':')? + 1..later_at.unwrap_or(start + place.len()))
}

/// The value of the secret `name`, which stands between `before` and `after` in its line.
fn value_of<'a>(before: &str, name: &str, after: &'a str) -> Option<&'a str> {
    let after = after.strip_prefix(['"', '\'']).unwrap_or(after);
    let rest = after.trim_start();
    if rest.starts_with("://") || before.ends_with(':') && rest.starts_with('@') {
        return None;
    }
    if let Some(value) = rest.strip_prefix('=') {
        let value = value.trim_start();
        return Some(match () {
            () if before.ends_with(['?', '&']) => in_query(value),
            // A path after `--set`, and a property of YCSB, have the whole rest as their value.
            () if name.contains('.') || name.starts_with('-') => value,
            () => quoted(value).unwrap_or_else(|| value.split(' ').next().unwrap_or(value)),
        });
    }
    if let Some(value) = rest.strip_prefix(':') {
        // Without the space, it is the name of a key, such as `token:{i}`.
        let is_setting = !value.starts_with(['{', '*']) && !before.ends_with(':');
        let value = value.trim_start();
        return is_setting.then(|| quoted(value).unwrap_or_else(|| in_yaml(value)));
    }
    // A directive of a configuration file, or a command.
    (rest.len() < after.len()).then(|| in_yaml(rest))
}

/// A value in the query of a URL. An `&` ends it only if another setting follows.
fn in_query(text: &str) -> &str {
    let text = text.split(char::is_whitespace).next().unwrap_or(text);
    let is_setting = |at: &usize| {
        let name = text[at + 1..]
            .trim_start_matches(|letter: char| letter.is_ascii_lowercase() || letter == '_');
        name.starts_with('=')
    };
    let end = text.match_indices('&').map(|(at, _)| at).find(is_setting);
    end.map_or(text.trim_end_matches(['"', '\'', ',']), |end| &text[..end])
}

/// The text between the quote with which `text` begins and its counterpart.
fn quoted(text: &str) -> Option<&str> {
    let quote = text
        .chars()
        .next()
        .filter(|first| matches!(first, '"' | '\''))?;
    let inner = &text[1..];
    let is_end = |at: &usize| {
        let ends_word = inner[at + 1..]
            .chars()
            .next()
            .is_none_or(|next| " ,}]\"".contains(next));
        ends_word && !inner[..*at].ends_with(['\\', quote])
    };
    let end = inner.match_indices(quote).map(|(at, _)| at).find(is_end);
    Some(&inner[..end.unwrap_or(inner.len())])
}

/// A value without quotes. It ends with the line, or with its map or entry in a map in braces.
fn in_yaml(text: &str) -> &str {
    let is_end = |(at, found): &(usize, &str)| match *found {
        "}" => text[..*at].ends_with(' '),
        _ => text[at + 1..]
            .strip_prefix(' ')
            .is_some_and(|next| next.trim_start_matches(is_in_name).starts_with(": ")),
    };
    let end = text.match_indices([',', '}']).find(is_end);
    end.map_or(text, |(end, _)| &text[..end]).trim_end()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use crate::mask::excerpt;

    #[test]
    fn passwords_are_found_in_valid_and_invalid_text() {
        // The password is between the angle quotes.
        for text in [
            "target: redis://ann:«p@s/s#?:»@host:1/0",
            "{ url: 'redis://:«two words»@host', allow: [config] }",
            "{ url: 'redis://:«p@w tail»@host', name: 'a@b' }",
            "target: \"redis://ann:«12 w»@host\"",
            "redis://«alone»@host",
            "unix:///run/redis@7.sock",
            "unix://«alone»@/a.sock memcached://«alone»@host",
            "url: 'redis://host?password=«p@w tail»&db=1'",
            "value: 'https://example.com by mail: ann@example.com'",
            r#"{"url":"https://example.com","mail":"ann@example.com"}"#,
            "Valkey://«alone»@host",
            "--target=redis+sentinel://«alone»@host/name",
            "redis://ann:«no-host»",
            "ann:«p»@host:6379",
            "redis//:«p»@host",
            "unix:///a.sock?db=0&password=«p&q»&x=1",
            "redis://host:1?password=«p@q»",
            "url: host=db password = '«p \\' q»' port=1",
            "url: host=db password=«p» port=1",
            "{ masterauth: «a,b c», maxmemory: 1mb }",
            "{ \"primaryauth\": \"«a, b: c»\" }",
            "masterauht: «p»",
            "compare: { tls-key-file-pass: «[a, b]» }",
            "masterauth:\n  «- a»\n  «- b»\nhz: 1",
            "password_env: «hunter2!»",
            "{ password_env: «hunter», url: x }",
            "password_env: '«HUNTER2»'",
            "redis.password=«a b»",
            "requirepass «a b»",
            "user: ann on >«p» ~* +@all",
            "{ send: HELLO 3 AUTH «ann p» }",
            "1.5 [0 lua] \"auth\" «\"p\"»",
            "target: redis://host:6379/0, name: token:{i}, password_env: NAME",
            "postgres://ann@[::1]:5432,b:1/shop spawn:/opt/redis@7/server user:{i}@example.com",
        ] {
            let parts: Vec<_> = text.split(['«', '»']).collect();
            let masked = parts.iter().enumerate();
            let masked = masked.map(|(at, part)| if at % 2 == 0 { part } else { "***" });
            assert_eq!(excerpt(&parts.concat()), masked.collect::<String>());
        }
    }

    #[test]
    fn a_url_in_an_argument_may_contain_spaces() {
        let (words, expected): (Vec<_>, Vec<_>) = [
            ("--target=redis://:p@w tail@h", "--target=redis://:***@h"),
            ("redis://two words@h", "redis://***@h"),
            ("redis://h?password=p tail", "redis://h?password=***"),
            ("-u", "-u"),
            ("ann:p@w tail@h", "ann:***@h"),
            ("https://h is down: call us", "https://h is down: call us"),
        ]
        .into_iter()
        .map(|(word, masked)| (word.to_owned(), masked))
        .unzip();
        assert_eq!(crate::mask::arguments(&words), expected);
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "(redis://|spawn:|env|-e|password|auth|user|[\\[\\]:@/?&='\" ,}>\n\\\\aü1]){0,20}") {
            let _ = excerpt(&text);
        }
    }
}
