//! The results of the calls that credit a company's part to a phone bill, or take some of it back.
//!
//! A province that is restored from a backup decides the bills of the lost period again. A call therefore names the
//! bill's period and the company's resulting part, and the ISMP does not change a bill that has this part already.

use crate::accounting::balancing::suspense;
use crate::base::billed_number::BilledNumber;
use crate::base::ids::{Msisdn, PayerId};
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::corporate::bills::{BillChange, BillKey, BillStatus, CoveredTotals, difference};
use crate::corporate::{bill_decision, funds, postings};
use crate::rails::call::{Call, CallStep, Phase};
use crate::rails::calls;
use crate::state::State;

/// Posts a change that the ISMP has made.
pub(crate) fn approved(state: &mut State, key: BillKey, call: &Call) {
    post(state, key, call, BillStatus::Credited);
    bill_decision::end_change(state, key);
}

/// Drops a declined change. An unanswered one may have been made, so it is posted until reconciliation determines the
/// result.
pub(crate) fn failed(state: &mut State, key: BillKey, call: &Call) {
    if call.phase == Phase::Abandoned {
        return post(state, key, call, BillStatus::CreditInDoubt);
    }
    let (payer, change) = set_status(state, key, BillStatus::CreditDeclined);
    if call.step == CallStep::Credit {
        funds::release(state, payer, key.0, change.funding);
    } else {
        // The company still pays too much. A refund has no file that would show this, so finance gets a difference.
        suspense::open_doubt(state, call, Money::ZERO);
    }
    bill_decision::end_change(state, key);
}

/// Records the result that reconciliation has determined for a change in doubt. Its money is already posted.
pub(crate) fn on_doubt_resolved(state: &mut State, key: BillKey, was_executed: bool) {
    let in_doubt = state.bill_decision(key.0, key.1).filter(|decision| decision.status == BillStatus::CreditInDoubt);
    let Some(&call) = in_doubt.and_then(|decision| decision.calls.last()) else { return };
    // The resolved difference may be that of an earlier call for this bill.
    if state.doubt_of(call).is_some_and(|row| row.item != Money::ZERO) {
        return;
    }
    let (payer, change) =
        set_status(state, key, if was_executed { BillStatus::Credited } else { BillStatus::CreditDeclined });
    if !was_executed {
        funds::change_payer(state, payer, |row| funds::use_limit(row, key.0, -change.funding.total()));
    }
    bill_decision::end_change(state, key);
}

/// Stops the open credits to a number that its subscriber has lost, so that none reaches the next owner. An unsent
/// credit is declined when it is due. A sent one is not repeated, and is left to reconciliation if it gets no response.
/// A reduction continues, because it applies to the bill that got the credit.
pub(crate) fn on_line_lost(state: &mut State, msisdn: Msisdn) {
    for (key, _) in state.corporate.bills.open_credits.clone() {
        if key.1 != BilledNumber::Mobile(msisdn) {
            continue;
        }
        let decision = state.corporate.bills.decisions.get_mut(&key).expect("an open credit has a decision");
        if decision.change.as_ref().is_some_and(|change| change.funding.total().is_negative()) {
            continue;
        }
        decision.is_line_lost = true;
        let id = *decision.calls.last().expect("an open credit has a call");
        calls::change_call(state, id, |state, call| call.deadline = LogTime(state.now.0 - 1));
    }
}

/// Spends or gives back the funds of a change, and posts it.
fn post(state: &mut State, key: BillKey, call: &Call, status: BillStatus) {
    let (payer, change) = set_status(state, key, status);
    let funding = if call.step == CallStep::Credit {
        funds::confirm(state, payer, change.funding);
        change.funding
    } else {
        -funds::give_back(state, payer, key.0, -change.funding)
    };
    postings::bill_changed(state, payer, call, key, &change.items, funding);
}

/// Changes the status of a decision that has a change, and the sums that depend on it. Returns its payer account and
/// the change.
fn set_status(state: &mut State, key: BillKey, status: BillStatus) -> (PayerId, BillChange) {
    let rows = &mut state.corporate.bills;
    let decision = rows.decisions.get_mut(&key).expect("the subject of a call is retained");
    let payer = decision.payer.expect("a call has a payer account");
    let change = *decision.change.as_deref().expect("a call without a result has a change");
    let totals = rows.totals.get_or_insert_with((key.0, payer), CoveredTotals::default);
    totals.remove_bill(&decision.charged());
    let before = std::mem::replace(&mut decision.status, status);
    let amount = change.funding.total();
    if status == BillStatus::CreditDeclined {
        decision.covered = difference(&decision.covered, &change.items);
        if before.is_charged() && amount.is_negative() {
            // The company keeps the funds that it got back, and the next statement charges it instead.
            decision.funding.credit -= amount;
        } else {
            decision.funding += -change.funding;
        }
    }
    totals.add_bill(&decision.charged());
    rows.open_credits.retain(|(open, _)| *open != key);
    state.entry.digest.feed(&(key, status));

    if let Some(file) = change.file {
        bill_decision::change_file(state, file, |file| {
            file.counts[before as usize] -= 1;
            file.counts[status as usize] += 1;
            if before.is_charged() != status.is_charged() {
                file.covered += if status.is_charged() { amount } else { -amount };
            }
        });
    }
    (payer, change)
}
