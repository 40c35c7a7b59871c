//! Client for the nodes of a province, used on one of its machines. The CA key there is the credential.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_client::{Client, Request, Response, endpoints};
use mpss_config::{Settings, local_address};
use mpss_server::node::NodeTls;
use serde::de::DeserializeOwned;

use super::{Failure, client_runtime, error_chain};

/// A blocking client of all nodes.
pub(super) struct Group {
    /// The URL of each member.
    pub(super) nodes: BTreeMap<u64, String>,
    client: Client,
    timeout: Duration,
    runtime: tokio::runtime::Runtime,
}

impl Group {
    /// Creates a client without members.
    pub(super) fn client(settings: &Settings) -> Result<Self, Failure> {
        let runtime = client_runtime()?;
        let tls =
            runtime.block_on(async { NodeTls::open(settings) }).map_err(|error| Failure::usage(error_chain(&error)))?;
        Ok(Self {
            nodes: BTreeMap::new(),
            client: Client::new("node", tls.link()),
            timeout: settings.http.request_timeout(),
            runtime,
        })
    }

    /// Creates a client and fetches the members from the configured node, or else from an initial member.
    pub(super) fn of(settings: &Settings) -> Result<Self, Failure> {
        let (client, own) = (Self::client(settings)?, format!("http://{}", local_address(settings.listen.public)));
        let members = |url: &String| {
            let cluster = client.get_once(url, endpoints::cluster()).ok().filter(|cluster| {
                cluster.province.as_str() == settings.node.province && !cluster.replicas.is_empty()
            })?;
            Some(cluster.replicas.into_iter().map(|replica| (replica.node, replica.http_url)).collect())
        };
        let nodes = [&own]
            .into_iter()
            .chain(settings.initial_members.values().map(|member| &member.public_url))
            .find_map(members);
        let nodes = nodes
            .ok_or_else(|| Failure::check(format!("no node of province {} is reachable", settings.node.province)))?;
        Ok(Self { nodes, ..client })
    }

    /// Creates a client of `link` that runs on virtual time.
    #[cfg(test)]
    pub(super) fn simulated(link: std::sync::Arc<dyn mpss_routing::http::NodeLink>) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("a runtime without sockets");
        Self { nodes: BTreeMap::new(), client: Client::new("test", link), timeout: Duration::from_secs(1), runtime }
    }

    /// Blocks for `duration`.
    pub(super) fn sleep(&self, duration: Duration) {
        self.runtime.block_on(async { tokio::time::sleep(duration).await });
    }

    /// Sends one `GET`, without retrying.
    pub(super) fn get_once<T: DeserializeOwned>(&self, url: &str, request: Request<T>) -> Result<T, Failure> {
        body_of(self.runtime.block_on(self.client.probe(url, request, self.timeout))?)
    }

    /// Sends a request to a running node, and retries until its outcome is known.
    pub(super) fn send<T: DeserializeOwned>(&self, url: &str, request: &Request<T>) -> Result<T, Failure> {
        self.get_once(url, endpoints::health())?;
        body_of(self.runtime.block_on(self.client.send(&[url.to_owned()], request))?)
    }
}

/// Returns the body of a successful response, or else the problem as one line.
pub(super) fn body_of<T: DeserializeOwned>(response: Response) -> Result<T, Failure> {
    let field = response.body["field"].as_str().map(|field| format!("{field}: ")).unwrap_or_default();
    if response.is_success() {
        response.parse().map_err(|error| Failure::check(format!("the node's response cannot be read: {error}")))
    } else if response.code() == "unknown_route" {
        Err(Failure::check(
            "this listener has no such operation (unknown_route); check the URL's port: staff use listen.operator, and \
             channels listen.public",
        ))
    } else {
        Err(Failure::check(format!("{field}{} ({})", response.text("detail"), response.code())))
    }
}
