//! TLS with the rules of libpq, which accepts certificates that are common on database servers and that the rules of the web reject.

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
    use cachebench_loadgen::tls::Connector;
    use cachebench_loadgen::tls::certificate::Certificate;
    use cachebench_loadgen::tls::with_rules_of_libpq;
    use cachebench_model::plan::{TlsSettings, Verification};

    let encryption = &address.encryption;
    let settings = TlsSettings {
        identity: encryption.identity.clone(),
        verification: Verification::None,
        ..TlsSettings::default()
    };
    let (authority, checks_host) = (
        encryption.authority.as_ref(),
        encryption.mode == Mode::VerifyFull,
    );
    let connector = Connector::new(&settings, host)
        .and_then(|connector| with_rules_of_libpq(connector, authority, checks_host))
        .map_err(|error| unsupported(error.to_string()))?;
    let mut stream = connector.encrypt(stream)?;
    while stream.conn.is_handshaking() {
        stream
            .conn
            .complete_io(&mut stream.sock)
            .map_err(explained)?;
    }
    let needs_newest = address.settings.get("ssl_min_protocol_version") == Some("TLSv1.3");
    if needs_newest && stream.conn.protocol_version() != Some(ProtocolVersion::TLSv1_3) {
        return Err(unsupported(
            "the server does not support TLS 1.3; remove `ssl_min_protocol_version` from the address",
        ));
    }
    let own = stream.conn.peer_certificates().and_then(<[_]>::first);
    let binding = own.and_then(|own| Certificate::parse(own)?.binding());
    Ok((Box::new(stream), binding))
}

/// Adds advice to the error of a handshake.
#[cfg(feature = "tls")]
fn explained(error: std::io::Error) -> Failure {
    use tokio_rustls::rustls::CertificateError::{
        Expired, ExpiredContext, NotValidForName, NotValidForNameContext,
    };
    use tokio_rustls::rustls::Error;
    let advice = match error
        .get_ref()
        .and_then(|cause| cause.downcast_ref::<Error>())
    {
        None => return error.into(),
        Some(Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. })) => {
            "use a host name from the server's certificate, or write sslmode=verify-ca"
        }
        Some(Error::InvalidCertificate(Expired | ExpiredContext { .. })) => {
            "the server needs a new certificate, unless the clock of this machine is wrong"
        }
        Some(Error::InvalidCertificate(_)) => {
            "give the authority that signed the server's certificate, as in sslrootcert=FILE"
        }
        Some(_) => "check the TLS settings of the server, and `sslcert` and `sslkey`",
    };
    unsupported(format!("{error}; {advice}"))
}

/// Returns the error that there is no TLS support.
#[cfg(not(feature = "tls"))]
pub(super) fn encrypt(_: TcpStream, _: &str, _: &Address) -> Result<Encrypted, Failure> {
    Err(unsupported(
        "this cachebench was built without TLS; build it with `cargo build --features tls`",
    ))
}
