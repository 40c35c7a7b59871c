//! Fee plans of SPs (accounting 5.1).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee, Tier};
use mpss_domain::{Command, Money, SpId, State as ProvinceState};
use mpss_http::Problem;
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::{Day, Fen, Input, ProductId};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::Terms;
use super::checks::{self, Rate};
use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(show, AccountingRead | SpOwn).forward_by_id::<SpId>().unmasked(),
        route!(set, AgreementSet).forward_by_id::<SpId>().unmasked(),
    ]
}

/// An SP's fees and revenue shares. An omitted field keeps the value of the plan that it replaces, or of the standard
/// fees.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FeePlan, example = json!({"rules": [{"ppm": 6000, "min_fen": 1}]}))]
struct FeePlanJson {
    /// Id of the SP; must match the path.
    sp_id: Option<Input<values::SpId>>,
    /// First day to which it applies. Tomorrow is the earliest and the default.
    valid_from: Option<Input<Day>>,
    /// Treatment of the fee on a refund: `returned` or `kept`.
    refund_fee: Option<Input<values::RefundFee>>,
    /// Fee rules. The most specific match applies: product, then application, then general. Without a match there is no
    /// fee.
    rules: Option<Vec<FeeRuleJson>>,
    /// Shares of the amount after fees: up to eight SPs, whose parts sum to one million; empty for none.
    shares: Option<Vec<ShareJson>>,
    /// In responses only: the plan that applies today, which may be the standard fees, or null.
    #[schema(value_type = Option<Object>)]
    active: Option<Map<String, Value>>,
    /// In responses only: the plan that begins next, or null.
    #[schema(value_type = Option<Object>)]
    next: Option<Map<String, Value>>,
}

/// The fee for a product, for an application, or for all orders.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FeeRule)]
struct FeeRuleJson {
    /// The product to which it applies.
    product_id: Option<Input<ProductId>>,
    /// The application to which it applies.
    application: Option<Input<values::Application>>,
    /// The rate. Cannot be combined with `tiers`.
    ppm: Option<Rate>,
    /// Rates by the SP's delivered sales in the calendar month, ascending.
    #[serde(default)]
    tiers: Vec<FeeTierJson>,
    /// Fixed fee for each order, in fen.
    fixed_fen: Option<Fen>,
    /// Minimum fee for an order, in fen.
    min_fen: Option<Fen>,
    /// Maximum fee for an order, in fen.
    max_fen: Option<Fen>,
    /// What a refund does with the fee of the sale. Defaults to the plan's setting.
    refund_fee: Option<Input<values::RefundFee>>,
}

/// A rate for the part of a month's sales up to an amount.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FeeTier)]
struct FeeTierJson {
    /// Upper limit of the tier, in fen; absent for the last tier.
    upto_fen: Option<Fen>,
    /// Its rate.
    ppm: Rate,
}

/// An SP's share (分成).
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RevenueShare)]
struct ShareJson {
    /// The SP.
    sp_id: Input<values::SpId>,
    /// The SP's part.
    ppm: Rate,
}

fn refund_fee(name: &'static str, value: Option<&str>) -> Result<Option<RefundFee>, Problem> {
    value.map(|value| field::parse_as::<values::RefundFee>(name, value)).transpose()
}

impl FeePlanJson {
    fn validate(&self, state: &ProvinceState, sp: SpId) -> Result<FeePlan, Problem> {
        checks::as_in_path("sp_id", self.sp_id.as_deref(), &sp)?;
        let share = |share: &ShareJson| Ok((field::parse("shares.sp_id", &share.sp_id)?, share.ppm.ppm("shares.ppm")?));
        let tomorrow = state.open_day().next();
        let valid_from = self.valid_from.as_deref().map_or(Ok(tomorrow), |day| rows::day("valid_from", day))?;
        let mut plan = state.fee_plan_draft(sp, valid_from);
        plan.refund_fee = refund_fee("refund_fee", self.refund_fee.as_deref())?.unwrap_or(plan.refund_fee);
        if let Some(rules) = &self.rules {
            plan.rules = rules.iter().map(FeeRuleJson::validate).collect::<Result<_, _>>()?;
        }
        if let Some(shares) = &self.shares {
            plan.shares = shares.iter().map(share).collect::<Result<_, Problem>>()?;
        }
        Ok(plan)
    }
}

impl FeeRuleJson {
    fn validate(&self) -> Result<FeeRule, Problem> {
        let tier = |tier: &FeeTierJson| {
            Ok(Tier { upto: tier.upto_fen.map(Fen::money), ppm: tier.ppm.ppm("rules.tiers.ppm")? })
        };
        let application = |name| field::parse_as::<values::Application>("rules.application", name);
        Ok(FeeRule {
            product: field::optional("rules.product_id", &self.product_id)?,
            application: self.application.as_deref().map(application).transpose()?,
            ppm: self.ppm.as_ref().map_or(Ok(0), |rate| rate.ppm("rules.ppm"))?,
            tiers: self.tiers.iter().map(tier).collect::<Result<_, Problem>>()?,
            fixed: self.fixed_fen.map_or(Money::ZERO, Fen::money),
            min: self.min_fen.map_or(Money::ZERO, Fen::money),
            max: self.max_fen.map(Fen::money),
            refund_fee: refund_fee("rules.refund_fee", self.refund_fee.as_deref())?,
        })
    }
}

/// Get an SP's fee plan.
///
/// Returns the last approved plan, or else the standard fees, with today's plan and the next one.
#[utoipa::path(
    get, path = "/v1/sps/{id}/fee-plan", tag = "accounting", operation_id = "get_fee_plan",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The plan", body = FeePlanJson)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.id()?;
    let read = |state: &ProvinceState| {
        let (plans, today) = (state.fee_plans(sp), state.open_day());
        let next = state.scheduled_fee_days(sp, today).pop_first();
        let on = |day| state.fee_plan_on(sp, day).map(FeePlan::to_json);
        let standard = || state.fee_plan_draft(sp, today.next()).to_json();
        let mut body = plans.last().map_or_else(standard, FeePlan::to_json);
        let active = on(today).or_else(|| state.standard_fee_plan(sp).as_ref().map(FeePlan::to_json));
        (body["active"], body["next"]) = (active.into(), next.and_then(on).into());
        Ok(body)
    };
    Terms::FeePlan(sp).show(&api, &call, read).await
}

/// Propose a fee plan.
#[utoipa::path(
    put, path = "/v1/sps/{id}/fee-plan", tag = "accounting", operation_id = "set_fee_plan", request_body = FeePlanJson,
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (sp, request) = (call.id()?, call.json::<FeePlanJson>()?);
    let make = |state: &ProvinceState| Ok(Command::SetFeePlan(Box::new(request.validate(state, sp)?)));
    Terms::FeePlan(sp).change(&api, &call, &request, make).await
}
