//! The home province's side of orders served by other provinces: debit, reversal, capture and refund
//! (source §6.3.3). Even with duplicated, late or reordered messages, a payment id debits at
//! most once, and never after its reversal.

use mpss_mutants::{Mutant, is_planted, mutant};
use serde::{Deserialize, Serialize};

use crate::accounts::AccountSelector;
use crate::accounts::movement::OpenOrders;
use crate::accounts::payer::{self, Authorization, Debit, DebitContext};
use crate::base::hidden_reason::HiddenReason;
use crate::base::ids::{AccountId, IssuedId, OrderId, PaymentId, RefundId, ReversalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::debit_facts::Purpose;
use crate::compliance::tills::{Allowance, allowances};
use crate::controls::Permit;
use crate::controls::step::Party;
use crate::fulfilment::payment_codes;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::number_plan::visibility::{Scope, visible};
use crate::orders::confirmation::request::Reason;
use crate::orders::confirmation::{self, Confirmation, StepUpSubject};
use crate::orders::pay_request::{PayRequest, PaymentKind};
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::{by_phone_steps, debit, partner_returns, progress, refund, reversal, unpaid};
use crate::quotas::Owner;
use crate::rails::payment_calls;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::rejections::record as rejections;
use crate::support::rejections::record::{Checked, Declined};

/// Reverses (冲正) a payment, even one that has not arrived. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReversePayment {
    /// The payment to reverse; issued by the serving province.
    pub payment: PaymentId,
    /// Reversal id; the same on every retry.
    pub reversal: ReversalId,
    /// The order, for the subscriber's SMS.
    pub order: OrderId,
}

/// Returns the outcome for a payment that is neither declined nor reversed.
fn outcome_of(status: PaymentStatus, account: AccountId) -> Outcome {
    match status {
        PaymentStatus::Pending => Outcome::PaymentPending(account),
        PaymentStatus::Reserved => Outcome::Held(account),
        _ => Outcome::Paid(account),
    }
}

/// Returns the reply to a repeated payment id whose purchase confirmation is still open.
fn replay_confirmation(open: &Confirmation, request: &PayRequest) -> Result<Outcome, Refusal> {
    let same_content = (open.order, open.msisdn, open.amount) == (request.order, request.msisdn, request.amount);
    if same_content && (open.account == request.account || request.account == AccountSelector::Default) {
        let is_poll = open.step_up.is_none() || matches!(request.kind, PaymentKind::Confirmed { .. });
        Ok(if is_poll { Outcome::ConfirmationRequested(open.payment) } else { Outcome::StepUpRequested(open.payment) })
    } else {
        Err(Refusal::PaymentMismatch)
    }
}

/// Returns the reply to a repeated payment id.
fn replay_payment(stored: &Payment, request: &PayRequest) -> Result<Outcome, Refusal> {
    let same_account = match (request.account, stored.account) {
        (AccountSelector::Id(requested), Some(used)) => requested == used,
        _ => true,
    };
    let same_content = stored.order == Some(request.order)
        && stored.msisdn == Some(request.msisdn)
        && stored.amount == request.amount
        && same_account;
    // The tombstone of a reversal that arrived before its payment has no content to compare.
    if stored.order.is_some() && !same_content {
        return Err(Refusal::PaymentMismatch);
    }
    match stored.status {
        PaymentStatus::Declined(refusal) => Err(refusal),
        PaymentStatus::Reversed | PaymentStatus::Released | PaymentStatus::Reversing => Err(Refusal::AlreadyReversed),
        status => Ok(outcome_of(status, stored.account.expect("an accepted payment has an account"))),
    }
}

/// Pays for an order served by another province or the national platform.
///
/// # Errors
/// In this order: [`Refusal::PaymentMismatch`] if the id's issuer is not the serving province, or is this province; for
/// a known id, the stored result, [`Refusal::PaymentMismatch`] or [`Refusal::AlreadyReversed`];
/// [`Refusal::RequestTooOld`]; [`Refusal::QuotaExceeded`]; then the checks of amount, connection, number and scope,
/// [`by_phone_steps::check_open`], and steps 7 to 11 of
/// [`crate::orders::purchase`]; last, the location. From the amount on, a refusal is stored under the payment id unless
/// it is transient.
/// A retry with a payment code gets the same response although the code is used.
pub(crate) fn pay(state: &mut State, request: &PayRequest) -> Result<Outcome, Refusal> {
    if request.payment.province() != Some(request.serving) || request.serving == state.province {
        return Err(Refusal::PaymentMismatch);
    }
    match state.orders.payments.get(&request.payment) {
        Some(_) if is_planted(Mutant::DoubleDebitOnRetry) => {}
        Some(stored) if stored.status == PaymentStatus::Reversed && is_planted(Mutant::LateDebitRevives) => {}
        Some(stored) => return replay_payment(stored, request),
        None => {}
    }
    if let Some(open) = state.confirmation(request.payment) {
        return replay_confirmation(open, request);
    }
    if state.is_too_old(request.payment.issued_at()) {
        return Err(Refusal::RequestTooOld);
    }
    unpaid::check_new(state, request)?;
    let result = try_pay(state, request);
    if let PaymentKind::ByPhone(key) = request.kind {
        by_phone_steps::payment_requested(state, key, request.payment, result.as_ref().err().copied());
    }
    match result {
        Err(refusal) if !refusal.is_transient() => {
            let row = declined(state, request, refusal);
            unpaid::close(state, request.payment, row);
            let &PayRequest { msisdn, order, serving, location, account, amount, .. } = request;
            let checked =
                if matches!(request.kind, PaymentKind::Bill { .. }) { Checked::Bill } else { Checked::Account };
            let payment =
                Declined { msisdn, order: Some(order), serving, location: Some(location), account, amount, checked };
            rejections::payment_declined(state, &payment, refusal);
            Err(refusal)
        }
        result => result.inspect(|outcome| unpaid::count_accepted(state, request, outcome)),
    }
}

fn try_pay(state: &mut State, request: &PayRequest) -> Result<Outcome, Refusal> {
    let may_be_free = match &request.kind {
        PaymentKind::Plain | PaymentKind::ByPhone(_) | PaymentKind::Code(_) => true,
        PaymentKind::Confirmed { confirmation: terms, .. } => !terms.reserve,
        PaymentKind::Hold | PaymentKind::Bill { .. } | PaymentKind::Sign => false,
    };
    (if may_be_free { request.amount.check_price() } else { request.amount.check_request() })?;
    state.check_connected(request.serving)?;
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, request.msisdn, state.province, request.epoch)?;
    // National products are sold by the national platform, all others by their province.
    if (request.scope == Scope::National) != request.serving.is_national() {
        return Err(Refusal::WrongPlatformForScope);
    }
    let visibility =
        visible(request.scope, request.serving, state.province, request.location).map_err(Refusal::NotVisible);
    // Only a caller who passes the payer's checks may learn where the subscriber is.
    if visibility != Err(Refusal::NotVisible(HiddenReason::NotVisiting))
        || matches!(request.kind, PaymentKind::Confirmed { .. })
    {
        visibility?;
    }
    let &PayRequest { payment, serving, msisdn, account, amount, .. } = request;
    let authorization = match request.kind {
        PaymentKind::Plain | PaymentKind::Hold | PaymentKind::Sign => Authorization::Password(request.password_check),
        PaymentKind::ByPhone(key) => {
            by_phone_steps::check_open(state, key, msisdn)?;
            Authorization::Password(request.password_check)
        }
        PaymentKind::Bill { customer, without_password } => {
            Authorization::Bill(customer, (!without_password).then_some(request.password_check))
        }
        PaymentKind::Code(code) => Authorization::Code(code, Some(serving)),
        PaymentKind::Confirmed { ref merchant, confirmation: terms } => {
            confirmation::request::check_confirmable(state, msisdn, amount)?;
            confirmation::request::request_for_province(state, request, Reason::Consent(merchant, terms));
            return Ok(Outcome::ConfirmationRequested(payment));
        }
    };
    let context = DebitContext::new(Purpose::Purchase, Party::Province(serving));
    let payer = match payer::check_payer(state, msisdn, account, authorization, amount, context) {
        Err(Refusal::SmsCodeNeeded) => return visibility.and_then(|()| request_step_up(state, request)),
        checked => checked?,
    };
    visibility?;
    if request.kind == PaymentKind::Sign {
        allowances::check(state, msisdn, Allowance::Signs, amount)?;
    }

    // All checks have passed; nothing below may fail.
    if request.kind == PaymentKind::Sign {
        allowances::count(state, payment, msisdn, Allowance::Signs, amount);
    }
    if let PaymentKind::Code(code) = request.kind {
        payment_codes::present::use_code(state, code, payment, amount);
    }
    debit::debit(
        state,
        Debit {
            payment,
            order: request.order,
            serving,
            msisdn,
            payer,
            amount,
            epoch: request.epoch,
            against: LedgerAccount::DueTo(serving),
            // The serving province never reports the order's final status, so the order cannot count as open. A refund
            // after closure is still credited.
            open_orders: OpenOrders::Same,
            title: request.title.clone(),
            hold: request.kind == PaymentKind::Hold,
        },
    );
    let status = state.payment(payment).expect("just made").status;
    Ok(outcome_of(status, payer.id))
}

/// Sends the code that another province's payment needs besides the password.
fn request_step_up(state: &mut State, request: &PayRequest) -> Result<Outcome, Refusal> {
    let subject = match request.kind {
        PaymentKind::Bill { customer, .. } => StepUpSubject::Bill(customer),
        PaymentKind::Plain | PaymentKind::ByPhone(_) | PaymentKind::Hold => StepUpSubject::Purchase,
        // A confirmation would skip the rules of any other kind.
        _ => return Err(Refusal::StepUpUnavailable),
    };
    confirmation::request::check_step_up(state, request.msisdn)?;
    let reserve = request.kind == PaymentKind::Hold;
    confirmation::request::request_for_province(state, request, Reason::StepUp { subject, reserve });
    Ok(Outcome::StepUpRequested(request.payment))
}

/// Reverses a payment, even one that has not arrived, which then can never debit.
///
/// The serving province has already checked the reversal window. It is not checked again, because the reversal may have
/// been queued for as long as this province was unreachable, and refusing it would leave the order reversed there but
/// paid here.
///
/// # Errors
/// [`Refusal::PaymentMismatch`] for a payment of this province's own orders or of another order,
/// [`Refusal::RequestTooOld`] for an unknown payment that may have been pruned, [`Refusal::PartlyRefunded`] after any
/// refund, [`Refusal::QuotaExceeded`], also for an unknown id from the future.
pub(crate) fn reverse_payment(state: &mut State, command: &ReversePayment) -> Result<Outcome, Refusal> {
    let Some(serving) = command.payment.province().filter(|serving| *serving != state.province) else {
        return Err(Refusal::PaymentMismatch);
    };
    if let Some(row) = state.confirmation(command.payment) {
        if row.order != command.order {
            return Err(Refusal::PaymentMismatch);
        }
        confirmation::reply::cancel_confirmation(state, command.payment, command.reversal);
        return Ok(Outcome::Reversed);
    }
    let Some(slot) = state.orders.payments.find(&command.payment) else {
        // A payment this old may have been debited and pruned, so reporting it as reversed could be wrong.
        if state.may_be_pruned(command.payment.issued_at()) {
            return Err(Refusal::RequestTooOld);
        }
        unpaid::check_closable(state, serving, command.payment)?;
        let tombstone = progress::payment_decided(state, command.payment, serving, PaymentStatus::Reversed);
        unpaid::close(state, command.payment, Payment { reversal: Some(command.reversal), ..tombstone });
        return Ok(Outcome::Reversed);
    };
    mutant!(ReversedTwice, mutant_forget_reversal(state.orders.payments.at_mut(slot)));
    let payment = state.orders.payments.at(slot);
    if payment.order.is_some_and(|order| order != command.order) {
        return Err(Refusal::PaymentMismatch);
    }
    match payment.status {
        PaymentStatus::Reversed | PaymentStatus::Reversing => {}
        PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => return Err(Refusal::PartlyRefunded),
        PaymentStatus::Captured | PaymentStatus::Pending | PaymentStatus::Reserved => {
            let amount = payment.amount;
            partner_returns::take_quota(state, Owner::Province(serving), command.payment, amount)?;
            reversal::undo_payment(
                state,
                command.payment,
                command.reversal,
                LedgerAccount::DueTo(serving),
                OpenOrders::Same,
            );
        }
        PaymentStatus::Released | PaymentStatus::Declined(_) => {
            let payment = state.orders.payments.at_mut(slot);
            payment.status = PaymentStatus::Reversed;
            payment.reversal = Some(command.reversal);
        }
    }
    Ok(Outcome::Reversed)
}

/// Captures the hold of an order that another province delivered. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CapturePayment {
    /// The payment whose hold is captured.
    pub payment: PaymentId,
    /// Amount to capture, in fen; the rest is released. `None` captures the whole hold.
    pub amount: Option<Money>,
}

/// Captures all or part of the hold of an order that another province delivered. Idempotent, and does nothing if the
/// payment was reversed in the meantime. If the hold's timer has captured more, the difference is returned, once.
///
/// # Errors
/// In this order: [`Refusal::PaymentNotFound`]; [`Refusal::PaymentMismatch`] for this province's own orders;
/// [`Refusal::AmountOutOfRange`] if the amount is not positive, exceeds the hold or is less than was refunded;
/// [`Refusal::QuotaExceeded`].
pub(crate) fn capture_payment(
    state: &mut State,
    &CapturePayment { payment: id, amount }: &CapturePayment,
) -> Result<Outcome, Refusal> {
    let payment = state.payment(id).ok_or(Refusal::PaymentNotFound)?;
    if payment.serving == state.province {
        return Err(Refusal::PaymentMismatch);
    }
    let &Payment { amount: held, refunded, serving, status, is_rest_returned, .. } = payment;
    let amount = amount.unwrap_or(held);
    match status {
        PaymentStatus::Reserved if !amount.is_positive() || amount > held => return Err(Refusal::AmountOutOfRange),
        PaymentStatus::Reserved => payment_calls::capture_held(state, id, amount),
        PaymentStatus::Captured | PaymentStatus::PartlyRefunded if amount < held && !is_rest_returned => {
            if !amount.is_positive() || amount < refunded {
                return Err(Refusal::AmountOutOfRange);
            }
            partner_returns::take_quota(state, Owner::Province(serving), id, held - amount)?;
            payment_calls::return_rest(state, id, amount);
        }
        _ => {}
    }
    Ok(Outcome::Done)
}

/// Refunds (退款) all or part of a payment. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefundPayment {
    /// The payment to refund.
    pub payment: PaymentId,
    /// Refund id; the same on every retry.
    pub refund: RefundId,
    /// Amount in fen.
    pub amount: Money,
}

/// Refunds all or part of a payment.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`]; [`Refusal::PaymentNotFound`]; [`Refusal::PaymentMismatch`] for this
/// province's own orders or a known refund id with another amount; [`Refusal::AlreadyReversed`];
/// [`Refusal::RefundExceedsPaid`]; [`Refusal::QuotaExceeded`].
pub(crate) fn refund_payment(
    state: &mut State,
    &RefundPayment { payment: id, refund, amount }: &RefundPayment,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    let payment = state.payment(id).ok_or(Refusal::PaymentNotFound)?;
    if payment.serving == state.province {
        return Err(Refusal::PaymentMismatch);
    }
    if let Some((_, stored_amount)) = payment.refunds.iter().find(|(stored_id, _)| *stored_id == refund) {
        return if *stored_amount == amount { Ok(Outcome::Refunded) } else { Err(Refusal::PaymentMismatch) };
    }
    if matches!(payment.status, PaymentStatus::Reversed | PaymentStatus::Reversing | PaymentStatus::Released) {
        return Err(Refusal::AlreadyReversed);
    }
    if payment.status == PaymentStatus::Reserved {
        // Only delivered orders are refunded, so the capture must still be in flight.
        let held = payment.amount;
        payment_calls::capture_held(state, id, held);
    }
    let payment = state.payment(id).expect("just found");
    if amount > payment.refundable() {
        return Err(Refusal::RefundExceedsPaid);
    }
    let serving = payment.serving;
    partner_returns::take_quota(state, Owner::Province(serving), id, amount)?;
    refund::refund_to_account(state, Permit::COMPENSATION, id, refund, amount, LedgerAccount::DueTo(serving));
    Ok(Outcome::Refunded)
}

fn declined(state: &State, request: &PayRequest, refusal: Refusal) -> Payment {
    Payment {
        order: Some(request.order),
        msisdn: Some(request.msisdn),
        amount: request.amount,
        epoch: request.epoch,
        ..progress::payment_decided(state, request.payment, request.serving, PaymentStatus::Declined(refusal))
    }
}

fn mutant_forget_reversal(payment: &mut Payment) {
    if payment.status == PaymentStatus::Reversed && payment.account.is_some() {
        payment.status = PaymentStatus::Captured;
    }
}
