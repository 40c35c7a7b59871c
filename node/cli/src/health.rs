//! `mpss node health`: asks the node on this machine, for a container image that has no other HTTP client.

use std::path::PathBuf;
use std::time::Duration;

use mpss_client::{Client, Request, endpoints};
use mpss_config::{LoadedSettings, SealedSettings, local_address};
use mpss_domain::ProvinceId;
use serde::de::DeserializeOwned;

use super::arguments::machine::HealthArguments;
use super::group::{Group, body_of};
use super::nodes_dir::CA_FILE;
use super::settings_file::read_text;
use super::staff::read_settings;
use super::{Failure, Printer, client_runtime};

pub(super) fn run(arguments: &HealthArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    // Container runtimes reserve exit code 2, so every failure has code 1.
    let settings = read_settings(&arguments.config).map_err(|failure| Failure::check(failure.message))?;
    let (request, state) =
        if arguments.ready { (endpoints::readiness(), "ready") } else { (endpoints::health(), "alive") };
    let (node, body) = match settings {
        LoadedSettings::Complete(settings) => {
            let url = format!("http://{}", local_address(settings.listen.public));
            let body = Group::client(&settings).and_then(|client| client.get_once(&url, request));
            (format!("node {} of province {}", settings.node.number, settings.node.province), body)
        }
        LoadedSettings::Sealed(settings) => {
            let [number, province] =
                ["node.number", "node.province"].map(|key| settings.unchecked_value(key).unwrap_or_default());
            (format!("node {number} of province {province}"), get_anonymously(&settings, request))
        }
    };
    let body = body.map_err(|failure| {
        // The link chooses between TLS and plaintext, so the URL's scheme would mislead.
        Failure::check(format!("{node} is not {state}: {}", failure.message.replace("http://", "")))
    })?;
    let role = body.role;
    printer.record("role", role);
    printer.conclude(format!("{node} is {state}, as {role}"));
    Ok(())
}

/// Asks the node without its secrets, so that a failure of the HSM does not make a container look dead.
fn get_anonymously<T: DeserializeOwned>(settings: &SealedSettings, request: Request<T>) -> Result<T, Failure> {
    let address = local_address(value(settings, "listen.public")?);
    let (builder, url) = if value::<String>(settings, "auth.mode")? == "development" {
        (mpss_routing::http::client_builder(), format!("http://{address}"))
    } else {
        let province: ProvinceId = value(settings, "node.province")?;
        let dir: PathBuf = value(settings, "tls.dir")?;
        // After a rotation of the CA, only some of these files have the new one.
        let names = [format!("{province}.pem"), format!("{province}.chain.pem"), CA_FILE.to_owned()];
        let trusted: String = names.iter().filter_map(|name| read_text(&dir.join(name)).ok()).collect();
        mpss_tls::client_of(&format!("https://{address}"), province, &trusted, None)?
    };
    let timeout = Duration::from_millis(value(settings, "http.request_timeout_ms")?);
    // Only a node may send a probe.
    let send =
        async { Client::with_http("health", builder).with_attempt_timeout(timeout).send_once(&url, &request).await };
    body_of(client_runtime()?.block_on(send)?)
}

fn value<T: std::str::FromStr>(settings: &SealedSettings, key: &str) -> Result<T, Failure> {
    let parsed = settings.unchecked_value(key).and_then(|text| text.parse().ok());
    parsed.ok_or_else(|| Failure::check(format!("setting {key} is missing or invalid; see `mpss config check`")))
}
