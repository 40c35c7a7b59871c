//! The keywords and usage of SMS commands, shared by the parser and the help replies. The parser itself belongs to the
//! SMS channel.

use serde::{Deserialize, Serialize};

use crate::accounts::AccountKind;

/// An SMS command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Keyword {
    /// Open an account (开通).
    Open,
    /// Close an account (注销).
    Close,
    /// Show the balance (余额).
    Balance,
    /// Show the statement (明细).
    Statement,
    /// Top up by recharge card (充值).
    TopUp,
    /// Transfer to another subscriber (支付).
    Pay,
    /// Confirm a purchase.
    Yes,
    /// Decline a purchase.
    No,
    /// Confirm a card binding with its code (绑卡).
    Bind,
    /// Freeze an account (冻结).
    Freeze,
    /// Unfreeze an account (解冻).
    Unfreeze,
    /// Set the limits (限额).
    Limits,
    /// Change the payment password (改密).
    Password,
    /// List the subscriber's accounts.
    Accounts,
    /// Show help (帮助).
    Help,
    /// Show a product's price, or buy it (购买).
    Buy,
    /// Show the balance of the bound bank card.
    BankBalance,
    /// Top up from the bound bank card.
    BankTopUp,
    /// Choose the default account.
    DefaultAccount,
    /// Open an account with the code that was sent to the number (验证).
    Verify,
    /// Complain, or show the sender's work orders (投诉).
    Complain,
    /// End the coverage by a company (退出代付).
    OptOut,
    /// Accept a company's invitation (加入代付).
    OptIn,
}

/// The keywords and usage of one command.
#[derive(Debug, Clone, Copy)]
pub struct Usage {
    /// The command.
    pub keyword: Keyword,
    /// Keywords, in upper case: pinyin, Chinese, English, then any synonyms.
    pub keywords: &'static [&'static str],
    /// Usage in Chinese.
    pub zh: &'static str,
    /// Usage in English.
    pub en: &'static str,
}

/// All commands, in the order of the help reply.
pub const TABLE: &[Usage] = &[
    usage(Keyword::Open, &["KT", "开通", "OPEN"], "KT 密码", "OPEN password"),
    usage(Keyword::Balance, &["YE", "余额", "BALANCE", "余额查询", "查询余额", "查余额"], "YE", "BALANCE"),
    usage(Keyword::Statement, &["MX", "明细", "STATEMENT", "明细查询", "查询明细", "查明细"], "MX", "STATEMENT"),
    usage(Keyword::TopUp, &["CZ", "充值", "TOPUP"], "CZ 卡密，CZ 号码 卡密", "TOPUP card, TOPUP number card"),
    usage(Keyword::BankTopUp, &["YHCZ", "银行卡充值", "BANKTOPUP"], "YHCZ 金额 密码", "BANKTOPUP amount password"),
    usage(
        Keyword::BankBalance,
        &["YHYE", "银行卡余额查询", "BANKBALANCE", "银行卡余额"],
        "YHYE 密码",
        "BANKBALANCE password",
    ),
    usage(
        Keyword::Buy,
        &["DG", "购买", "BUY", "订购"],
        "DG 商品码，DG 商品码 金额 密码",
        "BUY product, BUY product amount password",
    ),
    usage(Keyword::Pay, &["ZF", "支付", "PAY"], "ZF 号码 金额 密码", "PAY number amount password"),
    usage(Keyword::Yes, &["Y", "是", "YES"], "Y 确认码", "Y code"),
    usage(Keyword::No, &["N", "否", "NO"], "N 确认码", "N code"),
    usage(Keyword::Bind, &["BK", "绑卡", "BIND"], "BK 验证码 密码", "BIND code password"),
    usage(
        Keyword::Freeze,
        &["DJ", "冻结", "FREEZE"],
        "DJ 密码，DJ 解冻日期 密码",
        "FREEZE password, FREEZE date password",
    ),
    usage(Keyword::Unfreeze, &["JD", "解冻", "UNFREEZE"], "JD 密码", "UNFREEZE password"),
    usage(Keyword::Limits, &["XE", "限额", "LIMIT"], "XE 单笔 每日 密码", "LIMIT payment day password"),
    usage(Keyword::Password, &["GM", "改密", "PASSWORD"], "GM 旧密码 新密码", "PASSWORD old new"),
    usage(
        Keyword::DefaultAccount,
        &["MR", "设置默认账户", "DEFAULT", "默认"],
        "MR XN/TX/YH 密码",
        "DEFAULT XN/TX/YH password",
    ),
    usage(Keyword::Verify, &["YZ", "验证", "VERIFY"], "YZ 验证码 密码", "VERIFY code password"),
    usage(Keyword::Close, &["ZX", "注销", "CLOSE"], "ZX 密码", "CLOSE password"),
    usage(Keyword::Complain, &["TS", "投诉", "COMPLAIN", "COMPLAINT", "我要投诉"], "TS 投诉内容", "COMPLAIN text"),
    usage(Keyword::OptIn, &["JR", "加入代付", "JOIN"], "JR 邀请码", "JOIN code"),
    usage(Keyword::OptOut, &["TC", "退出代付", "OPTOUT"], "TC", "TC"),
    usage(Keyword::Accounts, &["0000", "00000", "查询", "MINE"], "0000", "0000"),
    usage(Keyword::Help, &["BZ", "帮助", "HELP"], "BZ", "HELP"),
];

const fn usage(keyword: Keyword, content: &'static [&'static str], zh: &'static str, en: &'static str) -> Usage {
    Usage { keyword, keywords: content, zh, en }
}

/// Returns the words for an account kind in a command, in upper case: pinyin, Chinese, English.
#[must_use]
pub const fn kind_words(kind: AccountKind) -> [&'static str; 3] {
    match kind {
        AccountKind::StoredValue => ["XN", "虚拟", "VIRTUAL"],
        AccountKind::Communication => ["TX", "通信", "COMMUNICATION"],
        AccountKind::Bank => ["YH", "银行", "BANK"],
    }
}

impl Keyword {
    /// Returns the command's entry in [`TABLE`].
    ///
    /// # Panics
    /// Never: every keyword has an entry.
    #[must_use]
    pub fn usage(self) -> &'static Usage {
        TABLE.iter().find(|usage| usage.keyword == self).expect("every keyword is in the table")
    }
}
