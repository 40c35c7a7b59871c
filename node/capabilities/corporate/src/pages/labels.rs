//! Chinese and English words for the values and errors of corporate pay.

use mpss_api::ApiProblem;
use mpss_client::corporate::members::{CorporateCoverage, CorporateCoveredItem};
use mpss_client::corporate::statements::PayerStatementItems;
use mpss_http::ErrorCode;
use mpss_pages::builder::Cell;
use mpss_pages::builder::Tone::{self, Bad, Good, Plain, Warn};
use mpss_pages::labelled::{self, Labelled, Options, Selectable};
use mpss_pages::labels::result_name;
use mpss_pages::lang::Lang;
use mpss_pages::layout::{FormError, yuan};
use mpss_values as values;
use mpss_values::{
    CorporateKind, CorporateStatus, CoverageEndReason, CoverageKind, PayerStatementStatus, SettlementMethod, Yuan,
};

/// The value in the API, its colour, Chinese and English.
const STATUSES: &[(&str, Tone, &str, &str)] = &[
    // Coverages and bills.
    ("invited", Warn, "待成员确认", "Awaiting consent"),
    ("covering", Good, "代付中", "Covered"),
    ("paused", Warn, "代付暂停", "Paused"),
    ("not_covered", Plain, "未代付", "Not covered"),
    ("nothing_to_credit", Plain, "无代付金额", "Nothing covered"),
    ("crediting", Warn, "入账中", "Crediting"),
    ("credited", Good, "已入账", "Credited"),
    ("credit_declined", Bad, "入账失败", "Credit declined"),
    ("credit_in_doubt", Warn, "入账待对账确认", "Awaiting reconciliation"),
];

/// Messages for invalid input: field, code (any when empty), Chinese and English. The first match applies.
const REMEDIES: &[(&str, &str, &str, &str)] = &[
    (
        "msisdn",
        "duplicate_field",
        "该号码在文件中重复，以首次出现的一行为准。",
        "This number is already in an earlier line, which applies.",
    ),
    ("msisdn", "", "请填写11位手机号码。", "Enter a mobile number of 11 digits."),
    ("rule", "", "代付规则应为全额、定额或按费项。", "The rule must be full, fixed or by_item."),
    (
        "amount",
        "conflicting_fields",
        "只有定额代付需要填写金额，请清空金额或改用定额。",
        "Only a fixed rule has an amount. Clear the amount, or choose that rule.",
    ),
    (
        "amount",
        "",
        "请填写大于零的金额，单位为元，最多两位小数。",
        "Enter an amount above zero, in yuan, with at most two decimal places.",
    ),
    (
        "items",
        "conflicting_fields",
        "只有按费项代付需要指定费项，请清空费项及其上限，或改用按费项。",
        "Only a rule by item has items. Clear the items and their caps, or choose that rule.",
    ),
    ("items", "missing_field", "按费项代付须至少指定一个费项。", "A rule by item needs at least one item."),
    ("items", "duplicate_field", "同一费项只能出现一次。", "Name each item only once."),
    (
        "items",
        "invalid_amount",
        "费项上限应大于零，单位为元，最多两位小数。",
        "A cap must be above zero, in yuan, with at most two decimal places.",
    ),
    ("items", "", "费项名称有误，请对照格式说明填写。", "An item is unknown. See the list under File format."),
    ("payer_id", "", "付费账户编号缺失或格式有误。", "The ID of the payer account is missing or not valid."),
    (
        "line",
        "",
        "该行无法读取：列数与表头不符、引号未闭合，或号码被表格软件显示为科学计数法。",
        "This line cannot be read. Its columns differ from the header, a quote is not closed, or a spreadsheet \
         has rounded a number.",
    ),
];

/// Returns the name of a value of the API, or the value itself if it has none.
pub(crate) fn name(lang: Lang, value: &str) -> &str {
    let status = STATUSES.iter().find(|(known, ..)| *known == value);
    status.map(|&(.., zh, en)| lang.t(zh, en)).or_else(|| labelled::find(lang, value, TYPES)).unwrap_or(value)
}

/// Returns the badge of a status. For that of a collection, use [`collection_status`].
pub(crate) fn status(lang: Lang, value: &str) -> Cell {
    let tone = STATUSES.iter().find(|(known, ..)| *known == value).map_or(Plain, |(_, tone, ..)| *tone);
    Cell::badge(name(lang, value), tone)
}

/// Returns the badge that tells whether a coverage is paused.
pub(super) fn coverage_status(lang: Lang, coverage: &CorporateCoverage) -> Cell {
    if coverage.awaits_consent {
        return status(lang, "invited");
    }
    status(lang, if coverage.paused { "paused" } else { "covering" })
}

/// Returns the rule of a coverage in words.
pub(crate) fn rule(lang: Lang, coverage: &CorporateCoverage) -> String {
    terms(lang, coverage.rule, coverage.amount, &coverage.items)
}

/// Puts a rule with its amount or its items into words.
pub(crate) fn terms(lang: Lang, kind: CoverageKind, amount: Option<Yuan>, items: &[CorporateCoveredItem]) -> String {
    let item = |covered: &CorporateCoveredItem| match (
        name(lang, &covered.item),
        covered.cap.as_ref().and_then(|cap| cap.value().ok()).map(yuan),
    ) {
        (item, Some(cap)) => lang.t(format!("{item}（上限 {cap}）"), format!("{item} (up to {cap})")),
        (item, None) => item.to_owned(),
    };
    match amount.map(yuan) {
        Some(amount) => lang.t(format!("定额，每月最多 {amount}"), format!("Up to {amount} a month")),
        None if items.is_empty() => kind.label(lang).to_owned(),
        None => items.iter().map(item).collect::<Vec<_>>().join(lang.t("、", ", ")),
    }
}

/// Returns the name and the amount in yuan of each fee item, in the order of a bill.
pub(super) fn items(lang: Lang, items: &PayerStatementItems) -> [(&'static str, Yuan); 6] {
    let PayerStatementItems { monthly, voice, messages, data, roaming, value_added } = items;
    [
        ("monthly", monthly),
        ("voice", voice),
        ("messages", messages),
        ("data", data),
        ("roaming", roaming),
        ("value_added", value_added),
    ]
    .map(|(item, amount)| (name(lang, item), *amount))
}

/// Returns the message of an error code; empty for `None`.
pub(crate) fn failure(lang: Lang, code: Option<&String>) -> String {
    let code = code.map_or("", String::as_str);
    match ErrorCode::ALL.iter().find(|known| known.code() == code) {
        Some(known) => lang.t(known.message_zh(), known.title()),
        None if code == "insufficient_funds" => lang.t("银行账户余额不足", "The bank account has insufficient funds"),
        None => result_name(lang, code),
    }
    .to_owned()
}

/// Returns the remedy for an invalid field of a form or a file. The API words it only in English.
pub(super) fn remedy(lang: Lang, code: &str, field: &str) -> Option<&'static str> {
    ErrorCode::ALL.iter().find(|known| known.code() == code && known.status() == 400)?;
    let found = REMEDIES.iter().find(|(known, of, ..)| *known == field && (of.is_empty() || *of == code));
    found.map(|&(.., zh, en)| lang.t(zh, en))
}

/// Returns the error of a form: the remedy for its field if there is one, or else the API's message.
pub(super) fn form_error(lang: Lang, problem: &ApiProblem) -> FormError {
    let field = problem.field.as_deref().unwrap_or_default();
    remedy(lang, &problem.code, field)
        .map_or_else(|| FormError::of(problem, lang), |text| FormError::new(field, text, &problem.code))
}

/// The enumerations whose labels [`name`] knows.
const TYPES: &[Options] = &[
    CorporateKind::options,
    CorporateStatus::options,
    values::MandateStatus::options,
    values::PayerStatus::options,
    values::PrepaymentKind::options,
    values::PrepaymentStatus::options,
    values::CollectionStatus::options,
    values::FeeItem::options,
    CoverageKind::options,
    CoverageEndReason::options,
    SettlementMethod::options,
    PayerStatementStatus::options,
];

#[cfg(test)]
mod tests {
    use mpss_domain::corporate::bills::BillStatus;
    use mpss_domain::corporate::coverages::{EndReason, FeeItem};
    use mpss_domain::corporate::customers::{CustomerKind, CustomerStatus, MandateStatus};
    use mpss_domain::corporate::payers::{CollectionStatus, PayerStatus, PrepaymentKind, PrepaymentStatus};

    use super::*;

    #[test]
    fn every_value_of_the_domain_has_a_chinese_name() {
        macro_rules! values {
            ($($kind:ty),*) => { [$(<$kind>::ALL.iter().map(|value| value.name()).collect::<Vec<_>>()),*].concat() };
        }
        let of_customers = values!(CustomerKind, CustomerStatus, MandateStatus, EndReason, BillStatus);
        let of_payers = values!(PayerStatus, CollectionStatus, PrepaymentKind, PrepaymentStatus);
        for value in of_customers.into_iter().chain(of_payers) {
            assert!(!name(Lang::Chinese, value).is_ascii(), "{value}");
        }
        // The help of the member file shows these names, and the API reads those of the domain.
        for item in FeeItem::ALL {
            assert_eq!(name(Lang::Chinese, item.name()), item.chinese());
        }
    }
}
