//! An SP's event feed, readable from any event number at any node.
//!
//! ```text
//!  GET ?after=N ─▶ events after N? ─no─▶ wait as long as `Prefer: wait` allows ─▶ none
//!                       │yes
//!                       ▼
//!                   this node's journal store, after waiting for it to catch up
//! ```

use std::time::Duration;

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::compliance::merchants::MerchantNotice;
use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::orders::OrderEvent;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::support::disputes::DisputeEvent;
use mpss_domain::{JournalRecord, OrderStatus, Refusal, SpId};
use mpss_http::prefer::preference_applied;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{Day, SpEventKind, Timestamp, Yuan};
use serde::Serialize;
use utoipa::ToSchema;

use super::number;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(list, Credential::Sp)]
}

/// The maximum number of events in a response.
const EVENTS_MAX: usize = 1_000;
/// The default number of events in a response.
const EVENTS_DEFAULT: usize = 100;

/// Events of an SP.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpEvents)]
pub(crate) struct SpEventsResponse {
    /// The events after `after`, in order. Their numbers have no gaps, except for `lost_events` and after a restore of
    /// the province.
    events: Vec<SpEventInfo>,
    /// The number of the SP's last event.
    #[schema(example = 4711)]
    last_number: u64,
    /// Number of lost events that this page skips; absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    lost_events: Option<u64>,
}

/// One event.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpEvent)]
pub(crate) struct SpEventInfo {
    /// The event's sequence number.
    #[schema(example = 4711)]
    number: u64,
    /// Time of the event.
    at: Timestamp,
    /// What has happened. `reserved`, `declined` and `expired` concern only orders that need confirmation. After
    /// `cancelled`, do not deliver, or revoke the delivery; after `reversed`, the money has been returned.
    /// `work_order_question` waits for an answer. After `payout_returned`, the bank account must be corrected.
    kind: SpEventKind,
    /// The order or bet. Present in every kind except `payout_returned` and those of work orders and the SP itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    order_id: Option<values::OrderId>,
    /// For events of orders and disputes: the SP's own number for the order (商户订单号), if it gave one.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<values::OrderReference>,
    /// With `payout_returned`: the settlement.
    #[serde(skip_serializing_if = "Option::is_none")]
    settlement_id: Option<values::SettlementId>,
    /// With `cancelled` and `declined`: the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "delivery_timed_out")]
    reason: Option<&'static str>,
    /// With `cancelled`: true if the order had been delivered.
    #[serde(skip_serializing_if = "Option::is_none")]
    was_delivered: Option<bool>,
    /// With `refunded`, `refund_held` and `refund_declined`: the refund.
    #[serde(skip_serializing_if = "Option::is_none")]
    refund_id: Option<values::RefundId>,
    /// With `refunded` and `payout_returned`: the amount in yuan. For a dispute, the amount claimed at its opening, and
    /// afterwards the amount awarded. `deliver` has none: get the order for its product, quantity and amount.
    #[serde(skip_serializing_if = "Option::is_none")]
    amount: Option<Yuan>,
    /// For award events, the award.
    #[serde(skip_serializing_if = "Option::is_none")]
    award_id: Option<values::AwardId>,
    /// For dispute events, the dispute.
    #[serde(skip_serializing_if = "Option::is_none")]
    dispute_id: Option<values::DisputeId>,
    /// For work order events, the work order.
    #[serde(skip_serializing_if = "Option::is_none")]
    work_order_id: Option<values::WorkOrderId>,
    /// With `licence_expiring`: the last valid day. With `licence_expired`: the day of the suspension.
    #[serde(skip_serializing_if = "Option::is_none")]
    renew_by: Option<Day>,
    /// The log index of the event.
    log_index: u64,
}

impl SpEventInfo {
    fn of(record: &JournalRecord) -> Option<Self> {
        let JournalBody::SpEventPublished { number, event, ref reference, .. } = record.body else { return None };
        let (order, award) = match event {
            SpEvent::Order { order, .. } | SpEvent::Dispute { order, .. } => (Some(order), None),
            SpEvent::Award { order, award, .. } => (Some(order), Some(award)),
            SpEvent::PayoutReturned { .. } | SpEvent::WorkOrder { .. } | SpEvent::Notice(_) => (None, None),
        };
        let mut body = Self {
            number,
            at: record.at.into(),
            kind: kind_of(&event)?,
            order_id: order.map(Into::into),
            reference: reference.as_deref().map(|reference| (*reference).into()),
            settlement_id: None,
            reason: None,
            was_delivered: None,
            refund_id: None,
            amount: None,
            award_id: award.map(Into::into),
            dispute_id: None,
            work_order_id: None,
            renew_by: None,
            log_index: record.position.index(),
        };
        match event {
            SpEvent::PayoutReturned { settlement, amount } => {
                (body.settlement_id, body.amount) = (Some(settlement.into()), Some(Yuan(amount)));
            }
            SpEvent::Dispute { dispute, amount, .. } => {
                (body.dispute_id, body.amount) = (Some(dispute.into()), Some(Yuan(amount)));
            }
            SpEvent::WorkOrder { work_order, .. } => body.work_order_id = Some(work_order.into()),
            SpEvent::Notice(MerchantNotice::LicenceExpiring(_, day) | MerchantNotice::LicenceExpired(_, day)) => {
                body.renew_by = Some(day.into());
            }
            SpEvent::Notice(_) | SpEvent::Award { .. } => {}
            SpEvent::Order { event, before, .. } => match event {
                OrderEvent::ReversalRequested(_, reason) => {
                    body.reason = Some(reason.name());
                    body.was_delivered = Some(before == OrderStatus::Delivered);
                }
                OrderEvent::Refunded(refund, amount) => {
                    (body.refund_id, body.amount) = (Some(refund.into()), Some(Yuan(amount)));
                }
                OrderEvent::RefundHeld(refund) | OrderEvent::RefundDeclined(refund, _) => {
                    body.refund_id = Some(refund.into())
                }
                OrderEvent::Declined(refusal) if refusal != Refusal::ConfirmationExpired => {
                    body.reason = Some(refusal.code())
                }
                _ => {}
            },
        }
        Some(body)
    }
}

/// Read the SP's event feed.
///
/// Returns the events after a given number, at any node of the SP's province. With `Prefer: wait=N` the request waits
/// up to N seconds for the next event. Signed.
#[utoipa::path(
    get, path = "/v1/sp/events", tag = "sp", operation_id = "sp_read_events",
    params(
        ("after" = Option<u64>, Query, minimum = 0, maximum = 9223372036854775807_u64, description = "Return events after this number, 0 to 9223372036854775807; default 0"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 1000, description = "Maximum number of events, 1 to 1000; default 100"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for the next event", example = "wait=30"),
    ),
    responses((status = 200, description = "Events", body = SpEventsResponse)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let query = call.query(&["after", "limit"])?;
    let after = number("after", query.get("after"))?;
    let limit = query.limit("limit", EVENTS_DEFAULT, EVENTS_MAX)?;
    let (wait, _slots) = call.begin_wait(&api).unzip();
    // The journal counts events without the numbers that a restore has skipped.
    let skipped = || api.context.replica.read(|state| state.skipped_sp_events(sp));
    let after = skipped().ordinal(after);
    let last = last_event(&api, sp, after, wait.unwrap_or_default()).await;
    let skipped = skipped();
    let last_number = skipped.number(last);
    if after > last {
        return Err(Problem::field(ErrorCode::InvalidCursor, "after", format!("the last event is {last_number}")));
    }
    let page = mpss_core::streams::read(&api.context, sp.bits(), after, limit, last).await?;
    let events = page.records.iter().filter_map(SpEventInfo::of);
    let events = events.map(|event| SpEventInfo { number: skipped.number(event.number), ..event }).collect();
    let mut response =
        response::found(&SpEventsResponse { events, last_number, lost_events: (page.lost > 0).then_some(page.lost) });
    if let Some(wait) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}

/// Returns the number of the SP's last event, waiting up to `wait` for one after `after`. The state is at least as
/// new as the one used to check the signature.
async fn last_event(api: &ApiParts, sp: SpId, after: u64, wait: Duration) -> u64 {
    let newer =
        move |state: &mpss_domain::State| Some(state.last_sp_event(sp)).filter(|last| *last != after || wait.is_zero());
    api.context.replica.wait_for(wait, newer).await.unwrap_or(after)
}

/// Returns the kind of `event`, or `None` for an event of an order that the feed never has.
fn kind_of(event: &SpEvent) -> Option<SpEventKind> {
    Some(match event {
        SpEvent::PayoutReturned { .. } => SpEventKind::PayoutReturned,
        SpEvent::WorkOrder { needs_answer: true, .. } => SpEventKind::WorkOrderQuestion,
        SpEvent::WorkOrder { needs_answer: false, .. } => SpEventKind::WorkOrderMessage,
        SpEvent::Notice(notice) => notice.into(),
        SpEvent::Dispute { event, .. } => match event {
            DisputeEvent::Opened => SpEventKind::DisputeOpened,
            DisputeEvent::Answered => SpEventKind::DisputeAnswered,
            DisputeEvent::Commented => SpEventKind::DisputeCommented,
            DisputeEvent::Unanswered => SpEventKind::DisputeUnanswered,
            DisputeEvent::Decided => SpEventKind::DisputeDecided,
            DisputeEvent::Appealed => SpEventKind::DisputeAppealed,
            DisputeEvent::RefundFailed => SpEventKind::DisputeRefundFailed,
            DisputeEvent::Closed => SpEventKind::DisputeClosed,
        },
        SpEvent::Award { status, .. } => match status {
            AwardStatus::AwaitingApproval => SpEventKind::AwardAwaitingApproval,
            AwardStatus::Crediting => SpEventKind::AwardCrediting,
            AwardStatus::Accepted => SpEventKind::AwardAccepted,
            AwardStatus::Rejected => SpEventKind::AwardRejected,
            AwardStatus::Returned(..) => SpEventKind::AwardReturned,
        },
        SpEvent::Order { event, .. } => match event {
            OrderEvent::DeliveryRequested => SpEventKind::Deliver,
            OrderEvent::ReversalRequested(..) => SpEventKind::Cancelled,
            OrderEvent::Declined(Refusal::ConfirmationExpired) => SpEventKind::Expired,
            OrderEvent::Declined(..) => SpEventKind::Declined,
            OrderEvent::Reserved => SpEventKind::Reserved,
            OrderEvent::Delivered => SpEventKind::Delivered,
            OrderEvent::Reversed => SpEventKind::Reversed,
            OrderEvent::Refunded(..) => SpEventKind::Refunded,
            OrderEvent::RefundHeld(..) => SpEventKind::RefundHeld,
            OrderEvent::RefundDeclined(..) => SpEventKind::RefundDeclined,
            OrderEvent::CardsRevealed => SpEventKind::CardsRevealed,
            OrderEvent::TicketChecked(..) => SpEventKind::TicketChecked,
            OrderEvent::Received => SpEventKind::Received,
            OrderEvent::Created
            | OrderEvent::PaymentRequested
            | OrderEvent::Paid
            | OrderEvent::RefundRequested(..)
            | OrderEvent::LateAcceptance
            | OrderEvent::LatePayment
            | OrderEvent::Shipped
            | OrderEvent::ConfirmationRequested
            | OrderEvent::Charged(..) => return None,
        },
    })
}
