//! The UPP (unified payment platform) in a simulated run: its virtual accounts, and a record of its orders for the
//! oracles.

use std::collections::BTreeMap;

use mpss_domain::{Money, Msisdn};
use mpss_gateways::NoResponse;
use mpss_gateways::upp::{UppWebhook, UppWebhooks};
use mpss_partners::upp_accounts::{VirtualAccount, VirtualAccountBook};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;

use super::rails::{Peer, SimRails};

/// HMAC key of the UPP's requests and of webhooks to it.
pub(crate) const UPP_KEY: &[u8] = b"the key of unified payments, too";

/// Opening balance of an account at the UPP, in fen.
const OPENING_BALANCE_FEN: i64 = mpss_steps::UPP_OPENING_BALANCE.as_fen();

/// Status of a payment as known to the UPP. A later variant overrides an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum UppPaymentStatus {
    /// Requested, with no response yet.
    Requested,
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
    pub status: UppPaymentStatus,
    /// Total refunded.
    pub refunded: Money,
    /// The webhook received for the order, and the number of times it arrived.
    pub webhook: Option<(UppWebhook, u32)>,
}

/// State of the simulated UPP.
#[derive(Debug, Default)]
pub struct SimUpp {
    pub(super) accounts: Mutex<VirtualAccountBook>,
    orders: Mutex<BTreeMap<String, UppOrder>>,
    /// Descriptions of webhooks that contradict an earlier one or name an unknown order.
    contradictions: Mutex<Vec<String>>,
}

impl SimUpp {
    /// Opens an account for a subscriber.
    pub fn open_account(&self, msisdn: Msisdn) {
        self.accounts.lock().set_account(msisdn, VirtualAccount { balance_fen: OPENING_BALANCE_FEN, reserved_fen: 0 });
    }

    /// Returns the amounts debited from and reserved on an account, or `None` if it does not exist.
    #[must_use]
    pub fn debited_from(&self, msisdn: Msisdn) -> Option<(Money, Money)> {
        let account = self.accounts.lock().account(msisdn)?;
        let debited = OPENING_BALANCE_FEN - account.balance_fen - account.reserved_fen;
        Some((Money::fen(debited), Money::fen(account.reserved_fen)))
    }

    /// Returns the highest number of status queries for one call.
    #[must_use]
    pub fn max_queries(&self) -> u32 {
        self.accounts.lock().max_queries()
    }

    /// Records a new, unpaid order.
    pub fn add_order(&self, number: &str, msisdn: &str, amount: Money) {
        let (msisdn, status) = (msisdn.to_owned(), UppPaymentStatus::Requested);
        let order = UppOrder { msisdn, amount, status, refunded: Money::ZERO, webhook: None };
        self.orders.lock().insert(number.to_owned(), order);
    }

    /// Records an order unless it is known. An order that was reversed before its payment has the amount zero so far.
    pub fn ensure_order(&self, number: &str, msisdn: &str, amount: Money) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            if !order.amount.is_positive() {
                order.amount = amount;
            }
            return;
        }
        self.add_order(number, msisdn, amount);
    }

    /// Records the status from a response or webhook. A reversal is final, but a retry may turn a decline into a
    /// payment.
    pub fn record_status(&self, number: &str, status: UppPaymentStatus) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            order.status = order.status.max(status);
        }
    }

    /// Records a successful refund.
    pub fn record_refund(&self, number: &str, amount: Money) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            order.refunded += amount;
        }
    }

    /// Returns the payment status of an order.
    #[must_use]
    pub fn status(&self, number: &str) -> UppPaymentStatus {
        self.orders.lock().get(number).map_or(UppPaymentStatus::Requested, |order| order.status)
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

    fn receive_webhook(&self, webhook: UppWebhook) {
        let status = match &*webhook.status {
            "paid" => UppPaymentStatus::Paid,
            "declined" => UppPaymentStatus::Declined,
            _ => UppPaymentStatus::Reversed,
        };
        let number = webhook.order_number.clone();
        let mut orders = self.orders.lock();
        let inconsistency = match orders.get_mut(&number) {
            None => Some(format!("{webhook:?} names an unknown order")),
            Some(order) => match &mut order.webhook {
                Some((known, _)) if *known != webhook => Some(format!("{known:?}, then {webhook:?}")),
                Some((_, times)) => {
                    *times += 1;
                    None
                }
                none => {
                    *none = Some((webhook, 1));
                    None
                }
            },
        };
        drop(orders);
        self.contradictions.lock().extend(inconsistency);
        self.record_status(&number, status);
    }
}

impl UppWebhooks for SimRails {
    fn notify(&self, webhook: UppWebhook, _: u64) -> BoxFuture<'_, Result<(), NoResponse>> {
        self.trace.mark(10, format!("{webhook:?}").as_bytes());
        let link = self.link(Peer::Upp);
        Box::pin(link.post(link.profile(), 60, move |_| self.upp().receive_webhook(webhook.clone())))
    }
}
