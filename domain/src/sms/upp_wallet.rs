//! SMS about wallets that the UPP keeps. They name no available balance, because only the UPP knows it.

use serde::{Deserialize, Serialize};

use crate::base::ids::{Msisdn, TransferId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;

/// The content of an SMS about a wallet that the UPP keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UppWalletSms {
    /// The wallet has moved to the UPP.
    Migrated {
        /// The balance that follows it, in fen.
        balance: Money,
    },
    /// A top-up was accepted.
    ToppedUp {
        /// Amount in fen.
        amount: Money,
    },
    /// The UPP declined a credit, which stays with us.
    CreditDeclined {
        /// Amount in fen.
        amount: Money,
    },
    /// A transfer was debited.
    TransferSent {
        /// Transfer id.
        transfer: TransferId,
        /// The payee's number.
        payee: Msisdn,
        /// Amount in fen.
        amount: Money,
    },
    /// A transfer was credited.
    TransferReceived {
        /// Transfer id.
        transfer: TransferId,
        /// The payer's number.
        payer: Msisdn,
        /// Amount in fen.
        amount: Money,
    },
    /// A transfer was debited and then returned.
    TransferReturned {
        /// Transfer id.
        transfer: TransferId,
        /// Amount in fen.
        amount: Money,
    },
    /// A transfer failed before its payee was credited.
    TransferFailed {
        /// Transfer id.
        transfer: TransferId,
        /// The reason.
        reason: Refusal,
    },
    /// An adjustment changed the balance.
    Corrected {
        /// Amount in fen; negative for a debit.
        amount: Money,
    },
}

impl UppWalletSms {
    pub(super) fn chinese(self) -> String {
        match self {
            Self::Migrated { balance } => format!("您的钱包已迁至统一支付账户，余额{balance}元将随之转入。"),
            Self::ToppedUp { amount } => format!("充值{amount}元成功，将转入您的统一支付账户。"),
            Self::CreditDeclined { amount } => {
                format!("{amount}元未能转入您的统一支付账户，已为您保留，系统将每日重试。如有疑问请联系客服。")
            }
            Self::TransferSent { transfer, payee, amount } => {
                format!("您向{}转账{amount}元。转账号{transfer}。", payee.masked())
            }
            Self::TransferReceived { transfer, payer, amount } => {
                format!("{}向您转账{amount}元，将转入您的统一支付账户。转账号{transfer}。", payer.masked())
            }
            Self::TransferReturned { transfer, amount } => {
                format!("转账{transfer}未能入账，{amount}元将退回您的统一支付账户。")
            }
            Self::TransferFailed { transfer, reason } => format!("转账{transfer}未成功：{}。", reason.message_zh()),
            Self::Corrected { amount } if amount.is_negative() => {
                format!("经对账更正，已从您的账户扣回{}元。", -amount)
            }
            Self::Corrected { amount } => format!("经对账，{amount}元将补入您的统一支付账户。"),
        }
    }

    pub(super) fn english(self) -> String {
        match self {
            Self::Migrated { balance } => {
                format!("Your wallet is now your unified payment account. Its {balance} yuan will follow.")
            }
            Self::ToppedUp { amount } => {
                format!("{amount} yuan topped up. It will go to your unified payment account.")
            }
            Self::CreditDeclined { amount } => format!(
                "Your unified payment account did not accept {amount} yuan. We keep it for you and retry daily."
            ),
            Self::TransferSent { transfer, payee, amount } => {
                format!("You sent {amount} yuan to {}. Transfer {transfer}.", payee.masked())
            }
            Self::TransferReceived { transfer, payer, amount } => {
                format!("{} sent you {amount} yuan. Transfer {transfer}.", payer.masked())
            }
            Self::TransferReturned { transfer, amount } => {
                format!("Transfer {transfer} could not be credited: {amount} yuan will be returned.")
            }
            Self::TransferFailed { transfer, reason } => {
                format!("Transfer {transfer} failed: {}.", reason.code().replace('_', " "))
            }
            Self::Corrected { amount } if amount.is_negative() => format!("A correction deducted {} yuan.", -amount),
            Self::Corrected { amount } => format!("A correction adds {amount} yuan to your unified payment account."),
        }
    }
}
