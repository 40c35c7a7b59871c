//! Chinese and English names for the values of the compliance API.

use mpss_pages::builder::{Cell, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::work_orders::Names;

/// The names are short enough for the axis of a chart.
pub(crate) const PATTERNS: Names = Names(&[
    ("structuring", "化整为零", "Structuring"),
    ("pass_through", "快进快出", "Pass-through"),
    ("many_to_one", "分散转入", "Many to one"),
    ("merchant_refunds", "退款异常", "Many refunds"),
    ("merchant_spike", "交易突增", "Sales spike"),
    ("fake_trade", "虚假交易", "Fake trade"),
    ("blocklist_alert", "名单预警", "Blocklist"),
]);

pub(crate) const CASE_STATUSES: Names = Names(&[
    ("open", "待认定", "Open"),
    ("false_alarm", "误报", "False alarm"),
    ("confirmed", "已确认", "Confirmed"),
    ("reported", "已报告", "Reported"),
]);

/// The kinds of party on the blocklist.
pub(crate) const PARTIES: Names = Names(&[
    ("number", "号码", "Number"),
    ("person", "客户", "Person"),
    ("card", "银行卡", "Card"),
    ("sp", "商户", "Merchant"),
]);

/// The modes of a blocklist entry.
pub(crate) const MODES: Names = Names(&[
    ("both", "禁止收付款", "Block paying and receiving"),
    ("debit", "禁止付款", "Block paying"),
    ("credit", "禁止收款", "Block receiving"),
    ("alert", "仅预警", "Alert only"),
]);

pub(crate) const ENTRY_STATUSES: Names =
    Names(&[("active", "生效中", "Active"), ("expired", "已到期", "Expired"), ("removed", "已移出", "Removed")]);

/// Returns the name of `value`, or `value` itself if it has none.
pub(crate) fn name<'a>(names: &Names, lang: Lang, value: &'a str) -> &'a str {
    match names.of(lang, value) {
        "" => value,
        known => known,
    }
}

pub(crate) fn case_status(lang: Lang, status: &str) -> Cell {
    let tone = match status {
        "open" => Tone::Warn,
        "confirmed" => Tone::Bad,
        "reported" => Tone::Good,
        _ => Tone::Plain,
    };
    Cell::badge(CASE_STATUSES.of(lang, status), tone)
}

#[cfg(test)]
mod tests {
    use mpss_domain::compliance::blocklist::{BlocklistMode, BlocklistStatus};
    use mpss_domain::compliance::risk::{CaseStatus, Pattern};

    use super::*;

    #[test]
    fn every_value_has_a_name() {
        let check = |names: &Names, value: &str| assert!(!names.of(Lang::Chinese, value).is_ascii(), "{value}");
        Pattern::ALL.iter().for_each(|value| check(&PATTERNS, value.name()));
        CaseStatus::ALL.iter().for_each(|value| check(&CASE_STATUSES, value.name()));
        BlocklistMode::ALL.iter().for_each(|value| check(&MODES, value.name()));
        BlocklistStatus::ALL.iter().for_each(|value| check(&ENTRY_STATUSES, value.name()));
    }
}
