//! The addition, change and removal of one member.

use futures::FutureExt as _;
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, Money, Month, Msisdn};
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::layout::FormError;
use mpss_pages::routes::COMPANY;
use mpss_pages::task::input::{Input, choice, hidden, phone, rows, yuan};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::{CoverageKind, FeeItem, MemberConsent};
use serde_json::{Value, json};

use super::payers::payer;
use super::{is_staff, of_customer, read_customer};
use crate::pages::labels;

pub(super) fn tasks() -> Vec<Task> {
    vec![
        add(),
        of_member("set_member", "修改代付规则", "Change the rule")
            .intro(
                "新规则自本月话费起取代现行规则，成员将收到短信通知。由“全额”改为其他规则会减少代付，超出部分由成员自付。",
                "The rule replaces the current one from this month's bill, and the member is told by SMS. Another rule may cover less than the whole bill, and the member pays the rest.",
            )
            .preface(|page, scope| add_member(page, scope, current_rule(scope)))
            .edits_from("/v1/corporate-customers/{id}/members/{msisdn}", current_terms)
            .inputs([payer("payer_id"), rule(), since()])
            .done("代付规则已保存。", "The member's rule was saved."),
        of_member("remove_member", "移除成员", "Remove member")
            .warning(
                "自本月起的话费由成员自付，上月话费仍按原规则代付。成员将收到短信通知。",
                "The member pays from this month's bill on, and is told by SMS. Last month's bill is still covered.",
            )
            .submit("确认移除", "Remove member")
            .done("成员已移除。", "The member was removed."),
    ]
}

fn add() -> Task {
    let signed = Options::fixed([(MemberConsent::Signed.name(), "机主已签署同意书", "The owner has signed")]);
    let consent = choice("consent", "成员确认方式", "Member's consent", signed)
        .blank("短信确认", "By SMS")
        .hint("签署同意书的，请将原件交复核人查验。", "The checker must see the signed form.")
        .shown_if(is_staff);
    let number = phone("msisdn", "手机号码", "Mobile number").hint("须为本省号码。", "A number of this province.");
    of_customer("set_member", "添加成员", "Add member")
        .named("add_member")
        .intro(
            "机主在 30 天内回复短信确认后，自本月话费起代付。彩票、购卡和充值等消费一律不代付。",
            "Once the owner agrees by SMS within 30 days, the rule applies from this month's bill. Lottery, cards and top-ups are never covered.",
        )
        .replaces_nothing()
        .inputs([number, payer("payer_id"), rule(), since(), consent])
        .finish(|body, scope| check_new(scope, body["msisdn"].as_str().unwrap_or_default()))
        // A new member would be on the last page of the whole list, so the user gets its own page.
        .sends(|request, submission| {
            async move {
                let number = submission.body["msisdn"].clone();
                let mut response = submission.send(request).await?;
                if request.principal.as_deref().is_some_and(|user| user.corporate.is_some()) {
                    response["msisdn"] = number;
                }
                Ok(response)
            }
            .boxed()
        })
        .then(|response| Some(format!("{COMPANY}/members/{}", response["msisdn"].as_str()?)))
        .done("已添加，并已向机主发送确认短信。", "The number was added, and its owner is invited by SMS.")
}

/// Refuses a number that is a member already, because the request would replace a rule that the user has not seen.
fn check_new(scope: &Scope<'_>, number: &str) -> Result<(), FormError> {
    let known = read_customer(scope, Permission::MemberRead, |state, customer| {
        state.coverage_by(customer.id, BilledNumber::Mobile(Msisdn::parse_lenient(number)?)).map(drop)
    });
    let text = scope.lang.t(
        "该号码已是成员。请在“成员”中搜索该号码，再修改代付规则。",
        "This number is a member already. Search for it under Members, and change its rule there.",
    );
    known.map_or(Ok(()), |()| Err(FormError::new("msisdn", text, ErrorCode::DuplicateField.code())))
}

/// Starts a task about the member of the link. Staff see its number masked.
fn of_member(operation: &'static str, zh: &str, en: &str) -> Task {
    of_customer(operation, zh, en).inputs([hidden("msisdn")]).preface(|page, scope| add_member(page, scope, None))
}

fn add_member(page: &mut PageBuilder<'_>, scope: &Scope<'_>, rule: Option<String>) {
    let number = Msisdn::parse_lenient(scope.link.get("msisdn"));
    let shown = number.map(|number| if is_staff(scope) { number.masked() } else { number.to_string() });
    page.facts(vec![
        (scope.lang.t("成员", "Member"), Cell::maybe(shown)),
        (scope.lang.t("现行规则", "Current rule"), Cell::maybe(rule)),
    ]);
}

/// Returns the member's current rule in words.
fn current_rule(scope: &Scope<'_>) -> Option<String> {
    let current = scope.current;
    let kind = serde_json::from_value(current["rule"].clone()).ok()?;
    let amount = serde_json::from_value(current["amount"].clone()).ok();
    let items: Vec<_> = serde_json::from_value(current["items"].clone()).unwrap_or_default();
    Some(labels::terms(scope.lang, kind, amount, &items))
}

fn current_terms(member: &Value) -> Value {
    json!({ "payer_id": member["payer_id"], "rule": member["rule"], "amount": member["amount"], "items": member["items"] })
}

fn rule() -> Input {
    let positive = |input: Input| input.range(1..=Money::REQUEST_MAX.as_fen());
    let amount = positive(yuan("amount", "每月金额", "Amount a month"));
    let item = choice("item", "费项", "Item", Options::of::<FeeItem>());
    let cap = positive(yuan("cap", "每月上限", "Monthly cap")).blank("不限", "No cap");
    choice("rule", "代付规则", "Rule", Options::of::<CoverageKind>())
        .hint(
            "全额：支付全部话费。按费项：只支付所选费项。定额：每月最多支付一个固定金额。其余由成员自付。",
            "The company pays the whole bill, the listed items, or up to one amount a month. The member pays the rest.",
        )
        .when([CoverageKind::Fixed.name()], [amount])
        .when([CoverageKind::ByItem.name()], [rows("items", "费项", "Item", [item, cap])])
}

fn since() -> Input {
    let last_month = Options::new(|scope| {
        let month = Month::at(LogTime(scope.request.portal.now_ms())).minus(1);
        vec![(month.to_string(), scope.lang.t(format!("上月（{month}）"), format!("Last month ({month})")))]
    });
    choice("since", "生效月份", "Since", last_month).blank("本月", "This month").fresh().shown_if(is_staff)
}
