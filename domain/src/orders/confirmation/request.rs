//! 二次确认, purchase confirmation: the request to the subscriber.

use crate::accounts::{AccountSelector, Attempt, attempts};
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::orders::confirmation::{CONFIRM_WITHIN_MS, Confirmation, ConfirmationRequest, OPEN_MAX};
use crate::orders::pay_request::PayRequest;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Checks that a confirmation may be requested. The caller has proved nothing, so the result must not depend on the
/// number's accounts; they are checked when the code arrives.
///
/// # Errors
/// [`Refusal::SmsLimitReached`], then [`Refusal::ConfirmationsOpen`].
pub(crate) fn check_confirmable(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    #[cfg(feature = "mutants")]
    if state.is_mutant(crate::base::mutant::Mutant::AccountRevealedBeforeProof) && state.subscriber(msisdn).is_none() {
        return Err(Refusal::AccountNotFound);
    }
    attempts::check(state, msisdn, Attempt::ConfirmationSms, 1)?;
    if state.confirmations_of(msisdn).count() >= OPEN_MAX { Err(Refusal::ConfirmationsOpen) } else { Ok(()) }
}

/// Requests a local subscriber's confirmation of an order served by another province.
///
/// # Errors
/// Those of [`check_confirmable`].
pub(crate) fn request_for_province(
    state: &mut State,
    request: &PayRequest,
    merchant: &str,
    terms: ConfirmationRequest,
) -> Result<Outcome, Refusal> {
    check_confirmable(state, request.msisdn)?;
    let row = Confirmation {
        payment: request.payment,
        order: request.order,
        serving: request.serving,
        msisdn: request.msisdn,
        account: request.account,
        amount: request.amount,
        epoch: request.epoch,
        title: request.title.clone(),
        code: terms.code,
        failed_codes: 0,
        until: state.now.plus_ms(CONFIRM_WITHIN_MS),
        reserve: terms.reserve,
    };
    let payment = row.payment;
    request_confirmation(state, row, merchant);
    Ok(Outcome::ConfirmationRequested(payment))
}

/// Stores a confirmation and sends its SMS. The code is incremented until it is unique among the number's open
/// confirmations, so that it identifies the purchase. The default account is resolved now, so that the reply debits the
/// account that the SMS names.
pub(crate) fn request_confirmation(state: &mut State, row: Confirmation, merchant: &str) {
    let open: Vec<u32> = state.confirmations_of(row.msisdn).map(|row| row.code).collect();
    let mut code = row.code % 1_000_000;
    while open.contains(&code) {
        code = (code + 1) % 1_000_000;
    }
    let kind = state.select_account(row.msisdn, row.account).map(|account| account.kind);
    let account = match (row.account, kind) {
        (AccountSelector::Default, Some(kind)) => AccountSelector::Kind(kind),
        (named, _) => named,
    };
    let row = Confirmation { code, account, ..row };
    state.timers.insert(Timer::new(row.until, TimerKind::ConfirmationExpiry(row.payment)), ());
    state.entry.digest.feed(&row);
    let Confirmation { msisdn, amount, until, reserve, .. } = row;
    attempts::count(state, msisdn, Attempt::ConfirmationSms);
    // A number without an account gets the SMS too: sending adds log entries, which the caller can count.
    sms::notify::notify_number(
        state,
        msisdn,
        SmsContent::ConfirmPurchase {
            order: row.order,
            merchant: merchant.to_owned(),
            title: row.title.clone(),
            amount,
            code,
            until,
            reserve,
            kind,
        },
    );
    let rows = &mut state.orders.confirmations;
    rows.by_msisdn.insert((msisdn, row.payment), ());
    rows.rows.insert(row.payment, row);
}
