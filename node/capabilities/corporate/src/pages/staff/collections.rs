//! The collections of all customers, by status.

use mpss_client::corporate::payers::{self, CollectionResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Tab, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::layout::china_time;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{COLLECTIONS, SETTLEMENTS, payer_link};
use mpss_values::{CollectionStatus, Timestamp};

use super::super::labels;
use super::{customer_cell, present};

const ALL: &str = "all";

/// The status of each tab, with its Chinese and English name. The first is the default.
const TABS: [(&str, &str, &str); 6] = [
    ("overdue", "已欠费", "Overdue"),
    ("refused", "等待重试", "Awaiting a retry"),
    ("in_doubt", "待对账确认", "In doubt"),
    ("held", "已暂缓", "Held"),
    ("collected", "已收款", "Collected"),
    (ALL, "全部", "All"),
];

pub(super) async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::CorporateRead)?;
    let (lang, status) = (request.lang, request.query.non_empty("status").unwrap_or(TABS[0].0));
    let mut filters = present(&request.query, &["cursor"]);
    filters.extend((status != ALL).then_some(("status", status)));
    let found = request.or_error_page(request.api().call(payers::all_collections(&filters)).await)?;

    let mut page = PageBuilder::named(&request, COLLECTIONS);
    let link = |status: &str| format!("{COLLECTIONS}?status={status}");
    let tabs = TABS.map(|(name, zh, en)| Tab {
        label: lang.t(zh, en),
        count: None,
        link: link(name),
        is_current: name == status,
    });
    page.tabs(tabs.into());
    page.hint(match status {
        "held" => lang.t(
            "从备份恢复后，可能已在丢失时段扣款的托收会暂缓。请先恢复出款并导入该时段的银行对账文件，再用命令行（mpss api）逐笔放行。",
            "After a restore, a collection that may have been debited in the lost period is held. Release the payouts \
             and import the bank's files of that period, and then release each collection with mpss api.",
        ),
        _ => lang.t(
            "每月 5 日托收；失败的在第 1、3、7 天后重试，仍未成功即为欠费，代付随之暂停。客户转账还款的，请在“认款”中核销。",
            "Amounts are collected on the 5th, and again 1, 3 and 7 days later. They are then overdue, and coverage is \
             paused. If the customer pays by bank transfer, apply it under Cash application.",
        ),
    });
    let headings = lang.t(
        ["集团客户", "付费账户", "账期", "金额", "托收次数", "状态", "操作"],
        ["Customer", "Payer account", "Cycle", "Amount", "Attempts", "Status", "Actions"],
    );
    let back = link(status);
    let table = Table::new(headings).with_rows(found.collections.iter().map(|row| cells(&page, row, &back)));
    page.table_page(table, lang.t("没有此类托收记录。", "No such collections."), found.next_cursor.as_deref());
    Ok(page.render(None))
}

fn cells(page: &PageBuilder<'_>, row: &CollectionResponse, back: &str) -> [Cell; 7] {
    let (request, lang) = (page.request, page.layout.lang);
    let ids = [("id", row.corporate_id.as_str()), ("payer", row.payer_id.as_str()), ("cycle", row.cycle.as_str())];
    let retry = request.row_action("retry_collection", back, &ids).filter(|_| row.status == CollectionStatus::Overdue);
    let action = retry.map(|form| page.actions(&[form.quiet(lang.t("重新托收", "Collect again"))]));
    let time = |at: Option<Timestamp>| at.map(|at| china_time(at, 16));
    let when = match time(row.next_attempt_at).filter(|_| row.status == CollectionStatus::Refused) {
        Some(next) => Some(lang.t(format!("下次 {next}"), format!("Next {next}"))),
        None => time(row.attempted_at).map(|last| lang.t(format!("最近 {last}"), format!("Last {last}"))),
    };
    let settlement = request.can(Permission::AccountingRead).then(|| format!("{SETTLEMENTS}/{}", row.settlement_id));
    let failure = row.failure.as_ref().filter(|_| row.collected_at.is_none());
    [
        customer_cell(&row.corporate_id, &row.corporate_name),
        Cell::text(&row.payer_name).link(payer_link(&row.corporate_id, &row.payer_id)),
        Cell::nowrap(&row.cycle),
        Cell::yuan(row.amount).link_if(settlement),
        Cell::count(row.attempts).caption(when.unwrap_or_default()),
        row.status.badge(lang).caption(labels::failure(lang, failure)),
        action.unwrap_or_default(),
    ]
}
