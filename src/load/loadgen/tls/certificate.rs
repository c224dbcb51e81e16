//! The few fields of an X.509 certificate (RFC 5280) that rustls does not show.

use ring::digest;
use x509_cert::certificate::{CertificateInner, Raw, Version};
use x509_cert::der::asn1::{AnyRef, ObjectIdentifier};
use x509_cert::der::oid::db::{rfc4519, rfc5280, rfc5912};
use x509_cert::der::{Decode as _, Encode as _, Reader as _, SliceReader};
use x509_cert::ext::pkix::BasicConstraints;
use x509_cert::spki::AlgorithmIdentifierOwned;

/// RFC 3279 has it, but the library's list does not.
const ECDSA_WITH_SHA_1: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.4.1");

#[derive(Debug)]
pub(crate) struct Certificate<'a> {
    whole: &'a [u8],
    /// The part that the issuer has signed, as it was sent: encoding it again could change its bytes.
    pub(super) signed: &'a [u8],
    fields: CertificateInner<Raw>,
}

impl<'a> Certificate<'a> {
    pub(crate) fn parse(whole: &'a [u8]) -> Option<Self> {
        let content = AnyRef::from_der(whole).ok()?.value();
        Some(Self {
            whole,
            signed: SliceReader::new(content).ok()?.tlv_bytes().ok()?,
            fields: CertificateInner::from_der(whole).ok()?,
        })
    }

    pub(super) fn signature(&self) -> &[u8] {
        self.fields.signature().raw_bytes()
    }

    pub(super) fn key(&self) -> &[u8] {
        let key = self.fields.tbs_certificate().subject_public_key_info();
        key.subject_public_key.raw_bytes()
    }

    pub(super) fn has_signature_algorithm(&self, algorithm: &[u8]) -> bool {
        is_algorithm(self.fields.signature_algorithm(), algorithm)
    }

    pub(super) fn has_key_algorithm(&self, algorithm: &[u8]) -> bool {
        let key = self.fields.tbs_certificate().subject_public_key_info();
        is_algorithm(&key.algorithm, algorithm)
    }

    /// Whether its issuer has the name of `other`.
    pub(super) fn names_as_issuer(&self, other: &Self) -> bool {
        self.fields.tbs_certificate().issuer() == other.fields.tbs_certificate().subject()
    }

    pub(super) fn is_version_1(&self) -> bool {
        self.fields.tbs_certificate().version() == Version::V1
    }

    /// Whether the certificate is valid at this time, in seconds since 1970.
    pub(super) fn is_valid_at(&self, seconds: u64) -> bool {
        let period = self.fields.tbs_certificate().validity();
        let [first, last] =
            [period.not_before, period.not_after].map(|time| time.to_unix_duration().as_secs());
        (first..=last).contains(&seconds)
    }

    pub(super) fn has_alternative_names(&self) -> bool {
        let mut extensions = self
            .fields
            .tbs_certificate()
            .extensions()
            .into_iter()
            .flatten();
        extensions.any(|one| one.extn_id == rfc5280::ID_CE_SUBJECT_ALT_NAME)
    }

    /// Whether the certificate is marked as that of an authority, as `openssl req -x509` does by default.
    pub(super) fn is_authority(&self) -> bool {
        let mut constraints = self
            .fields
            .tbs_certificate()
            .filter_extensions::<BasicConstraints>();
        matches!(constraints.next(), Some(Ok((_, constraints))) if constraints.ca)
    }

    /// The common name of the subject. It counts as the host only if the certificate has no alternative names.
    pub(super) fn host(&self) -> Option<&str> {
        let mut attributes = self.fields.tbs_certificate().subject().iter();
        let name = attributes.find(|one| one.oid == rfc4519::COMMON_NAME)?;
        (std::str::from_utf8(name.value.value()).ok()).filter(|_| !self.has_alternative_names())
    }

    /// The hash for the channel binding `tls-server-end-point` (RFC 5929): by the function of the signature, and at least
    /// SHA-256.
    pub(crate) fn binding(&self) -> Option<Vec<u8>> {
        let function = match self.fields.signature_algorithm().oid {
            rfc5912::MD_5_WITH_RSA_ENCRYPTION
            | rfc5912::SHA_1_WITH_RSA_ENCRYPTION
            | rfc5912::SHA_256_WITH_RSA_ENCRYPTION
            | ECDSA_WITH_SHA_1
            | rfc5912::ECDSA_WITH_SHA_256 => &digest::SHA256,
            rfc5912::SHA_384_WITH_RSA_ENCRYPTION | rfc5912::ECDSA_WITH_SHA_384 => &digest::SHA384,
            rfc5912::SHA_512_WITH_RSA_ENCRYPTION | rfc5912::ECDSA_WITH_SHA_512 => &digest::SHA512,
            _ => return None,
        };
        Some(digest::digest(function, self.whole).as_ref().to_vec())
    }
}

/// rustls names an algorithm by the `content` of its encoded identifier, without tag and length.
fn is_algorithm(identifier: &AlgorithmIdentifierOwned, content: &[u8]) -> bool {
    let encoded = identifier.to_der().unwrap_or_default();
    AnyRef::from_der(&encoded).is_ok_and(|whole| whole.value() == content)
}
