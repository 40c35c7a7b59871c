//! The facts about a debit that the compliance rules check and count.

use crate::accounts::Account;
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;

/// The purpose of a debit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// An order of this or another province.
    Purchase,
    /// A transfer to another subscriber.
    Transfer,
    /// An order of the UPP.
    Upp,
    /// A sweep to the subscriber's account at the UPP.
    Sweep,
}

/// A debit of one of this province's subscribers.
#[derive(Clone, Copy)]
pub(crate) struct DebitFacts {
    pub(crate) msisdn: Msisdn,
    pub(crate) account: AccountId,
    /// Amount in fen; zero for a free order.
    pub(crate) amount: Money,
    pub(crate) purpose: Purpose,

    /// Whether the wallet pays, here or at the UPP.
    pub(crate) from_balance: bool,
    /// Whether the debit pays a bill, which has its own limits.
    pub(crate) is_bill: bool,
}

impl DebitFacts {
    /// Returns the facts of a sweep of `amount` fen.
    pub(crate) const fn of_sweep(wallet: &Account, amount: Money) -> Self {
        Self {
            msisdn: wallet.msisdn,
            account: wallet.id,
            amount,
            purpose: Purpose::Sweep,
            from_balance: true,
            is_bill: false,
        }
    }
}
