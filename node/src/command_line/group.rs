//! Client for the nodes of a province, used on one of its machines. The CA key there is the credential.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_api_types::{Client, Request, Response};
use mpss_config::Settings;
use serde_json::Value;

use super::{Failure, client_runtime, told};
use crate::node::NodeTls;

/// A blocking client of all nodes.
pub(super) struct Group {
    /// The URL of each member.
    pub(super) nodes: BTreeMap<u64, String>,
    caller: Client,
    deadline: Duration,
    runtime: tokio::runtime::Runtime,
}

impl Group {
    /// Creates a client without members.
    pub(super) fn client(settings: &Settings) -> Result<Self, Failure> {
        let runtime = client_runtime()?;
        let tls = runtime.block_on(async { NodeTls::open(settings) }).map_err(|error| Failure::usage(told(&error)))?;
        Ok(Self {
            nodes: BTreeMap::new(),
            caller: Client::new("node", tls.link()),
            deadline: settings.door.request_deadline(),
            runtime,
        })
    }

    /// Creates a client and fetches the members from the configured node, or else from an initial member.
    pub(super) fn of(settings: &Settings) -> Result<Self, Failure> {
        let (client, own) = (Self::client(settings)?, format!("http://{}", settings.listen.public));
        let members = |url: &String| {
            let cluster =
                client.look(url, "/v1/cluster").ok().filter(|cluster| cluster["province"] == settings.node.province)?;
            let replicas = cluster["replicas"].as_array().filter(|replicas| !replicas.is_empty())?;
            replicas
                .iter()
                .map(|replica| Some((replica["node"].as_u64()?, replica["http_url"].as_str()?.to_owned())))
                .collect()
        };
        let nodes =
            [&own].into_iter().chain(settings.founders.values().map(|founder| &founder.public_url)).find_map(members);
        let nodes = nodes
            .ok_or_else(|| Failure::check(format!("no node of province {} is reachable", settings.node.province)))?;
        Ok(Self { nodes, ..client })
    }

    /// Sends one `GET`, without retrying.
    pub(super) fn look(&self, url: &str, path: &str) -> Result<Value, Failure> {
        body_of(self.runtime.block_on(self.caller.probe(url, path, self.deadline))?)
    }

    /// Sends a request to a running node, and retries until its outcome is known.
    pub(super) fn send(&self, url: &str, request: &Request) -> Result<Value, Failure> {
        self.look(url, "/healthz")?;
        body_of(self.runtime.block_on(self.caller.send(&[url.to_owned()], request))?)
    }
}

/// Returns the body of a successful response, or else the problem as one line.
pub(super) fn body_of(answer: Response) -> Result<Value, Failure> {
    let field = answer.body["field"].as_str().map(|field| format!("{field}: ")).unwrap_or_default();
    if answer.is_success() {
        Ok(answer.body)
    } else {
        Err(Failure::check(format!("{field}{} ({})", answer.text("detail"), answer.code())))
    }
}
