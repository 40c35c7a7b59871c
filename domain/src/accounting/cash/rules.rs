//! The rules of automatic cash application, in order of the strength of their evidence. They only propose allocations.

use std::collections::BTreeSet;

use mpss_mutants::{Mutant, is_planted};

use crate::accounting::balancing::Side;
use crate::accounting::cash::batches::expects_debit;
use crate::accounting::cash::open_items::{CANDIDATES_MAX, OpenItems, entries_near, is_inexact, only};
use crate::accounting::cash::{
    Allocation, CHARGE_MAX, CashTarget, OPENING, StatementEntry, WINDOW_DAYS, allocate, remittance,
};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::Class;
use crate::accounting::settlement::Payout;
use crate::base::ids::{PayoutFileId, SettlementId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;

/// Income up to this amount is plausible for any balance.
const SMALL_INCOME: Money = Money::yuan(1);
/// Banks credit interest at least once in this many days.
const INTEREST_DAYS: u32 = 92;

/// Returns the payouts that an entry quotes by reference, or else by settlement.
fn quoted_payouts<'a>(state: &'a State, entry: &StatementEntry) -> Vec<&'a Payout> {
    if remittance::is_coded(&entry.line) {
        return Vec::new();
    }
    // Account numbers and serial numbers can also have 16 digits.
    let payouts: Vec<_> = remittance::references(&entry.line).into_iter().filter_map(|one| state.payout(one)).collect();
    if payouts.is_empty() {
        let settlements = remittance::ids::<SettlementId>(&entry.line).into_iter();
        return settlements.filter_map(|id| payout_for(state, entry, id)).collect();
    }
    payouts
}

/// Returns the payouts of a settlement that were instructed by `day`, oldest first.
fn attempts(state: &State, settlement: SettlementId, day: BusinessDay) -> Vec<&Payout> {
    let keys = state.accounting.cash.by_settlement.iter_from((settlement, 0)).map(|(key, ())| *key);
    let payouts = keys.take_while(|(of, _)| *of == settlement).filter_map(|(_, reference)| state.payout(reference));
    payouts.filter(|payout| payout.day <= day).collect()
}

/// Returns the payout of a settlement that awaits an entry, or else the latest one.
fn payout_for<'a>(state: &'a State, entry: &StatementEntry, settlement: SettlementId) -> Option<&'a Payout> {
    let mut payouts = attempts(state, settlement, entry.day);
    let awaiting = if entry.amount.is_negative() {
        payouts.iter().copied().rfind(|payout| expects_debit(state, payout))
    } else {
        payouts.retain(|payout| !payout.is_cancelled);
        payouts.iter().copied().find(|payout| payout.in_transit().is_positive())
    };
    awaiting.or_else(|| payouts.pop()).or_else(|| state.payout(state.settlement(settlement)?.payout_reference?))
}

/// Returns the payouts that a debit has paid, or that a credit has returned.
fn applied_payouts<'a>(state: &'a State, entry: &StatementEntry) -> Vec<&'a Payout> {
    let payouts = entry.allocations.iter().filter_map(|(target, amount)| match target {
        CashTarget::Payout(reference) if amount.is_negative() == entry.amount.is_negative() => state.payout(*reference),
        _ => None,
    });
    payouts.collect()
}

fn names_payee(state: &State, entry: &StatementEntry, payout: &Payout) -> bool {
    let row = state.settlement(payout.settlement);
    let account = row.and_then(|row| state.payout_account(&row.counterparty, payout.account));
    account.is_some_and(|(holder, _)| remittance::mentions(&entry.line, holder))
}

/// Returns `true` if a credit that quotes a payout is its return, and not another payment that refers to it.
fn is_return_of(state: &State, entry: &StatementEntry, payout: &Payout) -> bool {
    if payout.is_returned || payout.evidence.is_duplicate {
        return true;
    }
    let (line, has_reference) = (&entry.line, remittance::references(&entry.line).contains(&payout.reference));
    let is_rival = |other: &Payout| {
        other.reference != payout.reference
            && (payout.paid_on.is_none() || !other.is_cancelled && other.returned_on.is_none())
    };
    if !has_reference && attempts(state, payout.settlement, entry.day).into_iter().any(is_rival) {
        return false;
    }
    let is_implied = !remittance::is_charge(line) && (has_reference || remittance::is_reversal(line));
    (is_implied || remittance::is_bank_reversal(line)) && !may_be_repayment(state, entry, payout)
}

/// Returns `true` if a credit may instead repay the payee's debt. To a merchant, 退票 means a refunded ticket.
fn may_be_repayment(state: &State, entry: &StatementEntry, payout: &Payout) -> bool {
    let is_debtor = state
        .settlement(payout.settlement)
        .is_some_and(|row| matches!(row.counterparty, Counterparty::Sp(_)) && state.balance(row.account()) > 0);
    is_debtor && !(payout.is_returned || payout.evidence.is_duplicate || remittance::is_certain_reversal(&entry.line))
}

/// Applies an entry to all of `payouts`, as their debit or their return, if they add up to it.
fn to_payouts(payouts: &[&Payout], amount: Money) -> Option<Vec<Allocation>> {
    let signed = |payout: &Payout| if amount.is_negative() { -payout.amount } else { payout.amount };
    let total: Money = payouts.iter().copied().map(signed).sum();
    (total == amount).then(|| payouts.iter().map(|row| (CashTarget::Payout(row.reference), signed(row))).collect())
}

/// Applies an opening balance, or the exact debit of one quoted payout.
pub(super) fn direct(state: &State, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    if entry.line.kind == OPENING {
        let open = super::queries::open_amount(state, &CashTarget::Migration);
        let migrated = entry.amount.min(open).max(Money::ZERO);
        let parts = [(CashTarget::Migration, migrated), (CashTarget::OwnFunds, entry.amount - migrated)];
        return Some(parts.into_iter().filter(|(_, amount)| *amount != Money::ZERO).collect());
    }
    let payout = *quoted_payouts(state, entry).first()?;
    to_payouts(&[payout], entry.amount).filter(|_| entry.amount.is_negative() && expects_debit(state, payout))
}

/// Returns the allocations for all or part of an entry's remainder. A single [`CashTarget::Entry`] replaces that entry's
/// allocations.
pub(super) fn propose(state: &State, items: &OpenItems, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    if state.unapplied(entry.id) != entry.amount {
        return items.propose(state, entry);
    }
    let payouts = quoted_payouts(state, entry);
    let proposal = if let Some(payout) = payouts.first() {
        let are_expected = payouts.iter().all(|row| {
            if entry.amount.is_positive() { is_return_of(state, entry, row) } else { expects_debit(state, row) }
        });
        direct(state, entry)
            .or_else(|| to_payouts(&payouts, entry.amount).filter(|_| payouts.len() > 1 && are_expected))
            .or_else(|| bulk_debit(state, items, entry, Some(payout.reference)))
            .or_else(|| by_reference(state, entry, payout))
    } else if remittance::is_reversal(&entry.line) {
        reversal_or_payment(state, items, entry).or_else(|| rebooking(state, items, entry))
    } else {
        transfer(state, entry)
            .or_else(|| bulk_debit(state, items, entry, None))
            .or_else(|| rebooking(state, items, entry))
            .or_else(|| debit_by_payee(state, items, entry))
            .or_else(|| items.propose(state, entry))
    };
    proposal.or_else(|| charge_or_interest(state, items, entry))
}

fn offset(entry: &StatementEntry, other: &StatementEntry) -> Vec<Allocation> {
    vec![(CashTarget::Entry(other.id), entry.amount)]
}

fn is_untouched(state: &State, entry: &StatementEntry) -> bool {
    entry.applied_by.is_none() && entry.allocations.is_empty() && state.unapplied(entry.id) == entry.amount
}

/// Returns `true` if undoing an entry's allocations frees its whole amount and affects no other entry.
fn is_reversible(state: &State, entry: &StatementEntry) -> bool {
    let applied: Money = entry.allocations.iter().map(|(_, amount)| *amount).sum();
    allocate::is_applicable(state, entry.id)
        && entry.line.kind != OPENING
        && applied + state.unapplied(entry.id) == entry.amount
        && !entry.allocations.iter().any(|(target, _)| matches!(target, CashTarget::Entry(_)))
}

/// Handles an entry that quotes a payout and is not its plain debit.
fn by_reference(state: &State, entry: &StatementEntry, payout: &Payout) -> Option<Vec<Allocation>> {
    // The correction of a duplicate entry or of a charge says nothing about the payout.
    let duplicate = entries_near(state, entry, -entry.amount).into_iter().find(|other| {
        if other.charged == entry.amount && entry.amount != payout.amount {
            return is_reversible(state, other) && remittance::references(&other.line).contains(&payout.reference);
        }
        is_untouched(state, other)
            && quoted_payouts(state, other).first().is_some_and(|row| row.reference == payout.reference)
    });
    if let Some(other) = duplicate {
        return Some(offset(entry, other));
    }
    let target = CashTarget::Payout(payout.reference);
    if entry.amount.is_positive() {
        let charge = payout.amount - entry.amount;
        let is_plausible = charge == Money::ZERO || remittance::is_bank_reversal(&entry.line);
        if !(is_plausible && is_return_of(state, entry, payout)) {
            return None;
        }
        if !charge.is_positive() {
            return Some(vec![(target, payout.amount)]);
        }
        let is_charge = charge < entry.amount && may_charge(state, entry, charge);
        return is_charge.then(|| vec![(target, payout.amount), (CashTarget::BankCharges, -charge)]);
    }
    if expects_debit(state, payout) && !payout.is_cancelled {
        return (-entry.amount > payout.amount && !remittance::is_charge(&entry.line))
            .then(|| vec![(target, -payout.amount)]);
    }
    undo_return(state, entry, state.statement_entry(payout.evidence.return_entry?)?)
}

/// Offsets a return that the bank has taken back, or whose payouts it has executed again. After a reissue, that would
/// make a payee a debtor, which staff must confirm.
fn undo_return(state: &State, entry: &StatementEntry, credit: &StatementEntry) -> Option<Vec<Allocation>> {
    let are_latest = applied_payouts(state, credit).iter().all(|payout| {
        state.settlement(payout.settlement).is_some_and(|row| row.payout_reference == Some(payout.reference))
    });
    (are_latest && credit.amount == -entry.amount && is_reversible(state, credit)).then(|| offset(entry, credit))
}

/// Returns `true` if a debit of the total of `payouts` repeats their bulk debit, on the evidence of [`bulk_debit`].
fn repeats_debit(state: &State, items: &OpenItems, debit: &StatementEntry, payouts: &[&Payout]) -> bool {
    let files = remittance::ids::<PayoutFileId>(&debit.line);
    if files.is_empty() {
        let has_other_purpose = remittance::is_coded(&debit.line)
            || items.batches.contains_key(&debit.amount.abs())
            || items.is_identified(state, debit);
        return payouts.len() > 1 && !has_other_purpose;
    }
    payouts.first().is_some_and(|payout| files.contains(&payout.file))
}

/// Applies a bulk debit that the bank has booked again after reversing it.
fn rebooking(state: &State, items: &OpenItems, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    if entry.amount.is_positive() {
        return None;
    }
    let credits = entries_near(state, entry, -entry.amount).into_iter().filter(|other| {
        let payouts = applied_payouts(state, other);
        other.custody == entry.custody
            && other.day <= entry.day
            && !payouts.is_empty()
            && repeats_debit(state, items, entry, &payouts)
    });
    undo_return(state, entry, only(credits)?)
}

/// Applies a debit that only names a payee, once the return of the payout proves that it was debited.
fn debit_by_payee(state: &State, items: &OpenItems, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    if entry.amount.is_positive() || remittance::is_coded(&entry.line) {
        return None;
    }
    let payouts = items.undebited(state, entry).into_iter();
    let payout = only(payouts.filter(|row| Some(entry.day) <= row.returned_on && names_payee(state, entry, row)))?;
    to_payouts(&[payout], entry.amount)
}

/// Applies one debit to a payout file, or to its payouts of one execution date.
fn bulk_debit(
    state: &State,
    items: &OpenItems,
    entry: &StatementEntry,
    quoted: Option<u64>,
) -> Option<Vec<Allocation>> {
    if entry.amount.is_positive() || remittance::is_coded(&entry.line) {
        return None;
    }
    let (named, total) = (remittance::ids::<PayoutFileId>(&entry.line), -entry.amount);
    let mut found: Vec<_> = items.batches.get(&total)?.iter().collect();
    found.retain(|(id, references)| {
        // The amount of a single payout is too little evidence.
        let is_identified = if named.is_empty() { references.len() > 1 } else { named.contains(id) };
        is_identified
            && state.payout_file(*id).is_some_and(|file| {
                file.custody == entry.custody
                    && file.at.business_day() <= entry.day
                    && quoted.is_none_or(|reference| file.payouts.binary_search(&reference).is_ok())
            })
    });
    found.dedup_by_key(|batch| batch.0);
    let (_, references) = only(found)?;
    let payouts: Vec<_> = references.iter().filter_map(|reference| state.payout(*reference)).collect();
    to_payouts(&payouts, entry.amount)
}

/// Handles an entry that quotes no payout, and is marked or described as a reversal. Payers use the same words.
fn reversal_or_payment(state: &State, items: &OpenItems, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    let is_unmarked = entry.line.is_done();
    let payment = items.propose(state, entry).filter(|allocations| {
        let is_return = allocations.iter().any(|(target, _)| matches!(target, CashTarget::Payout(_)));
        is_unmarked && !is_return && !is_inexact(state, entry, allocations)
    });
    let is_from_payer = is_unmarked && items.is_identified(state, entry);
    let mut named = items.undebited(state, entry);
    named.retain(|payout| entry.amount.is_positive() && names_payee(state, entry, payout));
    // With another possible explanation, the amount alone is too little evidence.
    let needs_name = is_from_payer || payment.is_some() || !named.is_empty();
    named.retain(|payout| !payout.is_returned && has_unapplied_debit(state, entry, payout));
    let undone = if named.is_empty() {
        reversal(state, items, entry, needs_name).or_else(|| return_by_amount(state, entry, needs_name))
    } else {
        named.extend(debited_payouts(state, entry)?.into_iter().filter(|payout| names_payee(state, entry, payout)));
        to_payouts(&[only(named)?], entry.amount)
    };
    let is_doubtful = |(target, _): &Allocation| match target {
        CashTarget::Payout(reference) => {
            state.payout(*reference).is_some_and(|row| may_be_repayment(state, entry, row))
        }
        _ => false,
    };
    undone.xor(payment.filter(|_| is_from_payer)).filter(|allocations| !allocations.iter().any(is_doubtful))
}

/// Returns `true` if a credit follows an unapplied debit of its amount that only names the payee of `payout`.
fn has_unapplied_debit(state: &State, credit: &StatementEntry, payout: &Payout) -> bool {
    entries_near(state, credit, -credit.amount).into_iter().any(|debit| {
        debit.custody == credit.custody
            && (payout.day..=credit.day).contains(&debit.day)
            && is_untouched(state, debit)
            && names_payee(state, debit, payout)
            && quoted_payouts(state, debit).is_empty()
    })
}

/// Offsets the earlier entry that a reversal undoes. The reversal of a debit of payouts is their return, unless the
/// debit is repeated. With `needs_name`, the reversal must quote the entry.
fn reversal(state: &State, items: &OpenItems, entry: &StatementEntry, needs_name: bool) -> Option<Vec<Allocation>> {
    // The originator of a transfer chooses its text, so only the bank's mark explains a debit.
    if entry.amount.is_negative() && entry.line.is_done() {
        return None;
    }
    let payouts_of =
        |other: &StatementEntry| if other.amount.is_negative() { applied_payouts(state, other) } else { Vec::new() };
    let mut originals = entries_near(state, entry, -entry.amount);
    originals.retain(|other| other.custody == entry.custody && other.day <= entry.day && is_reversible(state, other));
    let is_quoted = |other: &&StatementEntry| {
        let Side { our_id, their_id, note, .. } = &other.line;
        [our_id, their_id, note].iter().any(|text| remittance::mentions(&entry.line, text))
    };
    if originals.iter().any(is_quoted) {
        originals.retain(is_quoted);
    } else if needs_name || originals.iter().any(|other| payouts_of(other).len() == 1) {
        // A payout of the same amount may be part of a bulk debit.
        return None;
    }
    let notes: BTreeSet<_> = originals.iter().map(|other| (&other.line.note, &other.line.our_id)).collect();
    let duplicate = originals.iter().copied().find(|other| notes.len() == 1 && is_untouched(state, other));
    let original = duplicate.or_else(|| only(originals.iter().copied()))?;
    let payouts = payouts_of(original);
    if payouts.is_empty() {
        return Some(offset(entry, original));
    }
    // Offsetting the repeated debit at once spares the payees the notice of a return.
    let repeated = entries_near(state, entry, -entry.amount).into_iter().find(|other| {
        other.custody == entry.custody
            && original.day <= other.day
            && is_untouched(state, other)
            && repeats_debit(state, items, other, &payouts)
    });
    repeated.map(|other| offset(entry, other)).or_else(|| to_payouts(&payouts, entry.amount))
}

/// Returns the recently debited payouts that a credit could return; `None` if it is coded or there are too many.
fn debited_payouts<'a>(state: &'a State, entry: &StatementEntry) -> Option<Vec<&'a Payout>> {
    let from = BusinessDay(entry.day.0.saturating_sub(WINDOW_DAYS));
    let keys = state.accounting.cash.debited.iter_from((entry.amount, from, 0)).map(|(key, ())| *key);
    let keys = keys.take_while(|(amount, day, _)| *amount == entry.amount && *day <= entry.day);
    let payouts: Vec<_> = keys.take(CANDIDATES_MAX).filter_map(|(.., reference)| state.payout(reference)).collect();
    (payouts.len() < CANDIDATES_MAX && !remittance::is_coded(&entry.line)).then_some(payouts)
}

/// Applies a return without a reference to the only recent payout that it can belong to. With `needs_name`, it must
/// name the payee.
fn return_by_amount(state: &State, entry: &StatementEntry, needs_name: bool) -> Option<Vec<Allocation>> {
    let mut payouts = debited_payouts(state, entry)?;
    if needs_name || payouts.iter().any(|payout| names_payee(state, entry, payout)) {
        payouts.retain(|payout| names_payee(state, entry, payout));
    }
    // Payouts that were returned before remain candidates, because the entry may repeat their return.
    let payout = only(payouts.iter().copied())
        .or_else(|| only(payouts.iter().copied().filter(|payout| payout.in_transit().is_positive())))?;
    to_payouts(&[payout], entry.amount)
}

/// Offsets the two entries of a transfer between custody accounts.
fn transfer(state: &State, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    let names = |one: &StatementEntry, other: &StatementEntry| {
        state.accounting_policy().custody_account_of(&other.custody).is_some_and(|account| {
            remittance::mentions(&one.line, &account.number) || remittance::mentions(&one.line, &account.name)
        })
    };
    let other = entries_near(state, entry, -entry.amount).into_iter().find(|other| {
        // The originator of a debit can copy the details of a credit that has arrived, and can name any account.
        let (debit, credit) = if entry.amount.is_negative() { (entry, *other) } else { (*other, entry) };
        other.custody != entry.custody
            && debit.day <= credit.day
            && is_untouched(state, other)
            && names(credit, debit)
            && !names_third_party(state, credit)
            && !names_third_party(state, debit)
    })?;
    Some(offset(entry, other))
}

/// Returns `true` if an entry may name anyone but us and our custody banks.
fn names_third_party(state: &State, entry: &StatementEntry) -> bool {
    let policy = state.accounting_policy();
    let accounts = policy.additional_custody_accounts.iter().map(|(_, row)| row).chain([&policy.custody_account]);
    let names: Vec<_> = accounts.flat_map(|row| [row.name.as_str(), row.bank.as_str(), row.number.as_str()]).collect();
    remittance::names_third_party(&entry.line, &names)
}

/// Returns the largest plausible credit from the bank itself: a quarter's interest at 4 % on the highest balance.
fn income_max(state: &State, entry: &StatementEntry) -> Money {
    let runs = state.runs_of(&entry.custody).filter(|run| run.day.0 + INTEREST_DAYS >= entry.day.0);
    let balances =
        runs.filter(|run| run.day <= entry.day || run.id == entry.run).filter_map(|run| run.file()?.balances);
    let highest = balances.map(|(opening, closing)| opening.max(closing)).max().unwrap_or_default();
    Money::fen(highest.as_fen() / 100).max(SMALL_INCOME)
}

/// Returns `true` if `charge` is within the limits for one entry and for the days around it.
fn may_charge(state: &State, entry: &StatementEntry, charge: Money) -> bool {
    let (account, day) = (entry.custody.key(), entry.day.0);
    let days = state.accounting.cash.charges.iter_from((account, BusinessDay(day.saturating_sub(WINDOW_DAYS))));
    let days = days.take_while(|(key, _)| **key <= (account, BusinessDay(day + WINDOW_DAYS)));
    let booked: Money = days.map(|(_, sum)| *sum).sum();
    // The sums around an older entry may have been pruned.
    let is_recent = state.open_day().0 <= day + 2 * WINDOW_DAYS;
    is_recent && charge <= CHARGE_MAX && booked + charge <= state.terms_on(&entry.custody, state.open_day()).auto_max
}

fn charge_or_interest(state: &State, items: &OpenItems, entry: &StatementEntry) -> Option<Vec<Allocation>> {
    let (line, amount) = (&entry.line, entry.amount);
    let is_interest = remittance::is_interest(line) && line.kind != ClearingKind::Charge.name();

    let is_allowed = if amount.is_negative() {
        // The purpose of a payout may be a fee too.
        let may_be_payout = !remittance::is_coded(line) && !items.undebited(state, entry).is_empty();
        let is_charge = (is_interest || remittance::is_charge(line)) && !may_be_payout;
        (is_charge || is_planted(Mutant::SmallDebitTakenAsCharge)) && may_charge(state, entry, -amount)
    } else if !remittance::is_deposit_interest(line) && items.resembles_receipt(state, amount) {
        false
    } else {
        remittance::is_coded(line) || is_interest && amount <= state.terms_on(&entry.custody, state.open_day()).auto_max
    };
    // The originator of a transfer chooses its text, and often its code.
    let is_from_bank = is_allowed && amount <= income_max(state, entry) && !names_third_party(state, entry);
    is_from_bank.then(|| vec![(if is_interest { CashTarget::InterestIncome } else { CashTarget::BankCharges }, amount)])
}

/// Returns the class of an entry's remainder, and the payout that it disagrees with.
pub(super) fn classify(state: &State, entry: &StatementEntry) -> (Class, Option<Side>) {
    let Some(payout) = quoted_payouts(state, entry).first().copied() else {
        let has_reference = entry.amount.is_negative() && !entry.line.our_id.is_empty();
        let class = match () {
            () if !entry.allocations.is_empty() => Class::AmountDiffers,
            () if has_reference || !allocate::is_applicable(state, entry.id) => Class::UnknownOrder,
            () => Class::TheirsOnly,
        };
        return (class, None);
    };
    let class = match () {
        () if entry.amount.is_negative() && payout.is_returned && !payout.is_paid => Class::StatusDiffers,
        () if entry.amount.abs() != payout.amount => Class::AmountDiffers,
        () => Class::RepeatedLine,
    };
    let (kind, our_id) = (ClearingKind::Payout.name().to_owned(), format!("{:016}", payout.reference));
    let status = if payout.is_returned { "failed" } else { "done" }.to_owned();
    (class, Some(Side { kind, our_id, amount: payout.amount, status, ..Side::default() }))
}
