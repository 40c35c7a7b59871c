//! The national root: signs the CAs of provinces, and revokes them.

use mpss_runtime::Random;
use mpss_runtime::real::OsRandom;
use pkcs8::pkcs5::{pbes2, scrypt};
use pkcs8::{EncryptedPrivateKeyInfoRef, PrivateKeyInfoRef};
use rcgen::{CertificateRevocationListParams, Issuer, KeyIdMethod, KeyPair, PublicKeyData, RevokedCertParams};

use crate::certificate::{self, block, blocks, fingerprint, moment};
use crate::{Answer, Certificate, DAY, Request, RevocationList, TlsError, province_key};

/// Validity of the root, in days: 15 years.
const ROOT_DAYS: u16 = 5_479;
/// Usual validity of a province's CA, in days: 3 years.
pub const CA_DAYS: u16 = 1_095;
const KEY_LABEL: &str = "ENCRYPTED PRIVATE KEY";

/// The root with its secret key.
pub struct Root {
    /// The content of `root.pem`.
    pub certificate: Certificate,
    /// The newest revocation list.
    pub revoked: RevocationList,
    issuer: Issuer<'static, KeyPair>,
}

impl Root {
    /// A new root that has revoked nothing.
    ///
    /// # Errors
    /// A failure of aws-lc, which draws the key from the operating system.
    pub fn generate(nation: &str, now: i64) -> Result<Self, TlsError> {
        let key = certificate::new_key()?;
        let params = certificate::ca_params(&format!("{nation} MPSS root"), now, ROOT_DAYS, 1)?;
        let certificate = Certificate::from_der(params.self_signed(&key).map_err(TlsError::new)?.der())?;
        let issuer = Issuer::new(params, key);
        let revoked = list(&issuer, &certificate, 1, Vec::new(), now)?;
        Ok(Self { certificate, revoked, issuer })
    }

    /// Decrypts the text of `root.key`.
    ///
    /// # Errors
    /// When the passphrase is wrong, or the key is not that of `certificate`.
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
            return Err(TlsError::new("it is the key of another root"));
        }
        let issuer = Issuer::from_ca_cert_der(&certificate.der, key).map_err(TlsError::new)?;
        Ok(Self { certificate, revoked, issuer })
    }

    /// The text of `root.key`: PKCS #8 under scrypt and AES-256.
    ///
    /// # Errors
    /// A failure of DER encoding. Any passphrase is taken: the caller checks its length.
    pub fn encrypted_key(&self, passphrase: &str) -> Result<String, TlsError> {
        let (mut salt, mut iv) = ([0; 16], [0; 16]);
        OsRandom.fill(&mut salt);
        OsRandom.fill(&mut iv);
        // 16 MiB five times over: openssl reads no key that needs 32 MiB.
        let cost = scrypt::Params::new(14, 8, 5).map_err(TlsError::new)?;
        let scheme = pbes2::Parameters::generate_scrypt_aes256cbc(cost, &salt, iv).map_err(TlsError::new)?;
        let key = PrivateKeyInfoRef::try_from(self.issuer.key().serialized_der()).map_err(TlsError::new)?;
        Ok(block(KEY_LABEL, key.encrypt_with_params(scheme, passphrase).map_err(TlsError::new)?.as_bytes()))
    }

    /// Signs the CA of a province.
    ///
    /// # Errors
    /// Refuses more `days` than the root has left, and names both figures.
    pub fn sign(&self, request: &Request, now: i64, days: u16) -> Result<Answer, TlsError> {
        let left = (self.certificate.not_after - now) / DAY;
        if i64::from(days) > left {
            return Err(TlsError::new(format!("a CA of {days} days would outlive the root, which has {left} left")));
        }
        let params = province_key::ca_params(request.province, &request.key, now, days)?;
        let ca = Certificate::from_der(params.signed_by(&request.key, &self.issuer).map_err(TlsError::new)?.der())?;
        Ok(Answer { ca, root: self.certificate.clone(), revoked: self.revoked.clone() })
    }

    /// Makes the next list: all that was revoked before, and these CAs as of `since`.
    ///
    /// # Errors
    /// A list ends with its root, so `now` has to be before that end.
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
        // The root is offline: a list that expired would stop the nation for want of a ceremony.
        next_update: moment(root.not_after)?,
        crl_number: number.into(),
        issuing_distribution_point: None,
        revoked_certs,
        key_identifier_method: KeyIdMethod::Sha256,
    };
    RevocationList::from_der(params.signed_by(issuer).map_err(TlsError::new)?.der(), root)
}
