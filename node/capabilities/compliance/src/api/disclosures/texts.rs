//! The texts of the disclosures. A `{{name}}` is a placeholder of the help articles, and shows a figure of the policy.

use mpss_client::compliance::disclosures::{DisclosureSection, DisclosureText};
use mpss_domain::State;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::terms::Period;
use mpss_domain::accounts::Language;
use mpss_domain::compliance::CompliancePolicy;
use mpss_pages::knowledge_base::Figures;
use mpss_values::DisclosureTopic;

/// A text in Chinese and in English.
type Pair = [&'static str; 2];

/// A paragraph, and the condition under which it is true.
type Paragraph = (fn(&CompliancePolicy) -> bool, Pair);

const fn always(_: &CompliancePolicy) -> bool {
    true
}

/// Each section's topic, heading and paragraphs.
const SECTIONS: &[(DisclosureTopic, Pair, &[Paragraph])] = &[
    (
        DisclosureTopic::Operator,
        ["关于我们", "Who we are"],
        &[(
            always,
            [
                "本平台为手机用户提供移动支付服务。您可以通过网站、短信和语音，使用钱包、话费账户或银行卡付款。您的账户由号码归属省管理，在外省使用时同样适用归属省的限额和服务协议。",
                "This platform provides mobile payments. You can pay on the web, by SMS and by voice, with a wallet, your phone bill or a bank card. The home province of your number keeps your accounts, and its limits and service agreement also apply in other provinces.",
            ],
        )],
    ),
    (
        DisclosureTopic::Transactions,
        ["交易类型、规则与授权方式", "Transactions, their rules and their authorisation"],
        &[
            (
                always,
                [
                    "本平台支持购物、缴费、购卡、票务、彩票、按次付费、商户收银、钱包充值、用户间转账和退款。单笔限额、每日限额和余额上限取决于账户类型和实名等级；单笔和每日限额可以自行调低。",
                    "The platform supports shopping, bill payment, card sales, tickets, lotteries, pay-per-use, payment at a till, wallet top-ups, transfers between subscribers and refunds. The per-payment limit, the daily limit and the maximum balance depend on the kind of account and your real-name tier. You may lower the first two.",
                ],
            ),
            (
                always,
                [
                    "付款须凭支付密码、短信确认码或付款码授权。短信确认码在 {{confirmation_time}}内有效；付款码在 {{payment_code_validity}}内有效，且只能使用一次。曾凭密码缴费的户号，在 {{bill_known_for}}内可以小额免密缴费。支付密码一天内输错 {{password_failures_max}} 次即被锁定。",
                    "You authorise a payment with your payment password, a confirmation code from an SMS or a payment code. A confirmation code is valid for {{confirmation_time}}. A payment code is valid for {{payment_code_validity}}, and pays once. After you pay a bill with your password, small bills of the same customer number need no password for {{bill_known_for}}. The password is locked after {{password_failures_max}} wrong attempts in a day.",
                ],
            ),
            (
                |policy| policy.tills.password_free_ms > 0,
                [
                    "登录后的短时间内，生成付款码无需再次输入密码，单笔不超过 {{password_free_per_payment}}，每日不超过 {{password_free_daily}}。您可以关闭此功能。",
                    "For a short time after you sign in, payment codes need no password, up to {{password_free_per_payment}} a payment and {{password_free_daily}} a day. You can turn this off.",
                ],
            ),
            (
                |policy| policy.step_up.enabled,
                [
                    "单笔超过 {{sms_above}}或当日累计超过 {{sms_above_daily}}的付款，须同时验证支付密码和短信验证码。",
                    "A payment above {{sms_above}}, or one that takes the day's total above {{sms_above_daily}}, needs both your password and an SMS code.",
                ],
            ),
            (
                |policy| policy.persons.spending.enabled,
                [
                    "余额支付额度按本人在本省的全部号码合并计算：Ⅰ类账户累计 {{anonymous_total}}，Ⅱ类账户每年 {{basic_yearly}}，Ⅲ类账户每年 {{full_yearly}}。",
                    "Spending from the balance is summed over all your numbers in this province. It is limited to {{anonymous_total}} in total in class I, {{basic_yearly}} a year in class II, and {{full_yearly}} a year in class III.",
                ],
            ),
            (
                |policy| policy.automatic_limits.enabled && !policy.automatic_limits.count_only,
                [
                    "系统每月根据开户时长、交易记录和账户安全状况自动评定您的限额，调整时以短信告知。您可以要求客服说明评定结果。",
                    "Each month the platform sets your limit automatically, from the age of your account, your purchases and the account's security record. An SMS tells you of any change, and customer service explains it on request.",
                ],
            ),
        ],
    ),
    (
        DisclosureTopic::Settlement,
        ["到账与结算时间", "Settlement times"],
        &[
            (
                always,
                [
                    "钱包付款、转账和退至钱包的款项通常即时到账；退至银行卡或话费账户的，以银行或计费系统的入账时间为准。付款后 {{payment_timeout}}仍无法确认结果的，订单自动撤销，已扣款项原路退回。",
                    "Wallet payments, transfers and refunds to a wallet usually take effect at once. A refund to a bank card or a phone bill arrives when the bank or the billing system books it. If the result of a payment is still unknown after {{payment_timeout}}, the order is reversed and any debit is returned.",
                ],
            ),
            (
                always,
                [
                    "除另有约定外，商户货款{{period}}结算，于{{pay_day}}划付。",
                    "Unless agreed otherwise, merchants are settled {{period}}, and paid {{pay_day}}.",
                ],
            ),
        ],
    ),
    (
        DisclosureTopic::Fees,
        ["收费标准", "Fees"],
        &[
            (
                always,
                [
                    "本平台不向用户收取开户、付款、充值、转账、退款和销户的费用。短信和通话的通信费用由电信运营商收取。",
                    "Subscribers pay no fee for opening or closing an account, or for payments, top-ups, transfers or refunds. Your phone carrier charges for SMS and calls.",
                ],
            ),
            (
                |policy| policy.disclosures.fees.enabled,
                [
                    "商户按已交付的订单逐笔支付手续费，四舍五入到分。未单独约定费率的商户，适用公布的标准费率。订单冲正的，手续费全额退还。",
                    "A merchant pays a fee for each delivered order, rounded to the fen. The published standard fees apply to a merchant without its own fee plan. A reversal returns the whole fee.",
                ],
            ),
            (
                |policy| !policy.disclosures.fees.enabled,
                [
                    "商户手续费按双方约定的费率收取；未约定费率的，不收取手续费。",
                    "A merchant pays the fees of its own fee plan. Without a plan it pays none.",
                ],
            ),
        ],
    ),
    (
        DisclosureTopic::Custody,
        ["客户备付金", "Client money"],
        &[
            (
                always,
                [
                    "钱包余额和尚未划付的商户货款属于客户备付金，存放在专用账户，与本机构的自有资金分开管理。钱包余额不是银行存款，不计利息，不受存款保险保护。",
                    "Wallet balances and merchants' unpaid proceeds are client money. It is kept in custody accounts, separate from the operator's own funds. A wallet balance is not a bank deposit, earns no interest and is not covered by deposit insurance.",
                ],
            ),
            (
                always,
                [
                    "我们按日依据银行对账单，核对备付金账户余额加上未逾期的在途资金是否足以覆盖客户备付金，并公布最近一次的核对日期和结果。",
                    "For each day, the bank's statements are used to check that the custody accounts, with the money in transit that is not overdue, cover client money. The day and the result of the last check are published.",
                ],
            ),
        ],
    ),
    (
        DisclosureTopic::Disputes,
        ["差错与争议处理", "Errors and disputes"],
        &[
            (
                always,
                [
                    "付款后 {{refund_period}}内，您可以申请退款或发起争议。商户须在 {{dispute_answer_time}}内答复；商户有异议的，一般在发起后 {{dispute_decision_time}}内裁定。不服裁定的，可以在 {{dispute_appeal_time}}内申诉一次。已使用的卡券、已截止的彩票投注和已成功的转账不能退款。",
                    "For {{refund_period}} after a payment, you can ask for a refund or open a dispute. The merchant must answer within {{dispute_answer_time}}. If it objects, a decision normally follows within {{dispute_decision_time}} of the opening. You can appeal once within {{dispute_appeal_time}}. Used cards and tickets, bets on a closed draw and completed transfers cannot be refunded.",
                ],
            ),
            (
                always,
                [
                    "我们与银行和计费系统逐笔对账，发现多扣或错扣的，予以退还并以短信通知。手机丢失或发现非本人交易时，请立即致电客服挂失；挂失无需密码，全部账户即时冻结。",
                    "Transactions are reconciled with the banks and the billing system. An amount that was debited in error is returned, and an SMS tells you. If your phone is lost or you find a transaction that you did not make, call customer service at once. A loss report needs no password, and freezes all your accounts immediately.",
                ],
            ),
        ],
    ),
    (
        DisclosureTopic::DataProtection,
        ["信息安全保护", "Data protection"],
        &[(
            always,
            [
                "支付密码仅以不可还原的形式保存，任何工作人员都无法查看。姓名和证件号码加密保存、脱敏显示。工作人员按岗位获得权限，查询用户资料会记入审计日志；重置密码、人工退款等操作须经第二人复核。",
                "Your payment password is stored only in an irreversible form, and no employee can read it. Your name and ID number are encrypted, and shown masked. Staff have only the permissions of their role, and each read of a subscriber's records is audited. A password reset or a manual refund needs a second employee's approval.",
            ],
        )],
    ),
    (
        DisclosureTopic::IdentityChanges,
        ["身份信息变更", "Changes of identity data"],
        &[
            (
                always,
                [
                    "更换证件或提升实名等级，可以登录后在实名认证页面办理，或持证件到营业厅办理。将号码改为他人实名的，只能到营业厅办理。",
                    "To record a new ID document or raise your real-name tier, sign in and verify your identity, or bring the document to a service outlet. Only an outlet can register a number to another person.",
                ],
            ),
            (
                |policy| policy.persons.expiry.enabled,
                [
                    "证件到期前，我们会以短信提醒。到期 {{expiry_grace}}后仍未更新的，按最低实名等级的限额办理，余额不受影响。",
                    "An SMS reminds you before your document expires. If you have not renewed it {{expiry_grace}} after the expiry, the limits of the lowest tier apply. Your balance is not affected.",
                ],
            ),
            (
                always,
                [
                    "在本省内换号的，钱包和支付密码随新号码保留。号码销户或过户后，原账户关闭，新机主看不到您的记录；剩余余额可以在核验身份后领取。",
                    "If you change your number within the province, your wallet and password move with you. If your line ends or passes to another person, your accounts are closed and the new owner sees none of your records. You can claim a remaining balance after an identity check.",
                ],
            ),
        ],
    ),
    (
        DisclosureTopic::Complaints,
        ["客户服务与投诉", "Service and complaints"],
        &[(
            always,
            [
                "您可以致电客服热线、登录后提交工单，或发送短信“TS 投诉内容”到 {{sms_number}}。我们在 {{first_reply_time}}内首次答复，{{resolution_time}}内处理完毕。对结果有异议的，可以在 {{auto_close_time}}内要求重新处理，也可以向监管部门投诉或依法起诉。",
                "You can call the hotline, sign in and open a work order, or send \"COMPLAIN text\" by SMS to {{sms_number}}. You get a first reply within {{first_reply_time}}, and a resolution within {{resolution_time}}. If you disagree, you can object within {{auto_close_time}}. You may also complain to the regulator or go to court.",
            ],
        )],
    ),
    (
        DisclosureTopic::Privacy,
        ["隐私声明", "Privacy notice"],
        &[
            (
                always,
                [
                    "处理的信息：本页载明的运营机构是个人信息处理者。我们处理您的手机号码、号码和 SIM 卡的变更情况、姓名、证件号码及有效期、银行卡标识和尾号、交易记录、交易或浏览商品时所在省份、收货信息、客服记录和访问日志。其中证件和金融账户信息属于敏感个人信息。",
                    "What is processed: the operator named here is responsible for your personal data. It processes your phone number, changes of your line and SIM, your name, ID number and its expiry, a token and the last digits of your bank card, your transactions, the province in which you made them or browse the shop, delivery addresses, your contacts with customer service, and access logs. ID and financial data are sensitive personal data.",
                ],
            ),
            (
                always,
                [
                    "处理目的：订立和履行服务协议，处理咨询和争议，防范欺诈，以及履行实名制、反洗钱和会计方面的法定义务。不提供身份信息的，可用的功能和限额会受到限制。我们不出售您的个人信息。",
                    "Why: to enter into and perform the service agreement, to handle questions and disputes, to prevent fraud, and to meet the legal duties of real-name registration, anti-money laundering and accounting. Without identity data, your functions and limits are restricted. Your personal data is not sold.",
                ],
            ),
            (
                always,
                [
                    "接收方：商户获得履行订单所需的信息；银行和计费系统获得扣款、退款所需的信息；身份核验机构获得您提交核验的号码、姓名和证件号码；跨省交易的信息在相关省份之间传递；为您代付话费的单位可以看到代付金额。我们依法向监管和司法机关提供信息。",
                    "Who receives it: a merchant gets what it needs to fulfil your order. Banks and the billing system get what they need for debits and refunds. The identity service gets the number, name and ID number that you submit. The provinces involved in a transaction exchange its details. A company that pays your phone bill sees the amounts that it pays. Regulators and courts get data as the law requires.",
                ],
            ),
            (
                always,
                [
                    "保存期限：姓名和证件号码在您注销全部账户 {{identity_retention}}后删除，备份中的副本随备份到期清除。交易和审计记录按法定期限保存。",
                    "How long: your name and ID number are erased {{identity_retention}} after you close your last account. Copies in backups end with those backups. Transaction and audit records are kept for the periods that the law requires.",
                ],
            ),
            (
                always,
                [
                    "您的权利：您可以登录查询账户、交易和实名信息，也可以联系客服，要求查阅、复制、更正或删除个人信息，或要求解释自动作出的决定。法定保存期限未满的信息暂不能删除。未满十四周岁的未成年人使用本服务，须经监护人同意。",
                    "Your rights: you can sign in to see your accounts, transactions and identity data. You can ask customer service to show, copy, correct or erase your personal data, or to explain an automatic decision. Data cannot be erased while the law requires it to be kept. A child under fourteen needs a guardian's consent to use the service.",
                ],
            ),
        ],
    ),
];

/// Returns the sections with the figures of the active policy. `sms_number` receives subscribers' SMS commands.
pub(super) fn sections(state: &State, sms_number: &str) -> Vec<DisclosureSection> {
    let figures = Figures::new(state, sms_number);
    let own = own_figures(state);
    let policy = state.compliance_policy();
    let section = |&(topic, [zh, en], paragraphs): &(DisclosureTopic, Pair, &[Paragraph])| {
        let text = |index: usize, language: Language| {
            let shown = paragraphs.iter().filter(|(is_true, _)| is_true(policy)).map(|(_, pair)| pair[index]);
            let text = figures.fill(&shown.collect::<Vec<_>>().join("\n"), language);
            own.iter().fold(text, |text, (name, values)| text.replace(*name, &values[index]))
        };
        DisclosureSection {
            topic,
            title: DisclosureText { zh: zh.to_owned(), en: en.to_owned() },
            text: DisclosureText { zh: text(0, Language::Chinese), en: text(1, Language::English) },
        }
    };
    SECTIONS.iter().map(section).collect()
}

/// Returns the placeholders that the help articles do not have, each with its value in Chinese and in English.
fn own_figures(state: &State) -> Vec<(&'static str, [String; 2])> {
    let CompliancePolicy { step_up, persons, tills, .. } = state.compliance_policy();
    let amounts = [
        ("{{password_free_per_payment}}", tills.password_free_per_payment),
        ("{{password_free_daily}}", tills.password_free_daily),
        ("{{sms_above}}", step_up.sms_above),
        ("{{sms_above_daily}}", step_up.sms_above_daily),
        ("{{anonymous_total}}", persons.spending.anonymous_total),
        ("{{basic_yearly}}", persons.spending.basic_yearly),
        ("{{full_yearly}}", persons.spending.full_yearly),
    ];
    let days = [("{{expiry_grace}}", persons.expiry.grace_days), ("{{identity_retention}}", persons.retention_days)];
    let plural = |count: u16| if count == 1 { "" } else { "s" };
    let terms = state.terms_on(&Counterparty::EverySp, state.open_day()).settle;
    let period = match terms.period {
        Period::Daily => ["按日", "daily"],
        Period::Weekly(_) => ["按周", "weekly"],
        Period::Monthly(_) => ["按月", "monthly"],
    };
    let pay_day = match terms.delay_days {
        0 => ["结算周期结束后".to_owned(), "when the period has ended".to_owned()],
        delay => [
            format!("结算周期结束后第 {delay} 个工作日"),
            format!("{delay} working day{} after the end of the period", plural(delay)),
        ],
    };
    let mut all = vec![("{{period}}", period.map(str::to_owned)), ("{{pay_day}}", pay_day)];
    all.extend(amounts.map(|(name, amount)| (name, [format!("{amount} 元"), format!("{amount} yuan")])));
    all.extend(days.map(|(name, days)| (name, [format!("{days} 天"), format!("{days} day{}", plural(days))])));
    all
}
