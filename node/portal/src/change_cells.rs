//! Shows the changes of approval requests and audit records, whichever capability they belong to.

use mpss_client::approvals::ApprovalChange;
use mpss_corporate::pages::staff::approval as corporate;
use mpss_domain::accounting::balancing::Resolution;
use mpss_domain::staff::{Permission, Role};
use mpss_pages::builder::Cell;
use mpss_pages::field_labels;
use mpss_pages::labelled::{self, Labelled, Selectable};
use mpss_pages::labels::{label, province_name, role_name};
use mpss_pages::lang::Lang;
use mpss_pages::terms::term;
use mpss_routing::plan_file::operator_name;
use mpss_values as values;

/// Returns one fact of the identity check that a request relies on, in words.
fn identity_check(lang: Lang, change: &ApprovalChange) -> [Cell; 3] {
    let words = match (change.field.as_str(), change.after.as_str()) {
        ("outlet", name) => name.to_owned(),
        // The old tier is recorded without a field.
        ("", _) => {
            return [lang.t("原实名等级", "Previous real-name tier"), "", label(lang, &change.before)].map(Cell::text);
        }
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

/// Returns a range of lost journal records, such as `offsets 1..2 between TIME and TIME`, in the language of the page.
fn lost_range(lang: Lang, text: &str) -> String {
    let words = [
        ("the start of the journal", "流水起点"),
        ("the end of the journal", "流水末尾"),
        ("offsets ", "偏移量 "),
        (" between ", "，时间 "),
        (" and ", " 至 "),
    ];
    lang.t(words.iter().fold(text.to_owned(), |text, (en, zh)| text.replace(en, zh)), text.to_owned())
}

/// The fields whose values are names of the API.
const CHOICES: [&str; 9] = ["action", "class", "kept_by", "kind", "mode", "party", "reason", "severity", "status"];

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
    ("upp", "统一支付平台", "UPP"),
    ("asset", "资产", "Asset"),
    ("liability", "负债", "Liability"),
    ("equity", "所有者权益", "Equity"),
    ("income", "收入", "Income"),
    ("expense", "费用", "Expense"),
];

/// Returns the label of a value whose enumeration follows from the permission called `action` and from `field`. One name
/// may have different labels in different enumerations.
fn typed_label(lang: Lang, action: &str, field: &str, name: &str) -> Option<&'static str> {
    let of = |options: labelled::Options| labelled::find(lang, name, &[options]);
    match (Permission::from_name(action)?, field) {
        (Permission::ReconAdjust | Permission::JournalPost, "") if name == "reversed" => {
            Some(lang.t("冲销", "Reversal"))
        }
        (Permission::ReconAdjust, _) => Some(Resolution::from_name(name)?.label(lang)),
        (Permission::BlocklistSet, "status") => of(values::BlocklistStatus::options),
        (Permission::CollectionRetry | Permission::PayoutResume, "status") => of(values::CollectionStatus::options),
        (Permission::SubscriberTier, "") => of(values::Tier::options),
        (_, "roles") => Role::ALL.into_iter().find(|role| role.name() == name).map(|role| role_name(lang, role)),
        _ => None,
    }
}

/// Like [`term`], with words for booleans and for the values of enumerations.
fn in_words(lang: Lang, action: &str, change: &ApprovalChange) -> [Cell; 3] {
    let typed = |list: &str| {
        let labels = list.split(", ").map(|name| typed_label(lang, action, &change.field, name));
        Some(labels.collect::<Option<Vec<_>>>()?.join(lang.t("、", ", ")))
    };
    let last_part = change.field.rsplit('.').next().unwrap_or_default();
    let word = |text: &str| match text {
        "true" => Some(lang.t("是", "Yes").to_owned()),
        "false" => Some(lang.t("否", "No").to_owned()),
        _ if last_part == "risk_grade" => Some(text.to_uppercase()),
        _ if last_part == "lost_records" => Some(lost_range(lang, text)),
        _ if CHOICES.contains(&last_part) => {
            let own = WORDS.iter().find(|(known, ..)| *known == text).map(|(_, zh, en)| lang.t(*zh, *en));
            Some(own.or_else(|| labelled::find(lang, text, TYPES)).unwrap_or_else(|| label(lang, text)).to_owned())
        }
        _ => None,
    };
    let word = |text: &str| typed(text).or_else(|| word(text));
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
    fn undeclared_choice_is_shown_in_words_and_free_text_as_it_is() {
        let shown = |field: &str, after: &str| {
            let change = ApprovalChange { field: field.into(), before: String::new(), after: after.into() };
            cells(Lang::Chinese, "terminal.register", &change).map(|cell| cell.plain_text())
        };
        assert_eq!(shown("kind", "sign"), ["类型", "", "收款码"]);
        assert_eq!(shown("name", "sign"), ["名称", "", "sign"]);
    }

    #[test]
    fn undeclared_enumeration_is_shown_with_the_labels_of_its_own_type() {
        let shown = |action, field: &str, before: &str, after: &str| {
            let change = ApprovalChange { field: field.into(), before: before.into(), after: after.into() };
            cells(Lang::Chinese, action, &change).map(|cell| cell.plain_text())
        };
        assert_eq!(shown("recon.adjust", "resolutions", "", "claim, write_off"), ["处理方式", "", "追讨、核销"]);
        assert_eq!(shown("journal.post", "", "", "reversed"), ["操作", "", "冲销"]);
        assert_eq!(shown("subscriber.tier", "", "anonymous", "basic"), ["实名等级", "未实名", "基础实名"]);
        assert_eq!(shown("identity.record", "", "basic", ""), ["原实名等级", "", "基础实名"]);
        assert_eq!(shown("payout.resume", "status", "held", "")[1], "暂缓托收");
        let lost = "offsets 0..9 between the start of the journal and the end of the journal";
        assert_eq!(shown("storage.accept_loss", "lost_records", "", lost)[2], "偏移量 0..9，时间 流水起点 至 流水末尾");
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
