//! TLS with the rules of libpq, which accepts certificates that are common on database servers and that the rules of the
//! web reject: a self-signed one that is its own authority, version 1 of X.509, and a host in the common name.

#[cfg(feature = "tls")]
mod certificate;
#[cfg(feature = "tls")]
mod verifier;

use std::net::TcpStream;

use super::address::Address;
use super::wire::{Failure, Stream, unsupported};

/// An encrypted connection, and the hash of the server's certificate for channel binding, if it has one.
type Encrypted = (Box<dyn Stream>, Option<Vec<u8>>);

/// Encrypts a connection to `host`.
#[cfg(feature = "tls")]
pub(super) fn encrypt(
    stream: TcpStream,
    host: &str,
    address: &Address,
) -> Result<Encrypted, Failure> {
    use tokio_rustls::rustls::ProtocolVersion;

    use super::address::Mode;
    use crate::loadgen::tls::Connector;
    use crate::workload::plan::{TlsSettings, Verification};

    let encryption = &address.encryption;
    let settings = TlsSettings {
        identity: encryption.identity.clone(),
        verification: Verification::None,
        ..TlsSettings::default()
    };
    let verifier = verifier::Verifier::new(
        encryption.authority.as_ref(),
        encryption.mode == Mode::VerifyFull,
    )?;
    let connector =
        Connector::new(&settings, host).map_err(|error| unsupported(error.to_string()))?;
    let mut stream = connector
        .verified_by(std::sync::Arc::new(verifier))
        .encrypt(stream)?;
    while stream.conn.is_handshaking() {
        stream
            .conn
            .complete_io(&mut stream.sock)
            .map_err(verifier::explained)?;
    }
    let needs_newest = address.settings.get("ssl_min_protocol_version") == Some("TLSv1.3");
    if needs_newest && stream.conn.protocol_version() != Some(ProtocolVersion::TLSv1_3) {
        return Err(unsupported(
            "the server does not support TLS 1.3; remove `ssl_min_protocol_version` from the address",
        ));
    }
    let own = stream.conn.peer_certificates().and_then(<[_]>::first);
    let binding = own.and_then(|own| certificate::Certificate::parse(own)?.binding());
    Ok((Box::new(stream), binding))
}

/// Returns the error that there is no TLS support.
#[cfg(not(feature = "tls"))]
pub(super) fn encrypt(_: TcpStream, _: &str, _: &Address) -> Result<Encrypted, Failure> {
    Err(unsupported(
        "this cachebench was built without TLS; build it with `cargo build --features tls`",
    ))
}
