//! Replies to SMS commands: query results and the reasons for refusals. A successful change is reported by its usual
//! notification instead, as on any other channel. Replies never contain a password.

use serde::{Deserialize, Serialize};

use crate::accounts::{AccountKind, AccountStatus};
use crate::base::ids::{ProvinceId, WorkOrderId};
use crate::base::money::Money;
use crate::base::product_code::ProductCode;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sms::formats::{kind_en, kind_zh, name_en, name_zh, time_en, time_zh, title_en, title_zh};
use crate::sms::keyword::{Keyword, TABLE, kind_words};

/// Summary of an account for its owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountSummary {
    /// The kind of account.
    pub kind: AccountKind,
    /// Current status.
    pub status: AccountStatus,
    /// Available balance in fen; `None` for a phone-bill or bank account, and for a wallet whose keeper did not
    /// respond.
    pub balance: Option<Money>,
    /// Limits in fen: per payment, per day.
    pub limits: (Money, Money),
}

/// Details of an account for its owner (source §5.2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountDetails {
    /// Kind, status, balance and limits.
    pub summary: AccountSummary,
    /// Log time at which the account was opened.
    pub opened_at: LogTime,
    /// The part of the daily limit that is used today, in fen.
    pub used_today: Money,
    /// Whether it pays for purchases that name no account.
    pub is_default: bool,
}

/// A product on sale, as its buyer reads or hears it before paying.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    /// The product's code.
    pub code: ProductCode,
    /// The product's title.
    pub title: String,
    /// The SP's name.
    pub merchant: String,
    /// Unit price, in fen.
    pub price: Money,
}

/// The progress of a work order, as its customer reads it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WorkOrderProgress {
    /// Staff will resolve it by this time.
    Due(LogTime),
    /// Staff need an answer from the customer.
    NeedsAnswer,
    /// It is solved, and the customer can still object.
    Solved,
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
    /// The latest movements of an account, newest first, and its balance if it is known; in fen.
    Statement(Vec<(LogTime, Money)>, Option<Money>),
    /// A confirmation lacked its code, so the charge cannot be identified.
    CodeNeeded(Keyword),
    /// A charge was confirmed or declined.
    Confirmed(Keyword),
    /// The SMS duplicates a recent one and was not executed again.
    Duplicate(Keyword),
    /// Like `Statement`, when a lost record hides the earlier movements.
    IncompleteStatement(Vec<(LogTime, Money)>, Option<Money>),
    /// The subscriber's accounts, with their details.
    Details(Vec<AccountDetails>),
    /// The available balance of the bound card, as its bank reports it.
    BankBalance {
        /// Last four digits of the card number.
        last_four: String,
        /// Amount in fen.
        available: Money,
    },
    /// A product's title and price, and the command that buys it.
    Offer(Offer),
    /// A code was sent, with which the subscriber must complete the opening of an account of this kind.
    OpeningCodeSent(AccountKind),
    /// Another province did not receive the request, so it had no effect.
    Unavailable,
    /// Another province did not respond, and may have executed the request.
    OutcomeUnknown,
    /// The sender's latest work orders that are not closed, newest first.
    WorkOrders(Vec<(WorkOrderId, WorkOrderProgress)>),
    /// The SMS was too long on its way, and was not executed.
    Stale(Keyword),
    /// An order by SMS or voice has ended without a payment.
    NotBought {
        /// The product's code.
        product: ProductCode,
        /// The total, in fen.
        amount: Money,
        /// The refusal; [`Refusal::Unresolved`] if the order was abandoned, in which case a rail may still undo a debit.
        reason: Refusal,
    },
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
            Self::Statement(moves, None) if moves.is_empty() => "暂无交易记录。".into(),
            Self::Statement(moves, balance) => {
                let moves = moves.iter().map(|(at, amount)| format!("{} {}元", time_zh(*at), signed(*amount)));
                join_list("", moves.chain(balance.map(|balance| format!("可用余额{balance}元"))), "；", "。")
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
            Self::Stale(keyword) => {
                format!(
                    "您的{}指令因短信延迟已失效，本次未执行。如仍需办理，请先查询，再重新发送。",
                    keyword.usage().keywords[1]
                )
            }
            Self::Details(accounts) => join_list("", accounts.iter().map(details_zh), "；", "。"),
            Self::BankBalance { last_four, available } => format!("您尾号{last_four}的银行卡可用余额{available}元。"),
            Self::Offer(Offer { code, title, merchant, price }) => {
                let (merchant, title) = (name_zh(merchant), title_zh(title));
                format!("{merchant}的{title}售价{price}元。购买请发送：DG {code} {price} 密码。")
            }
            Self::OpeningCodeSent(kind) => {
                format!(
                    "验证码已另行发送。开通{}请发送：YZ {} 验证码 密码。开通即表示同意门户网站公布的服务协议。",
                    kind_zh(*kind),
                    kind_words(*kind)[0]
                )
            }
            Self::Unavailable => "系统繁忙，本次未能办理，请稍后再试。".into(),
            Self::OutcomeUnknown => "办理结果暂时无法确认，如已成功将另行短信通知。请先查询，不要重复发送。".into(),
            Self::WorkOrders(all) if all.is_empty() => {
                format!("您没有处理中的工单。投诉请发送：{}。", Keyword::Complain.usage().zh)
            }
            Self::WorkOrders(all) => join_list("", all.iter().map(progress_zh), "；", "。如需留言，请回复：TS 内容。"),
            Self::NotBought { product, amount, reason: Refusal::Unresolved } => {
                format!("购买未成功：订单未能完成，已撤销。商品{product}，{amount}元，如已扣款将自动退回。")
            }
            Self::NotBought { product, amount, reason } => {
                format!("购买未成功：{}。商品{product}，{amount}元，未扣款。", reason.message_zh())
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
            Self::Statement(moves, None) if moves.is_empty() => "There are no transactions.".into(),
            Self::Statement(moves, balance) => {
                let moves = moves.iter().map(|(at, amount)| format!("{} {} yuan", time_en(*at), signed(*amount)));
                join_list("", moves.chain(balance.map(|balance| format!("available: {balance} yuan"))), "; ", ".")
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
            Self::Stale(keyword) => format!(
                "Your message ({}) arrived too late and was not carried out. Check your account before you send it again.",
                keyword.usage().keywords[2]
            ),
            Self::Details(accounts) => join_list("", accounts.iter().map(details_en), "; ", "."),
            Self::BankBalance { last_four, available } => {
                format!("Available on your card ending in {last_four}: {available} yuan.")
            }
            Self::Offer(Offer { code, title, merchant, price }) => {
                let (merchant, title) = (name_en(merchant), title_en(title));
                format!("{title} from {merchant} costs {price} yuan. To buy it, send: BUY {code} {price} password.")
            }
            Self::OpeningCodeSent(kind) => format!(
                "A code was sent separately. To open your {}, send: VERIFY {} code password. This accepts the portal's service agreement.",
                kind_en(*kind),
                kind_words(*kind)[0]
            ),
            Self::Unavailable => "The service is busy, and nothing was done. Please try again later.".into(),
            Self::OutcomeUnknown => {
                "The result is not known yet. If it succeeded, another SMS will follow. Check before you send it again."
                    .into()
            }
            Self::WorkOrders(all) if all.is_empty() => {
                format!("You have no open work order. To complain, send: {}.", Keyword::Complain.usage().en)
            }
            Self::WorkOrders(all) => {
                join_list("Work order ", all.iter().map(progress_en), "; ", ". To write to us, send: COMPLAIN text.")
            }
            Self::NotBought { product, amount, reason: Refusal::Unresolved } => format!(
                "Your order of product {product} for {amount} yuan could not be completed. Any charge will be returned."
            ),
            Self::NotBought { product, amount, reason } => format!(
                "Your order of product {product} for {amount} yuan was refused: {}. Nothing was charged.",
                reason.code().replace('_', " ")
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
    let balance = match account.balance {
        Some(balance) => format!("，可用余额{balance}元"),
        None if account.kind == AccountKind::StoredValue => "，余额暂时无法查询".to_owned(),
        None => String::new(),
    };
    let (per_payment, daily) = account.limits;
    format!("{}{status}{balance}，单笔限额{per_payment}元，每日限额{daily}元", kind_zh(account.kind))
}

fn own_en(account: &AccountSummary) -> String {
    let balance = match account.balance {
        Some(balance) => format!(", available {balance} yuan"),
        None if account.kind == AccountKind::StoredValue => ", balance unknown at present".to_owned(),
        None => String::new(),
    };
    let (per_payment, daily) = account.limits;
    let (kind, status) = (kind_en(account.kind), account.status.name());
    format!("{kind} {status}{balance}, limits {per_payment} yuan per payment and {daily} per day")
}

fn details_zh(account: &AccountDetails) -> String {
    let until = match account.summary.status {
        AccountStatus::Frozen { until: Some(until) } => format!("，{}自动解冻", time_zh(until)),
        _ => String::new(),
    };
    let default = if account.is_default { "，默认支付账户" } else { "" };
    let (summary, opened) = (own_zh(&account.summary), time_zh(account.opened_at));
    format!("{summary}，今日已用{}元，{opened}开通{until}{default}", account.used_today)
}

fn details_en(account: &AccountDetails) -> String {
    let until = match account.summary.status {
        AccountStatus::Frozen { until: Some(until) } => format!(", frozen until {}", time_en(until)),
        _ => String::new(),
    };
    let default = if account.is_default { ", your default account" } else { "" };
    let (summary, opened) = (own_en(&account.summary), time_en(account.opened_at));
    format!("{summary}, {} used today, opened {opened}{until}{default}", account.used_today)
}

fn progress_zh((id, progress): &(WorkOrderId, WorkOrderProgress)) -> String {
    match progress {
        WorkOrderProgress::Due(due) => format!("工单{id}正在处理，将在{}前处理完毕", time_zh(*due)),
        WorkOrderProgress::NeedsAnswer => format!("工单{id}等待您的回复"),
        WorkOrderProgress::Solved => format!("工单{id}已处理完毕"),
    }
}

fn progress_en((id, progress): &(WorkOrderId, WorkOrderProgress)) -> String {
    match progress {
        WorkOrderProgress::Due(due) => format!("{id} will be resolved by {}", time_en(*due)),
        WorkOrderProgress::NeedsAnswer => format!("{id} needs your answer"),
        WorkOrderProgress::Solved => format!("{id} is solved"),
    }
}
