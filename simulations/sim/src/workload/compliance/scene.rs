//! One province's part in a round, and the payments of its persons.

use std::time::Duration;

use mpss_client::compliance::step_up::confirm_transfer;
use mpss_client::{PlaceOrderRequest, Request, endpoints};
use mpss_domain::orders::OrderEvent;
use mpss_domain::{Money, Msisdn, OrderStatus, State, TransferId, TransferStatus};
use mpss_runtime::Clock;
use parking_lot::Mutex;

use super::persons::{Person, Role};
use super::tills::Shop;
use super::{Site, Task};
use crate::country::Country;
use crate::oracle::compliance::{Model, STEP_UP};
use crate::oracle::month::{Failure, WORK};
use crate::workload::api_session::{ClientRequest, ClientResponse};
use crate::workload::fixtures::{PASSWORD, PRICE, SimSubscriber};

/// The places of a payment: the payer's home province, and the province that the payer visits.
pub(super) const HOME: usize = 0;
pub(super) const AWAY: usize = 1;
/// Interval between polls of a payment, and their maximum number. An SMS code expires before the last.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const POLLS_MAX: u32 = 4_000;
/// Share of the payers who first send a wrong SMS code, per million.
const WRONG_CODE_PPM: u32 = 100_000;

/// The end of a payment: the id of its order or transfer, or else the code of its refusal or `reversed`.
pub(super) type End = Result<String, String>;

/// One province's part in a round. The arrays are indexed by [`HOME`] and [`AWAY`].
pub(super) struct Scene<'a> {
    pub(super) sites: [&'a Site; 2],
    pub(super) shops: [&'a Shop; 2],
    pub(super) persons: &'a [Person],
    pub(super) model: &'a Mutex<Model>,
    /// The amounts that [`Role::Anonymous`] and [`Role::Basic`] have paid in their bursts.
    pub(super) spent: Mutex<[Money; 2]>,
}

/// Returns an order for an even number of yuan.
pub(super) fn purchase(buyer: &SimSubscriber, product: &str, yuan: usize) -> Request {
    let mut order = PlaceOrderRequest::new(&buyer.msisdn, product, PASSWORD);
    (order.quantity, order.account_kind) = ((100 * yuan as i64 / PRICE) as u32, Some("virtual".into()));
    endpoints::place_order(&order).cast()
}

/// Returns the end of an order or a transfer, or `None` while it is open.
fn end_of(state: &State, id: &str) -> Option<End> {
    if let Ok(transfer) = id.parse::<TransferId>() {
        return match state.transfer(transfer)?.status {
            TransferStatus::Completed => Some(Ok(id.to_owned())),
            TransferStatus::Returned(refusal) => Some(Err(refusal.code().to_owned())),
            _ => None,
        };
    }
    let order = state.order(id.parse().ok()?).filter(|order| order.status.is_final())?;
    let declined = order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::Declined(refusal) => Some(refusal.code()),
        _ => None,
    });
    let unpaid = declined.unwrap_or(order.status.name());
    Some(if order.status == OrderStatus::Delivered { Ok(id.to_owned()) } else { Err(unpaid.to_owned()) })
}

impl Site {
    /// Sends a subscriber's request to the province `to`.
    pub(super) async fn send(
        &self,
        caller: &SimSubscriber,
        to: &Self,
        request: Request,
    ) -> Result<ClientResponse, Failure> {
        let request = ClientRequest { province: to.client.province, ..self.client.request(&caller.msisdn, &request) };
        self.client.send(&request).await
    }

    /// Reads the leader's state. Returns `None` if there is no leader.
    fn read<R>(&self, find: impl FnOnce(&State) -> Option<R>) -> Option<R> {
        let country = self.client.country();
        country.read(&country.leader(self.client.province)?, find)?
    }
}

impl Scene<'_> {
    /// Returns everything that the persons do at once.
    pub(super) fn load(&self, burst: usize) -> Vec<Task<'_>> {
        let mut tasks: Vec<Task<'_>> = Vec::new();
        for nth in 0..burst {
            tasks.push(Box::pin(self.race(Role::Anonymous, nth, burst)));
            tasks.push(Box::pin(self.race(Role::Basic, nth, burst)));
        }
        tasks.push(Box::pin(self.pay_too_often()));
        tasks.push(Box::pin(self.pay_while_listed()));
        tasks.push(Box::pin(self.pay_at_tills()));
        tasks.push(Box::pin(self.pay_at_signs()));
        tasks.push(Box::pin(self.play_stories()));
        tasks
    }

    pub(super) fn country(&self) -> &Country {
        self.sites[HOME].client.country()
    }

    pub(super) fn number(&self, role: Role, nth: usize) -> &SimSubscriber {
        &self.persons[role as usize].numbers[nth]
    }

    /// Buys for an even number of yuan.
    pub(super) fn buy<'a>(&'a self, buyer: &'a SimSubscriber, place: usize, yuan: usize) -> Task<'a, End> {
        self.pay(buyer, place, purchase(buyer, &self.sites[place].products[place], yuan))
    }

    pub(super) fn transfer<'a>(
        &'a self,
        payer: &'a SimSubscriber,
        payee: &SimSubscriber,
        amount: Money,
    ) -> Task<'a, End> {
        self.pay(
            payer,
            HOME,
            endpoints::make_transfer(&payer.msisdn, &payee.msisdn, &amount.to_string(), PASSWORD).cast(),
        )
    }

    /// Sends a payment to `place`, confirms it if it needs an SMS code, and waits for its end.
    pub(super) fn pay<'a>(&'a self, payer: &'a SimSubscriber, place: usize, request: Request) -> Task<'a, End> {
        Box::pin(async move {
            let response = Box::pin(self.sites[HOME].send(payer, self.sites[place], request)).await?;
            let end = if response.is_success() {
                // A response has one of the two ids.
                let id = [response.text("order_id"), response.text("transfer_id")].concat();
                Box::pin(self.follow(payer, place, &id)).await?
            } else {
                Err(response.text("code"))
            };
            if let Err(code) = &end {
                self.country().tally().count(&format!("unpaid as {code}"));
            }
            Ok(end)
        })
    }

    async fn follow(&self, payer: &SimSubscriber, place: usize, id: &str) -> Result<End, Failure> {
        let mut has_replied = false;
        for _ in 0..POLLS_MAX {
            if let Some(end) = self.sites[place].read(|state| end_of(state, id)) {
                return Ok(end);
            }
            if !has_replied && let Some(code) = self.received_code(payer, id) {
                Box::pin(self.confirm(payer, id, code)).await?;
                self.country().tally().count(["codes sent at home", "codes sent while roaming"][place]);
                has_replied = true;
            }
            self.country().clock().sleep(POLL_INTERVAL).await;
        }
        Err((WORK, format!("{id} does not end")))
    }

    /// Returns the code for an order or a transfer, once it has reached the payer's phone. The SMS has no id, so the
    /// state tells which of several codes is meant.
    fn received_code(&self, payer: &SimSubscriber, id: &str) -> Option<u32> {
        let msisdn: Msisdn = payer.msisdn.parse().ok()?;
        let code = self.sites[HOME].read(|state| {
            let mut open = state.confirmations_of(msisdn);
            let row = open.find(|row| row.transfer().map_or_else(|| row.order.to_string(), |it| it.to_string()) == id);
            row.map(|row| row.code)
        })?;
        let reply = format!("Y{code:06}");
        self.country().smsc().model.messages_to(&payer.msisdn).iter().any(|text| text.contains(&reply)).then_some(code)
    }

    async fn confirm(&self, payer: &SimSubscriber, id: &str, code: u32) -> Result<(), Failure> {
        let home = self.sites[HOME];
        let reply = |code: u32| -> Request {
            let build = if id.starts_with('T') { confirm_transfer } else { endpoints::confirm_order };
            build(&payer.msisdn, id, &format!("{code:06}"), "agree").cast()
        };
        if home.random.chance(WRONG_CODE_PPM) {
            let response = Box::pin(home.send(payer, home, reply((code + 1) % 1_000_000))).await?;
            if response.is_success() {
                return Err((STEP_UP, format!("a wrong code has confirmed {id}")));
            }
        }
        self.model.lock().confirmed.insert(id.to_owned());
        Box::pin(home.send(payer, home, reply(code))).await.map(drop)
    }
}
