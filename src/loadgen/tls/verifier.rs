//! Decides whether a server's certificate is accepted, where the rules of the web do not apply: for a private authority, for
//! `verify: none`, and for PostgreSQL.
//!
//! Like libpq and redis-cli, it accepts a self-signed certificate that is its own authority, version 1 of X.509, and a host in the
//! common name.

use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime,
};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

use super::certificate::Certificate;

/// What the server must prove, besides that a trusted authority has signed its certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Proof {
    /// Not even that it owns the key of its certificate, whose algorithm may be one that rustls lacks.
    Nothing,
    /// It owns the key of its certificate.
    Key,
    /// Also verifies the host name, unless the certificate is itself a trusted one. Only its server has the key of such a certificate,
    /// whereas an authority signs those of other servers and of clients too.
    HostUnlessTrusted,
    /// Also verifies the host name.
    Host,
}

#[derive(Debug)]
pub(super) struct Verifier {
    /// The certificates of the authorities. Without them, any certificate is accepted.
    trusted: Option<Vec<CertificateDer<'static>>>,
    proof: Proof,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    pub(super) fn new(
        trusted: Option<Vec<CertificateDer<'static>>>,
        proof: Proof,
        provider: &CryptoProvider,
    ) -> Self {
        Self {
            trusted,
            proof,
            algorithms: provider.signature_verification_algorithms,
        }
    }

    fn verify_issuer(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        trusted: &[CertificateDer<'static>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let certificate = parse(own)?;
        let is_trusted_itself = trusted.iter().any(|one| one == own);
        if !is_trusted_itself && !certificate.is_version_1 && !certificate.is_authority() {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(trusted.iter().cloned());
            let own = ParsedCertificate::try_from(own)?;
            return verify_server_cert_signed_by_trust_anchor(
                &own,
                &roots,
                intermediates,
                now,
                self.algorithms.all,
            );
        }
        // The others must be signed directly by an authority, because rustls checks no chains for them.
        let has_signed = |issuer: Certificate<'_>| {
            let algorithms = self.algorithms.all.iter().copied();
            let algorithms = algorithms
                .filter(|one| *one.signature_alg_id() == *certificate.signature_algorithm);
            issuer.subject == certificate.issuer
                && is_signed(
                    &issuer,
                    algorithms,
                    certificate.signed,
                    certificate.signature,
                )
        };
        let mut issuers = trusted.iter().filter_map(|one| Certificate::parse(one));
        if !is_trusted_itself && !issuers.any(has_signed) {
            return Err(CertificateError::UnknownIssuer.into());
        }
        match certificate.is_valid_at(now.as_secs()) {
            true => Ok(()),
            false => Err(CertificateError::Expired.into()),
        }
    }

    /// Checks that the server owns the key of its certificate. `count` limits the algorithms that the scheme may stand for.
    fn verify_handshake(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
        count: usize,
    ) -> Result<HandshakeSignatureValid, Error> {
        if self.proof == Proof::Nothing {
            return Ok(HandshakeSignatureValid::assertion());
        }
        let schemes = self.algorithms.mapping.iter();
        let schemes = schemes.filter(|(scheme, _)| *scheme == signature.scheme);
        let algorithms = schemes.flat_map(|(_, all)| all.iter().copied()).take(count);
        match is_signed(&parse(own)?, algorithms, message, signature.signature()) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }
}

fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Result<Certificate<'a>, Error> {
    Certificate::parse(certificate).ok_or(CertificateError::BadEncoding.into())
}

/// Whether `signer` has signed `message` with one of the algorithms.
fn is_signed(
    signer: &Certificate<'_>,
    algorithms: impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let mut algorithms = algorithms.filter(|one| *one.public_key_alg_id() == *signer.key_algorithm);
    algorithms.any(|one| one.verify_signature(signer.key, message, signature).is_ok())
}

fn verify_host(own: &CertificateDer<'_>, host: &ServerName<'_>) -> Result<(), Error> {
    let Some(name) = parse(own)?.host() else {
        return verify_server_name(&ParsedCertificate::try_from(own)?, host);
    };
    let text = host.to_str();
    let (name, text) = match (name.strip_prefix("*."), text.split_once('.'), host) {
        (Some(domain), Some((_, rest)), ServerName::DnsName(_)) => (domain, rest),
        _ => (name, &*text),
    };
    match name.eq_ignore_ascii_case(text) {
        true => Ok(()),
        false => Err(CertificateError::NotValidForName.into()),
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(trusted) = &self.trusted {
            self.verify_issuer(own, intermediates, trusted, now)?;
        }
        let is_trusted_itself = self.trusted.iter().flatten().any(|one| one == own);
        let checks_host = match self.proof {
            Proof::Nothing | Proof::Key => false,
            Proof::HostUnlessTrusted => !is_trusted_itself,
            Proof::Host => true,
        };
        if checks_host {
            verify_host(own, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify_handshake(message, own, signature, usize::MAX)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        use SignatureScheme::{RSA_PKCS1_SHA256, RSA_PKCS1_SHA384, RSA_PKCS1_SHA512};
        // TLS 1.3 forbids the old padding of RSA, and each of its schemes has a single curve.
        let is_old =
            [RSA_PKCS1_SHA256, RSA_PKCS1_SHA384, RSA_PKCS1_SHA512].contains(&signature.scheme);
        self.verify_handshake(message, own, signature, usize::from(!is_old))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.algorithms.supported_schemes();
        if self.proof == Proof::Nothing {
            schemes.extend([
                SignatureScheme::ECDSA_NISTP521_SHA512,
                SignatureScheme::ED448,
            ]);
        }
        schemes
    }
}
