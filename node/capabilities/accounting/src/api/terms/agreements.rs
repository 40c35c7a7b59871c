//! Agreements with counterparties (accounting 4.1).

use std::collections::BTreeMap;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::fees::channel::ChannelFees;
use mpss_domain::accounting::terms::{Agreement, Period, SettleTerms};
use mpss_domain::{BusinessDay, Command, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{Day, DifferenceClass, Fen, Input, SettlementPeriod};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::{IntoParams, ToSchema};

use super::channel_fees::ChannelFeesJson;
use super::checks::{self, Rate};
use super::{Terms, layouts};
use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, AccountingRead).unmasked(),
        route!(show, AccountingRead).forward_by_counterparty().unmasked(),
        route!(set, AgreementSet).forward_by_counterparty().unmasked(),
    ]
}

/// 2020-01-01: a first agreement also covers the files of past days.
const LONG_AGO: BusinessDay = BusinessDay(18_262);

/// Returns the day from which a change of the agreement with `party` applies by default.
fn first_day(state: &ProvinceState, party: &Counterparty) -> BusinessDay {
    let has_terms =
        state.agreement_on(party, state.open_day()).is_some() || !state.agreement_versions(party).is_empty();
    if has_terms { state.open_day() } else { LONG_AGO }
}

/// The counterparty that a path names.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct CounterpartyPath {
    /// The counterparty, such as bank, bank:NAME, wechat, alipay, ismp, ocs, recharge, upp, upp_accounts, custody,
    /// custody:NAME, sp:ID, agent:NAME or province:CODE; sp:* and agent:* apply to all without their own agreement
    #[param(value_type = mpss_values::Counterparty, example = "bank")]
    pub(super) counterparty: Counterparty,
}

impl CounterpartyPath {
    pub(super) fn of(call: &ApiRequest) -> Result<Self, Problem> {
        Ok(Self { counterparty: field::id("counterparty", call.param("counterparty"))? })
    }
}

/// The agreement with a counterparty. An omitted field keeps the current value, which may be that of `sp:*` or
/// `agent:*`.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Agreement, example = json!({"authority": "theirs", "their_cut": "23:00", "settle": {"delay_days": 1}}))]
struct AgreementJson {
    /// The counterparty; must match the path.
    counterparty: Option<String>,
    /// In responses only: the class whose terms apply, if the counterparty has no agreement of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    inherited_from: Option<String>,
    /// Version, which must increase with each change. Defaults to the next.
    #[schema(minimum = 0)]
    version: Option<u64>,
    /// First day to which it applies. Defaults to today, or to all days if no agreement applies yet.
    valid_from: Option<Input<Day>>,
    /// The side whose books prevail.
    authority: Option<Input<values::Authority>>,
    /// Layout of their files.
    #[schema(example = "canonical")]
    layout: Option<String>,
    /// Time of their day cut, in China time.
    #[schema(pattern = "^([01][0-9]|2[0-3]):[0-5][0-9]$", example = "23:00")]
    their_cut: Option<String>,
    /// Time on the next day at which their file is due; null if they send none.
    #[serde(default, deserialize_with = "mpss_client::present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, pattern = "^([01][0-9]|2[0-3]):[0-5][0-9]$", example = "10:00")]
    file_due: Option<Option<String>>,
    /// Number of later files in which an entry of ours may still appear, 0 to 7.
    #[schema(minimum = 0, maximum = 7)]
    wait_files: Option<u8>,
    /// Amounts that differ by no more than this are matched.
    tolerance_fen: Option<Fen>,
    /// The fee plan of a channel. Without one, the fees in its files are accepted unchecked; null removes it.
    #[serde(default, deserialize_with = "mpss_client::present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<ChannelFeesJson>)]
    channel_fees: Option<Option<ChannelFeesJson>>,
    /// Nothing is posted if a file has over 100 lines and more than this share differs; 0 to 1000000.
    #[schema(minimum = 0, maximum = 1000000)]
    differences_max_ppm: Option<u32>,
    /// False leaves differences unposted even when the authority is theirs.
    park: Option<bool>,
    /// Automatic resolutions, by class of difference.
    auto: Option<BTreeMap<String, String>>,
    /// Largest item that is resolved automatically, in fen.
    auto_max_fen: Option<Fen>,
    /// Amount at or above which an adjustment or a settlement needs approval, in fen.
    approval_from_fen: Option<Fen>,
    /// The exposure limit of a merchant, an agent or a province, in fen; null for that of the accounting policy.
    #[serde(default, deserialize_with = "mpss_client::present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Fen>)]
    exposure_limit_fen: Option<Option<Fen>>,
    /// Largest item that is written off automatically, in fen.
    write_off_auto_fen: Option<Fen>,
    /// Days after which an item in suspense raises an alarm, 0 to 65535.
    #[schema(minimum = 0, maximum = 65535)]
    suspense_days: Option<u16>,
    /// True when the contract pays an SP for a sale that it accepted too late.
    pays_late_acceptance: Option<bool>,
    /// Their name as a payer in the custody statement; empty matches by amount alone.
    payer: Option<String>,
    /// Our merchant number with a channel. A file that names another one is refused; empty accepts any.
    #[schema(pattern = "^[0-9A-Za-z]{0,32}$")]
    merchant_number: Option<String>,
    /// Their legal name on invoices (发票抬头). Not allowed for a class of counterparties.
    invoice_name: Option<String>,
    /// Their taxpayer number (纳税人识别号). Not allowed for a class of counterparties.
    #[schema(pattern = "^[0-9A-Za-z]{0,32}$")]
    tax_id: Option<String>,
    /// Settlement terms.
    settle: Option<SettlementTermsJson>,
}

/// Settlement terms of a counterparty.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SettlementTerms)]
struct SettlementTermsJson {
    /// How often a counterparty is settled.
    period: Option<Input<SettlementPeriod>>,
    /// Last day of a period, as a day of the week (Monday is 1) or of the month. With another `period`, it
    /// defaults to the last.
    #[schema(maximum = 31)]
    day: Option<u8>,
    /// False if only staff draw settlements. By default they are drawn after the day-end close.
    automatic: Option<bool>,
    /// Working days from the end of a period to the payment.
    #[schema(maximum = 366)]
    delay_days: Option<u16>,
    /// Share of an SP's net sales that is withheld as a reserve.
    reserve_ppm: Option<Rate>,
    /// Days after which a withheld amount is released.
    #[schema(maximum = 65535)]
    reserve_days: Option<u16>,
    /// Minimum payout in fen. A smaller amount is carried forward.
    payout_min_fen: Option<Fen>,
    /// Days after which a debt raises an alarm.
    #[schema(maximum = 65535)]
    debt_days: Option<u16>,
}

impl AgreementJson {
    fn validate(&self, state: &ProvinceState, counterparty: Counterparty) -> Result<Agreement, Problem> {
        checks::as_in_path("counterparty", self.counterparty.as_deref(), &counterparty)?;
        let valid_from = field::optional("valid_from", &self.valid_from)?;
        let mut new = state.agreement_draft(&counterparty, valid_from.unwrap_or(first_day(state, &counterparty)));
        new.version = field::within("version", self.version.unwrap_or(new.version), 0..=field::NUMBER_MAX)?;
        if let Some(value) = &self.authority {
            new.authority = field::parse_as::<values::Authority>("authority", value)?;
        }
        if let Some(name) = &self.layout {
            let known = name.parse().ok().filter(|name| layouts::newest(state, *name).is_some());
            new.layout = known.ok_or_else(|| Problem::refused(Refusal::LayoutUnknown).with_field("layout"))?;
        }
        if let Some(time) = &self.their_cut {
            new.their_cut = checks::minute("their_cut", time)?;
        }
        if let Some(time) = &self.file_due {
            new.file_due = time.as_deref().map(|time| checks::minute("file_due", time)).transpose()?;
        }
        if let Some(auto) = &self.auto {
            new.auto.clear();
            for (class, resolution) in auto {
                let class = field::parse_as::<DifferenceClass>("auto", class)?;
                new.auto.push((class, field::parse_as::<values::Resolution>("auto", resolution)?));
            }
        }
        if let Some(fees) = &self.channel_fees {
            let current = new.channel_fees.take().unwrap_or_else(|| ChannelFees::of_ppm(0));
            new.channel_fees = fees.as_ref().map(|fees| fees.validate(current)).transpose()?;
        }
        let new = Agreement {
            wait_files: self.wait_files.unwrap_or(new.wait_files),
            tolerance: self.tolerance_fen.map_or(new.tolerance, Fen::money),
            differences_max_ppm: self.differences_max_ppm.unwrap_or(new.differences_max_ppm),
            park: self.park.unwrap_or(new.park),
            auto_max: self.auto_max_fen.map_or(new.auto_max, Fen::money),
            approval_from: self.approval_from_fen.map_or(new.approval_from, Fen::money),
            write_off_auto: self.write_off_auto_fen.map_or(new.write_off_auto, Fen::money),
            exposure_limit: self.exposure_limit_fen.map_or(new.exposure_limit, |limit| limit.map(Fen::money)),
            suspense_days: self.suspense_days.unwrap_or(new.suspense_days),
            pays_late_acceptance: self.pays_late_acceptance.unwrap_or(new.pays_late_acceptance),
            payer: checks::optional_name("payer", self.payer.as_ref().unwrap_or(&new.payer))?,
            merchant_number: checks::registration_number(
                "merchant_number",
                self.merchant_number.as_ref().unwrap_or(&new.merchant_number),
            )?,
            invoice_name: checks::optional_name(
                "invoice_name",
                self.invoice_name.as_ref().unwrap_or(&new.invoice_name),
            )?,
            tax_id: checks::registration_number("tax_id", self.tax_id.as_ref().unwrap_or(&new.tax_id))?,
            settle: self.settle.as_ref().map_or(Ok(new.settle), |settle| settle.validate(new.settle))?,
            ..new
        };
        checks::check_valid(new.invalid_field()).map(|()| new)
    }
}

impl SettlementTermsJson {
    fn validate(&self, current: SettleTerms) -> Result<SettleTerms, Problem> {
        checks::check_valid(self.day.filter(|day| *day > 31).map(|_| "settle.period"))?;
        let period = match (field::optional("settle.period", &self.period)?, current.period) {
            (None | Some(SettlementPeriod::Weekly), Period::Weekly(day)) => Period::Weekly(self.day.unwrap_or(day)),
            (None | Some(SettlementPeriod::Monthly), Period::Monthly(day)) => Period::Monthly(self.day.unwrap_or(day)),
            (None | Some(SettlementPeriod::Daily), _) => Period::Daily,
            (Some(SettlementPeriod::Weekly), _) => Period::Weekly(self.day.unwrap_or(7)),
            (Some(SettlementPeriod::Monthly), _) => Period::Monthly(self.day.unwrap_or(31)),
        };
        let reserve = self.reserve_ppm.as_ref().map(|rate| rate.ppm("settle.reserve_ppm"));
        Ok(SettleTerms {
            period,
            automatic: self.automatic.unwrap_or(current.automatic),
            delay_days: self.delay_days.unwrap_or(current.delay_days),
            reserve_ppm: reserve.unwrap_or(Ok(current.reserve_ppm))?,
            reserve_days: self.reserve_days.unwrap_or(current.reserve_days),
            payout_min: self.payout_min_fen.map_or(current.payout_min, Fen::money),
            debt_days: self.debt_days.unwrap_or(current.debt_days),
        })
    }
}

/// The agreements of a province.
#[derive(Debug, Serialize, ToSchema)]
struct Agreements {
    /// The newest version of each.
    #[schema(value_type = Vec<AgreementJson>)]
    agreements: Vec<Value>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List the agreements.
#[utoipa::path(
    get, path = "/v1/agreements", tag = "accounting", operation_id = "list_agreements",
    params(
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Rows on the page, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The agreements of this node's province", body = Agreements)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let state = rows::newest(&api).await?;
    let (page, next_cursor) = cursor::sorted_page(&query, state.agreements(), |row| row.counterparty.to_string())?;
    Ok(response::found(&Agreements { agreements: page.into_iter().map(Agreement::to_json).collect(), next_cursor }))
}

/// Get an agreement.
#[utoipa::path(
    get, path = "/v1/agreements/{counterparty}", tag = "accounting", operation_id = "get_agreement", params(CounterpartyPath),
    responses((status = 200, description = "The counterparty's newest approved agreement, or else the terms that it inherits", body = AgreementJson)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let counterparty = CounterpartyPath::of(&call)?.counterparty;
    let read = |state: &ProvinceState| {
        if let Some(own) = state.agreement_versions(&counterparty).last() {
            return Ok(own.to_json());
        }
        let class = state.agreement_on(&counterparty, state.open_day()).ok_or(Refusal::NoAgreement)?;
        let mut terms = state.agreement_draft(&counterparty, state.open_day()).to_json();
        terms["inherited_from"] = class.counterparty.to_string().into();
        Ok(terms)
    };
    Terms::Agreement(counterparty.clone()).show(&api, &call, read).await
}

/// Propose a new version of an agreement.
#[utoipa::path(
    put, path = "/v1/agreements/{counterparty}", tag = "accounting", operation_id = "set_agreement", params(CounterpartyPath),
    request_body = AgreementJson,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (counterparty, request) = (CounterpartyPath::of(&call)?.counterparty, call.json::<AgreementJson>()?);
    let terms = Terms::Agreement(counterparty.clone());
    let make = |state: &ProvinceState| Ok(Command::SetAgreement(Box::new(request.validate(state, counterparty)?)));
    terms.change(&api, &call, &request, make).await
}
