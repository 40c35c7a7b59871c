//! Exposure (风险敞口): the amount that a merchant, an agent or another province owes this province, and its limit
//! (`docs/reference/controls.md`). The creditor computes it from its own ledger.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{Settlement, SettlementStatus};
use crate::base::ids::{ApprovalId, IssuedId, RefundId, SpId};
use crate::base::money::Money;
use crate::ledger::LedgerAccount;
use crate::orders::HeldRefund;
use crate::staff::Holder;
use crate::state::State;

/// The share of a limit above which an alarm is raised, in percent.
const ALARM_PERCENT: i128 = 80;

impl State {
    /// Returns the most that a counterparty may owe through its own requests, in fen. `None` for a provider, and for
    /// an agent that has neither a token nor a limit in its agreement.
    #[must_use]
    pub fn exposure_limit(&self, debtor: &Counterparty) -> Option<Money> {
        let policy = self.accounting_policy();
        let default = match debtor {
            // A suspended merchant has no sales with which to repay an overdraft.
            Counterparty::Sp(sp) if self.sp(*sp)?.suspended => return Some(Money::ZERO),
            Counterparty::Sp(_) => Some(policy.sp_exposure_limit),
            Counterparty::Province(_) => Some(policy.province_exposure_limit),
            Counterparty::Agent(name) => {
                daily_cash_limit(self, name).and_then(|daily| daily.checked_mul(policy.agent_exposure_days.into()))
            }
            _ => return None,
        };
        self.agreement_on(debtor, self.open_day()).and_then(|terms| terms.exposure_limit).or(default)
    }

    /// Returns a counterparty's debt, in fen; negative if this province holds money for it.
    #[must_use]
    pub fn exposure(&self, debtor: &Counterparty) -> Money {
        match *debtor {
            Counterparty::Sp(sp) => -funds(self, sp) - unsent_payouts(self, sp).map(|row| row.payout).sum::<Money>(),
            Counterparty::Province(peer) => {
                let accounts =
                    [LedgerAccount::DueFrom(peer), LedgerAccount::DueTo(peer), LedgerAccount::ProvinceClearing(peer)];
                accounts.into_iter().map(|account| balance(self, account)).sum()
            }
            // All agents share one ledger account.
            _ => self.party(debtor).map_or(Money::ZERO, |party| {
                let unsettled: Money = self.unsettled(debtor).map(|(_, sums)| sums.owed_to(debtor)).sum();
                party.expected - party.carried - party.returned - unsettled
            }),
        }
    }
}

/// Returns a merchant's delivered sales that are in no payout yet and its reserve, less its debt and its returns in
/// flight, in fen.
pub(crate) fn funds(state: &State, sp: SpId) -> Money {
    let Some(party) = state.party(&Counterparty::Sp(sp)) else { return Money::ZERO };
    let returning = state.orders.returning.get(&sp).copied().unwrap_or_default();
    party.reserve() - balance(state, LedgerAccount::SpPayable(sp)) - party.pending - party.returned - returning
}

/// Returns a merchant's approved payouts that the bank has never seen, oldest first.
pub(crate) fn unsent_payouts(state: &State, sp: SpId) -> impl Iterator<Item = &Settlement> {
    let rows = state.settlements_of(&Counterparty::Sp(sp));
    rows.filter(|row| row.status == SettlementStatus::Approved && row.calls.is_empty() && row.payout.is_positive())
}

/// Adds `change` to a merchant's refunds and reversals that other provinces have not acknowledged. They are not posted
/// yet, but the buyers may have the money.
pub(crate) fn add_returning(state: &mut State, sp: SpId, change: Money) {
    let total = state.orders.returning.remove(&sp).unwrap_or_default() + change;
    if total != Money::ZERO {
        state.orders.returning.insert(sp, total);
    }
}

fn balance(state: &State, account: LedgerAccount) -> Money {
    Money::fen(i64::try_from(state.balance(account)).expect("a counterparty's balance fits 64 bits"))
}

fn daily_cash_limit(state: &State, agent: &str) -> Option<Money> {
    match state.token(agent.parse().ok()?)?.created.holder {
        Holder::Channel { daily_cash_limit } => Some(daily_cash_limit),
        _ => None,
    }
}

/// Returns `true` if a counterparty may owe `more` fen. A merchant's open disputes count as debt.
pub(crate) fn is_within_exposure_limit(state: &State, debtor: &Counterparty, more: Money) -> bool {
    let Some(limit) = state.exposure_limit(debtor) else { return true };
    let Counterparty::Sp(sp) = *debtor else { return state.exposure(debtor) + more <= limit };
    let needed = more + state.disputed_amount(sp);
    // The first comparison spares most refunds a scan of the settlements.
    needed - funds(state, sp) <= limit || needed + state.exposure(debtor) <= limit
}

/// Returns the amount that a merchant's funds lack to cover its open disputes and held refunds or, without those,
/// to keep its debt within its limit, in fen. Not positive if they lack nothing.
pub(crate) fn amount_to_withhold(state: &State, sp: SpId) -> Money {
    let claims = state.disputed_amount(sp) + held_refunds_of(state, sp).map(|(row, _)| row.amount).sum::<Money>();
    let limit = state.exposure_limit(&Counterparty::Sp(sp)).unwrap_or_default();
    let needed = if claims.is_positive() { claims } else { -limit };
    needed - funds(state, sp)
}

/// Returns each counterparty that is near or above its limit, with its debt and that limit in fen.
pub(crate) fn high_exposures(state: &State) -> impl Iterator<Item = (&Counterparty, Money, Money)> {
    state.parties().map(|party| &party.counterparty).filter_map(|debtor| {
        if matches!(debtor, Counterparty::Sp(sp) if !funds(state, *sp).is_negative()) {
            return None;
        }
        let limit = state.exposure_limit(debtor)?;
        let debt = state.exposure(debtor);
        (100 * i128::from(debt.as_fen()) > ALARM_PERCENT * i128::from(limit.as_fen())).then_some((debtor, debt, limit))
    })
}

/// Returns an SP's held refunds with their approval requests, oldest first.
pub(crate) fn held_refunds_of(state: &State, sp: SpId) -> impl Iterator<Item = (HeldRefund, ApprovalId)> {
    let rows = state.orders.held_refunds.iter_from((sp, RefundId::from_bits(0)));
    rows.take_while(move |((of, _), _)| *of == sp).map(|(_, row)| *row)
}
