//! `POST /peer/v1/audit-checkpoints`: this province witnesses another province's audit log.

use axum::Json;
use axum::extract::State;
use axum::response::IntoResponse;
use hex::FromHex;
use mpss_core::caller::{CallerRequest, Who};
use mpss_core::request_error::{RequestError, accepted};
use mpss_core::staff::checkpoints::{WitnessAnswer, WitnessMessage};
use mpss_domain::command::WitnessTree;
use mpss_domain::{Outcome, Refusal, Verb};
use mpss_http::{EdgeCode, Problem};
use mpss_secrets::checkpoint::{AuditKey, Head};

use super::{HandlerResult, Message, PeerState};

pub(super) async fn cosign(State(PeerState { context, .. }): State<PeerState>, message: Message) -> HandlerResult {
    let request: WitnessMessage = message.read()?;
    let invalid = |field| Problem::edge(EdgeCode::InvalidValue).blaming(field);
    let (head, _) = Head::of_note(&request.checkpoint).ok_or_else(|| invalid("checkpoint"))?;
    let leaves =
        request.leaves.iter().map(FromHex::from_hex).collect::<Result<_, _>>().map_err(|_| invalid("leaves"))?;
    // Witnessing requires a client certificate, and a province never witnesses its own log.
    if message.caller.who != Who::Province(Some(head.province)) || head.province == context.province {
        return Err(EdgeCode::NotYourProvince.into());
    }
    let key = AuditKey::of(&context.settings)
        .ok_or_else(|| Problem::detailed(EdgeCode::Unavailable, "audit.key is not set"))?;
    let command = WitnessTree { province: head.province, after: request.after, leaves, head: (head.size, head.root) };
    let reply =
        context.propose(&CallerRequest::without_id(message.caller), Verb::WitnessTree(Box::new(command))).await?;
    if reply.outcome == Outcome::Refused(Refusal::AnotherHistory) {
        metrics::counter!("mpss_audit_histories_refused_total", "of" => head.province.to_string()).increment(1);
        tracing::error!(alarm = "audit_not_witnessed", of = %head.province, head.size, "a province's audit log has diverged");
    }
    let known = context.replica.read_at(accepted(reply)?.index, |state| state.witnessed_tree(head.province)).await;
    let known = Head::of(head.province, &known.map_err(RequestError::from)?);
    let cosignature = (known == head).then(|| key.sign(&head));
    Ok(Json(WitnessAnswer { size: known.size, cosignature, key: key.public.to_string() }).into_response())
}
