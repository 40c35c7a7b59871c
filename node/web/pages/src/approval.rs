//! The description of an approval request for its checker.

use mpss_client::approvals::ApprovalResponse;
use mpss_domain::staff::Permission;

use crate::builder::{Cell, Table};
use crate::operations::{operation_title, permission_title};
use crate::request::PageRequest;
use crate::subjects;

/// What an approval request will change.
#[derive(Default)]
pub struct Description {
    /// The record that the request is about.
    pub subject: Cell,
    /// Further labelled values.
    pub facts: Vec<(&'static str, Cell)>,
    /// Tables with their headings.
    pub tables: Vec<(&'static str, Table)>,
    /// The fields of the request's changes that this covers. All others must still be shown.
    pub covered: &'static [&'static str],
}

/// Returns the title of the operation that a request asks for. It is that of the permission if this replica lacks the
/// request.
pub fn request_title<'a>(request: &PageRequest, approval: &'a ApprovalResponse) -> &'a str {
    let specific = request.read_local(Permission::ApprovalRead, |state| {
        let case = state.approval_request(approval.approval_id.value())?.case(state);
        operation_title(request.lang, &approval.permission, &case.about, [&case.before, &case.after])
    });
    let general = || Some(permission_title(request.lang, Permission::from_name(&approval.permission)?));
    specific.or_else(general).unwrap_or(&approval.permission)
}

/// Returns what a request is about. A request of account recovery begins with an internal name, which is left out.
pub fn about(approval: &ApprovalResponse) -> String {
    // The title says all that their subjects do.
    if let Some(
        Permission::GroupChange | Permission::PlanInstall | Permission::NumberPort | Permission::IncidentRefund,
    ) = Permission::from_name(&approval.permission)
    {
        return String::new();
    }
    let is_recovery = matches!(
        Permission::from_name(&approval.permission),
        Some(
            Permission::LossLift
                | Permission::IdDocumentRecord
                | Permission::PasswordReset
                | Permission::PasswordUnlock
        )
    );
    approval.about.get(usize::from(is_recovery)..).unwrap_or_default().join(" · ")
}

/// Returns the names of what a request is about, without those that its title implies.
pub fn subject_names(request: &PageRequest, approval: &ApprovalResponse) -> Vec<String> {
    // A name that a person chose could be mistaken for another kind of object.
    let is_chosen = ["user.", "token.", "channel."].iter().any(|start| approval.permission.starts_with(start));
    let name = |part: &str| match part {
        _ if is_chosen || part.contains(' ') => part.to_owned(),
        "policy-file" | "blocklist" | "chart-of-accounts" => String::new(),
        _ => subjects::name(request, part).replace('`', ""),
    };
    let mut names: Vec<_> = about(approval).split(" · ").map(name).filter(|name| !name.is_empty()).collect();
    names.dedup();
    names
}
