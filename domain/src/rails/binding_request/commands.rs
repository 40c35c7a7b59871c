//! Commands for binding requests (绑卡申请): the subscriber's request and the bank's response.

use crate::base::bank_name::BankName;
use crate::base::ids::{BindingRequestId, EffectId, IssuedId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::number_plan::home_check;
use crate::quotas::{Owner, Quota};
use crate::rails::binding;
use crate::rails::binding_request::{
    BindRequestedCard, BindingRequest, BindingRequestRefusal, BindingRequestStatus, RequestBinding,
};
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use crate::support::recovery::guards;
use serde::{Deserialize, Serialize};

/// Time for the bank to respond before a binding request expires, in ms.
const RESPONSE_TIMEOUT_MS: u64 = 24 * 3_600_000;

/// Accepts a subscriber's request to bind a card and queues it for the bank.
///
/// # Errors
/// In this order: number not homed here ([`home_check::check_home_is_here`]); [`Refusal::AccountExists`];
/// loss report or recent reset; [`Refusal::BindingRequestPending`];
/// [`Refusal::CardUnusable`] if the encrypted card number is malformed; [`Refusal::QuotaExceeded`].
pub(crate) fn request_binding(state: &mut State, command: &RequestBinding) -> Result<Outcome, Refusal> {
    let msisdn = command.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    if binding::has_bank_account(state, msisdn) {
        return Err(Refusal::AccountExists);
    }
    guards::check_unrestricted(state, msisdn)?;
    if state.open_binding_request(msisdn).is_some() {
        return Err(Refusal::BindingRequestPending);
    }
    if !command.number.is_well_formed() {
        return Err(Refusal::CardUnusable);
    }
    Quota::SubscriberBankRequests.take(state, Owner::Subscriber(msisdn), 1)?;

    // All checks have passed; nothing below may fail.
    let id: BindingRequestId = state.ids.issue(state.now, state.province);
    let until = state.now.plus_ms(RESPONSE_TIMEOUT_MS);
    let binding_request = BindingRequest {
        id,
        msisdn,
        bank: command.bank.clone(),
        last_four: command.last_four.clone(),
        number: command.number.clone(),
        status: BindingRequestStatus::Waiting,
        at: state.now,
        until,
        pending_effect: state.add_effect(Effect::RequestBinding { binding_request: id, bank_name: command.bank_name }),
        bank_name: command.bank_name,
    };
    state.timers.insert(Timer::new(until, TimerKind::BindingRequestExpiry(id)), ());
    state.entry.digest.feed(&binding_request);
    state.rails.binding_requests.rows.insert(id, binding_request);
    state.rails.binding_requests.open.insert(msisdn, id);
    Ok(Outcome::BindingRequest(id))
}

/// Records the bank's acknowledgement of a binding request and wipes the card number, which is no longer needed.
pub(crate) fn acknowledge_binding_request(state: &mut State, id: BindingRequestId) {
    let Some(binding_request) = state.rails.binding_requests.rows.get_mut(&id) else { return };
    if binding_request.status == BindingRequestStatus::Waiting {
        binding_request.status = BindingRequestStatus::Acknowledged;
        binding_request.pending_effect = EffectId(0);
        binding_request.number.wipe();
        state.entry.digest.feed(binding_request);
    }
}

/// Starts a binding in response to a binding request. The bank may bind another card of the same holder; the subscriber
/// confirms the card named in the SMS.
///
/// # Errors
/// In this order: [`Refusal::BindingRequestNotFound`], also for another number's or bank's request;
/// [`Refusal::BindingRequestInvalidStatus`]; then the errors of [`binding::bind_card`].
pub(crate) fn bind_requested_card(state: &mut State, command: &BindRequestedCard) -> Result<Outcome, Refusal> {
    let &BindRequestedCard { binding_request: id, msisdn, ref card, code } = command;
    let binding_request = state
        .binding_request(id)
        .filter(|binding_request| binding_request.msisdn == msisdn && binding_request.bank_name == card.bank_name)
        .ok_or(Refusal::BindingRequestNotFound)?;
    if !binding_request.status.is_open() {
        return Err(Refusal::BindingRequestInvalidStatus);
    }
    let outcome = binding::bind_card(state, msisdn, card, code)?;
    let Outcome::Binding(binding) = outcome else { unreachable!("bind_card returns a binding") };
    close_binding_request(state, id, BindingRequestStatus::Bound(binding));
    Ok(outcome)
}

/// Command from a bank to refuse a binding request. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefuseBindingRequest {
    /// The binding request to refuse.
    pub binding_request: BindingRequestId,
    /// The bank's reason.
    pub reason: BindingRequestRefusal,
    /// The calling bank; `None` for the first bank.
    pub bank_name: Option<BankName>,
}

/// Records the bank's refusal of a binding request and notifies the subscriber. Idempotent.
///
/// # Errors
/// In this order: [`Refusal::BindingRequestNotFound`]; [`Refusal::BindingRequestInvalidStatus`].
pub(crate) fn refuse_binding_request(
    state: &mut State,
    &RefuseBindingRequest { binding_request: id, reason, bank_name }: &RefuseBindingRequest,
) -> Result<Outcome, Refusal> {
    let binding_request =
        state.binding_request(id).filter(|row| row.bank_name == bank_name).ok_or(Refusal::BindingRequestNotFound)?;
    let (msisdn, last_four) = (binding_request.msisdn, binding_request.last_four.clone());
    if binding_request.status == BindingRequestStatus::Refused(reason) {
        return Ok(Outcome::BindingRequest(id));
    }
    if !binding_request.status.is_open() {
        return Err(Refusal::BindingRequestInvalidStatus);
    }
    close_binding_request(state, id, BindingRequestStatus::Refused(reason));
    sms::notify::notify_number(state, msisdn, SmsContent::BindingRequestRefused { last_four, reason });
    Ok(Outcome::BindingRequest(id))
}

/// Expires a binding request to which the bank did not respond in time.
pub(crate) fn expire_binding_request(state: &mut State, id: BindingRequestId) {
    let binding_request = state.binding_request(id).expect("an open binding request is retained");
    let (msisdn, last_four) = (binding_request.msisdn, binding_request.last_four.clone());
    close_binding_request(state, id, BindingRequestStatus::Expired);
    sms::notify::notify_number(state, msisdn, SmsContent::BindingRequestExpired { last_four });
}

pub(crate) fn close_binding_request(state: &mut State, id: BindingRequestId, status: BindingRequestStatus) {
    let binding_request =
        state.rails.binding_requests.rows.get_mut(&id).expect("the caller has found the binding request");
    binding_request.status = status;
    binding_request.number.wipe();
    let effect = std::mem::take(&mut binding_request.pending_effect);
    let (msisdn, until) = (binding_request.msisdn, binding_request.until);
    state.entry.digest.feed(binding_request);
    state.timers.remove(&Timer::new(until, TimerKind::BindingRequestExpiry(id)));
    state.rails.binding_requests.open.remove(&msisdn);
    state.remove_effect(effect);
}

/// Removes up to `rows_max` final binding requests issued before `before`.
pub(crate) fn prune_binding_requests(state: &mut State, before: LogTime, rows_max: usize) {
    let old = state.binding_requests().take_while(|binding_request| binding_request.id.issued_at() < before);
    let prunable = old
        .filter(|binding_request| !binding_request.status.is_open())
        .map(|binding_request| binding_request.id)
        .take(rows_max);
    for id in prunable.collect::<Vec<_>>() {
        state.rails.binding_requests.rows.remove(&id);
    }
}
