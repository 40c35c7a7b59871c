//! The groups of `deploy/compose/compose.yaml`, and clients for them.

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use mpss_client::Client;
use mpss_domain::ProvinceId;
use mpss_harness::launcher::poll::{Backoff, try_until_with};

use crate::command_line::{Failure, error_chain, pepper};

/// The national platform.
pub(super) const NATIONAL: GroupPlan = GroupPlan { name: "cn", code: 0 };
/// The province that sells.
pub(super) const SERVING: GroupPlan = GroupPlan { name: "gd", code: 44 };
/// The home province of the visitors.
pub(super) const HOME: GroupPlan = GroupPlan { name: "bj", code: 11 };
/// All groups.
pub(super) const GROUPS: [GroupPlan; 3] = [NATIONAL, SERVING, HOME];
/// The numbers of a group's nodes.
pub(super) const NODES: [u64; 3] = [1, 2, 3];

/// Port of `listen.public`.
pub(super) const PUBLIC: u16 = 8080;
/// Port of `portal.listen`.
pub(super) const PORTAL: u16 = 8083;
/// Port of `listen.sp`.
pub(super) const PARTNERS: u16 = 8084;
/// Port of `listen.operator`.
pub(super) const OPERATOR: u16 = 8085;

/// Timeout for something that the nodes do by themselves, such as an election.
const TIMEOUT: Duration = Duration::from_secs(180);
/// Timeout of one request to one node.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The name and the province of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct GroupPlan {
    /// The prefix of its nodes' host names, and its directory in the volume `admin`.
    pub(super) name: &'static str,
    code: u8,
}

impl GroupPlan {
    pub(super) fn province(self) -> ProvinceId {
        ProvinceId::new(self.code).expect("a province or the national platform")
    }

    /// Returns the host name of a node, which is also its service in Compose.
    pub(super) fn host(self, number: u64) -> String {
        format!("{}-{number}", self.name)
    }

    /// Returns the URL at which the host reaches `port` of node 1. It has no name, because a browser would then insist
    /// on TLS for every other port of `localhost`.
    pub(super) fn published_url(self, port: u16) -> String {
        format!("https://127.0.0.1:2{}1{}", self.province(), port % 10)
    }

    /// Returns the names and roles of the initial users.
    pub(super) fn users(self) -> Vec<(&'static str, &'static str)> {
        let operator = if self == NATIONAL { "operator,national" } else { "operator,reviewer" };
        let mut users = vec![("an", "security,reviewer"), ("bao", "security"), ("mei", operator), ("cai", "finance")];
        if self == SERVING {
            // The makers and checkers of prize pools and reversals.
            users.extend([("jin", "finance"), ("chen", "service_2"), ("su", "service_2")]);
        }
        users
    }

    /// Returns the URLs at which other containers reach `port` of the nodes.
    pub(super) fn urls(self, port: u16) -> Vec<String> {
        NODES.map(|number| format!("https://{}:{port}", self.host(number))).to_vec()
    }
}

/// Clients that trust only one group's `ca.pem`.
pub(super) struct Group {
    pub(super) plan: GroupPlan,
    /// An API client without a credential.
    pub(super) client: Client,
    /// A client for pages.
    pub(super) http: reqwest::Client,
    /// The URL of each node's `listen.public`.
    pub(super) public: Vec<String>,
    /// The URL of each node's `listen.operator`.
    pub(super) operator: Vec<String>,
}

impl Group {
    /// Reads the group's CA from the volume `admin`.
    pub(super) fn open(admin: &Path, plan: GroupPlan) -> Result<Self, Failure> {
        let dir = admin.join(plan.name);
        let failed = |error: reqwest::Error| Failure::start(format!("{}: {}", dir.display(), error_chain(&error)));
        let ca = reqwest::Certificate::from_pem_bundle(read(&dir.join("ca.pem"))?.as_bytes()).map_err(failed)?;
        let builder = || mpss_routing::http::client_builder().tls_certs_only(ca.clone());
        let http = builder().timeout(TIMEOUT).build().map_err(failed)?;
        let client = Client::with_http(&pepper()[..16], builder());
        Ok(Self { plan, client, http, public: plan.urls(PUBLIC), operator: plan.urls(OPERATOR) })
    }

    /// Waits until every node is ready.
    pub(super) async fn wait_until_ready(&self) -> Result<(), Failure> {
        for (number, url) in NODES.into_iter().zip(&self.public) {
            let is_ready = async || {
                let sent = self.http.get(format!("{url}/readyz")).timeout(PROBE_TIMEOUT).send().await;
                sent.and_then(reqwest::Response::error_for_status).map(drop).map_err(|error| error_chain(&error))
            };
            wait_for(&format!("the readiness of {}", self.plan.host(number)), is_ready).await?;
        }
        Ok(())
    }
}

/// Calls `request` until it succeeds. `what` names the awaited result in the error.
pub(super) async fn wait_for<T, E: Display>(
    what: &str,
    request: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T, Failure> {
    let done = Box::pin(try_until_with(Backoff::fixed(Duration::from_millis(250)), what, TIMEOUT, request)).await;
    done.map_err(|reason| Failure::check(format!("{reason}; see `docker compose ps --all` and `docker compose logs`")))
}

/// Reads a file that `mpss simulate compose setup` has written.
pub(super) fn read(path: &Path) -> Result<String, Failure> {
    let text = std::fs::read_to_string(path);
    text.map_err(|error| Failure::start(format!("{}: {error}; run `docker compose up` first", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compose_file_has_every_node_and_publishes_the_printed_ports() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/compose/compose.yaml");
        let compose = std::fs::read_to_string(path).expect("the Compose file");
        for plan in GROUPS {
            let mut expected = NODES.map(|number| format!("{0}-config:/nation/{0}\n", plan.host(number))).to_vec();
            let mapping = |port: u16| format!("{}:{port}", plan.published_url(port).trim_start_matches("https://"));
            expected.extend([PUBLIC, PORTAL, OPERATOR].map(mapping));
            for text in expected {
                assert!(compose.contains(&text), "{text}");
            }
        }
    }
}
