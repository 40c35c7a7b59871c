//! Prepayments (预存) by a debit under the mandate, and the return of prepaid money when a payer account closes.

use serde::{Deserialize, Serialize};

use crate::base::ids::{CallId, CorporateId, PayerId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::corporate::payers::{PayerStatus, Prepayment, PrepaymentKind, PrepaymentStatus, bonus_for};
use crate::corporate::{funds, postings};
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::rails::calls;
use crate::sms::payers::PayerEvent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Maximum number of prepayments of one payer account on one business day, including failed ones.
pub const PREPAYMENTS_PER_DAY_MAX: usize = 5;

/// Command to prepay from the customer's bank account. It requires maker-checker approval unless the customer's
/// administrator issues it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Prepay {
    /// The customer.
    pub customer: CorporateId,
    /// The payer account.
    pub payer: PayerId,
    /// The amount, in fen.
    pub amount: Money,
}

impl StaffCommand for Prepay {
    fn case(&self, _: &State) -> Case {
        let mut case = Case::of_corporate(Permission::PayerPrepay, self.customer).amount(self.amount);
        case.about.push(self.payer.to_string());
        case
    }
}

/// Accepts a prepayment and queues its debit.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`]; [`Refusal::PayerNotFound`]; [`Refusal::PayerClosed`];
/// [`Refusal::FeesUnsettled`] while the account is overdue; the controls of a prepayment;
/// [`Refusal::PrepaymentInProgress`]; [`Refusal::TooManyDebits`].
pub(crate) fn prepay(state: &mut State, &Prepay { customer, payer, amount }: &Prepay) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    match state.payer_of(customer, payer)?.status {
        PayerStatus::Open => {}
        // Prepaid money pays only future bills, so it would leave the debt unpaid and the coverage paused.
        PayerStatus::Overdue => return Err(Refusal::FeesUnsettled),
        PayerStatus::Closed => return Err(Refusal::PayerClosed),
    }
    let permit = MovementRequest {
        kind: MovementKind::Prepayment,
        payer: Party::Company(customer),
        payee: Party::Other,
        amount,
    }
    .check(state)?;
    if state.has_open_prepayment(payer) {
        return Err(Refusal::PrepaymentInProgress);
    }
    let earlier = state.prepayments_before(payer, u32::MAX).nth(PREPAYMENTS_PER_DAY_MAX - 1);
    if earlier.is_some_and(|row| row.at.business_day() == state.now.business_day()) {
        return Err(Refusal::TooManyDebits);
    }
    let (number, _) = start(state, permit, payer, PrepaymentKind::Deposit, amount);
    Ok(Outcome::Prepayment(payer, number))
}

/// Takes `amount` from the prepaid money and queues its credit to the bank account. The caller has made all checks.
pub(crate) fn start_return(state: &mut State, permit: Permit, payer: PayerId, amount: Money) {
    funds::change_payer(state, payer, |row| row.prepaid -= amount);
    let (_, call) = start(state, permit, payer, PrepaymentKind::Return, amount);
    postings::return_started(state, permit, payer, call);
}

/// Completes a prepayment that a lost log has made, or a return if `amount` is negative. Its money is already posted.
pub(crate) fn record_lost(state: &mut State, payer: PayerId, amount: Money) {
    let kind = if amount.is_positive() { PrepaymentKind::Deposit } else { PrepaymentKind::Return };
    if kind == PrepaymentKind::Return {
        funds::change_payer(state, payer, |row| row.prepaid += amount);
    }
    let (_, number) = add_row(state, payer, kind, amount.abs());
    complete(state, (payer, number));
}

/// Adds a pending row, and returns the customer and the row's number.
fn add_row(state: &mut State, payer: PayerId, kind: PrepaymentKind, amount: Money) -> (CorporateId, u32) {
    let (customer, number) = funds::change_payer(state, payer, |row| {
        row.last_prepayment += 1;
        (row.customer, row.last_prepayment)
    });
    let (status, at) = (PrepaymentStatus::Pending, state.now);
    let row =
        Prepayment { payer, number, kind, amount, bonus: Money::ZERO, status, failure: None, at, calls: Vec::new() };
    state.entry.digest.feed(&row);
    state.corporate.payers.prepayments.insert((payer, number), row);
    (customer, number)
}

fn start(state: &mut State, permit: Permit, payer: PayerId, kind: PrepaymentKind, amount: Money) -> (u32, CallId) {
    let (customer, number) = add_row(state, payer, kind, amount);
    let rail = state.corporate_customer(customer).expect("a customer is never removed").mandate.rail();
    let step = if kind == PrepaymentKind::Deposit { CallStep::Debit } else { CallStep::Credit };
    (number, calls::add_call(state, permit, rail, step, Subject::Prepayment((payer, number)), amount, None))
}

/// Handles a debit, a reversal or a credit that the bank approved.
pub(crate) fn approved(state: &mut State, key: (PayerId, u32), call: &Call) {
    match call.step {
        CallStep::Undo => return fail(state, key, Refusal::RailUnavailable),
        CallStep::Credit => postings::returned(state, key.0, call),
        _ => postings::prepaid(state, key.0, call),
    }
    complete(state, key);
}

/// Handles a call that was declined, never arrived, or was abandoned.
pub(crate) fn failed(state: &mut State, key: (PayerId, u32), call: &Call) {
    if call.step == CallStep::Credit {
        postings::return_failed(state, key.0, call);
    }
    match (call.step, call.phase) {
        (CallStep::Undo, Phase::Declined(_) | Phase::Abandoned) => {
            change(state, key, |row| row.status = PrepaymentStatus::InDoubt);
            postings::debit_in_doubt(state, key.0, call);
        }
        (_, Phase::Abandoned) => change(state, key, |row| row.status = PrepaymentStatus::InDoubt),
        (_, Phase::Declined(refusal)) => fail(state, key, refusal),
        // The reversal was dropped, because the bank declined the debit after the timeout.
        (CallStep::Undo, _) => fail(state, key, Refusal::DeclinedByProvider),
        _ => fail(state, key, Refusal::RailUnavailable),
    }
}

/// Handles a debit whose result is unknown and which is being reversed.
pub(crate) fn abandoned(state: &mut State, key: (PayerId, u32), _: &Call) {
    change(state, key, |row| row.status = PrepaymentStatus::Reversing);
}

/// Ends a prepayment or a return in doubt. `was_executed` says whether its money has moved and was not reversed.
pub(crate) fn on_doubt_resolved(state: &mut State, key: (PayerId, u32), was_executed: bool) {
    if state.prepayment(key.0, key.1).is_some_and(|row| row.status == PrepaymentStatus::InDoubt) {
        if was_executed { complete(state, key) } else { fail(state, key, Refusal::RailUnavailable) }
    }
}

fn complete(state: &mut State, key: (PayerId, u32)) {
    let is_closed = state.payer(key.0).is_some_and(|row| row.status == PayerStatus::Closed);
    let (kind, amount, bonus) = change(state, key, |row| {
        row.status = PrepaymentStatus::Completed;
        if row.kind == PrepaymentKind::Deposit && !is_closed {
            row.bonus = bonus_for(row.amount);
        }
        (row.kind, row.amount, row.bonus)
    });
    if kind == PrepaymentKind::Return {
        return funds::notify_contact(state, key.0, amount, PayerEvent::Returned);
    }
    funds::change_payer(state, key.0, |row| row.prepaid += amount);
    if bonus.is_positive() {
        funds::grant_bonus(state, key.0, bonus);
    }
    funds::notify_contact(state, key.0, amount, PayerEvent::Prepaid { bonus });
}

fn fail(state: &mut State, key: (PayerId, u32), reason: Refusal) {
    let (kind, amount) = change(state, key, |row| {
        (row.status, row.failure) = (PrepaymentStatus::Failed, Some(reason));
        (row.kind, row.amount)
    });
    if kind == PrepaymentKind::Return {
        funds::change_payer(state, key.0, |row| row.prepaid += amount);
        funds::notify_contact(state, key.0, amount, PayerEvent::NotReturned);
    } else {
        funds::notify_contact(state, key.0, amount, PayerEvent::NotPrepaid);
    }
}

fn change<R>(state: &mut State, key: (PayerId, u32), change: impl FnOnce(&mut Prepayment) -> R) -> R {
    let row = state.corporate.payers.prepayments.get_mut(&key).expect("a prepayment is retained until it is final");
    let result = change(row);
    state.entry.digest.feed(row);
    result
}
