//! Transport to the simulated service providers. The first word of an SP's host name selects its behaviour: `refuses`,
//! `silent` or `slow`; any other SP accepts orders. A step can change that. SPs behind the ISAG are notified in SOAP.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mpss_domain::Order;
use mpss_gateways::isag_sps::IsagSp;
use mpss_gateways::sp::{BillQuery, BillResponse, SpGateway, Webhook, WebhookKind, WebhookResult};
use mpss_gateways::{NoResponse, isag};
use mpss_partners::sp::{Mode, OrderRecord, SpSimulator};
use mpss_runtime::BoxFuture;
use mpss_steps::SpBehaviour;
use parking_lot::Mutex;

use super::link::Link;
use super::recorder::host;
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
    /// The behaviours that steps have set, by SP id.
    behaviours: Mutex<BTreeMap<String, SpBehaviour>>,
    /// The SPs behind the ISAG, by SP id.
    at_isag: Mutex<BTreeMap<String, IsagSp>>,
    clock: SimClock,
    monitor: Monitor,
    exchanges: Exchanges,
}

impl SimSps {
    /// Creates SPs without network faults. `clock` dates the entries of `exchanges`.
    #[must_use]
    pub fn new(clock: SimClock, random: Arc<SeededRandom>, monitor: Monitor, exchanges: Exchanges) -> Arc<Self> {
        let link = Link::new(random);
        let model = SpSimulator::new();
        let awake = AtomicBool::new(false);
        let (behaviours, at_isag) = (Mutex::default(), Mutex::default());
        Arc::new(Self { link, model, awake, behaviours, at_isag, clock, monitor, exchanges })
    }

    /// Sets how the SP with the id `sp` responds to further requests.
    pub(crate) fn set_behaviour(&self, sp: &str, behaviour: SpBehaviour) {
        self.behaviours.lock().insert(sp.to_owned(), behaviour);
    }

    fn behaviour_of(&self, sp: &str, url: &str) -> SpBehaviour {
        let named = [
            ("http://refuses", SpBehaviour::Refuses),
            ("http://silent", SpBehaviour::Silent),
            ("http://slow", SpBehaviour::Slow),
        ];
        let named = named.into_iter().find_map(|(prefix, behaviour)| url.starts_with(prefix).then_some(behaviour));
        self.behaviours.lock().get(sp).copied().or(named).unwrap_or(SpBehaviour::Accepts)
    }

    /// Moves an SP behind the ISAG.
    pub(crate) fn add_isag_sp(&self, sp: IsagSp) {
        self.at_isag.lock().insert(sp.sp.to_string(), sp);
    }

    /// Returns the SPs behind the ISAG.
    pub(crate) fn isag_sps(&self) -> Vec<IsagSp> {
        self.at_isag.lock().values().cloned().collect()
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

/// Returns the maximum latency of an SP without faults, in ms.
fn latency_max_ms(behaviour: SpBehaviour) -> u64 {
    if behaviour == SpBehaviour::Slow { 4_000 } else { 30 }
}

struct Gateway {
    sps: Arc<SimSps>,
    machine: String,
}

impl SpGateway for Gateway {
    fn bill<'a>(&'a self, url: &'a str, query: BillQuery) -> BoxFuture<'a, Result<BillResponse, NoResponse>> {
        let SimSps { link, model, monitor, .. } = &*self.sps;
        monitor.report(9, &query.bill_number, None);
        let latency_max_ms = latency_max_ms(self.sps.behaviour_of(&query.sp_id, url));
        let respond = move |_: bool| model.bill_status(&query.sp_id, &query.bill_number);
        Box::pin(link.post(link.profile(), latency_max_ms, respond))
    }

    fn notify<'a>(
        &'a self,
        url: &'a str,
        webhooks: Vec<Webhook>,
    ) -> BoxFuture<'a, Result<Vec<WebhookResult>, NoResponse>> {
        let Self { sps, machine } = self;
        let sp = webhooks.first().map(|webhook| webhook.sp_id.clone()).unwrap_or_default();
        let (behaviour, at_isag) = (sps.behaviour_of(&sp, url), sps.at_isag.lock().get(&sp).cloned());
        let (label, operation) = match at_isag {
            Some(_) => (host::ISAG.to_owned(), format!("{}: ", isag::NOTIFY)),
            None => (url.replace("http://", host::SP_PREFIX), String::new()),
        };
        let log_request = |webhook: &Webhook| {
            let what = if webhook.kind == WebhookKind::Deliver { "deliver" } else { "cancel" };
            let hop = sps.hop(machine, &label, &format!("{operation}{what}"), true);
            sps.exchanges.record_request(hop, "", &[webhook.order_id.as_bytes()])
        };
        let logged: Vec<_> = webhooks.iter().filter(|_| sps.exchanges.is_recording()).map(log_request).collect();
        let mut profile = sps.link.profile();
        profile.late_ms += profile.each_ms * webhooks.len() as u64;
        if behaviour == SpBehaviour::Silent && !sps.awake.load(Ordering::Relaxed) {
            profile.lost = u32::MAX;
        }
        let execute = move |arrives: bool| -> Result<Vec<WebhookResult>, NoResponse> {
            for webhook in &webhooks {
                sps.monitor.report(4, &webhook.webhook_id, Some(&Observation::WebhookReceived { webhook }));
            }
            sps.model.behave(&sp, if behaviour == SpBehaviour::Refuses { Mode::Refuses } else { Mode::Accepts });
            let results = match &at_isag {
                Some(login) => {
                    let response = sps.model.execute_soap(&sp, isag::message(login, &webhooks).as_bytes());
                    isag::parse_response(response.as_bytes())?
                }
                None => sps.model.execute(&sp, &webhooks),
            };
            for (index, result) in logged.iter().zip(&results) {
                sps.exchanges.record_response(*index, sps.hop(&label, machine, &result.result, arrives), &[]);
            }
            Ok(results)
        };
        Box::pin(async move { sps.link.post(profile, latency_max_ms(behaviour), execute).await? })
    }
}
