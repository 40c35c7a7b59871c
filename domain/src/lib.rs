//! The business rules of MPSS: a deterministic, replicated state machine for payments.
//!
//! Start at [`State::apply`], then follow a purchase through [`orders`].
//!
//! One state machine owns a province's subscribers, accounts, orders, payments and ledger. [`State::apply`] takes a
//! timestamped [`Batch`] of [`CommandEnvelope`]s with its log index and returns one [`Reply`] per command. Messages for
//! external systems are queued in the state as outbox rows ([`Effect`]).
//!
//! ```text
//!  Batch{at, commands} ──▶ State::apply ──▶ ApplyResult{replies, journal}
//!                              │
//!                              ├─ duplicate?  replay the stored reply
//!                              ├─ rule        validate first, then write
//!                              └─ invariants  debits = credits, no negative balance
//! ```
//!
//! This crate does not read a clock, draw random numbers, perform I/O or depend on hash map order, so all replicas of a
//! province compute identical state from identical log entries.

#![deny(clippy::float_arithmetic, clippy::disallowed_methods, clippy::disallowed_types)]

pub mod accounting;
pub mod accounts;
pub mod alarms;
pub mod audit;
pub mod base;
pub mod cold;
pub mod compliance;
pub mod controls;
pub mod corporate;
pub mod directory;
pub mod fulfilment;
pub mod jobs;
pub mod ledger;
pub mod machine;
pub mod migration;
pub mod nation;
pub mod number_plan;
pub mod orders;
pub mod partners;
pub mod policy;
pub mod products;
pub mod quarantine;
pub mod quotas;
pub mod rails;
pub mod restore;
pub mod sms;
pub mod sps;
pub mod staff;
pub mod state;
pub mod statistics;
pub mod support;
#[cfg(test)]
mod wire_format;

pub use accounts::password::{PasswordCheck, PasswordVerifier};
pub use accounts::transfer::{Transfer, TransferStatus};
pub use accounts::{Account, AccountKind, AccountSelector, AccountStatus, Subscriber};
pub use base::bank_name::BankName;
pub use base::customer_code::{NationalCode, PublicCode};
pub use base::hidden_reason::HiddenReason;
pub use base::ids::{
    AccountId, AdjustmentId, AnyId, ApprovalId, AwardId, BindingId, BindingRequestId, CallId, CorporateId,
    CustomerCode, DifferenceId, DisputeId, EffectId, LayoutName, Msisdn, OrderId, PayerId, PaymentId, PayoutFileId,
    ProductId, ProductReference, ProvinceId, RailName, RecordPosition, RefundId, ReversalId, RunId, SettlementId,
    SpApplicationId, SpId, TopUpId, TransferId, UppNumber, WithdrawalId, WorkOrderId,
};
pub use base::money::Money;
pub use base::month::Month;
pub use base::notation::{half_width, national_number, without_grouping};
pub use base::order_reference::OrderReference;
pub use base::product_code::ProductCode;
pub use base::refusal::Refusal;
pub use base::time::{BusinessDay, LogTime};
pub use base::version::{StateVersion, VersionRange};
pub use ledger::{LedgerAccount, TrialBalance};
pub use machine::batch::{Batch, CommandEnvelope, Origin};
pub use machine::command::{self, Command};
pub use machine::credential::CredentialVersion;
pub use number_plan::visibility::Scope;
pub use number_plan::{NumberPlan, Operator};
pub use orders::payment::{Payment, PaymentStatus};
pub use orders::{Channel, Order, OrderStatus, Purchase, PurchaseKind};
pub use sms::templates::SmsContent;
pub use state::effect::{Effect, EffectRow};
pub use state::entry::BATCH_COMMANDS_MAX;
pub use state::journal::JournalRecord;
pub use state::outcome::{ApplyResult, Outcome, Reply};
pub use state::requests::Request;
pub use state::{RowCounts, State};
