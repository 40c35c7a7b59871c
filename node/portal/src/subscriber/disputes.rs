//! A subscriber's disputes (争议): the form that opens one, and its progress.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_client::support::disputes::{self, DisputeResponse, OrderDisputesResponse};
use mpss_pages::disputes::{attach, download, next_step, open, send_entry, state_of};
use mpss_pages::labelled::Selectable;
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{DisputeActionKind, DisputeGround};

#[derive(Template)]
#[template(path = "portal/subscriber/order_disputes.html")]
struct OrderDisputesPage<'a> {
    p: Layout,
    order: &'a str,
    found: OrderDisputesResponse,
    /// The value and the label of each ground, and the attribute that selects it.
    reasons: Vec<(&'static str, &'static str, &'static str)>,
    amount: String,
    text: &'a str,
}

impl OrderDisputesPage<'_> {
    fn state(&self, row: &DisputeResponse) -> &'static str {
        state_of(self.p.lang, row)
    }
}

#[derive(Template)]
#[template(path = "portal/subscriber/dispute.html")]
struct DisputePage<'a> {
    p: Layout,
    row: DisputeResponse,
    state: &'static str,
    next: Option<String>,
    text: &'a str,
}

impl DisputePage<'_> {
    fn may(&self, action: DisputeActionKind) -> bool {
        self.row.actions.contains(&action)
    }
}

pub(super) async fn of_order(request: PageRequest) -> PageResult {
    order_page(&request, None).await
}

pub(super) async fn create(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    match open(&request, request.id()).await {
        Ok(id) => Ok(request.redirect(&format!("/disputes/{id}"))),
        Err(problem) => order_page(&request, Some(&problem)).await,
    }
}

async fn order_page(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_subscriber()?;
    let (order, form) = (request.id(), &request.form);
    let found = request.or_error_page(request.api().call(disputes::disputes_of_order(order)).await)?;
    let (p, status) = request.layout_with_error(request.t("订单争议", "Dispute this order"), &request.path, problem);
    let selection = |reason: &str| if reason == form.get("reason") { " selected" } else { "" };
    let reasons =
        DisputeGround::options(request.lang).into_iter().map(|(name, label)| (name, label, selection(name))).collect();
    let amount = form
        .non_empty("amount")
        .map(str::to_owned)
        .or(found.disputable.map(|most| most.to_string()))
        .unwrap_or_default();
    Ok(request.render(status, &OrderDisputesPage { p, order, found, reasons, amount, text: form.get("text") }))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    dispute_page(&request, None).await
}

async fn dispute_page(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_subscriber()?;
    let row = request.or_error_page(request.api().call(disputes::dispute(request.id())).await)?;
    let path = format!("/disputes/{}", row.dispute_id);
    let (p, status) = request.layout_with_error(request.t("争议", "Dispute"), &path, problem);
    let (state, next) = (state_of(request.lang, &row), next_step(request.lang, &row));
    Ok(request.render(status, &DisputePage { p, row, state, next, text: request.form.get("text") }))
}

async fn finish(request: &PageRequest, result: Result<(), ApiProblem>) -> PageResult {
    match result {
        Ok(()) => Ok(request.redirect(&format!("/disputes/{}", request.id()))),
        Err(problem) => dispute_page(request, Some(&problem)).await,
    }
}

pub(super) async fn add_entry(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    let result = send_entry(&request).await;
    finish(&request, result).await
}

pub(super) async fn upload(mut request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    let file = request.upload.take();
    let result = attach(&request, file).await;
    finish(&request, result).await
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    download(&request).await
}
