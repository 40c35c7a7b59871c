//! One attempt of an effect for another province: send one request and record the response. A failed attempt leaves the
//! row unchanged.
//!
//! ```text
//!  ResolvePayment   captured ─▶ RecordPayment(Ok)      declined, reversed ─▶ RecordPayment(Err)
//!                   unknown, no response ─▶ retry; after its deadline ─▶ AbandonPayment: a reversal is
//!                   queued, which prevents a late debit
//!  RequestConfirmation  paid, held, refused ─▶ RecordPayment, RecordHold; awaiting the subscriber ─▶ retry
//!  ReversePayment   done ─▶ RecordReversal
//!  RefundPayment    done or refused ─▶ RecordRefund
//!  CreditTransfer   done or refused ─▶ RecordTransferCredit
//!  CreditAward      done or refused ─▶ RecordAward
//!  CapturePayment   done, or nothing to capture ─▶ RecordCapture
//!  ReportDispute, ReportChargeback  done or refused ─▶ AcknowledgeEffects
//!  Call             see `calls.rs`
//! ```

use std::time::Duration;

use mpss_domain::accounting::notes::Note;
use mpss_domain::command;
use mpss_domain::orders::OrderEvent;
use mpss_domain::quotas::Quota;
use mpss_domain::rails::binding_request::BindingRequestStatus;
use mpss_domain::{
    AwardId, BankName, BindingId, BindingRequestId, Command, Effect, EffectId, EffectRow, LogTime, Money, Order,
    OrderId, OrderStatus, ProvinceId, RefundId, Refusal, State, TransferId,
};
use mpss_gateways::NoResponse;
use mpss_gateways::bank::webhooks::{BindingRequestWebhook, BindingWebhook};
use mpss_gateways::upp::UppWebhook;
use mpss_routing::PeerError;
use mpss_routing::notes::Exchange;
use mpss_routing::wire::{AwardMessage, RemotePaymentStatus};
use mpss_secrets::card_cipher::DecryptError;
use tracing::Instrument;

use super::call_resources::{BatchError, CallResources};
use super::{Kind, Lane, LaneKey, WorkerMessage};
use crate::actors::leadership::{LeadershipTerm, RecordError};
use crate::context::Context;

/// Pause of the credits to a province whose quota for this one is used up.
const QUOTA_PAUSE: Duration = Duration::from_secs(10);

/// The reason why an effect is retried.
#[derive(Debug, thiserror::Error)]
pub(super) enum RetryReason {
    /// The other province did not respond.
    #[error(transparent)]
    Peer(#[from] PeerError),
    /// The bank or the UPP did not respond.
    #[error(transparent)]
    Bank(#[from] NoResponse),
    /// This node's key cannot decrypt the data for the bank.
    #[error(transparent)]
    Decryption(#[from] DecryptError),
    /// The other province did not accept a report.
    #[error(transparent)]
    Report(#[from] crate::request_error::RequestError),
    /// The response or decision could not be recorded.
    #[error(transparent)]
    NotRecorded(#[from] RecordError),
    /// The beginning or the result of a call could not be recorded.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The home province does not know the payment, but the request may still arrive.
    #[error("the home province does not know the payment yet")]
    PaymentUnknown,
    /// The subscriber has not confirmed or declined yet.
    #[error("awaiting the subscriber's confirmation")]
    AwaitingConfirmation,
    /// The refusal does not determine whether money moved, so nothing can be recorded.
    #[error("inconclusive refusal: {}", .0.code())]
    Undecided(Refusal),
}

/// Returns the lane of a row, or `None` if another worker handles it.
pub(super) fn lane_of(state: &State, row: &EffectRow) -> Option<LaneKey> {
    let here = state.province();
    match row.effect {
        Effect::ResolvePayment { home, .. } => Some((home, Kind::Resolve)),
        Effect::RequestConfirmation { home, .. } => Some((home, Kind::Confirm)),
        Effect::RefundPayment { home, .. } => Some((home, Kind::Refund)),
        Effect::ReversePayment { home, .. }
        | Effect::CapturePayment { home, .. }
        | Effect::ReportDispute { home, .. } => Some((home, Kind::Forward)),
        Effect::ReportChargeback { serving, .. } => Some((serving, Kind::Forward)),
        Effect::NotifyBank { bank_name, .. } | Effect::RequestBinding { bank_name, .. } => {
            Some((here, Kind::BankWebhook(bank_name)))
        }
        Effect::NotifyUpp { .. } => Some((here, Kind::UppWebhook)),
        Effect::Call { call, rail } => {
            let call = state.call(call);
            let is_later = row.not_before > row.at;
            let is_credit = call.is_some_and(|call| call.step.is_credit());
            let kind = match call {
                Some(call) if call.subject.is_corporate() => Kind::CorporateCall { rail, is_later, is_credit },
                Some(call) if call.is_awaited() && !is_later => Kind::AwaitedCall(rail),
                _ => Kind::Call { rail, is_later, is_credit },
            };
            Some((here, kind))
        }
        Effect::CreditTransfer { payee_home: home, .. } | Effect::CreditAward { home, .. } => {
            Some((home, Kind::Credit))
        }
        Effect::Sms { .. } | Effect::DeliveryWebhook { .. } | Effect::CancelWebhook { .. } => None,
    }
}

/// Makes one attempt of an effect, and returns the message that reports its end.
pub(super) async fn step(
    context: &Context,
    leadership: &LeadershipTerm,
    calls: &CallResources,
    lane: Lane,
    row: &EffectRow,
) -> WorkerMessage {
    let Lane((_, kind)) = lane;
    if kind.pays_out() {
        context.replica.wait_for_backup().await;
    }
    let exchange = context.dispatch.exchange(context.replica.read(|state| note_of(state, &row.effect)));
    let driver = Step { context, leadership, calls, exchange };
    let stepped = match row.effect {
        Effect::ResolvePayment { order, home } => driver.resolve(order, home).await,
        Effect::RequestConfirmation { order, home } => driver.request_confirmation(order, home).await,
        Effect::ReversePayment { order, home } => driver.reverse(order, home).await,
        Effect::RefundPayment { order, refund, amount, home } => driver.refund(order, home, refund, amount).await,
        Effect::CreditTransfer { transfer, payee_home } => driver.credit(transfer, payee_home).await,
        Effect::CapturePayment { order, home, .. } => driver.capture(order, home).await,
        Effect::CreditAward { award, home } => driver.credit_award(award, home).await,
        Effect::ReportDispute { .. } | Effect::ReportChargeback { .. } => Box::pin(driver.report(row)).await,
        Effect::Call { call, rail } => driver.call(row.id, call, rail).await,
        Effect::NotifyBank { binding, bank_name } => driver.notify_bank(row.id, binding, bank_name).await,
        Effect::RequestBinding { binding_request, .. } => driver.send_binding_request(row.id, binding_request).await,
        Effect::NotifyUpp { payment, number, result: end } => {
            driver.notify_upp(row.id, UppWebhook::new(payment, number, end)).await
        }
        Effect::Sms { .. } | Effect::DeliveryWebhook { .. } | Effect::CancelWebhook { .. } => Ok(()),
    };
    let is_lost = matches!(stepped, Err(RetryReason::Peer(PeerError::RecordLost(_))));
    let ended = match &stepped {
        Err(RetryReason::Bank(error @ NoResponse::Throttled(..))) => {
            WorkerMessage::Throttled(lane, row.id, error.requested_pause(context.env.clock.real_ms()))
        }
        Err(RetryReason::Undecided(Refusal::QuotaExceeded(limit))) if limit.quota == Quota::ProvinceCredits => {
            WorkerMessage::Throttled(lane, row.id, QUOTA_PAUSE)
        }
        // The returns of recent payments share this lane, and must not wait.
        Err(RetryReason::Undecided(Refusal::QuotaExceeded(limit)))
            if matches!(limit.quota, Quota::PartnerReturns | Quota::PartnerExcessRefunds) =>
        {
            WorkerMessage::Postponed(lane, row.id)
        }
        _ if is_lost => WorkerMessage::Postponed(lane, row.id),
        _ => WorkerMessage::Stepped(lane, row.id),
    };
    let result = match stepped {
        Ok(()) => "recorded",
        Err(reason) if is_lost => {
            tracing::error!(effect = ?row.effect, %reason, "an effect is postponed; see docs/operator/recover.md");
            "record_lost"
        }
        Err(RetryReason::Undecided(refusal)) if !matches!(refusal, Refusal::QuotaExceeded(_)) => {
            tracing::error!(
                effect = row.id.0,
                code = refusal.code(),
                "a province refused a request that it must accept"
            );
            "undecided"
        }
        Err(reason) => {
            tracing::debug!(effect = row.id.0, again = %reason, "effect will be retried");
            "retry"
        }
    };
    metrics::counter!("mpss_effect_steps_total", "result" => result).increment(1);
    ended
}

pub(super) struct Step<'a> {
    pub(super) context: &'a Context,
    pub(super) leadership: &'a LeadershipTerm,
    pub(super) calls: &'a CallResources,
    exchange: Exchange,
}

/// Returns the accounting note that accompanies an effect's request to the other province.
fn note_of(state: &State, effect: &Effect) -> Option<Note> {
    match *effect {
        Effect::RequestConfirmation { order, .. } => crate::serving::product_note(state, order),
        Effect::CreditAward { award, .. } => Some(Note::Tax(award, state.award(award)?.tax)),
        _ => None,
    }
}

impl Step<'_> {
    /// Records the other province's response, under the clearing days that it assigned.
    async fn record_result(&self, command: Command) -> Result<(), RecordError> {
        self.leadership.record(self.exchange.dated(command)).await.map(drop)
    }

    async fn resolve(&self, id: OrderId, home: ProvinceId) -> Result<(), RetryReason> {
        let query = |state: &State| {
            let order = state.order(id).filter(|order| order.status == OrderStatus::Paying)?;
            Some((order.payment, deadline_of(state, order)))
        };
        // Already decided, so the effect row is gone too.
        let Some((payment, deadline)) = self.context.replica.read(query) else { return Ok(()) };
        let span = tracing::info_span!("resolve", order_id = %id, payment_id = %payment, %home);
        async {
            let status = self.exchange.request().payment_status(home, payment).await;
            let result = match status {
                Ok((RemotePaymentStatus::Captured, _)) => Ok(()),
                Ok((RemotePaymentStatus::Held, _)) => {
                    self.record_result(Command::RecordHold(command::RecordHold { order: id })).await?;
                    return Ok(());
                }
                Ok((RemotePaymentStatus::Declined, refusal)) => Err(refusal.unwrap_or(Refusal::Unresolved)),
                Ok((RemotePaymentStatus::Reversed, _)) => Err(Refusal::AlreadyReversed),
                Ok((RemotePaymentStatus::AwaitingCode, _)) => Err(Refusal::SmsCodeNeeded),
                open @ (Ok((RemotePaymentStatus::Unknown, _)) | Err(_)) => {
                    if LogTime(self.context.env.clock.wall_ms()) < deadline {
                        return Err(open.map_or_else(RetryReason::Peer, |_| RetryReason::PaymentUnknown));
                    }
                    tracing::warn!("the payment timed out and is abandoned");
                    self.leadership.record(Command::AbandonPayment(command::AbandonPayment { order: id })).await?;
                    return Ok(());
                }
            };
            tracing::info!(?result, "the payment is resolved");
            self.record_result(Command::RecordPayment(command::RecordPayment { order: id, result })).await?;
            Ok(())
        }
        .instrument(span)
        .await
    }

    /// Requests that the home province get its subscriber's confirmation. The message contains no secret, so it can be
    /// resent freely. The home province prompts the subscriber once and responds with the current result.
    async fn request_confirmation(&self, id: OrderId, home: ProvinceId) -> Result<(), RetryReason> {
        let Some(message) = self.context.replica.read(|state| crate::serving::confirmation_message(state, id)) else {
            return Ok(());
        };
        let span = tracing::info_span!("confirmation", order_id = %id, payment_id = %message.payment_id, %home);
        async {
            let result = match self.exchange.request().request_confirmation(home, &message).await? {
                None => return Err(RetryReason::AwaitingConfirmation),
                Some(Ok(paid)) if paid.held => {
                    self.record_result(Command::RecordHold(command::RecordHold { order: id })).await?;
                    return Ok(());
                }
                // Retries would delay the polls of open confirmations, so the order is reversed.
                Some(Err(refusal @ Refusal::QuotaExceeded(_))) => Err(refusal),
                Some(Err(refusal)) if refusal.is_transient() => return Err(RetryReason::Undecided(refusal)),
                Some(decided) => decided.map(|_| ()),
            };
            tracing::info!(?result, "the confirmation is decided, or was never requested");
            self.record_result(Command::RecordPayment(command::RecordPayment { order: id, result })).await?;
            Ok(())
        }
        .instrument(span)
        .await
    }

    /// Notifies the bank of a binding's status. A bank without a webhook polls instead.
    async fn notify_bank(&self, row: EffectId, id: BindingId, bank: Option<BankName>) -> Result<(), RetryReason> {
        let query = |state: &State| {
            let binding = state.binding(id)?;
            Some(BindingWebhook {
                binding_id: id.to_string(),
                status: binding.status.name(),
                msisdn: binding.msisdn.to_string(),
            })
        };
        if let (Some(webhook), Some(payload)) =
            (self.context.rails.bank_webhook(bank), self.context.replica.read(query))
        {
            webhook.notify(payload, self.context.env.clock.real_ms()).await?;
        }
        self.leadership.record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![row] })).await?;
        Ok(())
    }

    /// Sends a subscriber's binding request to the bank. The card number is decrypted only here.
    async fn send_binding_request(&self, row: EffectId, id: BindingRequestId) -> Result<(), RetryReason> {
        // Already closed, so the effect row is gone too.
        let Some(binding_request) = self.context.replica.read(|state| state.binding_request(id).cloned()) else {
            return Ok(());
        };
        if binding_request.status != BindingRequestStatus::Waiting {
            return Ok(());
        }
        let (Some(webhook), Some(cipher)) =
            (self.context.rails.bank_webhook(binding_request.bank_name), &self.context.pins)
        else {
            return Err(RetryReason::Undecided(Refusal::RailUnavailable));
        };
        let number = cipher.decrypt_card_number(binding_request.msisdn, &binding_request.number)?;
        let payload = BindingRequestWebhook {
            binding_request_id: id.to_string(),
            msisdn: binding_request.msisdn.to_string(),
            bank: binding_request.bank,
            card_number: number.digits().to_owned(),
        };
        webhook.notify_binding_request(payload, self.context.env.clock.real_ms()).await?;
        self.leadership.record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![row] })).await?;
        Ok(())
    }

    /// Notifies the UPP of a payment's outcome. A UPP without a webhook polls instead.
    async fn notify_upp(&self, row: EffectId, payload: UppWebhook) -> Result<(), RetryReason> {
        if let Some(webhook) = &self.context.rails.upp_webhooks {
            webhook.notify(payload, self.context.env.clock.real_ms()).await?;
        }
        self.leadership.record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![row] })).await?;
        Ok(())
    }

    /// Reports a dispute or a chargeback to the other province of its order.
    async fn report(&self, row: &EffectRow) -> Result<(), RetryReason> {
        crate::disputes::report(self.context, &row.effect).await?;
        self.leadership
            .record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![row.id] }))
            .await?;
        Ok(())
    }

    async fn capture(&self, id: OrderId, home: ProvinceId) -> Result<(), RetryReason> {
        let query = |state: &State| {
            let order = state.order(id)?;
            // If less was charged than held, capture only the charged amount.
            Some((order.payment, was_reserved(order).then_some(order.amount)))
        };
        let Some((payment, part)) = self.context.replica.read(query) else { return Ok(()) };
        match self.exchange.request().capture(home, payment, part).await? {
            // A payment that is unknown there, or belongs to another province, has nothing to capture.
            Ok(_) | Err(Refusal::PaymentNotFound) => {
                self.record_result(Command::RecordCapture(command::RecordCapture { order: id })).await?;
                Ok(())
            }
            Err(refusal) => Err(RetryReason::Undecided(refusal)),
        }
    }

    async fn reverse(&self, id: OrderId, home: ProvinceId) -> Result<(), RetryReason> {
        let query = |state: &State| {
            let order = state.order(id).filter(|order| order.status == OrderStatus::Reversing)?;
            Some((order.payment, order.reversal()?.0, was_reserved(order) && state.awaits_capture(id)))
        };
        let Some((payment, reversal, needs_capture)) = self.context.replica.read(query) else { return Ok(()) };
        // The home province may have captured the whole hold, and would clear its reversal for that amount.
        if needs_capture {
            Box::pin(self.capture(id, home)).await?;
        }
        let span = tracing::info_span!("reverse", order_id = %id, payment_id = %payment, %home);
        async {
            match self.exchange.request().reverse(home, payment, reversal, id).await? {
                Ok(_) => {
                    self.record_result(Command::RecordReversal(command::RecordReversal { order: id })).await?;
                    Ok(())
                }
                Err(refusal) => Err(RetryReason::Undecided(refusal)),
            }
        }
        .instrument(span)
        .await
    }

    async fn refund(&self, id: OrderId, home: ProvinceId, refund: RefundId, amount: Money) -> Result<(), RetryReason> {
        let query = |state: &State| {
            let order = state.order(id)?;
            Some((order.payment, was_reserved(order) && state.awaits_capture(id)))
        };
        let Some((payment, needs_capture)) = self.context.replica.read(query) else { return Ok(()) };
        // A refund that overtakes the capture makes the home province capture the whole hold, not the part charged.
        if needs_capture {
            Box::pin(self.capture(id, home)).await?;
        }
        let span = tracing::info_span!("refund", order_id = %id, payment_id = %payment, refund_id = %refund, %home);
        async {
            let response = self.exchange.request().refund(home, payment, refund, amount).await?;
            let result = decided(response)?;
            self.record_result(Command::RecordRefund(command::RecordRefund { order: id, refund, result })).await?;
            Ok(())
        }
        .instrument(span)
        .await
    }

    async fn credit(&self, id: TransferId, payee_home: ProvinceId) -> Result<(), RetryReason> {
        let query = |state: &State| state.transfer(id).map(|transfer| (transfer.clone(), state.plan().epoch));
        let Some((transfer, epoch)) = self.context.replica.read(query) else { return Ok(()) };
        let span = tracing::info_span!("transfer", transfer_id = %id, %payee_home);
        async {
            let payer = transfer.payer;
            let payee = transfer.payee;
            let amount = transfer.amount;
            let response = self.exchange.request().credit_transfer(payee_home, id, payer, payee, amount, epoch).await?;
            let result = match response {
                // The payee's province remembers its first decision on a transfer, of any kind. The outcome is
                // undetermined only if that record may have been pruned, or could not be stored.
                Err(refusal) if leaves_credit_open(refusal) => return Err(RetryReason::Undecided(refusal)),
                response => response.map(|_| ()),
            };
            self.record_result(Command::RecordTransferCredit(command::RecordTransferCredit { transfer: id, result }))
                .await?;
            Ok(())
        }
        .instrument(span)
        .await
    }
}

impl Step<'_> {
    async fn credit_award(&self, id: AwardId, home: ProvinceId) -> Result<(), RetryReason> {
        let query = |state: &State| {
            let award = state.award(id)?;
            Some(AwardMessage {
                award_id: id.to_string(),
                order_id: award.order.to_string(),
                msisdn: award.msisdn.to_string(),
                amount_fen: award.net().as_fen(),
                account_kind: award.requested_kind.name().to_owned(),
                epoch: state.plan().epoch,
            })
        };
        let Some(message) = self.context.replica.read(query) else { return Ok(()) };
        let span = tracing::info_span!("award", award_id = %id, %home);
        async {
            let result = match self.exchange.request().credit_award(home, &message).await? {
                // As for transfers, the home province remembers every decision except these. A duplicate of this
                // message that arrives after its upgrade would be accepted.
                Err(refusal) if leaves_credit_open(refusal) => {
                    return Err(RetryReason::Undecided(refusal));
                }
                response => response.map(|_| ()),
            };
            self.record_result(Command::RecordAward(command::RecordAward { award: id, result })).await?;
            Ok(())
        }
        .instrument(span)
        .await
    }
}

/// Returns `true` if the order's SP has charged it from a reservation, possibly in part.
fn was_reserved(order: &mpss_domain::Order) -> bool {
    order.timeline.iter().any(|entry| matches!(entry.event, OrderEvent::Charged(_)))
}

/// Returns `true` if the payee's province has stored no decision, so that a duplicate may have credited, or still may.
const fn leaves_credit_open(refusal: Refusal) -> bool {
    matches!(
        refusal,
        Refusal::RequestTooOld | Refusal::UpgradeInProgress | Refusal::Quarantined | Refusal::QuotaExceeded(_)
    )
}

/// Returns the result if it is final: success or a permanent refusal.
fn decided(response: Result<u64, Refusal>) -> Result<Result<(), Refusal>, RetryReason> {
    match response {
        Ok(_) => Ok(Ok(())),
        Err(refusal) if refusal.is_transient() => Err(RetryReason::Undecided(refusal)),
        Err(refusal) => Ok(Err(refusal)),
    }
}

/// Returns the time at which an unresolved payment is abandoned and reversed.
fn deadline_of(state: &State, order: &Order) -> LogTime {
    let created = order.timeline.first().map_or(LogTime(0), |entry| entry.at);
    created.plus_ms(state.policy().payment_timeout_ms)
}
