//! SMS commands (product §2: operations by SMS): each is received once, parsed, executed, answered.
//!
//! ```text
//!  words ─▶ home here? ─▶ RecordInboundSms: a number of their own ─▶ understood ─▶ Home ─▶ told by its own text
//!             └─no: says where                                          └─not, or refused ─▶ ReplyBySms
//! ```
//!
//! Whatever is done because of some words is done under the number they were heard by, so that words which come again,
//! because our answer to the centre was lost, do nothing and answer nothing again. That a subscriber has the handset is
//! one factor; whatever moves money or changes an account needs the payment password in the text as well, as on the
//! web. No answer repeats it.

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

/// For searching with damaged bytes: true when they are a complete command of a subscriber.
pub use command_parser::is_command;

use command_parser::{Spoken, understand};

/// Who is sent help again within this time is sent none: words that nobody understands may be a machine's.
const HELP_EVERY_MS: u64 = 3_600_000;

/// The SMS command processor. Cheap to share.
pub struct Words {
    context: Context,
    home: Home,
}

/// The operation that carries the request id of an SMS.
#[derive(Debug, Clone, Copy)]
enum Step {
    /// The operation itself.
    Act,
    /// The answer.
    Answer,
    /// The answer to the same words later.
    Again,
}

impl Words {
    /// Carries out commands at this node.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self { home: Home::new(context.clone()), context }
    }

    /// Words of a subscriber, brought by `request.caller`. When this is done everything that follows from them is in the
    /// log. With a request id they are the same words for as long as request ids are remembered, without one for minutes.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: they are to come again, and are the same then.
    /// [`RequestError::Refused`] when the request has an id that other words had.
    pub async fn hear(&self, request: CallerRequest, from: Msisdn, words: &str) -> Result<Reply, RequestError> {
        self.hear_after(None, request, from, words).await
    }

    /// As [`Self::hear`]; after a refusal the same words are known by the number of those that were refused.
    async fn hear_after(
        &self,
        refused: Option<u64>,
        request: CallerRequest,
        from: Msisdn,
        words: &str,
    ) -> Result<Reply, RequestError> {
        let verb = self.heard(refused, from, words).await?;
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
            // Whoever it is, it is no subscriber of ours.
            metrics::counter!("mpss_sms_words_total", "result" => "stranger").increment(1);
            let index = self.context.replica.read(State::index);
            return Ok(Reply { outcome: Outcome::Done, index, replayed: false });
        };
        let mut reply = self.context.propose(&request, verb).await?;
        if let Outcome::Refused(refusal @ (Refusal::DuplicateRequest | Refusal::RequestTooOld)) = reply.outcome {
            return Err(RequestError::refused(refusal));
        }
        let Outcome::Heard { number, again } = reply.outcome else {
            // An answer would be one more text to whoever sends too many.
            metrics::counter!("mpss_sms_words_total", "result" => "too_many").increment(1);
            return Ok(reply);
        };
        let is_typed_again = again && !reply.replayed && home == self.context.province && {
            let since = |digest| self.context.replica.read(|state| state.heard_since(from, digest));
            payment.and_then(since).is_some_and(|ms| ms > REPEATED_MS)
        };
        let again = again || reply.replayed;
        let result = if again { "again" } else { "heard" };
        metrics::counter!("mpss_sms_words_total", "result" => result).increment(1);
        if is_typed_again {
            return self.paid_again(reply, number, request.caller, from, words).await;
        }
        self.follow(from, number, home, words).await?;
        reply.replayed = again;
        Ok(reply)
    }

    /// A payment that is ordered again after a while, and before the same words are a new order by themselves. When it was
    /// refused nothing has moved, so this is another order; else its sender is told that it was not done again.
    async fn paid_again(
        &self,
        heard: Reply,
        number: u64,
        caller: Caller,
        from: Msisdn,
        words: &str,
    ) -> Result<Reply, RequestError> {
        let (language, Some(Ok(spoken))) = understand(words) else { return Ok(heard) };
        let keyword = spoken.keyword();
        match self.act(from, request(from, number, Step::Act), language, spoken).await {
            Err(RequestError::Refused { .. }) => {
                Box::pin(self.hear_after(Some(number), CallerRequest::without_id(caller), from, words)).await
            }
            Err(error) => Err(error),
            Ok(_) => {
                let answer = SmsAnswer::DoneBefore(keyword);
                let verb = Verb::ReplyBySms(command::ReplyBySms { to: from, language, answer });
                accepted(self.context.propose(&request(from, number, Step::Again), verb).await?)?;
                Ok(Reply { replayed: true, ..heard })
            }
        }
    }

    /// The words as the log hears them.
    async fn heard(&self, refused: Option<u64>, from: Msisdn, words: &str) -> Result<Verb, RequestError> {
        let digest = match refused {
            None => self.context.judge.words_digest(from, words),
            Some(number) => self.context.judge.words_digest(from, &Zeroizing::new(format!("{words}\0{number}"))),
        };
        let order = match understand(words).1 {
            Some(Ok(Spoken::Pay { .. } | Spoken::TopUp { .. })) => SmsOrder::Payment,
            // Limits may have been changed elsewhere, as an answer may be another; but twice at once they would be told twice.
            Some(Ok(Spoken::Balance | Spoken::Mine | Spoken::Statement | Spoken::Limits { .. })) => SmsOrder::Question,
            Some(Ok(Spoken::Freeze { .. })) => SmsOrder::Idempotent,
            _ => SmsOrder::Setting,
        };
        Ok(Verb::RecordInboundSms(command::RecordInboundSms { from, words: digest, order }))
    }

    /// Does and answers what follows from words that were heard.
    async fn follow(&self, from: Msisdn, number: u64, home: ProvinceId, words: &str) -> Result<(), RequestError> {
        let (language, understood) = understand(words);
        if home != self.context.province {
            return self.answer(from, number, language, SmsAnswer::HomeElsewhere(home)).await;
        }
        match understood {
            Some(Ok(spoken)) => {
                let keyword = spoken.keyword();
                match self.act(from, request(from, number, Step::Act), language, spoken).await {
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

    /// Help, once in a while.
    async fn help(&self, to: Msisdn, language: Language) -> Result<(), RequestError> {
        let hour = self.context.replica.read(|state| state.now().0) / HELP_EVERY_MS;
        let key = digest(&[b"mpss-sms-help", &to.number().to_be_bytes(), &hour.to_be_bytes()]);
        let verb = Verb::ReplyBySms(command::ReplyBySms { to, language, answer: SmsAnswer::Help });
        let request = CallerRequest::new(sender(to), RequestId { key, content: hour });
        accepted(self.context.propose(&request, verb).await?).map(drop)
    }

    /// Does what was said; gives what is answered, when no text that belongs to it tells.
    async fn act(
        &self,
        from: Msisdn,
        request: CallerRequest,
        language: Language,
        spoken: Spoken,
    ) -> Result<Option<SmsAnswer>, RequestError> {
        match spoken {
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

/// The sender of some words: the network says whose number it is. What moves money asks for the password besides.
const fn sender(of: Msisdn) -> Caller {
    Caller::new(Who::Subscriber(of), Proof::CallingNumber)
}

/// The request for what is done because of some words.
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

/// The refusal of an account that is not there.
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
