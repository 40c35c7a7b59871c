//! Names the objects of alarms and audit records, such as `province:51` or a merchant's id, in the words of staff.

use mpss_domain::base::quota::Quota;
use mpss_domain::staff::Permission;
use mpss_domain::{CorporateId, ProductId, SpId};

use crate::lang::Lang;
use crate::request::PageRequest;

/// Fixed names, and the kinds before a colon, each in Chinese and in English.
const WORDS: &[(&str, &str, &str)] = &[
    ("node", "节点", "Node"),
    ("replica", "节点", "Node"),
    ("voter", "投票节点", "Voter"),
    ("learner", "学习节点", "Learner"),
    ("address", "地址", "Address"),
    ("agent", "代理点", "Agent"),
    ("channel", "渠道", "Channel"),
    ("token", "令牌", "Token"),
    ("user", "人员", "User"),
    ("person", "客户", "Customer"),
    ("terminal", "终端", "Till"),
    ("corporate", "集团客户", "Company"),
    ("certificate", "证书", "Certificate"),
    ("disconnected", "断开", "Disconnected"),
    ("connected", "恢复连接", "Connected"),
    ("cancellation", "取消变更", "Cancellation"),
    ("revocation_list", "证书吊销列表", "Revocation list"),
    ("cdr_file", "话单文件", "CDR file"),
    ("mpss", "软件版本", "Release"),
    ("commit", "构建", "Commit"),
    ("auth", "认证模式", "Authentication"),
    ("site", "站点", "Site"),
    ("provinces", "对接省份", "Provinces"),
    ("test", "测试", "Test"),
    ("bank", "银行", "Bank"),
    ("custody", "备付金存管银行", "Custody bank"),
    ("billing", "计费系统", "Billing"),
    ("recharge", "充值平台", "Recharge platform"),
    ("ismp", "ISMP", "ISMP"),
    ("ocs", "在线计费系统", "OCS"),
    ("upp", "统一支付平台", "UPP"),
    ("smsc", "短信中心", "SMSC"),
    ("isag", "短信网关", "ISAG"),
    ("ivr", "语音网关", "Voice gateway"),
    ("sms", "短信", "SMS"),
    ("journal", "流水", "Journal"),
    ("scrub", "数据校验", "Scrub"),
    ("disk", "磁盘", "Disk"),
    ("backup", "备份", "Backup"),
    ("inbox", "对账文件目录", "Inbox"),
    ("group", "集群", "Cluster"),
    ("policy-file", "策略", "Policies"),
    ("policy", "账户策略", "Account policy"),
    ("accounting-policy", "账务策略", "Accounting policy"),
    ("approval-policy", "复核策略", "Approval policy"),
    ("award-policy", "派奖策略", "Prize policy"),
    ("bill-policy", "缴费策略", "Bill policy"),
    ("service-policy", "客服策略", "Service policy"),
    ("sp-admission-policy", "商户准入策略", "Admission policy"),
    ("number-plan", "号段表", "Number plan"),
    ("port-file", "携号转网文件", "Port file"),
    ("availability", "坐席状态", "Availability"),
    ("blocklist", "黑名单", "Blocklist"),
    ("cdr-file", "话单文件", "CDR file"),
    ("cdr-files", "话单文件", "CDR files"),
    ("chart-of-accounts", "会计科目表", "Chart of accounts"),
    ("deliveries", "发货", "Deliveries"),
    ("differences", "差错", "Differences"),
    ("export", "导出", "Export"),
    ("rows", "笔数", "Rows"),
    ("identity", "身份", "Identity"),
    ("id-document", "身份证件", "ID document"),
    ("import", "数据迁入", "Import"),
    ("password", "支付密码", "Payment password"),
    ("voucher-layout", "凭证格式", "Voucher layout"),
    ("incident", "批量退款", "Incident"),
    ("journal-entry", "手工凭证", "Journal entry"),
    ("loss-report", "挂失", "Loss report"),
    ("payouts", "出款", "Payouts"),
    ("risk-backtest", "规则回测", "Backtest"),
    ("service-agreement", "服务协议", "Service agreement"),
    ("tier", "实名等级", "Tier"),
    ("wallets", "钱包", "Wallets"),
    ("virtual", "钱包", "Wallet"),
    ("communication", "话费账户", "Phone bill"),
    ("till", "终端", "Till"),
    ("company", "集团客户", "Company"),
    ("subscribers", "全省用户", "All subscribers"),
    ("sender", "汇款人", "Sender"),
    ("owner", "销户用户", "Former owner"),
    ("upp_accounts", "统一支付平台账户", "UPP accounts"),
    ("own_funds", "自有资金", "Own funds"),
    ("blobs", "文件存储", "File store"),
    ("new_blobs", "上传文件目录", "Uploads"),
    ("cdr_directory", "话单目录", "CDR directory"),
    ("patterns", "可疑交易监测", "Monitoring rules"),
    ("backtest", "规则回测", "Backtest"),
    ("regulator-report", "监管报表", "Regulatory report"),
    ("phone-bill-file", "话费账单文件", "Phone bill file"),
    ("blocklist-entry", "黑名单条目", "Blocklist entry"),
    ("policy-change", "策略变更", "Policy change"),
    ("sp:*", "所有商户", "All merchants"),
    ("agent:*", "所有代理点", "All agents"),
    ("certificate:node", "节点证书", "Node certificate"),
    ("certificate:province", "省级 CA 证书", "Province's CA"),
    ("certificate:root", "全国根证书", "National root"),
    ("certificate:server", "服务器证书", "Server certificate"),
    ("deadline:first_reply", "首次答复时限", "First reply"),
    ("deadline:resolution", "办结时限", "Resolution"),
    ("deadline:pick_up", "二线接单时限", "Pick-up by tier 2"),
    ("deadline:call_back", "回电时限", "Call-back"),
    ("deadline:dispute_decision", "争议裁定时限", "Decision of a dispute"),
];

/// The English words within the objects of some alarms, and their Chinese.
const ALARM_WORDS: [(&str, &str); 4] =
    [(" due ", " 应结日 "), ("from ", ""), (" to ", " 至 "), ("CDR file ", "cdr_file:")];

/// The kinds of rows in the outbox, each in Chinese and in English.
const QUEUES: &[(&str, &str, &str)] = &[
    ("sms", "短信", "SMS"),
    ("deliver", "商户发货通知", "Delivery webhooks"),
    ("cancel", "商户撤单通知", "Cancellation webhooks"),
    ("resolve", "跨省支付查询", "Queries of payments"),
    ("reverse", "跨省冲正", "Reversals"),
    ("refund", "跨省退款", "Refunds"),
    ("credit", "跨省转账", "Transfers"),
    ("call", "银行与话费通道请求", "Calls to payment rails"),
    ("notify_bank", "银行通知", "Notifications to banks"),
    ("capture", "跨省扣款确认", "Captures"),
    ("award", "跨省派奖", "Prizes"),
    ("notify_upp", "统一支付平台通知", "Notifications to the UPP"),
    ("request_binding", "绑卡申请", "Binding requests"),
    ("request_confirmation", "支付确认请求", "Confirmation requests"),
    ("report_dispute", "争议通报", "Reports of disputes"),
    ("report_chargeback", "拒付通报", "Reports of chargebacks"),
];

fn find(table: &[(&str, &'static str, &'static str)], lang: Lang, name: &str) -> Option<&'static str> {
    table.iter().find(|(known, ..)| *known == name).map(|(_, zh, en)| lang.t(*zh, *en))
}

/// Returns the name of a queue of the outbox.
pub fn queue_name(lang: Lang, name: &str) -> &str {
    find(QUEUES, lang, name).unwrap_or(name)
}

/// Returns the name of one of a node's certificates, such as `root`.
pub fn certificate_name(lang: Lang, name: &str) -> &str {
    find(WORDS, lang, &format!("certificate:{name}")).unwrap_or(name)
}

/// The usual names of banks in the settings.
const BANKS: &[(&str, &str, &str)] = &[
    ("icbc", "工商银行", "ICBC"),
    ("abc", "农业银行", "ABC"),
    ("boc", "中国银行", "BOC"),
    ("ccb", "建设银行", "CCB"),
    ("cmb", "招商银行", "CMB"),
];

/// Returns the name of an external system, such as `bank:icbc`.
pub fn system_name(lang: Lang, name: &str) -> String {
    let (kind, rest) = name.split_once([':', '_']).unwrap_or((name, ""));
    if let Some(bank) = find(BANKS, lang, rest).filter(|_| kind == "bank") {
        return bank.to_owned();
    }
    let word = find(WORDS, lang, kind).map(|word| format!("{word} {rest}").trim_end().to_owned());
    word.unwrap_or_else(|| name.to_uppercase())
}

/// Returns the name of an object. A part that has no name stays as it is, between backticks if it is an identifier.
pub fn name(request: &PageRequest, object: &str) -> String {
    let separators: &[char] = if object.starts_with("node:") { &[' ', '/'] } else { &[' '] };
    let parts = object.split(separators).map(|part| part_name(request, part)).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(" ")
}

/// Returns the name of the object of an alarm.
pub fn of_alarm(request: &PageRequest, object: &str) -> String {
    // The alarm of an event ends with its time, which pages show in a column of its own.
    let mut object = object.split_once(" at ").map_or(object, |(event, _)| event).to_owned();
    if request.lang == Lang::Chinese {
        object = ALARM_WORDS.iter().fold(object, |text, (en, zh)| text.replace(en, zh));
    }
    let quota = |key: &str| Quota::ALL.iter().find(|quota| quota.key() == key);
    match object.rsplit_once('/').and_then(|(owner, key)| Some((owner, quota(key)?))) {
        Some((owner, quota)) => format!("{} · {}", name(request, owner), request.t(quota.subject_zh(), quota.key())),
        None => name(request, &object),
    }
}

fn part_name(request: &PageRequest, part: &str) -> String {
    let lang = request.lang;
    let word = |name| find(WORDS, lang, name);
    if let Some(known) = word(part) {
        return known.to_owned();
    }
    match part.split_once(':') {
        Some(("province", code)) => request.province_name(code),
        Some(("sp" | "corporate" | "company", id)) => record_name(request, id).unwrap_or_else(|| id.to_owned()),
        Some(("link", system)) => system_name(lang, system),
        Some(("queue", queue)) => queue_name(lang, queue).to_owned(),
        Some(("term", _)) => String::new(),
        Some((kind @ ("test" | "cancellation" | "revocation_list"), _)) => word(kind).unwrap_or(kind).to_owned(),
        Some((kind @ ("connected" | "disconnected"), code)) => {
            format!("{} {}", word(kind).unwrap_or(kind), request.province_name(code))
        }
        Some((kind, rest)) => word(kind).map_or_else(|| code(part), |word| format!("{word} {}", code(rest))),
        None => record_name(request, part).unwrap_or_else(|| code(part)),
    }
}

/// Marks an identifier of the API. A masked number loses the digest that follows it.
fn code(text: &str) -> String {
    match text.split_once('#') {
        Some((number, _)) if number.contains('*') => number.to_owned(),
        _ if text.contains(['_', '/']) => format!("`{text}`"),
        _ => text.to_owned(),
    }
}

/// Returns the name of the merchant, the product or the company with this id.
fn record_name(request: &PageRequest, id: &str) -> Option<String> {
    if let Ok(sp) = id.parse::<SpId>() {
        return request.read_local(Permission::ProductRead, |state| Some(state.sp(sp)?.name.clone()));
    }
    if let Ok(product) = id.parse::<ProductId>() {
        return request
            .read_local(Permission::ProductRead, |state| Some(state.product(product)?.terms().title.clone()));
    }
    let company = id.parse::<CorporateId>().ok()?;
    request.read_local(Permission::CorporateRead, |state| Some(state.corporate_customer(company)?.name.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_queue_has_a_name() {
        for name in mpss_domain::Effect::NAMES {
            assert!(find(QUEUES, Lang::Chinese, name).is_some(), "{name}");
        }
    }
}
