//! The notice that confirms a change on the page to which the user returns.
//!
//! The URL carries only the name of the change, so a link cannot put other text on a page.

use crate::request::PageRequest;

/// The query parameter with the name of the change.
pub(crate) const DONE: &str = "done";

/// Name, Chinese and English. A task declares its own notice.
const NOTICES: &[(&str, &str, &str)] = &[
    ("suspend_sp", "已停用该商户。", "The merchant was suspended."),
    ("work_order_passed_on", "工单已转出。", "The work order was passed on."),
    ("terminal_registered", "登记成功。", "The registration is complete."),
    (
        "refund_held",
        "可用资金不足，退款已暂缓，待资金补足或平台审核后退回。请勿重复退款。",
        "The refund is held until your funds cover it or the operator approves it. Do not refund again.",
    ),
    ("sale_refunded", "退款已提交。", "The refund was submitted."),
    ("awaits_approval", "已提交，复核通过后生效。", "Submitted. It takes effect when a second user approves it."),
    ("case_frozen", "已冻结该客户的全部账户。", "All accounts of the customer are frozen."),
    ("case_decided", "认定结果已保存。", "The decision was saved."),
    ("change_saved", "已保存。", "Saved."),
    (
        "prepayment_started",
        "已向银行发起扣款，结果见预存记录。",
        "The debit was sent to the bank. See Prepayments for its result.",
    ),
];

/// Returns the URL of the page at `path` with the notice of the change `name`.
pub fn link(path: &str, name: &str) -> String {
    format!("{path}{}{DONE}={name}", if path.contains('?') { '&' } else { '?' })
}

/// Returns the notice that the URL of a signed-in user's request names.
pub(crate) fn text(request: &PageRequest) -> Option<String> {
    let name = request.query.non_empty(DONE).filter(|_| request.principal.is_some())?;
    let listed = || NOTICES.iter().find(|(known, ..)| *known == name).map(|(_, zh, en)| request.t(*zh, *en).to_owned());
    listed().or_else(|| Some(request.task(name)?.notice(request.lang)))
}
