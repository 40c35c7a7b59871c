//! The workload. Simulated subscribers open accounts, buy, transfer, travel, mistype passwords and return orders
//! through the public API, and log the responses.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::{BusinessDay, LogTime, Money, ProvinceId};

mod api_session;
mod attackers;
mod bad_requests;
mod bets;
mod bills;
mod card_loader;
mod cards;
mod claims;
mod client;
mod codes;
mod compliance;
mod corporate;
mod crowd;
mod customer_service;
mod external_accounts;
mod finance;
mod fixtures;
mod flows;
mod gate;
mod idle;
mod losses;
mod migration;
mod month;
mod newcomers;
mod old_orders;
mod proposals;
mod recharge;
mod service;
mod shopping;
mod sp_charges;
mod subscriber;
mod tickets;
mod upp;

pub(crate) use api_session::CLIENT_HOST;
pub use api_session::{ApiSession, Body, ClientRequest, ClientResponse};
pub(crate) use attackers::Attackers;
pub use card_loader::{first_batch, load_cards, pin_of};
pub(crate) use codes::install_machine;
pub(crate) use compliance::ComplianceWorkload;
pub(crate) use corporate::CorporateWorkload;
pub(crate) use crowd::Crowd;
pub use finance::FinanceWorkload;
pub use fixtures::{Fixtures, SimProduct, SimSubscriber, create_product, create_subscribers};
pub(crate) use fixtures::{PASSWORD, post_expecting_success};
pub use flows::{Flow, FlowWeights};
pub(crate) use losses::accept_losses;
pub(crate) use month::MonthWorkload;
pub(crate) use service::ServiceWorkload;
pub use subscriber::{WorkloadOptions, run_subscriber};
pub(crate) use upp::payment_status;

use crate::record::Operation;

/// An order whose creation was acknowledged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcknowledgedOrder {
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
pub struct BalanceRead {
    /// The subscriber who read it.
    pub caller: String,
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
    pub responded_ms: u64,
}

/// The response to a reveal of PIN cards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reveal {
    /// Id of the order.
    pub order: String,
    /// The subscriber who requested it.
    pub by: String,
    /// Time of the first reveal, according to the response.
    pub revealed_at: String,
    /// Number, PIN and expiry date of each card.
    pub cards: Vec<[String; 3]>,
}

/// Result of a ticket check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TicketResult {
    /// Checked by this request, at this time.
    Checked(LogTime),
    /// Checked by another request, at this time.
    Used(LogTime),
    /// Refunded, reversed or unknown.
    Invalid,
}

/// A ticket check that got a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TicketCheck {
    /// Id of the ticket.
    pub ticket: TicketId,
    /// The gate's request id.
    pub gate: u128,
    /// The result.
    pub result: TicketResult,
}

/// An acknowledged request of staff about a record of another province.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct DelegatedRequest {
    /// The user's name.
    pub user: &'static str,
    /// The user's province.
    pub from: ProvinceId,
    /// The record's province.
    pub to: ProvinceId,
    /// The id of the record.
    pub record: String,
    /// The id of the work order that the user named, if any.
    pub work_order: Option<String>,
}

/// Responses that clients received, for the properties.
#[derive(Debug, Default)]
pub struct ClientLog {
    /// By order id.
    pub orders: BTreeMap<String, AcknowledgedOrder>,
    /// By transfer id: the payer's home.
    pub transfers: BTreeMap<String, ProvinceId>,
    /// Acknowledged changes.
    pub acks: Vec<Ack>,
    /// Balances.
    pub reads: Vec<BalanceRead>,
    /// Cards.
    pub reveals: Vec<Reveal>,
    /// Tickets.
    pub checks: Vec<TicketCheck>,
    /// Acknowledged texts, each after the id of its work order or dispute. No two are equal.
    pub texts: Vec<(String, String)>,
    /// Delegated requests.
    pub delegated: Vec<DelegatedRequest>,
    /// Imported reconciliation files, each with the errors of its active version.
    pub files: BTreeMap<(ProvinceId, Counterparty, BusinessDay), Vec<InjectedError>>,
    /// Inconsistent responses to one request, and responses that must never occur.
    pub contradictions: Vec<String>,
    /// All requests.
    pub operations: Vec<Operation>,
    /// The turns that were run.
    pub turns: BTreeSet<String>,
}

/// An error injected into a file, described as the difference that it must cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct InjectedError {
    /// The class of the difference. An omitted line becomes `ours_only` after its grace period.
    pub class: Class,
    /// The counterparty's amount minus ours, in fen.
    pub fen: Money,
}
