//! The voucher export and its layouts.

use std::sync::Arc;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_core::accounting::ledger::vouchers::{self, Export, Level};
use mpss_domain::command::SetVoucherLayout;
use mpss_domain::{Command, Refusal};
use mpss_formats::voucher::VoucherLayout;
use mpss_http::approval::OperationResult;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use serde_json::json;

use crate::api::terms::layouts::{self, LayoutJson};
use crate::api::{reports, rows};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(export, AccountingRead).unmasked(),
        route!(show_layout, AccountingRead).unmasked(),
        route!(set_layout, AgreementSet).unmasked(),
    ]
}

/// Export vouchers.
///
/// Covers the responding node's province. Amounts are in yuan. Every voucher balances, and the file equals the trial
/// balance of the period.
#[utoipa::path(
    get, path = "/v1/vouchers", tag = "accounting", operation_id = "export_vouchers",
    params(
        ("period" = Option<String>, Query, pattern = "^[0-9]{4}(-[0-9]{2}){0,2}$", description = "A year, month or day, in place of `from` and `to`", example = "2026-11"),
        ("from" = Option<values::Day>, Query, description = "The first day; defaults to `to`", example = "2026-11-23"),
        ("to" = Option<values::Day>, Query, description = "The last day; defaults to today", example = "2026-11-24"),
        ("level" = Option<values::VoucherLevel>, Query, description = "`detail` (default): a voucher for each transaction; `summary`: the totals of each account", example = "summary"),
        ("by" = Option<values::PeriodUnit>, Query, description = "For a summary: one voucher for each `day`, `month` or `year`", example = "day"),
        ("opening" = Option<bool>, Query, description = "Whether to begin with a voucher of the opening balances"),
        ("layout" = Option<String>, Query, pattern = "^[A-Za-z0-9_.-]{1,32}$", description = "A voucher layout, such as `standard` (default), `chinese`, `chinese_gbk` or `beancount`", example = "standard"),
    ),
    responses((status = 200, description = "The voucher file", content((String = "text/csv"), (String = "text/plain")))),
)]
async fn export(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["period", "from", "to", "level", "by", "opening", "layout"])?;
    let (unit, has_opening) = (reports::unit(&query)?, query.flag("opening")?);
    let level = match query.value::<values::VoucherLevel>("level")? {
        None | Some(values::VoucherLevel::Detail) => Level::Detail,
        Some(values::VoucherLevel::Summary) => Level::Summary(unit),
    };
    if level == Level::Detail && unit.is_some() {
        return Err(Problem::field(ErrorCode::ConflictingFields, "by", "requires level=summary"));
    }
    let state = Arc::new(rows::newest(&api).await?);
    let period = reports::period(&query, &state)?;
    let layout = vouchers::layout(&state, query.get("layout").unwrap_or(VoucherLayout::BUILT_IN[0].0))
        .map_err(|refusal| Problem::refused(refusal).with_field("layout"))?;
    let (media_type, extension) = layout.file_type();
    let name = format!("vouchers-{}-{}-{}.{extension}", api.here(), period.from, period.to);
    let parts = vouchers::export(&api.context, state, Export { period, level, has_opening, layout }).await?;
    download::stream(&name, media_type, parts).await
}

/// Get a voucher layout.
#[utoipa::path(
    get, path = "/v1/voucher-layouts/{name}", tag = "accounting", operation_id = "get_voucher_layout",
    params(("name" = String, Path, description = "The layout", pattern = "^[A-Za-z0-9_.-]{1,32}$", example = "chinese")),
    responses((status = 200, description = "Its approved definition", body = LayoutJson)),
)]
async fn show_layout(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (name, state) = (layouts::name(&call)?.to_string(), rows::newest(&api).await?);
    let text = vouchers::layouts(&state).remove(&name).ok_or_else(|| Problem::not_found(Refusal::LayoutUnknown))?;
    Ok(response::found(&json!({ "name": name, "text": text })))
}

/// Propose a voucher layout, or a change of one.
///
/// The body is JSON, or the TOML itself. The built-in voucher layouts show the keys.
#[utoipa::path(
    put, path = "/v1/voucher-layouts/{name}", tag = "accounting", operation_id = "set_voucher_layout",
    params(("name" = String, Path, description = "The layout", pattern = "^[A-Za-z0-9_.-]{1,32}$", example = "our_erp")),
    request_body(content((LayoutJson = "application/json"), (String = "text/plain"))),
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set_layout(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    layouts::propose(&api, &call, |name, text| {
        VoucherLayout::parse(&text)?;
        Ok(Command::SetVoucherLayout(Box::new(SetVoucherLayout { name, text })))
    })
    .await
}
