//! The blocklist: its entries, and the requests that add and remove one.

use mpss_api::ApiProblem;
use mpss_client::compliance::blocklist::{
    self, AddBlocklistEntryRequest, BlocklistDecisionResponse, BlocklistEntryResponse,
};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table, Tone};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BLOCKLIST, RISK_CASES};
use mpss_pages::work_orders::entered;
use mpss_values::{BlocklistMode, BlocklistStatus, BlocklistTargetKind};

use crate::pages::{cases, forms};

pub(crate) const NEW: &str = "/compliance/blocklist/new";
/// The fields of the API that name a party.
const PARTY_FIELDS: [&str; 5] = ["msisdn", "customer_code", "id_number", "account_id", "sp_id"];

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(BLOCKLIST).get(list),
        Page::at(NEW).get(show_form).post(add),
        Page::at("/compliance/blocklist/{id}").get(show).post(show),
        Page::at("/compliance/blocklist/{id}/removal").post(remove),
    ]
}

fn party(entry: &BlocklistEntryResponse) -> Cell {
    match (&entry.sp_id, &entry.card_last_four) {
        (Some(sp), _) => cases::merchant(sp, entry.sp_name.as_deref()),
        (_, Some(digits)) => {
            Cell::text(format!("****{digits}")).caption(entry.account_id.as_deref().unwrap_or_default())
        }
        _ => Cell::maybe(
            entry
                .msisdn
                .as_deref()
                .or(entry.customer_code.as_deref())
                .or(entry.account_id.as_deref())
                .or(entry.id_reference.as_deref()),
        ),
    }
}

fn status(lang: Lang, entry: &BlocklistEntryResponse) -> Cell {
    let tone = if entry.status == BlocklistStatus::Active { Tone::Bad } else { Tone::Plain };
    let badge = Cell::badge(entry.status.label(lang), tone);
    match entry.notice_ends_at.map(|end| china_time(end, 16)) {
        Some(end) => badge.caption(lang.t(format!("预告期至 {end}"), format!("Notice period until {end}"))),
        None => badge,
    }
}

fn title(lang: Lang, entry: &BlocklistEntryResponse) -> String {
    lang.t(format!("黑名单第 {} 条", entry.entry), format!("Blocklist entry {}", entry.entry))
}

pub(crate) fn table(lang: Lang, entries: &[BlocklistEntryResponse]) -> Table {
    let rows = entries.iter().map(|entry| {
        let name = Cell::text(title(lang, entry)).link(format!("{BLOCKLIST}/{}", entry.entry));
        [
            name.caption(&entry.added.reason),
            Cell::text(entry.kind.label(lang)),
            party(entry),
            Cell::text(entry.mode.label(lang)),
            status(lang, entry),
            Cell::nowrap(china_time(entry.expires_at, 16)),
        ]
    });
    let headings = lang.t(
        ["条目与原因", "类型", "对象", "限制方式", "状态", "到期时间"],
        ["Entry and reason", "Kind", "Party", "Mode", "Status", "Expires"],
    );
    Table::new(headings).with_rows(rows)
}

async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BlocklistRead)?;
    let (lang, query) = (request.lang, &request.query);
    let (view, number) = (query.non_empty("view").unwrap_or("active"), query.number("msisdn"));
    let mut filters = vec![("status", if view == "all" { "" } else { view }), ("msisdn", number.as_str())];
    filters.extend(["customer_code", "sp_id", "cursor"].map(|name| (name, query.get(name))));
    filters.retain(|(_, value)| !value.is_empty());
    let found = request.api().call(blocklist::entries(&filters)).await;
    let mut approvals = forms::pending(&request).await;
    approvals.retain(|approval| forms::needs(approval, Permission::BlocklistSet));

    let mut page = PageBuilder::named(&request, BLOCKLIST);
    if request.can(Permission::BlocklistSet) {
        page.button(lang.t("加入黑名单", "Add an entry"), NEW);
        page.quiet_button(lang.t("按身份证号码查找", "Find by ID number"), "/operations/search_person");
    }
    forms::add_pending(&mut page, &approvals);
    let views = BlocklistStatus::options(lang).into_iter().chain([("all", lang.t("全部", "All"))]);
    let tabs = views.map(|(name, label)| Tab {
        label,
        count: None,
        link: request.link(BLOCKLIST, &[("cursor", ""), ("view", name)]),
        is_current: name == view,
    });
    page.tabs(tabs.collect());
    let filter = |name: &'static str, label: &'static str| Field::text(name, label).value(query.get(name));
    let form = Form::get(BLOCKLIST)
        .hidden("view", [view])
        .field(filter("msisdn", lang.t("手机号码", "Phone number")))
        .field(filter("customer_code", lang.t("或客户编码", "Or customer code")))
        .field(filter("sp_id", lang.t("或商户编号", "Or merchant ID")));
    page.form(form.button(lang.t("筛选", "Filter")));
    if let Ok(found) = &found {
        let placeholder = lang.t("没有符合条件的条目。", "No matching entries.");
        page.table_page(table(lang, &found.entries), placeholder, found.next_cursor.as_deref());
    }
    Ok(page.render(found.as_ref().err()))
}

async fn show_form(request: PageRequest) -> PageResult {
    render_form(&request, None)
}

/// Returns `true` if the text that names a person is too long for a customer code, or has a letter.
fn is_id_number(text: &str) -> bool {
    (16..=20).contains(&text.len()) || text.contains(char::is_alphabetic)
}

async fn add(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BlocklistSet)?;
    let form = &request.form;
    let party = |kind: &str| (form.get("kind") == kind).then(|| form.get("party").to_owned());
    let body = AddBlocklistEntryRequest {
        msisdn: party("number").map(|_| form.number("party")).map(Into::into),
        customer_code: party("person").filter(|text| !is_id_number(text)),
        id_number: party("person").filter(|text| is_id_number(text)),
        account_id: party("card").map(Into::into),
        sp_id: party("sp").map(Into::into),
        mode: form.get("mode").into(),
        days: form.get("days").parse().unwrap_or(0),
        reason: form.get("reason").to_owned(),
        case_id: None,
    };
    forms::submit(&request, blocklist::add(&body), BLOCKLIST, "change_saved").await.or_else(|mut problem| {
        if problem.field.as_deref().is_some_and(|field| PARTY_FIELDS.contains(&field)) {
            problem.field = Some("party".to_owned());
        }
        render_form(&request, Some(&problem))
    })
}

fn render_form(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::BlocklistSet)?;
    let lang = request.lang;
    let value = |name: &str, default: &'static str| {
        Some(entered(request, name)).filter(|text| !text.is_empty()).unwrap_or(default)
    };
    let explanations = lang.t(
        [
            "填写本省手机号码；用户换号后仍然有效",
            "填写客户编码或身份证号码；适用于该客户在本省的全部号码",
            "填写该卡任一银行卡账户的编号；适用于绑定该卡的全部号码",
            "填写本省商户编号；销售和结算出款均属收款",
        ],
        [
            "A phone number of this province; the entry also follows a change of number",
            "A customer code or an ID number; the entry covers all the person's numbers in this province",
            "The ID of a bank account; the entry covers its card under every number",
            "A merchant ID of this province; its sales and payouts count as receiving",
        ],
    );
    let kinds =
        BlocklistTargetKind::options(lang).into_iter().zip(explanations).map(|((kind, name), how)| (kind, name, how));
    let fields = [
        Field::radio("kind", lang.t("对象类型", "Kind of party"), kinds.collect()).value(value("kind", "number")),
        Field::text("party", lang.t("号码或编号", "Number or ID")).value(value("party", "")),
        Field::select("mode", lang.t("限制方式", "Mode"), BlocklistMode::options(lang)).value(value("mode", "both")),
        Field::input("days", lang.t("有效天数", "Days"), "type=number min=1 max=3650").value(value("days", "180")),
        Field::text("reason", lang.t("原因（客服可见，请勿写入姓名）", "Reason (customer service reads it; no names)"))
            .value(request.form.get("reason")),
    ];
    let mut page = PageBuilder::new(request, lang.t("加入黑名单", "Add a blocklist entry"), NEW);
    page.hint(lang.t(
        "复核通过后生效，不通知当事人。退款和冲正不受影响。“仅预警”不拦截交易，只生成风险事件。",
        "The entry needs a checker, and the party is not told. Refunds and reversals still reach a listed buyer. “Alert only” stops nothing, and opens a risk case.",
    ));
    let form = fields.into_iter().map(Field::required).fold(Form::post(NEW).vertical(), Form::field);
    page.form(form.button(lang.t("提交复核", "Request approval")));
    Ok(page.render(problem))
}

async fn show(request: PageRequest) -> PageResult {
    render_entry(&request, None).await
}

async fn remove(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BlocklistSet)?;
    let call = blocklist::remove(request.id(), request.form.get("reason"));
    match forms::submit(&request, call, BLOCKLIST, "change_saved").await {
        Ok(redirect) => Ok(redirect),
        Err(problem) => render_entry(&request, Some(&problem)).await,
    }
}

async fn render_entry(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::BlocklistRead)?;
    let lang = request.lang;
    let entry = request.or_error_page(request.api_for_display().call(blocklist::entry(request.id())).await)?;
    let path = format!("{BLOCKLIST}/{}", entry.entry);
    let decision = |row: &BlocklistDecisionResponse| {
        let at = china_time(row.at, 16);
        let maker = &row.maker;
        let checker = row.checker.as_deref().unwrap_or("—");
        Cell::text(&row.reason).caption(lang.t(
            format!("{at} · 发起人 {maker} · 复核人 {checker}"),
            format!("{at} · requested by {maker} · approved by {checker}"),
        ))
    };
    let case = entry.case_id.as_ref().map(|id| Cell::text(id).link(format!("{RISK_CASES}/{id}")));
    let mut page = PageBuilder::new(request, &title(lang, &entry), &path);
    page.facts(vec![
        (lang.t("状态", "Status"), status(lang, &entry)),
        (entry.kind.label(lang), party(&entry)),
        (lang.t("限制方式", "Mode"), Cell::text(entry.mode.label(lang))),
        (lang.t("到期时间", "Expires"), Cell::time(entry.expires_at)),
        (lang.t("加入原因", "Added because"), decision(&entry.added)),
        (lang.t("移出原因", "Removed because"), entry.removed.as_ref().map(decision).unwrap_or_default()),
        (lang.t("风险事件", "Risk case"), case.unwrap_or_default()),
    ]);
    page.hint(lang.t("不得向当事人透露本条目。", "Do not tell the party about this entry."));
    page.button_row(|page| {
        if entry.status == BlocklistStatus::Active && request.can(Permission::BlocklistSet) {
            let reason = Field::text("reason", lang.t("理由", "Reason")).value(request.form.get("reason")).required();
            let effect = lang.t(
                "复核通过后解除限制，条目仍可查询。",
                "Needs a checker. The entry then stops applying, and stays readable.",
            );
            page.form(
                Form::post(format!("{path}/removal"))
                    .field(reason)
                    .confirm(lang.t("移出黑名单", "Remove entry"), effect),
            );
        }
        if entry.msisdn.is_some() {
            page.unmask_form();
        }
    });
    Ok(page.render(problem))
}
