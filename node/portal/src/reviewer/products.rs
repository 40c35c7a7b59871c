//! Products, by what the reviewer can do with them.

use mpss_channels::http::ApiProblem;
use mpss_domain::State;

use super::act;
use crate::products::{ProductRow, rows, withdraw_form};
use crate::sheet::{Cell, Form, Sheet, Tab, Table};
use crate::visit::{Shown, Visit};
use crate::words::named;

/// Statuses, each with a list of its own; the first is shown when none is named.
const LISTS: [&str; 5] = ["in_review", "approved", "published", "withdrawn", "rejected"];

/// The list that the address or the form names.
fn list_of(visit: &Visit) -> &'static str {
    let named = visit.form.said("list").unwrap_or_else(|| visit.query.get("list"));
    LISTS.into_iter().find(|list| *list == named).unwrap_or(LISTS[0])
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.must_be_reviewer()?;
    let mut all = rows(&visit.told(visit.portal.api.look(State::clone).await)?);
    let (list, mut sheet) = (list_of(visit), Sheet::new(visit, visit.t("商品审核", "Product review"), "/desk"));
    let tab = |status: &'static str| Tab {
        label: named(visit.lang, status),
        count: all.iter().filter(|row| row.status == status).count(),
        link: format!("/desk?list={status}"),
        is_current: status == list,
    };
    sheet.tabs(LISTS.map(tab).into());
    let label = visit.t("商品、商户、编号或提交人", "Product, merchant, ID or submitter");
    sheet.form(Form::search(visit, "/desk", label).hidden("list", [list]));

    all.retain(|row| {
        row.status == list && visit.is_wanted(&[&row.title, &row.merchant, &row.product_id, &row.uploaded_by])
    });
    let (rows, paged) = sheet.part_of(all);
    let mut table = Table::new([
        visit.t("商品", "Product"),
        visit.t("商户", "Merchant"),
        visit.t("类型", "Type"),
        visit.t("价格", "Price"),
        visit.t("发货时限", "Delivery timeout"),
        visit.t("提交时间", "Submitted"),
        visit.t("状态", "Status"),
        visit.t("操作", "Actions"),
    ]);
    for row in rows {
        table.row([
            Cell::text(&row.title).over(&row.product_id),
            Cell::text(&row.merchant),
            Cell::text(named(visit.lang, row.application)).over(named(visit.lang, row.scope)),
            Cell::yuan(&row.price),
            Cell::count(format!("{} {}", seconds(row.delivery_deadline_ms), visit.t("秒", "s"))),
            Cell::timestamp(&row.uploaded_at).over(&row.uploaded_by),
            row.status_cell(visit.lang),
            sheet.actions(&forms(visit, &row)),
        ]);
    }
    sheet.table_or(table, visit.t("没有符合条件的商品。", "No matching products."));
    sheet.pages(paged);
    Ok(sheet.shown(why))
}

/// Formats milliseconds as seconds without trailing zeros: `30`, `1.5`.
fn seconds(ms: u32) -> String {
    format!("{}.{:03}", ms / 1_000, ms % 1_000).trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Returns the forms that apply to a product in its current status.
fn forms(visit: &Visit, row: &ProductRow) -> Vec<Form> {
    let path = |action: &str| format!("/desk/goods/{}/{action}", row.product_id);
    match row.status {
        "in_review" => vec![
            Form::post(path("review")).approving(visit.t("通过", "Approve")),
            Form::rejection(visit.lang, &path("review")),
        ],
        "approved" => vec![Form::post(path("publish")).hidden("list", [row.status]).button(visit.t("上架", "Publish"))],
        "published" => vec![withdraw_form(visit.lang, path("withdraw")).hidden("list", [row.status])],
        _ => Vec::new(),
    }
}

pub(super) async fn review(visit: Visit) -> Shown {
    change(visit, "review").await
}

pub(super) async fn publish(visit: Visit) -> Shown {
    change(visit, "publish").await
}

pub(super) async fn withdraw(visit: Visit) -> Shown {
    change(visit, "withdraw").await
}

/// Changes a product and goes on with the list it was in.
async fn change(visit: Visit, action: &str) -> Shown {
    let reviewer = visit.must_be_reviewer()?;
    match act(&visit, &reviewer, ["products", action]).await {
        Ok(()) if list_of(&visit) == LISTS[0] => Ok(visit.goes_to("/desk")),
        Ok(()) => Ok(visit.goes_to(&format!("/desk?list={}", list_of(&visit)))),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
