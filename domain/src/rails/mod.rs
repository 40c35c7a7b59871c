//! Rails: the contract with the system that holds an account's money, and how it is taken and given back
//! (product §2). Every movement of a subscriber's money goes through these six verbs:
//!
//! ```text
//!  verb      stored value   communication        bank, real-time     bank, pre-freeze
//!  reserve   in its row     reserve              ─ (takes at once)   pre-authorisation
//!  capture   in its row     confirm, also less   refund of the rest  completion, also less
//!  release   in its row     cancel               as reverse          pre-authorisation void
//!  reverse   in its row     credit               void                completion void
//!  credit    in its row     credit               refund, payout      refund, payout
//!  query     in its row     ask by key           ─ (undo instead)    ─ (undo instead)
//! ```
//!
//! Stored value is kept here in the replicated ledger, so its verbs are done at once
//! (`stored_value.rs`). The other three ask somebody outside: each verb leaves a row, a [`call`], and
//! what is unknown about it is brought to its end by one engine (`engine.rs`). What a peer lacks is
//! said by its [`RailProfile`]; the engine supplies what makes up for it.
//!
//! A virtual account may also be kept by the UPP (统一支付平台); its rail has all six verbs: reserve, capture (also
//! less), release, reverse, credit, query.
//!
//! The recharge platform is asked by the same engine: hold a card, capture it, release it, query it;
//! what that means for an account is in [`crate::rails::recharge`].

pub mod bank_top_up;
pub(crate) mod binding;
pub mod binding_request;
pub mod call;
pub(crate) mod calls;
pub(crate) mod card_change;
pub(crate) mod engine;
pub mod funding;
pub(crate) mod give_up;
pub(crate) mod payment_calls;
pub(crate) mod payment_outcomes;
pub(crate) mod payments;
pub mod recharge;
pub(crate) mod stored_value;
pub(crate) mod subjects;
pub mod upp;

use crate::base::ids::AccountId;
use crate::base::ids::BindingId;
use crate::base::ids::CallId;
use crate::base::ids::PaymentId;
use crate::base::ids::RailName;
use crate::base::table::Table;
use serde::Deserialize;
use serde::Serialize;

/// Accounts with external funds, and the calls to their providers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RailRows {
    pub(crate) links: Table<AccountId, funding::Link, 64>,
    pub(crate) payments: Table<PaymentId, funding::RailPayment, 64>,
    pub(crate) calls: Table<CallId, call::Call, 32>,
    /// The serial number of the last call.
    pub(crate) last_serial: u64,
    pub(crate) bindings: Table<BindingId, funding::Binding, 64>,
    pub(crate) binding_requests: binding_request::BindingRequests,
    pub(crate) recharges: recharge::Recharges,
    pub(crate) bank_top_ups: bank_top_up::BankTopUps,
    pub(crate) upp: upp::UppOrders,
}

/// How to find out the result of a call that was not answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asking {
    /// By a query with the call's key.
    ByQuery,
    /// Queries are not possible; the call is undone instead.
    Never,
    /// The call goes in a file, once, and the peer's statement answers it whenever that comes.
    ByStatement,
}

/// Capabilities and time-outs of the system behind a rail. Times in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RailProfile {
    /// Supports holds with a later capture. If not, a hold takes the money at once.
    pub holds: bool,
    /// Supports partial capture, which releases the rest in the same step.
    pub captures_less: bool,
    /// Supports the void of a capture. If not, the money is credited.
    pub voids: bool,
    /// How the result of an unanswered call is found out.
    pub asking: Asking,
    /// Time-out for one answer, in ms.
    pub answer_ms: u64,
    /// Delay of the first query after the call, in ms; each later one comes after ten times as long.
    pub first_ask_ms: u64,
    /// Most queries about one call.
    pub asks_max: u8,
    /// No query later than this after the call, in ms.
    pub asks_within_ms: u64,
    /// Pause before a call is sent again, in ms: the first, doubling up to the longest.
    pub again_ms: (u64, u64),
    /// Time after which nothing is sent any more and reconciliation decides, in ms.
    pub bound_ms: u64,
}

/// The usual profile: the first query after 90 s, and at most three in two hours.
const USUAL: RailProfile = RailProfile {
    holds: true,
    captures_less: true,
    voids: true,
    asking: Asking::Never,
    answer_ms: 20_000,
    first_ask_ms: 90_000,
    asks_max: 3,
    asks_within_ms: 2 * 3_600_000,
    again_ms: (20_000, 30 * 60_000),
    bound_ms: 24 * 3_600_000,
};

impl RailName {
    /// True when subscribers' accounts stand on this rail, and count its open calls.
    #[must_use]
    pub const fn has_accounts(self) -> bool {
        !matches!(self, Self::Recharge | Self::Custody)
    }

    /// Capabilities and time-outs of the system behind this rail.
    #[must_use]
    pub const fn profile(self) -> RailProfile {
        match self {
            // The ISMP is the operator's own: it answers quickly, and can be asked quickly.
            Self::Communication => RailProfile {
                voids: false,
                asking: Asking::ByQuery,
                answer_ms: 3_000,
                first_ask_ms: 5_000,
                again_ms: (5_000, 10 * 60_000),
                ..USUAL
            },
            // So is the recharge platform. A card is used whole, and for good.
            Self::Recharge => RailProfile {
                captures_less: false,
                voids: false,
                asking: Asking::ByQuery,
                answer_ms: 3_000,
                first_ask_ms: 5_000,
                again_ms: (5_000, 10 * 60_000),
                ..USUAL
            },
            // And the UPP, which can do all that the contract asks.
            Self::Upp => RailProfile {
                asking: Asking::ByQuery,
                answer_ms: 3_000,
                first_ask_ms: 5_000,
                again_ms: (5_000, 10 * 60_000),
                ..USUAL
            },
            Self::BankRealTime => RailProfile { holds: false, captures_less: false, ..USUAL },
            Self::BankPreFreeze => USUAL,
            Self::Custody => {
                RailProfile { holds: false, captures_less: false, voids: false, asking: Asking::ByStatement, ..USUAL }
            }
        }
    }
}

impl RailProfile {
    /// Delay of query `number` (0 is the first) after the call, in ms; `None` past the budget.
    #[must_use]
    pub fn ask_after_ms(&self, number: u8) -> Option<u64> {
        if self.asking != Asking::ByQuery || number >= self.asks_max {
            return None;
        }
        let after = self.first_ask_ms.saturating_mul(10_u64.saturating_pow(u32::from(number)));
        Some(after.min(self.asks_within_ms))
    }

    /// The pause before the `number`-th repetition (1 is the first), in ms.
    #[must_use]
    pub fn again_after_ms(&self, number: u16) -> u64 {
        let (first, longest) = self.again_ms;
        let doublings = u32::from(number.saturating_sub(1)).min(32);
        first.saturating_mul(1 << doublings).min(longest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_peer_is_asked_more_than_three_times_in_two_hours() {
        for rail in RailName::ALL {
            let profile = rail.profile();
            let asks: Vec<_> = (0..=u8::MAX).map_while(|number| profile.ask_after_ms(number)).collect();
            assert!(asks.len() <= 3 && asks.windows(2).all(|pair| pair[0] < pair[1]), "{rail:?}: {asks:?}");
            assert!(asks.last().is_none_or(|last| *last <= 2 * 3_600_000), "{rail:?}: {asks:?}");
        }
        let usual = RailProfile { asking: Asking::ByQuery, ..USUAL };
        assert_eq!(
            (0..4).map(|number| usual.ask_after_ms(number)).collect::<Vec<_>>(),
            [Some(90_000), Some(900_000), Some(7_200_000), None]
        );
    }

    #[test]
    fn what_has_to_be_done_is_repeated_ever_more_slowly() {
        assert_eq!(
            [1, 2, 3, 8, 40].map(|number| USUAL.again_after_ms(number)),
            [20_000, 40_000, 80_000, 1_800_000, 1_800_000]
        );
    }
}
