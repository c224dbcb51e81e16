//! TLS for connections: those of clients, and those to other servers with `tls-replication` and `tls-cluster`.
//!
//! Without the feature `tls`, the directives that need TLS give an error message.

#[cfg(feature = "tls")]
pub(crate) use with::{Acceptor, Connector, Encrypted, connect_blocking, socket};
#[cfg(not(feature = "tls"))]
pub(crate) use without::{Acceptor, Connector, Encrypted, connect_blocking, socket};

use std::fmt::Debug;
use std::io::{Read, Write};

use crate::config::Config;

/// A connection on which reading and writing blocks.
pub(crate) trait Blocking: Read + Write + Debug {}

impl<T: Read + Write + Debug> Blocking for T {}

/// Checks that the files and settings for TLS are usable, if the server needs them for connections to other servers. An error is a
/// text for the user.
pub(crate) fn check(config: &Config) -> Result<(), String> {
    if config.tls_cluster {
        Acceptor::for_nodes(config)?;
    }
    if config.tls_cluster || config.tls_replication {
        Connector::new(config)?;
    }
    Ok(())
}

#[cfg(feature = "tls")]
mod with {
    use std::net::SocketAddr;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::time::Duration;
    use std::{fmt, fs, io, net};

    use tokio::net::TcpStream;
    use tokio_rustls::rustls::client::WebPkiServerVerifier;
    use tokio_rustls::rustls::client::danger::{
        HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
    };
    use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
    use tokio_rustls::rustls::pki_types::pem::PemObject as _;
    use tokio_rustls::rustls::pki_types::{
        CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem,
    };
    use tokio_rustls::rustls::server::WebPkiClientVerifier;
    use tokio_rustls::rustls::server::danger::ClientCertVerifier;
    use tokio_rustls::rustls::version::{TLS12, TLS13};
    use tokio_rustls::rustls::{
        CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error,
        RootCertStore, ServerConfig, SignatureScheme, StreamOwned, SupportedProtocolVersion,
    };
    use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

    use super::Blocking;
    use crate::config::Config;

    /// A TCP connection that is encrypted with TLS.
    pub(crate) type Encrypted = TlsStream<TcpStream>;

    /// Returns the socket of an encrypted connection.
    pub(crate) fn socket(stream: &Encrypted) -> &TcpStream {
        stream.get_ref().0
    }

    /// Time limit for the TLS handshake of a new connection.
    const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

    /// Encrypts the connections that clients or other servers open.
    #[derive(Clone)]
    pub(crate) struct Acceptor(TlsAcceptor);

    impl fmt::Debug for Acceptor {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.debug_struct("Acceptor").finish_non_exhaustive()
        }
    }

    impl Acceptor {
        /// Reads the certificates and the key that the directives `tls-…` name, for the connections of clients. An error is a text
        /// for the user.
        pub(crate) fn new(config: &Config) -> Result<Self, String> {
            let authentication = config.get("tls-auth-clients");
            Self::with_authentication(config, authentication.as_deref())
        }

        /// Like [`Acceptor::new`], for the cluster bus. Other nodes always need a certificate, since the cluster bus has no
        /// passwords.
        pub(crate) fn for_nodes(config: &Config) -> Result<Self, String> {
            Self::with_authentication(config, Some("yes"))
        }

        fn with_authentication(
            config: &Config,
            authentication: Option<&str>,
        ) -> Result<Self, String> {
            let (chain, key) = identity(config, "tls-cert-file", "tls-key-file")?;
            let tls = ServerConfig::builder_with_provider(provider())
                .with_protocol_versions(&versions(config)?)
                .map_err(|error| error.to_string())?
                .with_client_cert_verifier(client_verifier(config, authentication)?)
                .with_single_cert(chain, key)
                .map_err(|error| mismatch(&error))?;
            Ok(Self(TlsAcceptor::from(Arc::new(tls))))
        }

        /// Encrypts a connection that a client or another server has opened.
        pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<Encrypted> {
            let accepted = tokio::time::timeout(HANDSHAKE_TIMEOUT, self.0.accept(stream)).await?;
            accepted.map(Into::into)
        }
    }

    /// Encrypts the connections that this server opens to other servers.
    pub(crate) struct Connector(Arc<ClientConfig>);

    impl Connector {
        /// Reads the certificates and the key for connections to other servers: those in `tls-client-cert-file` and
        /// `tls-client-key-file`, or else the server's own. An error is a text for the user.
        pub(crate) fn new(config: &Config) -> Result<Self, String> {
            let (chain, key) = match path(config, "tls-client-cert-file") {
                Some(_) => identity(config, "tls-client-cert-file", "tls-client-key-file"),
                None => identity(config, "tls-cert-file", "tls-key-file"),
            }?;
            let provider = provider();
            let roots = Arc::new(authorities(config)?);
            let verifier =
                WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(&provider));
            let verifier = verifier.build().map_err(|_| {
                "connections to other servers need an authority: set tls-ca-cert-file or tls-ca-cert-dir".to_owned()
            })?;
            let tls = ClientConfig::builder_with_provider(provider)
                .with_protocol_versions(&versions(config)?)
                .map_err(|error| error.to_string())?
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(AnyName(verifier)))
                .with_client_auth_cert(chain, key)
                .map_err(|error| mismatch(&error))?;
            Ok(Self(Arc::new(tls)))
        }

        /// Encrypts a connection to the server at `address`.
        pub(crate) async fn connect(
            &self,
            stream: TcpStream,
            address: SocketAddr,
        ) -> io::Result<Encrypted> {
            let connector = TlsConnector::from(Arc::clone(&self.0));
            let name = ServerName::IpAddress(address.ip().into());
            let connecting = connector.connect(name, stream);
            let connected = tokio::time::timeout(HANDSHAKE_TIMEOUT, connecting).await?;
            connected.map(Into::into)
        }
    }

    /// Encrypts a connection to the server at `address`, on which reading and writing blocks.
    pub(crate) fn connect_blocking(
        config: &Config,
        stream: net::TcpStream,
        address: SocketAddr,
    ) -> io::Result<Box<dyn Blocking>> {
        let Connector(tls) = Connector::new(config).map_err(io::Error::other)?;
        let name = ServerName::IpAddress(address.ip().into());
        let session = ClientConnection::new(tls, name).map_err(io::Error::other)?;
        Ok(Box::new(StreamOwned::new(session, stream)))
    }

    /// Checks that a known authority has signed the certificate of another server. As in Redis, the names in the certificate do not
    /// matter: nodes know each other by IP addresses, which certificates seldom contain.
    #[derive(Debug)]
    struct AnyName(Arc<WebPkiServerVerifier>);

    impl ServerCertVerifier for AnyName {
        fn verify_server_cert(
            &self,
            certificate: &CertificateDer<'_>,
            intermediates: &[CertificateDer<'_>],
            name: &ServerName<'_>,
            ocsp_response: &[u8],
            now: UnixTime,
        ) -> Result<ServerCertVerified, Error> {
            let verified =
                self.0
                    .verify_server_cert(certificate, intermediates, name, ocsp_response, now);
            match verified {
                // The verifier checks the name last, when everything else is valid.
                Err(Error::InvalidCertificate(
                    CertificateError::NotValidForName
                    | CertificateError::NotValidForNameContext { .. },
                )) => Ok(ServerCertVerified::assertion()),
                verified => verified,
            }
        }

        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.0
                .verify_tls12_signature(message, certificate, signature)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.0
                .verify_tls13_signature(message, certificate, signature)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.0.supported_verify_schemes()
        }
    }

    /// Reads a certificate chain and its key from the files that two directives name.
    fn identity(
        config: &Config,
        certificate: &str,
        key: &str,
    ) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), String> {
        let chain = certificates(&required(config, certificate)?)?;
        let file = required(config, key)?;
        let key = PrivateKeyDer::from_pem_file(&file).map_err(|error| {
            format!(
                "{}. Encrypted keys are not supported: write a decrypted copy with `openssl pkey -in FILE -out COPY`",
                unreadable(&file, &error)
            )
        })?;
        Ok((chain, key))
    }

    fn mismatch(error: &Error) -> String {
        let text = error.to_string();
        let cure = if text.contains("UnsupportedCertVersion") {
            "the certificate has version 1 of X.509, but version 3 is needed; to get it, give `openssl x509 -req` an `-extfile` with a line \
             such as subjectAltName=DNS:HOST"
        } else {
            "check that the key file belongs to the certificate file"
        };
        format!("{text}; {cure}")
    }

    /// Returns the path in a directive that must be set.
    fn required(config: &Config, name: &str) -> Result<PathBuf, String> {
        path(config, name).ok_or_else(|| {
            format!("TLS needs a certificate with its key: set {name} to a PEM file")
        })
    }

    fn path(config: &Config, name: &str) -> Option<PathBuf> {
        let path = String::from_utf8_lossy(config.text(name));
        (!path.is_empty()).then(|| PathBuf::from(path.as_ref()))
    }

    fn unreadable(file: &Path, error: &pem::Error) -> String {
        format!("cannot read {}: {error}", file.display())
    }

    /// The cryptography of TLS.
    #[allow(
        deprecated,
        reason = "ring has no post-quantum algorithms, but its replacement would add minutes of C to every build"
    )]
    fn provider() -> Arc<CryptoProvider> {
        Arc::new(ring::default_provider())
    }

    fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
        CertificateDer::pem_file_iter(file)
            .and_then(Iterator::collect)
            .map_err(|error| unreadable(file, &error))
    }

    /// Returns the check of the clients' certificates that `authentication`, a value of `tls-auth-clients`, asks for.
    fn client_verifier(
        config: &Config,
        authentication: Option<&str>,
    ) -> Result<Arc<dyn ClientCertVerifier>, String> {
        if authentication == Some("no") {
            return Ok(WebPkiClientVerifier::no_client_auth());
        }
        let roots = Arc::new(authorities(config)?);
        let provider = provider();
        let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider);
        let verifier = match authentication {
            Some("optional") => verifier.allow_unauthenticated(),
            _ => verifier,
        };
        verifier.build().map_err(|_| {
            "clients need a certificate: set tls-ca-cert-file or tls-ca-cert-dir to the authority that signed it, or \
             tls-auth-clients to no"
                .to_owned()
        })
    }

    /// Returns the certificates in `tls-ca-cert-file`, and those in all files of `tls-ca-cert-dir`.
    fn authorities(config: &Config) -> Result<RootCertStore, String> {
        let mut roots = RootCertStore::empty();
        if let Some(file) = path(config, "tls-ca-cert-file") {
            roots.add_parsable_certificates(certificates(&file)?);
        }
        if let Some(folder) = path(config, "tls-ca-cert-dir") {
            let files = fs::read_dir(&folder)
                .map_err(|error| format!("cannot read {}: {error}", folder.display()))?;
            // Such folders also contain files that are no certificates, for example lists of revoked ones.
            let files = files
                .flatten()
                .filter_map(|file| certificates(&file.path()).ok());
            roots.add_parsable_certificates(files.flatten());
        }
        Ok(roots)
    }

    /// Returns the versions of TLS in `tls-protocols`, or all if it is empty.
    fn versions(config: &Config) -> Result<Vec<&'static SupportedProtocolVersion>, String> {
        let names = String::from_utf8_lossy(config.text("tls-protocols")).to_ascii_lowercase();
        let version = |name: &str| match name {
            "tlsv1.3" => Ok(&TLS13),
            "tlsv1.2" => Ok(&TLS12),
            _ => Err(format!(
                "tls-protocols: `{name}` is not supported; use TLSv1.2 and TLSv1.3"
            )),
        };
        match names.trim() {
            "" => Ok(vec![&TLS13, &TLS12]),
            names => names.split_whitespace().map(version).collect(),
        }
    }
}

#[cfg(not(feature = "tls"))]
mod without {
    use std::net::SocketAddr;
    use std::{io, net};

    use tokio::net::TcpStream;

    use super::Blocking;
    use crate::config::Config;

    const MISSING: &str =
        "this server was built without TLS; build it with `cargo build --features tls`";

    /// Stands for a TLS connection in a build without TLS, in which no such connection exists.
    pub(crate) type Encrypted = TcpStream;

    pub(crate) fn socket(stream: &Encrypted) -> &TcpStream {
        stream
    }

    /// Stands for the TLS settings in a build without TLS, in which they cannot be created.
    #[derive(Debug, Clone)]
    pub(crate) struct Acceptor(());

    impl Acceptor {
        pub(crate) fn new(_: &Config) -> Result<Self, String> {
            Err(MISSING.to_owned())
        }

        pub(crate) fn for_nodes(_: &Config) -> Result<Self, String> {
            Err(MISSING.to_owned())
        }

        pub(crate) async fn accept(&self, _: TcpStream) -> io::Result<Encrypted> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    /// Stands for the TLS settings of connections to other servers, like [`Acceptor`].
    pub(crate) struct Connector(());

    impl Connector {
        pub(crate) fn new(_: &Config) -> Result<Self, String> {
            Err(MISSING.to_owned())
        }

        pub(crate) async fn connect(&self, _: TcpStream, _: SocketAddr) -> io::Result<Encrypted> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    pub(crate) fn connect_blocking(
        _: &Config,
        _: net::TcpStream,
        _: SocketAddr,
    ) -> io::Result<Box<dyn Blocking>> {
        Err(io::Error::other(MISSING))
    }
}
