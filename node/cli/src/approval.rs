//! `mpss approval`, and the wait of other commands for a checker.

use mpss_client::approvals::ApprovalResponse;
use mpss_client::{ApprovalDecision, Request};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Permission;
use mpss_domain::{ApprovalId, ProductId};
use serde_json::{Value, json};

use super::arguments::sales::ApprovalSubcommand;
use super::rows::{fields, items, table, text};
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

fn request(id: &str) -> Request {
    Request::at("GET", &["approvals", id])
}

fn is_pending(approval: &Value) -> bool {
    approval["status"] == "waiting"
}

/// Returns the pending requests that the caller made or may approve, oldest first.
fn pending(operator: &OperatorClient) -> Result<Vec<Value>, Failure> {
    let mut all: Vec<Value> = Vec::new();
    loop {
        let after = all.last().map(|last| ("after", text(last, "approval_id")));
        let page = operator.call(&Request::<Vec<Value>>::at("GET", &["approvals"]).query(after.as_slice()))?;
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
) -> Result<Option<Value>, Failure> {
    let is_same = |row: &Value| row["permission"] == permission.rule().name && row["about"][0] == subject;
    Ok(pending(operator)?.into_iter().find(is_same))
}

/// Reports the approval request in `response`, if it has one, and with `wait` waits for the decision. Returns the id of
/// the request if it is still pending, and `None` if the operation is applied.
///
/// # Errors
/// Fails if the request is rejected, expires, or is refused on approval.
pub(super) fn settle<'a>(
    operator: &OperatorClient,
    response: &'a Value,
    wait: bool,
    printer: &mut Printer,
) -> Result<Option<&'a str>, Failure> {
    let Some(id) = response["approval_id"].as_str() else { return Ok(None) };
    printer.record("approval_id", id);
    eprintln!("{id} awaits approval at {}/operator/approvals", operator.url());
    if !wait {
        return Ok(Some(id));
    }
    let approval = operator.poll(&request(id), is_pending)?;
    if approval["status"] == "done" { Ok(None) } else { Err(Failure::check(summary(&approval))) }
}

fn summary(approval: &Value) -> String {
    let (id, checker) = (text(approval, "approval_id"), text(approval, "checker"));
    match text(approval, "status") {
        "waiting" => format!("{id} awaits approval"),
        "done" => format!("{id} is approved by {checker}, and applied"),
        "rejected" => format!("{id} is rejected by {checker}"),
        "failed" => format!("{id} was approved by {checker}, but then refused ({})", text(approval, "refusal")),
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
    let mut rows = approvals.clone();
    rows.extend(products.iter().map(|product| {
        json!({
            "approval_id": product["product_id"], "permission": Permission::ProductReview.rule().name,
            "about": [product["title"], product["price"]], "maker": product["uploaded_by"], "approvers": ["reviewer"],
        })
    }));
    printer.table(&table(&rows, &["/approval_id", "/permission", "/about", "/maker", "/approvers", "/expires_at"]));
    printer.record("approvals", approvals);
    printer.record("products", products);
    printer.conclude(format!("awaiting approval: {}", rows.len()));
    Ok(())
}

fn show(operator: &OperatorClient, id: &str, wait: bool, printer: &mut Printer) -> Result<(), Failure> {
    let approval = operator.poll(&request(id), |approval| wait && is_pending(approval))?;
    let mut shown = approval.clone();
    shown["operation"] = Permission::from_name(text(&approval, "permission")).map(|it| it.rule().en).into();
    shown["requested_at"] = id.parse::<ApprovalId>().ok().map(|id| id.issued_at().to_string()).into();
    let pointers =
        ["/operation", "/permission", "/about", "/maker", "/requested_at", "/reason", "/approvers", "/expires_at"];
    printer.table(&fields(&shown, &pointers));
    for (field, columns) in
        [("changes", &["/field", "/before", "/after"][..]), ("postings", &["/account", "/amount"][..])]
    {
        if !items(&approval, field).is_empty() {
            printer.heading(field);
            printer.table(&table(items(&approval, field), columns));
        }
    }
    for message in items(&approval, "sms").iter().filter_map(Value::as_str) {
        printer.line(format!("SMS: {message}"));
    }
    if let Some(refusal) = approval["refusal"].as_str().filter(|_| is_pending(&approval)) {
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
    let mut approval = operator.send(&request(id))?;
    if is_pending(&approval) {
        let decision = ApprovalDecision { approved, reason: reason.map(str::to_owned) };
        operator.send(&Request::at("POST", &["approvals", id, "decision"]).json(decision))?;
        approval = operator.send(&request(id))?;
    }
    let wanted = if approved { "done" } else { "rejected" };
    if approval["status"] != wanted {
        return Err(Failure::check(summary(&approval)));
    }
    conclude(&approval, printer);
    Ok(())
}

fn conclude(approval: &Value, printer: &mut Printer) {
    printer.record("approval", approval);
    if let Some(code) = approval["approver_code"].as_str() {
        printer.record("activation_code", code);
        printer.line(format!("activation code: {code}"));
        printer.line("give it directly to the invited user, never to the maker");
    }
    printer.conclude(summary(approval));
}
