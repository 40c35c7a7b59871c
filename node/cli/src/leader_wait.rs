//! Logs which nodes are missing while this node has no leader.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_client::{Client, endpoints};
use mpss_cluster::Replica;
use mpss_config::Settings;

/// Time without a leader before the first report; longer than an election.
const ELECTION_GRACE: Duration = Duration::from_secs(3);
/// Interval between reports.
const POLL_INTERVAL: Duration = Duration::from_secs(15);
/// Timeout of the request to one node.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs until the node shuts down.
pub(super) async fn explain(client: Client, replica: Replica, settings: Settings) {
    let mut status = replica.watch();
    let mut logged: Vec<String> = Vec::new();
    loop {
        let led = tokio::time::timeout(ELECTION_GRACE, status.wait_for(|status| status.leader.is_some())).await;
        let led = led.map(|status| status.is_ok());
        match led {
            Ok(true) => {
                logged.clear();
                if status.wait_for(|status| status.leader.is_none()).await.is_err() {
                    return;
                }
            }
            Ok(false) => return,
            Err(_) => {
                let others = others(&settings, &status.borrow().clone());
                let probes = others.iter().map(|(node, url)| probe(&client, &settings, *node, url));
                let message: Vec<_> = futures::future::join_all(probes).await.into_iter().flatten().collect();
                if !message.is_empty() && message != logged {
                    tracing::warn!("no leader: {}", message.join("; "));
                }
                logged = message;
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
    }
}

/// Returns the URLs of the other voters, or of the other initial members if the group does not exist yet.
pub(super) fn others(settings: &Settings, status: &mpss_cluster::ReplicaStatus) -> BTreeMap<u64, String> {
    let known = status.voters.iter().map(|(node, member)| (*node, member.http_url.clone()));
    let initial_members = settings
        .initial_members_by_number()
        .into_iter()
        .map(|(node, initial_member)| (node, initial_member.public_url.clone()));
    let all: BTreeMap<u64, String> = if status.voters.is_empty() { initial_members.collect() } else { known.collect() };
    all.into_iter().filter(|(node, _)| *node != settings.node.number).collect()
}

/// Probes a node. Returns why it cannot be the expected member, or `None` if it is.
async fn probe(client: &Client, settings: &Settings, node: u64, url: &str) -> Option<String> {
    // A member's URL has the scheme `http` even if the connection uses TLS.
    let address = url.trim_start_matches("http://");
    let Ok(response) = client.probe(url, endpoints::cluster(), PROBE_TIMEOUT).await else {
        return Some(format!("node {node} at {address} is unreachable"));
    };
    let mpss_client::ClusterResponse { reported_by: own, province, .. } = response.parse().ok()?;
    let is_expected = own == node && province.as_str() == settings.node.province;
    let advice = if own == settings.node.number { ", the number of this node: check node.number" } else { "" };
    (!is_expected)
        .then(|| format!("expected node {node} at {address}, but found node {own} of province {province}{advice}"))
}
