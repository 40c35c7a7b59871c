//! The form of a merchant's fees and revenue shares (accounting 5.1).
//!
//! It has the shape of `FeePlan::to_terms_json`. Each rule also has `pricing`, which selects a rate or tiers, and each
//! exception has `scope` in place of its product or its application.

use mpss_domain::accounting::fees::SHARES_MAX;
use mpss_domain::staff::Permission;
use mpss_domain::{Money, ProductId, SpId, State};
use mpss_pages::builder::PageBuilder;
use mpss_pages::form::Fields;
use mpss_pages::labelled::{self, Selectable};
use mpss_pages::lang::Lang;
use mpss_pages::layout::{FormError, per_cent};
use mpss_pages::task::input::{self, Input};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::Application;
use serde_json::{Map, Value, json};

use super::{invalid, read, schedule};
use crate::pages::agreements::next_fee_change;

pub(super) fn task() -> Task {
    let general = rule("general.").into_iter().chain([refund_fee("refund_fee")]);
    let scope = input::choice("scope", "适用于", "Applies to", scopes());
    let own_refund_fee = refund_fee("refund_fee").blank("与基本费率相同", "As for the general fee");
    let exception = [scope].into_iter().chain(rule("")).chain([own_refund_fee]);
    let exceptions = input::rows("exceptions", "单独费率", "Separate fee", exception).optional().hint(
        "为某类业务或某件商品另定费率。商品的费率优先于业务的，两者都优先于基本费率。",
        "For an application or a product. A product's fee precedes its application's, and both precede the general fee.",
    );
    let share = [input::merchant("sp_id"), input::percent("ppm", "分成比例", "Share")];
    let shares = input::rows("shares", "分成方", "Recipient", share).optional().hint(
        "扣除手续费后按比例分配，合计须为 100%，本商户的份额也须列出。不分成则不填。",
        "The amount after fees is divided. The shares, including this merchant's, add up to 100%.",
    );
    let first_day = schedule::inputs(
        "不填则自明日起适用。须在生效日之前完成复核。",
        "If empty, the fees apply from tomorrow. They must be approved before that day.",
    );
    Task::new("set_fee_plan", "修改费率", "Edit fees")
        .subject(input::merchant("id"))
        .edits_state(Permission::AccountingRead, current_fees)
        .reshaped(to_form, to_terms)
        .preface(explain_origin)
        .inputs([input::group("基本费率", "General fee", general), exceptions])
        .inputs([input::advanced("收入分成", "Revenue shares", [shares])])
        .inputs(first_day)
        .finish(write_plan)
}

/// Returns the choice of what a refund does with the fee.
pub(super) fn refund_fee(name: &str) -> Input {
    let options = [("returned", "按比例退还", "Returned pro rata"), ("kept", "不退还", "Not returned")];
    input::choice(name, "退款时的手续费", "Fee on refunds", Options::fixed(options))
}

/// Returns the inputs of a rule whose fields begin with `prefix`.
fn rule(prefix: &str) -> [Input; 4] {
    let name = |field: &str| format!("{prefix}{field}");
    let amount = |field, zh, en| input::yuan(name(field), zh, en).range(0..=Money::REQUEST_MAX.as_fen());
    let tier = [
        input::yuan("upto_fen", "当月销售额不超过", "Sales in the month up to")
            .range(1..=Money::INPUT_MAX.as_fen())
            .blank("不设上限", "No limit"),
        input::percent("ppm", "费率", "Rate"),
    ];
    let tiers = input::rows(name("tiers"), "阶梯", "Tier", tier).at_least(2).hint(
        "按当月累计销售额分段计费。各档金额须逐档递增，最后一档不填金额。",
        "Each part of a month's sales has the rate of its tier. The limits ascend, and the last tier has none.",
    );
    let pricings = [("flat", "固定费率", "One rate"), ("tiered", "阶梯费率", "Tiered rates")];
    [
        input::choice(name("pricing"), "计费方式", "Pricing", Options::fixed(pricings))
            .initial(json!("flat"))
            .when(["flat"], [input::percent(name("ppm"), "费率", "Rate")])
            .when(["tiered"], [tiers]),
        amount("fixed_fen", "每笔固定费用", "Fixed fee per order").blank("不收取", "None"),
        amount("min_fen", "每笔最低", "Minimum fee").blank("不设最低", "No minimum"),
        amount("max_fen", "每笔封顶", "Maximum fee").blank("不封顶", "No maximum"),
    ]
}

/// Returns the applications and the merchant's products.
fn scopes() -> Options {
    fn of_application(lang: Lang, name: &str) -> String {
        lang.t(format!("业务：{name}"), format!("Application: {name}"))
    }
    fn of_product(lang: Lang, title: &str) -> String {
        lang.t(format!("商品：{title}"), format!("Product: {title}"))
    }
    let list = Options::new(|scope| {
        let lang = scope.lang;
        let products = read(scope, |state| {
            let sp: SpId = scope.link.get("id").parse().ok()?;
            let own = state.products().filter(|product| product.terms().sp == sp);
            Some(
                own.map(|product| (product.id.to_string(), of_product(lang, &product.terms().title)))
                    .collect::<Vec<_>>(),
            )
        });
        let applications = Application::options(lang).into_iter();
        let applications = applications.map(|(name, label)| (name.to_owned(), of_application(lang, label)));
        applications.chain(products.unwrap_or_default()).collect()
    });
    list.labelled_by(|scope, value| match labelled::find(scope.lang, value, &[Application::options]) {
        Some(label) => Some(of_application(scope.lang, label)),
        None => read(scope, |state| Some(of_product(scope.lang, &state.product(value.parse().ok()?)?.terms().title))),
    })
}

/// Returns the fees of the link's day, or else of tomorrow, which is the first day that can change.
fn current_fees(state: &State, link: &Fields) -> Option<Value> {
    let sp = state.sp(link.get("id").parse().ok()?)?.id;
    let tomorrow = state.open_day().next();
    let day = schedule::shown_day(link, tomorrow);
    let mut fees = state.fee_plan_draft(sp, day).to_terms_json();
    fees["is_standard"] = (state.fee_plan_on(sp, day).is_none() && state.standard_fee_plan(sp).is_some()).into();
    schedule::mark(&mut fees, day > tomorrow, next_fee_change(state, sp, day));
    Some(fees)
}

fn explain_origin(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let Scope { lang, current, .. } = *scope;
    if current["is_standard"] == true {
        page.note(lang.t(
            "目前按本省标准费率收费，以下为其内容。修改后不再随标准费率变化。",
            "These are the province's standard fees. After a change, the merchant no longer follows them.",
        ));
    }
    if current["exceptions"].as_array().is_some_and(|all| !all.is_empty()) {
        page.note(lang.t(
            "部分业务或商品另有单独费率，不随基本费率变化。如需统一费率，请删除下方的单独费率。",
            "Some applications or products have a separate fee. To give them the general fee, remove it below.",
        ));
    }
    schedule::explain(page, scope, "set_fee_plan", "id");
}

/// Applies `change` to each rule. The approvals page also offers other documents, which have none.
fn with_rules(mut plan: Value, change: fn(&mut Map<String, Value>)) -> Value {
    plan.get_mut("general").and_then(Value::as_object_mut).into_iter().for_each(change);
    let exceptions = plan.get_mut("exceptions").and_then(Value::as_array_mut).into_iter().flatten();
    exceptions.filter_map(Value::as_object_mut).for_each(change);
    plan
}

fn to_form(plan: Value) -> Value {
    with_rules(plan, |rule| {
        let pricing = if rule.contains_key("tiers") { "tiered" } else { "flat" };
        rule.insert("pricing".to_owned(), pricing.into());
        if let Some(scope) = rule.remove("product_id").or_else(|| rule.remove("application")) {
            rule.insert("scope".to_owned(), scope);
        }
    })
}

fn to_terms(plan: Value) -> Value {
    with_rules(plan, |rule| {
        rule.retain(|name, value| name != "pricing" && !value.is_null());
        if let Some(scope) = rule.remove("scope") {
            let is_product = scope.as_str().is_some_and(|id| id.parse::<ProductId>().is_ok());
            rule.insert(if is_product { "product_id" } else { "application" }.to_owned(), scope);
        }
    })
}

/// Says what is allowed if the maximum fee of `rule` is below its minimum.
pub(super) fn cap_fault(lang: Lang, rule: &Value) -> Option<&'static str> {
    let is_below = rule["max_fen"].as_i64()? < rule["min_fen"].as_i64()?;
    is_below.then(|| lang.t("每笔封顶不能低于每笔最低。", "The maximum fee cannot be below the minimum."))
}

/// Returns the field of `rule` that contradicts another, and what is allowed.
fn rule_fault(lang: Lang, rule: &Value) -> Option<(&'static str, &'static str)> {
    let limits: Vec<_> = rule["tiers"].as_array().into_iter().flatten().map(|tier| tier["upto_fen"].as_i64()).collect();
    let are_valid = limits.split_last().is_none_or(|(last, others)| {
        last.is_none() && others.iter().all(Option::is_some) && others.is_sorted_by(|lower, upper| lower < upper)
    });
    if !are_valid {
        let text = lang.t(
            "除最后一档外，各档都须填写金额并逐档递增；最后一档不填金额。",
            "Each tier but the last needs a higher limit than the one before. The last has none.",
        );
        return Some(("tiers", text));
    }
    Some(("max_fen", cap_fault(lang, rule)?))
}

/// Returns the position of the first row that has the same `key` as an earlier one.
fn repeated(rows: &[Value], key: impl Fn(&Value) -> String) -> Option<usize> {
    let mut seen = std::collections::BTreeSet::new();
    rows.iter().position(|row| !seen.insert(key(row)))
}

fn check_exceptions(lang: Lang, exceptions: &[Value]) -> Result<(), FormError> {
    let twice = repeated(exceptions, |rule| format!("{} {}", rule["product_id"], rule["application"]));
    let twice =
        twice.map(|at| (at, lang.t("同一业务或商品只能有一项单独费率。", "An earlier fee applies to the same.")));
    let faulty = || exceptions.iter().enumerate().find_map(|(at, rule)| Some((at, rule_fault(lang, rule)?.1)));
    twice.or_else(faulty).map_or(Ok(()), |(at, text)| {
        let number = at + 1;
        Err(invalid("exceptions", &lang.t(format!("第 {number} 项：{text}"), format!("Fee {number}: {text}"))))
    })
}

fn check_shares(lang: Lang, shares: &[Value]) -> Result<(), FormError> {
    let sum: i128 = shares.iter().filter_map(|share| share["ppm"].as_i64()).map(i128::from).sum();
    let text = if shares.len() > SHARES_MAX || repeated(shares, |share| share["sp_id"].to_string()).is_some() {
        lang.t(
            format!("最多 {SHARES_MAX} 个分成方，且不能重复。"),
            format!("Name at most {SHARES_MAX} merchants, each once."),
        )
    } else if !shares.is_empty() && sum != 1_000_000 {
        let sum = per_cent(sum);
        lang.t(format!("分成比例合计须为 100%，现为 {sum}。"), format!("The shares must add up to 100%, not {sum}."))
    } else {
        return Ok(());
    };
    Err(invalid("shares", &text))
}

/// Checks the fields against each other, and lists the rules as the API takes them.
fn write_plan(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let lang = scope.lang;
    let rows = |name: &str| body[name].as_array().cloned().unwrap_or_default();
    if let Some((field, text)) = rule_fault(lang, &body["general"]) {
        return Err(invalid(&format!("general.{field}"), text));
    }
    let exceptions = rows("exceptions");
    check_exceptions(lang, &exceptions)?;
    check_shares(lang, &rows("shares"))?;
    schedule::complete_day(body, scope)?;
    let earliest = scope.current["valid_from"].as_str().unwrap_or_default();
    if body["valid_from"].as_str().is_some_and(|day| day < earliest) {
        return Err(schedule::too_early(scope, earliest));
    }
    schedule::check_replacement(body, scope)?;
    let general = body["general"].take();
    body["rules"] = [general].into_iter().chain(exceptions).collect();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_and_other_documents_survive_the_form() {
        let plan = json!({
            "general": { "tiers": [{ "upto_fen": 100, "ppm": 6_000 }, { "ppm": 5_000 }] },
            "exceptions": [{ "application": "lottery", "ppm": 0 }, { "product_id": "G20260101120000000-44-00001", "ppm": 1 }],
        });
        for document in [plan, json!("a layout"), json!({ "general": 1 })] {
            assert_eq!(to_terms(to_form(document.clone())), document);
        }
    }

    #[test]
    fn tiers_ascend_and_only_the_last_has_no_limit() {
        let is_valid = |limits: &[Option<i64>]| {
            let tiers: Vec<_> = limits.iter().map(|limit| json!({ "upto_fen": limit })).collect();
            rule_fault(Lang::English, &json!({ "tiers": tiers })).is_none()
        };
        assert!(is_valid(&[]) && is_valid(&[Some(1), Some(2), None]));
        assert!(!is_valid(&[Some(2), Some(2), None]) && !is_valid(&[Some(1), Some(2)]) && !is_valid(&[None, None]));
    }
}
