//! The accounting day (会计日) and the day-end close (轧账; accounting 2, 6).
//!
//! ```text
//!  open ─first entry after midnight─▶ cut ─K1 to K9─▶ checked ─positions of the national platform─▶ netted ─signed─▶ certified
//! ```
//!
//! The cut takes a copy-on-write snapshot of the ledger and journals its balances. The leader runs the later steps in
//! the background, and none of them waits for a counterparty's file.

pub mod certificate;
pub mod checks;
mod client_money;
pub mod close;
pub(crate) mod correction;
pub mod custody;
pub(crate) mod cut;
pub mod month_end;
pub mod netting;
pub mod queries;
pub mod repair;
pub mod surplus;
pub(crate) mod value_dates;

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::{ClearingRows, Tally};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::base::ids::{ProvinceId, SettlementId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::LedgerAccount;
use crate::ledger::books::Books;

named_enum! {
    /// Life cycle of a day.
    DayStatus {
        /// The current day.
        Open "open",
        /// The day has ended, but its checks have not run or have failed.
        Cut "cut",
        /// K1 to K9 passed.
        Checked "checked",
        /// The inter-province positions are posted.
        Netted "netted",
        /// The certificate is signed.
        Certified "certified",
    }
}

/// The journal record of a cut: the day's ranges of log entries, CDRs and CDR files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayCut {
    /// The day that has ended.
    pub day: BusinessDay,
    /// Indexes of the first and last log entry; last is less than first if there are none.
    pub entries: (u64, u64),
    /// Numbers of the first and last CDR; last is less than first if there are none.
    pub cdrs: (u64, u64),
    /// Numbers of the first and last CDR file; last is less than first if there are none.
    pub files: (u64, u64),
    /// The state's running digest after the day's last log entry, which covers every posting.
    pub digest: u128,
}

/// The result of one of the checks K1 to K9 (accounting 6.2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    /// The check number, from 1 to 9.
    pub number: u8,
    /// `true` if the check passed for every account.
    pub ok: bool,
    /// The ledger figure, in fen (records for K8, overdue items for K9). On failure, that of the first failing account.
    pub books: i128,
    /// The figure that `books` is compared with.
    pub other: i128,
    /// A list of failures or informational items; may be empty.
    pub detail: String,
}

named_enum! {
    /// A kind of client money (备付金, accounting 6.5).
    Liability {
        /// Stored value.
        Wallets "wallets",
        /// Owed to SPs, the UPP, provinces and channels, including returned payouts.
        Payables "payables",
        /// Reserves withheld from SPs.
        Reserves "reserves",
        /// Prize pools and unpaid prizes.
        Prizes "prizes",
        /// Tax withheld from prizes.
        Tax "tax",
        /// Refunds that a rail has not acknowledged.
        Refunds "refunds",
        /// Approved payouts that the bank has not debited.
        Payouts "payouts",
        /// Credit items in suspense. Debit items do not offset them.
        Suspense "suspense",
        /// The prepaid money of payer accounts.
        Prepaid "prepaid",
    }
}

/// A counterparty's debt at a cut. Amounts are in fen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Debtor {
    pub(crate) counterparty: Counterparty,
    /// Negative if we owe the amount.
    pub(crate) debt: i128,
    /// The amount that is in no settlement, and not overdue.
    pub(crate) unbilled: i128,
    /// The settlements that are due after the day.
    pub(crate) settlements: Vec<SettlementId>,
    pub(crate) due_since: BusinessDay,
    pub(crate) overdue_since: BusinessDay,
}

impl Debtor {
    fn new(counterparty: &Counterparty, day: BusinessDay) -> Self {
        Self {
            counterparty: counterparty.clone(),
            debt: 0,
            unbilled: 0,
            settlements: Vec::new(),
            due_since: day,
            overdue_since: day,
        }
    }
}

/// The postings after a day's cut for files and statement entries up to that day. Amounts are in fen.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct LatePostings {
    /// Credits for statement entries, and for the costs in channels' files.
    credits: Table<(LedgerAccount, PartyKey), i128, 32>,
    /// Debts from channels' files, and money in transit between custody accounts.
    debtors: Table<PartyKey, Debtor, 32>,
    /// The change of the credit items in suspense.
    trade_credits: i128,
    /// Debits of `own_funds`.
    withdrawals: i128,
}

/// Client money and receivables according to the ledger at a cut. Amounts are in fen.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CutFunds {
    pub(crate) liabilities: Vec<(Liability, i128)>,
    /// The largest debtors.
    pub(crate) debtors: Vec<Debtor>,
    /// The debts of all others that are not overdue.
    pub(crate) others_due: i128,
    /// The custody accounts in the policy.
    pub(crate) accounts: Vec<Counterparty>,
}

/// The balance with a counterparty at the end of a month. Amounts are in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartyBalance {
    /// The amount that we owe, net of fees; negative if the counterparty owes us.
    pub owed: Money,
    /// The part of `owed` that is withheld as a reserve.
    pub reserve: Money,
    /// The part of `owed` that is settled and not paid yet.
    pub unpaid: Money,
    /// All payouts so far, less the returned ones.
    pub paid: Money,
    /// All payments of the counterparty so far.
    pub received: Money,
    /// All fees so far that are in the counterparty's files, but in no clearing entry.
    pub their_fees: Money,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct MonthEnd {
    pub(crate) balances: Table<PartyKey, PartyBalance, 32>,
    pub(crate) vat_ppm: u32,
}

/// A counterparty's payments that the bank had booked by the end of a day and that were posted later, in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LatePayments {
    /// Payouts, less those that staff had recorded as paid before the bank paid them.
    pub paid: Money,
    /// Receipts and returned payouts, less other debits.
    pub received: Money,
}

/// Returns `true` if a monthly statement ends on `day`: it is the last of its month, or the last that is cut.
fn ends_statement(day: BusinessDay, open_day: BusinessDay) -> bool {
    day.next() == open_day || day.month() != day.next().month()
}

/// The result of checking a day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayReport {
    /// The results of K1 to K9.
    pub checks: Vec<Check>,
    /// Tally of all clearing entries written on the day.
    pub entries: Tally,
    /// SHA-256 of the trial balance at the cut, formatted as one `name|debit|credit` per line.
    pub books_sha256: [u8; 32],
    /// Client money at the cut.
    pub client_money: CutFunds,
    /// Set if the day's journal has an accepted loss.
    pub loss: Option<DayLoss>,
}

/// The effect of accepted journal losses on the checks of a day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayLoss {
    /// Number of lost CDRs.
    pub cdrs: u64,
    /// Numbers of the checks whose comparison with the journal failed and was waived.
    pub waived_checks: Vec<u8>,
}

/// The amounts that two provinces owe each other for the clearing entries of one day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The province with the lower code.
    pub one: ProvinceId,
    /// The province with the higher code.
    pub other: ProvinceId,
    /// The amount that `one` owes `other`, in fen.
    pub one_owes: Money,
    /// The amount that `other` owes `one`, in fen.
    pub other_owes: Money,
    /// The day of the entries. It precedes the netting's day after a province outage.
    pub from_day: BusinessDay,
}

impl Position {
    /// Returns the peer, the amount that `province` owes it and the amount that it is owed; `None` if not part of this
    /// pair.
    #[must_use]
    pub fn seen_by(&self, province: ProvinceId) -> Option<(ProvinceId, Money, Money)> {
        match province {
            _ if province == self.one => Some((self.other, self.one_owes, self.other_owes)),
            _ if province == self.other => Some((self.one, self.other_owes, self.one_owes)),
            _ => None,
        }
    }
}

/// The national platform's netting of a day (省际清算, accounting 6.3).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Netting {
    /// The day.
    pub day: BusinessDay,
    /// Positions of the netted pairs, one for each day on which a pair has clearing entries.
    pub pairs: Vec<Position>,
    /// Provinces that are netted.
    pub netted: Vec<ProvinceId>,
    /// Provinces that had not reported a checked day; their part is deferred to a later netting.
    pub absent: Vec<ProvinceId>,
    /// Pairs whose clearing entries disagree; only these pairs are deferred, so that a false report stops no province.
    pub differing: Vec<(ProvinceId, ProvinceId)>,
}

impl Netting {
    /// Returns the netted provinces that agree with `province`, including itself.
    pub(crate) fn peers_of(&self, province: ProvinceId) -> impl Iterator<Item = ProvinceId> {
        let agrees = move |peer: &ProvinceId| !self.differing.contains(&(province.min(*peer), province.max(*peer)));
        self.netted.iter().copied().filter(agrees)
    }

    /// Returns each netted province's net receivable, in fen; negative for a net debt. The amounts sum to zero.
    #[must_use]
    pub fn nets(&self) -> Vec<(ProvinceId, Money)> {
        let net = |province| {
            self.pairs.iter().filter_map(|pair| pair.seen_by(province)).map(|(_, owes, is_owed)| is_owed - owes).sum()
        };
        self.netted.iter().map(|province| (*province, net(*province))).collect()
    }
}

/// A copy-on-write snapshot of the ledger.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct BooksSnapshot {
    pub(crate) books: Books,
    pub(crate) moved: Books,
}

/// The inputs of a day's checks; dropped once the checks pass.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct CheckInputs {
    pub(crate) before: BooksSnapshot,
    pub(crate) moved: Books,
    /// Clearing tables at the cut, without `response_days`.
    pub(crate) clearing: ClearingRows,
    pub(crate) items: Money,
    pub(crate) trade_credits: i128,
    pub(crate) in_flight: Money,
}

/// A day that is cut. The row is retained for 400 days and its ledger snapshot for 40; the journal keeps the
/// certificate longer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Day {
    /// The day's ranges of log entries, CDRs and CDR files.
    pub cut: DayCut,
    /// Log time of the log entry that cut the day.
    pub cut_at: LogTime,
    /// The status; stays `Cut` while a check fails.
    pub status: DayStatus,
    /// The latest result of the checks.
    pub report: Option<DayReport>,
    /// This province's positions that were posted for the day.
    pub positions: Vec<Position>,
    /// Provinces that missed the netting, so that entries up to this day were deferred. It may be this province.
    pub deferred: Vec<ProvinceId>,
    /// The first 1,000 events on which this province disagreed with another, each with the action taken.
    pub disagreements: Vec<(ProvinceId, String)>,
    /// SHA-256 of the certificate's payload.
    pub certificate: Option<[u8; 32]>,
    /// Balance of `suspense` at the cut, in fen; credit is positive.
    pub suspense: Money,
    pub(crate) late: LatePostings,
    /// The payments that the bank and the ledger place on different sides of the cut, while the day ends a statement.
    pub(crate) late_payments: Table<PartyKey, LatePayments, 32>,
    /// Set once the day is checked, while it ends a statement.
    pub(crate) month_end: Option<MonthEnd>,
    pub(crate) books: Option<Books>,
    pub(crate) check_inputs: Option<std::sync::Arc<CheckInputs>>,
}

/// The current accounting day.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct OpenDay {
    pub(crate) day: BusinessDay,
    pub(crate) first_entry: u64,
    pub(crate) first_cdr: u64,
    pub(crate) first_file: u64,
    pub(crate) before: BooksSnapshot,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct DayRows {
    pub(crate) open: OpenDay,
    pub(crate) days: Table<BusinessDay, Day, 4>,
    /// The last day whose position with each other province is posted.
    pub(crate) posted_upto: Table<ProvinceId, BusinessDay, 32>,
    /// SHA-256 of the newest certificate's payload.
    pub(crate) last_certificate: Option<[u8; 32]>,
    /// National platform only: the nettings, by day.
    pub(crate) nettings: Table<BusinessDay, Netting, 4>,
    /// At the national platform: the last day netted for each pair, the lower code first.
    pub(crate) netted_upto: Table<(ProvinceId, ProvinceId), BusinessDay, 64>,
}
