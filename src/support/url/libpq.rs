//! The connection strings of PostgreSQL's client library libpq, which psql accepts too: URLs such as
//! `postgres://user@host/shop?sslmode=require`, and settings such as `host=db dbname=shop`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use super::{TORN_PASSWORD, Url, decoded, decoded_or_literal, host_and_port};

/// What a setting may contain.
#[derive(Clone, Copy)]
enum Values {
    Any,
    Integer,
    Ports,
    OneOf(&'static [&'static str]),
    /// The setting asks for something that cachebench cannot do. Ignoring it would weaken the connection.
    Unsupported,
}

use Values::{Any, Integer, OneOf, Ports, Unsupported};

/// The settings of libpq, each with the environment variable that gives its default.
#[rustfmt::skip]
const SETTINGS: &[(&str, &str, Values)] = &[
    ("host", "PGHOST", Any),
    ("hostaddr", "PGHOSTADDR", Any),
    ("port", "PGPORT", Ports),
    ("dbname", "PGDATABASE", Any),
    ("user", "PGUSER", Any),
    ("password", "PGPASSWORD", Any),
    ("passfile", "PGPASSFILE", Any),
    ("service", "PGSERVICE", Any),
    ("connect_timeout", "PGCONNECT_TIMEOUT", Integer),
    ("options", "PGOPTIONS", Any),
    ("application_name", "PGAPPNAME", Any),
    ("fallback_application_name", "", Any),
    ("require_auth", "PGREQUIREAUTH", Any),
    ("channel_binding", "PGCHANNELBINDING", OneOf(&["disable", "prefer", "require"])),
    ("target_session_attrs", "PGTARGETSESSIONATTRS", OneOf(&["any", "read-write", "read-only", "primary", "standby", "prefer-standby"])),
    ("sslmode", "PGSSLMODE", OneOf(&["disable", "allow", "prefer", "require", "verify-ca", "verify-full"])),
    ("sslrootcert", "PGSSLROOTCERT", Any),
    ("sslcert", "PGSSLCERT", Any),
    ("sslkey", "PGSSLKEY", Any),
    ("sslcertmode", "PGSSLCERTMODE", OneOf(&["disable", "allow"])),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", OneOf(&["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"])),
    ("gssencmode", "PGGSSENCMODE", OneOf(&["disable", "prefer"])),
    ("sslcrl", "PGSSLCRL", Unsupported),
    ("sslcrldir", "PGSSLCRLDIR", Unsupported),
    ("sslpassword", "", Unsupported),
    ("requirepeer", "PGREQUIREPEER", Unsupported),
    ("replication", "", Unsupported),
    // These change neither which database answers nor how the connection is protected, and have no effect.
    ("client_encoding", "", Any),
    ("keepalives", "", Integer),
    ("keepalives_idle", "", Integer),
    ("keepalives_interval", "", Integer),
    ("keepalives_count", "", Integer),
    ("tcp_user_timeout", "", Integer),
    ("load_balance_hosts", "", OneOf(&["disable", "random"])),
    ("sslnegotiation", "", OneOf(&["postgres", "direct"])),
    ("sslcompression", "", Any),
    ("sslsni", "", Any),
    ("ssl_max_protocol_version", "", Any),
    ("min_protocol_version", "", Any),
    ("max_protocol_version", "", Any),
    ("krbsrvname", "", Any),
    ("gsslib", "", Any),
    ("gssdelegation", "", Any),
];

/// The characters that are encoded in a value of a query.
const IN_QUERY: &AsciiSet = &CONTROLS.add(b' ').add(b'%').add(b'&').add(b'=').add(b'@');

/// The valid settings of a connection string.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings(BTreeMap<&'static str, String>);

impl Settings {
    /// Parses a connection string. The error is a message for the user, which contains no part of a password.
    pub fn parse(text: &str) -> Result<Self, String> {
        let pairs = match as_url(text) {
            Some(url) => pairs_of_url(&url)?,
            None => pairs_of_words(text)?,
        };
        let mut settings = Self::default();
        let mut follows_password = false;
        for (name, value) in pairs {
            settings.set(&name, value).map_err(|message| {
                if follows_password && !SETTINGS.iter().any(|(known, ..)| *known == name) {
                    return "an unknown setting follows the password in the address of the database; correct it, or write `&` in \
                            the password of a URL as %26, and a password with spaces in single quotes"
                        .to_owned();
                }
                message
            })?;
            follows_password = name == "password";
        }
        Ok(settings)
    }

    /// The value of a setting. As in libpq, an empty one counts as absent.
    pub fn get(&self, name: &str) -> Option<&str> {
        let value = self.0.get(name).map(String::as_str);
        value.filter(|value| !value.is_empty())
    }

    /// Sets a setting that has no value yet.
    pub fn set_default(&mut self, name: &str, value: &str) -> Result<(), String> {
        match self.0.contains_key(name) {
            true => Ok(()),
            false => self.set(name, value.to_owned()),
        }
    }

    /// Takes the settings that have no value yet from environment variables such as `PGHOST`.
    pub fn add_environment(
        &mut self,
        environment: &BTreeMap<String, String>,
    ) -> Result<(), String> {
        for (name, variable, _) in SETTINGS {
            if let Some(value) = environment.get(*variable) {
                let set = self.set_default(name, value);
                set.map_err(|why| format!("the environment variable {variable}: {why}"))?;
            }
        }
        Ok(())
    }

    fn set(&mut self, name: &str, value: String) -> Result<(), String> {
        let (name, value) = match (name, value.as_str()) {
            ("ssl", "true") | ("requiressl", "1") => ("sslmode", "require".to_owned()),
            ("requiressl", _) => ("sslmode", "prefer".to_owned()),
            _ => (name, value),
        };
        let Some((name, _, values)) = SETTINGS.iter().find(|(known, ..)| *known == name) else {
            return Err(format!(
                "the address of the database has the unknown setting `{name}`; write the settings of psql, such as host, port, \
                 dbname, user, sslmode and sslrootcert"
            ));
        };
        let is_port = |port: &str| port.is_empty() || port.parse().is_ok_and(|port: u16| port > 0);
        match values {
            _ if value.contains('\0') => Err(format!("`{name}` contains a zero byte; remove it")),
            _ if value.is_empty() => Ok(()),
            Integer if value.trim().parse::<i32>().is_err() => {
                Err(format!("{name}={value} is invalid; write a whole number"))
            }
            // The text is not shown, because it can be a password without a host.
            Ports if !value.split(',').map(str::trim).all(is_port) => Err(
                "the port of the database is not a number from 1 to 65535; write host:port, and %2F for a slash in the password"
                    .to_owned(),
            ),
            OneOf(known) if !known.contains(&value.as_str()) => Err(format!(
                "{name}={value} is not supported; write one of {}",
                known.join(", ")
            )),
            Unsupported => Err(format!(
                "cachebench does not support the setting `{name}` of PostgreSQL; remove it, or connect through a pooler that does"
            )),
            _ => Ok(()),
        }?;
        self.0.insert(name, value);
        Ok(())
    }
}

/// Separates a connection string into one without the password, and the decoded password.
pub fn without_password(text: &str) -> Result<(String, String), String> {
    let mut settings = Settings::parse(text)?;
    let Some(password) = settings.0.remove("password") else {
        return Ok((text.to_owned(), String::new()));
    };
    let Some(url) = as_url(text) else {
        let mut url = "postgres://".to_owned();
        for (index, (name, value)) in settings.0.iter().enumerate() {
            let mark = if index == 0 { '?' } else { '&' };
            let _ = write!(url, "{mark}{name}={}", utf8_percent_encode(value, IN_QUERY));
        }
        return Ok((url, password));
    };
    // The rest stays as it was written, because recordings are compared by this text.
    let at = if url.user.is_empty() { "" } else { "@" };
    let mut rest = format!("{}://{}{at}{}{}", url.scheme, url.user, url.hosts, url.path);
    let is_kept = |(name, _): &(&str, &str)| decoded(name).as_deref() != Ok("password");
    for (index, (name, value)) in url.settings().filter(is_kept).enumerate() {
        let _ = write!(rest, "{}{name}={value}", if index == 0 { '?' } else { '&' });
    }
    Ok((rest, password))
}

fn as_url(text: &str) -> Option<Url<'_>> {
    Url::split(text).filter(|url| ["postgres", "postgresql"].contains(&url.scheme))
}

fn pairs_of_url(url: &Url<'_>) -> Result<Vec<(String, String)>, String> {
    // After a login, an `@` belongs to the name of the database, unless a second port or path follows it.
    let after_at = url.path.rsplit_once('@').map(|(_, after)| after);
    let is_in_name =
        !url.user.is_empty() && after_at.is_some_and(|after| !after.contains([':', '/']));
    if url.is_torn() && !is_in_name {
        return Err(format!(
            "{TORN_PASSWORD}, and an `@` in the name of the database as %40"
        ));
    }
    let places: Option<(Vec<_>, Vec<_>)> = url.hosts.split(',').map(host_and_port).collect();
    let (hosts, ports) = places.ok_or(
        "the address of the database has no valid host; write host:port, or an IPv6 address in brackets, as in [::1]:5432",
    )?;
    let (hosts, ports) = (hosts.join(","), ports.join(","));
    let parts = [
        ("user", url.user),
        ("password", url.password),
        ("host", &hosts),
        (
            "port",
            if ports.bytes().all(|byte| byte == b',') {
                ""
            } else {
                &ports
            },
        ),
        ("dbname", url.path.strip_prefix('/').unwrap_or_default()),
    ];
    let mut pairs = Vec::new();
    for (name, value) in parts.into_iter().filter(|(_, value)| !value.is_empty()) {
        let value = match name {
            "password" => decoded_or_literal(value),
            _ => decoded(value)?,
        };
        pairs.push((name.to_owned(), value));
    }
    for (name, value) in url.settings() {
        pairs.push((decoded(name)?, decoded(value)?));
    }
    Ok(pairs)
}

/// Parses `name=value name = 'a value'`. A backslash takes the next character literally.
fn pairs_of_words(text: &str) -> Result<Vec<(String, String)>, String> {
    const FORMS: &str = "the address of the database must begin with postgres://, as in postgres://user@host:5432/shop, or consist \
        of settings, as in host=db dbname=shop password='two words'";
    let is_name = |name: &str| {
        name.bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    let mut pairs = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let (name, after) = rest.split_once('=').ok_or(FORMS)?;
        if !is_name(name.trim_end()) {
            return Err(FORMS.to_owned());
        }
        let after = after.trim_start();
        let quoted = after.strip_prefix('\'');
        let mut letters = quoted.unwrap_or(after).chars();
        let mut value = String::new();
        loop {
            match (letters.next(), quoted) {
                (None, Some(_)) => return Err(FORMS.to_owned()),
                (None, None) | (Some('\''), Some(_)) => break,
                (Some(letter), None) if letter.is_ascii_whitespace() => break,
                (Some('\\'), _) => value.extend(letters.next()),
                (Some(letter), _) => value.push(letter),
            }
        }
        pairs.push((name.trim_end().to_owned(), value));
        rest = letters.as_str().trim_start();
    }
    Ok(pairs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_is_taken_out_of_every_form() {
        for (text, rest) in [
            ("postgres://u:p%40s%2F'@h/d", "postgres://u@h/d"),
            (
                "postgres://h/d?password=p@s/'&port=1",
                "postgres://h/d?port=1",
            ),
            (
                r"host = h password='p@s/\'' options='-c a=b'",
                "postgres://?host=h&options=-c%20a%3Db",
            ),
        ] {
            let found = without_password(text).unwrap();
            assert_eq!(found, (rest.to_owned(), "p@s/'".to_owned()));
            let mut settings = Settings::parse(rest).unwrap();
            settings.set_default("password", &found.1).unwrap();
            assert_eq!(settings, Settings::parse(text).unwrap());
        }
    }

    #[test]
    fn a_stray_percent_sign_and_an_at_sign_in_the_database_stay() {
        let settings = Settings::parse("postgres://u:50%off@h:1/a@b").unwrap();
        let found = ["user", "password", "host", "port", "dbname"].map(|name| settings.get(name));
        assert_eq!(found, ["u", "50%off", "h", "1", "a@b"].map(Some));
    }

    #[test]
    fn invalid_addresses_are_explained_without_their_password() {
        for (text, advice) in [
            ("mysql://a:Hush@b?x=y", "must begin with postgres://"),
            ("postgres://a:Hush", "65535"),
            ("postgres://a:1/Hush@b/c", "%2F"),
            ("postgres://a/b?password=x&Hush", "%26"),
            ("password=x Hush=1", "single quotes"),
            ("password='Hush", "must begin with postgres://"),
            ("sslpassword=Hush", "does not support"),
            ("postgres://a/b?sslmode=maybe", "verify-full"),
            ("postgres://a/b?ssl_mode=require", "`ssl_mode`"),
            ("postgres://a:Hush@b/50%", "%25"),
            ("postgres://a:x@Hush/Hush@b/c", "%2F"),
        ] {
            let error = Settings::parse(text).unwrap_err();
            assert!(error.contains(advice) && !error.contains("Hush"), "{error}");
        }
    }
}
