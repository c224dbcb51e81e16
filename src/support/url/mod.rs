//! Splits the addresses of servers and databases into their parts.
//!
//! The crate `url` does not fit: it refuses `unix://user:password@/path` and the lists of hosts that PostgreSQL has.

pub mod libpq;

use std::fmt;

use percent_encoding::percent_decode_str;

/// The message for an address that a special character in its password has torn apart. It shows no part of the
/// address, because any of them can belong to the password.
pub const TORN_PASSWORD: &str = "a `/` in a password must be written as %2F";

/// The parts of `scheme://user:password@hosts/path?query`. They are not decoded yet, and absent ones are empty.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Url<'a> {
    pub scheme: &'a str,
    pub user: &'a str,
    pub password: &'a str,
    /// A host with or without a port, or several with commas between them.
    pub hosts: &'a str,
    /// The path with its first slash.
    pub path: &'a str,
    pub query: &'a str,
}

impl<'a> Url<'a> {
    /// Splits a text that contains `://`. A password may contain any character except `/` without being encoded.
    pub fn split(text: &'a str) -> Option<Self> {
        let (scheme, rest) = text.split_once("://")?;
        Some(Self::with_scheme(scheme, rest))
    }

    /// Splits `rest`, which is the text after `://`.
    pub fn with_scheme(scheme: &'a str, rest: &'a str) -> Self {
        let before_query = without_query(rest);
        let authority = before_query.split('/').next().unwrap_or_default();
        let (login, rest) = match authority.rfind('@') {
            Some(at) => (&rest[..at], &rest[at + 1..]),
            None => ("", rest),
        };
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (hosts, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        Self {
            scheme,
            user,
            password,
            hosts,
            path,
            query,
        }
    }

    /// The names and values in the query.
    pub fn settings(&self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let settings = self.query.split('&').filter(|setting| !setting.is_empty());
        settings.map(|setting| setting.split_once('=').unwrap_or((setting, "")))
    }

    /// Whether a slash in the password seems to have ended the host, as in `redis://ann:12/34@host`.
    pub fn is_torn(&self) -> bool {
        let in_name = self.settings().any(|(name, _)| name.contains('@'));
        let has_colon = !self.password.is_empty() || self.hosts.contains(':');
        has_colon && (in_name || self.path.contains('@') && !self.hosts.is_empty())
    }
}

impl fmt::Display for Url<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}://{}", self.scheme, self.user)?;
        if !self.password.is_empty() {
            write!(out, ":{}", self.password)?;
        }
        if !self.user.is_empty() || !self.password.is_empty() {
            out.write_str("@")?;
        }
        write!(out, "{}{}", self.hosts, self.path)?;
        if !self.query.is_empty() {
            write!(out, "?{}", self.query)?;
        }
        Ok(())
    }
}

/// Cuts the query off the text after `://`. A `?` begins the query only after a valid host and before `name=`, because
/// it can also be a character of the password, and a value in the query can contain `@`.
pub(crate) fn without_query(rest: &str) -> &str {
    // The limit keeps the time linear for a text full of question marks.
    let mut marks = rest.match_indices('?').take(16);
    let start = marks.find(|(at, _)| {
        let place = rest[..*at].rsplit('@').next().unwrap_or_default();
        let name = rest[at + 1..].split_once('=').map_or("", |(name, _)| name);
        let is_letter = |byte: u8| byte.is_ascii_alphabetic() || byte == b'_';
        !name.is_empty() && name.bytes().all(is_letter) && has_valid_ports(place)
    });
    start.map_or(rest, |(at, _)| &rest[..at])
}

/// Whether only digits follow each colon in the hosts with which `place` begins.
pub(crate) fn has_valid_ports(place: &str) -> bool {
    let hosts = place.split(['/', '?']).next().unwrap_or_default();
    hosts.split(',').all(|host| {
        host_and_port(host).is_some_and(|(_, port)| port.bytes().all(|byte| byte.is_ascii_digit()))
    })
}

/// Whether `text` is an address without a scheme, such as `localhost:6379` or `[::1]:6379/2`.
pub fn is_bare(text: &str) -> bool {
    let place = text.split(['/', '?']).next().unwrap_or_default();
    host_and_port(place).is_some_and(|(host, port)| {
        !host.is_empty() && !host.contains('@') && !port.is_empty() && has_valid_ports(place)
    })
}

/// Splits `localhost`, `10.0.0.1:6380` or `[::1]:6379`. The result is none if anything but a port follows the brackets.
pub fn host_and_port(text: &str) -> Option<(&str, &str)> {
    match text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, "")) => Some((host, "")),
        Some((host, rest)) => Some((host, rest.strip_prefix(':')?)),
        None => Some(text.split_once(':').unwrap_or((text, ""))),
    }
}

/// Decodes percent-encoded characters. The error is a message for the user.
pub fn decoded(text: &str) -> Result<String, String> {
    // The library would let a stray `%` pass, and the login would fail without a hint at the reason.
    let is_code = |piece: &str| {
        let code = piece.as_bytes().get(..2);
        code.is_some_and(|code| code.iter().all(u8::is_ascii_hexdigit))
    };
    if !text.split('%').skip(1).all(is_code) {
        return Err(
            "in an address, two hexadecimal digits must follow `%`; write %25 for the character `%`"
                .to_owned(),
        );
    }
    let text = percent_decode_str(text).decode_utf8();
    text.map(Into::into).map_err(|_| {
        "the address is not valid UTF-8; check the two digits after each `%`".to_owned()
    })
}

/// Decodes a text in which a stray `%` is meant as it stands, such as the password `50%off`.
pub fn decoded_or_literal(text: &str) -> String {
    decoded(text).unwrap_or_else(|_| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_queries_may_contain_each_others_separators() {
        for (text, parts) in [
            ("x://h", ["", "", "h", "", ""]),
            ("x://u:p@h:1/d?a=b", ["u", "p", "h:1", "/d", "a=b"]),
            ("x://u:p@q#r:s@h", ["u", "p@q#r:s", "h", "", ""]),
            ("x://u:p?a=b@h?c=d", ["u", "p?a=b", "h", "", "c=d"]),
            ("x://h:1?user=a@b", ["", "", "h:1", "", "user=a@b"]),
            ("x://u:p@/a@b.sock", ["u", "p", "", "/a@b.sock", ""]),
            ("x://[::1]:1,h:2/d", ["", "", "[::1]:1,h:2", "/d", ""]),
        ] {
            let url = Url::split(text).unwrap();
            let found = [url.user, url.password, url.hosts, url.path, url.query];
            assert_eq!((found, url.is_torn()), (parts, false), "{text}");
            assert_eq!(url.to_string(), text);
        }
        for text in ["x://u:12/3@h", "x://u:12/?3@h", "x://u:p@q/r@h"] {
            assert!(Url::split(text).unwrap().is_torn(), "{text}");
        }
    }
}
