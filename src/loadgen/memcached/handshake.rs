//! Begins a connection to memcached: logs in, finds out whether the server is one, and chooses the protocol.

use std::borrow::Cow;
use std::io;
use std::pin::pin;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::connection::{MemcachedConnection, Socket};
use super::decode::{self, Answer, Failure, NotMemcached};
use super::encode::{Dialect, Encoder};
use super::translator::{PING_KEY, Release, Translator, split};
use cachebench_model::plan::{Expiry, Wire};

/// The first version whose meta commands have their present form.
const META_SINCE: [u64; 3] = [1, 6, 10];
/// After this time without a reply, a second connection looks for the reason.
const PATIENCE: Duration = Duration::from_millis(500);

/// Why a connection to memcached cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error(transparent)]
    Socket(#[from] io::Error),
    #[error("it speaks the Redis protocol, not that of memcached")]
    IsRedis,
    /// It is about a connection for RESP.
    #[error("it speaks the protocol of memcached, not that of Redis")]
    IsMemcached,
    #[error("it does not answer as memcached does")]
    IsOther,
    #[error("it closes the connection after a command of memcached")]
    Closes,
    #[error("it lacks the meta commands of memcached 1.6.10")]
    LacksMeta,
    #[error("it lacks the binary protocol of memcached")]
    LacksBinary,
    #[error("it accepts only the binary protocol of memcached")]
    IsBinary,
    #[error("memcached requires another login")]
    Login,
    #[error("memcached has no logins")]
    NeedsNoLogin,
    #[error("memcached has too many open connections")]
    IsFull,
}

/// The next step after each refusal.
const ADVICE: [(Refusal, &str); 10] = [
    (
        Refusal::IsBinary,
        "write `?protocol=binary` after the address",
    ),
    (Refusal::IsRedis, "begin the address with `redis://`"),
    (
        Refusal::IsMemcached,
        "begin the address with `memcached://`",
    ),
    (
        Refusal::IsOther,
        "check the host and the port, and write `memcacheds://` if the port uses TLS",
    ),
    (
        Refusal::Closes,
        "write `memcacheds://` if the port uses TLS, or `redis://` if it is a proxy for Redis",
    ),
    (
        Refusal::LacksMeta,
        "remove `protocol=meta` from the address, so that cachebench uses the text protocol",
    ),
    (
        Refusal::LacksBinary,
        "remove `protocol=binary` from the address",
    ),
    (
        Refusal::Login,
        "write memcached://USER:PASSWORD@HOST with a valid user and password; for SASL, add `?protocol=binary`",
    ),
    (
        Refusal::NeedsNoLogin,
        "remove the user and the password from the target",
    ),
    (
        Refusal::IsFull,
        "raise its `--conn-limit`, or use fewer clients (--clients N)",
    ),
];

/// The next step after the refusal with the message `why`. The public error of the load generator can hold only that text.
pub(crate) fn advice(why: &str) -> Option<&'static str> {
    let found = ADVICE
        .into_iter()
        .find(|(known, _)| known.to_string() == why);
    found.map(|(_, advice)| advice)
}

/// Whether `reply` is how memcached answers a command in RESP.
pub(crate) fn is_memcached_error(reply: &[u8]) -> bool {
    let answer = decode::next(Dialect::Text, reply);
    matches!(answer, Ok(Some((Answer::Failed(..), _))))
}

/// Opens a connection for `wire` with sockets from `connect`. `login_commands` are in RESP, and only an AUTH among them counts.
pub(crate) async fn handshake<S: Socket + 'static, F: Future<Output = io::Result<S>>>(
    wire: Wire,
    login_commands: &[Cow<'_, [u8]>],
    connect: impl Fn() -> F,
) -> Result<MemcachedConnection, Refusal> {
    let dialer = Dialer {
        connect,
        login: login_commands.iter().find_map(|one| user_and_password(one)),
    };
    let mut connecting = pin!(async {
        match wire {
            Wire::MemcachedBinary => Ok((dialer.binary().await?, Translator::new(Dialect::Binary))),
            _ => dialer.text_or_meta(wire).await,
        }
    });
    let (socket, translator) = match timeout(PATIENCE, &mut connecting).await {
        Ok(connected) => connected?,
        Err(_) => tokio::select! {
            connected = connecting => connected?,
            Some(refusal) = dialer.explain_silence(wire) => return Err(refusal),
        },
    };
    Ok(MemcachedConnection::new(Box::new(socket), translator))
}

fn user_and_password(command: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut words = Vec::new();
    split(command, 0, &mut words)?;
    let words: Vec<_> = words
        .into_iter()
        .filter_map(|word| command.get(word))
        .collect();
    match words[..] {
        [b"AUTH", user, password] => Some((user, password)),
        [b"AUTH", password] => Some((b"", password)),
        _ => None,
    }
}

/// What a server does after a command of the handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Heard {
    Done,
    Version(Release),
    Error,
    LoginNeeded,
    Closed,
}

struct Dialer<'a, C> {
    connect: C,
    login: Option<(&'a [u8], &'a [u8])>,
}

impl<S: Socket, F: Future<Output = io::Result<S>>, C: Fn() -> F> Dialer<'_, C> {
    /// Proxies close the connection after a command that they do not know, so the next question may need a new one.
    async fn text_or_meta(&self, wire: Wire) -> Result<(S, Translator), Refusal> {
        let (mut socket, heard) = self.ask_version().await?;
        let release = match heard {
            Heard::Version(release) => release,
            _ => Release::Untold,
        };
        if heard == Heard::Closed {
            socket = (self.connect)().await?;
        }
        if release == Release::Untold {
            let read = |encoder: &mut Encoder<'_>| encoder.get(PING_KEY, Expiry::Unchanged);
            match ask(&mut socket, Dialect::Text, read).await? {
                Heard::Done => {}
                Heard::Closed => return Err(Refusal::Closes),
                _ => return Err(Refusal::IsOther),
            }
        }
        if wire != Wire::MemcachedText && release == Release::Recent {
            match ask(&mut socket, Dialect::Meta, |encoder| encoder.ping()).await? {
                Heard::Done => return Ok((socket, Translator::new(Dialect::Meta))),
                Heard::Closed => socket = self.ask_version().await?.0,
                _ => {}
            }
        }
        match wire {
            Wire::MemcachedMeta => Err(Refusal::LacksMeta),
            _ => Ok((socket, Translator::for_release(Dialect::Text, release))),
        }
    }

    /// Opens a connection and asks for the version. The password is sent only if the server asks for it.
    async fn ask_version(&self) -> Result<(S, Heard), Refusal> {
        let mut socket = (self.connect)().await?;
        let mut heard = ask(&mut socket, Dialect::Text, |encoder| encoder.ping()).await?;
        if heard == Heard::LoginNeeded {
            self.log_in(&mut socket, Dialect::Text).await?;
            heard = ask(&mut socket, Dialect::Text, |encoder| encoder.ping()).await?;
        }
        Ok((socket, heard))
    }

    async fn log_in(&self, socket: &mut S, dialect: Dialect) -> Result<(), Refusal> {
        let (user, password) = self.login.ok_or(Refusal::Login)?;
        match ask(socket, dialect, |encoder| encoder.login(user, password)).await? {
            Heard::Done => Ok(()),
            Heard::Error if dialect == Dialect::Binary => Err(Refusal::NeedsNoLogin),
            _ => Err(Refusal::Login),
        }
    }

    async fn binary(&self) -> Result<S, Refusal> {
        let mut socket = (self.connect)().await?;
        if self.login.is_some() {
            self.log_in(&mut socket, Dialect::Binary).await?;
        }
        match ask(&mut socket, Dialect::Binary, |encoder| encoder.ping()).await? {
            Heard::Done => Ok(socket),
            Heard::LoginNeeded => Err(Refusal::Login),
            _ => Err(Refusal::LacksBinary),
        }
    }

    /// Finds out whether the server waits for more bytes: Redis for the end of a line, or a memcached with only the binary protocol for
    /// a whole header. The result is none for a server that is merely slow.
    async fn explain_silence(&self, wire: Wire) -> Option<Refusal> {
        let mut socket = (self.connect)().await.ok()?;
        let long_line =
            |encoder: &mut Encoder<'_>| encoder.raw(b"version of this server, please\r\n");
        match ask(&mut socket, Dialect::Text, long_line).await {
            Err(Refusal::IsRedis) => Some(Refusal::IsRedis),
            // A proxy closes the connection too, but does not answer the binary protocol.
            Ok(Heard::Closed) if wire != Wire::MemcachedBinary => {
                let mut socket = (self.connect)().await.ok()?;
                let heard = ask(&mut socket, Dialect::Binary, |encoder| encoder.ping()).await;
                matches!(heard, Ok(Heard::Done | Heard::LoginNeeded)).then_some(Refusal::IsBinary)
            }
            _ => None,
        }
    }
}

/// Sends one command and waits for its reply, which must be a single answer.
async fn ask(
    socket: &mut impl Socket,
    dialect: Dialect,
    write: impl FnOnce(&mut Encoder<'_>),
) -> Result<Heard, Refusal> {
    let mut bytes = Vec::new();
    write(&mut Encoder {
        dialect,
        out: &mut bytes,
    });
    let sent = socket.write_all(&bytes).await.and(socket.flush().await);
    bytes.clear();
    loop {
        match socket.read_buf(&mut bytes).await {
            Ok(1..) => {}
            Err(error) if error.kind() == io::ErrorKind::InvalidData => return Err(error.into()),
            Ok(0) | Err(_) => return Ok(Heard::Closed),
        }
        // A full server says so before it gets a command, in the text protocol.
        if bytes.starts_with(b"ERROR Too many") {
            return Err(Refusal::IsFull);
        }
        return match decode::next(dialect, &bytes) {
            _ if bytes.starts_with(b"-") => Err(Refusal::IsRedis),
            Ok(None) if sent.is_ok() => continue,
            Ok(Some((Answer::Done | Answer::End, _))) => Ok(Heard::Done),
            Ok(Some((Answer::Version(version), _))) => Ok(Heard::Version(release(version))),
            Ok(Some((Answer::Failed(Failure::Login, _), _))) => Ok(Heard::LoginNeeded),
            Ok(Some((Answer::Failed(..), _))) => Ok(Heard::Error),
            Err(NotMemcached) if dialect == Dialect::Binary => Err(Refusal::LacksBinary),
            Ok(_) | Err(NotMemcached) => Err(Refusal::IsOther),
        };
    }
}

/// Reads a version such as `1.6.18`. A server with another form of version is asked whether it has the meta commands.
fn release(version: &[u8]) -> Release {
    let parts = version
        .split(|byte| !byte.is_ascii_digit())
        .take(META_SINCE.len());
    match parts.map(decode::number).collect::<Option<Vec<_>>>() {
        Some(parts) if parts[..] < META_SINCE[..] => Release::Old,
        _ => Release::Recent,
    }
}
