//! The test bed of one flow in a deployed nation. It notes what the flow creates and changes, for the clean-up.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use mpss_client::{Request, Response};
use mpss_domain::staff::Permission;
use mpss_domain::{JournalRecord, LogTime, Money, Msisdn, ProvinceId};
use mpss_partners::recorder::{Party, response_text};
use mpss_routing::PeerReply;
use mpss_runtime::{BoxFuture, Clock};
use mpss_steps::{
    ApiCall, Books, Caller, ExternalAccount, Fault, FaultPeriod, Message, Names, PartnerChange, SmsQuestion, Sp,
    TestBed, Timing, UppOperationKind,
};
use parking_lot::Mutex;
use serde_json::json;

use super::exports::{Exports, close_cdr_file};
use super::nation::{Nation, POLL_INTERVAL, amount, items, text};
use super::numbers::WALLET;
use super::partners::Partners;
use super::plan::Plan;
use super::terminal::Tester;
use crate::demo::flows::recorded_messages;

/// The error of an operation whose steps the plan skips.
const NOT_PLANNED: &str = "a deployed nation cannot do this";

/// What a flow has created or changed.
#[derive(Debug, Clone, Default)]
pub(super) struct Changes {
    /// The province of each product, by id.
    pub(super) products: BTreeMap<String, ProvinceId>,
    /// The province of each order that a response has named, by id.
    pub(super) orders: BTreeMap<String, ProvinceId>,
    /// The payer of each order of the UPP, by its number.
    pub(super) upp_orders: BTreeMap<String, Msisdn>,
    /// The ids of the accounts that a request has tried to freeze, and of the SPs that one has tried to suspend.
    pub(super) stopped: BTreeSet<String>,
    pub(super) partners: Vec<PartnerChange>,
    /// The holder of each wallet that the flow has opened, by its id.
    pub(super) wallets: BTreeMap<String, Msisdn>,
    /// The wallet and the amount of each top-up in cash, by its id.
    pub(super) cash: BTreeMap<String, (String, Money)>,
    /// The requests whose outcome is unknown, by their idempotency keys.
    pub(super) undecided: BTreeMap<String, ApiCall>,
}

pub(super) struct DeployedTestBed<'a> {
    nation: &'a Nation,
    partners: &'a Partners<'a>,
    plan: &'a Plan,
    tester: Option<&'a Tester>,
    is_interrupted: &'a AtomicBool,
    run_id: String,
    line: AtomicUsize,
    /// The ids of the SMS that the numbers had before the flow.
    earlier_sms: BTreeSet<String>,
    exports: BTreeMap<ProvinceId, tokio::sync::Mutex<Exports>>,
    changes: Mutex<Changes>,
}

impl<'a> DeployedTestBed<'a> {
    /// Creates a test bed that ignores the SMS, postings, CDRs and messages so far.
    pub(super) async fn new(
        nation: &'a Nation,
        partners: &'a Partners<'a>,
        plan: &'a Plan,
        tester: Option<&'a Tester>,
        is_interrupted: &'a AtomicBool,
    ) -> Result<Self, String> {
        let mut earlier_sms = BTreeSet::new();
        for number in plan.numbers.values() {
            earlier_sms.extend(partners.inbox(number.msisdn).await?.into_iter().map(|(id, _)| id));
        }
        let mut exports = BTreeMap::new();
        for code in plan.provinces().into_iter().filter(|_| plan.reads_books()) {
            if nation.environment.staff(code, Permission::CdrClose).is_ok() {
                exports.insert(code, Exports::start(nation, code).await?.into());
            }
        }
        drop(nation.recorder.take());
        let run_id = nation.unique_text();
        let line = AtomicUsize::new(0);
        Ok(Self {
            nation,
            partners,
            plan,
            tester,
            is_interrupted,
            run_id,
            line,
            earlier_sms,
            exports,
            changes: Mutex::default(),
        })
    }

    /// Returns what the flow has changed. First repeats each request whose outcome is unknown: it may have been applied,
    /// or may still be after the clean-up.
    pub(super) async fn into_changes(self) -> Changes {
        let deadline = Instant::now() + self.nation.step_timeout();
        loop {
            let calls: Vec<_> = self.changes.lock().undecided.values().cloned().collect();
            if calls.is_empty() || Instant::now() >= deadline {
                break;
            }
            for call in calls {
                Box::pin(self.send_and_note(call)).await;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.changes.into_inner()
    }

    async fn send_and_note(&self, call: ApiCall) -> Option<PeerReply> {
        let segments: Vec<_> = call.request.path.split('/').map(str::to_owned).collect();
        let is_upload = call.request.method == "POST" && call.request.path == "/v1/products";
        // A request without a response may have been applied.
        if let [.., id, action] = segments.as_slice()
            && matches!(action.as_str(), "freeze" | "suspend")
        {
            self.changes.lock().stopped.insert(id.clone());
        }
        if let Caller::Upp(operation) = &call.caller
            && matches!(operation.kind, UppOperationKind::Pay(_))
        {
            self.changes.lock().upp_orders.insert(operation.order_number.clone(), operation.msisdn);
        }
        let province = call.province;
        let caller = call.caller.clone();
        let reply = self.nation.send(call.clone()).await;

        let mut changes = self.changes.lock();
        if let Some(key) = call.request.key.clone() {
            match reply.as_ref().map(|reply| reply.status) {
                // This attempt was not applied. An operation with a checker may be half done.
                Some(401 | 429) => {}
                Some(503) if caller != Caller::Staff => {}
                None | Some(500..) => drop(changes.undecided.insert(key, call)),
                Some(_) => drop(changes.undecided.remove(&key)),
            }
        }
        let reply = reply?;
        let response = Response::from(reply.clone());
        if is_upload && response.is_success() {
            changes.products.insert(response.text("product_id").to_owned(), province);
        }
        let order = response.text("order_id");
        if let Some(province) = issuer(order).filter(|_| !matches!(caller, Caller::Upp(_))) {
            changes.orders.insert(order.to_owned(), province);
        }
        match (caller, segments.last().map(String::as_str)) {
            _ if !response.is_success() => {}
            (Caller::Subscriber(msisdn), Some("accounts")) if response.text("kind") == WALLET => {
                changes.wallets.insert(response.text("account_id").to_owned(), msisdn);
            }
            (Caller::Staff, Some("top-ups")) => {
                let top_up = (response.text("account_id").to_owned(), amount(&response.body["amount"]));
                changes.cash.insert(response.text("top_up_id").to_owned(), top_up);
            }
            _ => {}
        }
        Some(reply)
    }

    /// Returns the order of each refund. A voucher names only the refund, and an order's timeline has its id.
    async fn refunds(&self, names: &Names) -> Result<BTreeMap<String, String>, String> {
        let mut refunds = BTreeMap::new();
        let mut orders = self.changes.lock().orders.clone();
        let has_refunds = self.plan.active_steps().any(|step| step.keyword().ends_with("refund"));
        orders.retain(|id, _| has_refunds && names.contains_key(id));
        for (id, province) in orders {
            let order = self.nation.read(province, &format!("/v1/orders/{id}")).await?;
            let words = items(&order["timeline"]).flat_map(|event| text(&event["detail"]).split(['(', ')']));
            refunds.extend(words.filter(|word| word.starts_with('R')).map(|refund| (refund.to_owned(), id.clone())));
        }
        Ok(refunds)
    }
}

/// Returns the province that issued an id such as `O20260101120000000-44-00001`.
pub(super) fn issuer(id: &str) -> Option<ProvinceId> {
    id.split('-').nth(1)?.parse().ok()
}

/// Returns the ids of a subscriber's recent orders with an SP, newest first.
pub(super) async fn orders_of(nation: &Nation, home: ProvinceId, buyer: Msisdn) -> Result<Vec<String>, String> {
    let page = nation.read(home, &format!("/v1/subscribers/{buyer}/purchases")).await?;
    let rows = items(&page["purchases"]).filter(|row| row["at_upp"] != true && row["order_id"].is_string());
    Ok(rows.map(|row| text(&row["order_id"]).to_owned()).collect())
}

impl TestBed for DeployedTestBed<'_> {
    fn clock(&self) -> &dyn Clock {
        &*self.nation.clock
    }

    fn timing(&self) -> Timing {
        Timing { step_timeout: self.nation.step_timeout(), poll_interval: POLL_INTERVAL }
    }

    fn run_id(&self) -> String {
        self.run_id.clone()
    }

    fn password(&self) -> &str {
        &self.nation.payment_password
    }

    fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Ordering::Relaxed)
    }

    fn wait_until(&self, time: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            while self.clock().monotonic() < time && !self.is_interrupted() {
                self.clock().sleep_until(time.min(self.clock().monotonic() + POLL_INTERVAL)).await;
            }
            if self.is_interrupted() { Err(mpss_steps::INTERRUPTED.to_owned()) } else { Ok(()) }
        })
    }

    fn before_step(&self, line: usize) {
        self.line.store(line, Ordering::Relaxed);
    }

    fn new_number(&self, _: ProvinceId) -> Result<Msisdn, String> {
        let number = self.plan.numbers.get(&self.line.load(Ordering::Relaxed));
        number.map(|number| number.msisdn).ok_or_else(|| "the step has no test number".to_owned())
    }

    fn webhook_url(&self, _: &str) -> String {
        String::new()
    }

    fn isag_sp(&self, _: ProvinceId) -> BoxFuture<'_, Result<Sp, String>> {
        Box::pin(ready(Err(NOT_PLANNED.to_owned())))
    }

    fn send(&self, call: ApiCall) -> BoxFuture<'_, Option<PeerReply>> {
        Box::pin(self.send_and_note(call))
    }

    fn send_sms<'a>(&'a self, home: ProvinceId, from: Msisdn, text: &'a str) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            self.nation.recorder.message(Party::Subscriber, Party::Smsc, text);
            let request = Request::post("/v1/sms/inbound", json!({ "from": from.to_string(), "text": text }));
            let deadline = Instant::now() + self.nation.step_timeout();
            loop {
                match self.nation.send_as_smsc(home, request.clone()).await {
                    Some(reply) if reply.status < 300 => return Ok(()),
                    Some(reply) if reply.status < 429 => {
                        return Err(format!("the node rejects the SMS: {}", response_text(reply.status, &reply.body)));
                    }
                    _ if Instant::now() > deadline || self.is_interrupted() => {
                        return Err(format!("province {home} has not acknowledged the SMS"));
                    }
                    _ => tokio::time::sleep(POLL_INTERVAL).await,
                }
            }
        })
    }

    fn received_sms(&self, to: Msisdn) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async move {
            let inbox = self.partners.inbox(to).await.unwrap_or_default().into_iter();
            inbox.filter(|(id, _)| !self.earlier_sms.contains(id)).map(|(_, text)| text).collect()
        })
    }

    fn ask_tester(&self, to: Msisdn, question: SmsQuestion) -> Option<BoxFuture<'_, Result<String, String>>> {
        Some(Box::pin(self.tester?.ask(to, question, self.is_interrupted)))
    }

    fn change_partner(&self, change: PartnerChange) -> BoxFuture<'_, Result<(), String>> {
        self.changes.lock().partners.push(change.clone());
        Box::pin(async move { self.partners.change(&change).await })
    }

    fn external_balance(&self, account: ExternalAccount, msisdn: Msisdn) -> BoxFuture<'_, Result<Money, String>> {
        Box::pin(self.partners.balance(account, msisdn))
    }

    fn inject(&self, _: Fault, _: Option<Duration>) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(ready(Err(NOT_PLANNED.to_owned())))
    }

    fn heal(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(ready(Err(NOT_PLANNED.to_owned())))
    }

    fn journal(&self, _: ProvinceId, _: LogTime) -> BoxFuture<'_, Option<Vec<JournalRecord>>> {
        Box::pin(ready(None))
    }

    fn books<'a>(
        &'a self,
        province: ProvinceId,
        since: LogTime,
        names: &'a Names,
    ) -> BoxFuture<'a, Result<Books, String>> {
        Box::pin(async move {
            // The plan has skipped the assertions about a province without exports.
            let Some(exports) = self.exports.get(&province) else { return Ok(Books::default()) };
            let refunds = self.refunds(names).await?;
            exports.lock().await.read(self.nation, since.business_day(), names, &refunds).await
        })
    }

    fn flush_cdrs(&self, province: ProvinceId) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move { close_cdr_file(self.nation, province).await.map(drop) })
    }

    fn orders(&self, _: ProvinceId, buyer: Msisdn, _: LogTime) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async move {
            let Some(number) = self.plan.numbers.values().find(|number| number.msisdn == buyer) else {
                return Vec::new();
            };
            let mut orders = orders_of(self.nation, number.home, buyer).await.unwrap_or_default();
            orders.retain(|id| !self.plan.earlier_orders.contains(id));
            orders
        })
    }

    fn messages(&self) -> Vec<Message> {
        recorded_messages(&self.nation.recorder)
    }

    fn faults(&self) -> Vec<FaultPeriod> {
        Vec::new()
    }
}
