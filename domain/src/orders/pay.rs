//! Payments of the home province for orders taken elsewhere (product §5, 6.3.3; source §6.3.3): debit,
//! reverse, refund. The payment id is the key: whatever is repeated, late or out of order, a payment
//! id debits at most once, and never after its reversal.

use crate::accounts::AccountSelector;
use crate::accounts::movement::OpenOrders;
use crate::accounts::payer;
use crate::accounts::payer::{Approval, Debit};
use crate::base::ids::{AccountId, IssuedId, OrderId, PaymentId, RefundId, ReversalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::fulfilment::payment_codes;
use crate::fulfilment::payment_codes::Presenter;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::number_plan::visibility::{Scope, visible};
use crate::orders::confirmation::Confirmation;
use crate::orders::pay_request::{PayRequest, PaymentKind};
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::progress;
use crate::orders::{confirmation, debit, refund, reversal};
use crate::rails::payment_calls;
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Reversal (冲正) of a payment, even of one never seen. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReversePayment {
    /// The payment to reverse; issued by the serving province.
    pub payment: PaymentId,
    /// Reversal id; the same on every retry.
    pub reversal: ReversalId,
    /// The order, named in the subscriber's text message.
    pub order: OrderId,
}

/// The reply for a payment that is neither refused nor reversed.
fn outcome_of(status: PaymentStatus, account: AccountId) -> Outcome {
    match status {
        PaymentStatus::Pending => Outcome::PaymentPending(account),
        PaymentStatus::Reserved => Outcome::Held(account),
        _ => Outcome::Paid(account),
    }
}

/// The reply to a repeated payment id whose purchase confirmation is still open.
fn asked_again(asked: &Confirmation, request: &PayRequest) -> Result<Outcome, Refusal> {
    let same = (asked.order, asked.msisdn, asked.amount) == (request.order, request.msisdn, request.amount);
    if same && asked.account == request.account {
        Ok(Outcome::ConfirmationAsked(asked.payment))
    } else {
        Err(Refusal::PaymentMismatch)
    }
}

/// The reply to a repeated payment id.
fn answer_again(known: &Payment, request: &PayRequest) -> Result<Outcome, Refusal> {
    let same_account = match (request.account, known.account) {
        (AccountSelector::Id(asked), Some(used)) => asked == used,
        _ => true,
    };
    let same = known.order == Some(request.order)
        && known.msisdn == Some(request.msisdn)
        && known.amount == request.amount
        && same_account;
    // A reversal that came before its payment knows nothing to compare with.
    if known.order.is_some() && !same {
        return Err(Refusal::PaymentMismatch);
    }
    match known.status {
        PaymentStatus::Declined(refusal) => Err(refusal),
        PaymentStatus::Reversed | PaymentStatus::Released | PaymentStatus::Reversing => Err(Refusal::AlreadyReversed),
        status => Ok(outcome_of(status, known.account.expect("what was asked was asked of an account"))),
    }
}

/// Pays for an order taken by another province or the national platform.
///
/// # Errors
/// In this order: the payment id names another serving province or ours
/// ([`Refusal::PaymentMismatch`]); what is known of the payment id (the same answer again,
/// [`Refusal::PaymentMismatch`], [`Refusal::AlreadyReversed`]); its age
/// ([`Refusal::RequestTooOld`]); then amount, number, scope, and the list of [`crate::orders::purchase`]
/// from 7 on. From the amount on, a refusal is kept under the payment id unless it is transient.
/// By a code the list of [`State::check_payer_by_code`] stands in the place of 7 and 8: the same payment asked
/// again gets the same answer, though the code is used.
pub(crate) fn pay(state: &mut State, request: &PayRequest) -> Result<Outcome, Refusal> {
    if request.payment.province() != Some(request.serving) || request.serving == state.province {
        return Err(Refusal::PaymentMismatch);
    }
    match state.orders.payments.get(&request.payment) {
        #[cfg(feature = "mutants")]
        Some(_) if state.mutant == Some(crate::base::mutant::Mutant::DoubleDebitOnRetry) => {}
        #[cfg(feature = "mutants")]
        Some(known)
            if known.status == PaymentStatus::Reversed
                && state.is_mutant(crate::base::mutant::Mutant::LateDebitRevives) => {}
        Some(known) => return answer_again(known, request),
        None => {}
    }
    if let Some(asked) = state.confirmation(request.payment) {
        return asked_again(asked, request);
    }
    if state.is_too_old(request.payment.issued_at()) {
        return Err(Refusal::RequestTooOld);
    }
    match try_pay(state, request) {
        Err(refusal) if !refusal.is_transient() => {
            state.orders.payments.insert(request.payment, declined(state, request, refusal));
            Err(refusal)
        }
        decided => decided,
    }
}

fn try_pay(state: &mut State, request: &PayRequest) -> Result<Outcome, Refusal> {
    request.amount.check_request()?;
    if state.province.is_national() {
        return Err(Refusal::NotHome);
    }
    home_check::check_home(state, request.msisdn, state.province, request.epoch)?;
    // National goods are sold by the national platform, all others by their province.
    if (request.scope == Scope::National) != request.serving.is_national() {
        return Err(Refusal::WrongPlaceForScope);
    }
    visible(request.scope, request.serving, state.province, request.location).map_err(Refusal::NotVisible)?;
    let &PayRequest { payment, serving, msisdn, account, amount, .. } = request;
    let payer = match request.kind {
        PaymentKind::Plain | PaymentKind::Hold => {
            payer::check_payer(state, msisdn, account, Approval::Password(request.verdict), amount)?
        }
        PaymentKind::Bill { customer, without_password } => {
            let verdict = (!without_password).then_some(request.verdict);
            payer::check_payer(state, msisdn, account, Approval::Bill(customer, verdict), amount)?
        }
        PaymentKind::Code(code) => payment_codes::present::check_payer_by_code(
            state,
            code,
            Presenter::Province(serving),
            msisdn,
            account,
            amount,
        )?,
        PaymentKind::Confirmed { ref merchant, confirmation: terms } => {
            return confirmation::ask::ask_for_province(state, request, merchant, terms);
        }
    };

    // From here it must succeed.
    if let PaymentKind::Code(code) = request.kind {
        payment_codes::present::use_code(state, code, payment);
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
            // The serving province never tells how the order ended, so it can not hold the account
            // open; what comes back after a closing lands all the same.
            open_orders: OpenOrders::Same,
            title: request.title.clone(),
            hold: request.kind == PaymentKind::Hold,
        },
    );
    let status = state.payment(payment).expect("just made").status;
    Ok(outcome_of(status, payer.id))
}

/// Reverses a payment, even one never seen: from then on it can never debit.
///
/// The window for reversals is not judged here. It was judged where the order is, against the
/// order's own time; a reversal may then be stored and forwarded for as long as this province
/// can not be reached. Refusing it for its lateness would leave the order reversed there and
/// paid here.
///
/// # Errors
/// [`Refusal::PaymentMismatch`] for a payment of our own orders or of another order,
/// [`Refusal::RequestTooOld`] for one never seen that could have been forgotten,
/// [`Refusal::PartlyRefunded`] once something was refunded.
pub(crate) fn reverse_payment(state: &mut State, asked: &ReversePayment) -> Result<Outcome, Refusal> {
    let Some(serving) = asked.payment.province().filter(|serving| *serving != state.province) else {
        return Err(Refusal::PaymentMismatch);
    };
    if let Some(row) = state.confirmation(asked.payment) {
        if row.order != asked.order {
            return Err(Refusal::PaymentMismatch);
        }
        confirmation::answer::recall_confirmation(state, asked.payment, asked.reversal);
        return Ok(Outcome::Reversed);
    }
    let Some(slot) = state.orders.payments.find(&asked.payment) else {
        // One this old may have been paid and forgotten: to say that it is reversed could be a lie.
        if state.can_be_forgotten(asked.payment.issued_at()) {
            return Err(Refusal::RequestTooOld);
        }
        let tombstone = progress::payment_decided(state, asked.payment, serving, PaymentStatus::Reversed);
        state.orders.payments.insert(asked.payment, Payment { reversal: Some(asked.reversal), ..tombstone });
        return Ok(Outcome::Reversed);
    };
    let payment = state.orders.payments.at(slot);
    if payment.order.is_some_and(|order| order != asked.order) {
        return Err(Refusal::PaymentMismatch);
    }
    match payment.status {
        #[cfg(feature = "mutants")]
        PaymentStatus::Reversed
            if payment.account.is_some() && state.is_mutant(crate::base::mutant::Mutant::ReversedTwice) =>
        {
            state.orders.payments.at_mut(slot).status = PaymentStatus::Captured;
            reversal::undo_payment(
                state,
                asked.payment,
                asked.reversal,
                LedgerAccount::DueTo(serving),
                OpenOrders::Same,
            );
        }
        PaymentStatus::Reversed | PaymentStatus::Reversing => {}
        PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => return Err(Refusal::PartlyRefunded),
        PaymentStatus::Captured | PaymentStatus::Pending | PaymentStatus::Reserved => {
            reversal::undo_payment(
                state,
                asked.payment,
                asked.reversal,
                LedgerAccount::DueTo(serving),
                OpenOrders::Same,
            );
        }
        PaymentStatus::Released | PaymentStatus::Declined(_) => {
            let payment = state.orders.payments.at_mut(slot);
            payment.status = PaymentStatus::Reversed;
            payment.reversal = Some(asked.reversal);
        }
    }
    Ok(Outcome::Reversed)
}

/// Capture of a hold for an order that was delivered elsewhere. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CapturePayment {
    /// The payment whose hold is captured.
    pub payment: PaymentId,
    /// Amount to capture, in fen; the rest is released. `None`: all of it.
    pub amount: Option<Money>,
}

/// Captures what is held for an order that was delivered elsewhere, or less of it. Harmless when
/// repeated, and when the payment was reversed meanwhile.
///
/// # Errors
/// In this order: [`Refusal::PaymentNotFound`]; [`Refusal::PaymentMismatch`] for our own orders;
/// [`Refusal::AmountOutOfRange`] when more would be taken than is held.
pub(crate) fn capture_payment(
    state: &mut State,
    &CapturePayment { payment: id, amount }: &CapturePayment,
) -> Result<Outcome, Refusal> {
    let payment = state.payment(id).ok_or(Refusal::PaymentNotFound)?;
    if payment.serving == state.province {
        return Err(Refusal::PaymentMismatch);
    }
    let (held, status) = (payment.amount, payment.status);
    let amount = amount.unwrap_or(held);
    if status == PaymentStatus::Reserved && (!amount.is_positive() || amount > held) {
        return Err(Refusal::AmountOutOfRange);
    }
    payment_calls::capture_held(state, id, amount);
    Ok(Outcome::Done)
}

/// Refund (退款) of a payment, whole or in part. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefundPayment {
    /// The payment to refund.
    pub payment: PaymentId,
    /// Refund id; the same on every retry.
    pub refund: RefundId,
    /// Amount in fen.
    pub amount: Money,
}

/// Refunds part or all of a payment.
///
/// # Errors
/// In this order: the amount; the payment ([`Refusal::PaymentNotFound`], or
/// [`Refusal::PaymentMismatch`] for our own orders); a known refund id with another amount
/// ([`Refusal::PaymentMismatch`]); [`Refusal::AlreadyReversed`]; what is left
/// ([`Refusal::RefundExceedsPaid`]).
pub(crate) fn refund_payment(
    state: &mut State,
    &RefundPayment { payment: id, refund, amount }: &RefundPayment,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    let payment = state.payment(id).ok_or(Refusal::PaymentNotFound)?;
    if payment.serving == state.province {
        return Err(Refusal::PaymentMismatch);
    }
    if let Some((_, known)) = payment.refunds.iter().find(|(known, _)| *known == refund) {
        return if *known == amount { Ok(Outcome::Refunded) } else { Err(Refusal::PaymentMismatch) };
    }
    if matches!(payment.status, PaymentStatus::Reversed | PaymentStatus::Reversing | PaymentStatus::Released) {
        return Err(Refusal::AlreadyReversed);
    }
    if payment.status == PaymentStatus::Reserved {
        // What is refunded was delivered: the word of it is still on its way.
        let held = payment.amount;
        payment_calls::capture_held(state, id, held);
    }
    let payment = state.payment(id).expect("just found");
    if amount > payment.refundable() {
        return Err(Refusal::RefundExceedsPaid);
    }
    let serving = payment.serving;
    refund::give_back(state, id, refund, amount, LedgerAccount::DueTo(serving));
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
