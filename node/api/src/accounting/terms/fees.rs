//! Fee plans of SPs (accounting 5.1).

use axum::extract::State;
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee, Tier};
use mpss_domain::products::Application;
use mpss_domain::{Money, SpId, State as ProvinceState, Verb};
use mpss_http::Problem;
use mpss_http::approval::ActTaken;
use mpss_http::validation::field;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use super::Terms;
use super::values::{self, Rate};
use crate::access::{Route, route};
use crate::accounting::rows;
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(show, AccountingRead | SpOwn).forward_by_id::<SpId>().unmasked(),
        route!(set, AgreementMake).forward_by_id::<SpId>().unmasked(),
    ]
}

/// What an SP pays, and with whom it shares.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FeePlan, example = json!({"rules": [{"ppm": 6000, "min_fen": 1}]}))]
struct FeePlanWire {
    /// As in the path.
    #[schema(example = "S20260101120000000-44-00001")]
    sp_id: Option<String>,
    /// First day that it counts for: tomorrow at the earliest, and when not given.
    #[schema(format = Date)]
    valid_from: Option<String>,
    /// The fee of what is refunded is `returned`, as when not given, or `kept`.
    #[schema(example = "returned")]
    refund_fee: Option<String>,
    /// The most special that fits an order is taken: of its product, of its application, of all. Without one there is no fee.
    #[serde(default)]
    rules: Vec<RuleWire>,
    /// Who has how much of what the fee leaves: up to eight SPs, in parts that sum to a million.
    #[serde(default)]
    shares: Vec<ShareWire>,
    /// In the answer to a question: the plan that counts today, or null.
    #[schema(value_type = Option<Object>)]
    in_force: Option<Map<String, Value>>,
    /// In that answer: the plan that begins next, or null.
    #[schema(value_type = Option<Object>)]
    next: Option<Map<String, Value>>,
}

/// The fee of a product, of an application, or of all.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FeeRule)]
struct RuleWire {
    /// The one product that it is for.
    #[schema(example = "G20260101120000000-44-00001")]
    product_id: Option<String>,
    /// The one application that it is for: `bill_payment`, `lottery`, `card_sale`, `shopping`, `pay_per_use` or `ticketing`.
    #[schema(example = "lottery")]
    application: Option<String>,
    /// The rate; not together with tiers.
    ppm: Option<Rate>,
    /// Rates by what the SP has delivered in the calendar month, ascending.
    #[serde(default)]
    tiers: Vec<TierWire>,
    /// Added for each order.
    fixed_fen: Option<i64>,
    /// Least fee of an order.
    min_fen: Option<i64>,
    /// Highest fee of an order.
    max_fen: Option<i64>,
    /// `returned` or `kept`; as the plan says when not given.
    #[schema(example = "kept")]
    refund_fee: Option<String>,
}

/// A rate for the part of a month's sales up to an amount.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FeeTier)]
struct TierWire {
    /// Its end; the last tier has none.
    upto_fen: Option<i64>,
    /// Its rate.
    ppm: Rate,
}

/// An SP's share (分成).
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RevenueShare)]
struct ShareWire {
    /// The SP.
    #[schema(example = "S20260101120000000-44-00001")]
    sp_id: String,
    /// Its part.
    ppm: Rate,
}

fn refund_fee(name: &'static str, word: Option<&str>) -> Result<Option<RefundFee>, Problem> {
    word.map(|word| rows::word(name, word, RefundFee::ALL, RefundFee::name)).transpose()
}

impl FeePlanWire {
    fn understand(&self, state: &ProvinceState, sp: SpId) -> Result<FeePlan, Problem> {
        values::as_in_path("sp_id", self.sp_id.as_deref(), &sp)?;
        let share = |share: &ShareWire| Ok((field::id("shares.sp_id", &share.sp_id)?, share.ppm.ppm("shares.ppm")?));
        let tomorrow = state.open_day().next();
        Ok(FeePlan {
            sp,
            valid_from: self.valid_from.as_deref().map_or(Ok(tomorrow), |day| rows::day("valid_from", day))?,
            refund_fee: refund_fee("refund_fee", self.refund_fee.as_deref())?.unwrap_or(RefundFee::Returned),
            rules: self.rules.iter().map(RuleWire::understand).collect::<Result<_, _>>()?,
            shares: self.shares.iter().map(share).collect::<Result<_, Problem>>()?,
        })
    }
}

impl RuleWire {
    fn understand(&self) -> Result<FeeRule, Problem> {
        let tier =
            |tier: &TierWire| Ok(Tier { upto: tier.upto_fen.map(Money::fen), ppm: tier.ppm.ppm("rules.tiers.ppm")? });
        let application = |word| rows::word("rules.application", word, &Application::ALL, Application::name);
        Ok(FeeRule {
            product: self.product_id.as_deref().map(|id| field::id("rules.product_id", id)).transpose()?,
            application: self.application.as_deref().map(application).transpose()?,
            ppm: self.ppm.as_ref().map_or(Ok(0), |rate| rate.ppm("rules.ppm"))?,
            tiers: self.tiers.iter().map(tier).collect::<Result<_, Problem>>()?,
            fixed: self.fixed_fen.map_or(Money::ZERO, Money::fen),
            min: self.min_fen.map_or(Money::ZERO, Money::fen),
            max: self.max_fen.map(Money::fen),
            refund_fee: refund_fee("rules.refund_fee", self.refund_fee.as_deref())?,
        })
    }
}

/// Get an SP's fee plan.
///
/// The one approved last, without rules when there is none; beside it those of today and of the next change.
#[utoipa::path(
    get, path = "/v1/sps/{id}/fee-plan", tag = "accounting", operation_id = "show_fee_plan",
    params(("id" = String, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The plan", body = FeePlanWire)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let sp = call.id()?;
    let look = |state: &ProvinceState| {
        let (plans, today) = (state.fee_plans(sp), state.open_day());
        let next = plans.iter().map(|plan| plan.valid_from).filter(|day| *day > today).min();
        let on = |day| state.fee_plan_on(sp, day).map(FeePlan::to_json);
        let none = || json!({ "sp_id": sp.to_string(), "rules": [], "shares": [] });
        let mut body = plans.last().map_or_else(none, FeePlan::to_json);
        (body["in_force"], body["next"]) = (on(today).into(), next.and_then(on).into());
        Ok(body)
    };
    Terms::FeePlan(sp).show(&api, &call, look).await
}

/// Propose a fee plan.
#[utoipa::path(
    put, path = "/v1/sps/{id}/fee-plan", tag = "accounting", operation_id = "set_fee_plan", request_body = FeePlanWire,
    params(("id" = String, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Approved; the response to a repeated request", body = ActTaken)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (sp, wire) = (call.id()?, call.json::<FeePlanWire>()?);
    let make = |state: &ProvinceState| Ok(Verb::SetFeePlan(Box::new(wire.understand(state, sp)?)));
    Terms::FeePlan(sp).change(&api, &call, &wire, make).await
}
