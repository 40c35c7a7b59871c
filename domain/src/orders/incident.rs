//! Refunds of the orders of one incident, with one approval. Each order has its own result.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::audit::record::{self, AuditOutcome, AuditRecord};
use crate::base::ids::{OrderId, RefundId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::orders::IncidentResult;
use crate::orders::refund::{RefundOrder, refund_order};
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Approval, Permission, requests};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to refund the orders of one incident. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RefundIncident {
    /// Each order with its amount in fen. The amounts are fixed, so that an approval never returns more than the
    /// checker saw. An order with a zero amount is only reported.
    pub refunds: Vec<(OrderId, Money)>,
    /// The requester's description of the incident; recorded in the journal with each refund.
    pub note: String,
}

impl RefundIncident {
    /// Maximum number of orders in an incident.
    pub const ORDERS_MAX: usize = 500;

    /// Returns the sum of the amounts of the orders that `is_counted` selects, in fen.
    pub(crate) fn total(&self, is_counted: impl Fn(OrderId) -> bool) -> Money {
        let counted = self.refunds.iter().filter(|(order, _)| is_counted(*order));
        counted.map(|(_, amount)| (*amount).clamp(Money::ZERO, Money::REQUEST_MAX)).sum()
    }
}

impl StaffCommand for RefundIncident {
    fn case(&self, state: &State) -> Case {
        let buyers: BTreeSet<_> = self.refunds.iter().filter_map(|(id, _)| Some(state.order(*id)?.msisdn)).collect();
        let total = self.total(|_| true);
        Case::new(Permission::IncidentRefund, "incident")
            .customers(buyers.into_iter().collect())
            .returning(total, &self.note)
            .after(json!({ "amount": total.to_string(), "orders": self.refunds.len() }))
    }
}

impl State {
    /// Checks one order of a [`RefundIncident`] at log time `now`.
    ///
    /// # Errors
    /// Those of [`State::check_refund`]. For a zero amount, the reason why the order has nothing to refund.
    pub fn check_incident_refund(&self, order: OrderId, amount: Money, now: LogTime) -> Result<(), Refusal> {
        if amount == Money::ZERO {
            self.full_refund(order, now)?;
        }
        self.check_refund(order, amount, now)
    }
}

/// Refunds each order that can be refunded, and reports the refusals of the others.
///
/// # Errors
/// In this order: [`Refusal::AmountOutOfRange`] if there is no order, more than [`RefundIncident::ORDERS_MAX`], or an
/// order twice; the refusal of the first order if none can be refunded; [`Refusal::UpgradeInProgress`], which is
/// transient, if the log entry is nearly full.
pub(crate) fn refund_incident(state: &mut State, incident: &RefundIncident) -> Result<Outcome, Refusal> {
    let RefundIncident { refunds, note } = incident;
    let distinct: BTreeSet<OrderId> = refunds.iter().map(|(order, _)| *order).collect();
    if distinct.len() != refunds.len() || !(1..=RefundIncident::ORDERS_MAX).contains(&refunds.len()) {
        return Err(Refusal::AmountOutOfRange);
    }
    let check = |&(order, amount): &(OrderId, Money)| state.check_incident_refund(order, amount, state.now);
    if refunds.iter().all(|refund| check(refund).is_err()) {
        check(&refunds[0])?;
    }
    if !state.entry.has_capacity() {
        return Err(Refusal::UpgradeInProgress);
    }
    let mut results = Vec::with_capacity(refunds.len());
    for &(order, amount) in refunds {
        let command = RefundOrder { order, amount, note: note.clone() };
        let result = IncidentResult { order, amount, refund: refund_one(state, &command) };
        record_result(state, &result, note);
        results.push(result);
    }
    Ok(Outcome::IncidentRefunded(results))
}

fn refund_one(state: &mut State, command: &RefundOrder) -> Result<RefundId, Refusal> {
    state.check_incident_refund(command.order, command.amount, state.now)?;
    if state.entry.is_full() {
        return Err(Refusal::UpgradeInProgress);
    }
    match refund_order(state, command)? {
        Outcome::Refund(_, refund) => Ok(refund),
        other => unreachable!("a refund has the outcome {other:?}"),
    }
}

/// Records an order of an approved incident like a single refund, so that a search of the audit log for the order or
/// the subscriber finds it.
fn record_result(state: &mut State, result: &IncidentResult, note: &str) {
    let (Some(maker), Some((id, checker))) = (state.entry.actor, state.entry.approval) else { return };
    let customer = state.order(result.order).map(|order| order.msisdn);
    let audit_record = AuditRecord {
        checker: Some(checker.to_string()),
        customer,
        after: json!({ "amount": result.amount.to_string() }),
        reason: note.to_owned(),
        ..AuditRecord::new(Permission::OrderRefund, maker).about(result.order).about(id)
    };
    let outcome = result.refund.map_or_else(|refusal| AuditOutcome::Refused(refusal.code()), |_| AuditOutcome::Done);
    record::append(state, audit_record, outcome);
    if result.refund.is_ok() {
        let approval = Approval { maker, checker, index: state.index };
        requests::record_approval(state, (result.order, id), approval, customer);
    }
}
