//! The monthly bill (月账单): the monthly statements of all the subscriber's accounts, on one printable page.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_client::{AccountMonthResponse, endpoints};
use mpss_domain::{LogTime, Msisdn};
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::AccountKind;

use super::accounts;
use super::statement::{Line, with_titles};

#[derive(Template)]
#[template(path = "portal/subscriber/monthly_bill.html")]
struct MonthlyBillPage {
    p: Layout,
    number: String,
    month: String,
    sections: Vec<Section>,
}

/// The part of the bill for one account.
struct Section {
    kind: AccountKind,
    /// The statement, whose entries have moved to `lines`.
    statement: AccountMonthResponse,
    lines: Vec<Line>,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let today = LogTime(request.portal.env().clock.wall_ms()).business_day().to_string();
    let month = request.query.non_empty("month").unwrap_or(&today[.."2026-11".len()]).to_owned();
    let (sections, problem) = match sections(&request, msisdn, &month).await {
        Ok(sections) => (sections, None),
        Err(problem) => (Vec::new(), Some(problem)),
    };
    let (p, status) = request.layout_with_error(request.t("月账单", "Monthly bill"), "/monthly-bill", problem.as_ref());
    Ok(request.render(status, &MonthlyBillPage { p, number: msisdn.to_string(), month, sections }))
}

async fn sections(request: &PageRequest, msisdn: Msisdn, month: &str) -> Result<Vec<Section>, ApiProblem> {
    let mut sections = Vec::new();
    for account in accounts::accounts_of(request, msisdn).await? {
        let statement = request.api().call(endpoints::account_month(&account.account_id, month)).await?;
        sections.push(Section { kind: account.kind, statement, lines: Vec::new() });
    }
    // Titles are optional, so their requests come last and cannot use up the rate limit for the figures.
    for section in &mut sections {
        section.lines = with_titles(request, std::mem::take(&mut section.statement.entries)).await;
    }
    Ok(sections)
}
