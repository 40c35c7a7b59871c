//! Chinese and English labels for the enum values and error codes of the API.

use mpss_domain::staff::Role;
use mpss_domain::{ProvinceId, Refusal};

use super::lang::Lang;
use crate::labelled::{self, Options, Selectable};
use mpss_values as values;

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
    pub fn of(status: &str) -> Self {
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
    found.map(|(_, zh, en)| lang.t(*zh, *en)).or_else(|| labelled::find(lang, value, TYPES)).unwrap_or(value)
}

/// Returns the display name of a province.
pub fn province_name(lang: Lang, province: ProvinceId) -> &'static str {
    if province.is_national() {
        lang.t("全国平台", "National platform")
    } else {
        lang.t(province.name_zh(), province.name_en())
    }
}

/// Returns the names of `roles` as alternatives.
pub fn any_role(lang: Lang, roles: &[Role]) -> String {
    let names: Vec<_> = roles.iter().map(|role| role_name(lang, *role)).collect();
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => {
            format!("{}{}{last}", others.join(lang.t("、", "; ")), lang.t("或", " or "))
        }
        _ => names.concat(),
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

/// Returns the label of a purchase's result, which may be a refusal code. A refusal loses its advice to the buyer.
pub fn result_name(lang: Lang, result: &str) -> &str {
    let refusal = Refusal::LIST.iter().find(|refusal| refusal.code == result);
    let Some(refusal) = refusal else { return label(lang, result) };
    let (text, advice) = lang.t((refusal.zh, "，请"), (refusal.en, ". "));
    text.split(advice).next().unwrap_or(text).trim_end_matches('.')
}

const LABELS: &[(&str, &str, &str)] = &[
    // Statement entries.
    ("clearing", "清算", "Clearing"),
    // SMS messages, keys and tickets.
    ("in_use", "使用中", "In use"),
    ("accepted", "已接受", "Accepted"),
    // Channels, and reasons for a reversal.
    ("sp_refused", "商户拒绝发货", "Merchant refused"),
    ("delivery_timed_out", "商户超时未发货", "Merchant did not respond"),
    ("payment_unknown", "付款超时", "Payment timed out"),
    ("sp_requested", "商户撤销", "Cancelled by the merchant"),
    ("reservation_expired", "预扣过期", "Hold expired"),
    ("draw_cancelled", "期次取消", "Draw cancelled"),
    // Staff users and audit records.
    ("requested", "已申请", "Requested"),
    ("read", "已查询", "Read"),
    // Replicas.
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
    ("invalid_value", "code", "请输入6位数字的短信验证码。", "Enter the 6-digit code from the SMS."),
    (
        "invalid_value",
        "card_pin",
        "充值卡密码为8至32位数字，请核对。",
        "The PIN of a recharge card has 8 to 32 digits.",
    ),
    ("invalid_value", "card_number", "银行卡号有误，请核对。", "This is not a valid card number."),
    (
        "invalid_value",
        "id_number",
        "请输入正确的18位居民身份证号码。",
        "Enter a valid resident ID number of 18 characters.",
    ),
    ("invalid_text", "full_name", "请输入与身份证一致的姓名。", "Enter the name as it is on the ID card."),
    (
        "invalid_id",
        "bill",
        "账单号最多32位，不能包含空格或汉字。",
        "A bill number has up to 32 letters, digits or signs.",
    ),
    ("missing_field", "recipient_name", "请填写收货人。", "Enter the recipient's name."),
    ("missing_field", "recipient_phone", "请填写收货人电话。", "Enter the recipient's phone number."),
    ("missing_field", "recipient_address", "请填写收货地址。", "Enter the delivery address."),
    ("invalid_text", "recipient_name", "请填写收货人，最多64个字。", "Enter a name of up to 64 characters."),
    ("invalid_text", "recipient_phone", "请填写电话，最多20位。", "Enter a number of up to 20 characters."),
    ("invalid_text", "recipient_address", "请填写收货地址，最多200个字。", "Enter an address of up to 200 characters."),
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

/// The enumerations whose labels [`label`] knows besides [`LABELS`].
const TYPES: &[Options] = &[
    values::AccountKind::options,
    values::AccountStatus::options,
    values::Tier::options,
    values::Operator::options,
    values::TopUpMethod::options,
    values::StatementKind::options,
    values::BindingStatus::options,
    values::BindingRequestRefusal::options,
    values::OrderStatus::options,
    values::OrderEvent::options,
    values::Channel::options,
    values::PaymentStatus::options,
    values::ShipmentStatus::options,
    values::TicketStatus::options,
    values::Application::options,
    values::Scope::options,
    values::ProductStatus::options,
    values::AdmissionStatus::options,
    values::DocumentKind::options,
    values::SpStatus::options,
    values::SpKeyStatus::options,
    values::SmsStatus::options,
    values::IdentityQuestion::options,
    values::UserStatus::options,
    values::ApprovalStatus::options,
    values::ReplicaRole::options,
    values::ReplicaCondition::options,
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
