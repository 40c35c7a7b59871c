//! One attempt of a call to an external system: mark it as sent, send it or query it once, and record the result.
//!
//! ```text
//!  due ─▶ BeginCalls ─▶ sent: the gateway sends it              ─▶ RecordCalls
//!                   └─▶ querying: the gateway queries its outcome ─▶ RecordCalls
//!                   └─▶ superseded, abandoned, not due: nothing
//! ```
//!
//! A call is logged as sent before transmission, so that the next leader knows that it may have taken effect.

use mpss_domain::command;
use mpss_domain::rails::call::{Answer, CallAnswer, Phase, Subject};
use mpss_domain::{CallId, RailName, Reply, State, Verb};
use mpss_gateways::rail::RailRequest;

use super::steps::{Again, Step};
use crate::actors::leadership::{LeadershipTerm, NotRecorded};
use crate::actors::tasks::Task;
use crate::context::Context;

impl Step<'_> {
    /// Makes one attempt of a call.
    ///
    /// # Errors
    /// Fails if the attempt could not be recorded. The current or next leader retries.
    pub(super) async fn call(&self, id: CallId) -> Result<(), Again> {
        let begun = self.leadership.record(Verb::BeginCalls(command::BeginCalls { calls: vec![id] })).await?;
        let query = |state: &State| {
            let call = state.call(id)?.clone();
            let pin = match call.subject {
                Subject::Recharge(top_up) => state.recharge(top_up).map(|row| row.pin.clone()),
                _ => None,
            };
            Some(RailRequest { call, pin })
        };
        let Some(request) = self.leadership.after(&begun, query).await? else { return Ok(()) };
        let is_query = match request.call.phase {
            Phase::Sent => false,
            Phase::Asking => true,
            _ => return Ok(()),
        };
        let rail = request.call.rail;
        let answer = match self.context.rails.of(rail) {
            Some(gateway) if is_query => gateway.ask(&request).await,
            Some(gateway) => gateway.send(&request).await,
            None => Answer::NotSent,
        };
        tracing::debug!(call = %id, step = request.call.step.name(), ?answer, "received the response to a call");
        let result = match &answer {
            Answer::Approved { .. } | Answer::Worth { .. } | Answer::Settled { .. } => "approved",
            Answer::Declined(_) => "declined",
            Answer::NotSent => "not_sent",
            Answer::NoAnswer => "no_answer",
            Answer::NeverSeen => "never_seen",
        };
        let what = if is_query { "ask" } else { request.call.step.name() };
        metrics::counter!("mpss_calls_total", "rail" => rail.name(), "what" => what, "result" => result).increment(1);
        record_answer(self.leadership, CallAnswer { call: id, answer }).await?;
        Ok(())
    }
}

/// Records the response to a call.
async fn record_answer(leadership: &LeadershipTerm, answer: CallAnswer) -> Result<Reply, NotRecorded> {
    leadership.record(Verb::RecordCalls(command::RecordCalls { answers: vec![answer] })).await
}

/// Spawns tasks that record responses to calls that were already abandoned. Such responses do not revive the call.
pub(super) fn hear_late_answers(context: &Context, leadership: &LeadershipTerm) -> Vec<Task> {
    // The two bank rails share one gateway.
    let gateways = [RailName::Communication, RailName::BankRealTime].map(|rail| context.rails.of(rail));
    let spawn_receiver = |gateway: std::sync::Arc<dyn mpss_gateways::rail::RailGateway>| {
        let leadership = leadership.clone();
        let work = async move {
            loop {
                let late = gateway.late().await;
                let call = late.call;
                if let Err(error) = record_answer(&leadership, late).await {
                    tracing::debug!(%call, %error, "cannot record a late response");
                }
            }
        };
        Task::start(&context.seams, "late responses", Box::pin(work))
    };
    gateways.into_iter().flatten().map(spawn_receiver).collect()
}
