//! Localised texts of the portals, Chinese and English, one line each.

use super::table::{Lang, words};

words! {
    home: "首页", "Home";
    for_subscribers: "用户门户", "For subscribers";
    back: "返回", "Back";
    next: "下一步", "Next";
    search: "搜索", "Search";
    page_before: "上一页", "Previous";
    page_after: "下一页", "Next";
    time: "时间", "Time";
    in_yuan: "（元）", " (yuan)";
    not_completed: "交易未成功，款项已退回", "Not completed, money returned";
    people_sign_in: "员工与商户登录", "Staff and merchants";
    open: "开通账户", "Open an account";
    open_by_text: "请用本人手机发送以下短信。账户开通后，短信中的6位数字即为支付密码。", "Send this text from the phone the account is for. The six digits become its payment password.";
    open_words: "KT 密码", "OPEN password";
    open_keyword: "KT", "OPEN";
    write_text: "编写短信", "Write the text";
    open_after: "收到开户成功短信后，即可用手机号码和支付密码登录。", "Once you receive the confirmation, sign in with your phone number and payment password.";
    all_open: "虚拟账户和通信账户均已开通。", "Your virtual account and phone bill account are both open.";
    kind_of_account: "账户类型", "Type of account";
    no_wallet: "您尚未开通虚拟账户。", "You don't have a virtual account yet.";
    left_today: "今日剩余额度", "Left to spend today";
    pay_code: "付款码", "Payment code";
    pay_code_what: "向自动售货机、闸机等设备出示付款码付款。付款码一次有效，一分钟后过期。", "Show it to a vending machine or gate to pay. It works once and expires after a minute.";
    pay_code_secret: "请勿将付款码截图或告诉他人。", "Don't share this code or send a screenshot of it.";
    pays_up_to: "最高付款金额", "Pays up to";
    good_until: "有效期至", "Valid until";
    show_code: "显示付款码", "Show code";
    another_code: "重新生成", "New code";
    top_up: "充值", "Top up";
    by_bank_card: "银行卡充值", "From your bank card";
    by_recharge_card: "充值卡充值", "With a recharge card";
    recharge_pin: "充值卡密码", "Recharge card PIN";
    no_card: "尚未绑定银行卡。", "No bank card is linked yet.";
    cash_at_agents: "也可到代理点用现金充值。", "You can also top up in cash at an agent.";
    was_topped_up: "充值成功", "Topped up";
    top_up_refused: "充值未成功", "Top-up failed";
    transfer: "转账", "Transfer";
    payee: "收款人手机号码", "Recipient's phone number";
    transfer_to: "您将向以下号码转账：", "You are about to send money to:";
    transfer_final: "转账成功后无法撤回，请核对号码和金额。", "A transfer can't be taken back. Please check the number and the amount.";
    was_transferred: "转账成功", "Transferred";
    transfer_returned: "转账未成功，款项已退回", "Not transferred, money returned";
    wrong_amount: "请输入正确的金额，如 20.00。", "Enter an amount such as 20.00.";
    bind_card: "绑定银行卡", "Link a bank card";
    bind_how: "提交后，银行将核实持卡人信息，并向您的手机发送验证码。", "Your bank checks that the card is yours and sends a code to your phone.";
    bind_code: "请输入短信验证码和支付密码，完成绑定。", "Enter the SMS code and your payment password to finish.";
    bank: "银行", "Bank";
    bank_is_asked: "等待银行确认", "Waiting for your bank";
    bank_agrees: "银行已确认", "Confirmed by your bank";
    bank_refuses: "绑定未成功", "Card not linked";
    change_password: "修改支付密码", "Change payment password";
    password_is_one: "所有账户共用一个支付密码。", "One payment password is used for all your accounts.";
    new_password: "新支付密码（6位数字）", "New payment password (6 digits)";
    new_password_again: "再次输入新支付密码", "New payment password again";
    not_the_same: "两次输入的新密码不一致。", "The two new passwords are not the same.";
    change_limits: "修改限额", "Change limits";
    freeze_means: "冻结期间，该账户不能付款、充值或收款。", "While frozen, the account can't pay, be topped up or receive money.";
    close: "注销账户", "Close account";
    close_means: "注销后无法恢复。账户余额须为零，且没有未完成的订单。", "A closed account can't be reopened. Its balance must be zero, with no open orders.";
    pay: "确认付款", "Pay";
    look_up_bill: "查询账单", "Look up bill";
    bill_payer: "户名", "Customer";
    bill_period: "账期", "Billing period";
    bill_is_paid: "该账单已缴清。", "This bill has already been paid.";
    bill_too_large: "账单金额超过此处单笔可缴的上限，请通过其他方式缴费。", "This bill is more than can be paid here at once. Please pay it another way.";
    bill_being_paid: "该账单正在支付中。", "This bill is being paid right now.";
    bill_unknown: "未查到该账单，请核对账单号。", "No such bill. Please check the number.";
    sold_out: "已售罄", "Sold out";
    was_paid: "支付成功", "Paid";
    bill_paid: "缴费成功", "Bill paid";
    bet_placed: "投注成功", "Bet placed";
    asks_you: "等待您确认", "Waiting for your confirmation";
    in_progress: "处理中", "Processing";
    go_on: "继续购物", "Back to the shop";
    order_number: "订单号", "Order number";
    shipment: "物流", "Delivery";
    receive: "确认收货", "Confirm receipt";
    no_own_orders: "暂无订单。", "No orders yet.";
    search_goods: "商品或商户名称", "Product or merchant";
    search_desk: "商品、商户、编号或上传人", "Product, merchant, reference or uploader";
    search_merchants: "商户名称或编号", "Merchant or reference";
    search_orders: "商品、订单号或买家", "Product, order number or buyer";
    merchant_suspended: "商户已停用", "Merchant suspended";
    products_on_sale: "在售商品", "Products on sale:";
    admitted: "准入时间", "admitted";
    suspend_means: "停用后，该商户的所有商品立即停止销售。已有订单不受影响，可随时恢复。", "All its products go off sale at once. Existing orders are not affected, and you can resume it at any time.";
    withdraw_means: "下架后用户将无法购买该商品，已有订单不受影响。", "Customers can no longer buy it. Existing orders are not affected.";
    reviewed_first: "商品经审核后上架。", "Products are reviewed before they go on sale.";
    buyer: "买家", "Buyer";
    refund: "退款", "Refund";
    refund_means: "款项将退回买家的付款账户，退款后无法撤销。", "The money goes back to the account it was paid from. A refund can't be undone.";
    refund_reason: "退款原因", "Reason for the refund";
    as_file: "导出为 CSV 文件", "Export as CSV";
    earlier_orders: "继续查找更早的订单", "Search earlier orders";
    sold_by_day: "近14天销售额", "Sales of the last 14 days";
    notice_url: "通知地址", "Notice URL";
    keys_why: "用于验证商户接口请求的签名。私钥请自行保管。", "Used to verify the signatures of your API requests. Keep the private key to yourself.";
    add_key: "添加公钥", "Add public key";
    key_name: "密钥名称", "Key name";
    algorithm: "算法", "Algorithm";
    public_key: "公钥（十六进制）", "Public key (hex)";
    end_key: "撤销密钥", "Revoke key";
    end_key_means: "撤销后，用该密钥签名的请求立即失效。", "Requests signed with this key are refused from now on.";
    site: "移动支付", "Mobile payment";
    skip: "跳到正文", "Skip to content";
    other_language: "English", "中文";
    sign_in: "登录", "Sign in";
    sign_out: "退出", "Sign out";
    catalogue: "商品", "Shop";
    accounts: "账户", "Accounts";
    statement: "交易明细", "Statement";
    texts: "短信记录", "Messages";
    texts_why: "仅显示短信发送状态，不显示短信内容和验证码。", "Delivery status of messages sent to you. Their content is not shown.";
    msisdn: "手机号码", "Phone number";
    payment_password: "支付密码（6位数字）", "Payment password (6 digits)";
    show_goods: "查看商品", "Show products";
    who_buys: "请输入手机号码，查看可购买的商品。", "Enter your phone number to see what's available here.";
    no_products: "暂无商品。", "No products yet.";
    no_orders: "暂无订单。", "No orders here.";
    no_entries: "暂无交易。", "No transactions in this period.";
    no_texts: "暂无短信。", "No messages yet.";
    no_receipts: "短信中心未提供发送状态。", "The SMS centre does not report what becomes of messages.";
    no_applications: "暂无待审核的商户申请。", "No applications to review.";
    no_sps: "暂无商户。", "No merchants yet.";
    no_keys: "暂无密钥。", "No keys yet.";
    incomplete: "暂时无法显示全国商品。", "National products are temporarily unavailable.";
    title: "商品名称", "Product name";
    price: "价格", "Price";
    kind: "类型", "Type";
    scope: "适用用户", "Available to";
    quantity: "数量", "Quantity";
    account: "付款账户", "Pay from";
    how: "确认方式", "Confirm with";
    by_password: "支付密码", "Payment password";
    by_sms: "短信验证码", "SMS code";
    bill_number: "账单号", "Bill number";
    bill_amount: "应缴金额", "Amount due";
    recipient_name: "收货人", "Recipient";
    recipient_phone: "收货人电话", "Recipient's phone number";
    recipient_address: "收货地址", "Delivery address";
    not_yours: "您目前不能在此地购买该商品。", "This product is not available to you here.";
    order: "订单", "Order";
    amount: "金额", "Amount";
    status: "状态", "Status";
    refunded: "已退款", "Refunded";
    history: "订单进度", "Timeline";
    still_open: "处理中，本页会自动刷新。", "Processing. This page refreshes automatically.";
    code: "短信验证码（6位数字）", "SMS code (6 digits)";
    code_sent: "短信验证码已发送，请输入验证码确认支付。", "We've sent you a code by SMS. Enter it to confirm the payment.";
    agree: "确认支付", "Confirm payment";
    refuse: "取消", "Cancel";
    show_cards: "查看卡密", "Reveal PIN";
    cards_final: "查看卡密后，订单不能取消或退款。", "After you reveal the PIN, this order can't be cancelled or refunded.";
    card_number: "卡号", "Card number";
    card_pin: "卡密", "PIN";
    expires: "有效期至", "Valid until";
    ticket: "电子票", "Ticket";
    ticket_code: "票码", "Ticket code";
    balance: "可用余额", "Available balance";
    held: "预扣", "On hold";
    daily_limit: "每日限额", "Daily limit";
    per_payment_limit: "单笔限额", "Per-payment limit";
    used_today: "今日已用额度", "Used today";
    frozen_until: "冻结至", "Frozen until";
    freeze: "冻结账户", "Freeze account";
    thaw: "解冻账户", "Unfreeze account";
    thaw_on: "自动解冻日期（选填）", "Unfreeze automatically on (optional)";
    from: "开始日期", "Start date";
    until: "结束日期", "End date";
    show: "查询", "Show";
    reference: "编号", "Reference";
    after_it: "余额", "Balance";
    earlier: "更早", "Earlier";
    at_home: "该号码不属于本省。请在归属省门户查看账户和交易明细；无需登录即可在此购买商品。",
        "This number belongs to another province. See your accounts and statement at the portal of your home province; you can buy here without signing in.";
    home_province: "归属省：", "Home province: ";
    not_signed_in: "请先登录。", "Please sign in.";
    session_over: "登录已过期，请重新登录。", "Your session has expired. Please sign in again.";
    form_not_ours: "页面已过期，未作任何更改，请重试。", "This page has expired. Nothing was changed; please try again.";
    cookies_needed: "浏览器未送回 Cookie，未作任何更改。请允许本站使用 Cookie，并通过 HTTPS 打开本页。",
        "Your browser did not send our cookie back. Nothing was changed; please allow cookies for this site, and open it over HTTPS.";
    not_found: "页面不存在。", "Page not found.";
    too_many: "请求过于频繁，请稍后再试。", "Too many requests. Please try again in a moment.";
    wrong_sign_in: "手机号码或支付密码错误。", "Wrong phone number or payment password.";
    wrong_person: "用户名或密码错误。", "Wrong user name or password.";
    locked: "尝试次数过多，请稍后再试。", "Too many attempts. Please try again later.";
    refused: "操作未完成", "Request not completed";
    enrol: "设置登录方式", "Set up your sign-in";
    approver_code: "激活码（由复核人告知）", "Activation code (from your approver)";
    approver_code_what: "请将此激活码直接告知本人，切勿告知发起人。", "Give this activation code to that person directly, never to whoever asked for them.";
    wrong_approver_code: "激活码错误。", "Wrong activation code.";
    long_password: "密码（至少12个字符）", "Password (at least 12 characters)";
    long_password_again: "再次输入密码", "Password again";
    password_too_short: "密码须至少12个字符，且不超过256字节。", "A password has at least 12 characters, and at most 256 bytes.";
    scan_totp: "请用身份验证器扫描二维码，或手动输入密钥。", "Scan this with an authenticator app, or enter the key by hand.";
    one_time_code: "动态码（6位数字）", "One-time code (6 digits)";
    code_or_recovery_code: "动态码或恢复码", "One-time code or recovery code";
    wrong_one_time_code: "动态码错误，请检查手机时间后重试。", "Wrong code. Check your phone's clock and try again.";
    recovery_codes: "恢复码", "Recovery codes";
    recovery_codes_what: "无法使用身份验证器时，可用恢复码登录，每个限用一次。恢复码仅显示这一次，请妥善保存。", "Each signs you in once without your authenticator. Save them now: they won't be shown again.";
    company_sign_in: "使用企业账号登录", "Sign in with your company account";
    company_refused: "该企业账号无法登录，请联系安全管理员。", "This company account can't sign in here. Please ask a security officer.";
    waiting_acts: "待复核", "Awaiting approval";
    no_waiting_acts: "暂无待复核事项。", "Nothing is awaiting approval.";
    maker: "发起人", "Asked by";
    concerns: "对象", "About";
    changes: "内容", "Details";
    debit_side: "借", "Debit";
    credit_side: "贷", "Credit";
    text_to_customer: "短信", "SMS";
    name: "用户名", "User name";
    password: "密码", "Password";
    desk: "商品审核", "Product review";
    uploaded_by: "上传人", "Uploaded by";
    deadline: "发货时限", "Delivery deadline";
    approve: "通过", "Approve";
    reject: "驳回", "Reject";
    reason: "驳回原因", "Reason";
    publish: "上架", "Publish";
    withdraw: "下架", "Withdraw";
    applications: "商户申请", "Merchant applications";
    sps: "商户", "Merchants";
    documents: "证件", "Documents";
    contact: "联系人", "Contact";
    settlement_bank: "结算银行", "Settlement bank";
    entered_by: "录入人", "Entered by";
    risk_grade: "风险等级", "Risk grade";
    suspend: "停用商户", "Suspend merchant";
    resume: "恢复商户", "Resume merchant";
    own_goods: "我的商品", "My products";
    orders: "订单", "Orders";
    settlement: "结算", "Settlement";
    prize_pool: "奖池余额", "Prize pool balance";
    keys: "密钥", "Keys";
    upload: "上传商品", "Upload product";
    change: "修改", "Edit";
    day: "日期", "Date";
    all: "全部", "All";
    finance: "财务", "Finance";
    national: "全国平台", "National platform";
}

/// What a word of the interface is called; the word itself when it has no name here.
pub(crate) fn named(lang: Lang, word: &str) -> &str {
    let found = NAMES.iter().find(|(known, _, _)| *known == word);
    found.map_or(word, |(_, zh, en)| lang.pick(zh, en))
}

const NAMES: &[(&str, &str, &str)] = &[
    // Kinds of account.
    ("virtual", "虚拟账户", "Virtual account"),
    ("communication", "通信账户", "Phone bill"),
    ("bank", "银行账户", "Bank card"),
    // Life cycles.
    ("pending", "待确认", "Pending"),
    ("active", "正常", "Active"),
    ("frozen", "已冻结", "Frozen"),
    ("closed", "已销户", "Closed"),
    ("created", "已创建", "Created"),
    ("awaiting_confirmation", "待用户确认", "Waiting for confirmation"),
    ("confirmation_asked", "已发送确认短信", "Confirmation requested by SMS"),
    ("paying", "付款中", "Paying"),
    ("payment_asked", "付款处理中", "Payment requested"),
    ("paid", "已付款", "Paid"),
    ("reserved", "已预扣", "On hold"),
    ("charged", "已扣款", "Charged"),
    ("delivering", "商户处理中", "Processing"),
    ("delivery_asked", "已通知商户", "Sent to merchant"),
    ("delivered", "交易成功", "Completed"),
    ("declined", "支付失败", "Payment failed"),
    ("expired", "已过期", "Expired"),
    ("reversing", "款项退回中", "Being reversed"),
    ("reversal_asked", "已申请退回款项", "Reversal requested"),
    ("reversed", "款项已退回", "Money returned"),
    ("partly_refunded", "部分退款", "Partly refunded"),
    ("refund_asked", "已申请退款", "Refund requested"),
    ("refund_declined", "退款失败", "Refund failed"),
    ("refunded", "已退款", "Refunded"),
    ("late_acceptance", "商户超时确认", "Merchant confirmed too late"),
    ("late_payment", "付款超时到账", "Payment arrived too late"),
    ("ticket_checked", "已检票", "Ticket checked"),
    ("cards_shown", "已查看卡密", "PIN revealed"),
    ("shipped", "已发货", "Shipped"),
    ("received", "已收货", "Received"),
    // Goods.
    ("bill_payment", "缴费", "Bill payment"),
    ("lottery", "彩票", "Lottery"),
    ("card_sale", "购卡", "Prepaid cards"),
    ("shopping", "购物", "Shopping"),
    ("pay_per_use", "便捷支付", "Pay per use"),
    ("ticketing", "票务", "Tickets"),
    ("local", "本省用户", "Residents"),
    ("roaming", "外省来访用户", "Visitors"),
    ("national", "全国用户", "Everyone"),
    ("in_review", "待审核", "In review"),
    ("approved", "已通过", "Approved"),
    ("published", "在售", "On sale"),
    ("rejected", "已驳回", "Rejected"),
    ("withdrawn", "已下架", "Withdrawn"),
    ("admitted", "已准入", "Admitted"),
    ("suspended", "已停用", "Suspended"),
    // Documents of merchants.
    ("business_licence", "营业执照", "Business licence"),
    ("telecom_licence", "增值电信业务经营许可证", "Telecom services licence"),
    ("tax_registration", "税务登记证", "Tax registration"),
    ("account_permit", "开户许可证", "Bank account permit"),
    ("representative_identity", "法定代表人身份证明", "Identity of the legal representative"),
    ("trade_permit", "行业许可证", "Trade permit"),
    ("agreement", "合作协议", "Cooperation agreement"),
    // Statement.
    ("purchase", "消费", "Purchase"),
    ("clearing", "清算", "Clearing"),
    ("reversal", "交易撤销退回", "Reversal"),
    ("refund", "退款", "Refund"),
    ("top_up", "充值", "Top-up"),
    ("pay_out", "销户取款", "Payout on closing"),
    ("transfer", "转账", "Transfer"),
    ("transfer_returned", "转账退回", "Transfer returned"),
    ("returned", "退回", "Returned"),
    ("correction", "调账", "Correction"),
    ("award", "中奖派奖", "Prize"),
    ("bank_card", "银行卡", "Bank card"),
    ("recharge_card", "充值卡", "Recharge card"),
    ("not_shipped", "待发货", "Not shipped yet"),
    // Reasons of a bank that refuses to bind a card.
    ("card_unknown", "银行查无此卡。", "The bank does not know this card."),
    ("not_the_holder", "手机号码与持卡人预留信息不符。", "The card belongs to somebody else."),
    ("card_unusable", "该卡当前不可用。", "This card can't be used now."),
    ("not_offered", "该银行暂不支持此类卡。", "The bank does not offer this for your card."),
    ("not_said", "银行未说明原因。", "The bank gave no reason."),
    // Texts and keys.
    ("waiting", "等待中", "Waiting"),
    ("sending", "发送中", "Sending"),
    ("sent", "已发送", "Sent"),
    ("failed", "发送失败", "Failed"),
    ("superseded", "已作废", "Superseded"),
    ("unknown", "状态未知", "Unknown"),
    ("good", "有效", "Valid"),
    ("over", "已过期", "Expired"),
    ("ended", "已撤销", "Revoked"),
    ("valid", "有效", "Valid"),
    ("checked", "已检票", "Checked"),
];

/// What a person is told of an error by its code, where the API's own sentence is written for programs.
pub(crate) fn error(lang: Lang, code: &str, field: &str) -> Option<&'static str> {
    let found = ERRORS.iter().find(|(known, of, _, _)| *known == code && (of.is_empty() || *of == field));
    found.map(|(_, _, zh, en)| lang.pick(zh, en))
}

/// Code, field (any when empty), Chinese, English.
const ERRORS: &[(&str, &str, &str, &str)] = &[
    ("missing_field", "payment_password", "请输入支付密码。", "Enter your 6-digit payment password."),
    ("invalid_password", "", "请输入6位数字的支付密码。", "Enter your 6-digit payment password."),
    ("wrong_password", "", "支付密码错误，请重新输入。", "Wrong payment password. Please try again."),
    ("missing_field", "msisdn", "请输入手机号码。", "Enter your phone number."),
    ("invalid_msisdn", "", "手机号码格式错误，请重新输入。", "This is not a valid phone number."),
    (
        "duplicate_request",
        "",
        "该页面此前已提交成功，本次修改未生效。如需再次提交，请核对后重试。",
        "This page was submitted before, and that stands. What you changed since was not sent. To submit again, check it and try once more.",
    ),
    ("price_changed", "", "金额有变化，请重新查询后再支付。", "The amount has changed. Please check it and try again."),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_word_is_named_once_and_in_both_languages() {
        let mut seen = std::collections::BTreeSet::new();
        for (word, zh, en) in NAMES {
            assert!(seen.insert(word), "{word} is named twice");
            assert!(!zh.is_ascii() && en.is_ascii(), "{word}: {zh} {en}");
        }
        assert_eq!(named(Lang::English, "no_such_word"), "no_such_word");
    }
}
