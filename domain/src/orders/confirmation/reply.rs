//! 二次确认, purchase confirmation: the subscriber's reply, expiry and cancellation.

use crate::accounts::movement::OpenOrders;
use crate::accounts::password::PasswordCheck;
use crate::accounts::payer::{Authorization, Debit, DebitContext, Payer};
use crate::accounts::{Attempt, attempts, payer, transfer_money};
use crate::base::ids::{Msisdn, OrderId, PaymentId, ReversalId};
use crate::base::refusal::Refusal;
use crate::compliance::debit_facts::Purpose;
use crate::controls::step::Party;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::orders;
use crate::orders::confirmation::{CODE_FAILURES_MAX, Confirmation, ConfirmationReply, StepUp, StepUpSubject, request};
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::progress;
use crate::orders::{OrderEvent, by_phone_steps, debit};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::support::rejections::record::{self as rejections, Checked, Declined};
use serde::{Deserialize, Serialize};

/// 二次确认, a subscriber's reply to a purchase confirmation. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Confirm {
    /// The phone number that sent the reply.
    pub msisdn: Msisdn,
    /// The order that the code is for. With `None`, as in a reply by SMS, the code selects the order. A
    /// transfer is named by the order id of [`crate::orders::confirmation::transfer_keys`].
    pub order: Option<OrderId>,
    /// The confirmation code as the subscriber sent it back: six digits.
    pub code: u32,
    /// `true` if the subscriber agrees, `false` if the subscriber declines.
    pub agreed: bool,
}

/// Applies the subscriber's reply to the confirmation that has this code.
///
/// # Errors
/// In this order: those of [`home_check::check_home_is_here`]; [`Refusal::NothingToConfirm`]; [`Refusal::SmsCodesLocked`];
/// [`Refusal::WrongCode`], counted against each confirmation that it was compared with;
/// [`Refusal::ConfirmationExpired`], also for a step-up code after a change of the password. If the subscriber
/// agrees, steps 7 to 11 of [`crate::orders::purchase`] follow, with only [`Refusal::PasswordLocked`] in step 7; a
/// refusal there declines the order, as do [`Refusal::PhoneNotProven`], [`Refusal::PasswordNeeded`] after a recent SIM
/// change, and [`Refusal::ProvinceDisconnected`].
pub(crate) fn confirm(
    state: &mut State,
    &Confirm { msisdn, order, code, agreed }: &Confirm,
) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    let open: Vec<Confirmation> =
        state.confirmations_of(msisdn).filter(|row| order.is_none_or(|order| row.order == order)).cloned().collect();
    if open.is_empty() {
        return Err(Refusal::NothingToConfirm);
    }
    // The limits are separate, so that anonymous guesses do not block the subscriber's reply by SMS.
    let attempt = match order {
        Some(_) if open[0].step_up.is_some() => Attempt::StepUpCode,
        Some(_) => Attempt::OrderCode,
        None => Attempt::ReplyCode,
    };
    attempts::check(state, msisdn, attempt, open.len())?;
    let Some(row) = open.iter().find(|row| row.code == code).cloned() else {
        for row in open {
            count_wrong_code(state, row, attempt);
        }
        return Err(Refusal::WrongCode);
    };
    attempts::release(state, msisdn, request::sms_attempt(&row));
    // From here on, the response tells the subscriber of a refusal.
    let phone_order = by_phone_steps::unfollow(state, row.payment);
    let has_old_password = row.step_up.is_some_and(|first| first.password_version != state.password_version(msisdn));
    if row.until <= state.now || has_old_password {
        close_confirmation(state, &row, Refusal::ConfirmationExpired);
        return Err(Refusal::ConfirmationExpired);
    }
    let reply = ConfirmationReply {
        order: row.order,
        payment: row.payment,
        title: row.title.clone(),
        amount: row.amount,
        agreed,
        transfer: row.transfer(),
    };
    if !agreed {
        close_confirmation(state, &row, Refusal::ConfirmationRefused);
        return Ok(Outcome::ConfirmationReply(Box::new(reply)));
    }
    check_phone(state, msisdn).inspect_err(|refusal| close_confirmation(state, &row, *refusal))?;
    let payer = check_again(state, &row).inspect_err(|refusal| close_confirmation(state, &row, *refusal))?;
    if let Some(transfer) = row.transfer() {
        transfer_money::confirm_transfer(state, transfer, &payer)
            .inspect_err(|refusal| close_confirmation(state, &row, *refusal))?;
        remove_confirmation(state, &row);
        return Ok(Outcome::ConfirmationReply(Box::new(reply)));
    }

    // All checks have passed; nothing below may fail.
    remove_confirmation(state, &row);
    if row.serving == state.province {
        orders::progress::change_order(state, row.order, |state, order| {
            debit::pay_here(state, order, payer, row.reserve)
        });
    } else {
        debit::debit(
            state,
            Debit {
                payment: row.payment,
                order: row.order,
                serving: row.serving,
                msisdn,
                payer,
                amount: row.amount,
                epoch: row.epoch,
                against: LedgerAccount::DueTo(row.serving),
                open_orders: OpenOrders::Same,
                title: row.title,
                hold: row.reserve,
            },
        );
    }
    if let Some(order) = phone_order {
        by_phone_steps::follow(state, row.payment, order);
    }
    Ok(Outcome::ConfirmationReply(Box::new(reply)))
}

/// Checks that an SMS from this number can authorize a payment.
fn check_phone(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    if state.subscriber(msisdn).is_some_and(|row| row.credential.has_unproven_number) {
        return Err(Refusal::PhoneNotProven);
    }
    if state.has_new_sim(msisdn) { Err(Refusal::PasswordNeeded) } else { Ok(()) }
}

/// Checks the payer of a confirmed debit. Nothing was counted or held for it, so every rule applies as of now.
fn check_again(state: &mut State, row: &Confirmation) -> Result<Payer, Refusal> {
    let (authorization, purpose) = match row.step_up {
        None => (Authorization::Consent, Purpose::Purchase),
        Some(StepUp { password_version, subject }) => {
            let password = PasswordCheck { verifier_version: password_version, matches: true, by_owner: true };
            match subject {
                StepUpSubject::Purchase => (Authorization::Password(password), Purpose::Purchase),
                StepUpSubject::Bill(customer) => (Authorization::Bill(customer, Some(password)), Purpose::Purchase),
                StepUpSubject::Transfer(_) => (Authorization::Password(password), Purpose::Transfer),
            }
        }
    };
    let payee = state.order(row.order).map_or(Party::Province(row.serving), |order| Party::Merchant(order.sp));
    let context = DebitContext { purpose, payee, is_confirmed: true };
    payer::check_payer(state, row.msisdn, row.account, authorization, row.amount, context)
}

/// Expires a confirmation that got no reply in time.
pub(crate) fn expire_confirmation(state: &mut State, payment: PaymentId) {
    let row = state.confirmation(payment).expect("a confirmation timer has a confirmation").clone();
    close_confirmation(state, &row, Refusal::ConfirmationExpired);
}

/// Cancels the confirmation of a reversed order and stores the payment as reversed, so that it can never debit.
pub(crate) fn cancel_confirmation(state: &mut State, payment: PaymentId, reversal: ReversalId) {
    let row = state.confirmation(payment).expect("the caller has found it").clone();
    remove_confirmation(state, &row);
    let decided = unpaid_payment(state, &row, PaymentStatus::Reversed);
    state.orders.payments.insert(payment, Payment { reversal: Some(reversal), ..decided });
    by_phone_steps::payment_failed(state, payment, Refusal::Unresolved);
}

/// Closes a confirmation and declines its payment or transfer.
fn close_confirmation(state: &mut State, row: &Confirmation, refusal: Refusal) {
    remove_confirmation(state, row);
    if let Some(transfer) = row.transfer() {
        transfer_money::decline_transfer(state, transfer, refusal);
        return;
    }
    let decided = unpaid_payment(state, row, PaymentStatus::Declined(refusal));
    state.orders.payments.insert(row.payment, decided);
    by_phone_steps::payment_failed(state, row.payment, refusal);
    if row.serving == state.province {
        orders::progress::change_order(state, row.order, |state, order| {
            orders::progress::order_event(state, order, OrderEvent::Declined(refusal))
        });
    } else {
        let &Confirmation { msisdn, order, serving, account, amount, .. } = row;
        let is_bill = matches!(row.step_up, Some(StepUp { subject: StepUpSubject::Bill(_), .. }));
        let checked = if is_bill { Checked::Bill } else { Checked::Account };
        let payment = Declined { msisdn, order: Some(order), serving, location: None, account, amount, checked };
        rejections::payment_declined(state, &payment, refusal);
    }
}

fn unpaid_payment(state: &State, row: &Confirmation, status: PaymentStatus) -> Payment {
    Payment {
        order: Some(row.order),
        msisdn: Some(row.msisdn),
        amount: row.amount,
        epoch: row.epoch,
        ..progress::payment_decided(state, row.payment, row.serving, status)
    }
}

/// Removes a confirmation and its timer.
fn remove_confirmation(state: &mut State, row: &Confirmation) {
    let rows = &mut state.orders.confirmations;
    rows.rows.remove(&row.payment);
    rows.by_msisdn.remove(&(row.msisdn, row.payment));
    state.timers.remove(&Timer::new(row.until, TimerKind::ConfirmationExpiry(row.payment)));
    state.entry.digest.feed(&row.payment);
}

/// Counts a wrong code against a confirmation and against the daily limit of its number.
fn count_wrong_code(state: &mut State, mut row: Confirmation, attempt: Attempt) {
    attempts::count(state, row.msisdn, attempt);
    row.failed_codes += 1;
    state.entry.digest.feed(&row);
    if row.failed_codes >= CODE_FAILURES_MAX {
        close_confirmation(state, &row, Refusal::ConfirmationRefused);
    } else {
        state.orders.confirmations.rows.insert(row.payment, row);
    }
}
