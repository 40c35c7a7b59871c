//! Merchants that ask to be admitted, with their documents.

use askama::Template;
use mpss_channels::http::ApiProblem;

use super::act;
use crate::page::Page;
use crate::view::{Application, Applications};
use crate::visit::{Shown, Visit};

/// Applications on the page, the oldest ones: the next follow when these are decided.
const ROWS: &str = "50";

#[derive(Template)]
#[template(path = "portal/reviewer/applications.html")]
struct AllApplications {
    p: Page,
    applications: Vec<Application>,
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    visit.must_be_reviewer()?;
    let asked = [("status", "in_review"), ("limit", ROWS)];
    let Applications { applications } = visit.told(visit.api().get(&["sp-applications"], &asked).await)?;
    let (p, status) = visit.page_with(visit.t("商户申请", "Merchant applications"), "/desk/applications", why);
    Ok(visit.shows(status, &AllApplications { p, applications }))
}

pub(super) async fn review(visit: Visit) -> Shown {
    let reviewer = visit.must_be_reviewer()?;
    match act(&visit, &reviewer, ["sp-applications", "review"]).await {
        Ok(()) => Ok(visit.goes_to("/desk/applications")),
        Err(why) => page(&visit, Some(&why)).await,
    }
}
