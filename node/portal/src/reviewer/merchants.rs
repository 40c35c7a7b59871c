//! Merchants: who sells here, and who may no longer.

use std::collections::BTreeMap;

use askama::Template;
use mpss_channels::http::ApiProblem;
use mpss_domain::State;
use mpss_domain::products::ProductStatus;
use mpss_domain::sps::admission::RiskGrade;

use super::act;
use crate::page::Page;
use crate::paging::Paged;
use crate::visit::{Shown, Visit};

/// Merchants on one page.
const ROWS: usize = 50;

#[derive(Template)]
#[template(path = "portal/reviewer/merchants.html")]
struct Merchants {
    p: Page,
    q: String,
    merchants: Paged<Merchant>,
}

struct Merchant {
    sp_id: String,
    name: String,
    is_suspended: bool,
    risk_grade: Option<&'static str>,
    /// Products that are on sale, or would be were the merchant not suspended.
    products: usize,
    admitted_at: String,
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.must_be_reviewer()?;
    let state = visit.told(visit.portal.api.look(State::clone).await)?;
    let mut on_sale = BTreeMap::<_, usize>::new();
    for product in state.products().filter(|product| product.status == ProductStatus::Published) {
        *on_sale.entry(product.terms().sp).or_default() += 1;
    }
    let all = state.sps().map(|sp| Merchant {
        sp_id: sp.id.to_string(),
        name: sp.name.clone(),
        is_suspended: sp.suspended,
        risk_grade: state.grade_of(sp.id).map(RiskGrade::name),
        products: on_sale.get(&sp.id).copied().unwrap_or_default(),
        admitted_at: sp.admitted_at.to_string(),
    });
    let wanted = all.filter(|merchant| visit.is_wanted(&[&merchant.name, &merchant.sp_id])).collect();
    let merchants = visit.paged("/desk/sps", wanted, ROWS);
    let (p, status) = visit.page_with(visit.t("商户", "Merchants"), "/desk/sps", why);
    Ok(visit.shows(status, &Merchants { p, q: visit.query.get("q").to_owned(), merchants }))
}

pub(super) async fn suspend(visit: Visit) -> Shown {
    change(visit, "suspend").await
}

pub(super) async fn resume(visit: Visit) -> Shown {
    change(visit, "resume").await
}

async fn change(visit: Visit, action: &str) -> Shown {
    let reviewer = visit.must_be_reviewer()?;
    match act(&visit, &reviewer, ["sps", action]).await {
        Ok(()) => Ok(visit.goes_to("/desk/sps")),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
