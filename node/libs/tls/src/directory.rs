//! The files in `tls.dir`, identical on all nodes of a province: `44.key` and, once it has joined a nation,
//! `44.chain.pem`.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use mpss_config::Partner;
use mpss_domain::{BankName, ProvinceId};
use zeroize::Zeroizing;

use crate::{CaChain, Certificate, FileKeys, ProvinceKey, RevocationList, TlsError};

/// The TLS directory of one province.
#[derive(Debug, Clone)]
pub struct TlsDir {
    province: ProvinceId,
    /// The partners that may have files.
    pub(crate) partners: Vec<Partner>,
    /// The keys that encrypt the private keys.
    pub file_keys: FileKeys,
    /// Path of `44.key`.
    pub key: PathBuf,
    /// Path of `44.chain.pem`.
    pub chain: PathBuf,
}

impl TlsDir {
    /// Computes the file paths without accessing the disk.
    #[must_use]
    pub fn new(dir: &Path, province: ProvinceId) -> Self {
        Self {
            province,
            partners: Partner::ALL.to_vec(),
            file_keys: FileKeys::default(),
            key: dir.join(format!("{province}.key")),
            chain: dir.join(format!("{province}.chain.pem")),
        }
    }

    /// Adds the province's additional banks to the partners that may have files.
    #[must_use]
    pub fn with_banks(mut self, banks: impl Iterator<Item = BankName>) -> Self {
        self.partners.extend(banks.map(Partner::NamedBank));
        self
    }

    /// Sets the keys with which private keys are read and written.
    #[must_use]
    pub fn with_file_keys(self, file_keys: FileKeys) -> Self {
        Self { file_keys, ..self }
    }

    /// Writes the province's CA key.
    ///
    /// # Errors
    /// An I/O error, prefixed with the path.
    pub fn write_key(&self, key: &ProvinceKey) -> Result<(), TlsError> {
        write(&self.key, &self.file_keys.encrypt(&key.to_pem())?)
    }

    /// Returns a path such as `partners/bank.ca.pem`.
    pub(crate) fn partner_file(&self, partner: Partner, kind: &str) -> PathBuf {
        self.key.with_file_name("partners").join(format!("{}.{kind}.pem", partner.name()))
    }

    /// Rejects a CA or client file of an unknown partner. If it were ignored, the system's CAs would stay trusted.
    pub(crate) fn check_partner_files(&self) -> Result<(), TlsError> {
        let names: Vec<_> = self.partners.iter().map(|partner| partner.name()).collect();
        let Ok(entries) = fs::read_dir(self.key.with_file_name("partners")) else { return Ok(()) };
        for entry in entries.flatten() {
            let file = entry.file_name().to_string_lossy().into_owned();
            let partner = file.strip_suffix(".ca.pem").or_else(|| file.strip_suffix(".client.pem"));
            if partner.is_some_and(|partner| names.iter().all(|name| name != partner)) {
                let error = TlsError::new(format!("unknown partner; expected one of {}", names.join(", ")));
                return Err(error.in_file(&entry.path()));
            }
        }
        Ok(())
    }

    /// Reads the province's CA key.
    ///
    /// # Errors
    /// Fails if the file is missing, malformed, or accessible to users other than its owner.
    pub fn read_key(&self) -> Result<ProvinceKey, TlsError> {
        if self.key.try_exists().is_ok_and(|exists| !exists) {
            let message = "the province's key is missing; copy it from another node, or run `mpss node install` again";
            return Err(TlsError::new(message).in_file(&self.key));
        }
        read(&self.key, |text| match fs::metadata(&self.key).map_err(TlsError::new)?.mode() & 0o777 {
            mode if mode & 0o077 == 0 => ProvinceKey::from_pem(self.province, &self.file_keys.decrypt(text)?),
            mode => Err(TlsError::new(format!("must be accessible only to its owner (mode 600, not {mode:o})"))),
        })
    }

    /// Reads the root's bundle. Returns `None` if the province has not joined a nation.
    ///
    /// # Errors
    /// Fails if the file cannot be read or [`CaChain::from_pem`] rejects it.
    pub fn read_chain(&self, key: &ProvinceKey) -> Result<Option<CaChain>, TlsError> {
        let chain_in = |path| read(path, |text| CaChain::from_pem(text, key));
        // After a crash during `install`, the bundle for a new key exists only in the key file.
        self.chain
            .exists()
            .then(|| chain_in(&self.chain).or_else(|error| chain_in(&self.key).map_err(|_| error)))
            .transpose()
    }

    /// Reads the previous CA, whose staff and channel certificates are accepted until it is revoked or expires.
    pub(crate) fn read_previous_ca(&self) -> Option<Certificate> {
        read(&self.key.with_extension("former"), Certificate::all_in).ok()?.pop()
    }

    /// Installs the root's bundle `response` and optionally the `new_key` it was issued for, both in PEM. A newer
    /// installed revocation list is kept.
    ///
    /// # Errors
    /// Fails if the bundle is from another root or for another key, if its CA is revoked or expired, or on an I/O
    /// error.
    pub fn install(&self, response: &str, new_key: Option<&str>, now: i64) -> Result<CaChain, TlsError> {
        let key = new_key.map_or_else(|| self.read_key(), |text| ProvinceKey::from_pem(self.province, text))?;
        let mut response = CaChain::from_pem(response, &key)?;
        let mut former = None;
        // Read the old bundle without checking its key, so that an interrupted key rotation can be repeated.
        if self.chain.exists() {
            let known = read(&self.chain, Certificate::all_in)?;
            if known.last().is_none_or(|root| root.fingerprint != response.root.fingerprint) {
                return Err(TlsError::new(format!("its root differs from that of {}", self.chain.display())));
            }
            response.adopt_if_newer(&read(&self.chain, |text| RevocationList::from_pem(text, &response.root))?);
            former = known.into_iter().next().filter(|ca| ca.fingerprint != response.ca.fingerprint);
        }
        if response.revoked.names(&response.ca) {
            return Err(TlsError::new("its CA is revoked"));
        }
        if response.ca.not_after < now {
            return Err(TlsError::new("its CA has expired"));
        }
        if new_key.is_none() {
            return write(&self.chain, &response.to_pem()).map(|()| response);
        }
        former.map_or(Ok(()), |ca| write(&self.key.with_extension("former"), &ca.to_pem()))?;
        write(&self.key.with_extension("csr"), &key.request()?)?;
        write(&self.key.with_extension("pem"), &key.anchor(now)?.to_pem())?;
        write(&self.key, &Zeroizing::new(format!("{}{}", *self.file_keys.encrypt(&key.to_pem())?, response.to_pem())))?;
        write(&self.chain, &response.to_pem())?;
        self.write_key(&key).map(|()| response)
    }

    /// Stores a revocation list in the bundle if it is newer than the installed one.
    ///
    /// # Errors
    /// Fails if the province has not joined a nation, if the list is not signed by the root, or on an I/O error.
    pub fn import_list(&self, list: &str) -> Result<CaChain, TlsError> {
        let no_root = || TlsError::new(format!("province {} has no root yet: run mpss ca join first", self.province));
        let mut response = self.read_chain(&self.read_key()?)?.ok_or_else(no_root)?;
        let list = RevocationList::from_pem(list, &response.root)?;
        if list.number > response.revoked.number {
            response.revoked = list;
            write(&self.chain, &response.to_pem())?;
        }
        Ok(response)
    }
}

/// Returns the files of the TLS directory `dir` that may hold a private key, including that of a CA rotation.
#[must_use]
pub fn private_key_files(dir: &Path) -> Vec<PathBuf> {
    let entries = [dir.to_owned(), dir.join("partners"), dir.join("next")].into_iter().flat_map(fs::read_dir).flatten();
    let has_key = |name: &str| name == "server.pem" || name.ends_with(".key") || name.ends_with(".client.pem");
    let found = entries.flatten().filter(|entry| entry.file_name().to_str().is_some_and(has_key));
    let mut paths: Vec<PathBuf> = found.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// Reads and parses a file. Byte order marks are removed; a concatenation of files may have several.
///
/// # Errors
/// An I/O error or the error of `parse`, prefixed with the path.
pub fn read<T>(path: &Path, parse: impl FnOnce(&str) -> Result<T, TlsError>) -> Result<T, TlsError> {
    let text = fs::read_to_string(path).map(Zeroizing::new).map_err(TlsError::new);
    text.and_then(|text| parse(&Zeroizing::new(text.replace('\u{feff}', "")))).map_err(|error| error.in_file(path))
}

/// Writes a file atomically and durably with mode 600. When run as root, gives the file to the directory's owner, so
/// that the node's user can read it.
///
/// # Errors
/// An I/O error, prefixed with the path.
pub fn write(path: &Path, text: &str) -> Result<(), TlsError> {
    write_bytes(path, text.as_bytes())
}

/// Like [`write()`], for content that is not text.
///
/// # Errors
/// An I/O error, prefixed with the path.
pub fn write_bytes(path: &Path, bytes: &[u8]) -> Result<(), TlsError> {
    replace(path, bytes, 0o600).map_err(|error| TlsError::new(error).in_file(path))
}

/// Like [`write()`], but with mode 644, for a file without secrets.
///
/// # Errors
/// An I/O error, prefixed with the path.
pub fn write_public(path: &Path, text: &str) -> Result<(), TlsError> {
    replace(path, text.as_bytes(), 0o644).map_err(|error| TlsError::new(error).in_file(path))
}

fn replace(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(dir)?;
    let unfinished = path.with_added_extension("unfinished");
    // Remove any leftover from a crash; `create_new` then ensures that no symbolic link is followed.
    let _ = fs::remove_file(&unfinished);
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(&unfinished)?;
    if file.metadata()?.uid() == 0 {
        std::os::unix::fs::fchown(&file, Some(fs::metadata(dir)?.uid()), None)?;
    }
    file.set_permissions(fs::Permissions::from_mode(mode))?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&unfinished, path)?;
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_of_an_unknown_partner_is_rejected() {
        for (name, is_valid) in [
            ("smsc.ca.pem", true),
            ("sms.ca.pem", false),
            ("icbc.client.pem", false),
            ("bank_icbc.ca.pem", true),
            ("bank_ccb.ca.pem", false),
        ] {
            let dir = tempfile::tempdir().expect("a directory");
            write(&dir.path().join("partners").join(name), "").expect("written");
            let files = TlsDir::new(dir.path(), ProvinceId::new(44).expect("a province"));
            let files = files.with_banks("icbc".parse::<BankName>().into_iter());
            assert_eq!(files.check_partner_files().is_ok(), is_valid, "{name}");
        }
    }
}
