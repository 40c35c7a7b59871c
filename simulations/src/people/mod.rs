//! Simulated subscribers: they open accounts, buy, send money, travel, forget passwords and change their minds, each
//! through the public API as an integrator's program would, and write down what they were told.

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

/// An order somebody has an answer about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acknowledged {
    /// The serving province.
    pub serving: ProvinceId,
    /// The status that was told.
    pub status: String,
    /// The request id it was placed with.
    pub key: String,
}

/// A change that was acknowledged with its position in the province's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ack {
    /// The province whose log it is.
    pub province: ProvinceId,
    /// The request id.
    pub key: String,
    /// The position.
    pub index: u64,
    /// When the answer came, in milliseconds since the run began.
    pub at_ms: u64,
}

/// A balance that was shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Read {
    /// The subscriber who was told.
    pub who: String,
    /// The province whose log it is.
    pub province: ProvinceId,
    /// Id of the account.
    pub account: String,
    /// Balance shown, in yuan.
    pub balance: String,
    /// Log position shown.
    pub index: u64,
    /// When it was asked for, in milliseconds since the run began.
    pub sent_ms: u64,
    /// When it was shown.
    pub answered_ms: u64,
}

/// Cards that were shown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reveal {
    /// Id of the order.
    pub order: String,
    /// The subscriber who asked.
    pub by: String,
    /// Time of the first reveal, as the answer gave it.
    pub shown_at: String,
    /// Number, PIN and last day of each.
    pub cards: Vec<[String; 3]>,
}

/// Result of a ticket check, as the gate was told.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Checked by this gate's request, at that time.
    Checked(LogTime),
    /// Another one had checked it, at that time.
    Used(LogTime),
    /// Refunded, reversed, or no ticket.
    NoGood,
}

/// A ticket that a gate had an answer about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// Id of the ticket.
    pub ticket: TicketId,
    /// The gate's request id.
    pub gate: u128,
    /// The result it was given.
    pub verdict: Verdict,
}

/// Responses that subscribers were given, for the invariants.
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
    /// Counterparties' files that were taken, each with the errors of the version in force.
    pub files: BTreeMap<(ProvinceId, Counterparty, BusinessDay), Vec<Planted>>,
    /// Two answers to one request that are not the same, and answers that nobody should get.
    pub contradictions: Vec<String>,
    /// Everything anybody asked for.
    pub operations: Vec<Operation>,
    /// The turns that were lived.
    pub turns: BTreeSet<String>,
}

/// An error that was put into a file, as the difference that it must become.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Planted {
    /// Its class; a line that was left out is `ours_only` once it has had its time.
    pub class: Class,
    /// What they seem to have more than we, in fen.
    pub fen: Money,
}
