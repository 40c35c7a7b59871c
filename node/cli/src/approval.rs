//! `mpss approval`, and the wait of other commands for a checker.

use mpss_client::approvals::ApprovalResponse;
use mpss_client::{ApprovalDecision, Request, endpoints};
use mpss_domain::ProductId;
use mpss_domain::staff::Permission;
use mpss_values as values;
use mpss_values::ApprovalStatus;
use serde_json::json;

use super::arguments::sales::ApprovalSubcommand;
use super::rows::{fields, table};
use super::staff::OperatorClient;
use super::{Failure, Printer, product};

pub(super) fn run(
    operator: &OperatorClient,
    action: &ApprovalSubcommand,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let is_product = |id: &str| id.parse::<ProductId>().is_ok();
    match action {
        ApprovalSubcommand::List => list(operator, printer),
        ApprovalSubcommand::Show { id } if is_product(id) => product::show(operator, id, wait, printer),
        ApprovalSubcommand::Show { id } => show(operator, id, wait, printer),
        ApprovalSubcommand::Approve { id, terms_version, .. } if is_product(id) => {
            product::review(operator, id, None, *terms_version, printer)
        }
        ApprovalSubcommand::Approve { id, reason, .. } => decide(operator, id, true, reason.as_deref(), printer),
        ApprovalSubcommand::Reject { id, reason } if is_product(id) => {
            product::review(operator, id, Some(reason.as_str()), 1, printer)
        }
        ApprovalSubcommand::Reject { id, reason } => decide(operator, id, false, Some(reason.as_str()), printer),
    }
}

fn is_pending(approval: &ApprovalResponse) -> bool {
    approval.status == ApprovalStatus::Waiting
}

/// Returns the pending requests that the caller made or may approve, oldest first.
fn pending(operator: &OperatorClient) -> Result<Vec<ApprovalResponse>, Failure> {
    let mut all: Vec<ApprovalResponse> = Vec::new();
    loop {
        let after = all.last().map(|last| ("after", last.approval_id.as_str()));
        let page = operator.call(&endpoints::approvals().query(after.as_slice()))?;
        let is_last = page.len() < ApprovalResponse::PAGE;
        all.extend(page);
        if is_last {
            return Ok(all);
        }
    }
}

/// Returns a pending request for `permission` about `subject`, so that a repeated command does not make a second one.
pub(super) fn find_pending(
    operator: &OperatorClient,
    permission: Permission,
    subject: &str,
) -> Result<Option<ApprovalResponse>, Failure> {
    let is_same = |row: &ApprovalResponse| {
        row.permission == permission.rule().name && row.about.first().is_some_and(|first| first == subject)
    };
    Ok(pending(operator)?.into_iter().find(is_same))
}

/// Reports the approval request in `request`, if it has one, and with `wait` waits for the decision. Returns the id of
/// the request if it is still pending, and `None` if the operation is applied.
///
/// # Errors
/// Fails if the request is rejected, expires, or is refused on approval.
pub(super) fn settle(
    operator: &OperatorClient,
    request: Option<values::ApprovalId>,
    wait: bool,
    printer: &mut Printer,
) -> Result<Option<values::ApprovalId>, Failure> {
    let Some(id) = request else { return Ok(None) };
    printer.record("approval_id", &id);
    eprintln!("{id} awaits approval at {}/operator/approvals", operator.url());
    if !wait {
        return Ok(Some(id));
    }
    let approval = operator.poll(&endpoints::approval(&id), is_pending)?;
    if approval.status == ApprovalStatus::Done { Ok(None) } else { Err(Failure::check(summary(&approval))) }
}

fn summary(approval: &ApprovalResponse) -> String {
    let id = &approval.approval_id;
    let checker = approval.checker.as_deref().unwrap_or_default();
    match approval.status {
        ApprovalStatus::Waiting => format!("{id} awaits approval"),
        ApprovalStatus::Done => format!("{id} is approved by {checker}, and applied"),
        ApprovalStatus::Rejected => format!("{id} is rejected by {checker}"),
        ApprovalStatus::Failed => format!(
            "{id} was approved by {checker}, but then refused ({})",
            approval.refusal.as_deref().unwrap_or_default()
        ),
        status => format!("{id} is {status}"),
    }
}

fn list(operator: &OperatorClient, printer: &mut Printer) -> Result<(), Failure> {
    let approvals = pending(operator)?;
    // Users of an SP may not list products.
    let products = match product::list(operator, None, Some("in_review")) {
        Err(failure) if failure.message.ends_with("(not_permitted)") => Vec::new(),
        products => products?,
    };
    let mut rows = Vec::from_iter(approvals.iter().map(|approval| json!(approval)));
    rows.extend(products.iter().map(|product| {
        let price = if product.open_amount {
            json!(format!("any amount up to {}", product.price))
        } else {
            json!(product.price)
        };
        json!({
            "approval_id": product.product_id, "permission": Permission::ProductReview.rule().name,
            "about": [product.title, price], "maker": product.uploaded_by, "approvers": ["reviewer"],
        })
    }));
    printer.table(&table(&rows, &["/approval_id", "/permission", "/about", "/maker", "/approvers", "/expires_at"]));
    printer.record("approvals", approvals);
    printer.record("products", products);
    printer.conclude(format!("awaiting approval: {}", rows.len()));
    Ok(())
}

fn show(operator: &OperatorClient, id: &str, wait: bool, printer: &mut Printer) -> Result<(), Failure> {
    let approval = operator.poll(&endpoints::approval(id), |approval| wait && is_pending(approval))?;
    let mut shown = json!(approval);
    shown["operation"] = Permission::from_name(&approval.permission).map(|it| it.rule().en).into();
    shown["requested_at"] = json!(approval.approval_id.issued_at());
    let pointers =
        ["/operation", "/permission", "/about", "/maker", "/requested_at", "/reason", "/approvers", "/expires_at"];
    printer.table(&fields(&shown, &pointers));
    if !approval.changes.is_empty() {
        printer.heading("changes");
        printer.table(&table(&approval.changes, &["/field", "/before", "/after"]));
    }
    if !approval.postings.is_empty() {
        printer.heading("postings");
        printer.table(&table(&approval.postings, &["/account", "/amount"]));
    }
    for message in &approval.sms {
        printer.line(format!("SMS: {message}"));
    }
    if let Some(refusal) = approval.refusal.as_ref().filter(|_| is_pending(&approval)) {
        printer.line(format!("your approval would be refused ({refusal})"));
    }
    conclude(&approval, printer);
    Ok(())
}

fn decide(
    operator: &OperatorClient,
    id: &str,
    approved: bool,
    reason: Option<&str>,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut approval = operator.call(&endpoints::approval(id))?;
    if is_pending(&approval) {
        let decision = ApprovalDecision { approved, reason: reason.map(str::to_owned) };
        operator.send(&Request::at("POST", &["approvals", id, "decision"]).json(decision))?;
        approval = operator.call(&endpoints::approval(id))?;
    }
    let wanted = if approved { ApprovalStatus::Done } else { ApprovalStatus::Rejected };
    if approval.status != wanted {
        return Err(Failure::check(summary(&approval)));
    }
    conclude(&approval, printer);
    Ok(())
}

fn conclude(approval: &ApprovalResponse, printer: &mut Printer) {
    printer.record("approval", approval);
    if let Some(code) = approval.approver_code.as_ref() {
        printer.record("activation_code", code);
        printer.line(format!("activation code: {code}"));
        printer.line("give it directly to the invited user, never to the maker");
    }
    printer.conclude(summary(approval));
}
