//! Names the operations of approval requests and audit records.

use mpss_client::approvals::ApprovalChange;
use mpss_domain::staff::Permission;
use serde_json::Value;

use crate::lang::Lang;

/// Returns `true` if `permission` allows only reading.
pub fn is_read_only(permission: Permission) -> bool {
    match permission {
        // It covers both reading the payout file and instructing the payouts.
        Permission::PayoutRelease => false,
        Permission::TicketCheck | Permission::SpOwn | Permission::PersonSearch | Permission::AlarmShare => true,
        _ => permission.is_audited_read() || permission.rule().name.ends_with(".read"),
    }
}

/// Returns a title that fits every operation of `permission`.
pub fn permission_title(lang: Lang, permission: Permission) -> &'static str {
    match permission {
        Permission::ProductUpload => lang.t("上传或修改商品", permission.rule().en),
        _ => lang.t(permission.rule().zh, permission.rule().en),
    }
}

/// Returns `true` if a record changes the policy, whichever permission its keys need.
pub fn is_policy_change(action: &str, about: &[String]) -> bool {
    let is_policy =
        about.first().is_some_and(|subject| ["policy-file", "accounting-policy"].contains(&subject.as_str()));
    match Permission::from_name(action) {
        Some(Permission::PolicySet | Permission::PolicyPublish) => true,
        Some(Permission::AgreementSet) => is_policy,
        _ => false,
    }
}

/// Returns the title of an operation whose permission covers several, which its old and new values tell apart.
pub fn operation_title(lang: Lang, action: &str, about: &[String], sides: [&Value; 2]) -> Option<&'static str> {
    let [before, after] = sides;
    let has = |field: &str| after.get(field).is_some();
    let (zh, en) = match Permission::from_name(action)? {
        Permission::ProductUpload if has("price") => match ApprovalChange::between(sides).as_slice() {
            _ if before.is_null() => ("上传商品", "Upload a product"),
            [only] if only.field == "price" => ("修改商品价格", "Change a product's price"),
            _ => ("修改商品", "Change a product"),
        },
        Permission::ProductReview if after["rejected"].is_string() => ("商品审核：驳回", "Reject a product"),
        Permission::ProductReview if has("rejected") => ("商品审核：通过", "Approve a product"),
        Permission::SpAdmit if has("Reject") => ("入网审核：驳回", "Reject an application"),
        Permission::SpAdmit if has("Admit") => ("入网审核：通过", "Approve an application"),
        Permission::BlocklistSet if has("days") => ("加入黑名单", "Add to the blocklist"),
        Permission::BlocklistSet if has("status") => ("移出黑名单", "Remove from the blocklist"),
        Permission::AgreementSet => match about.first()?.as_str() {
            _ if is_policy_change(action, about) => (Permission::PolicySet.rule().zh, Permission::PolicySet.rule().en),
            "chart-of-accounts" => ("修改会计科目表", "Change the chart of accounts"),
            _ if has("last_four") => ("修改收款账户", "Change a payout account"),
            _ if has("general") => ("修改费率", "Change fees"),
            _ if has("valid_from") => ("修改协议", "Change an agreement"),
            _ if after.is_string() => ("修改文件格式", "Change a file layout"),
            _ => return None,
        },
        _ => return None,
    };
    Some(lang.t(zh, en))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_of_one_permission_have_titles_of_their_own() {
        let title =
            |action, after| operation_title(Lang::Chinese, action, &["own_funds".to_owned()], [&Value::Null, &after]);
        assert_eq!(title("blocklist.set", serde_json::json!({ "days": 90 })), Some("加入黑名单"));
        assert_eq!(title("blocklist.set", serde_json::json!({ "status": "removed" })), Some("移出黑名单"));
        assert_eq!(title("agreement.set", serde_json::json!({ "last_four": "1234" })), Some("修改收款账户"));
        assert_eq!(title("agreement.set", serde_json::json!({ "general": {}, "valid_from": "" })), Some("修改费率"));
        assert_eq!(title("agreement.set", Value::Null), None);
    }
}
