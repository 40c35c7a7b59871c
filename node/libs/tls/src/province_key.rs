//! A province's CA: its key, its signing request to the root, and the certificates it issues.

use mpss_domain::ProvinceId;
use mpss_runtime::NodeName;
use rcgen::{
    CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType, DnValue, ExtendedKeyUsagePurpose,
    GeneralSubtree, Issuer, KeyPair, KeyUsagePurpose, NameConstraints, PublicKey, PublicKeyData,
};
use rustls::pki_types::{DnsName, PrivateKeyDer};
use zeroize::Zeroizing;

use crate::certificate::{self, domain_of, fingerprint, new_key, province_of};
use crate::{CA_DAYS, Certificate, ClientKind, TlsError};

/// Validity of a node's certificate, in days.
const NODE_DAYS: u16 = 30;

/// The private key of a province's CA (ECDSA P-256). Every node of the province holds it.
pub struct ProvinceKey {
    /// The only province for which the key may issue certificates.
    pub province: ProvinceId,
    key: KeyPair,
}

impl ProvinceKey {
    /// Generates a new key.
    ///
    /// # Errors
    /// Fails only if aws-lc does; it uses the operating system's random generator.
    pub fn generate(province: ProvinceId) -> Result<Self, TlsError> {
        Ok(Self { province, key: new_key()? })
    }

    /// Parses the contents of `44.key`.
    ///
    /// # Errors
    /// Fails if `text` is not an unencrypted private key.
    pub fn from_pem(province: ProvinceId, text: &str) -> Result<Self, TlsError> {
        let key = KeyPair::from_pem(text).map_err(|_| TlsError::new("not a PEM private key"))?;
        Ok(Self { province, key })
    }

    /// Returns the contents of `44.key` (PKCS #8).
    #[must_use]
    pub fn to_pem(&self) -> Zeroizing<String> {
        Zeroizing::new(self.key.serialize_pem())
    }

    /// Returns the SHA-256 of the public key in hex, as in [`Certificate::fingerprint`].
    #[must_use]
    pub fn fingerprint(&self) -> String {
        fingerprint(&self.key.subject_public_key_info())
    }

    /// Returns the contents of `44.csr`: a PKCS #10 request, which proves possession of the key.
    ///
    /// # Errors
    /// Fails only if signing fails in aws-lc.
    pub fn request(&self) -> Result<String, TlsError> {
        let mut params = CertificateParams::default();
        params.distinguished_name = subject(self.province, &self.key);
        params.serialize_request(&self.key).and_then(|request| request.pem()).map_err(TlsError::new)
    }

    /// Returns a self-signed CA certificate. Replicas use it as their trust anchor, so a province runs before the root
    /// has signed its CA and after that signature expires.
    ///
    /// # Errors
    /// Fails only if signing fails in aws-lc.
    pub fn anchor(&self, now: i64) -> Result<Certificate, TlsError> {
        let signed = ca_params(self.province, &self.key, now, CA_DAYS)?.self_signed(&self.key);
        Certificate::from_der(signed.map_err(TlsError::new)?.der())
    }

    /// Issues a node certificate with a new key.
    pub(crate) fn issue_to(&self, node: NodeName, now: i64) -> Result<(Certificate, PrivateKeyDer<'static>), TlsError> {
        let key = new_key()?;
        let uses = [ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let certificate = self.issue(&[node.to_string(), domain_of(self.province)], &uses, &key, (now, NODE_DAYS))?;
        Ok((certificate, PrivateKeyDer::Pkcs8(key.serialize_der().into())))
    }

    /// Issues a client certificate for a staff user or channel, in PEM. It certifies the key in `request` (PKCS #10,
    /// for example from a smart card); without a request, a new key is generated and appended.
    ///
    /// # Errors
    /// Fails if `name` does not form a valid DNS name or the request is malformed.
    pub fn issue_to_client(
        &self,
        kind: ClientKind,
        name: &str,
        request: Option<&str>,
        (now, days): (i64, u16),
    ) -> Result<Zeroizing<String>, TlsError> {
        let (names, uses) = ([format!("{name}{}", kind.suffix(self.province))], [ExtendedKeyUsagePurpose::ClientAuth]);
        DnsName::try_from(names[0].as_str()).map_err(|_| TlsError::new(format!("{} is not a DNS name", names[0])))?;
        if let Some(request) = request {
            let key = CertificateSigningRequestParams::from_pem(request).map_err(TlsError::new)?.public_key;
            return Ok(self.issue(&names, &uses, &key, (now, days))?.to_pem().into());
        }
        let key = new_key()?;
        Ok((self.issue(&names, &uses, &key, (now, days))?.to_pem() + &key.serialize_pem()).into())
    }

    pub(crate) fn issue(
        &self,
        names: &[String],
        uses: &[ExtendedKeyUsagePurpose],
        key: &impl PublicKeyData,
        (now, days): (i64, u16),
    ) -> Result<Certificate, TlsError> {
        let mut params = certificate::params(&names[0], now, days)?;
        params.subject_alt_names = CertificateParams::new(names).map_err(TlsError::new)?.subject_alt_names;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = uses.to_vec();
        let issuer = Issuer::new(ca_params(self.province, &self.key, now, CA_DAYS)?, &self.key);
        Certificate::from_der(params.signed_by(key, &issuer).map_err(TlsError::new)?.der())
    }
}

/// A province's certificate signing request to the root. Only the province and the public key are used.
#[derive(Debug)]
pub struct Request {
    /// The claimed province. Operators verify the claim by comparing the fingerprint by telephone.
    pub province: ProvinceId,
    pub(crate) key: PublicKey,
}

impl Request {
    /// Parses the contents of `44.csr`.
    ///
    /// # Errors
    /// Fails if the request is malformed, is not signed by its own key, or names no province.
    pub fn from_pem(text: &str) -> Result<Self, TlsError> {
        let read = CertificateSigningRequestParams::from_pem(text)
            .map_err(|error| TlsError::new(format!("not a certificate request: {error}")))?;
        let province = match read.params.distinguished_name.get(&DnType::CommonName) {
            Some(DnValue::Utf8String(name)) => province_of(name),
            _ => None,
        };
        let province = province.ok_or_else(|| TlsError::new("its common name must be like 44.mpss.internal"))?;
        Ok(Self { province, key: read.public_key })
    }

    /// Returns the SHA-256 of the public key in hex, as in [`Certificate::fingerprint`].
    #[must_use]
    pub fn fingerprint(&self) -> String {
        fingerprint(&self.key.subject_public_key_info())
    }
}

/// Returns the CA's subject name. It includes the key fingerprint, because a province has two CAs during a rotation.
fn subject(province: ProvinceId, key: &impl PublicKeyData) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationalUnitName, &fingerprint(&key.subject_public_key_info())[..16]);
    name.push(DnType::CommonName, domain_of(province));
    name
}

/// Returns parameters for a CA that is constrained to its province's names and cannot sign further CAs.
pub(crate) fn ca_params(
    province: ProvinceId,
    key: &impl PublicKeyData,
    now: i64,
    days: u16,
) -> Result<CertificateParams, TlsError> {
    let domain = domain_of(province);
    let mut params = certificate::ca_params(&domain, now, days, 0)?;
    params.distinguished_name = subject(province, key);
    params.name_constraints = Some(NameConstraints {
        permitted_subtrees: vec![GeneralSubtree::DnsName(domain)],
        excluded_subtrees: Vec::new(),
    });
    Ok(params)
}
