//! `mpss ca rotate`: installs a new CA next to the old one, then revokes the old one. The offline root must sign both
//! steps, so the command runs three times. The files in `next` below `tls.dir` record its progress.

use std::path::Path;

use mpss_config::Settings;
use mpss_domain::ProvinceId;
use mpss_tls::directory::{TlsDir, read, write};
use mpss_tls::{Certificate, RevocationList};

use super::now;
use super::province::{install_everywhere, request, tls_dir_of};
use crate::check::send_revocation_list;
use crate::group::Group;
use crate::secret_files::check_owner;
use crate::{Failure, Printer};

pub(super) fn run(province: ProvinceId, config: &Path, printer: &mut Printer) -> Result<(), Failure> {
    check_owner(config)?;
    let (settings, directory) = tls_dir_of(config)?;
    if province != settings.node.province_id() {
        return Err(Failure::usage(format!(
            "--province {province}: {} belongs to province {}",
            config.display(),
            settings.node.province
        )));
    }
    if !directory.chain.exists() {
        return Err(Failure::usage(
            "nodes with different CAs need the root to trust each other: run mpss ca join first",
        ));
    }
    let dir = directory.key.with_file_name("next");
    let next = TlsDir::new(&dir, province).with_file_keys(directory.file_keys.clone());
    let old = dir.join("old.pem");
    let list = dir.join("revoked.crl");
    if !old.exists() {
        write(&old, &read(&directory.chain, Certificate::all_in)?[0].to_pem())?;
    }
    if !next.chain.exists() {
        request(&next, province, printer)?;
        printer.line(format!(
            "Step 1 of 3. At the root: mpss ca sign {province}.csr. Put the certificate chain at {}, and run this again.",
            next.chain.display()
        ));
        return Ok(());
    }

    let (key, old) = (next.read_key()?.to_pem(), read(&old, Certificate::all_in)?.swap_remove(0));
    // Fail before writing if the province is not running. The second client uses the new key.
    Group::of(&settings)?;
    let mut chain = read(&next.chain, |text| directory.install(text, Some(&key), now()))?;
    let group = Group::of(&settings)?;
    install_everywhere(&group, &chain, Some(&key), printer)?;
    if !list.exists() {
        send_to_provinces(&settings, &chain.revoked, "accept the new CA", printer)?;
        let since = jiff::Timestamp::from_second(now()).unwrap_or_default();
        printer.line(format!(
            "Step 2 of 3: both CAs are valid. Now issue new client certificates to the staff users and channels that have one. Then at the root:\n  mpss ca revoke --province {province} --since {since} --fingerprint {}",
            old.fingerprint
        ));
        printer.line(
            "As MPSS_CA, ca.pem knows only the old CA: use root.pem, or repeat `mpss node install`, which updates it.",
        );
        printer.line(format!("Put its list at {}, and run this again.", list.display()));
        return Ok(());
    }

    chain.adopt_if_newer(&read(&list, |text| RevocationList::from_pem(text, &chain.root))?);
    if !chain.revoked.names(&old) {
        return Err(Failure::usage(format!("{} does not revoke the old CA, {}", list.display(), old.fingerprint)));
    }
    install_everywhere(&group, &chain, None, printer)?;
    send_to_provinces(&settings, &chain.revoked, "refuse the old CA", printer)?;
    std::fs::remove_dir_all(&dir).map_err(|error| Failure::check(format!("{}: {error}", dir.display())))?;
    printer.line(format!("Province {province} has its new CA, and the old one is refused everywhere."));
    Ok(())
}

/// Sends `list` to each node of each other province, using a certificate of the new CA.
fn send_to_provinces(
    settings: &Settings,
    list: &RevocationList,
    effect: &str,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut missing = 0;
    for (province, responses) in send_revocation_list(settings, &list.to_pem())? {
        let done = responses.iter().filter(|done| **done).count();
        printer.line(format!(
            "{} {province}: {done} of {} nodes {effect}",
            if done == responses.len() { '✓' } else { '✗' },
            responses.len()
        ));
        missing += responses.len() - done;
    }
    if missing == 0 {
        Ok(())
    } else {
        Err(Failure::check(format!("{missing} nodes have not confirmed it: run this again")))
    }
}
