//! The test bed of real nodes: it routes, signs and records the requests of one run.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use mpss_client::Request;
use mpss_core::accounting::journal;
use mpss_domain::{JournalRecord, LogTime, Money, Msisdn, ProvinceId};
use mpss_harness::launcher::credentials::tls_url;
use mpss_harness::launcher::{Cluster, Node, RailSimulators, Secret};
use mpss_partners::bank::CardState;
use mpss_partners::ismp::Line;
use mpss_partners::recharge::{Card, CardStatus};
use mpss_partners::recorder::{Party, RecordedMessage, Recorder, request_text, response_text};
use mpss_partners::sp::{Behaviour, Mode};
use mpss_partners::upp_accounts::VirtualAccount;
use mpss_routing::http::NoReply;
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::real::OsRandom;
use mpss_runtime::{BoxFuture, Clock};
use mpss_secrets::message_signature::Signature;
use mpss_secrets::shared_key_signature::{signed_by_all, with_request_id};
use mpss_server::development;
use mpss_steps::{
    ApiCall, Caller, ExternalAccount, Fault, FaultPeriod, Interceptor, Message, PartnerChange, Sp, SpBehaviour,
    TestBed, Timing, UPP_OPENING_BALANCE, card_token, read_journal, sp_signing,
};
use parking_lot::Mutex;
use serde_json::json;

use super::faults::Faults;
use super::nation::{FlowNation, wait_until_idle};

const TIMING: Timing = Timing { step_timeout: Duration::from_secs(30), poll_interval: Duration::from_millis(25) };
/// Timeout of one request. It exceeds a node's request timeout, so that the node's 504 is received.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for the work of a case to end. Work for a partner that does not respond never ends.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Latency of a slow SP, in ms.
const SLOW_SP_MS: u64 = 2_000;

/// One run in a [`FlowNation`].
pub(super) struct DemoTestBed<'a> {
    nation: &'a FlowNation,
    cluster: &'a Cluster,
    /// The number of the run in its nation.
    run: u64,
    faults: Faults,
    /// The SPs whose behaviour the run has changed, by name.
    changed_sps: Mutex<BTreeSet<String>>,
    /// Counts requests, to rotate through nodes and to make idempotency keys.
    turn: AtomicUsize,
}

impl<'a> DemoTestBed<'a> {
    /// Creates a test bed, and discards the messages so far.
    pub(super) fn new(nation: &'a FlowNation, run: u64) -> Self {
        let cluster: &Cluster = &nation.cluster;
        drop(cluster.taps.recorder.take());
        let faults = Faults::new(nation.cluster.cluster.clone());
        Self { nation, cluster, run, faults, changed_sps: Mutex::default(), turn: AtomicUsize::new(0) }
    }

    /// Ends the faults and makes all SPs accept again, so that no retries reach into the next run.
    pub(super) async fn restore(&self) -> Result<(), String> {
        for name in self.changed_sps.lock().iter() {
            self.cluster.simulators.sps.behave(name, Mode::Accepts);
        }
        Box::pin(self.faults.end_all()).await
    }

    fn rails(&self) -> &RailSimulators {
        self.cluster.simulators.rails.as_ref().expect("a production plan has rails")
    }

    /// Returns the leader of a province, or else each of its nodes in turn.
    fn node(&self, province: ProvinceId) -> Option<Arc<Node>> {
        let nodes = self.cluster.nodes_of(province);
        let next = self.turn.fetch_add(1, Ordering::Relaxed).checked_rem(nodes.len())?;
        Some(nodes.iter().find(|node| node.leads()).unwrap_or(&nodes[next]).clone())
    }

    /// Returns a partner's keys for all provinces, because a request may be forwarded.
    fn keys(&self, secret: fn(ProvinceId) -> Secret) -> Vec<[u8; 32]> {
        self.cluster.province_ids().into_iter().map(|province| self.cluster.secret(secret(province))).collect()
    }

    fn sign(&self, call: &mut PeerCall, keys: &[impl AsRef<[u8]>]) {
        let target = with_request_id(&call.path, call.header("idempotency-key"));
        let signature = signed_by_all(keys, self.clock().real_ms(), &call.method, &target, &call.body);
        call.headers.push(("mpss-signature".to_owned(), signature));
    }

    async fn send_call(&self, api_call: ApiCall) -> Option<PeerReply> {
        let ApiCall { province, caller, request, is_check } = api_call;
        let node = self.node(province)?;
        let (cluster, node) = (self.cluster, &*node);
        let mut call = request.message(self.clock().real_ms());
        let sender = match caller {
            Caller::Subscriber(_) => Party::Subscriber,
            Caller::Staff => {
                let sender = (!is_check).then_some(Party::Staff);
                return Box::pin(development::send(call, move |call| transmit(cluster, sender, node, call))).await.ok();
            }
            Caller::Isag(_) => {
                let interface = call.path.rsplit('/').next().unwrap_or_default().to_owned();
                let (status, body) = self.cluster.simulators.isag.relay_request(&interface, call.body).await;
                return Some(PeerReply { status, headers: Vec::new(), body });
            }
            Caller::Sp(sp) => {
                let signature = Signature::draw(self.clock().real_ms() / 1_000, &OsRandom);
                let url = tls_url(province, node.sp.port());
                sp_signing::sign(&mut call, url.trim_start_matches("https://"), &sp, &signature);
                Party::Sp
            }
            Caller::Upp(_) => {
                self.sign(&mut call, &self.keys(Secret::Upp));
                Party::Upp
            }
            Caller::Bank => {
                self.sign(&mut call, &self.keys(Secret::Bank));
                Party::Bank
            }
            Caller::VoiceGateway(_) => {
                self.sign(&mut call, &self.keys(Secret::Voice));
                Party::VoiceGateway
            }
        };
        transmit(cluster, (!is_check).then_some(sender), node, call).await.ok()
    }

    fn apply(&self, change: PartnerChange) {
        let rails = self.rails();
        match change {
            PartnerChange::Sp(sp, behaviour) => {
                self.cluster.simulators.sps.behave(&sp.name, sp_behaviour(behaviour));
                self.changed_sps.lock().insert(sp.name);
            }
            PartnerChange::Card { msisdn, is_blocked } => {
                let (mut bank, token) = (rails.bank.host.lock(), card_token(msisdn));
                let card = CardState { blocked: is_blocked, ..bank.card(&token) };
                bank.set_card(&token, card);
            }
            PartnerChange::Line { msisdn, is_in_service } => {
                let mut ismp = rails.ismp.book.lock();
                let line = Line { in_service: is_in_service, ..ismp.line(msisdn) };
                ismp.set_line(msisdn, line);
            }
            PartnerChange::Location(msisdn, province) => rails.ismp.book.lock().set_location(msisdn, province),
            PartnerChange::UppAccount(msisdn) => {
                let mut book = rails.upp.accounts.book.lock();
                let new = VirtualAccount { balance_fen: UPP_OPENING_BALANCE.as_fen(), reserved_fen: 0 };
                let account = book.account(msisdn).unwrap_or(new);
                book.set_account(msisdn, account);
            }
            PartnerChange::RechargeCard { pin, value } => {
                let card = Card { worth_fen: value.as_fen(), state: CardStatus::Active, key: None };
                rails.recharge.book.lock().set_card(&pin, card);
            }
        }
    }
}

impl TestBed for DemoTestBed<'_> {
    fn clock(&self) -> &dyn Clock {
        &*self.cluster.clocks.external
    }

    fn timing(&self) -> Timing {
        TIMING
    }

    fn run_id(&self) -> String {
        format!("run{}", self.run)
    }

    fn new_number(&self, home: ProvinceId) -> Result<Msisdn, String> {
        self.nation.new_number(home).ok_or_else(|| format!("province {home} has no unused number"))
    }

    fn webhook_url(&self, name: &str) -> String {
        format!("{}/sps/{name}/webhooks", self.cluster.sp_url())
    }

    fn isag_sp(&self, province: ProvinceId) -> BoxFuture<'_, Result<Sp, String>> {
        let sp = self.nation.isag_sps.get(&province).cloned();
        Box::pin(ready(sp.ok_or_else(|| format!("province {province} has no SP behind the ISAG"))))
    }

    fn send(&self, call: ApiCall) -> BoxFuture<'_, Option<PeerReply>> {
        Box::pin(self.send_call(call))
    }

    fn send_sms<'a>(&'a self, home: ProvinceId, from: Msisdn, text: &'a str) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let node = self.node(home).ok_or_else(|| format!("province {home} has no node"))?;
            let key = format!("sms-{}-{}", self.run, self.turn.fetch_add(1, Ordering::Relaxed));
            let request = Request::post("/v1/sms/inbound", json!({ "from": from.to_string(), "text": text }));
            let mut call = request.with_key(key).message(self.clock().real_ms());
            self.sign(&mut call, &self.keys(Secret::Sms));
            self.cluster.taps.recorder.message(Party::Subscriber, Party::Smsc, text);
            // The SMSC awaits its response even if the step has ended meanwhile.
            let cluster = self.nation.cluster.cluster.clone();
            let delivery = tokio::spawn(async move { transmit(&cluster, Some(Party::Smsc), &node, call).await });
            match delivery.await {
                Ok(Ok(reply)) if (400..429).contains(&reply.status) => {
                    Err(format!("the node rejects the SMS: {}", response_text(reply.status, &reply.body)))
                }
                // An SMS may be lost.
                _ => Ok(()),
            }
        })
    }

    fn received_sms(&self, to: Msisdn) -> BoxFuture<'_, Vec<String>> {
        Box::pin(ready(self.cluster.sms().messages_to(&to.to_string())))
    }

    fn change_partner(&self, change: PartnerChange) -> BoxFuture<'_, Result<(), String>> {
        self.apply(change);
        Box::pin(ready(Ok(())))
    }

    fn external_balance(&self, account: ExternalAccount, msisdn: Msisdn) -> BoxFuture<'_, Result<Money, String>> {
        let balance = match account {
            ExternalAccount::Card => self.rails().bank.host.lock().card(&card_token(msisdn)).balance,
            ExternalAccount::Line => Money::fen(self.rails().ismp.book.lock().line(msisdn).credit_fen),
        };
        Box::pin(ready(Ok(balance)))
    }

    fn inject(&self, fault: Fault, lasts: Option<Duration>) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(self.faults.start(fault, lasts))
    }

    fn heal(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(self.faults.end_all())
    }

    fn interceptor(&self) -> Interceptor {
        self.nation.interceptor.clone()
    }

    fn advance_clocks(&self, time: LogTime) -> Result<(), String> {
        self.cluster.clocks.advance(None, time).map_err(|failure| failure.message)
    }

    fn journal(&self, province: ProvinceId, since: LogTime) -> BoxFuture<'_, Option<Vec<JournalRecord>>> {
        Box::pin(async move {
            let context = self.node(province)?.context()?;
            // The journal lags behind the state.
            Box::pin(journal::read(&context, |_| Ok(()))).await.ok()?;
            Box::pin(read_journal(&context, since)).await
        })
    }

    fn settle(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            wait_until_idle(self.cluster, SETTLE_TIMEOUT).await;
            // A message belongs to the case that has started by its millisecond.
            tokio::time::sleep(Duration::from_millis(1)).await;
        })
    }

    fn messages(&self) -> Vec<Message> {
        recorded_messages(&self.cluster.taps.recorder)
    }

    fn faults(&self) -> Vec<FaultPeriod> {
        self.faults.periods()
    }
}

/// Sends one request, and records it if it has a `sender`.
async fn transmit(cluster: &Cluster, sender: Option<Party>, node: &Node, call: PeerCall) -> Result<PeerReply, NoReply> {
    let (receiver, text) = (Party::Province(node.province_id()), request_text(&call.method, &call.path, &call.body));
    let exchange = sender.map(|sender| cluster.taps.recorder.request(sender, receiver, &text));
    let url = node.url();
    let reply = cluster.link.send(&url, &call, ATTEMPT_TIMEOUT).await?;
    if let Some(exchange) = exchange {
        exchange.respond(response_text(reply.status, &reply.body));
    }
    Ok(reply)
}

/// Returns the behaviour of the SP simulator for that of a step.
pub(crate) fn sp_behaviour(behaviour: SpBehaviour) -> Behaviour {
    let (mode, delay_ms) = match behaviour {
        SpBehaviour::Accepts => (Mode::Accepts, 0),
        SpBehaviour::Refuses => (Mode::Refuses, 0),
        SpBehaviour::Silent => (Mode::Silent, 0),
        SpBehaviour::Slow => (Mode::Slow, SLOW_SP_MS),
    };
    Behaviour { mode, delay_ms, ..Behaviour::default() }
}

/// Takes the messages of a recorder.
pub(crate) fn recorded_messages(recorder: &Recorder) -> Vec<Message> {
    let convert = |RecordedMessage { at_ms, from, to, text, is_response, is_lost }| Message {
        sent_ms: at_ms,
        arrived_ms: (!is_lost).then_some(at_ms),
        from: lifeline(from),
        to: lifeline(to),
        text,
        is_response,
    };
    recorder.take().into_iter().map(convert).collect()
}

fn lifeline(party: Party) -> mpss_steps::Party {
    use mpss_steps::Party as Lifeline;
    match party {
        Party::Subscriber => Lifeline::Subscriber,
        Party::Staff => Lifeline::Staff,
        Party::Province(province) => Lifeline::Node { province: province.to_string(), replica: 0 },
        Party::Isag => Lifeline::Isag,
        Party::Ismp => Lifeline::Ismp,
        Party::Bank => Lifeline::Bank,
        Party::VoiceGateway => Lifeline::VoiceGateway,
        Party::Upp => Lifeline::Upp,
        Party::Smsc => Lifeline::Smsc,
        Party::Sp => Lifeline::Sp,
    }
}
