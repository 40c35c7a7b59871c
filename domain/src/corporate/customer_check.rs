//! Invariants of corporate customers and their mandates.

use crate::corporate::customers::{Customer, CustomerStatus, MandateStatus};
use crate::corporate::payers::PayerStatus;
use crate::rails::call::{CallStep, Subject};
use crate::state::State;

/// Checks each customer against its mandates, its calls, its payer accounts and the index of credit codes.
pub(crate) fn check_customers(state: &State) -> Result<(), String> {
    let (index, mut indexed) = (&state.corporate.customers.by_credit_code, 0);
    for row in state.corporate_customers(None) {
        let id = row.id;
        let status = row.status;
        let mandate = row.mandate.status;
        if !mandates_fit_status(row) {
            return Err(format!("{id} is {status:?} with a mandate that is {mandate:?}"));
        }
        let expected: &[CallStep] = match mandate {
            MandateStatus::Pending => &[CallStep::Mandate],
            MandateStatus::Ending => &[CallStep::EndMandate],
            _ => &[],
        };
        let open = state.calls_about(Subject::Mandate(id)).filter(|call| !call.phase.is_final());
        let open: Vec<CallStep> = open.map(|call| call.step).collect();
        if open != expected {
            return Err(format!("the mandate of {id} is {mandate:?} with the open calls {open:?}"));
        }
        let is_live = !matches!(mandate, MandateStatus::Declined | MandateStatus::Ended);
        if is_live != (index.get(&row.credit_code) == Some(&id)) {
            return Err(format!("the index of credit codes is wrong for {id}, which is {status:?}"));
        }
        indexed += usize::from(is_live);
        let is_admitted = matches!(status, CustomerStatus::Active | CustomerStatus::Suspended);
        if !is_admitted && state.payers_of(id).any(|payer| payer.status != PayerStatus::Closed) {
            return Err(format!("{id} is {status:?} with a payer account that is not closed"));
        }
    }
    if indexed == index.len() { Ok(()) } else { Err(format!("{} credit codes for {indexed} customers", index.len())) }
}

fn mandates_fit_status(row: &Customer) -> bool {
    use CustomerStatus::{Active, Closed, InReview, Rejected, Suspended};
    use MandateStatus::{Confirmed, Declined, Ended, Ending, Pending};
    matches!(
        (row.status, row.mandate.status, row.standby.as_ref().map(|standby| standby.status)),
        (InReview, Pending | Ending, None)
            | (Active | Suspended, Confirmed, None)
            | (Active | Suspended, Pending | Ending, Some(Confirmed))
            | (Closed, Ending | Ended, None)
            | (Rejected, Declined | Ended, None)
    )
}
