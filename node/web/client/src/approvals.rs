//! Approval requests (maker-checker) and the preview of their effects.

use std::collections::BTreeMap;

use mpss_values::{ApprovalId, ApprovalStatus, Role, Timestamp, WorkOrderId, Yuan};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// An operation that needs a second user's approval.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ApprovalRequest)]
pub struct ApprovalResponse {
    /// The id of the approval request.
    pub approval_id: ApprovalId,
    /// The name of the permission that the operation requires.
    pub permission: String,
    /// `waiting`, `done`, `rejected`, `expired`, or `failed` if the operation was refused on approval.
    pub status: ApprovalStatus,
    /// The ids of the records that the operation concerns.
    pub about: Vec<String>,
    /// The maker.
    pub maker: String,
    /// The maker's reason; may be empty.
    pub reason: String,
    /// The work order that the maker named.
    pub work_order_id: Option<WorkOrderId>,
    /// Roles that may approve it.
    pub approvers: Vec<Role>,
    /// The user who approved or rejected the request. Users of an SP get the staff number instead of the name.
    pub checker: Option<String>,
    /// The time at which the request expires undecided. Requests for awards, adjustments and settlements do not expire.
    pub expires_at: Option<Timestamp>,
    /// While pending: the values that the operation would change. Only a checker receives full account numbers.
    pub changes: Vec<ApprovalChange>,
    /// While pending: the postings that it would make in this province, except those that depend on another system's
    /// response. Empty for users of an SP, and for the refunds of an incident.
    pub postings: Vec<ApprovalPosting>,
    /// While pending: the SMS that it would send. Empty like the postings.
    pub sms: Vec<String>,
    /// The error code with which an approval by the caller would be refused now. For a failed request, the cause.
    pub refusal: Option<String>,
    /// Only for the checker of an invitation: the activation code that the invited user needs in addition to the
    /// maker's link.
    pub approver_code: Option<String>,
}

/// One value that an operation changes.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ApprovalChange {
    /// The dotted path of the value. Amounts in a policy are in fen.
    pub field: String,
    /// The current value; may be empty.
    pub before: String,
    /// The new value; may be empty.
    pub after: String,
}

/// One posting that an operation would make.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ApprovalPosting {
    /// The ledger account.
    pub account: String,
    /// In yuan: a debit is positive, a credit negative.
    pub amount: Yuan,
}

impl ApprovalResponse {
    /// The page size of the list of approval requests.
    pub const PAGE: usize = 50;
}

impl ApprovalChange {
    /// Returns the leaves in which two JSON values differ.
    #[must_use]
    pub fn between(sides: [&Value; 2]) -> Vec<Self> {
        let mut leaves = BTreeMap::<String, [String; 2]>::new();
        for (side, whole) in sides.into_iter().enumerate() {
            let mut open = vec![(String::new(), whole)];
            while let Some((path, value)) = open.pop() {
                match value {
                    Value::Null => {}
                    Value::Object(fields) => {
                        open.extend(fields.iter().map(|(name, value)| (format!("{path}.{name}"), value)))
                    }
                    Value::Array(all) if all.iter().all(Value::is_string) => {
                        leaves.entry(path).or_default()[side] =
                            all.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(", ");
                    }
                    Value::Array(all) => open
                        .extend(all.iter().enumerate().map(|(position, value)| (format!("{path}.{position}"), value))),
                    _ => {
                        leaves.entry(path).or_default()[side] =
                            value.as_str().map_or_else(|| value.to_string(), str::to_owned)
                    }
                }
            }
        }
        let changed = leaves.into_iter().filter(|(_, [before, after])| before != after);
        changed
            .map(|(path, [before, after])| ApprovalChange {
                field: path.trim_start_matches('.').to_owned(),
                before,
                after,
            })
            .collect()
    }
}

/// What any write that may need a checker has in its response.
#[derive(Debug, Clone, Deserialize)]
pub struct WriteReceipt {
    /// The approval request; absent if the write has taken effect.
    pub approval_id: Option<ApprovalId>,
    /// The token or the invitation link that the write has created.
    pub secret: Option<String>,
}
