//! The accounting policy (accounting 1.4, 5.2, 6.3).

use axum::extract::State;
use mpss_domain::accounting::terms::{AccountingPolicy, CustodyAccount};
use mpss_domain::{BusinessDay, Command, Money, State as ProvinceState};
use mpss_http::Problem;
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Terms, values};
use crate::access::{Route, route};
use crate::accounting::rows;
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked(), route!(set, AgreementSet).unmasked()]
}

/// Maximum length of an account number in ISO 20022.
const NUMBER_CHARS_MAX: usize = 34;
/// Maximum age of a CDR file, in ms. The day cut closes it sooner anyway.
const YEAR_MS: u64 = 366 * 86_400_000;

/// CDR file limits, bank working days and clearing limits. Omitted fields keep their values.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AccountingPolicy, example = json!({"records_max": 500, "holidays": ["2027-01-01"]}))]
struct PolicyJson {
    /// Version, which increases with each change. If it is omitted or the current one, the next is used; an older one
    /// is refused.
    version: Option<u64>,
    /// Maximum number of records in a CDR file, 1 to 20000.
    records_max: Option<u32>,
    /// Maximum size of a CDR file in bytes, counting 512 for each record.
    bytes_max: Option<u64>,
    /// Time from its first record after which a CDR file is closed, in ms; 1000 to 31622400000.
    open_ms_max: Option<u64>,
    /// Time without a record after which an empty file is created, in ms; 1000 to 31622400000. With null, only a day
    /// without records gets one.
    #[serde(default, deserialize_with = "values::present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u64>)]
    empty_every_open_ms: Option<Option<u64>>,
    /// Dates from Monday to Friday on which banks do not work.
    holidays: Option<Vec<String>>,
    /// Saturdays and Sundays on which banks work (调休).
    working_days: Option<Vec<String>>,
    /// Unsettled net debt to other provinces above which an alarm is raised; null for none.
    #[serde(default, deserialize_with = "values::present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<i64>)]
    net_debit_cap_fen: Option<Option<i64>>,
    /// Time on the next day after which the national platform nets without the provinces that have not reported.
    #[schema(pattern = "^([01][0-9]|2[0-3]):[0-5][0-9]$", example = "06:00")]
    positions_due: Option<String>,
    /// The account that payouts are made from.
    custody_account: Option<CustodyAccountJson>,
}

/// The custody account, as named in payout files.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CustodyAccount)]
struct CustodyAccountJson {
    /// Account holder.
    name: String,
    /// Name of the bank.
    bank: String,
    /// Account number.
    number: String,
}

impl PolicyJson {
    fn validate(&self, old: &AccountingPolicy) -> Result<AccountingPolicy, Problem> {
        let days = |name, new: &Option<Vec<String>>, old: &[BusinessDay]| match new {
            Some(days) => days.iter().map(|day| rows::day(name, day)).collect::<Result<Vec<_>, _>>(),
            None => Ok(old.to_vec()),
        };
        let version = self.version.filter(|version| *version != old.version).unwrap_or(old.version + 1);
        let positions_due = self.positions_due.as_deref().map(|time| values::minute("positions_due", time));
        let custody_account = self.custody_account.as_ref().map(CustodyAccountJson::validate);
        let empty_every = self.empty_every_open_ms.unwrap_or(old.empty_every_open_ms);
        let new = AccountingPolicy {
            version: field::within("version", version, 0..=field::NUMBER_MAX)?,
            records_max: self.records_max.unwrap_or(old.records_max),
            bytes_max: field::within("bytes_max", self.bytes_max.unwrap_or(old.bytes_max), 0..=field::NUMBER_MAX)?,
            open_ms_max: field::within("open_ms_max", self.open_ms_max.unwrap_or(old.open_ms_max), 0..=YEAR_MS)?,
            empty_every_open_ms: empty_every
                .map(|ms| field::within("empty_every_open_ms", ms, 0..=YEAR_MS))
                .transpose()?,
            holidays: days("holidays", &self.holidays, &old.holidays)?,
            working_days: days("working_days", &self.working_days, &old.working_days)?,
            net_debit_cap: self.net_debit_cap_fen.map_or(old.net_debit_cap, |cap| cap.map(Money::fen)),
            positions_due: positions_due.unwrap_or(Ok(old.positions_due))?,
            custody_account: custody_account.unwrap_or_else(|| Ok(old.custody_account.clone()))?,
        };
        values::check_valid(new.invalid_field()).map(|()| new)
    }
}

impl CustodyAccountJson {
    fn validate(&self) -> Result<CustodyAccount, Problem> {
        let part = |name, value: &str, chars_max| {
            if value.is_empty() { Ok(String::new()) } else { text::text(name, value, chars_max) }
        };
        Ok(CustodyAccount {
            name: part("custody_account.name", &self.name, text::NAME_CHARS_MAX)?,
            bank: part("custody_account.bank", &self.bank, text::NAME_CHARS_MAX)?,
            number: part("custody_account.number", &self.number, NUMBER_CHARS_MAX)?,
        })
    }
}

/// Get the accounting policy.
#[utoipa::path(
    get, path = "/v1/accounting-policy", tag = "accounting", operation_id = "get_accounting_policy",
    responses((status = 200, description = "The active policy of this node's province", body = PolicyJson)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    Terms::Policy.show(&api, &call, |state| Ok(state.accounting_policy().to_json())).await
}

/// Propose a change of the accounting policy.
#[utoipa::path(
    put, path = "/v1/accounting-policy", tag = "accounting", operation_id = "set_accounting_policy",
    request_body = PolicyJson, responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let request: PolicyJson = call.json()?;
    let make = |state: &ProvinceState| {
        Ok(Command::SetAccountingPolicy(Box::new(request.validate(state.accounting_policy())?)))
    };
    Terms::Policy.change(&api, &call, &request, make).await
}
