//! `mpss ca`: the certificates by which nodes and provinces authenticate each other.

use jiff::Timestamp;
use mpss_client::endpoints;
use mpss_tls::{Certificate, ClientKind, DAY, TlsError, directory};

use super::arguments::operation::NodeArguments;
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
        CaSubcommand::Init { name, root } => root::init(name, root, printer),
        CaSubcommand::Request { province, dir, config } => {
            province::request_in(dir, *province, config.as_deref(), printer)
        }
        CaSubcommand::Sign { requests, days, yes, root } => root::sign(requests, *days, *yes, root, printer),
        CaSubcommand::Join { chain, root, key, config, json } => {
            printer.set_json(*json);
            province::join(chain, root.as_deref(), key.as_deref(), config, printer)
        }
        CaSubcommand::Show { file, node } => {
            printer.set_json(node.json);
            match file {
                Some(file) => show(&directory::read(file, Certificate::all_in)?, 0, printer),
                // Skip the node's own certificate, which it renews ten days before expiry.
                None => show(&of_node(node)?, 1, printer),
            }
        }
        CaSubcommand::Rotate { province, config } => rotate::run(*province, config, printer),
        CaSubcommand::Server(arguments) => server::run(arguments, printer),
        CaSubcommand::User(arguments) => province::client(ClientKind::Staff, arguments, printer),
        CaSubcommand::Channel(arguments) => province::client(ClientKind::Channel, arguments, printer),
        CaSubcommand::Revoke { province, since, fingerprint, yes, root } => {
            root::revoke(*province, *since, fingerprint.as_deref(), *yes, root, printer)
        }
        CaSubcommand::Crl(CrlSubcommand::Import { file, config }) => province::import_list(file, config, printer),
    }
}

fn of_node(node: &NodeArguments) -> Result<Vec<Certificate>, Failure> {
    let request = endpoints::node_keys();
    let url = node.url.as_deref();
    let body = if url.is_some() && !super::staff_link::token_of(&node.credentials)?.is_empty() {
        OperatorClient::of(&OperatorArguments { url: node.url.clone(), credentials: node.credentials.clone() })?
            .call(&request)?
    } else {
        let settings = settings_of(&node.config)?;
        let own = format!("http://{}", mpss_config::local_address(settings.listen.public));
        Group::client(&settings)?.get_once(url.unwrap_or(&own), request)?
    };
    Certificate::all_in(&body.certificates).map_err(|_| Failure::check("the node has no tls.dir"))
}

fn show(certificates: &[Certificate], self_renewing: usize, printer: &mut Printer) -> Result<(), Failure> {
    certificates.iter().for_each(|certificate| describe(certificate, printer));
    let row = |certificate: &Certificate| {
        let Certificate { subject, issuer, fingerprint, .. } = certificate;
        serde_json::json!({ "subject": subject, "issuer": issuer, "sha256": fingerprint, "valid_until": last_day(certificate) })
    };
    printer.record("certificates", Vec::from_iter(certificates.iter().map(row)));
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
