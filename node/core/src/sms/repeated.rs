//! Duplicates of a command whose effect has been undone since, through any channel.
//!
//! A duplicate may come from the subscriber or from the SMSC. A command that protects the account runs again, which is
//! harmless in both cases. For one that would lift a protection, the subscriber is told that it did not run.

use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{AccountStatus, Refusal, State};

use super::command_parser::{keyword_for, parse};
use super::{Inbound, SmsCommands, Step};
use crate::request_error::RequestError;
use crate::self_service::Operation;

impl SmsCommands {
    /// Returns `true` if a duplicate of SMS `number` must run as a new command.
    pub(super) async fn must_repeat(&self, sms: Inbound<'_>, number: u64) -> Result<bool, RequestError> {
        let (language, Some(Ok(operation))) = parse(sms.content) else { return Ok(false) };
        let (kind, freezes, limits) = match operation {
            Operation::Freeze { kind, .. } => (kind, true, None),
            Operation::Unfreeze { kind, .. } => (kind, false, None),
            Operation::SetLimits { kind, per_payment, daily, .. } => (kind, false, Some((per_payment, daily))),
            _ => return Ok(false),
        };
        let account = self.service.account(sms.from, kind, limits.is_some()).await;
        // Completes the original or replays its outcome. A wrong password must not be counted again.
        let keyword = keyword_for(&operation);
        match self.execute(sms, number, language, operation).await {
            Ok(_) | Err(RequestError::Refused { refusal: Refusal::AlreadyFrozen | Refusal::AccountNotFrozen, .. }) => {}
            Err(RequestError::Refused { .. } | RequestError::Malformed { .. }) => return Ok(false),
            Err(error) => return Err(error),
        }
        let account = account?;
        let compare = move |state: &State| {
            let account = state.account(account)?;
            Some(match limits {
                Some((per_payment, daily)) => (
                    (per_payment, daily) != (account.per_payment_limit, account.daily_limit),
                    per_payment <= account.per_payment_limit && daily <= account.daily_limit,
                ),
                None => (matches!(account.status, AccountStatus::Frozen { .. }) != freezes, freezes),
            })
        };
        let (is_undone, protects) = self.context.replica.read_linearizable(compare).await?.unwrap_or_default();
        if is_undone && !protects {
            self.reply(sms, number, Step::RepeatedReply, SmsReply::Duplicate(keyword)).await?;
        }
        Ok(is_undone && protects)
    }
}
