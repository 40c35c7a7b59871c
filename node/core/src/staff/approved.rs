//! The result of a request that needed approval.
//!
//! The log stores "waiting" as the response to such a request, and the command runs later, in the checker's log entry. A maker
//! who repeats the request after the approval gets the command's result, for example the id of the new SP.

use mpss_domain::orders::OrderEvent;
use mpss_domain::staff::ActStatus;
use mpss_domain::{ActId, OrderId, Outcome, Reply, State, Verb};

use crate::context::Context;
use crate::request_error::RequestError;

/// Replaces a replayed "waiting" reply by the result of the command if it has been approved since.
pub(crate) async fn resolve(context: &Context, reply: Reply) -> Result<Reply, RequestError> {
    let (Outcome::ActWaits(act), true) = (&reply.outcome, reply.replayed) else { return Ok(reply) };
    let result = |state: &State| result_of(state, *act, reply.index);
    let order = context.replica.read_linearizable(|state| order_of(&state.asked_act(*act)?.verb()?)).await?;
    let result = match order {
        Some(order) => context.replica.read_linearizable_about(order, result).await?,
        None => context.replica.read(result),
    };
    Ok(result.map_or(reply, |(outcome, index)| Reply { outcome, index, replayed: true }))
}

fn order_of(verb: &Verb) -> Option<OrderId> {
    match verb {
        Verb::ReverseOrder(request) => Some(request.order),
        Verb::RefundOrder(request) => Some(request.order),
        Verb::RecordShipment(request) => Some(request.order),
        Verb::RecordDeliveries(request) => request.answers.first().map(|(order, _)| *order),
        _ => None,
    }
}

/// Returns the outcome and its log index. The state records the index of an approval only for orders; other results keep the
/// index of the request.
fn result_of(state: &State, act: ActId, requested_at: u64) -> Option<(Outcome, u64)> {
    let row = state.asked_act(act)?;
    let (ActStatus::Done(_, approved_at), Some(verb)) = (row.status, row.verb()) else { return None };
    if let Some(order) = order_of(&verb) {
        let (_, approval) = state.approvals_of(order).find(|(id, _)| *id == act)?;
        let Verb::RefundOrder(request) = verb else { return Some((Outcome::Order(order), approval.index)) };
        let refund = state.order(order)?.timeline.iter().find_map(|entry| match entry.event {
            OrderEvent::RefundAsked(id, amount) if entry.index == approval.index && amount == request.amount => {
                Some(id)
            }
            _ => None,
        })?;
        return Some((Outcome::Refund(order, refund), approval.index));
    }
    let outcome = match verb {
        Verb::AdmitSp(request) => {
            Outcome::Sp(state.sps().filter(|sp| sp.admitted_at == approved_at && sp.name == request.name).last()?.id)
        }
        Verb::SetSpKey(request) => Outcome::Sp(request.sp),
        Verb::FundPool(request) => Outcome::Pool { sp: request.sp, balance: state.prize_pool(request.sp) },
        // The handler of a group change reads the approval itself.
        Verb::PermitGroupChange(_) => return None,
        _ => Outcome::Done,
    };
    Some((outcome, requested_at))
}
