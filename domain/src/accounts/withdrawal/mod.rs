//! 销户退款, the withdrawal: the balance of a closed wallet is paid to the subscriber's bank card or phone bill
//! (source §5.2). Like a prize, it is one credit call, which the rail engine resends until it has a result.
//!
//! | step | debit | credit | CDR |
//! |---|---|---|---|
//! | wallet closed | the wallet | `rail_returning` | 70 |
//! | credit approved | `rail_returning` | `rail_clearing` | |
//! | credit declined | `rail_returning` | the closed wallet | 91 |
//! | no result by the deadline | `rail_returning` | `suspense` | |
//! | the provider's file lists the credit | `suspense` | `rail_clearing` | |
//! | the provider's files do not list it | `suspense` | the closed wallet | 91 |
//!
//! Closing the wallet again starts another refund of returned money. Recharge cards and transfers must not become a
//! way to bank money, so the policy limits a subscriber's refunds within [`LIMIT_PERIOD_MS`].

pub(crate) mod check;
pub(crate) mod credit;
mod queries;

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, CallId, CustomerCode, Msisdn, WithdrawalId};
use crate::base::money::Money;
use crate::base::table::Table;

/// The period to which [`crate::accounts::policy::Policy::closing_refund_max`] applies, in ms.
pub const LIMIT_PERIOD_MS: u64 = 30 * 86_400_000;

/// Life cycle of a withdrawal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WithdrawalStatus {
    /// The credit is in flight at the bank or the ISMP.
    Paying,
    /// Credited.
    Paid,
    /// The result was still unknown at the deadline; the provider's file decides.
    InDoubt,
    /// Not credited; the money is in the closed wallet again. Final.
    Returned,
}

impl WithdrawalStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Paying => "paying",
            Self::Paid => "paid",
            Self::InDoubt => "in_doubt",
            Self::Returned => "returned",
        }
    }
}

/// One attempt to pay the balance of a closed wallet to another account of its subscriber.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Withdrawal {
    /// Withdrawal id; issued by the home province.
    pub id: WithdrawalId,
    /// The subscriber, who keeps this code when the number changes.
    pub customer: CustomerCode,
    /// The subscriber's number at the time of closing.
    pub msisdn: Msisdn,
    /// The closed wallet.
    pub wallet: AccountId,
    /// The bank or communication account to credit.
    pub destination: AccountId,
    /// Amount in fen.
    pub amount: Money,
    /// Current status.
    pub status: WithdrawalStatus,
    /// Index of the log entry that started it.
    pub index: u64,
    /// The credit call, which is the only one.
    pub calls: Vec<CallId>,
}

/// Tables of withdrawals.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Withdrawals {
    pub(crate) rows: Table<WithdrawalId, Withdrawal, 32>,
    by_customer: Table<(CustomerCode, WithdrawalId), (), 64>,
}

impl Withdrawals {
    /// Moves a refund from the customer code `old` to `new`.
    pub(crate) fn reassign(&mut self, id: WithdrawalId, old: CustomerCode, new: CustomerCode) {
        self.rows.get_mut(&id).expect("the caller has found the refund").customer = new;
        self.by_customer.remove(&(old, id));
        self.by_customer.insert((new, id), ());
    }
}
