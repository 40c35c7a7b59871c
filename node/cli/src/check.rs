//! `mpss node check-nation`: every province probes every other one, and the national platform states their condition.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use mpss_channels::peer::directory::{PROBE_PATH, Probe, ProbeResult, REVOCATIONS_PATH};
use mpss_client::NationStatus;
use mpss_config::Settings;
use mpss_core::nation::STATUS_PATH;
use mpss_routing::PeerCall;
use mpss_routing::http::NodeLink;
use mpss_server::node::NodeTls;
use serde::de::DeserializeOwned;

use super::arguments::machine::LocalArguments;
use super::{Failure, Printer, client_runtime, error_chain, nation};

/// Probe results from one province, by the code of the target province.
type ProbeResults = BTreeMap<String, ProbeResult>;

/// Number of provinces that probe at the same time. All at once would start a thousand TLS handshakes.
const SURVEYS_AT_ONCE: usize = 2;

/// The code of the national platform.
const PLATFORM: &str = "00";

struct Survey {
    /// The results of each province; `None` for one that this node cannot reach.
    routes: BTreeMap<String, Option<ProbeResults>>,
    status: Option<NationStatus>,
}

pub(super) fn run(LocalArguments { config, json }: &LocalArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(*json);
    let Survey { routes: all, status } = client_runtime()?.block_on(survey(&super::staff::settings_of(config)?))?;
    let mut problems: Vec<String> = status.iter().flat_map(nation::problems).collect();
    match &status {
        Some(status) => nation::print(status, printer),
        None if all.contains_key(PLATFORM) => {
            problems.push("the national platform does not respond, or has no quorum".to_owned())
        }
        None => {}
    }
    printer.record("nation", &status);
    printer.record("routes", &all);
    let (mut failed, count) = (0, all.len() * (all.len() - 1));
    for (from, probes) in &all {
        let Some(probes) = probes else {
            printer.line(format!("✗ {from} → all: unreachable from this node"));
            failed += all.len() - 1;
            continue;
        };
        for to in all.keys().filter(|to| *to != from) {
            if let Some(reason) =
                probes.get(to).map_or(Some("no address is known"), |probe_result| probe_result.failure.as_deref())
            {
                printer.line(format!("✗ {from} → {to}: {}", reason.escape_debug()));
                failed += 1;
            }
        }
    }
    if failed > 0 {
        problems.insert(0, format!("{failed} of {count} routes fail"));
    }
    if !problems.is_empty() {
        return Err(Failure::check(problems.join("; ")));
    }
    printer.conclude(format!(
        "{count} of {count} routes work, between {}",
        all.into_keys().collect::<Vec<_>>().join(", ")
    ));
    Ok(())
}

/// Returns a link with this province's certificate, and the probe results from this node.
async fn probe_from_here(settings: &Settings) -> Result<(Arc<dyn NodeLink>, ProbeResults), Failure> {
    let link = NodeTls::open(settings).map_err(|error| Failure::usage(error_chain(&error)))?.link();
    let own = [format!("https://{}", settings.listen.peer)];
    let probes = probe(&*link, &settings.node.province, &own, true, settings.http.request_timeout()).await;
    Ok((
        link,
        probes.ok_or_else(|| {
            Failure::check(format!("this node is unreachable at {}; it must be running, with tls.dir set", own[0]))
        })?,
    ))
}

/// Probes every node of the other provinces. Returns, by the code of each province, whether each peer URL responds.
pub(super) async fn probe_nodes(
    settings: &Settings,
    timeout: Duration,
) -> Result<BTreeMap<String, Vec<(String, bool)>>, Failure> {
    let (link, probes) = probe_from_here(settings).await?;
    let link = &*link;
    let provinces = probes.into_iter().map(|(code, probe_result)| async move {
        let province = code.as_str();
        let nodes = probe_result.urls.iter().map(|url| async move {
            (url.clone(), probe(link, province, std::slice::from_ref(url), false, timeout).await.is_some())
        });
        let nodes = futures::future::join_all(nodes).await;
        (code, nodes)
    });
    Ok(futures::future::join_all(provinces).await.into_iter().collect())
}

/// Sends a revocation list to the nodes of all other provinces. Returns, for each province, which nodes accepted it.
pub(super) fn send_revocation_list(settings: &Settings, list: &str) -> Result<Vec<(String, Vec<bool>)>, Failure> {
    let call = PeerCall {
        method: "POST".to_owned(),
        path: REVOCATIONS_PATH.to_owned(),
        headers: Vec::new(),
        body: list.to_owned().into(),
    };
    client_runtime()?.block_on(async {
        let (link, probes) = probe_from_here(settings).await?;
        let report = async |(code, probe_result): (String, ProbeResult)| {
            let mut accepted = Vec::new();
            for (province, url) in probe_result.urls.iter().filter_map(|url| Some((code.parse().ok()?, url))) {
                let reply = link.send_to_province(province, url, &call, settings.http.request_timeout()).await;
                accepted.push(reply.is_ok_and(|reply| reply.status == 200));
            }
            (code, accepted)
        };
        Ok(futures::future::join_all(probes.into_iter().map(report)).await)
    })
}

async fn survey(settings: &Settings) -> Result<Survey, Failure> {
    let (link, probes) = probe_from_here(settings).await?;
    let here = &settings.node.province;
    let timeout = settings.http.request_timeout();
    let others = probes
        .iter()
        .map(async |(code, probe_result)| (code.clone(), probe(&*link, code, &probe_result.urls, true, timeout).await));
    let others = futures::stream::iter(others).buffer_unordered(SURVEYS_AT_ONCE).collect::<Vec<_>>().await;
    let urls = match probes.get(PLATFORM) {
        Some(platform) => platform.urls.clone(),
        None => Vec::from_iter((here == PLATFORM).then(|| format!("https://{}", settings.listen.peer))),
    };
    let status = post(&*link, PLATFORM, &urls, STATUS_PATH, String::new(), timeout).await;
    Ok(Survey { routes: others.into_iter().chain([(here.clone(), Some(probes))]).collect(), status })
}

async fn probe(
    link: &dyn NodeLink,
    province: &str,
    urls: &[String],
    onward: bool,
    timeout: Duration,
) -> Option<ProbeResults> {
    post(link, province, urls, PROBE_PATH, serde_json::json!(Probe { onward }).to_string(), timeout).await
}

/// Returns the first valid response of the nodes at `urls`.
async fn post<T: DeserializeOwned>(
    link: &dyn NodeLink,
    province: &str,
    urls: &[String],
    path: &str,
    body: String,
    timeout: Duration,
) -> Option<T> {
    let call = PeerCall { method: "POST".to_owned(), path: path.to_owned(), headers: Vec::new(), body: body.into() };
    for url in urls {
        if let Ok(reply) = link.send_to_province(province.parse().ok()?, url, &call, timeout).await
            && let Ok(response) = serde_json::from_slice(&reply.body)
        {
            return Some(response);
        }
    }
    None
}
