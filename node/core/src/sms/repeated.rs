//! Duplicates of a command whose effect has been undone since, through any channel.
//!
//! A duplicate may come from the subscriber or from the SMSC. A command that protects the account runs again, which is
//! harmless in both cases. For one that would lift a protection, the subscriber is told that it did not run.

use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{AccountStatus, Command, Msisdn, Refusal, State, command};

use super::command_parser::{SmsCommand, parse};
use super::{SmsCommands, Step, request};
use crate::request_error::{RequestError, accepted};

impl SmsCommands {
    /// Returns `true` if a duplicate of SMS `number` must run as a new command.
    pub(super) async fn must_repeat(&self, from: Msisdn, number: u64, content: &str) -> Result<bool, RequestError> {
        let (language, Some(Ok(parsed))) = parse(content) else { return Ok(false) };
        let (account, freezes, limits) = match parsed {
            SmsCommand::Freeze { kind, .. } => (self.account(from, kind).await, true, None),
            SmsCommand::Unfreeze { kind, .. } => (self.account(from, kind).await, false, None),
            SmsCommand::Limits { kind, per_payment, daily, .. } => {
                (self.account_to_change(from, kind).await, false, Some((per_payment, daily)))
            }
            _ => return Ok(false),
        };
        // Completes the original or replays its outcome. A wrong password must not be counted again.
        let keyword = parsed.keyword();
        match self.execute(from, request(from, number, Step::Execute), language, parsed).await {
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
            let reply =
                Command::ReplyBySms(command::ReplyBySms { to: from, language, reply: SmsReply::Duplicate(keyword) });
            accepted(self.context.propose(&request(from, number, Step::RepeatedReply), reply).await?)?;
        }
        Ok(is_undone && protects)
    }
}
