//! Commands from the UPP: payment, reversal, refund and delivery confirmation.

use mpss_mutants::{Mutant, is_planted, mutant};
use serde::{Deserialize, Serialize};

use crate::accounts::AccountSelector;
use crate::accounts::movement::OpenOrders;
use crate::accounts::payer::{self, Authorization, Debit, DebitContext};
use crate::base::ids::{Msisdn, RefundId, ReversalId, UppNumber};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::debit_facts::Purpose;
use crate::controls::Permit;
use crate::controls::step::Party;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::{debit, partner_returns, progress, refund, reversal};
use crate::quotas::Owner;
use crate::rails::payment_calls;
use crate::rails::upp::{self, PayUpp, UppNotification, UppOrder, UppRequest};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::rejections::record as rejections;
use crate::support::rejections::record::{Checked, Declined};

/// Pays for a UPP order. Idempotent by order number.
///
/// # Errors
/// In this order: for a known order number, [`Refusal::UppOrderMismatch`], the original refusal or
/// [`Refusal::AlreadyReversed`]; invalid amount; number unknown or not homed here; then the checks of
/// [`crate::orders::purchase`] from step 7, whose refusal is stored with the order number unless it is transient.
pub(crate) fn pay_upp(state: &mut State, command: &PayUpp) -> Result<Outcome, Refusal> {
    mutant!(LateUppPaymentRevives, mutant_forget_reversal(state, command));
    match state.upp_order(command.number) {
        Some(_) if is_planted(Mutant::UppOrderPaidTwice) => {}

        Some(known) => return replay_upp_outcome(state, known, command),
        None => {}
    }
    command.amount.check_request()?;
    check_upp_number(state, command.msisdn)?;
    let kind = command.kind.map_or(AccountSelector::Default, AccountSelector::Kind);
    let authorization = Authorization::Password(command.password_check);
    let context = DebitContext::new(Purpose::Upp, Party::Other);
    let payer = payer::check_payer(state, command.msisdn, kind, authorization, command.amount, context);
    if let Err(refusal) = payer
        && refusal.is_transient()
    {
        return Err(refusal);
    }

    // All checks have passed; nothing below may fail.
    state.entry.notes.upp = Some(command.number);
    let (order, payment) = state.ids.issue_pair(state.now, state.province);
    match payer {
        Ok(payer) => debit::debit(
            state,
            Debit {
                payment,
                order,
                serving: state.province,
                msisdn: command.msisdn,
                payer,
                amount: command.amount,
                epoch: state.number_plan.active.epoch,
                against: LedgerAccount::DueToUpp,
                // The UPP may never report the end of its order, so the order must not block closing the account.
                open_orders: OpenOrders::Same,
                title: command.title.clone(),
                hold: false,
            },
        ),
        Err(refusal) => {
            let row = Payment {
                order: Some(order),
                msisdn: Some(command.msisdn),
                amount: command.amount,
                epoch: state.number_plan.active.epoch,
                ..progress::payment_decided(state, payment, state.province, PaymentStatus::Declined(refusal))
            };
            state.orders.payments.insert(payment, row);
            let declined = Declined {
                msisdn: command.msisdn,
                order: None,
                serving: state.province,
                location: None,
                account: kind,
                amount: command.amount,
                checked: Checked::Account,
            };
            rejections::payment_declined(state, &declined, refusal);
        }
    }
    let status = state.payment(payment).expect("just inserted").status;
    insert_upp_order(
        state,
        UppOrder {
            request: Some(UppRequest { kind: command.kind, amount: command.amount, title: command.title.clone() }),
            notification: if status == PaymentStatus::Pending {
                UppNotification::Awaited
            } else {
                UppNotification::NotNeeded
            },
            ..UppOrder::new(command.number, payment, command.msisdn)
        },
    );
    payer.map(|_| upp_outcome(state, command.number))
}

fn replay_upp_outcome(state: &State, known: &UppOrder, command: &PayUpp) -> Result<Outcome, Refusal> {
    let same = known.request.as_ref().is_none_or(|requested| {
        requested.kind == command.kind && requested.amount == command.amount && requested.title == command.title
    });
    if known.msisdn != command.msisdn || !same {
        return Err(Refusal::UppOrderMismatch);
    }
    match upp_payment(state, known).status {
        PaymentStatus::Declined(refusal) => Err(refusal),
        PaymentStatus::Reversed | PaymentStatus::Released | PaymentStatus::Reversing => Err(Refusal::AlreadyReversed),
        _ => Ok(upp_outcome(state, command.number)),
    }
}

/// Command to reverse (冲正) a UPP order, even an unknown one. Runs in the home province.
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

/// Reverses a UPP order. An unknown order number is recorded as reversed, so that a late payment is refused.
///
/// # Errors
/// In this order: for an unknown order, subscriber's number unknown or not homed here; [`Refusal::UppOrderMismatch`]
/// for another subscriber's order; [`Refusal::AlreadyReversed`] if reversed under another reversal number;
/// [`Refusal::PartlyRefunded`]; [`Refusal::ReversalWindowClosed`]; [`Refusal::QuotaExceeded`].
pub(crate) fn reverse_upp(
    state: &mut State,
    &ReverseUpp { number, msisdn, reversal, .. }: &ReverseUpp,
) -> Result<Outcome, Refusal> {
    let Some(row) = state.upp_order(number) else {
        check_upp_number(state, msisdn)?;
        insert_reversed_order(state, number, msisdn, reversal);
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
    let amount = payment.amount;
    partner_returns::take_quota(state, Owner::Upp, id, amount)?;

    // All checks have passed; nothing below may fail.
    state.entry.notes.upp_event = Some(reversal);
    let reversal_id: ReversalId = state.ids.issue(state.now, state.province);
    match status {
        PaymentStatus::Captured | PaymentStatus::Reserved | PaymentStatus::Pending => {
            reversal::undo_payment(state, id, reversal_id, LedgerAccount::DueToUpp, OpenOrders::Same);
        }
        PaymentStatus::Declined(_) => {
            let payment = state.orders.payments.get_mut(&id).expect("just found");
            payment.status = PaymentStatus::Reversed;
            payment.reversal = Some(reversal_id);
        }
        _ => {}
    }
    upp::notify::change_upp(state, number, |row| {
        row.reversal = Some(reversal);
        if row.notification == UppNotification::Awaited {
            row.notification = UppNotification::Cancelled;
        }
    });
    Ok(upp_outcome(state, number))
}

/// Command to refund (退款) a UPP order, in full or in part. Runs in the home province.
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

/// Refunds all or part of a UPP order. Idempotent by refund number.
///
/// # Errors
/// In this order: invalid amount; [`Refusal::UppOrderNotFound`]; [`Refusal::UppOrderMismatch`] for another subscriber's
/// order; [`Refusal::UppRefundMismatch`]; [`Refusal::WrongOrderStatus`] while it is pending,
/// [`Refusal::UppOrderNotPaid`], [`Refusal::AlreadyReversed`]; [`Refusal::RequestTooOld`];
/// [`Refusal::RefundExceedsPaid`]; [`Refusal::QuotaExceeded`].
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
        // A refund implies delivery; the confirmation is still in transit.
        PaymentStatus::Reserved => payment.amount,
        _ => payment.refundable(),
    };
    if state.now.ms_since(payment.at) > state.policy.retention_ms {
        return Err(Refusal::RequestTooOld);
    }
    if amount > left {
        return Err(Refusal::RefundExceedsPaid);
    }
    let id = row.payment;
    let held = payment.amount;
    partner_returns::take_quota(state, Owner::Upp, id, amount)?;

    // All checks have passed; nothing below may fail.
    state.entry.notes.upp_event = Some(refund);
    let refund_id: RefundId = state.ids.issue(state.now, state.province);
    payment_calls::capture_held(state, id, held);
    refund::refund_to_account(state, Permit::COMPENSATION, id, refund_id, amount, LedgerAccount::DueToUpp);
    upp::notify::change_upp(state, number, |row| row.refunds.push((refund, refund_id)));
    Ok(upp_outcome(state, number))
}

/// Command to confirm delivery of a UPP order. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ConfirmUpp {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// The payer's number.
    pub msisdn: Msisdn,
}

/// Records the delivery of a UPP order and captures its hold. For a reversed order, the confirmation is recorded but no
/// money moves.
///
/// # Errors
/// In this order: [`Refusal::UppOrderNotFound`]; [`Refusal::UppOrderMismatch`] for another subscriber's order;
/// [`Refusal::WrongOrderStatus`] while it is pending; [`Refusal::UppOrderNotPaid`].
pub(crate) fn confirm_upp(state: &mut State, &ConfirmUpp { number, msisdn }: &ConfirmUpp) -> Result<Outcome, Refusal> {
    let row = state.upp_order(number).ok_or(Refusal::UppOrderNotFound)?.of(msisdn)?;
    let (id, payment) = (row.payment, upp_payment(state, row));
    match payment.status {
        PaymentStatus::Pending => return Err(Refusal::WrongOrderStatus),
        PaymentStatus::Declined(_) => return Err(Refusal::UppOrderNotPaid),
        _ => {}
    }

    // All checks have passed; nothing below may fail.
    let (held, now) = (payment.amount, state.now);
    payment_calls::capture_held(state, id, held);
    upp::notify::change_upp(state, number, |row| {
        row.confirmed_at.get_or_insert(now);
    });
    Ok(upp_outcome(state, number))
}

/// Checks that this province is the subscriber's home under the active number plan.
fn check_upp_number(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    home_check::check_home(state, msisdn, state.province, state.number_plan.active.epoch)?;
    if state.province.is_national() { Err(Refusal::NotHome) } else { Ok(()) }
}

fn upp_payment<'a>(state: &'a State, row: &UppOrder) -> &'a Payment {
    state.payment(row.payment).expect("a payment is retained with its order")
}

fn upp_outcome(state: &State, number: UppNumber) -> Outcome {
    Outcome::Upp(Box::new(state.upp_view(number).expect("the caller has found the order")))
}

/// Records an unknown order as reversed.
fn insert_reversed_order(state: &mut State, number: UppNumber, msisdn: Msisdn, reversal: UppNumber) {
    let (reversal_id, payment) = state.ids.issue_pair(state.now, state.province);
    let (reversed, epoch) = (
        progress::payment_decided(state, payment, state.province, PaymentStatus::Reversed),
        state.number_plan.active.epoch,
    );
    state.orders.payments.insert(payment, Payment { epoch, reversal: Some(reversal_id), ..reversed });
    insert_upp_order(state, UppOrder { reversal: Some(reversal), ..UppOrder::new(number, payment, msisdn) });
}

fn insert_upp_order(state: &mut State, row: UppOrder) {
    state.entry.digest.feed(&row);
    state.rails.upp.numbers.insert(row.payment, row.number);
    state.rails.upp.rows.insert(row.number, row);
}

fn mutant_forget_reversal(state: &mut State, command: &PayUpp) {
    if let Some(known) = state.upp_order(command.number).filter(|known| known.request.is_none()) {
        let payment = known.payment;
        state.rails.upp.numbers.remove(&payment);
        state.rails.upp.rows.remove(&command.number);
    }
}
