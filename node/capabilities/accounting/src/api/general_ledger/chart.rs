//! The chart of accounts.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::accounting::general_ledger::ChartAccount;
use mpss_domain::accounting::general_ledger::chart::{CHANGED_ROWS_MAX, SetChart, is_valid_code};
use mpss_domain::{Command, Refusal};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::Input;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked(), route!(set, AgreementSet).unmasked()]
}

/// Rows of the chart of accounts.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ChartOfAccounts {
    /// The rows; at most 200 in one change.
    #[schema(min_items = 1)]
    accounts: Vec<ChartRow>,
}

/// The code and name under which a ledger account is exported.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ChartRow {
    /// An account of the trial balance, or its name up to the colon for all that have no row of their own.
    #[schema(example = "fee_income")]
    account: String,
    /// Its code in the company's books.
    #[schema(pattern = "^[0-9A-Z][0-9A-Z.-]{0,31}$", example = "6021")]
    code: String,
    /// Its name there.
    #[schema(max_length = 64, example = "手续费及佣金收入")]
    name: String,
    /// Class of an account of the general ledger; unchanged if omitted.
    class: Option<Input<values::AccountClass>>,
}

/// Get the chart of accounts.
#[utoipa::path(
    get, path = "/v1/chart-of-accounts", tag = "accounting", operation_id = "get_chart_of_accounts",
    responses((status = 200, description = "All rows, ordered by code", body = ChartOfAccounts)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let chart = rows::newest(&api).await?.chart();
    let accounts = chart.into_iter().map(|ChartAccount { account, code, name, class }| ChartRow {
        account,
        code,
        name,
        class: Some(class.name().into()),
    });
    Ok(response::found(&ChartOfAccounts { accounts: accounts.collect() }))
}

/// Propose a change of the chart of accounts.
///
/// Omitted rows stay as they are. The change applies to all later exports, also of past periods.
#[utoipa::path(
    put, path = "/v1/chart-of-accounts", tag = "accounting", operation_id = "set_chart_of_accounts",
    request_body = ChartOfAccounts,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, request) = (call.key()?, call.json::<ChartOfAccounts>()?);
    let command = validate(&request, &rows::newest(&api).await?)?;
    mpss_api::submit::submit(&api, call.request(key, &request), Command::SetChart(command), None).await
}

fn validate(request: &ChartOfAccounts, state: &mpss_domain::State) -> Result<SetChart, Problem> {
    let mut accounts = Vec::<ChartAccount>::new();
    for row in &request.accounts {
        if accounts.len() == CHANGED_ROWS_MAX || accounts.iter().any(|earlier| earlier.account == row.account) {
            let detail = format!("at most {CHANGED_ROWS_MAX} rows, each for a different account");
            return Err(Problem::refused(Refusal::TermsInvalid).with_field("accounts").with_detail(detail));
        }
        if !is_valid_code(&row.code) {
            return Err(Problem::field(ErrorCode::InvalidId, "code", "1 to 32 digits, capitals, '.' or '-'")
                .in_chinese("请用 1 至 32 位数字、大写字母、“.”或“-”"));
        }
        if !state.is_ledger_account(&row.account) {
            let refusal = Refusal::LedgerAccountUnknown;
            let detail = format!("Row {}: {}", accounts.len() + 1, refusal.message_en());
            return Err(Problem::refused(refusal).with_field("account").with_detail(detail));
        }
        let class = match &row.class {
            Some(class) => field::parse_as::<values::AccountClass>("class", class)?,
            None => state.chart_account(&row.account).class,
        };
        let name = text::text("name", &row.name, text::NAME_CHARS_MAX)?;
        accounts.push(ChartAccount { account: row.account.clone(), code: row.code.clone(), name, class });
    }
    Ok(SetChart { accounts })
}
