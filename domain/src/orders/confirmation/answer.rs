//! 二次确认, purchase confirmation: the subscriber's reply, its expiry, its recall.

use crate::accounts::movement::OpenOrders;
use crate::accounts::payer;
use crate::accounts::payer::{Approval, Debit};
use crate::base::ids::{Msisdn, PaymentId, ReversalId};
use crate::base::refusal::Refusal;
use crate::ledger::LedgerAccount;
use crate::number_plan::home_check;
use crate::orders;
use crate::orders::confirmation::{Confirmation, ConfirmationReply, WRONG_CODES_MAX};
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::progress;
use crate::orders::{OrderEvent, debit};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};

/// 二次确认, a subscriber's reply to a purchase confirmation. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Confirm {
    /// The number that replies.
    pub msisdn: Msisdn,
    /// The confirmation code as the subscriber sent it back: six digits.
    pub code: u32,
    /// True: the subscriber agrees. False: declines.
    pub agreed: bool,
}

/// The subscriber's word: yes or no to what the code was sent for.
///
/// # Errors
/// In this order: the number ([`State::check_home_is_here`]); [`Refusal::NothingToConfirm`];
/// [`Refusal::WrongCode`], counted for everything the subscriber is asked; [`Refusal::ConfirmationExpired`]; for a
/// yes the list of [`crate::orders::purchase`] from 7 on, with [`Refusal::PasswordLocked`] alone in the place of 8, which
/// declines the order.
pub(crate) fn confirm(state: &mut State, &Confirm { msisdn, code, agreed }: &Confirm) -> Result<Outcome, Refusal> {
    home_check::check_home_is_here(state, msisdn)?;
    if state.confirmations_of(msisdn).next().is_none() {
        return Err(Refusal::NothingToConfirm);
    }
    let Some(row) = state.confirmations_of(msisdn).find(|row| row.code == code).cloned() else {
        count_wrong_code(state, msisdn);
        return Err(Refusal::WrongCode);
    };
    if row.until <= state.now {
        end_confirmation(state, &row, Refusal::ConfirmationExpired);
        return Err(Refusal::ConfirmationExpired);
    }
    let word = ConfirmationReply {
        order: row.order,
        payment: row.payment,
        title: row.title.clone(),
        amount: row.amount,
        agreed,
    };
    if !agreed {
        end_confirmation(state, &row, Refusal::ConfirmationRefused);
        return Ok(Outcome::ConfirmationReply(Box::new(word)));
    }
    let payer = match payer::check_payer(state, msisdn, row.account, Approval::Consent, row.amount) {
        Ok(payer) => payer,
        Err(refusal) => {
            end_confirmation(state, &row, refusal);
            return Err(refusal);
        }
    };

    // From here it must succeed.
    take_confirmation(state, &row);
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
    Ok(Outcome::ConfirmationReply(Box::new(word)))
}

/// The time to reply is over: the confirmation expires.
pub(crate) fn confirmation_lapses(state: &mut State, payment: PaymentId) {
    let row = state.confirmation(payment).expect("what is asked has a row").clone();
    end_confirmation(state, &row, Refusal::ConfirmationExpired);
}

/// The order was reversed: closes its confirmation, and the payment can never be made.
pub(crate) fn recall_confirmation(state: &mut State, payment: PaymentId, reversal: ReversalId) {
    let row = state.confirmation(payment).expect("the caller has found it").clone();
    take_confirmation(state, &row);
    let decided = never_paid(state, &row, PaymentStatus::Reversed);
    state.orders.payments.insert(payment, Payment { reversal: Some(reversal), ..decided });
}

/// Ends a confirmation without a payment.
fn end_confirmation(state: &mut State, row: &Confirmation, refusal: Refusal) {
    take_confirmation(state, row);
    let decided = never_paid(state, row, PaymentStatus::Declined(refusal));
    state.orders.payments.insert(row.payment, decided);
    if row.serving == state.province {
        orders::progress::change_order(state, row.order, |state, order| {
            orders::progress::order_event(state, order, OrderEvent::Declined(refusal))
        });
    }
}

fn never_paid(state: &State, row: &Confirmation, status: PaymentStatus) -> Payment {
    Payment {
        order: Some(row.order),
        msisdn: Some(row.msisdn),
        amount: row.amount,
        epoch: row.epoch,
        ..progress::payment_decided(state, row.payment, row.serving, status)
    }
}

/// Removes the row of a confirmation.
fn take_confirmation(state: &mut State, row: &Confirmation) {
    let rows = &mut state.orders.confirmations;
    rows.rows.remove(&row.payment);
    rows.of.remove(&(row.msisdn, row.payment));
    state.timers.remove(&Timer::new(row.until, TimerKind::ConfirmationLapses(row.payment)));
    state.entry.digest.feed(&row.payment);
}

/// A code that the subscriber was not sent: whoever guesses is not let try again and again.
fn count_wrong_code(state: &mut State, msisdn: Msisdn) {
    let open: Vec<PaymentId> = state.confirmations_of(msisdn).map(|row| row.payment).collect();
    for payment in open {
        let row = state.orders.confirmations.rows.get_mut(&payment).expect("just found");
        row.wrong_codes += 1;
        let row = row.clone();
        state.entry.digest.feed(&row);
        if row.wrong_codes >= WRONG_CODES_MAX {
            end_confirmation(state, &row, Refusal::ConfirmationRefused);
        }
    }
}
