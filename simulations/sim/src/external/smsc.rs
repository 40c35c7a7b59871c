//! Transports to the simulated SMSC: batches as over HTTP, and sessions with delivery receipts as over SMPP.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_domain::{Msisdn, ProvinceId};
use mpss_gateways::NoResponse;
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::smsc::{OutboundSms, SmsGateway};
use mpss_gateways::smsc_client::{
    CancelResult, InboundEvent, InboundOrigin, SmscClient, SmscConnector, SmscEvent, Submission, SubmissionFormat,
    SubmitResult,
};
use mpss_partners::sms::{self, SmsSimulator, SmscAccount};
use mpss_runtime::{BoxFuture, Env};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::link::{Link, LinkFaults, TIMEOUT};
use super::recorder::{Recorder, host};
use crate::oracle::{Monitor, Observation};
use crate::world::SeededRandom;

/// The signature with which every simulated province begins its SMS.
pub(crate) const SMS_SIGNATURE: &str = "【模拟支付】";

/// Maximum latency of a request without faults, in ms.
const LATENCY_MAX_MS: u64 = 20;

/// The SMSC and the path to it.
#[derive(Debug)]
pub struct SimSmsc {
    /// The path to the SMSC.
    pub link: Link,
    /// The SMS that have reached handsets, through either transport.
    pub model: SmsSimulator,
    accounts: Mutex<BTreeMap<ProvinceId, Arc<SmscAccount>>>,
    monitor: Monitor,
}

impl SimSmsc {
    /// Creates an SMSC without faults.
    #[must_use]
    pub fn new(random: Arc<SeededRandom>, monitor: Monitor) -> Arc<Self> {
        Arc::new(Self { link: Link::new(random), model: SmsSimulator::new(), accounts: Mutex::default(), monitor })
    }

    /// Returns the connector with which a node of `province` opens SMPP sessions.
    #[must_use]
    pub(crate) fn smpp(self: &Arc<Self>, province: ProvinceId, recorder: Recorder) -> SmscConnector {
        let account = self
            .accounts
            .lock()
            .entry(province)
            .or_insert_with(|| SmscAccount::new(SubmissionFormat::Segments))
            .clone();
        let smsc = self.clone();
        Arc::new(move |env: &Env| -> Arc<dyn SmscClient> {
            let bound_at = watch::Sender::new(Some(env.clock.monotonic()));
            Arc::new(Session { smsc: smsc.clone(), account: account.clone(), bound_at, recorder: recorder.clone() })
        })
    }

    /// Queues an SMS from a handset for the SMPP sessions of `province`. Returns `false` if the province uses HTTP.
    pub(crate) fn queue_inbound(&self, province: ProvinceId, from: Msisdn, text: &str) -> bool {
        let Some(account) = self.accounts.lock().get(&province).cloned() else { return false };
        account.push(SmscEvent::InboundSms { from, text: text.to_owned().into(), origin: InboundOrigin::default() });
        true
    }

    /// Returns `true` if no accepted message waits for delivery.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.accounts.lock().values().all(|account| account.is_idle())
    }

    /// Records an SMS that has reached its handset through an SMPP session.
    fn delivered(&self, to: Msisdn, text: String) {
        self.monitor.report(5, &text, Some(&Observation::SmsDelivered { to, text: &text }));
        let message_id = format!("smpp-{}", self.model.totals().accepted);
        self.model.accept(vec![sms::ReceivedSms { message_id, to: to.to_string(), text, language: String::new() }]);
    }
}

impl SmsGateway for SimSmsc {
    fn send(&self, messages: Vec<OutboundSms>) -> BoxFuture<'_, Result<Vec<String>, NoResponse>> {
        Box::pin(self.link.post(self.link.profile(), LATENCY_MAX_MS, move |_| {
            for OutboundSms { message_id, .. } in &messages {
                self.monitor.report(5, message_id, Some(&Observation::SmsSubmitted { message_id }));
            }
            self.model.accept(messages.iter().cloned().map(sms::ReceivedSms::from).collect())
        }))
    }
}

/// An SMPP session of one node.
struct Session {
    smsc: Arc<SimSmsc>,
    account: Arc<SmscAccount>,
    bound_at: watch::Sender<Option<Duration>>,
    recorder: Recorder,
}

impl Session {
    /// Carries a request. TCP never duplicates one, so the duplication rate applies to receipts instead.
    async fn call<R>(&self, execute: impl Fn(bool) -> R) -> Result<R, ExchangeError> {
        let link = &self.smsc.link;
        link.call(LinkFaults { twice: 0, ..link.profile() }, LATENCY_MAX_MS, TIMEOUT, execute).await
    }

    /// Accepts a message and schedules its delivery, which does not depend on the node staying alive.
    fn accept(&self, submission: Submission) -> SubmitResult {
        let smsc = self.smsc.clone();
        let account = self.account.clone();
        let recorder = self.recorder.clone();
        if let Submission::Message(message) = &submission {
            recorder.sent(host::SMSC, &mpss_partners::recorder::submission_text("submit_sm", message));
        } else {
            recorder.sent(host::SMSC, "submit_sm");
        }
        let (profile, random) = (smsc.link.profile(), &smsc.link.random);
        // Short enough for a receipt to overtake the response now and then.
        let delay = Duration::from_millis(random.between(1, 2 * LATENCY_MAX_MS) + profile.late_ms);
        let receipts = 1 + u32::from(random.chance(profile.twice));
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            if let Some((to, text)) = account.deliver_next(receipts) {
                recorder.delivered_sms(&text);
                smsc.delivered(to, text);
            }
        });
        SubmitResult::Accepted(self.account.accept(submission))
    }
}

impl SmscClient for Session {
    fn format(&self) -> SubmissionFormat {
        self.account.format()
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(self.call(move |busy| if busy { SubmitResult::Busy } else { self.accept(submission.clone()) }))
    }

    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        Box::pin(self.call(move |_| self.account.delete(&source, to)))
    }

    fn query(&self, _source: String, id: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        Box::pin(self.call(move |_| self.account.status(&id)))
    }

    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        self.account.next()
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.bound_at.subscribe()
    }
}
