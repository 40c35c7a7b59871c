//! `mpss ca` and `mpss join`: the files by which nodes and provinces know each other.

use std::path::Path;

use jiff::Timestamp;
use mpss_tls::{Certificate, DAY, TlsError, folder};

use super::arguments::{CaSubcommand, CrlSubcommand};
use super::exit::Failure;
use super::printer::Printer;

pub(super) mod province;
mod root;

/// `mpss ca show` fails for a certificate that has fewer days left.
const SOON_DAYS: i64 = 14;

impl From<TlsError> for Failure {
    fn from(error: TlsError) -> Self {
        Self::usage(error.to_string())
    }
}

/// Carries out `mpss ca`.
pub(super) fn run(subcommand: &CaSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    match subcommand {
        CaSubcommand::Init { nation, root } => root::init(nation, root, printer),
        CaSubcommand::Request { province, dir } => province::request(*province, dir, printer),
        CaSubcommand::Sign { requests, days, yes, root } => root::sign(requests, *days, *yes, root, printer),
        CaSubcommand::Show { file } => show(file, printer),
        CaSubcommand::Revoke { province, since, only, yes, root } => {
            root::revoke(*province, *since, only.as_deref(), *yes, root, printer)
        }
        CaSubcommand::Crl(CrlSubcommand::Import { file, config }) => province::import_list(file, config, printer),
    }
}

fn show(file: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let certificates = folder::read(file, Certificate::all_in)?;
    certificates.iter().for_each(|certificate| describe(certificate, printer));
    match certificates.iter().find(|certificate| certificate.not_after < now() + SOON_DAYS * DAY) {
        Some(ending) => Err(Failure::check(format!("{} is good only until {}", ending.subject, last_day(ending)))),
        None => Ok(()),
    }
}

fn describe(certificate: &Certificate, printer: &mut Printer) {
    let Certificate { subject, issuer, fingerprint, .. } = certificate;
    printer.line(format!("{subject}, by {issuer}, until {}\n  SHA-256 {fingerprint}", last_day(certificate)));
}

/// In UTC.
fn last_day(certificate: &Certificate) -> String {
    let end = Timestamp::from_second(certificate.not_after).unwrap_or(Timestamp::MAX).to_string();
    end.split('T').next().unwrap_or_default().to_owned()
}

fn now() -> i64 {
    Timestamp::now().as_second()
}
