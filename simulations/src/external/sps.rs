//! Transport to the simulated service providers. The first word of an SP's host name selects its behaviour: `refuses`,
//! `silent` or `slow`; any other SP accepts orders.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_domain::Order;
use mpss_gateways::NoResponse;
use mpss_gateways::sp::{BillQuery, BillResponse, SpGateway, Webhook, WebhookKind, WebhookResult};
use mpss_runtime::BoxFuture;
use mpss_simulators::sp::{Mode, OrderRecord, SpSimulator};

use super::link::Link;
use crate::oracle::{Monitor, Observation};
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
    pub fn record_of(&self, order: &Order) -> OrderRecord {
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
    fn bill<'a>(&'a self, url: &'a str, query: BillQuery) -> BoxFuture<'a, Result<BillResponse, NoResponse>> {
        let SimSps { link, model, monitor, .. } = &*self.sps;
        monitor.report(9, &query.bill_number, None);
        let respond = move |_: bool| model.bill_status(&query.sp_id, &query.bill_number);
        Box::pin(link.post(link.profile(), latency_max_ms(url), respond))
    }

    fn notify<'a>(
        &'a self,
        url: &'a str,
        webhooks: Vec<Webhook>,
    ) -> BoxFuture<'a, Result<Vec<WebhookResult>, NoResponse>> {
        let Self { sps, machine } = self;
        let label = url.replace("http://", "SP ");
        let log_request = |webhook: &Webhook| {
            let what = if webhook.kind == WebhookKind::Deliver { "deliver" } else { "call off" };
            sps.exchanges.record_request(sps.hop(machine, &label, what, true), "", &[webhook.order_id.as_bytes()])
        };
        let logged: Vec<_> = webhooks.iter().filter(|_| sps.exchanges.is_recording()).map(log_request).collect();
        let mut profile = sps.link.profile();
        profile.late_ms += profile.each_ms * webhooks.len() as u64;
        if url.starts_with("http://silent") && !sps.awake.load(Ordering::Relaxed) {
            profile.lost = u32::MAX;
        }
        Box::pin(sps.link.post(profile, latency_max_ms(url), move |arrives| {
            for webhook in &webhooks {
                sps.monitor.report(4, &webhook.webhook_id, Some(&Observation::WebhookReceived { webhook }));
            }
            let sp = webhooks.first().map_or("", |webhook| webhook.sp_id.as_str());
            if url.starts_with("http://refuses") {
                sps.model.behave(sp, Mode::Refuses);
            }
            let results = sps.model.execute(sp, &webhooks);
            for (index, result) in logged.iter().zip(&results) {
                sps.exchanges.record_response(*index, sps.hop(&label, machine, &result.result, arrives), &[]);
            }
            results
        }))
    }
}
