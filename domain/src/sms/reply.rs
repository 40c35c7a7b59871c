//! Replies to SMS commands: query results and the reasons for refusals. A successful change is reported by its usual
//! notification instead, as on any other channel. Replies never contain a password.

use serde::{Deserialize, Serialize};

use crate::accounts::{AccountKind, AccountStatus};
use crate::base::ids::ProvinceId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sms::formats::{kind_en, kind_zh, time_en, time_zh};
use crate::sms::keyword::{Keyword, TABLE};

/// Summary of an account for its owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountSummary {
    /// The kind of account.
    pub kind: AccountKind,
    /// Current status.
    pub status: AccountStatus,
    /// Available balance in fen; `None` for an externally funded account.
    pub balance: Option<Money>,
    /// Limits in fen: per payment, per day.
    pub limits: (Money, Money),
}

/// The reply to an SMS command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SmsReply {
    /// The list of all commands, with their usage.
    Help,
    /// Usage of a command that had missing or extra arguments.
    Usage(Keyword),
    /// The command was refused.
    Refused(Keyword, Refusal),
    /// The new password is too easily guessed.
    WeakPassword,
    /// The two new passwords are not the same.
    PasswordsDiffer,
    /// The number is homed in this other province.
    HomeElsewhere(ProvinceId),
    /// The subscriber's accounts, with balances.
    Accounts(Vec<AccountSummary>),
    /// The latest movements of the stored-value account, newest first, and its balance; in fen.
    Statement(Vec<(LogTime, Money)>, Money),
    /// A confirmation lacked its code, so the charge cannot be identified.
    CodeNeeded(Keyword),
    /// A charge was confirmed or declined.
    Confirmed(Keyword),
    /// The SMS duplicates a recent one and was not executed again.
    Duplicate(Keyword),
    /// Like `Statement`, when a lost record hides the earlier movements.
    IncompleteStatement(Vec<(LogTime, Money)>, Money),
}

impl SmsReply {
    pub(crate) fn chinese(&self) -> String {
        match self {
            Self::Help => join_list("可发送：", TABLE.iter().map(|usage| usage.zh), "；", "。"),
            Self::Usage(keyword) => format!("指令格式不正确，请发送：{}。", keyword.usage().zh),
            Self::Refused(keyword, reason) => {
                format!("{}未成功：{}。", keyword.usage().keywords[1], reason.message_zh())
            }
            Self::WeakPassword => "支付密码过于简单，请换一个。".into(),
            Self::PasswordsDiffer => "两次输入的新密码不一致，请重新发送。".into(),
            Self::HomeElsewhere(home) => format!("本号码的归属省为{home}，请发送至归属省的服务号码。"),
            Self::Accounts(accounts) if accounts.is_empty() => {
                format!("您尚未开通账户，开通请发送：{}。", Keyword::Open.usage().zh)
            }
            Self::Accounts(accounts) => join_list("", accounts.iter().map(own_zh), "；", "。"),
            Self::Statement(moves, balance) => {
                let moves = moves.iter().map(|(at, amount)| format!("{} {}元", time_zh(*at), signed(*amount)));
                join_list("", moves.chain([format!("可用余额{balance}元")]), "；", "。")
            }
            Self::IncompleteStatement(moves, balance) => {
                format!("{}部分记录已丢失，明细不完整。", Self::Statement(moves.clone(), *balance).chinese())
            }
            Self::CodeNeeded(keyword) => format!("请连同短信中的确认码一起发送：{}。", keyword.usage().zh),
            Self::Confirmed(Keyword::No) => "您已拒绝该笔支付，未扣款。".into(),
            Self::Confirmed(_) => "您已确认该笔支付。".into(),
            Self::Duplicate(keyword) => {
                format!(
                    "相同的{}指令刚刚已受理，本次未重复执行。如需再次办理，请两分钟后重新发送。",
                    keyword.usage().keywords[1]
                )
            }
        }
    }

    pub(crate) fn english(&self) -> String {
        match self {
            Self::Help => join_list("You may send: ", TABLE.iter().map(|usage| usage.en), "; ", "."),
            Self::Usage(keyword) => format!("Please send: {}.", keyword.usage().en),
            Self::Refused(keyword, reason) => {
                format!("{} was refused: {}.", keyword.usage().keywords[2], reason.code().replace('_', " "))
            }
            Self::WeakPassword => "This payment password is too easily guessed: choose another one.".into(),
            Self::PasswordsDiffer => "The two new passwords are not the same: send it again.".into(),
            Self::HomeElsewhere(home) => {
                format!("This number belongs to province {home}: send it to that province's service number.")
            }
            Self::Accounts(accounts) if accounts.is_empty() => {
                format!("You have no account yet. To open one, send: {}.", Keyword::Open.usage().en)
            }
            Self::Accounts(accounts) => join_list("", accounts.iter().map(own_en), "; ", "."),
            Self::Statement(moves, balance) => {
                let moves = moves.iter().map(|(at, amount)| format!("{} {} yuan", time_en(*at), signed(*amount)));
                join_list("", moves.chain([format!("available: {balance} yuan")]), "; ", ".")
            }
            Self::IncompleteStatement(moves, balance) => {
                format!(
                    "{} This list is incomplete: some records are lost.",
                    Self::Statement(moves.clone(), *balance).english()
                )
            }
            Self::CodeNeeded(keyword) => format!("Please send it with the code from the SMS: {}.", keyword.usage().en),
            Self::Confirmed(Keyword::No) => "You have declined the payment: nothing was charged.".into(),
            Self::Confirmed(_) => "You have confirmed the payment.".into(),
            Self::Duplicate(keyword) => format!(
                "The same message ({}) was accepted a moment ago and was not carried out again. To repeat it, send it again in two minutes.",
                keyword.usage().keywords[2]
            ),
        }
    }
}

fn join_list<T: AsRef<str>>(head: &str, pieces: impl Iterator<Item = T>, between: &str, end: &str) -> String {
    let mut sms = head.to_owned();
    for (at, piece) in pieces.enumerate() {
        if at > 0 {
            sms.push_str(between);
        }
        sms.push_str(piece.as_ref());
    }
    sms.push_str(end);
    sms
}

fn signed(amount: Money) -> String {
    if amount.is_positive() { format!("+{amount}") } else { amount.to_string() }
}

fn own_zh(account: &AccountSummary) -> String {
    let status = match account.status {
        AccountStatus::Pending => "待激活",
        AccountStatus::Active => "正常",
        AccountStatus::Frozen { .. } => "已冻结",
        AccountStatus::Closed => "已注销",
    };
    let balance = account.balance.map(|balance| format!("，可用余额{balance}元")).unwrap_or_default();
    let (per_payment, daily) = account.limits;
    format!("{}{status}{balance}，单笔限额{per_payment}元，每日限额{daily}元", kind_zh(account.kind))
}

fn own_en(account: &AccountSummary) -> String {
    let balance = account.balance.map(|balance| format!(", available {balance} yuan")).unwrap_or_default();
    let (per_payment, daily) = account.limits;
    let (kind, status) = (kind_en(account.kind), account.status.name());
    format!("{kind} {status}{balance}, limits {per_payment} yuan per payment and {daily} per day")
}
