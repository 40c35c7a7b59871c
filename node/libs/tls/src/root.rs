//! The national root CA, which signs and revokes the CAs of provinces.

use mpss_runtime::Random;
use mpss_runtime::real::OsRandom;
use pkcs8::pkcs5::{pbes2, scrypt};
use pkcs8::{EncryptedPrivateKeyInfoRef, PrivateKeyInfoRef};
use rcgen::{CertificateRevocationListParams, Issuer, KeyIdMethod, KeyPair, PublicKeyData, RevokedCertParams};

use crate::certificate::{self, block, blocks, fingerprint, moment};
use crate::{CaChain, Certificate, DAY, Request, RevocationList, TlsError, province_key};

/// Validity of the root, in days: 15 years.
const ROOT_DAYS: u16 = 5_479;
/// Default validity of a province's CA, in days: 3 years.
pub const CA_DAYS: u16 = 1_095;
const KEY_LABEL: &str = "ENCRYPTED PRIVATE KEY";

/// The root CA with its private key.
pub struct Root {
    /// The content of `root.pem`.
    pub certificate: Certificate,
    /// The newest revocation list.
    pub revoked: RevocationList,
    issuer: Issuer<'static, KeyPair>,
}

impl Root {
    /// Generates a root with an empty revocation list.
    ///
    /// # Errors
    /// Fails only if aws-lc does; it uses the operating system's random generator.
    pub fn generate(nation: &str, now: i64) -> Result<Self, TlsError> {
        let key = certificate::new_key()?;
        let params = certificate::ca_params(&format!("{nation} MPSS root"), now, ROOT_DAYS, 1)?;
        let certificate = Certificate::from_der(params.self_signed(&key).map_err(TlsError::new)?.der())?;
        let issuer = Issuer::new(params, key);
        let revoked = list(&issuer, &certificate, 1, Vec::new(), now)?;
        Ok(Self { certificate, revoked, issuer })
    }

    /// Decrypts the contents of `root.key`.
    ///
    /// # Errors
    /// Fails if the passphrase is wrong or the key does not match `certificate`.
    pub fn unlock(
        certificate: Certificate,
        revoked: RevocationList,
        key: &str,
        passphrase: &str,
    ) -> Result<Self, TlsError> {
        let der = blocks(key, KEY_LABEL)?.swap_remove(0);
        let encrypted = EncryptedPrivateKeyInfoRef::try_from(der.as_slice()).map_err(TlsError::new)?;
        let key = encrypted.decrypt(passphrase).ok().and_then(|key| KeyPair::try_from(key.as_bytes()).ok());
        let key = key.ok_or_else(|| TlsError::new("the passphrase is wrong"))?;
        if fingerprint(&key.subject_public_key_info()) != certificate.fingerprint {
            return Err(TlsError::new("the key belongs to another root"));
        }
        let issuer = Issuer::from_ca_cert_der(&certificate.der, key).map_err(TlsError::new)?;
        Ok(Self { certificate, revoked, issuer })
    }

    /// Returns the contents of `root.key`: PKCS #8, encrypted with scrypt and AES-256. The caller must check the length
    /// of the passphrase.
    ///
    /// # Errors
    /// Fails only if DER encoding fails.
    pub fn encrypted_key(&self, passphrase: &str) -> Result<String, TlsError> {
        let (mut salt, mut iv) = ([0; 16], [0; 16]);
        OsRandom.fill(&mut salt);
        OsRandom.fill(&mut iv);
        // 16 MiB with parallelism 5: OpenSSL rejects keys that need 32 MiB.
        let cost = scrypt::Params::new(14, 8, 5).map_err(TlsError::new)?;
        let scheme = pbes2::Parameters::generate_scrypt_aes256cbc(cost, &salt, iv).map_err(TlsError::new)?;
        let key = PrivateKeyInfoRef::try_from(self.issuer.key().serialized_der()).map_err(TlsError::new)?;
        Ok(block(KEY_LABEL, key.encrypt_with_params(scheme, passphrase).map_err(TlsError::new)?.as_bytes()))
    }

    /// Signs the CA of a province.
    ///
    /// # Errors
    /// Fails if `days` exceeds the root's remaining validity; the error gives both values.
    pub fn sign(&self, request: &Request, now: i64, days: u16) -> Result<CaChain, TlsError> {
        let left = (self.certificate.not_after - now) / DAY;
        if i64::from(days) > left {
            return Err(TlsError::new(format!("a CA of {days} days would outlive the root, which has {left} left")));
        }
        let params = province_key::ca_params(request.province, &request.key, now, days)?;
        let ca = Certificate::from_der(params.signed_by(&request.key, &self.issuer).map_err(TlsError::new)?.der())?;
        Ok(CaChain { ca, root: self.certificate.clone(), revoked: self.revoked.clone() })
    }

    /// Issues the next revocation list, with all previous entries plus `cas`, revoked as of `since`.
    ///
    /// # Errors
    /// Fails unless `now` is before the root's expiry, which is also the list's.
    pub fn revoke(&mut self, cas: &[Certificate], since: i64, now: i64) -> Result<(), TlsError> {
        let mut entries = self.revoked.entries.clone();
        for ca in cas {
            entries.entry(ca.fields().raw_serial().to_vec()).or_insert(since);
        }
        let entries = entries.into_iter().map(|(serial, since)| {
            let revocation_time = moment(since)?;
            Ok(RevokedCertParams {
                serial_number: serial.into(),
                revocation_time,
                reason_code: None,
                invalidity_date: None,
            })
        });
        let entries = entries.collect::<Result<_, TlsError>>()?;
        self.revoked = list(&self.issuer, &self.certificate, self.revoked.number + 1, entries, now)?;
        Ok(())
    }
}

fn list(
    issuer: &Issuer<'_, KeyPair>,
    root: &Certificate,
    number: u64,
    revoked_certs: Vec<RevokedCertParams>,
    now: i64,
) -> Result<RevocationList, TlsError> {
    let params = CertificateRevocationListParams {
        this_update: moment(now)?,
        // The root is offline, so a list that expired earlier would stop all provinces until the next key ceremony.
        next_update: moment(root.not_after)?,
        crl_number: number.into(),
        issuing_distribution_point: None,
        revoked_certs,
        key_identifier_method: KeyIdMethod::Sha256,
    };
    RevocationList::from_der(params.signed_by(issuer).map_err(TlsError::new)?.der(), root)
}
