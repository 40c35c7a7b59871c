//! The fee sweep (手续费结转, accounting 5.9): a settlement that pays earned fees to the company's own account.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::counterparty::Counterparty;
use crate::accounting::days::surplus::{Surplus, SweepConstraint};
use crate::accounting::general_ledger::entries::turnover_without_entries;
use crate::accounting::settlement::{Settlement, SettlementKind, SettlementStatus, settle};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that creates a fee sweep. It requires maker-checker approval, and its limits apply at the approval too.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SweepFees {
    /// The amount, in fen.
    pub amount: Money,
}

impl StaffCommand for SweepFees {
    fn case(&self, state: &State) -> Case {
        let payee = Counterparty::OwnFunds;
        let account = state.payout_account(&payee, state.payout_account_version(&payee));
        let account = account.map(|(holder, account)| format!("{holder} {} {}", account.bank, account.last_four));
        Case::new(Permission::FeeSweep, payee).after(json!({ "account": account, "amount": self.amount.to_string() }))
    }
}

/// The limits of a fee sweep, in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SweepLimits {
    /// Fee and interest income, less channel fees, bank charges, write-offs and earlier sweeps; may be negative.
    pub earned: Money,
    /// The custody surplus that is not spent yet; never negative.
    pub surplus: Money,
    /// The calculation of `surplus`, or the reason why there is none.
    pub calculation: Result<Surplus, SweepConstraint>,
}

impl SweepLimits {
    /// Returns the reason why no more than [`Self::available`] can be swept.
    #[must_use]
    pub fn constraint(&self) -> SweepConstraint {
        match self.calculation {
            Err(constraint) => constraint,
            Ok(_) if self.surplus < self.earned => SweepConstraint::Surplus,
            Ok(_) => SweepConstraint::Income,
        }
    }

    /// Returns the largest amount that can be swept.
    #[must_use]
    pub fn available(&self) -> Money {
        self.earned.min(self.surplus).max(Money::ZERO)
    }
}

impl State {
    /// Returns the current limits of a fee sweep.
    #[must_use]
    pub fn sweep_limits(&self) -> SweepLimits {
        use LedgerAccount::{OwnFunds, WrittenOff};
        let debit = |account| {
            let turnover = turnover_without_entries(self, &self.books, self.open_day(), account);
            Money::fen(i64::try_from(turnover.debit - turnover.credit).expect("a balance fits in 64 bits"))
        };
        let own: Money = LedgerAccount::OWN.iter().copied().map(debit).sum();
        // A credit that was written off may be a client's money, so it is not income.
        let income = debit(OwnFunds) - own + debit(WrittenOff).min(Money::ZERO);
        // A returned sweep can be instructed again.
        let returned = self.party(&Counterparty::OwnFunds).map_or(Money::ZERO, |party| party.returned);
        // Other withdrawals count as sweeps, but money that the company paid in is not income.
        let withdrawn = self.accounting.settlements.swept.max(debit(OwnFunds) + returned);
        let calculation = self.custody_surplus().map(|one| Surplus { spent_since: one.spent_since + returned, ..one });
        SweepLimits {
            earned: income - withdrawn,
            surplus: calculation.map_or(Money::ZERO, |one| one.remaining()),
            calculation,
        }
    }
}

/// Creates and posts a sweep, which is then instructed like any payout.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`], [`Refusal::PayoutsHeld`], [`Refusal::OwnAccountMissing`],
/// [`Refusal::SweepExceedsIncome`], [`Refusal::SweepExceedsSurplus`].
pub(crate) fn sweep_fees(state: &mut State, &SweepFees { amount }: &SweepFees) -> Result<Outcome, Refusal> {
    if !amount.is_positive() {
        return Err(Refusal::AmountOutOfRange);
    }
    state.check_payouts_released()?;
    if state.payout_account_version(&Counterparty::OwnFunds) == 0 {
        return Err(Refusal::OwnAccountMissing);
    }
    let limits = state.sweep_limits();
    if amount > limits.earned {
        return Err(Refusal::SweepExceedsIncome);
    }
    if amount > limits.surplus {
        return Err(Refusal::SweepExceedsSurplus);
    }
    // No refusal is possible after this point.
    state.accounting.settlements.swept += amount;
    Ok(Outcome::Settlement(settle::pay(state, &Counterparty::OwnFunds, SettlementKind::Sweep, amount, Money::ZERO)))
}

/// Checks that client money is still covered when a sweep is instructed, which may be days after its approval.
pub(super) fn check_covered(state: &State, row: &Settlement) -> Result<(), Refusal> {
    let is_covered = if row.status == SettlementStatus::Returned {
        state.party(&row.counterparty).is_some_and(|party| party.returned <= state.sweepable_surplus())
    } else {
        // The custody check counts an approved sweep like client money.
        state.custody_surplus().is_ok_and(|surplus| !surplus.confirmed().is_negative())
    };
    // Neither shows in the newest confirmed day if it is later.
    let is_doubtful =
        state.statement_gaps().next().is_some() || state.unexplained_entries().any(|entry| entry.amount.is_negative());
    if is_covered && !is_doubtful { Ok(()) } else { Err(Refusal::SweepExceedsSurplus) }
}
