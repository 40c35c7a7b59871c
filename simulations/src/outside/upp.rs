//! The platform of unified payments (UPP): its own orders, which a province pays for, and virtual accounts that it
//! keeps for some subscribers, with the books of the simulator that the program ships, in virtual time.

use std::collections::BTreeMap;

use mpss_domain::{Money, Msisdn};
use mpss_gateways::NoAnswer;
use mpss_gateways::upp::{UppNotice, UppNotices};
use mpss_runtime::BoxFuture;
use mpss_simulators::upp_accounts::{Purse, Purses};
use parking_lot::Mutex;

use super::rails::{Peer, SimRails};

/// What the UPP signs its requests with, and is told things with.
pub(crate) const UPP_KEY: &[u8] = b"the key of unified payments, too";

/// What an account at the UPP has on it when it is opened, in fen.
const PURSE_FEN: i64 = 20_000;

/// What the UPP knows of the end of a payment; what stands below is truer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Heard {
    /// It is asked for; nobody has said yet.
    Nothing,
    /// Nobody knows yet: it waits to be told.
    Pending,
    /// It was refused.
    Declined,
    /// Paid: deliver.
    Paid,
    /// It is undone, or never will be.
    Reversed,
}

/// An order as the UPP has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UppOrder {
    /// The payer's number.
    pub msisdn: String,
    /// The amount.
    pub amount: Money,
    /// The province's answers so far.
    pub heard: Heard,
    /// Total refunded.
    pub refunded: Money,
    /// The notice that came about it, and how often.
    pub notice: Option<(UppNotice, u32)>,
}

/// Books of the simulated UPP.
#[derive(Debug, Default)]
pub struct SimUpp {
    pub(super) purses: Mutex<Purses>,
    orders: Mutex<BTreeMap<String, UppOrder>>,
    /// Notices that say something else than the one before.
    contradictions: Mutex<Vec<String>>,
}

impl SimUpp {
    /// A subscriber has an account there, from now on.
    pub fn open_purse(&self, msisdn: Msisdn) {
        self.purses.lock().set_purse(msisdn, Purse { balance_fen: PURSE_FEN, reserved_fen: 0 });
    }

    /// What is gone from an account, and what of that is set aside; `None` when there is none.
    #[must_use]
    pub fn taken_from(&self, msisdn: Msisdn) -> Option<(Money, Money)> {
        let purse = self.purses.lock().purse(msisdn)?;
        let gone = PURSE_FEN - purse.balance_fen - purse.reserved_fen;
        Some((Money::fen(gone), Money::fen(purse.reserved_fen)))
    }

    /// The most questions about one call.
    #[must_use]
    pub fn most_asked(&self) -> u32 {
        self.purses.lock().most_asked()
    }

    /// It takes an order, which is to be paid.
    pub fn take_order(&self, number: &str, msisdn: &str, amount: Money) {
        let (msisdn, heard) = (msisdn.to_owned(), Heard::Nothing);
        let order = UppOrder { msisdn, amount, heard, refunded: Money::ZERO, notice: None };
        self.orders.lock().insert(number.to_owned(), order);
    }

    /// It was answered about an order, or told. What is undone stays so; who was refused may have been heard the
    /// second time.
    pub fn hear(&self, number: &str, heard: Heard) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            order.heard = order.heard.max(heard);
        }
    }

    /// A refund of so much stands.
    pub fn give_back(&self, number: &str, amount: Money) {
        if let Some(order) = self.orders.lock().get_mut(number) {
            order.refunded += amount;
        }
    }

    /// The answers received for an order.
    #[must_use]
    pub fn heard(&self, number: &str) -> Heard {
        self.orders.lock().get(number).map_or(Heard::Nothing, |order| order.heard)
    }

    /// Its orders.
    #[must_use]
    pub fn orders(&self) -> BTreeMap<String, UppOrder> {
        self.orders.lock().clone()
    }

    /// Answers that contradict each other.
    #[must_use]
    pub fn contradictions(&self) -> Vec<String> {
        self.contradictions.lock().clone()
    }

    fn take_notice(&self, notice: UppNotice) {
        let heard = match &*notice.status {
            "paid" => Heard::Paid,
            "declined" => Heard::Declined,
            _ => Heard::Reversed,
        };
        let number = notice.order_number.clone();
        let mut orders = self.orders.lock();
        let wrong = match orders.get_mut(&number) {
            None => Some(format!("{notice:?} is about an order that the UPP never took")),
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
        self.contradictions.lock().extend(wrong);
        self.hear(&number, heard);
    }
}

impl UppNotices for SimRails {
    fn tell(&self, notice: UppNotice, _: u64) -> BoxFuture<'_, Result<(), NoAnswer>> {
        self.trace.mark(10, format!("{notice:?}").as_bytes());
        let link = self.link(Peer::Upp);
        Box::pin(link.post(link.profile(), 60, move |_| self.upp().take_notice(notice.clone())))
    }
}
