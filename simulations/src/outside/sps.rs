//! Transport to the simulated service providers. The first word of an SP's host name selects its behaviour: `refuses`,
//! `silent` or `slow`; any other SP accepts orders.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_domain::Order;
use mpss_gateways::NoAnswer;
use mpss_gateways::sp::{Answer, BillAnswer, BillQuery, Notice, NoticeKind, SpGateway};
use mpss_runtime::BoxFuture;
use mpss_simulators::sp::{Mode, OrderSeen, SpSimulator};

use super::link::Link;
use crate::oracle::{Monitor, Seen};
use crate::record::Hop;
use crate::world::{Exchanges, SeededRandom, SimClock};

/// All SPs and the path to them.
#[derive(Debug)]
pub struct SimSps {
    /// The path to the SPs.
    pub link: Link,
    /// The SPs' records, by SP id, because SPs of different provinces share host names.
    pub model: SpSimulator,
    /// `true` once the silent SPs respond.
    awake: AtomicBool,
    clock: SimClock,
    monitor: Monitor,
    exchanges: Exchanges,
}

impl SimSps {
    /// Creates SPs without network faults. `clock` dates the entries of `exchanges`.
    #[must_use]
    pub fn new(clock: SimClock, random: Arc<SeededRandom>, monitor: Monitor, exchanges: Exchanges) -> Arc<Self> {
        let (link, model, awake) = (Link::new(random), SpSimulator::new(), AtomicBool::new(false));
        Arc::new(Self { link, model, awake, clock, monitor, exchanges })
    }

    /// Makes the silent SPs respond from now on.
    pub fn wake(&self) {
        self.awake.store(true, Ordering::Relaxed);
    }

    /// Returns the record that the SP of `order` has of it.
    #[must_use]
    pub fn record_of(&self, order: &Order) -> OrderSeen {
        self.model.order(&order.sp.to_string(), &order.id.to_string()).unwrap_or_default()
    }

    /// Returns the gateway of one machine.
    #[must_use]
    pub fn gateway(self: &Arc<Self>, machine: &str) -> Arc<dyn SpGateway> {
        Arc::new(Gateway { sps: self.clone(), machine: machine.to_owned() })
    }

    fn hop(&self, from: &str, to: &str, what: &str, arrives: bool) -> Hop {
        let at_ms = self.clock.elapsed_ms();
        Hop { at_ms, arrived_ms: arrives.then_some(at_ms), from: from.into(), to: to.into(), what: what.into() }
    }
}

/// Returns the maximum latency of the SP at `url` without faults, in ms.
fn latency_max_ms(url: &str) -> u64 {
    if url.starts_with("http://slow") { 4_000 } else { 30 }
}

struct Gateway {
    sps: Arc<SimSps>,
    machine: String,
}

impl SpGateway for Gateway {
    fn bill<'a>(&'a self, url: &'a str, query: BillQuery) -> BoxFuture<'a, Result<BillAnswer, NoAnswer>> {
        let SimSps { link, model, monitor, .. } = &*self.sps;
        monitor.report(9, &query.bill_number, None);
        let respond = move |_: bool| model.bill_status(&query.sp_id, &query.bill_number);
        Box::pin(link.post(link.profile(), latency_max_ms(url), respond))
    }

    fn notify<'a>(&'a self, url: &'a str, notices: Vec<Notice>) -> BoxFuture<'a, Result<Vec<Answer>, NoAnswer>> {
        let Self { sps, machine } = self;
        let label = url.replace("http://", "SP ");
        let log_request = |notice: &Notice| {
            let what = if notice.kind == NoticeKind::Deliver { "deliver" } else { "call off" };
            sps.exchanges.asked(sps.hop(machine, &label, what, true), "", &[notice.order_id.as_bytes()])
        };
        let logged: Vec<_> = notices.iter().filter(|_| sps.exchanges.are_kept()).map(log_request).collect();
        let mut profile = sps.link.profile();
        profile.late_ms += profile.each_ms * notices.len() as u64;
        if url.starts_with("http://silent") && !sps.awake.load(Ordering::Relaxed) {
            profile.lost = u32::MAX;
        }
        Box::pin(sps.link.post(profile, latency_max_ms(url), move |arrives| {
            for notice in &notices {
                sps.monitor.report(4, &notice.notice_id, Some(&Seen::Noticed { notice }));
            }
            let sp = notices.first().map_or("", |notice| notice.sp_id.as_str());
            if url.starts_with("http://refuses") {
                sps.model.behave(sp, Mode::Refuses);
            }
            let results = sps.model.execute(sp, &notices);
            for (index, result) in logged.iter().zip(&results) {
                sps.exchanges.answered(*index, sps.hop(&label, machine, &result.result, arrives), &[]);
            }
            results
        }))
    }
}
