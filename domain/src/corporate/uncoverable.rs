//! Charges to a phone bill that no company covers, because they would turn its money into cash or stored value.
//!
//! Billing reports all purchases as one fee, so the home province sums these charges itself. It does so for every
//! number, because a coverage may begin after the purchase. Transfers and top-ups of stored value cannot be charged to a
//! phone bill at all.

use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::base::ids::Msisdn;
use crate::base::money::Money;
use crate::base::month::Month;
use crate::products::Application;
use crate::rails::call::Call;
use crate::state::State;

/// Returns `true` if a company may pay for the product of a CDR. The product of a UPP order is unknown, so it is not
/// coverable.
pub(super) fn is_coverable(cdr: &Cdr) -> bool {
    cdr.product_details.is_some_and(|details| match details.application {
        Application::Shopping | Application::PayPerUse | Application::Ticketing => true,
        // A bill payment tops up an account elsewhere.
        Application::Lottery | Application::CardSale | Application::BillPayment => false,
    })
}

/// Counts the charge, reversal or refund that `call` has made and `cdr` describes.
pub(crate) fn count(state: &mut State, call: &Call, cdr: &Cdr) {
    if !call.rail.is_phone_bill() || is_coverable(cdr) {
        return;
    }
    // A capture names the number of its hold, but the bill may name the subscriber's new one.
    let new = state.account(call.account).map(|account| account.msisdn).filter(|msisdn| *msisdn != cdr.msisdn);
    for msisdn in new.into_iter().chain([cdr.msisdn]) {
        count_for(state, call, cdr, msisdn);
    }
}

fn count_for(state: &mut State, call: &Call, cdr: &Cdr, msisdn: Msisdn) {
    let (first, last) = (Month::at(call.first_sent_at), Month::at(state.now));
    match cdr.kind {
        CdrKind::Charge => {
            add(state, last, msisdn, cdr.amount);
            // Billing may have put a call that spans the end of a month on either bill.
            if first != last {
                add(state, first, msisdn, cdr.amount);
            }
        }
        // The refund of an earlier month's purchase must not make this month's purchases coverable.
        CdrKind::Reversal | CdrKind::Refund if Month::at(cdr.requested_at) == last => {
            add(state, last, msisdn, -cdr.amount)
        }
        _ => {}
    }
}

/// Copies a subscriber's charges of this month and the last to a new number, under which billing may report them.
pub(crate) fn follow_number(state: &mut State, old: Msisdn, new: Msisdn) {
    let month = Month::at(state.now);
    for period in [month.minus(1), month] {
        if let Some(&amount) = state.corporate.bills.uncoverable.get(&(period, old)) {
            add(state, period, new, amount);
        }
    }
}

fn add(state: &mut State, period: Month, msisdn: Msisdn, amount: Money) {
    let sum = state.corporate.bills.uncoverable.get_or_insert_with((period, msisdn), Money::default);
    *sum = (*sum + amount).max(Money::ZERO);
    state.entry.digest.feed(&(period, *sum));
}
