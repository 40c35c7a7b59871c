//! SMS from SPs to subscribers (下行). They are sent and tracked like any other SMS, with the SP's registered name as a
//! prefix.

use crate::base::ids::EffectId;
use crate::base::refusal::Refusal;
use crate::number_plan::home_check;
use crate::quotas::{Owner, Quota};
use crate::sms::templates::SmsContent;
use crate::sms::{SendSms, SmsAccepted, SmsStatus};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;

/// Maximum length of an SP's message, in UTF-16 code units. With the longest name as a prefix, it fits into
/// [`super::PARTS_MAX`] parts.
pub const SP_MESSAGE_CHARS_MAX: usize = 300;

/// Maximum number of recipients in one request.
pub const SP_NUMBERS_MAX: usize = 10;

/// Delivery status of an SMS, including the cases in which it has no delivery record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SmsProgress {
    /// Still in the outbox.
    Waiting,
    /// Status from the delivery record.
    Recorded(SmsStatus),
    /// No longer in the outbox, and without a delivery record.
    Untracked,
}

impl State {
    /// Returns the SMS accepted for an SP's request, while the request's outcome is retained.
    #[must_use]
    pub fn sms_of_request(&self, key: u128) -> Option<&SmsAccepted> {
        match self.outcome_of_request(key)? {
            Outcome::SmsAccepted(accepted) => Some(accepted),
            _ => None,
        }
    }

    /// Returns the delivery status of an SMS.
    #[must_use]
    pub fn sms_progress(&self, id: EffectId) -> SmsProgress {
        match self.sms_record(id) {
            Some(sms) => SmsProgress::Recorded(sms.status),
            None if self.effect(id).is_some() => SmsProgress::Waiting,
            None => SmsProgress::Untracked,
        }
    }
}

/// Queues an SP's SMS for all its recipients, or for none if any is refused.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`]; [`Refusal::SpSuspended`]; a number not homed here
/// ([`home_check::check_home_is_here`]); [`Refusal::QuotaExceeded`].
pub(crate) fn send_sms(state: &mut State, command: &SendSms) -> Result<Outcome, Refusal> {
    let sp = state.sp(command.sp).ok_or(Refusal::SpNotFound)?;
    if sp.suspended {
        return Err(Refusal::SpSuspended);
    }
    let sender = sp.name.clone();
    for to in &command.to {
        home_check::check_home_is_here(state, *to)?;
    }
    Quota::SpSms.take(state, Owner::Sp(command.sp), command.to.len() as u32)?;

    // All checks have passed; nothing below may fail.
    let first = EffectId(state.outbox.last_effect.0 + 1);
    for &to in &command.to {
        let language = state.subscriber(to).map(|subscriber| subscriber.language).unwrap_or_default();
        let sms = SmsContent::FromSp { sender: sender.clone(), content: command.content.clone() };
        state.add_effect(Effect::Sms { to, language, content: sms });
    }
    Ok(Outcome::SmsAccepted(Box::new(SmsAccepted { sp: command.sp, first, to: command.to.clone() })))
}
