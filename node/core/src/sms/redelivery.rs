//! Deduplication of inbound SMS by the gateway's id, and the refusal of stale ones.

use mpss_domain::cold::ColdRef;
use mpss_domain::sms::arrival::ReceivedAt;
use mpss_domain::sms::reply::SmsReply;
use mpss_domain::{LogTime, Request, State};

use super::command_parser::{keyword_for, parse};
use super::repeated::Verdict;
use super::{Inbound, InboundSms, SmsCommands, Step, digest, request};
use crate::request_error::RequestError;
use crate::self_service::Operation;

/// The start of 2020. An earlier time comes from a clock that was never set.
const PLAUSIBLE_FROM: LogTime = LogTime(1_577_836_800_000);

impl Inbound<'_> {
    /// Returns the operation if the SMS is too old for it. A late query or complaint does no harm.
    pub(super) fn expired(self) -> Option<Operation> {
        self.received_at.filter(|at| at.is_stale)?;
        let operation = parse(self.content).1?.ok()?;
        (!operation.is_query() && !matches!(operation, Operation::Complain { .. })).then_some(operation)
    }
}

impl SmsCommands {
    /// Checks the age of an SMS that the gateway received at `stamp`, by a clock that is `clock_lag_ms` behind.
    #[must_use]
    pub fn received_at(&self, stamp: LogTime, clock_lag_ms: u64) -> ReceivedAt {
        let age_ms = LogTime(self.context.env.clock.real_ms()).ms_since(stamp.plus_ms(clock_lag_ms));
        let age_max_ms = self.context.settings.outbox.sms_inbound_age_max_ms;
        ReceivedAt { stamp, is_stale: age_max_ms > 0 && age_ms > age_max_ms && stamp >= PLAUSIBLE_FROM }
    }

    /// Returns the request id of an SMS that has the id `message` at its gateway, or `None` if it has neither an id nor
    /// a time.
    ///
    /// Gateways reuse ids, so the sender and the text are part of it. Some also change the time in a redelivery, so the
    /// time is part of it only where a second execution is harmless.
    #[must_use]
    pub fn request_id(&self, message: Option<&str>, sms: InboundSms<'_>) -> Option<Request> {
        let is_harmless = |operation: Operation| operation.is_query() || matches!(operation, Operation::Freeze { .. });
        let needs_time = message.is_none() || parse(sms.text).1.and_then(Result::ok).is_none_or(is_harmless);
        let time = sms.received_at.filter(|_| needs_time).map(|at| at.stamp.0);
        if message.is_none() && time.is_none() {
            return None;
        }
        // The digest covers the sender, and is keyed because the text may contain a password.
        let text = self.context.password_verifier.inbound_sms_digest(sms.from, sms.text);
        let key = digest(&[
            b"mpss-sms-id",
            message.unwrap_or_default().as_bytes(),
            &text.0.to_be_bytes(),
            &time.unwrap_or_default().to_be_bytes(),
        ]);
        Some(Request { key, content: 0 })
    }

    /// Handles an SMS whose request id was recorded as SMS `number`, with the time `first`.
    pub(super) async fn handle_redelivery(
        &self,
        sms: Inbound<'_>,
        number: u64,
        first: Option<ReceivedAt>,
    ) -> Result<Verdict, RequestError> {
        let Some(Ok(operation)) = parse(sms.content).1 else { return Ok(Verdict::Complete) };
        let keyword = keyword_for(&operation);
        // This may be a new SMS under a reused id, whose sender must learn that it did not run.
        if let Some((first, again)) = first.zip(sms.received_at).filter(|(first, again)| first.stamp != again.stamp) {
            tracing::info!(first = %first.stamp, again = %again.stamp, "an inbound SMS has the id of an earlier one");
            self.reply(sms, number, Step::ReplyAt(again.stamp), SmsReply::Duplicate(keyword)).await?;
        }
        // Not every refusal is stored, and a command whose sender was told of one must not succeed now.
        if self.has_taken(sms, number, Step::Reply).await? {
            return Ok(Verdict::Answered);
        }
        let expiry = request(sms.from, number, Step::Expire).id;
        match self.stored(expiry).await? {
            stored if stored == expiry => return Ok(Verdict::Answered),
            None if sms.expired().is_some() => {}
            _ => return Ok(Verdict::Complete),
        }
        // The SMS has become stale since an attempt that may have been interrupted. The reply takes the operation's id, so
        // at most one of them applies.
        match self.reply(sms, number, Step::Expire, SmsReply::Stale(keyword)).await {
            Ok(()) | Err(RequestError::Refused { .. }) => Ok(Verdict::Answered),
            Err(error) => Err(error),
        }
    }

    /// Returns `true` if a step of SMS `number` has a stored outcome.
    pub(super) async fn has_taken(&self, sms: Inbound<'_>, number: u64, step: Step) -> Result<bool, RequestError> {
        self.is_stored(request(sms.from, number, step).id).await
    }

    /// Returns `true` if there is a request id, and it has a stored outcome.
    pub(super) async fn is_stored(&self, id: Option<Request>) -> Result<bool, RequestError> {
        Ok(self.stored(id).await?.is_some())
    }

    /// Returns the request whose outcome is stored under the key of `id`.
    async fn stored(&self, id: Option<Request>) -> Result<Option<Request>, RequestError> {
        let Some(Request { key, .. }) = id else { return Ok(None) };
        let find = move |state: &State| state.stored_request(key);
        let found = self.context.replica.read_linearizable_with_cold(ColdRef::Request(key), find).await;
        found.map_err(|_| RequestError::Unknown)
    }
}
