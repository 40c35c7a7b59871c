//! Delivery status of SMS to subscribers (source §5.4: every account change is notified).

use axum::extract::State;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_client::{SmsDelivery, SmsListResponse, SmsPart, SmsTotals};
use mpss_core::request_error::RequestError;
use mpss_domain::sms::{PartStatus, SmsRecord, SmsStatus};
use mpss_domain::{Effect, EffectId, LogTime, Msisdn, State as ProvinceState};
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::SmsPartStatus;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, SubscriberRead).record(Record::SubscriberInQuery).delegated()]
}

/// The default and maximum number of SMS in a response.
const SMS_DEFAULT: usize = 100;
const SMS_MAX: usize = 500;

fn delivery(state: &ProvinceState, text: &SmsRecord) -> SmsDelivery {
    let message = |part: &mpss_domain::sms::Part| SmsPart {
        message_id: part.message.clone(),
        status: match part.status {
            PartStatus::Waiting => SmsPartStatus::Waiting,
            PartStatus::Submitted(_) => SmsPartStatus::Submitted,
            PartStatus::Accepted(_) => SmsPartStatus::Accepted,
            PartStatus::Delivered => SmsPartStatus::Delivered,
            PartStatus::Failed => SmsPartStatus::Failed,
            PartStatus::Unknown => SmsPartStatus::Unknown,
        },
    };
    SmsDelivery {
        sms_id: format!("{}-{}", state.province(), text.id.0),
        msisdn: text.to.into(),
        status: text.status.into(),
        at: text.at.into(),
        final_at: text.final_at.map(Into::into),
        reason: text.reason.clone(),
        attempts: text.attempts,
        messages: text.parts.iter().map(message).collect(),
    }
}

fn waiting_delivery(state: &ProvinceState, id: EffectId, msisdn: Msisdn, at: LogTime) -> SmsDelivery {
    SmsDelivery {
        sms_id: format!("{}-{}", state.province(), id.0),
        msisdn: msisdn.into(),
        status: values::SmsStatus::Waiting,
        at: at.into(),
        final_at: None,
        reason: None,
        attempts: 0,
        messages: Vec::new(),
    }
}

/// Returns the status of `id` if it is an SMS to `msisdn` that was queued at `since` or later.
fn delivery_to(state: &ProvinceState, msisdn: Msisdn, since: LogTime, id: EffectId) -> Option<SmsDelivery> {
    if let Some(text) = state.sms_record(id) {
        return (text.to == msisdn && text.at >= since).then(|| delivery(state, text));
    }
    let row = state.effect(id)?;
    let is_own = matches!(row.effect, Effect::Sms { to, .. } if to == msisdn) && row.at >= since;
    is_own.then(|| waiting_delivery(state, id, msisdn, row.at))
}

/// Get the delivery status of SMS.
///
/// Returns totals by status, and the newest SMS to one number. Each further page has older ones. While many
/// messages are queued, a page that has a cursor may be short or empty.
#[utoipa::path(
    get, path = "/v1/sms", tag = "operation", operation_id = "list_sms",
    params(
        ("msisdn" = Option<values::PhoneNumber>, Query, description = "List the SMS to this number", example = "18912345678"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of SMS, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "Delivery status", body = SmsListResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn", "cursor", "limit"])?;
    let msisdn = query.get("msisdn").map(|text| field::msisdn("msisdn", text)).transpose()?;
    let limit = query.limit("limit", SMS_DEFAULT, SMS_MAX)?;
    let before = cursor::number_cursor(&query)?.map(EffectId);
    // A province lists the SMS that it has sent itself, also to visitors.
    if let Some(msisdn) = msisdn.filter(|_| api.here().is_national() && call.may_delegate())
        && let Some(home) = api.remote_home(msisdn)?
    {
        return api.forward(&call, home).await;
    }
    // Cloning the state is cheap, and the scan then blocks no other request.
    let state = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    // Only staff see the SMS to a number's former owners.
    let own = msisdn.filter(|_| call.caller.principal().is_none());
    let since = own.map_or(LogTime(0), |msisdn| api.number_history(&call.caller, msisdn).since);
    let mut list = sms_list(&state, msisdn, since, before, limit);
    if call.caller.principal().is_none() || call.is_forwarded() {
        // The totals would show whether an order for another number has caused an SMS.
        list.totals = None;
    }
    Ok(response::found(&list))
}

fn sms_list(
    state: &ProvinceState,
    msisdn: Option<Msisdn>,
    since: LogTime,
    before: Option<EffectId>,
    limit: usize,
) -> SmsListResponse {
    let candidates = msisdn.into_iter().flat_map(|msisdn| {
        let ids = state.sms_candidates(msisdn, before.unwrap_or(EffectId(u64::MAX)));
        ids.map(move |id| (id, delivery_to(state, msisdn, since, id)))
    });
    let (page, next_cursor) =
        cursor::scan_page(candidates, limit, |(_, sms)| sms.is_some(), |(id, _)| id.0.to_string());
    let totals = state.sms_totals();
    SmsListResponse {
        totals: Some(SmsTotals {
            waiting: state.waiting_sms(),
            sending: totals.of(SmsStatus::Sending),
            sent: totals.of(SmsStatus::Sent),
            delivered: totals.of(SmsStatus::Delivered),
            failed: totals.of(SmsStatus::Failed),
            superseded: totals.of(SmsStatus::Superseded),
            unknown: totals.of(SmsStatus::Unknown),
            unmatched_receipts: totals.unmatched,
        }),
        sms: page.into_iter().rev().filter_map(|(_, sms)| sms).collect(),
        next_cursor,
        log_index: state.index(),
    }
}
