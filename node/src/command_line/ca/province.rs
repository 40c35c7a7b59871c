//! CA commands that run in a province: its signing request, and the installation of the root's files.

use std::path::{Path, PathBuf};

use mpss_api_types::Request;
use mpss_config::Settings;
use mpss_domain::ProvinceId;
use mpss_tls::folder::{Folder, read, write};
use mpss_tls::{Answer, Certificate, ClientKind, ProvinceKey};

use super::{describe, now};
use crate::command_line::arguments::ClientArguments;
use crate::command_line::group::Group;
use crate::command_line::staff::settings_of;
use crate::command_line::{Failure, Printer};

const TAKES_EFFECT: &str = "A running node loads it within a minute, or on SIGHUP.";

/// Writes the CA key and its signing request to `dir`.
pub(crate) fn request(province: ProvinceId, dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let folder = Folder::new(dir, province);
    let age = if folder.key.exists() {
        "existing"
    } else {
        write(&folder.key, &ProvinceKey::generate(province)?.to_pem())?;
        "new"
    };
    let (key, request) = (folder.read_key()?, folder.key.with_extension("request"));
    write(&request, &key.request()?)?;
    // Callers use this trust anchor until the province joins a nation.
    write(&folder.key.with_extension("pem"), &key.anchor(jiff::Timestamp::now().as_second())?.to_pem())?;
    printer.line(format!("{} ({age}): the secret key of the province's CA, for all its nodes.", folder.key.display()));
    printer.line(format!("{}: for the national root to sign, if the province is to join others.", request.display()));
    printer.line(format!("  SHA-256 {}", key.fingerprint()));
    Ok(())
}

/// Runs `mpss join nation`.
pub(crate) fn join(
    file: &Path,
    root: Option<&str>,
    new_key: Option<&Path>,
    config: &Path,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let (settings, folder) = folder_of(config)?;
    let signer = read(file, Certificate::all_in)?.pop().map(|last| last.fingerprint).unwrap_or_default();
    if !signer.starts_with(root.unwrap_or_default()) {
        return Err(Failure::usage(format!("{}: its root is {signer}, which does not match --root", file.display())));
    }
    let key = new_key
        .map(|path| read(path, |text| ProvinceKey::from_pem(settings.node.province_id(), text)))
        .transpose()?
        .map(|key| key.to_pem());
    let key = key.as_deref().map(String::as_str);
    let answer = read(file, |text| folder.install(text, key, now()))?;
    describe(&answer.ca, printer);
    describe(&answer.root, printer);
    match Group::of(&settings) {
        Ok(group) => install_everywhere(&group, &answer, key, printer)?,
        Err(why) => printer.line(format!(
            "{} has the certificate chain, but {why}: run this on each machine. {TAKES_EFFECT}",
            folder.answer.display()
        )),
    }
    Ok(())
}

/// Sends the chain and key to each member. The client trusts no revoked CA, so a holder of a stolen key never receives
/// the new one.
pub(super) fn install_everywhere(
    group: &Group,
    answer: &Answer,
    key: Option<&str>,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let (body, mut done) = (serde_json::json!({ "answer": answer.to_pem(), "key": key }), 0);
    for (number, url) in &group.nodes {
        match group.send(url, &Request::put("/v1/cluster/ca", &body)) {
            Ok(_) => done += 1,
            Err(why) => printer.line(format!("✗ node {number}: {why}")),
        }
    }
    let told = format!(
        "{done} of {} nodes have CA {} and revocation list {} active",
        group.nodes.len(),
        &answer.ca.fingerprint[..16],
        answer.revoked.number
    );
    if done < group.nodes.len() {
        return Err(Failure::check(format!("{told}: run this again, or `mpss join nation` on the other machines")));
    }
    printer.line(told);
    Ok(())
}

/// Runs `mpss ca person` and `mpss ca channel`.
pub(super) fn client(kind: ClientKind, ask: &ClientArguments, printer: &mut Printer) -> Result<(), Failure> {
    let key = folder_of(&ask.config)?.1.read_key()?;
    let issue = |request: Option<&str>| key.issue_to_client(kind, &ask.name, request, (now(), ask.days));
    let text = ask.request.as_ref().map_or_else(|| issue(None), |file| read(file, |request| issue(Some(request))))?;
    let path = PathBuf::from(format!("{}.pem", ask.name));
    if path.exists() {
        return Err(Failure::usage(format!("{} already exists", path.display())));
    }
    write(&path, &text)?;
    describe(&Certificate::all_in(&text)?[0], printer);
    printer.line(format!(
        "{} has the certificate{}.",
        path.display(),
        if ask.request.is_none() { " and its secret key" } else { "" }
    ));
    Ok(())
}

/// Runs `mpss ca crl import`.
pub(super) fn import_list(file: &Path, config: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let (_, folder) = folder_of(config)?;
    let answer = read(file, |list| folder.import_list(list))?;
    printer.line(format!("{} has list {}. {TAKES_EFFECT}", folder.answer.display(), answer.revoked.number));
    if answer.revoked.names(&answer.ca) {
        return Err(Failure::check(
            "it revokes this province's own CA, which its nodes trust until they have a new key",
        ));
    }
    Ok(())
}

pub(super) fn folder_of(config: &Path) -> Result<(Settings, Folder), Failure> {
    let settings = settings_of(config)?;
    let dir =
        settings.tls.dir().ok_or_else(|| Failure::usage(format!("{}: setting tls.dir is empty", config.display())))?;
    let folder = Folder::new(dir, settings.node.province_id());
    Ok((settings, folder))
}
