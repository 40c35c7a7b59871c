//! Shows the changes of approval requests and audit records, whichever capability they belong to.

use mpss_client::approvals::ApprovalChange;
use mpss_corporate::pages::staff::approval as corporate;
use mpss_domain::staff::Permission;
use mpss_pages::builder::Cell;
use mpss_pages::field_labels;
use mpss_pages::labelled::{self, Selectable};
use mpss_pages::labels::{label, province_name};
use mpss_pages::lang::Lang;
use mpss_pages::terms::term;
use mpss_routing::plan_file::operator_name;
use mpss_values as values;
use serde_json::Value;

/// Returns `true` if a record changes the policy, whichever permission its keys need.
pub(crate) fn is_policy_change(action: &str, about: &[String]) -> bool {
    let is_policy =
        about.first().is_some_and(|subject| ["policy-file", "accounting-policy"].contains(&subject.as_str()));
    match Permission::from_name(action) {
        Some(Permission::PolicySet | Permission::PolicyPublish) => true,
        Some(Permission::AgreementSet) => is_policy,
        _ => false,
    }
}

/// Returns the title of an operation whose permission covers several, which its new values tell apart.
pub(crate) fn operation_title(lang: Lang, action: &str, about: &[String], after: &Value) -> Option<&'static str> {
    let has = |field: &str| after.get(field).is_some();
    let (zh, en) = match Permission::from_name(action)? {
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

/// Returns one fact of the identity check that a request relies on, in words.
fn identity_check(lang: Lang, change: &ApprovalChange) -> [Cell; 3] {
    let words = match (change.field.as_str(), change.after.as_str()) {
        ("outlet", name) => name.to_owned(),
        (_, "true") => lang.t("是", "Yes").to_owned(),
        (_, "false") => lang.t("否", "No").to_owned(),
        (_, names) => names.split(", ").map(|name| label(lang, name)).collect::<Vec<_>>().join(lang.t("、", ", ")),
    };
    [Cell::text(field_labels::label(lang, &change.field)), Cell::default(), Cell::text(words)]
}

/// Returns a change of the number plan, or a figure of a port file, with the names of the provinces.
fn numbering(lang: Lang, action: &str, change: &ApprovalChange) -> [Cell; 3] {
    let name = |code: &str| code.parse().map_or(code, |province| province_name(lang, province)).to_owned();
    let item = |item: &str| match (change.field.as_str(), item.split(' ').collect::<Vec<_>>().as_slice()) {
        (_, ["and", rest, "more"]) => lang.t(format!("另有 {rest} 项"), item.to_owned()),
        ("lines", [blocks, code, operator]) => format!("{blocks} {} ({})", name(code), operator_label(lang, operator)),
        ("kept_blocks", [block, code, count]) => {
            let home = name(code.trim_end_matches(':'));
            lang.t(format!("{block} {home}（{count} 户）"), format!("{block} {home} (subscribers: {count})"))
        }
        ("silent_provinces", [code]) => name(code),
        _ => item.to_owned(),
    };
    let list = |items: &str| items.split(", ").map(item).collect::<Vec<_>>().join(lang.t("、", ", "));
    [field_labels::label_in(lang, action, &change.field), list(&change.before), list(&change.after)].map(Cell::text)
}

/// Returns the name of an operator as an audit record spells it, such as `"ChinaTelecom"`.
fn operator_label(lang: Lang, json: &str) -> &str {
    serde_json::from_str(json).map_or(json, |operator| label(lang, operator_name(operator)))
}

/// Returns a change of the cluster, such as `add_learner 4 HOST:PORT URL`, in words.
fn group_change(lang: Lang, change: &ApprovalChange) -> [Cell; 3] {
    let (kind, target) = change.after.split_once(' ').unwrap_or((&change.after, ""));
    let name = match kind {
        _ if target.ends_with(": done") => lang.t("已执行", "Done"),
        "add_learner" => lang.t("添加节点（编号与地址）", "Add a node (number and addresses)"),
        "change_voters" => lang.t("今后参与投票的节点", "Voters from now on"),
        "remove_learner" => lang.t("移除节点", "Remove node"),
        "transfer_leadership" => lang.t("设为主节点", "Make leader"),
        "drain" => lang.t("排空节点", "Drain node"),
        "undrain" => lang.t("恢复节点服务", "Resume node"),
        other => other,
    };
    [name, "", target.trim_end_matches(": done").trim_matches(['[', ']'])].map(Cell::text)
}

/// Returns `true` for the epoch of a number plan, which tells a person nothing.
pub(crate) fn is_technical(action: &str, change: &ApprovalChange) -> bool {
    action == Permission::PlanInstall.rule().name && change.field == "epoch"
}

fn import_label(lang: Lang, field: &str) -> &str {
    match field {
        "source" => lang.t("旧系统", "Old system"),
        "cut_off" => lang.t("截止时间", "Cut-off"),
        "ports" => lang.t("携号转网记录数", "Ports"),
        "subscribers" => lang.t("用户数", "Subscribers"),
        "accounts" => lang.t("账户数", "Accounts"),
        "wallets" => lang.t("钱包余额合计（元）", "Balances (yuan)"),
        "sps" => lang.t("商户数", "Merchants"),
        "sp_funds" => lang.t("应付商户款及风险准备金（元）", "Owed to merchants, with reserves (yuan)"),
        file_hash => file_hash,
    }
}

/// The fields whose values are names of the API.
const CHOICES: [&str; 7] = ["action", "kind", "mode", "party", "reason", "severity", "status"];

/// The enumerations of those fields that [`label`] does not know.
const TYPES: &[labelled::Options] = &[
    values::WorkOrderKind::options,
    values::DisputeReason::options,
    values::DisputeParty::options,
    values::RiskCaseStatus::options,
    values::BlocklistTargetKind::options,
    values::BlocklistMode::options,
];

/// Their values that only audit records show, each in Chinese and in English.
const WORDS: &[(&str, &str, &str)] = &[
    ("reply", "答复", "Reply"),
    ("ask_customer", "请用户补充材料", "Ask the customer"),
    ("ask_merchant", "询问商户", "Ask the merchant"),
    ("note", "内部备注", "Internal note"),
    ("record_call", "登记通话", "Record a call"),
    ("attach", "添加附件", "Attach a file"),
    ("assign", "指定处理人", "Assign"),
    ("link", "添加关联", "Add a link"),
    ("move", "转交", "Move"),
    ("escalate", "升级至二线", "Escalate"),
    ("pick_up", "接单", "Pick up"),
    ("return", "退回一线", "Return to the first line"),
    ("answer", "答复", "Answer"),
    ("solve", "办结", "Solve"),
    ("close", "关闭", "Close"),
    ("accept", "接受争议", "Accept the claim"),
    ("comment", "补充说明", "Comment"),
    ("appeal", "申诉", "Appeal"),
    ("withdraw", "撤回", "Withdraw"),
    ("freeze", "冻结", "Freeze"),
    ("unfreeze", "解冻", "Unfreeze"),
    ("suspend", "停用", "Suspend"),
    ("ignore", "暂不监测", "Ignore"),
    ("device", "收银设备", "Device"),
    ("portal", "网页收银台", "Web till"),
    ("sign", "收款码", "Printed sign"),
    ("critical", "紧急", "Critical"),
    ("major", "重要", "Major"),
    ("minor", "次要", "Minor"),
    ("warning", "提示", "Warning"),
];

/// Like [`term`], with words for booleans and for the values of [`CHOICES`].
fn in_words(lang: Lang, action: &str, change: &ApprovalChange) -> [Cell; 3] {
    let word = |text: &str| match text {
        "true" => Some(lang.t("是", "Yes").to_owned()),
        "false" => Some(lang.t("否", "No").to_owned()),
        _ if CHOICES.contains(&change.field.as_str()) => {
            let own = WORDS.iter().find(|(known, ..)| *known == text).map(|(_, zh, en)| lang.t(*zh, *en));
            Some(own.or_else(|| labelled::find(lang, text, TYPES)).unwrap_or_else(|| label(lang, text)).to_owned())
        }
        _ => None,
    };
    let [name, before, after] = term(lang, change);
    [
        field_labels::find(lang, &format!("{action}/{}", change.field)).map_or(name, Cell::text),
        word(&change.before).map_or(before, Cell::text),
        word(&change.after).map_or(after, Cell::text),
    ]
}

/// Returns the field, the old value and the new value of a change that needs the permission called `action`.
pub(crate) fn cells(lang: Lang, action: &str, change: &ApprovalChange) -> [Cell; 3] {
    match Permission::from_name(action) {
        Some(Permission::PolicySet | Permission::PolicyPublish | Permission::ProductUpload) => {
            in_words(lang, action, change)
        }
        Some(
            Permission::IdentityCheck
            | Permission::LossLift
            | Permission::IdDocumentRecord
            | Permission::PasswordReset
            | Permission::PasswordUnlock,
        ) => identity_check(lang, change),
        Some(Permission::UserRole) if change.field == "msisdn_changed" => {
            [lang.t("更换本人手机号码", "Own phone number is replaced"), "", lang.t("是", "Yes")].map(Cell::text)
        }
        Some(Permission::GroupChange | Permission::LeaderTransfer) => group_change(lang, change),
        Some(Permission::PlanInstall | Permission::NumberPort) => numbering(lang, action, change),
        Some(Permission::ImportStart) => {
            [import_label(lang, &change.field), change.before.as_str(), change.after.as_str()].map(Cell::text)
        }
        Some(permission) if corporate::is_corporate(permission) => corporate::cells(lang, None, action, change),
        Some(
            Permission::OrderRefund
            | Permission::OrderReverse
            | Permission::IncidentRefund
            | Permission::OrderSettleDelivery,
        ) if change.field == "amount" => {
            [&field_labels::label(lang, &change.field), &change.before, &change.after].map(Cell::text)
        }
        _ => in_words(lang, action, change),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_change_is_shown_with_the_names_of_provinces() {
        let shown = |field: &str, after: &str| {
            let change = ApprovalChange { field: field.into(), before: String::new(), after: after.into() };
            cells(Lang::Chinese, "number_plan.install", &change).map(|cell| cell.plain_text())
        };
        assert_eq!(shown("lines", "1330000-1330009 51 \"ChinaMobile\"")[2], "1330000-1330009 四川 (中国移动)");
        assert_eq!(shown("kept_blocks", "1898000 51: 44, and 11 more")[2], "1898000 四川（44 户）、另有 11 项");
        assert_eq!(shown("silent_provinces", "44, 51")[2], "广东、四川");
    }

    #[test]
    fn operations_of_one_permission_have_titles_of_their_own() {
        let title = |action, after| operation_title(Lang::Chinese, action, &["own_funds".to_owned()], &after);
        assert_eq!(title("blocklist.set", serde_json::json!({ "days": 90 })), Some("加入黑名单"));
        assert_eq!(title("blocklist.set", serde_json::json!({ "status": "removed" })), Some("移出黑名单"));
        assert_eq!(title("agreement.set", serde_json::json!({ "last_four": "1234" })), Some("修改收款账户"));
        assert_eq!(title("agreement.set", serde_json::json!({ "general": {}, "valid_from": "" })), Some("修改费率"));
        assert_eq!(title("agreement.set", Value::Null), None);
    }

    #[test]
    fn undeclared_choice_is_shown_in_words_and_free_text_as_it_is() {
        let shown = |field: &str, after: &str| {
            let change = ApprovalChange { field: field.into(), before: String::new(), after: after.into() };
            cells(Lang::Chinese, "terminal.register", &change).map(|cell| cell.plain_text())
        };
        assert_eq!(shown("kind", "sign"), ["类型", "", "收款码"]);
        assert_eq!(shown("name", "sign"), ["名称", "", "sign"]);
    }

    #[test]
    fn policy_change_is_shown_with_its_label_and_exact_values() {
        let shown = |field: &str, before: &str, after: &str| {
            let change = ApprovalChange { field: field.into(), before: before.into(), after: after.into() };
            cells(Lang::English, "policy.set", &change).map(|cell| cell.plain_text())
        };
        assert_eq!(shown("limits.1.2.daily", "50000", "5"), ["Wallet · fully verified · per day", "¥500.00", "¥0.05"]);
        assert_eq!(shown("price_max.1", "", "100"), ["Price limit of grade B", "", "¥1.00"]);
        assert_eq!(shown("finance_from", "1.00", "200.00"), ["Finance approves from", "¥1.00", "¥200.00"]);
        assert_eq!(shown("retention_ms", "172800000", "172801000"), ["Retention", "2 d", "2 d 1 s"]);
        assert_eq!(shown("open_ms_max", "900000", "1"), ["Maximum CDR file duration", "15 min", "1 ms"]);
        assert_eq!(shown("bytes_max", "10485760", "10485761")[1..], ["10 MiB", "10485761 B"]);
        assert_eq!(shown("tax_ppm", "200000", "1"), ["Tax rate", "20%", "0.0001%"]);
    }
}
