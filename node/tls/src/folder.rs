//! The files below `tls.dir`, the same on all nodes of a province: `44.key` and, once it has joined a nation, `44.answer`.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use mpss_domain::ProvinceId;
use zeroize::Zeroizing;

use crate::{Answer, ProvinceKey, TlsError};

/// The folder of one province.
#[derive(Debug, Clone)]
pub struct Folder {
    province: ProvinceId,
    /// Path of `44.key`.
    pub key: PathBuf,
    /// Path of `44.answer`.
    pub answer: PathBuf,
}

impl Folder {
    /// Reads `server.pem`, when it is there.
    pub(crate) fn read_server(&self) -> Result<Option<std::sync::Arc<rustls::sign::CertifiedKey>>, TlsError> {
        let path = self.key.with_file_name("server.pem");
        path.exists().then(|| read(&path, crate::callers_door::server_certificate)).transpose()
    }

    /// Names the files; touches none.
    #[must_use]
    pub fn new(dir: &Path, province: ProvinceId) -> Self {
        Self { province, key: dir.join(format!("{province}.key")), answer: dir.join(format!("{province}.answer")) }
    }

    /// Reads the key.
    ///
    /// # Errors
    /// When it is missing, damaged, or open to others than its owner.
    pub fn read_key(&self) -> Result<ProvinceKey, TlsError> {
        read(&self.key, |text| match fs::metadata(&self.key).map_err(TlsError::new)?.mode() & 0o777 {
            mode if mode & 0o077 == 0 => ProvinceKey::from_pem(self.province, text),
            mode => Err(TlsError::new(format!("it must be open to its owner alone (mode 600, not {mode:o})"))),
        })
    }

    /// Reads the answer; `None` before the province has joined a nation.
    ///
    /// # Errors
    /// See [`Answer::from_pem`].
    pub fn read_answer(&self, key: &ProvinceKey) -> Result<Option<Answer>, TlsError> {
        self.answer.exists().then(|| read(&self.answer, |text| Answer::from_pem(text, key))).transpose()
    }
}

/// Reads and parses a file.
///
/// # Errors
/// Those of reading and of `parse`, with the path.
pub fn read<T>(path: &Path, parse: impl FnOnce(&str) -> Result<T, TlsError>) -> Result<T, TlsError> {
    let text = fs::read_to_string(path).map(Zeroizing::new).map_err(TlsError::new);
    text.and_then(|text| parse(&text)).map_err(|error| error.in_file(path))
}

/// Writes a file durably and at once, for the owner of its folder alone: root may write for the user that the node runs as.
///
/// # Errors
/// Those of the file system, with the path.
pub fn write(path: &Path, text: &str) -> Result<(), TlsError> {
    replace(path, text).map_err(|error| TlsError::new(error).in_file(path))
}

fn replace(path: &Path, text: &str) -> io::Result<()> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(dir)?;
    let unfinished = path.with_added_extension("unfinished");
    // Left by a crash, if it is there; it is made anew so that no link in its place is followed.
    let _ = fs::remove_file(&unfinished);
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(&unfinished)?;
    if file.metadata()?.uid() == 0 {
        std::os::unix::fs::fchown(&file, Some(fs::metadata(dir)?.uid()), None)?;
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&unfinished, path)?;
    File::open(dir)?.sync_all()
}
