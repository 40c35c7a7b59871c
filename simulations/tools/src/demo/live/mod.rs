//! The live demo: a nation with production settings and a week of history, and a start page that leads into it.
//!
//! ```text
//!  days: history, purchases, day-end work ─┬─▶ View ─▶ start page ─▶ browser
//!  watch: ledgers, statistics, test PIN ───┘                            │ one loopback port per role
//!                                             nodes ◀── TLS ── proxy ◀──┘
//! ```
//!
//! The nodes know nothing of the demo. The proxy signs in at their forms with a password and a one-time code, and the
//! background work uses the launcher's client, as the system tests do.

use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::sync::Arc;

use mpss_harness::launcher::Plan;
use tokio::sync::watch as signal;

use super::cluster::{DemoCluster, SP_PROVINCE, production, province};
use super::company;
use super::office::Office;
use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Failure, Printer};

mod compliance;
mod days;
mod finance;
mod flows;
mod nation;
mod page;
mod proxy;
mod roles;
mod service;
mod shop;
mod story;
mod subscribers;
mod watch;
mod web;

use nation::Nation;
pub(super) use nation::Timeline;
use roles::{Identity, ROLES};

/// The listener and the URL of each role's proxy, in the order of the roles. They are bound before the nodes start,
/// because the nodes' settings contain some of the URLs.
pub(super) struct RoleListeners(Vec<(TcpListener, String)>);

impl RoleListeners {
    /// Binds a free loopback port for each role.
    pub(super) fn bind() -> Result<Self, Failure> {
        ROLES.iter().map(|_| listen()).collect::<Result<Vec<_>, _>>().map(Self)
    }
}

/// Adapts `plan` to the live demo in `dir`. Fails if a demo has run there before.
pub(super) fn plan(plan: Plan, dir: &Path, timeline: &Timeline, listeners: &RoleListeners) -> Result<Plan, Failure> {
    // A printed sign leads to the wallet of its province.
    let wallets = ROLES.iter().zip(&listeners.0).filter(|(role, _)| matches!(role.identity, Identity::Subscriber(_)));
    let portal_urls = wallets.map(|(role, (_, url))| (province(role.province), url.clone())).collect();
    let plan = production(Plan { portal_urls, starts_at: Some(timeline.start()), ..plan }, dir)?;
    let plan = plan.set(format!("ivr.operator = {:?}", service::CALL_CENTRE));
    Ok(plan.set(format!("backup.dir = {:?}", dir.join("backup").display().to_string())))
}

/// Runs the live demo until a stop signal or a fatal error.
pub(super) async fn run(
    cluster: DemoCluster,
    listeners: RoleListeners,
    timeline: &Timeline,
    printer: &mut Printer,
    stop: &mut StopSignal,
) -> Result<(), Failure> {
    let (nodes, fatal) = (cluster.cluster.clone(), cluster.wait_fatal());
    let result = tokio::select! {
        biased;
        reason = fatal => Err(Failure::stopped(reason)),
        _ = stop.wait() => Ok(()),
        result = Box::pin(open(cluster, listeners, timeline, printer)) => result,
    };
    printer.line("\nstopping");
    nodes.stop();
    result
}

/// Sets up the nation and serves its pages. Returns only if the setup fails.
async fn open(
    mut cluster: DemoCluster,
    listeners: RoleListeners,
    timeline: &Timeline,
    printer: &mut Printer,
) -> Result<(), Failure> {
    printer.heading("MPSS: the national platform and 3 provinces, three nodes each, with production settings");
    cluster.provision().await?;

    let caller = cluster.new_client("live");
    Box::pin(finance::agree(&cluster, &caller, timeline.first_day())).await?;
    let office = Office::new(&cluster, &caller, province(SP_PROVINCE));
    let mut ignore_step = |_: &str, _: &str, _: Option<i64>| {};
    let (shop, subscribers, company) = futures::future::try_join3(
        Box::pin(shop::open(&cluster, &caller)),
        Box::pin(subscribers::open(&cluster, &caller)),
        Box::pin(company::run(&cluster, &office, timeline.first_day(), &mut ignore_step)),
    )
    .await?;
    let sign = Box::pin(compliance::prepare(&cluster, &office, &shop, &subscribers)).await?;

    let (start_listener, start_url) = listen()?;
    let (listeners, role_urls): (Vec<_>, Vec<_>) = listeners.0.into_iter().unzip();
    let (view, next_day) = Default::default();
    let nation =
        Arc::new(Nation { cluster, caller, shop, subscribers, company, sign, start_url, role_urls, view, next_day });
    // The servers end when the sender is dropped.
    let (_serving, ended) = signal::channel(false);
    let (flow_pages, flow_runner) = flows::open(nation.cluster.dir());
    tokio::spawn(mpss_partners::serve(start_listener, page::router(nation.clone(), flow_pages), ended.clone()));
    for (index, listener) in listeners.into_iter().enumerate() {
        tokio::spawn(mpss_partners::serve(listener, proxy::router(nation.clone(), index)?, ended.clone()));
    }
    printer.heading(format!("Open {}/", nation.start_url));
    printer.line("  Buy while roaming, see the debit at home, reverse it and kill a leader; then try any role.");
    printer.line("  A week of history is being added.");
    printer.line(format!("  Data and logs are in {}. Ctrl-C ends it.", nation.cluster.dir().display()));
    let days = Box::pin(days::run(&nation, timeline, printer));
    futures::future::join3(days, Box::pin(watch::run(&nation)), Box::pin(flow_runner.run())).await;
    Ok(())
}

/// Binds a free loopback port, and returns the listener and its URL.
fn listen() -> Result<(TcpListener, String), Failure> {
    let failed = |error: std::io::Error| Failure::start(format!("the demo's pages: {error}"));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(failed)?;
    let url = format!("http://{}", listener.local_addr().map_err(failed)?);
    Ok((listener, url))
}
