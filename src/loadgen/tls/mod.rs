//! TLS connections. Without the feature `tls`, using them gives an error message.

#[cfg(feature = "tls")]
pub mod certificate;
#[cfg(feature = "tls")]
mod verifier;

#[cfg(feature = "tls")]
pub use with::{Blocking, Connector, Encrypted, socket, with_rules_of_libpq};
#[cfg(not(feature = "tls"))]
pub use without::{Blocking, Connector, Encrypted, socket};

use std::io;

/// Explains a failed TLS handshake, with advice for the user. Returns `None` if `error` does not come from TLS.
pub(super) fn complaint(error: &io::Error) -> Option<String> {
    #[cfg(feature = "tls")]
    if let Some(cure) = error
        .get_ref()
        .and_then(|cause| with::cure(cause.downcast_ref()?))
    {
        return Some(format!("{error}; {cure}"));
    }
    (error.kind() == io::ErrorKind::InvalidData)
        .then(|| format!("{error}; check the files of the certificates and keys"))
}

#[cfg(feature = "tls")]
mod with {
    use std::fmt;
    use std::io;
    use std::path::Path;
    use std::sync::{Arc, LazyLock};

    use rustls_native_certs::CertificateResult;
    use tokio::net::TcpStream;
    use tokio_rustls::TlsConnector;
    use tokio_rustls::client::TlsStream;
    use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
    use tokio_rustls::rustls::pki_types::pem::PemObject as _;
    use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
    use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
    use tokio_rustls::rustls::{
        AlertDescription, CertificateError, ClientConfig, ClientConnection, Error,
        InconsistentKeys, RootCertStore, StreamOwned,
    };

    use crate::error::LoadError;
    use crate::server_address::Peer;
    use crate::tls::certificate::Certificate;
    use crate::tls::verifier::{Proof, Verifier};
    use cachebench_model::plan::{Authority, Identity, TlsSettings, Verification};

    /// The cryptography of TLS.
    #[allow(
        deprecated,
        reason = "ring has no post-quantum algorithms, but its replacement would add minutes of C to every build"
    )]
    fn provider() -> Arc<CryptoProvider> {
        Arc::new(ring::default_provider())
    }

    pub(super) fn cure(error: &Error) -> Option<&'static str> {
        use CertificateError::{
            Expired, ExpiredContext, NotValidForName, NotValidForNameContext, Other, UnknownIssuer,
        };
        Some(match error {
            Error::InvalidCertificate(UnknownIssuer) => {
                "give the certificate authority that signed the server's certificate, as in rediss://HOST?ca=FILE"
            }
            Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }) => {
                "use a host name from the server's certificate, or set it, as in rediss://HOST?server_name=NAME"
            }
            Error::InvalidCertificate(Expired | ExpiredContext { .. }) => {
                "the server needs a new certificate, unless the clock of this machine is wrong"
            }
            // rustls does not export the type of this cause.
            Error::InvalidCertificate(Other(cause))
                if cause.to_string() == "UnsupportedCertVersion" =>
            {
                "a certificate has version 1 of X.509; give the authority that signed it, as in rediss://HOST?ca=FILE"
            }
            Error::InvalidCertificate(Other(cause)) if cause.to_string() == "CaUsedAsEndEntity" => {
                "if the server's certificate is self-signed, give it as the authority, as in rediss://HOST?ca=FILE"
            }
            Error::AlertReceived(AlertDescription::CertificateExpired) => {
                "the client certificate has expired; use a new one, unless the clock of the server is wrong"
            }
            Error::AlertReceived(AlertDescription::CertificateRequired) => {
                "the server requires a client certificate, as in rediss://HOST?certificate=FILE&key=FILE"
            }
            Error::AlertReceived(AlertDescription::UnknownCA) => {
                "the server does not trust the client certificate; use one from an authority that the server trusts"
            }
            Error::InvalidMessage(_) => "if the port does not use TLS, write `redis://`",
            _ => return None,
        })
    }

    /// A TCP connection that is encrypted with TLS.
    pub type Encrypted = TlsStream<TcpStream>;

    pub fn socket(stream: &Encrypted) -> &TcpStream {
        stream.get_ref().0
    }

    /// A blocking TCP connection that is encrypted with TLS.
    pub type Blocking = StreamOwned<ClientConnection, std::net::TcpStream>;

    /// Creates TLS connections to a server.
    #[derive(Clone)]
    pub struct Connector {
        connector: TlsConnector,
        name: ServerName<'static>,
        /// Whether the user has set the name in the server's certificate. Then this name is used for every node of a
        /// cluster.
        is_name_of_all: bool,
    }

    impl fmt::Debug for Connector {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.debug_struct("Connector")
                .field("name", &self.name)
                .finish_non_exhaustive()
        }
    }

    /// The connector with the rules of libpq for the server's certificate. Without `authority`, any issuer is accepted.
    pub fn with_rules_of_libpq(
        mut tls: Connector,
        authority: Option<&Authority>,
        checks_host: bool,
    ) -> Result<Connector, LoadError> {
        let trusted = authority.map(trusted_certificates).transpose()?;
        let proof = if checks_host { Proof::Host } else { Proof::Key };
        let verifier = Arc::new(Verifier::new(trusted, proof, &provider()));
        let mut config = ClientConfig::clone(tls.connector.config());
        config.dangerous().set_certificate_verifier(verifier);
        tls.connector = TlsConnector::from(Arc::new(config));
        Ok(tls)
    }

    impl Connector {
        /// Creates a connector for `host`. The files in `settings` are read now.
        ///
        /// # Errors
        ///
        /// When a file cannot be read or is invalid, or when the host name is invalid.
        pub fn new(settings: &TlsSettings, host: &str) -> Result<Self, LoadError> {
            let name = match settings.server_name.as_str() {
                "" => host,
                name => name,
            };
            let name = ServerName::try_from(name.to_owned()).map_err(|_| {
                LoadError::Identity(format!(
                    "`{name}` is not a valid host name for TLS; write the name from the server's certificate, as in \
                     rediss://HOST?server_name=cache.example.com"
                ))
            })?;
            let config = Arc::new(config(settings)?);
            Ok(Self {
                connector: TlsConnector::from(config),
                name,
                is_name_of_all: !settings.server_name.is_empty(),
            })
        }

        /// The connector whose connections each make a full handshake, as those of separate programs do.
        pub(crate) fn without_resumption(&self) -> Self {
            let mut config = ClientConfig::clone(self.connector.config());
            config.resumption = tokio_rustls::rustls::client::Resumption::disabled();
            Self {
                connector: TlsConnector::from(Arc::new(config)),
                ..self.clone()
            }
        }

        /// Encrypts a blocking connection to the host of this connector. The handshake takes place when the first bytes
        /// are sent.
        ///
        /// # Errors
        ///
        /// When the settings do not allow a connection to this host.
        pub fn encrypt(&self, stream: std::net::TcpStream) -> io::Result<Blocking> {
            let config = Arc::clone(self.connector.config());
            let connection = ClientConnection::new(config, self.name.clone());
            Ok(StreamOwned::new(
                connection.map_err(io::Error::other)?,
                stream,
            ))
        }

        /// Encrypts a connection to `peer`. The certificate of a cluster node must contain the name announced by its
        /// cluster.
        pub(crate) async fn connect(
            &self,
            stream: TcpStream,
            peer: &Peer,
        ) -> io::Result<Encrypted> {
            let own = match peer {
                Peer::Named { host, .. } if !self.is_name_of_all => {
                    Some(ServerName::try_from(host.to_string()).map_err(io::Error::other)?)
                }
                _ => None,
            };
            let name = own.unwrap_or_else(|| self.name.clone());
            self.connector.connect(name, stream).await
        }
    }

    fn config(settings: &TlsSettings) -> Result<ClientConfig, LoadError> {
        let unusable = |error: Error| {
            let cure = cure(&error).unwrap_or("check that `certificate` and `key` belong together");
            LoadError::Identity(format!("invalid TLS configuration: {error}; {cure}"))
        };
        let builder = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(unusable)?;
        let own = |trusted, proof| Arc::new(Verifier::new(trusted, proof, &provider()));
        let builder = match (settings.verification, &settings.authority) {
            (Verification::Full, Authority::System) => {
                builder.with_root_certificates(authorities()?)
            }
            (Verification::Full, Authority::File(file)) => {
                let proof = match settings.server_name.is_empty() {
                    true => Proof::HostUnlessTrusted,
                    false => Proof::Host,
                };
                builder
                    .dangerous()
                    .with_custom_certificate_verifier(own(Some(certificates(file)?), proof))
            }
            (Verification::None, _) => builder
                .dangerous()
                .with_custom_certificate_verifier(own(None, Proof::Nothing)),
        };
        match &settings.identity {
            Identity::None => Ok(builder.with_no_client_auth()),
            Identity::Files { certificate, key } => {
                let chain = certificates(certificate)?;
                let key =
                    PrivateKeyDer::from_pem_file(key).map_err(|error| unreadable(key, &error))?;
                let identity = SingleCertAndKey::from(certified(chain, key).map_err(unusable)?);
                Ok(builder.with_client_cert_resolver(Arc::new(identity)))
            }
        }
    }

    /// Joins a client certificate and its key. The same function of rustls refuses version 1 of X.509.
    fn certified(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
    ) -> Result<CertifiedKey, Error> {
        let key = provider().key_provider.load_private_key(key)?;
        let own = chain.first().and_then(|first| Certificate::parse(first));
        let own = own.ok_or(CertificateError::BadEncoding)?;
        match key
            .public_key()
            .is_none_or(|public| public.ends_with(own.key))
        {
            true => Ok(CertifiedKey::new(chain, key)),
            false => Err(InconsistentKeys::KeyMismatch.into()),
        }
    }

    /// The certificates of `authority`.
    fn trusted_certificates(
        authority: &Authority,
    ) -> Result<Vec<CertificateDer<'static>>, LoadError> {
        match authority {
            Authority::File(file) => certificates(file),
            Authority::System => system_certificates(),
        }
    }

    fn authorities() -> Result<RootCertStore, LoadError> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(system_certificates()?);
        if roots.is_empty() {
            return Err(LoadError::Identity(
                "no trusted certificate was found; give the certificate authority that signed the server's certificate, as in \
                 rediss://HOST?ca=FILE".to_owned(),
            ));
        }
        Ok(roots)
    }

    /// Returns the certificates in `SSL_CERT_FILE` and `SSL_CERT_DIR` if one of them is set, and otherwise those that the system trusts.
    fn system_certificates() -> Result<Vec<CertificateDer<'static>>, LoadError> {
        // Loading reads hundreds of files, and every connection to a database asks again.
        static LOADED: LazyLock<CertificateResult> =
            LazyLock::new(rustls_native_certs::load_native_certs);
        match LOADED.errors.first().filter(|_| LOADED.certs.is_empty()) {
            Some(error) => Err(LoadError::Identity(format!(
                "cannot read the trusted certificates: {error}; set SSL_CERT_FILE to a readable PEM file, or unset it and SSL_CERT_DIR"
            ))),
            None => Ok(LOADED.certs.clone()),
        }
    }

    fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, LoadError> {
        let read =
            CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        match read {
            Ok(found) if found.is_empty() => Err(LoadError::Identity(format!(
                "{} contains no certificate; it must be a PEM file",
                file.display()
            ))),
            Ok(found) => Ok(found),
            Err(error) => Err(unreadable(file, &error)),
        }
    }

    fn unreadable(file: &Path, error: &dyn fmt::Display) -> LoadError {
        LoadError::Identity(format!(
            "cannot use {}: {error}; it must be a readable PEM file",
            file.display()
        ))
    }
}

#[cfg(not(feature = "tls"))]
mod without {
    use std::io;

    use tokio::net::TcpStream;

    use crate::error::LoadError;
    use crate::server_address::Peer;
    use cachebench_model::plan::TlsSettings;

    /// Stands for a TLS connection in a build without TLS, in which no such connection exists.
    pub type Encrypted = TcpStream;

    pub fn socket(stream: &Encrypted) -> &TcpStream {
        stream
    }

    /// Stands for a blocking TLS connection in a build without TLS.
    pub type Blocking = std::net::TcpStream;

    /// Stands for the TLS settings in a build without TLS, in which they cannot be created.
    #[derive(Debug, Clone)]
    pub enum Connector {}

    impl Connector {
        /// Returns the error that there is no TLS support.
        ///
        /// # Errors
        ///
        /// Always.
        pub fn new(_settings: &TlsSettings, _host: &str) -> Result<Self, LoadError> {
            Err(LoadError::Identity(
                "this cachebench was built without TLS; build it with `cargo build --features tls`"
                    .to_owned(),
            ))
        }

        pub(crate) fn without_resumption(&self) -> Self {
            match *self {}
        }

        /// Cannot be called.
        ///
        /// # Errors
        ///
        /// None, because there is no connector.
        pub fn encrypt(&self, _stream: std::net::TcpStream) -> io::Result<Blocking> {
            match *self {}
        }

        pub(crate) async fn connect(
            &self,
            _stream: TcpStream,
            _peer: &Peer,
        ) -> io::Result<Encrypted> {
            match *self {}
        }
    }
}
