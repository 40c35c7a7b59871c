//! SMS commands: deduplication, parsing, execution and reply.
//!
//! ```text
//!  inbound SMS ─▶ RecordInboundSms: assigns a number ─▶ local? ─▶ parsed ─▶ Home ─▶ the operation's own SMS
//!                                                         │          └─ invalid or refused ─▶ ReplyBySms
//!                                                         └─ no: reply with the home province
//! ```
//!
//! All request ids are derived from the number assigned to the SMS, so a redelivery after a lost acknowledgement
//! executes and sends nothing again. Possession of the handset is one factor. Commands that move money or change an
//! account also need the payment password, as on the web. No reply repeats the password.

use mpss_domain::accounts::Language;
use mpss_domain::command::SmsCommandKind;
use mpss_domain::sms::inbound::REPEATED_MS;
use mpss_domain::sms::keyword::Keyword;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{
    Command, LogTime, Msisdn, Operator, Outcome, ProvinceId, Refusal, Reply, Request as RequestId, State, command,
};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use crate::context::Context;
use crate::home::Home;
use crate::request_error::{RequestError, accepted};

pub(crate) mod command_parser;
mod execute;
mod queries;
mod repeated;

#[cfg(test)]
mod tests;

/// Fuzzing entry point for the command parser.
pub use command_parser::is_command;

use command_parser::{SmsCommand, parse};

/// Help is sent at most once in each period of this length, in ms: unrecognized messages may come from a machine.
const HELP_EVERY_MS: u64 = 3_600_000;

/// The SMS command processor. Cheap to share.
pub struct SmsCommands {
    context: Context,
    home: Home,
}

/// The steps of handling an SMS, each of which has its own request id.
#[derive(Debug, Clone, Copy)]
enum Step {
    /// The operation itself.
    Execute,
    /// The reply.
    Reply,
    /// The reply to a later repetition of the same SMS.
    RepeatedReply,
}

impl SmsCommands {
    /// Creates the processor.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), context }
    }

    /// Processes an inbound SMS delivered by `request.caller`. On return, all of its effects are in the log. Duplicates
    /// are detected for as long as request ids are retained if the request has one, and otherwise for a few minutes.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: redeliver the SMS, which is
    /// safe. [`RequestError::Refused`] if the request id was used for a different SMS.
    pub async fn receive(&self, request: CallerRequest, from: Msisdn, content: &str) -> Result<Reply, RequestError> {
        self.process(None, request, from, content).await
    }

    /// Like [`Self::receive`]. `refused` is the number of an identical SMS that was refused or undone, and makes this
    /// one count as new.
    async fn process(
        &self,
        refused: Option<u64>,
        request: CallerRequest,
        from: Msisdn,
        content: &str,
    ) -> Result<Reply, RequestError> {
        let command = self.record_command(refused, from, content).await?;
        let payment = match &command {
            Command::RecordInboundSms(command::RecordInboundSms {
                digest: content,
                kind: SmsCommandKind::Payment,
                ..
            }) => Some(*content),
            _ => None,
        };
        let wall = LogTime(self.context.env.clock.wall_ms());
        let home = self.context.replica.read(|state| {
            let number_info = state.plan().lookup(from, state.now().max(wall));
            number_info.filter(|found| found.operator == Operator::ChinaTelecom).map(|found| found.home)
        });
        let Some(home) = home else {
            // The sender is not a subscriber of this operator.
            metrics::counter!("mpss_sms_inbound_total", "result" => "stranger").increment(1);
            let index = self.context.replica.read(State::index);
            return Ok(Reply { outcome: Outcome::Done, index, replayed: false });
        };
        let mut reply = self.context.propose(&request, command).await?;
        if let Outcome::Refused(refusal @ (Refusal::DuplicateRequest | Refusal::RequestTooOld)) = reply.outcome {
            return Err(RequestError::refused(refusal));
        }
        let Outcome::InboundSms { number, duplicate } = reply.outcome else {
            // Rate limited. A reply would only add to the traffic.
            metrics::counter!("mpss_sms_inbound_total", "result" => "too_many").increment(1);
            return Ok(reply);
        };
        let is_resent_by_user = duplicate && !reply.replayed && home == self.context.province && {
            let since = |digest| self.context.replica.read(|state| state.inbound_age_ms(from, digest));
            payment.and_then(since).is_some_and(|ms| ms > REPEATED_MS)
        };
        if duplicate
            && !reply.replayed
            && home == self.context.province
            && self.must_repeat(from, number, content).await?
        {
            return Box::pin(self.process(Some(number), CallerRequest::without_id(request.caller), from, content))
                .await;
        }
        let duplicate = duplicate || reply.replayed;
        let result = if duplicate { "duplicate" } else { "received" };
        metrics::counter!("mpss_sms_inbound_total", "result" => result).increment(1);
        if is_resent_by_user {
            return self.repeat_payment(reply, number, request.caller, from, content).await;
        }
        self.execute_and_reply(from, number, home, content).await?;
        reply.replayed = duplicate;
        Ok(reply)
    }

    /// Handles a payment SMS that the subscriber has resent within the deduplication window. If the original was
    /// refused, no money moved and this is a new order. Otherwise the sender is notified that it was not executed
    /// again.
    async fn repeat_payment(
        &self,
        recorded: Reply,
        number: u64,
        caller: Caller,
        from: Msisdn,
        content: &str,
    ) -> Result<Reply, RequestError> {
        let (language, Some(Ok(parsed_command))) = parse(content) else { return Ok(recorded) };
        let keyword = parsed_command.keyword();
        match self.execute(from, request(from, number, Step::Execute), language, parsed_command).await {
            Err(RequestError::Refused { .. }) => {
                Box::pin(self.process(Some(number), CallerRequest::without_id(caller), from, content)).await
            }
            Err(error) => Err(error),
            Ok(_) => {
                let response = SmsReply::Duplicate(keyword);
                let command = Command::ReplyBySms(command::ReplyBySms { to: from, language, reply: response });
                accepted(self.context.propose(&request(from, number, Step::RepeatedReply), command).await?)?;
                Ok(Reply { replayed: true, ..recorded })
            }
        }
    }

    /// Builds the command that records an inbound SMS.
    async fn record_command(&self, refused: Option<u64>, from: Msisdn, content: &str) -> Result<Command, RequestError> {
        let digest = match refused {
            None => self.context.password_verifier.inbound_sms_digest(from, content),
            Some(number) => {
                self.context.password_verifier.inbound_sms_digest(from, &Zeroizing::new(format!("{content}\0{number}")))
            }
        };
        let kind = match parse(content).1 {
            Some(Ok(SmsCommand::Pay { .. } | SmsCommand::TopUp { .. })) => SmsCommandKind::Payment,
            // Limits may have been changed elsewhere, so they are deduplicated like queries: only immediate repeats are
            // dropped.
            Some(Ok(
                SmsCommand::Balance | SmsCommand::Accounts | SmsCommand::Statement | SmsCommand::Limits { .. },
            )) => SmsCommandKind::Query,
            Some(Ok(SmsCommand::Freeze { .. })) => SmsCommandKind::Idempotent,
            _ => SmsCommandKind::Setting,
        };
        Ok(Command::RecordInboundSms(command::RecordInboundSms { from, digest, kind }))
    }

    /// Executes a recorded SMS and sends the reply.
    async fn execute_and_reply(
        &self,
        from: Msisdn,
        number: u64,
        home: ProvinceId,
        content: &str,
    ) -> Result<(), RequestError> {
        let (language, parsed) = parse(content);
        if home != self.context.province {
            return self.reply(from, number, language, SmsReply::HomeElsewhere(home)).await;
        }
        match parsed {
            Some(Ok(parsed_command)) => {
                let keyword = parsed_command.keyword();
                match self.execute(from, request(from, number, Step::Execute), language, parsed_command).await {
                    Ok(None) => Ok(()),
                    Ok(Some(response)) => self.reply(from, number, language, response).await,
                    Err(RequestError::Refused { refusal, .. }) => {
                        self.reply(from, number, language, SmsReply::Refused(keyword, refusal)).await
                    }
                    Err(RequestError::Malformed { code: "weak_password", .. }) => {
                        self.reply(from, number, language, SmsReply::WeakPassword).await
                    }
                    Err(RequestError::Malformed { .. }) => {
                        self.reply(from, number, language, SmsReply::Usage(keyword)).await
                    }
                    Err(error) => Err(error),
                }
            }
            Some(Err(response)) => self.reply(from, number, language, response).await,
            None => self.help(from, language).await,
        }
    }

    async fn reply(&self, to: Msisdn, number: u64, language: Language, response: SmsReply) -> Result<(), RequestError> {
        let command = Command::ReplyBySms(command::ReplyBySms { to, language, reply: response });
        accepted(self.context.propose(&request(to, number, Step::Reply), command).await?).map(drop)
    }

    /// Sends the help message, at most once an hour.
    async fn help(&self, to: Msisdn, language: Language) -> Result<(), RequestError> {
        let hour = self.context.replica.read(|state| state.now().0) / HELP_EVERY_MS;
        let key = digest(&[b"mpss-sms-help", &to.number().to_be_bytes(), &hour.to_be_bytes()]);
        let command = Command::ReplyBySms(command::ReplyBySms { to, language, reply: SmsReply::Help });
        let request = CallerRequest::new(sender(to), RequestId { key, content: hour });
        accepted(self.context.propose(&request, command).await?).map(drop)
    }

    /// Executes a command. Returns the reply, or `None` if the operation sends its own SMS.
    async fn execute(
        &self,
        from: Msisdn,
        request: CallerRequest,
        language: Language,
        parsed_command: SmsCommand,
    ) -> Result<Option<SmsReply>, RequestError> {
        match parsed_command {
            SmsCommand::Help => Ok(Some(SmsReply::Help)),
            SmsCommand::Balance | SmsCommand::Accounts => self.own_accounts(from).await.map(Some),
            SmsCommand::Statement => self.statement(from).await.map(Some),
            SmsCommand::Open { kind, password } => self.open(from, request, language, (kind, password)).await,
            SmsCommand::Close { kind, password } => self.close(from, request, (kind, password)).await,
            SmsCommand::Freeze { kind, password } => self.freeze(from, request, (kind, password)).await,
            SmsCommand::Unfreeze { kind, password } => self.unfreeze(from, request, (kind, password)).await,
            SmsCommand::Limits { kind, per_payment, daily, password } => {
                self.limits(from, request, kind, (per_payment, daily), password).await
            }
            SmsCommand::Password { old, new } => self.password(from, request, old, new).await,
            SmsCommand::Pay { payee, amount, password } => {
                self.home.transfer(request, from, payee, amount, password).await?;
                Ok(None)
            }
            SmsCommand::TopUp { payee, pin } => self.top_up(from, payee.unwrap_or(from), request, pin).await,
            SmsCommand::Bind { code, password } => self.bind(from, request, code, password).await,
            SmsCommand::Confirm { code, agreed } => self.confirm(from, request, code, agreed).await,
        }
    }
}

/// Returns the caller for an SMS, authenticated by its calling number. Moving money also requires the password.
const fn sender(of: Msisdn) -> Caller {
    Caller::new(CallerIdentity::Subscriber(of), AuthMethod::CallingNumber)
}

/// Returns the request for one step of handling SMS `number`.
fn request(from: Msisdn, number: u64, step: Step) -> CallerRequest {
    let step: &[u8] = match step {
        Step::Execute => b"execute",
        Step::Reply => b"reply",
        Step::RepeatedReply => b"again",
    };
    let key = digest(&[b"mpss-inbound-sms", step, &number.to_be_bytes()]);
    CallerRequest::new(sender(from), RequestId { key, content: number })
}

fn digest(parts: &[&[u8]]) -> u128 {
    let mut digest = Sha256::new();
    for part in parts {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    }
    u128::from_be_bytes(digest.finalize()[..16].try_into().expect("SHA-256 has 32 bytes"))
}

/// Returns the refusal for a missing account.
fn no_account() -> RequestError {
    RequestError::refused(Refusal::AccountNotFound)
}

impl SmsCommand {
    fn keyword(&self) -> Keyword {
        match self {
            Self::Help => Keyword::Help,
            Self::Balance => Keyword::Balance,
            Self::Accounts => Keyword::Accounts,
            Self::Statement => Keyword::Statement,
            Self::Open { .. } => Keyword::Open,
            Self::Close { .. } => Keyword::Close,
            Self::Freeze { .. } => Keyword::Freeze,
            Self::Unfreeze { .. } => Keyword::Unfreeze,
            Self::Limits { .. } => Keyword::Limits,
            Self::Password { .. } => Keyword::Password,
            Self::Pay { .. } => Keyword::Pay,
            Self::TopUp { .. } => Keyword::TopUp,
            Self::Bind { .. } => Keyword::Bind,
            Self::Confirm { agreed: true, .. } => Keyword::Yes,
            Self::Confirm { agreed: false, .. } => Keyword::No,
        }
    }
}
