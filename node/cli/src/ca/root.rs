//! CA commands that run on the machine with the national root.

use std::path::PathBuf;

use jiff::Timestamp;
use mpss_domain::ProvinceId;
use mpss_secrets::long_password::CHARS_MIN;
use mpss_tls::directory::{read, write};
use mpss_tls::{Certificate, Request, RevocationList, Root};
use zeroize::Zeroizing;

use super::{describe, last_day, now};
use crate::arguments::RootArguments;
use crate::{Failure, Printer};

const CERTIFICATE: &str = "root.pem";
const KEY: &str = "root.key";
const LIST: &str = "revoked.crl";
/// File with every signed CA certificate. Only these can be revoked.
const ISSUED: &str = "issued.pem";

pub(super) fn init(nation: &str, at: &RootArguments, printer: &mut Printer) -> Result<(), Failure> {
    if let Some(there) = [KEY, CERTIFICATE, LIST].map(|name| at.dir.join(name)).iter().find(|path| path.exists()) {
        return Err(Failure::usage(format!("{} already exists; a root is never overwritten", there.display())));
    }
    let first = passphrase(at, "Passphrase of the new root: ")?;
    if first.chars().count() < CHARS_MIN {
        return Err(Failure::usage(format!("the passphrase must have at least {CHARS_MIN} characters")));
    }
    if at.passphrase_file.is_none() && first != passphrase(at, "Repeat it: ")? {
        return Err(Failure::usage("the two passphrases differ"));
    }
    let root = Root::generate(nation, now())?;
    write(&at.dir.join(KEY), &root.encrypted_key(&first)?)?;
    write(&at.dir.join(CERTIFICATE), &root.certificate.to_pem())?;
    write(&at.dir.join(LIST), &root.revoked.to_pem())?;
    describe(&root.certificate, printer);
    let dir = std::path::absolute(&at.dir).unwrap_or_else(|_| at.dir.clone());
    printer.line(format!("{} has the root; {KEY} is secret. Keep an offline copy of the directory.", dir.display()));
    Ok(())
}

pub(super) fn sign(
    files: &[PathBuf],
    days: u16,
    yes: bool,
    at: &RootArguments,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let requests = files.iter().map(|file| read(file, Request::from_pem)).collect::<Result<Vec<_>, _>>()?;
    let (root, mut issued) = unlock(at)?;
    for (file, request) in files.iter().zip(&requests) {
        if issued.iter().any(|ca| ca.fingerprint == request.fingerprint() && root.revoked.names(ca)) {
            let message =
                "its key was revoked; the province must create a new one with mpss ca request, in an empty directory";
            return Err(Failure::usage(format!("{}: {message}", file.display())));
        }
    }
    let mut signed = 0;
    for (file, request) in files.iter().zip(&requests) {
        printer.line(format!(
            "{} {}\n  SHA-256 {}",
            request.province,
            request.province.name_en(),
            request.fingerprint()
        ));
        if !yes && !confirmed("  Has the province read you the same digits? [y/N] ", printer) {
            continue;
        }
        let chain = root.sign(request, now(), days)?;
        // Record the certificate before it is handed out, so that every issued one can be revoked.
        issued.push(chain.ca.clone());
        write(&at.dir.join(ISSUED), &issued.iter().map(Certificate::to_pem).collect::<String>())?;
        let path = file.with_extension("chain.pem");
        write(&path, &chain.to_pem())?;
        printer.line(format!("  {}, until {}", path.display(), last_day(&chain.ca)));
        signed += 1;
    }
    if signed < files.len() {
        return Err(Failure::check(format!("{signed} of {} signed", files.len())));
    }
    let root = &root.certificate.fingerprint[..32];
    printer.line(format!("{signed} signed. In each province: mpss ca join CHAIN --root {root}"));
    Ok(())
}

pub(super) fn revoke(
    province: ProvinceId,
    since: Timestamp,
    only: Option<&str>,
    yes: bool,
    at: &RootArguments,
    printer: &mut Printer,
) -> Result<(), Failure> {
    if since > Timestamp::now() {
        return Err(Failure::usage(format!("--since {since} is in the future; a list takes effect at once")));
    }
    let (mut root, mut cas) = unlock(at)?;
    // A key may have several certificates, and naming one of them revokes all.
    let named = cas.iter().filter(|ca| ca.has_fingerprint(only.unwrap_or_default()));
    let keys: Vec<String> = named.map(|ca| ca.fingerprint.clone()).collect();
    cas.retain(|ca| ca.province() == Some(province) && keys.contains(&ca.fingerprint));
    if cas.is_empty() {
        return Err(Failure::usage(format!("{} has no such CA of province {province}", at.dir.join(ISSUED).display())));
    }
    cas.retain(|ca| !root.revoked.names(ca));
    let list = at.dir.join(LIST);
    if !cas.is_empty() {
        cas.iter().for_each(|ca| describe(ca, printer));
        if !yes && !confirmed("Revoke permanently? [y/N] ", printer) {
            return Err(Failure::check("nothing was revoked"));
        }
        root.revoke(&cas, since.as_second(), now())?;
        write(&list, &root.revoked.to_pem())?;
    }
    let more = cas.len();
    let list = list.display();
    let number = root.revoked.number;
    printer.line(format!("{more} more revoked; {list} is list {number}. On a node of 00, or without the directory on every node: mpss ca crl import {LIST}"));
    Ok(())
}

/// Decrypts the root key. Returns the root and all CA certificates that it has signed.
fn unlock(at: &RootArguments) -> Result<(Root, Vec<Certificate>), Failure> {
    let certificate = read(&at.dir.join(CERTIFICATE), Certificate::all_in)?.swap_remove(0);
    let revoked = read(&at.dir.join(LIST), |text| RevocationList::from_pem(text, &certificate))?;
    let issued = at.dir.join(ISSUED);
    let issued = if issued.exists() { read(&issued, Certificate::all_in)? } else { Vec::new() };
    let passphrase = passphrase(at, "Passphrase of the root: ")?;
    Ok((read(&at.dir.join(KEY), |key| Root::unlock(certificate, revoked, key, &passphrase))?, issued))
}

fn passphrase(at: &RootArguments, prompt: &str) -> Result<Zeroizing<String>, Failure> {
    Ok(Zeroizing::new(match &at.passphrase_file {
        Some(file) => read(file, |text| Ok(text.lines().next().unwrap_or_default().to_owned()))?,
        None => rpassword::prompt_password(prompt).map_err(|error| {
            Failure::usage(format!("no passphrase from a terminal ({error}); use --passphrase-file"))
        })?,
    }))
}

fn confirmed(question: &str, printer: &mut Printer) -> bool {
    printer.text(question);
    printer.flush();
    let mut line = String::new();
    std::io::stdin().read_line(&mut line).is_ok() && matches!(line.trim().to_ascii_lowercase().as_str(), "y" | "yes")
}
