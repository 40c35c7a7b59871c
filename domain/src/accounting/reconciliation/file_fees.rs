//! The fees in a counterparty's file, compared with those agreed and accrued (accounting 5.8).

use crate::accounting::balancing::Side;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::their_line::FoundDifference;
use crate::accounting::reconciliation::{Class, Count};
use crate::base::money::Money;

/// Maximum number of wrong fees that become separate differences. More indicate a wrong rate, and become one.
const SEPARATE_MAX: u64 = 100;
/// Largest fee that is accepted without a plan although it exceeds the amount of its transaction.
pub(super) const FIXED_FEE_MAX: Money = Money::yuan(5);

/// A signed sum of untrusted fees, or of the amounts on which they are charged, in fen.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct FeeSum(i128);

impl FeeSum {
    pub(super) fn count(&mut self, fee: Money) {
        self.0 += i128::from(fee.as_fen());
    }

    /// Returns the sum, limited so that the totals of all retained runs cannot overflow.
    pub(super) fn total(self) -> Money {
        Money::fen(self.0.clamp(-1 << 50, 1 << 50) as i64)
    }
}

/// The lines with a wrong fee.
#[derive(Debug, Default)]
pub(super) struct WrongFees {
    seen: u64,
    count: Count,
    agreed: FeeSum,
    charged: FeeSum,
}

impl WrongFees {
    /// Returns `true` if one more line may be stored. Other lines are only totalled.
    pub(super) fn reserve_line(&mut self) -> bool {
        self.seen += 1;
        self.seen <= SEPARATE_MAX
    }

    pub(super) fn count(&mut self, kind: ClearingKind, amount: Money, agreed: Money, charged: Money) {
        self.count.add(amount);
        self.agreed.count(kind.signed_fee(agreed));
        self.charged.count(kind.signed_fee(charged));
    }

    /// Returns the overcharge, in fen; negative for an undercharge.
    pub(super) fn excess(&self) -> Money {
        self.charged.total() - self.agreed.total()
    }

    /// Returns the difference that replaces those of the lines, if they are too many.
    pub(super) fn combined(&self, party: &Counterparty) -> Option<FoundDifference> {
        let side = |fees: FeeSum| Side {
            kind: "total".to_owned(),
            amount: self.count.sum,
            fee: fees.total(),
            status: "done".to_owned(),
            note: format!("{} lines", self.count.lines),
            ..Side::default()
        };
        (self.seen.max(self.count.lines) > SEPARATE_MAX).then(|| FoundDifference {
            key: 0,
            class: Class::FeeDiffers,
            ours: Some(side(self.agreed)),
            theirs: Some(side(self.charged)),
            fen: effect_of_excess(party, self.excess()),
            about: None,
        })
    }
}

/// Signs an overcharge by the direction of trade. We compute an SP's fees, so those in its file have no effect.
pub(super) fn effect_of_excess(party: &Counterparty, excess: Money) -> Money {
    match (party.is_channel(), party.is_seller()) {
        (false, _) => Money::ZERO,
        (true, true) => excess,
        (true, false) => -excess,
    }
}
