//! One attempt of a call to an external system: mark it as sent, send it or query it once, and record the result.
//!
//! ```text
//!  due ─▶ BeginCalls ─▶ sent: the gateway sends it              ─▶ RecordCalls
//!                   └─▶ querying: the gateway queries its outcome ─▶ RecordCalls
//!                   └─▶ superseded, abandoned, not due: nothing
//! ```
//!
//! A call is logged as sent before transmission, so that the next leader knows that it may have taken effect. A credit
//! also waits until the backup has that mark, so that a restored group knows it too.

use std::sync::Arc;

use mpss_domain::rails::call::{CallReport, CallResult, Phase, Subject};
use mpss_domain::{CallId, EffectId, PaymentId, RailName, State};
use mpss_gateways::rail::{CorporateAccount, RailRequest, Sale};
use mpss_runtime::Supervised;
use mpss_traces::{Attribute, Operation, Span, in_span};
use ractor::ActorCell;

use super::call_resources::CallResources;
use super::steps::{RetryReason, Step};
use crate::actors::leadership::RecordError;
use crate::context::Context;

impl Step<'_> {
    /// Makes one attempt of a call.
    ///
    /// # Errors
    /// Fails if the attempt could not be recorded. The current or next leader retries.
    pub(super) async fn call(&self, row: EffectId, id: CallId, rail: RailName) -> Result<(), RetryReason> {
        // The call's timeout starts when it is marked as sent, so it must not wait after that.
        let place = self.calls.enter_window(rail).await;
        if self.context.replica.read(|state| state.effect(row).is_none()) {
            return Ok(());
        }
        let begun = self.calls.beginnings.record(id).await?;
        let query = |state: &State| {
            // Beginning an attempt replaces the row. If it remains, the phase is that of an earlier attempt.
            if state.effect(row).is_some() {
                return None;
            }
            let call = state.call(id)?.clone();
            let pin = match call.subject {
                Subject::Recharge(top_up) => state.recharge(top_up).map(|row| row.pin.clone()),
                _ => None,
            };
            let corporate = state.mandate_of_call(&call).map(|customer| {
                let (holder, mandate) = (customer.name.clone(), customer.mandate.clone());
                Box::new(CorporateAccount { holder, mandate, cipher: self.context.pins.clone() })
            });
            let covered = match call.subject {
                Subject::BillCredit((period, number)) => {
                    state.bill_decision(period, number).map(|bill| bill.funding.total())
                }
                _ => None,
            };
            let sale = call.subject.payment().filter(|_| rail == RailName::Ocs).and_then(|id| sale_of(state, id));
            Some(RailRequest { call, pin, corporate, covered, sale })
        };
        let Some(request) = self.leadership.after(&begun, query).await? else { return Ok(()) };
        let is_query = match request.call.phase {
            Phase::Sent => false,
            Phase::Querying => true,
            _ => return Ok(()),
        };
        // A former leader's command is forwarded to its successor, which may have begun the same attempt.
        if !self.leadership.is_current() {
            return Err(RecordError::TermEnded.into());
        }
        let operation = if is_query { "query" } else { request.call.step.name() };
        let may_send = self.may_send(&request).await;
        let span = Span::child(Operation::RailCall(rail, operation));
        let response = match self.context.rails.of(rail) {
            Some(gateway) if is_query => in_span(span.as_ref(), gateway.query(&request)).await,
            Some(gateway) if may_send => in_span(span.as_ref(), gateway.send(&request)).await,
            _ => CallResult::NotSent,
        };
        drop(place);
        let response = match response {
            CallResult::NotSent if request.call.is_sent_once() => CallResult::Deferred { attempt: request.call.sent },
            response => response,
        };
        tracing::debug!(call = %id, step = request.call.step.name(), ?response, "received the response to a call");
        let result = match &response {
            CallResult::Approved { .. }
            | CallResult::CardValue { .. }
            | CallResult::Settled { .. }
            | CallResult::Granted { .. } => "approved",
            CallResult::Declined(_) | CallResult::GrantRejected { .. } => "declined",
            CallResult::Inconclusive => "inconclusive",
            CallResult::NotSent | CallResult::Deferred { .. } => "not_sent",
            CallResult::NoResponse => "no_response",
            CallResult::NotFound => "never_seen",
        };
        let is_answered =
            !matches!(response, CallResult::NotSent | CallResult::Deferred { .. } | CallResult::NoResponse);
        // A slow backup is no failure of the provider.
        if may_send {
            self.context.alarms.count_call(crate::alarms::sampler::link_of(rail), is_answered);
        }
        if let Some(span) = span {
            span.set(if is_answered { Attribute::Result(result) } else { Attribute::Error(result) });
        }
        metrics::counter!("mpss_calls_total", "rail" => rail.to_string(), "operation" => operation, "result" => result)
            .increment(1);
        self.calls.results.record(CallReport { call: id, result: response }).await?;
        Ok(())
    }

    /// Returns `false` for a credit if the backup does not get its first mark as sent within half of the call's timeout.
    /// A restored group would take that call for unsent, and could decline it and return its money.
    async fn may_send(&self, request: &RailRequest) -> bool {
        let call = &request.call;
        // The step has waited for the marks of earlier attempts. A deferral withdraws them.
        let is_first = call.sent == 1 || call.is_sent_once();
        if !call.step.is_credit() || !is_first {
            return true;
        }
        tokio::select! {
            biased;
            () = self.context.replica.wait_for_backup() => true,
            () = self.context.env.clock.sleep(request.timeout() / 2) => false,
        }
    }
}

fn sale_of(state: &State, id: PaymentId) -> Option<Sale> {
    let payment = state.payment(id)?;
    Some(match payment.order.and_then(|order| state.order(order)) {
        Some(order) => Sale::Here { sp: order.sp, product: order.product.id },
        None => Sale::Elsewhere { serving: payment.serving, title: state.rail_payment(id)?.title.clone() },
    })
}

/// Spawns tasks that record responses to calls that were already abandoned. Such responses do not revive the call.
pub(super) fn record_late_responses(
    context: &Context,
    calls: &Arc<CallResources>,
    owner: &ActorCell,
) -> Vec<Supervised> {
    // The two rails of a bank share one gateway.
    let named = context.rails.named_banks.keys().copied().map(RailName::NamedBankRealTime);
    let rails = [RailName::Ocs, RailName::Communication, RailName::BankRealTime].into_iter().chain(named);
    let spawn_receiver = |gateway: Arc<dyn mpss_gateways::rail::RailGateway>| {
        let calls = Arc::clone(calls);
        let work = async move {
            loop {
                let late = gateway.late().await;
                let call = late.call;
                if let Err(error) = calls.results.record(late).await {
                    tracing::debug!(%call, %error, "cannot record a late response");
                }
            }
        };
        context.env.supervisor.helper("late responses", owner.clone(), work)
    };
    rails.filter_map(|rail| context.rails.of(rail)).map(spawn_receiver).collect()
}
