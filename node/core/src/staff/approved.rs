//! The result of a request that needed approval.
//!
//! The log stores "waiting" as the response to such a request, and the command runs later, in the checker's log entry.
//! A maker who repeats the request after the approval gets the command's result, for example the id of the new SP.

use mpss_domain::orders::OrderEvent;
use mpss_domain::staff::ApprovalStatus;
use mpss_domain::{ApprovalId, Command, OrderId, Outcome, Reply, State};

use crate::context::Context;
use crate::request_error::RequestError;

/// Replaces a replayed "waiting" reply by the result of the command if it has been approved since.
pub(crate) async fn resolve(context: &Context, reply: Reply) -> Result<Reply, RequestError> {
    let (Outcome::ApprovalPending(approval), true) = (&reply.outcome, reply.replayed) else { return Ok(reply) };
    let result = |state: &State| result_of(state, *approval, reply.index);
    let order =
        context.replica.read_linearizable(|state| order_of(&state.approval_request(*approval)?.command()?)).await?;
    let result = match order {
        Some(order) => context.replica.read_linearizable_with_cold(order, result).await?,
        None => context.replica.read(result),
    };
    Ok(result.map_or(reply, |(outcome, index)| Reply { outcome, index, replayed: true }))
}

fn order_of(command: &Command) -> Option<OrderId> {
    match command {
        Command::ReverseOrder(request) => Some(request.order),
        Command::RefundOrder(request) => Some(request.order),
        Command::RecordShipment(request) => Some(request.order),
        Command::RecordDeliveries(request) => request.responses.first().map(|(order, _)| *order),
        _ => None,
    }
}

/// Returns the outcome and its log index. The state records the index of an approval only for orders; other results
/// keep the index of the request.
fn result_of(state: &State, approval_id: ApprovalId, requested_at: u64) -> Option<(Outcome, u64)> {
    let row = state.approval_request(approval_id)?;
    let (ApprovalStatus::Approved(_, approved_at), Some(command)) = (row.status, row.command()) else { return None };
    if let Some(order) = order_of(&command) {
        let (_, approval) = state.approvals_of(order).find(|(id, _)| *id == approval_id)?;
        let Command::RefundOrder(request) = command else { return Some((Outcome::Order(order), approval.index)) };
        let refund = state.order(order)?.timeline.iter().find_map(|entry| match entry.event {
            OrderEvent::RefundRequested(id, amount) if entry.index == approval.index && amount == request.amount => {
                Some(id)
            }
            _ => None,
        })?;
        return Some((Outcome::Refund(order, refund), approval.index));
    }
    let outcome = match command {
        Command::AdmitSp(request) => {
            Outcome::Sp(state.sps().filter(|sp| sp.admitted_at == approved_at && sp.name == request.name).last()?.id)
        }
        Command::SetSpKey(request) => Outcome::Sp(request.sp),
        Command::FundPool(request) => Outcome::Pool { sp: request.sp, balance: state.prize_pool(request.sp) },
        // The handler of a group change reads the approval itself.
        Command::PermitGroupChange(_) => return None,
        _ => Outcome::Done,
    };
    Some((outcome, requested_at))
}
