//! Voice prompts in both languages. Each sentence has a stable id by which a gateway selects a recording. Amounts,
//! digits and names are separate parts.

use mpss_domain::accounts::Language;
use mpss_domain::{Money, Refusal};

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
        "查询余额请按1，冻结账户请按2，解冻账户请按3，确认交易请按4，重听请按9。"
        "For your balance, press 1. To freeze your account, 2. To unfreeze it, 3. To confirm a purchase, 4. To hear this again, 9.";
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
        }
    }

    /// Returns `prompt`, `amount`, `digits` or `name`.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Say(_) | Self::Refused(_) => "prompt",
            Self::Amount(_) => "amount",
            Self::Digits(_) => "digits",
            Self::Name(_) => "name",
        }
    }

    /// Returns the raw amount, digits or name, for a gateway that synthesizes them itself.
    pub fn value(&self) -> Option<String> {
        match self {
            Self::Say(_) | Self::Refused(_) => None,
            Self::Amount(amount) => Some(amount.to_string()),
            Self::Digits(text) | Self::Name(text) => Some(text.clone()),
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
        }
    }
}

/// Returns the RFC 5646 language tag.
pub const fn language_tag(language: Language) -> &'static str {
    match language {
        Language::Chinese => "zh-CN",
        Language::English => "en-US",
    }
}
