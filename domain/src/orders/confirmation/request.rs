//! 二次确认, purchase confirmation: the request to the subscriber.

use mpss_mutants::mutant;
use sha2::{Digest, Sha256};

use crate::accounts::{AccountSelector, Attempt, attempts};
use crate::base::ids::{IssuedId, Msisdn, OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::orders::confirmation::queries::open_count;
use crate::orders::confirmation::{
    CONFIRM_WITHIN_MS, Confirmation, ConfirmationRequest, OPEN_MAX, StepUp, StepUpSubject,
};
use crate::orders::pay_request::PayRequest;
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};

/// Checks that a confirmation may be requested. The caller has proved nothing, so the result must not depend on the
/// number's accounts; they are checked when the code arrives.
///
/// # Errors
/// In this order: [`Refusal::StepUpUnavailable`] if the amount alone needs the password too;
/// [`Refusal::SmsLimitReached`]; [`Refusal::ConfirmationsOpen`].
pub(crate) fn check_confirmable(state: &State, msisdn: Msisdn, amount: Money) -> Result<(), Refusal> {
    mutant!(AccountRevealedBeforeProof if state.subscriber(msisdn).is_none(), return Err(Refusal::AccountNotFound));
    if state.compliance.policy.step_up.needs_two_factors(amount, amount) {
        return Err(Refusal::StepUpUnavailable);
    }
    attempts::check(state, msisdn, Attempt::ConfirmationSms, 1)?;
    if open_count(state, msisdn, false) >= OPEN_MAX { Err(Refusal::ConfirmationsOpen) } else { Ok(()) }
}

/// Checks that a step-up code may be sent. `check_payer` has accepted the password.
///
/// # Errors
/// [`Refusal::SmsLimitReached`], then [`Refusal::ConfirmationsOpen`].
pub(crate) fn check_step_up(state: &State, msisdn: Msisdn) -> Result<(), Refusal> {
    attempts::check(state, msisdn, Attempt::StepUpSms, 1)?;
    if open_count(state, msisdn, true) >= OPEN_MAX { Err(Refusal::ConfirmationsOpen) } else { Ok(()) }
}

/// The reason for a confirmation.
#[derive(Clone, Copy)]
pub(crate) enum Reason<'a> {
    /// The merchant with this name asks for the subscriber's consent.
    Consent(&'a str, ConfirmationRequest),
    /// The password is not enough. With `reserve`, the code only places a hold.
    StepUp { subject: StepUpSubject, reserve: bool },
}

/// The debit that a confirmation is for. The fields are those of [`Confirmation`].
pub(crate) struct PendingDebit {
    pub(crate) payment: PaymentId,
    pub(crate) order: OrderId,
    pub(crate) serving: ProvinceId,
    pub(crate) msisdn: Msisdn,
    pub(crate) account: AccountSelector,
    pub(crate) amount: Money,
    pub(crate) epoch: u64,
    pub(crate) title: String,
}

/// Requests a local subscriber's confirmation of an order served by another province.
pub(crate) fn request_for_province(state: &mut State, request: &PayRequest, reason: Reason<'_>) {
    let &PayRequest { payment, order, serving, msisdn, account, amount, epoch, .. } = request;
    let debit = PendingDebit { payment, order, serving, msisdn, account, amount, epoch, title: request.title.clone() };
    request_confirmation(state, debit, reason);
}

/// Stores a confirmation and sends its SMS. The code is incremented until it is unique among the number's open
/// confirmations, so that it identifies the purchase. The default account is resolved now, so that the reply debits the
/// account that the SMS names.
pub(crate) fn request_confirmation(state: &mut State, debit: PendingDebit, reason: Reason<'_>) {
    let PendingDebit { payment, order, serving, msisdn, account, amount, epoch, title } = debit;
    let (drawn, reserve, step_up) = match reason {
        Reason::Consent(_, terms) => (terms.code, terms.reserve, None),
        Reason::StepUp { subject, reserve } => {
            let first = StepUp { password_version: state.password_version(msisdn), subject };
            (step_up_code(state, msisdn, payment), reserve, Some(first))
        }
    };
    let open: Vec<u32> = state.confirmations_of(msisdn).map(|row| row.code).collect();
    let mut code = drawn % 1_000_000;
    while open.contains(&code) {
        code = (code + 1) % 1_000_000;
    }
    let kind = state.select_account(msisdn, account).map(|account| account.kind);
    let account = match (account, kind) {
        (AccountSelector::Default, Some(kind)) => AccountSelector::Kind(kind),
        (named, _) => named,
    };
    let until = state.now.plus_ms(CONFIRM_WITHIN_MS);
    let row = Confirmation {
        payment,
        order,
        serving,
        msisdn,
        account,
        amount,
        epoch,
        title: title.clone(),
        code,
        failed_codes: 0,
        until,
        reserve,
        step_up,
    };
    state.timers.insert(Timer::new(until, TimerKind::ConfirmationExpiry(payment)), ());
    state.entry.digest.feed(&row);
    attempts::count(state, msisdn, sms_attempt(&row));
    let content = match (reason, row.transfer()) {
        (Reason::Consent(merchant, _), _) => {
            let merchant = merchant.to_owned();
            SmsContent::ConfirmPurchase { order, merchant, title, amount, code, until, reserve, kind }
        }
        (Reason::StepUp { .. }, None) => {
            SmsContent::ConfirmStepUp { title, amount, code, until, kind: kind.expect("the payer was checked") }
        }
        (Reason::StepUp { .. }, Some(transfer)) => {
            let payee = state.transfer(transfer).expect("the caller has stored it").payee;
            SmsContent::ConfirmTransfer { payee, amount, code, until }
        }
    };
    // A number without an account gets the SMS too: sending adds log entries, which the caller can count.
    sms::notify::notify_number(state, msisdn, content);
    let rows = &mut state.orders.confirmations;
    rows.by_msisdn.insert((msisdn, payment), ());
    rows.rows.insert(payment, row);
}

/// Returns the daily limit that the SMS of a confirmation counts against until the subscriber replies.
pub(super) const fn sms_attempt(row: &Confirmation) -> Attempt {
    if row.step_up.is_some() { Attempt::StepUpSms } else { Attempt::ConfirmationSms }
}

/// Derives a step-up code, so that an ordinary purchase needs no random number in its command. The password's random
/// salt and its tag are the key: a caller who knows the password knows neither. The seed changes with every debit in
/// the province, so they are not enough once they have leaked with a backup.
fn step_up_code(state: &State, msisdn: Msisdn, payment: PaymentId) -> u32 {
    let verifier = &state.subscriber(msisdn).expect("the payer was checked").credential.verifier;
    let hash = Sha256::new()
        .chain_update(b"mpss-step-up-code")
        .chain_update(verifier.salt)
        .chain_update(verifier.tag)
        .chain_update(state.compliance.step_up.code_seed.to_be_bytes())
        .chain_update(payment.bits().to_be_bytes())
        .finalize();
    u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]])
}
