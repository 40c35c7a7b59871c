//! SMS commands: deduplication, parsing, execution and reply.
//!
//! ```text
//!  inbound SMS ─▶ local? ─▶ RecordInboundSms: assigns a number ─▶ parsed ─▶ SelfService ─▶ the operation's own SMS
//!                   │                                               └─ a query, invalid or refused ─▶ ReplyBySms
//!                   └─ no: forward it to the home province, which replies to the phone
//! ```
//!
//! An SMS keeps its number if the gateway's id or, for two minutes, its text is the same. All other request ids are
//! derived from that number, so a redelivery executes and sends nothing again. Possession of the handset is one factor. Commands that move money or change an
//! account also need the payment password, as on the web. No reply repeats the password.

use mpss_domain::accounts::Language;
use mpss_domain::command::SmsCommandKind;
use mpss_domain::sms::arrival::ReceivedAt;
use mpss_domain::sms::keyword::Keyword;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{
    Channel, Command, LogTime, Msisdn, Outcome, PaymentStatus, ProvinceId, Refusal, Reply, Request as RequestId,
    command,
};
use mpss_runtime::BoxFuture;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::caller::{AuthMethod, Caller, CallerIdentity, CallerRequest};
use crate::context::Context;
use crate::request_error::{RequestError, accepted};
use crate::self_service::messages::{self, MessageResult, SMS_PATH, SmsMessage};
use crate::self_service::{Operation, OperationResult, Requester, SelfService, done, home_province};

pub(crate) mod command_parser;
mod redelivery;
mod repeated;

#[cfg(test)]
mod tests;

/// Fuzzing entry point for the command parser.
pub use command_parser::is_command;

use command_parser::{keyword_for, parse};
use repeated::Verdict;

/// Help is sent at most once in each period of this length, in ms: unrecognized messages may come from a machine.
const HELP_EVERY_MS: u64 = 3_600_000;

/// The SMS command processor. Cheap to share.
pub struct SmsCommands {
    context: Context,
    service: SelfService,
}

/// An inbound SMS. Its content may include a password, so it has no `Debug`.
#[derive(Clone, Copy)]
pub struct InboundSms<'a> {
    /// The sender's number.
    pub from: Msisdn,
    /// The text.
    pub text: &'a str,
    /// The gateway's time, from [`SmsCommands::received_at`].
    pub received_at: Option<ReceivedAt>,
}

impl<'a> InboundSms<'a> {
    /// Creates an SMS whose gateway states no time.
    #[must_use]
    pub const fn new(from: Msisdn, text: &'a str) -> Self {
        Self { from, text, received_at: None }
    }

    const fn in_province(self, received_in: ProvinceId) -> Inbound<'a> {
        Inbound { from: self.from, content: self.text, received_at: self.received_at, received_in }
    }
}

/// An inbound SMS with its route.
#[derive(Clone, Copy)]
struct Inbound<'a> {
    from: Msisdn,
    content: &'a str,
    received_at: Option<ReceivedAt>,
    /// The province whose SMSC delivered it.
    received_in: ProvinceId,
}

/// The steps of handling an SMS, each of which has its own request id.
#[derive(Debug, Clone, Copy)]
enum Step {
    /// The operation itself.
    Execute,
    /// The refusal of a stale SMS. It has the key of `Execute`, so at most one of the two applies.
    Expire,
    /// The reply.
    Reply,
    /// The reply to a later repetition of the same SMS, with that repetition's request id.
    RepeatedReply(Option<RequestId>),
    /// The reply to the same SMS under the same id, with this other time.
    ReplyAt(LogTime),
}

impl SmsCommands {
    /// Creates the processor.
    #[must_use]
    pub fn new(context: Context) -> Self {
        Self { service: SelfService::new(context.clone()), context }
    }

    /// Processes an inbound SMS delivered by `request.caller`. On return, all of its effects are in the log. Duplicates
    /// are detected for as long as request ids are retained if the request has one, and otherwise for a few minutes.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: redeliver the SMS, which is
    /// safe. [`RequestError::Refused`] if the request id was used for a different SMS.
    pub async fn receive(&self, request: CallerRequest, sms: InboundSms<'_>) -> Result<Reply, RequestError> {
        let sms = sms.in_province(self.context.province);
        match home_province(&self.context, sms.from) {
            Some(home) if home == self.context.province => self.process(None, request, sms).await,
            Some(home) => Box::pin(self.forward(request, sms, home)).await,
            None => {
                // The sender is not a subscriber of this operator.
                metrics::counter!("mpss_sms_inbound_total", "result" => "stranger").increment(1);
                Ok(done(&self.context, false))
            }
        }
    }

    /// Like [`Self::receive`], for an SMS that the province `received_in` has forwarded. That province's word does not
    /// prove possession of the phone, so opening an account takes a code. A refusal of the command is the reply's outcome,
    /// which must not reach that province.
    ///
    /// # Errors
    /// Those of [`Self::receive`]; [`Refusal::NotHome`], because an SMS is forwarded only once;
    /// [`Refusal::ProvinceDisconnected`].
    pub async fn receive_forwarded(
        &self,
        request: CallerRequest,
        received_in: ProvinceId,
        sms: InboundSms<'_>,
    ) -> Result<Reply, RequestError> {
        let here = self.context.province;
        let home = self.context.replica.read(|state| state.home_of(sms.from));
        // Only this province can tell a stranger, who gets no reply.
        if home == Err(Refusal::ForeignOperator) {
            return Ok(done(&self.context, false));
        }
        if received_in == here || home != Ok(here) {
            return Err(RequestError::refused(Refusal::NotHome));
        }
        self.context.replica.read(|state| state.check_connected(received_in)).map_err(RequestError::refused)?;
        self.process(None, request, sms.in_province(received_in)).await
    }

    /// Forwards an SMS to its sender's home province, or tells the sender why that has failed.
    async fn forward(&self, request: CallerRequest, sms: Inbound<'_>, home: ProvinceId) -> Result<Reply, RequestError> {
        // Only a failed forward is recorded here, and its sender may have been told so.
        if self.is_stored(request.id).await? {
            return self.report_failed_forward(&request, sms, SmsReply::HomeElsewhere(home)).await;
        }
        let message = SmsMessage {
            received_in: sms.received_in.to_string(),
            from: sms.from.to_string(),
            text: sms.content.to_owned(),
            request_id: request.id.map(|id| format!("{:032x}", id.key)),
            received_at: sms.received_at,
        };
        let response = match messages::send(&self.context, home, SMS_PATH, &message).await {
            Ok(result) => {
                metrics::counter!("mpss_sms_inbound_total", "result" => "forwarded").increment(1);
                return Ok(done(&self.context, matches!(result, MessageResult::Done { replayed: true })));
            }
            Err(RequestError::Refused { .. } | RequestError::Malformed { .. }) => SmsReply::HomeElsewhere(home),
            // Without an id, a late redelivery would be executed again.
            Err(RequestError::Unknown) if request.id.is_none() => SmsReply::OutcomeUnknown,
            Err(error) => return Err(error),
        };
        self.report_failed_forward(&request, sms, response).await
    }

    /// Records an SMS that was not forwarded, and sends `response` once.
    async fn report_failed_forward(
        &self,
        request: &CallerRequest,
        sms: Inbound<'_>,
        response: SmsReply,
    ) -> Result<Reply, RequestError> {
        let recorded = self.context.propose(request, Command::RecordInboundSms(self.record(None, sms))).await?;
        if let Outcome::InboundSms { number, .. } = recorded.outcome {
            self.reply(sms, number, Step::Reply, response).await?;
        }
        Ok(recorded)
    }

    /// Processes an SMS of a local subscriber. `replaces` is the number of an identical SMS that was refused or undone,
    /// and makes this one count as new.
    fn process<'a>(
        &'a self,
        replaces: Option<u64>,
        request: CallerRequest,
        sms: Inbound<'a>,
    ) -> BoxFuture<'a, Result<Reply, RequestError>> {
        Box::pin(async move {
            let record = Command::RecordInboundSms(self.record(replaces, sms));
            let mut reply = self.context.propose(&request, record).await?;
            if let Outcome::Refused(refusal @ (Refusal::DuplicateRequest | Refusal::RequestTooOld)) = reply.outcome {
                return Err(RequestError::refused(refusal));
            }
            let Outcome::InboundSms { number, repetition, received_at } = reply.outcome else {
                // Rate limited. A reply would only add to the traffic.
                metrics::counter!("mpss_sms_inbound_total", "result" => "too_many").increment(1);
                return Ok(reply);
            };
            // The first delivery decides, so that no SMS is both executed and refused.
            let expired = Inbound { received_at, ..sms }.expired();
            let verdict = match (expired, repetition) {
                (Some(operation), _) => {
                    self.reply(sms, number, Step::Reply, SmsReply::Stale(keyword_for(&operation))).await?;
                    Verdict::Answered
                }
                (None, Some(repetition)) if reply.replayed => {
                    match self.resume_repetition(sms, request.id, number, repetition).await? {
                        Verdict::Complete => self.handle_redelivery(sms, number, received_at).await?,
                        verdict => verdict,
                    }
                }
                (None, None) if reply.replayed => self.handle_redelivery(sms, number, received_at).await?,
                (None, Some(repetition)) => self.handle_repetition(sms, request.id, number, repetition).await?,
                (None, None) => Verdict::Complete,
            };
            if verdict == Verdict::New {
                let again = CallerRequest { id: request.id.map(second_record), ..request };
                return self.process(Some(number), again, sms).await;
            }
            reply.replayed |= repetition.is_some();
            let result = match verdict {
                _ if reply.replayed => "duplicate",
                Verdict::Answered => "stale",
                _ => "received",
            };
            metrics::counter!("mpss_sms_inbound_total", "result" => result).increment(1);
            if verdict == Verdict::Complete
                && let Some(refusal) = self.execute_and_reply(sms, number).await?
                && sms.received_in != self.context.province
            {
                reply.outcome = Outcome::Refused(refusal);
            }
            Ok(reply)
        })
    }

    /// Builds the command that records an inbound SMS.
    fn record(&self, replaces: Option<u64>, sms: Inbound<'_>) -> command::RecordInboundSms {
        let Inbound { from, content, received_at, .. } = sms;
        let digest_of = |text: &str| self.context.password_verifier.inbound_sms_digest(from, text);
        let digest = match received_at.filter(|at| at.is_stale) {
            // The sender is asked to send it again, and that SMS must not count as a duplicate.
            Some(at) => digest_of(&Zeroizing::new(format!("{content}\0{}", at.stamp.0))),
            None => digest_of(content),
        };
        let kind = match parse(content).1.and_then(Result::ok) {
            Some(operation) if operation.is_payment() => SmsCommandKind::Payment,
            Some(operation) if operation.is_query() => SmsCommandKind::Query,
            // Limits may have been changed elsewhere, so they are deduplicated like queries: only immediate repeats are
            // dropped.
            Some(Operation::SetLimits { .. }) => SmsCommandKind::Query,
            Some(Operation::Freeze { .. } | Operation::OptIn { .. } | Operation::OptOut) => SmsCommandKind::Idempotent,
            _ => SmsCommandKind::Setting,
        };
        command::RecordInboundSms { from, digest, kind, replaces, received_at }
    }

    /// Executes a recorded SMS and sends the reply, unless the operation sends its own SMS. Returns a new refusal.
    async fn execute_and_reply(&self, sms: Inbound<'_>, number: u64) -> Result<Option<Refusal>, RequestError> {
        let (language, operation) = match parse(sms.content) {
            (language, Some(Ok(operation))) => (language, operation),
            (_, Some(Err(response))) => return self.reply(sms, number, Step::Reply, response).await.map(|()| None),
            (language, None) => return self.help(sms.from, language).await.map(|()| None),
        };
        let keyword = keyword_for(&operation);
        let is_held = |id| {
            let status = self.context.replica.read(|state| state.payment(id).map(|payment| payment.status));
            status == Some(PaymentStatus::Reserved)
        };
        let result = self.execute(sms, number, language, operation).await;
        let refusal =
            if let Err(RequestError::Refused { refusal, replayed: false, .. }) = result { Some(refusal) } else { None };
        let response = match result {
            // A completed payment sends its own SMS; a refusal or a hold gets a reply.
            Ok(OperationResult::Applied(reply)) => match reply.outcome {
                Outcome::ConfirmationReply(confirmation) if !confirmation.agreed => SmsReply::Confirmed(Keyword::No),
                Outcome::ConfirmationReply(confirmation) if is_held(confirmation.payment) => {
                    SmsReply::Confirmed(Keyword::Yes)
                }
                _ => return Ok(None),
            },
            Ok(OperationResult::Reply(response)) => response,
            Ok(OperationResult::NotBought { refusal, replayed }) => return Ok((!replayed).then_some(refusal)),
            Err(RequestError::Refused { refusal, .. }) => SmsReply::Refused(keyword, refusal),
            Err(RequestError::Malformed { code: "weak_password", .. }) => SmsReply::WeakPassword,
            Err(RequestError::Malformed { .. }) => SmsReply::Usage(keyword),
            Err(error) => return Err(error),
        };
        self.reply(sms, number, Step::Reply, response).await.map(|()| refusal)
    }

    async fn reply(&self, sms: Inbound<'_>, number: u64, step: Step, reply: SmsReply) -> Result<(), RequestError> {
        let command = Command::ReplyBySms(command::ReplyBySms { to: sms.from, language: parse(sms.content).0, reply });
        accepted(self.context.propose(&request(sms.from, number, step), command).await?).map(drop)
    }

    /// Sends the help message, at most once an hour.
    async fn help(&self, to: Msisdn, language: Language) -> Result<(), RequestError> {
        let hour = self.context.replica.read(|state| state.now().0) / HELP_EVERY_MS;
        let key = digest(&[b"mpss-sms-help", &to.number().to_be_bytes(), &hour.to_be_bytes()]);
        let command = Command::ReplyBySms(command::ReplyBySms { to, language, reply: SmsReply::Help });
        let request = CallerRequest::new(sender(to), RequestId { key, content: hour });
        accepted(self.context.propose(&request, command).await?).map(drop)
    }

    /// Executes the operation of SMS `number`, or replays its result.
    async fn execute(
        &self,
        sms: Inbound<'_>,
        number: u64,
        language: Language,
        operation: Operation,
    ) -> Result<OperationResult, RequestError> {
        let by = Requester { msisdn: sms.from, language, channel: Channel::Sms, received_in: sms.received_in };
        let mut request = request(sms.from, number, Step::Execute);
        // Another province could invent the SMS.
        request.caller.proven_number.take_if(|_| sms.received_in != self.context.province);
        self.service.execute(by, request, operation).await
    }
}

/// Returns the caller for an SMS, authenticated by its calling number. Moving money also requires the password.
const fn sender(of: Msisdn) -> Caller {
    Caller::new(CallerIdentity::Subscriber(of), AuthMethod::CallingNumber)
}

/// Returns the request for one step of handling SMS `number`.
fn request(from: Msisdn, number: u64, step: Step) -> CallerRequest {
    let content = if matches!(step, Step::Expire) { !number } else { number };
    let step: &[u8] = match step {
        Step::Execute | Step::Expire => b"execute",
        Step::Reply => b"reply",
        Step::RepeatedReply(None) => b"again",
        Step::RepeatedReply(Some(id)) => &id.key.to_be_bytes(),
        Step::ReplyAt(time) => &time.0.to_be_bytes(),
    };
    let key = digest(&[b"mpss-inbound-sms", step, &number.to_be_bytes()]);
    CallerRequest::new(sender(from), RequestId { key, content })
}

/// Returns the request id under which the SMS with the id `first` is recorded again as a new one.
fn second_record(first: RequestId) -> RequestId {
    RequestId { key: digest(&[b"mpss-sms-second-record", &first.key.to_be_bytes()]), ..first }
}

fn digest(parts: &[&[u8]]) -> u128 {
    let mut digest = Sha256::new();
    for part in parts {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    }
    u128::from_be_bytes(digest.finalize()[..16].try_into().expect("SHA-256 has 32 bytes"))
}
