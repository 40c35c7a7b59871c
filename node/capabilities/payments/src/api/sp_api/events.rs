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
use mpss_core::amount::Yuan;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::compliance::merchants::MerchantNotice;
use mpss_domain::orders::OrderEvent;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AwardId, JournalRecord, LogTime, OrderId, OrderStatus, RefundId, Refusal, SpId};
use mpss_http::prefer::{preference_applied, requested_wait};
use mpss_http::validation::field::AsString;
use mpss_http::{ErrorCode, Problem, response};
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
    #[schema(value_type = String, format = DateTime)]
    at: AsString<LogTime>,
    /// For an order that needs confirmation: `reserved`, `declined` or `expired`. For any order: `deliver`,
    /// `delivered`, `cancelled` (do not deliver, or revoke the delivery), `reversed` (the money has been returned),
    /// `refunded`, `refund_held`, `refund_declined`, `cards_revealed`, `ticket_checked` or `received`. For an award:
    /// `award_awaiting_approval`, `award_crediting`, `award_accepted`, `award_rejected` or `award_returned`.
    /// For a dispute: `dispute_opened`, `dispute_unanswered`, `dispute_decided`, `dispute_appealed` or `dispute_closed`.
    /// For a work order: `work_order_question` if it waits for an answer, otherwise `work_order_message`.
    /// For the SP itself: `licence_expiring`, `licence_expired`, `licence_suspended`, `licence_resumed` or
    /// `grade_changed`.
    /// `payout_returned` means that the bank returned a payout and the account must be corrected.
    #[schema(example = "deliver")]
    kind: String,
    /// The order or bet. Present in every kind except `payout_returned` and those of work orders and the SP itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "O20260101120000000-44-00001")]
    order_id: Option<AsString<OrderId>>,
    /// With `payout_returned`: the settlement.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "N20260101120000000-44-00001")]
    settlement_id: Option<AsString<mpss_domain::SettlementId>>,
    /// With `cancelled` and `declined`: the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "delivery_timed_out")]
    reason: Option<&'static str>,
    /// With `cancelled`: true if the order had been delivered.
    #[serde(skip_serializing_if = "Option::is_none")]
    was_delivered: Option<bool>,
    /// With `refunded`, `refund_held` and `refund_declined`: the refund.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "R20260101120000000-44-00001")]
    refund_id: Option<AsString<RefundId>>,
    /// With `refunded` and `payout_returned`: the amount in yuan. For a dispute, the amount claimed at its opening, and
    /// afterwards the amount awarded.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "2.00")]
    amount: Option<Yuan>,
    /// For award events, the award.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "W20260101120000000-44-00001")]
    award_id: Option<AsString<AwardId>>,
    /// For dispute events, the dispute.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "E20260101120000000-44-00001")]
    dispute_id: Option<AsString<mpss_domain::DisputeId>>,
    /// For work order events, the work order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "K20260101120000000-44-00001")]
    work_order_id: Option<AsString<mpss_domain::WorkOrderId>>,
    /// With `licence_expiring`: the last valid day. With `licence_expired`: the day of the suspension.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = Date, example = "2027-12-31")]
    renew_by: Option<String>,
    /// The log index of the event.
    log_index: u64,
}

impl SpEventInfo {
    fn of(record: &JournalRecord) -> Option<Self> {
        let JournalBody::SpEventPublished { number, event, .. } = record.body else { return None };
        let (order, award) = match event {
            SpEvent::Order { order, .. } | SpEvent::Dispute { order, .. } => (Some(order), None),
            SpEvent::Award { order, award, .. } => (Some(order), Some(award)),
            SpEvent::PayoutReturned { .. } | SpEvent::WorkOrder { .. } | SpEvent::Notice(_) => (None, None),
        };
        let mut body = Self {
            number,
            at: AsString(record.at),
            kind: String::new(),
            order_id: order.map(AsString),
            settlement_id: None,
            reason: None,
            was_delivered: None,
            refund_id: None,
            amount: None,
            award_id: award.map(AsString),
            dispute_id: None,
            work_order_id: None,
            renew_by: None,
            log_index: record.position.index(),
        };
        body.kind = match event {
            SpEvent::PayoutReturned { settlement, amount } => {
                (body.settlement_id, body.amount) = (Some(AsString(settlement)), Some(Yuan(amount)));
                "payout_returned".to_owned()
            }
            SpEvent::Dispute { dispute, event, amount, .. } => {
                (body.dispute_id, body.amount) = (Some(AsString(dispute)), Some(Yuan(amount)));
                format!("dispute_{}", event.name())
            }
            SpEvent::WorkOrder { work_order, needs_answer } => {
                body.work_order_id = Some(AsString(work_order));
                format!("work_order_{}", if needs_answer { "question" } else { "message" })
            }
            SpEvent::Notice(notice) => {
                if let MerchantNotice::LicenceExpiring(_, day) | MerchantNotice::LicenceExpired(_, day) = notice {
                    body.renew_by = Some(day.to_string());
                }
                notice.name().to_owned()
            }
            SpEvent::Award { status, .. } => format!("award_{}", status.name()),
            SpEvent::Order { event, before, .. } => match event {
                OrderEvent::DeliveryRequested => "deliver".to_owned(),
                OrderEvent::ReversalRequested(_, reason) => {
                    body.reason = Some(reason.name());
                    body.was_delivered = Some(before == OrderStatus::Delivered);
                    "cancelled".to_owned()
                }
                OrderEvent::Refunded(refund, amount) => {
                    (body.refund_id, body.amount) = (Some(AsString(refund)), Some(Yuan(amount)));
                    event.name().to_owned()
                }
                OrderEvent::RefundHeld(refund) | OrderEvent::RefundDeclined(refund, _) => {
                    body.refund_id = Some(AsString(refund));
                    event.name().to_owned()
                }
                OrderEvent::Declined(Refusal::ConfirmationExpired) => "expired".to_owned(),
                OrderEvent::Declined(refusal) => {
                    body.reason = Some(refusal.code());
                    event.name().to_owned()
                }
                other => other.name().to_owned(),
            },
        };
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
        ("after" = Option<u64>, Query, description = "Return events after this number, 0 to 9223372036854775807; default 0"),
        ("limit" = Option<u32>, Query, description = "Maximum number of events, 1 to 1000; default 100"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for the next event", example = "wait=30"),
    ),
    responses((status = 200, description = "Events", body = SpEventsResponse)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let query = call.query(&["after", "limit"])?;
    let after = number("after", query.get("after"))?;
    let limit = query.limit("limit", EVENTS_DEFAULT, EVENTS_MAX)?;
    let wait = requested_wait(call.headers());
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
    let replica = &api.context.replica;
    let last = || replica.read(|state| state.last_sp_event(sp));
    let now = last();
    if now != after || wait.is_zero() {
        return now;
    }
    // `Prefer: wait` is optional, so respond immediately if too many requests are waiting.
    let Some(_slot) = api.waits.try_acquire() else { return now };
    let mut changes = replica.watch();
    let mut timeout = api.context.env.clock.sleep(wait);
    loop {
        changes.borrow_and_update();
        let now = last();
        if now != after {
            return now;
        }
        tokio::select! {
            biased;
            changed = changes.changed() => if changed.is_err() { return now },
            () = &mut timeout => return now,
        }
    }
}
