//! The commands of a province: its request to the root, and the files that come back.

use std::path::Path;

use mpss_config::Settings;
use mpss_domain::ProvinceId;
use mpss_tls::folder::{Folder, read, write};
use mpss_tls::{Answer, Certificate, ProvinceKey, RevocationList};

use super::{describe, last_day, now};
use crate::command_line::arguments::JoinSubcommand;
use crate::command_line::{Failure, Printer};

const TAKES_EFFECT: &str = "A running node takes it within a minute, or at SIGHUP.";

/// Writes key and request into `dir`.
pub(crate) fn request(province: ProvinceId, dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let folder = Folder::new(dir, province);
    let age = if folder.key.exists() {
        "kept"
    } else {
        write(&folder.key, &ProvinceKey::generate(province)?.to_pem())?;
        "new"
    };
    let (key, request) = (folder.read_key()?, folder.key.with_extension("request"));
    write(&request, &key.request()?)?;
    // By this callers know the province's nodes while it has no nation.
    write(&folder.key.with_extension("pem"), &key.anchor(jiff::Timestamp::now().as_second())?.to_pem())?;
    printer.line(format!("{} ({age}): the secret key of the province's CA, for all its nodes.", folder.key.display()));
    printer.line(format!("{}: for the national root to sign, if the province is to join others.", request.display()));
    printer.line(format!("  SHA-256 {}", key.fingerprint()));
    Ok(())
}

/// Carries out `mpss join`.
pub(crate) fn join(subcommand: &JoinSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    let JoinSubcommand::Nation { answer: file, root, key: new_key, config } = subcommand;
    let (province, folder) = folder_of(config)?;
    let key = match new_key {
        Some(path) => read(path, |text| ProvinceKey::from_pem(province, text))?,
        None => folder.read_key()?,
    };
    let mut answer = read(file, |text| Answer::from_pem(text, &key))?;
    let refuse = |why: String| Err(Failure::usage(format!("{}: {why}", file.display())));
    if !answer.root.fingerprint.starts_with(root.as_deref().unwrap_or_default()) {
        return refuse(format!("its root is {}, not that of --root", answer.root.fingerprint));
    }
    // Read without its key, so that an exchange of keys that was interrupted can be asked for again.
    if folder.answer.exists() {
        let known = read(&folder.answer, Certificate::all_in)?;
        if known.last().is_none_or(|root| root.fingerprint != answer.root.fingerprint) {
            return refuse(format!("its root is another than that of {}", folder.answer.display()));
        }
        answer.keep_newer(&read(&folder.answer, |text| RevocationList::from_pem(text, &answer.root))?);
    }
    if answer.revoked.names(&answer.ca) {
        return refuse("its CA is revoked".to_owned());
    }
    if answer.ca.not_after < now() {
        return refuse(format!("it ended on {}", last_day(&answer.ca)));
    }
    if new_key.is_some() {
        write(&folder.key.with_extension("request"), &key.request()?)?;
        write(&folder.key, &key.to_pem())?;
    }
    write(&folder.answer, &answer.to_pem())?;
    describe(&answer.ca, printer);
    describe(&answer.root, printer);
    printer.line(format!(
        "{} has the answer and list {}. {TAKES_EFFECT}",
        folder.answer.display(),
        answer.revoked.number
    ));
    Ok(())
}

/// Carries out `mpss ca crl import`.
pub(super) fn import_list(file: &Path, config: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let (province, folder) = folder_of(config)?;
    let Some(mut answer) = folder.read_answer(&folder.read_key()?)? else {
        return Err(Failure::usage(format!("province {province} has no root yet: first mpss join nation")));
    };
    answer.keep_newer(&read(file, |text| RevocationList::from_pem(text, &answer.root))?);
    write(&folder.answer, &answer.to_pem())?;
    printer.line(format!("{} has list {}. {TAKES_EFFECT}", folder.answer.display(), answer.revoked.number));
    if answer.revoked.names(&answer.ca) {
        return Err(Failure::check(
            "it revokes this province's own CA, which its nodes trust until they have a new key",
        ));
    }
    Ok(())
}

fn folder_of(config: &Path) -> Result<(ProvinceId, Folder), Failure> {
    let settings =
        Settings::load(Some(config), std::env::vars()).map_err(|error| Failure::usage(crate::demo::told(&error)))?;
    let dir =
        settings.tls.dir().ok_or_else(|| Failure::usage(format!("{}: setting tls.dir is empty", config.display())))?;
    let province = settings.node.province_id();
    Ok((province, Folder::new(dir, province)))
}
