//! Products, by what the reviewer can do with them.

use askama::Template;
use mpss_channels::http::ApiProblem;
use mpss_domain::State;

use super::act;
use crate::page::Page;
use crate::paging::Paged;
use crate::products::{ProductRow, rows};
use crate::visit::{Shown, Visit};

/// Products on one page.
const ROWS: usize = 24;
/// Statuses, each with a list of its own; the first is shown when none is named.
const LISTS: [&str; 5] = ["in_review", "approved", "published", "withdrawn", "rejected"];

#[derive(Template)]
#[template(path = "portal/reviewer/products.html")]
struct Products {
    p: Page,
    /// Each status with its number of products.
    lists: Vec<(&'static str, usize)>,
    list: &'static str,
    q: String,
    products: Paged<ProductRow>,
}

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
    let all = rows(&visit.told(visit.portal.api.look(State::clone).await)?);
    let count = |list: &str| all.iter().filter(|row| row.status == list).count();
    let (lists, list) = (LISTS.map(|list| (list, count(list))).to_vec(), list_of(visit));
    let is_wanted = |row: &ProductRow| {
        row.status == list && visit.is_wanted(&[&row.title, &row.merchant, &row.product_id, &row.uploaded_by])
    };
    let products = visit.paged("/desk", all.into_iter().filter(is_wanted).collect(), ROWS);
    let (p, status) = visit.page_with(visit.t("商品审核", "Product review"), "/desk", why);
    Ok(visit.shows(status, &Products { p, lists, list, q: visit.query.get("q").to_owned(), products }))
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
