//! Debit and credit memos (accounting 5.5). A memo explains a change of a counterparty's balance or fees that has no
//! clearing entry. It holds only what that counterparty may read.

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::base::ids::{AnyId, OrderId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;

named_enum! {
    /// The cause of a memo.
    MemoKind {
        /// A payment was charged back.
        Chargeback "chargeback",
        /// The channel reversed a chargeback.
        ChargebackReversal "chargeback_reversal",
        /// A corrected file or a reversed adjustment undid a chargeback or its reversal.
        ChargebackCorrection "chargeback_correction",
        /// A channel's fee differs from the agreed one.
        FeeDifference "fee_difference",
        /// Such a fee was accepted, or the acceptance was reversed.
        FeeAccepted "fee_accepted",
        /// Any other difference was posted to the counterparty.
        Adjustment "adjustment",
        /// A statement entry was applied to the counterparty's account, or that was undone.
        OnAccount "on_account",
        /// The bank paid or returned a payout that had been replaced.
        DuplicatePayout "duplicate_payout",
        /// A payout that a restore had lost was posted.
        LostPayout "lost_payout",
        /// An import brought the balance from the old system.
        OpeningBalance "opening_balance",
    }
}

impl MemoKind {
    /// Returns the Chinese and the English label for statements and vouchers.
    #[must_use]
    pub const fn labels(self) -> (&'static str, &'static str) {
        match self {
            Self::Chargeback => ("退单", "Chargeback"),
            Self::ChargebackReversal => ("退单撤销", "Chargeback reversal"),
            Self::ChargebackCorrection => ("退单更正", "Chargeback correction"),
            Self::FeeDifference => ("手续费差异", "Fee difference"),
            Self::FeeAccepted => ("差异转手续费", "Fee accepted"),
            Self::Adjustment => ("差错调整", "Adjustment"),
            Self::OnAccount => ("往来款收付", "Payment on account"),
            Self::DuplicatePayout => ("平台重复付款", "Duplicate payout"),
            Self::LostPayout => ("补记平台付款", "Payout recorded late"),
            Self::OpeningBalance => ("迁入期初余额", "Opening balance"),
        }
    }
}

/// A debit or credit memo. It belongs to the day of its journal record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Memo {
    /// The counterparty.
    pub counterparty: Counterparty,
    /// The cause.
    pub kind: MemoKind,
    /// The difference, statement entry or settlement.
    pub about: AnyId,
    /// The order concerned. An SP's memo never names the order of another SP.
    pub order: Option<OrderId>,
    /// The case number, the counterparty's own id, or the payout reference; may be empty. Untrusted.
    pub reference: String,
    /// The change of the amount that we owe, in fen.
    pub owed: Money,
    /// The part of earlier memos that becomes a fee charged to us, in fen.
    pub fee: Money,
}

impl Memo {
    /// Returns a memo without order, reference and fee.
    pub(crate) const fn new(counterparty: Counterparty, kind: MemoKind, about: AnyId, owed: Money) -> Self {
        Self { counterparty, kind, about, order: None, reference: String::new(), owed, fee: Money::ZERO }
    }
}
