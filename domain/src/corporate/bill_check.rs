//! Invariants and pruning of bill files and decisions.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{IssuedId, Msisdn};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::time::LogTime;
use crate::corporate::bill_refunds;
use crate::corporate::bills::{BillFile, BillKey, BillStatus, CoveredTotals, OPEN_PERIODS};
use crate::rails::call::{Phase, Subject};
use crate::state::State;

/// The least age of a bill's month at which its rows are pruned. A decision outlives the last day on which its bill is
/// accepted by a month, so that reconciliation finds its call.
const KEPT_MONTHS_MIN: u32 = OPEN_PERIODS + 2;

/// Returns the age in months at which a bill's rows are pruned. They also outlive the period for refunds by a month.
fn kept_months(state: &State) -> u32 {
    let refundable = u32::try_from(state.policy.retention_ms.div_ceil(30 * 86_400_000))
        .expect("orders are retained for at most ten years");
    KEPT_MONTHS_MIN.max(refundable + 2)
}

/// Returns the log time from which the rows of `month` may be pruned.
fn expiry(state: &State, month: Month) -> LogTime {
    (0..kept_months(state)).fold(month, |month, _| month.next()).first_day().start()
}

/// Returns `true` if no credit of a file can change any more.
fn is_settled(file: &BillFile) -> bool {
    file.is_done() && file.count(BillStatus::CreditInDoubt) == 0
}

/// Returns the log time at which [`prune_bills`] next has work.
pub(crate) fn prune_bills_due(state: &State) -> Option<LogTime> {
    let rows = &state.corporate.bills;
    let oldest = [
        rows.decisions.first().map(|(key, _)| key.0),
        rows.uncoverable.first().map(|(key, _)| key.0),
        rows.refunds.first().map(|(key, _)| key.0),
        rows.totals.first().map(|(key, _)| key.0),
        rows.files.first().map(|(_, file)| file.summary.uploaded_in),
    ];
    oldest.into_iter().flatten().min().map(|month| expiry(state, month))
}

/// Returns the bills up to the period `last` that a dispute or an unresolved refund may still correct.
fn correctable_bills(state: &State, last: Month) -> BTreeSet<BillKey> {
    let mut bills = BTreeSet::new();
    if state.corporate.bills.decisions.first().is_none_or(|(key, _)| key.0 > last) {
        return bills;
    }
    let disputes = state.support.disputes.followed.iter().map(|((order, _), row)| (*order, row.msisdn));
    let doubted = state.accounting.balancing.doubts.iter().filter_map(|(call, _)| state.call(*call));
    let refunds = doubted.filter(|call| bill_refunds::is_unresolved(state, call)).filter_map(|call| {
        let id = call.subject.payment()?;
        let payment = state.orders.payments.get(&id).filter(|_| Month::at(id.issued_at()) <= last)?;
        payment.order.zip(payment.msisdn)
    });
    for (order, msisdn) in disputes.take_while(|(order, _)| Month::at(order.issued_at()) <= last).chain(refunds) {
        // The charge may be on the next month's bill, or on that of a new number.
        let month = Month::at(order.issued_at());
        for number in state.current_number(msisdn, order).into_iter().chain([msisdn]).map(BilledNumber::Mobile) {
            bills.extend([(month, number), (month.next(), number)]);
        }
    }
    bills
}

/// Prunes up to `rows_max` expired rows of each table. A bill is kept while its credit is open or in doubt, or one of
/// its charges may still be refunded.
pub(crate) fn prune_bills(state: &mut State, rows_max: usize) {
    let last = Month::at(state.now).minus(kept_months(state));
    let correctable = correctable_bills(state, last);
    let rows = &mut state.corporate.bills;
    let old = rows.decisions.iter().take_while(|(key, _)| key.0 <= last).filter(|(key, _)| !correctable.contains(key));
    let ended = old.filter(|(_, row)| !matches!(row.status, BillStatus::Crediting | BillStatus::CreditInDoubt));
    for key in ended.map(|(key, _)| *key).take(rows_max).collect::<Vec<_>>() {
        for call in rows.decisions.remove(&key).map(|row| row.calls).unwrap_or_default() {
            state.rails.calls.remove(&call);
        }
    }
    // A correction splits the bill again, so a decision needs these rows.
    let has_no_decision = |key: &(Month, Msisdn)| rows.decisions.get(&(key.0, BilledNumber::Mobile(key.1))).is_none();
    let old = rows.uncoverable.iter().map(|(key, _)| *key).take_while(|key| key.0 <= last);
    for key in old.take(rows_max + correctable.len()).filter(has_no_decision).collect::<Vec<_>>() {
        rows.uncoverable.remove(&key);
    }
    let old = rows.refunds.iter().map(|(key, _)| *key).take_while(|key| key.0 <= last);
    for key in old.take(rows_max + correctable.len()).filter(has_no_decision).collect::<Vec<_>>() {
        rows.refunds.remove(&key);
    }
    // The totals of a period change as long as it has a decision.
    let first_kept = rows.decisions.first().map_or(last.next(), |(key, _)| key.0.min(last.next()));
    for _ in 0..rows_max {
        let Some(key) = rows.totals.first().map(|(key, _)| *key).filter(|key| key.0 < first_kept) else { break };
        rows.totals.remove(&key);
    }
    let old = rows.files.iter().take_while(|(_, file)| file.summary.uploaded_in <= last);
    for number in old.filter(|(_, file)| is_settled(file)).map(|(number, _)| *number).collect::<Vec<_>>() {
        if let Some(file) = rows.files.remove(&number) {
            state.accounting.runs.archived_files.insert(file.summary.sha256, ());
        }
    }
}

/// Checks that each decision has at most one open call, of the amount of its change, and that the open credits, the
/// totals and the files' counts agree with the decisions.
pub(crate) fn check_bills(state: &State) -> Result<(), String> {
    let rows = &state.corporate.bills;
    let (mut open, mut totals) = (Vec::new(), BTreeMap::<_, CoveredTotals>::new());
    let mut open_in_files = 0;
    for (&key, decision) in rows.decisions.iter() {
        let (status, amount) = (decision.status, decision.funding.total());
        let calls: Vec<_> = state.calls_about(Subject::BillCredit(key)).collect();
        let change = decision.change.as_deref();
        let own_call =
            calls.last().filter(|call| change.is_some_and(|change| change.funding.total().abs() == call.amount));
        let has_right_call = match status {
            BillStatus::NotCovered | BillStatus::NothingToCredit => change.is_none() && amount == Money::ZERO,
            BillStatus::Credited | BillStatus::CreditDeclined => change.is_none(),
            BillStatus::Crediting => own_call.is_some_and(|call| !call.phase.is_final()),
            BillStatus::CreditInDoubt => own_call.is_some_and(|call| call.phase == Phase::Abandoned),
        };
        let is_open = status == BillStatus::Crediting;
        if !has_right_call
            || calls.iter().filter(|call| !call.phase.is_final()).count() != usize::from(is_open)
            || decision.covered.into_iter().sum::<Money>() != amount
            || amount > decision.bill.payable() && status != BillStatus::CreditDeclined
            || change.is_none() && (decision.next_version.is_some() || decision.has_waiting_refund)
        {
            return Err(format!("the bill {key:?} is {decision:?} and has the calls {calls:?}"));
        }
        let Some(payer) = decision.payer else { continue };
        totals.entry((key.0, payer)).or_default().add_bill(&decision.charged());
        open.extend(is_open.then_some((key, payer)));
        open_in_files += u32::from(is_open && change.is_some_and(|change| change.file.is_some()));
        open_in_files += u32::from(decision.next_version.is_some());
    }
    let counted: u32 = state.bill_files().map(|file| file.count(BillStatus::Crediting) + file.waiting).sum();
    if counted != open_in_files
        || rows.open_credits.len() != open.len()
        || !open.iter().all(|credit| rows.open_credits.contains(credit))
    {
        return Err(format!("the open bill credits are {open:?}, but {:?} are listed", rows.open_credits));
    }
    // The decisions of an expired period may be partly pruned.
    let last = Month::at(state.now).minus(KEPT_MONTHS_MIN);
    for key in rows.totals.iter().map(|(key, _)| key).chain(totals.keys()).filter(|key| key.0 > last) {
        if totals.get(key).copied().unwrap_or_default() != state.covered_in(key.1, key.0) {
            return Err(format!("the covered totals of {key:?} differ from its decisions"));
        }
    }
    let is_miscounted = |file: &&BillFile| {
        file.cursor + file.cancelled > file.summary.bills
            || file.counts.into_iter().sum::<u32>() + file.waiting + file.already_decided + file.expired != file.cursor
    };
    state.bill_files().find(is_miscounted).map_or(Ok(()), |file| Err(format!("the counts of {file:?} do not add up")))
}
