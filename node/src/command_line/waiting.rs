//! Says in the log for whom a node waits that has no leader.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_api_types::Client;
use mpss_cluster::Replica;
use mpss_config::Settings;

/// Without a leader for so long: an election takes less.
const PATIENCE: Duration = Duration::from_secs(3);
/// Between two looks at the others.
const PAUSE: Duration = Duration::from_secs(15);
/// Timeout of one look.
const LOOK: Duration = Duration::from_secs(1);

/// Looks on until the node ends.
pub(super) async fn explain(caller: Client, replica: Replica, settings: Settings) {
    let mut status = replica.watch();
    loop {
        let led = tokio::time::timeout(PATIENCE, status.wait_for(|status| status.leader.is_some())).await;
        let led = led.map(|status| status.is_ok());
        match led {
            Ok(true) => {
                if status.wait_for(|status| status.leader.is_none()).await.is_err() {
                    return;
                }
            }
            Ok(false) => return,
            Err(_) => {
                let others = others(&settings, &status.borrow().clone());
                let looks = others.iter().map(|(node, url)| look(&caller, &settings, *node, url));
                let told: Vec<_> = futures::future::join_all(looks).await.into_iter().flatten().collect();
                if !told.is_empty() {
                    tracing::warn!("no leader: {}", told.join("; "));
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// The other nodes of the group by number: as the group knows them, else as it is to be founded.
pub(super) fn others(settings: &Settings, status: &mpss_cluster::ReplicaStatus) -> BTreeMap<u64, String> {
    let known = status.voters.iter().map(|(node, member)| (*node, member.http_url.clone()));
    let founders = settings.founders_by_number().into_iter().map(|(node, founder)| (node, founder.public_url.clone()));
    let all: BTreeMap<u64, String> = if status.voters.is_empty() { founders.collect() } else { known.collect() };
    all.into_iter().filter(|(node, _)| *node != settings.node.number).collect()
}

/// What keeps a node from being one of the group; nothing when it is there.
async fn look(caller: &Client, settings: &Settings, node: u64, url: &str) -> Option<String> {
    let Ok(answer) = caller.probe(url, "/v1/cluster", LOOK).await else {
        return Some(format!("node {node} at {url} does not answer"));
    };
    let (own, province) = (answer.body["told_by"].as_u64()?, answer.text("province").to_owned());
    let is_expected = own == node && province == settings.node.province;
    let advice = if own == settings.node.number { ", as this one does: check node.number" } else { "" };
    (!is_expected).then(|| {
        format!("at {url} there should be node {node}, but it says it is node {own} of province {province}{advice}")
    })
}
