//! 派奖, prize payout: an SP gives a subscriber a prize for a bet (product §5, 6.4).
//!
//! ```text
//!  SP ─▶ serving province: prize pool debited ─▶ (two people, from an amount on) ─▶ home province
//!         │                                                          account wanted │ fallback │ waits
//!         └─ rejected, or home will not have it: back to the pool
//! ```
//!
//! The serving province keeps the award and its pool (`ask.rs`); the home province keeps what it owes
//! the subscriber and pays it out (`credit.rs`). What is paid is the amount less tax. A bet is awarded
//! once: while an award of it stands, it is neither reversed nor refunded.
//!
//! | step | debit | credit | where |
//! |---|---|---|---|
//! | the pool is funded | `settlement_account` | `prize_pool` | serving |
//! | asked | `prize_pool` | `awards_pending` | serving |
//! | home has it | `awards_pending` | `tax_payable` and `due_to` (or, at home here, `awards_waiting`) | serving |
//! | home has it | `due_from` | `awards_waiting` | home |
//! | paid to stored value | `awards_waiting` | the wallet | home |
//! | a peer is told to credit | `awards_waiting` | `rail_returning` | home |
//! | it has | `rail_returning` | `rail_clearing` | home |

pub(crate) mod ask;
pub(crate) mod credit;
pub(crate) mod policy;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::accounts::AccountKind;
use crate::base::ids::{AccountId, AwardId, CallId, EffectId, Msisdn, OrderId, ProvinceId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Parts of a million.
const MILLION: i128 = 1_000_000;

/// Policy for awards: tax, approval and fallback accounts that are data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwardPolicy {
    /// Rises with each policy.
    pub version: u64,
    /// A prize up to this amount is free of tax; a larger one is taxed as a whole. In fen.
    pub tax_free_up_to: Money,
    /// Tax rate in parts per million.
    pub tax_ppm: u32,
    /// From this amount on a second person must approve. In fen.
    pub approval_from: Money,
    /// Kinds of account tried, in this order, when the winner has none of the kind asked for.
    pub fallback: Vec<AccountKind>,
}

impl Default for AwardPolicy {
    /// A lottery prize up to 10 000 yuan is free, of a larger one a fifth is withheld.
    fn default() -> Self {
        Self {
            version: 0,
            tax_free_up_to: Money::yuan(10_000),
            tax_ppm: 200_000,
            approval_from: Money::yuan(10_000),
            fallback: vec![AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank],
        }
    }
}

impl AwardPolicy {
    /// The tax on a prize: half a fen and more is rounded up.
    #[must_use]
    pub fn tax_on(&self, prize: Money) -> Money {
        if prize <= self.tax_free_up_to {
            return Money::ZERO;
        }
        let parts = i128::from(prize.as_fen()) * i128::from(self.tax_ppm);
        let fen = (parts + MILLION / 2) / MILLION;
        Money::fen(i64::try_from(fen).expect("a tax is no more than its prize"))
    }

    fn is_sound(&self) -> bool {
        i128::from(self.tax_ppm) <= MILLION / 2
            && !self.tax_free_up_to.is_negative()
            && self.approval_from.is_positive()
    }
}

/// Life cycle of an award in the serving province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AwardStatus {
    /// Waits for the second approval.
    AwaitingApproval,
    /// Sent to the winner's home province; not answered yet.
    Crediting,
    /// The home province owes the prize now, paid or not. Final.
    Accepted,
    /// Rejected at the second approval. Final.
    Rejected,
    /// Refused by the home province; the pool has the money back. Final.
    Returned(Refusal),
}

impl AwardStatus {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::AwaitingApproval => "awaiting_approval",
            Self::Crediting => "crediting",
            Self::Accepted => "accepted",
            Self::Rejected => "rejected",
            Self::Returned(_) => "returned",
        }
    }

    /// True when it can not change any more.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Accepted | Self::Rejected | Self::Returned(_))
    }

    /// True while the prize is taken from the pool.
    #[must_use]
    pub const fn stands(self) -> bool {
        matches!(self, Self::AwaitingApproval | Self::Crediting | Self::Accepted)
    }
}

/// An award, kept where the SP is served.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Award {
    /// Its id; names the serving province.
    pub id: AwardId,
    /// The SP whose prize pool pays.
    pub sp: SpId,
    /// Award number; issued by the SP.
    pub reference: String,
    /// First 16 bytes of the SHA-256 of SP and reference, made at the edge.
    pub(crate) key: u128,
    /// The order of the bet.
    pub order: OrderId,
    /// The winner's number.
    pub msisdn: Msisdn,
    /// The winner's home province.
    pub home: ProvinceId,
    /// Epoch of the number plan that the bet was routed by.
    pub epoch: u64,
    /// The prize in fen, before tax.
    pub prize: Money,
    /// Tax withheld, in fen.
    pub tax: Money,
    /// The kind of account asked for.
    pub wanted: AccountKind,
    /// Where it is in its life cycle.
    pub status: AwardStatus,
    /// Who asked for it, for the record.
    pub asked_by: String,
    /// Who approved or rejected it; empty when nobody had to.
    pub decided_by: String,
    /// Log time of the request.
    pub at: LogTime,
    /// Index of the log entry that took it.
    pub index: u64,
    /// Index of the log entry that sent it to the home province; 0 before.
    pub sent_index: u64,
    /// Log time and log index at which it became final; `None` while it is open.
    pub final_at: Option<(LogTime, u64)>,
    /// The effect that tells the home province; 0 when none.
    pub waits_for: EffectId,
}

impl Award {
    /// Its status after log entry `index`, so that a repeated request can be given its first answer.
    #[must_use]
    pub fn status_as_of(&self, index: u64) -> AwardStatus {
        match self.final_at {
            Some((_, ended)) if ended <= index => self.status,
            _ if self.sent_index != 0 && self.sent_index <= index => AwardStatus::Crediting,
            _ => AwardStatus::AwaitingApproval,
        }
    }

    /// The prize less tax, in fen.
    #[must_use]
    pub fn net(&self) -> Money {
        self.prize - self.tax
    }
}

/// Life cycle of a prize in the winner's home province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PrizeStatus {
    /// No account can be credited now.
    Waiting,
    /// A credit to this account is under way at the bank, ISMP or UPP.
    Paying(AccountId),
    /// Credited. Final.
    Paid(AccountId),
    /// The result of the credit is still unknown past the bound: reconciliation decides. Final.
    InDoubt(AccountId),
    /// It was not taken: nothing is owed, and nothing will be under this id. Final.
    Refused(Refusal),
}

impl PrizeStatus {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Paying(_) => "paying",
            Self::Paid(_) => "paid",
            Self::InDoubt(_) => "in_doubt",
            Self::Refused(_) => "refused",
        }
    }
}

/// The condition under which a waiting prize is credited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PrizeWaits {
    /// An account that is opened, or thawed.
    ForAccount,
    /// Room under the ceiling of the balance: the winner spends some, or has a higher real-name tier.
    ForRoom,
}

impl PrizeWaits {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ForAccount => "account",
            Self::ForRoom => "balance_ceiling",
        }
    }
}

/// A prize as the winner's home province keeps it: owed or paid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prize {
    /// Award id; issued by the serving province.
    pub id: AwardId,
    /// The order of the bet.
    pub order: OrderId,
    /// The winner's number.
    pub msisdn: Msisdn,
    /// The prize in fen, after tax.
    pub amount: Money,
    /// The kind of account asked for.
    pub wanted: AccountKind,
    /// Where it is in its life cycle.
    pub status: PrizeStatus,
    /// By [`AccountKind`]: true when the system behind it has declined the credit in this round.
    pub declined: [bool; 3],
    /// Log time at which it arrived.
    pub at: LogTime,
    /// Index of the log entry that took it.
    pub index: u64,
    /// Log time of the next attempt; zero when none is planned.
    pub next_at: LogTime,
    /// Calls that tried to credit it, oldest first.
    pub calls: Vec<CallId>,
}

impl Prize {
    /// The winner and the account, while a credit is under way.
    pub(crate) const fn being_paid(&self) -> Option<(Msisdn, AccountId)> {
        if let PrizeStatus::Paying(account) = self.status { Some((self.msisdn, account)) } else { None }
    }
}

/// The rows of awards.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Awards {
    pub(crate) policy: AwardPolicy,
    pub(crate) awards: Table<AwardId, Award, 32>,
    /// By the digest of SP and reference.
    pub(crate) references: Table<u128, AwardId, 64>,
    /// By the order of the bet, which has one award at most.
    pub(crate) bets: Table<OrderId, AwardId, 64>,
    pub(crate) prizes: Table<AwardId, Prize, 32>,
    /// Prizes that wait, by the winner's number.
    pub(crate) waiting: Table<(Msisdn, AwardId), (), 64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prize_is_taxed_whole_or_not_at_all() {
        let policy = AwardPolicy::default();
        let tax = |fen| policy.tax_on(Money::fen(fen)).as_fen();
        assert_eq!([0, 1, 1_000_000, 1_000_001, 1_000_002, 1_000_003].map(tax), [0, 0, 0, 200_000, 200_000, 200_001]);
    }
}
