//! 绑卡申请, binding requests: taken from the subscriber, sent to the bank, answered by it.

use crate::base::ids::{BindingRequestId, EffectId, IssuedId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::number_plan::home_check;
use crate::rails::binding;
use crate::rails::binding_request::{
    AskBinding, BindRequestedCard, BindingRequest, BindingRequestRefusal, BindingRequestStatus,
};
use crate::sms;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};

/// Time the bank has to answer before a binding request lapses, in ms.
const ANSWER_WITHIN_MS: u64 = 24 * 3_600_000;

/// Takes a subscriber's request to bind a card.
///
/// # Errors
/// In this order: the number ([`State::check_home_is_here`]); [`Refusal::AccountExists`];
/// [`Refusal::BindingRequestWaits`]; [`Refusal::CardUnusable`] for a number that was not sealed.
pub(crate) fn ask_binding(state: &mut State, ask: &AskBinding) -> Result<Outcome, Refusal> {
    let msisdn = ask.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    if binding::has_bank_account(state, msisdn) {
        return Err(Refusal::AccountExists);
    }
    if state.open_binding_request(msisdn).is_some() {
        return Err(Refusal::BindingRequestWaits);
    }
    if !ask.number.is_well_formed() {
        return Err(Refusal::CardUnusable);
    }

    // From here it must succeed.
    let id: BindingRequestId = state.ids.issue(state.now, state.province);
    let until = state.now.plus_ms(ANSWER_WITHIN_MS);
    let binding_request = BindingRequest {
        id,
        msisdn,
        bank: ask.bank.clone(),
        last_four: ask.last_four.clone(),
        number: ask.number.clone(),
        status: BindingRequestStatus::Waiting,
        at: state.now,
        until,
        waits_for: state.add_effect(Effect::AskBank { binding_request: id }),
    };
    state.timers.insert(Timer::new(until, TimerKind::BindingRequestLapses(id)), ());
    state.entry.digest.feed(&binding_request);
    state.rails.binding_requests.rows.insert(id, binding_request);
    state.rails.binding_requests.open.insert(msisdn, id);
    Ok(Outcome::BindingRequest(id))
}

/// The bank has acknowledged a binding request: the card's number need not be known here any more.
pub(crate) fn binding_request_told(state: &mut State, id: BindingRequestId) {
    let Some(binding_request) = state.rails.binding_requests.rows.get_mut(&id) else { return };
    if binding_request.status == BindingRequestStatus::Waiting {
        binding_request.status = BindingRequestStatus::Told;
        binding_request.waits_for = EffectId(0);
        binding_request.number.wipe();
        state.entry.digest.feed(binding_request);
    }
}

/// The bank binds the card of a binding request, or another of the same holder: what is confirmed is the card that the
/// text names.
///
/// # Errors
/// In this order: [`Refusal::BindingRequestNotFound`], also when it is another number's; [`Refusal::BindingRequestOver`]; then as for
/// any binding.
pub(crate) fn bind_requested_card(state: &mut State, ask: &BindRequestedCard) -> Result<Outcome, Refusal> {
    let &BindRequestedCard { binding_request: id, msisdn, ref card, code } = ask;
    let binding_request = state
        .binding_request(id)
        .filter(|binding_request| binding_request.msisdn == msisdn)
        .ok_or(Refusal::BindingRequestNotFound)?;
    if !binding_request.status.is_open() {
        return Err(Refusal::BindingRequestOver);
    }
    let outcome = binding::bind_card(state, msisdn, card, code)?;
    let Outcome::Binding(binding) = outcome else { unreachable!("a binding is asked for") };
    end_binding_request(state, id, BindingRequestStatus::Bound(binding));
    Ok(outcome)
}

/// A bank refuses a binding request. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefuseBindingRequest {
    /// The binding request refused.
    pub binding_request: BindingRequestId,
    /// The bank's reason.
    pub why: BindingRequestRefusal,
}

/// Records that the bank refuses a binding request. Harmless when repeated.
///
/// # Errors
/// In this order: [`Refusal::BindingRequestNotFound`]; [`Refusal::BindingRequestOver`].
pub(crate) fn refuse_binding_request(
    state: &mut State,
    &RefuseBindingRequest { binding_request: id, why }: &RefuseBindingRequest,
) -> Result<Outcome, Refusal> {
    let binding_request = state.binding_request(id).ok_or(Refusal::BindingRequestNotFound)?;
    let (msisdn, last_four) = (binding_request.msisdn, binding_request.last_four.clone());
    if binding_request.status == BindingRequestStatus::Refused(why) {
        return Ok(Outcome::BindingRequest(id));
    }
    if !binding_request.status.is_open() {
        return Err(Refusal::BindingRequestOver);
    }
    end_binding_request(state, id, BindingRequestStatus::Refused(why));
    sms::tell::tell_number(state, msisdn, SmsText::BindingRequestRefused { last_four, why });
    Ok(Outcome::BindingRequest(id))
}

/// The bank's time to answer a binding request is over.
pub(crate) fn binding_request_lapses(state: &mut State, id: BindingRequestId) {
    let binding_request = state.binding_request(id).expect("a wish that is open is kept");
    let (msisdn, last_four) = (binding_request.msisdn, binding_request.last_four.clone());
    end_binding_request(state, id, BindingRequestStatus::Lapsed);
    sms::tell::tell_number(state, msisdn, SmsText::BindingRequestLapsed { last_four });
}

fn end_binding_request(state: &mut State, id: BindingRequestId, status: BindingRequestStatus) {
    let binding_request = state.rails.binding_requests.rows.get_mut(&id).expect("the verb has found the wish");
    binding_request.status = status;
    binding_request.number.wipe();
    let told = std::mem::take(&mut binding_request.waits_for);
    let (msisdn, until) = (binding_request.msisdn, binding_request.until);
    state.entry.digest.feed(binding_request);
    state.timers.remove(&Timer::new(until, TimerKind::BindingRequestLapses(id)));
    state.rails.binding_requests.open.remove(&msisdn);
    state.end_effect(told);
}

/// Forgets binding requests issued before `before` that are over.
pub(crate) fn prune_binding_requests(state: &mut State, before: LogTime, rows_max: usize) {
    let old = state.binding_requests().take_while(|binding_request| binding_request.id.issued_at() < before);
    let over = old
        .filter(|binding_request| !binding_request.status.is_open())
        .map(|binding_request| binding_request.id)
        .take(rows_max);
    for id in over.collect::<Vec<_>>() {
        state.rails.binding_requests.rows.remove(&id);
    }
}
