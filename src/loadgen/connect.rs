//! Opens connections: TCP or Unix socket, TLS, and login commands, within a time limit.

use std::io;
use std::time::Instant;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::allowance::{GuardedConnection, Payer};
use super::cluster::{ClusterConnection, LibraryConnection};
use super::error::LoadError;
use super::memcached::{self, Refusal};
use super::renewed_password::{self, Renewals};
use super::resp::scan::{LINE_LIMIT, Malformed, Reply, Scanner, Step};
use super::server_address::{Access, LoginCommand};
use super::socket_counters;
use super::tls;
use super::transport::Stream;

/// Initial size of the buffer for the reply to a login command, in bytes.
const PIECE: usize = 4096;

/// Opens a connection that is ready for commands. If a run protects the keys of others on this server, the connection holds back
/// requests that could evict them.
///
/// # Errors
///
/// When the server cannot be reached, rejects the login, does not speak the expected protocol, or takes too long.
pub async fn open_connection(access: &Access) -> Result<Stream, LoadError> {
    let Some(allowance) = access.allowance() else {
        return open_unguarded(access).await;
    };
    let payer = Payer::new(allowance).await.ok_or(LoadError::Cancelled)?;
    let connection = GuardedConnection::new(
        open_unguarded(access).await?,
        payer,
        !access.login_commands.is_empty(),
    );
    Ok(Stream::Library(LibraryConnection::guarded(connection)))
}

/// Like [`open_connection`], for commands that must not wait for an allowance, such as those that renew it.
pub(crate) async fn open_unguarded(access: &Access) -> Result<Stream, LoadError> {
    // The connections to the nodes of a cluster come here too, each for itself.
    let mut renewals = Renewals::of(access.login_commands.iter().map(|login| &login.command[..]))
        .filter(|_| access.cluster.is_none());
    let opened = open_in_time(access).await;
    if let (Err(LoadError::Refused { why, .. }), Some(renewals)) = (&opened, &mut renewals)
        && renewals.after(why, access.timeout).await
    {
        return open_in_time(access).await;
    }
    opened
}

/// Like [`open_connection`]. If there are `slots`, only the connections to their masters are opened at first.
pub(super) async fn open_bound(access: &Access, slots: Vec<u16>) -> Result<Stream, LoadError> {
    let map = match &access.cluster {
        Some(map) if !slots.is_empty() => map,
        _ => return open_connection(access).await,
    };
    let opened = timeout(access.timeout, ClusterConnection::open(map, access, slots)).await;
    let cluster = opened.unwrap_or_else(|_| Err(timeout_error(access)))?;
    Ok(Stream::Cluster(Box::new(cluster)))
}

async fn open_in_time(access: &Access) -> Result<Stream, LoadError> {
    timeout(access.timeout, open(access))
        .await
        .unwrap_or_else(|_| Err(timeout_error(access)))
}

/// Returns the error for a connection that was not ready within the time limit.
fn timeout_error(access: &Access) -> LoadError {
    let (peer, within) = (access.peer.clone(), access.timeout);
    match access.tls {
        None => LoadError::Slow { peer, within },
        Some(_) => LoadError::Handshake {
            peer,
            why: format!(
                "the connection was not ready within {within:?}; check the address and any firewall, and write `redis://` if the \
                 port does not use TLS"
            ),
        },
    }
}

async fn open(access: &Access) -> Result<Stream, LoadError> {
    if let Some(library) = &access.library {
        return Ok(Stream::Library(LibraryConnection::new(library)));
    }
    if let Some(map) = &access.cluster {
        let shards = ClusterConnection::open(map, access, Vec::new()).await?;
        return Ok(Stream::Cluster(Box::new(shards)));
    }
    if access.wire().is_memcached() {
        return open_memcached(access).await;
    }
    let has_optional = access.login_commands.iter().any(|login| !login.is_needed);
    match greeted(access, &|_| true).await {
        // Some proxies close the connection after an unknown command, so optional login commands are left out in the
        // next attempt.
        Err((LoadError::Connect { .. }, Stage::Login)) if has_optional => {
            let again = greeted(access, &|login_commands| login_commands.is_needed).await;
            again.map_err(|(fault, _)| fault)
        }
        result => result.map_err(|(fault, _)| fault),
    }
}

/// What a connection was doing when it failed.
enum Stage {
    Handshake,
    Login,
}

/// Opens a connection that translates between RESP and the protocol of memcached.
async fn open_memcached(access: &Access) -> Result<Stream, LoadError> {
    let login = access
        .login_commands
        .iter()
        .map(|login| renewed_password::with_newest(&login.command));
    let login: Vec<_> = login.collect();
    let began = Instant::now();
    match memcached::handshake(access.wire(), &login, || Stream::connect(access)).await {
        Ok(connection) => {
            socket_counters::connected(began.elapsed());
            Ok(Stream::Library(LibraryConnection::memcached(connection)))
        }
        Err(Refusal::Socket(error)) => Err(match failure(access, error) {
            LoadError::Handshake { peer, why } => LoadError::Handshake {
                peer,
                why: why.replace("`redis://`", "`memcached://`"),
            },
            other => other,
        }),
        Err(refusal) => Err(refused(access, &refusal)),
    }
}

fn refused(access: &Access, refusal: &Refusal) -> LoadError {
    LoadError::Refused {
        peer: access.peer.clone(),
        why: refusal.to_string(),
    }
}

/// Opens a connection and sends those login commands, such as HELLO or AUTH, for which `wanted` is true.
async fn greeted(
    access: &Access,
    wanted: &(dyn Fn(&LoginCommand) -> bool + Sync),
) -> Result<Stream, (LoadError, Stage)> {
    let began = Instant::now();
    let stream = Stream::connect(access).await;
    let mut stream = stream.map_err(|error| (failure(access, error), Stage::Handshake))?;
    let logins: Vec<_> = access
        .login_commands
        .iter()
        .filter(|login| wanted(login))
        .collect();
    // A proxy may close the connection after a wrong password. If it had not read the next commands, its reply would get lost.
    let alone = logins.first().is_some_and(|first| first.is_needed);
    let (first, rest) = logins.split_at(usize::from(alone));
    for together in [first, rest]
        .into_iter()
        .filter(|logins| !logins.is_empty())
    {
        let greeted = greet(&mut stream, together, access).await;
        greeted.map_err(|fault| (fault, Stage::Login))?;
    }
    socket_counters::connected(began.elapsed());
    Ok(stream)
}

/// Sends all `logins` together, so that they take one round trip.
async fn greet(
    stream: &mut Stream,
    logins: &[&LoginCommand],
    access: &Access,
) -> Result<(), LoadError> {
    let failed = |error| failure(access, error);
    let mut requests = Vec::new();
    for login in logins {
        requests.extend_from_slice(&renewed_password::with_newest(&login.command));
    }
    stream.write_all(&requests).await.map_err(failed)?;
    stream.flush().await.map_err(failed)?;
    let mut received = Vec::with_capacity(PIECE);
    for login in logins {
        answer(stream, &mut received, login, access).await?;
    }
    Ok(())
}

/// Waits for the reply to a login command, and removes it from the received `bytes`.
async fn answer(
    stream: &mut Stream,
    bytes: &mut Vec<u8>,
    login_commands: &LoginCommand,
    access: &Access,
) -> Result<(), LoadError> {
    let failed = |error| failure(access, error);
    let mut scanner = Scanner::default();
    loop {
        let step =
            scanner
                .next(bytes)
                .map_err(|malformed| match memcached::is_memcached_error(bytes) {
                    true => refused(access, &Refusal::IsMemcached),
                    false => malformed.into(),
                });
        match step? {
            Step::Reply(used, reply) => {
                let line = bytes.drain(..used);
                return match reply {
                    Reply::Error => refusal(line.as_slice(), login_commands, access),
                    _ => Ok(()),
                };
            }
            Step::More(used) if bytes.len() - used < LINE_LIMIT => drop(bytes.drain(..used)),
            Step::More(_) => return Err(Malformed.into()),
        }
        if stream.read_buf(bytes).await.map_err(failed)? == 0 {
            return Err(failed(io::ErrorKind::ConnectionReset.into()));
        }
    }
}

/// Converts the server's error reply to a login command to an error of the load generator. If the command is optional,
/// it is no error that the server does not know or does not allow it.
fn refusal(line: &[u8], login_commands: &LoginCommand, access: &Access) -> Result<(), LoadError> {
    let text = String::from_utf8_lossy(line);
    let why = text.trim_start_matches(['-', '!']).trim_end().to_owned();
    // Proxies and hosted services each have their own words for it.
    let signs = [
        "ERR unknown",
        "NOPERM",
        "nsupported",
        "not supported",
        "not allowed",
        "not available",
    ];
    let does_not_know = signs.iter().any(|sign| why.contains(sign));
    if does_not_know && !login_commands.is_needed {
        return Ok(());
    }
    Err(LoadError::Refused {
        peer: access.peer.clone(),
        why,
    })
}

fn failure(access: &Access, source: io::Error) -> LoadError {
    if access.is_ours && source.kind() == io::ErrorKind::ConnectionRefused {
        return LoadError::Ended;
    }
    let peer = access.peer.clone();
    match tls::complaint(&source).filter(|_| access.tls.is_some()) {
        Some(why) => LoadError::Handshake { peer, why },
        None => LoadError::Connect { peer, source },
    }
}
