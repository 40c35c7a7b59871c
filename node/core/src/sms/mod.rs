//! SMS commands: deduplication, parsing, execution and reply.
//!
//! ```text
//!  inbound SMS ─▶ local? ─▶ RecordInboundSms: assigns a number ─▶ parsed ─▶ SelfService ─▶ the operation's own SMS
//!                   │                                               └─ a query, invalid or refused ─▶ ReplyBySms
//!                   └─ no: forward it to the home province, which replies to the phone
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
    Channel, Command, Msisdn, Outcome, PaymentStatus, ProvinceId, Refusal, Reply, Request as RequestId, command,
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
mod repeated;

#[cfg(test)]
mod tests;

/// Fuzzing entry point for the command parser.
pub use command_parser::is_command;

use command_parser::{keyword_for, parse};

/// Help is sent at most once in each period of this length, in ms: unrecognized messages may come from a machine.
const HELP_EVERY_MS: u64 = 3_600_000;

/// The SMS command processor. Cheap to share.
pub struct SmsCommands {
    context: Context,
    service: SelfService,
}

/// An inbound SMS. Its content may include a password, so it has no `Debug`.
#[derive(Clone, Copy)]
struct Inbound<'a> {
    from: Msisdn,
    content: &'a str,
    /// The province whose SMSC delivered it.
    received_in: ProvinceId,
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
        Self { service: SelfService::new(context.clone()), context }
    }

    /// Processes an inbound SMS delivered by `request.caller`. On return, all of its effects are in the log. Duplicates
    /// are detected for as long as request ids are retained if the request has one, and otherwise for a few minutes.
    ///
    /// # Errors
    /// [`RequestError::Busy`], [`RequestError::Unavailable`], [`RequestError::Unknown`]: redeliver the SMS, which is
    /// safe. [`RequestError::Refused`] if the request id was used for a different SMS.
    pub async fn receive(&self, request: CallerRequest, from: Msisdn, content: &str) -> Result<Reply, RequestError> {
        let sms = Inbound { from, content, received_in: self.context.province };
        match home_province(&self.context, from) {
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
        from: Msisdn,
        content: &str,
    ) -> Result<Reply, RequestError> {
        let here = self.context.province;
        let home = self.context.replica.read(|state| state.home_of(from));
        // Only this province can tell a stranger, who gets no reply.
        if home == Err(Refusal::ForeignOperator) {
            return Ok(done(&self.context, false));
        }
        if received_in == here || home != Ok(here) {
            return Err(RequestError::refused(Refusal::NotHome));
        }
        self.context.replica.read(|state| state.check_connected(received_in)).map_err(RequestError::refused)?;
        self.process(None, request, Inbound { from, content, received_in }).await
    }

    /// Forwards an SMS to its sender's home province, or tells the sender why that has failed.
    async fn forward(&self, request: CallerRequest, sms: Inbound<'_>, home: ProvinceId) -> Result<Reply, RequestError> {
        let message = SmsMessage {
            received_in: sms.received_in.to_string(),
            from: sms.from.to_string(),
            text: sms.content.to_owned(),
            request_id: request.id.map(|id| format!("{:032x}", id.key)),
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
        let recorded = self.context.propose(&request, Command::RecordInboundSms(self.record(None, sms))).await?;
        if let Outcome::InboundSms { number, .. } = recorded.outcome {
            self.reply(sms, number, Step::Reply, response).await?;
        }
        Ok(recorded)
    }

    /// Processes an SMS of a local subscriber. `refused` is the number of an identical SMS that was refused or undone,
    /// and makes this one count as new.
    fn process<'a>(
        &'a self,
        refused: Option<u64>,
        request: CallerRequest,
        sms: Inbound<'a>,
    ) -> BoxFuture<'a, Result<Reply, RequestError>> {
        Box::pin(async move {
            let record = self.record(refused, sms);
            let payment = (record.kind == SmsCommandKind::Payment).then_some(record.digest);
            let mut reply = self.context.propose(&request, Command::RecordInboundSms(record)).await?;
            if let Outcome::Refused(refusal @ (Refusal::DuplicateRequest | Refusal::RequestTooOld)) = reply.outcome {
                return Err(RequestError::refused(refusal));
            }
            let Outcome::InboundSms { number, duplicate } = reply.outcome else {
                // Rate limited. A reply would only add to the traffic.
                metrics::counter!("mpss_sms_inbound_total", "result" => "too_many").increment(1);
                return Ok(reply);
            };
            let is_resent_by_user = duplicate && !reply.replayed && {
                let since = |digest| self.context.replica.read(|state| state.inbound_age_ms(sms.from, digest));
                payment.and_then(since).is_some_and(|ms| ms > REPEATED_MS)
            };
            if duplicate && !reply.replayed && self.must_repeat(sms, number).await? {
                return self.process(Some(number), CallerRequest::without_id(request.caller), sms).await;
            }
            let duplicate = duplicate || reply.replayed;
            let result = if duplicate { "duplicate" } else { "received" };
            metrics::counter!("mpss_sms_inbound_total", "result" => result).increment(1);
            if is_resent_by_user {
                return self.repeat_payment(reply, number, request.caller, sms).await;
            }
            if let Some(refusal) = self.execute_and_reply(sms, number).await?
                && sms.received_in != self.context.province
            {
                reply.outcome = Outcome::Refused(refusal);
            }
            reply.replayed = duplicate;
            Ok(reply)
        })
    }

    /// Handles a payment SMS that the subscriber has resent within the deduplication window. If the original was
    /// refused, no money moved and this is a new order. Otherwise the sender is notified that it was not executed
    /// again.
    async fn repeat_payment(
        &self,
        recorded: Reply,
        number: u64,
        caller: Caller,
        sms: Inbound<'_>,
    ) -> Result<Reply, RequestError> {
        let (language, Some(Ok(operation))) = parse(sms.content) else { return Ok(recorded) };
        let keyword = keyword_for(&operation);
        let response = match self.execute(sms, number, language, operation).await {
            Err(RequestError::Refused { .. }) => {
                return self.process(Some(number), CallerRequest::without_id(caller), sms).await;
            }
            Err(error) => return Err(error),
            // The original had not reached the log, so this is its first execution.
            Ok(OperationResult::Applied(reply)) if !reply.replayed => return Ok(recorded),
            Ok(OperationResult::Applied(_)) => SmsReply::Duplicate(keyword),
            Ok(OperationResult::Reply(response)) => response,
        };
        self.reply(sms, number, Step::RepeatedReply, response).await?;
        Ok(Reply { replayed: true, ..recorded })
    }

    /// Builds the command that records an inbound SMS.
    fn record(&self, refused: Option<u64>, Inbound { from, content, .. }: Inbound<'_>) -> command::RecordInboundSms {
        let digest = match refused {
            None => self.context.password_verifier.inbound_sms_digest(from, content),
            Some(number) => {
                self.context.password_verifier.inbound_sms_digest(from, &Zeroizing::new(format!("{content}\0{number}")))
            }
        };
        let kind = match parse(content).1.and_then(Result::ok) {
            Some(
                Operation::Transfer { .. }
                | Operation::TopUp { .. }
                | Operation::BankTopUp { .. }
                | Operation::Buy { .. },
            ) => SmsCommandKind::Payment,
            // Limits may have been changed elsewhere, so they are deduplicated like queries: only immediate repeats are
            // dropped.
            Some(
                Operation::Balance
                | Operation::Details
                | Operation::Limits
                | Operation::Statement { .. }
                | Operation::BankBalance { .. }
                | Operation::Offer { .. }
                | Operation::WorkOrders
                | Operation::SetLimits { .. },
            ) => SmsCommandKind::Query,
            Some(Operation::Freeze { .. } | Operation::OptIn { .. } | Operation::OptOut) => SmsCommandKind::Idempotent,
            _ => SmsCommandKind::Setting,
        };
        command::RecordInboundSms { from, digest, kind }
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
