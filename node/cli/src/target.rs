//! The running node that a command addresses: the one at `--url`, with `MPSS_TOKEN`, or else the one on this machine, with
//! its certificate.

use std::path::Path;
use std::time::Duration;

use mpss_client::{Client, Request, Response};
use mpss_config::Settings;
use mpss_server::node::NodeTls;
use serde::de::DeserializeOwned;

use super::arguments::operation::NodeArguments;
use super::arguments::staff::CredentialArguments;
use super::group::body_of;
use super::secret_files::pepper;
use super::staff::settings_of;
use super::status::check_url;
use super::{Failure, client_runtime, error_chain, staff_link};

/// Timeout of a read that is not retried.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after which a request is not sent again. It covers an election.
const RETRY_TIMEOUT: Duration = Duration::from_secs(5);

/// A blocking client of one node.
pub(super) struct Target {
    pub(super) url: String,
    pub(super) client: Client,
    /// The node's settings; `None` if it was given by URL.
    pub(super) settings: Option<Settings>,
    pub(super) runtime: tokio::runtime::Runtime,
}

impl Target {
    pub(super) fn of(arguments: &NodeArguments) -> Result<Self, Failure> {
        Self::new(arguments.url.as_deref(), &arguments.credentials, &arguments.config)
    }

    /// Creates a client of the node at `url`, or else of the node that `config` describes.
    pub(super) fn new(url: Option<&str>, credentials: &CredentialArguments, config: &Path) -> Result<Self, Failure> {
        let runtime = client_runtime()?;
        if let Some(url) = url {
            check_url(url)?;
            let client = staff_link::client(url, credentials)?;
            return Ok(Self { url: url.trim_end_matches('/').to_owned(), client, settings: None, runtime });
        }
        if config.try_exists().is_ok_and(|exists| !exists) {
            let message = format!("{} does not exist: give --url, or on a node --config", config.display());
            return Err(Failure::usage(message));
        }
        let settings = settings_of(config)?;
        let tls = runtime.block_on(async { NodeTls::open(&settings) });
        let link = tls.map_err(|error| Failure::usage(error_chain(&error)))?.link();
        // Not the node's host name, which may no longer resolve while its container is being stopped.
        let url = format!("http://{}", mpss_config::local_address(settings.listen.public));
        Ok(Self { url, client: Client::new(&pepper()[..32], link), settings: Some(settings), runtime })
    }

    /// Sends a read once, so that a node that is down fails the command at once.
    pub(super) fn read<T: DeserializeOwned>(&self, request: &Request<T>) -> Result<T, Failure> {
        let client = self.client.with_attempt_timeout(READ_TIMEOUT);
        let remedy = if self.settings.is_some() {
            "start the node (systemctl status mpss); if it runs, see `mpss config check`"
        } else {
            "check that the node runs, and that --url or MPSS_URL names its listen.operator"
        };
        let response = self.runtime.block_on(client.send_once(&self.url, request));
        parse(request, response.map_err(|error| Failure::check(format!("{error}; {remedy}")))?)
    }

    /// Sends a request, and retries for a few seconds while its outcome is unknown.
    pub(super) fn call<T: DeserializeOwned>(&self, request: &Request<T>) -> Result<T, Failure> {
        let nodes = std::slice::from_ref(&self.url);
        parse(request, self.runtime.block_on(self.client.send_within(nodes, request, RETRY_TIMEOUT))?)
    }
}

fn parse<T: DeserializeOwned>(request: &Request<T>, response: Response) -> Result<T, Failure> {
    serde_json::from_value(body_of(response)?).map_err(|error| Failure::check(format!("{}: {error}", request.path)))
}
