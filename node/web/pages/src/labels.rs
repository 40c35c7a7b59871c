//! Chinese and English labels for the enum values and error codes of the API.

use mpss_domain::staff::Role;
use mpss_domain::{ProvinceId, Refusal};

use super::lang::Lang;

/// Colour of a status badge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// Neutral.
    Plain,
    /// A success.
    Good,
    /// A state that needs attention.
    Warn,
    /// A failure.
    Bad,
}

impl Tone {
    /// Returns the colour of a status as the API spells it.
    pub(crate) fn of(status: &str) -> Self {
        match status {
            "active" | "delivered" | "published" | "approved" | "valid" | "sent" | "credited" | "received" | "done"
            | "captured" | "in_use" | "up_to_date" => Self::Good,
            "declined" | "rejected" | "suspended" | "failed" | "revoked" | "refused" | "unreachable" => Self::Bad,
            "frozen" | "reversed" | "refunded" | "partly_refunded" | "withdrawn" | "expired" | "in_review"
            | "checked" | "behind" | "draining" => Self::Warn,
            _ => Self::Plain,
        }
    }

    /// Returns the CSS class.
    pub const fn class(self) -> &'static str {
        ["", "good", "warn", "bad"][self as usize]
    }
}

/// Returns the label of an API enum value, or the value itself if it has none.
pub fn label(lang: Lang, value: &str) -> &str {
    let found = LABELS.iter().find(|(known, _, _)| *known == value);
    found.map_or(value, |(_, zh, en)| lang.t(*zh, *en))
}

/// Returns the display name of a province.
pub fn province_name(lang: Lang, province: ProvinceId) -> &'static str {
    if province.is_national() {
        lang.t("全国平台", "National platform")
    } else {
        lang.t(province.name_zh(), province.name_en())
    }
}

/// Returns the display name of a staff role.
pub fn role_name(lang: Lang, role: Role) -> &'static str {
    let (zh, en) = match role {
        Role::Operator => ("省运维", "Operator"),
        Role::Security => ("安全管理员", "Security officer"),
        Role::Reviewer => ("审核员", "Reviewer"),
        Role::Service1 => ("一线客服", "Customer service, tier 1"),
        Role::Service2 => ("二线客服", "Customer service, tier 2"),
        Role::Finance => ("财务", "Finance"),
        Role::Auditor => ("审计", "Auditor"),
        Role::Sp => ("商户", "Merchant"),
        Role::National => ("全国平台运维", "National operator"),
        Role::Monitor => ("监控", "Monitoring"),
        Role::Corporate => ("集团管理员", "Corporate administrator"),
        Role::Compliance => ("合规专员", "Compliance officer"),
    };
    lang.t(zh, en)
}

/// Returns the label of a purchase's result, which may be a refusal code.
pub fn result_name(lang: Lang, result: &str) -> &str {
    let refusal = Refusal::LIST.iter().find(|refusal| refusal.code == result);
    refusal.map_or_else(|| label(lang, result), |refusal| lang.t(refusal.zh, refusal.en))
}

const LABELS: &[(&str, &str, &str)] = &[
    // Account kinds.
    ("virtual", "钱包余额", "Wallet balance"),
    ("communication", "话费账户", "Phone bill"),
    ("bank", "银行卡", "Bank card"),
    // Account and order statuses.
    ("pending", "待确认", "Pending"),
    ("active", "正常", "Active"),
    ("frozen", "已冻结", "Frozen"),
    ("closed", "已销户", "Closed"),
    ("created", "已创建", "Created"),
    ("awaiting_confirmation", "待用户确认", "Waiting for confirmation"),
    ("confirmation_requested", "已发送确认短信", "Confirmation requested by SMS"),
    ("paying", "付款中", "Paying"),
    ("payment_requested", "付款处理中", "Payment requested"),
    ("paid", "已付款", "Paid"),
    ("reserved", "已冻结款项", "On hold"),
    ("charged", "已扣款", "Charged"),
    ("delivering", "商户处理中", "Processing"),
    ("delivery_requested", "已通知商户", "Sent to merchant"),
    ("delivered", "交易成功", "Completed"),
    ("declined", "支付失败", "Payment failed"),
    ("expired", "已过期", "Expired"),
    ("ended", "已终止", "Ended"),
    ("reversing", "交易撤销中", "Reversing"),
    ("reversal_requested", "已申请退回款项", "Reversal requested"),
    ("reversed", "交易已撤销", "Reversed"),
    ("partly_refunded", "部分退款", "Partially refunded"),
    ("refund_requested", "已申请退款", "Refund requested"),
    ("refund_held", "退款暂缓", "Refund held"),
    ("refund_declined", "退款失败", "Refund failed"),
    ("refunded", "已退款", "Refunded"),
    ("late_acceptance", "商户超时确认", "Merchant confirmed too late"),
    ("late_payment", "付款超时到账", "Payment arrived too late"),
    ("ticket_checked", "已检票", "Ticket used"),
    ("cards_revealed", "已查看卡密", "PIN revealed"),
    ("shipped", "已发货", "Shipped"),
    ("received", "已收货", "Received"),
    // Products.
    ("bill_payment", "缴费", "Bill payment"),
    ("lottery", "彩票", "Lottery"),
    ("card_sale", "购卡", "Prepaid cards"),
    ("shopping", "购物", "Shopping"),
    ("pay_per_use", "便捷支付", "Pay-per-use"),
    ("ticketing", "票务", "Tickets"),
    ("local", "本省用户", "Local subscribers"),
    ("roaming", "漫游用户", "Roaming subscribers"),
    ("national", "全国用户", "All subscribers"),
    ("in_review", "待审核", "In review"),
    ("approved", "已通过", "Approved"),
    ("published", "在售", "On sale"),
    ("rejected", "已驳回", "Rejected"),
    ("withdrawn", "已下架", "Withdrawn"),
    ("admitted", "已准入", "Approved"),
    ("suspended", "已停用", "Suspended"),
    // Merchant documents.
    ("business_licence", "营业执照", "Business licence"),
    ("telecom_licence", "增值电信业务经营许可证", "Telecom services licence"),
    ("tax_registration", "税务登记证", "Tax registration"),
    ("account_permit", "开户许可证", "Bank account permit"),
    ("representative_identity", "法定代表人身份证明", "Legal representative's ID"),
    ("trade_permit", "行业许可证", "Trade permit"),
    ("agreement", "合作协议", "Cooperation agreement"),
    // Statement entries.
    ("purchase", "消费", "Purchase"),
    ("clearing", "清算", "Clearing"),
    ("reversal", "冲正", "Reversal"),
    ("refund", "退款", "Refund"),
    ("top_up", "充值", "Top-up"),
    ("pay_out", "提现", "Withdrawal"),
    ("transfer", "转账", "Transfer"),
    ("transfer_returned", "转账退回", "Transfer returned"),
    ("returned", "退回", "Returned"),
    ("correction", "调账", "Adjustment"),
    ("award", "中奖派奖", "Prize"),
    ("bank_card", "银行卡", "Bank card"),
    ("cash", "现金", "Cash"),
    ("last_top_up", "最近一次充值", "Last top-up"),
    ("opening_month", "开户月份", "Month of opening"),
    ("id_document", "证件尾号", "ID document"),
    ("recent_order", "近期订单", "Recent order"),
    ("recharge_card", "充值卡", "Recharge card"),
    ("not_shipped", "待发货", "Awaiting shipment"),
    // Reasons for a declined card binding.
    ("card_unknown", "银行查无此卡。", "The bank has no record of this card."),
    ("not_the_holder", "手机号码与持卡人预留信息不符。", "Your phone number does not match the cardholder's."),
    ("card_unusable", "该卡当前不可用。", "This card is currently unavailable."),
    ("not_offered", "该银行暂不支持此类卡。", "The bank does not support this card type."),
    ("unspecified", "银行未说明原因。", "The bank gave no reason."),
    // SMS messages, keys and tickets.
    ("waiting", "等待中", "Pending"),
    ("sending", "发送中", "Sending"),
    ("sent", "已发送", "Sent"),
    ("failed", "发送失败", "Failed"),
    ("superseded", "已作废", "Superseded"),
    ("unknown", "状态未知", "Unknown"),
    ("revoked", "已撤销", "Revoked"),
    ("valid", "有效", "Valid"),
    ("checked", "已检票", "Used"),
    ("in_use", "使用中", "In use"),
    ("accepted", "已接受", "Accepted"),
    // Channels, and reasons for a reversal.
    ("web", "网页", "Web"),
    ("wap", "WAP 网站", "WAP"),
    ("isag", "ISAG 网关", "ISAG"),
    ("sms", "短信", "SMS"),
    ("ivr", "语音", "Voice"),
    ("app", "客户端", "App"),
    ("pos", "终端", "Point of sale"),
    ("sp_refused", "商户拒绝发货", "Merchant refused"),
    ("delivery_timed_out", "商户超时未发货", "Merchant did not respond"),
    ("payment_unknown", "付款超时", "Payment timed out"),
    ("sp_requested", "商户撤销", "Cancelled by the merchant"),
    ("reservation_expired", "预扣过期", "Hold expired"),
    ("draw_cancelled", "期次取消", "Draw cancelled"),
    // Payments and subscribers.
    ("captured", "已扣款", "Debited"),
    ("released", "已解冻", "Released"),
    ("anonymous", "未实名", "Anonymous"),
    ("basic", "基础实名", "Basic"),
    ("full", "完整实名", "Fully verified"),
    ("china-telecom", "中国电信", "China Telecom"),
    ("china-mobile", "中国移动", "China Mobile"),
    ("china-unicom", "中国联通", "China Unicom"),
    ("china-broadnet", "中国广电", "China Broadnet"),
    ("china-telecom-mvno", "电信虚拟运营商", "China Telecom MVNO"),
    ("china-mobile-mvno", "移动虚拟运营商", "China Mobile MVNO"),
    ("china-unicom-mvno", "联通虚拟运营商", "China Unicom MVNO"),
    // Staff users and audit records.
    ("invited", "待激活", "Invited"),
    ("requested", "已申请", "Requested"),
    ("done", "已完成", "Done"),
    ("refused", "已拒绝", "Refused"),
    ("read", "已查询", "Read"),
    // Replicas.
    ("leader", "主节点", "Leader"),
    ("follower", "从节点", "Follower"),
    ("candidate", "候选节点", "Candidate"),
    ("learner", "学习节点", "Learner"),
    ("voter", "投票节点", "Voter"),
    ("stopped", "已停止", "Stopped"),
    ("up_to_date", "已同步", "Up to date"),
    ("behind", "同步落后", "Behind"),
    ("unreachable", "无法连接", "Unreachable"),
    ("draining", "排空中", "Draining"),
    ("add_learner", "添加学习节点", "Add a learner"),
    ("change_voters", "变更投票节点", "Change the voters"),
    ("remove_learner", "移除学习节点", "Remove a learner"),
    ("transfer_leadership", "切换主节点", "Transfer leadership"),
];

/// Returns the end-user message for an error whose API message is written for developers.
pub(crate) fn error_text(lang: Lang, code: &str, field: &str) -> Option<&'static str> {
    let found = ERRORS.iter().find(|(known, of, _, _)| *known == code && (of.is_empty() || *of == field));
    found.map(|(_, _, zh, en)| lang.t(*zh, *en))
}

/// Code, field (any when empty), Chinese, English.
const ERRORS: &[(&str, &str, &str, &str)] = &[
    ("missing_field", "payment_password", "请输入支付密码。", "Enter your 6-digit payment password."),
    ("invalid_password", "", "请输入6位数字的支付密码。", "Enter your 6-digit payment password."),
    ("wrong_password", "", "支付密码错误，请重新输入。", "Incorrect payment password. Please try again."),
    (
        "invalid_value",
        "id_document_end",
        "请输入证件号码的后四位。",
        "Enter the last four characters of the ID document.",
    ),
    ("invalid_value", "sms_code", "请输入6位数字的短信验证码。", "Enter the 6-digit code from the SMS."),
    ("missing_field", "msisdn", "请输入手机号码。", "Enter your phone number."),
    (
        "not_home",
        "msisdn",
        "该号码为外省号码，请到归属省门户办理。",
        "This number is registered in another province. Please use that province's site.",
    ),
    ("invalid_msisdn", "", "手机号码格式错误，请重新输入。", "This is not a valid phone number."),
    (
        "duplicate_request",
        "",
        "该页面此前已提交成功，本次修改未生效。如需再次提交，请核对后重试。",
        "This form was already submitted, so your changes were not applied. To make a new request, check the details and submit again.",
    ),
    (
        "rail_unavailable",
        "",
        "支付渠道暂不可用，请稍后重试。",
        "This payment method is temporarily unavailable. Please try again later.",
    ),
    (
        "declined_by_provider",
        "",
        "支付渠道拒绝了该交易，请更换付款方式。",
        "The payment was declined. Please use another payment method.",
    ),
    (
        "step_up_unavailable",
        "",
        "本笔支付须同时验证支付密码和短信验证码，不能使用付款码、收款码或仅凭短信确认。请在商品页面用支付密码下单。",
        "This payment needs both the password and an SMS code, so a payment code, a printed sign or an SMS code alone cannot pay it. Order on the product's page with the password.",
    ),
    ("body_too_large", "", "提交的内容或文件过大。", "The text or file is too large."),
    (
        "work_order_invalid_status",
        "",
        "工单状态已变化，本次操作未生效。",
        "The work order has changed, so this action was not applied.",
    ),
    ("price_changed", "", "金额有变化，请重新查询后再支付。", "The amount has changed. Please check it and try again."),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_unique_and_bilingual() {
        let mut seen = std::collections::BTreeSet::new();
        for (value, zh, en) in LABELS {
            assert!(seen.insert(value), "{value} is named twice");
            assert!(!zh.is_ascii() && en.is_ascii(), "{value}: {zh} {en}");
        }
        assert_eq!(label(Lang::English, "no_such_word"), "no_such_word");
    }
}
