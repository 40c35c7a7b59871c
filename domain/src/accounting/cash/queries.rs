//! Queries for statement entries and for the money that statements have yet to show.

use std::ops::RangeInclusive;

use crate::accounting::balancing::Resolution;
use crate::accounting::cash::{CHARGE_MAX, CashTarget, OpenItem, StatementEntry};
use crate::accounting::clearing::Party;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::{ExpectedMovement, Payout, SettlementStatus};
use crate::base::ids::{DifferenceId, IssuedId, RunId, SettlementId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;

impl State {
    /// Returns the statement entry with this id.
    #[must_use]
    pub fn statement_entry(&self, id: DifferenceId) -> Option<&StatementEntry> {
        self.accounting.cash.entries.get(&id)
    }

    /// Returns all retained statement entries, in order of import.
    pub fn statement_entries(&self) -> impl Iterator<Item = &StatementEntry> {
        self.accounting.cash.entries.iter().map(|(_, row)| row)
    }

    /// Returns the statement entries with ids greater than `after` (all if `None`), in order of import.
    pub fn statement_entries_after(&self, after: Option<DifferenceId>) -> impl Iterator<Item = &StatementEntry> {
        let from = DifferenceId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        self.accounting.cash.entries.iter_from(from).map(|(_, row)| row)
    }

    /// Returns the statement entries before `end`, or all, newest first.
    pub fn statement_entries_before(&self, end: Option<DifferenceId>) -> impl Iterator<Item = &StatementEntry> {
        self.accounting.cash.entries.iter_before(end.unwrap_or(DifferenceId::from_bits(u64::MAX))).map(|(_, row)| row)
    }

    /// Returns the entries of all versions of a statement, in unspecified order.
    pub fn statement_entries_of(&self, run: RunId) -> impl Iterator<Item = &StatementEntry> {
        let rows = self.accounting.cash.by_run.iter_from((run, 0)).take_while(move |((of, _), _)| *of == run);
        rows.filter_map(|(_, id)| self.statement_entry(*id))
    }

    /// Returns the part of a statement entry that is in suspense, in fen; positive for money received.
    #[must_use]
    pub fn unapplied(&self, entry: DifferenceId) -> Money {
        self.difference(entry).map_or(Money::ZERO, |row| row.item)
    }

    /// Returns the entries of `days` from which a bank charge was booked automatically, with that charge in fen. The
    /// newest day comes first.
    #[must_use]
    pub fn automatic_charges(&self, days: RangeInclusive<BusinessDay>) -> Vec<(&StatementEntry, Money)> {
        let entries = entries_from(self, -CHARGE_MAX, days).filter(|entry| entry.charged.is_positive());
        let mut charges: Vec<_> = entries.map(|entry| (entry, entry.charged)).collect();
        charges.sort_by_key(|(entry, charge)| std::cmp::Reverse((entry.day, *charge)));
        charges
    }

    /// Returns `true` if a tick will continue automatic cash application.
    #[must_use]
    pub fn is_applying_cash(&self) -> bool {
        self.accounting.cash.is_scheduled
    }

    /// Returns the expected movement of a settlement that the counterparty pays.
    #[must_use]
    pub fn movement_of(&self, settlement: SettlementId) -> Option<&ExpectedMovement> {
        self.accounting.settlements.expected.get(self.accounting.cash.movements.get(&settlement)?)
    }

    /// Returns the amount applied to a settlement from entries that the bank booked up to `day`, in fen.
    #[must_use]
    pub fn received_upto(&self, settlement: SettlementId, day: BusinessDay) -> Money {
        self.movement_of(settlement).map_or(Money::ZERO, |row| row.received_upto(day))
    }

    /// Returns the pool deposits and payout returns that staff had recorded by `day` and the bank had not booked: the
    /// payer, the day of the record, the amount in fen, and whether a checker has approved the record.
    #[must_use]
    pub fn inflows_in_transit(&self, day: BusinessDay) -> Vec<(Counterparty, BusinessDay, Money, bool)> {
        let deposits = self.expected_movements().filter(|row| row.settlement.is_none());
        let deposits = deposits.map(|row| (row.payer.clone(), row.day, row.amount - row.received_upto(day), true));
        let is_awaited =
            |row: &&Payout| row.paid_on.is_some_and(|on| on <= day) && row.returned_on.is_none_or(|on| on > day);
        let returns = open_payouts(self).filter(is_awaited).filter_map(|row| {
            Some((
                self.settlement(row.settlement)?.counterparty.clone(),
                row.evidence.recorded_return?,
                row.amount,
                false,
            ))
        });
        deposits.chain(returns).filter(|(_, since, amount, _)| *since <= day && amount.is_positive()).collect()
    }

    /// Returns everything that a statement is expected to show, or a payer may deduct.
    pub fn open_items(&self) -> impl Iterator<Item = OpenItem> {
        let rows = &self.accounting.cash;
        let movements = open_movements(self)
            .map(|row| row.settlement.map_or(CashTarget::Movement(row.entry), CashTarget::Settlement));
        movements
            .chain(rows.deductible.iter().map(|(id, ())| CashTarget::Settlement(*id)))
            .chain(rows.fees_due.iter().map(|(id, _)| CashTarget::Fees(*id)))
            .chain(rows.open_payouts.iter().map(|(reference, ())| CashTarget::Payout(*reference)))
            .chain(
                self.parties()
                    .filter(|party| party.counterparty.is_one_off())
                    .map(|party| CashTarget::OnAccount(party.counterparty.clone())),
            )
            .filter_map(|target| open_item(self, target))
    }
}

fn senders(state: &State) -> impl Iterator<Item = &Party> {
    state.parties().filter(|party| party.counterparty.is_sender())
}

/// Checks that no return has lost its receipt. A corrected statement may show that receipt again with any text, day or
/// amount, so no other return is safe until staff have cleared the debt.
pub(crate) fn check_returns_backed(state: &State) -> Result<(), Refusal> {
    if senders(state).any(|party| party.carried.is_negative()) { Err(Refusal::ReturnWithoutReceipt) } else { Ok(()) }
}

fn open_item(state: &State, target: CashTarget) -> Option<OpenItem> {
    let (counterparty, since) = match &target {
        CashTarget::Settlement(id) | CashTarget::Fees(id) => {
            state.settlement(*id).map(|row| (&row.counterparty, row.from_day))?
        }
        CashTarget::Payout(reference) => {
            let payout = state.payout(*reference)?;
            (&state.settlement(payout.settlement)?.counterparty, payout.day)
        }
        CashTarget::Movement(number) => {
            state.accounting.settlements.expected.get(number).map(|row| (&row.payer, row.day))?
        }
        CashTarget::OnAccount(party @ Counterparty::Sender(entry)) => (party, entry.issued_at().business_day()),
        CashTarget::OnAccount(party @ Counterparty::Owner(_)) => {
            (party, state.party(party)?.debt_since.unwrap_or(state.open_day()))
        }
        _ => return None,
    };
    let (counterparty, amount) = (counterparty.clone(), open_amount(state, &target));
    (amount != Money::ZERO).then_some(OpenItem { target, counterparty, amount, since })
}

/// Returns the allocation that would clear `target`, in fen; zero if nothing is open.
pub(super) fn open_amount(state: &State, target: &CashTarget) -> Money {
    let amount = match target {
        CashTarget::Settlement(id) if state.is_left_to_collection(*id) => None,
        CashTarget::Settlement(id) => state.movement_of(*id).map(ExpectedMovement::outstanding).or_else(|| {
            state.settlement(*id).filter(|row| row.status == SettlementStatus::Approved).map(|row| -row.payout)
        }),
        CashTarget::Payout(reference) => state
            .payout(*reference)
            .map(|row| if row.is_paid || row.is_returned { row.in_transit() } else { -row.amount }),
        CashTarget::Fees(id) => state.accounting.cash.fees_due.get(id).map(|due| -*due),
        CashTarget::Movement(number) => {
            let row = state.accounting.settlements.expected.get(number);
            row.filter(|row| row.settlement.is_none()).map(ExpectedMovement::outstanding)
        }
        CashTarget::Entry(id) => state.statement_entry(*id).map(|_| -state.unapplied(*id)),
        CashTarget::OnAccount(party) if party.is_one_off() => state.party(party).map(|row| -row.carried),
        CashTarget::Migration => i64::try_from(state.balance(LedgerAccount::Migration)).ok().map(Money::fen),
        _ => None,
    };
    amount.unwrap_or_default()
}

fn open_movements(state: &State) -> impl Iterator<Item = &ExpectedMovement> {
    let numbers = state.accounting.cash.open_movements.iter();
    numbers.filter_map(|(number, ())| state.accounting.settlements.expected.get(number))
}

pub(crate) fn open_payouts(state: &State) -> impl Iterator<Item = &Payout> {
    state.accounting.cash.open_payouts.iter().filter_map(|(reference, ())| state.payout(*reference))
}

/// Returns the entries of at least `amount` that the bank booked on `days`.
fn entries_from(
    state: &State,
    amount: Money,
    days: RangeInclusive<BusinessDay>,
) -> impl Iterator<Item = &StatementEntry> {
    let rows = state.accounting.cash.by_amount.iter_from((amount, BusinessDay(0), DifferenceId::from_bits(0)));
    let keys = rows.map(|(key, ())| *key).filter(move |(_, day, _)| days.contains(day));
    keys.filter_map(|(.., id)| state.statement_entry(id))
}

/// Returns the credits of `days` that were booked as interest or refunded charges, or written off without a checker, in
/// fen.
pub(crate) fn unverified_income(state: &State, days: RangeInclusive<BusinessDay>) -> Money {
    let mut total = Money::ZERO;
    for entry in entries_from(state, Money::fen(1), days) {
        for (target, amount) in &entry.allocations {
            if matches!(target, CashTarget::InterestIncome | CashTarget::BankCharges) && amount.is_positive() {
                total += *amount;
            }
        }
        let resolved = state.difference(entry.id).filter(|row| row.status.is_final());
        let adjustment =
            resolved.and_then(|row| state.adjustment(row.adjustment?)).filter(|row| row.approval.is_none());
        for (decision, item) in adjustment.into_iter().flat_map(|row| &row.decisions) {
            if decision.difference == entry.id && decision.resolution == Resolution::WriteOff && item.is_positive() {
                total += *item;
            }
        }
    }
    total
}

/// Returns the debit balance that `cash_in_transit` must have, in fen.
pub(crate) fn in_transit(state: &State) -> Money {
    let pools = open_movements(state).filter(|row| row.settlement.is_none()).map(ExpectedMovement::outstanding);
    let fees = state.accounting.cash.fees_due.iter().map(|(_, due)| -*due);
    pools.chain(fees).chain(open_payouts(state).map(Payout::in_transit)).sum()
}

/// Returns `true` if the statement of `day` may have been posted and pruned. Importing it would post it again.
pub(crate) fn may_be_pruned(state: &State, custody: &Counterparty, day: BusinessDay) -> bool {
    state.accounting.cash.accounts.get(&custody.key()).is_some_and(|account| Some(day) <= account.pruned_upto)
        && state.run_of(custody, day).is_none_or(|run| run.files.is_empty())
}
