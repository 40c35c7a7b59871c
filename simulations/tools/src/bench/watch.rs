//! Scrapes the nodes' metrics once a second during an open loop, to explain its spikes.

use std::time::Duration;

use mpss_harness::launcher::Node;
use tokio::time::Instant;

use super::http_load::{HttpLoad, Pace};
use super::latency::Second;
use super::processes::Province;
use super::spikes::{self, NodeScrapes, Scrape, Spike};
use crate::command_line::Failure;

/// The scrapes of all running nodes during one workload.
pub(super) struct Watch(Vec<NodeScrapes>);

impl Watch {
    /// Scrapes during `load`, which starts now. Returns `None` at once unless `load` is [`Pace::Open`].
    pub(super) async fn during(province: &Province, load: &HttpLoad<'_>) -> Result<Option<Self>, Failure> {
        if !matches!(load.pace, Pace::Open(_)) {
            return Ok(None);
        }
        let from = Instant::now() + load.warm_up;
        // One client for all scrapes, because building one holds up the thread that generates the load.
        let client = mpss_routing::http::client_builder().build();
        let client = client.map_err(|error| Failure::start(format!("no HTTP client: {error}")))?;
        let nodes = province.cluster.nodes();
        let running = nodes.iter().filter(|node| node.is_running());
        let watches = running.map(|node| {
            let token = province.cluster.credential(node.province_id(), "dev-operator");
            scrape(&client, node, token, from, load.run.as_secs())
        });
        Ok(Some(Self(futures::future::join_all(watches).await)))
    }

    /// Returns the spikes among `seconds`, with their causes.
    pub(super) fn spikes(&self, seconds: &[Second]) -> Vec<Spike> {
        let p99s: Vec<Duration> = seconds.iter().map(|second| Duration::from_micros(second.p99_us)).collect();
        spikes::explain(&p99s, &self.0)
    }
}

/// Scrapes `node` at the start of each second and after the last. A scrape fails if it outlasts its second.
async fn scrape(client: &reqwest::Client, node: &Node, token: String, from: Instant, seconds: u64) -> NodeScrapes {
    let (url, mut scrapes) = (format!("http://{}/metrics", node.metrics), Vec::new());
    for second in 0..=seconds {
        let at = from + Duration::from_secs(second);
        tokio::time::sleep_until(at).await;
        let request = async { client.get(&url).bearer_auth(&token).send().await?.error_for_status()?.text().await };
        let text = tokio::time::timeout_at(at + Duration::from_secs(1), request).await;
        scrapes.push(text.ok().and_then(Result::ok).map(|text| Scrape::parse(&text)));
    }
    NodeScrapes { name: node.name().to_owned(), scrapes }
}
