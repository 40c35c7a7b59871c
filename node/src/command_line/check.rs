//! `mpss check nation`: every province probes every other one.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_channels::peer::directory::{LIST_PATH, PROBE_PATH, Probe, Way};
use mpss_config::Settings;
use mpss_routing::PeerCall;
use mpss_routing::http::NodeLink;

use super::arguments::CheckSubcommand;
use super::{Failure, Printer, client_runtime, told};
use crate::node::NodeTls;

/// Probe results from one province, by the code of the target province.
type Ways = BTreeMap<String, Way>;

pub(super) fn run(CheckSubcommand::Nation { config }: &CheckSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    let all = client_runtime()?.block_on(ask_all(&super::staff::settings_of(config)?))?;
    let (mut failed, count) = (0, all.len() * (all.len() - 1));
    for (from, ways) in &all {
        let Some(ways) = ways else {
            printer.line(format!("✗ {from} → all: unreachable from this node"));
            failed += all.len() - 1;
            continue;
        };
        for to in all.keys().filter(|to| *to != from) {
            if let Some(why) = ways.get(to).map_or(Some("no address is known"), |way| way.failure.as_deref()) {
                printer.line(format!("✗ {from} → {to}: {}", why.escape_debug()));
                failed += 1;
            }
        }
    }
    if failed > 0 {
        return Err(Failure::check(format!("{failed} of {count} routes fail")));
    }
    printer.line(format!("{count} of {count} routes work, between {}", all.into_keys().collect::<Vec<_>>().join(", ")));
    Ok(())
}

/// Returns a link with this province's certificate, and the probe results from this node.
async fn from_here(settings: &Settings) -> Result<(Arc<dyn NodeLink>, Ways), Failure> {
    let link = NodeTls::open(settings).map_err(|error| Failure::usage(told(&error)))?.link();
    let own = [format!("https://{}", settings.listen.peer)];
    let ways = ask(&*link, &settings.node.province, &own, settings.door.request_deadline()).await;
    Ok((
        link,
        ways.ok_or_else(|| {
            Failure::check(format!("this node is unreachable at {}; it must be running, with tls.dir set", own[0]))
        })?,
    ))
}

/// Sends a revocation list to the nodes of all other provinces. Returns, for each province, which nodes accepted it.
pub(super) fn tell_all(settings: &Settings, list: &str) -> Result<Vec<(String, Vec<bool>)>, Failure> {
    let call = PeerCall {
        method: "POST".to_owned(),
        path: LIST_PATH.to_owned(),
        headers: Vec::new(),
        body: list.to_owned().into(),
    };
    client_runtime()?.block_on(async {
        let (link, ways) = from_here(settings).await?;
        let tell = async |(code, way): (String, Way)| {
            let mut taken = Vec::new();
            for (province, url) in way.urls.iter().filter_map(|url| Some((code.parse().ok()?, url))) {
                let reply = link.ask_province(province, url, &call, settings.door.request_deadline()).await;
                taken.push(reply.is_ok_and(|reply| reply.status == 200));
            }
            (code, taken)
        };
        Ok(futures::future::join_all(ways.into_iter().map(tell)).await)
    })
}

async fn ask_all(settings: &Settings) -> Result<BTreeMap<String, Option<Ways>>, Failure> {
    let ((link, ways), here, deadline) =
        (from_here(settings).await?, &settings.node.province, settings.door.request_deadline());
    let others = ways.iter().map(async |(code, way)| (code.clone(), ask(&*link, code, &way.urls, deadline).await));
    let others = futures::future::join_all(others).await;
    Ok(others.into_iter().chain([(here.clone(), Some(ways))]).collect())
}

async fn ask(link: &dyn NodeLink, province: &str, urls: &[String], deadline: Duration) -> Option<Ways> {
    let body = serde_json::json!(Probe { onward: true }).to_string().into();
    let call = PeerCall { method: "POST".to_owned(), path: PROBE_PATH.to_owned(), headers: Vec::new(), body };
    for url in urls {
        if let Ok(reply) = link.ask_province(province.parse().ok()?, url, &call, deadline).await
            && let Ok(ways) = serde_json::from_slice(&reply.body)
        {
            return Some(ways);
        }
    }
    None
}
