//! The alarms of accounting (accounting 8.2).

use axum::extract::State;
use mpss_core::accounting::alarms::holding;
use mpss_core::request_error::RequestError;
use mpss_http::response;
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, AccountingRead).unmasked()]
}

/// The alarms that hold now.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AccountingAlarms)]
struct AlarmsBody {
    /// By cause, the oldest first; at most a hundred of one cause.
    alarms: Vec<AlarmBody>,
}

/// Something that the finance desk has to look at.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AccountingAlarm)]
struct AlarmBody {
    /// Its cause, such as `file_missing`.
    #[schema(example = "file_missing")]
    code: &'static str,
    /// Ids, names and figures of what it concerns.
    #[schema(example = "bank 2026-11-23")]
    about: String,
    /// Since when it holds.
    #[schema(format = DateTime)]
    since: String,
}

/// List the alarms of accounting.
///
/// Those of the province, and those about the disk of the node that is asked.
#[utoipa::path(
    get, path = "/v1/accounting/alarms", tag = "accounting", operation_id = "list_accounting_alarms",
    responses((status = 200, description = "The alarms that hold now", body = AlarmsBody)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    api.context.replica.read_linearizable(|_| ()).await.map_err(RequestError::from)?;
    let alarms = holding(&api.context).into_iter();
    let alarms =
        alarms.map(|alarm| AlarmBody { code: alarm.code.name(), about: alarm.about, since: alarm.since.to_string() });
    Ok(response::found(&AlarmsBody { alarms: alarms.collect() }))
}
