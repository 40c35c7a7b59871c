//! The bank calls that establish and end mandates, and their results.
//!
//! A replacement establishes the new mandate before it ends the old one, so a customer whose new account is declined
//! keeps its mandate. The customer has one open call at a time, which is always about `Customer::mandate`.
//!
//! | open call | `mandate` | `standby` |
//! |---|---|---|
//! | establish the new mandate | new, pending | old |
//! | end the old one, after a confirmation | old, ending | new |
//! | end the new one, after no answer | new, ending | old |

use crate::base::ids::CorporateId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::controls::Permit;
use crate::corporate::customers::{Customer, CustomerStatus, MandateStatus};
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::calls;
use crate::sms::corporate_customers::{CustomerEvent, CustomerSms};
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;

/// Stores a customer's row.
pub(crate) fn store(state: &mut State, row: Customer) {
    state.entry.digest.feed(&row);
    state.corporate.customers.rows.insert(row.id, row);
}

/// Stores a customer's row, and asks the bank to establish its mandate if that is pending, or else to end it.
pub(crate) fn store_and_call(state: &mut State, row: Customer) {
    let step = if row.mandate.status == MandateStatus::Pending { CallStep::Mandate } else { CallStep::EndMandate };
    let (rail, subject) = (row.mandate.rail(), Subject::Mandate(row.id));
    store(state, row);
    calls::add_call(state, Permit::INQUIRY, rail, step, subject, Money::ZERO, None);
}

/// Sends an SMS to a customer's contact.
pub(crate) fn tell_contact(state: &mut State, row: &Customer, event: CustomerEvent) {
    let sms = CustomerSms { name: row.name.clone(), event };
    notify::notify_number(state, row.contact, SmsContent::Customer(Box::new(sms)));
}

/// Handles a call that the bank has approved.
pub(crate) fn approved(state: &mut State, id: CorporateId, call: &Call) {
    let mut row = row_of(state, id);
    if call.step == CallStep::EndMandate {
        return discard_mandate(state, row, MandateStatus::Ended);
    }
    row.mandate.status = MandateStatus::Confirmed;
    let last_four = row.mandate.account.last_four.clone();
    if let Some(mut old) = row.standby.take() {
        old.status = MandateStatus::Ending;
        row.standby = Some(std::mem::replace(&mut row.mandate, old));
        row.mandate_replaced_at = Some(state.now);
        tell_contact(state, &row, CustomerEvent::MandateReplaced { last_four });
        store_and_call(state, row);
    } else {
        row.status = CustomerStatus::Active;
        tell_contact(state, &row, CustomerEvent::Admitted { last_four });
        store(state, row);
    }
}

/// Handles a call that the bank has declined or has not answered by its deadline.
pub(crate) fn failed(state: &mut State, id: CorporateId, call: &Call) {
    let mut row = row_of(state, id);
    match (call.step, call.phase) {
        // Only MPSS debits under a mandate, so the mandate ends even if the bank does not confirm that.
        (CallStep::EndMandate, _) => discard_mandate(state, row, MandateStatus::Ended),
        (_, Phase::Declined(refusal)) => {
            row.mandate_refusal = Some(refusal);
            discard_mandate(state, row, MandateStatus::Declined);
        }
        // The bank may have established the mandate.
        _ => {
            row.mandate_refusal = Some(Refusal::RailUnavailable);
            row.mandate.status = MandateStatus::Ending;
            store_and_call(state, row);
        }
    }
}

fn row_of(state: &State, id: CorporateId) -> Customer {
    state.corporate_customer(id).expect("a customer is never removed").clone()
}

/// Returns to the standby mandate. A customer without one is left with no mandate, and releases its credit code.
fn discard_mandate(state: &mut State, mut row: Customer, status: MandateStatus) {
    if let Some(standby) = row.standby.take() {
        row.mandate = standby;
    } else {
        row.mandate.status = status;
        // Not earlier: a resent request to end this mandate could end that of a new admission.
        state.corporate.customers.by_credit_code.remove(&row.credit_code);
        if row.status == CustomerStatus::InReview {
            row.status = CustomerStatus::Rejected;
            tell_contact(state, &row, CustomerEvent::Rejected);
        }
    }
    store(state, row);
}
