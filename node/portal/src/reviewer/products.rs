//! Product review lists, by status.

use mpss_api::ApiProblem;
use mpss_compliance::pages::merchants::{WordList, flag};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, Tab, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::notice;
use mpss_pages::products::{ProductRow, rows, withdraw_form};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::ProductStatus;

use super::submit;

/// The list of products that are on sale or on their way there, and whose title contains a prohibited word.
const FLAGGED: &str = "flagged";
/// The lists that have a tab: statuses, and [`FLAGGED`]. The first is the default.
const LISTS: [&str; 6] = ["in_review", "approved", "published", "withdrawn", "rejected", FLAGGED];

/// Returns the list selected by the form or the query.
fn list_of(request: &PageRequest) -> &'static str {
    let named = request.form.non_empty("list").unwrap_or_else(|| request.query.get("list"));
    LISTS.into_iter().find(|list| *list == named).unwrap_or(LISTS[0])
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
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
    let (list, mut page) =
        (list_of(request), PageBuilder::new(request, request.t("商品审核", "Product review"), "/review"));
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
            Cell::text(&row.title).caption(&row.product_id),
            flag(request.lang, &words, &row.title),
            Cell::text(&row.merchant),
            Cell::text(row.application.label(request.lang)).caption(row.scope.label(request.lang)),
            row.price_cell(request.lang),
            Cell::exact_duration(request.lang, row.delivery_deadline_ms.into()),
            Cell::time(row.uploaded_at).caption(&row.uploaded_by),
            row.status_cell(request.lang),
            page.actions(&forms(request, &row, list)),
        ]
    });
    page.table_or(table, request.t("没有符合条件的商品。", "No matching products."));
    Ok(page.render(problem))
}

/// Returns the forms that apply to a product in its current status. They return to `list`.
fn forms(request: &PageRequest, row: &ProductRow, list: &str) -> Vec<Form> {
    let path = |action: &str| format!("/review/products/{}/{action}", row.product_id);
    let forms = match row.status {
        ProductStatus::InReview => vec![
            Form::post(path("review")).hidden("version", [row.version]).approving(request.t("通过", "Approve")),
            Form::rejection(request.lang, &path("review")),
        ],
        ProductStatus::Approved => {
            vec![Form::post(path("publish")).button(request.t("上架", "Publish"))]
        }
        ProductStatus::Published => vec![withdraw_form(request.lang, path("withdraw"))],
        _ => Vec::new(),
    };
    forms.into_iter().map(|form| form.hidden("list", [list])).collect()
}

pub(super) async fn review(request: PageRequest) -> PageResult {
    let done = if request.form.get("decision") == "approve" { "product_approved" } else { "product_rejected" };
    change(request, "review", done).await
}

pub(super) async fn publish(request: PageRequest) -> PageResult {
    change(request, "publish", "product_published").await
}

pub(super) async fn withdraw(request: PageRequest) -> PageResult {
    change(request, "withdraw", "product_withdrawn").await
}

/// Applies `action` to a product and redirects to the list it was in, with the notice `done`.
async fn change(request: PageRequest, action: &str, done: &str) -> PageResult {
    let reviewer = request.require_reviewer()?;
    match submit(&request, &reviewer, ["products", action]).await {
        Ok(()) if list_of(&request) == LISTS[0] => Ok(request.redirect(&notice::link("/review", done))),
        Ok(()) => Ok(request.redirect(&notice::link(&format!("/review?list={}", list_of(&request)), done))),
        Err(problem) => render(&request, Some(&problem)).await,
    }
}
