//! `mpss ca` and `mpss join`: the certificates by which nodes and provinces authenticate each other.

use std::path::Path;

use jiff::Timestamp;
use mpss_client::endpoints;
use mpss_tls::{Certificate, ClientKind, DAY, TlsError, directory};

use super::arguments::staff::OperatorArguments;
use super::arguments::{CaSubcommand, CrlSubcommand};
use super::exit::Failure;
use super::group::Group;
use super::printer::Printer;
use super::staff::{OperatorClient, settings_of};

pub(super) mod province;
mod root;
mod rotate;
mod server;

/// `mpss ca show` fails for a certificate that expires within this many days.
const EXPIRY_WARNING_DAYS: i64 = 14;

impl From<TlsError> for Failure {
    fn from(error: TlsError) -> Self {
        Self::usage(error.to_string())
    }
}

/// Runs `mpss ca`.
pub(super) fn run(subcommand: &CaSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    match subcommand {
        CaSubcommand::Init { nation, root } => root::init(nation, root, printer),
        CaSubcommand::Request { province, dir, config } => {
            province::request_in(dir, *province, config.as_deref(), printer)
        }
        CaSubcommand::Sign { requests, days, yes, root } => root::sign(requests, *days, *yes, root, printer),
        CaSubcommand::Show { file: Some(file), .. } => show(&directory::read(file, Certificate::all_in)?, 0, printer),
        // Skip the node's own certificate, which it renews ten days before expiry.
        CaSubcommand::Show { file: None, node, config } => show(&of_node(node.as_deref(), config)?, 1, printer),
        CaSubcommand::Rotate { province, config } => rotate::run(*province, config, printer),
        CaSubcommand::Server(arguments) => server::run(arguments, printer),
        CaSubcommand::User(arguments) => province::client(ClientKind::Staff, arguments, printer),
        CaSubcommand::Channel(arguments) => province::client(ClientKind::Channel, arguments, printer),
        CaSubcommand::Revoke { province, since, only, yes, root } => {
            root::revoke(*province, *since, only.as_deref(), *yes, root, printer)
        }
        CaSubcommand::Crl(CrlSubcommand::Import { file, config }) => province::import_list(file, config, printer),
    }
}

fn of_node(url: Option<&str>, config: &Path) -> Result<Vec<Certificate>, Failure> {
    let request = endpoints::node_keys();
    let body = if url.is_some() && std::env::var_os("MPSS_TOKEN").is_some() {
        OperatorClient::of(&OperatorArguments { url: url.map(str::to_owned) })?.call(&request)?
    } else {
        let settings = settings_of(config)?;
        let own = format!("http://{}", mpss_config::local_address(settings.listen.public));
        Group::client(&settings)?.get_once(url.unwrap_or(&own), request)?
    };
    Certificate::all_in(&body.certificates).map_err(|_| Failure::check("the node has no tls.dir"))
}

fn show(certificates: &[Certificate], self_renewing: usize, printer: &mut Printer) -> Result<(), Failure> {
    certificates.iter().for_each(|certificate| describe(certificate, printer));
    match certificates
        .iter()
        .skip(self_renewing)
        .find(|certificate| certificate.not_after < now() + EXPIRY_WARNING_DAYS * DAY)
    {
        Some(ending) => Err(Failure::check(format!("{} is valid only until {}", ending.subject, last_day(ending)))),
        None => Ok(()),
    }
}

fn describe(certificate: &Certificate, printer: &mut Printer) {
    let Certificate { subject, issuer, fingerprint, .. } = certificate;
    printer
        .line(format!("{subject}, issued by {issuer}, valid until {}\n  SHA-256 {fingerprint}", last_day(certificate)));
}

/// Returns the expiry date in UTC.
fn last_day(certificate: &Certificate) -> String {
    let end = Timestamp::from_second(certificate.not_after).unwrap_or(Timestamp::MAX).to_string();
    end.split('T').next().unwrap_or_default().to_owned()
}

/// Returns the time in seconds since 1970.
pub(super) fn now() -> i64 {
    Timestamp::now().as_second()
}
