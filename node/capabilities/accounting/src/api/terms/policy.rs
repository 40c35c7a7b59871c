//! The accounting policy (accounting 1.4, 5.2, 6.3).

use std::collections::BTreeMap;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{AccountingPolicyDocument, CustodyAccountDocument};
use mpss_domain::accounting::terms::{AccountingPolicy, CustodyAccount};
use mpss_domain::{BankName, BusinessDay, Command, State as ProvinceState};
use mpss_http::Problem;
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_values::{Day, Fen, Input};

use super::{Terms, checks};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked(), route!(set, AgreementSet).unmasked()]
}

/// Maximum length of an account number in ISO 20022.
const NUMBER_CHARS_MAX: usize = 34;
/// Maximum age of a CDR file, in ms. The day cut closes it sooner anyway.
const YEAR_MS: u64 = 366 * 86_400_000;

fn validate_policy(input: &AccountingPolicyDocument, old: &AccountingPolicy) -> Result<AccountingPolicy, Problem> {
    let days = |name, new: &Option<Vec<Input<Day>>>, old: &[BusinessDay]| match new {
        Some(days) => days.iter().map(|day| field::parse(name, day)).collect::<Result<Vec<_>, _>>(),
        None => Ok(old.to_vec()),
    };
    let version = input.version.filter(|version| *version != old.version).unwrap_or(old.version + 1);
    let positions_due = input.positions_due.as_deref().map(|time| checks::minute("positions_due", time));
    let custody_account = input.custody_account.as_ref().map(validate_custody_account);
    let additional = input.additional_custody_accounts.as_ref().map(validate_additional_accounts);
    let empty_every = input.empty_every_open_ms.unwrap_or(old.empty_every_open_ms);
    let new = AccountingPolicy {
        version: field::within("version", version, 0..=field::NUMBER_MAX)?,
        records_max: input.records_max.unwrap_or(old.records_max),
        bytes_max: field::within("bytes_max", input.bytes_max.unwrap_or(old.bytes_max), 0..=field::NUMBER_MAX)?,
        open_ms_max: field::within("open_ms_max", input.open_ms_max.unwrap_or(old.open_ms_max), 0..=YEAR_MS)?,
        empty_every_open_ms: empty_every.map(|ms| field::within("empty_every_open_ms", ms, 0..=YEAR_MS)).transpose()?,
        holidays: days("holidays", &input.holidays, &old.holidays)?,
        working_days: days("working_days", &input.working_days, &old.working_days)?,
        sp_exposure_limit: input.sp_exposure_limit_fen.map_or(old.sp_exposure_limit, Fen::money),
        agent_exposure_days: input.agent_exposure_days.unwrap_or(old.agent_exposure_days),
        province_exposure_limit: input.province_exposure_limit_fen.map_or(old.province_exposure_limit, Fen::money),
        positions_due: positions_due.unwrap_or(Ok(old.positions_due))?,
        custody_account: custody_account.unwrap_or_else(|| Ok(old.custody_account.clone()))?,
        additional_custody_accounts: additional.unwrap_or_else(|| Ok(old.additional_custody_accounts.clone()))?,
        vat_ppm: input.vat_ppm.unwrap_or(old.vat_ppm),
        accrue_vat: input.accrue_vat.unwrap_or(old.accrue_vat),
        close_year: input.close_year.unwrap_or(old.close_year),
        invoice_name: checks::optional_name("invoice_name", input.invoice_name.as_ref().unwrap_or(&old.invoice_name))?,
        tax_id: checks::registration_number("tax_id", input.tax_id.as_ref().unwrap_or(&old.tax_id))?,
    };
    checks::check_valid(new.invalid_field()).map(|()| new)
}

fn validate_additional_accounts(
    input: &BTreeMap<String, CustodyAccountDocument>,
) -> Result<Vec<(BankName, CustodyAccount)>, Problem> {
    let mut accounts = Vec::new();
    for (name, account) in input {
        let name = name.parse::<BankName>().ok();
        checks::check_valid(name.is_none().then_some("additional_custody_accounts"))?;
        accounts.extend(name.zip(Some(validate_custody_account(account)?)));
    }
    Ok(accounts)
}

fn validate_custody_account(input: &CustodyAccountDocument) -> Result<CustodyAccount, Problem> {
    let part = |name, value: &str, chars_max| {
        if value.is_empty() { Ok(String::new()) } else { text::text(name, value, chars_max) }
    };
    Ok(CustodyAccount {
        name: part("custody_account.name", &input.name, text::NAME_CHARS_MAX)?,
        bank: part("custody_account.bank", &input.bank, text::NAME_CHARS_MAX)?,
        number: part("custody_account.number", &input.number, NUMBER_CHARS_MAX)?,
    })
}

/// Get the accounting policy.
#[utoipa::path(
    get, path = "/v1/accounting-policy", tag = "accounting", operation_id = "get_accounting_policy",
    responses((status = 200, description = "The active policy of this node's province", body = AccountingPolicyDocument)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    Terms::Policy.show(&api, &call, |state| Ok(state.accounting_policy().to_json())).await
}

/// Propose a change of the accounting policy.
#[utoipa::path(
    put, path = "/v1/accounting-policy", tag = "accounting", operation_id = "set_accounting_policy",
    request_body = AccountingPolicyDocument, responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let request: AccountingPolicyDocument = call.json()?;
    let make = |state: &ProvinceState| {
        Ok(Command::SetAccountingPolicy(Box::new(validate_policy(&request, state.accounting_policy())?)))
    };
    Terms::Policy.change(&api, &call, &request, make).await
}
