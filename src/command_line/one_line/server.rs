//! The server of a command line, as the `target` of a workload. Its password stays out of the workload's text.

use cachebench_model::plan::Tls;
use std::path::PathBuf;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use cachebench_support::input::BadInput;
use cachebench_support::url::{Url, decoded_or_literal, host_and_port};
use cachebench_support::yaml_text::{Map, Yaml};
use cachebench_workload as workload;
use cachebench_workload::printed::{Logins, OtherPassword, PublicAddress};
use cachebench_workload::target_url::scheme_with_tls;

/// The characters that are encoded in the name of a user and in a path.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'/');

/// The port of both tools if the user names none.
pub(super) const PORT: u16 = 6379;

/// The options for TLS that both tools have.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "TLS")]
pub(super) struct TlsArgs {
    /// Encrypt the connections
    #[arg(long)]
    pub(super) tls: bool,
    /// The name that the server's certificate must contain [default: the host]
    #[arg(long, value_name = "NAME")]
    pub(super) sni: Option<String>,
    /// CA certificates to trust [default: the system's]
    #[arg(long, value_name = "FILE")]
    pub(super) cacert: Option<PathBuf>,
    /// Client certificate
    #[arg(long, value_name = "FILE")]
    pub(super) cert: Option<PathBuf>,
    /// The private key of the client [default: in the file of --cert]
    #[arg(long, value_name = "FILE", requires = "cert")]
    pub(super) key: Option<PathBuf>,
}

/// What the options of a command line say about the server.
#[derive(Debug, Clone, Default)]
pub(super) struct Server {
    /// A URL, or a server that cachebench starts. It replaces `host` and `socket`, and `port` if it has one.
    pub(super) target: Option<String>,
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) socket: Option<String>,
    pub(super) user: Option<String>,
    pub(super) password: Option<String>,
    pub(super) database: Option<u32>,
    pub(super) is_resp3: bool,
    /// The name of the protocol, if the server is memcached.
    pub(super) memcached: Option<&'static str>,
    pub(super) is_cluster: bool,
    pub(super) tls: TlsArgs,
    pub(super) accepts_any_certificate: bool,
}

/// Whether `word` names a target, and is neither a host nor a command.
pub(in crate::command_line) fn is_target(word: &str) -> bool {
    word.contains("://") || is_started(word) || cachebench_support::url::is_bare(word)
}

fn is_started(target: &str) -> bool {
    ["embedded", "embedded-cluster"].contains(&target) || target.starts_with("spawn:")
}

impl Server {
    fn named(&self) -> Option<&str> {
        let host = Some(self.host.as_str()).filter(|host| is_target(host));
        self.target.as_deref().or(host)
    }

    /// The address of a server that is already running, with the password if the user has written it there.
    pub(super) fn url(&self) -> Option<String> {
        let encoded = |text: &str| utf8_percent_encode(text, ENCODED).to_string();
        let scheme = match self.memcached {
            Some(_) if self.tls.tls => "memcacheds",
            Some(_) => "memcached",
            None if self.tls.tls => "rediss",
            None => "redis",
        };
        let mut url = match (self.named(), &self.socket) {
            (Some(target), _) if is_started(target) => return None,
            (Some(url), _) if self.tls.tls => match url.split_once("://") {
                Some((written, rest)) => {
                    format!("{}://{rest}", scheme_with_tls(written).unwrap_or(written))
                }
                None => format!("{scheme}://{url}"),
            },
            (Some(url), _) if url.contains("://") => url.to_owned(),
            (Some(bare), _) => format!("{scheme}://{bare}"),
            (None, Some(path)) => {
                let path = std::path::absolute(path).unwrap_or_else(|_| path.into());
                let scheme = if self.memcached.is_some() {
                    "memcached"
                } else {
                    "unix"
                };
                format!("{scheme}://{}", encoded(&path.to_string_lossy()))
            }
            (None, None) if self.host.contains(':') => {
                let host = self.host.trim_matches(['[', ']']);
                format!("{scheme}://[{host}]:{}", self.port)
            }
            (None, None) => format!("{scheme}://{}:{}", self.host, self.port),
        };
        if self.port != PORT {
            url = with_port(&url, self.port).unwrap_or(url);
        }
        let user = self.user.as_deref().filter(|user| !user.is_empty());
        if let Some(user) = user {
            url = without_user(&url, user).unwrap_or(url);
        }
        let protocol = self.memcached.or(self.is_resp3.then_some("3"));
        let database = self.database.filter(|number| *number > 0);
        let settings = [
            ("username", user.map(encoded)),
            ("db", database.map(|number| number.to_string())),
            ("protocol", protocol.map(str::to_owned)),
        ];
        for (name, value) in settings {
            if let Some(value) = value {
                let has_query = url.rsplit('@').next().is_some_and(|end| end.contains('?'));
                url = format!("{url}{}{name}={value}", if has_query { '&' } else { '?' });
            }
        }
        Some(url)
    }

    pub(super) fn is_encrypted(&self) -> bool {
        self.url().is_some_and(|url| {
            workload::endpoint(&url).is_ok_and(|endpoint| endpoint.tls != Tls::Off)
        })
    }

    /// A given option that only an encrypted connection can use.
    pub(super) fn option_of_tls(&self) -> Option<&'static str> {
        let TlsArgs {
            cacert, cert, sni, ..
        } = &self.tls;
        let all = [
            (cacert.is_some(), "--cacert"),
            (cert.is_some(), "--cert"),
            (sni.is_some(), "--sni"),
            (self.accepts_any_certificate, "accepting any certificate"),
        ];
        all.into_iter()
            .find_map(|(is_given, option)| is_given.then_some(option))
    }

    /// The setting `target` of the workload. If the command line `has_external` servers, passwords, TLS and permissions are for those.
    /// Only with `logins` does it name a variable for the password.
    ///
    /// # Errors
    ///
    /// When the address is not valid, or an option needs a server that is already running.
    pub(super) fn setting(
        &self,
        allow: &[String],
        other: &OtherPassword,
        has_external: bool,
        logins: Option<&mut Logins>,
    ) -> Result<Yaml, BadInput> {
        let Some(url) = self.url() else {
            let has_login = self.user.is_some()
                || self.password.is_some()
                || matches!(other, OtherPassword::Variable { .. });
            return self.started(!has_external && (has_login || self.tls.tls || !allow.is_empty()));
        };
        // Only in a valid address is it certain where a password ends.
        workload::endpoint(&url).map_err(BadInput)?;
        let address = match logins {
            Some(logins) => logins.take_out(&url, other),
            // In a run, the other server would inherit the variable.
            None => PublicAddress {
                variable: None,
                ..Logins::default().take_out(&url, other)
            },
        };
        let allow: Vec<String> = allow.to_vec();
        let endpoint = Map::of("url", address.url)
            .maybe("password_env", address.variable)
            .maybe(
                "tls",
                self.tls_settings().if_any().filter(|_| self.is_encrypted()),
            )
            .maybe("cluster", self.is_cluster.then_some("true"))
            .maybe("allow", (!allow.is_empty()).then_some(allow));
        Ok(Map::of("endpoint", endpoint).into())
    }

    fn started(&self, has_other_options: bool) -> Result<Yaml, BadInput> {
        let name = self.named().unwrap_or_default();
        let has_database = self.database.is_some_and(|number| number > 0);
        if has_other_options || has_database || self.is_resp3 {
            return Err(BadInput(format!(
                "cachebench starts {name} itself, without a password, TLS, RESP3, other databases or permissions; remove these options, \
                 or start the server, for example with `cachebench serve`, and give its address"
            )));
        }
        if self.memcached.is_some() {
            return Err(BadInput(format!(
                "-P chooses the protocol only for a memcached that is already running; give its address instead of {name}, or write \
                 spawn:memcached without -P"
            )));
        }
        Ok(match name.strip_prefix("spawn:") {
            Some(program) if self.is_cluster => {
                Map::of("spawn", Map::of("program", program).with("masters", 3)).into()
            }
            // A virtual clock would limit the load generator to one thread.
            None if name == "embedded" && !self.is_cluster => {
                Map::of(name, Map::of("clock", "real")).into()
            }
            None => "embedded-cluster".into(),
            Some(_) => name.into(),
        })
    }

    fn tls_settings(&self) -> Map {
        let tls = &self.tls;
        let text = |file: &Option<PathBuf>| file.as_ref().map(|file| file.display().to_string());
        let authority = text(&tls.cacert).filter(|_| !self.accepts_any_certificate);
        Map::default()
            .maybe("ca", authority)
            .maybe("certificate", text(&tls.cert))
            .maybe("key", text(&tls.key).or(text(&tls.cert)))
            .maybe("server_name", tls.sni.as_deref())
            .maybe("verify", self.accepts_any_certificate.then_some("none"))
    }
}

/// Adds `port` to a URL that names one host without a port.
fn with_port(url: &str, port: u16) -> Option<String> {
    let parts = Url::split(url).filter(|parts| !parts.hosts.contains(','))?;
    let (host, own_port) = host_and_port(parts.hosts)?;
    let hosts = &format!("{}:{port}", parts.hosts);
    (!host.is_empty() && own_port.is_empty()).then(|| Url { hosts, ..parts }.to_string())
}

/// Makes room for `user`. As in redis-cli, another single word before the host is then the password.
fn without_user(url: &str, user: &str) -> Option<String> {
    let mut parts = Url::split(url)?;
    let word = std::mem::take(&mut parts.user);
    if parts.password.is_empty() && decoded_or_literal(word) != user {
        parts.password = word;
    }
    Some(parts.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(url: &str) -> Server {
        Server {
            target: Some(url.to_owned()),
            port: PORT,
            ..Server::default()
        }
    }

    #[test]
    fn tls_applies_to_every_kind_of_address() {
        for (written, encrypted) in [
            ("REDIS://h", "rediss://h"),
            ("valkeys://h", "rediss://h"),
            ("redis+sentinel://h/m", "rediss+sentinel://h/m"),
            ("memcached://h", "memcacheds://h"),
        ] {
            let mut server = at(written);
            server.tls.tls = true;
            assert_eq!(server.url().unwrap(), encrypted);
        }
    }

    #[test]
    fn the_user_of_an_option_replaces_that_of_the_address() {
        for (written, url) in [
            ("redis://ann:p@h", "redis://:p@h?username=bob"),
            ("redis://p@h", "redis://:p@h?username=bob"),
            ("redis://bob@h", "redis://h?username=bob"),
        ] {
            let mut server = at(written);
            server.user = Some("bob".to_owned());
            assert_eq!(server.url().unwrap(), url);
        }
    }

    #[test]
    fn an_invalid_address_shows_no_part_of_its_password() {
        for torn in [
            "redis://u:p@w/x tail@h",
            "redis+sentinel://h/m?sentinel_password=p&tail",
        ] {
            let BadInput(message) = at(torn)
                .setting(&[], &OtherPassword::None, true, None)
                .unwrap_err();
            assert!(!message.contains("tail"), "{message}");
        }
    }
}
