//! SMS commands (product §2: operations by SMS): deduplication, parsing, execution and reply.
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
use mpss_domain::command::SmsOrder;
use mpss_domain::sms::answer::SmsAnswer;
use mpss_domain::sms::inbound::REPEATED_MS;
use mpss_domain::sms::keyword::Keyword;
use mpss_domain::{
    LogTime, Msisdn, Operator, Outcome, ProvinceId, Refusal, Reply, Request as RequestId, State, Verb, command,
};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::caller::{Caller, CallerRequest, Proof, Who};
use crate::context::Context;
use crate::home::Home;
use crate::request_error::{RequestError, accepted};

mod act;
pub(crate) mod command_parser;
mod show;

#[cfg(test)]
mod tests;

/// Fuzzing entry point for the command parser.
pub use command_parser::is_command;

use command_parser::{Spoken, understand};

/// Help is sent at most once in each period of this length, in ms: unrecognized messages may come from a machine.
const HELP_EVERY_MS: u64 = 3_600_000;

/// The SMS command processor. Cheap to share.
pub struct Words {
    context: Context,
    home: Home,
}

/// The steps of handling an SMS, each of which has its own request id.
#[derive(Debug, Clone, Copy)]
enum Step {
    /// The operation itself.
    Act,
    /// The reply.
    Answer,
    /// The reply to a later repetition of the same SMS.
    Again,
}

impl Words {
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
    pub async fn hear(&self, request: CallerRequest, from: Msisdn, words: &str) -> Result<Reply, RequestError> {
        self.process(None, request, from, words).await
    }

    /// Like [`Self::hear`]. `refused` is the number of an identical, refused SMS, and makes this one count as new.
    async fn process(
        &self,
        refused: Option<u64>,
        request: CallerRequest,
        from: Msisdn,
        words: &str,
    ) -> Result<Reply, RequestError> {
        let verb = self.record_command(refused, from, words).await?;
        let payment = match &verb {
            Verb::RecordInboundSms(command::RecordInboundSms { words, order: SmsOrder::Payment, .. }) => Some(*words),
            _ => None,
        };
        let wall = LogTime(self.context.seams.clock.wall_ms());
        let home = self.context.replica.read(|state| {
            let belonging = state.plan().lookup(from, state.now().max(wall));
            belonging.filter(|found| found.operator == Operator::ChinaTelecom).map(|found| found.home)
        });
        let Some(home) = home else {
            // The sender is not a subscriber of this operator.
            metrics::counter!("mpss_sms_words_total", "result" => "stranger").increment(1);
            let index = self.context.replica.read(State::index);
            return Ok(Reply { outcome: Outcome::Done, index, replayed: false });
        };
        let mut reply = self.context.propose(&request, verb).await?;
        if let Outcome::Refused(refusal @ (Refusal::DuplicateRequest | Refusal::RequestTooOld)) = reply.outcome {
            return Err(RequestError::refused(refusal));
        }
        let Outcome::Heard { number, again } = reply.outcome else {
            // Rate limited. A reply would only add to the traffic.
            metrics::counter!("mpss_sms_words_total", "result" => "too_many").increment(1);
            return Ok(reply);
        };
        let is_resent_by_user = again && !reply.replayed && home == self.context.province && {
            let since = |digest| self.context.replica.read(|state| state.heard_since(from, digest));
            payment.and_then(since).is_some_and(|ms| ms > REPEATED_MS)
        };
        let again = again || reply.replayed;
        let result = if again { "again" } else { "heard" };
        metrics::counter!("mpss_sms_words_total", "result" => result).increment(1);
        if is_resent_by_user {
            return self.repeat_payment(reply, number, request.caller, from, words).await;
        }
        self.execute_and_reply(from, number, home, words).await?;
        reply.replayed = again;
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
        words: &str,
    ) -> Result<Reply, RequestError> {
        let (language, Some(Ok(parsed_command))) = understand(words) else { return Ok(recorded) };
        let keyword = parsed_command.keyword();
        match self.execute(from, request(from, number, Step::Act), language, parsed_command).await {
            Err(RequestError::Refused { .. }) => {
                Box::pin(self.process(Some(number), CallerRequest::without_id(caller), from, words)).await
            }
            Err(error) => Err(error),
            Ok(_) => {
                let answer = SmsAnswer::DoneBefore(keyword);
                let verb = Verb::ReplyBySms(command::ReplyBySms { to: from, language, answer });
                accepted(self.context.propose(&request(from, number, Step::Again), verb).await?)?;
                Ok(Reply { replayed: true, ..recorded })
            }
        }
    }

    /// Builds the command that records an inbound SMS.
    async fn record_command(&self, refused: Option<u64>, from: Msisdn, words: &str) -> Result<Verb, RequestError> {
        let digest = match refused {
            None => self.context.judge.words_digest(from, words),
            Some(number) => self.context.judge.words_digest(from, &Zeroizing::new(format!("{words}\0{number}"))),
        };
        let order = match understand(words).1 {
            Some(Ok(Spoken::Pay { .. } | Spoken::TopUp { .. })) => SmsOrder::Payment,
            // Limits may have been changed elsewhere, so they are deduplicated like queries: only immediate repeats are
            // dropped.
            Some(Ok(Spoken::Balance | Spoken::Mine | Spoken::Statement | Spoken::Limits { .. })) => SmsOrder::Question,
            Some(Ok(Spoken::Freeze { .. })) => SmsOrder::Idempotent,
            _ => SmsOrder::Setting,
        };
        Ok(Verb::RecordInboundSms(command::RecordInboundSms { from, words: digest, order }))
    }

    /// Executes a recorded SMS and sends the reply.
    async fn execute_and_reply(
        &self,
        from: Msisdn,
        number: u64,
        home: ProvinceId,
        words: &str,
    ) -> Result<(), RequestError> {
        let (language, parsed) = understand(words);
        if home != self.context.province {
            return self.answer(from, number, language, SmsAnswer::HomeElsewhere(home)).await;
        }
        match parsed {
            Some(Ok(parsed_command)) => {
                let keyword = parsed_command.keyword();
                match self.execute(from, request(from, number, Step::Act), language, parsed_command).await {
                    Ok(None) => Ok(()),
                    Ok(Some(answer)) => self.answer(from, number, language, answer).await,
                    Err(RequestError::Refused { refusal, .. }) => {
                        self.answer(from, number, language, SmsAnswer::Refused(keyword, refusal)).await
                    }
                    Err(RequestError::Malformed { code: "weak_password", .. }) => {
                        self.answer(from, number, language, SmsAnswer::WeakPassword).await
                    }
                    Err(RequestError::Malformed { .. }) => {
                        self.answer(from, number, language, SmsAnswer::HowToUse(keyword)).await
                    }
                    Err(error) => Err(error),
                }
            }
            Some(Err(answer)) => self.answer(from, number, language, answer).await,
            None => self.help(from, language).await,
        }
    }

    async fn answer(&self, to: Msisdn, number: u64, language: Language, answer: SmsAnswer) -> Result<(), RequestError> {
        let verb = Verb::ReplyBySms(command::ReplyBySms { to, language, answer });
        accepted(self.context.propose(&request(to, number, Step::Answer), verb).await?).map(drop)
    }

    /// Sends the help message, at most once an hour.
    async fn help(&self, to: Msisdn, language: Language) -> Result<(), RequestError> {
        let hour = self.context.replica.read(|state| state.now().0) / HELP_EVERY_MS;
        let key = digest(&[b"mpss-sms-help", &to.number().to_be_bytes(), &hour.to_be_bytes()]);
        let verb = Verb::ReplyBySms(command::ReplyBySms { to, language, answer: SmsAnswer::Help });
        let request = CallerRequest::new(sender(to), RequestId { key, content: hour });
        accepted(self.context.propose(&request, verb).await?).map(drop)
    }

    /// Executes a command. Returns the reply, or `None` if the operation sends its own SMS.
    async fn execute(
        &self,
        from: Msisdn,
        request: CallerRequest,
        language: Language,
        parsed_command: Spoken,
    ) -> Result<Option<SmsAnswer>, RequestError> {
        match parsed_command {
            Spoken::Help => Ok(Some(SmsAnswer::Help)),
            Spoken::Balance | Spoken::Mine => self.own_accounts(from).await.map(Some),
            Spoken::Statement => self.moves(from).await.map(Some),
            Spoken::Open { kind, password } => self.open(from, request, language, (kind, password)).await,
            Spoken::Close { kind, password } => self.close(from, request, (kind, password)).await,
            Spoken::Freeze { kind, password } => self.freeze(from, request, (kind, password)).await,
            Spoken::Thaw { kind, password } => self.thaw(from, request, (kind, password)).await,
            Spoken::Limits { kind, per_payment, daily, password } => {
                self.limits(from, request, kind, (per_payment, daily), password).await
            }
            Spoken::Password { old, new } => self.password(from, request, old, new).await,
            Spoken::Pay { payee, amount, password } => {
                self.home.transfer(request, from, payee, amount, password).await?;
                Ok(None)
            }
            Spoken::TopUp { whose, pin } => self.top_up(whose.unwrap_or(from), request, pin).await,
            Spoken::Bind { code, password } => self.bind(from, request, code, password).await,
            Spoken::Confirm { code, agreed } => self.confirm(from, request, code, agreed).await,
        }
    }
}

/// Returns the caller for an SMS, authenticated by its calling number. Moving money also requires the password.
const fn sender(of: Msisdn) -> Caller {
    Caller::new(Who::Subscriber(of), Proof::CallingNumber)
}

/// Returns the request for one step of handling SMS `number`.
fn request(from: Msisdn, number: u64, step: Step) -> CallerRequest {
    let step: &[u8] = match step {
        Step::Act => b"act",
        Step::Answer => b"answer",
        Step::Again => b"again",
    };
    let key = digest(&[b"mpss-sms-words", step, &number.to_be_bytes()]);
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

impl Spoken {
    fn keyword(&self) -> Keyword {
        match self {
            Self::Help => Keyword::Help,
            Self::Balance => Keyword::Balance,
            Self::Mine => Keyword::Mine,
            Self::Statement => Keyword::Statement,
            Self::Open { .. } => Keyword::Open,
            Self::Close { .. } => Keyword::Close,
            Self::Freeze { .. } => Keyword::Freeze,
            Self::Thaw { .. } => Keyword::Thaw,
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
