//! The staff's page of one account: its state, and its statement between two days.

use mpss_client::{AccountResponse, endpoints};
use mpss_domain::staff::Permission;
use mpss_domain::{Msisdn, State};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{ACCOUNTS, ORDERS, SEARCH, SUBSCRIBERS};
use mpss_values::{AccountKind, Yuan};

use crate::subscriber::statement::{self, Line};

/// The query parameter with the number of the subscriber's page from which the user came. The API masks the number, so
/// the account alone does not lead back to that page.
const SUBSCRIBER: &str = "subscriber";

/// Returns the URL of the page of `account`, for a link on a page of the subscriber `number`.
pub(super) fn link(request: &PageRequest, account: &str, number: &str) -> String {
    let link = request.record_link(ACCOUNTS, account);
    format!("{link}{}{SUBSCRIBER}={number}", if link.contains('?') { '&' } else { '?' })
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::SubscriberRead)?;
    let lang = request.lang;
    let query = &request.query;
    let account = request.or_error_page(request.api().call(endpoints::account(request.id())).await)?;
    let found = statement::lines(&request, &account.account_id).await;

    let title = format!("{}{}", lang.t("交易明细：", "Statement: "), account.kind.label(lang));
    let path = format!("{ACCOUNTS}/{}", account.account_id);
    let mut page = PageBuilder::new(&request, &title, &path);
    let subscriber = Msisdn::parse_lenient(query.get(SUBSCRIBER));
    if let Some(number) = subscriber {
        page.quiet_button(lang.t("← 返回用户", "← Subscriber"), request.record_link(SUBSCRIBERS, &number.to_string()));
    }
    let is_local = account.home_province == request.portal.province().into();
    if is_local && account.kind == AccountKind::StoredValue && account.balance.is_some_and(|sum| sum != Yuan::ZERO) {
        let claim = request.task_link("claim_balance", &path, &[("id", &account.account_id)]);
        claim.into_iter().for_each(|(label, link)| page.quiet_button(label, link));
    }
    page.facts(facts(&request, &account));
    let day = |name, label| Field::day(name, label).value(query.get(name)).view_option();
    let period = Form::get(&path)
        .hidden(SUBSCRIBER, subscriber)
        .field(day("from", lang.t("开始日期", "Start date")))
        .field(day("until", lang.t("结束日期", "End date")));
    page.form(period.button(lang.t("查询", "Search")));
    page.links(statement::shortcuts(&request, &path).map(|(label, link)| Cell::text(label).link(link)).into());
    let found = match found {
        Ok(found) => found,
        Err(problem) => return Ok(page.render(Some(&problem))),
    };
    if found.incomplete {
        page.warning(lang.t(
            "部分记录已丢失，列表不完整。余额不受影响。",
            "This list is incomplete, because some records are lost. The balance is not affected.",
        ));
    }
    let lines = statement::with_titles(&request, found.entries).await;
    let table = table(&page, &account, &lines);
    page.table_or(table, lang.t("该期间没有交易。", "No transactions in this period."));
    let turn = |label: &str, cursor: &str| Cell::text(label).link(request.link(&path, &[("cursor", cursor)]));
    let newest = query.non_empty("cursor").map(|_| turn(lang.t("← 最新的交易", "← Newest"), ""));
    let earlier = found.next_cursor.as_deref().map(|cursor| turn(lang.t("更早的交易 →", "Earlier →"), cursor));
    page.links(newest.into_iter().chain(earlier).collect());
    Ok(page.render(None))
}

fn facts(request: &PageRequest, account: &AccountResponse) -> Vec<(&'static str, Cell)> {
    let lang = request.lang;
    vec![
        (lang.t("手机号码", "Phone number"), Cell::text(&account.msisdn)),
        (lang.t("状态", "Status"), account.status.badge(lang)),
        (lang.t("余额", "Balance"), account.balance.map_or_else(Cell::default, Cell::yuan)),
        (lang.t("预留金额", "On hold"), account.held.map_or_else(Cell::default, Cell::yuan_if_any)),
        (lang.t("开户时间", "Opened"), Cell::time(account.opened_at)),
        (lang.t("账户编号", "Account ID"), Cell::text(&account.account_id)),
    ]
}

fn table(page: &PageBuilder<'_>, account: &AccountResponse, lines: &[Line]) -> Table {
    let request = page.request;
    let lang = page.layout.lang;
    // Only a wallet has a balance.
    let has_balance = account.held.is_some();
    let mut headings = lang.t(vec!["交易", "时间", "类型", "金额"], vec!["Transaction", "Time", "Kind", "Amount"]);
    headings.extend(has_balance.then(|| lang.t("余额", "Balance")));
    Table::new(headings).with_rows(lines.iter().map(|Line { entry, title, with }| {
        let record = entry.reference.as_deref().filter(|id| id.starts_with(['T', 'U']));
        let link = entry.order().map(|id| request.record_link(ORDERS, id));
        let merchant = |state: &State| Some(state.sp(entry.sp_id.as_deref()?.parse().ok()?)?.name.clone());
        let party = with.clone().or_else(|| request.read_local(Permission::SpRead, merchant));
        let link = link.or_else(|| record.map(|id| format!("{SEARCH}?for={id}")));
        let cells = [
            Cell::text(title).link_if(link).caption(party.unwrap_or_default()),
            Cell::time(entry.at),
            Cell::text(entry.kind.label(lang)),
            Cell::count(page.layout.change(entry.amount)),
        ];
        cells.into_iter().chain(has_balance.then(|| Cell::yuan(entry.balance)))
    }))
}
