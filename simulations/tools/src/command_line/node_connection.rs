//! The connection from a simulator to the nodes of `--node-url`.

use std::path::Path;
use std::time::Duration;

use mpss_config::Settings;
use mpss_tls::directory::{TlsDir, read};

use super::arguments::TrustArguments;
use super::{Failure, error_chain};

/// Timeout for a node to respond to [`NodeConnection::probe`].
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The nodes that a simulator calls.
pub(super) struct NodeConnection {
    /// The URLs for [`NodeConnection::http`]. With TLS, their host is the name in the province's certificates.
    pub(super) urls: Vec<String>,
    /// The URLs on the command line.
    given: Vec<String>,
    /// The province and the trusted certificates; `None` without TLS.
    tls: Option<(mpss_domain::ProvinceId, String)>,
}

/// Loads the settings of `--config`.
pub(super) fn load_settings(config: &Path) -> Result<Settings, Failure> {
    mpss_cli::settings_of(config)
}

impl NodeConnection {
    /// Describes the connection to `nodes`, which belong to the province of `settings`.
    pub(super) fn new(nodes: &[String], trust: &TrustArguments, settings: &Settings) -> Result<Self, Failure> {
        let given = nodes.to_vec();
        if !nodes.iter().any(|url| url.starts_with("https://")) {
            return Ok(Self { urls: given.clone(), given, tls: None });
        }
        let origins: Vec<_> = nodes.iter().map(|url| url.rsplit_once(':').map(|(origin, _)| origin)).collect();
        if origins.iter().any(|origin| *origin != origins[0]) {
            return Err(Failure::usage("--node-url: with https, all nodes must be on one host; name only one"));
        }
        let province = settings.node.province_id();
        let path = trust.ca.clone().or_else(|| settings.tls.dir().map(|dir| TlsDir::new(dir, province).chain));
        let path = path.ok_or_else(|| Failure::usage("--node-url: https needs --ca FILE, or tls.dir in --config"))?;
        let ca = read(&path, |text| Ok(text.to_owned()))
            .map_err(|error| Failure::usage(format!("{error}; name the nodes' root.pem with --ca")))?;
        let mut urls = Vec::new();
        for url in nodes {
            urls.push(mpss_tls::client_of(url, province, &ca, None)?.1);
        }
        Ok(Self { urls, given, tls: Some((province, ca)) })
    }

    /// Returns the TLS settings of a client.
    pub(super) fn http(&self) -> Result<reqwest::ClientBuilder, Failure> {
        match &self.tls {
            Some((province, ca)) => Ok(mpss_tls::client_of(&self.given[0], *province, ca, None)?.0.http1_only()),
            None => Ok(reqwest::Client::builder().tls_certs_only([])),
        }
    }

    /// Fails with the cause unless a node responds.
    pub(super) async fn probe(&self) -> Result<(), Failure> {
        let client = self.http()?.no_proxy().timeout(PROBE_TIMEOUT).build();
        let client = client.map_err(|error| Failure::start(error_chain(&error)))?;
        let mut causes = Vec::new();
        for (url, given) in self.urls.iter().zip(&self.given) {
            match client.get(url.as_str()).send().await {
                Ok(_) => return Ok(()),
                Err(error) => causes.push(format!("--node-url {given}: {}", error_chain(&error.without_url()))),
            }
        }
        Err(Failure::start(format!(
            "{}; check that the node runs, that a node with TLS is named with https://, and that --config and --ca \
             belong to its province",
            causes.join("; ")
        )))
    }

    /// Like [`NodeConnection::probe`], but only with TLS. A simulator may start before a node in development mode.
    pub(super) async fn probe_tls(&self) -> Result<(), Failure> {
        if self.tls.is_some() { self.probe().await } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn probe_of_closed_port_names_the_node_and_the_remedy() {
        let urls = vec!["http://127.0.0.1:1".to_owned()];
        let nodes = NodeConnection { given: urls.clone(), urls, tls: None };
        let message = nodes.probe().await.expect_err("no node listens").message;
        assert!(message.starts_with("--node-url http://127.0.0.1:1: ") && message.contains("--ca"), "{message}");
        assert!(nodes.probe_tls().await.is_ok());
    }
}
