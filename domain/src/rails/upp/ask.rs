//! Requests of the UPP: payment, reversal, refund, delivery confirmation.

use crate::accounts::AccountSelector;
use crate::accounts::movement::OpenOrders;
use crate::accounts::payer;
use crate::accounts::payer::{Approval, Debit};
use crate::base::ids::{Msisdn, RefundId, ReversalId, UppNumber};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::progress;
use crate::orders::{debit, refund, reversal};
use crate::rails::upp::{PayUpp, UppAsked, UppOrder, UppWait};
use crate::rails::{payment_calls, upp};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Pays for an order of the UPP.
///
/// # Errors
/// In this order: what is known of the number ([`Refusal::UppOrderMismatch`], the refusal given before,
/// [`Refusal::AlreadyReversed`]); the amount; the subscriber's number and its home; then the list of
/// [`crate::orders::purchase`] from 7 on, kept with the number unless it is transient.
pub(crate) fn pay_upp(state: &mut State, ask: &PayUpp) -> Result<Outcome, Refusal> {
    match state.upp_order(ask.number) {
        #[cfg(feature = "mutants")]
        Some(_) if state.is_mutant(crate::base::mutant::Mutant::UppOrderPaidTwice) => {}
        #[cfg(feature = "mutants")]
        Some(known) if known.asked.is_none() && state.is_mutant(crate::base::mutant::Mutant::LateUppPaymentRevives) => {
            let payment = upp_payment(state, known).clone();
            upp::queries::forget_upp(state, &payment);
        }
        Some(known) => return answer_upp_again(state, known, ask),
        None => {}
    }
    ask.amount.check_request()?;
    check_upp_number(state, ask.msisdn)?;
    let (kind, approval) = (AccountSelector::Kind(ask.kind), Approval::Password(ask.verdict));
    let payer = payer::check_payer(state, ask.msisdn, kind, approval, ask.amount);
    if let Err(refusal) = payer
        && refusal.is_transient()
    {
        return Err(refusal);
    }

    // From here it must succeed.
    state.entry.notes.upp = Some(ask.number);
    let (payment, order) = (state.ids.issue(state.now, state.province), state.ids.issue(state.now, state.province));
    match payer {
        Ok(payer) => debit::debit(
            state,
            Debit {
                payment,
                order,
                serving: state.province,
                msisdn: ask.msisdn,
                payer,
                amount: ask.amount,
                epoch: state.number_plan.active.epoch,
                against: LedgerAccount::DueToUpp,
                // The UPP may never say how its order ended, so it can not hold the account open.
                open_orders: OpenOrders::Same,
                title: ask.title.clone(),
                hold: false,
            },
        ),
        Err(refusal) => {
            let row = Payment {
                order: Some(order),
                msisdn: Some(ask.msisdn),
                amount: ask.amount,
                epoch: state.number_plan.active.epoch,
                ..progress::payment_decided(state, payment, state.province, PaymentStatus::Declined(refusal))
            };
            state.orders.payments.insert(payment, row);
        }
    }
    let status = state.payment(payment).expect("just made").status;
    keep_upp(
        state,
        UppOrder {
            asked: Some(UppAsked { kind: ask.kind, amount: ask.amount, title: ask.title.clone() }),
            wait: if status == PaymentStatus::Pending { UppWait::Open } else { UppWait::Never },
            ..UppOrder::new(ask.number, payment, ask.msisdn)
        },
    );
    payer.map(|_| upp_outcome(state, ask.number))
}

fn answer_upp_again(state: &State, known: &UppOrder, ask: &PayUpp) -> Result<Outcome, Refusal> {
    let same = known
        .asked
        .as_ref()
        .is_none_or(|asked| asked.kind == ask.kind && asked.amount == ask.amount && asked.title == ask.title);
    if known.msisdn != ask.msisdn || !same {
        return Err(Refusal::UppOrderMismatch);
    }
    match upp_payment(state, known).status {
        PaymentStatus::Declined(refusal) => Err(refusal),
        PaymentStatus::Reversed | PaymentStatus::Released | PaymentStatus::Reversing => Err(Refusal::AlreadyReversed),
        _ => Ok(upp_outcome(state, ask.number)),
    }
}

/// Reversal (冲正) of an order of the UPP, even of one never seen. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReverseUpp {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Reversal number; issued by the UPP.
    pub reversal: UppNumber,
    /// The UPP's reason, for the record.
    pub note: String,
}

/// Reverses an order of the UPP, even one never seen: from then on it can never be paid.
///
/// # Errors
/// In this order: for a number never seen the subscriber's number and its home;
/// [`Refusal::UppOrderMismatch`] for another subscriber's; [`Refusal::AlreadyReversed`] under another
/// reversal number; [`Refusal::PartlyRefunded`]; [`Refusal::ReversalWindowClosed`].
pub(crate) fn reverse_upp(
    state: &mut State,
    &ReverseUpp { number, msisdn, reversal, .. }: &ReverseUpp,
) -> Result<Outcome, Refusal> {
    let Some(row) = state.upp_order(number) else {
        check_upp_number(state, msisdn)?;
        forbid_upp(state, number, msisdn, reversal);
        return Ok(upp_outcome(state, number));
    };
    let row = row.of(msisdn)?;
    if let Some(known) = row.reversal {
        return if known == reversal { Ok(upp_outcome(state, number)) } else { Err(Refusal::AlreadyReversed) };
    }
    let (id, payment) = (row.payment, upp_payment(state, row));
    let (status, age_ms) = (payment.status, state.now.ms_since(payment.at));
    match status {
        PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => return Err(Refusal::PartlyRefunded),
        PaymentStatus::Captured | PaymentStatus::Reserved if age_ms > state.policy.reversal_window_ms => {
            return Err(Refusal::ReversalWindowClosed);
        }
        _ => {}
    }

    // From here it must succeed.
    state.entry.notes.upp_event = Some(reversal);
    let undone: ReversalId = state.ids.issue(state.now, state.province);
    match status {
        PaymentStatus::Captured | PaymentStatus::Reserved | PaymentStatus::Pending => {
            reversal::undo_payment(state, id, undone, LedgerAccount::DueToUpp, OpenOrders::Same);
        }
        PaymentStatus::Declined(_) => {
            let payment = state.orders.payments.get_mut(&id).expect("just found");
            payment.status = PaymentStatus::Reversed;
            payment.reversal = Some(undone);
        }
        _ => {}
    }
    upp::notify::change_upp(state, number, |row| {
        row.reversal = Some(reversal);
        if row.wait == UppWait::Open {
            row.wait = UppWait::CalledOff;
        }
    });
    Ok(upp_outcome(state, number))
}

/// Refund (退款) of an order of the UPP, whole or in part. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefundUpp {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Refund number; issued by the UPP.
    pub refund: UppNumber,
    /// Amount in fen.
    pub amount: Money,
}

/// Refunds part or all of an order of the UPP.
///
/// # Errors
/// In this order: the amount; [`Refusal::UppOrderNotFound`]; [`Refusal::UppOrderMismatch`] for another
/// subscriber's; [`Refusal::UppRefundMismatch`]; [`Refusal::WrongOrderStatus`] while it is pending,
/// [`Refusal::UppOrderNotPaid`], [`Refusal::AlreadyReversed`]; [`Refusal::RequestTooOld`];
/// [`Refusal::RefundExceedsPaid`].
pub(crate) fn refund_upp(
    state: &mut State,
    &RefundUpp { number, msisdn, refund, amount }: &RefundUpp,
) -> Result<Outcome, Refusal> {
    amount.check_request()?;
    let row = state.upp_order(number).ok_or(Refusal::UppOrderNotFound)?.of(msisdn)?;
    let payment = upp_payment(state, row);
    if let Some((_, known)) = row.refunds.iter().find(|(known, _)| *known == refund) {
        let same = payment.refunds.contains(&(*known, amount));
        return if same { Ok(upp_outcome(state, number)) } else { Err(Refusal::UppRefundMismatch) };
    }
    let left = match payment.status {
        PaymentStatus::Pending => return Err(Refusal::WrongOrderStatus),
        PaymentStatus::Declined(_) => return Err(Refusal::UppOrderNotPaid),
        PaymentStatus::Reversed | PaymentStatus::Reversing | PaymentStatus::Released => {
            return Err(Refusal::AlreadyReversed);
        }
        // What is refunded was delivered: the word of it is still on its way.
        PaymentStatus::Reserved => payment.amount,
        _ => payment.refundable(),
    };
    if state.now.ms_since(payment.at) > state.policy.retention_ms {
        return Err(Refusal::RequestTooOld);
    }
    if amount > left {
        return Err(Refusal::RefundExceedsPaid);
    }

    // From here it must succeed.
    let (id, held) = (row.payment, payment.amount);
    state.entry.notes.upp_event = Some(refund);
    let ours: RefundId = state.ids.issue(state.now, state.province);
    payment_calls::capture_held(state, id, held);
    refund::give_back(state, id, ours, amount, LedgerAccount::DueToUpp);
    upp::notify::change_upp(state, number, |row| row.refunds.push((refund, ours)));
    Ok(upp_outcome(state, number))
}

/// Delivery confirmation of the UPP for an order. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ConfirmUpp {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// The payer's number.
    pub msisdn: Msisdn,
}

/// The UPP says that an order was delivered: what is held for it is taken. Of one that was reversed
/// meanwhile it is noted all the same, and nothing moves.
///
/// # Errors
/// In this order: [`Refusal::UppOrderNotFound`]; [`Refusal::UppOrderMismatch`] for another subscriber's;
/// [`Refusal::WrongOrderStatus`] while it is pending; [`Refusal::UppOrderNotPaid`].
pub(crate) fn confirm_upp(state: &mut State, &ConfirmUpp { number, msisdn }: &ConfirmUpp) -> Result<Outcome, Refusal> {
    let row = state.upp_order(number).ok_or(Refusal::UppOrderNotFound)?.of(msisdn)?;
    let (id, payment) = (row.payment, upp_payment(state, row));
    match payment.status {
        PaymentStatus::Pending => return Err(Refusal::WrongOrderStatus),
        PaymentStatus::Declined(_) => return Err(Refusal::UppOrderNotPaid),
        _ => {}
    }

    // From here it must succeed.
    let (held, now) = (payment.amount, state.now);
    payment_calls::capture_held(state, id, held);
    upp::notify::change_upp(state, number, |row| {
        row.confirmed_at.get_or_insert(now);
    });
    Ok(upp_outcome(state, number))
}

/// Checks that this is the home of a subscriber that the UPP names, by the number plan in force here.
fn check_upp_number(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    home_check::check_home(state, msisdn, state.province, state.number_plan.active.epoch)?;
    if state.province.is_national() { Err(Refusal::NotHome) } else { Ok(()) }
}

fn upp_payment<'a>(state: &'a State, row: &UppOrder) -> &'a Payment {
    state.payment(row.payment).expect("a payment is kept with its order")
}

fn upp_outcome(state: &State, number: UppNumber) -> Outcome {
    Outcome::Upp(Box::new(state.upp_view(number).expect("the verb has found the order")))
}

/// Remembers that an order never seen is reversed.
fn forbid_upp(state: &mut State, number: UppNumber, msisdn: Msisdn, reversal: UppNumber) {
    let (payment, undone) = (state.ids.issue(state.now, state.province), state.ids.issue(state.now, state.province));
    let (reversed, epoch) = (
        progress::payment_decided(state, payment, state.province, PaymentStatus::Reversed),
        state.number_plan.active.epoch,
    );
    state.orders.payments.insert(payment, Payment { epoch, reversal: Some(undone), ..reversed });
    keep_upp(state, UppOrder { reversal: Some(reversal), ..UppOrder::new(number, payment, msisdn) });
}

fn keep_upp(state: &mut State, row: UppOrder) {
    state.entry.digest.feed(&row);
    state.rails.upp.numbers.insert(row.payment, row.number);
    state.rails.upp.rows.insert(row.number, row);
}
