//! The live demo that follows the scripted day. Purchases continue in the background, and one page signs the user in as
//! a subscriber, a merchant, the reviewer or the operator.
//!
//! ```text
//!  background purchases ──────────────┐
//!  leaders and ledger checks ─────────┼─▶ View ─▶ page ─▶ browser
//!  kills a leader on request ─────────┘     ▲        │ signs in at the portals
//!                                           └────────┘
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::net::TcpListener;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_api::development;
use mpss_domain::ProvinceId;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch as signal};

use super::cluster::DemoCluster;
use super::subscribers::Subscribers;
use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Failure, Printer};
use crate::launcher::Node;

mod page;
mod shop;
mod watch;
mod workload;

/// Number of purchases shown.
const SALES_SHOWN: usize = 10;
/// Downtime of a killed leader.
const AWAY: Duration = Duration::from_secs(10);

/// The data of the page, written by the tasks of this module.
#[derive(Default)]
pub(super) struct View {
    /// By province code.
    groups: BTreeMap<ProvinceId, watch::Group>,
    /// Ledger violations; empty while the ledgers balance.
    wrong: Vec<String>,
    /// Newest first.
    sales: VecDeque<workload::Sale>,
    /// Turnover in fen, by selling province and debited province.
    flows: BTreeMap<(ProvinceId, ProvinceId), i128>,
    /// The latest failover.
    failover: Option<Failover>,
}

impl View {
    fn add(&mut self, sale: workload::Sale) {
        if sale.refused.is_none() {
            *self.flows.entry((sale.place, sale.home)).or_default() += sale.fen;
        }
        self.sales.push_front(sale);
        self.sales.truncate(SALES_SHOWN);
    }
}

/// A failover: the killed leader and its successor.
#[derive(Debug, Clone)]
struct Failover {
    killed: String,
    successor: Option<(String, Duration)>,
    back: bool,
}

pub(super) type SharedView = Arc<Mutex<View>>;

/// Runs the live demo until a stop signal arrives.
pub(super) async fn stay(
    cluster: DemoCluster,
    subscribers: &Subscribers,
    printer: &mut Printer,
    stop: &mut StopSignal,
) -> Result<(), Failure> {
    let caller = development::client(format!("live-{}", std::process::id()));
    let products = shop::open(&cluster, &caller).await?;
    let view = SharedView::default();
    let (ended, ending) = signal::channel(false);
    let (kills, mut requests) = mpsc::channel(1);

    let listener = TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0));
    let listener = listener.map_err(|error| Failure::start(format!("the demo's page: {error}")))?;
    let address = listener.local_addr().map_err(|error| Failure::start(format!("the demo's page: {error}")))?;
    let site = page::Site::new(cluster.cluster.clone(), subscribers, view.clone(), kills)?;
    let work = [
        tokio::spawn(async move { drop(mpss_simulators::serve(listener, site.router(), ending).await) }),
        tokio::spawn(workload::run(cluster.cluster.clone(), subscribers.clone(), products, caller, view.clone())),
        tokio::spawn(watch::run(cluster.cluster.clone(), view.clone())),
    ];
    printer.heading(format!("Open http://{address}/"));
    printer.line("  Sign in as a subscriber, merchant, reviewer, finance user or operator; kill a leader.");
    printer.line(format!("  Data and logs are in {}. Ctrl-C ends it.", cluster.dir().display()));

    let result = keep(&cluster, &view, &mut requests, stop).await;
    printer.line("\nstopping");
    let _ = ended.send(true);
    work.iter().for_each(tokio::task::JoinHandle::abort);
    cluster.stop();
    result
}

/// Kills the leader of Guangdong whenever the page requests it, until a stop signal or a fatal error.
async fn keep(
    cluster: &DemoCluster,
    view: &SharedView,
    requests: &mut mpsc::Receiver<()>,
    stop: &mut StopSignal,
) -> Result<(), Failure> {
    let mut away: Option<(Arc<Node>, Instant)> = None;
    loop {
        let back_at = away.as_ref().map_or_else(Instant::now, |(_, since)| *since + AWAY);
        tokio::select! {
            biased;
            reason = cluster.wait_fatal() => return Err(Failure::stopped(reason)),
            _ = stop.wait() => return Ok(()),
            Some(()) = requests.recv(), if away.is_none() => {
                let leader = cluster.leader(super::guangdong()).await?;
                leader.kill();
                let killed = Instant::now();
                view.lock().failover = Some(Failover { killed: leader.name().to_owned(), successor: None, back: false });
                let successor = cluster.leader(super::guangdong()).await?;
                if let Some(failover) = &mut view.lock().failover {
                    failover.successor = Some((successor.name().to_owned(), killed.elapsed()));
                }
                away = Some((leader, killed));
            }
            () = tokio::time::sleep_until(back_at.into()), if away.is_some() => {
                if let Some((node, _)) = away.take() {
                    cluster.restart(&node).await?;
                    if let Some(failover) = &mut view.lock().failover {
                        failover.back = true;
                    }
                }
            }
        }
    }
}
