//! The cash share of wallets (source §5.2): money paid in at an agent, including such money that was spent and returned.

use std::collections::BTreeMap;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason};
use mpss_domain::{AccountId, JournalRecord, LedgerAccount, LogTime, Money};

/// The time by which the clock of an order's province may be ahead, in ms.
const CLOCK_MARGIN_MS: u64 = 3_600_000;

/// The shares of the wallets whose every posting the model understands.
#[derive(Debug, Clone, Default)]
pub(super) struct CashShares(BTreeMap<AccountId, Share>);

#[derive(Debug, Clone, Default)]
struct Share {
    cash: Money,
    other: Money,
    /// Cash that was spent and not returned.
    cash_spent: Money,
    /// Other money that was spent and not returned.
    other_spent: Money,
    other_spent_at: LogTime,
    has_had_other: bool,
}

impl CashShares {
    /// Returns the cash in a wallet, or `None` if it is unknown.
    pub(super) fn of(&self, wallet: AccountId) -> Option<Money> {
        self.0.get(&wallet).map(|share| share.cash)
    }

    pub(super) fn follow(&mut self, journal: &[JournalRecord]) {
        for record in journal {
            match &record.body {
                JournalBody::AccountChanged { account, change: AccountChange::Opened } => {
                    self.0.insert(*account, Share::default());
                }
                JournalBody::Posted { reason, postings, .. } => {
                    let is_cash = postings.iter().any(|(account, _)| *account == LedgerAccount::AgentCash);
                    for (account, amount) in postings {
                        if let LedgerAccount::Wallet(wallet) = account {
                            self.post(*wallet, -*amount, reason, is_cash, record.at);
                        }
                    }
                }
                _ => {}
            }
        }
    }

    fn post(&mut self, wallet: AccountId, change: Money, reason: &PostingReason, is_cash: bool, at: LogTime) {
        let Some(share) = self.0.get_mut(&wallet) else { return };
        match reason {
            PostingReason::TopUp(_) | PostingReason::PayOut(_) if is_cash => share.cash += change,
            PostingReason::TopUp(_) | PostingReason::Award(_) | PostingReason::Transfer(_) if change.is_positive() => {
                share.other += change;
                share.has_had_other = true;
            }
            PostingReason::Purchase(_) | PostingReason::Transfer(_) => share.spend(-change, at),
            PostingReason::Reversal(order) | PostingReason::Refund(order, _) => {
                let was_all_cash = order.issued_at().ms_since(share.other_spent_at) > CLOCK_MARGIN_MS;
                share.take_back(change, if was_all_cash { Money::ZERO } else { share.other_spent });
            }
            PostingReason::TransferReturned(_) => share.take_back(change, share.other_spent),
            _ => drop(self.0.remove(&wallet)),
        }
    }
}

impl Share {
    /// Cash is spent last.
    fn spend(&mut self, amount: Money, at: LogTime) {
        let other = amount.min(self.other);
        if other.is_positive() {
            self.other -= other;
            self.other_spent += other;
            self.other_spent_at = at;
        }
        self.cash -= amount - other;
        self.cash_spent += amount - other;
    }

    /// Cash is returned last, after `other_max` of other money.
    fn take_back(&mut self, amount: Money, other_max: Money) {
        let other = amount.min(other_max);
        let cash = if self.has_had_other { (amount - other).min(self.cash_spent) } else { amount };
        self.other_spent -= other;
        self.cash_spent -= cash.min(self.cash_spent);
        self.cash += cash;
        self.other += amount - cash;
    }
}
