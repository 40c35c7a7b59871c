//! The decision about one version of a bill.
//!
//! The first version, a corrected one and a refund all split the bill, and send the ISMP the difference from what the
//! company has paid so far. A bill has one such change at a time, because the next difference depends on its result.

use mpss_mutants::{Mutant, is_planted};

use crate::base::ids::RailName;
use crate::base::money::Money;
use crate::base::month::Month;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::corporate::bill_queries::refunded_charges;
use crate::corporate::bills::{
    BillChange, BillDecision, BillFile, BillKey, BillLimit, BillStatus, PhoneBill, difference, is_period_open,
};
use crate::corporate::coverages::{FeeItem, ItemAmounts};
use crate::corporate::payers::Funding;
use crate::corporate::{funds, split};
use crate::rails::call::{CallStep, Subject};
use crate::rails::calls;
use crate::state::State;

/// Decides the version of a bill that `file` has, and counts the result in that file.
pub(super) fn decide(state: &mut State, file: u32, bill: &PhoneBill) {
    if !is_period_open(bill.period, Month::at(state.now)) {
        // An earlier decision about this bill may have been pruned.
        return change_file(state, file, |file| file.expired += 1);
    }
    let earlier = state.bill_decision(bill.period, bill.number).cloned();
    let earlier = earlier.filter(|_| !is_planted(Mutant::PhoneBillDecidedTwice));
    let mut decision = earlier.clone().unwrap_or_else(|| undecided(file, bill));
    if decision.change.is_some() {
        return postpone(state, decision, file, bill);
    }
    decision.bill = bill.clone();
    let (covered, permit) = split_version(state, &mut decision);
    let amount: Money = covered.into_iter().sum();
    if amount == decision.funding.total() && earlier.as_ref() == Some(&decision) {
        return change_file(state, file, |file| file.already_decided += 1);
    }
    let status = match decision.payer {
        None => BillStatus::NotCovered,
        Some(_) if amount != decision.funding.total() => BillStatus::Crediting,
        Some(_) if amount.is_positive() => BillStatus::Credited,
        Some(_) => BillStatus::NothingToCredit,
    };
    change_file(state, file, |file| file.counts[status as usize] += 1);
    decision.file = file;
    decision.status = status;
    if status == BillStatus::Crediting {
        start_change(state, permit, decision, covered, Some(file));
    } else {
        store(state, decision);
    }
}

/// Lowers the company's part of a decided bill after a refund. It never raises the part, because no checker is involved.
pub(super) fn apply_refunds(state: &mut State, key: BillKey) {
    let Some(decision) = state.bill_decision(key.0, key.1).cloned() else { return };
    if decision.change.is_some() {
        return store(state, BillDecision { has_waiting_refund: true, ..decision });
    }
    let covered = covered_by_rule(state, &decision);
    if covered.into_iter().sum::<Money>() < decision.funding.total() {
        start_change(state, Permit::CORRECTION, decision, covered, None);
    }
}

/// Ends a change whose result is known, and decides what has waited for it.
pub(super) fn end_change(state: &mut State, key: BillKey) {
    let decision = state.corporate.bills.decisions.get_mut(&key).expect("a bill with a change is retained");
    decision.change = None;
    let has_refund = std::mem::take(&mut decision.has_waiting_refund);
    if let Some(next) = decision.next_version.take() {
        let (file, bill) = *next;
        change_file(state, file, |file| file.waiting -= 1);
        decide(state, file, &bill);
    }
    if has_refund {
        apply_refunds(state, key);
    }
}

/// Changes the counts of a file and feeds them to the entry digest.
pub(super) fn change_file(state: &mut State, number: u32, change: impl FnOnce(&mut BillFile)) {
    let file = state.corporate.bills.files.get_mut(&number).expect("a file is retained while a result is unknown");
    change(file);
    state.entry.digest.feed(&(number, file.cursor, file.counts, file.waiting, file.already_decided, file.covered));
}

fn undecided(file: u32, bill: &PhoneBill) -> BillDecision {
    BillDecision {
        file,
        bill: bill.clone(),
        payer: None,
        rule: None,
        status: BillStatus::NotCovered,
        covered: ItemAmounts::default(),
        funding: Funding::default(),
        limit: None,
        is_line_lost: false,
        change: None,
        next_version: None,
        has_waiting_refund: false,
        calls: Vec::new(),
    }
}

/// Keeps a version until the open change has a result. It replaces any version that is waiting already.
fn postpone(state: &mut State, mut decision: BillDecision, file: u32, bill: &PhoneBill) {
    if let Some(replaced) = decision.next_version.take() {
        change_file(state, replaced.0, |file| {
            file.waiting -= 1;
            file.already_decided += 1;
        });
    }
    if decision.bill == *bill {
        change_file(state, file, |file| file.already_decided += 1);
    } else {
        change_file(state, file, |file| file.waiting += 1);
        decision.next_version = Some(Box::new((file, bill.clone())));
    }
    store(state, decision);
}

/// Returns the company's part of the decision's version with the permit for the change, and records the coverage and
/// the limit that apply.
fn split_version(state: &mut State, decision: &mut BillDecision) -> (ItemAmounts, Permit) {
    let PhoneBill { number, period, .. } = decision.bill;
    // A bill stays with the payer account of its first call, to which reconciliation attributes all of its calls.
    let coverage =
        state.coverage_in(number, period).filter(|row| decision.calls.is_empty() || decision.payer == Some(row.payer));
    let is_covered = coverage.is_some();
    if is_covered || decision.calls.is_empty() {
        decision.payer = coverage.map(|row| row.payer);
        decision.rule = coverage.map(|row| row.rule.clone());
    }
    let by_rule = covered_by_rule(state, decision);
    let wanted: Money = by_rule.into_iter().sum();
    // After the member has left, the company's part can only fall.
    let payer = decision.payer.filter(|_| is_covered);
    let permit = payer.and_then(|payer| {
        let company = state.payer(payer)?.customer;
        MovementRequest {
            kind: MovementKind::BillCoverage,
            payer: Party::Company(company),
            payee: Party::Other,
            amount: wanted,
        }
        .check(state)
        .ok()
    });
    let headroom = permit.and(payer).map_or(Money::ZERO, |payer| funds::headroom(state, payer, period));
    let granted = split::granted(number, wanted, decision.funding.total() + headroom);
    let limit = payer.map(|payer| if state.is_covering(payer) { BillLimit::Funds } else { BillLimit::Paused });
    decision.limit = limit.filter(|_| granted < wanted);
    // Without a permit there is no headroom, so the part can only fall.
    (split::limited_to(by_rule, granted), permit.unwrap_or(Permit::CORRECTION))
}

/// Returns what the rule covers of the bill without its refunded charges.
fn covered_by_rule(state: &State, decision: &BillDecision) -> ItemAmounts {
    let Some(rule) = &decision.rule else { return ItemAmounts::default() };
    let mut bill = decision.bill.clone();
    let purchases = &mut bill.fees[FeeItem::ValueAdded as usize];
    *purchases = (*purchases - refunded_charges(state, bill.period, bill.number)).max(Money::ZERO);
    split::covered_by_rule(rule, &bill, state.uncoverable_charges(bill.period, bill.number))
}

/// Starts the call that makes `covered` the company's part.
fn start_change(
    state: &mut State,
    permit: Permit,
    mut decision: BillDecision,
    covered: ItemAmounts,
    file: Option<u32>,
) {
    let key = (decision.bill.period, decision.bill.number);
    let payer = decision.payer.expect("a company's part has a payer account");
    let items = difference(&covered, &decision.covered);
    let amount: Money = items.into_iter().sum();
    let (step, funding) = if amount.is_positive() {
        (CallStep::Credit, funds::reserve(state, payer, key.0, amount))
    } else {
        // Unlike a debit, a capture is resent until it is answered, and is never reversed.
        (CallStep::Capture, -funds::last_part(decision.funding, -amount))
    };
    decision.status = BillStatus::Crediting;
    decision.covered = covered;
    decision.funding += funding;
    decision.change = Some(Box::new(BillChange { file, items, funding }));
    store(state, decision);
    state.corporate.bills.open_credits.push((key, payer));
    calls::add_call(state, permit, RailName::Communication, step, Subject::BillCredit(key), amount.abs(), None);
}

fn store(state: &mut State, decision: BillDecision) {
    state.entry.digest.feed(&decision);
    state.corporate.bills.decisions.insert((decision.bill.period, decision.bill.number), decision);
}
