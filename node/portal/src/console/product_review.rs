//! Product review lists, by status.

use mpss_compliance::pages::merchants::{WordList, flag};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, Tab, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::products::{ProductRow, rows};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::ProductStatus;

use super::product;

/// The list of products that are on sale or on their way there, and whose title contains a prohibited word.
const FLAGGED: &str = "flagged";
/// The lists that have a tab: statuses, and [`FLAGGED`]. The first is the default.
const LISTS: [&str; 6] = ["in_review", "approved", "published", "withdrawn", "rejected", FLAGGED];

pub(super) async fn show(request: PageRequest) -> PageResult {
    let request = &request;
    request.require_reviewer()?;
    let state = request.or_error_page(request.read(Permission::ProductRead).await)?;
    let (mut all, words) = (rows(&state), WordList::of(&state));
    let is_in = |list: &str, row: &ProductRow| match list {
        FLAGGED => {
            !matches!(row.status, ProductStatus::Withdrawn | ProductStatus::Rejected)
                && !words.matches(&row.title).is_empty()
        }
        status => row.status.name() == status,
    };
    let list = LISTS.into_iter().find(|list| *list == request.query.get("list")).unwrap_or(LISTS[0]);
    let back = format!("/review?list={list}");
    let mut page = PageBuilder::new(request, request.t("商品审核", "Product review"), "/review");
    let tab = |status: &'static str| Tab {
        label: if status == FLAGGED { request.t("含违禁词", "Flagged") } else { label(request.lang, status) },
        count: Some(all.iter().filter(|row| is_in(status, row)).count()),
        link: format!("/review?list={status}"),
        is_current: status == list,
    };
    page.tabs(LISTS.map(tab).into());
    let search = request.t("商品、商户、编号或提交人", "Product, merchant, ID or submitter");
    page.form(Form::search(request, "/review", search).hidden("list", [list]));

    all.retain(|row| {
        is_in(list, row) && request.matches_search(&[&row.title, &row.merchant, &row.product_id, &row.uploaded_by])
    });
    let table = Table::new([
        request.t("商品", "Product"),
        request.t("违禁词", "Prohibited words"),
        request.t("商户", "Merchant"),
        request.t("类型", "Type"),
        request.t("价格", "Price"),
        request.t("发货时限", "Delivery timeout"),
        request.t("提交时间", "Submitted"),
        request.t("状态", "Status"),
        request.t("操作", "Actions"),
    ]);
    let table = page.listing(table, all, |row| {
        [
            Cell::text(&row.title).link(product::path(request, &row.product_id)).caption(&row.product_id),
            flag(request.lang, &words, &row.title),
            Cell::text(&row.merchant),
            Cell::text(row.application.label(request.lang)).caption(row.scope.label(request.lang)),
            row.price_cell(request.lang),
            Cell::exact_duration(request.lang, row.delivery_deadline_ms.into()),
            Cell::time(row.uploaded_at).caption(&row.uploaded_by),
            match (row.status, row.version) {
                (ProductStatus::InReview, 1) => row.status_cell(request.lang).caption(request.t("新商品", "New")),
                (ProductStatus::InReview, _) => {
                    row.status_cell(request.lang).caption(request.t("修改后送审", "Changed"))
                }
                _ => row.status_cell(request.lang),
            },
            page.actions(&product::forms(request, &row, &words.matches(&row.title), &back)),
        ]
    });
    page.table_or(table, request.t("没有符合条件的商品。", "No matching products."));
    Ok(page.render(None))
}
