//! The pure rules of MPSS: a deterministic, replicated state machine for payments.
//!
//! One deterministic state machine owns a province's subscribers, accounts, orders, payments and
//! books. A [`Batch`] of [`Command`]s goes in with its log position and its time, a [`Reply`] for
//! each comes out; what the world has to be told is left behind as rows of state ([`Effect`]).
//!
//! ```text
//!  Batch{at, commands} ──▶ State::apply ──▶ Applied{replies, journal}
//!                              │
//!                              ├─ duplicate?  the first answer again
//!                              ├─ one verb    checks first, then one place that writes
//!                              └─ invariants  debits = credits, nothing below its floor
//! ```
//!
//! Nothing here reads a clock, draws a random number, does I/O or depends on the order of a hash
//! map: every replica of a province computes equal bytes from equal log entries.

#![deny(clippy::float_arithmetic, clippy::disallowed_methods, clippy::disallowed_types)]

pub mod accounting;
pub mod accounts;
pub mod audit;
pub mod base;
pub mod cold;
pub mod directory;
#[cfg(test)]
mod frozen;
pub mod fulfilment;
pub mod ledger;
pub mod machine;
pub mod number_plan;
pub mod orders;
pub mod products;
pub mod rails;
pub mod sms;
pub mod sps;
pub mod staff;
pub mod state;

pub use accounts::password::{PasswordVerdict, PasswordVerifier};
pub use accounts::transfer::{Transfer, TransferStatus};
pub use accounts::{Account, AccountKind, AccountSelector, AccountStatus, Subscriber};
pub use base::ids::{
    AccountId, ActId, AdjustmentId, AnyId, AwardId, BindingId, BindingRequestId, CallId, CustomerCode, DifferenceId,
    EffectId, GoodsReference, LayoutName, Msisdn, OrderId, PaymentId, PayoutFileId, ProductId, ProvinceId, RailName,
    RecordPosition, RefundId, ReversalId, RunId, SettlementId, SpApplicationId, SpId, TopUpId, TransferId, UppNumber,
    half_width, without_grouping,
};
pub use base::money::Money;
pub use base::refusal::{HiddenBecause, Refusal};
pub use base::time::{BusinessDay, LogTime};
pub use base::version::{StateVersion, VersionRange};
pub use ledger::{LedgerAccount, TrialBalance};
pub use machine::batch::{Batch, Command, Origin};
pub use machine::command::{self, Verb};
pub use number_plan::visibility::Scope;
pub use number_plan::{NumberPlan, Operator};
pub use orders::payment::{Payment, PaymentStatus};
pub use orders::{Channel, Order, OrderStatus, Purchase, PurchaseKind};
pub use sms::templates::SmsText;
pub use state::effect::{Effect, EffectRow};
pub use state::entry::BATCH_COMMANDS_MAX;
pub use state::journal::JournalRecord;
pub use state::outcome::{Applied, Outcome, Reply};
pub use state::requests::Request;
pub use state::{RowCounts, State};
