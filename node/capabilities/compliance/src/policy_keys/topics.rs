//! The keys of the policy in the words of staff: their topics, names and units.

use mpss_domain::base::quota::Quota;

use self::Unit::{Count, Duration, Own, Rate, Size, TimeOfDay, Unused};

/// A text in Chinese and in English.
pub(crate) type Words = [&'static str; 2];

/// The meaning of a key's numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unit {
    /// The key's type needs none: it is an amount, a flag, a text, a date or a choice.
    Own,
    /// Milliseconds.
    Duration,
    /// Parts per million.
    Rate,
    /// Bytes.
    Size,
    /// The minute of a day.
    TimeOfDay,
    /// A number of these. The English word may be empty.
    Count(Words),
    /// No rule reads the key, so only the file has it.
    Unused,
}

/// A part of the list of topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Area {
    Payments,
    Merchants,
    Service,
    Compliance,
    Accounting,
    System,
}

pub(crate) const AREAS: [(Area, Words); 6] = [
    (Area::Payments, ["支付与限额", "Payments and limits"]),
    (Area::Compliance, ["风控与合规", "Risk and compliance"]),
    (Area::Merchants, ["商户", "Merchants"]),
    (Area::Service, ["客服与复核", "Service and approvals"]),
    (Area::Accounting, ["账务", "Accounting"]),
    (Area::System, ["配额与系统", "Quotas and system"]),
];

/// Keys that share a page and a form.
pub(crate) struct Topic {
    /// The last part of the page's path.
    pub(crate) id: &'static str,
    pub(crate) area: Area,
    pub(crate) title: Words,
    pub(crate) summary: Words,
    pub(crate) groups: &'static [Group],
}

/// Keys under one heading, which may be empty.
pub(crate) struct Group {
    /// The common start of the keys; may be empty.
    pub(crate) table: &'static str,
    pub(crate) title: Words,
    pub(crate) keys: &'static [Key],
}

/// The name and the unit of a key.
pub(crate) struct Key {
    /// The key, relative to the table of its group.
    pub(crate) name: &'static str,
    pub(crate) unit: Unit,
    pub(crate) label: Words,
    pub(crate) hint: Words,
}

impl Key {
    const fn hint(self, zh: &'static str, en: &'static str) -> Self {
        Self { hint: [zh, en], ..self }
    }
}

const fn key(name: &'static str, unit: Unit, zh: &'static str, en: &'static str) -> Key {
    Key { name, unit, label: [zh, en], hint: ["", ""] }
}

const fn quota(quota: Quota, unit: Unit) -> Key {
    key(quota.key(), unit, quota.subject_zh(), quota.subject_en())
}

const fn group(table: &'static str, zh: &'static str, en: &'static str, keys: &'static [Key]) -> Group {
    Group { table, title: [zh, en], keys }
}

const TIMES: Unit = Count(["次", ""]);
const DEBITS: Unit = Count(["笔", ""]);
const PIECES: Unit = Count(["个", ""]);
const ENTRIES: Unit = Count(["条", ""]);
const PERSONS: Unit = Count(["人", ""]);
const POINTS: Unit = Count(["个积分", "points"]);
const FACTOR: Unit = Count(["倍", "times"]);
const PERCENT: Unit = Count(["%", "%"]);
const HOUR: Unit = Count(["点", "o'clock"]);
const HOURS: Unit = Count(["小时", "h"]);
const DAYS: Unit = Count(["天", "d"]);
const WORKING_DAYS: Unit = Count(["个工作日", "working days"]);
const YUAN: Unit = Count(["元", "yuan"]);
const KB: Unit = Count(["KB", "KiB"]);
const MB: Unit = Count(["MB", "MiB"]);

const PER_PAYMENT: Key = key("per_payment", Own, "单笔限额", "Per payment");
const DAILY: Key = key("daily", Own, "每日限额", "Per day");
const WALLET_LIMITS: &[Key] = &[PER_PAYMENT, DAILY, key("balance", Own, "余额上限", "Balance")];
const ACCOUNT_LIMITS: &[Key] =
    &[PER_PAYMENT, DAILY, key("balance", Unused, "余额上限（不适用）", "Balance (not used)")];
const BILL_LIMITS: &[Key] = &[PER_PAYMENT, DAILY];
const FEE: &[Key] = &[
    key("ppm", Rate, "费率", "Rate"),
    key("fixed", Own, "每笔另加", "Fixed part"),
    key("min", Own, "每笔最低", "Minimum"),
    key("max", Own, "每笔封顶", "Maximum"),
];

/// All topics. A test fails if a key of the policy is missing.
#[rustfmt::skip]
pub(crate) const TOPICS: &[Topic] = &[
    Topic {
        id: "wallet-limits", area: Area::Payments, title: ["钱包限额", "Wallet limits"],
        summary: ["各实名等级的单笔、每日限额和余额上限", "Limits per payment, per day and on the balance for each tier"],
        groups: &[
            group("accounts.limits.virtual.anonymous", "未实名", "Anonymous", WALLET_LIMITS),
            group("accounts.limits.virtual.basic", "基础实名", "Basic", WALLET_LIMITS),
            group("accounts.limits.virtual.full", "完整实名", "Fully verified", WALLET_LIMITS),
        ],
    },
    Topic {
        id: "phone-bill-limits", area: Area::Payments, title: ["话费账户限额", "Phone bill limits"],
        summary: ["各实名等级的单笔和每日限额，用户可自行调低", "Limits per payment and per day for each tier. Subscribers may set lower ones"],
        groups: &[
            group("accounts.limits.communication.anonymous", "未实名", "Anonymous", ACCOUNT_LIMITS),
            group("accounts.limits.communication.basic", "基础实名", "Basic", ACCOUNT_LIMITS),
            group("accounts.limits.communication.full", "完整实名", "Fully verified", ACCOUNT_LIMITS),
        ],
    },
    Topic {
        id: "bank-limits", area: Area::Payments, title: ["银行卡限额", "Bank card limits"],
        summary: ["各实名等级的单笔和每日限额，用户可自行调低", "Limits per payment and per day for each tier. Subscribers may set lower ones"],
        groups: &[
            group("accounts.limits.bank.anonymous", "未实名", "Anonymous", ACCOUNT_LIMITS),
            group("accounts.limits.bank.basic", "基础实名", "Basic", ACCOUNT_LIMITS),
            group("accounts.limits.bank.full", "完整实名", "Fully verified", ACCOUNT_LIMITS),
        ],
    },
    Topic {
        id: "bill-limits", area: Area::Payments, title: ["缴费限额", "Bill payment limits"],
        summary: ["缴纳水电气等账单时，各账户和实名等级的限额", "Limits on utility bills for each account and tier"],
        groups: &[
            group("bills.limits.virtual.anonymous", "钱包 · 未实名", "Wallet · Anonymous", BILL_LIMITS),
            group("bills.limits.virtual.basic", "钱包 · 基础实名", "Wallet · Basic", BILL_LIMITS),
            group("bills.limits.virtual.full", "钱包 · 完整实名", "Wallet · Fully verified", BILL_LIMITS),
            group("bills.limits.communication.anonymous", "话费账户 · 未实名", "Phone bill · Anonymous", BILL_LIMITS),
            group("bills.limits.communication.basic", "话费账户 · 基础实名", "Phone bill · Basic", BILL_LIMITS),
            group("bills.limits.communication.full", "话费账户 · 完整实名", "Phone bill · Fully verified", BILL_LIMITS),
            group("bills.limits.bank.anonymous", "银行卡 · 未实名", "Bank card · Anonymous", BILL_LIMITS),
            group("bills.limits.bank.basic", "银行卡 · 基础实名", "Bank card · Basic", BILL_LIMITS),
            group("bills.limits.bank.full", "银行卡 · 完整实名", "Bank card · Fully verified", BILL_LIMITS),
        ],
    },
    Topic {
        id: "password", area: Area::Payments, title: ["支付密码与免密缴费", "Passwords"],
        summary: ["密码锁定、密码重置和免密缴费", "Locks, resets, and bills that are paid without the password"],
        groups: &[
            group("", "密码锁定与重置", "Locks and resets", &[
                key("accounts.password_failures_max", TIMES, "每日输错多少次后锁定", "Wrong passwords in a day before a lock"),
                key("service.identity_failures_max", TIMES, "每日身份核验失败上限", "Failed identity checks in a day before a lock"),
                key("service.reset_code_ms", Duration, "重置验证码有效期", "Validity of a reset code"),
                key("service.reset_after_line_change_ms", Duration, "换卡或过户后仅限柜台重置的时长", "Resets only in person after a change of SIM or owner"),
                key("service.reset_restriction_ms", Duration, "重置后的限制期", "Restriction after a reset"),
                key("service.reset_payment_max", Own, "限制期内累计支付上限", "Total limit while restricted"),
            ]),
            group("bills", "免密缴费", "Bills without the password", &[
                key("without_password.per_payment", Own, "单笔限额", "Per payment"),
                key("without_password.daily", Own, "每日限额", "Per day"),
                key("known_for_ms", Duration, "户号免密有效期", "A paid bill stays known for")
                    .hint("凭密码缴过费的户号，在此期间可免密缴费。", "A customer number that was paid with the password needs none for this time."),
            ]),
        ],
    },
    Topic {
        id: "step-up", area: Area::Payments, title: ["大额与高频验证", "Step-up authentication"],
        summary: ["何时加验短信验证码，何时须到营业厅办理", "When a payment needs an SMS code or a service counter"],
        groups: &[
            group("step_up", "按金额", "By amount", &[
                key("enabled", Own, "按金额分级验证", "Authenticate by amount"),
                key("sms_above", Own, "单笔超过此金额加验短信", "SMS code for a payment above"),
                key("sms_above_daily", Own, "当日累计超过此金额加验短信", "SMS code for a daily total above"),
                key("counter_above", Own, "单笔超过此金额须到营业厅", "Counter for a payment above"),
                key("counter_above_daily", Own, "当日累计超过此金额须到营业厅", "Counter for a daily total above"),
                key("cooling_off_after_owner_change", Own, "号码过户后限制支付", "Restrict after a change of owner")
                    .hint("限制与重置密码后相同。", "The restrictions are those after a password reset."),
            ]),
            group("step_up.velocity", "按频率", "By frequency", &[
                key("enabled", Own, "限制短时间内的扣款笔数", "Limit the number of debits"),
                key("window_ms", Duration, "统计时长", "Window"),
                key("sms_above", DEBITS, "超过此笔数加验短信", "SMS code above"),
                key("refuse_above", DEBITS, "超过此笔数拒绝支付", "Refuse above"),
                key("exempt_up_to", Own, "不超过此金额的不计入", "Exempt up to"),
            ]),
        ],
    },
    Topic {
        id: "automatic-limits", area: Area::Payments, title: ["自动限额", "Automatic limits"],
        summary: ["按使用记录为用户评级，并据此调整每日限额", "Grades subscribers by their history, and scales their daily limits"],
        groups: &[
            group("automatic_limits", "评级", "Grades", &[
                key("enabled", Own, "启用自动限额", "Use automatic limits"),
                key("count_only", Own, "只积累记录，暂不评级", "Count without grading")
                    .hint("启用前的消费不计分，已有用户的省份应先积累一个统计期。", "Earlier purchases are unknown, so a province with subscribers should first count for one period."),
                key("grade_from", POINTS, "最低分数", "Lowest score")
                    .hint("低于 C 级分数的为 D 级。", "A lower score has grade D."),
                key("grade_percent", PERCENT, "可用每日限额比例", "Share of the daily limit"),
            ]),
            group("automatic_limits", "计分", "Score", &[
                key("window_days", DAYS, "消费和密码锁定的统计期", "Period of purchases and locks"),
                key("months_max", POINTS, "开户时长最高得分", "Most points for the account's age")
                    .hint("每满一个月得 1 个积分。", "Each full month gives one point."),
                key("purchases_per_point", DEBITS, "每个积分所需消费笔数", "Purchases per point"),
                key("purchase_points_max", POINTS, "消费最高得分", "Most points for purchases"),
                key("lock_points", POINTS, "密码每锁定一天扣分", "Deduction for a day with a lock"),
                key("case_points", POINTS, "每起已确认风险事件扣分", "Deduction for a confirmed risk case"),
                key("case_days", DAYS, "风险事件的统计期", "Period of risk cases"),
            ]),
            group("automatic_limits", "处理速度", "Speed", &[
                key("subscribers_per_second", PERSONS, "每秒最多评级人数", "Subscribers graded per second"),
                key("sms_per_second", ENTRIES, "每秒最多发送通知短信", "SMS per second"),
            ]),
        ],
    },
    Topic {
        id: "tills", area: Area::Payments, title: ["扫码支付", "Payments at tills"],
        summary: ["付款码免密、静态收款码限额和终端等待时间", "Password-free codes, printed signs and the time that a till waits"],
        groups: &[
            group("tills", "", "", &[
                key("has_barcode_licence", Own, "开办条码支付", "Take barcode payments")
                    .hint("关闭后终端和收款码不能收款，已有交易仍可退款。", "If off, no till or sign sells. Earlier sales can still be refunded."),
                key("password_free_ms", Duration, "登录后付款码免密时长", "Codes need no password after a sign-in for")
                    .hint("填 0 表示不提供免密。", "Zero turns such codes off."),
                key("password_free_per_payment", Own, "免密单笔限额", "Password-free limit per payment"),
                key("password_free_daily", Own, "免密每日限额", "Password-free limit per day"),
                key("sign_daily", Own, "静态收款码每人每日限额", "Limit per day at printed signs"),
                key("answer_within_ms", Duration, "终端等待支付结果的时限", "Time limit of a sale")
                    .hint("超时未支付的交易自动冲正。", "A sale that is not paid by then is reversed."),
            ]),
        ],
    },
    Topic {
        id: "orders", area: Area::Payments, title: ["订单时限与保存期", "Orders"],
        summary: ["冲正时限、支付超时、订单保存期和销户退款", "Reversals, timeouts, retention and closing refunds"],
        groups: &[
            group("accounts", "", "", &[
                key("reversal_window_ms", Duration, "冲正时限", "Reversal window")
                    .hint("超过此时限只能退款。", "Afterwards a payment can only be refunded."),
                key("payment_timeout_ms", Duration, "支付无结果多久后冲正", "Reverse without a result after"),
                key("payment_takeover_ms", Duration, "支付无结果多久后自动重试", "Retry without a result after"),
                key("duplicate_window_ms", Duration, "重复请求识别期", "Duplicate detection window"),
                key("retention_ms", Duration, "已完结交易的保存期", "Retention of finished transactions"),
                key("closing_refund_max", Own, "每人 30 天内销户退款上限", "Closing refunds of a subscriber in 30 days")
                    .hint("填 0 表示不办理销户退款。", "Zero disables them."),
            ]),
        ],
    },
    Topic {
        id: "awards", area: Area::Payments, title: ["派奖与代扣税", "Prizes"],
        summary: ["免税额、税率、复核起点和入账顺序", "Tax, the threshold for a checker, and the order of accounts"],
        groups: &[
            group("awards", "", "", &[
                key("tax_free_up_to", Own, "免税额", "Tax-free up to")
                    .hint("奖金超过此金额的，全额计税。", "A larger prize is taxed on its full amount."),
                key("tax_ppm", Rate, "税率", "Tax rate"),
                key("approval_from", Own, "达到此金额须复核", "Checker from")
                    .hint("按单笔或同一经办人当日累计。", "It applies to a prize, and to one user's total of a day."),
                key("fallback", Own, "中奖人没有指定账户时的入账顺序", "Accounts to try if the winner lacks the requested one"),
            ]),
        ],
    },
    Topic {
        id: "merchant-admission", area: Area::Merchants, title: ["商户准入与复审", "Merchant admission and reviews"],
        summary: ["申请材料、违禁词、证照到期和定期复审", "Applications, prohibited words, licences and periodic reviews"],
        groups: &[
            group("merchants", "准入", "Admission", &[
                key("profile_required", Own, "入网须提交完整经营资料", "Require a full profile")
                    .hint("包括统一社会信用代码、行业、预计销售额和风险评估。", "It has the credit code, the trade, the expected sales and a risk assessment."),
                key("prohibited_words", Own, "违禁词", "Prohibited words")
                    .hint("商品名称含违禁词时提示审核员，不会自动驳回。", "A word flags a product for its reviewer, and never rejects it."),
            ]),
            group("merchants.licences", "证照到期", "Expiry of licences", &[
                key("enabled", Own, "证照过期后暂停商户", "Suspend after the expiry"),
                key("includes_permits", Own, "电信业务和行业许可证同样适用", "Permits count too"),
                key("notice_days", DAYS, "到期前多少天提醒", "Notices before the expiry"),
                key("grace_days", DAYS, "过期后的宽限期", "Grace period"),
            ]),
            group("merchants.reviews", "定期复审", "Periodic reviews", &[
                key("enabled", Own, "启用定期复审", "Require reviews"),
                key("interval_days", DAYS, "复审间隔", "Interval"),
            ]),
        ],
    },
    Topic {
        id: "merchant-limits", area: Area::Merchants, title: ["商户限额与保证金", "Merchant limits and reserves"],
        summary: ["各风险等级的单价上限、每日销售上限和建议结算条件", "Prices, daily sales and proposed settlement terms for each risk grade"],
        groups: &[
            group("", "销售限额", "Limits on sales", &[
                key("merchants.limits.enabled", Own, "下单时检查限额", "Check each order"),
                key("admission.price_max", Own, "商品单价上限", "Price limit"),
                key("merchants.limits.daily_max", Own, "每日销售上限", "Sales per day"),
            ]),
            group("merchants.proposed_terms", "建议结算条件", "Proposed settlement terms", &[
                key("reserve_ppm", Rate, "风险准备金比例", "Reserve")
                    .hint("写入商户协议后才生效。", "Only a merchant's agreement makes it binding."),
                key("reserve_days", DAYS, "准备金留存天数", "Reserve is kept for"),
                key("delay_days", WORKING_DAYS, "结算期满后多久出款", "Payout after the period"),
            ]),
        ],
    },
    Topic {
        id: "standard-fees", area: Area::Merchants, title: ["标准手续费", "Standard fees"],
        summary: ["公示的费率，适用于未单独约定费率的商户", "The public fee schedule of merchants without a fee plan"],
        groups: &[
            group("disclosures.fees", "", "", &[
                key("enabled", Own, "收取标准手续费", "Charge these fees")
                    .hint("关闭时，未单独约定费率的商户免手续费。", "Otherwise a merchant without a fee plan pays none."),
                key("returned_on_refund", Own, "退款时退还手续费", "A refund returns its fee"),
            ]),
            group("disclosures.fees.bill_payment", "缴费", "Bill payment", FEE),
            group("disclosures.fees.lottery", "彩票", "Lottery", FEE),
            group("disclosures.fees.card_sale", "购卡", "Prepaid cards", FEE),
            group("disclosures.fees.shopping", "购物", "Shopping", FEE),
            group("disclosures.fees.pay_per_use", "便捷支付", "Pay-per-use", FEE),
            group("disclosures.fees.ticketing", "票务", "Tickets", FEE),
        ],
    },
    Topic {
        id: "work-orders", area: Area::Service, title: ["工单与客服", "Work orders and calls"],
        summary: ["处理时限、回呼时间和挂失次数", "Deadlines, call-backs and loss reports"],
        groups: &[
            group("service", "工单", "Work orders", &[
                key("second_line", Own, "二线客服所在", "Second line"),
                key("first_reply_ms", Duration, "首次回复时限", "First reply within"),
                key("resolution_ms", Duration, "办结时限", "Resolution within"),
                key("pick_up_ms", Duration, "二线接单时限", "Second line picks up within"),
                key("auto_close_ms", Duration, "解决后多久自动关闭", "A solved work order closes after"),
                key("closed_retention_ms", Duration, "已关闭工单和争议的保存期", "Retention of closed work orders and disputes"),
            ]),
            group("service", "来电", "Calls", &[
                key("call_back_ms", Duration, "回呼时限", "Call back within"),
                key("service_start_hour", HOUR, "每日开始回呼", "Call-backs begin at"),
                key("service_end_hour", HOUR, "每日停止回呼", "Call-backs end at"),
                key("loss_reports_per_caller_max", TIMES, "同一来电每日免核验挂失上限", "Loss reports of a caller in a day without a check"),
                key("loss_reports_per_agent_max", TIMES, "每名客服每日受理挂失上限", "Loss reports of an agent in a day"),
            ]),
        ],
    },
    Topic {
        id: "disputes", area: Area::Service, title: ["争议", "Disputes"],
        summary: ["商户答复、裁定和申诉的时限", "The time to answer, decide and appeal"],
        groups: &[
            group("service", "", "", &[
                key("dispute_answer_working_days", WORKING_DAYS, "商户答复时限", "The merchant answers within"),
                key("dispute_decision_ms", Duration, "裁定时限", "Decision within"),
                key("dispute_appeal_ms", Duration, "申诉期", "Appeal within"),
                key("dispute_checker_from", Own, "达到此金额的裁定须复核", "Checker from"),
            ]),
        ],
    },
    Topic {
        id: "approvals", area: Area::Service, title: ["双人复核", "Approvals"],
        summary: ["须财务复核的退款金额和申请有效期", "Refunds that finance approves, and the expiry of requests"],
        groups: &[
            group("approvals", "", "", &[
                key("finance_from", Own, "退款达到此金额须财务复核", "Finance approves refunds from")
                    .hint("按同一经办人当日为同一用户办理的退款和冲正累计。", "It is the total of one user's refunds and reversals for one subscriber in a day."),
                key("approval_ttl_ms", Duration, "复核申请有效期", "Approval requests expire after"),
            ]),
        ],
    },
    Topic {
        id: "real-names", area: Area::Compliance, title: ["实名认证", "Real names"],
        summary: ["实名等级的条件、余额支付累计限额和证件到期", "Tiers, limits on spending and the expiry of ID documents"],
        groups: &[
            group("persons", "实名等级", "Tiers", &[
                key("starting_tier", Own, "新用户未经核验的最高等级", "Highest tier without a check"),
                key("earned_tiers_only", Own, "须有核验记录才能提升等级", "Only recorded checks raise a tier"),
                key("basic_sources", PIECES, "基础实名所需外部核验渠道", "Sources for the basic tier"),
                key("full_sources", PIECES, "完整实名所需外部核验渠道", "Sources for the full tier")
                    .hint("面对面核验也可达到完整实名。", "A check in person also earns it."),
                key("failures_max", TIMES, "每日在线核验失败上限", "Failed online checks in a day"),
                key("numbers_max", PIECES, "每人在本省最多登记号码", "Numbers of one person"),
                key("retention_days", DAYS, "销户后身份信息的保存期", "Retention of identities after the last account"),
                key("untraced_withdrawal_max", Own, "充值卡和转入资金 30 天内免复核提现上限", "Withdrawals of card and transfer money in 30 days without a checker"),
            ]),
            group("persons.spending", "余额支付累计限额", "Spending from the balance", &[
                key("enabled", Own, "启用累计限额", "Limit spending"),
                key("anonymous_total", Own, "未实名用户累计限额", "Anonymous, in total"),
                key("basic_yearly", Own, "基础实名用户年限额", "Basic, per year"),
                key("full_yearly", Own, "完整实名用户年限额", "Fully verified, per year"),
                key("anonymous_transfers", Own, "允许未实名用户转账", "Anonymous subscribers may transfer"),
            ]),
            group("persons.expiry", "证件到期", "Expiry of ID documents", &[
                key("enabled", Own, "到期提醒并降级", "Notify, and lower the tier"),
                key("notice_days", DAYS, "到期前多少天短信提醒", "Notices before the expiry"),
                key("grace_days", DAYS, "过期后保留等级的天数", "Grace period"),
            ]),
        ],
    },
    Topic {
        id: "risk-cases", area: Area::Compliance, title: ["可疑交易监测与黑名单", "Monitoring and the blocklist"],
        summary: ["监测总开关、认定时限和保存期", "The main switch of monitoring, deadlines and retention"],
        groups: &[
            group("risk", "可疑交易监测", "Monitoring", &[
                key("enabled", Own, "启用可疑交易监测", "Monitor transactions")
                    .hint("启用前的交易不生成风险事件。", "Earlier transactions open no case."),
                key("settle_ms", Duration, "交易完成多久后开始监测", "Delay before a transaction is examined")
                    .hint("在此期间冲正的交易不计入。", "A transaction that is reversed meanwhile does not count."),
                key("deadline_days", DAYS, "风险事件认定时限", "A case is decided within"),
                key("ignore_days_max", DAYS, "暂时忽略的最长天数", "A subject is ignored for at most"),
                key("retention_days", DAYS, "已认定事件的保存期", "Retention of decided cases"),
                key("open_cases_max", ENTRIES, "待认定事件达到此数量时暂停监测", "Open cases at which monitoring pauses"),
            ]),
            group("blocklist", "黑名单", "Blocklist", &[
                key("entries_max", ENTRIES, "条目上限", "Most entries"),
                key("retention_days", DAYS, "失效条目的保存期", "Retention of ended entries"),
            ]),
        ],
    },
    Topic {
        id: "subscriber-rules", area: Area::Compliance, title: ["用户监测规则", "Rules for subscribers"],
        summary: ["化整为零、快进快出和分散转入的阈值", "Thresholds of structuring, pass-through and many to one"],
        groups: &[
            group("risk.structuring", "化整为零", "Structuring", &[
                key("enabled", Own, "启用此规则", "Use this rule"),
                key("debits", DEBITS, "最少笔数", "Minimum debits"),
                key("window_ms", Duration, "时间窗口", "Window"),
                key("percent", PERCENT, "单笔占限额比例", "Share of the limit"),
            ]),
            group("risk.pass_through", "快进快出", "Pass-through", &[
                key("enabled", Own, "启用此规则", "Use this rule"),
                key("amount", Own, "最低转入金额", "Minimum received"),
                key("payers", PERSONS, "最少付款人数", "Minimum payers"),
                key("window_ms", Duration, "时间窗口", "Window"),
                key("out_percent", PERCENT, "转出比例", "Share that leaves"),
                key("out_ms", Duration, "转出时限", "Leaves within"),
            ]),
            group("risk.many_to_one", "分散转入", "Many to one", &[
                key("enabled", Own, "启用此规则", "Use this rule"),
                key("payers", PERSONS, "最少付款人数", "Minimum payers"),
                key("window_ms", Duration, "时间窗口", "Window"),
            ]),
        ],
    },
    Topic {
        id: "merchant-rules", area: Area::Compliance, title: ["商户监测规则", "Rules for merchants"],
        summary: ["退款异常、交易突增和虚假交易的阈值", "Thresholds of many refunds, sales spikes and fake trade"],
        groups: &[
            group("risk.merchant_refunds", "退款异常", "Many refunds", &[
                key("enabled", Own, "启用此规则", "Use this rule"),
                key("refunds", DEBITS, "最少退款笔数", "Minimum refunds"),
                key("days", DAYS, "统计天数", "Period"),
                key("percent", PERCENT, "退款占订单比例", "Share of the orders"),
            ]),
            group("risk.merchant_spike", "交易突增", "Sales spike", &[
                key("enabled", Own, "启用此规则", "Use this rule"),
                key("amount", Own, "最低日销售额", "Minimum sales of a day"),
                key("factor", FACTOR, "日均销售额的倍数", "Multiple of the average"),
                key("average_days", DAYS, "日均统计天数", "Period of the average"),
                key("history_days", DAYS, "最少入网天数", "Minimum time since admission"),
            ]),
            group("risk.fake_trade", "虚假交易", "Fake trade", &[
                key("enabled", Own, "启用此规则", "Use this rule"),
                key("orders", DEBITS, "最少同额订单数", "Minimum equal orders"),
                key("buyers", PERSONS, "最多买家数", "Maximum buyers"),
                key("window_ms", Duration, "时间窗口", "Window"),
            ]),
        ],
    },
    Topic {
        id: "disclosures", area: Area::Compliance, title: ["信息公示与大额报告", "Disclosures and reports"],
        summary: ["机构名称、许可证、客服电话和大额交易标准", "The operator's details, and the thresholds of large amounts"],
        groups: &[
            group("disclosures.operator", "向用户公示的机构信息", "The operator's public details", &[
                key("name", Own, "机构名称", "Registered name"),
                key("name_en", Own, "英文名称", "Name in English"),
                key("licence", Own, "支付业务许可证编号", "Payment licence"),
                key("address", Own, "注册地址", "Registered address"),
                key("address_en", Own, "英文地址", "Address in English"),
                key("hotline", Own, "客服与投诉电话", "Hotline"),
                key("privacy_contact", Own, "个人信息保护联系方式", "Contact for personal data"),
                key("regulator", Own, "监管机构及其电话", "Regulator and its telephone number"),
            ]),
            group("disclosures", "协议与报告", "Agreements and reports", &[
                key("agreement_notice_days", DAYS, "服务协议生效前的公示期", "Notice of a new service agreement"),
                key("reporting.cash_daily", Own, "每人每日现金收付报告起点", "Cash of a day is reported from"),
                key("reporting.transfers_daily", Own, "每人每日转账报告起点", "Transfers of a day are reported from"),
            ]),
        ],
    },
    Topic {
        id: "calendar", area: Area::Accounting, title: ["节假日与调休", "Bank calendar"],
        summary: ["银行休息日和调休工作日，决定出款日期", "Holidays and working weekends, which decide the days of payouts"],
        groups: &[
            group("accounting", "", "", &[
                key("holidays", Own, "放假日", "Bank holidays")
                    .hint("周六和周日无须填写。", "Saturdays and Sundays need not be listed."),
                key("working_days", Own, "调休上班的周末", "Working weekends"),
            ]),
        ],
    },
    Topic {
        id: "tax", area: Area::Accounting, title: ["增值税与发票", "VAT and invoices"],
        summary: ["税率、开票信息和期末结转", "The VAT rate, invoice details and closing entries"],
        groups: &[
            group("accounting", "", "", &[
                key("vat_ppm", Rate, "手续费所含增值税税率", "VAT rate in fees"),
                key("accrue_vat", Own, "月末自动计提销项税", "Post output VAT at the end of a month"),
                key("close_year", Own, "年末自动结转损益", "Close income and expenses at the end of a year"),
                key("invoice_name", Own, "开票名称", "Name on invoices")
                    .hint("留空则使用备付金主账户的户名。", "If empty, it is the holder of the primary custody account."),
                key("tax_id", Own, "纳税人识别号", "Taxpayer number"),
            ]),
        ],
    },
    Topic {
        id: "custody", area: Area::Accounting, title: ["备付金账户", "Custody accounts"],
        summary: ["存管银行的户名和账号", "The accounts at the custody banks"],
        groups: &[
            group("accounting.custody_account", "主账户", "Primary account", &[
                key("name", Own, "户名", "Holder"),
                key("bank", Own, "开户银行", "Bank"),
                key("number", Own, "账号", "Account number"),
            ]),
            group("accounting", "", "", &[
                key("additional_custody_accounts", Own, "其他备付金账户", "Further accounts"),
            ]),
        ],
    },
    Topic {
        id: "exposure", area: Area::Accounting, title: ["欠款上限与省际清算", "Exposure and netting"],
        summary: ["商户、代理点和外省最多可欠多少", "The most that merchants, agents and provinces may owe"],
        groups: &[
            group("accounting", "", "", &[
                key("sp_exposure_limit", Own, "商户因退款和冲正的欠款上限", "A merchant may owe"),
                key("agent_exposure_days", DAYS, "代理点欠款上限（折合每日现金限额）", "An agent may owe its daily cash limit for"),
                key("province_exposure_limit", Own, "外省欠款上限", "Another province may owe"),
                key("positions_due", TimeOfDay, "次日省际轧差截止时间", "Netting on the next day at")
                    .hint("届时未上报的省份顺延清算。", "Provinces that have not reported by then are deferred."),
            ]),
        ],
    },
    Topic {
        id: "cdr-files", area: Area::Accounting, title: ["话单文件", "CDR files"],
        summary: ["话单文件何时截断", "When a CDR file is closed"],
        groups: &[
            group("accounting", "", "", &[
                key("records_max", ENTRIES, "每个文件最多记录数", "Most records"),
                key("bytes_max", Size, "文件大小上限", "Largest size"),
                key("open_ms_max", Duration, "首条记录后最迟多久截断", "Closed at the latest after"),
                key("empty_every_open_ms", Duration, "无记录时多久生成空文件", "An empty file is written after"),
            ]),
        ],
    },
    Topic {
        id: "subscriber-quotas", area: Area::System, title: ["用户配额", "Quotas of subscribers"],
        summary: ["工单、争议、转账和附件的数量上限", "Work orders, disputes, transfers and attachments"],
        groups: &[
            group("", "每名用户", "Each subscriber", &[
                quota(Quota::SubscriberTransfers, DEBITS),
                quota(Quota::SubscriberBankRequests, TIMES),
                quota(Quota::SubscriberReopenings, TIMES),
                quota(Quota::SubscriberNotices, ENTRIES),
                quota(Quota::SubscriberOpenWorkOrders, PIECES),
                quota(Quota::SubscriberWorkOrders, PIECES),
                quota(Quota::SubscriberDisputes, PIECES),
                quota(Quota::SubscriberUploads, MB),
            ]),
            group("", "全省", "The province", &[
                quota(Quota::AllSubscriberUploads, MB),
                quota(Quota::AllCalls, PIECES),
                quota(Quota::AllOpenWorkOrders, PIECES),
                quota(Quota::AllWorkOrders, PIECES),
            ]),
        ],
    },
    Topic {
        id: "merchant-quotas", area: Area::System, title: ["商户与集团配额", "Quotas of merchants and companies"],
        summary: ["商品、卡密、终端、短信和成员变更的数量上限", "Products, PIN cards, tills, SMS and changes of members"],
        groups: &[
            group("", "商品", "Products", &[
                quota(Quota::SpNewProductVersions, TIMES),
                quota(Quota::SpProductVersions, PIECES),
                quota(Quota::ProductVersions, PIECES),
                quota(Quota::SpCards, PIECES),
                quota(Quota::SpCardBatches, PIECES),
                quota(Quota::SpDraws, PIECES),
            ]),
            group("", "交易", "Sales", &[
                quota(Quota::SpRequests, TIMES),
                quota(Quota::SpTerminals, PIECES),
                quota(Quota::TillCancellations, TIMES),
                quota(Quota::OrderRefunds, TIMES),
                quota(Quota::SpPrizes, YUAN),
            ]),
            group("", "文件与消息", "Files and messages", &[
                quota(Quota::SpUploads, MB),
                quota(Quota::SpFiles, PIECES),
                quota(Quota::SpSms, ENTRIES),
                quota(Quota::SpOpenWorkOrders, PIECES),
                quota(Quota::SpWorkOrders, PIECES),
            ]),
            group("", "集团客户", "Companies", &[
                quota(Quota::CompanyMemberChanges, TIMES),
                quota(Quota::MemberChanges, TIMES),
            ]),
        ],
    },
    Topic {
        id: "staff-quotas", area: Area::System, title: ["人员与合作方配额", "Quotas of staff and partners"],
        summary: ["员工、代理点、银行和外省每日可办理的上限", "What an employee, an agent, a bank or a province can do in a day"],
        groups: &[
            group("", "每名员工", "Each employee", &[
                quota(Quota::UserTokens, PIECES),
                quota(Quota::UserPendingApprovals, PIECES),
                quota(Quota::UserStops, TIMES),
                quota(Quota::UserSuspensions, TIMES),
            ]),
            group("", "合作方", "Partners", &[
                quota(Quota::OutsideApprovals, PIECES),
                quota(Quota::AgentPayouts, YUAN),
                quota(Quota::BankBindings, TIMES),
                quota(Quota::BankTopUps, YUAN),
                quota(Quota::IsmpLineEnds, PERSONS),
            ]),
            group("", "外省与全国平台", "Provinces and the platform", &[
                quota(Quota::ProvinceCredits, DEBITS),
                quota(Quota::ProvinceUnpaid, TIMES),
                quota(Quota::ProvinceRepairs, YUAN),
                quota(Quota::PartnerReturns, YUAN),
                quota(Quota::PartnerExcessRefunds, TIMES),
                quota(Quota::ProvinceDefaultAwards, YUAN),
                quota(Quota::PlatformPublications, KB),
                quota(Quota::PlatformCatalogue, KB),
            ]),
        ],
    },
    Topic {
        id: "publications", area: Area::System, title: ["全国平台下发", "National publications"],
        summary: ["全国策略和黑名单在本省生效前的等待期", "How long national policies and blocklist entries wait here"],
        groups: &[
            group("nation", "", "", &[
                key("notice_hours", HOURS, "生效前的等待期", "Notice period")
                    .hint("在此期间本省可决定不采用。", "The province can decline them meanwhile."),
                key("immediate_entries_daily", ENTRIES, "每日立即生效的全国黑名单上限", "National blocklist entries that apply at once in a day")
                    .hint("超出的条目同样须等待。", "Further ones wait too."),
            ]),
        ],
    },
    Topic {
        id: "rails", area: Area::System, title: ["话费扣款通道", "Phone bill charging"],
        summary: ["由哪个系统扣收话费", "The system that charges the phone bill"],
        groups: &[
            group("rails", "", "", &[
                key("phone_bill", Own, "新交易的扣款系统", "System for new payments")
                    .hint("已发起的交易及其退款仍走原系统。", "A payment and its refunds stay with the system at which it began."),
            ]),
        ],
    },
];
