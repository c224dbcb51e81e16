//! Parses targets that are written as a text: `embedded`, `embedded-cluster`, `spawn:PROGRAM`,
//! `redis://[user:password@]host[:port][/database]`, `rediss://…[?ca=FILE]` for TLS, and
//! `unix://[user:password@]/path[?db=database]`. As in client libraries, `valkey://`, `valkeys://` and `host:port` work too, and the
//! query can also give `username`, `password`, `password_env`, `db` and `protocol`. Lists of servers, Sentinels and memcached are read by [`Listed`].

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::from_yaml::{FromText, FromYaml, Node, from_text};
use super::json_schema::{Definitions, join};
use super::problem::ProblemList;
use super::quantity::scalar;
use cachebench_model::plan::{
    Address, Authority, ClockKind, Endpoint, Identity, Listed, Protocol, Servers, Target, Tls,
    TlsSettings, Verification,
};
use cachebench_support::url::{self, TORN_PASSWORD, Url, decoded, decoded_or_literal};
use cachebench_support::words;

/// Database numbers must be below this limit. A server has 16 databases by default and rejects higher numbers itself.
const DATABASES: u32 = 1_000_000;

/// The default number of masters in a cluster of embedded servers.
pub(super) const MASTERS: u32 = 3;

/// The default number of replicas of each master in a cluster of embedded servers.
pub(super) const REPLICAS: u32 = 0;

/// The settings that name the environment variable with a password.
pub(super) const PASSWORD_ENV: &str = "password_env";
pub(super) const SENTINEL_PASSWORD_ENV: &str = "sentinel_password_env";

/// The forms in which a target can be written, for error messages.
const KNOWN: [&str; 8] = [
    "embedded",
    "embedded-cluster",
    "spawn:PROGRAM",
    "redis://host:port/database",
    "rediss://host:port/database",
    "unix:///path",
    "redis+sentinel://host:port/name",
    "memcached://host:port",
];

impl FromText for Target {
    const EXPECTED: &'static str =
        "a target such as embedded, spawn:redis-server or redis://localhost:6379";

    /// Parses a target. An embedded server gets the real clock, which the other settings of the workload may change
    /// later.
    fn from_text(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            None if text == Self::EMBEDDED => Ok(Self::Embedded {
                clock: ClockKind::Real,
            }),
            None if text == Self::EMBEDDED_CLUSTER => Ok(Self::EmbeddedCluster {
                masters: MASTERS,
                replicas: REPLICAS,
            }),
            Some(("spawn", program)) => Program::from_text(program).map(Program::target),
            Some((first, _))
                if usual_scheme(first).is_some()
                    || url::is_bare(text) && !KNOWN.contains(&first) =>
            {
                endpoint(text).map(Self::Endpoint)
            }
            // The rest of a URL can contain a password.
            _ => {
                let scheme = text.split_once("://").map(|(scheme, _)| scheme);
                let host = text.rsplit_once('@').map(|(_, host)| host);
                let shown = scheme.or(host).unwrap_or(text);
                let shown = shown.split('?').next().unwrap_or(shown);
                Err(words::unknown("target", shown, &KNOWN))
            }
        }
    }
}

scalar!(Target, "target_text", "`embedded`, `embedded-cluster`, `spawn:PROGRAM`, or the URL of a server that is already running.", { "type": "string" });

/// The name or path of a server program.
#[derive(Debug, Clone)]
pub(super) struct Program(PathBuf);

impl Program {
    /// The target for which cachebench starts this program.
    pub(super) fn target(self) -> Target {
        Target::Spawn { program: self.0 }
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl FromText for Program {
    const EXPECTED: &'static str = "a program such as redis-server or ./src/redis-server";

    fn from_text(text: &str) -> Result<Self, String> {
        if text.is_empty() || text.contains('\0') {
            return Err(
                "the program to start is missing; write its name or path, as in spawn:redis-server"
                    .to_owned(),
            );
        }
        Ok(Self(PathBuf::from(text)))
    }
}

scalar!(Program, "program", "The name of a program on PATH, or its path.", { "type": "string" });

impl FromText for Endpoint {
    const EXPECTED: &'static str = "an address such as redis://localhost:6379";

    fn from_text(text: &str) -> Result<Self, String> {
        endpoint(text)
    }
}

scalar!(
    Endpoint, "url",
    "The URL of a server, such as `redis://host:port/database`, `rediss://host:port` (TLS), `unix:///path` or `memcached://host:port`.",
    { "type": "string" }
);

/// The scheme for which `written` stands, or none if it is not that of a server.
fn usual_scheme(written: &str) -> Option<&'static str> {
    match written.to_ascii_lowercase().as_str() {
        "redis" | "valkey" => Some("redis"),
        "rediss" | "valkeys" => Some("rediss"),
        "redis+sentinel" | "valkey+sentinel" => Some("redis+sentinel"),
        "rediss+sentinel" | "valkeys+sentinel" => Some("rediss+sentinel"),
        "memcached" | "memcache" => Some("memcached"),
        "memcacheds" => Some("memcacheds"),
        "unix" => Some("unix"),
        _ => None,
    }
}

/// The scheme with TLS for the same kind of server as `written`, or none if there is no such scheme.
pub fn scheme_with_tls(written: &str) -> Option<&'static str> {
    match usual_scheme(written)? {
        "redis" | "rediss" => Some("rediss"),
        "redis+sentinel" | "rediss+sentinel" => Some("rediss+sentinel"),
        "memcached" | "memcacheds" => Some("memcacheds"),
        _ => None,
    }
}

pub(super) fn split(text: &str) -> Option<Url<'_>> {
    if url::is_bare(text) {
        return Some(Url::with_scheme("redis", text));
    }
    let url = Url::split(text)?;
    let scheme = usual_scheme(url.scheme)?;
    Some(Url { scheme, ..url })
}

/// The protocol that the address `text` names. An [`Endpoint`] does not tell it from the default.
pub(super) fn named_protocol(text: &str) -> Option<Protocol> {
    let names_one = split(text)?.settings().any(|(name, _)| name == "protocol");
    names_one.then_some(endpoint(text).ok()?.protocol)
}

fn protocol(text: &str) -> Result<Protocol, String> {
    match text.to_ascii_lowercase().as_str() {
        "2" | "resp2" => Ok(Protocol::Resp2),
        "3" | "resp3" => Ok(Protocol::Resp3),
        _ => {
            Err("the address names an unknown protocol; write protocol=2 or protocol=3".to_owned())
        }
    }
}

fn endpoint(text: &str) -> Result<Endpoint, String> {
    // The text is not shown, because it can contain a password.
    let url = split(text).ok_or(
        "the address has no known form; write redis://[user:password@]host[:port][/database], rediss://… for TLS, unix:///path or \
         host:port",
    )?;
    let is_url = |part: &str| {
        let scheme = part.split_once("://").map(|(scheme, _)| scheme);
        scheme.and_then(usual_scheme).is_some()
    };
    if url.path.starts_with("//") && text.split(',').skip(1).any(is_url) {
        return Err(
            "the address is a list of URLs; to compare servers, repeat --target or write `bench A B`. To shard the keys over them, write \
             the scheme and the login only once, as in redis://user:password@a:6379,b:6379"
                .to_owned(),
        );
    }
    // In a connection string of StackExchange.Redis, an `@` in the password would make its rest the host.
    let hosts = match url::is_bare(text) {
        true => text.split('?').next().unwrap_or(text),
        false => url.hosts,
    };
    if hosts.split(',').skip(1).any(|part| part.contains('=')) {
        return Err(
            "the address has options after a comma, as in a connection string for .NET; write redis://:PASSWORD@HOST:PORT, or \
             rediss://… for TLS"
                .to_owned(),
        );
    }
    if url.is_torn() {
        return Err(TORN_PASSWORD.to_owned());
    }
    let (servers, database) = match url.scheme {
        "unix" => (Endpoint::at(socket(&url)?), 0),
        _ => {
            let (listed, path) = Listed::of(&url)?;
            (
                Endpoint::of_list(listed).ok_or("the address has no host name")?,
                database(path)?,
            )
        }
    };
    let mut endpoint = Endpoint {
        user: decoded(url.user)?,
        password: decoded_or_literal(url.password),
        database,
        ..servers
    };
    apply_query(&url, &mut endpoint)?;
    check_variable(PASSWORD_ENV, &endpoint.password_env, &endpoint.password)?;
    if let Servers::Sentinel(sentinels) = &endpoint.deployment.servers {
        check_variable(
            SENTINEL_PASSWORD_ENV,
            &sentinels.password_env,
            &sentinels.password,
        )?;
    }
    Ok(endpoint)
}

pub(super) fn is_variable_name(name: &str) -> bool {
    let is_letter = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    name.starts_with(|first: char| !first.is_ascii_digit()) && name.chars().all(is_letter)
}

/// The message does not show the name, which may be the password itself.
fn check_variable(setting: &str, name: &str, password: &str) -> Result<(), String> {
    if name.is_empty() {
        Ok(())
    } else if !is_variable_name(name) {
        Err(format!(
            "`{setting}` takes the name of an environment variable; write one such as CACHE_PASSWORD"
        ))
    } else if !password.is_empty() {
        Err(format!(
            "the address contains a password although `{setting}` names another one; remove one of them"
        ))
    } else {
        Ok(())
    }
}

/// Applies the settings in an address, such as `db=3&ca=ca.crt`. Those for TLS have the names of the settings in `tls` of a
/// workload, or those of redis-py. As in client libraries, a user or password before the host wins.
fn apply_query(url: &Url<'_>, endpoint: &mut Endpoint) -> Result<(), String> {
    let has_tls = url.scheme.starts_with("rediss") || url.scheme == "memcacheds";
    let listed = endpoint.listed();
    let mut settings = TlsSettings::default();
    let (mut certificate, mut key) = (None, None);
    let mut follows_password = false;
    for (name, written) in url.settings() {
        let value = match name {
            "password" | "sentinel_password" => decoded_or_literal(written),
            _ => decoded(written)?,
        };
        match name {
            _ if listed.has_setting(name) => {}
            "db" => endpoint.database = database(&value)?,
            "protocol" => endpoint.protocol = protocol(&value)?,
            "username" | "user" if url.user.is_empty() => endpoint.user = value,
            "password" if url.password.is_empty() => endpoint.password = value,
            "username" | "user" | "password" => {}
            PASSWORD_ENV => endpoint.password_env = value,
            "ca" | "ssl_ca_certs" if has_tls => settings.authority = Authority::File(value.into()),
            "certificate" | "ssl_certfile" if has_tls => certificate = Some(value.into()),
            "key" | "ssl_keyfile" if has_tls => key = Some(value.into()),
            "server_name" if has_tls => settings.server_name = value,
            "verify" | "ssl_cert_reqs" if has_tls && ["none", "CERT_NONE"].contains(&&*value) => {
                settings.verification = Verification::None;
            }
            "ssl_cert_reqs" if has_tls && ["required", "CERT_REQUIRED"].contains(&&*value) => {}
            _ if follows_password => {
                return Err("an unknown setting follows the password; correct it, or write `&` in the password as %26".to_owned());
            }
            _ => return Err(unknown_setting(url.scheme, name, written)),
        }
        follows_password = name.ends_with("password");
    }
    settings.identity = match (certificate, key) {
        (None, None) => Identity::None,
        (Some(certificate), Some(key)) => Identity::Files { certificate, key },
        _ => {
            return Err(
                "a client certificate needs both files, as in rediss://host?certificate=FILE&key=FILE".to_owned(),
            );
        }
    };
    if has_tls {
        endpoint.tls = Tls::On(Box::new(settings));
    }
    Ok(())
}

fn unknown_setting(scheme: &str, name: &str, value: &str) -> String {
    let setting = format!(
        "{name}={}",
        cachebench_support::mask::directive(name, value)
    );
    match scheme {
        _ if ["hashing", "hash"].contains(&name) => format!(
            "`{setting}` needs several servers; write them with commas, as in redis://a:6379,b:6379?hashing=ketama"
        ),
        "redis+sentinel" => format!(
            "unknown parameter `{setting}`; known: db, username, password, protocol, sentinel_username, sentinel_password; settings \
             for TLS need rediss+sentinel://"
        ),
        "memcached" => format!(
            "unknown parameter `{setting}`; known: protocol, username, password; settings for TLS need memcacheds://"
        ),
        "rediss" | "rediss+sentinel" | "memcacheds" => format!(
            "unknown TLS setting `{setting}`; known: ca=FILE, certificate=FILE, key=FILE, server_name=NAME, verify=none"
        ),
        "unix" => format!(
            "unknown parameter `{setting}`; write the number of a database, as in unix:///run/redis.sock?db=3"
        ),
        _ => format!(
            "unknown parameter `{setting}`; known: db, username, password, protocol; settings for TLS need rediss://"
        ),
    }
}

fn socket(url: &Url<'_>) -> Result<Address, String> {
    let Url { hosts, path, .. } = url;
    let file = decoded_or_literal(path);
    if !hosts.is_empty() || file.is_empty() || file.contains('\0') {
        let shown = cachebench_support::mask::excerpt(&format!("unix://{hosts}{path}"));
        return Err(format!(
            "`{shown}` is not an absolute path; write three slashes, as in unix:///run/redis.sock"
        ));
    }
    Ok(Address::Unix(PathBuf::from(file)))
}

fn database(path: &str) -> Result<u32, String> {
    if path.is_empty() {
        return Ok(0);
    }
    if path.contains('@') {
        return Err(TORN_PASSWORD.to_owned());
    }
    let number = path.parse().ok().filter(|number| *number < DATABASES);
    number.ok_or_else(|| {
        "the path of the address is not the number of a database; write one, as in redis://host:port/0 or unix:///path?db=0".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn endpoint_of(url: &str) -> (String, u16, String, String, u32) {
        let Endpoint {
            address,
            user,
            password,
            database,
            ..
        } = endpoint(url).unwrap();
        match address {
            Address::Tcp { host, port } => (host, port, user, password, database),
            Address::Unix(path) => (path.display().to_string(), 0, user, password, database),
        }
    }

    #[test]
    fn urls() {
        let plain = |host: &str, port, database| {
            (
                host.to_owned(),
                port,
                String::new(),
                String::new(),
                database,
            )
        };
        assert_eq!(
            endpoint_of("redis://localhost"),
            plain("localhost", 6379, 0)
        );
        assert_eq!(
            endpoint_of("redis://10.0.0.1:6380/3"),
            plain("10.0.0.1", 6380, 3)
        );
        assert_eq!(endpoint_of("redis://[::1]:7000/"), plain("::1", 7000, 0));
        let (_, _, user, password, _) = endpoint_of("redis://ann:p%40s%3As@host/1");
        assert_eq!((user.as_str(), password.as_str()), ("ann", "p@s:s"));
        let (_, _, user, password, _) = endpoint_of("redis://:secret@host");
        assert_eq!((user.as_str(), password.as_str()), ("", "secret"));
        let (path, _, user, password, number) = endpoint_of("unix://ann:p%2Fw@/run/a@b.sock?db=3");
        assert_eq!((path.as_str(), number), ("/run/a@b.sock", 3));
        assert_eq!((user.as_str(), password.as_str()), ("ann", "p/w"));
        assert_eq!(
            endpoint_of("redis://host:1?db=2&username=ann&password=p@s%26"),
            ("host".to_owned(), 1, "ann".to_owned(), "p@s&".to_owned(), 2)
        );
    }

    #[test]
    fn the_forms_of_client_libraries_mean_the_same() {
        for (text, usual) in [
            ("valkey://ann:pw@host/1", "redis://ann:pw@host/1"),
            ("valkeys://host?ca=a", "rediss://host?ca=a"),
            ("REDIS://host", "redis://host"),
            ("localhost:6380", "redis://localhost:6380"),
            ("redis:6379", "redis://redis"),
            ("[::1]:7000/2", "redis://[::1]:7000/2"),
            ("host:1?password=a://b", "redis://:a:%2F%2Fb@host:1"),
            ("redis://host?protocol=2", "redis://host"),
            ("redis://host/2/", "redis://host/2"),
            ("redis://:50%off@host", "redis://:50%25off@host"),
            ("redis://host?password=50%off", "redis://:50%25off@host"),
            ("redis://a:b@host?username=c&password=d", "redis://a:b@host"),
            ("redis://[fe80::1%25eth0]", "redis://[fe80::1%eth0]"),
            ("unix:///my%20cache.sock", "unix:///my cache.sock"),
            (
                "rediss://host?ssl_cert_reqs=none",
                "rediss://host?verify=none",
            ),
            ("rediss://host?ssl_cert_reqs=required", "rediss://host"),
            (
                "rediss://h?ssl_ca_certs=a&ssl_certfile=b&ssl_keyfile=c",
                "rediss://h?ca=a&certificate=b&key=c",
            ),
            ("unix:///s?protocol=resp3", "unix:///s?protocol=3"),
        ] {
            let usual = Target::Endpoint(endpoint(usual).unwrap());
            assert_eq!(Target::from_text(text), Ok(usual), "{text}");
        }
        for text in [
            "host",
            "host:",
            "host:x",
            "host:70000",
            "host:6380,password=a@b",
            "rediss://host:6380,ssl=True",
            "embedded-cluster:3",
            "redis://host?protocol=4",
        ] {
            assert!(Target::from_text(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_protocol_of_the_command_line_comes_before_that_of_the_file() {
        let load = |settings: &str, target: Option<&str>| {
            let yaml = format!(
                "target: {{ endpoint: {{ {settings} }} }}\nkeys: {{ count: 1 }}\nphases: [save]"
            );
            let overrides = crate::Changes {
                target: target.map(str::to_owned),
                ..Default::default()
            };
            let plan = crate::load("w.yaml", &yaml, &overrides).ok()?;
            Some(plan.first().target.endpoint()?.protocol)
        };
        let (two, three) = (Some(Protocol::Resp2), Some(Protocol::Resp3));
        assert_eq!(load("url: 'a:1?protocol=3'", None), three);
        assert_eq!(load("url: 'a:1?protocol=3', protocol: resp2", None), None);
        assert_eq!(load("url: 'a:1'", Some("b:1?protocol=3")), three);
        assert_eq!(load("url: 'a:1', protocol: resp3", Some("b:1")), three);
        assert_eq!(
            load("url: 'a:1', protocol: resp3", Some("b:1?protocol=2")),
            two
        );
    }

    #[test]
    fn an_address_may_contain_tls_settings() {
        let url =
            "rediss://:p?w@host/1?ca=/etc/ca.crt&certificate=a&key=b%26c&server_name=n&verify=none";
        let Ok(Endpoint {
            tls: Tls::On(tls),
            database: 1,
            ..
        }) = endpoint(url)
        else {
            panic!("an encrypted endpoint")
        };
        let expected = TlsSettings {
            authority: Authority::File("/etc/ca.crt".into()),
            identity: Identity::Files {
                certificate: "a".into(),
                key: "b&c".into(),
            },
            server_name: "n".to_owned(),
            verification: Verification::None,
        };
        assert_eq!(*tls, expected);
    }

    #[test]
    fn a_url_is_shown_without_user_and_password() {
        for (url, shown) in [
            ("redis://ann:secret@host", "redis://host:6379/0"),
            ("rediss://[::1]:7000/2", "rediss://[::1]:7000/2"),
            ("unix:///run/redis.sock", "unix:///run/redis.sock?db=0"),
        ] {
            assert_eq!(endpoint(url).unwrap().to_string(), shown);
        }
    }

    #[test]
    fn lists_of_servers_and_sentinels_are_shown_without_their_logins() {
        for (text, shown, servers) in [
            (
                "redis://:x@a,b:2,[::1]/3",
                "redis://a:6379,b:2,[::1]:6379/3",
                3,
            ),
            (
                "valkeys://a,b?hashing=modulo&hash=md5",
                "rediss://a:6379,b:6379/0?hashing=modulo&hash=md5",
                2,
            ),
            (
                "redis+sentinel://u:x@a,b:1/my%20cache/2?sentinel_password=x",
                "redis+sentinel://a:26379,b:1/my%20cache/2",
                2,
            ),
            (
                "rediss+sentinel://a/m?ca=c",
                "rediss+sentinel://a:26379/m/0",
                1,
            ),
            (
                "memcached://a?protocol=text",
                "memcached://a:11211?protocol=text",
                1,
            ),
            ("memcached:///run/a.sock", "memcached:///run/a.sock", 1),
            ("memcached://a,b", "memcached://a:11211,b:11211", 2),
        ] {
            let parsed = endpoint(text).unwrap();
            assert_eq!(
                (parsed.to_string().as_str(), parsed.addresses().len()),
                (shown, servers)
            );
            assert_eq!(endpoint(shown).unwrap().to_string(), shown);
        }
        for (text, advice) in [
            ("redis+sentinel://a", "redis+sentinel://host:26379/mymaster"),
            ("redis://a,a:6379", "names a:6379 twice"),
            ("redis://a,", "no host name"),
            ("redis://a,b?hashing=ring", "hashing=ketama or"),
            ("redis://a?hashing=ketama", "needs several servers"),
        ] {
            let error = endpoint(text).unwrap_err();
            assert!(error.contains(advice), "{error}");
        }
    }

    #[test]
    fn error_messages_say_what_to_write() {
        let cases = [
            (
                "embeded",
                "unknown target `embeded`; known: embedded, embedded-cluster, spawn:PROGRAM, redis://host:port/database, \
                 rediss://host:port/database, unix:///path, redis+sentinel://host:port/name, memcached://host:port; did you mean `embedded`?",
            ),
            (
                "http://ann:secret@host",
                "unknown target `http`; known: embedded, embedded-cluster, spawn:PROGRAM, redis://host:port/database, \
                 rediss://host:port/database, unix:///path, redis+sentinel://host:port/name, memcached://host:port",
            ),
            (
                "ann:secret@host",
                "unknown target `host`; known: embedded, embedded-cluster, spawn:PROGRAM, redis://host:port/database, \
                 rediss://host:port/database, unix:///path, redis+sentinel://host:port/name, memcached://host:port",
            ),
            (
                "spawn:",
                "the program to start is missing; write its name or path, as in spawn:redis-server",
            ),
            (
                "redis://ann:12/x@host",
                "a `/` in a password must be written as %2F",
            ),
            (
                "unix://tmp/s",
                "`unix://tmp/s` is not an absolute path; write three slashes, as in unix:///run/redis.sock",
            ),
            (
                "unix:///tmp/s?base=1",
                "unknown parameter `base=1`; write the number of a database, as in unix:///run/redis.sock?db=3",
            ),
            (
                "redis://:6379",
                "the address has no host name; write redis://[user:password@]host[:port][/database]",
            ),
            (
                "redis://host:0",
                "the port in the address is not a number from 1 to 65535; write host:port, and %2F for a slash in the password",
            ),
            (
                "redis://host:70000",
                "the port in the address is not a number from 1 to 65535; write host:port, and %2F for a slash in the password",
            ),
            (
                "redis://host/one",
                "the path of the address is not the number of a database; write one, as in redis://host:port/0 or unix:///path?db=0",
            ),
            (
                "redis://[::1]x",
                "`[::1]x` is not a host with a port; write host:port, or an IPv6 address in brackets, as in [::1]:6379",
            ),
            (
                "redis://a%4:b@host",
                "in an address, two hexadecimal digits must follow `%`; write %25 for the character `%`",
            ),
            (
                "rediss://host?cacert=ca.crt",
                "unknown TLS setting `cacert=ca.crt`; known: ca=FILE, certificate=FILE, key=FILE, server_name=NAME, verify=none",
            ),
            (
                "rediss://host?key=a.key",
                "a client certificate needs both files, as in rediss://host?certificate=FILE&key=FILE",
            ),
        ];
        for (text, message) in cases {
            assert_eq!(Target::from_text(text).unwrap_err(), message);
        }
    }

    proptest! {
        #[test]
        fn nothing_panics(text in "(rediss?://|spawn:|unix://)?[\\[\\]:@/%a-f0-9ü]{0,30}") {
            let _ = Target::from_text(&text);
        }
    }
}
