//! State versions: the rules by which an entry of the log is decided.
//!
//! ```text
//!  log   … v1 │ v1 │ RaiseVersion{2} │ v2 │ v2 …     one position, the same on every replica
//! ```
//!
//! A log begins with [`StateVersion::FIRST`]. The version in force is part of the state; it rises by
//! [`crate::Verb::RaiseVersion`] alone and never falls. A program decides by the rules of every
//! version from [`StateVersion::OLDEST`] to [`StateVersion::NEWEST`], so that programs of two ages can
//! run side by side in one group: the newer one keeps to the old rules until the entry that raises.
//! What the log asks for beyond that a program must not touch: whoever applies entries looks at
//! [`crate::Batch::raises_to`] before.
//!
//! A rule that changes with a version asks `self.version >= …` in one place:
//!
//! | version | rule | where |
//! |---|---|---|
//! | 2 | an identity is refused as too old only when it can have been forgotten here | `machine/forget.rs` |
//! | 3 | accounts may have their money outside: the phone bill, a bank card | `accounts/open_account.rs`, `state/rows_v3.rs` |
//! | 3 | stored value is topped up by recharge cards | `rails/recharge/` |
//! | 3 | stored value is topped up from the subscriber's own bank account | `rails/bank_top_up/` |
//! | 3 | subscribers ask for cards to be bound | `rails/binding_request/` |
//! | 3 | what is paid per use is paid by one-time codes | `fulfilment/payment_codes/` |
//! | 3 | orders of the UPP are paid; it may keep virtual accounts | `rails/upp/` |
//! | 4 | subscribers are asked whether to pay; money is reserved for SPs | `orders/confirmation/`, `orders/reservation.rs`, `state/rows_v4.rs` |
//! | 4 | SPs have keys, and are told by number | `sps/keys/`, `sps/events/` |
//! | 4 | what became of each text, and what subscribers have sent | `sms/` |
//! | 4 | goods are deleted, uploaded under an SP's own number, and change their delivery deadline without a review | `products/product_review.rs`, `products/goods_reference.rs` |
//! | 4 | national goods are distributed to the provinces | `products/national_goods/` |
//! | 4 | SPs are admitted with documents and a risk grade | `sps/admission/` |
//! | 5 | after its draw has closed, a bet's money moves by an award or by the draw's cancellation alone | `fulfilment/lottery/draws.rs`, `state/rows_v5.rs` |
//! | 5 | cash is paid out only as far as it was paid in | `accounts/cash.rs` |
//! | 5 | opening an account grants no real-name tier | `accounts/real_name.rs` |
//! | 5 | one person's name in other letters is the same person | `base/person.rs` |
//! | 5 | the journal keeps whose cash or transfer a top-up was, and the day a bank settles on | `state/journal.rs` |
//! | 6 | a draw that closes at another time does so for the bets it has; its cancellation finds bets whose award came back | `fulfilment/lottery/draws.rs` |
//! | 6 | what was used of a day's limit counts for the next account of the same kind | `accounts/open_account.rs` |
//! | 6 | a prize waits for the account that was wanted while that is full, and is paid within a minute when there is room | `fulfilment/lottery/awards/credit.rs` |
//! | 6 | whoever changes goods in review is an uploader too | `products/product_review.rs` |
//! | 6 | what may be done twice without harm is done when it is ordered by SMS again | `sms/inbound.rs` |
//! | 6 | the journal keeps which agent has paid out an account, who ordered what an office orders, and why | `state/journal.rs` |
//! | 6 | other money is spent before cash, and a refund brings the cash back that was spent | `accounts/cash.rs` |
//! | 6 | what the bank or customer service has frozen is unfrozen by them alone | `accounts/office_freeze.rs` |
//! | 6 | an SP is sold no more than it can deliver in time | `sps/delivery_line.rs` |
//! | 6 | after a prize, bets on a lottery without draws stand like those on a draw that has closed | `fulfilment/lottery/draws.rs` |
//! | 7 | people, tokens, acts with a second person, the audit log, the directory | `staff/`, `audit/`, `directory/`, `state/rows_v7.rs` |
//! | 8 | charging records, lines, reconciliation, adjustments, settlement, the day cut and the close | `accounting/` |
//! | 8 | a call is not sent again once it is past its bound, however late the leader comes to it | `rails/engine.rs` |
//! | 9 | what is over leaves memory, and comes back with a proof | `cold/` |

use std::fmt;

use serde::{Deserialize, Serialize};

/// Number of a set of rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct StateVersion(pub u16);

/// From this version on, an identity is too old only when its row may have been forgotten.
pub(crate) const EXACT_FORGETTING: StateVersion = StateVersion(2);

/// From this version on there are accounts whose money is outside.
pub(crate) const OUTSIDE_RAILS: StateVersion = StateVersion(3);

/// From this version on SPs sign and read numbered events, subscribers confirm, and texts have a delivery status.
pub(crate) const DOORS: StateVersion = StateVersion(4);

/// From this version on money leaves the way it came, a lost bet stays lost, and nobody vouches for themselves.
pub(crate) const SAFEGUARDS: StateVersion = StateVersion(5);

/// From this version on no bound is avoided by closing and opening, by moving a draw, or by changing somebody else's goods.
pub(crate) const TIGHT_BOUNDS: StateVersion = StateVersion(6);

impl StateVersion {
    /// The version that every log begins with.
    pub const FIRST: Self = Self(1);
    /// The oldest rules this program still decides by.
    pub const OLDEST: Self = Self::FIRST;
    /// The newest rules this program decides by.
    pub const NEWEST: Self = Self::COLD_ROWS;
    /// The version that brought accounts outside, cards, tickets, bills and awards.
    pub const OUTSIDE_RAILS: Self = OUTSIDE_RAILS;
    /// The version that brought the rows of `state/rows_v4.rs`.
    pub const DOORS: Self = DOORS;

    /// The version that brought the rows of `state/rows_v5.rs`.
    pub const SAFEGUARDS: Self = SAFEGUARDS;

    /// The version that brought the rows of `state/rows_v6.rs` and closed the ways round the bounds of the versions before.
    pub const TIGHT_BOUNDS: Self = TIGHT_BOUNDS;

    /// The version that brought the rows of `state/rows_v7.rs`.
    pub const STAFF: Self = Self(7);
    /// The version that brought the rows of `accounting/`.
    pub const ACCOUNTING: Self = Self(8);
    /// The version that brought the rows of `cold/`.
    pub const COLD_ROWS: Self = Self(9);

    /// True when this version writes charging records and lines, and cuts days.
    #[must_use]
    pub fn has_accounting(self) -> bool {
        self >= Self::ACCOUNTING
    }

    /// True when this version has accounts whose money is outside, and rows of them.
    #[must_use]
    pub fn has_outside_rails(self) -> bool {
        self >= OUTSIDE_RAILS
    }

    /// True when this version has the rows of `state/rows_v4.rs`.
    #[must_use]
    pub fn has_doors(self) -> bool {
        self >= DOORS
    }

    /// True when this version has the rules and rows of `state/rows_v5.rs`.
    #[must_use]
    pub fn has_safeguards(self) -> bool {
        self >= SAFEGUARDS
    }

    /// True when this version has the rules that came with [`Self::TIGHT_BOUNDS`].
    #[must_use]
    pub fn has_tight_bounds(self) -> bool {
        self >= TIGHT_BOUNDS
    }
}

impl fmt::Display for StateVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The state versions a program can decide by, both ends inclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRange {
    /// The oldest version supported.
    pub oldest: StateVersion,
    /// The newest version supported.
    pub newest: StateVersion,
}

impl VersionRange {
    /// The versions that this program supports.
    pub const THIS_PROGRAM: Self = Self { oldest: StateVersion::OLDEST, newest: StateVersion::NEWEST };

    /// True when `version` is in the range.
    #[must_use]
    pub fn contains(self, version: StateVersion) -> bool {
        (self.oldest..=self.newest).contains(&version)
    }
}

impl fmt::Display for VersionRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.oldest, self.newest)
    }
}
