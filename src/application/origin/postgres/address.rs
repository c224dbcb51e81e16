//! Where a PostgreSQL database is and how to log in: a connection string with all defaults filled in.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::environment::{Environment, stored_password};
use cachebench_model::plan::{Authority, Identity};
use cachebench_support::url::libpq::Settings;

/// The port of PostgreSQL unless the address has another one.
const PORT: u16 = 5432;
/// The time limit for connecting and logging in, unless `connect_timeout` gives one.
const CONNECT_LIMIT: Duration = Duration::from_secs(10);
/// The folders in which distributions and PostgreSQL itself put the socket of a server.
const SOCKET_FOLDERS: [&str; 2] = ["/var/run/postgresql", "/tmp"];

/// A database and the user who logs in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    /// The servers in the order in which they are tried.
    pub(super) servers: Vec<Server>,
    /// Whether the address names no host, so that `servers` are the usual places on this machine.
    pub(super) is_guessed: bool,
    /// The users in the order in which they are tried. There are several only if the address names none.
    pub(super) users: Vec<String>,
    pub(super) encryption: Encryption,
    pub(super) connect_limit: Duration,
    pub(super) settings: Settings,
    password_file: Option<PathBuf>,
}

/// Where a server accepts connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Server {
    /// The host name, or the folder of a Unix socket.
    pub(super) host: String,
    /// The IP address from `hostaddr`, which is used instead of looking up `host`.
    pub(super) ip: Option<String>,
    pub(super) port: u16,
}

/// Whether and how connections over TCP use TLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Encryption {
    pub(super) mode: Mode,
    /// Who must have signed the server's certificate. Without it, any certificate is accepted.
    pub(super) authority: Option<Authority>,
    pub(super) identity: Identity,
}

/// The setting `sslmode`. `verify-ca` is [`Mode::Require`] with an authority.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Disable,
    /// TLS is used only if the server refuses a connection without it.
    Allow,
    /// TLS is used unless the server lacks it or refuses a connection with it.
    Prefer,
    Require,
    /// The certificate must also be valid for the host.
    VerifyFull,
}

impl Address {
    /// The database `database` of a server on this machine, whose socket is in `folder`.
    pub(super) fn local(folder: &Path, user: &str, database: &str) -> Self {
        let mut settings = Settings::default();
        // Any name without a zero byte is valid.
        let _ = settings.set_default("dbname", database);
        Self {
            servers: vec![Server::at(&folder.to_string_lossy(), PORT)],
            is_guessed: false,
            users: vec![user.to_owned()],
            encryption: Encryption {
                mode: Mode::Disable,
                authority: None,
                identity: Identity::None,
            },
            connect_limit: CONNECT_LIMIT,
            settings,
            password_file: None,
        }
    }

    /// Parses a connection string. `password` is used if it contains none.
    pub(super) fn parse(
        text: &str,
        password: &str,
        environment: &Environment,
    ) -> Result<Self, String> {
        let mut settings = Settings::parse(text)?;
        if !password.is_empty() {
            settings.set_default("password", password)?;
        }
        environment.complete(&mut settings)?;
        cachebench_support::mask::remember(settings.get("password").unwrap_or_default());
        let mut users = match settings.get("user") {
            Some(user) => vec![user.to_owned()],
            None => ["postgres".to_owned()]
                .into_iter()
                .chain(environment.system_user())
                .collect(),
        };
        users.dedup();
        let seconds = settings
            .get("connect_timeout")
            .and_then(|text| text.trim().parse().ok());
        Ok(Self {
            servers: servers(&settings)?,
            is_guessed: settings.get("host").or(settings.get("hostaddr")).is_none(),
            users,
            encryption: encryption(&settings, environment)?,
            connect_limit: seconds
                .filter(|seconds| *seconds > 0)
                .map_or(CONNECT_LIMIT, Duration::from_secs),
            password_file: environment.file(&settings, "passfile", ".pgpass"),
            settings,
        })
    }

    pub(super) fn database<'a>(&'a self, user: &'a str) -> &'a str {
        self.settings.get("dbname").unwrap_or(user)
    }

    /// The password of `user` on `server`, from the address or else from the password file.
    pub(super) fn password(&self, server: &Server, user: &str) -> Option<String> {
        let is_usual_socket = SOCKET_FOLDERS.contains(&server.host.as_str());
        let host = if is_usual_socket {
            "localhost"
        } else {
            &server.host
        };
        let wanted = [host, &server.port.to_string(), self.database(user), user];
        let given = self.settings.get("password").map(str::to_owned);
        given.or_else(|| stored_password(self.password_file.as_ref()?, wanted))
    }

    /// The servers and the database for messages, without user and password.
    pub(super) fn name(&self) -> String {
        let database = self.database(self.users.first().map_or("", String::as_str));
        let name = |server: &Server| match server.socket() {
            Some(path) => format!("{} (database {database})", path.display()),
            None => format!("{}:{}/{database}", server.host, server.port),
        };
        self.servers
            .iter()
            .map(name)
            .collect::<Vec<_>>()
            .join(" or ")
    }
}

impl Server {
    fn at(host: &str, port: u16) -> Self {
        let host = host.to_owned();
        Self {
            host,
            ip: None,
            port,
        }
    }

    /// The path of the server's Unix socket, unless it is reached over TCP.
    pub(super) fn socket(&self) -> Option<PathBuf> {
        let is_folder = self.ip.is_none() && self.host.starts_with('/');
        is_folder.then(|| socket(Path::new(&self.host), self.port))
    }
}

/// The path of the socket that a server with this port creates in `folder`.
pub(super) fn socket(folder: &Path, port: u16) -> PathBuf {
    folder.join(format!(".s.PGSQL.{port}"))
}

fn servers(settings: &Settings) -> Result<Vec<Server>, String> {
    let list = |name| -> Vec<&str> {
        let items = settings
            .get(name)
            .into_iter()
            .flat_map(|text| text.split(','));
        items.map(str::trim).collect()
    };
    let (hosts, ips, ports) = (list("host"), list("hostaddr"), list("port"));
    let count = hosts.len().max(ips.len()).max(1);
    let fits = |list: &[&str]| list.is_empty() || list.len() == count;
    if !fits(&hosts) || !fits(&ips) || !fits(&ports) && ports.len() != 1 {
        return Err(
            "the lists `host`, `hostaddr` and `port` in the address of the database differ in length; give one value for each host"
                .to_owned(),
        );
    }
    let mut servers = Vec::new();
    for index in 0..count {
        let [host, ip] =
            [&hosts, &ips].map(|list| list.get(index).copied().filter(|text| !text.is_empty()));
        let port = ports.get(index).or(ports.first());
        let port = port.and_then(|port| port.parse().ok()).unwrap_or(PORT);
        servers.push(Server {
            ip: ip.map(str::to_owned),
            ..Server::at(host.or(ip).unwrap_or("localhost"), port)
        });
        if host.or(ip).is_none() {
            let folders = SOCKET_FOLDERS.into_iter();
            let folders = folders.filter(|folder| socket(Path::new(folder), port).exists());
            servers.extend(folders.map(|folder| Server::at(folder, port)));
        }
    }
    Ok(servers)
}

fn encryption(settings: &Settings, environment: &Environment) -> Result<Encryption, String> {
    let root = environment.file(settings, "sslrootcert", ".postgresql/root.crt");
    let is_system = settings.get("sslrootcert") == Some("system");
    // With `prefer`, which psql takes for a file, any server would get the password by refusing TLS.
    let default = match settings.get("sslrootcert") {
        Some(_) => "verify-full",
        None => "prefer",
    };
    let (mode, authority) = match (settings.get("sslmode").unwrap_or(default), root) {
        ("verify-full", Some(file)) if !is_system => {
            (Mode::VerifyFull, Some(Authority::File(file)))
        }
        ("verify-full", _) => (Mode::VerifyFull, Some(Authority::System)),
        ("verify-ca", Some(file)) if !is_system => (Mode::Require, Some(Authority::File(file))),
        // Anybody can get a certificate from a public authority, so only its name would prove anything.
        (mode, _) if is_system || mode == "verify-ca" => {
            return Err(format!(
                "sslmode={mode} cannot use the authorities of the system; write sslmode=verify-full, or name your own with \
                 sslrootcert=FILE"
            ));
        }
        (mode, root) => {
            let mode = match mode {
                "disable" => Mode::Disable,
                "allow" => Mode::Allow,
                "prefer" => Mode::Prefer,
                _ => Mode::Require,
            };
            (mode, root.filter(|file| file.exists()).map(Authority::File))
        }
    };
    let certificate = environment.file(settings, "sslcert", ".postgresql/postgresql.crt");
    let certificate = certificate.filter(|_| settings.get("sslcertmode") != Some("disable"));
    let key = environment.file(settings, "sslkey", ".postgresql/postgresql.key");
    let identity = match certificate.filter(|file| file.exists()) {
        None => Identity::None,
        Some(certificate) => Identity::Files {
            key: key.unwrap_or_else(|| certificate.clone()),
            certificate,
        },
    };
    Ok(Encryption {
        mode,
        authority,
        identity,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str, variables: &[(&str, &str)]) -> Result<Address, String> {
        let variables = variables
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Address::parse(text, "", &Environment::of(variables))
    }

    #[test]
    fn the_address_comes_before_the_environment() {
        let variables = [("PGHOST", "other"), ("PGPORT", "7"), ("PGUSER", "bob")];
        for (text, name) in [
            ("postgres://ann@db:6000/shop", "db:6000/shop"),
            ("postgresql://", "other:7/bob"),
            ("postgres://ann@[::1]", "::1:7/ann"),
            ("postgres://a:1,b/c", "a:1/c or b:5432/c"),
            ("host=a,b dbname=c", "a:7/c or b:7/c"),
            ("postgres://%2Fa/shop", "/a/.s.PGSQL.7 (database shop)"),
            (
                "postgres://b/shop?host=/a&port=8",
                "/a/.s.PGSQL.8 (database shop)",
            ),
        ] {
            assert_eq!(parse(text, &variables).unwrap().name(), name);
        }
    }

    #[test]
    fn settings_that_do_not_fit_together_are_explained() {
        let error = |text| parse(text, &[]).unwrap_err();
        assert!(error("host=a,b,c port=1,2").contains("one value for each host"));
        let mode = |text| parse(text, &[]).unwrap().encryption.mode;
        assert_eq!(mode("sslrootcert=ca.crt"), Mode::VerifyFull);
        assert_eq!(mode("sslrootcert=ca.crt sslmode=verify-ca"), Mode::Require);
        assert!(error("sslmode=verify-ca").contains("sslrootcert=FILE"));
        assert!(error("sslmode=require sslrootcert=system").contains("verify-full"));
        assert!(
            parse("", &[("PGSSLMODE", "yes")])
                .unwrap_err()
                .contains("PGSSLMODE")
        );
    }
}
