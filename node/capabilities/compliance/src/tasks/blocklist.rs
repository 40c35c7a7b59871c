//! A compliance officer's tasks that name a party: a new blocklist entry, and the search for a person.

use mpss_client::compliance::persons::PersonSearchResponse;
use mpss_domain::Msisdn;
use mpss_domain::compliance::blocklist::BlocklistTarget;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::layout::FormError;
use mpss_pages::routes::BLOCKLIST;
use mpss_pages::task::input::{choice, merchant, number, phone, secret, text};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::BlocklistMode;
use serde_json::{Value, json};

use crate::pages::blocklist::describe_active;
use crate::pages::identity::PERSONS;

/// The input with which the user confirms a second entry about a party.
const DUPLICATE: &str = "duplicate";

pub(super) fn tasks() -> Vec<Task> {
    vec![add_entry(), search_person()]
}

fn add_entry() -> Task {
    let kinds = Options::fixed([
        ("number", "手机号码", "A phone number"),
        ("id_number", "个人（按身份证号码）", "A person, by ID number"),
        ("customer", "个人（按客户编码）", "A person, by customer code"),
        ("card", "银行卡", "A bank card"),
        ("sp", "商户", "A merchant"),
    ]);
    let msisdn = phone("msisdn", "手机号码", "Phone number")
        .hint("限本省号码；用户换号后仍然有效。", "A number of this province. The entry follows a change of number.");
    let all_zh = "适用于该客户在本省的全部号码。";
    let all_en = "Covers all the person's numbers in this province.";
    let card = text("account_id", "银行卡的账户编号", "ID of the card's account").hint(
        "见该银行卡的交易明细页。适用于绑定该卡的全部号码。",
        "The card's statement shows it. The entry covers the card under every number.",
    );
    let seller = merchant("sp_id").hint("销售和结算出款均属收款。", "Its sales and payouts count as receiving.");
    let party = choice("kind", "对象类型", "Kind of party", kinds)
        .local()
        .initial(json!("number"))
        .when(["number"], [msisdn])
        .when(["id_number"], [secret("id_number", "身份证号码", "ID number").hint(all_zh, all_en)])
        .when(["customer"], [text("customer_code", "客户编码", "Customer code").hint(all_zh, all_en)])
        .when(["card"], [card])
        .when(["sp"], [seller]);
    let anyway = Options::fixed([("add", "仍要另加一条", "Add another entry")]);
    Task::new("add_blocklist_entry", "加入黑名单", "Add to blocklist")
        .intro(
            "复核通过后生效，不通知当事人。退款和冲正不受影响。“仅预警”不拦截交易，只生成风险事件。",
            "The entry needs a checker, and the party is not told. Refunds and reversals still reach a listed buyer. “Alert only” stops nothing, and opens a risk case.",
        )
        .inputs([
            party,
            choice("mode", "限制方式", "Mode", Options::of::<BlocklistMode>()).initial(json!("both")),
            number("days", "有效期", "Valid for").unit("天", "days").range(1..=3_650).initial(json!(180)),
            text("reason", "原因", "Reason").hint("客服可见，请勿写入姓名。", "Customer service reads it, so name no person."),
            choice(DUPLICATE, "该对象已在黑名单中", "The party is listed already", anyway)
                .local()
                .blank("请选择", "Select")
                .shown_if(|scope| !active_entries(scope).is_empty()),
        ])
        .finish(|body, scope| {
            let entries = if body[DUPLICATE].is_null() { active_entries(scope) } else { Vec::new() };
            if entries.is_empty() {
                return Ok(());
            }
            let listed = entries.join(scope.lang.t("；", "; "));
            let text = scope.lang.t(
                format!("{listed}。新条目不会取代或缩短已有条目；确需另加的，请在此确认。"),
                format!("{listed}. A new entry neither replaces nor shortens these. Confirm here to add it anyway."),
            );
            Err(FormError::new(DUPLICATE, &text, ErrorCode::DuplicateField.code()))
        })
}

/// Describes the active entries about the party that the submitted form names. An ID number is not looked up, because
/// that is an audited search of its own.
fn active_entries(scope: &Scope<'_>) -> Vec<String> {
    let form = &scope.request.form;
    let target = match form.get("kind") {
        "number" => Msisdn::parse_lenient(form.get("msisdn")).map(BlocklistTarget::Number),
        "customer" => form.get("customer_code").parse().ok().map(BlocklistTarget::Person),
        "sp" => form.get("sp_id").parse().ok().map(BlocklistTarget::Sp),
        _ => None,
    };
    describe_active(scope.request, |_| target)
}

fn search_person() -> Task {
    Task::new("search_person", "按身份证号码查找", "Find by ID number")
        .intro("每次查找都会记入审计日志。", "Every search is recorded in the audit log.")
        .inputs([secret("id_number", "身份证号码", "ID number")])
        .submit("查找", "Find")
        .receipt(add_person)
}

fn add_person(page: &mut PageBuilder<'_>, response: &Value) {
    let lang = page.layout.lang;
    let Ok(found) = serde_json::from_value::<PersonSearchResponse>(response.clone()) else { return };
    let customer = match &found.customer_code {
        Some(code) => Cell::text(code).link(format!("{PERSONS}/{code}")),
        None => Cell::text(lang.t("该证件未在本省实名认证", "No person is verified with this document here")),
    };
    let mut facts = vec![(lang.t("客户编码", "Customer code"), customer)];
    let heading = lang.t("黑名单", "Blocklist");
    facts.extend(found.blocklist_entries.iter().map(|entry| {
        let name = lang.t(format!("第 {entry} 条"), format!("Entry {entry}"));
        (heading, Cell::text(name).link(format!("{BLOCKLIST}/{entry}")))
    }));
    if found.blocklist_entries.is_empty() {
        facts.push((heading, Cell::text(lang.t("没有记录", "No entries"))));
    }
    page.facts(facts);
}
