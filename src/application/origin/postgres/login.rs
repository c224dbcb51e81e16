//! Opens a connection as libpq does: tries the servers of an address, with and without TLS, and logs in.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator as _;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::backend::{AuthenticationSaslBody, Message};
use postgres_protocol::message::frontend;

use super::address::{Address, Mode, Server};
use super::tls;
use super::wire::{Failure, Wire, invalid, unsupported};

/// Time limit for a reply. The server cancels long statements earlier, so this is for a server that has disappeared.
const REPLY_LIMIT: Duration = Duration::from_secs(40);

/// Connects to the first server of `address` that is available and has the role in `target_session_attrs`.
pub(super) fn open(address: &Address) -> Result<Wire, Failure> {
    let roles = match address.settings.get("target_session_attrs") {
        Some("prefer-standby") => vec!["standby", "any"],
        role => vec![role.unwrap_or("any")],
    };
    let mut failure = invalid();
    for role in roles {
        for server in &address.servers {
            failure = match as_any_user(address, server).and_then(|wire| with_role(wire, role)) {
                Ok(wire) => return Ok(wire),
                // A refused login would be refused by the other servers too, unlike one to a server that is starting.
                Err(refusal) if refusal.is_refusal() && !address.is_guessed => return Err(refusal),
                Err(failure) => failure,
            };
        }
    }
    Err(failure)
}

fn with_role(mut wire: Wire, role: &str) -> Result<Wire, Failure> {
    let question = match role {
        "primary" => "SELECT NOT pg_catalog.pg_is_in_recovery()",
        "standby" => "SELECT pg_catalog.pg_is_in_recovery()",
        "read-write" => "SELECT pg_catalog.current_setting('transaction_read_only') = 'off'",
        "read-only" => "SELECT pg_catalog.current_setting('transaction_read_only') = 'on'",
        _ => return Ok(wire),
    };
    match wire.run(question)?.as_deref() {
        Some("t") => Ok(wire),
        _ => Err(unsupported(format!(
            "the server is not {role}; add a host that is, or change `target_session_attrs`"
        ))),
    }
}

fn as_any_user(address: &Address, server: &Server) -> Result<Wire, Failure> {
    let mut result = Err(invalid());
    for user in &address.users {
        let login = Login {
            address,
            server,
            user,
        };
        result = login.with_or_without_tls();
        if !result.as_ref().is_err_and(Failure::is_refusal) {
            break;
        }
    }
    result
}

/// One user's login on one server.
struct Login<'a> {
    address: &'a Address,
    server: &'a Server,
    user: &'a str,
}

impl Login<'_> {
    fn with_or_without_tls(&self) -> Result<Wire, Failure> {
        if let Some(path) = self.server.socket() {
            let stream = UnixStream::connect(path)?;
            stream.set_read_timeout(Some(REPLY_LIMIT))?;
            return self.log_in(Wire::new(Box::new(stream)), None);
        }
        let mode = self.address.encryption.mode;
        let is_optional = matches!(mode, Mode::Allow | Mode::Prefer);
        let mut has_tls = match mode {
            Mode::Disable | Mode::Allow => false,
            Mode::Prefer => cfg!(feature = "tls"),
            Mode::Require | Mode::VerifyFull => true,
        };
        let first = match self.over_tcp(self.connect()?, &mut has_tls) {
            Err(failure) if is_optional && !failure.is_timeout() => failure,
            done => return done,
        };
        if mode == Mode::Prefer && !has_tls {
            return Err(first);
        }
        // The error is that of the attempt which got further: pg_hba.conf often rejects one of the two at once.
        self.over_tcp(self.connect()?, &mut !has_tls)
            .map_err(|second| match (first.code(), second.code()) {
                (Some("28000") | None, Some(code)) if code != "28000" => second,
                (Some("28000"), None) if second.is_refusal() => second,
                _ => first,
            })
    }

    fn connect(&self) -> io::Result<TcpStream> {
        let Server { host, ip, port } = self.server;
        let mut error = io::Error::new(io::ErrorKind::NotFound, "the host name has no address");
        for address in (ip.as_deref().unwrap_or(host), *port).to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, self.address.connect_limit) {
                Ok(stream) => return stream.set_nodelay(true).map(|()| stream),
                Err(failed) => error = failed,
            }
        }
        Err(error)
    }

    /// Logs in, with TLS if `has_tls` asks for it. It becomes false if the server has no TLS.
    fn over_tcp(&self, mut stream: TcpStream, has_tls: &mut bool) -> Result<Wire, Failure> {
        let socket = stream.try_clone()?;
        socket.set_read_timeout(Some(self.address.connect_limit))?;
        *has_tls = *has_tls && offers_tls(&mut stream)?;
        let wire = if *has_tls {
            let (stream, binding) = tls::encrypt(stream, &self.server.host, self.address)?;
            self.log_in(Wire::new(stream), binding)?
        } else if matches!(
            self.address.encryption.mode,
            Mode::Require | Mode::VerifyFull
        ) {
            return Err(unsupported(
                "the server does not support TLS; remove `sslmode` from the address, or set `ssl = on` on the server",
            ));
        } else {
            self.log_in(Wire::new(Box::new(stream)), None)?
        };
        socket.set_read_timeout(Some(REPLY_LIMIT))?;
        Ok(wire)
    }

    /// `binding` is the hash of the server's certificate, with which SCRAM proves that nobody is in between.
    fn log_in(&self, mut wire: Wire, binding: Option<Vec<u8>>) -> Result<Wire, Failure> {
        let settings = &self.address.settings;
        let name = settings.get("application_name");
        let name = name.or(settings.get("fallback_application_name"));
        let parameters = [
            ("user", self.user),
            ("database", self.address.database(self.user)),
            ("application_name", name.unwrap_or("cachebench")),
            ("client_encoding", "UTF8"),
        ];
        let options = settings.get("options").map(|options| ("options", options));
        frontend::startup_message(parameters.into_iter().chain(options), wire.output())?;
        self.authenticate(&mut wire, binding)?;
        wire.await_start()?;
        Ok(wire)
    }

    fn authenticate(&self, wire: &mut Wire, binding: Option<Vec<u8>>) -> Result<(), Failure> {
        match wire.exchange()? {
            Message::AuthenticationOk => return self.accept("none", false),
            Message::AuthenticationCleartextPassword => {
                self.accept("password", false)?;
                frontend::password_message(self.password()?.as_bytes(), wire.output())?;
            }
            Message::AuthenticationMd5Password(request) => {
                self.accept("md5", false)?;
                let hash = md5_hash(
                    self.user.as_bytes(),
                    self.password()?.as_bytes(),
                    request.salt(),
                );
                frontend::password_message(hash.as_bytes(), wire.output())?;
            }
            Message::AuthenticationSasl(request) => self.scram(wire, &request, binding)?,
            _ => return Err(unknown_login()),
        }
        match wire.exchange()? {
            Message::AuthenticationOk => Ok(()),
            _ => Err(invalid()),
        }
    }

    fn scram(
        &self,
        wire: &mut Wire,
        request: &AuthenticationSaslBody,
        binding: Option<Vec<u8>>,
    ) -> Result<(), Failure> {
        let offered: Vec<&str> = request.mechanisms().collect()?;
        let is_disabled = self.address.settings.get("channel_binding") == Some("disable");
        let (mechanism, binding) = match binding.filter(|_| !is_disabled) {
            Some(hash) if offered.contains(&SCRAM_SHA_256_PLUS) => (
                SCRAM_SHA_256_PLUS,
                ChannelBinding::tls_server_end_point(hash),
            ),
            _ if !offered.contains(&SCRAM_SHA_256) => return Err(unknown_login()),
            Some(_) => (SCRAM_SHA_256, ChannelBinding::unrequested()),
            None => (SCRAM_SHA_256, ChannelBinding::unsupported()),
        };
        self.accept("scram-sha-256", mechanism == SCRAM_SHA_256_PLUS)?;
        let mut scram = ScramSha256::new(self.password()?.as_bytes(), binding);
        frontend::sasl_initial_response(mechanism, scram.message(), wire.output())?;
        let Message::AuthenticationSaslContinue(challenge) = wire.exchange()? else {
            return Err(invalid());
        };
        scram.update(challenge.data())?;
        frontend::sasl_response(scram.message(), wire.output())?;
        let Message::AuthenticationSaslFinal(proof) = wire.exchange()? else {
            return Err(invalid());
        };
        Ok(scram.finish(proof.data())?)
    }

    /// Checks the kind of login that the server asks for, before a password is sent.
    fn accept(&self, method: &str, is_bound: bool) -> Result<(), Failure> {
        let settings = &self.address.settings;
        if !is_bound && settings.get("channel_binding") == Some("require") {
            return Err(unsupported(
                "the server offers no channel binding, which needs TLS and SCRAM; remove `channel_binding` from the address",
            ));
        }
        let is_allowed = settings.get("require_auth").is_none_or(|list| {
            let is_listed = list
                .split(',')
                .any(|one| one.trim_start_matches('!') == method);
            is_listed != list.starts_with('!')
        });
        match is_allowed {
            true => Ok(()),
            false => Err(unsupported(format!(
                "the server asks for the login `{method}`; allow it in `require_auth`, or change pg_hba.conf"
            ))),
        }
    }

    fn password(&self) -> Result<String, Failure> {
        let password = self.address.password(self.server, self.user);
        password.ok_or_else(|| Failure::NoPassword(self.user.to_owned()))
    }
}

fn offers_tls(stream: &mut TcpStream) -> Result<bool, Failure> {
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    stream.write_all(&request)?;
    // No more than this byte is read: what follows it before the handshake could come from anybody.
    let mut answer = [0];
    stream.read_exact(&mut answer)?;
    match &answer {
        b"S" => Ok(true),
        b"N" => Ok(false),
        _ => Err(invalid()),
    }
}

fn unknown_login() -> Failure {
    unsupported(
        "the server asks for a kind of login that cachebench does not support, such as GSSAPI or OAuth; allow a password or a \
         certificate for this user in pg_hba.conf",
    )
}
