//! Delivery status of SMS to subscribers (source §5.4: every account change is notified).

use axum::extract::State;
use mpss_api_types::{SmsDelivery, SmsListResponse, SmsPart, SmsTotals};
use mpss_core::request_error::RequestError;
use mpss_domain::sms::{PartStatus, SmsStatus, Text};
use mpss_domain::{Effect, EffectId, LogTime, Msisdn, State as ProvinceState};
use mpss_http::response;
use mpss_http::validation::field;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, SubscriberLook)]
}

/// The default and maximum number of SMS in a response.
const TEXTS_USUAL: usize = 100;
const TEXTS_MAX: usize = 500;

fn delivery(state: &ProvinceState, text: &Text) -> SmsDelivery {
    let message = |part: &mpss_domain::sms::Part| SmsPart {
        message_id: part.message.clone(),
        status: match part.status {
            PartStatus::Waiting => "waiting",
            PartStatus::Asked(_) => "asked",
            PartStatus::Taken(_) => "taken",
            PartStatus::Delivered => "delivered",
            PartStatus::Failed => "failed",
            PartStatus::Unknown => "unknown",
        }
        .to_owned(),
    };
    SmsDelivery {
        text_id: format!("{}-{}", state.province(), text.id.0),
        msisdn: text.to.to_string(),
        status: text.fate.name().to_owned(),
        at: text.at.to_string(),
        final_at: text.final_at.as_ref().map(ToString::to_string),
        reason: text.why.clone(),
        tries: text.tries,
        messages: text.parts.iter().map(message).collect(),
    }
}

fn waiting_delivery(state: &ProvinceState, id: EffectId, msisdn: Msisdn, at: LogTime) -> SmsDelivery {
    SmsDelivery {
        text_id: format!("{}-{}", state.province(), id.0),
        msisdn: msisdn.to_string(),
        status: "waiting".to_owned(),
        at: at.to_string(),
        final_at: None,
        reason: None,
        tries: 0,
        messages: Vec::new(),
    }
}

/// Get the delivery status of SMS.
///
/// Returns totals by status, and the newest SMS to one number.
#[utoipa::path(
    get, path = "/v1/texts", tag = "operation", operation_id = "show_texts",
    params(
        ("msisdn" = Option<String>, Query, description = "List the SMS to this number", example = "18912345678"),
        ("limit" = Option<u32>, Query, description = "Maximum number of SMS, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "Delivery status", body = SmsListResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let query = call.query(&["msisdn", "limit"])?;
    let msisdn = query.get("msisdn").map(|text| field::msisdn("msisdn", text)).transpose()?;
    let limit = query.limit("limit", TEXTS_USUAL, TEXTS_MAX)?;
    // Cloning the state is cheap, and the scan then blocks no other request.
    let state = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    Ok(response::found(&texts(&state, msisdn, limit)))
}

fn texts(state: &ProvinceState, msisdn: Option<Msisdn>, limit: usize) -> SmsListResponse {
    let mut waiting = 0;
    let mut texts: Vec<SmsDelivery> = Vec::new();
    if let Some(msisdn) = msisdn {
        texts.extend(state.texts_of(msisdn).map(|text| delivery(state, text)));
    }
    for row in state.effects_from(EffectId(0)) {
        let Effect::Sms { to, .. } = row.effect else { continue };
        if state.text(row.id).is_some() {
            continue;
        }
        waiting += 1;
        if msisdn == Some(to) {
            texts.push(waiting_delivery(state, row.id, to, row.at));
        }
    }
    texts.drain(..texts.len().saturating_sub(limit));
    let totals = state.text_totals();
    SmsListResponse {
        totals: SmsTotals {
            waiting,
            sending: totals.of(SmsStatus::Sending),
            sent: totals.of(SmsStatus::Sent),
            delivered: totals.of(SmsStatus::Delivered),
            failed: totals.of(SmsStatus::Failed),
            superseded: totals.of(SmsStatus::Superseded),
            unknown: totals.of(SmsStatus::Unknown),
            unmatched_receipts: totals.unmatched,
        },
        texts,
        log_index: state.index(),
    }
}
