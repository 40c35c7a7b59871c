//! CA commands that run in a province: its signing request, and the installation of the root's files.

use std::path::{Path, PathBuf};

use mpss_client::endpoints;
use mpss_config::{SEALED_FILE, Settings};
use mpss_domain::ProvinceId;
use mpss_tls::directory::{TlsDir, read, write};
use mpss_tls::{CaChain, Certificate, ClientKind, FileKeys, ProvinceKey};

use super::{describe, now};
use crate::arguments::ClientArguments;
use crate::group::Group;
use crate::secret_files::check_owner;
use crate::staff::settings_of;
use crate::{Failure, Printer};

const TAKES_EFFECT: &str = "A running node loads it within a minute, or on SIGHUP.";

/// Runs `mpss ca request`.
pub(super) fn request_in(
    dir: &Path,
    province: ProvinceId,
    config: Option<&Path>,
    printer: &mut Printer,
) -> Result<(), Failure> {
    if config.is_none() && dir.join("..").join(SEALED_FILE).exists() {
        let message = format!("{} belongs to sealed secrets; name a node's settings with --config", dir.display());
        return Err(Failure::usage(message));
    }
    let file_keys = config.map(settings_of).transpose()?.as_ref().map(FileKeys::of).unwrap_or_default();
    request(&TlsDir::new(dir, province).with_file_keys(file_keys), province, printer)
}

/// Writes the CA key and its signing request to `directory`.
pub(super) fn request(directory: &TlsDir, province: ProvinceId, printer: &mut Printer) -> Result<(), Failure> {
    let age = if directory.key.exists() {
        "existing"
    } else {
        directory.write_key(&ProvinceKey::generate(province)?)?;
        "new"
    };
    let (key, request) = (directory.read_key()?, directory.key.with_extension("csr"));
    write(&request, &key.request()?)?;
    // Callers use this trust anchor until the province joins a nation.
    write(&directory.key.with_extension("pem"), &key.anchor(jiff::Timestamp::now().as_second())?.to_pem())?;
    printer
        .line(format!("{} ({age}): the secret key of the province's CA, for all its nodes.", directory.key.display()));
    printer.line(format!("{}: for the national root to sign, if the province is to join others.", request.display()));
    printer.line(format!("  SHA-256 {}", key.fingerprint()));
    Ok(())
}

/// Runs `mpss ca join`.
pub(crate) fn join(
    file: &Path,
    root: Option<&str>,
    new_key: Option<&Path>,
    config: &Path,
    printer: &mut Printer,
) -> Result<(), Failure> {
    check_owner(config)?;
    let (settings, dir) = tls_dir_of(config)?;
    if let Some(last) = read(file, Certificate::all_in)?.pop()
        && !last.has_fingerprint(root.unwrap_or_default())
    {
        let signer = last.fingerprint;
        return Err(Failure::usage(format!("{}: its root is {signer}, which does not match --root", file.display())));
    }
    let key = new_key
        .map(|path| {
            read(path, |text| ProvinceKey::from_pem(settings.node.province_id(), &dir.file_keys.decrypt(text)?))
        })
        .transpose()?
        .map(|key| key.to_pem());
    let key = key.as_deref().map(String::as_str);
    let chain = read(file, |text| dir.install(text, key, now()))?;
    describe(&chain.ca, printer);
    describe(&chain.root, printer);
    printer.record("ca_sha256", &chain.ca.fingerprint);
    printer.record("root_sha256", &chain.root.fingerprint);
    match Group::of(&settings) {
        Ok(group) => install_everywhere(&group, &chain, key, printer)?,
        Err(reason) => printer.conclude(format!(
            "{} has the certificate chain, but {reason}. Copy the chain to each machine with `mpss node install`, or run this \
             there. {TAKES_EFFECT}",
            dir.chain.display()
        )),
    }
    Ok(())
}

/// Sends the chain and key to each member. The client trusts no revoked CA, so a holder of a stolen key never receives
/// the new one.
pub(super) fn install_everywhere(
    group: &Group,
    chain: &CaChain,
    key: Option<&str>,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let (install, mut done) = (endpoints::install_ca(&chain.to_pem(), key), 0);
    for (number, url) in &group.nodes {
        match group.send(url, &install) {
            Ok(_) => done += 1,
            Err(reason) => printer.line(format!("✗ node {number}: {reason}")),
        }
    }
    let message = format!(
        "{done} of {} nodes have CA {} and revocation list {} active",
        group.nodes.len(),
        &chain.ca.fingerprint[..16],
        chain.revoked.number
    );
    printer.record("installed_nodes", done);
    if done < group.nodes.len() {
        return Err(Failure::check(format!("{message}: run this again, or `mpss ca join` on the other machines")));
    }
    printer.conclude(message);
    Ok(())
}

/// Runs `mpss ca user` and `mpss ca channel`.
pub(super) fn client(kind: ClientKind, arguments: &ClientArguments, printer: &mut Printer) -> Result<(), Failure> {
    let key = tls_dir_of(&arguments.config)?.1.read_key()?;
    let issue = |request: Option<&str>| key.issue_to_client(kind, &arguments.name, request, (now(), arguments.days));
    let text =
        arguments.request.as_ref().map_or_else(|| issue(None), |file| read(file, |request| issue(Some(request))))?;
    let path = PathBuf::from(format!("{}.pem", arguments.name));
    if path.exists() {
        return Err(Failure::usage(format!("{} already exists", path.display())));
    }
    write(&path, &text)?;
    describe(&Certificate::all_in(&text)?[0], printer);
    printer.line(format!(
        "{} has the certificate{}.",
        path.display(),
        if arguments.request.is_none() { " and its secret key" } else { "" }
    ));
    Ok(())
}

/// Runs `mpss ca crl import`.
pub(super) fn import_list(file: &Path, config: &Path, printer: &mut Printer) -> Result<(), Failure> {
    check_owner(config)?;
    let (_, dir) = tls_dir_of(config)?;
    let chain = read(file, |list| dir.import_list(list))?;
    printer.line(format!("{} has list {}. {TAKES_EFFECT}", dir.chain.display(), chain.revoked.number));
    if chain.revoked.names(&chain.ca) {
        return Err(Failure::check(
            "it revokes this province's own CA, which its nodes trust until they have a new key",
        ));
    }
    Ok(())
}

pub(super) fn tls_dir_of(config: &Path) -> Result<(Settings, TlsDir), Failure> {
    let settings = settings_of(config)?;
    let dir =
        settings.tls.dir().ok_or_else(|| Failure::usage(format!("{}: setting tls.dir is empty", config.display())))?;
    let directory = TlsDir::new(dir, settings.node.province_id()).with_file_keys(FileKeys::of(&settings));
    Ok((settings, directory))
}
