//! `mpss health`: asks the node on this machine, for a container image that has no other HTTP client.

use mpss_client::endpoints;
use mpss_config::local_address;

use super::arguments::machine::HealthArguments;
use super::group::Group;
use super::staff::settings_of;
use super::{Failure, Printer};

pub(super) fn run(arguments: &HealthArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    // Container runtimes reserve exit code 2, so every failure has code 1.
    let settings = settings_of(&arguments.config).map_err(|failure| Failure::check(failure.message))?;
    let (request, state) =
        if arguments.ready { (endpoints::readiness(), "ready") } else { (endpoints::health(), "alive") };
    let node = format!("node {} of province {}", settings.node.number, settings.node.province);
    let url = format!("http://{}", local_address(settings.listen.public));
    let body = Group::client(&settings).and_then(|client| client.get_once(&url, request));
    let body = body.map_err(|failure| {
        // The link chooses between TLS and plaintext, so the URL's scheme would mislead.
        Failure::check(format!("{node} is not {state}: {}", failure.message.replace("http://", "")))
    })?;
    let role = body.role;
    printer.record("role", role);
    printer.conclude(format!("{node} is {state}, as {role}"));
    Ok(())
}
