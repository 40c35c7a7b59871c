//! The titles of the API's tags.

use mpss_pages::lang::Lang;

/// Tags in display order, with their Chinese and English titles.
const TAGS: [(&str, &str, &str); 13] = [
    ("orders", "订单", "Orders"),
    ("accounts", "用户与账户", "Subscribers and accounts"),
    ("transfers", "转账", "Transfers"),
    ("catalogue", "商户与商品", "Merchants and products"),
    ("awards", "派奖", "Prizes"),
    ("corporate", "集团代付", "Corporate pay"),
    ("accounting", "账务", "Accounting"),
    ("number plan", "号段", "Number plan"),
    ("imports", "数据迁入", "Imports"),
    ("support", "客户服务", "Customer service"),
    ("compliance", "合规", "Compliance"),
    ("staff", "人员与审计", "Users and audit"),
    ("operation", "运维", "Operations"),
];

/// Returns the position and the title of a tag. An unknown tag comes last.
pub(super) fn of_tag(lang: Lang, tag: &'static str) -> (usize, &'static str) {
    let position = TAGS.iter().take_while(|(known, ..)| *known != tag).count();
    (position, TAGS.get(position).map_or(tag, |(_, zh, en)| lang.t(zh, en)))
}
