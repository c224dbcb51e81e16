//! The addresses of external targets that are more than one Redis server: `redis://A,B,C`, `redis+sentinel://A,B/NAME` and
//! `memcached://A,B`, or `memcached:///PATH` for a Unix socket.

use std::fmt::Write as _;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use super::deployment::{Deployment, Sentinels, Servers, Sharding, Wire};
use super::memcached_options::{name_of, wire_named};
use super::target::{Address, Endpoint, Tls};
use cachebench_support::url::{self, Url, decoded, decoded_or_literal};

const REDIS_PORT: u16 = 6379;
const SENTINEL_PORT: u16 = 26_379;
const MEMCACHED_PORT: u16 = 11_211;

/// The maximum number of addresses in a URL.
pub const ADDRESSES_MAX: usize = 100;

/// The error message for an invalid port. The text is not shown, because it can be a part of a password with a slash.
const WRONG_PORT: &str = "the port in the address is not a number from 1 to 65535; write host:port, and %2F for a slash in the password";

/// The characters that are encoded in names and passwords.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The servers that a URL names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    pub deployment: Deployment,
    /// The servers, or the Sentinels. There is at least one.
    pub addresses: Vec<Address>,
}

impl Listed {
    /// Reads the hosts of `url` and the settings of its deployment. The second result is the part of the path with the database.
    pub fn of<'a>(url: &Url<'a>) -> Result<(Self, &'a str), String> {
        let mut path = url.path.trim_matches('/');
        let mut deployment = Deployment::default();
        let mut port = REDIS_PORT;
        if url.scheme.ends_with("+sentinel") {
            let name;
            (name, path) = path.split_once('/').unwrap_or((path, ""));
            (deployment.servers, port) = (Servers::Sentinel(sentinels(url, name)?), SENTINEL_PORT);
        } else if url.hosts.contains(',') {
            deployment.servers = Servers::Sharded(sharding(url)?);
        }
        let is_socket = url.scheme == "memcached" && url.hosts.is_empty() && !path.is_empty();
        if is_socket {
            path = "";
        }
        if url.scheme.starts_with("memcached") {
            (deployment.wire, port) = (memcached_wire(url, path)?, MEMCACHED_PORT);
        }
        let addresses = if is_socket {
            vec![Address::Unix(decoded_or_literal(url.path).into())]
        } else {
            addresses(url.hosts, port)?
        };
        let listed = Self {
            deployment,
            addresses,
        };
        Ok((listed, path))
    }

    /// Whether the setting `name` in the query of the URL belongs to the deployment.
    pub fn has_setting(&self, name: &str) -> bool {
        match (name, &self.deployment.servers) {
            ("hashing" | "hash", Servers::Sharded(_))
            | (
                "sentinel_username" | "sentinel_password" | "sentinel_password_env",
                Servers::Sentinel(_),
            ) => true,
            ("protocol", _) => self.deployment.wire.is_memcached(),
            _ => false,
        }
    }

    /// The settings that differ from the defaults, without the login.
    fn settings(&self) -> Vec<String> {
        let mut settings = Vec::new();
        settings.extend(name_of(self.deployment.wire).map(|name| format!("protocol={name}")));
        if let Servers::Sharded(sharding) = &self.deployment.servers {
            if sharding.hashing != Sharding::default().hashing {
                settings.push(format!("hashing={}", sharding.hashing));
            }
            if *sharding != Sharding::new(sharding.hashing, None) {
                settings.push(format!("hash={}", sharding.hash));
            }
        }
        settings
    }

    fn url(&self, has_tls: bool, database: Option<u32>, settings: &[String]) -> String {
        let hosts: Vec<String> = self.addresses.iter().map(host_with_port).collect();
        let (hosts, redis) = (hosts.join(","), if has_tls { "rediss" } else { "redis" });
        let is_memcached = self.deployment.wire.is_memcached();
        let mut url = match &self.deployment.servers {
            _ if is_memcached && has_tls => format!("memcacheds://{hosts}"),
            _ if is_memcached => format!("memcached://{hosts}"),
            Servers::Sentinel(Sentinels { name, .. }) => {
                let name = utf8_percent_encode(name, ENCODED);
                format!("{redis}+sentinel://{hosts}/{name}")
            }
            _ => format!("{redis}://{hosts}"),
        };
        if let Some(database) = database.filter(|_| !is_memcached) {
            let _ = write!(url, "/{database}");
        }
        if !settings.is_empty() {
            let _ = write!(url, "?{}", settings.join("&"));
        }
        url
    }
}

impl Endpoint {
    /// Like [`Self::at`], for several servers or another protocol.
    pub fn of_list(listed: Listed) -> Option<Self> {
        let mut addresses = listed.addresses.into_iter();
        let first = Self::at(addresses.next()?);
        Some(Self {
            further_addresses: addresses.collect(),
            deployment: listed.deployment,
            ..first
        })
    }

    pub fn listed(&self) -> Listed {
        Listed {
            deployment: self.deployment.clone(),
            addresses: self.addresses(),
        }
    }

    /// The addresses of the servers, or of the Sentinels.
    pub fn addresses(&self) -> Vec<Address> {
        [std::slice::from_ref(&self.address), &self.further_addresses].concat()
    }

    /// The one server at `address`, with the protocol and the login of this endpoint.
    pub fn only(&self, address: Address) -> Self {
        Self {
            address,
            further_addresses: Vec::new(),
            deployment: Deployment {
                wire: self.deployment.wire,
                servers: Servers::Plain,
            },
            ..self.clone()
        }
    }

    /// An endpoint for each of several sharded servers. Any other endpoint stays one.
    pub fn each_server(&self) -> Vec<Self> {
        match self.deployment.servers {
            Servers::Sharded(_) => self
                .addresses()
                .into_iter()
                .map(|address| self.only(address))
                .collect(),
            _ => vec![self.clone()],
        }
    }

    /// The URL of memcached, or of servers with TCP addresses, without the login.
    pub(super) fn url(&self) -> String {
        let listed = self.listed();
        listed.url(
            self.tls != Tls::Off,
            Some(self.database),
            &listed.settings(),
        )
    }
}

/// Writes `host:port`, with brackets around an IPv6 address.
pub fn host_with_port(address: &Address) -> String {
    match address {
        Address::Tcp { host, port } if host.contains(':') => format!("[{host}]:{port}"),
        Address::Tcp { host, port } => format!("{host}:{port}"),
        Address::Unix(path) => path.display().to_string(),
    }
}

fn setting<'a>(url: &Url<'a>, name: &str) -> Option<&'a str> {
    let mut named = url.settings().filter(|(other, _)| *other == name);
    named.next().map(|(_, value)| value)
}

/// The value of the setting `name`, which must be one of the words in `known`.
fn word<'a, T: Deserialize<'a>>(
    url: &Url<'_>,
    name: &str,
    known: &str,
) -> Result<Option<T>, String> {
    let read = |word| T::deserialize(StrDeserializer::<Error>::new(word));
    let value = setting(url, name).map(read).transpose();
    value.map_err(|_| format!("the address names an unknown {name}; write {known}"))
}

fn sharding(url: &Url<'_>) -> Result<Sharding, String> {
    let hashing = word(url, "hashing", "hashing=ketama or hashing=modulo")?;
    let hash = word(url, "hash", "hash=md5, hash=crc32a or hash=fnv1a_64")?;
    Ok(Sharding::new(hashing.unwrap_or_default(), hash))
}

fn memcached_wire(url: &Url<'_>, database: &str) -> Result<Wire, String> {
    if !matches!(database, "" | "0") || setting(url, "db").is_some() {
        return Err("memcached has no databases; write the address without one, as in memcached://host:11211".to_owned());
    }
    wire_named(setting(url, "protocol").unwrap_or("auto")).ok_or_else(|| {
        "the address names an unknown protocol of memcached; write protocol=meta, protocol=text or protocol=binary".to_owned()
    })
}

fn sentinels(url: &Url<'_>, name: &str) -> Result<Sentinels, String> {
    if name.is_empty() {
        return Err(
            "the address lacks the name under which the Sentinels monitor the master; write it after the hosts, as in \
             redis+sentinel://host:26379/mymaster"
                .to_owned(),
        );
    }
    Ok(Sentinels {
        name: decoded(name)?,
        user: decoded(setting(url, "sentinel_username").unwrap_or_default())?,
        password: decoded_or_literal(setting(url, "sentinel_password").unwrap_or_default()),
        password_env: decoded(setting(url, "sentinel_password_env").unwrap_or_default())?,
    })
}

fn addresses(hosts: &str, default_port: u16) -> Result<Vec<Address>, String> {
    if hosts.split(',').count() > ADDRESSES_MAX {
        return Err(format!(
            "the address has too many hosts; write at most {ADDRESSES_MAX}"
        ));
    }
    let mut addresses = Vec::new();
    for host in hosts.split(',') {
        let address = tcp(host, default_port)?;
        if addresses.contains(&address) {
            let twice = host_with_port(&address);
            return Err(format!(
                "the address names {twice} twice; remove one of them"
            ));
        }
        addresses.push(address);
    }
    Ok(addresses)
}

/// Parses a host with or without a port, such as `localhost`, `10.0.0.1:6380` or `[::1]:6379`.
fn tcp(address: &str, default_port: u16) -> Result<Address, String> {
    let (host, port) = url::host_and_port(address).ok_or_else(|| {
        format!(
            "`{address}` is not a host with a port; write host:port, or an IPv6 address in brackets, as in [::1]:6379"
        )
    })?;
    // The zone of an IPv6 address follows `%25`.
    let host = host.replacen("%25", "%", 1);
    if host.is_empty()
        || host
            .chars()
            .any(|letter| letter.is_control() || letter.is_whitespace())
    {
        // The text is not shown, because it can be a password without a host.
        return Err(
            "the address has no host name; write redis://[user:password@]host[:port][/database]"
                .to_owned(),
        );
    }
    let port = match port {
        "" if !address.ends_with(':') => default_port,
        port => port
            .parse()
            .ok()
            .filter(|port| *port > 0)
            .ok_or(WRONG_PORT)?,
    };
    Ok(Address::Tcp { host, port })
}
