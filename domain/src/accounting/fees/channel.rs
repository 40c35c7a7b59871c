//! The fees that a channel charges us (渠道手续费, accounting 5.8).

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::ClearingKind;
use crate::accounting::fees::{FeeRule, RefundFee};
use crate::base::money::Money;

/// The kinds of clearing entries that can have their own tariff.
pub const PRICED_KINDS: &[ClearingKind] = {
    use ClearingKind::*;
    &[Debit, Capture, Payment, CashIn, Push, Credit, CashOut, Void, Reversal, Refund, Chargeback]
};

/// The price of one transaction. Unlike an SP's fee, it can exceed the amount.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tariff {
    /// Rate in parts per million; the result is rounded half up.
    pub ppm: u32,
    /// Fixed fee, in fen.
    pub fixed: Money,
    /// Minimum fee, in fen.
    pub min: Money,
    /// Maximum fee, in fen.
    pub max: Option<Money>,
}

impl Tariff {
    fn fee(self, amount: Money) -> Money {
        let proportional = FeeRule { ppm: self.ppm, ..FeeRule::default() }.fee(amount, Money::ZERO);
        let fee = (proportional + self.fixed).max(self.min);
        self.max.map_or(fee, |max| fee.min(max))
    }

    fn is_valid(self) -> bool {
        let Self { ppm, fixed, min, max } = self;
        FeeRule { ppm, fixed, min, max, ..FeeRule::default() }.is_valid()
    }
}

/// A channel's fee plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelFees {
    /// The tariff of `debit`, `capture`, `payment` and `cash_in`. A void or reversal returns the whole fee.
    pub tariff: Tariff,
    /// Whether a refund returns the proportional part of the fee.
    pub refund_fee: RefundFee,
    /// Tariffs that replace the default of a kind. That of a void, reversal or refund is the fee returned; that
    /// of a chargeback is a handling fee.
    pub kinds: Vec<(ClearingKind, Tariff)>,
    /// Maximum deviation at which the fee of a line still matches, in fen.
    pub tolerance: Money,
    /// `false` if the channel deducts its fees without listing them in its files.
    pub itemized: bool,
}

impl ChannelFees {
    /// Returns a plan with one rate, in parts per million, whose fees are returned with refunds.
    #[must_use]
    pub fn of_ppm(ppm: u32) -> Self {
        let tariff = Tariff { ppm, ..Tariff::default() };
        Self { tariff, refund_fee: RefundFee::Returned, kinds: Vec::new(), tolerance: Money::ZERO, itemized: true }
    }

    /// Returns the fee that is charged or returned with a transaction, in fen; never negative.
    #[must_use]
    pub fn fee(&self, kind: ClearingKind, amount: Money) -> Money {
        use ClearingKind::*;
        match (self.kinds.iter().find(|(known, _)| *known == kind), kind) {
            (Some((_, tariff)), _) => tariff.fee(amount),
            (None, Debit | Capture | Payment | CashIn | Void | Reversal) => self.tariff.fee(amount),
            (None, Refund) if self.refund_fee == RefundFee::Returned => {
                Tariff { fixed: Money::ZERO, min: Money::ZERO, ..self.tariff }.fee(amount)
            }
            _ => Money::ZERO,
        }
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.tariff.is_valid()
            && self.tolerance.is_valid_limit()
            && self.kinds.iter().all(|(kind, tariff)| PRICED_KINDS.contains(kind) && tariff.is_valid())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fee_depends_on_kind_and_limits() {
        use ClearingKind::*;
        let tariff = Tariff { ppm: 6_000, fixed: Money::fen(1), min: Money::fen(10), max: Some(Money::yuan(20)) };
        let kinds = vec![(Credit, Tariff { fixed: Money::yuan(1), ..Tariff::default() })];
        let plan = ChannelFees { tariff, kinds, ..ChannelFees::of_ppm(0) };
        let fees = |kind| [5, 10_250, 1_000_000].map(|fen| plan.fee(kind, Money::fen(fen)).as_fen());
        assert_eq!([Debit, Void].map(fees), [[10, 63, 2_000]; 2]);
        assert_eq!([Refund, Credit, Push].map(fees), [[0, 62, 2_000], [100; 3], [0; 3]]);
        let kept = ChannelFees { refund_fee: RefundFee::Kept, ..plan };
        assert_eq!([Refund, Void].map(|kind| kept.fee(kind, Money::yuan(100)).as_fen()), [0, 61]);
    }

    #[test]
    fn plan_with_a_tolerance_beyond_the_bound_is_invalid() {
        let is_valid = |tolerance| ChannelFees { tolerance, ..ChannelFees::of_ppm(0) }.is_valid();
        assert_eq!([Money::INPUT_MAX, Money::fen(i64::MAX), Money::fen(-1)].map(is_valid), [true, false, false]);
    }
}
