//! Voice prompts in both languages. Each sentence has a stable id by which a gateway selects a recording. Amounts,
//! digits and names are separate parts.

use mpss_domain::accounts::Language;
use mpss_domain::{BusinessDay, LogTime, Money, Refusal};
use mpss_values::PromptKind;

macro_rules! sentences {
    ($($(#[$doc:meta])* $name:ident = $id:literal $zh:literal $en:literal;)*) => {
        /// A sentence of the menu.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Sentence { $(#[doc = $en] $(#[$doc])* $name,)* }

        impl Sentence {
            /// All sentences.
            #[cfg(test)]
            pub(super) const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// Returns the stable id of the recording.
            pub const fn id(self) -> &'static str {
                match self { $(Self::$name => $id,)* }
            }

            const fn zh(self) -> &'static str {
                match self { $(Self::$name => $zh,)* }
            }

            const fn en(self) -> &'static str {
                match self { $(Self::$name => $en,)* }
            }
        }
    };
}

sentences! {
    Welcome = "welcome" "欢迎使用移动支付。" "Welcome to mobile payment.";
    /// Bilingual, because no language has been chosen yet.
    ChooseLanguage = "choose_language" "中文请按1。For English, press 2." "中文请按1。For English, press 2.";
    Menu = "menu"
        "查询余额请按1，冻结账户请按2，解冻账户请按3，确认交易请按4，购买商品请按5，充值和转账请按6，其他查询请按7，账户管理请按8，重听请按9。"
        "For your balance, press 1. To freeze your account, 2. To unfreeze it, 3. To confirm a purchase, 4. To buy a product, 5. For top-ups and transfers, 6. For other queries, 7. To manage your accounts, 8. To hear this again, 9.";
    MenuOperator = "menu_operator" "人工服务请按0。" "For an operator, press 0.";
    AgreeOrRefuse = "agree_or_refuse"
        "同意交易请按1，拒绝交易请按2，返回请按星号键。"
        "To agree to the purchase, press 1. To refuse it, 2. To go back, press star.";
    EnterCode = "enter_code"
        "请输入短信中的六位验证码，以井号键结束，返回请按星号键。"
        "Please enter the six-digit code from the SMS, then hash. To go back, press star.";
    EnterPassword = "enter_password"
        "请输入六位支付密码，以井号键结束，返回请按星号键。"
        "Please enter the six digits of your payment password, then hash. To go back, press star.";
    NothingEntered = "nothing_entered" "没有收到您的输入。" "Nothing was entered.";
    NotUnderstood = "not_understood" "输入有误。" "That was not understood.";
    PutThrough = "put_through" "正在为您转接人工服务。" "You are being put through to an operator.";
    CallBack = "call_back"
        "人工坐席繁忙，已为您登记回电。客服最迟将在以下时间与您联系："
        "All our agents are busy. We will call you back by";
    Goodbye = "goodbye" "感谢您的来电，再见。" "Thank you for calling. Goodbye.";
    CallTooLong = "call_too_long" "本次通话步骤过多。" "This call has taken too many steps.";
    NoAccounts = "no_accounts" "您尚未开通账户。" "You have no account yet.";
    AccountVirtual = "account_virtual" "钱包" "Wallet";
    AccountCommunication = "account_communication" "话费账户" "Phone bill account";
    AccountBank = "account_bank" "银行账户" "Bank account";
    StatusPending = "status_pending" "待确认。" "awaiting your confirmation.";
    StatusActive = "status_active" "正常。" "in use.";
    StatusFrozen = "status_frozen" "已冻结。" "frozen.";
    Available = "available" "可用余额" "The available balance is";
    AccountFrozen = "account_frozen" "账户已冻结。" "The account is frozen.";
    AccountUnfrozen = "account_unfrozen" "账户已解冻。" "The account is no longer frozen.";
    PurchaseAgreed = "purchase_agreed" "已确认交易" "Purchase confirmed:";
    PurchaseRefused = "purchase_refused" "已拒绝交易" "Purchase declined:";
    ResultBySms = "result_by_sms" "结果将以短信通知。" "You will receive the result by SMS.";
    HomeElsewhere = "home_elsewhere" "本号码的归属省为" "The home province of this number is";
    CallHome = "call_home" "请拨打归属省的服务号码。" "Please call the service number of that province.";
    NoSubscriber = "no_subscriber" "本号码不能使用本服务。" "This service is not available for this number.";
    CallFromOwnPhone = "call_from_own_phone"
        "请使用已开通本服务的手机拨打，且不要隐藏号码。如手机丢失，请致电运营商客服或前往营业厅挂失。"
        "Please call from the phone that has the account, without hiding its number. If you have lost it, report the loss to your operator's customer service or at one of its shops.";
    MoneyMenu = "money_menu"
        "充值卡充值请按1，银行卡充值请按2，转账请按3，返回请按星号键。"
        "To top up by recharge card, press 1. From your bank card, 2. To transfer money, 3. To go back, press star.";
    QueryMenu = "query_menu"
        "查询账户信息和限额请按1，查询交易明细请按2，查询银行卡余额请按3，返回请按星号键。"
        "For account details and limits, press 1. For recent transactions, 2. For your bank card's balance, 3. To go back, press star.";
    AccountMenu = "account_menu"
        "开通账户请按1，注销账户请按2，修改支付密码请按3，修改限额请按4，设置默认账户请按5，冻结指定账户请按6，解冻指定账户请按7，确认绑定银行卡请按8，返回请按星号键。"
        "To open an account, press 1. To close one, 2. To change your password, 3. To change limits, 4. To choose your default account, 5. To freeze a particular account, 6. To unfreeze one, 7. To confirm a bank card, 8. To go back, press star.";
    ChooseAccount = "choose_account"
        "钱包请按1，话费账户请按2，银行账户请按3，返回请按星号键。"
        "For your wallet, press 1. For your phone bill account, 2. For your bank account, 3. To go back, press star.";
    ChoosePayingAccount = "choose_paying_account"
        "使用钱包付款请按1，话费账户请按2，银行账户请按3，默认账户请按9，取消请按星号键。"
        "To pay from your wallet, press 1. Your phone bill, 2. Your bank account, 3. Your default account, 9. To cancel, press star.";
    EnterProduct = "enter_product" "请输入商品码，以井号键结束。" "Please enter the product code, then hash.";
    EnterPayee = "enter_payee" "请输入收款人的手机号码，以井号键结束。" "Please enter the payee's phone number, then hash.";
    EnterAmount = "enter_amount"
        "请输入金额，小数点请按星号键，以井号键结束。"
        "Please enter the amount in yuan, with star for the decimal point, then hash.";
    EnterPaymentLimit = "enter_payment_limit"
        "请输入单笔限额，以井号键结束。" "Please enter the limit per payment in yuan, then hash.";
    EnterDailyLimit = "enter_daily_limit"
        "请输入每日限额，以井号键结束。" "Please enter the limit per day in yuan, then hash.";
    EnterDate = "enter_date"
        "请按年月日输入八位自动解冻日期，不自动解冻请按0，以井号键结束。"
        "Please enter the unfreeze date as eight digits, year, month and day, or 0 for none, then hash.";
    EnterPin = "enter_pin" "请输入充值卡密码，以井号键结束。" "Please enter the PIN of the recharge card, then hash.";
    EnterPasswords = "enter_passwords"
        "请依次输入原支付密码、新密码，并再次输入新密码，中间用星号键分隔，以井号键结束。"
        "Please enter your current password, the new one, and the new one again, with star between them, then hash.";
    EnterCodeAndPassword = "enter_code_and_password"
        "请依次输入短信验证码、六位支付密码，并再次输入支付密码，中间用星号键分隔，以井号键结束。"
        "Please enter the code from the SMS, your six-digit payment password, and the password again, with star between them, then hash.";
    CodeSent = "code_sent" "验证码已通过短信发送。" "A code was sent to you by SMS.";
    AgreementApplies = "agreement_applies"
        "开通账户即表示您同意门户网站公布的服务协议。"
        "By opening an account, you accept the service agreement that is published in the portal.";
    WeakPassword = "weak_password" "支付密码过于简单，请换一个。" "This password is too easily guessed. Please choose another one.";
    Price = "price" "售价" "The price is";
    ToPay = "to_pay" "您将支付" "You are about to pay";
    ToPayee = "to_payee" "收款号码" "The payee's number is";
    OrderAccepted = "order_accepted" "订单已受理，结果将以短信通知。" "Your order is accepted. You will receive the result by SMS.";
    RequestAccepted = "request_accepted"
        "您的请求已受理，结果将以短信通知。" "Your request is accepted. You will receive the result by SMS.";
    AccountOpened = "account_opened" "账户已开通。" "The account is open.";
    AccountClosed = "account_closed" "账户已注销。" "The account is closed.";
    PasswordChanged = "password_changed" "支付密码已修改。" "Your payment password is changed.";
    LimitsChanged = "limits_changed" "限额已修改。" "The limits are changed.";
    DefaultChanged = "default_changed" "默认账户已设置。" "Your default account is set.";
    BalanceUnknown = "balance_unknown" "余额暂时无法查询。" "Its balance is not available at present.";
    PaymentLimit = "payment_limit" "单笔限额" "The limit per payment is";
    DailyLimit = "daily_limit" "每日限额" "The limit per day is";
    UsedToday = "used_today" "今日已用" "Today you have used";
    OpenedOn = "opened_on" "开通日期" "It was opened on";
    FrozenUntil = "frozen_until" "自动解冻日期" "It is frozen until";
    IsDefault = "is_default" "该账户为默认支付账户。" "This is your default account.";
    MoneyIn = "money_in" "收入" "received";
    MoneyOut = "money_out" "支出" "spent";
    NoTransactions = "no_transactions" "暂无交易记录。" "There are no transactions.";
    StatementIncomplete = "statement_incomplete" "部分记录已丢失，明细不完整。" "This list is incomplete: some records are lost.";
    CardEnding = "card_ending" "银行卡尾号" "Your card ending in";
    Unavailable = "unavailable" "系统繁忙，本次未能办理，请稍后再试。" "The service is busy, and nothing was done. Please try again later.";
    OutcomeUnknown = "outcome_unknown"
        "办理结果暂时无法确认，如已成功将以短信通知，请勿重复办理。"
        "The result is not known yet. If it succeeded, you will receive an SMS. Please do not repeat the request.";
}

/// One part of a prompt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PromptPart {
    /// A sentence.
    Say(Sentence),
    /// The reason for a refusal.
    Refused(Refusal),
    /// An amount.
    Amount(Money),
    /// Digits, read one by one.
    Digits(String),
    /// A name, read aloud.
    Name(String),
    /// A date.
    Date(BusinessDay),
    /// A time of day in China, to the minute.
    Time(LogTime),
}

impl PromptPart {
    /// Returns the id of the recording, or the kind of a part that has no recording.
    pub fn id(&self) -> String {
        match self {
            Self::Say(sentence) => sentence.id().to_owned(),
            Self::Refused(refusal) => format!("refusal.{}", refusal.code()),
            Self::Amount(_) => "amount".to_owned(),
            Self::Digits(_) => "digits".to_owned(),
            Self::Name(_) => "name".to_owned(),
            Self::Date(_) => "date".to_owned(),
            Self::Time(_) => "time".to_owned(),
        }
    }

    /// Returns `prompt`, `amount`, `digits`, `name`, `date` or `time`.
    pub const fn kind(&self) -> PromptKind {
        match self {
            Self::Say(_) | Self::Refused(_) => PromptKind::Prompt,
            Self::Amount(_) => PromptKind::Amount,
            Self::Digits(_) => PromptKind::Digits,
            Self::Name(_) => PromptKind::Name,
            Self::Date(_) => PromptKind::Date,
            Self::Time(_) => PromptKind::Time,
        }
    }

    /// Returns the raw amount, digits, name, date or time, for a gateway that synthesizes them itself.
    pub fn value(&self) -> Option<String> {
        match self {
            Self::Say(_) | Self::Refused(_) => None,
            Self::Amount(amount) => Some(amount.to_string()),
            Self::Digits(text) | Self::Name(text) => Some(text.clone()),
            Self::Date(day) => Some(day.to_string()),
            Self::Time(at) => Some(time_of_day(*at)),
        }
    }

    /// Returns the spoken text.
    pub fn text(&self, language: Language) -> String {
        match (self, language) {
            (Self::Say(sentence), Language::Chinese) => sentence.zh().to_owned(),
            (Self::Say(sentence), Language::English) => sentence.en().to_owned(),
            (Self::Refused(refusal), Language::Chinese) => format!("{}。", refusal.message_zh()),
            (Self::Refused(refusal), Language::English) => refusal.message_en().to_owned(),
            (Self::Amount(amount), Language::Chinese) => format!("{amount}元。"),
            (Self::Amount(amount), Language::English) => format!("{amount} yuan."),
            (Self::Digits(text) | Self::Name(text), _) => text.clone(),
            (Self::Date(day), _) => day.to_string(),
            (Self::Time(at), _) => time_of_day(*at),
        }
    }
}

fn time_of_day(at: LogTime) -> String {
    let minutes = at.ms_since(at.business_day().start()) / 60_000;
    format!("{:02}:{:02}", minutes / 60, minutes % 60)
}

/// Returns the RFC 5646 language tag.
pub const fn language_tag(language: Language) -> &'static str {
    match language {
        Language::Chinese => "zh-CN",
        Language::English => "en-US",
    }
}
