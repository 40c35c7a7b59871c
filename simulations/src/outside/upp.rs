//! The UPP (unified payment platform) in a simulated run: its virtual accounts, and a record of its orders for the
//! oracles.

use std::collections::BTreeMap;

use mpss_domain::{Money, Msisdn};
use mpss_gateways::NoAnswer;
use mpss_gateways::upp::{UppNotice, UppNotices};
use mpss_runtime::BoxFuture;
use mpss_simulators::upp_accounts::{Purse, Purses};
use parking_lot::Mutex;

use super::rails::{Peer, SimRails};

/// HMAC key of the UPP's requests and of webhooks to it.
pub(crate) const UPP_KEY: &[u8] = b"the key of unified payments, too";

/// Opening balance of an account at the UPP, in fen.
const OPENING_BALANCE_FEN: i64 = 20_000;

/// Status of a payment as known to the UPP. A later variant overrides an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Heard {
    /// Requested, with no response yet.
    Nothing,
    /// Pending; a webhook will report the outcome.
    Pending,
    /// Declined.
    Declined,
    /// Paid, so the order can be delivered.
    Paid,
    /// Reversed, or blocked from ever being paid.
    Reversed,
}

/// The UPP's record of an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UppOrder {
    /// The payer's number.
    pub msisdn: String,
    /// The amount.
    pub amount: Money,
    /// Payment status reported by the province so far.
    pub heard: Heard,
    /// Total refunded.
    pub refunded: Money,
    /// The webhook received for the order, and the number of times it arrived.
    pub notice: Option<(UppNotice, u32)>,
}

/// State of the simulated UPP.
#[derive(Debug, Default)]
pub struct SimUpp {
    pub(super) purses: Mutex<Purses>,
    orders: Mutex<BTreeMap<String, UppOrder>>,
    /// Descriptions of webhooks that contradict an earlier one or name an unknown order.
    contradictions: Mutex<Vec<String>>,
}

impl SimUpp {
    /// Opens an account for a subscriber.
    pub fn open_purse(&self, msisdn: Msisdn) {
        self.purses.lock().set_purse(msisdn, Purse { balance_fen: OPENING_BALANCE_FEN, reserved_fen: 0 });
    }

    /// Returns the amounts debited from and reserved on an account, or `None` if it does not exist.
    #[must_use]
    pub fn taken_from(&self, msisdn: Msisdn) -> Option<(Money, Money)> {
        let purse = self.purses.lock().purse(msisdn)?;
        let debited = OPENING_BALANCE_FEN - purse.balance_fen - purse.reserved_fen;
        Some((Money::fen(debited), Money::fen(purse.reserved_fen)))
    }

    /// Returns the highest number of status queries for one call.
    #[must_use]
    pub fn most_asked(&self) -> u32 {
        self.purses.lock().most_asked()
    }

    /// Records a new, unpaid order.
    pub fn take_order(&self, number: &str, msisdn: &str, amount: Money) {
        let (msisdn, heard) = (msisdn.to_owned(), Heard::Nothing);
        let order = UppOrder { msisdn, amount, heard, refunded: Money::ZERO, notice: None };
        self.orders.lock().insert(number.to_owned(), order);
    }

    /// Records the status from a response or webhook. A reversal is final, but a retry may turn a decline into a
    /// payment.
    pub fn hear(&self, number: &str, heard: Heard) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            order.heard = order.heard.max(heard);
        }
    }

    /// Records a successful refund.
    pub fn give_back(&self, number: &str, amount: Money) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            order.refunded += amount;
        }
    }

    /// Returns the payment status of an order.
    #[must_use]
    pub fn heard(&self, number: &str) -> Heard {
        self.orders.lock().get(number).map_or(Heard::Nothing, |order| order.heard)
    }

    /// Returns all orders by number.
    #[must_use]
    pub fn orders(&self) -> BTreeMap<String, UppOrder> {
        self.orders.lock().clone()
    }

    /// Returns descriptions of the inconsistent webhooks.
    #[must_use]
    pub fn contradictions(&self) -> Vec<String> {
        self.contradictions.lock().clone()
    }

    fn receive_webhook(&self, notice: UppNotice) {
        let heard = match &*notice.status {
            "paid" => Heard::Paid,
            "declined" => Heard::Declined,
            _ => Heard::Reversed,
        };
        let number = notice.order_number.clone();
        let mut orders = self.orders.lock();
        let inconsistency = match orders.get_mut(&number) {
            None => Some(format!("{notice:?} names an unknown order")),
            Some(order) => match &mut order.notice {
                Some((known, _)) if *known != notice => Some(format!("{known:?}, then {notice:?}")),
                Some((_, times)) => {
                    *times += 1;
                    None
                }
                none => {
                    *none = Some((notice, 1));
                    None
                }
            },
        };
        drop(orders);
        self.contradictions.lock().extend(inconsistency);
        self.hear(&number, heard);
    }
}

impl UppNotices for SimRails {
    fn tell(&self, notice: UppNotice, _: u64) -> BoxFuture<'_, Result<(), NoAnswer>> {
        self.trace.mark(10, format!("{notice:?}").as_bytes());
        let link = self.link(Peer::Upp);
        Box::pin(link.post(link.profile(), 60, move |_| self.upp().receive_webhook(notice.clone())))
    }
}
