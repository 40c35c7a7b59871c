//! The CA of a province: its key, its request to the root, and the certificates of its nodes.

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

/// The secret key of a province's CA (ECDSA P-256). Every node of the province has it.
pub struct ProvinceKey {
    /// The one province that it can speak for.
    pub province: ProvinceId,
    key: KeyPair,
}

impl ProvinceKey {
    /// A new key.
    ///
    /// # Errors
    /// A failure of aws-lc, which draws the key from the operating system.
    pub fn generate(province: ProvinceId) -> Result<Self, TlsError> {
        Ok(Self { province, key: new_key()? })
    }

    /// Reads `44.key`.
    ///
    /// # Errors
    /// When it is no unencrypted private key.
    pub fn from_pem(province: ProvinceId, text: &str) -> Result<Self, TlsError> {
        let key = KeyPair::from_pem(text).map_err(|_| TlsError::new("it is no private key in PEM"))?;
        Ok(Self { province, key })
    }

    /// The text of `44.key`: PKCS #8.
    #[must_use]
    pub fn to_pem(&self) -> Zeroizing<String> {
        Zeroizing::new(self.key.serialize_pem())
    }

    /// See [`Certificate::fingerprint`].
    #[must_use]
    pub fn fingerprint(&self) -> String {
        fingerprint(&self.key.subject_public_key_info())
    }

    /// The text of `44.request`: PKCS #10.
    ///
    /// # Errors
    /// A failure of aws-lc in signing; the request proves possession of the key.
    pub fn request(&self) -> Result<String, TlsError> {
        let mut params = CertificateParams::default();
        params.distinguished_name = subject(self.province, &self.key);
        params.serialize_request(&self.key).and_then(|request| request.pem()).map_err(TlsError::new)
    }

    /// The CA signed by itself. Replicas trust each other by it, so a province runs before the root has answered, and
    /// after the answer has expired.
    ///
    /// # Errors
    /// A failure of aws-lc in signing.
    pub fn anchor(&self, now: i64) -> Result<Certificate, TlsError> {
        let signed = ca_params(self.province, &self.key, now, CA_DAYS)?.self_signed(&self.key);
        Certificate::from_der(signed.map_err(TlsError::new)?.der())
    }

    /// A certificate for a node, with a new key.
    pub(crate) fn issue_to(&self, node: NodeName, now: i64) -> Result<(Certificate, PrivateKeyDer<'static>), TlsError> {
        let key = new_key()?;
        let uses = [ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let certificate = self.issue(&[node.to_string(), domain_of(self.province)], &uses, &key, (now, NODE_DAYS))?;
        Ok((certificate, PrivateKeyDer::Pkcs8(key.serialize_der().into())))
    }

    /// The certificate of a person or a channel, in PEM: for the key of `request` (PKCS #10), as a smart card makes it, or
    /// else followed by a new key.
    ///
    /// # Errors
    /// A name that is no DNS label; a damaged request.
    pub fn issue_to_client(
        &self,
        kind: ClientKind,
        name: &str,
        request: Option<&str>,
        (now, days): (i64, u16),
    ) -> Result<Zeroizing<String>, TlsError> {
        let (names, uses) = ([format!("{name}{}", kind.suffix(self.province))], [ExtendedKeyUsagePurpose::ClientAuth]);
        DnsName::try_from(names[0].as_str()).map_err(|_| TlsError::new(format!("{} is no DNS name", names[0])))?;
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

/// A province's request to be signed by the root. Only province and key are taken from it.
#[derive(Debug)]
pub struct Request {
    /// The province that it claims to come from; the fingerprint, compared by telephone, proves it.
    pub province: ProvinceId,
    pub(crate) key: PublicKey,
}

impl Request {
    /// Reads `44.request`.
    ///
    /// # Errors
    /// When it is damaged, not signed by its own key, or names no province.
    pub fn from_pem(text: &str) -> Result<Self, TlsError> {
        let read = CertificateSigningRequestParams::from_pem(text)
            .map_err(|error| TlsError::new(format!("it is no certificate request: {error}")))?;
        let province = match read.params.distinguished_name.get(&DnType::CommonName) {
            Some(DnValue::Utf8String(name)) => province_of(name),
            _ => None,
        };
        let province = province.ok_or_else(|| TlsError::new("its common name must be like 44.mpss.internal"))?;
        Ok(Self { province, key: read.public_key })
    }

    /// See [`Certificate::fingerprint`].
    #[must_use]
    pub fn fingerprint(&self) -> String {
        fingerprint(&self.key.subject_public_key_info())
    }
}

/// Two CAs of a province are in use while one follows the other; the key tells their names apart.
fn subject(province: ProvinceId, key: &impl PublicKeyData) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationalUnitName, &fingerprint(&key.subject_public_key_info())[..16]);
    name.push(DnType::CommonName, domain_of(province));
    name
}

/// A CA that is constrained to the names of its province, and to no further CA.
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
