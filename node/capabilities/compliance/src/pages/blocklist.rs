//! The blocklist: its entries, and the request that removes one.

use mpss_api::ApiProblem;
use mpss_client::compliance::blocklist::{self, BlocklistDecisionResponse, BlocklistEntryResponse};
use mpss_domain::State;
use mpss_domain::compliance::blocklist::BlocklistTarget;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table, Tone};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BLOCKLIST, RISK_CASES};
use mpss_pages::task::input::merchant;
use mpss_pages::work_orders::chosen_merchant;
use mpss_values::BlocklistStatus;

use crate::pages::{cases, forms};

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at(BLOCKLIST).get(list),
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

/// Returns the reason of a decision. That of a freeze from a risk case is stored in both languages.
fn reason(lang: Lang, decision: &BlocklistDecisionResponse) -> &str {
    let halves = decision.reason.split_once(" / ").filter(|(zh, en)| zh.contains("合规冻结") && en.is_ascii());
    halves.map_or(decision.reason.as_str(), |(zh, en)| lang.t(zh, en))
}

fn title(lang: Lang, entry: &BlocklistEntryResponse) -> String {
    lang.t(format!("黑名单第 {} 条", entry.entry), format!("Blocklist entry {}", entry.entry))
}

pub(crate) fn table(lang: Lang, entries: &[BlocklistEntryResponse]) -> Table {
    let rows = entries.iter().map(|entry| {
        let name = Cell::text(title(lang, entry)).link(format!("{BLOCKLIST}/{}", entry.entry));
        [
            name.caption(reason(lang, &entry.added)),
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
    let sp = chosen_merchant(&request, query, "sp_id");
    filters.push(("sp_id", sp.as_ref().ok().and_then(Option::as_deref).unwrap_or_default()));
    filters.extend(["customer_code", "cursor"].map(|name| (name, query.get(name))));
    filters.retain(|(_, value)| !value.is_empty());
    let found = request.api().call(blocklist::entries(&filters)).await;
    let found = sp.and(found);
    let mut approvals = forms::pending(&request).await;
    approvals.retain(|approval| forms::needs(approval, Permission::BlocklistSet));

    let mut page = PageBuilder::named(&request, BLOCKLIST);
    page.task_buttons(&["add_blocklist_entry", "search_person"], &[]);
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
        .field(merchant("sp_id").blank("全部", "All").field(&request, query));
    page.form(form.button(lang.t("筛选", "Filter")));
    if let Ok(found) = &found {
        let placeholder = lang.t("没有符合条件的条目。", "No matching entries.");
        page.table_page(table(lang, &found.entries), placeholder, found.next_cursor.as_deref());
    }
    Ok(page.render(found.as_ref().err()))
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
        Cell::text(reason(lang, row)).caption(lang.t(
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

/// Describes each active entry about `target` that the user may see.
pub(crate) fn describe_active(
    request: &PageRequest,
    target: impl FnOnce(&State) -> Option<BlocklistTarget>,
) -> Vec<String> {
    let described = request.read_local(Permission::BlocklistRead, |state| {
        let user = request.principal.as_deref()?;
        let active = state.blocklist_of(target(state)?).into_iter().filter(|entry| {
            BlocklistStatus::from(entry.status(state.now())) == BlocklistStatus::Active
                && state.may_see_blocklist_entry(user, entry)
        });
        let texts = active.map(|entry| {
            let number = entry.number;
            let mode = mpss_values::BlocklistMode::from(entry.mode).label(request.lang);
            let until = china_time(entry.until, 10);
            request.t(format!("条目 {number}：{mode}，至 {until}"), format!("Entry {number}: {mode}, until {until}"))
        });
        Some(texts.collect::<Vec<_>>()).filter(|texts| !texts.is_empty())
    });
    described.unwrap_or_default()
}
