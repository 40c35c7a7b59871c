//! Undoes what a flow has done, however it has ended, and lists what remains.
//!
//! The order matters: products go off sale first, orders are reversed before their wallets are closed, and a wallet is
//! closed before the accounts that can receive its balance.

use std::collections::BTreeMap;
use std::time::Instant;

use mpss_client::{PlaceOrderRequest, ProductRequest, Request, endpoints};
use mpss_core::staff::built_in::USERS;
use mpss_domain::staff::{Permission, Role};
use mpss_domain::{Money, Msisdn, ProvinceId};
use mpss_steps::{Caller, PartnerChange, SpBehaviour, UppOperation, UppOperationKind};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::nation::{Nation, POLL_INTERVAL, amount, items, text};
use super::numbers::{Number, WALLET};
use super::partners::Partners;
use super::plan::Plan;
use super::test_bed::{Changes, issuer, orders_of};

/// The reason of every reversal, refund and rejection.
const REASON: &str = "end of an acceptance test";

pub(super) struct CleanUp<'a> {
    pub(super) nation: &'a Nation,
    pub(super) partners: &'a Partners<'a>,
    pub(super) plan: &'a Plan,
    pub(super) changes: Changes,
    pub(super) kept: Mutex<Vec<String>>,
}

/// What the clean-up has not undone, one sentence for each thing.
pub(super) struct Remains {
    /// The money that the run has said would stay, such as bets and prizes.
    pub(super) kept: Vec<String>,
    /// What the tester must undo by hand. It fails the flow.
    pub(super) failures: Vec<String>,
}

impl CleanUp<'_> {
    pub(super) async fn run(self) -> Remains {
        let mut failures = Vec::new();
        for (key, call) in &self.changes.undecided {
            let Request { method, path, .. } = &call.request;
            failures.push(format!("{method} {path} with the idempotency key {key} may have been applied"));
        }
        let mut note = |what: String, done: Result<(), String>| {
            failures.extend(done.err().map(|reason| format!("{what}: {reason}")));
        };
        for change in &self.changes.partners {
            note("a simulator keeps a change".to_owned(), self.restore_partner(change).await);
        }
        for (id, &province) in &self.changes.products {
            note(format!("product {id} is not withdrawn"), self.withdraw(province, id).await);
        }
        for id in self.changes.stopped.iter().filter(|id| id.starts_with('S')) {
            note(format!("SP {id} may be suspended"), self.resume(id).await);
        }
        let mut orders = self.changes.orders.clone();
        note("orders may have been overlooked".to_owned(), self.find_orders(&mut orders).await);
        for (id, province) in orders {
            note(format!("order {id} is not returned"), Box::pin(self.return_order(province, &id)).await);
        }
        for (number, &msisdn) in &self.changes.upp_orders {
            note(format!("order {number} of the UPP is not returned"), self.return_upp_order(number, msisdn).await);
        }
        for (id, &(province, earlier)) in &self.plan.pools {
            note(format!("the prize pool of {id} is changed"), self.restore_pool(province, id, earlier).await);
        }
        for number in self.plan.numbers.values() {
            note(format!("test number {}", number.msisdn), Box::pin(self.restore_number(number)).await);
        }
        Remains { kept: self.kept.into_inner(), failures }
    }

    fn keep(&self, sentence: String) {
        self.kept.lock().push(sentence);
    }

    async fn restore_partner(&self, change: &PartnerChange) -> Result<(), String> {
        let restored = match change.clone() {
            PartnerChange::Sp(sp, _) => PartnerChange::Sp(sp, SpBehaviour::Accepts),
            PartnerChange::Card { msisdn, .. } => PartnerChange::Card { msisdn, is_blocked: false },
            PartnerChange::Line { msisdn, .. } => PartnerChange::Line { msisdn, is_in_service: true },
            PartnerChange::Location(msisdn, place) => {
                let number = self.plan.numbers.values().find(|number| number.msisdn == msisdn);
                PartnerChange::Location(msisdn, number.map_or(place, |number| number.home))
            }
            _ => return Ok(()),
        };
        self.partners.change(&restored).await
    }

    async fn as_staff(&self, province: ProvinceId, request: Request) -> Result<(), String> {
        self.nation.call(province, Caller::Staff, request).await.map(drop)
    }

    /// Takes a product off sale, or out of the reviewers' queue.
    async fn withdraw(&self, province: ProvinceId, id: &str) -> Result<(), String> {
        match text(&self.nation.read(province, &format!("/v1/products/{id}")).await?["status"]) {
            "published" => self.as_staff(province, endpoints::withdraw_product(id)).await,
            "in_review" => {
                // Either reviewer may have uploaded it, and only the other one can reject it.
                let mut rejected = Ok(());
                for user in USERS.iter().rev().filter(|user| user.role == Role::Reviewer) {
                    let request = endpoints::reject_product(id, REASON);
                    rejected = self
                        .as_staff(province, request.header("authorization", format!("Bearer {}", user.token)))
                        .await;
                    if rejected.is_ok() {
                        break;
                    }
                }
                rejected
            }
            _ => Ok(()),
        }
    }

    async fn resume(&self, id: &str) -> Result<(), String> {
        let province = issuer(id).ok_or("its id is invalid")?;
        if self.nation.read(province, &format!("/v1/sps/{id}")).await?["status"] == "active" {
            return Ok(());
        }
        self.as_staff(province, Request::at("POST", &["sps", id, "resume"])).await
    }

    /// Adds the orders that no response has named: those by phone or through the ISAG, those whose response was lost,
    /// and those of customers who have come across a test product.
    async fn find_orders(&self, orders: &mut BTreeMap<String, ProvinceId>) -> Result<(), String> {
        let mut ids = Vec::new();
        for number in self.plan.numbers.values().filter(|_| !self.changes.products.is_empty()) {
            // A number without an account has no purchases.
            ids.extend(orders_of(self.nation, number.home, number.msisdn).await.unwrap_or_default());
        }
        for (product, &province) in &self.changes.products {
            if self.nation.environment.staff(province, Permission::OrderRead).is_ok() {
                let page = self.nation.read(province, &format!("/v1/orders?product={product}")).await?;
                ids.extend(items(&page["rows"]).filter_map(|row| row["order_id"].as_str()).map(str::to_owned));
            }
        }
        ids.retain(|id| !self.plan.earlier_orders.contains(id));
        let is_ours = |province: &ProvinceId| self.changes.products.values().any(|other| other == province);
        orders.extend(ids.into_iter().filter_map(|id| issuer(&id).filter(is_ours).map(|province| (id, province))));
        Ok(())
    }

    /// Reverses or refunds an order for a product of the flow, and waits until its money is back.
    async fn return_order(&self, province: ProvinceId, id: &str) -> Result<(), String> {
        let deadline = Instant::now() + self.nation.step_timeout();
        loop {
            let order = self.nation.read(province, &format!("/v1/orders/{id}")).await?;
            // The holder of a borrowed wallet may have bought something else meanwhile.
            if !self.changes.products.contains_key(text(&order["product"]["product_id"])) {
                return Ok(());
            }
            let status = text(&order["status"]);
            match status {
                _ if amount(&order["refund_pending"]).is_positive() => {}
                "created" | "paying" | "reversing" => {}
                "reserved" | "paid" | "delivering" | "delivered" | "partly_refunded" => {
                    let is_own_bet =
                        order["product"]["application"] == "lottery" && self.changes.orders.contains_key(id);
                    match self.request_return(province, &order).await? {
                        Some(obstacle) if is_own_bet => {
                            self.keep(format!("bet {id} is not returned: {obstacle}"));
                            return Ok(());
                        }
                        Some(obstacle) => return Err(obstacle),
                        None => {}
                    }
                }
                _ => return Ok(()),
            }
            if Instant::now() > deadline {
                return Err(format!("it is still {status}"));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Requests a reversal, or else a refund of the rest: as customer service, or else as the merchant. Returns
    /// the reason if the order cannot be returned, and an error if the province has not responded.
    async fn request_return(&self, province: ProvinceId, order: &Value) -> Result<Option<String>, String> {
        let environment = &self.nation.environment;
        let id = text(&order["order_id"]);
        let sp = text(&order["product"]["sp_id"]);
        let rest = (amount(&order["amount"]) - amount(&order["refunded"])).to_string();
        let mut merchants = environment.province(province)?.merchants.iter();
        let has_key = merchants.any(|merchant| merchant.id.0.to_string() == sp && merchant.key.is_some());
        let (caller, reversal, refund) = match environment.staff(province, Permission::OrderReverse) {
            Ok(_) => (Caller::Staff, endpoints::reverse_order(id, REASON), endpoints::refund_order(id, &rest, REASON)),
            Err(_) if has_key => {
                let reversal = endpoints::sp_reverse_order(id, REASON);
                (Caller::Sp(sp.to_owned()), reversal, endpoints::sp_refund_order(id, &rest, REASON))
            }
            Err(reason) => return Ok(Some(format!("{rest} yuan stay with the merchant, because {reason}"))),
        };
        let reversed = Box::pin(self.nation.exchange(province, caller.clone(), reversal)).await?;
        if reversed.is_success() || reversed.code() == "already_reversed" {
            return Ok(None);
        }
        let refunded = self.nation.call(province, caller, refund).await;
        Ok(refunded.err().map(|_| format!("the reversal of {rest} yuan was refused ({})", reversed.code())))
    }

    async fn return_upp_order(&self, number: &str, msisdn: Msisdn) -> Result<(), String> {
        let caller = |kind| Caller::Upp(UppOperation { order_number: number.to_owned(), msisdn, kind });
        let query = Request::get(format!("/v1/upp/payments/{number}?msisdn={msisdn}"));
        let payment = self.nation.exchange(ProvinceId::NATIONAL, caller(UppOperationKind::Query), query).await?;
        if matches!(payment.text("status"), "declined" | "reversing" | "reversed" | "released" | "refunded") {
            return Ok(());
        }
        let reversal = endpoints::upp_reverse(number, &msisdn.to_string(), &format!("{number}-C"), REASON);
        self.nation.call(ProvinceId::NATIONAL, caller(UppOperationKind::Reverse), reversal).await.map(drop)
    }

    async fn restore_pool(&self, province: ProvinceId, sp: &str, earlier: Money) -> Result<(), String> {
        let path = format!("/v1/sps/{sp}/prize-pool");
        let surplus = amount(&self.nation.read(province, &path).await?["balance"]) - earlier;
        // Money that finance has paid in meanwhile stays.
        let own = surplus.min(self.plan.pool_payments(sp));
        if surplus.is_negative() {
            self.keep(format!("the prize pool of {sp} has {} yuan less than before", -surplus));
        } else if own.is_positive() {
            let body = json!({ "amount": own.to_string(), "direction": "out" });
            self.as_staff(province, Request::post(path, body)).await?;
        }
        Ok(())
    }

    /// Unfreezes a number's accounts, and closes those that the flow has opened.
    async fn restore_number(&self, earlier: &Number) -> Result<(), String> {
        let Number { msisdn, home, .. } = *earlier;
        let mut reasons = Vec::new();
        let mut note = |what: String, done: Result<(), String>| {
            reasons.extend(done.err().map(|reason| format!("{what} ({reason})")));
        };
        let now = Number::read(self.nation, home, msisdn).await?;
        for (kind, account) in now.accounts.iter().filter(|(_, account)| account.status == "frozen") {
            let request = endpoints::unfreeze_account(&account.id, &self.nation.payment_password).cast();
            let unfrozen = self.nation.call(home, Caller::Subscriber(msisdn), request).await;
            note(format!("its {kind} account stays frozen"), unfrozen.map(drop));
        }
        if let Some(wallet) = now.open(WALLET) {
            note("its prize is not spent".to_owned(), Box::pin(self.spend_prizes(earlier, &wallet.id)).await);
        }

        // A reversal also returns money to a wallet that a step has closed.
        let opened = self.changes.wallets.iter().filter(|(_, holder)| **holder == msisdn).map(|(id, _)| id.as_str());
        let mut accounts: Vec<_> = opened.map(|id| (WALLET, id)).collect();
        for kind in [WALLET, "communication", "bank"] {
            let new =
                now.open(kind).filter(|_| earlier.open(kind).is_none()).map(|account| (kind, account.id.as_str()));
            accounts.extend(new.filter(|new| !accounts.contains(new)));
        }
        let is_own = |wallet: &String| self.changes.wallets.get(wallet) == Some(&msisdn) || now.has_account(wallet);
        let mut cash: Money =
            self.changes.cash.values().filter(|(wallet, _)| is_own(wallet)).map(|(_, amount)| *amount).sum();
        for (kind, id) in accounts {
            match Box::pin(self.close(earlier, id)).await {
                Err(code) if matches!(code.as_str(), "balance_not_cash" | "balance_remains") => {
                    self.keep(format!("the {kind} account of {msisdn} stays open ({code})"));
                }
                closed => note(format!("its {kind} account stays open"), closed.map(|paid_out| cash -= paid_out)),
            }
        }

        if cash.is_positive() {
            self.keep(format!("{cash} yuan of the top-ups of {msisdn} are not paid out"));
        }
        let balance = Number::read(self.nation, home, msisdn).await?.balance();
        if balance != earlier.balance() {
            self.keep(format!("the wallet of {msisdn} has {balance} yuan instead of {}", earlier.balance()));
        }
        if reasons.is_empty() { Ok(()) } else { Err(reasons.join("; ")) }
    }

    /// Pays the prizes that a wallet has won to the test merchant, with a purchase. An agent cannot pay them out, so
    /// the wallet could not be closed, and would reach its maximum balance after some runs.
    async fn spend_prizes(&self, number: &Number, wallet: &str) -> Result<(), String> {
        let Number { msisdn, home, .. } = *number;
        let Some((sp, _)) = self.plan.pools.iter().find(|(_, (province, _))| *province == home) else { return Ok(()) };
        let statement = self.nation.read(home, &format!("/v1/accounts/{wallet}/statement")).await?;
        let is_new_prize =
            |entry: &&Value| entry["kind"] == "award" && entry["log_index"].as_u64() > Some(number.log_index);
        let prizes: Money =
            items(&statement["entries"]).filter(is_new_prize).map(|entry| amount(&entry["amount"])).sum();
        if !prizes.is_positive() {
            return Ok(());
        }
        let price = prizes.to_string();
        let upload = endpoints::upload_product(&ProductRequest::new(
            sp,
            "验收测试奖金退回",
            "pay_per_use",
            "local",
            price.as_str(),
        ));
        let product = self.nation.call(home, Caller::Staff, upload.cast()).await?.text("product_id").to_owned();
        let bought = async {
            self.as_staff(home, endpoints::approve_product(&product)).await?;
            self.as_staff(home, endpoints::publish_product(&product)).await?;
            let buyer = msisdn.to_string();
            let order = PlaceOrderRequest::new(&buyer, &product, &self.nation.payment_password);
            let order: Request = endpoints::place_order(&order).cast();
            self.nation.call(home, Caller::Subscriber(msisdn), order.with_field("account_kind", WALLET)).await.map(drop)
        };
        let bought = Box::pin(bought).await;
        bought.and(self.withdraw(home, &product).await)
    }

    /// Closes an account, unless it is closed and empty. Returns the cash that the agent has paid out, which cancels
    /// the top-ups in the agent's account.
    async fn close(&self, number: &Number, id: &str) -> Result<Money, String> {
        let account = self.nation.read(number.home, &format!("/v1/accounts/{id}")).await?;
        let has_money = amount(&account["balance"]).is_positive();
        if account["status"] == "closed" && !has_money {
            return Ok(Money::ZERO);
        }
        let pays_out = has_money && self.nation.environment.province(number.home)?.agent_token.is_some();
        let caller = if pays_out { Caller::Staff } else { Caller::Subscriber(number.msisdn) };
        let request: Request = endpoints::close_account(id, &self.nation.payment_password).cast();
        let request = request.with_field("pay_out", pays_out);
        let deadline = Instant::now() + self.nation.step_timeout();
        loop {
            let response = self.nation.exchange(number.home, caller.clone(), request.clone()).await?;
            if response.is_success() {
                return Ok(amount(&response.body["paid_out"]));
            } else if response.code() != "open_orders_remain" || Instant::now() > deadline {
                return Err(response.code().to_owned());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
