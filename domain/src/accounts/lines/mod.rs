//! Phone lines and their successive owners (source §4.3).
//!
//! A number is reassigned after its line ends, so it identifies a person only for a time. Accounts and orders from
//! before the last change of owner belong to a [`FormerOwner`].

pub(crate) mod events;
mod queries;

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, CustomerCode, Msisdn};
use crate::base::time::LogTime;

/// The history of a number. Only a number that has had a line event has one.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Line {
    /// Sequence number of the last change of owner or number.
    owner_sequence: u64,
    /// Sequence number of the last SIM change. It is separate, so that a SIM change cannot hide a delayed termination.
    sim_sequence: u64,
    /// End of the period after a SIM change in which an SMS cannot authorize a payment.
    sim_is_new_until: LogTime,
    /// Log time of the last change of SIM, owner or number.
    changed_at: Option<LogTime>,
    /// Log time of the last change of owner or number.
    owner_changed_at: Option<LogTime>,
    /// The last session version of a former owner. Later password versions are higher, so old sessions stay invalid.
    password_version: u32,
    /// The salt of a password that came with its owner from another number, and the number that its tag covers.
    moved_password: Option<([u8; 16], Msisdn)>,
    /// Oldest first.
    former_owners: Vec<FormerOwner>,
    /// Wallets that came from another number, oldest first, each with the number of former owners at that time.
    moved_wallets: Vec<(AccountId, u64)>,
}

/// A subscriber who no longer has the number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerOwner {
    /// Log time at which the ownership ended.
    pub until: LogTime,
    /// The owner's customer code at that time.
    pub customer: CustomerCode,
    /// The stored-value account that holds the balance and receives late prizes and corrections.
    pub wallet: AccountId,
    /// The owner's last bank account, to which the balance can be paid.
    pub card: Option<AccountId>,
    /// The owner's newest account.
    last_account: AccountId,
}
