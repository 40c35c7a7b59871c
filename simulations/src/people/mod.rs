//! The workload. Simulated subscribers open accounts, buy, transfer, travel, mistype passwords and return orders
//! through the public API, and log the responses.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::{BusinessDay, LogTime, Money, ProvinceId};

mod api_session;
mod bets;
mod bills;
mod cards;
mod clerk;
mod codes;
mod desk;
mod finance;
mod flows;
mod gate;
mod looking_back;
mod mistakes;
mod outside;
mod proposals;
mod recharge;
mod scene;
mod shopping;
mod sp_signing;
mod subscriber_workload;
mod tickets;
mod upp;

pub(crate) use api_session::STREET;
pub use api_session::{Answer, ApiSession, Body, Question};
pub use clerk::{first_batch, load_cards, pin_of};
pub use finance::FinanceDesk;
pub use flows::{Flow, Habits};
pub(crate) use scene::PASSWORD;
pub use scene::{Goods, Person, Scene, move_in, set_out};
pub use subscriber_workload::{Rules, live};

use crate::record::Operation;

/// An order whose creation was acknowledged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acknowledged {
    /// The serving province.
    pub serving: ProvinceId,
    /// The status in the response.
    pub status: String,
    /// The idempotency key of the request.
    pub key: String,
}

/// A change that was acknowledged with its log index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ack {
    /// The province whose log it is.
    pub province: ProvinceId,
    /// The idempotency key.
    pub key: String,
    /// The log index.
    pub index: u64,
    /// Time of the response, in ms since the start of the run.
    pub at_ms: u64,
}

/// The response to a balance read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Read {
    /// The subscriber who read it.
    pub who: String,
    /// The province whose log it is.
    pub province: ProvinceId,
    /// Id of the account.
    pub account: String,
    /// Balance shown, in yuan.
    pub balance: String,
    /// Log position shown.
    pub index: u64,
    /// Time of the request, in ms since the start of the run.
    pub sent_ms: u64,
    /// Time of the response, in ms since the start of the run.
    pub answered_ms: u64,
}

/// The response to a reveal of PIN cards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reveal {
    /// Id of the order.
    pub order: String,
    /// The subscriber who requested it.
    pub by: String,
    /// Time of the first reveal, according to the response.
    pub shown_at: String,
    /// Number, PIN and expiry date of each card.
    pub cards: Vec<[String; 3]>,
}

/// Result of a ticket check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Checked by this request, at this time.
    Checked(LogTime),
    /// Checked by another request, at this time.
    Used(LogTime),
    /// Refunded, reversed or unknown.
    NoGood,
}

/// A ticket check that got a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// Id of the ticket.
    pub ticket: TicketId,
    /// The gate's request id.
    pub gate: u128,
    /// The result.
    pub verdict: Verdict,
}

/// Responses that clients received, for the properties.
#[derive(Debug, Default)]
pub struct Told {
    /// By order id.
    pub orders: BTreeMap<String, Acknowledged>,
    /// By transfer id: the payer's home.
    pub transfers: BTreeMap<String, ProvinceId>,
    /// Acknowledged changes.
    pub acks: Vec<Ack>,
    /// Balances.
    pub reads: Vec<Read>,
    /// Cards.
    pub reveals: Vec<Reveal>,
    /// Tickets.
    pub checks: Vec<Check>,
    /// Imported reconciliation files, each with the errors of its active version.
    pub files: BTreeMap<(ProvinceId, Counterparty, BusinessDay), Vec<Planted>>,
    /// Inconsistent responses to one request, and responses that must never occur.
    pub contradictions: Vec<String>,
    /// All requests.
    pub operations: Vec<Operation>,
    /// The turns that were run.
    pub turns: BTreeSet<String>,
}

/// An error injected into a file, described as the difference that it must cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Planted {
    /// The class of the difference. An omitted line becomes `ours_only` after its grace period.
    pub class: Class,
    /// The counterparty's amount minus ours, in fen.
    pub fen: Money,
}
