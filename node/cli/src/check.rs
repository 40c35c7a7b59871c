//! `mpss check nation`: every province probes every other one.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_channels::peer::directory::{PROBE_PATH, Probe, ProbeResult, REVOCATIONS_PATH};
use mpss_config::Settings;
use mpss_routing::PeerCall;
use mpss_routing::http::NodeLink;
use mpss_server::node::NodeTls;

use super::arguments::CheckSubcommand;
use super::{Failure, Printer, client_runtime, error_chain};

/// Probe results from one province, by the code of the target province.
type ProbeResults = BTreeMap<String, ProbeResult>;

pub(super) fn run(
    CheckSubcommand::Nation { config, json }: &CheckSubcommand,
    printer: &mut Printer,
) -> Result<(), Failure> {
    printer.set_json(*json);
    let all = client_runtime()?.block_on(probe_all(&super::staff::settings_of(config)?))?;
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
        return Err(Failure::check(format!("{failed} of {count} routes fail")));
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

async fn probe_all(settings: &Settings) -> Result<BTreeMap<String, Option<ProbeResults>>, Failure> {
    let (link, probes) = probe_from_here(settings).await?;
    let here = &settings.node.province;
    let timeout = settings.http.request_timeout();
    let others = probes
        .iter()
        .map(async |(code, probe_result)| (code.clone(), probe(&*link, code, &probe_result.urls, true, timeout).await));
    let others = futures::future::join_all(others).await;
    Ok(others.into_iter().chain([(here.clone(), Some(probes))]).collect())
}

async fn probe(
    link: &dyn NodeLink,
    province: &str,
    urls: &[String],
    onward: bool,
    timeout: Duration,
) -> Option<ProbeResults> {
    let body = serde_json::json!(Probe { onward }).to_string().into();
    let call = PeerCall { method: "POST".to_owned(), path: PROBE_PATH.to_owned(), headers: Vec::new(), body };
    for url in urls {
        if let Ok(reply) = link.send_to_province(province.parse().ok()?, url, &call, timeout).await
            && let Ok(probes) = serde_json::from_slice(&reply.body)
        {
            return Some(probes);
        }
    }
    None
}
