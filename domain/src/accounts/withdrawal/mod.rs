//! 提现, withdrawal: a wallet's balance is paid to its owner (source §5.2). The subscriber's request, the closing of a
//! wallet and a claim all use the rule in `payout.rs`, and differ in their [`WithdrawalProof`].
//!
//! Like a prize, a withdrawal to a bank card or phone bill is one credit call, which the rail engine resends until it
//! has a result.
//!
//! | step | debit | credit | CDR |
//! |---|---|---|---|
//! | accepted | the wallet | `rail_returning` | 70 |
//! | credit approved | `rail_returning` | `rail_clearing` | |
//! | credit declined | `rail_returning` | the wallet | 91 |
//! | no result by the deadline | `rail_returning` | `suspense` | |
//! | the provider's file lists the credit | `suspense` | `rail_clearing` | |
//! | the provider's files do not list it | `suspense` | the wallet | 91 |
//!
//! A claim to a bank account that is not bound becomes a settlement instead, through `claims_payable` (CDR 70).

pub(crate) mod check;
pub(crate) mod claim;
pub(crate) mod credit;
pub(crate) mod payout;
mod queries;
pub(crate) mod request;

use serde::{Deserialize, Serialize};

use crate::accounts::kind::AccountKind;
use crate::base::ids::IssuedId;
use crate::base::ids::{AccountId, CallId, CustomerCode, Msisdn, WithdrawalId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;

/// The period over which the limits on withdrawals are summed, in ms.
pub const LIMIT_PERIOD_MS: u64 = 30 * 86_400_000;

/// The evidence that the owner wants a withdrawal, which determines its limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WithdrawalProof {
    /// The payment password, when a wallet is closed. The policy's `closing_refund_max` limits the amount.
    Password,
    /// A verified person's password and an SMS code. The policy's `untraced_withdrawal_max` limits the part that came
    /// from recharge cards and transfers.
    StepUp,
    /// Staff have identified the owner, and a checker has approved. There is no limit.
    Checker,
}

named_enum! {
    /// Life cycle of a withdrawal.
    WithdrawalStatus {
        /// The credit is in flight at the bank or the ISMP.
        Paying "paying",
        /// Credited.
        Paid "paid",
        /// The result was still unknown at the deadline; the provider's file decides.
        InDoubt "in_doubt",
        /// Not credited; the money is in the wallet again. Final.
        Returned "returned",
    }
}

/// One attempt to pay the balance of a wallet to another account of its subscriber.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Withdrawal {
    /// Withdrawal id; issued by the home province.
    pub id: WithdrawalId,
    /// The subscriber's number at the provider.
    pub msisdn: Msisdn,
    /// The wallet.
    pub wallet: AccountId,
    /// The bank or communication account to credit.
    pub destination: AccountId,
    /// Amount in fen.
    pub amount: Money,
    /// The parts of the amount that a return restores.
    pub(crate) shares: Shares,
    /// Current status.
    pub status: WithdrawalStatus,
    /// Index of the log entry that started it.
    pub index: u64,
    /// The credit call, which is the only one.
    pub calls: Vec<CallId>,
}

/// The parts of a withdrawal that came from the wallet's cash share and from its untraced share, in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Shares {
    pub(super) cash: Money,
    pub(super) untraced: Money,
}

/// A withdrawal as an account's response shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WithdrawalSummary {
    /// Withdrawal id.
    pub id: WithdrawalId,
    /// Amount in fen.
    pub amount: Money,
    /// The kind of the account to credit.
    pub kind: AccountKind,
    /// Its status.
    pub status: WithdrawalStatus,
}

/// The part of a withdrawal that counts against the limit of its proof.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct CountedPart {
    wallet: AccountId,
    proof: WithdrawalProof,
    /// Amount in fen.
    amount: Money,
}

/// Tables of withdrawals. Only `rows` is evicted; the others have what the rules and responses of an account need.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Withdrawals {
    pub(crate) rows: Table<WithdrawalId, Withdrawal, 32>,
    /// The parts that may still count against a customer's limits. The customer's next one removes the expired ones.
    counted: Table<(CustomerCode, WithdrawalId), CountedPart, 64>,
    /// The newest withdrawal of each wallet.
    newest: Table<AccountId, WithdrawalSummary, 64>,
    /// The newest withdrawal that each destination has returned.
    returned: Table<AccountId, WithdrawalId, 64>,
}

impl Withdrawals {
    fn counted_of(&self, customer: CustomerCode) -> impl Iterator<Item = (WithdrawalId, CountedPart)> {
        let rows = self.counted.iter_from((customer, WithdrawalId::from_bits(0)));
        rows.take_while(move |((owner, _), _)| *owner == customer).map(|((_, id), part)| (*id, *part))
    }

    /// Moves the counted parts of the wallets that `is_moved` selects from the customer code `old` to `new`.
    pub(crate) fn reassign(&mut self, old: CustomerCode, new: CustomerCode, is_moved: impl Fn(AccountId) -> bool) {
        for (id, part) in self.counted_of(old).filter(|(_, part)| is_moved(part.wallet)).collect::<Vec<_>>() {
            self.counted.remove(&(old, id));
            self.counted.insert((new, id), part);
        }
    }
}
