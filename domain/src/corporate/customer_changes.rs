//! Changes of an admitted corporate customer. All but a suspension need a checker.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::base::ids::{CorporateId, Msisdn, PayerId};
use crate::base::refusal::Refusal;
use crate::corporate::admission::describe_mandate;
use crate::corporate::customers::{Customer, CustomerStatus, Mandate, MandateStatus, MandateTerms};
use crate::corporate::mandate_calls::{store, store_and_call, tell_contact};
use crate::corporate::member_notices::{self, PayerNotice};
use crate::corporate::payers::PayerStatus;
use crate::sms::corporate_customers::CustomerEvent;
use crate::sps::admission::{Document, documents};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to change an active or suspended corporate customer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeCorporate {
    /// The customer.
    pub customer: CorporateId,
    /// The change.
    pub change: CustomerChange,
}

/// A change of a corporate customer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CustomerChange {
    /// Pauses all coverage.
    Suspend,
    /// Ends a suspension.
    Resume,
    /// Closes the customer and ends its mandate.
    Close,
    /// Replaces the mandate, if the bank confirms the new one.
    Mandate(MandateTerms),
    /// Adds a document, replacing any of the same kind.
    Document(Document),
    /// Replaces the contact's mobile number.
    Contact(Msisdn),
}

impl StaffCommand for ChangeCorporate {
    fn case(&self, state: &State) -> Case {
        let row = state.corporate_customer(self.customer);
        let status = |new: CustomerStatus| ("status", row.map(|row| json!(row.status.name())), json!(new.name()));
        let mut contacts: Vec<Msisdn> = row.map(|row| row.contact).into_iter().collect();
        let (field, before, after): (&str, Option<Value>, Value) = match &self.change {
            CustomerChange::Suspend => status(CustomerStatus::Suspended),
            CustomerChange::Resume => status(CustomerStatus::Active),
            CustomerChange::Close => status(CustomerStatus::Closed),
            CustomerChange::Mandate(terms) => {
                let old = row.map(|row| describe_mandate(row.current_mandate()));
                ("mandate", old, describe_mandate(&Mandate::pending(terms)))
            }
            CustomerChange::Document(new) => {
                let old = row.and_then(|row| row.documents.iter().find(|old| old.kind == new.kind));
                ("document", old.map(documents::describe), documents::describe(new))
            }
            CustomerChange::Contact(new) => {
                contacts.push(*new);
                ("contact_msisdn", row.map(|row| json!(row.contact.masked())), json!(new.masked()))
            }
        };
        let is_suspension = self.change == CustomerChange::Suspend;
        let permission = if is_suspension { Permission::CorporateSuspend } else { Permission::CorporateChange };
        // An employee who is or becomes the contact would receive the warnings about their own changes.
        let mut case = Case::new(permission, self.customer).customers(contacts);
        case.about.extend(row.map(|row| row.name.clone()));
        // Two numbers can look the same when masked.
        if matches!(self.change, CustomerChange::Contact(_)) {
            case = case.undoes(row.map(|row| row.contact));
        }
        case.before(json!({ field: before })).after(json!({ field: after }))
    }
}

/// Changes a customer.
///
/// # Errors
/// In this order: [`Refusal::CorporateNotFound`]; [`Refusal::CorporateInvalidStatus`]; [`Refusal::DocumentExpired`], or
/// a refusal of `close` or `replace_mandate`.
pub(crate) fn change_corporate(state: &mut State, command: &ChangeCorporate) -> Result<Outcome, Refusal> {
    let mut row = state.corporate_customer(command.customer).ok_or(Refusal::CorporateNotFound)?.clone();
    if !matches!(row.status, CustomerStatus::Active | CustomerStatus::Suspended) {
        return Err(Refusal::CorporateInvalidStatus);
    }
    match &command.change {
        CustomerChange::Suspend => set_suspended(state, row, true)?,
        CustomerChange::Resume => set_suspended(state, row, false)?,
        CustomerChange::Close => close(state, row)?,
        CustomerChange::Mandate(terms) => replace_mandate(state, row, terms)?,
        CustomerChange::Document(document) => {
            documents::check_documents(state, std::slice::from_ref(document))?;
            documents::add_or_replace(&mut row.documents, document);
            store(state, row);
        }
        CustomerChange::Contact(contact) if *contact == row.contact => {}
        CustomerChange::Contact(contact) => {
            // The previous contact must learn that the warnings now go elsewhere.
            tell_contact(state, &row, CustomerEvent::ContactReplaced { new: *contact });
            store(state, Customer { contact: *contact, ..row });
        }
    }
    Ok(Outcome::Done)
}

fn set_suspended(state: &mut State, row: Customer, is_suspended: bool) -> Result<(), Refusal> {
    let (status, event, notice) = if is_suspended {
        (CustomerStatus::Suspended, CustomerEvent::Suspended, PayerNotice::Paused)
    } else {
        (CustomerStatus::Active, CustomerEvent::Resumed, PayerNotice::Resumed)
    };
    if row.status == status {
        return Err(Refusal::CorporateInvalidStatus);
    }
    // An overdue payer account stays paused, and its members know that.
    let open = state.payers_of(row.id).filter(|payer| payer.status == PayerStatus::Open);
    let payers: Vec<PayerId> = open.map(|payer| payer.id).collect();
    tell_contact(state, &row, event);
    store(state, Customer { status, ..row });
    for payer in payers {
        member_notices::announce(state, payer, notice);
    }
    Ok(())
}

/// Closes a customer and asks the bank to end its mandate.
///
/// # Errors
/// In this order: [`Refusal::FeesUnsettled`]; [`Refusal::MembersRemain`]; [`Refusal::PayerAccountsRemain`];
/// [`Refusal::BankCallOpen`], which includes prepaid money that has not reached the bank account yet.
fn close(state: &mut State, mut row: Customer) -> Result<(), Refusal> {
    let payers = || state.payers_of(row.id);
    if payers().any(|payer| state.has_unsettled_fees(payer.id) || state.has_open_credits(payer.id)) {
        return Err(Refusal::FeesUnsettled);
    }
    if payers().any(|payer| state.covered_count(payer.id) > 0) {
        return Err(Refusal::MembersRemain);
    }
    if payers().any(|payer| payer.status != PayerStatus::Closed) {
        return Err(Refusal::PayerAccountsRemain);
    }
    if !row.can_debit() || state.has_open_bank_call(row.id) {
        return Err(Refusal::BankCallOpen);
    }

    // All checks have passed; nothing below may fail.
    (row.status, row.mandate.status) = (CustomerStatus::Closed, MandateStatus::Ending);
    remove_calls(state, &mut row);
    tell_contact(state, &row, CustomerEvent::Closed);
    store_and_call(state, row);
    Ok(())
}

/// Asks the bank to confirm a new mandate. The old one stays active until then.
///
/// # Errors
/// In this order: [`Refusal::BankCallOpen`]; [`Refusal::MandateNumberUsed`]; [`Refusal::SettlementAccountMissing`] if
/// the encrypted account number is malformed.
fn replace_mandate(state: &mut State, mut row: Customer, terms: &MandateTerms) -> Result<(), Refusal> {
    // A call is resent and reversed with the customer's current mandate.
    if !row.can_debit() || state.payers_of(row.id).any(|payer| has_call_in_flight(state, payer.id)) {
        return Err(Refusal::BankCallOpen);
    }
    // Ending the old mandate would end the new one.
    if terms.reference == row.mandate.reference {
        return Err(Refusal::MandateNumberUsed);
    }
    if !terms.account.number.is_well_formed() {
        return Err(Refusal::SettlementAccountMissing);
    }

    // All checks have passed; nothing below may fail.
    row.standby = Some(std::mem::replace(&mut row.mandate, Mandate::pending(terms)));
    row.mandate_refusal = None;
    remove_calls(state, &mut row);
    store_and_call(state, row);
    Ok(())
}

/// Returns `true` if a collection, a prepayment or a return of a payer account has a call that is not final.
fn has_call_in_flight(state: &State, payer: PayerId) -> bool {
    let of_collections = state.collections_of(payer).flat_map(|row| &row.calls);
    let mut calls = of_collections.chain(state.prepayments_before(payer, u32::MAX).flat_map(|row| &row.calls));
    calls.any(|id| state.call(*id).is_some_and(|call| !call.phase.is_final()))
}

/// Removes the calls of the previous admission or replacement, which are final and have moved no money.
fn remove_calls(state: &mut State, row: &mut Customer) {
    for call in row.calls.drain(..) {
        state.rails.calls.remove(&call);
    }
}
