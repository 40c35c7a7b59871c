//! `mpss ca rotate`: installs a new CA next to the old one, then revokes the old one. The offline root must sign both
//! steps, so the command runs three times. The files in `next` below `tls.dir` record its progress.

use std::path::Path;

use mpss_config::Settings;
use mpss_domain::ProvinceId;
use mpss_tls::folder::{Folder, read, write};
use mpss_tls::{Certificate, RevocationList};

use super::now;
use super::province::{folder_of, install_everywhere, request};
use crate::command_line::check::tell_all;
use crate::command_line::group::Group;
use crate::command_line::{Failure, Printer};

pub(super) fn run(province: ProvinceId, config: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let (settings, folder) = folder_of(config)?;
    if province != settings.node.province_id() {
        return Err(Failure::usage(format!(
            "--province {province}: {} belongs to province {}",
            config.display(),
            settings.node.province
        )));
    }
    if !folder.answer.exists() {
        return Err(Failure::usage(
            "nodes with different CAs need the root to trust each other: run mpss join nation first",
        ));
    }
    let dir = folder.key.with_file_name("next");
    let (next, old, list) = (Folder::new(&dir, province), dir.join("old.pem"), dir.join("revoked.crl"));
    if !old.exists() {
        write(&old, &read(&folder.answer, Certificate::all_in)?[0].to_pem())?;
    }
    if !next.answer.exists() {
        request(province, &dir, printer)?;
        printer.line(format!(
            "Step 1 of 3. At the root: mpss ca sign {province}.request. Put the certificate chain at {}, and run this again.",
            next.answer.display()
        ));
        return Ok(());
    }

    let (key, old) = (next.read_key()?.to_pem(), read(&old, Certificate::all_in)?.swap_remove(0));
    // Fail before writing if the province is not running. The second client uses the new key.
    Group::of(&settings)?;
    let mut answer = read(&next.answer, |text| folder.install(text, Some(&key), now()))?;
    let group = Group::of(&settings)?;
    install_everywhere(&group, &answer, Some(&key), printer)?;
    if !list.exists() {
        show_to_provinces(&settings, &answer.revoked, "accept the new CA", printer)?;
        let since = jiff::Timestamp::from_second(now()).unwrap_or_default();
        printer.line(format!(
            "Step 2 of 3: both CAs are valid. Now issue new client certificates to the staff users and channels that have one. Then at the root:\n  mpss ca revoke {province} --since {since} --only {}",
            old.fingerprint
        ));
        printer.line(format!("Put its list at {}, and run this again.", list.display()));
        return Ok(());
    }

    answer.keep_newer(&read(&list, |text| RevocationList::from_pem(text, &answer.root))?);
    if !answer.revoked.names(&old) {
        return Err(Failure::usage(format!("{} does not revoke the old CA, {}", list.display(), old.fingerprint)));
    }
    install_everywhere(&group, &answer, None, printer)?;
    show_to_provinces(&settings, &answer.revoked, "refuse the old CA", printer)?;
    std::fs::remove_dir_all(&dir).map_err(|error| Failure::check(format!("{}: {error}", dir.display())))?;
    printer.line(format!("Province {province} has its new CA, and the old one is refused everywhere."));
    Ok(())
}

/// Sends `list` to each node of each other province, using a certificate of the new CA.
fn show_to_provinces(
    settings: &Settings,
    list: &RevocationList,
    effect: &str,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut missing = 0;
    for (province, answers) in tell_all(settings, &list.to_pem())? {
        let done = answers.iter().filter(|done| **done).count();
        printer.line(format!(
            "{} {province}: {done} of {} nodes {effect}",
            if done == answers.len() { '✓' } else { '✗' },
            answers.len()
        ));
        missing += answers.len() - done;
    }
    if missing == 0 {
        Ok(())
    } else {
        Err(Failure::check(format!("{missing} nodes have not confirmed it: run this again")))
    }
}
