//! Certificates of a nation on one machine.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use mpss_tls::folder::{Folder, write};
use mpss_tls::{CA_DAYS, ProvinceKey, Request, Root, TlsError};

use super::place::{Map, Place};

/// `tls.dir` of all nodes.
pub(crate) fn dir(folder: &Path) -> PathBuf {
    folder.join("tls")
}

/// The file of the root's certificate.
pub(crate) fn root(folder: &Path) -> PathBuf {
    dir(folder).join("root.pem")
}

/// Gives every province a new CA below a new root, whose key is forgotten at once.
pub(crate) fn issue(folder: &Path, map: &Map) -> Result<(), TlsError> {
    let now = jiff::Timestamp::now().as_second();
    let root = Root::generate("Demo", now)?;
    for province in map.places.iter().map(Place::province).collect::<BTreeSet<_>>() {
        let (key, files) = (ProvinceKey::generate(province)?, Folder::new(&dir(folder), province));
        write(&files.key, &key.to_pem())?;
        let answer = root.sign(&Request::from_pem(&key.request()?)?, now, CA_DAYS)?;
        write(&files.answer, &answer.to_pem())?;
        write(&self::root(folder), &answer.root.to_pem())?;
    }
    Ok(())
}
