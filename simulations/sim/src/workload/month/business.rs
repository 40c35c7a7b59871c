//! The subscribers' transactions of each day.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_client::{
    BankBindRequest, CreateAwardRequest, OpenAccountRequest, PayUppRequest, PlaceOrderRequest, TopUpRequest, endpoints,
};
use mpss_core::amount::yuan;
use mpss_core::staff::built_in::AGENT;
use mpss_domain::{Money, Msisdn, ProvinceId};
use mpss_runtime::Random;

use crate::external::{BANK_KEY, UPP_KEY, UppPaymentStatus, token_of};
use crate::oracle::month::Failure;
use crate::scenario::{Month, Transaction};
use crate::workload::api_session::ApiSession;
use crate::workload::client::{Client, STAFF};
use crate::workload::fixtures::{Fixtures, OPENING_BALANCE, PASSWORD, PRICE, SimSubscriber};
use crate::world::SeededRandom;

/// An order that has had no prize or reversal.
#[derive(Clone)]
struct Sale {
    serving: ProvinceId,
    order: String,
    sp: String,
    buyer: String,
    fen: i64,
    is_by_card: bool,
}

pub(super) struct Business {
    clients: BTreeMap<ProvinceId, Client>,
    month: Month,
    fixtures: Arc<Fixtures>,
    random: Arc<SeededRandom>,
    todays_sales: Vec<Sale>,
    earlier_sales: Vec<Sale>,
    /// The agent's own record of the cash that it has collected.
    cash: BTreeMap<ProvinceId, Money>,
}

impl Business {
    pub(super) fn new(session: &ApiSession, month: &Month, fixtures: Arc<Fixtures>) -> Self {
        let provinces = session.country().plan().provinces.iter();
        Self {
            clients: provinces.map(|province| (*province, Client::new(session, *province, "business"))).collect(),
            month: month.clone(),
            fixtures,
            random: session.country().random().named("business"),
            todays_sales: Vec::new(),
            earlier_sales: Vec::new(),
            cash: BTreeMap::new(),
        }
    }

    pub(super) fn agent_cash(&self, province: ProvinceId) -> Money {
        self.cash.get(&province).copied().unwrap_or_default()
    }

    pub(super) fn collect_cash(&mut self, province: ProvinceId, amount: Money) {
        *self.cash.entry(province).or_default() += amount;
        let (client, agent) = (&self.clients[&province], format!("agent:{}", AGENT.name));
        client.country().rails().with_custody(|bank| bank.payers.collect(&agent, province, client.today(), amount));
    }

    /// Gives each subscriber a phone bill account and a bank card.
    pub(super) async fn open_accounts(&mut self) -> Result<(), Failure> {
        for (nth, me) in self.fixtures.subscribers.clone().into_iter().enumerate() {
            self.collect_cash(me.home, Money::fen(OPENING_BALANCE));
            let (home, number) = (&self.clients[&me.home], me.msisdn.as_str());
            let msisdn: Msisdn = number.parse().expect("a number");
            home.session.set_password(number, PASSWORD);
            let open = endpoints::open_account(&OpenAccountRequest::new(number, "communication", PASSWORD));
            home.call(number, &open).await?;
            let card = BankBindRequest {
                msisdn: number.into(),
                bank: "01020000".into(),
                card_token: token_of(msisdn, 0).into(),
                card_last_four: "0001".into(),
                mode: ["real_time", "pre_freeze"][nth % 2].into(),
                holder_checked: true,
                binding_request_id: None,
            };
            home.call(number, &endpoints::bank_bind_card(&card).signed(BANK_KEY)).await?;
            let code = home.idle_state().await?.waiting_binding(msisdn).map_or(0, |binding| binding.code);
            let confirm = endpoints::confirm_binding(number, &format!("{code:06}"), PASSWORD);
            home.call(number, &confirm).await?;
        }
        Ok(())
    }

    pub(super) async fn wait_until_idle(&self) -> Result<(), Failure> {
        // The last step of one province can start a call in another.
        for _ in 0..2 {
            for client in self.clients.values() {
                client.idle_state().await.map_err(|failure| client.with_books(failure))?;
            }
        }
        Ok(())
    }

    pub(super) async fn run_day(&mut self) -> Result<(), Failure> {
        for kind in self.month.transactions.clone() {
            let me = self.random.pick(&self.fixtures.subscribers).clone();
            let [min, max] = self.month.amount_fen.map(u64::from);
            let fen = self.random.between(min, max).cast_signed();
            let is_accepted = match kind {
                Transaction::CashTopUp | Transaction::CardTopUp | Transaction::Recharge => {
                    self.top_up(kind, &me, fen).await?
                }
                Transaction::WalletPurchase => self.buy(&me, "virtual", fen).await?,
                Transaction::BillPurchase => self.buy(&me, "communication", fen).await?,
                Transaction::CardPurchase => self.buy(&me, "bank", fen).await?,
                Transaction::Transfer => self.transfer(&me, fen).await?,
                Transaction::UppPayment => self.pay_upp(&me, fen).await?,
                Transaction::Prize | Transaction::Reversal | Transaction::Refund => self.credit_buyer(kind).await?,
            };
            if is_accepted {
                self.clients[&me.home].cover(&format!("{kind:?}"));
            }
        }
        // From tomorrow on, a chargeback may withhold the refund to a card, but the property of rails expects it to be paid.
        self.todays_sales.retain(|sale| !sale.is_by_card);
        self.earlier_sales.append(&mut self.todays_sales);
        Ok(())
    }

    async fn top_up(&mut self, kind: Transaction, me: &SimSubscriber, fen: i64) -> Result<bool, Failure> {
        let home = &self.clients[&me.home];
        let request = if kind == Transaction::CashTopUp {
            home.request(STAFF, &endpoints::top_up_in_cash(&me.account, &yuan(fen)))
        } else if kind == Transaction::CardTopUp {
            let (amount, payment_password) = (Some(yuan(fen).into()), Some(PASSWORD.into()));
            let body = TopUpRequest { method: "bank_card".into(), amount, card_pin: None, payment_password };
            home.request(&me.msisdn, &endpoints::top_up_by_card(&me.account, &body))
        } else {
            let pin = format!("77{:016}", self.random.below(1 << 50));
            home.country().rails().issue_recharge_card(&pin, fen);
            let card_pin = Some(pin.as_str().into());
            let body = TopUpRequest { method: "recharge_card".into(), card_pin, ..TopUpRequest::default() };
            home.request(&me.msisdn, &endpoints::top_up_by_card(&me.account, &body))
        };
        let is_accepted = home.send(&request).await?.is_success();
        if is_accepted && kind == Transaction::CashTopUp {
            self.collect_cash(me.home, Money::fen(fen));
        }
        Ok(is_accepted)
    }

    async fn buy(&mut self, me: &SimSubscriber, account_kind: &'static str, fen: i64) -> Result<bool, Failure> {
        let mut products = self.fixtures.products.clone();
        products.retain(|product| (product.scope == "local") == (product.province == me.home));
        let product = self.random.pick(&products);
        let location = if product.province.is_national() { me.home } else { product.province };
        let client = &self.clients[&location];
        client.country().rails().move_phone(&me.msisdn, location);
        let quantity = (fen / PRICE).max(1);
        let order = endpoints::place_order(&PlaceOrderRequest::new(&me.msisdn, &product.product, PASSWORD))
            .with_field("price", yuan(PRICE))
            .with_field("account_kind", account_kind)
            .with_field("quantity", quantity);
        let response = client.send(&client.request(&me.msisdn, &order)).await?;
        let Some(sp) = response.body["product"]["sp_id"].as_str() else { return Ok(false) };
        self.todays_sales.push(Sale {
            serving: product.province,
            order: response.text("order_id"),
            sp: sp.to_owned(),
            buyer: me.msisdn.clone(),
            fen: quantity * PRICE,
            is_by_card: account_kind == "bank",
        });
        Ok(true)
    }

    async fn transfer(&self, me: &SimSubscriber, fen: i64) -> Result<bool, Failure> {
        let others: Vec<_> = self.fixtures.subscribers.iter().filter(|other| other.msisdn != me.msisdn).collect();
        if others.is_empty() {
            return Ok(false);
        }
        let transfer = endpoints::make_transfer(&me.msisdn, &self.random.pick(&others).msisdn, &yuan(fen), PASSWORD);
        let home = &self.clients[&me.home];
        Ok(home.send(&home.request(&me.msisdn, &transfer)).await?.is_success())
    }

    async fn pay_upp(&self, me: &SimSubscriber, fen: i64) -> Result<bool, Failure> {
        let home = &self.clients[&me.home];
        let (upp, number) = (home.country().rails().upp(), home.new_key());
        upp.add_order(&number, &me.msisdn, Money::fen(fen));
        let order = PayUppRequest {
            order_number: number.as_str().into(),
            msisdn: me.msisdn.as_str().into(),
            account_kind: Some("virtual".into()),
            amount_fen: fen,
            title: "机票".into(),
            payment_password: PASSWORD.into(),
        };
        let request = home.request(&me.msisdn, &endpoints::upp_pay(&order).signed(UPP_KEY));
        let is_paid = home.send(&request).await?.is_success();
        upp.record_status(&number, if is_paid { UppPaymentStatus::Paid } else { UppPaymentStatus::Declined });
        if is_paid {
            home.call(&me.msisdn, &endpoints::upp_confirm(&number, &me.msisdn).signed(UPP_KEY)).await?;
        }
        Ok(is_paid)
    }

    /// Awards a prize for a sale, reverses it, or refunds part of it.
    async fn credit_buyer(&mut self, kind: Transaction) -> Result<bool, Failure> {
        let is_earlier = kind == Transaction::Refund && !self.earlier_sales.is_empty() && self.random.chance(500_000);
        let sales = if is_earlier { &mut self.earlier_sales } else { &mut self.todays_sales };
        if sales.is_empty() {
            return Ok(false);
        }
        let index = usize::try_from(self.random.below(sales.len() as u64)).unwrap_or(0);
        // A refunded sale stays, so that another part can be refunded after its payout.
        let sale = if kind == Transaction::Refund { sales[index].clone() } else { sales.swap_remove(index) };
        let client = &self.clients[&sale.serving];
        client.idle_state().await?;
        let amount = yuan(self.random.between(1, sale.fen.unsigned_abs() / 4).cast_signed());
        let request = match kind {
            Transaction::Prize => {
                // A prize closes the draw, so the SP's other bets can no longer be refunded.
                self.todays_sales.retain(|other| other.sp != sale.sp);
                self.earlier_sales.retain(|other| other.sp != sale.sp);
                let reference = client.new_key();
                let award = endpoints::request_award(&CreateAwardRequest {
                    sp_id: sale.sp.as_str().into(),
                    reference: reference.as_str().into(),
                    order_id: sale.order.as_str().into(),
                    msisdn: sale.buyer.as_str().into(),
                    prize: amount.as_str().into(),
                    account_kind: (*self.random.pick(&["virtual", "communication", "bank"])).into(),
                });
                client.request(STAFF, &award)
            }
            Transaction::Reversal => client
                .request(&sale.sp, &endpoints::sp_reverse_order(&sale.order, "buyer asked"))
                .signed_by_sp(&sale.sp),
            _ => client
                .request(&sale.sp, &endpoints::sp_refund_order(&sale.order, &amount, "buyer asked"))
                .signed_by_sp(&sale.sp),
        };
        Ok(client.send(&request).await?.is_success())
    }
}
