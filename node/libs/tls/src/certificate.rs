//! X.509 certificates: parsing, and the parameters common to all issued certificates.

use std::net::IpAddr;
use std::sync::Arc;

use mpss_domain::ProvinceId;
use mpss_runtime::Random;
use mpss_runtime::node_name::DOMAIN;
use mpss_runtime::real::OsRandom;
use rcgen::{BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, KeyUsagePurpose};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use x509_parser::prelude::{GeneralName, X509Certificate, X509Name};

use crate::{DAY, TlsError};

/// Seconds by which certificates are backdated, to tolerate clock skew of the issuer or verifier.
pub(crate) const BACKDATED: i64 = 2 * DAY;

/// A parsed certificate. Parsing verifies neither its signature nor its validity period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    /// Common name of the subject.
    pub subject: String,
    /// Common name of the issuer.
    pub issuer: String,
    /// Start of the validity period, in seconds since 1970.
    pub not_before: i64,
    /// End of the validity period (inclusive), in seconds since 1970.
    pub not_after: i64,
    /// SHA-256 of the public key, in hex: the same for a key, its request and each of its certificates.
    pub fingerprint: String,
    pub(crate) der: CertificateDer<'static>,
}

impl Certificate {
    /// Parses all certificates in a PEM text.
    ///
    /// # Errors
    /// Fails if there is no certificate or one is malformed.
    pub fn all_in(text: &str) -> Result<Vec<Self>, TlsError> {
        blocks(text, "CERTIFICATE")?.iter().map(|der| Self::from_der(der)).collect()
    }

    pub(crate) fn from_der(der: &[u8]) -> Result<Self, TlsError> {
        // Accept only certificates that a handshake can parse too.
        webpki::anchor_from_trusted_cert(&der.into())
            .map_err(|error| TlsError::new(format!("a certificate is damaged: {error}")))?;
        let (_, read) = x509_parser::parse_x509_certificate(der)
            .map_err(|error| TlsError::new(format!("a certificate is damaged: {error}")))?;
        Ok(Self {
            subject: common_name(read.subject()),
            issuer: common_name(read.issuer()),
            not_before: read.validity().not_before.timestamp(),
            not_after: read.validity().not_after.timestamp(),
            fingerprint: fingerprint(read.public_key().raw),
            der: der.to_vec().into(),
        })
    }

    /// Returns `true` if `digits`, in lower-case hex, begin the SHA-256 of the key or that of the whole certificate, which
    /// OpenSSL and browsers show.
    #[must_use]
    pub fn has_fingerprint(&self, digits: &str) -> bool {
        self.fingerprint.starts_with(digits) || hex::encode(Sha256::digest(&self.der)).starts_with(digits)
    }

    /// Returns the certificate in PEM.
    #[must_use]
    pub fn to_pem(&self) -> String {
        block("CERTIFICATE", &self.der)
    }

    /// Returns `true` if the certificate names `host`: a DNS name, or an IP address with or without brackets.
    #[must_use]
    pub fn is_valid_for(&self, host: &str) -> bool {
        let Ok(name) = rustls::pki_types::ServerName::try_from(host.trim_matches(['[', ']'])) else { return false };
        let parsed = rustls::server::ParsedCertificate::try_from(&self.der);
        parsed.is_ok_and(|parsed| rustls::client::verify_server_name(&parsed, &name).is_ok())
    }

    /// Returns the province if this is a province's CA certificate.
    #[must_use]
    pub fn province(&self) -> Option<ProvinceId> {
        province_of(&self.subject)
    }

    /// Returns the DNS names and IP addresses for which the certificate is issued.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        let fields = self.fields();
        let Ok(Some(extension)) = fields.subject_alternative_name() else { return Vec::new() };
        let mut names = Vec::new();
        for name in &extension.value.general_names {
            match name {
                GeneralName::DNSName(name) => names.push((*name).to_owned()),
                GeneralName::IPAddress(bytes) => {
                    names.extend(<[u8; 4]>::try_from(*bytes).ok().map(|bytes| IpAddr::from(bytes).to_string()));
                    names.extend(<[u8; 16]>::try_from(*bytes).ok().map(|bytes| IpAddr::from(bytes).to_string()));
                }
                _ => {}
            }
        }
        names
    }

    pub(crate) fn fields(&self) -> X509Certificate<'_> {
        x509_parser::parse_x509_certificate(&self.der).expect("read before").1
    }
}

/// Returns a domain such as `44.mpss.internal`: the name constraint of a province's CA, and a name in all its node
/// certificates.
pub(crate) fn domain_of(province: ProvinceId) -> String {
    format!("{province}.{DOMAIN}")
}

pub(crate) fn province_of(domain: &str) -> Option<ProvinceId> {
    domain.strip_suffix(DOMAIN)?.strip_suffix('.')?.parse().ok()
}

pub(crate) fn fingerprint(subject_public_key_info: &[u8]) -> String {
    hex::encode(Sha256::digest(subject_public_key_info))
}

fn common_name(name: &X509Name<'_>) -> String {
    name.iter_common_name().find_map(|name| name.as_str().ok()).unwrap_or_default().to_owned()
}

/// Returns the contents of all PEM blocks with `label`. Fails if there is none.
pub(crate) fn blocks(text: &str, label: &str) -> Result<Vec<Vec<u8>>, TlsError> {
    let all = pem::parse_many(text).map_err(|error| TlsError::new(format!("not a PEM file: {error}")))?;
    let found: Vec<_> = all.into_iter().filter(|block| block.tag() == label).map(pem::Pem::into_contents).collect();
    if found.is_empty() { Err(TlsError::new(format!("no BEGIN {label} block found"))) } else { Ok(found) }
}

pub(crate) fn block(label: &str, der: &[u8]) -> String {
    pem::encode_config(&pem::Pem::new(label, der), pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF))
}

pub(crate) fn moment(seconds: i64) -> Result<OffsetDateTime, TlsError> {
    OffsetDateTime::from_unix_timestamp(seconds).map_err(TlsError::new)
}

/// Returns certificate parameters with a name, a validity period and a random serial number.
pub(crate) fn params(name: &str, now: i64, days: u16) -> Result<CertificateParams, TlsError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = moment(now - BACKDATED)?;
    params.not_after = moment(now + i64::from(days) * DAY)?;
    // A fixed first byte keeps the number positive and its encoded length constant.
    let mut serial = [0x40; 17];
    OsRandom.fill(&mut serial[1..]);
    params.serial_number = Some(serial.to_vec().into());
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}

/// Returns parameters for a CA with a path length constraint of `levels`.
pub(crate) fn ca_params(name: &str, now: i64, days: u16, levels: u8) -> Result<CertificateParams, TlsError> {
    let mut params = params(name, now, days)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(levels));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

/// Generates an ECDSA P-256 key. rcgen defaults to P-384, whose handshakes cost several times as much.
pub(crate) fn new_key() -> Result<rcgen::KeyPair, TlsError> {
    rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(TlsError::new)
}

pub(crate) fn certified(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<Arc<CertifiedKey>, TlsError> {
    CertifiedKey::from_der(chain, key, &rustls::crypto::aws_lc_rs::default_provider())
        .map(Arc::new)
        .map_err(TlsError::new)
}
