//! The SMS about a change of the automatic limit.

use serde::{Deserialize, Serialize};

use crate::accounts::AccountKind;
use crate::base::money::Money;
use crate::compliance::automatic_limits::LimitReason;
use crate::sms::formats::{kind_en, kind_zh};

/// The content of an SMS about a change of the automatic limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutomaticLimitSms {
    /// The new share of the tier's daily limit, in percent.
    pub percent: u8,
    /// The reason for the change.
    pub reason: LimitReason,
    /// The kind of the default account.
    pub kind: AccountKind,
    /// The daily limit that now applies to that account, in fen.
    pub daily: Money,
}

impl LimitReason {
    /// Returns the reason as a phrase in Chinese and in English.
    #[must_use]
    pub const fn phrases(self) -> (&'static str, &'static str) {
        match self {
            Self::ShortHistory => ("开户时间较短或消费较少", "a short payment history"),
            Self::LongerUse => ("使用时间增加", "longer use of your account"),
            Self::MorePurchases => ("近期消费笔数增加", "more recent purchases"),
            Self::FewerPurchases => ("近期消费笔数减少", "fewer recent purchases"),
            Self::PasswordLocked => ("支付密码近期曾被锁定", "a recent lock of your password"),
            Self::Review => ("综合评估", "a general review"),
        }
    }
}

impl AutomaticLimitSms {
    pub(super) fn chinese(self) -> String {
        let Self { percent, daily, .. } = self;
        let kind = kind_zh(self.kind);
        let reason = self.reason.phrases().0;
        format!("您的每日限额上限已调整为实名等级限额的{percent}%，原因：{reason}。{kind}每日限额现为{daily}元。")
    }

    pub(super) fn english(self) -> String {
        let Self { percent, daily, .. } = self;
        let kind = kind_en(self.kind);
        let reason = self.reason.phrases().1;
        format!(
            "Your maximum daily limit is now {percent}% of your tier's. Reason: {reason}. Your {kind} can pay {daily} yuan a day."
        )
    }
}
