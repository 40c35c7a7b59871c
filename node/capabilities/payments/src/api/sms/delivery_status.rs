//! Delivery status of SMS to subscribers (source §5.4: every account change is notified).

use std::collections::BTreeMap;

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

/// Get the delivery status of SMS.
///
/// Returns totals by status, and the newest SMS to one number. Each further page has older ones.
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
    let mut waiting = 0;
    let mut messages: BTreeMap<EffectId, SmsDelivery> = BTreeMap::new();
    if let Some(msisdn) = msisdn {
        let records = state.sms_records_of(msisdn).filter(|text| text.at >= since);
        messages.extend(records.map(|text| (text.id, delivery(state, text))));
    }
    for row in state.effects_from(EffectId(0)) {
        let Effect::Sms { to, .. } = row.effect else { continue };
        if state.sms_record(row.id).is_some() {
            continue;
        }
        waiting += 1;
        if msisdn == Some(to) && row.at >= since {
            messages.insert(row.id, waiting_delivery(state, row.id, to, row.at));
        }
    }
    let older = messages.into_iter().rev().filter(|(id, _)| before.is_none_or(|before| *id < before));
    let (page, next_cursor) = cursor::take_page(older, limit, |(id, _)| id.0.to_string());
    let totals = state.sms_totals();
    SmsListResponse {
        totals: Some(SmsTotals {
            waiting,
            sending: totals.of(SmsStatus::Sending),
            sent: totals.of(SmsStatus::Sent),
            delivered: totals.of(SmsStatus::Delivered),
            failed: totals.of(SmsStatus::Failed),
            superseded: totals.of(SmsStatus::Superseded),
            unknown: totals.of(SmsStatus::Unknown),
            unmatched_receipts: totals.unmatched,
        }),
        sms: page.into_iter().rev().map(|(_, sms)| sms).collect(),
        next_cursor,
        log_index: state.index(),
    }
}
