//! Records the responses of SPs to delivery requests (source §6.3.1 steps 3 and 4). Cards from the
//! vault are delivered without an SP.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::OrderId;
use crate::orders::{self, OrderEvent, OrderStatus, ReversalReason, reversal};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Records responses of SPs to delivery requests. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordDeliveries {
    /// Each order, with `true` if the SP accepted it.
    pub responses: Vec<(OrderId, bool)>,
}

impl StaffCommand for RecordDeliveries {
    fn case(&self, state: &State) -> Case {
        match self.responses[..] {
            [(order, delivered)] => {
                let case = Case::of_order(state, Permission::OrderSettleDelivery, order);
                // A refusal reverses the order, even one that is paid only after the request was made.
                let is_open = |status: OrderStatus| {
                    use OrderStatus::{AwaitingConfirmation, Created, Delivering, Paid, Paying, Reserved};
                    matches!(status, Created | AwaitingConfirmation | Reserved | Paying | Paid | Delivering)
                };
                match state.order(order).filter(|row| !delivered && is_open(row.status)) {
                    Some(row) => Case { returned: row.amount, ..case }
                        .after(json!({ "amount": row.amount.to_string(), "delivered": false })),
                    None => case.after(json!({ "delivered": delivered })),
                }
            }
            // Staff record one delivery at a time; no role has this permission.
            _ => Case::new(Permission::PartnerCall, "deliveries"),
        }
    }
}

/// Marks accepted orders as delivered and reverses refused ones. Idempotent; orders that are unknown or await no
/// response are skipped. If the entry fills up, the remaining orders keep their delivery effects, which are retried.
pub(crate) fn record_deliveries(state: &mut State, RecordDeliveries { responses }: &RecordDeliveries) -> Outcome {
    let responses = if is_planted(Mutant::DigestByMapOrder) { &mutant_in_map_order(responses) } else { responses };
    for &(id, accepted) in responses {
        if !state.entry.has_capacity() {
            break;
        }
        let Some(order) = state.order(id) else { continue };
        match (order.status, accepted) {
            (OrderStatus::Delivering, true) => orders::progress::change_order(state, id, orders::paid::delivered),
            (OrderStatus::Delivering, false) => reversal::begin_reversal(state, id, ReversalReason::SpRefused),
            (OrderStatus::Reversing | OrderStatus::Reversed, true) => {
                let known = |event: &OrderEvent| matches!(event, OrderEvent::Delivered | OrderEvent::LateAcceptance);
                if !order.timeline.iter().any(|entry| known(&entry.event)) {
                    orders::progress::change_order(state, id, |state, order| {
                        orders::progress::order_event(state, order, OrderEvent::LateAcceptance)
                    });
                }
            }
            _ => {}
        }
    }
    Outcome::Done
}

#[expect(clippy::disallowed_types, reason = "this is the mutant's bug")]
fn mutant_in_map_order(responses: &[(OrderId, bool)]) -> Vec<(OrderId, bool)> {
    responses.iter().copied().collect::<std::collections::HashMap<_, _>>().into_iter().collect()
}
