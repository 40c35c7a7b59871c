//! An SMS with the sender and text of a recent one, which may come from the subscriber or from the SMSC.
//!
//! It runs again only where that is harmless in both cases. Otherwise the subscriber is told that it did not run, unless
//! nothing has happened since the reply to the original.

use mpss_domain::sms::arrival::Repetition;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{AccountSelector, AccountStatus, Msisdn, Refusal, Request, State};

use super::command_parser::{keyword_for, parse};
use super::{Inbound, SmsCommands, Step, second_record};
use crate::request_error::RequestError;
use crate::self_service::{Operation, OperationResult};

/// What remains to be done with a recorded SMS.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Execute it and reply, as far as that has not happened under its number.
    Complete,
    /// Record it again as a new SMS.
    New,
    /// Nothing.
    Answered,
}

/// The present state of a setting that a command has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Setting {
    /// It has the command's value.
    Holds,
    /// It was changed again through some channel, and the command would protect the account.
    LessProtective,
    /// It was changed again in any other way.
    Changed,
}

impl SmsCommands {
    /// Handles the redelivery of a repetition of SMS `number`, whose first delivery may have been interrupted.
    pub(super) async fn resume_repetition(
        &self,
        sms: Inbound<'_>,
        id: Option<Request>,
        number: u64,
        repetition: Repetition,
    ) -> Result<Verdict, RequestError> {
        if self.is_stored(id.map(second_record)).await? {
            return Ok(Verdict::New);
        }
        if self.has_taken(sms, number, Step::RepeatedReply(id)).await? {
            return Ok(Verdict::Complete);
        }
        if sms.expired().is_some() {
            if repetition == Repetition::Immediate {
                return Ok(Verdict::Complete);
            }
            // A stale SMS may only replay the original. As a new SMS, it is refused.
            if !self.has_taken(sms, number, Step::Execute).await? {
                let was_refused = self.has_taken(sms, number, Step::Reply).await?;
                return Ok(if was_refused { Verdict::New } else { Verdict::Complete });
            }
        }
        self.handle_repetition(sms, id, number, repetition).await
    }

    /// Handles a repetition of SMS `number` that has the request id `id`.
    pub(super) async fn handle_repetition(
        &self,
        sms: Inbound<'_>,
        id: Option<Request>,
        number: u64,
        repetition: Repetition,
    ) -> Result<Verdict, RequestError> {
        let (language, Some(Ok(operation))) = parse(sms.content) else { return Ok(Verdict::Complete) };
        let is_immediate = repetition == Repetition::Immediate;
        if operation.is_query() {
            return Ok(if is_immediate { Verdict::Complete } else { Verdict::New });
        }
        let setting = self.setting(sms.from, &operation).await?;
        if is_immediate && setting == Setting::Holds {
            return Ok(Verdict::Complete);
        }
        let duplicate = SmsReply::Duplicate(keyword_for(&operation));
        let is_new_order = operation.is_payment() && repetition == Repetition::Late;
        // Completes the original or replays its outcome. A wrong password must not be counted again.
        let (response, verdict) = match self.execute(sms, number, language, operation).await {
            // The original had not reached the log, so this is its first execution.
            Ok(OperationResult::Applied(reply)) if !reply.replayed => return Ok(Verdict::Complete),
            Ok(OperationResult::Reply(response)) => (response, Verdict::Answered),
            Ok(OperationResult::Applied(_))
            | Err(RequestError::Refused { refusal: Refusal::AlreadyFrozen | Refusal::AccountNotFrozen, .. }) => {
                if setting == Setting::LessProtective {
                    return Ok(Verdict::New);
                }
                (duplicate, Verdict::Complete)
            }
            // No money has moved.
            Err(RequestError::Refused { .. }) | Ok(OperationResult::NotBought { .. }) if is_new_order => {
                return Ok(Verdict::New);
            }
            Err(RequestError::Refused { .. } | RequestError::Malformed { .. }) if is_immediate => {
                return Ok(Verdict::Complete);
            }
            Err(RequestError::Refused { .. } | RequestError::Malformed { .. })
            | Ok(OperationResult::NotBought { .. }) => (duplicate, Verdict::Complete),
            Err(error) => return Err(error),
        };
        self.reply(sms, number, Step::RepeatedReply(id), response).await?;
        Ok(verdict)
    }

    /// Compares the state with what `operation` sets. An operation that sets nothing holds.
    async fn setting(&self, of: Msisdn, operation: &Operation) -> Result<Setting, RequestError> {
        let replica = &self.context.replica;
        let (kind, even_closed) = match *operation {
            Operation::Freeze { kind, .. } | Operation::Unfreeze { kind, .. } => (kind, false),
            Operation::SetLimits { kind, .. } | Operation::Close { kind, .. } => (kind, true),
            Operation::SetDefault { kind, .. } => (Some(kind), false),
            Operation::SetPassword { .. } => (None, false),
            _ => return Ok(Setting::Holds),
        };
        let id = match self.service.account(of, kind, even_closed).await {
            Err(RequestError::Refused { .. }) => return Ok(Setting::Holds),
            found => found?,
        };
        let compare = |state: &State| {
            let account = state.account(id)?;
            let is_frozen = matches!(account.status, AccountStatus::Frozen { .. });
            let (holds, protects) = match operation {
                Operation::Freeze { .. } => (is_frozen, true),
                Operation::Unfreeze { .. } => (!is_frozen, false),
                &Operation::SetLimits { per_payment, daily, .. } => (
                    (per_payment, daily) == (account.per_payment_limit, account.daily_limit),
                    per_payment <= account.per_payment_limit && daily <= account.daily_limit,
                ),
                Operation::SetDefault { .. } => (state.select_account(of, AccountSelector::Default)?.id == id, false),
                // The result is used only if the original has set this password, so it allows no guess.
                Operation::SetPassword { new, .. } => {
                    let subscriber = state.subscriber(of);
                    (self.context.password_verifier.verify(of, new, subscriber.as_ref()).ok()?.matches, false)
                }
                _ => (account.status == AccountStatus::Closed, false),
            };
            (!holds).then_some(if protects { Setting::LessProtective } else { Setting::Changed })
        };
        Ok(replica.read(compare).unwrap_or(Setting::Holds))
    }
}
