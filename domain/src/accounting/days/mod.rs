//! The accounting day (会计日) and its close (轧账; accounting 2, 6).
//!
//! ```text
//!  open ─first entry after midnight─▶ cut ─K1 to K9─▶ checked ─positions of the national platform─▶ netted ─signed─▶ certified
//! ```
//!
//! The cut keeps pointers to the books as they stand, and sums nothing. Everything after it is the leader's work beside trade,
//! and nothing of it waits for a counterparty's file.

pub mod certificate;
pub mod checks;
pub mod close;
pub mod custody;
pub(crate) mod cut;
pub mod netting;
pub mod queries;
pub mod repair;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{LineRows, Tally};
use crate::accounting::words::words;
use crate::base::ids::ProvinceId;
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::books::Books;

words! {
    /// Life cycle of a day.
    DayStatus {
        /// Its entries are still being written.
        Open "open",
        /// Midnight is over; it is not checked yet, or a check does not hold.
        Cut "cut",
        /// K1 to K9 hold.
        Checked "checked",
        /// Its positions with other provinces are posted.
        Netted "netted",
        /// Its certificate is signed.
        Certified "certified",
    }
}

/// The journal record of a cut: the day's ranges of entries, records and files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayCut {
    /// The day that has ended.
    pub day: BusinessDay,
    /// Index of its first and last log entry; the last is below the first for a day without any.
    pub entries: (u64, u64),
    /// Numbers of its first and last charging record, likewise.
    pub cdrs: (u64, u64),
    /// Numbers of its first and last CDR file, likewise.
    pub files: (u64, u64),
    /// The state's running digest after its last entry, which covers every posting.
    pub digest: u128,
}

/// One of K1 to K9 (accounting 6.2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    /// From 1 to 9.
    pub number: u8,
    /// True when it holds for every account.
    pub ok: bool,
    /// The figure by the books, in fen (records for K8, things overdue for K9); of the first account that fails, if any does.
    pub books: i128,
    /// The figure that it is compared with.
    pub other: i128,
    /// What fails, or what is listed; may be empty.
    pub detail: String,
}

/// Money that a counterparty has collected for us and not paid in yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receivable {
    /// The party that has collected the money and not paid it in yet.
    pub counterparty: Counterparty,
    /// In fen.
    pub amount: Money,
    /// The oldest day of it.
    pub since: BusinessDay,
    /// True when its day of payment is over.
    pub overdue: bool,
}

/// Client money (备付金) at a cut, and what is on its way to cover it (accounting 6.5).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientMoney {
    /// What we hold for others, in fen.
    pub client: Money,
    /// Of all that is receivable, what is not overdue; in fen.
    pub due: Money,
    /// The largest receivables.
    pub receivables: Vec<Receivable>,
}

/// The result of checking a day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayReport {
    /// K1 to K9.
    pub checks: Vec<Check>,
    /// All lines that the day's entries wrote.
    pub lines: Tally,
    /// SHA-256 of the trial balance at the cut, one `name|debit|credit` a line.
    pub books_sha256: [u8; 32],
    /// Client money at the cut.
    pub client_money: ClientMoney,
}

/// What two provinces owe each other for the days up to a netting, in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The one with the lower code.
    pub one: ProvinceId,
    /// The other.
    pub other: ProvinceId,
    /// `due_to` of the one, `due_from` of the other.
    pub one_owes: Money,
    /// The reverse.
    pub other_owes: Money,
    /// The first day that it covers: an earlier one than the netting's after a province was down.
    pub from_day: BusinessDay,
}

impl Position {
    /// The other province, what `province` owes it and what it is owed; `None` when it is neither of the two.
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
    /// Pairs of netted provinces that had lines.
    pub pairs: Vec<Position>,
    /// Provinces that are netted.
    pub netted: Vec<ProvinceId>,
    /// Provinces that had not reported a checked day; their part comes with a later one.
    pub absent: Vec<ProvinceId>,
    /// Pairs whose lines disagree; both are held back like absent ones.
    pub differing: Vec<(ProvinceId, ProvinceId)>,
}

impl Netting {
    /// What each netted province is owed by all others, in fen; negative when it owes. They sum to zero.
    #[must_use]
    pub fn nets(&self) -> Vec<(ProvinceId, Money)> {
        let net = |province| {
            self.pairs.iter().filter_map(|pair| pair.seen_by(province)).map(|(_, owes, is_owed)| is_owed - owes).sum()
        };
        self.netted.iter().map(|province| (*province, net(*province))).collect()
    }
}

/// The books at a moment, by pointers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct BooksThen {
    pub(crate) books: Books,
    pub(crate) moved: Books,
}

/// What the checks of a day need; dropped once they hold.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Workings {
    pub(crate) before: BooksThen,
    pub(crate) moved: Books,
    /// Without the named days.
    pub(crate) lines: LineRows,
    pub(crate) items: Money,
    pub(crate) under_way: Money,
}

/// A day that is cut; kept for 400 days, its books for 40. The journal has its certificate for longer.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Day {
    /// Its bounds.
    pub cut: DayCut,
    /// Log time of the entry that cut it.
    pub cut_at: LogTime,
    /// Stays `Cut` while a check fails.
    pub status: DayStatus,
    /// The newest result of its checks.
    pub report: Option<DayReport>,
    /// This province's positions that were posted with it.
    pub positions: Vec<Position>,
    /// Provinces whose lines up to it were left for a later day.
    pub deferred: Vec<ProvinceId>,
    /// Ids on which another province and this one have disagreed, the first thousand, each with what was done about it.
    pub disagreements: Vec<(ProvinceId, String)>,
    /// SHA-256 of its certificate's payload.
    pub certificate: Option<[u8; 32]>,
    /// Balance of `suspense` at the cut, in fen; positive in credit.
    pub suspense: Money,
    pub(crate) books: Option<Books>,
    pub(crate) workings: Option<std::sync::Arc<Workings>>,
}

/// The day whose entries are being written.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct OpenDay {
    pub(crate) day: BusinessDay,
    pub(crate) first_entry: u64,
    pub(crate) first_cdr: u64,
    pub(crate) first_file: u64,
    pub(crate) before: BooksThen,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct DayRows {
    pub(crate) open: OpenDay,
    pub(crate) days: Table<BusinessDay, Day, 4>,
    /// The last day whose position with each other province is posted.
    pub(crate) posted_upto: Table<ProvinceId, BusinessDay, 32>,
    /// SHA-256 of the newest certificate's payload.
    pub(crate) last_certificate: Option<[u8; 32]>,
    /// At the national platform.
    pub(crate) nettings: Table<BusinessDay, Netting, 4>,
    /// At the national platform: the last day netted for each pair, the lower code first.
    pub(crate) netted_upto: Table<(ProvinceId, ProvinceId), BusinessDay, 64>,
}
